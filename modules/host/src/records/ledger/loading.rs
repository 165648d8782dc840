//! Parses `ledger.json`, and adapts its paths to the host as it is now.
//!
//! A run consults the ledger several times, and a copied tree makes it large. The last result is
//! therefore reused for as long as loading the file again would give the same one.

use super::encoding::{size_and_mtime, to_path};
use super::model::{Deployment, Ledger, Origin, VERSION, VERSION_WITH_KEYS};
use crate::state_files::store;
use serde::Deserialize;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

static LAST_SHARED: Mutex<Option<LoadedLedger>> = Mutex::new(None);

#[derive(Debug, thiserror::Error)]
pub(super) enum LoadError {
    /// Such a file must not be mistaken for a damaged one and set aside.
    #[error("{} was written by a newer version of this program ({version})", .file.display())]
    Newer { file: PathBuf, version: u32 },
    #[error("{0}")]
    Unreadable(String),
}

#[derive(Default)]
pub(super) struct LoadedLedger {
    pub(super) ledger: Arc<Ledger>,
    /// The digest of the file, if it exists.
    pub(super) digest: Option<blake3::Hash>,
    /// The directories of all paths. `None` if the host's state has affected the result.
    directories: Option<Vec<PathBuf>>,
}

/// The only field that every format has.
#[derive(Deserialize)]
struct VersionHeader {
    version: u32,
}

impl LoadedLedger {
    /// Returns the ledger, and keeps it for the next `load`.
    pub(super) fn share(self) -> Arc<Ledger> {
        let ledger = Arc::clone(&self.ledger);
        if self.directories.is_some() {
            *LAST_SHARED.lock().unwrap_or_else(PoisonError::into_inner) = Some(self);
        }
        ledger
    }

    fn is_current(&self, file: &Path) -> bool {
        let digest = std::fs::File::open(file)
            .and_then(|file| Ok(blake3::Hasher::new().update_reader(file)?.finalize()));
        digest.is_ok_and(|digest| Some(digest) == self.digest)
            && self.directories.as_deref().is_some_and(are_resolved)
    }
}

/// Loads a ledger, which is empty if the file is missing.
pub(super) fn load(file: &Path) -> Result<LoadedLedger, LoadError> {
    let last = LAST_SHARED.lock().unwrap_or_else(PoisonError::into_inner).take();
    if let Some(last) = last.filter(|last| last.is_current(file)) {
        return Ok(last);
    }
    let Some(bytes) = store::read_bytes(file).map_err(LoadError::Unreadable)? else {
        return Ok(LoadedLedger::default());
    };
    tracing::debug!(bytes = bytes.len(), "parsing the ledger");
    let parsed = store::parse::<Ledger>(file, &bytes);
    let version = match &parsed {
        Ok(ledger) => ledger.version,
        Err(_) => {
            store::parse(file, &bytes).map_or(VERSION, |header: VersionHeader| header.version)
        }
    };
    if version > VERSION_WITH_KEYS {
        return Err(LoadError::Newer { file: file.to_owned(), version });
    }
    let mut ledger = parsed.map_err(LoadError::Unreadable)?;
    ledger.migrate();
    for deployment in &mut ledger.deployments {
        deployment.tasks.append(&mut deployment.received_tasks);
        deployment.tasks.iter_mut().for_each(|task| task.migrate_role());
    }
    let directories = Some(directories_of(&ledger)).filter(|directories| {
        version >= VERSION && !ledger.has_hidden_paths() && are_resolved(directories)
    });
    if directories.is_none() {
        ledger.unfold();
        ledger.reveal_secret_paths();
        ledger.deployments.iter_mut().for_each(resolve_links);
    }
    Ok(LoadedLedger { ledger: Arc::new(ledger), digest: Some(blake3::hash(&bytes)), directories })
}

fn directories_of(ledger: &Ledger) -> Vec<PathBuf> {
    let ids = ledger.deployments.iter().flat_map(|deployment| deployment.resources.keys());
    let parents = ids.filter(|id| id.is_path()).filter_map(|id| Some(id.name.rsplit_once('/')?.0));
    let groups = ledger.deployments.iter().flat_map(Deployment::groups);
    let parents = parents.chain(groups.map(|(_, group)| group.directory().trim_end_matches('/')));
    parents.collect::<HashSet<_>>().into_iter().map(to_path).collect()
}

/// Returns true if none of these directories is reached through a link.
fn are_resolved(directories: &[PathBuf]) -> bool {
    !directories.iter().any(|path| path.canonicalize().is_ok_and(|resolved| resolved != *path))
}

/// Updates the paths whose parent directory is now reached through a link, as after a move of /lib
/// to /usr/lib. Ledger version 1 also stored paths unresolved, as tasks wrote them.
fn resolve_links(deployment: &mut Deployment) {
    let mut directories: HashMap<PathBuf, Option<PathBuf>> = HashMap::new();
    deployment.move_paths(|path, entry| {
        let path = to_path(path);
        let parent = path.parent().filter(|parent| parent.is_absolute())?;
        let resolved = directories
            .entry(parent.to_owned())
            .or_insert_with(|| std::fs::canonicalize(parent).ok());
        let moved =
            resolved.as_ref().filter(|resolved| *resolved != parent)?.join(path.file_name()?);
        // The link may lead to somebody else's file. Only a file that has kept its modification
        // time is certainly the same.
        if entry.origin == Origin::Created
            && (entry.file_stamp.is_none() || entry.file_stamp != size_and_mtime(&moved))
        {
            entry.origin = Origin::Unknown;
        }
        Some(protocol::byte_text::decode_lossless(moved.as_os_str().as_encoded_bytes()))
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_ledger_follows_its_file_and_new_links() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().canonicalize().unwrap();
        let file = root.join("ledger.json");
        let write = |name: &str| {
            let resources = serde_json::json!([[{"path": root.join(name)}, {}]]);
            let deployment =
                serde_json::json!({"project": "", "host": "", "tasks": [], "resources": resources});
            let ledger = serde_json::json!({"version": 2, "deployments": [deployment]});
            std::fs::write(&file, ledger.to_string()).unwrap();
        };
        let recorded_path = || {
            let ledger = load(&file).unwrap().share();
            ledger.deployments[0].resources.keys().next().unwrap().path().unwrap()
        };
        write("lib/a");
        assert_eq!(recorded_path(), root.join("lib/a"));
        write("lib/b");
        assert_eq!(recorded_path(), root.join("lib/b"));
        std::fs::create_dir(root.join("usr")).unwrap();
        std::os::unix::fs::symlink("usr", root.join("lib")).unwrap();
        assert_eq!(recorded_path(), root.join("usr/b"));
        std::fs::remove_file(root.join("lib")).unwrap();
        assert_eq!(recorded_path(), root.join("lib/b"));
    }
}
