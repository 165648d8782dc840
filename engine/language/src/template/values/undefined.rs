//! Placeholder objects for undefined, unknown and redacted values.

use super::call_arguments::{Call, is_undefined};
use super::errors::{self, FailedLookup};
use super::taint;
use crate::template::syntax::rewrite::{SECRET_MARKER, UNKNOWN_MARKER};
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use std::fmt;
use std::sync::Arc;

/// An undefined value whose attributes, items and call results are also undefined. It causes an
/// error only when used.
#[derive(Debug)]
pub(crate) struct ChainableUndefined(Option<FailedLookup>);

impl ChainableUndefined {
    /// Wraps an undefined value so that its attributes and calls are also undefined. Other values
    /// are unchanged.
    pub(crate) fn begin(value: JinjaValue) -> JinjaValue {
        if value.is_undefined() {
            JinjaValue::from_object(ChainableUndefined(errors::last_failed_lookup()))
        } else {
            value
        }
    }

    /// Converts any kind of undefined value back to plain undefined. Other values are unchanged.
    pub(crate) fn end(value: JinjaValue) -> JinjaValue {
        let value = ChainableUndefined::unchain(value);
        if is_undefined(&value) { JinjaValue::UNDEFINED } else { value }
    }

    /// Converts an undefined chain to plain undefined, and leaves other values unchanged. The next
    /// error reports the name that was originally missing.
    pub(crate) fn unchain(value: JinjaValue) -> JinjaValue {
        let Some(chain) = value.downcast_object_ref::<ChainableUndefined>() else { return value };
        chain.0.iter().cloned().for_each(errors::record_failed_lookup);
        JinjaValue::UNDEFINED
    }

    /// Returns the undefined error for using this value, and records the name that was missing for
    /// its message.
    pub(crate) fn undefined_error(&self) -> Error {
        self.0.iter().cloned().for_each(errors::record_failed_lookup);
        Error::from(ErrorKind::UndefinedError)
    }
}

/// The outer variables of a template imported without context. All of them are undefined.
#[derive(Debug)]
pub(crate) struct ForeignNames;

impl Object for ForeignNames {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }
    fn get_value(self: &Arc<Self>, name: &JinjaValue) -> Option<JinjaValue> {
        errors::record_missing_variable(name.as_str()?, None);
        None
    }
}

impl Object for ChainableUndefined {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, _: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        _: &str,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn is_true(self: &Arc<Self>) -> bool {
        false
    }
}

/// The result of a false inline `if` without `else`. It is undefined, but prints as an empty
/// string.
#[derive(Debug)]
pub(crate) struct MissingElse;

impl Object for MissingElse {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Iterable
    }
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Empty
    }
    fn is_true(self: &Arc<Self>) -> bool {
        false
    }
    fn render(self: &Arc<Self>, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        Ok(())
    }
}

/// A placeholder for an unknown value or a secret in partial rendering.
#[derive(Debug)]
pub(crate) struct Placeholder {
    /// Whether the placeholder is for a secret.
    pub(crate) secret: bool,
}

impl Object for Placeholder {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, _: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call_method(
        self: &Arc<Self>,
        _: &mut State<'_, '_>,
        _: &str,
        _: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.secret { SECRET_MARKER } else { UNKNOWN_MARKER })
    }
}

/// An unknown value inside an `is defined` test.
#[derive(Debug)]
pub(crate) struct UnknownValue(pub(crate) String);

impl Object for UnknownValue {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, _: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from(taint::unknown_error(&self.0)))
    }
}

/// Returns the first `Placeholder` among a call's value and arguments, if there is one.
pub(crate) fn first_placeholder(call: &Call) -> Option<JinjaValue> {
    let all = std::iter::once(&call.value)
        .chain(&call.positional)
        .chain(call.named.iter().map(|(_, value)| value));
    all.into_iter().find(|value| value.downcast_object_ref::<Placeholder>().is_some()).cloned()
}
