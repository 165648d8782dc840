//! Everything that the program keeps on a host: its ledger, its locks, and how far runs came.

pub use crate::ledger::{journal, released as ledger_file};
pub use crate::state_files::{applied_plans, leftovers, pending_handlers, private_folder, run_lock, store};
