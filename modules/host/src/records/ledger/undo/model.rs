//! The records in a run's `changes.jsonl`.

use super::resource::Resource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The field that holds the digest of a file, crontab, password hash or set of firewall rules.
pub(super) const CONTENT_FIELD: &str = "content";

/// The observed attributes of a resource. Those that a change cannot affect may be left out.
pub(super) type Fields = BTreeMap<String, String>;
/// The state of a resource; `None` if it does not exist.
pub(super) type State = Option<Fields>;

/// One line of the log.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Record {
    /// Written before a change, so that a killed run leaves no change unrecorded.
    Before {
        resource: Resource,
        state: State,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_secret: bool,
        /// True if the task has `diff: false`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        hides_diff: bool,
        /// Why the store does not have the content.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "unsaved")]
        unsaved_reason: Option<String>,
    },
    After {
        resource: Resource,
        state: State,
    },
    Restart {
        resource: Resource,
        is_reload: bool,
    },
    /// A change that cannot be undone.
    Irreversible {
        label: String,
        reason: String,
    },
}

/// Builds fields from names and values.
pub(super) fn fields<const N: usize>(pairs: [(&str, String); N]) -> Fields {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns a field, or an empty string if it was not observed.
pub(super) fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}
