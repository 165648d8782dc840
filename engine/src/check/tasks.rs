//! Checks tasks: their modules and arguments, the variables that they define and use, and the files
//! that they include.

use super::files::FileUse;
use super::known_values::loop_variable;
use super::search::{
    data_files_below, parent_directory, search_directories, substitute_known_directories,
};
use super::walk::{Checker, PlayScope, TaskScope};
use language::diagnostic::Diagnostic;
use language::source::{Source, SourceLocation};
use language::yaml::Node;
use playbook::walk::{Inclusion, argument, inclusion};
use playbook::{Item, Task, is_builtin_module, library, short_name, unknown_module_error};
use protocol::arguments::FromValue;
use run::graph::check::{
    has_template, implementation_warnings, may_have_defaults, omittable_unknown_argument_error,
    static_errors,
};
use std::path::Path;
use std::sync::Arc;

impl Checker<'_> {
    /// Checks a task file, once per play.
    pub(super) fn check_task_file(
        &mut self,
        path: &Path,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        if !play_scope.visited.insert(path.to_path_buf()) {
            return;
        }
        let (items, problems) = self.loader.parse_tasks_lenient(path);
        problems.into_iter().for_each(|problem| self.error(problem));
        let mut task_scope = task_scope.clone();
        task_scope.dirs.push(parent_directory(path));
        self.check_items(&items, &task_scope, play_scope);
    }

    /// Checks a list of tasks and blocks, recursively.
    pub(super) fn check_items(
        &mut self,
        items: &[Item],
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        for item in items {
            match item {
                Item::Task(task) => self.check_task(task, task_scope, play_scope),
                Item::Block(block) => {
                    let task_scope = &task_scope.with_keywords(&block.keywords);
                    self.variable_usage.conditional = task_scope.conditional;
                    self.check_keywords(&block.keywords);
                    block
                        .notify
                        .iter()
                        .for_each(|node| self.record_notifications(node, play_scope));
                    let tolerates_failure =
                        task_scope.tolerates_failure || !block.rescue.is_empty();
                    self.check_items(
                        &block.body,
                        &TaskScope { tolerates_failure, ..task_scope.clone() },
                        play_scope,
                    );
                    for items in [&block.rescue, &block.always] {
                        self.check_items(items, task_scope, play_scope);
                    }
                }
            }
        }
    }

    /// Checks one task: its module and arguments, its variables and notifications, and the files
    /// and roles that it refers to.
    fn check_task(&mut self, task: &Arc<Task>, task_scope: &TaskScope, play_scope: &mut PlayScope) {
        if playbook::substitute::content_of(task).is_some() {
            return;
        }
        let task_scope = &task_scope.with_keywords(&task.keywords);
        let collections = library::searched_collections(task_scope.collections.as_ref());
        let task = &library::resolve_task_among(task, &collections);
        self.tasks.insert((task.path.clone(), task.place.line));
        let module = &task.action.module;
        self.adds_hosts |= matches!(short_name(module), "add_host" | "group_by");
        if module.contains("{{") {
            self.variable_usage.has_dynamic_names = true;
        } else if is_builtin_module(module) {
            let has_defaults = may_have_defaults(
                task,
                self.module_defaults.iter().chain(task.keywords.get("module_defaults")),
            );
            static_errors(task, self.templates, has_defaults)
                .into_iter()
                .for_each(|diagnostic| self.error(diagnostic));
            omittable_unknown_argument_error(task)
                .into_iter()
                .chain(ignored_argument_warning(task))
                .chain(implementation_warnings(task))
                .for_each(|problem| self.warning(problem));
        } else {
            // An unknown module may set any variable.
            self.variable_usage.has_dynamic_names = true;
            if !library::module_exists_among(module, &task.path, &collections) {
                self.warning(unknown_module_error(module, &task.action.place));
            }
        }
        self.variable_usage.conditional = task_scope.conditional;
        self.check_keywords(&task.keywords);
        self.templating_changes.add_task(task);
        self.record_uses(task);
        task.notify.iter().for_each(|node| self.record_notifications(node, play_scope));
        self.check_write_conflicts(task, task_scope, play_scope);
        if task.looped.is_some() {
            self.set_at_run_time.insert(loop_variable(task).to_owned());
        }
        self.check_lookups(task, task_scope, play_scope);
        self.record_definitions(task);
        self.check_referenced_files(task, task_scope, play_scope);
        self.record_controller_outputs(task, task_scope, play_scope);
        let other_arguments =
            task.action.args.iter().filter(|(name, _)| name != "src").map(|(_, node)| node);
        play_scope.earlier_arguments.extend(
            other_arguments.chain(&task.action.free_form).map(|node| node.raw_value().to_string()),
        );
    }

    /// Records the variables that a task sets.
    fn record_definitions(&mut self, task: &Task) {
        for name in task.registered_names() {
            self.variable_usage.define(name);
            self.mark_set_at_run_time(name);
        }
        if task.reads_own_results {
            self.variable_usage.define("_task");
        }
        let loop_control_value = |key: &str| {
            task.loop_control
                .as_ref()
                .and_then(|loop_control_value| loop_control_value.get(key))
                .and_then(Node::as_str)
        };
        for name in ["loop_var", "index_var"].into_iter().filter_map(loop_control_value) {
            self.variable_usage.define(name);
        }
        let module = short_name(&task.action.module);
        for name in modules::registry::traits(module).fact_variables {
            self.variable_usage.define(name);
        }
        match module {
            "set_fact" | "add_host" => {
                for (name, _) in &task.action.args {
                    self.variable_usage.define(name);
                    self.mark_set_at_run_time(name);
                }
            }
            "set_stats" => argument(task, "data")
                .into_iter()
                .for_each(|data| self.variable_usage.define_keys(data)),
            "getent" => {
                let database =
                    argument(task, "database").and_then(Node::as_str).unwrap_or_default();
                self.variable_usage.define(&format!("getent_{database}"));
            }
            _ => {}
        }
        // The variable names may be templated.
        if module == "set_fact"
            && (!task.action.templates.is_empty()
                || task.action.args.iter().any(|(name, _)| name.contains("{{")))
        {
            (self.variable_usage.has_dynamic_names, self.has_unknown_effects) = (true, true);
        }
    }

    /// Records the variables that a task uses.
    fn record_uses(&mut self, task: &Task) {
        let templates = self.templates;
        let is_assert = short_name(&task.action.module) == "assert";
        for (name, node) in &task.action.args {
            match is_assert && name == "that" {
                true => self.check_condition(node),
                false => self.variable_usage.scan_node(node, templates),
            }
        }
        let values =
            [&task.action.free_form, &task.loop_control, &task.retries, &task.delay, &task.name];
        values
            .into_iter()
            .flatten()
            .chain(&task.action.templates)
            .for_each(|node| self.variable_usage.scan_node(node, templates));
        task.projections
            .iter()
            .for_each(|(_, node)| self.variable_usage.scan_node(node, templates));
        if let Some(task_loop) = &task.looped {
            self.variable_usage.scan_node(&task_loop.items, templates);
        }
        for node in [&task.until, &task.changed_when, &task.failed_when].into_iter().flatten() {
            self.check_condition(node);
        }
    }

    /// Records the literal handler names of a `notify` for `check_notified`, and the variables that
    /// its templates use.
    fn record_notifications(&mut self, node: &Node, play_scope: &mut PlayScope) {
        self.variable_usage.scan_node(node, self.templates);
        for handler in node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec) {
            if let Some(name) = handler.as_str().filter(|_| !has_template(&handler)) {
                play_scope.notified.push((name.to_owned(), handler.place().clone()));
            }
        }
    }

    /// Checks the files and roles that a task reads.
    fn check_referenced_files(
        &mut self,
        task: &Arc<Task>,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        match (inclusion(task), short_name(&task.action.module)) {
            (Some(Inclusion::Tasks(file)), _) => {
                let file_use = FileUse {
                    noun: "task file",
                    search_subdir: "tasks",
                    name_node: file,
                    task: Some(task),
                };
                let resolved_files = has_template(file)
                    .then(|| self.find_files(&file_use, task_scope, play_scope))
                    .flatten();
                let found = resolved_files
                    .filter(|files| !files.is_empty())
                    .unwrap_or_else(|| self.candidate_files(file, "tasks", task_scope, play_scope));
                if found.is_empty() && !has_template(file) {
                    return self.missing_file(
                        "task file",
                        file,
                        &search_directories(task_scope, play_scope, "tasks"),
                    );
                }
                if found.is_empty() {
                    play_scope.has_dynamic_handlers = true;
                    if !self.resolve_names(file, Some(task), task_scope, play_scope).is_complete {
                        self.warn_not_checked("task file", file);
                    }
                }
                for file in found.iter().filter(|file| file.is_file()) {
                    self.check_task_file(file, task_scope, play_scope);
                }
            }
            (Some(Inclusion::Role(name)), _) => {
                self.check_role_call(name, task, task_scope, play_scope)
            }
            (_, "include_vars") => self.check_include_vars(task, task_scope, play_scope),
            (_, "template") => self.check_template(task, task_scope, play_scope),
            (_, "copy" | "unarchive" | "assemble" | "script" | "patch") => {
                self.check_source_file(task, task_scope, play_scope)
            }
            _ => {}
        }
    }

    /// Checks that a task's source file exists on the controller.
    fn check_source_file(&mut self, task: &Task, task_scope: &TaskScope, play_scope: &PlayScope) {
        let module = short_name(&task.action.module);
        let name_node = match module {
            "script" => argument(task, "cmd").or(task.action.free_form.as_ref()),
            _ => argument(task, "src"),
        };
        let Some(name_node) = name_node else { return };
        // `assemble` reads from the host by default; the other modules do so only with
        // `remote_src`.
        let is_remote = argument(task, "remote_src").map_or(module == "assemble", |node| {
            bool::from_value(&node.raw_value()).unwrap_or(true)
        });
        if is_remote
            || argument(task, "copy")
                .is_some_and(|node| bool::from_value(&node.raw_value()) != Ok(true))
        {
            return;
        }
        // The arguments of a script follow its name.
        let file_name = |text: String| {
            if module == "script" {
                host::command::split_words(&text).ok().and_then(|words| words.into_iter().next())
            } else {
                Some(text)
            }
        };
        let text = substitute_known_directories(
            name_node.as_str().unwrap_or_default(),
            task_scope,
            play_scope,
        );
        let Some(name) = file_name(text).filter(|name| !name.is_empty() && !name.contains("://"))
        else {
            return;
        };
        if name.contains("{{") || name.contains("{%") {
            let file_use =
                FileUse { noun: "file", search_subdir: "files", name_node, task: Some(task) };
            for name in self
                .resolve_names(name_node, Some(task), task_scope, play_scope)
                .names
                .into_iter()
                .filter_map(file_name)
            {
                self.find_file(&name, &file_use, task_scope, play_scope);
            }
            return;
        }
        let dirs = search_directories(task_scope, play_scope, "files");
        if !may_exist_at_run_time(&name, play_scope)
            && !dirs.iter().any(|dir| dir.join(&name).exists())
        {
            let resolved_node =
                Node::new(name_node.place().clone(), language::yaml::Data::Str(name.into()));
            self.missing_file("file", &resolved_node, &dirs);
        }
    }

    /// Checks the files of an `include_vars` task and records the variables that they define. If no
    /// file is found, any variable may be defined.
    fn check_include_vars(
        &mut self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let name_node = argument(task, "file")
            .or(task.action.free_form.as_ref())
            .or_else(|| argument(task, "dir"));
        let Some(name_node) = name_node else { return };
        let noun = if argument(task, "dir").is_some() { "directory" } else { "variables file" };
        let resolved_files = self.find_files(
            &FileUse { noun, search_subdir: "vars", name_node, task: Some(task) },
            task_scope,
            play_scope,
        );
        if let Some(name) = argument(task, "name").and_then(Node::as_str) {
            self.mark_set_at_run_time(name);
            return self.variable_usage.define(name);
        }
        let found = resolved_files
            .filter(|files| !files.is_empty())
            .unwrap_or_else(|| self.candidate_files(name_node, "vars", task_scope, play_scope));
        // The file may only be found at run time, or exist only on some systems.
        self.variable_usage.has_dynamic_names |= found.is_empty();
        self.has_unknown_effects |= found.is_empty() && has_template(name_node);
        for file in found.into_iter().flat_map(|path| {
            if !path.is_dir() {
                return vec![path];
            }
            // Unlike `group_vars`, this directory's files need an extension.
            let files = data_files_below(&path).into_iter();
            files
                .filter(|file| file.extension().is_some() || argument(task, "extensions").is_some())
                .collect()
        }) {
            self.read_variable_file(&file);
            self.set_at_run_time.extend(self.variable_names_in(&file));
        }
    }

    /// Checks that a task's template file exists and is valid, and records the variables that it
    /// uses.
    fn check_template(&mut self, task: &Task, task_scope: &TaskScope, play_scope: &mut PlayScope) {
        let Some(src) = argument(task, "src") else { return };
        let name = src.as_str().unwrap_or_default();
        if has_template(src) {
            let found = self.find_files(
                &FileUse {
                    noun: "template",
                    search_subdir: "templates",
                    name_node: src,
                    task: Some(task),
                },
                task_scope,
                play_scope,
            );
            return found.iter().flatten().for_each(|path| self.check_template_file(path, task));
        }
        if name.is_empty() {
            return;
        }
        let dirs = search_directories(task_scope, play_scope, "templates");
        let Some(path) = dirs.iter().map(|dir| dir.join(name)).find(|path| path.is_file()) else {
            if !may_exist_at_run_time(name, play_scope) {
                self.missing_file("template", src, &dirs);
            }
            return;
        };
        self.check_template_file(&path, task);
    }

    /// Checks the syntax of a template file, and records the variables that it uses.
    fn check_template_file(&mut self, path: &Path, task: &Task) {
        let has_custom_delimiters =
            ["variable_start_string", "block_start_string", "comment_start_string"]
                .iter()
                .any(|key| argument(task, key).is_some());
        // Encrypted and binary files are not checked until the task runs.
        let Ok(source) = Source::read(path) else { return };
        if has_custom_delimiters || source.text().starts_with("$ANSIBLE_VAULT") {
            return;
        }
        let start = SourceLocation { source: source.clone(), line: 1, column: 1, length: 0 };
        match self.templates.variables_read(source.text(), &start, false) {
            Ok(_) => self.variable_usage.scan_template_file(source.text(), &start, self.templates),
            Err(error) => self.error(*error),
        }
    }
}

/// Returns a warning for an argument that the action accepts but ignores.
fn ignored_argument_warning(task: &Task) -> Option<Diagnostic> {
    let argument_location = |names: &[&str]| {
        names.iter().find_map(|name| argument(task, name)).map(|node| node.place())
    };
    let warning_with_hint = |location: &SourceLocation, problem: &str, hint: &str| {
        Diagnostic::input(problem).at(location).hint(hint)
    };
    match short_name(&task.action.module) {
        "raw" => argument_location(&["creates", "removes"]).map(|location| {
            warning_with_hint(
                location,
                "`raw` always runs, whether or not the file exists",
                "`command` and `shell` support `creates` and `removes`",
            )
        }),
        "fetch" => argument_location(&["mode"]).map(|location| {
            warning_with_hint(
                location,
                "`fetch` accepts `mode` but ignores it",
                "set the mode in a `file` task with `delegate_to: localhost` and `become: false`",
            )
        }),
        _ => None,
    }
}

/// Returns true if a missing file may exist at run time: it may be specific to the machine that
/// runs the playbook, or an earlier task may create it.
fn may_exist_at_run_time(name: &str, play_scope: &PlayScope) -> bool {
    let file_name = name.rsplit('/').find(|part| !part.is_empty()).unwrap_or(name);
    name.starts_with(['/', '~'])
        || play_scope.earlier_arguments.iter().any(|text| text.contains(file_name))
}
