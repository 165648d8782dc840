//! Sandboxes that the kernel enforces, with Landlock and seccomp.
//!
//! - [`confine`] restricts the calling thread, for `engine diff`.
//! - [`observe`] runs a command that may only read, and records what it reads, for plans.

mod hindrance;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod linux;

pub use hindrance::Hindrance;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub use linux::{confine::confine, supervisor::observe};
#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
pub use unsupported::{confine, observe};

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

/// Stands in [`Observation::reads`] for the answers of systemd.
pub const SYSTEMD_STATE: &str = "/run/systemd/units";
/// Stands in [`Observation::reads`] for the kernel's interfaces, addresses and routes.
pub const NETWORK_STATE: &str = "/sys/class/net";
/// Stands in [`Observation::reads`] for the kernel's firewall rules.
pub const FIREWALL_STATE: &str = "/sys/module/nf_tables";

/// How a command is observed.
#[derive(Debug, Clone)]
pub struct Options {
    /// The data for stdin. Without it, stdin is `/dev/null`.
    pub stdin: Option<Vec<u8>>,
    /// The resolved path of the only directory in which the command may write.
    pub scratch: Option<PathBuf>,
    /// How far the command's wall clock is set ahead.
    pub clock_offset: Duration,
    /// The limit for the command's run time.
    pub timeout: Duration,
    /// The limit for each of stdout and stderr.
    pub max_output_bytes: usize,
    /// The limit for the resident memory of all its processes and its scratch files together.
    pub max_memory_bytes: u64,
    /// The limit for the number of its processes and threads at any time.
    pub max_processes: usize,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            stdin: None,
            scratch: None,
            clock_offset: Duration::ZERO,
            timeout: Duration::from_secs(10),
            max_output_bytes: 4 << 20,
            max_memory_bytes: 512 << 20,
            max_processes: 128,
        }
    }
}

/// What a command read at a path. Later variants include the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// Whether the path exists, its attributes, or a link's target.
    Metadata,
    /// A file's content.
    Content,
    /// A directory's entries, or attributes that change with them.
    Entries,
}

/// The result of a command that ran to its end without being hindered.
#[derive(Debug, Clone, Default)]
pub struct Observation {
    /// The exit code, or 128 plus the signal number if a signal ended the command.
    pub code: i32,
    /// The captured stdout.
    pub stdout: Vec<u8>,
    /// The captured stderr.
    pub stderr: Vec<u8>,
    /// The resolved paths that it read or found missing, and the links that led to them. Its own
    /// processes appear as `/proc/self`.
    pub reads: BTreeMap<PathBuf, Access>,
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
mod unsupported {
    use super::{Hindrance, Observation, Options};

    const REQUIREMENT: &str = "it needs Linux on x86-64 or ARM64";

    /// Fails, because this platform has no sandbox.
    pub fn confine(_readable: &[std::path::PathBuf]) -> std::io::Result<()> {
        Err(std::io::Error::other(REQUIREMENT))
    }

    /// Fails without running the command, because this platform has no sandbox.
    pub fn observe(_: std::process::Command, _: &Options) -> Result<Observation, Hindrance> {
        Err(Hindrance::Unavailable(REQUIREMENT.into()))
    }
}
