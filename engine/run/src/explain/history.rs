//! The assignments that tasks have made. A run keeps only the latest value of each variable, and
//! not the task that set it.

use language::locks::lock;
use language::source::SourceLocation;
use language::template::Binding;
use protocol::hash_map::HashMap;
use std::sync::Mutex;

/// How a task sets a variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AssignmentKind {
    SetFact,
    Register,
    IncludeVars,
}

/// One value that a task has given to a variable.
#[derive(Clone)]
pub(crate) struct Assignment {
    pub(crate) kind: AssignmentKind,
    pub(crate) location: SourceLocation,
    pub(crate) binding: Binding,
}

/// The assignments by host and variable, oldest first.
#[derive(Default)]
pub(crate) struct History(Mutex<HashMap<(String, String), Vec<Assignment>>>);

impl History {
    pub(crate) fn record(&self, host: &str, name: &str, assignment: Assignment) {
        lock(&self.0).entry((host.to_owned(), name.to_owned())).or_default().push(assignment);
    }

    /// Returns the assignments of these kinds to a host's variable, latest first.
    pub(super) fn assignments(
        &self,
        host: &str,
        name: &str,
        kinds: &[AssignmentKind],
    ) -> Vec<Assignment> {
        let all = lock(&self.0);
        let assignments = all.get(&(host.to_owned(), name.to_owned())).into_iter().flatten();
        assignments.rev().filter(|assignment| kinds.contains(&assignment.kind)).cloned().collect()
    }
}
