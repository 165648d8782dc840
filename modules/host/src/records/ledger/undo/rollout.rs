//! What an undo needs to revert a rolling update without stopping all of its hosts at once.

use super::resource::Resource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Hosts that a run has changed together, while `serial` or `throttle` held back the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Wave {
    /// The start of the batch in microseconds since 1970, by the controller's clock.
    pub started: u64,
    /// How many of the batch's hosts could change at the same time.
    pub throttle: Option<usize>,
}

/// How a run has paced its changes of a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Rollout {
    /// The waves that changed the host.
    pub waves: BTreeSet<Wave>,
    /// The longest time that any host of the run spent in the health checks and pauses of a wave.
    pub wait_ms: u64,
}

impl Rollout {
    /// Adds the waves of `other`, and keeps the longer wait.
    pub fn merge(&mut self, other: &Rollout) {
        self.waves.extend(&other.waves);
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
