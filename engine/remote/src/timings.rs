//! Connection timings for profiles.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// The timing of one step in connecting to a host.
#[derive(Debug, Clone)]
pub struct Timing {
    /// The host.
    pub host: String,
    /// The step that was timed.
    pub step: ConnectPhase,
    /// When the step started.
    pub began: Instant,
    /// When the step finished or failed.
    pub ended: Instant,
}

/// A step in connecting to a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectPhase {
    /// Opening the connection, or reusing one from an earlier run.
    Connection,
    /// Starting the agent, including its upload if the host lacks it.
    Agent,
}

impl ConnectPhase {
    /// Returns the step's label.
    pub fn label(self) -> &'static str {
        match self {
            ConnectPhase::Connection => "connect",
            ConnectPhase::Agent => "start the agent",
        }
    }
}

/// The timings recorded during a run.
#[derive(Default)]
pub(crate) struct Timings(Mutex<Vec<Timing>>);

impl Timings {
    /// Awaits `work`, records how long it took as this step of the host, and returns its output.
    pub(crate) async fn measure<T>(
        &self,
        host: &str,
        step: ConnectPhase,
        work: impl Future<Output = T>,
    ) -> T {
        let started_at = Instant::now();
        let output = work.await;
        let timing =
            Timing { host: host.to_owned(), step, began: started_at, ended: Instant::now() };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(timing);
        output
    }

    /// Returns all recorded timings, in the order in which they ended.
    pub(crate) fn all(&self) -> Vec<Timing> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
