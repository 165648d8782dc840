//! Parses `/var/lib/dpkg/status` and apt-get's output.

use crate::packages::apt::DPKG_STATUS_FILE;
use crate::packages::repair::{DPKG_JOURNAL_DIR, read_dpkg_journal};
use crate::packages::{PackageStep, Packages};
use protocol::outcome::{Failure, ModuleError};
use std::collections::{HashMap, HashSet};
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::time::SystemTime;

/// States in which dpkg leaves a package whose installation was interrupted, or whose script failed
/// (dpkg(1)).
const UNFINISHED_STATES: [&str; 5] =
    [" half-installed", " unpacked", " half-configured", " triggers-awaited", " triggers-pending"];

/// dpkg's package database. Packages use apt's names: `libc6` has the native architecture or `all`,
/// and `libc6:i386` a foreign one.
#[derive(Debug, Clone, Default)]
pub(in crate::packages) struct DpkgDatabase {
    /// The native architecture, taken from the `dpkg` package.
    pub(super) native_architecture: Option<String>,
    /// The names of the known foreign-architecture packages, without the architecture.
    pub(in crate::packages) foreign_packages: HashSet<String>,
    /// The version of each installed package. Native packages are also listed as `name:arch`.
    pub(in crate::packages) versions: HashMap<String, String>,
    /// Names that installed packages provide.
    pub(in crate::packages) provided: HashSet<String>,
    /// The same names, grouped by the providing package (`name:arch`).
    pub(in crate::packages) providers: Vec<(String, Vec<String>)>,
    /// Packages held at their version.
    pub(in crate::packages) held: HashSet<String>,
    /// Removed packages whose configuration files remain.
    pub(in crate::packages) config_files_only: HashSet<String>,
    /// Half-installed or unconfigured packages, with their versions.
    pub(in crate::packages) unfinished: Vec<(String, String)>,
}

/// The relevant fields of one paragraph in dpkg's status file.
#[derive(Default)]
struct StatusRecord<'a> {
    name: &'a str,
    status: &'a str,
    version: &'a str,
    arch: &'a str,
    provides: &'a str,
}

impl StatusRecord<'_> {
    /// Reads all paragraphs that name a package.
    fn parse_all(text: &str) -> Vec<StatusRecord<'_>> {
        let (mut all, mut record) = (Vec::new(), StatusRecord::default());
        for line in text.lines().chain([""]) {
            // Most lines belong to other fields. Checking the first letter is faster than searching
            // for the colon.
            let (field, slot) = match line.as_bytes() {
                [] => {
                    all.extend(
                        Some(std::mem::take(&mut record)).filter(|record| !record.name.is_empty()),
                    );
                    continue;
                }
                [b'P', b'a', ..] => ("Package:", &mut record.name),
                [b'P', ..] => ("Provides:", &mut record.provides),
                [b'S', ..] => ("Status:", &mut record.status),
                [b'V', ..] => ("Version:", &mut record.version),
                [b'A', ..] => ("Architecture:", &mut record.arch),
                _ => continue,
            };
            if let Some(value) = line.strip_prefix(field) {
                *slot = value.trim();
            }
        }
        all
    }
}

impl DpkgDatabase {
    /// Reads dpkg's status file.
    pub(in crate::packages) fn parse(text: &str) -> DpkgDatabase {
        let records = StatusRecord::parse_all(text);
        let dpkg = records
            .iter()
            .find(|record| record.name == "dpkg" && !record.status.ends_with(" config-files"));
        let native_architecture =
            dpkg.map(|dpkg| dpkg.arch.to_owned()).filter(|native| !native.is_empty());
        let mut database = DpkgDatabase { native_architecture, ..DpkgDatabase::default() };
        records.into_iter().for_each(|record| database.add_record(record, false));
        database
    }

    /// Applies the entries of dpkg's journal, which an interrupted dpkg had not yet written to its
    /// status file.
    pub(in crate::packages) fn apply_journal(&mut self, journal: &str) {
        let paragraphs = journal
            .split("\nPackage: ")
            .map(|rest| format!("Package: {}", rest.trim_start_matches("Package: ")));
        paragraphs.for_each(|paragraph| {
            StatusRecord::parse_all(&paragraph)
                .into_iter()
                .for_each(|record| self.add_record(record, true))
        });
    }

    /// Returns the database after `changes`. Each change has apt's package name and the new
    /// paragraph, or `None` for a removal.
    pub(in crate::packages) fn with_changes<'a>(
        &self,
        changes: impl Iterator<Item = (&'a str, Option<&'a str>)> + Clone,
    ) -> DpkgDatabase {
        let (mut after, native) = (self.clone(), self.architecture().unwrap_or_default());
        let names = changes.clone().flat_map(|(name, _)| {
            [name.to_owned(), format!("{name}:all"), format!("{name}:{native}")]
        });
        let names: HashSet<String> = names.collect();
        after.versions.retain(|name, _| !names.contains(name));
        after.unfinished.retain(|(name, _)| !names.contains(name));
        after.providers.retain(|(name, _)| !names.contains(name));
        after.provided =
            after.providers.iter().flat_map(|(_, provided)| provided.clone()).collect();
        changes
            .filter_map(|(_, paragraph)| paragraph)
            .flat_map(StatusRecord::parse_all)
            .for_each(|record| after.add_record(record, false));
        after
    }

    /// Returns true if a package of this name is installed, or an installed package provides the
    /// name.
    pub(in crate::packages) fn is_installed_or_provided(&self, name: &str) -> bool {
        self.versions.contains_key(name) || self.provided.contains(name)
    }

    /// Returns the native architecture, taken from the `dpkg` package.
    pub(in crate::packages) fn architecture(&self) -> Option<&str> {
        self.native_architecture.as_deref()
    }

    /// Returns apt's name for a package, which omits the architecture if it is native.
    pub(in crate::packages) fn canonical_name<'a>(&self, written: &'a str) -> &'a str {
        let Some((name, architecture)) = written.split_once(':') else { return written };
        let is_native = ["", "all", "any", "native"].contains(&architecture)
            || self.architecture().is_none_or(|native| native == architecture);
        if is_native { name } else { written }
    }

    /// Returns true if a package is half-installed or unconfigured.
    pub(in crate::packages) fn is_unfinished(&self, name: &str) -> bool {
        self.unfinished.iter().any(|(unfinished, _)| unfinished == name)
    }

    /// Returns the version of each installed package by name, including half-installed and
    /// unconfigured ones.
    pub(in crate::packages) fn versions_including_unfinished(&self) -> HashMap<String, String> {
        self.versions
            .iter()
            .chain(self.unfinished.iter().map(|(name, version)| (name, version)))
            .map(|(a, b)| (a.clone(), b.clone()))
            .collect()
    }

    /// Adds one package. If `is_update` is true, it replaces the package's existing entry.
    fn add_record(
        &mut self,
        StatusRecord { name, status, version, arch, provides }: StatusRecord<'_>,
        is_update: bool,
    ) {
        let (bare_name, qualified_name) = (name, format!("{name}:{arch}"));
        let name = self.canonical_name(&qualified_name);
        if name != bare_name {
            self.foreign_packages.insert(bare_name.to_owned());
        }
        if is_update {
            self.versions.remove(name);
            self.versions.remove(&qualified_name);
            self.config_files_only.remove(name);
            self.unfinished.retain(|(known, _)| known != name);
        }
        if status.ends_with(" config-files") {
            self.config_files_only.insert(name.to_string());
        }
        if UNFINISHED_STATES.iter().any(|state| status.ends_with(state)) {
            self.unfinished.push((name.to_string(), version.to_string()));
        }
        if !status.ends_with(" installed") {
            return;
        }
        if status.starts_with("hold ") {
            self.held.insert(name.to_string());
        }
        if !arch.is_empty() {
            self.versions.insert(qualified_name.clone(), version.to_string());
        }
        self.versions.insert(name.to_string(), version.to_string());
        let provides: Vec<String> = provides
            .split(',')
            .filter_map(|p| p.split_whitespace().next().map(str::to_string))
            .collect();
        self.provided.extend(provides.iter().cloned());
        self.providers.extend((!provides.is_empty()).then_some((qualified_name, provides)));
    }
}

/// dpkg's cached status, valid while its files have these times, sizes and inodes. Parsing the
/// files takes longer than most tasks.
#[derive(Debug)]
pub(crate) struct CachedDpkgDatabase {
    file_stats: [(Option<SystemTime>, u64, u64); 2],
    installed: Arc<DpkgDatabase>,
}

impl Packages<'_> {
    /// Returns dpkg's parsed status with its journal applied, cached until dpkg's files change.
    pub(in crate::packages) fn dpkg_database(&mut self) -> Result<Arc<DpkgDatabase>, ModuleError> {
        let file_stats = [DPKG_STATUS_FILE, DPKG_JOURNAL_DIR].map(|path| {
            let found = std::fs::metadata(path).ok();
            found.map_or((None, 0, 0), |found| (found.modified().ok(), found.len(), found.ino()))
        });
        if let Some(cached) = self
            .host
            .memory
            .agent
            .get::<CachedDpkgDatabase>()
            .filter(|cached| cached.file_stats == file_stats)
        {
            return Ok(Arc::clone(&cached.installed));
        }
        let text = std::fs::read(DPKG_STATUS_FILE).map_err(|e| {
            Failure::new(format!("cannot read {DPKG_STATUS_FILE}: {e}"))
                .hint("is this a Debian-like host?")
        })?;
        // Validating UTF-8 is many times faster than a lossy conversion, which is rarely needed.
        let mut installed = DpkgDatabase::parse(
            &str::from_utf8(&text).map_or_else(|_| String::from_utf8_lossy(&text), Into::into),
        );
        let journal = read_dpkg_journal();
        installed.apply_journal(&journal);
        let installed = Arc::new(installed);
        // A running or interrupted dpkg writes to existing journal files, which the cache key would
        // not detect.
        match journal.is_empty() {
            true => self
                .host
                .memory
                .agent
                .set(CachedDpkgDatabase { file_stats, installed: Arc::clone(&installed) }),
            false => drop(self.host.memory.agent.take::<CachedDpkgDatabase>()),
        }
        Ok(installed)
    }
}

/// Parses the steps in the output of `apt-get --simulate`: `Inst NAME [OLD] (NEW …)`,
/// `Remv NAME [OLD]` and `Purg NAME [OLD]`.
pub(in crate::packages) fn parse_simulation(text: &str) -> Vec<PackageStep> {
    let mut steps: Vec<PackageStep> = Vec::new();
    for line in text.lines() {
        let mut words = line.split_whitespace();
        let (Some(verb @ ("Inst" | "Remv" | "Purg")), Some(name)) = (words.next(), words.next())
        else {
            continue;
        };
        let rest: Vec<&str> = words.collect();
        let before = rest
            .first()
            .and_then(|w| w.strip_prefix('['))
            .map(|w| w.trim_end_matches(']').to_string());
        let after = rest
            .iter()
            .find_map(|w| w.strip_prefix('('))
            .map(|v| v.trim_end_matches(')').to_string());
        if steps.iter().any(|s| s.name == name) {
            continue;
        }
        // `(1.22.1-9 Debian:12.5/stable [amd64])`, but `(1.0 repo.example.org [all])`.
        let origin = rest.iter().skip_while(|word| !word.starts_with('(')).nth(1);
        let is_third_party = origin.is_some_and(|origin| !origin.contains([':', '/', '[']));
        steps.push(PackageStep {
            name: name.to_owned(),
            before,
            after: after.filter(|_| verb == "Inst"),
            unknown: false,
            homemade: is_third_party,
        });
    }
    steps
}

/// apt's cache of downloaded archives.
pub(super) const APT_ARCHIVES_DIR: &str = "/var/cache/apt/archives";

/// The installable versions of one package.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(in crate::packages) struct AptPolicy {
    /// The version that apt would choose.
    pub(in crate::packages) candidate: Option<String>,
    /// All available versions.
    pub(in crate::packages) versions: Vec<String>,
}

/// Parses the output of `apt-cache policy`, by package name.
pub(in crate::packages) fn parse_policy(text: &str) -> HashMap<String, AptPolicy> {
    let mut found: HashMap<String, AptPolicy> = HashMap::new();
    let mut name = None;
    for line in text.lines() {
        if let Some(header) = line.strip_suffix(':').filter(|l| !l.starts_with(' ')) {
            name = Some(header.to_string());
            found.entry(header.to_string()).or_default();
            continue;
        }
        let Some(policy) = name.as_ref().and_then(|n| found.get_mut(n)) else { continue };
        if let Some(version) = line.trim_start().strip_prefix("Candidate:") {
            policy.candidate = Some(version.trim().to_string()).filter(|v| v != "(none)");
        } else if let Some(version) = line
            .strip_prefix("     ")
            .or_else(|| line.strip_prefix(" *** "))
            .filter(|l| !l.starts_with(' '))
        {
            policy.versions.extend(version.split_whitespace().next().map(str::to_string));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATUS: &str = "Package: curl\nStatus: install ok installed\nArchitecture: amd64\nVersion: 7.88.1-10\nProvides: http-client, b (= 1)\nDescription: x\n long Version: 3\n\nPackage: gone\nStatus: deinstall ok config-files\nVersion: 1\n\nPackage: held\nStatus: hold ok installed\nVersion: 2:1.0\n";

    #[test]
    fn status() {
        let found = DpkgDatabase::parse(STATUS);
        assert_eq!(found.versions.get("curl").map(String::as_str), Some("7.88.1-10"));
        assert!(found.versions.contains_key("curl:amd64"));
        assert!(!found.versions.contains_key("gone") && found.config_files_only.contains("gone"));
        assert!(found.provided.contains("http-client") && found.provided.contains("b"));
        assert!(found.held.contains("held"));
        let mut found = found;
        found.apply_journal("Package: curl\nStatus: install ok half-configured\nArchitecture: amd64\nVersion: 8\n#padding\n\nPackage: curl\nStatus: install ok half-configured\nArchitecture: amd64\nVersion: 8\n\nPackage: gone\nStatus: install ok installed\nVersion: 2\n");
        assert!(!found.versions.contains_key("curl") && !found.versions.contains_key("curl:amd64"));
        assert_eq!(found.unfinished, [("curl".to_string(), "8".to_string())]);
        assert_eq!(found.versions.get("gone").map(String::as_str), Some("2"));
    }

    #[test]
    fn packages_of_other_architectures_have_names_of_their_own() {
        let there = |name: &str, arch: &str| {
            format!(
                "Package: {name}\nStatus: hold ok installed\nArchitecture: {arch}\nVersion: 1\n\n"
            )
        };
        let found = DpkgDatabase::parse(
            &[there("a", "i386"), there("b", "all"), there("dpkg", "amd64"), there("e", "amd64")]
                .concat(),
        );
        assert_eq!(
            ["a", "a:i386", "b", "e", "e:i386"].map(|name| found.is_installed_or_provided(name)),
            [false, true, true, true, false]
        );
        assert!(found.held.contains("a:i386") && !found.held.contains("a"));
        assert_eq!(
            ["a:i386", "a:amd64", "a:any", "a"].map(|name| found.canonical_name(name)),
            ["a:i386", "a", "a", "a"]
        );
        let steps = parse_simulation(
            "Inst a (1 Debian:12/stable [amd64])\nInst a:i386 (1 Debian:12/stable [i386])\n",
        );
        assert_eq!(
            steps.iter().map(|step| step.name.as_str()).collect::<Vec<_>>(),
            ["a", "a:i386"]
        );
    }

    #[test]
    fn simulation() {
        let steps = parse_simulation(
            "NOTE: This is only a simulation!\nReading package lists...\nRemv nano [7.2-1]\nInst libx (1.2 Debian:12.5/stable [amd64]) []\nInst curl [7.88.1-10] (7.88.1-11 Debian-Security:12/stable [amd64])\nPurg vim [2:9.0]\nConf libx (1.2 Debian:12.5/stable [amd64])\n",
        );
        let shown: Vec<_> = steps
            .iter()
            .map(|s| (s.name.as_str(), s.before.as_deref(), s.after.as_deref()))
            .collect();
        assert_eq!(
            shown,
            [
                ("nano", Some("7.2-1"), None),
                ("libx", None, Some("1.2")),
                ("curl", Some("7.88.1-10"), Some("7.88.1-11")),
                ("vim", Some("2:9.0"), None)
            ]
        );
    }

    #[test]
    fn policy() {
        let found = parse_policy(
            "curl:\n  Installed: 7.87\n  Candidate: 7.88\n  Version table:\n     7.88 500\n        500 http://a b/c amd64 Packages\n *** 7.87 100\n        100 /var/lib/dpkg/status\nvirtual:\n  Installed: (none)\n  Candidate: (none)\n  Version table:\n",
        );
        let curl = AptPolicy {
            candidate: Some("7.88".into()),
            versions: vec!["7.88".into(), "7.87".into()],
        };
        assert_eq!(found.get("curl"), Some(&curl));
        assert_eq!(found.get("virtual"), Some(&AptPolicy::default()));
    }
}
