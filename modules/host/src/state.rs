//! All state that is stored on a host: the ledger, locks and run journals.

pub use crate::records::ledger::{journal, released as ledger_file};
pub use crate::state_files::{
    applied_plans, leftovers, pending_handlers, private_directory, run_lock, store,
};

#[doc(hidden)]
pub use crate::compat::state::*;
