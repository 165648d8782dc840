//! The messages about pending handlers. Hosts also store `Notification` in `handlers.json`, so its
//! fields must remain readable.

use serde::{Deserialize, Serialize};

/// A query about the pending handlers of the agent's user.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum HandlerQuery {
    /// Return all of them.
    List,
    /// Remove these, and return an empty list once that is on disk.
    Remove(Vec<PendingHandler>),
}

/// The task that notified a handler.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notifier {
    /// Identifies the task within its play. Only the controller interprets it.
    pub key: String,
    /// The task's name.
    pub task: String,
    /// The task's project.
    pub project: Option<String>,
}

/// The owner of a pending handler, identified as the owner of a resource is. Only its runs may run
/// or clear the handler, because other owners may use the same play and handler names.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HandlerOwner {
    /// The project's name.
    pub project: String,
    /// The project's clone, if the name is only that of a directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clone_id: Option<String>,
    /// The repository and file of the play, if other projects can share it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub playbook: Option<String>,
    /// The sources of the inventory. Empty if unknown.
    pub inventory: Vec<String>,
}

/// A pending handler as a host stores it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The handler that was notified.
    #[serde(flatten)]
    pub pending: PendingHandler,
    /// The last task that notified it; `None` for a prune, and in files of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifier: Option<Notifier>,
    /// Its owner; `None` in files of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<HandlerOwner>,
}

/// A handler that was notified for a host of a play.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PendingHandler {
    /// The host, by its name in the inventory.
    pub host: String,
    /// The play's name.
    pub play: String,
    /// The name or topic that was notified.
    pub handler: String,
    /// The run whose journal records the notification, so that resuming that run notifies the
    /// handler again. If there is none, this is not the ID of any run.
    #[serde(default)]
    pub run: String,
}
