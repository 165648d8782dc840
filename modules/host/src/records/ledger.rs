//! The ledger: which resources each project manages on this host, whether it created them, and the
//! state that its last run left them in.
//!
//! While a task runs, `tracker` collects the resources that it declares. When the run ends, `merge`
//! enters them in the ledger and `final_state` records their state. `drift`, `conflicts` and
//! `prune` compare that record with the host. The controller sends its questions as [`Query`]
//! values. `file_groups` keeps the files of large trees out of most of that work.
//!
//! Paths and parts of files are compared with their recorded state. Only a module can inspect other
//! resources, such as services and databases, so their task is planned again (`replay`), and the
//! differences that already existed when the run ended are ignored.

mod access;
pub(crate) mod adoption;
mod compare;
mod conflicts;
mod creations;
pub(crate) mod drift;
mod drift_check;
mod encoding;
pub(crate) mod environment_values;
mod file_groups;
mod final_state;
pub(crate) mod gaps;
pub(crate) mod generations;
pub(crate) mod handler_owners;
mod ids;
pub mod journal;
mod loading;
pub(crate) mod loop_item;
mod membership;
mod merge;
pub(crate) mod model;
mod mount_removal;
mod named_paths;
pub(crate) mod orphan;
mod owners;
mod ownership;
mod parts;
mod policy;
mod port_claims;
pub(crate) mod precondition;
mod prune;
pub(crate) mod queries;
mod references;
pub mod released;
mod removal;
pub(super) mod removal_check;
mod replay;
pub(crate) mod report;
mod required_resources;
pub(crate) mod revoked;
mod role;
mod run_changes;
pub(crate) mod run_log;
pub(crate) mod run_numbers;
pub(crate) mod scope;
mod secret_names;
pub(crate) mod skipped;
pub(crate) mod source;
pub(crate) mod storage;
pub(crate) mod summary;
pub(crate) mod tracker;
mod transfer;
mod trees;
pub mod undo;
pub(crate) mod verdict;
mod version1;

pub use drift::{DriftReport, TaskDrift, UncheckedTask};
pub use model::{Commit, TaskSummary};
pub use orphan::{Orphan, Retention};
pub use parts::FilePart;
pub use protocol::model::resource::FilePartKind;
pub use queries::{DeclaredAccounts, Inspection, KeptResource, Query};
pub use replay::{ModuleRegistry, RunModule};
pub use report::RunReport;
pub use run_log::RunLog;
pub use secret_names::TaskSecrets;
pub use skipped::{SkippedTask, SkippedTasks};
pub use summary::Summary;
pub use tracker::{Declaration, TrackedTask};

pub use crate::compat::requests::{is_query, needs_full_agent};
