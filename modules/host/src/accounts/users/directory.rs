//! Rules for the users and groups of a directory, which the local account tools cannot change.

use super::User;
use crate::accounts::sources::{directory_account_failure, name_service_error};
use crate::accounts::{Accounts, GROUP, GroupEntry, PasswdEntry, USER};
use protocol::name_service::{self, Key};
use protocol::outcome::ModuleError;
use protocol::value::Value;

/// The overlay's kind for a local user whom a plan creates although the directory has the name.
const LOCAL_OVERRIDE: &str = "local user";

impl Accounts<'_> {
    /// Looks up a user. If `only_local` is set, ignores the directory.
    pub fn user_named(
        &mut self,
        name: &str,
        only_local: bool,
    ) -> Result<Option<User>, ModuleError> {
        if only_local && self.is_directory_user(name)? { Ok(None) } else { self.user(name) }
    }

    pub(crate) fn is_directory_user(&mut self, name: &str) -> Result<bool, ModuleError> {
        Ok(self.host.planned_state(LOCAL_OVERRIDE, name).is_none()
            && self.host.is_only_in_directory::<PasswdEntry>(name)?)
    }

    /// Records in a plan that the name now belongs to a local user.
    pub(super) fn predict_local_user(&mut self, name: &str) -> Result<(), ModuleError> {
        if self.is_directory_user(name)? {
            self.host.overlay().set_state(LOCAL_OVERRIDE, name, Value::Bool(true));
        }
        Ok(())
    }

    pub(super) fn require_local_user(
        &mut self,
        action: &str,
        name: &str,
    ) -> Result<(), ModuleError> {
        if self.is_directory_user(name)? {
            return Err(self
                .host
                .failure_or_unknown(directory_account_failure(action, USER, name)));
        }
        Ok(())
    }

    /// Returns a task's groups without those of the directory. Fails if the user is not already in
    /// such a group, because `usermod` would report success and do nothing.
    pub(super) fn local_groups_among(
        &mut self,
        listed: &[String],
        name: &str,
        user: Option<&User>,
    ) -> Result<Vec<String>, ModuleError> {
        let mut local = Vec::new();
        for spelling in listed {
            let Some(group) = self.directory_group(spelling)? else {
                local.push(spelling.clone());
                continue;
            };
            let is_member = user.is_some_and(|user| user.entry.gid == group.gid)
                || group.members.iter().any(|member| member == name)
                || name_service::supplementary_gids(name)
                    .map_err(name_service_error)?
                    .contains(&group.gid);
            if !is_member {
                let failure = directory_account_failure(&format!("add {name} to"), GROUP, spelling);
                return Err(self.host.failure_or_unknown(failure));
            }
        }
        Ok(local)
    }

    /// Looks up a group by name or GID; `None` if it is local or missing.
    fn directory_group(&mut self, spelling: &str) -> Result<Option<GroupEntry>, ModuleError> {
        match self.group(spelling)? {
            Some(group) if self.is_directory_group(&group.name)? => {
                self.host.find_account(Key::Name(&group.name))
            }
            _ => Ok(None),
        }
    }
}
