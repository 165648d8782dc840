//! Filters that parse and serialise JSON.

use crate::python::datetime::Temporal;
use crate::python::order::compare_values;
use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::{Value, python_float};

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("from_json", |v, _| from_json(&v.to_string())),
    ("to_json", |v, c| {
        let style = JsonStyle {
            indent: indent_unit(c, usize::MAX, None)?,
            key_order: if keyword_flag(c, "sort_keys", false)? {
                KeyOrder::AsStrings
            } else {
                KeyOrder::Insertion
            },
            ascii: keyword_flag(c, "ensure_ascii", true)?,
            separators: separators(c)?,
        };
        Ok(Value::from(style.serialise(v)))
    }),
    ("to_nice_json", |v, c| {
        let style = JsonStyle {
            indent: indent_unit(c, 0, Some("    "))?,
            key_order: if c.flag_or_none(1, "sort_keys")?.unwrap_or(true) {
                KeyOrder::AsStrings
            } else {
                KeyOrder::Insertion
            },
            ascii: keyword_flag(c, "ensure_ascii", true)?,
            // Ansible ignores the argument `separators` here.
            separators: Some((",".into(), ": ".into())),
        };
        Ok(Value::from(style.serialise(v)))
    }),
    ("tojson", |v, c| {
        let style = JsonStyle {
            indent: indent_unit(c, 0, None)?,
            key_order: KeyOrder::AsValues,
            ascii: true,
            separators: None,
        };
        let text = style.serialise(v);
        Ok(Value::from(
            text.replace('<', "\\u003c")
                .replace('>', "\\u003e")
                .replace('&', "\\u0026")
                .replace('\'', "\\u0027"),
        ))
    }),
];

/// Returns one level of indentation, or `None` for single-line output. More than 1000 is rejected,
/// because small data would produce huge output.
fn indent_unit(
    call: &Call,
    position: usize,
    default: Option<&str>,
) -> Result<Option<String>, Error> {
    const MAX_INDENT: usize = 1000;
    let (unit, count) = match call.data(position, "indent")? {
        None => return Ok(default.map(str::to_owned)),
        Some(Value::Null) => return Ok(None),
        Some(Value::Str(text)) => (text.to_string(), 1),
        Some(_) => (
            " ".into(),
            call.int(position, "indent")?.and_then(|count| count.try_into().ok()).unwrap_or(0),
        ),
    };
    match unit.len() * count {
        length if length > MAX_INDENT => {
            Err(template_error(format!("an indentation of {length} exceeds the limit of 1000")))
        }
        _ => Ok(Some(unit.repeat(count))),
    }
}

/// Returns a boolean keyword argument, or `default` if it is absent.
pub(super) fn keyword_flag(call: &Call, name: &str, default: bool) -> Result<bool, Error> {
    Ok(call.flag_or_none(usize::MAX, name)?.unwrap_or(default))
}

fn separators(call: &Call) -> Result<Option<(String, String)>, Error> {
    Ok(match call.data(usize::MAX, "separators")? {
        Some(Value::List(l)) if l.len() == 2 => Some((l[0].to_string(), l[1].to_string())),
        _ => None,
    })
}

/// Parses JSON.
fn from_json(text: &str) -> Result<Value, Error> {
    Value::parse_json(text)
        .map_err(|e| template_error(format!("this is not JSON: {e}: {}", excerpt(text))))
}

/// Returns the first 60 characters of a string, quoted, for an error message.
pub(super) fn excerpt(text: &str) -> String {
    let short: String = text.chars().take(60).collect();
    format!("{short:?}")
}

enum KeyOrder {
    Insertion,
    /// Sorted after conversion to strings, so 10 precedes 2.
    AsStrings,
    AsValues,
}

/// The formatting options of Python's `json.dumps`.
struct JsonStyle {
    indent: Option<String>,
    key_order: KeyOrder,
    ascii: bool,
    separators: Option<(String, String)>,
}

impl JsonStyle {
    /// Serialises a value as JSON in this style.
    fn serialise(&self, value: &Value) -> String {
        let mut out = String::new();
        self.write(value, 0, &mut out);
        out
    }

    /// Appends a value as JSON in Python's style (`NaN`, `Infinity`), at the nesting `depth`.
    fn write(&self, value: &Value, depth: usize, out: &mut String) {
        match value {
            Value::Null => out.push_str("null"),
            Value::Bool(b) => out.push_str(if *b { "true" } else { "false" }),
            Value::Int(i) => out.push_str(&i.to_string()),
            Value::BigInt(digits) => out.push_str(digits),
            Value::Float(f) if f.is_nan() => out.push_str("NaN"),
            Value::Float(f) if f.is_infinite() => {
                out.push_str(if *f > 0.0 { "Infinity" } else { "-Infinity" })
            }
            Value::Float(f) => out.push_str(&python_float(*f)),
            Value::List(l) => {
                self.write_entries(l.iter().map(|v| (None, v)), ('[', ']'), depth, out)
            }
            Value::Map(m) => {
                let mut pairs: Vec<_> = m.iter().collect();
                match self.key_order {
                    KeyOrder::Insertion => {}
                    KeyOrder::AsValues if m.keys().all(|k| k.python_type() != "str") => {
                        pairs.sort_by(|a, b| compare_values(a.0, b.0))
                    }
                    KeyOrder::AsValues | KeyOrder::AsStrings => {
                        pairs.sort_by_cached_key(|(k, _)| key_to_string(k))
                    }
                }
                self.write_entries(
                    pairs.into_iter().map(|(k, v)| (Some(key_to_string(k)), v)),
                    ('{', '}'),
                    depth,
                    out,
                );
            }
            _ if let Some(text) =
                Temporal::from_data(value).and_then(|temporal| temporal.isoformat("T", "auto")) =>
            {
                self.write_string(&text, out)
            }
            other => self.write_string(&other.to_string(), out),
        }
    }

    /// Writes the entries of an array or object between `brackets`, with separators
    /// and indentation.
    fn write_entries<'a>(
        &self,
        entries: impl Iterator<Item = (Option<String>, &'a Value)>,
        brackets: (char, char),
        depth: usize,
        out: &mut String,
    ) {
        let comma = match (&self.separators, &self.indent) {
            (Some((comma, _)), _) => comma.as_str(),
            (None, Some(_)) => ",",
            (None, None) => ", ",
        };
        let colon = self.separators.as_ref().map_or(": ", |(_, colon)| colon);
        let write_newline = |depth: usize, out: &mut String| {
            if let Some(indent) = &self.indent {
                out.push('\n');
                out.push_str(&indent.repeat(depth));
            }
        };
        out.push(brackets.0);
        let mut empty = true;
        for (key, value) in entries {
            if !empty {
                out.push_str(comma);
            }
            empty = false;
            write_newline(depth + 1, out);
            if let Some(key) = key {
                self.write_string(&key, out);
                out.push_str(colon);
            }
            self.write(value, depth + 1, out);
        }
        if !empty {
            write_newline(depth, out);
        }
        out.push(brackets.1);
    }

    fn write_string(&self, text: &str, out: &mut String) {
        out.push('"');
        for c in text.chars() {
            match c {
                '"' => out.push_str("\\\""),
                '\\' => out.push_str("\\\\"),
                '\n' => out.push_str("\\n"),
                '\r' => out.push_str("\\r"),
                '\t' => out.push_str("\\t"),
                '\u{8}' => out.push_str("\\b"),
                '\u{c}' => out.push_str("\\f"),
                c if let Some(surrogate) = byte_text::surrogate(c).filter(|_| self.ascii) => {
                    out.push_str(&format!("\\u{surrogate:04x}"))
                }
                c if (c as u32) < 0x20 || (self.ascii && c > '~') => {
                    for unit in c.encode_utf16(&mut [0; 2]) {
                        out.push_str(&format!("\\u{unit:04x}"));
                    }
                }
                c => out.push(c),
            }
        }
        out.push('"');
    }
}

/// Converts a dictionary key to the string that `json.dumps` uses for it.
fn key_to_string(value: &Value) -> String {
    match value {
        Value::Null => "null".into(),
        Value::Bool(b) => b.to_string(),
        other => other.to_string(),
    }
}
