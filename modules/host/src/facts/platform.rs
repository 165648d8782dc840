//! Platform facts: distribution, kernel, host names, clock, init system, package manager and SSH
//! host keys.

mod selinux;

use super::{Facts, insert_fact, read_or_empty, read_trimmed};
use crate::packages::PackageManager;
use crate::services::systemd::Scope;
use crate::{Command, Host};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

/// The timeout for resolving the host's own name.
const RESOLVER_TIMEOUT: Duration = Duration::from_secs(5);

impl crate::Host {
    /// Returns true if SELinux is enabled.
    pub fn has_selinux(&self) -> bool {
        crate::selinux::is_enabled()
    }
}

pub(super) fn gather(facts: &mut Facts) {
    kernel_facts(facts);
    let release = parse_os_release(&read_or_empty("/etc/os-release"));
    for (name, value) in
        distribution_facts(&release, read_trimmed("/etc/debian_version").as_deref())
    {
        insert_fact(facts, name, value);
    }
    lsb_facts(facts, &release);
    system_manager_facts(facts);
    host_key_facts(facts);
    dns_facts(facts);
    let cmdline = read_or_empty("/proc/cmdline");
    insert_fact(facts, "cmdline", parse_kernel_cmdline(&cmdline, false));
    insert_fact(facts, "proc_cmdline", parse_kernel_cmdline(&cmdline, true));
    insert_fact(
        facts,
        "fips",
        read_trimmed("/proc/sys/crypto/fips_enabled").as_deref() == Some("1"),
    );
    selinux::gather(facts);
    let apparmor =
        if Path::new("/sys/kernel/security/apparmor").exists() { "enabled" } else { "disabled" };
    insert_fact(facts, "apparmor", Value::map([("status", Value::str(apparmor))]));
    insert_fact(facts, "fibre_channel_wwn", fibre_channel_wwns());
    insert_fact(facts, "hostnqn", read_trimmed("/etc/nvme/hostnqn").unwrap_or_default());
    insert_fact(
        facts,
        "iscsi_iqn",
        iscsi_initiator_name(&read_or_empty("/etc/iscsi/initiatorname.iscsi")),
    );
    capability_facts(facts, &read_or_empty("/proc/self/status"));
    let loads = read_or_empty("/proc/loadavg");
    let loads: Vec<f64> = loads.split_whitespace().filter_map(|w| w.parse().ok()).collect();
    if let [one, five, fifteen, ..] = loads.as_slice() {
        insert_fact(
            facts,
            "loadavg",
            Value::map([
                ("1m", Value::Float(*one)),
                ("5m", Value::Float(*five)),
                ("15m", Value::Float(*fifteen)),
            ]),
        );
    }
}

fn fibre_channel_wwns() -> Vec<String> {
    let hosts = std::fs::read_dir("/sys/class/fc_host").into_iter().flatten().flatten();
    let mut names: Vec<String> =
        hosts.filter_map(|h| read_trimmed(h.path().join("port_name"))).collect();
    names.iter_mut().for_each(|name| *name = name.trim_start_matches("0x").to_owned());
    names.sort();
    names
}

/// Extracts the initiator name from the contents of `/etc/iscsi/initiatorname.iscsi`.
fn iscsi_initiator_name(text: &str) -> String {
    text.lines()
        .find_map(|l| l.strip_prefix("InitiatorName="))
        .unwrap_or_default()
        .trim()
        .to_owned()
}

/// Capability names, indexed by number (capabilities(7)).
const CAPABILITIES: [&str; 41] = [
    "chown",
    "dac_override",
    "dac_read_search",
    "fowner",
    "fsetid",
    "kill",
    "setgid",
    "setuid",
    "setpcap",
    "linux_immutable",
    "net_bind_service",
    "net_broadcast",
    "net_admin",
    "net_raw",
    "ipc_lock",
    "ipc_owner",
    "sys_module",
    "sys_rawio",
    "sys_chroot",
    "sys_ptrace",
    "sys_pacct",
    "sys_admin",
    "sys_boot",
    "sys_nice",
    "sys_resource",
    "sys_time",
    "sys_tty_config",
    "mknod",
    "lease",
    "audit_write",
    "audit_control",
    "setfcap",
    "mac_override",
    "mac_admin",
    "syslog",
    "wake_alarm",
    "block_suspend",
    "audit_read",
    "perfmon",
    "bpf",
    "checkpoint_restore",
];

/// Adds the capability facts of this process, in the format of capsh(1) as Ansible splits it: `ep`
/// followed by the missing capabilities, or just `ep` if most are missing.
fn capability_facts(facts: &mut Facts, status: &str) {
    let Some(mask) = status
        .lines()
        .find_map(|l| l.strip_prefix("CapEff:"))
        .and_then(|m| u64::from_str_radix(m.trim(), 16).ok())
    else {
        return;
    };
    let missing: Vec<String> = CAPABILITIES
        .iter()
        .enumerate()
        .filter(|(n, _)| mask & (1 << n) == 0)
        .map(|(_, name)| format!("cap_{name}"))
        .collect();
    let list: Vec<String> = match missing.len() {
        0 => Vec::new(),
        n if n == CAPABILITIES.len() => vec![String::new()],
        n if n < CAPABILITIES.len() / 2 => {
            format!("ep {}-ep", missing.join(",")).split(',').map(str::to_owned).collect()
        }
        _ => vec!["ep".to_owned()],
    };
    insert_fact(
        facts,
        "system_capabilities_enforced",
        if missing.is_empty() { "False" } else { "True" },
    );
    insert_fact(facts, "system_capabilities", list);
}

fn kernel_facts(facts: &mut Facts) {
    let uname = rustix::system::uname();
    let text = |s: &std::ffi::CStr| s.to_string_lossy().into_owned();
    let (machine, nodename) = (text(uname.machine()), text(uname.nodename()));
    insert_fact(facts, "system", text(uname.sysname()));
    insert_fact(facts, "kernel", text(uname.release()));
    insert_fact(facts, "kernel_version", text(uname.version()));
    insert_fact(facts, "machine", machine.as_str());
    let bits = userspace_bits();
    insert_fact(facts, "userspace_bits", bits);
    let (architecture, userspace) = architecture(&machine, bits);
    insert_fact(facts, "architecture", architecture);
    if let Some(userspace) = userspace {
        insert_fact(facts, "userspace_architecture", userspace);
    }
    insert_fact(facts, "hostname", nodename.split('.').next().unwrap_or_default());
    set_fqdn_facts(facts, &fqdn_from_hosts_file(&nodename, &read_or_empty("/etc/hosts")));
    insert_fact(facts, "nodename", nodename);
    let id = read_trimmed("/var/lib/dbus/machine-id").or_else(|| read_trimmed("/etc/machine-id"));
    insert_fact(facts, "machine_id", id);
}

/// Returns the word size of the host's userspace. A 64-bit kernel can run a 32-bit installation,
/// and a 64-bit agent on it.
fn userspace_bits() -> &'static str {
    let mut head = [0; 5];
    let read = std::fs::File::open("/bin/sh")
        .and_then(|mut shell| std::io::Read::read_exact(&mut shell, &mut head));
    match (read, &head) {
        (Ok(()), b"\x7fELF\x01") => "32",
        (Ok(()), b"\x7fELF\x02") => "64",
        _ if cfg!(target_pointer_width = "64") => "64",
        _ => "32",
    }
}

/// Returns the machine architecture and the userspace architecture. Ansible reports the latter only
/// on x86.
fn architecture<'a>(machine: &'a str, bits: &str) -> (&'a str, Option<&'static str>) {
    let userspace = if bits == "64" { "x86_64" } else { "i386" };
    match machine {
        "x86_64" => (machine, Some(userspace)),
        "i386" | "i486" | "i586" | "i686" => ("i386", Some(userspace)),
        _ => (machine, None),
    }
}

/// Sets the `fqdn` and `domain` facts from the host's full name.
fn set_fqdn_facts(facts: &mut Facts, full_name: &str) {
    insert_fact(facts, "domain", full_name.split_once('.').map_or("", |(_, domain)| domain));
    insert_fact(facts, "fqdn", full_name);
}

/// Returns the host's FQDN from `/etc/hosts`: the first name with a dot on the host's line, in any
/// position.
fn fqdn_from_hosts_file(nodename: &str, hosts: &str) -> String {
    if nodename.contains('.') {
        return nodename.to_string();
    }
    let fqdn = names_on_hosts_line(nodename, hosts)
        .into_iter()
        .find(|name| name.contains('.') && !name.starts_with("localhost"));
    fqdn.map_or_else(|| nodename.to_string(), str::to_owned)
}

/// Returns the names on the first line of `/etc/hosts` that contains `name`. A resolver also uses
/// only the first match.
fn names_on_hosts_line<'a>(name: &str, hosts: &'a str) -> Vec<&'a str> {
    let mut entries = hosts.lines().map(|l| {
        l.split('#').next().unwrap_or_default().split_whitespace().skip(1).collect::<Vec<_>>()
    });
    entries.find(|names| names.contains(&name)).unwrap_or_default()
}

/// Returns true if `/etc/hosts` contains the name, and the resolver reads that file first and stops
/// at a match (nsswitch.conf(5)).
fn is_resolved_by_hosts_file(name: &str, hosts: &str, nsswitch: &str) -> bool {
    let hosts_line = nsswitch
        .lines()
        .find_map(|line| line.split('#').next()?.trim_start().strip_prefix("hosts:"));
    let mut sources = hosts_line.unwrap_or_default().split_whitespace();
    sources.next() == Some("files")
        && !sources.next().is_some_and(|action| action.starts_with('['))
        && !names_on_hosts_line(name, hosts).is_empty()
}

/// Parses the contents of `/etc/os-release`.
pub(super) fn parse_os_release(text: &str) -> HashMap<String, String> {
    let entry = |l: &str| {
        let (key, value) = l.trim().split_once('=')?;
        let value = value.trim();
        let quoted =
            value.len() >= 2 && value.starts_with(['"', '\'']) && value.ends_with(['"', '\'']);
        Some((
            key.to_string(),
            if quoted { value[1..value.len() - 1].replace('\\', "") } else { value.to_string() },
        ))
    };
    text.lines().filter(|l| !l.starts_with('#')).filter_map(entry).collect()
}

/// Maps the `ID` in `os-release` to Ansible's distribution and OS family names.
const DISTRIBUTIONS: [(&str, &str, &str); 32] = [
    ("debian", "Debian", "Debian"),
    ("raspbian", "Debian", "Debian"),
    ("ubuntu", "Ubuntu", "Debian"),
    ("linuxmint", "Linux Mint", "Debian"),
    ("kali", "Kali", "Debian"),
    ("pop", "Pop!_OS", "Debian"),
    ("devuan", "Devuan", "Debian"),
    ("neon", "KDE neon", "Debian"),
    ("parrot", "Parrot", "Debian"),
    ("rhel", "RedHat", "RedHat"),
    ("centos", "CentOS", "RedHat"),
    ("fedora", "Fedora", "RedHat"),
    ("rocky", "Rocky", "RedHat"),
    ("almalinux", "AlmaLinux", "RedHat"),
    ("ol", "OracleLinux", "RedHat"),
    ("amzn", "Amazon", "RedHat"),
    ("openEuler", "openEuler", "RedHat"),
    ("anolis", "Anolis", "RedHat"),
    ("virtuozzo", "Virtuozzo", "RedHat"),
    ("opensuse-leap", "openSUSE Leap", "Suse"),
    ("opensuse-tumbleweed", "openSUSE Tumbleweed", "Suse"),
    ("opensuse-microos", "openSUSE MicroOS", "Suse"),
    ("sles", "SLES", "Suse"),
    ("sled", "SLED", "Suse"),
    ("alpine", "Alpine", "Alpine"),
    ("arch", "Archlinux", "Archlinux"),
    ("manjaro", "Manjaro", "Archlinux"),
    ("gentoo", "Gentoo", "Gentoo"),
    ("nixos", "NixOS", "NixOS"),
    ("void", "Void", "Void"),
    ("clear-linux-os", "Clear Linux OS", "ClearLinux"),
    ("flatcar", "Flatcar", "Flatcar"),
];

/// Builds the `distribution*` and `os_family` facts from the fields of `/etc/os-release` and the
/// contents of `/etc/debian_version`.
pub(super) fn distribution_facts(
    release: &HashMap<String, String>,
    debian_version: Option<&str>,
) -> Vec<(&'static str, Value)> {
    let field = |name: &str| release.get(name).map_or("", String::as_str);
    let id = field("ID");
    let known_distribution = DISTRIBUTIONS.iter().find(|(i, ..)| i.eq_ignore_ascii_case(id));
    let name = known_distribution
        .map_or_else(|| field("NAME").to_string(), |(_, name, _)| name.to_string());
    let related = field("ID_LIKE")
        .split_whitespace()
        .find_map(|related_id| DISTRIBUTIONS.iter().find(|(i, ..)| *i == related_id));
    let family = known_distribution
        .or(related)
        .map_or_else(|| name.clone(), |(_, _, family)| family.to_string());
    // UOS Server is based on RPM, although it has the ID of the Debian-based desktop edition.
    let family = if field("PLATFORM_ID").starts_with("platform:uel") {
        "RedHat".to_string()
    } else {
        family
    };
    // Debian's point release appears only in `/etc/debian_version`.
    // Testing and unstable have no number, and a name such as `forky/sid` there.
    let version_id = Some(field("VERSION_ID")).filter(|version| !version.is_empty());
    let point_release = debian_version.filter(|v| {
        id == "debian" && (version_id.is_none() || v.starts_with(|c: char| c.is_ascii_digit()))
    });
    let version = point_release.or(version_id).unwrap_or("NA").to_string();
    let service_pack = (family == "Suse" && (id.starts_with("sle") || version.contains('.')))
        .then(|| version.split('.').nth(1).unwrap_or("0"));
    let codename = [field("VERSION_CODENAME"), field("UBUNTU_CODENAME"), field("DEBIAN_CODENAME")]
        .into_iter()
        .find(|c| !c.is_empty());
    let bracketed = || {
        field("VERSION").split_once('(').and_then(|(_, r)| r.split_once(')')).map(|(name, _)| name)
    };
    let is_stream = field("NAME") == "CentOS Stream";
    let (file_variety, file_path) = release_file(id, &family, is_stream);
    let codename = is_stream
        .then_some("Stream")
        .or(service_pack)
        .or(codename)
        // Fedora declares an empty codename, and has its edition in brackets.
        .or_else(|| (family == "RedHat" && release.contains_key("VERSION_CODENAME")).then_some(""))
        .or_else(bracketed)
        .unwrap_or(if family == "RedHat" { "" } else { "NA" })
        .to_string();
    let mut parts = version.split('.');
    let major = parts.next().unwrap_or_default().to_string();
    let mut facts = vec![
        ("distribution", Value::str(name)),
        ("distribution_release", codename.into()),
        ("distribution_version", version.as_str().into()),
        ("distribution_major_version", if major.is_empty() { "NA".into() } else { major.into() }),
        ("os_family", family.into()),
        ("distribution_cpe_name", release.get("CPE_NAME").cloned().into()),
        ("distribution_file_parsed", true.into()),
        ("distribution_file_path", file_path.into()),
        ("distribution_file_variety", file_variety.into()),
    ];
    if let (Some(minor), "debian") = (parts.next(), id) {
        facts.push(("distribution_minor_version", minor.into()));
    }
    facts
}

/// Returns the variety and path of the release file by which Ansible identifies a distribution.
fn release_file(id: &str, family: &str, is_centos_stream: bool) -> (&'static str, &'static str) {
    const OS_RELEASE: &str = "/etc/os-release";
    match (id, family) {
        _ if is_centos_stream => ("CentOS", "/etc/centos-release"),
        ("ol", _) => ("OracleLinux", "/etc/oracle-release"),
        ("amzn", _) => ("Amazon", OS_RELEASE),
        ("openEuler" | "pop" | "neon", _) => ("NA", OS_RELEASE),
        (_, "RedHat") => ("RedHat", "/etc/redhat-release"),
        (_, "Debian") => ("Debian", OS_RELEASE),
        (_, "Suse") => ("SUSE", OS_RELEASE),
        (_, "Alpine") => ("Alpine", "/etc/alpine-release"),
        (_, "Archlinux") => ("Archlinux", "/etc/arch-release"),
        (_, "Gentoo") => ("Gentoo", "/etc/gentoo-release"),
        (_, "ClearLinux") => ("ClearLinux", "/usr/lib/os-release"),
        (_, "Flatcar") => ("Flatcar", OS_RELEASE),
        _ => ("NA", OS_RELEASE),
    }
}

fn lsb_facts(facts: &mut Facts, release: &HashMap<String, String>) {
    let lsb_release = parse_os_release(&read_or_empty("/etc/lsb-release"));
    // As in Ansible, these facts require `lsb_release` or `/etc/lsb-release`.
    if lsb_release.is_empty()
        && !["/usr/bin/lsb_release", "/bin/lsb_release"]
            .iter()
            .any(|path| std::path::Path::new(path).exists())
    {
        return insert_fact(facts, "lsb", Map::default());
    }
    let known_distribution =
        DISTRIBUTIONS.iter().find(|(id, ..)| release.get("ID").is_some_and(|i| i == id));
    let mut map = Map::default();
    let lookup = |lsb_key: &str, os_release_key: &str| {
        lsb_release.get(lsb_key).or_else(|| release.get(os_release_key)).cloned()
    };
    for (name, value) in [
        (
            "id",
            lsb_release
                .get("DISTRIB_ID")
                .cloned()
                .or_else(|| known_distribution.map(|(_, name, _)| name.to_string())),
        ),
        ("release", lookup("DISTRIB_RELEASE", "VERSION_ID")),
        ("codename", lookup("DISTRIB_CODENAME", "VERSION_CODENAME")),
        ("description", lookup("DISTRIB_DESCRIPTION", "PRETTY_NAME")),
    ] {
        if let Some(value) = value {
            if name == "release" {
                insert_fact(&mut map, "major_release", value.split('.').next().unwrap_or_default());
            }
            insert_fact(&mut map, name, value);
        }
    }
    insert_fact(facts, "lsb", map);
}

impl Host {
    /// Sets the `fqdn` and `domain` facts from the host's resolver (`getent hosts`, which includes
    /// DNS), if the current `fqdn` has no dot and the resolver would look beyond `/etc/hosts`.
    pub(super) fn add_fqdn_from_resolver(&mut self, facts: &mut Facts) {
        let Some(name) = facts
            .get("fqdn")
            .and_then(Value::as_str)
            .filter(|name| !name.is_empty() && !name.contains('.'))
        else {
            return;
        };
        if is_resolved_by_hosts_file(
            name,
            &read_or_empty("/etc/hosts"),
            &read_or_empty("/etc/nsswitch.conf"),
        ) {
            return;
        }
        let output = self.query(&Command {
            timeout: Some(RESOLVER_TIMEOUT),
            ..Command::new(["getent", "hosts", name])
        });
        let text = output
            .ok()
            .filter(crate::Output::success)
            .map(|output| output.stdout_text())
            .unwrap_or_default();
        let mut names = text.split_whitespace().skip(1);
        if let Some(fqdn) = names.find(|name| name.contains('.') && !name.starts_with("localhost"))
        {
            set_fqdn_facts(facts, fqdn);
        }
    }

    /// In a plan, corrects the host's names if an earlier task changes them.
    pub(super) fn apply_planned_names(&mut self, facts: &mut Facts) {
        let nodename = self.planned_state(Kind::Hostname.name(), "").map(|name| name.to_string());
        let changes_hosts_file = !self.is_live()
            && self.overlay().changed_paths().any(|path| path == Path::new("/etc/hosts"));
        if nodename.is_some() || changes_hosts_file {
            for name in ["domain", "fqdn"] {
                insert_fact(
                    facts,
                    name,
                    Value::unknown(format!("the new value of ansible_{name}")),
                );
            }
        }
        if let Some(nodename) = nodename {
            insert_fact(facts, "hostname", nodename.split('.').next().unwrap_or_default());
            insert_fact(facts, "nodename", nodename);
        }
    }

    /// Adds the `systemd` fact: its version and build features.
    pub(super) fn systemd_facts(&mut self, facts: &mut Facts) {
        let properties = self.units(Scope::System).query_manager().ok().flatten();
        let (version, features) = match &properties {
            Some(manager) => {
                (manager.property("Version").to_string(), manager.property("Features").to_string())
            }
            // The first line looks like `systemd 252 (252.39-1)`, and the second lists the
            // features.
            None => {
                let text = self
                    .query(&Command::new(["systemctl", "--version"]))
                    .map(|output| output.stdout_text())
                    .unwrap_or_default();
                let mut lines = text.lines();
                let version = lines
                    .next()
                    .and_then(|line| line.split_whitespace().nth(1))
                    .unwrap_or_default();
                (version.to_string(), lines.next().unwrap_or_default().to_string())
            }
        };
        let number = version
            .split(|c: char| !c.is_ascii_digit())
            .next()
            .and_then(|number| number.parse::<i64>().ok());
        if let Some(number) = number {
            insert_fact(
                facts,
                "systemd",
                Value::map([("version", Value::from(number)), ("features", Value::from(features))]),
            );
        }
    }
}

/// Adds the `service_mgr`, `pkg_mgr` and `is_chroot` facts.
fn system_manager_facts(facts: &mut Facts) {
    let init_name = read_trimmed("/proc/1/comm").unwrap_or_default();
    let manager = match init_name.as_str() {
        _ if Path::new("/run/systemd/system").is_dir() => "systemd",
        _ if Path::new("/run/openrc").is_dir() || Path::new("/sbin/openrc").exists() => "openrc",
        "runit" | "runit-init" => "runit",
        "s6-svscan" => "s6",
        "init" if Path::new("/etc/init.d").exists() => "sysvinit",
        "systemd" => "systemd",
        _ if Path::new("/etc/init.d").is_dir() => "sysvinit",
        _ => "service",
    };
    insert_fact(facts, "service_mgr", manager);
    let package_manager = match PackageManager::detect() {
        Some(PackageManager::Dnf) if crate::packages::dnf::cache::is_dnf5() => "dnf5",
        manager => manager.map_or("unknown", PackageManager::name),
    };
    insert_fact(facts, "pkg_mgr", package_manager);
    let file_id = |path: &str| {
        std::fs::metadata(path).ok().map(|m| {
            (std::os::unix::fs::MetadataExt::dev(&m), std::os::unix::fs::MetadataExt::ino(&m))
        })
    };
    let is_chroot = matches!((file_id("/"), file_id("/proc/1/root/.")), (Some(own_root), Some(init_root)) if own_root != init_root);
    insert_fact(facts, "is_chroot", is_chroot);
}

/// Adds the facts for the public SSH host keys, from the first directory that has any.
fn host_key_facts(facts: &mut Facts) {
    for directory in ["/etc/ssh", "/etc/openssh", "/etc"] {
        let mut found = false;
        for kind in ["dsa", "rsa", "ecdsa", "ed25519"] {
            let text = read_or_empty(Path::new(directory).join(format!("ssh_host_{kind}_key.pub")));
            let mut words = text.split_whitespace();
            if let (Some(name), Some(key)) = (words.next(), words.next()) {
                insert_fact(facts, &format!("ssh_host_key_{kind}_public"), key);
                insert_fact(facts, &format!("ssh_host_key_{kind}_public_keytype"), name);
                found = true;
            }
        }
        if found {
            return;
        }
    }
}

fn dns_facts(facts: &mut Facts) {
    let mut dns = Map::default();
    let mut servers = Vec::new();
    for line in read_or_empty("/etc/resolv.conf").lines() {
        let mut words = line.split_whitespace();
        match words.next() {
            Some("nameserver") => servers.extend(words.map(str::to_string)),
            Some("domain") => insert_fact(&mut dns, "domain", words.next()),
            Some("search") => {
                insert_fact(&mut dns, "search", words.map(str::to_string).collect::<Vec<_>>())
            }
            Some("sortlist") => {
                insert_fact(&mut dns, "sortlist", words.map(str::to_string).collect::<Vec<_>>())
            }
            Some("options") => {
                let option = |w: &str| {
                    w.split_once(':').map_or((w.to_string(), true.into()), |(k, v)| {
                        (k.to_string(), Value::str(v))
                    })
                };
                insert_fact(&mut dns, "options", Value::map(words.map(option)));
            }
            _ => {}
        }
    }
    if !servers.is_empty() {
        insert_fact(&mut dns, "nameservers", servers);
    }
    insert_fact(facts, "dns", dns);
}

/// Parses the kernel command line. A repeated parameter becomes a list if `keep_repeats` is true;
/// otherwise its last value wins.
fn parse_kernel_cmdline(text: &str, keep_repeats: bool) -> Map {
    let mut map = Map::default();
    for word in text.split_whitespace() {
        let (key, value) =
            word.split_once('=').map_or((word, Value::Bool(true)), |(k, v)| (k, Value::str(v)));
        let value = match map.get(key) {
            Some(Value::List(before)) if keep_repeats => {
                Value::list(before.iter().cloned().chain([value]))
            }
            Some(before) if keep_repeats => Value::list([before.clone(), value]),
            _ => value,
        };
        map.insert(Value::str(key), value);
    }
    map
}

/// Builds the `date_time` fact.
pub(super) fn date_time_fact(now: &jiff::ZonedDateTime) -> Map {
    let mut map = Map::default();
    let utc = now.with_time_zone(jiff::tz::TimeZone::UTC);
    for (name, time, format) in [
        ("year", now, "%Y"),
        ("month", now, "%m"),
        ("weekday", now, "%A"),
        ("weekday_number", now, "%w"),
        ("weeknumber", now, "%W"),
        ("day", now, "%d"),
        ("hour", now, "%H"),
        ("minute", now, "%M"),
        ("second", now, "%S"),
        ("epoch", now, "%s"),
        ("epoch_int", now, "%s"),
        ("date", now, "%F"),
        ("time", now, "%T"),
        ("iso8601_micro", &utc, "%FT%T%.6fZ"),
        ("iso8601", &utc, "%FT%TZ"),
        ("iso8601_basic", now, "%Y%m%dT%H%M%S%6f"),
        ("iso8601_basic_short", now, "%Y%m%dT%H%M%S"),
        ("tz", now, "%Z"),
    ] {
        insert_fact(&mut map, name, time.strftime(format).to_string());
    }
    // Like Python's `time.tzname[1]`: the name in January or July, whichever is further ahead of UTC.
    let seasons = [1, 7].map(|month| now.with().day(1).month(month).build().unwrap_or(now.clone()));
    let summer = seasons.iter().max_by_key(|time| time.offset()).unwrap_or(now);
    insert_fact(&mut map, "tz_dst", summer.strftime("%Z").to_string());
    insert_fact(&mut map, "tz_offset", now.strftime("%z").to_string());
    map
}

#[cfg(test)]
mod tests;
