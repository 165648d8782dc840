//! The content of new files, which reports fold if it is long, and show only once if it repeats.

use crate::similar_messages::HOSTNAME_PLACEHOLDER;
use plan::{PlannedChange, PlannedField};
use protocol::change::{Action, PartialContent};
use protocol::kind::Kind;
use protocol::model::format1::read_text;
use std::collections::HashMap;

/// Longer content is folded.
const MAX_UNFOLDED_LINES: usize = 20;
/// Shorter content is quicker to read again than to look up.
const MIN_SHARED_LINES: usize = 4;

/// The whole content of a file that a change creates.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct NewContent {
    pub(crate) path: String,
    /// The lines of its diff, without the hunk header.
    pub(crate) lines: String,
}

impl NewContent {
    /// Returns `None` for short content, and for any field but the whole content of a new file.
    pub(crate) fn of(change: &PlannedChange, field: &PlannedField) -> Option<NewContent> {
        let (header, lines) = field.diff.as_deref()?.split_once('\n')?;
        let is_new_file = change.action == Action::Create
            && change.resource_kind() == Kind::File
            && field.name == "content"
            && field.partial != Some(PartialContent::Lines)
            && header.starts_with("@@ -0,0 ")
            && lines.split_terminator('\n').all(|line| line.starts_with(['+', '\\']));
        is_new_file
            .then(|| NewContent { path: change.name.clone(), lines: lines.to_owned() })
            .filter(|content| content.line_count() >= MIN_SHARED_LINES)
    }

    /// Returns the file's lines, without the diff's note about a missing final newline.
    pub(crate) fn added_lines(&self) -> impl Iterator<Item = &str> {
        self.lines.split_inclusive('\n').filter(|line| line.starts_with('+'))
    }

    /// Returns the first `count` lines that are neither blank nor comments, if there are any.
    pub(crate) fn excerpt(&self, count: usize) -> Vec<&str> {
        let has_effect = |line: &&str| {
            let text = line[1..].trim();
            let is_comment = ["#", ";", "//"].iter().any(|mark| text.starts_with(mark));
            !text.is_empty() && (!is_comment || text.starts_with("#!"))
        };
        let lines: Vec<&str> = self.added_lines().filter(has_effect).take(count).collect();
        if lines.is_empty() { self.added_lines().take(count).collect() } else { lines }
    }

    pub(crate) fn line_count(&self) -> usize {
        self.added_lines().count()
    }

    pub(crate) fn is_long(&self) -> bool {
        self.line_count() > MAX_UNFOLDED_LINES
    }

    /// Returns true if the lines have placeholders, so files that look the same may differ.
    pub(crate) fn has_gaps(&self) -> bool {
        read_text(&self.lines).has_gaps()
    }

    /// Returns the sentence that refers to the formatted `original` instead of repeating the lines.
    pub(crate) fn refer_to(&self, original: &str) -> String {
        if self.has_gaps() {
            format!("same lines as {original}, but hidden or unknown parts may differ")
        } else {
            format!("same content as {original}")
        }
    }
}

/// The file under which a report shows some content.
pub(crate) struct Original<'c> {
    pub(crate) path: &'c str,
    /// Its machines, if they are not those of the file that refers to it.
    pub(crate) machines: Option<&'c str>,
}

/// The contents that a report has already shown, each with its path and machines.
#[derive(Default)]
pub(crate) struct ShownContents<'c>(HashMap<&'c str, (&'c str, String)>);

impl<'c> ShownContents<'c> {
    /// Returns the earlier file with the same lines. If there is none, records this one as shown.
    pub(crate) fn find_or_add(
        &mut self,
        content: &'c NewContent,
        machines: &str,
    ) -> Option<Original<'_>> {
        // The placeholder may stand for a host's name in one file, and be literal in another.
        if content.lines.contains(HOSTNAME_PLACEHOLDER) {
            return None;
        }
        if !self.0.contains_key(content.lines.as_str()) {
            self.0.insert(&content.lines, (&content.path, machines.to_owned()));
            return None;
        }
        let (path, shown_on) = self.0.get(content.lines.as_str())?;
        Some(Original { path, machines: (shown_on != machines).then_some(shown_on.as_str()) })
    }
}
