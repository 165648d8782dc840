//! The records that hosts keep about runs, and how later runs use them.

pub(crate) mod commit;
pub(crate) mod former_names;
pub(crate) mod journal;
pub(crate) mod ledger;
pub(crate) mod queries;
pub(crate) mod skipped;
pub(crate) mod takeover;
