//! The command line that a plan records.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The options that a plan was created with, excluding passwords.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanOptions {
    /// `-i`.
    pub inventory: Vec<String>,
    /// `-l`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
    /// Each `--target` value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub target: Vec<String>,
    /// Playbooks, in order.
    pub playbooks: Vec<PathBuf>,
    /// `-t`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// `--skip-tags`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skip_tags: Vec<String>,
    /// `--start-at-task`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_at_task: Option<String>,
    /// `--force-handlers`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub force_handlers: bool,
    /// `--sensitive`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sensitive: Vec<String>,
    /// Each `-e` value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub extra_vars: Vec<ExtraVarsSource>,
    /// `--project`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// `--prune`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub prune: bool,
    /// `--prune-max`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prune_max: Option<usize>,
    /// `--prune-packages`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub prune_packages: bool,
    /// `-u`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// `-b`.
    #[serde(rename = "become", skip_serializing_if = "std::ops::Not::not")]
    pub becomes: bool,
    /// `--become-user`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub become_user: Option<String>,
    /// `--become-method`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub become_method: Option<String>,
    /// `-c`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The root directory of the clone in which the plan was created. Plans from version 0.1.0 have
    /// none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root: Option<String>,
    /// The working directory within the clone, if it is not the root. Paths are relative to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<PathBuf>,
}

/// Extra variables. A file is stored by name. Inline values are stored as a fingerprint, because
/// they may be secret.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ExtraVarsSource {
    /// `@FILE`.
    File {
        /// The option as given.
        file: String,
    },
    /// Variables given inline on the command line.
    Sealed {
        /// The variables' names.
        names: Vec<String>,
        /// The fingerprint of the option.
        seal: String,
    },
}
