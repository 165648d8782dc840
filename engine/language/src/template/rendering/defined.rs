//! `is defined` and `is undefined`. A value that is unknown until apply still counts as defined.

use crate::template::values::call_arguments::is_undefined;
use crate::template::values::taint::{self, Taint};
use crate::template::values::undefined::UnknownValue;
use minijinja::Value as JinjaValue;
use std::cell::RefCell;

thread_local! {
    /// The taint at the start of each unfinished test, innermost last.
    static SAVED_TAINTS: RefCell<Vec<Taint>> = const { RefCell::new(Vec::new()) };
}

/// Begins an `is defined` test. Until it ends, unknown values are returned as [`UnknownValue`].
/// Always returns true, as a dummy value for the template.
pub(crate) fn begin_defined_test() -> bool {
    SAVED_TAINTS.with_borrow_mut(|stack| stack.push(taint::current()));
    taint::enter_defined_test();
    true
}

/// Ends an `is defined` test and returns the value to test: a defined placeholder for an unknown
/// value, and plain undefined for any undefined value.
pub(crate) fn end_defined_test(_: bool, value: JinjaValue) -> JinjaValue {
    taint::leave_defined_test();
    let before = SAVED_TAINTS.with_borrow_mut(Vec::pop).unwrap_or_default();
    if value.downcast_object_ref::<UnknownValue>().is_some() {
        taint::restore(before);
        return JinjaValue::from(true);
    }
    if is_undefined(&value) { JinjaValue::UNDEFINED } else { value }
}

/// Runs `render`, then discards any tests that an error left unfinished.
pub(super) fn without_unfinished_tests<T>(render: impl FnOnce() -> T) -> T {
    let depth = SAVED_TAINTS.with_borrow(Vec::len);
    let result = render();
    SAVED_TAINTS.with_borrow_mut(|stack| stack.truncate(depth));
    result
}
