//! Preconditions that the system's account tools enforce. They are checked before any change, so
//! that plans report them too.

use super::{Accounts, GROUP, Group, GroupEntry, PasswdEntry, USER};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;

impl Accounts<'_> {
    /// Rejects a new account name that is invalid on every system. The system's tools report any
    /// further restrictions.
    pub(super) fn require_valid_name(&self, kind: &str, name: &str) -> Result<(), ModuleError> {
        let is_forbidden =
            |c: char| c.is_whitespace() || c.is_control() || matches!(c, ':' | ',' | '/');
        match name.is_empty() || name.starts_with('-') || name.contains(is_forbidden) {
            true => Err(ModuleError::failed(format!("`{name}` cannot be the name of a {kind}"))),
            false => Ok(()),
        }
    }

    /// Rejects an ID that another account already has, unless `non_unique` allows duplicates.
    pub(super) fn require_unused_id(
        &mut self,
        kind: &str,
        name: &str,
        number: Option<u32>,
        non_unique: bool,
    ) -> Result<(), ModuleError> {
        let Some(number) = number.filter(|_| !non_unique) else { return Ok(()) };
        let field = if kind == USER { "uid" } else { "gid" };
        let existing_account = self
            .account_ids(kind, field)?
            .into_iter()
            .find(|(other, existing_id)| *existing_id == number && other != name);
        let Some((other, _)) = existing_account else { return Ok(()) };
        let failure = Failure::new(format!(
            "{} '{number}' already exists with {kind} '{other}'",
            field.to_uppercase()
        ));
        Err(self.host.failure_or_unknown(failure.hint("`non_unique: true` allows duplicate IDs")))
    }

    /// Fails if the group is a user's primary group, which prevents its removal.
    pub(super) fn require_not_primary_group(&mut self, group: &Group) -> Result<(), ModuleError> {
        let Some(gid) = group.gid else { return Ok(()) };
        let Some((user, _)) =
            self.account_ids(USER, "gid")?.into_iter().find(|(_, primary_gid)| *primary_gid == gid)
        else {
            return Ok(());
        };
        let failure = Failure::new(format!(
            "cannot remove the group {}: it is the primary group of {user}",
            group.name
        ));
        Err(self.host.failure_or_unknown(failure.hint(
            "first change the user's primary group or remove the user; `force: true` removes the group anyway",
        )))
    }

    /// Predicts that removing a user also removes its primary group, if that group has the same
    /// name and no other members. See `USERGROUPS_ENAB` in login.defs(5).
    pub(super) fn predict_own_group_removed(
        &mut self,
        name: &str,
        primary_group: &str,
    ) -> Result<(), ModuleError> {
        let settings = self.read_text("/etc/login.defs")?;
        let enabled =
            settings.lines().any(|line| line.split_whitespace().eq(["USERGROUPS_ENAB", "yes"]));
        let Some(group) = self.group_named(name, true)?.filter(|_| enabled) else {
            return Ok(());
        };
        if self.group(primary_group)?.as_ref() != Some(&group) {
            return Ok(());
        }
        let members = self
            .host
            .local_accounts::<GroupEntry>()?
            .into_iter()
            .find(|group| group.name == name)
            .map(|group| group.members);
        let has_other_members =
            members.is_some_and(|members| members.iter().any(|member| member != name));
        let is_primary =
            self.account_ids(USER, "gid")?.into_iter().any(|(_, gid)| Some(gid) == group.gid);
        if !has_other_members && !is_primary {
            self.host.overlay().set_state(GROUP, name, Value::Null);
        }
        Ok(())
    }

    /// Returns the name and the `uid` or `gid` (`field`) of every local user or group (`kind`),
    /// with the plan's changes applied.
    fn account_ids(&mut self, kind: &str, field: &str) -> Result<Vec<(String, u32)>, ModuleError> {
        let existing: Vec<(String, u32)> = match kind {
            USER => {
                let users = self.host.local_accounts::<PasswdEntry>()?;
                users
                    .into_iter()
                    .map(|user| (user.name, if field == "uid" { user.uid } else { user.gid }))
                    .collect()
            }
            _ => self
                .host
                .local_accounts::<GroupEntry>()?
                .into_iter()
                .map(|group| (group.name, group.gid))
                .collect(),
        };
        if self.host.is_live() {
            return Ok(existing);
        }
        let planned: Vec<(String, Value)> = self
            .host
            .overlay()
            .states_of(kind)
            .map(|(name, state)| (name.to_string(), state.clone()))
            .collect();
        let is_planned = |name: &str| planned.iter().any(|(other, _)| other == name);
        let number = |state: &Value| {
            state.get(field).and_then(Value::as_int).and_then(|number| u32::try_from(number).ok())
        };
        let unchanged = existing.iter().filter(|(name, _)| !is_planned(name)).cloned();
        Ok(unchanged
            .chain(planned.iter().filter_map(|(name, state)| Some((name.clone(), number(state)?))))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::{DesiredGroup, DesiredUser};

    fn error_message<T>(result: Result<T, ModuleError>) -> String {
        match result {
            Err(ModuleError::Failed(failure)) => failure.message,
            Err(other) => format!("{other:?}"),
            Ok(_) => String::new(),
        }
    }

    #[test]
    fn a_plan_refuses_what_the_programs_would() {
        let mut harness = crate::test_support::TestHost::new();
        let mut accounts = harness.host.accounts();
        let user =
            |uid, non_unique| DesiredUser { uid: Some(uid), non_unique, ..DesiredUser::default() };
        let group = |gid, non_unique| DesiredGroup {
            gid: Some(gid),
            non_unique,
            ..DesiredGroup::default()
        };
        assert_eq!(
            error_message(accounts.converge_user("engine-a", &user(0, false))),
            "UID '0' already exists with user 'root'"
        );
        assert_eq!(
            error_message(accounts.converge_group("engine-a", &group(0, false))),
            "GID '0' already exists with group 'root'"
        );
        assert_eq!(
            error_message(accounts.remove_group("root", &group(0, false))),
            "cannot remove the group root: it is the primary group of root"
        );
        for name in ["a b", "a:b", "-a", "a,b", "a/b"] {
            assert_eq!(
                error_message(accounts.converge_user(name, &user(64_999, false))),
                format!("`{name}` cannot be the name of a user")
            );
        }
        assert_eq!(error_message(accounts.converge_user("engine-a", &user(0, true))), "");
        // An ID is taken if the plan creates its account, and free if the plan removes the account.
        assert_eq!(error_message(accounts.converge_group("engine-b", &group(64_998, false))), "");
        assert_eq!(
            error_message(accounts.converge_group("engine-c", &group(64_998, false))),
            "GID '64998' already exists with group 'engine-b'"
        );
        accounts.host.overlay().set_state(GROUP, "engine-b", Value::Null);
        assert_eq!(error_message(accounts.converge_group("engine-c", &group(64_998, false))), "");
    }
}
