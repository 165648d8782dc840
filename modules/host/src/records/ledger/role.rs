//! The role that a recorded task belongs to.

use super::model::TaskRecord;
use super::version1::role_in_name;

impl TaskRecord {
    /// Returns the task's role; `None` for a task of a play.
    pub(super) fn role(&self) -> Option<&str> {
        self.role.as_deref().filter(|role| !role.is_empty())
    }

    /// Completes a record that was just loaded. Earlier releases stored the role only as a prefix
    /// of the task's name.
    pub(super) fn migrate_role(&mut self) {
        self.role.get_or_insert_with(|| role_in_name(&self.name).to_owned());
    }
}
