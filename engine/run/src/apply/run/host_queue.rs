//! Each host's steps in program order. A step may be prepared and sent while earlier steps are
//! still running (speculative execution), but its result takes effect only after they have finished
//! (in-order commit). A slot also holds the step's ticket, which extends this rule to the other
//! hosts of the batch. See [`super::host_order`] for the invariant and `engine/README.md` for the
//! overall design.

use super::host_order::{Ticket, TurnRule};
use crate::graph::scheduler::ReleaseHandle;
use crate::vars::{ExpectedEffects, PendingView};
use language::locks::lock;
use protocol::hash_map::HashMap;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Poll, Waker};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use transport::{Become, Connection};

/// The maximum number of steps in flight per host.
const MAX_IN_FLIGHT: usize = 32;
/// The maximum number of steps waiting for their turns, across all hosts. This bounds the
/// controller's memory in large batches.
const MAX_WAITING_FOR_TURNS: usize = 8192;

/// A request's connection and `become` user.
type Route = (Connection, Option<Become>);

/// The queues of all hosts.
#[derive(Default)]
pub(crate) struct HostQueues(Mutex<HashMap<Arc<str>, Arc<HostQueue>>>);

/// The steps of one host.
#[derive(Default)]
struct HostQueue {
    state: Mutex<QueueState>,
    /// Notified when the last step in flight finishes.
    drained: Notify,
    /// The host's `forks` permit, shared by its steps.
    permit: tokio::sync::Mutex<Weak<OwnedSemaphorePermit>>,
}

#[derive(Default)]
struct QueueState {
    /// The number of the newest step.
    newest_step: u64,
    /// The unfinished steps, oldest first.
    in_flight: VecDeque<InFlight>,
    /// The number of requests that have failed on the host. A step prepared before the latest
    /// failure is invalid.
    failures: u64,
    /// The newest step at the time of the latest failure. Steps up to this one run sequentially.
    rollback_to: u64,
    /// True if the host is known to be a different machine from the controller.
    is_remote: bool,
}

struct InFlight {
    number: u64,
    /// The maximum number of steps that the host may have in flight while this step is one of them.
    window: usize,
    /// The effects that later steps may rely on. `None` until the step publishes them, and later
    /// steps must wait until then.
    effects: Option<Arc<ExpectedEffects>>,
    route: Option<Arc<Route>>,
    /// The tasks waiting for this step to become the oldest. Kept per step, so that finishing one
    /// step does not wake all later ones.
    wakers: Vec<Waker>,
}

/// A step's position in its host's queue. Dropping it ends the step.
pub(crate) struct QueueSlot {
    queue: Arc<HostQueue>,
    number: u64,
    /// Lets the host's next step start.
    continuation: Option<ReleaseHandle>,
    /// `None` if the host need not wait for others.
    ticket: Option<Ticket>,
}

/// The state that was visible when a step was prepared.
pub(crate) struct QueueSnapshot {
    /// The pending effects of earlier steps, or `None` if there are none.
    pub(crate) pending: Option<Arc<PendingView>>,
    /// The host's failure count at that time.
    pub(crate) failures: u64,
    /// The number of changes made by earlier steps on any host at that time.
    earlier_change_count: u64,
    /// True if all earlier steps that this one must wait for had finished.
    pub(crate) earlier_steps_finished: bool,
}

impl QueueSnapshot {
    /// Marks all earlier steps as finished, so that variables read from now on are final.
    pub(crate) fn mark_earlier_steps_finished(&self) {
        self.pending.iter().for_each(|pending| pending.mark_earlier_steps_finished());
    }

    /// Returns true if the step has read state from other hosts that may not have reached this
    /// point yet.
    pub(crate) fn depends_on_pending_hosts(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.depends_on_pending_hosts())
    }
}

impl HostQueues {
    /// Adds a step to the queue of a host in a batch of `batch_size` hosts. `continuation` lets the
    /// next step start.
    pub(crate) fn push(
        &self,
        host: &Arc<str>,
        continuation: Option<ReleaseHandle>,
        ticket: Option<Ticket>,
        batch_size: usize,
    ) -> QueueSlot {
        let waits_for_turn =
            ticket.as_ref().is_some_and(|ticket| ticket.rule() != TurnRule::Unobservable);
        let window = if waits_for_turn {
            MAX_IN_FLIGHT.min(MAX_WAITING_FOR_TURNS / batch_size)
        } else {
            MAX_IN_FLIGHT
        };
        let queue = lock(&self.0).entry(host.clone()).or_default().clone();
        let mut state = lock(&queue.state);
        state.newest_step += 1;
        let number = state.newest_step;
        state.in_flight.push_back(InFlight {
            number,
            window,
            effects: None,
            route: None,
            wakers: Vec::new(),
        });
        drop(state);
        QueueSlot { queue, number, continuation, ticket }
    }

    fn of_hosts(&self, hosts: &[impl AsRef<str>]) -> Vec<Arc<HostQueue>> {
        let all = lock(&self.0);
        hosts.iter().filter_map(|host| all.get(host.as_ref()).cloned()).collect()
    }

    /// Invalidates all steps that these hosts have in flight.
    pub(crate) fn roll_back(&self, hosts: &[String]) {
        self.of_hosts(hosts).iter().for_each(|queue| lock(&queue.state).roll_back());
    }

    /// Returns true unless the host is known to be a different machine from the controller, and
    /// none of its steps in flight writes files there.
    pub(crate) fn may_write_controller_files(&self, host: &str) -> bool {
        let Some(queue) = lock(&self.0).get(host).cloned() else { return true };
        let state = lock(&queue.state);
        let may_write = |step: &InFlight| {
            step.effects.as_ref().is_none_or(|effects| effects.writes_controller_files)
        };
        !state.is_remote || state.in_flight.iter().any(may_write)
    }

    /// Waits until these hosts have nothing in flight.
    pub(crate) async fn drain(&self, hosts: &[Arc<str>]) {
        for queue in self.of_hosts(hosts) {
            loop {
                // Create this before checking the queue, so that no notification is missed.
                let drained = queue.drained.notified();
                if lock(&queue.state).in_flight.is_empty() {
                    break;
                }
                drained.await;
            }
        }
    }
}

impl QueueSlot {
    /// Waits until the step may commit: all earlier steps have finished on every host that could
    /// observe it.
    pub(crate) async fn wait_for_earlier_steps(&self) {
        self.wait_for_earlier_on_host().await;
        if self.is_before_turn() {
            self.wait_for_turn().await;
        }
    }

    /// Waits until all hosts have finished the earlier steps, even if the step was not expected to
    /// need that.
    pub(crate) async fn wait_for_turn(&self) {
        if let Some(ticket) = &self.ticket {
            ticket.wait_until_open().await;
        }
    }

    /// Returns true if the step must not change anything yet, because some host has not finished
    /// the earlier steps.
    pub(crate) fn is_before_turn(&self) -> bool {
        self.ticket
            .as_ref()
            .is_some_and(|ticket| ticket.rule() != TurnRule::Unobservable && !ticket.is_open())
    }

    /// Returns true if the step is ordered among those of other hosts.
    pub(crate) fn has_turn(&self) -> bool {
        self.ticket.is_some()
    }

    /// Records that the step may have changed something, which invalidates what later steps on any
    /// host have read.
    pub(crate) fn record_change(&self) {
        self.ticket.iter().for_each(Ticket::record_change);
    }

    /// Returns a counter that increases whenever an earlier step, on any host, may have changed
    /// something. Compare two readings to detect a change between them.
    pub(crate) fn earlier_change_count(&self) -> u64 {
        self.ticket.as_ref().map_or(0, Ticket::earlier_change_count)
    }

    async fn wait_for_earlier_on_host(&self) {
        poll_fn(|context| {
            let mut state = lock(&self.queue.state);
            // The oldest step waits for nothing.
            let Some(this_step) =
                state.in_flight.iter_mut().skip(1).find(|step| step.number == self.number)
            else {
                return Poll::Ready(());
            };
            if !this_step.wakers.iter().any(|waker| waker.will_wake(context.waker())) {
                this_step.wakers.push(context.waker().clone());
            }
            Poll::Pending
        })
        .await;
    }

    /// Returns the view of pending earlier steps against which this step is prepared. Waits for
    /// those steps unless `may_speculate` is true and each has published its effects. If
    /// `is_irreversible` is true, the step's next action cannot be repeated, so it also waits for
    /// steps whose failure the host would survive, or that write files on a local host.
    pub(crate) async fn snapshot(
        &self,
        may_speculate: bool,
        is_irreversible: bool,
    ) -> QueueSnapshot {
        let rule = self.ticket.as_ref().map(Ticket::rule);
        // Read together with `must_wait`, so that a rollback on another thread is not missed.
        let failures_if_speculative = {
            let state = lock(&self.queue.state);
            let must_wait = !may_speculate
                || rule == Some(TurnRule::StartInTurn)
                || state.must_wait(self.number, is_irreversible);
            (!must_wait).then_some(state.failures)
        };
        if failures_if_speculative.is_none() {
            self.wait_for_earlier_steps().await;
        }
        let earlier_change_count = self.earlier_change_count();
        let is_early = self.ticket.as_ref().is_some_and(|ticket| !ticket.is_open());
        let runs_ahead = is_early && rule == Some(TurnRule::Unobservable);
        let state = lock(&self.queue.state);
        let mut effects: Vec<Arc<ExpectedEffects>> =
            state.steps_before(self.number).filter_map(|step| step.effects.clone()).collect();
        if is_early && !runs_ahead && effects.is_empty() {
            // Represents the unfinished steps of other hosts. They set nothing on this host, but
            // anything that needs a settled state must wait.
            effects.push(Arc::default());
        }
        let earlier_steps_finished = effects.is_empty();
        let pending = (!earlier_steps_finished || runs_ahead)
            .then(|| Arc::new(PendingView::new(effects, runs_ahead)));
        QueueSnapshot {
            pending,
            failures: failures_if_speculative
                .filter(|_| !earlier_steps_finished)
                .unwrap_or(state.failures),
            earlier_change_count,
            earlier_steps_finished,
        }
    }

    /// Returns true if nothing that this step read has changed since, so that what was prepared may
    /// be used.
    pub(crate) fn is_valid(&self, snapshot: &QueueSnapshot) -> bool {
        let is_view_valid = snapshot.pending.as_ref().is_none_or(|pending| pending.is_valid());
        let is_current = || {
            snapshot.earlier_change_count == self.earlier_change_count()
                && snapshot.failures == lock(&self.queue.state).failures
        };
        is_view_valid && (snapshot.earlier_steps_finished || is_current())
    }

    /// Returns true if later steps of the host may already rely on this one.
    pub(crate) fn has_released_next(&self) -> bool {
        lock(&self.queue.state)
            .in_flight
            .iter()
            .any(|step| step.number == self.number && step.effects.is_some())
    }

    /// Publishes the effects that later steps may rely on, and lets the host's next step start.
    pub(crate) fn release_next(&self, effects: ExpectedEffects) {
        let mut state = lock(&self.queue.state);
        if state.in_flight.iter().any(|step| state.in_flight.len() >= step.window) {
            return;
        }
        if let Some(this_step) = state
            .in_flight
            .iter_mut()
            .find(|step| step.number == self.number && step.effects.is_none())
        {
            this_step.effects = Some(Arc::new(effects));
            self.continuation.iter().for_each(ReleaseHandle::release_successors);
        }
    }

    /// Invalidates what later steps have prepared, because this step failed on the host or is
    /// itself invalid. The agent refuses the requests that they have sent.
    pub(crate) fn roll_back_later_steps(&self) {
        lock(&self.queue.state).roll_back();
    }

    /// Returns the step's sequence number in its host's queue.
    pub(crate) fn number(&self) -> u64 {
        self.number
    }

    /// Records the step's connection and user. First waits for the earlier steps if any of them
    /// uses a different route. A single agent keeps its own requests in order.
    pub(crate) async fn wait_for_route(&self, connection: &Connection, user: Option<&Become>) {
        let is_same = |route: &Arc<Route>| route.0 == *connection && route.1.as_ref() == user;
        let uses_same_agent = lock(&self.queue.state)
            .steps_before(self.number)
            .all(|step| step.route.as_ref().is_none_or(is_same));
        if !uses_same_agent {
            self.wait_for_earlier_steps().await;
        }
        let mut state = lock(&self.queue.state);
        let existing_route =
            state.in_flight.iter().find_map(|step| step.route.clone().filter(is_same));
        if let Some(this_step) = state.in_flight.iter_mut().find(|step| step.number == self.number)
        {
            this_step.route = Some(
                existing_route.unwrap_or_else(|| Arc::new((connection.clone(), user.cloned()))),
            );
        }
    }

    /// Records whether the host is a different machine from the controller.
    pub(crate) fn set_remote(&self, is_remote: bool) {
        lock(&self.queue.state).is_remote = is_remote;
    }

    /// Returns true if the host is known to be a different machine from the controller.
    pub(crate) fn is_remote(&self) -> bool {
        lock(&self.queue.state).is_remote
    }

    /// Acquires the host's permit from `forks`, which all of its steps in flight share. Returns
    /// `None` if the semaphore is closed.
    pub(crate) async fn acquire_fork_permit(
        &self,
        forks: &Arc<Semaphore>,
    ) -> Option<Arc<OwnedSemaphorePermit>> {
        let mut shared = self.queue.permit.lock().await;
        if let Some(permit) = shared.upgrade() {
            return Some(permit);
        }
        let acquired = Arc::new(forks.clone().acquire_owned().await.ok()?);
        *shared = Arc::downgrade(&acquired);
        Some(acquired)
    }
}

impl Drop for QueueSlot {
    fn drop(&mut self) {
        // Drop the ticket first, so that the next turn is open by the time a barrier finds the
        // queues empty.
        drop(self.ticket.take());
        let wakers = {
            let mut state = lock(&self.queue.state);
            state.in_flight.retain(|step| step.number != self.number);
            state.in_flight.front_mut().map(|oldest| std::mem::take(&mut oldest.wakers))
        };
        match wakers {
            Some(wakers) => wakers.into_iter().for_each(Waker::wake),
            None => self.queue.drained.notify_waiters(),
        }
    }
}

impl QueueState {
    fn roll_back(&mut self) {
        self.failures += 1;
        self.rollback_to = self.newest_step;
    }

    /// Returns the steps in flight that precede step `number`.
    fn steps_before(&self, number: u64) -> impl Iterator<Item = &InFlight> {
        self.in_flight.iter().take_while(move |step| step.number < number)
    }

    /// Returns true if an earlier step has not published its effects, or is being repeated after a
    /// failure.
    fn must_wait(&self, number: u64, is_irreversible: bool) -> bool {
        let is_certain = |effects: &Arc<ExpectedEffects>| {
            let may_rewrite_include = effects.writes_controller_files && !self.is_remote;
            !(is_irreversible && (effects.survives_failure || may_rewrite_include))
        };
        self.steps_before(number).any(|step| {
            !step.effects.as_ref().is_some_and(is_certain) || step.number <= self.rollback_to
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use protocol::value::Value;

    fn release(slot: &QueueSlot, variables: &[(&str, Option<i64>)]) {
        let variables = variables
            .iter()
            .map(|(name, value)| ((*name).to_string(), value.map(Value::Int)))
            .collect();
        slot.release_next(ExpectedEffects { variables, ..ExpectedEffects::default() });
    }

    #[tokio::test]
    async fn steps_end_in_order() {
        let (queues, host) = (HostQueues::default(), Arc::from("h"));
        let (first, second) =
            (queues.push(&host, None, None, 1), queues.push(&host, None, None, 1));
        assert!(first.wait_for_earlier_steps().now_or_never().is_some());
        assert!(second.wait_for_earlier_steps().now_or_never().is_none());
        assert!(queues.drain(std::slice::from_ref(&host)).now_or_never().is_none());
        drop(first);
        assert!(second.wait_for_earlier_steps().now_or_never().is_some());
        drop(second);
        assert!(queues.drain(&[host]).now_or_never().is_some());
    }

    #[tokio::test]
    async fn waiters_wake_in_any_completion_order() {
        let (queues, host) = (Arc::new(HostQueues::default()), Arc::<str>::from("h"));
        let [first, second, third] = [(); 3].map(|()| queues.push(&host, None, None, 1));
        // Items of a loop wait for the same step.
        let waiter = tokio::spawn(async move {
            _ = tokio::join!(third.wait_for_earlier_steps(), third.wait_for_earlier_steps())
        });
        let draining = tokio::spawn(async move { queues.drain(&[host]).await });
        tokio::task::yield_now().await;
        drop(second);
        tokio::task::yield_now().await;
        assert!(!waiter.is_finished() && !draining.is_finished());
        drop(first);
        let both = tokio::time::timeout(std::time::Duration::from_secs(20), async {
            tokio::try_join!(waiter, draining)
        });
        both.await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn later_steps_see_expected_effects_until_a_failure_voids_them() {
        let (queues, host) = (HostQueues::default(), Arc::from("h"));
        let (first, second) =
            (queues.push(&host, None, None, 1), queues.push(&host, None, None, 1));
        assert!(
            second.snapshot(true, false).now_or_never().is_none(),
            "the first has published nothing"
        );
        release(&first, &[("known", Some(1)), ("later", None)]);
        let snapshot = second.snapshot(true, false).now_or_never().unwrap();
        assert!(second.is_valid(&snapshot) && !snapshot.earlier_steps_finished);
        first.roll_back_later_steps();
        assert!(!second.is_valid(&snapshot));
        assert!(
            second.snapshot(true, false).now_or_never().is_none(),
            "after a failure, steps go one by one"
        );
        drop(first);
        assert!(
            second.snapshot(true, false).now_or_never().is_some_and(|snapshot| snapshot
                .earlier_steps_finished
                && second.is_valid(&snapshot))
        );
    }
}
