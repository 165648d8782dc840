//! Discovers workers and assigns hosts to them.

use super::keys::{BusDirectory, NamedKey};
use super::messages::{Announcement, DISCOVERY_SUBJECT, PROTOCOL_VERSION, decode};
use async_nats::Client;
use futures::StreamExt;
use language::diagnostic::{Diagnostic, Kind, Result};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const FIRST_DISCOVERY_TIMEOUT: Duration = Duration::from_millis(700);
const RETRY_DISCOVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// How long to wait for more workers once a suitable one has replied, so that a dead worker does
/// not delay every run.
const DISCOVERY_GRACE_PERIOD: Duration = Duration::from_millis(200);

/// Every outbound-only host counts as a worker, so an error cannot list them all.
const MAX_LISTED_WORKERS: usize = 10;

/// The trusted workers, and those that are online.
pub(super) struct WorkerRegistry {
    trusted: Vec<NamedKey>,
    directory: BusDirectory,
    discovery: tokio::sync::Mutex<Discovery>,
    /// The number of hosts that each worker serves in this run.
    hosts_per_worker: Mutex<HashMap<String, usize>>,
}

/// The result of the latest query for workers.
#[derive(Default)]
struct Discovery {
    online: Vec<Announcement>,
    /// When the query was sent, if it was a retry that waited for its whole timeout. Every worker
    /// that was online then has had time to reply.
    complete_as_of: Option<Instant>,
}

impl WorkerRegistry {
    pub(super) fn new(trusted: Vec<NamedKey>, directory: BusDirectory) -> WorkerRegistry {
        WorkerRegistry {
            trusted,
            directory,
            discovery: tokio::sync::Mutex::default(),
            hosts_per_worker: Mutex::default(),
        }
    }

    /// Picks a trusted worker in the site for a host and returns its key, excluding the workers in
    /// `excluded`. The load is balanced, and a host usually gets the same worker, which may still
    /// be connected to it.
    pub(super) async fn assign_worker(
        &self,
        client: &Client,
        host: &str,
        site: Option<&str>,
        excluded: &[String],
    ) -> Result<NamedKey> {
        let is_eligible = |worker: &&Announcement| {
            !worker.is_host && worker.site.as_deref() == site && !excluded.contains(&worker.name)
        };
        let online = self
            .online_workers(client, |all| all.iter().any(|worker| is_eligible(&worker)))
            .await?;
        let candidates: Vec<&str> =
            online.iter().filter(is_eligible).map(|worker| worker.name.as_str()).collect();
        let chosen = choose_worker(host, &candidates, &mut self.hosts_per_worker());
        chosen.and_then(|name| self.trusted_key(&name)).ok_or_else(|| {
            let site_description = site.map_or_else(
                || "hosts without `engine_site`".to_owned(),
                |site| format!("site `{site}`"),
            );
            self.no_worker_error(
                host,
                &format!("no worker for {site_description} answers on the message bus"),
                &online,
            )
        })
    }

    /// Returns whether hosts were assigned to this worker. A host that connects to the bus itself
    /// only serves itself.
    pub(super) fn has_served(&self, name: &str) -> bool {
        self.hosts_per_worker().contains_key(name)
    }

    /// Returns the trusted key of the host that has itself connected to the bus as `name`, or else
    /// under its inventory name `host`. Fails as unreachable if it does not answer.
    pub(super) async fn find_enrolled_host(
        &self,
        client: &Client,
        name: &str,
        host: &str,
    ) -> Result<NamedKey> {
        // `ansible_host` often still holds the address that the host was enrolled over.
        let name = if self.trusted_key(name).is_none() && self.trusted_key(host).is_some() {
            host
        } else {
            name
        };
        let is_this_host = |worker: &Announcement| worker.is_host && worker.name == name;
        let online = self.online_workers(client, |all| all.iter().any(is_this_host)).await?;
        let is_online = online.iter().any(is_this_host);
        is_online.then(|| self.trusted_key(name)).flatten().ok_or_else(|| {
            self.no_worker_error(host, &format!("`{name}` is not on the message bus"), &online)
        })
    }

    fn trusted_key(&self, name: &str) -> Option<NamedKey> {
        self.trusted.iter().find(|line| line.name == name).cloned()
    }

    /// Returns the trusted workers that are online. Uses the cached list if it satisfies
    /// `is_sufficient`, else queries the bus, at most twice.
    async fn online_workers(
        &self,
        client: &Client,
        is_sufficient: impl Fn(&[Announcement]) -> bool,
    ) -> Result<Vec<Announcement>> {
        let requested_at = Instant::now();
        let mut discovery = self.discovery.lock().await;
        // Offline hosts wait for the same query, rather than each for its own in turn.
        let is_current = discovery.complete_as_of.is_some_and(|sent_at| sent_at >= requested_at);
        for timeout in [FIRST_DISCOVERY_TIMEOUT, RETRY_DISCOVERY_TIMEOUT] {
            if is_current || is_sufficient(&discovery.online) {
                break;
            }
            let sent_at = Instant::now();
            let online = self.discover(client, timeout, &is_sufficient).await?;
            let is_complete = sent_at.elapsed() >= RETRY_DISCOVERY_TIMEOUT;
            *discovery = Discovery { online, complete_as_of: is_complete.then_some(sent_at) };
        }
        Ok(discovery.online.clone())
    }

    /// Broadcasts a query for workers and collects the announcements of trusted ones for at most
    /// `timeout`, or until shortly after `is_sufficient` holds.
    async fn discover(
        &self,
        client: &Client,
        timeout: Duration,
        is_sufficient: impl Fn(&[Announcement]) -> bool,
    ) -> Result<Vec<Announcement>> {
        let system_error = |why: String| {
            Box::new(
                Diagnostic::new(Kind::System, "cannot query the message bus for workers").note(why),
            )
        };
        let reply = client.new_inbox();
        let mut answers =
            client.subscribe(reply.clone()).await.map_err(|e| system_error(e.to_string()))?;
        client
            .publish_with_reply(DISCOVERY_SUBJECT, reply, Vec::new().into())
            .await
            .map_err(|e| system_error(e.to_string()))?;
        let mut online: Vec<Announcement> = Vec::new();
        let mut deadline = tokio::time::Instant::now() + timeout;
        // Stop early once all trusted workers have replied.
        while online.len() < self.trusted.len()
            && let Ok(Some(answer)) = tokio::time::timeout_at(deadline, answers.next()).await
        {
            let is_trusted = |worker: &Announcement| {
                self.trusted.iter().any(|line| line.name == worker.name && line.key == worker.key)
            };
            online.extend(
                decode::<Announcement>(&answer.payload)
                    .filter(|worker| worker.protocol == PROTOCOL_VERSION && is_trusted(worker)),
            );
            if is_sufficient(&online) {
                deadline = deadline.min(tokio::time::Instant::now() + DISCOVERY_GRACE_PERIOD);
            }
        }
        Ok(online)
    }

    /// Returns the error that no worker reaches `host`, listing those that did answer.
    fn no_worker_error(&self, host: &str, why: &str, online: &[Announcement]) -> Box<Diagnostic> {
        let error = Diagnostic::new(Kind::Unreachable, format!("{host} cannot be reached: {why}"));
        let mut online_names: Vec<String> = online
            .iter()
            .take(MAX_LISTED_WORKERS)
            .map(|worker| match &worker.site {
                Some(site) => format!("`{}` (site `{site}`)", worker.name),
                None => format!("`{}`", worker.name),
            })
            .collect();
        if online.len() > MAX_LISTED_WORKERS {
            online_names.push(format!("and {} more", online.len() - MAX_LISTED_WORKERS));
        }
        let note = if online_names.is_empty() {
            "no trusted worker responds".to_owned()
        } else {
            format!("online: {}", online_names.join(", "))
        };
        let file = self.directory.file("workers");
        Box::new(error.note(note).hint(format!(
            "`engine worker` starts a worker, and `engine enroll` sets up a host; its key must be listed in {}",
            file.display()
        )))
    }

    fn hosts_per_worker(&self) -> MutexGuard<'_, HashMap<String, usize>> {
        self.hosts_per_worker.lock().unwrap_or_else(PoisonError::into_inner)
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
