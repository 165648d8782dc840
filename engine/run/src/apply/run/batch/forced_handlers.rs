//! Decides when a failed host still runs its handlers under `force_handlers`.
//!
//! As in Ansible, it does so exactly once, in the implicit flush that ends the section in which it
//! failed. A handler that fails in an implicit flush is the last one that the host runs.

use language::locks::lock;
use std::collections::HashMap;
use std::sync::Mutex;

/// The state of each host at its latest flush.
#[derive(Debug, Default)]
pub(crate) struct ForcedHandlers(Mutex<HashMap<String, State>>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    ExplicitFlush,
    ImplicitFlush,
    Forced,
    Finished,
}

impl ForcedHandlers {
    /// Records that a host has reached a flush. `is_implicit` is false for `meta: flush_handlers`.
    pub(crate) fn begin_flush(&self, host: &str, is_implicit: bool, has_failed: bool) {
        let mut states = lock(&self.0);
        let state = states.entry(host.to_owned()).or_insert(State::ExplicitFlush);
        *state = match *state {
            State::Forced | State::Finished if has_failed => State::Finished,
            _ if !is_implicit => State::ExplicitFlush,
            _ if has_failed => State::Forced,
            _ => State::ImplicitFlush,
        };
    }

    /// Prevents further forced handlers on a host whose handler failed in an implicit flush.
    pub(crate) fn record_handler_failure(&self, host: &str) {
        if let Some(state @ (State::ImplicitFlush | State::Forced)) = lock(&self.0).get_mut(host) {
            *state = State::Finished;
        }
    }

    pub(crate) fn is_forced(&self, host: &str) -> bool {
        lock(&self.0).get(host) == Some(&State::Forced)
    }
}
