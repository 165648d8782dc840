//! Finds and runs users' Python filter, test, lookup and action plugins.

pub mod callbacks;
mod files;
mod messages;
mod modules;
mod process;
pub mod stand_ins;
pub(crate) mod unknowns;
pub(crate) mod versioned;

use crate::diagnostic::{Diagnostic, Kind as ErrorKind, Result};
pub use files::{add_base_dir, add_configured_dirs, base_dirs, search_path_generation};
use protocol::value::{Map, Value};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
pub use unknowns::blocking_unknown;
pub use versioned::python_stand_ins;

/// The type of a plugin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// `value | name`.
    Filter,
    /// `value is name`.
    Test,
    /// `lookup('name')` and `with_name`.
    Lookup,
    /// Implements the task of the same name, on the controller.
    Action,
}

impl Kind {
    /// All plugin types.
    pub const ALL: [Kind; 4] = [Kind::Filter, Kind::Test, Kind::Lookup, Kind::Action];

    /// Returns the type's name (`filter`, `test`, `lookup`, `action`), as used in plugin directory
    /// names.
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Filter => "filter",
            Kind::Test => "test",
            Kind::Lookup => "lookup",
            Kind::Action => "action",
        }
    }
}

/// A request from a running plugin to the engine.
#[derive(Debug)]
pub enum PluginRequest {
    /// Get the value at a key path whose first element is a variable name.
    Variable(Vec<Value>),
    /// List the keys at such a path, or all variable names if the path is empty.
    Names(Vec<Value>),
    /// List the search directories for this kind of file.
    Folders(String),
    /// Call a filter or test with positional and keyword arguments.
    Call(Kind, String, Vec<Value>, Vec<(String, Value)>),
    /// Render a template with extra variables and syntax options.
    Render(String, Vec<(String, Value)>, Vec<(String, Value)>),
    /// Run an operation for an action plugin, with these arguments.
    Work(ActionOperation, Map),
}

/// An operation that an action plugin delegates to the engine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionOperation {
    /// Run the named action as a task would.
    Action(String),
    /// Run the named module on the host.
    Module(String),
    /// Run a command line in the host's shell.
    Line,
}

/// A handler for plugin requests. Returns `None` if the requested item does not exist.
///
/// # Errors
/// The error message to send to the plugin.
pub type RequestHandler<'a> = dyn FnMut(PluginRequest) -> Result<Option<Value>, String> + 'a;

/// An argument of a plugin.
#[derive(Debug)]
pub(crate) enum Argument {
    /// Data. A dictionary may have entries that are unknown; see `blocking_unknown`.
    Data(Value),
    /// A view of the variables at a key path, such as `hostvars`. The plugin requests the entries
    /// that it reads.
    View(Vec<Value>),
    /// A list with views among its items.
    List(Vec<Argument>),
    /// An undefined value, which fails when the plugin uses it.
    Undefined,
}

/// The error that a plugin raises by using an [`Argument::Undefined`].
pub(crate) const UNDEFINED_ARGUMENT_ERROR: &str = "an argument is undefined";

/// A user's Python plugin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plugin {
    /// The plugin type.
    pub kind: Kind,
    /// The plugin's name within its file.
    pub name: String,
    /// The file that defines the plugin.
    pub path: PathBuf,
}

impl Plugin {
    /// Runs the plugin in Python with these arguments and returns its result. `handler` handles the
    /// plugin's requests. The caller must handle secrets and unknown values.
    ///
    /// # Errors
    /// The plugin raises an exception, or Python cannot be run.
    pub fn call(
        &self,
        args: &[Value],
        kwargs: &[(String, Value)],
        handler: &mut RequestHandler<'_>,
    ) -> Result<Value> {
        let data = |value: &Value| Argument::Data(value.clone());
        let args: Vec<_> = args.iter().map(data).collect();
        let kwargs: Vec<_> =
            kwargs.iter().map(|(name, value)| (name.clone(), data(value))).collect();
        self.call_with_views(&args, &kwargs, handler)
    }

    /// Like [`Plugin::call`], with arguments that may be views.
    pub(crate) fn call_with_views(
        &self,
        args: &[Argument],
        kwargs: &[(String, Argument)],
        handler: &mut RequestHandler<'_>,
    ) -> Result<Value> {
        let request = messages::call_request(self, args, kwargs);
        // An action can be slow, so it gets its own process and does not block other plugins.
        let send = if self.kind == Kind::Action {
            process::send_action_request
        } else {
            process::send_request
        };
        send(&request, &self.path, handler).map_err(|plugin_error| {
            Box::new(plugin_error.into_call_diagnostic(self.kind.as_str(), &self.name, &self.path))
        })
    }
}

/// Runs the vars plugin in `path`.
pub(crate) fn call_vars_plugin(
    path: &Path,
    query: &Value,
    handler: &mut RequestHandler<'_>,
) -> Result<Value> {
    // The caller has locked the inventory, for which a plugin in the shared process may be waiting.
    let reply = process::send_action_request(&messages::vars_request(path, query), path, handler);
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    reply.map_err(|error| Box::new(error.into_call_diagnostic("vars plugin", &name, path)))
}

/// The plugin names defined by each file queried so far, or the error from loading the file.
type NameCache = BTreeMap<(Kind, PathBuf), Arc<Result<Vec<String>, Diagnostic>>>;

static NAME_CACHE: Mutex<NameCache> = Mutex::new(BTreeMap::new());

/// Returns the names that a filter or test file defines. This requires running Python.
fn defined_plugin_names(kind: Kind, path: &Path) -> Arc<Result<Vec<String>, Diagnostic>> {
    let key = (kind, path.to_path_buf());
    if let Some(cached) = NAME_CACHE.lock().unwrap_or_else(PoisonError::into_inner).get(&key) {
        return cached.clone();
    }
    let empty_handler = &mut |_| Ok(None);
    let plugin_names =
        match process::send_request(&messages::names_request(kind, path), path, empty_handler) {
            Ok(names) => {
                Ok(names.as_list().unwrap_or_default().iter().map(ToString::to_string).collect())
            }
            Err(plugin_error) => Err(plugin_error.into_load_diagnostic(kind, path)),
        };
    let plugin_names = Arc::new(plugin_names);
    NAME_CACHE.lock().unwrap_or_else(PoisonError::into_inner).insert(key, plugin_names.clone());
    plugin_names
}

/// Finds a user's plugin by name. If the engine has a built-in with this name (`has_builtin`), only
/// files that mention the name are loaded, so that Python does not start unless it is needed.
///
/// # Errors
/// A file that may define the plugin cannot be loaded.
pub fn find(kind: Kind, name: &str, has_builtin: bool) -> Result<Option<Plugin>> {
    let Some((files, short_name)) = files::candidate_files(kind, name, has_builtin) else {
        return Ok(None);
    };
    let plugin_at =
        |path: &PathBuf| Some(Plugin { kind, name: short_name.to_owned(), path: path.clone() });
    if matches!(kind, Kind::Lookup | Kind::Action) {
        return Ok(files
            .iter()
            .find(|path| path.file_stem().is_some_and(|stem| stem == short_name))
            .and_then(plugin_at));
    }
    if crate::confinement::is_active() {
        return Ok(files
            .iter()
            .find(|path| files::mentions_name(path, short_name))
            .and_then(plugin_at));
    }
    let mut load_error = None;
    for path in files.iter().filter(|path| !has_builtin || files::mentions_name(path, short_name)) {
        match defined_plugin_names(kind, path).as_ref() {
            Ok(names) if names.iter().any(|defined| defined == short_name) => {
                return Ok(plugin_at(path));
            }
            Ok(_) => {}
            Err(error) => load_error = load_error.or_else(|| Some(error.clone())),
        }
    }
    match load_error {
        Some(error) if !has_builtin => Err(Box::new(error)),
        _ => Ok(None),
    }
}

/// Why a plugin call failed.
#[derive(Debug)]
enum PluginError {
    /// The plugin raised an exception. Holds the message and, if known, the line number.
    Raised(String, Option<i64>),
    /// Python is missing or has exited.
    NoPython(String),
}

impl PluginError {
    /// Converts the failure of a plugin call to a diagnostic that names the plugin and its file.
    fn into_call_diagnostic(self, kind: &str, name: &str, path: &Path) -> Diagnostic {
        let description = format!("the {kind} `{name}`");
        match self {
            PluginError::Raised(message, line) => {
                let line = line.map_or_else(String::new, |line| format!(":{line}"));
                let error = Diagnostic::new(
                    ErrorKind::Template,
                    format!("{description} failed: {message}"),
                );
                error
                    .with_ansible_message(message)
                    .note(format!("it is in {}{line}", path.display()))
            }
            PluginError::NoPython(message) => python_missing_error(&description, &message, path),
        }
    }

    /// Converts the failure to load a plugin file to a diagnostic.
    fn into_load_diagnostic(self, kind: Kind, path: &Path) -> Diagnostic {
        let description = format!("the {}s of `{}`", kind.as_str(), path.display());
        match self {
            PluginError::Raised(message, _) => Diagnostic::new(
                ErrorKind::Template,
                format!("cannot load {description}: {message}"),
            ),
            PluginError::NoPython(message) => python_missing_error(&description, &message, path),
        }
    }
}

/// Returns the error for a plugin (`description`) that cannot run because Python is missing or
/// exited; `message` is the cause.
fn python_missing_error(description: &str, message: &str, path: &Path) -> Diagnostic {
    let error = Diagnostic::new(
        ErrorKind::System,
        format!("{description} is written in Python, which cannot be run on this machine"),
    );
    let error = error.note(message.to_owned()).note(format!("it is in {}", path.display()));
    error.hint("install python3 on this machine, or rewrite it as a template; managed hosts do not need Python")
}

#[cfg(test)]
mod tests;
