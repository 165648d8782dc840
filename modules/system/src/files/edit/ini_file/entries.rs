//! Parses an INI file into headings, options with their continuation lines, and the lines in
//! between.

use host::files::edit::lines::{detect_line_ending, strip_line_ending};

/// One line, or an option with the lines that continue its value and the comments among them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    /// The lines, including their line endings.
    pub(super) lines: Vec<String>,
    /// The option, if the entry has one.
    pub(super) option: Option<Setting>,
}

/// An option parsed from the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Setting {
    pub(super) name: String,
    /// The value, including continuation lines, so that a multi-line value never equals a
    /// single-line one.
    pub(super) value: Option<String>,
    /// True if the option is commented out.
    pub(super) is_commented_out: bool,
}

impl Entry {
    /// Makes an entry of a single line, parsing the option in it if there is one.
    pub(super) fn from_line(text: String) -> Entry {
        Entry { option: parse_setting(&text), lines: vec![text] }
    }

    /// Returns the section name if this entry is a heading.
    pub(super) fn heading(&self) -> Option<&str> {
        parse_heading(self.lines.first()?).filter(|_| self.option.is_none())
    }

    /// Returns true if the entry is blank or a comment.
    pub(super) fn is_blank_or_comment(&self) -> bool {
        self.lines.iter().all(|line| is_blank_or_comment(line))
    }

    /// Returns the comments between the entry's lines, which are kept if its option is removed.
    pub(super) fn comments(self) -> impl Iterator<Item = Entry> {
        self.lines
            .into_iter()
            .skip(1)
            .filter(|line| is_blank_or_comment(line))
            .map(|line| Entry { lines: vec![line], option: None })
    }

    /// Returns the line ending of the entry's first line; `None` if it has none.
    pub(super) fn line_ending(&self) -> Option<&str> {
        self.lines
            .first()
            .map(|line| &line[strip_line_ending(line).len()..])
            .filter(|end| !end.is_empty())
    }
}

/// Parses INI text into entries, joining continuation lines. Returns them with the file's line
/// ending.
pub(super) fn parse_entries(text: &str) -> (Vec<Entry>, &'static str) {
    let mut entries: Vec<Entry> = Vec::new();
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        let mut entry = Entry::from_line(line.to_string());
        if let Some(setting) = entry.option.as_mut().filter(|setting| !setting.is_commented_out) {
            let mut last = line;
            // Blank lines and comments belong to the value only if it continues below them.
            let mut pending_lines = Vec::new();
            let mut rest = lines.clone();
            while let Some(next) = rest.next() {
                // A blank line ends a backslash continuation.
                if next.trim().is_empty() && last.trim_end().ends_with('\\') {
                    break;
                }
                if is_blank_or_comment(next) {
                    pending_lines.push(next.to_string());
                    continue;
                }
                if !is_continuation(line, last, next) {
                    break;
                }
                entry.lines.append(&mut pending_lines);
                entry.lines.push(next.to_string());
                let value = setting.value.get_or_insert_default();
                value.push('\n');
                value.push_str(next.trim());
                (last, lines) = (next, rest.clone());
            }
        }
        entries.push(entry);
    }
    (entries, detect_line_ending(text))
}

/// Returns true if `next` continues the value of the option that starts at line `first` and
/// currently ends at line `last`. A line continues after a backslash, as in systemd units
/// (systemd.syntax(7)), or by deeper indentation, as in Python's configparser. Because some files
/// indent their options, a line that looks like an option is treated as one.
fn is_continuation(first: &str, last: &str, next: &str) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let is_option_name = |name: &str| {
        name.starts_with(char::is_alphabetic)
            && name.chars().all(|c| c.is_alphanumeric() || " ._-".contains(c))
    };
    let is_heading = parse_heading(next).is_some();
    let starts_entry =
        is_heading || next.split_once('=').is_some_and(|(name, _)| is_option_name(name.trim()));
    let last_trimmed = last.trim_end();
    if let Some(text) = last_trimmed.strip_suffix('\\') {
        // A Windows directory path can also end with a backslash.
        return !(is_heading && indent(next) == 0)
            && (!starts_entry || text.ends_with(char::is_whitespace));
    }
    indent(next) > indent(first)
        && (!starts_entry
            || last_trimmed.ends_with(['=', ','])
            || first != last && !has_value(first))
}

/// Returns false only if the line has a `=` with nothing after it.
fn has_value(line: &str) -> bool {
    line.split_once('=').is_none_or(|(_, value)| !value.trim().is_empty())
}

/// Returns true if the line is blank or a comment.
fn is_blank_or_comment(line: &str) -> bool {
    line.trim().is_empty() || line.trim_start().starts_with(['#', ';'])
}

/// Returns the section's name if the line is a `[section]` heading.
fn parse_heading(line: &str) -> Option<&str> {
    line.trim().strip_prefix('[')?.split_once(']').map(|(name, _)| name.trim())
}

/// Parses `name = value` or a bare name, also if commented out; `None` for blank lines and
/// headings.
fn parse_setting(line: &str) -> Option<Setting> {
    let text = line.trim();
    // Several comment characters mark prose or an example, not a disabled option.
    let uncommented = text.strip_prefix(['#', ';']).unwrap_or(text).trim_start();
    if uncommented.is_empty() || uncommented.starts_with('[') {
        return None;
    }
    let (name, value) = uncommented
        .split_once('=')
        .map_or((uncommented, None), |(name, value)| (name.trim(), Some(value.trim().to_string())));
    Some(Setting {
        name: name.to_string(),
        value,
        is_commented_out: uncommented.len() != text.len(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::SeededRandom;

    #[test]
    fn arbitrary_content_is_preserved() {
        let mut rng = SeededRandom(2);
        for _ in 0..5000 {
            let text = rng.text(
                &[
                    "a", "=", "[", "]", "\\", "\n", "\r\n", "\n  ", "#", ";", ",", "\u{e9}", " ",
                    "\t",
                ],
                20,
            );
            let (entries, _) = parse_entries(&text);
            assert_eq!(
                entries.iter().flat_map(|entry| entry.lines.clone()).collect::<String>(),
                text
            );
        }
    }

    #[test]
    fn values_have_all_their_lines() {
        for (text, lines) in [
            ("a =\n  x\n  y=1\nb = 2\n", vec![3, 1]),
            ("a = x\n\n  y\n\nb\n", vec![3, 1, 1]),
            ("a=x \\\n# why\n--b=1 \\\nc\nd=1\n", vec![4, 1]),
            ("\ta = 1\n\tb = 2\n", vec![1, 1]),
            ("a = 1\n  b = 2\n", vec![1, 1]),
            ("a = X=1,\n  Y=2\n[s]\n", vec![2, 1]),
            ("# a =\n  x\n", vec![1, 1]),
            ("a=x \\\n\nb=1\n", vec![1, 1, 1]),
            ("a=C:\\x\\\nb=1\n", vec![1, 1]),
            ("a=x \\\n[b]\n", vec![1, 1]),
            ("a = https://x\r\n  https://y?z=1\r\n", vec![2]),
        ] {
            let (entries, _) = parse_entries(text);
            assert_eq!(
                entries.iter().map(|entry| entry.lines.len()).collect::<Vec<_>>(),
                lines,
                "{text:?}"
            );
            assert_eq!(
                entries.iter().flat_map(|entry| entry.lines.clone()).collect::<String>(),
                text
            );
        }
    }
}
