//! The argument types, parsed with Ansible's coercions.

use super::{ArgumentType, FromValue, path_expansion};
use crate::byte_text;
use crate::home::expand_home_with;
use crate::name_service::{self, Key};
use crate::value::{Map, Value};
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

/// Builds the message "must be a KIND, not VALUE" for a value of the wrong type.
fn type_mismatch(kind: &str, value: &Value) -> String {
    let display_value = match value {
        Value::Str(s) if s.len() <= 60 => format!("{s:?}"),
        Value::Int(_)
        | Value::BigInt(_)
        | Value::Float(_)
        | Value::Bool(_)
        | Value::Temporal(_) => value.to_string(),
        v => format!("a {}", v.type_name()),
    };
    format!("must be a {kind}, not {display_value}")
}

impl FromValue for String {
    const KIND: ArgumentType = ArgumentType::of("string");

    fn from_value(value: &Value) -> Result<Self, String> {
        match value.reveal() {
            Value::Str(s) => Ok(s.to_string()),
            Value::Int(_)
            | Value::BigInt(_)
            | Value::Float(_)
            | Value::Bool(_)
            | Value::Temporal(_) => Ok(value.reveal().to_string()),
            // Ansible also converts containers to strings, and its users expect Python's format.
            v @ (Value::List(_) | Value::Map(_)) => Ok(v.to_string()),
            v => Err(type_mismatch("string", v)),
        }
    }
    fn blank() -> Self {
        String::new()
    }
}

/// A path. As in Ansible's `path` type, `~` expands to the user's home and `$NAME` to an
/// environment variable.
impl FromValue for PathBuf {
    const KIND: ArgumentType = ArgumentType::of("path");

    fn from_value(value: &Value) -> Result<Self, String> {
        let text = String::from_value(value).map_err(|_| type_mismatch("path", value.reveal()))?;
        if text.is_empty() {
            return Err("must be a path, not empty".into());
        }
        let path = expand_path(&text, path_expansion::variable, path_expansion::home);
        // A non-UTF-8 name comes from a result such as that of `find`. Restore its original bytes.
        Ok(PathBuf::from(OsString::from_vec(byte_text::to_raw_bytes(&path))))
    }
    fn blank() -> Self {
        PathBuf::new()
    }
}

/// An argument type whose strings can be expanded like paths.
pub trait ExpandPaths {
    /// Expands `~`, `~USER`, `$NAME` and `${NAME}`.
    fn expand_paths(&mut self);
}

impl ExpandPaths for String {
    fn expand_paths(&mut self) {
        *self = expand_path(self, path_expansion::variable, path_expansion::home);
    }
}

impl<T: ExpandPaths> ExpandPaths for Option<T> {
    fn expand_paths(&mut self) {
        self.iter_mut().for_each(T::expand_paths);
    }
}

impl<T: ExpandPaths> ExpandPaths for Vec<T> {
    fn expand_paths(&mut self) {
        self.iter_mut().for_each(T::expand_paths);
    }
}

/// Returns a user's home directory.
pub fn home_of(user: &str) -> Option<String> {
    name_service::user(Key::Name(user)).map(|user| user.home)
}

/// Expands `~`, `~USER`, `$NAME` and `${NAME}` in a path, using the given lookups.
fn expand_path(
    text: &str,
    variable: impl Fn(&str) -> Option<String>,
    home_of: impl Fn(&str) -> Option<String>,
) -> String {
    let text =
        expand_home_with(
            text,
            |user| if user.is_empty() { variable("HOME") } else { home_of(user) },
        );
    let mut out = String::with_capacity(text.len());
    let mut rest = &*text;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        let (name, length) = match after.strip_prefix('{').and_then(|inner| inner.split_once('}')) {
            Some((name, _)) => (name, name.len() + 2),
            None => {
                let end = after
                    .find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                    .unwrap_or(after.len());
                (&after[..end], end)
            }
        };
        // As in Python, a variable that is not set stays as written.
        match variable(name).filter(|_| !name.is_empty()) {
            Some(found) => out.push_str(&found),
            None => out.push_str(&rest[at..at + 1 + length]),
        }
        rest = &after[length..];
    }
    out + rest
}

/// A required string that may be null, for example if a lookup found nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NullableString(Option<String>);

impl NullableString {
    /// Returns true if the task specified `null`.
    pub fn is_null(&self) -> bool {
        self.0.is_none()
    }
}

/// The string; empty for null.
impl std::ops::Deref for NullableString {
    type Target = str;
    fn deref(&self) -> &str {
        self.0.as_deref().unwrap_or_default()
    }
}

impl FromValue for NullableString {
    const KIND: ArgumentType = String::KIND;

    fn from_value(value: &Value) -> Result<Self, String> {
        String::from_value(value).map(|text| NullableString(Some(text)))
    }
    fn from_null() -> Result<Self, String> {
        Ok(NullableString(None))
    }
    fn blank() -> Self {
        NullableString(None)
    }
}

impl FromValue for bool {
    const KIND: ArgumentType = ArgumentType::of("boolean");

    fn from_value(value: &Value) -> Result<Self, String> {
        let v = value.reveal();
        match v {
            Value::Bool(b) => return Ok(*b),
            Value::Int(0) => return Ok(false),
            Value::Int(1) => return Ok(true),
            Value::Float(f) if *f == 0.0 => return Ok(false),
            Value::Float(f) if *f == 1.0 => return Ok(true),
            Value::Str(s) => match s.trim().to_ascii_lowercase().as_str() {
                "y" | "yes" | "on" | "1" | "true" | "t" | "1.0" => return Ok(true),
                "n" | "no" | "off" | "0" | "false" | "f" | "0.0" => return Ok(false),
                _ => {}
            },
            _ => {}
        }
        Err(type_mismatch("boolean", v))
    }
    fn blank() -> Self {
        false
    }
}

impl FromValue for i64 {
    const KIND: ArgumentType = ArgumentType::of("integer");

    fn from_value(value: &Value) -> Result<Self, String> {
        let v = value.reveal();
        match v {
            Value::Int(i) => Some(*i),
            Value::Bool(b) => Some(i64::from(*b)),
            Value::Float(f) if f.fract() == 0.0 && f.abs() < 9e15 => Some(*f as i64),
            Value::Str(s) => s.trim().parse().ok(),
            _ => None,
        }
        .ok_or_else(|| type_mismatch("whole number", v))
    }
    fn blank() -> Self {
        0
    }
}

impl FromValue for u64 {
    const KIND: ArgumentType = ArgumentType::of("integer");

    fn from_value(value: &Value) -> Result<Self, String> {
        u64::try_from(i64::from_value(value)?)
            .map_err(|_| type_mismatch("whole number of at least 0", value.reveal()))
    }
    fn blank() -> Self {
        0
    }
}

impl FromValue for u16 {
    const KIND: ArgumentType = ArgumentType::of("integer");

    fn from_value(value: &Value) -> Result<Self, String> {
        u16::try_from(i64::from_value(value)?)
            .map_err(|_| type_mismatch("whole number from 0 to 65535", value.reveal()))
    }
    fn blank() -> Self {
        0
    }
}

impl FromValue for f64 {
    const KIND: ArgumentType = ArgumentType::of("number");

    fn from_value(value: &Value) -> Result<Self, String> {
        let v = value.reveal();
        match v {
            Value::Float(f) => Some(*f),
            Value::Int(i) => Some(*i as f64),
            Value::BigInt(digits) => digits.parse().ok(),
            Value::Str(s) => s.trim().parse().ok(),
            _ => None,
        }
        .ok_or_else(|| type_mismatch("number", v))
    }
    fn blank() -> Self {
        0.0
    }
}

impl FromValue for Value {
    const KIND: ArgumentType = ArgumentType::of("any");

    fn from_value(value: &Value) -> Result<Self, String> {
        Ok(value.clone())
    }
    fn blank() -> Self {
        Value::Null
    }
}

impl FromValue for Map {
    const KIND: ArgumentType = ArgumentType::of("dictionary");

    fn from_value(value: &Value) -> Result<Self, String> {
        value.as_map().cloned().ok_or_else(|| type_mismatch("dictionary", value.reveal()))
    }
    fn blank() -> Self {
        Map::default()
    }
}

impl<T: FromValue> FromValue for Option<T> {
    const KIND: ArgumentType = T::KIND;
    const OPTIONAL: bool = true;
    const CHOICES: &'static [&'static str] = T::CHOICES;

    fn from_value(value: &Value) -> Result<Self, String> {
        T::from_value(value).map(Some)
    }
    fn blank() -> Self {
        None
    }
}

/// A list. As in Ansible, a single scalar is a list of one, and a string is split at commas.
impl<T: FromValue> FromValue for Vec<T> {
    const KIND: ArgumentType = T::KIND.into_list();
    const CHOICES: &'static [&'static str] = T::CHOICES;

    fn from_value(value: &Value) -> Result<Self, String> {
        coerce_list(value, T::from_value)
    }
    /// Null is an empty list, so there is nothing to do.
    fn from_null() -> Result<Self, String> {
        Ok(Vec::new())
    }
    fn blank() -> Self {
        Vec::new()
    }
}

/// Converts a value to a list by applying `convert` to each item. As in Ansible, a string is split
/// at commas and another value is a list of one.
pub(super) fn coerce_list<T>(
    value: &Value,
    convert: impl Fn(&Value) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    match value.reveal() {
        Value::List(l) => l.iter().map(convert).collect(),
        Value::Str(s) if s.is_empty() => Ok(Vec::new()),
        Value::Str(s) => s.split(',').map(|part| convert(&Value::str(part.trim()))).collect(),
        v => Ok(vec![convert(v)?]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expands_paths() {
        let variable = |name: &str| match name {
            "HOME" => Some("/home/me".to_string()),
            "X" => Some("x".to_string()),
            _ => None,
        };
        let home_of = |name: &str| (name == "you").then(|| "/srv/you".to_string());
        for (text, expected) in [
            ("~", "/home/me"),
            ("~/a", "/home/me/a"),
            ("~you/a", "/srv/you/a"),
            ("~you", "/srv/you"),
            ("~nobody-knows/a", "~nobody-knows/a"),
            ("/a~", "/a~"),
            ("/$X/${X}y/$NO/${NO}/$", "/x/xy/$NO/${NO}/$"),
        ] {
            assert_eq!(expand_path(text, variable, home_of), expected);
        }
    }
}
