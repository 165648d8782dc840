//! Decides which tasks of a rolling update are checks, and which of those an undo can repeat.

use super::health_checks::{is_retried, query_kind};
use crate::apply::context::TaskContext;
use crate::apply::module::wave_checks;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::records::wave_checks::{
    FoundCheck, NotedChecks, Observation, Observations, Phase,
};
use crate::apply::run::replayed_checks::CallEffects;
use crate::graph::Step;
use crate::vars::references::References;
use host::ledger::undo::{CheckAction, WaveCheck};
use language::locks::lock;
use language::yaml::Node;
use plan::event::{Changed, Status};
use playbook::controller_actions;
use std::collections::HashSet;
use std::time::Duration;

/// The variable that holds all facts.
const ALL_FACTS: &str = "ansible_facts";

/// In a rolling update, records a finished task as a check that an undo repeats or reports, or as a
/// change that ends the earlier checks. Call it before the task's variables are set.
pub(super) fn record(ctx: &TaskContext<'_>, step: &Step, outcome: &TaskOutcome, elapsed: Duration) {
    if !wave_checks::is_in_wave(ctx) {
        return;
    }
    let (log, module, batch) = (&ctx.run.records.wave_checks, step.module(), ctx.batch.started);
    if module == "fail" {
        wave_checks::note_failure_condition(ctx);
    }
    let NotedChecks { mut found, has_call, has_http_write, has_certain_http_write } =
        std::mem::take(&mut *lock(&ctx.wave_checks));
    let calls = CallEffects {
        has_http_write,
        has_certain_http_write,
        names_resource: true,
        ..CallEffects::default()
    };
    let inputs = Inputs { ctx, observations: log.observations(ctx.host, batch) };
    let unrepeatable = || FoundCheck::Unrepeatable(ctx.task_info.name.clone());
    for entry in &mut found {
        if matches!(entry, FoundCheck::Repeatable(check) if inputs.has_stale_value(check)) {
            *entry = unrepeatable();
        }
    }
    let traits = controller_actions::traits(module);
    let has_run = outcome.status != Status::Skipped;
    let computes_values = has_run && (module == "set_fact" || step.is_include());
    let copied = if computes_values { inputs.copied(step) } else { Vec::new() };
    let is_check = match module {
        "assert" | "fail" => !found.is_empty() || inputs.is_assertion_on_state(module, has_run),
        "pause" => !found.is_empty(),
        // A task outside the wave may judge the value.
        "set_fact" => copied.contains(&Observation::Check),
        _ if has_run && (traits.runs_command || module == "raw") && is_retried(ctx) => true,
        _ if has_call && is_retried(ctx) && ctx.task.is_declared_unchanging() => true,
        _ if has_call => query_kind(ctx, module, &calls).is_some(),
        _ => has_run && inputs.is_failure_on_state(),
    };
    let is_query = !found.is_empty() || has_call && traits.runs_command;
    // An undo registers one result, and a loop a list of them.
    let is_single = ctx.task.looped.is_none();
    let is_source = is_query && !(is_check && is_single);
    let source = ctx.task.register.clone().filter(|_| is_source).map(|register| {
        let check = found.last().filter(|_| is_single).cloned().unwrap_or_else(unrepeatable);
        FoundCheck::Source { register, check: Box::new(check) }
    });
    if !is_check {
        found.clear();
        if outcome.changed == Changed::Yes && outcome.delegate.is_none() {
            let is_service = traits.manages_service
                || traits.controls_systemd_units
                || traits.controls_workloads;
            log.advance(
                ctx.host,
                batch,
                if is_service { Phase::ServiceChanged } else { Phase::Changed },
            );
        }
    } else if found.is_empty() {
        found.push(unrepeatable());
    }
    let result = match found.last() {
        _ if is_source => Some(Observation::Source),
        Some(FoundCheck::Repeatable(check)) if matches!(check.action, CheckAction::Query(_)) => {
            Some(Observation::Check)
        }
        _ => is_check.then_some(Observation::Derived),
    };
    log.assign(ctx.host, batch, assigned_variables(ctx, step, outcome, result, &copied));
    found.extend(source);
    log.add(ctx.host, batch, found, elapsed);
}

/// Returns the variables that a task sets, each with the observation that it holds. `result` is that of
/// the task's result, and `copied` has those from which it computes values.
fn assigned_variables(
    ctx: &TaskContext<'_>,
    step: &Step,
    outcome: &TaskOutcome,
    result: Option<Observation>,
    copied: &[Observation],
) -> Vec<(String, Option<Observation>)> {
    let mut variables = Vec::from_iter(ctx.task.register.clone().map(|name| (name, result)));
    let projection = result.map(|_| Observation::Derived);
    variables.extend(ctx.task.projections.iter().map(|(name, _)| (name.clone(), projection)));
    let is_current = copied.iter().any(|it| *it != Observation::Outdated);
    let copy = if is_current { Some(Observation::Derived) } else { copied.first().copied() };
    variables.extend(outcome.assignments.iter().map(|(name, _)| (name.clone(), copy)));
    if step.is_include() && copy.is_some() {
        variables.push((loop_variable(ctx).to_owned(), copy));
    }
    // The facts at the start of a play describe the machine, and not its health.
    if outcome.assignments.is_empty()
        && ctx.run.records.wave_checks.has_changed(ctx.host, ctx.batch.started)
    {
        for name in outcome.facts.iter().flat_map(|facts| facts.keys()) {
            variables.push((name.to_string(), Some(Observation::Derived)));
            variables.push((ALL_FACTS.to_owned(), Some(Observation::Derived)));
        }
    }
    variables
}

fn loop_variable<'a>(ctx: &'a TaskContext<'_>) -> &'a str {
    let name = ctx.task.loop_control.as_ref().and_then(|control| control.get("loop_var"));
    name.and_then(Node::as_str).unwrap_or("item")
}

/// Finds the wave's observations that the parts of a task read.
struct Inputs<'a> {
    ctx: &'a TaskContext<'a>,
    observations: Observations,
}

impl Inputs<'_> {
    /// Returns the variables that the task's loop reads, with those that `add` selects.
    fn names(&self, add: impl FnOnce(&mut References<'_>)) -> HashSet<String> {
        let ctx = self.ctx;
        let mut references = References::new(&ctx.run.templates, &ctx.scope);
        add(&mut references);
        let Some(looped) = &ctx.task.looped else { return references.into_names() };
        references.add_value(&looped.items);
        let mut names = references.into_names();
        names.remove(loop_variable(ctx));
        names
    }

    /// Like `names`, for the observations that those variables hold.
    fn read(&self, add: impl FnOnce(&mut References<'_>)) -> Vec<Observation> {
        if self.observations.is_empty() {
            return Vec::new();
        }
        self.names(add).iter().filter_map(|name| self.observations.get(name).copied()).collect()
    }

    fn reads_current_state(&self, add: impl FnOnce(&mut References<'_>)) -> bool {
        self.read(add).iter().any(|it| *it != Observation::Outdated)
    }

    fn add_arguments(&self, references: &mut References<'_>) {
        let action = &self.ctx.task.action;
        let values = action.args.iter().map(|(_, node)| node);
        let all = values.chain(&action.templates).chain(&action.free_form);
        all.for_each(|node| references.add_value(node));
    }

    fn add_when(&self, references: &mut References<'_>) {
        self.ctx.inherited.when.iter().for_each(|node| references.add_condition(node));
    }

    /// Returns what a `set_fact` computes its values from, or what an include loops over.
    fn copied(&self, step: &Step) -> Vec<Observation> {
        self.read(|references| {
            if !step.is_include() {
                self.add_arguments(references);
                self.add_when(references);
            }
        })
    }

    /// Returns true if an `assert` or `fail` judges what the wave has observed since its change.
    fn is_assertion_on_state(&self, module: &str, has_run: bool) -> bool {
        self.reads_current_state(|references| {
            if module == "fail" || !has_run {
                return self.add_when(references);
            }
            let action = &self.ctx.task.action;
            let conditions = action.args.iter().filter(|(name, _)| name == "that");
            conditions.for_each(|(_, node)| references.add_condition(node));
            action.templates.iter().for_each(|node| references.add_value(node));
        })
    }

    /// Like `is_assertion_on_state`, for the `failed_when` of a task such as `debug`.
    fn is_failure_on_state(&self) -> bool {
        let condition = self.ctx.task.failed_when.as_ref();
        condition.is_some_and(|node| self.reads_current_state(|it| it.add_condition(node)))
    }

    /// Returns true if a check is stored with a value that comes from an observation. An undo would judge
    /// what the apply has seen, and not the state that it has restored.
    fn has_stale_value(&self, check: &WaveCheck) -> bool {
        let mut stored = References::new(&self.ctx.run.templates, &self.ctx.scope);
        check.variables.keys().for_each(|name| stored.add_variable(name));
        let stored = stored.into_names();
        let inputs = self.read(|references| {
            check.variables.keys().for_each(|name| references.add_variable(name));
            if matches!(check.action, CheckAction::Query(_)) {
                self.add_arguments(references);
            }
        });
        !inputs.is_empty() || self.ctx.task.registered_names().any(|name| stored.contains(name))
    }
}
