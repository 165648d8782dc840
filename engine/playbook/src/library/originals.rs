//! Chooses between a built-in module and its original, the Python module that it replaces.

mod arguments;
mod cache;
mod documentation;
mod files;
mod pins;
pub mod settings;
pub mod upstream;

use crate::actions::controller_action;
use contract::module::Module;
pub(super) use files::find;
use language::diagnostic::Diagnostic;
use modules::registry;
use pins::Pin;
use protocol::arguments::{Support, check_choices, reject_unknown};
use protocol::value::{Map, Value};
use settings::Preference;
use std::fmt;
use std::path::{Path, PathBuf};

/// The prefix of a module name that means the installed original. A fully qualified name follows.
const PREFIX: &str = "original.";

/// What a task loses if the original runs.
pub const LOSSES: &str =
    "its changes have no exact diffs or lockout guard, and cannot be undone or pruned";

/// Strips the `original.` prefix, which selects Ansible's Python module instead of the built-in
/// one.
pub fn without_prefix(name: &str) -> &str {
    strip_prefix(name).unwrap_or(name)
}

/// Returns the fully qualified name after the `original.` prefix; `None` if there is no such
/// prefix.
pub(super) fn strip_prefix(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX).filter(|rest| rest.matches('.').count() == 2)
}

/// Why the original runs.
#[derive(Debug, Clone)]
pub enum Reason {
    /// The task's module has the prefix `original.`.
    Prefix,
    /// `original_modules` lists it.
    Setting,
    /// The project has another major version of the collection.
    Version(String),
    /// The built-in module lacks, rejects or ignores this argument or its value.
    Argument(String),
    /// The host lacks a program that the built-in module needs.
    MissingProgram(&'static str),
    /// The plan that is being applied has shown the original.
    Planned,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Prefix => f.write_str("the task names it"),
            Reason::Setting => f.write_str("`original_modules` selects it"),
            Reason::Version(version) => {
                write!(f, "the project has version {version} of its collection")
            }
            Reason::Argument(name) => {
                write!(f, "the built-in module does not support this use of `{name}`")
            }
            Reason::MissingProgram(name) => {
                write!(f, "a host lacks `{name}`, which the built-in module needs")
            }
            Reason::Planned => f.write_str("the plan shows it"),
        }
    }
}

/// An installed original that runs in place of a built-in module.
#[derive(Debug, Clone)]
pub struct Original {
    /// Its fully qualified name.
    pub name: String,
    /// Its file.
    pub path: PathBuf,
    /// Why it runs.
    pub reason: Reason,
}

impl Original {
    /// Describes the choice and its cost.
    pub fn notice(&self) -> String {
        format!("the original `{}` runs, because {}; {LOSSES}", self.name, self.reason)
    }
}

/// The implementation that runs a call.
#[derive(Debug)]
pub enum Choice {
    /// The built-in module, with a warning if the project asks for something else.
    BuiltIn(Option<String>),
    /// The original.
    Original(Original),
    /// Neither, because the selected original is not installed.
    Unavailable(Box<Diagnostic>),
}

/// A task's call of a built-in module.
#[derive(Clone, Copy)]
pub struct BuiltinCall<'a> {
    /// The built-in module.
    pub module: &'static Module,
    /// The module's name in the task.
    name: &'a str,
    args: &'a Map,
    task_file: &'a Path,
    is_plainly_supported: bool,
}

impl<'a> BuiltinCall<'a> {
    /// Returns `None` unless `name` is a built-in module. The arguments are rendered or unknown.
    pub fn new(name: &'a str, args: &'a Map, task_file: &'a Path) -> Option<BuiltinCall<'a>> {
        let module = registry::find(without_prefix(name))?;
        let is_plainly_supported = arguments::are_plainly_supported(module, args);
        Some(BuiltinCall { module, name, args, task_file, is_plainly_supported })
    }

    /// Chooses the implementation, as far as that is possible without a host.
    pub fn choose(self) -> Choice {
        if strip_prefix(self.name).is_some() {
            return self.require_original(Reason::Prefix);
        }
        let preference = settings::preference(self.module);
        if preference == Some(Preference::BuiltIn) || upstream::versions(self.module).is_empty() {
            return Choice::BuiltIn(None);
        }
        if preference == Some(Preference::Original) {
            return if self.needs_action_plugin() {
                self.built_in_despite(&Reason::Setting)
            } else {
                self.require_original(Reason::Setting)
            };
        }
        let mut warning = None;
        match self.collections().find_map(|name| pins::find(name, self.module, self.task_file)) {
            Some(Pin::Installed { version, .. }) if self.needs_action_plugin() => {
                return self.built_in_despite(&Reason::Version(version));
            }
            Some(Pin::Installed { version, directory }) => {
                // That version may not have the module at all.
                let original = self.original(Reason::Version(version));
                if let Some(original) = original.filter(|it| it.path.starts_with(&directory)) {
                    return Choice::Original(original);
                }
            }
            Some(Pin::NotInstalled { requirement }) => {
                warning = Some(format!(
                    "the project requires {requirement}, which is not installed, so built-in modules run that follow {}; to use the project's version, run `engine install`",
                    upstream::versions(self.module).join(" and ")
                ));
            }
            None => {}
        }
        self.fallback_for_arguments().map_or(Choice::BuiltIn(warning), Choice::Original)
    }

    /// Returns the original, if it may take over a call that the built-in module cannot handle.
    pub fn fallback(self, reason: Reason) -> Option<Original> {
        let is_forbidden = settings::preference(self.module) == Some(Preference::BuiltIn);
        if is_forbidden || self.needs_action_plugin() { None } else { self.original(reason) }
    }

    /// Chooses the original, whatever the settings.
    pub fn require_original(self, reason: Reason) -> Choice {
        if let Some(original) = self.original(reason.clone()) {
            return Choice::Original(original);
        }
        let name = format!("{}.{}", self.module.collection, self.module.name);
        let mut error =
            Diagnostic::input(format!("the original `{name}` is not installed, but {reason}"));
        error.hints.extend(if self.module.collection == upstream::CORE {
            Some("install ansible-core on this machine".to_owned())
        } else {
            super::collection_install_hint(&name, self.task_file)
        });
        Choice::Unavailable(Box::new(error))
    }

    /// Returns a warning for each argument that matters, but that the built-in module ignores.
    pub fn ignored_argument_warnings(self) -> Vec<Diagnostic> {
        if self.is_plainly_supported {
            return Vec::new();
        }
        let mut warnings = Vec::new();
        for argument in Support::Ignored.used_in(self.args, (self.module.arguments)()) {
            let (module, name) = (self.module.name, argument.name);
            let summary = format!("the built-in `{module}` ignores the argument `{name}`");
            let hint = format!("`engine modules {module}` describes what it does instead");
            warnings.push(Diagnostic::input(summary).hint(hint));
        }
        warnings
    }

    /// Returns true if the original module cannot handle this call on its own.
    pub fn needs_action_plugin(self) -> bool {
        let traits = registry::traits(self.module.name);
        let is_used = |(name, only_value): &(&str, Option<&str>)| {
            self.args
                .get(*name)
                .is_some_and(|value| only_value.is_none() || value.reveal().as_str() == *only_value)
        };
        traits.original_is_action
            || traits.takes_command_line
            || traits.runs_partly_on_controller && traits.action_arguments.is_empty()
            || traits.action_arguments.iter().any(is_used)
            || controller_action(self.module.name).is_some()
    }

    fn built_in_despite(self, reason: &Reason) -> Choice {
        Choice::BuiltIn(Some(format!(
            "the built-in `{}` runs because its original needs an action plugin, although {reason}",
            self.module.name
        )))
    }

    /// Returns the original if the built-in module does not support an argument. If the original
    /// rejects it too, it is a mistake, which the built-in module reports earlier and more clearly.
    fn fallback_for_arguments(self) -> Option<Original> {
        if self.is_plainly_supported {
            return None;
        }
        let declared = (self.module.arguments)();
        let is_accepted = |args: &Map| {
            reject_unknown("", args, declared).is_ok() && check_choices("", args, declared).is_ok()
        };
        let is_lacking = |(name, value): &(&Value, &Value)| {
            // An unknown value is assumed to be a valid choice.
            let is_unknown = matches!(value.reveal(), Value::Unknown(_));
            let value = if is_unknown { Value::Null } else { (*value).clone() };
            !name.to_string().starts_with('_')
                && !is_accepted(&Map::from_iter([((*name).clone(), value)]))
        };
        let lacking: Vec<_> = if is_accepted(self.args) {
            Vec::new()
        } else {
            self.args.iter().filter(is_lacking).collect()
        };
        let unimplemented = [Support::Rejected, Support::Ignored]
            .into_iter()
            .flat_map(|support| support.used_in(self.args, declared))
            .map(|argument| argument.name.to_owned());
        let first = lacking
            .iter()
            .map(|(name, _)| name.redacted().to_string())
            .chain(unimplemented)
            .next()?;
        self.fallback(Reason::Argument(first)).filter(|original| {
            lacking.iter().all(|(name, value)| {
                documentation::may_accept(&original.path, &name.to_string(), value)
            })
        })
    }

    /// Returns the collections that may have the original, starting with the one in the task.
    fn collections(self) -> impl Iterator<Item = &'static str> {
        let mut names: Vec<_> = upstream::collections(self.module).collect();
        names.sort_by_key(|name| !without_prefix(self.name).starts_with(name));
        names.into_iter()
    }

    fn original(self, reason: Reason) -> Option<Original> {
        // One built-in module may stand for several originals, such as `dnf` and `dnf5`.
        let short_names = [self.name.rsplit('.').next()?, self.module.name];
        let (name, path) = self
            .collections()
            .flat_map(|collection| short_names.map(|short| format!("{collection}.{short}")))
            .find_map(|name| find(&name, self.task_file).map(|path| (name, path)))?;
        Some(Original { name, path, reason })
    }
}
