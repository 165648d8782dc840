//! Counts the results of tasks by host.

use crate::apply::run::Run;
use plan::event::{Changed, Status, TaskResult};
use playbook::controller_actions;
use playbook::controller_actions::Trait;
use protocol::value::Value;

/// Counts the result of a task.
pub(crate) fn count_result(run: &Run, host: &str, module: &str, result: &TaskResult) {
    run.progress.update_counts(host, |counts| {
        match result.status {
            // An include counts once for each item of its loop.
            Status::Ok => {
                counts.ok += result
                    .value
                    .get("include")
                    .filter(|_| module.starts_with("include"))
                    .and_then(Value::as_list)
                    .map_or(1, <[Value]>::len)
            }
            Status::Skipped => counts.skipped += 1,
            Status::Unknown => counts.unknown += 1,
            Status::Failed if result.ignored => {
                counts.ok += 1;
                counts.ignored += 1;
            }
            Status::Failed if result.rescued => counts.rescued += 1,
            Status::Failed => counts.failed += 1,
            Status::Unreachable if result.ignored => {
                counts.ok += 1;
                counts.ignored += 1;
            }
            Status::Unreachable => counts.unreachable += 1,
        }
        // The host does not record what a failed task declares.
        let is_unrecorded = result.ignored
            && matches!(result.status, Status::Failed | Status::Unreachable)
            && !declares_nothing(module);
        let may_change = result.status == Status::Unknown && result.changed != Changed::No;
        counts.undecided += usize::from(is_unrecorded || may_change);
        let failure_ignored = result.status == Status::Failed && result.ignored;
        counts.changed += usize::from(
            result.changed == Changed::Yes && (result.status == Status::Ok || failure_ignored),
        );
    });
}

/// Returns true for modules that only run or read something, and so leave no entry in a host's
/// ledger.
fn declares_nothing(module: &str) -> bool {
    modules::registry::is_read_only(module)
        || controller_actions::has_trait(module, Trait::DeclaresNothing)
        || modules::registry::traits(module).only_runs_program
}
