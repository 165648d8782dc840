//! Keeps `--resume` from continuing a wave that its `rescue` or `always` section has cleaned up.
//!
//! Such a section may have put the host back into service. Skipping the completed tasks would then
//! restart it undrained, and repeating them could repeat a migration, so the operator must decide.

use super::journal;
use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::connection_options::Target;
use crate::apply::run::records::journal::WaveMarker;
use crate::graph::{SectionKind, Step};
use language::diagnostic::{Diagnostic, Result};
use plan::event::{Changed, Status};
use protocol::wire::JournalStep;

const HINT: &str = "apply without `--resume`, which repeats the completed commands";

/// At a host's first journalled request in a wave, selects that journal for the wave's marker.
///
/// # Errors
/// The run that is being resumed has written the marker.
pub(super) async fn enter(
    ctx: &TaskContext<'_>,
    target: &Target,
    step: &JournalStep,
) -> Result<()> {
    let batch = ctx.batch.started;
    let marker = ctx.run.records.journal.with_host(ctx.host, |journal| {
        if journal.wave_marker.as_ref().is_some_and(|marker| marker.batch == batch) {
            return None;
        }
        let id = format!("abandoned-{}", step.id);
        let step = Box::new(JournalStep { id, key: Vec::new(), command: None, ..step.clone() });
        journal.wave_marker =
            Some(WaveMarker { batch, target: target.clone(), step: step.clone() });
        Some(step)
    });
    if ctx.run.options.start_at.is_some()
        || journal::resumed_result(ctx, target, marker.as_deref()).await.is_none()
    {
        return Ok(());
    }
    ctx.run.replayed_checks.with_host(ctx.host, |host| host.has_failed = true);
    ctx.run.records.journal.with_host(ctx.host, |journal| journal.has_abandoned_wave = true);
    let summary = "cannot resume: a `rescue` or `always` section may have reverted completed tasks";
    Err(Box::new(Diagnostic::input(summary).hint(HINT)))
}

/// Writes the marker if a task has cleaned up after a failure, or has ended a `rescue` on purpose.
pub(crate) async fn record_task(ctx: &TaskContext<'_>, step: &Step, outcome: &TaskOutcome) {
    let sections = &step.context.sections;
    let is_in = |part| sections.iter().any(|section| section.part == part);
    let has_cleaned_up = is_in(SectionKind::Always)
        && ctx.run.progress.has_failed(ctx.host)
        && (outcome.changed == Changed::Yes
            || !outcome.unreported.is_empty()
            || outcome.status == Status::Ok
                && modules::registry::traits(step.module()).sends_http_request);
    let has_given_up = is_in(SectionKind::Rescue)
        && matches!(step.module(), "fail" | "assert")
        && outcome.is_failure()
        && !sections.iter().any(|section| section.part == SectionKind::Body && section.rescues);
    if !has_cleaned_up && !has_given_up {
        return;
    }
    let marker = ctx.run.records.journal.with_host(ctx.host, |journal| journal.wave_marker.clone());
    let Some(marker) = marker.filter(|marker| marker.batch == ctx.batch.started) else { return };
    journal::record_controller_step(ctx, &marker.target, Some(marker.step)).await;
    ctx.run.records.journal.with_host(ctx.host, |journal| journal.has_abandoned_wave = true);
    let summary =
        format!("{}: this wave cannot be resumed after its `rescue` or `always` section", ctx.host);
    ctx.run.warn(Diagnostic::input(summary).hint(HINT));
}
