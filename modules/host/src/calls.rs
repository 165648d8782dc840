//! Wrappers for system calls that differ between Linux and macOS, so that the rest of this crate is
//! portable. If macOS has no equivalent, its wrapper uses a fallback or returns an OS-style error.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod macos;

#[cfg(target_os = "linux")]
pub(crate) use linux::*;
#[cfg(not(target_os = "linux"))]
pub(crate) use macos::*;

/// Returns the message of an I/O error without the trailing `(os error N)`.
pub(crate) fn io_error_message(error: &std::io::Error) -> String {
    let text = error.to_string();
    match text.rfind(" (os error ") {
        Some(at) => text[..at].to_string(),
        None => text,
    }
}

#[cfg(target_os = "linux")]
pub use linux::abstract_socket_address;
#[cfg(not(target_os = "linux"))]
pub use macos::abstract_socket_address;

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::os::fd::AsFd;

    /// The guarantees that callers rely on hold on every platform, with or without the
    /// Linux-specific system calls.
    #[test]
    fn guarantees_for_callers() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::fs::write(&path, "x").unwrap();
        assert!(!is_immutable_or_append_only(&path) && !is_mounted(&path));
        set_mode(&path, 0o640).unwrap();
        assert_eq!(
            std::os::unix::fs::PermissionsExt::mode(
                &std::fs::metadata(&path).unwrap().permissions()
            ) & 0o777,
            0o640
        );
        std::os::unix::fs::symlink(&path, directory.path().join("link")).unwrap();
        std::fs::create_dir(directory.path().join("inner")).unwrap();
        let above = std::fs::File::open(directory.path()).unwrap();
        assert!(
            open_subdirectory_on_same_mount(above.as_fd(), c"inner").is_ok()
                && open_subdirectory_on_same_mount(above.as_fd(), c"link").is_err()
        );
        sync_file_system(&above).unwrap();
        let mut memory = memory_file().unwrap();
        memory.write_all(b"said").unwrap();
        seal_against_growth(&memory);
        assert_eq!(memory.metadata().unwrap().len(), 4);
        // A process that has been reaped has no exit handle, whether or not the platform supports
        // them.
        let mut child = std::process::Command::new("true").spawn().unwrap();
        child.wait().unwrap();
        assert!(open_pidfd(child.id()).is_none());
    }
}
