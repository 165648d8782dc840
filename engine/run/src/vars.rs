//! The variables of a run: each host's variables, resolved by Ansible's 22 levels of precedence.

mod cache;
mod context;
mod expectations;
pub mod fact_names;
mod facts;
mod guesses;
mod magic;
mod membership;
mod origin;
mod pending;
mod play;
mod playbook_dir;
pub mod prediction;
pub(crate) mod references;
mod scope;
mod task_results;
mod unknown;

use crate::rules::ineffective::forbid_rule;
pub use cache::FactCache;
pub use context::{Context, Section, SectionKind};
use inventory::{Inventory, PlaybookVars, UnreadableVars, Var, merge};
use language::diagnostic::{Diagnostic, Result};
use language::locks::{lock, read, write};
use language::template::Binding;
use language::vault::Vault;
use language::yaml::Node;
pub(crate) use magic::CROSS_HOST_VARIABLES;
pub use magic::NAMES as MAGIC;
pub(crate) use membership::may_name_group;
pub(crate) use origin::Origin;
pub use pending::{ExpectedEffects, ExpectedFacts, PendingView};
pub use play::{PlayHostLists, PlayInstance, RoleInstance, RoleRun};
use playbook::Loader;
use protocol::hash_map::{HashMap, IndexMap};
use protocol::value::{Map, Value};
pub use scope::{HostScope, VariableSources};
use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};
pub use task_results::TaskResults;
pub(crate) use unknown::UncertainNames;
pub use unknown::UncertainVariables;

/// All variables of a run.
pub struct Fleet {
    /// The hosts and groups. `add_host` and `group_by` add more.
    pub inventory: RwLock<Inventory>,
    /// The `group_vars/` and `host_vars/` next to the current playbook.
    pub playbook_vars: RwLock<Arc<PlaybookVars>>,
    /// `-e`.
    pub extra: IndexMap<String, Binding>,
    /// The options exposed as magic variables.
    pub options: Options,
    /// The default login, used if no variable or keyword sets one.
    pub login: Login,
    host_variables: RwLock<HashMap<String, Arc<HostVariables>>>,
    /// Incremented whenever values computed from the inventory become outdated.
    generation: AtomicU64,
    groups: Mutex<Option<Value>>,
    uncertain_membership: RwLock<membership::UncertainMembership>,
    guesses: guesses::Guesses,
    loader: Arc<Loader>,
    /// Cached strings that were found in the user's files.
    user_strings: Mutex<HashSet<String>>,
    /// Counts the changes that may affect any variable.
    change_count: AtomicU64,
    /// How often `set_fact` or `register` has assigned each name.
    assignment_counts: Mutex<HashMap<String, u64>>,
    /// If true, templates that read `vars` produce a warning.
    warns_about_vars: AtomicBool,
    /// The variable files next to the current playbook that could not be read.
    unreadable_playbook_vars: RwLock<UnreadableVars>,
    playbook_files: Mutex<Option<playbook_dir::PlaybookFiles>>,
    /// The variable files next to each playbook, by its directory.
    parsed_files: Mutex<HashMap<std::path::PathBuf, playbook_dir::ParsedFiles>>,
    /// False while every variable file is readable, so that tasks can check without taking locks.
    has_unreadable: AtomicBool,
    /// Set in a plan that predicts an apply, as opposed to Ansible's check mode.
    pub prediction: Option<prediction::Prediction>,
    /// False if templates must be rendered every time (`--lockstep`).
    pub caches_templates: bool,
    executed_lookups: AtomicU64,
}

/// A host's inventory variables, lowest precedence first.
type InventoryLayers = Arc<Vec<Arc<inventory::Vars>>>;

/// The options that playbooks can read.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// `ansible_check_mode`.
    pub check: bool,
    /// `ansible_diff_mode`.
    pub diff: bool,
    /// `ansible_forks`.
    pub forks: usize,
    /// The default `ansible_connection`.
    pub connection: Option<String>,
    /// `ansible_timeout`: the connection timeout in seconds.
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
    /// `hash_behaviour = merge`: dictionaries from different precedence levels are merged.
    pub merge: bool,
    /// `gathering`: which plays gather facts.
    pub gathering: Gathering,
    /// `inject_facts_as_vars = False`: facts are available only through `ansible_facts`.
    pub hides_facts: bool,
    /// The cache that keeps facts between runs.
    pub cache: Option<FactCache>,
}

/// The login from the command line or configuration. It is exposed through variables such as
/// `ansible_user`.
#[derive(Debug, Clone, Default)]
pub struct Login {
    /// The remote user (`-u`).
    pub user: Option<String>,
    /// The private key file (`--private-key`).
    pub key_file: Option<String>,
}

/// Which plays gather facts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Gathering {
    /// All plays, unless they disable it.
    #[default]
    Implicit,
    /// Only plays that enable it.
    Explicit,
    /// Like `implicit`, except for hosts whose facts are known.
    Smart,
}

/// The variables that a run has collected for a host.
#[derive(Default)]
pub struct HostVariables {
    /// The host's inventory name.
    pub name: Arc<str>,
    /// The facts, by their keys in `ansible_facts`.
    pub facts: RwLock<Arc<Map>>,
    /// The facts whose key is the name that they were reported with.
    pub plain: RwLock<BTreeSet<String>>,
    /// The variables set by `set_fact` and `register`.
    pub set: RwLock<Map>,
    /// The unrendered variables from `include_vars`.
    pub included: RwLock<IndexMap<String, Node>>,
    /// In a plan, variables that the host may have.
    pub open: RwLock<UncertainVariables>,
    /// The variables that an argument spec has declared `no_log`.
    pub(crate) no_log_variables: RwLock<BTreeSet<String>>,
    /// The host's cached inventory variables, with the generation that they are valid for.
    layers: RwLock<Option<(u64, InventoryLayers)>>,
}

impl HostVariables {
    fn copy(&self) -> HostVariables {
        HostVariables {
            name: self.name.clone(),
            facts: read(&self.facts).clone().into(),
            plain: read(&self.plain).clone().into(),
            set: read(&self.set).clone().into(),
            included: read(&self.included).clone().into(),
            // Only an apply makes copies, and it has no uncertain variables.
            open: RwLock::default(),
            no_log_variables: read(&self.no_log_variables).clone().into(),
            layers: RwLock::default(),
        }
    }

    /// Stores facts under their short names, and records which have none.
    fn store_facts(&self, facts: &Map) {
        let (mut stored, mut unprefixed) = (write(&self.facts), write(&self.plain));
        let stored = Arc::make_mut(&mut stored);
        for (name, value) in facts {
            let text = name.to_string();
            match facts::short_name(&text) {
                Some(short_name) => {
                    unprefixed.remove(short_name);
                    stored.insert(Value::str(short_name), value.clone());
                }
                None => {
                    unprefixed.insert(text);
                    stored.insert(name.clone(), value.clone());
                }
            }
        }
    }

    /// Returns true if `setup` has reported the host's facts, in this run or to the fact cache.
    pub(crate) fn has_gathered_facts(&self) -> bool {
        read(&self.facts).contains_key("module_setup")
    }

    /// Returns the facts under the names that they were reported with.
    fn facts_by_reported_name(&self) -> Map {
        let unprefixed = read(&self.plain);
        let name = |bare: &Value| match unprefixed.contains(&bare.to_string()) {
            true => bare.clone(),
            false => Value::from(format!("ansible_{bare}")),
        };
        read(&self.facts).iter().map(|(bare, value)| (name(bare), value.clone())).collect()
    }

    /// Returns the fact that a top-level variable such as `ansible_hostname` refers to. Returns
    /// `None` if there is none or facts may not set that name.
    fn fact(&self, name: &str) -> Option<Value> {
        let unprefixed = read(&self.plain);
        let key = facts::short_name(name)
            .filter(|bare| !unprefixed.contains(*bare))
            .or_else(|| unprefixed.contains(name).then_some(name))?;
        // Most names are not facts, and that check is cheaper than the one for restricted names.
        read(&self.facts).get(key).filter(|_| facts::becomes_variable(name)).cloned()
    }
}

impl Fleet {
    /// Creates the variable store, with no facts.
    pub fn new(
        inventory: Inventory,
        extra: IndexMap<String, Binding>,
        options: Options,
        loader: Arc<Loader>,
    ) -> Fleet {
        Fleet {
            loader,
            user_strings: Mutex::default(),
            change_count: AtomicU64::new(0),
            assignment_counts: Mutex::default(),
            has_unreadable: AtomicBool::new(!inventory.unreadable_vars().is_empty()),
            unreadable_playbook_vars: RwLock::default(),
            playbook_files: Mutex::default(),
            parsed_files: Mutex::default(),
            inventory: RwLock::new(inventory),
            playbook_vars: RwLock::default(),
            extra,
            options,
            login: Login::default(),
            host_variables: RwLock::default(),
            generation: AtomicU64::new(0),
            groups: Mutex::default(),
            uncertain_membership: RwLock::default(),
            guesses: guesses::Guesses::default(),
            warns_about_vars: AtomicBool::new(false),
            prediction: None,
            caches_templates: true,
            executed_lookups: AtomicU64::new(0),
        }
    }

    /// Returns how many lookups have run a program or sent a request, which may have changed
    /// anything.
    pub(crate) fn executed_lookup_count(&self) -> u64 {
        self.executed_lookups.load(Ordering::SeqCst)
    }

    /// Enables a warning for templates that read `vars`, which ansible-core is about to remove.
    pub fn enable_vars_deprecation_warning(&self) {
        self.warns_about_vars.store(true, Ordering::Relaxed);
    }

    /// Emits the deprecation warning for a template that reads `vars`, if that warning is enabled.
    pub(crate) fn warn_if_vars_deprecated(&self) {
        if self.warns_about_vars.load(Ordering::Relaxed) {
            self.loader.warn(Diagnostic::input(
                "The internal \"vars\" dictionary is deprecated: ansible-core 2.24 will remove it. Refer to the variable directly",
            ));
        }
    }

    /// Returns the facts and variables collected for a host. On first use, creates them and loads
    /// the fact cache.
    pub fn host_variables(&self, host: &str) -> Arc<HostVariables> {
        if let Some(variables) = read(&self.host_variables).get(host) {
            return variables.clone();
        }
        let variables = HostVariables { name: host.into(), ..HostVariables::default() };
        if let Some(facts) = self.options.cache.as_ref().and_then(|cache| cache.load(host)) {
            variables.store_facts(&facts);
            self.warn_about_restricted_facts(&facts, host);
        }
        write(&self.host_variables)
            .entry(host.to_string())
            .or_insert_with(|| Arc::new(variables))
            .clone()
    }

    /// Returns a host's inventory variables, lowest precedence first.
    pub(crate) fn inventory_layers(&self, host: &HostVariables) -> InventoryLayers {
        // Read this before the inventory, so that a concurrent change results in a new generation.
        let generation = self.generation.load(Ordering::Acquire);
        if let Some((_, cached)) = read(&host.layers)
            .as_ref()
            .filter(|(cached_generation, _)| *cached_generation == generation)
        {
            return cached.clone();
        }
        let playbook_vars = read(&self.playbook_vars).clone();
        let layers =
            Arc::new(read(&self.inventory).variable_layers(&host.name, Some(&playbook_vars)));
        *write(&host.layers) = Some((generation, layers.clone()));
        layers
    }

    /// Returns true if the user wrote this string, in a playbook file or a variable. Any other
    /// string may come from a host and is never evaluated.
    pub fn is_user_written(&self, text: &str, host: Option<&HostVariables>) -> bool {
        if lock(&self.user_strings).contains(text) {
            return true;
        }
        let contains_text = |binding: &Binding| matches!(binding, Binding::Source(node) if node.contains_string(text));
        let is_in_host_vars = || {
            host.is_some_and(|host| {
                self.inventory_layers(host)
                    .iter()
                    .any(|layer| layer.values().map(Var::binding).any(|b| contains_text(&b)))
            })
        };
        let found = self.loader.any_file_contains(text)
            || self.extra.values().any(contains_text)
            || is_in_host_vars();
        if found {
            lock(&self.user_strings).insert(text.to_owned());
        }
        found
    }

    /// Fails if a host needs a file in `group_vars/` or `host_vars/` that could not be read.
    pub(crate) fn check_variable_files(&self, host: &str) -> Result<()> {
        if !self.has_unreadable.load(Ordering::Acquire) {
            return Ok(());
        }
        let (inventory, beside_playbook) =
            (read(&self.inventory), read(&self.unreadable_playbook_vars));
        let error = [inventory.unreadable_vars(), &beside_playbook]
            .into_iter()
            .find_map(|files| files.error_for(host, &inventory));
        error.map_or(Ok(()), |error| Err(Box::new(error.clone())))
    }

    /// Returns the warnings about the current playbook's `group_vars/` and `host_vars/`, without those
    /// that the inventory has because it is in the same directory, or that are about stray files.
    pub(crate) fn playbook_vars_warnings(&self) -> Vec<Diagnostic> {
        let mut warnings = read(&self.playbook_vars).warnings.clone();
        let inventory = read(&self.inventory);
        warnings.retain(|warning| {
            let file = warning.place.as_ref().map(|place| place.source.path());
            !file.is_some_and(|file| inventory.is_stray_variables_file(file))
                && inventory.warnings.iter().all(|other| other.summary != warning.summary)
        });
        warnings
    }

    /// Changes the inventory, and invalidates the values computed from it.
    pub(crate) fn change_inventory<T>(&self, change: impl FnOnce(&mut Inventory) -> T) -> T {
        let mut inventory = write(&self.inventory);
        let had_plugins = inventory.has_vars_plugins();
        let result = change(&mut inventory);
        if had_plugins {
            self.update_playbook_vars(&mut inventory);
        }
        self.has_unreadable.fetch_or(!inventory.unreadable_vars().is_empty(), Ordering::Release);
        drop(inventory);
        self.invalidate_caches();
        result
    }

    /// Returns the `groups` variable: the hosts in each group.
    pub fn groups(&self) -> Value {
        let all =
            || {
                let inventory = read(&self.inventory);
                Value::map(inventory.groups.keys().map(|name| {
                    (name, Value::list(inventory.hosts_of(name).iter().map(Value::str)))
                }))
            };
        lock(&self.groups).get_or_insert_with(all).clone()
    }

    /// Returns a counter that increases whenever the inventory or the playbook's `group_vars/` and
    /// `host_vars/` change.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Returns a version number for cache invalidation that grows whenever a variable of this name
    /// may have changed on any host.
    pub(crate) fn variable_version(&self, name: &str) -> u64 {
        self.change_count.load(Ordering::Acquire)
            + lock(&self.assignment_counts).get(name).copied().unwrap_or_default()
    }

    /// Records that variables have changed.
    fn record_change(&self) {
        self.change_count.fetch_add(1, Ordering::Release);
    }

    fn invalidate_caches(&self) {
        self.record_change();
        self.generation.fetch_add(1, Ordering::Release);
        lock(&self.groups).take();
    }

    /// Stores facts for a host, named with or without `ansible_`, and updates the fact cache except
    /// in a plan.
    pub fn add_facts(&self, host: &str, facts: &Map) {
        let variables = self.host_variables(host);
        variables.store_facts(facts);
        self.record_change();
        self.cache_facts(host, &variables);
    }

    /// Stores the facts that a host has reported, and warns about those that cannot become
    /// variables.
    pub(crate) fn store_reported_facts(&self, host: &str, facts: &Map) {
        self.warn_about_restricted_facts(facts, host);
        self.add_facts(host, facts);
    }

    /// Warns about each fact whose name is restricted and so does not become a variable.
    fn warn_about_restricted_facts(&self, facts: &Map, host: &str) {
        let names =
            facts.keys().map(Value::to_string).filter(|name| !facts::becomes_variable(name));
        names.for_each(|name| self.loader.warn(facts::restricted_fact_warning(&name, host)));
    }

    /// Clears a host's facts, including those in the cache.
    pub fn clear_facts(&self, host: &str) {
        let variables = self.host_variables(host);
        *write(&variables.facts) = Arc::default();
        write(&variables.plain).clear();
        self.record_change();
        self.cache_facts(host, &variables);
    }

    /// Writes a host's facts to the fact cache, if there is one and this is not a plan.
    fn cache_facts(&self, host: &str, variables: &HostVariables) {
        // A plan changes nothing, not even the cache.
        if let Some(cache) =
            self.options.cache.as_ref().filter(|_| !self.options.check && self.prediction.is_none())
        {
            cache.store(host, &variables.facts_by_reported_name());
        }
    }

    /// Stores the variables that `include_vars` read for a host, merging dictionaries if
    /// `hash_behaviour` is `merge`.
    pub(crate) fn add_included_vars(&self, host: &str, vars: IndexMap<String, Node>) {
        let host_variables = self.host_variables(host);
        let mut included = write(&host_variables.included);
        for (name, node) in vars {
            let existing = included.get(&name).filter(|_| self.options.merge);
            let node = existing
                .map_or_else(|| node.clone(), |existing| merge::merge_nodes(existing, &node));
            // A plan may have listed the variable as uncertain, but it is now definitely set.
            write(&host_variables.open).mark_included(&name);
            included.insert(name, node);
        }
        self.record_change();
    }

    /// In a plan, records variables that a host may have. `origin` describes their origin as a
    /// clause: `which … may set`.
    pub(crate) fn add_uncertain_variables(
        &self,
        host: &str,
        names: UncertainNames,
        origin: String,
    ) {
        let variables = self.host_variables(host);
        if let UncertainNames::Set(name) | UncertainNames::Unexpected(name) = &names
            && let Some(value) = write(&variables.set).get_mut(name.as_str())
        {
            // The variable exists either way, but its value is uncertain.
            let label = format!("{name}, {origin}");
            *value = match names {
                UncertainNames::Unexpected(_) => Value::expected(label, value.clone()),
                _ => Value::unknown(label),
            };
        } else {
            write(&variables.open).add(names, origin);
        }
        self.record_change();
    }

    /// Stores a variable from `set_fact` or `register`, and removes it from the host's uncertain
    /// variables (`open`).
    pub fn set_variable(&self, host: &str, name: &str, value: Value) {
        let variables = self.host_variables(host);
        write(&variables.set).insert(Value::str(name), value);
        write(&variables.open).mark_set(name);
        *lock(&self.assignment_counts).entry(name.to_owned()).or_default() += 1;
    }
}

/// Returns the last definition of `name` in `vars`, which is the one that wins.
pub(crate) fn last_definition<'a>(vars: &'a playbook::Vars, name: &str) -> Option<&'a Node> {
    vars.iter().rev().find(|(k, _)| k == name).map(|(_, v)| v)
}

/// Parses one `-e` option: `k=v …`, inline YAML or JSON, or `@file`.
pub fn parse_extra_vars(option: &str, vault: &Vault) -> Result<IndexMap<String, Binding>> {
    let source = match option.strip_prefix('@') {
        Some(path) => {
            let source = language::source::Source::read(path);
            let source = source.map_err(|e| {
                e.note(format!("this variables file was passed with `-e {option}`"))
            })?;
            vault.decrypt_source(source)?
        }
        None => language::source::Source::new("--extra-vars", option),
    };
    let mut vars = IndexMap::default();
    let trimmed = option.trim_start();
    if !option.starts_with('@')
        && !trimmed.starts_with('{')
        && !trimmed.starts_with('[')
        && option.contains('=')
    {
        for (name, node) in playbook::parse_key_values(option, &source)? {
            forbid_rule(&name, node.place())?;
            language::outside::record_variable(&name, node.raw_value());
            vars.insert(name, Binding::Source(node));
        }
        return Ok(vars);
    }
    for node in language::yaml::parse(&source)?.nodes {
        let Some(pairs) = node.as_map() else {
            return Err(Box::new(
                Diagnostic::input(format!(
                    "extra variables must be a dictionary, not {}",
                    language::diagnostic::with_article(node.type_name())
                ))
                .at(node.place())
                .hint("write `-e name=value`, `-e '{\"name\": value}'` or `-e @file.yaml`"),
            ));
        };
        for (key, value) in pairs {
            let name = key.as_str().ok_or_else(|| {
                Diagnostic::input("a variable name must be a string").at(key.place())
            })?;
            forbid_rule(name, key.place())?;
            if !source.is_secret() {
                language::outside::record_variable(name, value.raw_value());
            }
            vars.insert(name.to_string(), Binding::Source(value.clone()));
        }
    }
    Ok(vars)
}
