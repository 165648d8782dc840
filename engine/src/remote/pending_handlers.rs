//! Handlers that hosts have written down as owed, and which agent did.

use super::agent::Agent;
use modules::wire::PendingHandler;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// What is owed on all hosts of a run, by host.
#[derive(Default)]
pub(crate) struct PendingHandlers(Mutex<HashMap<String, Vec<Entry>>>);

struct Entry {
    owed: PendingHandler,
    by: Weak<Agent>,
    /// True if an earlier run left it and this one has not taken it up.
    left: bool,
}

impl PendingHandlers {
    /// Clears all pending handlers; agents report theirs again when they start.
    pub(crate) fn forget(&self) {
        self.lock().clear();
    }

    /// Records handlers as pending at an agent: found there from an earlier run if `left`, else about to be recorded for this one.
    pub(crate) fn note(&self, agent: &Arc<Agent>, more: &[PendingHandler], left: bool) {
        if more.is_empty() {
            return;
        }
        let mut all = self.lock();
        for owed in more {
            let entries = all.entry(owed.host.clone()).or_default();
            let by = Arc::downgrade(agent);
            // What an earlier run left stays to be taken up, even if this one would notify it too.
            if !entries.iter().any(|entry| entry.owed == *owed && entry.by.ptr_eq(&by)) {
                entries.push(Entry { owed: owed.clone(), by, left });
            }
        }
    }

    /// The handlers that earlier runs left for a play on a host; each is handed out once. Those of the run `but` wait.
    pub(crate) fn take(&self, host: &str, play: &str, but: Option<&str>) -> Vec<PendingHandler> {
        let mut all = self.lock();
        let left = all.get_mut(host).into_iter().flatten().filter(|entry| entry.left && entry.owed.play == play);
        let left = left.filter(|entry| but != Some(entry.owed.run.as_str()));
        let taken = left.map(|entry| {
            entry.left = false;
            entry.owed.clone()
        });
        taken.collect()
    }

    /// Removes a play's handlers on a host that this run notified or took over, and those of the run `resumed`, except those named in
    /// `left`. Returns them grouped by agent.
    pub(crate) fn settle(&self, host: &str, play: &str, left: &[String], resumed: Option<&str>) -> Vec<(Arc<Agent>, Vec<PendingHandler>)> {
        let is_taken = |entry: &Entry| !entry.left || resumed == Some(entry.owed.run.as_str());
        self.remove(host, play, |entry| is_taken(entry) && !left.contains(&entry.owed.handler))
    }

    /// Removes a play's handlers of these names on a host, whichever run notified them. Returns them grouped by agent.
    pub(crate) fn handled(&self, host: &str, play: &str, names: &[String]) -> Vec<(Arc<Agent>, Vec<PendingHandler>)> {
        self.remove(host, play, |entry| names.contains(&entry.owed.handler))
    }

    /// Removes a play's handlers on a host for which `is_done` holds. Returns them grouped by agent, without those whose agent is gone.
    fn remove(&self, host: &str, play: &str, is_done: impl Fn(&Entry) -> bool) -> Vec<(Arc<Agent>, Vec<PendingHandler>)> {
        let mut all = self.lock();
        let Some(entries) = all.get_mut(host) else { return Vec::new() };
        let is_done = |entry: &mut Entry| entry.owed.play == play && is_done(entry);
        let mut done: Vec<(Arc<Agent>, Vec<PendingHandler>)> = Vec::new();
        for entry in entries.extract_if(.., is_done) {
            let Some(agent) = entry.by.upgrade() else { continue };
            match done.iter_mut().find(|(other, _)| Arc::ptr_eq(other, &agent)) {
                Some((_, owed)) => owed.push(entry.owed),
                None => done.push((agent, vec![entry.owed])),
            }
        }
        done
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Vec<Entry>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
