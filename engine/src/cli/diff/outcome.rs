//! Combines the comparisons of all scopes into one report.

use super::accounting::Accounts;
use super::fallback::Assumed;
use super::request::ProjectSummary;
use super::scope::ComparedScope;
use super::survey::Survey;
use super::workspace::HEAD;
use indexmap::{IndexMap, IndexSet};
use language::offline::{Cause, CauseKind};
use plan::document::Base;
use plan::review::{self, Review, UnknownCause};
use protocol::withheld::NOT_SHOWN;
use run::declarations::Comparison;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

/// How the work tree differs from its base.
pub(super) struct Outcome {
    /// The first scope's comparison, with the plans of the others appended.
    pub(super) comparison: Comparison,
    pub(super) base: Base,
    pub(super) project: ProjectSummary,
    pub(super) review: Review,
    /// True if the revisions differ, or may differ.
    pub(super) has_differences: bool,
    /// True if mistakes keep every play on the command line from being evaluated.
    pub(super) is_unusable: bool,
    /// See [`Accounts::gaps`].
    pub(super) gaps: BTreeMap<PathBuf, BTreeSet<String>>,
    /// True if facts may make more of the report known.
    pub(super) lacks_facts: bool,
    /// What further evaluations have found under assumptions.
    pub(super) assumed: Vec<Assumed>,
}

impl Outcome {
    pub(super) fn combine(
        base: Base,
        checkout: &Path,
        mut scopes: Vec<ComparedScope<'_>>,
        accounts: Accounts,
        is_discovered: bool,
    ) -> Outcome {
        qualify_shared_hosts(&mut scopes);
        let has_differences =
            accounts.may_differ || scopes.iter().any(|scope| scope.comparison.has_differences());
        let is_unusable =
            !is_discovered && scopes.iter().all(|scope| scope.summaries[HEAD].is_unusable());
        let mut review = Review { files: accounts.files, ..Review::default() };
        review.scopes.extend(scopes.iter().filter(|_| is_discovered).map(describe_scope));
        let (mut project, mut causes) = (ProjectSummary::default(), accounts.causes);
        let host_changes = scopes.iter().flat_map(|scope| &scope.host_changes);
        review.hosts = host_changes.collect::<IndexSet<_>>().into_iter().cloned().collect();
        // A role that its condition skips on every host is loaded, but explains nothing.
        if scopes.iter().any(|scope| !scope.role_users.is_empty()) {
            causes.retain(|cause| {
                cause.kind != CauseKind::Role
                    || scopes.iter().any(|scope| scope.role_users.contains_key(&cause.name))
            });
        }
        causes.extend(scopes.iter().flat_map(|scope| &scope.causes).cloned());
        review.causes = describe_causes(&causes, &scopes);
        let summaries = scopes.iter().flat_map(|scope| &scope.summaries);
        let lacks_facts = summaries
            .flat_map(|it| it.findings.causes.values())
            .any(|it| it.kind == CauseKind::DynamicName || *it == Cause::facts());
        let (mut new_problems, mut old_problems, mut comparisons) =
            (IndexSet::new(), IndexSet::new(), Vec::new());
        let mut variables: IndexMap<_, Vec<String>> = IndexMap::new();
        for mut scope in scopes {
            let [_, summary] = scope.summaries;
            let relative = |path: &Path| path.strip_prefix(checkout).unwrap_or(path).to_owned();
            project.playbooks.extend(summary.playbooks.iter().map(|path| relative(path)));
            project.sources.extend(
                summary.sources.iter().map(|path| relative(Path::new(path)).display().to_string()),
            );
            for (group, hosts) in summary.groups {
                project.groups.entry(group).or_default().extend(hosts);
            }
            project.hosts.get_or_insert_default().extend(summary.hosts.into_iter().flatten());
            project.protections.extend(summary.protections);
            project.placeholders.extend(summary.placeholders);
            new_problems.extend(scope.new_problems);
            old_problems.extend(scope.old_problems);
            review.settings.append(&mut scope.comparison.settings);
            review.removed_commands.append(&mut scope.comparison.removed_commands);
            review.conditional_removals.append(&mut scope.comparison.conditional_removals);
            for mut change in scope.comparison.variables.drain(..) {
                let Some(is_hidden) = accounts.variables.get(&change.name) else { continue };
                if *is_hidden {
                    let after =
                        if change.before.is_some() { plan::HIDDEN_CHANGE } else { NOT_SHOWN };
                    change.before = change.before.map(|_| NOT_SHOWN.to_owned());
                    change.after = change.after.map(|_| after.to_owned());
                }
                variables
                    .entry((change.name, change.before, change.after))
                    .or_default()
                    .extend(change.hosts);
            }
            comparisons.push(scope.comparison);
        }
        review.variables.extend(variables.into_iter().map(|((name, before, after), hosts)| {
            review::VariableChange { name, before, after, hosts }
        }));
        review.removed_commands = review::merge_entries(review.removed_commands);
        review.conditional_removals = review::merge_entries(review.conditional_removals);
        review.new_problems = new_problems.difference(&old_problems).cloned().collect();
        review.old_problems = Vec::from_iter(old_problems);
        let comparison = comparisons.into_iter().reduce(|mut all, mut next| {
            all.plan.plays.append(&mut next.plan.plays);
            all.plan.left.append(&mut next.plan.left);
            next.plan.warnings.retain(|warning| !all.plan.warnings.contains(warning));
            all.plan.warnings.append(&mut next.plan.warnings);
            all
        });
        Outcome {
            comparison: comparison.unwrap_or_default(),
            base,
            project,
            review,
            has_differences,
            is_unusable,
            gaps: accounts.gaps,
            lacks_facts,
            assumed: Vec::new(),
        }
    }

    /// Adds the broken Jinja in the files that were not evaluated, unless the report has a mistake already.
    pub(super) fn add_syntax_errors(&mut self, survey: &Survey) {
        if self.review.new_problems.is_empty() && self.comparison.plan.totals().failed == 0 {
            let notes = self.gaps.keys().filter_map(|path| survey.files.get(path));
            self.review.new_problems.extend(notes.filter_map(|note| note.syntax_error.clone()));
        }
    }
}

/// Groups the causes by their remedy.
fn describe_causes(causes: &BTreeSet<Cause>, scopes: &[ComparedScope<'_>]) -> Vec<UnknownCause> {
    let mut by_remedy: IndexMap<&str, (IndexSet<String>, BTreeSet<String>)> = IndexMap::new();
    for cause in causes.iter().filter(|cause| cause.kind != CauseKind::Mistake) {
        let (inputs, playbooks) = by_remedy.entry(cause.kind.remedy()).or_default();
        inputs.insert(cause.to_string());
        if cause.kind == CauseKind::Role {
            let users = scopes.iter().filter_map(|scope| scope.role_users.get(&cause.name));
            playbooks.extend(users.flatten().map(|path| path.display().to_string()));
        }
    }
    let causes = by_remedy.into_iter().map(|(remedy, (inputs, playbooks))| UnknownCause {
        inputs: Vec::from_iter(inputs),
        playbooks: Vec::from_iter(playbooks),
        remedy: remedy.to_owned(),
    });
    causes.collect()
}

/// Keeps hosts apart that have the same name in several inventories.
fn qualify_shared_hosts(scopes: &mut [ComparedScope<'_>]) {
    let (mut seen, mut shared) = (HashSet::new(), HashSet::new());
    for scope in scopes.iter() {
        let mut hosts: HashSet<&str> = scope.comparison.plan.hosts().into_iter().collect();
        hosts.extend(scope.summaries[HEAD].protections.keys().map(String::as_str));
        shared.extend(hosts.into_iter().filter(|host| !seen.insert(*host)).map(str::to_owned));
    }
    if !shared.is_empty() {
        scopes.iter_mut().for_each(|scope| scope.qualify_hosts(&shared));
    }
}

fn describe_scope(compared: &ComparedScope<'_>) -> review::Scope {
    let scope = compared.scope;
    let playbooks = match &scope.targets {
        Some(targets) => targets.iter().map(|target| &target.playbook).collect(),
        None => Vec::from_iter(&compared.summaries[HEAD].playbooks),
    };
    let mut inventory = compared.summaries[HEAD].sources.clone();
    if inventory.is_empty() {
        inventory
            .extend(scope.inventory.iter().flatten().next_back().into_iter().flatten().cloned());
    }
    review::Scope {
        directory: scope.directory.display().to_string(),
        inventory,
        playbook_count: scope.entry_points.len().max(playbooks.len()),
        play_count: compared.comparison.plan.plays.len(),
        playbooks: playbooks.iter().map(|path| path.display().to_string()).collect(),
    }
}
