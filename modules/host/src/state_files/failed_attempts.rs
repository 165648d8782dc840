//! The controller's record of the applies that have failed. No host knows of an apply that ends
//! before it connects, so an undo would otherwise revert the good run before it.

use super::store;
use serde::{Deserialize, Serialize};
use std::path::Path;

const FILE_NAME: &str = "attempts.json";
const MAX_ATTEMPTS: usize = 100;

/// What an apply or an undo is for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AttemptKey {
    project: String,
    inventory: Vec<String>,
    limit: Option<String>,
}

/// An apply.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Attempt {
    /// What it was for.
    #[serde(flatten)]
    pub key: AttemptKey,
    /// Its start in microseconds since 1970.
    pub started: u64,
}

impl AttemptKey {
    /// Creates the key for a project, the sources of its inventory, and `--limit`.
    pub fn new(project: &str, inventory: &[String], limit: Option<&str>) -> AttemptKey {
        let resolve = |source: &String| {
            Path::new(source)
                .canonicalize()
                .map_or_else(|_| source.clone(), |path| path.display().to_string())
        };
        AttemptKey {
            project: project.to_owned(),
            inventory: inventory.iter().map(resolve).collect(),
            limit: limit.map(str::to_owned),
        }
    }

    fn overlaps(&self, other: &AttemptKey) -> bool {
        self.project == other.project
            && self.inventory == other.inventory
            && (self.limit.is_none() || other.limit.is_none() || self.limit == other.limit)
    }

    /// Returns the start of the last such apply, if it has failed.
    ///
    /// # Errors
    /// The record cannot be read.
    pub fn last_failure(&self) -> Result<Option<u64>, String> {
        let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(None) };
        let attempts: Vec<Attempt> = store::read(&file)?;
        Ok(attempts.iter().rfind(|past| past.key.overlaps(self)).map(|past| past.started))
    }
}

impl Attempt {
    /// Records how the apply has ended.
    ///
    /// # Errors
    /// The record cannot be written.
    pub fn record(self, has_failed: bool) -> Result<(), String> {
        let Some(file) =
            store::state_file_path(FILE_NAME).filter(|file| has_failed || file.exists())
        else {
            return Ok(());
        };
        let update = |attempts: &mut Vec<Attempt>| {
            attempts.retain(|past| !past.key.overlaps(&self.key));
            attempts.extend(has_failed.then_some(self));
            attempts.drain(..attempts.len().saturating_sub(MAX_ATTEMPTS));
        };
        store::edit(&file, update, Vec::is_empty)
    }
}
