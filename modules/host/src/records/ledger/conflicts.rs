//! Finds resources that two projects declare differently, so that each apply reverses the other's.

use super::drift_check::DriftChecker;
use super::model::{Deployment, Ledger, ManagedProperties, TaskRecord};
use super::replay::ModuleRegistry;
use crate::Host;
use indexmap::IndexSet;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use std::collections::{HashMap, HashSet};

/// What a deployment declares, indexed to find another project's claims on the same resources.
struct ClaimIndex<'a> {
    deployment: &'a Deployment,
    declared_aspects: HashMap<&'a ResourceId, ManagedProperties>,
    /// The files that it edits with `lineinfile`, with the patterns that select the lines.
    patterns: HashSet<(&'a ResourceId, &'a str)>,
    task_identities: HashSet<&'a str>,
}

/// Returns the regular expression or search string by which a task selects lines.
fn line_pattern(task: &TaskRecord) -> Option<&str> {
    ["regexp", "regex", "search_string"].iter().find_map(|name| task.argument(name))
}

impl<'a> ClaimIndex<'a> {
    fn new(deployment: &'a Deployment) -> ClaimIndex<'a> {
        let mut claims = ClaimIndex {
            deployment,
            declared_aspects: HashMap::new(),
            patterns: HashSet::new(),
            task_identities: HashSet::new(),
        };
        for task in deployment.declared_tasks() {
            claims
                .task_identities
                .extend(task.args.is_some().then_some(task.invocation_digest.as_str()));
            for claim in &task.claims {
                if !claim.incidental || claim.id.is_named() {
                    *claims.declared_aspects.entry(&claim.id).or_default() |=
                        claim.managed_properties;
                }
                claims.patterns.extend(line_pattern(task).map(|pattern| (&claim.id, pattern)));
            }
        }
        claims
    }

    /// Returns true if this deployment declares a file's whole content, or its absence.
    fn owns_content(&self, id: &ResourceId) -> bool {
        self.declared_aspects.get(id).is_some_and(|aspects| {
            aspects.content || self.deployment.resources.get(id).is_some_and(|entry| entry.absent)
        })
    }

    /// Returns true if the other project's `task` and this deployment can disagree about a
    /// resource.
    fn may_conflict(&self, task: &TaskRecord, id: &ResourceId) -> bool {
        let file = &*id.whole();
        let selects_same_line =
            line_pattern(task).is_some_and(|pattern| self.patterns.contains(&(file, pattern)));
        // Search the claims last, because a copied directory has one for each file.
        let owns_our_file = || {
            self.deployment.resources.contains_key(id)
                && task
                    .claims
                    .iter()
                    .any(|claim| claim.id == *id && claim.managed_properties.content)
        };
        let is_crontab = id.named_kind() == Some(Kind::Crontab);
        self.declared_aspects.contains_key(id) && !is_crontab
            || self.owns_content(file)
            || selects_same_line
            || owns_our_file()
    }

    /// Returns true if this deployment declares an attribute that `change` affects.
    fn declares(&self, id: &ResourceId, change: &Change) -> bool {
        match self
            .declared_aspects
            .get(id)
            .filter(|_| id.is_path() && change.action == Action::Update)
        {
            Some(aspects) => change.fields.iter().any(|field| aspects.includes_field(&field.name)),
            None => true,
        }
    }
}

/// Returns the other projects' tasks that may conflict with `our_claims`.
fn conflicting_tasks<'a>(
    ledger: &'a Ledger,
    our_claims: &'a ClaimIndex<'a>,
) -> impl Iterator<Item = (&'a Deployment, Vec<&'a TaskRecord>)> {
    let other_deployments =
        ledger.deployments.iter().filter(|other| other.project != our_claims.deployment.project);
    let is_conflicting = |task: &&TaskRecord| {
        !our_claims.task_identities.contains(&*task.invocation_digest)
            && task.claims.iter().any(|claim| our_claims.may_conflict(task, &claim.id))
    };
    other_deployments
        .map(move |other| {
            (other, other.declared_tasks().filter(is_conflicting).collect::<Vec<_>>())
        })
        .filter(|(_, tasks)| !tasks.is_empty())
}

/// Returns false if no task of another project can conflict with the deployment.
pub(super) fn may_exist(ledger: &Ledger, deployment: &Deployment) -> bool {
    ledger.deployments.iter().any(|other| other.project != deployment.project)
        && conflicting_tasks(ledger, &ClaimIndex::new(deployment)).next().is_some()
}

fn conflict_warning(kind: &str, name: &str, other: &Deployment, task: &TaskRecord) -> String {
    format!(
        "{kind} {name} is declared differently by the project {} (task `{}`, {})",
        other.project, task.name, task.place
    )
}

/// Returns a warning for each resource that the current run leaves, or would leave, different from
/// another project's record.
pub(super) fn run_conflict_warnings(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    ledger: &Ledger,
    deployment: &Deployment,
) -> Vec<String> {
    if ledger.deployments.iter().all(|other| other.project == deployment.project) {
        return Vec::new();
    }
    let (our_claims, mut warnings) = (ClaimIndex::new(deployment), IndexSet::new());
    for (other, tasks) in conflicting_tasks(ledger, &our_claims) {
        let mut checker = DriftChecker::new(other);
        for task in tasks {
            let differences = checker.check(host, modules, task).differences;
            let conflicts = differences.iter().filter(|(id, change)| {
                our_claims.may_conflict(task, id) && our_claims.declares(id, change)
            });
            warnings.extend(
                conflicts
                    .map(|(_, change)| conflict_warning(&change.kind, &change.name, other, task)),
            );
        }
    }
    warnings.into_iter().collect()
}

/// Returns a warning for each `drifted` resource that is in the state which another project
/// declares.
pub(super) fn drift_conflict_warnings(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    ledger: &Ledger,
    deployment: &Deployment,
    drifted: &HashSet<ResourceId>,
) -> Vec<String> {
    if drifted.is_empty() {
        return Vec::new();
    }
    let files: HashSet<_> = drifted.iter().map(ResourceId::whole).collect();
    let (our_claims, mut warnings) = (ClaimIndex::new(deployment), IndexSet::new());
    for (other, tasks) in conflicting_tasks(ledger, &our_claims) {
        for task in tasks {
            let shared = task
                .claims
                .iter()
                .map(|claim| &claim.id)
                .filter(|id| our_claims.may_conflict(task, id));
            let shared: Vec<_> =
                shared.map(ResourceId::whole).filter(|id| files.contains(id)).collect();
            if shared.is_empty() {
                continue;
            }
            let differences = DriftChecker::new(other).check(host, modules, task).differences;
            let differing: HashSet<_> = differences.iter().map(|(id, _)| id.whole()).collect();
            let satisfied = shared.into_iter().filter(|id| !differing.contains(id));
            warnings.extend(
                satisfied
                    .filter_map(|id| deployment.resources.get(&*id))
                    .map(|entry| conflict_warning(&entry.kind, &entry.name, other, task)),
            );
        }
    }
    warnings.into_iter().collect()
}
