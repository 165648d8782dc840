//! Restores users and groups.

use super::Obstacle;
use super::{RestoreResult, Restorer, bool_field, require_fully_restored};
use crate::accounts::{Ageing, DesiredGroup, DesiredUser};
use crate::files::encoding;
use crate::records::ledger::removal::has_members;
use crate::records::ledger::undo::history::ResourceHistory;
use crate::records::ledger::undo::model::{CONTENT_FIELD, field};
use crate::records::ledger::undo::resource::Resource;
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use std::collections::HashSet;

const SECONDS_PER_DAY: f64 = 86_400.0;

impl Restorer<'_> {
    /// Returns the new accounts of a kind whose `id_field` has the value that a former account had.
    fn accounts_with_reused_ids(&self, kind: Kind, id_field: &str) -> HashSet<String> {
        let accounts =
            || self.history.resources.iter().filter(|(resource, _)| resource.kind() == Some(kind));
        let former_ids: HashSet<String> = accounts()
            .filter_map(|(_, changes)| changes.original_state()?.remove(id_field))
            .collect();
        accounts()
            .filter(|(_, changes)| {
                changes.original_state().is_none()
                    && changes.values(id_field).any(|id| former_ids.contains(id))
            })
            .map(|(resource, _)| resource.id.name.clone())
            .collect()
    }

    /// Adds to `answer.new_users` those that must be gone before former accounts can return.
    pub(super) fn list_users_with_reused_ids(&mut self) -> Result<(), ModuleError> {
        let users = self.accounts_with_reused_ids(Kind::User, "uid");
        let groups = self.accounts_with_reused_ids(Kind::Group, "gid");
        self.restore_each(&mut |restorer, resource, changes| {
            let mut memberships = changes
                .values("group")
                .chain(changes.values("groups").flat_map(|names| names.split(',')));
            let is_in_the_way = users.contains(&resource.id.name)
                || memberships.any(|group| groups.contains(group));
            if is_in_the_way && changes.original_state().is_none() {
                restorer.restore_user(resource, changes)?;
            }
            Ok(())
        })
    }

    pub(super) fn remove_groups_with_reused_ids(&mut self) -> Result<(), ModuleError> {
        let groups = self.accounts_with_reused_ids(Kind::Group, "gid");
        self.restore_each(&mut |restorer, resource, changes| {
            if groups.contains(&resource.id.name) {
                restorer.remove_group(resource, changes)?;
            }
            Ok(())
        })
    }

    /// Returns true if the undo removes this account before it restores the others.
    pub(super) fn frees_id_of(
        &mut self,
        kind: Kind,
        account: &Resource,
    ) -> Result<bool, ModuleError> {
        let Some(changes) = self.history.resources.get(account) else { return Ok(false) };
        Ok(!self.request.context.keeps_id_holders
            && self.require_removable(kind.name(), &account.id.name).is_ok()
            && self.current_and_target(account, changes)?.1.state.is_none())
    }

    /// Restores a group that the reverted runs changed or removed. Ignores other resources.
    pub(super) fn restore_group(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some(name) = resource.name_of(Kind::Group) else { return Ok(()) };
        let (current, target) = self.current_and_target(resource, history)?;
        if let Some(wanted) = target.state.as_ref().filter(|_| target.state != current) {
            let gid = field(wanted, "gid").parse().ok();
            self.host
                .accounts()
                .converge_group(name, &DesiredGroup { gid, ..Default::default() })?;
        }
        require_fully_restored(&target)
    }

    /// Removes a group that the reverted runs created. Ignores other resources.
    pub(super) fn remove_group(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some(name) = resource.name_of(Kind::Group) else { return Ok(()) };
        let (current, target) = self.current_and_target(resource, history)?;
        if current.is_none() || target.state.is_some() {
            return Ok(());
        }
        self.require_removable("group", name)?;
        if has_members(self.host, name)? {
            return Err("it still has members".into());
        }
        Ok(self.host.accounts().remove_group(name, &DesiredGroup::default())?)
    }

    /// Restores a user that the reverted runs changed or removed. A user that they created is only
    /// added to `answer.new_users`, for a later step to remove.
    pub(super) fn restore_user(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some(name) = resource.name_of(Kind::User) else { return Ok(()) };
        let (current, target) = self.current_and_target(resource, history)?;
        if target.state == current {
            return require_fully_restored(&target);
        }
        let Some(wanted) = &target.state else {
            self.require_removable("user", name)?;
            self.answer.new_users.push(name.to_owned());
            return require_fully_restored(&target);
        };
        if bool_field(wanted, "directory") == Some(true)
            && !self.host.accounts().is_directory_user(name)?
        {
            return Err("it was a directory account, and no longer is; `user` with `local: true` and `state: absent` removes a local account that hides it".into());
        }
        let value_if_changed = |name: &str| {
            let is_same = current
                .as_ref()
                .is_some_and(|current_fields| current_fields.get(name) == wanted.get(name));
            wanted.get(name).filter(|_| !is_same).cloned()
        };
        // An empty field means no limit, which the account tools write as -1.
        let days =
            |name: &str| value_if_changed(name).map(|days| days.parse::<i64>().unwrap_or(-1));
        let is_locked = bool_field(wanted, "locked") == Some(true);
        let hash = value_if_changed(CONTENT_FIELD)
            .map(|_| self.saved_content(wanted, history))
            .transpose();
        let password = hash.as_ref().ok().and_then(Option::as_deref).map(|hash| {
            format!("{}{}", if is_locked { "!" } else { "" }, encoding::decode_lossless(hash))
        });
        let desired = DesiredUser {
            uid: value_if_changed("uid").and_then(|uid| uid.parse().ok()),
            group: value_if_changed("group"),
            groups: value_if_changed("groups").map(|groups| {
                groups.split(',').filter(|group| !group.is_empty()).map(str::to_owned).collect()
            }),
            comment: value_if_changed("comment"),
            home: value_if_changed("home"),
            shell: value_if_changed("shell"),
            password,
            // Unlocking must not enable a password other than the previous one.
            locked: value_if_changed("locked")
                .map(|_| is_locked)
                .filter(|locks| *locks || hash.is_ok()),
            expires: days("expires").map(|days| days as f64 * SECONDS_PER_DAY),
            ageing: Ageing {
                least: days("min_days"),
                most: days("max_days"),
                warn: days("warn_days"),
            },
            inactive: days("inactive_days"),
            ..DesiredUser::default()
        };
        self.host.accounts().converge_user(name, &desired)?;
        if let Err(Obstacle::Reason(why)) = hash {
            return Err(Obstacle::Reason(format!("its password is not restored: {why}")));
        }
        require_fully_restored(&target)
    }

    pub(super) fn remove_user(&mut self, name: &str) -> RestoreResult {
        let (history, user) = (self.history, Resource::new(Kind::User, name.to_owned()));
        let Some(user_history) = history.resources.get(&user) else { return Ok(()) };
        let (_, target) = self.current_and_target(&user, user_history)?;
        if target.state.is_some() {
            return require_fully_restored(&target);
        }
        let group = self.host.accounts().group_named(name, true)?;
        self.host.accounts().remove_user(name, false, false, false)?;
        // `userdel` also removes a group of the same name that existed before the user.
        let is_new = history
            .resources
            .get(&Resource::new(Kind::Group, name.to_owned()))
            .is_some_and(|group| group.original_state().is_none());
        if let Some(group) = group.filter(|_| !is_new) {
            let desired = DesiredGroup { gid: group.gid, ..DesiredGroup::default() };
            self.host.accounts().converge_group(name, &desired)?;
        }
        Ok(())
    }
}
