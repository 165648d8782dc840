//! Reads and writes `ledger.json`.

use super::generations::EndedRun;
use super::ids::named_id;
use super::loading::{self, LoadError, LoadedLedger};
use super::model::{
    Deployment, FILE_NAME, Ledger, MIN_TREE_FILES, RunOutcome, VERSION, VERSION_WITH_GROUPS,
    VERSION_WITH_KEYS,
};
use super::report::RunReport;
use super::scope::RunScope;
use super::tracker::Declaration;
use super::undo;
use crate::large_content::LargeContent;
use crate::state_files::{pending_handlers, store};
use crate::{BlobSource, Host};
use protocol::ledger::{Run, TaskOwner};
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use protocol::wire::{Encoded, FromAgent};
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

/// Reads this user's ledger, which is empty if there is none.
pub(crate) fn read() -> Result<Arc<Ledger>, String> {
    let mut ledger = read_folded()?;
    if ledger.has_groups() {
        Arc::make_mut(&mut ledger).unfold();
    }
    Ok(ledger)
}

/// Like `read`, for a caller that needs no entries for the files in groups. Those are regular
/// files that have no secret, hidden diff or managed part, and grant no access.
pub(crate) fn read_folded() -> Result<Arc<Ledger>, String> {
    let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(Arc::default()) };
    loading::load(&file).map(LoadedLedger::share).map_err(|error| error.to_string())
}

/// Like `read`, for a caller that changes the ledger only in memory.
pub(super) fn read_copy() -> Result<Ledger, String> {
    read().map(Arc::unwrap_or_clone)
}

/// Updates this user's ledger. Returns `None` for a user without a home directory, who has no
/// ledger.
pub(super) fn update<T>(change: impl FnOnce(&mut Ledger) -> T) -> Result<Option<T>, String> {
    update_folded(|ledger| {
        ledger.unfold();
        change(ledger)
    })
}

/// Like `update`, for a change that unfolds the file groups which it needs.
pub(super) fn update_folded<T>(change: impl FnOnce(&mut Ledger) -> T) -> Result<Option<T>, String> {
    let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(None) };
    let (mut result, mut moved_owners) = (Ok(None), Vec::new());
    store::with_directory_lock(&file, |directory| {
        let LoadedLedger { ledger, digest, .. } = match loading::load(&file) {
            Ok(loaded) => loaded,
            Err(LoadError::Unreadable(why)) => {
                store::rename_as_damaged(&file, &why)?;
                LoadedLedger::default()
            }
            Err(newer @ LoadError::Newer { .. }) => {
                result = Err(newer.to_string());
                return Ok(());
            }
        };
        let mut ledger = Arc::unwrap_or_clone(ledger);
        result = Ok(Some(change(&mut ledger)));
        ledger.hide_secret_paths();
        ledger.fold(MIN_TREE_FILES);
        ledger.version = ledger.lowest_version();
        moved_owners = std::mem::take(&mut ledger.moved_owners);
        for deployment in &mut ledger.deployments {
            deployment.received_tasks =
                deployment.tasks.extract_if(.., |task| task.is_delegated()).collect();
        }
        let content = serde_json::to_vec(&ledger)?;
        if digest
            .map_or_else(|| ledger == Ledger::default(), |digest| digest == blake3::hash(&content))
        {
            return Ok(());
        }
        store::replace_locked(&file, directory, &content, true)
    })?;
    for (from, to) in moved_owners {
        match to {
            Some(to) => {
                undo::move_store(&from, &to)?;
                pending_handlers::move_to_project(&from, &to.project)?;
            }
            None => undo::delete_store(&from)?,
        }
    }
    result
}

/// Records that a managed file contains a secret again.
pub(super) fn mark_secret(path: &Path) -> Result<(), String> {
    let id = ResourceId::of_path(path);
    update(|ledger| {
        let entries = ledger
            .deployments
            .iter_mut()
            .filter_map(|deployment| deployment.resources.get_mut(&id));
        entries.for_each(|entry| entry.secret = true);
    })
    .map(drop)
}

/// Returns true if a task has written a secret into any crontab, or the ledger cannot be read.
pub(super) fn has_secret_cron_entries() -> bool {
    let Ok(ledger) = read_folded() else { return true };
    let mut entries = ledger.deployments.iter().flat_map(|deployment| &deployment.resources);
    entries.any(|(id, entry)| entry.secret && id.part.is_some() && !id.kind().is_path())
}

/// A source of file contents that has none, for a `Host` without a controller.
struct NoContent;

impl BlobSource for NoContent {
    fn fetch(&mut self, _hash: &str) -> Result<LargeContent, ModuleError> {
        Err(ModuleError::Unknown(crate::CONTENT_NOT_RECORDED.into()))
    }
}

/// Records a run whose agent was killed.
pub(crate) fn record_interrupted_run(run: Run, declarations: &[Declaration]) -> Result<(), String> {
    let mut host = Host::without_http(Box::new(NoContent));
    let mut report = RunReport::of(run);
    if let Some(declaration) = declarations.iter().find(|declaration| declaration.owner.is_some()) {
        report.scope.inventory.clone_from(&declaration.task.source.inventory);
    }
    let ended = EndedRun {
        report: &report,
        declarations,
        handled_orphans: &[],
        reverted: &[],
        outcome: RunOutcome::Interrupted,
        modules: None,
    };
    update_folded(|ledger| ledger.record_run(&mut host, &ended)).map(drop)
}

/// Returns true if this user's ledger is readable, and has a successful apply of a project since its
/// last destroy.
pub fn was_applied(owner: &TaskOwner) -> bool {
    read_folded().is_ok_and(|ledger| ledger.was_applied(owner))
}

/// Returns true if this user has a ledger, or root has one and this user has chosen no other state directory.
pub fn exists() -> bool {
    store::state_file_path(FILE_NAME).is_some_and(|file| file.exists())
        || std::env::var_os("XDG_STATE_HOME").is_none() && store::root_may_have(FILE_NAME)
}

/// Returns the response to `FindTaskOwners`.
pub fn task_owners() -> FromAgent {
    // An unreadable ledger has no names to take over.
    let ledger = read_folded().unwrap_or_default();
    let deployments = ledger.deployments.iter();
    let names = deployments
        .filter(|deployment| deployment.declared_tasks().next().is_some())
        .map(Deployment::owner)
        .collect();
    let mut owners = HashSet::new();
    let mut last_runs = ledger.generations();
    last_runs.reverse();
    last_runs.retain(|run| {
        owners.insert((run.project.clone(), run.host.clone(), run.inventory.clone()))
    });
    let last_runs = Encoded::new(&last_runs);
    FromAgent::TaskOwners { names, inventories: ledger.inventories(), last_runs }
}

/// Renames a project, or forgets it if `to` is `None`. Returns the number of its tasks.
pub fn rename_project(project: &str, to: Option<&str>) -> Result<usize, String> {
    let Ledger { deployments, runs, .. } = &*read_folded()?;
    if deployments.iter().all(|deployment| deployment.project != project)
        && runs.iter().all(|past| past.run.project != project)
    {
        return Ok(0);
    }
    let count = update(|ledger| {
        let deployments =
            ledger.deployments.iter().filter(|deployment| deployment.project == project);
        let deployments: Vec<(String, usize)> = deployments
            .map(|deployment| (deployment.host.clone(), deployment.tasks.len()))
            .collect();
        for (host, to) in deployments.iter().filter_map(|(host, _)| Some((host, to?))) {
            let name =
                |project: &str| TaskOwner { project: project.to_owned(), host: host.clone() };
            // An empty clone ID means that the user explicitly assigned these tasks to the project.
            ledger.move_deployment(
                &name(project),
                &name(to),
                Some(String::new()),
                &RunScope::default(),
            );
        }
        if to.is_none() {
            let forgotten =
                ledger.deployments.extract_if(.., |deployment| deployment.project == project);
            ledger.moved_owners.extend(forgotten.map(|deployment| (deployment.owner(), None)));
            let runs = ledger.runs.iter_mut().filter(|past| past.run.project == project);
            runs.for_each(|past| past.has_work_left = false);
        }
        deployments.iter().map(|(_, tasks)| tasks).sum()
    })?;
    Ok(count.unwrap_or(0))
}

impl Ledger {
    /// Returns the oldest format that can hold this ledger.
    fn lowest_version(&self) -> u32 {
        let ids = self.deployments.iter().flat_map(|deployment| deployment.resources.keys());
        let mut kinds = ids.filter_map(|id| id.part.as_ref()?.kind.as_ref());
        if kinds.any(|kind| super::parts::key_format(kind).is_some()) {
            VERSION_WITH_KEYS
        } else if self.has_groups() {
            VERSION_WITH_GROUPS
        } else {
            VERSION
        }
    }

    /// Returns the paths of the files into which secrets were written.
    pub(crate) fn secret_files(&self) -> HashSet<String> {
        let entries = self.deployments.iter().flat_map(|deployment| &deployment.resources);
        let secret = entries
            .filter(|(_, entry)| entry.secret && !entry.absent)
            .filter_map(|(id, _)| id.whole().path());
        secret.map(|path| crate::normalize_path(&path)).collect()
    }

    /// Returns the paths of the files that tasks with `diff: false` have written.
    pub(crate) fn files_with_hidden_diffs(&self) -> impl Iterator<Item = String> {
        let entries = self.deployments.iter().flat_map(|deployment| &deployment.resources);
        entries
            .filter(|(_, entry)| entry.hides_diff && !entry.absent)
            .filter_map(|(id, _)| id.whole().path())
            .map(|path| crate::normalize_path(&path))
    }
}

impl Host {
    /// Returns true if any project has recorded this resource, which is not a path.
    pub(crate) fn is_in_ledger(&self, kind: &str, name: &str) -> bool {
        let id = named_id(kind, name);
        read_folded().is_ok_and(|ledger| {
            ledger.deployments.iter().any(|deployment| deployment.resources.contains_key(&id))
        })
    }
}
