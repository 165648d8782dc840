//! Looks up users, and converges them to their desired state.

mod busybox;
mod create;
mod differences;
mod directory;
mod modify;
mod prediction;
mod remove;

use super::{
    Accounts, GroupEntry, PasswdEntry, ShadowEntry, USER, did_not_converge, has_program,
    parse_shadow,
};
use crate::files::edit::lines;
use crate::notes::read_note;
use crate::overlay::creators::HostObject;
use prediction::from_overlay_state;
use protocol::change::{Action, Change};
use protocol::name_service::Key;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;

/// A user on the host.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct User {
    /// The `/etc/passwd` entry. IDs that the system has yet to choose are 0.
    pub entry: PasswdEntry,
    /// True if a plan creates the user and the system will choose the UID.
    pub planned: bool,
    /// True if a plan creates the user and the system will choose the primary GID.
    pub planned_group: bool,
    /// The groups that list the user as a member, sorted. Includes the primary group only if it
    /// lists the user.
    pub groups: Vec<String>,
    /// The `/etc/shadow` entry, if it exists and is readable.
    pub shadow: Option<ShadowEntry>,
}

/// The desired state of a user. Fields that are `None` are left unchanged.
#[derive(Debug, Clone, Default)]
pub struct DesiredUser {
    /// The UID.
    pub uid: Option<u32>,
    /// If true, another user may have the same UID.
    pub non_unique: bool,
    /// The primary group, by name or GID.
    pub group: Option<String>,
    /// The groups that should list the user as a member.
    pub groups: Option<Vec<String>>,
    /// If true, the user also stays in groups that are not in `groups`.
    pub append: bool,
    /// The GECOS field (full name, room and so on).
    pub comment: Option<String>,
    /// The home directory.
    pub home: Option<String>,
    /// If true, creates the home directory along with the user.
    pub create_home: bool,
    /// If true, moves the home directory when `home` changes.
    pub move_home: bool,
    /// The skeleton directory that is copied into a new home directory.
    pub skeleton: Option<String>,
    /// The umask for creating the home directory.
    pub umask: Option<String>,
    /// The login shell.
    pub shell: Option<String>,
    /// The password hash.
    pub password: Option<String>,
    /// If true, sets the password only when creating the user.
    pub password_on_create_only: bool,
    /// Whether the password is locked.
    pub locked: Option<bool>,
    /// The account's expiry time in seconds since 1970. A negative value means never.
    pub expires: Option<f64>,
    /// The password ageing limits.
    pub ageing: Ageing,
    /// The number of days from password expiry until the account is disabled.
    pub inactive: Option<i64>,
    /// If true, a new user is created as a system account.
    pub system: bool,
    /// The lowest and highest UID that the system may choose.
    pub range: (Option<u32>, Option<u32>),
    /// The SELinux user.
    pub seuser: Option<String>,
    /// If true, uses the libuser tools, which change only local files.
    pub local: bool,
}

/// Password ageing limits, in days.
#[derive(Debug, Clone, Copy, Default)]
pub struct Ageing {
    /// The minimum age before the password may be changed.
    pub least: Option<i64>,
    /// The maximum age before the password must be changed.
    pub most: Option<i64>,
    /// The warning period before the password expires.
    pub warn: Option<i64>,
}

impl Accounts<'_> {
    /// Looks up a user by any name that the name service accepts. The result has the canonical name.
    pub fn user(&mut self, name: &str) -> Result<Option<User>, ModuleError> {
        if let Some(state) = self.host.planned_state(USER, name) {
            return Ok(from_overlay_state(name, &state));
        }
        let Some(entry) = self.host.find_account::<PasswdEntry>(Key::Name(name))? else {
            return Ok(None);
        };
        let name = entry.name.as_str();
        if let Some(state) = self.host.planned_state(USER, name) {
            return Ok(from_overlay_state(name, &state));
        }
        let mut groups: Vec<String> = self
            .host
            .local_accounts::<GroupEntry>()?
            .into_iter()
            .filter(|g| g.members.iter().any(|m| m == name))
            .map(|g| g.name)
            .collect();
        groups.sort();
        let shadow = std::fs::read("/etc/shadow")
            .ok()
            .and_then(|t| parse_shadow(&String::from_utf8_lossy(&t), name));
        Ok(Some(User { entry, planned: false, planned_group: false, groups, shadow }))
    }

    /// Creates or updates the user to match `desired`.
    pub fn converge_user(
        &mut self,
        name: &str,
        desired: &DesiredUser,
    ) -> Result<User, ModuleError> {
        // These become fields in `/etc/passwd` or `/etc/shadow`, and the system's tools do not
        // validate all of them.
        for text in [&desired.comment, &desired.home, &desired.shell, &desired.password]
            .into_iter()
            .flatten()
        {
            lines::require_single_field(text, |c| c == ':')?;
        }
        let user = self.user_named(name, desired.local)?;
        // A group that lists another spelling of the name grants nothing.
        let canonical_name = user.as_ref().map(|user| user.entry.name.clone());
        let name = canonical_name.as_deref().unwrap_or(name);
        self.host.declare_resource(USER, name, false);
        let is_busybox = busybox::is_busybox_host();
        if is_busybox && let Some(shell) = &desired.shell {
            self.warn_if_shell_is_unlisted(shell)?;
        }
        let groups = desired
            .groups
            .as_deref()
            .map(|listed| self.local_groups_among(listed, name, user.as_ref()));
        let desired = &DesiredUser { groups: groups.transpose()?, ..desired.clone() };
        if let Some(listed) = &desired.groups {
            let current = user.as_ref().map_or(&[][..], |user| &user.groups);
            self.host.declare_memberships(name, listed, current);
        }
        let Some(user) = user else { return self.create_user(name, desired) };
        let locked =
            if is_busybox { busybox::desired_lock(&user, desired) } else { desired.locked };
        // A directory account has no local expiry date to remove.
        let expires = match desired.expires {
            Some(seconds) if seconds < 0.0 && self.is_directory_user(name)? => None,
            expires => expires,
        };
        let password_on_create_only =
            desired.password_on_create_only && !self.awaits_first_password(&user);
        let desired = &DesiredUser { locked, expires, password_on_create_only, ..desired.clone() };
        if desired.uid.is_some_and(|uid| uid != user.entry.uid) {
            self.require_unused_id(USER, name, desired.uid, desired.non_unique)?;
        }
        let differences = self.differences(&user, desired)?;
        if differences.is_empty() {
            self.create_missing_home(&user, desired)?;
            return Ok(user);
        }
        // Only memberships of local groups are stored outside the account.
        if differences.iter().any(|d| d.name != "groups") {
            self.require_local_user("change", name)?;
        }
        let mut change = Change::new(Action::Update, USER, name);
        for d in &differences {
            change = change.field(d.name, d.before.clone(), d.after.clone());
        }
        self.host.record_change(change);
        self.modify_user(&user, desired, &differences)?;
        let user = if self.host.is_live() {
            self.verify_user(name, desired)?
        } else {
            self.predict_user(name, user, desired)
        };
        self.create_missing_home(&user, desired)?;
        Ok(user)
    }

    /// Returns true if an earlier run has created the user, but has not set the password, and nobody has
    /// set one since.
    fn awaits_first_password(&mut self, user: &User) -> bool {
        user.shadow.as_ref().is_some_and(|shadow| without_lock_prefix(&shadow.hash).is_empty())
            && read_note(self.host, &pending_password_subject(&user.entry.name)).is_some()
    }

    /// Re-reads the user after a change, and fails if it is missing or still differs from
    /// `desired`.
    fn verify_user(&mut self, name: &str, desired: &DesiredUser) -> Result<User, ModuleError> {
        let user =
            self.user(name)?.ok_or_else(|| did_not_converge("user", name, &["state".into()]))?;
        let remaining: Vec<String> =
            self.differences(&user, desired)?.iter().map(|d| d.name.to_string()).collect();
        if remaining.is_empty() {
            Ok(user)
        } else {
            Err(did_not_converge("user", name, &remaining))
        }
    }

    /// Resolves a group's name or number to its name and, if known, its GID.
    ///
    /// A missing group is an error, unless an earlier task in the plan may create it. In that case,
    /// the plan either assumes that the group exists or reports the result as unknown.
    fn resolve_group(&mut self, group: &str) -> Result<(String, Option<u32>), ModuleError> {
        match self.group(group)? {
            Some(found) => Ok((found.name, found.gid)),
            None => match self.host.pending_creator(HostObject::Group(group)) {
                Some(_) if self.host.allows_assumptions() => Ok((group.to_string(), None)),
                Some(why) => Err(ModuleError::Unknown(format!("the group {group} ({why})"))),
                None => Err(Failure::new(format!("Group {group} does not exist"))
                    .hint("create it first, with the module `group`")
                    .into()),
            },
        }
    }

    /// Returns a user's primary group: its number, or its name if a plan leaves the number to the
    /// system.
    pub fn primary_group_of(&mut self, user: &User) -> String {
        let planned =
            self.host.planned_state(USER, &user.entry.name).filter(|_| user.planned_group);
        planned
            .and_then(|state| state.get("group").map(Value::to_string))
            .unwrap_or_else(|| user.entry.gid.to_string())
    }
}

/// The subject of the note that a new user with `update_password: on_create` has no password yet.
fn pending_password_subject(name: &str) -> String {
    format!("user without first password {name}")
}

/// Returns a password hash without the leading `!` characters that lock it.
fn without_lock_prefix(hash: &str) -> &str {
    hash.trim_start_matches('!')
}

#[cfg(test)]
mod tests;
