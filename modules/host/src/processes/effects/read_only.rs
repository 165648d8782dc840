//! Recognises command lines that change nothing.

use super::{has_unknown_part, read_only_commands};

/// Returns true if a command line has literal arguments, and runs only programs that change nothing.
pub fn is_read_only_line(line: &str) -> bool {
    !has_unknown_part(line) && read_only_commands(&["sh", "-c", line].map(String::from)).is_some()
}
