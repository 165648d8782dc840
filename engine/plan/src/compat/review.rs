//! A task's review in the released form of requests.

use crate::compare::TaskReview;
use protocol::change::Action;
use protocol::messages::ReviewedPackages;
use protocol::model::kind::Kind;
use protocol::model::planned::{Attribute, PlannedValue, ResourceChange};
use protocol::review::{ReviewedChange, ReviewedField};

impl TaskReview {
    /// Returns the changes that the agent can check by itself. For a loop item, `subject` selects
    /// those that it is likely to need.
    pub fn changes_for_agent(&self, subject: Option<&str>) -> Vec<ReviewedChange> {
        let exact = |value: &PlannedValue| value.fingerprint().map(|hash| hash.exact.clone());
        let field = |Attribute { name, before, after, .. }: &Attribute| {
            ReviewedField::new(name.clone(), exact(before), exact(after))
        };
        let reviewed = |change: &ResourceChange| {
            let is_certain = !change.is_unknown_before() || change.action == Action::Delete;
            ReviewedChange::new(
                is_certain.then_some(change.action),
                change.resource.kind_name().to_owned(),
                change.resource.name.clone(),
                change.attributes.iter().map(field).collect(),
            )
        };
        self.permit().excerpt(subject).changes().map(reviewed).collect()
    }

    /// Returns the reviewed packages. `come` lists installs and updates, `go` lists removals, and
    /// `open` is true if the dependencies are unknown.
    pub fn packages(&self) -> ReviewedPackages {
        let version = |change: &ResourceChange| {
            change.attribute("version")?.after.as_str().map(str::to_owned)
        };
        let packages = self.permit().changes().filter(|change| {
            change.resource.kind() == Kind::Package && change.name_pattern.is_none()
        });
        let (installs, removals): (Vec<_>, Vec<_>) =
            packages.partition(|change| change.installs_package());
        ReviewedPackages {
            come: installs.iter().map(|c| (c.resource.name.clone(), version(c))).collect(),
            go: removals.iter().map(|change| change.resource.name.clone()).collect(),
            open: self.permit().changes().any(ResourceChange::has_open_version),
        }
    }
}
