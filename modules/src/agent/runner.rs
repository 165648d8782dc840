//! The agent's runner thread, which processes requests one at a time.

use super::handover::{FullAgentFetcher, Handover};
use super::link::{self, Link};
use super::session::RenewedSession;
use super::work::{self, RunRecords, handle_request, plan_conditional_task};
use super::{
    Event, ModuleLookup, RunningStep, announcement, core_modules, shutdown, suspension,
    try_lock_host,
};
use host::files::sync_directories;
use host::ledger::{ModuleRegistry, handle_handler_query};
use host::state::run_lock::orphaned_holder;
use host::state::{applied_plans, journal, pending_handlers, run_lock, store};
use host::{Host, rollback};
use protocol::wire::{FromAgent, QueuePosition, Request, Response, Status, ToAgent};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, sync_channel};
use std::time::{Duration, Instant};
use system::packages::{queued_packages, wait_for_queued_installs};

/// The state of the runner thread.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct RunnerState {
    pub(super) records: RunRecords,
    /// The most recent step that failed.
    last_failed: Option<QueuePosition>,
    /// Messages that were received but not started. They may be inspected before their turn.
    waiting: VecDeque<ToAgent>,
    renewed: RenewedSession,
}

/// Returns true if a request must not be started: the controller sent it before earlier steps had
/// finished, and then another step failed or the run was stopped.
fn is_refused(request: &Request, failed: Option<QueuePosition>, run_stopped: &AtomicBool) -> bool {
    let missed_failure = |position: QueuePosition| {
        failed.is_some_and(|failed| {
            position.failures <= failed.failures && position.number != failed.number
        })
    };
    request.queue_position.is_some_and(|position| {
        position.ahead && (missed_failure(position) || run_stopped.load(Ordering::Relaxed))
    })
}

/// Returns true if a response may be batched with that of the `next` job. Changes and failures are
/// sent immediately. So is everything before a task that may cut the connection, or the controller
/// would blame the earlier task.
pub(super) fn can_batch(response: &Response, live: bool, next: Option<&ToAgent>) -> bool {
    let next_keeps_connection = matches!(next, Some(ToAgent::Run(next)) if !next.is_live() || crate::registry::traits(&next.module).only_touches_files);
    next_keeps_connection
        && matches!(response.status, Status::Done)
        && (!live || response.changes.is_empty())
}

/// Processes messages in order, until the connection ends or the full agent takes over. A core
/// agent uses `full_agent` to fetch the full agent.
pub(super) fn process_messages(
    (find, full_agent): (ModuleLookup, Option<FullAgentFetcher>),
    mut host: Host,
    (user, state): (&str, RunnerState),
    (jobs, events): (&Receiver<ToAgent>, &Sender<Event>),
    link: &Link,
    run_stopped: &AtomicBool,
) {
    let RunnerState { mut records, mut last_failed, mut waiting, mut renewed } = state;
    let children = host.children();
    let event_sender = events.clone();
    host.on_streamed_changes(move |id, after, changes| {
        let (written, wait) = sync_channel(1);
        let sent = event_sender
            .send(Event::SendAndWait(Box::new(FromAgent::Changes { id, after, changes }), written));
        // If the receiver is gone, the module is about to be stopped anyway.
        let _ = sent.map(|()| wait.recv());
    });
    // A package task waits briefly for further requests, to resolve their packages together. This
    // counts the queued jobs that arrived by the end of that wait. If each of them waited again,
    // twenty would take a second.
    let mut jobs_exempt_from_wait: usize = 0;
    let mut last_step = None;
    // After a signal the connection may stay open, so waiting for another job would never end.
    while !children.is_shutting_down() {
        // While this agent is idle, another one or a `raw` task may change the host.
        renewed.needs_check |= waiting.is_empty();
        waiting.extend(jobs.try_iter());
        let Some(job) = waiting.pop_front().or_else(|| jobs.recv().ok()) else { return };
        let skips_wait = jobs_exempt_from_wait > 0;
        jobs_exempt_from_wait = jobs_exempt_from_wait.saturating_sub(1);
        if children.is_shutting_down() || link.is_lost() {
            return;
        }
        let needs_full = match &job {
            ToAgent::Run(request) => {
                !is_refused(request, last_failed, run_stopped) && !core_modules::can_handle(request)
            }
            ToAgent::PlanConditionalTask { request, .. } => !core_modules::can_handle(request),
            _ => false,
        };
        let mut fetch_failure = None;
        match full_agent.as_ref().filter(|_| needs_full).map(|full_agent| full_agent.fetch(events))
        {
            Some(Ok(program)) => {
                // No more input is being read, so these are the only messages that the full agent
                // will not find on stdin.
                waiting.push_front(job);
                waiting.extend(jobs.try_iter());
                // The full agent cannot see whether the last request has changed anything.
                renewed.needs_check = true;
                let handover = Handover::new(
                    host,
                    RunnerState { records, last_failed, waiting, renewed },
                    link,
                    run_stopped.load(Ordering::Relaxed),
                );
                let _ = events.send(Event::HandOver(program, Box::new(handover)));
                return;
            }
            Some(Err(failure)) => fetch_failure = Some(failure),
            None => {}
        }
        let event = match job {
            ToAgent::Run(request) if is_refused(&request, last_failed, run_stopped) => {
                tracing::debug!(
                    request = request.id,
                    "refused a speculative request: an earlier one failed or the run is stopping"
                );
                Event::send(FromAgent::Done(Response {
                    id: request.id,
                    status: Status::Refused,
                    ..Response::default()
                }))
            }
            ToAgent::Run(request) if let Some(failure) = fetch_failure => {
                last_failed = request.queue_position.or(last_failed);
                Event::send(FromAgent::Done(work::failure_response(
                    request.id,
                    failure,
                    Vec::new(),
                )))
            }
            ToAgent::Run(request) => {
                if request.process.renews_session {
                    renewed.renew(events, jobs, &mut waiting);
                    if children.is_shutting_down() {
                        return;
                    }
                }
                host::processes::enter_session(
                    request.process.session.as_deref().or(renewed.session.as_deref()),
                );
                announcement::begin_request(request.announces_change);
                host.enter_wave(request.wave.clone());
                let timeout = (request.process.timeout_seconds > 0)
                    .then(|| Duration::from_secs(request.process.timeout_seconds));
                let _ = events.send(Event::Started(RunningStep {
                    id: request.id,
                    module: request.module.clone(),
                    timeout,
                    started_at: Instant::now(),
                }));
                let (queue_position, live) = (request.queue_position, request.is_live());
                if let Some(directory) = &request.process.directory
                    && !request.is_for_ledger()
                {
                    // Another user may not have access to the directory, and then stays in the
                    // current one.
                    let _ = std::env::set_current_dir(directory);
                }
                // A retried task is waiting for an external change, so cached searches are stale.
                if queue_position.is_none_or(|queue_position| {
                    last_step.replace(queue_position.number) == Some(queue_position.number)
                }) {
                    host.clear_search_cache();
                }
                if !skips_wait && wait_for_queued_installs(&request, &mut host, &mut waiting, jobs)
                {
                    jobs_exempt_from_wait = waiting.len();
                }
                host.packages_later = queued_packages(&request, &waiting);
                if !link.begin_request(&request) {
                    return;
                }
                shutdown::set_step_in_progress(true);
                tracing::debug!(
                    request = request.id,
                    module = request.module,
                    live,
                    has_secrets = request.secrecy.has_secrets,
                    "running a module"
                );
                let (id, event_sender) = (request.id, events.clone());
                children.report_output(request.process.live_output, move |lines| {
                    // If the receiver is gone, the program is about to be stopped anyway.
                    let _ = event_sender.send(Event::send(FromAgent::Output(id, lines)));
                });
                let started = Instant::now();
                records.collect_jobs(&mut host);
                super::log::set_muted(request.secrecy.has_secrets);
                let response = match &request.operation {
                    protocol::wire::Operation::Inspect(inspection) => {
                        super::inspection::answer(find, &mut host, &request, inspection, timeout)
                    }
                    _ => handle_request(find, &mut host, *request, timeout, &mut records),
                };
                children.report_output(None, drop);
                super::log::set_muted(false);
                tracing::debug!(request = response.id, elapsed = ?started.elapsed(), "the module returned");
                shutdown::set_step_in_progress(false);
                let has_failed = matches!(response.status, Status::Failed(_) | Status::Refused);
                if has_failed {
                    last_failed = queue_position.or(last_failed);
                }
                if !link.end_request(&response, last_failed) {
                    // The host's temporary directories must go before the process exits.
                    drop(host);
                    let _ = events.send(Event::FinishedWithoutConnection);
                    return;
                }
                // The task failed because the agent is exiting. The controller must see a lost
                // connection, not a task failure.
                if has_failed && children.is_shutting_down() {
                    return;
                }
                waiting.extend(jobs.try_iter());
                match can_batch(&response, live, waiting.front()) {
                    true => Event::SendBatched(Box::new(FromAgent::Done(response))),
                    false => Event::send(FromAgent::Done(response)),
                }
            }
            ToAgent::RecordRunEnd { run, has_succeeded } => {
                records.journal.warn_about_missing_files(user);
                let close_result = records.ledger.close(
                    &mut host,
                    ModuleRegistry {
                        run: &|host, name, args| work::run_module(find, host, name, args),
                        traits: crate::registry::traits,
                    },
                    &mut records.journal,
                    run,
                );
                records.journal.close(has_succeeded);
                rollback::remove_finished_timers();
                // The controller does not wait for this process to exit, so do this now.
                sync_directories();
                run_lock::release();
                let ledger_error = close_result
                    .err()
                    .map(|why| format!("this run could not be recorded in the ledger: {why}"));
                let messages: Vec<String> =
                    ledger_error.into_iter().chain(store::take_notices()).collect();
                Event::send(FromAgent::RunEndRecorded(
                    Some(messages.join("\n")).filter(|messages| !messages.is_empty()),
                ))
            }
            ToAgent::MarkFailureFinal(step) => {
                records.journal.mark_failure_final(&step);
                host::ledger::accept_step(&step);
                continue;
            }
            ToAgent::CheckRollbackTimer { id, disarm } => {
                Event::send(FromAgent::RollbackTimerState(rollback::check_timer(&id, disarm)))
            }
            ToAgent::GuardBoot(id, step) => {
                Event::send(FromAgent::BootGuarded(rollback::boot::guard(&id, step)))
            }
            ToAgent::OpenSshPort(id) => Event::send(FromAgent::SshPortOpened(
                rollback::access::open_ssh_port(&mut host, &id),
            )),
            ToAgent::PredictLockout => Event::send(FromAgent::PredictedLockout(
                rollback::access::predicted_lockout(&mut host),
            )),
            ToAgent::FindInterruptedRuns(project) => {
                Event::send(FromAgent::InterruptedRuns(journal::interrupted_runs(&project)))
            }
            ToAgent::RecordPlanUse { plan, run, when, by } => Event::send(
                FromAgent::PlanUseRecorded(applied_plans::claim_plan(&plan, &run, &when, &by)),
            ),
            ToAgent::FindPlanUse(plan) => {
                Event::send(FromAgent::PlanUse(applied_plans::find(&plan)))
            }
            ToAgent::MarkPlanApplied { plan, run } => {
                // If this fails, applying the plan again is refused, instead of being reported as
                // already done.
                let _ = applied_plans::mark_fully_applied(&plan, &run);
                continue;
            }
            ToAgent::FindTaskOwners => Event::send(host::ledger::task_owners()),
            ToAgent::RenameProject { project, to } => Event::send(FromAgent::ProjectRenamed(
                host::ledger::rename_project(&project, to.as_deref()),
            )),
            ToAgent::Lock(claim) => {
                let lock_answer = try_lock_host(&claim);
                rollback::access::expect_heartbeats();
                records.journal.claim = Some(claim);
                let orphan = lock_answer.holder.as_ref().and_then(|_| orphaned_holder());
                Event::send(FromAgent::Locked(lock_answer, orphan))
            }
            ToAgent::CollectResults(token) => {
                let kept = link::collect_results(&token)
                    .inspect_err(|error| tracing::debug!(%error, "the previous agent is gone"))
                    .ok();
                last_failed = kept.as_ref().and_then(|kept| kept.last_failed);
                Event::send(FromAgent::CollectedResults(kept.map(|kept| kept.responses)))
            }
            ToAgent::QueryHandlers(query) => {
                Event::send(FromAgent::Handlers(handle_handler_query(&query)))
            }
            ToAgent::TakeOverlay => Event::send(FromAgent::Overlay(host.export_overlay())),
            ToAgent::PutOverlay(bytes) => match host.import_overlay(&bytes) {
                Ok(()) => continue,
                Err(_) => Event::ConnectionLost(io::Error::new(
                    io::ErrorKind::InvalidData,
                    "cannot read the planned state of this host",
                )),
            },
            ToAgent::MarkUnknown { path, cause } => {
                host.mark_content_unknown(path.as_deref(), &cause);
                continue;
            }
            ToAgent::PlanConditionalTask { request, description } => {
                plan_conditional_task(find, &mut host, *request, &description, None);
                continue;
            }
            ToAgent::ClearHandlers(finished_handlers) => {
                // If a handler cannot be removed, it runs again, which is safer than not running.
                let _ = pending_handlers::file_path()
                    .map(|file| pending_handlers::remove(&file, &finished_handlers));
                continue;
            }
            ToAgent::DeleteJournal => {
                records.journal.delete_completed();
                continue;
            }
            ToAgent::Suspend { lock_holder } => {
                let _ = events.send(Event::send(suspension::suspend(host, &records, lock_holder)));
                let _ = events.send(Event::Stopped);
                return;
            }
            ToAgent::Resume(state) => match suspension::resume(&state, &mut host, &mut records) {
                Ok(()) => continue,
                Err(error) => Event::ConnectionLost(error),
            },
            ToAgent::Stop => {
                // The process exits as soon as it gets this event, so remove the host's temporary
                // directories first.
                drop(host);
                let _ = events.send(Event::Stopped);
                return;
            }
            ToAgent::FullAgent { .. }
            | ToAgent::NoFullAgent(_)
            | ToAgent::Approval(_)
            | ToAgent::Proceed
            | ToAgent::Session(_)
            | ToAgent::LaterPackages(_)
            | ToAgent::Blob { .. }
            | ToAgent::LargeBlob { .. }
            | ToAgent::NoBlob { .. }
            | ToAgent::SmallBlobs(_)
            | ToAgent::ClaimedArchives(_)
            | ToAgent::Archive(_)
            | ToAgent::RollBackAccess(_)
            | ToAgent::HoldPipelinedRequests
            | ToAgent::KeepResults { .. }
            | ToAgent::Abort
            | ToAgent::Heartbeat => continue,
        };
        if events.send(event).is_err() {
            return;
        }
    }
}
