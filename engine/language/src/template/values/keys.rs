//! Key membership for dictionaries and scopes, whose values are rendered lazily.

use super::containers::Dict;
use super::frame::ScopeDict;
use minijinja::Value as JinjaValue;
use minijinja::value::Object;
use std::sync::Arc;

/// The right operand of `in`. MiniJinja tests for a key by reading its value, but a key exists even
/// if its value is a template that refers to an undefined variable.
#[derive(Debug)]
pub(crate) enum Keys {
    Dict(Arc<Dict>),
    Scope(Arc<ScopeDict>),
}

impl Keys {
    /// Returns the keys of a dictionary or a scope; `None` for any other value.
    pub(crate) fn of(value: &JinjaValue) -> Option<Keys> {
        value.downcast_object().map(Keys::Dict).or_else(|| value.downcast_object().map(Keys::Scope))
    }

    /// Returns true if the key exists. The value is read first, so that secrets and unknown values
    /// are tracked as usual.
    pub(crate) fn contains(&self, key: &JinjaValue) -> bool {
        match self {
            Keys::Dict(dict) => {
                dict.get_value(key).is_some() || dict.undefined_cause(key).is_some()
            }
            Keys::Scope(names) => {
                names.get_value(key).is_some()
                    || key.as_str().is_some_and(|name| names.0.has_undefined_value(name))
            }
        }
    }
}

impl Object for Keys {
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        self.contains(key).then(|| JinjaValue::from(true))
    }
}
