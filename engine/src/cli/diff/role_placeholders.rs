//! Makes up a project for a repository that has only roles: one host for each OS family, and a
//! playbook for each role.

use super::survey::{Scope, StandaloneRole, Survey, Target};
use super::workspace::Workspace;
use protocol::value::{Map, Value};
use run::declarations::Snapshot;
use serde_json::json;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

pub(super) const DIRECTORY: &str = ".placeholders";
const INVENTORY: &str = "hosts";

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
const PLATFORMS: [Platform; 11] = [
    platform(["Debian", "Debian", "Debian", "12.9", "bookworm", "apt"]),
    platform(["Ubuntu", "Debian", "Ubuntu", "24.04", "noble", "apt"]),
    platform(["EL", "RedHat", "Rocky", "9.5", "Blue Onyx", "dnf"]),
    platform(["Rocky", "RedHat", "Rocky", "9.5", "Blue Onyx", "dnf"]),
    platform(["Fedora", "RedHat", "Fedora", "41", "", "dnf5"]),
    platform(["Amazon", "RedHat", "Amazon", "2023", "NA", "dnf"]),
    platform(["opensuse", "Suse", "openSUSE Leap", "15.6", "6", "zypper"]),
    platform(["SLES", "Suse", "SLES", "15.6", "6", "zypper"]),
    platform(["ArchLinux", "Archlinux", "Archlinux", "NA", "NA", "pacman"]),
    platform(["Alpine", "Alpine", "Alpine", "3.21.0", "NA", "apk"]),
    platform(["Gentoo", "Gentoo", "Gentoo", "2.17", "NA", "portage"]),
];

impl Platform {
    /// Returns one platform for each family that a role supports, or by default Debian and EL.
    fn of(role: &StandaloneRole) -> Vec<&'static Platform> {
        let is_listed =
            |it: &&Platform| role.platforms.iter().any(|name| name.eq_ignore_ascii_case(it.name));
        let mut platforms: Vec<_> = PLATFORMS.iter().filter(is_listed).collect();
        if platforms.is_empty() {
            platforms.extend(PLATFORMS.iter().filter(|it| matches!(it.name, "Debian" | "EL")));
        }
        platforms.dedup_by_key(|platform| platform.family);
        platforms
    }

    fn facts(&self) -> Map {
        let facts = [
            ("os_family", self.family),
            ("distribution", self.distribution),
            ("distribution_version", self.version),
            ("distribution_major_version", self.version.split('.').next().unwrap_or_default()),
            ("distribution_release", self.release),
            ("pkg_mgr", self.package_manager),
            (
                "service_mgr",
                if matches!(self.family, "Alpine" | "Gentoo") { "openrc" } else { "systemd" },
            ),
            ("system", "Linux"),
            ("architecture", "x86_64"),
        ];
        facts
            .into_iter()
            .map(|(name, value)| (Value::from(format!("ansible_{name}")), value.into()))
            .collect()
    }
}

/// The made-up hosts.
pub(super) struct Placeholders {
    pub(super) snapshot: Snapshot,
    /// The OS family of each host.
    pub(super) families: BTreeMap<String, String>,
}

impl Placeholders {
    /// Adds a host in these groups for each platform of a role, and returns their names.
    fn add_hosts(&mut self, role: &StandaloneRole, suffix: &str, groups: &[String]) -> Vec<String> {
        let add_host = |platform: &Platform| {
            let host = format!("{}{suffix}", platform.distribution.replace(' ', "-"));
            if self.families.insert(host.clone(), platform.family.to_owned()).is_none() {
                self.snapshot.import_facts(host.clone(), &platform.facts(), u64::MAX, &|_| false);
            }
            self.snapshot.import_host(host.clone(), INVENTORY, groups.to_vec());
            host
        };
        Platform::of(role).into_iter().map(add_host).collect()
    }
}

/// Adds an inventory and playbooks to both revisions, and replaces the survey's scopes with one that
/// evaluates each changed role with its defaults, and with its test playbook.
pub(super) fn add(workspace: &mut Workspace<'_>, survey: &mut Survey) -> io::Result<Placeholders> {
    let mut placeholders = Placeholders { snapshot: Snapshot::empty(), families: BTreeMap::new() };
    let inventory = Path::new(DIRECTORY).join(INVENTORY);
    // A script is never run, so whatever variables a caller may set stay unknown.
    for tree in &mut workspace.trees {
        tree.add_file(&inventory, b"#!/bin/sh\n", DIRECTORY, true)?;
    }
    let mut targets = Vec::new();
    for (index, role) in survey.standalone_roles.iter().enumerate() {
        let names = role.aliases.iter().chain([&role.name]);
        workspace
            .request
            .own_roles
            .extend(names.map(|name| (name.clone(), role.directory.clone())));
        let is_test = |path: &PathBuf| role.test.as_ref().is_some_and(|(test, _)| test == path);
        let mut notes: Vec<_> = (survey.files.iter_mut())
            .filter(|(path, note)| {
                path.starts_with(&role.directory) && !note.is_auxiliary || is_test(path)
            })
            .collect();
        if notes.is_empty() {
            continue;
        }
        let playbook = Path::new(DIRECTORY).join(format!("role-{}.yml", index + 1));
        let content = json!([{"name": role.name, "hosts": "all", "roles": [{"role": role.name}]}]);
        for tree in
            workspace.trees.iter_mut().filter(|tree| tree.root.join(&role.directory).is_dir())
        {
            tree.add_file(&playbook, content.to_string().as_bytes(), DIRECTORY, false)?;
        }
        let mut own = vec![Target { playbook, hosts: Some(placeholders.add_hosts(role, "", &[])) }];
        if let Some((playbook, patterns)) = &role.test {
            let is_group = |name: &&String| {
                !matches!(name.as_str(), "all" | "localhost")
                    && name.chars().all(|c| c.is_alphanumeric() || c == '_')
            };
            let groups: Vec<String> = patterns.iter().filter(is_group).cloned().collect();
            if !groups.is_empty() || patterns.iter().any(|pattern| pattern == "all") {
                let hosts = Some(placeholders.add_hosts(role, "-test", &groups));
                own.push(Target { playbook: playbook.clone(), hosts });
            }
        }
        for (_, note) in &mut notes {
            note.playbooks.extend(own.iter().map(|target| target.playbook.clone()));
        }
        targets.append(&mut own);
    }
    let sources = Some(vec![inventory.display().to_string()]);
    survey.scopes = vec![Scope {
        inventory: [sources.clone(), sources],
        targets: Some(targets),
        ..Scope::default()
    }];
    Ok(placeholders)
}
