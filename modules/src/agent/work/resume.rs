//! Journals each step, and reuses the results of an interrupted run.

use super::execution::execute_request;
use super::execution::execute_with_rollback_timer;
use super::simulated;
use super::{
    RunRecords, failure_response, only_reads, plan_conditional_task, run_if_targeted, run_module,
};
use crate::agent::ModuleLookup;
use host::state::journal::JournalledResult;
use host::{Host, ModuleRun};
use protocol::change::{Action, Change};
use protocol::outcome::Failure;
use protocol::outcome::FailureCause;
use protocol::wire::{InterruptedStepState, Operation, Request, Response, Status};
use std::time::Duration;

/// Runs a request and journals its result. On resume, returns the journalled result instead if the
/// step had finished and is still valid. A request that only queries the journal (`step.is_lookup_only`) does
/// not start an unfinished step.
pub(super) fn run_or_resume(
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
    let interrupted_state =
        finished.as_ref().and_then(|finished| finished.response.interrupted_state);
    let is_outdated = request.are_probes_outdated && records.journal.is_unconfirmed(&step)
        || step.resumes && !request.is_result_unused && records.journal.is_redacted(&step);
    let is_reusable = !is_outdated
        && finished.as_ref().is_some_and(|done| is_still_valid(find, host, &request, done));
    match finished {
        // The controller only asks whether the module would run, and sends the call afterwards.
        _ if step.is_lookup_only && !live && matches!(request.operation, Operation::RunModule) => {
            let earlier = interrupted_state.filter(|_| is_reusable);
            return Response { id, interrupted_state: earlier, ..Response::default() };
        }
        Some(finished) if is_reusable => {
            if live || step.is_lookup_only {
                records.journal_error = records.journal.record_reached(&step).err();
            }
            records
                .journal
                .declaration(&step)
                .into_iter()
                .for_each(|declaration| records.ledger.push(declaration.into_unchanged()));
            return Response { id, ..finished.response };
        }
        _ => {}
    }
    // The interrupted run only started a job. If that is gone, it has not completed.
    let is_lost_job =
        matches!(request.operation, Operation::StartJob(_)) && interrupted_state.is_some();
    if step.is_in_resumed_run
        && !is_lost_job
        && records.journal.has_completed(&step)
        && !is_skipped_by_marker(find, host, &request, timeout)
    {
        return failure_response(id, completed_command_failure(), Vec::new());
    }
    if step.is_lookup_only && interrupted_state.is_none() {
        return Response { id, ..Response::default() };
    }
    let is_read_only = only_reads(find, &request);
    // A change that was started before the interruption may be complete by now, but must still be
    // reported as a change.
    let had_begun = step.resumes
        && interrupted_state.is_none()
        && records.journal.was_interrupted_mid_change(&step);
    let earlier = if had_begun {
        Some(InterruptedStepState { finished: false, changed: true, is_failure_final: false })
    } else {
        interrupted_state
    };
    records.start_entry =
        if live && !is_read_only { records.journal.prepare_start_entry(&step) } else { None };
    let (response, resources) = execute_with_rollback_timer(find, host, request, timeout, records);
    let diverges = !earlier.is_some_and(|earlier| earlier.finished) && step.has_effects(&response);
    // A step that failed because the agent is exiting is not finished.
    let was_interrupted =
        matches!(response.status, Status::Failed(_)) && host.children().is_shutting_down();
    let is_refused = matches!(response.status, Status::Refused) || response.needs_decision();
    records.journal.mark_next_as_probe(is_probe);
    if live && !was_interrupted && !is_refused {
        records.journal_error =
            records.journal.write(&step, &response, resources, had_begun, diverges).err();
    }
    Response { interrupted_state: earlier, ..response }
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
    if matches!(request.operation, Operation::StartJob(_)) {
        return host.is_job_running_or_finished(&finished.response.returns);
    }
    if finished.touched
        || finished.open.is_empty()
        || matches!(request.operation, Operation::JournalOnly)
    {
        return !finished.touched;
    }
    let plan = host.suspend_plan();
    host.begin_module_run(ModuleRun::new(false, request.process.environment.clone()));
    let plan_result = run_module(find, host, &request.module, &request.args);
    let changes = host.finish_module_run();
    host.restore_plan(plan);
    let needs_recheck = |change: &Change| {
        finished
            .open
            .iter()
            .any(|resource| change.kind == &*resource.kind && change.name == resource.name)
    };
    // Some tasks change an attribute in every run, as a password hash with a random salt does. If
    // the step has made that change before, the difference proves nothing.
    let is_repeated = |change: &Change| {
        change.action == Action::Update
            && !change.fields.iter().any(|field| matches!(&*field.name, "state" | "enabled"))
            && (finished.response.changes.iter())
                .any(|made| (&made.kind, &made.name) == (&change.kind, &change.name))
    };
    let is_undone =
        |change: &Change| change.is_persistent() && needs_recheck(change) && !is_repeated(change);
    plan_result.is_err() || !changes.iter().any(is_undone)
}

fn completed_command_failure() -> Failure {
    let message = "cannot resume: this command has completed, but its arguments, an earlier task or the \
        operator's key differ now, or its output was not kept";
    let hint = "resume with the same project, options and key; to continue after it, add \
        `--start-at-task` with a later task; to repeat all commands, leave out `--resume`";
    Failure::new(message).hint(hint).caused_by(FailureCause::NeedsDecision)
}

/// Returns true if `creates` or `removes` keeps a command from running anyway.
fn is_skipped_by_marker(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    timeout: Option<Duration>,
) -> bool {
    if request.attempt.is_none() {
        return false;
    }
    let (planned, _) =
        execute_request(find, host, simulated(request), timeout, &mut RunRecords::default());
    matches!(planned.status, Status::Skipped)
}
