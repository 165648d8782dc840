//! Walks playbooks, plays, roles and task files. Each file is read once per play.

use super::before_2_19::TemplatingChanges;
use super::conditions::Conditions;
use super::files::{FileUse, runs_on_controller};
use super::search::{
    data_files_below, missing_file_error, parent_directory, search_directories,
    substitute_known_directories,
};
use super::variables::VariableUsage;
use super::{Finding, Severity, is_role};
use language::diagnostic::Diagnostic;
use language::offline;
use language::source::SourceLocation;
use language::template::Templates;
use language::yaml::Node;
use playbook::walk::{self, Inclusion};
use playbook::{
    Item, Keywords, Loader, Play, PlayItem, Role, Task, Vars, playbook_file, short_name,
};
use run::graph::check::{has_template, variable_syntax_error};
use run::rules::ineffective::{mistake_in, variable_warnings};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The state and findings accumulated by the walk.
pub(super) struct Checker<'a> {
    pub(super) loader: &'a Loader,
    pub(super) templates: &'a Templates,
    pub(super) findings: Vec<Finding>,
    pub(super) variable_usage: VariableUsage,
    /// Conditions, and the types of variables.
    pub(super) conditions: Conditions,
    /// Tasks by file and line.
    pub(super) tasks: HashSet<(PathBuf, u32)>,
    /// The `module_defaults` seen so far in the current play.
    pub(super) module_defaults: Vec<Node>,
    /// The host patterns of the plays that are not optional.
    pub(super) host_patterns: Vec<Node>,
    /// The host patterns of each optional import, and the numbers of its uses of variables.
    pub(super) optional_imports: Vec<(Vec<Node>, std::ops::Range<usize>)>,
    /// True if a task may add hosts or groups to the inventory.
    pub(super) adds_hosts: bool,
    pub(super) templating_changes: TemplatingChanges,
    /// Variables set by `-e`, prompts or earlier tasks, whose value no static definition
    /// determines.
    pub(super) set_at_run_time: HashSet<String>,
    /// The paths and commands of earlier tasks that run on the controller.
    pub(super) controller_outputs: Vec<String>,
    /// True if an earlier task may create any controller file, or set any variable.
    pub(super) has_unknown_effects: bool,
    /// True if a role is not installed. It may have any plugin.
    pub(super) has_missing_role: bool,
    visited_playbooks: HashSet<PathBuf>,
}

/// The scope in which handlers and files are resolved: a play with its roles, or a standalone role.
#[derive(Default)]
pub(super) struct PlayScope {
    /// The playbook's directory.
    pub(super) dir: PathBuf,
    /// Handler names and `listen` topics.
    pub(super) handlers: HashSet<String>,
    /// The notified names and their locations.
    pub(super) notified: Vec<(String, SourceLocation)>,
    /// True if some handler names are only known at run time.
    pub(super) has_dynamic_handlers: bool,
    /// True for a role that is checked without a play that uses it.
    pub(super) is_standalone_role: bool,
    /// Files whose handler names have been collected.
    pub(super) handler_files_read: HashSet<PathBuf>,
    /// The task files and roles that have already been read.
    pub(super) visited: HashSet<PathBuf>,
    /// The arguments of earlier tasks, any of which may create a file that a later task reads.
    pub(super) earlier_arguments: Vec<String>,
    /// The play's `vars` and `vars_files`, without those that a role overrides.
    pub(super) variables: HashMap<String, Node>,
    /// Files whose entire content is written by an earlier task.
    pub(super) written_files: Vec<super::conflicts::WrittenFile>,
}

/// What a task inherits from its enclosing files, roles and blocks: search directories, variables
/// and conditions.
#[derive(Clone, Default)]
pub(super) struct TaskScope {
    /// The directories of the enclosing task files, innermost last.
    pub(super) dirs: Vec<PathBuf>,
    /// The role that is being read.
    pub(super) role: Option<Arc<Role>>,
    /// True if the tasks here depend on a condition.
    pub(super) conditional: bool,
    /// The innermost `collections` keyword.
    pub(super) collections: Option<Node>,
    /// The directories of the enclosing roles, innermost last.
    pub(super) outer_roles: Vec<PathBuf>,
    /// The variables of the enclosing roles, blocks and tasks.
    pub(super) variables: Vec<Arc<Vars>>,
    /// The conditions of the enclosing roles, blocks and tasks.
    pub(super) conditions: Vec<Node>,
    /// True under `ignore_errors`, or in a block with a `rescue`.
    pub(super) tolerates_failure: bool,
    /// True if tasks here may run on the controller.
    pub(super) is_on_controller: bool,
}

impl TaskScope {
    /// Returns the scope inside a block or task, with its `when`, `vars` and other keywords
    /// applied.
    pub(super) fn with_keywords(&self, keywords: &Keywords) -> TaskScope {
        let collections = keywords.get("collections").or(self.collections.as_ref()).cloned();
        let mut inner = TaskScope {
            conditional: self.conditional || !keywords.when.is_empty(),
            collections,
            ..self.clone()
        };
        inner.conditions.extend(keywords.when.iter().cloned());
        inner.tolerates_failure |=
            keywords.get("ignore_errors").is_some_and(|node| node.raw_value().truthy());
        inner.is_on_controller |= runs_on_controller(keywords, None);
        inner.with_variables(&keywords.vars)
    }

    pub(super) fn with_variables(mut self, vars: &Vars) -> TaskScope {
        self.variables.extend((!vars.is_empty()).then(|| Arc::new(vars.clone())));
        self
    }
}

impl<'a> Checker<'a> {
    pub(super) fn new(loader: &'a Loader, templates: &'a Templates) -> Checker<'a> {
        let (findings, variable_usage, tasks, visited_playbooks) =
            (Vec::new(), VariableUsage::default(), HashSet::new(), HashSet::new());
        Checker {
            loader,
            templates,
            findings,
            variable_usage,
            conditions: Conditions::default(),
            tasks,
            module_defaults: Vec::new(),
            host_patterns: Vec::new(),
            optional_imports: Vec::new(),
            adds_hosts: false,
            templating_changes: TemplatingChanges::default(),
            set_at_run_time: HashSet::new(),
            controller_outputs: Vec::new(),
            has_unknown_effects: false,
            has_missing_role: false,
            visited_playbooks,
        }
    }

    pub(super) fn error(&mut self, diagnostic: Diagnostic) {
        self.findings.push(Finding { weight: Severity::Error, diagnostic });
    }

    pub(super) fn warning(&mut self, diagnostic: Diagnostic) {
        self.findings.push(Finding { weight: Severity::Warning, diagnostic });
    }

    /// Records that a variable's value is only known at run time.
    pub(super) fn mark_set_at_run_time(&mut self, name: &str) {
        self.conditions.mark_type_unknown(name);
        self.set_at_run_time.insert(name.to_owned());
    }

    /// Returns the variable names that a file defines. Errors are ignored here and reported when
    /// the file is checked.
    pub(super) fn variable_names_in(&self, file: &Path) -> Vec<String> {
        self.loader.load_variables(file).into_iter().flatten().map(|(name, _)| name).collect()
    }

    /// Warns that a role or file with a templated name was not checked, so that the user does not
    /// assume it passed.
    pub(super) fn warn_not_checked(&mut self, noun: &str, name: &Node) {
        let text = format!(
            "the {noun} `{}` was not checked: its name is only known at run time",
            name.as_str().unwrap_or_default()
        );
        self.warning(Diagnostic::input(text).at(name.place()));
    }

    /// Checks a playbook, task file or role directory.
    pub(super) fn check_path(&mut self, path: &Path) {
        if is_role(path) {
            return self.check_standalone_role(path);
        }
        if path.is_dir() {
            let site_playbook = ["site.yml", "site.yaml"]
                .map(|name| path.join(name))
                .into_iter()
                .find(|file| file.is_file());
            match site_playbook {
                Some(site) => self.check_playbook(&site),
                None => self.error(
                    Diagnostic::input(format!(
                        "`{}` is a directory, but is not a role and has no `site.yml`",
                        path.display()
                    ))
                    .hint("pass playbooks, task files or role directories"),
                ),
            }
            return;
        }
        match self.loader.document(path) {
            Err(error) => self.error(*error),
            Ok(document) if document.as_ref().is_some_and(is_task_list) => {
                // The including playbook is unknown, and so is the location of its files.
                self.has_unknown_effects = true;
                let mut play_scope = PlayScope {
                    dir: parent_directory(path),
                    has_dynamic_handlers: true,
                    ..PlayScope::default()
                };
                let task_scope =
                    TaskScope { dirs: vec![parent_directory(path)], ..TaskScope::default() };
                self.check_task_file(path, &task_scope, &mut play_scope);
            }
            Ok(_) => self.check_playbook(path),
        }
    }

    /// Checks a playbook once, along with its imported playbooks and the adjacent `group_vars` and
    /// `host_vars`.
    fn check_playbook(&mut self, path: &Path) {
        if !self.visited_playbooks.insert(path.to_path_buf()) {
            return;
        }
        self.read_adjacent_variables(&parent_directory(path));
        let (plays, problems) = self.loader.parse_playbook_lenient(path);
        problems.into_iter().for_each(|problem| self.error(problem));
        for item in plays {
            match item {
                PlayItem::Play(play) => self.check_play(&play, &parent_directory(path)),
                PlayItem::Import(import) => {
                    self.check_variables(&import.keywords.vars);
                    let raw_name = import.file.as_str().unwrap_or_default();
                    let play_scope =
                        PlayScope { dir: parent_directory(path), ..PlayScope::default() };
                    let task_scope = TaskScope::default().with_variables(&import.keywords.vars);
                    let mut file = substitute_known_directories(raw_name, &task_scope, &play_scope);
                    if file.contains("{{") {
                        file = self
                            .resolve_names(&import.file, None, &task_scope, &play_scope)
                            .names
                            .pop()
                            .unwrap_or(file);
                    }
                    // The import's variables take precedence over those of the imported plays.
                    self.set_at_run_time
                        .extend(import.keywords.vars.iter().map(|(name, _)| name.clone()));
                    if file.contains("{{") {
                        self.warn_not_checked("playbook", &import.file);
                        continue;
                    }
                    let name = file;
                    let file =
                        offline::locate_project_file(playbook_file(&name, &parent_directory(path)));
                    if let Some(cause) = playbook::substitute::playbook_cause(&name, &file) {
                        cause.record();
                        continue;
                    }
                    let earlier_patterns = self.host_patterns.len();
                    match file.is_file() {
                        true if import.keywords.is_optional() => {
                            let first_use = self.variable_usage.use_count();
                            self.check_playbook(&file);
                            let patterns = self.host_patterns.split_off(earlier_patterns);
                            let uses = first_use..self.variable_usage.use_count();
                            self.optional_imports.push((patterns, uses));
                        }
                        true => self.check_playbook(&file),
                        false => self.error(missing_file_error(
                            "playbook",
                            &import.file,
                            std::slice::from_ref(&file),
                        )),
                    }
                }
            }
        }
    }

    /// Reads the `group_vars` and `host_vars` next to a playbook.
    fn read_adjacent_variables(&mut self, dir: &Path) {
        for file in
            ["group_vars", "host_vars"].iter().flat_map(|kind| data_files_below(&dir.join(kind)))
        {
            self.read_variable_file(&file);
            let vars = self.loader.load_variables(&file);
            for (name, node) in vars.iter().flatten() {
                let var = inventory::Var::Source(node.clone());
                mistake_in(name, &var).into_iter().for_each(|error| self.error_once(error));
                self.warn_once(variable_warnings(name, &var));
            }
        }
    }

    /// Adds an error unless it was found already, as in variables that the inventory shares with a playbook.
    fn error_once(&mut self, error: Diagnostic) {
        if self.findings.iter().all(|found| found.diagnostic.summary != error.summary) {
            self.error(error);
        }
    }

    /// Adds the warnings that have not been found yet.
    pub(super) fn warn_once(&mut self, warnings: Vec<Diagnostic>) {
        for warning in warnings {
            if self.findings.iter().all(|found| found.diagnostic.summary != warning.summary) {
                self.warning(warning);
            }
        }
    }

    /// Reads a variables file.
    pub(super) fn read_variable_file(&mut self, path: &Path) {
        match self.loader.load_variables(path) {
            Ok(vars) => self.check_variables(&vars),
            Err(_) if is_encrypted(path) => self.variable_usage.has_dynamic_names = true,
            Err(error) => self.error(*error),
        }
    }

    /// Checks a play's keywords, variables, roles, tasks and handlers.
    fn check_play(&mut self, play: &Play, dir: &Path) {
        let mut play_scope = PlayScope { dir: dir.to_path_buf(), ..PlayScope::default() };
        let collections = play.keywords.get("collections").cloned();
        let task_scope = TaskScope {
            dirs: vec![dir.to_path_buf()],
            collections,
            tolerates_failure: play
                .keywords
                .get("ignore_errors")
                .is_some_and(|node| node.raw_value().truthy()),
            is_on_controller: runs_on_controller(&play.keywords, Some(&play.hosts)),
            ..TaskScope::default()
        };
        play_scope.variables.extend(play.keywords.vars.iter().cloned());
        self.module_defaults.clear();
        self.host_patterns.extend((!play.keywords.is_optional()).then(|| play.hosts.clone()));
        self.check_keywords(&play.keywords);
        for prompt in
            play.vars_prompt.iter().filter_map(|prompt| prompt.get("name").and_then(Node::as_str))
        {
            self.variable_usage.define(prompt);
            play_scope.variables.remove(prompt);
        }
        for node in &play.vars_files {
            self.check_vars_files_entry(node, &task_scope, &mut play_scope);
        }
        for node in
            [&play.serial, &play.strategy, &play.order, &play.gather_facts].into_iter().flatten()
        {
            self.variable_usage.scan_node(node, self.templates);
        }
        self.check_items(&play.pre_tasks, &task_scope, &mut play_scope);
        for role_use in &play.roles {
            self.check_role_use(role_use, &task_scope, &mut play_scope);
        }
        for items in [&play.tasks, &play.post_tasks] {
            self.check_items(items, &task_scope, &mut play_scope);
        }
        self.check_handlers(&play.handlers, &task_scope, &mut play_scope);
        self.check_notified(play_scope);
    }

    /// Checks handlers, and collects their names.
    pub(super) fn check_handlers(
        &mut self,
        items: &[Item],
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        self.collect_handler_names(items, task_scope, play_scope);
        self.check_items(items, task_scope, play_scope);
    }

    /// Collects the names and `listen` topics of handlers into `play_scope`, and sets `has_dynamic_handlers` if
    /// some are known only at run time.
    fn collect_handler_names(
        &mut self,
        items: &[Item],
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        for task in walk::tasks(items) {
            play_scope.has_dynamic_handlers |= playbook::substitute::content_of(task).is_some();
            let topics = task.listen.iter().flat_map(|node| {
                node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec)
            });
            for name in task.name.iter().cloned().chain(topics) {
                play_scope.has_dynamic_handlers |= has_template(&name);
                let Some(name) = name.as_str() else { continue };
                // `ROLE : NAME` refers to a handler of that role, by its full or its short name.
                let roles = task_scope
                    .role
                    .iter()
                    .flat_map(|role| [role.name.as_str(), playbook::short_name(&role.name)]);
                play_scope
                    .handlers
                    .extend(roles.map(|role| format!("{role} : {name}")).chain([name.to_owned()]));
            }
            match short_name(&task.action.module) {
                "import_tasks" => self.collect_imported_handler_names(task, task_scope, play_scope),
                // An include may add handlers whose names are only known at run time.
                module => play_scope.has_dynamic_handlers |= module.starts_with("include"),
            }
        }
    }

    /// Collects the names of the handlers in the file that an `import_tasks` handler imports.
    fn collect_imported_handler_names(
        &mut self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let Some(Inclusion::Tasks(file)) = walk::inclusion(task) else { return };
        let names = self.resolve_names(file, Some(task), task_scope, play_scope).names;
        let resolved = names.first().map(|name| {
            Node::new(file.place().clone(), language::yaml::Data::Str(name.as_str().into()))
        });
        let paths = self.candidate_files(
            resolved.as_ref().unwrap_or(file),
            "handlers",
            task_scope,
            play_scope,
        );
        play_scope.has_dynamic_handlers |= paths.is_empty();
        for path in paths {
            let (items, _) = self.loader.parse_tasks_lenient(&path);
            let mut task_scope = task_scope.clone();
            task_scope.dirs.push(parent_directory(&path));
            if play_scope.handler_files_read.insert(path) {
                self.collect_handler_names(&items, &task_scope, play_scope);
            }
        }
    }

    /// Checks that every notified name matches a handler.
    pub(super) fn check_notified(&mut self, play_scope: PlayScope) {
        if play_scope.has_dynamic_handlers {
            return;
        }
        for (name, location) in &play_scope.notified {
            if !play_scope.handlers.contains(name) {
                let problem =
                    Diagnostic::input(format!("no handler is named `{name}` or listens to it"))
                        .at(location);
                let problem =
                    problem.suggest_similar(name, play_scope.handlers.iter().map(String::as_str));
                match play_scope.is_standalone_role {
                    true => self.warning(
                        problem.note("unless the play or another role in it defines the handler"),
                    ),
                    false => self.error(problem),
                }
            }
        }
    }

    /// Records variable definitions and checks their templates.
    pub(super) fn check_variables(&mut self, vars: &Vars) {
        vars.iter().for_each(|(name, _)| self.variable_usage.define(name));
        self.conditions.record_types(vars);
        self.templating_changes.add_variables(vars);
        if let Some(problem) = variable_syntax_error(vars, self.templates) {
            self.error(problem);
        }
    }

    /// Checks a condition, or a list of them.
    pub(super) fn check_condition(&mut self, node: &Node) {
        self.variable_usage.scan_condition(node, self.templates);
        match node.as_list() {
            Some(items) => items.iter().for_each(|item| self.conditions.add(item)),
            None => self.conditions.add(node),
        }
    }

    /// Checks the keywords that plays, roles, blocks and tasks share.
    pub(super) fn check_keywords(&mut self, keywords: &Keywords) {
        self.check_variables(&keywords.vars);
        self.variable_usage.scan_variables(&keywords.vars, self.templates);
        keywords.when.iter().for_each(|node| self.check_condition(node));
        self.module_defaults.extend(keywords.get("module_defaults").cloned());
        keywords
            .others
            .iter()
            .for_each(|(_, node)| self.variable_usage.scan_node(node, self.templates));
    }

    /// Checks one `vars_files` entry: a file, or a list of alternatives of which the first existing
    /// one is read.
    fn check_vars_files_entry(
        &mut self,
        node: &Node,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let choices = node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec);
        let mut found = false;
        for choice in &choices {
            self.variable_usage.scan_node(choice, self.templates);
            let file_use = FileUse {
                noun: "variables file",
                search_subdir: "vars",
                name_node: choice,
                task: None,
            };
            let resolved_files = if choices.len() == 1 && has_template(choice) {
                self.find_files(&file_use, task_scope, play_scope)
            } else {
                None
            };
            let is_certain =
                choices.len() == 1 && (resolved_files.is_some() || !has_template(choice));
            let files = resolved_files
                .filter(|files| !files.is_empty())
                .unwrap_or_else(|| self.candidate_files(choice, "vars", task_scope, play_scope));
            found |= !files.is_empty() || has_template(choice);
            self.has_unknown_effects |= files.is_empty() && !is_certain;
            for file in files.iter().filter(|file| file.is_file()) {
                self.read_variable_file(file);
                // An encrypted file may override anything.
                let vars =
                    self.loader.load_variables(file).inspect_err(|_| play_scope.variables.clear());
                for (name, node) in vars.into_iter().flatten() {
                    if offline::marker_identity(&name, &node).is_some() {
                        play_scope.variables.clear();
                    }
                    if is_certain {
                        play_scope.variables.insert(name, node)
                    } else {
                        play_scope.variables.remove(&name)
                    };
                }
            }
        }
        if let Some(first) = choices.first().filter(|_| !found) {
            self.missing_file(
                "variables file",
                first,
                &search_directories(task_scope, play_scope, "vars"),
            );
        }
    }
}

/// Returns true if a document is a list of tasks rather than plays.
fn is_task_list(document: &Node) -> bool {
    document
        .as_list()
        .is_some_and(|items| !items.is_empty() && !items.iter().any(walk::is_playbook_entry))
}

/// Returns true if a file is vault-encrypted. Without the password, the variables that it defines
/// are unknown.
fn is_encrypted(path: &Path) -> bool {
    std::fs::read(path).is_ok_and(|bytes| bytes.starts_with(b"$ANSIBLE_VAULT"))
}
