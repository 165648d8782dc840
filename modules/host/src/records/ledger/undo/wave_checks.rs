//! The health checks with which a wave of a rolling update has ended on a host.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A map of names to values that are no longer templates.
pub type PlainValues = serde_json::Map<String, serde_json::Value>;

/// The checks of one run on one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WaveChecks {
    /// The checks that only read, in order.
    pub repeatable: Vec<WaveCheck>,
    /// The names of the other checks, such as commands.
    pub unrepeatable: BTreeSet<String>,
    /// The time that those took.
    pub unrepeatable_ms: u64,
}

impl WaveChecks {
    /// Returns true if the wave had no check.
    pub fn is_empty(&self) -> bool {
        self.repeatable.is_empty() && self.unrepeatable.is_empty()
    }
}

/// One task or loop item of a check, with everything that is needed to repeat it without the playbook.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WaveCheck {
    /// The task's name.
    pub name: String,
    /// What it does.
    pub action: CheckAction,
    /// The variables that its conditions read, apart from the results of checks.
    pub variables: PlainValues,
}

/// What a check does.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckAction {
    /// Calls a module.
    Query(CheckQuery),
    /// Fails unless all of these conditions hold.
    Assert(Vec<String>),
    /// Fails if all of these conditions hold.
    FailIf(Vec<String>),
    /// Waits for this many milliseconds.
    Pause(u64),
}

/// A call of a module that only reads.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckQuery {
    /// The module.
    pub module: String,
    /// Its arguments.
    pub args: PlainValues,
    /// The host that runs it, if that is another one.
    pub delegate: Option<String>,
    /// The variable that holds its result.
    pub register: Option<String>,
    /// The conditions of `until`.
    pub until: Vec<String>,
    /// The conditions of `failed_when`.
    pub failed_when: Vec<String>,
    /// How often it is repeated until it succeeds.
    pub retries: u64,
    /// The time between the attempts.
    pub delay_ms: u64,
    /// True if only later assertions judge its result.
    pub ignores_errors: bool,
}

impl CheckAction {
    /// Returns the expressions that it evaluates.
    pub fn conditions(&self) -> Vec<&String> {
        match self {
            CheckAction::Query(query) => query.until.iter().chain(&query.failed_when).collect(),
            CheckAction::Assert(all) | CheckAction::FailIf(all) => all.iter().collect(),
            CheckAction::Pause(_) => Vec::new(),
        }
    }
}
