//! Evaluates the changed files that a report leaves unexplained again, under stated assumptions.
//!
//! Each assumption supplies something that the project lacks: facts, tags, hosts, or a caller for its
//! roles. Its results are marked as unknown, and never show that a file has no effect.

mod merge;

use super::outcome::Outcome;
use super::role_placeholders::DIRECTORY;
use super::survey::{Scope, Survey, Target};
use super::systems::System;
use super::workspace::{HEAD, Workspace};
use language::diagnostic::Diagnostic;
pub(super) use merge::Assumed;
use plan::review::FileStatus;
use protocol::value::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// An assumption is not tried if it needs more evaluations, each of one playbook with one inventory. It
/// would multiply the time of a diff that is slow already.
const MAX_EVALUATIONS: usize = 25;
/// The host that an unreadable inventory has outside its groups.
const UNGROUPED_PLACEHOLDER: &str = "unknown-host";

type Evaluated = Result<Outcome, Vec<Diagnostic>>;

/// What to assume in one evaluation.
struct Assumption {
    /// The system whose typical facts every host has.
    system: Option<System>,
    /// The tags that select tasks with `never`.
    tags: BTreeSet<String>,
    /// If set, only these made-up hosts are evaluated.
    hosts: Option<MadeUpHosts>,
}

struct MadeUpHosts {
    /// The groups without hosts, which get one each.
    groups: Vec<String>,
    /// The variables without which plays select no hosts.
    variables: BTreeSet<String>,
    /// True if the project's inventories have no hosts at all.
    is_only_inventory: bool,
}

impl Assumption {
    fn label(&self) -> String {
        let variables = self.hosts.iter().flat_map(|hosts| &hosts.variables);
        let mut options: Vec<String> = variables.map(|name| format!("-e {name}=HOST")).collect();
        if !self.tags.is_empty() {
            options.push(format!("--tags {}", Vec::from_iter(self.tags.clone()).join(",")));
        }
        let parts = [
            match &self.system {
                Some(system) => Some(format!("on a typical {} host", system.release_name())),
                None => self.hosts.as_ref().map(|_| "on a new host".to_owned()),
            },
            (!options.is_empty()).then(|| format!("with `{}`", options.join(" "))),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join(", ")
    }
}

struct Fallback<'a, 'w, F> {
    outcome: &'a mut Outcome,
    workspace: &'a mut Workspace<'w>,
    survey: &'a mut Survey,
    /// The files that no evaluation has explained yet, with their tags.
    gaps: BTreeMap<PathBuf, BTreeSet<String>>,
    evaluate: F,
}

/// Adds what assumptions reveal to `outcome`. `evaluate` compares the scopes of a survey.
pub(super) fn evaluate(
    outcome: &mut Outcome,
    workspace: &mut Workspace<'_>,
    survey: &mut Survey,
    evaluate: impl Fn(&mut Workspace<'_>, &mut Survey) -> Evaluated,
) {
    if !survey.standalone_roles.is_empty() || !outcome.review.new_problems.is_empty() {
        return;
    }
    let gaps = outcome.gaps.clone();
    let mut fallback = Fallback { outcome, workspace, survey, gaps, evaluate };
    fallback.assume_facts_and_tags();
    fallback.assume_hosts();
    fallback.assume_role_defaults();
}

impl<F: Fn(&mut Workspace<'_>, &mut Survey) -> Evaluated> Fallback<'_, '_, F> {
    /// Returns the system that the project states, or else those that changed files are named after.
    fn systems(&self) -> Vec<System> {
        if self.workspace.request.snapshot.is_some() {
            return Vec::new();
        }
        let stated = std::env::var(System::VARIABLE).ok().or(self.survey.stated_system.clone());
        if let Some(text) = stated {
            return Vec::from_iter(System::parse(&text));
        }
        let mut seen = BTreeSet::new();
        let named = self.gaps.keys().filter_map(|path| System::named_by(path));
        named.filter(|system| seen.insert(system.release_name())).collect()
    }

    fn tags(&self) -> BTreeSet<String> {
        let has_own_tags = !self.workspace.request.tags.is_empty();
        self.gaps.values().flatten().filter(|_| !has_own_tags).cloned().collect()
    }

    fn assume_facts_and_tags(&mut self) {
        let systems = if self.outcome.lacks_facts { self.systems() } else { Vec::new() };
        if systems.is_empty() && !self.tags().is_empty() {
            self.try_assumption(&Assumption { system: None, tags: self.tags(), hosts: None });
        }
        for system in systems.into_iter().map(Some) {
            self.try_assumption(&Assumption { system, tags: self.tags(), hosts: None });
        }
    }

    fn assume_hosts(&mut self) {
        let (request, project) = (&self.workspace.request, &self.outcome.project);
        if request.limit.is_some() || !request.inventory.is_empty() {
            return;
        }
        let notes = || self.gaps.keys().filter_map(|path| self.survey.files.get(path));
        let is_empty = |group: &&String| {
            project.groups.get(*group).is_none_or(Vec::is_empty)
                && !project.protections.contains_key(*group)
        };
        let is_group = |word: &&str| {
            !matches!(*word, "" | "all" | "localhost" | "ungrouped")
                && word.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-'))
                && !project.hosts.iter().flatten().any(|host| host == word)
        };
        let patterns = notes().flat_map(|note| &note.patterns).filter(|it| !it.contains("{{"));
        let words = patterns.flat_map(|pattern| pattern.split([',', ':', '&', ' ']));
        let mut groups: BTreeSet<String> = words.filter(is_group).map(str::to_owned).collect();
        let is_only_inventory = project.hosts.iter().flatten().all(|host| host == "localhost")
            && project.placeholders.is_empty();
        let is_owner = |group: &&String| notes().any(|note| note.owner.as_ref() == Some(*group));
        let others = request.group_names.iter().filter(|it| is_only_inventory || is_owner(it));
        groups.extend(others.cloned());
        let variables = notes().flat_map(|note| &note.pattern_variables);
        let hosts = MadeUpHosts {
            groups: groups.iter().filter(is_empty).cloned().collect(),
            variables: variables.filter(|_| request.extra_vars.is_empty()).cloned().collect(),
            is_only_inventory,
        };
        if is_only_inventory || !hosts.groups.is_empty() || !hosts.variables.is_empty() {
            let system = self.systems().into_iter().next();
            self.try_assumption(&Assumption { system, tags: self.tags(), hosts: Some(hosts) });
        }
    }

    /// Replaces a report without findings with that of the changed roles alone, if it has some. A mistake
    /// there does not count, because the role's real callers may supply what it lacks.
    fn assume_role_defaults(&mut self) {
        let Fallback { outcome, workspace, survey, evaluate, .. } = self;
        let files = &outcome.review.files;
        let mut unevaluated =
            files.iter().filter(|file| file.status != FileStatus::NoEffects).peekable();
        let Some(reason) = unevaluated.peek().and_then(|file| file.reason.clone()) else { return };
        let is_in_role =
            |path: &Path| survey.fallback_roles.iter().any(|it| path.starts_with(&it.directory));
        if outcome.comparison.has_differences()
            || !outcome.assumed.is_empty()
            || !unevaluated
                .all(|it| it.status == FileStatus::NotEvaluated && is_in_role(Path::new(&it.path)))
        {
            return;
        }
        survey.standalone_roles = std::mem::take(&mut survey.fallback_roles);
        let Ok(mut assumed) = evaluate(workspace, survey) else { return };
        if assumed.review.files.iter().any(|file| file.status == FileStatus::HasEffects)
            && assumed.review.new_problems.is_empty()
            && assumed.comparison.plan.totals().failed == 0
        {
            let label =
                format!("this assumes typical hosts and the role's defaults, since {reason}");
            assumed.comparison.plan.warnings.insert(0, label);
            **outcome = assumed;
        }
    }

    /// Evaluates the playbooks that may use the unexplained files. If that fails, the report stays as it is.
    fn try_assumption(&mut self, assumption: &Assumption) {
        let scopes = self.scopes(assumption);
        let count = scopes.iter().map(|it| it.targets.as_ref().map_or(1, Vec::len)).sum();
        if self.gaps.is_empty() || !(1..=MAX_EVALUATIONS).contains(&count) {
            return;
        }
        let label = assumption.label();
        tracing::debug!(label, files = ?self.gaps.keys(), "evaluating again under an assumption");
        let own_request = self.workspace.request.clone();
        let own_scopes = std::mem::replace(&mut self.survey.scopes, scopes);
        let request = &mut self.workspace.request;
        request.typical_facts =
            assumption.system.as_ref().map(|it| Value::from(it.facts()).to_json());
        if !assumption.tags.is_empty() {
            request.tags = assumption.tags.iter().cloned().chain(["all".to_owned()]).collect();
        }
        let mut is_ready = true;
        if let Some(hosts) = &assumption.hosts {
            request.group_names.clone_from(&hosts.groups);
            let variables = hosts.variables.iter();
            request
                .extra_vars
                .extend(variables.map(|name| format!("{name}={UNGROUPED_PLACEHOLDER}")));
            // A script is never run, so each group gets a placeholder host.
            is_ready = (self.workspace.trees.iter_mut()).all(|tree| {
                tree.add_file(&inventory_script(), b"#!/bin/sh\n", DIRECTORY, true).is_ok()
            });
        }
        let found = is_ready.then(|| (self.evaluate)(self.workspace, self.survey));
        (self.workspace.request, self.survey.scopes) = (own_request, own_scopes);
        if let Some(Ok(found)) = found {
            let assumed = Assumed::new(label, found, self.outcome);
            self.gaps.retain(|path, _| !assumed.explains(path));
            self.outcome.assumed.extend(Some(assumed).filter(Assumed::has_findings));
        }
    }

    /// Returns the scopes with only the playbooks that may use the unexplained files.
    fn scopes(&self, assumption: &Assumption) -> Vec<Scope> {
        let notes = || self.gaps.keys().filter_map(|path| self.survey.files.get(path));
        let is_relevant =
            |path: &Path| notes().any(|it| it.is_inventory || it.playbooks.contains(path));
        let (mut scopes, mut directories) = (self.survey.scopes.clone(), BTreeSet::new());
        scopes.retain_mut(|scope| {
            let Some(targets) = &mut scope.targets else { return assumption.hosts.is_none() };
            targets.retain(|target| is_relevant(&scope.directory.join(&target.playbook)));
            let Some(hosts) = &assumption.hosts else { return !targets.is_empty() };
            let mut names: Vec<String> = hosts
                .groups
                .iter()
                .map(|group| format!("{UNGROUPED_PLACEHOLDER}-in-{group}"))
                .collect();
            if hosts.is_only_inventory || !hosts.variables.is_empty() {
                names.push(UNGROUPED_PLACEHOLDER.to_owned());
            }
            let playbooks = scope.entry_points.iter().filter(|path| is_relevant(path));
            let playbooks = playbooks.filter_map(|path| path.strip_prefix(&scope.directory).ok());
            *targets = playbooks
                .map(|it| Target { playbook: it.to_owned(), hosts: Some(names.clone()) })
                .collect();
            let script = self.workspace.project.join(inventory_script()).display().to_string();
            scope.inventory.iter_mut().flatten().for_each(|sources| sources.push(script.clone()));
            // One inventory of each project is enough to supply the variables of all hosts.
            !targets.is_empty()
                && scope.inventory[HEAD].is_some()
                && directories.insert(scope.directory.clone())
        });
        scopes
    }
}

fn inventory_script() -> PathBuf {
    Path::new(DIRECTORY).join("groups")
}
