//! Runs custom callback plugins written in Python.

use super::{JobEvent, Listener, warn_failure};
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

/// Forwards events to the plugins, one at a time.
pub struct PythonCallbacks {
    process: Mutex<Option<Callbacks>>,
    /// Whether the first plugin is the stdout callback.
    has_stdout_callback: bool,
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
        let first_plugin_path = &callbacks.first()?.path;
        let plugins: Vec<Json> = callbacks
            .iter()
            .map(|callback| json!({"name": callback.name, "path": callback.path, "options": callback.options}))
            .collect();
        let mut init_message = run_info.clone();
        init_message["plugins"] = plugins.into();
        match Callbacks::start(first_plugin_path, &init_message, &mut print_plugin_output) {
            Ok(process) => {
                Some(PythonCallbacks { process: Mutex::new(Some(process)), has_stdout_callback })
            }
            Err(error) => {
                warn_failure(
                    "callback plugins are disabled",
                    &[vec![error.summary.clone()], error.notes.clone()].concat().join(": "),
                );
                None
            }
        }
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
        if !self.has_stdout_callback {
            print_output();
        }
        let mut process = lock(&self.process);
        let Some(callbacks) = process.as_mut() else { return };
        let mut on_output = |output: CallbackOutput<'_>| match output {
            CallbackOutput::Usual if self.has_stdout_callback => print_output(),
            other => print_plugin_output(other),
        };
        if let Err(error) = callbacks.send_event(&event.name, &event.data, &mut on_output) {
            warn_failure("callback plugins will receive no more events", &error.notes.join(": "));
            *process = None;
        }
    }
}
