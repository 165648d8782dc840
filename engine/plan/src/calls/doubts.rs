//! Tracks the results that a plan only expects, because they follow a step with unlisted effects.

use language::locks::lock;
use std::collections::HashMap;
use std::sync::Mutex;

/// What may make a result differ in the apply. Later variants may change more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// Any step with unlisted effects, such as a service that starts.
    Step,
    /// A command, script or external module that is meant to make changes.
    Program,
}

/// The doubts about each machine's state.
#[derive(Debug, Default)]
pub struct Doubts {
    machines: Mutex<HashMap<String, Doubt>>,
}

impl Doubts {
    /// Records that the plan cannot list all effects of a step on this machine.
    pub fn mark_machine(&self, machine: &str, doubt: Doubt) {
        let mut machines = lock(&self.machines);
        let highest = machines.entry(machine.to_owned()).or_insert(doubt);
        *highest = doubt.max(*highest);
    }

    /// Returns the doubt about anything that a task finds on a machine from now on.
    pub fn of_machine(&self, machine: &str) -> Option<Doubt> {
        lock(&self.machines).get(machine).copied()
    }

    pub(super) fn clear(&self) {
        lock(&self.machines).clear();
    }
}
