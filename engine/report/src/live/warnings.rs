//! Collects the warnings of tasks, so that each is printed once for all hosts.

use crate::plan::text::format_hosts_abbreviated;
use crate::similar_messages::replace_host_name;
use indexmap::IndexMap;
use language::locks::lock;
use std::collections::BTreeSet;
use std::sync::Mutex;

/// Each host's warnings so far. A plan and its apply have separate displays, but the same reader.
static SEEN: Mutex<BTreeSet<(String, String)>> = Mutex::new(BTreeSet::new());

/// The hosts with the same warning, and its text on the first of them.
struct Group {
    hosts: Vec<String>,
    text: String,
}

/// The warnings that wait for other hosts, by task ID and by text without the host's name.
#[derive(Default)]
pub(super) struct PendingWarnings(IndexMap<(u32, String), Group>);

impl PendingWarnings {
    pub(super) fn add(&mut self, task: u32, host: &str, text: &str) {
        if lock(&SEEN).insert((host.to_owned(), text.to_owned())) {
            let general = replace_host_name(text, host).unwrap_or_else(|| text.to_owned());
            let new = || Group { hosts: Vec::new(), text: text.to_owned() };
            self.0.entry((task, general)).or_insert_with(new).hosts.push(host.to_owned());
        }
    }

    /// Removes and returns the warnings of the tasks that all hosts have finished.
    pub(super) fn take(&mut self, is_finished: impl Fn(u32) -> bool) -> Vec<String> {
        let mut warnings = Vec::new();
        self.0.retain(|(task, general), Group { hosts, text }| {
            if !is_finished(*task) {
                return true;
            }
            hosts.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
            let names: Vec<&str> = hosts.iter().map(String::as_str).collect();
            let text = if names.len() > 1 { general } else { &*text };
            warnings.push(format!("{}: {text}", format_hosts_abbreviated(&names)));
            false
        });
        warnings
    }
}
