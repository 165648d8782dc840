//! Splits the string form of a module's arguments into `key=value` words, as Ansible does.

use language::source::SourceLocation;

const DELIMITERS: [(&str, &str); 3] = [("{{", "}}"), ("{%", "%}"), ("{#", "#}")];

/// One word and the whitespace after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Word<'a> {
    /// The word as written, quotes included.
    pub(crate) text: &'a str,
    /// The spaces and newlines before the next word.
    pub(crate) trailing_space: &'a str,
}

/// The quote or template delimiter that is still open at the end of the string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unbalanced(pub(crate) &'static str);

/// Splits at spaces and newlines outside quotes and templates. Also returns the leading whitespace.
pub(crate) fn split(text: &str) -> Result<(&str, Vec<Word<'_>>), Unbalanced> {
    // Ansible only counts delimiters, so it accepts some strings whose words are not well-formed
    // templates, such as a raw `{`.
    split_with(text, word_length)
        .or_else(|error| split_with(text, |text| ansible_word_length(text).ok_or(error)))
}

fn split_with(
    text: &str,
    word_length: impl Fn(&str) -> Result<usize, Unbalanced>,
) -> Result<(&str, Vec<Word<'_>>), Unbalanced> {
    let is_blank = |c: char| c == ' ' || c == '\n';
    let start = text.len() - text.trim_start_matches(is_blank).len();
    let (mut words, mut offset) = (Vec::new(), start);
    while offset < text.len() {
        let end = offset + word_length(&text[offset..])?;
        let next = text.len() - text[end..].trim_start_matches(is_blank).len();
        words.push(Word { text: &text[offset..end], trailing_space: &text[end..next] });
        offset = next;
    }
    Ok((&text[..start], words))
}

/// Returns the length in bytes of the word at the start of `text`.
fn word_length(text: &str) -> Result<usize, Unbalanced> {
    let mut quote = None;
    let mut previous = ' ';
    let mut offset = 0;
    while let Some(c) = text[offset..].chars().next() {
        if let Some(close) = closing_delimiter(&text[offset..]) {
            offset += template_length(&text[offset..], close)?;
            previous = '}';
            continue;
        }
        match (quote, c) {
            (None, ' ' | '\n') => return Ok(offset),
            (None, '"' | '\'') if previous != '\\' => quote = Some(c),
            (Some(q), _) if q == c && previous != '\\' => quote = None,
            _ => {}
        }
        previous = c;
        offset += c.len_utf8();
    }
    match quote {
        Some('"') => Err(Unbalanced("\"")),
        Some(_) => Err(Unbalanced("'")),
        None => Ok(offset),
    }
}

/// Returns the length of the first word by Ansible's rule: it ends at the first whitespace outside
/// quotes at which all template delimiters are balanced. Returns `None` if there is no such
/// position.
fn ansible_word_length(text: &str) -> Option<usize> {
    let (mut depths, mut quote, mut start) = ([0usize; 3], None, 0);
    for piece in text.split([' ', '\n']) {
        for (_, c) in piece
            .char_indices()
            .filter(|(offset, c)| matches!(c, '"' | '\'') && !piece[..*offset].ends_with('\\'))
        {
            quote = if quote == Some(c) { None } else { quote.or(Some(c)) };
        }
        for (depth, (open, close)) in depths.iter_mut().zip(DELIMITERS) {
            *depth =
                (*depth + piece.matches(open).count()).saturating_sub(piece.matches(close).count());
        }
        if quote.is_none() && depths == [0; 3] {
            return Some(start + piece.len());
        }
        start += piece.len() + 1;
    }
    None
}

/// Returns the closing delimiter if `text` begins with `{{`, `{%` or `{#`.
fn closing_delimiter(text: &str) -> Option<&'static str> {
    DELIMITERS.iter().find(|(open, _)| text.starts_with(open)).map(|(_, close)| *close)
}

/// Returns the length in bytes of the template at the start of `text`, including its delimiters.
/// Quotes inside it may be escaped because of the quotes around the word.
fn template_length(text: &str, close: &'static str) -> Result<usize, Unbalanced> {
    let (mut depth, mut quote, mut escaped) = (0usize, None, false);
    let escaped_quote =
        |offset: usize| text[offset..].starts_with("\\\"") || text[offset..].starts_with("\\'");
    let comment = close == "#}";
    for (offset, c) in text.char_indices().skip(2) {
        if depth == 0 && quote.is_none() && text[offset..].starts_with(close) {
            return Ok(offset + 2);
        }
        match (quote, c) {
            _ if comment || std::mem::take(&mut escaped) => {}
            (None, '\\') if escaped_quote(offset) => {
                quote = Some(&text[offset..offset + 2]);
                escaped = true;
            }
            (Some(q), _) if text[offset..].starts_with(q) => {
                quote = None;
                escaped = q.len() > 1;
            }
            (Some(_), '\\') => escaped = true,
            (None, '"' | '\'') => quote = Some(&text[offset..=offset]),
            (None, '{') => depth += 1,
            (None, '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Err(Unbalanced(match close {
        "}}" => "{{",
        "%}" => "{%",
        _ => "{#",
    }))
}

/// Returns the key and value of a `key=value` word, or `None` if it has no key. `\=` is not a
/// separator.
pub(crate) fn key_value(word: &str) -> Option<(String, String)> {
    let is_outside_template =
        |i: &usize| word[..*i].matches("{{").count() == word[..*i].matches("}}").count();
    let offset = word
        .match_indices('=')
        .map(|(i, _)| i)
        .filter(is_outside_template)
        .find(|i| !word[..*i].ends_with('\\'))?;
    let key = word[..offset].trim();
    if key.is_empty() {
        return None;
    }
    Some((key.to_string(), unquote(unescape(&word[offset + 1..]).trim()).to_string()))
}

/// Rejoins the non-option words into free-form text, keeping their spacing. Returns `None` if
/// nothing is left. `leading_space` is the whitespace before the first word.
pub(crate) fn join_free_form(
    leading_space: &str,
    words: &[Word<'_>],
    is_option: impl Fn(&Word<'_>) -> bool,
) -> Option<String> {
    let mut text = String::new();
    let mut separator = "";
    for (i, word) in words.iter().enumerate() {
        // A lone backslash continues the line.
        if is_option(word) || word.text == "\\" {
            continue;
        }
        text.push_str(if i == 0 { leading_space } else { separator });
        let plain = key_value(word.text).is_none();
        text.push_str(&if plain { word.text.replace("\\=", "=") } else { word.text.to_string() });
        let last = i + 1 == words.len();
        match word.trailing_space.strip_suffix(' ') {
            Some(rest) if !last => {
                text.push_str(rest);
                separator = " ";
            }
            _ => {
                text.push_str(word.trailing_space);
                separator = "";
            }
        }
    }
    (!text.is_empty()).then_some(text)
}

fn unquote(text: &str) -> &str {
    for quote in ['"', '\''] {
        if let Some(inner) = text.strip_prefix(quote).and_then(|t| t.strip_suffix(quote)) {
            return if inner.ends_with('\\') { text } else { inner };
        }
    }
    text
}

/// Resolves Python's backslash escapes: `\n`, `\t`, `\x41`, `\u00e9`, `\\`, `\'`, …. Others are
/// left unchanged.
fn unescape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(offset) = rest.find('\\') {
        out.push_str(&rest[..offset]);
        rest = &rest[offset..];
        let (c, consumed) = decode_escape(rest).unwrap_or(('\\', 1));
        out.push(c);
        rest = &rest[consumed..];
    }
    out.push_str(rest);
    out
}

/// Returns the character for the escape at the start of `text`, and the escape's length in bytes.
fn decode_escape(text: &str) -> Option<(char, usize)> {
    let code = |digits: usize| {
        let hex = text.get(2..2 + digits)?;
        // `from_str_radix` would accept a sign.
        let is_hex = hex.chars().all(|c| c.is_ascii_hexdigit());
        Some((char::from_u32(u32::from_str_radix(hex, 16).ok().filter(|_| is_hex)?)?, 2 + digits))
    };
    let plain = match text[1..].chars().next()? {
        'x' => return code(2),
        'u' => return code(4),
        'U' => return code(8),
        'n' => '\n',
        't' => '\t',
        'r' => '\r',
        'a' => '\x07',
        'b' => '\x08',
        'f' => '\x0c',
        'v' => '\x0b',
        c @ ('\\' | '\'' | '"') => c,
        _ => return None,
    };
    Some((plain, 2))
}

/// Finds the source locations of successive words in a YAML scalar.
pub(crate) struct WordLocator {
    scalar: SourceLocation,
    line: u32,
    column: usize,
    last_line: u32,
}

impl WordLocator {
    /// Creates a finder for the scalar at `location`, whose parsed value is `text`.
    pub(crate) fn new(location: &SourceLocation, text: &str) -> WordLocator {
        // A folded scalar has more source lines than its value, so estimate them from its length.
        let lines = text.matches('\n').count() + 1 + text.len() / 60;
        let column = (location.column as usize).saturating_sub(1);
        WordLocator {
            scalar: location.clone(),
            line: location.line,
            column,
            last_line: location.line + u32::try_from(lines).unwrap_or(u32::MAX / 2),
        }
    }

    /// Returns the location of the next occurrence of `word`, or that of the scalar if escapes
    /// prevent a match.
    pub(crate) fn locate_next(&mut self, word: &str) -> SourceLocation {
        let needle = word.lines().next().unwrap_or_default();
        if self.scalar.line == 0 || needle.is_empty() {
            return self.scalar.clone();
        }
        let mut skip = self.column;
        for number in self.line..=self.last_line {
            let Some(line) = self.scalar.source.line(number) else { break };
            let from = line.char_indices().nth(skip).map_or(line.len(), |(i, _)| i);
            if let Some(found) = line[from..].find(needle) {
                let column = line[..from + found].chars().count();
                let length = needle.chars().count();
                (self.line, self.column) = (number, column + length);
                return SourceLocation {
                    source: self.scalar.source.clone(),
                    line: number,
                    column: u32::try_from(column + 1).unwrap_or(1),
                    length: u32::try_from(length).unwrap_or(0),
                };
            }
            skip = 0;
        }
        self.scalar.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delimiters_that_are_no_templates_are_counted() {
        for words in [
            [
                "disks=/data{% raw %}{{% endraw %}{{ 1 }}...{{ 2 + 2 }}{% raw %}}{% endraw %}",
                "count=4",
            ],
            ["a={% raw %}{{'}}{% endraw %}'", "b=1"],
            ["a=}}{{", "b='x y'"],
        ] {
            let text = words.join(" ");
            assert_eq!(
                split(&text).unwrap().1.iter().map(|word| word.text).collect::<Vec<_>>(),
                words
            );
        }
    }
}
