//! Hosts that are reached over a message bus (NATS): workers hold the connections to them, or they have connected to it by themselves.
//!
//! The controller decides and renders as always. What it would say to a program on a host goes to a worker instead, which starts that program
//! and hands its streams on. The bus is not trusted: [`tunnel`] encrypts and authenticates everything from end to end.
//!
//! | subject | who publishes | what |
//! |---|---|---|
//! | `engine.workers` | controllers | asks who is there |
//! | `engine.worker.NAME` | controllers | begins a tunnel |
//! | `engine.tunnel.ID.in`, `engine.tunnel.ID.out` | controllers, workers | encrypted packets |
//!
//! [`runs`] keeps in JetStream what other controllers need to take up a run.

mod client;
mod directory;
mod keys;
mod link;
mod messages;
mod pieces;
mod runs;
mod streams;
mod tunnel;
mod worker;

pub use client::{BusAddress, permissions};
pub(crate) use keys::checked_name;
pub use keys::{BusFolder, KeyLine};
pub use worker::{Reach, WorkerOptions, serve};

pub(crate) use link::Route;
pub(crate) use runs::{KeptRun, LeftRun, RunRecord};

use super::{Connection, ConnectionKind, Transport};
use crate::error::Result;
use async_nats::Client;
use directory::Directory;
use keys::KeyPair;
use link::Link;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

/// The way of a controller to hosts over a bus. Nothing is connected before the first host is needed.
pub struct Bus {
    address: BusAddress,
    /// The client ends with the run that began it, as its tasks do.
    joined: tokio::sync::Mutex<Option<Arc<Joined>>>,
    /// The site of each host, as `engine_site` says.
    sites: Mutex<HashMap<String, String>>,
    /// Workers that have gone while they held connections.
    gone: Mutex<BTreeSet<String>>,
}

/// What a controller has on the bus.
struct Joined {
    client: Client,
    key: KeyPair,
    directory: Directory,
    /// The tunnels to workers, by their names.
    links: tokio::sync::Mutex<HashMap<String, Arc<Link>>>,
}

impl Bus {
    /// The bus at an address.
    pub fn new(address: BusAddress) -> Bus {
        Bus { address, joined: tokio::sync::Mutex::default(), sites: Mutex::default(), gone: Mutex::default() }
    }

    /// Assigns a host to a site, so that only that site's workers connect to it.
    pub(crate) fn place(&self, host: &str, site: String) {
        self.sites.lock().unwrap_or_else(PoisonError::into_inner).insert(host.to_owned(), site);
    }

    /// Returns true for connections that go over the bus.
    pub(crate) fn carries(connection: &Connection) -> bool {
        connection.kind.ssh().is_some() || matches!(connection.kind, ConnectionKind::Bus(_))
    }

    /// Has a worker connect to a host.
    pub(crate) async fn open(&self, connection: &Connection) -> Result<Transport> {
        let joined = self.joined().await?;
        let site = self.sites.lock().unwrap_or_else(PoisonError::into_inner).get(&connection.host).cloned();
        let mut tried = Vec::new();
        loop {
            let worker = match &connection.kind {
                ConnectionKind::Bus(outward) => joined.directory.host(&joined.client, &outward.name, &connection.host).await?,
                _ => joined.directory.worker(&joined.client, &connection.host, site.as_deref(), &tried).await?,
            };
            match joined.link(&worker).await {
                Ok(link) => return link.connect(connection).await.map(Transport::Bus),
                // It may have gone since it answered: another one can do the same.
                Err(error) if tried.contains(&worker.name) || matches!(connection.kind, ConnectionKind::Bus(_)) => return Err(error),
                Err(_) => tried.push(worker.name),
            }
        }
    }

    /// Tells all workers that nothing more will come.
    pub(crate) async fn leave(&self) {
        let Some(joined) = self.joined.lock().await.take() else { return };
        let links: Vec<(String, Arc<Link>)> = joined.links.lock().await.drain().collect();
        let gone = links.iter().filter(|(name, link)| !link.alive() && joined.directory.has_served(name)).map(|(name, _)| name.clone());
        self.gone.lock().unwrap_or_else(PoisonError::into_inner).extend(gone);
        futures::future::join_all(links.iter().map(|(_, link)| link.leave())).await;
        // What is still here would be lost with this process.
        let _ = joined.client.flush().await;
    }

    /// The workers that had gone by the end of the run while they held connections; each is told of once.
    pub(crate) fn take_gone(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.gone.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// What this controller has on the bus, connected if it was not.
    async fn joined(&self) -> Result<Arc<Joined>> {
        let mut joined = self.joined.lock().await;
        Ok(match &*joined {
            Some(joined) => joined.clone(),
            None => joined.insert(Arc::new(self.join().await?)).clone(),
        })
    }

    async fn join(&self) -> Result<Joined> {
        let folder = &self.address.folder;
        let key = folder.key()?;
        let directory = Directory::new(folder.workers()?, folder.clone());
        let client = self.address.connect("engine").await?;
        Ok(Joined { client, key, directory, links: tokio::sync::Mutex::default() })
    }
}

impl Joined {
    /// The tunnel to a worker, begun if there is none.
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
