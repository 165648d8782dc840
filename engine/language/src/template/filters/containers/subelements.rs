//! Pairs each list item with the entries of a nested list.

use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

/// Pairs each item with each entry of the nested list at `path`.
pub(crate) fn subelements(
    value: &Value,
    path: &[Value],
    skip_missing: bool,
) -> Result<Vec<[Value; 2]>, Error> {
    let items: Vec<Value> = match value {
        Value::Map(m) => m.values().cloned().collect(),
        Value::List(l) => l.to_vec(),
        _ => return Err(template_error("obj must be a list of dicts or a nested dict")),
    };
    let mut out = Vec::new();
    for item in items {
        if item.get("skipped").is_some_and(Value::truthy) {
            continue;
        }
        match sublist(&item, path, skip_missing)? {
            Ok(entries) => out.extend(entries.iter().map(|sub| [item.clone(), sub.clone()])),
            Err(_) if skip_missing => {}
            Err(key) => {
                return Err(template_error(format!(
                    "could not find '{key}' key in iterated item '{item}' (skip_missing leaves such items out)"
                )));
            }
        }
    }
    Ok(out)
}

/// Returns true if unknown values in the items decide neither which nested lists exist nor how long
/// they are.
pub(crate) fn has_known_lists(value: &Value, path: &[Value]) -> bool {
    let is_known = |item: &Value| {
        let mut levels = std::iter::successors(Some((item, path)), |(current, path)| {
            let (key, rest) = path.split_first()?;
            Some((current.as_map()?.get(key)?, rest))
        });
        item.get("skipped").is_none()
            && levels.all(|(level, _)| !matches!(level, Value::Unknown(_)))
    };
    match value {
        Value::Map(items) => items.values().all(is_known),
        _ => value.as_list().is_some_and(|items| items.iter().all(is_known)),
    }
}

/// Returns the list at a path in a dictionary, or the first key of the path that is missing.
fn sublist<'v, 'p>(
    item: &'v Value,
    path: &'p [Value],
    skip_missing: bool,
) -> Result<Result<&'v [Value], &'p Value>, Error> {
    let mut current = item;
    for key in path {
        if matches!(current, Value::Unknown(_)) {
            break;
        }
        let Some(map) = current.as_map() else {
            if skip_missing {
                return Ok(Err(key));
            }
            return Err(template_error(format!(
                "the key {key} should point to a dictionary, got '{current}'"
            )));
        };
        match map.get(key) {
            Some(found) => current = found.reveal(),
            None => return Ok(Err(key)),
        }
    }
    if matches!(current, Value::Unknown(_)) {
        // In a plan, a single unknown entry represents the whole list.
        return Ok(Ok(std::slice::from_ref(current)));
    }
    let key = path.last().map(ToString::to_string).unwrap_or_default();
    current.as_list().map(Ok).ok_or_else(|| {
        template_error(format!("the key {key} should point to a list, got '{current}'"))
    })
}
