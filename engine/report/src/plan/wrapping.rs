//! Wraps a line of several items with a hanging indent.

use std::io::IsTerminal;
use unicode_width::UnicodeWidthStr;

/// A line that wraps as items are appended.
pub(crate) struct WrappedLine {
    text: String,
    column: usize,
    /// The indentation of continuation lines.
    continuation_indent: usize,
    width: usize,
    splits_items: bool,
}

impl WrappedLine {
    /// Starts a line with `words`, coloured by `paint` and indented by `margin`. It wraps at
    /// `width`, and continuation lines are indented by `continuation_indent`.
    pub(crate) fn new(
        margin: usize,
        words: &str,
        paint: impl Fn(&str) -> String,
        continuation_indent: usize,
        width: usize,
    ) -> WrappedLine {
        WrappedLine {
            text: format!("{:margin$}{}", "", paint(words)),
            column: margin + words.width(),
            continuation_indent,
            width,
            splits_items: std::io::stdout().is_terminal(),
        }
    }

    /// Appends `separator` and `words`, which are not split. If they do not fit, the line wraps
    /// after the separator.
    fn add_painted(&mut self, separator: &str, words: &str, paint: impl Fn(&str) -> String) {
        let length = words.width();
        // Leave room for a trailing comma.
        if self.column + separator.len() + length >= self.width
            && self.column > self.continuation_indent
        {
            self.text.push_str(separator.trim_end());
            self.wrap();
        } else {
            self.text.push_str(separator);
            self.column += separator.len();
        }
        self.text.push_str(&paint(words));
        self.column += length;
    }

    /// Starts an indented continuation line.
    fn wrap(&mut self) {
        self.text.push('\n');
        self.text.extend(std::iter::repeat_n(' ', self.continuation_indent));
        self.column = self.continuation_indent;
    }

    /// Appends a sentence, breaking it only if it does not fit on a line of its own.
    pub(crate) fn add_sentence(
        &mut self,
        separator: &str,
        sentence: &str,
        paint: impl Fn(&str) -> String,
    ) {
        if self.continuation_indent + sentence.width() < self.width {
            return self.add_painted(separator, sentence, paint);
        }
        let mut separator = separator;
        if self.column > self.continuation_indent {
            self.wrap();
            separator = "";
        }
        self.add_words(separator, sentence, paint);
    }

    /// Appends a sentence, and breaks it wherever the line is full.
    pub(crate) fn add_words(
        &mut self,
        separator: &str,
        text: &str,
        paint: impl Fn(&str) -> String,
    ) {
        let (mut separator, mut rest) = (separator, text);
        loop {
            let (word, after) = rest.split_at(word_len(rest));
            self.add_word(separator, word, &paint);
            let Some(after) = after.strip_prefix(' ') else { return };
            (separator, rest) = (" ", after);
        }
    }

    /// Appends a name or an attribute. It is split only on a terminal, which would otherwise break
    /// it in the middle of a word. In a file it stays whole, so that it can be searched for.
    pub(crate) fn add_item(&mut self, separator: &str, item: &str, paint: impl Fn(&str) -> String) {
        let fits = self.continuation_indent + item.width() < self.width;
        let is_first = self.column <= self.continuation_indent;
        let fits_here = self.column + separator.len() + item.width() <= self.width;
        if !self.splits_items || fits_here || fits && !is_first {
            self.add_painted(separator, item, paint);
        } else {
            self.add_words(separator, item, paint);
        }
    }

    /// Appends text that a terminal breaks at its commas. In a file it stays whole.
    pub(crate) fn add_list(&mut self, text: &str) {
        if !self.splits_items {
            return self.add_painted("", text, str::to_owned);
        }
        for (index, item) in text.split(", ").enumerate() {
            self.add_item(if index == 0 { "" } else { ", " }, item, str::to_owned);
        }
    }

    /// Appends a word. On a terminal, a path that is longer than a line is broken after a slash.
    fn add_word(&mut self, separator: &str, word: &str, paint: &impl Fn(&str) -> String) {
        if !self.splits_items || self.continuation_indent + word.width() < self.width {
            return self.add_painted(separator, word, paint);
        }
        let mut separator = separator;
        for part in word.split_inclusive('/') {
            self.add_painted(std::mem::take(&mut separator), part, paint);
        }
    }

    /// Returns true if `text` fits on the current line after two spaces.
    pub(crate) fn has_room_for(&self, text: &str) -> bool {
        self.column + 2 + text.width() < self.width
    }

    /// Returns the finished text with a final newline.
    pub(crate) fn finish(self) -> String {
        self.text + "\n"
    }
}

/// Returns the length in bytes of the first word.
fn word_len(text: &str) -> usize {
    text.find(' ').unwrap_or(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_terminal_breaks_a_long_path_only_after_a_slash() {
        let lay_out = |splits_items| {
            let mut line =
                WrappedLine { splits_items, ..WrappedLine::new(2, "+", str::to_owned, 6, 24) };
            line.add_item(" ", "file /srv/validator/config/genesis.json", str::to_owned);
            line.finish()
        };
        assert_eq!(lay_out(true), "  + file /srv/\n      validator/config/\n      genesis.json\n");
        assert_eq!(lay_out(false), "  + file /srv/validator/config/genesis.json\n");
    }

    #[test]
    fn a_count_stays_with_its_noun() {
        let mut line =
            WrappedLine { splits_items: true, ..WrappedLine::new(0, "", str::to_owned, 2, 18) };
        line.add_list("10 to create, 2 to run.");
        assert_eq!(line.finish(), "10 to create,\n  2 to run.\n");
    }

    #[test]
    fn words_stay_whole() {
        let mut line = WrappedLine::new(2, "+ package", str::to_owned, 4, 20);
        for (at, word) in ["one 1", "two 2", "a-very-long-name 12345", "x"].iter().enumerate() {
            line.add_painted(if at == 0 { " " } else { ", " }, word, str::to_owned);
        }
        assert_eq!(
            line.finish(),
            "  + package one 1,\n    two 2,\n    a-very-long-name 12345,\n    x\n"
        );
        let mut line = WrappedLine::new(2, "known", str::to_owned, 4, 20);
        line.add_sentence("  ", "# goes below", str::to_owned);
        line.add_sentence("  ", "# more than fits below", str::to_owned);
        assert_eq!(line.finish(), "  known\n    # goes below\n    # more than\n    fits below\n");
    }
}
