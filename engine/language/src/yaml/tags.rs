//! Refuses tags that a comma follows at once (`[!x, y]`), on which the parser panics instead of answering.

use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Place, Source};
use libyaml_safer::{Error, EventData, Mark, Parser};
use regex::Regex;
use std::collections::HashMap;
use std::sync::LazyLock;

/// Text that would be such a tag if it stood outside of quotes, comments and blocks.
static SUSPECT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"(![^\s,\[\]{}]*),").ok());

/// Rejects a text with a tag that a comma follows directly (`[!x, y]`), on which the parser would panic.
pub(super) fn check(source: &Source, text: &str) -> Result<()> {
    // Hardly any text has one, and to compile the pattern takes longer than to read a small playbook.
    if !text.contains('!') {
        return Ok(());
    }
    let Some(suspect) = SUSPECT.as_ref().filter(|suspect| suspect.is_match(text)) else { return Ok(()) };
    // In a copy without those commas every place stays the same, and a node that starts with a tag there tells.
    let mut copy = text.as_bytes().to_vec();
    let mut suspects = HashMap::new();
    for found in suspect.captures_iter(text).filter_map(|c| c.get(1)) {
        copy[found.end()] = b' ';
        suspects.insert(found.start() as u64, found.as_str());
    }
    match first_tag(&copy, &suspects) {
        // What ends the copy early need not be wrong in the text, or the parser may look ahead of it and meet such a tag. With a space before
        // each of those commas it says which.
        Err(()) => match parse_error(suspect.replace_all(text, "$1 ,").as_bytes()) {
            Some(error) => Err(Box::new(super::advice::broken(source, &error))),
            None => Ok(()),
        },
        Ok(Some((mark, tag))) => {
            let number = |n: u64| u32::try_from(n + 1).unwrap_or(u32::MAX);
            let length = u32::try_from(tag.chars().count()).unwrap_or(0);
            let place = Place { source: source.clone(), line: number(mark.line), column: number(mark.column), length };
            let error = Diagnostic::input(format!("a value is missing after the tag `{tag}`")).at(&place);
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

/// Returns the first node that starts with a suspected tag, or error there; an anchor may stand before a tag. Offsets are in bytes.
///
/// # Errors
/// The text is broken elsewhere.
fn first_tag<'a>(text: &[u8], suspects: &HashMap<u64, &'a str>) -> std::result::Result<Option<(Mark, &'a str)>, ()> {
    let mut input = text;
    let mut parser = Parser::new();
    parser.set_input_string(&mut input);
    let mut depth = 0;
    loop {
        let event = match parser.parse() {
            Ok(event) => event,
            Err(error) => return error.problem_mark().and_then(|m| Some((m, *suspects.get(&m.index)?))).map(Some).ok_or(()),
        };
        let (anchor, tag) = match event.data {
            EventData::StreamEnd => return Ok(None),
            EventData::Scalar { anchor, tag, .. } => (anchor, tag),
            EventData::SequenceStart { anchor, tag, .. } | EventData::MappingStart { anchor, tag, .. } => {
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
