//! Removes directory trees without ever descending into mounts.

use super::Files;
use crate::calls::{is_immutable_or_append_only, open_subdirectory_on_same_mount};
use protocol::outcome::{Failure, ModuleError};
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags};
use rustix::io::Errno;
use std::ffi::{CString, OsStr};
use std::fs;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

impl Files<'_> {
    /// Fails if anything is mounted at or below `path`. Removing the tree would first empty that
    /// file system, which may be shared by many hosts.
    ///
    /// # Errors
    /// The error names the mount point.
    pub fn require_no_mounts(&mut self, path: &Path) -> Result<(), ModuleError> {
        let resolved = self.resolve(path, false)?;
        let mounts = self.host.mounts_within(&resolved);
        let Some(first) = mounts.first() else { return Ok(()) };
        let display_path = path.display();
        let message = match (mounts.len(), *first == resolved) {
            (_, true) => format!("cannot remove {display_path}: something is mounted there"),
            (1, _) => {
                format!("cannot remove {display_path}: {} is mounted below it", first.display())
            }
            (count, _) => format!(
                "cannot remove {display_path}: {} and {} more are mounted below it",
                first.display(),
                count - 1
            ),
        };
        Err(self.host.failure_or_unknown(
            Failure::new(message).hint("unmount it first, with `mount` and `state: unmounted`"),
        ))
    }
}

/// Removes a path, recursively if it is a directory. Does not follow symlinks, and leaves mounted
/// file systems untouched.
pub fn remove(path: &Path) -> io::Result<()> {
    let ignore_not_found = |result: io::Result<()>| match result {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    };
    match fs::symlink_metadata(path) {
        // Check first, to avoid leaving a partly removed tree.
        Ok(meta) if meta.is_dir() => match first_immutable_path(path) {
            Some(immutable_path) => Err(immutable_path_error(&immutable_path)),
            None => ignore_not_found(remove_tree(path)),
        },
        Ok(_) => ignore_not_found(fs::remove_file(path)),
        Err(e) => ignore_not_found(Err(e)),
    }
}

/// Returns the error for a tree that cannot be removed because it contains the immutable or
/// append-only path `immutable_path`.
pub(super) fn immutable_path_error(immutable_path: &Path) -> io::Error {
    let why = format!(
        "{} is immutable or append-only (see `lsattr`), so nothing was removed",
        immutable_path.display()
    );
    io::Error::new(io::ErrorKind::PermissionDenied, why)
}

/// Returns the first immutable or append-only path in a directory tree, the directory itself
/// included.
pub(super) fn first_immutable_path(directory: &Path) -> Option<PathBuf> {
    let mut directories = vec![directory.to_path_buf()];
    if is_immutable_or_append_only(directory) {
        return directories.pop();
    }
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let path = entry.path();
            if is_immutable_or_append_only(&path) {
                return Some(path);
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                directories.push(path);
            }
        }
    }
    None
}

/// Removes a directory recursively, without following symlinks or entering mounts. Refuses `/`.
fn remove_tree(path: &Path) -> io::Result<()> {
    let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
        return Err(io::Error::other("it is the root directory"));
    };
    let parent = rustix::fs::openat(
        CWD,
        parent,
        OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC,
        Mode::empty(),
    )?;
    remove_subdirectory(parent.as_fd(), &CString::new(name.as_bytes())?)
}

/// Recursively removes a subdirectory of an open directory.
fn remove_subdirectory(parent: BorrowedFd<'_>, name: &CString) -> io::Result<()> {
    let directory = open_subdirectory(parent, name)?;
    // Read all entries first, because removing entries during iteration may shift the rest.
    let mut entries = Vec::new();
    for entry in Dir::read_from(&directory)? {
        let entry = entry?;
        if !matches!(entry.file_name().to_bytes(), b"." | b"..") {
            entries.push((entry.file_name().to_owned(), entry.file_type()));
        }
    }
    for (name, kind) in entries {
        let is_directory = match kind {
            FileType::Unknown => {
                match rustix::fs::statat(&directory, &name, AtFlags::SYMLINK_NOFOLLOW) {
                    Ok(stat) => FileType::from_raw_mode(stat.st_mode) == FileType::Directory,
                    Err(Errno::NOENT) => continue,
                    Err(e) => return Err(e.into()),
                }
            }
            kind => kind == FileType::Directory,
        };
        let removed = if is_directory {
            remove_subdirectory(directory.as_fd(), &name)
        } else {
            rustix::fs::unlinkat(&directory, &name, AtFlags::empty()).map_err(io::Error::from)
        };
        match removed {
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            other => other?,
        }
    }
    Ok(rustix::fs::unlinkat(parent, name, AtFlags::REMOVEDIR)?)
}

/// Opens a subdirectory. Fails if it is a symlink or a mount point.
fn open_subdirectory(parent: BorrowedFd<'_>, name: &CString) -> io::Result<OwnedFd> {
    match open_subdirectory_on_same_mount(parent, name) {
        Err(Errno::XDEV) => Err(mount_point_error(name)),
        opened => Ok(opened?),
    }
}

/// Returns the error for a directory that is not removed because it is a mount point.
fn mount_point_error(name: &CString) -> io::Error {
    let name = Path::new(OsStr::from_bytes(name.as_bytes()));
    io::Error::new(
        io::ErrorKind::ResourceBusy,
        format!("{} is a mount point and was not removed", name.display()),
    )
}
