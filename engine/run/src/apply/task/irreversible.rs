//! Records the tasks that `engine undo` cannot revert, because no agent can keep undo data for
//! them.

use crate::apply::context::TaskContext;
use crate::apply::module::subject::module_may_have_effects;
use crate::apply::outcome::TaskOutcome;
use plan::event::{Changed, Status, TaskResult};
use playbook::{controller_actions, short_name};
use protocol::change::Action;

/// Records a finished task as irreversible if it reports a command, or a change that it does not
/// describe.
pub(super) fn record_if_irreversible(
    ctx: &TaskContext<'_>,
    outcome: &TaskOutcome,
    result: &TaskResult,
) {
    if ctx.task_info.handler && ctx.run.mode.is_apply() {
        record_handler(ctx, outcome);
    }
    let has_changed = outcome.changed == Changed::Yes;
    let may_have_changed = outcome.status == Status::Failed && ctx.task.changed_when.is_none();
    if !ctx.run.mode.is_apply() || outcome.is_replayed || !(has_changed || may_have_changed) {
        return;
    }
    let module = short_name(&ctx.task.action.module);
    let is_opaque = outcome.changes.is_empty() && module_may_have_effects(module)
        || controller_actions::traits(module).writes_controller_files;
    let reason = if outcome.changes.iter().any(|change| change.action == Action::Run) {
        let task = format!("`{}`", ctx.task_info.name);
        ctx.run.records.ledger_usage.record_command_lines(ctx.host, task, &result.changes);
        "commands and external modules cannot be undone"
    } else if has_changed && is_opaque {
        "the host did not record what these tasks changed"
    } else {
        return;
    };
    ctx.run.record_irreversible(ctx.host, &ctx.task_info.name, reason);
}

/// Records a handler that an undo cannot repeat, so that the undo can leave it pending.
fn record_handler(ctx: &TaskContext<'_>, outcome: &TaskOutcome) {
    let names = ctx.handler_index.map(|index| ctx.run.progress.notified_names(ctx.host, index));
    let to_pending = |name| ctx.to_pending(name, String::new());
    let notifications = names.into_iter().flatten().map(to_pending).collect();
    ctx.run.records.ledger_usage.record_handler(
        ctx.host,
        notifications,
        is_unrepeatable(ctx, outcome),
    );
}

/// Returns true if a task has reacted to a change in a way that an undo neither reverts nor repeats.
pub(super) fn is_unrepeatable(ctx: &TaskContext<'_>, outcome: &TaskOutcome) -> bool {
    let module = short_name(&ctx.task.action.module);
    // An undo repeats only the restarts of services. `changed_when` may hide a command.
    let traits = controller_actions::traits(module);
    outcome.status != Status::Skipped
        && !traits.manages_service
        && (traits.runs_command
            || outcome.changes.iter().any(|change| change.action == Action::Run)
            || outcome.changed == Changed::Yes
                && !traits.owns_files
                && module_may_have_effects(module))
}
