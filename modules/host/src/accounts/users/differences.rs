//! Compares a user with the desired state, and selects the tool that changes each attribute.

use super::*;

/// The program that changes an attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ChangeTool {
    /// `usermod` or `lusermod`.
    Account,
    /// `chage` or `lchage`.
    Ageing,
    /// `lgroupmod`, run once per group, because `lusermod` cannot set groups.
    Groups,
    /// `chpasswd`.
    Password,
}

/// An attribute that differs, with its old and new values and the command-line options that change
/// it.
pub(super) struct Difference {
    pub(super) name: &'static str,
    pub(super) before: Value,
    pub(super) after: Value,
    pub(super) tool: ChangeTool,
    pub(super) options: Vec<String>,
}

impl Accounts<'_> {
    /// Returns the attributes in which `user` differs from `desired`.
    pub(super) fn differences(
        &mut self,
        user: &User,
        desired: &DesiredUser,
    ) -> Result<Vec<Difference>, ModuleError> {
        let mut found = Vec::new();
        let mut add_difference = |name, before: Value, after: Value, options: &[&str]| {
            let options = options.iter().map(|o| o.to_string()).collect();
            found.push(Difference { name, before, after, tool: ChangeTool::Account, options });
        };
        if let Some(uid) = desired.uid.filter(|u| *u != user.entry.uid || user.planned) {
            let uid_text = uid.to_string();
            let options: &[&str] =
                if desired.non_unique { &["-u", &uid_text, "-o"] } else { &["-u", &uid_text] };
            let before = if user.planned {
                Value::unknown(format!("uid of {}", user.entry.name))
            } else {
                user.entry.uid.into()
            };
            add_difference("uid", before, uid.into(), options);
        }
        if let Some(group) = &desired.group {
            let (group, gid) = self.resolve_group(group)?;
            let planned_name = user.planned_group.then(|| self.primary_group_of(user));
            if planned_name.as_ref().map_or(gid != Some(user.entry.gid), |name| *name != group) {
                let name = if planned_name.is_some() {
                    planned_name
                } else {
                    self.group_name(user.entry.gid)?
                };
                let before = name.map_or(user.entry.gid.into(), Value::from);
                // `lusermod` requires a numeric GID.
                let number =
                    gid.filter(|_| desired.local && has_program("lusermod")).map(|g| g.to_string());
                add_difference(
                    "group",
                    before,
                    group.as_str().into(),
                    &["-g", number.as_deref().unwrap_or(&group)],
                );
            }
        }
        if let Some(groups) = &desired.groups {
            let wanted = self.wanted_groups(user, desired, groups)?;
            if wanted != user.groups {
                let group_list = wanted.join(",");
                add_difference(
                    "groups",
                    user.groups.clone().into(),
                    wanted.into(),
                    &["-G", &group_list],
                );
            }
        }
        if let Some(comment) = desired.comment.as_ref().filter(|c| **c != user.entry.comment) {
            add_difference(
                "comment",
                user.entry.comment.as_str().into(),
                comment.as_str().into(),
                &["-c", comment],
            );
        }
        if let Some(home) = desired.home.as_ref().filter(|h| **h != user.entry.home) {
            let options: &[&str] =
                if desired.move_home { &["-d", home, "-m"] } else { &["-d", home] };
            add_difference("home", user.entry.home.as_str().into(), home.as_str().into(), options);
        }
        if let Some(shell) = desired.shell.as_ref().filter(|s| **s != user.entry.shell) {
            add_difference(
                "shell",
                user.entry.shell.as_str().into(),
                shell.as_str().into(),
                &["-s", shell],
            );
        }
        if let Some(groups) = found
            .iter_mut()
            .find(|d| d.name == "groups" && desired.local && has_program("lgroupmod"))
        {
            use_lgroupmod(groups, &user.groups);
        }
        self.expiry_differences(user, desired, &mut found);
        self.password_differences(user, desired, &mut found);
        Ok(found)
    }

    /// Appends the differences in account expiry and password ageing to `found`. The `least` and
    /// `most` fields are the minimum and maximum password age.
    fn expiry_differences(&self, user: &User, desired: &DesiredUser, found: &mut Vec<Difference>) {
        let shadow = user.shadow.clone().unwrap_or_default();
        let local = desired.local && has_program("lchage");
        if let Some(days) = desired
            .expires
            .map(expiry_in_days)
            .filter(|d| *d != shadow.expires || user.shadow.is_none())
        {
            let text = days.map(format_date).unwrap_or_default();
            let before = shadow.expires.map(format_date).into();
            let (tool, options) = match local {
                true => {
                    (ChangeTool::Ageing, vec!["-E".to_string(), days.unwrap_or(-1).to_string()])
                }
                false => (ChangeTool::Account, vec!["-e".to_string(), text.clone()]),
            };
            found.push(Difference {
                name: "expires",
                before,
                after: text.as_str().into(),
                tool,
                options,
            });
        }
        let inactive_option = (
            if local { ChangeTool::Ageing } else { ChangeTool::Account },
            if local { "-I" } else { "-f" },
        );
        for (name, current, wanted, (tool, flag)) in [
            ("password_expire_min", shadow.least, desired.ageing.least, (ChangeTool::Ageing, "-m")),
            ("password_expire_max", shadow.most, desired.ageing.most, (ChangeTool::Ageing, "-M")),
            ("password_expire_warn", shadow.warn, desired.ageing.warn, (ChangeTool::Ageing, "-W")),
            ("password_expire_account_disable", shadow.inactive, desired.inactive, inactive_option),
        ] {
            if let Some(days) = wanted.filter(|w| Some(*w).filter(|d| *d >= 0) != current) {
                let options = vec![flag.to_string(), days.to_string()];
                found.push(Difference {
                    name,
                    before: current.into(),
                    after: days.into(),
                    tool,
                    options,
                });
            }
        }
    }

    /// Appends a difference in the password hash to `found` or, if the hash matches, a difference
    /// in the lock.
    fn password_differences(
        &self,
        user: &User,
        desired: &DesiredUser,
        found: &mut Vec<Difference>,
    ) {
        let hash = user.shadow.as_ref().map_or("", |s| s.hash.as_str());
        // The lock is compared separately. An empty hash still differs from a bare lock, because it
        // allows login without a password.
        let hashes_differ = |first: &str, second: &str| {
            without_lock_prefix(first) != without_lock_prefix(second)
                || first.is_empty() != second.is_empty()
        };
        let password = desired
            .password
            .as_deref()
            .filter(|p| !desired.password_on_create_only && hashes_differ(p, hash));
        // An account without a password cannot be unlocked.
        let can_unlock = hash.starts_with('!') && !without_lock_prefix(hash).is_empty();
        if let Some(password) = password {
            let (before, after) =
                (Value::str(hash).into_secret(), Value::str(password).into_secret());
            found.push(Difference {
                name: "password",
                before,
                after,
                tool: ChangeTool::Password,
                options: Vec::new(),
            });
        } else if let Some(locked) =
            desired.locked.filter(|lock| if *lock { !hash.starts_with('!') } else { can_unlock })
        {
            let options = vec![if locked { "-L" } else { "-U" }.to_string()];
            found.push(Difference {
                name: "password_lock",
                before: (!locked).into(),
                after: locked.into(),
                tool: ChangeTool::Account,
                options,
            });
        }
    }

    /// Returns the groups that should list the user as a member, sorted. This can include the
    /// primary group, because some programs read only the member lists.
    pub(super) fn wanted_groups(
        &mut self,
        user: &User,
        desired: &DesiredUser,
        groups: &[String],
    ) -> Result<Vec<String>, ModuleError> {
        let mut wanted = if desired.append { user.groups.clone() } else { Vec::new() };
        for group in groups.iter().filter(|g| !g.is_empty()) {
            wanted.push(self.resolve_group(group)?.0);
        }
        wanted.sort();
        wanted.dedup();
        Ok(wanted)
    }
}

/// Turns a difference in groups into `+GROUP` and `-GROUP` steps for `lgroupmod`, since `lusermod`
/// cannot set groups.
fn use_lgroupmod(groups: &mut Difference, current: &[String]) {
    let wanted: Vec<String> =
        groups.after.as_list().into_iter().flatten().map(Value::to_string).collect();
    groups.tool = ChangeTool::Groups;
    groups.options =
        wanted.iter().filter(|g| !current.contains(g)).map(|g| format!("+{g}")).collect();
    groups.options.extend(current.iter().filter(|g| !wanted.contains(g)).map(|g| format!("-{g}")));
}

/// Converts the `expires` timestamp from seconds to days since 1970. Returns `None` for a negative
/// one, which means never.
pub(super) fn expiry_in_days(seconds: f64) -> Option<i64> {
    (seconds >= 0.0).then_some((seconds / 86400.0).floor() as i64)
}

/// Formats a number of days since 1970 as a date such as `2026-11-21`.
pub(super) fn format_date(days: i64) -> String {
    let time = jiff::Timestamp::from_second(days.saturating_mul(86_400));
    // `useradd` also accepts the number of days.
    time.map_or_else(|_| days.to_string(), |time| time.strftime("%F").to_string())
}
