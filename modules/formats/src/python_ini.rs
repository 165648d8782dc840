//! Reads INI files as Python's `configparser` does.

use crate::ini::lines;
use std::collections::{BTreeSet, HashMap};

/// The section whose entries apply to all other sections.
const DEFAULT_SECTION: &str = "DEFAULT";

/// Returns the values that a program finds in a file with Python's `configparser`, by section and
/// lowercase key. One of `comment_markers` after whitespace starts a comment.
///
/// Unlike Python, this skips malformed lines, lets the last duplicate win, and returns the entries
/// above the first header in a section with an empty name.
pub fn parse(text: &str, comment_markers: &[char]) -> HashMap<(String, String), String> {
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
        let values = parse(text, &[';']);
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
}
