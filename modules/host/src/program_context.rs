//! The context in which a host runs programs for modules.

use crate::command::{ChildProcesses, CommandContext};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The environment and deadline of the current task, and the handle for killing its programs.
pub(crate) struct ProgramContext {
    /// The task's environment variables.
    pub(crate) environment: Vec<(String, String)>,
    /// This process's initial working directory. Local tasks change to another one.
    pub(crate) initial_dir: PathBuf,
    deadline: Option<Instant>,
    pub(crate) children: Arc<ChildProcesses>,
}

impl ProgramContext {
    pub(crate) fn in_current_dir() -> ProgramContext {
        ProgramContext {
            environment: Vec::new(),
            initial_dir: std::env::current_dir().unwrap_or_default(),
            deadline: None,
            children: Arc::default(),
        }
    }

    /// Prepares for a new module run, which has no timeout yet.
    pub(crate) fn reset(&mut self, environment: Vec<(String, String)>) {
        self.environment = environment;
        self.deadline = None;
    }

    pub(crate) fn set_timeout(&mut self, timeout: Duration) {
        self.deadline = Instant::now().checked_add(timeout);
    }

    /// Returns the time until the deadline, or `None` if there is no timeout.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    pub(crate) fn command_context(&self) -> CommandContext<'_> {
        CommandContext {
            environment: &self.environment,
            deadline: self.deadline,
            children: &self.children,
        }
    }
}
