//! Filters on dictionaries.

use super::select::{case_folded, dict_to_tuples};
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter};
use crate::template::values::comparison;
use crate::template::values::containers::{list, pairs};
use crate::template::values::convert::{into_plain_data, list_of, to_partial_data, to_plain_data};
use crate::template::values::errors::template_error;
use minijinja::value::Tuple;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::{Map, Value};
use std::sync::Arc;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("combine", combine),
    ("dict2items", dict2items),
    ("items2dict", items2dict),
    ("rekey_on_member", rekey_on_member),
    ("dict", dict_from_pairs),
    ("dict_kv", |v, c| Ok(Value::from(Map::from_iter([(c.required_data(0, "key")?, v.clone())])))),
];

/// The filters that receive unknown values within their input, since they do not read them.
pub(crate) const REARRANGING_FILTERS: &[&str] = &["combine", "dict2items"];

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] =
    &[("items", |_, c| dict_to_tuples(&c.value)), ("dictsort", |_, c| dictsort(c))];

fn require_dict<'v>(value: &'v Value, filter: &str) -> Result<&'v Map, Error> {
    value.as_map().ok_or_else(|| {
        template_error(format!(
            "{filter} requires a dictionary, got {} instead",
            value.python_type()
        ))
    })
}

/// Builds a dictionary from a list of pairs (`community.general.dict`).
fn dict_from_pairs(value: &Value, _: &Call) -> Result<Value, Error> {
    let pair = |item: Value| match item.as_list() {
        Some([key, value]) => Ok((key.clone(), value.clone())),
        _ => Err(template_error(format!("expected a key-value pair, got: {item}"))),
    };
    Ok(Value::from(list_of(value)?.into_iter().map(pair).collect::<Result<Map, _>>()?))
}

fn dictsort(call: &Call) -> Result<JinjaValue, Error> {
    let case_sensitive = call.flag(0, "case_sensitive")?;
    let by_value = call.text(1, "by")?.as_deref() == Some("value");
    let reverse = call.flag(2, "reverse")?;
    let mut keyed = Vec::new();
    for (key, item) in pairs(&call.value)? {
        keyed.push((
            case_folded(if by_value { item.clone() } else { key.clone() }, case_sensitive),
            key,
            item,
        ));
    }
    let keyed = comparison::sort(keyed, reverse, &|a, b| comparison::order(&a.0, &b.0))?;
    Ok(list(keyed.into_iter().map(|(_, k, v)| JinjaValue::from(Tuple::from([k, v])))))
}

fn combine(value: &Value, call: &Call) -> Result<Value, Error> {
    let recursive = call.keyword_arg("recursive").is_some_and(JinjaValue::is_true);
    let list_merge = match call.keyword_arg("list_merge").map(to_plain_data).transpose()? {
        Some(v) => v.to_string(),
        None => "replace".into(),
    };
    if call.named.iter().any(|(name, _)| !matches!(name.as_str(), "recursive" | "list_merge")) {
        return Err(template_error(
            "'recursive' and 'list_merge' are the only valid keyword arguments",
        ));
    }
    if !["replace", "keep", "append", "prepend", "append_rp", "prepend_rp"]
        .contains(&list_merge.as_str())
    {
        return Err(template_error(format!("`{list_merge}` is not a valid list merge mode")));
    }
    let others = call.positional.iter().map(to_partial_data).collect::<Result<Vec<_>, _>>()?;
    let terms = std::iter::once(value.clone()).chain(others);
    let flattened = terms.flat_map(|term| match term {
        Value::List(nested) => nested.to_vec(),
        single => vec![single],
    });
    let dicts: Vec<Value> = flattened
        .filter(|v| *v != Value::Null && !matches!(v.as_str(), Some("None" | "null")))
        .collect();
    // Merging lists compares their items, and the dictionaries themselves.
    for term in dicts.iter().filter(|term| term.as_map().is_none() || list_merge != "replace") {
        into_plain_data(term.clone())?;
    }
    let mut result = Map::default();
    for other in dicts.iter().rev() {
        let Some(base) = other.as_map() else {
            let first_non_dict = dicts.iter().find(|term| term.as_map().is_none()).unwrap_or(other);
            let names = (dicts[0].python_type(), first_non_dict.python_type());
            return Err(template_error(format!(
                "failed to combine variables, expected dicts but got a '{}' and a '{}'",
                names.0, names.1
            )));
        };
        result = merge_dicts(base, &result, recursive, &list_merge);
    }
    Ok(Value::from(result))
}

/// Merges `overlay` into a copy of `base` as the `combine` filter does; `list_merge` is its
/// `list_merge` mode.
fn merge_dicts(base: &Map, overlay: &Map, recursive: bool, list_merge: &str) -> Map {
    // Equal dictionaries are not merged, so their lists are not appended to themselves.
    if base == overlay {
        return overlay.clone();
    }
    let mut out = base.clone();
    for (key, new) in overlay {
        let value = match (out.get(key), new) {
            (Some(Value::Map(old)), Value::Map(new)) if recursive => {
                Value::from(merge_dicts(old, new, true, list_merge))
            }
            (Some(old @ Value::Unknown(_)), Value::Map(_)) if recursive => old.clone(),
            (Some(Value::List(old)), Value::List(new)) => {
                Value::list(merge_lists(old, new, list_merge))
            }
            _ => new.clone(),
        };
        out.insert(key.clone(), value);
    }
    out
}

/// Merges two lists according to a `list_merge` mode of the `combine` filter.
fn merge_lists(old: &[Value], new: &[Value], list_merge: &str) -> Vec<Value> {
    let without =
        |a: &[Value], b: &[Value]| a.iter().filter(|x| !b.contains(x)).cloned().collect::<Vec<_>>();
    match list_merge {
        "keep" => old.to_vec(),
        "append" => [old, new].concat(),
        "prepend" => [new, old].concat(),
        "append_rp" => [without(old, new), new.to_vec()].concat(),
        "prepend_rp" => [new.to_vec(), without(old, new)].concat(),
        _ => new.to_vec(),
    }
}

fn dict2items(value: &Value, call: &Call) -> Result<Value, Error> {
    let key_name = call.data(0, "key_name")?.unwrap_or_else(|| "key".into());
    let value_name = call.data(1, "value_name")?.unwrap_or_else(|| "value".into());
    let entry = |(k, v): (&Value, &Value)| {
        Value::from(Map::from_iter([
            (key_name.clone(), k.clone()),
            (value_name.clone(), v.clone()),
        ]))
    };
    Ok(Value::list(require_dict(value, "dict2items")?.iter().map(entry)))
}

fn items2dict(value: &Value, call: &Call) -> Result<Value, Error> {
    let key = call.data(0, "key_name")?.unwrap_or_else(|| "key".into());
    let item = call.data(1, "value_name")?.unwrap_or_else(|| "value".into());
    let mut out = Map::default();
    let Value::List(entries) = value else {
        return Err(template_error(format!(
            "items2dict requires a list, got {} instead",
            value.python_type()
        )));
    };
    for entry in entries.iter() {
        // A list entry is treated as a dictionary with integer keys.
        let part = |name: &Value| match (entry.as_list(), name.as_int()) {
            (Some(pair), Some(index)) => {
                usize::try_from(index).ok().and_then(|index| pair.get(index)).cloned()
            }
            _ => entry.as_map()?.get(name).cloned(),
        };
        let (Some(key), Some(value)) = (part(&key), part(&item)) else {
            return Err(template_error(match entry.as_map() {
                Some(_) => {
                    format!(
                        "items2dict requires each dictionary in the list to contain the keys '{key}' and '{item}', got {entry} instead"
                    )
                }
                None => format!(
                    "items2dict requires a list of dictionaries, got a list with {} in it",
                    entry.python_type()
                ),
            }));
        };
        out.insert(key, value);
    }
    Ok(Value::Map(Arc::new(out)))
}

fn rekey_on_member(value: &Value, call: &Call) -> Result<Value, Error> {
    let member = call.required_data(0, "key")?.to_string();
    let overwrite = match call.text(1, "duplicates")?.as_deref() {
        None | Some("error") => false,
        Some("overwrite") => true,
        Some(other) => {
            return Err(template_error(format!(
                "duplicates parameter to rekey_on_member has unknown value: {other}"
            )));
        }
    };
    let items = match value {
        Value::Map(m) => m.values().cloned().collect(),
        Value::List(l) => l.to_vec(),
        _ => return Err(template_error("Type is not a valid list, set, or dict")),
    };
    let mut out = Map::default();
    for item in items {
        if item.as_map().is_none() {
            return Err(template_error("List item is not a valid dict"));
        }
        let key = item
            .get(&member)
            .cloned()
            .ok_or_else(|| template_error(format!("Key {member} was not found in {item}")))?;
        if out.contains_key(&key) && !overwrite {
            return Err(template_error(format!("Key {key} is not unique, cannot convert to dict")));
        }
        out.insert(key, item);
    }
    Ok(Value::from(out))
}
