//! The inventory variables that depend on the current playbook: its `group_vars/` and `host_vars/`,
//! and the results of vars plugins.

use super::Fleet;
use inventory::{Inventory, PlaybookVars, UnreadableVars};
use language::diagnostic::Result;
use language::locks::{lock, write};
use language::plugins::{add_base_dir, search_path_generation};
use language::vars_plugins;
use language::vault::Vault;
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

impl Fleet {
    /// Reads the variables for a playbook's directory and switches to them. Errors in individual
    /// files and plugins are deferred to `check_variable_files`.
    pub(crate) fn enter_playbook_dir(&self, directory: &Path, vault: &Arc<Vault>) -> Result<()> {
        self.switch_to(directory, PlaybookVars::read_deferring_var_errors(directory, vault)?);
        Ok(())
    }

    /// Like `enter_playbook_dir`, for a listing. That uses no host, so it needs no file to be readable.
    pub(crate) fn enter_dir_to_list(&self, directory: &Path, vault: &Arc<Vault>) -> Result<()> {
        self.switch_to(directory, PlaybookVars::read_deferring_all_errors(directory, vault)?);
        Ok(())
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
