//! Actions that tasks perform without reporting a change, mostly commands with
//! `changed_when: false`. They are not pending changes, so a plan does not count them. They do run,
//! so a reviewer sees them, and the apply may not run any others. The same holds for the commands
//! that a plan only expects to be skipped, and for the removals whose targets it expects to be missing.

use crate::event::TaskInfo;
use indexmap::IndexMap;
use protocol::change::{Change, Field};
use protocol::value::Value;
use serde::{Deserialize, Serialize};

/// One action that a task takes without reporting a change.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct UnreportedAction {
    /// The task's name.
    pub task: String,
    /// `file:line`.
    pub place: String,
    /// The task's identity, as in `PlannedTask::path`.
    pub(crate) path: String,
    /// The kind of resource, such as `command`, or the module if `unknown` is set.
    pub kind: String,
    /// The command line or resource.
    pub name: String,
    /// The loop item and the arguments of a call, unless it is a command. They are only displayed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub details: String,
    /// True if a change causes it: it is a handler, or has a condition such as `result is changed`.
    #[serde(default, rename = "triggered", skip_serializing_if = "std::ops::Not::not")]
    pub is_triggered: bool,
    /// True if whether the task runs, or its arguments, are known only after apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
    /// The host that the task is delegated to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<String>,
    /// True for a handler, which may have the same path as a task.
    #[serde(default, rename = "handler", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_handler: bool,
    /// True if the plan skips the task because of a result that an earlier step may change.
    #[serde(default, rename = "skipped", skip_serializing_if = "std::ops::Not::not")]
    pub is_skipped: bool,
    /// True if the task removes this resource, although it is skipped or the resource is missing.
    #[serde(default, rename = "possible_removal", skip_serializing_if = "std::ops::Not::not")]
    pub is_possible_removal: bool,
    /// Set if the task is in the `rescue` of a block that the plan expects to succeed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rescue: Option<Rescue>,
}

/// What a `rescue` protects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rescue {
    /// A block with pending changes. Rules judge the `rescue` with those changes.
    OfChange,
    /// A block with nothing to do. Rules pass the plan, and apply to the `rescue` if it is reached.
    OfIdleBlock,
}

impl UnreportedAction {
    /// Returns false if the action needs something that the plan does not expect.
    pub fn is_expected(&self) -> bool {
        !(self.is_skipped || self.is_possible_removal || self.rescue.is_some())
    }

    /// Describes a task's action. `unknown` is true if it is known only after apply.
    pub(crate) fn of(
        task: &TaskInfo,
        delegate: Option<&str>,
        change: &Change,
        unknown: bool,
    ) -> UnreportedAction {
        UnreportedAction {
            task: task.name.clone(),
            place: task.place.clone(),
            path: task.path.to_string(),
            kind: change.kind.to_string(),
            name: change.name.clone(),
            details: describe_arguments(&change.fields),
            is_triggered: false,
            unknown,
            delegate: delegate.map(str::to_owned),
            is_handler: task.handler,
            is_skipped: false,
            is_possible_removal: false,
            rescue: None,
        }
    }
}

/// The field in which a change that a Python module reports has the module's arguments, as text.
pub const GIVEN_FIELD: &str = "given";

/// Returns a call's arguments as one line, such as `name web, port 80`.
pub fn describe_arguments(arguments: &[Field]) -> String {
    let describe = |field: &Field| format!("{} {}", field.name, describe_value(&field.after));
    Vec::from_iter(arguments.iter().map(describe)).join(", ")
}

/// Returns a value in a playbook's syntax, without secrets.
pub fn describe_value(value: &Value) -> String {
    match value.redacted() {
        value @ (Value::Bool(_) | Value::List(_) | Value::Map(_)) => value.to_json().to_string(),
        value => value.to_string(),
    }
}

/// An action and the hosts that perform it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Unreported {
    /// The action, and the task that performs it.
    #[serde(flatten)]
    pub action: UnreportedAction,
    /// The names of the hosts, sorted.
    pub hosts: Vec<String>,
}

/// Collects unreported actions during a plan, each once for all hosts.
#[derive(Default)]
pub(super) struct UnreportedLog(IndexMap<UnreportedAction, Vec<String>>);

impl UnreportedLog {
    /// Records an action on a host.
    pub(super) fn add(&mut self, host: &str, action: UnreportedAction) {
        self.0.entry(action).or_default().push(host.to_owned());
    }

    /// Drains the recorded actions, each with its sorted hosts.
    pub(super) fn take(&mut self) -> Vec<Unreported> {
        let entry = |(action, mut hosts): (UnreportedAction, Vec<String>)| {
            hosts.sort();
            hosts.dedup();
            Unreported { action, hosts }
        };
        std::mem::take(&mut self.0).into_iter().map(entry).collect()
    }
}
