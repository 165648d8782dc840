//! Runtime instances of plays and roles, with their variables and hosts.

use super::{lock, read, write};
use language::yaml::Node;
use playbook::{Play, Role};
use protocol::value::{Map, Value};
use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, RwLock};

/// One use of a role, with its variables.
#[derive(Debug)]
pub struct RoleInstance {
    /// The files of the role.
    pub role: Arc<Role>,
    /// The name used in the play.
    pub name: String,
    /// `defaults`, with `defaults_from`.
    pub defaults: playbook::VarTable,
    /// `vars`, with `vars_from`.
    pub vars: playbook::VarTable,
    /// The parameters of this use.
    pub params: playbook::Vars,
    /// The role that depends on or includes this one.
    pub parent: Option<Arc<RoleInstance>>,
    /// True if the role runs as a dependency of another role.
    pub dependency: bool,
    /// The first use in the play with the same parameters.
    pub first: Option<Arc<RoleInstance>>,
    /// True if hosts skip this use once another with the same parameters has run.
    pub once: bool,
    /// The role's direct and indirect dependencies, highest precedence last.
    pub dependencies: RwLock<Vec<Arc<Role>>>,
}

impl RoleInstance {
    /// The collection that contains the role: `namespace.name`.
    pub fn collection(&self) -> Option<String> {
        let parts: Vec<_> =
            self.role.path.components().map(|part| part.as_os_str().to_string_lossy()).collect();
        match parts.as_slice() {
            [.., collections, namespace, name, roles, _]
                if collections == "ansible_collections" && roles == "roles" =>
            {
                Some(format!("{namespace}.{name}"))
            }
            _ => None,
        }
    }

    /// The name without the collection.
    pub fn short_name(&self) -> String {
        let unqualified = self.collection().and_then(|collection| {
            self.name.strip_prefix(&collection)?.strip_prefix('.').map(str::to_owned)
        });
        unqualified.unwrap_or_else(|| self.name.clone())
    }

    /// The fully qualified name, even if the play omitted the collection.
    pub fn full_name(&self) -> String {
        self.collection().map_or_else(
            || self.name.clone(),
            |collection| format!("{collection}.{}", self.short_name()),
        )
    }

    /// Adds a dependency to this role and to the roles that depend on it.
    pub fn add_dependency(&self, role: &Arc<Role>) {
        write(&self.dependencies).push(role.clone());
        if let Some(parent) = self.parent.as_ref().filter(|_| self.dependency) {
            parent.add_dependency(role);
        }
    }
}

/// A use of a role in a play.
pub struct RoleRun {
    /// The role.
    pub instance: Arc<RoleInstance>,
    /// The keywords of the entry in `roles` or `dependencies`, or `None` for imports and includes.
    pub keywords: Option<Arc<playbook::Keywords>>,
}

impl RoleRun {
    /// Returns true if `other` with these keywords duplicates this use: same role, parameters,
    /// variables, conditions, tags and other keywords. Returns false if this use is an import or
    /// include.
    pub(crate) fn is_duplicated_by(
        &self,
        other: &RoleInstance,
        keywords: &playbook::Keywords,
    ) -> bool {
        let raw = |nodes: &[Node]| nodes.iter().map(Node::raw_value).collect::<Vec<Value>>();
        let Some(own_keywords) = &self.keywords else { return false };
        self.instance.role.path == other.role.path
            && same_variables(&self.instance.params, &other.params)
            && same_variables(&own_keywords.vars, &keywords.vars)
            && same_variables(&own_keywords.others, &keywords.others)
            && raw(&own_keywords.when) == raw(&keywords.when)
            && raw(&own_keywords.tags) == raw(&keywords.tags)
    }

    /// Returns the play's first use of this role with the same parameters, which may be this one.
    pub(crate) fn first_instance(&self) -> Arc<RoleInstance> {
        self.instance.first.clone().unwrap_or_else(|| self.instance.clone())
    }
}

/// Returns true if two variable lists have the same names and unrendered values, in the same order.
fn same_variables(a: &playbook::Vars, b: &playbook::Vars) -> bool {
    a.len() == b.len()
        && a.iter().zip(b).all(|(x, y)| x.0 == y.0 && x.1.raw_value() == y.1.raw_value())
}

/// A play for one batch of hosts.
pub struct PlayInstance {
    /// The play as written.
    pub play: Arc<Play>,
    /// Rendered name.
    pub name: String,
    /// The variables of the play, overridden by those of the enclosing imports. Lowest precedence
    /// first.
    pub vars: playbook::Vars,
    /// The `vars_files` variables, by host. Files with literal names are shared by all hosts.
    pub files: RwLock<HashMap<String, playbook::Vars>>,
    /// The answers to `vars_prompt`.
    pub prompted: Map,
    /// The roles whose variables are visible to the whole play.
    pub roles: RwLock<Vec<Arc<RoleInstance>>>,
    /// Every use of a role so far, in order.
    pub used: RwLock<Vec<RoleRun>>,
    /// All hosts that the play selects.
    pub all_hosts: Vec<String>,
    /// Hosts of this batch.
    pub batch: Vec<String>,
    /// Hosts that have failed or ended. They do not rejoin.
    pub gone: RwLock<BTreeSet<String>>,
    /// The cached magic variables that list these hosts, shared by all hosts.
    pub shown: Mutex<Option<PlayHostLists>>,
    /// The playbook's directory.
    pub dir: PathBuf,
}

/// The magic variables that list the hosts of a play.
#[derive(Clone)]
pub struct PlayHostLists {
    /// The number of hosts that had left when these lists were computed.
    departed_count: usize,
    /// All hosts that the play selects.
    pub all: Value,
    /// The hosts that are still in the play.
    pub active: Value,
    /// The hosts of the batch that are still in the play.
    pub batch: Value,
}

impl PlayInstance {
    /// Returns the host lists behind `ansible_play_hosts_all`, `ansible_play_hosts` and
    /// `ansible_play_batch`, cached until a host leaves the play.
    pub(crate) fn host_lists(&self) -> PlayHostLists {
        let departed = read(&self.gone);
        let mut cache = lock(&self.shown);
        match &*cache {
            Some(cached) if cached.departed_count == departed.len() => cached.clone(),
            _ => {
                let all = Value::list(self.all_hosts.iter().map(Value::str));
                let remaining = |hosts: &[String]| {
                    Value::list(
                        hosts.iter().filter(|host| !departed.contains(*host)).map(Value::str),
                    )
                };
                cache
                    .insert(PlayHostLists {
                        departed_count: departed.len(),
                        all,
                        active: remaining(&self.all_hosts),
                        batch: remaining(&self.batch),
                    })
                    .clone()
            }
        }
    }
}
