//! Tracks the call that an attempt of a task makes. A plan records it, and the apply of that plan
//! compares it with the record.

use super::TaskContext;
use crate::apply::outcome::no_log::hide_change;
use crate::apply::outcome::{PlannedCall, TaskOutcome, UnreportedChange};
use crate::apply::run::connection_options::ConnectionOptions;
use crate::graph::SectionKind;
use crate::vars::HostScope;
use host::processes::effects::is_read_only_line;
use language::diagnostic::Kind as ErrorKind;
use plan::calls::{Call, CallLog, Caller, Doubt, Grant};
use plan::event::{Changed, Status};
use playbook::controller_actions::is_built_in;
use playbook::library::originals::{BuiltinCall, Choice};
use playbook::{controller_actions, short_name};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::model::format1::{is_unknown, minimum_version, read_name_pattern};
use protocol::url_passwords;
use protocol::value::{Map, Value};
use std::cell::{LazyCell, RefCell};
use std::pin::{Pin, pin};

/// The arguments that may be unknown although the plan lists a task's changes, and that the listed
/// changes restrict no further.
const OPEN_ARGUMENTS: [&str; 4] = ["owner", "group", "password", "login_password"];

#[derive(Default)]
struct Tracked {
    call: Option<Call>,
    /// The rendered `environment` keywords of the call, outermost first.
    environment: Vec<Value>,
    /// True if the plan shows the call's arguments instead of changes.
    shows_arguments: bool,
    /// A request that the plan itself has sent, and that the apply sends again.
    repeated_request: Option<Change>,
    /// True if the call's command was seen to write.
    is_writing: bool,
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

/// Returns true if the current call is tracked, and runs the original of a built-in module.
pub(crate) fn is_original() -> bool {
    with_tracked(|tracked| tracked.call.as_ref().is_some_and(Call::is_original)) == Some(true)
}

/// Adds details to the call of the current attempt, if it is tracked.
pub(crate) fn update(change: impl FnOnce(&mut Call)) {
    with_tracked(|tracked| tracked.call.as_mut().map(change));
}

/// Returns the value of the current call's `environment` keyword with this index, if it is known.
/// Rendering it again would repeat its lookups.
pub(crate) fn environment_layer(index: usize) -> Option<Value> {
    let layer = with_tracked(|tracked| tracked.environment.get(index).cloned()).flatten();
    layer.filter(|layer| layer.first_unknown().is_none())
}

/// Returns true if a part of the current call's environment is known only after apply.
pub(crate) fn has_unknown_environment() -> bool {
    let is_unknown = |layer: &Value| layer.first_unknown().is_some();
    with_tracked(|tracked| tracked.environment.iter().any(is_unknown)) == Some(true)
}

/// Returns the call that `describe` begins, without making it.
pub(crate) fn capture(describe: impl FnOnce()) -> Option<Call> {
    TRACKED.sync_scope(RefCell::default(), || {
        describe();
        current()
    })
}

/// Records that the plan shows the current call's arguments, which are then all that restricts it.
pub(crate) fn show_arguments() {
    with_tracked(|tracked| tracked.shows_arguments = true);
}

/// Lists a request that the plan has sent among the task's unreported actions.
pub(crate) fn list_repeated_request(request: Change) {
    with_tracked(|tracked| tracked.repeated_request = Some(request));
}

/// Makes the current call's command a pending change, even if the task declares that it is none.
pub(crate) fn mark_as_writing() {
    with_tracked(|tracked| tracked.is_writing = true);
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
        let Tracked { call, shows_arguments, repeated_request, is_writing, .. } =
            work.take_value().map(RefCell::into_inner).unwrap_or_default();
        if is_writing {
            outcome.changes.extend(outcome.unreported.drain(..).map(|action| action.change));
        }
        if let Some(change) = repeated_request {
            let delegate = outcome.delegate.clone();
            outcome.unreported.push(UnreportedChange { change, unknown: true, delegate });
        }
        if let Some(call) = call.filter(|_| self.call_log().is_some()) {
            let has_effects = !outcome.changes.is_empty() || !outcome.unreported.is_empty();
            let delegate = outcome.delegate.clone();
            outcome.calls.reserve_exact(1);
            outcome.calls.push(PlannedCall { call, shows_arguments, has_effects, delegate });
        }
        outcome
    }

    /// Returns the log of calls, if this run is a plan that keeps one.
    pub(crate) fn call_log(&self) -> Option<&CallLog> {
        let mode = &self.run.mode;
        self.run.options.call_log.as_deref().filter(|_| mode.is_plan() || mode.will_be_applied())
    }

    /// Records that the task waits for an unknown expression, and returns the reason to show.
    /// `clause` precedes the expression, as in `runs for items that depend on`.
    pub(crate) fn wait_for_unknown(&self, clause: &str, expression: &str) -> String {
        if let Some(log) = self.call_log() {
            log.causes.record(&self.task_info.path, expression);
        }
        format!("{clause} {expression}")
    }

    /// Returns true if the task runs a command line, whose change does not show its other arguments.
    pub(crate) fn runs_command(&self) -> bool {
        controller_actions::traits(short_name(&self.task.action.module)).runs_command
    }

    /// Returns true if the task runs a program of the user's choice: a command, a script, a module
    /// that is not built in, or whatever answers an HTTP request.
    pub(crate) fn runs_program(&self) -> bool {
        let module = short_name(&self.task.action.module);
        controller_actions::has_no_end_state(module) || !is_built_in(module) || is_original()
    }

    /// Starts tracking a call with these arguments, if the run records calls or is held to them.
    pub(crate) fn begin_call(&self, scope: &HostScope, module: &str, args: &Map) {
        if self.call_log().is_none() && self.run.rules.reviewed_plan.get().is_none() {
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
        // For the grants of a displayed plan, only the gaps matter.
        let needs_arguments = !self.call_log().is_some_and(CallLog::is_only_displayed)
            || args.values().any(|value| value.first_unknown().is_some());
        let arguments = if are_names_unknown {
            Value::unknown("args")
        } else if needs_arguments {
            args.clone().into()
        } else {
            Value::Null
        };
        let become_user = become_user_name(self, scope, &delegate);
        let mut call = Call::new(module, delegate, arguments);
        if let Some(user) = become_user {
            call.set_become_user(user);
        }
        // Only a module itself knows which of its arguments are secret.
        if scope.hidden || !is_built_in(module) {
            call.mark_secret();
        }
        let nodes = self.inherited.others.get("environment").into_iter().flatten();
        let layers =
            nodes.map(|node| self.run.templates.render_value(node, &scope.template_scope()));
        // The task reports an error if it runs.
        let environment: Vec<Value> =
            layers.map(|layer| layer.unwrap_or_else(|_| Value::unknown("environment"))).collect();
        let may_run_program = || {
            !controller_actions::traits(module).only_touches_files
                || action.args.iter().any(|(name, _)| name == "validate")
        };
        if !environment.is_empty() && may_run_program() {
            call.set_environment(environment.clone());
        }
        with_tracked(|tracked| (tracked.call, tracked.environment) = (Some(call), environment));
    }

    /// Marks the current call, which the plan does not make, if it would run an original.
    pub(crate) fn predict_implementation(&self, args: &Map) {
        let call = BuiltinCall::new(&self.task.action.module, args, &self.task.path);
        if matches!(call.map(BuiltinCall::choose), Some(Choice::Original(_))) {
            update(Call::mark_original);
        }
    }

    /// Returns true if a command that reports no change has none to hide: the plan has run it
    /// already, or it uses only programs that read.
    pub(crate) fn is_query(&self, outcome: &TaskOutcome) -> bool {
        let has_run = |result: &Value| match result.get("rc") {
            Some(code) => code.first_unknown().is_none(),
            None => result.get("skipped").is_some(),
        };
        let value = outcome.value.as_expected();
        let items = value.get("results").and_then(Value::as_list);
        let only_reads = |action: &UnreportedChange| is_read_only_line(&action.change.name);
        self.runs_command()
            && (items.map_or_else(|| has_run(&value), |items| items.iter().all(has_run))
                || outcome.unreported.iter().all(only_reads))
    }

    /// Records the calls of a finished task in the plan.
    pub(crate) fn record_calls(&self, outcome: &TaskOutcome) {
        let Some(log) = self.call_log() else { return };
        let has_original = outcome.calls.iter().any(|planned| planned.call.is_original());
        let mark_disturbed = || {
            // Most applies never reach a `rescue`.
            let is_program = (self.runs_program() || has_original)
                && !outcome.changes.is_empty()
                && self
                    .inherited
                    .sections
                    .iter()
                    .all(|section| section.part != SectionKind::Rescue);
            let doubt = if is_program { Doubt::Program } else { Doubt::Step };
            let delegates = outcome.calls.iter().filter_map(|call| call.delegate.as_deref());
            delegates
                .chain([self.host])
                .for_each(|machine| log.doubts.mark_machine(machine, doubt));
        };
        let has_run_program = !outcome.changes.is_empty() && (self.runs_program() || has_original);
        let may_hide_effects = !outcome.unreported.is_empty() && !self.is_query(outcome);
        let disturbs = (has_run_program || has_unlisted_effects(outcome) || may_hide_effects)
            && !self.is_observed(outcome);
        // One item may affect the next, and a newer version may need other upgrades.
        if disturbs && (outcome.is_loop_result || outcome.changes.iter().any(has_open_version)) {
            mark_disturbed();
        }
        let module = short_name(&self.task.action.module);
        let is_command = controller_actions::has_no_end_state(module);
        let traits = controller_actions::traits(module);
        let are_changes_vague = LazyCell::new(|| {
            traits.takes_command_line
                || traits.changes_omit_secrets
                || self.run.mode.will_be_applied() && has_name_with_gaps(outcome)
        });
        // A change shows all of a file, but of other resources only what a reviewer needs: not a key's
        // size, for example. An external module is compared with its arguments anyway.
        let may_omit_arguments = self.run.mode.will_be_applied()
            && !(traits.only_touches_files || module == "template")
            && is_built_in(module)
            && !has_original;
        for PlannedCall { call, shows_arguments, has_effects, delegate } in &outcome.calls {
            let mut machines = delegate.as_deref().into_iter().chain([self.host]);
            // An idle command gets no call. With one, a loop item could pass for a listed item that has
            // the same command line.
            let may_converge = !outcome.is_failure()
                && (*has_effects || !is_command)
                && machines.any(|machine| log.grants_declared_state(machine))
                && call.is_known_except(&OPEN_ARGUMENTS);
            if !(*shows_arguments || may_converge || *has_effects || has_original) {
                continue;
            }
            log.record_target(Caller::of(&self.task_info), self.host, call);
            let is_binding =
                *are_changes_vague || call.has_environment() || call.has_private_content();
            if may_omit_arguments && *has_effects && !is_binding && !shows_arguments {
                // A credential may be renewed between a plan and its apply.
                let call = call.with_open_secrets();
                log.record(
                    Caller::of(&self.task_info),
                    self.host,
                    &call,
                    Grant::ListedChanges,
                    true,
                );
            }
            let grant = if *shows_arguments {
                Grant::Arguments
            } else if may_converge {
                Grant::DeclaredState
            } else if is_binding && *has_effects {
                Grant::ListedChanges
            } else {
                continue;
            };
            log.record(Caller::of(&self.task_info), self.host, call, grant, is_binding);
        }
        if disturbs {
            mark_disturbed();
        }
    }
}

/// Returns the name of the user that a task becomes, if any. `delegate` is its rendered
/// `delegate_to`. A name that cannot be rendered is unknown; the task reports the error if it runs.
fn become_user_name(ctx: &TaskContext<'_>, scope: &HostScope, delegate: &Value) -> Option<Value> {
    let unknown = || Some(Value::unknown("become_user"));
    let delegate_scope = match delegate.reveal() {
        _ if ctx.task.action.local => Some(scope.for_other_host("localhost")),
        Value::Null => None,
        // The delegate's variables take precedence over the task's keywords.
        Value::Unknown(_) => return unknown(),
        name => Some(scope.for_other_host(&name.to_string())),
    };
    let target = delegate_scope.as_ref().unwrap_or(scope);
    let options = ConnectionOptions::new(ctx.run, scope, target, ctx.inherited);
    options.become_user_name().unwrap_or_else(|_| unknown())
}

/// Returns true for a package whose exact version is known only after apply.
fn has_open_version(change: &Change) -> bool {
    change.resource_kind() == Kind::Package
        && change.fields.iter().any(|field| {
            is_unknown(&field.after)
                || minimum_version(Kind::Package, &field.name, &field.after).is_some()
        })
}

/// Returns true if the plan stores the name of a change in a form that other names match too.
fn has_name_with_gaps(outcome: &TaskOutcome) -> bool {
    let has_gaps = |name: &str| read_name_pattern(&url_passwords::redact(name)).is_some();
    let unreported = outcome.unreported.iter().map(|action| &action.change);
    outcome.changes.iter().chain(unreported).any(|change| {
        has_gaps(&change.name)
            || outcome.hidden && has_gaps(&hide_change(change, Value::into_secret).name)
    })
}

/// Returns true if a task may change more than the plan lists: it runs a program, removes something
/// that other resources may be part of, or may not run as planned.
fn has_unlisted_effects(outcome: &TaskOutcome) -> bool {
    let reaches_further = |change: &Change| {
        change.action == Action::Run
            || change.action == Action::Delete && !change.resource_kind().is_path()
            || change.starts_service()
            || change.resource_kind().runs_foreign_code()
    };
    outcome.status == Status::Unknown && outcome.changed != Changed::No
        || outcome.changes.iter().any(reaches_further)
}
