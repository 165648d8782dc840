//! The scope of `engine destroy`, and what it leaves on the hosts.

use super::grouped_warnings::GroupedWarnings;
use std::sync::atomic::{AtomicBool, Ordering};

/// What a destroy removes. The runs that plan and apply it share one value.
#[derive(Debug)]
pub struct DestroyScope {
    /// The inventory hosts to remove resources from.
    pub(crate) hosts: Vec<String>,
    /// The only role whose resources are removed.
    pub(crate) role: Option<String>,
    /// Descriptions of what the destroy leaves on each host.
    pub(crate) leftovers: GroupedWarnings,
    pub(crate) is_incomplete: AtomicBool,
    pub(crate) has_shared_resources: AtomicBool,
}

impl DestroyScope {
    /// Creates the scope for a project's resources on these hosts, or for those of one role.
    pub fn new(hosts: Vec<String>, role: Option<String>) -> DestroyScope {
        DestroyScope {
            hosts,
            role,
            leftovers: GroupedWarnings::default(),
            is_incomplete: AtomicBool::new(false),
            has_shared_resources: AtomicBool::new(false),
        }
    }

    /// Returns true if work is left, or if a host may have resources of the project that no ledger lists.
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete.load(Ordering::Relaxed)
    }

    /// Returns true if the project may keep other owners from removing their resources.
    pub fn has_shared_resources(&self) -> bool {
        self.has_shared_resources.load(Ordering::Relaxed)
    }

    /// Returns true unless only one role is removed.
    pub fn is_whole_project(&self) -> bool {
        self.role.is_none()
    }

    /// Returns and clears the descriptions of what the last run did not undo. Each starts with its
    /// hosts.
    pub fn take_leftovers(&self) -> Vec<String> {
        self.leftovers.take().into_iter().map(|leftover| leftover.summary).collect()
    }
}
