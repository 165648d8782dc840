//! Tracks the tasks in a plan that install system packages, and predicts which packages they will
//! request on a host. The host resolves them all at once, because a package manager takes about as
//! long for one package as for a hundred.
//!
//! Only tasks that are already loaded are considered: the run's plays and the includes expanded so
//! far. Loading more would register the plugins of roles that may never run.

use crate::graph::{Context, Step};
use crate::vars::{Fleet, HostScope, PlayInstance};
use language::locks::lock;
use language::template::{Condition, Templates, speculatively};
use language::yaml::Node;
use playbook::Task;
use protocol::value::{Map, Value};
use std::collections::{HashSet, VecDeque};
use std::sync::{Arc, Mutex};

/// The maximum number of names in a prediction, and of items examined per loop.
const MAX_PACKAGES: usize = 1000;
/// A longer string is not a package name. This limit ensures that a prediction fits in one message.
const MAX_NAME_BYTES: usize = 200;

/// Keywords that make a task install on another host, or limit its concurrency.
const EXCLUDING_KEYWORDS: [&str; 3] = ["connection", "delegate_to", "throttle"];

/// The package installation tasks of a play or of one of its includes.
struct TaskGroup {
    play: Arc<PlayInstance>,
    steps: Vec<Arc<Step>>,
    /// The hosts that run these tasks. Empty for a play whose hosts will only be added by earlier
    /// plays.
    hosts: HashSet<String>,
}

/// The tasks of a plan that install system packages.
#[derive(Default)]
pub(crate) struct PackageTasks {
    /// The tasks of the running batch, with the most recent include first.
    running: Mutex<VecDeque<Arc<TaskGroup>>>,
    /// The tasks of each play that has not started.
    upcoming: Mutex<VecDeque<Option<Arc<TaskGroup>>>>,
}

/// Returns true if a task installs system packages that can be resolved together with those of
/// other tasks.
pub(crate) fn can_batch_packages(module: &str, context: &Context) -> bool {
    modules::registry::traits(module).resolves_packages_ahead
        && EXCLUDING_KEYWORDS.iter().all(|keyword| context.innermost_keyword(keyword).is_none())
}

impl TaskGroup {
    /// Selects the steps that install packages. Returns `None` if there are none.
    fn of(
        play: &Arc<PlayInstance>,
        steps: &[Arc<Step>],
        hosts: &[impl AsRef<str>],
    ) -> Option<Arc<TaskGroup>> {
        let steps: Vec<Arc<Step>> = steps
            .iter()
            .filter(|step| can_batch_packages(step.module(), &step.context))
            .cloned()
            .collect();
        let hosts = hosts.iter().map(|host| host.as_ref().to_owned());
        (!steps.is_empty())
            .then(|| Arc::new(TaskGroup { play: play.clone(), steps, hosts: hosts.collect() }))
    }
}

impl PackageTasks {
    /// Adds the run's next play. Called before any play has started.
    pub(crate) fn add_upcoming_play(&self, play: &Arc<PlayInstance>, steps: &[Arc<Step>]) {
        lock(&self.upcoming).push_back(TaskGroup::of(play, steps, &play.all_hosts));
    }

    /// Records that the next play is starting.
    pub(crate) fn begin_play(&self) {
        lock(&self.upcoming).pop_front();
    }

    /// Records that a batch of the current play is starting with these steps.
    pub(crate) fn begin_batch(&self, play: &Arc<PlayInstance>, steps: &[Arc<Step>]) {
        *lock(&self.running) = TaskGroup::of(play, steps, &play.batch).into_iter().collect();
    }

    /// Adds the steps included by hosts of the running batch. Each part lists its hosts.
    pub(crate) fn add_included<'a>(
        &self,
        play: &Arc<PlayInstance>,
        parts: impl DoubleEndedIterator<Item = (&'a [Arc<Step>], &'a [Arc<str>])>,
    ) {
        let mut running = lock(&self.running);
        parts
            .rev()
            .filter_map(|(steps, hosts)| TaskGroup::of(play, steps, hosts))
            .for_each(|group| running.push_front(group));
    }

    /// Returns the packages that the tasks are likely to install on a host, based on its current
    /// variables. This includes the packages of tasks that have already run, which the host
    /// recognizes as installed. `manager` is the calling module.
    pub(crate) fn predict_packages(
        &self,
        fleet: &Arc<Fleet>,
        templates: &Templates,
        host: &str,
        manager: &str,
    ) -> Vec<String> {
        let applies_to_host =
            |group: &&Arc<TaskGroup>| group.hosts.is_empty() || group.hosts.contains(host);
        let mut groups: Vec<Arc<TaskGroup>> =
            lock(&self.running).iter().filter(applies_to_host).cloned().collect();
        groups.extend(lock(&self.upcoming).iter().flatten().filter(applies_to_host).cloned());
        let uses_same_manager = |step: &&Arc<Step>| {
            [manager, step.module()].contains(&"package")
                || (manager == "apt") == (step.module() == "apt")
        };
        let steps = groups.iter().flat_map(|group| {
            group.steps.iter().filter(uses_same_manager).map(move |step| (group, step))
        });
        let names = steps.flat_map(|(group, step)| {
            let scope = HostScope::of_host(fleet, host)
                .in_play(group.play.clone())
                .in_context(step.context.clone());
            speculatively(|| PackagePredictor { templates, step }.packages(&scope))
                .unwrap_or_default()
        });
        let mut seen = HashSet::new();
        names
            .filter(|name| name.len() <= MAX_NAME_BYTES && seen.insert(name.clone()))
            .take(MAX_PACKAGES)
            .collect()
    }
}

/// Renders as much of a task as possible before its turn.
struct PackagePredictor<'a> {
    templates: &'a Templates,
    step: &'a Step,
}

impl PackagePredictor<'_> {
    /// Returns the packages of all the task's items, or `None` if they cannot be determined or are
    /// hidden.
    fn packages(&self, scope: &HostScope) -> Option<Vec<String>> {
        let task =
            self.step.task().filter(|_| self.step.context.innermost_keyword("no_log").is_none())?;
        let Some(task_loop) = &task.looped else { return self.item_packages(task, scope) };
        let items = match &task_loop.lookup {
            None => self.value(&task_loop.items, scope)?,
            Some(name) => self
                .templates
                .lookup(name, &task_loop.items, &task.action.module, &scope.template_scope())
                .ok()
                .filter(is_safe_to_send)?,
        };
        let variable = task
            .loop_control
            .as_ref()
            .and_then(|control| control.get("loop_var")?.as_str())
            .unwrap_or("item");
        let scopes =
            items.as_list()?.iter().take(MAX_PACKAGES).map(|item| {
                scope.with_locals(Map::from_iter([(Value::str(variable), item.clone())]))
            });
        Some(scopes.filter_map(|scope| self.item_packages(task, &scope)).flatten().collect())
    }

    /// Returns the packages that the task installs in this scope. A condition that cannot be
    /// evaluated yet is treated as true.
    fn item_packages(&self, task: &Task, scope: &HostScope) -> Option<Vec<String>> {
        let is_false = |condition: &Node| {
            matches!(
                self.templates.evaluate_condition(condition, &scope.template_scope()),
                Ok(Condition::False)
            )
        };
        if self.step.context.when.iter().any(is_false) {
            return None;
        }
        let argument = |names: &[&str]| {
            task.action
                .args
                .iter()
                .find(|(name, _)| names.contains(&name.as_str()))
                .map(|(_, node)| node)
        };
        let state = argument(&["state"])
            .map_or(Some(Value::str("present")), |state| self.value(state, scope))?;
        if !matches!(state.as_str()?, "present" | "installed" | "latest" | language::template::OMIT)
        {
            return None;
        }
        let names = self.value(argument(&["name", "package", "pkg"])?, scope)?;
        let texts = names
            .as_list()
            .unwrap_or(std::slice::from_ref(&names))
            .iter()
            .filter_map(Value::as_str);
        Some(texts.flat_map(|text| text.split(',')).map(|name| name.trim().to_owned()).collect())
    }

    fn value(&self, node: &Node, scope: &HostScope) -> Option<Value> {
        self.templates.render_value(node, &scope.template_scope()).ok().filter(is_safe_to_send)
    }
}

/// Returns true if a value is safe to send to a host speculatively.
fn is_safe_to_send(value: &Value) -> bool {
    !value.has_secret()
}
