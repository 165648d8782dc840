//! The content of a string value.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A string that is cheap to clone. It dereferences to `str`, and compares and hashes like one.
#[derive(Clone, Eq)]
pub struct SharedStr {
    text: Arc<str>,
    is_verbatim: bool,
}

impl SharedStr {
    /// Creates a string that templates never convert to another value, as ansible-core 2.18 would do with one
    /// that looks like a list.
    pub fn verbatim(text: &str) -> SharedStr {
        SharedStr { text: text.into(), is_verbatim: true }
    }

    /// Returns true for a string from [`SharedStr::verbatim`].
    pub fn is_verbatim(&self) -> bool {
        self.is_verbatim
    }

    /// Returns the text, without copying it.
    pub fn to_arc(&self) -> Arc<str> {
        Arc::clone(&self.text)
    }
}

impl<T: Into<Arc<str>>> From<T> for SharedStr {
    fn from(text: T) -> SharedStr {
        SharedStr { text: text.into(), is_verbatim: false }
    }
}

impl std::ops::Deref for SharedStr {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl AsRef<str> for SharedStr {
    fn as_ref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for SharedStr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.text, f)
    }
}

impl fmt::Debug for SharedStr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.text, f)
    }
}

impl PartialEq for SharedStr {
    fn eq(&self, other: &SharedStr) -> bool {
        self.text == other.text
    }
}

impl Hash for SharedStr {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}
