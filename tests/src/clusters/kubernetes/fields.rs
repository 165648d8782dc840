//! Field ownership and merging under the rules of server-side apply.

use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// A field's path in `managedFields` notation: `f:NAME`, or `k:{…}` for a list item identified by
/// its keys.
type Place = Vec<String>;

/// Returns the keys that identify the items of a list. A list without keys is a single field.
fn keys(list: &str, item: &Value) -> &'static [&'static str] {
    match list {
        "containers" | "initContainers" | "volumes" | "env" => &["name"],
        "volumeMounts" => &["mountPath"],
        "ports" if item["containerPort"].is_null() => &["port", "protocol"],
        "ports" => &["containerPort", "protocol"],
        _ => &[],
    }
}

/// Collects every leaf field under `value`, with its content.
fn leaves(value: &Value, place: &mut Place, out: &mut Vec<(Place, Value)>) {
    let below = |step: String, part: &Value, place: &mut Place, out: &mut Vec<(Place, Value)>| {
        place.push(step);
        leaves(part, place, out);
        place.pop();
    };
    let list = place.last().and_then(|step| step.strip_prefix("f:")).unwrap_or_default().to_owned();
    match value {
        Value::Object(parts) if !parts.is_empty() => {
            parts.iter().for_each(|(name, part)| below(format!("f:{name}"), part, place, out))
        }
        Value::Array(items) if items.first().is_some_and(|item| !keys(&list, item).is_empty()) => {
            for item in items {
                let known: Map<String, Value> = keys(&list, item)
                    .iter()
                    .map(|key| ((*key).to_owned(), item[key].clone()))
                    .collect();
                below(format!("k:{}", Value::from(known)), item, place, out);
            }
        }
        _ => out.push((place.clone(), value.clone())),
    }
}

/// Returns the declared fields: all except those that identify the object.
fn declared(object: &Value) -> Vec<(Place, Value)> {
    let mut object = object.clone();
    for name in ["apiVersion", "kind", "status"] {
        object.as_object_mut().and_then(|object| object.remove(name));
    }
    let reported =
        ["labels", "annotations"].map(|name| (name.to_owned(), object["metadata"][name].clone()));
    object["metadata"] =
        reported.into_iter().filter(|(_, part)| !part.is_null()).collect::<Map<_, _>>().into();
    let mut out = Vec::new();
    leaves(&object, &mut Place::new(), &mut out);
    out.retain(|(place, _)| {
        place.len() > 1 || place.first().is_some_and(|step| step != "f:metadata")
    });
    out
}

/// Whether `item` is the list item that this path step names.
fn is_item(item: &Value, step: &str) -> bool {
    let known: Value = serde_json::from_str(step.trim_start_matches("k:")).unwrap_or_default();
    known.as_object().is_some_and(|known| known.iter().all(|(key, value)| item[key] == *value))
}

fn at<'a>(value: &'a Value, place: &[String]) -> Option<&'a Value> {
    place.iter().try_fold(value, |value, step| match step.strip_prefix("f:") {
        Some(name) => value.get(name),
        None => value.as_array()?.iter().find(|item| is_item(item, step)),
    })
}

fn put(value: &mut Value, place: &[String], content: Value) {
    let Some((step, rest)) = place.split_first() else {
        *value = content;
        return;
    };
    if let Some(name) = step.strip_prefix("f:") {
        return put(&mut value[name], rest, content);
    }
    if !value.is_array() {
        *value = json!([]);
    }
    let Some(items) = value.as_array_mut() else { return };
    let index = items.iter().position(|item| is_item(item, step)).unwrap_or_else(|| {
        items.push(serde_json::from_str(step.trim_start_matches("k:")).unwrap_or_default());
        items.len() - 1
    });
    put(&mut items[index], rest, content);
}

fn remove(value: &mut Value, place: &[String]) {
    let Some((step, rest)) = place.split_first() else { return };
    match (step.strip_prefix("f:"), value) {
        (Some(name), Value::Object(parts)) if rest.is_empty() => drop(parts.remove(name)),
        (Some(name), Value::Object(parts)) => {
            parts.get_mut(name).into_iter().for_each(|part| remove(part, rest));
            parts.retain(|other, part| other != name || *part != json!([]));
        }
        (None, Value::Array(items)) if rest.is_empty() => items.retain(|item| !is_item(item, step)),
        (None, Value::Array(items)) => {
            items.iter_mut().filter(|item| is_item(item, step)).for_each(|item| remove(item, rest))
        }
        _ => {}
    }
}

/// Whether the object has this content at `place`. An empty map matches any map.
fn has(object: &Value, place: &[String], content: &Value) -> bool {
    at(object, place)
        .is_some_and(|there| there == content || *content == json!({}) && there.is_object())
}

/// A field manager.
struct Owner {
    manager: String,
    operation: String,
    places: BTreeSet<Place>,
}

fn owners(object: &Value) -> Vec<Owner> {
    let text = |entry: &Value, name: &str| entry[name].as_str().unwrap_or_default().to_owned();
    let entries = object["metadata"]["managedFields"].as_array().into_iter().flatten();
    let read = |entry: &Value| {
        let mut found = Vec::new();
        tree(&entry["fieldsV1"], &mut Place::new(), &mut found);
        Owner {
            manager: text(entry, "manager"),
            operation: text(entry, "operation"),
            places: found.into_iter().collect(),
        }
    };
    entries.map(read).collect()
}

fn tree(fields: &Value, place: &mut Place, out: &mut Vec<Place>) {
    match fields.as_object().filter(|parts| !parts.is_empty()) {
        None => out.push(place.clone()),
        Some(parts) => {
            for (step, part) in parts {
                place.push(step.clone());
                tree(part, place, out);
                place.pop();
            }
        }
    }
}

fn write_owners(object: &mut Value, owners: &[Owner]) {
    let entry = |owner: &Owner| {
        let mut fields = json!({});
        for place in &owner.places {
            place.iter().fold(&mut fields, |fields, step| {
                if fields[step.as_str()].is_null() {
                    fields[step.as_str()] = json!({});
                }
                &mut fields[step.as_str()]
            });
        }
        json!({"manager": owner.manager, "operation": owner.operation, "fieldsType": "FieldsV1", "fieldsV1": fields})
    };
    object["metadata"]["managedFields"] =
        owners.iter().filter(|owner| !owner.places.is_empty()).map(entry).collect();
}

/// Assigns the fields changed by an update, as opposed to an apply, to the manager that changed
/// them.
pub(super) fn take_over(before: &Value, after: &mut Value, manager: &str) {
    let changed: BTreeSet<Place> = declared(after)
        .into_iter()
        .filter(|(place, value)| !has(before, place, value))
        .map(|(place, _)| place)
        .collect();
    let mut all = owners(before);
    all.iter_mut().for_each(|owner| owner.places.retain(|place| !changed.contains(place)));
    all.push(Owner {
        manager: manager.to_owned(),
        operation: "Update".to_owned(),
        places: changed,
    });
    write_owners(after, &all);
}

/// Applies a declaration, or returns the conflicts that prevent it.
pub(super) fn apply(object: &mut Value, body: &Value, manager: &str, force: bool) -> Vec<String> {
    let wanted = declared(body);
    let mut all = owners(object);
    let is_own = |owner: &Owner| owner.manager == manager && owner.operation == "Apply";
    let mut conflicts = Vec::new();
    for (place, _) in wanted.iter().filter(|(place, value)| !has(object, place, value)) {
        for owner in all.iter_mut().filter(|owner| !is_own(owner) && owner.places.contains(place)) {
            conflicts.push(format!(
                "conflict with {:?}: .{}",
                owner.manager,
                place.join(".").replace("f:", "")
            ));
            owner.places.remove(place);
        }
    }
    if !force && !conflicts.is_empty() {
        return conflicts;
    }
    let places: BTreeSet<Place> = wanted.iter().map(|(place, _)| place.clone()).collect();
    let old = all.iter().position(is_own).map(|index| all.remove(index).places).unwrap_or_default();
    all.push(Owner { manager: manager.to_owned(), operation: "Apply".to_owned(), places });
    let owned = |start: &[String]| {
        all.iter().any(|owner| owner.places.iter().any(|place| place.starts_with(start)))
    };
    for place in old.iter().filter(|place| !owned(place)) {
        // Remove the outermost part that no manager declares any more, so that a list item is
        // removed as a whole.
        let items = (1..place.len()).filter(|length| place[length - 1].starts_with("k:"));
        let length = items.filter(|length| !owned(&place[..*length])).min().unwrap_or(place.len());
        remove(object, &place[..length]);
    }
    for (place, value) in wanted {
        if !has(object, &place, &value) {
            put(object, &place, value);
        }
    }
    write_owners(object, &all);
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
        take_over(&object, &mut changed, "hand");
        assert_eq!(apply(&mut changed, &set("1", false), "ours", false).len(), 1);
        apply(&mut changed, &set("1", false), "ours", true);
        assert_eq!(
            (&changed["spec"]["containers"][0]["memory"], &changed["spec"]["replicas"]),
            (&json!("1"), &json!(3))
        );
    }
}
