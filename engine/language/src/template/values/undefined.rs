//! Values that stand for none.

use super::call_arguments::{Call, is_undefined};
use super::errors::{self, Miss};
use super::taint;
use crate::vault::REDACTED;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use modules::value::GAP;
use std::fmt;
use std::sync::Arc;

/// An undefined value whose attributes, items and results of calls are undefined too. It is an error only once it is used.
#[derive(Debug)]
pub(crate) struct ChainableUndefined(Option<Miss>);

impl ChainableUndefined {
    /// Wraps an undefined value so that its attributes and calls are undefined too; other values stay as they are.
    pub(crate) fn begin(value: JinjaValue) -> JinjaValue {
        if value.is_undefined() { JinjaValue::from_object(ChainableUndefined(errors::latest())) } else { value }
    }

    /// Converts any kind of undefined value back to plain undefined; other values stay as they are.
    pub(crate) fn end(value: JinjaValue) -> JinjaValue {
        let value = ChainableUndefined::plain(value);
        if is_undefined(&value) { JinjaValue::UNDEFINED } else { value }
    }

    /// Returns plainly undefined for an undefined chain, and other values as they are. The next message speaks of what was missing first.
    pub(crate) fn plain(value: JinjaValue) -> JinjaValue {
        let Some(chain) = value.downcast_object_ref::<ChainableUndefined>() else { return value };
        chain.0.iter().cloned().for_each(errors::record);
        JinjaValue::UNDEFINED
    }

    /// Returns the undefined error for using this value, and records the name that was missing for its message.
    pub(crate) fn used(&self) -> Error {
        self.0.iter().cloned().for_each(errors::record);
        Error::from(ErrorKind::UndefinedError)
    }
}

/// The variables around a template that is imported without context: it sees none of them.
#[derive(Debug)]
pub(crate) struct ForeignNames;

impl Object for ForeignNames {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Map
    }
    fn get_value(self: &Arc<Self>, name: &JinjaValue) -> Option<JinjaValue> {
        errors::missed_variable(name.as_str()?, None);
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
    fn call(self: &Arc<Self>, _: &mut State<'_, '_>, _: &[JinjaValue]) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, _: &str, _: &[JinjaValue]) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn is_true(self: &Arc<Self>) -> bool {
        false
    }
}

/// What an inline `if` without `else` gives: undefined, but it prints as nothing.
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

/// A value that is left out of a text: an unknown one, which leaves a gap, or a secret.
#[derive(Debug)]
pub(crate) struct Gap {
    /// Whether it is a secret.
    pub(crate) secret: bool,
}

impl Object for Gap {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, _: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call(self: &Arc<Self>, _: &mut State<'_, '_>, _: &[JinjaValue]) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, _: &str, _: &[JinjaValue]) -> Result<JinjaValue, Error> {
        Ok(JinjaValue::from_dyn_object(self.clone()))
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.secret { REDACTED } else { GAP })
    }
}

/// An unknown value while it is only asked whether it is defined.
#[derive(Debug)]
pub(crate) struct UnknownValue(pub(crate) String);

impl Object for UnknownValue {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, _: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from(taint::unknown(&self.0)))
    }
}

/// Returns the first `Gap` placeholder among a call's value and arguments, if there is one.
pub(crate) fn gap(call: &Call) -> Option<JinjaValue> {
    let all = std::iter::once(&call.value).chain(&call.positions).chain(call.named.iter().map(|(_, value)| value));
    all.into_iter().find(|value| value.downcast_object_ref::<Gap>().is_some()).cloned()
}
