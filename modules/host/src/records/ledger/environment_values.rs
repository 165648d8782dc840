//! Keeps values from the controller's environment out of the ledger. CI systems pass secrets that
//! way, and nothing marks them as secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};

/// A shorter value would match by chance.
const MIN_BYTES: usize = 6;
/// The variables that only describe the operator's session.
pub const SESSION_VARIABLES: [&str; 12] = [
    "HOME",
    "HOSTNAME",
    "LANG",
    "LC_ALL",
    "LOGNAME",
    "PATH",
    "PWD",
    "SHELL",
    "SUDO_USER",
    "TMPDIR",
    "TZ",
    "USER",
];

/// The names and values of the controller's environment variables that occur in a request.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct EnvironmentValues(Vec<(String, String)>);

/// Returns true if the name of an environment variable suggests a credential.
pub fn is_credential_variable(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    ["PASS", "_PWD", "SECRET", "TOKEN", "_KEY", "CREDENTIAL"].iter().any(|part| name.contains(part))
}

fn contains(value: &Value, text: &str) -> bool {
    match value {
        _ if let Some(own) = value.scalar_text() => own.contains(text),
        Value::List(items) => items.iter().any(|item| contains(item, text)),
        Value::Map(fields) => {
            fields.iter().any(|(name, field)| contains(name, text) || contains(field, text))
        }
        Value::Int(number) => number.to_string() == text,
        _ => false,
    }
}

/// Returns the strings that reveal a value, even if a filter has encoded, escaped or indented it.
fn traces(value: &str) -> impl Iterator<Item = String> {
    let decoded = STANDARD.decode(value).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    let longest_word = value
        .split(|c: char| !c.is_ascii_alphanumeric() && !"-_./".contains(c))
        .max_by_key(|word| word.len());
    let forms = [
        Some(value.to_owned()),
        Some(STANDARD.encode(value)),
        decoded,
        longest_word.map(str::to_owned),
    ];
    forms.into_iter().flatten().filter(|form| form.len() >= MIN_BYTES)
}

impl EnvironmentValues {
    /// Selects the `variables` that occur in a task's arguments or `environment`.
    pub fn find(
        variables: Vec<(String, String)>,
        args: &Map,
        environment: &[(String, String)],
    ) -> EnvironmentValues {
        let occurs = |text: &String| {
            args.values().any(|value| contains(value, text))
                || environment.iter().any(|(_, value)| value.contains(text))
        };
        let mut found = Vec::new();
        for (name, value) in variables {
            if !SESSION_VARIABLES.contains(&name.as_str()) {
                found.extend(traces(value.trim()).filter(occurs).map(|text| (name.clone(), text)));
            }
        }
        EnvironmentValues(found)
    }

    /// Returns true if none occurs.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has_credential(&self) -> bool {
        self.0.iter().any(|(name, _)| is_credential_variable(name))
    }

    pub(super) fn occur_in(&self, value: &Value) -> bool {
        self.0.iter().any(|(_, text)| contains(value, text))
    }

    /// Drops the values that a resource's name reveals anyway, such as a release in a path.
    pub(super) fn remove_revealed_by(&mut self, resource: &str) {
        self.0.retain(|(name, text)| is_credential_variable(name) || !resource.contains(text));
    }
}
