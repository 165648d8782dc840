//! The output of programs that are still running.

use serde::{Deserialize, Serialize};

/// How an agent reports the output of a request's programs while they run.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct LiveOutput {
    /// True if every program is the task's own. Otherwise only package managers are reported, since
    /// a module's queries may print secrets.
    pub includes_all_programs: bool,
    /// True if only the latest line is needed.
    pub is_latest_only: bool,
    /// The limit for the lines of one message.
    pub max_bytes: usize,
}

/// Whole lines of output. A line is never cut, because a part of a secret could not be redacted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputLines {
    /// The number of lines that were left out because of the size limit.
    pub skipped: usize,
    /// The lines, without their endings.
    pub lines: Vec<String>,
}
