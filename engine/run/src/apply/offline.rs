//! Offline runs, which evaluate tasks without contacting hosts and collect what they declare.
//!
//! A task that acts on a host is never dispatched. Its result comes from a snapshot, or else is an
//! unknown value labelled with a digest of the task's declarations. No task fails its host, so that
//! an error which both revisions share does not hide the changes after it.

mod attributes;
mod conditions;
mod content;
mod guesses;
mod handlers;
mod inspect;
mod preflight;
mod reads;
mod resources;
mod settings;
mod unloaded;
mod variables;
mod written;

use crate::apply::action::recording::{reports_facts, snapshot_key};
use crate::apply::context::TaskContext;
use crate::apply::module::arguments::render_arguments;
use crate::apply::module::target::{facts_delegate, with_delegated_vars};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::{ActionResult, FactOwner};
use crate::apply::run::Run;
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::declarations::{
    Category, Collector, Declaration, Origin, RecordedResult, UNREADABLE_VARIABLES_KIND,
    UNRECORDED_FACT, hash_of,
};
use crate::vars::HostScope;
use conditions::UnknownConditions;
pub(super) use conditions::possible_include_conditions;
pub(super) use guesses::examine_task;
pub(super) use inspect::{
    Reachability, begin_task, end_batch, end_play, record_assignments, record_secret_arguments,
};
use language::confinement::{Identity, IdentityBuilder, describe_identities};
use language::diagnostic::{Diagnostic, Kind};
use language::locks::{lock, read};
use language::offline::{
    Cause, CauseKind, FileUse, is_tolerant, record_file, record_variable_directory,
};
use language::source::SourceLocation;
use language::template::Condition;
use language::vault::{REDACTED, Redaction};
use plan::event::{Changed, Status};
use playbook::controller_actions::{self, Trait};
use playbook::short_name;
use protocol::value::{Map, Value};
use std::path::Path;
pub(super) use variables::declare_unknown_include;

/// The actions that change no host, although a plan shows them or waits for them.
const OTHER_CONTROLLER_ACTIONS: [&str; 3] = ["add_host", "group_by", "validate_argument_spec"];
const WAITING_ACTIONS: [&str; 3] = ["async_status", "pause", "wait_for_connection"];

/// In an offline run, evaluates a task for one loop item, or once if it has no loop. `is_reached` is
/// false if the run only considers the task as a possibility. Returns `None` if the task is to run as
/// in any plan: the run is not offline, or the task only affects the run itself.
pub(super) fn evaluate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    is_reached: bool,
) -> Option<TaskOutcome> {
    let collector = ctx.run.mode.collector()?;
    let module = short_name(&ctx.task.action.module);
    let condition_result =
        ctx.evaluate_conditions(&ctx.inherited.when, &ctx.scope_with_earlier_items(scope));
    if let Ok((Condition::False, condition)) = &condition_result {
        return (module != "meta" || !is_reached).then(|| TaskOutcome::skipped(condition.clone()));
    }
    guesses::examine_evaluated(ctx, scope);
    if WAITING_ACTIONS.contains(&module) {
        return Some(unknown_outcome(ctx, Changed::No, 0));
    }
    let conditions =
        UnknownConditions::of(ctx, scope, matches!(condition_result, Ok((Condition::True, _))));
    if let Some((cause, identity)) = playbook::substitute::content_of(ctx.task) {
        inspect::note_unloaded(ctx, &cause);
        add_declaration(ctx, scope, &conditions, unloaded::declare(ctx, scope, &cause, &identity));
        return Some(unknown_outcome(ctx, Changed::Unknown, 0));
    }
    if controller_actions::has_trait(module, Trait::ChangesNoHost)
        || OTHER_CONTROLLER_ACTIONS.contains(&module)
    {
        let is_certain = is_reached
            && !ctx.inherited.handler
            && (conditions.is_empty() || condition_result.is_err());
        handlers::record_recurring(ctx, scope, collector, &[]);
        if collector.is_preflight() {
            preflight::note_control_flow(ctx, scope, collector, is_certain);
        }
        if let Some(carrier) = settings::carrier(ctx) {
            add_declaration(ctx, scope, &conditions, carrier);
        }
        return variables::evaluate(ctx, scope, &conditions, is_certain);
    }
    let scope = &with_delegated_vars(ctx, scope).unwrap_or_else(|_| scope.clone());
    if collector.is_preflight() {
        let is_certain = is_reached && !ctx.inherited.handler && conditions.is_empty();
        return Some(preflight::evaluate(
            ctx,
            scope,
            collector,
            condition_result.err(),
            is_certain,
        ));
    }
    let (args, error) = render_arguments_leniently(ctx, scope);
    let error = condition_result.err().or(error);
    let args = with_secrets_marked(module, args, scope.hidden);
    let recorded_result = snapshot_key(ctx, scope, module, &args)
        .filter(|_| error.is_none() && conditions.is_empty() && is_reached)
        .and_then(|(_, digest)| collector.recorded_result(ctx.host, &digest));
    if module == "fetch" {
        content::record_fetched_file(ctx, &args);
    }
    let first_declaration = lock(&ctx.declarations).len();
    let declared = resources::declare(ctx, scope, args, error, recorded_result.is_some());
    handlers::record_recurring(ctx, scope, collector, &declared);
    declared
        .into_iter()
        .for_each(|declaration| add_declaration(ctx, scope, &conditions, declaration));
    let outcome = match recorded_result {
        Some(recorded_result) => recorded_outcome(ctx, scope, recorded_result),
        None if ctx.changes_nothing() => unknown_outcome(ctx, Changed::No, first_declaration),
        None => unknown_outcome(ctx, Changed::Unknown, first_declaration),
    };
    if reports_facts(module) {
        variables::store_outcome_facts(ctx, scope, &outcome);
    }
    Some(outcome)
}

/// Renders a task's arguments. If that fails, also returns the error, and the arguments that cannot
/// be rendered are unknown.
fn render_arguments_leniently(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> (Map, Option<Box<Diagnostic>>) {
    let error = match render_arguments(ctx, scope) {
        Ok(args) => return (args, None),
        Err(error) => error,
    };
    let action = &ctx.task.action;
    let named_args = action.args.iter().map(|(name, node)| (name.as_str(), node));
    let free_form_args =
        action.free_form.iter().chain(&action.templates).map(|node| ("_raw_params", node));
    let args = named_args.chain(free_form_args).map(|(name, node)| {
        let value =
            ctx.run.templates.render_value(node, &scope.template_scope()).unwrap_or_else(|_| {
                unknown_input(&format!("the argument `{name}`"), &node.raw_value().to_string())
            });
        (Value::str(name), value)
    });
    (args.collect(), Some(error).filter(|error| error.kind != Kind::Unknown))
}

/// Returns an unknown value labelled with a digest of `content`, so that it compares as equal in
/// two revisions only if `content` is the same.
fn unknown_input(description: &str, content: &str) -> Value {
    Value::unknown(Identity::of_input(description, content.as_bytes()).label())
}

/// Completes a declaration with its conditions and origin, and keeps it until the task is committed.
fn add_declaration(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    conditions: &UnknownConditions,
    mut declaration: Declaration,
) {
    let is_known = declaration.unknown_inputs.is_empty()
        && declaration.unknown_reason.is_none()
        && declaration.error.is_none();
    let triggers = if is_known { conditions.triggers(ctx) } else { Vec::new() };
    conditions.apply_to(&mut declaration);
    if declaration.error.is_some() {
        identify_failure(ctx, scope, &mut declaration);
    }
    for (digest, _) in
        declaration.unknown_inputs.iter().filter(|(_, label)| label.ends_with(UNRECORDED_FACT))
    {
        Cause::facts().record_for(digest);
    }
    if declaration.error.is_some() && tolerates_failure(ctx, scope) {
        declaration.unknown_reason.get_or_insert_with(|| "may fail".into());
    }
    let (notifies, missing_handlers) = handlers::notified(ctx, scope);
    let Origin { source, variables, .. } = std::mem::take(&mut declaration.origin);
    declaration.origin =
        Origin { notifies, missing_handlers, triggers, source, variables, ..origin(ctx) };
    add_inputs(ctx, scope, &mut declaration);
    settings::add_to(ctx, scope, &mut declaration);
    lock(&ctx.declarations).push(declaration);
}

/// In a diff, adds what relates a declaration to the changed files.
fn add_inputs(ctx: &TaskContext<'_>, scope: &HostScope, declaration: &mut Declaration) {
    let Some(collector) = ctx.run.mode.collector().filter(|_| language::confinement::is_active())
    else {
        return;
    };
    let origin = &mut declaration.origin;
    let source = origin
        .source
        .as_deref()
        .filter(|_| short_name(&ctx.task.action.module) == "template")
        .map(Path::new);
    let (text_hash, variables) =
        reads::summary(ctx, source, &collector.changed_variables.dependents);
    origin.text_hash = text_hash;
    origin.creation_only_by = written::creation_only_by(ctx).map(str::to_owned);
    origin.variables.extend(variables);
    origin.is_hidden = written::is_hidden(ctx, scope);
    origin.when = (!origin.is_hidden).then(|| written::conditions(ctx));
    if declaration.category == Category::Failure {
        origin.text = written::task(ctx, scope);
    } else if declaration.attributes.iter().any(|attribute| attribute.is_unknown)
        && let Some(template) = source.and_then(|path| written::template(ctx, path))
    {
        origin.template_hash = hash_of(&template);
        if !origin.is_hidden {
            origin.text.insert(plan::review::TEMPLATE_FIELD.to_owned(), template.to_string());
        }
    }
}

fn origin(ctx: &TaskContext<'_>) -> Origin {
    let (task, location) = (ctx.task_info.name.clone(), ctx.task_info.place.clone());
    let playbook = ctx.batch.instance.play.path.display().to_string();
    Origin {
        task,
        playbook,
        role: ctx.task_info.role.clone(),
        place: location,
        module: ctx.task_info.module.clone(),
        ..Origin::default()
    }
}

/// Makes the declaration of a task that fails differ between revisions if the task does.
fn identify_failure(ctx: &TaskContext<'_>, scope: &HostScope, declaration: &mut Declaration) {
    if language::confinement::is_active() {
        declaration.conditions.push(reads::task_identity(ctx, scope).digest().to_owned());
    }
}

fn tolerates_failure(ctx: &TaskContext<'_>, scope: &HostScope) -> bool {
    ctx.bool_keyword_in(scope, "ignore_errors").unwrap_or(false)
        || ctx.inherited.sections.iter().any(|section| section.rescues)
}

/// Returns a message with its secrets redacted.
fn redacted_message(ctx: &TaskContext<'_>, scope: &HostScope, message: &str) -> String {
    if scope.hidden {
        return REDACTED.to_owned();
    }
    let secrets = lock(&ctx.scope.secrets);
    describe_identities(&Redaction::of(secrets.iter(), ctx.run.templates.vault()).redact(message))
}

/// Returns the label for the task's unknown result: a description, and a digest of the task's
/// declarations from index `first_declaration` onwards.
pub(super) fn result_label(ctx: &TaskContext<'_>, first_declaration: usize) -> String {
    let mut builder = IdentityBuilder::default();
    let declarations = lock(&ctx.declarations);
    declarations
        .iter()
        .skip(first_declaration)
        .for_each(|declaration| builder.add_identity(&declaration.identity()));
    let identity =
        builder.finish().described_as(&format!("the result of `{}`", ctx.task_info.name));
    Cause::new(CauseKind::Facts, "task results").record_for(identity.digest());
    identity.label()
}

/// Returns an unknown outcome. If the playbook reads it, it is labelled with a digest of the task's
/// declarations from index `first_declaration` onwards.
fn unknown_outcome(
    ctx: &TaskContext<'_>,
    changed: Changed,
    first_declaration: usize,
) -> TaskOutcome {
    let is_result_read = ctx.task.registered_names().next().is_some() || ctx.task.reads_own_results;
    let label = if is_result_read { result_label(ctx, first_declaration) } else { String::new() };
    TaskOutcome { changed, message: None, ..TaskOutcome::unknown(&label, String::new()) }
}

/// Converts a result from a snapshot to an outcome, applying `changed_when` and `failed_when`.
fn recorded_outcome(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    recorded: &RecordedResult,
) -> TaskOutcome {
    let is_command = modules::registry::traits(short_name(&ctx.task.action.module)).runs_command;
    let result = ActionResult {
        status: if recorded.failed { Status::Failed } else { Status::Ok },
        changed: if is_command { Changed::Yes } else { Changed::No },
        fact_owner: facts_delegate(ctx, scope)
            .ok()
            .flatten()
            .map_or(FactOwner::TaskHost, FactOwner::Delegate),
        ..ActionResult::ok(recorded.returns())
    };
    let outcome = ctx.apply_result_conditions(scope, result);
    outcome.unwrap_or_else(|error| TaskOutcome::task_error(&error))
}

/// In an offline run, commits a task that has run, and returns its outcome without any failure.
pub(super) fn finish_task(ctx: &TaskContext<'_>, mut outcome: TaskOutcome) -> TaskOutcome {
    if !ctx.run.mode.is_offline() {
        return outcome;
    }
    if outcome.status == Status::Failed {
        declare_failure(ctx, &outcome);
        outcome.status = Status::Ok;
    }
    // Any task may fail on the host, so every `rescue` is evaluated.
    ctx.run.progress.mark_failure_uncertain(ctx.host, &ctx.inherited.sections);
    commit_declarations(ctx);
    outcome
}

fn declare_failure(ctx: &TaskContext<'_>, outcome: &TaskOutcome) {
    let is_tolerated = tolerates_failure(ctx, &ctx.scope);
    // An ignored failure matters only if it keeps the task's effects from being evaluated.
    if is_tolerated
        && ctx.task.looped.is_none()
        && !short_name(&ctx.task.action.module).starts_with("include")
    {
        return;
    }
    let summary = outcome.problem.as_ref().map(|problem| problem.summary.as_str());
    let message = summary.or(outcome.message.as_deref()).unwrap_or("the task fails");
    let message = redacted_message(ctx, &ctx.scope.with_no_log(outcome.hidden), message);
    let mut failure = Declaration::new(Category::Failure, &message, String::new());
    if is_tolerated || ctx.run.fleet.assumed_pattern(ctx.host).is_some() {
        failure.unknown_reason = Some("may fail".into());
    } else if let Some(cause) = guesses::doubt_failure(ctx) {
        failure.unknown_reason = Some(format!("may fail, depending on {cause}"));
        failure.unknown_inputs.extend(cause.record().causes().clone());
    } else {
        inspect::note_failure(ctx, &message);
        preflight::note_failure(ctx, outcome, &message);
    }
    identify_failure(ctx, &ctx.scope, &mut failure);
    (failure.error, failure.origin) = (Some(message), origin(ctx));
    add_inputs(ctx, &ctx.scope, &mut failure);
    lock(&ctx.declarations).push(failure);
}

/// In an offline run, passes the task's declarations to the collector.
pub(super) fn commit_declarations(ctx: &TaskContext<'_>) {
    let Some(collector) = ctx.run.mode.collector() else { return };
    declare_unreadable_sources(ctx, collector);
    if let Some(name) = &ctx.task.register {
        collector.set_registering_task(
            ctx.host,
            name,
            ctx.task.changed_when.is_none().then_some(&ctx.task_info.place),
        );
    }
    let handler = handlers::running_handler(ctx, collector);
    let is_recurring =
        handler.is_some_and(|number| collector.is_recurring_handler(ctx.host, number));
    for mut declaration in std::mem::take(&mut *lock(&ctx.declarations)) {
        declaration.origin.handler = handler;
        declaration.is_recurring = is_recurring;
        collector.add(ctx.host, declaration);
    }
}

/// Declares the sources of the task's variables that cannot be read, because a change to one of them
/// may override any variable.
fn declare_unreadable_sources(ctx: &TaskContext<'_>, collector: &Collector) {
    for (source, _) in &ctx.scope.hidden_sources().unreadable {
        // A missing role is declared where it runs.
        let is_file = source.marker.is_some() && source.cause.kind != CauseKind::Role;
        if is_file && collector.is_new_source(ctx.host, &source.identity) {
            let (name, reason) = (source.cause.to_string(), "it may set or override any variable");
            let mut declaration =
                Declaration::opaque(UNREADABLE_VARIABLES_KIND, name, &source.identity, reason);
            let file = &source.cause.name;
            declaration.key = format!("{UNREADABLE_VARIABLES_KIND} {file}");
            // It belongs to no task, so the hosts of all plays can share one entry.
            declaration.origin = Origin {
                task: "variables".into(),
                role: None,
                module: "variables".into(),
                place: file.clone(),
                variables: vec![Path::new(".").join(file).display().to_string()],
                ..origin(ctx)
            };
            collector.add(ctx.host, declaration);
        }
    }
}

/// In an offline run, starts a play, and records that its hosts use their variable files.
pub(crate) fn begin_play(
    run: &Run,
    name: &str,
    hosts: &[String],
    directory: &Path,
    location: &SourceLocation,
) {
    let Some(collector) = run.mode.collector() else { return };
    collector.begin_play(name, hosts);
    settings::record_hosts(run, collector, hosts);
    if let Some(inspector) = run.mode.inspector() {
        inspector.enter_playbook_dir(directory);
    }
    if !is_tolerant() || hosts.is_empty() {
        return;
    }
    run.fleet.reset_guesses();
    record_file(location.source.path(), FileUse::Used);
    record_variable_directory("group_vars", "all", FileUse::Used);
    let inventory = read(&run.fleet.inventory);
    for host in hosts {
        record_variable_directory("host_vars", host, FileUse::Used);
        for group in inventory.groups_of(host) {
            record_variable_directory("group_vars", &group, FileUse::Used);
        }
    }
}
