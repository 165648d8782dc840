//! The execution context of one task on one host.

pub(crate) mod calls;
pub(crate) mod duration;
pub(crate) mod handlers;
pub(crate) mod keywords;
mod ledger;
pub(crate) mod missing_handlers;
pub(crate) mod name;
pub(crate) mod pipelining;
pub(crate) mod probes;
pub(crate) mod results;
pub(crate) mod review;
pub(crate) mod selection;
mod switches;

use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, QueueSnapshot};
use crate::apply::run::records::wave_checks::NotedChecks;
use crate::apply::run::redaction::Redactor;
use crate::declarations::Declaration;
use crate::graph::{Context, Step};
use crate::vars::HostScope;
use language::confinement::Identity;
use name::task_info;
use plan::event::{Event, TaskInfo};
use playbook::{Task, short_name};
use probes::Probes;
use protocol::value::{Map, Value};
use protocol::wire;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::sync::{Mutex, OnceCell};

/// The execution context of one task on one host. All higher layers operate on it.
pub(crate) struct TaskContext<'a> {
    pub(crate) run: &'a Arc<Run>,
    pub(crate) batch: &'a Arc<Batch>,
    pub(crate) task: &'a Arc<Task>,
    /// The task's keywords, including those inherited from its play, roles and blocks.
    pub(crate) inherited: &'a Arc<Context>,
    pub(crate) host: &'a str,
    pub(crate) scope: HostScope,
    /// The task's name, module and location, as events report them.
    pub(crate) task_info: Arc<TaskInfo>,
    /// The index among the play's handlers, if the task is a handler.
    pub(crate) handler_index: Option<usize>,
    /// True if this is a handler and it is unknown at plan time whether it is notified.
    pub(crate) may_not_be_notified: bool,
    /// True if a resumed run is repeating this health check before a later task.
    pub(crate) is_repeated_check: bool,
    /// The enclosing included file or role, if it is unknown at plan time whether the include
    /// happens.
    pub(crate) uncertain_include: Option<Arc<UncertainInclude>>,
    pub(crate) slot: &'a QueueSlot,
    pub(crate) snapshot: &'a QueueSnapshot,
    /// True if the task may be prepared before the host's earlier steps have finished, and may let
    /// later steps do the same.
    pub(crate) may_speculate: bool,
    /// Set once all earlier steps have finished: true if the task is still valid, false if it is
    /// rolled back.
    pub(crate) started: OnceCell<bool>,
    /// The number of loop items not yet sent to the host.
    pub(crate) items_to_send: AtomicUsize,
    /// The results of finished items, if the task's expressions read them.
    pub(crate) finished_items: Arc<std::sync::Mutex<Vec<Value>>>,
    /// The scope of the last item, used to evaluate the `register` expressions when the task ends.
    pub(crate) last_item_scope: std::sync::Mutex<Option<HostScope>>,
    /// The arguments of the last attempt, kept if a `rescue` may need them.
    pub(crate) rendered_arguments: std::sync::Mutex<Option<Map>>,
    /// True if a false condition of the task or an item depends only on the project's settings.
    pub(crate) is_switched_off: std::sync::atomic::AtomicBool,
    /// The redactor of the latest action, which knows its public arguments.
    pub(crate) latest_redactor: std::sync::Mutex<Option<Arc<Redactor>>>,
    /// Held while sending an item, so that the host receives items in order.
    pub(crate) send_lock: Mutex<()>,
    /// True once an item has needed the results of earlier items. The remaining items then run one
    /// at a time.
    pub(crate) items_run_sequentially: AtomicBool,
    /// True if the host refused to start the task.
    pub(crate) was_refused: AtomicBool,
    /// The read-only requests that the task sent before its turn.
    pub(crate) probes: Probes,
    /// In a rolling update, the checks that the task has made. They are stored once it is committed.
    pub(crate) wave_checks: std::sync::Mutex<NotedChecks>,
    /// In an offline run, what the task declares. It is collected once the task is committed.
    pub(crate) declarations: std::sync::Mutex<Vec<Declaration>>,
}

/// The step was prepared too early. Its result is discarded, and nothing happened on the host.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RolledBack {
    /// True if the step read state from other hosts that may not have reached this point in the
    /// play.
    pub(crate) depends_on_pending_hosts: bool,
}

/// A file or role whose inclusion is unknown at plan time.
pub(crate) struct UncertainInclude {
    /// True if it is in the `rescue` of a block that the plan expects to succeed.
    pub(crate) is_in_unneeded_rescue: bool,
    /// True if it is in a `rescue` that is no pending change.
    pub(crate) is_approved_with_block: bool,
    /// True if the expected answers rule it out.
    pub(crate) is_unexpected: bool,
    /// The name used in messages.
    pub(crate) name: String,
    /// Uniquely identifies the file or role.
    pub(crate) key: String,
    /// The enclosing uncertain include.
    pub(crate) parent: Option<Arc<UncertainInclude>>,
    /// In an offline run, the conditions of this include and of those around it.
    pub(crate) conditions: Vec<Identity>,
    /// False if it has an include whose tasks the plan cannot list.
    pub(crate) is_fully_planned: AtomicBool,
}

/// Returns the variable scope of a step on a host.
pub(crate) fn step_scope(
    run: &Run,
    batch: &Batch,
    step: &Step,
    host: &str,
    snapshot: &QueueSnapshot,
) -> HostScope {
    let scope = HostScope::of_host(&run.fleet, host)
        .in_play(batch.instance.clone())
        .with_frozen_play_hosts()
        .in_context(step.context.clone());
    let scope = scope.for_module(step.module());
    let failure = run.progress.failure_variables(host);
    let scope = if failure.is_empty() { scope } else { scope.with_locals(failure) };
    scope.with_pending(snapshot.pending.clone())
}

impl<'a> TaskContext<'a> {
    /// Creates the context for a step's task on a host, before the task has started.
    pub(crate) fn new(
        (run, batch): (&'a Arc<Run>, &'a Arc<Batch>),
        (step, task): (&'a Step, &'a Arc<Task>),
        host: &'a str,
        scope: HostScope,
        (slot, snapshot): (&'a QueueSlot, &'a QueueSnapshot),
    ) -> TaskContext<'a> {
        TaskContext {
            run,
            batch,
            task,
            inherited: &step.context,
            host,
            task_info: task_info(run, step, task, &scope),
            scope,
            handler_index: None,
            may_not_be_notified: false,
            is_repeated_check: false,
            uncertain_include: None,
            slot,
            snapshot,
            may_speculate: false,
            started: OnceCell::new(),
            items_to_send: AtomicUsize::new(1),
            finished_items: Arc::default(),
            last_item_scope: std::sync::Mutex::default(),
            rendered_arguments: std::sync::Mutex::default(),
            is_switched_off: false.into(),
            latest_redactor: std::sync::Mutex::default(),
            send_lock: Mutex::default(),
            items_run_sequentially: AtomicBool::new(false),
            was_refused: AtomicBool::new(false),
            probes: Probes::default(),
            wave_checks: std::sync::Mutex::default(),
            declarations: std::sync::Mutex::default(),
        }
    }
}

impl TaskContext<'_> {
    /// Waits for all earlier steps to finish, then commits to the task and reports its start
    /// exactly once. Returns false if the task was prepared speculatively on assumptions that did
    /// not hold, and must be prepared again.
    pub(crate) async fn start(&self) -> bool {
        let start = async || {
            self.slot.wait_for_earlier_steps().await;
            let is_valid = self.probes.all_accepted().await && self.slot.is_valid(self.snapshot);
            if !is_valid {
                tracing::debug!(host = self.host, task = %self.task.place, "speculation failed; preparing the task again");
            }
            if !is_valid && (self.probes.any_sent() || self.slot.has_released_next()) {
                self.slot.roll_back_later_steps();
            }
            if is_valid {
                self.snapshot.mark_earlier_steps_finished();
                self.run.progress.begin_task(self.host, &self.task_info);
                if short_name(&self.task.action.module) != "meta" {
                    self.run.observer.observe(&Event::TaskStarted {
                        task: self.task_info.clone(),
                        host: self.host.to_string(),
                    });
                }
            }
            is_valid
        };
        *self.started.get_or_init(start).await
    }

    /// Like `start`, but also keeps the items of a loop from overtaking each other. Returns false if
    /// the item or the task has to be prepared again for that.
    pub(crate) async fn start_in_order(&self, scope: &HostScope) -> bool {
        if self.task.looped.is_some() {
            self.items_run_sequentially.store(true, Ordering::Relaxed);
            if let Some(pending) = &scope.pending {
                pending.invalidate();
                return false;
            }
        }
        self.start().await
    }

    /// Returns true if the assumptions under which a request was speculatively rendered from this
    /// scope still hold. If not, later items of the loop are held back too, and run one by one.
    pub(crate) fn may_send(&self, scope: &HostScope) -> bool {
        let is_view_valid = scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
        let may_send = is_view_valid
            && (self.started.get() == Some(&true) || self.slot.is_valid(self.snapshot));
        self.items_run_sequentially.fetch_or(!may_send, Ordering::Relaxed);
        may_send
    }

    /// Returns true if the task was prepared speculatively on assumptions that did not hold, or the
    /// host refused it: its result is discarded and it runs again.
    pub(crate) fn is_speculation_invalid(&self, scope: &HostScope) -> bool {
        let is_view_valid = scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
        let is_snapshot_valid =
            self.started.get().copied().unwrap_or_else(|| self.slot.is_valid(self.snapshot));
        !is_view_valid || !is_snapshot_valid || self.was_refused.load(Ordering::Relaxed)
    }

    /// Returns true if a request must not change anything yet. Loop items keep their order, so
    /// after one probe, every request is a probe until the task has started.
    pub(crate) fn may_only_probe(&self) -> bool {
        self.started.get() != Some(&true) && (self.probes.any_sent() || self.slot.is_before_turn())
    }

    /// Returns the position of the task's requests in the host's queue. The agent uses it to refuse
    /// requests sent before a failure.
    pub(crate) fn queue_position(&self) -> wire::QueuePosition {
        let is_speculative = !self.snapshot.earlier_steps_finished && self.started.get().is_none();
        wire::QueuePosition {
            number: self.slot.number(),
            failures: self.snapshot.failures,
            ahead: is_speculative,
        }
    }

    /// Records that the host refused to start the task.
    pub(crate) fn set_refused(&self) {
        self.was_refused.store(true, Ordering::Relaxed);
    }
}
