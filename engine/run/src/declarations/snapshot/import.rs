//! Adds the hosts and facts that Ansible has recorded to a snapshot.

use super::{OMITTED, RecordedResult, SecretTest, Snapshot, without_secrets};
use crate::vars::fact_names::GATHERED_FACTS;
use protocol::value::{Map, Value};
use std::collections::HashSet;

impl Snapshot {
    /// The query of imported facts. A cache does not say which arguments gathered them.
    pub(crate) const FACT_CACHE_QUERY: &'static str = "fact-cache";

    /// Adds a host of the dynamic inventory whose file name is `source`.
    pub fn import_host(&mut self, name: String, source: &str, groups: Vec<String>) {
        let host = self.hosts.entry(name).or_default();
        if host.source.is_empty() {
            source.clone_into(&mut host.source);
        }
        host.groups.extend(groups);
        host.groups.sort();
        host.groups.dedup();
    }

    /// Adds the gathered facts of a cache entry. The snapshot is as old as its oldest facts.
    pub fn import_facts(
        &mut self,
        host: String,
        cached: &Map,
        gathered_at_seconds: u64,
        has_secret: SecretTest<'_>,
    ) {
        // Each fact is filtered alone, because a secret such as `ansible` occurs in all their names.
        let facts: serde_json::Map<String, serde_json::Value> = gathered_facts(cached, has_secret)
            .map(|(name, value)| {
                let value = if name == "ansible_local" && value.truthy() {
                    OMITTED.into()
                } else {
                    without_secrets(value, name == "ansible_env", has_secret)
                };
                (name.to_owned(), value)
            })
            .collect();
        self.hosts.entry(host).or_default().results.push(RecordedResult {
            query: Snapshot::FACT_CACHE_QUERY.into(),
            module: "setup".into(),
            task: String::new(),
            failed: false,
            returns: serde_json::json!({"ansible_facts": facts}),
            task_path: String::new(),
        });
        *self.contents.entry("setup".into()).or_default() += 1;
        if gathered_at_seconds < self.recorded_at_seconds {
            let time = jiff::Timestamp::from_second(gathered_at_seconds.cast_signed());
            self.recorded_at = time.unwrap_or_default().to_string();
            self.recorded_at_seconds = gathered_at_seconds;
        }
    }
}

/// Returns the entries that `setup` has gathered, which include one for each network interface.
/// A cache also holds whatever `set_fact` and other modules have stored, including decrypted secrets,
/// and their names may have the same prefix.
fn gathered_facts<'c>(
    cached: &'c Map,
    has_secret: SecretTest<'_>,
) -> impl Iterator<Item = (&'c str, &'c Value)> + use<'c> {
    let interfaces = cached.get("ansible_interfaces").and_then(Value::as_list).unwrap_or_default();
    let interfaces = interfaces.iter().filter_map(Value::as_str).filter(|name| !has_secret(name));
    let interfaces: HashSet<String> =
        interfaces.map(|name| name.replace(['-', ':'], "_")).collect();
    let fixed_names: HashSet<&str> = GATHERED_FACTS.split_whitespace().collect();
    cached.iter().filter_map(move |(name, value)| {
        let name = name.as_str()?;
        let short_name = name.strip_prefix("ansible_")?;
        let is_interface = interfaces.contains(short_name) && value.as_map().is_some();
        (is_interface || fixed_names.contains(short_name)).then_some((name, value))
    })
}
