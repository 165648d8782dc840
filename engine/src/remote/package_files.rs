//! What packages hold, for plans of hosts that cannot tell: other hosts of the run may have them.

use super::Shared;
use super::shared_once::SharedOnce;
use modules::fast::HashMap;
use modules::wire::PackageFiles;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

/// How long the plan of a host waits for others. It goes on without those that are still being reached then.
const PATIENCE: Duration = Duration::from_secs(10);
/// How many hosts are asked at the same time.
const AT_ONCE: usize = 16;

type Found = Arc<Vec<PackageFiles>>;

/// Finds out what packages hold, each group of packages once in a run.
pub(crate) struct PackageLists {
    shared: Weak<Shared>,
    found: Mutex<HashMap<Vec<String>, Arc<SharedOnce<Found>>>>,
}

impl PackageLists {
    pub(crate) fn new(shared: Weak<Shared>) -> PackageLists {
        PackageLists { shared, found: Mutex::default() }
    }

    /// Returns the file lists of these packages from hosts of the run that have them installed. Cached for each set of names.
    pub(crate) async fn find(&self, mut names: Vec<String>) -> Found {
        names.sort();
        let slot = self.found.lock().unwrap_or_else(PoisonError::into_inner).entry(names.clone()).or_default().clone();
        let shared = self.shared.clone();
        slot.obtain(|_| true, || async move { Ok(Arc::new(ask_hosts(&shared, names).await)) }).await.unwrap_or_default()
    }
}

/// Asks hosts for the file lists of these packages until each was found. Asks in the order of their names, so that every run makes the same
/// plan.
async fn ask_hosts(shared: &Weak<Shared>, names: Vec<String>) -> Vec<PackageFiles> {
    let Some(shared) = shared.upgrade() else { return Vec::new() };
    let mut hosts = shared.hosts().all();
    hosts.sort_by(|one, other| one.name().cmp(other.name()));
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for some in hosts.chunks(AT_ONCE) {
        let answers = some.iter().map(|host| tokio::time::timeout(PATIENCE, host.package_files(&names)));
        for PackageFiles { name, paths } in futures::future::join_all(answers).await.into_iter().flatten().flatten() {
            found.entry(name).or_default().extend(paths);
        }
        if found.len() == names.len() {
            break;
        }
    }
    found.into_iter().map(|(name, paths)| PackageFiles { name, paths: paths.into_iter().collect() }).collect()
}
