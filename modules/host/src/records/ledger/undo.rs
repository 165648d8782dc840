//! Undo data: the state of each resource before and after a run changed it.
//!
//! While a task runs, `capture` appends these states to the run's log in the `store`. For an undo,
//! `history` reads the logs of the runs to revert and follows each resource back through them, and
//! `restore` converges the resource to the result, unless `holds` has found that unsafe.
//!
//! An undo is recorded like any other run. Repeating it therefore does only what is left, and
//! reverting it needs no separate mechanism.

pub(crate) mod capture;
mod creations;
mod history;
pub(crate) mod holds;
mod home_owners;
pub(crate) mod messages;
mod model;
mod observe;
mod pack;
mod resource;
mod restore;
mod retention;
pub(crate) mod rollout;
mod secrecy;
mod store;
pub(crate) mod versions;
mod wave_checks;
mod xattr_fields;

pub use capture::{begin_undo_recording, end_undo_recording, record_task_context};
pub(super) use creations::{Creation, unfinished_creations};
pub use holds::{Assessment, Caution, Holds};
pub use messages::{
    LedgerRun, RunEnd, StepAnswer, StepContext, StepRequest, StoredRun, UndoHistory, UndoLimits,
    UndoRecording, UndoStep, encode_undo_recording,
};
pub(super) use restore::PreparedUndoStep;
pub use rollout::{Rollout, ServiceHealth, ServiceId, Wave, WaveGroup};
pub(super) use store::{delete_store, finish_run, move_store, run_directory, stored_runs};
pub use versions::note_version;
pub use wave_checks::{CheckAction, CheckQuery, PlainValues, WaveCheck, WaveChecks};
