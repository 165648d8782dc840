//! A minimal Kubernetes API server. It supports discovery, get, list, delete and server-side apply
//! of any object, with field managers, conflicts and dry runs as described in
//! <https://kubernetes.io/docs/reference/using-api/server-side-apply/>. It runs no workloads.
//!
//! [`ControlPlane`] starts a real API server instead.

mod control_plane;
mod fields;

use crate::http::{Request, serve};
use crate::links::lock;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

pub use control_plane::ControlPlane;

/// Objects by API path.
type Store = BTreeMap<String, Value>;

/// An error response: the status code, reason and message.
type ApiError = (u16, &'static str, String);

/// The supported kinds: group and version, kind, plural name, and whether it is namespaced.
const KINDS: [(&str, &str, &str, bool); 7] = [
    ("v1", "Namespace", "namespaces", false),
    ("v1", "Secret", "secrets", true),
    ("v1", "ConfigMap", "configmaps", true),
    ("v1", "Service", "services", true),
    ("v1", "PersistentVolumeClaim", "persistentvolumeclaims", true),
    ("snapshot.storage.k8s.io/v1", "VolumeSnapshot", "volumesnapshots", true),
    ("apps/v1", "StatefulSet", "statefulsets", true),
];

/// Starts a server that runs until the process exits, and returns its URL.
///
/// # Panics
/// If there is no free port.
pub fn start() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap_or_else(|e| panic!("no free port: {e}"));
    let url = format!("http://{}", listener.local_addr().unwrap_or_else(|e| panic!("{e}")));
    let store: Arc<Mutex<Store>> = Arc::default();
    std::thread::spawn(move || {
        serve(&listener, move |request| match handle_request(request, &mut lock(&store)) {
            Ok(document) => (200, document),
            Err((code, reason, message)) => {
                let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message});
                (code, status)
            }
        });
    });
    url
}

fn not_found(path: &str) -> ApiError {
    let mut segments = path.rsplit('/');
    let (name, plural) = (segments.next().unwrap_or_default(), segments.next().unwrap_or_default());
    (404, "NotFound", format!("{plural} {name:?} not found"))
}

/// Milliseconds since the Unix epoch.
fn now_millis() -> u128 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()
}

/// Deletes terminating namespaces and their contents after a delay, like the real namespace
/// controller.
fn reap_namespaces(store: &mut Store) {
    let is_expired = |object: &Value| {
        object["metadata"]["deletionTimestamp"]
            .as_str()
            .and_then(|since| since.parse().ok())
            .is_some_and(|since: u128| now_millis() > since + 1000)
    };
    let expired: Vec<String> = store
        .iter()
        .filter(|(_, object)| is_expired(object))
        .map(|(path, _)| path.clone())
        .collect();
    for path in expired {
        let prefix = format!("{}/", path.replacen("/api/v1", "", 1));
        store.retain(|name, _| *name != path && !name.contains(&prefix));
    }
}

fn handle_request(request: &Request, store: &mut Store) -> Result<Value, ApiError> {
    reap_namespaces(store);
    let path = request.path.as_str();
    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let version =
        path.strip_prefix("/apis/").or_else(|| path.strip_prefix("/api/")).unwrap_or_default();
    if KINDS.iter().any(|kind| kind.0 == version) {
        let kinds = KINDS.iter().filter(|kind| kind.0 == version);
        let list: Vec<Value> =
            kinds.map(|(_, kind, name, namespaced)| json!({"name": name, "kind": kind, "namespaced": namespaced})).collect();
        return Ok(json!({"kind": "APIResourceList", "groupVersion": version, "resources": list}));
    }
    let is_dry_run = parameter(request, "dryRun").is_some();
    match request.method.as_str() {
        "GET" if KINDS.iter().any(|kind| path.ends_with(&format!("/{}", kind.2))) => {
            Ok(list(request, store))
        }
        "GET" => store.get(path).cloned().ok_or_else(|| not_found(path)),
        "DELETE" => {
            let object = store.get_mut(path).ok_or_else(|| not_found(path))?;
            if object["kind"] == "Namespace" && !is_dry_run {
                object["metadata"]["deletionTimestamp"] = now_millis().to_string().into();
                return Ok(object.clone());
            }
            let object = object.clone();
            store.retain(|name, _| is_dry_run || name != path);
            Ok(object)
        }
        "PATCH" => {
            let (path, status) =
                path.strip_suffix("/status").map_or((path, false), |path| (path, true));
            let before = store.get(path).cloned();
            let after = match (&before, request.content_type.contains("apply-patch")) {
                (before, true) => server_side_apply(request, path, before.as_ref(), &body, store)?,
                (None, false) => return Err(not_found(path)),
                (Some(before), false) => {
                    let mut after = before.clone();
                    merge_patch(&mut after, &body);
                    if !status {
                        fields::take_ownership(
                            before,
                            &mut after,
                            &parameter(request, "fieldManager").unwrap_or("unknown".into()),
                        );
                    }
                    after
                }
            };
            let after = validate(before.as_ref(), after)?;
            if !is_dry_run {
                store.insert(path.to_owned(), after.clone());
            }
            Ok(after)
        }
        method => Err((405, "MethodNotAllowed", format!("the server does not allow {method}"))),
    }
}

/// Returns a decoded query parameter.
fn parameter(request: &Request, name: &str) -> Option<String> {
    let value =
        request.query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
    let mut parts = value.split('%');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        text.push(char::from(u8::from_str_radix(part.get(..2)?, 16).ok()?));
        text.push_str(&part[2..]);
    }
    Some(text)
}

fn list(request: &Request, store: &Store) -> Value {
    let labels = parameter(request, "labelSelector").unwrap_or_default();
    let wanted: Vec<(&str, &str)> =
        labels.split(',').filter_map(|label| label.split_once('=')).collect();
    let prefix = format!("{}/", request.path);
    let all = store
        .iter()
        .filter(|(path, _)| path.strip_prefix(&prefix).is_some_and(|name| !name.contains('/')));
    let found = all.filter(|(_, object)| {
        wanted.iter().all(|(name, value)| object["metadata"]["labels"][name] == *value)
    });
    json!({"kind": "List", "apiVersion": "v1", "items": found.map(|(_, object)| object.clone()).collect::<Vec<_>>()})
}

/// Returns the result of a server-side apply to an existing or new object.
fn server_side_apply(
    request: &Request,
    path: &str,
    before: Option<&Value>,
    body: &Value,
    store: &Store,
) -> Result<Value, ApiError> {
    let namespace = body["metadata"]["namespace"].as_str();
    if let Some(namespace) =
        namespace.filter(|name| !store.contains_key(&format!("/api/v1/namespaces/{name}")))
    {
        return Err((404, "NotFound", format!("namespaces {namespace:?} not found")));
    }
    let is_terminating = |name: &str| {
        !store[&format!("/api/v1/namespaces/{name}")]["metadata"]["deletionTimestamp"].is_null()
    };
    if let Some(namespace) = namespace.filter(|name| before.is_none() && is_terminating(name)) {
        return Err((
            403,
            "Forbidden",
            format!(
                "unable to create new content in namespace {namespace} because it is being terminated"
            ),
        ));
    }
    let new_object = || json!({"apiVersion": body["apiVersion"], "kind": body["kind"], "metadata": {"name": body["metadata"]["name"], "uid": path}});
    let mut object = before.cloned().unwrap_or_else(new_object);
    if let Some(namespace) = namespace {
        object["metadata"]["namespace"] = namespace.into();
    }
    let manager = parameter(request, "fieldManager").ok_or((
        400,
        "BadRequest",
        "fieldManager is required for apply patch".to_owned(),
    ))?;
    let force = parameter(request, "force").is_some_and(|force| force == "true");
    let conflicts = fields::apply(&mut object, body, &manager, force);
    if conflicts.is_empty() {
        return Ok(object);
    }
    Err((
        409,
        "Conflict",
        format!("Apply failed with {} conflicts: {}", conflicts.len(), conflicts.join(", ")),
    ))
}

fn merge_patch(object: &mut Value, patch: &Value) {
    let Some(parts) = patch.as_object() else { return object.clone_from(patch) };
    for (name, part) in parts {
        match part {
            Value::Null => drop(object.as_object_mut().and_then(|object| object.remove(name))),
            part => merge_patch(&mut object[name], part),
        }
    }
}

/// Returns the immutable fields of a StatefulSet.
fn immutable_fields(set: &Value) -> BTreeMap<&String, &Value> {
    let all = set["spec"].as_object().into_iter().flatten();
    all.filter(|(name, _)| !["replicas", "template", "updateStrategy"].contains(&name.as_str()))
        .collect()
}

/// Validates the object and adds the server's defaults and its next generation.
fn validate(before: Option<&Value>, mut after: Value) -> Result<Value, ApiError> {
    let (kind, name) = (
        after["kind"].as_str().unwrap_or_default().to_owned(),
        after["metadata"]["name"].as_str().unwrap_or_default().to_owned(),
    );
    let defaults = match kind.as_str() {
        "Service" => json!({"sessionAffinity": "None", "type": "ClusterIP"}),
        "StatefulSet" => {
            json!({"replicas": 1, "podManagementPolicy": "OrderedReady", "revisionHistoryLimit": 10})
        }
        _ => json!({}),
    };
    for (name, value) in defaults.as_object().into_iter().flatten() {
        if after["spec"][name].is_null() {
            after["spec"][name] = value.clone();
        }
    }
    let invalid =
        |why: &str| Err((422, "Invalid", format!("{kind}.apps {name:?} is invalid: {why}")));
    if kind == "StatefulSet" && !after["spec"]["replicas"].is_u64() {
        return invalid("spec.replicas: Invalid value");
    }
    if before.is_some_and(|before| {
        kind == "StatefulSet" && immutable_fields(before) != immutable_fields(&after)
    }) {
        return invalid(
            "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'template', and 'updateStrategy' are forbidden",
        );
    }
    if kind == "PersistentVolumeClaim"
        && before.is_some_and(|before| before["spec"] != after["spec"])
    {
        // Only a bound claim can grow, and nothing binds claims here.
        return invalid("spec: Forbidden: spec is immutable after creation");
    }
    let generation =
        before.and_then(|before| before["metadata"]["generation"].as_u64()).unwrap_or(0);
    let changed = before.is_none_or(|before| before["spec"] != after["spec"]);
    after["metadata"]["generation"] = (generation + u64::from(changed)).into();
    Ok(after)
}
