//! Parses Python literals (<https://docs.python.org/3/reference/lexical_analysis.html#literals>):
//! the values in INI inventories, and the output of templates before ansible-core 2.19.

use crate::source::SourceLocation;
use crate::yaml::{Data, Node};
use indexmap::IndexMap;

/// The maximum nesting depth of lists and dictionaries.
const DEPTH_LIMIT: usize = 100;

/// Whether JSON's `true`, `false` and `null` are literals too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum JsonNames {
    Accepted,
    Rejected,
}

/// Parses the text after `=` as a Python literal, or keeps it as a string if it is not one.
pub fn parse_or_string(text: &str, location: &SourceLocation) -> Node {
    parse(text, JsonNames::Rejected, location)
        .unwrap_or_else(|| Node::new(location.clone(), Data::Str(text.into())))
}

/// Parses a text that is one Python literal. Tuples and sets become lists.
pub(crate) fn parse(text: &str, json_names: JsonNames, location: &SourceLocation) -> Option<Node> {
    let mut reader = Reader { rest: text, json_names, location, depth: 0 };
    let literal = reader.parse_top_level()?;
    reader.skip_space();
    reader.rest.is_empty().then_some(literal)
}

struct Reader<'a> {
    rest: &'a str,
    json_names: JsonNames,
    location: &'a SourceLocation,
    depth: usize,
}

impl Reader<'_> {
    /// Skips whitespace and comments.
    fn skip_space(&mut self) {
        self.rest = self.rest.trim_start();
        while self.rest.starts_with('#') {
            self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest.trim_start());
        }
    }

    fn node(&self, data: Data) -> Node {
        Node::new(self.location.clone(), data)
    }

    /// Skips whitespace, then consumes `token` and returns true if it comes next.
    fn consume(&mut self, token: char) -> bool {
        self.skip_space();
        match self.rest.strip_prefix(token) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    /// Parses one value, or a tuple without parentheses such as `1, 2`.
    fn parse_top_level(&mut self) -> Option<Node> {
        let first = self.parse_expression()?;
        if !self.consume(',') {
            return Some(first);
        }
        let mut items = vec![first];
        self.skip_space();
        while !self.rest.is_empty() {
            items.push(self.parse_expression()?);
            if !self.consume(',') {
                break;
            }
        }
        Some(self.node(Data::List(items)))
    }

    fn parse_expression(&mut self) -> Option<Node> {
        self.skip_space();
        self.depth += 1;
        if self.depth > DEPTH_LIMIT {
            return None;
        }
        let node = match self.rest.chars().next()? {
            '[' => self.parse_sequence('[', ']').map(|(items, _)| self.node(Data::List(items))),
            '(' => self.parse_parenthesized(),
            '{' => self.parse_dict_or_set(),
            _ if self.string_prefix_len().is_some() => self.parse_adjacent_strings(),
            '0'..='9' | '.' | '-' | '+' => self.parse_number(),
            _ => self.parse_keyword(),
        };
        self.depth -= 1;
        node
    }

    /// Parses the items up to the closing bracket. Also returns whether there was a comma.
    fn parse_sequence(&mut self, open: char, close: char) -> Option<(Vec<Node>, bool)> {
        let (mut items, mut has_comma) = (Vec::new(), false);
        if !self.consume(open) {
            return None;
        }
        while !self.consume(close) {
            if !items.is_empty() && !has_comma {
                return None;
            }
            items.push(self.parse_expression()?);
            if self.consume(',') {
                has_comma = true;
            } else {
                return self.consume(close).then_some((items, has_comma));
            }
        }
        Some((items, has_comma))
    }

    /// Parses a tuple or a parenthesised value.
    fn parse_parenthesized(&mut self) -> Option<Node> {
        let (mut items, has_comma) = self.parse_sequence('(', ')')?;
        if items.len() == 1 && !has_comma {
            items.pop()
        } else {
            Some(self.node(Data::List(items)))
        }
    }

    /// Parses a dictionary or a set.
    fn parse_dict_or_set(&mut self) -> Option<Node> {
        let mut pairs = IndexMap::new();
        let mut items = Vec::new();
        self.consume('{');
        while !self.consume('}') {
            let key = self.parse_expression()?;
            if self.consume(':') {
                let value = self.parse_expression()?;
                pairs.insert(key.raw_value(), (key, value));
            } else {
                items.push(key);
            }
            if !self.consume(',') {
                if !self.consume('}') {
                    return None;
                }
                break;
            }
        }
        match (pairs.is_empty(), items.is_empty()) {
            (false, false) => None,
            (true, false) => Some(self.node(Data::List(items))),
            _ => Some(self.node(Data::Map(pairs.into_values().collect()))),
        }
    }

    /// Returns the prefix length if a string literal starts here: `'`, `r'`, `u'`, `b'` or `rb'`.
    fn string_prefix_len(&self) -> Option<usize> {
        let prefix_length = self.rest.bytes().take(3).position(|b| matches!(b, b'\'' | b'"'))?;
        let is_valid = ["", "r", "u", "b", "rb", "br"]
            .contains(&self.rest.get(..prefix_length)?.to_ascii_lowercase().as_str());
        is_valid.then_some(prefix_length)
    }

    /// Parses a string, concatenating adjacent literals.
    fn parse_adjacent_strings(&mut self) -> Option<Node> {
        let mut text = String::new();
        while let Some(prefix_length) = self.string_prefix_len() {
            let raw = self.rest[..prefix_length].contains(['r', 'R']);
            self.rest = &self.rest[prefix_length..];
            text.push_str(&self.parse_quoted_string(raw)?);
            self.skip_space();
        }
        Some(self.node(Data::Str(text.into())))
    }

    /// Consumes one quoted string and returns its content, with escapes resolved unless `raw` is
    /// true. Returns `None` if it is malformed.
    fn parse_quoted_string(&mut self, raw: bool) -> Option<String> {
        let quote = self.rest.chars().next()?;
        let mut text = String::new();
        let mut chars = self.rest[1..].chars();
        while let Some(c) = chars.next() {
            match c {
                c if c == quote => {
                    self.rest = chars.as_str();
                    return Some(text);
                }
                '\n' => return None,
                '\\' if raw => text.extend([c, chars.next()?]),
                '\\' => decode_escape(&mut chars, &mut text)?,
                c => text.push(c),
            }
        }
        None
    }

    fn parse_number(&mut self) -> Option<Node> {
        let (negative, body) = match self.rest.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, self.rest.strip_prefix('+').unwrap_or(self.rest)),
        };
        let follows_exponent = |i: usize| {
            i > 0 && matches!(body.as_bytes()[i - 1], b'e' | b'E') && !body.starts_with("0x")
        };
        let end = body
            .char_indices()
            .find(|(i, c)| {
                !(c.is_ascii_alphanumeric()
                    || matches!(c, '.' | '_')
                    || (matches!(c, '+' | '-') && follows_exponent(*i)))
            })
            .map_or(body.len(), |(i, _)| i);
        let (digits, rest) = body.split_at(end);
        // As in Ansible, values with no YAML equivalent stay strings: `...` and complex numbers.
        let literal = &self.rest[..self.rest.len() - rest.len()];
        let is_complex = digits.strip_suffix(['j', 'J']).is_some_and(|d| {
            parse_integer(d, negative).is_some() || parse_float(d, negative).is_some()
        });
        self.rest = rest;
        if is_complex || digits == "..." {
            return Some(self.node(Data::Str(literal.into())));
        }
        Some(
            self.node(
                parse_integer(digits, negative)
                    .map(Data::Int)
                    .or_else(|| parse_float(digits, negative).map(Data::Float))?,
            ),
        )
    }

    /// Parses `True`, `False`, `None` or `set()`.
    fn parse_keyword(&mut self) -> Option<Node> {
        let end =
            self.rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        let data = match word {
            "True" => Data::Bool(true),
            "False" => Data::Bool(false),
            "None" => Data::Null,
            "true" | "false" if self.json_names == JsonNames::Accepted => {
                Data::Bool(word == "true")
            }
            "null" if self.json_names == JsonNames::Accepted => Data::Null,
            "set" if rest.starts_with("()") => {
                self.rest = &rest[2..];
                return Some(self.node(Data::List(Vec::new())));
            }
            _ => return None,
        };
        self.rest = rest;
        Some(self.node(data))
    }
}

/// Decodes the escape sequence after a backslash. An unknown sequence is kept unchanged.
fn decode_escape(chars: &mut std::str::Chars<'_>, text: &mut String) -> Option<()> {
    let code = |chars: &mut std::str::Chars<'_>, length: usize| {
        let digits = chars.as_str().get(..length)?;
        *chars = chars.as_str()[length..].chars();
        char::from_u32(u32::from_str_radix(digits, 16).ok()?)
    };
    match chars.next()? {
        'n' => text.push('\n'),
        't' => text.push('\t'),
        'r' => text.push('\r'),
        'a' => text.push('\x07'),
        'b' => text.push('\x08'),
        'f' => text.push('\x0c'),
        'v' => text.push('\x0b'),
        '\n' => {}
        first @ '0'..='7' => {
            let mut number = first.to_digit(8)?;
            for _ in 0..2 {
                let Some(digit) = chars.clone().next().and_then(|c| c.to_digit(8)) else { break };
                number = number * 8 + digit;
                chars.next();
            }
            text.push(char::from_u32(number)?);
        }
        'x' => text.push(code(chars, 2)?),
        'u' => text.push(code(chars, 4)?),
        'U' => text.push(code(chars, 8)?),
        c @ ('\\' | '\'' | '"') => text.push(c),
        c => text.extend(['\\', c]),
    }
    Some(())
}

/// Removes underscores, which are only allowed between digits.
fn strip_underscores(digits: &str) -> Option<String> {
    let is_misplaced = digits.starts_with('_') || digits.ends_with('_') || digits.contains("__");
    (!is_misplaced && !digits.is_empty()).then(|| digits.replace('_', ""))
}

/// Parses a Python integer literal without its sign, in decimal, hex, octal or binary.
fn parse_integer(digits: &str, negative: bool) -> Option<i64> {
    let lower = digits.to_ascii_lowercase();
    let (radix, body) = match lower.get(..2) {
        Some("0x") => (16, &lower[2..]),
        Some("0o") => (8, &lower[2..]),
        Some("0b") => (2, &lower[2..]),
        _ => (10, lower.as_str()),
    };
    let body = strip_underscores(body)?;
    // `0755` is not a valid Python integer, so it stays a string.
    if radix == 10 && body.len() > 1 && body.starts_with('0') && body.bytes().any(|b| b != b'0') {
        return None;
    }
    let number =
        i128::from_str_radix(&body, radix).ok().filter(|_| !body.starts_with(['+', '-']))?;
    i64::try_from(if negative { -number } else { number }).ok()
}

/// Parses a Python float literal without its sign; it must have a point or an exponent.
fn parse_float(digits: &str, negative: bool) -> Option<f64> {
    let body = strip_underscores(digits)?;
    let is_numeric =
        body.bytes().all(|b| matches!(b, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-'));
    let has_float_syntax =
        body.contains(['.', 'e', 'E']) && body.bytes().any(|b| b.is_ascii_digit());
    let number: f64 = body.parse().ok().filter(|_| is_numeric && has_float_syntax)?;
    Some(if negative { -number } else { number })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_python_literals_or_text() {
        let table = [
            ("80", "80"),
            ("-5", "-5"),
            ("0755", "'0755'"),
            ("1j", "'1j'"),
            ("...", "'...'"),
            ("[..., 1j, set(), {1, 2}, b'x']", "['...', '1j', [], [1, 2], 'x']"),
            ("0o755", "493"),
            ("0x1f", "31"),
            ("1_000", "1000"),
            ("1.5", "1.5"),
            ("1e3", "1000.0"),
            ("1e-3", "0.001"),
            (".5", "0.5"),
            (".", "'.'"),
            ("1.2.3", "'1.2.3'"),
            ("10.0.0.1", "'10.0.0.1'"),
            ("True", "True"),
            ("true", "'true'"),
            ("yes", "'yes'"),
            ("None", "None"),
            ("", "''"),
            ("'x' # y", "'x'"),
            ("\"a\\nb\"", "'a\\nb'"),
            ("'a' 'b'", "'ab'"),
            ("[1, 'a', [True,], {}]", "[1, 'a', [True], {}]"),
            ("[1, 2", "'[1, 2'"),
            ("[a]", "'[a]'"),
            ("(1, 2)", "[1, 2]"),
            ("1,2", "[1, 2]"),
            ("1,", "[1]"),
            ("1,a", "'1,a'"),
            ("a,b", "'a,b'"),
            ("u'x'", "'x'"),
            (r"r'\n'", r"'\\n'"),
            (r#""\x41\u00e9""#, "'Aé'"),
            (r#""\xé""#, "'\"\\\\xé\"'"),
            (r"'\101\60x'", "'A0x'"),
            ("[1, # one\n 2] # two", "[1, 2]"),
            ("{'a': 1, 'b': 2, 'a': 3}", "{'a': 3, 'b': 2}"),
            ("(1)", "1"),
            ("{'a': 1, 'b': {'c': None}}", "{'a': 1, 'b': {'c': None}}"),
            ("{1, 2}", "[1, 2]"),
            ("{a:1}", "'{a:1}'"),
            ("{{ x }}", "'{{ x }}'"),
            ("{{ x }}/y", "'{{ x }}/y'"),
            ("some # not comment", "'some # not comment'"),
            ("99999999999999999999", "'99999999999999999999'"),
            ("1 + 1", "'1 + 1'"),
            ("inf", "'inf'"),
            ("1d", "'1d'"),
            ("'open", "\"'open\""),
        ];
        for (text, expected) in table {
            let node = parse_or_string(text, &SourceLocation::synthetic("t"));
            let shown = node
                .as_str()
                .map_or_else(|| node.raw_value().to_string(), protocol::value::python_quoted);
            assert_eq!(shown, expected, "{text}");
        }
        assert!(
            parse_or_string(&"[".repeat(100_000), &SourceLocation::synthetic("t"))
                .as_str()
                .is_some()
        );
    }
}
