//! The changes whose dependent tasks have not all run yet. They outlast a play if a later one has such tasks.

use language::locks::lock;
use protocol::wire::PendingHandler;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

/// The tasks that run if one task's registered result is changed.
#[derive(Debug)]
pub(crate) struct Dependents {
    /// The name under which a host records them as a pending handler.
    pub(crate) name: String,
    /// The play of the registering task, to which that record belongs.
    pub(crate) play: String,
    pub(crate) variable: String,
    /// True if tags leave some of them out, so that this run cannot complete them.
    pub(crate) are_partly_selected: bool,
}

/// A change for which a host has recorded its dependents as pending.
#[derive(Clone)]
pub(crate) struct OpenChange {
    pub(crate) dependents: Arc<Dependents>,
    /// False for a command, which an undo does not revert.
    pub(crate) is_undoable: bool,
    /// The step ID of an include that runs because of it. All tasks of that include are dependents.
    pub(crate) running_include: Option<u32>,
}

#[derive(Default)]
pub(crate) struct OpenChanges {
    by_host: Mutex<HashMap<String, Vec<OpenChange>>>,
    /// The hosts, plays and names that an earlier run has left pending, and whose task has been reached.
    /// The value is true if its result counts as changed.
    inherited: Mutex<HashMap<(String, String, String), bool>>,
}

impl OpenChanges {
    pub(crate) fn of_host(&self, host: &str) -> Vec<OpenChange> {
        lock(&self.by_host).get(host).cloned().unwrap_or_default()
    }

    /// Returns the names under which a host has dependents pending.
    pub(crate) fn names(&self, host: &str) -> Vec<String> {
        self.of_host(host).iter().map(|change| change.dependents.name.clone()).collect()
    }

    pub(crate) fn edit<T>(&self, host: &str, update: impl FnOnce(&mut Vec<OpenChange>) -> T) -> T {
        update(lock(&self.by_host).entry(host.to_owned()).or_default())
    }

    /// Removes the complete changes of a host, and returns their dependents.
    pub(crate) fn close(
        &self,
        host: &str,
        is_complete: impl Fn(&OpenChange) -> bool,
    ) -> Vec<Arc<Dependents>> {
        // The test may read files, so it runs without the lock.
        let mut complete = self.of_host(host);
        complete.retain(|change| !change.dependents.are_partly_selected && is_complete(change));
        let closed: Vec<_> = complete.into_iter().map(|change| change.dependents).collect();
        let is_closed =
            |change: &OpenChange| closed.iter().any(|it| Arc::ptr_eq(it, &change.dependents));
        self.edit(host, |open| open.retain(|change| !is_closed(change)));
        closed
    }

    pub(crate) fn record_inherited(&self, record: &PendingHandler, is_repeated: bool) {
        lock(&self.inherited).insert(key(record), is_repeated);
    }

    /// Returns what `record_inherited` has recorded.
    pub(crate) fn inherited(&self, record: &PendingHandler) -> Option<bool> {
        lock(&self.inherited).get(&key(record)).copied()
    }
}

fn key(record: &PendingHandler) -> (String, String, String) {
    (record.host.clone(), record.play.clone(), record.handler.clone())
}

impl Dependents {
    /// Returns a host's record of them, without a run.
    pub(crate) fn to_pending(&self, host: &str) -> PendingHandler {
        PendingHandler {
            host: host.to_owned(),
            play: self.play.clone(),
            handler: self.name.clone(),
            run: String::new(),
        }
    }
}
