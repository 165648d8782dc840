//! The handlers that each host has notified, until they have run.

use super::Progress;
use protocol::wire::RollbackTimer;
use std::sync::Arc;

impl Progress {
    /// Marks handlers as notified. `is_certain` is false if the notification is uncertain at plan time.
    pub fn notify(&self, host: &str, name: &str, handlers: &[usize], is_certain: bool) {
        self.with_host(host, |h| {
            for handler in handlers {
                match is_certain {
                    true => drop(h.may_not_be_notified.remove(handler)),
                    false if h.notified.contains(handler) => {}
                    false => drop(h.may_not_be_notified.insert(*handler)),
                }
            }
            h.notified.extend(handlers);
            if !handlers.is_empty() {
                h.pending.entry(name.to_string()).or_default().extend(handlers);
            }
            handlers.iter().for_each(|handler| {
                _ = h.names_by_handler.entry(*handler).or_default().insert(name.to_string())
            });
        });
    }

    /// Updates a pending name that notified the handlers `before`, and now stands for `after`.
    pub(crate) fn redirect_notification(
        &self,
        host: &str,
        name: &str,
        before: &[usize],
        after: &[usize],
    ) {
        self.with_host(host, |h| {
            let Some(pending) = h.pending.get_mut(name) else { return };
            let is_certain = pending.iter().any(|old| !h.may_not_be_notified.contains(old));
            let timer = pending.iter().find_map(|old| h.rollback_timers.get(old)).cloned();
            let key = pending.iter().find_map(|old| h.notifier_keys.get(old)).cloned();
            for &added in after.iter().filter(|handler| !before.contains(handler)) {
                pending.insert(added);
                h.names_by_handler.entry(added).or_default().insert(name.to_owned());
                if h.notified.insert(added) && !is_certain {
                    h.may_not_be_notified.insert(added);
                }
                h.rollback_timers.extend(timer.clone().map(|timer| (added, timer)));
                h.notifier_keys.extend(key.clone().map(|key| (added, key)));
            }
            for overridden in before.iter().filter(|handler| !after.contains(handler)) {
                pending.remove(overridden);
                let names = h.names_by_handler.entry(*overridden).or_default();
                if names.remove(name) && names.is_empty() {
                    h.notified.remove(overridden);
                    h.may_not_be_notified.remove(overridden);
                }
            }
        });
    }

    pub(crate) fn is_notification_uncertain(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.may_not_be_notified.contains(&handler))
    }

    pub(crate) fn mark_notification_uncertain(&self, host: &str, handler: usize) {
        self.with_host(host, |h| h.may_not_be_notified.insert(handler));
    }

    /// Returns true if this handler's notification is uncertain at plan time, and clears that flag.
    pub(crate) fn take_uncertain_notification(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.may_not_be_notified.remove(&handler))
    }

    /// Attaches to handlers the `revert_after` rollback timer of the change that notified them.
    pub(crate) fn attach_rollback_timer(
        &self,
        host: &str,
        handlers: &[usize],
        timer: &RollbackTimer,
    ) {
        self.with_host(host, |h| {
            h.rollback_timers.extend(handlers.iter().map(|handler| (*handler, timer.clone())))
        });
    }

    /// Returns the `revert_after` rollback timer attached to a handler, if any.
    pub(crate) fn rollback_timer_of(&self, host: &str, handler: usize) -> Option<RollbackTimer> {
        self.with_host(host, |h| h.rollback_timers.get(&handler).cloned())
    }

    /// Records that a handler has run. Returns the notified names whose handlers have now all run.
    pub(crate) fn record_handler_finished(&self, host: &str, handler: usize) -> Vec<String> {
        self.with_host(host, |h| {
            let mut finished_names = Vec::new();
            for name in h.names_by_handler.remove(&handler).unwrap_or_default() {
                if h.pending
                    .get_mut(&name)
                    .is_some_and(|handlers| handlers.remove(&handler) && handlers.is_empty())
                {
                    h.pending.remove(&name);
                    finished_names.push(name);
                }
            }
            finished_names
        })
    }

    /// Returns true if this name was notified, and one of its handlers has not run yet.
    pub(crate) fn is_pending(&self, host: &str, name: &str) -> bool {
        self.with_host(host, |h| h.pending.contains_key(name))
    }

    /// The notified names with handlers that have not run yet.
    pub(crate) fn pending_notifications(&self, host: &str) -> Vec<String> {
        self.with_host(host, |h| h.pending.keys().cloned().collect())
    }

    /// Returns true if a handler was notified, and marks it as running.
    pub(crate) fn take_notified(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| {
            let was_notified = h.notified.remove(&handler);
            if was_notified {
                h.current_handler = Some(handler);
            }
            was_notified
        })
    }

    /// Records the key of the task that led to the notification of these handlers.
    pub(crate) fn set_notifier_key(&self, host: &str, handlers: &[usize], key: Option<Arc<str>>) {
        let Some(key) = key else { return };
        self.with_host(host, |h| {
            h.notifier_keys.extend(handlers.iter().map(|handler| (*handler, key.clone())))
        });
    }

    /// Returns the key of the task that led to the running handler.
    pub(crate) fn current_notifier_key(&self, host: &str) -> Option<Arc<str>> {
        self.with_host(host, |h| h.notifier_keys.get(&h.current_handler?).cloned())
    }

    /// Returns true if a handler was notified and has not started.
    pub(crate) fn is_notified(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.notified.contains(&handler))
    }

    /// Returns true if any handler was notified.
    pub(crate) fn any_notified(&self, host: &str) -> bool {
        self.with_host(host, |h| !h.notified.is_empty())
    }

    /// Returns the names by which a handler was notified.
    pub(crate) fn notified_names(&self, host: &str, handler: usize) -> Vec<String> {
        self.with_host(host, |h| {
            h.names_by_handler.get(&handler).into_iter().flatten().cloned().collect()
        })
    }
}
