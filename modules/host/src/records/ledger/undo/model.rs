//! The records in a run's `changes.jsonl`.

use super::resource::Resource;
use crate::records::secret_files::original_of_backup;
use formats::key_document::{Document, Format, KeyPath};
use protocol::kind::Kind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The field that holds the digest of a file, crontab, password hash or set of firewall rules.
pub(super) const CONTENT_FIELD: &str = "content";

/// Logs of earlier releases identify an unrecorded tree only by this text, so it cannot change.
pub(super) const OVER_LIMIT_REASON: &str =
    "the previous content exceeded the size limit of the undo data";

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
        /// The handlers that the task notifies.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        handlers: Vec<String>,
        /// True for a link whose target does not exist.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_dangling: bool,
    },
    After {
        resource: Resource,
        state: State,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        origin: Option<ContentOrigin>,
    },
    NewFiles(NewFiles),
    Restart {
        resource: Resource,
        is_reload: bool,
        /// True if a task restarted it, as opposed to a handler.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_task: bool,
    },
    /// A change that cannot be undone.
    Irreversible {
        label: String,
        reason: String,
    },
    /// A path that was changed or removed without a record of its previous state.
    UnrecordedPath(UnrecordedPath),
}

/// The files that a task is about to create in a new directory.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct NewFiles {
    /// The resolved directory, with a trailing slash.
    pub(super) directory: String,
    /// The new state of each file, without its content.
    pub(super) state: Fields,
    /// The name and content digest of each file.
    pub(super) files: Vec<(String, String)>,
    pub(super) hides_diff: bool,
    pub(super) handlers: Vec<String>,
}

impl NewFiles {
    /// Returns the records that this one replaces.
    pub(super) fn to_records(&self) -> impl Iterator<Item = Record> {
        self.files.iter().flat_map(|(name, digest)| {
            let resource = Resource::new(Kind::File, [self.directory.as_str(), name].concat());
            let before = Record::Before {
                resource: resource.clone(),
                state: None,
                is_secret: false,
                hides_diff: self.hides_diff,
                unsaved_reason: None,
                handlers: self.handlers.clone(),
                is_dangling: false,
            };
            let mut state = self.state.clone();
            state.insert(CONTENT_FIELD.to_owned(), digest.clone());
            let origin = original_of_backup(name.as_ref())
                .is_none()
                .then(|| ContentOrigin { is_declared: true, ..ContentOrigin::default() });
            [before, Record::After { resource, state: Some(state), origin }]
        })
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct UnrecordedPath {
    /// The path, with secrets masked.
    pub(super) label: String,
    pub(super) reason: String,
    pub(super) handlers: Vec<String>,
}

/// Where the new content of a file comes from.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ContentOrigin {
    /// True if the content comes from the task, apart from that of `sources`.
    pub(super) is_declared: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) sources: Vec<CopySource>,
    /// The paths at which a service will create data that is valid only with this content.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) dependent_data: Vec<Resource>,
    /// The keys in which the content differs from the previous one, if nothing else does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) key_edit: Option<KeyEdit>,
}

/// The keys of a TOML or JSON file that a task has changed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct KeyEdit {
    pub(super) format: Format,
    /// Each path, with the digest of its new value.
    pub(super) keys: Vec<(KeyPath, String)>,
}

impl KeyEdit {
    /// Returns the digest of a key's value, which differs from that of any value if the key is missing.
    pub(super) fn digest_of(document: &Document, path: &KeyPath) -> String {
        formats::digest::content_hash(
            document.get(path).map(ToString::to_string).unwrap_or_default().as_bytes(),
        )
    }
}

/// A file on the host from which a task has copied.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct CopySource {
    pub(super) path: Resource,
    /// Its size and modification time at that moment.
    pub(super) stamp: Option<String>,
}

/// Builds fields from names and values.
pub(super) fn fields<const N: usize>(pairs: [(&str, String); N]) -> Fields {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns a field, or an empty string if it was not observed.
pub(super) fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}

/// Files that are restored together or not at all.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Group {
    /// Their tasks notify this handler.
    Handler(String),
    /// Their tasks notify nothing, and precede a task that restarts this service.
    Restart(String),
    /// Certificates and private keys with this base name or directory.
    KeyPair(String),
}
