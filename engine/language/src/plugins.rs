//! Filters, tests, lookups and actions that users wrote in Python: where they lie, and the processes that run them.

pub mod callbacks;
mod files;
mod messages;
mod process;
pub mod stand_ins;

use crate::diagnostic::{Diagnostic, Kind as ErrorKind, Result};
pub use files::{also, bases, generation, near};
use modules::value::{Map, Value};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// What a plugin is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// `value | name`.
    Filter,
    /// `value is name`.
    Test,
    /// `lookup('name')` and `with_name`.
    Lookup,
    /// What a task of this name does, on the controller.
    Action,
}

impl Kind {
    /// All of them.
    pub const ALL: [Kind; 4] = [Kind::Filter, Kind::Test, Kind::Lookup, Kind::Action];

    /// Returns the kind's name (`filter`, `test`, `lookup`, `action`), as used in plugin folder names.
    pub fn word(self) -> &'static str {
        match self {
            Kind::Filter => "filter",
            Kind::Test => "test",
            Kind::Lookup => "lookup",
            Kind::Action => "action",
        }
    }
}

/// What a running plugin asks for.
#[derive(Debug)]
pub enum Question {
    /// The value at a path of names, the first of which is a variable's.
    Variable(Vec<Value>),
    /// The names beneath such a path; those of all variables beneath an empty one.
    Names(Vec<Value>),
    /// The folders that files of this kind are searched in.
    Folders(String),
    /// What a filter or test (by its kind's word) makes of a value with arguments by position and name.
    Call(Kind, String, Vec<Value>, Vec<(String, Value)>),
    /// A text rendered, with further variables and options of the syntax.
    Render(String, Vec<(String, Value)>, Vec<(String, Value)>),
    /// What comes of a part of an action's work, with its arguments.
    Work(Work, Map),
}

/// What an action has done for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Work {
    /// A task's whole work under this name.
    Action(String),
    /// The module of this name, on the host.
    Module(String),
    /// A line for the host's shell.
    Line,
}

/// What answers it; nothing for what is not there.
///
/// # Errors
/// What to tell the plugin.
pub type Answers<'a> = dyn FnMut(Question) -> Result<Option<Value>, String> + 'a;

/// A plugin of a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plugin {
    /// What it is for.
    pub kind: Kind,
    /// The name in its file.
    pub name: String,
    /// Its file.
    pub path: PathBuf,
}

impl Plugin {
    /// Runs the plugin in Python with these arguments and returns its result; `answers` serves its callbacks. Secrets and unknown values
    /// are the caller's to handle.
    ///
    /// # Errors
    /// The plugin raises an exception, or Python cannot be run.
    pub fn call(&self, args: &[Value], named: &[(String, Value)], answers: &mut Answers<'_>) -> Result<Value> {
        let request = messages::call(self, args, named);
        // An action may take long: others do not wait for it.
        let ask = if self.kind == Kind::Action { process::ask_apart } else { process::ask };
        ask(&request, &self.path, answers).map_err(|trouble| Box::new(trouble.of(self.kind, &self.name, &self.path)))
    }
}

/// Names by file, of the files asked so far; none for one that cannot be loaded.
type Told = BTreeMap<(Kind, PathBuf), Arc<Result<Vec<String>, Diagnostic>>>;

static TOLD: Mutex<Told> = Mutex::new(BTreeMap::new());

/// Returns the names that a file of filters or tests defines; only Python can tell.
fn names(kind: Kind, path: &Path) -> Arc<Result<Vec<String>, Diagnostic>> {
    let key = (kind, path.to_path_buf());
    if let Some(known) = TOLD.lock().unwrap_or_else(PoisonError::into_inner).get(&key) {
        return known.clone();
    }
    let nothing = &mut |_| Ok(None);
    let told = match process::ask(&messages::names(kind, path), path, nothing) {
        Ok(names) => Ok(names.as_list().unwrap_or_default().iter().map(ToString::to_string).collect()),
        Err(trouble) => Err(trouble.of_file(kind, path)),
    };
    let told = Arc::new(told);
    TOLD.lock().unwrap_or_else(PoisonError::into_inner).insert(key, told.clone());
    told
}

/// Returns the plugin of this name that a user wrote. A short name may be one of this program's own (`native`): then only a file that
/// names it is asked, so that Python runs for nobody who does not need it.
///
/// # Errors
/// Files that may have it, but cannot be loaded.
pub fn find(kind: Kind, name: &str, native: bool) -> Result<Option<Plugin>> {
    let Some((files, short)) = files::of(kind, name, native) else { return Ok(None) };
    let found = |path: &PathBuf| Some(Plugin { kind, name: short.to_owned(), path: path.clone() });
    if matches!(kind, Kind::Lookup | Kind::Action) {
        return Ok(files.iter().find(|path| path.file_stem().is_some_and(|stem| stem == short)).and_then(found));
    }
    let mut broken = None;
    for path in files.iter().filter(|path| !native || files::mentions(path, short)) {
        match names(kind, path).as_ref() {
            Ok(names) if names.iter().any(|known| known == short) => return Ok(found(path)),
            Ok(_) => {}
            Err(error) => broken = broken.or_else(|| Some(error.clone())),
        }
    }
    match broken {
        Some(error) if !native => Err(Box::new(error)),
        _ => Ok(None),
    }
}

/// Why a plugin did not answer.
#[derive(Debug)]
enum Trouble {
    /// It raised an error: its words, and the line of its file where that is known.
    Raised(String, Option<i64>),
    /// There is no Python, or it ended.
    NoPython(String),
}

impl Trouble {
    /// Converts the failure of a plugin call to a diagnostic that names the plugin and its file.
    fn of(self, kind: Kind, name: &str, path: &Path) -> Diagnostic {
        let what = format!("the {} `{name}`", kind.word());
        match self {
            Trouble::Raised(words, line) => {
                let line = line.map_or_else(String::new, |line| format!(":{line}"));
                let error = Diagnostic::new(ErrorKind::Template, format!("{what} failed: {words}"));
                error.said(words).note(format!("it is in {}{line}", path.display()))
            }
            Trouble::NoPython(words) => without_python(&what, &words, path),
        }
    }

    /// Converts the failure to load a plugin file to a diagnostic.
    fn of_file(self, kind: Kind, path: &Path) -> Diagnostic {
        let what = format!("the {}s of `{}`", kind.word(), path.display());
        match self {
            Trouble::Raised(words, _) => Diagnostic::new(ErrorKind::Template, format!("cannot load {what}: {words}")),
            Trouble::NoPython(words) => without_python(&what, &words, path),
        }
    }
}

/// Returns the error for a plugin (`what`) that cannot run because Python is missing or exited; `words` is the cause.
fn without_python(what: &str, words: &str, path: &Path) -> Diagnostic {
    let error = Diagnostic::new(ErrorKind::System, format!("{what} is written in Python, which does not run here"));
    let error = error.note(words.to_owned()).note(format!("it is in {}", path.display()));
    error.hint("install python3 on this machine, or write it as a template; hosts need none")
}

#[cfg(test)]
mod tests;
