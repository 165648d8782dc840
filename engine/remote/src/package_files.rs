//! Gets package file lists from other hosts in the run, for plans on hosts that cannot list the
//! files themselves.

pub(crate) mod archives;

use super::Shared;
use super::shared_once::SharedOnce;
use protocol::hash_map::HashMap;
use protocol::messages::PackageFiles;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

/// How long a host's plan waits for another host. Hosts that are still connecting by then are
/// skipped.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of hosts queried concurrently.
const MAX_CONCURRENT_QUERIES: usize = 16;

type PackageFileLists = Arc<Vec<PackageFiles>>;

/// Looks up package file lists, once per run for each set of packages.
pub(crate) struct PackageLists {
    shared: Weak<Shared>,
    pub(crate) archives: archives::SharedArchives,
    cache: Mutex<HashMap<Vec<String>, Arc<SharedOnce<PackageFileLists>>>>,
}

impl PackageLists {
    pub(crate) fn new(shared: Weak<Shared>) -> PackageLists {
        PackageLists {
            shared,
            archives: archives::SharedArchives::default(),
            cache: Mutex::default(),
        }
    }

    /// Returns the file lists of these packages from hosts of the run that have them installed.
    /// Cached for each set of names.
    pub(crate) async fn find(&self, mut names: Vec<String>) -> PackageFileLists {
        names.sort();
        let slot = self
            .cache
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(names.clone())
            .or_default()
            .clone();
        let shared = self.shared.clone();
        slot.get_or_create(
            |_| true,
            || async move { Ok(Arc::new(query_hosts(&shared, names).await)) },
        )
        .await
        .unwrap_or_default()
    }
}

/// Queries hosts until the file lists of all these packages are found. Hosts are queried in name
/// order, so that plans are deterministic.
async fn query_hosts(shared: &Weak<Shared>, names: Vec<String>) -> Vec<PackageFiles> {
    let Some(shared) = shared.upgrade() else { return Vec::new() };
    let mut hosts = shared.hosts().all();
    hosts.sort_by(|a, b| a.name().cmp(b.name()));
    let mut files_by_package: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for batch in hosts.chunks(MAX_CONCURRENT_QUERIES) {
        let queries = batch
            .iter()
            .map(|host| tokio::time::timeout(QUERY_TIMEOUT, host.package_files(&names)));
        for PackageFiles { name, paths } in
            futures::future::join_all(queries).await.into_iter().flatten().flatten()
        {
            files_by_package.entry(name).or_default().extend(paths);
        }
        if files_by_package.len() == names.len() {
            break;
        }
    }
    files_by_package
        .into_iter()
        .map(|(name, paths)| PackageFiles { name, paths: paths.into_iter().collect() })
        .collect()
}
