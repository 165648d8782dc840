//! Field ownership and merging under the rules of server-side apply.

use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// A field's path in `managedFields` notation: `f:NAME`, or `k:{…}` for a list item identified by
/// its keys.
type FieldPath = Vec<String>;

/// Returns the keys that identify the items of a list. A list without keys is a single field.
fn list_keys(list: &str, item: &Value) -> &'static [&'static str] {
    match list {
        "containers" | "initContainers" | "volumes" | "env" => &["name"],
        "volumeMounts" => &["mountPath"],
        "ports" if item["containerPort"].is_null() => &["port", "protocol"],
        "ports" => &["containerPort", "protocol"],
        _ => &[],
    }
}

/// Collects every leaf field under `value`, with its content.
fn collect_leaves(value: &Value, path: &mut FieldPath, out: &mut Vec<(FieldPath, Value)>) {
    let descend =
        |step: String, part: &Value, path: &mut FieldPath, out: &mut Vec<(FieldPath, Value)>| {
            path.push(step);
            collect_leaves(part, path, out);
            path.pop();
        };
    let list = path.last().and_then(|step| step.strip_prefix("f:")).unwrap_or_default().to_owned();
    match value {
        Value::Object(parts) if !parts.is_empty() => {
            parts.iter().for_each(|(name, part)| descend(format!("f:{name}"), part, path, out))
        }
        Value::Array(items)
            if items.first().is_some_and(|item| !list_keys(&list, item).is_empty()) =>
        {
            for item in items {
                let item_keys: Map<String, Value> = list_keys(&list, item)
                    .iter()
                    .map(|key| ((*key).to_owned(), item[key].clone()))
                    .collect();
                descend(format!("k:{}", Value::from(item_keys)), item, path, out);
            }
        }
        _ => out.push((path.clone(), value.clone())),
    }
}

/// Returns the declared fields: all except those that identify the object.
fn declared_fields(object: &Value) -> Vec<(FieldPath, Value)> {
    let mut object = object.clone();
    for name in ["apiVersion", "kind", "status"] {
        object.as_object_mut().and_then(|object| object.remove(name));
    }
    let metadata =
        ["labels", "annotations"].map(|name| (name.to_owned(), object["metadata"][name].clone()));
    object["metadata"] =
        metadata.into_iter().filter(|(_, part)| !part.is_null()).collect::<Map<_, _>>().into();
    let mut out = Vec::new();
    collect_leaves(&object, &mut FieldPath::new(), &mut out);
    out.retain(|(path, _)| path.len() > 1 || path.first().is_some_and(|step| step != "f:metadata"));
    out
}

/// Whether `item` is the list item that this path step names.
fn is_item(item: &Value, step: &str) -> bool {
    let item_keys: Value = serde_json::from_str(step.trim_start_matches("k:")).unwrap_or_default();
    item_keys.as_object().is_some_and(|known| known.iter().all(|(key, value)| item[key] == *value))
}

fn get_path<'a>(value: &'a Value, path: &[String]) -> Option<&'a Value> {
    path.iter().try_fold(value, |value, step| match step.strip_prefix("f:") {
        Some(name) => value.get(name),
        None => value.as_array()?.iter().find(|item| is_item(item, step)),
    })
}

fn set_path(value: &mut Value, path: &[String], content: Value) {
    let Some((step, rest)) = path.split_first() else {
        *value = content;
        return;
    };
    if let Some(name) = step.strip_prefix("f:") {
        return set_path(&mut value[name], rest, content);
    }
    if !value.is_array() {
        *value = json!([]);
    }
    let Some(items) = value.as_array_mut() else { return };
    let index = items.iter().position(|item| is_item(item, step)).unwrap_or_else(|| {
        items.push(serde_json::from_str(step.trim_start_matches("k:")).unwrap_or_default());
        items.len() - 1
    });
    set_path(&mut items[index], rest, content);
}

fn remove_path(value: &mut Value, path: &[String]) {
    let Some((step, rest)) = path.split_first() else { return };
    match (step.strip_prefix("f:"), value) {
        (Some(name), Value::Object(parts)) if rest.is_empty() => drop(parts.remove(name)),
        (Some(name), Value::Object(parts)) => {
            parts.get_mut(name).into_iter().for_each(|part| remove_path(part, rest));
            parts.retain(|other, part| other != name || *part != json!([]));
        }
        (None, Value::Array(items)) if rest.is_empty() => items.retain(|item| !is_item(item, step)),
        (None, Value::Array(items)) => items
            .iter_mut()
            .filter(|item| is_item(item, step))
            .for_each(|item| remove_path(item, rest)),
        _ => {}
    }
}

/// Whether the object has this content at `path`. An empty map matches any map.
fn has_value_at(object: &Value, path: &[String], content: &Value) -> bool {
    get_path(object, path)
        .is_some_and(|actual| actual == content || *content == json!({}) && actual.is_object())
}

/// A field manager.
struct Owner {
    manager: String,
    operation: String,
    paths: BTreeSet<FieldPath>,
}

fn owners(object: &Value) -> Vec<Owner> {
    let text = |entry: &Value, name: &str| entry[name].as_str().unwrap_or_default().to_owned();
    let entries = object["metadata"]["managedFields"].as_array().into_iter().flatten();
    let read = |entry: &Value| {
        let mut found = Vec::new();
        collect_paths(&entry["fieldsV1"], &mut FieldPath::new(), &mut found);
        Owner {
            manager: text(entry, "manager"),
            operation: text(entry, "operation"),
            paths: found.into_iter().collect(),
        }
    };
    entries.map(read).collect()
}

fn collect_paths(fields: &Value, path: &mut FieldPath, out: &mut Vec<FieldPath>) {
    match fields.as_object().filter(|parts| !parts.is_empty()) {
        None => out.push(path.clone()),
        Some(parts) => {
            for (step, part) in parts {
                path.push(step.clone());
                collect_paths(part, path, out);
                path.pop();
            }
        }
    }
}

fn write_owners(object: &mut Value, owners: &[Owner]) {
    let entry = |owner: &Owner| {
        let mut fields = json!({});
        for path in &owner.paths {
            path.iter().fold(&mut fields, |fields, step| {
                if fields[step.as_str()].is_null() {
                    fields[step.as_str()] = json!({});
                }
                &mut fields[step.as_str()]
            });
        }
        json!({"manager": owner.manager, "operation": owner.operation, "fieldsType": "FieldsV1", "fieldsV1": fields})
    };
    object["metadata"]["managedFields"] =
        owners.iter().filter(|owner| !owner.paths.is_empty()).map(entry).collect();
}

/// Assigns the fields changed by an update, as opposed to an apply, to the manager that changed
/// them.
pub(super) fn take_ownership(before: &Value, after: &mut Value, manager: &str) {
    let changed: BTreeSet<FieldPath> = declared_fields(after)
        .into_iter()
        .filter(|(path, value)| !has_value_at(before, path, value))
        .map(|(path, _)| path)
        .collect();
    let mut managers = owners(before);
    managers.iter_mut().for_each(|owner| owner.paths.retain(|path| !changed.contains(path)));
    managers.push(Owner {
        manager: manager.to_owned(),
        operation: "Update".to_owned(),
        paths: changed,
    });
    write_owners(after, &managers);
}

/// Applies a declaration, or returns the conflicts that prevent it.
pub(super) fn apply(object: &mut Value, body: &Value, manager: &str, force: bool) -> Vec<String> {
    let wanted = declared_fields(body);
    let mut managers = owners(object);
    let is_applier = |owner: &Owner| owner.manager == manager && owner.operation == "Apply";
    let mut conflicts = Vec::new();
    for (path, _) in wanted.iter().filter(|(path, value)| !has_value_at(object, path, value)) {
        for owner in
            managers.iter_mut().filter(|owner| !is_applier(owner) && owner.paths.contains(path))
        {
            conflicts.push(format!(
                "conflict with {:?}: .{}",
                owner.manager,
                path.join(".").replace("f:", "")
            ));
            owner.paths.remove(path);
        }
    }
    if !force && !conflicts.is_empty() {
        return conflicts;
    }
    let paths: BTreeSet<FieldPath> = wanted.iter().map(|(path, _)| path.clone()).collect();
    let old = managers
        .iter()
        .position(is_applier)
        .map(|index| managers.remove(index).paths)
        .unwrap_or_default();
    managers.push(Owner { manager: manager.to_owned(), operation: "Apply".to_owned(), paths });
    let owned = |start: &[String]| {
        managers.iter().any(|owner| owner.paths.iter().any(|path| path.starts_with(start)))
    };
    for path in old.iter().filter(|path| !owned(path)) {
        // Remove the outermost part that no manager declares any more, so that a list item is
        // removed as a whole.
        let items = (1..path.len()).filter(|length| path[length - 1].starts_with("k:"));
        let length = items.filter(|length| !owned(&path[..*length])).min().unwrap_or(path.len());
        remove_path(object, &path[..length]);
    }
    for (path, value) in wanted {
        if !has_value_at(object, &path, &value) {
            set_path(object, &path, value);
        }
    }
    write_owners(object, &managers);
    Vec::new()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(memory: &str, port: bool) -> Value {
        let ports = if port {
            json!([{"containerPort": 1, "protocol": "TCP", "name": "a"}])
        } else {
            json!([])
        };
        json!({"kind": "StatefulSet", "metadata": {"name": "n", "labels": {"app": "n"}},
            "spec": {"containers": [{"name": "c", "memory": memory, "args": ["x"], "ports": ports}]}})
    }

    #[test]
    fn fields_belong_to_their_applier() {
        let mut object = json!({"kind": "StatefulSet", "metadata": {"name": "n"}});
        assert_eq!(apply(&mut object, &set("1", true), "ours", false), Vec::<String>::new());
        assert_eq!(object["spec"], set("1", true)["spec"]);
        assert_eq!(
            object["metadata"]["managedFields"][0]["fieldsV1"]["f:metadata"],
            json!({"f:labels": {"f:app": {}}})
        );
        // Applying the same value shares ownership. A different value conflicts unless it is
        // forced.
        let memory =
            |value: &str| json!({"spec": {"containers": [{"name": "c", "memory": value}]}});
        assert!(apply(&mut object, &memory("1"), "theirs", false).is_empty());
        let conflicts = apply(&mut object, &memory("2"), "theirs", false);
        assert_eq!(conflicts, [r#"conflict with "ours": .spec.containers.k:{"name":"c"}.memory"#]);
        assert!(apply(&mut object, &memory("2"), "theirs", true).is_empty());
        assert_eq!(object["spec"]["containers"][0]["memory"], "2");
        // Fields that no manager declares any more are removed.
        assert!(apply(&mut object, &json!({"spec": {}}), "ours", false).is_empty());
        assert_eq!(object["spec"]["containers"], json!([{"name": "c", "memory": "2"}]));
    }

    #[test]
    fn manual_edits_take_field_ownership() {
        let mut object = json!({"metadata": {"name": "n"}});
        apply(&mut object, &set("1", false), "ours", false);
        let mut changed = object.clone();
        changed["spec"]["replicas"] = json!(3);
        changed["spec"]["containers"][0]["memory"] = json!("9");
        take_ownership(&object, &mut changed, "hand");
        assert_eq!(apply(&mut changed, &set("1", false), "ours", false).len(), 1);
        apply(&mut changed, &set("1", false), "ours", true);
        assert_eq!(
            (&changed["spec"]["containers"][0]["memory"], &changed["spec"]["replicas"]),
            (&json!("1"), &json!(3))
        );
    }
}
