//! The drop-in files that extend or override a unit's file.

use host::Host;
use host::services::systemd::Unit;
use indexmap::IndexSet;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// Settings of which only the last value counts.
const SINGLE_VALUED: [&str; 5] = ["User", "Group", "WorkingDirectory", "Type", "Restart"];

/// Settings that decide what runs, and as whom. Container managers reset others for every service.
const ESSENTIAL: [&str; 5] = ["ExecStart", "User", "Group", "WorkingDirectory", "Type"];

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

/// Fails if a drop-in replaces what `content` runs, and warns if it replaces another setting.
pub(super) fn check_overrides(
    name: &str,
    content: &str,
    file: &Path,
    unit: &Unit,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let settings = with_drop_ins(content, file, unit, host);
    for path in paths(file, unit, host) {
        let Ok(Some(text)) = host.files().read(&path) else { continue };
        let text = String::from_utf8_lossy(&text);
        let keys: IndexSet<&str> = assignments(&text).map(|(key, _)| key).collect();
        for key in keys.into_iter().filter(|key| is_overridden(key, content, &settings)) {
            let message = format!("{} overrides the declared `{key}`", path.display());
            if !ESSENTIAL.contains(&key) {
                host.warn(message);
            } else if host.is_drift_check() {
                host.record_change(
                    Change::new(Action::Update, Kind::Unit, name)
                        .field("state", message, "started"),
                );
            } else {
                let hint = "remove the drop-in, or declare the same value in this task";
                return Err(host.defer_failure(Failure::new(message).hint(hint)));
            }
        }
    }
    Ok(())
}

/// Returns true if a value that `content` gives a setting is not in force with all `settings`.
fn is_overridden(key: &str, content: &str, settings: &str) -> bool {
    let in_force = |text| -> Vec<&str> {
        let values: Vec<&str> =
            assignments(text).filter(|(name, _)| *name == key).map(|(_, value)| value).collect();
        let count = if SINGLE_VALUED.contains(&key) { 1 } else { usize::MAX };
        // An empty value resets a list.
        values.into_iter().rev().take(count).take_while(|value| !value.is_empty()).collect()
    };
    let effective = in_force(settings);
    in_force(content).iter().any(|value| !effective.contains(value))
}

/// Returns the names and values of the settings in a unit file.
pub(super) fn assignments(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines()
        .filter_map(|line| line.split_once('='))
        .map(|(key, value)| (key.trim(), value.trim()))
}

/// Returns the value that is assigned to a setting last.
pub(super) fn last_value<'a>(settings: &'a str, name: &str) -> Option<&'a str> {
    assignments(settings).filter(|(key, _)| *key == name).last().map(|(_, value)| value)
}
