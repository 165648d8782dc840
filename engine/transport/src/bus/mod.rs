//! Reaches hosts over a message bus (NATS). Either workers connect to the hosts, or the hosts
//! connect to the bus themselves.
//!
//! The controller still makes all decisions and renders all templates. It sends commands to a
//! worker, which starts them on the host and relays their streams. The bus is untrusted: [`tunnel`]
//! encrypts and authenticates everything end to end.
//!
//! | Subject | Publisher | Purpose |
//! |---|---|---|
//! | `engine.worker.NAME` | controllers | opening a tunnel |
//! | `engine.tunnel.NAME.in`, `engine.tunnel.ID.out` | controllers, workers | encrypted packets |
//!
//! [`runs`] stores in JetStream what other controllers need to take over a run.

mod chunks;
mod client;
mod credentials;
mod keys;
mod link;
mod messages;
mod registry;
mod roles;
mod runs;
mod streams;
mod tunnel;
mod user_switch;
mod worker;

pub use client::{BusAddress, permissions};
pub use credentials::split_login;
pub use keys::{BusDirectory, validate_name};
pub use roles::trust_as_worker;
pub use worker::{ServedHosts, WorkerOptions, serve};

pub(crate) use link::Route;
pub use runs::{AbandonedRun, RunHeartbeat, RunInputs, RunRecord};

use super::{Connection, ConnectionKind, Transport};
use async_nats::Client;
use futures::future::BoxFuture;
use keys::KeyPair;
use language::diagnostic::Result;
use registry::WorkerRegistry;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

/// A controller's access to hosts over a bus. It connects lazily, when the first host is needed.
pub struct Bus {
    address: BusAddress,
    /// The client lasts only as long as the run that created it, like its tasks.
    bus_connection: tokio::sync::Mutex<Option<Arc<BusConnection>>>,
    /// Each host's site, from `engine_site`.
    sites: Mutex<HashMap<String, String>>,
    /// Workers that disappeared while they held connections.
    disconnected_workers: Mutex<BTreeSet<String>>,
}

/// A controller's connection to the message bus.
struct BusConnection {
    client: Client,
    key: KeyPair,
    registry: WorkerRegistry,
}

impl Bus {
    /// Creates a bus client for an address, without connecting.
    pub fn new(address: BusAddress) -> Bus {
        Bus {
            address,
            bus_connection: tokio::sync::Mutex::default(),
            sites: Mutex::default(),
            disconnected_workers: Mutex::default(),
        }
    }

    /// Assigns a host to a site, so that only that site's workers connect to it.
    pub fn set_site(&self, host: &str, site: String) {
        self.sites.lock().unwrap_or_else(PoisonError::into_inner).insert(host.to_owned(), site);
    }

    /// Returns true for connections that go over the bus.
    pub fn supports_connection(connection: &Connection) -> bool {
        connection.kind.ssh().is_some() || matches!(connection.kind, ConnectionKind::Bus(_))
    }

    /// Makes a worker connect to a host.
    pub fn open<'a>(&'a self, connection: &'a Connection) -> BoxFuture<'a, Result<Transport>> {
        Box::pin(async move {
            let bus_connection = self.bus_connection().await?;
            let site = self
                .sites
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .get(&connection.host)
                .cloned();
            let registry = &bus_connection.registry;
            let link = match &connection.kind {
                ConnectionKind::Bus(bus_host) => {
                    registry.enrolled_host(bus_host.name_on_bus(), &connection.host).await?
                }
                _ => registry.assign_worker(&connection.host, site.as_deref()).await?,
            };
            link.connect(connection).await.map(Transport::Bus)
        })
    }

    /// Checks that an outbound-only host answers a handshake.
    ///
    /// # Errors
    /// The bus or the host cannot be reached, or either side does not trust the other.
    pub fn ping<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let link = self.bus_connection().await?.registry.enrolled_host(name, name).await;
            self.disconnect().await;
            link.map(drop)
        })
    }

    /// Notifies all workers that the controller is done.
    pub async fn disconnect(&self) {
        let Some(bus_connection) = self.bus_connection.lock().await.take() else { return };
        let lost_workers = bus_connection.registry.close().await;
        self.disconnected_workers
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(lost_workers);
        // Buffered messages would be lost when this process exits.
        let _ = bus_connection.client.flush().await;
    }

    /// Takes the workers that disappeared during the run while they held connections. Each is
    /// returned once.
    pub fn take_disconnected_workers(&self) -> BTreeSet<String> {
        std::mem::take(
            &mut self.disconnected_workers.lock().unwrap_or_else(PoisonError::into_inner),
        )
    }

    /// Returns the connection to the message bus, connecting on first use.
    async fn bus_connection(&self) -> Result<Arc<BusConnection>> {
        let mut bus_connection = self.bus_connection.lock().await;
        Ok(match &*bus_connection {
            Some(bus_connection) => bus_connection.clone(),
            None => bus_connection.insert(Arc::new(self.connect().await?)).clone(),
        })
    }

    async fn connect(&self) -> Result<BusConnection> {
        let directory = &self.address.folder;
        let key = directory.read_key_pair()?;
        let peers = roles::read(directory)?;
        let client = self.address.connect("engine").await?;
        let uplink = tunnel::Uplink::new(client.clone());
        let registry = WorkerRegistry::new(uplink, key.clone(), peers, directory.clone());
        Ok(BusConnection { client, key, registry })
    }
}
