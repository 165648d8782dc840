//! The names of templates in the engine. A name holds the template's own text, so that the engine loads it without any file.

use super::literal::literal;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// Starts the name of a template that is its own text.
const TEXT: char = '\u{1}';
/// Starts the name of a template file: its path, NUL, its text.
const FILE: char = '\u{2}';
/// Starts the name of a template that is its own text, whose backslashes stand for themselves.
const LITERAL: char = '\u{3}';
/// Starts the name of a template in whose text unknown values leave gaps; its usual name follows.
const GAPS: char = '\u{4}';

/// Starts the name of a template that is imported without context; its usual name follows.
const APART: char = '\u{5}';

/// Names a template by its text.
pub(crate) fn of_text(text: &str) -> String {
    format!("{TEXT}{text}")
}

/// Names a template that stands in a playbook, where backslashes in texts stand for themselves.
pub(crate) fn of_playbook(text: &str) -> String {
    let kind = if text.contains('\\') { LITERAL } else { TEXT };
    format!("{kind}{text}")
}

/// Names a template file by its path and text.
pub(crate) fn of_file(path: &Path, text: &str) -> String {
    format!("{FILE}{}\0{text}", path.display())
}

/// Marks a template's name for partial rendering, with placeholders for unknown values.
pub(crate) fn with_gaps(name: &str) -> String {
    format!("{GAPS}{name}")
}

/// Marks a template's name, or a file name to look for, as imported without context.
pub(crate) fn apart(name: &str) -> String {
    format!("{APART}{name}")
}

/// Returns the name without the mark that `apart` adds; `None` if it has no such mark.
pub(crate) fn seeing(name: &str) -> Option<&str> {
    name.strip_prefix(APART)
}

/// Returns true if the name is marked for partial rendering by `with_gaps`.
pub(crate) fn has_gaps(name: &str) -> bool {
    seeing(name).unwrap_or(name).starts_with(GAPS)
}

/// Returns true if the name is that of a template file.
pub(crate) fn is_file(name: &str) -> bool {
    seeing(name).unwrap_or(name).starts_with(FILE)
}

/// Returns the text of the template that has this name.
pub(crate) fn source_of(name: &str) -> Option<Cow<'_, str>> {
    let name = name.trim_start_matches([GAPS, APART]);
    if let Some(text) = name.strip_prefix(TEXT) {
        return Some(Cow::Borrowed(text));
    }
    match name.strip_prefix(LITERAL) {
        Some(text) => Some(Cow::Owned(literal(text))),
        None => name.strip_prefix(FILE)?.split_once('\0').map(|(_, text)| Cow::Borrowed(text)),
    }
}

/// Returns the path and text of a template file.
pub(crate) fn file_of(name: &str) -> Option<(PathBuf, String)> {
    let (path, text) = name.trim_start_matches([GAPS, APART]).strip_prefix(FILE)?.split_once('\0')?;
    Some((PathBuf::from(path), text.to_owned()))
}
