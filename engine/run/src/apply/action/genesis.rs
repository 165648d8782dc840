//! `genesis` with `founders`: finds the agreed genesis on any node, or else collects the founders' files.

use crate::apply::context::TaskContext;
use crate::apply::module::arguments::render_arguments;
use crate::apply::module::request::too_early_error;
use crate::apply::module::{inspection, run_module, unknown_arguments_result};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::connection_options::{ConnectionOptions, Target};
use crate::apply::run::progress::HostExit;
use crate::vars::HostScope;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use protocol::wire::Status;

/// What a node has said about one of its files.
enum Answer {
    /// The file, and the digest of its values if it is JSON.
    Text {
        text: String,
        digest: Option<String>,
    },
    Nothing,
    /// Known only after apply, for this reason.
    Unknown(String),
    Failed(String),
}

pub(crate) async fn genesis(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<ActionResult> {
    args.retain(|name, _| !name.to_string().starts_with('_'));
    let group = args.get("founders").filter(|group| **group != Value::Null);
    let is_known = args.values().all(|value| value.first_unknown().is_none());
    let Some(group) = group.filter(|_| is_known).map(|group| group.reveal().to_string()) else {
        let args = with_own_part_if_started(ctx, scope, args).await?;
        return run_module(ctx, scope, "genesis", args).await;
    };
    if ["parts", "url"].iter().any(|name| args.contains_key(*name))
        || args.get("state").and_then(Value::as_str) == Some("own")
    {
        return Ok(ActionResult::failed("`founders` excludes `parts`, `url` and `state: own`"));
    }
    let founders = language::locks::read(&ctx.run.fleet.inventory).hosts_of(&group);
    if founders.is_empty() {
        return Ok(ActionResult::failed(format!("`founders`: the group `{group}` has no hosts")));
    }
    if !ctx.start().await {
        return Err(too_early_error());
    }
    let mut unknown = None;
    let wave = &ctx.batch.instance.batch;
    let others = founders.iter().chain(wave.iter()).map(String::as_str);
    let mut holder: Option<(&str, Option<String>)> = None;
    // One host of each wave compares all founders. For the other holders, one founder is then enough.
    let mut compares_all = wave.first().is_none_or(|first| first == ctx.host);
    for host in IndexSet::<&str>::from_iter([ctx.host].into_iter().chain(others)) {
        match ask(ctx, scope, host, "agreed").await? {
            Answer::Text { text, digest } => match &holder {
                Some((first, expected)) if *expected != digest => {
                    return Ok(different_chains(first, host));
                }
                Some(_) if !compares_all => break,
                Some(_) => {}
                None => {
                    compares_all |= host != ctx.host;
                    args.insert("_agreed".into(), text.into());
                    holder = Some((host, digest));
                }
            },
            Answer::Unknown(cause) => unknown = Some(cause),
            // A founder that cannot answer fails below, unless another has the genesis.
            Answer::Nothing | Answer::Failed(_) => {}
        }
    }
    if holder.is_some() && !replaces(&args) {
        return run_module(ctx, scope, "genesis", args).await;
    }
    let mut parts = Vec::new();
    for host in &founders {
        match ask(ctx, scope, host, "own").await? {
            Answer::Text { text, .. } => parts.push(Value::from(text)),
            Answer::Unknown(cause) => unknown = Some(cause),
            Answer::Nothing => return Ok(missing_founder(host, "it has no genesis")),
            Answer::Failed(reason) => return Ok(missing_founder(host, &reason)),
        }
    }
    if let Some(cause) = unknown {
        return Ok(unknown_arguments_result(ctx, scope, "genesis", &args, &cause).await);
    }
    args.insert("parts".into(), Value::list(parts));
    run_module(ctx, scope, "genesis", args).await
}

/// Replaces unknown `parts` with the node's own result if it has started. It then keeps its genesis
/// whatever the others generate, and the plan can say so.
async fn with_own_part_if_started(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<Map> {
    let is_unknown = |value: &Value| value.first_unknown().is_some();
    let only_parts_are_unknown = args.get("parts").is_some_and(is_unknown)
        && args.values().filter(|value| is_unknown(value)).count() == 1;
    if !only_parts_are_unknown || !args.contains_key("data") || replaces(&args) {
        return Ok(args);
    }
    if !ctx.start().await {
        return Err(too_early_error());
    }
    let mut question = args.clone();
    question.shift_remove("parts");
    question.insert("state".into(), "own".into());
    let answer = inspection::ask(ctx, &target_of(ctx, scope)?, "genesis", question).await;
    if let Ok(own) = answer.map(|response| response.returns)
        && own.get("agreed_text").and_then(Value::as_str).is_some()
    {
        args.insert("parts".into(), Value::list([Value::from(own)]));
    }
    Ok(args)
}

fn replaces(args: &Map) -> bool {
    args.get("replace").is_some_and(|flag| bool::from_value(flag) == Ok(true))
}

fn target_of(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<Target> {
    let options = ConnectionOptions::new(ctx.run, scope, scope, ctx.inherited);
    Ok(Target { connection: options.connection()?, user: options.become_user()?, delegate: None })
}

fn different_chains(first: &str, second: &str) -> ActionResult {
    let error =
        Diagnostic::input(format!("{first} and {second} have agreed on different genesis files"));
    ActionResult::task_error(&error.hint("remove the host of the other chain from the group, or delete its node's directory with `file`"))
}

fn missing_founder(host: &str, reason: &str) -> ActionResult {
    let error =
        Diagnostic::input(format!("a new genesis needs every founder, and {host} gives no part"));
    ActionResult::task_error(&error.note(reason).hint(
        "to start a chain, run on all founders; to join one, a node that has its genesis must be reachable",
    ))
}

/// Asks a node for its `agreed` or `own` genesis. The task's paths may differ there.
async fn ask(ctx: &TaskContext<'_>, scope: &HostScope, host: &str, which: &str) -> Result<Answer> {
    if ctx.run.progress.exit_reason(host) == Some(HostExit::Unreachable) {
        return Ok(Answer::Failed("it is unreachable".into()));
    }
    let scope = match &scope.context {
        _ if host == ctx.host => scope.clone(),
        Some(context) => scope.for_other_host(host).in_context(context.clone()).with_pending(None),
        None => scope.for_other_host(host).with_pending(None),
    };
    let mut args = match render_arguments(ctx, &scope) {
        Ok(args) => args,
        Err(error) => return Ok(Answer::Failed(error.summary)),
    };
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(Answer::Unknown(cause.to_owned()));
    }
    args.insert("_survey".into(), which.into());
    let target = target_of(ctx, &scope)?;
    let unknown = || Answer::Unknown("the founders' files".to_owned());
    Ok(match inspection::ask(ctx, &target, "genesis", args).await {
        Err(error) if error.kind == Kind::NoUser && !ctx.run.mode.is_apply() => unknown(),
        Err(error) => Answer::Failed(error.summary),
        Ok(response) => match response.status {
            Status::Failed(failure) => Answer::Failed(
                [failure.message]
                    .into_iter()
                    .chain(failure.hint.map(String::from))
                    .collect::<Vec<_>>()
                    .join("; "),
            ),
            Status::Unknown(_) => unknown(),
            _ => match response.returns.get("text").and_then(Value::as_str) {
                Some(text) => Answer::Text {
                    text: text.to_owned(),
                    digest: response
                        .returns
                        .get("digest")
                        .and_then(Value::as_str)
                        .map(str::to_owned),
                },
                None => Answer::Nothing,
            },
        },
    })
}
