//! Treats the tasks that depend on a change, as with `when: result is changed`, as that change's
//! handler: the host records them as pending until they have all run.

use super::irreversible::is_unrepeatable;
use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::batch::dependents::StepResult;
use crate::apply::run::records::handler_owners::Ownership;
use crate::apply::run::records::open_changes::OpenChange;
use crate::graph::Step;
use language::diagnostic::Diagnostic;
use plan::event::{Changed, Status};
use playbook::controller_actions;
use protocol::change::Action;
use protocol::value::Value;
use protocol::wire::{Notification, PendingHandler};

/// Returns true if a task takes part in any dependency, and so needs `before_registering`.
pub(super) fn is_involved(ctx: &TaskContext<'_>) -> bool {
    ctx.dependents().is_some() || !ctx.run.records.open_changes.of_host(ctx.host).is_empty()
}

/// Handles a finished task, both as a dependent and as a task that others depend on.
pub(super) async fn before_registering(
    ctx: &TaskContext<'_>,
    step: &Step,
    outcome: &mut TaskOutcome,
) {
    let (run, batch, host) = (ctx.run, ctx.batch, ctx.host);
    let open_changes = &run.records.open_changes;
    let has_run = outcome.status != Status::Skipped;
    if has_run && run.mode.is_apply() && (step.is_include() || is_unrepeatable(ctx, outcome)) {
        let awaited = step.awaited_changes();
        for OpenChange { dependents, is_undoable, .. } in open_changes.of_host(host) {
            if is_undoable && awaited.contains(&dependents.variable) {
                run.records
                    .ledger_usage
                    .record_unrepeatable_handler(host, dependents.to_pending(host));
            }
        }
    }
    if outcome.is_failure() && !ctx.bool_keyword("ignore_errors").is_ok_and(|is_set| is_set) {
        return batch.close_changes(run, host, step, StepResult::Failed).await;
    }
    let result = if has_run { StepResult::Ran } else { StepResult::Skipped };
    batch.close_changes(run, host, step, result).await;
    let Some(dependents) = ctx.dependents() else { return };
    let leftovers = own_leftovers(ctx, &dependents.name).await;
    if outcome.changed == Changed::No {
        // Otherwise, every run with the same tags would repeat the selected dependents.
        if dependents.are_partly_selected {
            return;
        }
        // An include may run the task several times, and any of them may have left the record.
        let record = dependents.to_pending(host);
        let is_inherited = !leftovers.is_empty() || open_changes.inherited(&record) == Some(true);
        // After other changes, roles uninstall packages and import databases under such conditions.
        let may_repeat = has_run && controller_actions::traits(step.module()).writes_file_content;
        if !leftovers.is_empty() {
            open_changes.record_inherited(&record, may_repeat);
        }
        if !is_inherited || !may_repeat {
            return;
        }
        let name = &ctx.task_info.name;
        run.warn(Diagnostic::input(format!(
            "{host}: `{name}` counts as changed, because the tasks that depend on its last change have not all run"
        )));
        mark_as_changed(outcome);
    }
    leftovers.iter().for_each(|leftover| run.remotes.take_over_handler(leftover));
    let is_undoable = !outcome.changes.iter().any(|change| change.action == Action::Run);
    let change = OpenChange { dependents, is_undoable, running_include: None };
    open_changes.edit(host, |changes| changes.push(change));
}

/// Returns what earlier runs of this project have left pending under a name.
async fn own_leftovers(ctx: &TaskContext<'_>, name: &str) -> Vec<PendingHandler> {
    let mut own = Vec::new();
    for Notification { pending, owner, .. } in
        ctx.run.remotes.leftover_handlers(ctx.host, &ctx.batch.instance.name)
    {
        if let Some(owner) = owner.filter(|_| pending.handler == name)
            && !matches!(ctx.run.ownership_of(ctx.host, &owner).await, Ownership::Foreign)
        {
            own.push(pending);
        }
    }
    own
}

/// Changes only the registered value: the task itself notifies no handler again.
fn mark_as_changed(outcome: &mut TaskOutcome) {
    let mark = |item: &Value| match item.as_map() {
        Some(result) if !result.contains_key("skipped") => {
            let mut result = result.clone();
            result.insert("changed".into(), true.into());
            result.into()
        }
        _ => item.clone(),
    };
    let items = outcome.value.get("results").and_then(Value::as_list);
    if let Some(items) = items.map(|items| Value::list(items.iter().map(mark))) {
        outcome.set_result_entry("results", items);
    }
    outcome.set_result_entry("changed", true.into());
}
