//! Snapshots: the facts and the results of read-only tasks that a plan has observed.
//!
//! An untrusted branch can print everything in a snapshot, and a host does not say which of its data
//! is secret. Text is therefore recorded only from the modules that return metadata, and from programs
//! that are asked for their version.

mod import;
mod versions;

use indexmap::IndexMap;
use inventory::Inventory;
use language::confinement::Identity;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use language::vault::Vault;
use plan::hidden_values::HiddenValues;
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;
use std::time::{SystemTime, UNIX_EPOCH};
use terminal::plural::pluralize;
pub(crate) use versions::asks_for_version;

const FORMAT: &str = "engine-snapshot";
const VERSION: u32 = 1;

/// Stands for a value that may be secret, or that changes all the time.
const OMITTED: &str = "(not recorded)";

/// The modules whose results describe resources, but do not include their content.
const METADATA_MODULES: [&str; 6] =
    ["setup", "stat", "find", "package_facts", "service_facts", "getent"];

/// The entries in their results that may hold secrets nonetheless. A checksum reveals a short secret,
/// and mount options may include a password.
const OMITTED_ENTRIES: [&str; 8] = [
    "ansible_cmdline",
    "ansible_local",
    "ansible_proc_cmdline",
    "checksum",
    "getent_gshadow",
    "getent_shadow",
    "invocation",
    "options",
];

/// The variables in the fact `ansible_env` that are recorded.
const PUBLIC_ENVIRONMENT: [&str; 9] =
    ["HOME", "LANG", "LOGNAME", "PATH", "PWD", "SHELL", "SUDO_GID", "SUDO_UID", "USER"];

/// The numbers that are recorded from any module.
const STATUS_CODES: [&str; 2] = ["rc", "status"];

/// Returns true if a string contains a secret.
type SecretTest<'a> = &'a dyn Fn(&str) -> bool;

/// A snapshot in the `engine-snapshot` format.
#[derive(Debug, Serialize, Deserialize)]
pub struct Snapshot {
    format: String,
    version: u32,
    #[serde(rename = "made")]
    recorded_at: String,
    #[serde(rename = "made_seconds")]
    recorded_at_seconds: u64,
    /// The number of results of each module.
    contents: BTreeMap<String, usize>,
    hosts: IndexMap<String, RecordedHost>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct RecordedHost {
    /// The file name of the inventory source that lists the host.
    source: String,
    groups: Vec<String>,
    results: Vec<RecordedResult>,
    /// The systemd units that tasks name by an alias, by the alias without `.service`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    unit_aliases: BTreeMap<String, String>,
}

/// The result of one read-only task, or of one item of its loop.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RecordedResult {
    /// The digest of the module and its arguments.
    query: String,
    module: String,
    /// `file:line`.
    task: String,
    pub(crate) failed: bool,
    returns: Json,
    /// Identifies the task within the run that records it.
    #[serde(skip)]
    task_path: String,
}

impl RecordedResult {
    /// Returns the module's return values. Values that the snapshot omits become unknown.
    pub(crate) fn returns(&self) -> Map {
        recorded_json_to_value(&self.returns, &self.query, "").as_map().cloned().unwrap_or_default()
    }
}

/// Converts recorded JSON to a value. Omitted entries become unknown values, which `query` and
/// their `path` identify.
fn recorded_json_to_value(json: &Json, query: &str, path: &str) -> Value {
    match json {
        Json::String(text) if text == OMITTED => {
            let path = path.trim_start_matches(".ansible_facts").trim_start_matches('.');
            let description = format!("`{path}`, which the snapshot omits");
            Value::unknown(
                Identity::of_input(&description, [query, path].concat().as_bytes()).label(),
            )
        }
        Json::Array(items) => {
            Value::list(items.iter().enumerate().map(|(index, item)| {
                recorded_json_to_value(item, query, &format!("{path}.{index}"))
            }))
        }
        Json::Object(entries) => Value::map(entries.iter().map(|(key, item)| {
            (key, recorded_json_to_value(item, query, &format!("{path}.{key}")))
        })),
        scalar => Value::from_json(scalar),
    }
}

fn seconds_since_epoch() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

impl Snapshot {
    /// Returns a snapshot without hosts, recorded now.
    pub fn empty() -> Snapshot {
        Snapshot {
            format: FORMAT.into(),
            version: VERSION,
            recorded_at: plan::document::now(),
            recorded_at_seconds: seconds_since_epoch(),
            contents: BTreeMap::new(),
            hosts: IndexMap::new(),
        }
    }

    /// Reads a snapshot.
    ///
    /// # Errors
    /// Fails if the file is not a snapshot of a supported version.
    pub fn read(path: &Path) -> Result<Snapshot> {
        #[derive(Deserialize)]
        struct Head {
            format: String,
            version: u32,
        }
        let text =
            formats::text::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        let bytes = text.as_bytes();
        let invalid = |reason: String| {
            let error = Diagnostic::input(format!("`{}` is not a valid snapshot", path.display()));
            Box::new(
                error
                    .note(reason)
                    .hint("record one with `engine plan --record FILE` or `engine snapshot`"),
            )
        };
        let head: Head = serde_json::from_slice(bytes).map_err(|e| invalid(e.to_string()))?;
        if head.format != FORMAT || head.version != VERSION {
            let Head { format, version } = head;
            return Err(invalid(format!(
                "it has the format `{format}`, version {version}; this engine reads `{FORMAT}`, version {VERSION}"
            )));
        }
        serde_json::from_slice(bytes).map_err(|e| invalid(e.to_string()))
    }

    /// Writes the snapshot to a file that only its owner can read.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<()> {
        let text = serde_json::to_vec_pretty(self).map_err(std::io::Error::from);
        text.and_then(|text| language::files::write::write_private(path, &text)).map_err(|error| {
            let summary = format!("cannot write the snapshot `{}`", path.display());
            Box::new(Diagnostic::new(Kind::System, summary).note(error.to_string()))
        })
    }

    /// Returns the time of recording, in RFC 3339.
    pub fn recorded_at(&self) -> &str {
        &self.recorded_at
    }

    /// Returns the seconds since the recording.
    pub fn age_seconds(&self) -> u64 {
        seconds_since_epoch().saturating_sub(self.recorded_at_seconds)
    }

    /// Describes the contents: `2 hosts; results of setup (2), stat (4)`.
    pub fn summary(&self) -> String {
        let hosts = pluralize(self.hosts.len(), "host");
        let results: Vec<String> =
            self.contents.iter().map(|(module, count)| format!("{module} ({count})")).collect();
        if results.is_empty() {
            format!("{hosts}; no results")
        } else {
            format!("{hosts}; results of {}", results.join(", "))
        }
    }

    /// Returns each host's name, the file name of its inventory source, and its groups.
    pub fn hosts(&self) -> impl Iterator<Item = (&str, &str, &[String])> {
        let hosts = self.hosts.iter();
        hosts.map(|(name, host)| (name.as_str(), host.source.as_str(), host.groups.as_slice()))
    }

    /// Returns the results of a host's query, in the order in which they were observed.
    pub(super) fn results(&self, host: &str, query: &str) -> Vec<&RecordedResult> {
        let results = self.hosts.get(host).into_iter().flat_map(|host| &host.results);
        results.filter(|result| result.query == query).collect()
    }

    /// Returns the unit that `name` stands for on a host, if it is an alias.
    pub(super) fn aliased_unit(&self, host: &str, name: &str) -> Option<&str> {
        self.hosts.get(host)?.unit_aliases.get(short_unit_name(name)).map(String::as_str)
    }
}

fn short_unit_name(name: &str) -> &str {
    name.strip_suffix(".service").unwrap_or(name)
}

/// Collects the results for a snapshot during a plan with `--record`.
#[derive(Debug, Default)]
pub struct SnapshotRecorder {
    results: Mutex<BTreeMap<String, Vec<(RecordedResult, Map)>>>,
    /// Units by host and alias.
    unit_aliases: Mutex<BTreeMap<(String, String), String>>,
}

impl SnapshotRecorder {
    /// Records that a host resolves `name` to `unit`, if `name` is an alias.
    pub(crate) fn record_unit_alias(&self, host: &str, name: &str, unit: &str) {
        let name = short_unit_name(name);
        if name != short_unit_name(unit) {
            lock(&self.unit_aliases).insert((host.to_owned(), name.to_owned()), unit.to_owned());
        }
    }

    /// Records a result. It replaces that of an earlier attempt of the same task.
    pub(crate) fn record(
        &self,
        host: &str,
        (module, query): (&str, String),
        task: &plan::event::TaskInfo,
        failed: bool,
        asks_for_version: bool,
        returns: &Map,
    ) {
        let observation = RecordedResult {
            query,
            module: module.to_owned(),
            task: task.place.clone(),
            failed,
            returns: Json::Null,
            task_path: task.path.to_string(),
        };
        let mut hosts = lock(&self.results);
        let results = hosts.entry(host.to_owned()).or_default();
        results.retain(|(other, _)| {
            other.query != observation.query || other.task_path != observation.task_path
        });
        let is_metadata = METADATA_MODULES.contains(&module);
        let filter_entry = |(name, value): (&Value, &Value)| {
            let is_code = value.as_int().is_some() && is_one_of(name, &STATUS_CODES);
            let is_version = asks_for_version
                && is_one_of(name, &["stdout", "stderr"])
                && value.as_str().is_some_and(versions::is_version_banner);
            let is_recorded = is_metadata
                || is_code
                || is_version
                || value.as_bool().is_some()
                || !value.truthy();
            (name.clone(), if is_recorded { value.clone() } else { OMITTED.into() })
        };
        results.push((observation, returns.iter().map(filter_entry).collect()));
    }

    /// Returns the snapshot of a run that has ended. Only then does `vault` have all the secrets that
    /// the results must be searched for.
    pub fn finish(&self, inventory: &Inventory, vault: &Vault) -> Snapshot {
        let mut hosts: IndexMap<String, RecordedHost> = IndexMap::new();
        for (name, host) in &inventory.hosts {
            let source = host.source.as_deref().and_then(Path::file_name).unwrap_or_default();
            let (source, groups) = (source.to_string_lossy().into(), inventory.groups_of(name));
            hosts.insert(name.clone(), RecordedHost { source, groups, ..RecordedHost::default() });
        }
        let environment = HiddenValues::collect_without_plan();
        let has_secret =
            |text: &str| !vault.secrets_in(text).is_empty() || environment.occur_in(text);
        let mut contents = BTreeMap::new();
        for (host, results) in std::mem::take(&mut *lock(&self.results)) {
            for (observation, returns) in results {
                *contents.entry(observation.module.clone()).or_default() += 1;
                let returns = without_secrets(&returns.into(), false, &has_secret);
                let observation = RecordedResult { returns, ..observation };
                hosts.entry(host.clone()).or_default().results.push(observation);
            }
        }
        for ((host, alias), unit) in std::mem::take(&mut *lock(&self.unit_aliases)) {
            if !has_secret(&alias) && !has_secret(&unit) {
                hosts.entry(host).or_default().unit_aliases.insert(alias, unit);
            }
        }
        Snapshot { contents, hosts, ..Snapshot::empty() }
    }
}

fn is_one_of(name: &Value, names: &[&str]) -> bool {
    name.as_str().is_some_and(|name| names.contains(&name))
}

/// Converts a value to JSON, with everything that may be secret omitted.
fn without_secrets(value: &Value, is_environment: bool, has_secret: SecretTest<'_>) -> Json {
    let is_secret = |value: &Value| match value {
        Value::Secret(_) | Value::Unknown(_) => true,
        // `$6$…` is a password hash, which some systems keep in /etc/passwd.
        Value::Str(text) => text.starts_with('$') || has_secret(text),
        _ => false,
    };
    match value {
        Value::List(items) => {
            items.iter().map(|item| without_secrets(item, false, has_secret)).collect()
        }
        Value::Map(entries) if !entries.keys().any(is_secret) => {
            let entry = |(name, item): (&Value, &Value)| {
                let is_omitted = is_one_of(name, &OMITTED_ENTRIES) && item.truthy()
                    || is_environment && !is_one_of(name, &PUBLIC_ENVIRONMENT);
                let item = if is_omitted {
                    OMITTED.into()
                } else {
                    without_secrets(item, is_one_of(name, &["ansible_env"]), has_secret)
                };
                (name.to_string(), item)
            };
            Json::Object(entries.iter().map(entry).collect())
        }
        Value::Map(_) => OMITTED.into(),
        _ if is_secret(value) => OMITTED.into(),
        _ => value.to_json(),
    }
}
