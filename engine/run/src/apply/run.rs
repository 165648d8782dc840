//! A run of playbooks: the state shared by all its plays, tasks and hosts.

pub(crate) mod access;
pub(crate) mod allowed_hosts;
pub(crate) mod argument_roles;
pub(crate) mod availability;
pub(crate) mod batch;
pub(crate) mod confirmation;
pub(crate) mod connection_options;
pub(crate) mod destroy;
pub(crate) mod grouped_warnings;
pub(crate) mod host_order;
pub(crate) mod host_queue;
pub(crate) mod inventory_state;
pub(crate) mod known_secrets;
pub(crate) mod limits;
pub(crate) mod mode;
pub(crate) mod notifiers;
pub(crate) mod options;
pub(crate) mod originals;
pub(crate) mod package_tasks;
pub(crate) mod progress;
pub(crate) mod pruning;
pub(crate) mod python_libraries;
pub(crate) mod recheck;
pub(crate) mod records;
pub(crate) mod redaction;
pub(crate) mod replayed_checks;
pub(crate) mod review;
pub(crate) mod rules;
pub(crate) mod secret_arguments;
pub(crate) mod selection;
mod stranded_handlers;
mod uncleared_handlers;

use crate::graph::compile::Compiler;
use crate::vars::Fleet;
use access::AccessChanges;
use futures::future::BoxFuture;
use host_queue::HostQueues;
use inventory_state::InventoryState;
use known_secrets::HostSecrets;
use language::diagnostic::Diagnostic;
use language::template::{Scope, Templates};
use language::yaml::Node;
use limits::ConcurrencyLimits;
use mode::Mode;
use notifiers::UpcomingPlay;
use options::RunOptions;
use package_tasks::PackageTasks;
use plan::compare::{Guard, GuardedRun};
use plan::event::{Event, Observer};
use playbook::{Keywords, Play, Vars};
use progress::{HostExit, Progress};
use protocol::arguments::FromValue;
use pruning::Pruning;
use python_libraries::PythonLibraries;
use records::RunRecords;
use records::commit::CommitLookup;
use records::run_id::RunId;
use remote::Remotes;
use replayed_checks::ReplayedChecks;
use rules::RunRules;
use selection::SelectionState;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

/// A run of one or more playbooks.
pub struct Run {
    /// The inventory, and the variables of all hosts.
    pub fleet: Arc<Fleet>,
    /// Compiles plays into steps.
    pub compiler: Compiler,
    /// Renders templates.
    pub templates: Arc<Templates>,
    /// Connects to hosts.
    pub remotes: Remotes,
    /// Receives all events.
    pub observer: Arc<dyn Observer>,
    /// A handle to this run, which `to_arc` upgrades.
    weak_self: Weak<Run>,
    /// What the run does.
    pub(crate) mode: Mode,
    /// The options from the command line and `ansible.cfg`.
    pub options: RunOptions,
    /// The state of each host: failures, notified handlers, counts.
    pub progress: Progress,
    /// The steps of each host that are in flight.
    pub(crate) queues: HostQueues,
    /// In a plan, the tasks that install system packages.
    pub(crate) package_tasks: PackageTasks,
    /// The run's ID, and its records on hosts and on the message bus.
    pub(crate) records: RunRecords,
    pub(crate) replayed_checks: ReplayedChecks,
    /// The git commit of the playbooks.
    pub commit: CommitLookup,
    /// The state of `--prune`.
    pub(crate) pruning: Pruning,
    /// The plays that have not started, in order.
    pub(crate) upcoming_plays: Mutex<VecDeque<UpcomingPlay>>,
    /// The reviewed plan and the rules that restrict what the run may change.
    pub(crate) rules: RunRules,
    pub(crate) originals: originals::OriginalsState,
    /// Connections over which the run has changed login access.
    pub(crate) access_changes: AccessChanges,
    /// What `--target` and `--start-at-task` have matched.
    pub(crate) selection: SelectionState,
    /// The changes that tasks have made to the inventory.
    pub(crate) inventory: InventoryState,
    /// Enforces `--forks` and `throttle`.
    pub(crate) limits: ConcurrencyLimits,
    /// The secrets sent to each host, which are redacted from later results.
    pub(crate) host_secrets: HostSecrets,
    /// The packed libraries of the Python modules that have run.
    pub(crate) python_libraries: PythonLibraries,
    next_request_id: AtomicU64,
    /// The `set_stats` statistics, per host or for the whole run.
    pub stats: Mutex<indexmap::IndexMap<Option<String>, protocol::value::Map>>,
    /// Whether the run is ending early, and why.
    pub(crate) termination: Termination,
    /// True if any task ran as another user. Set by `close`.
    pub(crate) has_used_become: AtomicBool,
}

/// The state that ends a run early.
#[derive(Default)]
pub(crate) struct Termination {
    /// True once the run must not start new work.
    stopped: AtomicBool,
    /// True if anything but the failures of hosts has stopped the run.
    aborted: AtomicBool,
    /// True once more hosts in a batch have failed than `max_fail_percentage` allows.
    exceeded_max_failures: AtomicBool,
    /// True once a machine is known to be down for good.
    has_lost_machine: AtomicBool,
    /// The input errors that stopped the run.
    pub(crate) errors: Mutex<Vec<Diagnostic>>,
}

/// A play with the `import_playbook` entries that lead to it.
#[derive(Clone)]
pub struct PlayOccurrence {
    /// The play.
    pub play: Arc<Play>,
    /// The keywords of the imports, outermost first.
    pub imports: Vec<Arc<Keywords>>,
    /// The play's position in the run's input, starting at 1, or 0 if it is irrelevant.
    pub number: usize,
}

/// The summary of a play printed by `--list-tasks` and similar options.
#[derive(Debug, Clone)]
pub struct PlayListing {
    /// The rendered name.
    pub name: String,
    /// The hosts that the play selects.
    pub hosts: Vec<String>,
    /// Tags of the play itself.
    pub tags: Vec<String>,
    /// Names and tags of its tasks; includes are not followed.
    pub tasks: Vec<(String, Vec<String>)>,
}

/// The components of a new run.
pub struct RunParts {
    /// The inventory, and the variables of all hosts.
    pub fleet: Arc<Fleet>,
    /// Compiles plays into steps.
    pub compiler: Compiler,
    /// Connects to hosts.
    pub remotes: Remotes,
    /// Receives all events.
    pub observer: Arc<dyn Observer>,
    /// What the run does.
    pub mode: Mode,
    /// Its options.
    pub options: RunOptions,
    /// The inventory sources.
    pub inventory_sources: Vec<String>,
}

/// Creates a run without starting it.
pub fn new_run(parts: RunParts) -> Arc<Run> {
    language::files::planned::clear();
    transport::raise_open_file_limit(language::locks::read(&parts.fleet.inventory).hosts.len());
    let observer = parts.observer.clone();
    parts.remotes.on_warning(move |warning| emit_warning(&*observer, warning));
    let playbook = parts.options.playbook.as_deref().filter(|_| parts.options.project.is_some());
    let commit = playbook.map(CommitLookup::start).unwrap_or_default();
    if parts.mode.is_apply() {
        commit.prefetch_content();
    }
    let run = Arc::new_cyclic(|this| Run {
        weak_self: this.clone(),
        commit,
        upcoming_plays: Mutex::default(),
        pruning: Pruning::default(),
        templates: parts.compiler.templates.clone(),
        limits: ConcurrencyLimits::new(parts.options.forks),
        fleet: parts.fleet,
        compiler: parts.compiler,
        remotes: parts.remotes,
        observer: parts.observer,

        mode: parts.mode,
        selection: SelectionState::new(parts.options.start_at.clone()),

        records: RunRecords::start(parts.options.run_id.clone().unwrap_or_else(RunId::generate)),
        options: parts.options,
        progress: Progress::default(),
        queues: HostQueues::default(),
        package_tasks: PackageTasks::default(),

        replayed_checks: ReplayedChecks::default(),
        rules: RunRules::default(),
        originals: originals::OriginalsState::default(),
        access_changes: AccessChanges::default(),
        inventory: InventoryState::new(parts.inventory_sources),
        host_secrets: HostSecrets::default(),
        python_libraries: PythonLibraries::default(),
        next_request_id: AtomicU64::new(1),
        stats: Mutex::default(),
        termination: Termination::default(),
        has_used_become: AtomicBool::new(false),
    });
    let this = Arc::downgrade(&run);
    run.remotes.set_become_lookup(move |host| this.upgrade()?.configured_become_user(host).ok());
    run
}

/// Returns true if `--resume` would refuse one of the run's waves.
pub fn has_abandoned_wave(run: &Run) -> bool {
    language::locks::lock(&run.records.journal.hosts).values().any(|host| host.has_abandoned_wave)
}

impl Run {
    /// Returns the shared handle to this run, for methods that take `&self`.
    pub(crate) fn to_arc(&self) -> Option<Arc<Run>> {
        self.weak_self.upgrade()
    }

    /// Shuts down the agents on all hosts.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let hosts = self.progress.counts();
            let has_used_become = hosts.iter().any(|(host, ..)| {
                self.remotes.agent_targets(host).iter().any(|(_, user)| user.is_some())
            });
            self.has_used_become.store(has_used_become, Ordering::Relaxed);
            self.remotes.close().await;
        })
    }

    /// Returns true if any task ran as another user. Valid after [`close`](Self::close).
    pub fn used_become(&self) -> bool {
        self.has_used_become.load(Ordering::Relaxed)
    }

    /// Restricts the run to the changes in a saved plan.
    pub fn restrict_to_plan(&self, plan: Arc<Guard>) {
        // A run applies one plan, so this is set once.
        let _ = self.rules.reviewed_plan.set(plan);
    }

    /// Returns true if the run has been stopped and must not start new work.
    pub fn is_stopped(&self) -> bool {
        self.termination.stopped.load(Ordering::Relaxed)
    }

    /// Returns true if more hosts in a batch have failed than `max_fail_percentage` allows.
    pub fn has_exceeded_max_failures(&self) -> bool {
        self.termination.exceeded_max_failures.load(Ordering::Relaxed)
    }

    /// Stops the run from starting new work. Work in progress is allowed to finish.
    pub fn stop(&self) {
        self.termination.aborted.store(true, Ordering::Relaxed);
        self.stop_after_failures();
    }

    /// Returns true if the user or an error has stopped the run.
    pub(crate) fn is_aborted(&self) -> bool {
        self.termination.aborted.load(Ordering::Relaxed)
    }

    /// Stops the run because hosts have failed. Access is still revoked.
    pub(crate) fn stop_after_failures(&self) {
        if !self.termination.stopped.swap(true, Ordering::Relaxed) {
            let remotes = self.remotes.clone();
            tokio::spawn(async move { remotes.hold_pipelined_requests().await });
        }
    }

    /// Returns a new request ID, unique within the run.
    pub(crate) fn new_request_id(&self) -> u64 {
        self.next_request_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns a unique ID for a background job, in Ansible's format.
    pub(crate) fn new_job_id(&self) -> String {
        let now =
            std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        format!("j{}{:03}.{}", now.as_micros(), self.new_request_id() % 1000, std::process::id())
    }

    /// Reports a warning to the observer.
    pub fn warn(&self, warning: Diagnostic) {
        emit_warning(&*self.observer, warning);
    }

    /// Returns true if a boolean keyword is known to be true.
    pub(crate) fn is_known_true(&self, node: &Node, scope: &Arc<dyn Scope>) -> bool {
        self.templates
            .render_value(node, scope)
            .is_ok_and(|value| bool::from_value(&value).unwrap_or(false))
    }

    /// Reports warnings about files that were read since the last call, such as duplicate keys.
    pub(crate) fn report_file_warnings(&self) {
        self.compiler.loader.take_warnings().into_iter().for_each(|warning| self.warn(warning));
        self.templates.take_warnings().into_iter().for_each(|warning| self.warn(warning));
    }

    /// Stops the run because of an input error that was found at runtime.
    pub(crate) fn stop_with_error(&self, error: Diagnostic) {
        language::locks::lock(&self.termination.errors).push(error);
        self.stop();
    }

    /// Stops the run because a machine is down for good. Tasks no longer wait for hosts, or retry.
    pub fn stop_for_lost_machine(&self, error: Diagnostic) {
        self.stop_with_error(error);
        self.termination.has_lost_machine.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_lost_machine(&self) -> bool {
        self.termination.has_lost_machine.load(Ordering::Relaxed)
    }
}

/// Sends a diagnostic to the observer as a warning event.
pub(crate) fn emit_warning(observer: &dyn Observer, warning: Diagnostic) {
    observer
        .observe(&Event::Warning { text: warning.to_string(), problem: Some(Arc::new(warning)) });
}

/// Returns true if a play may have no hosts without a warning.
pub(crate) fn is_optional(occurrence: &PlayOccurrence) -> bool {
    occurrence
        .imports
        .iter()
        .chain([&occurrence.play.keywords])
        .any(|keywords| keywords.is_optional())
}

/// Returns the variables of the imports and the play, lowest precedence first.
pub(crate) fn play_variables(occurrence: &PlayOccurrence) -> Vars {
    occurrence
        .imports
        .iter()
        .chain([&occurrence.play.keywords])
        .rev()
        .flat_map(|k| k.vars.iter().cloned())
        .collect()
}

impl GuardedRun for Run {
    fn drop_stale_host(&self, host: &str) {
        self.progress.remove_from_play(host, HostExit::Stale);
    }
}
