//! Handles a request on this host: applies, plans or undoes it, or reuses its result from an
//! interrupted run.

use super::ModuleLookup;
use crate::agent::{inject_drift, inspection, panics, removal_size};
use crate::registry;
use contract::module::{Foresight, Module};
use host::Host;
use host::files::sync_new_files;
use host::ledger::{ModuleRegistry, RunLog, TaskSecrets};
use host::overlay::creators::HostObject;
use host::processes::background;
use host::processes::background::Job;
use host::state::journal::{JournalledResult, PendingJournalEntry, RunJournals, StepEffects};
use host::state::{ledger_file, leftovers, store};
use host::unstable::{
    Precondition, TextSource, begin_undo_recording, end_undo_recording, handle_ledger_request,
    record_task_context, tracked_task,
};
use protocol::change::{Action, Change, ResourcePattern};
use protocol::messages::{InterruptedStepState, Response, Status};
use protocol::model::format1::has_unknown_part;
use protocol::model::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::{
    Completion, LockoutProtection, Mode, Notifications, Operation, Permission, Planning,
    ProcessSettings, Recording, Request, Secrecy, released,
};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use system::commands::command;

/// The record of this run, for the ledger and for resuming.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct RunRecords {
    pub(super) ledger: RunLog,
    pub(super) journal: RunJournals,
    /// The journal entry for the step that is about to run.
    #[serde(skip)]
    start_entry: Option<PendingJournalEntry>,
    /// The secrets in the arguments of the current request.
    #[serde(skip)]
    secrets: TaskSecrets,
    /// Why the current request could not be journalled.
    #[serde(skip)]
    journal_error: Option<String>,
}

/// Plans a task, and applies a live request only if it touches one of the targeted resources
/// (`request.targets`), which the response then lists in `met`. Otherwise no changes are reported,
/// but later tasks see the plan.
fn run_if_targeted(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> Response {
    let targets = request.targets.clone().unwrap_or_default();
    let mut planned = simulated(&request);
    planned.recording.task = None;
    let (mut response, (resources, _)) =
        execute_with_rollback_timer(find, host, planned, timeout, records);
    let is_touched = |target: &&ResourcePattern| {
        let manages = response.changes.iter().any(|change| target.matches_change_or_parent(change))
            || resources.iter().any(|r| target.matches_resource(&r.kind, &r.name));
        // A task that cannot be planned is matched by its arguments.
        manages
            || matches!(response.status, Status::Failed(_))
                && request.args.values().any(|arg| arg.as_str() == Some(&target.name))
    };
    let touched_targets: Vec<ResourcePattern> =
        targets.iter().filter(is_touched).cloned().collect();
    if touched_targets.is_empty() {
        response.changes.clear();
        if let Status::Failed(failure) = response.status {
            response.status = Status::Unknown(failure.message);
        }
        return response;
    }
    let response = if request.is_live() {
        execute_with_rollback_timer(
            find,
            host,
            Request { mode: Mode::ApplyDuringPlan, ..request },
            timeout,
            records,
        )
        .0
    } else {
        response
    };
    Response { met: touched_targets, ..response }
}

/// Returns a copy of a request that changes nothing, and therefore notifies no handler.
fn simulated(request: &Request) -> Request {
    let (mode, notifications) = (request.mode.simulated(), Notifications::default());
    Request { mode, notifications, ..request.clone() }
}

/// Handles a request, unless it had already finished in the interrupted run that this one resumes.
pub(super) fn handle_request(
    find: ModuleLookup,
    host: &mut Host,
    mut request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> Completion {
    if request.is_live() {
        leftovers::enable_tracking();
    }
    let is_probe = request.is_probe();
    let permission = std::mem::replace(&mut request.permission, Permission::ReadOnly);
    host.restrict(request.id, permission, std::mem::take(&mut request.protection));
    records.secrets = std::mem::take(&mut request.secrecy.secrets).into();
    let traits = registry::traits(&request.module);
    if let Some(recording) = request.recording.undo.take() {
        begin_undo_recording(host, recording, &records.secrets, traits);
        record_task_context(host, &request);
    }
    let text_source = if request.is_for_ledger() {
        TextSource::Records
    } else if traits.owns_files {
        TextSource::Task
    } else {
        TextSource::Arguments(request.args.clone())
    };
    host.set_text_source(text_source, records.secrets.hides_diff());
    let mut completion = if request.is_for_ledger() {
        handle_ledger_request(
            &mut records.ledger,
            host,
            ModuleRegistry {
                run: &|host, name, args| run_module(find, host, name, args),
                traits: registry::traits,
            },
            &mut records.journal,
            &request,
        )
    } else {
        // Check mode and drift checks produce no plan to review.
        let is_for_review = matches!(request.mode, Mode::Plan { .. });
        let lacks_step =
            request.is_live() && request.recording.task.is_some() && request.step.is_none();
        let present_changes = (request.planning.reports_present_changes)
            .then(|| inspection::present_changes(find, host, &request, timeout))
            .flatten();
        host.overlay().take_has_been_read();
        let mut response = run_or_resume(find, host, request, is_probe, timeout, records);
        let uses_planned_state = is_for_review && host.overlay().take_has_been_read();
        let idle_removals = host.take_idle_removals(&response.changes);
        if is_for_review {
            removal_size::add_file_counts(&mut response.changes);
        }
        let is_unjournalled = lacks_step || records.journal_error.is_some();
        if let Some(why) = records.journal_error.take() {
            response
                .warnings
                .push(format!("if this run is interrupted, it cannot be resumed: {why}"));
        }
        Completion {
            is_unjournalled,
            uses_planned_state,
            has_observed_write: is_for_review && host.has_observed_write(),
            idle_removals,
            present_changes,
            ..response.into()
        }
    };
    host.lift_restriction();
    end_undo_recording(host, &mut completion);
    completion.response.warnings.extend(store::take_notices());
    completion
}

/// Runs a request and journals its result. On resume, returns the journalled result instead if the
/// step had finished and is still valid. A request that only queries the journal (`step.asks`) does
/// not start an unfinished step.
fn run_or_resume(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    is_probe: bool,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> Response {
    let (id, live) = (request.id, request.is_live());
    if request.targets.is_some() {
        return run_if_targeted(find, host, request, timeout, records);
    }
    if let Some(description) = request.planning.conditional_task.clone().filter(|_| !live) {
        return plan_conditional_task(find, host, request, &description, timeout);
    }
    let Some(step) = request.step.clone() else {
        return execute_with_rollback_timer(find, host, request, timeout, records).0;
    };
    if step.resumes
        && let Some(why) = records.journal.corruption_reason(&step)
    {
        let failure =
            Failure::new(format!("cannot determine the progress of the run to resume: {why}"));
        return failure_response(
            id,
            failure.hint("without `--resume` all tasks run, including those that already finished"),
            Vec::new(),
        );
    }
    let finished = if step.resumes { records.journal.journalled_result(&step) } else { None };
    let interrupted_state = finished.as_ref().and_then(|finished| finished.response.earlier);
    let is_outdated = request.are_probes_outdated && records.journal.is_unconfirmed(&step)
        || step.resumes && !request.is_result_unused && records.journal.is_redacted(&step);
    let is_reusable = !is_outdated
        && finished.as_ref().is_some_and(|done| is_still_valid(find, host, &request, done));
    match finished {
        // The controller only asks whether the module would run, and sends the call afterwards.
        _ if step.asks && !live && matches!(request.operation, Operation::RunModule) => {
            let earlier = interrupted_state.filter(|_| is_reusable);
            return Response { id, earlier, ..Response::default() };
        }
        Some(finished) if is_reusable => {
            if live || step.asks {
                records.journal_error = records.journal.record_reached(&step).err();
            }
            records
                .journal
                .declaration(&step)
                .into_iter()
                .for_each(|declaration| records.ledger.push(declaration.into_unchanged()));
            return Response { id, ..finished.response };
        }
        None if step.asks => return Response { id, ..Response::default() },
        _ => {}
    }
    let is_read_only = only_reads(find, &request);
    // A change that was started before the interruption may be complete by now, but must still be
    // reported as a change.
    let had_begun = step.resumes
        && interrupted_state.is_none()
        && records.journal.was_interrupted_mid_change(&step);
    let earlier = if had_begun {
        Some(InterruptedStepState { finished: false, changed: true, stands: false })
    } else {
        interrupted_state
    };
    records.start_entry =
        if live && !is_read_only { records.journal.prepare_start_entry(&step) } else { None };
    let (response, effects) = execute_with_rollback_timer(find, host, request, timeout, records);
    let is_first_completion = !earlier.is_some_and(|earlier| earlier.finished) && !is_read_only;
    // A step that failed because the agent is exiting is not finished.
    let was_interrupted =
        matches!(response.status, Status::Failed(_)) && host.children().is_shutting_down();
    let is_refused = matches!(response.status, Status::Refused);
    records.journal.mark_next_as_probe(is_probe);
    if live && !was_interrupted && !is_refused {
        records.journal_error =
            records.journal.write(&step, &response, effects, had_begun, is_first_completion).err();
    }
    Response { earlier, ..response }
}

/// Returns true if a request can neither change nor declare a resource.
fn only_reads(find: ModuleLookup, request: &Request) -> bool {
    matches!(request.operation, Operation::JournalOnly)
        || find(&request.module).is_some_and(|module| module.foresight == Foresight::Reads)
}

/// Returns true if a finished step's resources are still as it left them, as far as can be checked
/// without changing anything. Those that the journal cannot verify (`finished.open`) are checked by
/// planning the task again.
fn is_still_valid(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    finished: &JournalledResult,
) -> bool {
    if request.module == background::ASYNC_WRAPPER_MODULE {
        return host.is_job_running_or_finished(&finished.response.returns);
    }
    if finished.touched
        || finished.open.is_empty()
        || matches!(request.operation, Operation::JournalOnly)
    {
        return !finished.touched;
    }
    let plan = host.suspend_plan();
    host.begin_module_run(false, request.process.environment.clone());
    let plan_result = run_module(find, host, &request.module, &request.args);
    let changes = host.finish_module_run();
    host.restore_plan(plan);
    let needs_recheck = |change: &Change| {
        finished
            .open
            .iter()
            .any(|resource| (&resource.kind, &resource.name) == (&change.kind, &change.name))
    };
    // Some tasks change an attribute in every run, as a password hash with a random salt does. If
    // the step has made that change before, the difference proves nothing.
    let is_repeated = |change: &Change| {
        change.action == protocol::change::Action::Update
            && !change.fields.iter().any(|field| matches!(&*field.name, "state" | "enabled"))
            && (finished.response.changes.iter())
                .any(|made| (&made.kind, &made.name) == (&change.kind, &change.name))
    };
    let is_undone =
        |change: &Change| change.is_persistent() && needs_recheck(change) && !is_repeated(change);
    plan_result.is_err() || !changes.iter().any(is_undone)
}

/// Runs a request, and returns its response with its journal and ledger records. With
/// `revert_after`, it first plans the task and arms the rollback timer for its changes.
fn execute_with_rollback_timer(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> (Response, StepEffects) {
    let modules = ModuleRegistry {
        run: &|host, name, args| run_module(find, host, name, args),
        traits: registry::traits,
    };
    if let Some(status) = Precondition::check(host, modules, &request) {
        return (
            Response { id: request.id, status, ..Response::default() },
            StepEffects::default(),
        );
    }
    let Some(guard) = request.lockout.rollback_timer.clone() else {
        return execute_request(find, host, request, timeout, records);
    };
    let id = request.id;
    let error_response = |changes: Vec<Change>, error: ModuleError| match error {
        ModuleError::Failed(failure) => {
            (failure_response(id, *failure, changes), StepEffects::default())
        }
        ModuleError::Unknown(why) => (
            failure_response(
                id,
                Failure::new(format!("`revert_after` cannot determine the current state: {why}")),
                changes,
            ),
            StepEffects::default(),
        ),
    };
    let (module, live) = (request.module.clone(), request.is_live());
    let plan = live.then(|| host.suspend_plan());
    let mut planned = simulated(&request);
    planned.recording.task.take_if(|_| live);
    let (response, effects) = execute_request(find, host, planned, timeout, records);
    plan.into_iter().for_each(|plan| host.restore_plan(plan));
    let changes = response.changes.clone();
    if let Err(error) = host.require_revertible(&guard, &module, &changes) {
        return error_response(changes, error);
    }
    if !live {
        return (response, effects);
    }
    let guarded = !changes.is_empty();
    if guarded && let Err(error) = host.arm_rollback_timer(&guard, &changes) {
        return error_response(Vec::new(), error);
    }
    let (response, effects) = execute_request(find, host, request, timeout, records);
    if guarded {
        host::rollback::restart_timer(&guard);
    }
    (Response { guarded, ..response }, effects)
}

/// The return values that depend on a file's content.
const CONTENT_RETURN_VALUES: [&str; 3] = ["checksum", "md5sum", "size"];

/// Runs one request on the host (a module, injected drift or the start of an async job), as a plan
/// or live. Returns its response with its journal and ledger records.
fn execute_request(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> (Response, StepEffects) {
    if request.module == background::ASYNC_WRAPPER_MODULE {
        return (start_async_job(find, host, request), StepEffects::default());
    }
    let tracked =
        tracked_task(&request, registry::traits(&request.module), records.secrets.clone())
            .map(|task| records.ledger.add_context(task));
    let is_read_only = only_reads(find, &request);
    let Request {
        id,
        operation,
        mode,
        module,
        args,
        process: ProcessSettings { environment, python_candidates, directory, .. },
        recording: Recording { task_id, .. },
        notifications,
        secrecy: Secrecy { has_secrets, redacted_content, .. },
        planning:
            Planning {
                placeholder_cause: unknown_source,
                is_before_any_change,
                observes,
                conditional_task,
                is_only_checked,
                summarises_trees,
                ..
            },
        lockout: LockoutProtection { access_backup_id, rollback_timer },
        is_result_unused,
        reviewed_packages,
        targets,
        ..
    } = request;
    let live = mode.is_live();
    let is_declared_read_only = matches!(
        mode,
        Mode::Plan { is_declared_read_only: true } | Mode::Check { is_declared_read_only: true }
    );
    let suspended_plan = (mode == Mode::ApplyDuringPlan).then(|| host.suspend_plan());
    let mut response = Response { id, ..Response::default() };
    if live
        && !registry::traits(&module).only_touches_files
        && !registry::traits(&module).manages_service
    {
        host.wait_for_starting_services();
    }
    host.begin_module_run(live, environment);
    host.set_python_candidates(python_candidates);
    tracked.into_iter().for_each(|task| host.track(task));
    host.owes = notifications.handlers;
    host.set_handler_origin(notifications.notifier, notifications.owner);
    access_backup_id.into_iter().for_each(|run| host.enable_lockout_protection(run));
    host.secret = has_secrets;
    host.set_has_gaps(unknown_source.is_some());
    redacted_content.into_iter().for_each(|text| host.set_redacted_text(text));
    host.unseen = is_result_unused;
    host.is_awaited = !is_before_any_change;
    host.set_observes(observes);
    host.set_observes_command(
        observes && matches!(mode, Mode::Plan { .. }) && unknown_source.is_none(),
        is_declared_read_only,
        directory,
    );
    if matches!(mode, Mode::Plan { .. }) && targets.is_none() {
        host.expect_planned_programs();
    }
    if summarises_trees {
        host.summarise_trees();
    }
    host.declarer = task_id;
    host.reviewed = reviewed_packages;
    host.beginning = if live { records.start_entry.take() } else { None };
    let overlay_before = (is_declared_read_only || is_only_checked).then(|| host.overlay().clone());
    // Changes that are inspected again below must not be streamed.
    if matches!(mode, Mode::Plan { .. } | Mode::Check { .. })
        && !is_declared_read_only
        && unknown_source.is_none()
        && conditional_task.is_none()
        && matches!(operation, Operation::RunModule)
        && targets.is_none()
        && rollback_timer.is_none()
    {
        host.allow_streaming(id);
        host.is_uncounted = true;
    }
    if mode == Mode::DriftCheck {
        host.mark_as_drift_check();
    }
    if matches!(mode, Mode::Check { .. } | Mode::DriftCheck) {
        host.enter_check_mode();
    } else if is_only_checked {
        host.predict_check_mode();
    }
    if let Some(timeout) = timeout {
        host.set_timeout(timeout);
    }
    let result = match operation {
        Operation::InjectDrift(task) => {
            inject_drift::inject(find, &task, host).map(|()| Outcome::new())
        }
        Operation::JournalOnly => Ok(Outcome::new()),
        _ => host.run_with_review(&module, |host| run_module(find, host, &module, &args)),
    };
    // A drift check or a check-mode task only compares, which any user may do.
    let result = match host
        .take_missing_privilege()
        .filter(|_| result.is_ok() && matches!(mode, Mode::Plan { .. }) && !is_only_checked)
    {
        Some(failure) => Err(failure.into()),
        None => result,
    };
    response.changes = host.finish_module_run();
    if host.is_refused_probe() {
        // Nothing has changed, and the request will be sent again in its turn.
        drop((
            host.finish_lockout_tracking(),
            host.take_warnings(),
            host.take_declared_resources(),
            host.take_tracked(),
        ));
        return (
            Response { id, status: Status::Refused, ..Response::default() },
            StepEffects::default(),
        );
    }
    // The command has run on the host as it is now, but the apply will run it after the planned
    // changes.
    let is_outdated = |change: &Change| {
        Kind::of(&change.kind) == Kind::Command
            && suspended_plan
                .as_ref()
                .is_some_and(|plan| host.may_output_differ(plan, &change.name, &args))
    };
    let result = if targets.is_none() && response.changes.iter().any(is_outdated) {
        Ok(command::unknown_result(result))
    } else {
        result
    };
    if let Some(what) = unknown_source.as_ref().filter(|_| !live) {
        host.mark_partial_fields(&mut response.changes, what);
    }
    if mode == Mode::DriftCheck {
        ledger_file::retain_touched(&mut response.changes);
    }
    response.access = host.finish_lockout_tracking();
    response.warnings = host.take_warnings();
    let effects = (host.take_declared_resources(), None);
    let declaration =
        host.take_tracked().and_then(|task| task.finish(&args, is_read_only, result.is_err()));
    records.journal.set_next_declaration(declaration.clone().filter(|_| live));
    declaration.into_iter().for_each(|declaration| records.ledger.push(declaration));
    match result {
        Ok(outcome) => {
            response.status = if outcome.skipped { Status::Skipped } else { Status::Done };
            response.returns = outcome.returns;
            if unknown_source.is_some() {
                response
                    .returns
                    .iter_mut()
                    .filter(|(name, _)| {
                        CONTENT_RETURN_VALUES.contains(&name.as_str().unwrap_or_default())
                    })
                    .for_each(|(name, value)| {
                        *value = Value::unknown(name.to_string());
                    });
            }
            response.warnings.extend(outcome.warnings);
        }
        // A task that fails now may succeed once the planned changes are applied.
        Err(ModuleError::Failed(failure)) => {
            if live && response.changes.iter().any(Change::is_persistent) {
                retain_applied_changes(find, host, (&module, &args), &mut response.changes);
            }
            // The program or directory of a command that could not start may be a planned file.
            let has_not_started =
                registry::traits(&module).runs_command && response.changes.is_empty();
            let pending_action = suspended_plan.as_ref().and_then(|plan| {
                let has_planned_files = has_not_started && plan.changed_paths().next().is_some();
                let creator = plan.possible_creator_of(HostObject::Other);
                creator.or(has_planned_files.then_some("an earlier change")).map(str::to_owned)
            });
            response.status = match pending_action {
                Some(what) => Status::Unknown(format!(
                    "{what} is still pending; the task currently fails with: {}",
                    failure.message
                )),
                None => Status::Failed(*failure),
            };
        }
        Err(ModuleError::Unknown(why)) if live => {
            response.status =
                Status::Failed(Failure::new(format!("`{module}` cannot continue: {why}")));
        }
        Err(ModuleError::Unknown(why)) => {
            // Whatever the task writes, later tasks may find it at that path.
            let found_module = find(&module);
            let writes = found_module.is_none_or(|module| module.foresight != Foresight::Reads);
            if let Some(destination) =
                registry::destination_path(found_module, &args).filter(|_| writes)
            {
                host.mark_content_unknown(Some(&destination), &format!("the module `{module}`"));
            }
            response.status = Status::Unknown(why);
        }
    }
    let only_runs = response.changes.iter().all(|change| change.action == Action::Run);
    if let Some(overlay_before) = overlay_before.filter(|_| only_runs || is_only_checked) {
        host.restore_overlay_after_read_only_task(overlay_before);
    } else if !live
        && (host.has_changes()
            || !response.changes.is_empty()
            || matches!(response.status, Status::Unknown(_)))
    {
        host.overlay().is_begun = true;
    }
    if let Some(plan) = suspended_plan {
        host.restore_plan(plan);
    }
    (response, effects)
}

/// Plans one task, for tests of modules.
#[cfg(test)]
pub(crate) fn plan_request(host: &mut Host, request: Request) -> Response {
    execute_request(registry::find, host, request, None, &mut RunRecords::default()).0
}

/// The timeout for checking what a failed module run has changed.
const RECHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// Reduces the changes of a failed module run to those that really happened, by planning it again
/// and dropping the lasting changes that are still needed.
fn retain_applied_changes(
    find: ModuleLookup,
    host: &mut Host,
    (module, args): (&str, &Map),
    changes: &mut Vec<Change>,
) {
    host.begin_recheck(RECHECK_TIMEOUT);
    // It may well fail again. The changes that it records until then still count.
    let _ = run_module(find, host, module, args);
    let needed = host.finish_module_run();
    host.clear_overlay();
    let needed: HashSet<_> = needed.iter().map(|change| (&change.kind, &change.name)).collect();
    let is_needed = |change: &Change| needed.contains(&(&change.kind, &change.name));
    let mut applied = std::mem::take(changes);
    applied.retain(|change| !change.is_persistent() || !is_needed(change));
    *changes = applied;
}

/// Starts an async job in a detached process, and returns the response with its job id.
fn start_async_job(find: ModuleLookup, host: &mut Host, mut request: Request) -> Response {
    let id = request.id;
    let mut response = Response { id, ..Response::default() };
    host.begin_module_run(request.is_live(), request.process.environment.clone());
    // The job itself might record its handlers only after they have run.
    host.owes = std::mem::take(&mut request.notifications.handlers);
    host.set_handler_origin(
        request.notifications.notifier.take(),
        request.notifications.owner.take(),
    );
    let started = Job::from_request(host, released::job_request(request)).and_then(|job| {
        // The job's process cannot reach the controller, so its changes are checked before it
        // starts.
        if host.is_restricted_to_review() {
            let (module, args) = (&job.request.module, &job.request.args);
            host.check_by_dry_run(module, |host| run_module(find, host, module, args))?;
        }
        host.persist_before_first_change();
        job.start_reviewed(host)
    });
    match started {
        Ok(returns) => response.returns = returns,
        Err(ModuleError::Failed(failure)) => response.status = Status::Failed(*failure),
        Err(ModuleError::Unknown(why)) => response.status = Status::Unknown(why),
    }
    response
}

/// Runs a module, and returns once its writes are synced to disk.
pub(crate) fn run_module(
    find: ModuleLookup,
    host: &mut Host,
    name: &str,
    args: &Map,
) -> Result<Outcome, ModuleError> {
    let result = run_by_name(find, host, name, args);
    match sync_new_files() {
        Err(why) if result.is_ok() => {
            Err(ModuleError::failed(format!("some written data was not flushed to disk: {why}")))
        }
        _ => result,
    }
}

/// Looks up a module and runs it, without syncing its writes to disk.
fn run_by_name(
    find: ModuleLookup,
    host: &mut Host,
    name: &str,
    args: &Map,
) -> Result<Outcome, ModuleError> {
    let Some(module) = find(name) else {
        return Err(Failure::new(format!("the agent has no module `{name}`"))
            .hint("`engine modules` lists them")
            .into());
    };
    module.run_with_assumptions(host, |host| run_once(module, host, args))
}

/// Plans a task as if it ran, and records in the overlay only that its changes are possible.
/// `description` names the task in messages.
pub(super) fn plan_conditional_task(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    description: &str,
    timeout: Option<Duration>,
) -> Response {
    let pattern = request
        .args
        .get("name")
        .and_then(Value::as_str)
        .filter(|name| request.planning.placeholder_cause.is_some() && has_unknown_part(name));
    if let Some(pattern) = pattern.filter(|_| registry::stops_unit(&request.module, &request.args))
    {
        host.overlay().mark_units_unknown(pattern, description);
        let status = Status::Unknown("the name of the unit is unknown".into());
        return Response { id: request.id, status, ..Response::default() };
    }
    let destination = registry::destination_path(find(&request.module), &request.args);
    let before = host.overlay().clone();
    let planning = Planning { conditional_task: Some(description.to_owned()), ..request.planning };
    let request = Request { planning, ..request };
    let (mut response, _) =
        execute_request(find, host, request, timeout, &mut RunRecords::default());
    let after = std::mem::replace(host.overlay(), before);
    response.warnings.clear();
    // The condition may exist to prevent this very failure.
    if let Status::Failed(failure) = &response.status {
        response.status = Status::Unknown(format!("currently fails: {}", failure.message));
    }
    if matches!(response.status, Status::Unknown(_)) {
        response.changes.clear();
        host.mark_content_unknown(destination.as_deref(), description);
    } else {
        host.overlay().merge_uncertain(after, &response.changes, description);
    }
    response
}

/// Runs a module once, with the task's variables in effect for path arguments; a panic becomes a
/// failure.
fn run_once(module: &Module, host: &mut Host, args: &Map) -> Result<Outcome, ModuleError> {
    let path_context = host.path_expansion_context();
    catch_panic(module.name, || path_context.in_scope(|| (module.converge)(args, host)))
}

/// Runs `work`, turning a panic into a failure of the module `name`.
fn catch_panic<T>(
    name: &str,
    work: impl FnOnce() -> Result<T, ModuleError>,
) -> Result<T, ModuleError> {
    // No partial state in the host can mislead a later module, because `begin_module_run` resets
    // it.
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let message = panic
            .downcast_ref::<String>()
            .map(String::as_str)
            .or_else(|| panic.downcast_ref::<&str>().copied());
        let message = message.unwrap_or("no reason given");
        Err(panics::failure(name, message).into())
    })
}

pub(super) fn failure_response(id: u64, failure: Failure, changes: Vec<Change>) -> Response {
    Response { id, status: Status::Failed(failure), changes, ..Response::default() }
}
