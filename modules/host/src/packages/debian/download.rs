//! Downloads packages for a plan to read. `apt-get download` authenticates the package lists and
//! checks sizes and hashes as an installation does, and does not write to the archive cache.

use super::apt::{AptOptions, untranslated_locale};
use super::control::control_field;
use super::dpkg::APT_ARCHIVES_DIR;
use super::planned::package_name_in;
use crate::packages::observe::{
    ArchiveFormat, Archives, DOWNLOAD_TIMEOUT, DownloadBudget, Origin, Unreadable,
};
use crate::packages::{PackageStep, Packages};
use crate::{Command, Output};
use formats::digest;
use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;

/// The options of a task that decide whether apt accepts a download.
const TRUST_FLAGS: [&str; 2] = ["--allow-unauthenticated", "--force-yes"];

/// The user as whom apt downloads, if it is started by root.
const DOWNLOAD_USER: &str = "_apt";

impl Packages<'_> {
    /// Records where the packages of an apt transaction come from. `file` is the name and path of a
    /// package that the task installs from a file.
    pub(in crate::packages) fn record_deb_origins(
        &mut self,
        steps: &[PackageStep],
        options: &AptOptions,
        file: Option<(&str, &str)>,
    ) {
        let origin = |step: &PackageStep| match (file, &step.after) {
            (Some((name, path)), _) if name == step.name => Origin::File(path.to_owned()),
            (_, Some(version)) => Origin::Repository(format!("{}={version}", step.name)),
            (_, None) => Origin::Unresolved,
        };
        let mut flags = options.flags.clone();
        flags.retain(|flag| TRUST_FLAGS.contains(&flag.as_str()));
        let origins = steps.iter().map(|step| (step.name.clone(), origin(step)));
        self.record_origins(ArchiveFormat::Deb, &flags, origins);
    }

    /// Returns the entries of the package lists for `specs`, with their specs.
    fn listed_paragraphs(&mut self, specs: &[String]) -> Result<Vec<(String, String)>, Unreadable> {
        let show = self.apt_query("apt-cache", "show", &[], specs)?;
        let (listed, installed) =
            (self.host.query_cached(&show)?.stdout_text(), self.dpkg_database()?);
        let mut by_spec = BTreeMap::new();
        for paragraph in listed.split("\n\n") {
            let name = package_name_in(paragraph, &installed);
            by_spec
                .entry(format!("{name}={}", control_field(paragraph, "Version")))
                .or_insert(paragraph);
        }
        Ok(specs
            .iter()
            .filter_map(|spec| Some((spec.clone(), (*by_spec.get(spec)?).to_owned())))
            .collect())
    }

    /// Returns the hashes that the package lists have for `specs`, with their specs.
    pub(in crate::packages) fn deb_keys(
        &mut self,
        specs: &[String],
    ) -> Result<Vec<(String, String)>, Unreadable> {
        let paragraphs = self.listed_paragraphs(specs)?.into_iter();
        let hashes = paragraphs
            .map(|(spec, paragraph)| (spec, control_field(&paragraph, "SHA256").to_owned()));
        Ok(hashes.filter(|(_, hash)| !hash.is_empty()).collect())
    }

    /// Downloads the packages `specs`, each given as `name=version`, into a private directory.
    pub(in crate::packages) fn download_debs(
        &mut self,
        specs: &[String],
        flags: &[String],
        directory: &Path,
        mut budget: DownloadBudget,
    ) -> Result<Archives, Unreadable> {
        let paragraphs = self.listed_paragraphs(specs)?;
        let (mut archives, mut accepted) = (Archives::new(), BTreeMap::new());
        for (spec, paragraph) in &paragraphs {
            // apt aborts a download that exceeds its listed size.
            let size = control_field(paragraph, "Size").parse().ok().filter(|size| *size > 0);
            let size = size.ok_or_else(|| Unreadable("the package lists lack its size".into()));
            let cached = Path::new(APT_ARCHIVES_DIR).join(archive_name(paragraph));
            match size.and_then(|size| budget.reserve(size)) {
                Ok(()) if has_listed_hash(&cached, paragraph) => {
                    archives.insert(spec.clone(), Ok(cached));
                }
                Ok(()) => drop(accepted.insert(spec.clone(), paragraph)),
                Err(cause) => drop(archives.insert(spec.clone(), Err(cause))),
            }
        }
        if accepted.is_empty() {
            return Ok(archives);
        }
        let target = directory.join("archives");
        let specs: Vec<String> = accepted.keys().cloned().collect();
        let output = self.run_download(&specs, flags, directory, &target)?;
        for (spec, paragraph) in accepted {
            let file = target.join(archive_name(paragraph));
            // A failed run may leave both verified and incomplete files.
            let is_verified = output.success() || has_listed_hash(&file, paragraph);
            let archive = is_verified.then_some(file).ok_or_else(|| failure(&output, paragraph));
            archives.insert(spec, archive);
        }
        Ok(archives)
    }

    /// Runs `apt-get download` in `target`, a new subdirectory of the private `directory`.
    fn run_download(
        &mut self,
        specs: &[String],
        flags: &[String],
        directory: &Path,
        target: &Path,
    ) -> Result<Output, Unreadable> {
        let command = self.apt_query("apt-get", "download", flags, specs)?;
        fs::create_dir(target)?;
        fs::set_permissions(target, Permissions::from_mode(0o700))?;
        // apt keeps root's privileges unless its own user can write to the directory.
        if rustix::process::geteuid().is_root() {
            chown(target, self.host.account_lookup().user_id(DOWNLOAD_USER)?, None)?;
            fs::set_permissions(directory, Permissions::from_mode(0o711))?;
        }
        let (cwd, timeout) = (Some(target.to_owned()), Some(DOWNLOAD_TIMEOUT));
        let output = self.host.query(&Command { cwd, timeout, ..command });
        fs::set_permissions(directory, Permissions::from_mode(0o700))?;
        Ok(output?)
    }

    /// Builds a command that uses the plan's package lists and leaves apt's caches unchanged.
    fn apt_query(
        &mut self,
        program: &str,
        verb: &str,
        flags: &[String],
        specs: &[String],
    ) -> Result<Command, Unreadable> {
        let mut argv = [program, "-q", "-o", "Dir::Cache::pkgcache="].map(String::from).to_vec();
        argv.extend(self.private_apt_list_options()?);
        argv.extend_from_slice(flags);
        argv.extend([verb.to_owned(), "--".to_owned()]);
        argv.extend_from_slice(specs);
        Ok(Command { environment: untranslated_locale(), ..Command::new(argv) })
    }
}

/// Returns the name under which apt stores the package of a package list paragraph.
fn archive_name(paragraph: &str) -> String {
    let [name, version, architecture] =
        ["Package", "Version", "Architecture"].map(|field| control_field(paragraph, field));
    format!("{name}_{version}_{architecture}.deb").replace(':', "%3a").replace('/', "%2f")
}

fn has_listed_hash(file: &Path, paragraph: &str) -> bool {
    let found = File::open(file).and_then(|file| digest::compute(file, &["sha256"]));
    found.is_ok_and(|found| found == [control_field(paragraph, "SHA256")])
}

/// Returns apt's error for one package, or else its first error.
fn failure(output: &Output, paragraph: &str) -> Unreadable {
    let (stderr, name) = (output.stderr_text(), control_field(paragraph, "Package"));
    let errors = || stderr.lines().filter_map(|line| line.strip_prefix("E: "));
    let error = errors().find(|line| line.contains(&format!("/{name}_"))).or(errors().next());
    Unreadable(format!("apt-get: {}", error.unwrap_or("the download failed")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archive_names_stay_in_their_directory() {
        let name = |version: &str| {
            archive_name(&format!("Package: shop\nVersion: {version}\nArchitecture: all"))
        };
        assert_eq!(name("2:1.0~rc1+b1"), "shop_2%3a1.0~rc1+b1_all.deb");
        assert_eq!(name("1/../x"), "shop_1%2f..%2fx_all.deb");
    }
}
