//! The lifecycle status of containers.

use super::super::json_at;
use serde_json::Value as Json;

/// A container's lifecycle status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Missing,
    Created,
    Stopped,
    Running,
    Paused,
}

impl Status {
    /// Returns the status in a container's inspection data; `Missing` for null.
    pub(super) fn of(container: &Json) -> Status {
        let state = json_at(container, "State");
        match (container.is_null(), state["Status"].as_str().unwrap_or_default()) {
            (true, _) => Status::Missing,
            _ if state["Paused"] == true => Status::Paused,
            _ if state["Running"] == true => Status::Running,
            (_, "created") => Status::Created,
            _ => Status::Stopped,
        }
    }
    /// Returns true if the container is running or paused.
    pub(super) fn is_running_or_paused(self) -> bool {
        matches!(self, Status::Running | Status::Paused)
    }
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Status::Missing => "absent",
            Status::Created => "created",
            Status::Stopped => "stopped",
            Status::Running => "running",
            Status::Paused => "paused",
        }
    }
}
