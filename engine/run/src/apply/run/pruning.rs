//! The state of `--prune` that outlives a play.

use super::batch::Batch;
use super::{PlayOccurrence, Run};
use crate::graph::Step;
use futures::future::BoxFuture;
use host::ledger::{Orphan, matches_label};
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use plan::event::{TaskInfo, TaskResult};
use protocol::change::ResourcePattern;
use protocol::hash_map::HashMap;
use protocol::model::resource::ResourceId;
use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock};

/// Prunes a host before a step, or without a step at the end of a batch.
pub(crate) type PruneInPlay =
    for<'a> fn(&'a Run, &'a Arc<Batch>, Option<&'a Step>, &'a str) -> BoxFuture<'a, ()>;

/// `--prune-only` and `--prune-except`.
#[derive(Debug, Clone, Default)]
pub struct PruneSelection {
    /// If not empty, only these resources are removed.
    pub only: Vec<ResourcePattern>,
    /// These resources stay.
    pub except: Vec<ResourcePattern>,
}

/// What a plan has decided about the removals of the apply that follows it.
#[derive(Debug, Clone, Default)]
pub struct PruneDecision {
    /// The orphans that the apply may remove, by host.
    pub(crate) approved: HashMap<String, HashSet<ResourceId>>,
    /// Why some removals are refused.
    pub refusals: Vec<Diagnostic>,
    /// The refusal of a plan that nobody reviews, if the checkout lacks the last applied commit.
    pub outdated_checkout: Option<Diagnostic>,
    /// True if the approved removals revoke access.
    pub revokes_access: bool,
}

impl PruneSelection {
    /// Returns true if an orphan is selected. What was created along with another resource, such as a
    /// user's home, is matched by the caller through that resource.
    pub(crate) fn includes(&self, orphan: &Orphan) -> bool {
        !self.excludes(orphan)
            && (self.only.is_empty()
                || self.only.iter().any(|pattern| matches_label(pattern, &orphan.label)))
    }

    pub(crate) fn excludes(&self, orphan: &Orphan) -> bool {
        self.except.iter().any(|pattern| matches_label(pattern, &orphan.label))
    }
}

/// A play of this run, with the hosts that it has selected.
pub(crate) struct StartedPlay {
    pub(crate) occurrence: PlayOccurrence,
    pub(crate) dir: PathBuf,
    pub(crate) hosts: HashSet<String>,
}

#[derive(Default)]
pub(crate) struct Pruning {
    /// By the digest in `Stage::play`.
    pub(crate) started_plays: Mutex<IndexMap<String, StartedPlay>>,
    /// Set if the run prunes. Pruning runs handlers, so the play loop cannot depend on it directly.
    pub(crate) in_play: OnceLock<PruneInPlay>,
    /// The batches that have run, each with the step that flushes its handlers.
    pub(crate) finished_batches: Mutex<Vec<(Arc<Batch>, Arc<Step>)>>,
    /// True if the run leaves work that waits for the user.
    pub(crate) has_undecided: AtomicBool,
    /// What this plan has decided.
    pub(crate) decision: Mutex<PruneDecision>,
    hosts: Mutex<HashMap<String, Box<HostPruning>>>,
}

#[derive(Default)]
pub(crate) struct HostPruning {
    /// The resources that the run has removed.
    pub(crate) removed: HashSet<ResourceId>,
    /// The orphans that the host was asked to remove, each with true if it did.
    pub(crate) requested: Vec<(Orphan, bool)>,
    /// The access whose play the host has finished without declaring it. The value is false if a
    /// later include may still declare it.
    pub(crate) revocable: HashMap<ResourceId, bool>,
    /// In a plan, the number of tasks that count as skipped because they are known only after apply.
    pub(crate) unknown_tasks: usize,
    /// The variables that `set_fact` has derived only from the project's settings.
    pub(crate) settings: HashSet<String>,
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
    /// True if a removal has failed during a play, and the host fails once the plays have ended.
    pub(crate) has_deferred_failure: bool,
    /// Set if the host's last wave may change nothing.
    pub(crate) wave_refusal: Option<Box<language::diagnostic::Diagnostic>>,
}

impl Pruning {
    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostPruning) -> T) -> T {
        update(lock(&self.hosts).entry(host.to_owned()).or_default())
    }
}
