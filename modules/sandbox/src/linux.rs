//! The sandboxes on Linux.
//!
//! Three mechanisms confine an observed command:
//!
//! 1. A seccomp filter lets the harmless system calls pass (`syscalls`), and stops the process for
//!    its tracer at any other.
//! 2. The tracer (`tracer`) decides on that call (`policy`), and kills all processes at the first
//!    forbidden one. It uses ptrace, because a signal can interrupt a call that waits for a seccomp
//!    notification, which would change the command's behaviour.
//! 3. Landlock (`rules`) refuses writes and devices. Another thread could replace a path after the
//!    tracer has read it, so the tracer lets a call with a path continue only if the call cannot
//!    write or Landlock checks it too.

pub(crate) mod confine;
mod paths;
mod policy;
mod queries;
mod rules;
pub(crate) mod supervisor;
mod syscalls;
#[cfg(test)]
mod tests;
mod tracee;
mod tracer;

use libc::c_long;
use std::io;

/// Converts the result of a C function that sets `errno`.
fn check(result: impl Into<c_long>) -> io::Result<c_long> {
    let result = result.into();
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}
