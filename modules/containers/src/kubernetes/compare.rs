//! Diffs Kubernetes objects and checks whether they are ready.

use protocol::change::{Action, Change};
use protocol::value::Value;
use serde_json::Value as Json;

/// Metadata fields that the server maintains, which diffs ignore.
const SERVER_MANAGED_FIELDS: &[&str] =
    &["managedFields", "resourceVersion", "generation", "creationTimestamp", "uid", "selfLink"];

/// Returns the change from `before` to `after`, or `None` if nothing differs. Null means that the
/// object does not exist.
pub(crate) fn diff_object(
    kind: &str,
    qualified_name: &str,
    before: &Json,
    after: &Json,
) -> Option<Change> {
    let action = match (before.is_null(), after.is_null()) {
        (true, _) => Action::Create,
        (_, true) => Action::Delete,
        _ => Action::Update,
    };
    let mut change = Change::new(action, kind, qualified_name);
    match action {
        Action::Create => {
            for (name, part) in displayed_fields(after) {
                change =
                    change.field(&name, Value::Null, to_value_marking_secrets(kind, &name, &part));
            }
        }
        Action::Delete => change = change.field("state", "present", Value::Null),
        _ => {
            let mut fields = Vec::new();
            collect_differences("", before, after, &mut fields);
            for (name, before, after) in fields {
                change = change.field(
                    &name,
                    to_value_marking_secrets(kind, &name, before),
                    to_value_marking_secrets(kind, &name, after),
                );
            }
            if change.fields.is_empty() {
                return None;
            }
        }
    }
    Some(change)
}

/// Converts an object to a return value, without the `hidden` fields and with a Secret's content
/// marked secret.
pub(crate) fn to_return_value(object: &Json, hidden: &[String]) -> Value {
    let mut object = object.clone();
    for path in hidden {
        remove_field(&mut object, path);
    }
    let kind = object["kind"].as_str().unwrap_or_default().to_string();
    let all = object.as_object().into_iter().flatten();
    Value::map(all.map(|(name, part)| (name, to_value_marking_secrets(&kind, name, part))))
}

/// Removes the field at a dotted path. A name that contains dots is written in brackets:
/// `metadata.annotations[a.b/c]`.
fn remove_field(object: &mut Json, path: &str) {
    let path = path.trim_start_matches('.');
    let (first, rest) = match path.strip_prefix('[').and_then(|bracketed| bracketed.split_once(']'))
    {
        Some((name, rest)) => (name.trim_matches(['"', '\'']), rest),
        None => path.split_at(path.find(['.', '[']).unwrap_or(path.len())),
    };
    match object {
        Json::Object(fields) if rest.is_empty() => drop(fields.shift_remove(first)),
        Json::Object(fields) => {
            fields.get_mut(first).into_iter().for_each(|part| remove_field(part, rest))
        }
        Json::Array(items) => {
            let Some(index) = first.parse().ok().filter(|index| *index < items.len()) else {
                return;
            };
            if rest.is_empty() {
                drop(items.remove(index))
            } else {
                remove_field(&mut items[index], rest)
            }
        }
        _ => {}
    }
}

/// Converts an object's field at `path` to a value, marked secret if it holds a Secret's content.
fn to_value_marking_secrets(kind: &str, path: &str, part: &Json) -> Value {
    let value = Value::from_json(part);
    let is_content = ["data", "stringData"]
        .iter()
        .any(|n| path == *n || path.strip_prefix(n).is_some_and(|rest| rest.starts_with('.')));
    // kubectl's `last-applied-configuration` annotation repeats the content.
    let may_repeat_content = path == "metadata" || path.ends_with("/last-applied-configuration");
    if kind == "Secret"
        && !part.is_null()
        && (is_content || may_repeat_content && part.to_string().contains("last-applied"))
    {
        return value.into_secret();
    }
    value
}

/// Returns the fields to show for a new object: the top-level ones and those of `metadata`, without
/// its identity, `status` and what the server maintains.
fn displayed_fields(object: &Json) -> Vec<(String, Json)> {
    let all = object
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !["apiVersion", "kind", "status"].contains(&name.as_str()));
    let mut out = Vec::new();
    for (name, part) in all {
        if name == "metadata" {
            let entries = part.as_object().into_iter().flatten();
            let entries = entries.filter(|(n, _)| {
                !["name", "namespace"].contains(&n.as_str())
                    && !SERVER_MANAGED_FIELDS.contains(&n.as_str())
            });
            out.extend(entries.map(|(n, p)| (format!("metadata.{n}"), p.clone())));
        } else {
            out.push((name.clone(), part.clone()));
        }
    }
    out
}

/// Collects the path, old and new value of every field that differs, ignoring `status` and the
/// metadata that the server maintains.
fn collect_differences<'a>(
    path: &str,
    before: &'a Json,
    after: &'a Json,
    out: &mut Vec<(String, &'a Json, &'a Json)>,
) {
    let child_path =
        |name: &str| if path.is_empty() { name.to_string() } else { format!("{path}.{name}") };
    match (before, after) {
        (Json::Object(old), Json::Object(new)) => {
            let names = old.keys().chain(new.keys().filter(|name| !old.contains_key(*name)));
            for name in names.filter(|name| {
                !(path.is_empty() && *name == "status"
                    || path == "metadata" && SERVER_MANAGED_FIELDS.contains(&name.as_str()))
            }) {
                let part =
                    |map: &'a serde_json::Map<String, Json>| map.get(name).unwrap_or(&Json::Null);
                collect_differences(&child_path(name), part(old), part(new), out);
            }
        }
        (Json::Array(old), Json::Array(new))
            if old.len() == new.len() && old.iter().chain(new).all(Json::is_object) =>
        {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                let name = old["name"]
                    .as_str()
                    .filter(|name| new["name"] == **name)
                    .map_or_else(|| index.to_string(), str::to_string);
                collect_differences(&format!("{path}[{name}]"), old, new, out);
            }
        }
        _ if before != after => out.push((path.to_string(), before, after)),
        _ => {}
    }
}

/// Merges `declared` recursively into `planned`, to predict an object that is declared again before
/// it exists.
pub(crate) fn deep_merge(planned: &Json, declared: &Json) -> Json {
    let (Json::Object(planned), Json::Object(declared)) = (planned, declared) else {
        return declared.clone();
    };
    let mut out = planned.clone();
    for (name, part) in declared {
        let part =
            planned.get(name).map_or_else(|| part.clone(), |planned| deep_merge(planned, part));
        out.insert(name.clone(), part);
    }
    Json::Object(out)
}

/// A status condition to wait for: its type, status and optional reason.
#[derive(Debug, Clone, Default)]
pub(crate) struct Condition {
    pub(crate) kind: String,
    pub(crate) status: String,
    pub(crate) reason: Option<String>,
}

impl Condition {
    fn is_met_by(&self, object: &Json) -> bool {
        object["status"]["conditions"].as_array().into_iter().flatten().any(|c| {
            c["type"] == *self.kind
                && c["status"].as_str().is_some_and(|s| s.eq_ignore_ascii_case(&self.status))
                && self.reason.as_ref().is_none_or(|reason| c["reason"] == **reason)
        })
    }
}

/// Returns true if the object meets `condition` or, without one, is ready by the rules of its kind.
/// Kinds without such rules are always ready.
pub(crate) fn is_object_ready(object: &Json, condition: Option<&Condition>) -> bool {
    if let Some(condition) = condition {
        return condition.is_met_by(object);
    }
    let (status, number) = (&object["status"], |json: &Json| json.as_i64().unwrap_or(0));
    let is_generation_observed =
        number(&status["observedGeneration"]) >= number(&object["metadata"]["generation"]);
    let wanted = object["spec"]["replicas"].as_i64().unwrap_or(1);
    match object["kind"].as_str().unwrap_or_default() {
        "Deployment" => {
            is_generation_observed
                && ["updatedReplicas", "availableReplicas", "replicas"]
                    .iter()
                    .all(|n| number(&status[*n]) == wanted)
        }
        "StatefulSet" => {
            let is_updated = object["spec"]["updateStrategy"]["type"] == "OnDelete"
                || number(&status["updatedReplicas"]) == wanted;
            is_generation_observed && number(&status["readyReplicas"]) == wanted && is_updated
        }
        "DaemonSet" => {
            let wanted = status["desiredNumberScheduled"].as_i64();
            is_generation_observed
                && wanted.is_some()
                && ["updatedNumberScheduled", "numberAvailable"]
                    .iter()
                    .all(|n| Some(number(&status[*n])) == wanted)
        }
        "Pod" => {
            Condition { kind: "Ready".into(), status: "True".into(), reason: None }
                .is_met_by(object)
                || status["phase"] == "Succeeded"
        }
        "Job" => Condition { kind: "Complete".into(), status: "True".into(), reason: None }
            .is_met_by(object),
        "PersistentVolumeClaim" => status["phase"] == "Bound",
        "CustomResourceDefinition" => {
            Condition { kind: "Established".into(), status: "True".into(), reason: None }
                .is_met_by(object)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn differences() {
        let old = json!({"kind": "Deployment", "metadata": {"generation": 1, "labels": {"a": "1"}}, "status": {"replicas": 1},
            "spec": {"replicas": 1, "containers": [{"name": "web", "image": "a:1", "ports": [1]}]}});
        let mut new = old.clone();
        new["metadata"]["generation"] = json!(2);
        new["status"] = json!({});
        assert_eq!(diff_object("Deployment", "n/web", &old, &new), None);
        new["spec"]["replicas"] = json!(2);
        new["spec"]["containers"][0]["image"] = json!("a:2");
        new["metadata"]["labels"] = json!({"b": "1"});
        let fields: Vec<String> = diff_object("Deployment", "n/web", &old, &new)
            .unwrap()
            .fields
            .into_iter()
            .map(|f| f.name)
            .collect();
        assert_eq!(
            fields,
            [
                "metadata.labels.a",
                "metadata.labels.b",
                "spec.replicas",
                "spec.containers[web].image"
            ]
        );
    }

    #[test]
    fn secrets_stay_secret() {
        let old = json!({"kind": "Secret", "data": {"p": "b2xk"}, "type": "Opaque"});
        let new = json!({"kind": "Secret", "data": {"p": "bmV3"}, "type": "Opaque"});
        for (before, after) in [(&old, &new), (&Json::Null, &new)] {
            let fields = diff_object("Secret", "n/s", before, after).unwrap().fields;
            let reported: Vec<String> = fields
                .iter()
                .flat_map(|f| [f.before.redacted().to_string(), f.after.redacted().to_string()])
                .collect();
            assert!(
                !reported.iter().any(|t| t.contains("b2xk") || t.contains("bmV3")),
                "{reported:?}"
            );
        }
        assert_eq!(
            to_return_value(&new, &[]).redacted().to_string(),
            "{'kind': 'Secret', 'data': '(sensitive)', 'type': 'Opaque'}"
        );
        let hidden = to_return_value(
            &json!({"kind": "X", "metadata": {"name": "n", "managedFields": []}}),
            &["metadata.managedFields".into()],
        );
        assert_eq!(hidden.to_string(), "{'kind': 'X', 'metadata': {'name': 'n'}}");
        let noted = json!({"metadata": {"annotations": {"a.b/c": "1", "d": "2"}}, "spec": {"list": [{"a": 1, "b": 2}]}});
        let hidden = to_return_value(
            &noted,
            &["metadata.annotations[a.b/c]".into(), "spec.list[0].a".into(), "none.here".into()],
        );
        assert_eq!(
            hidden.to_string(),
            "{'metadata': {'annotations': {'d': '2'}}, 'spec': {'list': [{'b': 2}]}}"
        );
    }

    #[test]
    fn readiness() {
        let deployment = |status: Json| json!({"kind": "Deployment", "metadata": {"generation": 2}, "spec": {"replicas": 2}, "status": status});
        let done = json!({"observedGeneration": 2, "replicas": 2, "updatedReplicas": 2, "availableReplicas": 2});
        let mut old = done.clone();
        old["observedGeneration"] = json!(1);
        let mut more = done.clone();
        more["replicas"] = json!(3);
        assert!(is_object_ready(&deployment(done), None));
        assert!(
            !is_object_ready(&deployment(old), None)
                && !is_object_ready(&deployment(more), None)
                && !is_object_ready(&deployment(json!({})), None)
        );
        let pod = json!({"kind": "Pod", "status": {"conditions": [{"type": "Ready", "status": "True", "reason": "Up"}]}});
        assert!(
            is_object_ready(&pod, None)
                && is_object_ready(&json!({"kind": "ConfigMap"}), None)
                && !is_object_ready(&json!({"kind": "Job"}), None)
        );
        let condition = |status: &str, reason: Option<&str>| Condition {
            kind: "Ready".into(),
            status: status.into(),
            reason: reason.map(Into::into),
        };
        assert!(
            is_object_ready(&pod, Some(&condition("true", Some("Up"))))
                && !is_object_ready(&pod, Some(&condition("True", Some("Down"))))
        );
        assert!(!is_object_ready(&pod, Some(&condition("False", None))));
    }
}
