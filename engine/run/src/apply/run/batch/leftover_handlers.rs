//! Decides at which flush a handler that an earlier run left pending runs. It must follow the task
//! that notified it, which may now write a corrected file.

use super::Batch;
use crate::apply::run::Run;
use crate::apply::run::notifiers::OutlineStep;
use crate::apply::run::records::handler_owners::Ownership;
use crate::apply::run::selection::targeted_resources;
use crate::apply::run::uncleared_handlers::discard_hint;
use crate::graph::{Step, StepKind};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use protocol::wire::{Notification, PendingHandler};

/// A host's position at a flush.
struct Position<'a> {
    passed: &'a [&'a OutlineStep],
    remaining: &'a [&'a OutlineStep],
    /// The steps of the host's later plays that have the same name.
    later_plays: &'a [&'a OutlineStep],
}

#[derive(Debug)]
enum Decision {
    Notify,
    /// Decide again at the next flush.
    Wait,
    /// Leave it for another run, for this reason.
    Keep(&'static str),
    /// The handler no longer exists.
    Missing,
}

impl Batch {
    /// Notifies the handlers that earlier runs left pending and that belong to this flush. Does
    /// nothing unless hosts record pending handlers (`settings.remembers`).
    pub(crate) async fn notify_pending(&self, run: &Run, host: &str, flush: &Step) {
        if !run.options.records_pending_handlers {
            return;
        }
        // A resumed run replays the steps up to the first unfinished one, and those notify their
        // handlers again. Later steps run from scratch, so they may find nothing to change and
        // notify nothing.
        let replayed_run =
            run.resumed_run().filter(|_| !run.records.journal.is_past_resume_point(host));
        let mut leftovers = run.remotes.leftover_handlers(host, &self.instance.name);
        leftovers.retain(|leftover| replayed_run != Some(leftover.pending.run.as_str()));
        let mut candidates = Vec::new();
        for leftover in leftovers {
            // The owner is unknown only if a run of an earlier release was killed.
            let ownership = match &leftover.owner {
                Some(owner) => Box::pin(run.ownership_of(host, owner)).await,
                None => Ownership::Own,
            };
            tracing::debug!(host, ?ownership, "compared the owner of a pending handler");
            candidates.push((leftover, ownership));
        }
        if !candidates.is_empty() {
            self.place_leftovers(run, host, flush, candidates);
        }
    }

    fn place_leftovers(
        &self,
        run: &Run,
        host: &str,
        flush: &Step,
        candidates: Vec<(Notification, Ownership)>,
    ) {
        let (outline, upcoming) = (lock(&self.outline), lock(&run.upcoming_plays));
        let steps = outline.steps_of(host);
        let Some(index) = steps.iter().position(|entry| entry.step.id == flush.id) else { return };
        let later_plays: Vec<&OutlineStep> = upcoming
            .iter()
            .filter(|play| play.name == self.instance.name && play.hosts.iter().any(|h| h == host))
            .flat_map(|play| play.outline.steps_of(host))
            .collect();
        let position = Position {
            passed: &steps[..index],
            remaining: &steps[index + 1..],
            later_plays: &later_plays,
        };
        let has_notifying_task = |leftover: &Notification| {
            let notifier = leftover.notifier.as_ref();
            notifier.is_some_and(|task| steps.iter().any(|step| step.leads_to(&task.key)))
        };
        let mut leftovers: Vec<Notification> = candidates
            .into_iter()
            .filter(|(leftover, ownership)| match ownership {
                Ownership::Own => true,
                Ownership::Possible => has_notifying_task(leftover),
                Ownership::Foreign => false,
            })
            .map(|(leftover, _)| leftover)
            .collect();
        // Several runs may have left the same handler. Once it is notified for one of them, it also
        // covers those whose task is unknown.
        leftovers.sort_by_cached_key(|leftover| {
            !matches!(self.decide(run, leftover, &position), Decision::Notify)
        });
        for leftover in leftovers {
            let decision = self.decide(run, &leftover, &position);
            tracing::debug!(host, ?decision, "found a handler that an earlier run left pending");
            self.carry_out(run, leftover, &decision);
        }
    }

    fn decide(&self, run: &Run, leftover: &Notification, position: &Position<'_>) -> Decision {
        let PendingHandler { host, handler: name, .. } = &leftover.pending;
        let Position { passed, remaining, later_plays } = *position;
        let key = leftover.notifier.as_ref().map(|notifier| notifier.key.as_str());
        let leads_to_task = |steps: &[&OutlineStep]| {
            key.is_some_and(|key| steps.iter().any(|step| step.leads_to(key)))
        };
        // This includes a task or an include that its condition has skipped.
        let is_task_passed = leads_to_task(passed);
        if leads_to_task(remaining) || !is_task_passed && leads_to_task(later_plays) {
            return Decision::Wait;
        }
        if run.progress.is_pending(host, name) {
            return Decision::Notify;
        }
        // `always` and `force_handlers` reach a flush without running the tasks before it.
        if run.progress.has_failed(host) {
            return Decision::Wait;
        }
        let is_last_flush = remaining.is_empty() && later_plays.is_empty();
        let finally = |decision| if is_last_flush { decision } else { Decision::Wait };
        let follows_all_notifiers = passed.iter().any(|step| step.notifies(name))
            && !remaining.iter().any(|step| step.may_notify(name));
        let may_be_unselected =
            omits_tasks(run) && !is_task_passed && (key.is_some() || !follows_all_notifiers);
        if may_be_unselected || targeted_resources(run, host, |_| false).is_some() {
            return finally(Decision::Keep("this run does not select the task that notified it"));
        }
        if self.handlers_notified_by(run, name).is_empty() {
            let is_include_skipped = is_task_passed
                && !key.is_some_and(|key| passed.iter().any(|step| step.has_key(key)));
            return finally(if is_include_skipped || omits_tasks(run) {
                Decision::Keep("this run has not loaded such a handler")
            } else {
                Decision::Missing
            });
        }
        let is_end_of_play =
            remaining.iter().all(|entry| matches!(entry.step.kind, StepKind::Flush(None)));
        let is_in_later_play = later_plays.iter().any(|step| step.notifies(name));
        if is_task_passed || (follows_all_notifiers || is_end_of_play) && !is_in_later_play {
            Decision::Notify
        } else {
            Decision::Wait
        }
    }

    fn carry_out(&self, run: &Run, leftover: Notification, decision: &Decision) {
        let hint = discard_hint(&leftover.pending, leftover.owner.as_ref());
        let Notification { pending, notifier, .. } = leftover.clone();
        let PendingHandler { host, handler: name, .. } = &pending;
        let warning =
            |text: &str| Diagnostic::input(format!("{host}: the handler `{name}` {text}"));
        match decision {
            Decision::Wait => {}
            Decision::Keep(reason) => {
                lock(&run.records.reported_handlers).insert(pending.clone());
                run.warn(warning(&format!("stays pending: {reason}")).hint(hint));
            }
            Decision::Missing => run.report_missing_handler(&leftover),
            Decision::Notify => {
                run.remotes.take_over_handler(&pending);
                if run.resumed_run() != Some(pending.run.as_str()) {
                    run.warn(
                        warning("was notified by an earlier run that ended before running it")
                            .hint(hint),
                    );
                }
                let handlers = self.handlers_notified_by(run, name);
                run.progress.notify(host, name, &handlers, true);
                run.progress.set_notifier_key(
                    host,
                    &handlers,
                    notifier.map(|task| task.key.into()),
                );
            }
        }
    }
}

/// Returns true if tags or `--start-at-task` limit the run to some of its tasks.
fn omits_tasks(run: &Run) -> bool {
    let selection = &run.compiler.selection;
    let has_tags = !selection.skip.is_empty() || selection.only.iter().any(|tag| tag != "all");
    run.options.start_at.is_some() || has_tags && !lock(&run.compiler.left_out).is_empty()
}
