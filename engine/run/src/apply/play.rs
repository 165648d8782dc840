//! Runs one play: selects its hosts, splits them into batches, and walks the graph of each batch.

mod checked_units;
mod description;
pub(crate) mod handlers;
pub(crate) mod hosts;
pub(crate) mod include;
pub(crate) mod order;
mod possible_hosts;
pub(crate) mod prune_points;
pub(crate) mod steps;
mod strategy;
mod waves;

use crate::apply::context::missing_handlers;
use crate::apply::module::rules::needs_plan;
use crate::apply::offline;
use crate::apply::run::availability::GroupWave;
use crate::apply::run::batch::Batch;
use crate::apply::run::batch::forced_handlers::ForcedHandlers;
use crate::apply::run::batch::handler_table::HandlerTable;
use crate::apply::run::batch::instance::instantiate_play;
use crate::apply::run::notifiers::{PlayOutline, UpcomingPlay};
use crate::apply::run::progress::HostExit;
use crate::apply::run::pruning::StartedPlay;
use crate::apply::run::{PlayListing, PlayOccurrence, Run, play_variables};
use crate::graph::compile::Expansion;
use crate::graph::dag::{Dag, Strategy};
use crate::graph::dependencies::Dependencies;
use crate::graph::scheduler::{walk, walk_in_chains};
use crate::graph::{Context, Step, StepKind, dag};
use crate::vars::{HostScope, PlayInstance};
use checked_units::PlayUnits;
use futures::FutureExt;
use hosts::{
    check_pattern_matches, no_hosts_warning, render_host_pattern, select_hosts, sort_hosts,
};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Result};
use language::locks::{lock, read};
use language::template::Scope;
use language::yaml::Node;
use order::{add_turns, may_run_on_controller, synchronization_rules};
use plan::SerialBatch;
use plan::event::Event;
use playbook::Vars;
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use steps::visit;
use tokio::task::JoinSet;
use waves::{Batches, NextBatch};

/// A play with its hosts.
struct SelectedPlay {
    name: String,
    pattern: String,
    vars: Vars,
    hosts: Vec<String>,
    scope: Arc<dyn Scope>,
}

/// Renders a play's name and host pattern, and selects and orders its hosts.
fn prepare(run: &Run, occurrence: &PlayOccurrence, dir: &Path) -> Result<SelectedPlay> {
    let play = &occurrence.play;
    let run_scope = HostScope::of_run(&run.fleet);
    let vars = play_variables(occurrence);
    let hostless_instance = instantiate_play(
        run,
        occurrence,
        dir,
        String::new(),
        vars.clone(),
        Vec::new(),
        Vec::new(),
    )?;
    let scope = run_scope.in_play(hostless_instance).template_scope();
    let pattern = render_host_pattern(run, &play.hosts, &scope)?;
    let name = match &play.name {
        Some(node) => run.templates.render_value(node, &scope).map_or_else(
            |_| node.as_str().unwrap_or_default().to_string(),
            |v| v.redacted().to_string(),
        ),
        None => pattern.clone(),
    };
    let mut hosts = select_hosts(run, &pattern, &play.hosts)?;
    sort_hosts(&mut hosts, play.order.as_ref(), run, &scope)?;
    Ok(SelectedPlay { name, pattern, vars, hosts, scope })
}

/// Builds a play's graph without running it. Includes and handlers are single nodes. An optional
/// play without hosts is only checked, and has no graph.
pub(crate) fn build_graph(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    dir: &Path,
) -> Result<Option<(String, Dag)>, Vec<Diagnostic>> {
    let SelectedPlay { name, vars, hosts, scope, .. } = prepare(run, occurrence, dir)?;
    hosts.iter().try_for_each(|host| run.fleet.check_variable_files(host))?;
    let instance =
        instantiate_play(run, occurrence, dir, name.clone(), vars, hosts.clone(), hosts)?;
    let (batch, steps) = compile_batch(run, occurrence, instance, Default::default(), &scope)?;
    let may_change =
        |step: &Arc<Step>| step.is_include() || step.task().is_some() && needs_plan(step.module());
    run.check_rule_variables()?;
    missing_handlers::warn_before_run(run, &batch, &steps);
    run.records.guarded_tasks.add_play(&batch.instance, &steps);
    // One refusal is enough for all plays.
    if !run.is_rejected_by_rule() && steps.iter().any(may_change) {
        run.require_plan_for(&batch.instance.batch)?;
    }
    if !run.mode.is_apply() {
        run.package_tasks.add_upcoming_play(&batch.instance, &steps);
    }
    lock(&run.upcoming_plays).push_back(UpcomingPlay {
        name: name.clone(),
        hosts: batch.instance.batch.clone(),
        instance: batch.instance.clone(),
        outline: PlayOutline::new(&steps),
    });
    if batch.instance.batch.is_empty() && super::run::is_optional(occurrence) {
        return Ok(None);
    }
    let mut dag = Dag::new();
    dag::append(&mut dag, &[(steps, batch.hosts())], None, &synchronization_rules(run, &batch));
    Ok(Some((name, dag)))
}

/// Lists a play's hosts, tags and tasks, as far as they are known before it runs.
pub(crate) fn listing(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    dir: &Path,
) -> Result<PlayListing, Vec<Diagnostic>> {
    let SelectedPlay { name, pattern, vars, hosts, scope } = prepare(run, occurrence, dir)?;
    hosts::warn_about_unmatched_parts(run, &pattern, &occurrence.play.hosts);
    let instance =
        instantiate_play(run, occurrence, dir, name.clone(), vars, hosts.clone(), hosts.clone())?;
    let (_, steps) = compile_batch(run, occurrence, instance, Default::default(), &scope)?;
    let outer_keywords = occurrence
        .imports
        .iter()
        .chain([&occurrence.play.keywords])
        .flat_map(|keywords| &keywords.tags);
    let tags = outer_keywords.filter_map(Node::as_str).flat_map(|t| t.split(','));
    let tags = tags.map(|t| t.trim().to_string()).collect();
    let tasks = steps.iter().filter_map(|step| {
        let task = step.task().filter(|_| step.module() != "setup")?;
        let task_name = task.name.as_ref().and_then(Node::as_str).unwrap_or(&task.action.module);
        let name = step
            .context
            .role
            .as_ref()
            .map_or_else(|| task_name.to_string(), |role| format!("{} : {task_name}", role.name));
        Some((name, step.context.tags.clone()))
    });
    Ok(PlayListing { name, hosts, tags, tasks: tasks.collect() })
}

/// Prepares a play for all its hosts as one batch, and returns it with its steps.
pub(crate) fn prepare_without_running(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    dir: &Path,
) -> Result<(Arc<PlayInstance>, Steps), Vec<Diagnostic>> {
    let SelectedPlay { name, vars, hosts, scope, .. } = prepare(run, occurrence, dir)?;
    let instance = instantiate_play(run, occurrence, dir, name, vars, hosts.clone(), hosts)?;
    let (_, steps) = compile_batch(run, occurrence, instance.clone(), Default::default(), &scope)?;
    Ok((instance, steps))
}

/// Prepares a play for a host that it no longer selects, so that `run_handlers` can use it.
pub(crate) fn prepare_for_former_host(
    run: &Arc<Run>,
    StartedPlay { occurrence, dir, .. }: &StartedPlay,
    host: &str,
) -> Result<(), Vec<Diagnostic>> {
    let SelectedPlay { name, vars, hosts, scope, .. } = prepare(run, occurrence, dir)?;
    let instance =
        instantiate_play(run, occurrence, dir, name, vars, hosts, vec![host.to_owned()])?;
    let (batch, steps) = compile_batch(run, occurrence, instance, Default::default(), &scope)?;
    batch.has_former_host.store(true, Ordering::Relaxed);
    let flush = steps.into_iter().rfind(|step| matches!(step.kind, StepKind::Flush(None)));
    lock(&run.pruning.finished_batches).extend(flush.map(|flush| (batch, flush)));
    Ok(())
}

/// Runs a play: selects hosts, splits them by `serial`, and walks the graph of each batch.
pub(crate) async fn run(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    dir: &Path,
) -> Result<(), Vec<Diagnostic>> {
    let mut play = prepare(run, occurrence, dir)?;
    if language::confinement::is_active() {
        play.hosts.extend(run.fleet.assume_hosts(&play.pattern, run.options.limit.as_deref()));
    }
    let Some(certain) = possible_hosts::assume(run, &play.pattern) else {
        return run_selected(run, occurrence, dir, play).await;
    };
    let result = run_selected(run, occurrence, dir, prepare(run, occurrence, dir)?).await;
    run.inventory.retract(&run.fleet, certain);
    result
}

async fn run_selected(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    dir: &Path,
    SelectedPlay { name, pattern, vars, hosts, scope }: SelectedPlay,
) -> Result<(), Vec<Diagnostic>> {
    run.package_tasks.begin_play();
    let may_have_no_hosts = super::run::is_optional(occurrence);
    // Groups may be missing only because the inventory is incomplete.
    if run.is_tolerant() || may_have_no_hosts {
        hosts::warn_about_unmatched_parts(run, &pattern, &occurrence.play.hosts);
    } else {
        check_pattern_matches(run, &pattern, &occurrence.play.hosts)?;
    }
    offline::begin_play(run, &name, &hosts, dir, &occurrence.play.place);
    let is_partial = run.tracks_skipped_tasks()
        && run.is_partial_selection(&occurrence.play.hosts, &pattern, &hosts);
    if hosts.is_empty() {
        if is_partial {
            // An error in a play without hosts does not fail the run.
            let steps = prepare_without_running(run, occurrence, dir).ok().map(|(_, steps)| steps);
            run.records.partial_plays.record(&name, &hosts, steps);
        }
        // No limit would make a diff evaluate this play, but its roles may still have mistakes.
        let is_diff = language::confinement::is_active();
        let is_limited_diff = is_diff && !read(&run.fleet.inventory).select(&pattern)?.is_empty();
        if is_diff && !is_limited_diff {
            language::offline::without_use(|| prepare_without_running(run, occurrence, dir))?;
        }
        // A diff limits itself to the hosts that a change can reach.
        if !may_have_no_hosts && !is_limited_diff {
            run.warn(no_hosts_warning(run, &name, &pattern, &occurrence.play.hosts));
        }
        run.observer.prepare_play(&|| description::describe(run, &*scope));
        run.observer.observe(&Event::PlayEmpty { play: name, pattern });
        return Ok(());
    }
    if let Some(stage) = run.records.source.stage(&hosts[0]).filter(|_| run.options.prune.is_some())
    {
        let play = StartedPlay {
            occurrence: occurrence.clone(),
            dir: dir.to_owned(),
            hosts: hosts.iter().cloned().collect(),
        };
        lock(&run.pruning.started_plays).insert(stage.play, play);
    }
    hosts.iter().for_each(|h| run.progress.enter_play(h));
    hosts
        .iter()
        .filter(|_| run.options.project.is_some())
        .for_each(|host| run.records.ledger_usage.record_play(host, &name));
    let is_active = |host: &String| run.progress.exit_reason(host).is_none();
    hosts
        .iter()
        .filter(|host| is_active(host))
        .try_for_each(|host| run.fleet.check_variable_files(host))?;
    // As in Ansible, hosts that failed in an earlier play keep their places in the batches.
    let serial = occurrence.play.serial.as_ref();
    let mut batches = match find_checked_units(run, occurrence, dir, (&name, &vars), &hosts) {
        Some(units) => Batches::surveyed(run, &units, (&pattern, &hosts), serial, &scope)?,
        None => Batches::fixed(run, serial, &hosts, &scope)?,
    };
    let max_failed_percent = max_fail_percentage(run, occurrence, &scope)?;
    run.replayed_checks.begin_play(serial.is_some());
    while let Some(next) = batches.next(run).await {
        let NextBatch { hosts: batch_hosts, number, count: batch_count, group_wave } = next;
        let size = batch_hosts.len();
        if !run.is_stopped() {
            Box::pin(run.recheck_batch(occurrence.number, &batch_hosts)).await;
        }
        let (batch_hosts, failed_earlier): (Vec<String>, Vec<String>) =
            batch_hosts.into_iter().partition(is_active);
        let is_unhealthy = |host: &&String| batch_count > 1 && run.is_stale_and_unhealthy(host);
        let unhealthy_count = failed_earlier.iter().filter(is_unhealthy).count();
        let ends_update = |failed_count: usize| {
            let count = failed_count + unhealthy_count;
            let percentage = count as f64 * 100.0 / size as f64;
            unhealthy_count > 0
                && (count == size || max_failed_percent.is_some_and(|max| percentage > max))
        };
        if ends_update(0) && !run.is_stopped() {
            run.warn(Diagnostic::input(format!(
                "the run stops at wave {number} of `{name}`: a host that no longer matches the plan may be out of service"
            )));
            run.stop_after_failures();
        }
        if run.is_stopped() {
            batch_hosts
                .iter()
                .for_each(|host| run.progress.mark_task_unreached(host, || name.clone()));
            continue;
        }
        let instance = instantiate_play(
            run,
            occurrence,
            dir,
            name.clone(),
            vars.clone(),
            hosts.clone(),
            batch_hosts,
        )?;
        let (batch, steps) =
            compile_batch(run, occurrence, instance, (failed_earlier, group_wave), &scope)?;
        if is_partial && number == 1 {
            run.records.partial_plays.record(&name, &hosts, Some(steps.clone()));
        }
        run.observer.prepare_play(&|| description::describe(run, &*scope));
        run.observer.observe(&Event::PlayStarted {
            play: name.clone(),
            hosts: batch.instance.batch.clone(),
            free: batch.strategy == Strategy::Free,
            checks: occurrence
                .play
                .keywords
                .get("check_mode")
                .map_or(!run.mode.is_apply(), |node| run.is_known_true(node, &scope)),
            wave: (batch_count > 1).then_some(SerialBatch {
                number,
                of: batch_count,
                most_failed: max_failed_percent,
            }),
        });
        let (failed_count, has_play_ended) = walk_batch(run, batch.clone(), steps.clone()).await;
        offline::end_batch(run, &batch, &steps).await;
        run.finish_recheck_batch(&batch.instance.batch);
        if failed_count == size || ends_update(failed_count) || run.has_exceeded_max_failures() {
            // As in Ansible, the run ends when all hosts of a batch have failed in it.
            run.stop_after_failures();
        }
        if has_play_ended {
            for host in batches.take_remaining() {
                steps.iter().for_each(|step| run.record_unreached_as_skipped(&host, step));
            }
        }
    }
    run.stop_if_play_was_skipped(occurrence.number, &name, &hosts);
    Ok(())
}

/// Renders a play keyword. Returns `None` if it is absent, null or `omit`.
pub(crate) fn render_play_keyword(
    run: &Run,
    node: Option<&Node>,
    scope: &Arc<dyn Scope>,
) -> Result<Option<Value>> {
    let value = node.map(|n| run.templates.render_value(n, scope)).transpose()?;
    Ok(value.filter(|v| !matches!(v, Value::Null) && v.as_str() != Some(language::template::OMIT)))
}

/// Returns the play's `max_fail_percentage`, or `None` if it is unset or not a number.
fn max_fail_percentage(
    run: &Run,
    occurrence: &PlayOccurrence,
    scope: &Arc<dyn Scope>,
) -> Result<Option<f64>> {
    let value = render_play_keyword(run, occurrence.play.max_fail_percentage.as_ref(), scope)?;
    Ok(value.and_then(|value| f64::from_value(&value).ok()))
}

/// Walks the graph of one batch. Returns how many of its hosts failed, and whether `meta: end_play`
/// has ended the play.
async fn walk_batch(run: &Arc<Run>, batch: Arc<Batch>, steps: Vec<Arc<Step>>) -> (usize, bool) {
    let steps = skip_to_start_task(run, steps);
    lock(&batch.outline).retain(&steps);
    if !run.mode.is_apply() {
        run.package_tasks.begin_batch(&batch.instance, &steps);
    }
    let flush = steps
        .iter()
        .rfind(|step| run.options.prune.is_some() && matches!(step.kind, StepKind::Flush(None)))
        .cloned();
    walk_steps(run, &batch, steps, batch.hosts()).await;
    prune_points::prune(run, &batch, None, &batch.hosts()).await;
    batch.clear_finished_handlers(run).await;
    batch.report_lost_handlers(run);
    lock(&run.pruning.finished_batches).extend(flush.map(|flush| (batch.clone(), flush)));
    let mut failed = count_failed(run, &batch.instance.batch);
    if failed > 0 && batch.has_fatal_failure.load(Ordering::Relaxed) {
        // A fatal failure also counts for hosts that have already left with `meta: end_host`.
        // As in Ansible, it spares later plays if a host had failed before. A fatal refusal does not.
        let is_refusal = batch.instance.batch.iter().any(|host| run.has_deviated(host));
        failed = if is_refusal { batch.size() } else { batch.instance.batch.len() };
    }
    (failed, batch.play_ended.load(Ordering::Relaxed))
}

fn count_failed(run: &Run, hosts: &[String]) -> usize {
    hosts
        .iter()
        .filter(|host| run.progress.exit_reason(host).is_some_and(|exit| exit != HostExit::Ended))
        .count()
}

/// Builds the graph of these steps and hosts, and runs it to completion.
async fn walk_steps(run: &Arc<Run>, batch: &Arc<Batch>, steps: Steps, hosts: dag::Hosts) {
    let (shared_run, shared_batch) = (run.clone(), batch.clone());
    // Steps that act on the controller for several hosts run in host order as far as possible.
    let use_worker_threads = !may_run_on_controller(run, batch);
    // Run the walk itself on a worker thread, so that steps do not have to wake another thread.
    let mut walk_task = JoinSet::new();
    walk_task.spawn(async move {
        let mut dag = Dag::new();
        dag::append(
            &mut dag,
            &[(steps, hosts)],
            None,
            &synchronization_rules(&shared_run, &shared_batch),
        );
        add_turns(&shared_run, &shared_batch, &dag, 0, None);
        let visit = move |vertex, continuation| {
            visit(shared_run.clone(), shared_batch.clone(), vertex, continuation).boxed()
        };
        if use_worker_threads {
            walk_in_chains(dag, visit).await
        } else {
            walk(&mut dag, false, visit).await
        }
    });
    if let Some(Err(join_error)) = walk_task.join_next().await {
        std::panic::resume_unwind(join_error.into_panic());
    }
}

/// Runs the handlers of a finished batch. `notified` holds the handler names for each host, and
/// `flush` is the batch's last step.
pub(crate) async fn run_handlers(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    flush: &Arc<Step>,
    notified: &IndexMap<String, IndexSet<String>>,
) {
    let hosts: Vec<String> = notified.keys().cloned().collect();
    let (play, free) = (batch.instance.name.clone(), batch.strategy == Strategy::Free);
    run.observer.observe(&Event::PlayStarted {
        play,
        hosts: hosts.clone(),
        free,
        checks: !run.mode.is_apply(),
        wave: None,
    });
    for (host, names) in notified {
        run.progress.enter_play(host);
        names.iter().for_each(|name| {
            run.progress.notify(host, name, &batch.handlers_notified_by(run, name), true)
        });
    }
    // A handler may notify one that is defined before it.
    walk_steps(
        run,
        batch,
        vec![flush.clone(), flush.clone()],
        hosts.iter().map(|host| Arc::from(host.as_str())).collect(),
    )
    .await;
    for host in &hosts {
        batch.clear_finished_handlers_on(run, host, true).await;
    }
    if count_failed(run, &hosts) == batch.size() {
        // As in a play, a rolling update ends when a whole batch has failed.
        run.stop_after_failures();
    }
}

/// The steps of a batch, in order.
type Steps = Vec<Arc<Step>>;

/// Returns the checked units of a play with `serial`, unless the run works without its hosts.
fn find_checked_units(
    run: &Run,
    occurrence: &PlayOccurrence,
    dir: &Path,
    (name, vars): (&str, &Vars),
    hosts: &[String],
) -> Option<PlayUnits> {
    let is_offline = run.is_tolerant() || language::confinement::is_active();
    if occurrence.play.serial.is_none() || is_offline || run.is_stopped() {
        return None;
    }
    // The first batch reports these errors.
    let (name, vars) = (name.to_owned(), vars.clone());
    let instance =
        instantiate_play(run, occurrence, dir, name, vars, hosts.to_vec(), hosts.to_vec()).ok()?;
    let expansion = expand(run, occurrence, &instance).ok()?;
    PlayUnits::find(run, instance, expansion, &hosts[0])
}

fn expand(
    run: &Run,
    occurrence: &PlayOccurrence,
    instance: &Arc<PlayInstance>,
) -> Result<Expansion> {
    let mut base = Context {
        dirs: vec![instance.dir.clone()],
        trail: occurrence.number.to_string().into(),
        ..Context::default()
    };
    for outer_keywords in &occurrence.imports {
        base.when.extend(outer_keywords.when.iter().cloned());
        for tag in outer_keywords.tags.iter().filter_map(Node::as_str) {
            base.tags.extend(tag.split(',').map(|t| t.trim().to_string()));
        }
    }
    run.compiler.compile_play(&run.fleet, instance, &base)
}

/// Creates a play's batch and the steps that its hosts run.
fn compile_batch(
    run: &Arc<Run>,
    occurrence: &PlayOccurrence,
    instance: Arc<PlayInstance>,
    (failed_earlier, group_wave): (Vec<String>, Option<GroupWave>),
    scope: &Arc<dyn Scope>,
) -> Result<(Arc<Batch>, Steps), Vec<Diagnostic>> {
    let play = &occurrence.play;
    let expansion = expand(run, occurrence, &instance)?;
    if !expansion.problems.is_empty() {
        return Err(expansion.problems);
    }
    let strategy = render_play_keyword(run, play.strategy.as_ref(), scope)?
        .map(|v| v.to_string())
        .or_else(|| run.options.strategy.clone());
    let strategy = strategy::select(run, strategy.as_deref(), play.strategy.as_ref())?;
    let mut dependency_index =
        Dependencies::for_play(run.inventory.dependencies(&run.fleet), &instance);
    dependency_index.index_variables(&expansion.steps);
    let flag = |value: Option<Value>| value.is_some_and(|v| bool::from_value(&v).unwrap_or(false));
    let forces_handlers = match render_play_keyword(run, play.force_handlers.as_ref(), scope)? {
        None => run.options.force_handlers,
        value => flag(value),
    };
    let batch = Arc::new(Batch {
        handlers: Mutex::new(HandlerTable::new(run.compiler.compile_handlers(
            &run.fleet,
            &instance,
            &expansion.handlers,
            0,
        )?)),
        started: run.records.started.microseconds()
            + run.records.started.elapsed().as_micros() as u64,
        is_throttled: AtomicBool::new(false),
        has_former_host: AtomicBool::new(false),
        play_number: occurrence.number,
        failed_earlier,
        group_wave,
        dependent_tasks: Mutex::default(),
        included_handlers: Mutex::default(),
        unstored_handlers: Mutex::default(),
        outline: Mutex::new(PlayOutline::new(&expansion.steps)),
        include_requests: Mutex::default(),
        settled_includes: Mutex::default(),
        strategy,
        turns: (strategy == Strategy::Linear && instance.batch.len() > 1).then(Arc::default),
        forced_handlers: forces_handlers.then(ForcedHandlers::default),
        dependency_index: Mutex::new(dependency_index),
        fatal_steps: Mutex::default(),
        max_fail_percentage: max_fail_percentage(run, occurrence, scope)?,
        instance,
        has_fatal_failure: AtomicBool::new(false),
        play_ended: AtomicBool::new(false),
    });
    Ok((batch, expansion.steps))
}

/// Drops the steps before the `--start-at-task` task, or all steps if that task is not in this
/// play. In the play that contains it, the implicit first steps, which gather facts and validate
/// variables, are kept.
fn skip_to_start_task(run: &Run, steps: Vec<Arc<Step>>) -> Vec<Arc<Step>> {
    let mut start_at = lock(&run.selection.start_at);
    let Some(name) = start_at.as_ref() else { return steps };
    let is_start_task = |step: &Arc<Step>| {
        let task_name = step
            .task()
            .and_then(|task| task.name.as_ref())
            .and_then(Node::as_str)
            .unwrap_or_default();
        let qualified_name =
            step.context.role.as_ref().map(|role| format!("{} : {task_name}", role.name));
        [Some(task_name.to_string()), qualified_name]
            .into_iter()
            .flatten()
            .any(|text| text == *name || protocol::wildcard::matches(name, &text))
    };
    let Some(first) = steps.iter().position(is_start_task) else { return Vec::new() };
    *start_at = None;
    let is_implicit =
        |step: &&Arc<Step>| step.context.role.is_none() && step.task().is_some_and(|task| task.own);
    let implicit_count = steps.iter().take_while(is_implicit).count();
    steps
        .into_iter()
        .enumerate()
        .filter(|(number, _)| *number >= first || *number < implicit_count)
        .map(|(_, step)| step)
        .collect()
}
