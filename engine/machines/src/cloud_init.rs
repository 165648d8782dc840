//! The cloud-config that an inventory adds to a machine's seed.

use crate::declaration::invalid_error;
use formats::digest;
use language::diagnostic::Result;
use language::yaml::{Data, Node};
use serde_json::{Map, Value};

/// The keys on which the login and the host names depend.
const RESERVED_KEYS: [&str; 3] = ["ssh_keys", "ssh_deletekeys", "manage_etc_hosts"];
/// The lists that the seed already has. A value of another type would replace their entries.
const LIST_KEYS: [&str; 2] = ["users", "write_files"];

/// A machine's `cloud_init`. It may contain secrets.
#[derive(Clone, Default)]
pub(crate) struct CloudConfig(Map<String, Value>);

impl CloudConfig {
    pub(crate) fn read(node: &Node) -> Result<CloudConfig> {
        let Value::Object(config) = node.raw_value().to_json() else {
            return Err(invalid_error(node, "`cloud_init` must be a dictionary"));
        };
        if let Some(encrypted) = find_encrypted(node) {
            return Err(invalid_error(encrypted, "`cloud_init` cannot contain an encrypted value"));
        }
        for (key, value) in &config {
            let why = if RESERVED_KEYS.contains(&key.as_str()) {
                format!("`cloud_init` cannot set `{key}`, which `engine` sets")
            } else if LIST_KEYS.contains(&key.as_str()) && !value.is_array() {
                format!("`{key}` must be a list")
            } else {
                continue;
            };
            return Err(invalid_error(node.get(key).unwrap_or(node), why));
        }
        Ok(CloudConfig(config))
    }

    /// Returns a digest that does not depend on the order of keys, or `None` if there are none.
    pub(crate) fn digest(&self) -> Option<String> {
        let mut sorted = Value::Object(self.0.clone());
        sorted.sort_all_objects();
        (!self.0.is_empty()).then(|| digest::content_hash(sorted.to_string().as_bytes()))
    }

    /// Adds these settings to the seed's own.
    pub(crate) fn merge_into(&self, user_data: &mut Value) {
        merge(user_data, Value::Object(self.0.clone()));
    }
}

impl std::fmt::Debug for CloudConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

fn find_encrypted(node: &Node) -> Option<&Node> {
    match node.data() {
        Data::Vault(_) => Some(node),
        Data::Unsafe(inner) => find_encrypted(inner),
        Data::List(items) => items.iter().find_map(find_encrypted),
        Data::Map(pairs) => pairs.iter().find_map(|(_, value)| find_encrypted(value)),
        _ => None,
    }
}

/// Merges dictionaries, appends lists, and replaces other values.
fn merge(base: &mut Value, added: Value) {
    match (base, added) {
        (Value::Object(base), Value::Object(added)) => {
            for (key, value) in added {
                merge(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (Value::Array(base), Value::Array(added)) => base.extend(added),
        (base, added) => *base = added,
    }
}
