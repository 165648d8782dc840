//! The controller's ledger queries and their responses.
//!
//! `ToAgent` and `FromAgent` are released enums and cannot get new variants, so a query is sent as
//! a reserved argument of a module request, and its answer as a return value.

use super::model::Commit;
use super::prune::Orphan;
use super::skipped::SkippedTasks;
use super::undo::{StepRequest, UndoRecording};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::ledger::{OwnerOverlap, Run, TaskOwner};
use protocol::messages::{Request, Response, Status};
use protocol::value::Value;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const QUERY_ARGUMENT: &str = "_ledger";
/// Present if the query may run any module.
const FULL_AGENT_ARGUMENT: &str = "_ledger_runs_modules";
const ANSWER_KEY: &str = "ledger";

/// A query or update of one user's ledger.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Query {
    /// Returns the [`Summary`] for an inventory host.
    Summary(String),
    /// Returns the [`DriftReport`](super::DriftReport) for an inventory host, and optionally only
    /// one project.
    Drift(String, Option<String>),
    /// Returns the [`Inspection`] of the ledger as it would be if the run ended now.
    Inspect(RunReport),
    /// Returns the indexes of those orphans from another user's ledger that this run or this ledger
    /// still needs.
    Needed(RunReport, Vec<Orphan>),
    /// Removes the orphans of one task, and returns a [`KeptResource`] for each one that is kept.
    Remove {
        /// The project and the inventory host.
        owner: TaskOwner,
        /// The orphans.
        orphans: Vec<Orphan>,
        /// Whether packages are removed too.
        removes_packages: bool,
    },
    /// Returns the [`DeclaredAccounts`].
    Accounts,
    /// Supplies the run report for the `Close` message that follows.
    Finish(RunReport),
    /// Returns the [`UndoHistory`](super::undo::UndoHistory) of a project on an inventory host.
    UndoHistory(TaskOwner),
    /// Plans or performs a step of an undo, and returns its [`StepAnswer`](super::undo::StepAnswer).
    Undo(StepRequest),
}

/// The details of a run on one host that only the controller has.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunReport {
    /// The run, with only this host.
    pub run: Run,
    /// The commit that it was started from.
    pub commit: Option<Commit>,
    /// The tasks that it did not evaluate.
    pub skipped: SkippedTasks,
    /// The users that its tasks became.
    pub users: BTreeSet<String>,
    /// The names of the tasks that declared resources on another host.
    pub delegated_tasks: BTreeSet<String>,
    /// The names of the plays that the host took part in.
    pub plays: BTreeSet<String>,
    /// True if the host was reached over several connections, so that one user may have several
    /// agents.
    pub has_several_connections: bool,
    /// True if the user interrupted it, and is waiting for it to end.
    pub is_interrupted: bool,
    /// The only role that the run covers. The tasks of all other roles remain declared.
    #[serde(default)]
    pub role: Option<String>,
    /// The run under which undo data is kept.
    #[serde(default)]
    pub recording: Option<UndoRecording>,
    /// The tasks whose effects no agent could record for an undo, each with the reason.
    #[serde(default)]
    pub irreversible: Vec<(String, String)>,
    /// The other tasks that ran commands, although they reported no change.
    #[serde(default)]
    pub unreported: Vec<String>,
}

/// The ledger data that `ReadLedger` does not return.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Summary {
    /// The commits of runs, by run ID.
    pub commits: BTreeMap<String, Commit>,
    /// The users that each project's tasks became.
    pub users: BTreeMap<String, BTreeSet<String>>,
    /// The IDs of the runs that were undos.
    #[serde(default)]
    pub undos: BTreeSet<String>,
}

/// A ledger's view of the current run.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Inspection {
    /// The user whose ledger it is.
    pub user: String,
    /// The resources that the run did not declare, in the order in which to remove them. Empty
    /// unless the run is complete.
    pub orphans: Vec<Orphan>,
    /// How many resources the project had before the run.
    pub managed_count: usize,
    /// Other names under which the ledger has the run's tasks.
    pub similar_deployments: Vec<OwnerOverlap>,
    /// The users that the project's tasks have ever become.
    pub users: BTreeSet<String>,
    /// Warnings about resources that another project declares differently.
    pub conflicts: Vec<String>,
    /// The commit of the project's last recorded run.
    pub last_commit: Option<Commit>,
    /// True if root has a ledger too, which this user cannot read.
    pub root_has_ledger: bool,
    /// Secrets that may appear in names.
    pub secrets: Vec<String>,
    /// The other projects and host names that have resources in the ledger.
    #[serde(default)]
    pub other_names: Vec<TaskOwner>,
    /// The roles whose tasks have resources of the project.
    #[serde(default)]
    pub roles: BTreeSet<String>,
}

/// An orphan that was not removed.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeptResource {
    /// Its index in the query.
    pub index: usize,
    /// Why it is kept; empty if it is not worth mentioning.
    pub reason: String,
}

/// The user accounts that tasks declare, by the digests of their names.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DeclaredAccounts(pub(super) BTreeSet<String>);

impl DeclaredAccounts {
    /// Returns true if a task declares the user, or an SSH key for the user.
    pub fn contains(&self, user: &str) -> bool {
        self.0.contains(&super::model::digest(user))
    }
}

impl RunReport {
    /// Starts the report of a run.
    pub fn of(run: Run) -> RunReport {
        RunReport { run, ..RunReport::default() }
    }

    /// Returns false if the run is limited to a role, and the recorded task is not in that role.
    pub fn covers(&self, task_name: &str) -> bool {
        self.role.as_deref().is_none_or(|role| role_of(task_name) == Some(role))
    }
}

/// Extracts the role from a recorded task name, which has the form `ROLE : TASK`.
pub(super) fn role_of(task_name: &str) -> Option<&str> {
    task_name.split_once(" : ").map(|(role, _)| role)
}

pub(super) fn encode(value: &impl Serialize) -> Value {
    // Derived serialisation into memory cannot fail. If it did, the receiver would reject the empty
    // message.
    STANDARD.encode(rmp_serde::to_vec_named(value).unwrap_or_default()).into()
}

pub(super) fn decode<T: DeserializeOwned>(value: Option<&Value>) -> Result<T, String> {
    let bytes = STANDARD
        .decode(value.and_then(Value::as_str).unwrap_or_default())
        .map_err(|error| error.to_string())?;
    rmp_serde::from_slice(&bytes)
        .map_err(|error| format!("a message about the ledger cannot be read: {error}"))
}

impl Query {
    /// Builds the request that carries this query. `live` is false in a plan, whose changes the
    /// answer then takes into account.
    pub fn request(&self, id: u64, live: bool) -> Request {
        let mut request = Request { id, module: "ping".into(), live, ..Request::default() };
        request.args.insert(QUERY_ARGUMENT.into(), encode(self));
        if matches!(self, Query::Drift(..) | Query::Remove { .. } | Query::Undo(_)) {
            request.args.insert(FULL_AGENT_ARGUMENT.into(), true.into());
        }
        request
    }

    /// Extracts the answer from a response.
    ///
    /// # Errors
    /// The ledger cannot be read, or a removal has failed.
    pub fn answer<T: DeserializeOwned>(response: &Response) -> Result<T, String> {
        match &response.status {
            Status::Failed(failure) => Err(failure.message.clone()),
            Status::Unknown(why) => Err(why.clone()),
            _ => decode(response.returns.get(ANSWER_KEY)),
        }
    }

    /// Extracts the answer from a response, even if the request has failed or is incomplete.
    pub fn partial_answer<T: DeserializeOwned>(response: &Response) -> Option<T> {
        decode(response.returns.get(ANSWER_KEY)).ok()
    }

    pub(super) fn from_request(request: &Request) -> Result<Query, String> {
        decode(request.args.get(QUERY_ARGUMENT))
    }
}

pub(super) fn with_answer(mut response: Response, answer: &impl Serialize) -> Response {
    response.returns.insert(ANSWER_KEY.into(), encode(answer));
    response
}

/// Returns true if `RunLog::handle_query` handles this request.
pub fn is_query(request: &Request) -> bool {
    request.args.contains_key(QUERY_ARGUMENT)
        || request.undo.as_ref().is_some_and(|undo| !undo.disturbs)
}

/// Returns true if a query may run modules that the core agent lacks.
pub fn needs_full_agent(request: &Request) -> bool {
    request.args.contains_key(FULL_AGENT_ARGUMENT)
}
