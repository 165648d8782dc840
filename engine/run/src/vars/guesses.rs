//! The guesses of a tolerant offline run: that an unreadable source overrides no visible variable,
//! and that a host is in no groups but the known ones.

use super::{Fleet, HostScope, Origin, lock, may_name_group, read};
use inventory::PLACEHOLDER_SOURCE;
use language::offline::{self, Cause, CauseKind, FileUse};
use language::template::{Binding, Scope, UnreadableSource, unreadable_sources_in};
use protocol::model::text::Text;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Mutex};

/// The magic variables that are wrong for a placeholder host, apart from those about groups.
const HOST_NAME_VARIABLES: [&str; 2] = ["inventory_hostname", "inventory_hostname_short"];

/// Numbers that change whenever a host's scope may get another source during a play.
type ScopeVersion = (Option<usize>, Option<usize>, Option<(usize, usize)>, u64);

#[derive(Default)]
pub(super) struct Guesses {
    /// Finding a scope's sources takes a lookup for each unreadable file of the project.
    sources: Mutex<HashMap<String, (ScopeVersion, Arc<Sources>)>>,
    /// The groups that tasks may have put each host in.
    possible_groups: Mutex<BTreeMap<String, Vec<Text>>>,
    /// The variables of the groups that match a pattern. The empty pattern stands for all groups.
    group_variables: Mutex<HashMap<String, Arc<HashSet<String>>>>,
    /// The hosts that the current play is only assumed to select, and its pattern.
    assumed_hosts: Mutex<(HashSet<String>, String)>,
}

/// What may define variables that a scope does not show.
#[derive(Default)]
pub(crate) struct Sources {
    /// Each with its precedence level.
    pub(crate) unreadable: Vec<(UnreadableSource, Origin)>,
    /// The variables of groups that the host may be in.
    groups: Vec<(Cause, Arc<HashSet<String>>)>,
    is_placeholder: bool,
}

impl Sources {
    pub(crate) fn is_empty(&self) -> bool {
        self.unreadable.is_empty() && self.groups.is_empty()
    }

    /// Returns what may give a variable another value than it has in `scope`.
    pub(crate) fn doubt(&self, scope: &HostScope, name: &str) -> Option<&Cause> {
        self.doubts(scope, name).first().copied()
    }

    /// Like `doubt`, but returns all causes.
    pub(crate) fn doubts(&self, scope: &HostScope, name: &str) -> Vec<&Cause> {
        if self.is_empty() {
            return Vec::new();
        }
        let origin = winning_origin(scope, name);
        let may_override = |level: Origin| origin.is_none_or(|origin| !origin.overrides(level));
        let group = self.groups.iter().find(|(_, names)| {
            matches!(name, "group_names" | "groups")
                || self.is_placeholder && HOST_NAME_VARIABLES.contains(&name)
                || names.contains(name) && may_override(Origin::Inventory(usize::MAX))
        });
        if origin.is_none()
            && (scope.open(name).is_some() || name == "omit" || playbook::FUNCTIONS.contains(&name))
        {
            return Vec::new();
        }
        let is_candidate = |(source, level): &&(UnreadableSource, Origin)| match source.cause.kind {
            CauseKind::Role => origin.is_none() && source.cause.is_role_of(name),
            // A neighbouring file may fill in a placeholder, but hardly repeats a list or dictionary.
            _ => may_override(*level) && !(origin == Some(*level) && has_entries(scope, name)),
        };
        let files = self.unreadable.iter().filter(is_candidate).map(|(source, _)| &source.cause);
        group.map(|(cause, _)| cause).into_iter().chain(files).collect()
    }
}

fn winning_origin(scope: &HostScope, name: &str) -> Option<Origin> {
    scope.definitions(name).1.first().map(|(origin, _)| *origin)
}

fn has_entries(scope: &HostScope, name: &str) -> bool {
    let Some(Binding::Source(node)) = scope.lookup(name) else { return false };
    node.as_list().is_some_and(|items| !items.is_empty())
        || node.as_map().is_some_and(|entries| !entries.is_empty())
}

fn task_groups_cause() -> Cause {
    Cause::new(CauseKind::Groups, "`group_by` or `add_host`")
}

impl HostScope {
    /// Returns what may define variables that this scope does not show.
    pub(crate) fn hidden_sources(&self) -> Arc<Sources> {
        let Some(host) = self.host_name().filter(|_| offline::is_tolerant()) else {
            return Arc::default();
        };
        let role = self.context.as_ref().and_then(|context| context.role.as_ref());
        let version = (
            role.map(|role| Arc::as_ptr(role).addr()),
            self.host.as_ref().map(|host| read(&host.included).len()),
            self.play.as_ref().map(|play| {
                (read(&play.roles).len(), read(&play.files).get(host).map_or(0, Vec::len))
            }),
            self.fleet.generation(),
        );
        let cache = &self.fleet.guesses.sources;
        if let Some((_, sources)) = lock(cache).get(host).filter(|(cached, _)| *cached == version) {
            return sources.clone();
        }
        let sources = Arc::new(self.find_sources(host));
        lock(cache).insert(host.to_owned(), (version, sources.clone()));
        sources
    }

    fn find_sources(&self, host: &str) -> Sources {
        let with_level = |source: UnreadableSource| {
            let level = source.marker.as_ref().and_then(|marker| winning_origin(self, marker));
            (source, level.unwrap_or(Origin::Inventory(usize::MAX)))
        };
        let unreadable =
            unreadable_sources_in(&self.template_scope()).into_iter().map(with_level).collect();
        let mut sources = Sources { unreadable, ..Sources::default() };
        if let Some(Binding::Value(inventory)) = self.lookup(PLACEHOLDER_SOURCE) {
            let cause = Cause::new(CauseKind::Groups, inventory.to_string());
            sources.groups.push((cause.clone(), self.fleet.variables_of_groups(None, &cause)));
            sources.is_placeholder = true;
        }
        let patterns = lock(&self.fleet.guesses.possible_groups).get(host).cloned();
        for pattern in patterns.iter().flatten() {
            let cause = task_groups_cause();
            sources
                .groups
                .push((cause.clone(), self.fleet.variables_of_groups(Some(pattern), &cause)));
        }
        sources
    }
}

impl Fleet {
    /// Records that a task may put a host in a group whose name matches `pattern`.
    pub(crate) fn add_possible_group(&self, host: &str, pattern: Text) {
        let mut groups = lock(&self.guesses.possible_groups);
        let patterns = groups.entry(host.to_owned()).or_default();
        if !patterns.contains(&pattern) {
            patterns.push(pattern);
            lock(&self.guesses.sources).remove(host);
        }
    }

    /// Returns the variables of the groups that match a pattern, or else of all groups. Records that
    /// their files are not evaluated for every host that they may apply to.
    fn variables_of_groups(&self, pattern: Option<&Text>, cause: &Cause) -> Arc<HashSet<String>> {
        let find = || {
            cause.record();
            let playbook_vars = read(&self.playbook_vars).clone();
            let inventory = read(&self.inventory);
            let select = |group: &String| {
                let is_possible = group.split('.').next() != Some("all")
                    && pattern.is_none_or(|pattern| may_name_group(&inventory, pattern, group));
                if is_possible {
                    offline::record_variable_directory(
                        "group_vars",
                        group,
                        FileUse::Partial(cause.clone()),
                    );
                    for variable in
                        inventory.groups.get(group).iter().flat_map(|group| group.vars.values())
                    {
                        if let inventory::Var::Source(node) = variable {
                            offline::record_file(
                                node.place().source.path(),
                                FileUse::Partial(cause.clone()),
                            );
                        }
                    }
                }
                is_possible
            };
            let layers = playbook_vars.groups.iter().filter(|(group, _)| select(group));
            let names = layers.flat_map(|(_, layer)| layer.keys().cloned());
            Arc::new(names.chain(inventory.group_variable_names(select)).collect())
        };
        let key = pattern.map(Text::to_string).unwrap_or_default();
        lock(&self.guesses.group_variables).entry(key).or_insert_with(find).clone()
    }

    /// Discards what was found out about the previous play.
    pub(crate) fn reset_guesses(&self) {
        lock(&self.guesses.sources).clear();
        lock(&self.guesses.group_variables).clear();
    }

    /// Returns the hosts that a play's pattern does not select, but may once their groups are known.
    /// Their tasks are conditional until the next call.
    pub(crate) fn assume_hosts(&self, pattern: &str, limit: Option<&str>) -> Vec<String> {
        let inventory = read(&self.inventory);
        // The caller has reported a pattern that is invalid.
        let select = |pattern: &str| -> HashSet<String> {
            inventory.select(pattern).into_iter().flatten().collect()
        };
        let terms = pattern.split([',', ':']).map(str::trim).filter(|term| !term.starts_with('!'));
        let terms: Vec<&str> = terms.map(|term| term.trim_start_matches('&')).collect();
        let may_match =
            |group: &Text| terms.iter().any(|term| may_name_group(&inventory, group, term));
        let possible = lock(&self.guesses.possible_groups);
        let mut hosts: Vec<String> = possible
            .iter()
            .filter(|(_, groups)| groups.iter().any(may_match))
            .map(|(host, _)| host.clone())
            .collect();
        let certain = select(pattern);
        if certain.is_empty() {
            let first_group = select(terms.first().copied().unwrap_or_default());
            let placeholders = inventory
                .hosts
                .iter()
                .filter(|(_, host)| host.vars.contains_key(PLACEHOLDER_SOURCE));
            let closest =
                placeholders.map(|(name, _)| name).min_by_key(|name| !first_group.contains(*name));
            hosts.extend(closest.filter(|name| !hosts.contains(name)).cloned());
        }
        let allowed = limit.map(select);
        hosts.retain(|host| {
            !certain.contains(host) && allowed.as_ref().is_none_or(|allowed| allowed.contains(host))
        });
        *lock(&self.guesses.assumed_hosts) = (hosts.iter().cloned().collect(), pattern.to_owned());
        hosts
    }

    /// Returns the current play's pattern if it is only assumed to select this host.
    pub(crate) fn assumed_pattern(&self, host: &str) -> Option<String> {
        let (hosts, pattern) = &*lock(&self.guesses.assumed_hosts);
        hosts.contains(host).then(|| pattern.clone())
    }
}
