//! The roles that arguments of these names have in every module.

/// The arguments that may name a task's subject, in order of preference.
pub(crate) const SUBJECT_ARGUMENTS: [&str; 9] =
    ["path", "dest", "name", "pkg", "url", "src", "_raw_params", "cmd", "argv"];

/// Arguments whose value is written to a file unchanged.
pub(crate) const CONTENT_ARGUMENTS: [&str; 4] = ["content", "line", "block", "value"];
