//! Predicts users in a plan, and keeps them in its overlay.

use super::differences::expiry_in_days;
use super::{DesiredUser, User, without_lock_prefix};
use crate::accounts::{Accounts, GroupEntry, PasswdEntry, ShadowEntry, USER};
use protocol::outcome::ModuleError;
use protocol::value::Value;

impl Accounts<'_> {
    /// Adds a new user and its home directory to the overlay. `entry` has the host's defaults.
    pub(super) fn predict_new_user(
        &mut self,
        entry: PasswdEntry,
        groups: Vec<String>,
        desired: &DesiredUser,
        default_skeleton: &str,
    ) -> Result<User, ModuleError> {
        let name = entry.name.clone();
        self.predict_local_user(&name)?;
        let shadow = Some(self.new_shadow_entry(desired)?);
        let user = User { entry, planned: true, planned_group: true, groups, shadow };
        let user = self.predict_user(&name, user, desired);
        if desired.create_home {
            self.predict_home(&user, desired, default_skeleton)?;
        }
        Ok(user)
    }

    /// Returns the entry that `useradd` writes to `/etc/shadow`: a locked password, and for
    /// ordinary users the host's ageing rules.
    fn new_shadow_entry(&mut self, desired: &DesiredUser) -> Result<ShadowEntry, ModuleError> {
        let mut days = |name: &str| -> Result<Option<i64>, ModuleError> {
            Ok(self
                .login_defs_setting(name)?
                .and_then(|days| days.parse().ok())
                .filter(|days| *days >= 0 && !desired.system))
        };
        let (min_days, max_days, warn) =
            (days("PASS_MIN_DAYS")?, days("PASS_MAX_DAYS")?, days("PASS_WARN_AGE")?);
        Ok(ShadowEntry {
            hash: "!".into(),
            least: min_days,
            most: max_days,
            warn,
            ..ShadowEntry::default()
        })
    }

    /// Takes a group that the plan removes out of the groups of all its members.
    pub(in crate::accounts) fn predict_memberships_removed(
        &mut self,
        group: &str,
    ) -> Result<(), ModuleError> {
        let groups = self.host.local_accounts::<GroupEntry>()?.into_iter();
        let members = groups.filter(|entry| entry.name == group).flat_map(|entry| entry.members);
        let planned = self.host.planned_resources(USER).into_iter().map(|(name, _)| name);
        for name in members.chain(planned) {
            let is_member = |user: &User| user.groups.iter().any(|other| other == group);
            let Some(mut user) = self.user(&name)?.filter(is_member) else { continue };
            user.groups.retain(|other| other != group);
            let state = to_overlay_state(&user, &self.primary_group_of(&user));
            self.host.overlay().set_state(USER, &name, state);
        }
        Ok(())
    }

    /// Predicts the user's state after `desired` is applied, stores that state in the overlay, and
    /// returns it.
    pub(super) fn predict_user(
        &mut self,
        name: &str,
        mut user: User,
        desired: &DesiredUser,
    ) -> User {
        let group = desired.group.clone().unwrap_or_else(|| self.primary_group_of(&user));
        if desired.group.is_some() {
            let gid = self.group(&group).ok().flatten().and_then(|found| found.gid);
            (user.entry.gid, user.planned_group) = (gid.unwrap_or_default(), gid.is_none());
        }
        if let Some(uid) = desired.uid {
            (user.entry.uid, user.planned) = (uid, false);
        }
        let set_if_given = |to: &mut String, from: &Option<String>| {
            if let Some(from) = from {
                to.clone_from(from)
            }
        };
        set_if_given(&mut user.entry.home, &desired.home);
        set_if_given(&mut user.entry.shell, &desired.shell);
        set_if_given(&mut user.entry.comment, &desired.comment);
        if let Some(groups) = &desired.groups
            && let Ok(wanted) = self.wanted_groups(&user, desired, groups)
        {
            user.groups = wanted;
        }
        let shadow = user.shadow.get_or_insert_default();
        shadow.hash = desired.password.clone().unwrap_or(std::mem::take(&mut shadow.hash));
        if let Some(locked) = desired.locked {
            let unlocked_hash = without_lock_prefix(&shadow.hash).to_string();
            match locked {
                true => shadow.hash = format!("!{unlocked_hash}"),
                false if !unlocked_hash.is_empty() => shadow.hash = unlocked_hash,
                false => {}
            }
        }
        shadow.expires = desired.expires.map_or(shadow.expires, expiry_in_days);
        for (current, wanted) in [
            (&mut shadow.least, desired.ageing.least),
            (&mut shadow.most, desired.ageing.most),
            (&mut shadow.warn, desired.ageing.warn),
            (&mut shadow.inactive, desired.inactive),
        ] {
            *current = wanted.map_or(*current, |w| Some(w).filter(|d| *d >= 0));
        }
        self.host.overlay().set_state(USER, name, to_overlay_state(&user, &group));
        user
    }
}

/// Converts a user to its state in the plan's overlay. IDs that the system has yet to choose are
/// null.
pub(super) fn to_overlay_state(user: &User, group: &str) -> Value {
    let PasswdEntry { uid, gid, comment, home, shell, .. } = &user.entry;
    let id_value = |is_unknown: bool, n: u32| if is_unknown { Value::Null } else { n.into() };
    let shadow = |s: &ShadowEntry| {
        let days = [
            ("least", s.least),
            ("most", s.most),
            ("warn", s.warn),
            ("inactive", s.inactive),
            ("expires", s.expires),
        ];
        Value::map(
            days.map(|(name, days)| (name, days.into()))
                .into_iter()
                .chain([("hash", s.hash.as_str().into())]),
        )
    };
    Value::map([
        ("uid", id_value(user.planned, *uid)),
        ("gid", id_value(user.planned_group, *gid)),
        ("group", group.into()),
        ("comment", comment.as_str().into()),
        ("home", home.as_str().into()),
        ("shell", shell.as_str().into()),
        ("groups", user.groups.clone().into()),
        ("shadow", user.shadow.as_ref().map(shadow).into()),
    ])
}

/// Rebuilds a user from its state in the overlay. Returns `None` if the user was removed.
pub(super) fn from_overlay_state(name: &str, state: &Value) -> Option<User> {
    let map = state.as_map()?;
    let text = |key: &str| map.get(key).and_then(Value::as_str).unwrap_or_default().to_string();
    let number = |key: &str| map.get(key).and_then(Value::as_int);
    let shadow = |s: &Value| {
        let days = |key: &str| s.get(key).and_then(Value::as_int);
        ShadowEntry {
            hash: s.get("hash").and_then(Value::as_str).unwrap_or_default().to_string(),
            least: days("least"),
            most: days("most"),
            warn: days("warn"),
            inactive: days("inactive"),
            expires: days("expires"),
        }
    };
    Some(User {
        entry: PasswdEntry {
            name: name.to_string(),
            uid: number("uid").unwrap_or(0) as u32,
            gid: number("gid").unwrap_or(0) as u32,
            comment: text("comment"),
            home: text("home"),
            shell: text("shell"),
        },
        planned: number("uid").is_none(),
        planned_group: number("gid").is_none(),
        groups: map
            .get("groups")
            .and_then(Value::as_list)
            .into_iter()
            .flatten()
            .map(Value::to_string)
            .collect(),
        shadow: map.get("shadow").filter(|s| !matches!(s, Value::Null)).map(shadow),
    })
}
