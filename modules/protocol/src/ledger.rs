//! The ledger: what engine manages on a host, for which project, since which run; a host keeps its own.
//!
//! It holds what tasks declared and the resources that they found so or made so, not the state itself: what a task declares is
//! compared with the host by doing the task as a plan, so that drift is found by the same code that applies.

use crate::change::{Action, Change};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

/// Version of the format.
pub const VERSION: u32 = 1;
/// How many runs are remembered.
const RUNS: usize = 100;
/// Larger arguments are not kept.
const MOST: usize = 64 << 10;

/// What engine manages on a host as one user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Ledger {
    /// [`VERSION`].
    pub version: u32,
    /// The last runs that changed something or failed, oldest first.
    #[serde(default)]
    pub runs: Vec<Run>,
    /// What tasks declared, in their order, project by project.
    #[serde(default)]
    pub tasks: Vec<Task>,
}

/// One apply.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// Its name: the time it began and a few random digits.
    pub id: String,
    /// For which project.
    pub project: String,
    /// Who ran it where: `user@machine`.
    pub by: String,
    /// When it began: RFC 3339, UTC.
    pub began: String,
    /// When it ended.
    pub ended: String,
    /// What became of the hosts that it reached on this machine.
    pub hosts: Vec<HostRun>,
    /// Which clone it was run from, where the project has no name of its own and another one may be called the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clone: Option<String>,
}

/// What became of a host in a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct HostRun {
    /// Its name in the inventory.
    pub host: String,
    /// Tasks that ended well.
    pub ok: usize,
    /// Tasks that changed it.
    pub changed: usize,
    /// Tasks that failed.
    pub failed: usize,
    /// Whether everything that the project declares for it was done: what is missing then is declared no longer.
    pub complete: bool,
    /// Other names under which earlier runs wrote down what this one declares: what stands under them is taken over.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub formerly: Vec<Name>,
}

/// What a task of the ledger belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Name {
    /// The project.
    pub project: String,
    /// The host, by its name in the inventory.
    pub host: String,
}

/// Another name under which a host knows what a run declares.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Known {
    /// The name.
    pub name: Name,
    /// How many tasks are declared under it.
    pub tasks: usize,
    /// How many of these the run declares too.
    pub same: usize,
    /// How many tasks of the run are not among them.
    pub missing: usize,
    /// When the last run under this name began, as far as runs are remembered.
    pub last: String,
}

/// What one task declared, for one item of its loop.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Task {
    /// For which project.
    pub project: String,
    /// For which host of the inventory.
    pub host: String,
    /// The task's name.
    pub name: String,
    /// Where it stands: `file:line`.
    pub place: String,
    /// The module.
    pub module: String,
    /// What tells it from other tasks of the same module: a digest of what it says.
    pub identity: String,
    /// Its arguments; `None` where they hold a secret, or too much.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub args: Option<serde_json::Value>,
    /// Its environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environment: Vec<(String, String)>,
    /// The run that declared it first.
    pub since: String,
    /// The run that last had to change something for it.
    pub set: String,
    /// The complete run in which it was declared no longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<String>,
    /// The clone that declared it last, as in [`Run::clone`]; empty where the user has said that it is this project's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clone: Option<String>,
    /// What it manages.
    pub resources: Vec<Resource>,
}

/// One resource of a host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Resource {
    /// The kind: `file`, `unit`, `package`, …
    pub kind: String,
    /// Which one.
    pub name: String,
    /// Whether it is declared not to be there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub absent: bool,
    /// Whether this project made it: it was not there before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub made: bool,
    /// Whether it was not there at all before this project put its part into it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole: bool,
    /// How it was left, for kinds that can tell: whether it was touched since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mark: Option<String>,
    /// Whether a secret was written into it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
}

/// What the ledger keeps of a task beside its arguments, as `engine` says it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// For which project.
    pub project: String,
    /// For which host of the inventory.
    pub host: String,
    /// The task's name.
    pub name: String,
    /// Where it stands: `file:line`.
    pub place: String,
    /// A digest of what it says, secrets left out.
    pub identity: String,
    /// Whether arguments or environment hold a secret: then they are not kept.
    pub secret: bool,
}

/// A task that was undone in this run, since it was no longer declared.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Undone {
    /// The task.
    pub task: Task,
    /// What stays of it for now.
    pub left: Vec<Resource>,
}

/// A task that was done in this run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Seen {
    /// What `engine` said of it.
    pub record: Record,
    /// The module.
    pub module: String,
    /// Its arguments.
    pub args: Option<serde_json::Value>,
    /// Its environment.
    pub environment: Vec<(String, String)>,
    /// Whether it changed anything.
    pub changed: bool,
    /// What it manages.
    pub resources: Vec<Resource>,
}

impl Default for Ledger {
    fn default() -> Ledger {
        Ledger { version: VERSION, runs: Vec::new(), tasks: Vec::new() }
    }
}

impl Ledger {
    /// Whether a task of any project manages a resource.
    pub fn manages(&self, kind: &str, name: &str) -> bool {
        self.tasks.iter().flat_map(|task| &task.resources).any(|resource| (resource.kind.as_str(), resource.name.as_str()) == (kind, name))
    }

    /// The files into which secrets were written.
    pub fn secret_files(&self) -> impl Iterator<Item = &str> {
        let resources = self.tasks.iter().filter(|task| task.dropped.is_none()).flat_map(|task| &task.resources);
        resources.filter(|resource| resource.secret).map(|resource| resource.name.as_str())
    }
}

impl Resource {
    /// What a change makes of its resource; `None` for what happens and leaves nothing to manage.
    pub fn of(change: &Change) -> Option<Resource> {
        let absent = match change.action {
            Action::Create | Action::Update => false,
            Action::Delete => true,
            Action::Run => return None,
        };
        let made = change.action == Action::Create;
        Some(Resource { kind: change.kind.clone(), name: change.name.clone(), absent, made, whole: false, mark: None, secret: false })
    }

    /// Marks a resource that this project adds a part to as `made`; `whole` then tells whether it also created the resource.
    pub fn gets_a_part(&mut self) {
        (self.whole, self.made) = (self.made, true);
    }

    /// What tells it from others: its kind and name.
    fn key(&self) -> (&str, &str) {
        (&self.kind, &self.name)
    }

    /// Whether both are the same one.
    pub fn is(&self, other: &Resource) -> bool {
        (&self.kind, &self.name) == (&other.kind, &other.name)
    }
}

impl Seen {
    /// Without what is not kept: secrets, and arguments that are too large.
    #[must_use]
    pub fn trimmed(self) -> Seen {
        let secret = self.record.secret;
        let args = self.args.filter(|args| !secret && args.to_string().len() <= MOST);
        Seen { args, environment: if secret { Vec::new() } else { self.environment }, ..self }
    }
}

impl Ledger {
    /// Records a finished run and its tasks in order; records nothing if nothing changed or failed and the tasks are the same.
    pub fn close(&mut self, run: Run, seen: Vec<Seen>) {
        let before = self.tasks.clone();
        self.declare(&run, seen);
        let did_nothing = run.hosts.iter().all(|host| host.changed + host.failed == 0);
        if did_nothing && in_order(&before) == in_order(&self.tasks) {
            self.tasks = before;
            return;
        }
        self.runs.push(run);
        let spare = self.runs.len().saturating_sub(RUNS);
        self.runs.drain(..spare);
    }

    /// Returns the tasks that would be orphaned if this run ended now, and their resources that others still declare, with who does.
    pub fn undeclared(mut self, run: &Run, seen: Vec<Seen>) -> (Vec<Task>, Vec<(Resource, String)>) {
        self.declare(run, seen);
        let is_own = |task: &Task| task.project == run.project && run.hosts.iter().any(|host| host.host == task.host);
        let (gone, still): (Vec<Task>, Vec<Task>) =
            self.tasks.into_iter().partition(|task| task.dropped.is_some() && task.project == run.project);
        let gone: Vec<Task> = gone.into_iter().filter(is_own).collect();
        let by = |task: &Task| match task.project == run.project {
            true => format!("the host {}", task.host),
            false => format!("the project {}", task.project),
        };
        let own: HashSet<(&str, &str)> = gone.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
        let also = |resource: &Resource| own.contains(&resource.key());
        let others = still.iter().filter(|task| task.dropped.is_none());
        let others =
            others.flat_map(|task| task.resources.iter().filter(|r| !r.absent && also(r)).map(|r| (r.clone(), by(task)))).collect();
        (gone, others)
    }

    /// Reduces an undone task to the resources that are left of it, and removes it if there are none.
    pub fn forget(&mut self, undone: &Undone) {
        for task in self.tasks.iter_mut().filter(|task| task.is(&undone.task)) {
            task.resources.clone_from(&undone.left);
            task.dropped.clone_from(&undone.task.dropped);
        }
        self.tasks.retain(|task| !task.resources.is_empty());
    }

    /// Moves a project's tasks to the project `to`, or forgets them if `None`, and returns their number. Resources stay as they are.
    pub fn rename(&mut self, project: &str, to: Option<&str>) -> usize {
        let is_own = |task: &Task| task.project == project;
        let count = self.tasks.iter().filter(|task| is_own(task)).count();
        match to {
            Some(to) => {
                // What is known under the new name already is known better there.
                let known: HashSet<(String, String, String)> = self
                    .tasks
                    .iter()
                    .filter(|task| task.project == to)
                    .map(|t| (t.host.clone(), t.module.clone(), t.identity.clone()))
                    .collect();
                self.tasks.retain(|t| !is_own(t) || !known.contains(&(t.host.clone(), t.module.clone(), t.identity.clone())));
                for task in self.tasks.iter_mut().filter(|task| task.project == project) {
                    (task.project, task.clone) = (to.to_owned(), Some(String::new()));
                }
            }
            None => self.tasks.retain(|task| !is_own(task)),
        }
        count
    }

    /// Takes over what stands under earlier names of the project or the host.
    fn take_over(&mut self, run: &Run) {
        for host in &run.hosts {
            let is_earlier = |task: &Task| host.formerly.iter().any(|name| (&name.project, &name.host) == (&task.project, &task.host));
            for task in self.tasks.iter_mut().filter(|task| task.dropped.is_none() && is_earlier(task)) {
                task.project.clone_from(&run.project);
                task.host.clone_from(&host.host);
                task.clone.clone_from(&run.clone);
            }
        }
    }

    /// Returns the other project or host names under which the ledger has some of this run's tasks, with counts of the overlap.
    pub fn known_as(&self, run: &Run, seen: &[Seen]) -> Vec<Known> {
        let Some(own) = run.hosts.first() else { return Vec::new() };
        let declared: Vec<&Seen> = seen.iter().filter(|seen| seen.record.host == own.host && !seen.resources.is_empty()).collect();
        let is_other = |task: &&Task| {
            let (project, host) = (task.project == run.project, task.host == own.host);
            task.dropped.is_none() && project != host
        };
        let mut names: indexmap::IndexMap<Name, Vec<&Task>> = indexmap::IndexMap::new();
        for task in self.tasks.iter().filter(is_other) {
            names.entry(Name { project: task.project.clone(), host: task.host.clone() }).or_default().push(task);
        }
        let known = |(name, tasks): (Name, Vec<&Task>)| {
            let words: HashSet<(&str, &str)> = tasks.iter().map(|task| (task.module.as_str(), task.identity.as_str())).collect();
            let things: HashSet<(&str, &str)> = tasks.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
            let is_there = |seen: &&&Seen| {
                words.contains(&(seen.module.as_str(), seen.record.identity.as_str()))
                    || seen.resources.iter().any(|r| things.contains(&r.key()))
            };
            let own_words: HashSet<(&str, &str)> = declared.iter().map(|s| (s.module.as_str(), s.record.identity.as_str())).collect();
            let own_things: HashSet<(&str, &str)> = declared.iter().flat_map(|seen| &seen.resources).map(Resource::key).collect();
            let is_same = |task: &&&Task| {
                own_words.contains(&(task.module.as_str(), task.identity.as_str()))
                    || task.resources.iter().any(|r| own_things.contains(&r.key()))
            };
            let same = tasks.iter().filter(is_same).count();
            let missing = declared.len() - declared.iter().filter(is_there).count();
            let of_name = |past: &&Run| past.project == name.project && past.hosts.iter().any(|host| host.host == name.host);
            let last = self.runs.iter().rev().find(of_name).map(|past| past.began.clone()).unwrap_or_default();
            Known { tasks: tasks.len(), same, missing, last, name }
        };
        names.into_iter().map(known).filter(|known| known.same > 0).collect()
    }

    /// Returns true if a task may belong to another project of the same name, because a different clone declared it last.
    pub fn is_doubtful(&self, run: &Run, task: &Task) -> bool {
        let Some(own) = &run.clone else { return false };
        match &task.clone {
            Some(clone) => !clone.is_empty() && clone != own,
            // Earlier versions did not write down the clone, but who it was.
            None => self.runs.iter().find(|past| past.id == task.set).is_some_and(|past| past.by != run.by),
        }
    }

    fn declare(&mut self, run: &Run, seen: Vec<Seen>) {
        self.take_over(run);
        let mut old = std::mem::take(&mut self.tasks);
        // Whatever task declares it: what this project made it still made.
        let own = |task: &&Task| task.project == run.project;
        let made = old.iter().filter(own).flat_map(|task| &task.resources).filter(|resource| resource.made);
        let mut wholes: HashMap<(String, String), bool> = HashMap::new();
        for resource in made {
            *wholes.entry((resource.kind.clone(), resource.name.clone())).or_default() |= resource.whole;
        }
        let mut new = Vec::new();
        let reworded = reworded(&old, &seen);
        for (number, seen) in seen.into_iter().map(Seen::trimmed).enumerate() {
            let before = take(&mut old, &seen, reworded.get(&number).map(String::as_str));
            let mut resources = managed(before.as_ref(), &seen);
            for resource in &mut resources {
                if let Some(whole) = wholes.get(&(resource.kind.clone(), resource.name.clone())) {
                    resource.made = true;
                    resource.whole |= whole;
                }
            }
            if resources.is_empty() {
                continue;
            }
            let since = before.as_ref().map_or_else(|| run.id.clone(), |task| task.since.clone());
            let set = before.filter(|_| !seen.changed).map_or_else(|| run.id.clone(), |task| task.set);
            let Seen { record: Record { project, host, name, place, identity, .. }, module, args, environment, .. } = seen;
            let clone = run.clone.clone();
            let task =
                Task { project, host, name, place, module, identity, args, environment, since, set, dropped: None, clone, resources };
            new.push(task);
        }
        keep_final_states(&mut new);
        for task in &mut old {
            let own = |host: &HostRun| host.complete && host.host == task.host;
            if task.project == run.project && task.dropped.is_none() && run.hosts.iter().any(own) {
                task.dropped = Some(run.id.clone());
            }
        }
        // What is declared again, by whatever task, is not given up.
        let declared: HashSet<(&str, &str)> = new.iter().flat_map(|task| &task.resources).map(Resource::key).collect();
        old.retain_mut(|task| {
            let again = |resource: &Resource| task.dropped.is_some() && declared.contains(&resource.key());
            task.resources.retain(|resource| !again(resource));
            !task.resources.is_empty()
        });
        self.tasks = old;
        self.tasks.extend(new);
    }
}

/// Drops the resource entries that a later task of the run reverses: what one made and a later one removed was not meant to stay.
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
    /// Whether both are the same task of the same host.
    fn is(&self, other: &Task) -> bool {
        let key = |task: &Task| (task.project.clone(), task.host.clone(), task.module.clone(), task.identity.clone());
        key(self) == key(other)
    }
}

/// Returns the resources that a task manages. An unchanged task keeps those of its earlier entry `before`, since some kinds report all of
/// them only on change (such as created parent folders).
fn managed(before: Option<&Task>, seen: &Seen) -> Vec<Resource> {
    let is_known = |task: &&Task| task.identity == seen.record.identity || seen.resources.is_empty();
    let Some(before) = before.filter(|task| !seen.changed && is_known(task)) else {
        return seen.resources.clone();
    };
    let new: HashMap<(&str, &str), &Resource> = seen.resources.iter().map(|resource| (resource.key(), resource)).collect();
    let now = |old: &Resource| Resource::clone(new.get(&old.key()).copied().unwrap_or(old));
    before.resources.iter().map(now).collect()
}

/// Returns the tasks sorted for comparing; the ledger itself has projects in the order in which they were applied.
fn in_order(tasks: &[Task]) -> Vec<&Task> {
    let mut all: Vec<&Task> = tasks.iter().collect();
    all.sort_by_key(|task| (&task.project, &task.host, &task.place, &task.identity));
    all
}

/// Tasks that got other arguments, such as a longer time to wait, and changed nothing: by their number, the identity that they had before.
/// Many modules tell what they manage only when they change it, so such a task is known by its place in the playbook. If there are now
/// more or fewer of them there, as after a loop has lost an item, nobody can tell which is which.
fn reworded(old: &[Task], seen: &[Seen]) -> HashMap<usize, String> {
    type Place<'a> = (&'a str, &'a str, &'a str, &'a str);
    let words: HashSet<(&str, &str, &str)> = seen.iter().map(|s| (&*s.record.host, &*s.module, &*s.record.identity)).collect();
    let mut before: HashMap<Place<'_>, Vec<&Task>> = HashMap::new();
    for task in old.iter().filter(|task| task.dropped.is_none() && !words.contains(&(&*task.host, &*task.module, &*task.identity))) {
        before.entry((&task.project, &task.host, &task.module, &task.place)).or_default().push(task);
    }
    let known: HashSet<(&str, &str, &str)> = old.iter().map(|task| (&*task.host, &*task.module, &*task.identity)).collect();
    let mut now: HashMap<Place<'_>, Vec<usize>> = HashMap::new();
    for (number, seen) in seen.iter().enumerate().filter(|(_, seen)| !seen.changed && seen.resources.is_empty()) {
        let Record { project, host, place, identity, .. } = &seen.record;
        if !known.contains(&(host, &seen.module, identity)) {
            now.entry((project, host, &seen.module, place)).or_default().push(number);
        }
    }
    let pairs = now.into_iter().filter_map(|(place, numbers)| Some((before.get(&place).filter(|b| b.len() == numbers.len())?, numbers)));
    pairs.flat_map(|(before, numbers)| numbers.into_iter().zip(before.iter().map(|task| task.identity.clone()))).collect()
}

/// Removes and returns the ledger's earlier entry for a task: the one with the same identity, with its former identity `earlier`, or with
/// the same resources.
fn take(old: &mut Vec<Task>, seen: &Seen, earlier: Option<&str>) -> Option<Task> {
    let own = |task: &Task| (&task.project, &task.host, &task.module) == (&seen.record.project, &seen.record.host, &seen.module);
    let same = |task: &Task| {
        let (ours, theirs) = (&seen.resources, &task.resources);
        !ours.is_empty() && ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(a, b)| a.is(b))
    };
    let words = |identity: &str| old.iter().position(|task| own(task) && task.identity == identity);
    let words = words(&seen.record.identity).or_else(|| words(earlier?));
    let at = words.or_else(|| old.iter().position(|task| own(task) && same(task)))?;
    Some(old.remove(at))
}

#[cfg(test)]
mod tests;
