//! The controller's request to run a module, or another operation on a host.

use super::response::{Response, Status};
use super::{Encoded, HandlerOwner, LiveOutput, Notifier, PendingHandler, bytes};
use super::{Survey, WaveSettings};
use crate::change::{Change, ResourcePattern};
use crate::ledger::TaskMetadata;
use crate::model::task_permit::TaskPermit;
use crate::model::text::Text;
use crate::protection::Protection;
use crate::value::Map;
use serde::{Deserialize, Serialize};
use std::ops::Not;
use std::path::PathBuf;

/// No name is longer (`PATH_MAX`), so a longer secret cannot occur in one.
const MAX_NAME_BYTES: usize = 4096;

/// What a process starts with if it becomes a user in one particular way.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Session {
    /// The working directory.
    pub directory: PathBuf,
    /// The permission bits that new files lack.
    pub umask: u32,
    /// The content of `/proc/self/limits`.
    pub limits: String,
    /// All environment variables.
    pub variables: Vec<(String, String)>,
}

/// One operation on a host. It has no `Default`, so that no sender can omit its [`Mode`] or its
/// [`Permission`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Request {
    /// The request ID, chosen by the controller and repeated in the response.
    pub id: u64,
    /// What to do.
    pub operation: Operation,
    /// Whether the host is changed, and otherwise how the changes are simulated.
    pub mode: Mode,
    /// The changes that the request may make to the host.
    pub permission: Permission,
    /// True for a query that another host delegates to the controller, where other projects may be at
    /// work. Only the controller reads this.
    #[serde(skip)]
    pub needs_no_lock: bool,
    /// What the request must not destroy, whatever its permission.
    #[serde(default, skip_serializing_if = "Protection::is_empty")]
    pub protection: Protection,
    /// The short name of the module to run, or to which the operation's changes are attributed.
    pub module: String,
    /// The module's arguments, rendered, without secret marks.
    pub args: Map,
    /// How the module's programs run.
    pub process: ProcessSettings,
    /// What the ledger and the undo data learn about the task.
    pub recording: Recording,
    /// The handlers that a change makes pending.
    pub notifications: Notifications,
    /// What the host must not store or show.
    pub secrecy: Secrecy,
    /// What a plan knows about the task.
    pub planning: Planning,
    /// How the host recovers if the change blocks logins.
    pub lockout: LockoutProtection,
    /// Set in a play whose waves depend on the availability of its members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wave: Option<Box<WaveSettings>>,
    /// True if other agents must end before the request changes anything.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub announces_change: bool,
    /// A condition on the task's changes, which the host checks first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub precondition: Option<Encoded>,
    /// True if only the changes are used, not the return values, so expensive values may be
    /// omitted.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_result_unused: bool,
    /// Its position in the queue; `None` for a request that is never refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_position: Option<QueuePosition>,
    /// The targeted resources. A task that manages none of them is only planned, not applied.
    /// `None` targets everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub targets: Option<Vec<ResourcePattern>>,
    /// Identifies the step in the host's journal, so that the run can be resumed; `None` if it is
    /// not journalled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<Box<JournalStep>>,
    /// Set for a task with `creates` or `removes`, unless hosts keep no records of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<Box<GuardedAttempt>>,
    /// True if probes that an interrupted run had sent ahead must be repeated, because that run may
    /// have discarded their results.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub are_probes_outdated: bool,
}

/// How a module's programs run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ProcessSettings {
    /// The task's environment variables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environment: Vec<(String, String)>,
    /// The Python interpreters to try in order, if the host's variables choose any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub python_candidates: Vec<String>,
    /// The task's working directory; `None` for the agent's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<PathBuf>,
    /// The session of the task's `become` settings, if it may differ from the agent's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Box<Session>>,
    /// True if the agent asks for a new session once the host's session settings have changed.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub renews_session: bool,
    /// The module's timeout; 0 for no limit.
    #[serde(default)]
    pub timeout_seconds: u64,
    /// True if the module finishes although the connection is lost. Only a controller that sends
    /// `Abort` when it is interrupted may set this.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub outlives_connection: bool,
    /// Set if the output of slow programs is reported while they run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live_output: Option<LiveOutput>,
}

/// What the ledger and the undo data learn about a task.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Recording {
    /// A stable ID that distinguishes the task from others that declare the same resources
    /// elsewhere; empty if there is none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub task_id: String,
    /// The task's details for the ledger; `None` if it is not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<TaskMetadata>,
    /// The name of a handler, for the history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handler: Option<String>,
    /// The role that the recorded task belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Where the recorded task comes from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<Encoded>,
    /// The run under which undo data is kept: a `host::ledger::undo::UndoRecording`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<Encoded>,
}

/// The handlers that a task's first change makes pending.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Notifications {
    /// The handlers that this task notifies. They are recorded before its first change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub handlers: Vec<PendingHandler>,
    /// The later tasks that depend on a change by this one. They are recorded like a handler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dependents: Option<Box<PendingHandler>>,
    /// The task to store with those handlers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifier: Option<Notifier>,
    /// The owner to store with those handlers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Box<HandlerOwner>>,
    /// True if the handlers were recorded when the job of this request started. They may have run
    /// since, so the job must not record them again.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub are_recorded: bool,
}

impl Notifications {
    /// Returns everything that becomes pending.
    pub fn pending(&self) -> Vec<PendingHandler> {
        self.handlers.iter().chain(self.dependents.as_deref()).cloned().collect()
    }

    /// Returns true if nothing becomes pending.
    pub fn is_empty(&self) -> bool {
        self.handlers.is_empty() && self.dependents.is_none()
    }
}

/// What a host must not store or show of a task.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Secrecy {
    /// True if the arguments contain a secret, which makes the files that the task writes secret
    /// too.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub has_secrets: bool,
    /// What to keep out of the ledger and the undo data.
    #[serde(default, skip_serializing_if = "Secrets::is_empty")]
    pub secrets: Secrets,
    /// The redacted form of the text that the task writes, if that text contains secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redacted_content: Option<Text>,
}

/// What a plan knows about a task, and how it may find out more.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Planning {
    /// In a plan: set if [`crate::value::UNKNOWN_PLACEHOLDER`] replaces some values in the
    /// arguments, and describes what they depend on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placeholder_cause: Option<String>,
    /// True if the run has not yet planned a change on any host, so a failure now would also occur
    /// in the apply.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_before_any_change: bool,
    /// In a plan: true if the agent may look instead of guessing (`--observe`).
    #[serde(default, skip_serializing_if = "Not::not")]
    pub observes: bool,
    /// In a plan: set if the task's own command may run in the sandbox.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_command: Option<Box<ObservedCommand>>,
    /// In a plan: set if the task may not run, and names it. The response lists its changes as if it
    /// ran, but later tasks see them only as possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conditional_task: Option<String>,
    /// True in a plan if the apply will run the task in check mode, so that it affects no later task.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_only_checked: bool,
    /// True if a plan lists each recursive change as one change.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub summarises_trees: bool,
    /// True if the response also has the answer to [`Inspection::PresentChanges`].
    #[serde(default, skip_serializing_if = "Not::not")]
    pub reports_present_changes: bool,
    /// True if the response says what the task's names stand for.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub reports_resolutions: bool,
}

/// What the agent needs to judge the answer of a command that a plan runs in the sandbox.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ObservedCommand {
    /// True if an answer that may change is returned as expected. Otherwise it is unknown.
    pub may_expect_answer: bool,
    /// The project and host. Until they have been applied once, answers change on the way.
    pub owner: Option<crate::ledger::TaskOwner>,
    /// True if it follows a step of which the agent knows nothing, such as `raw` or a reboot.
    pub follows_unseen_step: bool,
}

/// How a host recovers if a change blocks logins.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct LockoutProtection {
    /// The ID under which the host backs up whatever affects login access before changing it;
    /// `None` unless the connection uses SSH.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_backup_id: Option<String>,
    /// A timer that rolls back the task's changes unless a new connection disarms it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback_timer: Option<RollbackTimer>,
}

/// What a request does.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Operation {
    /// Runs the request's module.
    RunModule,
    /// Runs the request's module in a detached process, and responds as soon as that has started.
    StartJob(JobSettings),
    /// Answers a question, and leaves the host, its records and its plan as they are.
    Inspect(Inspection),
    /// Reads or updates the ledger or the undo data.
    QueryLedger(LedgerQuery),
    /// Only looks up or records the request's journal step, whose work happens elsewhere. The
    /// arguments are recorded as its return values.
    JournalOnly,
    /// Introduces drift in the resources of a recorded task, to test whether the task repairs it. The
    /// request has the task's module and arguments.
    InjectDrift {
        /// The names of the resources that the task has created, in order.
        created: Vec<String>,
    },
}

/// How the module of an `async` task runs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JobSettings {
    /// The job ID, which is also the name of its results file.
    pub id: String,
    /// The directory of that file. It may start with `~`.
    pub directory: String,
    /// The time limit.
    pub timeout_seconds: u64,
    /// True if the run waits for the job. Only then does the job's work belong to the run's undo data.
    pub is_awaited: bool,
}

/// A query or update of the ledger or the undo data.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LedgerQuery {
    /// A `host::ledger::Query`.
    pub query: Encoded,
    /// True if it may run modules that the core agent lacks.
    pub needs_full_agent: bool,
}

/// Whether a request changes the host, and otherwise how its changes are simulated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// Changes the host, and discards the overlay.
    Apply,
    /// Changes the host, and preserves the overlay: a `check_mode: false` task in a plan.
    ApplyDuringPlan,
    /// Records the changes in the overlay, where later tasks see them.
    Plan {
        /// True if the task's author declares that its command changes nothing, so that the host's
        /// state remains known.
        is_declared_read_only: bool,
    },
    /// Ansible's check mode: like `Plan`, but ignores what earlier tasks would have changed.
    Check {
        /// As for `Plan`.
        is_declared_read_only: bool,
    },
}

impl Mode {
    /// The mode of an ordinary request in a plan.
    pub const PLAN: Mode = Mode::Plan { is_declared_read_only: false };

    /// Returns true if the host is really changed.
    pub fn is_live(self) -> bool {
        matches!(self, Mode::Apply | Mode::ApplyDuringPlan)
    }

    /// Returns true if the request is simulated, and its author declares that its command changes nothing.
    pub fn is_declared_read_only(self) -> bool {
        matches!(
            self,
            Mode::Plan { is_declared_read_only: true }
                | Mode::Check { is_declared_read_only: true }
        )
    }

    /// Returns the mode in which to simulate a request of this mode.
    #[must_use]
    pub fn simulated(self) -> Mode {
        if self.is_live() { Mode::PLAN } else { self }
    }
}

/// A question about the host, whose answer changes neither the host nor its plan.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Inspection {
    /// Fails unless one of these programs is installed, or a planned task may install it.
    FindProgram(Vec<String>),
    /// Returns the changes that the request's module would make.
    DryRun,
    /// Returns the changes that the module would make if nothing else were planned, with only their
    /// old values. If the answer differs at two times, the module's resources have changed in between.
    PresentChanges,
    /// Fails if the request's protection forbids one of these changes.
    CheckProtection(Vec<Change>),
    /// Returns a [`SurveyAnswer`](super::SurveyAnswer) about the host as it is now.
    Availability(Survey),
}

/// The changes that a request may make to the host. Simulated changes need no permission.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Permission {
    /// Any change.
    Any,
    /// No change. A live request with this permission is a probe: the agent refuses it at its
    /// first attempted change.
    ReadOnly,
    /// The reviewed changes, and any other that the controller approves.
    Reviewed {
        /// The key of the fingerprints in `permit`.
        key: String,
        /// The changes that the agent can check by itself.
        permit: TaskPermit,
    },
}

/// The parts of a task that must not be stored on the host. The arguments that an agent receives
/// are not otherwise marked as secret.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secrets {
    /// The secrets in the arguments. `None` if the controller did not list them.
    pub texts: Option<Vec<String>>,
    /// The secrets from which a module may derive a name. `None` stands for all of `texts`.
    pub in_names: Option<Vec<String>>,
    /// True if any argument may be secret.
    pub is_no_log: bool,
    /// True if the task has `diff: false`.
    pub hides_diff: bool,
}

fn short_texts<'t>(texts: impl Iterator<Item = &'t str>) -> Vec<String> {
    texts.filter(|text| text.len() <= MAX_NAME_BYTES).map(str::to_owned).collect()
}

impl Secrets {
    /// Lists the secrets of a task.
    pub fn new<'t>(texts: impl Iterator<Item = &'t str>, is_no_log: bool) -> Secrets {
        Secrets { texts: Some(short_texts(texts)), in_names: None, is_no_log, hides_diff: false }
    }

    /// Limits the secrets that are searched for in names.
    #[must_use]
    pub fn with_in_names<'t>(self, texts: impl Iterator<Item = &'t str>) -> Secrets {
        Secrets { in_names: Some(short_texts(texts)), ..self }
    }

    fn is_empty(&self) -> bool {
        *self == Secrets::default()
    }
}

impl Request {
    /// Creates a request without a module or any of the optional fields.
    pub fn new(id: u64, operation: Operation, mode: Mode, permission: Permission) -> Request {
        Request {
            id,
            needs_no_lock: false,
            operation,
            mode,
            permission,
            protection: Protection::default(),

            module: String::new(),
            args: Map::default(),
            process: ProcessSettings::default(),
            recording: Recording::default(),
            notifications: Notifications::default(),
            secrecy: Secrecy::default(),
            planning: Planning::default(),
            lockout: LockoutProtection::default(),
            wave: None,
            announces_change: false,
            precondition: None,
            is_result_unused: false,
            queue_position: None,
            targets: None,
            step: None,
            attempt: None,
            are_probes_outdated: false,
        }
    }

    /// Creates a request to run a module.
    pub fn for_module(
        id: u64,
        module: &str,
        args: Map,
        mode: Mode,
        permission: Permission,
    ) -> Request {
        let request = Request::new(id, Operation::RunModule, mode, permission);
        Request { module: module.to_owned(), args, ..request }
    }

    /// Returns true if the host is really changed.
    pub fn is_live(&self) -> bool {
        self.mode.is_live()
    }

    /// Returns true for a live request that was sent before its turn, and may change nothing.
    pub fn is_probe(&self) -> bool {
        self.is_live() && matches!(self.permission, Permission::ReadOnly)
    }

    /// Removes everything that would make the host write to its records.
    pub fn remove_records(&mut self) {
        self.recording = Recording {
            task_id: std::mem::take(&mut self.recording.task_id),
            ..Recording::default()
        };
        (self.notifications, self.step, self.attempt) = (Notifications::default(), None, None);
    }

    /// Returns true if the ledger handles the request, rather than a module.
    pub fn is_for_ledger(&self) -> bool {
        matches!(self.operation, Operation::QueryLedger(_))
    }
}

/// A request's position among the controller's requests for a host. A request that was sent ahead
/// of its turn is refused if another step has failed since it was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuePosition {
    /// The number of its step.
    pub number: u64,
    /// The number of failures known when it was made.
    pub failures: u64,
    /// True if earlier steps had not finished yet.
    pub ahead: bool,
}

/// How long a change may lock the controller out before the host rolls it back.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RollbackTimer {
    /// The timer's ID. Tasks that share an ID are rolled back together.
    pub id: String,
    /// The timeout in seconds.
    pub seconds: u64,
    /// If true, a command is run again after everything else is restored, because it only applies
    /// the existing configuration.
    #[serde(rename = "again")]
    pub repeats_command: bool,
}

/// Identifies one module request (a step) in a host's journal, so that an interrupted run can be
/// resumed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JournalStep {
    /// The run under which it is journalled: this run, or the one that it resumes.
    pub run: String,
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// An ID that is the same in every run of the same tasks.
    pub id: String,
    /// True if it may have finished before its run was interrupted.
    pub resumes: bool,
    /// True if the run resumes another one. Unlike `resumes`, it stays true once the two differ.
    pub is_in_resumed_run: bool,
    /// Set for a command that must not run twice. Identifies its task as written, whatever its
    /// arguments and the operator's key.
    pub command: Option<String>,
    /// If true, the request only checks whether the step has finished.
    pub is_lookup_only: bool,
    /// The key that encrypts the step's result if it is secret; otherwise empty.
    #[serde(with = "bytes")]
    pub key: Vec<u8>,
}

impl JournalStep {
    /// Returns true if the step, with this response, may have changed what later steps find.
    pub fn has_effects(&self, response: &Response) -> bool {
        !response.changes.is_empty()
            || self.command.is_some() && !matches!(response.status, Status::Skipped)
    }
}

/// One attempt of a task with `creates` or `removes`. The host remembers it until it has succeeded.
/// Hosts store this type, so its fields must remain readable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuardedAttempt {
    /// The ID of the run.
    pub run: String,
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// The task's name.
    pub task: String,
    /// The digest of `creates` and `removes` as written, by which a later run finds the task.
    pub definition: String,
    /// The ID of its [`JournalStep`]; empty in a plan.
    pub step: String,
    /// True if `failed_when` decides whether it has succeeded.
    pub awaits_verdict: bool,
}

/// Returns the part of a [`JournalStep`]'s ID that all attempts of the same call share.
pub fn call_digest(step_id: &str) -> &str {
    step_id.rsplit_once('-').map_or("", |(digest, _)| digest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Value;
    use crate::wire::frames::{decode, encode};

    #[test]
    fn a_request_without_a_permission_is_rejected() {
        let request = Request::for_module(1, "file", Map::default(), Mode::Apply, Permission::Any);
        let fields: Value = decode(&encode(&request).unwrap()[4..]).unwrap();
        let without = |name: &str| {
            let mut fields = fields.as_map().unwrap().clone();
            fields.shift_remove(name);
            decode::<Request>(&encode(&Value::from(fields)).unwrap()[4..])
        };
        assert!(without("no such field").is_ok());
        assert!(without("permission").is_err() && without("mode").is_err());
    }
}
