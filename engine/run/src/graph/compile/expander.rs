//! Expands the blocks, tasks and imports of one play into steps.

use super::{
    Compiler, Expansion, MAX_NESTING_DEPTH, find_task_file, included_variables, missing_file_error,
    recursion_error, with_search_dir,
};
use crate::graph::{Cached, Context, Section, SectionKind, Step, StepKind};
use crate::rules::ineffective::forbid_rule;
use crate::rules::ineffective::forbid_rules;
use crate::vars::{Fleet, HostScope, PlayInstance};
use language::diagnostic::{Diagnostic, Result};
use language::offline::{self, Cause, CauseKind};
use language::yaml::Node;
use playbook::walk::{Inclusion, inclusion};
use playbook::{Block, Item, Keywords, Task, library};
use protocol::value::Value;
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

/// The expansion of one play.
pub(super) struct PlayExpander<'a> {
    pub(super) compiler: &'a Compiler,
    pub(super) fleet: &'a Arc<Fleet>,
    pub(super) play: &'a Arc<PlayInstance>,
    pub(super) out: Expansion,
    pub(super) depth: usize,
    /// True while the error about a cycle of imports is passed up.
    pub(super) has_cycle: bool,
    /// True within a block of handlers.
    in_handler_block: bool,
    /// The number of steps produced by each source line.
    steps_per_line: HashMap<String, usize>,
    /// For each variable that an unselected task registers, the number of steps before the last such task.
    left_out_registers: HashMap<String, usize>,
}

impl<'a> PlayExpander<'a> {
    /// Records the selected steps on whose change an unselected task depends.
    fn note_left_out_dependent(&mut self, task: &Task, context: &Context) {
        let is_usual = !context.tags.iter().any(|tag| tag == "never");
        for variable in crate::graph::dependents::awaited_changes(Some(task), &context.when)
            .iter()
            .filter(|_| is_usual)
        {
            let start = self.left_out_registers.get(variable).copied().unwrap_or(0);
            let registers = |step: &&Arc<Step>| {
                step.task().is_some_and(|it| it.register.as_ref() == Some(variable))
            };
            let source = self.out.steps.iter().skip(start).rfind(registers);
            language::locks::lock(&self.compiler.awaited_by_left_out)
                .extend(source.map(|step| step.id));
        }
        self.left_out_registers
            .extend(task.register.clone().map(|name| (name, self.out.steps.len())));
    }

    pub(super) fn new(
        compiler: &'a Compiler,
        fleet: &'a Arc<Fleet>,
        play: &'a Arc<PlayInstance>,
        depth: usize,
    ) -> PlayExpander<'a> {
        PlayExpander {
            left_out_registers: HashMap::new(),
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
    pub(super) fn scope(&self, context: &Context) -> Arc<dyn language::template::Scope> {
        HostScope::of_run(self.fleet)
            .in_play(self.play.clone())
            .in_context(Arc::new(context.clone()))
            .template_scope()
    }

    /// Renders the name of an imported file or role without any host variables.
    pub(super) fn render_static_name(
        &self,
        node: &Node,
        context: &Context,
        keyword: &str,
    ) -> Result<String> {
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

    pub(super) fn check_depth(&self, file: &Path) -> Result<()> {
        match self.depth > MAX_NESTING_DEPTH {
            true => Err(recursion_error(&file.display().to_string())),
            false => Ok(()),
        }
    }

    /// Returns `outer` with the conditions, tags, variables and other keywords of `keywords` added.
    pub(super) fn inherit(&self, outer: &Context, keywords: &Keywords) -> Result<Context> {
        let mut context = outer.clone();
        context.when.extend(keywords.when.iter().cloned());
        for node in &keywords.tags {
            self.read_tags(node, outer, &mut context.tags)?;
        }
        for (name, node) in &keywords.vars {
            self.compiler.loader.warn_if_reserved(name, node.place());
        }
        forbid_rules(&keywords.vars)?;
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
    pub(super) fn push_step(&mut self, kind: StepKind, context: Context, outer: &Context) {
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
    pub(super) fn add_handler_flush(&mut self, context: &Context) {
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
    pub(super) fn expand_selected_items(
        &mut self,
        items: &[Item],
        context: &Context,
    ) -> Result<()> {
        self.expand_items(items, context, true)
    }

    /// Expands tasks and blocks into steps. If `filter_by_tags` is true, omits those excluded by
    /// tags.
    pub(super) fn expand_items(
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
        task.registered_names().try_for_each(|name| forbid_rule(name, &task.place))?;
        if playbook::short_name(&task.action.module) == "set_fact" {
            forbid_rules(&task.action.args)?;
        }
        language::locks::lock(&self.compiler.task_survey).add(task, &context, self.play);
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
            self.note_left_out_dependent(task, &context);
            if context.tags.iter().any(|tag| tag == "never") {
                let own_tag = context.tags.iter().rfind(|tag| *tag != "never");
                offline::record_unselected(&task.place, own_tag.map_or("never", |tag| tag));
            } else if self.play.play.serial.is_some() {
                self.out.unselected.push(Arc::new(Step {
                    id: 0,
                    path: Arc::default(),
                    kind: StepKind::Task(task.clone()),
                    context: Arc::new(context),
                    outer: Arc::new(outer.clone()),
                    name: Default::default(),
                    plain: Default::default(),
                }));
            }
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
            let has_defaults = crate::graph::check::may_have_defaults(
                task,
                context.others.get("module_defaults").into_iter().flatten(),
            );
            self.out.problems.extend(crate::graph::check::static_errors(
                task,
                &self.compiler.templates,
                has_defaults,
            ));
            // As in Ansible, this is not an error in a play without hosts.
            if !self.play.all_hosts.is_empty() && crate::graph::check::has_stray_text(task) {
                self.out.problems.push(crate::graph::check::stray_text_error(task));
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

    pub(super) fn import_tasks(&mut self, task: &Arc<Task>, context: &Context) -> Result<()> {
        let Some(Inclusion::Tasks(file)) = inclusion(task) else {
            return Err(Diagnostic::input("`import_tasks` needs a file").at(&task.place).into());
        };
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
    task.looped.is_none()
        && task.action.templates.is_empty()
        && matches!(inclusion(task), Some(Inclusion::Tasks(file)) if !crate::graph::check::has_template(file))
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
