//! The state of `--prune` that outlives a play.

use super::Run;
use super::batch::Batch;
use crate::graph::Step;
use futures::future::BoxFuture;
use host::ledger::Orphan;
use indexmap::IndexMap;
use language::locks::lock;
use plan::event::{TaskInfo, TaskResult};
use protocol::hash_map::HashMap;
use protocol::model::resource::ResourceId;
use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock};

/// Prunes a host before a step, or without a step at the end of a batch.
pub(crate) type PruneInPlay =
    for<'a> fn(&'a Run, &'a Arc<Batch>, Option<&'a Step>, &'a str) -> BoxFuture<'a, ()>;

#[derive(Default)]
pub(crate) struct Pruning {
    /// Set if the run prunes. Pruning runs handlers, so the play loop cannot depend on it directly.
    pub(crate) in_play: OnceLock<PruneInPlay>,
    /// The batches that have run, each with the step that flushes its handlers.
    pub(crate) finished_batches: Mutex<Vec<(Arc<Batch>, Arc<Step>)>>,
    /// True if a resource stays only because the run cannot tell whether it is still declared.
    pub(crate) has_undecided: AtomicBool,
    hosts: Mutex<HashMap<String, HostPruning>>,
}

#[derive(Default)]
pub(crate) struct HostPruning {
    /// The resources that the run has removed.
    pub(crate) removed: HashSet<ResourceId>,
    /// How many of them count toward the limit on removals.
    pub(crate) removal_count: usize,
    /// The orphans that are meant to be gone when the run ends.
    pub(crate) due: Vec<Orphan>,
    /// The removed orphans with handlers that their play did not define.
    pub(crate) unnotified: Vec<Orphan>,
    /// In a plan, the removals by task ID. They are listed together after the last play.
    pub(crate) planned: IndexMap<u32, (Arc<TaskInfo>, TaskResult)>,
    /// The play in which no further orphan can be removed.
    pub(crate) finished_play: Option<String>,
    /// The homes of the other operators who have records on the host.
    pub(crate) operator_homes: BTreeSet<String>,
    /// The IDs of the checks in the current play that are known to come too early.
    pub(crate) early_checks: HashSet<u32>,
    /// True once the run has declared every resource that the project has created.
    pub(crate) has_declared_everything: bool,
}

impl Pruning {
    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostPruning) -> T) -> T {
        update(lock(&self.hosts).entry(host.to_owned()).or_default())
    }
}
