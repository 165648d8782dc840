//! An index of a run's hosts by name.

use super::agent::overlay_holders::OverlayHolders;
use super::host::Host;
use protocol::hash_map::HashMap;
use std::sync::Arc;
use transport::Connection;

/// Hosts by name. Most have one connection; some have several, such as one per user.
#[derive(Default)]
pub(super) struct Hosts {
    by_name: HashMap<String, Vec<Arc<Host>>>,
    controller_overlays: Arc<OverlayHolders>,
}

impl Hosts {
    /// Returns the host for a connection, creating it on first use.
    pub(super) fn get_or_create(&mut self, connection: &Connection) -> Arc<Host> {
        let same_name = self.named(&connection.host);
        if let Some(host) = same_name.iter().find(|host| host.connection() == connection) {
            return host.clone();
        }
        let same_host = same_name.first().map(|host| &**host);
        let host = Arc::new(Host::new(connection.clone(), same_host, &self.controller_overlays));
        self.by_name.entry(connection.host.clone()).or_default().push(host.clone());
        host
    }

    /// Returns the hosts with this inventory name, one for each connection.
    pub(super) fn named(&self, name: &str) -> &[Arc<Host>] {
        self.by_name.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns all hosts.
    pub(super) fn all(&self) -> Vec<Arc<Host>> {
        self.by_name.values().flatten().cloned().collect()
    }

    /// Removes the host for a connection.
    pub(super) fn remove(&mut self, connection: &Connection) -> Option<Arc<Host>> {
        let same_name = self.by_name.get_mut(&connection.host)?;
        let index = same_name.iter().position(|host| host.connection() == connection)?;
        Some(same_name.remove(index))
    }
}
