//! User-facing errors, with source locations, notes and hints, and the process exit codes.

mod render;

use crate::source::SourceLocation;
pub use render::render_all;

/// Exit code: success, or nothing to do.
pub const EXIT_DONE: u8 = 0;
/// Exit code: invalid usage or input.
pub const EXIT_INPUT: u8 = 1;
/// Exit code of `plan --detailed-exitcode`: changes are pending.
pub const EXIT_PENDING: u8 = 2;
/// Exit code: a task failed.
pub const EXIT_FAILED: u8 = 3;
/// Exit code: a host was unreachable.
pub const EXIT_UNREACHABLE: u8 = 4;
/// Exit code: the saved plan is stale.
pub const EXIT_STALE: u8 = 5;
/// Exit code: interrupted.
pub const EXIT_INTERRUPTED: u8 = 130;

/// The category of an error. It determines how callers recover, and the exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// An invalid file or option value.
    Input,
    /// Missing or conflicting options.
    Usage,
    /// An undefined variable.
    Undefined,
    /// An error in a template or expression.
    Template,
    /// A plan needs a value that is unknown until apply. This is not a failure, but it limits what
    /// the plan can predict.
    Unknown,
    /// A host is unreachable or refused the connection.
    Unreachable,
    /// A task failed on a host.
    Failed,
    /// The become user does not exist on the host.
    NoUser,
    /// The saved plan is stale.
    Stale,
    /// The saved plan has already been applied in full. This is not a failure; there is nothing
    /// left to do.
    Applied,
    /// A problem on the controller, such as a full disk or a missing program.
    System,
}

/// The reasons for an error that callers tell apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// A playbook, role, file or handler does not exist. Ansible does not count that as a parser error.
    MissingFile,
    /// The host allows no more SSH sessions on this connection (`MaxSessions`).
    NoSshChannel,
}

/// An error or warning.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{summary}")]
pub struct Diagnostic {
    /// The category of the error.
    pub kind: Kind,
    /// Set if a caller treats this error differently from others of its kind.
    pub cause: Option<Cause>,
    /// What is wrong, in one short sentence without a full stop.
    pub summary: String,
    /// Ansible's wording of the error, which playbooks match against in a result's `msg`. `None` if
    /// the summary is sufficient.
    pub ansible_message: Option<String>,
    /// The source location.
    pub place: Option<SourceLocation>,
    /// Details shown under the highlighted source text.
    pub label: Option<String>,
    /// Additional context, such as the OS error or the include chain.
    pub notes: Vec<String>,
    /// Suggestions for fixing the problem.
    pub hints: Vec<String>,
}

impl Diagnostic {
    /// Creates an error without a source location.
    pub fn new(kind: Kind, summary: impl Into<String>) -> Diagnostic {
        Diagnostic {
            kind,
            cause: None,
            summary: summary.into(),
            ansible_message: None,
            place: None,
            label: None,
            notes: Vec::new(),
            hints: Vec::new(),
        }
    }
    /// Creates an error about an invalid file or option.
    pub fn input(summary: impl Into<String>) -> Diagnostic {
        Diagnostic::new(Kind::Input, summary)
    }
    /// Creates a diagnostic of kind `Unknown`: `what` is unknown until apply because it depends on
    /// `cause`.
    pub fn unknown(what: &str, cause: &str) -> Diagnostic {
        Diagnostic::new(Kind::Unknown, format!("`{what}` depends on {cause}"))
    }
    /// Sets the source location, unless the diagnostic has one already.
    #[must_use]
    pub fn at(mut self, location: &SourceLocation) -> Diagnostic {
        self.place.get_or_insert_with(|| location.clone());
        self
    }
    /// Sets Ansible's wording of the error, which a task result shows as `msg`.
    #[must_use]
    pub fn with_ansible_message(mut self, message: impl Into<String>) -> Diagnostic {
        self.ansible_message = Some(message.into());
        self
    }
    /// Prefixes Ansible's wording of the error with `activity`, the step that failed.
    #[must_use]
    pub fn with_ansible_context(mut self, activity: &str) -> Diagnostic {
        self.ansible_message = Some(format!("{activity}: {}", self.ansible_message()));
        self
    }
    /// Returns Ansible's wording of the error, falling back to the summary.
    pub fn ansible_message(&self) -> &str {
        self.ansible_message.as_ref().unwrap_or(&self.summary)
    }
    /// Sets the cause.
    #[must_use]
    pub fn caused_by(mut self, cause: Cause) -> Diagnostic {
        self.cause = Some(cause);
        self
    }

    /// Sets the label shown under the highlighted source text.
    #[must_use]
    pub fn label(mut self, label: impl Into<String>) -> Diagnostic {
        self.label = Some(label.into());
        self
    }
    /// Adds a note with additional context.
    #[must_use]
    pub fn note(mut self, note: impl Into<String>) -> Diagnostic {
        self.notes.push(note.into());
        self
    }
    /// Adds a suggestion for fixing the problem.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Diagnostic {
        self.hints.push(hint.into());
        self
    }
    /// Adds a "did you mean" hint if one of the `candidates` is similar to `misspelled`.
    #[must_use]
    pub fn suggest_similar<'a>(
        self,
        misspelled: &str,
        candidates: impl IntoIterator<Item = &'a str>,
    ) -> Diagnostic {
        match protocol::arguments::closest_match(misspelled, candidates) {
            Some(name) => self.hint(format!("did you mean `{name}`?")),
            None => self,
        }
    }
}

/// Lets a function that can return several errors return a single one.
impl From<Box<Diagnostic>> for Vec<Diagnostic> {
    fn from(error: Box<Diagnostic>) -> Vec<Diagnostic> {
        vec![*error]
    }
}

/// Formats a type name for use in a sentence: `an integer`, `a list`, `nothing`.
pub fn with_article(name: &str) -> String {
    match name {
        "null" => "nothing".to_string(),
        "unknown" => "known only after apply".to_string(),
        name if name.starts_with(['a', 'e', 'i', 'o', 'u']) => format!("an {name}"),
        name => format!("a {name}"),
    }
}

/// A result whose error defaults to a [`Diagnostic`].
pub type Result<T, E = Box<Diagnostic>> = std::result::Result<T, E>;
