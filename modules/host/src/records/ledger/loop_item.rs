//! Recognises a loop item across runs, without storing it and without knowing which field names it.

use super::encoding::{digest, is_default};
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
    /// The field and value of each string and number; `None` if some are secret, or there are too many.
    #[serde(skip_serializing_if = "is_default")]
    values: Option<BTreeSet<(String, String)>>,
}

pub(super) fn short_digest(text: &str) -> String {
    digest(text)[..12].to_owned()
}

/// Collects strings and numbers with their fields, and `None` for a secret. A boolean names no
/// resource.
fn collect_values(field: &str, value: &Value, values: &mut Vec<Option<(String, String)>>) {
    match value {
        Value::Null | Value::Bool(_) => {}
        Value::Secret(_) | Value::Unknown(_) => values.push(None),
        Value::List(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_values(&format!("{field}.{index}"), item, values);
            }
        }
        // The rest of a registered result differs between runs.
        Value::Map(fields) => {
            match fields.get("ansible_loop_var").and_then(|name| fields.get(name)) {
                Some(item) => collect_values(field, item, values),
                None => {
                    for (name, inner) in fields.iter() {
                        collect_values(&format!("{field}.{name}"), inner, values);
                    }
                }
            }
        }
        scalar => values.push(Some((field.to_owned(), scalar.to_string()))),
    }
}

impl LoopItem {
    /// Describes the items of nested loops. `is_hidden` is true for a task with `no_log`.
    pub fn new<'a>(items: impl Iterator<Item = &'a Value>, is_hidden: bool) -> LoopItem {
        let (mut ids, mut values) = (BTreeSet::new(), Vec::new());
        for (depth, item) in items.enumerate() {
            let start = values.len();
            collect_values(&depth.to_string(), item, &mut values);
            let public: Vec<&str> =
                values[start..].iter().flatten().map(|(_, text)| text.as_str()).collect();
            ids.insert(short_digest(&public.join("\0")));
        }
        if is_hidden || ids.is_empty() || values.len() > MAX_VALUES {
            return LoopItem { ids, values: None };
        }
        LoopItem {
            ids,
            values: values
                .iter()
                .map(|pair| {
                    pair.as_ref().map(|(field, text)| (short_digest(field), short_digest(text)))
                })
                .collect(),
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

    /// Returns true if `third` has every value that this item shares with `other`, in the same
    /// field. The fields of `other` may have been renamed.
    pub(super) fn shares_only_values_of(&self, other: &LoopItem, third: &LoopItem) -> bool {
        let (Some(own), Some(other), Some(third)) = (&self.values, &other.values, &third.values)
        else {
            return false;
        };
        own.difference(third).all(|(_, value)| other.iter().all(|(_, theirs)| theirs != value))
    }
}
