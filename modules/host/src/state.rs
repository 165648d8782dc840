//! All state that is stored on a host: the ledger, locks and run journals.

pub use crate::records::ledger::journal;
pub use crate::state_files::{
    applied_plans, leftovers, pending_handlers, private_directory, run_lock, sent_alerts, store,
};
