//! Warnings that apply to several hosts. Each is printed once, with the host names.

use crate::apply::run::Run;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use std::sync::Mutex;

/// The number of hosts listed in a shortened warning.
const MAX_LISTED_HOSTS: usize = 8;

/// A warning and its hints.
type WarningWithHints = (String, Vec<String>);

/// Warnings and the hosts that they apply to.
#[derive(Debug, Default)]
pub(crate) struct GroupedWarnings(Mutex<IndexMap<WarningWithHints, IndexSet<String>>>);

impl GroupedWarnings {
    /// Adds a warning about a host.
    pub(crate) fn add(&self, host: &str, text: String) {
        self.add_with_hints(host, text, Vec::new());
    }

    /// Adds a warning about a host, with hints on how to fix it.
    pub(crate) fn add_with_hints(&self, host: &str, text: String, hints: Vec<String>) {
        let mut warnings = lock(&self.0);
        warnings.entry((text, hints)).or_default().insert(host.to_owned());
    }

    /// Emits each collected warning once, prefixed with its hosts, and clears the collection.
    pub(crate) fn emit(&self, run: &Run) {
        self.take().into_iter().for_each(|warning| run.warn(warning));
    }

    /// Like `emit`, but returns the warnings.
    pub(crate) fn take(&self) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        let collected = std::mem::take(&mut *lock(&self.0));
        for ((text, hints), hosts) in collected {
            let hosts: Vec<String> = hosts.into_iter().collect();
            let warning = Diagnostic::input(format!("{}: {text}", format_host_list(&hosts)));
            warnings.push(hints.into_iter().fold(warning, Diagnostic::hint));
        }
        warnings
    }
}

/// Joins host names with commas, shortening a long list to the first `MAX_LISTED_HOSTS` and "and N
/// more".
pub(crate) fn format_host_list(hosts: &[String]) -> String {
    match hosts.len().checked_sub(MAX_LISTED_HOSTS) {
        None | Some(0 | 1) => hosts.join(", "),
        Some(omitted) => format!("{} and {omitted} more", hosts[..MAX_LISTED_HOSTS].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::format_host_list;

    #[test]
    fn many_hosts_are_counted() {
        let hosts: Vec<String> = (1..=20).map(|number| format!("h{number}")).collect();
        assert_eq!(format_host_list(&hosts[..2]), "h1, h2");
        assert_eq!(
            format_host_list(&hosts[..9]),
            hosts[..9].join(", "),
            "one more name is as short as its number"
        );
        assert_eq!(format_host_list(&hosts), format!("{} and 12 more", hosts[..8].join(", ")));
    }
}
