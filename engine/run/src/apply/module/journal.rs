//! What the host records about a task: its entry in the run's journal, and its entry in the ledger.

use super::arguments::{content, render_arguments};
use super::environment::render_environment;
use super::http;
use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use data_encoding::HEXLOWER;
use hmac::{Hmac, KeyInit, Mac};
use language::diagnostic::{Diagnostic, Result};
use language::template::with_constant_volatile_values;
use language::yaml::Data;
use protocol::ledger::TaskMetadata;
use protocol::value::{Map, Value};
use protocol::wire::{JobSettings, JournalStep, Mode, Operation, Permission, Request, Response};
use serde::{Serialize, Serializer};
use sha2::Sha256;
use std::borrow::Cow;
use std::sync::atomic::Ordering;

/// The length of the digests that identify steps and tasks.
const DIGEST_BYTES: usize = 16;
/// The module under which journals have the start of an async job.
const JOB_MODULE: &str = "async_wrapper";

/// Builds the journal entry that identifies a module call for `--resume`, by a digest of the call
/// and how often it has occurred. Returns `None` for calls that are not journalled.
pub(crate) fn build_step(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Result<Option<Box<JournalStep>>> {
    let (steps, resumed) = (&ctx.run.records.journal, ctx.run.records.journal.resumed_run_id.get());
    let Some(project) =
        ctx.run.options.project.clone().filter(|_| ctx.run.mode.is_apply() || resumed.is_some())
    else {
        return Ok(None);
    };
    // Read-only calls are not journalled.
    if modules::registry::traits(module).not_journalled
        || ctx.bool_keyword("check_mode")?
        || ctx.targeted_resources().is_some()
    {
        return Ok(None);
    }
    let (environment, environment_secrets) = render_environment(ctx, scope)?;
    let is_secret =
        scope.hidden || !environment_secrets.is_empty() || args.values().any(Value::has_secret);
    let digest_input = describe_without_volatile_values(ctx, scope, module)
        .unwrap_or_else(|| describe_call(&ctx.task_info.name, module, args, &environment));
    // A plain digest could be used to guess a secret, so use an HMAC with the user's key.
    let user_key = if is_secret { host::load_or_create_key() } else { None };
    if is_secret && user_key.is_none() {
        return Ok(None);
    }
    let hex_digest = match &user_key {
        Some(user_key) => HEXLOWER.encode(&hmac_sha256(user_key, &digest_input)[..DIGEST_BYTES]),
        None => short_sha256(digest_input.as_bytes()),
    };
    if ctx.is_repeated_check {
        if steps.with_host(ctx.host, |journal| journal.occurrences.contains_key(&hex_digest)) {
            return Ok(None);
        }
        return Err(Box::new(Diagnostic::input("its arguments have changed since it passed")));
    }
    let command = may_not_repeat(ctx, module, args)
        .then(|| ctx.run.records.source.definition_digest(ctx.task));
    let (count, may_replay) = steps.with_host(ctx.host, |journal| {
        let may_replay = journal.may_replay(command.as_deref(), ctx.task_info.handler);
        let count = journal.occurrences.entry(hex_digest.clone()).or_default();
        *count += 1;
        (*count, may_replay)
    });
    let id = format!("{hex_digest}-{count}");
    let run = ctx.run.journal_run_id().to_owned();
    // Any command may print a vault value that an earlier task has put on the host.
    let key = user_key.map_or_else(
        || ctx.run.team_keys(&run, ctx.host).0,
        |user_key| hmac_sha256(&user_key, &id),
    );
    Ok(Some(Box::new(JournalStep {
        run,
        project,
        host: ctx.host.to_owned(),
        id,
        resumes: resumed.is_some() && may_replay,
        is_in_resumed_run: resumed.is_some(),
        command,
        is_lookup_only: false,
        key,
    })))
}

/// Returns the text whose digest identifies a call.
fn describe_call(task: &str, module: &str, args: &Map, environment: &[(String, String)]) -> String {
    let args = Value::from(args.clone()).reveal_deep().to_json();
    format!("{task}\n{module}\n{args}\n{environment:?}")
}

/// Like `describe_call`, for a task that has used the time or a random value: renders it again with
/// constants in their place. Returns `None` for other tasks, and if that rendering is incomplete.
fn describe_without_volatile_values(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
) -> Option<String> {
    if !scope.has_volatile_use.load(Ordering::Relaxed) {
        return None;
    }
    with_constant_volatile_values(|| {
        let name = playbook::short_name(&ctx.task.action.module);
        let mut args = render_arguments(ctx, scope).ok()?;
        if content::may_send_content(name) {
            let call = content::prepare(ctx, scope, name, args).ok()?;
            let content::ModuleCall::Ready { args: prepared, .. } = call else { return None };
            args = prepared;
        }
        let (environment, _) = render_environment(ctx, scope).ok()?;
        let task = ctx.run.records.source.definition_digest(ctx.task);
        let is_known = args.values().all(|value| value.first_unknown().is_none());
        is_known.then(|| describe_call(&task, module, &args, &environment))
    })
}

/// Returns true for a command, script or request that may do harm if it runs twice.
fn may_not_repeat(ctx: &TaskContext<'_>, module: &str, args: &Map) -> bool {
    let is_command =
        |module: &str| module == "raw" || modules::registry::traits(module).only_runs_program;
    let is_job = module == JOB_MODULE && is_command(playbook::short_name(&ctx.task.action.module));
    (is_command(module) || is_job || http::is_write(module, args))
        && !is_query(ctx)
        // What cleans up after a failure must run again after the task has been retried.
        && !ctx.run.progress.has_failed(ctx.host)
}

/// Returns true if the playbook uses a task as a query: it reads its result, retries it, or runs it in plans.
/// `changed_when: false` alone proves nothing, because roles also use it to hide a change.
fn is_query(ctx: &TaskContext<'_>) -> bool {
    let check_mode = ctx.inherited.innermost_keyword("check_mode");
    let runs_in_plans = check_mode.is_some_and(|node| matches!(node.data(), Data::Bool(false)));
    let is_retried = ctx.task.until.is_some() || ctx.task.retries.is_some();
    ctx.task.is_declared_unchanging()
        && (ctx.task.register.is_some() || runs_in_plans || is_retried)
}

/// Like `build_step`, for the start of an async job. Journals store the digest, so these names must
/// stay. The job ID is left out, because it differs in every run.
pub(crate) fn build_job_step(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    job: &JobSettings,
    module: &str,
    args: &Map,
) -> Result<Option<Box<JournalStep>>> {
    let call = Map::from_iter([
        ("folder".into(), job.directory.as_str().into()),
        ("seconds".into(), Value::Int(job.timeout_seconds.cast_signed())),
        ("module".into(), module.into()),
        ("args".into(), args.clone().into()),
    ]);
    build_step(ctx, scope, JOB_MODULE, &call)
}

/// Queries the host's journal for the result of a step that the interrupted run finished, or for the
/// refusal to repeat its command. Returns `None` if there is neither. Changes nothing on the host.
pub(crate) async fn resumed_result(
    ctx: &TaskContext<'_>,
    target: &Target,
    step: Option<&JournalStep>,
) -> Option<Response> {
    let step =
        step.filter(|step| step.resumes || step.is_in_resumed_run && step.command.is_some())?;
    let step = Box::new(JournalStep { is_lookup_only: true, ..step.clone() });
    let request = Request {
        step: Some(step),
        ..Request::new(
            ctx.run.new_request_id(),
            Operation::JournalOnly,
            Mode::PLAN,
            Permission::ReadOnly,
        )
    };
    // If the host is unreachable, the step itself reports that.
    let (connection, user) = (&target.connection, target.user.as_ref());
    let response = ctx.run.remotes.run_request(connection, user, request).await.ok()?;
    if response.needs_decision() {
        ctx.run.halt(ctx.host);
    }
    (response.interrupted_state.is_some() || response.needs_decision()).then_some(response)
}

/// Records a step that ran on the controller in the host's journal. Errors are ignored.
pub(crate) async fn record_controller_step(
    ctx: &TaskContext<'_>,
    target: &Target,
    step: Option<Box<JournalStep>>,
) {
    let Some(step) = step else { return };
    ctx.run.records.journal.record_divergence(&step);
    send_step(ctx, target, step, Map::default()).await;
}

/// Records a `raw` command with its result. The host may be a device on which no agent can run, so
/// the record waits until a module has shown that one can.
pub(crate) async fn record_raw_step(
    ctx: &TaskContext<'_>,
    target: &Target,
    step: Option<Box<JournalStep>>,
    returns: Map,
) {
    let Some(step) = step else { return };
    let journal = &ctx.run.records.journal;
    journal.record_divergence(&step);
    journal.with_host(ctx.host, |it| it.unsent_steps.push((target.clone(), step, returns)));
    send_raw_steps(ctx).await;
}

/// Sends the records of `record_raw_step` to the machines that have an agent now.
pub(crate) async fn send_raw_steps(ctx: &TaskContext<'_>) {
    let has_agent = |target: &Target| {
        let agents = ctx.run.remotes.agent_targets(&target.connection.host);
        agents.iter().any(|(connection, _)| *connection == target.connection)
    };
    for (target, step, returns) in ctx.run.records.journal.take_unsent_steps(ctx.host, has_agent) {
        send_step(ctx, &target, step, returns).await;
    }
}

/// Records a finished step that has no module to run.
async fn send_step(ctx: &TaskContext<'_>, target: &Target, step: Box<JournalStep>, returns: Map) {
    let id = ctx.run.new_request_id();
    let request = Request {
        step: Some(Box::new(JournalStep { resumes: false, is_in_resumed_run: false, ..*step })),
        args: returns,
        ..Request::new(id, Operation::JournalOnly, Mode::Apply, Permission::Any)
    };
    let (connection, user) = (&target.connection, target.user.as_ref());
    // A step missing from the journal is repeated when the run is resumed.
    if let Err(error) = ctx.run.remotes.run_request(connection, user, request).await {
        tracing::debug!(host = ctx.host, error = error.summary, "a step is not journalled");
    }
}

/// Returns the HMAC-SHA256 of a string.
fn hmac_sha256(key: &[u8], text: &str) -> Vec<u8> {
    let mut mac = <Hmac<Sha256> as KeyInit>::new_from_slice(key)
        .unwrap_or_else(|_| unreachable!("HMAC takes keys of any length"));
    mac.update(text.as_bytes());
    mac.finalize().into_bytes().to_vec()
}

/// Builds a task's ledger entry. Handlers have none, because they react to changes and declare
/// nothing.
pub(crate) fn ledger_record(
    ctx: &TaskContext<'_>,
    module: &str,
    args: &Map,
    is_secret: bool,
) -> Option<TaskMetadata> {
    let project = ctx.run.options.project.clone().filter(|_| !ctx.task_info.handler)?;
    let secret = is_secret || args.values().any(Value::has_secret);
    let identity = task_digest(module, args);
    Some(TaskMetadata {
        project,
        host: ctx.host.to_string(),
        name: ctx.task_info.name.clone(),
        place: ctx.task_info.place.clone(),
        identity,
        secret,
    })
}

/// Returns the digest that identifies a task in ledgers. It covers the module and its arguments as
/// JSON, with secrets redacted.
fn task_digest(module: &str, args: &Map) -> String {
    let mut digest_input = Vec::with_capacity(512);
    digest_input.extend(module.as_bytes());
    digest_input.push(b' ');
    // Writing to memory cannot fail.
    let _ = serde_json::Serializer::new(&mut digest_input)
        .collect_map(args.iter().map(|(name, value)| (redacted_name(name), Redacted(value))));
    short_sha256(&digest_input)
}

/// Returns the start of a SHA-256 in hex. Without SHA instructions, ring is much faster than the
/// sha2 crate, and the arguments of a copied directory can have megabytes.
fn short_sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(&ring::digest::digest(&ring::digest::SHA256, bytes).as_ref()[..DIGEST_BYTES])
}

/// Returns an argument name, redacted if it is secret.
fn redacted_name(name: &Value) -> Cow<'_, str> {
    match name {
        Value::Str(text) => Cow::Borrowed(text),
        other => Cow::Owned(other.redacted().to_string()),
    }
}

/// Serializes a value as JSON with secrets redacted. Avoids copying strings, which most arguments
/// are.
struct Redacted<'a>(&'a Value);

impl Serialize for Redacted<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        match self.0 {
            Value::Str(text) => serializer.serialize_str(text),
            other => other.redacted().to_json().serialize(serializer),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These digests are stored in ledgers on hosts. The expected value is a prefix of the
    /// `sha256sum` of `copy {"dest":"/a","content":"(sensitive)"}`.
    #[test]
    fn a_task_keeps_its_identity() {
        let args = Map::from_iter([
            ("dest".into(), Value::str("/a")),
            ("content".into(), Value::str("x").into_secret()),
        ]);
        assert_eq!(task_digest("copy", &args), "7ea96873c16419b7dac97b8e688449ca");
    }

    /// The expected digest is that of `apt
    /// {"name":["a","(sensitive)"],"line":"\"é\n","force":true}`.
    #[test]
    fn lists_and_escapes_keep_their_identity() {
        let names = Value::list([Value::str("a"), Value::str("x").into_secret()]);
        let args = Map::from_iter([
            ("name".into(), names),
            ("line".into(), Value::str("\"é\n")),
            ("force".into(), Value::Bool(true)),
        ]);
        assert_eq!(task_digest("apt", &args), "a3e001c78dfc830724d2fa8bbf17ec58");
    }
}
