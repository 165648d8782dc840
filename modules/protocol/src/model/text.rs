//! Text in which some parts are unknown or hidden.

use crate::value::{SECRET_PLACEHOLDER, UNKNOWN_PLACEHOLDER};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The placeholder for withheld text.
pub const NOT_SHOWN: &str = "(not shown)";

/// Why a plan does not have a part of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Gap {
    /// The part is known only after apply.
    Unknown,
    /// The part is a secret.
    Secret,
    /// Reports omit the part, although it is not a secret.
    Withheld,
}

impl Gap {
    /// Returns the text that is displayed for the gap.
    pub fn placeholder(self) -> &'static str {
        match self {
            Gap::Unknown => UNKNOWN_PLACEHOLDER,
            Gap::Secret => SECRET_PLACEHOLDER,
            Gap::Withheld => NOT_SHOWN,
        }
    }
}

/// Literal text that alternates with gaps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Text {
    first: String,
    /// Each gap, with the literal text that follows it.
    rest: Vec<(Gap, String)>,
    /// The template expressions behind some gaps, by the gap's index. Only a diff has them.
    #[serde(skip)]
    expressions: Vec<(usize, String)>,
}

impl Text {
    /// Creates a text without gaps.
    pub fn literal(text: impl Into<String>) -> Text {
        Text { first: text.into(), ..Text::default() }
    }

    /// Creates a text that consists of one gap.
    pub fn gap(gap: Gap) -> Text {
        Text { rest: vec![(gap, String::new())], ..Text::default() }
    }

    /// Appends literal text.
    pub fn push_str(&mut self, literal: &str) {
        self.rest.last_mut().map_or(&mut self.first, |(_, last)| last).push_str(literal);
    }

    /// Appends a gap.
    pub fn push_gap(&mut self, gap: Gap) {
        self.rest.push((gap, String::new()));
    }

    /// Appends a gap for the unknown value of a template expression.
    pub fn push_expression(&mut self, expression: String) {
        self.expressions.push((self.rest.len(), expression));
        self.push_gap(Gap::Unknown);
    }

    /// Returns the text with expressions in place of their gaps, or `None` if it has none.
    pub fn with_expressions(&self) -> Option<String> {
        let mut expressions = self.expressions.iter().peekable();
        expressions.peek()?;
        let mut text = self.first.clone();
        for (index, (gap, literal)) in self.rest.iter().enumerate() {
            let expression = expressions.next_if(|(at, _)| *at == index);
            text.extend([expression.map_or(gap.placeholder(), |(_, text)| text), literal]);
        }
        Some(text)
    }

    /// Joins texts without a separator.
    pub fn concat(texts: &[Text]) -> Text {
        let mut joined = Text::default();
        for text in texts {
            joined.push_str(&text.first);
            joined.rest.extend(text.rest.iter().cloned());
        }
        joined
    }

    /// Splits the text at each separator in its literal parts.
    pub fn split(&self, separator: char) -> Vec<Text> {
        let (mut pieces, mut current) = (Vec::new(), Text::default());
        let mut gaps = self.rest.iter().map(|(gap, _)| *gap);
        for literal in self.literals() {
            for (index, part) in literal.split(separator).enumerate() {
                if index > 0 {
                    pieces.push(std::mem::take(&mut current));
                }
                current.push_str(part);
            }
            gaps.next().into_iter().for_each(|gap| current.push_gap(gap));
        }
        pieces.push(current);
        pieces
    }

    /// Returns the text without leading and trailing whitespace.
    #[must_use]
    pub fn trim(&self) -> Text {
        let mut text = Text { first: self.first.trim_start().to_owned(), ..self.clone() };
        let last = text.rest.last_mut().map_or(&mut text.first, |(_, last)| last);
        last.truncate(last.trim_end().len());
        text
    }

    /// Returns the literal parts. There is a gap between each two.
    pub fn literals(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.first).chain(self.rest.iter().map(|(_, part)| part)).map(|s| &**s)
    }

    /// Returns the text with each literal part transformed.
    #[must_use]
    pub fn map_literals(&self, transform: impl Fn(&str) -> String) -> Text {
        let rest = self.rest.iter().map(|(gap, part)| (*gap, transform(part))).collect();
        Text { first: transform(&self.first), rest, expressions: self.expressions.clone() }
    }

    /// Returns the literal text before the first gap.
    pub fn literal_prefix(&self) -> &str {
        &self.first
    }

    /// Returns true if the text has any gap.
    pub fn has_gaps(&self) -> bool {
        !self.rest.is_empty()
    }

    /// Returns true if the text has a gap of this kind.
    pub fn has(&self, gap: Gap) -> bool {
        self.rest.iter().any(|(other, _)| *other == gap)
    }

    /// Returns true if `text` is this text with anything in place of each gap. A gap on its own line
    /// may also match no lines.
    pub fn matches(&self, text: &str) -> bool {
        let parts = self.parts_after_gaps();
        let Some((last, middle_parts)) = parts.split_last() else { return self.first == text };
        let Some(mut remaining) = text.strip_prefix(&self.first) else { return false };
        let is_valid_position = |remaining: &str, at: usize, starts_line: bool| {
            !starts_line || ends_with_blank_line(&remaining[..at])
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

    /// Returns the literal text after each gap. If the gap is alone on its line, the text is without
    /// that line's newline, and the flag is true: the text must then start a line.
    fn parts_after_gaps(&self) -> Vec<(&str, bool)> {
        let mut before = Some(self.first.as_str());
        let parts = self.rest.iter().map(|(_, part)| {
            let is_alone_on_line = before.is_some_and(ends_with_blank_line);
            let after_newline = part.strip_prefix('\n').filter(|_| is_alone_on_line);
            before = Some(part.as_str()).filter(|part| part.contains('\n'));
            after_newline.map_or((part.as_str(), false), |part| (part, true))
        });
        parts.collect()
    }
}

/// Returns true if only whitespace follows the last newline.
fn ends_with_blank_line(text: &str) -> bool {
    text.rsplit('\n').next().unwrap_or_default().trim().is_empty()
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.first)?;
        self.rest.iter().try_for_each(|(gap, literal)| write!(f, "{}{literal}", gap.placeholder()))
    }
}

#[cfg(test)]
mod tests {
    use crate::model::format1::read_text;

    #[test]
    fn splitting_and_trimming_keep_the_gaps() {
        let pieces = read_text(" a , (sensitive)-b(not shown) ,,(known after apply)").split(',');
        let trimmed: Vec<_> = pieces.iter().map(super::Text::trim).collect();
        let expected = ["a", "(sensitive)-b(not shown)", "", "(known after apply)"];
        assert_eq!(trimmed, expected.map(read_text));
    }

    #[test]
    fn only_gaps_may_differ() {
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
            assert_eq!(read_text(shown).matches(text), expected, "{shown}: {text}");
            assert_eq!(read_text(shown).to_string(), shown);
        }
    }
}
