//! How long it took to reach hosts, for profiles.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// One step on the way to a host.
#[derive(Debug, Clone)]
pub struct Timing {
    /// The host.
    pub host: String,
    /// What took the time.
    pub step: Step,
    /// When it began.
    pub began: Instant,
    /// When it was done, or had failed.
    pub ended: Instant,
}

/// A step on the way to a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The connection is opened, or that of an earlier run found.
    Connection,
    /// The agent is started, and sent where the host lacks it.
    Agent,
}

impl Step {
    /// The word for it.
    pub fn word(self) -> &'static str {
        match self {
            Step::Connection => "connect",
            Step::Agent => "start the agent",
        }
    }
}

/// The steps of a run so far.
#[derive(Default)]
pub(crate) struct Timings(Mutex<Vec<Timing>>);

impl Timings {
    /// Awaits `work`, records how long it took as this step of the host, and returns its output.
    pub(crate) async fn note<T>(&self, host: &str, step: Step, work: impl Future<Output = T>) -> T {
        let began = Instant::now();
        let done = work.await;
        let timing = Timing { host: host.to_owned(), step, began, ended: Instant::now() };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(timing);
        done
    }

    /// Returns all recorded timings, in the order in which they ended.
    pub(crate) fn all(&self) -> Vec<Timing> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
