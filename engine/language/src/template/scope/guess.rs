//! Rendering for a task that may never run. It must leave no trace: no file is read, no program runs, and no plugin of a user is called.

use super::cache;
use std::cell::Cell;

thread_local! {
    static IS_GUESSING: Cell<bool> = const { Cell::new(false) };
}

/// Puts back what held before, also where the rendering panics.
struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        IS_GUESSING.set(self.0);
    }
}

/// Runs `render` so that templates fail where they would need anything but variables.
pub fn guessing<T>(render: impl FnOnce() -> T) -> T {
    let _restore = Restore(IS_GUESSING.replace(true));
    render()
}

/// Returns true within [`guessing`], and then keeps the rendering from being cached: it is not what the task itself would get.
pub(crate) fn is_guess() -> bool {
    let is_guess = IS_GUESSING.get();
    if is_guess {
        cache::do_not_store();
    }
    is_guess
}
