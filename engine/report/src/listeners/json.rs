//! The `json` output: the whole run as one machine-readable document.

use super::{JobEvent, Listener, qualified_task_name, string_field};
use crate::ansible::ansible_json;
use language::locks::lock;
use serde_json::{Map, Value as Json, json};
use std::sync::Mutex;
use terminal::output::print;

/// Collects events and prints nothing until the run ends.
#[derive(Default)]
pub struct JsonOutput {
    plays: Mutex<Vec<Json>>,
}

/// Returns the current UTC time in RFC 3339, to the second.
fn now() -> String {
    plan::document::now()
}

/// Returns the JSON entry of a play or task that starts at this moment.
fn started_entry(name: &str, id: &str, path: &str) -> Json {
    json!({"name": name, "id": id, "path": path, "duration": {"start": now()}})
}

impl JsonOutput {
    /// Records a host's result under its task in the current play, with each flag in `flags` (such
    /// as `failed`) set to true.
    fn record_result(&self, data: &Map<String, Json>, flags: &[&str]) {
        let mut plays = lock(&self.plays);
        let tasks = plays.last_mut().and_then(|play| play["tasks"].as_array_mut());
        let uuid = string_field(data, "task_uuid");
        let Some(task) =
            tasks.and_then(|tasks| tasks.iter_mut().rev().find(|task| task["task"]["id"] == uuid))
        else {
            return;
        };
        let mut result = data.get("res").and_then(Json::as_object).cloned().unwrap_or_default();
        flags.iter().for_each(|name| _ = result.insert((*name).to_owned(), true.into()));
        result.insert("action".into(), string_field(data, "task_action").into());
        task["hosts"][string_field(data, "host")] = Json::Object(result);
        task["task"]["duration"]["end"] = now().into();
    }
}

/// Builds the final JSON document from the plays, the counts per host and the data of `set_stats`.
fn build_document(plays: Vec<Json>, data: &Map<String, Json>) -> Json {
    let hosts =
        data.get("processed").and_then(Json::as_object).into_iter().flatten().map(|(host, _)| host);
    let count = |name: &str, host: &str| {
        data.get(name).and_then(|by_host| by_host.get(host)).cloned().unwrap_or_else(|| json!(0))
    };
    let host_stats = |host: &String| {
        let counter_names = ["ok", "changed", "failures", "skipped", "rescued", "ignored"];
        let mut counters: Map<String, Json> = counter_names
            .iter()
            .map(|counter| ((*counter).to_owned(), count(counter, host)))
            .collect();
        counters.insert("unreachable".into(), count("dark", host));
        (host.clone(), Json::Object(counters))
    };
    let stats: Map<String, Json> = hosts.map(host_stats).collect();
    let custom_stats = data.get("artifact_data").cloned().unwrap_or_else(|| json!({}));
    json!({"plays": plays, "stats": stats, "custom_stats": {}, "global_custom_stats": custom_stats})
}

impl Listener for JsonOutput {
    /// Handles a job event: adds it to the document, which is printed when the run ends.
    fn hear(&self, event: &JobEvent, _: &mut dyn FnMut()) {
        let data = &event.data;
        match event.name.as_str() {
            "playbook_on_play_start" => {
                let play = started_entry(
                    string_field(data, "name"),
                    string_field(data, "play_uuid"),
                    string_field(data, "playbook"),
                );
                lock(&self.plays).push(json!({"play": play, "tasks": []}));
            }
            "playbook_on_task_start" => {
                let new_task = json!({"task": started_entry(&qualified_task_name(data), string_field(data, "task_uuid"), string_field(data, "task_path")), "hosts": {}});
                if let Some(tasks) =
                    lock(&self.plays).last_mut().and_then(|play| play["tasks"].as_array_mut())
                    && !tasks.iter().any(|task| task["task"]["id"] == new_task["task"]["id"])
                {
                    tasks.push(new_task);
                }
            }
            "runner_on_ok" => self.record_result(data, &[]),
            "runner_on_failed" => self.record_result(data, &["failed"]),
            "runner_on_skipped" => self.record_result(data, &["skipped"]),
            "runner_on_unreachable" => self.record_result(data, &["unreachable"]),
            "playbook_on_stats" => {
                let plays = std::mem::take(&mut *lock(&self.plays));
                print(&ansible_json(&build_document(plays, data)));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_nested_under_their_tasks() {
        let output = JsonOutput::default();
        let send_event = |name: &str, data: Json| {
            let Json::Object(data) = data else { panic!("not an object") };
            output.hear(&JobEvent { name: name.into(), data }, &mut || {
                panic!("nothing else is printed")
            });
        };
        send_event("playbook_on_play_start", json!({"name": "p", "play_uuid": "1"}));
        for id in ["2", "3", "3"] {
            send_event("playbook_on_task_start", json!({"task": "t", "task_uuid": id}));
        }
        send_event(
            "runner_on_failed",
            json!({"task": "t", "task_uuid": "2", "task_action": "command", "host": "h", "res": {"rc": 1}}),
        );
        let plays = std::mem::take(&mut *lock(&output.plays));
        let all = build_document(
            plays,
            json!({"processed": {"h": 1}, "failures": {"h": 1}}).as_object().expect("a dictionary"),
        );
        assert_eq!(all["plays"][0]["tasks"].as_array().map(Vec::len), Some(2));
        assert_eq!(
            all["plays"][0]["tasks"][0]["hosts"]["h"],
            json!({"rc": 1, "failed": true, "action": "command"})
        );
        assert_eq!(
            (&all["stats"]["h"]["failures"], &all["stats"]["h"]["ok"]),
            (&json!(1), &json!(0))
        );
    }
}
