//! Files, directories and links: observed, compared as a whole, written atomically.

pub mod attributes;
mod backup;
pub mod content;
mod converge;
pub mod edit;
pub mod encoding;
mod foresight;
mod perform;
pub mod remove;
mod symlink_safety;
mod syncing;
mod system;
mod view;

#[cfg(test)]
mod tests;

use super::Host;
use crate::large_content::LargeContent;
pub use crate::overlay::guesses::{Assumption, Guesses};
pub use attributes::flags::Flags;
pub use attributes::flags::names as attribute_names;
pub use content::fingerprint::Stamp;
use content::read_cache::Seen;
pub use content::wanted::shown_path;
use std::path::PathBuf;
pub use syncing::{sync_directories, sync_new_files};

/// Files of a host.
pub struct Files<'a> {
    host: &'a mut Host,
}

/// What is at a path, without following a final link.
#[derive(Debug, Clone, PartialEq)]
pub struct Stat {
    /// What it is.
    pub kind: FileKind,
    /// Permission bits with suid, sgid and sticky.
    pub mode: u32,
    /// Owner's id.
    pub uid: u32,
    /// Group's id.
    pub gid: u32,
    /// Bytes.
    pub size: u64,
    /// Inode number; 0 for what only the plan has made.
    pub inode: u64,
    /// Device number; 0 for what only the plan has made.
    pub device: u64,
    /// Device number of a device; 0 for all else.
    pub device_type: u64,
    /// Blocks of 512 bytes that it takes, and the size of block that suits reading and writing.
    pub blocks: (u64, u64),
    /// Hard links.
    pub links: u64,
    /// Seconds since 1970: access, modification, change.
    pub times: (f64, f64, f64),
    /// Target of a link.
    pub target: Option<PathBuf>,
}

/// What a path is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the words say it")]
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
    /// The word for it in messages, changes and results.
    pub fn word(self) -> &'static str {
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

/// What should be at a path. `None` leaves an attribute as it is (or the system's default for what is made).
#[derive(Debug, Clone, Default)]
pub struct Desired {
    /// What it should be; `None` leaves what is there and only sets attributes.
    pub entry: Option<Entry>,
    /// Owner: name or number.
    pub owner: Option<String>,
    /// Group: name or number.
    pub group: Option<String>,
    /// Permission: octal (`0644`, `"u=rw,g=r"`), as `Mode` reads it.
    pub mode: Option<Mode>,
    /// Attributes as `chattr` sets them; a link has none.
    pub flags: Option<Flags>,
    /// Whether attributes are those of a link's target (the default of most modules) or of the link.
    pub follow: bool,
    /// Modification and access time to set, seconds since 1970.
    pub times: (Option<f64>, Option<f64>),
    /// Hides `content` in the recorded change.
    pub secret: bool,
    /// Writes a file where it stands if no other can take its place.
    pub in_place: Option<bool>,
    /// It comes out of an archive: what a new file holds is told by its digest, not shown.
    pub packed: bool,
    /// It is one of very many: what it holds, so many bytes, is told by its digest, and is nothing that a plan has to have.
    pub brief: Option<u64>,
}

/// What should be at a path.
#[derive(Debug, Clone)]
pub enum Entry {
    /// A file with this content.
    File(Content),
    /// A directory; the parents it lacks are made with the same attributes.
    Directory,
    /// A symbolic link with this target.
    Link(PathBuf),
    /// A hard link to this file.
    Hard(PathBuf),
    /// Nothing; a directory goes with all it holds.
    Absent,
}

impl Entry {
    /// The kind of resource that it declares, and whether that is to be absent. A directory on the way to another is not told apart
    /// from one that was there; what a hard link leads to is not its own.
    fn declared(&self) -> Option<(&'static str, bool)> {
        match self {
            Entry::File(_) => Some(("file", false)),
            Entry::Directory => Some(("directory", false)),
            Entry::Link(_) => Some(("link", false)),
            Entry::Hard(_) => None,
            Entry::Absent => Some(("file", true)),
        }
    }
}

/// Content of a file: bytes at hand, or by hash, fetched only when the host's differs.
#[derive(Debug, Clone)]
pub enum Content {
    /// At hand.
    Bytes(LargeContent),
    /// By its digest in hex.
    Blob(String),
}

impl Content {
    /// These bytes, or this text.
    pub fn of(bytes: impl Into<LargeContent>) -> Content {
        Content::Bytes(bytes.into())
    }
}

/// Permissions as tasks write them: a number or symbolic changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mode {
    /// Exactly these bits.
    Bits(u32),
    /// `u+x,g-w,o=` and the like, applied to what is there.
    Symbolic(String),
}

impl Mode {
    /// Formats the mode as a task would write it: `0644`, or the symbolic text.
    pub fn shown(&self) -> String {
        match self {
            Mode::Bits(bits) => format!("{bits:04o}"),
            Mode::Symbolic(text) => text.clone(),
        }
    }
}

impl<'a> Files<'a> {
    pub(super) fn of(host: &'a mut Host) -> Files<'a> {
        Files { host }
    }
}
