//! Finds out whether a playbook has any task that the hosts' undo logs do not cover. If it has none,
//! the undo of a killed run can be complete.

use super::Compiler;
use super::include_search::IncludeSearch;
use crate::graph::Context;
use crate::vars::PlayInstance;
use language::locks::lock;
use language::yaml::{Data, Node};
use playbook::controller_actions::Trait;
use playbook::{Keywords, Task, controller_actions, short_name};
use std::sync::Arc;

#[derive(Default)]
pub(super) struct TaskSurvey {
    has_unrecorded_task: bool,
    /// The dynamic includes that have not been searched yet.
    includes: Vec<(Arc<Task>, Context, Arc<PlayInstance>)>,
}

/// Returns true if a task may do something that the host neither records nor lists as irreversible.
pub(super) fn is_unrecorded(task: &Task) -> bool {
    let module = short_name(&task.action.module);
    let traits = controller_actions::traits(module);
    let is_query = matches!(task.changed_when.as_ref().map(Node::data), Some(Data::Bool(false)));
    let is_recorded = traits.only_touches_files
        || traits.owns_files
        || traits.writes_companion_files
        || traits.manages_service
        || traits.installs_packages
        || traits.defines_systemd_unit
        || module.starts_with("include")
        || module.starts_with("import_")
        || modules::registry::is_read_only(module) && !traits.sends_http_request
        || controller_actions::has_trait(module, Trait::ChangesNoHost)
            && !traits.writes_controller_files;
    !is_query && (!is_recorded || task.background.is_some() || delegates(&task.keywords))
}

pub(super) fn delegates(keywords: &Keywords) -> bool {
    keywords.others.iter().any(|(name, _)| name == "delegate_to")
}

impl TaskSurvey {
    pub(super) fn add(&mut self, task: &Arc<Task>, context: &Context, play: &Arc<PlayInstance>) {
        if self.has_unrecorded_task {
            return;
        }
        self.has_unrecorded_task =
            is_unrecorded(task) || context.innermost_keyword("delegate_to").is_some();
        if short_name(&task.action.module).starts_with("include") {
            self.includes.push((task.clone(), context.clone(), play.clone()));
        }
    }
}

impl Compiler {
    /// Returns true if the undo logs cover every task. Call it after every play has been compiled.
    pub(crate) fn has_only_recorded_tasks(&self) -> bool {
        let mut survey = lock(&self.task_survey);
        let includes = std::mem::take(&mut survey.includes);
        if !survey.has_unrecorded_task && !includes.is_empty() {
            let mut search = IncludeSearch::new(&self.loader);
            includes
                .iter()
                .for_each(|(task, context, play)| search.search_task(task, context, play));
            // A role's handlers and dependencies are not searched.
            survey.has_unrecorded_task =
                search.has_unrecorded_task || search.has_roles || !search.is_complete;
        }
        !survey.has_unrecorded_task
    }
}
