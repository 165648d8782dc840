//! The results and errors of modules.

use crate::value::{Map, Value};
use serde::{Deserialize, Serialize};

/// The result of a successful module run. Its changes are recorded separately, in the host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// Return values, with Ansible's documented names. `changed`, `failed` and `diff` are not
    /// included.
    pub returns: Map,
    /// True if the module's own conditions (`creates`) meant that there was nothing to do. Ansible
    /// reports this as ok.
    pub skipped: bool,
    /// Warnings for the user.
    pub warnings: Vec<String>,
}

impl Outcome {
    /// Creates an outcome without return values.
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

/// Why a module did not finish.
#[derive(Debug, Clone)]
pub enum ModuleError {
    /// It failed.
    Failed(Box<Failure>),
    /// It needs something that exists only after apply, which the string describes. This only
    /// occurs in a plan.
    Unknown(String),
}

/// A module's failure: the message and any return values.
#[derive(Debug, Clone, Default, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    /// What failed, where, and the underlying error, in one or two sentences.
    pub message: String,
    /// Set if the controller treats this kind of failure specially.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<FailureCause>,
    /// How to fix it, if known.
    pub hint: Option<Box<str>>,
    /// Return values, such as `rc` and `stdout`.
    pub returns: Map,
    /// True if it failed before its program started, so nothing has changed.
    #[serde(skip)]
    pub is_before_start: bool,
    /// The value that could not be written in its intended place, so that a caller can identify the
    /// argument that it came from. It may be a secret.
    #[serde(skip)]
    pub refused: Option<Box<RejectedValue>>,
}

/// The kinds of failure that the controller tells apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureCause {
    /// The task's command ran, and exited with the code in the return value `rc`.
    NonZeroExit,
    /// The service that the task waits for has stopped for good, so a retry cannot succeed.
    DeadService,
    /// The command was not started, because only the operator can tell whether it has to run. The
    /// host stops, whatever `ignore_errors` and `rescue` say.
    NeedsDecision,
    /// The task's own arguments are wrong, so no earlier step can prevent the failure.
    InvalidArgument,
}

/// A value that could not be written.
#[derive(Debug, Clone)]
pub struct RejectedValue(pub String);

/// Ansible's `msg` for a command that exits with a non-zero code. Playbooks match on it.
pub const NON_ZERO_EXIT: &str = "non-zero return code";

impl Failure {
    /// Creates a failure with a message.
    pub fn new(message: impl Into<String>) -> Failure {
        Failure { message: message.into(), ..Failure::default() }
    }
    /// Sets the cause.
    #[must_use]
    pub fn caused_by(mut self, cause: FailureCause) -> Failure {
        self.cause = Some(cause);
        self
    }

    /// Returns true if the task's own arguments are wrong.
    pub fn is_invalid_argument(&self) -> bool {
        self.cause == Some(FailureCause::InvalidArgument)
    }

    /// Adds a hint on how to fix it.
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
    /// Creates a failure with this message.
    pub fn failed(message: impl Into<String>) -> ModuleError {
        Failure::new(message).into()
    }
    /// Sets the `msg` return value of a failure, which playbooks see instead of its message. Leaves
    /// `Unknown` unchanged.
    #[must_use]
    pub fn with_msg(self, msg: impl Into<String>) -> ModuleError {
        self.with_return_value("msg", msg.into())
    }
    /// Adds a return value to a failure. Leaves `Unknown` unchanged.
    #[must_use]
    pub fn with_return_value(mut self, name: &str, value: impl Into<Value>) -> ModuleError {
        if let ModuleError::Failed(failure) = &mut self {
            failure.returns.insert(Value::str(name), value.into());
        }
        self
    }
    /// Marks a failure as having happened before its program started, so that nothing has changed.
    pub fn mark_not_started(mut self) -> ModuleError {
        if let ModuleError::Failed(failure) = &mut self {
            failure.is_before_start = true;
        }
        self
    }
}
