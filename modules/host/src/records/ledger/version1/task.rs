//! A task as version 1 of the ledger stores it.

use protocol::ledger::Resource;
use serde::{Deserialize, Serialize};

/// The record of one task, or one item of its loop.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(in crate::records::ledger) struct Task {
    /// The project.
    pub(super) project: String,
    /// The inventory host.
    pub(super) host: String,
    /// The task's name.
    pub(super) name: String,
    /// Its location: `file:line`.
    pub(super) place: String,
    /// The module.
    pub(super) module: String,
    /// A digest of its arguments, which distinguishes it from other tasks of the same module.
    pub(super) identity: String,
    /// Its arguments; `None` if they contain a secret or are too large.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) args: Option<serde_json::Value>,
    /// Its environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) environment: Vec<(String, String)>,
    /// The run that first declared it.
    pub(super) since: String,
    /// The run in which it last changed something.
    pub(super) set: String,
    /// The complete run that no longer declared it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) dropped: Option<String>,
    /// The clone that last declared it, as in `Run::clone`; empty if the user explicitly assigned
    /// it to this project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) clone: Option<String>,
    /// The resources that it manages.
    pub(super) resources: Vec<Resource>,
}
