//! Compiles plays into steps: expands static imports and roles, propagates keywords, and filters by
//! tags. Nothing runs here.

mod arguments;
mod expander;
mod files;
mod gathering;
pub(crate) mod include_search;
mod recovery;
mod roles;
mod unknown_tags;
mod unrecorded_tasks;

use super::tags::Selection;
use super::{Context, Step, StepKind};
use crate::vars::{Fleet, PlayInstance};
use expander::PlayExpander;
use language::diagnostic::{Diagnostic, Result};
use language::offline;
use language::source::SourceLocation;
use language::template::Templates;
use language::yaml::Node;
use playbook::{Action, Item, Keywords, Loader, Task, Vars};
use std::mem::take;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use unknown_tags::TagSurvey;

pub(crate) use files::find_task_file;
pub use files::missing_file_error;
pub use roles::RoleCall;

/// The nesting depth of imports, includes and roles beyond which recursion is assumed.
const MAX_NESTING_DEPTH: usize = 50;

/// Compiles plays into steps. Each run has one.
pub struct Compiler {
    /// Reads files.
    pub loader: Arc<Loader>,
    /// Renders file and role names.
    pub templates: Arc<Templates>,
    /// `--tags`, `--skip-tags`.
    pub selection: Selection,
    /// Tasks excluded by tags.
    pub left_out: Mutex<Vec<Arc<Task>>>,
    /// The IDs of the steps on whose change one of those tasks depends.
    pub(crate) awaited_by_left_out: Mutex<std::collections::HashSet<u32>>,
    awaited_by_includes: Mutex<include_search::AwaitedByIncludes>,
    /// `private_role_vars`: true if the variables of a role are hidden from the play unless the
    /// role is called as `public`.
    pub private_roles: Option<bool>,
    /// `facts_modules`: the modules that gather facts at the start of a play. If empty, `setup` is
    /// used.
    pub facts_modules: Vec<String>,
    next_id: AtomicU32,
    /// Collects tags until `check_tags` is called. `None` if the selection names no tag.
    tag_survey: Mutex<Option<TagSurvey>>,
    task_survey: Mutex<unrecorded_tasks::TaskSurvey>,
}

/// One of a play's handlers, which are listed in execution order.
#[derive(Debug, Clone)]
pub struct Handler {
    /// The step that runs it.
    pub step: Arc<Step>,
}

/// The result of an expansion.
#[derive(Default)]
pub struct Expansion {
    /// Steps in order.
    pub steps: Vec<Arc<Step>>,
    /// The tasks that tags have left out. They have no ID or path.
    pub unselected: Vec<Arc<Step>>,
    /// Role handlers, which are not numbered yet.
    pub handlers: Vec<(Item, Context)>,
    /// Errors found during the expansion.
    pub problems: Vec<Diagnostic>,
}

impl Compiler {
    /// Creates a compiler whose step ids begin at 1.
    pub fn new(loader: Arc<Loader>, templates: Arc<Templates>, selection: Selection) -> Compiler {
        let has_explicit_tags = selection.explicit_tags().next().is_some();
        Compiler {
            loader,
            templates,
            task_survey: Mutex::default(),
            tag_survey: Mutex::new(has_explicit_tags.then(TagSurvey::default)),
            selection,
            left_out: Mutex::default(),
            awaited_by_left_out: Mutex::default(),
            awaited_by_includes: Mutex::default(),
            private_roles: None,
            facts_modules: Vec::new(),
            next_id: AtomicU32::new(1),
        }
    }

    /// Allocates an id that no other step or block of the run has.
    pub(crate) fn allocate_id(&self) -> u32 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Expands a whole play: fact gathering, `pre_tasks`, roles, tasks and `post_tasks`, with
    /// handler flushes in between.
    pub(crate) fn compile_play(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        base: &Context,
    ) -> Result<Expansion> {
        let mut expander = PlayExpander::new(self, fleet, play, 0);
        let source_play = play.play.clone();
        // Play variables have their own precedence, below that of block and task variables.
        let keywords = Keywords { vars: Vars::new(), ..(*source_play.keywords).clone() };
        let context = expander.inherit(base, &keywords)?;
        for (name, node) in &source_play.keywords.vars {
            self.loader.warn_if_reserved(name, node.place());
        }
        expander.out.problems.extend(super::check::variable_syntax_error(
            &source_play.keywords.vars,
            &self.templates,
        ));
        expander.add_fact_gathering(&context)?;
        expander.add_play_validation(&context)?;
        // Role variables are visible to the whole play, so load them before the first task.
        let mut roles = Vec::new();
        for role in &source_play.roles {
            expander.or_substitute(&role.place, &context, |expander| {
                expander.resolve_role(role, &context, None, None, &mut roles)
            })?;
        }
        let role_handlers = take(&mut expander.out.handlers);
        expander.expand_selected_items(&source_play.pre_tasks, &context)?;
        let imported_by_pre_tasks = take(&mut expander.out.handlers);
        expander.add_handler_flush(&context);
        for (instance, context) in roles {
            expander.add_role_validation(&instance, "main", &context, &source_play.place);
            expander.expand_role_tasks(&instance, "main", &context)?;
        }
        let imported_by_roles = take(&mut expander.out.handlers);
        expander.expand_selected_items(&source_play.tasks, &context)?;
        let imported_by_tasks = take(&mut expander.out.handlers);
        expander.add_handler_flush(&context);
        expander.expand_selected_items(&source_play.post_tasks, &context)?;
        let imported_by_post_tasks = take(&mut expander.out.handlers);
        let play_handlers =
            source_play.handlers.iter().map(|item| (item.clone(), context.clone())).collect();
        // Handlers run in this order, and a later one overrides an earlier one of the same name.
        // Ansible does put `post_tasks` before `tasks`. The handlers of `include_role` are appended
        // when the include runs.
        expander.out.handlers = [
            role_handlers,
            play_handlers,
            imported_by_roles,
            imported_by_pre_tasks,
            imported_by_post_tasks,
            imported_by_tasks,
        ]
        .concat();
        let has_dependents =
            || expander.out.steps.iter().any(|it| !it.awaited_changes().is_empty());
        if expander.out.handlers.is_empty() && !has_dependents() {
            expander.add_handler_flush(&context);
        } else {
            // A handler may notify one that is defined before it, so flush once more. The last flush also
            // reports the dependent tasks that stay pending.
            expander.push_step(StepKind::Flush(None), context.clone(), &context);
        }
        Ok(expander.finish())
    }

    /// The steps of an included task file.
    pub fn include_tasks(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        file: &Path,
        context: &Context,
    ) -> Result<Expansion> {
        let mut expander = PlayExpander::new(self, fleet, play, context.dirs.len());
        let items = self.loader.load_tasks(file)?;
        let context = with_search_dir(context, file);
        expander.check_depth(file)?;
        expander.expand_selected_items(&items, &context)?;
        Ok(expander.finish())
    }

    /// The steps of an included role.
    pub fn include_role(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        role: &RoleCall,
        context: &Context,
    ) -> Result<Expansion> {
        let mut expander = PlayExpander::new(self, fleet, play, context.dirs.len());
        expander.expand_role_call(role, context)?;
        Ok(expander.finish())
    }

    /// Turns handlers into steps, numbered from `first`.
    pub(crate) fn compile_handlers(
        &self,
        fleet: &Arc<Fleet>,
        play: &Arc<PlayInstance>,
        items: &[(Item, Context)],
        first: usize,
    ) -> Result<Vec<Handler>> {
        let mut handlers = Vec::new();
        for (item, context) in items {
            let mut expander = PlayExpander::new(self, fleet, play, 0);
            // The handler has the same identity in the play, regardless of which include added it.
            let path_prefix = context.trail.split('/').next().unwrap_or_default().into();
            // It inherits the keywords of the blocks around that include, but not their `rescue`.
            let context = &Context {
                handler: true,
                trail: path_prefix,
                sections: Vec::new(),
                ..context.clone()
            };
            // A handler runs regardless of its tags, because a selected task notified it.
            expander.expand_items(std::slice::from_ref(item), context, false)?;
            for step in expander.finish().steps {
                let StepKind::Task(task) = &step.kind else { continue };
                if !task.own && !step.is_include() && !play.all_hosts.is_empty() {
                    offline::record_expected_task("handler", &task.place);
                }
                let kind = StepKind::Handler(task.clone(), first + handlers.len());
                handlers.push(Handler { step: Arc::new(Step { kind, ..(*step).clone() }) });
            }
        }
        Ok(handlers)
    }
}

/// Returns a copy of `context` with the directory of `file` added to the search path for relative
/// paths.
fn with_search_dir(context: &Context, file: &Path) -> Context {
    let mut context = context.clone();
    context.dirs.push(file.parent().map_or_else(PathBuf::new, Path::to_path_buf));
    context
}

/// Returns the variables passed as arguments to a legacy `include`.
pub(crate) fn included_variables(task: &Task) -> Vars {
    task.action
        .args
        .iter()
        .filter(|(name, _)| !["file", "apply"].contains(&name.as_str()))
        .cloned()
        .collect()
}

/// Builds an implicit task, such as the one that gathers facts at the start of a play or checks the
/// arguments of a role.
fn implicit_task(
    module: &str,
    location: SourceLocation,
    path: &Path,
    name: Node,
    args: Vars,
) -> Task {
    Task {
        action: Action {
            place: location.clone(),
            module: module.to_string(),
            args,
            free_form: None,
            templates: Vec::new(),
            local: false,
            stray: false,
        },
        place: location,
        path: path.to_path_buf(),
        name: Some(name),
        keywords: Arc::default(),
        looped: None,
        loop_control: None,
        register: None,
        projections: Arc::default(),
        reads_own_results: false,
        until: None,
        retries: None,
        delay: None,
        changed_when: None,
        failed_when: None,
        notify: None,
        listen: None,
        background: None,
        poll: None,
        own: true,
    }
}

/// Returns the source location of the role name in a task.
pub(crate) fn role_name_location(task: &Task) -> SourceLocation {
    let name = task.action.args.iter().find(|(k, _)| matches!(k.as_str(), "name" | "role"));
    name.map_or(&task.place, |(_, node)| node.place()).clone()
}

/// Returns the error for includes of `name` that are nested more than `MAX_NESTING_DEPTH` levels
/// deep.
fn recursion_error(name: &str) -> Box<Diagnostic> {
    let summary = format!("`{name}` includes itself: more than {MAX_NESTING_DEPTH} levels deep");
    Box::new(
        Diagnostic::input(summary).hint("break the cycle, or put a condition on a dynamic include"),
    )
}
