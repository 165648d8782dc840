//! The plan: what a run would do or has done, by play, task and host. Reports render it, and files
//! store it.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod calls;
pub mod causes;
pub mod compare;
mod conflicts;
pub mod document;
pub mod event;
pub mod fingerprint;
pub mod hidden_values;
mod loop_rows;
mod record;
pub mod resolutions;
pub mod restarts;
pub mod review;
pub mod rules;
pub mod staleness;
pub mod unified_diff;
pub mod unreported;

pub use crate::event::SerialBatch;
use crate::event::{Changed, Status};
use fingerprint::Fingerprint;
use indexmap::IndexMap;
use protocol::change::{Action, PartialContent};
use protocol::kind::Kind;
use protocol::model::format1::may_be_same_text;
use protocol::model::resource::ResourceId;
use protocol::protection::{FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD};
use protocol::value::Value;
pub use record::{Recorder, field_diff};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The new value of a field whose change is in a secret or unknown part.
pub const HIDDEN_CHANGE: &str = "(changed)";

/// The changes that a run has found. It contains no secrets, and stores diffs instead of full file
/// contents.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Plan {
    /// The plays in order. Each `serial` batch is a separate play.
    pub plays: Vec<PlannedPlay>,
    /// Deduplicated warnings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Resources that remain on hosts although the project no longer declares them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<UndeclaredResources>,
}

/// Resources that a project created and no longer declares.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndeclaredResources {
    /// The host.
    pub host: String,
    /// The resources as kind and name.
    pub resources: Vec<String>,
}

/// One play of a plan.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PlannedPlay {
    /// The play's name.
    pub name: String,
    /// True if this is the pseudo-play that removes resources that are no longer declared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undeclared: bool,
    /// The batch, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wave: Option<SerialBatch>,
    /// The play's hosts.
    pub hosts: Vec<String>,
    /// The play's tasks, in the order in which they started.
    pub tasks: Vec<PlannedTask>,
}

/// One task of a plan.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedTask {
    /// The rendered name, prefixed with the role: `role : name`.
    pub name: String,
    /// The role that the name is prefixed with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The module as written.
    pub module: String,
    /// `file:line`.
    pub place: String,
    /// Identifies the task across runs of the same input, regardless of which hosts take part.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub path: Arc<str>,
    /// True if it is a handler.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub handler: bool,
    /// The task's `register` variable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub register: Option<String>,
    /// The result on each host.
    pub hosts: IndexMap<String, PlannedResult>,
}

impl PlannedTask {
    /// Returns the task's name without its role.
    pub fn own_name(&self) -> &str {
        event::without_role(&self.name, self.role.as_deref())
    }
}

/// The result of a task on a host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedResult {
    /// The final status.
    pub status: Status,
    /// Whether the task changes anything.
    pub changed: Changed,
    /// True for a failure that is neither ignored nor rescued.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed: bool,
    /// The reason for a failure, or what an unknown result depends on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// In a diff: why the result is listed, if nothing known differs between the revisions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guess: Option<String>,
    /// The host that the task is delegated to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<String>,
    /// The changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<PlannedChange>,
}

/// The result of a task on a host, with its position in the plan.
#[derive(Debug, Clone, Copy)]
pub struct HostResult<'a> {
    /// The index of the play.
    pub play_index: usize,
    /// The index of the task in its play.
    pub task_index: usize,
    /// The task.
    pub task: &'a PlannedTask,
    /// The host.
    pub host: &'a str,
    /// The result.
    pub row: &'a PlannedResult,
}

/// A change to one resource on a host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedChange {
    /// The action to perform.
    pub action: Action,
    /// The kind of resource.
    pub kind: String,
    /// The resource's name.
    pub name: String,
    /// The attributes that differ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<PlannedField>,
    /// True if the change was not requested explicitly, for example a package installed as a
    /// dependency.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needed: bool,
    /// An earlier change that may create the same resource, as a noun phrase: `the package nginx`.
    /// The apply then creates or updates the resource, or finds nothing left to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub brought_by: Option<String>,
    /// True if the new content goes into a private file. A saved plan has already hidden what that requires.
    #[serde(skip)]
    pub is_private: bool,
}

/// The old and new values of one attribute.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PlannedField {
    /// The attribute's name.
    pub name: String,
    /// The value on the host. Null if there was none, or if `diff` shows it.
    #[serde(with = "json")]
    pub before: Value,
    /// The declared value, or `(known after apply)`. Null if `diff` shows it.
    #[serde(with = "json")]
    pub after: Value,
    /// The unified diff of a multi-line value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diff: Option<String>,
    /// Which part of the content is known before apply: the `lines` that the task ensures, or
    /// everything except the `gaps` marked `(known after apply)`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<PartialContent>,
    /// The fingerprint of both values, in a saved plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<Fingerprint>,
}

/// Serializes values as plain JSON, with placeholders for unknown and secret parts.
mod json {
    use protocol::value::Value;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(crate) fn serialize<S: Serializer>(value: &Value, s: S) -> Result<S::Ok, S::Error> {
        value.to_json().serialize(s)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Value, D::Error> {
        serde_json::Value::deserialize(d).map(|json| Value::from_json(&json))
    }
}

impl PlannedField {
    /// Returns the old and the new text, or as much of both as the diff has.
    fn both_sides(&self) -> Option<(String, String)> {
        let Some(diff) = &self.diff else {
            return Some((self.before.as_str()?.to_owned(), self.after.as_str()?.to_owned()));
        };
        let side = |sign: char| {
            let (mut text, mut is_own) = (String::new(), false);
            for line in diff.split_inclusive('\n') {
                if line.starts_with('\\') && is_own {
                    text.pop();
                }
                is_own = line.starts_with([' ', sign]);
                text.extend(is_own.then(|| &line[1..]));
            }
            text
        };
        Some((side('-'), side('+')))
    }
}

impl PlannedChange {
    /// Returns the kind of the resource.
    pub fn resource_kind(&self) -> Kind {
        Kind::of_change(self.action, &self.kind, self.fields.iter().map(|field| &*field.name))
    }

    pub(crate) fn resource(&self) -> ResourceId {
        ResourceId::of_kind(self.resource_kind(), &self.kind, &*self.name)
    }

    /// Returns the note "may come from …" for a change that an earlier one, such as installing a
    /// package, may already have made.
    pub fn origin_note(&self) -> Option<String> {
        self.brought_by.as_ref().map(|package| format!("may come from {package}"))
    }

    /// Returns the note "may need no change" if the plan cannot tell whether a file already has the
    /// lines that the task ensures, and "if it exists" if the resource to remove or stop is missing
    /// unless an earlier task creates it.
    pub fn uncertainty_note(&self) -> Option<&'static str> {
        let turns_off = |field: &PlannedField| {
            field.after == Value::Bool(false) || field.after.as_str() == Some("stopped")
        };
        let is_stop = self.resource_kind().is_service() && self.fields.iter().all(turns_off);
        if self.brought_by.is_some() && (self.action == Action::Delete || is_stop) {
            return Some("if it exists");
        }
        let is_word_diff = |field: &PlannedField| {
            field.partial == Some(PartialContent::Lines)
                && field.diff.is_none()
                && matches!(field.after, Value::Str(_))
        };
        let may_be_same = |field: &PlannedField| {
            self.action == Action::Update
                && field.partial == Some(PartialContent::Gaps)
                && field.both_sides().is_some_and(|(old, new)| may_be_same_text(&old, &new))
        };
        let is_uncertain = match self.brought_by {
            Some(_) => self.may_be_done_by_earlier_task(),
            None => {
                !self.fields.is_empty()
                    && self.fields.iter().all(|field| is_word_diff(field) || may_be_same(field))
            }
        };
        is_uncertain.then_some("may need no change")
    }

    /// Returns false for a restart or a command, and for a file's whole content, which a package is
    /// unlikely to match.
    fn may_be_done_by_earlier_task(&self) -> bool {
        let is_needed_anyway = |field: &PlannedField| match field.name.as_str() {
            "state" => matches!(field.after.as_str(), Some("restarted" | "reloaded" | "remounted")),
            "content" => {
                field.partial.is_none()
                    && (field.diff.is_some()
                        || field.after.as_str().is_some_and(|it| !it.is_empty()))
            }
            _ => false,
        };
        self.action != Action::Run
            && self.resource_kind() != Kind::PackageLists
            && !self.fields.iter().any(is_needed_anyway)
    }

    /// Returns the attributes worth showing. Omits an obvious `state`, such as that a new file is a
    /// file.
    pub fn notable_fields(&self) -> impl Iterator<Item = &PlannedField> {
        let is_obvious_state = |field: &PlannedField| match self.action {
            Action::Create => field.after.as_str() == Some(&self.kind),
            Action::Delete => {
                field.before.as_str() == Some(&self.kind) || self.brought_by.is_some()
            }
            Action::Update | Action::Run => false,
        };
        // A plan stores only the fingerprint of an external module's arguments. A file count would
        // set apart hosts that make the same change.
        self.fields.iter().filter(move |field| {
            field.name != compare::ARGUMENTS_FIELD
                && !(self.resource_kind().is_informational(&field.name)
                    && [FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD].contains(&field.name.as_str()))
                && (field.name != "state" || !is_obvious_state(field))
        })
    }
}

/// Summary counts for a plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// Resources to create.
    pub create: usize,
    /// Resources to update.
    pub update: usize,
    /// Resources to delete.
    pub delete: usize,
    /// Commands to run, whose effects are unknown.
    pub run: usize,
    /// Resources and commands that are known only after apply. A task that names none counts as one.
    pub unknown: usize,
    /// Tasks that failed while planning.
    pub failed: usize,
    /// Hosts that could not be reached.
    #[serde(default)]
    pub unreachable: usize,
}

impl Totals {
    /// Adds the result of one task on one host.
    pub fn add_result(&mut self, row: &PlannedResult) {
        match row.status {
            Status::Unreachable => self.unreachable += usize::from(row.failed),
            _ => self.failed += usize::from(row.failed),
        }
        if row.is_unknown() {
            self.unknown += row.requested_entries().count().max(1);
            return;
        }
        for entry in row.entries() {
            match entry[0].action {
                Action::Create => self.create += 1,
                Action::Update => self.update += 1,
                Action::Delete => self.delete += 1,
                Action::Run => self.run += 1,
            }
        }
    }

    /// Returns true if there is anything to do.
    pub fn has_work(&self) -> bool {
        self.create + self.update + self.delete + self.run + self.unknown > 0
    }
}

impl Plan {
    /// Returns all hosts in the plan, in order.
    pub fn hosts(&self) -> Vec<&str> {
        let hosts: indexmap::IndexSet<&str> =
            self.plays.iter().flat_map(|p| &p.hosts).map(String::as_str).collect();
        hosts.into_iter().collect()
    }

    /// Returns the delegates of the results that a plan shows.
    pub fn delegates(&self) -> indexmap::IndexSet<&str> {
        let rows =
            self.plays.iter().flat_map(|play| &play.tasks).flat_map(|task| task.hosts.values());
        rows.filter(|row| row.is_reportable()).filter_map(|row| row.delegate.as_deref()).collect()
    }

    /// Returns each task with its result on one host, in order.
    pub fn host_results<'a>(
        &'a self,
        host: &'a str,
    ) -> impl Iterator<Item = (&'a PlannedTask, &'a PlannedResult)> {
        let tasks = self.plays.iter().flat_map(|play| &play.tasks);
        tasks.filter_map(move |task| task.hosts.get(host).map(|row| (task, row)))
    }

    /// Returns the results that a plan shows, task by task. A task lists its hosts in the order in
    /// which they finished, but these are in the order of [`Plan::hosts`].
    pub fn results(&self) -> Vec<HostResult<'_>> {
        let order: indexmap::IndexSet<&str> = self.hosts().into_iter().collect();
        let mut results: Vec<HostResult<'_>> = Vec::new();
        for (play_index, play) in self.plays.iter().enumerate() {
            for (task_index, task) in play.tasks.iter().enumerate() {
                let first = results.len();
                let rows = task.hosts.iter().filter(|(_, row)| row.is_reportable());
                results.extend(rows.map(|(host, row)| HostResult {
                    play_index,
                    task_index,
                    task,
                    host,
                    row,
                }));
                results[first..].sort_by_cached_key(|result| order.get_index_of(result.host));
            }
        }
        results
    }

    /// Returns the plan's summary counts.
    pub fn totals(&self) -> Totals {
        let mut totals = Totals::default();
        for row in self.plays.iter().flat_map(|p| &p.tasks).flat_map(|t| t.hosts.values()) {
            totals.add_result(row);
        }
        totals
    }
}

impl PlannedResult {
    /// Returns the changes by entry: a command, or adjacent changes to one resource. A service that
    /// is enabled and started is one entry.
    fn entries(&self) -> impl Iterator<Item = &[PlannedChange]> {
        self.changes.chunk_by(|a, b| {
            a.action != Action::Run && (a.action, &a.kind, &a.name) == (b.action, &b.kind, &b.name)
        })
    }

    /// Returns the changes by entry, without the package dependencies that a plan does not list.
    pub fn requested_entries(&self) -> impl Iterator<Item = &[PlannedChange]> {
        self.entries().filter(|entry| !entry[0].needed || entry[0].action == Action::Delete)
    }

    /// Returns the machine that the result of `host` changes: its delegate, or else `host`.
    pub fn machine<'a>(&'a self, host: &'a str) -> &'a str {
        self.delegate.as_deref().unwrap_or(host)
    }

    /// Returns true if a plan shows this result as "known after apply". Read-only tasks are not
    /// shown.
    pub fn is_unknown(&self) -> bool {
        self.status == Status::Unknown && self.changed != Changed::No
    }

    /// Returns true for a failure after which the host continues, because of `rescue` or
    /// `ignore_errors`.
    pub fn is_tolerated_failure(&self) -> bool {
        self.status == Status::Failed && !self.failed
    }

    /// Returns true if a plan shows this result: it failed, is known only after apply, or has
    /// changes.
    pub fn is_reportable(&self) -> bool {
        self.failed || self.is_unknown() || !self.changes.is_empty()
    }
}
