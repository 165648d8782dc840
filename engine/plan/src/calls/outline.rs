//! Checks a text against the parts that a plan knew, without storing those parts.

use crate::fingerprint::Fingerprinter;
use host::review::fingerprint;
use language::locks::lock;
use protocol::model::text::Text;
use serde::{Deserialize, Serialize};

/// The known parts of a text. There is a gap between each two.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Outline(Vec<Part>);

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Part {
    length: usize,
    /// The sum of the bytes, which rules out most positions without hashing.
    sum: u16,
    fingerprint: String,
}

impl Outline {
    pub(super) fn of(text: &Text, fingerprinter: &Fingerprinter) -> Outline {
        let part = |(index, literal): (usize, &str)| {
            // A gap on a line of its own may be filled with no line at all.
            let literal = literal.strip_prefix('\n').filter(|_| index > 0).unwrap_or(literal);
            let literal = fingerprinter.portable_text(literal);
            Part {
                length: literal.len(),
                sum: literal.bytes().map(u16::from).fold(0, u16::wrapping_add),
                fingerprint: fingerprint(fingerprinter.key(), &(&*literal).into()),
            }
        };
        Outline(text.literals().enumerate().map(part).collect())
    }

    /// Keeps the outline in memory, and returns the slow fingerprint that a plan stores instead. An
    /// apply first plans again, and so finds the outline if the known parts are still the same.
    pub(super) fn keep_private(self, fingerprinter: &Fingerprinter) -> String {
        let parts: String = self.0.iter().map(|part| part.fingerprint.as_str()).collect();
        let fingerprint = fingerprinter.fingerprint_text(&parts, true).exact;
        lock(&fingerprinter.private_outlines).insert(fingerprint.clone(), self);
        fingerprint
    }

    /// Returns the outline for which `keep_private` has returned this fingerprint.
    pub(super) fn find_private(
        fingerprint: &str,
        fingerprinter: &Fingerprinter,
    ) -> Option<Outline> {
        lock(&fingerprinter.private_outlines).get(fingerprint).cloned()
    }

    /// Returns true if `text` consists of the known parts, with anything in the gaps.
    pub(super) fn matches(&self, text: &str, fingerprinter: &Fingerprinter) -> bool {
        let text = fingerprinter.portable_text(text);
        let mut sums = vec![0_u16];
        for (at, byte) in text.bytes().enumerate() {
            sums.push(sums[at].wrapping_add(byte.into()));
        }
        let mut position = 0;
        for (index, part) in self.0.iter().enumerate() {
            let Some(latest) = text.len().checked_sub(part.length) else { return false };
            let first = if index + 1 == self.0.len() { latest.max(position) } else { position };
            let last = if index == 0 { 0 } else { latest };
            let is_at = |start: &usize| {
                let end = start + part.length;
                sums[end].wrapping_sub(sums[*start]) == part.sum
                    && text.get(*start..end).is_some_and(|found| {
                        fingerprint(fingerprinter.key(), &found.into()) == part.fingerprint
                    })
            };
            let Some(start) = (first..=last).find(is_at) else { return false };
            position = start + part.length;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::model::format1::read_text;

    #[test]
    fn only_gaps_may_differ() {
        let fingerprinter = Fingerprinter::new("key");
        for (planned, text, expected) in [
            ("?", "", true),
            ("ab=?;é=?.", "ab=ü;é=2.", true),
            ("ab=?;", "ba=1;", false),
            ("ab=?;", "xab=1;", false),
            ("ab=?;", "ab=1;x", false),
            ("a?b?c", "axc", false),
            ("ab?ba", "aba", false),
            ("a\n?\nb\n", "a\nb\n", true),
        ] {
            let known = read_text(&planned.replace('?', "(known after apply)"));
            let outline = Outline::of(&known, &fingerprinter);
            assert_eq!(outline.matches(text, &fingerprinter), expected, "{planned} {text}");
        }
    }
}
