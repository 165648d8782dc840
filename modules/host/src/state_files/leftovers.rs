//! Tracks temporary files and directories on a host: files staged next to those they will replace,
//! and directories with input for programs. Each is removed after use. If this process is killed
//! first, the next run that changes the host removes it.
//!
//! Each temporary file is registered as a symlink under `temporary` in the state directory, because
//! creating a link is atomic. The link's name identifies the owning process.

use crate::state_files::{run_lock, store};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The directory for this process's links. It is unset while the process is read-only.
static REGISTRY_DIRECTORY: OnceLock<Option<PathBuf>> = OnceLock::new();
static NEXT_ID: AtomicU64 = AtomicU64::new(0);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

fn registry_directory() -> Option<PathBuf> {
    store::state_file_path("temporary")
}

/// Returns the tag that names this process in temporary names: its PID, its start time, and its
/// boot and PID namespace.
fn process_tag() -> &'static str {
    static OWN_TAG: OnceLock<String> = OnceLock::new();
    OWN_TAG.get_or_init(|| {
        let id = std::process::id();
        format!("{id}-{}-{}", run_lock::process_start_time(id).unwrap_or_default(), pid_scope())
    })
}

/// Returns the scope in which PIDs are unique: the short boot ID and, since containers have their
/// own PIDs, the PID namespace.
fn pid_scope() -> String {
    let namespace = fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    let digits: String = namespace.to_string_lossy().chars().filter(char::is_ascii_digit).collect();
    format!("{}.{digits}", short_boot_id())
}

/// Returns the first eight characters of the boot id.
fn short_boot_id() -> String {
    run_lock::boot_id().chars().take(8).collect()
}

/// Returns true if the process whose tag starts `name` has ended. For processes that cannot be seen
/// from here, as in a container or without `/proc`, returns true once `entry` is a day old.
fn has_process_ended(name: &str, entry: &Path) -> bool {
    let mut parts = name.split('-');
    let (id, start_time, origin) = (parts.next(), parts.next(), parts.next().unwrap_or_default());
    let (scope, boot) = (pid_scope(), short_boot_id());
    let origin_boot = origin.split('.').next().unwrap_or_default();
    // Names without a namespace come from older versions.
    if !boot.is_empty() && (origin == scope || origin == boot) {
        let actual_start_time = id.and_then(|id| run_lock::process_start_time(id.parse().ok()?));
        return actual_start_time.is_none()
            || actual_start_time != start_time.and_then(|start_time| start_time.parse().ok());
    }
    !boot.is_empty() && !origin_boot.is_empty() && origin_boot != boot || is_over_a_day_old(entry)
}

fn is_over_a_day_old(entry: &Path) -> bool {
    let modified_at = fs::symlink_metadata(entry).and_then(|meta| meta.modified()).ok();
    modified_at.and_then(|modified_at| modified_at.elapsed().ok()).is_some_and(|age| age > DAY)
}

/// Enables the tracking of temporary files, because this process may change the host from now on.
pub fn enable_tracking() {
    REGISTRY_DIRECTORY.get_or_init(registry_directory);
}

/// The registration of a temporary file, which is removed on drop.
#[derive(Debug, Default)]
pub(crate) struct TempFileRegistration(Option<PathBuf>);

/// Registers a temporary file before it is created, so that a later run removes it if this process
/// is killed. Dropping the result unregisters it.
pub(crate) fn register_temp_file(path: &Path) -> TempFileRegistration {
    let Some(directory) = REGISTRY_DIRECTORY.get().and_then(Option::as_ref) else {
        return TempFileRegistration::default();
    };
    let Ok(path) = std::path::absolute(path) else { return TempFileRegistration::default() };
    let link =
        directory.join(format!("{}-{}", process_tag(), NEXT_ID.fetch_add(1, Ordering::Relaxed)));
    let create_link = || std::os::unix::fs::symlink(&path, &link);
    // If the link cannot be created, the file is left behind only if this process is killed.
    let created =
        create_link().or_else(|_| store::create_directory(directory).and_then(|()| create_link()));
    TempFileRegistration(created.ok().map(|()| link))
}

impl Drop for TempFileRegistration {
    fn drop(&mut self) {
        // A leftover link is dangling and harmless.
        let _ = self.0.take().map(fs::remove_file);
    }
}

/// Returns a new, unique name for a temporary directory, which identifies this process as its
/// owner.
pub(crate) fn unique_temp_name() -> String {
    format!("engine-{}-{}", process_tag(), NEXT_ID.fetch_add(1, Ordering::Relaxed))
}

/// Returns the possible parents of temporary directories: the system's, and this executable's own
/// directory if it is private to this user, or else the state directory.
pub(crate) fn temp_directories() -> Vec<PathBuf> {
    let user = rustix::process::geteuid().as_raw();
    let is_private = |directory: &PathBuf| {
        fs::metadata(directory).is_ok_and(|meta| meta.uid() == user && meta.mode() & 0o777 == 0o700)
    };
    let agent_directory = std::env::current_exe()
        .ok()
        .and_then(|program| program.parent().map(Path::to_path_buf))
        .filter(is_private)
        .or_else(|| store::state_file_path("").filter(is_private));
    std::iter::once(std::env::temp_dir()).chain(agent_directory).collect()
}

/// Removes the temporary files and directories that dead processes left behind.
pub fn remove_stale() {
    if let Some(directory) = registry_directory() {
        remove_leftovers_in(&directory);
    }
    let user = rustix::process::geteuid().as_raw();
    for entry in temp_directories()
        .iter()
        .filter_map(|directory| fs::read_dir(directory).ok())
        .flatten()
        .flatten()
    {
        let name = entry.file_name().to_string_lossy().into_owned();
        let Some(name) =
            name.strip_prefix("engine-").filter(|name| name.split('-').take(2).all(is_number))
        else {
            continue;
        };
        // Names from older versions contain only the PID and the creation time.
        let has_boot_id = name.matches('-').count() > 1;
        let is_stale = if has_boot_id {
            has_process_ended(name, &entry.path())
        } else {
            !name.split('-').next().is_some_and(process_exists) && is_over_a_day_old(&entry.path())
        };
        if is_stale
            && fs::symlink_metadata(entry.path())
                .is_ok_and(|meta| meta.is_dir() && meta.uid() == user)
        {
            // A leftover directory is harmless.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns true if a process with this PID exists.
fn process_exists(id: &str) -> bool {
    Path::new("/proc").join(id).exists()
}

/// Returns the temporary files that `remove_stale` would remove.
pub(crate) fn stale_files() -> Vec<PathBuf> {
    registry_directory()
        .iter()
        .flat_map(|directory| leftovers_in(directory))
        .map(|(_, path)| path)
        .collect()
}

/// Returns the links that dead processes registered in `directory`, each with its temporary file.
fn leftovers_in(directory: &Path) -> impl Iterator<Item = (PathBuf, PathBuf)> {
    fs::read_dir(directory).into_iter().flatten().flatten().filter_map(|entry| {
        let link = entry.path();
        let path = fs::read_link(&link).ok()?;
        has_process_ended(&entry.file_name().to_string_lossy(), &link).then_some((link, path))
    })
}

/// Removes the temporary files that dead processes registered as links in `directory`, and those
/// links.
fn remove_leftovers_in(directory: &Path) {
    for (link, path) in leftovers_in(directory) {
        let removal = match fs::remove_file(&path) {
            Err(e) if e.kind() != std::io::ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        };
        // Keep the link on failure: a disk that is read-only now may be writable later.
        if removal.is_ok() {
            let _ = fs::remove_file(&link);
        }
    }
    // This fails if other processes still have links there.
    let _ = fs::remove_dir(directory);
}

/// Removes the tracking directory if it is empty. Call it when this process is done.
pub fn remove_tracking_directory() {
    if let Some(Some(directory)) = REGISTRY_DIRECTORY.get() {
        let _ = fs::remove_dir(directory);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_leftovers_of_killed_processes_are_removed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (links, file) = (dir.path().join("temporary"), |name: &str| dir.path().join(name));
        fs::create_dir(&links).expect("made");
        let mut child = std::process::Command::new("true").spawn().expect("a process");
        child.wait().expect("ended");
        let of_dead = format!("{}-1-{}", child.id(), pid_scope());
        let of_older_version = format!("{}-1-{}", child.id(), short_boot_id());
        let of_container = format!("{}-1-{}.1", child.id(), short_boot_id());
        let without_processes = format!("{}-0-.", child.id());
        let of_other_boot = format!(
            "{}-{}-00000000",
            std::process::id(),
            run_lock::process_start_time(std::process::id()).expect("it runs")
        );
        let all = [
            (process_tag(), "living"),
            (&of_container, "in a container"),
            (&of_dead, "dead"),
            (&of_older_version, "of an older version"),
            (&of_other_boot, "before the boot"),
            (&without_processes, "without processes"),
        ];
        for (owner, name) in all {
            fs::write(file(name), "x").expect("written");
            std::os::unix::fs::symlink(file(name), links.join(format!("{owner}-0"))).expect("made");
        }
        std::os::unix::fs::symlink(file("never made"), links.join(format!("{of_dead}-1")))
            .expect("made");
        remove_leftovers_in(&links);
        let left: Vec<&str> =
            all.iter().map(|(_, name)| *name).filter(|name| file(name).exists()).collect();
        assert_eq!(left, ["living", "in a container", "without processes"]);
        assert_eq!(fs::read_dir(&links).expect("there").count(), 3);
    }
}
