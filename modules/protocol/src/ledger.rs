//! The ledger in format 1: which resources are managed on a host, for which project, and since
//! which run. Each host stores its own.
//!
//! It lists the declared tasks and the resources that they manage, but not the state of those
//! resources. Drift is detected by planning each task again, so it uses the same code as an apply.

use crate::change::{Action, Change};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

#[doc(hidden)]
pub use crate::compat::ledger::*;

/// The format version.
pub const VERSION: u32 = 1;
/// The maximum number of runs in the history.
const MAX_RUNS: usize = 100;
/// Larger arguments are not recorded.
const MAX_ARGUMENT_BYTES: usize = 64 << 10;

/// The resources managed on a host as one user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Ledger {
    /// [`VERSION`].
    pub version: u32,
    /// The most recent runs that changed something or failed, oldest first.
    #[serde(default)]
    pub runs: Vec<Run>,
    /// The declared tasks in order, grouped by project.
    #[serde(default)]
    pub tasks: Vec<Task>,
}

/// One apply.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The run ID: its start time and a few random digits.
    pub id: String,
    /// The project.
    pub project: String,
    /// The user and machine that started it: `user@machine`.
    pub by: String,
    /// The start time in RFC 3339 format, in UTC.
    pub began: String,
    /// The end time.
    pub ended: String,
    /// The results for the inventory hosts on this machine.
    pub hosts: Vec<HostRun>,
    /// The repository clone that it was run from, if the project has no explicit name and could be
    /// confused with another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clone: Option<String>,
}

/// The result of a run for one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct HostRun {
    /// The inventory name.
    pub host: String,
    /// The number of tasks that succeeded.
    pub ok: usize,
    /// The number of tasks that made changes.
    pub changed: usize,
    /// The number of tasks that failed.
    pub failed: usize,
    /// True if all of the project's tasks for this host ran, so that any missing task is no longer
    /// declared.
    pub complete: bool,
    /// Other names under which earlier runs recorded these tasks. Their entries are adopted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub formerly: Vec<TaskOwner>,
}

/// The project and host that a ledger task belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TaskOwner {
    /// The project.
    pub project: String,
    /// The host, by its name in the inventory.
    pub host: String,
}

/// Another project or host name under which the ledger has some of a run's tasks, as after a
/// rename.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnerOverlap {
    /// The name.
    pub name: TaskOwner,
    /// The number of tasks recorded under this name.
    pub tasks: usize,
    /// How many of those the run also declares.
    pub same: usize,
    /// The number of the run's tasks that are not among them.
    pub missing: usize,
    /// The start time of the last run under this name, if it is still in the history.
    pub last: String,
}

/// The record of one task, or one item of its loop.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Task {
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// The task's name.
    pub name: String,
    /// Its location: `file:line`.
    pub place: String,
    /// The module.
    pub module: String,
    /// A digest of its arguments, which distinguishes it from other tasks of the same module.
    pub identity: String,
    /// Its arguments; `None` if they contain a secret or are too large.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub args: Option<serde_json::Value>,
    /// Its environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environment: Vec<(String, String)>,
    /// The run that first declared it.
    pub since: String,
    /// The run in which it last changed something.
    pub set: String,
    /// The complete run that no longer declared it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<String>,
    /// The clone that last declared it, as in [`Run::clone`]; empty if the user explicitly assigned
    /// it to this project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clone: Option<String>,
    /// The resources that it manages.
    pub resources: Vec<Resource>,
}

/// One resource of a host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Resource {
    /// The kind: `file`, `unit`, `package`, …
    pub kind: String,
    /// The name.
    pub name: String,
    /// True if it is declared absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub absent: bool,
    /// True if this project created it, or added a part to it (see `whole`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub made: bool,
    /// True if it did not exist before this project added its part.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole: bool,
    /// A fingerprint of its last state, used to detect later edits, for kinds that support one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mark: Option<String>,
    /// True if a secret was written to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
}

/// The task details that the controller sends for the ledger, apart from the arguments.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TaskMetadata {
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// The task's name.
    pub name: String,
    /// Its location: `file:line`.
    pub place: String,
    /// A digest of its arguments, without secrets.
    pub identity: String,
    /// True if its arguments or environment contain a secret, in which case they are not recorded.
    pub secret: bool,
}

/// A task that this run undid, because it was no longer declared.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UndoneTask {
    /// The task.
    pub task: Task,
    /// The resources that remain for now.
    pub left: Vec<Resource>,
}

/// A task that ran in this run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExecutedTask {
    /// The task details from the controller.
    pub record: TaskMetadata,
    /// The module.
    pub module: String,
    /// Its arguments.
    pub args: Option<serde_json::Value>,
    /// Its environment.
    pub environment: Vec<(String, String)>,
    /// True if it changed anything.
    pub changed: bool,
    /// The resources that it manages.
    pub resources: Vec<Resource>,
}

impl Default for Ledger {
    fn default() -> Ledger {
        Ledger { version: VERSION, runs: Vec::new(), tasks: Vec::new() }
    }
}

impl Ledger {
    /// Returns true if a task of any project manages a resource.
    pub fn manages(&self, kind: &str, name: &str) -> bool {
        self.tasks
            .iter()
            .flat_map(|task| &task.resources)
            .any(|resource| (resource.kind.as_str(), resource.name.as_str()) == (kind, name))
    }

    /// Returns the files into which secrets were written by tasks that are still in the playbook.
    pub fn secret_files(&self) -> impl Iterator<Item = &str> {
        let resources = self
            .tasks
            .iter()
            .filter(|task| task.dropped.is_none())
            .flat_map(|task| &task.resources);
        resources.filter(|resource| resource.secret).map(|resource| resource.name.as_str())
    }
}

impl Resource {
    /// Returns the resource that a change affects; `None` for a command, which leaves nothing to
    /// manage.
    pub fn of(change: &Change) -> Option<Resource> {
        let absent = match change.action {
            Action::Create | Action::Update => false,
            Action::Delete => true,
            Action::Run => return None,
        };
        let is_created = change.action == Action::Create;
        Some(Resource {
            kind: change.kind.clone(),
            name: change.name.clone(),
            absent,
            made: is_created,
            whole: false,
            mark: None,
            secret: false,
        })
    }

    /// Marks a resource that this project adds a part to, such as a line in a file. This sets
    /// `made`, and moves its previous meaning, that the project created the whole resource, to
    /// `whole`.
    pub fn mark_as_edited(&mut self) {
        (self.whole, self.made) = (self.made, true);
    }

    /// Returns its identity: the kind and name.
    fn key(&self) -> (&str, &str) {
        (&self.kind, &self.name)
    }

    /// Returns true if both are the same resource.
    pub fn is_same_resource(&self, other: &Resource) -> bool {
        (&self.kind, &self.name) == (&other.kind, &other.name)
    }
}

impl ExecutedTask {
    /// Drops the data that is not recorded: secrets, and arguments that are too large.
    #[must_use]
    pub fn without_unrecorded_data(self) -> ExecutedTask {
        let secret = self.record.secret;
        let args = self.args.filter(|args| !secret && args.to_string().len() <= MAX_ARGUMENT_BYTES);
        ExecutedTask {
            args,
            environment: if secret { Vec::new() } else { self.environment },
            ..self
        }
    }
}

impl Ledger {
    /// Records a finished run and its tasks in order; records nothing if nothing changed or failed
    /// and the tasks are the same.
    pub fn record_run(&mut self, run: Run, executed: Vec<ExecutedTask>) {
        let before = self.tasks.clone();
        self.merge_executed_tasks(&run, executed);
        let did_nothing = run.hosts.iter().all(|host| host.changed + host.failed == 0);
        if did_nothing && sorted_tasks(&before) == sorted_tasks(&self.tasks) {
            self.tasks = before;
            return;
        }
        self.runs.push(run);
        let excess_count = self.runs.len().saturating_sub(MAX_RUNS);
        self.runs.drain(..excess_count);
    }

    /// Returns the tasks that would be orphaned if this run ended now, and those of their resources
    /// that another project or host still declares, each with that owner.
    pub fn find_undeclared(
        mut self,
        run: &Run,
        executed: Vec<ExecutedTask>,
    ) -> (Vec<Task>, Vec<(Resource, String)>) {
        self.merge_executed_tasks(run, executed);
        let belongs_to_run = |task: &Task| {
            task.project == run.project && run.hosts.iter().any(|host| host.host == task.host)
        };
        let (removed, remaining): (Vec<Task>, Vec<Task>) = self
            .tasks
            .into_iter()
            .partition(|task| task.dropped.is_some() && task.project == run.project);
        let removed: Vec<Task> = removed.into_iter().filter(belongs_to_run).collect();
        let describe_owner = |task: &Task| match task.project == run.project {
            true => format!("the host {}", task.host),
            false => format!("the project {}", task.project),
        };
        let removed_keys: HashSet<(&str, &str)> =
            removed.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
        let is_removed = |resource: &Resource| removed_keys.contains(&resource.key());
        let declared_elsewhere = remaining.iter().filter(|task| task.dropped.is_none());
        let declared_elsewhere = declared_elsewhere
            .flat_map(|task| {
                task.resources
                    .iter()
                    .filter(|r| !r.absent && is_removed(r))
                    .map(|r| (r.clone(), describe_owner(task)))
            })
            .collect();
        (removed, declared_elsewhere)
    }

    /// Reduces an undone task to the resources that are left of it, and removes it if there are
    /// none.
    pub fn record_undone(&mut self, undone: &UndoneTask) {
        for task in self.tasks.iter_mut().filter(|task| task.is_same_task(&undone.task)) {
            task.resources.clone_from(&undone.left);
            task.dropped.clone_from(&undone.task.dropped);
        }
        self.tasks.retain(|task| !task.resources.is_empty());
    }

    /// Moves a project's tasks to the project `to`, or forgets them if `None`, and returns their
    /// number. Resources stay as they are.
    pub fn rename_project(&mut self, project: &str, to: Option<&str>) -> usize {
        let is_in_project = |task: &Task| task.project == project;
        let count = self.tasks.iter().filter(|task| is_in_project(task)).count();
        match to {
            Some(to) => {
                // If the new project already has the task, its record takes precedence.
                let existing_tasks: HashSet<(String, String, String)> = self
                    .tasks
                    .iter()
                    .filter(|task| task.project == to)
                    .map(|t| (t.host.clone(), t.module.clone(), t.identity.clone()))
                    .collect();
                self.tasks.retain(|t| {
                    !is_in_project(t)
                        || !existing_tasks.contains(&(
                            t.host.clone(),
                            t.module.clone(),
                            t.identity.clone(),
                        ))
                });
                for task in self.tasks.iter_mut().filter(|task| task.project == project) {
                    (task.project, task.clone) = (to.to_owned(), Some(String::new()));
                }
            }
            None => self.tasks.retain(|task| !is_in_project(task)),
        }
        count
    }

    /// Adopts the tasks recorded under former names of the project or host.
    fn adopt_renamed_tasks(&mut self, run: &Run) {
        for host in &run.hosts {
            let is_earlier = |task: &Task| {
                host.formerly
                    .iter()
                    .any(|name| (&name.project, &name.host) == (&task.project, &task.host))
            };
            for task in
                self.tasks.iter_mut().filter(|task| task.dropped.is_none() && is_earlier(task))
            {
                task.project.clone_from(&run.project);
                task.host.clone_from(&host.host);
                task.clone.clone_from(&run.clone);
            }
        }
    }

    /// Returns the other project or host names under which the ledger has some of this run's tasks,
    /// with counts of the overlap.
    pub fn overlapping_owners(&self, run: &Run, executed: &[ExecutedTask]) -> Vec<OwnerOverlap> {
        let Some(first_host) = run.hosts.first() else { return Vec::new() };
        let declared: Vec<&ExecutedTask> = executed
            .iter()
            .filter(|task| task.record.host == first_host.host && !task.resources.is_empty())
            .collect();
        let is_other = |task: &&Task| {
            let (project, host) = (task.project == run.project, task.host == first_host.host);
            task.dropped.is_none() && project != host
        };
        let mut names: indexmap::IndexMap<TaskOwner, Vec<&Task>> = indexmap::IndexMap::new();
        for task in self.tasks.iter().filter(is_other) {
            names
                .entry(TaskOwner { project: task.project.clone(), host: task.host.clone() })
                .or_default()
                .push(task);
        }
        let to_overlap = |(name, tasks): (TaskOwner, Vec<&Task>)| {
            let identities: HashSet<(&str, &str)> =
                tasks.iter().map(|task| (task.module.as_str(), task.identity.as_str())).collect();
            let recorded_resources: HashSet<(&str, &str)> =
                tasks.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
            let is_recorded = |task: &&&ExecutedTask| {
                identities.contains(&(task.module.as_str(), task.record.identity.as_str()))
                    || task.resources.iter().any(|r| recorded_resources.contains(&r.key()))
            };
            let declared_identities: HashSet<(&str, &str)> =
                declared.iter().map(|s| (s.module.as_str(), s.record.identity.as_str())).collect();
            let declared_resources: HashSet<(&str, &str)> =
                declared.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
            let is_same = |task: &&&Task| {
                declared_identities.contains(&(task.module.as_str(), task.identity.as_str()))
                    || task.resources.iter().any(|r| declared_resources.contains(&r.key()))
            };
            let same = tasks.iter().filter(is_same).count();
            let missing = declared.len() - declared.iter().filter(is_recorded).count();
            let ran_under_name = |past: &&Run| {
                past.project == name.project && past.hosts.iter().any(|host| host.host == name.host)
            };
            let last = self
                .runs
                .iter()
                .rev()
                .find(ran_under_name)
                .map(|past| past.began.clone())
                .unwrap_or_default();
            OwnerOverlap { tasks: tasks.len(), same, missing, last, name }
        };
        names.into_iter().map(to_overlap).filter(|overlap| overlap.same > 0).collect()
    }

    /// Returns true if a task may belong to another project of the same name, because it was last
    /// declared from a different clone of the repository.
    pub fn may_belong_to_other_project(&self, run: &Run, task: &Task) -> bool {
        let Some(run_clone) = &run.clone else { return false };
        match &task.clone {
            Some(clone) => !clone.is_empty() && clone != run_clone,
            // Earlier versions did not record the clone, so compare the user of the run in which
            // the task last changed something (`set`).
            None => self
                .runs
                .iter()
                .find(|past| past.id == task.set)
                .is_some_and(|past| past.by != run.by),
        }
    }

    /// Merges the `executed` tasks into the ledger. After a complete run, marks the project's other
    /// tasks on that host as dropped.
    fn merge_executed_tasks(&mut self, run: &Run, executed: Vec<ExecutedTask>) {
        self.adopt_renamed_tasks(run);
        let mut old = std::mem::take(&mut self.tasks);
        // A resource that this project created stays marked as created, whichever task declares it.
        let in_project = |task: &&Task| task.project == run.project;
        let created = old
            .iter()
            .filter(in_project)
            .flat_map(|task| &task.resources)
            .filter(|resource| resource.made);
        let mut created_whole: HashMap<(String, String), bool> = HashMap::new();
        for resource in created {
            *created_whole.entry((resource.kind.clone(), resource.name.clone())).or_default() |=
                resource.whole;
        }
        let mut new = Vec::new();
        let former_digests = match_edited_tasks(&old, &executed);
        for (index, executed_task) in
            executed.into_iter().map(ExecutedTask::without_unrecorded_data).enumerate()
        {
            let before = take_earlier_entry(
                &mut old,
                &executed_task,
                former_digests.get(&index).map(String::as_str),
            );
            let mut resources = managed_resources(before.as_ref(), &executed_task);
            for resource in &mut resources {
                if let Some(whole) =
                    created_whole.get(&(resource.kind.clone(), resource.name.clone()))
                {
                    resource.made = true;
                    resource.whole |= whole;
                }
            }
            if resources.is_empty() {
                continue;
            }
            let since = before.as_ref().map_or_else(|| run.id.clone(), |task| task.since.clone());
            let last_changed_run = before
                .filter(|_| !executed_task.changed)
                .map_or_else(|| run.id.clone(), |task| task.set);
            let ExecutedTask {
                record: TaskMetadata { project, host, name, place: location, identity, .. },
                module,
                args,
                environment,
                ..
            } = executed_task;
            let clone = run.clone.clone();
            let task = Task {
                project,
                host,
                name,
                place: location,
                module,
                identity,
                args,
                environment,
                since,
                set: last_changed_run,
                dropped: None,
                clone,
                resources,
            };
            new.push(task);
        }
        keep_final_states(&mut new);
        for task in &mut old {
            let ran_completely = |host: &HostRun| host.complete && host.host == task.host;
            if task.project == run.project
                && task.dropped.is_none()
                && run.hosts.iter().any(ran_completely)
            {
                task.dropped = Some(run.id.clone());
            }
        }
        // A resource that any task declares again is not orphaned.
        let declared: HashSet<(&str, &str)> =
            new.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
        old.retain_mut(|task| {
            let is_redeclared =
                |resource: &Resource| task.dropped.is_some() && declared.contains(&resource.key());
            task.resources.retain(|resource| !is_redeclared(resource));
            !task.resources.is_empty()
        });
        self.tasks = old;
        self.tasks.extend(new);
    }
}

/// Drops the resource entries that a later task of the run reverses. A resource that was created
/// and then removed was temporary.
fn keep_final_states(tasks: &mut Vec<Task>) {
    let mut last: HashMap<(String, String), bool> = HashMap::new();
    for resource in tasks.iter().flat_map(|task| &task.resources) {
        last.insert((resource.kind.clone(), resource.name.clone()), resource.absent);
    }
    tasks.retain_mut(|task| {
        task.resources.retain(|r| last.get(&(r.kind.clone(), r.name.clone())) == Some(&r.absent));
        !task.resources.is_empty()
    });
}

impl Task {
    /// Returns true if both are the same task on the same host.
    fn is_same_task(&self, other: &Task) -> bool {
        let key = |task: &Task| {
            (task.project.clone(), task.host.clone(), task.module.clone(), task.identity.clone())
        };
        key(self) == key(other)
    }
}

/// Returns the resources that a task manages. An unchanged task keeps those of its earlier entry
/// `before`, because some resources, such as created parent directories, are only reported when
/// they change.
fn managed_resources(before: Option<&Task>, executed: &ExecutedTask) -> Vec<Resource> {
    let is_known =
        |task: &&Task| task.identity == executed.record.identity || executed.resources.is_empty();
    let Some(before) = before.filter(|task| !executed.changed && is_known(task)) else {
        return executed.resources.clone();
    };
    let new: HashMap<(&str, &str), &Resource> =
        executed.resources.iter().map(|resource| (resource.key(), resource)).collect();
    let current = |old: &Resource| Resource::clone(new.get(&old.key()).copied().unwrap_or(old));
    before.resources.iter().map(current).collect()
}

/// Returns the tasks sorted for comparison. The ledger itself lists projects in the order in which
/// they were applied.
fn sorted_tasks(tasks: &[Task]) -> Vec<&Task> {
    let mut all: Vec<&Task> = tasks.iter().collect();
    all.sort_by_key(|task| (&task.project, &task.host, &task.place, &task.identity));
    all
}

/// Finds tasks whose arguments changed, for example to a longer timeout, but that changed nothing
/// on the host. Maps the index of each to the digest of its previous arguments (`identity`).
///
/// Many modules report their resources only when they change them, so such a task is matched by its
/// location in the playbook. If the number of tasks at that location differs, for example because a
/// loop lost an item, no match is possible.
fn match_edited_tasks(old: &[Task], executed: &[ExecutedTask]) -> HashMap<usize, String> {
    type LocationKey<'a> = (&'a str, &'a str, &'a str, &'a str);
    let identities: HashSet<(&str, &str, &str)> =
        executed.iter().map(|s| (&*s.record.host, &*s.module, &*s.record.identity)).collect();
    let mut before: HashMap<LocationKey<'_>, Vec<&Task>> = HashMap::new();
    for task in old.iter().filter(|task| {
        task.dropped.is_none()
            && !identities.contains(&(&*task.host, &*task.module, &*task.identity))
    }) {
        before
            .entry((&task.project, &task.host, &task.module, &task.place))
            .or_default()
            .push(task);
    }
    let old_identities: HashSet<(&str, &str, &str)> =
        old.iter().map(|task| (&*task.host, &*task.module, &*task.identity)).collect();
    let mut current: HashMap<LocationKey<'_>, Vec<usize>> = HashMap::new();
    for (index, task) in
        executed.iter().enumerate().filter(|(_, task)| !task.changed && task.resources.is_empty())
    {
        let TaskMetadata { project, host, place: location, identity, .. } = &task.record;
        if !old_identities.contains(&(host, &task.module, identity)) {
            current.entry((project, host, &task.module, location)).or_default().push(index);
        }
    }
    let pairs = current.into_iter().filter_map(|(location, numbers)| {
        Some((before.get(&location).filter(|b| b.len() == numbers.len())?, numbers))
    });
    pairs
        .flat_map(|(before, numbers)| {
            numbers.into_iter().zip(before.iter().map(|task| task.identity.clone()))
        })
        .collect()
}

/// Removes and returns the ledger's earlier entry for a task: the one with the same argument digest
/// (`identity`), with the digest `former_digest`, or with the same resources.
fn take_earlier_entry(
    old: &mut Vec<Task>,
    executed: &ExecutedTask,
    former_digest: Option<&str>,
) -> Option<Task> {
    let same_host_and_module = |task: &Task| {
        (&task.project, &task.host, &task.module)
            == (&executed.record.project, &executed.record.host, &executed.module)
    };
    let has_same_resources = |task: &Task| {
        let (ours, theirs) = (&executed.resources, &task.resources);
        !ours.is_empty()
            && ours.len() == theirs.len()
            && ours.iter().zip(theirs).all(|(a, b)| a.is_same_resource(b))
    };
    let position_by_identity = |identity: &str| {
        old.iter().position(|task| same_host_and_module(task) && task.identity == identity)
    };
    let exact = position_by_identity(&executed.record.identity)
        .or_else(|| position_by_identity(former_digest?));
    let at = exact.or_else(|| {
        old.iter().position(|task| same_host_and_module(task) && has_same_resources(task))
    })?;
    Some(old.remove(at))
}

#[cfg(test)]
mod tests;
