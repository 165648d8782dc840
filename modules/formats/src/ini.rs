//! A tokenizer for INI files, and a parser for Python's dialect. Other callers decide what
//! continuation lines, duplicates and malformed lines mean, because every dialect differs in those.

use std::collections::{BTreeSet, HashMap};

/// The section whose entries apply to all other sections in Python's dialect.
const DEFAULT_SECTION: &str = "DEFAULT";

/// A line that is neither blank nor a comment.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Line<'a> {
    /// The line without surrounding whitespace.
    pub text: &'a str,
    /// Whether the line starts with a space or a tab.
    pub is_indented: bool,
}

/// Returns the lines of a file, except for blank lines and those that start with `#` or `;`.
pub fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    text.lines()
        .map(|line| Line { text: line.trim(), is_indented: line.starts_with([' ', '\t']) })
        .filter(|line| !line.text.is_empty() && !line.text.starts_with(['#', ';']))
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

/// Returns the values that a program finds in a file with Python's `configparser`, by section and
/// lowercase key. One of `comment_markers` after whitespace starts a comment.
///
/// Unlike Python, this skips malformed lines, lets the last duplicate win, and returns the entries
/// above the first header in a section with an empty name.
pub fn parse_python_dialect(
    text: &str,
    comment_markers: &[char],
) -> HashMap<(String, String), String> {
    let mut values: HashMap<(String, String), String> = HashMap::new();
    let (mut sections, mut section) = (BTreeSet::new(), "");
    // The last entry's key and indentation. A line that is indented further continues its value.
    let mut last_entry: Option<(String, usize)> = None;
    for written in text.lines() {
        let Some(line) = lines(without_comment(written, comment_markers)).next() else { continue };
        let indentation = written.len() - written.trim_start().len();
        if let Some((key, _)) = last_entry.as_ref().filter(|(_, start)| indentation > *start) {
            let value = values.entry((section.to_owned(), key.clone())).or_default();
            value.push('\n');
            value.push_str(line.text);
        } else if let Some(name) = line.section() {
            (section, last_entry) = (name.trim(), None);
            sections.insert(section);
        } else if let Some((key, value)) = line.entry(&['=', ':'], &[]) {
            values.insert((section.to_owned(), key.to_lowercase()), value.to_owned());
            last_entry = Some((key.to_lowercase(), indentation));
        }
    }
    let defaults: Vec<_> =
        values.extract_if(|(section, _), _| section == DEFAULT_SECTION).collect();
    for section in sections {
        for ((_, key), value) in &defaults {
            values.entry((section.to_owned(), key.clone())).or_insert_with(|| value.clone());
        }
    }
    values
}

fn without_comment<'a>(line: &'a str, markers: &[char]) -> &'a str {
    let mut positions = line.match_indices(markers).map(|(position, _)| position);
    let start = positions.find(|position| line[..*position].ends_with(char::is_whitespace));
    &line[..start.unwrap_or(line.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are those of Python 3.11.
    #[test]
    fn reads_values_as_python_does() {
        let text = "[DEFAULT]\nUser = all\n[a]\n  FORKS: 3\t; many\n  List = x,\n # no\n    y=1 ; z\n  \
                    Url = a;b #c\n[b]\nuser = own\n[A]\n";
        let values = parse_python_dialect(text, &[';']);
        let found: BTreeSet<String> = values
            .iter()
            .map(|((section, key), value)| format!("{section}.{key}={value}"))
            .collect();
        let expected = [
            "A.user=all",
            "DEFAULT.user=all",
            "a.forks=3",
            "a.list=x,\ny=1",
            "a.url=a;b #c",
            "a.user=all",
            "b.user=own",
        ];
        assert_eq!(Vec::from_iter(found), expected);
    }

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
