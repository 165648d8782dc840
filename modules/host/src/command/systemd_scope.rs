//! Moves the agent, and so every process that it starts afterwards, into its own systemd scope.
//! Uninterruptible programs then survive the login session or service that started the agent.
//!
//! systemd kills all processes of a session at logout if logind has `KillUserProcesses=yes`, and
//! all processes of a service when it stops. That includes a package manager, even in a separate
//! POSIX session.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// True if this process is an agent, which nothing expects to remain part of its session or
/// service.
static IS_AGENT: AtomicBool = AtomicBool::new(false);
/// How long to wait for systemd to create the scope.
const SCOPE_TIMEOUT: Duration = Duration::from_secs(5);

/// Marks this process as an agent, which lets `enter` move it into a systemd scope of its own.
pub fn mark_as_agent() {
    IS_AGENT.store(true, Ordering::Relaxed);
}

/// Moves the agent into its own scope, once. Does nothing without systemd or root privileges.
pub(crate) fn enter() {
    static ENTERED: OnceLock<()> = OnceLock::new();
    let has_systemd =
        || rustix::process::geteuid().is_root() && Path::new("/run/systemd/system").is_dir();
    if IS_AGENT.load(Ordering::Relaxed) && has_systemd() {
        ENTERED.get_or_init(request_scope);
    }
}

/// Returns true if this process's cgroup path contains `scope`.
fn is_in_scope(scope: &str) -> bool {
    std::fs::read_to_string("/proc/self/cgroup").is_ok_and(|groups| groups.contains(scope))
}

/// Asks systemd to move this process into a new transient scope (org.freedesktop.systemd1(5)) and
/// waits for the move. Does nothing if the process is already in an agent's scope.
fn request_scope() {
    if is_in_scope("/engine-") {
        // This process was started in another agent's scope.
        return;
    }
    let id = std::process::id();
    let name = format!(
        "engine-{id}-{}.scope",
        crate::state_files::run_lock::process_start_time(id).unwrap_or_default()
    );
    let manager = [
        "org.freedesktop.systemd1",
        "/org/freedesktop/systemd1",
        "org.freedesktop.systemd1.Manager",
        "StartTransientUnit",
    ];
    let id = id.to_string();
    let properties =
        ["2", "Description", "s", "engine agent and its tasks", "PIDs", "au", "1", &id];
    let mut command = Command::new("busctl");
    command
        .arg("call")
        .args(manager)
        .args(["ssa(sv)a(sa(sv))", &name, "fail"])
        .args(properties)
        .arg("0");
    let exit_status = command
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    let (is_requested, started_at) =
        (exit_status.is_ok_and(|status| status.success()), Instant::now());
    // systemd replies before the move is complete.
    while is_requested && !is_in_scope(&name) && started_at.elapsed() < SCOPE_TIMEOUT {
        std::thread::sleep(Duration::from_millis(1));
    }
}
