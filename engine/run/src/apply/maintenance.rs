//! Operations on ledgers rather than playbooks: checking for drift, pruning, undoing, and injecting
//! drift for `engine test`.

mod clones;
pub(crate) mod drift;
pub(crate) mod history;
pub(crate) mod inject_drift;
pub(crate) mod pending_handlers;
pub(crate) mod projects;
pub(crate) mod prune;
mod record;
pub(crate) mod test_hosts;
mod undo;
pub(crate) mod work_left;

use crate::apply::outcome::disclosure::without_private_keys;
use crate::apply::run::Run;
use plan::event::{Event, TaskInfo, TaskResult};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// Describes a task recorded in a ledger, for events. `identity` distinguishes tasks with the same
/// name, and is usually a digest of the arguments. The ID excludes the host, so that identical
/// tasks are grouped in the output.
fn recorded_task_info(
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
fn report_result(run: &Run, task: Arc<TaskInfo>, host: &str, result: TaskResult) {
    let result = super::outcome::redacted_urls::without_url_passwords(result);
    run.observer.observe(&Event::TaskStarted { task: task.clone(), host: host.to_owned() });
    run.observer.observe(&Event::TaskDone {
        task,
        host: host.to_owned(),
        result: Arc::new(without_private_keys(result)),
    });
}
