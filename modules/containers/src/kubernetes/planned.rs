//! Tracks the live and the planned state of a cluster's objects during a plan.

use super::api::{Api, ObjectRef, ResourceKind, crd_defines_kind};
use host::Host;
use protocol::value::Value;
use serde_json::{Value as Json, json};

/// An object that the plan changes.
pub(super) struct PlannedObject {
    /// The live state; null if the plan creates the object.
    pub(super) live_object: Json,
    /// The planned state; null if the plan deletes the object.
    pub(super) planned_state: Json,
}

/// What the plan does to an object's namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NamespaceChange {
    /// The plan neither creates nor deletes the namespace, or the object is cluster-scoped.
    Unchanged,
    /// The plan creates the namespace, so it is still empty.
    Created,
    /// The plan deletes the namespace and everything in it.
    Deleted,
}

/// Returns the key under which a plan remembers objects of this kind. It includes the server's URL,
/// as several clusters may use the same names.
fn overlay_key(kind: &ResourceKind, api: &Api) -> String {
    format!("{}/{} of {}", kind.api_version, kind.kind, api.url())
}

/// Converts what `record` stored back into the object's live state (`there`) and planned state
/// (`now`).
fn decode_stored(stored: &Value) -> PlannedObject {
    let stored = stored.reveal_deep().to_json();
    PlannedObject { live_object: stored["there"].clone(), planned_state: stored["now"].clone() }
}

/// Returns an object's live and planned state if earlier tasks of this plan change it, otherwise
/// `None`.
pub(super) fn lookup(object: &ObjectRef, api: &Api, host: &mut Host) -> Option<PlannedObject> {
    host.planned_state(&overlay_key(&object.kind, api), &object.qualified_name())
        .map(|stored| decode_stored(&stored))
}

/// Stores an object's live and planned states for later tasks of the plan.
pub(super) fn record(
    object: &ObjectRef,
    api: &Api,
    host: &mut Host,
    live_object: &Json,
    planned_state: &Json,
) {
    let stored =
        Value::from_json(&json!({"there": live_object, "now": planned_state})).into_secret();
    host.set_planned_state(&overlay_key(&object.kind, api), &object.qualified_name(), stored);
}

/// Returns whether this plan creates the object's namespace, deletes it, or leaves it alone.
pub(super) fn namespace_change(object: &ObjectRef, api: &Api, host: &mut Host) -> NamespaceChange {
    if !object.kind.namespaced {
        return NamespaceChange::Unchanged;
    }
    match lookup(&ObjectRef::for_namespace(&object.namespace), api, host) {
        Some(stored) if stored.planned_state.is_null() => NamespaceChange::Deleted,
        Some(stored) if stored.live_object.is_null() => NamespaceChange::Created,
        _ => NamespaceChange::Unchanged,
    }
}

/// Returns true if the plan changes any matching object, so that the server's current response
/// would be outdated.
pub(super) fn changes_any(
    kind: &ResourceKind,
    namespace: &str,
    name: Option<&str>,
    api: &Api,
    host: &mut Host,
) -> bool {
    let object = ObjectRef {
        kind: kind.clone(),
        namespace: namespace.to_string(),
        name: name.unwrap_or_default().to_string(),
    };
    if !namespace.is_empty() && namespace_change(&object, api, host) != NamespaceChange::Unchanged {
        return true;
    }
    if host.planned_state(&overlay_key(kind, api), &object.qualified_name()).is_some() {
        return true;
    }
    // Without a namespace or a name, several planned objects may match.
    let (namespace_prefix, name_suffix) = (format!("{namespace}/"), format!("/{}", object.name));
    let is_match = |title: &str| {
        (namespace.is_empty() || title.starts_with(&namespace_prefix))
            && (name.is_none() || title.ends_with(&name_suffix))
    };
    host.overlay().states_of(&overlay_key(kind, api)).any(|(title, _)| is_match(title))
}

/// Returns the kind with this name if this plan creates or changes its CustomResourceDefinition.
pub(super) fn find_kind(
    api_version: &str,
    name: &str,
    api: &Api,
    host: &mut Host,
) -> Option<ResourceKind> {
    let definitions = overlay_key(&ResourceKind::crd(), api);
    let mut all = host
        .overlay()
        .states_of(&definitions)
        .map(|(_, stored)| decode_stored(stored).planned_state);
    let definition = all.find(|definition| crd_defines_kind(definition, api_version, name))?;
    let (spec, names) = (&definition["spec"], &definition["spec"]["names"]);
    Some(ResourceKind::planned(
        api_version,
        names["kind"].as_str()?,
        names["plural"].as_str()?,
        spec["scope"] == "Namespaced",
    ))
}

/// Returns true if this plan or this task deletes the kind's CustomResourceDefinition.
pub(super) fn is_kind_deleted(api_version: &str, name: &str, api: &Api, host: &mut Host) -> bool {
    let definitions = overlay_key(&ResourceKind::crd(), api);
    let is_removed = |stored: PlannedObject| {
        stored.planned_state.is_null() && crd_defines_kind(&stored.live_object, api_version, name)
    };
    api.is_crd_deleted(api_version, name)
        || host
            .overlay()
            .states_of(&definitions)
            .any(|(_, stored)| is_removed(decode_stored(stored)))
}

/// Predicts an object by a three-way merge: applies what the dry run changed from `live_object` to
/// `dry_run_result` onto `planned_state`, its state after earlier tasks of the plan.
pub(super) fn three_way_merge(
    live_object: &Json,
    dry_run_result: &Json,
    planned_state: &Json,
) -> Json {
    if live_object == planned_state || planned_state.is_null() {
        return dry_run_result.clone();
    }
    if live_object == dry_run_result {
        return planned_state.clone();
    }
    match (live_object, dry_run_result, planned_state) {
        (Json::Object(old), Json::Object(new), Json::Object(planned)) => {
            let names =
                planned.keys().chain(new.keys().filter(|name| !planned.contains_key(*name)));
            let part = |name: &String| match (old.get(name), new.get(name), planned.get(name)) {
                (Some(old), Some(new), Some(planned)) => Some(three_way_merge(old, new, planned)),
                (old, new, planned) if old == new => planned.cloned(),
                (_, new, _) => new.cloned(),
            };
            names
                .filter_map(|name| Some((name.clone(), part(name)?)))
                .collect::<serde_json::Map<_, _>>()
                .into()
        }
        (Json::Array(old), Json::Array(new), Json::Array(planned))
            if [old, new, planned].iter().all(|list| all_have_names(list)) =>
        {
            let find = |list: &[Json], name: &Json| {
                list.iter().find(|item| item["name"] == *name).cloned()
            };
            let mut all: Vec<Json> = Vec::new();
            for item in new {
                all.push(match (find(old, &item["name"]), find(planned, &item["name"])) {
                    (Some(old), Some(planned)) => three_way_merge(&old, item, &planned),
                    _ => item.clone(),
                });
            }
            all.extend(
                planned
                    .iter()
                    .filter(|item| {
                        find(old, &item["name"]).is_none() && find(new, &item["name"]).is_none()
                    })
                    .cloned(),
            );
            all.into()
        }
        _ => dry_run_result.clone(),
    }
}

fn all_have_names(list: &[Json]) -> bool {
    list.iter().all(|item| item["name"].is_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successive_changes() {
        let live_object = json!({"spec": {"replicas": 1, "containers": [{"name": "web", "image": "a", "ports": [1]}]}, "data": {"a": "1", "b": "2"}});
        let mut planned = live_object.clone();
        planned["spec"]["replicas"] = json!(3);
        planned["data"] = json!({"a": "1", "c": "3"});
        let mut tried = live_object.clone();
        tried["spec"]["containers"][0]["env"] = json!(["D=4"]);
        let after = three_way_merge(&live_object, &tried, &planned);
        let containers = json!([{"name": "web", "image": "a", "ports": [1], "env": ["D=4"]}]);
        assert_eq!(
            after,
            json!({"spec": {"replicas": 3, "containers": containers}, "data": {"a": "1", "c": "3"}})
        );
        assert_eq!(three_way_merge(&live_object, &live_object, &planned), planned);
        assert_eq!(three_way_merge(&live_object, &planned, &live_object), planned);
    }
}
