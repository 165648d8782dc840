//! What a module answers, and how it stops.

use crate::value::{Map, Value};
use serde::{Deserialize, Serialize};

/// What a module answers when it is done. Whether it changed something is in the host's recorded changes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// Return values, by Ansible's documented names; without `changed`, `failed` and `diff`.
    pub returns: Map,
    /// Whether the module found nothing to do by its own conditions (`creates`), which Ansible reports as ok.
    pub skipped: bool,
    /// Things the user should know.
    pub warnings: Vec<String>,
}

impl Outcome {
    /// Nothing to return.
    pub fn new() -> Outcome {
        Outcome::default()
    }
    /// Adds a return value.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Outcome {
        self.returns.insert(Value::str(name), value.into());
        self
    }
    /// Adds a return value known only after apply.
    #[must_use]
    pub fn with_unknown(self, name: &str) -> Outcome {
        let value = Value::unknown(name);
        self.with(name, value)
    }
    /// Adds a warning.
    #[must_use]
    pub fn warn(mut self, text: impl Into<String>) -> Outcome {
        self.warnings.push(text.into());
        self
    }
}

#[doc(hidden)]
pub use ModuleError as Halt;

/// Why a module stopped before it was done.
#[derive(Debug, Clone)]
pub enum ModuleError {
    /// It failed.
    Failed(Box<Failure>),
    /// It needs what exists only after apply; the text says what. Only a plan sees this.
    Unknown(String),
}

/// A module's failure: the message, and what it returns beside it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    /// What, where and the system's words, in one sentence or two.
    pub message: String,
    /// What to do, if known.
    pub hint: Option<Box<str>>,
    /// Return values, e.g. `rc`, `stdout`.
    pub returns: Map,
    /// Whether it failed before the program that it is about began, so that nothing has happened.
    #[serde(skip)]
    pub before_anything: bool,
    /// The value that could not be written where it was to stand, for who knows which argument it came from. It may be a secret.
    #[serde(skip)]
    pub refused: Option<Box<Refused>>,
}

/// A value that could not be written.
#[derive(Debug, Clone)]
pub struct Refused(pub String);

impl Failure {
    /// A failure with a message.
    pub fn new(message: impl Into<String>) -> Failure {
        Failure { message: message.into(), ..Failure::default() }
    }
    /// Adds what to do about it.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Failure {
        self.hint = Some(hint.into().into());
        self
    }
    /// Adds a return value.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Failure {
        self.returns.insert(Value::str(name), value.into());
        self
    }
}

impl From<Failure> for ModuleError {
    fn from(failure: Failure) -> ModuleError {
        ModuleError::Failed(Box::new(failure))
    }
}

impl ModuleError {
    /// A failure with this message.
    pub fn failed(message: impl Into<String>) -> ModuleError {
        Failure::new(message).into()
    }
    /// Sets the `msg` return value of a failure, which playbooks see instead of its message. Leaves `Unknown` as it is.
    #[must_use]
    pub fn returning(self, msg: impl Into<String>) -> ModuleError {
        self.telling("msg", msg.into())
    }
    /// Adds a return value to a failure. Leaves `Unknown` as it is.
    #[must_use]
    pub fn telling(mut self, name: &str, value: impl Into<Value>) -> ModuleError {
        if let ModuleError::Failed(failure) = &mut self {
            failure.returns.insert(Value::str(name), value.into());
        }
        self
    }
    /// Marks a failure as having happened before its program started, so that nothing has changed.
    pub fn before_anything(mut self) -> ModuleError {
        if let ModuleError::Failed(failure) = &mut self {
            failure.before_anything = true;
        }
        self
    }
}
