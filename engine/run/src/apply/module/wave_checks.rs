//! Describes the health checks of a wave in the form in which an undo repeats them.

use super::http;
use crate::apply::context::TaskContext;
use crate::apply::context::keywords::condition_list;
use crate::apply::run::connection_options::Target;
use crate::apply::run::records::wave_checks::{FoundCheck, Observation, is_repeatable};
use crate::apply::run::secret_arguments::has_secret_key;
use crate::vars::HostScope;
use crate::vars::references::words;
use host::ledger::EnvironmentValues;
use host::ledger::undo::{CheckAction, CheckQuery, PlainValues, WaveCheck};
use language::locks::lock;
use language::template::Binding;
use language::yaml::{Data, Node};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::collections::HashSet;
use std::sync::atomic::Ordering;
use transport::ConnectionKind;

/// The size of the largest variable that is stored with a check, as JSON.
const MAX_VARIABLE_BYTES: usize = 64 << 10;
/// The names that reach beyond a check's stored variables.
pub(crate) const OUTSIDE_NAMES: [&str; 5] = ["_task", "lookup", "q", "query", "vars"];
/// The states of `wait_for` that hold only in the middle of an update.
const PASSING_STATES: [&str; 3] = ["absent", "drained", "stopped"];

/// Returns true if the task is part of a rolling update that an undo may revert.
pub(crate) fn is_in_wave(ctx: &TaskContext<'_>) -> bool {
    ctx.run.mode.is_apply()
        && ctx.run.options.project.is_some()
        && (ctx.batch.has_serial() || ctx.batch.is_throttled.load(Ordering::Relaxed))
}

/// Notes a module call that may be a check. The finished task decides whether it is one.
pub(super) fn note_call(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: &Map,
) {
    let state = args.get("state").and_then(Value::as_str);
    if !is_in_wave(ctx) || state.is_some_and(|state| PASSING_STATES.contains(&state)) {
        return;
    }
    let mut noted = lock(&ctx.wave_checks);
    noted.has_call = true;
    noted.has_http_write |= http::is_write(module, args);
    noted.has_certain_http_write |= http::is_certain_write(module, args);
    drop(noted);
    if modules::registry::is_read_only(module) {
        let query = describe_query(ctx, scope, target, module, args);
        note(ctx, scope, query.map(CheckAction::Query));
    }
}

/// Notes an `assert`, if a condition names the result of a check.
pub(crate) fn note_assertion(ctx: &TaskContext<'_>, scope: &HostScope, conditions: &[Node]) {
    if reads_result(ctx, conditions) {
        note(ctx, scope, Some(CheckAction::Assert(conditions.iter().map(source_of).collect())));
    }
}

/// Notes a `fail`, if its condition names the result of a check.
pub(crate) fn note_failure_condition(ctx: &TaskContext<'_>) {
    if reads_result(ctx, &ctx.inherited.when) {
        let action = CheckAction::FailIf(ctx.inherited.when.iter().map(source_of).collect());
        note(ctx, &ctx.scope, ctx.task.looped.is_none().then_some(action));
    }
}

/// Notes a `pause`, which has no `seconds` if it waits for the operator.
pub(crate) fn note_pause(ctx: &TaskContext<'_>, seconds: Option<f64>) {
    if is_in_wave(ctx) {
        note(ctx, &ctx.scope, seconds.map(|seconds| CheckAction::Pause((seconds * 1e3) as u64)));
    }
}

/// Returns the variables that hold the results of the wave's checks, or of tasks that may become one.
fn result_names(ctx: &TaskContext<'_>) -> Vec<String> {
    let observations = ctx.run.records.wave_checks.observations(ctx.host, ctx.batch.started);
    let is_result = |it: &Observation| matches!(it, Observation::Check | Observation::Source);
    observations.into_iter().filter(|(_, it)| is_result(it)).map(|(name, _)| name).collect()
}

fn reads_result(ctx: &TaskContext<'_>, conditions: &[Node]) -> bool {
    if !is_in_wave(ctx) {
        return false;
    }
    let names = result_names(ctx);
    conditions.iter().any(|it| words(&source_of(it)).any(|word| names.iter().any(|it| it == word)))
}

fn source_of(node: &Node) -> String {
    node.raw_value().to_string()
}

/// Adds a check to those of the task. `action` is `None` if it cannot be stored.
fn note(ctx: &TaskContext<'_>, scope: &HostScope, action: Option<CheckAction>) {
    let name = ctx.task_info.name.clone();
    let check = action.filter(|_| !scope.hidden).and_then(|action| {
        let variables = variables_of(ctx, scope, &action)?;
        Some(WaveCheck { name: name.clone(), action, variables })
    });
    let found = match check.filter(|it| is_repeatable(it) && !has_environment_value(it)) {
        Some(check) => FoundCheck::Repeatable(Box::new(check)),
        None => FoundCheck::Unrepeatable(name),
    };
    let noted = &mut lock(&ctx.wave_checks).found;
    // Each retry makes the same call.
    if noted.last() != Some(&found) {
        noted.push(found);
    }
}

fn describe_query(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: &Map,
) -> Option<CheckQuery> {
    let has_credentials = |url: &str| url.contains('@') || http::redact_tokens(url) != url;
    let url = args.get("url").and_then(Value::as_str);
    if args.values().any(Value::has_secret) || url.is_some_and(has_credentials) {
        return None;
    }
    let task = ctx.task;
    let sources = |node: &Option<Node>| node.iter().flat_map(condition_list).collect::<Vec<_>>();
    let number = |node: &Option<Node>, name| ctx.numeric_keyword(node.as_ref(), name, scope).ok();
    let default_retries = if task.until.is_some() { 3.0 } else { 0.0 };
    // `connection: local` runs a task on the controller without delegating it.
    let is_local = |kind: &ConnectionKind| *kind == ConnectionKind::Local;
    let is_on_controller = is_local(&target.connection.kind)
        && !is_local(&ctx.run.connection_and_user(ctx.host).ok()?.0.kind);
    Some(CheckQuery {
        module: module.to_owned(),
        args: args.iter().map(|(name, value)| (name.to_string(), value.to_json())).collect(),
        delegate: if is_on_controller { Some("localhost".into()) } else { target.delegate.clone() },
        register: task.register.clone(),
        until: sources(&task.until).iter().map(source_of).collect(),
        failed_when: sources(&task.failed_when).iter().map(source_of).collect(),
        retries: number(&task.retries, "retries")?.unwrap_or(default_retries) as u64,
        delay_ms: (number(&task.delay, "delay")?.unwrap_or(5.0) * 1e3) as u64,
        ignores_errors: ctx.bool_keyword_in(scope, "ignore_errors").ok()?,
    })
}

/// Returns the values that a check's conditions read, or `None` if they cannot be stored.
fn variables_of(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    action: &CheckAction,
) -> Option<PlainValues> {
    let (templates, place) = (&ctx.run.templates, &ctx.task.place);
    let mut results = result_names(ctx);
    results.extend(ctx.task.register.clone());
    let (scope, mut variables) = (scope.template_scope(), PlainValues::new());
    let named: HashSet<&str> =
        action.conditions().into_iter().flat_map(|text| words(text)).collect();
    for condition in action.conditions() {
        for (name, ..) in templates.variables_read(condition, place, true).ok()?.read {
            if OUTSIDE_NAMES.contains(&name.as_str()) {
                return None;
            }
            let is_data = match scope.lookup(&name).filter(|_| !results.contains(&name)) {
                None => continue,
                Some(binding) => matches!(binding, Binding::Value(_) | Binding::Source(_)),
            };
            let node = Node::new(place.clone(), Data::Str(format!("{{{{ {name} }}}}").into()));
            let value = is_data.then(|| templates.render_value(&node, &scope).ok())??;
            let mut json = (!value.has_secret()).then(|| value.to_json())?;
            remove_unread_secrets(&mut json, &named);
            if json.to_string().len() > MAX_VARIABLE_BYTES {
                return None;
            }
            variables.insert(name, json);
        }
    }
    Some(variables)
}

/// Removes the entries that may be secret, such as the cookies in a result, unless a condition names them.
fn remove_unread_secrets(json: &mut Json, named: &HashSet<&str>) {
    match json {
        Json::Object(entries) => {
            entries.retain(|name, _| !has_secret_key(name) || named.contains(name.as_str()));
            entries.values_mut().for_each(|value| remove_unread_secrets(value, named));
        }
        Json::Array(items) => items.iter_mut().for_each(|item| remove_unread_secrets(item, named)),
        _ => {}
    }
}

/// Returns true if a check has a value from the controller's environment, which is how CI passes secrets.
fn has_environment_value(check: &WaveCheck) -> bool {
    let args = match &check.action {
        CheckAction::Query(query) => Some(&query.args),
        _ => None,
    };
    let values =
        args.into_iter().flatten().chain(&check.variables).map(|(_, json)| Value::from_json(json));
    let all = Map::from_iter([("values".into(), Value::list(values))]);
    !EnvironmentValues::find(language::environment::read_variables(), &all, &[]).is_empty()
}
