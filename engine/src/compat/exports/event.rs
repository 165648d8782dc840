//! The events of a run.

pub use ::plan::event::{
    Changed, Counts, Event, FAILED_WHEN_MESSAGE, Fingerprint, Notice, Observer, Observers,
    SerialBatch, Status, TaskInfo, TaskResult, UnfinishedHost, VERSION,
};
#[doc(hidden)]
pub use ::plan::event::{TaskName, Wave};
