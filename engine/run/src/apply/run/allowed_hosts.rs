//! Keeps a test away from every machine except its disposable hosts and the controller.

use language::diagnostic::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use transport::{Connection, ConnectionKind};

/// The addresses that a run may connect to, by host name.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct AllowedHosts(BTreeMap<String, Option<String>>);

impl AllowedHosts {
    pub(crate) fn insert(&mut self, connection: &Connection) {
        self.0.insert(connection.host.clone(), address(connection));
    }

    pub(crate) fn contains(&self, host: &str) -> bool {
        self.0.contains_key(host)
    }

    /// Fails if a connection leads to another machine.
    pub(crate) fn check(&self, connection: &Connection) -> Result<()> {
        let host = &connection.host;
        let summary = match (self.0.get(host), address(connection)) {
            (_, None) => return Ok(()),
            (Some(allowed), address) if *allowed == address => return Ok(()),
            (Some(_), _) => {
                format!("refused to connect to `{host}` at an address other than the inventory's")
            }
            (None, _) => {
                format!("refused to connect to `{host}`, which is not a host of this test")
            }
        };
        let hint = "add a disposable host to the inventory, or skip the task in tests";
        Err(Box::new(Diagnostic::new(Kind::Failed, summary).hint(hint)))
    }
}

/// Identifies the machine; `None` for the controller. Plays may change the user and the SSH port.
fn address(connection: &Connection) -> Option<String> {
    match &connection.kind {
        ConnectionKind::Local => None,
        ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => Some(ssh.address.clone()),
        ConnectionKind::Inside(container) => Some(container.words.join(" ")),
        ConnectionKind::Socket(socket) => Some(socket.path.display().to_string()),
        ConnectionKind::Bus(bus_host) => Some(bus_host.name.clone()),
    }
}
