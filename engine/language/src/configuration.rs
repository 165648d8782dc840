//! The content of `ansible.cfg`, for built-in plugins that read options from their own sections.

use crate::locks::{read, write};
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::RwLock;

struct ConfigFile {
    path: PathBuf,
    values: HashMap<(String, String), String>,
}

static CONFIG_FILE: RwLock<Option<ConfigFile>> = RwLock::new(None);

/// Sets the process-wide configuration file: its absolute path, and its values by section and key.
pub fn set_file(path: Option<PathBuf>, values: HashMap<(String, String), String>) {
    *write(&CONFIG_FILE) = path.map(|path| ConfigFile { path, values });
}

/// Returns the path of the configuration file, if there is one.
pub(crate) fn file_path() -> Option<PathBuf> {
    read(&CONFIG_FILE).as_ref().map(|file| file.path.clone())
}

/// A place in which a plugin's option can be set. An option is a list of these, in order of
/// precedence.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OptionOrigin<'a> {
    /// A keyword argument of a lookup, or an option inside its term.
    Argument(&'a str),
    /// An Ansible variable.
    Variable(&'a str),
    /// An environment variable.
    Env(&'a str),
    /// A section and key in `ansible.cfg`.
    Ini(&'a str, &'a str),
    /// Like `Ini`, for a path that is relative to the directory of `ansible.cfg`.
    IniPath(&'a str, &'a str),
}

impl OptionOrigin<'_> {
    /// Returns the value in the environment or the configuration file. Arguments and variables
    /// exist only within a template, so they give `None`.
    pub(crate) fn configured_value(self) -> Option<String> {
        match self {
            OptionOrigin::Argument(_) | OptionOrigin::Variable(_) => None,
            OptionOrigin::Env(name) => std::env::var(name).ok(),
            OptionOrigin::Ini(section, key) => {
                let key = (section.to_owned(), key.to_owned());
                read(&CONFIG_FILE).as_ref()?.values.get(&key).cloned()
            }
            OptionOrigin::IniPath(section, key) => {
                let text = OptionOrigin::Ini(section, key).configured_value()?;
                Some(if text.is_empty() {
                    text
                } else {
                    resolve_config_path(&text).display().to_string()
                })
            }
        }
    }
}

/// Returns the first of these origins' values that is set in the environment or `ansible.cfg`.
/// Returns `None` if that value is empty.
pub(crate) fn first_configured_value(origins: &[OptionOrigin<'_>]) -> Option<String> {
    origins.iter().find_map(|origin| origin.configured_value()).filter(|text| !text.is_empty())
}

/// Expands `~` and environment variables in a path.
pub(crate) fn expand_path(text: &str) -> PathBuf {
    // The conversion only rejects the empty string.
    PathBuf::from_value(&Value::str(text)).unwrap_or_default()
}

/// Expands a path, and resolves it against the directory of the configuration file.
pub(crate) fn resolve_config_path(text: &str) -> PathBuf {
    let file = file_path();
    file.as_deref().and_then(Path::parent).unwrap_or(Path::new("")).join(expand_path(text))
}

/// Splits a comma-separated setting into its items, without their quotes.
pub(crate) fn split_list(text: &str) -> Vec<String> {
    let items = text.split(',').map(|item| item.trim().trim_matches(['"', '\'']));
    items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

/// Returns a setting from its environment variable, or else from its section and key.
pub fn setting(variable: &str, section: &str, key: &str) -> Option<String> {
    first_configured_value(&[OptionOrigin::Env(variable)])
        .or_else(|| OptionOrigin::Ini(section, key).configured_value())
}

/// Like `setting`, for a comma-separated list.
pub fn setting_list(variable: &str, section: &str, key: &str) -> Vec<String> {
    let text = setting(variable, section, key).unwrap_or_default();
    split_list(text.trim_matches(['[', ']']))
}
