//! The order of a play's notifying tasks, includes and flushes, which determines where a handler
//! that an earlier run left pending belongs.
//!
//! A task's *key* identifies it across runs. It has one component for each enclosing include and
//! one for the task. Line numbers and most arguments are left out, because users edit the playbook
//! between a failed run and the next.

use super::records::skipped::definition_digest;
use crate::graph::check::has_template;
use crate::graph::{Step, StepKind};
use crate::vars::PlayInstance;
use data_encoding::HEXLOWER;
use language::yaml::Node;
use sha2::{Digest, Sha256};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// The arguments that distinguish tasks without a name.
const IDENTIFYING_ARGUMENTS: [&str; 4] = ["dest", "path", "name", "file"];

/// A step of a play. Only notifying tasks and includes have a key.
pub(crate) struct OutlineStep {
    pub(crate) step: Arc<Step>,
    key: Option<Arc<str>>,
}

impl OutlineStep {
    pub(crate) fn has_key(&self, key: &str) -> bool {
        self.key.as_deref() == Some(key)
    }

    /// Returns true if this is the task with that key, or an include that leads to it.
    pub(crate) fn leads_to(&self, key: &str) -> bool {
        let rest = self.key.as_deref().and_then(|own| key.strip_prefix(own));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('['))
    }

    pub(crate) fn notifies(&self, name: &str) -> bool {
        notified_names(&self.step).iter().any(|node| node.as_str() == Some(name))
    }

    /// Like `notifies`, but also true if that is unknown until the step runs.
    pub(crate) fn may_notify(&self, name: &str) -> bool {
        self.notifies(name)
            || self.step.is_include()
            || notified_names(&self.step).iter().any(has_template)
    }
}

/// The steps that an include added for some hosts.
struct Included {
    hosts: HashSet<Arc<str>>,
    steps: Vec<OutlineStep>,
}

/// The steps of a play, including those of the includes that have run.
pub(crate) struct PlayOutline {
    steps: Vec<OutlineStep>,
    /// By the include's step ID.
    included: HashMap<u32, Vec<Included>>,
    /// For each included step, the step ID of its include.
    parents: HashMap<u32, u32>,
    keys: HashMap<u32, Arc<str>>,
    /// For each included step, the digests of the includes that led to it.
    include_chains: HashMap<u32, Arc<[String]>>,
    /// The `Step::awaited_changes` of all steps.
    awaited_changes: HashSet<String>,
    has_includes: bool,
}

impl PlayOutline {
    pub(crate) fn new(steps: &[Arc<Step>]) -> PlayOutline {
        let mut keys = HashMap::new();
        PlayOutline {
            steps: assign_keys(steps, "", &mut keys),
            included: HashMap::new(),
            parents: HashMap::new(),
            keys,
            include_chains: HashMap::new(),
            awaited_changes: steps.iter().flat_map(|step| step.awaited_changes()).collect(),
            has_includes: steps.iter().any(|step| step.is_include()),
        }
    }

    /// Returns false if no step can depend on a change in `variable`.
    pub(crate) fn may_await_change(&self, variable: &str) -> bool {
        self.has_includes || self.awaited_changes.contains(variable)
    }

    /// Removes the steps that `--start-at-task` skips.
    pub(crate) fn retain(&mut self, selected: &[Arc<Step>]) {
        let selected: HashSet<u32> = selected.iter().map(|step| step.id).collect();
        self.steps.retain(|entry| selected.contains(&entry.step.id));
    }

    /// Adds the steps of one loop item of an include, unless a handler includes them.
    pub(crate) fn add_included(
        &mut self,
        include: &Step,
        item_index: usize,
        steps: &[Arc<Step>],
        hosts: &[Arc<str>],
    ) {
        let Some(key) = self.key(include.id) else { return };
        let chain: Arc<[String]> = self
            .include_chain(include.id)
            .into_iter()
            .chain(include.task().map(|task| definition_digest(task)))
            .collect();
        self.include_chains.extend(steps.iter().map(|step| (step.id, chain.clone())));
        self.parents.extend(steps.iter().map(|step| (step.id, include.id)));
        self.awaited_changes.extend(steps.iter().flat_map(|step| step.awaited_changes()));
        let steps = assign_keys(steps, &format!("{key}[{item_index}]"), &mut self.keys);
        let hosts = hosts.iter().cloned().collect();
        self.included.entry(include.id).or_default().push(Included { hosts, steps });
    }

    pub(crate) fn include_chain(&self, step_id: u32) -> Vec<String> {
        self.include_chains.get(&step_id).map(|chain| chain.to_vec()).unwrap_or_default()
    }

    /// Returns true if an include has added a step, directly or through other includes.
    pub(crate) fn is_included_by(&self, step_id: u32, include_id: u32) -> bool {
        std::iter::successors(self.parents.get(&step_id), |id| self.parents.get(id))
            .any(|id| *id == include_id)
    }

    /// Returns the step ID of the last task that an include has so far added for a host.
    pub(crate) fn last_included_task(&self, host: &str, include_id: u32) -> Option<u32> {
        let item = self.included.get(&include_id)?.iter().rfind(|it| it.hosts.contains(host))?;
        let last = item.steps.iter().rfind(|entry| !entry.step.is_end())?.step.id;
        self.last_included_task(host, last).or(Some(last))
    }

    pub(crate) fn key(&self, step_id: u32) -> Option<Arc<str>> {
        self.keys.get(&step_id).cloned()
    }

    /// Returns a host's steps in order. An include that has run is replaced by its steps.
    pub(crate) fn steps_of(&self, host: &str) -> Vec<&OutlineStep> {
        let mut ordered = Vec::new();
        let mut stack: Vec<&OutlineStep> = self.steps.iter().rev().collect();
        while let Some(entry) = stack.pop() {
            let all = self.included.get(&entry.step.id).into_iter().flatten();
            let included: Vec<&Included> = all.filter(|item| item.hosts.contains(host)).collect();
            if included.is_empty() {
                ordered.push(entry);
            }
            stack.extend(included.into_iter().flat_map(|item| &item.steps).rev());
        }
        ordered
    }
}

/// A play that has not started. Hosts store handlers by play name, which need not be unique.
pub(crate) struct UpcomingPlay {
    pub(crate) name: String,
    pub(crate) hosts: Vec<String>,
    pub(crate) instance: Arc<PlayInstance>,
    pub(crate) outline: PlayOutline,
}

fn assign_keys(
    steps: &[Arc<Step>],
    prefix: &str,
    keys: &mut HashMap<u32, Arc<str>>,
) -> Vec<OutlineStep> {
    let mut occurrences: HashMap<String, usize> = HashMap::new();
    let outline_step = |step: &Arc<Step>| {
        let key = digest(step).map(|digest| {
            let count = occurrences.entry(digest.clone()).or_default();
            *count += 1;
            Arc::<str>::from(format!("{prefix}{digest}-{count}"))
        });
        keys.extend(key.clone().map(|key| (step.id, key)));
        OutlineStep { step: step.clone(), key }
    };
    steps.iter().map(outline_step).collect()
}

/// Returns the digest of a notifying task or an include. It covers the tags, so that `--tags` does
/// not change the numbering of otherwise equal tasks.
fn digest(step: &Step) -> Option<String> {
    let notified = notified_names(step);
    let task = step.task().filter(|_| step.is_include() || !notified.is_empty())?;
    let arguments =
        task.action.args.iter().filter(|(name, _)| IDENTIFYING_ARGUMENTS.contains(&name.as_str()));
    let file = task.action.free_form.iter().filter(|_| step.is_include());
    let subject = arguments.map(|(_, node)| node).chain(file).filter(|_| task.name.is_none());
    let mut parts =
        vec![step.context.role.as_ref().map_or("", |role| role.name.as_str()), step.module()];
    parts.extend(task.name.iter().chain(subject).chain(notified).filter_map(Node::as_str));
    parts.extend(step.context.tags.iter().map(String::as_str));
    Some(HEXLOWER.encode(&Sha256::digest(parts.join("\n"))[..6]))
}

/// Returns the unrendered names that a task notifies.
fn notified_names(step: &Step) -> &[Node] {
    let StepKind::Task(task) = &step.kind else { return &[] };
    let Some(node) = task.notify.as_ref().or(step.context.notify.last()) else { return &[] };
    node.as_list().unwrap_or(std::slice::from_ref(node))
}
