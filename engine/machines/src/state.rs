//! The machines that exist: one directory per inventory file, with one subdirectory per machine.

use crate::error::{io_error, system_error};
use crate::host_names::HostNames;
use crate::process;
use crate::spec::Spec;
use formats::digest;
use language::diagnostic::Result;
use serde::{Deserialize, Serialize};
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

pub(crate) const RECORD_VERSION: u32 = 1;
const RECORD_FILE: &str = "machine.json";
/// Holds a machine while it is being created or deleted, so that both steps are atomic.
const PARTIAL_DIRECTORY: &str = ".partial";
const NETWORK_DIRECTORY: &str = ".network";

/// The content of `machine.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) version: u32,
    pub(crate) name: String,
    /// The inventory file that declared the machine.
    pub(crate) inventory: String,
    pub(crate) spec: Spec,
    /// The loopback port that was last forwarded to the machine's SSH server.
    pub(crate) port: Option<u16>,
    /// True if the machine has accepted a login since it was last started.
    pub(crate) ready: bool,
    /// True if the machine has been connected to the private network since it was last started.
    pub(crate) connected: bool,
    /// The names in the guest's `/etc/hosts`. `None` for a machine of a release that wrote none.
    #[serde(default)]
    pub(crate) host_names: Option<HostNames>,
}

/// A machine that exists on disk.
#[derive(Debug, Clone)]
pub struct Instance {
    pub(crate) directory: PathBuf,
    pub(crate) record: Record,
}

impl Instance {
    /// Returns its host name.
    pub fn name(&self) -> &str {
        &self.record.name
    }

    /// Returns the path of the inventory file that declared it.
    pub fn inventory(&self) -> &Path {
        Path::new(&self.record.inventory)
    }

    /// Returns its address on the private network.
    pub fn private_ip(&self) -> Ipv4Addr {
        self.record.spec.private_ip
    }

    /// Returns the loopback port for SSH, which is valid only while the machine is running.
    pub fn ssh_port(&self) -> Option<u16> {
        self.record.port
    }

    /// Describes the forwarded ports other than SSH. The string is empty if there are none.
    pub fn describe_ports(&self) -> String {
        self.record.spec.describe_ports()
    }

    /// Returns true if its QEMU process is running.
    ///
    /// # Errors
    /// Fails if its directory cannot be read.
    pub fn is_running(&self) -> Result<bool> {
        process::is_running(&self.directory)
    }

    pub(crate) fn save(&self) -> Result<()> {
        let path = self.directory.join(RECORD_FILE);
        serde_json::to_vec_pretty(&self.record)
            .map_err(std::io::Error::from)
            .and_then(|json| language::files::write::write_private(&path, &json))
            .map_err(io_error("write", &path))
    }

    fn load(directory: PathBuf) -> Result<Instance> {
        let path = directory.join(RECORD_FILE);
        let json = fs::read(&path).map_err(io_error("read", &path))?;
        let unreadable_error = |why: String| {
            let error = system_error(format!("cannot read `{}`", path.display())).note(why);
            Box::new(
                error.hint("upgrade `engine`, or power the machine off and delete its directory"),
            )
        };
        let record: Record =
            serde_json::from_slice(&json).map_err(|error| unreadable_error(error.to_string()))?;
        if record.version > RECORD_VERSION {
            return Err(unreadable_error(format!(
                "it has the newer format version {}",
                record.version
            )));
        }
        Ok(Instance { directory, record })
    }
}

/// The state directory of one inventory file's machines. It exists only while they do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Store {
    pub(crate) directory: PathBuf,
}

impl Store {
    /// Returns the store for an inventory file's canonical path.
    pub(crate) fn of_inventory(inventory: &Path) -> Result<Store> {
        let id = digest::content_hash(inventory.as_os_str().as_encoded_bytes());
        Ok(Store { directory: root()?.join(&id[..16]) })
    }

    /// Returns the stores of all of this user's inventories.
    ///
    /// # Errors
    /// Fails if the state directory cannot be read.
    pub fn all() -> Result<Vec<Store>> {
        Ok(subdirectories(&root()?)?.into_iter().map(|directory| Store { directory }).collect())
    }

    /// Returns the existing machines, sorted by name.
    ///
    /// # Errors
    /// Fails if a machine's record cannot be read.
    pub fn instances(&self) -> Result<Vec<Instance>> {
        subdirectories(&self.directory)?.into_iter().map(Instance::load).collect()
    }

    pub(crate) fn network_directory(&self) -> PathBuf {
        self.directory.join(NETWORK_DIRECTORY)
    }

    /// Locks the store against other processes, and deletes what a killed process left behind.
    pub(crate) fn lock(&self) -> Result<Lock> {
        create_private_directory(&self.directory)?;
        let file = File::open(&self.directory).map_err(io_error("open", &self.directory))?;
        let busy_error = || {
            let error = system_error("another `engine` process is changing these machines");
            Box::new(error.hint("try again when it has finished"))
        };
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(busy_error()),
            Err(TryLockError::Error(error)) => {
                return Err(io_error("lock", &self.directory)(error));
            }
        }
        // The previous holder may have deleted the directory after it was opened here.
        let locked = file.metadata().map_err(io_error("lock", &self.directory))?;
        if !fs::metadata(&self.directory).is_ok_and(|current| current.ino() == locked.ino()) {
            return Err(busy_error());
        }
        let lock = Lock { directory: self.directory.clone(), _file: file };
        remove_directory(&self.directory.join(PARTIAL_DIRECTORY))?;
        Ok(lock)
    }
}

/// Exclusive access to a store.
pub(crate) struct Lock {
    directory: PathBuf,
    _file: File,
}

impl Lock {
    /// Creates a machine, whose other files `populate` writes into the directory that it receives.
    pub(crate) fn create(
        &self,
        record: Record,
        populate: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Instance> {
        let directory = self.directory.join(&record.name);
        let partial = Instance { directory: self.directory.join(PARTIAL_DIRECTORY), record };
        create_private_directory(&partial.directory)?;
        if let Err(error) = populate(&partial.directory).and_then(|()| partial.save()) {
            remove_directory(&partial.directory)?;
            return Err(error);
        }
        fs::rename(&partial.directory, &directory).map_err(io_error("create", &directory))?;
        Ok(Instance { directory, ..partial })
    }

    /// Deletes a machine that is not running.
    pub(crate) fn delete(&self, instance: &Instance) -> Result<()> {
        let partial = self.directory.join(PARTIAL_DIRECTORY);
        fs::rename(&instance.directory, &partial)
            .map_err(io_error("remove", &instance.directory))?;
        remove_directory(&partial)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // This fails, as intended, unless the last machine is gone.
        let _ = fs::remove_dir(&self.directory);
    }
}

/// Returns `engine/machines` in `$XDG_STATE_HOME`, or else in `~/.local/state`.
fn root() -> Result<PathBuf> {
    let variable =
        |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let base = variable("XDG_STATE_HOME")
        .or_else(|| variable("HOME").map(|home| home.join(".local/state")))
        .ok_or_else(|| {
            Box::new(
                system_error("there is no directory for virtual machines")
                    .hint("set `HOME` or `XDG_STATE_HOME`"),
            )
        })?;
    // `ssh` would expand or split a path with these characters, and they cannot all be escaped.
    let is_special = |c: char| c.is_control() || "\"\\$%".contains(c);
    if base.to_str().is_none_or(|text| text.contains(is_special)) {
        let error = system_error(format!("`ssh` cannot use files in `{}`", base.display()));
        return Err(Box::new(
            error.hint("set `XDG_STATE_HOME` to a path without `\"`, `\\`, `$` and `%`"),
        ));
    }
    Ok(base.join("engine/machines"))
}

/// Lists the subdirectories that are not hidden. A missing directory has none.
fn subdirectories(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(io_error("read", directory))?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let entry = entry.map_err(io_error("read", directory))?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") && entry.path().is_dir() {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

pub(crate) fn create_private_directory(path: &Path) -> Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(io_error("create", path))
}

/// Deletes a directory with its content, if it exists.
pub(crate) fn remove_directory(path: &Path) -> Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(io_error("remove", path)),
    }
}

pub(crate) fn write_private(path: &Path, text: &str) -> Result<()> {
    language::files::write::write_private(path, text.as_bytes()).map_err(io_error("write", path))
}
