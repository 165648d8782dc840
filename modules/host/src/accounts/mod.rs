//! Users and groups: read from /etc/passwd, /etc/group and /etc/shadow, changed by the system's own programs.

mod defaults;
mod groups;
mod homes;
mod keys;
pub mod lookup;
mod possible;
mod users;

use super::{Command, Host};
pub use crate::formats::passwd::{GroupEntry, PasswdEntry, parse_group, parse_passwd};
pub use groups::{DesiredGroup, Group};
pub use keys::{KeyFound, KeyPair};
pub use protocol::arguments::home_of;
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;
pub use users::{Ageing, DesiredUser, User};

/// Accounts of a host.
pub struct Accounts<'a> {
    host: &'a mut Host,
}

/// The kinds' names in the overlay's memory; their states are dictionaries with `uid`, `gid`, … that are null once removed.
pub(crate) const USER: &str = "user";
/// See [`USER`].
pub(crate) const GROUP: &str = "group";

impl Host {
    /// Users and groups.
    pub fn accounts(&mut self) -> Accounts<'_> {
        Accounts { host: self }
    }
}

/// One line of /etc/shadow; days are whole ones, `None` where the field is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShadowEntry {
    /// The password's hash.
    pub hash: String,
    /// Days that must pass between two changes of the password.
    pub least: Option<i64>,
    /// Days after which the password must be changed.
    pub most: Option<i64>,
    /// Days of warning before that.
    pub warn: Option<i64>,
    /// Days after that until the account is disabled.
    pub inactive: Option<i64>,
    /// Day since 1970 on which the account expires.
    pub expires: Option<i64>,
}

/// What /etc/shadow says of a user.
pub(crate) fn parse_shadow(text: &str, user: &str) -> Option<ShadowEntry> {
    let line = text.lines().find(|l| l.split(':').next() == Some(user))?;
    let f: Vec<&str> = line.split(':').collect();
    let days = |field: usize| f.get(field).and_then(|d| d.parse().ok()).filter(|d: &i64| *d >= 0);
    Some(ShadowEntry { hash: f.get(1)?.to_string(), least: days(3), most: days(4), warn: days(5), inactive: days(6), expires: days(7) })
}

impl Accounts<'_> {
    /// Reads a file of the host as text; a missing file is empty.
    fn text(&mut self, file: &str) -> Result<String, ModuleError> {
        let bytes = self.host.files().read(Path::new(file))?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Returns the output of `getent <database> <key>` if the name service has sources beyond the files (LDAP, SSSD) and knows the key.
    fn elsewhere(&mut self, database: &str, key: &str) -> Option<String> {
        let configured = std::fs::read_to_string("/etc/nsswitch.conf").unwrap_or_default();
        let line = configured.lines().find_map(|l| l.strip_prefix(database)?.strip_prefix(':').map(str::to_string))?;
        let other = line.split_whitespace().any(|s| !matches!(s, "files" | "systemd" | "compat") && !s.starts_with('['));
        if !other {
            return None;
        }
        let output = self.host.query(&Command::new(["getent", database, key])).ok()?;
        output.success().then(|| output.text())
    }

    /// Runs an account program such as `useradd`, except in a plan. Fails with the message `doing` if its exit code is not 0.
    fn act(&mut self, argv: Vec<String>, stdin: Option<Vec<u8>>, doing: &str) -> Result<(), ModuleError> {
        match self.host.perform(&Command { stdin, ..Command::new(argv).whole() })? {
            Some(output) => output.require(doing).map(|_| ()),
            None => Ok(()),
        }
    }
}

/// Returns true if `program` is in one of the standard `bin` or `sbin` folders. This tells shadow-utils from BusyBox, which has `adduser`
/// and `addgroup` instead.
fn has(program: &str) -> bool {
    ["/usr/sbin", "/sbin", "/usr/bin", "/bin"].iter().any(|folder| Path::new(folder).join(program).exists())
}

fn did_not_converge(kind: &str, name: &str, what: &[String]) -> ModuleError {
    Failure::new(format!("{kind} {name} did not converge: {} still differ after the system's programs ran without error", what.join(", ")))
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_files() {
        let users = parse_passwd("root:x:0:0:root:/root:/bin/bash\n# no\n+::::::\nsync:x:4:65534:a,b:/bin:/bin/sync\n");
        assert_eq!(users.len(), 2);
        assert_eq!((users[1].uid, users[1].gid, users[1].comment.as_str()), (4, 65534, "a,b"));
        let groups = parse_group("root:x:0:\nadm:x:4:syslog,ubuntu\nbad\n");
        assert_eq!(groups[1], GroupEntry { name: "adm".into(), gid: 4, members: vec!["syslog".into(), "ubuntu".into()] });
        let entry = parse_shadow("a:!:1::::::\nb:$6$x:1:0:9:7::19000:\n", "b").unwrap();
        assert_eq!((entry.hash.as_str(), entry.least, entry.most, entry.warn), ("$6$x", Some(0), Some(9), Some(7)));
        assert_eq!((entry.inactive, entry.expires), (None, Some(19000)));
        assert_eq!(parse_shadow("", "b"), None);
    }
}
