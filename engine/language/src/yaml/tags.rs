//! Rejects tags that are directly followed by a comma (`[!x, y]`), which make the parser panic.

use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Source, SourceLocation};
use libyaml_safer::{Error, EventData, Mark, Parser};
use regex::Regex;
use std::collections::HashMap;
use std::sync::LazyLock;

/// Matches text that would be such a tag outside quotes, comments and block scalars.
static TAG_BEFORE_COMMA: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(![^\s,\[\]{}]*),").ok());

/// Fails if the text has a tag directly followed by a comma (`[!x, y]`).
pub(super) fn check(source: &Source, text: &str) -> Result<()> {
    // Few files contain `!`, and compiling the regex takes longer than parsing a small playbook.
    if !text.contains('!') {
        return Ok(());
    }
    let Some(suspect) = TAG_BEFORE_COMMA.as_ref().filter(|suspect| suspect.is_match(text)) else {
        return Ok(());
    };
    // Replacing those commas with spaces preserves all offsets. A match is a real tag if a tagged
    // node starts at its offset in the copy.
    let mut copy = text.as_bytes().to_vec();
    let mut suspects = HashMap::new();
    for found in suspect.captures_iter(text).filter_map(|c| c.get(1)) {
        copy[found.end()] = b' ';
        suspects.insert(found.start() as u64, found.as_str());
    }
    match first_tag(&copy, &suspects) {
        // An error in the copy may not exist in the original, or the parser may look ahead past it
        // and reach such a tag. Parsing again with a space before each of those commas
        // distinguishes the two cases.
        Err(()) => match parse_error(suspect.replace_all(text, "$1 ,").as_bytes()) {
            Some(error) => Err(Box::new(super::diagnostics::syntax_error(source, &error))),
            None => Ok(()),
        },
        Ok(Some((mark, tag))) => {
            let number = |n: u64| u32::try_from(n + 1).unwrap_or(u32::MAX);
            let length = u32::try_from(tag.chars().count()).unwrap_or(0);
            let location = SourceLocation {
                source: source.clone(),
                line: number(mark.line),
                column: number(mark.column),
                length,
            };
            let error = Diagnostic::input(format!("a value is missing after the tag `{tag}`"))
                .at(&location);
            Err(Box::new(error.hint("quote the value if the `!` belongs to it")))
        }
        Ok(None) => Ok(()),
    }
}

/// Parses a text to its end and returns the parser's error, if there is one.
fn parse_error(text: &[u8]) -> Option<Error> {
    let mut input = text;
    let mut parser = Parser::new();
    parser.set_input_string(&mut input);
    loop {
        match parser.parse() {
            Ok(event) if matches!(event.data, EventData::StreamEnd) => return None,
            Ok(_) => {}
            Err(error) => return Some(error),
        }
    }
}

/// Returns the first node or parser error that starts at a suspected tag. An anchor may precede the
/// tag. Offsets are in bytes.
///
/// # Errors
/// The text has a syntax error elsewhere.
fn first_tag<'a>(
    text: &[u8],
    suspects: &HashMap<u64, &'a str>,
) -> std::result::Result<Option<(Mark, &'a str)>, ()> {
    let mut input = text;
    let mut parser = Parser::new();
    parser.set_input_string(&mut input);
    let mut depth = 0;
    loop {
        let event = match parser.parse() {
            Ok(event) => event,
            Err(error) => {
                return error
                    .problem_mark()
                    .and_then(|m| Some((m, *suspects.get(&m.index)?)))
                    .map(Some)
                    .ok_or(());
            }
        };
        let (anchor, tag) = match event.data {
            EventData::StreamEnd => return Ok(None),
            EventData::Scalar { anchor, tag, .. } => (anchor, tag),
            EventData::SequenceStart { anchor, tag, .. }
            | EventData::MappingStart { anchor, tag, .. } => {
                depth += 1;
                (anchor, tag)
            }
            EventData::SequenceEnd | EventData::MappingEnd => {
                depth -= 1;
                continue;
            }
            _ => continue,
        };
        if depth > super::compose::DEPTH_LIMIT {
            return Ok(None);
        }
        let start = event.start_mark.index + anchor.map_or(0, |a| a.len() as u64 + 2);
        if let Some(name) = suspects.get(&start).filter(|_| tag.is_some()) {
            return Ok(Some((event.start_mark, name)));
        }
    }
}
