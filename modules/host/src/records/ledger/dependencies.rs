//! The rule that undo and prune share: while something is kept, what it depends on is kept too.

use crate::Host;
use std::collections::{HashSet, VecDeque};
use std::hash::Hash;
use std::path::Path;

/// How the shells of accounts end that nobody logs in to.
const NO_LOGIN_SHELLS: [&str; 2] = ["/nologin", "/false"];

/// Returns the `roots` and everything that they need, each once with the first reason that was found.
pub(super) fn with_dependencies<Resource: Clone + Eq + Hash, Reason>(
    roots: impl IntoIterator<Item = (Resource, Reason)>,
    mut needs: impl FnMut(&Resource, &Reason) -> Vec<(Resource, Reason)>,
) -> Vec<(Resource, Reason)> {
    let mut pending = VecDeque::from_iter(roots);
    let (mut kept, mut seen) = (Vec::new(), HashSet::new());
    while let Some((resource, reason)) = pending.pop_front() {
        if seen.insert(resource.clone()) {
            pending.extend(needs(&resource, &reason));
            kept.push((resource, reason));
        }
    }
    kept
}

pub(super) fn is_no_login_shell(shell: &str) -> bool {
    NO_LOGIN_SHELLS.iter().any(|end| shell.ends_with(end))
}

/// Returns the account of a service that owns a file. A person's account is never needed, because its
/// access must end whatever files remain.
pub(super) fn service_account_of(host: &mut Host, file: &Path) -> Option<String> {
    let uid = super::compare::stat(host, file).ok()??.uid;
    let name = host.user_name(uid).ok().filter(|_| uid != 0)??;
    is_no_login_shell(&host.accounts().user(&name).ok()??.entry.shell).then_some(name)
}
