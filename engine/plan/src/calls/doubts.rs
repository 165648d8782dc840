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

/// The doubts about each machine's state, and about each host's variables.
#[derive(Debug, Default)]
pub struct Doubts {
    machines: Mutex<HashMap<String, Doubt>>,
    variables: Mutex<HashMap<String, HashMap<String, Doubt>>>,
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

    /// Records that the value of a host's variable is only expected.
    pub fn mark_variable(&self, host: &str, name: &str, doubt: Doubt) {
        lock(&self.variables).entry(host.to_owned()).or_default().insert(name.to_owned(), doubt);
    }

    /// Returns the highest doubt about any of these variables of a host.
    pub fn of_variables<'n>(
        &self,
        host: &str,
        names: impl Iterator<Item = &'n str>,
    ) -> Option<Doubt> {
        let variables = lock(&self.variables);
        let of_host = variables.get(host)?;
        names.filter_map(|name| of_host.get(name).copied()).max()
    }

    /// Returns the names of a host's variables with at least this doubt.
    pub fn variables(&self, host: &str, minimum: Doubt) -> Vec<String> {
        let variables = lock(&self.variables);
        let of_host = variables.get(host).into_iter().flatten();
        of_host.filter(|(_, doubt)| **doubt >= minimum).map(|(name, _)| name.clone()).collect()
    }

    pub(super) fn clear(&self) {
        lock(&self.machines).clear();
        lock(&self.variables).clear();
    }
}
