//! Tracks which handlers are recorded as pending on hosts, and by which agent.

use super::agent::Agent;
use indexmap::IndexMap;
use protocol::messages::PendingHandler;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// Handlers grouped by the agent that has recorded them.
type ByAgent = Vec<(Arc<Agent>, Vec<PendingHandler>)>;

#[derive(Default)]
pub(crate) struct PendingHandlers(Mutex<State>);

#[derive(Default)]
struct State {
    /// By host and play, then by the notified name.
    plays: HashMap<(String, String), IndexMap<String, Vec<Entry>>>,
    /// Everything that this run has asked an agent to record. Inventory hosts on one machine share
    /// a file, so an agent that starts late may report these as if an earlier run had left them.
    notified_in_this_run: HashSet<PendingHandler>,
}

struct Entry {
    handler: PendingHandler,
    agent: Weak<Agent>,
    /// True if an earlier run left it and this one has not taken it over.
    is_leftover: bool,
}

impl PendingHandlers {
    /// Clears all pending handlers; agents report theirs again when they start.
    pub(crate) fn clear(&self) {
        *self.lock() = State::default();
    }

    /// Records handlers as pending at an agent: found there from an earlier run if `is_leftover`,
    /// else about to be recorded for this one.
    pub(crate) fn record(
        &self,
        agent: &Arc<Agent>,
        handlers: &[PendingHandler],
        is_leftover: bool,
    ) {
        if handlers.is_empty() {
            return;
        }
        let (mut state, agent) = (self.lock(), Arc::downgrade(agent));
        for handler in handlers {
            if !is_leftover {
                state.notified_in_this_run.insert(handler.clone());
            } else if state.notified_in_this_run.contains(handler) {
                continue;
            }
            let play = state.plays.entry((handler.host.clone(), handler.play.clone())).or_default();
            let entries = play.entry(handler.handler.clone()).or_default();
            // A leftover remains a leftover, even if this run also notifies it.
            if !entries.iter().any(|entry| entry.handler == *handler && entry.agent.ptr_eq(&agent))
            {
                entries.push(Entry { handler: handler.clone(), agent: agent.clone(), is_leftover });
            }
        }
    }

    /// Returns the handlers that earlier runs left for a play on a host, each only once. Those of
    /// the run `except` stay.
    pub(crate) fn take_leftovers(
        &self,
        host: &str,
        play: &str,
        except: Option<&str>,
    ) -> Vec<PendingHandler> {
        let mut state = self.lock();
        let entries = state
            .plays
            .get_mut(&(host.to_owned(), play.to_owned()))
            .into_iter()
            .flat_map(IndexMap::values_mut)
            .flatten();
        let leftovers =
            entries.filter(|entry| entry.is_leftover && except != Some(entry.handler.run.as_str()));
        let taken = leftovers.map(|entry| {
            entry.is_leftover = false;
            entry.handler.clone()
        });
        taken.collect()
    }

    /// Removes a play's handlers on a host that this run notified or took over, and those of the
    /// run `resumed`, except those named in `remaining`.
    pub(crate) fn remove_finished(
        &self,
        host: &str,
        play: &str,
        remaining: &[String],
        resumed: Option<&str>,
    ) -> ByAgent {
        let remaining: HashSet<&String> = remaining.iter().collect();
        let pending_names = self
            .lock()
            .plays
            .get(&(host.to_owned(), play.to_owned()))
            .map(|names| names.keys().cloned().collect::<Vec<_>>());
        let names: Vec<String> =
            pending_names.into_iter().flatten().filter(|name| !remaining.contains(name)).collect();
        self.remove(host, play, &names, |entry| {
            !entry.is_leftover || resumed == Some(entry.handler.run.as_str())
        })
    }

    /// Removes a play's handlers with these names on a host, unless an earlier run left them.
    pub(crate) fn cancel_notifications(&self, host: &str, play: &str, names: &[String]) -> ByAgent {
        self.remove(host, play, names, |entry| !entry.is_leftover)
    }

    /// Removes a play's handlers with these names on a host, whichever run notified them.
    pub(crate) fn remove_named(&self, host: &str, play: &str, names: &[String]) -> ByAgent {
        self.remove(host, play, names, |_| true)
    }

    /// Removes the entries with these names for which `is_done` holds. Returns them, except those
    /// whose agent is gone.
    fn remove(
        &self,
        host: &str,
        play: &str,
        names: &[String],
        is_done: impl Fn(&Entry) -> bool,
    ) -> ByAgent {
        let mut state = self.lock();
        let mut removed = ByAgent::new();
        let Some(by_name) = state.plays.get_mut(&(host.to_owned(), play.to_owned())) else {
            return removed;
        };
        for name in names {
            let Some(entries) = by_name.get_mut(name) else { continue };
            for entry in entries.extract_if(.., |entry| is_done(entry)) {
                let Some(agent) = entry.agent.upgrade() else { continue };
                match removed.iter_mut().find(|(other, _)| Arc::ptr_eq(other, &agent)) {
                    Some((_, handlers)) => handlers.push(entry.handler),
                    None => removed.push((agent, vec![entry.handler])),
                }
            }
            if entries.is_empty() {
                by_name.swap_remove(name);
            }
        }
        removed
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
