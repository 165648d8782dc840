//! Applies `set` and `add` to a new genesis, and compares them with an agreed one. A mistake must be
//! caught at the founding, since it cannot be corrected later.

use super::merge::{get_path, set_path};
use super::{Args, geth};
use formats::json_numbers;
use protocol::arguments::closest_match;
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;

const TIME_PATH: &str = "genesis_time";

fn entries(map: &protocol::value::Map) -> impl Iterator<Item = (String, Json)> {
    map.iter().map(|(path, value)| (path.to_string(), json_numbers::from_value(value)))
}

pub(super) fn apply(args: &Args, genesis: &mut Json) -> Result<(), ModuleError> {
    for (path, value) in entries(&args.set) {
        let Some(old) = get_path(genesis, &path) else {
            return Err(missing_path(genesis, &path).into());
        };
        let value = converted(genesis, &path, old, value).map_err(|reason| {
            ModuleError::failed(format!("cannot set `{path}` in the genesis: it {reason}"))
        })?;
        set_path(genesis, &path, value)?;
    }
    for (path, value) in entries(&args.add) {
        set_path(genesis, &path, value)?;
    }
    if let Some(time) = genesis.get_mut(TIME_PATH)
        && let Some(text) = time.as_str().and_then(to_rfc3339)
    {
        *time = text.into();
    }
    Ok(())
}

/// Converts a value of `set` to the form of the `old` one.
fn converted(genesis: &Json, path: &str, old: &Json, value: Json) -> Result<Json, String> {
    if path == TIME_PATH || old.as_str().and_then(to_rfc3339).is_some() {
        let time = value.as_str().and_then(to_rfc3339);
        return time
            .map(Json::from)
            .ok_or_else(|| "is a time, such as 2027-02-01T12:00:00Z".to_owned());
    }
    // YAML has read the hex digits as a number, which `geth::normalise` converts back.
    if geth::is_geth(genesis)
        && old.as_str().is_some_and(|old| old.starts_with("0x"))
        && json_numbers::number_text(&value).is_some()
    {
        return Ok(value);
    }
    json_numbers::with_type_of(old, value)
}

fn missing_path(genesis: &Json, path: &str) -> Failure {
    let (parent, name) = path
        .rsplit_once('.')
        .map_or((Some(genesis), path), |(parent, name)| (get_path(genesis, parent), name));
    let siblings = parent.and_then(Json::as_object).into_iter().flat_map(|entries| entries.keys());
    let guess = closest_match(name, siblings.map(String::as_str))
        .map(|name| format!("did you mean `{name}`? "));
    Failure::new(format!("`set` names `{path}`, which the genesis does not have"))
        .hint(format!("{}To add a key, use `add`", guess.unwrap_or_default()))
}

/// Returns the first path at which `set` or `add` differs from a genesis, in more than its spelling.
pub(super) fn first_difference(args: &Args, genesis: &Json) -> Option<String> {
    let mut declared = entries(&args.set).chain(entries(&args.add));
    declared.find(|(path, value)| !has_value(genesis, path, value)).map(|(path, _)| path)
}

fn has_value(genesis: &Json, path: &str, value: &Json) -> bool {
    let old = get_path(genesis, path);
    let converted = old.and_then(|old| converted(genesis, path, old, value.clone()).ok());
    old == Some(value) || old.is_some() && old == converted.as_ref() || {
        let mut changed = genesis.clone();
        set_path(&mut changed, path, value.clone()).is_ok()
            && geth::is_equivalent(&changed, genesis)
    }
}

/// Returns true if the task's settings turn `merged` into a genesis that says the same as `held`.
pub(super) fn would_yield(args: &Args, merged: &Json, held: &Json) -> bool {
    let mut result = merged.clone();
    for (path, _) in entries(&args.set).chain(entries(&args.add)) {
        let copied = get_path(held, &path).map(|value| set_path(&mut result, &path, value.clone()));
        if matches!(copied, Some(Err(_))) {
            return false;
        }
    }
    let time = |genesis: &Json| genesis.get(TIME_PATH)?.as_str().and_then(to_rfc3339);
    if time(&result).is_some() && time(&result) == time(held) {
        result[TIME_PATH] = held[TIME_PATH].clone();
    }
    first_difference(args, held).is_none() && geth::is_equivalent(&result, held)
}

/// Converts a time to RFC 3339. An unquoted YAML timestamp arrives with a space, and means UTC if it has no zone.
fn to_rfc3339(text: &str) -> Option<String> {
    let pattern = r"^(\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01]))[Tt ]((?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d+)?)([Zz]|[+-]\d\d:\d\d)?$";
    let found = fancy_regex::Regex::new(pattern).ok()?.captures(text).ok()??;
    let zone =
        found.get(3).map(|zone| zone.as_str()).filter(|zone| !matches!(*zone, "z" | "+00:00"));
    Some(format!("{}T{}{}", &found[1], &found[2], zone.unwrap_or("Z")))
}
