//! Lists the texts that reveal a value after a template has encoded, escaped or split it.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use formats::percent;
use indexmap::IndexSet;
use language::vault::{Redaction, Vault};
use protocol::value::Value;

/// A shorter value would match by chance.
pub(super) const MIN_VALUE_BYTES: usize = 6;
/// A value of at least this size is still recognised as a whole word.
pub(super) const MIN_SHORT_BYTES: usize = 4;
const MIN_WORD_BYTES: usize = 8;

/// Returns the value, followed by its other forms. With `includes_words`, those include the words
/// that a filter may take from a JSON document, a URL or `USER:PASSWORD`.
pub(super) fn of(value: &str, includes_words: bool) -> Vec<String> {
    let (untrimmed, value) = (value, value.trim());
    if value.len() < MIN_VALUE_BYTES {
        return Vec::new();
    }
    let decoded = STANDARD.decode(value).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    let texts: Vec<&str> = [value].into_iter().chain(decoded.as_deref()).collect();
    let mut all = IndexSet::from([value.to_owned(), STANDARD.encode(untrimmed)]);
    all.extend([value.to_uppercase(), value.to_lowercase()]);
    all.extend([percent::encode(value), percent::encode_except(value.as_bytes(), b"/")]);
    all.extend((0..3).map(|offset| base64_at(offset, value)));
    for text in &texts {
        let redaction = Redaction::of([&Value::str(text).into_secret()], &Vault::default());
        all.extend(redaction.secrets().map(str::to_owned));
    }
    let is_separator = |c: char| c.is_whitespace() || ",:;=@&?\"'\\{}[]()".contains(c);
    let words = texts.iter().filter(|_| includes_words).flat_map(|text| text.split(is_separator));
    all.extend(words.filter(|word| word.len() >= MIN_WORD_BYTES).map(str::to_owned));
    // All PEM files share their first and last lines.
    let is_boundary =
        |text: &str| !text.contains('\n') && (text.starts_with("-----") || text.ends_with("-----"));
    let is_distinctive = |text: &String| text.len() >= MIN_VALUE_BYTES && !is_boundary(text);
    all.into_iter().filter(|text| text == value || is_distinctive(text)).collect()
}

/// Returns the lines of a value that are too short for `of`.
pub(super) fn short_lines(value: &str) -> impl Iterator<Item = String> {
    let lines = value.lines().map(str::trim);
    lines.filter(|line| (MIN_SHORT_BYTES..MIN_WORD_BYTES).contains(&line.len())).map(str::to_owned)
}

/// Returns the characters that depend only on `value` if Base64 encodes it after `offset` other
/// bytes, as in a header for basic authentication.
fn base64_at(offset: usize, value: &str) -> String {
    let encoded = STANDARD_NO_PAD.encode([&[0; 2][..offset], value.as_bytes()].concat());
    encoded[(offset * 4).div_ceil(3)..(offset + value.len()) * 4 / 3].to_owned()
}
