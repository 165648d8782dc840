//! Finds the worker or outbound-only host that a connection goes through, and keeps the tunnels to them.
//! A handshake shows who is online.

use super::keys::{BusDirectory, KeyPair};
use super::link::WorkerLink;
use super::roles::{Peer, Role};
use super::tunnel::Uplink;
use futures::future::join_all;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// How long a peer may be absent from the bus, as during its restart.
const ABSENCE_TIMEOUT: Duration = Duration::from_secs(5);

/// Every enrolled host of an earlier release lacks a role, so an error cannot list them all.
const MAX_LISTED_PEERS: usize = 10;

/// The latest handshake with a peer, and when it ended.
type Contact = Option<(Result<Arc<WorkerLink>>, Instant)>;

/// The trusted workers and hosts, each with its tunnel.
pub(super) struct WorkerRegistry {
    uplink: Uplink,
    key: KeyPair,
    directory: BusDirectory,
    /// Each has its own lock, so that handshakes run concurrently.
    peers: Vec<(Peer, tokio::sync::Mutex<Contact>)>,
    index_by_name: HashMap<String, usize>,
    /// The number of hosts that each worker serves in this run.
    hosts_per_worker: Mutex<HashMap<String, usize>>,
}

impl WorkerRegistry {
    pub(super) fn new(
        uplink: Uplink,
        key: KeyPair,
        peers: Vec<Peer>,
        directory: BusDirectory,
    ) -> WorkerRegistry {
        let names = peers.iter().map(|peer| peer.key.name.clone());
        WorkerRegistry {
            uplink,
            key,
            directory,
            // The first line with a name counts.
            index_by_name: names.enumerate().rev().map(|(index, name)| (name, index)).collect(),
            peers: peers.into_iter().map(|peer| (peer, tokio::sync::Mutex::default())).collect(),
            hosts_per_worker: Mutex::default(),
        }
    }

    /// Returns the tunnel to an online worker of the site. The load is balanced, and a host usually gets
    /// the same worker, which may still be connected to it.
    pub(super) async fn assign_worker(
        &self,
        host: &str,
        site: Option<&str>,
    ) -> Result<Arc<WorkerLink>> {
        let workers = || (0..self.peers.len()).filter(|index| self.peers[*index].0.serves(site));
        let mut links = join_all(workers().map(|index| self.link(index, None))).await;
        if links.iter().all(Result::is_err) {
            let now = Some(Instant::now());
            links = join_all(workers().map(|index| self.link(index, now))).await;
        }
        let online: Vec<&str> = links.iter().flatten().map(|link| link.name()).collect();
        let chosen = choose_worker(host, &online, &mut lock(&self.hosts_per_worker));
        let link = links.iter().flatten().find(|link| Some(link.name()) == chosen.as_deref());
        link.cloned().ok_or_else(|| self.no_worker_error(host, site, &links))
    }

    /// Returns the tunnel to the host that has itself connected to the bus as `name`, or else under its
    /// inventory name `host`.
    pub(super) async fn enrolled_host(&self, name: &str, host: &str) -> Result<Arc<WorkerLink>> {
        let is_host = |index: &usize| !matches!(self.peers[*index].0.role, Role::Worker(_));
        let find = |name: &str| self.index_by_name.get(name).copied().filter(is_host);
        let absent = |name: &str| {
            let summary = format!("{host} cannot be reached: `{name}` is not on the message bus");
            Diagnostic::new(Kind::Unreachable, summary)
        };
        // `ansible_host` often still holds the address that the host was enrolled over.
        let Some(index) = find(name).or_else(|| find(host)) else {
            let file = self.directory.file("workers");
            let error = absent(name).note(format!("{} has no such host", file.display()));
            return Err(Box::new(error.hint("`engine enroll` sets up a host")));
        };
        self.link(index, Some(Instant::now())).await.map_err(|cause| {
            let error = absent(&self.peers[index].0.key.name);
            Box::new(cause.notes.iter().cloned().fold(error, Diagnostic::note))
        })
    }

    /// Returns the tunnel to a peer, opening one if necessary. A failed handshake is repeated only if it
    /// ended before `retries_before`, and then waits for a peer that is absent.
    async fn link(&self, index: usize, retries_before: Option<Instant>) -> Result<Arc<WorkerLink>> {
        let (peer, contact) = &self.peers[index];
        let mut contact = contact.lock().await;
        match &*contact {
            Some((Ok(link), _)) if link.is_alive() => return Ok(link.clone()),
            Some((Err(error), ended)) if retries_before.is_none_or(|limit| *ended >= limit) => {
                return Err(error.clone());
            }
            _ => {}
        }
        let reply_timeout = retries_before.map_or(Duration::ZERO, |_| ABSENCE_TIMEOUT);
        let link = WorkerLink::open(&self.uplink, &self.key, &peer.key, reply_timeout).await;
        *contact = Some((link.clone(), Instant::now()));
        link
    }

    /// Closes the tunnels, and returns the workers that disappeared while they held connections.
    pub(super) async fn close(&self) -> Vec<String> {
        let close = async |(peer, contact): &(Peer, tokio::sync::Mutex<Contact>)| {
            let link = contact.lock().await.take()?.0.ok();
            let is_lost = link.as_ref().is_none_or(|link| !link.is_alive());
            if let Some(link) = link {
                link.close().await;
            }
            let has_served = lock(&self.hosts_per_worker).contains_key(&peer.key.name);
            (is_lost && has_served).then(|| peer.key.name.clone())
        };
        join_all(self.peers.iter().map(close)).await.into_iter().flatten().collect()
    }

    fn no_worker_error(
        &self,
        host: &str,
        site: Option<&str>,
        links: &[Result<Arc<WorkerLink>>],
    ) -> Box<Diagnostic> {
        let served =
            site.map_or("hosts without `engine_site`".to_owned(), |site| format!("site `{site}`"));
        let summary =
            format!("{host} cannot be reached: no worker for {served} answers on the message bus");
        let mut error = Diagnostic::new(Kind::Unreachable, summary);
        for cause in links.iter().filter_map(|link| link.as_ref().err()).take(MAX_LISTED_PEERS) {
            error = error.note(format!("{}: {}", cause.summary, cause.notes.join("; ")));
        }
        if !links.is_empty() {
            return Box::new(error.hint("`engine worker` starts a worker"));
        }
        error = error
            .note(format!("{} lists no such worker", self.directory.file("workers").display()));
        let unstated = self.peers.iter().filter(|(peer, _)| peer.role == Role::Unstated);
        let names: Vec<&str> =
            unstated.map(|(peer, _)| &*peer.key.name).take(MAX_LISTED_PEERS).collect();
        if !names.is_empty() {
            error = error.note(format!(
                "keys without a role are trusted only as hosts: {}",
                names.join(", ")
            ));
        }
        let option = site.map(|site| format!(" --site {}", crate::quote(site))).unwrap_or_default();
        Box::new(error.hint(format!(
            "to send a machine these hosts' tasks and passwords, run `engine bus trust NAME{option}`"
        )))
    }
}

/// Picks one of the `candidates` workers that has less than its fair share of hosts, by rendezvous
/// hashing of the host's name, and counts the host in `hosts_per_worker`.
fn choose_worker(
    host: &str,
    candidates: &[&str],
    hosts_per_worker: &mut HashMap<String, usize>,
) -> Option<String> {
    let load = |name: &str| hosts_per_worker.get(name).copied().unwrap_or_default();
    let total_load: usize = candidates.iter().map(|name| load(name)).sum();
    let fair_share = (total_load + 1).div_ceil(candidates.len().max(1));
    let preference = |name: &str| Sha256::digest(format!("{host}\0{name}"));
    let chosen = candidates
        .iter()
        .filter(|name| load(name) < fair_share)
        .max_by_key(|name| preference(name))?;
    *hosts_per_worker.entry((*chosen).to_owned()).or_default() += 1;
    Some((*chosen).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_assignment_is_even_and_stable() {
        let location = |workers: &[&str]| {
            let mut hosts_per_worker = HashMap::new();
            let placed: Vec<String> = (0..100)
                .filter_map(|host| {
                    choose_worker(&format!("web-{host}"), workers, &mut hosts_per_worker)
                })
                .collect();
            assert!(
                hosts_per_worker.values().all(|hosts| *hosts == 100 / workers.len()),
                "{hosts_per_worker:?}"
            );
            placed
        };
        let (before, after) = (location(&["a", "b", "c", "d"]), location(&["a", "b", "c", "d"]));
        assert_eq!(before, after);
        let fewer = location(&["a", "b"]);
        let stayed = before.iter().zip(&fewer).filter(|(one, other)| one == other).count();
        assert!(stayed >= 35, "{stayed}");
        assert_eq!(choose_worker("web", &[], &mut HashMap::new()), None);
    }
}
