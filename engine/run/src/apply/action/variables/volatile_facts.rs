//! Facts that change between plan and apply even if nobody modifies the host.

use protocol::value::{Map, Value};

/// Paths of volatile facts. `*` matches every element of a list.
const VOLATILE_FACTS: [&str; 15] = [
    "loadavg",
    "memfree_mb",
    "memory_mb.nocache",
    "memory_mb.real.free",
    "memory_mb.real.used",
    "memory_mb.swap.cached",
    "memory_mb.swap.free",
    "memory_mb.swap.used",
    "mounts.*.block_available",
    "mounts.*.block_used",
    "mounts.*.inode_available",
    "mounts.*.inode_used",
    "mounts.*.size_available",
    "swapfree_mb",
    "uptime_seconds",
];

/// The entries of `date_time` that are not volatile.
const TIME_ZONE_FACTS: [&str; 3] = ["tz", "tz_dst", "tz_offset"];

/// Replaces volatile facts with unknown values.
pub(super) fn mark_unknown(facts: &mut Map) {
    for path in VOLATILE_FACTS {
        let names: Vec<&str> = path.split('.').collect();
        if let Some(fact) = facts.get_mut(format!("ansible_{}", names[0]).as_str()) {
            *fact = with_unknown(fact, &names[1..], path);
        }
    }
    if let Some(date_time) = facts.get_mut("ansible_date_time")
        && let Some(entries) = date_time.as_map()
    {
        let entry = |(name, value): (&Value, &Value)| {
            let is_stable = name.as_str().is_some_and(|name| TIME_ZONE_FACTS.contains(&name));
            (
                name.clone(),
                if is_stable { value.clone() } else { Value::unknown("the current time") },
            )
        };
        *date_time = entries.iter().map(entry).collect::<Map>().into();
    }
}

/// Returns `value` with the entry at `path` replaced by an unknown value labelled `fact`.
fn with_unknown(value: &Value, path: &[&str], fact: &str) -> Value {
    match (path, value) {
        ([], _) => Value::unknown(format!("the fact {fact}")),
        (["*", rest @ ..], Value::List(items)) => {
            Value::list(items.iter().map(|item| with_unknown(item, rest, fact)))
        }
        ([name, rest @ ..], Value::Map(entries)) => {
            let mut entries = Map::clone(entries);
            if let Some(entry) = entries.get_mut(*name) {
                *entry = with_unknown(entry, rest, fact);
            }
            entries.into()
        }
        _ => value.clone(),
    }
}
