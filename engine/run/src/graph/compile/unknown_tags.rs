//! Finds tags in `--tags` and `--skip-tags` that no task has. A typo in `--skip-tags` runs the
//! tasks that it was meant to skip.

use super::Compiler;
use super::include_search::IncludeSearch;
use crate::graph::Context;
use crate::vars::PlayInstance;
use language::diagnostic::Diagnostic;
use language::diagnostic::Result;
use language::locks::lock;
use playbook::{Task, short_name};
use protocol::arguments::is_single_typo;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The tags that were seen while plays were compiled, and the dynamic includes that may contain
/// more.
#[derive(Default)]
pub(super) struct TagSurvey {
    tags: BTreeSet<String>,
    includes: Vec<(Arc<Task>, Context, Arc<PlayInstance>)>,
}

impl TagSurvey {
    /// Records a task, whether or not the tags select it. `context` includes the task's own
    /// keywords.
    pub(super) fn add(&mut self, task: &Arc<Task>, context: &Context, play: &Arc<PlayInstance>) {
        self.tags.extend(context.tags.iter().cloned());
        if short_name(&task.action.module).starts_with("include") {
            self.includes.push((task.clone(), context.clone(), play.clone()));
        }
    }
}

impl Compiler {
    /// Returns a warning for each selected or skipped tag that no task has. Call it after every
    /// play has been compiled; later calls return nothing.
    ///
    /// # Errors
    /// A skipped tag is one typo away from an existing one.
    pub(crate) fn check_tags(&self) -> Result<Vec<Diagnostic>> {
        let Some(TagSurvey { mut tags, includes }) = lock(&self.tag_survey).take() else {
            return Ok(Vec::new());
        };
        let mut search = IncludeSearch::new(&self.loader);
        if self.selection.explicit_tags().any(|(_, tag)| !tags.contains(tag)) {
            includes
                .iter()
                .for_each(|(task, context, play)| search.search_task(task, context, play));
        }
        while let Some(node) = search.tags.pop() {
            match (node.as_list(), node.raw_value().to_string()) {
                (Some(list), _) => search.tags.extend_from_slice(list),
                (None, text) if text.contains("{{") => search.is_complete = false,
                (None, text) => tags.extend(text.split(',').map(|tag| tag.trim().to_owned())),
            }
        }
        let unknown = self.selection.explicit_tags().filter(|(_, tag)| !tags.contains(*tag));
        let warnings = unknown.map(|(option, tag)| {
            let mut warning =
                Diagnostic::input(format!("no task has the tag `{tag}`, which `{option}` names"));
            if !search.is_complete {
                warning = warning
                    .note("some includes are only resolved during the run and were not searched");
            }
            let warning = warning.suggest_similar(tag, tags.iter().map(String::as_str));
            let is_near =
                |other: &String| other.eq_ignore_ascii_case(tag) || is_single_typo(tag, other);
            // An include that was not searched may have the tag, but running a task that should be skipped is worse.
            let is_skipped = self.selection.skip.iter().any(|it| it == tag);
            if (is_skipped || search.is_complete) && tags.iter().any(is_near) {
                return Err(Box::new(warning));
            }
            Ok(warning)
        });
        warnings.collect()
    }
}
