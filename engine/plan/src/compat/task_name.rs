//! The role of a task in an event or a plan. The released types cannot gain a field, so they have
//! the role only as a prefix of the task's name.

use crate::PlannedTask;
use crate::event::TaskInfo;
use playbook::short_name;

const SEPARATOR: &str = " : ";

impl TaskInfo {
    /// Returns the task's role, and its name without the role.
    ///
    /// A task's own name may contain the separator too, so the prefix is a role only if the name as
    /// written does not account for it. Under `no_log`, that name is not available.
    #[doc(hidden)]
    pub fn role_and_name(&self) -> (Option<&str>, &str) {
        let written_name = self.task.as_ref().and_then(|task| task.name.as_ref()?.as_str());
        let own_separators = match written_name {
            Some(name) => name.matches(SEPARATOR).count(),
            // An unnamed `include_role` is called `include_role : ROLE`.
            None => usize::from(
                short_name(&self.module) == "include_role" && self.name.starts_with(&self.module),
            ),
        };
        let has_role = self.name.matches(SEPARATOR).count() > own_separators;
        let parts = self.name.split_once(SEPARATOR).filter(|_| has_role);
        parts.map_or((None, &self.name), |(role, name)| (Some(role), name))
    }
}

impl PlannedTask {
    /// Returns the task's role, and its name without the role. A plan lacks the name as written, so
    /// the prefix is a role only if the task's file is in a directory of that name.
    #[doc(hidden)]
    pub fn role_and_name(&self) -> (Option<&str>, &str) {
        let parts = self.name.split_once(SEPARATOR).filter(|(role, _)| {
            let directory = role.rsplit(['/', '.']).next().unwrap_or(role);
            self.place.split('/').any(|part| part == directory)
        });
        parts.map_or((None, &self.name), |(role, name)| (Some(role), name))
    }
}
