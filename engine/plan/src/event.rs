//! The events of a run. Reports and saved plans are built from them alone.

use language::diagnostic::Diagnostic;
use language::source::SourceLocation;
use language::vault::REDACTED;
use language::yaml::Node;
use playbook::Task;
use protocol::change::Change;
use protocol::url_passwords;
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The version of the JSON Lines event format.
pub const VERSION: u32 = 1;

/// The message for a failure caused only by `failed_when`.
pub const FAILED_WHEN_MESSAGE: &str = "A 'failed_when' expression evaluated to 'True'.";

/// An event in a run.
#[derive(Debug, Clone, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// A play starts.
    PlayStarted {
        /// The play's name.
        play: String,
        /// The hosts of this batch.
        hosts: Vec<String>,
        /// True if hosts do not wait for each other.
        free: bool,
        /// True if the play's tasks run in check mode unless they override it.
        checks: bool,
        /// The batch's position, if the play has several batches.
        wave: Option<SerialBatch>,
    },
    /// The removal of undeclared resources starts. It is shown like a play.
    PruneStarted {
        /// The hosts with undeclared resources.
        hosts: Vec<String>,
    },
    /// A play matches no hosts.
    PlayEmpty {
        /// The play's name.
        play: String,
        /// The host pattern.
        pattern: String,
    },
    /// A task starts on a host.
    TaskStarted {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
    },
    /// A loop item has finished.
    ItemDone {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The result of the item, with its `item` set.
        result: Arc<TaskResult>,
    },
    /// An attempt of a task with `until` failed and will be retried.
    Retry {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The number of attempts left.
        left: i64,
    },
    /// A task has finished on a host.
    TaskDone {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The result.
        result: Arc<TaskResult>,
    },
    /// A `meta` task has finished. It is not counted as a task.
    Meta {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The message, in Ansible's wording.
        text: String,
    },
    /// A warning for the user.
    Warning {
        /// The one-line message.
        text: String,
        /// The full diagnostic, if there is one.
        #[serde(skip)]
        problem: Option<Arc<Diagnostic>>,
    },
    /// A message from an action such as `debug` or `pause`.
    Message {
        /// The host.
        host: String,
        /// The message.
        text: String,
    },
}

/// A task's name and source location.
#[derive(Debug, Clone, Serialize)]
pub struct TaskInfo {
    /// The step ID.
    pub id: u32,
    /// The rendered name, prefixed with the role: `role : name`.
    pub name: String,
    /// The role that the name is prefixed with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The module as written.
    pub module: String,
    /// `file:line`.
    pub place: String,
    /// Identifies the task across runs of the same input, regardless of which hosts take part.
    #[serde(skip)]
    pub path: Arc<str>,
    /// The same location, for source excerpts.
    #[serde(skip)]
    pub at: Option<SourceLocation>,
    /// True for a handler.
    pub handler: bool,
    /// True if the task runs in check mode.
    #[serde(skip)]
    pub is_check_mode: bool,
    /// The task's `register` variable.
    #[serde(skip)]
    pub register: Option<String>,
    /// The task as written, unless `no_log` hides it.
    #[serde(skip)]
    pub task: Option<Arc<Task>>,
}

/// Removes the prefix `ROLE : ` from the name of a task of that role.
pub(crate) fn without_role<'n>(name: &'n str, role: Option<&str>) -> &'n str {
    role.and_then(|role| name.strip_prefix(role)?.strip_prefix(" : ")).unwrap_or(name)
}

impl TaskInfo {
    /// Returns the task's name without its role.
    pub fn own_name(&self) -> &str {
        without_role(&self.name, self.role.as_deref())
    }

    /// Returns the task's unrendered arguments with secrets redacted: `path=/etc/motd, mode=0644`.
    pub fn arguments(&self) -> String {
        let Some(action) = self.task.as_ref().map(|task| &task.action) else {
            return String::new();
        };
        let free_form_args = action.free_form.iter().map(|node| ("_raw_params", node));
        let named_args = action.args.iter().map(|(name, node)| (name.as_str(), node));
        let describe = |(name, node): (&str, &Node)| {
            if node.place().source.is_secret() || playbook::is_secret_argument(&action.module, name)
            {
                return format!("{name}={REDACTED}");
            }
            format!("{name}={}", url_passwords::redact(&node.raw_value().redacted().to_string()))
        };
        named_args.chain(free_form_args).map(describe).collect::<Vec<_>>().join(", ")
    }
}

/// The result of a task, or of one item of its loop, on one host.
#[derive(Debug, Clone, Serialize)]
pub struct TaskResult {
    /// The final status.
    pub status: Status,
    /// Whether the task changed anything. This may be unknown in a plan.
    pub changed: Changed,
    /// True for a failure that is ignored.
    pub ignored: bool,
    /// True for a failure that a `rescue` handles.
    pub rescued: bool,
    /// The changes, made or planned.
    pub changes: Vec<Change>,
    /// The fingerprints of the changes, for a saved plan.
    #[serde(skip)]
    pub seals: Vec<Vec<Fingerprint>>,
    /// The registered result, with secrets redacted.
    pub value: Value,
    /// Why the task failed, was skipped or is unknown.
    pub message: Option<String>,
    /// A suggestion for fixing the failure.
    pub hint: Option<String>,
    /// The diagnostic behind the failure, with its source location, if it adds to the message.
    #[serde(skip)]
    pub problem: Option<Arc<Diagnostic>>,
    /// Warnings for the user.
    pub warnings: Vec<String>,
    /// The host that the task was delegated to, if any.
    pub delegate: Option<String>,
    /// The loop item's label.
    pub item: Option<String>,
    /// The duration.
    #[serde(serialize_with = "seconds")]
    pub elapsed: Duration,
    /// True if `no_log` hides the result.
    pub hidden: bool,
    /// True if the task requested brief output (`quiet`).
    #[serde(skip)]
    pub quiet: bool,
    /// True if this summarizes a loop whose items were already reported.
    #[serde(skip)]
    pub looped: bool,
    /// True if the task was not run again because the interrupted run had already completed it.
    pub earlier: bool,
}

fn seconds<S: serde::Serializer>(elapsed: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.serialize_f64(elapsed.as_secs_f64())
}

/// The final status of a task on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// The task succeeded.
    Ok,
    /// The task's condition was false.
    Skipped,
    /// The task failed.
    Failed,
    /// The host was unreachable.
    Unreachable,
    /// The result is known only after apply.
    Unknown,
}

impl TaskResult {
    /// A result without changes.
    pub fn without_changes(status: Status, message: Option<String>) -> TaskResult {
        TaskResult {
            status,
            changed: Changed::No,
            ignored: false,
            rescued: false,
            changes: Vec::new(),
            seals: Vec::new(),
            value: Value::Null,
            message,
            hint: None,
            problem: None,
            warnings: Vec::new(),
            delegate: None,
            item: None,
            elapsed: Duration::ZERO,
            hidden: false,
            quiet: false,
            looped: false,
            earlier: false,
        }
    }

    /// Returns a short reason for the failure. The full error is printed at the end of the run.
    pub fn reason(&self) -> &str {
        match &self.problem {
            Some(problem) => &problem.summary,
            None => self.message.as_deref().unwrap_or_default(),
        }
    }

    /// Returns true for a failure that is neither ignored nor rescued.
    pub fn is_failure(&self) -> bool {
        matches!(self.status, Status::Failed | Status::Unreachable)
            && !self.ignored
            && !self.rescued
    }
}

/// Whether a task changed something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Changed {
    /// The task changed something, or will.
    Yes,
    /// The task changed nothing.
    No,
    /// Known only after apply.
    Unknown,
}

/// A batch of a play's hosts (`serial`).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SerialBatch {
    /// The batch number, starting at 1.
    pub number: usize,
    /// The total number of batches.
    pub of: usize,
    /// The run ends after a batch in which more than this percentage of hosts fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub most_failed: Option<f64>,
}

/// The fingerprints of an attribute's old and new values. Each is `None` if the value is known only
/// after apply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// The fingerprint of the old value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// The fingerprint of the new value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The fingerprint of the new value without this clone's directory, if the value contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anywhere: Option<String>,
}

/// A host's task counts, as in Ansible's play recap.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Tasks that succeeded, with or without changes.
    pub ok: usize,
    /// Tasks that changed something.
    pub changed: usize,
    /// Failed attempts to connect to the host.
    pub unreachable: usize,
    /// Tasks that failed and were neither rescued nor ignored.
    pub failed: usize,
    /// Tasks whose condition was false.
    pub skipped: usize,
    /// Failures handled by a `rescue`.
    pub rescued: usize,
    /// Failures that were ignored.
    pub ignored: usize,
    /// Tasks whose result is known only after apply.
    pub unknown: usize,
    /// Unknown tasks that may change something.
    pub undecided: usize,
}

/// The work that a host did not reach, because the run ended or the host left it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfinishedHost {
    /// The host.
    pub host: String,
    /// The number of remaining tasks, as far as known.
    pub tasks: usize,
    /// The name of the first remaining task.
    pub first: Option<String>,
    /// The handlers that were notified and did not run.
    pub handlers: Vec<String>,
}

/// Notifications sent in addition to events, for Ansible callbacks and for services that run
/// Ansible playbooks.
#[derive(Debug, Clone)]
pub enum Notice {
    /// A task has notified a handler.
    Notified {
        /// The handler name or topic that the task notified.
        handler: String,
        /// The host.
        host: String,
    },
    /// A `vars_prompt` variable is being prompted for.
    Asked {
        /// The variable.
        variable: String,
        /// The prompt text.
        question: String,
        /// True if the input is hidden.
        private: bool,
    },
    /// A polled background job is still running or has finished.
    Background {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The job ID.
        job: String,
        /// The final status, or `None` while the job is running.
        status: Option<Status>,
    },
    /// More hosts have failed than `max_fail_percentage` allows, so the play ends for all hosts.
    TooManyFailed,
    /// In a plan: a task will or may act on its host without reporting a change, for example
    /// because of `changed_when: false`.
    Unreported {
        /// The task.
        task: Arc<TaskInfo>,
        /// The host.
        host: String,
        /// The host that the task is delegated to, if any.
        delegate: Option<String>,
        /// The action, with secrets redacted.
        change: Change,
        /// True if whether the task runs, or its arguments, are known only after apply.
        unknown: bool,
        /// True if a change causes it.
        is_triggered: bool,
    },
    /// In a plan: a program or removal is skipped because of a result that an earlier step may change.
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    SkippedProgram { task: Arc<TaskInfo>, host: String, delegate: Option<String>, change: Change },
    /// In a plan: a task in the `rescue` of a block that is expected to succeed.
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    Rescue {
        task: Arc<TaskInfo>,
        host: String,
        delegate: Option<String>,
        change: Change,
        rescue: crate::unreported::Rescue,
    },
    /// In a plan: the target of a removal is missing, but an earlier step may create it.
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    PossibleRemoval { task: Arc<TaskInfo>, host: String, delegate: Option<String>, change: Change },
    /// New lines from a running program, redacted but not escaped.
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    Output { host: String, output: protocol::wire::OutputLines },
    /// A message with a generated password that is stored nowhere. Only the output of an apply may
    /// show it. It is not escaped.
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    UnstoredPassword { host: String, text: String },
}

/// How much of the output of running programs an observer shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ShownOutput {
    /// Only the latest line.
    LatestLine,
    /// Every line.
    AllLines,
}

/// Receives the events of a run, from all threads.
pub trait Observer: Send + Sync {
    /// Receives one event.
    fn observe(&self, event: &Event);

    /// Receives a notice. Most observers can ignore these.
    fn notice(&self, _notice: &Notice) {}

    /// Returns true if the observer needs the return values of tasks, not just changes and errors.
    fn needs_return_values(&self) -> bool {
        true
    }

    /// Precedes the start of a play. `describe` returns what Python callbacks can read about it.
    fn prepare_play(&self, _describe: &dyn Fn() -> serde_json::Value) {}

    /// Precedes the events of the task with this ID. `tags` includes the inherited ones.
    fn prepare_task(&self, _id: u32, _tags: &[String]) {}

    /// Returns how much of the output of running programs the observer needs, if any.
    fn shown_output(&self) -> Option<ShownOutput> {
        None
    }
}

/// Forwards events to several observers.
pub struct Observers(pub Vec<Arc<dyn Observer>>);

impl Observer for Observers {
    fn prepare_play(&self, describe: &dyn Fn() -> serde_json::Value) {
        self.0.iter().for_each(|observer| observer.prepare_play(describe));
    }

    fn prepare_task(&self, id: u32, tags: &[String]) {
        self.0.iter().for_each(|observer| observer.prepare_task(id, tags));
    }

    fn observe(&self, event: &Event) {
        self.0.iter().for_each(|o| o.observe(event));
    }

    fn notice(&self, notice: &Notice) {
        self.0.iter().for_each(|o| o.notice(notice));
    }

    /// Returns true if any observer needs the return values of tasks.
    fn needs_return_values(&self) -> bool {
        self.0.iter().any(|observer| observer.needs_return_values())
    }

    fn shown_output(&self) -> Option<ShownOutput> {
        self.0.iter().filter_map(|observer| observer.shown_output()).max()
    }
}
