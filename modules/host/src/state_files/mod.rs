//! The state files on a host, apart from the ledger and the journal, which build on this module.

pub mod applied_plans;
pub(crate) mod chains;
pub(crate) mod failed_attempts;
pub(crate) mod journal_files;
pub mod leftovers;
pub mod pending_handlers;
pub mod private_directory;
pub mod run_lock;
pub mod sent_alerts;
pub mod store;
