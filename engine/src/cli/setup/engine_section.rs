//! Checks the `[engine]` section and its environment variables. Several of these settings restrict what
//! an apply may do, so a mistake in one must not turn it off silently.

use super::config::Config;
use super::config_file::warn_once;
use crate::cli::diff::System;
use language::diagnostic::{Diagnostic, Result};
use protocol::arguments::closest_match;

const SECTION: &str = "engine";
const VARIABLE_PREFIX: &str = "ENGINE_";

#[derive(Clone, Copy)]
enum ValueType {
    Boolean,
    Number,
    /// The code that uses the value checks it.
    Other,
}

/// A key's environment variable is its name in capitals, after `VARIABLE_PREFIX`.
const KEYS: [(&str, ValueType); 13] = [
    ("ansible_core_version", ValueType::Other),
    (System::KEY, ValueType::Other),
    ("builtin_modules", ValueType::Other),
    ("ignore_plugin_errors", ValueType::Boolean),
    ("keep_ledger", ValueType::Boolean),
    ("lockstep", ValueType::Boolean),
    ("observe", ValueType::Boolean),
    ("original_modules", ValueType::Other),
    ("public_environment", ValueType::Other),
    ("python_index", ValueType::Other),
    ("strict", ValueType::Boolean),
    ("undo_megabytes", ValueType::Number),
    ("undo_runs", ValueType::Number),
];

impl Config {
    /// Checks the settings of `engine`. Commands that depend on these settings must call this.
    ///
    /// # Errors
    /// One of them is misspelt, misplaced or has an invalid value.
    pub(crate) fn check_engine_section(&self) -> Result<()> {
        let mut keys: Vec<_> = self.keys().collect();
        keys.sort_unstable();
        keys.into_iter().try_for_each(|(section, key)| check_key(section, key))?;
        let mut variables = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        variables.try_for_each(|name| check_variable(&name))?;
        for (key, value_type) in KEYS {
            let variable = variable_of(key);
            match value_type {
                ValueType::Boolean => drop(self.boolean(&variable, SECTION, key)?),
                ValueType::Number => drop(self.number(&variable, SECTION, key)?),
                ValueType::Other => {}
            }
        }
        let system = self.text(System::VARIABLE, SECTION, System::KEY);
        if let Some(text) = system.filter(|text| System::parse(text).is_none()) {
            let error = Diagnostic::input(format!("`{}` cannot be `{text}`", System::KEY));
            let hint = format!("use one of these, with an optional version: {}", System::names());
            return Err(Box::new(error.hint(hint)));
        }
        self.core_version().map(drop)
    }
}

fn variable_of(key: &str) -> String {
    format!("{VARIABLE_PREFIX}{}", key.to_uppercase())
}

fn closest_key(name: &str) -> Option<&'static str> {
    closest_match(&name.to_lowercase(), KEYS.map(|(key, _)| key))
}

/// Fails for a near miss of a setting, and warns about other keys that have no meaning.
fn check_key(section: &str, key: &str) -> Result<()> {
    let closest = closest_key(key);
    let problem = Diagnostic::input(format!("`{key}` in `[{section}]` is not a setting"));
    // Other sections belong to plugins, whose options may have the same names.
    let is_misplaced = section == "defaults" && closest == Some(key)
        || closest_match(&section.to_lowercase(), [SECTION]).is_some();
    let hint = match closest {
        Some(known) if section == SECTION && known == key => return Ok(()),
        Some(known) if section == SECTION => format!("did you mean `{known}`?"),
        Some(_) if is_misplaced => format!("did you mean the section `[{SECTION}]`?"),
        None if is_misplaced => {
            warn_once(problem);
            return Ok(());
        }
        _ => return Ok(()),
    };
    Err(Box::new(problem.hint(hint)))
}

fn check_variable(name: &str) -> Result<()> {
    match name.strip_prefix(VARIABLE_PREFIX).and_then(closest_key).map(variable_of) {
        Some(known) if known != name => {
            let error =
                Diagnostic::input(format!("the environment variable `{name}` is not a setting"));
            Err(Box::new(error.hint(format!("did you mean `{known}`?"))))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Another test compares that page with the settings that the code reads.
    #[test]
    fn the_keys_are_those_of_the_manual() {
        let rows = include_str!("../../../docs/settings.md").lines().filter_map(|line| {
            let (key, rest) = line.strip_prefix("| `")?.split_once("` | `")?;
            rest.starts_with(&variable_of(key)).then_some(key)
        });
        let mut documented: Vec<&str> = rows.collect();
        documented.sort_unstable();
        assert_eq!(documented, KEYS.map(|(key, _)| key));
    }
}
