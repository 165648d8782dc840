//! Character classes, case mappings and line breaks as Python's `str` defines them.

use protocol::byte_text;
use regex::Regex;
use std::sync::LazyLock;

/// A Unicode character class that the standard library has no method for.
struct Class(LazyLock<Regex>);

macro_rules! class {
    ($pattern:literal) => {
        Class(LazyLock::new(|| Regex::new($pattern).expect("the class is a valid pattern")))
    };
}

impl Class {
    fn contains(&self, c: char) -> bool {
        self.0.is_match(c.encode_utf8(&mut [0; 4]))
    }
}

static LETTER: Class = class!(r"\p{L}");
static TITLECASE: Class = class!(r"\p{Lt}");
static DECIMAL: Class = class!(r"\p{Nd}");
/// Superscripts, subscripts and enclosed digits.
static OTHER_DIGIT: Class = class!("[²³¹⁰⁴-⁹₀-₉①-⑨⑴-⑼⒈-⒐⓪⓵-⓽⓿❶-❾➀-➈➊-➒]");
static IDENTIFIER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\A[_\p{XID_Start}]\p{XID_Continue}*\z").expect("the pattern is valid")
});

/// The digraph letters, each in upper, title and lower case.
const DIGRAPHS: [[char; 3]; 4] =
    [['Ǆ', 'ǅ', 'ǆ'], ['Ǉ', 'ǈ', 'ǉ'], ['Ǌ', 'ǋ', 'ǌ'], ['Ǳ', 'ǲ', 'ǳ']];

pub(crate) fn is_space(c: char) -> bool {
    c.is_whitespace() || ('\x1c'..='\x1f').contains(&c)
}

pub(crate) fn is_letter(c: char) -> bool {
    if c.is_ascii() { c.is_ascii_alphabetic() } else { LETTER.contains(c) }
}

pub(crate) fn is_decimal(c: char) -> bool {
    if c.is_ascii() { c.is_ascii_digit() } else { DECIMAL.contains(c) }
}

pub(crate) fn is_digit(c: char) -> bool {
    is_decimal(c) || !c.is_ascii() && OTHER_DIGIT.contains(c)
}

pub(crate) fn is_numeric(c: char) -> bool {
    c.is_numeric() || "零一二三四五六七八九十百千万億兆".contains(c)
}

pub(crate) fn is_alphanumeric(c: char) -> bool {
    is_letter(c) || c.is_numeric()
}

/// Returns true for what `\w` matches.
pub(crate) fn is_word(c: char) -> bool {
    is_alphanumeric(c) || c == '_'
}

pub(crate) fn is_identifier(text: &str) -> bool {
    IDENTIFIER.is_match(text)
}

pub(crate) fn is_printable(c: char) -> bool {
    if c.is_ascii() {
        return !c.is_ascii_control();
    }
    // Rust escapes the same categories as Python, and also a combining mark unless it follows
    // another character.
    String::from_iter(['a', c]).escape_debug().count() == 2
}

fn is_titlecase(c: char) -> bool {
    !c.is_ascii() && TITLECASE.contains(c)
}

fn is_cased(c: char) -> bool {
    c.is_lowercase() || c.is_uppercase() || is_titlecase(c)
}

pub(crate) fn is_lower(text: &str) -> bool {
    text.contains(is_cased) && text.chars().filter(|c| is_cased(*c)).all(char::is_lowercase)
}

pub(crate) fn is_upper(text: &str) -> bool {
    text.contains(is_cased) && text.chars().filter(|c| is_cased(*c)).all(char::is_uppercase)
}

pub(crate) fn is_title(text: &str) -> bool {
    let is_capitalized =
        |word: &str| word.chars().enumerate().all(|(index, c)| c.is_lowercase() == (index > 0));
    text.contains(is_cased) && text.split(|c| !is_cased(c)).all(is_capitalized)
}

fn push_titlecase(c: char, out: &mut String) {
    if let Some([_, title, _]) = DIGRAPHS.iter().find(|forms| forms.contains(&c)) {
        return out.push(*title);
    }
    let mut upper = c.to_uppercase();
    out.extend(upper.next());
    out.extend(upper.flat_map(char::to_lowercase));
}

/// Maps each character, which is given with its lower case. The lower case of a sigma depends on
/// its neighbours.
fn map_case(text: &str, mut push: impl FnMut(char, &str, &mut String)) -> String {
    let lower = text.to_lowercase();
    let (mut rest, mut out) = (lower.as_str(), String::with_capacity(text.len()));
    for c in text.chars() {
        let (lowered, after) = rest.split_at(c.to_lowercase().map(char::len_utf8).sum());
        push(c, lowered, &mut out);
        rest = after;
    }
    out
}

pub(crate) fn capitalize(text: &str) -> String {
    map_case(
        text,
        |c, lower, out| if out.is_empty() { push_titlecase(c, out) } else { out.push_str(lower) },
    )
}

pub(crate) fn title(text: &str) -> String {
    let mut in_word = false;
    map_case(text, |c, lower, out| {
        if std::mem::replace(&mut in_word, is_cased(c)) {
            out.push_str(lower)
        } else {
            push_titlecase(c, out)
        }
    })
}

pub(crate) fn swap_case(text: &str) -> String {
    map_case(text, |c, lower, out| match c {
        c if c.is_uppercase() => out.push_str(lower),
        c if c.is_lowercase() => out.extend(c.to_uppercase()),
        c => out.push(c),
    })
}

pub(crate) fn fold_case(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars().flat_map(char::to_lowercase) {
        // The upper case of the dotless i belongs to another letter.
        if c == 'ı' {
            out.push(c)
        } else {
            out.extend(c.to_uppercase().flat_map(char::to_lowercase))
        }
    }
    out
}

/// Replaces the decimal digits of other scripts with ASCII digits.
pub(crate) fn ascii_digits(text: &str) -> String {
    let ascii = |c: char| {
        // Each script's digits are ten consecutive code points, starting with zero.
        let before = (0..u32::from(c))
            .rev()
            .map_while(char::from_u32)
            .take_while(|c| is_decimal(*c))
            .count();
        char::from(b'0' + (before % 10) as u8)
    };
    text.chars().map(|c| if !c.is_ascii() && is_decimal(c) { ascii(c) } else { c }).collect()
}

/// Implements `str.splitlines`.
pub(crate) fn split_lines(text: &str, keep_ends: bool) -> Vec<&str> {
    let is_break =
        |c: char| matches!(c, '\n'..='\r' | '\x1c'..='\x1e' | '\u{85}' | '\u{2028}' | '\u{2029}');
    let (mut lines, mut rest) = (Vec::new(), text);
    while let Some((at, found)) = rest.match_indices(is_break).next() {
        let end = at + if rest[at..].starts_with("\r\n") { 2 } else { found.len() };
        lines.push(&rest[..if keep_ends { end } else { at }]);
        rest = &rest[end..];
    }
    lines.extend(Some(rest).filter(|rest| !rest.is_empty()));
    lines
}

/// Returns a character as an escape sequence: `\xe9`, `\u20ac` or `\U0001f600`.
pub(crate) fn escape(c: char) -> String {
    match byte_text::surrogate(c).map_or(u32::from(c), u32::from) {
        code @ ..0x100 => format!("\\x{code:02x}"),
        code @ ..0x10000 => format!("\\u{code:04x}"),
        code => format!("\\U{code:08x}"),
    }
}

/// Escapes the characters for which `is_kept` is false.
pub(crate) fn escape_unless(text: &str, is_kept: fn(char) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_kept(c) { out.push(c) } else { out.push_str(&escape(c)) }
    }
    out
}
