//! Decides which playbooks and hosts a changed file may affect.

use super::VariableNote;
use super::index::{Index, Item, Plays, files};
use super::layout::{self, Owner};
use super::references::Reference;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;

pub(super) type Playbooks<'a> = BTreeSet<&'a Path>;

/// What a change may affect.
#[derive(Default)]
pub(super) struct Reach<'a> {
    /// The playbooks that it may affect on any host.
    pub(super) playbooks: Playbooks<'a>,
    /// The only plays that use it, if those are known.
    pub(super) plays: Option<Plays<'a>>,
    /// The playbooks that it may affect only for one group or host.
    pub(super) by_owner: Vec<(Owner<'a>, Playbooks<'a>)>,
    /// The tasks files and templates that mention the change directly, or through variables.
    pub(super) readers: BTreeSet<&'a Path>,
}

pub(super) struct Tracer<'a> {
    pub(super) index: &'a Index<'a>,
    /// The playbooks that may read variables which they do not name.
    opaque: Playbooks<'a>,
    /// The plays that may behave differently if the run is limited to some hosts. `None` for all.
    pub(super) needs_all_hosts: Option<Plays<'a>>,
    /// The playbooks that use `add_host` or `group_by`.
    pub(super) changes_inventory: Playbooks<'a>,
    /// The playbooks in which tasks on one host may affect other hosts.
    pub(super) shares_state: Playbooks<'a>,
    /// The playbooks that may read such variables of other hosts.
    opaque_across_hosts: Playbooks<'a>,
    other_host_readers: HashSet<Item<'a>>,
}

impl<'a> Tracer<'a> {
    pub(super) fn new(index: &'a Index<'a>) -> Tracer<'a> {
        let other_host_readers: HashSet<_> =
            index.direct_users(Reference::OtherHosts).cloned().collect();
        let opaque = || index.direct_users(Reference::AnyVariable).cloned();
        let readers = index
            .task_variables
            .iter()
            .flat_map(|name| index.direct_users(Reference::Variable(name.clone())));
        let shared = readers.filter(|item| other_host_readers.contains(item)).cloned();
        Tracer {
            index,
            opaque: index.playbooks_using(opaque()),
            opaque_across_hosts: index
                .playbooks_using(opaque().filter(|item| other_host_readers.contains(item))),
            shares_state: index.playbooks_using(shared),
            changes_inventory: index.playbooks_using([Item::Named(Reference::InventoryChange)]),
            needs_all_hosts: index.plays_using([Item::Named(Reference::PlayHosts)]),
            other_host_readers,
        }
    }

    pub(super) fn all_playbooks(&self) -> Playbooks<'a> {
        self.index.playbooks.keys().copied().collect()
    }

    /// Traces a file whose content may have changed in any way.
    pub(super) fn trace_file(&self, path: &'a Path) -> Reach<'a> {
        let (index, mut reach) = (self.index, Reach::default());
        let users =
            index.with_users([Item::File(path)], |item| matches!(item, Item::Definition(..)));
        reach.playbooks.extend(files(&users).filter(|path| index.playbooks.contains_key(path)));
        // A link in `group_vars` may point to the file.
        reach.by_owner.extend(
            files(&users).filter_map(layout::owner).map(|owner| (owner, self.all_playbooks())),
        );
        let mut definitions: BTreeMap<&Path, Vec<String>> = BTreeMap::new();
        for user in users {
            if let Item::Definition(file, name) = user {
                definitions.entry(file).or_default().push(name);
            }
        }
        let is_direct = definitions.is_empty() && reach.by_owner.is_empty();
        for (file, names) in definitions {
            self.trace_variables(file, &names, &mut reach);
        }
        reach.plays = is_direct.then(|| index.plays_using([Item::File(path)])).flatten();
        reach
    }

    /// Traces roles from outside the repository.
    pub(super) fn trace_external_roles<'r>(
        &self,
        names: impl Iterator<Item = &'r String>,
    ) -> Reach<'a> {
        let roles: Vec<_> = names.map(|name| Item::Named(Reference::Role(name.clone()))).collect();
        Reach {
            playbooks: self.index.playbooks_using(roles.iter().cloned()),
            plays: self.index.plays_using(roles),
            ..Reach::default()
        }
    }

    /// Adds the reach of some of the variables that `file` defines.
    pub(super) fn trace_variables(&self, file: &'a Path, names: &[String], reach: &mut Reach<'a>) {
        let readers = self.readers(names);
        reach.readers.extend(files(&readers));
        // An inventory file may define further variables from these.
        let is_untraced = |item: &Item<'a>| match item {
            Item::Named(Reference::Variable(name)) => {
                name.starts_with("ansible_") || name.starts_with("engine_")
            }
            Item::File(path) => self.may_be_inventory(path),
            _ => false,
        };
        let mut playbooks = &self.index.playbooks_using(readers.iter().cloned()) | &self.opaque;
        // Only an evaluation shows that variables without readers have no effect.
        if playbooks.is_empty() || readers.iter().any(is_untraced) {
            playbooks = self.all_playbooks();
        } else if layout::owner(file).is_some() {
            let variables = names.iter().cloned().map(Reference::Variable);
            reach.plays =
                self.index.plays_using(variables.chain([Reference::AnyVariable]).map(Item::Named));
        } else if self.index.role_of(file).is_some() {
            reach.plays = self.index.plays_using([Item::File(file)]);
        }
        let users = self.index.with_users([Item::File(file)], |_| false);
        let loaders: Playbooks<'a> =
            files(&users).filter(|path| self.index.playbooks.contains_key(path)).collect();
        let narrowed = &loaders & &playbooks;
        reach.playbooks.extend(if narrowed.is_empty() { loaders } else { narrowed });
        for owner in files(&users).filter_map(layout::owner) {
            reach.playbooks.extend(self.across_hosts(names));
            reach.by_owner.push((owner, playbooks.clone()));
        }
    }

    /// Returns the playbooks in which one host may read these variables of another.
    pub(super) fn across_hosts(&self, names: &[String]) -> Playbooks<'a> {
        let readers = self.readers(names);
        if files(&readers).any(|path| self.may_be_inventory(path)) {
            return self.index.playbooks_using(self.other_host_readers.iter().cloned());
        }
        let readers = readers.into_iter().filter(|item| self.other_host_readers.contains(item));
        &self.index.playbooks_using(readers) | &self.opaque_across_hosts
    }

    pub(super) fn describe_variable(&self, name: &str) -> VariableNote {
        let variable = Reference::Variable(name.to_owned());
        let has_readers = self.index.direct_users(variable).next().is_some();
        let dependents =
            self.readers(&[name.to_owned()]).into_iter().filter_map(|item| match item {
                Item::Named(Reference::Variable(name)) => Some(name),
                _ => None,
            });
        VariableNote { dependents: dependents.collect(), has_readers }
    }

    fn may_be_inventory(&self, path: &'a Path) -> bool {
        super::inventories::has_inventory_name(path)
            && self.index.role_of(path).is_none()
            && !self.index.playbooks.contains_key(path)
            && !layout::is_below(path, &["files", "templates", "tasks"])
    }

    fn readers(&self, names: &[String]) -> HashSet<Item<'a>> {
        let variables = names.iter().map(|name| Item::Named(Reference::Variable(name.clone())));
        self.index.with_users(variables, |item| matches!(item, Item::File(_)))
    }
}
