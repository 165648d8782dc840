//! What a built-in module does with an argument that it accepts.

use super::{Argument, ArgumentType, FromValue, find};
use crate::value::{Map, Value};

/// Declared after `=>` in `arguments!`. The argument's description gives the reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Support {
    /// The module does what the argument asks for.
    Implemented,
    /// It only controls how the original module works, and not the state that results.
    NoEffect,
    /// It matters, but is not implemented. The original runs instead, or the user gets a warning.
    Ignored,
    /// The module fails if it is set. The original runs instead, if it is installed.
    Rejected,
}

impl Support {
    /// Returns the declared support for an argument.
    pub const fn of(argument: &Argument) -> Support {
        argument.kind.support
    }

    /// Records this in an argument's type.
    pub const fn attach_to(self, kind: ArgumentType) -> ArgumentType {
        ArgumentType { support: self, ..kind }
    }

    /// Returns the name in the module reference.
    pub fn name(self) -> &'static str {
        match self {
            Support::Implemented => "implemented",
            Support::NoEffect => "no effect",
            Support::Ignored => "ignored",
            Support::Rejected => "rejected",
        }
    }

    /// Returns the arguments and suboptions with this support that a task sets to something other
    /// than their default.
    pub fn used_in(self, args: &Map, declared: &'static [Argument]) -> Vec<&'static Argument> {
        let mut used = Vec::new();
        for argument in declared {
            let options = argument.kind.options;
            if Support::of(argument) != self && options.is_empty() {
                continue;
            }
            let Some(value) = find(args, argument).map(|(_, value)| value.reveal()) else {
                continue;
            };
            if Support::of(argument) != self {
                let items = value.as_list().unwrap_or(std::slice::from_ref(value));
                let dictionaries = items.iter().filter_map(Value::as_map);
                used.extend(dictionaries.flat_map(|entries| self.used_in(entries, options)));
            } else if !is_default(argument, value) {
                used.push(argument);
            }
        }
        used
    }
}

/// Returns true if a value asks for the same as omitting the argument.
fn is_default(argument: &Argument, value: &Value) -> bool {
    if argument.kind.name == bool::KIND.name {
        return bool::from_value(value) == Ok(argument.default == Some("true"));
    }
    // The default is Rust source, such as `10` or `"auto".into()`.
    let default = argument.default.map(|source| source.split('"').nth(1).unwrap_or(source));
    let text = value.to_string();
    text.is_empty() || value.as_list().is_some_and(<[Value]>::is_empty) || default == Some(&text)
}
