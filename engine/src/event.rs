//! What happens in a run, as events. Reports and saved plans are made from them alone.

use crate::error::Diagnostic;
use crate::playbook::Task;
use crate::source::Place;
use modules::change::Change;
use modules::value::Value;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The version of the format of events in JSON lines.
pub const VERSION: u32 = 1;

/// What is said of a result that only `failed_when` makes a failure.
pub(crate) const FAILED_WHEN: &str = "A 'failed_when' expression evaluated to 'True'.";

/// One event.
#[derive(Debug, Clone, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// A play starts.
    PlayStarted {
        /// Its name.
        play: String,
        /// The hosts of this batch.
        hosts: Vec<String>,
        /// True if hosts do not wait for each other.
        free: bool,
        /// True if its tasks run in check mode unless they say otherwise.
        checks: bool,
        /// Which of several batches this is.
        wave: Option<Wave>,
    },
    /// The removal of undeclared resources starts. It is shown like a play.
    PruneStarted {
        /// The hosts with undeclared resources.
        hosts: Vec<String>,
    },
    /// A play selects no host.
    PlayEmpty {
        /// Its name.
        play: String,
        /// The pattern.
        pattern: String,
    },
    /// A task starts on a host.
    TaskStarted {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
    },
    /// An item of a loop is over.
    ItemDone {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// The result of the item, with its `item` set.
        result: Arc<TaskResult>,
    },
    /// An attempt of a task with `until` failed, and another follows.
    Retry {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// How many attempts are left.
        left: i64,
    },
    /// A task is over on a host.
    TaskDone {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// The result.
        result: Arc<TaskResult>,
    },
    /// A `meta` task is over. It does not count as a task.
    Meta {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// Its message, in Ansible's words.
        text: String,
    },
    /// Something the user should know.
    Warning {
        /// The message in one line.
        text: String,
        /// The whole message, if there is more to say.
        #[serde(skip)]
        problem: Option<Arc<Diagnostic>>,
    },
    /// A message of `debug`, `pause` and the like.
    Message {
        /// The host.
        host: String,
        /// What.
        text: String,
    },
}

/// The name of a task, and where it stands.
#[derive(Debug, Clone, Serialize)]
pub struct TaskName {
    /// The number of the step.
    pub id: u32,
    /// Its rendered name, with the role before it: `role : name`.
    pub name: String,
    /// The module as written.
    pub module: String,
    /// `file:line`.
    pub place: String,
    /// What identifies the task in every run of the same input, whichever hosts take part.
    #[serde(skip)]
    pub path: Arc<str>,
    /// The same place, for excerpts of the source.
    #[serde(skip)]
    pub at: Option<Place>,
    /// True for a handler.
    pub handler: bool,
    /// True if it runs in check mode.
    #[serde(skip)]
    pub checks: bool,
    /// The variable that its result is registered as.
    #[serde(skip)]
    pub register: Option<String>,
    /// The task as written, unless `no_log` hides it.
    #[serde(skip)]
    pub task: Option<Arc<Task>>,
}

impl TaskName {
    /// Its arguments as they are written, without secrets: `path=/etc/motd, mode=0644`.
    pub fn arguments(&self) -> String {
        let Some(action) = self.task.as_ref().map(|task| &task.action) else { return String::new() };
        let free = action.free_form.iter().map(|node| ("_raw_params", node));
        let named = action.args.iter().map(|(name, node)| (name.as_str(), node));
        named.chain(free).map(|(name, node)| format!("{name}={}", node.raw().redacted())).collect::<Vec<_>>().join(", ")
    }
}

/// The result of a task, or of one item of its loop, on one host.
#[derive(Debug, Clone, Serialize)]
pub struct TaskResult {
    /// How it ended.
    pub status: Status,
    /// Whether it changed something. A plan may not know.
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
    /// The registered result without secrets.
    pub value: Value,
    /// The reason why it failed, was skipped or is unknown.
    pub message: Option<String>,
    /// What to do about a failure.
    pub hint: Option<String>,
    /// What the failure is about, with its place, if the message does not say it.
    #[serde(skip)]
    pub problem: Option<Arc<Diagnostic>>,
    /// Things the user should know.
    pub warnings: Vec<String>,
    /// The host that did the work, if it is another.
    pub delegate: Option<String>,
    /// The label of a loop's item.
    pub item: Option<String>,
    /// How long it took.
    #[serde(serialize_with = "seconds")]
    pub elapsed: Duration,
    /// True if `no_log` hides the result.
    pub hidden: bool,
    /// True if the task wants little to be said about it (`quiet`).
    #[serde(skip)]
    pub quiet: bool,
    /// True if it sums up the items of a loop, which were already reported.
    #[serde(skip)]
    pub looped: bool,
    /// True if the run that this one resumes had already done it.
    pub earlier: bool,
}

fn seconds<S: serde::Serializer>(elapsed: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.serialize_f64(elapsed.as_secs_f64())
}

/// How a task ended on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Done.
    Ok,
    /// Its condition did not hold.
    Skipped,
    /// It failed.
    Failed,
    /// Its host could not be reached.
    Unreachable,
    /// Only apply will know.
    Unknown,
}

impl TaskResult {
    /// A result without changes.
    pub fn plain(status: Status, message: Option<String>) -> TaskResult {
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

    /// Why the task failed, in short. The whole error is shown when the run is over.
    pub(crate) fn reason(&self) -> &str {
        match &self.problem {
            Some(problem) => &problem.summary,
            None => self.message.as_deref().unwrap_or_default(),
        }
    }

    /// Returns true for a failure that is neither ignored nor rescued.
    pub fn is_failure(&self) -> bool {
        matches!(self.status, Status::Failed | Status::Unreachable) && !self.ignored && !self.rescued
    }
}

/// Whether a task changed something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Changed {
    /// It did, or will.
    Yes,
    /// It did not.
    No,
    /// Only apply will know.
    Unknown,
}

/// A batch of a play's hosts (`serial`).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Wave {
    /// Its number, from 1.
    pub number: usize,
    /// How many there are.
    pub of: usize,
    /// The run ends after a batch in which more than this percentage of hosts fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub most_failed: Option<f64>,
}

/// The fingerprints of an attribute before and after; `None` if only apply will know it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// After.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The fingerprint of the new value without the folder of this clone, if it contains that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anywhere: Option<String>,
}

/// What a run did on one host, as Ansible's recap counts it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Tasks that ended well, changed or not.
    pub ok: usize,
    /// Tasks that changed something.
    pub changed: usize,
    /// Failed attempts to reach the host.
    pub unreachable: usize,
    /// Tasks that failed and were neither rescued nor ignored.
    pub failed: usize,
    /// Tasks whose condition did not hold.
    pub skipped: usize,
    /// Failures that a `rescue` took up.
    pub rescued: usize,
    /// Failures that were ignored.
    pub ignored: usize,
    /// Tasks whose result only apply will know.
    pub unknown: usize,
    /// Unknown tasks that may change something.
    pub undecided: usize,
}

/// What a host has not reached, because the run ended or the host left it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfinishedHost {
    /// The host.
    pub host: String,
    /// How many tasks, as far as they are known.
    pub tasks: usize,
    /// The name of the first task.
    pub first: Option<String>,
    /// The handlers that were notified and did not run.
    pub handlers: Vec<String>,
}

/// What happens beside the events: callbacks of Ansible and the services that run its playbooks hear of it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Notice {
    /// A task has notified a handler.
    Notified {
        /// The name or topic that the task gave.
        handler: String,
        /// The host.
        host: String,
    },
    /// The answer for a variable in `vars_prompt` is wanted.
    Asked {
        /// The variable.
        variable: String,
        /// What is asked.
        question: String,
        /// True if the answer is not shown.
        private: bool,
    },
    /// A job that a task has started in the background, and waits for, goes on or is over.
    Background {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// Its number.
        job: String,
        /// How it ended; nothing while it goes on.
        status: Option<Status>,
    },
    /// More hosts have failed than `max_fail_percentage` allows, so that the play ends for all.
    TooManyFailed,
    /// In a plan: a task will or may act on its host without reporting a change, for example because of `changed_when: false`.
    Unreported {
        /// The task.
        task: Arc<TaskName>,
        /// The host.
        host: String,
        /// What it does, without secrets.
        change: Change,
        /// True if only the apply will know whether the task runs, or with which arguments.
        unknown: bool,
    },
}

/// Receives the events of a run, from all threads.
pub trait Observer: Send + Sync {
    /// Receives one event.
    fn observe(&self, event: &Event);

    /// Receives what is no event. Most do not need it.
    fn notice(&self, _notice: &Notice) {}

    /// Returns true if it needs the return values of tasks, and not only changes and errors.
    fn is_curious(&self) -> bool {
        true
    }
}

/// Several observers as one.
pub struct Observers(pub Vec<Arc<dyn Observer>>);

impl Observer for Observers {
    fn observe(&self, event: &Event) {
        self.0.iter().for_each(|o| o.observe(event));
    }

    fn notice(&self, notice: &Notice) {
        self.0.iter().for_each(|o| o.notice(notice));
    }

    fn is_curious(&self) -> bool {
        self.0.iter().any(|observer| observer.is_curious())
    }
}
