//! Tracks the changes whose dependent tasks have not all run yet.

use super::Batch;
use crate::apply::run::Run;
use crate::graph::Step;
use language::locks::lock;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// The tasks that run if one task's registered result is changed.
#[derive(Debug)]
pub(crate) struct Dependents {
    /// The name under which a host records them as a pending handler.
    pub(crate) name: String,
    pub(crate) variable: String,
    /// The ID of the last one; `None` if they are only complete at the end of the play.
    last_step: Option<u32>,
    /// True if tags leave some of them out, so that this run cannot complete them.
    pub(crate) are_partly_selected: bool,
}

/// A change for which a host has recorded its dependents as pending.
pub(crate) struct OpenChange {
    pub(crate) dependents: Arc<Dependents>,
    /// False for a command, which an undo does not revert.
    pub(crate) is_undoable: bool,
}

#[derive(Default)]
pub(crate) struct DependentTasks {
    /// By the ID of the registering step.
    by_step: HashMap<u32, Option<Arc<Dependents>>>,
    /// The result of `Step::awaited_changes`, by the step's ID.
    awaited: HashMap<u32, Vec<String>>,
    /// By host.
    open: HashMap<String, Vec<OpenChange>>,
    /// The hosts and names that an earlier run has left pending, and whose task has been reached. The
    /// value is true if its result counts as changed.
    inherited: HashMap<(String, String), bool>,
}

impl Batch {
    /// Returns the tasks that depend on a change by the step that registers `variable`, if any.
    pub(crate) fn dependents_of(
        &self,
        run: &Run,
        host: &str,
        step_id: u32,
        variable: &String,
    ) -> Option<Arc<Dependents>> {
        let mut state = lock(&self.dependent_tasks);
        if let Some(known) = state.by_step.get(&step_id) {
            return known.clone();
        }
        let found =
            self.find_dependents(run, host, step_id, variable, &mut state.awaited).map(Arc::new);
        state.by_step.insert(step_id, found.clone());
        found
    }

    fn find_dependents(
        &self,
        run: &Run,
        host: &str,
        step_id: u32,
        variable: &String,
        awaited: &mut HashMap<u32, Vec<String>>,
    ) -> Option<Dependents> {
        let outline = lock(&self.outline);

        let mut depends = |step: &Step| {
            awaited.entry(step.id).or_insert_with(|| step.awaited_changes()).contains(variable)
        };
        let has_dependent_handler = lock(&self.handlers).all().any(|step| depends(step));
        let are_partly_selected = lock(&run.compiler.awaited_by_left_out).contains(&step_id);
        if !are_partly_selected
            && !has_dependent_handler
            && !outline.awaited_changes.contains(variable)
        {
            return None;
        }
        let mut steps = outline.steps_of(host).into_iter().map(|entry| &entry.step);
        let task = steps.find(|step| step.id == step_id)?.task()?;
        let (mut last, mut is_replaced) = (None, false);
        for step in steps {
            if depends(step) {
                // The tasks of an include follow it.
                last = Some((!step.is_include()).then_some(step.id));
            }
            is_replaced = step.task().is_some_and(|it| it.register.as_ref() == Some(variable));
            if is_replaced {
                break;
            }
        }
        if are_partly_selected || !is_replaced && has_dependent_handler {
            last = Some(None);
        }
        // A rendered name may have a value that differs after a revert.
        let label =
            task.name.as_ref().and_then(|name| name.as_str()).unwrap_or(&task.action.module);
        let name = format!("when {variable} is changed ({label})");
        last.map(|last_step| Dependents {
            name,
            variable: variable.clone(),
            last_step,
            are_partly_selected,
        })
    }

    pub(crate) fn open_change(&self, host: &str, change: OpenChange) {
        lock(&self.dependent_tasks).open.entry(host.to_owned()).or_default().push(change);
    }

    /// Returns the names under which a host has dependents pending.
    pub(crate) fn open_changes(&self, host: &str) -> Vec<String> {
        self.select_open_changes(host, |_| true)
    }

    /// Like `open_changes`, for those that stay open after a successful play.
    pub(crate) fn partly_selected_changes(&self, host: &str) -> Vec<String> {
        self.select_open_changes(host, |it| it.dependents.are_partly_selected)
    }

    /// Like `open_changes`, for those that a step depends on, and that an undo would revert.
    pub(crate) fn undoable_causes(&self, host: &str, step: &Step) -> Vec<String> {
        let awaited: HashSet<String> = step.awaited_changes().into_iter().collect();
        self.select_open_changes(host, |it| {
            it.is_undoable && awaited.contains(&it.dependents.variable)
        })
    }

    fn select_open_changes(&self, host: &str, select: impl Fn(&OpenChange) -> bool) -> Vec<String> {
        let state = lock(&self.dependent_tasks);
        let selected = state.open.get(host).into_iter().flatten().filter(|it| select(it));
        selected.map(|change| change.dependents.name.clone()).collect()
    }

    /// Clears the changes for which this step is the last dependent.
    pub(crate) async fn close_changes(&self, run: &Run, host: &str, step_id: u32) {
        let is_complete = |change: &OpenChange| change.dependents.last_step == Some(step_id);
        let names = self.select_open_changes(host, is_complete);
        if let Some(open) = lock(&self.dependent_tasks).open.get_mut(host) {
            open.retain(|change| !is_complete(change));
        }
        if run.mode.is_apply() && !names.is_empty() {
            let (play, resumed) = (&self.instance.name, run.resumed_run());
            run.remotes.mark_own_handlers_run(host, play, &names, resumed).await;
        }
    }

    pub(crate) fn record_inherited_change(&self, host: &str, name: &str, is_repeated: bool) {
        lock(&self.dependent_tasks).inherited.insert((host.into(), name.into()), is_repeated);
    }

    /// Returns what `record_inherited_change` has recorded.
    pub(crate) fn inherited_change(&self, host: &str, name: &str) -> Option<bool> {
        lock(&self.dependent_tasks).inherited.get(&(host.into(), name.into())).copied()
    }
}
