//! The `wordwrap` filter, which breaks lines as Python's `textwrap` does.

use crate::template::values::call_arguments::Call;
use crate::template::values::limits;
use crate::template::values::unicode::{self, is_space, is_word};
use minijinja::Error;
use protocol::value::Value;
use std::collections::VecDeque;

struct Options {
    width: usize,
    break_long_words: bool,
    break_on_hyphens: bool,
}

pub(super) fn wordwrap(value: &Value, call: &Call) -> Result<Value, Error> {
    let options = Options {
        width: call.size(0, "width")?.unwrap_or(79).max(1),
        break_long_words: call.flag_or_none(1, "break_long_words")?.unwrap_or(true),
        break_on_hyphens: call.flag_or_none(3, "break_on_hyphens")?.unwrap_or(true),
    };
    let separator = call.text(2, "wrapstring")?.unwrap_or_else(|| "\n".into());
    let text = value.to_string();
    let paragraphs = unicode::split_lines(&text, false)
        .into_iter()
        .map(|line| wrap(&Vec::from_iter(line.chars()), &options));
    let lines: Vec<String> = paragraphs
        .flat_map(|lines| if lines.is_empty() { vec![String::new()] } else { lines })
        .collect();
    limits::checked_join(&lines, &separator).map(Value::from)
}

/// Returns true for a space or tab. Other whitespace, such as the no-break space, does not separate
/// words.
fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t')
}

/// Returns the length of the dash, written as several hyphens between words, that starts at this
/// position.
fn dash_length(line: &[char], at: usize) -> Option<usize> {
    line[..at].last().filter(|before| is_word(**before) || "!\"'&.,?".contains(**before))?;
    let length = line[at..].iter().take_while(|c| **c == '-').count();
    (length >= 2 && line.get(at + length).is_some_and(|after| is_word(*after))).then_some(length)
}

/// Returns true if a hyphen with at least two letters on each side is at this position.
fn is_word_hyphen(line: &[char], at: usize) -> bool {
    let neighbour = |distance: isize| {
        at.checked_add_signed(distance).and_then(|index| line.get(index)).copied()
    };
    let is_letter = |distance: isize| {
        neighbour(distance).is_some_and(|c| is_word(c) && !unicode::is_decimal(c))
    };
    let has_word = |side: isize| {
        is_letter(side)
            && (is_letter(2 * side) || neighbour(2 * side) == Some('-') && is_letter(3 * side))
    };
    line[at] == '-' && has_word(-1) && has_word(1)
}

/// Returns the end of the chunk that starts at this position. A line may be broken between chunks.
fn chunk_end(line: &[char], start: usize, break_on_hyphens: bool) -> usize {
    let in_word = !is_blank(line[start]);
    if let Some(length) = dash_length(line, start).filter(|_| break_on_hyphens) {
        return start + length;
    }
    for at in start + 1..line.len() {
        if is_blank(line[at]) == in_word || break_on_hyphens && dash_length(line, at).is_some() {
            return at;
        }
        if break_on_hyphens && is_word_hyphen(line, at) {
            return at + 1;
        }
    }
    line.len()
}

/// Returns how much of a word that is longer than a line fits on the current line.
fn long_word_cut(word: &[char], columns_left: usize, options: &Options) -> usize {
    let hyphen = word[..columns_left]
        .iter()
        .rposition(|c| *c == '-')
        .filter(|at| options.break_on_hyphens && word[..*at].iter().any(|c| *c != '-'));
    hyphen.map_or(columns_left, |at| at + 1)
}

fn wrap(line: &[char], options: &Options) -> Vec<String> {
    let (mut chunks, mut start) = (VecDeque::new(), 0);
    while start < line.len() {
        let end = chunk_end(line, start, options.break_on_hyphens);
        chunks.push_back(&line[start..end]);
        start = end;
    }
    let is_whitespace = |chunk: &&[char]| chunk.iter().all(|c| is_space(*c));
    let mut lines: Vec<String> = Vec::new();
    while !chunks.is_empty() {
        if !lines.is_empty() && chunks.front().is_some_and(is_whitespace) {
            chunks.pop_front();
        }
        let (mut current, mut columns_left) = (Vec::new(), options.width);
        while let Some(chunk) = chunks.front().filter(|chunk| chunk.len() <= columns_left) {
            columns_left -= chunk.len();
            current.extend(chunks.pop_front());
        }
        if let Some(word) = chunks.front_mut().filter(|chunk| chunk.len() > options.width) {
            if options.break_long_words {
                let (head, tail) = word.split_at(long_word_cut(word, columns_left, options));
                current.push(head);
                *word = tail;
            } else if current.is_empty() {
                current.extend(chunks.pop_front());
            }
        }
        if current.last().is_some_and(is_whitespace) {
            current.pop();
        }
        if !current.is_empty() {
            lines.push(current.into_iter().flatten().collect());
        }
    }
    lines
}
