//! The positional and keyword arguments of filters, tests and functions.

use super::convert::{text_of, to_plain_data};
use super::errors::template_error;
use super::undefined::{ChainableUndefined, MissingElse};
use super::unicode;
use minijinja::value::{Kwargs, Rest, ValueOrKwargs, from_args};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use protocol::value::Value;

/// The arguments of a filter, test or function call. A filter's input is not one of the positional
/// arguments.
#[derive(Debug, Default)]
pub(crate) struct Call {
    /// The input before the `|` or `is`. Undefined for functions.
    pub(crate) value: JinjaValue,
    /// The positional arguments.
    pub(crate) positional: Vec<JinjaValue>,
    /// The keyword arguments.
    pub(crate) named: Vec<(String, JinjaValue)>,
}

impl Call {
    /// Splits a function's raw arguments into positional and keyword ones.
    pub(crate) fn function(args: Rest<ValueOrKwargs>) -> Result<Call, Error> {
        let mut call = Call::default();
        for arg in args.0 {
            let arg = arg.into_value();
            if !arg.is_kwargs() {
                call.positional.push(arg);
                continue;
            }
            let named = Kwargs::try_from(arg)?;
            for name in named.args() {
                call.named.push((name.to_owned(), named.peek(name)?));
            }
        }
        Ok(call)
    }

    /// Splits the arguments of a method or macro into positional and keyword ones.
    pub(crate) fn method(args: &[JinjaValue]) -> Result<Call, Error> {
        Call::function(from_args::<(Rest<ValueOrKwargs>,)>(args)?.0)
    }

    /// Fails if there are more positional arguments than `count`, or keyword arguments other than
    /// `names`.
    pub(crate) fn check_arity(&self, count: usize, names: &[&str]) -> Result<(), Error> {
        match self.named.iter().find(|(name, _)| !names.contains(&name.as_str())) {
            Some((name, _)) => Err(template_error(format!("unexpected keyword argument '{name}'"))),
            None if self.positional.len() > count => Err(ErrorKind::TooManyArguments.into()),
            None => Ok(()),
        }
    }

    /// Returns a required argument.
    pub(crate) fn required(&self, position: usize, name: &str) -> Result<&JinjaValue, Error> {
        self.arg(position, name)
            .ok_or_else(|| template_error(format!("the argument `{name}` is missing")))
    }

    /// Returns a required argument as a string.
    pub(crate) fn required_text(&self, position: usize, name: &str) -> Result<String, Error> {
        self.text(position, name)?
            .ok_or_else(|| template_error(format!("the argument `{name}` must be a string")))
    }

    /// Returns an argument that is a size; a negative size is zero.
    pub(crate) fn size(&self, position: usize, name: &str) -> Result<Option<usize>, Error> {
        Ok(self.int(position, name)?.map(|size| usize::try_from(size).unwrap_or(0)))
    }

    /// Returns an argument that limits a count; a negative limit is no limit.
    pub(crate) fn limit(&self, position: usize, name: &str) -> Result<Option<usize>, Error> {
        Ok(self.int(position, name)?.and_then(|limit| usize::try_from(limit).ok()))
    }

    /// Splits the raw arguments of a filter or test into its input value, positional and keyword
    /// ones.
    pub(crate) fn filter(args: Rest<ValueOrKwargs>) -> Result<Call, Error> {
        let mut call = Call::function(args)?;
        if !call.positional.is_empty() {
            call.value = call.positional.remove(0);
        }
        Ok(call)
    }

    /// Splits the arguments as `filter` does, but takes the result of an inline `if` without `else`
    /// as an empty string.
    pub(crate) fn filter_with_empty_else(args: Rest<ValueOrKwargs>) -> Result<Call, Error> {
        let mut call = Call::filter(args)?;
        if is_missing_else(&call.value) {
            call.value = JinjaValue::from("");
        }
        Ok(call)
    }

    /// Returns MiniJinja's argument list for calling a filter or test on `value` with these
    /// arguments, omitting the first `skip` positional ones.
    pub(crate) fn to_jinja_args(&self, value: JinjaValue, skip: usize) -> Vec<JinjaValue> {
        let mut args = vec![value];
        args.extend(self.positional.iter().skip(skip).cloned());
        if !self.named.is_empty() {
            args.push(
                Kwargs::from_iter(self.named.iter().map(|(k, v)| (k.clone(), v.clone()))).into(),
            );
        }
        args
    }

    /// Returns a call on `value` with these arguments, omitting the first `skip` positional ones.
    pub(crate) fn with_input(&self, value: JinjaValue, skip: usize) -> Call {
        Call {
            value,
            positional: self.positional.iter().skip(skip).cloned().collect(),
            named: self.named.clone(),
        }
    }

    /// Returns true if the value is undefined.
    pub(crate) fn is_undefined(&self) -> bool {
        is_undefined(&self.value)
    }

    /// Returns an argument, by position or name.
    pub(crate) fn arg(&self, position: usize, name: &str) -> Option<&JinjaValue> {
        self.positional.get(position).or_else(|| self.keyword_arg(name))
    }

    /// Returns a keyword argument.
    pub(crate) fn keyword_arg(&self, name: &str) -> Option<&JinjaValue> {
        self.named.iter().find(|(n, _)| n == name).map(|(_, v)| v)
    }

    /// Returns an argument as data.
    pub(crate) fn data(&self, position: usize, name: &str) -> Result<Option<Value>, Error> {
        self.arg(position, name).map(to_plain_data).transpose()
    }

    /// Returns a required argument as data.
    pub(crate) fn required_data(&self, position: usize, name: &str) -> Result<Value, Error> {
        self.data(position, name)?
            .ok_or_else(|| template_error(format!("the argument `{name}` is missing")))
    }

    /// Returns an argument as a string, treating null as absent.
    pub(crate) fn text(&self, position: usize, name: &str) -> Result<Option<String>, Error> {
        match self.arg(position, name) {
            Some(v) if !v.is_none() => {
                to_plain_data(v)?;
                text_of(v).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Returns an argument as an integer, treating null as absent.
    pub(crate) fn int(&self, position: usize, name: &str) -> Result<Option<i64>, Error> {
        Ok(match self.data(position, name)? {
            None | Some(Value::Null) => None,
            Some(v) => Some(to_int(&v).ok_or_else(|| {
                template_error(format!("the argument `{name}` is not a number: {v}"))
            })?),
        })
    }

    /// Returns an argument's truthiness; false if it is not given.
    pub(crate) fn flag(&self, position: usize, name: &str) -> Result<bool, Error> {
        Ok(self.flag_or_none(position, name)?.unwrap_or(false))
    }

    /// Returns an argument's truthiness, or `None` if it is absent.
    pub(crate) fn flag_or_none(&self, position: usize, name: &str) -> Result<Option<bool>, Error> {
        Ok(self.data(position, name)?.map(|v| v.truthy()))
    }

    /// Returns every positional argument as data.
    pub(crate) fn positional_data(&self) -> Result<Vec<Value>, Error> {
        self.positional.iter().map(to_plain_data).collect()
    }
}

/// Returns true for any kind of undefined value, including an undefined chain.
pub(crate) fn is_undefined(value: &JinjaValue) -> bool {
    value.is_undefined()
        || value.downcast_object_ref::<ChainableUndefined>().is_some()
        || is_missing_else(value)
}

/// Returns true if a value is the result of a false inline `if` without `else`.
pub(crate) fn is_missing_else(value: &JinjaValue) -> bool {
    value.downcast_object_ref::<MissingElse>().is_some()
}

/// Converts a number, boolean or string to an integer.
pub(crate) fn to_int(value: &Value) -> Option<i64> {
    match value {
        Value::Int(i) => Some(*i),
        Value::Bool(b) => Some((*b).into()),
        Value::Float(f) => num_traits::ToPrimitive::to_i64(f),
        Value::Str(s) => s.trim().parse().ok(),
        _ => None,
    }
}

/// Converts a number, boolean or numeric string to `f64`; `None` for anything else.
pub(crate) fn to_float(value: &Value) -> Option<f64> {
    match value {
        Value::Int(i) => Some(*i as f64),
        Value::BigInt(digits) => digits.parse().ok(),
        Value::Bool(b) => Some(f64::from(u8::from(*b))),
        Value::Float(f) => Some(*f),
        Value::Str(s) => parse_float(s),
        _ => None,
    }
}

/// Parses a string as Python's `float` does.
fn parse_float(text: &str) -> Option<f64> {
    let text = unicode::ascii_digits(text.trim());
    let is_digit = |c: char| c.is_ascii_digit();
    let separates_digits = |(at, _): (usize, &str)| {
        text[..at].ends_with(is_digit) && text[at + 1..].starts_with(is_digit)
    };
    text.match_indices('_').all(separates_digits).then(|| text.replace('_', "").parse().ok())?
}

/// A filter that operates on plain data.
pub(crate) type DataFilter = fn(&Value, &Call) -> Result<Value, Error>;

/// A filter that passes template values through unconverted, or calls other filters and tests.
pub(crate) type ValueFilter = fn(&mut State<'_, '_>, &Call) -> Result<JinjaValue, Error>;
