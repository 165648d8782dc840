//! The fact cache: one JSON file per host, in the format of Ansible's `jsonfile` cache plugin.

use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// The file name prefix that Ansible 2.19 uses to mark the format.
const FORMAT_PREFIX: &str = "s1_";

/// A directory of cached facts.
#[derive(Debug, Clone)]
pub struct FactCache {
    /// `fact_caching_connection`.
    pub folder: PathBuf,
    /// `fact_caching_prefix`.
    pub prefix: String,
    /// `fact_caching_timeout`; `None` if facts never expire.
    pub timeout: Option<Duration>,
}

impl FactCache {
    fn path(&self, host: &str) -> Option<PathBuf> {
        // A name with a slash could escape the directory.
        (!host.contains('/'))
            .then(|| self.folder.join(format!("{}{FORMAT_PREFIX}{host}", self.prefix)))
    }

    /// Returns a host's facts, if they are cached and have not expired.
    pub fn load(&self, host: &str) -> Option<Map> {
        let path = self.path(host)?;
        let age = std::fs::metadata(&path)
            .ok()?
            .modified()
            .ok()
            .and_then(|t| SystemTime::now().duration_since(t).ok());
        if self.timeout.zip(age).is_some_and(|(limit, age)| age > limit) {
            return None;
        }
        let file: Json = serde_json::from_slice(&std::fs::read(path).ok()?).ok()?;
        parse_payload(file.get("__payload__")?.as_str()?)
    }

    /// Returns the host and the facts of a cache file, which may also be from Ansible 2.18 or earlier.
    /// `key` is its name without `fact_caching_prefix`.
    pub fn parse_entry<'k>(key: &'k str, text: &str) -> Option<(&'k str, Map)> {
        let file = Value::parse_json(text).ok()?;
        match file.get("__payload__") {
            Some(payload) => {
                Some((key.strip_prefix(FORMAT_PREFIX)?, parse_payload(payload.as_str()?)?))
            }
            None => Some((key, file.as_map()?.clone())),
        }
    }

    /// Caches a host's facts. If that fails, they are gathered again next time.
    pub fn store(&self, host: &str, facts: &Map) {
        let Some(path) = self.path(host) else { return };
        let cacheable: Map = facts
            .iter()
            .filter(|(_, v)| !v.has_secret() && v.first_unknown().is_none())
            .map(|(k, v)| (k.clone(), v.clone()))
            .collect();
        if cacheable.is_empty() {
            let _ = std::fs::remove_file(path);
            return;
        }
        let payload = Value::from(cacheable).to_json_text();
        let _ = write_atomically(
            &self.folder,
            &path,
            json!({"__payload__": payload}).to_string().as_bytes(),
        );
    }

    /// Removes the facts of these hosts.
    pub fn flush(&self, hosts: impl IntoIterator<Item = impl AsRef<str>>) {
        for path in hosts.into_iter().filter_map(|host| self.path(host.as_ref())) {
            let _ = std::fs::remove_file(path);
        }
    }
}

/// Replaces the file at `path` atomically through a temporary file in `directory`, which is created
/// if missing.
fn write_atomically(directory: &Path, path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    use std::io::Write;
    std::fs::create_dir_all(directory)?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(bytes)?;
    file.persist(path).map_err(|e| e.error)?;
    Ok(())
}

fn parse_payload(payload: &str) -> Option<Map> {
    strip_type_tags(&Value::parse_json(payload).ok()?).as_map().cloned()
}

/// Removes the type tags that Ansible adds to values.
fn strip_type_tags(value: &Value) -> Value {
    match value {
        Value::Map(map) if let Some(inner) = map.get("__ansible_type").and(map.get("value")) => {
            strip_type_tags(inner)
        }
        Value::Map(map) => map
            .iter()
            .map(|(key, item)| (key.clone(), strip_type_tags(item)))
            .collect::<Map>()
            .into(),
        Value::List(items) => Value::list(items.iter().map(strip_type_tags)),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_format_is_compatible_with_ansible() {
        let directory = tempfile::tempdir().unwrap();
        let cache = FactCache {
            folder: directory.path().to_path_buf(),
            prefix: "p_".into(),
            timeout: None,
        };
        assert!(cache.load("h").is_none());
        let facts: Map = [
            (Value::str("ansible_a"), Value::Int(1)),
            (Value::str("b"), Value::list([Value::str("x")])),
        ]
        .into_iter()
        .collect();
        cache.store("h", &facts);
        assert_eq!(cache.load("h"), Some(facts));
        let tagged = r#"{"__payload__": "{\"a\": {\"value\": \"1\", \"tags\": [], \"__ansible_type\": \"_AnsibleTaggedStr\"}}"}"#;
        std::fs::write(directory.path().join("p_s1_k"), tagged).unwrap();
        assert_eq!(cache.load("k").unwrap().get("a"), Some(&Value::str("1")));
        cache.flush(["h"]);
        assert!(cache.load("h").is_none());
        let stale = FactCache { timeout: Some(Duration::ZERO), ..cache };
        std::thread::sleep(Duration::from_millis(5));
        assert!(stale.load("k").is_none());
        assert!(stale.path("../x").is_none());
    }
}
