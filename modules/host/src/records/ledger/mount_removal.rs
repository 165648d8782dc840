//! Removes a mount and its fstab entry for prune and destroy.

use super::model::{Deployment, TaskStatus};
use super::orphan::CHANGED_REASON;
use super::orphan::{Orphan, Retention};
use crate::Host;
use crate::system::mounts::{FstabEntry, KIND, MEMORY_FS_TYPES};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::{Path, PathBuf};

/// Returns the name of a remaining task that manages something in the mount at `path`, or that
/// mounts a part of it elsewhere.
pub(super) fn task_that_uses<'a>(deployment: &'a Deployment, path: &str) -> Option<&'a str> {
    let resolve = |path: &str| std::fs::canonicalize(path).unwrap_or_else(|_| PathBuf::from(path));
    let mount_point = resolve(path);
    let mut tasks = deployment.tasks.iter().filter(|t| !matches!(t.status, TaskStatus::Dropped(_)));
    let task = tasks.find(|task| {
        task.primary_claims().any(|claim| {
            let entry = deployment.resources.get(&claim.id).filter(|entry| !entry.absent);
            entry.is_some_and(|entry| match claim.id.path() {
                // The mount point itself outlives the mount.
                Some(path) => path != mount_point && path.starts_with(&mount_point),
                None if entry.kind() == Kind::Mount => {
                    let source = task.argument("src").filter(|source| source.starts_with('/'));
                    let mut paths = source.into_iter().chain([entry.name.as_str()]);
                    paths.any(|path| resolve(path).starts_with(&mount_point))
                }
                None => false,
            })
        })
    });
    task.map(|task| task.name.as_str())
}

/// Unmounts an orphan and removes its fstab entry. Returns the reason if it is kept.
pub(super) fn remove(host: &mut Host, orphan: &Orphan) -> Result<Option<Retention>, ModuleError> {
    let (task, path) = (&orphan.record, Path::new(&orphan.change_name));
    let keep = |reason: String| Ok(Some(Retention::temporary(reason)));
    let argument = |name, default: &str| task.argument(name).unwrap_or(default).to_owned();
    let fstab = PathBuf::from(argument("fstab", "/etc/fstab"));
    let declared = FstabEntry {
        source: argument("src", "none"),
        path: orphan.change_name.clone(),
        fstype: argument("fstype", "auto"),
        options: argument("opts", ""),
        dump: "0".into(),
        passno: "0".into(),
    };
    let state = argument("state", "");
    let line = host.mounts().find_fstab_entry(&fstab, &declared)?;
    let is_edited = |line: &FstabEntry| match state.as_str() {
        "ephemeral" => true,
        "mounted" | "present" => {
            line.source != declared.source || options(line) != options(&declared)
        }
        _ => false,
    };
    if line.as_ref().is_some_and(is_edited) {
        return keep(CHANGED_REASON.into());
    }
    let entry = line.unwrap_or(declared);
    if let Some(mounted) = host.mounts().active_mount_at(path)? {
        if host.mounts().is_other_mount(&mounted, &entry) {
            return keep("another file system is mounted there now".into());
        }
        if let Some(submount) = host.mounts().first_submount(path) {
            return keep(format!("{} is mounted below it", submount.display()));
        }
        if MEMORY_FS_TYPES.contains(&mounted.fstype.as_str())
            && !entry.is_bind()
            && let Some(names) = host.files().summarise_entries(path)?
        {
            return keep(format!("it contains {names}, which unmounting would destroy"));
        }
    }
    host.mounts().remove(&entry, &fstab).map(|()| None)
}

/// Returns an entry's options without those that the module may add by itself.
fn options(entry: &FstabEntry) -> Vec<&str> {
    entry.options.split(',').filter(|option| !["", "defaults", "noauto"].contains(option)).collect()
}

/// Returns true if the plan has unmounted `path`.
pub(super) fn is_planned_unmounted(host: &mut Host, path: &Path) -> bool {
    host.planned_state(KIND, &path.to_string_lossy()) == Some(Value::Null)
}
