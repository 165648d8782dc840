//! The SSH login or message bus that the controller used.

use crate::accounts::parse_passwd;
use crate::state_files::run_lock::ancestors;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;

/// The user and port of the controller's login.
pub(super) struct Login {
    pub user: String,
    pub home: String,
    pub shell: String,
    /// The port on which sshd accepted the connection.
    pub port: u16,
}

/// Returns the user and port of the SSH login that this agent runs under, found once from its
/// ancestor processes; `None` if none of them is an sshd.
pub(super) fn login() -> Option<&'static Login> {
    static LOGIN: OnceLock<Option<Login>> = OnceLock::new();
    let find = || {
        let ancestor_ids = ancestors(std::process::id());
        let is_sshd = |id: &&u32| {
            fs::read_to_string(format!("/proc/{id}/comm"))
                .is_ok_and(|name| name.starts_with("sshd"))
        };
        // The sshd process that serves a login runs as the logged-in user.
        let uid = fs::metadata(format!("/proc/{}", ancestor_ids.iter().find(is_sshd)?)).ok()?.uid();
        let user = parse_passwd(&fs::read_to_string("/etc/passwd").ok()?)
            .into_iter()
            .find(|user| user.uid == uid)?;
        let port = ssh_connection().map_or(22, |connection| connection.server_port);
        Some(Login { user: user.name, home: user.home, shell: user.shell, port })
    };
    LOGIN.get_or_init(find).as_ref()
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
        let value = variable_of(id, "SSH_CONNECTION=")?;
        let [_, client_port, _, server_port] = value.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(SshConnection {
            client_port: client_port.parse().ok()?,
            server_port: server_port.parse().ok()?,
        })
    };
    let own_pid = std::process::id();
    *CONNECTION
        .get_or_init(|| std::iter::once(own_pid).chain(ancestors(own_pid)).find_map(connection_of))
}

/// Returns the ID of the process that connects this host to a message bus, if this agent runs
/// under it.
pub(super) fn bus_agent() -> Option<u32> {
    let own_pid = std::process::id();
    let mut processes = std::iter::once(own_pid).chain(ancestors(own_pid));
    processes.find_map(|id| variable_of(id, "ENGINE_BUS_AGENT=")?.parse().ok())
}

/// Returns the value that follows `prefix` in the environment that a process was started with.
fn variable_of(process: u32, prefix: &str) -> Option<String> {
    let environment = fs::read(format!("/proc/{process}/environ")).ok()?;
    let value = environment
        .split(|byte| *byte == 0)
        .find_map(|variable| variable.strip_prefix(prefix.as_bytes()))?;
    String::from_utf8(value.to_vec()).ok()
}
