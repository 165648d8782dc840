//! `is defined` and `is undefined`: a value that is known only after apply is defined all the same.

use crate::template::values::call_arguments::is_undefined;
use crate::template::values::taint::{self, Taint};
use crate::template::values::undefined::UnknownValue;
use minijinja::Value as JinjaValue;
use std::cell::RefCell;

thread_local! {
    /// What had been touched when each test began that is still running, innermost last.
    static BEGUN: RefCell<Vec<Taint>> = const { RefCell::new(Vec::new()) };
}

/// Begins an `is defined` test: until it ends, unknown values are handed out as [`UnknownValue`]. Always returns true, a dummy for the
/// template.
pub(crate) fn begin_defined_test() -> bool {
    BEGUN.with_borrow_mut(|begun| begun.push(taint::current()));
    taint::enter_defined_test();
    true
}

/// Ends an `is defined` test and returns the value to test: a defined stand-in for an unknown value, plain undefined for any undefined one.
pub(crate) fn end_defined_test(_: bool, value: JinjaValue) -> JinjaValue {
    taint::leave_defined_test();
    let before = BEGUN.with_borrow_mut(Vec::pop).unwrap_or_default();
    if value.downcast_object_ref::<UnknownValue>().is_some() {
        taint::restore(before);
        return JinjaValue::from(true);
    }
    if is_undefined(&value) { JinjaValue::UNDEFINED } else { value }
}

/// Runs `render` and forgets the tests that an error in it has left unfinished.
pub(super) fn without_unfinished_tests<T>(render: impl FnOnce() -> T) -> T {
    let depth = BEGUN.with_borrow(Vec::len);
    let result = render();
    BEGUN.with_borrow_mut(|begun| begun.truncate(depth));
    result
}
