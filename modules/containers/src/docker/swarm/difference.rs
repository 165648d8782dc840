//! Compares the changes that the Docker CLI requests for a stack with the swarm's current state.

use crate::docker::{json_at, json_to_value};
use host::clients::docker::dry_run::InterceptedRequest;
use protocol::change::Change;
use protocol::value::Value;
use serde_json::{Map, Value as Json};

/// Defaults that Docker fills in for omitted fields.
const DOCKER_DEFAULTS: [(&str, &str); 7] = [
    ("Isolation", "default"),
    ("Runtime", "container"),
    ("FailureAction", "pause"),
    ("Order", "stop-first"),
    ("Protocol", "tcp"),
    ("PublishMode", "ingress"),
    ("Condition", "any"),
];

/// The swarm's current objects for a stack.
#[derive(Debug, Default)]
pub(super) struct Stack {
    pub(super) services: Vec<Json>,
    /// All networks, since services may also use networks outside the stack.
    pub(super) networks: Vec<Json>,
    pub(super) secrets: Vec<Json>,
    pub(super) configs: Vec<Json>,
}

impl Stack {
    /// Returns true if the stack `name` has no services, secrets, configs or networks of its own.
    pub(super) fn is_empty(&self, name: &str) -> bool {
        let belongs_to_stack =
            |network: &Json| network["Labels"]["com.docker.stack.namespace"] == name;
        self.services.is_empty()
            && self.secrets.is_empty()
            && self.configs.is_empty()
            && !self.networks.iter().any(belongs_to_stack)
    }

    /// Returns the name and spec of each service.
    pub(super) fn specs(&self) -> Vec<(String, Json)> {
        self.services
            .iter()
            .map(|s| {
                (
                    json_at(s, "Spec.Name").as_str().unwrap_or_default().to_string(),
                    s["Spec"].clone(),
                )
            })
            .collect()
    }

    /// Adds to `change` a field for everything that these intercepted API requests of Docker's CLI
    /// would alter.
    pub(super) fn diff_requests(&self, requests: &[InterceptedRequest], change: Change) -> Change {
        requests.iter().fold(change, |change, request| self.diff_request(request, change))
    }

    /// Adds to `change` what one intercepted API request would create, delete or alter.
    fn diff_request(&self, request: &InterceptedRequest, change: Change) -> Change {
        let mut parts = request.path.trim_start_matches('/').split(['/', '?']);
        let (kind, id) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let noun = kind.trim_end_matches('s');
        if id == "create" {
            let image = json_at(&request.body, "TaskTemplate.ContainerSpec.Image");
            let what = if image.is_null() { "present".into() } else { json_to_value(image) };
            return change.field(
                &format!("{noun} {}", str_or_empty(&request.body["Name"])),
                Value::Null,
                what,
            );
        }
        let all = match kind {
            "services" => &self.services,
            "networks" => &self.networks,
            "secrets" => &self.secrets,
            _ => &self.configs,
        };
        let existing = all
            .iter()
            .find(|object| object["ID"] == id || object["Id"] == id)
            .map_or(&Json::Null, |object| &object["Spec"]);
        let title = format!("{noun} {}", str_or_empty(&existing["Name"]));
        if request.method == "DELETE" {
            return change.field(&title, "present", Value::Null);
        }
        let (mut before, mut after) =
            (self.normalise("", existing), self.normalise("", &request.body));
        if kind == "secrets" {
            // A secret's content can be neither read nor changed.
            (before, after) = (before["Labels"].take(), after["Labels"].take());
        }
        add_differences(&title, &before, &after, change)
    }

    /// Normalises a spec for comparison: drops empty values, defaults and secret and config IDs,
    /// and replaces network IDs by names. `key` is the field that holds `json`.
    fn normalise(&self, key: &str, json: &Json) -> Json {
        match json {
            Json::Object(map) => {
                let kept =
                    map.iter().filter(|(key, _)| !matches!(key.as_str(), "SecretID" | "ConfigID"));
                let mut out: Map<String, Json> =
                    kept.map(|(key, inner)| (key.clone(), self.normalise(key, inner))).collect();
                out.retain(|_, inner| !inner.is_null());
                if key == "EndpointSpec" && out.get("Mode").is_some_and(|mode| mode == "vip") {
                    out.remove("Mode");
                }
                if key == "Replicated" && !map.contains_key("Replicas") {
                    out.insert("Replicas".into(), 1.into());
                }
                if out.is_empty() { Json::Null } else { Json::Object(out) }
            }
            Json::Array(items) if items.is_empty() => Json::Null,
            Json::Array(items) => {
                Json::Array(items.iter().map(|item| self.normalise(key, item)).collect())
            }
            Json::String(text)
                if text.is_empty() || DOCKER_DEFAULTS.contains(&(key, text.as_str())) =>
            {
                Json::Null
            }
            Json::String(_) if key == "Target" => {
                let network = self.networks.iter().find(|network| network["Id"] == *json);
                network.map_or_else(|| json.clone(), |network| network["Name"].clone())
            }
            Json::Bool(false) => Json::Null,
            Json::Number(number) if number.as_f64() == Some(0.0) && key != "Replicas" => Json::Null,
            other => other.clone(),
        }
    }
}

fn str_or_empty(json: &Json) -> &str {
    json.as_str().unwrap_or_default()
}

/// Compares two JSON values recursively and adds a field to `change` for each difference, named by
/// its path.
fn add_differences(name: &str, before: &Json, after: &Json, change: Change) -> Change {
    if before == after {
        return change;
    }
    let empty = Map::new();
    match (before, after) {
        (Json::Object(_), Json::Object(_) | Json::Null) | (Json::Null, Json::Object(_)) => {
            let (before, after) =
                (before.as_object().unwrap_or(&empty), after.as_object().unwrap_or(&empty));
            let keys = before.keys().chain(after.keys().filter(|key| !before.contains_key(*key)));
            keys.fold(change, |change, key| {
                // Omit these nesting levels from field names, and skip the CLI's label, which
                // repeats the image.
                let name = match key.as_str() {
                    "TaskTemplate" | "ContainerSpec" => name.to_string(),
                    "com.docker.stack.image" => return change,
                    key => format!("{name} {key}"),
                };
                add_differences(
                    &name,
                    before.get(key).unwrap_or(&Json::Null),
                    after.get(key).unwrap_or(&Json::Null),
                    change,
                )
            })
        }
        _ if name.ends_with(" Env") => add_env_differences(name, before, after, change),
        (Json::Array(before), Json::Array(after))
            if before.len() == 1 && after.len() == 1 && after[0].is_object() =>
        {
            add_differences(name, &before[0], &after[0], change)
        }
        _ => change.field(name, json_to_value(before), json_to_value(after)),
    }
}

/// Adds a field to `change` for each environment variable that differs, with its values marked
/// secret.
fn add_env_differences(name: &str, before: &Json, after: &Json, change: Change) -> Change {
    let pairs = |json: &Json| -> Vec<(String, String)> {
        let lines = json.as_array().into_iter().flatten().map(str_or_empty);
        lines
            .map(|line| line.split_once('=').unwrap_or((line, "")))
            .map(|(k, v)| (k.to_string(), v.to_string()))
            .collect()
    };
    let (before, after) = (pairs(before), pairs(after));
    let lookup = |all: &[(String, String)], name: &str| {
        all.iter().find(|(n, _)| n == name).map(|(_, v)| v.clone())
    };
    let names = before
        .iter()
        .chain(after.iter().filter(|(name, _)| lookup(&before, name).is_none()))
        .map(|(name, _)| name);
    names.fold(change, |change, variable| {
        match (lookup(&before, variable), lookup(&after, variable)) {
            (actual, wanted) if actual == wanted => change,
            (actual, wanted) => change.field(
                &format!("{name} {variable}"),
                Value::from(actual).into_secret(),
                Value::from(wanted).into_secret(),
            ),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;
    use protocol::kind::Kind;
    use serde_json::json;

    /// Returns a service as Docker stores it, and the same service as the CLI sends it.
    fn service() -> (Stack, Json) {
        let kept = json!({"Name": "app_web", "Labels": {"com.docker.stack.image": "web:1"}, "TaskTemplate": {"ContainerSpec": {
            "Image": "web:1", "Env": ["A=1", "KEY=old"], "Isolation": "default", "Secrets": [{"SecretID": "x", "SecretName": "key"}]},
            "Resources": {}, "Networks": [{"Target": "n1", "Aliases": ["web"]}], "ForceUpdate": 0, "Runtime": "container"},
            "Mode": {"Replicated": {"Replicas": 1}}, "UpdateConfig": {"Parallelism": 1, "FailureAction": "pause", "MaxFailureRatio": 0},
            "EndpointSpec": {"Mode": "vip", "Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishMode": "host"}]}});
        let sent = json!({"Name": "app_web", "Labels": {"com.docker.stack.image": "web:1"}, "TaskTemplate": {"ContainerSpec": {
            "Image": "web:1", "Env": ["A=1", "KEY=old"], "Secrets": [{"SecretID": "y", "SecretName": "key"}],
            "Privileges": {"CredentialSpec": null}}, "Placement": {}, "Networks": [{"Target": "app_default", "Aliases": ["web"]}]},
            "Mode": {"Replicated": {}}, "UpdateConfig": {"Parallelism": 1}, "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishMode": "host"}]}});
        let stack = Stack {
            services: vec![json!({"ID": "s1", "Spec": kept})],
            networks: vec![json!({"Id": "n1", "Name": "app_default"})],
            ..Stack::default()
        };
        (stack, sent)
    }

    fn fields(stack: &Stack, wish: InterceptedRequest) -> Vec<(String, String, String)> {
        let change = stack.diff_requests(&[wish], Change::new(Action::Update, Kind::Stack, "app"));
        change
            .fields
            .into_iter()
            .map(|f| (f.name, f.before.redacted().to_string(), f.after.redacted().to_string()))
            .collect()
    }

    fn update(body: Json) -> InterceptedRequest {
        InterceptedRequest {
            method: "POST".into(),
            path: "/services/s1/update?version=3".into(),
            body,
        }
    }

    #[test]
    fn stored_spec_equals_the_sent_spec() {
        let (stack, sent) = service();
        assert_eq!(fields(&stack, update(sent)), []);
    }

    #[test]
    fn parts_that_differ_are_named_and_environments_hidden() {
        let (stack, mut sent) = service();
        sent["TaskTemplate"]["ContainerSpec"]["Image"] = json!("web:2");
        sent["TaskTemplate"]["ContainerSpec"]["Env"] = json!(["A=1", "KEY=new"]);
        sent["Mode"]["Replicated"]["Replicas"] = json!(0);
        let shown = |name: &str, before: &str, after: &str| {
            (name.to_string(), before.to_string(), after.to_string())
        };
        assert_eq!(
            fields(&stack, update(sent)),
            [
                shown("service app_web Image", "web:1", "web:2"),
                shown("service app_web Env KEY", "(sensitive)", "(sensitive)"),
                shown("service app_web Mode Replicated Replicas", "1", "0"),
            ]
        );
    }

    #[test]
    fn additions_and_removals() {
        let (stack, sent) = service();
        let made = InterceptedRequest {
            method: "POST".into(),
            path: "/services/create".into(),
            body: sent,
        };
        assert_eq!(
            fields(&stack, made),
            [("service app_web".into(), "None".into(), "web:1".into())]
        );
        let gone = InterceptedRequest {
            method: "DELETE".into(),
            path: "/services/s1".into(),
            body: Json::Null,
        };
        assert_eq!(
            fields(&stack, gone),
            [("service app_web".into(), "present".into(), "None".into())]
        );
    }
}
