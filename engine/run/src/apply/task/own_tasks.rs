//! Reports work that no playbook has a task for, as if it were one.

use super::statistics;
use crate::apply::outcome::disclosure::without_private_keys;
use crate::apply::run::Run;
use crate::apply::run::progress::HostExit;
use plan::event::Status;
use plan::event::{Event, TaskInfo, TaskResult};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Describes a task recorded in a ledger, for events. `identity` distinguishes tasks with the same
/// name, and is usually a digest of the arguments. The ID excludes the host, so that identical
/// tasks are grouped in the output.
pub(crate) fn recorded_task_info(
    name: &str,
    module: &str,
    location: &str,
    identity: &str,
    check_mode: bool,
) -> Arc<TaskInfo> {
    let mut hasher = DefaultHasher::new();
    (name, module, location, identity).hash(&mut hasher);
    Arc::new(TaskInfo {
        id: (hasher.finish() >> 32) as u32,
        name: name.into(),
        role: None,
        module: module.into(),
        place: location.into(),
        // Saved plans identify a removal by this path.
        path: if check_mode {
            Arc::default()
        } else {
            format!("undeclared/{module} {identity}").into()
        },
        at: None,
        handler: false,
        is_check_mode: check_mode,
        register: None,
        task: None,
    })
}

/// Emits the `TaskStarted` and `TaskDone` events for a result.
pub(crate) fn report_result(run: &Run, task: Arc<TaskInfo>, host: &str, result: TaskResult) {
    let result = crate::apply::outcome::redacted_urls::without_url_passwords(result);
    run.observer.observe(&Event::TaskStarted { task: task.clone(), host: host.to_owned() });
    run.observer.observe(&Event::TaskDone {
        task,
        host: host.to_owned(),
        result: Arc::new(without_private_keys(result)),
    });
}

/// Reports a failed result, and removes its host from the play.
pub(crate) fn fail_host(run: &Run, task: Arc<TaskInfo>, host: &str, result: TaskResult) {
    statistics::count_result(run, host, &task.module, &result);
    report_result(run, task, host, result);
    if run.progress.exit_reason(host).is_none_or(|exit| exit == HostExit::Ended) {
        run.progress.remove_from_play(host, HostExit::Failed);
    }
}

/// Fails the members that were awaited together and did not become ready, and stops the run.
pub(crate) fn report_unready(run: &Run, members: Vec<(String, String)>) {
    let name = "wait until the members are ready";
    let task = recorded_task_info(name, "systemd_unit", "waves", name, false);
    for (host, reason) in members {
        let result = TaskResult::without_changes(Status::Failed, Some(reason));
        fail_host(run, task.clone(), &host, result);
    }
    run.stop_after_failures();
}
