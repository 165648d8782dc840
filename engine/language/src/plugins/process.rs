//! The Python helper processes: a shared one, started on first use, and one for each concurrently
//! running action, which are forked from a server.

use super::messages::{self, HelperMessage};
use super::stand_ins::is_package;
use super::{Kind, PluginError, RequestHandler, base_dirs, modules};
use crate::collections::installed;
use protocol::value::Value;
use serde_json::Value as Json;
use std::cell::RefCell;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::{Mutex, PoisonError};

/// The Python side of the protocol. It is sent as the first line of the process's input.
const SCRIPT: &str = include_str!("helper.py");
/// The Python modules that only the script and its plugins import, by name.
const SCRIPT_MODULES: [(&str, &str); 8] = [
    ("ansible.inventory.group", "from engine_vars import Group\n"),
    ("ansible.inventory.host", "from engine_vars import Host\n"),
    ("ansible.plugins.vars", "from engine_vars import BaseVarsPlugin\n"),
    ("engine_fork", include_str!("helper/fork.py")),
    ("engine_loaders", include_str!("helper/loaders.py")),
    ("engine_objects", include_str!("helper/objects.py")),
    ("engine_vars", include_str!("helper/vars.py")),
    ("engine_views", include_str!("helper/views.py")),
];
/// Bootstrap code that reads that line unbuffered, so that it consumes no further input.
const BOOTSTRAP: &str = "import json; script, sources, fetched = json.loads(open(0, 'rb', 0, closefd=False).readline()); exec(script)";

/// A running Python process that loads and calls plugins.
pub(super) struct PythonHelper {
    /// `None` for a child of the fork server.
    process: Option<Child>,
    input: File,
    output: BufReader<File>,
}

/// The shared process, while it is idle.
static IDLE_PROCESS: Mutex<Option<PythonHelper>> = Mutex::new(None);

thread_local! {
    /// Holds the process while this thread handles a plugin's request, which may itself call
    /// another plugin.
    static WAITING_PROCESS: RefCell<Option<PythonHelper>> = const { RefCell::new(None) };
}

/// Sends a request to the shared Python process, starting it if necessary, and returns the reply.
/// `handler` handles the plugin's own requests in the meantime. The plugin file, `path`, is
/// recorded as an input of the plan.
pub(super) fn send_request(
    request: &Json,
    path: &Path,
    handler: &mut RequestHandler<'_>,
) -> Result<Value, PluginError> {
    // A saved plan is valid only with the plugins that it was made with.
    let _ = crate::files::inputs::read(path);
    if let Some(helper) = WAITING_PROCESS.take() {
        let (helper, reply) = helper.run_request(request, handler);
        WAITING_PROCESS.set(Some(helper));
        return reply;
    }
    let mut idle = IDLE_PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    let helper = idle.take().map_or_else(|| PythonHelper::start(path), Ok)?;
    let (helper, reply) = helper.run_request(request, handler);
    // Discard a process that has exited, so that the next call starts a new one.
    *idle = (!matches!(reply, Err(PluginError::NoPython(_)))).then_some(helper);
    reply
}

/// The pool of idle action processes.
static ACTION_POOL: Mutex<Vec<PythonHelper>> = Mutex::new(Vec::new());

/// Like `send_request`, but uses a dedicated process from the pool, so that a slow action does not
/// block other plugins.
pub(super) fn send_action_request(
    request: &Json,
    path: &Path,
    handler: &mut RequestHandler<'_>,
) -> Result<Value, PluginError> {
    let _ = crate::files::inputs::read(path);
    let lock_pool = || ACTION_POOL.lock().unwrap_or_else(PoisonError::into_inner);
    let idle = lock_pool().pop();
    let (helper, reply) =
        idle.map_or_else(|| start_action_process(path), Ok)?.run_request(request, handler);
    if !matches!(reply, Err(PluginError::NoPython(_))) {
        lock_pool().push(helper);
    }
    reply
}

/// The process that action processes are forked from. It imports plugins, but runs none.
static FORK_SERVER: Mutex<Option<PythonHelper>> = Mutex::new(None);

/// Starts a process for the action plugin in `path`. Importing Ansible's library takes most of a
/// process's time and memory, so the fork server does that once for all of them.
fn start_action_process(path: &Path) -> Result<PythonHelper, PluginError> {
    let mut idle = FORK_SERVER.lock().unwrap_or_else(PoisonError::into_inner);
    let server = idle.take().map_or_else(|| PythonHelper::start(path), Ok)?;
    let (server, reply) = server.run_request(&messages::fork_request(path), &mut |_| Ok(None));
    *idle = (!matches!(reply, Err(PluginError::NoPython(_)))).then_some(server);
    drop(idle);
    if let Ok(Value::Str(socket)) = reply
        && let Ok(forked) = PythonHelper::connect(&socket)
    {
        return Ok(forked);
    }
    // If the plugin cannot be imported, the new process reports why.
    PythonHelper::start(path)
}

impl PythonHelper {
    /// Connects to a child of the fork server.
    fn connect(socket: &str) -> std::io::Result<PythonHelper> {
        let input = File::from(OwnedFd::from(UnixStream::connect(socket)?));
        Ok(PythonHelper { process: None, output: BufReader::new(input.try_clone()?), input })
    }

    /// Starts a Python helper process that can import the collections found from `search_from`.
    pub(super) fn start(search_from: &Path) -> Result<PythonHelper, PluginError> {
        let python = installed::ansible_installation()
            .map_or_else(|| "python3".into(), |ansible| ansible.python.clone());
        // `-B` avoids writing bytecode next to the user's files.
        let mut command = crate::python::code_command(&python, &["-B", "-W", "ignore"], BOOTSTRAP);
        let projects: Vec<PathBuf> = base_dirs().iter().map(|base| base.join("site.yml")).collect();
        let roots = projects.iter().flat_map(|file| installed::collection_roots(file));
        let mut roots: Vec<PathBuf> = roots.filter(|root| root.is_dir()).collect();
        roots.extend(installed::all_collection_roots(search_from));
        let mut seen = std::collections::HashSet::new();
        command.args(roots.iter().filter(|root| seen.insert(*root)));
        let fetched = projects
            .iter()
            .map(PathBuf::as_path)
            .chain([search_from])
            .filter(|_| installed::ansible_installation().is_none())
            .find_map(installed::find_python_packages_dir)
            .map(|packages| packages.to_string_lossy().into_owned());
        // Use a separate process group so that the engine handles Ctrl-C. The helper and its
        // children exit with the engine.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let start_error = |e: std::io::Error| {
            PluginError::NoPython(format!("cannot start `{}`: {e}", python.display()))
        };
        let mut process =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(start_error)?;
        match (process.stdin.take(), process.stdout.take()) {
            (Some(input), Some(output)) => {
                let mut input = File::from(OwnedFd::from(input));
                let output = BufReader::new(File::from(OwnedFd::from(output)));
                let sources: Vec<_> = super::versioned::python_stand_ins()
                    .chain(SCRIPT_MODULES.map(|(name, text)| (name, text.to_owned())))
                    .map(|(name, text)| (name, (text, is_package(name))))
                    .collect();
                let line = format!("{}\n", serde_json::json!([SCRIPT, sources, fetched]));
                input.write_all(line.as_bytes()).map_err(start_error)?;
                Ok(PythonHelper { process: Some(process), input, output })
            }
            _ => Err(PluginError::NoPython("its stdin and stdout are not available".into())),
        }
    }

    /// Sends a request and handles the plugin's own requests until the reply arrives.
    fn run_request(
        mut self,
        request: &Json,
        handler: &mut RequestHandler<'_>,
    ) -> (PythonHelper, Result<Value, PluginError>) {
        let mut received = self.exchange(request);
        while let Ok(HelperMessage::Request(plugin_request)) = received {
            WAITING_PROCESS.set(Some(self));
            let reply = handler(plugin_request);
            // Any nested call that took the process has put it back.
            let Some(restored) = WAITING_PROCESS.take() else {
                unreachable!("the plugin process is in use by another thread")
            };
            self = restored;
            received = self.exchange(&messages::encode_reply(&reply));
        }
        let reply = match received {
            Ok(HelperMessage::Value(value)) => Ok(value),
            Ok(HelperMessage::Error { summary, line }) => Err(PluginError::Raised(summary, line)),
            Ok(
                HelperMessage::Request(_)
                | HelperMessage::FindModule(_)
                | HelperMessage::FindLookup(_),
            ) => Err(PluginError::NoPython("its request cannot be answered".into())),
            Err(plugin_error) => Err(plugin_error),
        };
        (self, reply)
    }

    /// Sends a message and reads the response. Requests for a module's or lookup's file are
    /// answered here, since they do not depend on the task.
    fn exchange(&mut self, message: &Json) -> Result<HelperMessage, PluginError> {
        self.send(message)?;
        loop {
            let line = self.read_line()?;
            match messages::parse_message(&line) {
                Some(HelperMessage::FindModule(name)) => {
                    let file = modules::find(&name).map(|file| Value::str(file.to_string_lossy()));
                    self.send(&messages::encode_reply(&Ok(file)))?;
                }
                Some(HelperMessage::FindLookup(name)) => {
                    let file = super::find(Kind::Lookup, &name, false)
                        .map(|found| found.map(|plugin| Value::str(plugin.path.to_string_lossy())))
                        .map_err(|error| error.summary);
                    self.send(&messages::encode_reply(&file))?;
                }
                Some(reply) => return Ok(reply),
                None => {
                    return Err(PluginError::NoPython(format!("it printed `{}`", line.trim_end())));
                }
            }
        }
    }

    /// Sends a line.
    pub(super) fn send(&mut self, message: &Json) -> Result<(), PluginError> {
        // Formatting straight into the pipe would make a system call for each token.
        self.input.write_all(format!("{message}\n").as_bytes()).map_err(|_| self.exit_error())
    }

    /// Reads a line.
    pub(super) fn read_line(&mut self) -> Result<String, PluginError> {
        let mut line = String::new();
        match self.output.read_line(&mut line) {
            Ok(1..) => Ok(line),
            _ => Err(self.exit_error()),
        }
    }

    /// Waits for the Python process to exit and returns the error with its exit status.
    fn exit_error(&mut self) -> PluginError {
        let Some(process) = &mut self.process else {
            return PluginError::NoPython("Python exited".into());
        };
        let exit_status =
            process.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
        PluginError::NoPython(format!("Python exited ({exit_status})"))
    }
}
