//! Stops a run whose result depends on a plugin that cannot work as it does in Ansible.

use crate::cli::setup::config::Config;
use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use language::vars_plugins::CONTINUE_HINT;
use report::listeners::StopRun;
use run::apply::Run;
use std::sync::{Arc, Mutex, Weak};

/// Returns true if runs continue regardless of their plugins.
pub(crate) fn ignores_plugin_errors(config: &Config) -> bool {
    config.flag("ENGINE_IGNORE_PLUGIN_ERRORS", "engine", "ignore_plugin_errors") == Some(true)
}

/// Lets Python callbacks stop a run.
#[derive(Default)]
pub(crate) struct CallbackGuard {
    state: Arc<Mutex<State>>,
    /// True if a callback could end the run between two tasks, so no task may start early.
    pub(crate) needs_lockstep: bool,
}

#[derive(Default)]
struct State {
    reason: Option<Diagnostic>,
    run: Weak<Run>,
}

impl CallbackGuard {
    pub(super) fn stop_function(&self) -> StopRun {
        let state = self.state.clone();
        Box::new(move |cause| {
            let mut state = lock(&state);
            let error = Diagnostic::new(Kind::Input, "a callback plugin has stopped the run");
            let reasons = if cause.notes.is_empty() { vec![cause.summary] } else { cause.notes };
            state.reason =
                Some(reasons.into_iter().fold(error, Diagnostic::note).hint(CONTINUE_HINT));
            // The last event follows the end of the run and of its runtime.
            if let Some(run) = state.run.upgrade()
                && tokio::runtime::Handle::try_current().is_ok()
            {
                run.stop();
            }
        })
    }

    /// Sets the run to stop. Fails if a callback has refused it already.
    pub(crate) fn attach_to(&self, run: &Arc<Run>) -> Result<(), Vec<Diagnostic>> {
        lock(&self.state).run = Arc::downgrade(run);
        self.check()
    }

    /// Fails if a callback has stopped the run.
    pub(crate) fn check(&self) -> Result<(), Vec<Diagnostic>> {
        lock(&self.state).reason.take().map_or(Ok(()), |reason| Err(vec![reason]))
    }
}
