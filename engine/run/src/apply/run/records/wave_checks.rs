//! Collects the health checks of a rolling update's waves, so that an undo can repeat them.

use crate::apply::run::secret_arguments::has_secret_key;
use crate::vars::references::words;
use host::ledger::undo::{CheckAction, CheckQuery, WaveCheck, WaveChecks};
use indexmap::IndexSet;
use language::locks::lock;
use serde_json::Value as Json;
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

/// The arguments with which a check may run on another host. The host that stores a check could alter
/// it, so none of them may name a file.
const DELEGABLE_ARGUMENTS: [&str; 15] = [
    "connect_timeout",
    "delay",
    "follow_redirects",
    "headers",
    "host",
    "method",
    "msg",
    "port",
    "return_content",
    "sleep",
    "state",
    "status_code",
    "timeout",
    "url",
    "validate_certs",
];
const SAFE_METHODS: [&str; 2] = ["GET", "HEAD"];

/// A task that has checked a system's health.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum FoundCheck {
    Repeatable(Box<WaveCheck>),
    /// The name of a task that may change something, or that has a secret.
    Unrepeatable(String),
    /// A task that is a check only if a later assertion reads the variable that it registers.
    Source {
        register: String,
        check: Box<FoundCheck>,
    },
}

/// What the calls of a running task have shown about it as a check.
#[derive(Default)]
pub(crate) struct NotedChecks {
    pub(crate) found: Vec<FoundCheck>,
    /// True if it has called a module for anything but a state that ends within the wave.
    pub(crate) has_call: bool,
    pub(crate) has_http_write: bool,
    pub(crate) has_certain_http_write: bool,
}

/// How far a wave has got on a host. The checks before each new phase describe a state that has ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    #[default]
    Unchanged,
    Changed,
    ServiceChanged,
}

/// What an undo has of a variable in which a wave keeps what it has observed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Observation {
    /// The result of a check, which the undo gets again.
    Check,
    /// The result of a task that is a check only if an assertion reads it.
    Source,
    /// A value that the undo cannot compute again, such as a fact.
    Derived,
    /// An observation from before the wave's change, such as the height that a chain must exceed.
    Outdated,
}

/// By the variable's name.
pub(crate) type Observations = HashMap<String, Observation>;

#[derive(Default)]
struct HostChecks {
    /// The start of the current batch.
    batch: u64,
    phase: Phase,
    current: Vec<FoundCheck>,
    observations: Observations,
    of_earlier_batches: Vec<FoundCheck>,
    unrepeatable_time: Duration,
}

/// The checks of this run, by host.
#[derive(Default)]
pub(crate) struct CheckLog(Mutex<HashMap<String, HostChecks>>);

impl CheckLog {
    fn with_host<T>(&self, host: &str, batch: u64, work: impl FnOnce(&mut HostChecks) -> T) -> T {
        let mut hosts = lock(&self.0);
        let checks = hosts.entry(host.to_owned()).or_default();
        if std::mem::replace(&mut checks.batch, batch) != batch {
            checks.of_earlier_batches.append(&mut checks.current);
            checks.phase = Phase::Unchanged;
            checks.observations.clear();
        }
        work(checks)
    }

    pub(crate) fn add(&self, host: &str, batch: u64, found: Vec<FoundCheck>, elapsed: Duration) {
        self.with_host(host, batch, |checks| {
            if found.iter().any(|it| matches!(it, FoundCheck::Unrepeatable(_))) {
                checks.unrepeatable_time += elapsed;
            }
            checks.current.extend(found);
        });
    }

    /// Records a change of the host.
    pub(crate) fn advance(&self, host: &str, batch: u64, phase: Phase) {
        self.with_host(host, batch, |checks| {
            if phase > checks.phase {
                checks.phase = phase;
                checks.current.clear();
                checks.observations.values_mut().for_each(|it| *it = Observation::Outdated);
            }
        });
    }

    /// Returns true if the wave has changed the host.
    pub(crate) fn has_changed(&self, host: &str, batch: u64) -> bool {
        self.with_host(host, batch, |checks| checks.phase > Phase::Unchanged)
    }

    /// Records what variables hold now. `None` is for a value that is no observation.
    pub(crate) fn assign(
        &self,
        host: &str,
        batch: u64,
        variables: Vec<(String, Option<Observation>)>,
    ) {
        self.with_host(host, batch, |checks| {
            for (name, observation) in variables {
                match observation {
                    Some(observation) => checks.observations.insert(name, observation),
                    None => checks.observations.remove(&name),
                };
            }
        });
    }

    pub(crate) fn observations(&self, host: &str, batch: u64) -> Observations {
        self.with_host(host, batch, |checks| checks.observations.clone())
    }

    /// Makes an undo store the checks of the state that it restores.
    pub(crate) fn restore(&self, host: &str, checks: &WaveChecks) {
        let repeatable =
            checks.repeatable.iter().cloned().map(Box::new).map(FoundCheck::Repeatable);
        let others = checks.unrepeatable.iter().cloned().map(FoundCheck::Unrepeatable);
        self.add(
            host,
            0,
            repeatable.chain(others).collect(),
            Duration::from_millis(checks.unrepeatable_ms),
        );
    }

    pub(crate) fn of_host(&self, host: &str) -> WaveChecks {
        let (hosts, mut all) = (lock(&self.0), WaveChecks::default());
        let Some(checks) = hosts.get(host) else { return all };
        all.unrepeatable_ms = checks.unrepeatable_time.as_millis() as u64;
        let mut sources: HashMap<&str, &FoundCheck> = HashMap::new();
        for found in checks.of_earlier_batches.iter().chain(&checks.current) {
            match found {
                FoundCheck::Source { register, check } => _ = sources.insert(register, check),
                FoundCheck::Unrepeatable(name) => _ = all.unrepeatable.insert(name.clone()),
                FoundCheck::Repeatable(check) => {
                    if let CheckAction::Query(CheckQuery { register: Some(name), .. }) =
                        &check.action
                    {
                        sources.remove(name.as_str());
                    }
                    let conditions = check.action.conditions();
                    let read: IndexSet<&str> =
                        conditions.iter().flat_map(|text| words(text)).collect();
                    let needed =
                        read.iter().filter_map(|name| sources.get(name)).map(
                            |source| match source {
                                FoundCheck::Repeatable(source) => Some((**source).clone()),
                                _ => None,
                            },
                        );
                    match needed.collect::<Option<Vec<_>>>() {
                        Some(needed) => {
                            all.repeatable.extend(needed.into_iter().chain([(**check).clone()]))
                        }
                        None => _ = all.unrepeatable.insert(check.name.clone()),
                    }
                }
            }
        }
        all
    }
}

/// Returns true if a check only reads, and names no secret. It must hold both when a check is stored
/// and when it is read back.
pub(crate) fn is_repeatable(check: &WaveCheck) -> bool {
    let is_expression = |text: &&String| !text.contains("{{") && !text.contains("{%");
    let is_safe_action = match &check.action {
        CheckAction::Query(query) => is_safe_query(query),
        _ => true,
    };
    is_safe_action
        && check.action.conditions().iter().all(is_expression)
        && !check.variables.iter().any(has_secret_entry)
}

fn is_safe_query(query: &CheckQuery) -> bool {
    let CheckQuery { module, args, delegate, .. } = query;
    let is_safe_method = |method: &Json| {
        SAFE_METHODS
            .iter()
            .any(|safe| method.as_str().is_some_and(|it| it.eq_ignore_ascii_case(safe)))
    };
    let traits = modules::registry::traits(module);
    let may_delegate = traits.is_health_check
        && args.keys().all(|name| DELEGABLE_ARGUMENTS.contains(&name.as_str()));
    modules::registry::is_read_only(module)
        && args.get("method").is_none_or(is_safe_method)
        && !(traits.sends_http_request
            && ["src", "dest"].iter().any(|name| args.contains_key(*name)))
        && !args.iter().any(has_secret_entry)
        && (delegate.is_none() || may_delegate)
}

fn has_secret_entry((name, value): (&String, &Json)) -> bool {
    has_secret_key(name) || contains_secret_entry(value)
}

fn contains_secret_entry(value: &Json) -> bool {
    match value {
        Json::Object(entries) => entries.iter().any(has_secret_entry),
        Json::Array(items) => items.iter().any(contains_secret_entry),
        _ => false,
    }
}
