//! Python's methods. Those that change a list or dictionary are in `values/containers.rs`.

mod bytes;
mod format;
mod numbers;
mod strings;

use crate::template::syntax::rewrite::SLICE;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::{dict, list, pairs};
use crate::template::values::integers;
use crate::template::values::sequences::{self, tuple};
use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};

/// Calls a method; this is MiniJinja's callback for the methods that a value does not implement
/// itself.
pub(crate) fn call(
    state: &mut State<'_, '_>,
    value: &JinjaValue,
    method: &str,
    args: &[JinjaValue],
) -> Result<JinjaValue, Error> {
    if value.is_undefined() {
        return Err(value
            .get_attr(method)
            .err()
            .unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
    }
    if method == SLICE {
        return sequences::slice(value, args);
    }
    let call = Call::method(args)?;
    if let Some(text) = sequences::as_string(value) {
        return match method {
            "format" | "format_map" => format::call(state, text, method, &call),
            _ => strings::call(text, method, &call),
        };
    }
    if let Some(content) = sequences::as_bytes(value) {
        return bytes::call(content, method, &call);
    }
    match (value.kind(), method) {
        _ if integers::is_number(value) => numbers::call(value, method, &call),
        (ValueKind::Map, _) => mapping_method(value, method, &call),
        (ValueKind::Seq | ValueKind::Iterable, "index") => {
            sequences::index(&sequences::items(value)?, &call)
        }
        (ValueKind::Seq | ValueKind::Iterable, "count") => {
            sequences::count(&sequences::items(value)?, &call)
        }
        _ => Err(ErrorKind::UnknownMethod.into()),
    }
}

/// Calls a method that every mapping has, including `vars` and `hostvars`.
fn mapping_method(mapping: &JinjaValue, method: &str, call: &Call) -> Result<JinjaValue, Error> {
    let second_or_none = || call.positional.get(1).cloned().unwrap_or_else(|| JinjaValue::from(()));
    Ok(match method {
        "keys" => list(sequences::items(mapping)?),
        "values" => list(pairs(mapping)?.into_iter().map(|(_, value)| value)),
        "items" | "iteritems" => {
            list(pairs(mapping)?.into_iter().map(|(key, value)| tuple([key, value])))
        }
        "copy" => dict(pairs(mapping)?),
        "get" => Some(mapping.get_item(call.required(0, "key")?)?)
            .filter(|found| !found.is_undefined())
            .unwrap_or_else(second_or_none),
        "fromkeys" => dict(
            sequences::items(call.required(0, "iterable")?)?
                .into_iter()
                .map(|key| (key, second_or_none())),
        ),
        _ => return Err(ErrorKind::UnknownMethod.into()),
    })
}
