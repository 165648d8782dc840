//! Which playbooks and hosts need the roles that are not installed.

use super::resource::{Certainty, planned_field};
use super::{Comparison, Effect, empty_row, empty_task};
use crate::declarations::spool::Index;
use plan::review::MISSING_ROLE_KIND;
use plan::{PlannedChange, PlannedResult};
use protocol::change::Action;
use protocol::value::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The users of a role that is not installed, in either revision.
#[derive(Debug, Default)]
pub struct MissingRole {
    /// The files whose plays use it.
    pub playbooks: BTreeSet<String>,
    /// The hosts of those plays.
    pub hosts: BTreeSet<String>,
}

pub(super) fn collect(indexes: [&Index; 2]) -> BTreeMap<String, MissingRole> {
    let mut roles: BTreeMap<String, MissingRole> = BTreeMap::new();
    for call in indexes.into_iter().flat_map(|index| &index.missing_role_calls) {
        let role = roles.entry(call.role.clone()).or_default();
        role.playbooks.insert(call.playbook.clone());
        role.hosts.insert(call.host.clone());
    }
    roles
}

impl Comparison {
    /// Reports that `file` updates these roles, on the hosts for which they are missing. It is a
    /// requirements file with the old and new `versions` of one role, or else a submodule. `path` is
    /// its absolute path.
    pub fn add_role_update(
        &mut self,
        (file, path): (&str, &str),
        roles: &BTreeSet<String>,
        versions: Option<&[String; 2]>,
    ) {
        let users = roles.iter().filter_map(|name| self.missing_roles.get(name));
        let hosts: BTreeSet<String> = users.flat_map(|role| role.hosts.clone()).collect();
        let Some(first_role) = roles.first().filter(|_| !hosts.is_empty()) else { return };
        let (kind, name) = match versions {
            Some(_) => (MISSING_ROLE_KIND, first_role.as_str()),
            None => ("submodule", file),
        };
        let version =
            |[old, new]: &[String; 2]| planned_field("version", Value::str(old), Value::str(new));
        let change = PlannedChange {
            action: Action::Update,
            kind: kind.to_owned(),
            name: name.to_owned(),
            fields: versions.map(version).into_iter().collect(),
            needed: false,
            brought_by: None,
            is_private: false,
        };
        let certainty = Certainty::Unknown("depends on another version of a missing role".into());
        let row = PlannedResult { changes: vec![change], ..empty_row(&certainty) };
        let mut task = empty_task("dependencies", kind, file);
        task.hosts = hosts.iter().map(|host| (host.clone(), row.clone())).collect();
        if let Some(play) = self.plan.plays.last_mut() {
            play.tasks.push(task);
        }
        let description = format!("{kind} {name}");
        let effect = Effect { description, inputs: vec![path.to_owned()], ..Effect::default() };
        self.effects.insert(effect, hosts);
    }
}
