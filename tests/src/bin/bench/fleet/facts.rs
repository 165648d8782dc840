//! The facts of simulated hosts: those of this machine, with other values wherever real hosts differ.

use protocol::value::{Map, Value};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};
use tests::Program;

/// The parts of the names of facts that identify a host or change all the time.
const INDIVIDUAL: [&str; 18] = [
    "SSH_",
    "address",
    "available",
    "cached",
    "date_time",
    "fqdn",
    "free",
    "hostname",
    "ids",
    "loadavg",
    "machine_id",
    "nodename",
    "serial",
    "_public",
    "uptime",
    "used",
    "uuid",
    "XDG_SESSION_ID",
];

static OWN_FACTS: LazyLock<Value> = LazyLock::new(|| gather().expect("the facts of this machine"));

fn gather() -> Option<Value> {
    let home = tempfile::tempdir().ok()?;
    let run =
        Program::engine(["facts", "-i", "localhost,", "-c", "local"], home.path(), home.path())
            .run();
    Value::parse_json(&run.out).ok()?.as_map()?.get("localhost").cloned()
}

pub(super) fn of_next_host() -> Value {
    static COUNT: AtomicI64 = AtomicI64::new(0);
    vary(&OWN_FACTS, COUNT.fetch_add(1, Ordering::Relaxed), false)
}

fn vary(value: &Value, host: i64, is_individual: bool) -> Value {
    match value {
        Value::Str(text) if is_individual => format!("{text}{host}").into(),
        Value::Int(number) if is_individual => Value::Int(number + host),
        Value::List(items) => Value::list(items.iter().map(|item| vary(item, host, is_individual))),
        Value::Map(entries) => {
            let entry = |(name, item): (&Value, &Value)| {
                let is_listed =
                    INDIVIDUAL.iter().any(|part| name.as_str().is_some_and(|it| it.contains(part)));
                (name.clone(), vary(item, host, is_individual || is_listed))
            };
            entries.iter().map(entry).collect::<Map>().into()
        }
        other => other.clone(),
    }
}
