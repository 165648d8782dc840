//! The secrets that a run has sent to each host. A value loses its secret marker on the host, so
//! later tasks are scanned for these values.

use super::redaction::Redactor;
use language::locks::lock;
use protocol::hash_map::HashMap;
use protocol::value::{Map, Value};
use std::sync::{Arc, Mutex};

/// Every task is searched for these secrets, so their number must not grow with the size of a loop
/// or of the fleet.
const MAX_SECRETS: usize = 1024;

#[derive(Debug, Default)]
pub(crate) struct HostSecrets {
    hosts: Mutex<HashMap<String, KnownSecrets>>,
    /// The secrets of hosts from which files were fetched. A lookup may read them for any host.
    shared: Mutex<Arc<Redactor>>,
    /// The secrets of background jobs, by job ID.
    jobs: Mutex<HashMap<String, Arc<Redactor>>>,
}

#[derive(Debug, Default)]
struct KnownSecrets {
    /// Used for results. Also includes the other lines of any content with a secret that tasks have
    /// written.
    for_results: Arc<Redactor>,
    /// Used for arguments. Includes only the secret values themselves.
    for_arguments: Arc<Redactor>,
}

fn extend(redactor: &mut Arc<Redactor>, additional: &Redactor) {
    if let Some(extended) = redactor.with_long_secrets_of(additional) {
        *redactor = Arc::new(extended);
    }
}

impl HostSecrets {
    /// Remembers the secret arguments of a task that has changed a host.
    pub(crate) fn remember_arguments(&self, host: &str, arguments: &Redactor) {
        extend(&mut lock(&self.hosts).entry(host.to_owned()).or_default().for_results, arguments);
    }

    /// Remembers the secret values that a task uses. They are on the host even if the task changes
    /// nothing.
    pub(crate) fn remember_values(&self, host: &str, values: &Redactor) {
        if values.secret_strings().next().is_some() {
            let mut hosts = lock(&self.hosts);
            let host_secrets = hosts.entry(host.to_owned()).or_default();
            if host_secrets.for_arguments.secret_strings().count() < MAX_SECRETS {
                extend(&mut host_secrets.for_results, values);
                extend(&mut host_secrets.for_arguments, values);
            }
        }
    }

    /// Remembers values that an argument spec or a module has declared secret, however short they
    /// are.
    pub(crate) fn register(&self, host: &str, values: &Redactor) {
        let mut hosts = lock(&self.hosts);
        let host_secrets = hosts.entry(host.to_owned()).or_default();
        for redactor in [&mut host_secrets.for_results, &mut host_secrets.for_arguments] {
            if let Some(extended) = redactor.with_all_secrets_of(values) {
                *redactor = Arc::new(extended);
            }
        }
    }

    /// Remembers the secret arguments of a background job, whose result a later task may request.
    pub(crate) fn remember_job_secrets(&self, job: String, arguments: Arc<Redactor>) {
        lock(&self.jobs).insert(job, arguments);
    }

    /// Returns the secret arguments of a background job that this run has started.
    pub(crate) fn job_redactor(&self, job: &str) -> Option<Arc<Redactor>> {
        lock(&self.jobs).get(job).cloned()
    }

    /// Shares a host's secret values with all hosts.
    pub(crate) fn share_with_all_hosts(&self, host: &str) {
        let Some(values) =
            lock(&self.hosts).get(host).map(|host_secrets| host_secrets.for_arguments.clone())
        else {
            return;
        };
        let mut shared = lock(&self.shared);
        if shared.secret_strings().count() < MAX_SECRETS {
            extend(&mut shared, &values);
        }
    }

    /// Returns the redactor for the results of a host's later tasks.
    pub(crate) fn result_redactor(&self, host: &str) -> Option<Arc<Redactor>> {
        lock(&self.hosts).get(host).map(|host_secrets| host_secrets.for_results.clone())
    }

    /// Marks the arguments in which a known secret reappears.
    pub(crate) fn mark_known_secrets(&self, host: &str, args: &mut Map) {
        let (host_values, shared) = (
            lock(&self.hosts).get(host).map(|host_secrets| host_secrets.for_arguments.clone()),
            lock(&self.shared).clone(),
        );
        let secrets: Vec<&str> = host_values
            .iter()
            .chain([&shared])
            .flat_map(|redactor| redactor.secret_strings())
            .collect();
        if !secrets.is_empty() {
            args.values_mut().for_each(|value| *value = mark_secrets(value, &secrets));
        }
    }
}

fn mark_secrets(value: &Value, secrets: &[&str]) -> Value {
    match value {
        Value::Str(text) if secrets.iter().any(|secret| contains_word(text, secret)) => {
            value.clone().into_secret()
        }
        Value::List(items) => Value::list(items.iter().map(|item| mark_secrets(item, secrets))),
        Value::Map(map) => map
            .iter()
            .map(|(name, value)| (name.clone(), mark_secrets(value, secrets)))
            .collect::<Map>()
            .into(),
        other => other.clone(),
    }
}

/// Returns true if `text` contains `word` as a whole word. Vaults also hold ordinary names: the
/// user `postgres` must not hide the package `postgresql`.
fn contains_word(text: &str, word: &str) -> bool {
    let is_boundary = |neighbour: Option<char>| neighbour.is_none_or(|c| !c.is_alphanumeric());
    text.match_indices(word).any(|(at, _)| {
        is_boundary(text[..at].chars().next_back())
            && is_boundary(text[at + word.len()..].chars().next())
    })
}
