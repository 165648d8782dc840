//! The points in a play at which resources that are no longer declared should already be gone.

use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::graph::{Step, StepKind};
use language::yaml::Data;
use playbook::Item;
use std::sync::Arc;

/// What follows a point at which a host is pruned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PrunePoint {
    /// Handlers, which must not load both a renamed file and its predecessor.
    Handlers,
    /// A task that may check the play's result.
    Check,
    /// A task that may start a unit, which needs the ports of its predecessor.
    UnitStart,
    /// The next wave or play.
    EndOfBatch,
}

pub(crate) fn is_command(step: &Step) -> bool {
    playbook::controller_actions::traits(step.module()).runs_command
}

pub(crate) fn may_start_unit(step: &Step) -> bool {
    let traits = playbook::controller_actions::traits(step.module());
    traits.controls_systemd_units || traits.defines_systemd_unit
}

/// Returns the point that precedes a step, if there is one.
pub(crate) fn before(batch: &Batch, step: &Step) -> Option<PrunePoint> {
    let task = match &step.kind {
        StepKind::Flush(_) => return Some(PrunePoint::Handlers),
        StepKind::Task(task) if !step.context.handler && !task.own => task,
        _ => return None,
    };
    let traits = playbook::controller_actions::traits(step.module());
    if may_start_unit(step) {
        return Some(PrunePoint::UnitStart);
    }
    let is_post_task = |item: &Item| matches!(item, Item::Task(other) if Arc::ptr_eq(other, task));
    let only_reads = modules::registry::is_read_only(step.module())
        || task.changed_when.as_ref().is_some_and(|node| matches!(node.data(), Data::Bool(false)));
    (traits.is_health_check
        || only_reads
        || batch.instance.play.post_tasks.iter().any(is_post_task))
    .then_some(PrunePoint::Check)
}

/// Returns true if the host may have something to prune before a task, which must then wait for
/// the earlier ones.
pub(super) fn may_prune_before(run: &Run, batch: &Batch, step: &Step, host: &str) -> bool {
    let Some(point) = run.pruning.in_play.get().and_then(|_| before(batch, step)) else {
        return false;
    };
    let may_validate = is_command(step) && run.progress.any_notified(host);
    run.pruning.with_host(host, |state| match point {
        PrunePoint::UnitStart => !state.has_declared_everything,
        _ => {
            may_validate && !state.has_declared_everything || !state.early_checks.contains(&step.id)
        }
    })
}

/// Prunes these hosts before a step, or without a step at the end of the batch.
pub(super) async fn prune(run: &Run, batch: &Arc<Batch>, step: Option<&Step>, hosts: &[Arc<str>]) {
    if let Some(prune) = run.pruning.in_play.get() {
        for host in hosts.iter().filter(|_| batch.group_wave.is_some()) {
            let refusal = batch.require_room_for(host).err();
            run.pruning.with_host(host, |state| state.wave_refusal = refusal);
        }
        futures::future::join_all(hosts.iter().map(|host| prune(run, batch, step, host))).await;
    }
}
