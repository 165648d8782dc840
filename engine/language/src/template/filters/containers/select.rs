//! Filters that select, transform and sort list items by attribute, or by applying other filters
//! and tests.

use super::lists;
use crate::plugins::Kind;
use crate::template::before_2_19;
use crate::template::rendering::plugins;
use crate::template::rendering::take_branch;
use crate::template::values::call_arguments::{Call, ValueFilter, is_missing_else, is_undefined};
use crate::template::values::comparison;
use crate::template::values::containers::{Dict, list, pairs};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::{
    from_diagnostic, last_missing_name, record_missing_variable, template_error,
};
use crate::template::values::group::Group;
use crate::template::values::sequences::{self, items};
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, State, Value as JinjaValue};
use std::cmp::Ordering;

pub(crate) const FILTERS: &[(&str, ValueFilter)] = &[
    ("default", default),
    ("d", default),
    ("mandatory", mandatory),
    ("map", map),
    ("select", |s, c| select_items(s, c, true, false)),
    ("reject", |s, c| select_items(s, c, false, false)),
    ("selectattr", |s, c| select_items(s, c, true, true)),
    ("rejectattr", |s, c| select_items(s, c, false, true)),
    ("sort", sort),
    ("groupby", groupby),
    ("min", |_, c| min_or_max(c, Ordering::Less)),
    ("max", |_, c| min_or_max(c, Ordering::Greater)),
    ("attr", |_, c| attr(c)),
    ("ternary", ternary),
    ("extract", extract),
];

fn default(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let fallback =
        || call.arg(0, "default_value").map_or_else(|| JinjaValue::from(""), take_branch);
    if call.is_undefined() || (call.flag(1, "boolean")? && !call.value.is_true()) {
        return Ok(fallback());
    }
    Ok(call.value.clone())
}

fn mandatory(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    if call.is_undefined() {
        return match call.text(0, "msg")? {
            Some(message) => Err(template_error(message)),
            None => Err(missing_mandatory_error()),
        };
    }
    Ok(call.value.clone())
}

fn missing_mandatory_error() -> Error {
    use crate::diagnostic::{Diagnostic, Kind};
    let error = match last_missing_name() {
        Some(name) => Diagnostic::new(
            Kind::Template,
            format!("the variable `{name}` is mandatory, and not defined"),
        )
        .with_ansible_message(format!("Mandatory variable '{name}' not defined.")),
        None => Diagnostic::new(Kind::Template, "a mandatory value is not defined")
            .with_ansible_message("Mandatory variable not defined."),
    };
    from_diagnostic(error)
}

fn ternary(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    to_plain_data(&call.value)?;
    if call.value.is_none()
        && let Some(none) = call.arg(2, "none_val")
        && !none.is_none()
    {
        return Ok(take_branch(none));
    }
    let truth = match call.value.as_str() {
        Some(text) => !text.is_empty(),
        None => call.value.is_true(),
    };
    let chosen = if truth { call.arg(0, "true_val") } else { call.arg(1, "false_val") };
    chosen
        .map(take_branch)
        .ok_or_else(|| template_error("ternary needs a value for true and one for false"))
}

/// The methods of a Python dictionary. Attribute lookups in filters resolve to these if there is no
/// key with the same name.
const DICT_METHODS: [&str; 11] = [
    "clear",
    "copy",
    "fromkeys",
    "get",
    "items",
    "keys",
    "pop",
    "popitem",
    "setdefault",
    "update",
    "values",
];

/// Implements `attr`, which does not look at the keys of a dictionary.
fn attr(call: &Call) -> Result<JinjaValue, Error> {
    let name = call.required(0, "name")?;
    if call.value.downcast_object_ref::<Dict>().is_none() {
        return call.value.get_item(name);
    }
    let error = crate::diagnostic::Diagnostic::new(
        crate::diagnostic::Kind::Undefined,
        format!("the dictionary has no attribute `{name}`"),
    );
    record_missing_variable(
        "attr",
        Some(error.note("the `attr` filter does not look at keys; use `dictionary[name]`")),
    );
    Ok(JinjaValue::UNDEFINED)
}

/// Returns the value at a dotted path such as `a.b.0`, which is undefined if any part of the path
/// is.
pub(crate) fn attribute(item: &JinjaValue, path: &JinjaValue) -> Result<JinjaValue, Error> {
    attribute_or(item, path, None)
}

/// Returns the value at a dotted path. As in Jinja, `default` replaces each part that is undefined.
fn attribute_or(
    item: &JinjaValue,
    path: &JinjaValue,
    default: Option<&JinjaValue>,
) -> Result<JinjaValue, Error> {
    let step = |owner: JinjaValue, key: JinjaValue| {
        let index = key
            .as_str()
            .filter(|key| key.bytes().all(|byte| byte.is_ascii_digit()))
            .and_then(|key| key.parse::<i64>().ok());
        let mut found = JinjaValue::UNDEFINED;
        for key in index.map(JinjaValue::from).iter().chain([&key]) {
            if found.is_undefined() && !is_undefined(&owner) {
                found = owner.get_item(key)?;
            }
        }
        Ok(match default {
            _ if !is_undefined(&found) => found,
            _ if owner.kind() == ValueKind::Map
                && key.as_str().is_some_and(|key| DICT_METHODS.contains(&key)) =>
            {
                JinjaValue::from_function(|| {
                    Err::<(), _>(template_error("a method cannot be used as a value"))
                })
            }
            Some(default) => default.clone(),
            None => found,
        })
    };
    match path.as_str() {
        Some(path) => path.split('.').map(JinjaValue::from).try_fold(item.clone(), step),
        None if path.is_none() => Ok(item.clone()),
        None => step(item.clone(), to_plain_data(path).map(|_| path.clone())?),
    }
}

/// Returns the items for `map` and the selection filters, which treat any falsy value as empty.
fn items_or_empty(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    if value.kind() == ValueKind::Invalid || value.is_true() {
        items(value)
    } else {
        Ok(Vec::new())
    }
}

fn map(state: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let items = items_or_empty(&call.value)?;
    if let Some(path) = call.keyword_arg("attribute") {
        return items
            .iter()
            .map(|item| attribute_or(item, path, call.keyword_arg("default")))
            .collect::<Result<Vec<_>, _>>()
            .map(list);
    }
    let Some(name) = call.positional.first().and_then(JinjaValue::as_str) else {
        return Err(template_error("map needs the name of a filter, or `attribute`"));
    };
    let native = plugins::native_names(Kind::Filter);
    if plugins::is_user_plugin(Kind::Filter, name, native) {
        return items
            .into_iter()
            .map(|item| plugins::call(Kind::Filter, name, &call.with_input(item, 1)))
            .collect::<Result<Vec<_>, _>>()
            .map(list);
    }
    let name = plugins::builtin_name(Kind::Filter, name, native).unwrap_or_else(|| name.into());
    let mapped =
        items.into_iter().map(|item| state.apply_filter(&name, &call.to_jinja_args(item, 1)));
    mapped.collect::<Result<Vec<_>, _>>().map(list)
}

/// Returns the error for an item that lacks the attribute at `path`.
fn undefined_attribute_error(path: &JinjaValue) -> Error {
    Error::new(minijinja::ErrorKind::UndefinedError, format!("`item.{path}` is undefined"))
}

/// Implements `select`, `reject`, `selectattr` and `rejectattr`: keeps the items whose test result
/// equals `keep_if`.
fn select_items(
    state: &mut State<'_, '_>,
    call: &Call,
    keep_if: bool,
    by_attribute: bool,
) -> Result<JinjaValue, Error> {
    let skip = usize::from(by_attribute);
    let path = match by_attribute {
        true => Some(
            call.arg(0, "attribute")
                .ok_or_else(|| template_error("the attribute to select by is missing"))?,
        ),
        false => None,
    };
    let test = call.positional.get(skip);
    let native = plugins::native_names(Kind::Test);
    let mut selected = Vec::new();
    for item in items_or_empty(&call.value)? {
        let subject = path.map_or_else(|| Ok(item.clone()), |p| attribute(&item, p))?;
        let name = match test {
            None => None,
            Some(test) => {
                let name = test
                    .as_str()
                    .ok_or_else(|| template_error("the test name must be a string"))?;
                Some(name)
            }
        };
        let accepts_undefined = |test: &str| {
            matches!(test, "defined" | "undefined") || before_2_19::is_false_for_undefined(test)
        };
        // An undefined value is neither true nor false, except for an `if` without `else`.
        if is_undefined(&subject)
            && !is_missing_else(&subject)
            && !name.is_some_and(accepts_undefined)
        {
            return Err(match path {
                Some(path) => undefined_attribute_error(path),
                None => Error::new(minijinja::ErrorKind::UndefinedError, "an item is undefined"),
            });
        }
        let passes = match name {
            None => subject.is_true(),
            Some(test @ ("defined" | "undefined")) if is_missing_else(&subject) => {
                test == "undefined"
            }
            Some(name) if plugins::is_user_plugin(Kind::Test, name, native) => {
                plugins::call(Kind::Test, name, &call.with_input(subject, skip + 1))?.is_true()
            }
            Some(name) => {
                let name =
                    plugins::builtin_name(Kind::Test, name, native).unwrap_or_else(|| name.into());
                state.perform_test(&name, &call.to_jinja_args(subject, skip + 1))?
            }
        };
        if passes == keep_if {
            selected.push(item);
        }
    }
    Ok(list(selected))
}

/// Lowercases a string unless `case_sensitive` is true. Other values are unchanged.
pub(super) fn case_folded(value: JinjaValue, case_sensitive: bool) -> JinjaValue {
    match sequences::as_string(&value) {
        Some(text) if !case_sensitive => JinjaValue::from(text.to_lowercase()),
        _ => value,
    }
}

/// An item and its sort key.
struct KeyedItem {
    key: Vec<JinjaValue>,
    item: JinjaValue,
}

impl KeyedItem {
    fn order(&self, other: &KeyedItem) -> Result<Option<Ordering>, Error> {
        comparison::order_items(&self.key, &other.key)
    }
}

/// Pairs each item with its sort key: the item itself, or the comma-separated attributes in `path`.
fn with_sort_keys(
    call: &Call,
    path: Option<&JinjaValue>,
    default: Option<&JinjaValue>,
    case_sensitive: bool,
) -> Result<Vec<KeyedItem>, Error> {
    let paths: Vec<JinjaValue> = match path.and_then(JinjaValue::as_str) {
        Some(text) => text.split(',').map(|path| JinjaValue::from(path.trim())).collect(),
        None => vec![path.cloned().unwrap_or_else(|| JinjaValue::from(()))],
    };
    let part = |item: &JinjaValue, path: &JinjaValue| match attribute_or(item, path, default)? {
        found if is_undefined(&found) && !path.is_none() => Err(undefined_attribute_error(path)),
        found => Ok(case_folded(found, case_sensitive)),
    };
    let with_key = |item: JinjaValue| {
        Ok(KeyedItem {
            key: paths.iter().map(|path| part(&item, path)).collect::<Result<_, Error>>()?,
            item,
        })
    };
    items(&call.value)?.into_iter().map(with_key).collect()
}

fn sort(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let items =
        with_sort_keys(call, call.arg(2, "attribute"), None, call.flag(1, "case_sensitive")?)?;
    Ok(list(
        comparison::sort(items, call.flag(0, "reverse")?, &KeyedItem::order)?
            .into_iter()
            .map(|keyed| keyed.item),
    ))
}

/// Implements `min` (`wanted` is `Less`) and `max` (`Greater`); undefined for an empty list.
fn min_or_max(call: &Call, wanted: Ordering) -> Result<JinjaValue, Error> {
    let mut items =
        with_sort_keys(call, call.arg(1, "attribute"), None, call.flag(0, "case_sensitive")?)?
            .into_iter();
    let Some(mut best) = items.next() else {
        return Ok(lists::empty_list_undefined(
            if wanted.is_lt() { "min" } else { "max" },
            "aggregated",
        ));
    };
    for candidate in items {
        if candidate.order(&best)? == Some(wanted) {
            best = candidate;
        }
    }
    Ok(best.item)
}

fn groupby(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let path =
        call.arg(0, "attribute").ok_or_else(|| template_error("groupby needs an attribute"))?;
    let default = call.arg(1, "default");
    let items = comparison::sort(
        with_sort_keys(call, Some(path), default, call.flag(2, "case_sensitive")?)?,
        false,
        &KeyedItem::order,
    )?;
    let group = |members: &[KeyedItem]| {
        let name = attribute_or(&members[0].item, path, default)?;
        Ok(JinjaValue::from_object(Group(
            name,
            list(members.iter().map(|keyed| keyed.item.clone())),
        )))
    };
    items.chunk_by(|a, b| a.key == b.key).map(group).collect::<Result<Vec<_>, _>>().map(list)
}

fn extract(_: &mut State<'_, '_>, call: &Call) -> Result<JinjaValue, Error> {
    let container =
        call.arg(0, "container").ok_or_else(|| template_error("extract needs a container"))?;
    if is_undefined(container) {
        return Ok(JinjaValue::UNDEFINED);
    }
    let mut found = container.get_item(&call.value)?;
    if let Some(more_keys) = call.arg(1, "morekeys").filter(|m| !m.is_none()) {
        match more_keys.kind() {
            ValueKind::Seq | ValueKind::Iterable => {
                for key in more_keys.try_iter()?.checked() {
                    if is_undefined(&found) {
                        return Ok(JinjaValue::UNDEFINED);
                    }
                    found = found.get_item(&key?)?;
                }
            }
            _ if is_undefined(&found) => {}
            _ => found = found.get_item(more_keys)?,
        }
    }
    Ok(found)
}

/// Returns the pairs of a dictionary as tuples.
pub(crate) fn dict_to_tuples(value: &JinjaValue) -> Result<JinjaValue, Error> {
    Ok(list(pairs(value)?.into_iter().map(|(k, v)| JinjaValue::from(Tuple::from([k, v])))))
}
