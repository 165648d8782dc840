//! Tracks which handlers are recorded as pending on hosts, and under which account.

use super::agent::{Account, Agent};
use indexmap::IndexMap;
use language::diagnostic::Result;
use protocol::wire::{HandlerOwner, HandlerQuery, Notification, Notifier, PendingHandler};
use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Handlers grouped by the account that stores them.
pub(crate) type ByAccount = IndexMap<Account, Vec<PendingHandler>>;

#[derive(Default)]
pub(crate) struct PendingHandlers(Mutex<State>);

#[derive(Default)]
struct State {
    /// By host and play, then by the notified name.
    plays: HashMap<(String, String), IndexMap<String, Vec<Entry>>>,
    /// Everything that this run has asked an agent to record. Inventory hosts on one machine share
    /// a file, so an agent that starts late may report these as if an earlier run had left them.
    notified_in_this_run: HashSet<PendingHandler>,
    hosts_with_leftovers: HashSet<String>,
    /// True if a host has lost its record.
    has_loss: bool,
    /// The removals that no agent has confirmed. The value is true if the handler has run.
    removals: HashMap<Account, HashMap<PendingHandler, bool>>,
}

impl State {
    fn add(&mut self, new: Entry) {
        let PendingHandler { host, play, handler: name, .. } = new.handler.clone();
        self.hosts_with_leftovers.extend(new.is_leftover.then(|| host.clone()));
        let entries = self.plays.entry((host, play)).or_default().entry(name).or_default();
        // A leftover remains a leftover, even if this run also notifies it.
        if !entries.iter().any(|entry| entry.handler == new.handler && entry.account == new.account)
        {
            entries.push(new);
        }
    }
}

struct Entry {
    handler: PendingHandler,
    account: Account,
    /// The task that notified a leftover, if it is known.
    notifier: Option<Notifier>,
    /// The owner of a leftover, if it is known.
    owner: Option<HandlerOwner>,
    /// True if an earlier run left it and this one has not taken it over.
    is_leftover: bool,
}

impl PendingHandlers {
    /// Clears all pending handlers; agents report theirs again when they start.
    pub(crate) fn clear(&self) {
        *self.lock() = State::default();
    }

    /// Records the handlers that an agent is about to store for this run.
    pub(crate) fn record(&self, agent: &Agent, handlers: &[PendingHandler]) {
        for handler in handlers {
            let (mut state, account) = (self.lock(), agent.account());
            if let Some(removals) = state.removals.get_mut(&account) {
                removals.remove(handler);
            }
            state.notified_in_this_run.insert(handler.clone());
            state.add(Entry {
                handler: handler.clone(),
                account,
                notifier: None,
                owner: None,
                is_leftover: false,
            });
        }
    }

    /// Handles the handlers that a new agent has found `stored`: completes the removals that
    /// earlier agents missed, and records the leftovers of earlier runs. Returns true if there are
    /// leftovers.
    pub(crate) async fn synchronize(
        &self,
        agent: &Agent,
        stored: &[PendingHandler],
    ) -> Result<bool> {
        let account = agent.account();
        let removals = self.lock().removals.get(&account).cloned().unwrap_or_default();
        let (missed, others): (Vec<_>, Vec<_>) =
            stored.iter().cloned().partition(|handler| removals.contains_key(handler));
        if !missed.is_empty() {
            match agent.query_handlers(&HandlerQuery::Remove(missed.clone())).await {
                Ok(_) => self.confirm_removal(&account, &missed),
                // The end of the run tries again, and reports the error.
                Err(error) => tracing::debug!(
                    host = account.host,
                    error = error.summary,
                    "handlers are not cleared yet"
                ),
            }
        }
        let leftovers: HashSet<PendingHandler> = others
            .into_iter()
            .filter(|handler| !self.lock().notified_in_this_run.contains(handler))
            .collect();
        if leftovers.is_empty() {
            return Ok(false);
        }
        // The handshake does not include the notifiers and owners.
        for Notification { pending, notifier, owner } in
            agent.query_handlers(&HandlerQuery::List).await?
        {
            let mut state = self.lock();
            if leftovers.contains(&pending) && !state.notified_in_this_run.contains(&pending) {
                state.add(Entry {
                    handler: pending,
                    account: account.clone(),
                    notifier,
                    owner,
                    is_leftover: true,
                });
            }
        }
        Ok(true)
    }

    /// Returns the handlers that earlier runs left on a host, for one play or for all.
    pub(crate) fn leftovers(&self, host: &str, play: Option<&str>) -> Vec<Notification> {
        let state = self.lock();
        let plays: Vec<_> = match play {
            Some(play) => Vec::from_iter(state.plays.get(&(host.to_owned(), play.to_owned()))),
            None if !state.hosts_with_leftovers.contains(host) => Vec::new(),
            None => state.plays.iter().filter(|(key, _)| key.0 == host).map(|(_, it)| it).collect(),
        };
        let entries = plays.into_iter().flat_map(IndexMap::values).flatten();
        entries
            .filter(|entry| entry.is_leftover)
            .map(|entry| Notification {
                pending: entry.handler.clone(),
                notifier: entry.notifier.clone(),
                owner: entry.owner.clone(),
            })
            .collect()
    }

    pub(crate) fn record_loss(&self) {
        self.lock().has_loss = true;
    }

    pub(crate) fn has_loss(&self) -> bool {
        self.lock().has_loss
    }

    /// Treats a leftover as if this run had notified it.
    pub(crate) fn take_over(&self, handler: &PendingHandler) {
        let mut state = self.lock();
        // An agent that starts later may have read the same file.
        state.notified_in_this_run.insert(handler.clone());
        let by_name = state.plays.get_mut(&(handler.host.clone(), handler.play.clone()));
        let entries = by_name.and_then(|names| names.get_mut(&handler.handler));
        for entry in entries.into_iter().flatten().filter(|entry| entry.handler == *handler) {
            entry.is_leftover = false;
        }
    }

    /// Records that these handlers must be removed from an account's file.
    pub(crate) fn begin_removal(
        &self,
        account: &Account,
        handlers: &[PendingHandler],
        has_run: bool,
    ) {
        let removals = handlers.iter().map(|handler| (handler.clone(), has_run));
        self.lock().removals.entry(account.clone()).or_default().extend(removals);
    }

    pub(crate) fn confirm_removal(&self, account: &Account, handlers: &[PendingHandler]) {
        if let Some(removals) = self.lock().removals.get_mut(account) {
            handlers.iter().for_each(|handler| _ = removals.remove(handler));
        }
    }

    /// Returns the handlers that have run, and whose removal is not confirmed.
    pub(crate) fn uncleared(&self) -> ByAccount {
        let mut uncleared = ByAccount::new();
        for (account, removals) in &self.lock().removals {
            for (handler, _) in removals.iter().filter(|(_, has_run)| **has_run) {
                uncleared.entry(account.clone()).or_default().push(handler.clone());
            }
        }
        uncleared
    }

    /// Removes a play's handlers on a host that this run notified or took over, and those of the
    /// run `resumed`, except those named in `remaining`.
    pub(crate) fn remove_finished(
        &self,
        host: &str,
        play: &str,
        remaining: &[String],
        resumed: Option<&str>,
    ) -> ByAccount {
        let remaining: HashSet<&String> = remaining.iter().collect();
        let pending_names = self
            .lock()
            .plays
            .get(&(host.to_owned(), play.to_owned()))
            .map(|names| names.keys().cloned().collect::<Vec<_>>());
        let names: Vec<String> =
            pending_names.into_iter().flatten().filter(|name| !remaining.contains(name)).collect();
        self.remove_own(host, play, &names, resumed)
    }

    /// Removes a play's handlers with these names on a host, unless an earlier run other than
    /// `resumed` left them.
    pub(crate) fn remove_own(
        &self,
        host: &str,
        play: &str,
        names: &[String],
        resumed: Option<&str>,
    ) -> ByAccount {
        self.remove(host, play, names, |entry| {
            !entry.is_leftover || resumed == Some(entry.handler.run.as_str())
        })
    }

    /// Removes the entries with these names for which `is_done` holds, and returns them.
    fn remove(
        &self,
        host: &str,
        play: &str,
        names: &[String],
        is_done: impl Fn(&Entry) -> bool,
    ) -> ByAccount {
        let mut state = self.lock();
        let mut removed = ByAccount::new();
        let Some(by_name) = state.plays.get_mut(&(host.to_owned(), play.to_owned())) else {
            return removed;
        };
        for name in names {
            let Some(entries) = by_name.get_mut(name) else { continue };
            for entry in entries.extract_if(.., |entry| is_done(entry)) {
                removed.entry(entry.account).or_default().push(entry.handler);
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
