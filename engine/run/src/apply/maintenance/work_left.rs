//! Finds the hosts that match their records, and still are not in the intended state.

use super::record::MachineRecord;
use crate::apply::run::records::commit::is_ancestor;
use host::ledger::{Commit, Generation, InventoryId, RevokedAccess, RunOutcome};
use indexmap::{IndexMap, IndexSet};
use protocol::model::resource::ResourceId;
use serde::Serialize;
use std::collections::{HashMap, HashSet};
use std::path::Path;

/// Something that earlier runs have left to do on a host.
#[derive(Debug, Serialize)]
pub struct WorkLeft {
    /// The host.
    pub host: String,
    /// The kind of work.
    pub kind: WorkKind,
    /// A description.
    pub message: String,
    /// The command for each choice.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hints: Vec<String>,
    /// The description of this entry together with many similar ones.
    #[serde(skip)]
    pub summary: Option<String>,
}

impl WorkLeft {
    pub(super) fn new(host: &str, kind: WorkKind, message: String) -> WorkLeft {
        WorkLeft { host: host.to_owned(), kind, message, hints: Vec::new(), summary: None }
    }
}

/// Why work is left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkKind {
    /// A run has failed, was interrupted or was rolled back.
    UnfinishedRun,
    /// A resource that was to be pruned still exists.
    Removal,
    /// A prune could not tell whether a resource is still declared.
    Undecided,
    /// An account, membership, key or sudo rule has outlived its task.
    Access,
    /// The ledger was damaged, or a run could not be recorded.
    RecordGap,
    /// The host has no record, so nothing was checked.
    NoRecord,
    /// Other hosts have a newer commit.
    OlderCommit,
    /// An undo has reverted an apply, which the playbook may still declare.
    UndoneRun,
}

impl WorkKind {
    /// Returns false if the entry only explains a host's state. Hosts differ in their commits during
    /// every staged rollout, and the changes of an undo are drift, which can be ignored.
    pub fn is_pending(self) -> bool {
        !matches!(self, WorkKind::OlderCommit | WorkKind::UndoneRun)
    }
}

/// The runs of one host by project, oldest first.
type ProjectRuns<'a> = IndexMap<&'a str, Vec<&'a Generation>>;

/// Groups a host's runs by project. If a project has runs with `inventory`, its others are left out.
fn runs_by_project<'a>(record: &'a MachineRecord, inventory: &InventoryId) -> ProjectRuns<'a> {
    let mut projects = ProjectRuns::new();
    for run in record.generations() {
        projects.entry(&run.project).or_default().push(run);
    }
    for runs in
        projects.values_mut().filter(|runs| runs.iter().any(|run| run.inventory == *inventory))
    {
        runs.retain(|run| run.inventory == *inventory);
    }
    projects
}

pub(super) fn is_whole_success(run: &Generation) -> bool {
    run.outcome == RunOutcome::Succeeded && !run.omits_tasks && !run.is_undo
}

/// Describes each project whose last run on a host did not succeed.
pub(super) fn unfinished_runs(
    record: &MachineRecord,
    project: Option<&str>,
    inventory: &InventoryId,
) -> Vec<WorkLeft> {
    let is_selected = |name: &str| project.is_none_or(|project| project == name);
    // The run that did the work may have reached only some of the users that the failed run had.
    let copies = || {
        record
            .summaries()
            .flat_map(|part| &part.generations)
            .filter(|run| run.host == record.recorded_name)
    };
    let finished: HashSet<&String> =
        copies().filter(|run| !run.has_work_left).map(|run| &run.id).collect();
    let mut messages = IndexSet::new();
    for (name, runs) in
        runs_by_project(record, inventory).iter().filter(|(name, _)| is_selected(name))
    {
        let mut since_success = runs.iter().rev().take_while(|run| !is_whole_success(run));
        let Some(run) = since_success.find(|run| !finished.contains(&run.id)) else { continue };
        let command = if run.is_undo {
            "undo"
        } else if run.is_destroy {
            "destroy"
        } else {
            "apply"
        };
        let outcome =
            if copies().any(|copy| copy.id == run.id && copy.outcome == RunOutcome::RolledBack) {
                "failed and was rolled back"
            } else if run.outcome == RunOutcome::Interrupted {
                "did not finish"
            } else {
                "failed"
            };
        messages.insert(format!("the {command} of {name} at {} {outcome}", run.began));
    }
    for owner in record.summaries().flat_map(|part| &part.unended) {
        if owner.host == record.recorded_name && is_selected(&owner.project) {
            messages.insert(format!(
                "an apply of {} did not finish, or is still running",
                owner.project
            ));
        }
    }
    let describe = |message| WorkLeft::new(&record.host, WorkKind::UnfinishedRun, message);
    messages.into_iter().map(describe).collect()
}

/// Describes each of the `drifted` projects whose last run on a host was an undo.
pub(super) fn undone_runs(
    record: &MachineRecord,
    drifted: &HashSet<&str>,
    inventory: &InventoryId,
) -> Vec<WorkLeft> {
    let describe = |(name, runs): (&str, Vec<&Generation>)| {
        let undo = runs.last().filter(|run| run.is_undo && drifted.contains(name))?;
        let message = format!("an apply of {name} was undone at {} by {}", undo.began, undo.by);
        let hint = "revert that change in the playbook too, or the next apply repeats it";
        Some(WorkLeft {
            hints: vec![hint.to_owned()],
            ..WorkLeft::new(&record.host, WorkKind::UndoneRun, message)
        })
    };
    runs_by_project(record, inventory).into_iter().filter_map(describe).collect()
}

/// Describes each host that has a project at an older commit than another host.
pub(super) fn older_commits(
    records: &[&MachineRecord],
    project: Option<&str>,
    inventory: &InventoryId,
) -> Vec<WorkLeft> {
    let mut projects: IndexMap<&str, Vec<(u64, &Commit, &String)>> = IndexMap::new();
    for record in records {
        let all = runs_by_project(record, inventory);
        for (name, runs) in
            all.iter().filter(|(name, _)| project.is_none_or(|project| project == **name))
        {
            // A playbook that imports this one has applied it too.
            let importing = all.values().flatten().filter(|run| run.playbooks.contains(*name));
            let last = importing
                .chain(runs)
                .filter(|run| is_whole_success(run))
                .max_by_key(|run| run.number);
            if let Some(run) = last.filter(|run| !run.is_destroy)
                && let Some(commit) = &run.commit
            {
                projects.entry(name).or_default().push((run.number, commit, &record.host));
            }
        }
    }
    let mut work = Vec::new();
    for (name, mut hosts) in projects {
        hosts.sort_by_key(|(number, ..)| *number);
        // The commit that was applied last is the newest, unless git knows better.
        let mut ancestry: HashMap<(&str, &str), bool> = HashMap::new();
        let mut newest = hosts[0].1;
        for (_, commit, _) in hosts.iter().copied() {
            let is_older = || is_ancestor(Path::new("."), &commit.id, &newest.id) == Some(true);
            if commit.id != newest.id
                && !*ancestry.entry((&commit.id, &newest.id)).or_insert_with(is_older)
            {
                newest = commit;
            }
        }
        work.extend(hosts.iter().filter(|(_, commit, _)| commit.id != newest.id).map(
            |(_, commit, host)| {
                let message =
                    format!("{name} is at the older commit {commit}; other hosts have {newest}");
                WorkLeft::new(host, WorkKind::OlderCommit, message)
            },
        ));
    }
    work
}

/// What projects have revoked on any of the checked hosts.
pub(super) struct Revocations<'a> {
    /// Each with its project.
    distinct: Vec<&'a (String, RevokedAccess)>,
    /// Whether the first commit precedes the second.
    ancestry: HashMap<(String, String), bool>,
}

impl<'a> Revocations<'a> {
    pub(super) fn new(all: impl Iterator<Item = &'a (String, RevokedAccess)>) -> Revocations<'a> {
        let mut seen = HashSet::new();
        let distinct =
            all.filter(|(project, access)| seen.insert((project.clone(), access.id.clone())));
        Revocations { distinct: distinct.collect(), ancestry: HashMap::new() }
    }

    /// Describes the `declared` access of a host that the revoking commit has never reached.
    pub(super) fn missed_by(
        &mut self,
        record: &MachineRecord,
        declared: &HashSet<&ResourceId>,
        inventory: &InventoryId,
    ) -> Vec<WorkLeft> {
        let (runs, mut work) = (runs_by_project(record, inventory), Vec::new());
        for (project, access) in
            self.distinct.iter().filter(|(_, access)| declared.contains(&access.id))
        {
            let applies = |run: &&&Generation| {
                is_whole_success(run)
                    && (run.project == *project || run.playbooks.contains(project))
            };
            let last = runs.values().flatten().filter(applies).max_by_key(|run| run.number);
            let Some(applied) = last.and_then(|run| run.commit.as_ref()) else { continue };
            let RevokedAccess { label, commit, .. } = access;
            let precedes = || {
                applied.id != commit.id
                    && is_ancestor(Path::new("."), &applied.id, &commit.id) == Some(true)
            };
            if *self
                .ancestry
                .entry((applied.id.clone(), commit.id.clone()))
                .or_insert_with(precedes)
            {
                let message = format!(
                    "{label} was revoked on other hosts by commit {commit}, which was not applied here"
                );
                let hint = "apply the playbook with `--prune`; if no play selects the host, see `engine destroy --check --limit HOST`";
                work.push(WorkLeft {
                    hints: vec![hint.to_owned()],
                    ..WorkLeft::new(&record.host, WorkKind::Access, message)
                });
            }
        }
        work
    }
}
