//! Filters that treat lists as sets, keeping the order of first occurrence.

use super::select::{attribute, case_folded};
use crate::template::values::call_arguments::{Call, ValueFilter};
use crate::template::values::containers::{is_hashable, list};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use crate::template::values::sequences;
use indexmap::IndexMap;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[
    ("unique", |_, c| unique(c)),
    ("difference", |_, c| set_operation(c, |in_first, in_second| in_first && !in_second)),
    ("intersect", |_, c| set_operation(c, |in_first, in_second| in_first && in_second)),
    ("union", |_, c| set_operation(c, |_, _| true)),
    ("symmetric_difference", |_, c| set_operation(c, |in_first, in_second| in_first != in_second)),
];

/// Items, keyed by the value used to compare them.
type Set = IndexMap<Value, JinjaValue>;

fn items(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    if value.is_undefined() || value.is_none() {
        to_plain_data(value)?;
        return Err(template_error("'NoneType' object is not iterable"));
    }
    sequences::items(value)
}

/// Keeps the first item for each distinct `key`, in order.
fn distinct(
    items: Vec<JinjaValue>,
    key: impl Fn(&JinjaValue) -> Result<Value, Error>,
) -> Result<Set, Error> {
    let mut set = Set::new();
    for item in items {
        set.entry(key(&item)?).or_insert(item);
    }
    Ok(set)
}

/// Returns the items of the input and the argument that `keep` accepts. `keep` receives whether
/// each of the two lists contains the item.
fn set_operation(call: &Call, keep: fn(bool, bool) -> bool) -> Result<JinjaValue, Error> {
    let (first, second) = (
        distinct(items(&call.value)?, to_plain_data)?,
        distinct(items(call.required(0, "b")?)?, to_plain_data)?,
    );
    let from_first = first.iter().filter(|(key, _)| keep(true, second.contains_key(*key)));
    let from_second =
        second.iter().filter(|(key, _)| !first.contains_key(*key) && keep(false, true));
    Ok(list(from_first.chain(from_second).map(|(_, item)| item.clone())))
}

fn unique(call: &Call) -> Result<JinjaValue, Error> {
    let items = items(&call.value)?;
    let path = call.arg(1, "attribute").filter(|path| !path.is_none());
    // Ansible compares exactly if Jinja cannot hash an item.
    let must_be_exact = path.is_none() && !items.iter().all(is_hashable);
    if must_be_exact && matches!(call.data(0, "case_sensitive")?, Some(Value::Bool(false))) {
        // Playbooks match on "cannot fall back".
        return Err(template_error(
            "`unique` compares lists and dictionaries exactly, and cannot fall back to that with `case_sensitive=false`",
        ));
    }
    let case_sensitive = must_be_exact || call.flag(0, "case_sensitive")?;
    let key = |item: &JinjaValue| {
        to_plain_data(&case_folded(
            path.map_or_else(|| Ok(item.clone()), |path| attribute(item, path))?,
            case_sensitive,
        ))
    };
    Ok(list(distinct(items, key)?.into_values()))
}
