//! Errors in `group_vars/` and `host_vars/`, deferred until a host needs the file.
//!
//! A run on staging must work without production's vault password. A host whose variables are
//! incomplete must never be used, because a value of lower precedence would silently apply.

use super::files::VarsDirs;
use super::{Inventory, PlaybookVars, ReadOptions, sources};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::vault::Vault;
use std::path::Path;
use std::sync::Arc;

/// The first error in the variable files of each group and each host.
#[derive(Debug, Clone, Default)]
pub struct UnreadableVars {
    pub(super) groups: IndexMap<String, Diagnostic>,
    pub(super) hosts: IndexMap<String, Diagnostic>,
}

impl UnreadableVars {
    /// Fails if the files of the group `all`, which every host needs, could not be read.
    pub fn require_group_all(&self) -> Result<()> {
        self.groups.get("all").map_or(Ok(()), |error| Err(Box::new(error.clone())))
    }

    /// Returns true if all variable files could be read.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.hosts.is_empty()
    }

    pub(super) fn into_errors(self) -> Vec<Diagnostic> {
        self.groups.into_values().chain(self.hosts.into_values()).collect()
    }

    /// Returns an error in the files of `host` or of one of its groups.
    pub fn error_for(&self, host: &str, inventory: &Inventory) -> Option<&Diagnostic> {
        let group_error =
            || inventory.groups_of(host).iter().find_map(|group| self.groups.get(group));
        if self.is_empty() {
            None
        } else {
            self.groups.get("all").or_else(group_error).or_else(|| self.hosts.get(host))
        }
    }
}

impl PlaybookVars {
    /// Reads the variables next to a playbook, and returns errors in individual files separately.
    /// An error in the files of the group `all` is not deferred.
    pub fn read_deferring_var_errors(
        playbook_dir: &Path,
        vault: &Arc<Vault>,
    ) -> Result<(PlaybookVars, UnreadableVars)> {
        let (vars, unreadable) = PlaybookVars::read_deferring_all_errors(playbook_dir, vault)?;
        unreadable.require_group_all()?;
        Ok((vars, unreadable))
    }

    /// Like [`PlaybookVars::read_deferring_var_errors`], but also defers the errors of the group `all`.
    pub fn read_deferring_all_errors(
        playbook_dir: &Path,
        vault: &Arc<Vault>,
    ) -> Result<(PlaybookVars, UnreadableVars)> {
        Ok(VarsDirs::scan(playbook_dir, vault)?.read_all())
    }
}

impl Inventory {
    /// Like [`Inventory::read_with`], but an unreadable variable file is not yet an error. Call
    /// `require_variables` before using a host.
    pub fn read_deferring_var_errors(
        sources: &[String],
        read_options: &ReadOptions,
    ) -> Result<Inventory, Vec<Diagnostic>> {
        sources::read(sources, read_options, Inventory::default())
    }

    /// Attaches the variables next to a playbook for display, deferring errors in individual files.
    pub fn with_playbook_dir(mut self, playbook_dir: &Path) -> Result<Inventory> {
        let (mut vars, mut unreadable) =
            PlaybookVars::read_deferring_var_errors(playbook_dir, &self.reading.vault)?;
        self.add_plugin_vars(playbook_dir, &mut vars, &mut unreadable);
        self.unreadable_vars.groups.extend(unreadable.groups);
        self.unreadable_vars.hosts.extend(unreadable.hosts);
        Ok(self.with_playbook_vars(vars))
    }

    /// Returns the deferred errors in variable files.
    pub fn unreadable_vars(&self) -> &UnreadableVars {
        &self.unreadable_vars
    }

    /// Fails if one of these hosts needs a variable file that could not be read.
    pub fn require_variables<'a>(&self, hosts: impl IntoIterator<Item = &'a String>) -> Result<()> {
        let error = hosts.into_iter().find_map(|host| self.unreadable_vars.error_for(host, self));
        error.map_or(Ok(()), |error| Err(Box::new(error.clone())))
    }

    /// Fails if a variable file of any host or group in the inventory could not be read.
    pub fn require_all_variables(&self) -> Result<()> {
        self.require_variables(self.hosts.keys())?;
        let error = self.groups.keys().find_map(|group| self.unreadable_vars.groups.get(group));
        error.map_or(Ok(()), |error| Err(Box::new(error.clone())))
    }
}
