//! How the ledger treats the tasks of each module. `Module` is a released struct and cannot get a
//! field for this.

use super::model::Removal;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// The relation between a module and the files that it writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileUse {
    /// The task declares the paths themselves.
    Owns,
    /// The task declares a part of a file or an account, and may create paths for it.
    Companions,
    Other,
}

pub(super) fn file_use(module: &str) -> FileUse {
    match module {
        "assemble" | "binary" | "copy" | "deb822_repository" | "file" | "get_url" | "sudoers"
        | "systemd_unit" | "unarchive" => FileUse::Owns,
        "user" => FileUse::Companions,
        _ if adds_parts(module) => FileUse::Companions,
        _ => FileUse::Other,
    }
}

impl FileUse {
    pub(super) fn removal(self) -> Removal {
        if self == FileUse::Other { Removal::Never } else { Removal::IfUnchanged }
    }
}

/// Returns true for the modules that call `Host::declare_part`.
fn adds_parts(module: &str) -> bool {
    added_parts_in_version1(module) || matches!(module, "ini_file" | "sysctl" | "yum_repository")
}

/// Returns true if format 1 recorded the module's file as created whenever a task changed it.
pub(super) fn added_parts_in_version1(module: &str) -> bool {
    matches!(
        module,
        "apt_repository"
            | "authorized_key"
            | "blockinfile"
            | "cron"
            | "htpasswd"
            | "known_hosts"
            | "lineinfile"
    )
}

/// Returns true for modules that run something, and have no state to compare.
pub fn declares_nothing(module: &str) -> bool {
    matches!(
        module,
        "async_status"
            | "command"
            | "expect"
            | "make"
            | "ping"
            | "script"
            | "shell"
            | "tempfile"
            | "uri"
            | "wait_for"
    ) || ["_exec", "_prune", "_query", "_script"].iter().any(|suffix| module.ends_with(suffix))
}

/// Returns true for the module that runs other modules from collections and roles.
pub(super) fn is_external(module: &str) -> bool {
    module == "foreign"
}

/// Returns true if a task keeps the content of an existing file, as `touch` and `force: false` do.
pub(super) fn keeps_content(module: &str, args: &Map) -> bool {
    module == "file" || module == "copy" && flag(args, "force") == Some(false)
}

/// Returns true for modules that manage a file's content, but only write it when their source has
/// changed.
pub(super) fn downloads(module: &str) -> bool {
    matches!(module, "binary" | "get_url")
}

/// Returns true if a task sets more of its paths than the ledger records.
pub(super) fn sets_unrecorded_state(args: &Map) -> bool {
    let is_given = |name: &str| args.get(name).is_some_and(|value| !matches!(value, Value::Null));
    flag(args, "recurse") == Some(true)
        || is_given("attributes")
        || is_given("attr")
        || state(args) == Some("hard")
}

pub(super) fn state(args: &Map) -> Option<&str> {
    args.get("state")?.as_str()
}

fn flag(args: &Map, name: &str) -> Option<bool> {
    bool::from_value(args.get(name)?).ok()
}

pub(super) fn installs_packages(module: &str) -> bool {
    matches!(module, "apk" | "apt" | "dnf" | "package" | "pacman" | "zypper")
}

/// Returns the argument that makes a task remove the resource that it created.
pub(super) fn inverse_argument(module: &str) -> Option<(&'static str, &'static str)> {
    match module {
        "docker_container" | "docker_network" | "firewall" | "iptables" => {
            Some(("state", "absent"))
        }
        "firewalld" => Some(("state", "disabled")),
        "ufw" => Some(("delete", "true")),
        _ => None,
    }
}

/// Returns true for kinds that commands and packages commonly change, and that are quick to
/// inspect.
pub(super) fn is_local_kind(kind: &str) -> bool {
    matches!(
        kind,
        "container"
            | "group"
            | "hostname"
            | "mount"
            | "package"
            | "parameter"
            | "port"
            | "service"
            | "unit"
            | "user"
    )
}
