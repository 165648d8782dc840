//! Snapshots of a host's state: every file's path, owner, mode, modification time, content and
//! extended attributes, and every unit's state.

use crate::Hosts;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The directories that are compared, which hold configuration, programs and data.
const COMPARED_DIRECTORIES: [&str; 8] =
    ["etc", "usr/local", "home", "root", "opt", "srv", "var/lib", "var/spool"];

/// Directories that a host updates by itself: random seeds, clocks, timer stamps, sudo's lecture
/// status and the directory's caches.
const SELF_UPDATING_PATHS: [&str; 6] = [
    "var/lib/systemd",
    "var/lib/private",
    "var/lib/sudo",
    "var/lib/dhcp",
    "var/lib/sss",
    "var/lib/ldap",
];

/// The files with which the harness connects an outbound-only host to the bus. They differ by host.
const BUS_AGENT_PATHS: [&str; 2] = ["opt/engine-bus", "etc/systemd/system/engine-agent.service"];

/// Prefixes of transient units that are created for each login or container.
const TRANSIENT_UNITS: [&str; 6] =
    ["session-", "user@", "user-runtime-dir@", "run-user-", "run-docker", "var-lib-docker"];

/// A snapshot of a host's files and units. Two snapshots are equal if nothing changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostState(BTreeMap<String, String>);

impl HostState {
    /// Takes a snapshot, skipping the directories in `excluded` (relative to `/`).
    pub fn capture(hosts: &Hosts, index: usize, excluded: &[&str]) -> HostState {
        let mut entries = files(hosts.root(index), excluded);
        for row in hosts.sh(index, LIST_UNITS_COMMAND).lines() {
            if let Some((unit, state)) = row
                .split_once(' ')
                .filter(|(unit, _)| !TRANSIENT_UNITS.iter().any(|l| unit.starts_with(l)))
            {
                entries.insert(format!("unit {unit}"), state.to_owned());
            }
        }
        HostState(entries)
    }

    /// Removes timestamps, so that two hosts can be compared.
    #[must_use]
    pub fn without_timestamps(self) -> HostState {
        let untimed = |(name, row): (String, String)| {
            let words = row.split(' ').enumerate();
            let is_time = |(at, word): &(usize, &str)| {
                (name.starts_with('/') && *at == 2) || word.starts_with("ExecMainStart")
            };
            let row = words
                .filter(|word| !is_time(word))
                .map(|(_, word)| word)
                .collect::<Vec<_>>()
                .join(" ");
            (name, row)
        };
        HostState(self.0.into_iter().map(untimed).collect())
    }

    /// Lists the changes with their new state, one per line: `+` added, `-` removed, `~` modified.
    pub fn changes(&self, after: &HostState) -> Vec<String> {
        let removed = self.0.keys().filter(|k| !after.0.contains_key(*k)).map(|k| format!("- {k}"));
        let now = after.0.iter().filter(|(k, now)| self.0.get(*k) != Some(now));
        let now = now.map(|(k, now)| {
            format!("{} {k}: {now}", if self.0.contains_key(k) { '~' } else { '+' })
        });
        removed.chain(now).collect()
    }

    /// Lists the differences, one per line: `+` added, `-` removed, `~` modified.
    pub fn difference(&self, after: &HostState) -> Vec<String> {
        let removed = self.0.keys().filter(|k| !after.0.contains_key(*k)).map(|k| format!("- {k}"));
        let new = after.0.iter().filter_map(|(k, now)| match self.0.get(k) {
            None => Some(format!("+ {k}")),
            Some(was) if was != now => Some(format!("~ {k}: {was} -> {now}")),
            Some(_) => None,
        });
        removed.chain(new).collect()
    }
}

/// Prints one line per unit: its name, whether it is enabled and active, and when its main process
/// started.
const LIST_UNITS_COMMAND: &str = "systemctl show --property=Id,UnitFileState,ActiveState,ExecMainStartTimestampMonotonic,Where '*.service' '*.timer' '*.socket' '*.mount' \
    | awk -F= '/^$/ {print id, rest; rest = \"\"; next} $1 == \"Id\" {id = $2; next} {rest = rest $0 \" \"} END {print id, rest}'";

/// Returns every file in the compared directories under `root`.
fn files(root: &Path, excluded: &[&str]) -> BTreeMap<String, String> {
    let mut entries = BTreeMap::new();
    for directory in COMPARED_DIRECTORIES {
        walk(root, Path::new(directory), excluded, &mut entries);
    }
    entries
}

fn walk(root: &Path, path: &Path, excluded: &[&str], entries: &mut BTreeMap<String, String>) {
    if SELF_UPDATING_PATHS
        .iter()
        .chain(&BUS_AGENT_PATHS)
        .chain(excluded)
        .any(|w| Path::new(w) == path)
    {
        return;
    }
    let full = root.join(path);
    // A file that vanishes between listing and reading is not part of the state.
    let Ok(meta) = std::fs::symlink_metadata(&full) else { return };
    let content = if meta.is_symlink() {
        std::fs::read_link(&full).map(|to| to.to_string_lossy().into_owned()).unwrap_or_default()
    } else if meta.is_file() {
        std::fs::read(&full)
            .map(|text| Sha256::digest(text).iter().take(8).map(|b| format!("{b:02x}")).collect())
            .unwrap_or_default()
    } else {
        String::new()
    };
    let row = format!(
        "{:o} {}:{} {}.{:09} {content}{}",
        meta.mode(),
        meta.uid(),
        meta.gid(),
        meta.mtime(),
        meta.mtime_nsec(),
        extended_attributes(&full)
    );
    entries.insert(format!("/{}", path.display()), row);
    if meta.is_dir() {
        let names = std::fs::read_dir(&full).into_iter().flatten().flatten();
        for name in names.map(|e| e.file_name()) {
            walk(root, &path.join(name), excluded, entries);
        }
    }
}

/// Returns ` NAME=HEX` for each extended attribute. These include ACLs, capabilities and labels.
fn extended_attributes(path: &Path) -> String {
    // A file may vanish, or its file system may not support attributes.
    let read = |call: &dyn Fn(&mut [u8]) -> rustix::io::Result<usize>| {
        let mut buffer = vec![0; call(&mut []).unwrap_or(0)];
        let length = if buffer.is_empty() { 0 } else { call(&mut buffer).unwrap_or(0) };
        buffer.truncate(length);
        buffer
    };
    let names = read(&|buffer| rustix::fs::llistxattr(path, buffer));
    let names = String::from_utf8_lossy(&names);
    let mut names: Vec<&str> = names.split_terminator('\0').collect();
    names.sort_unstable();
    let attribute = |name: &str| {
        let value = read(&|buffer| rustix::fs::lgetxattr(path, name, buffer));
        format!(" {name}={}", value.iter().map(|byte| format!("{byte:02x}")).collect::<String>())
    };
    names.into_iter().map(attribute).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_change_is_seen() {
        let root = tempfile::tempdir().unwrap();
        let etc = root.path().join("etc");
        std::fs::create_dir(&etc).unwrap();
        std::fs::create_dir_all(root.path().join("var/lib/systemd")).unwrap();
        std::fs::write(etc.join("a"), "1").unwrap();
        std::fs::write(etc.join("b"), "1").unwrap();
        let state = || HostState(files(root.path(), &["etc/own"]));
        let before = state();
        std::fs::create_dir(etc.join("own")).unwrap();
        std::fs::write(root.path().join("var/lib/systemd/random-seed"), "x").unwrap();
        let ignored: Vec<String> =
            before.difference(&state()).into_iter().filter(|l| !l.starts_with("~ /etc:")).collect();
        assert_eq!(ignored, Vec::<String>::new());
        std::fs::write(etc.join("a"), "2").unwrap();
        std::fs::remove_file(etc.join("b")).unwrap();
        std::os::unix::fs::symlink("a", etc.join("c")).unwrap();
        let lines = before.difference(&state());
        let starts: Vec<&str> = lines.iter().map(|l| l.split(':').next().unwrap()).collect();
        assert_eq!(starts, ["- /etc/b", "~ /etc", "~ /etc/a", "+ /etc/c"]);
        let before = state();
        let file = std::fs::File::options().append(true).open(etc.join("a")).unwrap();
        file.set_modified(std::time::SystemTime::UNIX_EPOCH).unwrap();
        assert_eq!(before.difference(&state()).len(), 1, "a changed time alone is a change");
    }
}
