//! Runs one request on the host, as a plan or live.

use super::{RunRecords, failure_response, jobs, only_reads, run_module, simulated};
use crate::agent::{ModuleLookup, inject_drift};
use crate::registry;
use contract::module::Foresight;
use host::ledger::{ModuleRegistry, Precondition, tracked_task};
use host::overlay::Overlay;
use host::overlay::creators::HostObject;
use host::{Host, ModuleRun};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::ledger::Resource;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Operation, Request, Response, Status};
use std::collections::HashSet;
use std::time::Duration;
use system::commands::command;

/// The return values that depend on a file's content.
const CONTENT_RETURN_VALUES: [&str; 3] = ["checksum", "md5sum", "size"];

/// Runs a request, and returns its response with the resources that it manages. With
/// `revert_after`, it first plans the task and arms the rollback timer for its changes.
pub(super) fn execute_with_rollback_timer(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> (Response, Vec<Resource>) {
    let modules = ModuleRegistry {
        run: &|host, name, args| run_module(find, host, name, args),
        traits: registry::traits,
    };
    if let Some(status) = Precondition::check(host, modules, &request) {
        return (Response { id: request.id, status, ..Response::default() }, Vec::new());
    }
    let Some(guard) = request.lockout.rollback_timer.clone() else {
        return execute_request(find, host, request, timeout, records);
    };
    let id = request.id;
    let error_response = |changes: Vec<Change>, error: ModuleError| match error {
        ModuleError::Failed(failure) => (failure_response(id, *failure, changes), Vec::new()),
        ModuleError::Unknown(why) => (
            failure_response(
                id,
                Failure::new(format!("`revert_after` cannot determine the current state: {why}")),
                changes,
            ),
            Vec::new(),
        ),
    };
    let (module, live) = (request.module.clone(), request.is_live());
    let plan = live.then(|| host.suspend_plan());
    let mut planned = simulated(&request);
    planned.recording.task.take_if(|_| live);
    let (response, resources) = execute_request(find, host, planned, timeout, records);
    plan.into_iter().for_each(|plan| host.restore_plan(plan));
    let changes = response.changes.clone();
    if let Err(error) = host.require_revertible(&guard, &module, &changes) {
        return error_response(changes, error);
    }
    if !live {
        return (response, resources);
    }
    let guarded = !changes.is_empty();
    if guarded && let Err(error) = host.arm_rollback_timer(&guard, &changes) {
        return error_response(Vec::new(), error);
    }
    let (response, resources) = execute_request(find, host, request, timeout, records);
    if guarded {
        host::rollback::restart_timer(&guard);
    }
    (Response { is_guarded: guarded, ..response }, resources)
}

/// Returns the settings with which a request's module runs.
fn module_run(request: &Request, timeout: Option<Duration>) -> ModuleRun {
    let Request { mode, planning, process, secrecy, .. } = request;
    let (is_plan, has_gaps) =
        (matches!(mode, Mode::Plan { .. }), planning.placeholder_cause.is_some());
    // Changes that are inspected after the module has run must not be streamed.
    let streams = !mode.is_live()
        && !mode.is_declared_read_only()
        && !has_gaps
        && planning.conditional_task.is_none()
        && matches!(request.operation, Operation::RunModule)
        && request.targets.is_none()
        && request.lockout.rollback_timer.is_none();
    ModuleRun {
        is_live: mode.is_live(),
        is_check_only: matches!(mode, Mode::Check { .. }) || planning.is_only_checked,
        is_drift_check: false,
        task_id: request.recording.task_id.clone(),
        environment: process.environment.clone(),
        python_candidates: process.python_candidates.clone(),
        timeout,
        notifications: request.notifications.clone(),
        start_entry: None,
        attempt: request.attempt.clone(),
        access_backup_id: request.lockout.access_backup_id.clone(),
        has_secrets: secrecy.has_secrets,
        redacted_text: secrecy.redacted_content.clone(),
        has_gaps,
        is_result_unused: request.is_result_unused,
        skips_resource_tracking: streams,
        is_before_any_change: planning.is_before_any_change,
        follows_planned_programs: is_plan && request.targets.is_none(),
        summarises_trees: planning.summarises_trees,
        is_recheck: false,
        streamed_request: streams.then_some(request.id),
        observes: planning.observes,
        observed_command: planning.observed_command.clone().filter(|_| is_plan && !has_gaps),
        was_applied: Some(host::ledger::was_applied),
        is_declared_read_only: mode.is_declared_read_only(),
        project_directory: process.directory.clone(),
    }
}

/// Runs a module, injects drift or starts an async job. Returns the response, and the resources that
/// the task manages.
pub(super) fn execute_request(
    find: ModuleLookup,
    host: &mut Host,
    request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> (Response, Vec<Resource>) {
    if let Operation::StartJob(settings) = request.operation.clone() {
        return (jobs::start(find, host, settings, request, records), Vec::new());
    }
    let Request { id, mode, ref module, ref args, ref planning, ref targets, .. } = request;
    let (live, traits) = (mode.is_live(), registry::traits(module));
    let suspended_plan = (mode == Mode::ApplyDuringPlan).then(|| host.suspend_plan());
    let mut response = Response { id, ..Response::default() };
    if live && !traits.only_touches_files && !traits.manages_service {
        host.wait_for_starting_services();
    }
    let start_entry = records.start_entry.take_if(|_| live);
    host.begin_module_run(ModuleRun { start_entry, ..module_run(&request, timeout) });
    host.set_task_secrets(records.secrets.clone());
    if let Some(task) = tracked_task(&request, traits, records.secrets.clone()) {
        host.track(records.ledger.add_context(task));
    }
    let overlay_before =
        (mode.is_declared_read_only() || planning.is_only_checked).then(|| host.overlay().clone());
    if matches!(mode, Mode::Check { .. }) {
        // Check mode sees the real host, without the simulated changes of earlier tasks.
        host.clear_overlay();
    }
    let result = match &request.operation {
        Operation::InjectDrift { created } => {
            inject_drift::inject(find, &request, created, host).map(|()| Outcome::new())
        }
        Operation::JournalOnly => Ok(Outcome { returns: args.clone(), ..Outcome::new() }),
        _ => host.run_with_review(module, |host| run_module(find, host, module, args)),
    };
    host.finish_guarded_task(result.as_ref().err());
    // A check-mode task only compares, which any user may do.
    let result = match host.take_missing_privilege().filter(|_| {
        result.is_ok() && matches!(mode, Mode::Plan { .. }) && !planning.is_only_checked
    }) {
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
        if let Some(plan) = suspended_plan {
            host.restore_plan(plan);
        }
        return (Response { id, status: Status::Refused, ..Response::default() }, Vec::new());
    }
    // The command has run on the host as it is now, but the apply will run it after the planned
    // changes.
    let is_outdated = |change: &Change| {
        change.kind.get() == Kind::Command
            && suspended_plan
                .as_ref()
                .is_some_and(|plan| host.may_output_differ(plan, &change.name, args))
    };
    let result = if targets.is_none() && response.changes.iter().any(is_outdated) {
        Ok(command::unknown_result(result))
    } else {
        result
    };
    if let Some(what) = planning.placeholder_cause.as_ref().filter(|_| !live) {
        host.mark_partial_fields(&mut response.changes, what);
    }
    response.affects_access = host.finish_lockout_tracking();
    response.warnings = host.take_warnings();
    response.notification_failure = host.take_notification_failure();
    let resources = host.take_declared_resources();
    let declaration = host
        .take_tracked()
        .and_then(|task| task.finish(host, args, only_reads(find, &request), result.is_err()));
    records.journal.set_next_declaration(declaration.clone().filter(|_| live));
    declaration.into_iter().for_each(|declaration| records.ledger.push(declaration));
    add_result(find, host, &request, result, suspended_plan.as_ref(), &mut response);
    let only_runs = response.changes.iter().all(|change| change.action == Action::Run);
    if let Some(overlay_before) = overlay_before.filter(|_| only_runs || planning.is_only_checked) {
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
    (response, resources)
}

/// Completes a response with the result of its module. `suspended_plan` is the plan in the middle of
/// which the module has really run.
fn add_result(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    result: Result<Outcome, ModuleError>,
    suspended_plan: Option<&Overlay>,
    response: &mut Response,
) {
    let (module, args, live) = (request.module.as_str(), &request.args, request.is_live());
    match result {
        Ok(outcome) => {
            response.status = if outcome.skipped { Status::Skipped } else { Status::Done };
            response.returns = outcome.returns;
            if request.planning.placeholder_cause.is_some() {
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
                retain_applied_changes(find, host, (module, args), &mut response.changes);
            }
            // The program or directory of a command that could not start may be a planned file.
            let has_not_started =
                registry::traits(module).runs_command && response.changes.is_empty();
            let pending_action = suspended_plan.and_then(|plan| {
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
            let found_module = find(module);
            let writes = found_module.is_none_or(|module| module.foresight != Foresight::Reads);
            if let Some(destination) =
                registry::destination_path(found_module, args).filter(|_| writes)
            {
                host.mark_content_unknown(Some(&destination), &format!("the module `{module}`"));
            }
            response.status = Status::Unknown(why);
        }
    }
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
