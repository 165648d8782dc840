//! Inventories: hosts, groups, their variables, and host patterns.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod builder;
mod export;
mod files;
mod formats;
mod host_names;
pub mod merge;
mod options;
pub mod origins;
mod pattern;
mod plugins;
mod show;
mod sources;
mod unreadable;
mod vars_plugins;

pub use export::Format;
use files::VarsDirs;
pub use formats::substitute_hosts::{PLACEHOLDER_SOURCE, SubstituteHosts};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use language::template::Binding;
use language::vault::Vault;
use language::yaml::{Data, Node};
use machines::Cluster;
use origins::{InlineDefinitions, LayerKind};
use protocol::value::Value;
pub use show::View;
pub use sources::is_host_list;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
pub use unreadable::UnreadableVars;

/// Names for the controller. They can be used as hosts even if the inventory does not list them.
pub const LOCALHOST_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

/// The default precedence of group variables, lowest first. It covers variables in inventories, and
/// in `group_vars/` next to inventories and playbooks.
pub(crate) const PRECEDENCE: [&str; 6] = [
    "all_inventory",
    "groups_inventory",
    "all_plugins_inventory",
    "all_plugins_play",
    "groups_plugins_inventory",
    "groups_plugins_play",
];

/// A variable of a host or group.
#[derive(Debug, Clone)]
pub enum Var {
    /// Written by the user. Its templates are rendered when it is used.
    Source(Node),
    /// Data from a script, `add_host` or the engine itself. It is never rendered.
    Data(Value),
}

impl Var {
    /// Returns the variable's binding for templates.
    pub fn binding(&self) -> Binding {
        match self {
            Var::Source(node) => Binding::Source(node.clone()),
            Var::Data(value) => Binding::Value(value.clone()),
        }
    }

    /// Returns the unrendered value.
    pub fn raw(&self) -> Value {
        match self {
            Var::Source(node) => node.raw_value(),
            Var::Data(value) => value.clone(),
        }
    }
}

/// Variables by name. The last value wins.
pub type Vars = protocol::hash_map::IndexMap<String, Var>;

/// The hosts and groups. The groups `all` and `ungrouped` always exist.
#[derive(Debug, Clone)]
pub struct Inventory {
    /// Hosts in the order of their first mention.
    pub hosts: IndexMap<String, Host>,
    /// Groups in the order of their first mention, `all` and `ungrouped` first.
    pub groups: IndexMap<String, Group>,
    /// The inventory files and directories that it was read from.
    pub sources: Vec<PathBuf>,
    /// Warnings produced while reading.
    pub warnings: Vec<Diagnostic>,
    /// The options that it was read with.
    pub reading: ReadOptions,
    /// The `group_vars/` and `host_vars/` next to the sources, for groups and hosts that tasks add
    /// later.
    vars_dirs: Vec<VarsDirs>,
    /// The variables next to the playbook, used when the inventory is only displayed.
    playbook_vars: Arc<PlaybookVars>,
    plugin_results: vars_plugins::PluginResults,
    /// The variable files that could not be read.
    unreadable_vars: UnreadableVars,
    /// The virtual machines that the sources declare.
    clusters: Vec<Arc<Cluster>>,
    /// Every definition in the sources. Only `engine explain` records them.
    inline_definitions: Option<Arc<InlineDefinitions>>,
    /// Derived from `groups`, and cleared whenever they change.
    hierarchy: OnceLock<GroupHierarchy>,
}

/// Options for reading inventories, from the command line and `ansible.cfg`.
#[derive(Debug, Clone, Default)]
pub struct ReadOptions {
    /// Decrypts files.
    pub vault: Arc<Vault>,
    /// `hash_behaviour = merge`: dictionaries from several sources are merged.
    pub merge: bool,
    /// Extra variables, for inventory plugins that use them.
    pub extra: Arc<protocol::value::Map>,
    /// True if an unreadable source is only a warning, as in Ansible.
    pub lenient: bool,
    /// `any_unparsed_is_failed`: every source must be readable.
    pub needs_all: bool,
    /// `unparsed_is_failed`: at least one source must be readable.
    pub needs_one: bool,
    /// `precedence`: the precedence of group variables, lowest first. Empty for the default order.
    pub precedence: Vec<String>,
    /// `host_pattern_mismatch`: how to handle patterns that match nothing.
    pub unmatched: Unmatched,
    /// `ignore_extensions`: the file extensions to skip in inventory directories. `None` uses the
    /// defaults.
    pub ignored_endings: Option<Vec<String>>,
    /// `ignore_patterns`: regular expressions for file names to skip in inventory directories.
    pub ignored_names: Vec<String>,
    /// `enable_plugins`: the scripts and plugins that may run, as `script`, `auto` or plugin names.
    /// Empty allows all.
    pub enabled: Vec<String>,
    /// `force_valid_group_names`: how to handle group names that are not valid variable names.
    pub group_names: GroupNames,
    /// Default inventory plugin options, used if a file does not set them: the cache options and
    /// `use_extra_vars`.
    pub plugin_options: Arc<HashMap<String, Value>>,
    /// If true, plugins query their services even if a cached response exists.
    pub fresh: bool,
}

/// How to handle group names with characters other than letters, digits and underscores.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum GroupNames {
    /// Keep the name unchanged.
    #[default]
    Kept,
    /// Replace each invalid character with an underscore, and warn.
    Changed,
    /// Replace each invalid character with an underscore, without warning.
    ChangedSilently,
}

/// How to handle a pattern that matches nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Unmatched {
    /// Print a warning.
    #[default]
    Warned,
    /// Fail with an error.
    Refused,
    /// Ignore it silently.
    Ignored,
}

/// One host.
#[derive(Debug, Clone, Default)]
pub struct Host {
    /// Variables from the inventory itself.
    pub vars: Arc<Vars>,
    /// Variables from `host_vars/` next to the inventory.
    pub files: Arc<Vars>,
    /// The groups that list the host directly, in order, excluding `all`.
    pub groups: IndexSet<String>,
    /// The source that mentioned it first, or `None` for hosts that tasks add.
    pub source: Option<PathBuf>,
}

/// One group.
#[derive(Debug, Clone)]
pub struct Group {
    /// The hosts that the group lists directly.
    pub hosts: IndexSet<String>,
    /// Its child groups.
    pub children: IndexSet<String>,
    /// Variables from the inventory itself.
    pub vars: Arc<Vars>,
    /// Variables from `group_vars/` next to the inventory.
    pub files: Arc<Vars>,
    /// `ansible_group_priority`, which defaults to 1.
    pub priority: i64,
}

impl Default for Group {
    fn default() -> Group {
        Group {
            hosts: IndexSet::new(),
            children: IndexSet::new(),
            vars: Arc::default(),
            files: Arc::default(),
            priority: 1,
        }
    }
}

impl Default for Inventory {
    /// An inventory with no hosts and only the groups `all` and `ungrouped`.
    fn default() -> Inventory {
        let all = Group { children: IndexSet::from(["ungrouped".to_owned()]), ..Group::default() };
        Inventory {
            hosts: IndexMap::new(),
            groups: IndexMap::from([
                ("all".to_owned(), all),
                ("ungrouped".to_owned(), Group::default()),
            ]),
            sources: Vec::new(),
            warnings: Vec::new(),
            reading: ReadOptions::default(),
            vars_dirs: Vec::new(),
            playbook_vars: Arc::default(),
            unreadable_vars: UnreadableVars::default(),
            plugin_results: vars_plugins::PluginResults::default(),
            clusters: Vec::new(),
            inline_definitions: None,
            hierarchy: OnceLock::new(),
        }
    }
}

/// The parents of each group.
#[derive(Debug, Clone, Default)]
struct GroupHierarchy {
    parents: HashMap<String, Vec<String>>,
    /// The longest distance from `all`.
    depth: HashMap<String, usize>,
}

impl GroupHierarchy {
    fn of(groups: &IndexMap<String, Group>) -> GroupHierarchy {
        let mut hierarchy = GroupHierarchy::default();
        let mut pending_parents: HashMap<&str, usize> = HashMap::new();
        for (name, group) in groups {
            for child in &group.children {
                hierarchy.parents.entry(child.clone()).or_default().push(name.clone());
                *pending_parents.entry(child).or_default() += 1;
            }
        }
        // Visit a group after all of its parents, so that its depth is final before it is
        // propagated.
        let mut ready: Vec<&str> = groups
            .keys()
            .map(String::as_str)
            .filter(|g| !pending_parents.contains_key(g))
            .collect();
        while let Some(name) = ready.pop() {
            let depth = *hierarchy.depth.entry(name.to_owned()).or_default();
            for child in groups.get(name).into_iter().flat_map(|g| &g.children) {
                let child_depth = hierarchy.depth.entry(child.clone()).or_default();
                *child_depth = (*child_depth).max(depth + 1);
                if let Some(remaining) = pending_parents.get_mut(child.as_str()) {
                    *remaining -= 1;
                    if *remaining == 0 {
                        ready.push(child);
                    }
                }
            }
        }
        hierarchy
    }
}

impl Inventory {
    /// Returns the virtual machines that the sources declare, one cluster for each file.
    pub fn clusters(&self) -> &[Arc<Cluster>] {
        &self.clusters
    }

    /// Reads and merges inventory sources (`-i`) in order: YAML or INI files, directories,
    /// executable scripts, Vagrantfiles and comma-separated lists (`a,b,`). With no sources, only
    /// the implicit `localhost` is available.
    pub fn read(sources: &[String]) -> Result<Inventory, Vec<Diagnostic>> {
        Inventory::read_with(sources, &ReadOptions::default())
    }

    /// Like [`Inventory::read`], with settings and passwords.
    ///
    /// # Errors
    /// As for [`Inventory::read`].
    pub fn read_with(
        sources: &[String],
        read_options: &ReadOptions,
    ) -> Result<Inventory, Vec<Diagnostic>> {
        let inventory = Inventory::read_deferring_var_errors(sources, read_options)?;
        if inventory.unreadable_vars.is_empty() {
            Ok(inventory)
        } else {
            Err(inventory.unreadable_vars.into_errors())
        }
    }

    fn hierarchy(&self) -> &GroupHierarchy {
        self.hierarchy.get_or_init(|| GroupHierarchy::of(&self.groups))
    }

    /// Returns all groups of a host, including ancestors but not `all`, sorted by name as in
    /// `group_names`.
    pub fn groups_of(&self, host: &str) -> Vec<String> {
        let Some(host) = self.hosts.get(host) else { return Vec::new() };
        let mut ancestors: IndexSet<&str> = host.groups.iter().map(String::as_str).collect();
        let mut next = 0;
        while let Some(name) = ancestors.get_index(next).copied() {
            ancestors.extend(
                self.hierarchy().parents.get(name).into_iter().flatten().map(String::as_str),
            );
            next += 1;
        }
        let mut names: Vec<String> =
            ancestors.into_iter().filter(|g| *g != "all").map(str::to_owned).collect();
        names.sort();
        names
    }

    /// Returns the hosts of a group and its descendants, breadth first.
    pub fn hosts_of(&self, group: &str) -> Vec<String> {
        let Some((group, _)) = self.groups.get_key_value(group) else { return Vec::new() };
        let mut groups: IndexSet<&str> = IndexSet::from([group.as_str()]);
        let mut hosts: IndexSet<&str> = IndexSet::new();
        let mut next = 0;
        while let Some(name) = groups.get_index(next).copied() {
            if let Some(group) = self.groups.get(name) {
                groups.extend(group.children.iter().map(String::as_str));
                hosts.extend(group.hosts.iter().map(String::as_str));
            }
            next += 1;
        }
        hosts.into_iter().map(str::to_owned).collect()
    }

    /// Returns a host's variable layers in Ansible's order of precedence, lowest first: inline
    /// `all`, inline groups (by depth, priority and name), `all` files, group files, inline host,
    /// host files. The `group_vars` and `host_vars` in `playbook_vars`, if given, follow those next
    /// to the inventory at each level.
    pub fn variable_layers(
        &self,
        host: &str,
        playbook_vars: Option<&PlaybookVars>,
    ) -> Vec<Arc<Vars>> {
        let mut layers = Vec::new();
        self.visit_layers(host, playbook_vars, |_, _, vars| layers.push(vars.clone()));
        layers
    }

    /// Returns the names of the variables of the selected groups, including groups that only have files.
    pub fn group_variable_names(&self, is_selected: impl Fn(&String) -> bool) -> Vec<String> {
        let groups = self.groups.iter().filter(|(name, _)| is_selected(name));
        let mut names: Vec<String> = groups
            .flat_map(|(_, group)| group.vars.keys().chain(group.files.keys()))
            .cloned()
            .collect();
        for directories in &self.vars_dirs {
            let new = directories
                .group_names()
                .filter(|name| !self.groups.contains_key(*name) && is_selected(name));
            // An unreadable file is reported if a host joins its group.
            let layers =
                new.filter_map(|name| directories.read_group_vars(name, &mut Vec::new()).ok());
            names.extend(layers.flat_map(Vars::into_keys));
        }
        names
    }

    /// Calls `visit` with the kind, the group and the variables of each of a host's layers that is
    /// not empty, lowest precedence first.
    fn visit_layers(
        &self,
        host: &str,
        playbook_vars: Option<&PlaybookVars>,
        mut visit: impl FnMut(LayerKind, Option<&str>, &Arc<Vars>),
    ) {
        let depth = |name: &String| self.hierarchy().depth.get(name).copied().unwrap_or_default();
        let mut groups: Vec<(&String, &Group)> =
            self.groups_of(host).iter().filter_map(|g| self.groups.get_key_value(g)).collect();
        groups.sort_by_cached_key(|(name, group)| (depth(name), group.priority, (*name).clone()));
        let all = self.groups.get_key_value("all");

        let mut add = |kind: LayerKind, group: Option<&str>, vars: Option<&Arc<Vars>>| {
            if let Some(vars) = vars.filter(|vars| !vars.is_empty()) {
                visit(kind, group, vars);
            }
        };
        let mut add_level = |level: &str| {
            let (members, kind) = match level {
                "all_inventory" => (all.as_slice(), LayerKind::Inline),
                "groups_inventory" => (groups.as_slice(), LayerKind::Inline),
                "all_plugins_inventory" => (all.as_slice(), LayerKind::BesideInventory),
                "groups_plugins_inventory" => (groups.as_slice(), LayerKind::BesideInventory),
                "all_plugins_play" => (all.as_slice(), LayerKind::BesidePlaybook),
                "groups_plugins_play" => (groups.as_slice(), LayerKind::BesidePlaybook),
                _ => return,
            };
            for &(name, group) in members {
                let vars = match kind {
                    LayerKind::Inline => Some(&group.vars),
                    LayerKind::BesideInventory => Some(&group.files),
                    LayerKind::BesidePlaybook => playbook_vars.and_then(|p| p.groups.get(name)),
                };
                add(kind, Some(name.as_str()), vars);
            }
        };
        match self.reading.precedence.as_slice() {
            [] => PRECEDENCE.iter().for_each(|level| add_level(level)),
            configured => configured.iter().for_each(|level| add_level(level)),
        }
        match self.hosts.get(host) {
            Some(host) => {
                add(LayerKind::Inline, None, Some(&host.vars));
                add(LayerKind::BesideInventory, None, Some(&host.files));
            }
            None if LOCALHOST_NAMES.contains(&host) => {
                add(LayerKind::Inline, None, Some(&Arc::new(implicit_localhost_vars())));
                // Errors were recorded when the inventory was read.
                for vars in self
                    .vars_dirs
                    .iter()
                    .filter_map(|f| f.read_host_vars(host, &mut Vec::new()).ok())
                {
                    add(LayerKind::BesideInventory, None, Some(&Arc::new(vars)));
                }
                add(LayerKind::BesideInventory, None, self.plugin_results.localhost.get(host));
            }
            None => {}
        }
        add(LayerKind::BesidePlaybook, None, playbook_vars.and_then(|p| p.hosts.get(host)));
    }

    /// Adds a host with its groups and variables, for `add_host`. Returns true if anything changed.
    pub fn add_host(&mut self, name: &str, groups: &[String], vars: Vars) -> bool {
        let mut changed = !self.hosts.contains_key(name);
        if changed {
            let files = self.read_vars_of_added(|directories, warnings| {
                directories.read_host_vars(name, warnings)
            });
            let files = files
                .map_err(|error| self.unreadable_vars.hosts.insert(name.to_owned(), *error))
                .unwrap_or_default();
            self.hosts.insert(name.to_owned(), Host { files: Arc::new(files), ..Host::default() });
        }
        for group in groups {
            changed |= self.add_to_group(name, group, &[]);
        }
        if self.hosts.get(name).is_some_and(|h| h.groups.is_empty()) {
            changed |= self.add_to_group(name, "ungrouped", &[]);
        }
        if let Some(host) = self.hosts.get_mut(name) {
            for (key, var) in vars {
                changed |= host.vars.get(&key).is_none_or(|old| old.raw() != var.raw());
                Arc::make_mut(&mut host.vars).insert(key, var);
            }
        }
        changed
    }

    /// Adds a host to a group, for `group_by`. Returns true if it was not already a member.
    pub fn add_to_group(&mut self, host: &str, group: &str, parents: &[String]) -> bool {
        self.ensure_group(group);
        for parent in parents {
            self.ensure_group(parent);
            // Skip a link that would create a cycle.
            if !self.contains_group(group, parent) {
                self.link_child_group(parent, group);
            }
        }
        if group != "all" && !self.contains_group("all", group) {
            self.link_child_group("all", group);
        }
        let Some(entry) = self.hosts.get_mut(host) else { return false };
        if group != "all" {
            entry.groups.insert(group.to_owned());
        }
        if group != "all"
            && group != "ungrouped"
            && entry.groups.shift_remove("ungrouped")
            && let Some(ungrouped) = self.groups.get_mut("ungrouped")
        {
            ungrouped.hosts.shift_remove(host);
        }
        self.groups.get_mut(group).is_some_and(|g| g.hosts.insert(host.to_owned()))
    }

    fn ensure_group(&mut self, name: &str) {
        if !self.groups.contains_key(name) {
            let files = self.read_vars_of_added(|directories, warnings| {
                directories.read_group_vars(name, warnings)
            });
            let files = files
                .map_err(|error| self.unreadable_vars.groups.insert(name.to_owned(), *error))
                .unwrap_or_default();
            self.groups
                .insert(name.to_owned(), Group { files: Arc::new(files), ..Group::default() });
            self.hierarchy.take();
        }
    }

    /// Makes `child` a child group of `parent`, without checking for cycles.
    fn link_child_group(&mut self, parent: &str, child: &str) {
        if let Some(group) = self.groups.get_mut(parent)
            && group.children.insert(child.to_owned())
        {
            self.hierarchy.take();
        }
    }

    /// Returns true if `inner` is `outer` or one of its descendants.
    fn contains_group(&self, outer: &str, inner: &str) -> bool {
        let mut descendants: IndexSet<&str> = IndexSet::from([outer]);
        let mut next = 0;
        while let Some(name) = descendants.get_index(next).copied() {
            if name == inner {
                return true;
            }
            descendants.extend(
                self.groups.get(name).into_iter().flat_map(|g| &g.children).map(String::as_str),
            );
            next += 1;
        }
        false
    }

    /// Reads the variables of a host or group that a task adds.
    fn read_vars_of_added(
        &mut self,
        read: impl Fn(&VarsDirs, &mut Vec<Diagnostic>) -> Result<Vars>,
    ) -> Result<Vars> {
        let mut vars = Vars::default();
        for directories in &self.vars_dirs {
            vars.extend(read(directories, &mut self.warnings)?);
        }
        Ok(vars)
    }
}

/// The `group_vars/` and `host_vars/` next to a playbook.
#[derive(Debug, Clone, Default)]
pub struct PlaybookVars {
    /// Variables by group.
    pub groups: IndexMap<String, Arc<Vars>>,
    /// Variables by host.
    pub hosts: IndexMap<String, Arc<Vars>>,
    /// Warnings produced while reading.
    pub warnings: Vec<Diagnostic>,
}

impl PlaybookVars {
    /// Reads the variable files next to a playbook.
    pub fn read(playbook_dir: &Path, vault: &Arc<Vault>) -> Result<PlaybookVars> {
        let (vars, unreadable) = PlaybookVars::read_deferring_var_errors(playbook_dir, vault)?;
        unreadable.into_errors().into_iter().next().map_or(Ok(vars), |error| Err(Box::new(error)))
    }
}

impl Inventory {
    /// Returns the variables in the `group_vars/` files that belong to no group, by the files' name.
    /// Files that cannot be read are left out.
    pub fn unused_group_vars(&self, playbook_vars: &PlaybookVars) -> Vec<(String, Vars)> {
        let is_unused = |name: &&String| !self.groups.contains_key(*name);
        let mut unused = Vec::new();
        for directories in &self.vars_dirs {
            for name in directories.group_names().filter(is_unused) {
                let vars = directories.read_group_vars(name, &mut Vec::new());
                unused.extend(vars.ok().map(|vars| (name.clone(), vars)));
            }
        }
        let beside_playbook = playbook_vars.groups.iter().filter(|(name, _)| is_unused(name));
        unused.extend(beside_playbook.map(|(name, vars)| (name.clone(), Vars::clone(vars))));
        unused
    }
}

/// Returns the variables of the implicit localhost: the local connection and Python interpreter.
fn implicit_localhost_vars() -> Vars {
    let mut vars =
        Vars::from_iter([("ansible_connection".to_owned(), Var::Data(Value::str("local")))]);
    vars.extend(
        controller_python_path()
            .map(|path| ("ansible_python_interpreter".to_owned(), Var::Data(Value::from(path)))),
    );
    vars
}

/// Returns the source location of a user-written variable.
fn variable_location(var: &Var) -> Option<&SourceLocation> {
    match var {
        Var::Source(node) => Some(node.place()),
        Var::Data(_) => None,
    }
}

/// Returns the value of a variable as an integer, also if it is quoted.
fn as_integer(var: &Var) -> Option<i64> {
    match var {
        Var::Source(node) => match node.data() {
            Data::Int(i) => Some(*i),
            Data::Str(text) => text.trim().parse().ok(),
            _ => None,
        },
        Var::Data(value) => value.as_int().or_else(|| value.as_str()?.trim().parse().ok()),
    }
}

/// Returns the path of the controller's `python3` in `$PATH`, for commands in playbooks. The engine
/// itself does not need it.
pub fn controller_python_path() -> Option<String> {
    let directories = std::env::var_os("PATH")?;
    let found = std::env::split_paths(&directories)
        .map(|directory| directory.join("python3"))
        .find(|path| path.is_file())?;
    Some(found.display().to_string())
}

#[cfg(test)]
mod tests;
