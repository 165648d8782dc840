//! Formats text as Python does with `%`.

use super::format_spec::{self, FormatSpec, take_one_of, take_size};
use crate::template::values::convert::{python_type, to_plain_data};
use crate::template::values::errors::template_error;
use crate::template::values::{integers, limits, sequences};
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};

struct Arguments<'a> {
    remaining: std::slice::Iter<'a, JinjaValue>,
    /// The sole argument, if it is a mapping or sequence. Python allows such an argument to go
    /// unused.
    container: Option<&'a JinjaValue>,
}

impl Arguments<'_> {
    fn next(&mut self) -> Result<JinjaValue, Error> {
        self.remaining
            .next()
            .cloned()
            .ok_or_else(|| template_error("not enough arguments for format string"))
    }

    fn by_key(&self, key: &str) -> Result<JinjaValue, Error> {
        let mapping = self.container.filter(|container| container.kind() == ValueKind::Map);
        mapping
            .ok_or_else(|| template_error("format requires a mapping"))?
            .get_item(&JinjaValue::from(key))
    }

    /// Reads a width or precision, which `*` takes from the arguments. Returns whether it is
    /// negative, and its magnitude.
    fn read_width_or_precision(&mut self, rest: &mut &str) -> Result<(bool, usize), Error> {
        if take_one_of(rest, "*").is_none() {
            return Ok((false, take_size(rest)?));
        }
        let size = sequences::slice_bound(Some(&self.next()?))?
            .ok_or_else(|| template_error("`*` in a format string needs an integer"))?;
        Ok((size < 0, usize::try_from(size.unsigned_abs()).unwrap_or(usize::MAX)))
    }
}

/// Implements `pattern % args`.
pub(crate) fn percent_format(pattern: &str, args: &[JinjaValue]) -> Result<String, Error> {
    let container = args
        .first()
        .filter(|only| args.len() == 1 && matches!(only.kind(), ValueKind::Map | ValueKind::Seq));
    let mut arguments = Arguments { remaining: args.iter(), container };
    let (mut out, mut rest) = (String::new(), pattern);
    while let Some((literal, after)) = rest.split_once('%') {
        out.push_str(literal);
        rest = after;
        match take_one_of(&mut rest, "%") {
            Some(percent) => out.push(percent),
            None => out.push_str(&format_field(&mut rest, &mut arguments)?),
        }
        limits::check_text_length(out.len())?;
    }
    if arguments.remaining.len() > 0 && container.is_none() {
        return Err(template_error("not all arguments converted during string formatting"));
    }
    Ok(out + rest)
}

/// Removes the field that follows a `%` from `rest`, and formats its argument.
fn format_field(rest: &mut &str, arguments: &mut Arguments<'_>) -> Result<String, Error> {
    let mut keyed = None;
    if let Some((key, after)) = rest.strip_prefix('(').and_then(|inside| inside.split_once(')')) {
        keyed = Some(arguments.by_key(key)?);
        *rest = after;
    }
    let flags: String = std::iter::from_fn(|| take_one_of(rest, "-+ #0")).collect();
    let (is_negative, width) = arguments.read_width_or_precision(rest)?;
    let precision = take_one_of(rest, ".")
        .map(|_| arguments.read_width_or_precision(rest))
        .transpose()?
        .map(|(is_negative, size)| if is_negative { 0 } else { size });
    take_one_of(rest, "hlL");
    let kind = take_one_of(rest, "diouxXeEfFgGcrsa").ok_or_else(|| {
        template_error("the format string has an incomplete or unsupported `%` field")
    })?;
    let value = keyed.map_or_else(|| arguments.next(), Ok)?;
    let is_left_aligned = is_negative || flags.contains('-');
    let text_spec = FormatSpec {
        align: Some(if is_left_aligned { '<' } else { '>' }),
        width,
        precision,
        ..FormatSpec::default()
    };
    let zero_padded = flags.contains('0') && !is_left_aligned;
    let number_spec = FormatSpec {
        align: text_spec.align.filter(|_| !zero_padded),
        positive_sign: ["+", " "].into_iter().find(|sign| flags.contains(sign)).unwrap_or(""),
        alternate: flags.contains('#'),
        zero_padded,
        format_code: Some(kind),
        ..text_spec
    };
    match kind {
        's' | 'r' | 'a' => text_spec.format_string(&format_spec::convert(&value, kind)?),
        'c' if let Some(character) = value.as_str().filter(|text| text.chars().count() == 1) => {
            text_spec.format_string(character)
        }
        'd' | 'i' | 'u' if python_type(&value) == "float" => {
            let whole = integers::from_float(f64::try_from(value)?)
                .ok_or_else(|| template_error("cannot convert this float to an integer"))?;
            number_spec.format_integer(&whole)
        }
        _ if integers::is_number(&value) => number_spec.format_number(&value),
        _ => {
            to_plain_data(&value)?;
            Err(template_error(format!(
                "%{kind} format: a number is required, not {}",
                python_type(&value)
            )))
        }
    }
}
