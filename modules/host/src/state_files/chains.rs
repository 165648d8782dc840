//! `chains.json`: the genesis files that this host has agreed on. The record is kept apart from a node's
//! directory, so that it outlasts a lost disk or a deletion by hand, and ends only if a task removes the file.

use super::store;
use crate::Host;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FILE: &str = "chains.json";
const VERSION: u32 = 1;

/// The overlay's kind for the chains that a plan removes.
const REMOVED_BY_PLAN: &str = "removed chain";

/// What is appended to the path of a genesis to name the copy that is kept beside it.
pub const AGREED_SUFFIX: &str = ".agreed";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Chains {
    version: u32,
    /// The digest of each genesis, by its resolved path.
    digests: BTreeMap<String, String>,
}

fn read() -> Result<Chains, ModuleError> {
    let file = store::state_file_path(FILE);
    file.map_or_else(
        || Ok(Chains::default()),
        |file| store::read(&file).map_err(ModuleError::failed),
    )
}

fn edit(change: impl FnOnce(&mut BTreeMap<String, String>)) -> Result<(), ModuleError> {
    let Some(file) = store::state_file_path(FILE) else { return Ok(()) };
    let update = |chains: &mut Chains| {
        chains.version = VERSION;
        change(&mut chains.digests);
    };
    store::edit(&file, update, |chains| chains.digests.is_empty()).map_err(ModuleError::failed)
}

impl Host {
    /// Returns the path and the digest of each recorded genesis.
    pub(crate) fn recorded_chains(&mut self) -> Result<BTreeMap<PathBuf, String>, ModuleError> {
        let chains = read()?.digests.into_iter();
        let chains = chains.filter(|(path, _)| self.planned_state(REMOVED_BY_PLAN, path).is_none());
        Ok(chains.map(|(path, digest)| (path.into(), digest)).collect())
    }

    /// Returns the digest of the genesis that was agreed for `path`, even if the file is gone.
    ///
    /// # Errors
    /// The record cannot be read.
    pub fn recorded_chain(&mut self, path: &Path) -> Result<Option<String>, ModuleError> {
        let path = self.files().resolve_symlinks(path)?;
        Ok(self.recorded_chains()?.remove(&path))
    }

    /// In an apply that keeps records, records the genesis at `path`.
    ///
    /// # Errors
    /// The record cannot be written.
    pub fn record_chain(&mut self, path: &Path, digest: &str) -> Result<(), ModuleError> {
        let name = self.files().resolve_symlinks(path)?.display().to_string();
        if !self.is_live() || !self.is_task_recorded() || self.may_be_secret(&name) {
            return Ok(());
        }
        if read()?.digests.get(&name).is_some_and(|recorded| recorded == digest) {
            return Ok(());
        }
        edit(|digests| drop(digests.insert(name, digest.to_owned())))
    }

    /// Forgets the chains whose files are removed with `path`.
    pub(crate) fn forget_chains_at(&mut self, path: &Path) -> Result<(), ModuleError> {
        // A damaged record must not prevent every removal. The `genesis` task reports it.
        let chains = read().map(|chains| chains.digests).unwrap_or_default();
        if chains.is_empty() {
            return Ok(());
        }
        let removed = self.files().resolve_recording_links(path, false, &mut Vec::new())?;
        let is_removed = |genesis: &String| {
            Path::new(genesis).starts_with(&removed)
                || Path::new(&format!("{genesis}{AGREED_SUFFIX}")) == removed
        };
        for genesis in chains.into_keys().filter(is_removed) {
            self.set_planned_state(REMOVED_BY_PLAN, &genesis, Value::Bool(true));
            if self.is_live() {
                edit(|digests| drop(digests.remove(&genesis)))?;
            }
        }
        Ok(())
    }
}
