//! The operating systems that a diff assumes if it has no facts.

use super::survey::StandaloneRole;
use protocol::value::{Map, Value};
use std::path::Path;

/// The name of a platform on Galaxy, and the facts of a current release.
struct Platform {
    name: &'static str,
    family: &'static str,
    distribution: &'static str,
    version: &'static str,
    release: &'static str,
    package_manager: &'static str,
}

const fn platform(
    [name, family, distribution, version, release, package_manager]: [&'static str; 6],
) -> Platform {
    Platform { name, family, distribution, version, release, package_manager }
}

/// The first supported platform of a family represents it.
const PLATFORMS: [Platform; 18] = [
    platform(["Debian", "Debian", "Debian", "12.9", "bookworm", "apt"]),
    platform(["Ubuntu", "Debian", "Ubuntu", "24.04", "noble", "apt"]),
    platform(["EL", "RedHat", "Rocky", "9.5", "Blue Onyx", "dnf"]),
    platform(["Rocky", "RedHat", "Rocky", "9.5", "Blue Onyx", "dnf"]),
    platform(["Fedora", "RedHat", "Fedora", "41", "", "dnf5"]),
    platform(["Amazon", "RedHat", "Amazon", "2023", "NA", "dnf"]),
    platform(["RHEL", "RedHat", "RedHat", "9.5", "Plow", "dnf"]),
    platform(["CentOS", "RedHat", "CentOS", "9", "Stream", "dnf"]),
    platform(["AlmaLinux", "RedHat", "AlmaLinux", "9.5", "Teal Serval", "dnf"]),
    platform(["OracleLinux", "RedHat", "OracleLinux", "9.5", "NA", "dnf"]),
    platform(["opensuse", "Suse", "openSUSE Leap", "15.6", "6", "zypper"]),
    platform(["Tumbleweed", "Suse", "openSUSE Tumbleweed", "20250101", "NA", "zypper"]),
    platform(["SLES", "Suse", "SLES", "15.6", "6", "zypper"]),
    platform(["ArchLinux", "Archlinux", "Archlinux", "NA", "NA", "pacman"]),
    platform(["Alpine", "Alpine", "Alpine", "3.21.0", "NA", "apk"]),
    platform(["Gentoo", "Gentoo", "Gentoo", "2.17", "NA", "portage"]),
    platform(["FreeBSD", "FreeBSD", "FreeBSD", "14.2", "14.2-RELEASE", "pkgng"]),
    platform(["OpenBSD", "OpenBSD", "OpenBSD", "7.6", "release", "openbsd_pkg"]),
];

/// The operating system of a host whose facts are assumed.
#[derive(Clone)]
pub(in crate::cli) struct System {
    platform: &'static Platform,
    /// Set if it is not the platform's current release.
    version: Option<String>,
    /// False if it was added for a changed file.
    represents_family: bool,
}

impl System {
    /// The key in `[engine]` by which a project states its system.
    pub(in crate::cli) const KEY: &str = "assumed_system";
    pub(in crate::cli) const VARIABLE: &str = "ENGINE_ASSUMED_SYSTEM";

    /// Returns one system for each family that a role supports, or by default Debian and EL, and one
    /// for each other system that a changed file is named after.
    pub(super) fn of(role: &StandaloneRole, changed: &[&Path]) -> Vec<System> {
        let is_listed =
            |it: &&Platform| role.platforms.iter().any(|name| name.eq_ignore_ascii_case(it.name));
        let mut platforms: Vec<_> = PLATFORMS.iter().filter(is_listed).collect();
        if platforms.is_empty() {
            platforms.extend(PLATFORMS.iter().filter(|it| matches!(it.name, "Debian" | "EL")));
        }
        platforms.dedup_by_key(|platform| platform.family);
        let of_family = |platform| System { platform, version: None, represents_family: true };
        let mut systems: Vec<System> = platforms.into_iter().map(of_family).collect();
        for named in changed.iter().filter_map(|file| System::named_by(file)) {
            // `RedHat.yml` is for the whole family, but Fedora and Amazon often have their own files.
            let covers = |other: &System| {
                let is_derivative = matches!(other.platform.distribution, "Rocky" | "Ubuntu");
                other.host_name() == named.host_name()
                    || is_derivative
                        && other.version.is_none()
                        && other.platform.family == named.host_name()
            };
            if !systems.iter().any(covers) {
                systems.push(named);
            }
        }
        systems
    }

    /// Reads a distribution with an optional version, such as `Ubuntu 24.04`.
    pub(in crate::cli) fn parse(text: &str) -> Option<System> {
        let name =
            text.trim().trim_end_matches(|c: char| c.is_ascii_digit() || c == '.').trim_end();
        let mut names = PLATFORMS.iter().flat_map(|it| [it.name, it.distribution]);
        System::named_in(text).filter(|_| names.any(|known| known.eq_ignore_ascii_case(name)))
    }

    /// Returns the distributions that `parse` accepts.
    pub(in crate::cli) fn names() -> String {
        PLATFORMS.map(|platform| platform.name).join(", ")
    }

    pub(super) fn named_by(file: &Path) -> Option<System> {
        System::named_in(file.file_stem()?.to_str()?)
    }

    /// Returns the system in a name such as `Fedora-43` or `setup-Suse`.
    fn named_in(name: &str) -> Option<System> {
        let words = |text: &str| format!("-{}-", text.to_lowercase().replace([' ', '_'], "-"));
        let stem = words(name);
        let names = PLATFORMS.iter().map(|it| (it, it.distribution));
        let mut names =
            names.chain(PLATFORMS.iter().flat_map(|it| [(it, it.name), (it, it.family)]));
        let (platform, rest) =
            names.find_map(|(it, name)| Some((it, stem.split_once(&words(name))?.1)))?;
        let is_other_version = |word: &&str| {
            word.split('.').all(|number| number.parse::<u32>().is_ok())
                && !format!("{}.", platform.version).starts_with(&format!("{word}."))
        };
        let version = rest.split('-').next().filter(is_other_version).map(str::to_owned);
        Some(System { platform, version, represents_family: false })
    }

    pub(super) fn host_name(&self) -> String {
        let words = self.platform.distribution.split(' ').chain(self.version.as_deref());
        Vec::from_iter(words).join("-")
    }

    /// Returns what the host stands for in a report.
    pub(super) fn label(&self) -> String {
        if self.represents_family { self.platform.family.to_owned() } else { self.host_name() }
    }

    /// Returns a name such as `Debian 12`.
    pub(super) fn release_name(&self) -> String {
        let Platform { distribution, version, .. } = *self.platform;
        let current = match distribution {
            "Ubuntu" => version,
            _ => version.split('.').next().filter(|major| *major != "NA").unwrap_or_default(),
        };
        format!("{distribution} {}", self.version.as_deref().unwrap_or(current))
            .trim_end()
            .to_owned()
    }

    pub(super) fn facts(&self) -> Map {
        let platform = self.platform;
        let version = self.version.as_deref().unwrap_or(platform.version);
        let (kernel, service_manager) = match platform.family {
            "FreeBSD" | "OpenBSD" => (platform.family, "bsdinit"),
            "Alpine" | "Gentoo" => ("Linux", "openrc"),
            _ => ("Linux", "systemd"),
        };
        let architecture = if kernel == "Linux" { "x86_64" } else { "amd64" };
        let mut facts = vec![
            ("os_family", platform.family),
            ("distribution", platform.distribution),
            ("distribution_version", version),
            ("distribution_major_version", version.split('.').next().unwrap_or_default()),
            ("service_mgr", service_manager),
            ("system", kernel),
            ("architecture", architecture),
            ("machine", architecture),
        ];
        // For another release, these stay unknown.
        if self.version.is_none() {
            facts.extend([
                ("distribution_release", platform.release),
                ("pkg_mgr", platform.package_manager),
            ]);
        }
        facts
            .into_iter()
            .map(|(name, value)| (Value::from(format!("ansible_{name}")), value.into()))
            .collect()
    }
}
