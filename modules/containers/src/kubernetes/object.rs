//! The `k8s` module: manages Kubernetes objects with server-side apply.

mod removal;

use super::api::{Api, ObjectRef, ResourceKind, WriteOptions};
use super::compare::{Condition, deep_merge, diff_object, is_object_ready, to_return_value};
use super::definition::{
    encode_string_data, load_definitions, name_hash_suffix, named_objects, non_empty_string,
};
use super::field_manager::{choose_field_manager, is_task_manager};
use crate::arguments;
use crate::kubernetes::planned;
use crate::kubernetes::planned::{NamespaceChange, namespace_change, three_way_merge};
use contract::module;
use host::Host;
use host::clients::docker::url_encode;
use host::processes::wait::PollSettings;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use removal::{
    deletion_timeout_error, is_being_deleted, is_deleted_with_namespace, prune, remove, remove_all,
    wait_until_deleted,
};
use serde_json::{Value as Json, json};
use std::path::PathBuf;
use std::time::{Duration, Instant};

const APPLY_MEDIA_TYPE: &str = "application/apply-patch+yaml";

choices! { pub enum State { Present = "present", Absent = "absent", Patched = "patched" } }
choices! { pub enum Merge { Json = "json", Merge = "merge", Strategic = "strategic-merge" } }

arguments! {
    pub struct Args {
        /// Whether the objects should exist. `patched` modifies only objects that already exist.
        state: State = State::Present,
        /// Object definitions: a dictionary, a list of dictionaries, or YAML with one or more
        /// documents.
        resource_definition ["definition", "inline"]: Option<Value>,
        /// YAML or JSON file with the definitions. It is looked up in the `files` directory of the
        /// role or next to the playbook, and then on the host.
        src: Option<PathBuf>,
        /// One or more templates on the controller that render to YAML definitions. Each is a path,
        /// or a dictionary with `path` and options of the `template` module.
        template: Option<Value>,
        /// Kind of the object, if no definition specifies it.
        kind: Option<String>,
        /// API group and version of the kind.
        api_version ["api", "version"]: String = "v1".to_string(),
        /// Name of the object.
        name: Option<String>,
        /// Prefix from which the server generates a name for an unnamed object. Every run creates a
        /// new object.
        generate_name: Option<String>,
        /// Append a hash of the content to the names of ConfigMaps and Secrets, so that new content
        /// creates a new object.
        append_hash: bool = false,
        /// Namespace for objects that do not specify one.
        namespace: Option<String>,
        /// Replace objects entirely. Fields that the definition omits are removed, even if others
        /// set them.
        force: bool = false,
        /// Patch types for `state: patched`. The first one that the server supports for the kind is
        /// used. Defaults to `strategic-merge`, then `merge`.
        merge_type: Vec<Merge> = Vec::new(),
        /// Ignored. Server-side apply is always used.
        apply: bool = false => Ignored,
        /// Server-side apply settings: `field_manager` and `force_conflicts`. If omitted, conflicts
        /// are forced.
        server_side_apply: Option<Map> {
            /// Name of the field manager that owns the applied fields.
            field_manager: Option<String>,
            /// Take ownership of conflicting fields from other managers.
            force_conflicts: Option<bool>,
        },
        /// Delete previously applied objects that match `label_selectors` and that the task no
        /// longer declares.
        prune: bool = false,
        /// Kinds to prune in addition to those declared, such as `apps/v1/Deployment`.
        prune_kinds: Vec<String> = Vec::new(),
        /// With `state: absent`, delete every object of `kind` in `namespace`, or only those that
        /// match `label_selectors`.
        delete_all ["all"]: bool = false,
        /// Label selectors for `prune` and `delete_all`.
        label_selectors: Vec<String> = Vec::new(),
        /// Wait until the objects are ready, or deleted.
        wait: bool = false,
        /// Maximum time to wait, in seconds.
        wait_timeout: u64 = 120,
        /// Seconds between checks.
        wait_sleep: u64 = 5,
        /// Status condition to wait for, with `type`, `status` and `reason`.
        wait_condition: Option<Map> {
            /// Type of the condition, such as `Ready`.
            kind as "type": Option<String>,
            /// Required status of the condition. Defaults to `True`.
            status: Option<String>,
            /// Required reason of the condition.
            reason: Option<String>,
        },
        /// Deletion settings: `propagationPolicy`, `gracePeriodSeconds` and `preconditions`.
        delete_options: Option<Map> {
            /// How to handle dependent objects: `Foreground`, `Background` or `Orphan`.
            propagation as "propagationPolicy": Option<String>,
            /// Seconds that the objects have to terminate gracefully.
            grace as "gracePeriodSeconds": Option<i64>,
            /// Conditions that an object must meet to be deleted.
            preconditions: Option<Map> {
                /// Required resource version.
                version as "resourceVersion": Option<String>,
                /// Required UID.
                uid: Option<String>,
            },
        },
        /// Process the remaining objects after one fails, and fail the task at the end.
        continue_on_error: bool = false,
        /// Fields to omit from the result.
        hidden_fields: Vec<String> = vec!["metadata.managedFields".to_string()],
        /// Options for validation by the client. The server always validates the objects, in plans
        /// too.
        validate: Option<Map> {
            /// Ignored. An object that the server rejects always fails the task.
            fail_on_error: Option<bool> => Ignored,
            /// Ignored. The server decides about unknown fields.
            strict: Option<bool> => Ignored,
            /// Ignored. The server's own version applies.
            version: Option<String> => Ignored,
        },
    } with kubernetes connection
}

module! {
    name: "k8s", collection: "kubernetes.core", aliases: ["kubernetes"], effects: World,
    traits: [controls_workloads, action_arguments = &[("src", None), ("template", None)], reads_controller_files],
    resources: |task| {
        let objects = named_objects(task);
        // With several objects, a change to the definition does not show which of them it affects.
        let is_exact = objects.len() == 1 || task.is("state", &["absent"]);
        task.computed(objects).only_if(is_exact)
    },
    doc: "Manages Kubernetes objects with server-side apply. A plan shows the result of a \
          server-side dry run. Fields that the task no longer declares are removed, and fields \
          owned by others are kept. Kubeconfigs with tokens, client certificates and `exec` \
          credential plugins are supported. A plugin runs without a terminal, in plans too.",
    examples: [
        r#"{"definition": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web", "namespace": "shop"}, "data": {"a": "1"}}}"#,
        r#"{"src": "/srv/shop.yaml", "namespace": "shop", "wait": true, "prune": true, "label_selectors": ["app=shop"]}"#,
        r#"{"kind": "Namespace", "name": "shop", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.delete_all
        && args.state == State::Absent
        && args.name.is_none()
        && args.src.is_none()
        && args.resource_definition.is_none()
    {
        return remove_all(args, host);
    }
    if args.prune == args.label_selectors.is_empty() {
        let why = if args.prune {
            "k8s: `prune` needs `label_selectors`, to select the objects that it may delete"
        } else {
            "k8s: `label_selectors` can only be used with `prune` or `delete_all`"
        };
        return Err(Failure::new(why)
            .hint("e.g. `prune: true` with `label_selectors: [app=shop]`")
            .into());
    }
    let declared = load_definitions(args, host)?;
    let mut api = Api::new(args.cluster(host)?);
    let (mut results, mut failures, mut declared_objects, mut unknown_reason) =
        (Vec::new(), Vec::new(), Vec::new(), None);
    for definition in &declared {
        let started_at = Instant::now();
        let object_result = match generate_name_prefix(args, definition) {
            Some(prefix) => create_with_generated_name(args, definition, &prefix, &mut api, host),
            None => resolve_object(args, definition, &mut api, host).and_then(|object| {
                // If the kind does not exist, neither does the object.
                let Some(object) = object else {
                    declare_absent(args, definition, &api, host);
                    return Ok(Value::map::<&str>([]));
                };
                let result = converge_object(args, &object, definition, &api, host)?;
                if object.kind.is_crd() {
                    api.clear_discovery_cache();
                }
                declared_objects.push(object);
                Ok(result)
            }),
        };
        match object_result {
            // In a plan, the result for an object with a generated name is unknown.
            Ok(result) if result.first_unknown().is_some() => results.push(result),
            Ok(result) => {
                let mut result = result.as_map().cloned().unwrap_or_default();
                if args.wait {
                    result.insert(
                        Value::str("duration"),
                        Value::Int(started_at.elapsed().as_secs() as i64),
                    );
                }
                results.push(Value::from(result));
            }
            Err(ModuleError::Failed(failure)) if args.continue_on_error => {
                failures.push(failure.message)
            }
            // Continue planning the remaining objects.
            Err(ModuleError::Unknown(why)) => drop(unknown_reason.get_or_insert(why)),
            Err(error) => return Err(error),
        }
    }
    if !failures.is_empty() {
        return Err(ModuleError::failed(failures.join("\n")));
    }
    if let Some(why) = unknown_reason {
        return Err(ModuleError::Unknown(why));
    }
    if args.prune {
        prune(args, &declared_objects, &mut api, host)?;
    }
    let result = if results.len() == 1 {
        results.remove(0)
    } else {
        Value::map([("results", Value::list(results))])
    };
    Ok(Outcome::new().with("result", result))
}

/// Resolves a definition to its kind, namespace and name. Returns `None` with `state: absent` if
/// the kind does not exist.
fn resolve_object(
    args: &Args,
    definition: &Json,
    api: &mut Api,
    host: &mut Host,
) -> Result<Option<ObjectRef>, ModuleError> {
    let Some(mut name) =
        non_empty_string(&definition["metadata"]["name"]).or_else(|| args.name.clone())
    else {
        return Err(incomplete_definition_error(definition));
    };
    let Some((kind, namespace)) = resolve_kind_and_namespace(args, definition, api, host)? else {
        return Ok(None);
    };
    if args.append_hash && matches!(kind.kind.as_str(), "ConfigMap" | "Secret") {
        name = format!("{name}-{}", name_hash_suffix(&kind.kind, &name, definition));
    }
    Ok(Some(ObjectRef { kind, namespace, name }))
}

/// Records in the ledger that the task declares an object absent, if the object's kind no longer
/// exists.
fn declare_absent(args: &Args, definition: &Json, api: &Api, host: &mut Host) {
    let metadata = &definition["metadata"];
    if let (Some(kind), Some(name)) = (
        non_empty_string(&definition["kind"]).or_else(|| args.kind.clone()),
        non_empty_string(&metadata["name"]).or_else(|| args.name.clone()),
    ) {
        let namespace = non_empty_string(&metadata["namespace"])
            .or_else(|| args.namespace.clone())
            .unwrap_or_else(|| api.default_namespace().to_owned());
        // It is no longer known whether the kind was namespaced, so declare both names.
        host.declare_resource(&kind, format!("{namespace}/{name}"), true);
        host.declare_resource(&kind, name, true);
    }
}

/// Returns the error for a definition that lacks `kind` or `metadata.name`.
fn incomplete_definition_error(definition: &Json) -> ModuleError {
    let metadata_excerpt: String = definition["metadata"].to_string().chars().take(80).collect();
    ModuleError::failed(format!(
        "k8s: a definition needs `kind` and `metadata.name`: {metadata_excerpt}"
    ))
}

/// Resolves a definition's kind and namespace. Returns `None` with `state: absent` if its custom
/// kind does not exist or is being deleted.
fn resolve_kind_and_namespace(
    args: &Args,
    definition: &Json,
    api: &mut Api,
    host: &mut Host,
) -> Result<Option<(ResourceKind, String)>, ModuleError> {
    let version =
        non_empty_string(&definition["apiVersion"]).unwrap_or_else(|| args.api_version.clone());
    let kind_name = non_empty_string(&definition["kind"])
        .or_else(|| args.kind.clone())
        .ok_or_else(|| incomplete_definition_error(definition))?;
    if args.state == State::Absent && planned::is_kind_deleted(&version, &kind_name, api, host) {
        return Ok(None);
    }
    let found = match api.find_kind(&version, &kind_name, host)? {
        Some(kind) => Some(kind),
        None => planned::find_kind(&version, &kind_name, api, host),
    };
    let Some(kind) = found else {
        // Built-in API groups always exist, so an unknown kind in them is a mistake. Custom groups
        // disappear with their CustomResourceDefinitions.
        let group = version.split_once('/').map_or("", |(group, _)| group);
        if args.state == State::Absent && group.contains('.') && !group.ends_with(".k8s.io") {
            return Ok(None);
        }
        let failure =
            Failure::new(format!("Failed to find exact match for {version}.{kind_name} by [kind, name, singularName, shortNames]"))
                .hint("does the cluster have this kind, in this version?");
        return Err(host.defer_failure(failure));
    };
    let explicit_namespace = || {
        non_empty_string(&definition["metadata"]["namespace"]).or_else(|| args.namespace.clone())
    };
    let namespace = if kind.namespaced {
        explicit_namespace().unwrap_or_else(|| api.default_namespace().to_string())
    } else {
        String::new()
    };
    Ok(Some((kind, namespace)))
}

/// Returns the `generateName` prefix if the object is to be present and has no name.
fn generate_name_prefix(args: &Args, definition: &Json) -> Option<String> {
    let metadata = &definition["metadata"];
    let is_named = args.state != State::Present
        || args.name.is_some()
        || non_empty_string(&metadata["name"]).is_some();
    non_empty_string(&metadata["generateName"])
        .or_else(|| args.generate_name.clone())
        .filter(|_| !is_named)
}

/// Creates an object that the server names from `prefix`, and returns it; unknown in a plan. Does
/// nothing in a drift check.
fn create_with_generated_name(
    args: &Args,
    definition: &Json,
    prefix: &str,
    api: &mut Api,
    host: &mut Host,
) -> Result<Value, ModuleError> {
    if host.is_drift_check() {
        // Every apply creates a new object, so a missing one is not drift.
        return Ok(Value::map::<&str>([]));
    }
    let Some((kind, namespace)) = resolve_kind_and_namespace(args, definition, api, host)? else {
        return Err(incomplete_definition_error(definition));
    };
    let object = ObjectRef { kind, namespace, name: format!("{prefix}…") };
    let mut body = definition.clone();
    body["apiVersion"] = json!(object.kind.api_version);
    body["kind"] = json!(object.kind.kind);
    body["metadata"]["generateName"] = json!(prefix);
    if let Some(metadata) = body["metadata"].as_object_mut() {
        metadata.remove("name");
    }
    let query =
        format!("fieldManager={}", choose_field_manager(host.task_id(), &Json::Null, &body));
    let write = WriteOptions { method: "POST", media_type: "application/json", query: &query };
    encode_string_data(&object.kind.kind, &object.qualified_name(), &mut body)?;
    if namespace_change(&object, api, host) == NamespaceChange::Unchanged && !object.kind.is_planned
    {
        api.dry_run(&object, write, &body, host)?;
    }
    host.record_change(Change::new(
        Action::Create,
        object.kind.kind.as_str(),
        object.qualified_name(),
    ));
    let created = api.write(&object, write, &body, host)?;
    Ok(created.map_or_else(
        || Value::unknown("result"),
        |created| to_return_value(&created, &args.hidden_fields),
    ))
}

/// Applies, patches or deletes one object according to `state`, waits if requested, and returns its
/// `result`.
fn converge_object(
    args: &Args,
    object: &ObjectRef,
    definition: &Json,
    api: &Api,
    host: &mut Host,
) -> Result<Value, ModuleError> {
    let (kind, title) = (object.kind.kind.as_str(), object.qualified_name());
    let planned_object = planned::lookup(object, api, host);
    let namespace_plan = namespace_change(object, api, host);
    let should_fetch = planned_object.is_none()
        && namespace_plan == NamespaceChange::Unchanged
        && !object.kind.is_planned;
    let mut live_object =
        if should_fetch { api.get_object(object, host)?.unwrap_or_default() } else { Json::Null };
    let mut current = live_object.clone();
    if let Some(planned_object) = &planned_object {
        (live_object, current) =
            (planned_object.live_object.clone(), planned_object.planned_state.clone());
    }
    if args.state == State::Absent {
        // Declare it absent even if it is deleted along with its namespace.
        host.declare_resource(kind, title, true);
        if !current.is_null()
            && !is_being_deleted(&current)
            && !is_deleted_with_namespace(object, api, host)
        {
            remove(args, object, &live_object, api, host)?;
        }
        wait_until_deleted(args, object, api, host)?;
        return Ok(Value::map::<&str>([]));
    }
    if !current.is_null() || args.state != State::Patched {
        host.declare_resource(kind, title.clone(), false);
    }
    // An existing object that will be deleted first would distort the dry run of its replacement.
    let mut awaits_deletion =
        planned_object.is_some() && !live_object.is_null() && current.is_null();
    if is_being_deleted(&current) {
        host.warn(format!("{kind} {title} is being removed: it will be recreated afterwards"));
        if !poll_until(args, host, "whether the object has been deleted", |host| {
            Ok(api.get_object(object, host)?.is_none().then_some(()))
        })? {
            return Err(deletion_timeout_error(args, object));
        }
        awaits_deletion = api.get_object(object, host)?.is_some();
        (live_object, current) = (Json::Null, Json::Null);
    }
    let mut body = definition.clone();
    body["apiVersion"] = json!(object.kind.api_version);
    body["kind"] = json!(kind);
    body["metadata"]["name"] = json!(object.name);
    if object.kind.namespaced {
        body["metadata"]["namespace"] = json!(object.namespace);
    }
    encode_string_data(kind, &title, &mut body)?;
    if current.is_null() && args.state == State::Patched {
        host.warn(format!("{kind} {title} does not exist, so it is not patched"));
        return Ok(Value::map::<&str>([]));
    }
    let query = write_query_string(args, &live_object, &body, host);
    let mut write = write_method(args, &current, &query);
    if write.method == "PUT" {
        body["metadata"]["resourceVersion"] = live_object["metadata"]["resourceVersion"].clone();
    }
    let is_new = live_object.is_null() || awaits_deletion;
    // The server cannot dry-run an object that depends on planned changes.
    let skip_dry_run = is_new && (!should_fetch || awaits_deletion);
    let after = match (skip_dry_run, is_new) {
        (true, _) => deep_merge(&current, &body),
        // Show only what the task declares, without the server's defaults.
        (false, true) => {
            api.dry_run(object, write, &body, host)?;
            body.clone()
        }
        (false, false) => {
            let mut dry_run_result = api.dry_run(object, write, &body, host);
            for media in
                patch_media_types(args).into_iter().skip(1).filter(|_| args.state == State::Patched)
            {
                if matches!(&dry_run_result, Err(ModuleError::Failed(failure)) if failure.returns.get("status") == Some(&Value::Int(415)))
                {
                    write.media_type = media;
                    dry_run_result = api.dry_run(object, write, &body, host);
                }
            }
            three_way_merge(
                &live_object,
                &without_allocated_ports(dry_run_result?, &live_object, &body),
                &current,
            )
        }
    };
    let mut latest = if current.is_null() { after.clone() } else { current.clone() };
    if let Some(change) = diff_object(kind, &title, &current, &after) {
        latest = after.clone();
        host.perform_change(change, Value::str("(planned)"), |host| {
            latest = api.write(object, write, &body, host)?.unwrap_or_default();
            Ok(())
        })?;
        planned::record(object, api, host, if is_new { &Json::Null } else { &live_object }, &after);
        if object.kind.is_crd() {
            wait_until_crd_served(definition, api, host)?;
        }
    }
    // Do not wait for an object that exists only in the plan.
    if args.wait && planned::lookup(object, api, host).is_none() {
        let condition = wait_condition(args)?;
        let is_ready =
            poll_until(args, host, &format!("whether {kind} {title} is ready"), |host| {
                if is_object_ready(&latest, condition.as_ref())
                    && !latest["metadata"]["uid"].is_null()
                {
                    return Ok(Some(()));
                }
                latest = api.get_object(object, host)?.unwrap_or_default();
                Ok((!latest.is_null() && is_object_ready(&latest, condition.as_ref()))
                    .then_some(()))
            })?;
        if !is_ready {
            let why = api
                .not_ready_reason(object, &latest, host)
                .map(|why| format!(". {why}"))
                .unwrap_or_default();
            let message = format!(
                "{kind} {title}: Resource apply timed out: not ready after {} seconds{why}",
                args.wait_timeout
            );
            return Err(Failure::new(message)
                .with("result", to_return_value(&latest, &args.hidden_fields))
                .into());
        }
    }
    Ok(to_return_value(&latest, &args.hidden_fields))
}

/// Removes from a Service's dry-run result the node ports that the server picked for it, as the
/// real apply picks others.
fn without_allocated_ports(mut dry_run_result: Json, live_object: &Json, body: &Json) -> Json {
    let is_server_allocated =
        |pointer: &str| live_object.pointer(pointer).is_none() && body.pointer(pointer).is_none();
    if dry_run_result["kind"] == "Service" {
        let count = dry_run_result["spec"]["ports"].as_array().map_or(0, Vec::len);
        let ports = (0..count).map(|index| (format!("/spec/ports/{index}"), "nodePort"));
        for (part, field) in ports.chain([("/spec".to_string(), "healthCheckNodePort")]) {
            if is_server_allocated(&format!("{part}/{field}"))
                && let Some(part) = dry_run_result.pointer_mut(&part).and_then(Json::as_object_mut)
            {
                part.shift_remove(field);
            }
        }
    }
    dry_run_result
}

/// Waits until the server serves the kinds of a new CustomResourceDefinition, which takes a moment.
fn wait_until_crd_served(definition: &Json, api: &Api, host: &mut Host) -> Result<(), ModuleError> {
    let polling = PollSettings {
        delay: Duration::ZERO,
        timeout: Duration::from_secs(30),
        interval: Duration::from_millis(200),
    };
    let spec = &definition["spec"];
    let name = spec["names"]["kind"].as_str().unwrap_or_default();
    for version in spec["versions"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|version| version["served"] != false)
    {
        let version = format!(
            "{}/{}",
            spec["group"].as_str().unwrap_or_default(),
            version["name"].as_str().unwrap_or_default()
        );
        let served = host.wait_until(polling, "whether the kind is available", |host| {
            Ok(api.serves_kind(&version, name, host)?.then_some(()))
        });
        // Ignore a timeout: an object of this kind will report its own error. A plan does not wait.
        if let Err(error @ ModuleError::Failed(_)) = served {
            return Err(error);
        }
    }
    Ok(())
}

/// Builds the query string of a write: `fieldManager`, and `force` if conflicts are to be
/// overridden. The default manager is derived from the task's identifier, `Host::task_id`.
fn write_query_string(args: &Args, live_object: &Json, body: &Json, host: &Host) -> String {
    let suboption = |name: &str| args.server_side_apply.as_ref().and_then(|given| given.get(name));
    let manager = suboption("field_manager").map_or_else(
        || choose_field_manager(host.task_id(), live_object, body),
        ToString::to_string,
    );
    let force =
        args.server_side_apply.is_none() || suboption("force_conflicts").is_some_and(Value::truthy);
    let is_apply = args.state == State::Present && !args.force;
    format!(
        "fieldManager={}{}",
        url_encode(&manager),
        if is_apply && force { "&force=true" } else { "" }
    )
}

/// Returns the media types for `merge_type`, in order.
fn patch_media_types(args: &Args) -> Vec<&'static str> {
    let merge_types = if args.merge_type.is_empty() {
        &[Merge::Strategic, Merge::Merge][..]
    } else {
        &args.merge_type
    };
    let media = |merge: &Merge| match merge {
        Merge::Json => "application/json-patch+json",
        Merge::Merge => "application/merge-patch+json",
        Merge::Strategic => "application/strategic-merge-patch+json",
    };
    merge_types.iter().map(media).collect()
}

/// Chooses the HTTP method and media type: a patch for `state: patched`, POST or PUT with `force`,
/// otherwise server-side apply.
fn write_method<'a>(args: &Args, live_object: &Json, query: &'a str) -> WriteOptions<'a> {
    match (args.state, args.force) {
        (State::Patched, _) => {
            WriteOptions { method: "PATCH", media_type: patch_media_types(args)[0], query }
        }
        (_, true) if live_object.is_null() => {
            WriteOptions { method: "POST", media_type: "application/json", query }
        }
        (_, true) => WriteOptions { method: "PUT", media_type: "application/json", query },
        (_, false) => WriteOptions { method: "PATCH", media_type: APPLY_MEDIA_TYPE, query },
    }
}

/// Polls `check` for up to `wait_timeout`. Returns false on timeout, and true on success or if the
/// result is unknown in a plan.
fn poll_until(
    args: &Args,
    host: &mut Host,
    what: &str,
    check: impl FnMut(&mut Host) -> Result<Option<()>, ModuleError>,
) -> Result<bool, ModuleError> {
    let (timeout, interval) =
        (Duration::from_secs(args.wait_timeout), Duration::from_secs(args.wait_sleep));
    match host.wait_until(PollSettings { delay: Duration::ZERO, timeout, interval }, what, check) {
        Ok(found) => Ok(found.is_some()),
        Err(ModuleError::Unknown(_)) => Ok(true),
        Err(error) => Err(error),
    }
}

fn wait_condition(args: &Args) -> Result<Option<Condition>, ModuleError> {
    let Some(given) = &args.wait_condition else { return Ok(None) };
    let text = |name: &str| given.get(name).map(ToString::to_string);
    let kind = text("type").ok_or_else(|| ModuleError::failed("wait_condition needs `type`"))?;
    Ok(Some(Condition {
        kind,
        status: text("status").unwrap_or_else(|| "True".into()),
        reason: text("reason"),
    }))
}

#[cfg(test)]
mod tests;
