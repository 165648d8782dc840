//! Recognises a loop item across runs, without storing it and without knowing which field names it.

use super::model::{digest, is_default};
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A larger item is compared only as a whole.
const MAX_VALUES: usize = 32;

/// The digests of a task's current item, and of the items of the includes around it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LoopItem {
    /// One for each loop; empty outside loops.
    ids: BTreeSet<String>,
    /// One for each string and number; `None` if some are secret, or there are too many.
    #[serde(skip_serializing_if = "is_default")]
    values: Option<BTreeSet<String>>,
}

pub(super) fn short_digest(text: &str) -> String {
    digest(text)[..12].to_owned()
}

/// Collects strings and numbers, with `None` for a secret. A boolean names no resource.
fn collect_values(value: &Value, values: &mut Vec<Option<String>>) {
    match value {
        Value::Null | Value::Bool(_) => {}
        Value::Secret(_) | Value::Unknown(_) => values.push(None),
        Value::List(items) => items.iter().for_each(|item| collect_values(item, values)),
        // The rest of a registered result differs between runs.
        Value::Map(fields) => {
            match fields.get("ansible_loop_var").and_then(|name| fields.get(name)) {
                Some(item) => collect_values(item, values),
                None => fields.values().for_each(|field| collect_values(field, values)),
            }
        }
        scalar => values.push(Some(scalar.to_string())),
    }
}

impl LoopItem {
    /// Describes the items of nested loops. `is_hidden` is true for a task with `no_log`.
    pub fn new<'a>(items: impl Iterator<Item = &'a Value>, is_hidden: bool) -> LoopItem {
        let (mut ids, mut values) = (BTreeSet::new(), Vec::new());
        for item in items {
            let start = values.len();
            collect_values(item, &mut values);
            let public: Vec<&str> = values[start..].iter().flatten().map(String::as_str).collect();
            ids.insert(short_digest(&public.join("\0")));
        }
        if is_hidden || ids.is_empty() || values.len() > MAX_VALUES {
            return LoopItem { ids, values: None };
        }
        LoopItem {
            ids,
            values: values.iter().map(|text| text.as_deref().map(short_digest)).collect(),
        }
    }

    pub(super) fn key(&self) -> String {
        self.ids.iter().map(String::as_str).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    pub(super) fn is_opaque(&self) -> bool {
        self.values.is_none()
    }

    /// Returns true if `other` is this item, or an item of a loop within it.
    pub(super) fn encloses(&self, other: &LoopItem) -> bool {
        self.ids.is_subset(&other.ids)
    }

    pub(super) fn depth(&self) -> usize {
        self.ids.len()
    }

    /// Returns true if `third` has every value that this item shares with `other`.
    pub(super) fn shares_only_values_of(&self, other: &LoopItem, third: &LoopItem) -> bool {
        let (Some(own), Some(other), Some(third)) = (&self.values, &other.values, &third.values)
        else {
            return false;
        };
        own.intersection(other).all(|value| third.contains(value))
    }
}
