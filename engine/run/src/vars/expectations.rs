//! What a plan expects of the values that are known only after apply. Templates normally see such a
//! value as unknown. To decide a condition, they are evaluated again with the expected values.

use super::prediction::without_executing;
use super::{read, write};
use std::collections::HashSet;
use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, Ordering};

tokio::task_local! {
    /// It is task-local because templates also read variables through `hostvars`.
    static IS_EXPECTING: ();
}

/// Returns true while `Expectations::evaluate` runs.
pub(super) fn is_expecting() -> bool {
    IS_EXPECTING.try_with(|()| ()).is_ok()
}

/// A plan's state about the answers of its hosts.
#[derive(Default)]
pub(crate) struct Expectations {
    /// True once a result has an expected part. Most plans have none, and evaluate nothing twice.
    exist: AtomicBool,
    /// The machines that a step may change without their agents' knowledge.
    with_unseen_step: RwLock<HashSet<String>>,
}

impl Expectations {
    /// Records that a result has an expected part.
    pub(crate) fn record_use(&self) {
        self.exist.store(true, Ordering::Relaxed);
    }

    /// Runs `evaluate` with the expected values, if there are any. It executes no lookup. Its result
    /// and its errors may quote a private answer, so they must not be shown.
    pub(crate) fn evaluate<T>(&self, evaluate: impl FnOnce() -> T) -> Option<T> {
        let exist = self.exist.load(Ordering::Relaxed);
        exist.then(|| IS_EXPECTING.sync_scope((), || without_executing(evaluate)))
    }

    /// Records a step that the machine's agent does not simulate, such as `raw` or a reboot.
    pub(crate) fn record_unseen_step(&self, machine: &str) {
        write(&self.with_unseen_step).insert(machine.to_owned());
    }

    pub(crate) fn has_unseen_step(&self, machine: &str) -> bool {
        read(&self.with_unseen_step).contains(machine)
    }
}
