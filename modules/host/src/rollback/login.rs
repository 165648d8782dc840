//! The login by which `engine` came in.

use crate::accounts::parse_passwd;
use crate::state::run_lock::ancestors;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;

/// How `engine` came in.
pub(super) struct Login {
    pub user: String,
    pub home: String,
    pub shell: String,
    /// The port at which sshd took the connection.
    pub port: u16,
}

/// Returns the user and port of the SSH login that this agent runs under, found once from its ancestor processes; `None` if none of them is
/// an sshd.
pub(super) fn login() -> Option<&'static Login> {
    static LOGIN: OnceLock<Option<Login>> = OnceLock::new();
    let find = || {
        let around = ancestors(std::process::id());
        let is_sshd = |id: &&u32| fs::read_to_string(format!("/proc/{id}/comm")).is_ok_and(|name| name.starts_with("sshd"));
        // The one that serves a login runs as whoever logged in.
        let uid = fs::metadata(format!("/proc/{}", around.iter().find(is_sshd)?)).ok()?.uid();
        let user = parse_passwd(&fs::read_to_string("/etc/passwd").ok()?).into_iter().find(|user| user.uid == uid)?;
        let said = |id: &u32| {
            let environment = fs::read(format!("/proc/{id}/environ")).ok()?;
            let said = environment.split(|byte| *byte == 0).find_map(|variable| variable.strip_prefix(b"SSH_CONNECTION="))?;
            String::from_utf8_lossy(said).split(' ').nth(3)?.parse().ok()
        };
        Some(Login { user: user.name, home: user.home, shell: user.shell, port: around.iter().find_map(said).unwrap_or(22) })
    };
    LOGIN.get_or_init(find).as_ref()
}
