//! Looks into dynamic includes before they run, without evaluating anything for a host.

use super::{Compiler, find_task_file};
use crate::graph::dependents::awaited_changes;
use crate::graph::{Context, Step};
use crate::vars::PlayInstance;
use language::locks::lock;
use language::yaml::Node;
use playbook::walk::{self, Inclusion, argument};
use playbook::{Item, Loader, Task, short_name};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What has been found in included files and roles.
pub(crate) struct IncludeSearch<'a> {
    loader: &'a Loader,
    /// The task files and role directories that have been searched.
    visited: HashSet<PathBuf>,
    /// The `tags` keywords.
    pub(crate) tags: Vec<Node>,
    pub(crate) tasks: Vec<Arc<Task>>,
    /// The variables from outside whose `changed` decides whether a task runs.
    awaited_changes: HashSet<String>,
    /// The variables that the tasks register themselves.
    registered: HashSet<String>,
    pub(crate) has_roles: bool,
    /// True if a task may do something that no undo log covers.
    pub(super) has_unrecorded_task: bool,
    /// False if an include depends on a variable, or a file could not be read.
    pub(crate) is_complete: bool,
}

/// The `IncludeSearch::awaited_changes` of each include, by its file, line and column.
pub(super) type AwaitedByIncludes = HashMap<(PathBuf, u32, u32), HashSet<String>>;

impl Compiler {
    /// Returns true if a step includes a task that runs only if `variable` is changed.
    pub(crate) fn includes_dependent(
        &self,
        step: &Step,
        play: &PlayInstance,
        variable: &str,
    ) -> bool {
        let Some(task) = step.task().filter(|_| step.is_include()) else { return false };
        let search = || {
            let mut search = IncludeSearch::new(&self.loader);
            search.search_task(task, &step.context, play);
            search.awaited_changes
        };
        let key = (task.path.clone(), task.place.line, task.place.column);
        lock(&self.awaited_by_includes).entry(key).or_insert_with(search).contains(variable)
    }
}

impl<'a> IncludeSearch<'a> {
    pub(crate) fn new(loader: &'a Loader) -> IncludeSearch<'a> {
        IncludeSearch {
            loader,
            visited: HashSet::new(),
            tags: Vec::new(),
            tasks: Vec::new(),
            awaited_changes: HashSet::new(),
            registered: HashSet::new(),
            has_roles: false,
            has_unrecorded_task: false,
            is_complete: true,
        }
    }

    fn search_items(&mut self, items: &[Item], context: &Context, play: &PlayInstance) {
        for item in walk::items(items) {
            match item {
                Item::Task(task) => {
                    self.tags.extend(task.keywords.tags.iter().cloned());
                    self.tasks.push(task.clone());
                    self.has_unrecorded_task |= super::unrecorded_tasks::is_unrecorded(task);
                    self.add_awaited_changes(Some(task), &task.keywords.when);
                    self.registered.extend(task.register.clone());
                    self.search_task(task, context, play);
                }
                Item::Block(block) => {
                    self.has_unrecorded_task |= super::unrecorded_tasks::delegates(&block.keywords);
                    self.tags.extend(block.keywords.tags.iter().cloned());
                    self.add_awaited_changes(None, &block.keywords.when);
                }
            }
        }
    }

    fn add_awaited_changes(&mut self, task: Option<&Task>, when: &[Node]) {
        let variables = awaited_changes(task, when).into_iter();
        self.awaited_changes.extend(variables.filter(|name| !self.registered.contains(name)));
    }

    /// Searches what a task includes or imports, if anything.
    pub(crate) fn search_task(&mut self, task: &Task, context: &Context, play: &PlayInstance) {
        let text = |node: &Node| node.raw_value().to_string();
        match walk::inclusion(task) {
            Some(Inclusion::Tasks(file)) => self.search_task_files(&text(file), context, play),
            Some(Inclusion::Role(name)) => {
                self.has_roles = true;
                let tasks_from = argument(task, "tasks_from").map_or_else(|| "main".into(), text);
                self.search_role(&text(name), &tasks_from, context, play);
            }
            // A template yields all its arguments.
            None if matches!(short_name(&task.action.module), "include_tasks" | "include_role") => {
                self.is_complete = false;
            }
            None => return,
        }
        self.tags.extend(argument(task, "apply").and_then(|apply| apply.get("tags")).cloned());
    }

    /// Searches the task file `name`. For a template such as `setup-{{ os }}.yml`, searches every
    /// file that it might name.
    fn search_task_files(&mut self, name: &str, context: &Context, play: &PlayInstance) {
        let Some((prefix, _)) = name.split_once("{{") else {
            return match find_task_file(name, context, play) {
                Some(path) => self.search_file(&path, context, play),
                None => self.is_complete = false,
            };
        };
        self.is_complete = false;
        let (directory, stem) = prefix.rsplit_once('/').unwrap_or(("", prefix));
        let is_candidate = |path: &PathBuf| {
            let has_stem =
                path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(stem));
            has_stem
                && path
                    .extension()
                    .is_some_and(|extension| extension == "yml" || extension == "yaml")
        };
        let base = context.dirs.last().unwrap_or(&play.dir);
        // A directory that cannot be listed has no candidates.
        let entries = std::fs::read_dir(Path::new(".").join(base).join(directory))
            .into_iter()
            .flatten()
            .flatten();
        entries
            .map(|entry| entry.path())
            .filter(is_candidate)
            .for_each(|path| self.search_file(&path, context, play));
    }

    fn search_file(&mut self, path: &Path, context: &Context, play: &PlayInstance) {
        if !self.visited.insert(std::fs::canonicalize(path).unwrap_or_else(|_| path.to_owned())) {
            return;
        }
        // The run reports the error if it reaches this include.
        match self.loader.preview_tasks(path) {
            Ok(items) => self.search_items(&items, &super::with_search_dir(context, path), play),
            Err(_) => self.is_complete = false,
        }
    }

    fn search_role(
        &mut self,
        name: &str,
        tasks_from: &str,
        context: &Context,
        play: &PlayInstance,
    ) {
        let sibling_roles_dir =
            context.role.as_ref().and_then(|instance| instance.role.path.parent());
        let Ok(role) =
            self.loader.load_role_among(name, &play.dir, sibling_roles_dir, &context.collections())
        else {
            self.is_complete = false;
            return;
        };
        if self.visited.insert(role.path.clone()) {
            for dependency in &role.dependencies {
                self.tags.extend(dependency.keywords.tags.iter().cloned());
                self.search_role(&dependency.name.raw_value().to_string(), "main", context, play);
            }
        }
        match role.find_file("tasks", tasks_from) {
            Ok(Some(path)) => self.search_file(&path, context, play),
            Ok(None) if tasks_from == "main" => {}
            _ => self.search_task_files(
                tasks_from,
                &super::with_search_dir(context, &role.path.join("tasks/main.yml")),
                play,
            ),
        }
    }
}
