//! Helpers for the arguments and output of external commands.

use crate::diagnostic::{Diagnostic, Result};
use formats::shell::{self, Dialect, SplitError};

/// Splits a line into words as a POSIX shell would, honouring quotes and backslashes. Nothing is
/// expanded.
///
/// # Errors
/// Kind `Input` for an unclosed quote or a trailing backslash.
pub fn split_args(line: &str) -> Result<Vec<String>> {
    shell::split(line, Dialect::Options).map_err(|error| {
        let problem = match error {
            SplitError::UnclosedSingleQuote | SplitError::UnclosedDoubleQuote => {
                "a quote is not closed"
            }
            SplitError::TrailingBackslash => "there is a trailing backslash",
        };
        Box::new(Diagnostic::input(format!("{problem} in `{line}`")))
    })
}

/// Returns the last five non-empty lines of a string.
pub fn last_lines(text: &str) -> Vec<String> {
    let lines: Vec<&str> =
        text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    lines[lines.len().saturating_sub(5)..].iter().map(|line| (*line).to_owned()).collect()
}
