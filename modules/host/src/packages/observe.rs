//! Reads the packages that a plan with `--observe` installs, once a later task needs their files.
//! The package manager downloads and verifies them in a private directory; nothing is unpacked to
//! disk, and no script runs.

mod archive;
mod sharing;
mod unpack;

use super::Packages;
use crate::overlay::package_contents::ObservedPackage;
use crate::processes::environment::PrivateDirectory;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use unpack::ArchiveContents;

const MAX_ARCHIVE_BYTES: u64 = 128 << 20;
/// The maximum size of all archives that a plan downloads on one host.
const MAX_TOTAL_ARCHIVE_BYTES: u64 = 512 << 20;
pub(super) const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(300);

/// Why a package cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unreadable(pub(super) String);

impl From<ModuleError> for Unreadable {
    fn from(error: ModuleError) -> Unreadable {
        Unreadable(match error {
            ModuleError::Failed(failure) => failure.message,
            ModuleError::Unknown(why) => why,
        })
    }
}

impl From<std::io::Error> for Unreadable {
    fn from(error: std::io::Error) -> Unreadable {
        Unreadable(crate::command::io_error_message(&error))
    }
}

/// The verified archives of requested packages, by the specs that requested them.
pub(super) type Archives = BTreeMap<String, Result<PathBuf, Unreadable>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ArchiveFormat {
    Deb,
    Rpm,
}

/// Where a package's archive comes from.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Origin {
    /// A repository. The spec names one exact version, in the package manager's syntax.
    Repository(String),
    /// A file on the host that the task names.
    File(String),
    /// The package manager cannot find the package until earlier tasks have run.
    Unresolved,
}

/// How the task that installs a package runs its package manager.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct DownloadSettings {
    format: ArchiveFormat,
    flags: Vec<String>,
    environment: Vec<(String, String)>,
}

/// How to get the archives of the planned packages. It is not part of the overlay, which other
/// users' agents can read and modify.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct PackageSources {
    by_name: BTreeMap<String, (Origin, DownloadSettings)>,
    /// dnf downloads a package's dependencies with it, unless they are still in this directory.
    #[serde(skip)]
    rpm_directory: Option<PrivateDirectory>,
}

/// The number of bytes that may still be downloaded.
pub(super) struct DownloadBudget {
    plan_bytes: u64,
    disk_bytes: u64,
}

impl DownloadBudget {
    /// Deducts the size of an archive, if it is within all limits.
    pub(super) fn reserve(&mut self, bytes: u64) -> Result<(), Unreadable> {
        let cause = if bytes > MAX_ARCHIVE_BYTES {
            format!("the archive is larger than {} MiB", MAX_ARCHIVE_BYTES >> 20)
        } else if bytes > self.plan_bytes {
            format!("a plan downloads at most {} MiB on a host", MAX_TOTAL_ARCHIVE_BYTES >> 20)
        } else if bytes > self.disk_bytes {
            "the temporary directory has too little free space".to_owned()
        } else {
            self.plan_bytes -= bytes;
            self.disk_bytes -= bytes;
            return Ok(());
        };
        Err(Unreadable(cause))
    }
}

impl Packages<'_> {
    /// In a plan with `--observe`, records how to get the archives of a transaction's packages.
    /// `flags` are the task's options for the package manager.
    pub(super) fn record_origins(
        &mut self,
        format: ArchiveFormat,
        flags: &[String],
        origins: impl IntoIterator<Item = (String, Origin)>,
    ) {
        if self.host.is_live() || !self.host.observes() {
            return;
        }
        let environment = self.host.programs.environment.clone();
        let settings = DownloadSettings { format, flags: flags.to_vec(), environment };
        let sources = self.host.memory.agent.get_or_default::<PackageSources>();
        sources
            .by_name
            .extend(origins.into_iter().map(|(name, origin)| (name, (origin, settings.clone()))));
    }

    /// Returns true if `read_planned` has anything to read.
    pub(crate) fn has_unread(&self) -> bool {
        self.host.memory.agent.get::<PackageSources>().is_some_and(|sources| {
            self.host
                .overlay
                .observed_packages()
                .any(|package| package.is_unread() && sources.by_name.contains_key(&package.name))
        })
    }

    /// Reads all planned packages that have not been tried yet, and warns of those that cannot be
    /// read.
    pub(crate) fn read_planned(&mut self) {
        // While the sources are taken out, the lookups made from here cannot start another read.
        let Some(mut sources) = self.host.memory.agent.take::<PackageSources>() else { return };
        let mut batches: Vec<(DownloadSettings, Vec<(ObservedPackage, Origin)>)> = Vec::new();
        for package in self.host.overlay.observed_packages().filter(|package| package.is_unread()) {
            let Some((origin, settings)) = sources.by_name.get(&package.name) else { continue };
            let member = (package.clone(), origin.clone());
            match batches.iter_mut().find(|(other, _)| other == settings) {
                Some((_, members)) => members.push(member),
                None => batches.push((settings.clone(), vec![member])),
            }
        }
        let mut failures: BTreeMap<Unreadable, Vec<String>> = BTreeMap::new();
        for (settings, members) in batches {
            // The installing task's environment may name a proxy.
            let environment = settings.environment.clone();
            let own_environment =
                std::mem::replace(&mut self.host.programs.environment, environment);
            let origins: Vec<&Origin> = members.iter().map(|(_, origin)| origin).collect();
            let results = self.read_once_per_run(&mut sources, &settings, &origins);
            self.host.programs.environment = own_environment;
            for ((package, _), result) in members.into_iter().zip(results) {
                let result = result.and_then(|archive| self.place_on_host(archive));
                tracing::debug!(is_read = result.is_ok(), "tried to read a planned package");
                if let Err(cause) = &result {
                    failures.entry(cause.clone()).or_default().push(package.name.clone());
                }
                package.set_contents(result.ok());
            }
        }
        self.host.memory.agent.set(sources);
        for (Unreadable(cause), names) in failures {
            self.host.warn(format!(
                "cannot read the files of {}, so they are known only after apply: {cause}",
                names.join(", ")
            ));
        }
    }

    /// Returns the contents of packages that share their download settings, in the same order.
    fn read_batch(
        &mut self,
        sources: &mut PackageSources,
        settings: &DownloadSettings,
        origins: &[&Origin],
    ) -> Vec<Result<ArchiveContents, Unreadable>> {
        let specs: Vec<String> = origins.iter().filter_map(|origin| origin.spec()).collect();
        let directory = match sources.rpm_directory.take_if(|_| settings.is_rpm()) {
            Some(directory) => Ok(directory),
            None => PrivateDirectory::new().map_err(Unreadable::from),
        };
        let archives = match &directory {
            Ok(_) if specs.is_empty() => Ok(Archives::new()),
            Ok(directory) => self.download_archives(sources, settings, &specs, directory.path()),
            Err(cause) => Err(cause.clone()),
        };
        let archive_of = |origin: &Origin| match origin {
            Origin::Repository(spec) => match archives.as_ref().map(|all| all.get(spec)) {
                Ok(Some(archive)) => archive.clone(),
                Ok(None) => Err(Unreadable("the package lists lack this version".into())),
                Err(cause) => Err(cause.clone()),
            },
            Origin::File(path) => Ok(PathBuf::from(path)),
            Origin::Unresolved => {
                Err(Unreadable("the package manager needs earlier tasks to run first".into()))
            }
        };
        let results = origins
            .iter()
            .map(|origin| self.read_archive(&archive_of(origin)?, settings.format))
            .collect();
        if settings.is_rpm() {
            sources.rpm_directory = directory.ok();
        }
        results
    }

    fn download_archives(
        &mut self,
        sources: &PackageSources,
        settings: &DownloadSettings,
        specs: &[String],
        directory: &Path,
    ) -> Result<Archives, Unreadable> {
        let read: BTreeMap<&str, u64> = (self.host.overlay.observed_packages())
            .filter_map(|package| Some((&*package.name, package.contents()?.archive_bytes)))
            .collect();
        let disk = rustix::fs::statvfs(directory).map_err(std::io::Error::from)?;
        let budget = DownloadBudget {
            plan_bytes: MAX_TOTAL_ARCHIVE_BYTES.saturating_sub(read.values().sum()),
            // Other programs need the temporary directory too.
            disk_bytes: disk.f_bavail.saturating_mul(disk.f_frsize) / 2,
        };
        if !settings.is_rpm() {
            return self.download_debs(specs, &settings.flags, directory, budget);
        }
        let possible_dependencies: Vec<String> = (sources.by_name.iter())
            .filter(|(name, (_, other))| other.is_rpm() && !read.contains_key(name.as_str()))
            .filter_map(|(_, (origin, _))| origin.spec().filter(|spec| !specs.contains(spec)))
            .collect();
        self.download_verified_rpms(
            specs,
            &possible_dependencies,
            &settings.flags,
            directory,
            budget,
        )
    }
}

impl Origin {
    fn spec(&self) -> Option<String> {
        match self {
            Origin::Repository(spec) => Some(spec.clone()),
            Origin::File(_) | Origin::Unresolved => None,
        }
    }
}

impl DownloadSettings {
    fn is_rpm(&self) -> bool {
        self.format == ArchiveFormat::Rpm
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_archive_leaves_the_budget_to_smaller_ones() {
        let mut budget = DownloadBudget { plan_bytes: 10, disk_bytes: 8 };
        let mut cause = |bytes| budget.reserve(bytes).err().map(|Unreadable(cause)| cause);
        assert!(cause(MAX_ARCHIVE_BYTES + 1).unwrap().contains("larger than 128 MiB"));
        assert!(cause(11).unwrap().contains("at most 512 MiB"));
        assert_eq!(cause(5), None);
        assert!(cause(4).unwrap().contains("free space"));
        assert_eq!(cause(3), None);
    }
}
