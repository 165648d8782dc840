//! Redacts secrets in the file contents that a change displays.

use super::desired::MAX_DISPLAYED_BYTES;
use crate::Host;
use crate::files::encoding::display_if_text;
use protocol::value::SECRET_PLACEHOLDER;
use std::collections::HashMap;

/// The text that a module run writes, with its secrets redacted.
pub(in crate::files) struct RedactedText(String);

impl Host {
    /// Sets the redacted version of the text that this module run writes, to be shown in its diff.
    pub fn set_redacted_content(&mut self, text: String) {
        self.memory.module_run.set(RedactedText(text));
    }
}

impl RedactedText {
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
        let (lines, redacted): (Vec<&str>, Vec<&str>) =
            (after.split('\n').collect(), self.0.split('\n').collect());
        if lines.len() != redacted.len()
            || !lines.iter().zip(&redacted).all(|(line, redacted)| matches_redacted(line, redacted))
        {
            return None;
        }
        let mut redacted_by_line: HashMap<&str, &str> = HashMap::new();
        for (line, redacted) in lines.into_iter().zip(redacted) {
            let entry = redacted_by_line.entry(line).or_insert(redacted);
            // The same line may be a secret in one place but not in another. Redact it everywhere.
            if redacted.contains(SECRET_PLACEHOLDER) {
                *entry = redacted;
            }
        }
        let redact = |line: &str| {
            redacted_by_line
                .get(line)
                .copied()
                .unwrap_or(if line.is_empty() { line } else { SECRET_PLACEHOLDER })
                .to_owned()
        };
        Some((before.split('\n').map(redact).collect::<Vec<_>>().join("\n"), self.0.clone()))
    }
}

/// Returns true if `line` matches `redacted`, in which each redaction marker is a wildcard.
fn matches_redacted(line: &str, redacted: &str) -> bool {
    let mut parts = redacted.split(SECRET_PLACEHOLDER);
    let Some(mut rest) = parts.next().and_then(|first| line.strip_prefix(first)) else {
        return false;
    };
    let mut parts = parts.peekable();
    if parts.peek().is_none() {
        return rest.is_empty();
    }
    while let Some(part) = parts.next() {
        if parts.peek().is_none() {
            return rest.ends_with(part);
        }
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_redacted_and_the_rest_is_shown() {
        let redacted = RedactedText("colour = red\ntoken = (sensitive)\n\nsize = 3\n".to_owned());
        let after = b"colour = red\ntoken = new\n\nsize = 3\n";
        let (before, now) = redacted
            .redacted_versions(b"colour = green\ntoken = old\n\nsize = 3\n", after)
            .unwrap();
        assert_eq!(
            (before.as_str(), now),
            ("(sensitive)\n(sensitive)\n\nsize = 3\n", redacted.0.clone())
        );
        assert_eq!(
            redacted.redacted_versions(after, after).unwrap().0,
            redacted.0,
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
        let redacted = RedactedText("green\n(sensitive)\n".to_owned());
        assert_eq!(
            redacted.redacted_versions(b"green\n", b"green\ngreen\n").unwrap().0,
            "(sensitive)\n"
        );
    }

    #[test]
    fn placeholders_match_any_text() {
        for (line, redacted, is) in [
            ("a b c", "a (sensitive) c", true),
            ("a", "(sensitive)", true),
            ("a", "a", true),
            ("ab", "a", false),
            ("x=1,y=2", "x=(sensitive),y=(sensitive)", true),
            ("x=1", "x=(sensitive),y=(sensitive)", false),
        ] {
            assert_eq!(matches_redacted(line, redacted), is, "{line} {redacted}");
        }
    }
}
