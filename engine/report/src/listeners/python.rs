//! Runs custom callback plugins written in Python.

use super::{JobEvent, Listener, warn_failure};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::plugins::callbacks::{CallbackOutput, Callbacks};
use serde_json::{Value as Json, json};
use std::path::PathBuf;
use std::sync::Mutex;
use terminal::output::{eprint_with_colours, print_with_colours};

/// A plugin with its options.
#[derive(Debug)]
pub struct Callback {
    /// The plugin's name in the configuration.
    pub name: String,
    /// The plugin's Python file.
    pub path: PathBuf,
    /// Each option's value and documented type, by name.
    pub options: Json,
}

/// Stops the run, given the reason.
pub type StopRun = Box<dyn Fn(Diagnostic) + Send + Sync>;

/// Forwards events to the plugins, one at a time.
pub struct PythonCallbacks {
    process: Mutex<Option<Callbacks>>,
    /// Whether the first plugin is the stdout callback.
    has_stdout_callback: bool,
    /// `None` if the run continues whatever the plugins do.
    stop_run: Option<Mutex<StopRun>>,
}

impl PythonCallbacks {
    /// Starts the Python process for these callback plugins; `has_stdout_callback` means that the
    /// first is the stdout callback. Returns `None` if there are no plugins, or, with a warning, if
    /// they cannot be started.
    pub fn start(
        callbacks: &[Callback],
        has_stdout_callback: bool,
        run_info: &Json,
    ) -> Option<PythonCallbacks> {
        PythonCallbacks::start_with_stop(callbacks, has_stdout_callback, run_info, None)
    }

    /// Like `start`. Calls `stop_run` if a plugin ends the run, tries to change it, or does not work
    /// before the first task.
    pub fn start_with_stop(
        callbacks: &[Callback],
        has_stdout_callback: bool,
        run_info: &Json,
        stop_run: Option<StopRun>,
    ) -> Option<PythonCallbacks> {
        let first_plugin_path = &callbacks.first()?.path;
        let plugins: Vec<Json> = callbacks
            .iter()
            .enumerate()
            .map(|(index, Callback { name, path, options })| {
                let is_stdout = index == 0 && has_stdout_callback;
                json!({"name": name, "path": path, "options": options, "is_stdout": is_stdout})
            })
            .collect();
        let mut init_message = run_info.clone();
        init_message["plugins"] = plugins.into();
        init_message["stops_run"] = stop_run.is_some().into();
        match Callbacks::start(first_plugin_path, &init_message, &mut print_plugin_output) {
            Ok(process) => Some(PythonCallbacks {
                process: Mutex::new(Some(process)),
                has_stdout_callback,
                stop_run: stop_run.map(Mutex::new),
            }),
            Err(error) => {
                match stop_run {
                    Some(stop_run) => stop_run(*error),
                    None => warn_failure(
                        "callback plugins are disabled",
                        &[vec![error.summary.clone()], error.notes.clone()].concat().join(": "),
                    ),
                }
                None
            }
        }
    }

    /// Returns true if a plugin could end the run between two tasks.
    pub fn may_stop_between_tasks(&self) -> bool {
        self.stop_run.is_some()
            && lock(&self.process).as_ref().is_some_and(Callbacks::receives_tasks)
    }
}

/// Prints a plugin's output: `Text` to stdout and `Complaint` to stderr. `Usual` asks for the
/// default output, which the caller prints.
fn print_plugin_output(output: CallbackOutput<'_>) {
    match output {
        CallbackOutput::Text(text) => print_with_colours(text, true),
        CallbackOutput::Complaint(text) => eprint_with_colours(text, true),
        CallbackOutput::Usual => {}
    }
}

impl Listener for PythonCallbacks {
    /// Handles a job event: forwards it to the plugins, and disables them if that fails.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        let mut process = lock(&self.process);
        if !self.has_stdout_callback || process.is_none() {
            print_output();
        }
        let Some(callbacks) = process.as_mut() else { return };
        let mut on_output = |output: CallbackOutput<'_>| match output {
            CallbackOutput::Usual if self.has_stdout_callback => print_output(),
            other => print_plugin_output(other),
        };
        if let Err(error) = callbacks.send_event(&event.name, &event.data, &mut on_output) {
            match &self.stop_run {
                Some(stop_run) => lock(stop_run)(*error),
                None => warn_failure(
                    "callback plugins will receive no more events",
                    &error.notes.join(": "),
                ),
            }
            *process = None;
        }
    }
}
