//! The inventory variables that depend on the current playbook: its `group_vars/` and `host_vars/`,
//! and the results of vars plugins.

use super::Fleet;
use inventory::{Inventory, PlaybookVars, UnreadableVars};
use language::diagnostic::Result;
use language::locks::{lock, write};
use language::plugins::{add_base_dir, search_path_generation};
use language::vars_plugins;
use language::vault::Vault;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The variable files next to the current playbook.
pub(super) struct PlaybookFiles {
    directory: PathBuf,
    vars: PlaybookVars,
    unreadable: UnreadableVars,
    /// The version of the plugins' search path when they last ran.
    search_path_generation: usize,
}

/// The variable files of a directory as they were read. Parsing them for each play would be slow.
pub(super) struct ParsedFiles {
    stamps: Vec<FileStamp>,
    vars: PlaybookVars,
    unreadable: UnreadableVars,
}

/// A file's path, inode and time of its last change.
type FileStamp = (PathBuf, u64, i64, i64);

/// Returns a value that differs after any change to a directory's variable files.
fn stamps_of(directory: &Path) -> Vec<FileStamp> {
    let mut pending = vec![directory.join("group_vars"), directory.join("host_vars")];
    let mut stamps = Vec::new();
    // Reading the files reports the errors.
    while let Some(path) = pending.pop() {
        let Ok(file) = path.metadata() else { continue };
        if file.is_dir() {
            let entries = path.read_dir().into_iter().flatten().flatten();
            let visible = entries.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
            pending.extend(visible.map(|entry| entry.path()));
        }
        stamps.push((path, file.ino(), file.ctime(), file.ctime_nsec()));
    }
    stamps
}

impl Fleet {
    /// Switches to the variables for a playbook's directory. Errors in individual files and plugins
    /// are deferred to `check_variable_files`.
    pub(crate) fn enter_playbook_dir(&self, directory: &Path, vault: &Arc<Vault>) -> Result<()> {
        self.enter_dir_to_list(directory, vault)?;
        lock(&self.playbook_files).iter().try_for_each(|files| files.unreadable.require_group_all())
    }

    /// Like `enter_playbook_dir`, for a listing. That uses no host, so it needs no file to be readable.
    pub(crate) fn enter_dir_to_list(&self, directory: &Path, vault: &Arc<Vault>) -> Result<()> {
        let is_current = lock(&self.parsed_files).contains_key(directory)
            && lock(&self.playbook_files).as_ref().is_some_and(|it| it.directory == directory);
        // What is computed from all hosts' variables stays valid. Plugins run for each play.
        if is_current && vars_plugins::sources().is_empty() {
            self.record_change();
        } else {
            self.switch_to(directory, self.parsed_files(directory, vault)?);
        }
        Ok(())
    }

    /// Makes the next play read a directory's variable files again, if a task has changed them.
    pub(crate) fn forget_changed_variable_files(&self, directory: &Path) {
        let mut parsed = lock(&self.parsed_files);
        if parsed.get(directory).is_some_and(|files| files.stamps != stamps_of(directory)) {
            parsed.remove(directory);
        }
    }

    fn parsed_files(
        &self,
        directory: &Path,
        vault: &Arc<Vault>,
    ) -> Result<(PlaybookVars, UnreadableVars)> {
        if let Some(files) = lock(&self.parsed_files).get(directory) {
            return Ok((files.vars.clone(), files.unreadable.clone()));
        }
        let stamps = stamps_of(directory);
        let (vars, unreadable) = PlaybookVars::read_deferring_all_errors(directory, vault)?;
        let files = ParsedFiles { stamps, vars: vars.clone(), unreadable: unreadable.clone() };
        lock(&self.parsed_files).insert(directory.to_owned(), files);
        Ok((vars, unreadable))
    }

    fn switch_to(&self, directory: &Path, (vars, unreadable): (PlaybookVars, UnreadableVars)) {
        add_base_dir(directory);
        *lock(&self.playbook_files) = Some(PlaybookFiles {
            directory: directory.to_owned(),
            vars,
            unreadable,
            search_path_generation: 0,
        });
        self.update_playbook_vars(&mut write(&self.inventory));
        self.invalidate_caches();
    }

    /// Runs the vars plugins of the roles that have been loaded since the play started.
    pub(crate) fn run_new_vars_plugins(&self) {
        let current = search_path_generation();
        let known = lock(&self.playbook_files)
            .as_mut()
            .map(|files| std::mem::replace(&mut files.search_path_generation, current));
        if known != Some(current) && !vars_plugins::sources().is_empty() {
            self.update_playbook_vars(&mut write(&self.inventory));
            self.invalidate_caches();
        }
    }

    pub(super) fn update_playbook_vars(&self, inventory: &mut Inventory) {
        let mut files = lock(&self.playbook_files);
        let Some(files) = files.as_mut() else { return };
        files.search_path_generation = search_path_generation();
        let (mut vars, mut unreadable) = (files.vars.clone(), files.unreadable.clone());
        inventory.add_plugin_vars(&files.directory, &mut vars, &mut unreadable);
        let has_errors = !unreadable.is_empty() || !inventory.unreadable_vars().is_empty();
        self.has_unreadable.fetch_or(has_errors, Ordering::Release);
        *write(&self.unreadable_playbook_vars) = unreadable;
        *write(&self.playbook_vars) = Arc::new(vars);
    }
}
