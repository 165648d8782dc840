//! Removes orphans within their play and wave, before its handlers and health checks.
//!
//! The tasks that are still to run count as skipped, so anything that resembles them waits. So do
//! accounts, directories, packages and the like while any task can still declare them, since they
//! cannot be created again without loss. `Run::prune` removes the rest, and reports what is kept.

use super::HostPruner;
use super::handlers::Notifications;
use crate::apply::play::prune_points::{self, PrunePoint};
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::records::skipped::DeclaredTasks;
use crate::graph::{Step, StepKind};
use futures::future::BoxFuture;
use host::ledger::{Orphan, RunReport, Stage};
use language::locks::{lock, read};
use protocol::kind::Kind;
use protocol::model::resource::FilePartKind;
use std::sync::Arc;

/// A host's position in the run, and what lies ahead of it.
struct Outlook {
    point: PrunePoint,
    stage: Stage,
    /// The rest of this play, starting with the current step.
    in_play: Vec<Arc<Step>>,
    /// The steps of the later plays that select the host.
    later: Vec<Arc<Step>>,
    /// True if every task that may still run, or count as skipped, is known.
    is_known: bool,
    /// True if no task of this play can still declare a resource.
    is_play_declared: bool,
    /// True if no task of any play can.
    is_all_declared: bool,
    has_waves: bool,
    has_later_plays: bool,
    /// True if a command in the rest of this play may still need the old files.
    may_migrate: bool,
}

/// Returns true if a step may declare a resource on its own host.
fn may_declare(step: &Arc<Step>) -> bool {
    let module = step.module();
    let declares_nothing = modules::registry::is_read_only(module)
        || playbook::controller_actions::traits(module).declares_nothing
        || !crate::apply::module::rules::needs_plan(module)
        || step.context.innermost_keyword("delegate_to").is_some();
    step.is_include() || step.task().is_some() && !declares_nothing
}

/// Like `may_declare`, but false for a task that only starts or stops a service.
fn may_write(step: &Arc<Step>) -> bool {
    may_declare(step) && !playbook::controller_actions::traits(step.module()).controls_systemd_units
}

/// Returns true for a command that may still need the old files.
fn may_migrate(batch: &Batch, step: &Step) -> bool {
    playbook::controller_actions::traits(step.module()).runs_command
        && prune_points::before(batch, step).is_none()
        && step.context.innermost_keyword("delegate_to").is_none()
}

impl Outlook {
    fn new(run: &Run, batch: &Batch, step: Option<&Step>, host: &str) -> Option<Outlook> {
        let (point, in_play) = match step {
            Some(step) => {
                let outline = lock(&batch.outline);
                let steps = outline.steps_of(host);
                let index = steps.iter().position(|entry| entry.step.id == step.id)?;
                (
                    prune_points::before(batch, step)?,
                    steps[index..].iter().map(|entry| entry.step.clone()).collect(),
                )
            }
            None => (PrunePoint::EndOfBatch, Vec::new()),
        };
        let (mut later, mut has_other_plays) = (Vec::new(), false);
        for play in lock(&run.upcoming_plays).iter() {
            let mut steps = play.outline.steps_of(host).into_iter().map(|entry| entry.step.clone());
            // A play without hosts may get them from `group_by`.
            if play.hosts.is_empty() || play.hosts.iter().any(|other| other == host) {
                later.extend(steps);
            } else {
                has_other_plays |= steps.any(|step| may_declare(&step));
            }
        }
        let is_play_declared = !in_play.iter().any(may_declare);
        Some(Outlook {
            point,
            stage: run.records.source.stage(host)?,
            is_known: !has_other_plays
                && !in_play.iter().chain(&later).any(|step| step.is_include()),
            is_play_declared,
            is_all_declared: is_play_declared && !has_other_plays && !later.iter().any(may_declare),
            may_migrate: in_play.iter().any(|step| may_migrate(batch, step)),
            has_waves: batch.instance.batch.len() < batch.instance.all_hosts.len(),
            has_later_plays: !lock(&run.upcoming_plays).is_empty(),
            in_play,
            later,
        })
    }

    /// Returns false if it is too early to prune, or if the end of the run is just as good.
    fn should_prune(&self, batch: &Batch, has_notifications: bool) -> bool {
        let mut in_stage =
            self.in_play.iter().take_while(|step| !matches!(step.kind, StepKind::Flush(_)));
        let has_tasks_left =
            self.in_play.iter().chain(&self.later).any(|step| step.task().is_some());
        match self.point {
            // The command may validate the configuration that a handler is going to load.
            PrunePoint::Check
                if has_notifications
                    && self.in_play.first().is_some_and(|step| prune_points::is_command(step)) =>
            {
                !in_stage.any(|step| step.is_include() || may_migrate(batch, step))
            }
            PrunePoint::Check => {
                // A `stat` may only prepare a command that still needs the old files.
                let traits = |step: &Arc<Step>| playbook::controller_actions::traits(step.module());
                let is_health_check =
                    self.in_play.first().is_some_and(|step| traits(step).is_health_check);
                !in_stage
                    .any(|step| may_write(step) || !is_health_check && may_migrate(batch, step))
            }
            PrunePoint::UnitStart => !in_stage.any(|step| step.is_include()),
            PrunePoint::Handlers => self.has_waves || has_tasks_left || has_notifications,
            // A later play may end the run by failing on other hosts, and must not delay a revocation.
            PrunePoint::EndOfBatch => self.has_waves || has_tasks_left || self.has_later_plays,
        }
    }

    /// Returns the IDs of the steps that a declaration follows before the next flush.
    fn steps_before_last_declaration(&self) -> impl Iterator<Item = u32> {
        let stages = self.in_play.split(|step| matches!(step.kind, StepKind::Flush(_)));
        stages
            .flat_map(|steps| &steps[..steps.iter().rposition(may_write).unwrap_or(0)])
            .map(|step| step.id)
    }

    fn add_upcoming_tasks(&self, report: &mut RunReport) {
        let mut tasks = DeclaredTasks(std::mem::take(&mut report.skipped));
        for step in self.in_play.iter().chain(&self.later) {
            let Some(task) = step.task() else { continue };
            // The task that starts a renamed unit resembles the one that started its predecessor.
            let is_about_other_unit = self.point == PrunePoint::UnitStart
                && prune_points::may_start_unit(step)
                && (tasks.add_named_unit(task)
                    || playbook::controller_actions::traits(step.module()).controls_systemd_units);
            if !is_about_other_unit {
                tasks.add_upcoming_task(task);
            }
        }
        report.skipped = tasks.0;
    }

    /// Returns true if an orphan is to be removed now. `is_notified` is true if one of its handlers,
    /// or of its target if it is a link, may be about to run.
    fn is_due(&self, run: &Run, orphan: &Orphan, is_notified: bool) -> bool {
        // Without its file, the unit could not be stopped later.
        if orphan.is_unit_declared() {
            return false;
        }
        let has_passed = orphan.stage().is_some_and(|stage| {
            stage.play == self.stage.play
                && (stage.flushes <= self.stage.flushes || self.is_play_declared)
        });
        let kind = Kind::of(orphan.kind());
        // A key may have moved to a later task, and the run may need it until then.
        let is_entry =
            orphan.id().part.as_ref().is_some_and(|part| part.kind != Some(FilePartKind::SshKey));
        let is_file = is_entry || matches!(kind, Kind::File | Kind::Link);
        // A link holds no data, and must not outlive its target.
        let is_urgent = orphan.is_unit()
            || is_file
                && !orphan.is_companion
                && (self.has_waves
                    || !orphan.handlers.is_empty()
                    || kind == Kind::Link
                    || self.point != PrunePoint::EndOfBatch && self.is_known && !self.may_migrate);
        // The position of a task is unknown if its play was renamed.
        let has_lost_play =
            orphan.stage().is_some_and(|stage| !run.records.source.has_play_of(stage));
        let is_in_the_way = is_notified && (self.is_known || has_lost_play);
        self.is_all_declared || is_urgent && (has_passed || is_in_the_way)
    }
}

impl Run {
    /// Makes plays remove their orphans, if the run prunes.
    pub(crate) fn enable_pruning_in_plays(&self) {
        if self.options.prune.is_some() {
            self.pruning.in_play.get_or_init(|| prune_in_play);
        }
    }
}

fn prune_in_play<'a>(
    run: &'a Run,
    batch: &'a Arc<Batch>,
    step: Option<&'a Step>,
    host: &'a str,
) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        if step.is_none() {
            run.pruning.with_host(host, |state| state.early_checks.clear());
        }
        let finished_play = run.pruning.with_host(host, |state| state.finished_play.clone());
        if finished_play == run.records.source.stage(host).map(|stage| stage.play)
            || !read(&run.fleet.inventory).hosts.contains_key(host)
            || run.progress.has_failed(host)
            || run.pruning.with_host(host, |state| state.has_deferred_failure)
            || run.progress.exit_reason(host).is_some()
        {
            return;
        }
        let Some(outlook) = Outlook::new(run, batch, step, host) else { return };
        run.pruning.with_host(host, |state| {
            state.early_checks.extend(outlook.steps_before_last_declaration())
        });
        if outlook.should_prune(batch, run.progress.any_notified(host)) {
            prune_due_orphans(run, batch, host, &outlook).await;
        }
    })
}

async fn prune_due_orphans(run: &Run, batch: &Arc<Batch>, host: &str, outlook: &Outlook) {
    let Some((options, mut report)) = run.options.prune.as_ref().zip(run.run_report(host)) else {
        return;
    };
    if report.run.hosts.iter().any(|host_run| !host_run.complete) {
        return;
    }
    outlook.add_upcoming_tasks(&mut report);
    // The end of the run reads the ledgers again, and reports any problem with them.
    let Ok(mut ledgers) = run.orphans_in_ledgers(host, &report, &GroupedWarnings::default()).await
    else {
        return;
    };
    let has_any = ledgers.iter().flat_map(|ledger| &ledger.orphans).any(|orphan| orphan.is_created);
    run.pruning.with_host(host, |state| state.has_declared_everything = !has_any);
    if outlook.is_play_declared {
        let revocable = ledgers.iter().flat_map(|ledger| &ledger.orphans).filter(|orphan| {
            orphan.is_access()
                && orphan.stage().is_some_and(|stage| stage.play == outlook.stage.play)
        });
        let has_includes = outlook.later.iter().any(|step| step.is_include());
        run.pruning.with_host(host, |state| {
            state.finished_play = Some(outlook.stage.play.clone());
            state.revocable.extend(
                revocable.map(|orphan| {
                    (orphan.id().clone(), orphan.retention.is_none() && !has_includes)
                }),
            );
        });
    }
    let is_notified = |orphan: &Orphan| {
        // A handler may have been renamed along with its play.
        let may_be_renamed = outlook.point == PrunePoint::Handlers
            && run.progress.any_notified(host)
            && orphan.stage().is_some_and(|stage| !run.records.source.has_play_of(stage));
        orphan
            .handlers
            .iter()
            .any(|(_, name)| may_be_renamed || run.progress.is_pending(host, name))
    };
    let notified = ledgers
        .iter()
        .flat_map(|ledger| &ledger.orphans)
        .filter(|orphan| orphan.retention.is_none() && is_notified(orphan));
    let mut notified_stages: Vec<Option<Stage>> =
        notified.map(|orphan| orphan.stage().cloned()).collect();
    notified_stages.dedup();
    for ledger in &mut ledgers {
        // The reason to keep a package may rest on the others, so they are all judged at one time.
        if ledger
            .orphans
            .iter()
            .any(|orphan| orphan.is_package() && orphan.is_created && orphan.retention.is_some())
        {
            ledger.orphans.retain(|orphan| !orphan.is_package());
        }
        ledger.orphans.retain(|orphan| {
            orphan.retention.as_ref().is_none_or(|kept| kept.reason.is_empty())
                && outlook.is_due(
                    run,
                    orphan,
                    is_notified(orphan)
                        || Kind::of(orphan.kind()) == Kind::Link
                            && notified_stages.contains(&orphan.stage().cloned()),
                )
        });
    }
    let count: usize = ledgers.iter().map(|ledger| ledger.orphans.len()).sum();
    tracing::debug!(host, point = ?outlook.point, count, "pruning within the play");
    if count > 0 {
        let flush = outlook.in_play.iter().find(|step| matches!(step.kind, StepKind::Flush(_)));
        let (notifications, warnings) =
            (&Notifications::in_play(host, batch, flush), &GroupedWarnings::default());
        let mut pruner = HostPruner {
            is_in_play: true,
            ..HostPruner::new(run, options, host, notifications, warnings)
        };
        pruner.remove_all(&ledgers).await;
        // A file that stays may break its handler, and the run would then end without saying why.
        if run.mode.is_apply() && ledgers.iter().flat_map(|ledger| &ledger.orphans).any(is_notified)
        {
            pruner.warn_about_kept_resources();
        }
        warnings.emit(run);
    }
}
