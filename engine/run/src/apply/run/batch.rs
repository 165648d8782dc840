//! The runtime state of a play's batch: its hosts, handlers and failure rules.

pub(crate) mod dependents;
pub(crate) mod forced_handlers;
pub(crate) mod handler_table;
pub(crate) mod handlers;
pub(crate) mod includes;
pub(crate) mod instance;
mod leftover_handlers;
pub(crate) mod prompts;

use super::Run;
use super::availability::GroupWave;
use super::host_order::Turns;
use super::notifiers::PlayOutline;
use super::progress::HostExit;
use crate::graph::dag::{Hosts, Strategy};
use crate::graph::dependencies::Dependencies;
use crate::graph::{Context, Section, Step};
use crate::vars::PlayInstance;
use forced_handlers::ForcedHandlers;
use handler_table::HandlerTable;
use host::ledger::undo::{Rollout, Wave};
use includes::IncludeRequests;
use language::locks::{lock, write};
use plan::event::Notice;
use protocol::value::Map;
use std::collections::BTreeMap;
use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

type IncludedHandlers = HashMap<(Arc<str>, usize), Vec<Arc<str>>>;

/// A batch of hosts that run a play together.
pub(crate) struct Batch {
    /// The position of the batch's play in the run.
    pub(crate) play_number: usize,
    pub(crate) instance: Arc<PlayInstance>,
    /// The batch's start in microseconds since 1970, which identifies it in undo data.
    pub(crate) started: u64,
    /// True once a task with `throttle` has been sent.
    pub(crate) is_throttled: AtomicBool,
    /// Set if the batch only runs handlers, for the removals on a host that has left the play.
    pub(crate) has_former_host: AtomicBool,
    /// Hosts that `serial` assigned to this batch but that are excluded because they failed in an
    /// earlier play.
    pub(crate) failed_earlier: Vec<String>,
    /// Set if the availability of the play's members has decided the batch.
    pub(crate) group_wave: Option<GroupWave>,
    pub(crate) handlers: Mutex<HandlerTable>,
    pub(crate) dependent_tasks: Mutex<dependents::DependentTasks>,
    /// By host and number, the handlers whose included tasks are running, with the hosts that they
    /// run for.
    pub(crate) included_handlers: Mutex<IncludedHandlers>,
    /// By host and notified name, why a notification could not be stored.
    pub(crate) unstored_handlers: Mutex<BTreeMap<(String, String), String>>,
    /// Locates the tasks that notify handlers.
    pub(crate) outline: Mutex<PlayOutline>,
    /// The files and roles that hosts have requested, by step. Kept until all hosts have reached
    /// the include.
    pub(crate) include_requests: Mutex<HashMap<u32, IncludeRequests>>,
    /// By step, the hosts that have evaluated an include before its turn with a result that no
    /// unfinished step can alter, and the number of changes that the run had made by then.
    pub(crate) settled_includes: Mutex<HashMap<u32, HashMap<Arc<str>, u64>>>,
    /// The steps whose failure ends the play for all hosts (`any_errors_fatal`).
    pub(crate) fatal_steps: Mutex<BTreeSet<u32>>,
    /// Tracks which steps read other hosts' variables.
    pub(crate) dependency_index: Mutex<Dependencies>,
    pub(crate) strategy: Strategy,
    /// `None` if hosts never wait for each other: under the `free` strategy, or with a single host.
    pub(crate) turns: Option<Arc<Turns>>,
    /// `None` unless `force_handlers` is set.
    pub(crate) forced_handlers: Option<ForcedHandlers>,
    pub(crate) max_fail_percentage: Option<f64>,
    /// True after a failure that applies to all hosts (`any_errors_fatal`, `run_once`) and that no
    /// `rescue` handles.
    pub(crate) has_fatal_failure: AtomicBool,
    /// True after `meta: end_play`, which also ends the later batches.
    pub(crate) play_ended: AtomicBool,
}

impl Batch {
    pub(crate) fn size(&self) -> usize {
        self.instance.batch.len() + self.failed_earlier.len()
    }

    /// Returns true if the play has `serial`, even if `--limit` leaves only one batch.
    pub(crate) fn has_serial(&self) -> bool {
        self.instance.play.serial.is_some()
    }

    /// Returns what the undo data of a machine keeps about the pace of a task with this `throttle`.
    pub(crate) fn rollout(&self, machine: &str, throttle: Option<usize>) -> Rollout {
        let wave = (self.has_serial() || throttle.is_some())
            .then_some(Wave { started: self.started, throttle });
        let group = self.group_wave.as_ref().and_then(|wave| wave.undo_groups.get(machine));
        Rollout {
            waves: wave.into_iter().collect(),
            groups: group.map(|group| (self.started, group.clone())).into_iter().collect(),
            ..Rollout::default()
        }
    }

    /// Fails if the host must not change, because too many other members are unavailable.
    pub(crate) fn require_room_for(&self, host: &str) -> language::diagnostic::Result<()> {
        self.group_wave.as_ref().map_or(Ok(()), |wave| wave.require_room_for(host))
    }

    pub(crate) fn hosts(&self) -> Hosts {
        self.instance.batch.iter().map(|h| Arc::from(h.as_str())).collect()
    }

    /// Fails all hosts because of this step: immediately if hosts do not wait for each other, and
    /// otherwise at the next synchronization point.
    pub(crate) fn fail_all(&self, run: &Run, step: &Step) {
        lock(&self.fatal_steps).insert(step.id);
        if self.strategy == Strategy::Free {
            self.check_failures(run, step);
        }
    }

    /// Propagates a failure to the enclosing blocks in `sections`, or removes the host from the
    /// play. Returns true if a `rescue` follows.
    pub(crate) fn fail_host(
        &self,
        run: &Run,
        host: &str,
        sections: &[Section],
        is_handler: bool,
        failure: Map,
    ) -> bool {
        let is_rescued = run.progress.record_failure(host, sections, failure);
        if !is_rescued {
            self.forced_handlers
                .iter()
                .filter(|_| is_handler)
                .for_each(|forced| forced.record_handler_failure(host));
            // The host leaves `ansible_play_hosts` immediately, even if it still has an `always`
            // section to run.
            write(&self.instance.gone).insert(host.to_string());
        }
        is_rescued
    }

    /// Applies `any_errors_fatal` and `max_fail_percentage` after a step. Returns true if one of
    /// them fails the hosts.
    pub(crate) fn check_failures(&self, run: &Run, step: &Step) -> bool {
        let is_fatal = lock(&self.fatal_steps).remove(&step.id);
        if is_fatal {
            // This includes hosts that are waiting after the step's `rescue` because they did not
            // need it.
            for host in self
                .instance
                .batch
                .iter()
                .filter(|host| !run.progress.has_failed_in(host, &step.context.sections))
            {
                self.fail_host(
                    run,
                    host,
                    &step.context.sections,
                    step.context.handler,
                    Map::default(),
                );
            }
        }
        let failed = self
            .instance
            .batch
            .iter()
            .filter(|h| run.progress.exit_reason(h).is_some_and(|exit| exit != HostExit::Ended))
            .count();
        let percentage = failed as f64 * 100.0 / self.size().max(1) as f64;
        let exceeds_max = self.max_fail_percentage.is_some_and(|max| percentage > max);
        if exceeds_max {
            if !run.termination.exceeded_max_failures.swap(true, Ordering::Relaxed) {
                run.observer.notice(&Notice::TooManyFailed);
            }
            self.fail_remaining_hosts(run);
        }
        is_fatal || exceeds_max
    }

    /// Returns true if a host may run more of the play after a step in this context has failed: a
    /// `rescue`, an `always` or forced handlers.
    pub(crate) fn continues_after_failure(&self, context: &Context) -> bool {
        self.forced_handlers.is_some()
            || context.sections.iter().any(|section| section.rescues || section.always)
    }

    /// Returns true if hosts wait for each other.
    pub(crate) fn is_linear(&self) -> bool {
        self.strategy == Strategy::Linear
    }

    /// Removes all hosts from the play.
    fn fail_remaining_hosts(&self, run: &Run) {
        for host in &self.instance.batch {
            if run.progress.exit_reason(host).is_none() {
                self.remove_host(run, host, HostExit::Failed);
            }
        }
    }

    /// Removes a host from the play.
    pub(crate) fn remove_host(&self, run: &Run, host: &str, exit: HostExit) {
        run.progress.remove_from_play(host, exit);
        write(&self.instance.gone).insert(host.to_string());
    }

    /// Ends the play, skipping its later batches.
    pub(crate) fn end_play(&self) {
        self.play_ended.store(true, Ordering::Relaxed);
    }

    /// Adds the host to the play's set of departed hosts if it has failed, become unreachable or
    /// otherwise left the run.
    pub(crate) fn record_if_departed(&self, run: &Run, host: &str) {
        if run.progress.exit_reason(host).is_some() {
            write(&self.instance.gone).insert(host.to_string());
        }
    }

    /// Discards a host's evaluation of an include, because the include is evaluated again.
    pub(crate) fn withdraw_include(&self, step: u32, host: &str) {
        // In this order, so that requests that were copied while they were settled are complete.
        if let Some(settled) = lock(&self.settled_includes).get_mut(&step) {
            settled.remove(host);
        }
        if let Some(requests) = lock(&self.include_requests).get_mut(&step) {
            requests.remove(host);
        }
    }

    /// Removes and returns these hosts' include requests for a step. Other hosts may not have
    /// reached the step yet.
    pub(crate) fn take_include_requests(&self, step: u32, hosts: &[Arc<str>]) -> IncludeRequests {
        let mut requests = lock(&self.include_requests);
        let Some(step_requests) = requests.get_mut(&step) else { return HashMap::new() };
        hosts.iter().filter_map(|host| step_requests.remove_entry(host)).collect()
    }
}
