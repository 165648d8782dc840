//! Identifies the changes that affect login access: those to sshd, accounts, `sudo`, the network
//! and firewalls.

use super::login::{Login, controller_login, has_directory_login};
use crate::firewall::Backend;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use std::collections::HashMap;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

/// Prefixes of the paths that configure the network and firewalls.
const NETWORK_PATHS: &[&str] = &[
    "/etc/default/ufw",
    "/etc/firewalld",
    "/etc/iptables",
    "/etc/netplan",
    "/etc/network/",
    "/etc/NetworkManager",
    "/etc/nftables",
    "/etc/sysconfig/ip6tables",
    "/etc/sysconfig/iptables",
    "/etc/sysconfig/network",
    "/etc/sysconfig/nftables",
    "/etc/systemd/network",
    "/etc/systemd/system/engine-firewall",
    "/etc/systemd/system/nftables",
    "/etc/ufw",
    "/run/nftables",
];

/// Prefixes of the paths that sshd needs in order to start.
const SSH_SERVER_PATHS: &[&str] = &[
    "/etc/default/ssh",
    "/etc/ssh/ssh_host_",
    "/etc/ssh/sshd_config",
    "/etc/sysconfig/sshd",
    "/etc/systemd/system/ssh",
    "/usr/sbin/sshd",
];

/// Prefixes of the paths that control who may log in and use `sudo`.
const LOGIN_PATHS: &[&str] = &[
    "/etc/doas",
    "/etc/group",
    "/etc/hosts.allow",
    "/etc/hosts.deny",
    "/etc/nologin",
    "/etc/pam.d",
    "/etc/passwd",
    "/etc/security/access",
    "/etc/shadow",
    "/etc/ssh/",
    "/etc/sudoers",
    "/run/nologin",
    "/usr/bin/sudo",
];

/// Prefixes of the paths that a directory user also needs in order to log in.
const DIRECTORY_PATHS: &[&str] = &[
    "/etc/authselect",
    "/etc/krb5",
    "/etc/nslcd.conf",
    "/etc/nsswitch.conf",
    "/etc/samba/smb.conf",
    "/etc/sssd",
    "/var/lib/extrausers",
];

fn guarded_paths() -> impl Iterator<Item = &'static str> {
    let directory_paths = if has_directory_login() { DIRECTORY_PATHS } else { &[] };
    [NETWORK_PATHS, SSH_SERVER_PATHS, LOGIN_PATHS, directory_paths].into_iter().flatten().copied()
}

/// Returns true if `path` starts with one of the prefixes, or is a directory above one.
fn matches_any_prefix(prefixes: &[&str], path: &str) -> bool {
    prefixes.iter().any(|prefix| path.starts_with(prefix) || Path::new(prefix).starts_with(path))
}

pub(super) fn is_network_path(path: &str) -> bool {
    matches_any_prefix(NETWORK_PATHS, path)
}

pub(super) fn is_ssh_server_path(path: &str) -> bool {
    matches_any_prefix(SSH_SERVER_PATHS, path)
}

/// The files in `/etc/ssh` that only matter for outgoing connections.
const SSH_CLIENT_PATHS: [&str; 3] =
    ["/etc/ssh/moduli", "/etc/ssh/ssh_config", "/etc/ssh/ssh_known_hosts"];

/// Packages that are needed to log in or to escalate privileges.
const LOGIN_PACKAGES: [&str; 7] =
    ["dropbear", "openssh", "openssh-server", "opendoas", "sssd", "sudo", "sudo-ldap"];

pub(super) const NETWORK_UNITS: &[&str] = &[
    "NetworkManager",
    "engine-firewall",
    "firewalld",
    "ip6tables",
    "iptables",
    "netfilter-persistent",
    "network",
    "networking",
    "nftables",
    "systemd-networkd",
    "ufw",
    "wg-quick",
];

pub(super) const SSH_SERVER_UNITS: &[&str] =
    &["dropbear", "ssh", "ssh.socket", "sshd", "sshd.socket"];

/// Programs that can affect login access, each with the firewall that it changes, if any.
const LOGIN_AFFECTING_PROGRAMS: [(&str, Option<Backend>); 23] = [
    ("authselect", None),
    ("chage", None),
    ("chpasswd", None),
    ("chsh", None),
    ("deluser", None),
    ("firewall-cmd", Some(Backend::Firewalld)),
    ("ifdown", None),
    ("ifup", None),
    ("ip", None),
    ("ip6tables", Some(Backend::Iptables)),
    ("ip6tables-restore", Some(Backend::Iptables)),
    ("ipset", Some(Backend::Iptables)),
    ("iptables", Some(Backend::Iptables)),
    ("iptables-restore", Some(Backend::Iptables)),
    ("netplan", None),
    ("nft", Some(Backend::Nftables)),
    ("nmcli", None),
    ("pam-auth-update", None),
    ("passwd", None),
    ("ufw", Some(Backend::Ufw)),
    ("userdel", None),
    ("usermod", None),
    ("wg-quick", None),
];

/// Arguments that make those programs read-only.
const READ_ONLY_ARGS: [&str; 15] = [
    "-C",
    "-L",
    "-S",
    "-nL",
    "-nvL",
    "-vnL",
    "addr",
    "is-active",
    "is-enabled",
    "is-failed",
    "link",
    "list",
    "route",
    "show",
    "status",
];

/// Arguments that make them change something. A command line may query first and then make a
/// change.
const MUTATING_ARGS: [&str; 24] = [
    "-A",
    "-D",
    "-F",
    "-I",
    "-P",
    "-R",
    "-X",
    "add",
    "del",
    "delete",
    "disable",
    "down",
    "enable",
    "flush",
    "kill",
    "mask",
    "reload",
    "replace",
    "reset",
    "restart",
    "set",
    "start",
    "stop",
    "try-restart",
];

/// Returns true if a change may lock users out of the host. New firewall rules that only allow
/// traffic do not.
pub(super) fn may_lock_out(change: &Change, directories: &mut RealDirectories) -> bool {
    let (creates, name) = (change.action == Action::Create, change.name.as_str());
    let changes_to = |field: &str, values: &[&str]| {
        change
            .fields
            .iter()
            .any(|f| f.name == field && f.after.as_str().is_some_and(|w| values.contains(&w)))
    };
    match change.kind.get() {
        kind if kind.is_path() => {
            path_affects_login(name, directories) || !creates && contains_login_path(name)
        }
        kind if kind.is_service() => unit_affects_login(name),
        Kind::Ufw => {
            !changes_to("state", &["disabled"])
                && !change.fields.iter().any(|field| field.name == "logging")
        }
        Kind::UfwRule => {
            !(creates && ["allow ", "limit ", "route "].iter().any(|word| name.starts_with(word)))
        }
        Kind::Firewalld => {
            !(creates && [" port ", " service "].iter().any(|kind| name.contains(kind)))
        }
        Kind::FirewalldZone | Kind::IptablesChain => !creates,
        Kind::IptablesRule => !(creates && name.contains("-j ACCEPT")),
        Kind::Port => change.action == Action::Delete,
        Kind::Connection => true,
        Kind::Parameter => name.starts_with("net.ipv4.conf.") || name.starts_with("net.ipv6."),
        // As soon as it is installed, firewalld rejects traffic that no rule allows, at least on
        // Debian.
        Kind::Package => {
            change.action == Action::Delete
                && LOGIN_PACKAGES.contains(&crate::packages::without_architecture(name))
                || creates && name == "firewalld"
        }
        Kind::User => name == "root" || controller_login().is_none_or(|login| login.user == name),
        // The sshd and sudo configurations may refer to the group.
        Kind::Group => !creates,
        Kind::Command => classify_login_command(name).is_some(),
        _ => false,
    }
}

/// Returns true if a path configures sshd, accounts, `sudo`, the network or a firewall, or is the
/// login user's shell, home or `.ssh`.
fn path_affects_login(path: &str, directories: &mut RealDirectories) -> bool {
    // A link in a parent directory may lead to the same file.
    let name = Path::new(path);
    let real = name
        .parent()
        .and_then(|directory| directories.resolve(directory))
        .zip(name.file_name())
        .map(|(directory, name)| directory.join(name));
    let real_home =
        controller_login().and_then(|login| directories.resolve(Path::new(&login.home)));
    let is_home_or_ssh_directory =
        |path: &Path, home: &Path| path == home || path.starts_with(home.join(".ssh"));
    let is_guarded = |path: &Path| {
        let text = path.to_string_lossy();
        let is_client_config = SSH_CLIENT_PATHS.iter().any(|start| text.starts_with(start));
        let belongs_to_login = |login: &Login| {
            let home = Path::new(&login.home);
            path == Path::new(&login.shell)
                || is_home_or_ssh_directory(path, home)
                || real_home.as_ref().is_some_and(|home| is_home_or_ssh_directory(path, home))
        };
        !is_client_config && guarded_paths().any(|start| text.starts_with(start))
            || controller_login().is_some_and(belongs_to_login)
    };
    is_guarded(name) || real.is_some_and(|real| real.as_os_str() != path && is_guarded(&real))
}

/// Returns true if a directory contains, at any depth, a path that affects logins. Removing the
/// directory or restricting its permissions affects that path too.
fn contains_login_path(directory: &str) -> bool {
    let name = Path::new(directory).file_name().and_then(|name| name.to_str()).unwrap_or_default();
    // Searching for the name first is much faster than comparing components.
    let is_below = |path: &str| path.contains(name) && Path::new(path).starts_with(directory);
    guarded_paths().any(is_below)
        || controller_login().is_some_and(|login| is_below(&login.home) || is_below(&login.shell))
}

/// Returns a unit's name without `.service`, or the name of the template that it is an instance of.
fn unit_stem(name: &str) -> &str {
    let name = name.strip_suffix(".service").unwrap_or(name);
    name.split('@').next().unwrap_or(name)
}

pub(super) fn is_network_unit(name: &str) -> bool {
    NETWORK_UNITS.contains(&unit_stem(name))
}

pub(super) fn is_ssh_server_unit(name: &str) -> bool {
    SSH_SERVER_UNITS.contains(&unit_stem(name))
}

/// Returns true if a unit is an SSH, login, network or firewall service.
pub(in crate::records) fn unit_affects_login(name: &str) -> bool {
    is_network_unit(name)
        || is_ssh_server_unit(name)
        || unit_stem(name) == "sssd"
        || matches!(unit_stem(name), "nslcd" | "winbind") && has_directory_login()
}

/// Returns `Some` if a command line runs a program that may change who can log in, with the
/// firewall that it changes, if any. Returns `None` for other or read-only commands.
pub(super) fn classify_login_command(line: &str) -> Option<Option<Backend>> {
    let words = || {
        line.split(|c: char| c.is_whitespace() || "'\"`;&|()".contains(c))
            .filter(|word| !word.is_empty())
    };
    let is_read_only_argument = |word: &str| {
        READ_ONLY_ARGS.contains(&word)
            || ["--list", "--query", "--get", "--state", "--version"]
                .iter()
                .any(|start| word.starts_with(start))
    };
    if words().any(is_read_only_argument) && !words().any(|word| MUTATING_ARGS.contains(&word)) {
        return None;
    }
    let runs_service_manager = words().any(|word| matches!(word, "systemctl" | "service"));
    words().find_map(|word| {
        let name = word.rsplit('/').next().unwrap_or(word);
        let listed_program = LOGIN_AFFECTING_PROGRAMS
            .iter()
            .find(|(program, _)| *program == name)
            .map(|(_, backend)| *backend);
        listed_program
            .or_else(|| (runs_service_manager && unit_affects_login(name)).then_some(None))
    })
}

/// Returns true if a shell line, judged by its words alone, may change who can log in.
pub fn may_affect_logins(line: &str) -> bool {
    let mut words = line
        .split(|c: char| c.is_whitespace() || "'\"`;&|()<>=".contains(c))
        .filter(|word| !word.is_empty());
    let only_reads = words.clone().next().is_some_and(|first| {
        ["cat", "grep", "head", "ls", "stat", "tail", "test"].contains(&first)
    });
    classify_login_command(line).is_some()
        || !only_reads && words.any(|word| guarded_paths().any(|start| word.starts_with(start)))
}

/// Returns the firewall that this change enables or makes deny by default, if any.
pub(super) fn enabled_firewall(change: &Change) -> Option<Backend> {
    let name = change.name.strip_suffix(".service").unwrap_or(&change.name);
    let (backend, fields) = match (change.kind.get(), name) {
        (Kind::Ufw, _) => (Backend::Ufw, ["state", "default"]),
        (Kind::Unit | Kind::Service, "ufw") => (Backend::Ufw, ["state", ""]),
        (Kind::Unit | Kind::Service, "firewalld") => (Backend::Firewalld, ["state", ""]),
        (Kind::Package, "firewalld") if change.action == Action::Create => {
            return Some(Backend::Firewalld);
        }
        (Kind::IptablesChain, _) => (Backend::Iptables, ["policy", ""]),
        _ => return None,
    };
    let restrictive_values = ["enabled", "deny", "reject", "started", "restarted", "DROP"];
    let is_restrictive = |field: &protocol::change::Field| {
        field.after.as_str().is_some_and(|word| restrictive_values.contains(&word))
    };
    change
        .fields
        .iter()
        .any(|field| fields.contains(&field.name.as_str()) && is_restrictive(field))
        .then_some(backend)
}

/// Directories with their links resolved, which all files of a traversal share.
#[derive(Default)]
pub(super) struct RealDirectories(HashMap<OsString, Option<PathBuf>>);

impl RealDirectories {
    fn resolve(&mut self, directory: &Path) -> Option<PathBuf> {
        self.0.entry(directory.into()).or_insert_with(|| fs::canonicalize(directory).ok()).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::value::Value;

    #[test]
    fn paths_that_control_login_access() {
        let change = |action, kind: &str, name: &str| Change::new(action, kind, name);
        for (change, reported) in [
            (change(Action::Update, "file", "/etc/ssh/sshd_config"), true),
            (change(Action::Create, "file", "/etc/sudoers.d/ops"), true),
            (change(Action::Update, "file", "/etc/ssh/ssh_config"), false),
            (change(Action::Update, "file", "/etc/ssh/trusted_ca.pub"), true),
            (change(Action::Delete, "directory", "/etc/ssh"), true),
            (change(Action::Delete, "directory", "/etc"), true),
            (change(Action::Create, "directory", "/etc/ssh"), false),
            (change(Action::Update, "directory", "/srv"), false),
            (change(Action::Delete, "file", "/var/run/nologin"), true),
            (change(Action::Delete, "package", "openssh-server"), true),
            (change(Action::Create, "package", "firewalld"), true),
            (change(Action::Delete, "package", "nginx"), false),
            (change(Action::Delete, "group", "ssh-users"), true),
            (change(Action::Create, "group", "shop"), false),
            (change(Action::Update, "user", "root"), true),
            (change(Action::Update, "unit", "wg-quick@wg0.service"), true),
            (change(Action::Update, "file", "/etc/motd"), false),
            (change(Action::Update, "unit", "ssh.service"), true),
            (change(Action::Update, "unit", "nginx.service"), false),
            (
                change(Action::Create, "firewall rule", "allow from any to any port 80 proto tcp"),
                false,
            ),
            (
                change(Action::Create, "firewall rule", "deny from any to any port 22 proto tcp"),
                true,
            ),
            (
                change(Action::Delete, "firewall rule", "allow from any to any port 22 proto tcp"),
                true,
            ),
            (change(Action::Create, "rule", "iptables -t filter INPUT -p tcp -j ACCEPT"), false),
            (change(Action::Create, "rule", "iptables -t filter INPUT -p tcp -j DROP"), true),
            (change(Action::Update, "firewall", "ufw").field("state", "disabled", "enabled"), true),
            (
                change(Action::Update, "firewall", "ufw").field("state", "enabled", "disabled"),
                false,
            ),
            (change(Action::Create, "port", "80/tcp"), false),
            (change(Action::Delete, "port", "22/tcp"), true),
            (change(Action::Run, "command", "iptables -P INPUT DROP"), true),
            (
                change(Action::Run, "command", "/bin/sh -c 'sudo /usr/sbin/ufw --force enable'"),
                true,
            ),
            (change(Action::Run, "command", "systemctl restart sshd"), true),
            (change(Action::Run, "command", "systemctl restart nginx"), false),
            (change(Action::Run, "command", "systemctl is-active ssh"), false),
            (
                change(
                    Action::Run,
                    "command",
                    "/bin/sh -c 'systemctl is-active ssh && systemctl stop ssh'",
                ),
                true,
            ),
            (
                change(
                    Action::Run,
                    "command",
                    "/bin/sh -c 'iptables -C INPUT -j DROP || iptables -A INPUT -j DROP'",
                ),
                true,
            ),
            (change(Action::Run, "command", "iptables -S INPUT"), false),
            (change(Action::Run, "command", "ip route show"), false),
            (change(Action::Run, "command", "ip route del default"), true),
            (change(Action::Run, "command", "firewall-cmd --list-all"), false),
        ] {
            assert_eq!(
                may_lock_out(&change, &mut RealDirectories::default()),
                reported,
                "{change:?}"
            );
        }
        assert!(
            may_affect_logins("rm /etc/sudoers.d/ops")
                && may_affect_logins("echo x >>/etc/ssh/sshd_config")
                && may_affect_logins("ufw enable")
        );
        assert!(
            !may_affect_logins("cat /etc/sudoers")
                && !may_affect_logins("apt-get install -y python3")
        );
        let on = change(Action::Update, "chain", "iptables -t filter INPUT")
            .field("policy", "ACCEPT", "DROP");
        assert_eq!(enabled_firewall(&on), Some(Backend::Iptables));
        assert_eq!(
            enabled_firewall(&change(Action::Create, "firewall rule", "deny from any").field(
                "state",
                Value::Null,
                "present"
            )),
            None
        );
    }
}
