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

mod client;
mod credentials;
mod directory;
mod keys;
mod link;
mod messages;
mod pieces;
mod runs;
mod streams;
mod tunnel;
mod user_switch;
mod worker;

pub use client::{BusAddress, permissions};
pub use credentials::split_login;
pub use keys::checked_name;
pub use keys::{BusFolder, KeyLine};
pub use worker::{ServedHosts, WorkerOptions, serve};

pub(crate) use link::Route;
pub use runs::AbandonedRun;
pub use runs::KeptRun;
pub use runs::RunInputs;
pub use runs::RunRecord;

use super::{Connection, ConnectionKind, Transport};
use async_nats::Client;
use directory::Directory;
use keys::KeyPair;
use language::diagnostic::Result;
use link::Link;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

#[doc(hidden)]
pub use crate::compat::bus::*;

/// A controller's access to hosts over a bus. It connects lazily, when the first host is needed.
pub struct Bus {
    address: BusAddress,
    /// The client lasts only as long as the run that created it, like its tasks.
    joined: tokio::sync::Mutex<Option<Arc<BusConnection>>>,
    /// Each host's site, from `engine_site`.
    sites: Mutex<HashMap<String, String>>,
    /// Workers that disappeared while they held connections.
    gone: Mutex<BTreeSet<String>>,
}

/// A controller's connection to the bus.
struct BusConnection {
    client: Client,
    key: KeyPair,
    directory: Directory,
    /// The tunnels, by worker name.
    links: tokio::sync::Mutex<HashMap<String, Arc<Link>>>,
}

impl Bus {
    /// Creates a bus client for an address, without connecting.
    pub fn new(address: BusAddress) -> Bus {
        Bus {
            address,
            joined: tokio::sync::Mutex::default(),
            sites: Mutex::default(),
            gone: Mutex::default(),
        }
    }

    /// Assigns a host to a site, so that only that site's workers connect to it.
    pub fn place(&self, host: &str, site: String) {
        self.sites.lock().unwrap_or_else(PoisonError::into_inner).insert(host.to_owned(), site);
    }

    /// Returns true for connections that go over the bus.
    pub fn carries(connection: &Connection) -> bool {
        connection.kind.ssh().is_some() || matches!(connection.kind, ConnectionKind::Bus(_))
    }

    /// Makes a worker connect to a host.
    pub async fn open(&self, connection: &Connection) -> Result<Transport> {
        let joined = self.joined().await?;
        let site = self
            .sites
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&connection.host)
            .cloned();
        let mut tried = Vec::new();
        loop {
            let worker = match &connection.kind {
                ConnectionKind::Bus(outward) => {
                    joined
                        .directory
                        .host(&joined.client, outward.name_on_bus(), &connection.host)
                        .await?
                }
                _ => {
                    joined
                        .directory
                        .worker(&joined.client, &connection.host, site.as_deref(), &tried)
                        .await?
                }
            };
            match joined.link(&worker).await {
                Ok(link) => return link.connect(connection).await.map(Transport::Bus),
                // The worker may have died since discovery, so try another if possible.
                Err(error)
                    if tried.contains(&worker.name)
                        || matches!(connection.kind, ConnectionKind::Bus(_)) =>
                {
                    return Err(error);
                }
                Err(_) => tried.push(worker.name),
            }
        }
    }

    /// Notifies all workers that the controller is done.
    pub async fn leave(&self) {
        let Some(joined) = self.joined.lock().await.take() else { return };
        let links: Vec<(String, Arc<Link>)> = joined.links.lock().await.drain().collect();
        let lost_workers = links
            .iter()
            .filter(|(name, link)| !link.alive() && joined.directory.has_served(name))
            .map(|(name, _)| name.clone());
        self.gone.lock().unwrap_or_else(PoisonError::into_inner).extend(lost_workers);
        futures::future::join_all(links.iter().map(|(_, link)| link.leave())).await;
        // Buffered messages would be lost when this process exits.
        let _ = joined.client.flush().await;
    }

    /// Takes the workers that disappeared during the run while they held connections. Each is
    /// returned once.
    pub fn take_disconnected_workers(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.gone.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the connection to the bus, connecting on first use.
    async fn joined(&self) -> Result<Arc<BusConnection>> {
        let mut joined = self.joined.lock().await;
        Ok(match &*joined {
            Some(joined) => joined.clone(),
            None => joined.insert(Arc::new(self.join().await?)).clone(),
        })
    }

    async fn join(&self) -> Result<BusConnection> {
        let folder = &self.address.folder;
        let key = folder.key()?;
        let directory = Directory::new(folder.workers()?, folder.clone());
        let client = self.address.connect("engine").await?;
        Ok(BusConnection { client, key, directory, links: tokio::sync::Mutex::default() })
    }
}

impl BusConnection {
    /// Returns the tunnel to a worker, opening one if necessary.
    async fn link(&self, worker: &KeyLine) -> Result<Arc<Link>> {
        let mut links = self.links.lock().await;
        if let Some(link) = links.get(&worker.name).filter(|link| link.alive()) {
            return Ok(link.clone());
        }
        let link = Link::begin(&self.client, &self.key, worker).await?;
        links.insert(worker.name.clone(), link.clone());
        Ok(link)
    }
}
