//! Binds a plan to the machines, real paths and files that its names stood for at the review.

use crate::compare::Deviation;
use crate::event::TaskInfo;
use crate::fingerprint::Fingerprinter;
use indexmap::IndexMap;
use language::locks::lock;
use protocol::wire::{Resolution, Subject};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};

/// The resolutions in a saved plan, by host and subject. Subjects and values are fingerprints.
pub type SavedResolutions = BTreeMap<String, BTreeMap<String, Resolution>>;

/// A resolution, with its origin.
#[derive(Debug)]
pub struct Resolved {
    /// The first task that has used the name.
    pub task: Arc<TaskInfo>,
    /// What the name stands for.
    pub resolution: Resolution,
    /// True if the name must be neither shown nor guessable.
    pub is_secret: bool,
}

#[derive(Debug, Default)]
struct HostResolutions {
    /// By machine and subject. A host's tasks may be delegated.
    found: IndexMap<(String, Subject), Resolved>,
    has_begun: bool,
}

/// The resolutions of a run that is being planned.
#[derive(Debug, Default)]
pub struct ResolutionLog(Mutex<HashMap<String, HostResolutions>>);

impl ResolutionLog {
    /// Records what a name in one of a host's tasks stands for on `machine`.
    pub fn record(&self, host: &str, machine: &str, subject: Subject, resolved: Resolved) {
        let mut hosts = lock(&self.0);
        let found = &mut hosts.entry(host.to_owned()).or_default().found;
        found.entry((machine.to_owned(), subject)).or_insert(resolved);
    }

    /// Records that an interrupted apply has begun on a host, and may itself have changed its names.
    pub fn mark_begun(&self, host: &str) {
        lock(&self.0).entry(host.to_owned()).or_default().has_begun = true;
    }

    /// Returns the resolutions in the form that a plan stores.
    pub fn to_saved(&self, fingerprinter: &Fingerprinter) -> SavedResolutions {
        let save = |host: &HostResolutions| -> BTreeMap<String, Resolution> {
            let found = host.found.iter().filter(|(_, it)| !it.resolution.value.is_empty());
            found.map(|(key, resolved)| to_saved_entry(key, resolved, fingerprinter)).collect()
        };
        let hosts = lock(&self.0);
        let saved = hosts.iter().map(|(name, host)| (name.clone(), save(host)));
        saved.filter(|(_, entries)| !entries.is_empty()).collect()
    }

    /// Returns a deviation for each name of a host that stands for something else than in a saved plan.
    pub fn deviations(
        &self,
        saved: &SavedResolutions,
        host: &str,
        fingerprinter: &Fingerprinter,
    ) -> Vec<Deviation> {
        let hosts = lock(&self.0);
        let Some(current) = hosts.get(host).filter(|it| !it.has_begun) else { return Vec::new() };
        let is_reviewed = |key: &(String, Subject), resolved: &Resolved| {
            let (fingerprint, now) = to_saved_entry(key, resolved, fingerprinter);
            let is_identified = || current.found.contains_key(&(key.0.clone(), Subject::HostName));
            match (saved.get(host).and_then(|saved| saved.get(&fingerprint)), &key.1) {
                // Another operator may reach the same machine in another way.
                (_, Subject::Address) if is_identified() => true,
                (Some(then), _) => now.is_covered_by(then),
                (None, Subject::RealPath(_)) => resolved.resolution.value.is_empty(),
                (None, _) => true,
            }
        };
        let changed = current.found.iter().filter(|(key, resolved)| !is_reviewed(key, resolved));
        changed.map(|((machine, subject), it)| deviation(host, machine, subject, it)).collect()
    }
}

fn to_saved_entry(
    (machine, subject): &(String, Subject),
    Resolved { resolution, is_secret, .. }: &Resolved,
    fingerprinter: &Fingerprinter,
) -> (String, Resolution) {
    let fingerprint = |text: &str| {
        fingerprinter.fingerprint_text(&fingerprinter.portable_text(text), *is_secret).exact
    };
    let label = match subject {
        Subject::MachineId => "id",
        Subject::HostKey => "key",
        Subject::HostName => "name",
        Subject::Address => "address",
        Subject::RealPath(_) => "path",
        Subject::Files(_) => "files",
    };
    let key = format!("{machine} {label} {}", subject.path().unwrap_or_default());
    (fingerprint(&key), Resolution { value: fingerprint(&resolution.value), ..*resolution })
}

fn deviation(host: &str, machine: &str, subject: &Subject, resolved: &Resolved) -> Deviation {
    let path = subject.path().filter(|_| !resolved.is_secret).unwrap_or("(sensitive)");
    let machine = format!("machine {machine}");
    let (what, expected, found) = match subject {
        Subject::MachineId => (machine, "the planned one", "another machine ID"),
        Subject::HostKey => (machine, "the planned one", "another SSH host key"),
        Subject::HostName => (machine, "the planned one", "another host name"),
        Subject::Address => (machine, "the planned one", "another address"),
        Subject::RealPath(_) => {
            (format!("path {path}"), "the planned location", "that a link has changed it")
        }
        Subject::Files(_) => (format!("directory {path}"), "the reviewed files", "new files"),
    };
    let task = format!("{} ({})", resolved.task.name, resolved.task.place);
    Deviation { host: host.into(), task, what, expected: expected.into(), found: found.into() }
}
