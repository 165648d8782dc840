//! Recognises the changes with which an undo may restore access that a run has revoked.

use protocol::change::{Action, Change};
use protocol::model::kind::Kind;
use std::collections::HashSet;

/// Parts of the paths of files in which each line grants access.
const GRANT_LIST_PATHS: [&str; 4] =
    ["authorized_keys", "authorized_principals", "/etc/sudoers", "htpasswd"];
/// Parts of the paths of files in which any change may grant access.
const ACCESS_POLICY_PATHS: [&str; 14] = [
    "/etc/doas",
    "/etc/firewalld/",
    "/etc/group",
    "/etc/hosts.allow",
    "/etc/hosts.deny",
    "/etc/iptables/",
    "/etc/nftables",
    "/etc/pam.d/",
    "/etc/passwd",
    "/etc/security/access",
    "/etc/shadow",
    "/etc/ssh/sshd_config",
    "/etc/ufw/",
    "pg_hba.conf",
];

/// Returns true if a file controls who has access.
pub(in crate::apply::maintenance) fn is_access_file(path: &str) -> bool {
    GRANT_LIST_PATHS.iter().chain(&ACCESS_POLICY_PATHS).any(|part| path.contains(part))
}

pub(super) fn may_grant_access(change: &Change) -> bool {
    let path_contains_any = |parts: &[&str]| parts.iter().any(|part| change.name.contains(part));
    let is_removal = change.action == Action::Delete;
    match Kind::of(&change.kind) {
        Kind::File | Kind::Link if path_contains_any(&GRANT_LIST_PATHS) => {
            !is_removal && may_add_lines(change)
        }
        Kind::File | Kind::Link => path_contains_any(&ACCESS_POLICY_PATHS),
        Kind::User => !is_removal && change.fields.iter().any(|field| field.name != "comment"),
        Kind::Port | Kind::Firewalld => !is_removal,
        Kind::Ufw | Kind::IptablesChain => true,
        _ => false,
    }
}

/// Returns true unless the change is known to add no new line to the file.
fn may_add_lines(change: &Change) -> bool {
    let content = change.fields.iter().find(|field| field.name == "content");
    let Some(content) = content else { return Kind::of(&change.kind) == Kind::Link };
    let Some((before, after)) = content.before.as_str().zip(content.after.as_str()) else {
        return true;
    };
    let old_lines: HashSet<&str> = before.lines().collect();
    after.lines().any(|line| !old_lines.contains(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_returning_key_grants_access() {
        let keys = |before: &str, after: &str| {
            let change = Change::new(Action::Update, "file", "/root/.ssh/authorized_keys");
            may_grant_access(&change.field("content", before, after))
        };
        assert!(keys("ann\n", "ann\nbob\n") && !keys("ann\nbob\n", "ann\n"));
    }
}
