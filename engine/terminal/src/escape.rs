//! Escapes text for safe display in each report format.

pub use language::printable::markup::{escape_html, escape_xml, markdown};
pub use language::printable::{
    escape_json, escape_multiline, escape_single_line, escape_value, unescape,
};
use language::printable::{is_hidden, write_unicode_escape};
use std::borrow::Cow;

/// Replaces control and invisible characters with visible escapes, as the last step before writing
/// to a terminal or a human-readable file. With `colours`, this program's own colour codes are
/// kept.
pub(super) fn escape_controls(text: &str, colours: bool) -> Cow<'_, str> {
    if text.bytes().all(|b| matches!(b, b' '..=b'~' | b'\n' | b'\t')) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    let (mut rest, mut before) = (text, None);
    while let Some(c) = rest.chars().next() {
        let code_len =
            if colours && c == '\u{1b}' { super::paint::own_colour_code_len(rest) } else { 0 };
        let needs_escaping = code_len == 0 && is_hidden(before, c);
        match code_len {
            0 if needs_escaping => write_unicode_escape(&mut out, c),
            0 => out.push(c),
            code_len => out.push_str(&rest[..code_len]),
        }
        (before, rest) = ((!needs_escaping).then_some(c), &rest[code_len.max(c.len_utf8())..]);
    }
    Cow::Owned(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_colours_pass() {
        let paint = crate::paint::Paint { colour: true };
        let text = format!("{}\u{1b}[8mhidden\u{1b}]0;title\u{7}", paint.red("x"));
        assert_eq!(
            escape_controls(&text, true),
            format!("{}\\u{{1b}}[8mhidden\\u{{1b}}]0;title\\u{{7}}", paint.red("x"))
        );
        assert!(!escape_controls(&text, false).contains('\u{1b}'));
    }
}
