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
    /// The data of each node whose task names it, by the resolved path of its genesis.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    nodes: BTreeMap<String, NodeData>,
}

/// A node's data, and the files without which it cannot be used.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeData {
    /// A file, or a directory with content, that exists once the node has started.
    pub data: PathBuf,
    /// The files that make the node a member of its cluster.
    pub identity: Vec<PathBuf>,
    /// How to remove the node from its cluster.
    pub removal_hint: Option<String>,
}

/// Returns true for a file, or a directory with content.
pub(crate) fn data_exists(path: &Path) -> bool {
    path.read_dir().map_or_else(|_| path.exists(), |mut entries| entries.next().is_some())
}

/// The nodes on this host that have data, by the path of their genesis.
pub(crate) struct StartedNodes(BTreeMap<String, NodeData>);

impl StartedNodes {
    pub(crate) fn read() -> Result<StartedNodes, ModuleError> {
        let mut nodes = read()?.nodes;
        nodes.retain(|_, node| data_exists(&node.data));
        Ok(StartedNodes(nodes))
    }

    /// Returns the node that has `path` as an identity file.
    pub(crate) fn identified_by(&self, path: &Path) -> Option<&NodeData> {
        self.0.values().find(|node| node.identity.iter().any(|file| file == path))
    }

    /// Returns the node that has `path` as its genesis or as an identity file.
    pub(crate) fn depending_on(&self, path: &Path) -> Option<&NodeData> {
        let name = path.to_string_lossy();
        let genesis = name.strip_suffix(AGREED_SUFFIX).unwrap_or(&name);
        self.0.get(genesis).or_else(|| self.identified_by(path))
    }
}

fn read() -> Result<Chains, ModuleError> {
    let file = store::state_file_path(FILE);
    file.map_or_else(
        || Ok(Chains::default()),
        |file| store::read(&file).map_err(ModuleError::failed),
    )
}

fn edit(change: impl FnOnce(&mut Chains)) -> Result<(), ModuleError> {
    let Some(file) = store::state_file_path(FILE) else { return Ok(()) };
    let update = |chains: &mut Chains| {
        chains.version = VERSION;
        change(chains);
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

    /// In an apply that keeps records, records the genesis at `path`, and the node that runs on it.
    ///
    /// # Errors
    /// The record cannot be written.
    pub fn record_chain(
        &mut self,
        path: &Path,
        digest: &str,
        mut node: Option<NodeData>,
    ) -> Result<(), ModuleError> {
        let name = self.files().resolve_symlinks(path)?.display().to_string();
        if !self.is_live() || !self.is_task_recorded() || self.may_be_secret(&name) {
            return Ok(());
        }
        for path in
            node.iter_mut().flat_map(|node| node.identity.iter_mut().chain([&mut node.data]))
        {
            *path = self.files().resolve_symlinks(path)?;
        }
        let chains = read()?;
        if chains.digests.get(&name).is_some_and(|recorded| recorded == digest)
            && chains.nodes.get(&name) == node.as_ref()
        {
            return Ok(());
        }
        edit(|chains| {
            chains.nodes.remove(&name);
            chains.nodes.extend(node.map(|node| (name.clone(), node)));
            chains.digests.insert(name, digest.to_owned());
        })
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
                edit(|chains| {
                    chains.digests.remove(&genesis);
                    chains.nodes.remove(&genesis);
                })?;
            }
        }
        Ok(())
    }
}
