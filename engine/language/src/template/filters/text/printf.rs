//! Formats text as Python does with `%`.

use crate::template::values::convert::text_of;
use crate::template::values::{integers, limits};
use minijinja::formatting::{FormatStyle, format};
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use num_bigint::BigInt;
use std::borrow::Cow;

/// Formats values by a pattern. Containers and null print as in Python.
pub(crate) fn percent(pattern: &str, args: &[JinjaValue]) -> Result<String, Error> {
    limits::pattern(pattern)?;
    // `%*d` takes its width from the values.
    if pattern.contains('*') {
        args.iter().filter_map(|a| usize::try_from(a.clone()).ok()).try_for_each(limits::text)?;
    }
    let (pattern, args) = with_big_integers_filled_in(pattern, args);
    let whole = pattern.ends_with('d') && pattern.matches('%').count() == 1;
    let args = args
        .iter()
        .map(|a| match a.kind() {
            ValueKind::None | ValueKind::Bool if pattern.contains("%s") => text_of(a).map(JinjaValue::from),
            ValueKind::Seq | ValueKind::Iterable => text_of(a).map(JinjaValue::from),
            ValueKind::Number if !a.is_integer() && whole && !pattern.contains("%s") => {
                integers::from_float(f64::try_from(a.clone())?).map_or_else(|| Ok(a.clone()), integers::to_jinja)
            }
            _ => Ok(a.clone()),
        })
        .collect::<Result<Vec<_>, _>>()?;
    format(FormatStyle::Printf, &pattern, &args)
}

/// Formats the integers beyond 128 bits, which MiniJinja cannot, and returns the pattern and the arguments that are left.
fn with_big_integers_filled_in<'a>(pattern: &'a str, args: &'a [JinjaValue]) -> (Cow<'a, str>, Cow<'a, [JinjaValue]>) {
    if pattern.contains('*') || args.iter().all(|arg| integers::as_big(arg).is_none()) {
        return (pattern.into(), args.into());
    }
    let (mut filled, mut left, mut args, mut rest) = (String::new(), Vec::new(), args.iter(), pattern);
    while let Some((literal, after)) = rest.split_once('%')
        && let Some(length) = after.find(|c: char| c.is_ascii_alphabetic() || c == '%')
    {
        let (options, conversion) = (&after[..length], &after[length..=length]);
        let arg = if conversion == "%" { None } else { args.next() };
        filled.push_str(literal);
        match arg.and_then(integers::as_big).and_then(|big| format_big_integer(big, options, conversion)) {
            Some(text) => filled.push_str(&text),
            None => {
                filled.extend(["%", options, conversion]);
                left.extend(arg.cloned());
            }
        }
        rest = &after[length + 1..];
    }
    left.extend(args.cloned());
    ((filled + rest).into(), left.into())
}

/// Supports a width with optional zero padding. Returns `None` for other options and for conversions that are not for integers.
fn format_big_integer(integer: &BigInt, options: &str, conversion: &str) -> Option<String> {
    let digits = match conversion {
        "d" | "i" => integer.to_string(),
        "x" => format!("{integer:x}"),
        "X" => format!("{integer:X}"),
        "o" => format!("{integer:o}"),
        _ => return None,
    };
    let width: usize = if options.is_empty() { 0 } else { options.parse().ok().filter(|_| !options.starts_with('+'))? };
    let padding = width.saturating_sub(digits.len());
    let (sign, magnitude) = digits.split_at(usize::from(digits.starts_with('-')));
    Some(if options.starts_with('0') { [sign, &"0".repeat(padding), magnitude].concat() } else { " ".repeat(padding) + &digits })
}
