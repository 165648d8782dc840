//! Prevents option injection through names that are passed to programs as command-line arguments. A
//! name that starts with a dash would be parsed as an option, chosen by whoever named the branch,
//! package or account.

use protocol::arguments::{Argument, ArgumentError, FromValue, find};
use protocol::value::{Map, Value};
use std::path::PathBuf;

/// The arguments that contain such names, by module. No valid name of these kinds starts with a
/// dash: accounts and groups (useradd(8)), hostnames (RFC 1123), git references
/// (git-check-ref-format(1)), packages (Debian Policy 5.6.1), units (systemd.unit(5)), volumes
/// (lvm(8)).
pub const NAMES: &[(&str, &[&str])] = &[
    ("acl", &["entity"]),
    ("alternatives", &["name", "link", "path"]),
    ("apache2_module", &["name"]),
    ("apk", &["name", "repository"]),
    ("apt", &["name", "default_release", "deb"]),
    ("apt_key", &["id", "keyserver"]),
    ("authorized_key", &["user"]),
    ("capabilities", &["capability"]),
    ("composer", &["command"]),
    ("cron", &["user"]),
    ("crypttab", &["name"]),
    ("debconf", &["name", "question"]),
    ("dnf", &["name", "list"]),
    ("docker_stack", &["name", "cli_context"]),
    ("dpkg_divert", &["holder"]),
    ("dpkg_selections", &["name"]),
    ("filesystem", &["dev", "fstype"]),
    ("firewalld", &["zone", "service", "interface", "source"]),
    ("flatpak", &["name", "remote"]),
    ("flatpak_remote", &["name", "flatpakrepo_url"]),
    ("gem", &["name", "version"]),
    ("getent", &["database", "key", "service"]),
    ("git", &["repo", "remote", "refspec", "version", "reference"]),
    ("git_config", &["name"]),
    ("gluster_peer", &["nodes"]),
    ("gluster_volume", &["name", "cluster", "bricks", "host", "directory"]),
    ("group", &["name"]),
    ("helm", &["release_name", "release_namespace", "chart_ref"]),
    ("helm_repository", &["repo_name", "repo_url"]),
    ("hostname", &["name"]),
    ("iptables", &["chain", "rule_num", "jump"]),
    ("known_hosts", &["name"]),
    ("launchd", &["name"]),
    ("locale_gen", &["name"]),
    ("lvg", &["vg", "pvs"]),
    ("lvol", &["vg", "lv", "pvs", "snapshot", "thinpool"]),
    ("make", &["target", "targets"]),
    ("modprobe", &["name"]),
    ("mount", &["path", "src"]),
    ("mysql_db", &["name"]),
    ("nmcli", &["conn_name", "ifname", "master", "vlandev"]),
    ("npm", &["name"]),
    ("openvswitch_bridge", &["bridge", "parent"]),
    ("openvswitch_db", &["table", "record", "col"]),
    ("package", &["name"]),
    ("pacman", &["name"]),
    ("parted", &["device"]),
    ("podman_container", &["name", "image", "pod"]),
    ("podman_container_info", &["name"]),
    ("podman_image", &["name"]),
    ("podman_image_info", &["name"]),
    ("podman_pod", &["name"]),
    ("postgresql_db", &["name"]),
    ("rabbitmq_plugin", &["names"]),
    ("rhsm_repository", &["name"]),
    ("rpm_key", &["key"]),
    ("seboolean", &["name"]),
    ("sefcontext", &["target", "substitute"]),
    ("selinux_permissive", &["domain"]),
    ("seport", &["ports"]),
    ("service", &["name"]),
    ("snap", &["name", "channel"]),
    ("subversion", &["repo", "revision"]),
    ("supervisorctl", &["name", "signal"]),
    ("synchronize", &["src", "dest", "link_dest"]),
    ("sysctl", &["name"]),
    ("systemd", &["name"]),
    ("systemd_unit", &["name"]),
    ("sysvinit", &["name"]),
    ("timezone", &["name"]),
    (
        "ufw",
        &[
            "from_ip",
            "from_port",
            "to_ip",
            "to_port",
            "name",
            "interface",
            "interface_in",
            "interface_out",
        ],
    ),
    ("user", &["name", "groups"]),
    ("virt", &["name"]),
    ("virt_net", &["name"]),
    ("virt_pool", &["name"]),
    ("yum_versionlock", &["name"]),
    ("zfs", &["name", "origin"]),
    ("zypper_repository", &["name"]),
];

/// Guards against option injection: refuses a value that begins with a dash in a path argument or
/// one that `NAMES` lists.
///
/// # Errors
/// Such a value is given; the error names the argument.
pub(crate) fn refuse_options(
    module: &str,
    declared: &[Argument],
    given: &Map,
) -> Result<(), ArgumentError> {
    let names =
        NAMES.iter().find(|(known, _)| *known == module).map_or(&[][..], |(_, names)| names);
    for argument in declared {
        let is_path = argument.kind == PathBuf::KIND || argument.kind == PathBuf::KIND.listed();
        if !is_path && !names.contains(&argument.name) {
            continue;
        }
        let Some((called, value)) = find(given, argument) else { continue };
        if let Some(word) = option_in(value, argument.kind == String::KIND.listed()) {
            return Err(ArgumentError {
                argument: Some(called.to_owned()),
                message: format!(
                    "`{called}` of `{module}` cannot begin with a dash: `{word}` would be an option for programs"
                ),
                hint: is_path.then(|| format!("write `./{word}`")),
                familiar: None,
            });
        }
    }
    Ok(())
}

/// Returns the first item of a value that looks like an option. A list may be written as a
/// comma-separated string.
fn option_in(value: &Value, listed: bool) -> Option<String> {
    let is_option = |word: &&str| word.len() > 1 && word.starts_with('-');
    match value.reveal() {
        Value::Str(text) if listed => {
            text.split(',').map(str::trim).find(is_option).map(str::to_owned)
        }
        Value::Str(text) => Some(text.as_ref()).filter(is_option).map(str::to_owned),
        Value::List(items) => items.iter().find_map(|item| option_in(item, false)),
        _ => None,
    }
}
