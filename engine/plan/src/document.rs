//! A plan with everything that is known about it. Saved, it is JSON in the `engine-plan` format, without
//! secrets or full file contents.

mod drift;
mod file;
mod options;
mod relocation;
mod summaries;

use crate::calls::{Grant, HostCalls};
use crate::causes::Cause;
use crate::hidden_values::SealedTrace;
use crate::review::Review;
use crate::rules::{ChangeClass, Verdict};
use crate::unreported::Unreported;
use crate::{Plan, Totals};
use crate::{PlannedResult, PlannedTask};
use drift::Position;
pub use file::is_saved_plan;
use indexmap::IndexMap;
use language::files::checkout;
use language::files::inputs::Inputs;
pub use options::{ExtraVarsSource, PlanOptions};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::PathBuf;
pub use summaries::{Base, Commits, Snapshot, UndoSummary};

/// The value of the `format` field.
const FORMAT: &str = "engine-plan";
/// The version of the format.
const VERSION: u32 = 1;

/// A plan, with its origin and with what a reviewer needs to know besides its changes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PlanDocument {
    /// `engine-plan`, or `engine-diff` for a diff.
    pub format: String,
    /// The version of the format.
    pub version: u32,
    /// The version of `engine` that created the plan.
    pub program: String,
    /// The creation time, in RFC 3339 and UTC.
    pub made: String,
    /// When the plan was applied. A plan can be applied only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<String>,
    /// The user who applied the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_by: Option<String>,
    /// The key for the plan's fingerprints.
    pub key: String,
    /// The options that the plan was created with.
    pub command: PlanOptions,
    /// Every file that was read, with its SHA-256.
    #[serde(with = "file::input_paths")]
    pub inputs: Inputs,
    /// The summary counts.
    pub totals: Totals,
    /// The planned changes.
    #[serde(flatten)]
    pub plan: Plan,
    /// The actions that tasks perform without reporting a change. `None` if the plan does not list them,
    /// which permits none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreported: Option<Vec<Unreported>>,
    /// True if the plan was applied in full on all its hosts.
    #[serde(rename = "whole", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_fully_applied: bool,
    /// The git commits that the plan compares.
    #[serde(flatten)]
    pub commits: Commits,
    /// The plan's hosts by inventory group, without the group `all`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub groups: IndexMap<String, Vec<String>>,
    /// `--prune-only`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prune_only: Vec<protocol::change::ResourcePattern>,
    /// `--prune-except`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prune_except: Vec<protocol::change::ResourcePattern>,
    /// True if the plan was made with `--observe`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_observed: bool,
    /// True if it has run only the registered commands with `changed_when: false` in the sandbox.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_queries: bool,
    /// True if answers that may change have decided its conditions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expects_answers: bool,
    /// The ansible-core version whose rules the plan was made with, unless it is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ansible_core: Option<String>,
    /// The reviewed calls. `None` if the plan does not record them, which grants nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calls: Option<Vec<HostCalls>>,
    /// What the plan's names stood for. `None` if the plan does not record that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resolutions: Option<crate::resolutions::SavedResolutions>,
    /// The paths of the tasks whose commands run in every apply, with the hosts on which the last apply
    /// ran the same ones.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub routine: std::collections::BTreeMap<String, BTreeSet<String>>,
    /// The registered results that the unknown tasks wait for.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub causes: BTreeSet<Cause>,
    /// The restarts that hit all hosts of a group at once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub simultaneous_restarts: Vec<crate::restarts::SimultaneousRestart>,
    /// The texts that the plan replaces with placeholders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hidden: Vec<SealedTrace>,
    /// For a plan without `calls`: what its tasks would be granted if it were saved.
    #[serde(skip)]
    pub unsaved_grants: BTreeSet<Grant>,
    /// The revision that the planned one was compared with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<Base>,
    /// True if the changes are differences between two revisions, found without contacting hosts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_diff: bool,
    /// The hosts of a diff that stand for those of an inventory that was not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placeholder_hosts: Vec<String>,
    /// For a diff of roles without a project: the OS family of each made-up host.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub role_platforms: std::collections::BTreeMap<String, String>,
    /// For a diff: the assumption under which a play was evaluated, by the play's index.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub assumptions: std::collections::BTreeMap<usize, String>,
    /// The snapshot that a diff took its facts from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Snapshot>,
    /// What a diff found besides the changes to resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<Review>,
    /// The changes that the base revision would make too.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    drift: BTreeSet<Position>,
    /// `--fail-on`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fail_on: Vec<ChangeClass>,
    /// The results of the rules that were checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub verdicts: Vec<Verdict>,
    /// Set if the plan is that of an undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<UndoSummary>,
    /// True if the plan was loaded from a file that does not match its digest. That detects corruption and
    /// accidental edits. An attacker can recompute the digest, so an apply also compares what the plan
    /// shows with the current state.
    #[serde(skip)]
    is_edited: bool,
}

impl PlanDocument {
    /// Creates the document of a plan that was just made.
    pub fn new(plan: Plan) -> PlanDocument {
        PlanDocument {
            format: FORMAT.into(),
            version: VERSION,
            program: env!("CARGO_PKG_VERSION").into(),
            made: now(),
            inputs: language::files::inputs::recorded_digests(),
            totals: plan.totals(),
            plan,
            ..PlanDocument::default()
        }
    }

    /// Returns a copy with other changes.
    #[must_use]
    pub fn with_plan(&self, plan: Plan) -> PlanDocument {
        PlanDocument { plan, ..self.clone() }
    }

    /// Returns true if the plan's file was edited after it was written.
    pub fn is_edited(&self) -> bool {
        self.is_edited
    }

    /// Returns the actions that tasks perform without reporting a change.
    pub fn unreported(&self) -> &[Unreported] {
        self.unreported.as_deref().unwrap_or_default()
    }

    /// Returns true if a task's result on a host is only commands that run in every apply.
    pub fn is_routine(&self, task: &PlannedTask, host: &str) -> bool {
        let is_certain =
            |row: &PlannedResult| !row.failed && row.changed == crate::event::Changed::Yes;
        !task.handler
            && self.routine.get(&*task.path).is_some_and(|hosts| hosts.contains(host))
            && task.hosts.get(host).is_some_and(is_certain)
    }

    /// Returns true if an unreported action runs in every apply, on all its hosts.
    pub fn is_routine_action(&self, Unreported { action, hosts }: &Unreported) -> bool {
        let runs_on_all = |routine: &BTreeSet<String>| hosts.iter().all(|it| routine.contains(it));
        !action.is_handler
            && !action.unknown
            && self.routine.get(&action.path).is_some_and(runs_on_all)
    }

    /// Returns the lines that state what an apply may change beyond the listed changes, if anything.
    pub fn allowance(&self) -> Option<Vec<&'static str>> {
        let mut grants = self.unsaved_grants.clone();
        grants.extend(self.calls.iter().flatten().map(|entry| entry.call.grant));
        let mut lines = Vec::new();
        if grants.contains(&Grant::DeclaredState) || grants.contains(&Grant::IfReached) {
            lines.extend([
                "After a step with unlisted effects, such as a command, a task may also bring its",
                "resource to the declared state, but remove nothing more. `--strict` forbids it.",
            ]);
        }
        if grants.contains(&Grant::UnlistedTasks) {
            lines.extend([
                "An unknown include may have tasks that are not listed. They may create and change",
                "resources, but remove nothing and run no command. `--strict` forbids it.",
            ]);
        }
        (!lines.is_empty()).then_some(lines)
    }

    /// Returns true if a rule has rejected the plan.
    pub fn is_rejected(&self) -> bool {
        self.verdicts.iter().any(|verdict| !verdict.passed)
    }

    /// Returns a message for each input file that has changed or become unreadable since the plan
    /// was saved.
    pub fn stale_inputs(&self) -> Vec<String> {
        language::files::pinned::describe_changes(&self.inputs)
    }

    /// Returns a message for each input file in `current` that the saved plan did not read.
    pub fn new_inputs(&self, current: &Inputs) -> Vec<String> {
        let saved_paths: std::collections::BTreeSet<PathBuf> =
            self.inputs.keys().map(|path| checkout::relative_path(path)).collect();
        current
            .keys()
            .filter(|path| !saved_paths.contains(*path))
            .map(|path| format!("`{}` was not an input of the saved plan", path.display()))
            .collect()
    }
}

/// Returns the current time in RFC 3339, UTC.
pub fn now() -> String {
    format_timestamp(
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default(),
    )
}

/// Formats a time since the Unix epoch in RFC 3339, UTC, to the second.
pub(crate) fn format_timestamp(since_epoch: std::time::Duration) -> String {
    let seconds = i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX);
    let time = jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX);
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}
