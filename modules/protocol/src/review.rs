//! The changes that a user has reviewed for a task, as sent with its request.

use crate::change::Action;
use crate::protection::Protection;
use serde::{Deserialize, Serialize};

pub use crate::compat::wire::review_names::*;

/// The changes that a request may make without consulting the controller.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Review {
    /// The key of the fingerprints.
    pub key: String,
    /// The changes, sorted by name.
    pub changes: Vec<ReviewedChange>,
    /// True for a probe: a request that is sent before its turn. The agent refuses it instead of
    /// changing anything.
    #[serde(default)]
    pub is_read_only: bool,
    /// True if there is no plan, so that every change is permitted that `protection` allows.
    #[serde(default)]
    #[serde(rename = "is_open")]
    pub allows_unreviewed: bool,
    /// What the request must not destroy, even if `changes` lists it.
    #[serde(default, skip_serializing_if = "Protection::is_empty")]
    pub protection: Protection,
}

/// A reviewed change to one resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReviewedChange {
    /// `None` if the plan could not determine whether the resource would exist by then.
    pub action: Option<Action>,
    /// The kind of resource.
    pub kind: String,
    /// The resource's name.
    pub name: String,
    /// The attributes that may change.
    pub fields: Vec<ReviewedField>,
}

/// A reviewed change to one attribute.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReviewedField {
    /// The attribute's name.
    pub name: String,
    /// The fingerprint of the old value, or `None` for any value.
    pub before: Option<String>,
    /// The fingerprint of the new value, or `None` for any value.
    pub after: Option<String>,
}

impl Review {
    /// Creates a review of these changes, whose fingerprints were made with `key`.
    pub fn new(key: String, mut changes: Vec<ReviewedChange>) -> Review {
        changes.sort_by(|a, b| a.name.cmp(&b.name));
        Review { key, changes, ..Review::default() }
    }

    /// Creates a review that permits any change, for a request without a reviewed plan.
    pub fn allow_all() -> Review {
        Review { allows_unreviewed: true, ..Review::default() }
    }

    /// Creates the review of a probe, which may change nothing.
    pub fn read_only() -> Review {
        Review { is_read_only: true, ..Review::default() }
    }

    /// Returns the reviewed changes to the resources with this name.
    pub fn changes_for<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a ReviewedChange> {
        let first = self.changes.partition_point(|change| change.name.as_str() < name);
        self.changes[first..].iter().take_while(move |change| change.name == name)
    }
}

impl ReviewedChange {
    /// Creates a reviewed change.
    pub fn new(
        action: Option<Action>,
        kind: String,
        name: String,
        fields: Vec<ReviewedField>,
    ) -> ReviewedChange {
        ReviewedChange { action, kind, name, fields }
    }
}

impl ReviewedField {
    /// Creates a reviewed attribute from its fingerprints.
    pub fn new(name: String, before: Option<String>, after: Option<String>) -> ReviewedField {
        ReviewedField { name, before, after }
    }
}
