//! What a diff reports besides the changes to resources: what it evaluated, what became of each
//! changed file, the mistakes in the project, and the changes to how tasks run.

use indexmap::{IndexMap, IndexSet};
use serde::{Deserialize, Serialize};

/// The kind of the resource that stands for a role that is not installed.
pub const MISSING_ROLE_KIND: &str = "role";

/// The field with the diff of a template's source, for content that cannot be rendered.
pub const TEMPLATE_FIELD: &str = "template source";

/// The reason of a changed file that belongs to no Ansible content, such as a README.
pub const UNRELATED_FILE: &str = "not part of any playbook";

/// The `review` field of a diff. Paths are relative to the repository unless stated otherwise.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Review {
    /// What the diff chose to evaluate. Empty if the command line decided that.
    pub scopes: Vec<Scope>,
    /// Every file that differs between the revisions.
    pub files: Vec<ChangedFile>,
    /// The mistakes that the base revision does not have.
    pub new_problems: Vec<Problem>,
    /// The mistakes that both revisions have.
    pub old_problems: Vec<Problem>,
    /// The hosts that were added to an inventory, removed from it, or moved between its groups.
    pub hosts: Vec<HostChange>,
    /// The changes to how tasks run.
    pub settings: Vec<SettingChange>,
    /// The changed variables whose effects the changes to resources may not show.
    pub variables: Vec<VariableChange>,
    /// The commands that only the base revision runs.
    pub removed_commands: Vec<Entry>,
    /// The resources that only the base revision declares, under a condition that is unknown.
    pub conditional_removals: Vec<Entry>,
    /// In the report of a CI job: what the change affects, but the deployment leaves out.
    #[serde(skip)]
    pub undeployed: Vec<Entry>,
    /// Why changes are unknown.
    pub causes: Vec<UnknownCause>,
}

impl Review {
    /// Returns the files that may have effects which the diff does not show.
    pub fn unevaluated_files(&self) -> impl Iterator<Item = &ChangedFile> {
        self.files.iter().filter(|file| file.is_incomplete())
    }

    /// Returns true if no Ansible content has changed.
    pub fn is_unrelated(&self) -> bool {
        self.files.iter().all(|file| file.reason.as_deref() == Some(UNRELATED_FILE))
    }
}

/// Playbooks that were evaluated with one inventory.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Scope {
    /// The project directory, to which the other paths are relative.
    pub directory: String,
    /// The inventory sources.
    pub inventory: Vec<String>,
    /// The playbooks that the changed files may affect.
    pub playbooks: Vec<String>,
    /// The number of playbooks in the project.
    pub playbook_count: usize,
    /// The number of the diff's plays that belong to it. They follow those of the previous scope.
    pub play_count: usize,
}

/// A file that has been added, changed or removed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ChangedFile {
    /// The file's path.
    pub path: String,
    /// What the diff found.
    pub status: FileStatus,
    /// The resources and settings that it changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<String>,
    /// Why it has this status. For a file with effects: why it may have more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl ChangedFile {
    /// Returns true if the file may have effects that the diff does not show.
    pub fn is_incomplete(&self) -> bool {
        self.status != FileStatus::NoEffects && self.reason.is_some()
    }
}

/// What a diff found for a changed file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileStatus {
    /// It changes resources or settings.
    HasEffects,
    /// It changes nothing.
    NoEffects,
    /// Its effects are unknown.
    NotEvaluated,
}

/// A mistake in the project.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Problem {
    /// What is wrong.
    pub summary: String,
    /// `file:line`, or empty.
    pub place: String,
    /// The text of that line, or empty.
    pub source_line: String,
    /// How to fix it.
    pub hints: Vec<String>,
}

/// Hosts whose place in an inventory has changed in the same way.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct HostChange {
    /// What has happened to them.
    pub kind: HostChangeKind,
    /// The hosts.
    pub hosts: Vec<String>,
    /// The inventory's sources.
    pub inventory: String,
    /// The groups that they are in only in the new revision.
    pub joined_groups: Vec<String>,
    /// The groups that they are in only in the base revision.
    pub left_groups: Vec<String>,
}

/// How a host's place in an inventory has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HostChangeKind {
    /// Only the new revision has it.
    Added,
    /// Only the base revision has it.
    Removed,
    /// It is in other groups.
    Regrouped,
}

impl HostChangeKind {
    /// Returns the word that follows the host's name in a report.
    pub fn participle(self) -> &'static str {
        match self {
            HostChangeKind::Added => "added",
            HostChangeKind::Removed => "removed",
            HostChangeKind::Regrouped => "regrouped",
        }
    }
}

/// A keyword, connection variable or rule that has changed in the same way on some hosts.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SettingChange {
    /// Its name, such as `serial`.
    pub name: String,
    /// `None` if it was not set.
    pub before: Option<String>,
    /// `None` if it is no longer set.
    pub after: Option<String>,
    /// The plays or tasks that it applies to. Empty for a host's setting.
    pub subjects: Vec<String>,
    /// The hosts.
    pub hosts: Vec<String>,
}

/// The missing inputs that one step would provide.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UnknownCause {
    /// A noun phrase for each input.
    pub inputs: Vec<String>,
    /// The playbooks that need the inputs, if those are roles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub playbooks: Vec<String>,
    /// The step.
    pub remedy: String,
}

/// A variable whose definition has changed in the same way on some hosts.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VariableChange {
    /// Its name.
    pub name: String,
    /// The old definition as it is written, or `None` if there was none.
    pub before: Option<String>,
    /// The new definition.
    pub after: Option<String>,
    /// The hosts.
    pub hosts: Vec<String>,
}

/// A resource or command in one of a review's lists.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    /// Its kind and name, such as `command make install`.
    pub description: String,
    /// What limits the statement, such as the condition of its task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// The hosts.
    pub hosts: Vec<String>,
}

/// Joins the entries that differ only in their hosts.
pub fn merge_entries(entries: impl IntoIterator<Item = Entry>) -> Vec<Entry> {
    let mut merged: IndexMap<_, IndexSet<String>> = IndexMap::new();
    for Entry { description, condition, hosts } in entries {
        merged.entry((description, condition)).or_default().extend(hosts);
    }
    let entry = |((description, condition), hosts): (_, IndexSet<String>)| Entry {
        description,
        condition,
        hosts: Vec::from_iter(hosts),
    };
    merged.into_iter().map(entry).collect()
}
