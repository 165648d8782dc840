//! The error type for service requests.

/// A failed request, with details and a hint for the user.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Failure {
    /// A one-sentence description of the problem.
    pub summary: String,
    /// The service's error message and other details.
    pub notes: Vec<String>,
    /// A suggested fix.
    pub hint: Option<String>,
    /// The service's error code.
    pub code: Option<String>,
    /// The HTTP status, if there was a response.
    pub status: Option<u16>,
}

/// The result of a service request.
pub type Result<T, E = Box<Failure>> = std::result::Result<T, E>;

impl Failure {
    /// Creates a failure from a one-sentence summary.
    pub fn new(summary: impl Into<String>) -> Failure {
        Failure { summary: summary.into(), ..Failure::default() }
    }

    /// Adds a note.
    #[must_use]
    pub fn note(mut self, note: impl Into<String>) -> Failure {
        self.notes.push(note.into());
        self
    }

    /// Sets the hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Failure {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the service's error code.
    #[must_use]
    pub fn code(mut self, code: impl Into<String>) -> Failure {
        self.code = Some(code.into());
        self
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.summary)?;
        self.notes.iter().try_for_each(|note| write!(f, ": {note}"))?;
        self.hint.iter().try_for_each(|hint| write!(f, "; {hint}"))
    }
}
