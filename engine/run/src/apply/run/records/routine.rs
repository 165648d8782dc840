//! Tells the commands that run in every apply from those that a change or a result causes. An apply
//! stores the digests of the first kind on its hosts, so that a plan can lead with what is new.

use crate::apply::run::Run;
use data_encoding::HEXLOWER;
use language::locks::lock;
use protocol::hash_map::HashMap;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

/// Why a task runs. Later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Trigger {
    /// It runs in every apply.
    Always,
    /// A task's result decides it, or a file that the command itself looks for.
    Result,
    /// It is a handler, or waits for a change as one does.
    Change,
}

#[derive(Default)]
pub(crate) struct RoutineCommands(Mutex<HashMap<String, OnHost>>);

#[derive(Default)]
struct OnHost {
    /// The triggers of the conditional includes, by the prefix of their tasks' paths.
    includes: HashMap<String, Trigger>,
    /// The digests of this run's commands, by the path of their task.
    present: HashMap<Arc<str>, BTreeSet<String>>,
    last_applied: BTreeSet<String>,
}

impl RoutineCommands {
    fn with_host<T>(&self, host: &str, access: impl FnOnce(&mut OnHost) -> T) -> T {
        access(lock(&self.0).entry(host.to_owned()).or_default())
    }

    /// Passes the trigger of the include at `path` on to its tasks.
    pub(crate) fn record_include(&self, host: &str, path: &str, trigger: Trigger) {
        if trigger != Trigger::Always {
            self.with_host(host, |it| it.includes.insert(format!("{path}["), trigger));
        }
    }

    /// Returns the trigger that the task at `path` inherits from its includes.
    pub(crate) fn inherited_trigger(&self, host: &str, path: &str) -> Trigger {
        self.with_host(host, |it| {
            let prefixes = path.match_indices('[').map(|(end, _)| &path[..=end]);
            let triggers = prefixes.filter_map(|prefix| it.includes.get(prefix).copied());
            triggers.max().unwrap_or(Trigger::Always)
        })
    }

    /// Records a command that runs in every apply. `description` identifies it, and has no secrets.
    pub(crate) fn record(&self, host: &str, path: &Arc<str>, description: &str) {
        let digest = HEXLOWER.encode(&Sha256::digest(description)[..8]);
        self.with_host(host, |it| it.present.entry(path.clone()).or_default().insert(digest));
    }

    /// Adds the digests from one of a host's ledgers.
    pub(super) fn record_last_applied(&self, host: &str, digests: &BTreeSet<String>) {
        self.with_host(host, |it| it.last_applied.extend(digests.iter().cloned()));
    }

    /// Returns the digests for a host's ledgers.
    pub(super) fn digests(&self, host: &str) -> BTreeSet<String> {
        self.with_host(host, |it| it.present.values().flatten().cloned().collect())
    }
}

impl Run {
    /// Returns the paths of the tasks whose commands run in every apply, with the hosts on which the
    /// last apply ran the same ones.
    pub fn routine_tasks(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut tasks: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (host, OnHost { present, last_applied, .. }) in lock(&self.records.routine.0).iter() {
            for (path, _) in present.iter().filter(|(_, digests)| digests.is_subset(last_applied)) {
                tasks.entry(path.to_string()).or_default().insert(host.clone());
            }
        }
        tasks
    }
}
