//! Holds a run to a saved plan while it goes on.

use super::{Deviation, Rules, SavedRow, differences, has_paths, is_open_package, leads_elsewhere, may_bring_tasks, same};
use crate::event::{Event, Observer, TaskName};
use crate::plan::{Plan, PlannedChange, PlannedTask, Row, record};
use crate::vars::lock;
use crate::vault::COVER;
use modules::change::Action;
use modules::host::packages::UNREVIEWED;
use modules::value::Value;
use modules::wire::ReviewedPackages;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock};

/// What is done with a host that deviates.
type OnDeviation = Box<dyn Fn(&str) + Send + Sync>;

/// Holds a run to a saved plan: a host on which something else would change does not go on.
pub struct Guard {
    saved: Plan,
    /// The position of each task in the saved plan, by its path, or by its place if the plan has no paths.
    tasks: HashMap<Arc<str>, Vec<(usize, usize)>>,
    by_path: bool,
    /// The name of the current play.
    play: Mutex<String>,
    /// Called with a host that is not to go on.
    on_deviation: OnceLock<OnDeviation>,
    found: Mutex<Vec<Deviation>>,
    /// Hosts for which the plan could not tell which tasks follow.
    open: Mutex<HashMap<String, Vec<PlannedChange>>>,
}

impl Guard {
    /// A guard for this plan.
    pub fn new(saved: Plan) -> Guard {
        let by_path = has_paths(&saved);
        let mut tasks: HashMap<Arc<str>, Vec<(usize, usize)>> = HashMap::new();
        for (number, play) in saved.plays.iter().enumerate() {
            for (at, task) in play.tasks.iter().enumerate() {
                let name = if by_path { task.path.clone() } else { task.place.as_str().into() };
                tasks.entry(name).or_default().push((number, at));
            }
        }
        Guard {
            saved,
            tasks,
            by_path,
            play: Mutex::default(),
            on_deviation: OnceLock::new(),
            found: Mutex::default(),
            open: Mutex::default(),
        }
    }

    /// Returns the saved plan that the run is checked against.
    pub(crate) fn saved(&self) -> &Plan {
        &self.saved
    }

    /// Sets the callback that stops a host when it deviates from the saved plan.
    pub(crate) fn on_deviation(&self, stop: impl Fn(&str) + Send + Sync + 'static) {
        // This is only called once, so it cannot fail.
        let _ = self.on_deviation.set(Box::new(stop));
    }

    /// Returns the packages that the saved plan lets a task install and remove on a host; it may touch no others. `None` if the plan could
    /// not tell.
    pub(crate) fn packages(&self, task: &TaskName, host: &str) -> Option<ReviewedPackages> {
        if lock(&self.open).contains_key(host) {
            return None;
        }
        let rows: Vec<&Row> = self.named(task).filter_map(|task| task.hosts.get(host)).collect();
        let changes = || rows.iter().flat_map(|row| &row.changes).filter(|change| change.kind == "package");
        // What is hidden cannot be compared.
        if rows.iter().any(|row| row.is_unknown() || row.failed) || changes().any(|change| change.name.contains(COVER)) {
            return None;
        }
        let version = |change: &PlannedChange| {
            let field = change.fields.iter().find(|field| field.name == "version")?;
            field.after.as_str().filter(|_| !is_open_package(change)).map(str::to_owned)
        };
        let (go, come): (Vec<_>, Vec<_>) = changes().partition(|change| change.action == Action::Delete);
        Some(ReviewedPackages {
            come: come.into_iter().map(|change| (change.name.clone(), version(change))).collect(),
            go: go.into_iter().map(|change| change.name.clone()).collect(),
            open: changes().any(is_open_package),
        })
    }

    /// Returns the entries of the saved plan for this task, matched by path or, in plans without paths, by play and source position.
    fn named(&self, task: &TaskName) -> impl Iterator<Item = &PlannedTask> {
        let play = lock(&self.play).clone();
        let named = self.tasks.get(if self.by_path { &*task.path } else { task.place.as_str() }).into_iter().flatten();
        let plays = named.map(|(number, at)| (&self.saved.plays[*number], *at));
        plays.filter(move |(planned, _)| self.by_path || planned.name == play).map(|(play, at)| &play.tasks[at])
    }

    /// Returns the deviations from the saved plan that were found so far.
    pub fn found(&self) -> Vec<Deviation> {
        lock(&self.found).clone()
    }

    /// The planned result for a task on a host, and whether the plan knew only a part of it.
    fn planned(&self, task: &TaskName, host: &str, found: &Row) -> Option<(SavedRow<'_>, bool)> {
        let all: Vec<SavedRow<'_>> = self.named(task).filter_map(|task| Some((task, task.hosts.get(host)?))).collect();
        same(all.iter().map(|(_, row)| *row), found).map(|(at, is_part)| (all[at], is_part))
    }
}

impl Observer for Guard {
    fn is_curious(&self) -> bool {
        false
    }

    fn observe(&self, event: &Event) {
        let (task, host, result) = match event {
            Event::PlayStarted { play, .. } => return lock(&self.play).clone_from(play),
            Event::PruneStarted { .. } => return lock(&self.play).clone_from(&record::UNDECLARED.to_owned()),
            Event::TaskDone { task, host, result } => (task, host, result),
            _ => return,
        };
        let row = Row::of(result);
        let (planned, is_part) = self.planned(task, host, &row).unzip();
        let expected = planned.map(|(_, row)| row);
        if planned.is_some_and(|(task, row)| may_bring_tasks(task, row)) {
            lock(&self.open).entry(host.clone()).or_default();
        }
        if leads_elsewhere(expected, &row) {
            let undone = expected.iter().flat_map(|row| row.changes.clone());
            lock(&self.open).entry(host.clone()).or_default().extend(undone);
        }
        let undone = lock(&self.open).get(host).cloned();
        let task = format!("{} ({})", task.name, task.place);
        let of = |(what, expected, found)| Deviation { host: host.clone(), task: task.clone(), what, expected, found };
        let leave = |found: Vec<(String, String, String)>| {
            lock(&self.found).extend(found.into_iter().map(of));
            if let Some(stop) = self.on_deviation.get() {
                stop(host);
            }
        };
        let items = result.value.get("results").and_then(Value::as_list).unwrap_or_default();
        let more: Vec<&Value> = items.iter().chain([&result.value]).filter_map(|one| one.get(UNREVIEWED)?.as_list()).flatten().collect();
        if !more.is_empty() {
            return leave(more.iter().map(|step| ("packages".into(), "as planned".into(), format!("{step}, and left alone"))).collect());
        }
        if row.failed || expected.is_none() && undone.is_some() {
            return;
        }
        let undone: Vec<&PlannedChange> = undone.iter().flatten().collect();
        // Another host of this run may be the same machine, and may already have made the change.
        let rules = Rules { all_needed: false, shown: false, is_part: is_part == Some(true) };
        let differences = differences(expected, &row, rules, &undone);
        if !differences.is_empty() {
            leave(differences);
        }
    }
}
