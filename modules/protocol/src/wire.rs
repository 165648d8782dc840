//! The messages between the controller and its agent. Both sides are built from the same sources, so
//! any message may change. Types that hosts also store say so.
//!
//! They are sent as [`frames`] over the agent's stdin and stdout. File content is referenced by its
//! digest and sent only on request.

mod availability;
pub mod bytes;
mod codec;
mod encoded;
pub mod frames;
mod handlers;
mod live_output;
mod lock;
mod request;
mod resolution;
mod response;

use crate::change::Change;
use crate::ledger::{Run, TaskOwner};
pub use availability::{
    Availability, Coverage, DeclaredCheck, Survey, SurveyAnswer, SurveyedUnit, WaveSettings,
};
pub use encoded::Encoded;
pub use handlers::{HandlerOwner, HandlerQuery, Notification, Notifier, PendingHandler};
pub use live_output::{LiveOutput, OutputLines};
pub use lock::{LockResponse, OrphanedAgent, RunIdentity};
pub use request::{
    GuardedAttempt, Inspection, JobSettings, JournalStep, LedgerQuery, LockoutProtection, Mode,
    Notifications, ObservedCommand, Operation, Permission, Planning, ProcessSettings,
    QueuePosition, Recording, Request, RollbackTimer, Secrecy, Secrets, Session, call_digest,
};
pub use resolution::{FileSummary, Resolution, Subject};
pub use response::{InterruptedStepState, RESULT_KIND, Response, Status};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The version of both sides. The controller only works with an agent of the same version.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The maximum number of bytes kept from each of a program's two output streams.
pub const OUTPUT_LIMIT: usize = 64 << 20;
/// The heartbeat interval of a run that has locked a host.
pub const LOCK_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);
/// The maximum size in bytes of a blob that is sent in a batch.
pub const MAX_BATCHED_BLOB_BYTES: u64 = 64 << 10;

/// A message from the controller to an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ToAgent {
    /// Run a module, or another operation.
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
    /// A chunk of the full agent, which is compressed with zstd.
    FullAgent {
        /// The SHA-256 of the whole executable, in hex.
        hash: String,
        /// The bytes.
        #[serde(with = "bytes")]
        data: Vec<u8>,
        /// True for the final chunk.
        last: bool,
    },
    /// The full agent is unavailable, for this reason.
    NoFullAgent(String),
    /// The response to `NeedApproval`: true if the changes may be made.
    Approval(bool),
    /// The response to `AboutToChange`.
    Proceed,
    /// The response to `NeedSession`; `None` if no new session could be opened.
    Session(Option<Box<Session>>),
    /// Return the state of the run for a later agent of this user, and exit.
    Suspend {
        /// The process that holds this user's lock until then.
        lock_holder: Option<u32>,
    },
    /// Continue from the state of a suspended agent.
    Resume(Encoded),
    /// The response to `NeedLaterPackages`.
    LaterPackages(Vec<String>),
    /// The response to `ClaimArchives`: the keys of the archives that this agent is to read.
    ClaimedArchives(Vec<String>),
    /// The response to `NeedArchive`; `None` if the agent that claimed it could not read it.
    Archive(Option<Encoded>),
    /// Return this plan's overlay, for another user's agent on the same host.
    TakeOverlay,
    /// Continue from the overlay of another user's agent.
    PutOverlay(#[serde(with = "bytes")] Vec<u8>),
    /// In a plan: mark the content of a path, or without a path anything that is missing, as
    /// unknown from now on.
    MarkUnknown {
        /// The path as written in a task. A trailing `/` includes all missing paths below it.
        path: Option<String>,
        /// A noun phrase for what the content depends on.
        cause: String,
    },
    /// In a plan: this task may or may not run, so whatever it would create may exist from now on.
    PlanConditionalTask {
        /// The task.
        request: Box<Request>,
        /// A noun phrase that describes the task.
        description: String,
    },
    /// List or remove pending handlers.
    QueryHandlers(HandlerQuery),
    /// Remove these pending handlers, without a response.
    ClearHandlers(Vec<PendingHandler>),
    /// Lock this host against changes by other runs until the agent exits.
    Lock(RunIdentity),
    /// The run has ended: record its declarations in the ledger.
    RecordRunEnd {
        /// The run.
        run: Run,
        /// True if it succeeded on all hosts, so there is nothing to resume.
        has_succeeded: bool,
    },
    /// Every host has recorded the run's success: delete its journal.
    DeleteJournal,
    /// The run has accepted the result of a journalled request, although the request failed or
    /// `failed_when` could have rejected it.
    MarkFailureFinal(Box<JournalStep>),
    /// List a project's interrupted runs on this host.
    FindInterruptedRuns(String),
    /// Return the state of a rollback timer.
    CheckRollbackTimer {
        /// The timer's ID.
        id: String,
        /// If true, cancel the timer and keep the changes that it guards.
        disarm: bool,
    },
    /// Manage the rollback that follows a reboot, for the run with this ID.
    GuardBoot(String, BootGuardStep),
    /// Open the SSH port in the firewall that the run with this ID enabled.
    OpenSshPort(String),
    /// Check whether the firewall would block new logins if this plan were applied.
    PredictLockout,
    /// Immediately roll back the changes to login access that the run with this ID has made.
    RollBackAccess(String),
    /// Return the project and host names under which the ledger has tasks.
    FindTaskOwners,
    /// Record that a saved plan is being applied, which must not happen twice.
    RecordPlanUse {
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
    FindPlanUse(String),
    /// Record that a saved plan was applied completely, on all of its hosts.
    MarkPlanApplied {
        /// The plan's ID.
        plan: String,
        /// The run that completed it.
        run: String,
    },
    /// Rename a project in the ledger, or remove it.
    RenameProject {
        /// The project.
        project: String,
        /// Its new name; `None` to remove it.
        to: Option<String>,
    },
    /// Do not start any more requests that were sent ahead of their turn.
    HoldPipelinedRequests,
    /// A heartbeat from the run that has locked this host.
    Heartbeat,
    /// The controller will reconnect if the connection is lost. Keep results for the next agent.
    KeepResults {
        /// A random name, under which the next agent finds this one.
        token: String,
        /// The requests with lower IDs have been answered.
        answered_below: u64,
    },
    /// Take over from the agent that kept its results under this token, once its request has finished.
    CollectResults(String),
    /// Kill the running program and exit. After a mere disconnection, it may be allowed to finish.
    Abort,
    /// Exit. No more messages follow.
    Stop,
}

/// A message from an agent to the controller.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FromAgent {
    /// The first message, sent when the agent has started.
    Hello(Hello),
    /// A request has finished.
    Done(Response),
    /// The agent is exiting because of an internal error. The running request fails, and no other
    /// request has been started.
    Aborting,
    /// The module needs content.
    NeedBlob {
        /// Its digest in hex.
        hash: String,
        /// For larger content, only its size is returned.
        max_bytes: u64,
    },
    /// The module needs several small blobs. Lists their digests in hex.
    NeedSmallBlobs(Vec<String>),
    /// The core agent cannot handle the next request.
    NeedFullAgent,
    /// A request with `announces_change` waits before its first change.
    AboutToChange,
    /// The host's session settings have changed since the agent started.
    NeedSession,
    /// The response to `Suspend`.
    Suspended {
        /// The argument for `Resume`.
        state: Encoded,
        /// As for `Overlay`.
        #[serde(with = "bytes")]
        overlay: Vec<u8>,
    },
    /// The request is about to make changes that its [`Permission`] does not list.
    NeedApproval {
        /// The request ID.
        id: u64,
        /// The changes.
        changes: Vec<Change>,
    },
    /// A plan can resolve the packages of later tasks together with those of the current one.
    NeedLaterPackages,
    /// A plan needs the package archives with these keys, and offers to read them for all hosts.
    ClaimArchives(Vec<String>),
    /// The key and the contents of a claimed archive, or `None` if it cannot be read.
    ShareArchive(String, Option<Encoded>),
    /// A plan needs the contents of the archive with this key, which another agent has claimed.
    NeedArchive(String),
    /// A batch of changes, streamed before the response because a planned module has found so many.
    Changes {
        /// The request ID.
        id: u64,
        /// The number of previously streamed changes that are still valid.
        after: usize,
        /// The changes.
        changes: Vec<Change>,
    },
    /// New output of a program that the request with this ID is running.
    Output(u64, OutputLines),
    /// The response to `QueryHandlers`, or why the file of pending handlers is unusable.
    Handlers(Result<Vec<Notification>, String>),
    /// The response to `RecordRunEnd`: why the run could not be recorded, if it could not.
    RunEndRecorded(Option<String>),
    /// The response to `FindInterruptedRuns`.
    InterruptedRuns(Vec<String>),
    /// The response to `CheckRollbackTimer`.
    RollbackTimerState(RollbackState),
    /// The response to `GuardBoot`, or why the boot cannot be guarded.
    BootGuarded(Result<RollbackState, String>),
    /// The response to `RollBackAccess`.
    AccessRolledBack(RollbackState),
    /// The response to `OpenSshPort`: the port and the firewall.
    SshPortOpened(Option<String>),
    /// The response to `PredictLockout`: the firewall and the port that it would block.
    PredictedLockout(Option<String>),
    /// The response to `Lock`, and the agent that holds the lock only to finish its request.
    Locked(LockResponse, Option<OrphanedAgent>),
    /// The response to `CollectResults`. The requests without a result have not run. `None` if that
    /// agent is gone, so that nobody can tell.
    CollectedResults(Option<Vec<Response>>),
    /// The response to `RecordPlanUse`: when and by whom the plan was already applied, if it was,
    /// or an error.
    PlanUseRecorded(Result<Option<String>, String>),
    /// The response to `FindPlanUse`: `None` if the plan was not applied, or an error.
    PlanUse(Result<Option<AppliedPlanRecord>, String>),
    /// The response to `RenameProject`: the number of the project's tasks on this host, or an
    /// error.
    ProjectRenamed(Result<usize, String>),
    /// The response to `FindTaskOwners`.
    TaskOwners {
        /// The project and host names.
        names: Vec<TaskOwner>,
        /// The sources of each inventory that they have tasks from.
        inventories: Vec<(TaskOwner, Vec<String>)>,
        /// The last run of each project, host name and inventory.
        last_runs: Encoded,
    },
    /// The response to `TakeOverlay`.
    Overlay(#[serde(with = "bytes")] Vec<u8>),
}

/// An agent's handshake. Every field has a default, so that the controller can report the version of
/// any agent.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Hello {
    /// The agent's [`VERSION`].
    pub version: String,
    /// Its process ID.
    pub pid: u32,
    /// The user that it runs as.
    pub user: String,
    /// Handlers that earlier runs notified as this user and that have not run.
    pub pending_handlers: Vec<PendingHandler>,
    /// Identifies the agent's file system, to distinguish it from those of other machines.
    pub file_system_id: String,
    /// The result of taking the lock, if the agent was started with a run identity.
    pub lock_response: Option<LockResponse>,
    /// True if this user or root has a ledger.
    pub has_ledger: bool,
    /// Notices for the user about the state stored on the host.
    pub notices: Vec<String>,
}

impl Hello {
    /// Creates the handshake of an agent of this build that has nothing to report.
    pub fn new(user: String, file_system_id: String) -> Hello {
        Hello {
            version: VERSION.to_owned(),

            pid: std::process::id(),
            user,
            file_system_id,
            ..Hello::default()
        }
    }
}

/// A complete small blob.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SmallBlob {
    /// Its digest in hex.
    pub hash: String,
    /// The bytes.
    #[serde(with = "bytes")]
    pub data: Vec<u8>,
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
    /// The run that completed it, or else the one that began it.
    pub run: String,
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

/// The steps that protect a reboot against settings which take effect only then.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BootGuardStep {
    /// Keep a copy of the lockout guard's backups, which the next login test deletes.
    KeepBackups,
    /// Restore those copies this many seconds after the next boot.
    Arm(u64),
    /// Keep the changes, unless they have been rolled back already.
    Disarm,
}
