//! A run of playbooks: the state shared by all its plays, tasks and hosts.

pub(crate) mod access;
pub(crate) mod batch;
pub(crate) mod confirmation;
pub(crate) mod connection_options;
pub(crate) mod grouped_warnings;
pub(crate) mod host_queue;
pub(crate) mod known_secrets;
pub(crate) mod package_tasks;
pub(crate) mod progress;
pub(crate) mod records;
pub(crate) mod redaction;
pub(crate) mod review;
pub(crate) mod selection;
pub(crate) mod settings;
pub(crate) mod turns;

use crate::graph::Step;
use crate::graph::compile::Compiler;
use crate::graph::dependencies::Dependencies;
use crate::vars::Fleet;
use access::AccessChanges;
use batch::Batch;
use host_queue::HostQueues;
use known_secrets::HostSecrets;
use language::diagnostic::{Diagnostic, Result};
use language::template::{Scope, Templates};
use language::yaml::Node;
use package_tasks::PackageTasks;
use plan::compare::{Guard, GuardedRun};
use plan::event::{Event, Observer};
use playbook::{Keywords, Play, Vars};
use progress::{HostExit, Progress};
use protocol::arguments::FromValue;
use records::commit::CommitProbe;
use records::former_names::FormerNames;
use records::journal::Journal;
use records::ledger::RunStart;
use records::queries::LedgerUse;
use redaction::Redactor;
use remote::Remotes;
use selection::MatchedTargets;
use settings::{MoreSettings, Settings};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use tokio::sync::Semaphore;
use transport::bus::KeptRun;

/// The maximum number of concurrent Python action plugins. Each is a process on the controller.
const MAX_PYTHON_ACTIONS: usize = 20;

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
    /// True for an apply, false for a plan.
    pub live: bool,
    /// Options.
    pub settings: Settings,
    this: Weak<Run>,
    /// Additional options.
    pub(crate) more: MoreSettings,
    /// The state of each host: failures, notified handlers, counts.
    pub progress: Progress,
    /// The steps of each host that are in flight.
    pub(crate) queues: HostQueues,
    /// In a plan, the tasks that install system packages.
    pub(crate) package_tasks: PackageTasks,
    /// The run's ID and start time.
    pub(crate) started: RunStart,
    /// The steps that hosts record so that the run can be resumed.
    pub(crate) journal: Journal,
    /// Announces on the bus that the run is still active.
    pub(crate) kept: tokio::sync::Mutex<Option<KeptRun>>,
    /// Former host and project names found in the hosts' ledgers.
    pub(crate) former_names: FormerNames,
    /// Where tasks have declared resources.
    pub(crate) ledger_use: LedgerUse,
    /// The git commit of the playbooks.
    pub commit: CommitProbe,
    /// True once more hosts in a batch have failed than `max_fail_percentage` allows.
    pub exceeded_max_failures: AtomicBool,
    /// With `--prune`, the batches that have run, each with the step that flushes its handlers.
    pub(crate) finished_batches: Mutex<Vec<(Arc<Batch>, Arc<Step>)>>,
    /// The saved plan being applied. Only its changes are allowed.
    pub(crate) held_to: OnceLock<Arc<Guard>>,
    /// Connections over which the run has changed login access.
    pub(crate) access_changes: AccessChanges,
    /// The `--target` resources that matched a task.
    pub(crate) matched_targets: MatchedTargets,
    /// The inventory sources, which `meta: refresh_inventory` reloads.
    pub(crate) inventory_sources: Vec<String>,
    /// The hosts and groups that tasks have added to the inventory, in order. They are added again
    /// after a refresh.
    pub(crate) added_to_inventory: Mutex<Vec<InventoryAddition>>,
    pub(crate) forks: Arc<Semaphore>,
    /// Limits the number of concurrent Python action plugins.
    pub(crate) python_actions: Semaphore,
    pub(crate) throttles: Mutex<HashMap<u32, Arc<Semaphore>>>,
    pub(crate) host_secrets: HostSecrets,
    pub(crate) requests: AtomicU64,
    /// The cached dependencies of inventory variables, with the inventory generation they are valid
    /// for.
    dependencies: Mutex<Option<(u64, Arc<Dependencies>)>>,
    /// The `set_stats` statistics, per host or for the whole run.
    pub stats: Mutex<indexmap::IndexMap<Option<String>, protocol::value::Map>>,
    /// The secrets of background jobs, by job ID.
    pub(crate) background_secrets: Mutex<HashMap<String, Arc<Redactor>>>,
    pub(crate) stopped: AtomicBool,
    pub(crate) became: AtomicBool,
    /// The task to start at. Cleared once it is found.
    pub(crate) start_at: Mutex<Option<String>>,
    pub(crate) errors: Mutex<Vec<Diagnostic>>,
}

/// An addition that a task has made to the inventory.
#[derive(Debug, Clone)]
pub(crate) enum InventoryAddition {
    /// `add_host`: the host, its groups and variables.
    Host(String, Vec<String>, inventory::Vars),
    /// `group_by`: the host, the group and its parent groups.
    Group(String, String, Vec<String>),
}

/// A play with the `import_playbook` entries that lead to it.
#[derive(Clone)]
pub struct PlayUse {
    /// The play.
    pub play: Arc<Play>,
    /// The keywords of the imports, outermost first.
    pub imports: Vec<Arc<Keywords>>,
    /// The play's position in the run's input, starting at 1, or 0 if it is irrelevant.
    pub number: usize,
}

/// The summary of a play printed by `--list-tasks` and similar options.
#[derive(Debug, Clone)]
pub struct Listing {
    /// The rendered name.
    pub name: String,
    /// The hosts that the play selects.
    pub hosts: Vec<String>,
    /// Tags of the play itself.
    pub tags: Vec<String>,
    /// Names and tags of its tasks; includes are not followed.
    pub tasks: Vec<(String, Vec<String>)>,
}

/// The components needed to create a run.
pub struct Setup {
    /// The inventory, and the variables of all hosts.
    pub fleet: Arc<Fleet>,
    /// Compiles plays into steps.
    pub compiler: Compiler,
    /// Connects to hosts.
    pub remotes: Remotes,
    /// Receives all events.
    pub observer: Arc<dyn Observer>,
    /// True for an apply, false for a plan.
    pub live: bool,
    /// Options.
    pub settings: Settings,
    /// The inventory sources.
    pub inventory_sources: Vec<String>,
}

impl Run {
    /// Creates a run without starting it.
    pub fn new(setup: Setup) -> Arc<Run> {
        Run::with(setup, MoreSettings::default())
    }

    /// Like `new`, with additional options.
    pub fn with(setup: Setup, more: MoreSettings) -> Arc<Run> {
        language::files::planned::forget();
        transport::make_room(language::locks::read(&setup.fleet.inventory).hosts.len());
        let observer = setup.observer.clone();
        setup.remotes.hear(move |warning| tell(&*observer, warning));
        let playbook = more.playbook.as_deref().filter(|_| setup.settings.project.is_some());
        let commit = playbook.map(CommitProbe::start).unwrap_or_default();
        Arc::new_cyclic(|this| Run {
            this: this.clone(),
            commit,
            ledger_use: LedgerUse::default(),
            exceeded_max_failures: AtomicBool::new(false),
            finished_batches: Mutex::default(),
            templates: setup.compiler.templates.clone(),
            forks: Arc::new(Semaphore::new(setup.settings.forks.max(1))),
            python_actions: Semaphore::new(setup.settings.forks.clamp(1, MAX_PYTHON_ACTIONS)),
            fleet: setup.fleet,
            compiler: setup.compiler,
            remotes: setup.remotes,
            observer: setup.observer,
            live: setup.live,
            start_at: Mutex::new(setup.settings.start_at.clone()),
            settings: setup.settings,
            more,
            progress: Progress::default(),
            queues: HostQueues::default(),
            package_tasks: PackageTasks::default(),
            started: RunStart::now(),
            journal: Journal::default(),
            kept: tokio::sync::Mutex::default(),
            former_names: FormerNames::default(),
            held_to: OnceLock::new(),
            access_changes: AccessChanges::default(),
            matched_targets: MatchedTargets::default(),
            inventory_sources: setup.inventory_sources,
            added_to_inventory: Mutex::default(),
            throttles: Mutex::default(),
            host_secrets: HostSecrets::default(),
            requests: AtomicU64::new(1),
            dependencies: Mutex::default(),
            background_secrets: Mutex::default(),
            stats: Mutex::default(),
            stopped: AtomicBool::new(false),
            became: AtomicBool::new(false),
            errors: Mutex::default(),
        })
    }

    /// Returns the shared handle to this run, for public API methods that take `&self`.
    pub(crate) fn shared(&self) -> Option<Arc<Run>> {
        self.this.upgrade()
    }

    /// Shuts down the agents on all hosts.
    pub async fn close(&self) {
        let hosts = self.progress.counts();
        let became = hosts
            .iter()
            .any(|(host, ..)| self.remotes.ways(host).iter().any(|(_, user)| user.is_some()));
        self.became.store(became, Ordering::Relaxed);
        self.remotes.close().await;
    }

    /// Returns true if any task ran as another user. Valid after [`close`](Self::close).
    pub fn became_somebody(&self) -> bool {
        self.became.load(Ordering::Relaxed)
    }

    /// Restricts the run to the changes in a saved plan.
    pub fn hold_to(&self, plan: Arc<Guard>) {
        // A run applies one plan, so this is set once.
        let _ = self.held_to.set(plan);
    }

    /// Returns true if the run has been stopped and must not start new work.
    pub fn stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Stops the run from starting new work. Work in progress is allowed to finish.
    pub fn stop(&self) {
        if !self.stopped.swap(true, Ordering::Relaxed) {
            let remotes = self.remotes.clone();
            tokio::spawn(async move { remotes.hold().await });
        }
    }

    /// Adds a host or group to the inventory. Returns true if it is new.
    pub(crate) fn add_to_inventory(&self, grown: InventoryAddition) -> bool {
        let new = self.fleet.change_inventory(|inventory| grown.put_into(inventory));
        language::locks::lock(&self.added_to_inventory).push(grown);
        new
    }

    /// Reloads the inventory and reapplies the additions made by tasks.
    pub(crate) fn refresh_inventory(&self) -> Result<()> {
        let reading = inventory::Reading {
            fresh: true,
            ..language::locks::read(&self.fleet.inventory).reading.clone()
        };
        let read = inventory::Inventory::read_deferring(&self.inventory_sources, &reading);
        let mut inventory = read.map_err(|mut errors| Box::new(errors.swap_remove(0)))?;
        let grown = language::locks::lock(&self.added_to_inventory);
        for more in grown.iter() {
            more.put_into(&mut inventory);
        }
        self.fleet.change_inventory(|old| *old = inventory);
        Ok(())
    }

    /// Returns a new request ID, unique within the run.
    pub(crate) fn request_id(&self) -> u64 {
        self.requests.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns which variables the inventory's variables refer to. It is cached until the inventory
    /// changes.
    pub(crate) fn dependencies(&self) -> Arc<Dependencies> {
        let generation = self.fleet.generation();
        let mut known = language::locks::lock(&self.dependencies);
        if let Some((_, found)) = known.as_ref().filter(|(of, _)| *of == generation) {
            return found.clone();
        }
        let found = Arc::new(Dependencies::of(&self.fleet));
        *known = Some((generation, found.clone()));
        found
    }

    /// Returns a unique ID for a background job, in Ansible's format.
    pub(crate) fn job_name(&self) -> String {
        let now =
            std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        format!("j{}{:03}.{}", now.as_micros(), self.request_id() % 1000, std::process::id())
    }

    pub fn warn(&self, warning: Diagnostic) {
        tell(&*self.observer, warning);
    }

    /// Returns true if a boolean keyword is known to be true.
    pub(crate) fn says_yes(&self, node: &Node, scope: &Arc<dyn Scope>) -> bool {
        self.templates
            .value(node, scope)
            .is_ok_and(|value| bool::from_value(&value).unwrap_or(false))
    }

    /// Reports warnings about files that were read since the last call, such as duplicate keys.
    pub(crate) fn warn_of_files(&self) {
        self.compiler.loader.warnings().into_iter().for_each(|warning| self.warn(warning));
        self.templates.take_warnings().into_iter().for_each(|warning| self.warn(warning));
    }

    /// Stops the run because of an input error that was found at runtime.
    pub(crate) fn reject(&self, error: Diagnostic) {
        language::locks::lock(&self.errors).push(error);
        self.stop();
    }
}

/// Sends a diagnostic to the observer as a warning event.
pub(crate) fn tell(observer: &dyn Observer, warning: Diagnostic) {
    observer
        .observe(&Event::Warning { text: warning.to_string(), problem: Some(Arc::new(warning)) });
}

impl InventoryAddition {
    /// Applies this `add_host` or `group_by` to an inventory. Returns true if it added something
    /// new.
    pub(crate) fn put_into(&self, inventory: &mut inventory::Inventory) -> bool {
        match self {
            InventoryAddition::Host(name, groups, vars) => {
                inventory.add_host(name, groups, vars.clone())
            }
            InventoryAddition::Group(host, group, parents) => {
                inventory.add_to_group(host, group, parents)
            }
        }
    }
}

/// Returns the variables of the imports and the play, lowest precedence first.
pub(crate) fn variables_of(used: &PlayUse) -> Vars {
    used.imports
        .iter()
        .chain([&used.play.keywords])
        .rev()
        .flat_map(|k| k.vars.iter().cloned())
        .collect()
}

impl GuardedRun for Run {
    fn drop_stale_host(&self, host: &str) {
        self.progress.leave(host, HostExit::Stale);
    }
}
