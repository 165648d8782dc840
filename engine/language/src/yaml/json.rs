//! JSON where it is not YAML: characters beyond U+FFFF are escaped there as two halves, which YAML 1.1 does not know.

use serde::de::IgnoredAny;
use std::borrow::Cow;

/// Rewrites the UTF-16 surrogate pair escapes of a JSON text as YAML's `\U…` escapes; other texts stay as they are. Python's `json.dumps`
/// writes all emoji so (RFC 8259, section 7).
pub(super) fn with_whole_characters(text: &str) -> Cow<'_, str> {
    let has_halves = text.contains("\\ud") || text.contains("\\uD");
    // In YAML's block scalars and plain texts a backslash stands for itself, so that only JSON as a whole can be changed.
    if !has_halves || !text.trim_start().starts_with(['{', '[']) || serde_json::from_str::<IgnoredAny>(text).is_err() {
        return Cow::Borrowed(text);
    }
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find('\\') {
        let (before, escape) = rest.split_at(at);
        out.push_str(before);
        let taken = match whole(escape) {
            Some(character) => {
                out.push_str(&format!("\\U{:08X}", u32::from(character)));
                12
            }
            None => {
                out.push_str(&escape[..2]);
                2
            }
        };
        rest = &escape[taken..];
    }
    out.push_str(rest);
    Cow::Owned(out)
}

/// Returns the character that `\uD83D\uDE00` at the start of a text stands for.
fn whole(text: &str) -> Option<char> {
    let half = |from: usize| u16::from_str_radix(text.get(from..from + 4)?, 16).ok();
    let units = [half(2).filter(|_| text.starts_with("\\u"))?, half(8).filter(|_| text[6..].starts_with("\\u"))?];
    let character = char::decode_utf16(units).next()?.ok()?;
    (character.len_utf16() == 2).then_some(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_json_is_changed() {
        let changed = |text: &str| with_whole_characters(text).into_owned();
        assert_eq!(changed(r#"{"a": "x\ud83d\ude00\u00e4\n"}"#), r#"{"a": "x\U0001F600\u00e4\n"}"#);
        assert_eq!(changed(r#"["\\ud83d", "\uD83D\uDE00"]"#), r#"["\\ud83d", "\U0001F600"]"#, "an escaped backslash is no escape");
        for text in [r"a: \ud83d\ude00", r"{a: \ud83d\ude00}", r#"{"a": "é"}"#] {
            assert_eq!(changed(text), text);
        }
    }
}
