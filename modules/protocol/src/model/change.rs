//! What a [`Change`] that a module reports means for a run.

use super::format1::{is_described_edit, may_be_same_text};
use crate::change::{Action, Change, Field, ResourcePattern};
use crate::kind::ARGUMENTS_FIELD;
use crate::kind::Kind;
use crate::value::Value;
use std::path::Path;

impl Change {
    /// Returns the kind of the resource.
    pub fn resource_kind(&self) -> Kind {
        Kind::of_change(self.action, &self.kind, self.fields.iter().map(|field| &*field.name))
    }

    /// Returns true if a planned change is certain to happen; false if an earlier task
    /// (`brought_by`) may have made it already, or only parts of the content are known.
    pub fn is_certain(&self) -> bool {
        let is_whole_content = |field: &Field| {
            field.name == "content"
                && field.partial.is_none()
                && matches!(field.after.disclosed(), Value::Str(text) if !text.is_empty())
        };
        match &self.brought_by {
            Some(_) => !self.is_persistent() || self.fields.iter().any(is_whole_content),
            None => {
                !self.fields.iter().all(|field| field.partial.is_some()) || self.fields.is_empty()
            }
        }
    }

    /// Returns true if the plan only describes in words an edit of a file whose content it does not
    /// know, so the edit may match nothing.
    pub(crate) fn edit_may_match_nothing(&self) -> bool {
        self.brought_by.is_none()
            && !self.fields.is_empty()
            && self.fields.iter().all(is_described_edit)
    }

    /// Returns true if the host may be in the planned state already, so that no handler may run.
    pub fn may_change_nothing(&self) -> bool {
        let may_be_same = |field: &Field| {
            let texts = field.before.reveal().as_str().zip(field.after.reveal().as_str());
            field.partial == Some(crate::change::PartialContent::Gaps)
                && texts.is_some_and(|(before, after)| may_be_same_text(before, after))
        };
        self.edit_may_match_nothing()
            || self.action == Action::Delete && self.brought_by.is_some()
            || self.action == Action::Update
                && !self.fields.is_empty()
                && self.fields.iter().all(may_be_same)
    }

    /// Returns true if the change alters lasting state; false for mere events: a restart, reload,
    /// remount, command or package list update.
    pub fn is_persistent(&self) -> bool {
        let is_transient =
            |value: &Value| matches!(value.as_str(), Some("restarted" | "reloaded" | "remounted"));
        !self.may_be_no_op()
            && !self.fields.iter().any(|field| field.name == "state" && is_transient(&field.after))
    }

    /// Returns true if the change starts a service or container, which keeps running and may create
    /// its own files.
    pub fn starts_service(&self) -> bool {
        let is_stopped_state = |value: &Value| {
            matches!(value.as_str(), Some("stopped" | "inactive" | "exited" | "absent" | "created"))
        };
        let state =
            self.fields.iter().find(|field| field.name == "state").map(|field| &field.after);
        match self.resource_kind() {
            Kind::Unit => state.is_some_and(|state| !is_stopped_state(state)),
            kind => {
                kind.is_workload()
                    && self.action != Action::Delete
                    && !state.is_some_and(is_stopped_state)
            }
        }
    }

    /// Returns true if `changed_when` may rightly declare this to be no change: a command that
    /// runs, or an update of package lists.
    pub fn may_be_no_op(&self) -> bool {
        self.action == Action::Run || self.resource_kind() == Kind::PackageLists
    }
}

impl ResourcePattern {
    /// Returns true if a change is to a matching resource, or creates a parent directory of the
    /// named path.
    pub fn matches_change_or_parent(&self, change: &Change) -> bool {
        let creates_directory =
            change.action == Action::Create && change.resource_kind() == Kind::Directory;
        self.matches_resource(&change.kind, &change.name)
            || creates_directory && Path::new(&self.name).starts_with(&change.name)
    }
}

impl Kind {
    /// Reads the kind of a change that has only the name of its kind. The name does not suffice, because a user's
    /// module may be called `database` too.
    pub fn of_change<'f>(
        action: Action,
        name: &str,
        mut field_names: impl Iterator<Item = &'f str>,
    ) -> Kind {
        if action == Action::Update && field_names.any(|field| field == ARGUMENTS_FIELD) {
            Kind::External
        } else {
            Kind::of(name)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::PACKAGE_LISTS;

    #[test]
    fn patterns_cover_new_parent_directories() {
        let motd = ResourcePattern { kind: "file".into(), name: "/srv/app/conf".into() };
        assert!(motd.matches_change_or_parent(&Change::new(
            Action::Create,
            Kind::Directory,
            "/srv/app"
        )));
        assert!(!motd.matches_change_or_parent(&Change::new(
            Action::Update,
            Kind::Directory,
            "/srv/app"
        )));
    }

    #[test]
    fn events_are_not_persistent() {
        let restart = Change::new(Action::Update, Kind::Unit, "x.service").field(
            "state",
            "active",
            "restarted",
        );
        let start = Change::new(Action::Update, Kind::Unit, "x.service")
            .field("state", "inactive", "started");
        let stop = Change::new(Action::Update, Kind::Unit, "x.service")
            .field("state", "active", "stopped");
        let enable =
            Change::new(Action::Update, Kind::Unit, "x.service").field("enabled", false, true);
        assert!(
            restart.starts_service()
                && start.starts_service()
                && !stop.starts_service()
                && !enable.starts_service()
        );
        assert!(
            !restart.is_persistent()
                && start.is_persistent()
                && !Change::new(Action::Run, Kind::Command, "true").is_persistent()
        );
        let [fetch, write] =
            [PACKAGE_LISTS, "file"].map(|kind| Change::new(Action::Update, kind, "/x"));
        assert!(
            fetch.may_be_no_op()
                && !fetch.is_persistent()
                && !write.may_be_no_op()
                && !restart.may_be_no_op()
        );
    }
}
