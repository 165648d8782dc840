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

/// Ends the evaluation of an argument that a filter may ignore. If it is unknown, returns a stand-in
/// that taints nothing until [`take_branch`] gets it.
pub(crate) fn end_branch(_: bool, value: JinjaValue) -> JinjaValue {
    taint::leave_defined_test();
    let before = SAVED_TAINTS.with_borrow_mut(Vec::pop).unwrap_or_default();
    let stand_in = value.downcast_object_ref::<UnknownValue>().map(|unknown| unknown.0.clone());
    let Some(cause) = stand_in.or_else(|| taint::first_unknown_besides(&before)) else {
        return value;
    };
    taint::forget_new_unknowns(before);
    JinjaValue::from_object(UnknownValue(cause))
}

/// Returns the value of an argument that a filter has chosen.
pub(crate) fn take_branch(value: &JinjaValue) -> JinjaValue {
    match value.downcast_object_ref::<UnknownValue>() {
        Some(unknown) => taint::unknown_value(&unknown.0),
        None => value.clone(),
    }
}

/// Runs `render`, then discards any tests that an error left unfinished.
pub(super) fn without_unfinished_tests<T>(render: impl FnOnce() -> T) -> T {
    let depth = SAVED_TAINTS.with_borrow(Vec::len);
    let result = render();
    SAVED_TAINTS.with_borrow_mut(|stack| stack.truncate(depth));
    result
}
