//! Chooses a task's field manager. Each task has its own, so that it does not remove fields that
//! another task declares on the same object.
//!
//! See <https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management>.

use serde_json::{Map, Value as Json};

/// The field manager for tasks without an identity, which earlier versions used for all tasks.
pub(super) const DEFAULT_MANAGER: &str = "engine";

/// Returns true if a field manager's name is that of one of engine's tasks: `engine` or `engine-…`.
pub(super) fn is_task_manager(manager: &str) -> bool {
    manager == DEFAULT_MANAGER
        || manager.strip_prefix(DEFAULT_MANAGER).is_some_and(|rest| rest.starts_with('-'))
}

/// Returns the field manager under which a task applies `body` to the existing object
/// `live_object`: `engine-TASK_ID`. A renamed or moved task adopts an existing manager if it
/// declares most of that manager's fields; otherwise the fields that it drops would never be
/// removed.
pub(super) fn choose_field_manager(task_id: &str, live_object: &Json, body: &Json) -> String {
    let task_manager = if task_id.is_empty() {
        DEFAULT_MANAGER.to_string()
    } else {
        format!("{DEFAULT_MANAGER}-{task_id}")
    };
    let all = live_object["metadata"]["managedFields"].as_array().into_iter().flatten();
    let tasks: Vec<(&str, &Json)> = all
        .filter(|entry| entry["operation"] == "Apply")
        .filter_map(|entry| {
            Some((
                entry["manager"].as_str().filter(|manager| is_task_manager(manager))?,
                &entry["fieldsV1"],
            ))
        })
        .collect();
    if tasks.iter().any(|(manager, _)| *manager == task_manager) {
        return task_manager;
    }
    let field_counts =
        tasks.into_iter().map(|(manager, fields)| (manager, count_declared_fields(fields, body)));
    let best_match = field_counts
        .filter(|(_, (declared, all))| declared * 2 > *all)
        .max_by_key(|(_, (declared, _))| *declared);
    best_match.map_or(task_manager, |(manager, _)| manager.to_string())
}

/// Returns how many of a manager's fields `body` declares, and how many the manager owns. Metadata
/// is included only if the manager owns nothing else, since many tasks share labels and
/// annotations.
fn count_declared_fields(fields: &Json, body: &Json) -> (usize, usize) {
    let Some(fields) = fields.as_object() else { return (0, 0) };
    let content: Map<String, Json> = fields
        .iter()
        .filter(|(name, _)| *name != "f:metadata")
        .map(|(n, f)| (n.clone(), f.clone()))
        .collect();
    count_declared_leaves(if content.is_empty() { fields } else { &content }, Some(body))
}

/// Returns how many leaves of a `fieldsV1` tree exist in `declared`, and how many leaves there are
/// in all.
fn count_declared_leaves(fields: &Map<String, Json>, declared: Option<&Json>) -> (usize, usize) {
    let (mut declared_count, mut total_count) = (0, 0);
    for (step, children) in fields.iter().filter(|(step, _)| *step != ".") {
        let part = declared.and_then(|declared| follow_field_step(declared, step));
        let (child_declared, child_total) =
            match children.as_object().filter(|children| children.keys().any(|step| step != ".")) {
                Some(children) => count_declared_leaves(children, part),
                None => (usize::from(part.is_some()), 1),
            };
        (declared_count, total_count) =
            (declared_count + child_declared, total_count + child_total);
    }
    (declared_count, total_count)
}

/// Follows one `fieldsV1` path step into a value: `f:NAME` is a field, `k:KEYS` the list item with
/// these keys, `v:VALUE` the list item equal to it.
fn follow_field_step<'a>(value: &'a Json, step: &str) -> Option<&'a Json> {
    let (kind, rest) = step.split_once(':')?;
    let parse_rest = || serde_json::from_str::<Json>(rest).ok();
    match kind {
        "f" => value.get(rest),
        "k" => {
            let keys = parse_rest()?;
            // A key that the definition omits has its default value, so treat it as matching.
            let matches_keys = |item: &&Json| {
                keys.as_object().is_some_and(|keys| {
                    keys.iter().all(|(key, value)| item[key].is_null() || item[key] == *value)
                })
            };
            value.as_array()?.iter().find(matches_keys)
        }
        "v" => {
            let wanted = parse_rest()?;
            value.as_array()?.iter().find(|item| **item == wanted)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn there(managers: &[(&str, Json)]) -> Json {
        let entry = |(manager, fields): &(&str, Json)| json!({"manager": manager, "operation": "Apply", "fieldsV1": fields});
        json!({"metadata": {"managedFields": managers.iter().map(entry).collect::<Vec<_>>()}})
    }

    #[test]
    fn each_task_declares_its_own_part() {
        let a = || json!({"f:metadata": {"f:labels": {"f:app": {}}}, "f:data": {"f:a": {}}});
        let body = |data: Json| json!({"metadata": {"labels": {"app": "shop"}}, "data": data});
        assert_eq!(choose_field_manager("1", &Json::Null, &body(json!({"a": "1"}))), "engine-1");
        assert_eq!(
            choose_field_manager("2", &there(&[("engine-1", a())]), &body(json!({"b": "1"}))),
            "engine-2",
            "another part"
        );
        assert_eq!(
            choose_field_manager("1", &there(&[("engine-1", a())]), &body(json!({"b": "1"}))),
            "engine-1",
            "another key of the same task"
        );
        assert_eq!(
            choose_field_manager(
                "9",
                &there(&[("engine-1", a())]),
                &body(json!({"a": "2", "b": "1"}))
            ),
            "engine-1",
            "the same task by another name"
        );
        assert_eq!(
            choose_field_manager(
                "1",
                &there(&[("engine", a()), ("kubectl", a())]),
                &body(json!({"a": "2"}))
            ),
            "engine",
            "of an earlier version"
        );
        let ports = json!({"f:spec": {"f:replicas": {}, "f:ports": {".": {}, "k:{\"port\":80,\"protocol\":\"TCP\"}": {".": {}, "f:port": {}}}}});
        let whole = json!({"spec": {"replicas": 1, "ports": [{"port": 80}]}});
        assert_eq!(
            choose_field_manager("2", &there(&[("engine-1", ports.clone())]), &whole),
            "engine-1"
        );
        assert_eq!(
            choose_field_manager(
                "2",
                &there(&[("engine-1", ports)]),
                &json!({"spec": {"replicas": 1}})
            ),
            "engine-2",
            "a small part of it"
        );
    }
}
