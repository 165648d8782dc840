//! A tokenizer for INI files. Callers decide what continuation lines, duplicates and malformed
//! lines mean, because every dialect differs in those.

/// A line that is neither blank nor a comment.
#[derive(Debug, Clone, Copy)]
pub struct Line<'a> {
    /// The line without surrounding whitespace.
    pub text: &'a str,
    /// Whether the line starts with a space or a tab.
    pub is_indented: bool,
    /// The number of blank lines between this line and the previous one.
    pub blank_lines_before: usize,
}

/// Returns the lines of a file, except for blank lines and those that start with `#` or `;`.
pub fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    let mut blank_lines = 0;
    text.lines().filter_map(move |line| {
        let (text, is_indented) = (line.trim(), line.starts_with([' ', '\t']));
        blank_lines += usize::from(text.is_empty());
        (!text.is_empty() && !text.starts_with(['#', ';'])).then(|| Line {
            text,
            is_indented,
            blank_lines_before: std::mem::take(&mut blank_lines),
        })
    })
}

impl<'a> Line<'a> {
    /// Returns the untrimmed name in a `[section]` header. Text after the header is ignored.
    pub fn section(self) -> Option<&'a str> {
        Some(self.text.strip_prefix('[')?.split_once(']')?.0)
    }

    /// Splits the line at the first of `separators` into a trimmed key and value. The value ends
    /// before any of `comment_markers`.
    pub fn entry(
        self,
        separators: &[char],
        comment_markers: &[&str],
    ) -> Option<(&'a str, &'a str)> {
        let (key, mut value) = self.text.split_once(separators)?;
        for &marker in comment_markers {
            if let Some((before, _)) = value.split_once(marker) {
                value = before;
            }
        }
        Some((key.trim(), value.trim()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokenizes_sections_and_entries() {
        let all: Vec<Line<'_>> = lines("# a\n\n[main] ; b\r\n ; c\n\tkey: x=y ; d\n").collect();
        let [header, entry] = all[..] else { panic!("{all:?}") };
        assert_eq!((header.section(), header.is_indented), (Some("main"), false));
        assert_eq!((entry.section(), entry.is_indented), (None, true));
        assert_eq!(entry.entry(&['=', ':'], &[" ;"]), Some(("key", "x=y")));
        assert_eq!(entry.entry(&['='], &[]), Some(("key: x", "y ; d")));
    }
}
