//! The secrets that a run has sent to each host. A value loses its secret marker on the host, so
//! what the host returns later is searched for these values.

use super::redaction::{KnownSecrets, Redactor};
use language::locks::lock;
use language::vault::Redaction;
use protocol::hash_map::HashMap;
use protocol::value::{Map, Value};
use std::sync::{Arc, Mutex};

/// Every result is searched for these secrets, so their number must not grow with the size of a
/// loop.
const MAX_SECRETS: usize = 1024;

#[derive(Debug, Default)]
pub(crate) struct HostSecrets {
    hosts: Mutex<HashMap<String, SecretsOfHost>>,
    /// The secrets of background jobs, by job ID.
    jobs: Mutex<HashMap<String, Arc<Redactor>>>,
}

#[derive(Debug, Default)]
struct SecretsOfHost {
    /// The secret values, and the other lines of any content with a secret that tasks have written.
    sent: KnownSecrets,
    /// The number of secret values in `sent`.
    value_count: usize,
    /// The values that an argument spec or a module has declared secret. The variables that hold
    /// them carry no marker, so these are the only secrets that arguments are searched for.
    registered: KnownSecrets,
}

impl HostSecrets {
    fn with_host<T>(&self, host: &str, read: impl FnOnce(&mut SecretsOfHost) -> T) -> T {
        let mut hosts = lock(&self.hosts);
        match hosts.get_mut(host) {
            Some(secrets) => read(secrets),
            None => read(hosts.entry(host.to_owned()).or_default()),
        }
    }

    /// Returns the secrets that text from a host may contain.
    pub(crate) fn sent_to(&self, host: &str) -> KnownSecrets {
        self.with_host(host, |secrets| secrets.sent.clone())
    }

    /// Returns the secrets that any text may contain, including the controller's own.
    pub(crate) fn registered_for(&self, host: &str) -> KnownSecrets {
        self.with_host(host, |secrets| secrets.registered.clone())
    }

    /// Remembers the secret arguments of a task that has changed a host.
    pub(crate) fn remember_arguments(&self, host: &str, arguments: &Redactor) {
        self.sent_to(host).add_long(arguments);
    }

    /// Remembers the secret values that a task uses. They are on the host even if the task changes
    /// nothing.
    pub(crate) fn remember_values(&self, host: &str, values: &Redactor) {
        self.with_host(host, |secrets| {
            let count = || secrets.sent.current().secrets().count();
            let before = count();
            if secrets.value_count < MAX_SECRETS {
                secrets.sent.add_long(values);
            }
            secrets.value_count += count() - before;
        });
    }

    /// Remembers values that an argument spec or a module has declared secret, however short they
    /// are.
    pub(crate) fn register(&self, host: &str, values: &Redactor) {
        self.sent_to(host).add_all(values);
        self.registered_for(host).add_all(values);
    }

    /// Remembers the secret arguments of a background job, whose result a later task may request.
    pub(crate) fn remember_job_secrets(&self, job: String, arguments: Arc<Redactor>) {
        lock(&self.jobs).insert(job, arguments);
    }

    /// Returns the secret arguments of a background job that this run has started.
    pub(crate) fn job_redactor(&self, job: &str) -> Option<Arc<Redactor>> {
        lock(&self.jobs).get(job).cloned()
    }

    /// Returns true if a text contains a registered secret.
    pub(crate) fn has_registered(&self, host: &str, text: &str) -> bool {
        self.registered_for(host).current().contains_secret(text)
    }

    /// Marks the arguments that contain a registered secret.
    pub(crate) fn mark_registered(&self, host: &str, args: &mut Map) {
        let registered = self.registered_for(host).current();
        if !registered.is_empty() {
            args.values_mut().for_each(|value| *value = mark_secrets(value, &registered));
        }
    }
}

fn mark_secrets(value: &Value, secrets: &Redaction) -> Value {
    match value {
        _ if let Some(text) = value.scalar_text()
            && (secrets.contains_secret(text)
                || secrets.secrets().any(|secret| contains_word(text, secret))) =>
        {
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

/// Returns true if `text` contains `word` as a whole word, however short it is.
fn contains_word(text: &str, word: &str) -> bool {
    text.match_indices(word)
        .any(|(at, _)| protocol::caseless::is_whole_word(text, &(at..at + word.len())))
}
