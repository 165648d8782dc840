//! Notices that a file which a running unit depends on was deleted or mounted over. Neither leaves
//! a recent time on the file, so each apply notes what it found.

use super::{MAX_WATCH_DEPTH, Scope, Unit, running_period};
use crate::Host;
use crate::files::FileKind;
use crate::notes::{read_note, write_note};
use formats::digest::content_hash;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The files that one unit depends on.
pub struct UnitInputs<'a> {
    /// The unit's manager.
    pub scope: Scope,
    /// The unit's full name.
    pub name: &'a str,
    /// Its drop-ins. Those that it had previously count too.
    pub drop_ins: Vec<PathBuf>,
    /// Its other files and directories.
    pub paths: Vec<PathBuf>,
}

/// The inputs of a running unit, as the last apply found them.
#[derive(Serialize, Deserialize)]
struct Note {
    /// Identifies one start of the unit.
    invocation: String,
    drop_ins: Vec<PathBuf>,
    /// The stamp of each path, by the path's hash. `None` if the path was missing.
    stamps: BTreeMap<String, Option<u64>>,
}

impl UnitInputs<'_> {
    /// Returns an input that was deleted or replaced while the unit was running.
    ///
    /// # Errors
    /// A path cannot be inspected.
    pub fn find_replaced(
        &self,
        host: &mut Host,
        unit: &Unit,
    ) -> Result<Option<PathBuf>, ModuleError> {
        let note = read_note(host, &subject(self.scope, self.name));
        let note = note.and_then(|text| serde_json::from_str::<Note>(&text).ok());
        let (Some(note), Some(period)) = (note, running_period(unit)) else { return Ok(None) };
        for path in self.paths.iter().chain(&note.drop_ins) {
            let Some(noted) = note.stamps.get(&key(path)) else { continue };
            let current = stamp(host, path, 0)?;
            let is_replaced = if note.invocation == invocation(unit) {
                current != *noted
            } else {
                // The unit has been restarted since, possibly after the deletion.
                noted.is_some() && current.is_none() && may_be_deleted_during(path, period)
            };
            if is_replaced {
                return Ok(Some(path.clone()));
            }
        }
        Ok(None)
    }

    /// In an apply, notes the inputs of a unit that is running with their current content.
    ///
    /// # Errors
    /// A path cannot be inspected.
    pub fn record(&self, host: &mut Host, unit: &Unit) -> Result<(), ModuleError> {
        if !host.is_live() || !unit.is_running() {
            return Ok(());
        }
        let mut stamps = BTreeMap::new();
        for path in self.paths.iter().chain(&self.drop_ins) {
            stamps.insert(key(path), stamp(host, path, 0)?);
        }
        let note = Note { invocation: invocation(unit), drop_ins: self.drop_ins.clone(), stamps };
        let text = serde_json::to_string(&note).map_err(|e| {
            ModuleError::failed(format!("cannot record the files of {}: {e}", self.name))
        })?;
        write_note(host, &subject(self.scope, self.name), Some(text));
        Ok(())
    }

    /// In an apply, removes the note of a unit that no longer exists.
    pub fn forget(host: &mut Host, scope: Scope, name: &str) {
        write_note(host, &subject(scope, name), None);
    }
}

fn subject(scope: Scope, name: &str) -> String {
    format!("{} unit {name}", if scope == Scope::System { "system" } else { "user" })
}

fn key(path: &Path) -> String {
    content_hash(path.as_os_str().as_encoded_bytes())
}

fn invocation(unit: &Unit) -> String {
    // systemd before 232 has no invocation IDs.
    format!("{} {}", unit.property("InvocationID"), unit.started_at().unwrap_or(0))
}

/// Combines the ctimes and sizes of a path and of everything below it. Unlike device and inode
/// numbers, they survive mounting a file system again. Returns `None` if the path is missing.
fn stamp(host: &mut Host, path: &Path, depth: u32) -> Result<Option<u64>, ModuleError> {
    let Some(stat) = host.files().stat_followed(path)? else { return Ok(None) };
    let mut sum = stat.times.2.to_bits().wrapping_add(stat.size);
    if stat.kind == FileKind::Directory && depth < MAX_WATCH_DEPTH {
        for name in host.files().entry_names(path)?.unwrap_or_default() {
            sum = sum.wrapping_add(stamp(host, &path.join(name), depth + 1)?.unwrap_or(0));
        }
    }
    Ok(Some(sum))
}

/// Returns true if the nearest existing directory of a missing path has changed between two Unix
/// times, or if only the plan has deleted the path.
fn may_be_deleted_during(path: &Path, (from, to): (f64, f64)) -> bool {
    use std::os::unix::fs::MetadataExt;
    let nearest = path.ancestors().find_map(|ancestor| ancestor.symlink_metadata().ok());
    let ctime = nearest.map(|stat| stat.ctime() as f64 + stat.ctime_nsec() as f64 / 1e9);
    path.symlink_metadata().is_ok() || ctime.is_some_and(|ctime| (from..=to).contains(&ctime))
}
