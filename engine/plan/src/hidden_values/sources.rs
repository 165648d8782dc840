//! The values that a run has read, and that reports must not publish.

use host::ledger::{SESSION_VARIABLES, is_credential_variable};
use indexmap::IndexSet;
use language::configuration::setting_list;
use language::environment::read_variables;
use language::files::checkout;
use language::locks::lock;
use language::outside::{MAX_TEXT_BYTES, OutsideValue};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::Mutex;

/// The paths and texts of the private files that tasks have read. Like the environment, they are
/// process-wide.
static PRIVATE_FILES: Mutex<BTreeSet<(String, String)>> = Mutex::new(BTreeSet::new());

/// Where a hidden value comes from.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// An environment variable of the controller.
    Variable(String),
    /// A private file on a host.
    File(String),
    /// Anything else outside the repository, by its label.
    Outside(String),
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Variable(name) => write!(f, "env {name}"),
            Source::File(label) | Source::Outside(label) => write!(f, "from {label}"),
        }
    }
}

impl Source {
    /// Returns the current values. A file may have another one on each host.
    pub(super) fn values(&self, outside: &IndexSet<OutsideValue>) -> Vec<String> {
        match self {
            Source::Outside(label) => outside
                .iter()
                .filter(|value| value.label == *label)
                .map(|value| value.text.clone())
                .collect(),
            Source::Variable(name) => std::env::var(name).into_iter().collect(),
            Source::File(path) => {
                let files = lock(&PRIVATE_FILES);
                files
                    .iter()
                    .filter(|(other, _)| other == path)
                    .map(|(_, text)| text.clone())
                    .collect()
            }
        }
    }
}

/// Records that a task has returned the content of a private file.
pub fn record_private_file(path: String, content: &[u8]) {
    if content.len() <= MAX_TEXT_BYTES {
        lock(&PRIVATE_FILES).insert((path, String::from_utf8_lossy(content).into_owned()));
    }
}

pub(super) fn private_files() -> BTreeSet<String> {
    lock(&PRIVATE_FILES).iter().map(|(path, _)| path.clone()).collect()
}

/// Returns the names of the secret variables, each with true if a template has read it. Programs,
/// plugins and `ansible_env` read the environment unobserved, so the variables that are named like
/// credentials always count.
pub(super) fn secret_variables() -> BTreeSet<(String, bool)> {
    let read = read_variables();
    let public = setting_list("ENGINE_PUBLIC_ENVIRONMENT", "engine", "public_environment");
    let root = checkout::root();
    let secret_variables = std::env::vars_os().filter_map(|(name, value)| {
        let name = name.into_string().ok()?;
        let is_read = read.iter().any(|(other, _)| *other == name);
        let is_public = SESSION_VARIABLES.contains(&&*name)
            || public.contains(&name)
            // A plan records the path of its clone, and adapts it to other clones.
            || root.parent().is_some() && Path::new(&value).starts_with(&root);
        (!is_public && (is_read || is_credential_variable(&name))).then_some((name, is_read))
    });
    secret_variables.collect()
}

/// Returns true if a name of a value from outside the repository suggests a secret.
pub(super) fn has_secret_name(value: &OutsideValue) -> bool {
    is_credential_variable(&value.names.replace(['.', '-'], "_"))
}

/// Returns true for a text that is never secret. A reviewer must see whose key gets access.
pub(super) fn is_public(value: &OutsideValue) -> bool {
    let is_key = |line: &str| {
        let mut words = line.split(' ');
        words
            .next()
            .is_some_and(|kind| ["ssh-", "ecdsa-", "sk-"].iter().any(|it| kind.starts_with(it)))
            && words.next().is_some_and(|data| data.starts_with("AAAA"))
    };
    ["true", "false"].contains(&&*value.text.to_ascii_lowercase())
        || value.text.trim().lines().all(is_key)
}
