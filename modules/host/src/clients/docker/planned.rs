//! Simulates a Docker Engine that an earlier task in the plan installs. It responds like a new,
//! empty engine.

use super::{DockerRequest, DockerResponse, Engine};
use crate::Host;
use crate::overlay::creators::HostObject;
use serde_json::{Value as Json, json};
use std::path::Path;

/// Docker's data directory, which remains after the packages are removed.
const DATA_DIRECTORY: &str = "/var/lib/docker";

impl Host {
    /// In a plan, simulates the response of an empty local engine to a `GET`, if an earlier task
    /// may install Docker on a host that has never had it. Otherwise returns `None`.
    pub(super) fn simulate_planned_engine(
        &mut self,
        engine: &Engine,
        request: &DockerRequest,
    ) -> Option<DockerResponse> {
        let is_local_engine = engine
            .address
            .strip_prefix("unix://")
            .is_some_and(|socket| socket.ends_with("/run/docker.sock"));
        let is_new = !self.has_program("dockerd") && !Path::new(DATA_DIRECTORY).exists();
        if self.is_live() || request.method != "GET" || !is_local_engine || !is_new {
            return None;
        }
        self.overlay().possible_creator_of(HostObject::Program("dockerd"))?;
        Some(empty_engine_response(request.path.split('?').next().unwrap_or_default()))
    }
}

/// Returns a freshly installed engine's response to a `GET` of `path`, according to the Docker
/// Engine API reference.
fn empty_engine_response(path: &str) -> DockerResponse {
    let default_network = |name: &str, driver: &str| json!({"Name": name, "Driver": driver, "Scope": "local", "Containers": {}});
    let networks = [
        default_network("bridge", "bridge"),
        default_network("host", "host"),
        default_network("none", "null"),
    ];
    let response = match path {
        "/containers/json" | "/images/json" => json!([]),
        "/volumes" => json!({"Volumes": []}),
        "/networks" => json!(networks),
        "/info" => json!({"Swarm": {"LocalNodeState": "inactive"}}),
        "/version" => json!({}),
        _ if ["/swarm", "/nodes", "/services", "/secrets", "/configs", "/tasks"]
            .iter()
            .any(|start| path.starts_with(start)) =>
        {
            return error_response(503, "This node is not a swarm manager");
        }
        _ => match networks
            .into_iter()
            .find(|network| path.strip_prefix("/networks/") == network["Name"].as_str())
        {
            Some(network) => network,
            None => return error_response(404, "no such object"),
        },
    };
    DockerResponse {
        status: 200,
        body: response.to_string().into_bytes(),
        ..DockerResponse::default()
    }
}

fn error_response(status: u16, message: &str) -> DockerResponse {
    DockerResponse {
        status,
        body: Json::from_iter([("message", message)]).to_string().into_bytes(),
        ..DockerResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn planned_engine_has_only_default_networks() {
        assert_eq!(empty_engine_response("/containers/web/json").status, 404);
        assert_eq!(empty_engine_response("/networks/bridge").json()["Driver"], "bridge");
        assert_eq!(empty_engine_response("/networks/web").message(), "no such object");
        assert_eq!(
            (
                empty_engine_response("/services").status,
                empty_engine_response("/containers/json").json()
            ),
            (503, json!([]))
        );
    }
}
