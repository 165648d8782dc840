//! The records in a run's `changes.jsonl`.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The field that holds the digest of a file, crontab, password hash or set of firewall rules.
pub(super) const CONTENT_FIELD: &str = "content";

/// The observed attributes of a resource. Those that a change cannot affect may be left out.
pub(super) type Fields = BTreeMap<String, String>;
/// The state of a resource; `None` if it does not exist.
pub(super) type State = Option<Fields>;

/// A resource that an undo can restore.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Resource {
    /// A file, directory or link, with the links in its parent directories resolved.
    Path(String),
    User(String),
    Group(String),
    /// The crontab of a user. `None` is the agent's user.
    Crontab(Option<String>),
    Parameter(String),
    Mount(String),
    Package(String),
    Service(ServiceManager, String),
    /// All rules of `iptables` or `ip6tables`, since their order matters.
    Iptables(String),
    /// The rules that ufw has loaded from its files.
    Ufw,
    /// Ports that the `firewall` module has opened or closed.
    Port {
        name: String,
        backend: String,
        zone: Option<String>,
    },
    /// A setting that is on or off, with the commands that query, set and clear it.
    Flag {
        kind: String,
        name: String,
        field: String,
        commands: [Vec<String>; 3],
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ServiceManager {
    System,
    User,
    InitScripts,
}

/// One line of the log.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Record {
    /// Written before a change, so that a killed run leaves no change unrecorded.
    Before {
        resource: Resource,
        state: State,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_secret: bool,
        /// True if the task has `diff: false`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        hides_diff: bool,
        /// Why the store does not have the content.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(rename = "unsaved")]
        unsaved_reason: Option<String>,
    },
    After {
        resource: Resource,
        state: State,
    },
    Restart {
        resource: Resource,
        is_reload: bool,
    },
    /// A change that cannot be undone.
    Irreversible {
        label: String,
        reason: String,
    },
}

impl Resource {
    /// Returns the resource's name in messages.
    pub(super) fn label(&self) -> String {
        match self {
            Resource::Path(path) => protocol::byte_text::escape_for_display(path),
            Resource::User(name) => format!("user {name}"),
            Resource::Group(name) => format!("group {name}"),
            Resource::Crontab(Some(user)) => format!("crontab {user}"),
            Resource::Crontab(None) => "crontab".to_owned(),
            Resource::Parameter(name) => format!("parameter {name}"),
            Resource::Mount(path) => format!("mount {path}"),
            Resource::Package(name) => format!("package {name}"),
            Resource::Service(_, name) => format!("service {name}"),
            Resource::Iptables(program) => format!("{program} rules"),
            Resource::Ufw => "firewall ufw".to_owned(),
            Resource::Port { name, .. } => format!("port {name}"),
            Resource::Flag { kind, name, .. } => format!("{kind} {name}"),
        }
    }
}

/// Builds fields from names and values.
pub(super) fn fields<const N: usize>(pairs: [(&str, String); N]) -> Fields {
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns a field, or an empty string if it was not observed.
pub(super) fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}
