//! The reasons why a command cannot be observed.

use std::fmt;
use std::path::{Path, PathBuf};

/// Why a command was stopped, or was not started. It is displayed as a clause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hindrance {
    /// The system cannot enforce the sandbox, for this reason.
    Unavailable(String),
    /// The program could not be started.
    NotStarted,
    /// It tried to create, change or remove a path, or to change its attributes.
    Write(PathBuf),
    /// It tried to open a device, a FIFO, or a file that reading changes.
    SpecialFile(PathBuf),
    /// It tried to connect to a Unix socket.
    Connection(PathBuf),
    /// It ran a program that gains privileges outside the sandbox.
    Privileged(PathBuf),
    /// It tried another forbidden action, given as a verb phrase.
    Action(&'static str),
    /// It made a system call that is not known to be harmless.
    SystemCall(i64),
    /// It exceeded the limit that this noun names.
    Limit(&'static str),
    /// One of its processes crashed, was stopped or was killed, with this signal.
    Signal(i32),
    /// One of its processes outlived it.
    LeftProcess,
    /// The memory or state of one of its processes could not be read.
    Opaque,
}

impl Hindrance {
    /// Returns the path that the message names. The command chose it, so it may contain a secret.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::Write(path)
            | Self::SpecialFile(path)
            | Self::Connection(path)
            | Self::Privileged(path) => Some(path),
            _ => None,
        }
    }
}

impl fmt::Display for Hindrance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unavailable(why) => write!(f, "this host cannot enforce the sandbox: {why}"),
            Self::NotStarted => f.write_str("it could not be started"),
            Self::Write(path) => write!(f, "it tried to write {}", path.display()),
            Self::SpecialFile(path) => {
                write!(f, "it tried to open the special file {}", path.display())
            }
            Self::Connection(path) => write!(f, "it tried to connect to {}", path.display()),
            Self::Privileged(path) => write!(f, "it ran the privileged program {}", path.display()),
            Self::Action(action) => write!(f, "it tried to {action}"),
            Self::SystemCall(number) => write!(f, "it tried the forbidden system call {number}"),
            Self::Limit(limit) => write!(f, "it exceeded the {limit} limit"),
            Self::Signal(number) => write!(f, "one of its processes received signal {number}"),
            Self::LeftProcess => f.write_str("it left a process running"),
            Self::Opaque => f.write_str("one of its processes could not be inspected"),
        }
    }
}

impl std::error::Error for Hindrance {}
