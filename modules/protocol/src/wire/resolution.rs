//! What the names in a task stand for. A reviewer approves a change to a thing, not to whatever has
//! its name by the time of the apply.

use serde::{Deserialize, Serialize};

/// Something that a name stands for.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Subject {
    /// The machine's ID.
    MachineId,
    /// The machine's public SSH key.
    HostKey,
    /// The machine's own name, which distinguishes clones of one image.
    HostName,
    /// The way to a machine on which no agent has run.
    Address,
    /// Where this path leads.
    RealPath(String),
    /// The files in this directory, which the task removes.
    Files(String),
}

impl Subject {
    /// Returns the path, unless the subject is a part of the machine's identity.
    pub fn path(&self) -> Option<&str> {
        match self {
            Subject::RealPath(path) | Subject::Files(path) => Some(path),
            _ => None,
        }
    }
}

/// What was found for a [`Subject`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resolution {
    /// An ID, a real path or a digest of file names. It is empty for a path without links.
    pub value: String,
    /// Set for [`Subject::Files`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<FileSummary>,
}

/// Enough about a directory's files to distinguish a gain from a loss, without storing their names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileSummary {
    /// The number of files.
    pub count: u64,
    /// The latest ctime of a file, in nanoseconds since the Unix epoch.
    pub last_change: i64,
}

impl Resolution {
    /// Creates the resolution of anything but a directory's files.
    pub fn new(value: impl Into<String>) -> Resolution {
        Resolution { value: value.into(), files: None }
    }

    /// Returns true if a review of `reviewed` covers this. A directory may have lost files.
    pub fn is_covered_by(&self, reviewed: &Resolution) -> bool {
        self.value == reviewed.value
            || self.files.zip(reviewed.files).is_some_and(|(now, then)| {
                now.count < then.count && now.last_change <= then.last_change
            })
    }
}
