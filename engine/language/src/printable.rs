//! Escapes text for display. This is the only place that handles terminal control characters,
//! characters that hide or reorder text, and CI runner commands.
//!
//! An escape has the form `\u{1b}`, as in Rust and JavaScript. In single-line output, `↵`
//! represents a line break. Text that already looks like an escape is escaped too, so that
//! [`unescape`] restores the input exactly.

pub mod markup;

use protocol::value::Value;
use std::borrow::Cow;
use std::fmt::Write;

/// Represents a line break in single-line output.
const NEWLINE_MARKER: char = '↵';
/// The prefix of every other escape.
const ESCAPE_PREFIX: &str = "\\u{";
/// Command prefixes that GitHub, Azure and TeamCity runners interpret anywhere in a line.
const CI_COMMAND_PREFIXES: [&str; 3] = ["##[", "##vso[", "##teamcity["];

/// Returns a value on one line, truncated to `max_chars` characters and escaped for the terminal.
pub fn truncated_value(value: &Value, max_chars: usize) -> String {
    let text = match value {
        Value::Null => "(none)".to_string(),
        v => v.to_string(),
    };
    let text = match text.chars().count() > max_chars {
        true => text.chars().take(max_chars.saturating_sub(1)).chain(['…']).collect(),
        false => text,
    };
    escape_single_line(&text).into_owned()
}

/// Escapes control characters, invisible characters and CI runner commands as `\u{…}`, keeping line
/// breaks.
pub fn escape_multiline(text: &str) -> Cow<'_, str> {
    if needs_no_escaping(text, true) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    text.split_inclusive('\n').for_each(|line| write_line(&mut out, line));
    Cow::Owned(out)
}

/// Escapes a string as `escape_multiline` does, and replaces each line break with `↵`.
pub fn escape_single_line(text: &str) -> Cow<'_, str> {
    if needs_no_escaping(text, false) {
        return Cow::Borrowed(text);
    }
    match escape_multiline(text) {
        escaped if escaped.contains('\n') => {
            Cow::Owned(escaped.replace('\n', &NEWLINE_MARKER.to_string()))
        }
        escaped => escaped,
    }
}

/// Formats a value as one escaped line: a string without quotes, anything else as JSON with secrets
/// redacted.
pub fn escape_value(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Str(text) => escape_single_line(text),
        value => Cow::Owned(escape_json(&value.redacted().to_json().to_string()).into_owned()),
    }
}

/// Rewrites control characters, invisible characters and CI runner commands in JSON text as JSON's
/// `\uXXXX` escapes.
pub fn escape_json(text: &str) -> Cow<'_, str> {
    if needs_no_escaping(text, true) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    let mut before = None;
    for (offset, c) in text.char_indices() {
        let must_escape = is_hidden(before, c) || starts_with_ci_command(&text[offset..]);
        match must_escape {
            true => c
                .encode_utf16(&mut [0; 2])
                .iter()
                .for_each(|unit| push_utf16_escape(&mut out, *unit)),
            false => out.push(c),
        }
        before = (!must_escape).then_some(c);
    }
    Cow::Owned(out)
}

/// Undoes `escape_single_line` or `escape_multiline`.
pub fn unescape(escaped: &str) -> String {
    let mut out = String::with_capacity(escaped.len());
    let mut rest = escaped;
    while let Some(offset) = rest.find([NEWLINE_MARKER, '\\']) {
        let (before, escape) = rest.split_at(offset);
        out.push_str(before);
        let parse_escape = |escape: &str| {
            Some((
                escape.strip_prefix(ESCAPE_PREFIX)?.split_once('}')?.0.to_owned(),
                escape.find('}')? + 1,
            ))
        };
        let decoded = parse_escape(escape).and_then(|(hex, length)| {
            Some((char::from_u32(u32::from_str_radix(&hex, 16).ok()?)?, length))
        });
        let (c, length) = decoded.unwrap_or(if escape.starts_with(NEWLINE_MARKER) {
            ('\n', NEWLINE_MARKER.len_utf8())
        } else {
            ('\\', 1)
        });
        out.push(c);
        rest = &escape[length..];
    }
    out + rest
}

/// Returns true if a quick check shows that the text needs no escaping; `allow_newlines` allows
/// line breaks.
fn needs_no_escaping(text: &str, allow_newlines: bool) -> bool {
    let is_plain = |b: u8| matches!(b, b' '..=b'~' | b'\t') || allow_newlines && b == b'\n';
    // Every escape and CI runner command contains one of these pairs.
    let is_suspect = |pair: &[u8]| matches!(pair, b"u{" | b"::" | b"##");
    text.bytes().all(is_plain) && !text.as_bytes().windows(2).any(is_suspect)
}

/// Appends a character, escaped as `\u{…}` if it is a control or invisible character. `before` is
/// the preceding character.
pub(crate) fn push_escaped(out: &mut String, before: Option<char>, c: char) {
    if is_hidden(before, c) { write_unicode_escape(out, c) } else { out.push(c) }
}

/// Appends a UTF-16 code unit as a JSON `\uXXXX` escape.
fn push_utf16_escape(out: &mut String, unit: u16) {
    let _ = write!(out, "\\u{unit:04x}");
}

/// Appends a character as a `\u{…}` escape.
pub fn write_unicode_escape(out: &mut String, c: char) {
    // Writing into a String cannot fail.
    let _ = write!(out, "{ESCAPE_PREFIX}{:x}}}", u32::from(c));
}

/// Appends one line, escaping hidden characters, CI runner commands and anything that already looks
/// like an escape.
fn write_line(out: &mut String, line: &str) {
    let start = line.len() - line.trim_start().len();
    let mut before = None;
    for (offset, c) in line.char_indices() {
        let rest = &line[offset..];
        let looks_like_escape = c == NEWLINE_MARKER || c == '\\' && rest.starts_with(ESCAPE_PREFIX);
        let must_escape = looks_like_escape
            || is_hidden(before, c)
            || offset == start && is_github_command(rest)
            || starts_with_ci_command(rest);
        if must_escape {
            write_unicode_escape(out, c)
        } else {
            out.push(c)
        }
        before = (!must_escape).then_some(c);
    }
}

/// Returns true if a GitHub runner would interpret the line as a command: `::name key=value::text`.
/// <https://docs.github.com/en/actions/reference/workflows-and-actions/workflow-commands>
fn is_github_command(line: &str) -> bool {
    line.strip_prefix("::").is_some_and(|rest| {
        rest.starts_with(|c: char| c.is_ascii_alphabetic()) && rest.contains("::")
    })
}

/// Returns true if the text starts with a `##…[` command of a GitHub, Azure or TeamCity runner.
fn starts_with_ci_command(text: &str) -> bool {
    text.starts_with("##") && CI_COMMAND_PREFIXES.iter().any(|prefix| text.starts_with(prefix))
}

/// Returns true if a character controls the terminal, is invisible or reorders text. This covers
/// control characters, space lookalikes and Unicode's default ignorable code points
/// (`DerivedCoreProperties.txt`).
pub fn is_hidden(before: Option<char>, c: char) -> bool {
    match c {
        ' '..='~' | '\n' | '\t' | '\u{3000}' => false,
        // After an emoji, these characters are part of the emoji sequence.
        '\u{200d}' | '\u{fe0f}' => !before.is_some_and(|b| {
            matches!(b, '\u{2139}'..='\u{2bff}' | '\u{1f000}'..='\u{1faff}')
                || c == '\u{200d}' && b == '\u{fe0f}'
        }),
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
        | '\u{2800}' | '\u{3164}' | '\u{feff}' => true,
        '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{fe00}'..='\u{fe0e}' => true,
        '\u{ffa0}'
        | '\u{fff0}'..='\u{fffb}'
        | '\u{fffe}'
        | '\u{ffff}'
        | '\u{1bca0}'..='\u{1bca3}'
        | '\u{1d173}'..='\u{1d17a}' => true,
        '\u{e0000}'..='\u{e0fff}' => true,
        c => c.is_control() || c.is_whitespace(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_and_invisible_characters_are_escaped() {
        for (text, escaped) in [
            ("plain: ü, 漢字, ⚙️ 👩‍🚀\n\tand more", "plain: ü, 漢字, ⚙️ 👩‍🚀\n\tand more"),
            ("a\rb\u{1b}[2J\0\u{7f}\u{9b}1A", "a\\u{d}b\\u{1b}[2J\\u{0}\\u{7f}\\u{9b}1A"),
            (
                "\u{202e}txt\u{2066}\u{200b}a\u{200d}b\u{a0}\u{feff}",
                "\\u{202e}txt\\u{2066}\\u{200b}a\\u{200d}b\\u{a0}\\u{feff}",
            ),
            ("\\u{1b} ↵ C:\\users \\r", "\\u{5c}u{1b} \\u{21b5} C:\\users \\r"),
            (
                "::1 localhost\n  ::add-mask::x\na::b::c",
                "::1 localhost\n  \\u{3a}:add-mask::x\na::b::c",
            ),
            ("x ##[group]y\n## head", "x \\u{23}#[group]y\n## head"),
        ] {
            assert_eq!(escape_multiline(text), escaped);
            assert_eq!(unescape(&escape_multiline(text)), text);
            assert_eq!(unescape(&escape_single_line(text)), text);
            assert!(!escape_single_line(text).contains('\n'));
        }
    }

    #[test]
    fn json_keeps_its_meaning() {
        let text =
            serde_json::json!({"a": "\u{202e}\u{e0041}\u{7f}\u{9b}::x::y ##[error]z", "b": "ü\n"})
                .to_string();
        let escaped = escape_json(&text);
        assert!(
            escaped.chars().all(|c| !is_hidden(None, c)) && !escaped.contains("##["),
            "{escaped}"
        );
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&escaped).unwrap(),
            serde_json::from_str::<serde_json::Value>(&text).unwrap()
        );
    }
}
