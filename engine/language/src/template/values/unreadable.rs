//! Variables from sources that a tolerant process cannot read, such as an encrypted file.
//!
//! Their names are unknown, so any undefined variable could be among them. Assuming that would make
//! every `default` and `is defined` unknown. A variable is therefore attributed to such a source
//! only if it has the conventional prefix, or if a template or another variable's definition fails without it.

use crate::confinement::{self, Identity, IdentityBuilder};
use crate::offline::{self, Cause, CauseKind};
use crate::template::scope::{Binding, Scope, cache};
use std::cell::Cell;
use std::sync::Arc;

/// The prefix that Ansible's documentation recommends for variables in encrypted files.
const CONVENTIONAL_PREFIX: &str = "vault_";

thread_local! {
    static ASSUMES_ALL_DEFINED: Cell<bool> = const { Cell::new(false) };
}

/// A source of variables that cannot be read.
#[derive(Debug, Clone)]
pub struct UnreadableSource {
    /// Why it cannot be read.
    pub cause: Cause,
    /// A digest of its content, or of its name if it is missing.
    pub identity: Identity,
    /// The variable that has its precedence. It has none if no file names it.
    pub marker: Option<String>,
}

/// Returns the sources of a scope's variables that cannot be read.
pub fn unreadable_sources_in(scope: &Arc<dyn Scope>) -> Vec<UnreadableSource> {
    sources(scope, false)
}

/// Like [`unreadable_sources_in`]. `is_host` is true if the scope comes from `hostvars`.
pub(super) fn sources(scope: &Arc<dyn Scope>, is_host: bool) -> Vec<UnreadableSource> {
    if !offline::is_tolerant() {
        return Vec::new();
    }
    let marked = confinement::unreadable_source_variables().into_iter().filter_map(|marker| {
        let identity = match cache::lookup(scope, is_host, &marker)? {
            Binding::Source(node) => Identity::of_label(node.as_str()?),
            Binding::Value(value) => Identity::of_label(value.as_str()?),
            Binding::Scope(_) | Binding::Scopes(_) => return None,
        };
        Some((identity, Some(marker)))
    });
    let all = marked.chain(offline::hidden_sources().into_iter().map(|identity| (identity, None)));
    let mut sources: Vec<UnreadableSource> = all
        .map(|(identity, marker)| {
            let cause = Cause::of_identity(&identity)
                .unwrap_or_else(|| Cause::new(CauseKind::PrivateFile, ""));
            UnreadableSource { cause, identity, marker }
        })
        .collect();
    sources.sort_by(|left, right| left.cause.cmp(&right.cause));
    sources
}

/// Returns true if a name is attributed to an unreadable source even in a template that would
/// succeed without it.
pub(super) fn has_conventional_prefix(name: &str) -> bool {
    name.starts_with(CONVENTIONAL_PREFIX)
}

/// Returns the label of the unknown value that replaces an undefined variable, if an unreadable
/// source such as an encrypted file is assumed to define it.
pub(super) fn unknown_label<'a>(
    name: &str,
    sources: impl FnOnce() -> &'a [UnreadableSource],
) -> Option<String> {
    if !has_conventional_prefix(name) && !ASSUMES_ALL_DEFINED.get() {
        return None;
    }
    let sources = sources();
    let likelihood = |source: &UnreadableSource| match source.cause.kind {
        CauseKind::Vault | CauseKind::GitCrypt if has_conventional_prefix(name) => 2,
        CauseKind::Role if !source.cause.is_role_of(name) => 0,
        _ => 1,
    };
    let highest = sources.iter().map(likelihood).max()?;
    let sources: Vec<&UnreadableSource> =
        sources.iter().filter(|source| likelihood(source) == highest).collect();
    let first = sources.first()?;
    let mut builder = IdentityBuilder::default();
    builder.add_text(name);
    // Most variables do not come from any particular one of several sources, so a change to one of
    // them is reported once, and not for every value.
    let description = if sources.len() == 1 {
        if first.cause.kind != CauseKind::Role {
            builder.add_identity(&first.identity);
        }
        format!("`{name}` from {}", first.cause)
    } else {
        format!("`{name}` from a file that cannot be read")
    };
    let identity = builder.finish().described_as(&description);
    first.cause.record_for(identity.digest());
    Some(identity.label())
}

/// Runs `render` assuming that unreadable sources, such as encrypted files, define every undefined
/// variable. Returns `None` if there are no such sources.
pub(crate) fn with_all_defined<T>(render: impl FnOnce() -> T) -> Option<T> {
    if confinement::unreadable_source_variables().is_empty() && offline::hidden_sources().is_empty()
    {
        return None;
    }
    let before = ASSUMES_ALL_DEFINED.replace(true);
    let result = render();
    ASSUMES_ALL_DEFINED.set(before);
    Some(result)
}
