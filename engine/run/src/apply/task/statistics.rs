//! Counts the results of tasks by host.

use crate::apply::run::Run;
use plan::event::{Changed, Status, TaskResult};
use playbook::controller_actions;
use playbook::controller_actions::Trait;
use protocol::value::Value;

/// Counts the result of a task.
pub(crate) fn count(run: &Run, host: &str, module: &str, result: &TaskResult) {
    run.progress.count(host, |c| {
        match result.status {
            // An include counts once for each item of its loop.
            Status::Ok => {
                c.ok += result
                    .value
                    .get("include")
                    .filter(|_| module.starts_with("include"))
                    .and_then(Value::as_list)
                    .map_or(1, <[Value]>::len)
            }
            Status::Skipped => c.skipped += 1,
            Status::Unknown => c.unknown += 1,
            Status::Failed if result.ignored => {
                c.ok += 1;
                c.ignored += 1;
            }
            Status::Failed if result.rescued => c.rescued += 1,
            Status::Failed => c.failed += 1,
            Status::Unreachable if result.ignored => {
                c.ok += 1;
                c.ignored += 1;
            }
            Status::Unreachable => c.unreachable += 1,
        }
        // The host does not record what a failed task declares.
        let lost = result.ignored
            && matches!(result.status, Status::Failed | Status::Unreachable)
            && !declares_nothing(module);
        let open = result.status == Status::Unknown && result.changed != Changed::No;
        c.undecided += usize::from(lost || open);
        let failure_ignored = result.status == Status::Failed && result.ignored;
        c.changed += usize::from(
            result.changed == Changed::Yes && (result.status == Status::Ok || failure_ignored),
        );
    });
}

/// Returns true for modules that only run or read something, and so leave no entry in a host's
/// ledger.
fn declares_nothing(module: &str) -> bool {
    modules::registry::only_reads(module)
        || controller_actions::has(module, Trait::DeclaresNothing)
        || modules::registry::traits(module).only_runs
}
