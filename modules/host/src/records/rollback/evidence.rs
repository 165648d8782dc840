//! Evidence of a lockout that a host can gather without the controller.
//!
//! Losing the controller is not evidence: it may have been killed or suspended, and rolling back
//! then would restore revoked access. Each kind of evidence justifies undoing only the changes that
//! can cause it. Keys, accounts and sudo rules cause neither, so they are rolled back only when the
//! controller reports that a login was refused.

use super::login::{SshConnection, bus_agent_pid, ssh_connection};
use super::login_changes::{
    is_network_path, is_network_unit, is_ssh_server_path, is_ssh_server_unit,
};
use super::login_state::is_listening;
use super::restore_commands::{RollbackPhase, RollbackStep};
use protocol::kind::Kind;
use std::io::Write;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// How long the peer has to acknowledge a probe, and how long sshd has to finish a restart.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A lockout that the host can detect by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lockout {
    /// Packets of the connection to the controller or the message bus no longer get through.
    ConnectionCut,
    /// No SSH server is listening.
    SshServerDown,
}

impl Lockout {
    pub(super) const ALL: [Lockout; 2] = [Lockout::ConnectionCut, Lockout::SshServerDown];

    /// Returns the id of the partial rollback for this lockout, given the id of the run's full
    /// rollback.
    pub(super) fn rollback_id(self, id: &str) -> String {
        match self {
            Lockout::ConnectionCut => format!("{id} network"),
            Lockout::SshServerDown => format!("{id} sshd"),
        }
    }

    /// Returns true if the change that `step` undoes can cause this lockout.
    pub(super) fn may_be_caused_by(self, step: &RollbackStep) -> bool {
        let (kind, name) = (step.resource.kind(), step.resource.name.as_str());
        match (self, step.phase) {
            (Lockout::ConnectionCut, RollbackPhase::Firewall) => true,
            (Lockout::ConnectionCut, RollbackPhase::Path) => is_network_path(name),
            (Lockout::ConnectionCut, RollbackPhase::Service) => is_network_unit(name),
            (Lockout::ConnectionCut, RollbackPhase::System) => kind == Kind::Parameter,
            (Lockout::SshServerDown, RollbackPhase::Path) => is_ssh_server_path(name),
            (Lockout::SshServerDown, RollbackPhase::Service) => is_ssh_server_unit(name),
            (Lockout::SshServerDown, RollbackPhase::System | RollbackPhase::Firewall) => false,
        }
    }
}

/// The state of a TCP connection's outgoing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DeliveryState {
    Acknowledged,
    /// Recently sent, or waiting for a peer that responds but does not read.
    Pending,
    /// The kernel has retried without a response.
    Stalled,
}

/// Sends a byte over the SSH connection and returns true if the peer does not respond within
/// `GRACE_PERIOD`. The kernel of a controller that is only suspended or killed still responds.
/// Returns `None` if the kernel does not list the connection.
pub(super) fn is_connection_cut() -> Option<bool> {
    if let Some(process) = bus_agent_pid() {
        // Its keepalives serve as probes.
        return is_delivery_stalled(|table| {
            delivery_state_by_inodes(table, &socket_inodes(process))
        });
    }
    let connection = ssh_connection()?;
    // sshd forwards standard error, where the controller ignores empty lines. If that is closed,
    // the session has ended anyway.
    let _ = std::io::stderr().write_all(b"\n");
    is_delivery_stalled(|table| {
        delivery_state_by_ports(table, connection.server_port, connection.client_port)
    })
}

/// Watches a connection for `GRACE_PERIOD`, and returns true if its data stays unacknowledged.
/// `find` looks the connection up in the kernel's table.
fn is_delivery_stalled(find: impl Fn(&str) -> Option<DeliveryState>) -> Option<bool> {
    let (start, mut has_stalled) = (Instant::now(), false);
    while start.elapsed() < GRACE_PERIOD {
        std::thread::sleep(POLL_INTERVAL);
        // A kernel without IPv6 lacks the second table.
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"]
            .map(|table| std::fs::read_to_string(table).unwrap_or_default());
        match find(&tables.concat())? {
            DeliveryState::Acknowledged => return Some(false),
            // Any incoming packet resets the kernel's count of probes, so a stalled connection may
            // look pending at times.
            delivery => has_stalled |= delivery == DeliveryState::Stalled,
        }
    }
    Some(has_stalled)
}

/// Returns shell commands that exit unless the connection is cut, for a session that is ending.
/// sshd forwards no probe then, but it sends the exit status once this process is gone. The
/// commands check that those packets stay unacknowledged, like `delivery_state_by_ports`.
pub(super) fn connection_cut_check_script() -> Option<String> {
    let SshConnection { client_port, server_port } = ssh_connection()?;
    let (hex, nonzero) = ("[0-9A-F]*", "0*[1-9A-F]");
    let stalled = format!(
        ":{server_port:04X} {hex}:{client_port:04X} .. {nonzero}{hex}:{hex} (04:|..:{hex} {nonzero})"
    );
    let (agent, seconds) = (std::process::id(), GRACE_PERIOD.as_secs());
    Some(format!(
        "while [ -e /proc/{agent} ]; do sleep 1; done; sleep 1; {}",
        format!("sleep 1; grep -qsE '{stalled}' /proc/net/tcp /proc/net/tcp6 || exit 0; ")
            .repeat(seconds as usize)
    ))
}

/// Looks a connection up in the format of `/proc/net/tcp` (proc_net(5)).
fn delivery_state_by_ports(
    table: &str,
    local_port: u16,
    remote_port: u16,
) -> Option<DeliveryState> {
    let (local, remote) = (format!(":{local_port:04X}"), format!(":{remote_port:04X}"));
    best_delivery_state(table, |from, to, _| from.ends_with(&local) && to.ends_with(&remote))
}

/// Looks up the connection to the message bus, given the inodes of the sockets of the process that
/// holds it.
fn delivery_state_by_inodes(table: &str, inodes: &[String]) -> Option<DeliveryState> {
    best_delivery_state(table, |_, _, inode| {
        inodes.iter().any(|socket_inode| socket_inode == inode)
    })
}

/// Returns the inodes of a process's sockets; none if it has exited.
fn socket_inodes(process: u32) -> Vec<String> {
    let descriptors = std::fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten();
    let inode = |descriptor: std::fs::DirEntry| {
        let target = std::fs::read_link(descriptor.path()).ok()?;
        Some(target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.to_owned())
    };
    descriptors.flatten().filter_map(inode).collect()
}

/// Returns the best state among the connections that `is_wanted` selects by their local address,
/// remote address and inode.
fn best_delivery_state(
    table: &str,
    is_wanted: impl Fn(&str, &str, &str) -> bool,
) -> Option<DeliveryState> {
    let is_zero = |number: &str| number.bytes().all(|digit| digit == b'0');
    let parse_line = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, from, to, _, queues, _, retransmits, _, probes, inode, ..]
            if is_wanted(from, to, inode) =>
        {
            // Packets that the host's own firewall drops are counted as unanswered probes, not as
            // retransmits.
            let unacknowledged = if is_zero(retransmits) && is_zero(probes) {
                DeliveryState::Pending
            } else {
                DeliveryState::Stalled
            };
            Some(if is_zero(queues.split(':').next()?) {
                DeliveryState::Acknowledged
            } else {
                unacknowledged
            })
        }
        _ => None,
    };
    table.lines().filter_map(parse_line).min()
}

/// Returns true if nothing listens on the port of this connection, or on any port that sshd is
/// configured for, for `GRACE_PERIOD`. A host that is shutting down does not count.
pub(super) fn is_ssh_server_down() -> bool {
    let Some(connection) =
        ssh_connection().filter(|connection| !is_listening(connection.server_port))
    else {
        return false;
    };
    let configuration = stdout_of("PATH=$PATH:/usr/sbin:/sbin; sshd -T");
    let configured =
        configuration.lines().filter_map(|line| line.strip_prefix("port ")?.parse().ok());
    let ports: Vec<u16> = configured.chain([connection.server_port]).collect();
    let start = Instant::now();
    while start.elapsed() < GRACE_PERIOD {
        if ports.iter().any(|port| is_listening(*port))
            || stdout_of("systemctl is-system-running").trim() == "stopping"
        {
            return false;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    true
}

/// Returns what a shell command prints; nothing if it cannot run.
fn stdout_of(command: &str) -> String {
    let output = Command::new("/bin/sh").args(["-c", command]).stdin(Stdio::null()).output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unacknowledged_data_counts_as_stalled() {
        for (columns, expected) in [
            ("00000000:00000000 02:000AFB3A 00000000 0 0", DeliveryState::Acknowledged),
            // Just sent, and a receiver that acknowledges probes but does not read.
            ("00000024:00000000 01:00000014 00000000 0 0", DeliveryState::Pending),
            ("0001F000:00000000 04:00000120 00000000 0 0", DeliveryState::Pending),
            ("00000024:00000000 01:00000290 00000005 0 0", DeliveryState::Stalled),
            ("00000024:00000000 04:00000290 00000000 0 1", DeliveryState::Stalled),
        ] {
            let table = format!(
                "sl local_address rem_address st\n1: 0B00630A:0016 0100630A:C350 01 {columns} 4711 4"
            );
            assert_eq!(delivery_state_by_ports(&table, 22, 50_000), Some(expected), "{columns}");
            assert_eq!(delivery_state_by_ports(&table, 22, 50_001), None);
            assert_eq!(
                delivery_state_by_inodes(&table, &["4711".into()]),
                Some(expected),
                "{columns}"
            );
            assert_eq!(delivery_state_by_inodes(&table, &["4712".into()]), None);
        }
    }

    #[test]
    fn credentials_are_never_rolled_back_without_the_controller() {
        use Lockout::{ConnectionCut, SshServerDown};
        use protocol::model::resource::ResourceId;
        for (phase, what, expected) in [
            (RollbackPhase::Path, "file /root/.ssh/authorized_keys", &[][..]),
            (RollbackPhase::Path, "file /etc/ssh/authorized_keys/bob", &[]),
            (RollbackPhase::Path, "file /etc/sudoers.d/bob", &[]),
            (RollbackPhase::Path, "file /etc/shadow", &[]),
            (RollbackPhase::System, "user admin", &[]),
            (RollbackPhase::Service, "unit sssd.service", &[]),
            (RollbackPhase::Path, "file /etc/ssh/sshd_config.d/users.conf", &[SshServerDown]),
            (RollbackPhase::Service, "service ssh", &[SshServerDown]),
            (RollbackPhase::Firewall, "chain filter INPUT", &[ConnectionCut]),
            (RollbackPhase::Path, "file /etc/nftables.conf", &[ConnectionCut]),
            (RollbackPhase::Service, "unit wg-quick@wg0.service", &[ConnectionCut]),
            (RollbackPhase::System, "parameter net.ipv6.conf.all.disable_ipv6", &[ConnectionCut]),
        ] {
            let put = RollbackStep {
                phase,
                command: String::new(),
                resource: ResourceId::from_label(what),
            };
            let lockouts: Vec<_> =
                Lockout::ALL.into_iter().filter(|lockout| lockout.may_be_caused_by(&put)).collect();
            assert_eq!(lockouts, expected, "{what}");
        }
    }
}
