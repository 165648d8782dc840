//! What an offline run finds out before the hosts of an apply exist.

use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use std::collections::BTreeSet;

/// The failures that an apply is certain to have, and the hosts that it runs modules on.
///
/// A *barrier* is a task whose effect on later tasks an offline run cannot know, such as a command
/// that may write a file on the controller. No failure after a barrier is certain.
#[derive(Debug, Default)]
pub struct Preflight {
    play: usize,
    /// Each host's first barrier, as the number of its play and its location.
    barriers: IndexMap<String, (usize, String)>,
    /// Each host's first failure before its barrier, with the number of its play.
    failures: IndexMap<String, (usize, Diagnostic)>,
    agent_hosts: BTreeSet<String>,
}

impl Preflight {
    pub(crate) fn begin_play(&mut self) {
        self.play += 1;
    }

    pub(crate) fn add_barrier(&mut self, host: &str, location: &str) {
        self.barriers.entry(host.to_owned()).or_insert_with(|| (self.play, location.to_owned()));
    }

    pub(crate) fn add_failure(&mut self, host: &str, error: Diagnostic) {
        if !self.barriers.contains_key(host) {
            self.failures.entry(host.to_owned()).or_insert((self.play, error));
        }
    }

    pub(crate) fn add_agent_host(&mut self, host: &str) {
        self.agent_hosts.insert(host.to_owned());
    }

    /// Returns true if a task may run a module on this host.
    pub fn needs_agent(&self, host: &str) -> bool {
        self.agent_hosts.contains(host)
    }

    /// Returns true if any host has reached a barrier.
    pub fn has_barrier(&self) -> bool {
        !self.barriers.is_empty()
    }

    /// Returns the certain failures. One that several hosts share is listed once.
    pub fn failures(&self) -> Vec<Diagnostic> {
        let mut certain: Vec<Diagnostic> = Vec::new();
        for (host, (play, error)) in &self.failures {
            // Hosts run concurrently, so the order within a play is known only for a host's own tasks.
            let own = self.barriers.get(host);
            if self.barriers.values().all(|barrier| barrier.0 > *play || Some(barrier) == own)
                && certain.iter().all(|other| other.summary != error.summary)
            {
                certain.push(error.clone());
            }
        }
        certain
    }
}
