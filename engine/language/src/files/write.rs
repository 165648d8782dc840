//! Writes local files atomically, replacing symlinks instead of following them.

use super::trust::is_other_users_link;
use std::fs::{File, OpenOptions, Permissions};
use std::io::{ErrorKind, Result, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// Writes a file that only its owner may read.
pub fn write_private(path: &Path, bytes: &[u8]) -> Result<()> {
    write_atomically(path, bytes, 0o600)
}

/// Writes a file that others may read, subject to the umask.
pub fn write_public(path: &Path, bytes: &[u8]) -> Result<()> {
    write_atomically(path, bytes, 0o666)
}

/// Opens a log file for appending, creating it if necessary. The user's own symlink is followed,
/// since log files are often symlinks; another user's is rejected.
pub fn open_log(path: &Path) -> Result<File> {
    if is_other_users_link(path) {
        return Err(std::io::Error::new(
            ErrorKind::PermissionDenied,
            "it is a symbolic link owned by another user",
        ));
    }
    OpenOptions::new().create(true).append(true).open(path)
}

/// Replaces a file atomically through a temporary file with this mode. Writes in place to a pipe or
/// device, or if the directory is not writable.
fn write_atomically(path: &Path, bytes: &[u8], mode: u32) -> Result<()> {
    // A pipe or a device cannot be replaced.
    if path.exists() && !path.is_file() {
        return OpenOptions::new().write(true).open(path)?.write_all(bytes);
    }
    let directory = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut file = match tempfile::Builder::new()
        .permissions(Permissions::from_mode(mode))
        .tempfile_in(directory)
    {
        Ok(file) => file,
        // The directory is not writable but the file may be, so write in place.
        Err(error) if error.kind() == ErrorKind::PermissionDenied && path.is_file() => {
            let flags = rustix::fs::OFlags::NOFOLLOW.bits().cast_signed();
            return OpenOptions::new()
                .write(true)
                .truncate(true)
                .custom_flags(flags)
                .open(path)?
                .write_all(bytes);
        }
        Err(error) => return Err(error),
    };
    file.write_all(bytes)?;
    file.as_file().sync_all()?;
    file.persist(path).map(drop).map_err(|e| e.error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_replaced_and_not_followed() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        std::fs::write(at("mine"), "mine").unwrap();
        for write in [write_private, write_public] {
            let _ = std::fs::remove_file(at("link"));
            std::os::unix::fs::symlink(at("mine"), at("link")).unwrap();
            write(&at("link"), b"report").unwrap();
            assert_eq!(
                (std::fs::read(at("mine")).unwrap(), std::fs::read(at("link")).unwrap()),
                (b"mine".to_vec(), b"report".to_vec())
            );
        }
        let mode = |name: &str| std::fs::metadata(at(name)).unwrap().permissions().mode() & 0o077;
        write_private(&at("secret"), b"").unwrap();
        assert_eq!(mode("secret"), 0);
    }
}
