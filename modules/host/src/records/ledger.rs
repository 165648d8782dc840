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
pub(crate) mod dependencies;
mod drift;
mod drift_check;
mod encoding;
pub(crate) mod environment_values;
mod file_groups;
mod final_state;
pub(crate) mod gaps;
pub(crate) mod generations;
pub(crate) mod handler_owners;
mod history;
mod ids;
pub(crate) mod job_records;
pub mod journal;
mod loading;
pub(crate) mod loop_item;
mod managed;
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
pub(crate) mod service_removal;
mod skipped;
pub(crate) mod source;
pub(crate) mod storage;
pub(crate) mod summary;
pub(crate) mod tracker;
mod transfer;
mod trees;
pub mod undo;
mod unfinished_tasks;
pub(crate) mod verdict;
mod version1;

pub use adoption::{Adoption, matches_label};
pub use drift::{DriftReport, DriftScope, Leftover, TaskDrift, UncheckedTask};
pub use environment_values::{EnvironmentValues, SESSION_VARIABLES, is_credential_variable};
pub use gaps::{RecordGap, UnrecordedRun};
pub use generations::Generation;
pub use handler_owners::handle_handler_query;
pub use history::{DeclaredTask, PastRun};
pub use job_records::save_job_record;
pub use loop_item::LoopItem;
pub use model::{
    Commit, CommitContent, MIN_TREE_FILES, RunChanges, RunOutcome, TaskSummary, Verdict,
};
pub use orphan::{Orphan, Retention, Tree};
pub use parts::FilePart;
pub use precondition::Precondition;
pub use protocol::model::resource::FilePartKind;
pub use queries::{DeclaredAccounts, Inspection, KeptResource, Query, ledger_query};
pub use replay::{ModuleRegistry, RunModule};
pub use report::{RunReport, covers_orphan};
pub use revoked::RevokedAccess;
pub use run_log::{RunLog, handle_ledger_request};
pub use run_numbers::{clock, number_from_time};
pub use scope::RunScope;
pub use secret_names::TaskSecrets;
pub use skipped::{Skip, SkipSubject, SkippedTask, SkippedTasks};
pub use source::{InventoryId, Stage, TaskSource};
pub use storage::{exists, rename_project, task_owners, was_applied};
pub use summary::{DeploymentSummary, PartSummary};
pub use tracker::{Declaration, TrackedTask, tracked_task};

pub use unfinished_tasks::{Marker, Recovery, SkippedCommands, UnfinishedTask, accept_step};
