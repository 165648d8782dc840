//! Finds the keywords of a query and its last statement. What is executed never depends on this.

/// One statement of a query.
#[derive(Debug, Default)]
pub(super) struct Statement {
    /// The unquoted words, in upper case.
    words: Vec<String>,
    /// A statement with the same column types that `psql` cannot split, expand or execute by
    /// itself, because it has no semicolon, backslash, variable or unclosed quote.
    pub(super) inert_text: String,
}

impl Statement {
    pub(super) fn command(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    fn has_word(&self, word: &str) -> bool {
        self.words.iter().any(|candidate| candidate == word)
    }

    /// Returns true if the statement may return columns other than text. SHOW does not, and
    /// Pgpool's variants of it cannot be described.
    pub(super) fn may_have_typed_columns(&self) -> bool {
        match self.command() {
            "SELECT" | "WITH" | "VALUES" | "TABLE" | "EXPLAIN" | "FETCH" | "EXECUTE" | "CALL" => {
                true
            }
            "INSERT" | "UPDATE" | "DELETE" | "MERGE" => self.has_word("RETURNING"),
            _ => false,
        }
    }

    /// Returns true for a COPY from or to the client.
    pub(super) fn copies_through_client(&self) -> bool {
        self.command() == "COPY"
            && self
                .words
                .windows(2)
                .any(|pair| matches!((&*pair[0], &*pair[1]), ("FROM" | "TO", "STDIN" | "STDOUT")))
    }
}

/// Returns a query's statements, up to one with an unclosed quote or comment.
pub(super) fn statements(query: &str) -> Vec<Statement> {
    let (mut all, mut current, mut rest) = (Vec::new(), Statement::default(), query);
    while !rest.is_empty() {
        let Some((kind, length)) = next_token(rest) else {
            current = Statement::default();
            break;
        };
        let (token, tail) = rest.split_at(length);
        rest = tail;
        match kind {
            Token::Comment => current.inert_text.push(' '),
            Token::Word => {
                current.words.push(token.to_uppercase());
                current.inert_text += token;
            }
            // Like a string constant, NULL takes its type from the context.
            Token::String if token.contains('\\') => current.inert_text += " NULL ",
            Token::Other if token == ";" => all.push(std::mem::take(&mut current)),
            Token::Other if token == ":" => current.inert_text += ": ",
            Token::String | Token::Other => current.inert_text += &token.replace([';', '\\'], ","),
        }
    }
    all.push(current);
    all.retain(|statement| !statement.words.is_empty());
    all
}

enum Token {
    Comment,
    Word,
    String,
    Other,
}

/// Returns the kind and length of the first token, or `None` if it is not closed.
fn next_token(text: &str) -> Option<(Token, usize)> {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii();
    Some(match text.as_bytes() {
        [b'-', b'-', ..] => (Token::Comment, text.find(['\n', '\r']).unwrap_or(text.len())),
        [b'/', b'*', ..] => (Token::Comment, comment_end(text.as_bytes())?),
        [b'\'', ..] => (Token::String, quote_end(text, 0, false)?),
        [b'e' | b'E', b'\'', ..] => (Token::String, quote_end(text, 1, true)?),
        [b'u' | b'U', b'&', b'\'', ..] => (Token::String, quote_end(text, 2, false)?),
        [b'"', ..] => (Token::Other, quote_end(text, 0, false)?),
        [b':', b':' | b'=', ..] => (Token::Other, 2),
        [b'$', ..] => match text[1..].trim_start_matches(is_letter).strip_prefix('$') {
            Some(body) => {
                let tag = &text[..text.len() - body.len()];
                (Token::String, body.find(tag)? + 2 * tag.len())
            }
            None => (Token::Other, 1),
        },
        _ if text.starts_with(is_letter) => {
            (Token::Word, text.find(|c| !is_letter(c) && c != '$').unwrap_or(text.len()))
        }
        _ => (Token::Other, 1),
    })
}

/// Returns the position after the quote that closes the one at `start`.
fn quote_end(text: &str, start: usize, has_escapes: bool) -> Option<usize> {
    let bytes = text.as_bytes();
    let (quote, mut at) = (bytes[start], start + 1);
    loop {
        at += match *bytes.get(at)? {
            b'\\' if has_escapes => 2,
            byte if byte != quote => 1,
            _ if bytes.get(at + 1) == Some(&quote) => 2,
            _ => return Some(at + 1),
        };
    }
}

/// Returns the length of a block comment, which may contain others.
fn comment_end(bytes: &[u8]) -> Option<usize> {
    let (mut depth, mut at) = (1, 2);
    while depth > 0 {
        (depth, at) = match bytes.get(at..at + 2)? {
            b"/*" => (depth + 1, at + 2),
            b"*/" => (depth - 1, at + 2),
            _ => (depth, at + 1),
        };
    }
    Some(at)
}
