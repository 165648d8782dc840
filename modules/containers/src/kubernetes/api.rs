//! A client for the Kubernetes API: discovery, get, list, server-side apply and delete.
//!
//! See <https://kubernetes.io/docs/reference/using-api/api-concepts/> and
//! <https://kubernetes.io/docs/reference/using-api/server-side-apply/>.

use super::config::Cluster;
use super::definition::redact_secret_values;
use host::Host;
use host::clients::docker::url_encode;
use host::clients::http::{Request, Response};
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::cell::RefCell;
use std::collections::HashMap;

/// A resource kind, as reported by API discovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ResourceKind {
    pub(crate) api_version: String,
    pub(crate) kind: String,
    plural: String,
    pub(crate) namespaced: bool,
    /// The singular name and short names.
    aliases: Vec<String>,
    /// True if the kind exists only in the plan, so the server has no such objects and cannot
    /// dry-run them.
    pub(crate) is_planned: bool,
}

impl ResourceKind {
    fn new(api_version: &str, kind: &str, plural: &str, namespaced: bool) -> ResourceKind {
        let (api_version, kind, plural) =
            (api_version.to_string(), kind.to_string(), plural.to_string());
        ResourceKind {
            api_version,
            kind,
            plural,
            namespaced,
            aliases: Vec::new(),
            is_planned: false,
        }
    }

    /// Creates a kind whose CustomResourceDefinition exists only in this plan.
    pub(super) fn planned(
        api_version: &str,
        kind: &str,
        plural: &str,
        namespaced: bool,
    ) -> ResourceKind {
        ResourceKind {
            is_planned: true,
            ..ResourceKind::new(api_version, kind, plural, namespaced)
        }
    }

    /// Returns the kind `CustomResourceDefinition`.
    pub(super) fn crd() -> ResourceKind {
        ResourceKind::new(
            "apiextensions.k8s.io/v1",
            "CustomResourceDefinition",
            "customresourcedefinitions",
            false,
        )
    }

    /// Returns true if this kind is `CustomResourceDefinition`.
    pub(super) fn is_crd(&self) -> bool {
        self.kind == "CustomResourceDefinition"
    }

    /// Returns true if `name` is this kind's name, plural, singular or short name, ignoring case.
    fn matches_name(&self, name: &str) -> bool {
        [&self.kind, &self.plural]
            .into_iter()
            .chain(&self.aliases)
            .any(|known_name| known_name.eq_ignore_ascii_case(name))
    }
}

/// A reference to an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ObjectRef {
    pub(crate) kind: ResourceKind,
    /// Empty for cluster-scoped kinds.
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl ObjectRef {
    /// Returns a reference to the `Namespace` object with this name.
    pub(super) fn for_namespace(name: &str) -> ObjectRef {
        ObjectRef {
            kind: ResourceKind::new("v1", "Namespace", "namespaces", false),
            namespace: String::new(),
            name: name.to_string(),
        }
    }

    /// Returns `namespace/name`, or just the name for a cluster-scoped object.
    pub(crate) fn qualified_name(&self) -> String {
        if self.namespace.is_empty() {
            self.name.clone()
        } else {
            format!("{}/{}", self.namespace, self.name)
        }
    }
}

/// The HTTP method, media type and query string of a write.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WriteOptions<'a> {
    pub(crate) method: &'static str,
    pub(crate) media_type: &'static str,
    /// The query string, without the leading `?`.
    pub(crate) query: &'a str,
}

/// A client for one API server, with a discovery cache.
pub(crate) struct Api {
    cluster: Cluster,
    kinds: HashMap<String, Vec<ResourceKind>>,
    /// CustomResourceDefinitions that were deleted, which also deletes their objects.
    deleted_crds: RefCell<Vec<Json>>,
}

impl Api {
    pub(crate) fn new(cluster: Cluster) -> Api {
        Api { cluster, kinds: HashMap::new(), deleted_crds: RefCell::default() }
    }

    /// Returns the API server's URL.
    pub(super) fn url(&self) -> &str {
        &self.cluster.base.url
    }

    /// Clears the discovery cache after a CustomResourceDefinition was created or deleted.
    pub(super) fn clear_discovery_cache(&mut self) {
        self.kinds.clear();
    }

    /// Records that this CustomResourceDefinition, and therefore its kind, was deleted.
    pub(super) fn mark_crd_deleted(&self, definition: &Json) {
        self.deleted_crds.borrow_mut().push(definition.clone());
    }

    /// Returns true if `mark_crd_deleted` recorded the deletion of this kind's
    /// CustomResourceDefinition.
    pub(super) fn is_crd_deleted(&self, api_version: &str, kind: &str) -> bool {
        self.deleted_crds
            .borrow()
            .iter()
            .any(|definition| crd_defines_kind(definition, api_version, kind))
    }

    /// Returns the default namespace.
    pub(crate) fn default_namespace(&self) -> &str {
        &self.cluster.namespace
    }

    /// Sends a GET for this path to the API server and returns the JSON response. Fails on an error
    /// status.
    pub(crate) fn get_json(&self, path: &str, host: &mut Host) -> Result<Json, ModuleError> {
        let response = host.send_read_only(&self.request("GET", path))?;
        require_success(response, &format!("the API server does not serve {path}"))
    }

    /// Looks up a kind by name. Returns `None` if the server does not have it.
    pub(crate) fn find_kind(
        &mut self,
        api_version: &str,
        kind: &str,
        host: &mut Host,
    ) -> Result<Option<ResourceKind>, ModuleError> {
        if !self.kinds.contains_key(api_version) {
            let response =
                host.send_read_only(&self.request("GET", &api_version_path(api_version)))?;
            let list = match response.status {
                Some(404) => Json::Null,
                _ => require_success(
                    response,
                    &format!("cannot list the resource kinds of {api_version}"),
                )?,
            };
            let kinds = list["resources"].as_array().into_iter().flatten().filter_map(|resource| {
                let plural = resource["name"].as_str().filter(|name| !name.contains('/'))?;
                let names = resource["shortNames"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .chain([&resource["singularName"]]);
                let aliases = names
                    .filter_map(|name| {
                        name.as_str().filter(|name| !name.is_empty()).map(str::to_string)
                    })
                    .collect();
                Some(ResourceKind {
                    aliases,
                    ..ResourceKind::new(
                        api_version,
                        resource["kind"].as_str()?,
                        plural,
                        resource["namespaced"] == Json::Bool(true),
                    )
                })
            });
            let kinds = kinds.collect();
            self.kinds.insert(api_version.to_string(), kinds);
        }
        let served_kinds = || self.kinds.get(api_version).into_iter().flatten();
        Ok(served_kinds()
            .find(|known| known.kind == kind)
            .or_else(|| served_kinds().find(|known| known.matches_name(kind)))
            .cloned())
    }

    /// Returns true if the server serves this kind now, bypassing the discovery cache.
    pub(super) fn serves_kind(
        &self,
        api_version: &str,
        kind: &str,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        let response = host.send_read_only(&self.request("GET", &api_version_path(api_version)))?;
        let list: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        Ok(response.status == Some(200)
            && list["resources"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|resource| resource["kind"] == *kind))
    }

    /// Fetches an object. Returns `None` if it does not exist.
    pub(crate) fn get_object(
        &self,
        object: &ObjectRef,
        host: &mut Host,
    ) -> Result<Option<Json>, ModuleError> {
        let response = host.send_read_only(&self.request("GET", &object_path(object)))?;
        if response.status == Some(404) {
            return Ok(None);
        }
        require_success(
            response,
            &format!("cannot read {} {}", object.kind.kind, object.qualified_name()),
        )
        .map(Some)
    }

    /// Lists the objects of a kind that match the selectors. An empty `namespace` means all
    /// namespaces.
    pub(crate) fn list_objects(
        &self,
        kind: &ResourceKind,
        namespace: &str,
        labels: &[String],
        fields: &[String],
        host: &mut Host,
    ) -> Result<Vec<Json>, ModuleError> {
        let mut query = Vec::new();
        for (name, selectors) in [("labelSelector", labels), ("fieldSelector", fields)] {
            if !selectors.is_empty() {
                query.push(format!("{name}={}", url_encode(&selectors.join(","))));
            }
        }
        let response = host.send_read_only(&self.request(
            "GET",
            &format!("{}?{}", collection_path(kind, namespace), query.join("&")),
        ))?;
        let list = require_success(response, &format!("cannot list {}", kind.plural))?;
        let mut items = list["items"].as_array().cloned().unwrap_or_default();
        for item in &mut items {
            // List items omit `apiVersion` and `kind`.
            item["apiVersion"] = Json::from(kind.api_version.as_str());
            item["kind"] = Json::from(kind.kind.as_str());
        }
        Ok(items)
    }

    /// Sends the write as a server-side dry run, in plans too, and returns the object that would
    /// result.
    pub(crate) fn dry_run(
        &self,
        object: &ObjectRef,
        write: WriteOptions<'_>,
        body: &Json,
        host: &mut Host,
    ) -> Result<Json, ModuleError> {
        let response = host.send_read_only(&self.write_request(object, write, body, true))?;
        report_warnings(&response, host);
        let status = response.status;
        self.parse_write_response(object, body, response).map_err(|failure| match status {
            // No earlier task can fix an invalid definition or an unsupported merge type. The
            // server reports schema violations as 500.
            Some(400 | 415 | 422 | 500) => failure.into(),
            _ => host.defer_failure(failure),
        })
    }

    /// Writes an object and returns it as the server stored it. In a plan, sends nothing and
    /// returns `None`.
    pub(crate) fn write(
        &self,
        object: &ObjectRef,
        write: WriteOptions<'_>,
        body: &Json,
        host: &mut Host,
    ) -> Result<Option<Json>, ModuleError> {
        let response = host.http_modify(&self.write_request(object, write, body, false))?;
        response.iter().for_each(|answer| report_warnings(answer, host));
        response
            .map(|answer| self.parse_write_response(object, body, answer))
            .transpose()
            .map_err(ModuleError::from)
    }

    /// Returns why an object is not ready: the problem of one of its pods, or else its latest
    /// Warning event. Returns `None` if the cluster reports neither.
    pub(super) fn not_ready_reason(
        &self,
        object: &ObjectRef,
        live_object: &Json,
        host: &mut Host,
    ) -> Option<String> {
        self.pod_problem(object, live_object, host)
            .or_else(|| self.last_warning(&object.kind.kind, &object.name, &object.namespace, host))
    }

    /// Returns the problem of the first pod of a workload that is not ready.
    fn pod_problem(
        &self,
        object: &ObjectRef,
        live_object: &Json,
        host: &mut Host,
    ) -> Option<String> {
        let labels = live_object.pointer("/spec/selector/matchLabels")?.as_object()?;
        let labels: Vec<String> = labels
            .iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)))
            .collect();
        let pods = self
            .list_objects(
                &ResourceKind::new("v1", "Pod", "pods", true),
                &object.namespace,
                &labels,
                &[],
                host,
            )
            .ok()?;
        let conditions = |pod: &Json| {
            pod.pointer("/status/conditions").and_then(Json::as_array).cloned().unwrap_or_default()
        };
        let is_ready = |pod: &&Json| {
            conditions(pod)
                .iter()
                .any(|found| found["type"] == "Ready" && found["status"] == "True")
        };
        let pod = pods.iter().find(|pod| !is_ready(pod))?;
        let name = pod.pointer("/metadata/name")?.as_str()?;
        // While a pod is being created, its events are more informative than its status.
        let state = pod
            .pointer("/status/containerStatuses/0/state/waiting")
            .and_then(|state| state["message"].as_str());
        let why = state
            .map(str::to_owned)
            .or_else(|| self.last_warning("Pod", name, &object.namespace, host))?;
        // A StatefulSet's broken pod from an earlier revision remains until it is deleted by hand;
        // see "Forced rollback" in the Kubernetes documentation on StatefulSets.
        let is_stuck = matches!((live_object.pointer("/status/updateRevision"), pod.pointer("/metadata/labels/controller-revision-hash")),
            (Some(wanted), Some(actual)) if wanted != actual);
        let problem = format!("Pod {name}: {why}");
        Some(match is_stuck {
            true => format!(
                "{problem}. It belongs to an earlier revision and remains until you run `kubectl delete pod -n {} {name}`",
                object.namespace
            ),
            false => problem,
        })
    }

    /// Returns the reason and message of the latest Warning event about an object.
    fn last_warning(
        &self,
        kind: &str,
        name: &str,
        namespace: &str,
        host: &mut Host,
    ) -> Option<String> {
        let field_selector =
            format!("involvedObject.name={name},involvedObject.kind={kind},type=Warning");
        let events = ResourceKind::new("v1", "Event", "events", true);
        let mut events =
            self.list_objects(&events, namespace, &[], &[field_selector], host).ok()?;
        events.sort_by_key(|event| {
            event["lastTimestamp"]
                .as_str()
                .or(event["eventTime"].as_str())
                .unwrap_or_default()
                .to_string()
        });
        let last = events.pop()?;
        Some(format!("{}: {}", last["reason"].as_str()?, last["message"].as_str()?))
    }

    /// Deletes an object, and succeeds if it is already gone. In a plan, sends nothing.
    pub(crate) fn remove(
        &self,
        object: &ObjectRef,
        options: &Json,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let mut request = self.request("DELETE", &object_path(object));
        request.body = Some(options.to_string().into_bytes());
        request.headers.push(("Content-Type".into(), "application/json".into()));
        match host.http_modify(&request)? {
            Some(response) if response.status != Some(404) => require_success(
                response,
                &format!("cannot remove {} {}", object.kind.kind, object.qualified_name()),
            )
            .map(|_| ()),
            _ => Ok(()),
        }
    }

    /// Builds the HTTP request that writes an object; `dry_run` makes it a server-side dry run.
    fn write_request(
        &self,
        object: &ObjectRef,
        write: WriteOptions<'_>,
        body: &Json,
        dry_run: bool,
    ) -> Request {
        let resource_path = if write.method == "POST" {
            collection_path(&object.kind, &object.namespace)
        } else {
            object_path(object)
        };
        let dry_run = if dry_run { "&dryRun=All" } else { "" };
        let mut request =
            self.request(write.method, &format!("{resource_path}?{}{dry_run}", write.query));
        request.body = Some(body.to_string().into_bytes());
        request.headers.push(("Content-Type".into(), write.media_type.into()));
        request
    }

    /// Returns the object in the response to a write, or a failure with a Secret's content
    /// redacted.
    fn parse_write_response(
        &self,
        object: &ObjectRef,
        body: &Json,
        response: Response,
    ) -> Result<Json, Failure> {
        let error_context =
            format!("cannot write {} {}", object.kind.kind, object.qualified_name());
        let checked = check_response(response, &error_context).map_err(|mut failure| {
            if object.kind.kind == "Secret" {
                failure.message = redact_secret_values(&failure.message, body);
            }
            failure
        });
        checked.map_err(|failure| match failure.returns.get("status").and_then(protocol::value::Value::as_int) {
            Some(409) => failure.hint("another field manager owns these fields: `server_side_apply: {force_conflicts: true}` takes them over"),
            _ => failure,
        })
    }

    fn request(&self, method: &str, path: &str) -> Request {
        let base = &self.cluster.base;
        let mut request = Request {
            method: method.to_string(),
            url: format!("{}{path}", base.url),
            ..base.clone()
        };
        request.headers.push(("Accept".into(), "application/json".into()));
        request
    }
}

/// Reports the response's `Warning` headers, such as pod security or deprecation notices, as task
/// warnings. Each message is a quoted string after a code and an agent (RFC 9111, section 5.5).
fn report_warnings(response: &Response, host: &mut Host) {
    for (_, value) in response.headers.iter().filter(|(name, _)| name == "warning") {
        let mut rest = value.as_str();
        while let Some((_, quoted)) = rest.split_once('"') {
            let (mut message, mut is_escaped, mut length) = (String::new(), false, quoted.len());
            for (at, character) in quoted.char_indices() {
                match character {
                    '\\' if !is_escaped => is_escaped = true,
                    '"' if !is_escaped => {
                        length = at + 1;
                        break;
                    }
                    character => {
                        message.push(character);
                        is_escaped = false;
                    }
                }
            }
            host.warn(format!("the API server warns: {message}"));
            rest = &quoted[length..];
        }
    }
}

/// Returns true if this CustomResourceDefinition serves the kind in this API version.
pub(super) fn crd_defines_kind(definition: &Json, api_version: &str, kind: &str) -> bool {
    let spec = &definition["spec"];
    let Some((group, version)) = api_version.split_once('/') else { return false };
    let is_served = |entry: &Json| entry["name"] == version && entry["served"] != false;
    let matches_kind = |field: &&str| {
        spec["names"][*field]
            .as_str()
            .is_some_and(|defined_name| defined_name.eq_ignore_ascii_case(kind))
    };
    spec["group"] == group
        && spec["versions"].as_array().into_iter().flatten().any(is_served)
        && ["kind", "plural", "singular"].iter().any(matches_kind)
}

/// Returns the URL path of an API version: `/api/v1`, or `/apis/GROUP/VERSION`.
fn api_version_path(api_version: &str) -> String {
    if api_version.contains('/') {
        format!("/apis/{api_version}")
    } else {
        format!("/api/{api_version}")
    }
}

/// Returns the URL path of a kind's collection: in this namespace, or cluster-wide if that is empty
/// or the kind has none.
fn collection_path(kind: &ResourceKind, namespace: &str) -> String {
    let root = api_version_path(&kind.api_version);
    match (kind.namespaced, namespace) {
        (true, namespace) if !namespace.is_empty() => {
            format!("{root}/namespaces/{}/{}", url_encode(namespace), kind.plural)
        }
        _ => format!("{root}/{}", kind.plural),
    }
}

/// Returns the URL path of an object.
fn object_path(object: &ObjectRef) -> String {
    format!("{}/{}", collection_path(&object.kind, &object.namespace), url_encode(&object.name))
}

/// Returns the response's JSON, or fails with the server's message after `error_context` if the
/// status is 300 or above.
fn require_success(response: Response, error_context: &str) -> Result<Json, ModuleError> {
    check_response(response, error_context).map_err(ModuleError::from)
}

/// Returns the response's JSON or, for a status of 300 or above, a failure with the server's
/// message, `status` and `reason`.
fn check_response(response: Response, error_context: &str) -> Result<Json, Failure> {
    let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
    let status = response.status.unwrap_or(200);
    if status < 300 {
        return Ok(json);
    }
    let message = json["message"]
        .as_str()
        .map_or_else(|| String::from_utf8_lossy(&response.body).trim().to_string(), str::to_string);
    let reason = json["reason"].as_str().unwrap_or(&response.reason).to_string();
    let failure = Failure::new(format!("{error_context}: {status} {message}"))
        .with("status", i64::from(status))
        .with("reason", reason);
    Err(match status {
        401 => {
            failure.hint("the credentials are not valid: check the kubeconfig's user or `api_key`")
        }
        403 => failure.hint("this user's roles do not allow it"),
        _ => failure,
    })
}
