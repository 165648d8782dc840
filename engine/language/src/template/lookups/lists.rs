//! Lookups that only rearrange their terms.

use super::{Lookup, LookupRequest};
use crate::diagnostic::{Diagnostic, Kind};
use crate::template::filters::containers::subelements::subelements;
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::errors::{from_diagnostic, template_error};
use crate::template::values::frame::record_volatile_use;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[
    ("items", |r| Ok(flatten_once(&r.terms))),
    ("list", |r| Ok(r.terms.clone())),
    ("flattened", |r| Ok(flatten_all(&r.terms))),
    ("dict", dict),
    ("indexed_items", |r| {
        let items = flatten_once(&r.terms).into_iter().enumerate();
        Ok(items.map(|(i, v)| Value::list([Value::from(i), v])).collect())
    }),
    ("together", |r| {
        let lists: Vec<_> = r.terms.iter().map(items_or_single).collect();
        if lists.is_empty() {
            return Err(template_error("with_together requires at least one element in each list"));
        }
        let rows = lists.iter().map(Vec::len).max().unwrap_or(0);
        Ok((0..rows)
            .map(|i| Value::list(lists.iter().map(|l| l.get(i).cloned().unwrap_or_default())))
            .collect())
    }),
    ("nested", nested),
    ("cartesian", nested),
    ("subelements", |r| {
        if !(2..=3).contains(&r.terms.len()) {
            return Err(template_error("subelements lookup expects a list of two or three items"));
        }
        let (list, rest) = (&r.terms[0], &r.terms[1..]);
        let (true, Some(key)) = (matches!(list, Value::List(_) | Value::Map(_)), rest[0].as_str())
        else {
            return Err(template_error(
                "subelements lookup expects a list of two or three items, first a dict or a list, second a string pointing to the subkey",
            ));
        };
        let flags = rest.get(1);
        if flags.is_some_and(|f| f.as_map().is_none()) {
            return Err(template_error(
                "subelements lookup: the optional third item must be a dict with flags such as skip_missing",
            ));
        }
        let skip = flags.and_then(|o| o.get("skip_missing")).is_some_and(Value::truthy);
        if list.get("skipped").is_some_and(Value::truthy) {
            return Ok(Vec::new());
        }
        let path: Vec<Value> = key.split('.').map(Value::str).collect();
        let pairs = subelements(list, &path, skip)?;
        Ok(pairs
            .into_iter()
            .map(|[item, entry]| Value::list([remove_path(&item, &path), entry]))
            .collect())
    }),
    ("random_choice", |r| {
        use std::hash::{BuildHasher, Hasher};
        if r.terms.len() > 1 {
            record_volatile_use("a random value");
        }
        let random_number =
            std::collections::hash_map::RandomState::new().build_hasher().finish() as usize;
        let index =
            if are_volatile_values_constant() { 0 } else { random_number % r.terms.len().max(1) };
        Ok(r.terms.get(index).cloned().into_iter().collect())
    }),
];

/// Returns a list's items, or any other value as a single item.
fn items_or_single(value: &Value) -> Vec<Value> {
    value.as_list().map_or_else(|| vec![value.clone()], <[Value]>::to_vec)
}

/// Flattens the terms by one level.
fn flatten_once(terms: &[Value]) -> Vec<Value> {
    terms.iter().flat_map(items_or_single).collect()
}

/// Flattens the terms at every depth, dropping nulls and the strings `None` and `null`.
fn flatten_all(terms: &[Value]) -> Vec<Value> {
    let mut out = Vec::new();
    for term in terms {
        match term {
            Value::List(l) => out.extend(flatten_all(l)),
            Value::Null => {}
            Value::Str(s) if matches!(s.as_ref(), "None" | "null") => {}
            other => out.push(other.clone()),
        }
    }
    out
}

fn dict(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut out = Vec::new();
    for term in request.terms.iter().flat_map(items_or_single) {
        let map = term.as_map().ok_or_else(|| {
            let error = Diagnostic::new(
                Kind::Template,
                format!("the dict lookup needs a dictionary, not {}", term.type_name()),
            );
            from_diagnostic(error.with_ansible_message(format!(
                "the 'dict' lookup plugin expects a dictionary, got '{term}'"
            )))
        })?;
        out.extend(map.iter().map(|(k, v)| Value::map([("key", k.clone()), ("value", v.clone())])));
    }
    Ok(out)
}

fn nested(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut rows: Vec<Vec<Value>> = vec![Vec::new()];
    for items in request.terms.iter().map(items_or_single) {
        crate::template::values::limits::check_container_count(
            rows.len().saturating_mul(items.len()),
        )?;
        rows = rows
            .iter()
            .flat_map(|row| {
                items.iter().map(|x| row.iter().cloned().chain(items_or_single(x)).collect())
            })
            .collect();
    }
    Ok(if request.terms.is_empty() {
        Vec::new()
    } else {
        rows.into_iter().map(Value::list).collect()
    })
}

/// Returns a copy of an item with the value at `path` removed.
fn remove_path(item: &Value, path: &[Value]) -> Value {
    let (Some(map), Some((key, rest))) = (item.as_map(), path.split_first()) else {
        return item.clone();
    };
    let mut remaining = map.clone();
    match remaining.get(key).filter(|_| !rest.is_empty()).map(|inner| remove_path(inner, rest)) {
        Some(inner) => drop(remaining.insert(key.clone(), inner)),
        None => drop(remaining.shift_remove(key)),
    }
    remaining.into()
}
