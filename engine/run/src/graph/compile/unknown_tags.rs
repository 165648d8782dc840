//! Finds tags in `--tags` and `--skip-tags` that no task has. A typo in `--skip-tags` runs the
//! tasks that it was meant to skip.

use super::{Compiler, find_task_file};
use crate::graph::Context;
use crate::vars::PlayInstance;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::yaml::Node;
use playbook::{Item, Loader, Task, short_name};
use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};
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
    pub(crate) fn unknown_tag_warnings(&self) -> Vec<Diagnostic> {
        let Some(TagSurvey { tags, includes }) = lock(&self.tag_survey).take() else {
            return Vec::new();
        };
        let mut search = IncludeSearch {
            loader: &self.loader,
            tags,
            visited: HashSet::new(),
            is_complete: true,
        };
        if self.selection.explicit_tags().any(|(_, tag)| !search.tags.contains(tag)) {
            includes
                .iter()
                .for_each(|(task, context, play)| search.search_task(task, context, play));
        }
        let unknown = self.selection.explicit_tags().filter(|(_, tag)| !search.tags.contains(*tag));
        unknown.map(|(option, tag)| search.warning(option, tag)).collect()
    }
}

/// Collects the tags in included files and roles, without evaluating anything for a host.
struct IncludeSearch<'a> {
    loader: &'a Loader,
    tags: BTreeSet<String>,
    /// The task files and role directories that have been searched.
    visited: HashSet<PathBuf>,
    /// False if a tag or an include depends on a variable, or a file could not be read.
    is_complete: bool,
}

impl IncludeSearch<'_> {
    fn warning(&self, option: &str, tag: &str) -> Diagnostic {
        let mut warning =
            Diagnostic::input(format!("no task has the tag `{tag}`, which `{option}` names"));
        if !self.is_complete {
            warning = warning
                .note("some includes are only resolved during the run and were not searched");
        }
        warning.suggest_similar(tag, self.tags.iter().map(String::as_str))
    }

    fn add_tags(&mut self, node: &Node) {
        match (node.as_list(), node.raw_value().to_string()) {
            (Some(list), _) => list.iter().for_each(|tag| self.add_tags(tag)),
            (None, text) if text.contains("{{") => self.is_complete = false,
            (None, text) => self.tags.extend(text.split(',').map(|tag| tag.trim().to_owned())),
        }
    }

    fn search_items(&mut self, items: &[Item], context: &Context, play: &PlayInstance) {
        for item in items {
            match item {
                Item::Task(task) => {
                    task.keywords.tags.iter().for_each(|tags| self.add_tags(tags));
                    self.search_task(task, context, play);
                }
                Item::Block(block) => {
                    block.keywords.tags.iter().for_each(|tags| self.add_tags(tags));
                    [&block.body, &block.rescue, &block.always]
                        .into_iter()
                        .for_each(|items| self.search_items(items, context, play));
                }
            }
        }
    }

    /// Searches what a task includes or imports, if anything.
    fn search_task(&mut self, task: &Task, context: &Context, play: &PlayInstance) {
        let argument = |name: &str| {
            task.action.args.iter().find(|(key, _)| key == name).map(|(_, value)| value)
        };
        let text = |node: Option<&Node>| node.map(|node| node.raw_value().to_string());
        match short_name(&task.action.module) {
            "include" | "include_tasks" | "import_tasks" => {
                self.search_task_files(
                    &text(argument("file").or(task.action.free_form.as_ref())).unwrap_or_default(),
                    context,
                    play,
                );
            }
            "include_role" | "import_role" => {
                let tasks_from = text(argument("tasks_from")).unwrap_or_else(|| "main".to_owned());
                self.search_role(
                    &text(argument("name").or(argument("role"))).unwrap_or_default(),
                    &tasks_from,
                    context,
                    play,
                );
            }
            _ => return,
        }
        argument("apply")
            .and_then(|apply| apply.get("tags"))
            .into_iter()
            .for_each(|tags| self.add_tags(tags));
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
        match self.loader.load_tasks(path) {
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
                dependency.keywords.tags.iter().for_each(|tags| self.add_tags(tags));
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
