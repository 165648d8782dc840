//! Replaces the program of this process by another one, which goes on with what this one knows.

use crate::Host;
use crate::calls::memory_file;
use crate::formats::shell::words_of;
use crate::rollback::access;
use protocol::messages;
use rustix::io::{FdFlags, fcntl_setfd};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::HashSet;
use std::fs::{File, Permissions};
use std::io::{self, Read, Seek, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

/// What a [`Host`] knows and could not find out again. Its caches are not among it.
#[derive(Serialize, Deserialize)]
pub struct HostMemory {
    #[serde(with = "messages::bytes")]
    overlay: Vec<u8>,
    secret_files: Option<HashSet<String>>,
    hides_all: bool,
    /// The run whose changes of who gets in are put back if the connection is lost.
    guarded_run: Option<String>,
}

impl Host {
    /// Ends this host's work between two module runs, and returns what another process needs to go on with it.
    pub fn into_memory(mut self) -> HostMemory {
        let overlay = self.take_overlay();
        HostMemory { overlay, secret_files: self.secret_files.take(), hides_all: self.hides_all, guarded_run: access::kept_run() }
    }

    /// Restores the overlay, the secret files and the rollback on connection loss that the previous agent binary handed over from
    /// `into_memory`.
    ///
    /// # Errors
    /// The overlay cannot be parsed.
    pub fn restore(&mut self, memory: HostMemory) -> io::Result<()> {
        let HostMemory { overlay, secret_files, hides_all, guarded_run } = memory;
        guarded_run.as_deref().into_iter().for_each(access::stand_by);
        (self.secret_files, self.hides_all) = (secret_files, hides_all);
        self.put_overlay(&overlay).map_err(|_| io::Error::other("the plan's memory of this host cannot be read"))
    }
}

/// Writes a program under a name into the folder of the running one, for this user alone, and returns its path.
///
/// # Errors
/// It cannot be written, or has another SHA-256 than this one in hex. Nothing is left of it then.
pub fn install(name: &str, sha256: &str, content: impl Read) -> io::Result<PathBuf> {
    // By its command line, since `/proc` may not be there.
    let own = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let folder = own.parent().unwrap_or(Path::new("."));
    install_in(folder, name, sha256, content).map_err(|e| io::Error::other(format!("{}: {}", folder.display(), words_of(&e))))
}

fn install_in(folder: &Path, name: &str, sha256: &str, mut content: impl Read) -> io::Result<PathBuf> {
    // The line that starts agents removes files of this name that a killed process has left.
    let mut new = tempfile::Builder::new().prefix(".new-").tempfile_in(folder)?;
    let (mut hasher, mut buffer) = (Sha256::new(), vec![0; 1 << 17]);
    while let length @ 1.. = content.read(&mut buffer)? {
        hasher.update(&buffer[..length]);
        new.as_file_mut().write_all(&buffer[..length])?;
    }
    if format!("{:x}", hasher.finalize()) != sha256 {
        return Err(io::Error::other("it arrived damaged"));
    }
    new.as_file().set_permissions(Permissions::from_mode(0o700))?;
    let path = folder.join(name);
    new.into_temp_path().persist(&path)?;
    Ok(path)
}

/// Executes `program` in place of this process, with `args` and one more argument: the file descriptor that [`inherited`] reads `state`
/// from. Returns only if that fails.
pub fn replace_with(program: &Path, args: &[&str], state: &impl Serialize) -> io::Error {
    // In memory, since it may hold secrets.
    let written = memory_file().and_then(|mut file| {
        file.write_all(&rmp_serde::to_vec_named(state).map_err(io::Error::other)?)?;
        file.rewind()?;
        fcntl_setfd(&file, FdFlags::empty())?;
        Ok(file)
    });
    let error = match written {
        Ok(file) => std::process::Command::new(program).args(args).arg(file.as_raw_fd().to_string()).exec(),
        Err(error) => error,
    };
    io::Error::other(format!("cannot start {}: {}", program.display(), words_of(&error)))
}

/// Deserialises the state that [`replace_with`] passed in the file descriptor with this number, and closes it. It has to be called before
/// this process opens anything.
///
/// # Errors
/// The word names no open file descriptor, or one with something else.
pub fn inherited<T: DeserializeOwned>(descriptor: &str) -> io::Result<T> {
    let number = descriptor.parse::<RawFd>().ok().filter(|number| *number > 2);
    let number = number.ok_or_else(|| io::Error::other(format!("`{descriptor}` is no file descriptor")))?;
    // SAFETY: the earlier program has left it open for this one, which has opened nothing itself yet: nobody else owns it.
    let mut file = unsafe { File::from_raw_fd(number) };
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    messages::decode(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_program_that_arrived_whole_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let sha256 = format!("{:x}", Sha256::digest("program"));
        let error = install_in(folder.path(), "agent", &sha256, &b"progra"[..]).unwrap_err();
        assert_eq!(error.to_string(), "it arrived damaged");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
        let path = install_in(folder.path(), "agent", &sha256, &b"program"[..]).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"program");
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o700);
    }
}
