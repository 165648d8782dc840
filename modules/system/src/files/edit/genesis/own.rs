//! Keeps the genesis that a node generated, which a merge overwrites, and notices when the node
//! generates a new one.

use super::merge::{get_path, item_ids};
use super::{Args, declare_content, write_file};
use formats::digest::content_hash;
use formats::json_numbers;
use host::Host;
use protocol::outcome::{Failure, ModuleError};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A description of the last merge, stored beside the saved copy.
#[derive(Serialize, Deserialize)]
struct MergeRecord {
    /// The hash of the merged file.
    merged: String,
    /// The hash of the saved copy at that time.
    own: String,
    merge: Vec<String>,
    key: Option<String>,
    /// The IDs of the merged items.
    items: BTreeSet<String>,
}

/// What the genesis file is, compared with the saved copy.
#[derive(Debug, PartialEq)]
enum Origin {
    /// The copy itself or a merge of it, possibly edited or damaged.
    SavedCopy,
    /// A genesis that the node has generated since.
    Regenerated,
    /// A genesis with other nodes' items that lacks those of the copy.
    Unclear,
}

/// Returns where this node's original genesis is saved: `own_copy`, or the file's path with `.own`
/// appended.
pub(super) fn copy_path(args: &Args) -> PathBuf {
    args.own_copy.clone().unwrap_or_else(|| with_suffix(&args.path, ".own"))
}

fn record_path(args: &Args) -> PathBuf {
    with_suffix(&copy_path(args), ".merged")
}

pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Returns the genesis that this node generated last, and the file that has it.
pub(super) fn read_current(
    args: &Args,
    host: &mut Host,
) -> Result<(PathBuf, Vec<u8>), ModuleError> {
    let copy_path = copy_path(args);
    let (file_name, copy_name) = (args.path.display(), copy_path.display().to_string());
    match (host.files().read(&copy_path)?, host.files().read(&args.path)?) {
        (None, None) => Err(Failure::new(format!(
            "{file_name} does not exist, and there is no saved copy in {copy_name}"
        ))
        .hint("an earlier task must generate the node's genesis")
        .into()),
        (None, Some(file)) => Ok((args.path.clone(), file)),
        (Some(copy), None) => Ok((copy_path, copy)),
        (Some(copy), Some(file)) => match origin(args, host, &copy, &file)? {
            Origin::SavedCopy => Ok((copy_path, copy)),
            Origin::Regenerated => {
                host.warn(format!(
                    "{file_name} was generated again, so it replaces the saved copy in {copy_name}"
                ));
                Ok((args.path.clone(), file))
            }
            Origin::Unclear => Err(Failure::new(format!(
                "the saved copy in {copy_name} may be out of date: {file_name} has items of other nodes, but not all those of the copy"
            ))
            .hint(format!(
                "if the copy has this node's current key, delete {file_name}. Otherwise put the current key in the copy"
            ))
            .into()),
        },
    }
}

/// Returns true if `file` is what the last merge wrote.
fn is_merged(args: &Args, host: &mut Host, file: &[u8]) -> Result<bool, ModuleError> {
    let record = host.files().read(&record_path(args))?;
    let record = record.and_then(|text| serde_json::from_slice::<MergeRecord>(&text).ok());
    Ok(record.is_some_and(|record| record.merged == content_hash(file)))
}

/// Returns the text of the genesis file, if it is what the last merge wrote.
pub(super) fn merged_text(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let Some(file) = host.files().read(&args.path)? else { return Ok(None) };
    Ok(is_merged(args, host, &file)?.then(|| String::from_utf8_lossy(&file).into_owned()))
}

/// Prepares for overwriting the genesis file with `merged`: saves the node's own genesis, unless
/// `state: own` already did, and records the merge. Only a node that `is_founding` the chain must be in it.
pub(super) fn prepare_merge(
    args: &Args,
    host: &mut Host,
    merged: &Json,
    merged_text: &[u8],
    is_founding: bool,
) -> Result<(), ModuleError> {
    let mut copy = host.files().read(&copy_path(args))?;
    let file = host.files().read(&args.path)?;
    let is_written = file.as_deref() != Some(merged_text);
    if let Some(file) = file.filter(|_| is_written) {
        let is_unsaved = match &copy {
            Some(copy) => origin(args, host, copy, &file)? == Origin::Regenerated,
            None => true,
        };
        if is_unsaved {
            write_file(args, host, &copy_path(args), file.clone())?;
            copy = Some(file);
        }
    }
    let Some(copy) = copy else { return Ok(()) };
    // A prune would otherwise remove the copy, since only the first run writes it.
    host.declare_path(&copy_path(args))?;
    declare_content(args, host, &copy_path(args))?;
    if !is_written {
        // An unchanged genesis is no change, whatever the record says. Converging the record keeps
        // it in the ledger.
        return match host.files().read(&record_path(args))? {
            Some(record) => write_file(args, host, &record_path(args), record),
            None => Ok(()),
        };
    }
    let items = item_ids(merged, &args.merge, args.key.as_deref());
    if is_founding
        && json_numbers::parse(&copy)
            .is_ok_and(|own| !item_ids(&own, &args.merge, args.key.as_deref()).is_subset(&items))
    {
        host.warn(format!(
            "{} lacks items of this node's own genesis: is this node missing from `parts`?",
            args.path.display()
        ));
    }
    let record = MergeRecord {
        merged: content_hash(merged_text),
        own: content_hash(&copy),
        merge: args.merge.clone(),
        key: args.key.clone(),
        items,
    };
    let text = serde_json::to_string(&record)
        .map_err(|e| ModuleError::failed(format!("cannot serialise the merge record: {e}")))?;
    write_file(args, host, &record_path(args), (text + "\n").into_bytes())
}

fn origin(args: &Args, host: &mut Host, copy: &[u8], file: &[u8]) -> Result<Origin, ModuleError> {
    if copy == file {
        return Ok(Origin::SavedCopy);
    }
    let record = host.files().read(&record_path(args))?;
    // Without a readable record, the files are compared by their shape.
    let record = record.and_then(|text| serde_json::from_slice::<MergeRecord>(&text).ok());
    if record.as_ref().is_some_and(|record| {
        record.merged == content_hash(file) && record.own == content_hash(copy)
    }) {
        return Ok(Origin::SavedCopy);
    }
    let (Ok(copy), Ok(file @ Json::Object(_))) =
        (json_numbers::parse(copy), json_numbers::parse(file))
    else {
        return Ok(Origin::SavedCopy);
    };
    if copy == file {
        return Ok(Origin::SavedCopy);
    }
    let Some(record) = record else { return Ok(origin_by_shape(args, &copy, &file)) };
    let ids = |genesis: &Json| item_ids(genesis, &record.merge, record.key.as_deref());
    let (own, present) = (ids(&copy), ids(&file));
    let has_other_nodes = record.items.difference(&own).any(|id| present.contains(id));
    Ok(if present.is_empty() && !own.is_empty() {
        Origin::SavedCopy
    } else if !has_other_nodes {
        Origin::Regenerated
    } else if own.is_subset(&present) {
        Origin::SavedCopy
    } else {
        Origin::Unclear
    })
}

/// Compares the files if no merge is recorded. A merge adds items to the copy's collections, while
/// a new genesis has as many items as the copy.
fn origin_by_shape(args: &Args, copy: &Json, file: &Json) -> Origin {
    let mut grown = Vec::new();
    find_grown_collections(copy, file, &mut grown);
    let key = args.key.as_deref();
    let is_same = |a: &Json, b: &Json| {
        a == b
            || key
                .is_some_and(|key| get_path(a, key).is_some_and(|id| get_path(b, key) == Some(id)))
    };
    let keeps_items = |(before, after): &(&Json, &Json)| match (before, after) {
        (Json::Array(before), Json::Array(after)) => {
            before.iter().all(|item| after.iter().any(|other| is_same(item, other)))
        }
        (Json::Object(before), Json::Object(after)) => {
            before.keys().all(|name| after.contains_key(name))
        }
        _ => true,
    };
    if grown.is_empty() {
        Origin::Regenerated
    } else if grown.iter().all(keeps_items) {
        Origin::SavedCopy
    } else {
        Origin::Unclear
    }
}

/// Collects the lists and tables that have more items in `after` than in `before`. A table is a
/// dictionary whose values all have one type, unlike a group of settings that gained a field.
fn find_grown_collections<'a>(
    before: &'a Json,
    after: &'a Json,
    grown: &mut Vec<(&'a Json, &'a Json)>,
) {
    match (before, after) {
        (Json::Null, Json::Array(new)) if !new.is_empty() => grown.push((before, after)),
        (Json::Array(old), Json::Array(new)) if new.len() > old.len() => {
            grown.push((before, after));
        }
        (Json::Array(old), Json::Array(new)) => {
            old.iter().zip(new).for_each(|(old, new)| find_grown_collections(old, new, grown));
        }
        (Json::Object(old), Json::Object(new)) => {
            let types: Vec<_> = new.values().map(std::mem::discriminant).collect();
            if new.len() > old.len() && types.windows(2).all(|pair| pair[0] == pair[1]) {
                grown.push((before, after));
            }
            for (name, old) in old {
                find_grown_collections(old, &after[name], grown);
            }
        }
        _ => {}
    }
}
