//! Finds the packages of a plan's later tasks, so that they can be resolved together with those of
//! the current task.
//!
//! The agent has the tasks that were sent ahead. For the rest of the playbook it queries the
//! controller, which can only guess: some of those tasks never run, and their packages may
//! conflict. No result may therefore depend on a guess, and guessing stops if it does not pay off.

use super::{Manager, Packages};
use crate::Command;

/// The number of tasks for which guessing pauses, indexed by the number of consecutive useless
/// resolutions.
const PAUSES: [usize; 5] = [0, 0, 2, 4, 8];

/// Tracks whether guessing has paid off in this plan.
#[derive(Default)]
struct Backoff {
    /// The number of consecutive resolutions that served fewer than two tasks.
    misses: usize,
    /// The number of tasks left before guessing resumes.
    pause: usize,
}

impl Packages<'_> {
    /// Returns true if a quick check suggests that this manager may have to install one of these
    /// packages.
    pub fn may_be_new(&mut self, manager: Manager, names: &[String]) -> bool {
        let words: &[&str] = match manager {
            Manager::Apt => {
                let Ok(installed) = self.dpkg() else { return false };
                return names
                    .iter()
                    .any(|name| !installed.has(name) && self.planned(name).is_none());
            }
            Manager::Dnf | Manager::Yum | Manager::Zypper => &["rpm", "-q", "--"],
            Manager::Apk => &["apk", "info", "-e", "--"],
            Manager::Pacman => &["pacman", "-Q", "--"],
        };
        let argv = words.iter().map(|word| (*word).to_owned()).chain(names.iter().cloned());
        self.host.query(&Command::new(argv)).is_ok_and(|output| !output.success())
    }

    /// Returns true if a plan has already resolved these packages, together with those of all later
    /// tasks.
    pub fn are_resolved_ahead(&self, names: &[String]) -> bool {
        names
            .iter()
            .all(|name| self.is_in_batch_simulation(name) || self.is_in_batch_resolution(name))
    }

    /// Returns the packages that the controller expects later tasks to install, except those of
    /// tasks already queued here. Empty in an apply, or while guessing is paused.
    pub(super) fn guessed_packages(&mut self) -> Vec<String> {
        let backoff = self.host.memory.agent.of::<Backoff>();
        let is_paused = backoff.pause > 0;
        backoff.pause = backoff.pause.saturating_sub(1);
        if is_paused || self.host.is_live() {
            return Vec::new();
        }
        let mut names = self.host.blobs.later_packages();
        names.retain(|name| !self.host.packages_later.contains(name));
        names
    }

    /// Records how many tasks a resolution with guesses has served. It takes about as long as two
    /// resolutions without guesses.
    pub(super) fn record_batch_usage(&mut self, tasks: usize) {
        let backoff = self.host.memory.agent.of::<Backoff>();
        backoff.misses = if tasks < 2 { (backoff.misses + 1).min(PAUSES.len() - 1) } else { 0 };
        backoff.pause = backoff.pause.max(PAUSES[backoff.misses]);
    }

    /// Stops guessing for the rest of the plan, because the manager cannot resolve the guessed
    /// packages.
    pub(super) fn stop_guessing(&mut self) {
        self.host.memory.agent.of::<Backoff>().pause = usize::MAX;
    }
}
