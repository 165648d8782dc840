//! The `docker_swarm_info` and `docker_node_info` modules: inspect a swarm and its nodes.

/// The `docker_node_info` module: inspects swarm nodes.
pub mod nodes {
    use super::super::node::find_nodes;
    use crate::arguments;
    use crate::docker::{json_at, json_to_value};
    use contract::module;
    use host::Host;
    use protocol::outcome::{ModuleError, Outcome};
    use protocol::value::Value;

    arguments! {
        pub struct Args {
            /// Names or IDs of the nodes. Defaults to all nodes.
            name: Option<Vec<String>>,
            /// Return only the node that the task runs on.
            own as "self": bool = false,
        } with docker connection
    }

    module! {
        name: "docker_node_info", collection: "community.docker", aliases: [], effects: World,
        foresight: Reads,
        doc: "Returns the Docker inspection data of swarm nodes. Run it on a manager.",
        examples: [r#"{"self": true}"#],
    }

    fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
        let engine = args.engine(host)?;
        let all = host.docker_get(&engine, "/nodes")?.unwrap_or_default();
        let all = all.as_array().cloned().unwrap_or_default();
        let found = match (&args.name, args.own) {
            (_, true) => {
                let info = host.docker_get(&engine, "/info")?.unwrap_or_default();
                find_nodes(json_at(&info, "Swarm.NodeID").as_str().unwrap_or_default(), &all)
            }
            (Some(names), false) => names.iter().flat_map(|name| find_nodes(name, &all)).collect(),
            (None, false) => all,
        };
        Ok(Outcome::new().with("nodes", Value::list(found.iter().map(json_to_value))))
    }
}

use super::cluster::SECRET_FIELDS;
use crate::arguments;
use crate::docker::prune::filters_parameter;
use crate::docker::{json_at, json_to_value, with_secret_fields};
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, url_encode};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

arguments! {
    pub struct Args {
        /// List nodes.
        nodes: bool = false,
        /// Filters for the node list.
        nodes_filters: Option<Map>,
        /// List services.
        services: bool = false,
        /// Filters for the service list.
        services_filters: Option<Map>,
        /// List tasks.
        tasks: bool = false,
        /// Filters for the task list.
        tasks_filters: Option<Map>,
        /// Return the key that unlocks locked managers.
        unlock_key: bool = false,
        /// Return all fields of each object instead of a summary.
        verbose_output: bool = false,
    } with docker connection
}

module! {
    name: "docker_swarm_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns information about a swarm. Run it on a manager.",
    examples: [r#"{"nodes": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let facts = ["can_talk_to_docker", "docker_swarm_active", "docker_swarm_manager"];
    let with_false_facts = |error: ModuleError| {
        facts.into_iter().fold(error, |error, fact| error.with_return_value(fact, false))
    };
    let info = host.docker_get(&engine, "/info").map_err(with_false_facts)?.unwrap_or_default();
    let active = json_at(&info, "Swarm.LocalNodeState") == "active";
    let manager = active && json_at(&info, "Swarm.ControlAvailable") == true;
    let status_flags = [
        ("can_talk_to_docker", true),
        ("docker_swarm_active", active),
        ("docker_swarm_manager", manager),
    ];
    if !manager {
        let failure =
            Failure::new("Error running docker swarm module: must run on swarm manager node");
        let failure = status_flags
            .iter()
            .fold(failure, |failure, (name, is_set)| failure.with(name, *is_set));
        return Err(host.defer_failure(failure));
    }
    let swarm = host.docker_get(&engine, "/swarm")?.unwrap_or_default();
    let mut outcome = status_flags
        .iter()
        .fold(Outcome::new(), |outcome, (name, is_set)| outcome.with(name, *is_set))
        .with("swarm_facts", with_secret_fields(&swarm, &SECRET_FIELDS));
    for (collection, wanted, filters) in [
        ("nodes", args.nodes, &args.nodes_filters),
        ("services", args.services, &args.services_filters),
        ("tasks", args.tasks, &args.tasks_filters),
    ] {
        if wanted {
            let path = format!(
                "/{collection}?filters={}",
                url_encode(&filters_parameter(filters.as_ref()).to_string())
            );
            let list = host.docker_get(&engine, &path)?.unwrap_or_default();
            let nodes = if args.verbose_output || collection == "nodes" {
                Json::Null
            } else {
                host.docker_get(&engine, "/nodes")?.unwrap_or_default()
            };
            let describe = |item: &Json| {
                if args.verbose_output {
                    json_to_value(item)
                } else {
                    json_to_value(&summarize(collection, item, &nodes))
                }
            };
            outcome = outcome
                .with(collection, Value::list(list.as_array().into_iter().flatten().map(describe)));
        }
    }
    if args.unlock_key {
        let key = host.docker_read(&engine, &DockerRequest::new("GET", "/swarm/unlockkey"))?.json();
        outcome = outcome.with("swarm_unlock_key", json_to_value(&key["UnlockKey"]).into_secret());
    }
    Ok(outcome)
}

/// Summarises a node, service or task in the columns that Docker's CLI lists. `collection` is
/// `nodes`, `services` or `tasks`.
fn summarize(collection: &str, item: &Json, nodes: &Json) -> Json {
    let nodes = nodes.as_array().map_or(&[][..], Vec::as_slice);
    match collection {
        "nodes" => json!({
            "ID": item["ID"],
            "Hostname": json_at(item, "Description.Hostname"),
            "Status": json_at(item, "Status.State"),
            "Availability": json_at(item, "Spec.Availability"),
            "ManagerStatus": if json_at(item, "ManagerStatus.Leader") == true { "Leader".into() } else { json_at(item, "ManagerStatus.Reachability").clone() },
            "EngineVersion": json_at(item, "Description.Engine.EngineVersion"),
        }),
        "services" => {
            let mode = json_at(item, "Spec.Mode").as_object().and_then(|mode| mode.keys().next());
            let replicas = json_at(item, "Spec.Mode.Replicated.Replicas");
            json!({
                "ID": item["ID"],
                "Name": json_at(item, "Spec.Name"),
                "Mode": mode,
                "Replicas": if mode.is_some_and(|mode| mode == "Global") { nodes.len().into() } else { replicas.clone() },
                "Image": json_at(item, "Spec.TaskTemplate.ContainerSpec.Image"),
                "Ports": json_at(item, "Endpoint.Ports").as_array().map_or(&[][..], Vec::as_slice),
            })
        }
        _ => json!({
            "ID": item["ID"],
            "ContainerID": json_at(item, "Status.ContainerStatus.ContainerID").as_str().unwrap_or_default(),
            "Image": json_at(item, "Spec.ContainerSpec.Image"),
            "Node": nodes.iter().find(|node| node["ID"] == item["NodeID"]).map(|node| json_at(node, "Description.Hostname")),
            "DesiredState": item["DesiredState"],
            "CurrentState": json_at(item, "Status.State"),
            "Error": json_at(item, "Status.Err"),
        }),
    }
}
