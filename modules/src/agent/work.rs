//! Handles a request on this host: applies, plans or undoes it, or reuses its result from an
//! interrupted run.

mod execution;
pub(super) mod jobs;
mod resume;

use super::{ModuleLookup, inspection, panics, removal_size, resolutions};
use crate::registry;
use contract::module::{Foresight, Module};
use execution::{execute_request, execute_with_rollback_timer};
use host::Host;
use host::files::{TextSource, sync_new_files};
use host::ledger::undo::{begin_undo_recording, end_undo_recording, record_task_context};
use host::ledger::{ModuleRegistry, RunLog, TaskSecrets, handle_ledger_request};
use host::state::journal::{PendingJournalEntry, RunJournals};
use host::state::{leftovers, store};
use protocol::change::{Change, ResourcePattern};
use protocol::model::format1::has_unknown_part;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::{
    Mode, Notifications, Operation, Permission, Planning, Request, Response, Status,
};
use resume::run_or_resume;
use serde::{Deserialize, Serialize};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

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

impl RunRecords {
    /// Returns the ID of the run that has locked the host.
    fn run_id(&self) -> Option<String> {
        self.journal.claim.as_ref().map(|claim| claim.run.clone())
    }

    /// Takes over what async jobs have declared.
    pub(super) fn collect_jobs(&mut self, host: &mut Host) {
        let run = self.run_id();
        self.ledger.collect_jobs(host, run.as_deref());
    }
}

/// Plans a task, and applies a live request only if it touches one of the targeted resources
/// (`request.targets`), which the response then lists in `matched_targets`. Otherwise no changes are reported,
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
    let (mut response, resources) =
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
    Response { matched_targets: touched_targets, ..response }
}

/// Returns a copy of a request that changes nothing, and therefore notifies no handler.
fn simulated(request: &Request) -> Request {
    let (mode, notifications) = (request.mode.simulated(), Notifications::default());
    let mut planned = Request { mode, notifications, ..request.clone() };
    if matches!(planned.operation, Operation::StartJob(_)) {
        planned.operation = Operation::RunModule;
    }
    planned
}

/// For a query with `check_mode: false`, returns the request that runs it in the sandbox. Only that
/// shows whether planned changes affect its answer.
fn sandboxed_query(request: &Request) -> Option<Request> {
    let is_query = request.planning.observed_command.is_some();
    (is_query && request.mode == Mode::ApplyDuringPlan).then(|| {
        let mut query =
            Request { mode: Mode::Plan { is_declared_read_only: true }, ..request.clone() };
        query.remove_records();
        query
    })
}

/// Handles a request, unless it had already finished in the interrupted run that this one resumes.
pub(super) fn handle_request(
    find: ModuleLookup,
    host: &mut Host,
    mut request: Request,
    timeout: Option<Duration>,
    records: &mut RunRecords,
) -> Response {
    if request.is_live() {
        leftovers::enable_tracking();
    }
    let is_probe = request.is_probe();
    let permission = std::mem::replace(&mut request.permission, Permission::ReadOnly);
    host.restrict(request.id, permission, std::mem::take(&mut request.protection));
    records.secrets = request.secrecy.secrets.clone().into();
    let traits = registry::traits(&request.module);
    if let Some(recording) = request.recording.undo.clone() {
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
    let mut response = if request.is_for_ledger() {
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
        let mut present_changes = (request.planning.reports_present_changes)
            .then(|| inspection::present_changes(find, host, &request, timeout))
            .flatten();
        let names = resolutions::Names::of(&request);
        host.overlay().take_has_been_read();
        let sandboxed = sandboxed_query(&request);
        let mut response = run_or_resume(find, host, request, is_probe, timeout, records);
        let is_outdated = response.returns.get("rc").is_some_and(|it| it.first_unknown().is_some());
        if let Some(query) = sandboxed.filter(|_| is_outdated) {
            let (answer, _) = execute_request(find, host, query, timeout, records);
            if host.answer_digest().is_some() {
                (response.status, response.returns) = (answer.status, answer.returns);
            }
        }
        if let Some(changes) = &mut present_changes {
            changes.extend(inspection::answer_as_change(host));
        }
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
        Response {
            is_unjournalled,
            uses_planned_state,
            has_observed_write: is_for_review && host.has_observed_write(),
            idle_removals,
            present_changes,
            resolutions: names.map(|it| it.resolve(host, &response.changes)).unwrap_or_default(),
            ..response
        }
    };
    host.lift_restriction();
    end_undo_recording(host, &mut response);
    response.warnings.extend(store::take_notices());
    response
}

/// Returns true if a request can neither change nor declare a resource.
fn only_reads(find: ModuleLookup, request: &Request) -> bool {
    match request.operation {
        Operation::JournalOnly => true,
        Operation::StartJob(_) => false,
        _ => find(&request.module).is_some_and(|module| module.foresight == Foresight::Reads),
    }
}

/// Plans one task, for tests of modules.
#[cfg(test)]
pub(crate) fn plan_request(host: &mut Host, request: Request) -> Response {
    execute_request(registry::find, host, request, None, &mut RunRecords::default()).0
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
