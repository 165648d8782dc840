//! The released messages between a controller and an agent, sent as [`frames`] over stdin and
//! stdout. Fields are encoded by name, so either side may be newer. File content is referenced by
//! its digest (`formats::digest::CONTENT_ALGORITHM`) and sent only on request.
//!
//! The agent accepts [`ToAgent`] and [`Request`] from other programs. `engine` itself sends newer
//! messages, which are built from the other types in this module.

pub mod bytes;
pub mod frames;
mod request;

use crate::change::{Change, ResourcePattern};
use crate::ledger::{Ledger, OwnerOverlap, Resource, Run, Task};
use crate::outcome::Failure;
use crate::value::Map;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
pub use frames::{
    FRAME_LIMIT, MAX_CONTENT_CHUNK_BYTES, compress_frame, decode, encode, encode_with_capacity,
    read_frame, write_frame,
};
pub use request::{
    JournalStep, QueuePosition, Request, ReviewedPackages, RollbackTimer, UndoRequest,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[doc(hidden)]
pub use crate::compat::messages::*;

/// The version of both sides. The controller only works with an agent of the same version.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The maximum number of bytes kept from each of a program's two output streams.
pub const OUTPUT_LIMIT: usize = 64 << 20;
/// The heartbeat interval of a run that has locked a host.
pub const LOCK_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);
/// The name that a core agent requests in place of a digest to get the full agent. The response is
/// compressed with zstd. Its digest is this prefix followed by the agent's SHA-256, which is also
/// the agent's file name on the host.
pub const FULL_AGENT_BLOB_PREFIX: &str = "agent-";
/// The name that an agent requests in place of a digest to get the packages that later tasks of a
/// plan will install. The response is a single chunk with one name per line.
pub const LATER_PACKAGES_REQUEST: &str = "later-packages";

/// A message from the controller to an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ToAgent {
    /// Run a module.
    Run(Box<Request>),
    /// A chunk of content that the agent requested.
    Blob {
        /// Its digest in hex.
        hash: String,
        /// The bytes.
        #[serde(with = "bytes")]
        data: Vec<u8>,
        /// True for the final chunk.
        last: bool,
    },
    /// The requested content exceeds the size limit in the agent's request.
    LargeBlob {
        /// Its digest in hex.
        hash: String,
        /// Its size in bytes.
        size: u64,
    },
    /// The requested content is unavailable.
    NoBlob {
        /// Its digest in hex.
        hash: String,
        /// The reason.
        why: String,
    },
    /// Small blobs that the agent requested together. Unavailable ones are omitted.
    SmallBlobs(Vec<SmallBlob>),
    /// The file lists of the requested packages, from other hosts of the run.
    PackageFiles(Vec<PackageFiles>),
    /// Return the file lists of these installed packages immediately.
    FindPackageFiles(Vec<String>),
    /// Return this plan's overlay, for another user's agent on the same host.
    TakeOverlay,
    /// Continue from the overlay of another user's agent.
    PutOverlay(#[serde(with = "bytes")] Vec<u8>),
    /// In a plan: mark the content of a path, or without a path anything that is missing, as
    /// unknown from now on.
    LeaveOpen {
        /// The path as written in a task. A trailing `/` includes all missing paths below it.
        path: Option<String>,
        /// A noun phrase for what the content depends on.
        why: String,
    },
    /// In a plan: this task may or may not run, so whatever it would create may exist from now on.
    MayRun {
        /// The task.
        request: Box<Request>,
        /// A noun phrase that describes the task.
        what: String,
    },
    /// These handlers have run and are no longer pending.
    Settle(Vec<PendingHandler>),
    /// Lock this host against changes by other runs until the agent exits.
    Lock(RunIdentity),
    /// The run has ended: record its declarations in the ledger.
    Close {
        /// The run.
        run: Run,
        /// True if it succeeded on all hosts, so there is nothing to resume.
        well: bool,
    },
    /// Every host has recorded the run's success: delete its journal.
    Forget,
    /// A journalled module request failed but the run continues, so its result is final.
    Stand(Box<JournalStep>),
    /// List a project's interrupted runs on this host.
    FindBroken(String),
    /// Return the state of a rollback timer.
    LookAtGuard {
        /// The timer's ID.
        id: String,
        /// If true, cancel the timer and keep the changes that it guards.
        disarm: bool,
    },
    /// Open the SSH port in the firewall that the run with this ID enabled.
    LetIn(String),
    /// Check whether the firewall would block new logins if this plan were applied.
    WouldShut,
    /// Roll back the changes to login access that the run with this ID has made.
    PutBack(String),
    /// Return the resources that would no longer be declared if this run ended now. For
    /// `Run::default()`, return only the project and host [`names`](UndeclaredResources::names)
    /// under which the ledger has tasks.
    FindUndeclared(Run),
    /// Record that a saved plan is being applied, which must not happen twice.
    UsePlan {
        /// The plan's ID.
        plan: String,
        /// The run that applies it.
        run: String,
        /// When it is applied.
        when: String,
        /// Who applies it.
        by: String,
    },
    /// Return whether and how a saved plan was applied on this host.
    FindPlan(String),
    /// Record that a saved plan was applied completely, on all of its hosts.
    FinishPlan(String),
    /// Rename a project in the ledger, or remove it.
    RenameProject {
        /// The project.
        project: String,
        /// Its new name; `None` to remove it.
        to: Option<String>,
    },
    /// Return the ledger.
    ReadLedger,
    /// Do not start any more requests that were sent ahead of their turn.
    Hold,
    /// A heartbeat from the run that has locked this host.
    Beat,
    /// Exit. No more messages follow.
    Stop,
}

/// The maximum size in bytes of a blob that is sent in a batch.
pub const MAX_BATCHED_BLOB_BYTES: u64 = 64 << 10;

/// A complete small blob.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SmallBlob {
    /// Its digest in hex.
    pub hash: String,
    /// The bytes.
    #[serde(with = "bytes")]
    pub data: Vec<u8>,
}

/// The paths outside `/usr` that belong to an installed package.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageFiles {
    /// The package.
    pub name: String,
    /// Its files and directories.
    pub paths: Vec<String>,
}

/// A message from an agent to the controller.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FromAgent {
    /// The first message, sent when the agent has started.
    Hello {
        /// [`VERSION`] of the agent.
        version: String,
        /// The user that it runs as.
        user: String,
        /// Handlers that earlier runs notified as this user and that have not run.
        #[serde(default)]
        owed: Vec<PendingHandler>,
        /// Identifies the agent's file system, to distinguish it from those of other machines.
        #[serde(default)]
        tree: String,
        /// The result of taking the lock, if the agent was started with a run identity.
        #[serde(default)]
        claimed: Option<LockResponse>,
        /// Notices for the user about the state stored on the host.
        #[serde(default)]
        notices: Vec<String>,
    },
    /// A module has finished.
    Done(Response),
    /// The agent is exiting because of an internal error. The running module fails, and no other
    /// request has been started.
    BreaksOff,
    /// The module needs content.
    NeedBlob {
        /// Its digest in hex.
        hash: String,
        /// The size limit in bytes. For larger content, only its size is returned.
        most: u64,
    },
    /// The module needs several blobs, each no larger than [`MAX_BATCHED_BLOB_BYTES`]. Lists their digests in hex.
    NeedSmallBlobs(Vec<String>),
    /// A plan installs these packages, and their file lists are not available on this host. Another
    /// host may have them.
    NeedPackageFiles(Vec<String>),
    /// The response to `FindPackageFiles`.
    PackageFiles(Vec<PackageFiles>),
    /// A batch of changes, streamed before the response because a planned module has found so many.
    Changes {
        /// The request ID.
        id: u64,
        /// The number of previously streamed changes that are still valid.
        after: usize,
        /// The changes.
        changes: Vec<Change>,
    },
    /// The response to `Close`: why the run could not be recorded, if it could not.
    Closed(Option<String>),
    /// The response to `FindBroken`: the project's interrupted runs.
    Broken(Vec<String>),
    /// The response to `LookAtGuard` and `PutBack`.
    Guard(RollbackState),
    /// The response to `LetIn`: the port and the firewall.
    LetIn(Option<String>),
    /// The response to `WouldShut`: the firewall and the port that it would block.
    WouldShut(Option<String>),
    /// The response to `Lock`.
    Locked(LockResponse),
    /// The response to `ReadLedger`.
    Ledger {
        /// The ledger of the agent's user.
        ledger: Ledger,
        /// True if root also has a ledger on the host, which this user cannot read.
        roots: bool,
        /// The ledger's path and the error, if it cannot be read.
        damaged: Option<String>,
    },
    /// The response to `UsePlan`: when and by whom the plan was already applied, if it was, or an
    /// error.
    PlanUsed(Result<Option<String>, String>),
    /// The response to `FindPlan`: `None` if the plan was not applied, or an error.
    PlanFound(Result<Option<AppliedPlanRecord>, String>),
    /// The response to `RenameProject`: the number of the project's tasks on this host, or an
    /// error.
    ProjectRenamed(Result<usize, String>),
    /// The response to `FindUndeclared`.
    Undeclared(UndeclaredResources),
    /// The response to `TakeOverlay`.
    Overlay(#[serde(with = "bytes")] Vec<u8>),
}

/// The state of a journalled module request when its run was interrupted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InterruptedStepState {
    /// True if it had finished; false if it had only started a change.
    pub finished: bool,
    /// True if it had changed something.
    pub changed: bool,
    /// True if the run continued although the step failed.
    pub stands: bool,
}

/// The resources that a project no longer declares for a host, according to one user's ledger.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct UndeclaredResources {
    /// The user.
    pub user: String,
    /// The tasks, in the order in which they were declared.
    pub tasks: Vec<Task>,
    /// Their resources that another project or host still declares, each with that owner.
    pub others: Vec<(Resource, String)>,
    /// The total number of the project's resources on the host.
    pub managed: usize,
    /// The undeclared resources that still exist.
    #[serde(default)]
    pub left: Vec<Resource>,
    /// Resources that are always kept, because another project of the same name may have declared
    /// them.
    #[serde(default)]
    pub doubtful: Vec<Resource>,
    /// The number of tasks recorded under the project's own name before this run.
    #[serde(default)]
    pub known: usize,
    /// Other project or host names under which the ledger has the run's tasks, as after a rename.
    #[serde(default)]
    pub names: Vec<OwnerOverlap>,
    /// True if root also has a ledger on the host, which this user cannot read.
    pub roots: bool,
    /// The ledger's path and the error, if it cannot be read.
    #[serde(default)]
    pub damaged: Option<String>,
}

/// A host's record of an applied saved plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedPlanRecord {
    /// The start time in RFC 3339 format, in UTC.
    pub when: String,
    /// Who applied it; empty if that was not recorded.
    pub by: String,
    /// True if it was applied completely, on all of its hosts.
    pub whole: bool,
}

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
    pub trouble: Option<String>,
    /// The program that is still finishing on the host, although the run that started it is gone.
    #[serde(default)]
    pub doing: Option<String>,
    /// The pending handlers of earlier runs. The list is reliable only once the host is locked.
    #[serde(default)]
    pub owed: Vec<PendingHandler>,
    /// Notices for the user about the state stored on the host.
    #[serde(default)]
    pub notices: Vec<String>,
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

/// The response to a [`Request`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Response {
    /// The request ID.
    pub id: u64,
    /// The outcome.
    pub status: Status,
    /// Return values, with Ansible's names.
    pub returns: Map,
    /// What changed, or would change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// Warnings for the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The resources that remain of a task that was undone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<RetainedResource>,
    /// True if something that affects login access has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub access: bool,
    /// True if the host will roll back the changes unless the timer is disarmed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guarded: bool,
    /// The requested resources (`Request::only`) that this task manages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub met: Vec<ResourcePattern>,
    /// Set if the step had finished or started before its run was interrupted. `changes` then lists
    /// only what was done now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<InterruptedStepState>,
}

/// The outcome of a module run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub enum Status {
    /// It succeeded.
    #[default]
    Done,
    /// It succeeded, and its own conditions meant that there was nothing to do.
    Skipped,
    /// It failed.
    Failed(Failure),
    /// The result is unknown until apply. The string describes what it depends on.
    Unknown(String),
    /// It was not started, because an earlier step failed.
    Refused,
}

/// A resource that is not removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedResource {
    /// The resource.
    pub resource: Resource,
    /// The reason.
    pub why: String,
    /// True if it can never be removed, so the ledger stops tracking it.
    pub given_up: bool,
}

/// The state of a rollback timer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RollbackState {
    /// It is armed.
    Armed,
    /// It was disarmed, so the changes are kept.
    Disarmed,
    /// It expired, and these resources were restored.
    PutBack(Vec<String>),
}
