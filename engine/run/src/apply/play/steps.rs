//! Visits the nodes of a play's graph: decides whether a host takes part in a step, and runs it.

use super::order::{may_pass, with_turns};
use super::{include, prune_points};
use crate::apply::context::pipelining;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, QueueSnapshot};
use crate::apply::run::progress::HostExit;
use crate::apply::task;
use crate::apply::task::unknown;
use crate::graph::dag::{Edge, Vertex};
use crate::graph::scheduler::{GraphEdit, ReleaseHandle};
use crate::graph::{SectionKind, Step, StepKind};
use crate::vars::ExpectedEffects;
use language::locks::lock;
use language::locks::read;
use plan::event::Status;
use std::sync::Arc;

/// Executes one node of a play's graph: a step, a barrier, an include or a handler flush. Returns
/// the nodes to add to the graph, if any. `continuation` lets the host's next step start early.
///
/// Every step in flight holds this future, so its rare branches are boxed.
pub(crate) async fn visit(
    run: Arc<Run>,
    batch: Arc<Batch>,
    vertex: Vertex,
    continuation: ReleaseHandle,
) -> GraphEdit<Vertex, Edge> {
    let is_barrier = matches!(vertex, Vertex::Gate | Vertex::Barrier { .. });
    let ticket = batch
        .turns
        .as_ref()
        .filter(|_| !is_barrier)
        .and_then(|turns| turns.ticket(continuation.node()));
    let mut has_released_next = false;
    if let Some(turn) = ticket.as_ref().filter(|_| !matches!(vertex, Vertex::Run { .. })) {
        match &vertex {
            _ if turn.is_open() || run.is_stopped() => {}
            // In a host's journal, a later request would confirm the probes that a failure discards.
            Vertex::Rendezvous { step, .. } if batch.continues_after_failure(&step.context) => {}
            Vertex::Rendezvous { .. } if may_pass(&run, &batch, turn.next_turn()) => {
                continuation.release_successors();
                has_released_next = true;
            }
            Vertex::Expand { step, hosts } if step.is_include() => {
                let edit = include::expand_before_turn(&run, &batch, step, hosts, turn);
                if edit.is_some() {
                    return with_turns(run, batch, ticket, edit);
                }
            }
            _ => {}
        }
        turn.wait_until_open().await;
    }
    if run.is_stopped() {
        match &vertex {
            Vertex::Run { step, host, .. } => {
                record_unreached_task(&run, step, std::slice::from_ref(host))
            }
            Vertex::Once { step, hosts } | Vertex::Expand { step, hosts } => {
                record_unreached_task(&run, step, hosts)
            }
            Vertex::Gate | Vertex::Barrier { .. } | Vertex::Rendezvous { .. } => {}
        }
        return None;
    }
    match vertex {
        Vertex::Gate => None,
        Vertex::Barrier { hosts } => {
            let next = batch.turns.as_ref().map(|turns| turns.turn_behind(continuation.node()));
            if !next.is_some_and(|next| may_pass(&run, &batch, next)) {
                run.queues.drain(&hosts).await;
            }
            None
        }
        // All hosts have finished the step, so apply `any_errors_fatal` and `max_fail_percentage`.
        Vertex::Rendezvous { step, hosts } => {
            // Later steps in the queues wait for this turn to end.
            if !has_released_next {
                run.queues.drain(&hosts).await;
            }
            if batch.check_failures(&run, &step) && batch.turns.is_some() && run.mode.is_apply() {
                run.queues.roll_back(&batch.instance.batch);
            }
            None
        }
        Vertex::Run { step, host, .. } => {
            let slot =
                run.queues.push(&host, Some(continuation), ticket, batch.instance.batch.len());
            batch.run_step(&run, &step, &host, std::slice::from_ref(&host), &slot).await;
            None
        }
        Vertex::Once { step, hosts } => {
            run.queues.drain(&hosts).await;
            let mut active: Vec<Arc<str>> = hosts
                .iter()
                .filter(|host| batch.is_run_once_candidate(&run, &step, host))
                .cloned()
                .collect();
            hosts
                .iter()
                .filter(|host| active.first() != Some(host))
                .for_each(|host| run.record_unreached_as_skipped(host, &step));
            Box::pin(batch.plan_possible_handler_hosts(&run, &step, &mut active)).await;
            if let Some(first) = active.first().cloned() {
                let slot = run.queues.push(&first, None, ticket, batch.instance.batch.len());
                Box::pin(batch.run_step(&run, &step, &first, &active, &slot)).await;
            } else if !run.mode.is_apply() && unknown::is_in_rescue(&step) {
                // Any host may be the first to need the rescue.
                let sections = &step.context.sections;
                let may_fail =
                    |host: &&Arc<str>| run.progress.would_rescue_if_task_fails(host, sections);
                for host in hosts.iter().filter(may_fail) {
                    let slot = run.queues.push(host, None, None, batch.instance.batch.len());
                    let snapshot = slot.snapshot(false, false).await;
                    Box::pin(unknown::plan_possible_rescue(
                        &run, &batch, &step, host, &slot, &snapshot,
                    ))
                    .await;
                }
            }
            None
        }
        Vertex::Expand { step, hosts } => {
            let edit = if matches!(step.kind, StepKind::Flush(_)) {
                run.queues.drain(&hosts).await;
                Box::pin(batch.flush_handlers(&run, &step, &hosts)).await
            } else {
                include::expand_includes(&run, &batch, &step, &hosts)
            };
            with_turns(run, batch, ticket, edit)
        }
    }
}

impl Batch {
    /// Returns true if a `run_once` step applies to this host. For a handler, that means the host
    /// notified it.
    fn is_run_once_candidate(&self, run: &Run, step: &Step, host: &str) -> bool {
        let is_notified = if let StepKind::Handler(_, number) = step.kind {
            run.progress.is_notified(host, number)
        } else {
            true
        };
        is_notified
            && (should_run_step(run, step, host)
                || step.context.handler && self.runs_forced_handlers(run, host))
    }

    /// A `run_once` handler runs on the first host that notified it. If a plan cannot determine
    /// that host, this plans the handler as possible on each candidate but the last, and removes
    /// those hosts from `notified`.
    async fn plan_possible_handler_hosts(
        self: &Arc<Batch>,
        run: &Arc<Run>,
        step: &Arc<Step>,
        notified: &mut Vec<Arc<str>>,
    ) {
        let (StepKind::Handler(_, number), false) = (&step.kind, run.mode.is_apply()) else {
            return;
        };
        let is_uncertain = |host: &&Arc<str>| run.progress.is_notification_uncertain(host, *number);
        let before_last = notified.len().saturating_sub(1);
        let count = notified[..before_last].iter().take_while(is_uncertain).count();
        if count > 0 {
            run.progress.mark_notification_uncertain(&notified[count], *number);
        }
        for host in notified.drain(..count) {
            let slot = run.queues.push(&host, None, None, self.instance.batch.len());
            self.run_step(run, step, &host, std::slice::from_ref(&host), &slot).await;
        }
    }

    /// Runs a step on a host. A handler with `run_once` runs for all of `for_hosts`.
    async fn run_step(
        self: &Arc<Batch>,
        run: &Arc<Run>,
        step: &Arc<Step>,
        host: &Arc<str>,
        for_hosts: &[Arc<str>],
        slot: &QueueSlot,
    ) {
        match &step.kind {
            StepKind::Flush(_) => {}
            StepKind::BlockEnd(block) => {
                // The next step must not start early. The block may propagate a failure here, and
                // the agent would not refuse later requests, because it has either run `always`
                // since that failure or never saw it (`assert`, `failed_when`).
                slot.wait_for_earlier_steps().await;
                run.progress.end_block(host, block, &step.context.sections);
                self.record_if_departed(run, host);
            }
            StepKind::Handler(_, number) => {
                slot.wait_for_earlier_steps().await;
                let is_active = self.runs_forced_handlers(run, host)
                    || run.progress.is_active_in(host, &step.context.sections);
                let notified_count = for_hosts
                    .iter()
                    .filter(|h| is_active && run.progress.take_notified(h, *number))
                    .count();
                if notified_count > 0 && self.is_confirmed(run, step).await {
                    slot.wait_for_turn().await;
                    let snapshot = slot.snapshot(false, false).await;
                    let Ok(status) = task::run_task(run, self, step, host, slot, &snapshot).await
                    else {
                        // The run was stopped before the handler began, so it remains pending.
                        return;
                    };
                    if step.is_include() && status == Some(Status::Ok) {
                        lock(&self.included_handlers)
                            .insert((host.clone(), *number), for_hosts.to_vec());
                    } else {
                        self.finish_handler(run, for_hosts, *number, status).await;
                    }
                }
            }
            StepKind::HandlerEnd(number) => {
                slot.wait_for_earlier_steps().await;
                let for_hosts = lock(&self.included_handlers).remove(&(host.clone(), *number));
                let has_succeeded = self.runs_forced_handlers(run, host)
                    || run.progress.is_active_in(host, &step.context.sections);
                if let Some(for_hosts) =
                    for_hosts.filter(|_| has_succeeded || !run.progress.has_failed(host))
                {
                    slot.wait_for_turn().await;
                    self.finish_handler(run, &for_hosts, *number, Some(Status::Ok)).await;
                }
            }
            StepKind::Task(task) => {
                if prune_points::may_prune_before(run, self, step, host) {
                    slot.wait_for_earlier_steps().await;
                    slot.wait_for_turn().await;
                    if should_run_step(run, step, host) {
                        Box::pin(prune_points::prune(run, self, Some(step), for_hosts)).await;
                    }
                }
                let mut may_start_early = pipelining::may_speculate(run, step);
                loop {
                    let snapshot = slot.snapshot(may_start_early, step.is_include()).await;
                    // The run may have been stopped while the step was waiting.
                    if run.is_stopped() {
                        record_unreached_task(run, step, std::slice::from_ref(host));
                        return;
                    }
                    let should_run = should_run_step(run, step, host)
                        || step.context.handler && self.runs_forced_handlers(run, host);
                    let should_run = should_run && self.is_confirmed(run, step).await;
                    if should_run && !can_skip_gathering(run, task, host) {
                        match task::run_task(run, self, step, host, slot, &snapshot).await {
                            Ok(_) => return,
                            Err(rollback) if rollback.depends_on_pending_hosts => {
                                slot.wait_for_turn().await
                            }
                            // Only an attempt that assumed nothing is final.
                            Err(_) if snapshot.pending.is_none() || run.is_stopped() => {
                                record_unreached_task(run, step, std::slice::from_ref(host));
                                return;
                            }
                            // It ran ahead of the other hosts.
                            Err(_) if snapshot.earlier_steps_finished => slot.wait_for_turn().await,
                            Err(_) => {}
                        }
                    } else if snapshot.earlier_steps_finished {
                        self.skip_step(run, step, host, slot, &snapshot, should_run).await;
                        return;
                    } else if run.mode.is_apply() || !unknown::is_in_rescue(step) {
                        // The host may still reach this step if an earlier step fails.
                        slot.release_next(ExpectedEffects::default());
                    }
                    may_start_early = false;
                }
            }
        }
    }

    /// Clears the notifications of a handler that has ended with this status, unless it has failed.
    async fn finish_handler(
        &self,
        run: &Run,
        hosts: &[Arc<str>],
        number: usize,
        status: Option<Status>,
    ) {
        // With `force_handlers` or `always`, a handler can succeed on a failed host.
        let has_succeeded = status == Some(Status::Ok);
        for host in hosts.iter().filter(|host| has_succeeded || !run.progress.has_failed(host)) {
            self.clear_pending_handler(run, host, number).await;
        }
    }

    /// Returns true unless the user was prompted for the step and declined it.
    async fn is_confirmed(self: &Arc<Batch>, run: &Run, step: &Arc<Step>) -> bool {
        match &run.options.step_confirmation {
            Some(confirmation) => confirmation.confirm(self, step).await,
            None => true,
        }
    }

    /// Handles a step that the host does not run, once all earlier steps have finished.
    /// `is_reached` is true if the step applies to the host and is skipped only because its facts
    /// are known already.
    async fn skip_step(
        self: &Arc<Batch>,
        run: &Arc<Run>,
        step: &Arc<Step>,
        host: &Arc<str>,
        slot: &QueueSlot,
        snapshot: &QueueSnapshot,
        is_reached: bool,
    ) {
        if matches!(
            run.progress.exit_reason(host),
            Some(HostExit::Failed | HostExit::Unreachable | HostExit::Stale)
        ) {
            record_unreached_task(run, step, std::slice::from_ref(host));
        } else if !is_reached && !run.progress.is_duplicate_role(host, step.context.role.as_ref()) {
            run.record_unreached_as_skipped(host, step);
        }
        if !run.mode.is_apply()
            && !is_reached
            && unknown::is_in_rescue(step)
            && run.progress.would_rescue_if_task_fails(host, &step.context.sections)
        {
            Box::pin(unknown::plan_possible_rescue(run, self, step, host, slot, snapshot)).await;
        }
    }
}

/// Returns true if fact gathering can be skipped for this host, because `gathering` is `smart` and
/// its facts are known.
pub(crate) fn can_skip_gathering(run: &Run, task: &playbook::Task, host: &str) -> bool {
    let is_implicit_gathering = task.own && task.action.module == "ansible.builtin.setup";
    let is_smart = run.fleet.options.gathering == crate::vars::Gathering::Smart;
    is_implicit_gathering
        && is_smart
        && read(&run.fleet.host_variables(host).facts).contains_key("module_setup")
}

/// Returns true if a host should run a step now: it is still in the play, no enclosing block has
/// failed, and the role has not ended.
pub(crate) fn should_run_step(run: &Run, step: &Step, host: &str) -> bool {
    let role = step.context.role.as_ref();
    let is_role_finished = matches!(step.kind, StepKind::Task(_) | StepKind::Flush(Some(_)))
        && (run.progress.has_role_ended(host, role) || run.progress.is_duplicate_role(host, role));
    !is_role_finished && run.progress.is_active_in(host, &step.context.sections)
}

/// Records a task that hosts did not reach, so that the remaining work can be reported.
fn record_unreached_task(run: &Run, step: &Step, hosts: &[Arc<str>]) {
    let StepKind::Task(task) = &step.kind else { return };
    if step.module() == "meta"
        || step.context.sections.iter().any(|section| section.part == SectionKind::Rescue)
    {
        return;
    }
    let name = || {
        task.name
            .as_ref()
            .map_or_else(|| task.action.module.clone(), |name| name.raw_value().to_string())
    };
    hosts.iter().for_each(|host| run.progress.mark_task_unreached(host, name));
}
