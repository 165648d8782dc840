//! Matches a text against the part that a plan knew: either the lines that a task ensures, or
//! everything except some values.

use super::planned::{Attribute, PlannedValue};
use super::text::{Gap, Text};
use crate::change::PartialContent;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// The known part of a text whose full content is known only after apply.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum KnownPart {
    /// A single line with gaps.
    Line(Text),
    /// The changed parts of a longer text, with gaps in their new lines.
    Hunks(Vec<Hunk<Text>>),
    /// The lines that a task ensures, whatever else the text contains.
    Lines(Vec<Text>),
    /// A description of an edit in words. It does not restrict the text.
    Edit(String),
}

impl KnownPart {
    /// Returns whether the whole text is known apart from gaps, or only some lines.
    pub fn extent(&self) -> PartialContent {
        match self {
            KnownPart::Line(_) | KnownPart::Hunks(_) => PartialContent::Gaps,
            KnownPart::Lines(_) | KnownPart::Edit(_) => PartialContent::Lines,
        }
    }

    /// Returns true unless the new value of `actual` contradicts this part. Hidden content cannot.
    pub(super) fn is_part_of(&self, actual: &Attribute) -> bool {
        match (self, &actual.diff, &actual.after) {
            (KnownPart::Hunks(hunks), Some(diff), _) => produces_planned_text(hunks, diff),
            (KnownPart::Lines(lines), Some(diff), _) => adds_only_planned_lines(lines, diff),
            (KnownPart::Line(line), None, PlannedValue::Known { value, .. }) => {
                value.as_str().is_none_or(|text| line.matches(text))
            }
            _ => true,
        }
    }
}

/// Returns true if the diff `current` produces the same text as the `planned` hunks, with any
/// values in the gaps, and changes no lines outside the planned hunks.
fn produces_planned_text(planned: &[Hunk<Text>], current: &str) -> bool {
    if let [Hunk { from: 0, old, new }] = planned
        && old.is_empty()
        && !current.starts_with("@@ -0,0 ")
    {
        // The old content was unknown, so everything shown now must be part of what the plan shows.
        return hunks(current).iter().all(|hunk| matches_consecutive_lines(new, &hunk.new));
    }
    let mut changes = changes(current);
    let all_hunks_match = planned.iter().all(|hunk| {
        let end = hunk.from + hunk.old.len();
        let is_in_hunk = |change: &LineChange<'_>| {
            change.from >= hunk.from && change.from + change.removed_count <= end
        };
        let (mut text, mut at) = (String::new(), hunk.from);
        for change in changes.extract_if(.., |change| is_in_hunk(change)) {
            push_unchanged(&mut text, &hunk.old[at - hunk.from..change.from - hunk.from], hunk);
            text.extend(change.new);
            at = change.from + change.removed_count;
        }
        push_unchanged(&mut text, &hunk.old[at - hunk.from..], hunk);
        Text::concat(&hunk.new).matches(&text)
    });
    all_hunks_match && changes.is_empty()
}

/// Appends old lines that the actual change keeps. A hidden one may already be the line with a gap
/// that the plan has in its place.
fn push_unchanged(text: &mut String, lines: &[String], planned: &Hunk<Text>) {
    for (line, index) in lines.iter().zip(text.matches('\n').count()..) {
        let in_its_place = planned.new.get(index).filter(|new| new.has_gaps());
        let is_hidden =
            [Gap::Withheld, Gap::Secret].iter().any(|gap| line.trim_end() == gap.placeholder());
        match in_its_place.filter(|_| is_hidden) {
            Some(new) => text.push_str(&new.to_string()),
            None => text.push_str(line),
        }
    }
}

/// Returns true if `lines` match a consecutive run of `patterns`.
fn matches_consecutive_lines(patterns: &[Text], lines: &[&str]) -> bool {
    let (Some(first), Some(last)) = (lines.first(), lines.last()) else { return true };
    let matching_indices = |line: &str| {
        patterns
            .iter()
            .enumerate()
            .filter(move |(_, shown)| shown.matches(line))
            .map(|(at, _)| at)
            .collect::<Vec<_>>()
    };
    let (starts, ends, text) = (matching_indices(first), matching_indices(last), lines.concat());
    starts.iter().any(|from| {
        ends.iter().any(|to| from <= to && Text::concat(&patterns[*from..=*to]).matches(&text))
    })
}

/// A hunk of a diff.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Hunk<Line> {
    /// The number of lines before it in the old text.
    pub(super) from: usize,
    pub(super) old: Vec<String>,
    pub(super) new: Vec<Line>,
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

/// Parses a unified diff.
pub(super) fn hunks(diff: &str) -> Vec<Hunk<&str>> {
    let mut hunks: Vec<Hunk<&str>> = Vec::new();
    for line in diff.split_inclusive('\n') {
        if let Some(from) = lines_before(line) {
            hunks.push(Hunk { from, old: Vec::new(), new: Vec::new() });
            continue;
        }
        let Some(hunk) = hunks.last_mut() else { continue };
        let text = line.get(1..).unwrap_or_default();
        if line.starts_with([' ', '-']) {
            hunk.old.push(text.to_owned());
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

/// Returns true if every line that the diff `current` adds is among the `planned` ones. Extra
/// blank lines are allowed, and a replaced line may keep some of its words.
fn adds_only_planned_lines(planned: &[Text], current: &str) -> bool {
    let shown_lines: Vec<String> = planned.iter().map(Text::to_string).collect();
    let planned_lines: HashSet<&str> = shown_lines.iter().map(String::as_str).collect();
    let lines_with_gaps: Vec<&Text> =
        planned.iter().filter(|line| line.has(Gap::Unknown)).collect();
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
                || !lines_with_gaps.is_empty()
                    && ends.any(|end| {
                        lines_with_gaps
                            .iter()
                            .any(|pattern| pattern.matches(&new[at..end].join("\n")))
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
    use crate::model::format1::read_known_part;
    use crate::value::Value;

    fn unified(before: &str, after: &str) -> String {
        let [before, after] =
            [before, after].map(|text| text.split_inclusive('\n').collect::<Vec<_>>());
        let diff =
            similar::TextDiff::configure().newline_terminated(true).diff_slices(&before, &after);
        diff.unified_diff().to_string()
    }

    fn is_part_of(extent: PartialContent, planned: &str, current: &str) -> bool {
        let value = PlannedValue::Known { value: Value::Null, fingerprint: None };
        let actual = Attribute {
            name: "content".into(),
            before: value.clone(),
            after: value,
            diff: Some(current.into()),
        };
        read_known_part(extent, &Value::Null, Some(planned)).is_part_of(&actual)
    }

    fn produces_planned_text(planned: &str, current: &str) -> bool {
        is_part_of(PartialContent::Gaps, planned, current)
    }

    fn adds_only_planned_lines(planned: &str, current: &str) -> bool {
        is_part_of(PartialContent::Lines, planned, current)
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
