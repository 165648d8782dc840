//! The environment that service clients run in.

use host::clients::http::ConnectionPool;
use std::collections::HashMap;
use std::path::PathBuf;

/// Environment variables, including `HOME`, and a connection pool shared by the clients that use
/// them.
#[derive(Clone, Default)]
pub struct Environment {
    variables: HashMap<String, String>,
    pub(crate) connections: ConnectionPool,
}

impl Environment {
    /// Returns the environment variables of this process, without those that are not UTF-8.
    pub fn of_process() -> Environment {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        };
        Environment {
            variables: std::env::vars_os().filter_map(text).collect(),
            ..Environment::default()
        }
    }

    /// Returns an environment with only these variables.
    pub fn of<N: Into<String>, V: Into<String>>(
        pairs: impl IntoIterator<Item = (N, V)>,
    ) -> Environment {
        let variables =
            pairs.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        Environment { variables, ..Environment::default() }
    }

    /// Sets a variable.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    /// Returns a variable's value, trimmed; `None` if it is unset or blank.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the value of the first of these variables that is set and not blank.
    pub fn first_set(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.get(name))
    }

    /// Returns true if a variable is `true`, `1`, `yes` or `on`, in any case.
    pub fn flag(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| {
            matches!(value.to_ascii_lowercase().as_str(), "true" | "1" | "yes" | "on")
        })
    }

    /// Converts a string to a path, expanding a leading `~/` with `HOME`.
    pub fn expand_path(&self, raw_path: &str) -> PathBuf {
        let home = |user: &str| self.get("HOME").filter(|_| user.is_empty()).map(Into::into);
        protocol::home::expand_home_with(raw_path, home).as_ref().into()
    }

    /// Returns all variables as name and value, for a child process or a request's proxy settings.
    pub fn pairs(&self) -> Vec<(String, String)> {
        self.variables.iter().map(|(name, value)| (name.clone(), value.clone())).collect()
    }
}
