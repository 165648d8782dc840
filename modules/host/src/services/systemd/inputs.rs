//! Finds out whether a file that a running unit depends on has changed since it started. A deletion or
//! a mount leaves no recent time on the file, so each apply also notes what it found.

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
    /// Its unit file.
    pub file: PathBuf,
    /// Its drop-ins. Those that it had previously count too.
    pub drop_ins: Vec<PathBuf>,
    /// Its programs, and the files and directories that the task lists.
    pub paths: Vec<PathBuf>,
    /// Its environment files. A change counts if it is later than the first apply that noted the file.
    pub environment_files: Vec<PathBuf>,
    /// Files that the service may write itself. Only a change by a task counts.
    pub task_files: Vec<PathBuf>,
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
    /// Returns true if the running unit is older than one of its inputs.
    ///
    /// # Errors
    /// A path cannot be inspected, or its content is not known in this plan.
    pub fn have_changed(&self, host: &mut Host, unit: &Unit) -> Result<bool, ModuleError> {
        let Some(period) = running_period(unit) else { return Ok(false) };
        let note = read_note(host, &subject(self.scope, self.name));
        let note = note.and_then(|text| serde_json::from_str::<Note>(&text).ok());
        let noted =
            |path: &Path| note.as_ref().and_then(|note| note.stamps.get(&key(path)).copied());
        let mut suspects = [self.paths.as_slice(), &self.drop_ins].concat();
        // A task may rewrite the unit file without changing its meaning.
        let is_same_start = note.as_ref().is_some_and(|note| note.invocation == unit.invocation());
        if !is_same_start || noted(&self.file) != Some(stamp(host, &self.file, 0)?) {
            suspects.push(self.file.clone());
        }
        for path in self.environment_files.iter().chain(&self.task_files) {
            let mut links = Vec::new();
            let resolved = host.files().resolve_recording_links(path, true, &mut links)?;
            let steps: Vec<PathBuf> =
                links.into_iter().map(|(link, _)| link).chain([resolved]).collect();
            let mut counts = steps.iter().any(|step| host.is_written_in_this_run(step));
            if !counts && noted(path).is_some() && noted(path) != Some(stamp(host, path, 0)?) {
                counts = self.environment_files.contains(path);
                for step in &steps {
                    counts = counts || host.has_task_changed_since(step, period.0)?;
                }
            }
            suspects.extend(counts.then(|| path.clone()));
        }
        if let Some(path) = host.units(self.scope).file_changed_since_start(unit, &suspects)? {
            tracing::debug!(unit = self.name, ?path, "an input is newer than the unit");
            return Ok(true);
        }
        note.map_or(Ok(false), |note| self.is_any_replaced(host, unit, &note, period))
    }

    /// Returns true if an input was deleted or replaced while the unit was running.
    fn is_any_replaced(
        &self,
        host: &mut Host,
        unit: &Unit,
        note: &Note,
        period: (f64, f64),
    ) -> Result<bool, ModuleError> {
        let paths = [&self.file].into_iter().chain(&self.paths).chain(&self.environment_files);
        for path in paths.chain(&note.drop_ins) {
            let Some(noted) = note.stamps.get(&key(path)) else { continue };
            let current = stamp(host, path, 0)?;
            let is_replaced = if note.invocation == unit.invocation() {
                current != *noted
            } else {
                // The unit has been restarted since, possibly after the deletion.
                noted.is_some() && current.is_none() && may_be_deleted_during(path, period)
            };
            if is_replaced {
                return Ok(true);
            }
        }
        Ok(false)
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
        let lists = [&self.paths, &self.drop_ins, &self.environment_files, &self.task_files];
        for path in lists.into_iter().flatten().chain([&self.file]) {
            stamps.insert(key(path), stamp(host, path, 0)?);
        }
        let note = Note { invocation: unit.invocation(), drop_ins: self.drop_ins.clone(), stamps };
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
