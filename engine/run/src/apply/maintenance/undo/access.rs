//! Recognises the changes with which an undo may restore access that a run has revoked.

use protocol::change::{Action, Change};
use protocol::kind::Kind;
use std::collections::HashSet;

/// Parts of the paths of files in which each line grants access.
const GRANT_LIST_PATHS: [&str; 4] =
    ["authorized_keys", "authorized_principals", "/etc/sudoers", "htpasswd"];
/// Parts of the paths of files in which any change may grant access.
const ACCESS_POLICY_PATHS: [&str; 15] = [
    "/etc/default/ufw",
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

/// The files in which ufw keeps its rules. A comment with this prefix describes each rule.
const UFW_RULE_FILES: [&str; 2] = ["/etc/ufw/user.rules", "/etc/ufw/user6.rules"];
const UFW_RULE_PREFIX: &str = "### tuple ### ";

/// Returns true if a file controls who has access.
pub(in crate::apply::maintenance) fn is_access_file(path: &str) -> bool {
    GRANT_LIST_PATHS.iter().chain(&ACCESS_POLICY_PATHS).any(|part| path.contains(part))
}

pub(super) fn may_grant_access(change: &Change) -> bool {
    let path_contains_any = |parts: &[&str]| parts.iter().any(|part| change.name.contains(part));
    let is_removal = change.action == Action::Delete;
    match change.kind.get() {
        Kind::File | Kind::Link if path_contains_any(&GRANT_LIST_PATHS) => {
            !is_removal && may_add_lines(change)
        }
        Kind::File if UFW_RULE_FILES.contains(&&*change.name) => !only_narrows_ufw_rules(change),
        Kind::File | Kind::Link => path_contains_any(&ACCESS_POLICY_PATHS),
        Kind::User => !is_removal && change.fields.iter().any(|field| field.name != "comment"),
        Kind::Port | Kind::Firewalld => !is_removal,
        // A reload only activates the restored files, which are judged by themselves.
        Kind::Ufw => change.fields.iter().any(|field| field.after.as_str() == Some("disabled")),
        Kind::IptablesChain => true,
        _ => false,
    }
}

/// Returns true if the change is known to do nothing but delete rules that let traffic through.
fn only_narrows_ufw_rules(change: &Change) -> bool {
    let content = change.fields.iter().find(|field| field.name == "content");
    let texts = content.and_then(|content| content.before.as_str().zip(content.after.as_str()));
    let Some((before, after)) = texts else { return false };
    let [before, after] = [before, after]
        .map(|text| text.lines().filter_map(|line| line.strip_prefix(UFW_RULE_PREFIX)));
    let mut remaining = after.peekable();
    let deleted: Vec<&str> = before.filter(|rule| remaining.next_if_eq(rule).is_none()).collect();
    let lets_through = |rule: &&str| {
        let action = rule.trim_start_matches("route:");
        action.starts_with("allow") || action.starts_with("limit")
    };
    remaining.next().is_none() && !deleted.is_empty() && deleted.iter().all(lets_through)
}

/// Returns true unless the change is known to add no new line to the file.
fn may_add_lines(change: &Change) -> bool {
    let content = change.fields.iter().find(|field| field.name == "content");
    let Some(content) = content else { return change.kind.get() == Kind::Link };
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
            let change = Change::new(Action::Update, Kind::File, "/root/.ssh/authorized_keys");
            may_grant_access(&change.field("content", before, after))
        };
        assert!(keys("ann\n", "ann\nbob\n") && !keys("ann\nbob\n", "ann\n"));
    }
}
