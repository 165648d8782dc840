//! `kubernetes.core.k8s`: the pod containers and services of Kubernetes clusters.
//!
//! Sources: <https://docs.ansible.com/ansible/9/collections/kubernetes/core/k8s_inventory.html> for
//! the options, <https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/>
//! for the fields.

use crate::options::Options;
use crate::plugins::{
    CacheKeyInputs, DiscoveredInventory, FoundGroup, FoundHost, Plugin, controller_module_host,
    get_path,
};
use language::diagnostic::Result;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use services::Failure;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "kubernetes.core.k8s",
    former_names: &["community.kubernetes.k8s"],
    file_suffixes: &["k8s"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs {
        env_prefixes: &["K8S_AUTH_", "KUBECONFIG", "KUBERNETES_"],
        files: |options| {
            let connections = options.list("connections")?;
            let kubeconfigs =
                connections.iter().filter_map(|connection| connection.get("kubeconfig")?.as_str());
            Ok(kubeconfigs
                .chain(["~/.kube/config"])
                .map(|path| options.environment.expand_path(path))
                .collect())
        },
    },
    group: None,
    query_service,
    hosts,
};

/// Fetches all objects of a kind, using the `k8s_info` module.
fn fetch_objects(
    connection: &Map,
    kind: &str,
    namespace: Option<&str>,
) -> services::Result<Vec<Value>> {
    let mut args = connection.clone();
    args.insert(Value::str("kind"), Value::str(kind));
    args.extend(namespace.map(|name| (Value::str("namespace"), Value::str(name))));
    let module = modules::registry::find("k8s_info")
        .ok_or_else(|| Failure::new("there is no module `k8s_info`"))?;
    let found =
        (module.converge)(&args, &mut controller_module_host()).map_err(|error| match error {
            ModuleError::Failed(failure) => Failure::new(failure.message.clone()),
            ModuleError::Unknown(reason) => Failure::new(reason),
        })?;
    Ok(found.returns.get("resources").and_then(Value::as_list).unwrap_or_default().to_vec())
}

/// Fetches the pods and services of each configured cluster, by namespace.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let connections = match options.list("connections")? {
        configured if configured.is_empty() => vec![Value::from(Map::default())],
        configured => configured,
    };
    let mut clusters = Vec::new();
    for entry in &connections {
        let Some(parts) = entry.as_map() else {
            return Err(options.invalid_option_error(
                "connections",
                "must be a list of dictionaries",
                entry,
            ));
        };
        // `k8s_info` takes the other options under the same names, and rejects unknown ones.
        let connection: Map = parts
            .iter()
            .filter(|(name, _)| !matches!(name.as_str(), Some("name" | "namespaces")))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
        let configured_namespaces: Vec<String> =
            match parts.get("namespaces").filter(|names| names.truthy()) {
                None => Vec::new(),
                Some(Value::List(names)) => names.iter().map(ToString::to_string).collect(),
                Some(other) => {
                    return Err(options.invalid_option_error(
                        "connections",
                        "needs a list in `namespaces`",
                        other,
                    ));
                }
            };
        let namespaces = match configured_namespaces.is_empty() {
            true => fetch_objects(&connection, "Namespace", None)
                .map_err(to_diagnostic)?
                .iter()
                .filter_map(|object| get_path(object, "metadata.name"))
                .map(|name| name.to_string())
                .collect(),
            false => configured_namespaces,
        };
        let requests: Vec<(&String, &str)> = namespaces
            .iter()
            .flat_map(|name| ["Pod", "Service"].map(|kind| (name, kind)))
            .collect();
        let found = services::map_parallel(&requests, |(name, kind)| {
            Ok(Value::map([
                ("namespace", Value::str(name)),
                ("kind", Value::str(kind)),
                ("items", Value::list(fetch_objects(&connection, kind, Some(name))?)),
            ]))
        });
        let host = parts.get("host").map_or_else(
            || options.environment.get("K8S_AUTH_HOST").unwrap_or("cluster").to_owned(),
            ToString::to_string,
        );
        // For example, `https://10.0.0.1:6443` becomes `10-0-0-1_6443`.
        let default = host
            .split("://")
            .last()
            .unwrap_or_default()
            .trim_end_matches('/')
            .replace('.', "-")
            .replace(':', "_");
        let name =
            parts.get("name").filter(|name| name.truthy()).map_or(default, ToString::to_string);
        clusters.push(Value::map([
            ("name", Value::from(name)),
            ("found", Value::list(found.map_err(to_diagnostic)?)),
        ]));
    }
    Ok(Value::list(clusters))
}

/// Turns each container of a pod and each service into an inventory host, grouped by cluster,
/// namespace and label.
fn hosts(response: &Value, _: &Options<'_>) -> Result<DiscoveredInventory> {
    let mut discovered = DiscoveredInventory::default();
    let text = |object: &Value, field_path: &str| {
        get_path(object, field_path).map(|value| value.to_string()).unwrap_or_default()
    };
    let mut group = |name: String, children: Vec<String>| {
        discovered.groups.push(FoundGroup { name, children, vars: Map::default() })
    };
    for cluster in response.as_list().unwrap_or_default() {
        for listing in cluster.get("found").and_then(Value::as_list).unwrap_or_default() {
            let namespace = format!("namespace_{}", text(listing, "namespace"));
            let kind = if text(listing, "kind") == "Pod" { "pods" } else { "services" };
            let kind_group = format!("{namespace}_{kind}");
            group(text(cluster, "name"), vec![namespace.clone()]);
            group(namespace, vec![kind_group.clone()]);
            for item in listing.get("items").and_then(Value::as_list).unwrap_or_default() {
                let labels = get_path(item, "metadata.labels").unwrap_or_default();
                let mut groups = vec![kind_group.clone()];
                groups.extend(
                    labels
                        .as_map()
                        .into_iter()
                        .flatten()
                        .map(|(name, value)| format!("label_{name}_{value}")),
                );
                if kind == "services" {
                    discovered.hosts.push(FoundHost {
                        names: vec![text(item, "metadata.name")],
                        vars: service_variables(item),
                        groups,
                        ..FoundHost::default()
                    });
                    continue;
                }
                for container in get_path(item, "status.containerStatuses")
                    .as_ref()
                    .and_then(Value::as_list)
                    .unwrap_or_default()
                {
                    let name =
                        format!("{}_{}", text(item, "metadata.name"), text(container, "name"));
                    discovered.hosts.push(FoundHost {
                        names: vec![name],
                        vars: container_variables(item, container),
                        groups: groups.clone(),
                        ..FoundHost::default()
                    });
                }
            }
        }
    }
    Ok(discovered)
}

/// Builds variables from pairs of a name and a dotted path into `object`. A missing value is null,
/// or an empty dictionary for labels and annotations.
fn pick_fields(object: &Value, field_paths: &[(&str, &str)]) -> Map {
    let value = |field_path: &str| {
        let default = if field_path.ends_with("labels") || field_path.ends_with("annotations") {
            Value::from(Map::default())
        } else {
            Value::Null
        };
        get_path(object, field_path).unwrap_or(default)
    };
    field_paths.iter().map(|(name, field_path)| (Value::str(name), value(field_path))).collect()
}

/// Returns the host variables of a Kubernetes service.
fn service_variables(service: &Value) -> Map {
    let mut vars = pick_fields(
        service,
        &[
            ("labels", "metadata.labels"),
            ("annotations", "metadata.annotations"),
            ("cluster_name", "metadata.clusterName"),
            ("resource_version", "metadata.resourceVersion"),
            ("self_link", "metadata.selfLink"),
            ("uid", "metadata.uid"),
            ("ports", "spec.ports"),
            ("selector", "spec.selector"),
            ("type", "spec.type"),
        ],
    );
    vars.insert(Value::str("object_type"), Value::str("service"));
    for (name, field_path) in [
        ("external_traffic_policy", "spec.externalTrafficPolicy"),
        ("external_ips", "spec.externalIPs"),
        ("external_name", "spec.externalName"),
        ("health_check_node_port", "spec.healthCheckNodePort"),
        ("load_balancer_ip", "spec.loadBalancerIP"),
        ("load_balancer", "status.loadBalancer.ingress"),
    ] {
        vars.extend(get_path(service, field_path).map(|value| (Value::str(name), value)));
    }
    vars
}

/// Returns the host variables of a container in a pod, including those for the `kubectl`
/// connection.
fn container_variables(pod: &Value, container: &Value) -> Map {
    let mut vars = pick_fields(
        pod,
        &[
            ("labels", "metadata.labels"),
            ("annotations", "metadata.annotations"),
            ("cluster_name", "metadata.clusterName"),
            ("pod_name", "metadata.name"),
            ("pod_resource_version", "metadata.resourceVersion"),
            ("pod_self_link", "metadata.selfLink"),
            ("pod_uid", "metadata.uid"),
            ("pod_node_name", "spec.nodeName"),
            ("pod_host_ip", "status.hostIP"),
            ("pod_ip", "status.podIP"),
            ("pod_phase", "status.phase"),
            ("ansible_kubectl_pod", "metadata.name"),
            ("ansible_kubectl_namespace", "metadata.namespace"),
        ],
    );
    let container_fields = [
        ("container_name", "name"),
        ("container_image", "image"),
        ("container_ready", "ready"),
        ("ansible_kubectl_container", "name"),
    ];
    vars.extend(pick_fields(container, &container_fields));
    let state =
        ["running", "terminated", "waiting"].iter().zip(["Running", "Terminated", "Waiting"]);
    let state = state
        .filter(|(name, _)| get_path(container, &format!("state.{name}")).is_some())
        .map(|(_, label)| label)
        .next();
    let extra_vars = [
        ("object_type", Some("pod")),
        ("container_state", state),
        ("ansible_connection", Some("kubernetes.core.kubectl")),
        ("ansible_remote_tmp", Some("/tmp/")),
    ];
    vars.extend(
        extra_vars
            .into_iter()
            .filter_map(|(name, value)| Some((Value::str(name), Value::str(value?)))),
    );
    vars
}
