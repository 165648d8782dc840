//! The registered results that unknown tasks wait for, so that a report can name the task behind each.

use crate::Plan;
use language::locks::lock;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashSet};
use std::sync::Mutex;

/// A task's dependence on a variable whose value is known only after apply.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    /// The task's identity, as in `PlannedTask::path`.
    pub path: String,
    /// The variable's name.
    pub variable: String,
}

/// Collects the causes of a run that is being planned.
#[derive(Debug, Default)]
pub struct CauseLog(Mutex<BTreeSet<Cause>>);

impl CauseLog {
    /// Records that the task at `path` uses an unknown expression, such as `result.stdout`.
    pub fn record(&self, path: &str, expression: &str) {
        let variable = expression.split(|c: char| !c.is_alphanumeric() && c != '_').next();
        let cause = |variable: &str| Cause { path: path.to_owned(), variable: variable.to_owned() };
        lock(&self.0).extend(variable.map(cause));
    }

    /// Takes the causes that lead from an unknown result in `plan` to a task that registers a result.
    pub fn take(&self, plan: &Plan) -> BTreeSet<Cause> {
        let tasks = || plan.plays.iter().flat_map(|play| &play.tasks);
        let registered: HashSet<_> = tasks().filter_map(|task| task.register.as_deref()).collect();
        let unknown = tasks().filter(|task| task.hosts.values().any(|row| row.is_unknown()));
        let unknown: HashSet<&str> = unknown.map(|task| &*task.path).collect();
        let mut causes = std::mem::take(&mut *lock(&self.0));
        causes.retain(|it| unknown.contains(&*it.path) && registered.contains(&*it.variable));
        causes
    }
}
