//! Filters from `ansible.utils` and `community.general` that work on keys, data paths and multiple
//! lists.

use crate::template::filters::text::versions;
use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::convert::list_of;
use crate::template::values::errors::template_error;
use formats::python_regex::{Flags, Pattern};
use minijinja::Error;
use protocol::value::{Map, Value};

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("keep_keys", |v, c| KeyMatcher::from_call(c)?.keep_keys(v).map(Option::unwrap_or_default)),
    ("remove_keys", |v, c| KeyMatcher::from_call(c)?.remove_keys(v)),
    ("replace_keys", |v, c| KeyReplacements::from_call(c)?.replace_keys(v)),
    ("community.general.keep_keys", |v, c| select_top_level_keys(v, c, true)),
    ("community.general.remove_keys", |v, c| select_top_level_keys(v, c, false)),
    ("community.general.replace_keys", |v, c| {
        let replacements = KeyReplacements::from_call(c)?;
        map_top_level_keys(v, |key| replacements.new_key(key).map(Some))
    }),
    ("to_paths", |v, c| {
        let mut out = Map::default();
        collect_leaves(v, c.text(0, "prepend")?.unwrap_or_default(), &mut out);
        Ok(Value::from(out))
    }),
    ("get_path", |v, c| get_path(v, &c.required_data(0, "path")?.to_string())),
    ("lists_union", |v, c| combine_lists(v, c, |a, b| a.iter().chain(b).cloned().collect())),
    ("lists_intersect", |v, c| {
        combine_lists(v, c, |a, b| a.iter().filter(|x| b.contains(x)).cloned().collect())
    }),
    ("lists_difference", |v, c| {
        combine_lists(v, c, |a, b| a.iter().filter(|x| !b.contains(x)).cloned().collect())
    }),
    ("lists_symmetric_difference", |v, c| {
        combine_lists(v, c, |a, b| {
            let only_a = a.iter().filter(|x| !b.contains(x));
            only_a.chain(b.iter().filter(|x| !a.contains(x))).cloned().collect()
        })
    }),
    ("counter", |v, _| {
        let mut out = Map::default();
        for item in list_of(v)? {
            let seen = out.get(&item).and_then(Value::as_int).unwrap_or(0);
            out.insert(item, Value::Int(seen + 1));
        }
        Ok(Value::from(out))
    }),
    ("groupby_as_dict", |v, c| {
        let attribute = c.required_data(0, "attribute")?.to_string();
        let mut out = Map::default();
        for item in list_of(v)? {
            let key = item.get(&attribute).cloned().ok_or_else(|| {
                template_error(format!("attribute {attribute} is missing in {item}"))
            })?;
            if out.insert(key.clone(), item).is_some() {
                return Err(template_error(format!(
                    "the value {key} of {attribute} appears more than once"
                )));
            }
        }
        Ok(Value::from(out))
    }),
    ("version_sort", |v, c| {
        let mut items = list_of(v)?;
        items.sort_by(|a, b| versions::compare_loose(&a.to_string(), &b.to_string()));
        if c.flag(0, "reverse")? {
            items.reverse();
        }
        Ok(Value::list(items))
    }),
];

/// Matches keys by name, prefix, suffix or regular expression.
struct KeyMatcher {
    targets: Vec<String>,
    mode: String,
}

impl KeyMatcher {
    /// Builds the key matcher from a filter's `target` and `matching_parameter` arguments.
    fn from_call(call: &Call) -> Result<KeyMatcher, Error> {
        let targets = match call.required_data(0, "target")? {
            Value::List(items) => items.iter().map(Value::to_string).collect(),
            single => vec![single.to_string()],
        };
        let mode = call.text(1, "matching_parameter")?.unwrap_or_else(|| "equality".into());
        if !["equality", "equal", "starts_with", "ends_with", "regex"].contains(&mode.as_str()) {
            return Err(template_error(format!(
                "`{mode}` is not a valid key matching mode (equality, starts_with, ends_with, regex)"
            )));
        }
        Ok(KeyMatcher { targets, mode })
    }

    /// Returns true if the key matches one of the targets.
    fn matches_key(&self, key: &Value) -> Result<bool, Error> {
        let key = key.to_string();
        for target in &self.targets {
            let is_match = match self.mode.as_str() {
                "starts_with" => key.starts_with(target.as_str()),
                "ends_with" => key.ends_with(target.as_str()),
                // The pattern must match at the start of the key, as with Python's `re.match`.
                "regex" => {
                    let flags = Flags { ignorecase: false, multiline: false, dotall: false };
                    Pattern::anchored_at_start(target, flags)
                        .map_err(template_error)?
                        .is_found_in(&key)
                }
                _ => key == *target,
            };
            if is_match {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Implements `keep_keys`: returns the value with only the matching keys and the containers
    /// that lead to them; `None` for a scalar.
    fn keep_keys(&self, value: &Value) -> Result<Option<Value>, Error> {
        Ok(match value {
            Value::List(items) => {
                let kept =
                    items.iter().map(|v| self.keep_keys(v)).collect::<Result<Vec<_>, _>>()?;
                Some(Value::list(kept.into_iter().flatten()))
            }
            Value::Map(map) => {
                let mut out = Map::default();
                for (key, item) in map.iter() {
                    if self.matches_key(key)? {
                        out.insert(key.clone(), item.clone());
                    } else if let Some(inner) =
                        if item.as_map().is_some() || item.as_list().is_some() {
                            self.keep_keys(item)?
                        } else {
                            None
                        }
                        && inner.truthy()
                    {
                        out.insert(key.clone(), inner);
                    }
                }
                Some(Value::from(out))
            }
            _ => None,
        })
    }

    /// Implements `remove_keys`: returns the value without the matching keys, at any depth.
    fn remove_keys(&self, value: &Value) -> Result<Value, Error> {
        Ok(match value {
            Value::List(items) => Value::list(
                items.iter().map(|item| self.remove_keys(item)).collect::<Result<Vec<_>, _>>()?,
            ),
            Value::Map(map) => {
                let mut kept = Map::default();
                for (key, item) in map.iter() {
                    if !self.matches_key(key)? {
                        kept.insert(key.clone(), self.remove_keys(item)?);
                    }
                }
                Value::from(kept)
            }
            other => other.clone(),
        })
    }
}

/// The `before` and `after` pairs of `replace_keys`.
struct KeyReplacements(Vec<(KeyMatcher, String)>);

impl KeyReplacements {
    fn from_call(call: &Call) -> Result<KeyReplacements, Error> {
        let mode = call.text(1, "matching_parameter")?.unwrap_or_else(|| "equality".into());
        let mut pairs = Vec::new();
        for pair in list_of(&call.required_data(0, "target")?)? {
            let part = |name: &str| {
                pair.get(name)
                    .map(Value::to_string)
                    .ok_or_else(|| template_error(format!("replace_keys needs `{name}` in {pair}")))
            };
            let matcher = KeyMatcher { targets: vec![part("before")?], mode: mode.clone() };
            pairs.push((matcher, part("after")?));
        }
        Ok(KeyReplacements(pairs))
    }

    /// Returns the replacement of the first pair that matches the key, or else the key itself.
    fn new_key(&self, key: &Value) -> Result<Value, Error> {
        for (before, after) in &self.0 {
            if before.matches_key(key)? {
                return Ok(Value::str(after));
            }
        }
        Ok(key.clone())
    }

    /// Returns the value with its keys replaced, at any depth.
    fn replace_keys(&self, value: &Value) -> Result<Value, Error> {
        match value {
            Value::List(items) => {
                let replaced = items.iter().map(|item| self.replace_keys(item));
                Ok(Value::list(replaced.collect::<Result<Vec<_>, _>>()?))
            }
            Value::Map(map) => {
                let mut out = Map::default();
                for (key, item) in map.iter() {
                    out.insert(self.new_key(key)?, self.replace_keys(item)?);
                }
                Ok(Value::from(out))
            }
            other => Ok(other.clone()),
        }
    }
}

/// Applies `new_key` to the top-level keys of each dictionary in a list, as the filters of
/// `community.general` do. An entry is dropped if `new_key` returns `None`.
fn map_top_level_keys(
    value: &Value,
    new_key: impl Fn(&Value) -> Result<Option<Value>, Error>,
) -> Result<Value, Error> {
    let wrong_type = |expected: &str, found: &Value| {
        template_error(format!("the input must be {expected}, not {}", found.python_type()))
    };
    let mut mapped = Vec::new();
    for item in value.as_list().ok_or_else(|| wrong_type("a list", value))? {
        let map = item.as_map().ok_or_else(|| wrong_type("a list of dictionaries", item))?;
        let mut out = Map::default();
        for (key, inner) in map.iter() {
            if let Some(key) = new_key(key)? {
                out.insert(key, inner.clone());
            }
        }
        mapped.push(Value::from(out));
    }
    Ok(Value::list(mapped))
}

/// Implements `keep_keys` (`keep` is true) and `remove_keys` of `community.general`.
fn select_top_level_keys(value: &Value, call: &Call, keep: bool) -> Result<Value, Error> {
    let matcher = KeyMatcher::from_call(call)?;
    map_top_level_keys(value, |key| Ok((matcher.matches_key(key)? == keep).then(|| key.clone())))
}

/// Collects every leaf value, keyed by its path.
fn collect_leaves(value: &Value, path: String, out: &mut Map) {
    match value {
        Value::Map(map) if !map.is_empty() => {
            for (key, item) in map.iter() {
                let is_identifier =
                    key.to_string().chars().all(|c| c.is_alphanumeric() || c == '_');
                let dot = if path.is_empty() { "" } else { "." };
                collect_leaves(
                    item,
                    if is_identifier {
                        format!("{path}{dot}{key}")
                    } else {
                        format!("{path}['{key}']")
                    },
                    out,
                );
            }
        }
        Value::List(items) if !items.is_empty() => {
            for (i, item) in items.iter().enumerate() {
                collect_leaves(item, format!("{path}[{i}]"), out);
            }
        }
        other => {
            out.insert(Value::from(path), other.clone());
        }
    }
}

fn get_path(value: &Value, path: &str) -> Result<Value, Error> {
    let mut current = value;
    for part in path.split(['.', '[']).map(|p| p.trim_end_matches(']')).filter(|p| !p.is_empty()) {
        let name = part.trim_matches(['\'', '"']);
        let found = match current {
            Value::List(items) => name.parse::<usize>().ok().and_then(|i| items.get(i)),
            other => other.get(name),
        };
        current = found
            .ok_or_else(|| template_error(format!("{} has no `{name}`", current.python_type())))?;
    }
    Ok(current.clone())
}

/// Folds the value and the argument lists with the set operation `join`, and removes duplicates.
fn combine_lists(
    value: &Value,
    call: &Call,
    join: fn(&[Value], &[Value]) -> Vec<Value>,
) -> Result<Value, Error> {
    let mut lists = match value {
        Value::List(items) if call.flag(usize::MAX, "flatten")? => {
            items.iter().map(list_of).collect::<Result<Vec<_>, _>>()?
        }
        other => vec![list_of(other)?],
    };
    for operand in call.positional_data()? {
        lists.push(list_of(&operand)?);
    }
    let mut lists = lists.into_iter();
    let first = lists.next().unwrap_or_default();
    let combined = lists.fold(first, |accumulated, next| join(&accumulated, &next));
    let distinct: indexmap::IndexSet<Value> = combined.into_iter().collect();
    Ok(Value::list(distinct))
}
