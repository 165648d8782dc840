//! Texts that the user wrote, and places in them.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A text with the name it is shown under. Cloning is cheap.
#[derive(Clone)]
pub struct Source(Arc<Text>);

struct Text {
    path: PathBuf,
    text: String,
    secret: bool,
}

impl Source {
    /// Returns a text and the path or name it is shown under, e.g. `site.yaml` or `--extra-vars`.
    pub fn new(path: impl Into<PathBuf>, text: impl Into<String>) -> Source {
        Source::with(path.into(), text.into(), false)
    }
    /// Returns a text that was encrypted: messages do not quote it, and the values in it are secret.
    pub fn secret(path: impl Into<PathBuf>, text: impl Into<String>) -> Source {
        Source::with(path.into(), text.into(), true)
    }
    fn with(path: PathBuf, text: String, secret: bool) -> Source {
        let text = text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text);
        Source(Arc::new(Text { path, text, secret }))
    }
    /// Returns true if both are clones of one `Source`; equal text is not enough.
    pub fn is(&self, other: &Source) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
    /// Returns true if the text was encrypted.
    pub fn is_secret(&self) -> bool {
        self.0.secret
    }
    /// Returns path or name.
    pub fn path(&self) -> &Path {
        &self.0.path
    }
    /// Returns the whole text.
    pub fn text(&self) -> &str {
        &self.0.text
    }
    /// Returns one line, counted from 1, without its end.
    pub fn line(&self, number: u32) -> Option<&str> {
        self.0.text.lines().nth((number as usize).checked_sub(1)?)
    }
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0.path.display())
    }
}

/// A place in a source: where a value starts.
#[derive(Debug, Clone)]
pub struct Place {
    /// The text.
    pub source: Source,
    /// Line, counted from 1.
    pub line: u32,
    /// Column in characters, counted from 1.
    pub column: u32,
    /// How many characters of the line it covers; 0 when not known.
    pub length: u32,
}

impl Place {
    /// Returns a place in no file, for values made by the program itself.
    pub fn nowhere(name: &str) -> Place {
        Place { source: Source::new(name, ""), line: 0, column: 0, length: 0 }
    }
}

/// `path:line:column`, the form that editors and terminals link.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}", self.source.path().display()),
            _ => write!(f, "{}:{}:{}", self.source.path().display(), self.line, self.column),
        }
    }
}
