//! What a revision of a project declares for each host, and the comparison of two revisions.
//!
//! An offline run (see `apply/offline.rs`) evaluates every task without contacting its host, and
//! passes the declarations to a [`Collector`]. [`compare`] turns the output of two such runs into a
//! plan.

mod collector;
mod compare;
mod drift;
mod preflight;
mod snapshot;
mod spool;

pub(crate) use collector::FileContent;
pub use collector::{ChangedVariables, Collector};
pub(crate) use compare::{BECOME_USER, describe_unknown_inputs};
pub use compare::{Comparison, Effect, Effects, MissingRole, compare};
use language::confinement::{Identity, IdentityBuilder};
pub use preflight::Preflight;
use protocol::change::Action;
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
pub(crate) use snapshot::{RecordedResult, asks_for_version};
pub use snapshot::{Snapshot, SnapshotRecorder};
pub(crate) use spool::hash_of;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The kind of the resource that stands for a source of variables that cannot be read.
pub(crate) const UNREADABLE_VARIABLES_KIND: &str = "variables from";
/// The origin of an unknown fact in a diff. It is the end of the fact's label.
pub(crate) const UNRECORDED_FACT: &str = "a fact that no snapshot records";
/// The kind of the resource that stands for an include whose file or role is unknown.
pub(crate) const UNKNOWN_INCLUDE_KIND: &str = "include";

/// How a declaration relates to others for the same resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Category {
    /// Attributes of a resource. It makes no difference how they are divided among tasks.
    State,
    /// One of possibly several edits or rules, such as a line in a file.
    Rule,
    /// A command, which its command line identifies.
    Command,
    /// A read-only task, whose result an earlier change may make stale. It is not a change itself.
    Probe,
    /// An input whose effects cannot be evaluated, such as an encrypted file.
    Opaque,
    /// A task that declares no resource, and fails.
    Failure,
}

/// What one task, or one item of its loop, declares for one resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Declaration {
    pub(crate) category: Category,
    /// Matches the resource in both revisions, even if its name is secret. It is never shown.
    pub(crate) key: String,
    pub(crate) resource: ResourceId,
    /// True if the task affects only a part or an aspect of the resource.
    pub(crate) is_partial: bool,
    /// True if the resource's name or machine has an unknown part.
    pub(crate) has_unknown_name: bool,
    /// For a missing role, a digest of its inputs that are not among its attributes.
    #[serde(skip)]
    pub(crate) role_context: Option<String>,
    /// True if the task removes a part of the resource.
    pub(crate) removes_part: bool,
    /// True if the part is one of several entries, such as an SSH key beside others.
    pub(crate) is_entry: bool,
    /// The attributes that name the part.
    pub(crate) part_attributes: Vec<String>,
    /// The digests of the settings that the resource must be replaced to get.
    pub(crate) fixed_settings: Vec<String>,
    /// The name to show instead: the unit that an alias stands for, or a name with the expression of
    /// each unknown part.
    pub(crate) shown_name: Option<String>,
    /// What an apply does if the declaration is new.
    pub(crate) action: Action,
    /// Sorted by name.
    pub(crate) attributes: Vec<Attribute>,
    /// The sorted digests of the unknown conditions under which the declaration applies.
    pub(crate) conditions: Vec<String>,
    /// The descriptions of all unknown inputs, by digest.
    #[serde(rename = "causes")]
    pub(crate) unknown_inputs: BTreeMap<String, String>,
    /// Why the effect of any change to the declaration is unknown.
    pub(crate) unknown_reason: Option<String>,
    /// Why the task cannot be evaluated in full.
    pub(crate) error: Option<String>,
    /// True for a handler that every apply may trigger, for example because a command notifies it.
    pub(crate) is_recurring: bool,
    pub(crate) origin: Origin,
}

/// A declared attribute of a resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Attribute {
    pub(crate) name: String,
    /// The value, with placeholders for its secret and unknown parts.
    #[serde(rename = "shown")]
    pub(crate) display_value: Arc<str>,
    /// The same, but with the expression of each unknown part. It is shown, but never compared.
    pub(crate) with_expressions: Option<Arc<str>>,
    /// Identifies the value if `display_value` does not.
    pub(crate) digest: Option<String>,
    pub(crate) is_unknown: bool,
    /// The displayed items, if the value is a list.
    pub(crate) items: Vec<String>,
    /// True if no part of the value is known.
    pub(crate) is_wholly_unknown: bool,
    /// True if reports omit the value, for example because of `diff: false`.
    pub(crate) is_withheld: bool,
}

impl Attribute {
    fn has_same_value(&self, other: &Attribute) -> bool {
        if self.digest.is_none() && other.digest.is_none() {
            return self.display_value == other.display_value;
        }
        // `no_log` may hide the value in only one revision.
        let digest = |attribute: &Attribute| {
            let text_digest =
                || Identity::of_input("", attribute.display_value.as_bytes()).digest().to_owned();
            attribute.digest.clone().unwrap_or_else(text_digest)
        };
        digest(self) == digest(other)
    }
}

/// The value of a keyword or variable that decides how tasks run.
#[derive(Debug, Clone, Hash, Serialize, Deserialize)]
pub(crate) struct Setting {
    pub(crate) shown: String,
    pub(crate) digest: String,
}

/// Settings by name.
pub(crate) type Settings = BTreeMap<String, Setting>;

/// Where a declaration comes from. This is not part of its identity, so tasks can be renamed and moved.
#[derive(Debug, Clone, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// The index among the run's plays.
    pub(crate) play: usize,
    pub(crate) task: String,
    pub(crate) role: Option<String>,
    pub(crate) module: String,
    /// `file:line`.
    pub(crate) place: String,
    /// The number of the play's handler that the task is, or is included by.
    pub(crate) handler: Option<usize>,
    /// The numbers of the play's handlers that the task notifies.
    pub(crate) notifies: Vec<usize>,
    /// The file that contains the play.
    pub(crate) playbook: String,
    /// The template or file that the task copies.
    pub(crate) source: Option<String>,
    /// The notified names that only a missing role can have.
    pub(crate) missing_handlers: Vec<String>,
    /// The locations of the tasks of which one must report a change, if nothing else is unknown.
    pub(crate) triggers: Vec<String>,
    /// The argument because of which the task leaves an existing result alone.
    pub(crate) creation_only_by: Option<String>,
    /// A hash of the task's arguments as they are written.
    pub(crate) text_hash: u64,
    /// A hash of its template's source, if the result has unknown parts.
    pub(crate) template_hash: u64,
    /// The task's conditions as they are written, if they may be shown.
    pub(crate) when: Option<String>,
    /// The parts of the task that could not be evaluated, as they are written.
    pub(crate) text: BTreeMap<String, String>,
    /// The [`ChangedVariables::dependents`] that the task or its template names, and the paths of
    /// the files that it may use besides `source`.
    pub(crate) variables: Vec<String>,
    /// True for `no_log` and `diff: false`.
    pub(crate) is_hidden: bool,
    pub(crate) task_settings: Settings,
    pub(crate) play_settings: Settings,
}

impl Declaration {
    /// Creates a declaration without attributes, whose kind is also its key.
    pub(crate) fn new(category: Category, kind: &str, name: String) -> Declaration {
        Declaration {
            category,
            key: kind.to_owned(),
            resource: ResourceId::named(kind, name),
            is_partial: false,
            is_entry: false,
            has_unknown_name: false,
            role_context: None,
            removes_part: false,
            part_attributes: Vec::new(),
            fixed_settings: Vec::new(),
            shown_name: None,
            action: if category == Category::Command { Action::Run } else { Action::Update },
            attributes: Vec::new(),
            conditions: Vec::new(),
            unknown_inputs: BTreeMap::new(),
            unknown_reason: None,
            error: None,
            is_recurring: false,
            origin: Origin::default(),
        }
    }

    /// Creates the declaration of an input whose effects cannot be evaluated, and of which only a
    /// change of `identity` can be detected.
    pub(crate) fn opaque(
        kind: &str,
        name: String,
        identity: &Identity,
        reason: &str,
    ) -> Declaration {
        Declaration {
            conditions: vec![identity.digest().to_owned()],
            unknown_reason: Some(reason.to_owned()),
            ..Declaration::new(Category::Opaque, kind, name)
        }
    }

    /// Returns the resource as a report names it.
    pub(crate) fn shown_resource(&self) -> ResourceId {
        let mut resource = self.resource.clone();
        if let Some(name) = self.shown_name.as_ref().filter(|_| self.has_unknown_name) {
            resource.name.clone_from(name);
        }
        resource
    }

    /// Returns a digest of everything in the declaration that affects a host.
    pub(crate) fn identity(&self) -> Identity {
        let mut builder = IdentityBuilder::default();
        builder.add_text(&self.key);
        builder.add_bytes(&[
            self.category as u8,
            self.action as u8,
            u8::from(self.error.is_some()),
        ]);
        builder.add_text(&self.conditions.concat());
        for Attribute { name, display_value, digest, .. } in &self.attributes {
            builder.add_text(name);
            builder.add_bytes(&[u8::from(digest.is_some())]);
            builder.add_text(digest.as_deref().unwrap_or(display_value));
        }
        builder.finish()
    }
}
