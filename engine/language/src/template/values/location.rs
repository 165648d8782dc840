//! Maps a MiniJinja error to its location in the user's source.

use crate::source::{Source, SourceLocation};
use crate::template::syntax::{rewrite, template_name};
use minijinja::Error;
use std::ops::Range;

/// Returns the location of an error in the text that starts at `location`. For a file,
/// `line_offset` is the number of lines that precede the text. If `word` is given, that word is
/// highlighted.
pub(crate) fn locate(
    error: &Error,
    location: &SourceLocation,
    line_offset: Option<usize>,
    word: Option<&str>,
) -> SourceLocation {
    if let Some((path, text)) = error.name().and_then(template_name::file_of) {
        let line = u32::try_from(error.line().unwrap_or(1)).unwrap_or(1);
        let start =
            SourceLocation { source: Source::new(path, text), line: 1, column: 1, length: 0 };
        return locate_word(error, &start, 0, word).unwrap_or(SourceLocation { line, ..start });
    }
    if location.line == 0 {
        return location.clone();
    }
    locate_word(error, location, line_offset.unwrap_or(0), word)
        .unwrap_or_else(|| locate_line(error, location, line_offset))
}

/// Locates `word`, or the subject of the failed expression, in the user's source. It finds the same
/// occurrence as in the rewritten template, which has the same words in the same order.
fn locate_word(
    error: &Error,
    start: &SourceLocation,
    line_offset: usize,
    word: Option<&str>,
) -> Option<SourceLocation> {
    let text = error.template_source()?;
    let range = error.range()?;
    let word = match word {
        Some(word) => word,
        None => expression_subject(text.get(range.clone())?)?,
    };
    let occurrences: Vec<Range<usize>> = word_ranges(text, word).collect();
    let nth = occurrences
        .iter()
        .position(|w| w.start >= range.start && w.end <= range.end.max(range.start + word.len()))
        .or_else(|| occurrences.iter().rposition(|w| w.start <= range.start))?;
    let mut remaining = nth;
    let first = start.line + u32::try_from(line_offset).ok()?;
    let lines = u32::try_from(text.lines().count()).ok()? + 64;
    for number in first..first + lines {
        let line = start.source.line(number)?;
        let skipped = match number == start.line {
            true => line
                .char_indices()
                .nth(start.column.saturating_sub(1) as usize)
                .map_or(line.len(), |(i, _)| i),
            false => 0,
        };
        for found in word_ranges(line, word).filter(|w| w.start >= skipped) {
            if remaining == 0 {
                let column = u32::try_from(line[..found.start].chars().count()).ok()? + 1;
                let length = u32::try_from(word.chars().count()).ok()?;
                return Some(SourceLocation {
                    source: start.source.clone(),
                    line: number,
                    column,
                    length,
                });
            }
            remaining -= 1;
        }
    }
    None
}

/// Returns the subject of a failed expression: its last filter, or else its first name.
fn expression_subject(expression: &str) -> Option<&str> {
    let first_name_range = |text: &'_ str| -> Option<Range<usize>> {
        let mut at = 0;
        while let Some(start) =
            text[at..].find(|c: char| c.is_alphabetic() || c == '_').map(|i| i + at)
        {
            let end = text[start..]
                .find(|c: char| !c.is_alphanumeric() && c != '_')
                .map_or(text.len(), |i| i + start);
            if !rewrite::is_internal_name(&text[start..end]) {
                return Some(start..end);
            }
            at = end;
        }
        None
    };
    let from = expression.rfind('|').map_or(0, |i| i + 1);
    first_name_range(&expression[from..]).map(|r| &expression[from..][r])
}

/// Returns the byte ranges at which `word` occurs as a whole word.
fn word_ranges<'t>(text: &'t str, word: &'t str) -> impl Iterator<Item = Range<usize>> + 't {
    let is_word_char = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(word).map(move |(i, _)| i..i + word.len()).filter(move |r| {
        !word.is_empty()
            && !text[..r.start].ends_with(is_word_char)
            && !text[r.end..].starts_with(is_word_char)
    })
}

/// Locates an error by line only, if no word can be highlighted.
fn locate_line(
    error: &Error,
    location: &SourceLocation,
    line_offset: Option<usize>,
) -> SourceLocation {
    let Some(line) = error.line() else { return location.clone() };
    if line + line_offset.unwrap_or(0) <= 1 {
        return location.clone();
    }
    // A block scalar's first line of text is the line after its indicator.
    let head = location.source.line(location.line).unwrap_or_default().trim_end();
    let before = match line_offset {
        Some(lines) => lines,
        None => [">", "|", ">-", "|-", ">+", "|+"]
            .iter()
            .any(|indicator| head.ends_with(indicator))
            .into(),
    };
    let number = location.line + u32::try_from(before + line - 1).unwrap_or(0);
    match location.source.line(number) {
        Some(text) => {
            let column = text.chars().take_while(|c| c.is_whitespace()).count() as u32 + 1;
            SourceLocation { source: location.source.clone(), line: number, column, length: 0 }
        }
        None => location.clone(),
    }
}
