//! Manages users and groups. Looks them up in the host's name service, and makes changes with the
//! system's own tools.

mod defaults;
mod groups;
mod homes;
mod keys;
pub mod lookup;
mod preconditions;
mod sources;
mod users;

use super::{Command, Host};
pub use groups::{DesiredGroup, Group};
pub use keys::{DesiredKeyPair, SshKeyInfo};
pub use protocol::arguments::home_of;
pub use protocol::name_service::{GroupEntry, PasswdEntry, parse_group, parse_passwd};
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;
pub use users::{Ageing, DesiredUser, User};

/// Manages the users and groups of a host.
pub struct Accounts<'a> {
    host: &'a mut Host,
}

/// The overlay's resource kind for users. The state of a user or group is a map with `uid`, `gid`
/// and so on, or null after removal.
pub(crate) const USER: &str = "user";
/// The overlay's resource kind for groups. See [`USER`].
pub(crate) const GROUP: &str = "group";

impl Host {
    /// Returns a handle for managing users and groups.
    pub fn accounts(&mut self) -> Accounts<'_> {
        Accounts { host: self }
    }
}

/// One line of `/etc/shadow`. Durations and dates are in whole days, and `None` if the field is
/// empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShadowEntry {
    /// The password hash.
    pub hash: String,
    /// The minimum number of days between password changes.
    pub least: Option<i64>,
    /// The number of days after which the password expires.
    pub most: Option<i64>,
    /// The number of days of warning before the password expires.
    pub warn: Option<i64>,
    /// The number of days from password expiry until the account is disabled.
    pub inactive: Option<i64>,
    /// The account's expiry date, in days since 1970.
    pub expires: Option<i64>,
}

/// Parses a user's entry from the contents of `/etc/shadow`.
pub(crate) fn parse_shadow(text: &str, user: &str) -> Option<ShadowEntry> {
    let line = text.lines().find(|l| l.split(':').next() == Some(user))?;
    let fields: Vec<&str> = line.split(':').collect();
    let days =
        |field: usize| fields.get(field).and_then(|d| d.parse().ok()).filter(|d: &i64| *d >= 0);
    Some(ShadowEntry {
        hash: fields.get(1)?.to_string(),
        least: days(3),
        most: days(4),
        warn: days(5),
        inactive: days(6),
        expires: days(7),
    })
}

impl Accounts<'_> {
    /// Reads a file of the host as text; a missing file is empty.
    fn read_text(&mut self, file: &str) -> Result<String, ModuleError> {
        let bytes = self.host.files().read(Path::new(file))?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Runs an account program such as `useradd`, except in a plan. Fails with the message
    /// `error_context` if its exit code is not 0.
    fn run_account_tool(
        &mut self,
        argv: Vec<String>,
        stdin: Option<Vec<u8>>,
        error_context: &str,
    ) -> Result<(), ModuleError> {
        match self.host.run_mutating(&Command { stdin, ..Command::new(argv).uninterruptible() })? {
            Some(output) => output.require_success(error_context).map(|_| ()),
            None => Ok(()),
        }
    }
}

/// Returns true if `program` is in one of the standard `bin` or `sbin` directories. This
/// distinguishes shadow-utils from BusyBox, which has `adduser` and `addgroup` instead.
fn has_program(program: &str) -> bool {
    ["/usr/sbin", "/sbin", "/usr/bin", "/bin"]
        .iter()
        .any(|directory| Path::new(directory).join(program).exists())
}

fn did_not_converge(kind: &str, name: &str, attributes: &[String]) -> ModuleError {
    Failure::new(format!("{kind} {name} did not converge: {} still differ although the account tools reported no error", attributes.join(", ")))
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_files() {
        let users = parse_passwd(
            "root:x:0:0:root:/root:/bin/bash\n# no\n+::::::\nsync:x:4:65534:a,b:/bin:/bin/sync\n",
        );
        assert_eq!(users.len(), 2);
        assert_eq!((users[1].uid, users[1].gid, users[1].comment.as_str()), (4, 65534, "a,b"));
        let groups = parse_group("root:x:0:\nadm:x:4:syslog,ubuntu\nbad\n");
        assert_eq!(
            groups[1],
            GroupEntry {
                name: "adm".into(),
                gid: 4,
                members: vec!["syslog".into(), "ubuntu".into()]
            }
        );
        let entry = parse_shadow("a:!:1::::::\nb:$6$x:1:0:9:7::19000:\n", "b").unwrap();
        assert_eq!(
            (entry.hash.as_str(), entry.least, entry.most, entry.warn),
            ("$6$x", Some(0), Some(9), Some(7))
        );
        assert_eq!((entry.inactive, entry.expires), (None, Some(19000)));
        assert_eq!(parse_shadow("", "b"), None);
    }
}
