//! Builds an inventory as its sources are read. The parsers of all formats write to the builder.

use super::origins::{Definition, Owner};
use super::{
    Group, GroupNames, Host, Inventory, ReadOptions, Var, Vars, as_integer, host_names,
    variable_location,
};
use language::diagnostic::Diagnostic;
use language::source::SourceLocation;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Sets a variable. With `merge`, dictionaries are merged.
fn set_variable(vars: &mut Vars, name: &str, var: Var, merge: bool) {
    match merge {
        true => super::merge::insert(vars, name.to_owned(), var),
        false => {
            vars.insert(name.to_owned(), var);
        }
    }
}

/// Sets all variables of `new_vars` in `vars`. With `merge`, dictionaries are merged.
fn set_variables(vars: &mut Arc<Vars>, new_vars: Vars, merge: bool) {
    if !new_vars.is_empty() {
        let vars = Arc::make_mut(vars);
        new_vars.into_iter().for_each(|(name, var)| set_variable(vars, &name, var, merge));
    }
}

/// Variables that are passed as arguments to `ssh`.
const SSH_ARGUMENT_VARS: [&str; 4] =
    ["ansible_host", "ansible_ssh_host", "ansible_user", "ansible_ssh_user"];

/// The inventory and errors accumulated so far.
#[derive(Default)]
pub(super) struct InventoryBuilder {
    pub(super) inventory: Inventory,
    pub(super) errors: Vec<Diagnostic>,
    /// Settings and passwords.
    pub(super) options: ReadOptions,
    /// The source being read.
    pub(super) source: Option<PathBuf>,
}

impl InventoryBuilder {
    /// Records an input error at `location` without stopping.
    pub(super) fn record_error(&mut self, location: &SourceLocation, summary: impl Into<String>) {
        self.errors.push(Diagnostic::input(summary).at(location));
    }

    pub(super) fn warn(&mut self, warning: Diagnostic) {
        self.inventory.warnings.push(warning);
    }

    /// Returns the group of this name, creating it if it does not exist.
    pub(super) fn ensure_group(&mut self, name: &str) -> &mut Group {
        self.inventory.hierarchy.take();
        let name = self.group_name(name);
        self.inventory.groups.entry(name).or_default()
    }

    /// Returns a group's name, with invalid characters replaced by `_` if `force_valid_group_names`
    /// requires it.
    fn group_name(&mut self, original: &str) -> String {
        if self.options.group_names == GroupNames::Kept {
            return original.to_owned();
        }
        let is_valid =
            |index: usize, c: char| c == '_' || c.is_alphabetic() || index > 0 && c.is_numeric();
        let name: String = original
            .chars()
            .enumerate()
            .map(|(index, c)| if is_valid(index, c) { c } else { '_' })
            .collect();
        if name != original
            && self.options.group_names == GroupNames::Changed
            && !self.inventory.groups.contains_key(&name)
        {
            self.warn(Diagnostic::input(format!(
                "the group `{original}` is renamed to `{name}` because of `force_valid_group_names`"
            )));
        }
        name
    }

    /// Fails if `enable_plugins` does not allow a script or plugin. `names` are the names under
    /// which it may be listed.
    pub(super) fn check_plugin_enabled(
        &self,
        names: &[&str],
        path: &Path,
    ) -> language::diagnostic::Result<()> {
        let enabled = &self.options.enabled;
        if enabled.is_empty() || enabled.iter().any(|name| names.contains(&name.as_str())) {
            return Ok(());
        }
        let error = Diagnostic::input(format!(
            "`{}` is not read: `enable_plugins` does not list `{}`",
            path.display(),
            names.join("` or `")
        ));
        Err(Box::new(
            error.hint("add it to `enable_plugins` in the section `inventory` of `ansible.cfg`"),
        ))
    }

    /// Adds a child group to a parent. A cycle is an error.
    pub(super) fn add_child(&mut self, parent: &str, child: &str, location: &SourceLocation) {
        let (parent, child) = (&*self.group_name(parent), &*self.group_name(child));
        self.ensure_group(child);
        self.ensure_group(parent);
        if self.inventory.contains_group(child, parent) {
            let error =
                Diagnostic::input(format!("group `{child}` would contain itself")).at(location);
            self.errors.push(error.label(format!("`{parent}` is already within `{child}`")));
            return;
        }
        self.inventory.link_child_group(parent, child);
    }

    /// Adds a host to a group. The name must already be validated or come from
    /// [`host_names::expand`].
    pub(super) fn add_host(&mut self, name: &str, group: &str) {
        let group = &*self.group_name(group);
        let source = &self.source;
        let host = self
            .inventory
            .hosts
            .entry(name.to_owned())
            .or_insert_with(|| Host { source: source.clone(), ..Host::default() });
        if group != "all" {
            host.groups.insert(group.to_owned());
        }
        self.ensure_group(group).hosts.insert(name.to_owned());
    }

    /// Adds the hosts in a range such as `web[1:3]`, with their port, and returns their names.
    pub(super) fn add_host_range(
        &mut self,
        host_pattern: &str,
        group: &str,
        location: &SourceLocation,
    ) -> Vec<String> {
        let (names, port) = match host_names::expand(host_pattern) {
            Ok(expanded) => expanded,
            Err(reason) => {
                let error = Diagnostic::input(format!(
                    "`{}` is not a valid host name",
                    host_pattern.escape_debug()
                ))
                .at(location)
                .label(reason);
                self.errors.push(error);
                return Vec::new();
            }
        };
        for name in &names {
            self.add_host(name, group);
            if let Some(port) = port {
                let node = language::yaml::Node::new(
                    location.clone(),
                    language::yaml::Data::Int(port.into()),
                );
                self.set_host_var(name, "ansible_port", Var::Source(node));
            }
        }
        names
    }

    /// Sets a host variable. Does nothing for an unknown host.
    pub(super) fn set_host_var(&mut self, host: &str, name: &str, var: Var) {
        self.reject_ssh_option(name, &var);
        self.record_definition(|_| Owner::Host(host.to_owned()), name, &var);
        let merge = self.options.merge;
        if let Some(host) = self.inventory.hosts.get_mut(host) {
            set_variable(Arc::make_mut(&mut host.vars), name, var, merge);
        }
    }

    /// Sets a group variable, creating the group if needed. `ansible_group_priority` sets the
    /// group's priority instead.
    pub(super) fn set_group_var(&mut self, group: &str, name: &str, var: Var) {
        self.reject_ssh_option(name, &var);
        if name != "ansible_group_priority" {
            let merge = self.options.merge;
            set_variable(
                Arc::make_mut(&mut self.ensure_group(group).vars),
                name,
                var.clone(),
                merge,
            );
            self.record_definition(|builder| Owner::Group(builder.group_name(group)), name, &var);
            return;
        }
        match as_integer(&var) {
            Some(priority) => self.ensure_group(group).priority = priority,
            None => {
                let error = Diagnostic::input("`ansible_group_priority` must be a whole number");
                self.errors.push(match variable_location(&var) {
                    Some(location) => error.at(location),
                    None => error.note(format!("group `{group}`")),
                });
            }
        }
    }

    /// Records a definition, if the inventory keeps them.
    fn record_definition(&mut self, owner: impl FnOnce(&mut Self) -> Owner, name: &str, var: &Var) {
        let Some(mut definitions) = self.inventory.inline_definitions.take() else { return };
        let definition = Definition { var: var.clone(), source: self.source.clone() };
        Arc::make_mut(&mut definitions)
            .entry(owner(self))
            .or_default()
            .push((name.to_owned(), definition));
        self.inventory.inline_definitions = Some(definitions);
    }

    /// Rejects an address or user name that `ssh` would parse as an option.
    fn reject_ssh_option(&mut self, name: &str, var: &Var) {
        if !SSH_ARGUMENT_VARS.contains(&name) {
            return;
        }
        let value = var.raw();
        if let Some(text) = value.as_str().filter(|t| t.starts_with('-')) {
            let error = Diagnostic::input(format!("`{name}` cannot start with `-`"))
                .label(format!("ssh would parse `{text}` as an option"));
            self.errors
                .push(variable_location(var).map_or(error.clone(), |location| error.at(location)));
        }
    }

    /// Finalises the inventory after all sources are read: every group descends from `all`, and
    /// `ungrouped` contains the hosts without a group.
    pub(super) fn finalize(&mut self) {
        let child_groups: std::collections::HashSet<String> =
            self.inventory.groups.values().flat_map(|g| g.children.iter().cloned()).collect();
        let roots: Vec<String> = self
            .inventory
            .groups
            .keys()
            .filter(|g| *g != "all" && !child_groups.contains(*g))
            .cloned()
            .collect();
        for root in roots {
            self.inventory.link_child_group("all", &root);
        }
        let Inventory { hosts, groups, .. } = &mut self.inventory;
        if let Some(ungrouped) = groups.get_mut("ungrouped") {
            for (name, host) in hosts.iter_mut() {
                if host.groups.is_empty() {
                    host.groups.insert("ungrouped".to_owned());
                    ungrouped.hosts.insert(name.clone());
                } else if host.groups.len() > 1 {
                    host.groups.shift_remove("ungrouped");
                }
            }
            ungrouped
                .hosts
                .retain(|name| hosts.get(name).is_some_and(|h| h.groups.contains("ungrouped")));
        }
        let ambiguous_names: Vec<String> = self
            .inventory
            .groups
            .keys()
            .filter(|g| self.inventory.hosts.contains_key(*g))
            .cloned()
            .collect();
        for name in ambiguous_names {
            self.warn(
                Diagnostic::input(format!("`{name}` names both a host and a group"))
                    .hint("rename one of them; host patterns match the group"),
            );
        }
    }

    /// Reads the `group_vars/` and `host_vars/` next to the sources read so far.
    pub(super) fn read_vars_dirs(&mut self) {
        let directories: Vec<PathBuf> =
            self.inventory.sources.iter().map(|path| super::sources::vars_dir_of(path)).collect();
        directories.iter().for_each(|directory| self.read_vars_dirs_in(directory));
        self.inventory.run_vars_plugins();
        // The caller builds groups from the variables of every host.
        self.errors.extend(
            self.inventory.require_variables(self.inventory.hosts.keys()).err().map(|error| *error),
        );
        // They are read again once all groups are known.
        self.inventory.unreadable_vars = super::UnreadableVars::default();
        self.inventory.vars_dirs.clear();
        self.inventory.plugin_results = Default::default();
    }

    /// Reads the `group_vars/` and `host_vars/` in a directory.
    pub(super) fn read_vars_dirs_in(&mut self, directory: &Path) {
        let directories = match super::files::VarsDirs::scan(directory, &self.options.vault) {
            Ok(directories) => directories,
            Err(error) => return self.errors.push(*error),
        };
        let merge = self.options.merge;
        let Inventory { hosts, groups, warnings, unreadable_vars, .. } = &mut self.inventory;
        for (name, group) in groups.iter_mut() {
            match directories.read_group_vars(name, warnings) {
                Ok(vars) => set_variables(&mut group.files, vars, merge),
                Err(error) => _ = unreadable_vars.groups.entry(name.clone()).or_insert(*error),
            }
        }
        for (name, host) in hosts.iter_mut() {
            match directories.read_host_vars(name, warnings) {
                Ok(vars) => set_variables(&mut host.files, vars, merge),
                Err(error) => _ = unreadable_vars.hosts.entry(name.clone()).or_insert(*error),
            }
        }
        for name in super::LOCALHOST_NAMES.into_iter().filter(|name| !hosts.contains_key(*name)) {
            unreadable_vars.hosts.extend(
                directories
                    .read_host_vars(name, &mut Vec::new())
                    .err()
                    .map(|error| (name.to_owned(), *error)),
            );
        }
        self.inventory.vars_dirs.push(directories);
    }
}
