//! Tracks the first change of the running request, for which the controller may have to end other
//! agents. The runner and the module share a thread, but `Host` owns the link to the controller.

use std::cell::Cell;

thread_local! {
    static IS_DUE: Cell<bool> = const { Cell::new(false) };
    static HAS_CHANGED: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn begin_request(announces_change: bool) {
    IS_DUE.set(announces_change);
}

/// Records a change, and returns true if it must be announced.
pub(super) fn record_change() -> bool {
    HAS_CHANGED.set(true);
    IS_DUE.take()
}

/// Returns true if a change was recorded since the last call.
pub(super) fn take_has_changed() -> bool {
    HAS_CHANGED.take()
}
