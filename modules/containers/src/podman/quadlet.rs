//! Generates Quadlet files, from which systemd starts containers; see podman-systemd.unit(5).

use host::Host;
use host::files::{Content, DesiredPath, Entry, Mode};
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

/// Options of `podman create` that have their own Quadlet key. All others are passed in
/// `PodmanArgs=`.
const QUADLET_KEYS: [(&str, &str); 65] = [
    ("annotation", "Annotation"),
    ("cap-add", "AddCapability"),
    ("device", "AddDevice"),
    ("name", "ContainerName"),
    ("dns", "DNS"),
    ("dns-option", "DNSOption"),
    ("dns-search", "DNSSearch"),
    ("cap-drop", "DropCapability"),
    ("add-host", "AddHost"),
    ("entrypoint", "Entrypoint"),
    ("env", "Environment"),
    ("env-file", "EnvironmentFile"),
    ("env-host", "EnvironmentHost"),
    ("command", "Exec"),
    ("expose", "ExposeHostPort"),
    ("gidmap", "GIDMap"),
    ("global", "GlobalArgs"),
    ("group", "Group"),
    ("group-add", "GroupAdd"),
    ("health-cmd", "HealthCmd"),
    ("health-interval", "HealthInterval"),
    ("health-on-failure", "HealthOnFailure"),
    ("health-retries", "HealthRetries"),
    ("health-start-period", "HealthStartPeriod"),
    ("health-startup-cmd", "HealthStartupCmd"),
    ("health-startup-interval", "HealthStartupInterval"),
    ("health-startup-retries", "HealthStartupRetries"),
    ("health-startup-success", "HealthStartupSuccess"),
    ("health-startup-timeout", "HealthStartupTimeout"),
    ("health-timeout", "HealthTimeout"),
    ("hostname", "HostName"),
    ("image", "Image"),
    ("ip", "IP"),
    ("ip6", "IP6"),
    ("label", "Label"),
    ("log-driver", "LogDriver"),
    ("log-opt", "LogOpt"),
    ("mount", "Mount"),
    ("network", "Network"),
    ("network-alias", "NetworkAlias"),
    ("no-new-privileges", "NoNewPrivileges"),
    ("sdnotify", "Notify"),
    ("pids-limit", "PidsLimit"),
    ("pod", "Pod"),
    ("publish", "PublishPort"),
    ("pull", "Pull"),
    ("read-only", "ReadOnly"),
    ("read-only-tmpfs", "ReadOnlyTmpfs"),
    ("rootfs", "Rootfs"),
    ("init", "RunInit"),
    ("secret", "Secret"),
    ("shm-size", "ShmSize"),
    ("stop-signal", "StopSignal"),
    ("stop-timeout", "StopTimeout"),
    ("subgidname", "SubGIDMap"),
    ("subuidname", "SubUIDMap"),
    ("sysctl", "Sysctl"),
    ("tz", "Timezone"),
    ("tmpfs", "Tmpfs"),
    ("uidmap", "UIDMap"),
    ("ulimit", "Ulimit"),
    ("user", "User"),
    ("userns", "UserNS"),
    ("volume", "Volume"),
    ("workdir", "WorkingDir"),
];
/// The location and permissions of a Quadlet file.
#[derive(Debug)]
pub(super) struct QuadletFile<'a> {
    /// The directory. Defaults to the one that systemd searches.
    pub(super) directory: Option<&'a Path>,
    /// The file name, without its extension.
    pub(super) name: &'a str,
    pub(super) mode: Option<&'a Mode>,
    /// True if the file contains a secret.
    pub(super) secret: bool,
}

/// Renders a quadlet's `[Container]` section from pairs of Podman option and value, followed by the
/// verbatim lines `extra_lines`.
pub(super) fn render(options: &[(String, String)], extra_lines: &[String]) -> String {
    let mut rows: Vec<(usize, String)> = Vec::new();
    let mut add = |name: &str, value: &str| match QUADLET_KEYS
        .iter()
        .position(|(option, _)| *option == name)
    {
        Some(at) => {
            let key = QUADLET_KEYS[at].1;
            let value = if matches!(name, "env" | "label" | "annotation") {
                systemd_quoted(value)
            } else {
                value.replace(['\n', '\r'], " ")
            };
            rows.push((at, format!("{key}={value}")));
        }
        None => rows
            .push((usize::MAX, format!("PodmanArgs=--{name}{}", podman_args_suffix(name, value)))),
    };
    for (name, value) in options {
        match (name.as_str(), value.split_once(':')) {
            ("user", Some((user, group))) => {
                add("user", user);
                add("group", group);
            }
            ("security-opt", _) if value == "no-new-privileges" => add("no-new-privileges", "true"),
            _ => add(name, value),
        }
    }
    rows.sort_by_key(|(at, _)| *at);
    let lines = rows
        .iter()
        .map(|(_, line)| line.as_str())
        .chain(extra_lines.iter().map(|line| line.trim_end()));
    std::iter::once("[Container]").chain(lines).map(|line| format!("{line}\n")).collect()
}

/// Quotes and escapes a value if needed, so that systemd reads it as one word (systemd.syntax(7)).
/// systemd splits at whitespace, and a line break would start a new directive.
fn systemd_quoted(value: &str) -> String {
    if !value.contains(|c: char| c.is_whitespace() || matches!(c, '\'' | '"' | '\\')) {
        return value.to_string();
    }
    format!(
        "'{}'",
        value.replace('\\', r"\\").replace('\'', r"\'").replace('\n', r"\n").replace('\r', r"\r")
    )
}

/// Formats what follows `--name` in a `PodmanArgs=` line, for an option that has no quadlet key of
/// its own.
fn podman_args_suffix(name: &str, value: &str) -> String {
    match value {
        "true" => String::new(),
        "false" => "=false".into(),
        _ if name == "systemd" => format!("={value}"),
        // Quote a multi-line value to keep it on this line.
        _ if value.contains(['\n', '\r']) => format!(" {}", systemd_quoted(value)),
        _ => format!(" {value}"),
    }
}

/// Writes a Quadlet file.
pub(super) fn write(
    quadlet_file: &QuadletFile<'_>,
    text: &str,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let directory = match quadlet_file.directory {
        Some(directory) => directory.to_path_buf(),
        None if rustix::process::geteuid().is_root() => PathBuf::from("/etc/containers/systemd"),
        None => host.expand_home("~/.config/containers/systemd"),
    };
    let file = directory.join(format!("{}.container", quadlet_file.name));
    let exists = host.files().stat(&file)?.is_some();
    let default_mode = (!exists).then_some(Mode::Bits(0o640));
    let entry = Some(Entry::File(Content::of(text.as_bytes().to_vec())));
    host.files().converge(
        &directory,
        &DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() },
    )?;
    let desired = DesiredPath {
        entry,
        mode: quadlet_file.mode.cloned().or(default_mode),
        secret: quadlet_file.secret,
        ..DesiredPath::default()
    };
    host.files().converge(&file, &desired).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_options() {
        let options = [
            ("name", "web"),
            ("user", "0:5"),
            ("env", "B=x y"),
            ("image", "app:1"),
            ("privileged", "true"),
            ("memory", "64m"),
        ];
        let options = options.map(|(name, value)| (name.to_string(), value.to_string()));
        let text = render(&options, &["[Install]\nWantedBy=default.target\n".into()]);
        let wanted = "[Container]\nContainerName=web\nEnvironment='B=x y'\nGroup=5\nImage=app:1\nUser=0\nPodmanArgs=--privileged\n\
                      PodmanArgs=--memory 64m\n[Install]\nWantedBy=default.target\n";
        assert_eq!(text, wanted);
        assert_eq!(systemd_quoted("A=it's\nB=\\"), r"'A=it\'s\nB=\\'");
    }
}
