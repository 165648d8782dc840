//! Tasks for which it is unknown at plan time whether they run. The variables, handlers and changes
//! that they may produce are unknown from then on, and are never guessed. An apply that depends on
//! an unknown value fails.

use super::loops::{combine_items, common_delegate};
use super::{handlers, include};
use crate::apply::action::include_vars;
use crate::apply::context::{TaskContext, UncertainInclude, step_scope};
use crate::apply::module::arguments::render_arguments;
use crate::apply::offline::{self, Reachability};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::{TaskOutcome, UnreportedChange};
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, QueueSnapshot};
use crate::apply::run::options::Observation;
use crate::graph::{SectionKind, Step};
use crate::vars::prediction::{self, without_executing};
use crate::vars::{HostScope, UncertainNames};
use language::template::Condition;
use language::yaml::Data;
use plan::event::{Changed, Event, Notice, Status};
use plan::unreported::Rescue;
use playbook::controller_actions;
use playbook::controller_actions::Trait;
use protocol::change::Change;
use protocol::value::{Map, Value};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::OnceCell;

impl TaskContext<'_> {
    /// In a plan, makes `failed` unknown in the result of a task that may fail without stopping its
    /// host.
    pub(crate) fn mark_failure_unknown(&self, scope: &HostScope, outcome: &mut TaskOutcome) {
        if !self.run.mode.predicts_apply()
            || outcome.status != Status::Ok
            || self.is_observed(outcome)
            || self.expect_failure(scope, outcome)
            // `run_as_expected` has done this.
            || matches!(outcome.value, Value::Unknown(_)) && outcome.value.has_expectation()
        {
            return;
        }
        // A plan can predict failures of file changes, but not of programs.
        let runs_program = |change: &Change| !change.resource_kind().is_path();
        // A lookup such as `getent` fails if it finds nothing.
        let module = playbook::short_name(&self.task.action.module);
        let is_lookup = outcome.value.get("ansible_facts").is_some()
            && modules::registry::is_read_only(module)
            && !modules::registry::traits(module).gathers_standard_facts;
        let is_uncertain = may_fail(outcome) && (!outcome.changes.is_empty() || is_lookup)
            || !outcome.unreported.is_empty()
            || outcome.changes.iter().any(runs_program);
        let never_fails = self
            .task
            .failed_when
            .as_ref()
            .is_some_and(|node| matches!(node.data(), Data::Bool(false)));
        let is_handled =
            || self.inherited.sections.iter().any(|section| section.rescues || section.always);
        if is_uncertain
            && !never_fails
            && (self.bool_keyword_in(scope, "ignore_errors").unwrap_or(true) || is_handled())
        {
            for name in ["failed", "msg"] {
                outcome.set_result_entry(name, Value::unknown(name));
            }
        }
    }

    /// Returns true if the sandbox has found the certain result of the task's command, or of each item's.
    pub(crate) fn is_observed(&self, outcome: &TaskOutcome) -> bool {
        let is_known = |result: &Value| match result.get("rc") {
            Some(code) => code.first_unknown().is_none(),
            None => result.get("skipped").is_some(),
        };
        let items = outcome.value.get("results").and_then(Value::as_list);
        // With `check_mode: false`, a command may have run outside the sandbox.
        let is_sandboxed = || {
            let module = playbook::short_name(&self.task.action.module);
            (controller_actions::traits(module).only_runs_program || module == "raw")
                && self.inherited.innermost_keyword("check_mode").is_none()
        };
        let (is_query, is_reported) = (!outcome.unreported.is_empty(), !outcome.changes.is_empty());
        let may_be_observed = match self.run.options.observation {
            Observation::Nothing => false,
            Observation::Queries => is_query && is_sandboxed(),
            Observation::Everything => is_query || is_reported && is_sandboxed(),
        };
        may_be_observed
            && self.run.mode.predicts_apply()
            && items.map_or_else(|| is_known(&outcome.value), |items| items.iter().all(is_known))
    }

    /// Returns the variables that the task sets if it runs, excluding the registered result.
    pub(super) fn assigned_variables(
        &self,
        scope: &HostScope,
        module: &str,
    ) -> Vec<UncertainNames> {
        match module {
            "set_fact" => {
                let names = self
                    .task
                    .action
                    .args
                    .iter()
                    .map(|(name, _)| name)
                    .filter(|name| *name != "cacheable");
                names
                    .map(|name| {
                        if name.contains("{{") {
                            UncertainNames::Any
                        } else {
                            UncertainNames::Set(name.clone())
                        }
                    })
                    .collect()
            }
            "include_vars" => {
                // Arguments that cannot be rendered count as unknown.
                let args = render_arguments(self, scope)
                    .unwrap_or_else(|_| Map::from_iter([("file".into(), Value::unknown("file"))]));
                include_vars::variable_names(self, scope, &args)
            }
            _ if controller_actions::has_trait(module, Trait::GathersFacts) => {
                vec![UncertainNames::Facts]
            }
            _ if modules::registry::find(module).is_some_and(|module| module.tells_facts) => {
                vec![UncertainNames::Facts]
            }
            _ => Vec::new(),
        }
    }

    /// During apply, fails a task whose result is still unknown because it depends on a task in
    /// check mode. This ensures that nothing is silently skipped. Tasks in check mode (`checks`)
    /// and runs with `--target` are exempt.
    pub(crate) fn fail_if_unknown(&self, outcome: TaskOutcome) -> TaskOutcome {
        let may_be_unknown = !self.run.mode.is_apply()
            || self.task_info.is_check_mode
            || !self.run.options.targets.is_empty();
        match outcome.status {
            Status::Unknown if !may_be_unknown => {
                let reason =
                    outcome.message.unwrap_or_else(|| "it depends on an unknown value".to_owned());
                TaskOutcome::of(
                    ActionResult::failed(format!(
                        "cannot run: {reason}, which is unknown because an earlier task ran in check mode"
                    )),
                    "",
                )
            }
            _ => outcome,
        }
    }
}

/// Lists a task in a `rescue`, which is approved with its block. If the plan cannot predict whether
/// the block fails, the task's effects are unknown from then on.
pub(crate) async fn plan_possible_rescue(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    host: &Arc<str>,
    slot: &QueueSlot,
    snapshot: &QueueSnapshot,
) {
    let Some(task) = step.task() else { return };
    let scope = with_unknown_failure(run, step, host, step_scope(run, batch, step, host, snapshot));
    // The task does not start, so it must not be reported as running.
    let started = OnceCell::new_with(Some(true));
    let ctx = TaskContext {
        started,
        ..TaskContext::new((run, batch), (step, task), host, scope, (slot, snapshot))
    };
    let reason = "runs only if a task before it fails";
    offline::begin_task(
        &ctx,
        step,
        Reachability::Possible("it runs only if a task before it fails"),
    );
    let may_be_reached = run.progress.may_rescue(host, &step.context.sections);
    let describe = async {
        if step.is_include() {
            if !Box::pin(include::plan_uncertain_include(&ctx, step)).await.is_complete {
                let outcome = TaskOutcome::unknown(&ctx.task_info.name, reason.into());
                ctx.report_possible_run(&outcome, &[]);
            }
        } else {
            ctx.plan_possible_task(reason, may_be_reached).await;
        }
    };
    // Check mode would not reach the task, so its lookups must not run.
    prediction::track_check_mode_dependence(run.mode.predicts_apply(), describe).await;
}

/// In a `rescue` that the plan does not reach, makes the failure unknown, and with it every variable
/// that the block has set on the assumption that it succeeds.
fn with_unknown_failure(run: &Run, step: &Step, host: &str, scope: HostScope) -> HostScope {
    let sections = &step.context.sections;
    if !run.mode.is_plan() || !is_in_rescue(step) || run.progress.is_active_in(host, sections) {
        return scope;
    }
    let failure = ["ansible_failed_task", "ansible_failed_result"].map(String::from);
    let names = run.progress.rescued_variables(host, sections).into_iter().chain(failure);
    scope.with_locals(names.map(|name| (Value::str(&name), Value::unknown(name))).collect())
}

/// Handles a task in a file or role that may or may not be included. Returns the variables that it
/// may set.
pub(crate) async fn plan_possibly_included_task(
    parent_ctx: &TaskContext<'_>,
    step: &Arc<Step>,
    uncertain_include: &Arc<UncertainInclude>,
) -> Vec<(UncertainNames, String)> {
    let Some(task) = step.task() else { return Vec::new() };
    let host: Arc<str> = parent_ctx.host.into();
    let scope = step_scope(parent_ctx.run, parent_ctx.batch, step, &host, parent_ctx.snapshot);
    let scope = with_unknown_failure(parent_ctx.run, step, &host, scope);
    let started = OnceCell::new_with(Some(true));
    let base_ctx = TaskContext::new(
        (parent_ctx.run, parent_ctx.batch),
        (step, task),
        &host,
        scope,
        (parent_ctx.slot, parent_ctx.snapshot),
    );
    let ctx =
        TaskContext { started, uncertain_include: Some(uncertain_include.clone()), ..base_ctx };
    offline::begin_task(&ctx, step, Reachability::Possible("it may or may not be included"));
    offline::examine_task(&ctx);
    // The task's own condition may rule it out, for every item.
    let scope = match task.looped {
        Some(_) => ctx.scope_with_unknown_item("the loop's items"),
        None => ctx.scope.clone(),
    };
    if matches!(ctx.evaluate_conditions(&ctx.inherited.when, &scope), Ok((Condition::False, _))) {
        return ctx.mark_variables_unknown(ctx.possibly_registered().collect());
    }
    if step.is_include() {
        let nested = Box::pin(include::plan_uncertain_include(&ctx, step)).await;
        uncertain_include.is_fully_planned.fetch_and(nested.is_complete, Ordering::Relaxed);
        return nested.may_set;
    }
    if uncertain_include.is_unexpected
        && let Some(may_set) = ctx.rule_out_included_task()
    {
        return may_set;
    }
    let reason = format!("runs only if {} is included", uncertain_include.name);
    ctx.plan_possible_task(&reason, !uncertain_include.is_in_unneeded_rescue).await
}

impl TaskContext<'_> {
    /// Returns the task's registered names as variables that may be set.
    fn possibly_registered(&self) -> impl Iterator<Item = (UncertainNames, String)> + '_ {
        let origin = self.variable_origin();
        self.task
            .registered_names()
            .map(move |name| (UncertainNames::Set(name.clone()), origin.clone()))
    }

    /// Records a task of an include that is expected to be skipped, and returns the variables that it
    /// may set. Returns `None` if the plan must list it as one that may run.
    fn rule_out_included_task(&self) -> Option<Vec<(UncertainNames, String)>> {
        let scopes = self.possible_item_scopes().into_iter();
        let scopes =
            scopes.filter(|it| !without_executing(|| self.are_false(&self.inherited.when, it)));
        let items: Option<Vec<_>> =
            scopes.map(|scope| self.rule_out(&scope, TaskOutcome::skipped(None))).collect();
        let mut outcome = combine_items(items?, false);
        // Not `Skipped`, because the task's own conditions have not ruled it out.
        (outcome.status, outcome.value) = (Status::Ok, Value::Null);
        self.record_skipped_calls(&outcome);
        self.run.progress.record_task_in_blocks(self.host, &self.inherited.sections, false);
        let origin = self.variable_origin();
        let registered = self.task.registered_names().cloned().map(UncertainNames::Unexpected);
        let may_set = registered.map(|names| (names, origin.clone()));
        Some(self.mark_variables_unknown(may_set.chain(outcome.possibly_set_variables).collect()))
    }

    /// Lists a task that the plan does not reach as one that may run, together with its handlers.
    /// With `affects_later_tasks`, everything that it may set or change becomes unknown, and the
    /// variables are returned.
    async fn plan_possible_task(
        &self,
        reason: &str,
        affects_later_tasks: bool,
    ) -> Vec<(UncertainNames, String)> {
        let (mut may_set, mut items) = (Vec::new(), Vec::new());
        for scope in self.possible_item_scopes() {
            // An item that its condition rules out must not be planned as if it ran.
            let when =
                || without_executing(|| self.evaluate_conditions(&self.inherited.when, &scope));
            let is_ruled_out = self.run.mode.is_plan()
                && self.uncertain_include.is_some()
                && matches!(when(), Ok((Condition::False, _)));
            if is_ruled_out {
                continue;
            }
            let outcome = self.plan_possible_run(&scope, reason.into(), affects_later_tasks).await;
            may_set.clone_from(&outcome.possibly_set_variables);
            items.push(TaskOutcome { hidden: scope.hidden, ..outcome });
        }
        let may_change = items.iter().any(|item| item.changed != Changed::No);
        let mut outcome = TaskOutcome {
            calls: items.iter().flat_map(|item| item.calls.clone()).collect(),
            changed: if may_change { Changed::Unknown } else { Changed::No },
            hidden: items.iter().any(|item| item.hidden),
            delegate: common_delegate(&items),
            is_loop_result: items.iter().any(|item| item.delegate != items[0].delegate),
            ..TaskOutcome::unknown(self.register_name(), reason.into())
        };
        // Such a task is no pending change.
        let is_fallback = self.is_approved_with_block();
        if is_fallback {
            self.list_fallback(&items);
        } else if items.iter().any(|item| !item.changes.is_empty()) {
            outcome.changes = items.iter().flat_map(|item| item.changes.clone()).collect();
            outcome = self.suppress_uncertain_changes(outcome);
            self.report_possible_run(&outcome, &items);
        }
        self.record_calls(&outcome);
        if is_fallback {
            self.run.progress.record_task_in_blocks(self.host, &self.inherited.sections, false);
        }
        let assigned = may_set.iter().filter_map(|(names, _)| match names {
            UncertainNames::Set(name) => Some(name),
            _ => None,
        });
        let names = self.task.registered_names().chain(assigned);
        self.run.progress.record_block_variables(self.host, &self.inherited.sections, names);
        // A handler may destroy something, which the apply does only if the plan lists it.
        if may_change
            && !self.is_in_unneeded_rescue()
            && !self.changes_nothing()
            && let Ok(names) = self.notified_handlers(&self.scope)
        {
            // A missing handler is reported only if its task definitely runs.
            let existing_handlers = names
                .into_iter()
                .filter(|(name, _)| !self.batch.handlers_notified_by(self.run, name).is_empty())
                .collect();
            let _ = handlers::notify(self, existing_handlers, false);
        }
        let may_set = if affects_later_tasks {
            self.mark_variables_unknown(self.possibly_registered().chain(may_set).collect())
        } else {
            Vec::new()
        };
        offline::commit_declarations(self);
        may_set
    }

    /// Returns true for a task in the `rescue` of a block that the plan expects to succeed.
    pub(crate) fn is_in_unneeded_rescue(&self) -> bool {
        // The blocks of an uncertain include have not run, so nothing is expected of them.
        if let Some(include) = &self.uncertain_include {
            return include.is_in_unneeded_rescue;
        }
        let sections = &self.inherited.sections;
        self.run.mode.predicts_apply()
            && sections.iter().any(|section| section.part == SectionKind::Rescue)
            && !self.run.progress.may_rescue(self.host, sections)
    }

    /// Returns true for a task in a `rescue` that is no pending change. Only a `rescue` that may be all
    /// there is to do is one: that of a block without changes, which may fail nevertheless.
    pub(crate) fn is_approved_with_block(&self) -> bool {
        if let Some(include) = &self.uncertain_include {
            return include.is_approved_with_block;
        }
        let (progress, sections) = (&self.run.progress, &self.inherited.sections);
        self.is_in_unneeded_rescue()
            || self.run.mode.predicts_apply()
                && !progress.is_active_in(self.host, sections)
                && progress.rescues_change(self.host, sections)
    }

    /// Lists what a task in an approved `rescue` would do.
    fn list_fallback(&self, items: &[TaskOutcome]) {
        let rescue = if self.run.progress.rescues_change(self.host, &self.inherited.sections) {
            Rescue::OfChange
        } else {
            Rescue::OfIdleBlock
        };
        for item in items {
            let mut item = item.clone();
            item.suppress_changes();
            for UnreportedChange { change, delegate, .. } in item.redacted_unreported() {
                let (task, host) = (self.task_info.clone(), self.host.to_owned());
                self.run.observer.notice(&Notice::Rescue { task, host, delegate, change, rescue });
            }
        }
    }

    /// Reports a task that the plan does not reach, so that it is listed in the plan.
    fn report_possible_run(&self, outcome: &TaskOutcome, items: &[TaskOutcome]) {
        if !self.run.mode.predicts_apply() {
            return;
        }
        let (task, host) = (self.task_info.clone(), self.host.to_owned());
        let mut result = outcome.to_task_result(self.run.templates.vault(), Duration::ZERO, None);
        result.seals = self.fingerprints(outcome);
        let result = Arc::new(result);
        self.emit_unreported_changes(outcome);
        self.run.observer.observe(&Event::TaskStarted { task: task.clone(), host: host.clone() });
        for item in items.iter().filter(|_| outcome.is_loop_result) {
            let result = Arc::new(item.to_task_result(
                self.run.templates.vault(),
                Duration::ZERO,
                item.delegate.clone(),
            ));
            self.run.observer.observe(&Event::ItemDone {
                task: task.clone(),
                host: host.clone(),
                result,
            });
        }
        self.run.observer.observe(&Event::TaskDone { task, host, result });
    }

    /// The origin of the variables that the task may set, as a clause for messages.
    pub(super) fn variable_origin(&self) -> String {
        match &self.uncertain_include {
            _ if self.run.mode.is_offline() => offline::result_label(self, 0),
            Some(uncertain_include) => format!("which {} may set", uncertain_include.name),
            None => format!("which the task `{}` may set", self.task_info.name),
        }
    }
}

/// Returns true if it is unknown at plan time whether the task fails.
pub(crate) fn may_fail(outcome: &TaskOutcome) -> bool {
    let value = outcome.value.as_expected();
    // A command's times are never known.
    let is_expected_to_succeed = outcome.value.has_expectation()
        && value.get("failed") == Some(&Value::Bool(false))
        && outcome.changes.is_empty();
    outcome.status == Status::Unknown || value.first_unknown().is_some() && !is_expected_to_succeed
}

/// Returns true if the task runs a command that is only partly unknown. That is always a change.
pub(crate) fn definitely_runs_command(ctx: &TaskContext<'_>, outcome: &TaskOutcome) -> bool {
    let is_conditional = ctx.task.changed_when.is_some()
        || ctx
            .task
            .action
            .args
            .iter()
            .any(|(name, _)| matches!(name.as_str(), "creates" | "removes"));
    outcome.is_certain_to_run
        && !is_conditional
        && ctx.runs_command()
        && !outcome.changes.is_empty()
}

/// Returns true if a step is in a `rescue` section.
pub(crate) fn is_in_rescue(step: &Step) -> bool {
    step.context.sections.iter().any(|section| section.part == SectionKind::Rescue)
}
