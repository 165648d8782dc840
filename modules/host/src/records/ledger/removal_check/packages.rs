//! Finds the installed package that needs an account or a path.

use crate::records::ledger::encoding::size_and_mtime;
use crate::{Command, Host};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use std::collections::HashMap;
use std::fs;
use std::path::Path;

const DPKG_INFO: &str = "/var/lib/dpkg/info";
/// dpkg refuses to install anything if an account in this file is missing.
const DPKG_OVERRIDES: &str = "/var/lib/dpkg/statoverride";
const RPM_FORMAT: &str = "[%{=NAME} %{FILEUSERNAME} %{FILEGROUPNAME} %{FILENAMES}\n]";

/// One of these files changes with every installation or removal.
const DATABASES: [&str; 4] =
    ["/var/lib/dpkg/status", DPKG_OVERRIDES, "/var/lib/rpm/rpmdb.sqlite", "/var/lib/rpm/Packages"];
/// Packages install nothing there, so the database need not be read.
const UNPACKAGED_DIRECTORIES: [&str; 4] = ["/home/", "/root/", "/tmp/", "/var/tmp/"];

/// Maps names to a package that needs them.
#[derive(Default)]
struct Index {
    /// The sizes and modification times of the `DATABASES` that were read.
    stamps: [Option<String>; 4],
    paths: HashMap<String, String>,
    users: HashMap<String, String>,
    groups: HashMap<String, String>,
}

/// Returns a package that needs a user, a group or a resolved path.
pub(in crate::records::ledger) fn package_that_needs(
    host: &mut Host,
    kind: Kind,
    name: &str,
) -> Result<Option<String>, ModuleError> {
    if !kind.is_path() && !matches!(kind, Kind::User | Kind::Group)
        || UNPACKAGED_DIRECTORIES.iter().any(|directory| name.starts_with(directory))
    {
        return Ok(None);
    }
    let stamps = DATABASES.map(|file| size_and_mtime(Path::new(file)));
    let index = match host.memory.agent.take::<Index>() {
        Some(index) if index.stamps == stamps => index,
        _ => Index { stamps, ..Index::read(host)? },
    };
    let package = match kind {
        // `userdel` also removes the group of the same name.
        Kind::User => index.users.get(name).or_else(|| index.groups.get(name)),
        Kind::Group => index.groups.get(name),
        _ => index.paths.get(name),
    };
    let package = package.cloned();
    host.memory.agent.set(index);
    Ok(package)
}

/// Reads a file that may be missing, or hidden from a user who cannot remove accounts anyway.
fn read_text(path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

impl Index {
    fn read(host: &mut Host) -> Result<Index, ModuleError> {
        let mut index = Index::default();
        if Path::new(DPKG_INFO).is_dir() {
            index.add_dpkg_packages();
        } else if host.has_program("rpm") {
            let output = host.query(&Command::new(["rpm", "-qa", "--qf", RPM_FORMAT]))?;
            for line in output.require_success("cannot list the packages")?.stdout_text().lines() {
                if let [package, user, group, path] = line.splitn(4, ' ').collect::<Vec<_>>()[..] {
                    index.add_accounts(package, user, group);
                    index.add_path(package, path);
                }
            }
        }
        Ok(index)
    }

    fn add_dpkg_packages(&mut self) {
        let entries = fs::read_dir(DPKG_INFO).into_iter().flatten().flatten();
        let mut files: Vec<_> = entries.map(|entry| entry.path()).collect();
        files.sort();
        for list in files.iter().filter(|file| file.extension().is_some_and(|end| end == "list")) {
            let name = list.file_stem().unwrap_or_default().to_string_lossy();
            let package = crate::packages::without_architecture(&name);
            read_text(list).lines().for_each(|path| self.add_path(package, path));
            for script in ["preinst", "postinst"] {
                self.add_script(package, &read_text(list.with_extension(script)));
            }
        }
        for line in read_text(DPKG_OVERRIDES).lines() {
            if let [user, group, _, path] = line.splitn(4, ' ').collect::<Vec<_>>()[..] {
                let package = self.paths.get(path).map_or("dpkg", String::as_str).to_owned();
                self.users.entry(user.to_owned()).or_insert_with(|| package.clone());
                self.groups.entry(group.to_owned()).or_insert(package);
            }
        }
    }

    fn add_accounts(&mut self, package: &str, user: &str, group: &str) {
        self.users.insert(user.to_owned(), package.to_owned());
        self.groups.insert(group.to_owned(), package.to_owned());
    }

    /// Adds a package's file, and the accounts that it names if it is a systemd file.
    fn add_path(&mut self, package: &str, path: &str) {
        self.paths.insert(path.to_owned(), package.to_owned());
        if path.contains("/systemd/system/") && path.ends_with(".service") {
            for line in read_text(path).lines() {
                if let Some(("User" | "Group", name)) = line.trim().split_once('=') {
                    self.add_accounts(package, name, name);
                }
            }
        } else if path.contains("/sysusers.d/") {
            for line in read_text(path).lines() {
                if let ["u" | "u!" | "g", name, ..] =
                    line.split_whitespace().collect::<Vec<_>>()[..]
                {
                    self.add_accounts(package, name, name);
                }
            }
        }
    }

    /// Adds the accounts that a maintainer script would have created, had they not existed.
    fn add_script(&mut self, package: &str, script: &str) {
        let script = script.replace("\\\n", " ").replace(['"', '\'', '{', '}'], "");
        let variables: HashMap<&str, &str> =
            script.lines().filter_map(|line| line.trim().split_once('=')).collect();
        for command in script.replace("2>", ">").split(['\n', ';', '|', '&', '>']) {
            if let ["adduser" | "addgroup" | "useradd" | "groupadd", .., name] =
                command.split_whitespace().collect::<Vec<_>>()[..]
            {
                let value = name.strip_prefix('$').and_then(|name| variables.get(name).copied());
                let name = value.unwrap_or(name);
                self.add_accounts(package, name, name);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Index;

    #[test]
    fn a_maintainer_script_names_its_accounts() {
        let mut index = Index::default();
        let script = "USER=\"cache\"\n# adduser ann\nadduser --system \\\n --group \"${USER}\" 2>/dev/null\n\
                      getent group certs || addgroup --system certs\n";
        index.add_script("cached", script);
        let mut groups: Vec<&String> = index.groups.keys().collect();
        groups.sort();
        assert_eq!(groups, ["cache", "certs"]);
    }
}
