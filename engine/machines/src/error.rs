//! Errors for failed file operations and helper programs.

use language::diagnostic::{Diagnostic, Kind, Result};
use std::path::Path;
use std::process::{Command, Stdio};

/// Returns an error about a problem on the controller.
pub(crate) fn system_error(summary: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Kind::System, summary)
}

/// Returns a `map_err` function that reports "cannot `verb` `path`".
pub(crate) fn io_error(verb: &str, path: &Path) -> impl FnOnce(std::io::Error) -> Box<Diagnostic> {
    move |error| {
        Box::new(
            system_error(format!("cannot {verb} `{}`", path.display())).note(error.to_string()),
        )
    }
}

/// Runs a program to completion and returns its standard output.
pub(crate) fn output_of(command: &mut Command) -> Result<String> {
    let program = Path::new(command.get_program()).to_owned();
    tracing::debug!(?program, "running");
    let output = command.stdin(Stdio::null()).output().map_err(io_error("run", &program))?;
    if !output.status.success() {
        let error = system_error(format!("`{}` failed ({})", program.display(), output.status));
        return Err(Box::new(error.note(String::from_utf8_lossy(&output.stderr).trim())));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the last `count` non-empty lines of a log, without terminal escape sequences.
pub(crate) fn log_tail(path: &Path, count: usize) -> String {
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) => return format!("(cannot read `{}`: {error})", path.display()),
    };
    let text = String::from_utf8_lossy(&bytes);
    let lines = text.lines().rev().map(without_escapes).filter(|line| !line.is_empty());
    let mut lines: Vec<String> = lines.take(count).collect();
    if lines.is_empty() {
        return "(empty)".to_owned();
    }
    lines.reverse();
    lines.join("\n")
}

fn without_escapes(line: &str) -> String {
    let (mut plain, mut is_escape) = (String::new(), false);
    for character in line.chars() {
        if is_escape {
            is_escape = !character.is_ascii_alphabetic();
        } else if character == '\u{1b}' {
            is_escape = true;
        } else if !character.is_control() {
            plain.push(character);
        }
    }
    plain.trim_end().to_owned()
}
