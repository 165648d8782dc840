//! Released items for installing the packages of several tasks in one transaction. The agent does
//! not use them, because an earlier package may add a pin, a repository or a script that affects
//! how a later one is installed.

use super::{PackageStep, Packages};
use crate::Host;
use crate::state_files::journal_files::PendingJournalEntry;
use crate::state_files::pending_handlers;
use protocol::messages::{PendingHandler, ReviewedPackages};

/// Returns true if a reviewed plan includes a step, allowing for what the plan could not know.
/// Only library callers have their packages in this form.
pub(super) fn is_reviewed(reviewed: &ReviewedPackages, step: &PackageStep) -> bool {
    // `come` lists installations and `go` removals. `open` allows unlisted installations.
    let planned = reviewed.come.iter().find(|(name, _)| *name == step.name);
    match &step.after {
        _ if step.unknown => reviewed.open || planned.is_some(),
        None => reviewed.go.contains(&step.name),
        Some(version) => planned.map_or(reviewed.open, |(_, planned)| {
            planned.as_ref().is_none_or(|planned| planned == version)
        }),
    }
}

/// A task that is queued directly after the current one, and requests packages in the same way.
pub struct Waiting {
    /// The packages that it names.
    pub names: Vec<String>,
    /// The handlers that it notifies if it changes something.
    pub owes: Vec<PendingHandler>,
    /// The journal entry to write when it starts.
    pub beginning: Option<PendingJournalEntry>,
}

#[derive(Default)]
struct Batch {
    waiting: Vec<Waiting>,
    /// The names and the installer's output for each task whose libraries were installed early.
    libraries: Vec<(Vec<String>, String)>,
    unavailable: Vec<Vec<String>>,
    has_failed: bool,
}

impl Host {
    /// Stores the queued tasks that may share the next task's transaction. `None` ends the batch.
    pub fn expect_packages(&mut self, waiting: Option<Vec<Waiting>>) {
        match waiting {
            Some(waiting) => self.memory.agent.get_or_default::<Batch>().waiting = waiting,
            None => self.memory.agent.set(Batch::default()),
        }
    }
}

impl Packages<'_> {
    /// Removes and returns the queued tasks. Empty in a plan, or once a joint transaction has
    /// failed.
    pub fn take_waiting(&mut self) -> Vec<Waiting> {
        let is_live = self.host.is_live();
        let batch = self.host.memory.agent.get_or_default::<Batch>();
        let waiting = std::mem::take(&mut batch.waiting);
        if is_live && !batch.has_failed { waiting } else { Vec::new() }
    }

    /// Writes the journal entries and pending handlers of queued tasks before their packages are
    /// installed, so that the next run finds them if this one is interrupted.
    pub fn begin(&mut self, tasks: impl Iterator<Item = Waiting>) {
        for task in tasks {
            task.beginning.into_iter().for_each(PendingJournalEntry::write);
            if let Some(file) = pending_handlers::file_path().filter(|_| !task.owes.is_empty())
                && let Err(why) = pending_handlers::add(&file, &task.owes, None, None)
            {
                self.host.warn(format!("if this run is interrupted, the next run will not run the pending handlers: {why}"));
            }
        }
    }

    /// Like `take_waiting`, but empty if `task_packages` was marked as unavailable by
    /// `mark_libraries_unavailable`.
    pub fn take_waiting_with(&mut self, task_packages: &[String]) -> Vec<Waiting> {
        let waiting = self.take_waiting();
        if self
            .host
            .memory
            .agent
            .get_or_default::<Batch>()
            .unavailable
            .iter()
            .any(|names| names == task_packages)
        {
            Vec::new()
        } else {
            waiting
        }
    }

    /// Marks a task's libraries as unavailable.
    pub fn mark_libraries_unavailable(&mut self, names: Vec<String>) {
        self.host.memory.agent.get_or_default::<Batch>().unavailable.push(names);
    }

    /// Stores the names and the installer's output for each task whose libraries were installed
    /// early. `None` means that this failed.
    pub fn keep_libraries(&mut self, installed: Option<Vec<(Vec<String>, String)>>) {
        let batch = self.host.memory.agent.get_or_default::<Batch>();
        batch.has_failed = installed.is_none();
        batch.libraries = installed.unwrap_or_default();
    }

    /// Removes and returns the installer's output for these libraries, if they were installed
    /// early.
    pub fn take_libraries(&mut self, names: &[String]) -> Option<String> {
        let libraries = &mut self.host.memory.agent.get_or_default::<Batch>().libraries;
        let index = libraries.iter().position(|(stored, _)| stored == names)?;
        Some(libraries.remove(index).1)
    }
}
