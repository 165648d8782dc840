//! Speculative rendering, for a task that may never run. It must have no side effects, so it does
//! not read files, run programs or call users' plugins.

use super::cache;
use std::cell::Cell;

thread_local! {
    static IS_SPECULATIVE: Cell<bool> = const { Cell::new(false) };
}

/// Restores the previous state, even if the render panics.
struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        IS_SPECULATIVE.set(self.0);
    }
}

/// Runs `render` speculatively: templates fail if they need anything but variables.
pub fn speculatively<T>(render: impl FnOnce() -> T) -> T {
    let _restore = Restore(IS_SPECULATIVE.replace(true));
    render()
}

/// Returns true within [`speculatively`], which renders ahead of time for a task that may never
/// run. In that case it also prevents caching, because the task's real render may differ.
pub(crate) fn is_speculative() -> bool {
    let is_speculative = IS_SPECULATIVE.get();
    if is_speculative {
        cache::mark_uncacheable();
    }
    is_speculative
}
