//! The text of a task's arguments that is not secret. A host often repeats it, and hiding a part
//! of it would show a reader of the playbook what the secret is.

use protocol::caseless;
use protocol::value::Value;
use std::collections::HashSet;
use std::ops::Range;
use std::sync::OnceLock;

/// A longer run of characters is data, not a path or a name.
const MAX_TOKEN_BYTES: usize = 1024;

#[derive(Debug, Default)]
pub(super) struct PublicText {
    values: Vec<Value>,
    /// Built only when a secret has been found, which is rare.
    index: OnceLock<Index>,
}

#[derive(Debug)]
struct Index {
    folded: String,
    /// The trimmed lines, their tokens, and the directories of those that are paths.
    pieces: HashSet<String>,
}

fn ends_token(character: char) -> bool {
    character.is_whitespace() || "'\"`()[]{}<>,;".contains(character)
}

fn collect_strings<'v>(value: &'v Value, strings: &mut Vec<&'v str>) {
    match value {
        Value::Str(text) => strings.push(text),
        Value::List(items) => items.iter().for_each(|item| collect_strings(item, strings)),
        Value::Map(map) => map.iter().for_each(|(key, item)| {
            collect_strings(key, strings);
            collect_strings(item, strings);
        }),
        _ => {}
    }
}

impl PublicText {
    /// The secret parts of `values` are ignored.
    pub(super) fn new(values: Vec<Value>) -> PublicText {
        PublicText { values, index: OnceLock::new() }
    }

    pub(super) fn with(&self, value: Value) -> PublicText {
        PublicText::new(self.values.iter().cloned().chain([value]).collect())
    }

    fn index(&self) -> &Index {
        self.index.get_or_init(|| {
            let mut strings = Vec::new();
            self.values.iter().for_each(|value| collect_strings(value, &mut strings));
            let mut pieces = HashSet::new();
            for line in strings.iter().flat_map(|text| text.lines()) {
                pieces.insert(line.trim().to_owned());
                for token in line.split(ends_token).filter(|it| it.len() <= MAX_TOKEN_BYTES) {
                    let ends = token.match_indices('/').map(|(at, _)| at).chain([token.len()]);
                    // A host repeats a name with another version, as the old target of a link.
                    let stems = token.match_indices(['-', '_', '.']).map(|(at, _)| at + 1);
                    pieces.extend(ends.chain(stems).map(|end| token[..end].to_owned()));
                }
            }
            Index { folded: caseless::fold(&strings.join("\n")), pieces }
        })
    }

    /// Returns true if a case-folded string occurs anywhere in the text.
    pub(super) fn contains_folded(&self, folded: &str) -> bool {
        self.index().folded.contains(folded)
    }

    /// Removes the matches whose line or token repeats the public text. A match that is alone in its
    /// line or token looks the same whether it is the secret or not, so it is removed only with
    /// `allows_bare`.
    pub(super) fn remove_quoted(
        &self,
        text: &str,
        matches: &mut Vec<Range<usize>>,
        allows_bare: bool,
    ) {
        let (mut line_end, mut public_line) = (0, None);
        matches.retain(|found| {
            if found.start >= line_end {
                let start = text[..found.start].rfind('\n').map_or(0, |at| at + 1);
                line_end = text[found.end..].find('\n').map_or(text.len(), |at| found.end + at);
                let line = text[start..line_end].trim();
                public_line = self.index().pieces.contains(line).then_some(line);
            }
            let is_quoted_line = public_line.is_some_and(|line| {
                found.end <= line_end && (allows_bare || line.len() > found.len())
            });
            !is_quoted_line && !self.is_in_quoted_token(text, found, allows_bare)
        });
    }

    /// Also accepts a token that continues a public one, such as a file in a directory.
    fn is_in_quoted_token(&self, text: &str, found: &Range<usize>, allows_bare: bool) -> bool {
        let in_token = |character: &char| !ends_token(*character);
        let before = text[..found.start].chars().rev().take(MAX_TOKEN_BYTES).take_while(in_token);
        let start = found.start - before.map(char::len_utf8).sum::<usize>();
        let is_public = |end: usize| {
            (allows_bare || end - start > found.len())
                && self.index().pieces.contains(&text[start..end])
        };
        let mut end = found.end;
        for character in text[found.end..].chars().take(MAX_TOKEN_BYTES).take_while(in_token) {
            if !character.is_alphanumeric()
                && (is_public(end) || is_public(end + character.len_utf8()))
            {
                return true;
            }
            end += character.len_utf8();
        }
        is_public(end)
    }
}
