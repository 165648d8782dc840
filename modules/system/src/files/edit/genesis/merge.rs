//! Merges the nodes' genesis documents into one.

use super::Args;
use formats::digest::content_hash;
use formats::json_numbers;
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// The paths at which Tendermint and Ethereum keep a chain's ID.
const CHAIN_ID_PATHS: [&str; 2] = ["chain_id", "config.chainId"];
/// The paths at which CometBFT and the Cosmos SDK keep a chain's first validators.
const VALIDATOR_PATHS: [&str; 3] =
    ["validators", "consensus.validators", "app_state.genutil.gen_txs"];

/// The number of hex digits in an item's ID.
const ID_DIGITS: usize = 16;

/// The result of a merge.
pub(super) struct Merged {
    pub(super) genesis: Json,
    /// Names two parts that have the same items. No chain may be founded on them.
    pub(super) duplicate: Option<Failure>,
    pub(super) warnings: Vec<String>,
}

/// One node's genesis.
struct Part<'a> {
    /// Its position in `parts`, from 1.
    number: usize,
    json: &'a Json,
}

/// Merges at least one part.
///
/// Every node must produce the same text regardless of inventory order, so parts are sorted by the
/// contents of their merged lists, and items by their merge keys.
pub(super) fn merge_parts(args: &Args, parts: &[Json]) -> Result<Merged, ModuleError> {
    let key = args.key.as_deref();
    let mut warnings = Vec::new();
    let paths = merge_paths(args, parts, &mut warnings)?;
    let mut ranked = Vec::with_capacity(parts.len());
    for (number, json) in (1..).zip(parts) {
        let mut sort_key = Vec::new();
        for path in &paths {
            let items = items_with_merge_keys(json, path, key)?;
            sort_key.extend(items.into_iter().flatten().map(|(item_key, _)| item_key));
        }
        sort_key.sort();
        // Sort parts with empty lists last, so that they do not supply the rest of the genesis.
        ranked.push(((sort_key.is_empty(), sort_key, canonical_json(json)), Part { number, json }));
    }
    ranked.sort_by(|a, b| a.0.cmp(&b.0));
    let mut duplicate = None;
    for (((is_empty, first_keys, _), first), ((_, second_keys, _), second)) in
        ranked.iter().zip(ranked.iter().skip(1))
    {
        if !is_empty && first_keys == second_keys {
            let nodes = match &args.founders {
                Some(group) => format!("hosts {} and {} of `{group}`", first.number, second.number),
                None => format!("parts {} and {} of `parts`", first.number, second.number),
            };
            let message = format!("{nodes} have the same items, so one of them adds nothing");
            duplicate = Some(Failure::new(message).hint(
                "if these nodes run a chain already, set `data` to their block store to adopt it. Otherwise they \
                 share a key, and would sign conflicting votes: generate a new key on one of them",
            ));
        }
    }
    let parts: Vec<Part<'_>> = ranked.into_iter().map(|(_, part)| part).collect();
    let mut genesis = parts[0].json.clone();
    for path in &paths {
        let (joined, count) = join_items(&parts, path, key)?;
        if count == 0 && get_path(&genesis, path).is_none() {
            continue;
        }
        if count == 0 && parts.len() > 1 {
            warnings.push(format!("`{path}` is empty in every part, so nothing was merged there"));
        }
        for part in parts.iter().filter(|part| get_path(part.json, path).is_none()) {
            warnings.push(format!("part {} of `parts` has no `{path}` to merge", part.number));
        }
        set_path(&mut genesis, path, joined)?;
    }
    warnings.extend(chain_id_warning(args, &parts));
    Ok(Merged { genesis, duplicate, warnings })
}

/// Returns the paths in `merge` with their wildcards expanded. A path that no part has is an error,
/// because the items that it was meant for would come from the first part alone.
fn merge_paths(
    args: &Args,
    parts: &[Json],
    warnings: &mut Vec<String>,
) -> Result<Vec<String>, ModuleError> {
    let mut paths: Vec<String> = Vec::new();
    let mut unmatched: Vec<&String> = args.merge.iter().collect();
    for part in parts {
        for pattern in &args.merge {
            for path in expand_wildcards(part, pattern) {
                if get_path(part, &path).is_some_and(|items| !items.is_null()) {
                    unmatched.retain(|other| *other != pattern);
                }
                if !paths.contains(&path) {
                    paths.push(path);
                }
            }
        }
    }
    for pattern in unmatched {
        let message = format!("`{pattern}` in `merge` matches nothing in any part");
        if parts.len() > 1 {
            return Err(Failure::new(message)
                .hint("set `merge` to the dotted paths of the nodes' items, such as `consensus.validators`, or to `[]` to merge nothing")
                .into());
        }
        warnings.push(message);
    }
    Ok(paths)
}

/// Returns the list or dictionary with every part's items at `path`, and the number of its items.
fn join_items(
    parts: &[Part<'_>],
    path: &str,
    key: Option<&str>,
) -> Result<(Json, usize), ModuleError> {
    let mut values = parts.iter().filter_map(|part| get_path(part.json, path));
    let has_objects = values.clone().any(Json::is_object);
    if has_objects && values.any(Json::is_array) {
        return Err(ModuleError::failed(format!(
            "`{path}` is to be merged, but is a list in some parts and a dictionary in others"
        )));
    }
    let mut items = BTreeMap::new();
    for part in parts {
        for (item_key, item) in items_with_merge_keys(part.json, path, key)?.into_iter().flatten() {
            match items.entry(item_key) {
                Entry::Vacant(entry) => _ = entry.insert((part.number, item)),
                Entry::Occupied(entry) if entry.get().1 == item => {}
                Entry::Occupied(entry) => {
                    return Err(Failure::new(format!(
                        "`{path}` has two different items with the key {}, in parts {} and {} of `parts`",
                        json_numbers::restore(entry.key()),
                        entry.get().0.min(part.number),
                        entry.get().0.max(part.number)
                    ))
                    .hint("make the two items equal, or set `key` to a field that is unique to each item")
                    .into());
                }
            }
        }
    }
    let count = items.len();
    let items = items.into_iter().map(|(item_key, (_, item))| (item_key, item));
    let joined = if has_objects { items.collect() } else { items.map(|(_, item)| item).collect() };
    Ok((joined, count))
}

/// Returns a warning if the parts have different chain IDs and `set` does not choose one. It is not
/// an error, because some nodes generate a random ID.
fn chain_id_warning(args: &Args, parts: &[Part<'_>]) -> Option<String> {
    CHAIN_ID_PATHS.into_iter().find_map(|path| {
        let is_set = args.set.keys().any(|set| format!("{path}.").starts_with(&format!("{set}.")));
        let used = get_path(parts[0].json, path)?;
        let other = parts.iter().filter_map(|part| get_path(part.json, path)).find(|id| *id != used)?;
        (!is_set).then(|| {
            format!("the parts differ in `{path}`: the genesis gets {used}, not {other}. To choose, use `set`")
        })
    })
}

/// Returns a short ID for each item at the paths in `merge`. A collection that cannot be merged has
/// no items.
pub(super) fn item_ids(genesis: &Json, merge: &[String], key: Option<&str>) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    for path in merge.iter().flat_map(|pattern| expand_wildcards(genesis, pattern)) {
        let Ok(Some(items)) = items_with_merge_keys(genesis, &path, key) else { continue };
        ids.extend(items.iter().map(|(item_key, _)| {
            content_hash(format!("{path}\n{item_key}").as_bytes())[..ID_DIGITS].to_string()
        }));
    }
    ids
}

/// Returns the number of items at each path in `merge`.
pub(super) fn count_items(args: &Args, genesis: &Json) -> Vec<(String, usize)> {
    let paths = args.merge.iter().flat_map(|pattern| expand_wildcards(genesis, pattern));
    let count = |path: String| {
        let count = items_with_merge_keys(genesis, &path, None).ok()??.len();
        Some((path, count))
    };
    paths.filter_map(count).collect()
}

/// Returns true if a genesis lists several validators, which a node that was just initialised does not.
pub(super) fn has_several_validators(args: &Args, genesis: &Json) -> bool {
    let declared =
        args.merge.iter().map(String::as_str).filter(|path| path.ends_with("validators"));
    let mut paths =
        declared.chain(VALIDATOR_PATHS).flat_map(|pattern| expand_wildcards(genesis, pattern));
    paths.any(|path| matches!(items_with_merge_keys(genesis, &path, None), Ok(Some(items)) if items.len() > 1))
}

/// Returns a digest that depends on a genesis' values, but not on its layout.
pub(super) fn digest_of(genesis: &Json) -> String {
    content_hash(canonical_json(genesis).as_bytes())
}

/// Looks up a dotted path in JSON; numbers index arrays.
pub(super) fn get_path<'a>(json: &'a Json, path: &str) -> Option<&'a Json> {
    path.split('.').try_fold(json, |json, name| match json {
        Json::Array(items) => items.get(name.parse::<usize>().ok()?),
        json => json.get(name),
    })
}

/// Expands every `*` in the path to the indices of the existing list items.
fn expand_wildcards(json: &Json, path: &str) -> Vec<String> {
    let Some((list, rest)) = path.split_once(".*") else {
        return vec![path.to_string()];
    };
    let count = get_path(json, list).and_then(Json::as_array).map_or(0, Vec::len);
    let paths =
        (0..count).flat_map(|number| expand_wildcards(json, &format!("{list}.{number}{rest}")));
    paths.filter(|path| get_path(json, path).is_some()).collect()
}

/// Sets the value at a dotted path, creating missing objects on the way.
pub(super) fn set_path(json: &mut Json, path: &str, value: Json) -> Result<(), ModuleError> {
    let mut current = json;
    for name in path.split('.') {
        if current.is_null() {
            *current = Json::Object(serde_json::Map::new());
        }
        current = match current {
            Json::Object(map) => map.entry(name).or_insert(Json::Null),
            Json::Array(items) if name.parse::<usize>().is_ok_and(|n| n < items.len()) => {
                &mut items[name.parse::<usize>().unwrap_or_default()]
            }
            _ => {
                return Err(ModuleError::failed(format!(
                    "`{path}` cannot be set in the genesis: `{name}` would be nested inside a scalar value"
                )));
            }
        };
    }
    *current = value;
    Ok(())
}

/// Returns the items of the list or dictionary at `path`, each with its merge key or name; `None`
/// if the path is missing or null.
fn items_with_merge_keys(
    part: &Json,
    path: &str,
    key: Option<&str>,
) -> Result<Option<Vec<(String, Json)>>, ModuleError> {
    match get_path(part, path) {
        Some(Json::Array(items)) => items
            .iter()
            .map(|item| Ok((merge_key(item, key)?, item.clone())))
            .collect::<Result<_, _>>()
            .map(Some),
        Some(Json::Object(names)) => {
            Ok(Some(names.iter().map(|(name, value)| (name.clone(), value.clone())).collect()))
        }
        Some(Json::Null) | None => Ok(None),
        Some(_) => Err(ModuleError::failed(format!(
            "`{path}` is to be merged, but is not a list or a dictionary in every part"
        ))),
    }
}

/// Returns the string by which duplicate items are recognised: the canonical JSON of the item's
/// field `key`, or of the whole item.
fn merge_key(item: &Json, key: Option<&str>) -> Result<String, ModuleError> {
    match key {
        Some(key) => get_path(item, key).map(canonical_json).ok_or_else(|| {
            let item = json_numbers::restore(&canonical_json(item));
            Failure::new(format!("an item to merge has no `{key}`: {item}"))
                .hint("`key` is the dotted path of the field that identifies an item")
                .into()
        }),
        None => Ok(canonical_json(item)),
    }
}

/// Serialises JSON with sorted object keys, so that equal values give equal strings.
fn canonical_json(json: &Json) -> String {
    match json {
        Json::Object(map) => {
            let mut pairs: Vec<_> = map
                .iter()
                .map(|(k, v)| format!("{}:{}", Json::from(k.as_str()), canonical_json(v)))
                .collect();
            pairs.sort();
            format!("{{{}}}", pairs.join(","))
        }
        Json::Array(items) => {
            format!("[{}]", items.iter().map(canonical_json).collect::<Vec<_>>().join(","))
        }
        json => json.to_string(),
    }
}
