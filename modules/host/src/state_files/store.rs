//! A user's JSON state files on a host, such as pending handlers and the ledger.
//!
//! They are stored in `engine` under `$XDG_STATE_HOME`. If that is unset, root uses `/var/lib`
//! (`/run` for state that ends at reboot) and other users use `~/.local/state`.

use crate::calls::io_error_message;
use rustix::fs::FlockOperation;
use serde::{Serialize, de::DeserializeOwned};
use std::cell::RefCell;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

/// The file whose mtime is the time of the last rollback on this host. Anything that a run did
/// before then may have been reverted.
pub(crate) const LAST_ROLLBACK_FILE: &str = "put-back";

/// Returns the path of this user's state file `name`; `None` without a home.
pub(crate) fn state_file_path(name: &str) -> Option<PathBuf> {
    state_path("/var/lib", name)
}

/// Returns the path of a state file that is meaningless after a reboot. Root's is under `/run`.
/// Other users have no such directory that is shared by all of their logins, so theirs is the same
/// as for `state_file_path`.
pub(crate) fn volatile_state_file_path(name: &str) -> Option<PathBuf> {
    state_path("/run", name)
}

/// Returns `engine/NAME` below `$XDG_STATE_HOME`, else below `root_directory` for root and
/// `~/.local/state` for others; `None` without a home.
fn state_path(root_directory: &str, name: &str) -> Option<PathBuf> {
    let path_from_env =
        |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let default_directory = || match rustix::process::geteuid().is_root() {
        true => Some(PathBuf::from(root_directory)),
        false => path_from_env("HOME")
            .filter(|home| owns_home(home))
            .map(|home| home.join(".local/state")),
    };
    let directory = path_from_env("XDG_STATE_HOME").or_else(default_directory)?;
    Some(directory.join("engine").join(name))
}

/// Returns true if the user owns this home directory. The homes of service accounts such as
/// `www-data` often belong to root or do not exist, and no state is stored for such users.
fn owns_home(home: &Path) -> bool {
    fs::metadata(home).is_ok_and(|home| home.uid() == rustix::process::geteuid().as_raw())
}

/// Creates a state directory, or a private directory inside one, with its missing parents.
///
/// Root's state directory gets mode 0755 whatever the umask, so that a login user can see whether
/// root has a ledger. An existing directory keeps its mode.
pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let mut state_directories = state_file_path("").into_iter().chain(volatile_state_file_path(""));
    if let Some(top) = state_directories.find(|top| path.starts_with(top) && !top.is_dir()) {
        let mode = if rustix::process::geteuid().is_root() { 0o755 } else { 0o700 };
        DirBuilder::new().recursive(true).mode(0o755).create(&top)?;
        fs::set_permissions(&top, Permissions::from_mode(mode))?;
    }
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Returns true if this process is not root, and root's state file `name` exists or cannot be
/// examined.
pub(crate) fn root_may_have(name: &str) -> bool {
    !rustix::process::geteuid().is_root()
        && fs::exists(Path::new("/var/lib/engine").join(name)).unwrap_or(true)
}

/// Reads a JSON state file; returns the default value if it is missing.
///
/// # Errors
/// Returns the path and the reason if the file exists but cannot be read. Its content is then
/// unknown, not empty.
pub(crate) fn read<T: DeserializeOwned + Default>(file: &Path) -> Result<T, String> {
    read_bytes(file)?.map_or_else(|| Ok(T::default()), |bytes| parse(file, &bytes))
}

/// The first half of `read`; `None` if the file is missing.
pub(crate) fn read_bytes(file: &Path) -> Result<Option<Vec<u8>>, String> {
    match fs::read(file) {
        Ok(bytes) if bytes.is_empty() => Err(unreadable(file, "it is empty")),
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(unreadable(file, &io_error_message(&e))),
    }
}

/// The second half of `read`.
pub(crate) fn parse<T: DeserializeOwned>(file: &Path, bytes: &[u8]) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|e| unreadable(file, &format!("it is damaged ({e})")))
}

fn unreadable(file: &Path, why: &str) -> String {
    format!("{} cannot be read: {why}", file.display())
}

/// Notices about unreadable files that have not been shown to the user yet.
static NOTICES: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Queues a notice for the user, unless it is a duplicate; `take_notices` returns it.
pub(crate) fn queue_notice(text: String) {
    let mut notices = NOTICES.lock().unwrap_or_else(PoisonError::into_inner);
    if !notices.contains(&text) {
        notices.push(text);
    }
}

/// Removes and returns the queued notices about state files that could not be read.
pub fn take_notices() -> Vec<String> {
    std::mem::take(&mut *NOTICES.lock().unwrap_or_else(PoisonError::into_inner))
}

/// The marker in the names of files that `rename_as_damaged` has renamed.
pub(crate) const DAMAGED_MARKER: &str = ".damaged-";

/// Renames an unreadable state file to `NAME.damaged-TIME`, and queues a notice with the reason
/// `why`.
///
/// # Errors
/// The file cannot be renamed.
pub(crate) fn rename_as_damaged(file: &Path, why: &str) -> io::Result<()> {
    let now =
        SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    let mut name = file.as_os_str().to_owned();
    name.push(format!("{DAMAGED_MARKER}{now}"));
    fs::rename(file, &name)?;
    queue_notice(format!(
        "{why}; it is kept as {}, and a new file is started",
        Path::new(&name).display()
    ));
    Ok(())
}

/// Returns the files to which `rename_as_damaged` has moved the state file `name`.
pub(crate) fn damaged_copies(name: &str) -> Vec<PathBuf> {
    let prefix = format!("{name}{DAMAGED_MARKER}");
    let entries = state_file_path("").and_then(|state| fs::read_dir(state).ok());
    let entries = entries.into_iter().flatten().flatten();
    let copies = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix));
    copies.map(|entry| entry.path()).collect()
}

/// Edits a JSON state file atomically, under a lock, and syncs it to disk. The file is removed if
/// the result `is_empty`; an unreadable one is first renamed as damaged.
///
/// # Errors
/// Returns the path and the OS error.
pub(crate) fn edit<T>(
    file: &Path,
    update: impl FnOnce(&mut T),
    is_empty: impl FnOnce(&T) -> bool,
) -> Result<(), String>
where
    T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
{
    rewrite(file, update, is_empty, true)
}

/// Edits a JSON state file as `edit` does, but without syncing; for state that means nothing after
/// a reboot.
///
/// # Errors
/// As for [`edit`].
pub(crate) fn edit_volatile<T>(
    file: &Path,
    update: impl FnOnce(&mut T),
    is_empty: impl FnOnce(&T) -> bool,
) -> Result<(), String>
where
    T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
{
    rewrite(file, update, is_empty, false)
}

/// Edits a JSON state file atomically under a lock on its directory; `sync` syncs it to disk.
fn rewrite<T>(
    file: &Path,
    update: impl FnOnce(&mut T),
    is_empty: impl FnOnce(&T) -> bool,
    sync: bool,
) -> Result<(), String>
where
    T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
{
    with_directory_lock(file, |directory| rewrite_locked(file, directory, update, is_empty, sync))
}

thread_local! {
    /// The directories whose locks this thread holds. While the ledger is updated, a module may run
    /// a program, which is recorded in another file of the same directory; a second `flock` would
    /// wait forever.
    static LOCKED: RefCell<Vec<PathBuf>> = const { RefCell::new(Vec::new()) };
}

/// Removes the newest entry of `LOCKED`, also after a panic.
struct LockedGuard;

impl Drop for LockedGuard {
    fn drop(&mut self) {
        LOCKED.with_borrow_mut(Vec::pop);
    }
}

/// Runs `work` while holding the lock of the directory that contains `file`. `work` receives the
/// open directory.
pub(crate) fn with_directory_lock(
    file: &Path,
    work: impl FnOnce(&File) -> io::Result<()>,
) -> Result<(), String> {
    let lock_and_work = || -> io::Result<()> {
        let path = file.parent().unwrap_or(Path::new("/"));
        create_directory(path)?;
        let directory = File::open(path)?;
        if !LOCKED.with_borrow(|locked| locked.iter().any(|other| other == path)) {
            rustix::fs::flock(&directory, FlockOperation::LockExclusive)?;
        }
        LOCKED.with_borrow_mut(|locked| locked.push(path.to_owned()));
        let _guard = LockedGuard;
        work(&directory)
    };
    lock_and_work()
        .map_err(|e| format!("cannot write {}: {}", file.display(), io_error_message(&e)))
}

/// Like `rewrite`, for a caller that holds the lock of `directory`.
pub(super) fn rewrite_locked<T>(
    file: &Path,
    directory: &File,
    update: impl FnOnce(&mut T),
    is_empty: impl FnOnce(&T) -> bool,
    sync: bool,
) -> io::Result<()>
where
    T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
{
    let before: T = match read(file) {
        Ok(before) => before,
        Err(why) => {
            rename_as_damaged(file, &why)?;
            T::default()
        }
    };
    let mut state = before.clone();
    update(&mut state);
    if state == before {
        return Ok(());
    }
    if is_empty(&state) {
        return match fs::remove_file(file) {
            Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        };
    }
    replace_locked(file, directory, &serde_json::to_vec(&state)?, sync)
}

/// Replaces a file atomically, for a caller that holds the lock of `directory`.
pub(crate) fn replace_locked(
    file: &Path,
    directory: &File,
    content: &[u8],
    sync: bool,
) -> io::Result<()> {
    let new = file.with_extension("new");
    let mut out = File::options().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
    out.set_permissions(Permissions::from_mode(0o600))?;
    out.write_all(content)?;
    if sync {
        out.sync_all()?;
    }
    fs::rename(&new, file)?;
    if sync { directory.sync_all() } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreadable_file_is_reported_and_kept() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("names.json");
        assert_eq!(read::<Vec<String>>(&file), Ok(Vec::new()), "missing is nothing");
        for (content, why) in [
            ("", "it is empty"),
            ("[\"a", "damaged"),
            ("\0\0\0", "damaged"),
            ("{\"a\": 1}", "damaged"),
        ] {
            fs::write(&file, content).expect("written");
            let output = read::<Vec<String>>(&file).expect_err("damaged");
            assert!(
                output.starts_with(&file.display().to_string()) && output.contains(why),
                "{output}"
            );
            edit(&file, |all: &mut Vec<String>| all.push("new".into()), Vec::is_empty)
                .expect("begun anew");
            assert_eq!(read::<Vec<String>>(&file), Ok(vec!["new".to_string()]));
            let kept =
                || fs::read_dir(dir.path()).expect("there").flatten().map(|entry| entry.path());
            let aside = kept()
                .find(|path| path.display().to_string().contains(DAMAGED_MARKER))
                .expect("kept");
            assert_eq!(fs::read_to_string(&aside).expect("there"), content);
            assert!(
                take_notices().iter().any(|notice| notice.contains(&aside.display().to_string()))
            );
            fs::remove_file(aside).expect("there");
        }
        fs::remove_file(&file).expect("there");
        fs::create_dir(&file).expect("made");
        assert!(read::<Vec<String>>(&file).is_err(), "a folder");
    }

    #[test]
    fn neighbouring_files_can_be_updated_concurrently() {
        let dir = tempfile::tempdir().expect("a directory");
        let (outer, inner) = (dir.path().join("outer.json"), dir.path().join("inner.json"));
        let change_both = |numbers: &mut Vec<u8>| {
            edit(&inner, |numbers: &mut Vec<u8>| numbers.push(2), Vec::is_empty).expect("written");
            numbers.push(1);
        };
        edit(&outer, change_both, Vec::is_empty).expect("written");
        assert_eq!([read::<Vec<u8>>(&outer), read(&inner)], [Ok(vec![1]), Ok(vec![2])]);
    }
}
