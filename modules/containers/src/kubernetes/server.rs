//! A mock API server for tests. It supports discovery, get, list, apply (including dry runs) and
//! delete, with coarse field ownership.

use serde_json::{Value as Json, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

type Store = BTreeMap<String, Json>;

pub(super) struct Server {
    pub(super) url: String,
    store: Arc<Mutex<Store>>,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    pub(super) fn start() -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let store: Arc<Mutex<Store>> = Arc::default();
        let seen: Arc<Mutex<Vec<String>>> = Arc::default();
        let (shared, record) = (Arc::clone(&store), Arc::clone(&seen));
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let _ = serve(stream, &mut shared.lock().expect("no test panics inside"), &record);
            }
        });
        let server = Server { url, store, requests: seen };
        server.put(
            "/api/v1/namespaces/shop",
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}),
        );
        server
    }

    pub(super) fn get(&self, path: &str) -> Option<Json> {
        self.store.lock().expect("no test panics inside").get(path).cloned()
    }

    pub(super) fn put(&self, path: &str, object: Json) {
        self.store.lock().expect("no test panics inside").insert(path.to_string(), object);
    }

    /// Returns the head and body of each request received, in lower case.
    pub(super) fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("no test panics inside").clone()
    }

    pub(super) fn paths(&self) -> Vec<String> {
        self.store.lock().expect("no test panics inside").keys().cloned().collect()
    }
}

/// Reads one HTTP request, records it in `requests`, and responds from the store.
fn serve(
    stream: TcpStream,
    store: &mut Store,
    requests: &Mutex<Vec<String>>,
) -> std::io::Result<()> {
    let mut reader = BufReader::new(stream.try_clone()?);
    let (mut first, mut line, mut length, mut media) =
        (String::new(), String::new(), 0, String::new());
    reader.read_line(&mut first)?;
    let mut head = first.to_lowercase();
    while reader.read_line(&mut line)? > 2 {
        let lower = line.to_lowercase();
        head += &lower;
        length = lower
            .strip_prefix("content-length:")
            .and_then(|n| n.trim().parse().ok())
            .unwrap_or(length);
        media = lower.strip_prefix("content-type:").map_or(media, |m| m.trim().to_string());
        line.clear();
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    requests
        .lock()
        .expect("no test panics inside")
        .push(head + &String::from_utf8_lossy(&body).to_lowercase());
    let body: Json = serde_json::from_slice(&body).unwrap_or_default();
    let mut words = first.split_whitespace();
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let warning = warning_header(path, &body, store);
    let (status, answer) = handle_request(method, path, query, &media, body, store);
    let text = answer.to_string();
    let mut stream = stream;
    write!(
        stream,
        "HTTP/1.1 {status} x\r\n{warning}Content-Length: {}\r\nConnection: close\r\n\r\n{text}",
        text.len()
    )
}

/// Returns a `Warning` header line if the Deployment violates its namespace's pod security
/// standard, otherwise an empty string.
fn warning_header(path: &str, body: &Json, store: &Store) -> &'static str {
    let namespace = path
        .split("/namespaces/")
        .nth(1)
        .and_then(|rest| rest.split_once('/'))
        .map(|(name, _)| name)
        .unwrap_or_default();
    let standard = &store
        .get(&format!("/api/v1/namespaces/{namespace}"))
        .cloned()
        .unwrap_or_default()["metadata"]["labels"]["pod-security.kubernetes.io/enforce"];
    let is_refused = body["kind"] == "Deployment"
        && *standard == "restricted"
        && !body.to_string().contains("seccompProfile");
    if is_refused {
        "Warning: 299 - \"would violate PodSecurity \\\"restricted:latest\\\": seccompProfile\"\r\n"
    } else {
        ""
    }
}

/// Returns the discovery document for a stored CustomResourceDefinition at this path, but only from
/// the third request on, to mimic a server's delay.
fn discovery_document(path: &str, store: &mut Store) -> Option<Json> {
    let version = path.strip_prefix("/apis/")?.to_string();
    let definition = store.values_mut().find(|object| {
        let group = object["spec"]["group"].as_str().unwrap_or_default();
        object["kind"] == "CustomResourceDefinition"
            && format!(
                "{group}/{}",
                object["spec"]["versions"][0]["name"].as_str().unwrap_or_default()
            ) == version
    })?;
    let request_count = definition["status"]["asked"].as_u64().unwrap_or(0);
    definition["status"]["asked"] = json!(request_count + 1);
    let names = &definition["spec"]["names"];
    let kind = json!({"name": names["plural"], "kind": names["kind"], "namespaced": definition["spec"]["scope"] == "Namespaced"});
    (request_count > 1).then(|| json!({"resources": [kind]}))
}

/// Returns an error response: the status code and a Kubernetes `Status` body.
fn error_response(code: u16, message: &str) -> (u16, Json) {
    (
        code,
        json!({"kind": "Status", "message": message, "reason": if code == 409 { "Conflict" } else { "Invalid" }, "code": code}),
    )
}

/// Handles one API request against the store, and returns the status code and body.
fn handle_request(
    method: &str,
    path: &str,
    query: &str,
    media: &str,
    body: Json,
    store: &mut Store,
) -> (u16, Json) {
    let kind = |name: &str, kind: &str, namespaced: bool| json!({"name": name, "kind": kind, "namespaced": namespaced});
    match path {
        "/version" => return (200, json!({"major": "1", "minor": "31", "gitVersion": "v1.31.0"})),
        "/api" => return (200, json!({"versions": ["v1"]})),
        "/apis" => {
            let version = json!({"groupVersion": "apps/v1", "version": "v1"});
            return (
                200,
                json!({"groups": [{"name": "apps", "versions": [version], "preferredVersion": version}]}),
            );
        }
        "/api/v1" => {
            let kinds = [
                json!({"name": "configmaps", "kind": "ConfigMap", "namespaced": true, "singularName": "configmap", "shortNames": ["cm"]}),
                kind("namespaces", "Namespace", false),
                kind("namespaces/status", "Namespace", false),
                kind("secrets", "Secret", true),
            ];
            return (200, json!({"resources": kinds}));
        }
        "/apis/example.org/v1" => {
            return (200, json!({"resources": [kind("widgets", "Widget", true)]}));
        }
        "/apis/apps/v1" => {
            return (200, json!({"resources": [kind("deployments", "Deployment", true)]}));
        }
        "/apis/apiextensions.k8s.io/v1" => {
            return (
                200,
                json!({"resources": [kind("customresourcedefinitions", "CustomResourceDefinition", false)]}),
            );
        }
        _ => {
            if let Some(kinds) = discovery_document(path, store) {
                return (200, kinds);
            }
        }
    }
    let collection = ["configmaps", "namespaces", "secrets", "deployments", "events"]
        .iter()
        .any(|name| path.ends_with(&format!("/{name}")));
    if method == "GET" && collection {
        let label = query
            .split('&')
            .find_map(|part| part.strip_prefix("labelSelector="))
            .unwrap_or_default()
            .replace("%3D", "=");
        let (key, value) = label.split_once('=').unwrap_or_default();
        let child_prefix = format!("{path}/");
        let found = store.iter().filter(|(at, object)| {
            at.starts_with(&child_prefix)
                && (key.is_empty() || object["metadata"]["labels"][key] == value)
        });
        return (
            200,
            json!({"items": found.map(|(_, object)| object.clone()).collect::<Vec<_>>()}),
        );
    }
    let is_dry_run = query.contains("dryRun=All");
    match method {
        "GET" => store
            .get(path)
            .map_or_else(|| error_response(404, "not found"), |object| (200, object.clone())),
        "DELETE" => match store.get_mut(path) {
            None => error_response(404, "not found"),
            // Finalizers delay the deletion.
            Some(object) if !object["metadata"]["finalizers"].is_null() => {
                object["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
                (200, object.clone())
            }
            Some(object) => {
                let object = object.clone();
                let namespace_segment = format!(
                    "/namespaces/{}/",
                    object["metadata"]["name"].as_str().unwrap_or_default()
                );
                store.retain(|name, _| {
                    name != path
                        && !(object["kind"] == "Namespace" && name.contains(&namespace_segment))
                });
                (200, object)
            }
        },
        "POST" => {
            let mut object = body;
            let name = object["metadata"]["name"].as_str().map_or_else(
                || {
                    format!(
                        "{}x7k2p",
                        object["metadata"]["generateName"].as_str().unwrap_or_default()
                    )
                },
                str::to_string,
            );
            object["metadata"]["name"] = json!(name);
            if !is_dry_run {
                store.insert(format!("{path}/{name}"), object.clone());
            }
            (201, object)
        }
        "PATCH" | "PUT" => {
            let namespace = path
                .split("/namespaces/")
                .nth(1)
                .and_then(|rest| rest.split_once('/'))
                .map(|(name, _)| name);
            if namespace
                .is_some_and(|name| !store.contains_key(&format!("/api/v1/namespaces/{name}")))
            {
                return error_response(
                    404,
                    &format!("namespaces {:?} not found", namespace.unwrap_or_default()),
                );
            }
            if media.contains("strategic") && path.starts_with("/apis/example.org/") {
                return error_response(415, "the body of the request was in an unknown format");
            }
            // Replacing an object keeps only its metadata.
            let live_object = store.get(path).map(|live_object| {
                if method == "PUT" {
                    json!({"metadata": live_object["metadata"]})
                } else {
                    live_object.clone()
                }
            });
            match simulate_patch(live_object.as_ref(), query, media, body) {
                Ok(object) if is_dry_run => (200, object),
                Ok(object) => {
                    store.insert(path.to_string(), object.clone());
                    (200, object)
                }
                Err((code, message)) => error_response(code, &message),
            }
        }
        _ => error_response(405, "no such method"),
    }
}

/// Simulates a patch or server-side apply on `live_object`, tracking the owner of each key of `data` and
/// `spec`. Returns the new object, or an error's status code and message.
fn simulate_patch(
    live_object: Option<&Json>,
    query: &str,
    media: &str,
    body: Json,
) -> Result<Json, (u16, String)> {
    // A real server reports schema violations as status 500 without a reason.
    let typed_patch_error =
        |why: &str| Err((500, format!("failed to create typed patch object: {why}")));
    if body["spec"]["replicas"].is_string() {
        return typed_patch_error(
            ".spec.replicas: expected numeric, got &value.valueUnstructured{Value:\"two\"}",
        );
    }
    if let Some(number) = body["data"]
        .as_object()
        .into_iter()
        .flatten()
        .map(|(_, value)| value)
        .find(|value| value.is_number())
    {
        return typed_patch_error(&format!(
            ".data: expected string, got &value.valueUnstructured{{Value:{number}}}"
        ));
    }
    if body["metadata"]["name"].as_str().is_some_and(|name| name.contains('_')) {
        return Err((422, "metadata.name: Invalid value: a lowercase RFC 1123 subdomain".into()));
    }
    let manager =
        query.split('&').find_map(|part| part.strip_prefix("fieldManager=")).unwrap_or("unknown");
    let mut out = live_object.cloned().unwrap_or_else(
        || json!({"metadata": {"uid": "1", "generation": 0, "managedFields": [{"owners": {}}]}}),
    );
    if out["metadata"]["managedFields"].is_null() {
        out["metadata"]["managedFields"] = json!([{"owners": {}}]);
    }
    let before = out.clone();
    if media.contains("merge-patch") {
        out = super::compare::deep_merge(&out, &body);
    } else {
        for (name, part) in
            body.as_object().into_iter().flatten().filter(|(name, _)| *name != "metadata")
        {
            let Some(fields) = part.as_object() else {
                out[name] = part.clone();
                continue;
            };
            let owners = out["metadata"]["managedFields"][0]["owners"]
                .as_object()
                .cloned()
                .unwrap_or_default();
            for (path, owner) in
                owners.iter().filter(|(path, _)| path.starts_with(&format!("{name}.")))
            {
                let key = &path[name.len() + 1..];
                let differs = fields.get(key).is_some_and(|value| out[name][key] != *value);
                if owner != manager && differs && !query.contains("force=true") {
                    return Err((
                        409,
                        format!("conflict with {}: .{path}", owner.as_str().unwrap_or_default()),
                    ));
                }
                if owner == manager && !fields.contains_key(key) {
                    if let Some(part) = out[name].as_object_mut() {
                        part.remove(key);
                    }
                    if let Some(owners) =
                        out["metadata"]["managedFields"][0]["owners"].as_object_mut()
                    {
                        owners.remove(path);
                    }
                }
            }
            for (key, value) in fields {
                if out[name][key] != *value {
                    out[name][key] = value.clone();
                }
                out["metadata"]["managedFields"][0]["owners"][format!("{name}.{key}")] =
                    json!(manager);
            }
        }
        for (name, part) in body["metadata"].as_object().into_iter().flatten() {
            out["metadata"][name] = part.clone();
        }
        out["metadata"]["managedFields"][0]["manager"] = json!(manager);
        out["metadata"]["managedFields"][0]["operation"] = json!("Apply");
    }
    if out["kind"] == "Deployment" && out["spec"]["replicas"].is_null() {
        out["spec"]["replicas"] = json!(1);
    }
    if out["kind"] == "Deployment" {
        let replicas = out["spec"]["replicas"].clone();
        out["status"] = json!({"replicas": replicas, "updatedReplicas": replicas, "availableReplicas": replicas, "observedGeneration": 99});
    }
    if out != before {
        out["metadata"]["generation"] =
            json!(before["metadata"]["generation"].as_i64().unwrap_or(0) + 1);
    }
    Ok(out)
}
