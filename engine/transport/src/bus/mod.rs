//! Reaches hosts over a message bus (NATS). Either workers connect to the hosts, or the hosts
//! connect to the bus themselves.
//!
//! The controller still makes all decisions and renders all templates. It sends commands to a
//! worker, which starts them on the host and relays their streams. The bus is untrusted: [`tunnel`]
//! encrypts and authenticates everything end to end.
//!
//! | Subject | Publisher | Purpose |
//! |---|---|---|
//! | `engine.workers` | controllers | worker discovery |
//! | `engine.worker.NAME` | controllers | opening a tunnel |
//! | `engine.tunnel.ID.in`, `engine.tunnel.ID.out` | controllers, workers | encrypted packets |
//!
//! [`runs`] stores in JetStream what other controllers need to take over a run.

mod chunks;
mod client;
mod credentials;
mod keys;
mod link;
mod messages;
mod registry;
mod runs;
mod streams;
mod tunnel;
mod user_switch;
mod worker;

pub use client::{BusAddress, permissions};
pub use credentials::split_login;
pub use keys::validate_name;
pub use keys::{BusDirectory, NamedKey};
pub use worker::{ServedHosts, WorkerOptions, serve};

pub(crate) use link::Route;
pub use runs::AbandonedRun;
pub use runs::RunHeartbeat;
pub use runs::RunInputs;
pub use runs::RunRecord;

use super::{Connection, ConnectionKind, Transport};
use async_nats::Client;
use futures::future::BoxFuture;
use keys::KeyPair;
use language::diagnostic::Result;
use link::WorkerLink;
use registry::WorkerRegistry;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

#[doc(hidden)]
pub use crate::compat::bus::*;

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
    /// The tunnels, by worker name.
    links: tokio::sync::Mutex<HashMap<String, Arc<WorkerLink>>>,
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
            let mut failed_workers = Vec::new();
            loop {
                let worker = match &connection.kind {
                    ConnectionKind::Bus(bus_host) => {
                        bus_connection
                            .registry
                            .find_enrolled_host(
                                &bus_connection.client,
                                bus_host.name_on_bus(),
                                &connection.host,
                            )
                            .await?
                    }
                    _ => {
                        bus_connection
                            .registry
                            .assign_worker(
                                &bus_connection.client,
                                &connection.host,
                                site.as_deref(),
                                &failed_workers,
                            )
                            .await?
                    }
                };
                match bus_connection.link(&worker).await {
                    Ok(link) => return link.connect(connection).await.map(Transport::Bus),
                    // The worker may have died since discovery, so try another if possible.
                    Err(error)
                        if failed_workers.contains(&worker.name)
                            || matches!(connection.kind, ConnectionKind::Bus(_)) =>
                    {
                        return Err(error);
                    }
                    Err(_) => failed_workers.push(worker.name),
                }
            }
        })
    }

    /// Notifies all workers that the controller is done.
    pub async fn disconnect(&self) {
        let Some(bus_connection) = self.bus_connection.lock().await.take() else { return };
        let links: Vec<(String, Arc<WorkerLink>)> =
            bus_connection.links.lock().await.drain().collect();
        let lost_workers = links
            .iter()
            .filter(|(name, link)| !link.is_alive() && bus_connection.registry.has_served(name))
            .map(|(name, _)| name.clone());
        self.disconnected_workers
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(lost_workers);
        futures::future::join_all(links.iter().map(|(_, link)| link.close())).await;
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
        let registry = WorkerRegistry::new(directory.trusted_workers()?, directory.clone());
        let client = self.address.connect("engine").await?;
        Ok(BusConnection { client, key, registry, links: tokio::sync::Mutex::default() })
    }
}

impl BusConnection {
    /// Returns the tunnel to a worker, opening one if necessary.
    async fn link(&self, worker: &NamedKey) -> Result<Arc<WorkerLink>> {
        let mut links = self.links.lock().await;
        if let Some(link) = links.get(&worker.name).filter(|link| link.is_alive()) {
            return Ok(link.clone());
        }
        let link = WorkerLink::open(&self.client, &self.key, worker).await?;
        links.insert(worker.name.clone(), link.clone());
        Ok(link)
    }
}
