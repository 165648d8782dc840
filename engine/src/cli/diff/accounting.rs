//! Decides for each changed file whether it has effects, has none, or was not evaluated.

use super::scope::ComparedScope;
use super::survey::{FileNote, Survey};
use super::workspace::{BASE, HEAD, Workspace};
use indexmap::IndexSet;
use language::unstable::offline::{Cause, CauseKind, FileUse};
use plan::review::{ChangedFile, FileStatus};
use run::declarations::Effect;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

/// What has become of the changed files.
#[derive(Default)]
pub(super) struct Accounts {
    pub(super) files: Vec<ChangedFile>,
    /// What kept them from being evaluated.
    pub(super) causes: BTreeSet<Cause>,
    /// True if a file that was not evaluated may affect the playbooks that were asked for.
    pub(super) may_differ: bool,
}

/// The effects of a scope, by the repository's files.
struct ScopeEffects<'a> {
    compared: &'a ComparedScope<'a>,
    /// The indexes of the effects of each tasks file, and of each file that tasks copy.
    by_file: HashMap<PathBuf, Vec<usize>>,
    /// The indexes of the effects of each playbook. Those of no playbook have an empty path.
    by_playbook: HashMap<PathBuf, Vec<usize>>,
    sources: HashSet<PathBuf>,
    /// The effects whose tasks file or copied file has changed.
    explained: HashSet<usize>,
}

impl<'a> ScopeEffects<'a> {
    fn new(
        workspace: &Workspace<'_>,
        survey: &Survey,
        compared: &'a ComparedScope<'a>,
    ) -> ScopeEffects<'a> {
        let mut paths = HashMap::from([("", PathBuf::new())]);
        let mut resolve = |path: &'a str| {
            let resolve = || workspace.repository_path(&compared.scope.directory, Path::new(path));
            paths.entry(path).or_insert_with(resolve).clone()
        };
        let sources = compared.comparison.sources.iter().map(|path| resolve(path)).collect();
        let (by_file, by_playbook, explained) = Default::default();
        let mut effects = ScopeEffects { compared, by_file, by_playbook, sources, explained };
        for (index, effect) in compared.comparison.effects.keys().enumerate() {
            effects.by_playbook.entry(resolve(&effect.playbook)).or_default().push(index);
            for path in effect.source.iter().chain([&effect.file]).map(|path| resolve(path)) {
                effects.explained.extend(
                    survey.files.get(&path).filter(|note| !note.has_same_data).map(|_| index),
                );
                effects.by_file.entry(path).or_default().push(index);
            }
        }
        effects
    }

    /// Returns the effects that a file has, or may contribute to. Unless the file `is_evaluated`, only
    /// those count that name it or its variables.
    fn of(&self, path: &Path, note: &FileNote, is_evaluated: bool) -> Vec<&'a Effect> {
        let effects = &self.compared.comparison.effects;
        let listed = |map: &HashMap<PathBuf, Vec<usize>>, path: &Path| {
            map.get(path).cloned().unwrap_or_default()
        };
        let is_source = self.sources.contains(path);
        if note.has_same_data && !is_source {
            return Vec::new();
        }
        let mut found = BTreeSet::from_iter(listed(&self.by_file, path));
        if found.is_empty() && !is_source {
            let mut candidates: BTreeSet<usize> =
                if note.is_inventory || path.ends_with("ansible.cfg") {
                    (0..effects.len()).collect()
                } else {
                    note.playbooks.iter().flat_map(|path| listed(&self.by_playbook, path)).collect()
                };
            found.extend(
                note.readers
                    .iter()
                    .flat_map(|path| listed(&self.by_file, path))
                    .filter(|index| candidates.contains(index)),
            );
            if let Some(owner) = &note.owner {
                let groups =
                    self.compared.summaries.iter().filter_map(|summary| summary.groups.get(owner));
                let hosts: HashSet<&String> = groups.flatten().chain([owner]).collect();
                let is_own = |index: &usize| {
                    owner == "all" || effects[*index].iter().any(|host| hosts.contains(host))
                };
                if found.iter().any(is_own) || !note.affects_other_hosts {
                    found.retain(is_own);
                }
                found.extend(
                    listed(&self.by_playbook, Path::new(""))
                        .into_iter()
                        .filter(|index| is_evaluated && is_own(index)),
                );
                candidates.retain(|index| note.affects_other_hosts || is_own(index));
            }
            if found.is_empty() && is_evaluated {
                found.extend(candidates.iter().filter(|index| !self.explained.contains(index)));
                if found.is_empty() {
                    found = candidates;
                }
            }
        }
        found.into_iter().filter_map(|index| Some(effects.get_index(index)?.0)).collect()
    }
}

pub(super) fn account(
    workspace: &Workspace<'_>,
    survey: &Survey,
    compared: &[ComparedScope<'_>],
) -> Accounts {
    let scopes: Vec<_> =
        compared.iter().map(|scope| ScopeEffects::new(workspace, survey, scope)).collect();
    let opaque_files = workspace.trees[HEAD].changed_opaque_files(&workspace.trees[BASE]);
    let is_read = |path: &PathBuf| {
        let mut summaries = compared.iter().flat_map(|scope| &scope.summaries);
        summaries.any(|summary| summary.findings.files.contains_key(&workspace.checkout.join(path)))
    };
    let selects_playbooks = survey.is_discovered && workspace.request.playbooks.is_empty();
    let summaries = || compared.iter().flat_map(|scope| &scope.summaries);
    let causes = summaries().flat_map(|summary| summary.findings.causes.values());
    let missing_roles: Vec<Cause> =
        causes.filter(|cause| cause.kind == CauseKind::Role).cloned().collect();
    let is_empty_group = |name: &str| {
        name != "all"
            && name != "localhost"
            && name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c))
            && summaries().all(|summary| {
                !summary.protections.contains_key(name)
                    && summary.groups.get(name).is_none_or(Vec::is_empty)
            })
    };
    let mut accounts = Accounts::default();
    for (path, note) in &survey.files {
        let (mut effects, mut cause, mut is_used) = (Vec::new(), None, false);
        let is_config =
            compared.iter().any(|scope| *path == scope.scope.directory.join("ansible.cfg"));
        for scope in &scopes {
            let [old, new] = scope
                .compared
                .summaries
                .each_ref()
                .map(|summary| summary.findings.files.get(&workspace.checkout.join(path)));
            let is_repaired =
                matches!(old, Some(FileUse::Partial(cause)) if cause.kind == CauseKind::Mistake);
            let usage = if is_repaired { new.or(old) } else { new.max(old) };
            let is_used_here = matches!(usage, Some(FileUse::Used));
            is_used |= is_used_here;
            if let Some(FileUse::Partial(found)) = usage {
                cause = Some(found);
            }
            if is_config || new.or(old).is_some() {
                effects.extend(scope.of(
                    path,
                    note,
                    is_used_here || is_config || note.is_inventory,
                ));
            }
        }
        let mut failures = compared.iter().flat_map(|scope| &scope.failures);
        let mut reason = if note.has_same_data
            && effects.is_empty()
            && (is_used || cause.is_some() || note.playbooks.is_empty())
        {
            None
        } else if let Some(file) = opaque_files.get(path.as_path()) {
            Some(file.reason.to_owned())
        } else if let Some(cause) = cause {
            accounts.causes.insert(cause.clone());
            Some(describe_cause(cause))
        } else if let Some((playbook, why)) =
            failures.find(|(playbook, _)| note.is_inventory || note.playbooks.contains(playbook))
        {
            Some(format!("`{}` {why}", playbook.display()))
        } else if is_config {
            Some("only the settings that affect what tasks declare are compared".to_owned())
        } else if is_used || !effects.is_empty() && note.owner.is_none() {
            effects.iter().find_map(|effect| effect.failure.clone())
        } else if note.is_auxiliary && note.playbooks.is_empty() {
            None
        } else if note.is_named_by_variable && !missing_roles.is_empty() {
            accounts.causes.extend(missing_roles.iter().cloned());
            Some("a variable names it, probably for a role that is not installed".to_owned())
        } else if let Some(pattern) = note.patterns.first()
            && note.playbooks.iter().any(is_read)
            && note.patterns.iter().flat_map(|pattern| pattern.split(',')).all(is_empty_group)
        {
            Some(format!("the inventory has no hosts for its play (`{pattern}`)"))
        } else {
            Some(describe_unused(
                note,
                note.playbooks.iter().find(|path| is_read(path)),
                selects_playbooks,
            ))
        };
        let is_in_scope = is_used
            || cause.is_some()
            || note.owner.is_none() && note.playbooks.iter().any(is_read);
        accounts.may_differ |= reason.is_some() && (selects_playbooks || is_in_scope);
        if reason.is_none()
            && is_used
            && !note.has_same_data
            && workspace.request.extra_vars.is_empty()
        {
            reason = note.open_patterns.iter().find(|(playbook, _)| is_read(playbook)).map(|(_, pattern)| {
                format!("only the default hosts of `{pattern}` were evaluated; select others with `-e`")
            });
            accounts.may_differ |= reason.is_some() && selects_playbooks;
        }
        effects.retain(|effect| effect.failure.is_none());
        let status = if !effects.is_empty() {
            FileStatus::HasEffects
        } else if reason.is_some() {
            FileStatus::NotEvaluated
        } else {
            let unused = (!is_used).then_some("not part of any playbook");
            reason = note
                .has_same_data
                .then_some("only comments or formatting differ")
                .or(unused)
                .map(str::to_owned);
            FileStatus::NoEffects
        };
        let effects: IndexSet<String> =
            effects.iter().map(|effect| effect.description.clone()).collect();
        accounts.files.push(ChangedFile {
            path: path.display().to_string(),
            status,
            effects: Vec::from_iter(effects),
            reason,
        });
    }
    accounts
}

fn describe_cause(cause: &Cause) -> String {
    match cause.kind {
        CauseKind::Mistake => "a mistake keeps a part from being evaluated".to_owned(),
        CauseKind::Vault | CauseKind::GitCrypt => {
            "the effects depend on encrypted values".to_owned()
        }
        _ => format!("the effects depend on {cause}"),
    }
}

/// Explains why no task has used a file. `evaluated` is an evaluated playbook that may use it.
fn describe_unused(
    note: &FileNote,
    evaluated: Option<&PathBuf>,
    selects_playbooks: bool,
) -> String {
    match (&note.owner, evaluated, note.playbooks.first()) {
        (Some(owner), ..) => format!(
            "no evaluated play uses these variables of `{owner}`; a play may need another `-i` or `-e`"
        ),
        _ if note.is_inventory => "no playbook was evaluated with this inventory".to_owned(),
        (_, Some(playbook), _) => format!(
            "no task that was evaluated uses it, but `{}` may with other hosts, variables or tags",
            playbook.display()
        ),
        (_, _, Some(playbook)) => {
            let step = if selects_playbooks {
                "pass it as an argument"
            } else {
                "pass it, or `--affected` instead of playbooks"
            };
            format!("`{}` may use it, but was not evaluated; {step}", playbook.display())
        }
        _ => "no playbook was found that uses it".to_owned(),
    }
}
