//! Lists the files of packages for managers other than dpkg, using cached repository metadata and
//! archives. Nothing is downloaded.

use crate::command::{ChildProcesses, Command, CommandContext, run};
use crate::state_files::private_directory::PrivateDirectory;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A set of packages whose file lists are read on demand.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FileLists {
    manager: String,
    names: Vec<String>,
}

impl FileLists {
    /// Creates a handle for these packages' file lists in `manager`. Nothing is read until `read`
    /// is called.
    pub(crate) fn of<'n>(manager: &str, names: impl Iterator<Item = &'n str>) -> FileLists {
        FileLists { manager: manager.to_owned(), names: names.map(str::to_owned).collect() }
    }

    /// Returns the packages' paths, or an empty set if the manager has no list. Skips `/usr`, where
    /// any package is assumed to create anything.
    pub(crate) fn read(&self) -> BTreeSet<PathBuf> {
        let queried = match self.manager.as_str() {
            "dnf" => self.query_dnf(),
            "yum" => stdout_of(["repoquery", "-C", "-q", "-l", "--"], &self.names),
            "pacman" => stdout_of(["pacman", "-Flq", "--"], &self.names),
            _ => String::new(),
        };
        let from_archives = || {
            self.archives()
                .iter()
                .map(|archive| self.list_archive(archive))
                .collect::<Vec<_>>()
                .concat()
        };
        parse_file_listing(&if queried.is_empty() { from_archives() } else { queried })
    }

    /// Returns the packages' files as `dnf repoquery` prints them from its cache, or an empty
    /// string on failure. Uses `--qf`, which dnf 5 requires and dnf 4 also supports.
    fn query_dnf(&self) -> String {
        let Ok(private) = PrivateDirectory::new() else { return String::new() };
        let Ok(options) = private_dnf_cache(private.path()) else { return String::new() };
        let argv = ["dnf", "-q", "-C"].map(String::from).into_iter().chain(options);
        stdout_of(
            argv.chain(["repoquery", "--qf", "%{files}\\n", "--"].map(String::from)),
            &self.names,
        )
    }

    /// Returns the archives of these packages in the manager's cache.
    fn archives(&self) -> Vec<PathBuf> {
        let (directories, extension): (&[&str], &str) = match self.manager.as_str() {
            "apk" => (&["/etc/apk/cache", "/var/cache/apk"], ".apk"),
            "pacman" => (&["/var/cache/pacman/pkg"], ".pkg.tar"),
            "zypper" => (&["/var/cache/zypp/packages"], ".rpm"),
            _ => return Vec::new(),
        };
        let mut pending: Vec<PathBuf> = directories.iter().map(PathBuf::from).collect();
        let mut found = Vec::new();
        while let Some(directory) = pending.pop() {
            for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let is_requested = |package: &String| is_archive_of(&name, package);
                match entry.file_type() {
                    Ok(kind) if kind.is_dir() => pending.push(entry.path()),
                    _ if name.contains(extension)
                        && !name.ends_with(".sig")
                        && self.names.iter().any(is_requested) =>
                    {
                        found.push(entry.path())
                    }
                    _ => {}
                }
            }
        }
        found
    }

    /// Returns the file listing of a package archive, as `tar`, `pacman` or `rpm` prints it.
    fn list_archive(&self, archive: &Path) -> String {
        let archive = [archive.display().to_string()];
        match self.manager.as_str() {
            "apk" => stdout_of(["tar", "-tzf"], &archive),
            "pacman" => stdout_of(["pacman", "-Qlqp", "--"], &archive),
            _ => stdout_of(["rpm", "-qlp", "--"], &archive),
        }
    }
}

/// Creates a private cache in `directory` with symlinks to dnf's own, and returns the options that
/// make dnf use it and write only there.
pub(crate) fn private_dnf_cache(directory: &Path) -> Result<[String; 2], ModuleError> {
    let cache = directory.join("cache");
    let link = |entry: std::fs::DirEntry| {
        std::os::unix::fs::symlink(entry.path(), cache.join(entry.file_name()))
    };
    let is_package_list = |entry: &std::fs::DirEntry| {
        entry.path().extension().is_none_or(|extension| extension != "json")
    };
    let linked = std::fs::create_dir(&cache).and_then(|()| {
        std::fs::read_dir(dnf_cache_dir())
            .map_or(Ok(()), |found| found.flatten().filter(is_package_list).try_for_each(link))
    });
    linked.map_err(|e| ModuleError::failed(format!("cannot prepare {}: {e}", cache.display())))?;
    Ok([
        format!("--setopt=cachedir={}", cache.display()),
        format!("--setopt=logdir={}", directory.display()),
    ])
}

/// Returns the cache directory of the installed version of dnf.
pub(crate) fn dnf_cache_dir() -> &'static Path {
    Path::new(if is_dnf5() { "/var/cache/libdnf5" } else { "/var/cache/dnf" })
}

/// Returns true if `dnf` is dnf 5.
pub(crate) fn is_dnf5() -> bool {
    let program = std::fs::canonicalize("/usr/bin/dnf").unwrap_or_default();
    program.file_name().is_some_and(|name| name == "dnf5")
}

/// Returns true if the file name `archive` is the package's name, a dash, and a version that begins
/// with a digit.
fn is_archive_of(archive: &str, package: &str) -> bool {
    let version = archive.strip_prefix(package).and_then(|rest| rest.strip_prefix('-'));
    version.is_some_and(|version| version.starts_with(|first: char| first.is_ascii_digit()))
}

/// Runs the command `base_argv` with the further arguments `operands` in the C locale, and returns
/// its stdout; empty if it cannot be run.
fn stdout_of(
    base_argv: impl IntoIterator<Item = impl Into<String>>,
    operands: &[String],
) -> String {
    let context =
        CommandContext { environment: &[], deadline: None, children: &ChildProcesses::default() };
    let argv = base_argv.into_iter().map(Into::into).chain(operands.iter().cloned());
    let command =
        Command { environment: vec![("LC_ALL".into(), "C".into())], ..Command::new(argv) };
    run(&command, &context).map(|output| output.stdout_text()).unwrap_or_default()
}

/// Parses a file listing into the absolute paths outside `/usr`, with all their parent directories.
fn parse_file_listing(text: &str) -> BTreeSet<PathBuf> {
    let is_path =
        |line: &&str| !line.is_empty() && !line.starts_with(['(', '.']) && !line.contains(": ");
    let paths =
        text.lines().filter(is_path).map(|line| Path::new("/").join(line.trim_end_matches('/')));
    let outside_usr = paths.filter(|path| !path.starts_with("/usr"));
    outside_usr
        .flat_map(|path| path.ancestors().map(Path::to_path_buf).collect::<Vec<_>>())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_as_the_managers_print_them() {
        let all = BTreeSet::from(
            ["/", "/etc", "/etc/store", "/etc/store/a.conf", "/srv", "/srv/wares"]
                .map(PathBuf::from),
        );
        for printed in [
            "/etc/store\n/etc/store/a.conf\n/srv/wares\n/usr/bin/market\n",
            "etc/\netc/store/\netc/store/a.conf\nsrv/\nsrv/wares/\nusr/bin/market\n",
            ".PKGINFO\n.post-install\netc/store/a.conf\nsrv/wares\n",
            "(contains no files)\nerror: package 'x' was not found\n/etc/store/a.conf\n/srv/wares\n",
        ] {
            assert_eq!(parse_file_listing(printed), all, "{printed}");
        }
    }

    #[test]
    fn archives_by_the_names_of_their_packages() {
        for (archive, package, is) in [
            ("nginx-1.26.2-r0.3a2b1c4d.apk", "nginx", true),
            ("nginx-mod-http-lua-1.26.2-r0.3a2b1c4d.apk", "nginx", false),
            ("python-3.12.7-1-x86_64.pkg.tar.zst", "python", true),
            ("git-lfs-3.5-1.x86_64.rpm", "git", false),
        ] {
            assert_eq!(is_archive_of(archive, package), is, "{archive}");
        }
    }
}
