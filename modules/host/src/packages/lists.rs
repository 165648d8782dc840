//! Fresh package lists for plans. If the apply would update the lists, the plan fetches them into a
//! private directory and leaves the host's lists unchanged.

use super::apt::untranslated_locale;
use super::{PackageManager, PackageManagerCli, Packages};
use crate::processes::environment::PrivateDirectory;
use crate::{Command, Host};
use protocol::change::PACKAGE_LISTS;
use protocol::outcome::ModuleError;
use std::fs::{self, DirEntry, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The directory of apt's package lists.
pub(super) const APT_LISTS_DIR: &str = "/var/lib/apt/lists";
/// The file that apt touches after a successful update.
pub(super) const APT_UPDATE_STAMP: &str = "/var/lib/apt/periodic/update-success-stamp";
/// The timeout for fetching lists in a plan, in seconds.
const FETCH_TIMEOUT_SECS: u64 = 60;
/// Disables the host's update hooks, which must not run for a plan's private lists.
const CLEAR_UPDATE_HOOKS: &str = "#clear APT::Update::Pre-Invoke;\n#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n";

/// Returns when apt last changed its lists, or when a hook or `engine` last recorded an update.
pub(super) fn apt_lists_modified_at() -> Option<SystemTime> {
    let modified_at = |path: &str| std::fs::metadata(path).and_then(|m| m.modified()).ok();
    [APT_UPDATE_STAMP, APT_LISTS_DIR].into_iter().filter_map(modified_at).max()
}

impl Packages<'_> {
    /// Returns the Unix time at which the package lists were last fetched; 0 if never.
    pub fn lists_fetched_at(&mut self) -> u64 {
        apt_lists_modified_at()
            .and_then(|t| t.duration_since(SystemTime::UNIX_EPOCH).ok())
            .map_or(0, |d| d.as_secs())
    }

    /// Returns the private directory with fresh package lists for this plan, calling `fetch` to
    /// fill it on first use. Returns `None` in an apply or drift check, if the plan updates no
    /// lists, or if the fetch failed.
    fn private_lists_directory(
        &mut self,
        fetch: impl FnOnce(&mut Host, &Path) -> Result<bool, ModuleError>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        if self.host.is_live()
            || self.host.is_drift_check()
            || self.host.overlay().state(PACKAGE_LISTS, "").is_none()
        {
            return Ok(None);
        }
        if self.host.fetched_package_lists.is_none() {
            let directory = PrivateDirectory::new()?;
            // Package managers download as a separate user, which must be able to traverse the
            // directory.
            let chmod_result = fs::set_permissions(directory.path(), Permissions::from_mode(0o711));
            let fetched = chmod_result.is_ok() && fetch(self.host, directory.path())?;
            self.host.fetched_package_lists = Some(fetched.then_some(directory));
        }
        Ok(self
            .host
            .fetched_package_lists
            .as_ref()
            .and_then(Option::as_ref)
            .map(|directory| directory.path().to_owned()))
    }

    /// Returns the options that point apt at this plan's private, freshly fetched package lists,
    /// fetching them on first use. Empty if the host's own lists are to be used.
    pub(super) fn private_apt_list_options(&mut self) -> Result<Vec<String>, ModuleError> {
        let directory = self.private_lists_directory(|host, directory| {
            if prepare_apt_directory(directory).is_err() {
                return Ok(false);
            }
            let conf = directory.join("conf").display().to_string();
            let update_argv = [
                "timeout".into(),
                FETCH_TIMEOUT_SECS.to_string(),
                "apt-get".into(),
                "-q".into(),
                "update".into(),
                "-c".into(),
                conf,
            ];
            // A plan does not wait long for a mirror.
            let timeout_options =
                ["Acquire::Retries=0", "Acquire::http::Timeout=5", "Acquire::https::Timeout=5"];
            let timeout_options = timeout_options
                .into_iter()
                .flat_map(|option| ["-o".to_string(), option.to_string()]);
            let argv =
                update_argv.into_iter().chain(apt_list_options(directory)).chain(timeout_options);
            let output =
                host.query(&Command { environment: untranslated_locale(), ..Command::new(argv) })?;
            Ok(output.success()
                && !output
                    .stderr_text()
                    .lines()
                    .any(|line| line.starts_with("E:") || line.contains("Failed to fetch")))
        })?;
        Ok(directory.map(|directory| apt_list_options(&directory)).unwrap_or_default())
    }

    /// Returns the options that point apk or pacman at this plan's private, freshly fetched package
    /// lists, fetching them on first use. Empty for other managers, or if the host's own lists are
    /// to be used.
    pub(super) fn private_list_options(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Vec<String>, ModuleError> {
        let (option, update_args): (&str, &[&str]) = match program.manager {
            PackageManager::Apk => ("--cache-dir", &["update"]),
            PackageManager::Pacman => ("--dbpath", &["--logfile", "/dev/null", "-Sy"]),
            _ => return Ok(Vec::new()),
        };
        let options = |directory: &Path| [option.to_string(), directory.display().to_string()];
        let directory = self.private_lists_directory(|host, directory| {
            // pacman also reads its database of installed packages from this directory.
            if program.manager == PackageManager::Pacman
                && symlink("/var/lib/pacman/local", directory.join("local")).is_err()
            {
                return Ok(false);
            }
            let args = options(directory)
                .into_iter()
                .chain(update_args.iter().map(|word| (*word).to_string()));
            let mut command = program.command(args.collect());
            command.argv.splice(0..0, ["timeout".to_string(), FETCH_TIMEOUT_SECS.to_string()]);
            Ok(host.query(&command)?.success())
        })?;
        Ok(directory.map(|directory| options(&directory).to_vec()).unwrap_or_default())
    }

    /// Returns the private cache directory with this plan's freshly fetched dnf metadata, fetching
    /// it on first use. `None` if the host's own cache is to be used.
    pub(super) fn private_dnf_metadata(&mut self) -> Result<Option<PathBuf>, ModuleError> {
        self.private_lists_directory(|host, directory| {
            let set =
                |name: &str, directory: &Path| format!("--setopt={name}={}", directory.display());
            let argv =
                ["timeout".into(), FETCH_TIMEOUT_SECS.to_string(), "dnf".into(), "-q".into()]
                    .into_iter();
            let argv = argv.chain([
                set("cachedir", directory),
                set("logdir", directory),
                "makecache".into(),
            ]);
            Ok(host
                .query(&Command { environment: untranslated_locale(), ..Command::new(argv) })?
                .success())
        })
    }
}

/// Prepares a directory for apt. It links to the host's lists, so that unchanged ones are not
/// downloaded again.
fn prepare_apt_directory(directory: &Path) -> io::Result<()> {
    let lists = directory.join("lists");
    let link = |entry: DirEntry| {
        let is_list = entry.file_type()?.is_file() && entry.file_name() != "lock";
        if is_list { symlink(entry.path(), lists.join(entry.file_name())) } else { Ok(()) }
    };
    fs::create_dir_all(lists.join("partial"))?;
    fs::write(directory.join("conf"), CLEAR_UPDATE_HOOKS)?;
    fs::read_dir(APT_LISTS_DIR).map_or(Ok(()), |mut found| found.try_for_each(|entry| link(entry?)))
}

/// Returns the `-o` options that make apt use the package lists in `directory` instead of the
/// host's.
fn apt_list_options(directory: &Path) -> Vec<String> {
    let directory = directory.display();
    let options = [
        format!("Dir::State::lists={directory}/lists"),
        // This cache depends only on the lists, so it is valid for any status file.
        format!("Dir::Cache::srcpkgcache={directory}/srcpkgcache.bin"),
        "Dir::Cache::pkgcache=".to_string(),
    ];
    options.into_iter().flat_map(|option| ["-o".to_string(), option]).collect()
}
