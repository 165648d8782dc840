//! Parses JMESPath expressions.

use super::Query;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;
use std::fmt;

#[derive(Debug, Clone, PartialEq)]
enum Token {
    Name(String),
    Number(i64),
    Literal(Value),
    Symbol(&'static str),
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Token::Name(name) => f.write_str(name),
            Token::Number(number) => write!(f, "{number}"),
            Token::Literal(value) => write!(f, "{value}"),
            Token::Symbol(symbol) => f.write_str(symbol),
        }
    }
}

const PUNCTUATION: [&str; 24] = [
    "[?", "[]", "==", "!=", "<=", ">=", "&&", "||", "[", "]", "{", "}", "(", ")", ".", ",", ":",
    "*", "|", "@", "&", "!", "<", ">",
];

/// Splits a text that starts with a quote into what is between the quotes, and the rest. A quote
/// after a backslash does not end it.
fn split_quoted(text: &str, quote: char) -> Result<(&str, &str), Error> {
    let mut chars = text.char_indices().skip(1);
    while let Some((index, c)) = chars.next() {
        if c == quote {
            return Ok((&text[1..index], &text[index + 1..]));
        }
        if c == '\\' {
            chars.next();
        }
    }
    Err(template_error(format!("json_query: {quote} is never closed")))
}

/// Decodes the escapes in a JSON string that is given without its quotes.
fn decode_string(inner: &str) -> Result<String, Error> {
    serde_json::from_str(&format!("\"{inner}\""))
        .map_err(|_| template_error(format!("json_query: \"{inner}\" is not a valid string")))
}

fn tokenize(text: &str) -> Result<Vec<Token>, Error> {
    let mut out = Vec::new();
    let mut rest = text.trim_start();
    while let Some(c) = rest.chars().next() {
        let tail = match c {
            '\'' => {
                let (inner, tail) = split_quoted(rest, c)?;
                out.push(Token::Literal(inner.replace("\\'", "'").into()));
                tail
            }
            '"' => {
                let (inner, tail) = split_quoted(rest, c)?;
                out.push(Token::Name(decode_string(inner)?));
                tail
            }
            '`' => {
                let (inner, tail) = split_quoted(rest, c)?;
                let inner = inner.replace("\\`", "`");
                out.push(Token::Literal(match serde_json::from_str(&inner) {
                    Ok(json) => Value::from_json(&json),
                    // The older syntax allows a string without its quotes.
                    Err(_) => decode_string(inner.trim_start())?.into(),
                }));
                tail
            }
            c if c.is_ascii_digit()
                || (c == '-' && rest[1..].starts_with(|d: char| d.is_ascii_digit())) =>
            {
                let end =
                    rest[1..].find(|d: char| !d.is_ascii_digit()).map_or(rest.len(), |e| e + 1);
                out.push(Token::Number(rest[..end].parse().unwrap_or_default()));
                &rest[end..]
            }
            c if c.is_alphabetic() || c == '_' => {
                let end =
                    rest.find(|d: char| !d.is_alphanumeric() && d != '_').unwrap_or(rest.len());
                out.push(Token::Name(rest[..end].to_owned()));
                &rest[end..]
            }
            other => {
                let symbol =
                    PUNCTUATION.iter().find(|m| rest.starts_with(**m)).ok_or_else(|| {
                        template_error(format!("json_query cannot parse `{other}` in {text}"))
                    })?;
                out.push(Token::Symbol(symbol));
                &rest[symbol.len()..]
            }
        };
        rest = tail.trim_start();
    }
    Ok(out)
}

struct Parser {
    tokens: Vec<Token>,
    cursor: usize,
}

pub(super) fn parse(text: &str) -> Result<Query, Error> {
    let mut parser = Parser { tokens: tokenize(text)?, cursor: 0 };
    let query = parser.parse_pipe()?;
    match parser.tokens.get(parser.cursor) {
        None => Ok(query),
        Some(token) => Err(template_error(format!("json_query: unexpected `{token}` in {text}"))),
    }
}

impl Parser {
    /// Consumes the next token if it is this punctuation, and returns whether it was.
    fn consume(&mut self, symbol: &str) -> bool {
        let found = matches!(self.tokens.get(self.cursor), Some(Token::Symbol(m)) if *m == symbol);
        self.cursor += usize::from(found);
        found
    }
    fn expect(&mut self, symbol: &str) -> Result<(), Error> {
        if self.consume(symbol) {
            Ok(())
        } else {
            Err(template_error(format!("json_query expected `{symbol}`")))
        }
    }
    fn number(&mut self) -> Option<i64> {
        match self.tokens.get(self.cursor) {
            Some(Token::Number(n)) => {
                self.cursor += 1;
                Some(*n)
            }
            _ => None,
        }
    }
    fn parse_pipe(&mut self) -> Result<Query, Error> {
        let mut left = self.parse_or()?;
        while self.consume("|") {
            left = Query::Pipe(Box::new(left), Box::new(self.parse_or()?));
        }
        Ok(left)
    }
    fn parse_or(&mut self) -> Result<Query, Error> {
        let mut left = self.parse_and()?;
        while self.consume("||") {
            left = Query::Or(Box::new(left), Box::new(self.parse_and()?));
        }
        Ok(left)
    }
    fn parse_and(&mut self) -> Result<Query, Error> {
        let mut left = self.parse_comparison()?;
        while self.consume("&&") {
            left = Query::And(Box::new(left), Box::new(self.parse_comparison()?));
        }
        Ok(left)
    }
    fn parse_comparison(&mut self) -> Result<Query, Error> {
        let left = self.parse_unary()?;
        for operator in ["==", "!=", "<=", ">=", "<", ">"] {
            if self.consume(operator) {
                return Ok(Query::Compare(operator, Box::new(left), Box::new(self.parse_unary()?)));
            }
        }
        Ok(left)
    }
    fn parse_unary(&mut self) -> Result<Query, Error> {
        if self.consume("&") {
            return Ok(Query::Reference(Box::new(self.parse_pipe()?)));
        }
        let first = self.parse_negation()?;
        self.parse_postfix(first, false)
    }

    /// Parses a primary expression with any `!` before it. As in Python's implementation, `!` binds
    /// more tightly than `.`, but less tightly than an index.
    fn parse_negation(&mut self) -> Result<Query, Error> {
        if !self.consume("!") {
            return self.parse_primary();
        }
        let mut operand = self.parse_negation()?;
        while self.consume("[") {
            operand = self.parse_bracket(operand)?;
        }
        Ok(Query::Not(Box::new(operand)))
    }

    fn parse_primary(&mut self) -> Result<Query, Error> {
        // These brackets apply to the current value. Any other `[` starts a list of expressions.
        if let [Token::Symbol("[?" | "[]"), ..]
        | [Token::Symbol("["), Token::Number(_) | Token::Symbol(":"), ..]
        | [Token::Symbol("["), Token::Symbol("*"), Token::Symbol("]"), ..] =
            &self.tokens[self.cursor..]
        {
            return Ok(Query::Current);
        }
        let token = self
            .tokens
            .get(self.cursor)
            .cloned()
            .ok_or_else(|| template_error("json_query: unexpected end of expression"))?;
        self.cursor += 1;
        match token {
            Token::Name(name) if self.consume("(") => {
                let has_args = !self.consume(")");
                let args =
                    if has_args { self.parse_items(")", Parser::parse_pipe)? } else { Vec::new() };
                Ok(Query::Call(name, args))
            }
            Token::Name(name) => Ok(Query::Field(name)),
            Token::Literal(v) => Ok(Query::Literal(v)),
            Token::Symbol("@") => Ok(Query::Current),
            Token::Symbol("*") => {
                self.cursor -= 1;
                self.object_projection(Query::Current)
            }
            Token::Symbol("(") => {
                let inner = self.parse_pipe()?;
                self.expect(")")?;
                Ok(inner)
            }
            Token::Symbol("[") => self.parse_list(),
            Token::Symbol("{") => self.parse_items("}", Parser::parse_pair).map(Query::Dict),
            other => Err(template_error(format!("json_query: unexpected `{other}`"))),
        }
    }

    /// Parses one or more comma-separated items, and the `close` that follows them.
    fn parse_items<T>(
        &mut self,
        close: &str,
        parse_item: fn(&mut Parser) -> Result<T, Error>,
    ) -> Result<Vec<T>, Error> {
        let mut items = vec![parse_item(self)?];
        while self.consume(",") {
            items.push(parse_item(self)?);
        }
        self.expect(close)?;
        Ok(items)
    }

    fn parse_list(&mut self) -> Result<Query, Error> {
        self.parse_items("]", Parser::parse_pipe).map(Query::List)
    }

    fn parse_pair(&mut self) -> Result<(String, Query), Error> {
        let Some(Token::Name(name)) = self.tokens.get(self.cursor).cloned() else {
            return Err(template_error("json_query expected a name in {…}"));
        };
        self.cursor += 1;
        self.expect(":")?;
        Ok((name, self.parse_pipe()?))
    }

    /// Parses `*`, the projection over the values of the object `source`, and what follows it.
    fn object_projection(&mut self, source: Query) -> Result<Query, Error> {
        self.expect("*")?;
        self.projection_tail(Query::Values(Box::new(source)))
    }

    /// Parses what follows a projection, and returns the query that applies it to each item of
    /// `source`.
    fn projection_tail(&mut self, source: Query) -> Result<Query, Error> {
        let rest = self.parse_postfix(Query::Current, true)?;
        Ok(Query::Projection(Box::new(source), Box::new(rest)))
    }

    /// Parses the `.name`, `[…]`, `[?…]` and `[]` suffixes of `left`. If `in_projection` is true,
    /// stops at `[]`, which flattens the result of the whole projection.
    fn parse_postfix(&mut self, mut left: Query, in_projection: bool) -> Result<Query, Error> {
        loop {
            if self.consume(".") {
                if matches!(self.tokens.get(self.cursor), Some(Token::Symbol("*"))) {
                    left = self.object_projection(left)?;
                    continue;
                }
                let next = if self.consume("[") {
                    self.parse_list()?
                } else if let Some(Token::Name(_) | Token::Symbol("{")) =
                    self.tokens.get(self.cursor)
                {
                    self.parse_primary()?
                } else {
                    return Err(template_error("json_query expected a name after `.`"));
                };
                left = Query::Pipe(Box::new(left), Box::new(next));
            } else if self.consume("[?") {
                let test = self.parse_pipe()?;
                self.expect("]")?;
                left = self.projection_tail(Query::Filter(Box::new(left), Box::new(test)))?;
            } else if !in_projection && self.consume("[]") {
                left = self.projection_tail(Query::Flatten(Box::new(left)))?;
            } else if self.consume("[") {
                left = self.parse_bracket(left)?;
            } else {
                return Ok(left);
            }
        }
    }

    /// Parses an index, a slice or `*` after `[`, and applies it to `left`.
    fn parse_bracket(&mut self, left: Query) -> Result<Query, Error> {
        if self.consume("*") {
            self.expect("]")?;
            return self.projection_tail(left);
        }
        let first = self.number();
        if let Some(index) = first
            && self.consume("]")
        {
            return Ok(Query::Pipe(Box::new(left), Box::new(Query::Index(index))));
        }
        self.expect(":")?;
        let stop = self.number();
        let step = if self.consume(":") { self.number() } else { None };
        self.expect("]")?;
        if step == Some(0) {
            return Err(template_error("json_query: the step of a slice cannot be 0"));
        }
        self.projection_tail(Query::Pipe(
            Box::new(left),
            Box::new(Query::Slice(first, stop, step.unwrap_or(1))),
        ))
    }
}
