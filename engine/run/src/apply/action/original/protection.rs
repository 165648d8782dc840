//! Applies `engine_protect` and `--fail-on` to originals. An original does not announce its changes,
//! so the built-in module works out what the task may destroy.

use super::inspection::inspect;
use crate::apply::context::TaskContext;
use crate::apply::module::arguments::content::{self, ModuleCall};
use crate::apply::module::environment::render_environment;
use crate::apply::module::external;
use crate::apply::module::target::resolve_target;
use crate::apply::outcome::action_result::{ActionResult, result_from_response};
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use contract::module::Module;
use language::diagnostic::Result;
use modules::registry;
use playbook::library::originals::Original;
use protocol::arguments::{Support, find, reject_unknown};
use protocol::change::{Action, Change};
use protocol::kind::{Kind, RECREATED_FIELD};
use protocol::model::resource::naming::{Effect, NamedResource, Recreation, TaskArguments};
use protocol::protection::{Destruction, removed_home};
use protocol::value::{Map, Value};
use protocol::wire::{Inspection, Status};
use std::collections::HashSet;

/// Returns the task's result if the original must not run. If it may destroy something protected,
/// it only runs in check mode, and is refused unless it has nothing to change.
pub(super) async fn guard(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &Module,
    original: &Original,
    args: &Map,
) -> Result<Option<ActionResult>> {
    let delegate = resolve_target(ctx, scope)?.delegate;
    if ctx.run.protection(ctx.host, delegate.as_deref())?.is_empty() {
        return Ok(None);
    }
    let refusal = match destructions(ctx, scope, module, args).await? {
        Some(changes) if changes.is_empty() => return Ok(None),
        Some(changes) => {
            let question = Inspection::CheckProtection(changes);
            match inspect(ctx, scope, question, module.name, &Map::default()).await?.status {
                Status::Failed(failure) => failure.message,
                _ => return Ok(None),
            }
        }
        None => format!(
            "refused to run the original `{}`: it may destroy a protected resource",
            original.name
        ),
    };
    let (call, _) = external::build_call(ctx, scope, &original.name, &original.path, args.clone())?;
    let mut response = inspect(ctx, scope, Inspection::DryRun, "foreign", &call).await?;
    if response.changes.is_empty() {
        let (_, secrets) = render_environment(ctx, scope)?;
        Redactor::for_task(args, &secrets, ctx.run.templates.vault())
            .with_known(ctx.run.host_secrets.sent_to(ctx.host))
            .redact_response(&mut response);
        let mut result = result_from_response(response, delegate);
        result.returns.shift_remove("invocation");
        return Ok(Some(result));
    }
    ctx.run.rules.record_refusal(ctx.host);
    Ok(Some(ActionResult { delegate, is_task_error: true, ..ActionResult::failed(refusal) }))
}

/// Returns the removals and replacements that the original may make, or `None` if they are unknown.
pub(super) async fn destructions(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &Module,
    args: &Map,
) -> Result<Option<Vec<Change>>> {
    let args = accepted_arguments(module, args);
    let named = named_resources(module, &args);
    let only_runs = !named.is_empty() && named.iter().all(|it| it.effect == Effect::Run);
    if only_runs
        || registry::is_read_only(module.name)
        || registry::traits(module.name).plan_has_side_effects
    {
        return Ok(Some(Vec::new()));
    }
    // A choice that only the original has may mean anything.
    let is_understood = (module.check)(&args).is_ok();
    let predicted = predict(ctx, scope, module, args).await?;
    if predicted.is_none() && named.is_empty() {
        return Ok(None);
    }
    let predicted = predicted.unwrap_or_default();
    let mut destructions: Vec<Change> =
        predicted.iter().filter_map(summarize_destruction).collect();
    let created = predicted.iter().filter(|change| change.action == Action::Create);
    let settled: HashSet<String> = created.chain(&destructions).map(|it| it.name.clone()).collect();
    // The original may judge the other resources differently.
    for resource in named.iter().filter(|resource| !settled.contains(&resource.id.name)) {
        let change = |action| Change::new(action, resource.id.kind_name(), &*resource.id.name);
        match resource.effect {
            Effect::Remove => destructions.push(change(Action::Delete)),
            Effect::Ensure | Effect::Update if !is_understood || may_be_recreated(resource) => {
                destructions.push(possible_replacement(change(Action::Update)));
            }
            _ => {}
        }
    }
    Ok(Some(destructions))
}

/// Returns the resources that the built-in module finds in the arguments.
pub(super) fn named_resources(module: &Module, args: &Map) -> Vec<NamedResource> {
    let task = TaskArguments::from_example((module.arguments)(), args);
    registry::traits(module.name).resources.resources_of(&task)
}

/// Returns the arguments without those that the built-in module lacks or rejects.
fn accepted_arguments(module: &Module, args: &Map) -> Map {
    let declared = (module.arguments)();
    declared
        .iter()
        .filter(|argument| Support::of(argument) != Support::Rejected)
        .filter_map(|argument| {
            Some((Value::str(argument.name), find(args, argument)?.1.reveal_deep()))
        })
        .filter(|entry| reject_unknown("", &Map::from_iter([entry.clone()]), declared).is_ok())
        .collect()
}

/// Returns the changes that the built-in module would make, or `None` if it cannot plan the task.
async fn predict(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &Module,
    mut args: Map,
) -> Result<Option<Vec<Change>>> {
    if content::may_send_content(module.name) {
        match content::prepare(ctx, scope, module.name, args) {
            Ok(ModuleCall::Ready { args: prepared, .. }) => args = prepared,
            _ => return Ok(None),
        }
    }
    let name = registry::unambiguous_name(module);
    let response = inspect(ctx, scope, Inspection::DryRun, &name, &args).await?;
    Ok(matches!(response.status, Status::Done).then_some(response.changes))
}

/// Reduces a destructive change to what rules need. Its details may not apply to the original.
fn summarize_destruction(change: &Change) -> Option<Change> {
    let summary = |action| Change::new(action, change.kind.clone(), &*change.name);
    Some(match (Destruction::of_change(change)?, removed_home(change)) {
        (Destruction::Removal, Some(home)) => {
            summary(Action::Delete).field("home", home, Value::Null)
        }
        (Destruction::Removal, None) => summary(Action::Delete),
        (Destruction::Replacement, _) => possible_replacement(summary(Action::Update)),
    })
}

fn possible_replacement(update: Change) -> Change {
    update.field(RECREATED_FIELD, false, "possibly")
}

fn may_be_recreated(resource: &NamedResource) -> bool {
    !matches!(resource.recreation, Recreation::Never | Recreation::ToSet([]))
        || matches!(resource.id.kind(), Kind::Container | Kind::PodmanContainer | Kind::PodmanPod)
}
