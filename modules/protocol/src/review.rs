//! The changes that a user has reviewed for a task, as sent with its request.

use crate::change::Action;
use crate::messages::Request;
use crate::protection::Protection;
use crate::value::Value;
use serde::{Deserialize, Serialize};

/// The name that an agent requests in place of a digest to have the controller approve the changes
/// that it has just sent. The response is a single chunk: [`APPROVED`], or anything else for a
/// refusal.
pub const APPROVAL_REQUEST: &str = "approval";
/// The controller's response if it approves.
pub const APPROVED: &[u8] = b"approved";

/// The reserved argument that carries a [`Review`]. `Request` is a released struct and cannot get
/// another field.
pub const REVIEW_ARGUMENT: &str = "_review";

/// The reserved argument with which a resumed run reports that an earlier step has changed
/// something. The results of probes that the interrupted run had sent ahead are outdated then.
pub const OUTDATED_PROBES_ARGUMENT: &str = "_outdated_probes";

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

    /// Returns true if a request is a probe.
    pub fn is_probe(request: &Request) -> bool {
        request.args.get(REVIEW_ARGUMENT).and_then(|review| review.get("is_read_only"))
            == Some(&Value::Bool(true))
    }

    /// Restricts a request to the reviewed changes.
    pub fn attach_to(&self, request: &mut Request) {
        // Should this ever fail, the agent reads null as a review that permits nothing.
        let json = serde_json::to_value(self).unwrap_or_default();
        request.args.insert(REVIEW_ARGUMENT.into(), Value::from_json(&json));
    }

    /// Removes the review from a request. Returns `None` if the request is unrestricted.
    pub fn take_from(request: &mut Request) -> Option<Review> {
        let value = request.args.shift_remove(REVIEW_ARGUMENT)?;
        // An unreadable review permits nothing.
        Some(serde_json::from_value(value.to_json()).unwrap_or_default())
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
