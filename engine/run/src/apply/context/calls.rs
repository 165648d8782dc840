//! Tracks the call that an attempt of a task makes. A plan records it, and the apply of that plan
//! compares it with the record.

use super::TaskContext;
use crate::apply::outcome::{PlannedCall, TaskOutcome};
use crate::vars::HostScope;
use language::diagnostic::Kind as ErrorKind;
use plan::calls::{Call, Grant};
use plan::event::{Changed, Status};
use playbook::{controller_actions, short_name};
use protocol::change::{Action, Change};
use protocol::model::kind::Kind;
use protocol::value::{Map, Value};
use std::cell::RefCell;
use std::pin::{Pin, pin};

/// The arguments that may be unknown although the plan lists a task's changes, and that the listed
/// changes restrict no further.
const OPEN_ARGUMENTS: [&str; 4] = ["owner", "group", "password", "login_password"];

#[derive(Default)]
struct Tracked {
    call: Option<Call>,
    /// True if the plan shows the call's arguments instead of changes.
    shows_arguments: bool,
    /// Names the task while it is planned as if it ran.
    conditional_task: Option<String>,
}

tokio::task_local! {
    static TRACKED: RefCell<Tracked>;
}

fn with_tracked<T>(access: impl FnOnce(&mut Tracked) -> T) -> Option<T> {
    TRACKED.try_with(|tracked| access(&mut tracked.borrow_mut())).ok()
}

/// Returns the call of the current attempt, if it is tracked.
pub(crate) fn current() -> Option<Call> {
    with_tracked(|tracked| tracked.call.clone()).flatten()
}

/// Adds details to the call of the current attempt, if it is tracked.
pub(crate) fn update(change: impl FnOnce(&mut Call)) {
    with_tracked(|tracked| tracked.call.as_mut().map(change));
}

/// Records that the plan shows the current call's arguments, which are then all that restricts it.
pub(crate) fn show_arguments() {
    with_tracked(|tracked| tracked.shows_arguments = true);
}

/// Returns the description of the current task if it is planned as if it ran.
pub(crate) fn conditional_task() -> Option<String> {
    with_tracked(|tracked| tracked.conditional_task.clone()).flatten()
}

impl TaskContext<'_> {
    /// Awaits `work`, which runs the task once or for one loop item. In a plan, adds the call that
    /// it makes to its outcome.
    pub(crate) async fn track_call(
        &self,
        conditional_task: Option<String>,
        work: Pin<&mut impl Future<Output = TaskOutcome>>,
    ) -> TaskOutcome {
        let tracked = RefCell::new(Tracked { conditional_task, ..Tracked::default() });
        let mut work = pin!(TRACKED.scope(tracked, work));
        let mut outcome = work.as_mut().await;
        let Tracked { call, shows_arguments, .. } =
            work.take_value().map(RefCell::into_inner).unwrap_or_default();
        if let Some(call) = call.filter(|_| self.run.mode.will_be_applied()) {
            let acts = !outcome.changes.is_empty() || !outcome.unreported.is_empty();
            let grant = if shows_arguments {
                Some(Grant::Arguments)
            } else {
                (acts && self.runs_command()).then_some(Grant::ListedChanges)
            };
            outcome.calls.push(PlannedCall { call, grant, delegate: outcome.delegate.clone() });
        }
        outcome
    }

    /// Returns true if the task runs a command line, whose change does not show its other arguments.
    pub(crate) fn runs_command(&self) -> bool {
        controller_actions::traits(short_name(&self.task.action.module)).runs_command
    }

    /// Starts tracking a call with these arguments, if the run records calls or is held to them.
    pub(crate) fn begin_call(&self, scope: &HostScope, module: &str, args: &Map) {
        let records_calls = self.run.mode.will_be_applied() && self.run.options.call_log.is_some();
        if !records_calls && self.run.rules.reviewed_plan.get().is_none() {
            return;
        }
        let delegate = match self.effective_keyword("delegate_to", &scope.for_connection()) {
            Ok(delegate) => delegate.map(|(name, _)| name).unwrap_or_default(),
            Err(error) if error.kind == ErrorKind::Unknown => Value::unknown("delegate_to"),
            // The task reports the error if it runs.
            Err(_) => Value::Null,
        };
        // Unless the task has free-form text, this stands for a whole dictionary of arguments.
        let action = &self.task.action;
        let are_names_unknown = (action.free_form.is_none() || !action.templates.is_empty())
            && args.get("_raw_params").is_some_and(|value| value.first_unknown().is_some());
        let arguments =
            if are_names_unknown { Value::unknown("args") } else { args.clone().into() };
        let mut call = Call::new(module, delegate, arguments);
        // Only a module itself knows which of its arguments are secret.
        let is_built_in =
            modules::registry::find(module).is_some() || controller_actions::find(module).is_some();
        if scope.hidden || !is_built_in {
            call.mark_secret();
        }
        with_tracked(|tracked| tracked.call = Some(call));
    }

    /// Records the calls of a finished task in the plan.
    pub(crate) fn record_calls(&self, outcome: &TaskOutcome) {
        let log = self.run.options.call_log.as_ref().filter(|_| self.run.mode.will_be_applied());
        let Some(log) = log else { return };
        let mark_disturbed = || {
            let delegates = outcome.calls.iter().filter_map(|call| call.delegate.as_deref());
            delegates.chain([self.host]).for_each(|machine| log.mark_disturbed(machine));
        };
        let disturbs = has_unlisted_effects(outcome)
            || !outcome.unreported.is_empty() && !self.is_observed(outcome);
        // One item may affect the next.
        if disturbs && outcome.is_loop_result {
            mark_disturbed();
        }
        for PlannedCall { call, grant, delegate } in &outcome.calls {
            let mut machines = delegate.as_deref().into_iter().chain([self.host]);
            let may_converge = !outcome.is_failure()
                && machines.any(|machine| log.grants_declared_state(machine))
                && call.is_known_except(&OPEN_ARGUMENTS);
            if let Some(grant) = (*grant).max(may_converge.then_some(Grant::DeclaredState)) {
                log.record(&self.task_info.path, self.host, call, grant);
            }
        }
        if disturbs {
            mark_disturbed();
        }
    }
}

/// Returns true if a task may change more than the plan lists: it runs a program, removes something
/// that other resources may be part of, or may not run as planned.
fn has_unlisted_effects(outcome: &TaskOutcome) -> bool {
    let reaches_further = |change: &Change| {
        change.action == Action::Run
            || change.action == Action::Delete && !Kind::of(&change.kind).is_path()
            || change.starts_service()
            || Kind::of(&change.kind).runs_foreign_code()
    };
    outcome.status == Status::Unknown && outcome.changed != Changed::No
        || outcome.changes.iter().any(reaches_further)
}
