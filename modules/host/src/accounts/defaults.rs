//! The defaults that `useradd` applies to a new user, read from `/etc/default/useradd` and
//! `/etc/login.defs`.

use super::{Accounts, has_program};
use protocol::outcome::ModuleError;

/// Defaults for the settings that a task omits.
pub(super) struct UserDefaults {
    /// The directory in which homes are created.
    pub(super) home_base: String,
    pub(super) shell: String,
    pub(super) skeleton: String,
    /// True if each user gets a new group with the same name.
    pub(super) has_own_group: bool,
    /// The primary group of users who have no group of their own.
    pub(super) shared_group: String,
}

impl Accounts<'_> {
    pub(super) fn user_defaults(&mut self) -> Result<UserDefaults, ModuleError> {
        // On some systems only root can read this file. Other users cannot create accounts anyway.
        let useradd = self.read_text("/etc/default/useradd").unwrap_or_default();
        let setting = |name: &str| {
            let value = useradd
                .lines()
                .rev()
                .find_map(|line| line.trim().strip_prefix(name)?.strip_prefix('='))?;
            Some(value.trim().to_owned()).filter(|value| !value.is_empty())
        };
        // BusyBox's `adduser` always creates a group.
        let has_own_group = !has_program("useradd")
            || self
                .login_defs_setting("USERGROUPS_ENAB")?
                .is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        Ok(UserDefaults {
            home_base: setting("HOME").unwrap_or_else(|| "/home".into()),
            shell: setting("SHELL").unwrap_or_default(),
            skeleton: setting("SKEL").unwrap_or_else(|| "/etc/skel".into()),
            has_own_group,
            shared_group: setting("GROUP").unwrap_or_else(|| "100".into()),
        })
    }

    /// Returns the value of a setting in `/etc/login.defs`. If it is set more than once, the last
    /// line wins.
    pub(super) fn login_defs_setting(&mut self, name: &str) -> Result<Option<String>, ModuleError> {
        let value = |line: &str| {
            let mut words = line.split_whitespace();
            words.next().filter(|first| *first == name).and(words.next()).map(str::to_owned)
        };
        Ok(self.read_text("/etc/login.defs")?.lines().rev().find_map(value))
    }
}
