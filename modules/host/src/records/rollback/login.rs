//! The SSH login or message bus that the controller used.

use crate::state_files::run_lock::ancestor_pids;
use protocol::name_service::{self, Key};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;

/// The user and port of the controller's login.
pub(super) struct Login {
    pub user: String,
    pub home: String,
    pub shell: String,
    /// The port on which sshd accepted the connection; `None` on an outbound-only host.
    pub ssh_port: Option<u16>,
    /// True if the login also depends on the name service.
    pub is_directory_user: bool,
}

/// Returns the login that this agent runs under; `None` if the controller uses neither SSH nor a
/// message bus, or if the account is unknown.
pub(super) fn controller_login() -> Option<&'static Login> {
    find_login()?.as_ref().ok()
}

/// Returns the name or UID of the login if the name service has no such account.
pub(super) fn unidentified_login() -> Option<&'static String> {
    find_login()?.as_ref().err()
}

pub(super) fn has_directory_login() -> bool {
    controller_login().is_some_and(|login| login.is_directory_user)
}

/// Returns the port on which the controller has connected, or else the usual one.
pub(in crate::records) fn ssh_port() -> u16 {
    ssh_connection().map_or(22, |connection| connection.server_port)
}

/// Finds the login once, from the ancestor processes.
fn find_login() -> Option<&'static Result<Login, String>> {
    static LOGIN: OnceLock<Option<Result<Login, String>>> = OnceLock::new();
    let find = || {
        let (user, ssh_port) = if let Some(name) = inherited_env_var("ENGINE_BUS_USER=") {
            (name_service::user(Key::Name(&name)).ok_or(name), None)
        } else {
            let uid = ssh_login_uid()?;

            (name_service::user(Key::Id(uid)).ok_or_else(|| uid.to_string()), Some(ssh_port()))
        };
        Some(user.map(|user| Login {
            is_directory_user: name_service::local_user(Key::Name(&user.name)).is_none(),
            user: user.name,
            home: user.home,
            shell: user.shell,
            ssh_port,
        }))
    };
    LOGIN.get_or_init(find).as_ref()
}

/// Returns the user ID of the nearest sshd among this process's ancestors. The sshd process that
/// serves a login runs as the logged-in user.
fn ssh_login_uid() -> Option<u32> {
    let is_sshd = |id: &u32| {
        fs::read_to_string(format!("/proc/{id}/comm")).is_ok_and(|name| name.starts_with("sshd"))
    };
    let sshd = ancestor_pids(std::process::id()).into_iter().find(is_sshd)?;
    Some(fs::metadata(format!("/proc/{sshd}")).ok()?.uid())
}

/// The TCP ports of the SSH connection that this agent runs under.
#[derive(Clone, Copy)]
pub(super) struct SshConnection {
    pub client_port: u16,
    pub server_port: u16,
}

/// Reads `SSH_CONNECTION` from this process or, since `sudo` removes it, from an ancestor. The
/// result is cached, because the ancestors exit when the connection closes.
pub(super) fn ssh_connection() -> Option<SshConnection> {
    static CONNECTION: OnceLock<Option<SshConnection>> = OnceLock::new();
    let connection_of = |id: u32| {
        let value = process_env_var(id, "SSH_CONNECTION=")?;
        let [_, client_port, _, server_port] = value.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(SshConnection {
            client_port: client_port.parse().ok()?,
            server_port: server_port.parse().ok()?,
        })
    };
    let own_pid = std::process::id();
    *CONNECTION.get_or_init(|| {
        std::iter::once(own_pid).chain(ancestor_pids(own_pid)).find_map(connection_of)
    })
}

/// Returns the ID of the process that connects this host to a message bus, if this agent runs
/// under it.
pub(super) fn bus_agent_pid() -> Option<u32> {
    inherited_env_var("ENGINE_BUS_AGENT=")?.parse().ok()
}

/// Like `process_env_var`, for this process or, since `sudo` removes variables, the nearest
/// ancestor that has it.
fn inherited_env_var(prefix: &str) -> Option<String> {
    let own_pid = std::process::id();
    std::iter::once(own_pid)
        .chain(ancestor_pids(own_pid))
        .find_map(|id| process_env_var(id, prefix))
}

/// Returns the value that follows `prefix` in the environment that a process was started with.
fn process_env_var(process: u32, prefix: &str) -> Option<String> {
    let environment = fs::read(format!("/proc/{process}/environ")).ok()?;
    let value = environment
        .split(|byte| *byte == 0)
        .find_map(|variable| variable.strip_prefix(prefix.as_bytes()))?;
    String::from_utf8(value.to_vec()).ok()
}
