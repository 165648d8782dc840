//! A change as a plan knows it: completely, in part, or only by its fingerprints.

use super::partial::KnownPart;
use super::resource::ResourceId;
use super::text::Text;
use crate::change::Action;
use crate::kind::Kind;
use crate::value::Value;
use serde::{Deserialize, Serialize};

/// A keyed hash by which a value is compared without being stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// The hash of the value.
    pub exact: String,
    /// The hash of the value without the path of the repository's clone, if it contains that path.
    pub portable: Option<String>,
}

impl Fingerprint {
    /// Returns true if both are of the same value, apart from the path of the clone.
    pub fn matches(&self, other: &Fingerprint) -> bool {
        self.exact == other.exact || self.portable.is_some() && self.portable == other.portable
    }
}

/// What a plan knows about a value. A fingerprint is `None` in a plan that is never applied.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum PlannedValue {
    /// The value is known.
    Known {
        /// The value. Null if only a diff shows it, or if only its fingerprint is needed.
        value: Value,
        /// The fingerprint of the value.
        fingerprint: Option<Fingerprint>,
    },
    /// The value is known, but all or some of it is hidden.
    Secret {
        /// The part that is not hidden.
        shown: Text,
        /// The fingerprint of the whole value.
        fingerprint: Option<Fingerprint>,
    },
    /// The value is known only after apply.
    Unknown {
        /// What the value depends on. A saved plan does not record this.
        cause: Option<String>,
    },
    /// A text that is known in part.
    Partial {
        /// That part.
        known: KnownPart,
        /// The fingerprint of that part.
        fingerprint: Option<Fingerprint>,
    },
    /// This version of a package or a newer one, because the apply updates the package lists first.
    MinimumVersion(String),
}

impl PlannedValue {
    /// Returns the fingerprint, if the value has one.
    pub fn fingerprint(&self) -> Option<&Fingerprint> {
        match self {
            PlannedValue::Known { fingerprint, .. }
            | PlannedValue::Secret { fingerprint, .. }
            | PlannedValue::Partial { fingerprint, .. } => fingerprint.as_ref(),
            PlannedValue::Unknown { .. } | PlannedValue::MinimumVersion(_) => None,
        }
    }

    /// Returns true if nothing about the value is left to the apply.
    pub fn is_complete(&self) -> bool {
        matches!(self, PlannedValue::Known { .. } | PlannedValue::Secret { .. })
    }

    /// Returns the value if it is a known string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            PlannedValue::Known { value, .. } => value.as_str(),
            _ => None,
        }
    }
}

/// The old and new values of one attribute.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Attribute {
    /// The attribute's name.
    pub name: String,
    /// The value on the host.
    pub before: PlannedValue,
    /// The declared value.
    pub after: PlannedValue,
    /// The unified diff of a multi-line value, with secrets redacted.
    pub diff: Option<String>,
}

impl Attribute {
    /// Returns true if the old value may change by itself, so that it is no precondition.
    pub fn has_passing_old_value(&self, kind: Kind) -> bool {
        kind.is_passing(&self.name, self.before.as_str())
    }
}

/// A change to one resource. The same type holds a reviewed change and the actual change that is
/// checked against it, because a new plan may still have unknown values.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ResourceChange {
    /// The action.
    pub action: Action,
    /// The resource, under the name that is displayed.
    pub resource: ResourceId,
    /// The name with its gaps, if a part of it is unknown or secret.
    pub name_pattern: Option<Text>,
    /// The attributes that differ.
    pub attributes: Vec<Attribute>,
    /// How much of the resource's state the plan could determine.
    pub certainty: Certainty,
}

/// How much a plan knows about a resource before a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Certainty {
    /// The plan has read the state before the change.
    Observed,
    /// An earlier task may create or change the resource, or may make this change unnecessary.
    UnknownBefore,
    /// The task does not report the change, so the plan has only the resource's name.
    Unreported,
}

impl ResourceChange {
    /// Creates a change without attributes.
    pub fn new(action: Action, resource: ResourceId, certainty: Certainty) -> ResourceChange {
        ResourceChange { action, resource, name_pattern: None, attributes: Vec::new(), certainty }
    }

    /// Returns the attribute with this name.
    pub fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }

    /// Returns true if the plan did not know the state before the change.
    pub fn is_unknown_before(&self) -> bool {
        self.certainty == Certainty::UnknownBefore
    }

    /// Returns true if the change may become unnecessary by itself, because all its old values are
    /// times or passing states.
    pub fn starts_from_passing_state(&self) -> bool {
        let is_passing = |old: &Attribute| old.has_passing_old_value(self.resource.kind());
        !self.attributes.is_empty() && self.attributes.iter().all(is_passing)
    }

    /// Returns true for an update of package lists. Whether one is due depends on the time, so a plan
    /// need not list it.
    pub fn is_refresh(&self) -> bool {
        self.resource.kind() == Kind::PackageLists
    }

    /// Returns true for any package change other than a removal.
    pub fn installs_package(&self) -> bool {
        self.resource.kind() == Kind::Package && self.action != Action::Delete
    }

    /// Returns true for a package whose version, and therefore whose dependencies, are known only
    /// after apply.
    pub fn has_open_version(&self) -> bool {
        let is_open = |version: &Attribute| !version.after.is_complete();
        self.installs_package() && self.attribute("version").is_some_and(is_open)
    }
}
