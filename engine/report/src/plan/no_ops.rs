//! Reports which planned tasks turned out to have nothing to do during the apply.

use indexmap::IndexSet;
use plan::event::Status;
use plan::{Plan, PlannedResult, PlannedTask};
use protocol::hash_map::HashMap;
use terminal::escape;

/// The maximum number of tasks listed.
const MAX_LISTED_TASKS: usize = 5;

/// Returns a line naming the tasks whose tentatively planned changes proved unnecessary in the
/// apply, as when a package starts its own service. Returns `None` if there are none.
pub fn summary_line(planned: &Plan, applied: &Plan) -> Option<String> {
    fn tasks(plan: &Plan) -> impl Iterator<Item = &PlannedTask> {
        plan.plays.iter().flat_map(|play| &play.tasks)
    }
    // By task path: whether every host was already in the declared state.
    let mut unchanged_by_path: HashMap<&str, bool> = HashMap::default();
    for task in tasks(applied) {
        let is_unchanged =
            task.hosts.values().all(|row| row.status == Status::Ok && row.changes.is_empty());
        *unchanged_by_path.entry(&task.path).or_insert(true) &= is_unchanged;
    }
    let is_tentative = |row: &PlannedResult| {
        row.changes
            .iter()
            .any(|change| change.origin_note().is_some() || change.uncertainty_note().is_some())
    };
    let unnecessary = tasks(planned).filter(|task| {
        unchanged_by_path.get(&*task.path) == Some(&true) && task.hosts.values().any(is_tentative)
    });
    let names: IndexSet<String> =
        unnecessary.map(|task| escape::escape_single_line(&task.name).to_string()).collect();
    let omitted_count = names.len().saturating_sub(MAX_LISTED_TASKS);
    let suffix =
        if omitted_count > 0 { format!(" and {omitted_count} more") } else { String::new() };
    let listed_names: Vec<&str> = names.iter().take(MAX_LISTED_TASKS).map(String::as_str).collect();
    (!listed_names.is_empty())
        .then(|| format!("Already up to date when applied: {}{suffix}", listed_names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Builds a one-host plan. Each task is a path and whether it has a change that a package may
    /// already have made.
    fn plan(tasks: &[(&str, bool)]) -> Plan {
        let changes = |marked: bool| match marked {
            true => {
                json!([{"action": "update", "kind": "unit", "name": "nginx.service", "brought_by": "the package nginx"}])
            }
            false => json!([]),
        };
        let task = |(path, marked): &(&str, bool)| {
            let row = json!({"status": "ok", "changed": if *marked { "yes" } else { "no" }, "changes": changes(*marked)});
            json!({"name": format!("task {path}"), "module": "service", "place": "site.yaml:1", "path": path, "hosts": {"web": row}})
        };
        let tasks: Vec<_> = tasks.iter().map(task).collect();
        serde_json::from_value(
            json!({"plays": [{"name": "all", "hosts": ["web"], "tasks": tasks}]}),
        )
        .unwrap()
    }

    #[test]
    fn only_tentative_changes_that_proved_unnecessary_are_listed() {
        let planned = plan(&[("1", true), ("2", true), ("3", false)]);
        let done = plan(&[("1", false), ("2", true), ("3", false)]);
        assert_eq!(
            summary_line(&planned, &done).unwrap(),
            "Already up to date when applied: task 1"
        );
        assert_eq!(summary_line(&planned, &planned), None);
    }
}
