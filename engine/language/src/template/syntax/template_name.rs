//! Encodes MiniJinja template names. A name embeds the template's source, so the loader needs no
//! file.

use super::literal::literal;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// Prefix of an inline template, followed by its source.
const TEXT: char = '\u{1}';
/// Prefix of a template file, followed by its path, NUL and its source.
const FILE: char = '\u{2}';
/// Prefix of an inline template whose backslashes are literal.
const LITERAL: char = '\u{3}';
/// Prefix for partial rendering, followed by the normal name.
const GAPS: char = '\u{4}';

/// Prefix for an import without context, followed by the normal name.
const APART: char = '\u{5}';

/// Returns the name of an inline template.
pub(crate) fn of_text(text: &str) -> String {
    format!("{TEXT}{text}")
}

/// Returns the name of a playbook template, in which backslashes in string literals are literal.
pub(crate) fn of_playbook(text: &str) -> String {
    let kind = if text.contains('\\') { LITERAL } else { TEXT };
    format!("{kind}{text}")
}

/// Returns the name of a template file.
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

/// Returns the source of the template with this name.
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
    let (path, text) =
        name.trim_start_matches([GAPS, APART]).strip_prefix(FILE)?.split_once('\0')?;
    Some((PathBuf::from(path), text.to_owned()))
}
