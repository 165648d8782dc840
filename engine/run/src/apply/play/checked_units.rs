//! Finds the units with readiness checks that a play runs, before any of its tasks has run.

use crate::apply::run::Run;
use crate::apply::run::availability::Member;
use crate::apply::run::connection_options::ConnectionOptions;
use crate::apply::task::include::{included_context, role_call};
use crate::graph::Step;
use crate::graph::compile::{Expansion, find_task_file};
use crate::vars::{HostScope, PlayInstance};
use host::services::systemd::full_unit_name;
use language::diagnostic::Result;
use language::template::{Condition, OMIT};
use language::yaml::Node;
use playbook::Task;
use playbook::walk::{Inclusion, argument, inclusion};
use protocol::value::{Map, Value};
use protocol::wire::{Availability, Coverage, DeclaredCheck, SurveyedUnit};
use std::collections::HashSet;
use std::sync::Arc;

const CHECK_ARGUMENTS: [&str; 3] = ["ready_port", "ready_url", "ready_command"];

/// A task of the play, or of what it includes.
struct FoundStep {
    step: Arc<Step>,
    /// False if tags leave it out.
    is_selected: bool,
    /// True if a loop around it may change what its arguments mean.
    is_in_loop: bool,
}

/// What a play does to its members.
pub(super) struct PlayUnits {
    instance: Arc<PlayInstance>,
    steps: Vec<FoundStep>,
    /// True if the tasks of an include are not known yet.
    has_unknown_include: bool,
    /// The includes that are being read, against recursion.
    open_includes: HashSet<String>,
}

fn declares_check(step: &Step) -> bool {
    let has_check =
        |task: &Arc<Task>| CHECK_ARGUMENTS.iter().any(|name| argument(task, name).is_some());
    modules::registry::traits(step.module()).defines_systemd_unit
        && step.task().is_some_and(has_check)
        && !is_delegated(step)
}

fn is_delegated(step: &Step) -> bool {
    step.context.innermost_keyword("delegate_to").is_some()
        || step.task().is_some_and(|task| task.action.local)
}

fn written<'t>(task: &'t Task, name: &str) -> Option<&'t str> {
    argument(task, name).map(|node| node.as_str().unwrap_or_default())
}

impl PlayUnits {
    /// Returns `None` if the play declares no check. The names of includes are evaluated for `host`.
    pub(super) fn find(
        run: &Run,
        instance: Arc<PlayInstance>,
        expansion: Expansion,
        host: &str,
    ) -> Option<PlayUnits> {
        let mut units = PlayUnits {
            instance,
            steps: Vec::new(),
            has_unknown_include: false,
            open_includes: HashSet::new(),
        };
        units.add(run, expansion, host, true, false);
        units.steps.iter().any(|found| declares_check(&found.step)).then_some(units)
    }

    fn add(
        &mut self,
        run: &Run,
        expansion: Expansion,
        host: &str,
        is_selected: bool,
        is_in_loop: bool,
    ) {
        let handlers =
            run.compiler.compile_handlers(&run.fleet, &self.instance, &expansion.handlers, 0);
        // The play itself reports errors.
        let handlers = handlers.into_iter().flatten().map(|handler| handler.step);
        let selected = expansion.steps.into_iter().chain(handlers).map(|step| (step, is_selected));
        for (step, is_selected) in
            selected.chain(expansion.unselected.into_iter().map(|step| (step, false)))
        {
            let is_in_loop = is_in_loop || step.task().is_some_and(|task| task.looped.is_some());
            if !step.is_include() {
                self.steps.push(FoundStep { step, is_selected, is_in_loop });
                continue;
            }
            match self.expand(run, &step, host) {
                Some((key, included)) if self.open_includes.insert(key.clone()) => {
                    self.add(run, included, host, is_selected, is_in_loop);
                    self.open_includes.remove(&key);
                }
                Some(_) => {}
                None => self.has_unknown_include = true,
            }
        }
    }

    /// Returns a key for what an include loads, and its tasks.
    fn expand(&self, run: &Run, step: &Step, host: &str) -> Option<(String, Expansion)> {
        let (task, scope) = (step.task()?, self.scope(run, step, host));
        let mut context = included_context(task, &step.context, step, Map::default()).ok()?;
        context.when.extend(step.context.when.iter().cloned());
        let (compiler, fleet) = (&run.compiler, &run.fleet);
        match inclusion(task)? {
            Inclusion::Tasks(name) => {
                let path = find_task_file(
                    &render(run, name, &scope)?.to_string(),
                    &context,
                    &self.instance,
                )?;
                let included =
                    compiler.include_tasks(fleet, &self.instance, &path, &context).ok()?;
                Some((path.display().to_string(), included))
            }
            Inclusion::Role(_) => {
                let written = task.action.args.iter().filter(|(name, _)| name != "apply");
                let args = written
                    .map(|(name, node)| Some((Value::str(name), render(run, node, &scope)?)));
                let args: Map = args.collect::<Option<_>>()?;
                let call =
                    role_call(run, task, &|name| args.get(name).map(Value::to_string), &args)
                        .ok()?;
                Some((
                    call.key(),
                    compiler.include_role(fleet, &self.instance, &call, &context).ok()?,
                ))
            }
        }
    }

    fn scope(&self, run: &Run, step: &Step, host: &str) -> HostScope {
        self.scope_of_play(run, host).in_context(step.context.clone())
    }

    pub(super) fn scope_of_play(&self, run: &Run, host: &str) -> HostScope {
        HostScope::of_host(&run.fleet, host).in_play(self.instance.clone())
    }

    /// Returns a host with the units that the play gives it.
    pub(super) fn member(&self, run: &Run, host: &str, is_selected: bool) -> Member {
        let coverage =
            if self.has_unknown_include { Coverage::Partial } else { Coverage::Complete };
        let mut member = Member::new(host, is_selected, coverage);
        for found in self.steps.iter().filter(|found| declares_check(&found.step)) {
            member.is_started_by_run &= found.is_selected;
            if let Err(error) = self.add_unit(run, found, &mut member) {
                member.settle(Availability::Unknown, &error.summary);
            }
        }
        member
    }

    fn add_unit(&self, run: &Run, found: &FoundStep, member: &mut Member) -> Result<()> {
        let (step, scope) = (&found.step, self.scope(run, &found.step, &member.host));
        let Some(task) = step.task() else { return Ok(()) };
        let options = ConnectionOptions::new(run, &scope, &scope, &step.context);
        let login = (options.connection()?, options.become_user()?);
        let position =
            member.logins.iter().position(|(other, _)| *other == login).unwrap_or_else(|| {
                member.logins.push((login, Vec::new()));
                member.logins.len() - 1
            });
        // `None` stands for a value that is not known yet, and null for an absent one.
        let value = |name: &str| {
            argument(task, name).map_or(Some(Value::Null), |node| render(run, node, &scope))
        };
        let is_one_of = |name: &str, texts: &[&str]| {
            value(name).map(|it| it.as_str().is_some_and(|it| texts.contains(&it)))
        };
        let name = value("name").filter(|name| *name != Value::Null && !found.is_in_loop);
        let Some((name, is_user_unit)) = name.zip(is_one_of("scope", &["user"])) else {
            member.coverage = Coverage::Partial;
            return Ok(());
        };
        let conditions: Vec<Option<bool>> = (step.context.when.iter())
            .map(|node| match run.templates.evaluate_condition(node, &scope.template_scope()) {
                Ok(Condition::True) => Some(true),
                Ok(Condition::False) => Some(false),
                _ => None,
            })
            .collect();
        let has_check = CHECK_ARGUMENTS.iter().any(|name| value(name) != Some(Value::Null));
        if conditions.contains(&Some(false)) || !has_check {
            return Ok(());
        }
        let is_certain = !conditions.contains(&None) && !step.context.handler;
        let should_run =
            is_one_of("state", &["stopped", "absent"]).filter(|_| is_certain).map(|ends| !ends);
        member.logins[position].1.push(SurveyedUnit {
            name: name.to_string(),
            is_user_unit,
            should_run,
            check: declared_check(run, task, &scope),
        });
        Ok(())
    }

    /// Returns true if running the play on stopped members at once takes nothing else down.
    pub(super) fn may_start_together(&self) -> bool {
        let checked = self.steps.iter().filter(|found| declares_check(&found.step));
        let names = checked.filter_map(|found| written(found.step.task()?, "name"));
        let own_units: HashSet<String> = names.map(full_unit_name).collect();
        let mut selected = self.steps.iter().filter(|found| found.is_selected);
        !self.has_unknown_include && !selected.any(|found| may_disrupt(&found.step, &own_units))
    }
}

/// Returns the task's check, if it is known and this run may perform it.
fn declared_check(run: &Run, task: &Task, scope: &HostScope) -> Option<DeclaredCheck> {
    let text = |name: &str| -> Option<Option<String>> {
        let Some(node) = argument(task, name) else { return Some(None) };
        let value = run.templates.render_value(node, &scope.template_scope()).ok()?;
        let value = Some(value.reveal()).filter(|value| value.first_unknown().is_none())?;
        Some((*value != Value::Null && value.as_str() != Some(OMIT)).then(|| value.to_string()))
    };
    if let Some(port) = text("ready_port")? {
        let address = text("ready_host")?.unwrap_or_else(|| "localhost".to_owned());
        return Some(DeclaredCheck::Port(address, port.parse().ok()?));
    }
    if let Some(url) = text("ready_url")? {
        return Some(DeclaredCheck::Url(url, text("ready_pattern")?));
    }
    let command = text("ready_command")?.filter(|_| run.mode.is_apply())?;
    Some(DeclaredCheck::Command(command, text("ready_pattern")?))
}

/// Returns a value that is known and public, with `omit` as null.
fn render(run: &Run, node: &Node, scope: &HostScope) -> Option<Value> {
    let value = run.templates.render_value(node, &scope.template_scope()).ok()?;
    let value =
        Some(value).filter(|value| value.first_unknown().is_none() && !value.has_secret())?;
    Some(if value.as_str() == Some(OMIT) { Value::Null } else { value })
}

/// Returns true if a task may take down anything but the play's own units.
fn may_disrupt(step: &Step, own_units: &HashSet<String>) -> bool {
    let Some(task) = step.task() else { return false };
    let (module, traits) = (step.module(), playbook::controller_actions::traits(step.module()));
    let state = written(task, "state");
    if traits.sends_http_request {
        return written(task, "method").is_some_and(|it| !it.eq_ignore_ascii_case("get"))
            && !task.is_declared_unchanging();
    }
    if traits.only_runs_program || traits.runs_external_module || traits.takes_command_line {
        return !task.is_declared_unchanging();
    }
    if !crate::apply::module::rules::needs_plan(module) {
        return false;
    }
    if module == "reboot" || traits.controls_workloads || is_delegated(step) {
        return true;
    }
    if traits.manages_service || traits.controls_systemd_units || traits.defines_systemd_unit {
        let is_own =
            written(task, "name").is_some_and(|name| own_units.contains(&full_unit_name(name)));
        return !is_own
            && (traits.defines_systemd_unit || state.is_some_and(|state| state != "started"));
    }
    // An upgraded or removed package stops its service.
    let changes_installed = state.is_some_and(|state| !["present", "installed"].contains(&state))
        || argument(task, "upgrade").is_some();
    traits.installs_packages && changes_installed
}
