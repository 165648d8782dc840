//! Runs the original of a built-in module. The task keeps its module's name, so its identity, its
//! secret arguments and its resources do not depend on which of the two runs.

mod inspection;
mod protection;
mod selection;

use crate::apply::context::TaskContext;
use crate::apply::module::check_mode::applies_all_changes;
use crate::apply::module::external;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use contract::module::Module;
use host::ledger::SkippedTask;
use language::diagnostic::Result;
use modules::registry;
use plan::compare::ARGUMENTS_FIELD;
use playbook::library::originals::Original;
use protocol::change::{Change, Field};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use protocol::withheld::withhold_field;
pub(super) use selection::{Selection, report, select};

pub(super) async fn run(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &Module,
    original: &Original,
    args: Map,
) -> Result<ActionResult> {
    inspection::wait_for_earlier_tasks(ctx, scope).await?;
    ctx.hold_next_step();
    tracing::debug!(host = ctx.host, task = %ctx.task.place, module = original.name, "running the original module");
    keep_resources(ctx, module, &args);
    let is_known = args.values().all(|value| value.first_unknown().is_none());
    let mut destructions = Vec::new();
    if is_known && applies_all_changes(ctx, scope)? {
        if let Some(result) = protection::guard(ctx, scope, module, original, &args).await? {
            return Ok(result);
        }
    } else if is_known && ctx.run.mode.predicts_apply() {
        // If they are unknown, the apply's guard has to decide.
        destructions =
            protection::destructions(ctx, scope, module, &args).await?.unwrap_or_default();
    }
    let mut result = external::run(ctx, scope, &original.name, &original.path, args).await?;
    result.changes.iter_mut().for_each(withhold_diff);
    // Reviewers and rules must see what the change destroys.
    if let Some(brought_by) = result.changes.first().map(|change| change.brought_by.clone()) {
        let with_doubt = |change| Change { brought_by: brought_by.clone(), ..change };
        result.changes.extend(destructions.into_iter().map(with_doubt));
    }
    Ok(result)
}

/// Hides an original's diff unless the task has `diff: true`. Unlike a built-in module, it includes
/// private files and credentials.
fn withhold_diff(change: &mut Change) {
    // A module that reported nothing is listed with its public arguments.
    if change.resource_kind() == Kind::Module {
        return;
    }
    let is_diff = |field: &Field| field.name != ARGUMENTS_FIELD;
    change.fields.retain(|field| !is_diff(field) || field.before.truthy() || field.after.truthy());
    change.fields.iter_mut().filter(|field| is_diff(field)).for_each(withhold_field);
}

/// Keeps what the built-in module has recorded from being pruned. The original declares nothing,
/// but still manages those resources, even if its task has also been renamed or moved.
fn keep_resources(ctx: &TaskContext<'_>, module: &Module, args: &Map) {
    if registry::is_read_only(module.name)
        || ctx.task_info.handler
        || !ctx.run.tracks_skipped_tasks()
    {
        return;
    }
    ctx.record_unevaluated();
    let args: Map = args.iter().map(|(name, value)| (name.clone(), value.redacted())).collect();
    let subjects = (module.arguments)()
        .iter()
        .filter(|argument| matches!(argument.name, "path" | "dest" | "name"))
        .filter_map(|argument| protocol::arguments::find(&args, argument))
        .flat_map(|(_, value)| value.as_list().unwrap_or(std::slice::from_ref(value)));
    let named = protection::named_resources(module, &args).into_iter().map(|named| named.id.name);
    // Only the host can name some resources, such as lines. The wildcard leaves the module's other
    // resources undecided instead of dropped.
    let names = subjects.map(Value::to_string).chain(named).chain(["*".to_owned()]);
    ctx.run.progress.update_declared(ctx.host, |tasks| {
        for name in names {
            tasks.0.add(SkippedTask {
                module: Some(registry::unambiguous_name(module).into_owned()),
                target: Some(name.trim_end_matches('/').replace('[', "?")),
                ..SkippedTask::default()
            });
        }
    });
}
