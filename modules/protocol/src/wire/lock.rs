//! The lock that a run holds on a host. Hosts also store `RunIdentity`, so its fields must remain
//! readable.

use super::PendingHandler;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};

/// The identity of a run that changes hosts, as shown to other runs that find a host locked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunIdentity {
    /// The run ID.
    pub run: String,
    /// The project.
    pub project: String,
    /// The user and machine that started it: `user@machine`.
    pub by: String,
    /// The start time in RFC 3339 format, in UTC.
    pub since: String,
}

impl RunIdentity {
    /// Encodes the identity as URL-safe Base64 of its JSON, which needs no quoting on a command
    /// line.
    pub fn encode(&self) -> String {
        // Serialising plain strings cannot fail.
        URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).unwrap_or_default())
    }

    /// Decodes an identity from `encode`; `None` if it is malformed.
    pub fn decode(encoded: &str) -> Option<RunIdentity> {
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()
    }
}

/// The result of an attempt to lock a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockResponse {
    /// The other run that holds the lock, if any.
    pub holder: Option<RunIdentity>,
    /// Why the lock could not be recorded, in which case other runs will not see it.
    pub write_error: Option<String>,
    /// The program that is still finishing on the host, although the run that started it is gone.
    #[serde(default)]
    pub running_program: Option<String>,
    /// The pending handlers of earlier runs. The list is reliable only once the host is locked.
    #[serde(default)]
    pub pending_handlers: Vec<PendingHandler>,
    /// True if the file of pending handlers was damaged, and the user has not accepted that.
    #[serde(default)]
    pub has_lost_handlers: bool,
    /// Notices for the user about the state stored on the host.
    #[serde(default)]
    pub notices: Vec<String>,
}

/// An agent that has lost its controller, and is still running a program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrphanedAgent {
    /// Its process ID. SIGTERM ends the agent and the program.
    pub pid: u32,
    /// The program, without secrets.
    pub program: String,
}
