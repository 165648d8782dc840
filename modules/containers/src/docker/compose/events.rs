//! Turns Compose's progress messages into changes.

use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::Value;

/// The kinds of resources in progress messages.
const RESOURCE_KINDS: [&str; 4] = ["Container", "Network", "Volume", "Image"];

/// The statuses that Ansible lists in the return value `actions`.
const ACTION_STATUSES: [&str; 8] = [
    "Creating",
    "Recreate",
    "Starting",
    "Restarting",
    "Stopping",
    "Removing",
    "Pulling",
    "Building",
];

/// One progress message, such as `Container shop-web-1 Started`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Event {
    kind: String,
    name: String,
    status: String,
}

/// Returns the distinct events in Compose's plain progress output. If `running` lists the running
/// containers, the stopping of any other container is left out.
pub(super) fn parse(log: &str, running: Option<&[String]>) -> Vec<Event> {
    let mut events = Vec::new();
    for line in log.lines() {
        let line = line.trim_start();
        let line = line.strip_prefix("DRY-RUN MODE -").unwrap_or(line);
        let words: Vec<&str> = line.split_whitespace().collect();
        let [kind, name, status] = words[..] else { continue };
        let name = without_temporary_prefix(name.trim_matches('"'));
        let was_stopped = matches!(status, "Stopping" | "Stopped")
            && running
                .is_some_and(|running| !running.iter().any(|running_name| running_name == name));
        let event =
            Event { kind: kind.to_lowercase(), name: name.to_owned(), status: status.to_owned() };
        if RESOURCE_KINDS.contains(&kind) && !was_stopped && !events.contains(&event) {
            events.push(event);
        }
    }
    events
}

/// Removes the short ID that prefixes a container's name while it is being recreated.
fn without_temporary_prefix(name: &str) -> &str {
    match name.split_once('_') {
        Some((id, rest)) if id.len() == 12 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) => {
            rest
        }
        _ => name,
    }
}

/// Returns the return value `actions`.
pub(super) fn actions(events: &[Event]) -> Value {
    let started = events.iter().filter(|event| ACTION_STATUSES.contains(&event.status.as_str()));
    Value::list(started.map(|Event { kind, name, status }| {
        Value::map([
            ("what", Value::str(kind)),
            ("id", Value::str(name)),
            ("status", Value::str(status)),
        ])
    }))
}

/// Returns the changes that the events describe, sorted by resource because Compose works in
/// parallel.
pub(super) fn changes(events: &[Event], is_dry_run: bool) -> Vec<Change> {
    let mut resources: Vec<(&str, &str)> =
        events.iter().map(|event| (event.kind.as_str(), event.name.as_str())).collect();
    resources.sort_unstable();
    resources.dedup();
    // In a dry run, the containers that it pretends to remove keep their networks in use.
    let plans_container_removal = is_dry_run
        && events
            .iter()
            .any(|event| Kind::of(&event.kind) == Kind::Container && event.status == "Removed");
    let mut changes = Vec::new();
    for (kind, name) in resources {
        let has_status = |status: &str| {
            events
                .iter()
                .any(|event| event.kind == kind && event.name == name && event.status == status)
        };
        let change = |action: Action, before: Value, after: Value| {
            Change::new(action, kind, name).field("state", before, after)
        };
        let update =
            |before: &str, after: &str| change(Action::Update, before.into(), after.into());
        let is_removed = has_status("Removed")
            || Kind::of(kind) == Kind::Network && plans_container_removal && has_status("Removing");
        if is_removed {
            changes.push(change(Action::Delete, "present".into(), Value::Null));
        }
        if has_status("Created") && !has_status("Recreated") {
            let state = if has_status("Started") { "started" } else { "present" };
            changes.push(change(Action::Create, Value::Null, state.into()));
        } else if has_status("Recreated") {
            changes.push(update("present", "recreated"));
        } else if has_status("Restarting") || has_status("Stopped") && has_status("Started") {
            changes.push(update("present", "restarted"));
        } else if has_status("Started") {
            changes.push(update("stopped", "started"));
        } else if has_status("Stopped") && !is_removed {
            changes.push(update("started", "stopped"));
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(log: &str, running: Option<&[String]>, is_dry_run: bool) -> Vec<String> {
        let describe = |change: &Change| {
            format!("{:?} {} {}", change.action, change.name, change.fields[0].after)
        };
        changes(&parse(log, running), is_dry_run).iter().map(describe).collect()
    }

    #[test]
    fn each_resource_has_one_change() {
        let log = " DRY-RUN MODE -  Volume \"shop_data\"  Created\n Container shop-db-1 Running \n \
                   Container shop-web-1 Recreate \n Container shop-web-1 Recreated \n \
                   Container 2a082ce4020b_shop-web-1 Started \n Image app:1 Pulled \n#1 DONE 0.0s\n";
        assert_eq!(
            summary(log, None, true),
            ["Update shop-web-1 recreated", "Create shop_data present"]
        );
    }

    #[test]
    fn only_running_containers_are_stopped() {
        let log = " Container a Stopped \n Container b Stopped \n";
        assert_eq!(summary(log, Some(&["b".to_owned()]), false), ["Update b stopped"]);
    }

    #[test]
    fn a_network_in_use_is_removed_only_in_a_dry_run() {
        let log =
            " Container a Removed \n Network n Removing \n Network n Resource is still in use \n";
        assert_eq!((summary(log, None, true).len(), summary(log, None, false).len()), (2, 1));
    }
}
