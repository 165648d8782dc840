//! Runs users' Python callback plugins in a dedicated process, sending them one event at a time.

use super::process::PythonHelper;
use super::{PluginError, python_missing_error};
use crate::diagnostic::{Diagnostic, Kind, Result};
use serde_json::{Map, Value as Json, json};
use std::path::{Path, PathBuf};

/// Output from a callback plugin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallbackOutput<'a> {
    /// Text for standard output.
    Text(&'a str),
    /// Text for standard error.
    Complaint(&'a str),
    /// A request to print the engine's default output for the event.
    Usual,
}

/// The process that runs the callback plugins.
pub struct Callbacks {
    helper: PythonHelper,
    project_file: PathBuf,
    receives_tasks: bool,
}

impl Callbacks {
    /// Starts a Python process and loads the callback plugins that `config` lists under `plugins`,
    /// each with `name`, `path` and `options`. Their output is passed to `on_output`.
    ///
    /// # Errors
    /// Python cannot be run. A plugin that fails to load is only reported and skipped, unless
    /// `config` has `stops_run`.
    pub fn start(
        search_from: &Path,
        config: &Json,
        on_output: &mut dyn FnMut(CallbackOutput<'_>),
    ) -> Result<Callbacks> {
        let helper = PythonHelper::start(search_from)
            .map_err(|plugin_error| Box::new(callback_error(plugin_error, search_from)))?;
        let mut callbacks =
            Callbacks { helper, project_file: search_from.to_path_buf(), receives_tasks: false };
        callbacks.receives_tasks =
            callbacks.send(&json!(["plugins", "", config.to_string()]), on_output)? == true;
        Ok(callbacks)
    }

    /// Returns true if a plugin other than the stdout callback handles the events of tasks.
    pub fn receives_tasks(&self) -> bool {
        self.receives_tasks
    }

    /// Sends an event to the callback plugins and passes their output to `on_output` until all have
    /// handled it.
    ///
    /// # Errors
    /// Python has exited, or with `stops_run`, a plugin has stopped the run.
    pub fn send_event(
        &mut self,
        event: &str,
        data: &Map<String, Json>,
        on_output: &mut dyn FnMut(CallbackOutput<'_>),
    ) -> Result<()> {
        // Sent as a JSON string, because messages use a different encoding for dictionaries.
        let data = serde_json::to_string(data).unwrap_or_default();
        self.send(&json!(["event", event, data]), on_output).map(drop)
    }

    /// Sends a message to the Python process and passes the plugins' output to `on_output` until it
    /// replies. Returns the reply's value.
    fn send(
        &mut self,
        message: &Json,
        on_output: &mut dyn FnMut(CallbackOutput<'_>),
    ) -> Result<Json> {
        self.helper
            .send(message)
            .map_err(|plugin_error| Box::new(callback_error(plugin_error, &self.project_file)))?;
        loop {
            let line = self.helper.read_line().map_err(|plugin_error| {
                Box::new(callback_error(plugin_error, &self.project_file))
            })?;
            let reply: Json = serde_json::from_str(&line).unwrap_or_default();
            let text = reply[1].as_str().unwrap_or_default();
            match reply[0].as_str() {
                Some("say") => on_output(CallbackOutput::Text(text)),
                Some("complain") => on_output(CallbackOutput::Complaint(text)),
                Some("usual") => on_output(CallbackOutput::Usual),
                Some("value") => return Ok(reply[1].clone()),
                _ => {
                    return Err(Box::new(callback_error(
                        PluginError::Raised(text.to_owned(), None),
                        &self.project_file,
                    )));
                }
            }
        }
    }
}

/// Converts a failure of the callback plugins' process to a diagnostic.
fn callback_error(plugin_error: PluginError, path: &Path) -> Diagnostic {
    match plugin_error {
        PluginError::NoPython(message) => python_missing_error("a callback plugin", &message, path),
        PluginError::Raised(message, _) => {
            Diagnostic::new(Kind::System, "callback plugins failed").note(message)
        }
    }
}
