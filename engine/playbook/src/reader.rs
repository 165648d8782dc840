//! The parser state for one file. It collects all errors instead of stopping at the first.

use super::files::Files;
use language::diagnostic::Diagnostic;
use language::offline;
use language::yaml::Node;
use std::path::Path;

/// Reads the plays and tasks of one file.
pub(super) struct Reader<'a> {
    /// The file.
    pub(super) path: &'a Path,
    /// The file cache, which also collects warnings.
    pub(super) files: &'a Files,
    errors: Vec<Diagnostic>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(path: &'a Path, files: &'a Files) -> Reader<'a> {
        Reader { path, files, errors: Vec::new() }
    }

    /// Records an error.
    pub(super) fn error(&mut self, error: Diagnostic) {
        self.errors.push(error);
    }

    /// Warns about `include`, which was removed in Ansible 2.16.
    pub(super) fn warn_removed_include(&self, node: &Node, replacement: &str) {
        let warning =
            Diagnostic::input("`include` is outdated: Ansible removed it in 2.16").at(node.place());
        self.files.warn(warning.hint(format!("write `{replacement}` instead")));
    }

    /// Returns the value, or all errors in source order. A tolerant process records the errors, and
    /// continues with what could be parsed.
    pub(super) fn finish<T>(self, value: T) -> Result<T, Vec<Diagnostic>> {
        let path = self.path;
        let errors =
            self.into_errors().into_iter().filter_map(|error| offline::tolerate(error, path).err());
        let errors: Vec<Diagnostic> = errors.map(|error| *error).collect();
        if errors.is_empty() { Ok(value) } else { Err(errors) }
    }

    /// Returns all errors in source order.
    pub(super) fn into_errors(mut self) -> Vec<Diagnostic> {
        self.errors.sort_by_key(|error| {
            error.place.as_ref().map(|location| (location.line, location.column))
        });
        self.errors
    }

    /// Returns the value, or the first error with the others attached as notes.
    pub(super) fn finish_with_first<T>(self, value: T) -> language::diagnostic::Result<T> {
        self.finish(value).map_err(|errors| {
            let mut errors = errors.into_iter();
            let first = errors.next().unwrap_or_else(|| Diagnostic::input("invalid file"));
            Box::new(errors.fold(first, |first, other| {
                let location = other.place.as_ref().map(|p| format!("{p}: ")).unwrap_or_default();
                let hints: String = other.hints.iter().map(|hint| format!(" ({hint})")).collect();
                first.note(format!("also {location}{}{hints}", other.summary))
            }))
        })
    }
}
