//! Speculative rendering, for a task that may never run. It must have no side effects, so it does
//! not read files, run programs or call users' plugins.

use super::cache;
use std::cell::Cell;

thread_local! {
    static IS_GUESSING: Cell<bool> = const { Cell::new(false) };
}

/// Restores the previous state, even if the render panics.
struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        IS_GUESSING.set(self.0);
    }
}

/// Runs `render` speculatively: templates fail if they need anything but variables.
pub fn guessing<T>(render: impl FnOnce() -> T) -> T {
    let _restore = Restore(IS_GUESSING.replace(true));
    render()
}

/// Returns true within [`guessing`]. In that case it also prevents caching, because the task's real
/// render may differ.
pub(crate) fn is_guess() -> bool {
    let is_guess = IS_GUESSING.get();
    if is_guess {
        cache::mark_uncacheable();
    }
    is_guess
}
