//! A Docker Engine that the packages of a plan bring: until it runs, it answers as a new one does, which holds nothing yet.

use super::{Answer, Call, Engine};
use crate::Host;
use crate::overlay::makers::HostObject;
use serde_json::{Value as Json, json};
use std::path::Path;

/// Where engines keep what they have; it outlives their packages.
const DATA: &str = "/var/lib/docker";

impl Host {
    /// Simulates, in a plan, the answer of an empty local engine to a `GET`, if an earlier task may install Docker on a host that has never
    /// had it. Otherwise returns `None`.
    pub(super) fn engine_to_come(&mut self, engine: &Engine, call: &Call) -> Option<Answer> {
        let is_own = engine.address.strip_prefix("unix://").is_some_and(|socket| socket.ends_with("/run/docker.sock"));
        let is_new = !self.has_program("dockerd") && !Path::new(DATA).exists();
        if self.is_live() || call.method != "GET" || !is_own || !is_new {
            return None;
        }
        self.overlay().maker_of(HostObject::Program("dockerd"))?;
        Some(answer(call.path.split('?').next().unwrap_or_default()))
    }
}

/// Returns what a freshly installed engine answers to a `GET` of `path`, by the reference of Docker's Engine API.
fn answer(path: &str) -> Answer {
    let usual = |name: &str, driver: &str| json!({"Name": name, "Driver": driver, "Scope": "local", "Containers": {}});
    let networks = [usual("bridge", "bridge"), usual("host", "host"), usual("none", "null")];
    let said = match path {
        "/containers/json" | "/images/json" => json!([]),
        "/volumes" => json!({"Volumes": []}),
        "/networks" => json!(networks),
        "/info" => json!({"Swarm": {"LocalNodeState": "inactive"}}),
        "/version" => json!({}),
        _ if ["/swarm", "/nodes", "/services", "/secrets", "/configs", "/tasks"].iter().any(|start| path.starts_with(start)) => {
            return refusal(503, "This node is not a swarm manager");
        }
        _ => match networks.into_iter().find(|network| path.strip_prefix("/networks/") == network["Name"].as_str()) {
            Some(network) => network,
            None => return refusal(404, "there is nothing yet"),
        },
    };
    Answer { status: 200, body: said.to_string().into_bytes(), ..Answer::default() }
}

fn refusal(status: u16, message: &str) -> Answer {
    Answer { status, body: Json::from_iter([("message", message)]).to_string().into_bytes(), ..Answer::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_its_own_networks_and_nothing_else() {
        assert_eq!(answer("/containers/web/json").status, 404);
        assert_eq!(answer("/networks/bridge").json()["Driver"], "bridge");
        assert_eq!(answer("/networks/web").message(), "there is nothing yet");
        assert_eq!((answer("/services").status, answer("/containers/json").json()), (503, json!([])));
    }
}
