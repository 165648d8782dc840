//! The privileges that a plan grants and revokes, so that its later tasks see them.

use super::AclEntry;
use crate::postgresql::is_dropped;
use host::Host;
use protocol::value::Value;
use std::collections::BTreeSet;

/// Returns the overlay's kind for a `scope`, within which the names of objects are unique.
fn kind(scope: &str) -> String {
    format!("database ACL of {scope}")
}

/// Notes that the plan grants or revokes one privilege. Does nothing in an apply.
pub(super) fn store(scope: &str, entry: &AclEntry, is_granted: bool, host: &mut Host) {
    let (object, role, privilege, is_grantable) = entry;
    let names = [object, role, privilege].map(Value::str);
    let state = Value::list(names.into_iter().chain([*is_grantable, is_granted].map(Value::Bool)));
    host.set_planned_state(&kind(scope), &format!("{:?}", (object, role, privilege)), state);
}

/// Turns the server's present entries into those after the plan's earlier tasks.
pub(super) fn apply(scope: &str, entries: &mut BTreeSet<AclEntry>, host: &mut Host) {
    entries.retain(|(_, role, ..)| !is_dropped("role", role, host));
    for (_, state) in host.planned_resources(&kind(scope)) {
        let Some([object, role, privilege, is_grantable, is_granted]) = state.as_list() else {
            continue;
        };
        let entry =
            |grantable| (object.to_string(), role.to_string(), privilege.to_string(), grantable);
        entries.remove(&entry(true));
        entries.remove(&entry(false));
        entries.extend(is_granted.truthy().then(|| entry(is_grantable.truthy())));
    }
}
