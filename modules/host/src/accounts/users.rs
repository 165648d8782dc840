//! Creates, modifies and removes users.

mod busybox;
mod differences;
mod directory;

use super::{
    Accounts, GroupEntry, PasswdEntry, ShadowEntry, USER, did_not_converge, has_program,
    parse_shadow,
};
use crate::Command;
use crate::files::edit::lines;
use crate::overlay::creators::HostObject;
use differences::{ChangeTool, Difference, expiry_in_days, format_date};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};
use protocol::unstable::name_service::Key;
use protocol::value::Value;
use std::path::{Path, PathBuf};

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
            self.host.declare_memberships(name, listed, current, desired.append);
        }
        let Some(user) = user else { return self.create_user(name, desired) };
        let locked =
            if is_busybox { busybox::desired_lock(&user, desired) } else { desired.locked };
        let desired = &DesiredUser { locked, ..desired.clone() };
        if desired.uid.is_some_and(|uid| uid != user.entry.uid) {
            self.require_unused_id(USER, name, desired.uid, desired.non_unique)?;
        }
        let differences = self.differences(&user, desired)?;
        if differences.is_empty() {
            self.create_missing_home(&user, desired)?;
            return Ok(user);
        }
        if differences
            .iter()
            .any(|d| matches!(d.name, "uid" | "group" | "comment" | "home" | "shell"))
        {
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

    /// Applies the differences to an existing user with `usermod`, `chage` and `chpasswd`, or their
    /// libuser variants.
    fn modify_user(
        &mut self,
        user: &User,
        desired: &DesiredUser,
        differences: &[Difference],
    ) -> Result<(), ModuleError> {
        let name = user.entry.name.as_str();
        if !has_program("usermod") && differences.iter().any(|d| d.tool != ChangeTool::Password) {
            return Err(Failure::new(format!(
                "cannot change the user {name}: this host has no usermod"
            ))
            .hint("install the package `shadow`")
            .into());
        }
        if desired.move_home && differences.iter().any(|d| d.name == "home") {
            if self.host.files().stat_followed(Path::new(&user.entry.home))?.is_none() {
                self.host.warn(format!(
                    "the home directory {} of {name} does not exist, so there is nothing to move",
                    user.entry.home
                ));
            }
            self.host.require_unprotected(&Change::new(
                Action::Delete,
                "directory",
                &*user.entry.home,
            ))?;
            // A move across file systems copies the directory and then deletes it, including
            // anything mounted inside.
            self.host.files().require_no_mounts(Path::new(&user.entry.home))?;
        }
        let error_context = format!("cannot change the user {name}");
        for (tool, libuser_program, shadow_program) in
            [(ChangeTool::Account, "lusermod", "usermod"), (ChangeTool::Ageing, "lchage", "chage")]
        {
            let options: Vec<String> = differences
                .iter()
                .filter(|d| d.tool == tool)
                .flat_map(|d| d.options.clone())
                .collect();
            if !options.is_empty() {
                let program = if desired.local && has_program(libuser_program) {
                    libuser_program
                } else {
                    shadow_program
                };
                self.run_account_tool(
                    std::iter::once(program.to_string())
                        .chain(options)
                        .chain([name.to_string()])
                        .collect(),
                    None,
                    &error_context,
                )?;
            }
        }
        for group in
            differences.iter().filter(|d| d.tool == ChangeTool::Groups).flat_map(|d| &d.options)
        {
            // Each option is `+GROUP` or `-GROUP`.
            let (sign, group) = group.split_at(1);
            let option = if sign == "+" { "-M" } else { "-m" };
            self.run_account_tool(
                vec!["lgroupmod".into(), option.into(), name.into(), group.into()],
                None,
                &error_context,
            )?;
        }
        // Each `usermod -U` removes only one leading `!`.
        if differences.iter().any(|d| d.name == "password_lock" && d.after == Value::Bool(false)) {
            let lock_prefix_length = user
                .shadow
                .as_ref()
                .map_or(0, |shadow| shadow.hash.len() - without_lock_prefix(&shadow.hash).len());
            (1..lock_prefix_length).try_for_each(|_| {
                self.run_account_tool(
                    vec!["usermod".into(), "-U".into(), name.into()],
                    None,
                    &error_context,
                )
            })?;
        }
        // Pass the hash on stdin, because process arguments are visible to all users.
        if differences.iter().any(|d| d.tool == ChangeTool::Password) {
            self.set_password(name, desired)?;
        }
        Ok(())
    }

    /// Sets the password hash with `chpasswd`, adding or removing the `!` lock prefix as
    /// `desired.locked` requires. Does nothing if the task sets no password.
    fn set_password(&mut self, name: &str, desired: &DesiredUser) -> Result<(), ModuleError> {
        let Some(hash) = &desired.password else { return Ok(()) };
        let hash = match desired.locked {
            Some(true) if !hash.starts_with('!') => format!("!{hash}"),
            Some(false) if !without_lock_prefix(hash).is_empty() => {
                without_lock_prefix(hash).to_string()
            }
            _ => hash.clone(),
        };
        let line = format!("{name}:{hash}\n").into_bytes();
        self.run_account_tool(
            vec!["chpasswd".into(), "-e".into()],
            Some(line),
            &format!("cannot set the password of {name}"),
        )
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

    /// Records and creates a new user. A plan adds the user, its group and its home directory to
    /// the overlay instead.
    fn create_user(&mut self, name: &str, desired: &DesiredUser) -> Result<User, ModuleError> {
        self.require_valid_name(USER, name)?;
        self.require_unused_id(USER, name, desired.uid, desired.non_unique)?;
        let group = desired.group.as_deref().map(|g| self.resolve_group(g)).transpose()?;
        let groups = match &desired.groups {
            Some(groups) => {
                self.wanted_groups(&User { planned: true, ..User::default() }, desired, groups)?
            }
            None => Vec::new(),
        };
        let defaults = self.user_defaults()?;
        let home = desired
            .home
            .clone()
            .unwrap_or_else(|| format!("{}/{name}", defaults.home_base.trim_end_matches('/')));
        let mut change = Change::new(Action::Create, USER, name).field(
            "uid",
            Value::Null,
            desired.uid.map_or_else(|| Value::unknown(format!("uid of {name}")), Value::from),
        );
        for (field, value) in [
            ("group", group.as_ref().map(|g| &g.0)),
            ("comment", desired.comment.as_ref()),
            ("shell", desired.shell.as_ref()),
        ] {
            if let Some(value) = value {
                change = change.field(field, Value::Null, value.as_str());
            }
        }
        if !groups.is_empty() {
            change = change.field("groups", Value::Null, groups.clone());
        }
        if desired.create_home || desired.home.is_some() {
            change = change.field("home", Value::Null, home.as_str());
        }
        if let Some(password) = &desired.password {
            change = change.field("password", Value::Null, Value::str(password).into_secret());
        }
        let change = self.host.unknown_if_package_provides(change, HostObject::User(name));
        self.host.record_change(change);
        let uses_same_name_group =
            group.is_none() && self.group_named(name, desired.local)?.is_some();
        let argv = self.useradd_argv(
            name,
            desired,
            group.map(|g| g.0).or(uses_same_name_group.then(|| name.to_string())),
            &groups,
        );
        // Depending on its configuration, useradd also creates a mailbox.
        let created_paths = [PathBuf::from(&home), Path::new("/var/mail").join(name)];
        let missing: Vec<&PathBuf> = created_paths
            .iter()
            .filter(|path| self.host.is_live() && path.symlink_metadata().is_err())
            .collect();
        self.run_account_tool(argv, None, &format!("cannot create the user {name}"))?;
        missing.into_iter().for_each(|path| self.host.track_created_tree(path));
        if !has_program("useradd") {
            for group in &groups {
                self.run_account_tool(
                    vec!["addgroup".into(), name.into(), group.clone()],
                    None,
                    &format!("cannot add {name} to the group {group}"),
                )?;
            }
        }
        self.set_password(name, desired)?;
        self.finish_new_user(name, desired)?;
        if !self.host.is_live() {
            self.predict_local_user(name)?;
            let shared_group = defaults.shared_group.filter(|_| !uses_same_name_group);
            if desired.group.is_none() && !uses_same_name_group && shared_group.is_none() {
                self.host.overlay().set_state(
                    super::GROUP,
                    name,
                    Value::map([("gid", Value::Null)]),
                );
            }
            let new_user = User {
                planned: true,
                planned_group: true,
                groups,
                shadow: Some(self.new_shadow_entry(desired)?),
                ..User::default()
            };
            let entry = PasswdEntry {
                name: name.into(),
                home,
                shell: defaults.shell,
                ..PasswdEntry::default()
            };
            let group = desired.group.clone().or(shared_group).unwrap_or_else(|| name.to_owned());
            let user = self.predict_user(
                name,
                User { entry, ..new_user },
                &DesiredUser { group: Some(group), ..desired.clone() },
            );
            if desired.create_home {
                self.predict_home(&user, desired, &defaults.skeleton)?;
            }
            return Ok(user);
        }
        self.user_named(name, true)?
            .ok_or_else(|| did_not_converge("user", name, &["state".into()]))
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

    /// Returns a user's primary group: its number, or its name if a plan leaves the number to the
    /// system.
    pub fn primary_group_of(&mut self, user: &User) -> String {
        let planned =
            self.host.planned_state(USER, &user.entry.name).filter(|_| user.planned_group);
        planned
            .and_then(|state| state.get("group").map(Value::to_string))
            .unwrap_or_else(|| user.entry.gid.to_string())
    }

    /// Applies the settings that `useradd` or its equivalent could not: password ageing, the
    /// inactivity period, and groups. Does nothing in a plan or without `usermod`.
    fn finish_new_user(&mut self, name: &str, desired: &DesiredUser) -> Result<(), ModuleError> {
        if !self.host.is_live() || !has_program("usermod") {
            return Ok(());
        }
        let Some(user) = self.user(name)? else { return Ok(()) };
        let differences: Vec<Difference> = self
            .differences(&user, desired)?
            .into_iter()
            .filter(|d| {
                d.tool == ChangeTool::Ageing
                    || matches!(d.name, "groups" | "password_expire_account_disable")
            })
            .collect();
        self.modify_user(&user, desired, &differences)
    }

    /// Builds the command line that creates the user: `useradd`, `luseradd` or BusyBox's `adduser`.
    fn useradd_argv(
        &self,
        name: &str,
        desired: &DesiredUser,
        group: Option<String>,
        groups: &[String],
    ) -> Vec<String> {
        let busybox = !has_program("useradd");
        let local = desired.local && has_program("luseradd");
        let program = match (busybox, local) {
            (true, _) => "adduser",
            (_, true) => "luseradd",
            _ => "useradd",
        };
        let mut argv: Vec<String> = vec![program.into()];
        let mut option = |flag: &str, value: Option<&String>| {
            argv.extend(value.into_iter().flat_map(|v| [flag.to_string(), v.clone()]))
        };
        option("-u", desired.uid.map(|u| u.to_string()).as_ref());
        option(if busybox { "-G" } else { "-g" }, group.as_ref());
        option(if busybox { "-h" } else { "-d" }, desired.home.as_ref());
        option("-s", desired.shell.as_ref());
        option(if busybox { "-g" } else { "-c" }, desired.comment.as_ref());
        if busybox {
            argv.push("-D".into());
            argv.extend((!desired.create_home).then(|| "-H".to_string()));
            argv.extend(desired.system.then(|| "-S".to_string()));
            argv.push(name.into());
            return argv;
        }
        argv.extend(desired.system.then(|| "-r".to_string()));
        if local {
            argv.extend((!desired.create_home).then(|| "-M".to_string()));
            argv.extend(desired.skeleton.iter().flat_map(|s| ["-k".to_string(), s.clone()]));
            argv.push(name.into());
            return argv;
        }
        if !groups.is_empty() {
            argv.extend(["-G".into(), groups.join(",")]);
        }
        argv.extend((desired.non_unique && desired.uid.is_some()).then(|| "-o".to_string()));
        argv.push(if desired.create_home { "-m" } else { "-M" }.into());
        if desired.create_home {
            argv.extend(desired.skeleton.iter().flat_map(|s| ["-k".to_string(), s.clone()]));
            argv.extend(
                desired.umask.iter().flat_map(|u| ["-K".to_string(), format!("UMASK={u}")]),
            );
        }
        for (key, value) in [("UID_MIN", desired.range.0), ("UID_MAX", desired.range.1)] {
            argv.extend(value.iter().flat_map(|v| ["-K".to_string(), format!("{key}={v}")]));
        }
        argv.extend(desired.seuser.iter().flat_map(|s| ["-Z".to_string(), s.clone()]));
        argv.extend(
            desired
                .expires
                .and_then(expiry_in_days)
                .into_iter()
                .flat_map(|days| ["-e".to_string(), format_date(days)]),
        );
        argv.push(name.into());
        argv
    }

    /// Predicts the user's state after `desired` is applied, stores that state in the overlay, and
    /// returns it.
    fn predict_user(&mut self, name: &str, mut user: User, desired: &DesiredUser) -> User {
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

    /// Removes the user if it exists.
    pub fn remove_user(
        &mut self,
        name: &str,
        remove_home: bool,
        force: bool,
        local: bool,
    ) -> Result<(), ModuleError> {
        self.host.declare_resource(USER, name, true);
        let Some(user) = self.user_named(name, local)? else { return Ok(()) };
        self.require_local_user("remove", name)?;
        let home = PathBuf::from(&user.entry.home);
        // Unless forced, `userdel` keeps a home directory that belongs to another user.
        let owner = self.host.files().stat(&home).ok().flatten().map(|stat| stat.uid);
        let keeps_home =
            !force && owner.is_some_and(|owner| owner != user.entry.uid) && !user.planned;
        if remove_home && keeps_home {
            self.host
                .warn(format!("{} was not removed: it does not belong to {name}", home.display()));
        } else if remove_home {
            self.host.files().require_no_mounts(&home)?;
        }
        let mut change =
            Change::new(Action::Delete, USER, name).field("uid", user.entry.uid, Value::Null);
        if remove_home && !keeps_home {
            change = change.field("home", user.entry.home.as_str(), Value::Null);
        }
        self.host.record_change(change);
        let busybox = !has_program("userdel");
        let local = local && has_program("luserdel");
        let program = match (local, busybox) {
            (true, _) => "luserdel",
            (_, true) => "deluser",
            _ => "userdel",
        };
        let mut argv: Vec<String> = vec![program.into()];
        argv.extend((force && program == "userdel").then(|| "-f".to_string()));
        argv.extend(remove_home.then(|| if busybox { "--remove-home" } else { "-r" }.to_string()));
        argv.push(name.into());
        match self.host.run_mutating(&Command::new(argv).uninterruptible())? {
            // `userdel` exits with 12 if there was no home directory to remove.
            Some(output) if output.code != 12 => {
                output.require_success(&format!("cannot remove the user {name}")).map(|_| ())?
            }
            _ => {}
        }
        if !self.host.is_live() {
            self.host.overlay().set_state(USER, name, Value::Null);
            self.predict_own_group_removed(name)?;
        } else if self.user_named(name, true)?.is_some() {
            return Err(did_not_converge("user", name, &["state".into()]));
        } else if remove_home && !keeps_home && self.host.files().stat(&home)?.is_some() {
            let failure = Failure::new(format!(
                "the user {name} was removed, but the home directory {} still exists",
                home.display()
            ));
            return Err(failure
                .hint("`file` with `state: absent` removes it, or reports why it cannot be removed")
                .into());
        }
        Ok(())
    }
}

/// Returns a password hash without the leading `!` characters that lock it.
fn without_lock_prefix(hash: &str) -> &str {
    hash.trim_start_matches('!')
}

/// Converts a user to its state in the plan's overlay. IDs that the system has yet to choose are
/// null.
fn to_overlay_state(user: &User, group: &str) -> Value {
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
fn from_overlay_state(name: &str, state: &Value) -> Option<User> {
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

#[cfg(test)]
mod tests;
