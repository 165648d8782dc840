//! Checks the files of roles, and validates role calls against argument specs.

use super::known_values::ResolvedNames;
use super::search::{data_files_below, parent_directory, substitute_known_directories};
use super::walk::{Checker, PlayScope, TaskScope};
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use language::yaml::{Data, Node};
use playbook::walk::argument;
use playbook::{Role, RoleUse, Task, library};
use run::graph::check::has_template;
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

/// The task and handler entry points for one use of a role.
struct RoleEntryPoints<'n> {
    tasks: &'n str,
    handlers: &'n str,
}

impl Checker<'_> {
    /// Checks a standalone role directory as if a play used it.
    pub(super) fn check_standalone_role(&mut self, path: &Path) {
        let absolute_path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
        let parent = parent_directory(&absolute_path);
        // Playbooks are usually next to the `roles` directory.
        let dir =
            if parent.ends_with("roles") { parent_directory(&parent) } else { parent.clone() };
        language::plugins::add_base_dir(&dir);
        let mut play_scope = PlayScope { dir, is_standalone_role: true, ..PlayScope::default() };
        match self.loader.load_role(&absolute_path.to_string_lossy(), &parent, None) {
            Ok(role) => {
                let task_files: Vec<_> = data_files_below(&role.path.join("tasks"))
                    .into_iter()
                    .filter(|file| self.may_contain_tasks(file))
                    .collect();
                self.check_role(
                    &role,
                    &RoleEntryPoints { tasks: "main", handlers: "main" },
                    &TaskScope::default(),
                    &mut play_scope,
                );
                let mut task_scope = TaskScope {
                    role: Some(role.clone()),
                    collections: role.collections.clone(),
                    ..TaskScope::default()
                };
                // Other files may be used with `tasks_from`.
                for file in task_files {
                    task_scope.dirs = vec![parent_directory(&file)];
                    self.check_task_file(&file, &task_scope, &mut play_scope);
                }
            }
            Err(error) => self.error(*error),
        }
        self.check_notified(play_scope);
    }

    /// Returns true if a file may contain tasks. Unreadable files are included so that loading them
    /// reports the error.
    fn may_contain_tasks(&self, file: &Path) -> bool {
        self.loader
            .document(file)
            .map_or(true, |document| document.is_some_and(|document| document.as_list().is_some()))
    }

    /// Checks a role that a play lists or another role depends on, with its keywords and arguments.
    pub(super) fn check_role_use(
        &mut self,
        role_use: &RoleUse,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let task_scope =
            &task_scope.with_keywords(&role_use.keywords).with_variables(&role_use.params);
        self.variable_usage.conditional = task_scope.conditional;
        self.check_keywords(&role_use.keywords);
        self.check_variables(&role_use.params);
        self.variable_usage.scan_variables(&role_use.params, self.templates);
        let Some(role) = self.load_roles(&role_use.name, None, task_scope, play_scope).pop() else {
            return;
        };
        self.check_role(
            &role,
            &RoleEntryPoints { tasks: "main", handlers: "main" },
            task_scope,
            play_scope,
        );
        let passed_vars: Vec<&(String, Node)> =
            role_use.keywords.vars.iter().chain(&role_use.params).collect();
        self.check_argument_specs(&role, "main", &passed_vars, role_use.name.place());
    }

    /// Checks the role of an `import_role` or `include_role` task, and its variables against the
    /// role's argument specs.
    pub(super) fn check_role_call(
        &mut self,
        name: &Node,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        for role in self.load_roles(name, Some(task), task_scope, play_scope) {
            self.check_called_role(&role, name, task, task_scope, play_scope);
        }
    }

    /// Checks one role that `task` imports or includes, honouring `tasks_from` and similar
    /// arguments.
    fn check_called_role(
        &mut self,
        role: &Arc<Role>,
        name: &Node,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let argument = |name: &str| argument(task, name);
        let entry_point = |name: &str| {
            argument(name).map_or_else(
                || Some("main".into()),
                |node| self.resolve_names(node, None, task_scope, play_scope).names.pop(),
            )
        };
        let (Some(tasks), Some(handlers)) =
            (entry_point("tasks_from"), entry_point("handlers_from"))
        else {
            play_scope.has_dynamic_handlers = true;
            return;
        };
        let (tasks, handlers) = (strip_extension(&tasks), strip_extension(&handlers));
        // These replace the role's `vars/main`.
        self.set_at_run_time.extend(
            role.vars
                .iter()
                .filter(|_| argument("vars_from").is_some())
                .map(|(name, _)| name.clone()),
        );
        self.check_role(role, &RoleEntryPoints { tasks, handlers }, task_scope, play_scope);
        for kind in ["vars", "defaults"] {
            let from = argument(&format!("{kind}_from"))
                .and_then(Node::as_str)
                .filter(|text| !text.contains("{{"));
            match from.map(|from| role.variables(kind, from)) {
                Some(Ok(vars)) => self.check_variables(&vars),
                Some(Err(error)) => self.error(error.at(&task.place)),
                None => {}
            }
        }
        let passed_vars: Vec<&(String, Node)> = task.keywords.vars.iter().collect();
        self.check_argument_specs(role, tasks, &passed_vars, name.place());
    }

    /// Loads the named role, or one role per item of the task's loop. Reports each role that is
    /// unknown or fails to load.
    fn load_roles(
        &mut self,
        name: &Node,
        task: Option<&Task>,
        task_scope: &TaskScope,
        play_scope: &mut PlayScope,
    ) -> Vec<Arc<Role>> {
        let text =
            substitute_known_directories(name.as_str().unwrap_or_default(), task_scope, play_scope);
        let is_template = text.contains("{{");
        let resolved = if is_template {
            self.resolve_names(name, task, task_scope, play_scope)
        } else {
            ResolvedNames { names: vec![text], is_complete: true }
        };
        if !resolved.is_complete {
            self.warn_not_checked("role", name);
        }
        let parent_roles_dir = task_scope.role.as_ref().map(|role| parent_directory(&role.path));
        let collections = library::searched_collections(task_scope.collections.as_ref());
        let mut roles = Vec::new();
        for text in &resolved.names {
            match self.loader.load_role_among(
                text,
                &play_scope.dir,
                parent_roles_dir.as_deref(),
                &collections,
            ) {
                Ok(role) => roles.push(role),
                Err(error) if self.loader.is_dependency(text, &play_scope.dir, &collections) => {
                    self.has_missing_role = true;
                    self.warn_once(vec![error.at(name.place())]);
                }
                Err(error) if is_template => {
                    self.report_missing(error.at(name.place()), name, task, task_scope, play_scope)
                }
                Err(error) => self.error(error.at(name.place())),
            }
        }
        if !resolved.is_complete || roles.len() < resolved.names.len() {
            // The roles that were not loaded may define any variable or handler.
            (play_scope.has_dynamic_handlers, self.variable_usage.has_dynamic_names) = (true, true);
        }
        roles
    }

    /// Checks a role's variables and dependencies once per play, and the handler and task files
    /// named by `entry`.
    fn check_role(
        &mut self,
        role: &Arc<Role>,
        entry: &RoleEntryPoints<'_>,
        outer: &TaskScope,
        play_scope: &mut PlayScope,
    ) {
        let is_first_use = play_scope.visited.insert(role.path.clone());
        let mut task_scope = TaskScope {
            dirs: vec![role.path.join("tasks")],
            role: Some(role.clone()),
            collections: role.collections.clone(),
            ..outer.clone().with_variables(&role.vars)
        };
        task_scope.outer_roles.extend(outer.role.iter().map(|role| role.path.clone()));
        // A role's variables may be visible in the rest of the play.
        play_scope.variables.retain(|name, _| role.vars.get(name).is_none());
        if is_first_use {
            self.check_variables(&role.defaults);
            self.check_variables(&role.vars);
            // Files for other platforms define variables too.
            for file in data_files_below(&role.path.join("vars")) {
                self.read_variable_file(&file);
                if !file
                    .strip_prefix(role.path.join("vars"))
                    .is_ok_and(|inner| inner.with_extension("").starts_with("main"))
                {
                    self.set_at_run_time.extend(self.variable_names_in(&file));
                }
            }
            self.declare_arguments(role);
            for role_use in &role.dependencies {
                self.check_role_use(role_use, &task_scope, play_scope);
            }
        }
        match role.find_file("handlers", entry.handlers) {
            Ok(Some(file)) if play_scope.visited.insert(file.clone()) => {
                let (items, problems) = self.loader.parse_tasks_lenient(&file);
                problems.into_iter().for_each(|problem| self.error(problem));
                self.check_handlers(
                    &items,
                    &TaskScope { dirs: vec![parent_directory(&file)], ..task_scope.clone() },
                    play_scope,
                );
            }
            Ok(_) => {}
            Err(error) => self.error(*error),
        }
        match role.find_file("tasks", entry.tasks) {
            Ok(Some(file)) => self.check_task_file(&file, &task_scope, play_scope),
            Ok(None) => {}
            Err(error) => self.error(*error),
        }
    }

    /// Declares the options in a role's argument specs as caller-supplied variables, so that they
    /// are not reported as undefined.
    fn declare_arguments(&mut self, role: &Role) {
        for (_, spec) in role.argument_specs.iter().filter_map(Node::as_map).flatten() {
            if let Some(options) = spec.get("options") {
                let names =
                    options.as_map().into_iter().flatten().filter_map(|(name, _)| name.as_str());
                names.for_each(|name| self.variable_usage.declare_role_argument(name));
            }
        }
    }

    /// Validates a role's arguments against its argument specs. Templated values are skipped.
    fn check_argument_specs(
        &mut self,
        role: &Role,
        entry: &str,
        passed_vars: &[&(String, Node)],
        location: &SourceLocation,
    ) {
        let Some(options) = role
            .argument_specs
            .as_ref()
            .and_then(|specs| specs.get(entry))
            .and_then(|spec| spec.get("options"))
        else {
            return;
        };
        for (key, option) in options.as_map().into_iter().flatten() {
            let Some(name) = key.as_str() else { continue };
            if let Some((_, value)) =
                passed_vars.iter().find(|(passed_name, _)| passed_name == name)
            {
                if let Err(error) = validate_option(name, value, option) {
                    let error = error.at(value.place());
                    self.error(
                        error.note(format!(
                            "role `{}` requires it in its argument specs",
                            role.name
                        )),
                    );
                }
            } else if is_required(option)
                && role.defaults.get(name).is_none()
                && role.vars.get(name).is_none()
            {
                self.variable_usage.require(name, role, location);
            }
        }
    }
}

/// Returns true if an option is required and has no default.
fn is_required(option: &Node) -> bool {
    let required =
        option.get("required").is_some_and(|node| matches!(node.data(), Data::Bool(true)));
    required && option.get("default").is_none()
}

/// Validates a value against an option's type and choices.
fn validate_option(name: &str, value: &Node, option: &Node) -> Result<()> {
    let reject = |summary: String| Err(Box::new(Diagnostic::input(summary)));
    if has_template(value) || matches!(value.data(), Data::Unsafe(_) | Data::Vault(_)) {
        return Ok(());
    }
    let kind = option.get("type").and_then(Node::as_str).unwrap_or("str");
    let text = value.as_str();
    let matches_type = match (kind, value.data()) {
        ("dict", Data::Map(_))
        | ("list", Data::List(_) | Data::Str(_) | Data::Int(_) | Data::Float(_))
        | ("bool", Data::Bool(_)) => true,
        ("dict", Data::Str(text)) => text.contains('=') || text.trim_start().starts_with('{'),
        ("dict", _) | ("list", _) => false,
        ("int", Data::Int(_)) | ("float", Data::Int(_) | Data::Float(_)) => true,
        ("int", _) => text.is_some_and(|text| text.trim().parse::<i64>().is_ok()),
        ("float", _) => text.is_some_and(|text| text.trim().parse::<f64>().is_ok()),
        ("bool", Data::Int(number)) => matches!(number, 0 | 1),
        ("bool", Data::Str(text)) => {
            matches!(
                text.to_lowercase().as_str(),
                "yes" | "no" | "true" | "false" | "on" | "off" | "1" | "0" | "y" | "n" | "t" | "f"
            )
        }
        ("bool", _) => false,
        ("path", Data::Map(_) | Data::List(_)) => false,
        _ => true,
    };
    if !matches_type {
        return reject(format!("`{name}` must be of type {kind}, not {}", value.type_name()));
    }
    let choices = option.get("choices").and_then(Node::as_list).unwrap_or_default();
    let values = value.as_list().map_or_else(|| vec![value.clone()], <[Node]>::to_vec);
    let allowed: HashSet<String> =
        choices.iter().map(|choice| choice.raw_value().to_string()).collect();
    match values
        .iter()
        .map(|value| value.raw_value().to_string())
        .find(|value| !allowed.is_empty() && !allowed.contains(value))
    {
        Some(invalid) => {
            let choice_names: Vec<String> =
                choices.iter().map(|choice| choice.raw_value().to_string()).collect();
            reject(format!("`{name}` must be one of {}, not `{invalid}`", choice_names.join(", ")))
        }
        None => Ok(()),
    }
}

/// Strips the YAML or JSON extension from a file name.
fn strip_extension(name: &str) -> &str {
    [".yml", ".yaml", ".json"]
        .iter()
        .find_map(|extension| name.strip_suffix(extension))
        .unwrap_or(name)
}
