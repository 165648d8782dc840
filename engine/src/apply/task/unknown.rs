//! Tasks of which a plan cannot tell whether they run. The variables, handlers and changes that they may bring are unknown from there on,
//! and never guessed. An apply that depends on something unknown fails.

use super::{handlers, include};
use crate::apply::action::include_vars;
use crate::apply::context::{TaskContext, UncertainInclude, scope_of};
use crate::apply::module::arguments::arguments;
use crate::apply::module::{change_by_name, leave_open};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, Snapshot};
use crate::event::Status;
use crate::graph::{Part, Step};
use crate::playbook::controller_actions::Trait;
use crate::playbook::{controller_actions, short_name};
use crate::template::Condition;
use crate::vars::{HostScope, UncertainNames};
use modules::value::{Map, Value};
use std::sync::Arc;
use tokio::sync::OnceCell;

impl TaskContext<'_> {
    /// Returns the unknown outcome of a task of which a plan cannot tell whether it runs, with the variables that it may set. Marks what it
    /// may change on the host as unknown.
    pub(crate) async fn may_run(&self, scope: &HostScope, why: String) -> TaskOutcome {
        let mut outcome = TaskOutcome::unknown(self.register_name(), why);
        let module = short_name(&self.task.action.module);
        let whence = self.whence();
        outcome.may_set = self.names_set(scope, module).into_iter().map(|names| (names, whence.clone())).collect();
        if !modules::registry::only_reads(module) && !controller_actions::has(module, Trait::ChangesNoHost) {
            // Arguments that cannot be rendered name no resource.
            let args = arguments(self, scope).unwrap_or_default();
            outcome.changes = vec![change_by_name(module, &args)];
            if !self.run.live {
                leave_open(self, scope, &args, &format!("the task `{}`", self.name.name)).await;
            }
        }
        outcome
    }

    /// The variables that the task sets if it runs, except for the registered result.
    fn names_set(&self, scope: &HostScope, module: &str) -> Vec<UncertainNames> {
        match module {
            "set_fact" => {
                let names = self.task.action.args.iter().map(|(name, _)| name).filter(|name| *name != "cacheable");
                names.map(|name| if name.contains("{{") { UncertainNames::Any } else { UncertainNames::Set(name.clone()) }).collect()
            }
            "include_vars" => {
                // Arguments that cannot be rendered count as unknown.
                let args = arguments(self, scope).unwrap_or_else(|_| Map::from_iter([("file".into(), Value::unknown("file"))]));
                include_vars::names(self, scope, &args)
            }
            _ if controller_actions::has(module, Trait::GathersFacts) => vec![UncertainNames::Facts],
            _ if modules::registry::find(module).is_some_and(|module| module.tells_facts) => vec![UncertainNames::Facts],
            _ => Vec::new(),
        }
    }

    /// In an apply, fails a task whose result is still unknown, because it depends on a task in check mode. Nothing is left out silently.
    pub(crate) fn fail_if_unknown(&self, outcome: TaskOutcome) -> TaskOutcome {
        let may_be_open = !self.run.live || self.name.checks || !self.run.settings.aims.is_empty();
        match outcome.status {
            Status::Unknown if !may_be_open => {
                let why = outcome.message.unwrap_or_else(|| "it depends on what is not known".to_owned());
                TaskOutcome::of(ActionResult::failed(format!("not done: {why}, which a task in check mode left open")), "")
            }
            _ => outcome,
        }
    }
}

/// Handles a task in a `rescue` that a plan does not expect to run: its effects are unknown from there on.
pub(crate) async fn imagine(run: &Arc<Run>, batch: &Arc<Batch>, step: &Arc<Step>, host: &Arc<str>, slot: &QueueSlot, snapshot: &Snapshot) {
    let Some(task) = step.task().filter(|_| !step.is_include()) else { return };
    let scope = scope_of(run, batch, step, host, snapshot);
    // No event is sent, because the task does not run.
    let started = OnceCell::new_with(Some(true));
    let ctx = TaskContext { started, ..TaskContext::new((run, batch), (step, task), host, scope, (slot, snapshot)) };
    ctx.imagined("runs only if a task before it fails".into()).await;
}

/// Handles a task in a file or role that may be included or not. Returns the variables that it may set.
pub(crate) async fn imagine_included(
    around: &TaskContext<'_>,
    step: &Arc<Step>,
    inclusion: &Arc<UncertainInclude>,
) -> Vec<(UncertainNames, String)> {
    let Some(task) = step.task() else { return Vec::new() };
    let host: Arc<str> = around.host.into();
    let scope = scope_of(around.run, around.batch, step, &host, around.snapshot);
    let started = OnceCell::new_with(Some(true));
    let of = TaskContext::new((around.run, around.batch), (step, task), &host, scope, (around.slot, around.snapshot));
    let ctx = TaskContext { started, uncertain_include: Some(inclusion.clone()), ..of };
    // The task's own condition may rule it out.
    if matches!(ctx.holds(&ctx.inherited.when, &ctx.scope), Ok((Condition::False, _))) {
        return ctx.leave_open(ctx.may_register().collect());
    }
    if step.is_include() {
        return Box::pin(include::imagine(&ctx, step)).await;
    }
    let may_set = ctx.imagined(format!("runs only if {} is included", inclusion.name)).await;
    if !ctx.changes_nothing()
        && let Ok(names) = ctx.notified(&ctx.scope)
    {
        // A missing handler is only reported if its task surely runs.
        let known = names.into_iter().filter(|(name, _)| !ctx.batch.handlers_called(ctx.run, name).is_empty()).collect();
        let _ = handlers::notify(&ctx, known, false);
    }
    may_set
}

impl TaskContext<'_> {
    /// What the task registers, as variables that may be set.
    fn may_register(&self) -> impl Iterator<Item = (UncertainNames, String)> + '_ {
        let whence = self.whence();
        self.task.registered_names().map(move |name| (UncertainNames::Set(name.clone()), whence.clone()))
    }

    /// Marks everything as unknown that the task may set or change.
    async fn imagined(&self, why: String) -> Vec<(UncertainNames, String)> {
        let outcome = self.may_run(&self.scope, why).await;
        self.leave_open(self.may_register().chain(outcome.may_set).collect())
    }

    /// The origin of the variables that the task may set, as a clause for messages.
    fn whence(&self) -> String {
        match &self.uncertain_include {
            Some(inclusion) => format!("which {} may set", inclusion.name),
            None => format!("which the task `{}` may set", self.name.name),
        }
    }

    /// Marks these variables of the host as unknown to the plan, each with its origin, and returns them.
    pub(crate) fn leave_open(&self, may_set: Vec<(UncertainNames, String)>) -> Vec<(UncertainNames, String)> {
        for (names, whence) in &may_set {
            self.run.fleet.add_uncertain(self.host, names.clone(), whence.clone());
        }
        may_set
    }
}

/// Returns true if a plan cannot tell whether the task fails.
pub(crate) fn may_fail(outcome: &TaskOutcome) -> bool {
    outcome.status == Status::Unknown || outcome.value.first_unknown().is_some()
}

/// Returns true if the task runs a program of which only some words are unknown. That counts as a change in any case.
pub(crate) fn surely_runs(ctx: &TaskContext<'_>, outcome: &TaskOutcome) -> bool {
    let may_not =
        ctx.task.changed_when.is_some() || ctx.task.action.args.iter().any(|(name, _)| matches!(name.as_str(), "creates" | "removes"));
    !may_not && outcome.changes.iter().any(|change| matches!(change.kind.as_str(), "command" | "shell" | "raw" | "script"))
}

/// Returns true if a step stands in a `rescue`.
pub(crate) fn rescues(step: &Step) -> bool {
    step.context.sections.iter().any(|section| section.part == Part::Rescue)
}
