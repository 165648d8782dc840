//! Unified diffs of texts, in the format of `diff -u` (POSIX).

use similar::algorithms::{Capture, Compact, Replace, myers};
use similar::udiff::UnifiedHunkHeader;
use similar::{ChangeTag, DiffOp, group_diff_ops};
use std::collections::HashMap;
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

/// Returns the edits that turn `old` into `new`. They are those of `similar::TextDiff`, which would
/// compile all of that crate's algorithms, each for several types.
pub(crate) fn diff_lines<'a>(old: &[&'a str], new: &[&'a str]) -> Vec<DiffOp> {
    let mut ids: HashMap<&str, usize> = HashMap::new();
    let [old, new] = [old, new].map(|lines| {
        let id = |line| {
            let next_id = ids.len();
            *ids.entry(line).or_insert(next_id)
        };
        lines.iter().copied().map(id).collect::<Vec<_>>()
    });
    let mut hook = Compact::new(Replace::new(Capture::new()), &old[..], &new[..]);
    let Ok(()) = myers::diff(&mut hook, &old[..], 0..old.len(), &new[..], 0..new.len());
    hook.into_inner().into_inner().into_ops()
}

/// Compares the old and new `texts`, but prints the corresponding lines of `shown`.
pub(crate) fn unified_shown_as(texts: [&str; 2], shown: [&str; 2], context_lines: usize) -> String {
    let [[old, new], [shown_old, shown_new]] =
        [texts, shown].map(|pair| pair.map(|text| text.split_inclusive('\n').collect::<Vec<_>>()));
    let hunks = group_diff_ops(diff_lines(&old, &new), context_lines);
    let mut out = String::new();
    for hunk in hunks.iter().filter(|hunk| !hunk.is_empty()) {
        let _ = writeln!(out, "{}", UnifiedHunkHeader::new(hunk));
        for change in hunk.iter().flat_map(|edit| edit.iter_changes(&old, &new)) {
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
    use similar::TextDiff;

    /// Saved plans contain diffs, so the choice among equally short ones must not change.
    #[test]
    fn generated_edits_give_the_diffs_of_text_diff() {
        let mut state = 1_usize;
        let mut below = |limit: usize| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 16) % limit
        };
        for round in 0..300 {
            let (count, variety) =
                (below([12, 150, 700][round % 3]), 2 + below([4, 500][round % 2]));
            let old: Vec<String> = (0..count).map(|_| format!("{}\n", below(variety))).collect();
            let mut new = old.clone();
            for _ in 0..below(2 + count / 3) {
                let start = below(new.len() + 1);
                let end = new.len().min(start + below(3));
                new.splice(start..end, (0..below(3)).map(|_| format!("{}\n", below(variety * 2))));
            }
            let (old, new) = (old.concat(), new.concat());
            let expected = TextDiff::from_lines(&old, &new).unified_diff().to_string();
            assert_eq!(unified(&old, &new), expected, "round {round}");
        }
    }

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
