//! The drop-in files that extend or override a unit's file.

use host::Host;
use host::services::systemd::Unit;
use std::path::{Path, PathBuf};

/// Settings that decide what runs, and of which only the last value counts.
const SINGLE_VALUED: [&str; 5] = ["User", "Group", "WorkingDirectory", "Type", "Restart"];

/// Returns the unit's drop-ins in the order in which they apply, with those beside its file that
/// systemd has not loaded yet.
pub(super) fn paths(file: &Path, unit: &Unit, host: &mut Host) -> Vec<PathBuf> {
    let mut directory = file.as_os_str().to_owned();
    directory.push(".d");
    let directory = PathBuf::from(directory);
    // systemd ignores a directory that it cannot list.
    let names = host.files().entry_names(&directory).ok().flatten().unwrap_or_default();
    let names = names.into_iter().filter(|name| {
        let name = name.to_string_lossy();
        name.ends_with(".conf") && !name.starts_with('.')
    });
    let loaded = unit.property("DropInPaths").split_whitespace().map(PathBuf::from);
    let mut paths: Vec<PathBuf> = loaded.chain(names.map(|name| directory.join(name))).collect();
    paths.sort_by(|a, b| a.file_name().cmp(&b.file_name()));
    paths.dedup();
    paths
}

/// Returns the unit file's `content`, followed by that of its drop-ins.
pub(super) fn with_drop_ins(content: &str, file: &Path, unit: &Unit, host: &mut Host) -> String {
    let mut settings = content.to_owned();
    for path in paths(file, unit, host) {
        // A drop-in may be masked by a link to /dev/null, or be unknown in a plan.
        if let Ok(Some(text)) = host.files().read(&path) {
            settings.push('\n');
            settings.push_str(&String::from_utf8_lossy(&text));
        }
    }
    settings
}

/// Warns about each drop-in that replaces a setting in `content`. An empty value resets a list.
pub(super) fn warn_about_overrides(content: &str, file: &Path, unit: &Unit, host: &mut Host) {
    for path in paths(file, unit, host) {
        let Ok(Some(text)) = host.files().read(&path) else { continue };
        for (key, value) in assignments(&String::from_utf8_lossy(&text)) {
            let replaces = value.is_empty() || SINGLE_VALUED.contains(&key);
            if replaces && assignments(content).any(|(name, ours)| name == key && ours != value) {
                host.warn(format!("{} overrides the declared `{key}`", path.display()));
            }
        }
    }
}

/// Returns the names and values of the settings in a unit file.
pub(super) fn assignments(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines()
        .filter_map(|line| line.split_once('='))
        .map(|(key, value)| (key.trim(), value.trim()))
}
