//! Finds the tasks that depend on a change, and closes the change once they have all run.

use super::Batch;
use crate::apply::run::Run;
use crate::apply::run::notifiers::OutlineStep;
use crate::apply::run::records::open_changes::{Dependents, OpenChange};
use crate::graph::{SectionKind, Step};
use crate::vars::PlayInstance;
use language::locks::lock;
use playbook::Task;
use std::collections::HashMap;
use std::sync::Arc;

/// What some steps do first with a registered variable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FirstUse {
    /// One of them runs only if it is changed.
    Awaited,
    /// One of them registers it again.
    Replaced,
    None,
}

/// How a step has ended on a host. An ignored failure counts as `Ran`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StepResult {
    Ran,
    Skipped,
    Failed,
}

/// The results of the searches that are the same for all hosts of a batch.
#[derive(Default)]
pub(crate) struct DependentTasks {
    /// The use in the rest of the play, by the ID of the registering step.
    by_step: HashMap<u32, FirstUse>,
    /// By variable, the later plays that use it.
    later_plays: HashMap<String, Vec<(Arc<PlayInstance>, FirstUse)>>,
}

fn registers(step: &Step, variable: &String) -> bool {
    step.task().is_some_and(|task| task.register.as_ref() == Some(variable))
}

fn depends(run: &Run, step: &Step, play: &PlayInstance, variable: &String) -> bool {
    step.awaited_changes().contains(variable)
        || run.compiler.includes_dependent(step, play, variable)
}

fn first_use(
    run: &Run,
    steps: &[&OutlineStep],
    play: &PlayInstance,
    variable: &String,
) -> FirstUse {
    let found = steps.iter().find_map(|OutlineStep { step, .. }| {
        if depends(run, step, play, variable) {
            return Some(FirstUse::Awaited);
        }
        registers(step, variable).then_some(FirstUse::Replaced)
    });
    found.unwrap_or(FirstUse::None)
}

impl Batch {
    /// Returns the tasks that depend on a change by a task that registers `variable`, if any.
    pub(crate) fn dependents_of(
        &self,
        run: &Run,
        host: &str,
        (step_id, task): (u32, &Task),
        variable: &String,
    ) -> Option<Arc<Dependents>> {
        let known = lock(&self.dependent_tasks).by_step.get(&step_id).copied();
        let in_play = known.unwrap_or_else(|| {
            // The outline has no handlers, and the results of handlers are not tracked.
            let found = self.use_after(run, host, step_id, variable).unwrap_or(FirstUse::Replaced);
            *lock(&self.dependent_tasks).by_step.entry(step_id).or_insert(found)
        });
        let are_partly_selected = lock(&run.compiler.awaited_by_left_out).contains(&step_id);
        if !are_partly_selected && !self.is_awaited(run, host, in_play, variable) {
            return None;
        }
        // A rendered name may have a value that differs after a revert.
        let label =
            task.name.as_ref().and_then(|name| name.as_str()).unwrap_or(&task.action.module);
        Some(Arc::new(Dependents {
            name: format!("when {variable} is changed ({label})"),
            play: self.instance.name.clone(),
            variable: variable.clone(),
            are_partly_selected,
        }))
    }

    /// Returns what the play's tasks and handlers do with a variable after a step, or `None` if that
    /// step is not in the outline.
    fn use_after(
        &self,
        run: &Run,
        host: &str,
        step_id: u32,
        variable: &String,
    ) -> Option<FirstUse> {
        let in_tasks = {
            let outline = lock(&self.outline);
            let steps = outline.steps_of(host);
            let rest = &steps[steps.iter().position(|entry| entry.step.id == step_id)? + 1..];
            if outline.may_await_change(variable) {
                first_use(run, rest, &self.instance, variable)
            } else if rest.iter().any(|entry| registers(&entry.step, variable)) {
                FirstUse::Replaced
            } else {
                FirstUse::None
            }
        };
        let is_awaited_by_handler = in_tasks == FirstUse::None
            && lock(&self.handlers).all().any(|step| depends(run, step, &self.instance, variable));
        Some(if is_awaited_by_handler { FirstUse::Awaited } else { in_tasks })
    }

    /// Returns true if a dependent follows in this play, as `in_play` says, or in a later one.
    fn is_awaited(&self, run: &Run, host: &str, in_play: FirstUse, variable: &String) -> bool {
        if in_play != FirstUse::None {
            return in_play == FirstUse::Awaited;
        }
        if !lock(&self.dependent_tasks).later_plays.contains_key(variable) {
            let uses = uses_in_later_plays(run, variable);
            lock(&self.dependent_tasks).later_plays.insert(variable.clone(), uses);
        }
        let state = lock(&self.dependent_tasks);
        let mut plays = state.later_plays.get(variable).into_iter().flatten();
        let first = plays.find(|(play, _)| play.batch.iter().any(|member| member == host));
        first.is_some_and(|(_, found)| *found == FirstUse::Awaited)
    }

    /// Returns true if a finished step shows that a host has completed an include.
    fn has_completed(&self, host: &str, include_id: u32, step: &Step, result: StepResult) -> bool {
        // These steps may also follow a failure in the include.
        let is_cleanup = step.context.sections.iter().any(|it| it.part != SectionKind::Body);
        if is_cleanup || step.context.handler {
            return false;
        }
        let outline = lock(&self.outline);
        let is_done =
            result == StepResult::Skipped || result == StepResult::Ran && !step.is_include();
        !outline.is_included_by(step.id, include_id)
            || is_done && outline.last_included_task(host, include_id) == Some(step.id)
    }

    /// Closes the changes whose dependents have all run, once a step has finished.
    pub(crate) async fn close_changes(
        &self,
        run: &Run,
        host: &str,
        step: &Step,
        result: StepResult,
    ) {
        let open_changes = &run.records.open_changes;
        let mut completed_includes: Vec<u32> =
            open_changes.of_host(host).iter().filter_map(|change| change.running_include).collect();
        completed_includes.retain(|id| self.has_completed(host, *id, step, result));
        let is_in_include = |change: &OpenChange| {
            change.running_include.is_some_and(|id| !completed_includes.contains(&id))
        };
        if step.is_include() && result == StepResult::Ran {
            // Its tasks follow, and are not in the outline yet.
            let awaited = step.awaited_changes();
            return open_changes.edit(host, |changes| {
                for change in changes {
                    if awaited.contains(&change.dependents.variable) && !is_in_include(change) {
                        change.running_include = Some(step.id);
                    }
                }
            });
        }
        let is_complete = |change: &OpenChange| {
            let variable = &change.dependents.variable;
            let is_last = || {
                self.use_after(run, host, step.id, variable)
                    .is_some_and(|in_play| !self.is_awaited(run, host, in_play, variable))
            };
            if is_in_include(change) {
                false
            } else if depends(run, step, &self.instance, variable) {
                result != StepResult::Failed && (registers(step, variable) || is_last())
            } else {
                change.running_include.is_some() && is_last()
            }
        };
        let closed = open_changes.close(host, is_complete);
        open_changes.edit(host, |changes| {
            for change in changes {
                change.running_include.take_if(|id| completed_includes.contains(id));
            }
        });
        for dependents in closed {
            let (play, names) = (&dependents.play, std::slice::from_ref(&dependents.name));
            if run.mode.is_apply() {
                run.remotes.mark_own_handlers_run(host, play, names, run.resumed_run()).await;
            }
        }
    }

    /// Closes the changes that no later play depends on, for a host that has finished this one.
    pub(super) async fn close_changes_of_play(&self, run: &Run, host: &str) {
        let is_complete = |change: &OpenChange| {
            !self.is_awaited(run, host, FirstUse::None, &change.dependents.variable)
        };
        for dependents in run.records.open_changes.close(host, is_complete) {
            let (play, names) = (&dependents.play, std::slice::from_ref(&dependents.name));
            if run.mode.is_apply() {
                run.remotes.cancel_notifications(host, play, names).await;
            }
        }
        run.records.open_changes.edit(host, |changes| {
            changes.iter_mut().for_each(|change| change.running_include = None);
        });
    }
}

/// Returns the later plays that use a variable, or none if no task of theirs depends on it.
fn uses_in_later_plays(run: &Run, variable: &String) -> Vec<(Arc<PlayInstance>, FirstUse)> {
    let plays = lock(&run.upcoming_plays);
    if !plays.iter().any(|play| play.outline.may_await_change(variable)) {
        return Vec::new();
    }
    let mut uses = Vec::new();
    for play in plays.iter() {
        // No include of such a play has run, so all hosts have the same steps.
        let Some(host) = play.hosts.first() else { continue };
        let found = first_use(run, &play.outline.steps_of(host), &play.instance, variable);
        uses.extend((found != FirstUse::None).then(|| (play.instance.clone(), found)));
    }
    let last_dependent = uses.iter().rposition(|(_, found)| *found == FirstUse::Awaited);
    uses.truncate(last_dependent.map_or(0, |last| last + 1));
    uses
}
