//! Parses an INI file into headings, options with their continuation lines, and the lines in
//! between.

use super::continuation::{self, Relation, indentation};
use host::files::edit::lines::{detect_line_ending, strip_line_ending};

/// One line, or an option with the lines that continue its value and the comments among them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    /// The lines, including their line endings.
    pub(super) lines: Vec<String>,
    /// The option, if the entry has one.
    pub(super) option: Option<Setting>,
    /// True if the lines below, which are entries of their own, may continue the option's value.
    pub(super) may_continue: bool,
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
        Entry { option: parse_setting(&text), lines: vec![text], may_continue: false }
    }

    /// Returns the option unless it is commented out.
    pub(super) fn active_option(&self) -> Option<&Setting> {
        self.option.as_ref().filter(|setting| !setting.is_commented_out)
    }

    /// Returns the indentation of the entry's first line.
    pub(super) fn indentation(&self) -> &str {
        self.lines.first().map_or("", |line| indentation(line))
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
        self.lines.into_iter().skip(1).filter(|line| is_blank_or_comment(line)).map(|line| Entry {
            lines: vec![line],
            option: None,
            may_continue: false,
        })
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
/// ending. The option `name` is also recognised in the form `name: value`.
pub(super) fn parse_entries(text: &str, name: Option<&str>) -> (Vec<Entry>, &'static str) {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let (mut entries, mut at) = (Vec::new(), 0);
    // A section's first option continues nothing, so it shows how far options are indented.
    let mut section_indentation = None;
    while let Some(line) = lines.get(at) {
        let mut entry = Entry::from_line(line.to_string());
        if let Some(setting) = name.and_then(|name| parse_colon_setting(line, name)) {
            entry.option = Some(setting);
        }
        if entry.heading().is_some() {
            section_indentation = None;
        }
        if let Some(setting) = entry.option.as_mut().filter(|setting| !setting.is_commented_out) {
            let depth = indentation(line).len();
            let depth = depth.max(*section_indentation.get_or_insert(depth));
            let (count, may_continue) =
                measure_value(&lines[at..], setting.value.as_deref(), depth);
            for next in &lines[at + 1..at + count] {
                entry.lines.push(next.to_string());
                if !is_blank_or_comment(next) {
                    let value = setting.value.get_or_insert_default();
                    value.push('\n');
                    value.push_str(next.trim());
                }
            }
            entry.may_continue = may_continue;
        }
        at += entry.lines.len();
        entries.push(entry);
    }
    (entries, detect_line_ending(text))
}

/// Returns how many of `lines` certainly belong to the option on the first of them, and whether
/// more may. `depth` is the indentation of options here.
fn measure_value(lines: &[&str], value: Option<&str>, depth: usize) -> (usize, bool) {
    // Blank lines and comments belong to the value only if it continues below them.
    let below = || (1..lines.len()).filter(|at| !is_blank_or_comment(lines[*at]));
    let mut last = 0;
    for at in below() {
        let is_interrupted = lines[last + 1..at].iter().any(|line| line.trim().is_empty())
            || lines[at].starts_with('[') && parse_heading(lines[at]).is_some();
        match continuation::after_backslash(lines[last], lines[at]).filter(|_| !is_interrupted) {
            Some(Relation::Continues) => last = at,
            Some(Relation::Unclear) => return (last + 1, true),
            Some(Relation::Separate) | None => break,
        }
    }
    if last > 0 {
        return (last + 1, false);
    }
    let is_indented = |line: &str| indentation(line).len() > depth && parse_heading(line).is_none();
    let indented: Vec<usize> = below().take_while(|at| is_indented(lines[*at])).collect();
    let texts: Vec<&str> = indented.iter().map(|at| lines[*at]).collect();
    match continuation::of_indented_lines(value, &texts) {
        Relation::Continues => (indented.last().map_or(1, |at| at + 1), false),
        Relation::Separate => (1, false),
        Relation::Unclear => (1, true),
    }
}

/// Parses a line that sets the option `name` with a colon. Samba has colons in the names of its
/// options, as in `fruit:model = x`, so a later `=` usually is the separator.
fn parse_colon_setting(line: &str, name: &str) -> Option<Setting> {
    let rest = line.trim().strip_prefix(name).filter(|_| !is_blank_or_comment(line))?;
    let value = rest.trim_start().strip_prefix(':')?;
    let is_separator =
        !value.contains('=') || value.starts_with([' ', '\t']) && !value.contains(" = ");
    is_separator.then(|| Setting {
        name: name.to_owned(),
        value: Some(value.trim().to_owned()),
        is_commented_out: false,
    })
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
            let (entries, _) = parse_entries(&text, Some("a"));
            assert_eq!(
                entries.iter().flat_map(|entry| entry.lines.clone()).collect::<String>(),
                text
            );
        }
    }

    #[test]
    fn values_have_all_their_lines() {
        for (text, lines) in [
            ("a =\n  x\n  y==1\nb = 2\n", vec![3, 1]),
            ("a = x\n\n  /y\n\nb\n", vec![3, 1, 1]),
            ("a=x \\\n# why\n--b=1 \\\nc\nd=1\n", vec![4, 1]),
            ("\ta = 1\n\tb = 2\n", vec![1, 1]),
            ("a = 1\n  b = 2\n", vec![1, 1]),
            ("a = x,\n  y\n[s]\n", vec![2, 1]),
            ("# a =\n  x\n", vec![1, 1]),
            ("a=x \\\n\nb=1\n", vec![1, 1, 1]),
            ("a=C:\\x\\\nb=1\n", vec![1, 1]),
            ("a=x \\\n[b]\n", vec![1, 1]),
            ("a = https://x\r\n  https://y?z=1\r\n", vec![2]),
        ] {
            let (entries, _) = parse_entries(text, None);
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
