//! Deletes objects by name, by selector or by pruning.

use super::*;

/// Returns true if the object is being deleted.
pub(super) fn is_being_deleted(object: &Json) -> bool {
    !object["metadata"]["deletionTimestamp"].is_null()
}

/// Returns true if the object's namespace is being deleted, or would be by this plan.
pub(super) fn is_deleted_with_namespace(object: &ObjectRef, api: &Api, host: &mut Host) -> bool {
    if !object.kind.namespaced || namespace_change(object, api, host) == NamespaceChange::Deleted {
        return object.kind.namespaced;
    }
    // Ignore errors: permission to delete objects does not imply permission to read namespaces.
    api.get_object(&ObjectRef::for_namespace(&object.namespace), host)
        .ok()
        .flatten()
        .is_some_and(|namespace| is_being_deleted(&namespace))
}

/// Handles `delete_all`: deletes all matching objects of a kind.
pub(super) fn remove_all(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut api = Api::new(args.cluster(host)?);
    if args.kind.is_none() {
        return Err(ModuleError::failed("k8s: `delete_all` needs `kind`"));
    }
    let Some((kind, namespace)) = resolve_kind_and_namespace(args, &Json::Null, &mut api, host)?
    else {
        return Ok(Outcome::new().with("result", Value::map::<&str>([])));
    };
    let live_objects = api.list_objects(&kind, &namespace, &args.label_selectors, &[], host)?;
    let to_object = |object: &Json| ObjectRef {
        kind: kind.clone(),
        namespace: non_empty_string(&object["metadata"]["namespace"])
            .unwrap_or_else(|| namespace.clone()),
        name: non_empty_string(&object["metadata"]["name"]).unwrap_or_default(),
    };
    let to_delete: Vec<(ObjectRef, &Json)> = live_objects
        .iter()
        .filter(|object| !is_being_deleted(object))
        .map(|live_object| (to_object(live_object), live_object))
        .collect();
    for (object, live_object) in &to_delete {
        if planned::lookup(object, &api, host).is_none_or(|known| !known.planned_state.is_null()) {
            remove(args, object, live_object, &api, host)?;
        }
    }
    for (object, _) in &to_delete {
        wait_until_deleted(args, object, &api, host)?;
    }
    Ok(Outcome::new().with("result", Value::map::<&str>([])))
}

/// Deletes an object with the task's `delete_options`, and records that for later tasks of a plan.
pub(super) fn remove(
    args: &Args,
    object: &ObjectRef,
    live_object: &Json,
    api: &Api,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let mut options = args
        .delete_options
        .clone()
        .map_or_else(|| json!({}), |given| Value::from(given).reveal_deep().to_json());
    options["apiVersion"] = json!("v1");
    options["kind"] = json!("DeleteOptions");
    if options["propagationPolicy"].is_null() {
        options["propagationPolicy"] = json!("Background");
    }
    let kind = object.kind.kind.as_str();
    let change = Change::new(Action::Delete, kind, object.qualified_name()).field(
        "state",
        "present",
        Value::Null,
    );
    host.perform_change(change, Value::Null, |host| api.remove(object, &options, host))?;
    if object.kind.is_crd() {
        api.mark_crd_deleted(live_object);
    }
    planned::record(object, api, host, live_object, &Json::Null);
    Ok(())
}

/// Waits until the object is gone, if `wait` is set. Fails on timeout.
pub(super) fn wait_until_deleted(
    args: &Args,
    object: &ObjectRef,
    api: &Api,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if !args.wait {
        return Ok(());
    }
    let deleted = poll_until(args, host, "whether the object has been deleted", |host| {
        Ok(api.get_object(object, host)?.is_none().then_some(()))
    })?;
    if deleted {
        return Ok(());
    }
    Err(deletion_timeout_error(args, object))
}

/// Returns the error for a deletion that timed out.
pub(super) fn deletion_timeout_error(args: &Args, object: &ObjectRef) -> ModuleError {
    let why = format!(
        "{} {}: Resource deletion timed out after {} seconds",
        object.kind.kind,
        object.qualified_name(),
        args.wait_timeout
    );
    Failure::new(why)
        .hint("a finalizer may be blocking the deletion: check metadata.finalizers")
        .into()
}

/// Deletes previously applied objects that the task no longer declares.
pub(super) fn prune(
    args: &Args,
    declared: &[ObjectRef],
    api: &mut Api,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let mut kinds: Vec<_> = declared.iter().map(|object| object.kind.clone()).collect();
    for qualified_kind in &args.prune_kinds {
        let (version, kind) = qualified_kind.rsplit_once('/').unwrap_or(("v1", qualified_kind));
        kinds.extend(api.find_kind(version, kind, host)?);
    }
    let explicit_manager = args
        .server_side_apply
        .as_ref()
        .and_then(|given| given.get("field_manager"))
        .map(ToString::to_string);
    let is_ours = |manager: &str| {
        explicit_manager.as_ref().map_or_else(
            || is_task_manager(manager),
            |explicit_manager| explicit_manager == manager,
        )
    };
    let mut seen = Vec::new();
    for kind in kinds.into_iter().filter(|kind| !kind.is_planned) {
        let namespaces = declared
            .iter()
            .map(|o| o.namespace.clone())
            .chain(args.namespace.clone())
            .filter(|n| !n.is_empty());
        let mut namespaces: Vec<String> =
            if kind.namespaced { namespaces.collect() } else { vec![String::new()] };
        namespaces.sort();
        namespaces.dedup();
        for namespace in namespaces {
            if seen.contains(&(kind.clone(), namespace.clone())) {
                continue;
            }
            seen.push((kind.clone(), namespace.clone()));
            for live_object in
                api.list_objects(&kind, &namespace, &args.label_selectors, &[], host)?
            {
                let name = live_object["metadata"]["name"].as_str().unwrap_or_default().to_string();
                let object = ObjectRef { kind: kind.clone(), namespace: namespace.clone(), name };
                let mut managers =
                    live_object["metadata"]["managedFields"].as_array().into_iter().flatten();
                let applied_by_task = managers.any(|entry| {
                    entry["manager"].as_str().is_some_and(is_ours) && entry["operation"] == "Apply"
                });
                if applied_by_task && !is_being_deleted(&live_object) && !declared.contains(&object)
                {
                    remove(args, &object, &live_object, api, host)?;
                    wait_until_deleted(args, &object, api, host)?;
                }
            }
        }
    }
    Ok(())
}
