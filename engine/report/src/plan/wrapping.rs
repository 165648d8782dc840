//! Wraps a line of several items with a hanging indent.

/// A line that wraps as items are appended.
pub(crate) struct WrappedLine {
    text: String,
    column: usize,
    /// The indentation of continuation lines.
    continuation_indent: usize,
    width: usize,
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
            column: margin + words.chars().count(),
            continuation_indent,
            width,
        }
    }

    /// Appends `separator` and `words`, which are never split. If they do not fit, the
    /// line wraps after the separator.
    pub(crate) fn add(&mut self, separator: &str, words: &str) {
        self.add_painted(separator, words, str::to_owned);
    }

    /// Appends a separator and unbreakable words like `add`, with the words coloured by `paint`.
    pub(crate) fn add_painted(
        &mut self,
        separator: &str,
        words: &str,
        paint: impl Fn(&str) -> String,
    ) {
        let length = words.chars().count();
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
        if self.continuation_indent + sentence.chars().count() < self.width {
            return self.add_painted(separator, sentence, paint);
        }
        let mut separator = separator;
        if self.column > self.continuation_indent {
            self.wrap();
            separator = "";
        }
        for word in sentence.split(' ') {
            self.add_painted(separator, word, &paint);
            separator = " ";
        }
    }

    /// Returns the finished text with a final newline.
    pub(crate) fn finish(self) -> String {
        self.text + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_stay_whole() {
        let mut line = WrappedLine::new(2, "+ package", str::to_owned, 4, 20);
        for (at, word) in ["one 1", "two 2", "a-very-long-name 12345", "x"].iter().enumerate() {
            line.add(if at == 0 { " " } else { ", " }, word);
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
