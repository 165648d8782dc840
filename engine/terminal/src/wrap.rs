//! Wraps messages between words, because a terminal would break them in the middle of one.
//!
//! Output that goes to a file or a pipe is never wrapped, so that it can be searched.

use super::paint::own_colour_code_len;
use std::borrow::Cow;
use std::os::fd::AsFd;
use textwrap::core::{Word, display_width};
use textwrap::{Options, WordSeparator, WordSplitter};

/// Continuation lines of a message with one of these labels are aligned with its text.
const LABELS: [&str; 4] = ["error: ", "warning: ", "note: ", "hint: "];
/// The extra indentation for the continuation of other indented lines.
const HANGING_INDENT: usize = 2;

/// Wraps prose for stdout, if that is a terminal. Do not use this for data such as JSON or diffs.
pub fn for_stdout(text: &str) -> Cow<'_, str> {
    for_terminal(std::io::stdout(), text)
}

/// Wraps prose for stderr, if that is a terminal.
pub fn for_stderr(text: &str) -> Cow<'_, str> {
    for_terminal(std::io::stderr(), text)
}

/// Wraps text at the width of a terminal. Leaves it unchanged if `stream` is not a terminal.
pub(crate) fn for_terminal(stream: impl AsFd, text: &str) -> Cow<'_, str> {
    match rustix::termios::tcgetwinsize(stream) {
        Ok(size) if size.ws_col > 0 => Cow::Owned(wrap(text, size.ws_col.into())),
        _ => Cow::Borrowed(text),
    }
}

fn wrap(text: &str, width: usize) -> String {
    text.split('\n').map(|line| wrap_line(line, width)).collect::<Vec<_>>().join("\n")
}

/// Wraps one line between words, and indents its continuation lines. Quoted source code and program
/// output are left unchanged.
fn wrap_line(line: &str, width: usize) -> String {
    let plain = without_colours(line);
    if display_width(&plain) <= width || is_quotation(&plain) {
        return line.to_owned();
    }
    let margin = plain.len() - plain.trim_start_matches(' ').len();
    let (start, indent) = match LABELS.iter().find(|label| plain.starts_with(**label)) {
        Some(label) => (line.find(' ').map_or(0, |at| at + 1), label.len()),
        None if margin == 0 => (0, 0),
        None => (line.len() - line.trim_start_matches(' ').len(), margin + HANGING_INDENT),
    };
    let ((prefix, text), indent) = (line.split_at(start), " ".repeat(indent));
    let options = Options::new(width)
        .initial_indent(prefix)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation)
        .word_separator(WordSeparator::Custom(words));
    // A prompt ends in a space.
    textwrap::fill(text, options) + &text[text.trim_end_matches(' ').len()..]
}

/// Splits text into words, each with the spaces that follow it.
fn words(mut text: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    Box::new(std::iter::from_fn(move || {
        let rest = text[word_len(text)..].trim_start_matches(' ');
        let word = &text[..text.len() - rest.len()];
        text = rest;
        (!word.is_empty()).then(|| Word::from(word))
    }))
}

/// Returns the length in bytes of the first word. Text in backticks is not split, so that a command
/// can be copied.
fn word_len(text: &str) -> usize {
    let mut is_code = false;
    for (at, character) in text.char_indices() {
        match character {
            '`' => is_code = !is_code && text[at + 1..].contains('`'),
            ' ' if !is_code => return at,
            _ => {}
        }
    }
    text.len()
}

/// Returns true for a quoted line of a source file or of a program's output, such as `14 | text` or
/// `stderr | text`, and for the line that marks a position in it.
fn is_quotation(line: &str) -> bool {
    line.split_once('|').is_some_and(|(gutter, _)| {
        gutter.starts_with(|c: char| c == ' ' || c.is_ascii_digit()) && !gutter.trim().contains(' ')
    })
}

fn without_colours(text: &str) -> String {
    let (mut plain, mut rest) = (String::new(), text);
    while let Some(character) = rest.chars().next() {
        let code_len = own_colour_code_len(rest);
        if code_len == 0 {
            plain.push(character);
        }
        rest = &rest[code_len.max(character.len_utf8())..];
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paint::Paint;

    #[test]
    fn lines_break_between_words() {
        for (text, expected) in [
            ("exactly twenty chars\n", "exactly twenty chars\n"),
            ("one two three four five: ", "one two three four\nfive: "),
            ("note: one two three four\n\nx", "note: one two three\n      four\n\nx"),
            ("  ä  one two three föur", "  ä  one two three\n    föur"),
            ("note: /a/path/that/is/too/long", "note: /a/path/that/is/too/long"),
            ("hint: run `engine plan -v`.", "hint: run\n      `engine plan -v`."),
            ("a stray ` is no quotation", "a stray ` is no\nquotation"),
            ("14 | one two three four", "14 | one two three four"),
            ("一二三四 五六七八 九十", "一二三四 五六七八\n九十"),
        ] {
            assert_eq!(wrap(text, 20), expected);
        }
    }

    #[test]
    fn colours_have_no_width() {
        let label = Paint { colour: true }.red("error");
        let wrapped = wrap(&format!("{label}: one two three four"), 20);
        assert_eq!(wrapped, format!("{label}: one two three\n       four"));
    }
}
