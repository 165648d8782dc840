//! Renders templates with constants in place of the time and of random values. The result is the same
//! in every run with the same inputs, so it can identify a task. It must never reach a host.

use std::cell::Cell;

thread_local! {
    static ARE_CONSTANT: Cell<bool> = const { Cell::new(false) };
}

/// Calls `render` with constants for volatile values. Lookups that run programs, send requests or
/// write files give unknown values meanwhile.
pub fn with_constant_volatile_values<T>(render: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            ARE_CONSTANT.set(self.0);
        }
    }
    let _restore = Restore(ARE_CONSTANT.replace(true));
    render()
}

/// Returns true within [`with_constant_volatile_values`].
pub fn are_volatile_values_constant() -> bool {
    ARE_CONSTANT.get()
}
