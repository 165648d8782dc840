//! `str.format` and `str.format_map`.

use crate::template::filters::text::format_spec::{self, FormatSpec};
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::dict;
use crate::template::values::convert::{python_type, text_of};
use crate::template::values::errors::template_error;
use crate::template::values::{integers, limits};
use minijinja::{Error, State, Value as JinjaValue};

/// A field's format specification may contain nested fields, but only one level deep.
const MAX_NESTING: usize = 2;

struct Formatter<'a> {
    positional: &'a [JinjaValue],
    named: JinjaValue,
    /// The argument that the next `{}` takes.
    next_index: usize,
}

pub(super) fn call(
    state: &mut State<'_, '_>,
    pattern: &str,
    method: &str,
    call: &Call,
) -> Result<JinjaValue, Error> {
    let (positional, named) = match method {
        "format_map" => (&[][..], call.required(0, "mapping")?.clone()),
        _ => (
            &call.positional[..],
            dict(
                call.named
                    .iter()
                    .map(|(name, value)| (JinjaValue::from(name.as_str()), value.clone())),
            ),
        ),
    };
    Formatter { positional, named, next_index: 0 }.format(state, pattern, 0).map(JinjaValue::from)
}

/// Splits the text after a `{` into the field and what follows its `}`.
fn split_field(text: &str) -> Result<(&str, &str), Error> {
    let mut depth = 0;
    for (at, brace) in text.match_indices(['{', '}']) {
        depth += if brace == "{" { 1 } else { -1 };
        if depth < 0 {
            return Ok((&text[..at], &text[at + 1..]));
        }
    }
    Err(template_error("a '{' in the format string is not closed"))
}

impl Formatter<'_> {
    fn format(
        &mut self,
        state: &mut State<'_, '_>,
        pattern: &str,
        nesting: usize,
    ) -> Result<String, Error> {
        if nesting > MAX_NESTING {
            return Err(template_error("the fields of the format string are nested too deeply"));
        }
        let (mut out, mut rest) = (String::new(), pattern);
        while let Some((at, brace)) = rest.match_indices(['{', '}']).next() {
            out.push_str(&rest[..at]);
            rest = &rest[at + 1..];
            if let Some(after) = rest.strip_prefix(brace) {
                out.push_str(brace);
                rest = after;
            } else if brace == "}" {
                return Err(template_error("the format string has a single '}'"));
            } else {
                let (field, after) = split_field(rest)?;
                out.push_str(&self.format_field(state, field, nesting)?);
                limits::check_text_length(out.len())?;
                rest = after;
            }
        }
        Ok(out + rest)
    }

    /// Formats `name!conversion:specification`.
    fn format_field(
        &mut self,
        state: &mut State<'_, '_>,
        field: &str,
        nesting: usize,
    ) -> Result<String, Error> {
        let mut in_brackets = false;
        let ends_name = |c: char| {
            in_brackets = c == '[' || in_brackets && c != ']';
            !in_brackets && matches!(c, '!' | ':')
        };
        let (name, options) = field.split_at(field.find(ends_name).unwrap_or(field.len()));
        let (conversion, spec) = options.split_once(':').unwrap_or((options, ""));
        let value = match (self.lookup(name)?, conversion) {
            (value, "") => value,
            (value, "!s") => format_spec::convert(&value, 's')?.into(),
            (value, "!r") => format_spec::convert(&value, 'r')?.into(),
            (value, "!a") => format_spec::convert(&value, 'a')?.into(),
            _ => {
                return Err(template_error(format!(
                    "unknown conversion `{conversion}` in the format string"
                )));
            }
        };
        let spec = self.format(state, spec, nesting + 1)?;
        match python_type(&value) {
            _ if spec.is_empty() => text_of(&value),
            "datetime" | "date" | "time" => {
                text_of(&value.call_method(state, "strftime", &[spec.into()])?)
            }
            _ if integers::is_number(&value) => FormatSpec::parse(&spec)?.format_number(&value),
            _ => FormatSpec::parse(&spec)?.format_string(&text_of(&value)?),
        }
    }

    /// Returns the value of a name such as `0`, `user.name` or `ports[1]`.
    fn lookup(&mut self, name: &str) -> Result<JinjaValue, Error> {
        let (first, mut path) = name.split_at(name.find(['.', '[']).unwrap_or(name.len()));
        let index = if first.is_empty() { Some(self.next_index) } else { first.parse().ok() };
        self.next_index += usize::from(first.is_empty());
        let mut value = match index {
            Some(index) => self
                .positional
                .get(index)
                .cloned()
                .ok_or_else(|| template_error(format!("format() has no argument {index}")))?,
            None => self.named.get_item(&JinjaValue::from(first))?,
        };
        while !path.is_empty() {
            let key;
            (key, path) = if let Some((key, after)) =
                path.strip_prefix('[').and_then(|inside| inside.split_once(']'))
            {
                (key.parse::<usize>().map_or_else(|_| key.into(), JinjaValue::from), after)
            } else if let Some(attribute) = path.strip_prefix('.') {
                let (key, after) =
                    attribute.split_at(attribute.find(['.', '[']).unwrap_or(attribute.len()));
                (key.into(), after)
            } else {
                return Err(template_error(format!("`{name}` is not a valid field name")));
            };
            value = value.get_item(&key)?;
        }
        Ok(value)
    }
}
