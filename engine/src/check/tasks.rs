//! Checks tasks: their modules and arguments, the variables that they define and use, and the files
//! that they include.

use super::files::FileUse;
use super::known_values::loop_variable;
use super::walk::{PlayScope, SearchPath, Walk, folder, folders, missing, with_folders};
use language::diagnostic::Diagnostic;
use language::source::{Place, Source};
use language::yaml::Node;
use playbook::{Item, Task, known_module, library, short_name, unknown_module};
use protocol::arguments::FromValue;
use run::graph::check::{has_template, may_have_defaults, mistakes, refused_unless_omitted};
use std::path::Path;
use std::sync::Arc;

impl Walk<'_> {
    /// Checks a task file, once per play.
    pub(super) fn task_file(&mut self, path: &Path, ground: &SearchPath, stage: &mut PlayScope) {
        if !stage.read.insert(path.to_path_buf()) {
            return;
        }
        let (items, problems) = self.loader.survey_tasks(path);
        problems.into_iter().for_each(|problem| self.error(problem));
        let mut ground = ground.clone();
        ground.dirs.push(folder(path));
        self.items(&items, &ground, stage);
    }

    /// Checks a list of tasks and blocks, recursively.
    pub(super) fn items(&mut self, items: &[Item], ground: &SearchPath, stage: &mut PlayScope) {
        for item in items {
            match item {
                Item::Task(task) => self.task(task, ground, stage),
                Item::Block(block) => {
                    let ground = &ground.within(&block.keywords);
                    self.names.conditional = ground.conditional;
                    self.keywords(&block.keywords);
                    block.notify.iter().for_each(|node| self.notify(node, stage));
                    let tolerates_failure = ground.tolerates_failure || !block.rescue.is_empty();
                    self.items(
                        &block.body,
                        &SearchPath { tolerates_failure, ..ground.clone() },
                        stage,
                    );
                    for items in [&block.rescue, &block.always] {
                        self.items(items, ground, stage);
                    }
                }
            }
        }
    }

    /// Checks one task: its module and arguments, its variables and notifications, and the files
    /// and roles that it refers to.
    fn task(&mut self, task: &Arc<Task>, ground: &SearchPath, stage: &mut PlayScope) {
        let ground = &ground.within(&task.keywords);
        let collections = library::searched_collections(ground.collections.as_ref());
        let task = &library::meant_among(task, &collections);
        self.tasks.insert((task.path.clone(), task.place.line));
        let module = &task.action.module;
        self.adds_hosts |= matches!(short_name(module), "add_host" | "group_by");
        if module.contains("{{") {
            self.names.open = true;
        } else if known_module(module) {
            let defaults = may_have_defaults(
                task,
                self.module_defaults.iter().chain(task.keywords.other("module_defaults")),
            );
            mistakes(task, self.templates, defaults)
                .into_iter()
                .for_each(|mistake| self.error(mistake));
            refused_unless_omitted(task)
                .into_iter()
                .chain(ignored_argument_warning(task))
                .for_each(|problem| self.warning(problem));
        } else {
            // An unknown module may set any variable.
            self.names.open = true;
            if !library::has_among(module, &task.path, &collections) {
                self.warning(unknown_module(module, &task.action.place));
            }
        }
        self.names.conditional = ground.conditional;
        self.keywords(&task.keywords);
        self.changed_meanings.add_task(task);
        self.read(task);
        task.notify.iter().for_each(|node| self.notify(node, stage));
        self.contest(task, ground, stage);
        if task.looped.is_some() {
            self.set_at_run_time.insert(loop_variable(task).to_owned());
        }
        self.lookups(task, ground, stage);
        self.define(task);
        self.check_referenced_files(task, ground, stage);
        self.note_outputs(task, ground, stage);
        let others =
            task.action.args.iter().filter(|(name, _)| name != "src").map(|(_, node)| node);
        stage
            .mentioned
            .extend(others.chain(&task.action.free_form).map(|node| node.raw().to_string()));
    }

    /// Records the variables that a task sets.
    fn define(&mut self, task: &Task) {
        for name in task.registered_names() {
            self.names.define(name);
            self.set_by_run(name);
        }
        if task.reads_own_results {
            self.names.define("_task");
        }
        let control = |key: &str| {
            task.loop_control.as_ref().and_then(|control| control.get(key)).and_then(Node::as_str)
        };
        for name in ["loop_var", "index_var"].into_iter().filter_map(control) {
            self.names.define(name);
        }
        let module = short_name(&task.action.module);
        for name in modules::registry::traits(module).fact_variables {
            self.names.define(name);
        }
        match module {
            "set_fact" | "add_host" => {
                for (name, _) in &task.action.args {
                    self.names.define(name);
                    self.set_by_run(name);
                }
            }
            "set_stats" => {
                argument(task, "data").into_iter().for_each(|data| self.names.define_keys(data))
            }
            "getent" => {
                let database =
                    argument(task, "database").and_then(Node::as_str).unwrap_or_default();
                self.names.define(&format!("getent_{database}"));
            }
            _ => {}
        }
        // The variable names may be templated.
        if module == "set_fact"
            && (!task.action.templates.is_empty()
                || task.action.args.iter().any(|(name, _)| name.contains("{{")))
        {
            (self.names.open, self.has_unknown_effects) = (true, true);
        }
    }

    /// Records the variables that a task uses.
    fn read(&mut self, task: &Task) {
        let templates = self.templates;
        let asserts = short_name(&task.action.module) == "assert";
        for (name, node) in &task.action.args {
            match asserts && name == "that" {
                true => self.condition(node),
                false => self.names.read_node(node, templates),
            }
        }
        let values =
            [&task.action.free_form, &task.loop_control, &task.retries, &task.delay, &task.name];
        values
            .into_iter()
            .flatten()
            .chain(&task.action.templates)
            .for_each(|node| self.names.read_node(node, templates));
        task.projections.iter().for_each(|(_, node)| self.names.read_node(node, templates));
        if let Some(looped) = &task.looped {
            self.names.read_node(&looped.items, templates);
        }
        for node in [&task.until, &task.changed_when, &task.failed_when].into_iter().flatten() {
            self.condition(node);
        }
    }

    /// Records the literal handler names of a `notify` for `check_notified`, and the variables that
    /// its templates use.
    fn notify(&mut self, node: &Node, stage: &mut PlayScope) {
        self.names.read_node(node, self.templates);
        for one in node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec) {
            if let Some(name) = one.as_str().filter(|_| !has_template(&one)) {
                stage.notified.push((name.to_owned(), one.place().clone()));
            }
        }
    }

    /// Checks the files and roles that a task reads.
    fn check_referenced_files(
        &mut self,
        task: &Arc<Task>,
        ground: &SearchPath,
        stage: &mut PlayScope,
    ) {
        match short_name(&task.action.module) {
            "include_tasks" | "import_tasks" | "include" => {
                let file = argument(task, "file").or(task.action.free_form.as_ref());
                let Some(file) = file else { return };
                let used =
                    FileUse { what: "task file", kind: "tasks", written: file, task: Some(task) };
                let known =
                    has_template(file).then(|| self.find_files(&used, ground, stage)).flatten();
                let found = known
                    .filter(|files| !files.is_empty())
                    .unwrap_or_else(|| self.matching(file, "tasks", ground, stage));
                if found.is_empty() && !has_template(file) {
                    return self.error(missing(
                        "task file",
                        file,
                        &folders(ground, stage, "tasks"),
                    ));
                }
                if found.is_empty() {
                    stage.open = true;
                    if !self.resolve(file, Some(task), ground, stage).is_complete {
                        self.warn_not_checked("task file", file);
                    }
                }
                for file in found.iter().filter(|file| file.is_file()) {
                    self.task_file(file, ground, stage);
                }
            }
            "import_role" | "include_role" => self.role_call(task, ground, stage),
            "include_vars" => self.include_vars(task, ground, stage),
            "template" => self.template(task, ground, stage),
            "copy" | "unarchive" | "assemble" | "script" | "patch" => {
                self.source_file(task, ground, stage)
            }
            _ => {}
        }
    }

    /// Checks that a task's source file exists on the controller.
    fn source_file(&mut self, task: &Task, ground: &SearchPath, stage: &PlayScope) {
        let module = short_name(&task.action.module);
        let written = match module {
            "script" => argument(task, "cmd").or(task.action.free_form.as_ref()),
            _ => argument(task, "src"),
        };
        let Some(written) = written else { return };
        // `assemble` reads from the host by default; the other modules do so only with
        // `remote_src`.
        let is_remote = argument(task, "remote_src")
            .map_or(module == "assemble", |node| bool::from_value(&node.raw()).unwrap_or(true));
        if is_remote
            || argument(task, "copy").is_some_and(|node| bool::from_value(&node.raw()) != Ok(true))
        {
            return;
        }
        // The arguments of a script follow its name.
        let file_name = |text: String| {
            if module == "script" {
                host::command::words(&text).ok().and_then(|words| words.into_iter().next())
            } else {
                Some(text)
            }
        };
        let text = with_folders(written.as_str().unwrap_or_default(), ground, stage);
        let Some(name) = file_name(text).filter(|name| !name.is_empty() && !name.contains("://"))
        else {
            return;
        };
        if name.contains("{{") || name.contains("{%") {
            let used = FileUse { what: "file", kind: "files", written, task: Some(task) };
            for name in self
                .resolve(written, Some(task), ground, stage)
                .names
                .into_iter()
                .filter_map(file_name)
            {
                self.find_file(&name, &used, ground, stage);
            }
            return;
        }
        let dirs = folders(ground, stage, "files");
        if !may_exist_at_run_time(&name, stage) && !dirs.iter().any(|dir| dir.join(&name).exists())
        {
            let shown = Node::new(written.place().clone(), language::yaml::Data::Str(name.into()));
            self.error(missing("file", &shown, &dirs));
        }
    }

    /// Checks the files of an `include_vars` task and records the variables that they define. If no
    /// file is found, any variable may be defined.
    fn include_vars(&mut self, task: &Task, ground: &SearchPath, stage: &mut PlayScope) {
        let written = argument(task, "file")
            .or(task.action.free_form.as_ref())
            .or_else(|| argument(task, "dir"));
        let Some(written) = written else { return };
        let what = if argument(task, "dir").is_some() { "directory" } else { "variables file" };
        let known = self.find_files(
            &FileUse { what, kind: "vars", written, task: Some(task) },
            ground,
            stage,
        );
        if let Some(name) = argument(task, "name").and_then(Node::as_str) {
            self.set_by_run(name);
            return self.names.define(name);
        }
        let found = known
            .filter(|files| !files.is_empty())
            .unwrap_or_else(|| self.matching(written, "vars", ground, stage));
        // The file may only be found at run time, or exist only on some systems.
        self.names.open |= found.is_empty();
        self.has_unknown_effects |= found.is_empty() && has_template(written);
        for file in found.into_iter().flat_map(|path| {
            if path.is_dir() { super::walk::files_below(&path) } else { vec![path] }
        }) {
            self.variable_file(&file);
            self.set_at_run_time.extend(self.names_in(&file));
        }
    }

    /// Checks that a task's template file exists and is valid, and records the variables that it
    /// uses.
    fn template(&mut self, task: &Task, ground: &SearchPath, stage: &mut PlayScope) {
        let Some(src) = argument(task, "src") else { return };
        let name = src.as_str().unwrap_or_default();
        if has_template(src) {
            let found = self.find_files(
                &FileUse { what: "template", kind: "templates", written: src, task: Some(task) },
                ground,
                stage,
            );
            return found.iter().flatten().for_each(|path| self.template_file(path, task));
        }
        if name.is_empty() {
            return;
        }
        let dirs = folders(ground, stage, "templates");
        let Some(path) = dirs.iter().map(|dir| dir.join(name)).find(|path| path.is_file()) else {
            if !may_exist_at_run_time(name, stage) {
                self.error(missing("template", src, &dirs));
            }
            return;
        };
        self.template_file(&path, task);
    }

    /// Checks the syntax of a template file, and records the variables that it uses.
    fn template_file(&mut self, path: &Path, task: &Task) {
        let custom = ["variable_start_string", "block_start_string", "comment_start_string"]
            .iter()
            .any(|key| argument(task, key).is_some());
        // Encrypted and binary files are not checked until the task runs.
        let Ok(source) = Source::read(path) else { return };
        if custom || source.text().starts_with("$ANSIBLE_VAULT") {
            return;
        }
        let start = Place { source: source.clone(), line: 1, column: 1, length: 0 };
        match self.templates.names(source.text(), &start, false) {
            Ok(_) => self.names.read_file(source.text(), &start, self.templates),
            Err(error) => self.error(*error),
        }
    }
}

/// Returns a task's unrendered argument.
pub(super) fn argument<'t>(task: &'t Task, name: &str) -> Option<&'t Node> {
    task.action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node)
}

/// Returns a warning for an argument that the action accepts but ignores.
fn ignored_argument_warning(task: &Task) -> Option<Diagnostic> {
    let given = |names: &[&str]| {
        names.iter().find_map(|name| argument(task, name)).map(|node| node.place())
    };
    let warning_with_hint =
        |place: &Place, problem: &str, hint: &str| Diagnostic::input(problem).at(place).hint(hint);
    match short_name(&task.action.module) {
        "raw" => given(&["creates", "removes"]).map(|place| {
            warning_with_hint(
                place,
                "`raw` always runs, whether or not the file exists",
                "`command` and `shell` support `creates` and `removes`",
            )
        }),
        "fetch" => given(&["mode"]).map(|place| {
            warning_with_hint(
                place,
                "`fetch` accepts `mode` but ignores it",
                "set the mode in a `file` task with `delegate_to: localhost` and `become: false`",
            )
        }),
        _ => None,
    }
}

/// Returns true if a missing file may exist at run time: it may be specific to the machine that
/// runs the playbook, or an earlier task may create it.
fn may_exist_at_run_time(name: &str, stage: &PlayScope) -> bool {
    let last = name.rsplit('/').find(|part| !part.is_empty()).unwrap_or(name);
    name.starts_with(['/', '~']) || stage.mentioned.iter().any(|text| text.contains(last))
}
