//! Unified diffs of texts, in the format of `diff -u` (POSIX).

use similar::{ChangeTag, TextDiff};
use std::fmt::Write;

/// Lines of context around a change.
pub const CONTEXT_LINES: usize = 3;

/// Returns the unified diff of two texts, which is empty if they are equal. Only `\n` ends a line.
/// Text after a carriage return is part of the same line, as it is for programs that read the file.
pub fn unified(before: &str, after: &str) -> String {
    unified_with_context(before, after, CONTEXT_LINES)
}

/// Like [`unified`], with `context_lines` unchanged lines around each change.
pub fn unified_with_context(before: &str, after: &str, context_lines: usize) -> String {
    unified_shown_as([before, after], [before, after], context_lines)
}

/// Compares the old and new `texts`, but prints the corresponding lines of `shown`.
pub(crate) fn unified_shown_as(texts: [&str; 2], shown: [&str; 2], context_lines: usize) -> String {
    let [[old, new], [shown_old, shown_new]] =
        [texts, shown].map(|pair| pair.map(|text| text.split_inclusive('\n').collect::<Vec<_>>()));
    let diff = TextDiff::from_slices(&old, &new);
    let mut out = String::new();
    for hunk in diff.unified_diff().context_radius(context_lines).iter_hunks() {
        let _ = writeln!(out, "{}", hunk.header());
        for change in hunk.iter_changes() {
            let old_line = change.old_index().and_then(|index| shown_old.get(index));
            let new_line = change.new_index().and_then(|index| shown_new.get(index));
            // An unchanged line may be withheld on only one side.
            let mut lines = old_line.into_iter().chain(new_line).copied();
            let line = lines
                .clone()
                .find(|line| *line != change.value())
                .or_else(|| lines.next())
                .unwrap_or("\n");
            let sign = match change.tag() {
                ChangeTag::Delete => '-',
                ChangeTag::Insert => '+',
                ChangeTag::Equal => ' ',
            };
            let end = if line.ends_with('\n') { "" } else { "\n\\ No newline at end of file\n" };
            let _ = write!(out, "{sign}{line}{end}");
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_matches_diff() {
        for (before, after) in [
            ("a\nb\n", "a\nc\n"),
            ("", "a\r\nb"),
            ("a", "b"),
            ("x\n\n\n\n\n\n\ny", "x\n1\n\n\n\n\n\nz\n"),
            ("a\n", "a\n"),
        ] {
            assert_eq!(
                unified(before, after),
                TextDiff::from_lines(before, after).unified_diff().to_string()
            );
        }
        assert_eq!(unified("a\n", "all\r# none\n"), "@@ -1 +1 @@\n-a\n+all\r# none\n");
    }
}
