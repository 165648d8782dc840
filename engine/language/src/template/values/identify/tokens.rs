//! Splits a template into literal text and tokens. Unlike the parser, it accepts any input.

/// A part of a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Token<'t> {
    /// Text outside the delimiters.
    Text(&'t str),
    /// A name, keyword or number.
    Word(&'t str),
    /// A string literal, without its quotes.
    Quoted(&'t str),
    /// A delimiter, or one character of an operator.
    Symbol(&'t str),
}

pub(super) fn is_word_character(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns the tokens of a template with the default delimiters. Comments and whitespace inside
/// delimiters are dropped.
pub(super) fn tokenize(mut rest: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    while let Some(start) = next_delimiter(rest) {
        tokens.push(Token::Text(&rest[..start]));
        let (opening, code) = rest[start..].split_at(2);
        rest = if opening == "{#" {
            let (comment, after) = code.split_once("#}").unwrap_or((code, ""));
            // Whitespace control makes a comment affect the output.
            if comment.starts_with('-') || comment.ends_with('-') {
                tokens.push(Token::Text(comment));
            }
            after
        } else {
            tokens.push(Token::Symbol(opening));
            tokenize_code(code, if opening == "{{" { "}}" } else { "%}" }, &mut tokens)
        };
    }
    tokens.push(Token::Text(rest));
    tokens
}

fn next_delimiter(text: &str) -> Option<usize> {
    let is_delimiter = |at: &usize| text[at + 1..].starts_with(['{', '%', '#']);
    text.match_indices('{').map(|(at, _)| at).find(is_delimiter)
}

/// Appends the tokens up to and including the `closing` delimiter, and returns the text after it.
fn tokenize_code<'t>(mut code: &'t str, closing: &str, tokens: &mut Vec<Token<'t>>) -> &'t str {
    let mut open_braces = 0_usize;
    loop {
        code = code.trim_start();
        let Some(first) = code.chars().next() else { return code };
        if open_braces == 0 && code.starts_with(closing) {
            tokens.push(Token::Symbol(&code[..closing.len()]));
            return &code[closing.len()..];
        }
        let length = if matches!(first, '\'' | '"') {
            let inner = quoted_length(&code[1..], first);
            tokens.push(Token::Quoted(&code[1..=inner]));
            (inner + 2).min(code.len())
        } else if is_word_character(first) {
            let length = code.find(|c| !is_word_character(c)).unwrap_or(code.len());
            tokens.push(Token::Word(&code[..length]));
            length
        } else {
            open_braces = match first {
                '{' => open_braces + 1,
                '}' => open_braces.saturating_sub(1),
                _ => open_braces,
            };
            tokens.push(Token::Symbol(&code[..first.len_utf8()]));
            first.len_utf8()
        };
        code = &code[length..];
    }
}

/// Returns the number of bytes before the first unescaped `quote`.
fn quoted_length(text: &str, quote: char) -> usize {
    let mut is_escaped = false;
    for (at, c) in text.char_indices() {
        if c == quote && !is_escaped {
            return at;
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::Token::{Quoted, Symbol, Text, Word};
    use super::tokenize;

    #[test]
    fn delimiters_in_strings_and_dictionaries_do_not_end_an_expression() {
        let tokens = tokenize("a{# note #}{{ {'}}': {}} ~ é }}b");
        assert_eq!(tokens[..5], [Text("a"), Text(""), Symbol("{{"), Symbol("{"), Quoted("}}")]);
        assert_eq!(tokens[tokens.len() - 3..], [Word("é"), Symbol("}}"), Text("b")]);
        assert_eq!(tokenize("{{ 'open"), [Text(""), Symbol("{{"), Quoted("open"), Text("")]);
        assert_eq!(tokenize("{{ '"), [Text(""), Symbol("{{"), Quoted(""), Text("")]);
    }
}
