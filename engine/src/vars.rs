//! The variables of a run: what each host has, and which of Ansible's 22 levels of precedence wins.

mod cache;
mod context;
mod earlier_names;
mod facts;
mod magic;
mod pending;
mod play;
pub(crate) mod prediction;
mod scope;
mod task_results;
mod unknown;

use crate::error::{Diagnostic, Result};
use crate::inventory::merge;
use crate::inventory::{Inventory, PlaybookVars, UnreadableVars, Var};
use crate::playbook::{self, Loader};
use crate::template::Binding;
use crate::vault::Vault;
use crate::yaml::Node;
pub use cache::FactCache;
pub use context::{Context, Part, Section};
pub(crate) use language::locks::{lock, read, write};
pub(crate) use magic::{NAMES as MAGIC, OF_OTHERS};
use modules::fast::{HashMap, IndexMap};
use modules::value::{Map, Value};
pub use pending::{ExpectedEffects, ExpectedFacts, PendingView};
pub use play::{PlayInstance, RoleInstance, RoleRun, VisibleHosts};
pub use scope::{HostScope, Levels};
use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};
pub use task_results::TaskResults;
pub use unknown::{UncertainNames, UncertainVariables};

// Earlier names of these types, for programs that use them.
pub use self::{
    ExpectedEffects as Promise, ExpectedFacts as Facts, HostMemory as Memory, PendingView as Sight, UncertainNames as Names,
    UncertainVariables as Open, VisibleHosts as Shown,
};

/// All variables of a run.
pub struct Fleet {
    /// The hosts and groups. `add_host` and `group_by` add more.
    pub inventory: RwLock<Inventory>,
    /// The `group_vars/` and `host_vars/` beside the current playbook.
    pub playbook_vars: RwLock<Arc<PlaybookVars>>,
    /// `-e`.
    pub extra: IndexMap<String, Binding>,
    /// The options that magic variables show.
    pub options: Options,
    /// Who logs in where neither variables nor keywords say it.
    pub(crate) login: Login,
    memories: RwLock<HashMap<String, Arc<HostMemory>>>,
    /// Counts how often values computed from the inventory became outdated.
    generation: AtomicU64,
    groups: Mutex<Option<Value>>,
    loader: Arc<Loader>,
    /// Texts that were found in files of the user.
    written: Mutex<HashSet<String>>,
    /// Count changes of variables: of any kind, and of single names by tasks.
    changes: AtomicU64,
    set: Mutex<HashMap<String, u64>>,
    /// True if templates that read `vars` give a warning.
    warns_of_vars: AtomicBool,
    /// The variable files beside the current playbook that could not be read.
    unreadable_beside_playbook: RwLock<UnreadableVars>,
    /// False as long as every variable file could be read, so that tasks need not take locks to check.
    has_unreadable: AtomicBool,
    /// Set in a plan that predicts an apply, as opposed to Ansible's check mode.
    pub(crate) prediction: Option<prediction::Prediction>,
    /// False if every template has to be rendered each time (`--lockstep`).
    pub(crate) caches_templates: bool,
    executed_lookups: AtomicU64,
}

/// The variables of a host in the inventory, lowest precedence first.
type Layers = Arc<Vec<Arc<crate::inventory::Vars>>>;

/// The options that playbooks can read.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// `ansible_check_mode`.
    pub check: bool,
    /// `ansible_diff_mode`.
    pub diff: bool,
    /// `ansible_forks`.
    pub forks: usize,
    /// `ansible_connection` if nothing else sets it.
    pub connection: Option<String>,
    /// `ansible_timeout`: how many seconds a host may take to answer.
    pub timeout: u64,
    /// `ansible_verbosity`.
    pub verbosity: u8,
    /// `ansible_run_tags`.
    pub tags: Vec<String>,
    /// `ansible_skip_tags`.
    pub skip_tags: Vec<String>,
    /// The names of secret variables.
    pub sensitive: Vec<String>,
    /// `ansible_limit`.
    pub limit: Option<String>,
    /// `hash_behaviour = merge`: dictionaries of several levels are merged.
    pub merge: bool,
    /// `gathering`: which plays gather facts.
    pub gathering: Gathering,
    /// `inject_facts_as_vars = False`: facts are only in `ansible_facts`.
    pub hides_facts: bool,
    /// The cache that keeps facts between runs.
    pub cache: Option<FactCache>,
}

/// The login that the command line or the configuration gives; variables such as `ansible_user` show it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Login {
    pub(crate) user: Option<String>,
    pub(crate) key_file: Option<String>,
}

/// Which plays gather facts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Gathering {
    /// All plays that do not say otherwise.
    #[default]
    Implicit,
    /// Only plays that ask for it.
    Explicit,
    /// Like `implicit`, except for hosts whose facts are known.
    Smart,
}

/// The variables that a run has collected for a host.
#[derive(Default)]
pub struct HostMemory {
    /// Its name in the inventory.
    pub name: Arc<str>,
    /// The facts, without the prefix `ansible_`.
    pub facts: RwLock<Arc<Map>>,
    /// The facts that were reported without the prefix.
    pub plain: RwLock<BTreeSet<String>>,
    /// The variables of `set_fact` and `register`.
    pub set: RwLock<Map>,
    /// The variables of `include_vars`, as written.
    pub included: RwLock<IndexMap<String, Node>>,
    /// In a plan, variables that the host may have.
    pub open: RwLock<UncertainVariables>,
    /// The variables that an argument spec has declared `no_log`.
    pub(crate) no_log_variables: RwLock<BTreeSet<String>>,
    /// The inventory's variables of the host, with the generation that they belong to.
    layers: RwLock<Option<(u64, Layers)>>,
}

impl HostMemory {
    /// Stores facts without their `ansible_` prefix, and notes which were reported without it.
    fn learn(&self, facts: &Map) {
        let (mut known, mut plain) = (write(&self.facts), write(&self.plain));
        let known = Arc::make_mut(&mut known);
        for (name, value) in facts {
            let text = name.to_string();
            match text.strip_prefix("ansible_") {
                Some(bare) => {
                    plain.remove(bare);
                    known.insert(Value::str(bare), value.clone());
                }
                None => {
                    plain.insert(text);
                    known.insert(name.clone(), value.clone());
                }
            }
        }
    }

    /// The facts with the names that they were reported with.
    fn by_name(&self) -> Map {
        let plain = read(&self.plain);
        let name = |bare: &Value| match plain.contains(&bare.to_string()) {
            true => bare.clone(),
            false => Value::from(format!("ansible_{bare}")),
        };
        read(&self.facts).iter().map(|(bare, value)| (name(bare), value.clone())).collect()
    }

    /// Returns the fact that a top-level variable such as `ansible_hostname` refers to. Returns `None` if there is none or facts may not
    /// set that name.
    fn fact(&self, name: &str) -> Option<Value> {
        let plain = read(&self.plain);
        let key = name.strip_prefix("ansible_").filter(|bare| !plain.contains(*bare)).or_else(|| plain.contains(name).then_some(name))?;
        // Most names are no facts, which is found out sooner than whether they may be.
        read(&self.facts).get(key).filter(|_| facts::counts(name)).cloned()
    }
}

impl Fleet {
    /// Starts without any facts.
    pub fn new(inventory: Inventory, extra: IndexMap<String, Binding>, options: Options, loader: Arc<Loader>) -> Fleet {
        Fleet {
            loader,
            written: Mutex::default(),
            changes: AtomicU64::new(0),
            set: Mutex::default(),
            has_unreadable: AtomicBool::new(!inventory.unreadable().is_empty()),
            unreadable_beside_playbook: RwLock::default(),
            inventory: RwLock::new(inventory),
            playbook_vars: RwLock::default(),
            extra,
            options,
            login: Login::default(),
            memories: RwLock::default(),
            generation: AtomicU64::new(0),
            groups: Mutex::default(),
            warns_of_vars: AtomicBool::new(false),
            prediction: None,
            caches_templates: true,
            executed_lookups: AtomicU64::new(0),
        }
    }

    /// Returns how many lookups have run a program or sent a request, which may have changed anything.
    pub(crate) fn executed_lookups(&self) -> u64 {
        self.executed_lookups.load(Ordering::SeqCst)
    }

    /// From now on, templates that read `vars` give a warning: ansible-core is about to drop it.
    pub(crate) fn warn_of_vars(&self) {
        self.warns_of_vars.store(true, Ordering::Relaxed);
    }

    /// Emits the deprecation warning for a template that reads `vars`, if `warn_of_vars` has turned it on.
    pub(crate) fn note_vars(&self) {
        if self.warns_of_vars.load(Ordering::Relaxed) {
            self.loader.warn(Diagnostic::input(
                "The internal \"vars\" dictionary is deprecated: ansible-core 2.24 will not have it. Name the variable itself",
            ));
        }
    }

    /// Returns the facts and variables collected for a host. On first use, creates them and loads the fact cache.
    pub fn memory(&self, host: &str) -> Arc<HostMemory> {
        if let Some(memory) = read(&self.memories).get(host) {
            return memory.clone();
        }
        let memory = HostMemory { name: host.into(), ..HostMemory::default() };
        if let Some(facts) = self.options.cache.as_ref().and_then(|cache| cache.load(host)) {
            memory.learn(&facts);
            self.warn_of_restricted(&facts, host);
        }
        write(&self.memories).entry(host.to_string()).or_insert_with(|| Arc::new(memory)).clone()
    }

    /// The inventory's variables of a host, lowest precedence first.
    pub fn layers(&self, host: &HostMemory) -> Layers {
        // Read before the inventory, so that a change in between leads to a new generation.
        let generation = self.generation.load(Ordering::Acquire);
        if let Some((_, found)) = read(&host.layers).as_ref().filter(|(known, _)| *known == generation) {
            return found.clone();
        }
        let beside = read(&self.playbook_vars).clone();
        let layers = Arc::new(read(&self.inventory).variables(&host.name, Some(&beside)));
        *write(&host.layers) = Some((generation, layers.clone()));
        layers
    }

    /// Returns true if the user wrote this text, in a file of the playbook or in a variable. Any other text may come from a host, and is
    /// never evaluated.
    pub fn is_written(&self, text: &str, host: Option<&HostMemory>) -> bool {
        if lock(&self.written).contains(text) {
            return true;
        }
        let holds = |binding: &Binding| matches!(binding, Binding::Source(node) if node.holds(text));
        let of_host = || host.is_some_and(|host| self.layers(host).iter().any(|layer| layer.values().map(Var::binding).any(|b| holds(&b))));
        let found = self.loader.has_read(text) || self.extra.values().any(holds) || of_host();
        if found {
            lock(&self.written).insert(text.to_owned());
        }
        found
    }

    /// Fails if a host needs a file in `group_vars/` or `host_vars/` that could not be read.
    pub(crate) fn require_variables(&self, host: &str) -> Result<()> {
        if !self.has_unreadable.load(Ordering::Acquire) {
            return Ok(());
        }
        let (inventory, beside_playbook) = (read(&self.inventory), read(&self.unreadable_beside_playbook));
        let error = [inventory.unreadable(), &beside_playbook].into_iter().find_map(|files| files.error_for(host, &inventory));
        error.map_or(Ok(()), |error| Err(Box::new(error.clone())))
    }

    /// Reads the `group_vars/` and `host_vars/` in a playbook's directory and switches to them. Errors in single files are deferred to
    /// `require_variables`.
    pub(crate) fn enter_playbook_dir(&self, dir: &std::path::Path, vault: &Arc<Vault>) -> Result<()> {
        let (vars, unreadable) = PlaybookVars::read_deferring(dir, vault)?;
        self.has_unreadable.fetch_or(!unreadable.is_empty(), Ordering::Release);
        *write(&self.unreadable_beside_playbook) = unreadable;
        self.enter_playbook(vars);
        Ok(())
    }

    /// Switches to the `group_vars/` and `host_vars/` of another playbook, and invalidates cached values.
    pub fn enter_playbook(&self, beside: PlaybookVars) {
        *write(&self.playbook_vars) = Arc::new(beside);
        self.forget_computed();
    }

    /// Changes the inventory, and forgets what was computed from it.
    pub fn change_inventory<T>(&self, change: impl FnOnce(&mut Inventory) -> T) -> T {
        let mut inventory = write(&self.inventory);
        let out = change(&mut inventory);
        self.has_unreadable.fetch_or(!inventory.unreadable().is_empty(), Ordering::Release);
        drop(inventory);
        self.forget_computed();
        out
    }

    /// The hosts of each group: `groups`.
    pub fn groups(&self) -> Value {
        let all = || {
            let inventory = read(&self.inventory);
            Value::map(inventory.groups.keys().map(|name| (name, Value::list(inventory.hosts_of(name).iter().map(Value::str)))))
        };
        lock(&self.groups).get_or_insert_with(all).clone()
    }

    /// A number that grows whenever the inventory or the variables beside a playbook have changed.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Returns a version number for cache invalidation that grows whenever a variable of this name may have changed on any host.
    pub fn age(&self, name: &str) -> u64 {
        self.changes.load(Ordering::Acquire) + lock(&self.set).get(name).copied().unwrap_or_default()
    }

    /// Notes a change of variables.
    fn changed(&self) {
        self.changes.fetch_add(1, Ordering::Release);
    }

    fn forget_computed(&self) {
        self.changed();
        self.generation.fetch_add(1, Ordering::Release);
        lock(&self.groups).take();
    }

    /// Stores facts for a host, named with or without `ansible_`, and updates the fact cache except in a plan.
    pub fn learn(&self, host: &str, facts: &Map) {
        let memory = self.memory(host);
        memory.learn(facts);
        self.changed();
        self.cache_facts(host, &memory);
    }

    /// Remembers facts that a host has reported, and warns of those that do not count as variables.
    pub fn hear(&self, host: &str, facts: &Map) {
        self.warn_of_restricted(facts, host);
        self.learn(host, facts);
    }

    /// Warns of each fact whose name is restricted, and so does not become a variable.
    fn warn_of_restricted(&self, facts: &Map, host: &str) {
        let names = facts.keys().map(Value::to_string).filter(|name| !facts::counts(name));
        names.for_each(|name| self.loader.warn(facts::left_out(&name, host)));
    }

    /// Forgets the facts of a host, also in the cache.
    pub fn forget(&self, host: &str) {
        let memory = self.memory(host);
        *write(&memory.facts) = Arc::default();
        write(&memory.plain).clear();
        self.changed();
        self.cache_facts(host, &memory);
    }

    /// Writes a host's facts to the fact cache, if there is one and this is not a plan.
    fn cache_facts(&self, host: &str, memory: &HostMemory) {
        // A plan changes nothing, not even the cache.
        if let Some(cache) = self.options.cache.as_ref().filter(|_| !self.options.check && self.prediction.is_none()) {
            cache.store(host, &memory.by_name());
        }
    }

    /// Stores the variables that `include_vars` read for a host, merging dictionaries if `hash_behaviour` is `merge`.
    pub fn include(&self, host: &str, vars: IndexMap<String, Node>) {
        let memory = self.memory(host);
        let mut known = write(&memory.included);
        for (name, node) in vars {
            let below = known.get(&name).filter(|_| self.options.merge);
            let node = below.map_or_else(|| node.clone(), |below| merge::nodes(below, &node));
            write(&memory.open).was_included(&name);
            known.insert(name, node);
        }
        self.changed();
    }

    /// In a plan, notes variables that a host may have. `whence` is their origin as a clause: `which … may set`.
    pub fn add_uncertain(&self, host: &str, names: UncertainNames, whence: String) {
        let memory = self.memory(host);
        if let UncertainNames::Set(name) = &names
            && let Some(known) = write(&memory.set).get_mut(name.as_str())
        {
            // The variable exists in any case, but its value is uncertain.
            *known = Value::unknown(format!("{name}, {whence}"));
        } else {
            write(&memory.open).add(names, whence);
        }
        self.changed();
    }

    /// Remembers a variable of `set_fact` or `register`.
    pub fn remember(&self, host: &str, name: &str, value: Value) {
        let memory = self.memory(host);
        write(&memory.set).insert(Value::str(name), value);
        write(&memory.open).was_set(name);
        *lock(&self.set).entry(name.to_owned()).or_default() += 1;
    }
}

/// Returns the last definition of `name` in `vars`, which is the one that wins.
pub(crate) fn last<'a>(vars: &'a playbook::Vars, name: &str) -> Option<&'a Node> {
    vars.iter().rev().find(|(k, _)| k == name).map(|(_, v)| v)
}

/// Reads one `-e` option: `k=v …`, inline YAML or JSON, or `@file`.
pub fn extra_vars(option: &str, vault: &Vault) -> Result<IndexMap<String, Binding>> {
    let source = match option.strip_prefix('@') {
        Some(path) => {
            let source = crate::source::Source::read(path);
            let source = source.map_err(|e| e.note(format!("its variables are asked for by `-e {option}`")))?;
            vault.plain(source)?
        }
        None => crate::source::Source::new("--extra-vars", option),
    };
    let mut vars = IndexMap::default();
    let trimmed = option.trim_start();
    if !option.starts_with('@') && !trimmed.starts_with('{') && !trimmed.starts_with('[') && option.contains('=') {
        for (name, node) in playbook::key_values(option, &source)? {
            vars.insert(name, Binding::Source(node));
        }
        return Ok(vars);
    }
    for node in crate::yaml::parse(&source)?.nodes {
        let Some(pairs) = node.as_map() else {
            return Err(Box::new(
                Diagnostic::input(format!("extra variables must be a dictionary, not {}", crate::error::with_article(node.type_name())))
                    .at(node.place())
                    .hint("write `-e name=value`, `-e '{\"name\": value}'` or `-e @file.yaml`"),
            ));
        };
        for (key, value) in pairs {
            let name = key.as_str().ok_or_else(|| Diagnostic::input("a variable's name must be text").at(key.place()))?;
            vars.insert(name.to_string(), Binding::Source(value.clone()));
        }
    }
    Ok(vars)
}
