//! Plans a recorded task again, for resources that only their module can inspect.

use super::encoding::digest;
use super::model::TaskRecord;
use crate::services::systemd::readiness::reports_unready_service;
use crate::traits::ModuleTraits;
use crate::{Host, ModuleRun};
use protocol::change::Action;
use protocol::change::{Change, Field};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Map;
use std::collections::BTreeSet;
use std::time::Duration;

/// Runs a module by its short name.
pub type RunModule<'a> = &'a dyn Fn(&mut Host, &str, &Map) -> Result<Outcome, ModuleError>;

/// Gives the ledger access to the modules, which are in crates that depend on this one.
#[derive(Clone, Copy)]
pub struct ModuleRegistry<'a> {
    /// Runs a module.
    pub run: RunModule<'a>,
    /// Returns the traits of the module with this short name.
    pub traits: fn(&str) -> &'static ModuleTraits,
}

/// A server that does not respond must not block the end of a run, or the check of other resources.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Plans a module in the environment of a recorded task, and leaves its changes in the overlay.
/// Ends the current module run.
pub(super) fn plan(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    task: &TaskRecord,
    module: &str,
    args: &Map,
) -> Result<Vec<Change>, ModuleError> {
    host.begin_module_run(ModuleRun {
        is_drift_check: true,
        is_check_only: true,
        skips_resource_tracking: true,
        is_result_unused: true,
        task_id: task.task_id.clone(),
        environment: task.environment.clone(),
        timeout: Some(TIMEOUT),
        ..ModuleRun::default()
    });
    let previous_directory = task.directory.as_ref().and_then(|directory| {
        std::env::current_dir().ok().filter(|_| std::env::set_current_dir(directory).is_ok())
    });
    let result = (modules.run)(host, module, args);
    if let Some(previous) = previous_directory {
        // If the directory is gone, no task can have relied on it.
        let _ = std::env::set_current_dir(previous);
    }
    let mut changes = host.finish_module_run();
    host.begin_module_run(ModuleRun::default());
    changes.retain(Change::is_persistent);
    result.map(|_| changes)
}

/// Like `plan`, but leaves the overlay as it was.
pub(super) fn simulate(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    task: &TaskRecord,
    module: &str,
    args: &Map,
) -> Result<Vec<Change>, ModuleError> {
    let overlay = host.overlay.clone();
    let changes = plan(host, modules, task, module, args);
    host.overlay = overlay;
    changes
}

/// Returns what a task would change now, or `None` if the ledger lacks its arguments.
fn pending_changes(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    task: &TaskRecord,
) -> Option<Result<Vec<Change>, ModuleError>> {
    if let Some(args) = task.arguments() {
        return Some(simulate(host, modules, task, &task.module, &args));
    }
    let check = task.public_check.as_ref()?;
    let args = formats::exact_json::decode(&check.args);
    // A failure, or any other difference, may be due to the arguments that were left out.
    let mut changes = simulate(host, modules, task, &check.module, args.as_map()?).ok()?;
    changes.retain_mut(|change| {
        change.fields.retain(|field| matches!(&*field.name, "state" | "enabled"));
        matches!(change.action, Action::Create | Action::Delete) || !change.fields.is_empty()
    });
    Some(Ok(changes))
}

/// Returns the digests of the current differences, for `TaskRecord::accepted_differences`.
pub(super) fn baseline(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    task: &TaskRecord,
) -> Option<Result<BTreeSet<String>, ModuleError>> {
    let digests = |change: &Change| {
        change
            .fields
            .iter()
            .map(Some)
            .chain([None])
            .map(|field| difference_digest(change, field))
            .collect::<Vec<_>>()
    };
    // A service that does not answer is drift, even if the run has left it so.
    let is_acceptable = |change: &&Change| !reports_unready_service(change);
    pending_changes(host, modules, task)
        .map(|changes| Ok(changes?.iter().filter(is_acceptable).flat_map(digests).collect()))
}

/// Returns what a task would change now, ignoring the differences that already existed when its run
/// ended (`accepted_differences`).
pub(super) fn differences(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    task: &TaskRecord,
) -> Option<Result<Vec<Change>, ModuleError>> {
    let is_new = |change: &mut Change| {
        if change.fields.is_empty() {
            return !task.accepted_differences.contains(&difference_digest(change, None));
        }
        let mut fields = std::mem::take(&mut change.fields);
        // Using a file changes its times.
        let is_time = |field: &Field| matches!(field.name.as_str(), "accessed" | "modified");
        fields.retain(|field| {
            !is_time(field)
                && !task.accepted_differences.contains(&difference_digest(change, Some(field)))
        });
        change.fields = fields;
        !change.fields.is_empty()
    };
    let mut changes = pending_changes(host, modules, task)?;
    changes.iter_mut().for_each(|changes| changes.retain_mut(is_new));
    Some(changes)
}

/// Returns a digest that identifies one difference, so that it can be recognised later without
/// storing its value.
fn difference_digest(change: &Change, field: Option<&Field>) -> String {
    // An edit that a later task has overridden stays overridden, whatever else changes in the file.
    let value = field
        .filter(|field| field.name != "content")
        .map(|field| field.before.reveal_deep().to_string());
    digest(format!(
        "{:?}",
        (change.action, &change.kind, &change.name, field.map(|field| &field.name), value)
    ))
}
