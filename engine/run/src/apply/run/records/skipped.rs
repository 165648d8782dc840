//! Collects the tasks that a run does not evaluate on a host, so that their resources are not
//! pruned.

use crate::apply::run::Run;
use crate::graph::Step;
use data_encoding::HEXLOWER;
use host::ledger::{LoopItem, Skip, SkipSubject, SkippedTask, SkippedTasks};
use language::yaml::Node;

use playbook::library::originals::without_prefix;
use playbook::{Task, short_name};

use sha2::{Digest, Sha256};

/// A path with fewer literal characters around its templates would match unrelated resources.
const MIN_LITERAL_CHARS: usize = 3;

/// The project's tasks that a run saw for a host but did not run. They are still treated as
/// declared.
#[derive(Debug, Clone, Default)]
pub struct DeclaredTasks(pub(crate) SkippedTasks);

impl DeclaredTasks {
    /// Adds a skipped task.
    pub(crate) fn record_skipped(&mut self, task: &Task, name: &str, location: &str) {
        self.entry(definition_digest(task), task, name, location).may_run = true;
    }

    /// Returns the entry of a task, to which the caller adds how the task was skipped.
    pub(crate) fn entry(
        &mut self,
        definition: String,
        task: &Task,
        name: &str,
        location: &str,
    ) -> &mut Skip {
        let skip = self.0.entry(definition);
        let module = short_name(&task.action.module);
        if module.starts_with("include") && module != "include_vars" {
            let target = task
                .action
                .free_form
                .as_ref()
                .and_then(Node::as_str)
                .or_else(|| argument(task, &["file", "name", "role"]));
            let leaf =
                target.filter(|_| module == "include_tasks").and_then(|name| leaf_file(task, name));
            let target = target.filter(|target| !target.contains('{')).unwrap_or_default();
            skip.subjects.insert(
                leaf.map_or_else(|| SkipSubject::Include(target.to_owned()), SkipSubject::LeafFile),
            );
            return skip;
        }
        // In a looped include, each item may give the task another name. The pattern covers them all.
        let template = task.name.as_ref().and_then(Node::as_str).filter(|name| name.contains("{{"));
        let rendered = (template.is_none() || skip.subjects.is_empty()).then(|| name.to_owned());
        for name in rendered.into_iter().chain(template.map(template_to_wildcard)) {
            skip.subjects.insert(SkipSubject::Task(describe_skipped_task(task, &name, location)));
        }
        skip
    }

    /// Adds a task that certainly does not run on the host.
    pub(crate) fn add_omitted_task(&mut self, task: &Task) {
        let (name, location) = unrendered_name_and_location(task);
        self.entry(definition_digest(task), task, name, &location).add(0, LoopItem::default());
    }

    /// Records that the task at `location` (`file:line`) has started.
    pub(crate) fn record_started(&mut self, location: &str) {
        self.0.record_task_run(location);
    }

    /// Adds the unit that an upcoming task names. Returns false if the name is a template.
    pub(crate) fn add_named_unit(&mut self, task: &Task) -> bool {
        let Some(name) = argument(task, &["name"]).filter(|name| !name.contains('{')) else {
            return false;
        };
        for (directory, suffix) in [("", ""), ("", ".*"), ("*/", ""), ("*/", ".*")] {
            let target = Some(format!("{directory}{name}{suffix}"));
            self.0.add(SkippedTask { target, ..SkippedTask::default() });
        }
        true
    }

    /// Adds a task that is still to run.
    pub(crate) fn add_upcoming_task(&mut self, task: &Task) {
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

/// Returns the digest of a task as written. It survives a move within the file and a new condition.
pub(crate) fn definition_digest(task: &Task) -> String {
    let path = task.place.source.path();
    // The directories above a role differ between checkouts.
    let role =
        path.iter().rev().skip_while(|name| *name != "tasks").skip(1).take(2).collect::<Vec<_>>();
    let mut digest = Sha256::new();
    if let [role, parent] = role[..]
        && parent == "roles"
    {
        digest.update(role.as_encoded_bytes());
    }
    digest.update(path.file_name().unwrap_or_default().as_encoded_bytes());
    digest.update(&task.action.module);
    let arguments = task.action.args.iter().map(|(_, node)| node);
    for node in task.name.iter().chain(&task.action.free_form).chain(arguments) {
        digest.update(node.raw_value().redacted().to_string());
        digest.update([0]);
    }
    HEXLOWER.encode(&digest.finalize()[..6])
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
            let definition = self.records.source.definition_digest(task);
            self.progress
                .update_skipped_task(host, &definition, |tasks| tasks.add_omitted_task(task));
        }
    }
}
