//! Encodes MiniJinja template names. A name embeds the template's source, so the loader needs no
//! file.

use super::literal::with_literal_backslashes;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// Prefix of an inline template, followed by its source.
const TEXT_PREFIX: char = '\u{1}';
/// Prefix of a template file, followed by its path, NUL and its source.
const FILE_PREFIX: char = '\u{2}';
/// Prefix of an inline template whose backslashes are literal.
const LITERAL_PREFIX: char = '\u{3}';
/// Prefix for partial rendering, followed by the normal name.
const PARTIAL_RENDER_PREFIX: char = '\u{4}';

/// Prefix for an import without context, followed by the normal name.
const NO_CONTEXT_PREFIX: char = '\u{5}';

/// Returns the name of an inline template.
pub(crate) fn for_text(text: &str) -> String {
    format!("{TEXT_PREFIX}{text}")
}

/// Returns the name of a playbook template, in which backslashes in string literals are literal.
pub(crate) fn for_playbook(text: &str) -> String {
    let kind = if text.contains('\\') { LITERAL_PREFIX } else { TEXT_PREFIX };
    format!("{kind}{text}")
}

/// Returns the name of a template file.
pub(crate) fn for_file(path: &Path, text: &str) -> String {
    format!("{FILE_PREFIX}{}\0{text}", path.display())
}

/// Marks a template's name for partial rendering, with placeholders for unknown values.
pub(crate) fn for_partial_render(name: &str) -> String {
    format!("{PARTIAL_RENDER_PREFIX}{name}")
}

/// Marks a template's name, or a file name to look for, as imported without context.
pub(crate) fn without_context(name: &str) -> String {
    format!("{NO_CONTEXT_PREFIX}{name}")
}

/// Returns the name without the mark that `without_context` adds; `None` if it has no such mark.
pub(crate) fn strip_no_context_prefix(name: &str) -> Option<&str> {
    name.strip_prefix(NO_CONTEXT_PREFIX)
}

/// Returns true if the name is marked for partial rendering by `for_partial_render`.
pub(crate) fn is_partial_render(name: &str) -> bool {
    strip_no_context_prefix(name).unwrap_or(name).starts_with(PARTIAL_RENDER_PREFIX)
}

/// Returns true if the name is that of a template file.
pub(crate) fn is_file(name: &str) -> bool {
    strip_no_context_prefix(name).unwrap_or(name).starts_with(FILE_PREFIX)
}

/// Returns the source of the template with this name.
pub(crate) fn source_of(name: &str) -> Option<Cow<'_, str>> {
    let name = name.trim_start_matches([PARTIAL_RENDER_PREFIX, NO_CONTEXT_PREFIX]);
    if let Some(text) = name.strip_prefix(TEXT_PREFIX) {
        return Some(Cow::Borrowed(text));
    }
    match name.strip_prefix(LITERAL_PREFIX) {
        Some(text) => Some(Cow::Owned(with_literal_backslashes(text))),
        None => {
            name.strip_prefix(FILE_PREFIX)?.split_once('\0').map(|(_, text)| Cow::Borrowed(text))
        }
    }
}

/// Decodes the path and source text that `for_file` embedded in a MiniJinja template name. Returns
/// `None` for an inline template.
pub(crate) fn file_of(name: &str) -> Option<(PathBuf, String)> {
    let (path, text) = name
        .trim_start_matches([PARTIAL_RENDER_PREFIX, NO_CONTEXT_PREFIX])
        .strip_prefix(FILE_PREFIX)?
        .split_once('\0')?;
    Some((PathBuf::from(path), text.to_owned()))
}
