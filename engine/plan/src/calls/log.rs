//! Collects the calls of a run that is being planned.

use super::{Call, Caller, Doubt, Doubts, Grant, HostCalls, ReviewedCall};
use crate::causes::CauseLog;
use crate::compare::Deviation;
use crate::fingerprint::Fingerprinter;
use crate::resolutions::{ResolutionLog, SavedResolutions};
use indexmap::IndexMap;
use language::locks::lock;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// The calls of a plan, each once for all hosts.
#[derive(Debug)]
pub struct CallLog {
    /// `None` for a plan that is only displayed, which needs nothing but the grants.
    fingerprinter: Option<Arc<Fingerprinter>>,
    grants: Mutex<BTreeSet<Grant>>,
    is_strict: bool,
    calls: Mutex<IndexMap<ReviewedCall, BTreeSet<String>>>,
    /// What steps with unlisted effects may have changed.
    pub doubts: Doubts,
    /// What the unknown tasks wait for.
    pub causes: CauseLog,
    /// What the names in the calls stand for.
    pub resolutions: ResolutionLog,
    /// The paths of the tasks with `throttle`.
    pub throttled: Mutex<std::collections::HashSet<Arc<str>>>,
}

impl CallLog {
    /// Creates an empty log. A strict one grants no task its declared state.
    pub fn new(fingerprinter: Option<Arc<Fingerprinter>>, is_strict: bool) -> CallLog {
        CallLog {
            fingerprinter,
            is_strict,
            grants: Mutex::default(),
            calls: Mutex::default(),
            doubts: Doubts::default(),
            causes: CauseLog::default(),
            resolutions: ResolutionLog::default(),
            throttled: Mutex::default(),
        }
    }

    /// Returns true if the plan is only displayed, so that no apply is held to its calls.
    pub fn is_only_displayed(&self) -> bool {
        self.fingerprinter.is_none()
    }

    /// Records that the plan cannot list all effects of a step on this machine.
    pub fn mark_disturbed(&self, machine: &str) {
        self.doubts.mark_machine(machine, Doubt::Step);
    }

    /// Returns true if the plan grants nothing that it does not list as a change.
    pub fn is_strict(&self) -> bool {
        self.is_strict
    }

    /// Returns true if tasks on this machine are granted their declared state from now on.
    pub fn grants_declared_state(&self, machine: &str) -> bool {
        !self.is_strict && self.doubts.of_machine(machine).is_some()
    }

    /// Records a task's call for a host. With `is_binding`, the task may change
    /// nothing through a call that is not recorded.
    pub fn record(
        &self,
        caller: Caller<'_>,
        host: &str,
        call: &Call,
        grant: Grant,
        is_binding: bool,
    ) {
        lock(&self.grants).insert(grant);
        if let Some(fingerprinter) = &self.fingerprinter {
            let reviewed = call.to_reviewed(caller, grant, is_binding, fingerprinter);
            lock(&self.calls).entry(reviewed).or_default().insert(host.to_owned());
        }
    }

    /// Holds a task to the machine and the user of a call, whatever its arguments.
    pub fn record_target(&self, caller: Caller<'_>, host: &str, call: &Call) {
        if self.fingerprinter.is_some() {
            self.record(caller, host, &call.target(), Grant::Target, false);
        }
    }

    /// Returns the resolutions to save, or `None` for a plan that is only displayed.
    pub fn saved_resolutions(&self) -> Option<SavedResolutions> {
        Some(self.resolutions.to_saved(self.fingerprinter.as_ref()?))
    }

    /// Returns a deviation for each name of a host that stands for something else than in a saved plan.
    pub fn changed_resolutions(&self, saved: &SavedResolutions, host: &str) -> Vec<Deviation> {
        let fingerprinter = self.fingerprinter.iter();
        fingerprinter.flat_map(|it| self.resolutions.deviations(saved, host, it)).collect()
    }

    /// Returns the grants of the calls that have not been taken.
    pub fn grants(&self) -> BTreeSet<Grant> {
        lock(&self.grants).clone()
    }

    /// Takes the recorded calls. Returns `None` for a plan that is only displayed.
    pub fn take(&self) -> Option<Vec<HostCalls>> {
        self.doubts.clear();
        lock(&self.grants).clear();
        let calls = std::mem::take(&mut *lock(&self.calls)).into_iter();
        let calls =
            calls.map(|(call, hosts)| HostCalls { call, hosts: hosts.into_iter().collect() });
        self.fingerprinter.is_some().then(|| calls.collect())
    }
}
