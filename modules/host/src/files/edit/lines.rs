//! Line-based text editing. Lines that a task does not touch are preserved byte for byte, and a
//! value cannot inject an extra line or field.

use crate::Host;
use crate::files::encoding;
use protocol::outcome::{Failure, ModuleError, RejectedValue};
use protocol::value::{Map, Value};
use std::path::Path;

/// A text split into lines. Untouched lines keep every byte, and new lines use the text's
/// prevailing line ending.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lines {
    /// The lines with their endings, as decoded by [`encoding::decode_lossless`].
    lines: Vec<String>,
    line_ending: &'static str,
    /// If true, written lines always end in `line_ending`, even if they replace a line with another
    /// ending.
    forces_line_ending: bool,
}

impl Lines {
    /// Splits a file's bytes into lines, losslessly.
    pub fn from_bytes(bytes: &[u8]) -> Lines {
        Lines::parse(&encoding::decode_lossless(bytes))
    }

    /// Splits text from `encoding::decode_lossless` into lines. New lines get the text's most
    /// common line ending.
    pub fn parse(text: &str) -> Lines {
        let lines: Vec<String> = text.split_inclusive('\n').map(str::to_string).collect();
        Lines { line_ending: detect_line_ending(text), lines, forces_line_ending: false }
    }

    /// Like `parse`, but every written line ends in a plain `\n`. Use this for files whose parser
    /// treats a carriage return as part of the line.
    pub fn parse_with_lf_endings(text: &str) -> Lines {
        Lines { line_ending: "\n", forces_line_ending: true, ..Lines::parse(text) }
    }

    /// Returns the lines without their endings.
    pub fn texts(&self) -> impl DoubleEndedIterator<Item = &str> + ExactSizeIterator {
        self.lines.iter().map(|line| strip_line_ending(line))
    }

    /// Returns the number of lines.
    pub fn len(&self) -> usize {
        self.lines.len()
    }

    /// Returns true if there are no lines.
    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns one line without its ending.
    pub fn text(&self, at: usize) -> Option<&str> {
        self.lines.get(at).map(|line| strip_line_ending(line))
    }

    /// Replaces a line, keeping its line ending.
    ///
    /// # Errors
    /// Fails if `text` is more than one line.
    pub fn set(&mut self, at: usize, text: &str) -> Result<(), ModuleError> {
        let (text, default_ending, strict) =
            (require_single_line(text)?, self.line_ending, self.forces_line_ending);
        if let Some(old) = self
            .lines
            .get_mut(at)
            .filter(|old| strip_line_ending(old) != text || strict && old.ends_with("\r\n"))
        {
            let old_ending = &old[strip_line_ending(old).len()..];
            *old = format!(
                "{text}{}",
                if old_ending.is_empty() || strict { default_ending } else { old_ending }
            );
        }
        Ok(())
    }

    /// Inserts a line before index `at`, or at the end.
    ///
    /// # Errors
    /// Fails if `text` is more than one line.
    pub fn insert(&mut self, at: usize, text: &str) -> Result<(), ModuleError> {
        let line = format!("{}{}", require_single_line(text)?, self.line_ending);
        if at >= self.lines.len()
            && let Some(last) = self.lines.last_mut().filter(|last| !last.ends_with('\n'))
        {
            last.push_str(self.line_ending);
        }
        self.lines.insert(at.min(self.lines.len()), line);
        Ok(())
    }

    /// Appends a line.
    ///
    /// # Errors
    /// Fails if `text` is more than one line.
    pub fn push(&mut self, text: &str) -> Result<(), ModuleError> {
        self.insert(self.lines.len(), text)
    }

    /// Removes a line.
    pub fn remove(&mut self, at: usize) {
        if at < self.lines.len() {
            self.lines.remove(at);
        }
    }

    /// Keeps only the lines for which `predicate` returns true.
    pub fn retain(&mut self, mut predicate: impl FnMut(&str) -> bool) {
        self.lines.retain(|line| predicate(strip_line_ending(line)));
    }

    /// Joins the lines, with their endings, into one text in the form of
    /// `encoding::decode_lossless`.
    pub fn to_text(&self) -> String {
        self.lines.concat()
    }

    /// Returns the lines as the bytes to write to the file.
    pub fn to_bytes(&self) -> Vec<u8> {
        encoding::to_raw_bytes(&self.to_text())
    }
}

impl Host {
    /// Reads the lines of a text file. A missing file has no lines.
    pub fn read_lines(&mut self, path: &Path) -> Result<Lines, ModuleError> {
        let bytes = self.files().read(path)?.unwrap_or_default();
        refuse_utf16(path, &bytes)?;
        Ok(Lines::from_bytes(&bytes))
    }
}

/// Refuses to edit a UTF-16 file, such as one written on Windows, because added UTF-8 lines would
/// corrupt it.
///
/// # Errors
/// Fails if `bytes` starts with a UTF-16 byte order mark. The hint explains how to edit the file.
pub fn refuse_utf16(path: &Path, bytes: &[u8]) -> Result<(), ModuleError> {
    if !bytes.starts_with(&[0xff, 0xfe]) && !bytes.starts_with(&[0xfe, 0xff]) {
        return Ok(());
    }
    let failure =
        Failure::new(format!("{} is in UTF-16: lines in UTF-8 would damage it", path.display()));
    Err(failure.hint("set `encoding: utf-16` if the module supports it, or convert the file to UTF-8 with `iconv`").into())
}

/// Returns the most common line ending in a text.
pub fn detect_line_ending(text: &str) -> &'static str {
    let (newline_count, crlf_count) = (text.matches('\n').count(), text.matches("\r\n").count());
    if crlf_count * 2 > newline_count { "\r\n" } else { "\n" }
}

/// Strips the line ending from a line.
pub fn strip_line_ending(line: &str) -> &str {
    line.strip_suffix('\n').map_or(line, |text| text.strip_suffix('\r').unwrap_or(text))
}

/// Validates that a value is exactly one line, for a file or a program's input, and returns it
/// without its final line break.
///
/// # Errors
/// Fails if it contains another line break or a NUL, which would inject a line.
pub fn require_single_line(text: &str) -> Result<&str, ModuleError> {
    let line = strip_line_ending(text);
    match line.contains(['\n', '\r', '\0']) {
        true => Err(invalid_value_error(
            text,
            "must be one line: text after a line break would become a separate entry",
        )),
        false => Ok(line),
    }
}

/// Checks that a value is a single line without any character that `is_separator` accepts, and
/// returns it without its final line break.
///
/// # Errors
/// Fails if it contains a field separator or more than one line.
pub fn require_single_field(
    text: &str,
    is_separator: impl Fn(char) -> bool,
) -> Result<&str, ModuleError> {
    let line = require_single_line(text)?;
    match line.chars().find(|c| is_separator(*c)) {
        Some(c) => Err(invalid_value_error(
            text,
            &format!("must not contain {c:?}, which separates the fields of a line"),
        )),
        None => Ok(line),
    }
}

/// Checks that a value is a single word that does not start with `#`, and returns it without its
/// final line break.
///
/// # Errors
/// Fails if it is empty, contains more than one word, or starts a comment.
pub fn require_single_word(text: &str) -> Result<&str, ModuleError> {
    let word = require_single_field(text, char::is_whitespace)?;
    match word.is_empty() || word.starts_with('#') {
        true => Err(invalid_value_error(text, "must be a word, and must not be a comment")),
        false => Ok(word),
    }
}

/// Returns the failure `a value <why>` for text that cannot be written. `with_argument_name` later
/// replaces `a value` with the argument's name.
pub fn invalid_value_error(text: &str, why: &str) -> ModuleError {
    Failure {
        refused: Some(Box::new(RejectedValue(text.to_string()))),
        ..Failure::new(format!("a value {why}"))
    }
    .into()
}

/// Rewrites a failure from `invalid_value_error` to name the module's argument that held the value.
/// Returns other errors unchanged.
pub fn with_argument_name(error: ModuleError, module: &str, arguments: &Map) -> ModuleError {
    let ModuleError::Failed(mut failure) = error else { return error };
    if let Some(RejectedValue(text)) = failure.refused.take().map(|refused| *refused)
        && let Some(name) = source_argument(&text, arguments)
    {
        failure.message =
            failure.message.replacen("a value", &format!("argument `{name}` of `{module}`"), 1);
    }
    ModuleError::Failed(failure)
}

/// Finds the argument that a rejected text came from: one that equals the text, or that contributed
/// its line break.
fn source_argument(text: &str, arguments: &Map) -> Option<String> {
    let has_line_break = |part: &str| strip_line_ending(part).contains(['\n', '\r', '\0']);
    let find_argument = |predicate: &dyn Fn(&str) -> bool| {
        arguments
            .iter()
            .find(|(_, value)| any_string(value, predicate))
            .map(|(name, _)| name.to_string())
    };
    find_argument(&|part| strip_line_ending(part) == strip_line_ending(text))
        .or_else(|| {
            find_argument(&|part| has_line_break(part) && text.contains(strip_line_ending(part)))
        })
        .or_else(|| find_argument(&|part| has_line_break(part)))
        .or_else(|| find_argument(&|part| part.len() > 1 && text.contains(strip_line_ending(part))))
}

/// Returns true if any string in a value, at any depth and keys included, satisfies `predicate`.
fn any_string(value: &Value, predicate: &dyn Fn(&str) -> bool) -> bool {
    match value.reveal() {
        Value::Str(text) => predicate(text),
        Value::List(items) => items.iter().any(|item| any_string(item, predicate)),
        Value::Map(pairs) => pairs
            .iter()
            .any(|(key, value)| any_string(key, predicate) || any_string(value, predicate)),
        _ => false,
    }
}

/// Returns a module's arguments with one final line break, as left by YAML's `>` and `|`, removed
/// from every string. Intended for modules whose values are lines or parts of a line.
pub fn without_final_newlines(arguments: &Map) -> Map {
    arguments.iter().map(|(name, value)| (name.clone(), without_line_ending(value))).collect()
}

fn without_line_ending(value: &Value) -> Value {
    match value {
        Value::Str(text) if text.ends_with('\n') => Value::str(strip_line_ending(text)),
        Value::List(items) => Value::list(items.iter().map(without_line_ending)),
        Value::Map(pairs) => Value::Map(without_final_newlines(pairs).into()),
        Value::Secret(hidden) => without_line_ending(hidden).into_secret(),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn why(error: Result<&str, ModuleError>) -> String {
        match error {
            Err(ModuleError::Failed(failure)) => failure.message,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn new_lines_use_the_existing_line_ending() {
        let mut lines = Lines::from_bytes(b"a\xe9\r\nb\r\nc");
        lines.set(1, "B\n").unwrap();
        lines.push("d").unwrap();
        assert_eq!(lines.to_bytes(), b"a\xe9\r\nB\r\nc\r\nd\r\n");
        lines.remove(0);
        lines.retain(|line| line != "c");
        assert_eq!(lines.texts().collect::<Vec<_>>(), ["B", "d"]);
        let mut empty = Lines::from_bytes(b"");
        empty.push("x").unwrap();
        assert_eq!(empty.to_bytes(), b"x\n");
        let mut strict = Lines::parse_with_lf_endings("a\r\nb\r\n");
        strict.set(0, "a").unwrap();
        strict.push("c").unwrap();
        assert_eq!(strict.to_bytes(), b"a\nb\r\nc\n");
        let mut unfinished = Lines::from_bytes(b"x\ny");
        unfinished.set(0, "z").unwrap();
        assert_eq!(unfinished.to_bytes(), b"z\ny");
    }

    #[test]
    fn a_value_is_one_line_and_one_field() {
        assert_eq!(
            (
                require_single_line("a\n").unwrap(),
                require_single_line("a\r\n").unwrap(),
                require_single_word("a").unwrap()
            ),
            ("a", "a", "a")
        );
        for text in ["a\nb", "a\n\n", "a\rb", "a\0b"] {
            assert!(why(require_single_line(text)).contains("must be one line"), "{text:?}");
        }
        assert!(why(require_single_field("a:b", |c| c == ':')).contains("must not contain ':'"));
        assert!(
            why(require_single_word("#a")).contains("must not be a comment")
                && why(require_single_word("a b")).contains("must not contain")
        );
    }

    #[test]
    fn failures_name_the_argument() {
        let arguments = Value::from_json(
            &serde_json::json!({"key": "k", "options": ["x", "a\nb"], "name": "n"}),
        );
        for (text, name) in [("a\nb", "options"), ("a\nb k", "options"), ("k", "key")] {
            let ModuleError::Failed(failure) = with_argument_name(
                invalid_value_error(text, "is wrong"),
                "m",
                arguments.as_map().unwrap(),
            ) else {
                panic!()
            };
            assert_eq!(failure.message, format!("argument `{name}` of `m` is wrong"));
        }
    }
}
