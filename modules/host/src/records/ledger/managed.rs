//! Answers modules' questions about what tasks manage on this host, and when they changed it.

use super::encoding::size_and_mtime;
use super::model::{Ledger, RunOutcome, TaskRecord, TaskStatus};
use super::tracker::{Finding, TrackedTask};
use super::{journal, storage, undo};
use crate::Host;
use indexmap::IndexSet;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

impl Host {
    fn earlier_findings(&self) -> &[Finding] {
        self.memory.module_run.get::<TrackedTask>().map_or(&[], |task| &task.earlier_findings)
    }

    /// Returns true if an earlier task of this run has written a resolved path, and nothing else has since.
    pub(crate) fn is_written_in_this_run(&self, path: &Path) -> bool {
        if !self.is_live()
            && (self.overlay.nodes.contains_key(path)
                || self.overlay.unknown_content.contains_key(path))
        {
            return true;
        }
        let id = ResourceId::of_path(path);
        let last = self.earlier_findings().iter().rfind(|finding| finding.claim.id == id);
        last.is_some_and(|finding| finding.file_stamps.1 == size_and_mtime(path))
    }

    /// Returns true if a task that manages a resolved path made a change in a run that began after a
    /// Unix time.
    pub(crate) fn has_task_changed_since(
        &self,
        path: &Path,
        time: f64,
    ) -> Result<bool, ModuleError> {
        let ledger = storage::read().map_err(ModuleError::failed)?;
        let time = jiff::Timestamp::from_second(time as i64).unwrap_or_default().to_string();
        let changing: Vec<&String> =
            tasks_claiming(&ledger, path).map(|task| &task.last_changing_run).collect();
        let mut runs = ledger.runs.iter().filter(|past| changing.contains(&&past.run.id));
        Ok(runs.any(|past| match past.run.began.get(..19).cmp(&time.get(..19)) {
            // Within one second, a run that succeeded is the one that caused the event at `time`.
            std::cmp::Ordering::Equal => past.outcome != Some(RunOutcome::Succeeded),
            order => order.is_gt(),
        }))
    }

    /// Returns true if a file is as the last run with a task of this module has left it.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub fn is_as_left_by(&mut self, module: &str, path: &Path) -> Result<bool, ModuleError> {
        let path = self.files().resolve_symlinks(path)?;
        if !self.is_live() && self.overlay.nodes.contains_key(&path) {
            return Ok(false);
        }
        let (ledger, id, stamp) =
            (read_ledger()?, ResourceId::of_path(&path), size_and_mtime(&path));
        let mut entries =
            ledger.deployments.iter().filter_map(|deployment| deployment.resources.get(&id));
        Ok(stamp.is_some()
            && entries.any(|entry| entry.file_stamp == stamp)
            && tasks_claiming(&ledger, &path).any(|task| task.module == module))
    }

    /// Returns true if the task with this ID has removed a path in an earlier apply. A ledger that
    /// cannot be read proves nothing.
    pub fn has_task_removed(&self, task_id: &str, path: &Path) -> bool {
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        read_ledger().is_ok_and(|ledger| {
            tasks_claiming(&ledger, &path).any(|task| task.has_removed && task.task_id == task_id)
        })
    }

    /// Returns the names of the units that tasks of any project declare.
    pub(crate) fn managed_units(&self) -> Result<IndexSet<String>, ModuleError> {
        let ledger = read_ledger()?;
        let entries =
            ledger.deployments.iter().flat_map(|deployment| deployment.resources.values());
        let recorded = entries.filter(|entry| entry.kind() == Kind::Unit).map(|entry| &entry.name);
        let earlier =
            self.earlier_findings().iter().filter(|finding| Kind::of(&finding.kind) == Kind::Unit);
        Ok(recorded.chain(earlier.map(|finding| &finding.name)).cloned().collect())
    }

    /// Returns when this apply began, or the first of the failed ones that precede it. The time is
    /// taken from their records, so that it is on the same clock as the host's files.
    pub(crate) fn start_of_attempts(&self) -> Result<SystemTime, ModuleError> {
        let task = self.memory.module_run.get::<TrackedTask>();
        let Some(owner) = task.and_then(|task| task.declaration.owner.as_ref()) else {
            return Ok(SystemTime::now());
        };
        let ledger = read_ledger()?;
        let mut runs = ledger.runs.iter().filter(|past| past.run.project == owner.project);
        let last_success =
            runs.rfind(|past| past.outcome.is_none_or(|it| it == RunOutcome::Succeeded));
        // An ID starts with the run's time.
        let is_attempt = |id: &String| last_success.is_none_or(|success| *id > success.run.id);
        let journals = journal::open_runs(owner).into_iter().filter(is_attempt);
        let journals = journals.filter_map(|run| journal::path_of(owner, &run));
        let changing =
            undo::stored_runs(owner).map_err(ModuleError::failed)?.into_iter().map(|run| run.id);
        let changing =
            changing.filter(is_attempt).filter_map(|run| undo::run_directory(owner, &run));
        let times =
            journals.chain(changing).filter_map(|record| record.metadata().ok()?.created().ok());
        Ok(times.min().unwrap_or_else(SystemTime::now))
    }
}

fn read_ledger() -> Result<Arc<Ledger>, ModuleError> {
    storage::read_folded().map_err(ModuleError::failed)
}

fn tasks_claiming<'a>(ledger: &'a Ledger, path: &Path) -> impl Iterator<Item = &'a TaskRecord> {
    let id = ResourceId::of_path(path);
    let tasks = ledger.deployments.iter().flat_map(|deployment| &deployment.tasks);
    tasks.filter(move |task| {
        !matches!(task.status, TaskStatus::Dropped(_))
            && task.claims.iter().any(|claim| claim.id == id)
    })
}
