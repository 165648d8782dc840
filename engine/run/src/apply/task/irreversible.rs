//! Records the tasks that `engine undo` cannot revert, because no agent can keep undo data for
//! them.

use crate::apply::context::TaskContext;
use crate::apply::module::subject::module_may_change_host;
use crate::apply::outcome::TaskOutcome;
use plan::event::{Changed, Status};
use playbook::{controller_actions, short_name};
use protocol::change::Action;

/// Records a finished task as irreversible if it reports a command, or a change that it does not
/// describe.
pub(super) fn record_if_irreversible(ctx: &TaskContext<'_>, outcome: &TaskOutcome) {
    let has_changed = outcome.changed == Changed::Yes;
    let may_have_changed = outcome.status == Status::Failed && ctx.task.changed_when.is_none();
    if !ctx.run.mode.is_apply() || outcome.is_replayed || !(has_changed || may_have_changed) {
        return;
    }
    let module = short_name(&ctx.task.action.module);
    let is_opaque = outcome.changes.is_empty() && module_may_change_host(module)
        || controller_actions::traits(module).writes_controller_files;
    let reason = if outcome.changes.iter().any(|change| change.action == Action::Run) {
        if ctx.task_info.handler {
            "these handlers ran commands; if one reloads a service, reload that service yourself"
        } else {
            "commands and external modules cannot be undone"
        }
    } else if has_changed && is_opaque {
        "the host did not record what these tasks changed"
    } else {
        return;
    };
    ctx.run.record_irreversible(ctx.host, &ctx.task_info.name, reason);
}
