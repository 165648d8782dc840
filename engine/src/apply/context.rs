//! One task on one host, with what it can see and ask.

pub(crate) mod handlers;
pub(crate) mod keywords;
mod ledger;
pub(crate) mod name;
pub(crate) mod pipelining;
pub(crate) mod probes;
pub(crate) mod results;
pub(crate) mod review;
pub(crate) mod selection;

use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, Snapshot};
use crate::event::{Event, TaskName};
use crate::graph::{Context, Step};
use crate::playbook::{Task, short_name};
use crate::vars::HostScope;
use modules::value::{Map, Value};
use modules::wire;
use name::task_name;
use probes::Probes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::sync::{Mutex, OnceCell};

/// One task on one host, with what it can see and ask for. All floors above this one work on it.
pub(crate) struct TaskContext<'a> {
    pub(crate) run: &'a Arc<Run>,
    pub(crate) batch: &'a Arc<Batch>,
    pub(crate) task: &'a Arc<Task>,
    /// The task's keywords with everything that it inherits from its play, roles and blocks.
    pub(crate) inherited: &'a Arc<Context>,
    pub(crate) host: &'a str,
    pub(crate) scope: HostScope,
    pub(crate) name: Arc<TaskName>,
    /// Its number among the handlers of the play, if it is a handler.
    pub(crate) handler: Option<usize>,
    /// True for a handler of which a plan cannot tell whether anything notifies it.
    pub(crate) may_not_be_notified: bool,
    /// The included file or role that it stands in, if a plan cannot tell whether that is included.
    pub(crate) uncertain_include: Option<Arc<UncertainInclude>>,
    pub(crate) slot: &'a QueueSlot,
    pub(crate) snapshot: &'a Snapshot,
    /// True if the task may be prepared before the earlier steps of its host are over, and may let later ones do the same.
    pub(crate) may_speculate: bool,
    /// Set when all earlier steps are over: true if the task then still stands, false if it is rolled back.
    pub(crate) started: OnceCell<bool>,
    /// How many items of its loop have not been sent to the host yet.
    pub(crate) items_to_send: AtomicUsize,
    /// The results of the items that are over, for a task whose expressions read them.
    pub(crate) finished_items: Arc<std::sync::Mutex<Vec<Value>>>,
    /// The scope of the last item, in which the expressions of `register` are evaluated in the end.
    pub(crate) last_item: std::sync::Mutex<Option<HostScope>>,
    /// The arguments of the last attempt, if a `rescue` may ask for them.
    pub(crate) rendered_arguments: std::sync::Mutex<Option<Map>>,
    /// Held while an item is sent, so that the host gets them in order.
    pub(crate) sending: Mutex<()>,
    /// True once an item turned out to need the results of the items before it: from then on they run one by one.
    pub(crate) items_run_singly: AtomicBool,
    /// True if the host has refused to start the task.
    pub(crate) was_refused: AtomicBool,
    /// The read-only requests that the task has sent before its turn.
    pub(crate) probes: Probes,
}

/// The step was prepared too early: its result is void, and nothing has happened on the host.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RolledBack {
    /// True if it has read something of other hosts that may not have reached this point of the play.
    pub(crate) depends_on_pending_hosts: bool,
}

/// A file or role of which a plan cannot tell whether it is included.
pub(crate) struct UncertainInclude {
    /// What messages call it.
    pub(crate) name: String,
    /// What tells it from other files and roles.
    pub(crate) key: String,
    /// The uncertain include around this one.
    pub(crate) parent: Option<Arc<UncertainInclude>>,
}

/// The variables that a step sees on a host.
pub(crate) fn scope_of(run: &Run, batch: &Batch, step: &Step, host: &str, snapshot: &Snapshot) -> HostScope {
    let scope = HostScope::of_host(&run.fleet, host).in_play(batch.instance.clone()).in_context(step.context.clone());
    let scope = scope.for_module(step.module());
    let failure = run.progress.failure(host);
    let scope = if failure.is_empty() { scope } else { scope.with_locals(failure) };
    scope.with_pending(snapshot.pending.clone())
}

impl<'a> TaskContext<'a> {
    /// The context of a step's task on a host, before anything has started.
    pub(crate) fn new(
        (run, batch): (&'a Arc<Run>, &'a Arc<Batch>),
        (step, task): (&'a Step, &'a Arc<Task>),
        host: &'a str,
        scope: HostScope,
        (slot, snapshot): (&'a QueueSlot, &'a Snapshot),
    ) -> TaskContext<'a> {
        TaskContext {
            run,
            batch,
            task,
            inherited: &step.context,
            host,
            name: task_name(run, step, task, &scope),
            scope,
            handler: None,
            may_not_be_notified: false,
            uncertain_include: None,
            slot,
            snapshot,
            may_speculate: false,
            started: OnceCell::new(),
            items_to_send: AtomicUsize::new(1),
            finished_items: Arc::default(),
            last_item: std::sync::Mutex::default(),
            rendered_arguments: std::sync::Mutex::default(),
            sending: Mutex::default(),
            items_run_singly: AtomicBool::new(false),
            was_refused: AtomicBool::new(false),
            probes: Probes::default(),
        }
    }
}

impl TaskContext<'_> {
    /// Waits until all earlier steps are over, then commits to the task and reports its start, once. Returns false if it was
    /// prepared speculatively on assumptions that did not hold, and has to be prepared again.
    pub(crate) async fn start(&self) -> bool {
        let start = async || {
            self.slot.wait_for_earlier().await;
            let is_valid = self.probes.all_passed().await && self.slot.is_valid(self.snapshot);
            if !is_valid {
                tracing::debug!(host = &**self.host, task = %self.task.place, "speculation failed; preparing the task again");
            }
            if !is_valid && (self.probes.any_sent() || self.slot.has_released_next()) {
                self.slot.roll_back_later();
            }
            if is_valid {
                self.snapshot.settle();
                self.run.progress.begin(self.host, &self.name);
                if short_name(&self.task.action.module) != "meta" {
                    self.run.observer.observe(&Event::TaskStarted { task: self.name.clone(), host: self.host.to_string() });
                }
            }
            is_valid
        };
        *self.started.get_or_init(start).await
    }

    /// Returns true if the assumptions under which a request was speculatively rendered from this scope still hold. If not, later items of
    /// the loop are held back too, and run one by one.
    pub(crate) fn may_send(&self, scope: &HostScope) -> bool {
        let is_final = scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
        let may_send = is_final && (self.started.get() == Some(&true) || self.slot.is_valid(self.snapshot));
        self.items_run_singly.fetch_or(!may_send, Ordering::Relaxed);
        may_send
    }

    /// Returns true if the task was prepared speculatively on assumptions that did not hold, or the host refused it: its result is
    /// discarded and it runs again.
    pub(crate) fn is_void(&self, scope: &HostScope) -> bool {
        let is_final = scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
        let may_count = self.started.get().copied().unwrap_or_else(|| self.slot.is_valid(self.snapshot));
        !is_final || !may_count || self.was_refused.load(Ordering::Relaxed)
    }

    /// Returns true if a request must not change anything yet. The items of a loop keep their order, so after one probe, all are probes
    /// until the task has started.
    pub(crate) fn may_only_probe(&self) -> bool {
        self.started.get() != Some(&true) && (self.probes.any_sent() || self.slot.is_before_turn())
    }

    /// The place of the task's requests in the queue of its host, by which the agent refuses what was sent before a failure.
    pub(crate) fn queue_position(&self) -> wire::QueuePosition {
        let is_speculative = !self.snapshot.is_next && self.started.get().is_none();
        wire::QueuePosition { number: self.slot.number(), failures: self.snapshot.failures, ahead: is_speculative }
    }

    /// Remembers that the host has refused to start the task.
    pub(crate) fn set_refused(&self) {
        self.was_refused.store(true, Ordering::Relaxed);
    }
}
