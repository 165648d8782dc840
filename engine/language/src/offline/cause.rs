//! Why a value is unknown.

use super::{checkout, recorder};
use crate::confinement::{Identity, describe_identities};
use crate::diagnostic::{Diagnostic, Kind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

/// The number of causes of one kind that a list names.
const MAX_LISTED: usize = 5;

/// The kind of thing that an evaluation lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CauseKind {
    /// A role that is not installed.
    Role,
    /// A collection that is not installed.
    Collection,
    /// A module that is not installed.
    Module,
    /// A file or value that no password decrypts.
    Vault,
    /// A file that git-crypt has encrypted.
    GitCrypt,
    /// A file that is kept out of the repository.
    PrivateFile,
    /// A file that an earlier `fetch` task writes.
    FetchedFile,
    /// A Python filter or test that is missing, or may not run.
    Plugin,
    /// A vars plugin, which an offline evaluation does not run.
    VarsPlugin,
    /// An inventory script or plugin that cannot be queried.
    Inventory,
    /// The variables with which somebody calls a role that is evaluated on its own.
    RoleCaller,
    /// Group membership that a dynamic inventory or a task decides.
    Groups,
    /// Facts and the results of tasks.
    Facts,
    /// A lookup that reads more than the project.
    Lookup,
    /// A variable without which a play cannot start.
    ExtraVariable,
    /// A file that may be used under a name that is unknown.
    DynamicName,
    /// An error in the project.
    Mistake,
}

impl CauseKind {
    /// Returns a plural noun phrase that introduces a list of such causes.
    pub fn heading(self) -> &'static str {
        match self {
            CauseKind::Role => "roles that are not installed",
            CauseKind::Collection => "collections that are not installed",
            CauseKind::Module => "modules that are not installed",
            CauseKind::Vault => "encrypted files",
            CauseKind::GitCrypt => "files that git-crypt has locked",
            CauseKind::PrivateFile => "files that are not in the repository",
            CauseKind::FetchedFile => "files that are fetched from hosts",
            CauseKind::Plugin => "Python plugins",
            CauseKind::VarsPlugin => "vars plugins",
            CauseKind::Inventory => "dynamic inventories",
            CauseKind::RoleCaller => "variables of a role's callers",
            CauseKind::Groups => "group memberships",
            CauseKind::Facts => "facts and task results",
            CauseKind::Lookup => "lookups that read outside the repository",
            CauseKind::ExtraVariable => "variables that a playbook needs to start",
            CauseKind::DynamicName => "file names that are computed at run time",
            CauseKind::Mistake => "files with errors",
        }
    }

    /// Returns the step that makes the values known, as an instruction.
    pub fn remedy(self) -> &'static str {
        match self {
            CauseKind::Role => "run `engine install`, or check out the submodules",
            CauseKind::Collection | CauseKind::Module => "run `engine install`",
            CauseKind::Vault => "pass `--vault-password-file`, but only on a trusted branch",
            CauseKind::GitCrypt => {
                "run `git-crypt unlock`, and use `engine plan` to see their effect"
            }
            CauseKind::PrivateFile => {
                "run `engine plan` on a machine that has them, or pass their variables with `-e @FILE`"
            }
            CauseKind::FetchedFile | CauseKind::Plugin | CauseKind::Lookup => "run `engine plan`",
            CauseKind::VarsPlugin => "pass their variables with `-e @FILE`",
            CauseKind::Inventory => {
                "pass a static copy with `-i`, or pass `--snapshot` to `engine diff`"
            }
            CauseKind::Groups | CauseKind::Facts | CauseKind::DynamicName => {
                "pass `--snapshot` to `engine diff`, or run `engine plan`"
            }
            CauseKind::ExtraVariable | CauseKind::RoleCaller => "pass them with `-e`",
            CauseKind::Mistake => "fix the errors, which `engine check` lists",
        }
    }
}

/// Something that an evaluation lacks. It is displayed as a noun phrase.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Cause {
    /// What is lacking.
    pub kind: CauseKind,
    /// Its name, or its path relative to the working directory.
    pub name: String,
}

impl Cause {
    /// Creates a cause without recording it.
    pub fn new(kind: CauseKind, name: impl Into<String>) -> Cause {
        Cause { kind, name: name.into() }
    }

    /// Returns the cause of the facts that no snapshot records.
    pub fn facts() -> Cause {
        Cause::new(CauseKind::Facts, "facts")
    }

    /// Creates a cause that is named after a file.
    pub fn of_file(kind: CauseKind, path: &Path) -> Cause {
        Cause::new(kind, checkout::display_path(path).display().to_string())
    }

    /// Returns the recorded cause of an unknown value.
    pub fn of_identity(identity: &Identity) -> Option<Cause> {
        identity.causes().keys().find_map(|digest| recorder::cause_of(digest))
    }

    /// Classifies an error that keeps a part of `file` from loading. If the project is at fault,
    /// records the mistake.
    pub fn of_error(error: &Diagnostic, file: &Path) -> Cause {
        let cause = match error.kind {
            Kind::Unknown => Cause::of_identity(&Identity::of_label(&error.summary))
                .unwrap_or_else(|| {
                    Cause::new(CauseKind::DynamicName, describe_identities(&error.summary))
                }),
            // No host is known yet, so this is how a playbook requires `-e`.
            Kind::Undefined => Cause::of_file(CauseKind::ExtraVariable, file),
            _ => {
                recorder::record_mistake(error.clone());
                Cause::of_file(CauseKind::Mistake, file)
            }
        };
        cause.record();
        cause
    }

    /// Records the cause, and returns the identity of a value that depends on nothing else. The
    /// cause's displayed form is a label with the same identity.
    pub fn record(&self) -> Identity {
        self.record_with(self.to_string().as_bytes())
    }

    /// Records the cause, and returns an identity that changes with `content`, such as a ciphertext.
    pub fn record_with(&self, content: &[u8]) -> Identity {
        let identity = Identity::of_input(&self.to_string(), content);
        self.record_for(identity.digest());
        identity
    }

    /// Records this as the cause of the unknown input with this digest.
    pub fn record_for(&self, digest: &str) {
        recorder::record_cause(digest, self);
    }

    /// Records the cause, and returns the label for an unknown value.
    pub fn label(&self) -> String {
        self.record();
        self.to_string()
    }

    /// Returns each kind of these causes with a short list of their names.
    pub fn list_by_kind(causes: &BTreeSet<Cause>) -> Vec<(CauseKind, String)> {
        let causes: Vec<&Cause> = causes.iter().collect();
        let list = |group: &[&Cause]| {
            let mut names: Vec<String> =
                group.iter().take(MAX_LISTED).map(|cause| cause.name.clone()).collect();
            names.extend(
                (group.len() > MAX_LISTED)
                    .then(|| format!("and {} more", group.len() - MAX_LISTED)),
            );
            (group[0].kind, names.join(", "))
        };
        causes.chunk_by(|left, right| left.kind == right.kind).map(list).collect()
    }

    /// Returns true for a role whose variables conventionally have names such as `variable`:
    /// `nginx_port` for `acme.nginx`.
    pub fn is_role_of(&self, variable: &str) -> bool {
        self.role_prefix().is_some_and(|prefix| {
            variable
                .strip_prefix(&prefix)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('_'))
        })
    }

    /// For a role, returns the word with which its variables conventionally start.
    pub fn role_prefix(&self) -> Option<String> {
        let role = self
            .name
            .rsplit(['.', '/'])
            .next()
            .filter(|_| self.kind == CauseKind::Role)?
            .replace('-', "_");
        Some(role.trim_start_matches("ansible_").trim_start_matches("role_").to_owned())
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match self.kind {
            CauseKind::Role => write!(f, "the missing role {name}"),
            CauseKind::Collection => write!(f, "the missing collection {name}"),
            CauseKind::Module => write!(f, "the missing module {name}"),
            CauseKind::Vault => write!(f, "the encrypted file {name}"),
            CauseKind::GitCrypt => write!(f, "the git-crypt file {name}"),
            CauseKind::PrivateFile => write!(f, "the private file {name}"),
            CauseKind::FetchedFile => write!(f, "the fetched file {name}"),
            CauseKind::Plugin => write!(f, "the plugin `{name}`"),
            CauseKind::VarsPlugin => write!(f, "the vars plugin {name}"),
            CauseKind::Inventory => write!(f, "the dynamic inventory {name}"),
            CauseKind::RoleCaller => write!(f, "the variables of the role's caller"),
            CauseKind::Groups => write!(f, "the groups that {name} assigns"),
            CauseKind::Facts => write!(f, "{name}"),
            CauseKind::Lookup => write!(f, "the lookup `{name}`"),
            CauseKind::ExtraVariable => write!(f, "a variable that {name} needs"),
            CauseKind::DynamicName => write!(f, "a file name that is computed at run time"),
            CauseKind::Mistake => write!(f, "an error in {name}"),
        }
    }
}
