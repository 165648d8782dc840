//! Matches a text against the part that a plan shows: either the lines that a task ensures, or
//! everything except some values.

use language::vault::REDACTED;
use protocol::value::UNKNOWN_PLACEHOLDER;
use protocol::withheld::NOT_SHOWN;
use std::collections::HashSet;

/// A text with placeholders, stored as the literal parts between them. A placeholder on its own
/// line may also match no lines.
struct TextPattern<'t> {
    first: &'t str,
    /// The literal part after each placeholder, and whether it starts a line.
    rest: Vec<(&'t str, bool)>,
}

impl<'t> TextPattern<'t> {
    /// Splits a text that a plan shows at its placeholders for unknown and redacted values.
    fn parse(pattern: &'t str) -> TextPattern<'t> {
        let mut parts = Vec::new();
        let mut remaining = pattern;
        while let Some((at, placeholder)) = [UNKNOWN_PLACEHOLDER, REDACTED, NOT_SHOWN]
            .into_iter()
            .filter_map(|placeholder| Some((remaining.find(placeholder)?, placeholder)))
            .min()
        {
            parts.push(&remaining[..at]);
            remaining = &remaining[at + placeholder.len()..];
        }
        parts.push(remaining);
        let first = parts.remove(0);
        let mut before = Some(first);
        let rest = parts.into_iter().map(|part| {
            // True if the placeholder is preceded only by whitespace on its line.
            let is_alone_on_line = before
                .is_some_and(|text| text.rsplit('\n').next().unwrap_or_default().trim().is_empty());
            let after_newline = part.strip_prefix('\n').filter(|_| is_alone_on_line);
            before = Some(part).filter(|part| part.contains('\n'));
            after_newline.map_or((part, false), |part| (part, true))
        });
        TextPattern { first, rest: rest.collect() }
    }
}

/// Returns true if `text` matches `pattern`, in which each placeholder for an unknown or redacted
/// value matches any text.
pub(super) fn matches_pattern(pattern: &str, text: &str) -> bool {
    let TextPattern { first, rest } = TextPattern::parse(pattern);
    let Some((last, middle_parts)) = rest.split_last() else { return pattern == text };
    let Some(mut remaining) = text.strip_prefix(first) else { return false };
    // A part that starts a line may be preceded only by whitespace.
    let is_valid_position = |remaining: &str, at: usize, starts_line: bool| {
        !starts_line || remaining[..at].rsplit('\n').next().unwrap_or_default().trim().is_empty()
    };
    for (part, starts_line) in middle_parts {
        let Some((at, _)) = remaining
            .match_indices(part)
            .find(|(at, _)| is_valid_position(remaining, *at, *starts_line))
        else {
            return false;
        };
        remaining = &remaining[at + part.len()..];
    }
    remaining.ends_with(last.0)
        && is_valid_position(remaining, remaining.len() - last.0.len(), last.1)
}

/// Returns true if the diff `current` produces the same text as the diff `planned`, with any values
/// for the placeholders, and changes no lines outside the planned hunks.
pub(super) fn produces_planned_text(planned: &str, current: &str) -> bool {
    if planned.starts_with("@@ -0,0 ") && !current.starts_with("@@ -0,0 ") {
        // The old content was unknown, so everything shown now must be part of what the plan shows.
        let planned_lines: Vec<&str> =
            hunks(planned).into_iter().flat_map(|hunk| hunk.new).collect();
        return hunks(current)
            .iter()
            .all(|hunk| matches_consecutive_lines(&planned_lines, &hunk.new));
    }
    let (planned, mut changes) = (hunks(planned), changes(current));
    let all_hunks_match = planned.iter().all(|hunk| {
        let end = hunk.from + hunk.old.len();
        let is_in_hunk = |change: &LineChange<'_>| {
            change.from >= hunk.from && change.from + change.removed_count <= end
        };
        let (mut text, mut at) = (String::new(), hunk.from);
        for change in changes.extract_if(.., |change| is_in_hunk(change)) {
            text.extend(hunk.old[at - hunk.from..change.from - hunk.from].iter().copied());
            text.extend(change.new);
            at = change.from + change.removed_count;
        }
        text.extend(hunk.old[at - hunk.from..].iter().copied());
        matches_pattern(&hunk.new.concat(), &text)
    });
    all_hunks_match && changes.is_empty()
}

/// Returns true if `lines` match a consecutive run of `patterns`: lines whose placeholders match
/// any text.
fn matches_consecutive_lines(patterns: &[&str], lines: &[&str]) -> bool {
    let (Some(first), Some(last)) = (lines.first(), lines.last()) else { return true };
    let matching_indices = |line: &str| {
        patterns
            .iter()
            .enumerate()
            .filter(move |(_, shown)| matches_pattern(shown, line))
            .map(|(at, _)| at)
            .collect::<Vec<_>>()
    };
    let (starts, ends, text) = (matching_indices(first), matching_indices(last), lines.concat());
    starts.iter().any(|from| {
        ends.iter().any(|to| from <= to && matches_pattern(&patterns[*from..=*to].concat(), &text))
    })
}

/// A diff hunk: its old and new lines, and the number of lines before it in the old text.
#[derive(Default)]
struct Hunk<'d> {
    from: usize,
    old: Vec<&'d str>,
    new: Vec<&'d str>,
}

/// New lines that replace `removed_count` old lines, starting after the first `from` lines of the
/// old text.
struct LineChange<'d> {
    from: usize,
    removed_count: usize,
    new: Vec<&'d str>,
}

/// The number of lines before a hunk in the old text.
fn lines_before(header: &str) -> Option<usize> {
    let range = header.strip_prefix("@@ -")?.split(' ').next()?;
    let (from, count) = range.split_once(',').unwrap_or((range, "1"));
    // An empty range gives the number of the preceding line.
    let from: usize = from.parse().ok()?;
    Some(if count == "0" { from } else { from.saturating_sub(1) })
}

fn hunks(diff: &str) -> Vec<Hunk<'_>> {
    let mut hunks: Vec<Hunk<'_>> = Vec::new();
    for line in diff.split_inclusive('\n') {
        if let Some(from) = lines_before(line) {
            hunks.push(Hunk { from, ..Hunk::default() });
            continue;
        }
        let Some(hunk) = hunks.last_mut() else { continue };
        let text = line.get(1..).unwrap_or_default();
        if line.starts_with([' ', '-']) {
            hunk.old.push(text);
        }
        if line.starts_with([' ', '+']) {
            hunk.new.push(text);
        }
    }
    hunks
}

/// Parses a unified diff into its runs of removed and added lines, with their positions in the old
/// text.
fn changes(diff: &str) -> Vec<LineChange<'_>> {
    let (mut changes, mut at): (Vec<LineChange<'_>>, usize) = (Vec::new(), 0);
    let mut continues_change = false;
    for line in diff.split_inclusive('\n') {
        if let Some(from) = lines_before(line) {
            (at, continues_change) = (from, false);
            continue;
        }
        let is_change = line.starts_with(['-', '+']);
        if is_change && !continues_change {
            changes.push(LineChange { from: at, removed_count: 0, new: Vec::new() });
        }
        if let Some(change) = changes.last_mut().filter(|_| is_change) {
            match line.strip_prefix('+') {
                Some(text) => change.new.push(text),
                None => change.removed_count += 1,
            }
        }
        at += usize::from(line.starts_with([' ', '-']));
        continues_change = is_change || continues_change && line.starts_with('\\');
    }
    changes
}

/// Returns true if every line that the diff `current` adds is shown in the diff `planned`. Extra
/// blank lines are allowed, and a replaced line may keep some of its words.
pub(super) fn adds_only_planned_lines(planned: &str, current: &str) -> bool {
    let shown_lines: Vec<&str> =
        planned.lines().filter_map(|line| line.strip_prefix(['+', ' '])).collect();
    let planned_lines: HashSet<&str> = shown_lines.iter().copied().collect();
    let lines_with_placeholders: Vec<&str> =
        shown_lines.iter().copied().filter(|line| line.contains(UNKNOWN_PLACEHOLDER)).collect();
    let removed_line_words: Vec<HashSet<&str>> = current
        .lines()
        .filter_map(|line| line.strip_prefix('-'))
        .map(|line| words(line).collect())
        .collect();
    let reuses_old_words = |line: &str| {
        let has_only_words_from = |old: &HashSet<&str>, new: &str| {
            words(line)
                .all(|word| old.contains(word) || words(new).any(|new_word| new_word == word))
        };
        removed_line_words.iter().any(|old| {
            has_only_words_from(old, "")
                || shown_lines.iter().any(|new| has_only_words_from(old, new))
        })
    };
    let is_known = |line: &str| {
        line.trim().is_empty() || planned_lines.contains(line) || reuses_old_words(line)
    };
    let lines: Vec<Option<&str>> = current.lines().map(|line| line.strip_prefix('+')).collect();
    lines.split(Option::is_none).all(|new| {
        let new: Vec<&str> = new.iter().copied().flatten().collect();
        // `suffix_matches[n]` is true if all lines from `n` onwards match the plan. A value may
        // span several lines.
        let mut suffix_matches = vec![true; new.len() + 1];
        for at in (0..new.len()).rev() {
            let mut ends = (at + 1..=new.len()).filter(|end| suffix_matches[*end]);
            suffix_matches[at] = suffix_matches[at + 1] && is_known(new[at])
                || !lines_with_placeholders.is_empty()
                    && ends.any(|end| {
                        lines_with_placeholders
                            .iter()
                            .any(|pattern| matches_pattern(pattern, &new[at..end].join("\n")))
                    });
        }
        suffix_matches[0]
    })
}

/// Splits a line at whitespace and commas.
fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| c.is_whitespace() || c == ',').filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::unified_diff::unified;

    #[test]
    fn only_unknown_values_may_differ() {
        for (shown, text, expected) in [
            ("a = 1", "a = 1", true),
            ("a = 1", "a = 12", false),
            ("a = (known after apply)", "a = 12", true),
            ("a = (known after apply);", "a = 12; b;", true),
            ("a = (known after apply);", "a = 12", false),
            ("(known after apply)/(known after apply)/x", "1/2/x", true),
            ("(known after apply)/b/(known after apply)/x", "1/2/x", false),
            ("ab(known after apply)ba", "aba", false),
            ("a\n(known after apply)\nb\n", "a\nb\n", true),
            ("a\n(known after apply)\nb\n", "a\nx\ny\nb\n", true),
            ("a\n(known after apply)\nb\n", "a\n#b\n", false),
            ("a\n(known after apply)\nb\n", "a\nx\n", false),
            ("a = (known after apply)\nb\n", "a = b\n", false),
            ("a = (sensitive), b = (known after apply).", "a = 1, b = 2.", true),
        ] {
            assert_eq!(matches_pattern(shown, text), expected, "{shown}: {text}");
        }
    }

    #[test]
    fn known_text_around_gaps_must_match() {
        let old = "1\n2\n3\n4\n5\n6\n7\n8\n9\n";
        let planned =
            unified(old, &old.replace('5', "five = (known after apply)").replace('7', "seven"));
        let fits = |new: &str| produces_planned_text(&planned, &unified(old, new));
        assert!(fits(&old.replace('5', "five = 5\n5").replace('7', "seven")));
        assert!(!fits(&old.replace('5', "six = 5").replace('7', "seven")));
        assert!(!fits(&old.replace('5', "five = 5").replace('7', "eight")));
        assert!(!fits(&old.replace('5', "five = 5").replace('7', "seven").replace('1', "one")));
        // Typical output of a template loop: more lines, some of which already existed, and changes
        // further down.
        let servers = "1\n2\n3\ns 1\ns 2\ns 3\ns 4\ns 5\ns 6\ns 7\ns 8\ns 9\nend\n";
        let planned = unified(servers, "1\n2\n3\n(known after apply)\nend\nmore\n");
        let fits = |new: &str| produces_planned_text(&planned, &unified(servers, new));
        assert!(
            fits(&(servers.replace("s 5", "s five") + "more\n")) && fits("1\n2\n3\nend\nmore\n")
        );
        assert!(!fits(&servers.replace("s 5", "s five")), "a line is missing");
        assert!(
            !fits(&(servers.replace("end", "END") + "more\n"))
                && !fits(&(servers.replace('1', "one") + "more\n"))
        );
        let new = unified("", "a\nb = (known after apply)\nc\n");
        assert!(produces_planned_text(&new, &unified("", "a\nb = 1\nc\n")));
        assert!(!produces_planned_text(&new, &unified("", "a\nb = 1\n")), "a line is missing");
        assert!(
            produces_planned_text(&new, &unified("a\nb = 0\nc\n", "a\nb = 1\nc\n")),
            "a package has brought the rest"
        );
        assert!(!produces_planned_text(&new, &unified("a\nb = 0\nd\n", "a\nb = 1\nd\n")));
        assert!(!produces_planned_text(&new, &unified("", "a\nb = 1\nc\nd\n")));
    }

    #[test]
    fn edit_adds_only_the_planned_lines() {
        let shown = "+Port 22\n+Match (known after apply)\n";
        for (old, new, expected) in [
            ("Port 2\n", "Port 22\n", true),
            ("Port 2\n", "Port 2222\n", false),
            ("Port 2\n", "Port 22 # and more\n", false),
            ("Port 2 # theirs\n", "Port 22 # theirs\n", true),
            ("", "Port 22\r\n\n", true),
            ("x", "x\nPort 22\n", true),
            ("", "Match all\n", true),
            ("", "Match all\nPermitRootLogin yes\nPort 22\n", true),
            ("", "Port 22\nPermitRootLogin yes\n", false),
            ("a,b key\n", "b key\n", true),
        ] {
            assert_eq!(adds_only_planned_lines(shown, &unified(old, new)), expected, "{new}");
        }
    }
}
