//! Records the tasks whose evaluation rests on a guess (see `vars/guesses.rs`), so that a diff does
//! not conclude that a change to them has no effect.

use super::reads::{self, Read};
use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use language::confinement::{self, IdentityBuilder};
use language::diagnostic::Diagnostic;
use language::offline::{self, Cause, CauseKind, UnevaluatedTask};
use language::template::{Binding, Condition, Scope};
use playbook::{FUNCTIONS, short_name};

/// In `engine diff`, examines a task before it is evaluated.
pub(crate) fn examine_task(ctx: &TaskContext<'_>) {
    if !confinement::is_active() {
        return;
    }
    offline::record_task(ctx.host, &ctx.task_info.name);
    super::written::record_changed_variables(ctx);
    let has_no_effect = ctx.task.own || short_name(&ctx.task.action.module) == "debug";
    if ctx.scope.hidden_sources().is_empty() || has_no_effect {
        return;
    }
    let sources = ctx.scope.hidden_sources();
    // A real host may have other facts than the placeholders of a role.
    if sources.unreadable.iter().any(|(source, _)| source.cause.kind == CauseKind::RoleCaller)
        && playbook::walk::inclusion(ctx.task).is_none()
        && short_name(&ctx.task.action.module) != "meta"
    {
        offline::record_expected_task("task", &ctx.task.place);
    }
    let loop_reads = || {
        ctx.task
            .looped
            .iter()
            .flat_map(|task_loop| reads::in_node(ctx, &task_loop.items, false))
            .collect()
    };
    let scopes = ctx.possible_item_scopes();
    let mut guesses: Vec<(&HostScope, Cause)> =
        scopes.iter().filter_map(|scope| Some((scope, examine_item(ctx, scope)?))).collect();
    if scopes.is_empty() {
        guesses.extend(doubt(ctx, &ctx.scope, loop_reads()).map(|cause| (&ctx.scope, cause)));
    }
    let direct = ctx
        .inherited
        .when
        .iter()
        .flat_map(|node| reads::in_node(ctx, node, true))
        .chain(loop_reads());
    report_misspellings(scopes.first().unwrap_or(&ctx.scope), &direct.collect::<Vec<_>>());
    let Some((first_scope, cause)) = guesses.first() else { return };
    let mut builder = IdentityBuilder::default();
    guesses.iter().for_each(|(scope, _)| builder.add_identity(&reads::task_identity(ctx, scope)));
    offline::record_unevaluated(UnevaluatedTask {
        name: ctx.task_info.name.clone(),
        place: ctx.task_info.place.clone(),
        module: short_name(&ctx.task.action.module).to_owned(),
        text: super::written::task(ctx, first_scope),
        cause: cause.clone(),
        digest: builder.finish().digest().to_owned(),
        hosts: [ctx.host.to_owned()].into(),
    });
}

/// In `engine diff`, examines a task or loop item that no condition rules out. A misspelt fact is a
/// mistake, and would otherwise pass as one that no snapshot records.
pub(super) fn examine_evaluated(ctx: &TaskContext<'_>, scope: &HostScope) {
    if !confinement::is_active() {
        return;
    }
    offline::record_evaluated_task(&ctx.task.place);
    let mut direct = offline::without_use(|| reads::in_arguments(ctx, scope));
    direct.extend(ctx.inherited.when.iter().flat_map(|node| reads::in_node(ctx, node, true)));
    // Only a loop whose items are unknown lacks this variable.
    let task_loop =
        ctx.task.looped.iter().filter(|_| !scope.locals.contains_key("ansible_loop_var"));
    direct.extend(task_loop.flat_map(|task_loop| reads::in_node(ctx, &task_loop.items, false)));
    for read in reads::with_indirect(ctx, scope, direct) {
        if let Some((written, intended)) = &read.misspelt_fact
            && read.is_required
            && scope.lookup(written).is_none()
        {
            let error =
                Diagnostic::input(format!("no fact is called `{written}`")).at(&read.location);
            offline::record_mistake(error.hint(format!("did you mean `{intended}`?")));
        }
    }
}

/// Returns the cause if a guess skips a loop item, or chooses a branch in one of its templates.
fn examine_item(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<Cause> {
    let mut cause = None;
    for node in &ctx.inherited.when {
        if matches!(
            ctx.run.templates.evaluate_condition(node, &scope.template_scope()),
            Ok(Condition::False)
        ) {
            // One condition that is certainly false settles it.
            cause = Some(doubt(ctx, scope, reads::in_node(ctx, node, true))?);
        }
    }
    cause.or_else(|| {
        let reads = reads::with_indirect(ctx, scope, reads::in_arguments(ctx, scope));
        report_misspellings(scope, &reads);
        let sources = scope.hidden_sources();
        reads
            .iter()
            .filter(|read| read.decides_branch)
            .find_map(|read| sources.doubt(scope, &read.name))
            .cloned()
    })
}

/// Returns what may give one of these variables another value.
fn doubt(ctx: &TaskContext<'_>, scope: &HostScope, reads: Vec<Read>) -> Option<Cause> {
    let sources = scope.hidden_sources();
    reads::with_indirect(ctx, scope, reads)
        .iter()
        .find_map(|read| sources.doubt(scope, &read.name))
        .cloned()
}

/// Returns the cause if a task that has failed may succeed with the real variables.
pub(super) fn doubt_failure(ctx: &TaskContext<'_>) -> Option<Cause> {
    let sources = ctx.scope.hidden_sources();
    match short_name(&ctx.task.action.module) {
        "validate_argument_spec" => {
            sources.unreadable.first().map(|(source, _)| source.cause.clone())
        }
        "assert" | "fail" if !sources.is_empty() => {
            let asserted = ctx
                .task
                .action
                .args
                .iter()
                .filter(|(name, _)| name == "that")
                .map(|(_, node)| node);
            let conditions = asserted.chain(&ctx.inherited.when);
            doubt(
                ctx,
                &ctx.scope,
                conditions.flat_map(|node| reads::in_node(ctx, node, true)).collect(),
            )
        }
        _ => None,
    }
}

/// Records the variables that a task needs, and a mistake for each undefined one that resembles a
/// visible one. It would otherwise pass as a variable of an unreadable source.
fn report_misspellings(scope: &HostScope, reads: &[Read]) {
    let is_needed = |read: &&Read| {
        read.is_required
            && read.misspelt_fact.is_none()
            && !read.name.starts_with("vault_")
            && !FUNCTIONS.contains(&read.name.as_str())
    };
    let mut names = None;
    for Read { name, location, .. } in reads.iter().filter(is_needed) {
        if scope.lookup(name).is_some() || scope.open(name).is_some() {
            offline::record_variable(name, None);
            continue;
        }
        let error = Diagnostic::input(format!("no readable file defines `{name}`")).at(location);
        let defined = names.get_or_insert_with(|| scope.names()).iter().map(String::as_str);
        // `password: "{{ vpassword }}"` gives a secret a visible name.
        let is_alias = |other: &str| matches!(scope.lookup(other), Some(Binding::Source(node)) if node.as_str().is_some_and(|text| text.contains(name)));
        // A leading underscore marks the private copy of a variable.
        let defined =
            defined.filter(|other| other.trim_start_matches('_') != name.trim_start_matches('_'));
        if let Some(intended) =
            offline::intended_name(name, defined).filter(|other| !is_alias(other))
        {
            offline::record_mistake(error.hint(format!("did you mean `{intended}`?")));
        } else {
            let hint = "the base revision defines it, and no encrypted file has changed since";
            offline::record_variable(name, Some(&error.hint(hint)));
        }
    }
}
