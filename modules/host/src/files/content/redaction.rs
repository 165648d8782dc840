//! Redacts secrets in the file contents that a change displays.

use super::desired::MAX_DISPLAYED_BYTES;
use crate::files::encoding::display_if_text;
use protocol::model::text::Text;
use protocol::value::SECRET_PLACEHOLDER;
use std::collections::HashMap;

/// The text that a module run writes, with its secrets redacted.
pub(in crate::files) struct RedactedText<'a>(pub(in crate::files) &'a Text);

impl RedactedText<'_> {
    /// Returns redacted versions of a file's old and new text for a diff. Removed lines are
    /// redacted entirely, since any of them may have held a secret. Returns `None` if either text
    /// is too large or binary, or `after` does not match this redacted text.
    pub(in crate::files) fn redacted_versions(
        &self,
        before: &[u8],
        after: &[u8],
    ) -> Option<(String, String)> {
        if before.len() as u64 > MAX_DISPLAYED_BYTES || after.len() as u64 > MAX_DISPLAYED_BYTES {
            return None;
        }
        let (before, after) = (display_if_text(before)?, display_if_text(after)?);
        let (lines, redacted): (Vec<&str>, Vec<Text>) =
            (after.split('\n').collect(), self.0.split('\n'));
        if lines.len() != redacted.len()
            || !lines.iter().zip(&redacted).all(|(line, redacted)| redacted.matches(line))
        {
            return None;
        }
        let mut redacted_by_line: HashMap<&str, &Text> = HashMap::new();
        for (line, redacted) in lines.into_iter().zip(&redacted) {
            let entry = redacted_by_line.entry(line).or_insert(redacted);
            // The same line may be a secret in one place but not in another. Redact it everywhere.
            if redacted.has_gaps() {
                *entry = redacted;
            }
        }
        let redact = |line: &str| match redacted_by_line.get(line) {
            Some(redacted) => redacted.to_string(),
            None if line.is_empty() => String::new(),
            None => SECRET_PLACEHOLDER.to_owned(),
        };
        Some((before.split('\n').map(redact).collect::<Vec<_>>().join("\n"), self.0.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::model::format1::read_text;

    #[test]
    fn secrets_are_redacted_and_the_rest_is_shown() {
        let text = read_text("colour = red\ntoken = (sensitive)\n\nsize = 3\n");
        let redacted = RedactedText(&text);
        let after = b"colour = red\ntoken = new\n\nsize = 3\n";
        let (before, now) = redacted
            .redacted_versions(b"colour = green\ntoken = old\n\nsize = 3\n", after)
            .unwrap();
        assert_eq!(
            (before.as_str(), now),
            ("(sensitive)\n(sensitive)\n\nsize = 3\n", redacted.0.to_string())
        );
        assert_eq!(
            redacted.redacted_versions(after, after).unwrap().0,
            redacted.0.to_string(),
            "what stays is shown as it will be"
        );
        assert_eq!(
            redacted.redacted_versions(b"", b"colour = red\ntoken = a\nb\n\nsize = 3\n"),
            None,
            "a secret with a line's end"
        );
        assert_eq!(redacted.redacted_versions(b"", b"another text\n"), None);
    }

    #[test]
    fn known_secret_is_redacted_everywhere() {
        let text = read_text("green\n(sensitive)\n");
        let redacted = RedactedText(&text);
        assert_eq!(
            redacted.redacted_versions(b"green\n", b"green\ngreen\n").unwrap().0,
            "(sensitive)\n"
        );
    }

    #[test]
    fn text_that_looks_like_a_placeholder_matches_only_itself() {
        let text = Text::literal("(sensitive)\n");
        let redacted = RedactedText(&text);
        assert!(redacted.redacted_versions(b"", b"(sensitive)\n").is_some());
        assert_eq!(redacted.redacted_versions(b"", b"other\n"), None);
    }
}
