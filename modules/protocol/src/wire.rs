//! The messages between the controller and its agent. They are not part of the public API: both
//! sides are built from the same sources, so any message may change.
//!
//! They are sent as [`frames`](crate::messages::frames) over the agent's stdin and stdout. File
//! content is referenced by its digest and sent only on request.

mod codec;
mod encoded;
mod handlers;
mod live_output;
mod request;

use crate::change::Change;
use crate::ledger::{Ledger, Run};
use crate::messages::{
    AppliedPlanRecord, JournalStep, LockResponse, PackageFiles, PendingHandler, Response,
    RollbackState, RunIdentity, SmallBlob, Status, UndeclaredResources, bytes,
};
pub use encoded::Encoded;
pub use handlers::{HandlerOwner, HandlerQuery, Notification, Notifier};
pub use live_output::{LiveOutput, OutputLines};
pub use request::{
    Inspection, LedgerQuery, LockoutProtection, Mode, Notifications, Operation, Permission,
    Planning, ProcessSettings, Recording, Request, Secrecy, Secrets, Session,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use crate::compat::wire as released;

/// A message from the controller to an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ToAgent {
    /// The controller's first message, which has no response. Without it, the agent expects the
    /// released messages.
    Begin,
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
    /// Return the file lists of these installed packages immediately. Only released controllers ask.
    FindPackageFiles(Vec<String>),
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
    /// A journalled request failed but the run continues, so its result is final.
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
    /// Open the SSH port in the firewall that the run with this ID enabled.
    OpenSshPort(String),
    /// Check whether the firewall would block new logins if this plan were applied.
    PredictLockout,
    /// Immediately roll back the changes to login access that the run with this ID has made.
    RollBackAccess(String),
    /// Return the resources that would no longer be declared if this run ended now.
    FindUndeclared(Run),
    /// Return only the project and host [`names`](UndeclaredResources::names) under which the
    /// ledger has tasks.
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
    MarkPlanApplied(String),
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
    Done(Completion),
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
    /// The response to `FindPackageFiles`.
    PackageFiles(Vec<PackageFiles>),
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
    CollectedResults(Option<Vec<Completion>>),
    /// The response to `ReadLedger`.
    Ledger {
        /// The ledger of the agent's user, or its path and the error if it cannot be read.
        ledger: Result<Ledger, String>,
        /// True if root also has a ledger on the host, which this user cannot read.
        root_has_ledger: bool,
    },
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
        /// The user, and the project and host names.
        names: UndeclaredResources,
        /// The sources of each inventory that they have tasks from.
        inventories: Vec<(crate::ledger::TaskOwner, Vec<String>)>,
        /// The last run of each project, host name and inventory.
        last_runs: Encoded,
    },
    /// The response to `FindUndeclared`.
    Undeclared(UndeclaredResources),
    /// The response to `TakeOverlay`.
    Overlay(#[serde(with = "bytes")] Vec<u8>),
}

/// An agent that has lost its controller, and is still running a program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrphanedAgent {
    /// Its process ID. SIGTERM ends the agent and the program.
    pub pid: u32,
    /// The program, without secrets.
    pub program: String,
}

/// An agent's handshake. The agent sends it before it can know which messages the controller uses,
/// so the encoded field names are those of the released handshake.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Hello {
    /// The agent's [`VERSION`](crate::messages::VERSION).
    pub version: String,
    /// False for an agent of a release that predates these messages.
    pub supports_wire: bool,
    /// Its process ID.
    pub pid: u32,
    /// The user that it runs as.
    pub user: String,
    /// Handlers that earlier runs notified as this user and that have not run.
    #[serde(rename = "owed")]
    pub pending_handlers: Vec<PendingHandler>,
    /// Identifies the agent's file system, to distinguish it from those of other machines.
    #[serde(rename = "tree")]
    pub file_system_id: String,
    /// The result of taking the lock, if the agent was started with a run identity.
    #[serde(rename = "claimed")]
    pub lock_response: Option<LockResponse>,
    /// Notices for the user about the state stored on the host.
    pub notices: Vec<String>,
}

impl Hello {
    /// Creates the handshake of an agent of this build that has nothing to report.
    pub fn new(user: String, file_system_id: String) -> Hello {
        let version = crate::messages::VERSION.to_owned();
        Hello {
            version,
            supports_wire: true,
            pid: std::process::id(),
            user,
            file_system_id,
            ..Hello::default()
        }
    }
}

/// The result of a [`Request`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Completion {
    /// The part that every operation has, and that the journal stores.
    pub response: Response,
    /// The answer to a [`LedgerQuery`]. A query that has failed may have a partial answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<Encoded>,
    /// Why no undo data was kept, although the request asked for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo_failure: Option<String>,
    /// True if only the agent's memory has what the request has declared, so a reboot would lose it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unjournalled: bool,
    /// True if the response rests on changes that earlier tasks have only planned.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_planned_state: bool,
    /// True if `--observe` has seen the task's command write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_observed_write: bool,
    /// In a plan, the removals that the task declares, but whose targets are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub idle_removals: Vec<crate::change::Change>,
    /// See [`Planning::reports_present_changes`]. `None` if the module fails on the host as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub present_changes: Option<Vec<Change>>,
}

impl From<Response> for Completion {
    fn from(response: Response) -> Completion {
        Completion { response, ..Completion::default() }
    }
}

impl Completion {
    /// Returns the answer to a ledger query.
    ///
    /// # Errors
    /// The ledger cannot be read, or a removal has failed.
    pub fn ledger_answer<T: DeserializeOwned>(&self) -> Result<T, String> {
        match (&self.response.status, &self.answer) {
            (Status::Failed(failure), _) => Err(failure.message.clone()),
            (Status::Unknown(why), _) => Err(why.clone()),
            (_, Some(answer)) => answer.decode(),
            (_, None) => Err("the agent did not answer a query about the ledger".to_owned()),
        }
    }
}
