//! The packages of a plan's later tasks, to be resolved along with those of the running one.
//!
//! The agent knows the tasks that were sent ahead. For the rest of the playbook it asks `engine`, which can only guess: some of those
//! tasks never run, and their packages need not go together. So no result may depend on a guess, and guesses that do not pay are given up.

use super::{Manager, Packages};
use crate::Command;

/// How many tasks do without guesses, by the number of resolutions in a row that were of no use.
const PAUSES: [usize; 5] = [0, 0, 2, 4, 8];

/// How well guesses have paid in this plan.
#[derive(Default)]
struct Backoff {
    /// How many resolutions in a row have served fewer than two tasks.
    misses: usize,
    /// How many more tasks do without guesses.
    pause: usize,
}

impl Packages<'_> {
    /// Whether any of these packages may have to be installed by this manager, as far as that can be told at a glance.
    pub fn may_be_new(&mut self, manager: Manager, names: &[String]) -> bool {
        let words: &[&str] = match manager {
            Manager::Apt => {
                let Ok(installed) = self.dpkg() else { return false };
                return names.iter().any(|name| !installed.has(name) && self.planned(name).is_none());
            }
            Manager::Dnf | Manager::Yum | Manager::Zypper => &["rpm", "-q", "--"],
            Manager::Apk => &["apk", "info", "-e", "--"],
            Manager::Pacman => &["pacman", "-Q", "--"],
        };
        let argv = words.iter().map(|word| (*word).to_owned()).chain(names.iter().cloned());
        self.host.query(&Command::new(argv)).is_ok_and(|said| !said.success())
    }

    /// Whether a plan has asked the manager for these packages already, along with those of all later tasks.
    pub fn are_resolved_ahead(&self, names: &[String]) -> bool {
        names.iter().all(|name| self.is_simulated(name) || self.is_resolved(name))
    }

    /// Returns what `engine` expects later tasks to install, but for the packages of tasks that wait here. Nothing in an apply, or while
    /// guesses do not pay.
    pub(super) fn guessed_packages(&mut self) -> Vec<String> {
        let backoff = self.host.kept.of::<Backoff>();
        let is_paused = backoff.pause > 0;
        backoff.pause = backoff.pause.saturating_sub(1);
        if is_paused || self.host.is_live() {
            return Vec::new();
        }
        let mut names = self.host.blobs.later_packages();
        names.retain(|name| !self.host.packages_later.contains(name));
        names
    }

    /// Notes how many tasks a resolution with guesses has served. It takes about as long as two without.
    pub(super) fn note_served(&mut self, tasks: usize) {
        let backoff = self.host.kept.of::<Backoff>();
        backoff.misses = if tasks < 2 { (backoff.misses + 1).min(PAUSES.len() - 1) } else { 0 };
        backoff.pause = backoff.pause.max(PAUSES[backoff.misses]);
    }

    /// Gives up guesses for the rest of the plan, since the manager cannot resolve them.
    pub(super) fn stop_guessing(&mut self) {
        self.host.kept.of::<Backoff>().pause = usize::MAX;
    }
}
