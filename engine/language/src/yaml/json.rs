//! Handles the differences between JSON and YAML 1.1, which has no surrogate pairs, and reads `1e-05`
//! as a string.

use serde::de::IgnoredAny;
use std::borrow::Cow;

/// Returns true if the whole text is a JSON object or array. Ansible reads such a file as JSON.
pub(super) fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// Rewrites the UTF-16 surrogate pair escapes in JSON as YAML's `\U…` escapes. Other text is
/// unchanged. Python's `json.dumps` writes all emoji this way (RFC 8259, section 7).
pub(super) fn join_surrogate_pairs(text: &str) -> Cow<'_, str> {
    let has_surrogates = text.contains("\\ud") || text.contains("\\uD");
    // Backslashes are literal in YAML block and plain scalars, so only text that is entirely JSON
    // can be rewritten.
    if !has_surrogates || !is_json(text) {
        return Cow::Borrowed(text);
    }
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(offset) = rest.find('\\') {
        let (before, escape) = rest.split_at(offset);
        out.push_str(before);
        let consumed = match decode_surrogate_pair(escape) {
            Some(character) => {
                out.push_str(&format!("\\U{:08X}", u32::from(character)));
                12
            }
            None => {
                out.push_str(&escape[..2]);
                2
            }
        };
        rest = &escape[consumed..];
    }
    out.push_str(rest);
    Cow::Owned(out)
}

/// Decodes a surrogate pair escape such as `\uD83D\uDE00` at the start of the text.
fn decode_surrogate_pair(text: &str) -> Option<char> {
    let code_unit = |from: usize| u16::from_str_radix(text.get(from..from + 4)?, 16).ok();
    let units = [
        code_unit(2).filter(|_| text.starts_with("\\u"))?,
        code_unit(8).filter(|_| text[6..].starts_with("\\u"))?,
    ];
    let character = char::decode_utf16(units).next()?.ok()?;
    (character.len_utf16() == 2).then_some(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exponent_makes_a_number_only_in_json() {
        let types = |text: &str| {
            let parsed = crate::yaml::parse(&crate::source::Source::new("x", text)).unwrap();
            let items = parsed.nodes[0].as_list().unwrap();
            items.iter().map(|item| item.as_str().is_some()).collect::<Vec<_>>()
        };
        assert_eq!(
            types(r#"[1e-05, 1E+18, 1.5e3, "1e5", true]"#),
            [false, false, false, true, false]
        );
        assert_eq!(types("[1e-05, word]"), [true, true]);
    }

    #[test]
    fn only_json_is_changed() {
        let changed = |text: &str| join_surrogate_pairs(text).into_owned();
        assert_eq!(changed(r#"{"a": "x\ud83d\ude00\u00e4\n"}"#), r#"{"a": "x\U0001F600\u00e4\n"}"#);
        assert_eq!(
            changed(r#"["\\ud83d", "\uD83D\uDE00"]"#),
            r#"["\\ud83d", "\U0001F600"]"#,
            "an escaped backslash is no escape"
        );
        for text in [r"a: \ud83d\ude00", r"{a: \ud83d\ude00}", r#"{"a": "é"}"#] {
            assert_eq!(changed(text), text);
        }
    }
}
