//! What hosts write down about runs, and how later runs use it.

pub(crate) mod commit;
pub(crate) mod former_names;
pub(crate) mod journal;
pub(crate) mod ledger;
pub(crate) mod queries;
pub(crate) mod skipped;
pub(crate) mod takeover;
