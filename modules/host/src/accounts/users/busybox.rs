//! User management rules that apply only to BusyBox systems such as Alpine.

use super::{DesiredUser, User, without_lock_prefix};
use crate::accounts::{Accounts, has_program};
use protocol::outcome::ModuleError;
use std::path::Path;

/// Returns true on Alpine, even with shadow-utils installed, and on any host that has only BusyBox.
pub(super) fn is_busybox_host() -> bool {
    Path::new("/etc/alpine-release").exists() || (!has_program("useradd") && has_program("busybox"))
}

/// Returns the lock state to apply: a locked password stays locked unless the task unlocks it. The
/// bare `!` of a new account is not a locked password.
pub(super) fn desired_lock(user: &User, desired: &DesiredUser) -> Option<bool> {
    let hash = user.shadow.as_ref().map_or("", |shadow| shadow.hash.as_str());
    let is_locked = hash.starts_with('!') && !without_lock_prefix(hash).is_empty();
    desired.locked.or(is_locked.then_some(true))
}

impl Accounts<'_> {
    /// Warns if `/etc/shells` lists shells and `shell` is not among them.
    pub(super) fn warn_if_shell_is_unlisted(&mut self, shell: &str) -> Result<(), ModuleError> {
        if is_unlisted(shell, &self.read_text("/etc/shells")?) {
            self.host.warn(format!("the shell {shell} is not listed in /etc/shells"));
        }
        Ok(())
    }
}

fn is_unlisted(shell: &str, shells: &str) -> bool {
    !shell.is_empty() && !shells.is_empty() && shells.lines().all(|line| line.trim() != shell)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::ShadowEntry;

    #[test]
    fn a_password_stays_locked_unless_the_task_unlocks_it() {
        for (hash, locked, expected) in [
            ("!$6$x", None, Some(true)),
            ("!$6$x", Some(false), Some(false)),
            ("$6$x", None, None),
            ("!", None, None),
        ] {
            let shadow = Some(ShadowEntry { hash: hash.into(), ..ShadowEntry::default() });
            let user = User { shadow, ..User::default() };
            let desired = DesiredUser { locked, ..DesiredUser::default() };
            assert_eq!(desired_lock(&user, &desired), expected, "{hash}");
        }
    }

    #[test]
    fn finds_unlisted_shells() {
        let shells = "# /bin/zsh\n/bin/ash \n";
        assert!(is_unlisted("/bin/zsh", shells));
        assert!(!is_unlisted("/bin/ash", shells));
        assert!(!is_unlisted("/bin/zsh", ""));
    }
}
