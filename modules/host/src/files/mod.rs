//! Inspects files, directories and links, compares them with their desired state, and writes them
//! atomically.

pub mod attributes;
mod backup;
pub mod content;
mod converge;
pub mod edit;
pub mod encoding;
pub mod glob;
pub(crate) mod metadata;
mod perform;
mod prediction;
pub(crate) mod private_text;
pub mod remove;
pub(crate) mod symlink_safety;
mod syncing;
pub(crate) mod system;
mod traversal;
mod view;

#[cfg(test)]
mod tests;

use super::Host;
use crate::large_content::LargeContent;
pub use crate::overlay::assumptions::Assumption;
pub(crate) use crate::overlay::assumptions::AssumptionLog;
pub use attributes::flags::{ChattrFlags, letters_to_names as attribute_names};
pub use content::desired::display_path;
use content::read_cache::ReadCache;
pub use content::stamp::FileStamp;
pub use metadata::context::SecurityContext;
pub use metadata::{Creation, DesiredMetadata};
pub use private_text::TextSource;
use std::path::PathBuf;
pub use syncing::{sync_directories, sync_new_files};
pub(crate) use system::open as open_for_reading;
pub use system::{read_with_size, umask};
pub(crate) use traversal::HashedContent;

/// Provides access to a host's files.
pub struct Files<'a> {
    host: &'a mut Host,
}

/// A path's metadata, without following a final symlink.
#[derive(Debug, Clone, PartialEq)]
pub struct Stat {
    /// The file type.
    pub kind: FileKind,
    /// The permission bits, including setuid, setgid and sticky.
    pub mode: u32,
    /// The owner's UID.
    pub uid: u32,
    /// The group's GID.
    pub gid: u32,
    /// The size in bytes.
    pub size: u64,
    /// The inode number, or 0 for an entry that exists only in the plan.
    pub inode: u64,
    /// The number of the containing device, or 0 for an entry that exists only in the plan.
    pub device: u64,
    /// The device number of a device file, or 0 for any other type.
    pub device_type: u64,
    /// The number of allocated 512-byte blocks, and the preferred I/O block size.
    pub blocks: (u64, u64),
    /// The number of hard links.
    pub links: u64,
    /// The access, modification and change times, in seconds since 1970.
    pub times: (f64, f64, f64),
    /// The target of a symlink.
    pub target: Option<PathBuf>,
}

/// A file type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum FileKind {
    File,
    Directory,
    Link,
    CharDevice,
    BlockDevice,
    Fifo,
    Socket,
}

impl FileKind {
    /// Returns the name used in messages, changes and results.
    pub fn as_str(self) -> &'static str {
        match self {
            FileKind::File => "file",
            FileKind::Directory => "directory",
            FileKind::Link => "link",
            FileKind::CharDevice => "character device",
            FileKind::BlockDevice => "block device",
            FileKind::Fifo => "named pipe",
            FileKind::Socket => "socket",
        }
    }
}

/// The desired state of a path. An attribute that is `None` is left unchanged, or gets the system
/// default on a new entry.
#[derive(Debug, Clone, Default)]
pub struct DesiredPath {
    /// The desired type and content. `None` keeps the existing entry and only sets its attributes.
    pub entry: Option<Entry>,
    /// The owner, by name or UID.
    pub owner: Option<String>,
    /// The group, by name or GID.
    pub group: Option<String>,
    /// The permissions, octal (`0644`) or symbolic (`u=rw,g=r`).
    pub mode: Option<Mode>,
    /// The `chattr` attributes. Symlinks have none.
    pub flags: Option<ChattrFlags>,
    /// If true, attributes apply to a symlink's target instead of the link itself. Most modules
    /// default to true.
    pub follow: bool,
    /// The access and modification times to set, in seconds since 1970.
    pub times: (Option<f64>, Option<f64>),
    /// If true, hides the content in the recorded change.
    pub secret: bool,
    /// If true, writes the file in place when it cannot be replaced atomically.
    pub in_place: Option<bool>,
    /// If true, the file comes from an archive, and a new file's content is shown as a digest.
    pub packed: bool,
    /// The content size in bytes, set if the file is one of very many. Its content is then shown as
    /// a digest, and a plan need not fetch it.
    pub brief: Option<u64>,
}

/// The desired type and content of a path.
#[derive(Debug, Clone)]
pub enum Entry {
    /// A file with this content.
    File(Content),
    /// A directory. Missing parents are created with the same attributes.
    Directory,
    /// A symbolic link with this target.
    Link(PathBuf),
    /// A hard link to this file.
    Hard(PathBuf),
    /// The path does not exist. A directory is removed recursively.
    Absent,
}

impl Entry {
    /// Returns the resource kind that this entry declares, and whether the resource is to be
    /// absent. Parent directories are not declared, since they are treated like existing ones.
    /// Neither is a hard link, which does not own its content.
    fn declared_resource(&self) -> Option<(&'static str, bool)> {
        match self {
            Entry::File(_) => Some(("file", false)),
            Entry::Directory => Some(("directory", false)),
            Entry::Link(_) => Some(("link", false)),
            Entry::Hard(_) => None,
            Entry::Absent => Some(("file", true)),
        }
    }
}

/// The content of a file: either the bytes, or a hash by which they are fetched only if the host's
/// file differs.
#[derive(Debug, Clone)]
pub enum Content {
    /// The content itself.
    Bytes(LargeContent),
    /// The hex digest of the content.
    Blob(String),
}

impl Content {
    /// Creates content from bytes or text.
    pub fn of(bytes: impl Into<LargeContent>) -> Content {
        Content::Bytes(bytes.into())
    }
}

/// A file mode as written in a task: numeric or symbolic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mode {
    /// Exactly these bits.
    Bits(u32),
    /// A number such as `660`, whose digits are meant as octal but which YAML reads as decimal.
    Decimal {
        /// The bits that the digits mean.
        meant: u32,
        /// The bits that Ansible sets. A path that already has them keeps them.
        number: u32,
    },
    /// A symbolic mode such as `u+x,g-w,o=`, applied to the existing permissions.
    Symbolic(String),
}

impl Mode {
    /// Formats the mode as a task would write it: `0644`, or the symbolic text.
    pub fn to_text(&self) -> String {
        match self {
            Mode::Bits(bits) | Mode::Decimal { meant: bits, .. } => format!("{bits:04o}"),
            Mode::Symbolic(text) => text.clone(),
        }
    }
}

impl<'a> Files<'a> {
    pub(super) fn of(host: &'a mut Host) -> Files<'a> {
        Files { host }
    }
}
