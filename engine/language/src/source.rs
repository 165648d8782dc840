//! Source text and locations within it.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Source text and its display name. Cloning is cheap.
#[derive(Clone)]
pub struct Source(Arc<SourceData>);

struct SourceData {
    path: PathBuf,
    text: String,
    secret: bool,
}

impl Source {
    /// Creates a source with the path or name to display for it, such as `site.yaml` or
    /// `--extra-vars`.
    pub fn new(path: impl Into<PathBuf>, text: impl Into<String>) -> Source {
        Source::with_secrecy(path.into(), text.into(), false)
    }
    /// Creates a source from decrypted text. Messages never quote it, and its values are secret.
    pub fn secret(path: impl Into<PathBuf>, text: impl Into<String>) -> Source {
        Source::with_secrecy(path.into(), text.into(), true)
    }
    fn with_secrecy(path: PathBuf, text: String, secret: bool) -> Source {
        let text = text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text);
        Source(Arc::new(SourceData { path, text, secret }))
    }
    /// Returns true if both are clones of one `Source`; equal text is not enough.
    pub fn ptr_eq(&self, other: &Source) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
    /// Returns true if the text was encrypted.
    pub fn is_secret(&self) -> bool {
        self.0.secret
    }
    /// Returns the path or display name.
    pub fn path(&self) -> &Path {
        &self.0.path
    }
    /// Returns the whole text.
    pub fn text(&self) -> &str {
        &self.0.text
    }
    /// Returns a line by its 1-based number, without the line ending.
    pub fn line(&self, number: u32) -> Option<&str> {
        self.0.text.lines().nth((number as usize).checked_sub(1)?)
    }
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0.path.display())
    }
}

/// The location in a source where a value starts.
#[derive(Debug, Clone)]
pub struct SourceLocation {
    /// The source text.
    pub source: Source,
    /// The 1-based line number.
    pub line: u32,
    /// The 1-based column, in characters.
    pub column: u32,
    /// The length of the span in characters, or 0 if unknown.
    pub length: u32,
}

impl SourceLocation {
    /// Returns a location outside any file, for values that the engine generates.
    pub fn synthetic(name: &str) -> SourceLocation {
        SourceLocation { source: Source::new(name, ""), line: 0, column: 0, length: 0 }
    }
}

/// Formats as `path:line:column`, which editors and terminals turn into a link.
impl fmt::Display for SourceLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}", self.source.path().display()),
            _ => write!(f, "{}:{}:{}", self.source.path().display(), self.line, self.column),
        }
    }
}
