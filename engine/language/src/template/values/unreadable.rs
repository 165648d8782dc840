//! Variables from sources that the sandboxed `engine diff` cannot read, such as an encrypted file.
//!
//! Their names are unknown, so any undefined variable could be among them. Assuming that would make
//! every `default` and `is defined` unknown. A variable is therefore attributed to such a source
//! only if it has the conventional prefix, or if the template fails without it.

use crate::confinement::{self, Identity, IdentityBuilder};
use crate::template::scope::{Binding, Scope, cache};
use std::cell::Cell;
use std::sync::Arc;

/// The prefix that Ansible's documentation recommends for variables in encrypted files.
const CONVENTIONAL_PREFIX: &str = "vault_";

thread_local! {
    static ASSUMES_ALL_DEFINED: Cell<bool> = const { Cell::new(false) };
}

/// Returns digests of the variable sources in a scope that `engine diff` cannot read, such as
/// encrypted files. `is_host` is true if the scope comes from `hostvars`.
pub(crate) fn sources(scope: &Arc<dyn Scope>, is_host: bool) -> Vec<Identity> {
    if !confinement::is_active() {
        return Vec::new();
    }
    let identity = |marker: &String| match cache::lookup(scope, is_host, marker)? {
        Binding::Source(node) => node.as_str().map(Identity::of_label),
        Binding::Value(value) => value.as_str().map(Identity::of_label),
        Binding::Scope(_) | Binding::Scopes(_) => None,
    };
    confinement::unreadable_source_variables().iter().filter_map(identity).collect()
}

/// Returns the label of the unknown value that replaces an undefined variable, if an unreadable
/// source such as an encrypted file is assumed to define it.
pub(super) fn unknown_label(scope: &Arc<dyn Scope>, is_host: bool, name: &str) -> Option<String> {
    if !name.starts_with(CONVENTIONAL_PREFIX) && !ASSUMES_ALL_DEFINED.get() {
        return None;
    }
    let mut sources = sources(scope, is_host);
    if sources.is_empty() {
        return None;
    }
    sources.sort_by(|left, right| left.digest().cmp(right.digest()));
    let mut builder = IdentityBuilder::default();
    builder.add_text(name);
    sources.iter().for_each(|source| builder.add_identity(source));
    let names: Vec<&str> =
        sources.iter().flat_map(|source| source.causes().values()).map(String::as_str).collect();
    Some(builder.finish().described_as(&format!("`{name}` from {}", names.join(" or "))).label())
}

/// Runs `render` assuming that unreadable sources, such as encrypted files, define every undefined
/// variable. Returns `None` if there are no such sources.
pub(crate) fn with_all_defined<T>(render: impl FnOnce() -> T) -> Option<T> {
    if confinement::unreadable_source_variables().is_empty() {
        return None;
    }
    let before = ASSUMES_ALL_DEFINED.replace(true);
    let result = render();
    ASSUMES_ALL_DEFINED.set(before);
    Some(result)
}
