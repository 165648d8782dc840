//! Checks the controller's memory, disk space and ports before machines start.

use crate::error::{io_error, output_of, system_error};
use formats::size::{SizeStyle, format_size};
use language::diagnostic::Result;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::Command;

pub(crate) fn check_memory(needed_bytes: u64) -> Result<()> {
    let available = available_memory_bytes();
    tracing::debug!(needed_bytes, ?available, "checking memory");
    let Some(available) = available.filter(|available| *available < needed_bytes) else {
        return Ok(());
    };
    let error = system_error("there is not enough memory for the machines").note(format!(
        "they need {}, and {} is available",
        format_size(needed_bytes, SizeStyle::Declared),
        format_size(available, SizeStyle::Declared)
    ));
    Err(Box::new(error.hint("lower `memory` or `count`, or stop other machines")))
}

/// Returns `None` if the system does not report the amount.
fn available_memory_bytes() -> Option<u64> {
    if cfg!(target_os = "macos") {
        // macOS compresses and swaps memory on demand, so its free memory is no useful limit.
        let total = output_of(Command::new("/usr/sbin/sysctl").args(["-n", "hw.memsize"])).ok()?;
        return total.trim().parse().ok();
    }
    let meminfo = std::fs::read_to_string("/proc/meminfo").ok()?;
    let value = meminfo.lines().find_map(|line| line.strip_prefix("MemAvailable:"))?;
    Some(value.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
}

pub(crate) fn check_disk(directory: &Path, needed_bytes: u64) -> Result<()> {
    let stats = rustix::fs::statvfs(directory)
        .map_err(std::io::Error::from)
        .map_err(io_error("inspect", directory))?;
    let available = stats.f_bavail.saturating_mul(stats.f_frsize);
    if available >= needed_bytes {
        return Ok(());
    }
    let error =
        system_error(format!("there is not enough disk space in `{}`", directory.display())).note(
            format!(
                "{} is needed, and {} is available",
                format_size(needed_bytes, SizeStyle::Declared),
                format_size(available, SizeStyle::Declared)
            ),
        );
    Err(Box::new(
        error
            .hint("free some space, or set `XDG_STATE_HOME` and `XDG_CACHE_HOME` to a larger disk"),
    ))
}

/// Fails unless a loopback port that a machine declares is free.
pub(crate) fn check_port(name: &str, port: u16) -> Result<()> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map(drop).map_err(|error| {
        let error = system_error(format!("port {port} is not available for machine `{name}`"))
            .note(error.to_string());
        Box::new(error.hint("choose another port in `ports` or `ssh_port`"))
    })
}

/// Returns a free loopback port for a machine's SSH, preferably the `previous` one. The `reserved`
/// ports are declared by machines that may not have started yet.
pub(crate) fn choose_ssh_port(name: &str, previous: Option<u16>, reserved: &[u16]) -> Result<u16> {
    let choose = || -> std::io::Result<u16> {
        let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        let mut listener = bind(previous.unwrap_or(0)).or_else(|_| bind(0))?;
        // While these are open, the system does not offer their ports again.
        let mut rejected = Vec::new();
        while reserved.contains(&listener.local_addr()?.port()) {
            rejected.push(std::mem::replace(&mut listener, bind(0)?));
        }
        Ok(listener.local_addr()?.port())
    };
    choose().map_err(|error| {
        let summary = format!("there is no free port for machine `{name}`");
        Box::new(system_error(summary).note(error.to_string()))
    })
}
