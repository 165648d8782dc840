//! A systemd scope of its own for an agent, and so for all that it starts from then on: what is to come to its end is not ended with the
//! login session or the service that the agent was started in.
//!
//! systemd ends all processes of a session when its user logs out, where logind has `KillUserProcesses=yes`, and all of a service when that
//! is stopped: a package manager as well, whatever session of the kernel it is in.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Whether this process only works for others, so that nobody takes it for a part of a session or a service.
static IS_AGENT: AtomicBool = AtomicBool::new(false);
/// How long systemd has to make the scope.
const PATIENCE: Duration = Duration::from_secs(5);

/// Marks this process as an agent, which lets `enter` move it into a systemd scope of its own.
pub fn allow() {
    IS_AGENT.store(true, Ordering::Relaxed);
}

/// Goes into a scope of its own, once. Without systemd or root there is none, and all goes on as it is.
pub(crate) fn enter() {
    static ENTERED: OnceLock<()> = OnceLock::new();
    let has_systemd = || rustix::process::geteuid().is_root() && Path::new("/run/systemd/system").is_dir();
    if IS_AGENT.load(Ordering::Relaxed) && has_systemd() {
        ENTERED.get_or_init(ask);
    }
}

/// Returns true if this process's cgroup path contains `scope`.
fn is_in(scope: &str) -> bool {
    std::fs::read_to_string("/proc/self/cgroup").is_ok_and(|groups| groups.contains(scope))
}

/// Asks systemd to move this process into a new transient scope (org.freedesktop.systemd1(5)) and waits until it has, unless it is in an
/// agent's scope already.
fn ask() {
    if is_in("/engine-") {
        // It began in that of another agent.
        return;
    }
    let id = std::process::id();
    let name = format!("engine-{id}-{}.scope", crate::state_files::run_lock::began(id).unwrap_or_default());
    let manager = ["org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager", "StartTransientUnit"];
    let id = id.to_string();
    let properties = ["2", "Description", "s", "What engine does on this host", "PIDs", "au", "1", &id];
    let mut command = Command::new("busctl");
    command.arg("call").args(manager).args(["ssa(sv)a(sa(sv))", &name, "fail"]).args(properties).arg("0");
    let asked = command.current_dir("/").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    let (is_asked, began) = (asked.is_ok_and(|status| status.success()), Instant::now());
    // The answer comes before it is done.
    while is_asked && !is_in(&name) && began.elapsed() < PATIENCE {
        std::thread::sleep(Duration::from_millis(1));
    }
}
