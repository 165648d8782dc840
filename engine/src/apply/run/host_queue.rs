//! The steps of each host in program order. A step may be prepared and sent while the steps before it still run (speculative execution), but
//! its result only counts once they are over (in-order commit). `engine/README.md` explains the whole.

use crate::graph::scheduler::Continuation;
use crate::transport::{Become, Connection};
use crate::vars::{ExpectedEffects, PendingView, lock};
use modules::fast::HashMap;
use modules::wire::Request;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Poll, Waker};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// How many steps of a host may be in flight at a time.
const MAX_IN_FLIGHT: usize = 32;

/// The connection that a request takes, and the user that it becomes there.
type Route = (Connection, Option<Become>);

/// The queues of all hosts.
#[derive(Default)]
pub(crate) struct HostQueues(Mutex<HashMap<Arc<str>, Arc<HostQueue>>>);

/// The steps of one host.
#[derive(Default)]
struct HostQueue {
    state: Mutex<QueueState>,
    /// Notified when the last step in flight is over.
    drained: Notify,
    /// The permit that lets the host work, which its steps share.
    permit: tokio::sync::Mutex<Weak<OwnedSemaphorePermit>>,
}

#[derive(Default)]
struct QueueState {
    /// The number of the newest step.
    last: u64,
    /// The steps that are not over, oldest first.
    in_flight: VecDeque<InFlight>,
    /// How many requests have failed on the host. A step that was prepared before the latest failure is void.
    failures: u64,
    /// The newest step at the time of the latest failure. Up to this one, steps wait for each other.
    rollback_to: u64,
    /// True if the host is known to be another machine than the controller.
    is_remote: bool,
}

struct InFlight {
    number: u64,
    /// What later steps may rely on; `None` until the step has said so, and they have to wait.
    effects: Option<Arc<ExpectedEffects>>,
    route: Option<Arc<Route>>,
    /// Who waits for this step to be the oldest. Each step has its own, so that the end of one does not wake all behind it.
    waiting: Vec<Waker>,
}

/// The place of one step in the queue of its host. Dropping it ends the step.
pub(crate) struct QueueSlot {
    queue: Arc<HostQueue>,
    number: u64,
    /// Lets the next step of the host start.
    continuation: Option<Continuation>,
    /// True if all other hosts have reached this point of the play too.
    in_step: bool,
}

/// What was known when a step was prepared.
pub(crate) struct Snapshot {
    /// What earlier steps have yet to bring about; `None` if nothing is pending.
    pub(crate) pending: Option<Arc<PendingView>>,
    /// How many failures of the host were known.
    pub(crate) failures: u64,
    /// True if all earlier steps of the host were over.
    pub(crate) is_next: bool,
}

impl Snapshot {
    /// Marks all earlier steps as over, so that variables read from here on count as final.
    pub(crate) fn settle(&self) {
        self.pending.iter().for_each(|pending| pending.settle());
    }

    /// Returns true if the step has read something of other hosts that may not have reached this point yet.
    pub(crate) fn depends_on_pending_hosts(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.depends_on_pending_hosts())
    }
}

impl HostQueues {
    /// Adds a step to the queue of a host. `continuation` lets the step after it start.
    pub(crate) fn push(&self, host: &Arc<str>, continuation: Option<Continuation>, in_step: bool) -> QueueSlot {
        let queue = lock(&self.0).entry(host.clone()).or_default().clone();
        let mut state = lock(&queue.state);
        state.last += 1;
        let number = state.last;
        state.in_flight.push_back(InFlight { number, effects: None, route: None, waiting: Vec::new() });
        drop(state);
        QueueSlot { queue, number, continuation, in_step }
    }

    /// Waits until these hosts have nothing in flight.
    pub(crate) async fn drain(&self, hosts: &[Arc<str>]) {
        let queues: Vec<Arc<HostQueue>> = {
            let all = lock(&self.0);
            hosts.iter().filter_map(|host| all.get(host).cloned()).collect()
        };
        for queue in queues {
            loop {
                // Made before the look at the queue, so that no notice is missed.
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
    /// Waits until all earlier steps of the host are over.
    pub(crate) async fn wait_for_earlier(&self) {
        poll_fn(|context| {
            let mut state = lock(&self.queue.state);
            // The oldest step waits for nothing.
            let Some(own) = state.in_flight.iter_mut().skip(1).find(|step| step.number == self.number) else { return Poll::Ready(()) };
            if !own.waiting.iter().any(|waker| waker.will_wake(context.waker())) {
                own.waiting.push(context.waker().clone());
            }
            Poll::Pending
        })
        .await;
    }

    /// Returns the view of pending earlier steps against which this step is prepared. Waits for those steps unless `may_speculate` holds
    /// and each has published its effects. `is_final` says that what the step does next cannot be repeated: then it also waits for steps
    /// whose failure the host survives.
    pub(crate) async fn snapshot(&self, may_speculate: bool, is_final: bool) -> Snapshot {
        if !may_speculate || lock(&self.queue.state).must_wait(self.number, is_final) {
            self.wait_for_earlier().await;
        }
        let state = lock(&self.queue.state);
        let effects: Vec<Arc<ExpectedEffects>> = state.before(self.number).filter_map(|step| step.effects.clone()).collect();
        let is_next = effects.is_empty();
        let pending = (!is_next || !self.in_step).then(|| Arc::new(PendingView::new(effects, !self.in_step)));
        Snapshot { pending, failures: state.failures, is_next }
    }

    /// Returns true if nothing that this step read has changed since, so that what was prepared may be used.
    pub(crate) fn is_valid(&self, snapshot: &Snapshot) -> bool {
        let is_final = snapshot.pending.as_ref().is_none_or(|pending| pending.is_valid());
        is_final && (snapshot.is_next || snapshot.failures == lock(&self.queue.state).failures)
    }

    /// Publishes what later steps may rely on, and lets the next step of the host start.
    pub(crate) fn release_next(&self, effects: ExpectedEffects) {
        let mut state = lock(&self.queue.state);
        if state.in_flight.len() >= MAX_IN_FLIGHT {
            return;
        }
        if let Some(own) = state.in_flight.iter_mut().find(|step| step.number == self.number && step.effects.is_none()) {
            own.effects = Some(Arc::new(effects));
            self.continuation.iter().for_each(Continuation::make);
        }
    }

    /// Voids what later steps have prepared, since this one has failed on the host. The agent refuses the requests that they have sent.
    pub(crate) fn roll_back_later(&self) {
        let mut state = lock(&self.queue.state);
        state.failures += 1;
        state.rollback_to = state.last;
    }

    /// The number of the step in the queue of its host.
    pub(crate) fn number(&self) -> u64 {
        self.number
    }

    /// Records the step's connection and user, after waiting for the earlier steps if one has another or if `request` removes a user. A
    /// single agent keeps requests in order by itself.
    pub(crate) async fn wait_for_route(&self, connection: &Connection, user: Option<&Become>, request: &Request) {
        let is_same = |route: &Arc<Route>| route.0 == *connection && route.1.as_ref() == user;
        let one_agent = lock(&self.queue.state).before(self.number).all(|step| step.route.as_ref().is_none_or(is_same));
        if !one_agent || crate::remote::ends_agents(request) {
            self.wait_for_earlier().await;
        }
        let mut state = lock(&self.queue.state);
        let known = state.in_flight.iter().find_map(|step| step.route.clone().filter(is_same));
        if let Some(own) = state.in_flight.iter_mut().find(|step| step.number == self.number) {
            own.route = Some(known.unwrap_or_else(|| Arc::new((connection.clone(), user.cloned()))));
        }
    }

    /// Remembers whether the host is another machine than the controller.
    pub(crate) fn set_remote(&self, is_remote: bool) {
        lock(&self.queue.state).is_remote = is_remote;
    }

    /// Returns true if the host is known to be another machine than the controller.
    pub(crate) fn is_remote(&self) -> bool {
        lock(&self.queue.state).is_remote
    }

    /// Acquires the host's permit from `forks`, which all of its steps in flight share. Returns `None` if the semaphore is closed.
    pub(crate) async fn permit(&self, forks: &Arc<Semaphore>) -> Option<Arc<OwnedSemaphorePermit>> {
        let mut shared = self.queue.permit.lock().await;
        if let Some(held) = shared.upgrade() {
            return Some(held);
        }
        let taken = Arc::new(forks.clone().acquire_owned().await.ok()?);
        *shared = Arc::downgrade(&taken);
        Some(taken)
    }
}

impl Drop for QueueSlot {
    fn drop(&mut self) {
        let waiting = {
            let mut state = lock(&self.queue.state);
            state.in_flight.retain(|step| step.number != self.number);
            state.in_flight.front_mut().map(|oldest| std::mem::take(&mut oldest.waiting))
        };
        match waiting {
            Some(waiting) => waiting.into_iter().for_each(Waker::wake),
            None => self.queue.drained.notify_waiters(),
        }
    }
}

impl QueueState {
    /// Returns the steps in flight that precede step `number`.
    fn before(&self, number: u64) -> impl Iterator<Item = &InFlight> {
        self.in_flight.iter().take_while(move |step| step.number < number)
    }

    /// Returns true if an earlier step has not published its effects, or is being repeated after a failure.
    fn must_wait(&self, number: u64, is_final: bool) -> bool {
        let is_sure = |effects: &Arc<ExpectedEffects>| !(is_final && effects.survives_failure);
        self.before(number).any(|step| !step.effects.as_ref().is_some_and(is_sure) || step.number <= self.rollback_to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use modules::value::Value;

    fn release(slot: &QueueSlot, variables: &[(&str, Option<i64>)]) {
        let variables = variables.iter().map(|(name, value)| ((*name).to_string(), value.map(Value::Int))).collect();
        slot.release_next(ExpectedEffects { variables, ..ExpectedEffects::default() });
    }

    #[tokio::test]
    async fn steps_end_in_order() {
        let (queues, host) = (HostQueues::default(), Arc::from("h"));
        let (first, second) = (queues.push(&host, None, true), queues.push(&host, None, true));
        assert!(first.wait_for_earlier().now_or_never().is_some());
        assert!(second.wait_for_earlier().now_or_never().is_none());
        assert!(queues.drain(std::slice::from_ref(&host)).now_or_never().is_none());
        drop(first);
        assert!(second.wait_for_earlier().now_or_never().is_some());
        drop(second);
        assert!(queues.drain(&[host]).now_or_never().is_some());
    }

    #[tokio::test]
    async fn who_waits_is_woken_in_whatever_order_steps_end() {
        let (queues, host) = (Arc::new(HostQueues::default()), Arc::<str>::from("h"));
        let [first, second, third] = [(); 3].map(|()| queues.push(&host, None, true));
        // Items of a loop wait for the same step.
        let waiting = tokio::spawn(async move { _ = tokio::join!(third.wait_for_earlier(), third.wait_for_earlier()) });
        let draining = tokio::spawn(async move { queues.drain(&[host]).await });
        tokio::task::yield_now().await;
        drop(second);
        tokio::task::yield_now().await;
        assert!(!waiting.is_finished() && !draining.is_finished());
        drop(first);
        let both = tokio::time::timeout(std::time::Duration::from_secs(20), async { tokio::try_join!(waiting, draining) });
        both.await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn later_steps_see_expected_effects_until_a_failure_voids_them() {
        let (queues, host) = (HostQueues::default(), Arc::from("h"));
        let (first, second) = (queues.push(&host, None, true), queues.push(&host, None, true));
        assert!(second.snapshot(true, false).now_or_never().is_none(), "the first has published nothing");
        release(&first, &[("known", Some(1)), ("later", None)]);
        let snapshot = second.snapshot(true, false).now_or_never().unwrap();
        assert!(second.is_valid(&snapshot) && !snapshot.is_next);
        first.roll_back_later();
        assert!(!second.is_valid(&snapshot));
        assert!(second.snapshot(true, false).now_or_never().is_none(), "after a failure, steps go one by one");
        drop(first);
        assert!(second.snapshot(true, false).now_or_never().is_some_and(|snapshot| snapshot.is_next && second.is_valid(&snapshot)));
    }
}
