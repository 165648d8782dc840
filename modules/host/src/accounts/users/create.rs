//! Creates a user with the system's account tools.

use super::differences::{ChangeTool, Difference, expiry_in_days, format_date};
use super::{DesiredUser, User, pending_password_subject};
use crate::accounts::{Accounts, GROUP, PasswdEntry, USER, did_not_converge, has_program};
use crate::notes::write_note;
use crate::overlay::creators::HostObject;
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::{Path, PathBuf};

/// The primary group of a new user.
#[derive(Debug, PartialEq, Eq)]
enum PrimaryGroup {
    /// The task's `group`.
    Declared(String),
    /// A new group with the user's name or the shared group, as the host is configured.
    HostDefault,
    /// The group of all users who have none of their own, usually `users`.
    Shared,
}

impl Accounts<'_> {
    /// Records and creates a new user. A plan adds the user, its group and its home directory to
    /// the overlay instead.
    pub(super) fn create_user(
        &mut self,
        name: &str,
        desired: &DesiredUser,
    ) -> Result<User, ModuleError> {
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
        // An existing group with the user's name, such as `docker`, may grant privileges.
        let primary_group = match group {
            Some((group, _)) => PrimaryGroup::Declared(group),
            None if self.group_named(name, false)?.is_some() => PrimaryGroup::Shared,
            None => PrimaryGroup::HostDefault,
        };
        let argv = useradd_argv(name, desired, &primary_group, &groups);
        // Depending on its configuration, useradd also creates a mailbox.
        let created_paths = [PathBuf::from(&home), Path::new("/var/mail").join(name)];
        let missing: Vec<&PathBuf> = created_paths
            .iter()
            .filter(|path| self.host.is_live() && path.symlink_metadata().is_err())
            .collect();
        if desired.password_on_create_only && desired.password.is_some() {
            write_note(self.host, &pending_password_subject(name), Some(String::new()));
        }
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
            let group = match primary_group {
                PrimaryGroup::Declared(group) => group,
                PrimaryGroup::HostDefault if defaults.has_own_group => {
                    self.host.overlay().set_state(GROUP, name, Value::map([("gid", Value::Null)]));
                    name.to_owned()
                }
                PrimaryGroup::HostDefault | PrimaryGroup::Shared => defaults.shared_group,
            };
            let entry = PasswdEntry {
                name: name.into(),
                home,
                shell: defaults.shell,
                ..PasswdEntry::default()
            };
            let desired = DesiredUser { group: Some(group), ..desired.clone() };
            return self.predict_new_user(entry, groups, &desired, &defaults.skeleton);
        }
        self.user_named(name, true)?
            .ok_or_else(|| did_not_converge("user", name, &["state".into()]))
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
}

/// Builds the command line that creates the user: `useradd`, `luseradd` or BusyBox's `adduser`.
fn useradd_argv(
    name: &str,
    desired: &DesiredUser,
    primary_group: &PrimaryGroup,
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
    if let PrimaryGroup::Declared(group) = primary_group {
        option(if busybox { "-G" } else { "-g" }, Some(group));
    }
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
    if *primary_group == PrimaryGroup::Shared {
        argv.push(if local { "-n" } else { "-N" }.into());
    }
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
        argv.extend(desired.umask.iter().flat_map(|u| ["-K".to_string(), format!("UMASK={u}")]));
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
