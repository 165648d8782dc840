//! Collects the tasks that a run does not evaluate on a host, so that their resources are not
//! pruned.

use crate::apply::run::Run;
use crate::graph::Step;
use host::ledger::{SkippedTask, SkippedTasks};
use language::yaml::Node;
use plan::event::TaskInfo;
use playbook::library::originals::without_prefix;
use playbook::{Task, short_name};
use protocol::value::Value;
use sha2::{Digest, Sha256};

/// A path with fewer literal characters around its templates would match unrelated resources.
const MIN_LITERAL_CHARS: usize = 3;

/// The project's tasks that a run saw for a host but did not run. They are still treated as
/// declared.
#[derive(Debug, Clone, Default)]
pub struct DeclaredTasks(pub(crate) SkippedTasks);

impl DeclaredTasks {
    /// Adds a skipped task.
    pub fn record_skipped(&mut self, task: &Task, name: &str, location: &str) {
        let module = short_name(&task.action.module);
        if module.starts_with("include") && module != "include_vars" {
            let target = task
                .action
                .free_form
                .as_ref()
                .and_then(Node::as_str)
                .or_else(|| argument(task, &["file", "name", "role"]));
            if let Some(path) =
                target.filter(|_| module == "include_tasks").and_then(|name| leaf_file(task, name))
            {
                return self.0.add_leaf_file(path);
            }
            return self.0.add_include(target.filter(|target| !target.contains('{')));
        }
        // The name may have had another value when the task was recorded.
        if let Some(template) =
            task.name.as_ref().and_then(Node::as_str).filter(|name| name.contains("{{"))
        {
            self.0.add(describe_skipped_task(task, &template_to_wildcard(template), location));
        }
        self.0.add(describe_skipped_task(task, name, location));
    }

    pub(crate) fn record_skipped_item(&mut self, task: &Task, name: &TaskInfo, item: &Value) {
        // In a looped include, each item may give the task another name.
        let template = task.name.as_ref().and_then(Node::as_str).filter(|text| text.contains("{{"));
        let pattern = template.map_or_else(|| name.name.clone(), template_to_wildcard);
        self.0.add_item(
            describe_skipped_task(task, &pattern, &name.place),
            &item.redacted().to_string(),
        );
        self.0.add_item_key(&name.place, item_key(item));
    }

    /// Records that the task at `location` (`file:line`) has started.
    pub(crate) fn record_started(&mut self, location: &str) {
        self.0.record_task_run(location);
    }

    /// Returns true if a recorded task that has not run may still be declared: it was skipped, or a
    /// skipped include may hold its file.
    pub fn may_contain_task(&self, name: &str, location: &str) -> bool {
        self.0.may_contain_task(name, location)
    }

    /// Adds the unit that an upcoming task names. Returns false if the name is a template.
    pub(crate) fn add_named_unit(&mut self, task: &Task) -> bool {
        let Some(name) = argument(task, &["name"]).filter(|name| !name.contains('{')) else {
            return false;
        };
        for (directory, suffix) in [("", ""), ("", ".*"), ("*/", ""), ("*/", ".*")] {
            let mut skipped = SkippedTask::default();
            skipped.target = Some(format!("{directory}{name}{suffix}"));
            self.0.add(skipped);
        }
        true
    }

    /// Adds a task whose name was never rendered.
    pub(crate) fn add_unrendered_task(&mut self, task: &Task) {
        let (name, location) = unrendered_name_and_location(task);
        self.record_skipped(task, name, &location);
    }
}

/// Returns the path of the task file that an include names, if it certainly includes no further tasks.
fn leaf_file(task: &Task, name: &str) -> Option<String> {
    let path = task.place.source.path().with_file_name(name);
    let text = std::fs::read_to_string(&path).ok()?;
    let may_include =
        ["_tasks", "_role", "include:", "$ANSIBLE_VAULT"].iter().any(|word| text.contains(word));
    (!may_include).then(|| path.display().to_string())
}

/// Returns the digest of what names a loop item, whatever its other fields are. `None` if nothing does.
pub(crate) fn item_key(item: &Value) -> Option<String> {
    let name = match item.as_map() {
        Some(fields) => ["name", "username", "user"].iter().find_map(|key| fields.get(*key))?,
        None => item,
    };
    name.as_str()
        .filter(|_| !name.has_secret())
        .map(|name| format!("{:.12x}", Sha256::digest(name)))
}

fn unrendered_name_and_location(task: &Task) -> (&str, String) {
    let name = task.name.as_ref().and_then(Node::as_str).unwrap_or(&task.action.module);
    (name, format!("{}:{}", task.place.source.path().display(), task.place.line))
}

fn argument<'t>(task: &'t Task, names: &[&str]) -> Option<&'t str> {
    names.iter().find_map(|candidate| {
        task.action.args.iter().find(|(name, _)| name == candidate)?.1.as_str()
    })
}

/// Describes a skipped task so that a host can match it to ledger entries: by name, location,
/// module, and a wildcard pattern for its resource.
fn describe_skipped_task(task: &Task, name: &str, location: &str) -> SkippedTask {
    let module = match short_name(without_prefix(&task.action.module)) {
        "template" => "copy",
        module => module,
    };
    let is_specific = |pattern: &String| {
        pattern.chars().filter(|c| c.is_alphanumeric()).count() >= MIN_LITERAL_CHARS
    };
    let mut skipped = SkippedTask::default();
    (skipped.name, skipped.is_named, skipped.place) =
        (name.to_owned(), task.name.is_some(), location.to_owned());
    skipped.module = modules::registry::find(module)
        .map(|module| modules::registry::unambiguous_name(module).into_owned());
    skipped.target = argument(task, &["path", "dest", "name"])
        .map(template_to_wildcard)
        .filter(is_specific)
        .filter(|_| skipped.module.is_some() && !modules::registry::is_read_only(module));
    skipped
}

/// Converts a template to a wildcard pattern that matches all of its values.
fn template_to_wildcard(template: &str) -> String {
    let (mut pattern, mut rest) = (String::new(), template);
    while let Some((literal, expression)) = rest.split_once("{{") {
        pattern = format!("{pattern}{literal}*");
        rest = expression.split_once("}}").map_or("", |(_, rest)| rest);
    }
    (pattern + rest).replace('[', "?")
}

impl Run {
    /// Returns true if the run may find resources that are no longer declared. That requires it to
    /// cover the whole project, without a limit or tags.
    pub(crate) fn tracks_skipped_tasks(&self) -> bool {
        self.options.is_whole_project && self.options.project.is_some()
    }

    /// Records a step that a host does not reach although it has not failed, for example after
    /// `meta: end_host`.
    pub(crate) fn record_unreached_as_skipped(&self, host: &str, step: &Step) {
        if let Some(task) =
            step.task().filter(|_| self.tracks_skipped_tasks() && !step.context.handler)
        {
            let (name, location) = unrendered_name_and_location(task);
            self.progress.record_skipped(host, task, name, &location);
        }
    }
}
