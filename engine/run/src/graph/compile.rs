//! Compiles plays into steps: expands static imports and roles, propagates keywords, and filters by
//! tags. Nothing runs here.

mod arguments;
mod files;
mod gathering;
mod recovery;
mod roles;
mod unknown_tags;

use super::tags::Selection;
use super::{Cached, Context, Section, SectionKind, Step, StepKind};
use crate::vars::{Fleet, HostScope, PlayInstance};
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use language::template::Templates;
use language::unstable::offline::{self, Cause, CauseKind};
use language::yaml::Node;
use playbook::{Action, Block, Item, Keywords, Loader, Task, Vars, library};
use protocol::value::Value;
use std::collections::HashMap;
use std::mem::take;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use unknown_tags::TagSurvey;

pub use files::{find_task_file, missing_file_error};
pub use roles::RoleCall;

#[doc(hidden)]
pub use crate::compat::graph_compile::*;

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
    /// `private_role_vars`: true if the variables of a role are hidden from the play unless the
    /// role is called as `public`.
    pub private_roles: Option<bool>,
    /// `facts_modules`: the modules that gather facts at the start of a play. If empty, `setup` is
    /// used.
    pub facts_modules: Vec<String>,
    next_id: AtomicU32,
    /// Collects tags until `unknown_tag_warnings` is called. `None` if the selection names no tag.
    tag_survey: Mutex<Option<TagSurvey>>,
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
    /// Role handlers, which are not numbered yet.
    pub handlers: Vec<(Item, Context)>,
    /// Errors found during the expansion.
    pub problems: Vec<Diagnostic>,
}

/// The expansion of one play.
struct PlayExpander<'a> {
    compiler: &'a Compiler,
    fleet: &'a Arc<Fleet>,
    play: &'a Arc<PlayInstance>,
    out: Expansion,
    depth: usize,
    /// True while the error about a cycle of imports is passed up.
    has_cycle: bool,
    /// True within a block of handlers.
    in_handler_block: bool,
    /// The number of steps produced by each source line.
    steps_per_line: HashMap<String, usize>,
}

impl Compiler {
    /// Creates a compiler whose step ids begin at 1.
    pub fn new(loader: Arc<Loader>, templates: Arc<Templates>, selection: Selection) -> Compiler {
        let has_explicit_tags = selection.explicit_tags().next().is_some();
        Compiler {
            loader,
            templates,
            tag_survey: Mutex::new(has_explicit_tags.then(TagSurvey::default)),
            selection,
            left_out: Mutex::default(),
            private_roles: None,
            facts_modules: Vec::new(),
            next_id: AtomicU32::new(1),
        }
    }

    /// Allocates an id that no other step or block of the run has.
    pub fn allocate_id(&self) -> u32 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Expands a whole play: fact gathering, `pre_tasks`, roles, tasks and `post_tasks`, with
    /// handler flushes in between.
    pub fn compile_play(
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
        if expander.out.handlers.is_empty() {
            expander.add_handler_flush(&context);
        } else {
            // A handler may notify one that is defined before it, so flush once more.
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
    pub fn compile_handlers(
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

impl<'a> PlayExpander<'a> {
    fn new(
        compiler: &'a Compiler,
        fleet: &'a Arc<Fleet>,
        play: &'a Arc<PlayInstance>,
        depth: usize,
    ) -> PlayExpander<'a> {
        PlayExpander {
            compiler,
            fleet,
            play,
            out: Expansion::default(),
            depth,
            has_cycle: false,
            in_handler_block: false,
            steps_per_line: HashMap::new(),
        }
    }

    /// Returns the key that identifies a step in every run of the same input: include trail, role,
    /// file and line, with `#n` for repeats. Empty for a step without a task.
    fn step_path(&mut self, kind: &StepKind, context: &Context) -> Arc<str> {
        let (StepKind::Task(task) | StepKind::Handler(task, _) | StepKind::Flush(Some(task))) =
            kind
        else {
            return Arc::default();
        };
        // Use only the file name, because the full path differs between machines.
        let file = task.place.source.path().file_name().unwrap_or_default().to_string_lossy();
        let role = context.role.as_ref().map(|role| format!("{}:", role.name)).unwrap_or_default();
        let key = format!("{}/{role}{file}:{}", context.trail, task.place.line);
        let occurrences = self.steps_per_line.entry(key.clone()).or_default();
        *occurrences += 1;
        if *occurrences == 1 { key.into() } else { format!("{key}#{occurrences}").into() }
    }

    /// Returns the variables of the run, the play and `context`, without those of any host.
    fn scope(&self, context: &Context) -> Arc<dyn language::template::Scope> {
        HostScope::of_run(self.fleet)
            .in_play(self.play.clone())
            .in_context(Arc::new(context.clone()))
            .template_scope()
    }

    /// Renders the name of an imported file or role without any host variables.
    fn render_static_name(&self, node: &Node, context: &Context, keyword: &str) -> Result<String> {
        let value = self.compiler.templates.render_value(node, &self.scope(context)).map_err(|e| {
            let include = keyword.replace("import", "include");
            e.note(format!("`{keyword}` is resolved before any host is known, so facts and host variables cannot be used here"))
                .hint(format!("use `{include}` when the name depends on a host"))
        })?;
        if let Some(cause) = value.first_unknown().filter(|_| offline::is_tolerant()) {
            return Err(Box::new(Diagnostic::unknown(keyword, cause).at(node.place())));
        }
        Ok(value.to_string())
    }

    fn check_depth(&self, file: &Path) -> Result<()> {
        match self.depth > MAX_NESTING_DEPTH {
            true => Err(recursion_error(&file.display().to_string())),
            false => Ok(()),
        }
    }

    /// Returns `outer` with the conditions, tags, variables and other keywords of `keywords` added.
    fn inherit(&self, outer: &Context, keywords: &Keywords) -> Result<Context> {
        let mut context = outer.clone();
        context.when.extend(keywords.when.iter().cloned());
        for node in &keywords.tags {
            self.read_tags(node, outer, &mut context.tags)?;
        }
        for (name, node) in &keywords.vars {
            self.compiler.loader.warn_if_reserved(name, node.place());
        }
        if !keywords.vars.is_empty() {
            context.vars.push(Arc::new(keywords.vars.clone()));
        }
        for (name, node) in &keywords.others {
            context.others.entry(name.clone()).or_default().push(node.clone());
        }
        Ok(context)
    }

    /// Renders a `tags` keyword, splits it at commas and appends the new tags to `tags`.
    fn read_tags(&self, node: &Node, context: &Context, tags: &mut Vec<String>) -> Result<()> {
        let value = match node.as_str() {
            Some(text) if !text.contains("{{") => Value::str(text),
            _ => self.compiler.templates.render_value(node, &self.scope(context))?,
        };
        let texts: Vec<String> = match value.as_list() {
            Some(list) => list.iter().map(Value::to_string).collect(),
            None => vec![value.to_string()],
        };
        for tag in texts.iter().flat_map(|t| t.split(',')).map(str::trim).filter(|t| !t.is_empty())
        {
            if !tags.iter().any(|t| t == tag) {
                tags.push(tag.to_string());
            }
        }
        Ok(())
    }

    /// Appends a step with a new id. `outer` is its context without its own keywords.
    fn push_step(&mut self, kind: StepKind, context: Context, outer: &Context) {
        let (id, path) = (self.compiler.allocate_id(), self.step_path(&kind, &context));
        self.out.steps.push(Arc::new(Step {
            id,
            path,
            kind,
            context: Arc::new(context),
            outer: Arc::new(outer.clone()),
            name: Cached::default(),
            plain: Cached::default(),
        }));
    }

    /// Adds a handler flush, unless no earlier step could have notified a handler.
    fn add_handler_flush(&mut self, context: &Context) {
        let notifies = |step: &Step| {
            step.is_include()
                || !step.context.notify.is_empty()
                || step.task().is_some_and(|t| t.notify.is_some())
        };
        // An earlier flush may have left handlers pending: a handler can notify one that is defined
        // before it.
        if self.out.steps.iter().any(|step| notifies(step)) {
            self.push_step(StepKind::Flush(None), context.clone(), context);
        }
    }

    /// Expands tasks and blocks into steps, omitting those excluded by tags.
    fn expand_selected_items(&mut self, items: &[Item], context: &Context) -> Result<()> {
        self.expand_items(items, context, true)
    }

    /// Expands tasks and blocks into steps. If `filter_by_tags` is true, omits those excluded by
    /// tags.
    fn expand_items(
        &mut self,
        items: &[Item],
        context: &Context,
        filter_by_tags: bool,
    ) -> Result<()> {
        for item in items {
            match item {
                Item::Task(task) => self.or_substitute(&task.place, context, |expander| {
                    expander.expand_task(task, context, filter_by_tags)
                })?,
                Item::Block(block) => self.or_substitute(&block.place, context, |expander| {
                    expander.expand_block(block, context, filter_by_tags)
                })?,
            }
        }
        Ok(())
    }

    /// Expands a block into steps, as `expand_sections` does. Fails for a block within a block of
    /// handlers.
    fn expand_block(
        &mut self,
        block: &Arc<Block>,
        outer: &Context,
        filter_by_tags: bool,
    ) -> Result<()> {
        if outer.handler && std::mem::replace(&mut self.in_handler_block, true) {
            let error =
                Diagnostic::input("a handler cannot be a block within a block").at(&block.place);
            return Err(Box::new(
                error.with_ansible_message("Using a block as a handler is not supported."),
            ));
        }
        let result = self.expand_sections(block, outer, filter_by_tags);
        self.in_handler_block = false;
        result
    }

    /// Expands the `block`, `rescue` and `always` sections of a block, and adds an end step if it
    /// has either of the last two.
    fn expand_sections(
        &mut self,
        block: &Arc<Block>,
        outer: &Context,
        filter_by_tags: bool,
    ) -> Result<()> {
        let mut context = self.inherit(outer, &block.keywords)?;
        context.notify.extend(block.notify.iter().cloned());
        let section = Section {
            block: self.compiler.allocate_id(),
            part: SectionKind::Body,
            rescues: !block.rescue.is_empty(),
            always: !block.always.is_empty(),
        };
        let first = self.out.steps.len();
        let mut rescues = section.rescues;
        for (part, items) in [
            (SectionKind::Body, &block.body),
            (SectionKind::Rescue, &block.rescue),
            (SectionKind::Always, &block.always),
        ] {
            let mut inner = context.clone();
            inner.sections.push(Section { part, ..section });
            let before = self.out.steps.len();
            self.expand_items(items, &inner, filter_by_tags)?;
            rescues &= part != SectionKind::Rescue
                || self.out.steps[before..].iter().any(|step| step.task().is_some());
        }
        if rescues != section.rescues {
            // Tags have excluded every task in the `rescue`, so it rescues nothing.
            self.out.steps[first..]
                .iter_mut()
                .for_each(|step| *step = Arc::new(without_rescue(step, section.block)));
        }
        if rescues || section.always {
            self.push_step(
                StepKind::BlockEnd(Section { rescues, ..section }),
                outer.clone(),
                outer,
            );
        }
        Ok(())
    }

    /// Adds the step for a task and records its errors, or expands the task if it is a static
    /// import. If `filter_by_tags` is true, omits a task excluded by tags.
    fn expand_task(
        &mut self,
        task: &Arc<Task>,
        outer: &Context,
        filter_by_tags: bool,
    ) -> Result<()> {
        let context = self.inherit(outer, &task.keywords)?;
        if playbook::substitute::content_of(task).is_some() {
            // Its tasks may have any tags.
            self.push_step(StepKind::Task(task.clone()), context, outer);
            return Ok(());
        }
        if let Some(survey) = &mut *language::locks::lock(&self.compiler.tag_survey) {
            survey.add(task, &context, self.play);
        }
        let collections = context.collections();
        let task = &library::resolve_task_among(task, &collections);
        let context_with_notify = || {
            let mut context = context.clone();
            context.notify.extend(task.notify.iter().cloned());
            context
        };
        let is_meta = |meta_name| {
            playbook::short_name(&task.action.module) == "meta"
                && meta_action(task) == Some(meta_name)
        };
        match playbook::short_name(&task.action.module) {
            role @ ("include_role" | "import_role") if outer.handler => {
                let error =
                    Diagnostic::input(format!("a handler cannot be `{role}`")).at(&task.place);
                return Err(Box::new(error.with_ansible_message(format!(
                    "Using '{role}' as a handler is not supported."
                ))));
            }
            _ if outer.handler && is_meta("flush_handlers") => {
                let error = Diagnostic::input("a handler cannot flush handlers").at(&task.place);
                return Err(Box::new(
                    error.with_ansible_message("flush_handlers cannot be used as a handler"),
                ));
            }
            _ if is_meta("end_role") && (outer.handler || context.role.is_none()) => {
                let location = if outer.handler { "a handler" } else { "outside of a role" };
                let error =
                    Diagnostic::input("`meta: end_role` is used outside a role").at(&task.place);
                let error = error.hint("use `end_play` or `end_host` outside of roles");
                return Err(Box::new(
                    error
                        .with_ansible_message(format!("Cannot execute 'end_role' from {location}")),
                ));
            }
            "import_tasks" => return self.import_tasks(task, &context_with_notify()),
            "include" if is_static_include(task) => {
                let mut context = context_with_notify();
                context.vars.push(Arc::new(included_variables(task)));
                return self.import_tasks(task, &context);
            }
            "import_role" => {
                let context = context_with_notify();
                let call = self.render_role_call(task, &context)?;
                return self.expand_role_call(&call, &context);
            }
            _ => {}
        }
        // Handlers run regardless of their tags, and so do the tasks that they import.
        if filter_by_tags && !context.handler && !self.compiler.selection.selects(&context.tags) {
            language::locks::lock(&self.compiler.left_out).push(task.clone());
            return Ok(());
        }
        if let Some(first) = context.when.first().filter(|_| failure_is_fatal(task, &context)) {
            // The first condition is always evaluated.
            self.out.problems.extend(
                self.compiler
                    .templates
                    .check_condition_syntax(first)
                    .err()
                    .map(|error| error.at(&task.place)),
            );
        }
        // An offline run calls no module, so nothing else would find these errors.
        let is_only_chance = offline::is_tolerant() && !is_failure_handled(task, &context);
        if always_runs_and_is_fatal(task, &context) || is_only_chance {
            let has_defaults = super::check::may_have_defaults(
                task,
                context.others.get("module_defaults").into_iter().flatten(),
            );
            self.out.problems.extend(super::check::static_errors(
                task,
                &self.compiler.templates,
                has_defaults,
            ));
            // As in Ansible, this is not an error in a play without hosts.
            if !self.play.all_hosts.is_empty() && super::check::has_stray_text(task) {
                self.out.problems.push(super::check::stray_text_error(task));
            }
        }
        // An unknown module cannot be rescued.
        if context.when.is_empty() {
            let module = &task.action.module;
            let is_known = playbook::is_builtin_module(module) || module.contains("{{");
            if !is_known && !library::module_exists_among(module, &task.path, &collections) {
                if offline::is_tolerant() {
                    Cause::new(CauseKind::Module, module).record();
                } else {
                    self.out
                        .problems
                        .push(playbook::unknown_module_error(module, &task.action.place));
                }
            }
        }
        let kind = if is_meta("flush_handlers") {
            StepKind::Flush(Some(task.clone()))
        } else {
            StepKind::Task(task.clone())
        };
        self.push_step(kind, context, outer);
        Ok(())
    }

    fn import_tasks(&mut self, task: &Arc<Task>, context: &Context) -> Result<()> {
        let file = task
            .action
            .args
            .iter()
            .find(|(k, _)| k == "file")
            .map(|(_, v)| v)
            .or(task.action.free_form.as_ref());
        let file =
            file.ok_or_else(|| Diagnostic::input("`import_tasks` needs a file").at(&task.place))?;
        let name = self.render_static_name(file, context, "import_tasks")?;
        let path = find_task_file(&name, context, self.play)
            .ok_or_else(|| missing_file_error(&name, context, self.play, file.place()))?;
        self.depth += 1;
        self.check_depth(&path).map_err(|e| e.at(file.place()))?;
        let items = self.compiler.loader.load_tasks(&path).map_err(|e| e.at(file.place()))?;
        let result = self.expand_selected_items(&items, &with_search_dir(context, &path));
        self.depth -= 1;
        result
    }
}

/// Returns a copy of a step for which the enclosing block with this number has no `rescue`.
fn without_rescue(step: &Step, block: u32) -> Step {
    let clear_rescue = |context: &Context| {
        let mut context = context.clone();
        context
            .sections
            .iter_mut()
            .filter(|section| section.block == block)
            .for_each(|section| section.rescues = false);
        Arc::new(context)
    };
    Step { context: clear_rescue(&step.context), outer: clear_rescue(&step.outer), ..step.clone() }
}

/// Returns true if a legacy `include` can be expanded statically, because it does not depend on a
/// host.
fn is_static_include(task: &Task) -> bool {
    let file = task
        .action
        .args
        .iter()
        .find(|(k, _)| k == "file")
        .map(|(_, v)| v)
        .or(task.action.free_form.as_ref());
    task.looped.is_none()
        && task.action.templates.is_empty()
        && file.is_some_and(|file| !super::check::has_template(file))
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

/// Returns the action of a `meta` task, such as `flush_handlers`.
fn meta_action(task: &Task) -> Option<&str> {
    task.action.free_form.as_ref().and_then(Node::as_str)
}

/// Returns true if a task definitely runs and its failure ends the play. Errors in such a task stop
/// the run before it starts. Other tasks fail when they are reached, as in Ansible.
fn always_runs_and_is_fatal(task: &Task, context: &Context) -> bool {
    context.when.is_empty() && failure_is_fatal(task, context)
}

/// Returns true if a task's failure definitely ends the play: it has no loop, `failed_when`,
/// `ignore_errors` or `rescue`.
fn failure_is_fatal(task: &Task, context: &Context) -> bool {
    task.looped.is_none() && !is_failure_handled(task, context)
}

fn is_failure_handled(task: &Task, context: &Context) -> bool {
    let failure_ignored =
        task.failed_when.is_some() || context.others.contains_key("ignore_errors");
    let rescued = context.sections.iter().any(|s| s.rescues && s.part == SectionKind::Body);
    failure_ignored || rescued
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
