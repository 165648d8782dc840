//! Replaces the running agent with another executable, which takes over its state.

use crate::Host;
use crate::calls::{allows_exec, io_error_message, memory_file};
use crate::packages::observe::PackageSources;
use crate::processes::python_discovery::DiscoveredPython;
use crate::records::rollback::access;
use crate::records::secret_files::SecretFiles;
use crate::services::systemd::recently_started::RecentlyStarted;
use protocol::wire;
use rustix::io::{FdFlags, fcntl_setfd};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::convert::Infallible;
use std::fs::{File, Permissions};
use std::io::{self, Read, Seek, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

/// The state of a [`Host`] that cannot be recomputed. Caches are not included.
#[derive(Serialize, Deserialize)]
pub struct HostHandover {
    #[serde(with = "wire::bytes")]
    overlay: Vec<u8>,
    secret_files: Option<HashSet<String>>,
    #[serde(rename = "hides_all")]
    treats_all_as_secret: bool,
    hidden_diffs: HashSet<String>,
    /// The run whose changes to login access are rolled back if the connection is lost.
    guarded_run: Option<String>,
    package_sources: Option<PackageSources>,
    python: Option<DiscoveredPython>,
    started_units: Option<RecentlyStarted>,
}

impl Host {
    /// Consumes the host between two module runs, and returns the state that another process needs
    /// to continue.
    pub fn into_handover(mut self) -> HostHandover {
        let overlay = self.export_overlay();
        HostHandover {
            overlay,
            secret_files: self.secret_files.paths.take(),
            treats_all_as_secret: self.secret_files.treats_all_as_secret,
            hidden_diffs: std::mem::take(&mut self.secret_files.hidden_diffs),
            guarded_run: access::guarded_run_id(),
            package_sources: self.memory.agent.take(),
            started_units: self.memory.agent.take(),
            python: self.memory.agent.take(),
        }
    }

    /// Restores the overlay, the secret files and the lockout guard from the state that the
    /// previous agent got from `into_handover`.
    ///
    /// # Errors
    /// The overlay cannot be parsed.
    pub fn restore_handover(&mut self, handover: HostHandover) -> io::Result<()> {
        let HostHandover {
            overlay,
            secret_files,
            treats_all_as_secret,
            hidden_diffs,
            guarded_run,
            package_sources,
            python,
            started_units,
        } = handover;
        started_units.into_iter().for_each(|units| self.memory.agent.set(units));
        python.into_iter().for_each(|python| self.memory.agent.set(python));
        package_sources.into_iter().for_each(|sources| self.memory.agent.set(sources));
        guarded_run.as_deref().into_iter().for_each(access::start_watchdog);
        self.secret_files = SecretFiles {
            paths: secret_files,
            is_outdated: true,
            treats_all_as_secret,
            hidden_diffs,
        };
        self.import_overlay(&overlay)
            .map_err(|_| io::Error::other("the planned state of this host cannot be read"))
    }
}

/// Replaces this process with `program`, passing `args` and one more argument: the file descriptor
/// from which [`read_inherited_state`] reads `state`. The program is saved as `name` next to the
/// running executable, for later runs. Returns only if it cannot be started.
pub fn replace_process(
    name: &str,
    program: &[u8],
    args: &[&str],
    state: &impl Serialize,
) -> io::Error {
    let replace = || -> io::Result<Infallible> {
        // Keep the state in memory, because it may contain secrets.
        let state = memory_file_with(&rmp_serde::to_vec_named(state).map_err(io::Error::other)?)?;
        fcntl_setfd(&state, FdFlags::empty())?;
        // Use the command line, because `/proc` may not be mounted.
        let path =
            PathBuf::from(std::env::args_os().next().unwrap_or_default()).with_file_name(name);
        let exec = |file: &Path| {
            std::process::Command::new(file)
                .arg0(&path)
                .args(args)
                .arg(state.as_raw_fd().to_string())
                .exec()
        };
        // Earlier tasks may have mounted the directory `noexec`, removed it or filled its disk. If
        // the host refuses to execute the file, running it from memory would bypass that policy.
        let is_noexec =
            path.parent().is_some_and(|directory| directory.exists() && !allows_exec(directory));
        let file = if is_noexec {
            unnamed_executable(program)?
        } else if let Err(error) = install(&path, program) {
            tracing::debug!(%error, "cannot save the full agent");
            memory_file_with(program)?
        } else {
            return Err(exec(&path));
        };
        Err(exec(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd()))))
    };
    let Err(error) = replace();
    io::Error::other(format!("cannot start the full agent: {}", io_error_message(&error)))
}

/// Writes a program to a temporary directory that allows programs, and opens and unlinks it.
fn unnamed_executable(program: &[u8]) -> io::Result<File> {
    let mut directories = ["/var/tmp", "/tmp", "/dev/shm"].map(Path::new).into_iter();
    let directory = directories.find(|path| allows_exec(path)).ok_or_else(|| {
        io::Error::other("the agent's directory and the temporary directories are now mounted `noexec`; run again")
    })?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(program)?;
    file.as_file().set_permissions(Permissions::from_mode(0o700))?;
    // A file that is open for writing cannot be executed.
    File::open(file.path())
}

fn memory_file_with(bytes: &[u8]) -> io::Result<File> {
    let mut file = memory_file()?;
    file.write_all(bytes)?;
    file.rewind()?;
    Ok(file)
}

/// Writes an executable atomically, accessible only to this user. Fails unless the directory is
/// private to this user: if it was removed from `/tmp`, anyone could have recreated it.
fn install(path: &Path, program: &[u8]) -> io::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("."));
    let found = directory.symlink_metadata()?;
    if !found.is_dir()
        || found.uid() != rustix::process::geteuid().as_raw()
        || found.mode() & 0o077 != 0
    {
        return Err(io::Error::other(format!(
            "{} is not private to this user",
            directory.display()
        )));
    }
    // The agent's launch command removes files with this prefix that a killed process left behind.
    let mut new = tempfile::Builder::new().prefix(".new-").tempfile_in(directory)?;
    new.as_file_mut().write_all(program)?;
    new.as_file().set_permissions(Permissions::from_mode(0o700))?;
    Ok(new.into_temp_path().persist(path)?)
}

/// Deserialises the state that [`replace_process`] passed in the file descriptor with this number,
/// and closes it. Must be called before this process opens any file.
///
/// # Errors
/// `descriptor` is not an open file descriptor, or it does not contain the expected state.
pub fn read_inherited_state<T: DeserializeOwned>(descriptor: &str) -> io::Result<T> {
    let number = descriptor.parse::<RawFd>().ok().filter(|number| *number > 2);
    let number = number
        .ok_or_else(|| io::Error::other(format!("`{descriptor}` is not a file descriptor")))?;
    // SAFETY: the previous executable left the descriptor open for this one, which has not opened
    // anything yet, so it has no other owner.
    let mut file = unsafe { File::from_raw_fd(number) };
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    wire::frames::decode(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_kept_only_in_a_private_folder() {
        let directory = tempfile::tempdir().unwrap();
        let (path, link) = (directory.path().join("agent"), directory.path().join("link"));
        std::fs::set_permissions(&directory, Permissions::from_mode(0o777)).unwrap();
        assert!(install(&path, b"program").is_err() && !path.exists());
        std::fs::set_permissions(&directory, Permissions::from_mode(0o700)).unwrap();
        std::os::unix::fs::symlink(&directory, &link).unwrap();
        assert!(install(&link.join("agent"), b"program").is_err() && !path.exists());
        install(&path, b"program").unwrap();
        assert_eq!(
            (std::fs::read(&path).unwrap(), path.metadata().unwrap().mode() & 0o777),
            (b"program".to_vec(), 0o700)
        );
    }
}
