//! Filters that pick, change and order the items of a list by their attributes, or by other filters and tests.

use super::lists;
use crate::plugins::Kind;
use crate::python::order::order;
use crate::template::rendering::plugins;
use crate::template::values::call_arguments::{Call, ValueFilter, is_undefined};
use crate::template::values::containers::{list, pairs};
use crate::template::values::convert::argument;
use crate::template::values::errors::{from_diagnostic, last_miss, refuse};
use crate::template::values::group::Group;
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, State, Value as JinjaValue};
use modules::value::Value;
use std::cmp::Ordering;

pub(crate) const FILTERS: &[(&str, ValueFilter)] = &[
    ("default", default),
    ("d", default),
    ("mandatory", mandatory),
    ("map", map),
    ("select", |s, c| filtered(s, c, true, false)),
    ("reject", |s, c| filtered(s, c, false, false)),
    ("selectattr", |s, c| filtered(s, c, true, true)),
    ("rejectattr", |s, c| filtered(s, c, false, true)),
    ("sort", sort),
    ("groupby", groupby),
    ("min", |_, c| extreme(c, Ordering::Less)),
    ("max", |_, c| extreme(c, Ordering::Greater)),
    ("attr", |_, c| c.value.get_item(c.arg(0, "name").unwrap_or(&JinjaValue::UNDEFINED))),
    ("ternary", ternary),
    ("extract", extract),
];

fn default(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let other = || call.arg(0, "default_value").cloned().unwrap_or_else(|| JinjaValue::from(""));
    if call.is_undefined() || (call.flag(1, "boolean")? && !call.value.is_true()) {
        return Ok(other());
    }
    Ok(call.value.clone())
}

fn mandatory(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    if call.is_undefined() {
        return match call.text(0, "msg")? {
            Some(message) => Err(refuse(message)),
            None => Err(missing_mandatory()),
        };
    }
    Ok(call.value.clone())
}

fn missing_mandatory() -> Error {
    use crate::diagnostic::{Diagnostic, Kind};
    let error = match last_miss() {
        Some(name) => Diagnostic::new(Kind::Template, format!("the variable `{name}` is mandatory, and not defined"))
            .said(format!("Mandatory variable '{name}' not defined.")),
        None => Diagnostic::new(Kind::Template, "a mandatory value is not defined").said("Mandatory variable not defined."),
    };
    from_diagnostic(error)
}

fn ternary(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    argument(&call.value)?;
    if call.value.is_none()
        && let Some(none) = call.arg(2, "none_val")
        && !none.is_none()
    {
        return Ok(none.clone());
    }
    let truth = match call.value.as_str() {
        Some(text) => !text.is_empty(),
        None => call.value.is_true(),
    };
    let chosen = if truth { call.arg(0, "true_val") } else { call.arg(1, "false_val") };
    chosen.cloned().ok_or_else(|| refuse("ternary needs a value for true and one for false"))
}

/// What each dictionary has by name in Python, which filters find where no key is called so.
const METHODS_OF_DICTIONARIES: [&str; 11] =
    ["clear", "copy", "fromkeys", "get", "items", "keys", "pop", "popitem", "setdefault", "update", "values"];

/// Returns the value at a dotted path such as `a.b.0`.
pub(crate) fn attribute(item: &JinjaValue, path: &JinjaValue) -> Result<JinjaValue, Error> {
    if path.is_integer() {
        return item.get_item(path);
    }
    let Some(path) = path.as_str() else { return item.get_item(path) };
    let mut at = item.clone();
    for part in path.split('.') {
        let owner = at.clone();
        at = match part.parse::<i64>() {
            Ok(i) if matches!(at.kind(), ValueKind::Seq | ValueKind::Iterable) => at.get_item(&JinjaValue::from(i))?,
            _ => at.get_item(&JinjaValue::from(part))?,
        };
        if at.is_undefined() {
            let is_method = owner.kind() == ValueKind::Map && METHODS_OF_DICTIONARIES.contains(&part);
            return Ok(if is_method { JinjaValue::from_function(|| Err::<(), _>(refuse("a method is no value"))) } else { at });
        }
    }
    Ok(at)
}

/// Returns the items of a list, the keys of a dictionary, the characters of a text.
pub(crate) fn items(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    if let Some(text) = value.as_str() {
        return Ok(text.chars().map(|c| JinjaValue::from(c.to_string())).collect());
    }
    value.try_iter()?.checked().collect()
}

fn map(state: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let items = items(&call.value)?;
    if let Some(path) = call.by_name("attribute") {
        let other = call.by_name("default");
        let found = items.iter().map(|item| {
            let found = attribute(item, path)?;
            match (is_undefined(&found), other) {
                (true, Some(other)) => Ok(other.clone()),
                (true, None) => Err(undefined_attribute(path)),
                (false, _) => Ok(found),
            }
        });
        return found.collect::<Result<Vec<_>, _>>().map(list);
    }
    let Some(name) = call.positions.first().and_then(JinjaValue::as_str) else {
        return Err(refuse("map needs the name of a filter, or `attribute`"));
    };
    let native = plugins::native_names(Kind::Filter);
    if plugins::is_of_user(Kind::Filter, name, native) {
        return items.into_iter().map(|item| plugins::call(Kind::Filter, name, &call.of(item, 1))).collect::<Result<Vec<_>, _>>().map(list);
    }
    let name = plugins::current_name(Kind::Filter, name, native);
    let name = name.rsplit('.').next().unwrap_or(&name);
    let changed = items.into_iter().map(|item| state.apply_filter(name, &call.apply_to(item, 1)));
    changed.collect::<Result<Vec<_>, _>>().map(list)
}

/// Returns the error for an item that lacks the attribute at `path`.
fn undefined_attribute(path: &JinjaValue) -> Error {
    Error::new(minijinja::ErrorKind::UndefinedError, format!("`item.{path}` is undefined"))
}

/// Implements `select`, `reject`, `selectattr` and `rejectattr`: keeps the items whose test result equals `wanted`.
fn filtered(state: &mut State<'_, '_>, call: &Call, wanted: bool, by_attribute: bool) -> Result<JinjaValue, Error> {
    let skip = usize::from(by_attribute);
    let path = match by_attribute {
        true => Some(call.arg(0, "attribute").ok_or_else(|| refuse("the attribute to select by is missing"))?),
        false => None,
    };
    let test = call.positions.get(skip);
    let native = plugins::native_names(Kind::Test);
    let mut kept = Vec::new();
    for item in items(&call.value)? {
        let looked_at = path.map_or_else(|| Ok(item.clone()), |p| attribute(&item, p))?;
        let name = match test {
            None => None,
            Some(test) => {
                let name = test.as_str().ok_or_else(|| refuse("the name of the test is not text"))?;
                Some(name)
            }
        };
        // What is not defined is neither true nor false.
        if is_undefined(&looked_at) && !matches!(name, Some("defined" | "undefined")) {
            return Err(match path {
                Some(path) => undefined_attribute(path),
                None => Error::new(minijinja::ErrorKind::UndefinedError, "an item is undefined"),
            });
        }
        let holds = match name {
            None => looked_at.is_true(),
            Some(name) if plugins::is_of_user(Kind::Test, name, native) => {
                plugins::call(Kind::Test, name, &call.of(looked_at, skip + 1))?.is_true()
            }
            Some(name) => {
                let name = plugins::current_name(Kind::Test, name, native);
                state.perform_test(name.rsplit('.').next().unwrap_or(&name), &call.apply_to(looked_at, skip + 1))?
            }
        };
        if holds == wanted {
            kept.push(item);
        }
    }
    Ok(list(kept))
}

/// Lowercases a string unless `case_sensitive`; other values stay as they are.
fn case_folded(value: Value, case_sensitive: bool) -> Value {
    match value {
        Value::Str(ref s) if !case_sensitive && value.as_big_integer().is_none() => Value::from(s.to_lowercase()),
        v => v,
    }
}

/// Pairs each item with its sort key: the item itself, or the attributes named by the `attribute` argument at position `at`.
fn keyed(call: &Call, at: usize, case_sensitive: bool) -> Result<Vec<(Vec<Value>, JinjaValue)>, Error> {
    let path = call.arg(at, "attribute").filter(|p| !p.is_none());
    let other = call.by_name("default");
    let paths: Vec<JinjaValue> = match path {
        Some(p) => match p.as_str() {
            Some(text) => text.split(',').map(|x| JinjaValue::from(x.trim())).collect(),
            None => vec![p.clone()],
        },
        None => Vec::new(),
    };
    let key = |item: &JinjaValue| -> Result<Vec<Value>, Error> {
        if paths.is_empty() {
            return Ok(vec![case_folded(argument(item)?, case_sensitive)]);
        }
        let parts = paths.iter().map(|p| {
            let found = attribute(item, p)?;
            match (is_undefined(&found), other) {
                (true, None) => Err(undefined_attribute(p)),
                (true, Some(other)) => argument(other),
                (false, _) => argument(&found),
            }
        });
        parts.map(|v| v.map(|v| case_folded(v, case_sensitive))).collect()
    };
    items(&call.value)?.into_iter().map(|item| Ok((key(&item)?, item))).collect()
}

/// Compares two sort keys element by element.
fn order_all(a: &[Value], b: &[Value]) -> Ordering {
    a.iter().zip(b).map(|(x, y)| order(x, y)).find(|o| o.is_ne()).unwrap_or(Ordering::Equal)
}

/// Refuses to order values of different kinds, as Python does.
fn comparable(items: &[(Vec<Value>, JinjaValue)]) -> Result<(), Error> {
    let kind = |v: &Value| match v.python_type() {
        "bool" | "int" | "float" => "a number",
        other => other,
    };
    let orders = |a: &Value, b: &Value| match (a, b) {
        (Value::Map(_), _) | (_, Value::Map(_)) | (Value::Null, _) | (_, Value::Null) => false,
        _ => kind(a) == kind(b),
    };
    for pair in items.windows(2) {
        for (a, b) in pair[0].0.iter().zip(&pair[1].0) {
            if !orders(a, b) {
                return Err(refuse(format!("'<' not supported between instances of '{}' and '{}'", b.python_type(), a.python_type())));
            }
        }
    }
    Ok(())
}

fn sort(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let reverse = call.flag(0, "reverse")?;
    let mut items = keyed(call, 2, call.flag(1, "case_sensitive")?)?;
    comparable(&items)?;
    items.sort_by(|(a, _), (b, _)| if reverse { order_all(b, a) } else { order_all(a, b) });
    Ok(list(items.into_iter().map(|(_, item)| item)))
}

/// Implements `min` (`wanted` is `Less`) and `max` (`Greater`); undefined for an empty list.
fn extreme(call: &Call, wanted: Ordering) -> Result<JinjaValue, Error> {
    let mut best: Option<(Vec<Value>, JinjaValue)> = None;
    let items = keyed(call, 1, call.flag(0, "case_sensitive")?)?;
    comparable(&items)?;
    for (key, item) in items {
        if best.as_ref().is_none_or(|(b, _)| order_all(&key, b) == wanted) {
            best = Some((key, item));
        }
    }
    let filter = if wanted == Ordering::Less { "min" } else { "max" };
    Ok(best.map_or_else(|| lists::nothing_of(filter, "aggregated"), |(_, item)| item))
}

fn groupby(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let path = call.arg(0, "attribute").ok_or_else(|| refuse("groupby needs an attribute"))?.clone();
    let mut items = keyed(call, 0, call.flag(2, "case_sensitive")?)?;
    comparable(&items)?;
    items.sort_by(|(a, _), (b, _)| order_all(a, b));
    let mut groups: Vec<(Vec<Value>, JinjaValue, Vec<JinjaValue>)> = Vec::new();
    for (key, item) in items {
        match groups.last_mut() {
            Some((last, _, members)) if order_all(last, &key).is_eq() => members.push(item),
            _ => {
                let found = attribute(&item, &path)?;
                let found = if is_undefined(&found) { call.arg(1, "default").cloned().unwrap_or(found) } else { found };
                groups.push((key, found, vec![item]));
            }
        }
    }
    Ok(list(groups.into_iter().map(|(_, name, members)| JinjaValue::from_object(Group(name, list(members))))))
}

fn extract(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let container = call.arg(0, "container").ok_or_else(|| refuse("extract needs a container"))?;
    if is_undefined(container) {
        return Ok(JinjaValue::UNDEFINED);
    }
    let mut found = container.get_item(&call.value)?;
    if let Some(more) = call.arg(1, "morekeys").filter(|m| !m.is_none()) {
        match more.kind() {
            ValueKind::Seq | ValueKind::Iterable => {
                for key in more.try_iter()?.checked() {
                    if is_undefined(&found) {
                        return Ok(JinjaValue::UNDEFINED);
                    }
                    found = found.get_item(&key?)?;
                }
            }
            _ if is_undefined(&found) => {}
            _ => found = found.get_item(more)?,
        }
    }
    Ok(found)
}

/// Returns the pairs of a dictionary as tuples.
pub(crate) fn tuples(value: &JinjaValue) -> Result<JinjaValue, Error> {
    Ok(list(pairs(value)?.into_iter().map(|(k, v)| JinjaValue::from(Tuple::from([k, v])))))
}
