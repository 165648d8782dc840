//! The values that a run has read, and that reports must not publish.

use host::ledger::{SESSION_VARIABLES, is_credential_variable};
use language::configuration::setting_list;
use language::environment::read_variables;
use language::files::{checkout, inputs};
use language::locks::lock;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::Mutex;

/// A larger file is data, and not a setting or a project's source.
const MAX_FILE_BYTES: usize = 1 << 20;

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
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Variable(name) => write!(f, "env {name}"),
            Source::File(path) => write!(f, "from {path}"),
        }
    }
}

impl Source {
    /// Returns the current values. A file may have another one on each host.
    pub(super) fn values(&self) -> Vec<String> {
        match self {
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
    if content.len() <= MAX_FILE_BYTES {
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

/// Returns the texts of the project's files that the run has read.
pub(super) fn project_texts() -> impl Iterator<Item = String> {
    let is_small = |path: &Path| path.metadata().is_ok_and(|it| it.len() <= MAX_FILE_BYTES as u64);
    let paths = inputs::recorded_digests().into_keys().filter(move |path| is_small(path));
    // Skipping a file only hides more.
    paths.filter_map(|path| std::fs::read_to_string(path).ok())
}
