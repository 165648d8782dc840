//! Finds the packages of a plan's later tasks, so that they can be resolved together with those of
//! the current task.
//!
//! The agent has the requests that are already queued. For the rest of the playbook it queries the
//! controller, which can only guess: some of those tasks never run, and their packages may
//! conflict. No result may therefore depend on a guess, and guessing stops if it does not pay off.

use super::{PackageManager, Packages};
use crate::Command;

/// The number of tasks for which guessing pauses, indexed by the number of consecutive useless
/// resolutions.
const BACKOFF_TASK_COUNTS: [usize; 5] = [0, 0, 2, 4, 8];

/// Tracks whether guessing has paid off in this plan.
#[derive(Default)]
struct Backoff {
    /// The number of consecutive resolutions that served fewer than two tasks.
    misses: usize,
    /// The number of tasks left before guessing resumes.
    tasks_to_skip: usize,
}

impl Packages<'_> {
    /// Returns true if a quick check suggests that this manager may have to install one of these
    /// packages.
    pub fn may_need_install(&mut self, manager: PackageManager, names: &[String]) -> bool {
        let base_argv: &[&str] = match manager {
            PackageManager::Apt => {
                let Ok(installed) = self.dpkg_database() else { return false };
                return names.iter().any(|name| {
                    !installed.is_installed_or_provided(name)
                        && self.planned_version(name).is_none()
                });
            }
            PackageManager::Dnf | PackageManager::Yum | PackageManager::Zypper => {
                &["rpm", "-q", "--"]
            }
            PackageManager::Apk => &["apk", "info", "-e", "--"],
            PackageManager::Pacman => &["pacman", "-Q", "--"],
        };
        let argv = base_argv.iter().map(|word| (*word).to_owned()).chain(names.iter().cloned());
        self.host.query(&Command::new(argv)).is_ok_and(|output| !output.success())
    }

    /// Returns true if a plan has already resolved these packages, together with those of all later
    /// tasks.
    pub fn are_resolved_in_batch(&self, names: &[String]) -> bool {
        names
            .iter()
            .all(|name| self.is_in_batch_simulation(name) || self.is_in_batch_resolution(name))
    }

    /// Returns the packages that the controller expects later tasks to install, except those of
    /// tasks already queued here. Empty in an apply, or while guessing is paused.
    pub(super) fn guessed_packages(&mut self) -> Vec<String> {
        let backoff = self.host.memory.agent.get_or_default::<Backoff>();
        let is_paused = backoff.tasks_to_skip > 0;
        backoff.tasks_to_skip = backoff.tasks_to_skip.saturating_sub(1);
        if is_paused || self.host.is_live() {
            return Vec::new();
        }
        let mut names = self.host.blobs.later_packages();
        names.retain(|name| !self.host.packages_later.contains(name));
        names
    }

    /// Records how many tasks used a dependency resolution that included the guessed packages of
    /// later tasks. It takes about as long as two ordinary resolutions, so guessing pauses if it
    /// repeatedly serves fewer than two tasks.
    pub(super) fn record_batch_usage(&mut self, tasks: usize) {
        let backoff = self.host.memory.agent.get_or_default::<Backoff>();
        backoff.misses =
            if tasks < 2 { (backoff.misses + 1).min(BACKOFF_TASK_COUNTS.len() - 1) } else { 0 };
        backoff.tasks_to_skip = backoff.tasks_to_skip.max(BACKOFF_TASK_COUNTS[backoff.misses]);
    }

    /// Stops adding the guessed packages of later tasks to dependency resolutions, because the
    /// package manager cannot resolve them.
    pub(super) fn stop_guessing_packages(&mut self) {
        self.host.memory.agent.get_or_default::<Backoff>().tasks_to_skip = usize::MAX;
    }
}
