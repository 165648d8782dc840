//! Looks up users, groups and host names as this machine's name service (NSS) does.
//!
//! A static executable cannot load NSS plugins. The local files are read directly, and `getent`
//! asks the other sources, such as SSSD or LDAP. Without such sources, no program is started.

#![expect(clippy::disallowed_methods, reason = "arguments are parsed before there is a `Host`")]

mod entries;

pub use entries::{GroupEntry, PasswdEntry, parse_group, parse_passwd};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::process::Command;

/// The exit code of `getent` for an unknown key.
const GETENT_NOT_FOUND: i32 = 2;

/// Identifies an account.
#[derive(Debug, Clone, Copy)]
pub enum Key<'a> {
    /// Any spelling that the name service accepts, such as `Ann` or `ann@corp`.
    Name(&'a str),
    /// A UID or GID.
    Id(u32),
}

impl Key<'_> {
    fn to_text(self) -> String {
        match self {
            Key::Name(name) => name.to_owned(),
            Key::Id(id) => id.to_string(),
        }
    }
}

/// A user or a group.
pub trait Account: Clone + Send + 'static {
    /// The database's name in nsswitch.conf(5).
    const DATABASE: &'static str;
    /// The file of local accounts.
    const FILE: &'static str;

    /// Parses lines in the format of that file.
    fn parse(text: &str) -> Vec<Self>;
    /// Returns the canonical name.
    fn name(&self) -> &str;
    /// Returns the UID of a user, or the GID of a group.
    fn id(&self) -> u32;
}

impl Account for PasswdEntry {
    const DATABASE: &'static str = "passwd";
    const FILE: &'static str = "/etc/passwd";

    fn parse(text: &str) -> Vec<Self> {
        parse_passwd(text)
    }
    fn name(&self) -> &str {
        &self.name
    }
    fn id(&self) -> u32 {
        self.uid
    }
}

impl Account for GroupEntry {
    const DATABASE: &'static str = "group";
    const FILE: &'static str = "/etc/group";

    fn parse(text: &str) -> Vec<Self> {
        parse_group(text)
    }
    fn name(&self) -> &str {
        &self.name
    }
    fn id(&self) -> u32 {
        self.gid
    }
}

/// Looks up a user. As with getpwnam(3), a directory that cannot be asked has no users.
pub fn user(key: Key<'_>) -> Option<PasswdEntry> {
    local_user(key).or_else(|| find_in_directory(key).ok()?)
}

/// Looks up a user in the local file only.
pub fn local_user(key: Key<'_>) -> Option<PasswdEntry> {
    find_in_text(&read(PasswdEntry::FILE), key)
}

/// Returns the accounts in the local file. A directory's accounts usually cannot be listed.
pub fn local_accounts<A: Account>() -> Vec<A> {
    A::parse(&read(A::FILE))
}

/// Finds an account in the content of the local file.
pub fn find_in_text<A: Account>(text: &str, key: Key<'_>) -> Option<A> {
    let has_key = |line: &&str| match key {
        Key::Name(name) => line.split(':').next() == Some(name),
        Key::Id(id) => line.split(':').nth(2).is_some_and(|field| field.parse() == Ok(id)),
    };
    text.lines().filter(has_key).find_map(|line| A::parse(line).pop())
}

/// Looks up an account that the local file lacks. The result has the canonical name.
pub fn find_in_directory<A: Account>(key: Key<'_>) -> io::Result<Option<A>> {
    if !has_directory::<A>() {
        return Ok(None);
    }
    let found = A::parse(&getent(A::DATABASE, &key.to_text())?).into_iter().next();
    Ok(found.filter(|account| match key {
        // `getent` takes a number for an ID.
        Key::Name(name) if name.trim().parse::<u64>().is_ok() => account.name() == name,
        _ => true,
    }))
}

/// Returns true if accounts have a source other than the local file.
pub fn has_directory<A: Account>() -> bool {
    sources(&read("/etc/nsswitch.conf"), A::DATABASE).any(|source| match source {
        "files" => false,
        "compat" => read(A::FILE).lines().any(|line| line.starts_with('+')),
        _ => true,
    })
}

/// Returns the GIDs of a user's supplementary groups. Unlike a group's list of members, this covers
/// nested groups, and directories that omit the members.
pub fn supplementary_gids(user: &str) -> io::Result<Vec<u32>> {
    let output = getent("initgroups", user)?;
    let gids = output.strip_prefix(user).unwrap_or_default().split_whitespace();
    Ok(gids.filter_map(|gid| gid.parse().ok()).collect())
}

/// Resolves a host name or an IP address. An IPv6 address may be in brackets.
pub fn resolve_host(name: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let name = name.trim_start_matches('[').trim_end_matches(']');
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    let from_files_and_dns = || (name, port).to_socket_addrs().map(Vec::from_iter);
    let from_all_sources = || {
        let output = getent("ahosts", name).ok()?;
        let address = |line: &str| (line.split(' ').next()?, port).to_socket_addrs().ok()?.next();
        let mut addresses: Vec<SocketAddr> = output.lines().filter_map(address).collect();
        addresses.dedup();
        (!addresses.is_empty()).then_some(addresses)
    };
    let configuration = read("/etc/nsswitch.conf");
    let may_answer = |source: &&str| {
        *source != "files" && (!source.ends_with("_minimal") || name.ends_with(".local"))
    };
    match sources(&configuration, "hosts").filter(may_answer).position(|source| source != "dns") {
        None => from_files_and_dns(),
        Some(0) => from_all_sources().map_or_else(from_files_and_dns, Ok),
        Some(_) => from_files_and_dns().or_else(|error| from_all_sources().ok_or(error)),
    }
}

/// Returns a database's sources in the content of nsswitch.conf(5), without the actions.
fn sources<'a>(configuration: &'a str, database: &'a str) -> impl Iterator<Item = &'a str> {
    configuration
        .lines()
        .filter_map(|line| line.split('#').next()?.split_once(':'))
        .filter(move |(name, _)| name.trim() == database)
        .flat_map(|(_, sources)| sources.split(['[', ']']).step_by(2))
        .flat_map(str::split_whitespace)
}

/// Returns the entries for a key; nothing if there are none, or if `getent` is not installed.
fn getent(database: &str, key: &str) -> io::Result<String> {
    if key.is_empty() || key.starts_with('-') || key.contains('\0') {
        return Ok(String::new());
    }
    let output = match Command::new("getent").args([database, key]).output() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(String::new()),
        output => output?,
    };
    match output.status.code() {
        Some(0 | GETENT_NOT_FOUND) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => Err(io::Error::other(format!("`getent {database}` failed ({})", output.status))),
    }
}

/// Reads a file of the name service. The C library also treats an unreadable one as empty.
fn read(path: &str) -> String {
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sources_omit_comments_and_actions() {
        let text =
            "# passwd: ldap\npasswd:  files systemd # sss\ngroup: files [ !UNAVAIL=return ] sss\n";
        assert!(sources(text, "passwd").eq(["files", "systemd"]));
        assert!(sources(text, "group").eq(["files", "sss"]));
    }

    #[test]
    fn the_first_valid_line_with_the_key_is_found() {
        let text = "+@nis::::::\nwww:x\nwww:x:33:34::/var/www:/bin/sh\n33:x:33:1::/other:\n";
        let home = |key| find_in_text::<PasswdEntry>(text, key).map(|user| user.home);
        assert_eq!(home(Key::Name("www")).as_deref(), Some("/var/www"));
        assert_eq!(home(Key::Id(33)).as_deref(), Some("/var/www"));
        assert_eq!(home(Key::Name("33")).as_deref(), Some("/other"));
        assert_eq!((home(Key::Id(34)), home(Key::Name("+@nis"))), (None, None));
    }
}
