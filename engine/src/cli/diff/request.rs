//! What the process that evaluates a revision receives from its parent, and returns to it.

use super::survey::{Discovery, SurveyRequest, Target};
use crate::cli::setup::options::InventorySearch;
use crate::cli::setup::options::{
    ConnectionOptions, InventoryOptions, PlaybookOptions, VaultOptions,
};
use indexmap::IndexMap;
use language::offline::Findings;
use language::vault::VaultPassword;
use protocol::protection::Protection;
use run::declarations::ChangedVariables;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// The options with which both revisions are evaluated. It is sent on standard input, because it may
/// contain passwords.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::cli) struct EvaluationRequest {
    pub(super) inventory: Vec<String>,
    pub(super) limit: Option<String>,
    pub(super) playbooks: Vec<PathBuf>,
    pub(super) extra_vars: Vec<String>,
    pub(super) tags: Vec<String>,
    skip_tags: Vec<String>,
    start_at_task: Option<String>,
    sensitive: Vec<String>,
    user: Option<String>,
    becomes: bool,
    become_user: Option<String>,
    connection: Option<String>,
    /// The vault IDs and passwords.
    passwords: Vec<(String, Vec<u8>)>,
    pub(super) snapshot: Option<PathBuf>,
    /// The only files and directories that the process may read.
    pub(super) readable: Vec<PathBuf>,
    /// True if the revisions may be evaluated on a system without a sandbox.
    pub(super) is_trusted: bool,
    /// The groups that a dynamic inventory may have hosts in.
    pub(super) group_names: Vec<String>,
    /// The collections that came with an installation of Ansible.
    pub(super) bundled_collections: Vec<PathBuf>,
    /// The roots of the real work tree and of its copy.
    pub(super) checkout: (PathBuf, PathBuf),
    pub(super) discovery: Discovery,
    pub(super) changed_variables: ChangedVariables,
    /// True if the playbooks get the variable files of the project directory.
    pub(super) assumes_variables: bool,
    /// If not empty, each playbook is evaluated in a run of its own.
    pub(super) targets: Vec<Target>,
    /// True if the revision has none of the playbooks, so that only its hosts and groups are wanted.
    pub(super) reads_only_inventory: bool,
    /// In a repository of roles: their directories, by the names under which they are used.
    pub(super) own_roles: BTreeMap<String, PathBuf>,
    /// See [`Scope::idle_roles`](super::survey::Scope::idle_roles).
    pub(super) idle_roles: BTreeSet<PathBuf>,
    /// The facts to assume for every host.
    pub(super) typical_facts: Option<serde_json::Value>,
    /// If set, the process surveys both revisions instead of evaluating one.
    pub(super) survey: Option<SurveyRequest>,
}

impl EvaluationRequest {
    /// Creates a request from the options that affect what a project declares.
    pub(in crate::cli) fn new(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        secrets: &[VaultPassword],
    ) -> EvaluationRequest {
        EvaluationRequest {
            inventory: hosts.inventory.clone(),
            limit: hosts.limit.clone(),
            playbooks: playbook.playbooks.clone(),
            extra_vars: playbook.extra_vars.clone(),
            tags: playbook.tags.clone(),
            skip_tags: playbook.skip_tags.clone(),
            start_at_task: playbook.start_at_task.clone(),
            sensitive: playbook.sensitive.clone(),
            user: connection.user.clone(),
            becomes: connection.becomes,
            become_user: connection.become_user.clone(),
            connection: connection.connection.clone(),
            passwords: secrets
                .iter()
                .map(|secret| (secret.id.clone(), secret.password.clone()))
                .collect(),
            snapshot: None,
            readable: Vec::new(),
            is_trusted: false,
            group_names: Vec::new(),
            bundled_collections: language::collections::bundled::bundled_collection_paths(),
            checkout: Default::default(),
            discovery: Discovery::Never,
            changed_variables: ChangedVariables::default(),
            assumes_variables: false,
            targets: Vec::new(),
            reads_only_inventory: false,
            own_roles: BTreeMap::new(),
            idle_roles: BTreeSet::new(),
            typical_facts: None,
            survey: None,
        }
    }

    pub(super) fn into_options(self) -> (InventoryOptions, PlaybookOptions, ConnectionOptions) {
        let secrets = self.passwords.into_iter().map(|(id, password)| VaultPassword {
            id,
            password,
            source: None,
        });
        let vault = VaultOptions { received: Some(secrets.collect()), ..VaultOptions::default() };
        let hosts = InventoryOptions {
            search: InventorySearch::Off,
            inventory: self.inventory,
            limit: self.limit,
            vault,
            ..InventoryOptions::default()
        };
        let playbook = PlaybookOptions {
            playbooks: self.playbooks,
            extra_vars: self.extra_vars,
            tags: self.tags,
            skip_tags: self.skip_tags,
            start_at_task: self.start_at_task,
            sensitive: self.sensitive,
            ..PlaybookOptions::default()
        };
        let connection = ConnectionOptions {
            user: self.user,
            becomes: self.becomes,
            become_user: self.become_user,
            connection: self.connection,
            ..ConnectionOptions::default()
        };
        (hosts, playbook, connection)
    }
}

/// What reports and rules need to know about a revision. It follows the declarations.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct ProjectSummary {
    pub(super) sources: Vec<String>,
    pub(super) playbooks: Vec<PathBuf>,
    /// The hosts, without placeholders. `None` if the inventory was not read.
    pub(super) hosts: Option<Vec<String>>,
    /// The placeholders for the hosts of sources that cannot be read.
    pub(super) placeholders: Vec<String>,
    /// In a repository of roles: the OS family of each made-up host.
    pub(super) role_platforms: BTreeMap<String, String>,
    /// The hosts of each group except `all`.
    pub(super) groups: IndexMap<String, Vec<String>>,
    /// What is protected on each host, or why that cannot be read.
    pub(super) protections: IndexMap<String, Result<Protection, String>>,
    pub(super) findings: Findings,
    /// The playbooks whose run has ended with an error.
    pub(super) stopped: Vec<PathBuf>,
    /// True if a play has started on any host.
    pub(super) has_plays: bool,
}

impl ProjectSummary {
    /// Returns true if there are mistakes, and nothing has been evaluated.
    pub(super) fn is_unusable(&self) -> bool {
        !self.has_plays && !self.playbooks.is_empty() && !self.findings.mistakes.is_empty()
    }
}
