//! Checks that another user cannot have tampered with the local files that control a run.

use crate::diagnostic::Diagnostic;
use protocol::name_service::{self, Key};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Returns why a file is untrusted: another user owns it or can write to it. Returns `None` if it
/// is safe, missing or not a regular file.
pub fn distrust_reason(path: &Path) -> Option<String> {
    let display_path = path.display();
    let link = std::fs::symlink_metadata(path).ok()?;
    let file = std::fs::metadata(path).ok()?;
    if !file.is_file() {
        // A pipe or an inherited file descriptor.
        return None;
    }
    if let Some(other) = [link.uid(), file.uid()].into_iter().find(|owner| !is_trusted(*owner)) {
        return Some(format!("`{display_path}` belongs to another user ({})", user_name(other)));
    }
    // Many systems give each user a private primary group, which has no other members.
    let is_group_writable =
        file.mode() & 0o020 != 0 && file.gid() != rustix::process::getegid().as_raw();
    (is_group_writable || file.mode() & 0o002 != 0)
        .then(|| format!("other users may write `{display_path}`"))
}

/// Returns true if a directory is world-writable.
pub fn is_world_writable(directory: &Path) -> bool {
    let directory = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
    std::fs::metadata(directory).is_ok_and(|directory| directory.mode() & 0o002 != 0)
}

/// Rejects an auto-discovered file that another user may have planted: any file in a shared
/// directory such as `/tmp`, and another user's file in any world-writable directory. CI checkouts
/// are often world-writable, but contain the user's own files.
///
/// # Errors
/// The file is rejected.
pub fn check_discovered_file(path: &Path) -> Result<(), Vec<Diagnostic>> {
    let directory = path.parent().unwrap_or(Path::new("."));
    let owners = [std::fs::symlink_metadata(path), std::fs::metadata(path)];
    let has_trusted_owner = owners.iter().flatten().all(|file| is_trusted(file.uid()));
    if !is_world_writable(directory) || has_trusted_owner && !has_sticky_bit(directory) {
        return Ok(());
    }
    let display_path = path.display();
    let error = Diagnostic::input(format!(
        "`{display_path}` was not given explicitly and is in a world-writable directory"
    ));
    Err(vec![
        error
            .note("another user may have created it, or the roles and variables next to it")
            .hint(format!("to use it, pass it explicitly: `… {display_path}`")),
    ])
}

/// Returns true if a directory has the sticky bit, which means that several users share it.
fn has_sticky_bit(directory: &Path) -> bool {
    let directory = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
    std::fs::metadata(directory).is_ok_and(|directory| directory.mode() & 0o1000 != 0)
}

/// Returns true if the path is a symlink owned by an untrusted user. Such a link could point to any
/// of the current user's files.
pub(super) fn is_other_users_link(path: &Path) -> bool {
    std::fs::symlink_metadata(path).is_ok_and(|link| link.is_symlink() && !is_trusted(link.uid()))
}

/// Returns true if the uid is the current user, root, or the user who became root through sudo.
fn is_trusted(owner: u32) -> bool {
    let effective_uid = rustix::process::geteuid().as_raw();
    let sudo_uid = || std::env::var("SUDO_UID").ok().and_then(|id| id.parse().ok());
    owner == effective_uid || owner == 0 || effective_uid == 0 && sudo_uid() == Some(owner)
}

/// Returns the login name of a uid, or `user UID` if it has none.
fn user_name(user: u32) -> String {
    name_service::user(Key::Id(user)).map_or_else(|| format!("user {user}"), |entry| entry.name)
}
