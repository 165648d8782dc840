//! The `docker_node` module: manages swarm nodes.

use crate::arguments;
use crate::docker::{json_at, json_to_value, to_string_map};
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

choices! { pub enum Availability { Active = "active", Pause = "pause", Drain = "drain" } }
choices! { pub enum Role { Manager = "manager", Worker = "worker" } }
choices! { pub enum Labels { Merge = "merge", Replace = "replace" } }

arguments! {
    pub struct Args {
        /// Hostname or ID of the node.
        hostname: String,
        /// Availability of the node for scheduling tasks.
        availability: Option<Availability>,
        /// Role of the node in the swarm.
        role: Option<Role>,
        /// Labels of the node.
        labels: Option<Map>,
        /// Whether `labels` is merged with the existing labels or replaces them.
        labels_state: Labels = Labels::Merge,
        /// Labels to remove.
        labels_to_remove: Option<Vec<String>>,
    } with docker connection
}

module! {
    name: "docker_node", collection: "community.docker", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| task.resources(Kind::SwarmNode, "{hostname}").updated(),
    doc: "Manages the availability, role and labels of a swarm node. Run it on a manager.",
    examples: [r#"{"hostname": "node-1", "availability": "drain", "labels": {"disk": "ssd"}}"#],
}

/// Returns the nodes with this hostname or ID.
pub(super) fn find_nodes(hostname: &str, nodes: &[Json]) -> Vec<Json> {
    let matches_hostname =
        |node: &&Json| node["ID"] == hostname || json_at(node, "Description.Hostname") == hostname;
    nodes.iter().filter(matches_hostname).cloned().collect()
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let key = args.hostname.as_str();
    if matches!(host.planned_state("swarm", "swarm"), Some(Value::Str(state)) if state.as_ref() == "active")
    {
        return Err(ModuleError::Unknown(format!(
            "the node {key}, whose swarm this plan creates or changes"
        )));
    }
    let nodes = host.docker_get(&engine, "/nodes")?.unwrap_or_default();
    let found = find_nodes(key, nodes.as_array().map_or(&[], Vec::as_slice));
    let [node] = found.as_slice() else {
        let message = if found.is_empty() {
            format!("Node {key} not found")
        } else {
            format!("several nodes are named {key}: specify the node ID")
        };
        return Err(host.defer_failure(Failure::new(message)));
    };
    let before = match host.planned_state("swarm node", key) {
        Some(planned_state) => planned_state.to_json(),
        None => node["Spec"].clone(),
    };
    let mut after = before.clone();
    let mut change = Change::new(Action::Update, Kind::SwarmNode, key);
    for (field, path, wanted) in [
        ("availability", "Availability", args.availability.map(|a| a.word())),
        ("role", "Role", args.role.map(|r| r.word())),
    ] {
        if let Some(wanted) = wanted.filter(|wanted| before[path] != *wanted) {
            change = change.field(field, json_to_value(&before[path]), wanted);
            after[path] = json!(wanted);
        }
    }
    let old = before["Labels"].as_object().cloned().unwrap_or_default();
    let mut labels = old.clone();
    let wanted_labels =
        args.labels.as_ref().map(to_string_map).and_then(|l| l.as_object().cloned());
    if args.labels_state == Labels::Replace {
        labels.clear();
    } else {
        labels.retain(|name, _| {
            !args.labels_to_remove.iter().flatten().any(|removed_label| removed_label == name)
        });
    }
    labels.extend(wanted_labels.unwrap_or_default());
    if labels != old {
        change = change.field(
            "labels",
            json_to_value(&Json::Object(old)),
            json_to_value(&Json::Object(labels.clone())),
        );
        after["Labels"] = Json::Object(labels);
    }
    let id = node["ID"].as_str().unwrap_or_default();
    if !change.fields.is_empty() {
        let call = DockerRequest::post(
            format!("/nodes/{}/update?version={}", url_encode(id), json_at(node, "Version.Index")),
            &after,
        );
        host.perform_change(change, Value::from_json(&after), |host| {
            host.docker_modify(&engine, &call)?
                .map(|a| a.require_success(&format!("Failed to update node {key}")))
                .transpose()
                .map(|_| ())
        })?;
    }
    if host.planned_state("swarm node", key).is_some() {
        return Ok(Outcome::new().with_unknown("node"));
    }
    let node = host.docker_get(&engine, &format!("/nodes/{}", url_encode(id)))?.unwrap_or_default();
    Ok(Outcome::new().with("node", json_to_value(&node)))
}
