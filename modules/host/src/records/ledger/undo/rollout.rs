//! What an undo needs to revert a rolling update without stopping all of its hosts at once.

use super::resource::Resource;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Hosts that a run has changed together, while `serial` or `throttle` held back the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Wave {
    /// The start of the batch in microseconds since 1970, by the controller's clock.
    pub started: u64,
    /// How many of the batch's hosts could change at the same time.
    pub throttle: Option<usize>,
}

/// The members of a play whose waves depend on their availability. An undo cuts its own waves from this,
/// because members that have started together must not restart together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaveGroup {
    /// The play, as the ledger identifies it.
    pub play: String,
    /// The pattern that selects the members.
    pub pattern: String,
    /// The hosts of the pattern that have none of the play's units.
    pub outsiders: Vec<String>,
    /// How many members may be unavailable at once.
    pub budget: usize,
    /// The system units that the play has checked on this host.
    pub units: Vec<String>,
}

/// How a run has paced its changes of a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rollout {
    /// The waves that changed the host.
    pub waves: BTreeSet<Wave>,
    /// The groups of those waves that have one, by `Wave::started`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<u64, WaveGroup>,
    /// The time that a release up to 0.4.0 spent in the checks of a wave, which it did not store.
    #[serde(skip_serializing_if = "is_zero")]
    pub wait_ms: u64,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Rollout {
    /// Adds the waves of `other`, and keeps the longer wait.
    pub fn merge(&mut self, other: &Rollout) {
        self.waves.extend(&other.waves);
        self.groups.extend(other.groups.clone());
        self.wait_ms = self.wait_ms.max(other.wait_ms);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waves.is_empty()
    }
}

/// A service, which may exist on several hosts.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ServiceId(pub(super) Resource);

impl ServiceId {
    /// Returns the service's name in messages.
    pub fn name(&self) -> &str {
        &self.0.id.name
    }
}

/// The state of services on one host.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ServiceHealth {
    /// The running services that the undo restarts.
    pub to_restart: Vec<ServiceId>,
    /// The services that should be running, and are not.
    pub down: Vec<ServiceId>,
}
