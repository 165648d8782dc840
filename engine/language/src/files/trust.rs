//! Whether files of this machine that decide what is done are the user's own word.

use crate::diagnostic::Diagnostic;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Returns why a file is not to be trusted: another user owns it or may write it. Returns `None` if it is safe, missing or no regular file.
pub fn doubt(path: &Path) -> Option<String> {
    let shown = path.display();
    let link = std::fs::symlink_metadata(path).ok()?;
    let file = std::fs::metadata(path).ok()?;
    if !file.is_file() {
        // A pipe or a descriptor that this program was handed.
        return None;
    }
    if let Some(other) = [link.uid(), file.uid()].into_iter().find(|owner| !is_trusted(*owner)) {
        return Some(format!("`{shown}` belongs to another user ({})", name(other)));
    }
    // A group of the user's own, as many systems make one for everybody, has no other members.
    let by_group = file.mode() & 0o020 != 0 && file.gid() != rustix::process::getegid().as_raw();
    (by_group || file.mode() & 0o002 != 0).then(|| format!("other users may write `{shown}`"))
}

/// Returns true if anybody may put files into a folder.
pub fn is_open_to_all(folder: &Path) -> bool {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    std::fs::metadata(folder).is_ok_and(|folder| folder.mode() & 0o002 != 0)
}

/// Refuses an auto-discovered file that another user may have planted: any file in a shared folder such as `/tmp`, and another user's file
/// in any world-writable folder. Checkouts of CI systems are often world-writable, but hold the user's own files.
///
/// # Errors
/// The file is refused.
pub fn found(path: &Path) -> Result<(), Vec<Diagnostic>> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let owners = [std::fs::symlink_metadata(path), std::fs::metadata(path)];
    let is_own = owners.iter().flatten().all(|file| is_trusted(file.uid()));
    if !is_open_to_all(folder) || is_own && !is_shared(folder) {
        return Ok(());
    }
    let shown = path.display();
    let error = Diagnostic::input(format!("`{shown}` was not named, and lies in a folder that anybody may write to"));
    Err(vec![
        error
            .note("somebody else may have put it there, or roles and variables beside it")
            .hint(format!("name it if it is meant: `… {shown}`")),
    ])
}

/// Returns true if users keep files of their own in a folder beside those of others, which the sticky bit says.
fn is_shared(folder: &Path) -> bool {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    std::fs::metadata(folder).is_ok_and(|folder| folder.mode() & 0o1000 != 0)
}

/// Returns true if the path is a symlink owned by an untrusted user, which may lead to any file of this user's.
pub(super) fn is_others_link(path: &Path) -> bool {
    std::fs::symlink_metadata(path).is_ok_and(|link| link.is_symlink() && !is_trusted(link.uid()))
}

/// Returns true if the uid is the current user, root, or the user who became root by sudo.
fn is_trusted(owner: u32) -> bool {
    let own = rustix::process::geteuid().as_raw();
    let before = || std::env::var("SUDO_UID").ok().and_then(|id| id.parse().ok());
    owner == own || owner == 0 || own == 0 && before() == Some(owner)
}

/// Returns the login name of a uid from `/etc/passwd`, or `user UID` if it has none.
fn name(user: u32) -> String {
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let is_it = |line: &&str| line.split(':').nth(2).is_some_and(|id| id.parse() == Ok(user));
    users.lines().find(is_it).and_then(|line| line.split(':').next()).map_or_else(|| format!("user {user}"), str::to_owned)
}
