//! Operations on ledgers rather than playbooks: checking for drift, pruning, undoing, and injecting
//! drift for `engine test`.

mod clones;
pub(crate) mod drift;
pub(crate) mod history;
pub(crate) mod inject_drift;
pub(crate) mod pending_handlers;
pub(crate) mod projects;
pub(crate) mod prune;
mod record;
pub(crate) mod test_hosts;
mod undo;
pub(crate) mod work_left;
