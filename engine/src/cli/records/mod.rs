//! Commands that work with the hosts' records of earlier runs.

pub(super) mod drift;
mod drift_alert;
pub(super) mod handlers;
pub(super) mod history;
pub(super) mod project;

mod adopt;
mod options;
