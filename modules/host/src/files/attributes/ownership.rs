//! Resolves the owner and group that a task specifies for a file.

use crate::files::{DesiredPath, Files};
use protocol::outcome::ModuleError;

/// The result of looking up a UID or GID.
pub(crate) type IdLookup = Result<u32, ModuleError>;

impl Files<'_> {
    /// Looks up the desired owner's UID and the desired group's GID; each is `None` if unspecified.
    /// In check mode, warns about accounts that do not exist.
    pub(crate) fn resolve_owner_and_group(
        &mut self,
        desired: &DesiredPath,
    ) -> (Option<IdLookup>, Option<IdLookup>) {
        let owner =
            desired.owner.as_ref().map(|owner| self.host.account_lookup().require_uid(owner));
        let group =
            desired.group.as_ref().map(|group| self.host.account_lookup().require_gid(group));
        if self.host.run.is_check_only {
            for (account_kind, id_label, name, found) in
                [("user", "uid", &desired.owner, &owner), ("group", "gid", &desired.group, &group)]
            {
                let Some(name) = name else { continue };
                let numeric = name.parse::<u32>().ok();
                let missing = match numeric {
                    Some(id) if account_kind == "user" => {
                        self.host.user_name(id).is_ok_and(|name| name.is_none())
                    }
                    Some(id) => self.host.group_name(id).is_ok_and(|name| name.is_none()),
                    None => matches!(found, Some(Err(ModuleError::Failed(_)))),
                };
                let description = if numeric.is_some() {
                    format!("{account_kind} with {id_label}")
                } else {
                    account_kind.to_string()
                };
                if missing {
                    self.host.warn(format!(
                        "failed to look up {description} {name}. Create {account_kind} up to this point in real play"
                    ));
                }
            }
        }
        (owner, group)
    }

    /// Looks up the owner and group of a file that does not exist, without setting them, so that
    /// check mode warns about missing accounts.
    ///
    /// # Errors
    /// Returns only `ModuleError::Unknown`, if an account is not yet known to the plan.
    pub fn check_owner_and_group(&mut self, desired: &DesiredPath) -> Result<(), ModuleError> {
        match self.resolve_owner_and_group(desired) {
            (Some(Err(unknown @ ModuleError::Unknown(_))), _)
            | (_, Some(Err(unknown @ ModuleError::Unknown(_)))) => Err(unknown),
            _ => Ok(()),
        }
    }
}
