//! The magic variables, which the engine sets. Playbooks cannot override most of them.

use super::scope::HostvarsScopes;
use super::{PlayInstance, RoleInstance, VariableSources, read};
use indexmap::IndexSet;
use language::core_version;
use language::template::{Binding, Scope};
use protocol::value::{Map, Value};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// The names of the magic variables, for messages.
pub const NAMES: &[&str] = &[
    "inventory_hostname",
    "inventory_hostname_short",
    "groups",
    "group_names",
    "hostvars",
    "vars",
    "playbook_dir",
    "inventory_dir",
    "inventory_file",
    "play_hosts",
    "ansible_play_hosts",
    "ansible_play_hosts_all",
    "ansible_play_batch",
    "ansible_play_name",
    "ansible_check_mode",
    "ansible_diff_mode",
    "ansible_forks",
    "ansible_verbosity",
    "ansible_version",
    "ansible_run_tags",
    "ansible_skip_tags",
    "ansible_limit",
    "ansible_facts",
    "role_name",
    "role_path",
    "ansible_role_name",
    "ansible_collection_name",
    "ansible_parent_role_names",
    "ansible_parent_role_paths",
    "ansible_role_names",
    "ansible_play_role_names",
    "ansible_dependent_role_names",
    "role_names",
    "ansible_inventory_sources",
    "ansible_search_path",
    "ansible_playbook_python",
    "ansible_config_file",
];

/// Variables that expose the state of other hosts.
pub(crate) const CROSS_HOST_VARIABLES: [&str; 4] =
    ["hostvars", "ansible_play_hosts", "play_hosts", "ansible_play_batch"];

/// Returns an absolute path as a string without a trailing slash. An empty path means the current
/// directory.
fn absolute_path(path: &Path) -> String {
    let absolute = match std::env::current_dir() {
        Ok(current_dir) if path.as_os_str().is_empty() => current_dir,
        _ => std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf()),
    };
    absolute.display().to_string().trim_end_matches('/').to_string()
}

/// Wraps strings in a list binding. Always returns `Some`.
fn list_binding(items: impl IntoIterator<Item = impl AsRef<str>>) -> Option<Binding> {
    Some(Binding::Value(Value::list(items.into_iter().map(Value::str))))
}

fn value_binding(v: impl Into<Value>) -> Option<Binding> {
    Some(Binding::Value(v.into()))
}

/// Looks up a magic variable that cannot be overridden.
pub(super) fn lookup(scope: &VariableSources, name: &str) -> Option<Binding> {
    let fleet = &scope.fleet;
    if let Some(pending) = scope.pending.as_ref().filter(|_| CROSS_HOST_VARIABLES.contains(&name)) {
        pending.record_cross_host_read();
    }
    match name {
        "hostvars" => return Some(Binding::Scopes(Arc::new(HostvarsScopes(fleet.clone())))),
        "vars" => {
            fleet.warn_if_vars_deprecated();
            return Some(Binding::Scope(Arc::new(scope.clone())));
        }
        "groups" => return Some(fleet.groups_binding()),
        "ansible_check_mode" => return value_binding(fleet.options.check),
        "ansible_diff_mode" => return value_binding(fleet.options.diff),
        "ansible_forks" => return value_binding(fleet.options.forks),
        "ansible_verbosity" => return value_binding(i64::from(fleet.options.verbosity)),
        "ansible_run_tags" => {
            let tags = &fleet.options.tags;
            return if tags.is_empty() { list_binding(["all"]) } else { list_binding(tags) };
        }
        "ansible_skip_tags" => return list_binding(&fleet.options.skip_tags),
        "ansible_limit" => {
            return fleet.options.limit.as_ref().and_then(|l| value_binding(l.as_str()));
        }
        // Inventories set `ansible_python_interpreter` to it.
        "ansible_playbook_python" => {
            return value_binding(
                inventory::controller_python_path().unwrap_or_else(|| "/usr/bin/python3".into()),
            );
        }
        "ansible_config_file" => return Some(Binding::Value(Value::Null)),
        "ansible_version" => return Some(Binding::Value(version())),
        "ansible_inventory_sources" => {
            return list_binding(
                read(&fleet.inventory).sources.iter().map(|p| p.display().to_string()),
            );
        }
        _ => {}
    }
    host_variable(scope, name)
        .or_else(|| play_variable(scope, name))
        .or_else(|| role_variable(scope, name))
}

/// Looks up a magic variable of the host, such as `inventory_hostname`, `group_names` or
/// `ansible_facts`.
fn host_variable(scope: &VariableSources, name: &str) -> Option<Binding> {
    let host = scope.host.as_ref()?;
    if let Some(unknown) = scope.fleet.unknown_host_variable(&host.name, name) {
        return Some(Binding::Value(unknown));
    }
    match name {
        "inventory_hostname" => Some(Binding::Value(Value::Str(host.name.clone().into()))),
        "inventory_hostname_short" => {
            value_binding(host.name.split('.').next().unwrap_or(&host.name))
        }
        "group_names" => {
            let names = read(&scope.fleet.inventory).groups_of(&host.name);
            let is_implicit_host = !read(&scope.fleet.inventory).hosts.contains_key(&*host.name);
            list_binding(if names.is_empty() && !is_implicit_host {
                vec!["ungrouped".to_string()]
            } else {
                names
            })
        }
        "ansible_facts" => {
            let pending_value =
                || scope.pending.as_ref().and_then(|pending| pending.pending_facts());
            let stored_facts = || {
                let facts = read(&host.facts).clone();
                match read(&host.open).facts_origin() {
                    Some(origin) => Binding::Scope(Arc::new(PartlyKnownFacts {
                        facts,
                        uncertain_origin: origin.clone(),
                    })),
                    None => Binding::Value(Value::Map(facts)),
                }
            };
            scope.lookup_above_facts(name).or_else(pending_value).or_else(|| Some(stored_facts()))
        }
        "inventory_dir" | "inventory_file" => {
            let inventory = read(&scope.fleet.inventory);
            // Use the source that first defines the host. `localhost` need not be in any.
            let path = match inventory.hosts.get(&*host.name) {
                Some(inventory_host) => inventory_host.source.as_ref(),
                None => inventory.sources.first(),
            }?;
            if inventory::is_host_list(&path.to_string_lossy()) {
                return if name == "inventory_dir" {
                    Some(Binding::Value(Value::Null))
                } else {
                    value_binding(path.display().to_string())
                };
            }
            let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
            let location = match name {
                "inventory_dir" if !path.is_dir() => path.parent()?.to_path_buf(),
                _ => path,
            };
            value_binding(location.display().to_string())
        }
        _ => None,
    }
}

/// The facts of a host that may have reported additional ones.
struct PartlyKnownFacts {
    facts: Arc<Map>,
    uncertain_origin: String,
}

impl Scope for PartlyKnownFacts {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.facts.get(name).cloned().map(Binding::Value)
    }
    fn names(&self) -> Vec<String> {
        self.facts.keys().map(Value::to_string).collect()
    }
    fn search_path(&self, _kind: &str) -> Vec<std::path::PathBuf> {
        Vec::new()
    }
    /// Returns what may have reported a missing fact, as a clause for messages.
    fn open(&self, _name: &str) -> Option<String> {
        Some(self.uncertain_origin.clone())
    }
}

const USER_ALIASES: [&str; 2] = ["ansible_user", "ansible_ssh_user"];

/// Groups of aliases for the same connection setting, as documented for Ansible's `ssh` connection
/// and for `become`.
const CONNECTION_ALIASES: [&[&str]; 8] = [
    &["ansible_host", "ansible_ssh_host"],
    &["ansible_port", "ansible_ssh_port"],
    &USER_ALIASES,
    &["ansible_password", "ansible_ssh_pass", "ansible_ssh_password"],
    &["ansible_private_key_file", "ansible_ssh_private_key_file"],
    &["ansible_timeout", "ansible_ssh_timeout"],
    &["ansible_host_key_checking", "ansible_ssh_host_key_checking"],
    &["ansible_become_password", "ansible_become_pass"],
];

/// Looks up a connection variable by its aliases, such as `ansible_ssh_host` for `ansible_host`.
/// Tasks see the result, but `hostvars` does not.
pub(super) fn lookup_connection_alias(scope: &VariableSources, name: &str) -> Option<Binding> {
    connection_aliases(scope, name).find_map(|other| scope.lookup_by_precedence(other))
}

/// Returns the other names of a connection variable. Only scopes with a play have aliases.
pub(super) fn connection_aliases<'a>(
    scope: &VariableSources,
    name: &'a str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let names: Option<&'a [&'a str]> = scope
        .play
        .as_ref()
        .and_then(|_| CONNECTION_ALIASES.into_iter().find(|names| names.contains(&name)));
    names.unwrap_or_default().iter().copied().filter(move |other| *other != name)
}

/// Returns the default of a connection variable (`ansible_host`, `ansible_user`,
/// `ansible_connection` …) that no variable sets, from keywords and options. Tasks see it, but
/// `hostvars` does not.
pub(super) fn connection_default(scope: &VariableSources, name: &str) -> Option<Binding> {
    let host = scope.host_name().filter(|_| scope.play.is_some())?;
    let is_implicit_host =
        || host == "localhost" && !read(&scope.fleet.inventory).hosts.contains_key(host);
    let options = &scope.fleet.options;
    match name {
        "ansible_host" | "ansible_ssh_host" => {
            value_binding(if is_implicit_host() { "127.0.0.1" } else { host })
        }
        // `as_told` marks the scope for connection settings. The code that resolves those reads the
        // `remote_user` keyword itself, after the variables.
        "ansible_user" | "ansible_ssh_user" if !scope.as_told => {
            let keyword =
                scope.context.as_ref().and_then(|context| context.innermost_keyword("remote_user"));
            match keyword.filter(|node| {
                !node
                    .as_str()
                    .is_some_and(|text| USER_ALIASES.iter().any(|name| text.contains(name)))
            }) {
                Some(keyword) => Some(Binding::Source(keyword.clone())),
                None => scope.fleet.login.user.as_deref().and_then(value_binding),
            }
        }
        "ansible_private_key_file" | "ansible_ssh_private_key_file" => {
            scope.fleet.login.key_file.as_deref().and_then(value_binding)
        }
        "ansible_connection" => {
            match scope.context.as_ref().and_then(|context| context.innermost_keyword("connection"))
            {
                // Unless the keyword refers to this variable: `connection: "{{ ansible_connection |
                // default('ssh') }}"`.
                Some(keyword)
                    if !keyword
                        .as_str()
                        .is_some_and(|text| text.contains("ansible_connection")) =>
                {
                    Some(Binding::Source(keyword.clone()))
                }
                _ => value_binding(
                    options
                        .connection
                        .as_deref()
                        .unwrap_or_else(|| if is_implicit_host() { "local" } else { "ssh" }),
                ),
            }
        }
        "ansible_timeout" | "ansible_ssh_timeout" => value_binding(options.timeout as i64),
        "ansible_shell_executable" => value_binding("/bin/sh"),
        "ansible_pipelining" | "ansible_ssh_pipelining" => value_binding(false),
        _ => None,
    }
}

/// Looks up a magic variable of the play, such as `playbook_dir` or `ansible_play_hosts`.
fn play_variable(scope: &VariableSources, name: &str) -> Option<Binding> {
    let play = scope.play.as_ref()?;
    if let Some(unknown) = scope.fleet.unknown_play_variable(name) {
        return Some(Binding::Value(unknown));
    }
    let host_lists = || scope.play_hosts.clone().unwrap_or_else(|| play.host_lists());
    match name {
        "playbook_dir" => value_binding(absolute_path(&play.dir)),
        "ansible_play_hosts_all" => Some(Binding::Value(host_lists().all)),
        "ansible_play_batch" => Some(Binding::Value(host_lists().batch)),
        "ansible_play_hosts" | "play_hosts" => Some(Binding::Value(host_lists().active)),
        "ansible_play_name" => value_binding(play.name.as_str()),
        "role_names" | "ansible_play_role_names" => {
            list_binding(role_names(play, |r| !r.dependency))
        }
        "ansible_dependent_role_names" => list_binding(
            role_names(play, |r| r.dependency).into_iter().collect::<IndexSet<String>>(),
        ),
        "ansible_role_names" => {
            list_binding(role_names(play, |_| true).into_iter().collect::<BTreeSet<String>>())
        }
        "ansible_search_path" => list_binding(
            scope.search_path("").iter().map(|p| absolute_path(p)).collect::<IndexSet<String>>(),
        ),
        _ => None,
    }
}

/// The names of the play's roles.
fn role_names(play: &PlayInstance, predicate: impl Fn(&RoleInstance) -> bool) -> Vec<String> {
    read(&play.used)
        .iter()
        .filter(|role_use| predicate(&role_use.instance))
        .map(|role_use| role_use.instance.full_name())
        .collect()
}

/// Looks up a magic variable of the task's role, such as `role_name` or `role_path`.
fn role_variable(scope: &VariableSources, name: &str) -> Option<Binding> {
    let role = scope.context.as_ref()?.role.as_ref()?;
    // Only imports and includes count as parents. Dependencies do not.
    let parent = |r: &Arc<RoleInstance>| r.parent.clone().filter(|_| !r.dependency);
    let parents = || std::iter::successors(parent(role), parent).collect::<Vec<_>>();
    if parent(role).is_none() && name.starts_with("ansible_parent_role") {
        return None;
    }
    match name {
        "role_name" => value_binding(role.short_name()),
        "ansible_role_name" => value_binding(role.full_name()),
        "ansible_collection_name" => {
            Some(Binding::Value(role.collection().map_or(Value::Null, Value::from)))
        }
        "role_path" => value_binding(absolute_path(&role.role.path)),
        "ansible_parent_role_names" => list_binding(parents().iter().map(|r| r.full_name())),
        "ansible_parent_role_paths" => {
            list_binding(parents().iter().map(|r| r.role.path.display().to_string()))
        }
        _ => None,
    }
}

/// Returns the value of `ansible_version`: the ansible-core version that the engine emulates.
fn version() -> Value {
    let version = core_version::current();
    Value::map([
        ("full", Value::from(version.to_string())),
        ("major", Value::Int(2)),
        ("minor", Value::Int(version.minor.into())),
        ("revision", Value::Int(version.patch.into())),
        ("string", Value::from(version.to_string())),
    ])
}
