//! Snapshots of everything that affects login access, compared before and after commands whose
//! effects are unknown.

use super::login::has_directory_login;
use super::restore_commands::{RollbackPhase, RollbackStep, read_label, restore_label};
use crate::Host;
use crate::command::quoted;
use crate::records::ledger::removal_check::save_last_copy_commands;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Files that affect logins, and directories in which every file does.
const LOGIN_FILES: [&str; 7] = [
    "/etc/doas.conf",
    "/etc/hosts.allow",
    "/etc/hosts.deny",
    "/etc/nologin",
    "/etc/security/access.conf",
    "/etc/sudoers",
    "/run/nologin",
];
const LOGIN_DIRECTORIES: [&str; 5] =
    ["/etc/doas.d", "/etc/pam.d", "/etc/ssh", "/etc/ssh/sshd_config.d", "/etc/sudoers.d"];
/// Programs that are needed to log in or to escalate privileges.
const LOGIN_PROGRAMS: [&str; 6] = [
    "/bin/su",
    "/bin/sh",
    "/usr/bin/doas",
    "/usr/bin/sudo",
    "/usr/sbin/sshd",
    "/usr/lib/openssh/sshd-session",
];
/// The files that sshd reads from a user's `.ssh`.
const USER_SSHD_FILES: [&str; 3] = ["authorized_keys", "authorized_keys2", "rc"];
/// Larger files are not login configuration, so their content is not saved.
const MAX_SAVED_FILE_BYTES: u64 = 1 << 20;

/// The logged-in user and the SSH port.
pub(super) struct LoginTarget<'a> {
    pub(super) user: &'a str,
    pub(super) home: &'a Path,
    pub(super) shell: &'a Path,
    pub(super) ssh_port: Option<u16>,
}

/// A snapshot of one path.
#[derive(Debug, Clone)]
struct PathSnapshot {
    /// Detects writes without reading the file.
    stamp: [i64; 4],
    uid_gid_mode: [u32; 3],
    label: Option<String>,
    is_directory: bool,
    content: Option<Arc<Vec<u8>>>,
}

impl PathSnapshot {
    /// Returns true if both snapshots have the same owner, group, mode, label, type and content.
    fn same_as(&self, other: &PathSnapshot) -> bool {
        (self.uid_gid_mode, self.is_directory, &self.content)
            == (other.uid_gid_mode, other.is_directory, &other.content)
            && self.label == other.label
    }

    /// Snapshots a path's owner, mode and content. Reuses the content of the earlier snapshot
    /// `previous` if the file is unchanged since.
    fn read(path: &Path, meta: &Metadata, previous: Option<&PathSnapshot>) -> PathSnapshot {
        let stamp = stamp(meta);
        let cached_content = previous
            .filter(|previous| previous.stamp == stamp)
            .map(|previous| previous.content.clone());
        let saves_content = meta.is_file()
            && meta.size() <= MAX_SAVED_FILE_BYTES
            && !LOGIN_PROGRAMS.iter().any(|program| path == Path::new(program));
        let read = || if saves_content { fs::read(path).ok().map(Arc::new) } else { None };
        let uid_gid_mode = [meta.uid(), meta.gid(), meta.mode() & 0o7777];
        PathSnapshot {
            stamp,
            uid_gid_mode,
            label: read_label(path),
            is_directory: meta.is_dir(),
            content: cached_content.unwrap_or_else(read),
        }
    }
}

/// Returns a file's inode, size and ctime, which show whether it was written without reading it.
fn stamp(meta: &Metadata) -> [i64; 4] {
    [meta.ino().cast_signed(), meta.size().cast_signed(), meta.ctime(), meta.ctime_nsec()]
}

/// A snapshot of everything that affects logins.
#[derive(Debug, Clone, Default)]
pub(crate) struct LoginState {
    paths: BTreeMap<PathBuf, PathSnapshot>,
    /// For the logged-in user and root: the command that restores the account.
    accounts: BTreeMap<String, String>,
    /// Detects writes to the account databases without reading them.
    account_file_stamps: Vec<Option<[i64; 4]>>,
    /// True if something is listening on the port of the SSH connection.
    is_listening: bool,
    /// The nftables generation number, which counts changes to the kernel's rules.
    nftables_generation: Option<u32>,
}

impl LoginState {
    /// Snapshots the files, accounts, SSH listener and firewall generation that affect logins.
    /// Reuses from `last` what has not been written since.
    pub(super) fn read(host: &mut Host, target: &LoginTarget<'_>, last: &LoginState) -> LoginState {
        let is_client_config = |path: &Path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            path.starts_with("/etc/ssh")
                && (name.starts_with("ssh_config")
                    || name.starts_with("ssh_known")
                    || name == "moduli")
        };
        let ssh = target.home.join(".ssh");
        let entries_of = |directory: &&str| {
            fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
        };
        let all =
            LOGIN_FILES.iter().chain(&LOGIN_DIRECTORIES).chain(&LOGIN_PROGRAMS).map(PathBuf::from);
        let all = all
            .chain(LOGIN_DIRECTORIES.iter().flat_map(entries_of))
            .chain(USER_SSHD_FILES.iter().map(|name| ssh.join(name)));
        let all = all.chain([ssh.clone(), target.home.to_path_buf(), target.shell.to_path_buf()]);
        let all = all.chain(has_directory_login().then(|| PathBuf::from("/etc/nsswitch.conf")));
        let entry = |path: PathBuf| {
            let meta = fs::metadata(&path).ok()?;
            let entry = PathSnapshot::read(&path, &meta, last.paths.get(&path));
            Some((path, entry))
        };
        let paths = all.filter(|path| !is_client_config(path)).filter_map(entry).collect();
        let account_file_stamps = ["/etc/passwd", "/etc/shadow", "/etc/group"]
            .map(|file| fs::metadata(file).ok().map(|meta| stamp(&meta)))
            .to_vec();
        let account =
            |name: &str| Some((name.to_owned(), host.account_restore_command(name).ok()??));
        let accounts = match account_file_stamps == last.account_file_stamps {
            true => last.accounts.clone(),
            false => [target.user]
                .into_iter()
                .filter(|user| *user != "root")
                .chain(["root"])
                .filter_map(account)
                .collect(),
        };
        LoginState {
            paths,
            accounts,
            account_file_stamps,
            is_listening: target.ssh_port.is_some_and(is_listening),
            nftables_generation: nftables_generation(),
        }
    }

    /// Returns true if files, accounts or firewall rules differ in the later snapshot `now`, or the
    /// SSH port has lost its listener.
    pub(super) fn differs(&self, now: &LoginState) -> bool {
        let is_same = |path: &PathBuf| match (self.paths.get(path), now.paths.get(path)) {
            (Some(before), Some(after)) => before.same_as(after),
            (before, after) => before.is_none() && after.is_none(),
        };
        let are_paths_unchanged = self.paths.keys().chain(now.paths.keys()).all(is_same);
        !are_paths_unchanged
            || self.accounts != now.accounts
            || self.is_listening && !now.is_listening
            || self.nftables_generation != now.nftables_generation
    }

    /// Appends to `steps` the commands that restore this snapshot where `now` differs, saving old
    /// file content in `directory`. Firewall rules are left out, as only their generation number is
    /// known.
    pub(super) fn add_restore_steps(
        &self,
        now: &LoginState,
        directory: &Path,
        steps: &mut Vec<RollbackStep>,
    ) -> Result<(), ModuleError> {
        let mut needs_sshd_restart = self.is_listening && !now.is_listening;
        let mut names: Vec<&PathBuf> = self.paths.keys().chain(now.paths.keys()).collect();
        // Path steps run in reverse order, so a directory's content is added before the directory.
        names.sort();
        names.dedup();
        for path in names.into_iter().rev() {
            let (before, after) = (self.paths.get(path), now.paths.get(path));
            if before.zip(after).is_some_and(|(before, after)| before.same_as(after)) {
                continue;
            }
            needs_sshd_restart |= path.starts_with("/etc/ssh");
            let name = path.display().to_string();
            let command = match before {
                None if after.is_some_and(|after| after.is_directory) => {
                    format!("rmdir -- {}", quoted(&name))
                }
                // The command may have moved the file here.
                None => {
                    format!("{}rm -f -- {}", save_last_copy_commands(&name, None), quoted(&name))
                }
                Some(before) => before.restore_command(&name, directory, steps.len())?,
            };
            let is_directory = before.or(after).is_some_and(|entry| entry.is_directory);
            let resource =
                ResourceId::new(if is_directory { Kind::Directory } else { Kind::File }, name);
            // The first backup holds the original state.
            if !steps
                .iter()
                .any(|step| step.phase == RollbackPhase::Path && step.resource == resource)
            {
                steps.push(RollbackStep { phase: RollbackPhase::Path, command, resource });
            }
        }
        let changed_accounts =
            self.accounts.iter().filter(|(name, line)| now.accounts.get(*name) != Some(line));
        steps.extend(changed_accounts.map(|(name, line)| RollbackStep {
            phase: RollbackPhase::System,
            command: line.clone(),
            resource: ResourceId::new(Kind::User, name),
        }));
        if needs_sshd_restart {
            let line = "systemctl restart ssh 2>/dev/null || systemctl restart sshd 2>/dev/null || service ssh restart 2>/dev/null || \
                service sshd restart";
            steps.push(RollbackStep {
                phase: RollbackPhase::Service,
                command: line.into(),
                resource: ResourceId::new(Kind::Service, "ssh"),
            });
        }
        Ok(())
    }
}

impl PathSnapshot {
    /// Returns the shell command that restores the path `name` to this snapshot, after saving its
    /// content as `directory/number`.
    fn restore_command(
        &self,
        name: &str,
        directory: &Path,
        number: usize,
    ) -> Result<String, ModuleError> {
        let ([uid, gid, mode], name) = (self.uid_gid_mode, quoted(name));
        let set_owner_and_mode = |name: &str| {
            format!("chown {uid}:{gid} -- {name}; chmod {mode:o} -- {name}")
                + &restore_label(self.label.as_deref(), name)
        };
        let Some(content) = &self.content else {
            let mkdir =
                if self.is_directory { format!("mkdir -p -- {name}; ") } else { String::new() };
            return Ok(mkdir + &set_owner_and_mode(&name));
        };
        let copy = directory.join(number.to_string());
        let write = || {
            fs::OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(true)
                .mode(0o600)
                .open(&copy)?
                .write_all(content)
        };
        write()
            .map_err(|e| ModuleError::failed(format!("cannot write {}: {e}", copy.display())))?;
        // Restore atomically, through a temporary copy next to the file. The path may be a link.
        Ok(format!(
            "at=$(readlink -f -- {name}) && cp -- {{folder}}/{number} \"$at.engine\" && {} && mv -f -- \"$at.engine\" \"$at\"",
            set_owner_and_mode("\"$at.engine\"").replace("; ", " && ")
        ))
    }
}

/// Returns true if a TCP port has a listener. A netlink query scans only the listening sockets,
/// whereas reading `/proc/net/tcp` scans all connections, which takes milliseconds.
pub(super) fn is_listening(port: u16) -> bool {
    // `AF_INET` and `AF_INET6`.
    for family in [2, 10] {
        match query_listener(family, port) {
            Some(true) => return true,
            Some(false) => {}
            None => return has_listener_in_proc(port),
        }
    }
    false
}

/// Returns true if the TCP tables in proc(5) list a socket on this port in state 0A (listening).
fn has_listener_in_proc(port: u16) -> bool {
    let port = format!(":{port:04X}");
    ["/proc/net/tcp", "/proc/net/tcp6"].iter().filter_map(|file| fs::read_to_string(file).ok()).any(
        |table| {
            let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
            rows.into_iter().any(|row| {
                row.get(3) == Some(&"0A") && row.get(1).is_some_and(|local| local.ends_with(&port))
            })
        },
    )
}

/// Queries the kernel through sock_diag(7) for a listener on a TCP port of this address family;
/// `None` if the query fails.
fn query_listener(family: u8, port: u16) -> Option<bool> {
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const DONE: u16 = 3;
    // A netlink header (length, type, dump request flags, sequence number, sender), followed by the
    // family, the protocol, no extensions, state 10, and a socket ID with only the local port set.
    let mut request = Vec::new();
    request.extend(72_u32.to_ne_bytes());
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(0x301_u16.to_ne_bytes());
    request.extend([0; 8]);
    request.extend([family, 6, 0, 0]);
    request.extend((1_u32 << 10).to_ne_bytes());
    request.extend(port.to_be_bytes());
    request.extend([0; 46]);
    let reply = crate::calls::sock_diag_request(&request)?;
    match u16::from_ne_bytes([*reply.get(4)?, *reply.get(5)?]) {
        SOCK_DIAG_BY_FAMILY => Some(true),
        DONE => Some(false),
        _ => None,
    }
}

/// Returns the generation number of the kernel's nftables ruleset (`NFT_MSG_GETGEN` in
/// `linux/netfilter/nf_tables.h`). Every rule change increments it, including those of
/// iptables-nft. `None` if the query fails; it requires root.
fn nftables_generation() -> Option<u32> {
    // A netlink header (length, type, flags, sequence number, sender) and a netfilter header
    // (family, version, resource).
    let mut request = Vec::new();
    request.extend(20_u32.to_ne_bytes());
    request.extend((10_u16 << 8 | 16).to_ne_bytes());
    request.extend(1_u16.to_ne_bytes());
    request.extend([0; 12]);
    let reply = crate::calls::netfilter_request(&request)?;
    // The headers are followed by the generation attribute: length 8, type 1.
    let has_generation = reply.len() >= 28
        && reply[4..6] == (10_u16 << 8 | 15).to_ne_bytes()
        && reply[20..24] == [8_u16.to_ne_bytes(), 1_u16.to_ne_bytes()].concat()[..];
    has_generation.then(|| reply.get(24..28)?.try_into().ok().map(u32::from_be_bytes)).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listeners_are_found_in_any_configuration() {
        for address in ["127.0.0.1:0", "[::1]:0"] {
            let Ok(listener) = std::net::TcpListener::bind(address) else { continue };
            let port = listener.local_addr().unwrap().port();
            // A connection keeps the port in use after the listener is closed.
            let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            let served = listener.accept().unwrap();
            assert!(is_listening(port) && has_listener_in_proc(port), "{address}");
            // Closing is not enough while another test forks, as the child shares the socket.
            rustix::net::shutdown(&listener, rustix::net::Shutdown::Both).unwrap();
            assert!(!is_listening(port) && !has_listener_in_proc(port), "{address}");
            drop((client, served));
        }
    }
}
