//! Lays out a resource's line and details in a text plan. Adjacent changes share a line if they
//! differ only in name or affect the same resource.

use super::new_content::NewContent;
use super::outline;
use formats::size::{SizeStyle, format_size};
use host::files::content::desired::{is_displayed_digest, parse_displayed_digest};
use plan::{PlannedChange, PlannedField};
use protocol::change::{Action, PACKAGE_LISTS};
use protocol::model::format1::is_unknown;
use terminal::escape;

/// A line of changes.
pub(super) struct ResourceLine<'a> {
    pub(super) action: Action,
    pub(super) is_destructive: bool,
    pub(super) kind: &'a str,
    pub(super) names: Vec<&'a str>,
    /// A multi-line command, printed below the line.
    pub(super) script: Option<&'a str>,
    /// True if the change may not be needed.
    pub(super) is_tentative: bool,
    pub(super) attributes: Attributes,
}

/// The changed attributes of a resource.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Attributes {
    /// Attributes that fit next to the name.
    pub(super) short: Vec<String>,
    /// Attributes that need their own lines.
    pub(super) long: Vec<String>,
    /// Added and removed lines.
    pub(super) diff_lines: String,
    /// The entry of `short` that says where those lines start.
    position: Option<String>,
    /// The content of a new file, unless it is short enough for `diff_lines`.
    pub(super) new_content: Option<NewContent>,
}

impl Attributes {
    /// Formats a change's fields as short attributes, long attributes and diff lines.
    /// `shows_context` keeps the context lines of diffs, and digests.
    fn of(change: &PlannedChange, shows_context: bool) -> Attributes {
        let mut attributes = Attributes::default();
        // Their only field is a Unix time.
        if change.kind == PACKAGE_LISTS && !shows_context {
            return attributes;
        }
        for field in change.notable_fields() {
            let name = match field.name.as_str() {
                protocol::kind::DIRECTORY_CONTENTS_FIELD => "recursively".into(),
                name => escape::escape_single_line(name),
            };
            if let Some(size) = binary_content_size(field).filter(|_| !shows_context) {
                if !outline::is_replaced_by_versions(change, field) {
                    let label =
                        if change.action == Action::Create { "size" } else { "new content of" };
                    attributes
                        .short
                        .push(format!("{label} {}", format_size(size, SizeStyle::Rounded)));
                }
                continue;
            }
            if let Some(content) = NewContent::of(change, field) {
                attributes.new_content = Some(content);
                continue;
            }
            if let Some(text) = outline::changed_lines(change.action, field) {
                let shortened = if shows_context {
                    None
                } else {
                    shorten_content_diff(field, change.action, &text)
                };
                let (note, lines) = shortened.unwrap_or((None, text));
                if outline::is_argument_diff(change, field) && !lines.is_empty() {
                    attributes.diff_lines.push_str(&format!("{name}:\n"));
                }
                if note.is_some() && !lines.is_empty() {
                    attributes.position.clone_from(&note);
                }
                attributes.short.extend(note);
                attributes.diff_lines.push_str(&lines);
                continue;
            }
            let value = match outline::format_values(change.action, field) {
                (Some(before), after) => {
                    format!(
                        "{} -> {}",
                        escape::escape_single_line(&before),
                        escape::escape_single_line(&after)
                    )
                }
                (None, after) => escape::escape_single_line(&after).into_owned(),
            };
            // Combine owner and group as `owner:group`, like `chown`.
            let is_name = |text: &str| !text.contains([' ', ':']);
            let owner = attributes
                .short
                .last_mut()
                .filter(|last| last.strip_prefix("owner ").is_some_and(is_name));
            if let Some(owner) = owner.filter(|_| name == "group" && is_name(&value)) {
                owner.push_str(&format!(":{value}"));
                continue;
            }
            let is_long = value.chars().count() > outline::MAX_INLINE_CHARS;
            if is_long { &mut attributes.long } else { &mut attributes.short }
                .push(format!("{name} {value}"));
        }
        attributes
    }

    fn extend(&mut self, mut other: Attributes) {
        if let Some(position) = other.position.filter(|_| !self.diff_lines.is_empty()) {
            other.short.retain(|note| *note != position);
            self.diff_lines.push_str(&format!("@@ {position}\n"));
        }
        self.short.extend(other.short);
        self.long.extend(other.long);
        self.diff_lines.push_str(&other.diff_lines);
    }
}

/// Returns the size of new content that a plan knows only by its digest, unless it replaces text.
fn binary_content_size(field: &PlannedField) -> Option<u64> {
    let replaces_text = field.before.as_str().is_some_and(|text| !is_displayed_digest(text))
        && !is_unknown(&field.before);
    let (_, size) = parse_displayed_digest(field.after.as_str()?)?;
    (field.name == "content" && !replaces_text).then_some(size)
}

/// Appends a change to `lines`. It is merged into the last line if it concerns the same resource,
/// or differs from it only by name.
pub(super) fn add_change<'a>(
    lines: &mut Vec<ResourceLine<'a>>,
    change: &'a PlannedChange,
    shows_context: bool,
) {
    let is_tentative = change.uncertainty_note().is_some();
    let attributes = Attributes::of(change, shows_context);
    let script = outline::multiline_script(change);
    if let Some(last) = lines.last_mut()
        && (last.action, last.kind, last.is_tentative)
            == (change.action, change.kind.as_str(), is_tentative)
        && script.is_none()
        && last.script.is_none()
        && last.attributes.new_content.is_none()
        && attributes.new_content.is_none()
        && change.action != Action::Run
    {
        if last.names == [change.name.as_str()] {
            last.is_destructive |= change.destruction().is_some();
            return last.attributes.extend(attributes);
        }
        if last.attributes == attributes
            && attributes.diff_lines.is_empty()
            && attributes.long.is_empty()
        {
            return last.names.push(&change.name);
        }
    }
    let names = if script.is_some() { Vec::new() } else { vec![change.name.as_str()] };
    lines.push(ResourceLine {
        action: change.action,
        is_destructive: change.destruction().is_some(),
        kind: &change.kind,
        names,
        script,
        is_tentative,
        attributes,
    });
}

/// Shortens the diff of a file's `content` to a note for the resource's line (such as
/// `adds line 3 "x"`) and the changed lines without context. Returns `None` for other fields.
fn shorten_content_diff(
    field: &PlannedField,
    action: Action,
    text: &str,
) -> Option<(Option<String>, String)> {
    if field.name != "content" {
        return None;
    }
    let hunks = split_into_hunks(text);
    let lines = || hunks.iter().flat_map(|(_, lines)| lines).copied();
    if let [(number, hunk_lines)] = hunks.as_slice() {
        let line_label = number.map(|number| format!("line {number}"));
        return Some(match hunk_lines.as_slice() {
            [line]
                if line.chars().count() <= outline::MAX_INLINE_CHARS
                    && !line[1..].trim().is_empty() =>
            {
                let (sign, line_text) = line.split_at(1);
                let line_text = format!("\"{}\"", escape::escape_single_line(line_text));
                let verb = match (action, sign) {
                    (Action::Update, "+") => "adds",
                    (Action::Update, _) => "removes",
                    _ => "content",
                };
                let line_label =
                    line_label.map(|location| format!(" {location}")).unwrap_or_default();
                (Some(format!("{verb}{line_label} {line_text}")), String::new())
            }
            _ => (line_label, lines().map(|line| format!("{line}\n")).collect()),
        });
    }
    let format_hunk = |(number, lines): &(Option<usize>, Vec<&str>)| {
        let hunk_header = number.map(|number| format!("@@ line {number}\n")).unwrap_or_default();
        hunk_header + &lines.iter().map(|line| format!("{line}\n")).collect::<String>()
    };
    Some((None, hunks.iter().map(format_hunk).collect()))
}

/// Splits a unified diff into runs of changed lines, each with its first line number. Content that
/// is added or removed entirely has no line numbers.
fn split_into_hunks(text: &str) -> Vec<(Option<usize>, Vec<&str>)> {
    let mut hunks: Vec<(Option<usize>, Vec<&str>)> = Vec::new();
    let (mut number, mut in_hunk) = (None, false);
    for line in text.split_terminator('\n') {
        if let Some((old, new)) = line.strip_prefix("@@ -").and_then(|range| range.split_once(" +"))
        {
            let first = |range: &str| {
                range.split([',', ' ']).next().and_then(|first| first.parse::<usize>().ok())
            };
            // If the content is removed entirely, there are no new line numbers, so use the old
            // ones.
            number = first(new).filter(|first| *first > 0).or_else(|| first(old));
            in_hunk = false;
        } else if line.starts_with(['+', '-']) {
            match hunks.last_mut().filter(|_| in_hunk) {
                Some((_, lines)) => lines.push(line),
                None => hunks.push((number, vec![line])),
            }
            in_hunk = true;
            number = number.map(|number| number + usize::from(line.starts_with('+')));
        } else {
            // `\ No newline at end of file` does not count as a line.
            let is_line = !line.starts_with('\\');
            in_hunk &= !is_line;
            number = number.map(|number| number + usize::from(is_line));
        }
    }
    hunks
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::value::Value;

    fn shortened(action: Action, text: &str) -> Option<(Option<String>, String)> {
        let field = PlannedField {
            name: "content".into(),
            before: Value::Null,
            after: Value::Null,
            diff: Some(text.into()),
            partial: None,
            seal: None,
        };
        shorten_content_diff(&field, action, text)
    }

    fn update(kind: &str, field: &str, diff: Option<&str>) -> Attributes {
        let field = PlannedField {
            name: field.into(),
            before: Value::Int(1),
            after: Value::Int(2),
            diff: diff.map(Into::into),
            partial: None,
            seal: None,
        };
        let change = PlannedChange {
            action: Action::Update,
            kind: kind.into(),
            name: "a".into(),
            fields: vec![field],
            needed: false,
            brought_by: None,
            is_private: false,
        };
        Attributes::of(&change, false)
    }

    #[test]
    fn a_second_edit_has_its_position_above_its_lines() {
        let mut edits = update("file", "content", Some("@@ -1 +1 @@\n-a\n+b\n"));
        edits.extend(update("file", "content", Some("@@ -7 +7 @@\n-c\n+d\n")));
        assert_eq!(edits.short, ["line 1"]);
        assert_eq!(edits.diff_lines, "-a\n+b\n@@ line 7\n-c\n+d\n");
    }

    #[test]
    fn package_lists_have_no_timestamp() {
        assert!(update(PACKAGE_LISTS, "fetched", None).short.is_empty());
    }

    #[test]
    fn changed_lines_are_shown_with_their_position() {
        for (text, location, lines) in [
            ("@@ -1,2 +1,3 @@\n a\n b\n+c\n", Some("adds line 3 \"c\""), ""),
            ("@@ -4,3 +4,3 @@\n a\n-b\n+c\n d\n", Some("line 5"), "-b\n+c\n"),
            (
                "@@ -1,5 +1,5 @@\n-a\n+b\n c\n d\n-e\n+f\n",
                None,
                "@@ line 1\n-a\n+b\n@@ line 4\n-e\n+f\n",
            ),
            (
                "@@ -9 +9,2 @@\n a\n\\ No newline at end of file\n+b\n",
                Some("adds line 10 \"b\""),
                "",
            ),
            ("+a\n+b\n", None, "+a\n+b\n"),
            ("@@ -1 +0,0 @@\n-a\n", Some("removes line 1 \"a\""), ""),
        ] {
            assert_eq!(
                shortened(Action::Update, text),
                Some((location.map(str::to_owned), lines.to_owned())),
                "{text}"
            );
        }
        assert_eq!(
            shortened(Action::Create, "+a\n"),
            Some((Some("content \"a\"".into()), String::new()))
        );
    }
}
