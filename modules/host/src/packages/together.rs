//! Packages of tasks that wait right behind each other, installed in one transaction: most of the time that a package manager takes, it takes
//! once. Each task then hears of its own packages, as if they had come when it was its turn.

use super::{Manager, Packages, Step};
use crate::state_files::journal_files::Beginning;
use crate::state_files::pending_handlers;
use crate::{Command, Host, Output};
use protocol::messages::PendingHandler;

/// A task that waits right behind the one at work, and asks for packages in the same way.
pub struct Waiting {
    /// The packages that it names.
    pub names: Vec<String>,
    /// Handlers that its change notifies.
    pub owes: Vec<PendingHandler>,
    /// What is written down when it begins.
    pub beginning: Option<Beginning>,
}

/// What came along for a waiting task.
#[derive(Debug, Clone)]
pub(crate) struct CameAlong {
    pub(super) names: Vec<String>,
    pub(super) steps: Vec<Step>,
    pub(super) said: String,
    /// Those of its packages that an earlier task brought as dependencies, and that apt keeps for their own sake now.
    pub(super) marked: Vec<String>,
}

/// What tasks that follow each other share while all of them want packages.
#[derive(Default)]
pub(crate) struct Together {
    /// Whether there are such tasks. What their programs answer stays true until one of them changes something.
    goes_on: bool,
    /// The tasks that wait right behind the one at work.
    waiting: Vec<Waiting>,
    /// What came along for those that have yet to have their turn.
    pub(super) came_along: Vec<CameAlong>,
    /// The same of libraries, which their own installer looks up: what tasks named, and what it said.
    libraries: Vec<(Vec<String>, String)>,
    /// What tasks named whose libraries cannot be had.
    lost: Vec<Vec<String>>,
    /// Whether that failed once: then each is done by itself, and tells of its own packages alone.
    pub(super) has_failed: bool,
}

impl Host {
    /// Announces that the next task installs packages, and which queued tasks right behind it may share its transaction. `None` means that
    /// it is another kind of task, which ends the batch.
    pub fn expect_packages(&mut self, waiting: Option<Vec<Waiting>>) {
        let went_on = self.has_neighbours();
        if went_on != waiting.is_some() {
            self.answers.clear();
        }
        match waiting {
            Some(waiting) => {
                let together = self.kept.of::<Together>();
                (together.waiting, together.goes_on) = (waiting, true);
            }
            None if went_on => self.kept.set(Together::default()),
            None => {}
        }
    }

    /// Returns true if the current task belongs to a batch of consecutive package tasks.
    pub(crate) fn has_neighbours(&mut self) -> bool {
        self.kept.of::<Together>().goes_on
    }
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

    /// Removes and returns the queued tasks whose packages may be installed in this task's transaction. Empty in a plan, or once a joint
    /// transaction has failed.
    pub fn take_waiting(&mut self) -> Vec<Waiting> {
        let is_live = self.host.is_live();
        let together = self.host.kept.of::<Together>();
        let waiting = std::mem::take(&mut together.waiting);
        if is_live && !together.has_failed { waiting } else { Vec::new() }
    }

    /// Writes the journal entries and pending handlers of queued tasks before their packages are installed, so that the next run knows of
    /// them if this one is interrupted.
    pub fn begin(&mut self, tasks: impl Iterator<Item = Waiting>) {
        for task in tasks {
            task.beginning.into_iter().for_each(Beginning::write);
            if let Some(file) = pending_handlers::place().filter(|_| !task.owes.is_empty())
                && let Err(why) = pending_handlers::add(&file, &task.owes)
            {
                self.host.warn(format!("should this run break off, the next one will not know that handlers are to run: {why}"));
            }
        }
    }

    /// Removes and returns the queued tasks whose language libraries may be installed together with `own`. Empty if `own` was marked as
    /// unavailable by `lose_libraries`.
    pub fn take_waiting_with(&mut self, own: &[String]) -> Vec<Waiting> {
        let waiting = self.take_waiting();
        if self.host.kept.of::<Together>().lost.iter().any(|names| names == own) { Vec::new() } else { waiting }
    }

    /// Marks the libraries of a queued task as unavailable, so that no others are batched with them when its turn comes.
    pub fn lose_libraries(&mut self, names: Vec<String>) {
        self.host.kept.of::<Together>().lost.push(names);
    }

    /// Stores the library names and installer output of each queued task whose libraries were installed ahead. `None` means that the joint
    /// installation failed, so each task installs its own.
    pub fn keep_libraries(&mut self, came: Option<Vec<(Vec<String>, String)>>) {
        let together = self.host.kept.of::<Together>();
        together.has_failed = came.is_none();
        together.libraries = came.unwrap_or_default();
    }

    /// Removes and returns the installer's output for these libraries, if an earlier task installed them with its own.
    pub fn take_libraries(&mut self, names: &[String]) -> Option<String> {
        let libraries = &mut self.host.kept.of::<Together>().libraries;
        let place = libraries.iter().position(|(along, _)| along == names)?;
        Some(libraries.remove(place).1)
    }

    /// If an earlier task's transaction installed these packages, records them as this task's changes and returns the manager's output for
    /// them.
    pub(super) fn take_what_came_along(&mut self, names: &[String]) -> Option<Output> {
        let along = &mut self.host.kept.of::<Together>().came_along;
        let task = along.remove(along.iter().position(|task| task.names == names)?);
        // They were checked against the reviewed plan when the transaction began.
        self.host.unrestricted(|host| {
            let mut packages = host.packages();
            task.marked.iter().for_each(|name| packages.record_mark(name));
            packages.record_asked(&task.steps, names);
        });
        let is_only_marked = task.steps.is_empty() && !task.marked.is_empty();
        (!is_only_marked).then(|| Output { stdout: task.said.into_bytes(), ..Output::default() })
    }
}
