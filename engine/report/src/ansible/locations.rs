//! Formats source locations and excerpts as Ansible does.

use language::diagnostic::Diagnostic;
use language::source::SourceLocation;
use plan::event::TaskInfo;
use std::fmt::Write;
use terminal::escape::{escape_multiline, escape_single_line};

/// Returns Ansible's `task path: <file>:<line>` line for a task.
pub(super) fn task_path_line(task: &TaskInfo) -> String {
    match task
        .at
        .as_ref()
        .and_then(|at| Some((std::path::absolute(at.source.path()).ok()?, at.line)))
    {
        Some((path, number)) => {
            format!("task path: {}:{number}", escape_single_line(&path.display().to_string()))
        }
        None => format!("task path: {}", task.place),
    }
}

/// Formats an error as Ansible's `[ERROR]` block, with source excerpt, notes and hints.
pub fn error_block(error: &Diagnostic) -> String {
    let location =
        error.place.as_ref().map(|location| source_excerpt(location, true)).unwrap_or_default();
    let notes: String = error
        .notes
        .iter()
        .chain(&error.hints)
        .map(|note| format!("{}\n", escape_multiline(note)))
        .collect();
    format!("[ERROR]: {}\n{location}{notes}", escape_multiline(error.ansible_message()))
}

/// Formats `Origin: <file>:<line>:<column>`, followed by that source line and the two before it if
/// `shows_source` is true and the source is not secret.
pub(super) fn source_excerpt(location: &SourceLocation, shows_source: bool) -> String {
    let path = std::path::absolute(location.source.path())
        .unwrap_or_else(|_| location.source.path().to_path_buf());
    let mut text = format!(
        "Origin: {}:{}:{}\n\n",
        escape_single_line(&path.display().to_string()),
        location.line,
        location.column
    );
    if location.source.is_secret() || !shows_source {
        return text;
    }
    let width = location.line.to_string().len();
    for number in location.line.saturating_sub(2).max(1)..=location.line {
        let source_line = escape_single_line(location.source.line(number).unwrap_or_default());
        let _ = writeln!(text, "{}", format!("{number:>width$} {source_line}").trim_end());
    }
    let _ = writeln!(
        text,
        "{}^ column {}",
        " ".repeat(width + location.column as usize),
        location.column
    );
    text
}
