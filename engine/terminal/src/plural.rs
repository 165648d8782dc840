//! Counts in messages.

/// Formats a count with its noun, which gets an `s` unless the count is 1: "1 host", "2 hosts".
pub fn pluralize(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
