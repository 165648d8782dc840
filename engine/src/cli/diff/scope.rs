//! Evaluates and compares both revisions of one scope: some playbooks with one inventory.

use super::mistakes::Broken;
use super::request::ProjectSummary;
use super::survey::{Scope, Survey};
use super::workspace::{BASE, HEAD, Output, Workspace};
use super::{membership, mistakes};
use indexmap::IndexMap;
use language::offline::{Cause, CauseKind, FileUse, UnevaluatedTask};
use plan::review::{HostChange, HostChangeKind, Problem, SettingChange};
use run::declarations::{Comparison, compare};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::path::{Path, PathBuf};

/// The comparison of a scope.
pub(super) struct ComparedScope<'a> {
    pub(super) scope: &'a Scope,
    pub(super) comparison: Comparison,
    pub(super) summaries: [ProjectSummary; 2],
    pub(super) host_changes: Vec<HostChange>,
    /// The playbooks that need each missing role, relative to the repository.
    pub(super) role_users: BTreeMap<String, BTreeSet<PathBuf>>,
    pub(super) new_problems: Vec<Problem>,
    pub(super) old_problems: Vec<Problem>,
    /// What the unknown changes depend on.
    pub(super) causes: BTreeSet<Cause>,
    /// The playbooks that could not be evaluated, relative to the repository, each with the reason.
    pub(super) failures: Vec<(PathBuf, String)>,
    /// False if the new revision could not even be opened.
    pub(super) is_opened: bool,
    /// The warnings and errors that the evaluation has printed.
    pub(super) messages: String,
}

/// How much of a scope's playbooks is evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// The hosts and roles that the changes can reach.
    Reach,
    AllRoles,
    AllRolesAndHosts,
}

/// Compares the survey's scopes. Also returns the indexes of those that it has left out.
///
/// The variables of a group reach an inventory without that group only if a task loads their file. If
/// the file's name cannot be computed, each such inventory would yield only the same unknown results,
/// at the cost of a whole evaluation. The smallest one then stands for the others.
pub(super) fn compare_all<'a>(
    workspace: &Workspace<'_>,
    survey: &'a Survey,
    base_name: &str,
) -> io::Result<(Vec<ComparedScope<'a>>, BTreeSet<usize>)> {
    let mut pending: Vec<_> = survey.scopes.iter().enumerate().collect();
    pending.sort_by_key(|(_, scope)| scope.foreign_size);
    let (mut compared, mut left_out, mut is_futile) = (BTreeMap::new(), BTreeSet::new(), false);
    for (index, scope) in pending {
        if is_futile {
            left_out.insert(index);
            continue;
        }
        let compare = |extent| ComparedScope::new(workspace, survey, scope, extent, base_name);
        let mut result = compare(Extent::Reach)?;
        if let Some(extent) = result.needed_extent(survey) {
            result = compare(extent)?;
        }
        is_futile = scope.foreign_size.is_some() && result.has_only_unknowns(workspace, survey);
        compared.insert(index, result);
    }
    Ok((compared.into_values().collect(), left_out))
}

impl<'a> ComparedScope<'a> {
    /// Returns a wider extent if what was left out may change the meaning of this result.
    fn needed_extent(&self, survey: &Survey) -> Option<Extent> {
        let mut targets = self.scope.targets.as_ref()?.iter();
        let has_failed = !self.new_problems.is_empty() || self.comparison.plan.totals().failed > 0;
        // Only the other hosts show whether the base revision has the same mistake.
        if has_failed && !self.host_changes.is_empty() && targets.any(|it| it.hosts.is_some()) {
            return Some(Extent::AllRolesAndHosts);
        }
        // A role that was left out may declare the same resource.
        let mut effects = self.comparison.effects.keys();
        (!survey.idle_roles.is_empty() && effects.any(|effect| effect.is_added_or_removed))
            .then_some(Extent::AllRoles)
    }

    /// Returns true if tasks may load every changed file under a computed name, and no result is known.
    fn has_only_unknowns(&self, workspace: &Workspace<'_>, survey: &Survey) -> bool {
        let is_guessed = |path: &PathBuf| {
            let usage = self.summaries[HEAD].findings.files.get(&workspace.checkout.join(path));
            matches!(usage, Some(FileUse::Partial(cause)) if cause.kind == CauseKind::DynamicName)
        };
        survey.files.iter().all(|(path, note)| note.is_auxiliary || is_guessed(path))
            && self.comparison.plan.results().iter().all(|result| result.row.is_unknown())
            && self.new_problems.is_empty()
    }

    fn new(
        workspace: &Workspace<'_>,
        survey: &Survey,
        scope: &'a Scope,
        extent: Extent,
        base_name: &str,
    ) -> io::Result<ComparedScope<'a>> {
        let (mut failures, mut selected) = (Vec::new(), scope.clone());
        if extent == Extent::Reach && scope.targets.is_some() {
            selected.idle_roles.clone_from(&survey.idle_roles);
        } else if extent == Extent::AllRolesAndHosts {
            selected.targets.iter_mut().flatten().for_each(|target| target.hosts = None);
        }
        let [base, head] = evaluate(workspace, &selected, &mut failures)?;
        let (is_opened, is_base_opened) = (head.summary.is_some(), base.summary.is_some());
        let messages =
            head.messages + if is_opened && !is_base_opened { &base.messages } else { "" };
        if !is_opened {
            base.declarations.set_len(0)?;
        }
        let [old, new] =
            [base.summary.filter(|_| is_opened), head.summary].map(Option::unwrap_or_default);
        let resolve = |path: &Path| workspace.repository_path(&scope.directory, path);
        failures.extend(
            new.stopped.iter().map(|path| (resolve(path), "stops at a mistake".to_owned())),
        );
        let lost = new.findings.lost_since(&old.findings);
        let (mut new_mistakes, old_mistakes) =
            mistakes::partition(&old.findings.mistakes, &new.findings.mistakes);
        new_mistakes.extend(&lost);

        let failed = failures.iter().map(|(path, _)| path.clone());
        let broken = Broken::of(&new, &new_mistakes, failed, survey, &resolve);
        let (repaired, _) = mistakes::partition(&new.findings.mistakes, &old.findings.mistakes);
        let stopped = old.stopped.iter().filter(|path| !new.stopped.contains(path));
        let stopped = stopped.map(|path| resolve(path));
        let mut base_broken = Broken::of(&old, &repaired, stopped, survey, &resolve);
        base_broken.is_everything |= old.is_unusable() && !new.is_unusable();
        let [is_base_broken, is_broken] = [&base_broken, &broken]
            .map(|broken| |playbook: &str| broken.contains(|| resolve(Path::new(playbook))));
        let [copy, checkout] = [workspace.project, workspace.checkout].map(Path::to_string_lossy);
        let mut host_changes = Vec::new();
        let mut old_files =
            old.findings.mistakes.iter().filter_map(|mistake| mistake.file.as_ref());
        let was_broken = old_files
            .any(|file| survey.files.get(&resolve(file)).is_some_and(|note| note.is_inventory));
        if !broken.is_everything && !was_broken {
            let sources = if new.sources.is_empty() { &old.sources } else { &new.sources };
            let name = |source: &String| resolve(Path::new(source)).display().to_string();
            let inventory = sources.iter().map(name).collect::<Vec<_>>().join(", ");
            host_changes = membership::compare(&inventory, &old, &new);
        }
        let directories = (&*copy, &*checkout);
        let unevaluated = new.findings.changed_unevaluated(&old.findings);
        let mut comparison = compare(
            base.declarations,
            head.declarations,
            directories,
            [&is_base_broken, &is_broken],
            &host_changes,
            &unevaluated,
        )?;
        // With playbooks from the command line, these files are reported for all hosts instead.
        for (file, note) in survey.files.iter().filter(|_| scope.targets.is_some()) {
            let path = workspace.checkout.join(file);
            for update in &note.role_updates {
                let names = (&*file.to_string_lossy(), &*path.to_string_lossy());
                comparison.add_role_update(names, &update.roles, update.versions.as_ref());
            }
        }
        let role_users = comparison.missing_roles.iter().map(|(name, role)| {
            (name.clone(), role.playbooks.iter().map(|path| resolve(Path::new(path))).collect())
        });
        let role_users = role_users.collect();

        let cause =
            |digest| new.findings.causes.get(digest).or_else(|| old.findings.causes.get(digest));
        let mut causes: BTreeSet<Cause> =
            comparison.unknown_inputs.iter().filter_map(cause).cloned().collect();
        let tasks = comparison.plan.plays.iter().flat_map(|play| &play.tasks);
        let shown: HashSet<(String, String)> = tasks
            .flat_map(|task| task.hosts.keys().map(|host| (task.place.clone(), host.clone())))
            .collect();
        for mut task in unevaluated {
            task.hosts.retain(|host| !shown.contains(&(task.place.clone(), host.clone())));
            if task.hosts.is_empty() {
                continue;
            }
            let predecessors = old.findings.unevaluated.iter().filter(|old| {
                (&old.name, &old.module) == (&task.name, &task.module)
                    && !old.hosts.is_disjoint(&task.hosts)
            });
            let shared_parts = |old: &&UnevaluatedTask| {
                old.text.iter().filter(|(name, text)| task.text.get(*name) == Some(*text)).count()
            };
            comparison.add_unevaluated_task(&task, predecessors.max_by_key(shared_parts));
            causes.insert(task.cause);
        }
        if is_opened && !is_base_opened {
            comparison.plan.warnings.push(format!(
                "the base revision `{base_name}` cannot be evaluated, so everything is shown as new"
            ));
        } else if let Some(mistake) = repaired.first().filter(|_| base_broken.is_anything()) {
            let Problem { place, summary, .. } = mistakes::to_problem(mistake, workspace.checkout);
            comparison.plan.warnings.push(format!(
                "the base revision is broken, so a part of it cannot be compared: `{place}`: {summary}"
            ));
        }
        add_protection_changes(&mut comparison, &old, &new);
        comparison.plan.warnings.extend(new.findings.assumed_directories.iter().map(|path| {
format!("assuming that the playbooks use `{}`, although no `ansible.cfg` or link in the repository leads there", resolve(path).display())
}));
        let has_removed_hosts = host_changes.iter().any(|it| it.kind == HostChangeKind::Removed);
        if has_removed_hosts && !new.placeholders.is_empty() {
            let guess = "assuming that the inventory that was not read lacks the removed hosts too";
            comparison.plan.warnings.push(guess.to_owned());
        }
        if is_base_opened && survey.standalone_roles.is_empty() {
            comparison.plan.warnings.extend(new.findings.guessed_since(&old.findings).map(|name| {
                format!("no readable file defines `{name}`, which is newly used; assuming that an unchanged vault or inventory does")
            }));
        }
        if is_base_opened {
            let (warnings, _) = mistakes::partition(&old.findings.warnings, &new.findings.warnings);
            comparison.plan.warnings.extend(warnings.into_iter().map(|warning| {
                match mistakes::to_problem(warning, workspace.checkout) {
                    Problem { place, summary, .. } if place.is_empty() => summary,
                    Problem { place, summary, .. } => format!("`{place}`: {summary}"),
                }
            }));
        }
        let [new_problems, old_problems] = [new_mistakes, old_mistakes].map(|found| {
            found
                .into_iter()
                .map(|mistake| mistakes::to_problem(mistake, workspace.checkout))
                .collect()
        });
        Ok(ComparedScope {
            scope,
            comparison,
            summaries: [old, new],
            host_changes,
            role_users,
            new_problems,
            old_problems,
            causes,
            failures,
            is_opened,
            messages,
        })
    }

    /// Appends the inventory's name to these hosts, because another inventory has hosts of the same names.
    pub(super) fn qualify_hosts(&mut self, ambiguous: &HashSet<String>) {
        let source = self.scope.inventory.iter().rev().flatten().flatten().next();
        let inventory = self.scope.directory.join(source.map_or("", String::as_str));
        let qualified = |host: String| {
            if ambiguous.contains(&host) {
                format!("{host} ({})", inventory.display())
            } else {
                host
            }
        };
        let qualify = |host: &mut String| *host = qualified(std::mem::take(host));
        let (comparison, summary) = (&mut self.comparison, &mut self.summaries[HEAD]);
        for play in &mut comparison.plan.plays {
            play.hosts.iter_mut().for_each(qualify);
            for task in &mut play.tasks {
                task.hosts =
                    task.hosts.drain(..).map(|(host, row)| (qualified(host), row)).collect();
                task.hosts.values_mut().flat_map(|row| &mut row.delegate).for_each(qualify);
            }
        }
        comparison.plan.left.iter_mut().map(|left| &mut left.host).for_each(qualify);
        comparison.settings.iter_mut().flat_map(|setting| &mut setting.hosts).for_each(qualify);
        comparison.variables.iter_mut().flat_map(|variable| &mut variable.hosts).for_each(qualify);
        let entries = [&mut comparison.removed_commands, &mut comparison.conditional_removals];
        entries.into_iter().flatten().flat_map(|entry| &mut entry.hosts).for_each(qualify);
        summary.groups.values_mut().flatten().chain(&mut summary.placeholders).for_each(qualify);
        summary.protections =
            summary.protections.drain(..).map(|(host, rules)| (qualified(host), rules)).collect();
    }
}

/// Evaluates both revisions. The targets that crash the evaluation are left out, and added to `failures`.
fn evaluate(
    workspace: &Workspace<'_>,
    scope: &Scope,
    failures: &mut Vec<(PathBuf, String)>,
) -> io::Result<[Output<ProjectSummary>; 2]> {
    let evaluate_both = |targets: Option<&[_]>| -> io::Result<_> {
        Ok([workspace.evaluate(BASE, scope, targets)?, workspace.evaluate(HEAD, scope, targets)?])
    };
    let mut outputs = evaluate_both(scope.targets.as_deref())?;
    if let Some(targets) = &scope.targets
        && outputs.iter().any(Output::has_crashed)
    {
        let mut remaining = Vec::new();
        for target in targets {
            match evaluate_both(Some(std::slice::from_ref(target)))?
                .iter()
                .find(|output| output.has_crashed())
            {
                Some(output) => failures.push((
                    scope.directory.join(&target.playbook),
                    format!("ends the evaluation with {}", output.status),
                )),
                None => remaining.push(target.clone()),
            }
        }
        outputs = evaluate_both(Some(&remaining))?;
    }
    if let Some(Output { status, messages, .. }) =
        outputs.iter().find(|output| output.status.code().is_none())
    {
        return Err(io::Error::other(format!("the evaluation ended with {status}: {messages}")));
    }
    if outputs[HEAD].summary.is_none() {
        let playbooks =
            scope.targets.iter().flatten().map(|target| scope.directory.join(&target.playbook));
        let inventory = scope.inventory[HEAD].as_deref().unwrap_or_default().join(", ");
        failures.extend(
            playbooks.map(|path| {
                (path, format!("cannot be evaluated with the inventory `{inventory}`"))
            }),
        );
    }
    Ok(outputs)
}

/// Reports the hosts of both revisions whose `engine_protect` differs.
fn add_protection_changes(comparison: &mut Comparison, old: &ProjectSummary, new: &ProjectSummary) {
    let mut changes: IndexMap<[Option<String>; 2], Vec<String>> = IndexMap::new();
    for (host, after) in &new.protections {
        let Some(before) = old.protections.get(host) else { continue };
        let values = [before, after].map(|protection| match protection {
            Ok(protection) => {
                let mut patterns = protection.patterns.clone();
                patterns.sort();
                (!patterns.is_empty()).then(|| patterns.join(", "))
            }
            Err(_) => Some("(invalid)".to_owned()),
        });
        if values[BASE] != values[HEAD] {
            changes.entry(values).or_default().push(host.clone());
        }
    }
    for ([before, after], hosts) in changes {
        let name = run::rules::PROTECT.to_owned();
        let effect = run::declarations::Effect {
            description: name.clone(),
            inputs: vec![name.clone()],
            ..Default::default()
        };
        comparison.effects.entry(effect).or_default().extend(hosts.iter().cloned());
        comparison.settings.push(SettingChange {
            name,
            before,
            after,
            subjects: Vec::new(),
            hosts,
        });
    }
}
