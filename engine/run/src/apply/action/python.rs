//! Python action plugins. They run on the controller, and the engine performs their operations on
//! hosts.

use super::dispatch;
use crate::apply::context::{TaskContext, calls};
use crate::apply::module::check_mode::{
    NOT_IN_CHECK_MODE, applies_all_changes, without_unknown_values,
};
use crate::apply::module::target::resolve_target;
use crate::apply::module::{external, run_module};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::redaction::Redactor;
use crate::vars::prediction::must_not_execute;
use crate::vars::{HostScope, RoleInstance};
use language::diagnostic::Result;
use language::plugins::{ActionOperation, Plugin, PluginRequest, blocking_unknown};
use plan::event::{Changed, Status};
use playbook::{is_builtin_module, library, short_name, unknown_module_error};
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use std::sync::mpsc;
use tokio::sync::mpsc::unbounded_channel;
use transport::ConnectionKind;

/// State accumulated while an action plugin runs.
#[derive(Default)]
struct PluginState {
    changes: Vec<Change>,
    /// Secret values passed to the plugin.
    secrets: Vec<Value>,
    /// Why the result is unknown at plan time.
    unknown_reason: Option<String>,
}

/// Runs the plugin once a plugin process is available.
pub(crate) async fn run(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    plugin: Plugin,
    args: Map,
) -> Result<ActionResult> {
    let module = &ctx.task.action.module;
    if args.contains_key("_raw_params")
        && !is_builtin_module(module)
        && !library::supports_raw_params(module, &ctx.inherited.collections())
    {
        return Err(Box::new(crate::graph::check::stray_text_error(ctx.task)));
    }
    let _permit = ctx.run.limits.python_actions.acquire().await;
    let result = run_plugin(ctx, scope, plugin, args).await?;
    if result.status == Status::Unknown {
        // The plugin has not got as far as the files that it may send.
        calls::update(|call| call.set_content(Value::unknown("content")));
    }
    Ok(result)
}

/// Runs the plugin and handles its requests.
async fn run_plugin(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    plugin: Plugin,
    args: Map,
) -> Result<ActionResult> {
    let name = plugin.name.clone();
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        let change = Change::new(Action::Run, Kind::Action, name);
        return Ok(ActionResult {
            changes: vec![change],
            ..ActionResult::unknown(ctx.wait_for_unknown("depends on", cause))
        });
    }
    if must_not_execute() {
        return Ok(ActionResult::unknown(NOT_IN_CHECK_MODE));
    }
    let plugin_context = plugin_context(ctx, scope, &name, args)?;
    let (request_sender, mut request_receiver) = unbounded_channel();
    let plugin_thread = tokio::task::spawn_blocking(move || {
        plugin.call(&[], &plugin_context, &mut |request| {
            let (reply_sender, reply_receiver) = mpsc::channel();
            let run_ended_error = || "the run has ended".to_string();
            request_sender.send((request, reply_sender)).map_err(|_| run_ended_error())?;
            reply_receiver.recv().map_err(|_| run_ended_error())?
        })
    });
    let mut state = PluginState::default();
    while let Some((request, reply_sender)) = request_receiver.recv().await {
        // If the plugin has exited in the meantime, its own result reports that.
        let _ = reply_sender.send(Box::pin(state.handle_request(ctx, scope, request)).await);
    }
    let result = plugin_thread.await.unwrap_or_else(|e| {
        Err(Box::new(language::diagnostic::Diagnostic::new(
            language::diagnostic::Kind::System,
            e.to_string(),
        )))
    });
    // Python reports that the plugin has read an unknown entry of a dictionary.
    if let Ok(Value::Unknown(cause)) = &result {
        state.unknown_reason.get_or_insert_with(|| format!("depends on {cause}"));
    }
    let redactor = Redactor::of(&state.secrets, ctx.run.templates.vault());
    redactor.redact_result(state.build_result(ctx, scope, &name, result))
}

/// Builds the `task` and `play` dictionaries that give a Python action plugin its arguments,
/// connection and `become` settings.
fn plugin_context(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    args: Map,
) -> Result<Vec<(String, Value)>> {
    let (target, check_mode) = (resolve_target(ctx, scope)?, !applies_all_changes(ctx, scope)?);
    let async_seconds =
        ctx.numeric_keyword(ctx.task.background.as_ref(), "async", scope)?.unwrap_or(0.0);
    // For a diff, some plugins render the host's file as a template on the controller.
    let wants_diff = ctx.wants_diff();
    let task = [
        ("name", Value::str(&ctx.task_info.name)),
        ("action", Value::str(library::unprefixed_name(&ctx.task.action.module))),
        ("args", args.into()),
        ("check_mode", check_mode.into()),
        ("diff", wants_diff.into()),
        ("no_log", scope.hidden.into()),
        ("async_val", Value::Int(async_seconds as i64)),
        ("delegate_to", target.delegate.as_deref().map_or(Value::Null, Value::str)),
        ("tags", Value::list(ctx.inherited.tags.iter().map(Value::str))),
        ("role", ctx.inherited.role.as_deref().map_or(Value::Null, describe_role)),
    ];
    let (connection_name, address, port, login) = match &target.connection.kind {
        ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
            ("ssh", ssh.address.as_str(), ssh.port, ssh.user.as_deref())
        }
        ConnectionKind::Inside(container) => {
            (container.words[0].as_str(), ctx.host, None, container.user.as_deref())
        }
        ConnectionKind::Socket(socket) => ("socket", ctx.host, None, Some(socket.user.as_str())),
        ConnectionKind::Bus(bus_host) => ("bus", ctx.host, None, Some(bus_host.user.as_str())),
        ConnectionKind::Local => ("local", "localhost", None, None),
    };
    let text = |text: Option<&str>| text.map_or(Value::Null, Value::str);
    let play = [
        ("name", Value::str(name)),
        ("check_mode", check_mode.into()),
        ("diff", wants_diff.into()),
        ("no_log", scope.hidden.into()),
        ("connection", connection_name.into()),
        ("remote_addr", address.into()),
        ("port", port.map_or(Value::Null, |port| Value::Int(port.into()))),
        ("remote_user", text(login)),
        ("become", target.user.is_some().into()),
        ("become_user", text(target.user.as_ref().map(|user| user.user.as_str()))),
        ("become_method", text(target.user.as_ref().map(|user| user.method.as_str()))),
    ];
    Ok(vec![("task".into(), Value::map(task)), ("play".into(), Value::map(play))])
}

/// Describes the role of a task for Python.
fn describe_role(role: &RoleInstance) -> Value {
    let path = std::path::absolute(&role.role.path).unwrap_or_else(|_| role.role.path.clone());
    Value::map([
        ("name", Value::from(role.short_name())),
        ("collection", role.collection().map_or(Value::Null, Value::from)),
        ("path", Value::str(path.to_string_lossy())),
    ])
}

impl PluginState {
    /// Answers a request of the plugin: a query to the templating engine, or an action, module or
    /// command to run, whose changes it records. Fails if the answer is known only after apply.
    async fn handle_request(
        &mut self,
        ctx: &TaskContext<'_>,
        scope: &HostScope,
        request: PluginRequest,
    ) -> Result<Option<Value>, String> {
        let PluginRequest::Work(operation, args) = request else {
            let answer = ctx
                .run
                .templates
                .handle_plugin_request(request, &scope.template_scope())
                .map_err(|error| error.ansible_message().to_owned())?;
            return self.require_known(answer);
        };
        let result = self
            .run_requested_action(ctx, scope, operation, args)
            .await
            .unwrap_or_else(|error| ActionResult::task_error(&error));
        if result.status == Status::Unknown {
            self.unknown_reason.get_or_insert_with(|| result.message.clone().unwrap_or_default());
            self.changes.extend(result.changes);
            return Err("known only after apply".into());
        }
        let outcome = TaskOutcome::of(result, "result");
        // Omit values that are unknown at plan time. The plugin continues without them.
        let entries = outcome
            .value
            .as_map()
            .into_iter()
            .flatten()
            .filter(|(_, value)| value.first_unknown().is_none());
        let value = Value::from(
            entries.map(|(name, value)| (name.clone(), value.clone())).collect::<Map>(),
        );
        self.changes.extend(outcome.changes);
        self.require_known(Some(value))
    }

    /// Returns the value for the plugin and remembers it for redaction if it holds secrets. If it
    /// is known only after apply, marks the task's result as unknown and fails.
    fn require_known(&mut self, value: Option<Value>) -> Result<Option<Value>, String> {
        let Some(value) = value else { return Ok(None) };
        if let Some(cause) = blocking_unknown(&value) {
            self.unknown_reason.get_or_insert_with(|| format!("depends on {cause}"));
            return Err("known only after apply".into());
        }
        self.secrets.extend(Some(value.clone()).filter(Value::has_secret));
        Ok(Some(value))
    }

    /// Runs the action, module or shell command (`Line`) that the plugin requests.
    async fn run_requested_action(
        &mut self,
        ctx: &TaskContext<'_>,
        scope: &HostScope,
        operation: ActionOperation,
        mut args: Map,
    ) -> Result<ActionResult> {
        match operation {
            ActionOperation::Action(name) => {
                match library::find_action_plugin_among(&name, &ctx.inherited.collections())
                    .filter(|_| !is_builtin_module(&name))
                {
                    Some(plugin) => Box::pin(run_plugin(ctx, scope, plugin, args)).await,
                    None => dispatch(ctx, scope, &name, args).await,
                }
            }
            ActionOperation::Module(name) => {
                if !is_builtin_module(&name) {
                    let unknown_module_error =
                        || Box::new(unknown_module_error(&name, &ctx.task.action.place));
                    let path =
                        external::find(ctx, scope, &name).ok_or_else(unknown_module_error)?;
                    return external::run(ctx, scope, short_name(&name), &path, args).await;
                }
                if modules::registry::traits(short_name(&name)).uploads_src
                    && args.contains_key("src")
                {
                    args.insert("remote_src".into(), true.into());
                }
                dispatch(ctx, scope, &name, args).await
            }
            ActionOperation::Line if !applies_all_changes(ctx, scope)? => Ok(
                ActionResult::unknown("queries the host with commands that run only during apply"),
            ),
            ActionOperation::Line => {
                // The plugin decides whether this command counts as a change.
                let result = run_module(ctx, scope, "shell", args).await?;
                Ok(ActionResult { changed: Changed::No, changes: Vec::new(), ..result })
            }
        }
    }

    /// Builds the task's result from the plugin's return value and the changes recorded. It is
    /// unknown if the plugin needed something known only after apply.
    fn build_result(
        self,
        ctx: &TaskContext<'_>,
        scope: &HostScope,
        name: &str,
        result: Result<Value>,
    ) -> Result<ActionResult> {
        let generic_changes = || vec![Change::new(Action::Run, Kind::Action, name)];
        if let Some(reason) = self.unknown_reason {
            let changes = if self.changes.is_empty() { generic_changes() } else { self.changes };
            let action_result = ActionResult { changes, ..ActionResult::unknown(reason) };
            return Ok(if ctx.run.mode.is_apply() && !applies_all_changes(ctx, scope)? {
                without_unknown_values(action_result)
            } else {
                action_result
            });
        }
        let mut returns = result?.as_map().cloned().unwrap_or_default();
        // As with modules, a non-zero exit code is a failure unless the plugin sets `failed`.
        let has_non_zero_exit = !returns.contains_key("failed")
            && returns.get("rc").and_then(Value::as_int).is_some_and(|code| code != 0);
        let mut take_flag = |entry: &str| {
            returns
                .shift_remove(entry)
                .is_some_and(|value| bool::from_value(&value).unwrap_or(false))
        };
        let (changed, failed, skipped, unreachable) = (
            take_flag("changed"),
            has_non_zero_exit || take_flag("failed"),
            take_flag("skipped"),
            take_flag("unreachable"),
        );
        let message = returns.get("msg").map(ToString::to_string);
        let action_result = ActionResult {
            message: message.filter(|_| failed || unreachable),
            ..ActionResult::ok(returns)
        };
        let status = match () {
            () if unreachable => Status::Unreachable,
            () if failed => Status::Failed,
            () if skipped => Status::Skipped,
            () => Status::Ok,
        };
        let runs_in_background = ctx
            .numeric_keyword(ctx.task.background.as_ref(), "async", scope)?
            .is_some_and(|seconds| seconds > 0.0);
        if runs_in_background
            && status == Status::Ok
            && !action_result.returns.contains_key("ansible_job_id")
        {
            return Ok(ActionResult::failed("No job id was returned by the async task"));
        }
        if !changed {
            return Ok(ActionResult { status, ..action_result });
        }
        let changes = if self.changes.is_empty() { generic_changes() } else { self.changes };
        Ok(ActionResult { status, changed: Changed::Yes, changes, ..action_result })
    }
}
