//! Downloads packages for a plan to read. `dnf install --downloadonly` checks their hashes and
//! signatures as an installation does.

use super::cache::{dnf_cache_dir, is_dnf5};
use super::{DnfOptions, TransactionRow, dnf_command, refers_to};
use crate::packages::observe::{
    ArchiveFormat, Archives, DOWNLOAD_TIMEOUT, DownloadBudget, Origin, Unreadable,
};
use crate::packages::{PackageManager, Packages};
use crate::processes::environment::PrivateDirectory;
use crate::{Command, Output};
use protocol::change::Action;
use std::path::Path;
use std::{fs, io};

const DNF: PackageManager = PackageManager::Dnf;

/// `--cacheonly` would also forbid downloading packages, so the metadata is declared fresh instead.
const OPTIONS: [&str; 6] = [
    "--downloadonly",
    "--skip-broken",
    "--setopt=assumeyes=False",
    "--setopt=check_config_file_age=False",
    "--setopt=metadata_expire=-1",
    "--setopt=*.metadata_expire=-1",
];

impl Packages<'_> {
    /// Records where the packages of a dnf transaction come from. `names` are the task's requests,
    /// and `rows` is `None` if dnf cannot resolve them yet.
    pub(super) fn record_rpm_origins(
        &mut self,
        manager: PackageManager,
        names: &[String],
        rows: Option<&[TransactionRow]>,
        options: &DnfOptions,
    ) {
        if manager != DNF || options.root.is_some() {
            return;
        }
        let origin = |row: &TransactionRow| {
            let is_file = |name: &&String| name.ends_with(".rpm") && refers_to(name, &row.name);
            match names.iter().find(is_file) {
                Some(file) if file.starts_with('/') => Origin::File(file.clone()),
                _ => Origin::Repository(row.full_name()),
            }
        };
        let origins: Vec<(String, Origin)> = match rows {
            Some(rows) => (rows.iter().filter(|row| row.action != Action::Delete))
                .map(|row| (row.resource_name(), origin(row)))
                .collect(),
            None => names.iter().map(|name| (name.clone(), Origin::Unresolved)).collect(),
        };
        self.record_origins(ArchiveFormat::Rpm, &options.flags, origins);
    }

    /// Returns what identifies the builds of `specs`, with their specs. dnf cannot print a checksum.
    pub(in crate::packages) fn rpm_keys(
        &mut self,
        specs: &[String],
        flags: &[String],
    ) -> Result<Vec<(String, String)>, Unreadable> {
        const FORMAT: &str =
            "--qf=%{name}-%{evr}.%{arch} %{repoid} %{downloadsize} %{installsize} %{buildtime}";
        if is_dnf5() {
            return Ok(Vec::new());
        }
        let options = DnfOptions { flags: flags.to_vec(), ..DnfOptions::default() };
        let query = [&[FORMAT.to_owned()], specs].concat();
        let listed = self
            .run_dnf_query(DNF, |extra| dnf_command(DNF, "repoquery", &query, &options, extra))?
            .stdout_text();
        let keys = listed
            .lines()
            .filter_map(|line| Some((line.split_once(' ')?.0.to_owned(), line.to_owned())));
        Ok(keys.filter(|(spec, _)| specs.contains(spec)).collect())
    }

    /// Downloads the packages `specs`, each given as `name-version.arch`, into a private directory.
    /// dnf also downloads those of `possible_dependencies` that they need.
    pub(in crate::packages) fn download_verified_rpms(
        &mut self,
        specs: &[String],
        possible_dependencies: &[String],
        flags: &[String],
        directory: &Path,
        mut budget: DownloadBudget,
    ) -> Result<Archives, Unreadable> {
        if is_dnf5() {
            return Err(Unreadable("dnf 5 checks signatures only during an installation".into()));
        }
        let options = DnfOptions { flags: flags.to_vec(), ..DnfOptions::default() };
        let all = [specs, possible_dependencies].concat();
        let query = [&["--qf=%{name}-%{evr}.%{arch} %{downloadsize}".to_owned()], &*all].concat();
        let sizes = self
            .run_dnf_query(DNF, |extra| dnf_command(DNF, "repoquery", &query, &options, extra))?
            .require_success("dnf cannot query the sizes")?
            .stdout_text();
        let size_of = |spec: &str| {
            sizes.lines().find_map(|line| line.strip_prefix(spec)?.strip_prefix(' ')?.parse().ok())
        };
        let (mut archives, mut accepted) = (Archives::new(), Vec::new());
        let mut arguments = vec![format!("--downloaddir={}", directory.display())];
        for spec in all {
            match size_of(&spec).map(|size| budget.reserve(size)) {
                Some(Ok(())) if specs.contains(&spec) => accepted.push(spec),
                Some(Err(cause)) => {
                    arguments.push(format!("--exclude={spec}"));
                    archives.insert(spec, Err(cause));
                }
                _ => {}
            }
        }
        if accepted.is_empty() {
            return Ok(archives);
        }
        let private = PrivateDirectory::new()?;
        let cache = match self.private_dnf_metadata()? {
            Some(fetched) => fetched,
            None => {
                let cache = private.path().join("cache");
                mirror_cache(dnf_cache_dir(), &cache)?;
                cache
            }
        };
        arguments.push(format!("--setopt=cachedir={}", cache.display()));
        arguments.push(format!("--setopt=logdir={}", private.path().display()));
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).chain(OPTIONS).collect();
        let output = self.host.query(&Command {
            // With `-y`, dnf would import signing keys into the host's database. It refuses to if
            // it is answered through a pipe.
            stdin: Some(b"y\n".to_vec()),
            timeout: Some(DOWNLOAD_TIMEOUT),
            ..dnf_command(DNF, "install", &accepted, &options, &arguments)
        })?;
        for spec in accepted {
            let file = directory.join(archive_name(&spec));
            let archive = if !output.success() {
                Err(failure(&output))
            } else if file.exists() {
                Ok(file)
            } else {
                Err(Unreadable("dnf cannot download it without another package".into()))
            };
            archives.insert(spec, archive);
        }
        Ok(archives)
    }
}

/// Recreates dnf's cache at `to`, so that nothing dnf writes reaches the original. Large files,
/// which dnf replaces instead of modifying, are linked.
fn mirror_cache(from: &Path, to: &Path) -> io::Result<()> {
    const MAX_COPIED_BYTES: u64 = 1 << 20;
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (metadata, copy) = (entry.metadata()?, to.join(entry.file_name()));
        // `tempfiles.json` lists the host's downloads for dnf to delete.
        if entry.file_name() == "packages" || entry.file_name() == "tempfiles.json" {
            continue;
        }
        if metadata.is_dir() {
            mirror_cache(&entry.path(), &copy)?;
        } else if metadata.len() > MAX_COPIED_BYTES {
            std::os::unix::fs::symlink(entry.path(), copy)?;
        } else if metadata.is_file() {
            fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}

/// Returns the file name of the package `name-[epoch:]version-release.arch`.
fn archive_name(spec: &str) -> String {
    let without_epoch = spec.split_once(':').map(|(start, version)| {
        format!("{}{version}", start.trim_end_matches(|c: char| c.is_ascii_digit()))
    });
    format!("{}.rpm", without_epoch.as_deref().unwrap_or(spec).replace('/', "_"))
}

/// Returns the last lines of dnf's error output, which name the package and the failed check.
fn failure(output: &Output) -> Unreadable {
    const MAX_LINES: usize = 3;
    let stderr = output.stderr_text();
    let lines: Vec<&str> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    Unreadable(format!("dnf: {}", lines[lines.len().saturating_sub(MAX_LINES)..].join("; ")))
}

#[cfg(test)]
mod tests {
    use super::archive_name;

    #[test]
    fn archive_names_have_no_epoch() {
        assert_eq!(archive_name("bind9-32:9.1-2.el9.x86_64"), "bind9-9.1-2.el9.x86_64.rpm");
        assert_eq!(archive_name("web-1-1.noarch"), "web-1-1.noarch.rpm");
    }
}
