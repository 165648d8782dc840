//! Decides for each changed file whether it has effects, has none, or was not evaluated.

use super::attribution::ScopeEffects;
use super::role_placeholders;
use super::scope::ComparedScope;
use super::survey::{FileNote, Survey};
use super::workspace::{BASE, HEAD, Workspace};
use indexmap::IndexSet;
use language::offline::{Cause, CauseKind, FileUse};
use plan::review::{ChangedFile, FileStatus, HostChange, UNRELATED_FILE};
use run::declarations::Effect;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

/// What has become of the changed files.
#[derive(Default)]
pub(super) struct Accounts {
    pub(super) files: Vec<ChangedFile>,
    /// What kept them from being evaluated.
    pub(super) causes: BTreeSet<Cause>,
    /// The changed variables whose effects the report may not show, each with whether its value is hidden.
    pub(super) variables: HashMap<String, bool>,
    /// True if a file that was not evaluated may affect the playbooks that were asked for.
    pub(super) may_differ: bool,
    /// The files whose effects the report does not show in full, each with the tags that would select
    /// its unevaluated tasks.
    pub(super) gaps: BTreeMap<PathBuf, BTreeSet<String>>,
}

/// The number of missing roles that a file's reason names.
const MAX_NAMED_ROLES: usize = 3;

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
    let missing_roles: BTreeSet<Cause> =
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
    let is_removed_host = |name: &String| {
        let mut changes = compared.iter().flat_map(|scope| &scope.host_changes);
        changes.any(|change| change.hosts.contains(name))
            && compared.iter().map(|scope| &scope.summaries[HEAD]).all(|head| {
                !head.groups.contains_key(name)
                    && head.hosts.as_ref().is_some_and(|hosts| !hosts.contains(name))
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
            let mut usage = if is_repaired { new.or(old) } else { new.max(old) };
            // Plays and tasks reach a missing role only through the inputs that were compared.
            if matches!(usage, Some(FileUse::Partial(cause)) if cause.kind == CauseKind::Role)
                && note.is_playbook
                && note.variables.is_empty()
                && scope.compared.comparison.has_same_role_contexts
            {
                usage = Some(&FileUse::Used);
            }
            let is_used_here = matches!(usage, Some(FileUse::Used));
            let is_loaded = matches!(usage, Some(FileUse::Partial(cause)) if cause.kind == CauseKind::Role)
                && (!note.has_only_variables || !note.readers.is_empty())
                && !note.is_named_by_variable;
            is_used |= is_used_here;
            if let Some(FileUse::Partial(found)) = usage {
                cause = Some(found);
            }
            let is_own_host = |change: &HostChange| {
                note.owner.as_ref().is_some_and(|owner| change.hosts.contains(owner))
            };
            if is_config
                || !note.role_updates.is_empty()
                || scope.compared.host_changes.iter().any(is_own_host)
                || new.max(old).is_some_and(|usage| {
                    *usage != FileUse::Loaded || note.is_inventory || !note.has_only_variables
                })
            {
                effects.extend(scope.of(
                    path,
                    note,
                    is_used_here || is_loaded || is_config || note.is_inventory,
                ));
            }
        }
        // Another playbook's use of the file says nothing about a play that could not start.
        cause = cause.or_else(|| {
            let playbooks = note.playbooks.iter().map(|path| workspace.checkout.join(path));
            let mut uses = playbooks.flat_map(|path| {
                let heads = compared.iter().map(|scope| &scope.summaries[HEAD].findings);
                heads.filter_map(move |findings| findings.files.get(&path))
            });
            uses.find_map(|usage| match usage {
                FileUse::Partial(cause) if cause.kind == CauseKind::ExtraVariable => Some(cause),
                _ => None,
            })
        });
        let file = workspace.checkout.join(path);
        let tags: BTreeSet<String> = compared
            .iter()
            .flat_map(|scope| tags_of_unselected_tasks(scope, &file, note, effects.is_empty()))
            .collect();
        let mut failures = compared.iter().flat_map(|scope| &scope.failures);
        let mut reason = if note.has_same_data
            && effects.is_empty()
            && (is_used || cause.is_some() || note.playbooks.is_empty())
        {
            None
        } else if let Some(file) = opaque_files.get(path.as_path()) {
            Some(file.reason.to_owned())
        } else if note.owner.as_ref().is_some_and(is_removed_host) {
            None
        } else if !tags.is_empty() {
            Some(
                "the change affects tasks with the tag `never`; to evaluate them, pass `--tags`"
                    .to_owned(),
            )
        } else if let Some(cause) = cause.filter(|cause| cause.kind == CauseKind::Role) {
            // Every missing role of a play can read all its variables, so `cause` is an arbitrary one.
            let is_related = |role: &&Cause| {
                note.variables
                    .values()
                    .flat_map(|variable| &variable.dependents)
                    .any(|name| role.is_role_of(name))
                    || effects.iter().any(|effect| effect.missing_role.as_ref() == Some(&role.name))
                    || *role == cause && note.is_named_by_variable
            };
            let related: Vec<&Cause> = missing_roles.iter().filter(is_related).collect();
            let roles = if related.is_empty() { Vec::from_iter(&missing_roles) } else { related };
            accounts.causes.extend(roles.iter().copied().cloned());
            Some(format!("{} may use it", describe_roles(&roles)))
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
            let failure = effects.iter().find_map(|effect| effect.failure.clone());
            failure.or_else(|| describe_idle_task(compared, &workspace.checkout.join(path)))
        } else if note.is_auxiliary && note.playbooks.is_empty() {
            None
        } else if note.is_named_by_variable && !missing_roles.is_empty() {
            accounts.causes.extend(missing_roles.iter().cloned());
            let roles = describe_roles(&Vec::from_iter(&missing_roles));
            Some(format!("a variable names it, probably for {roles}"))
        } else if let Some(playbook) = &note.external_role_user
            && note.playbooks.iter().all(is_read)
        {
            Some(format!(
                "no evaluated task uses it, but `{}` needs roles from outside the repository, which may",
                playbook.display()
            ))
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
        let unexplained = unexplained_variables(note, &effects, reason.is_some(), &missing_roles);
        for (name, is_hidden) in unexplained {
            *accounts.variables.entry(name).or_default() |= is_hidden;
        }
        let has_unknown_values = effects.iter().any(|effect| effect.has_unknown_values);
        if reason.is_some() && (selects_playbooks || is_in_scope) || has_unknown_values {
            accounts.gaps.insert(path.clone(), tags);
        }
        effects.retain(|effect| effect.failure.is_none());
        let status = if !effects.is_empty() {
            FileStatus::HasEffects
        } else if reason.is_some() {
            FileStatus::NotEvaluated
        } else {
            let is_shared = scopes.iter().any(|scope| scope.may_contribute(path, note));
            let unused = (!is_used).then_some(UNRELATED_FILE);
            reason = note
                .has_same_data
                .then_some("only comments or formatting differ")
                .or(unused)
                .or(is_shared.then_some("none besides those of the other files"))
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

/// Returns a tag for each task that `never` has left out, if it was edited in this file or names one of
/// its changed variables. A task that only the base revision leaves out may run now, and has effects then.
fn tags_of_unselected_tasks(
    scope: &ComparedScope<'_>,
    file: &Path,
    note: &FileNote,
    has_no_effects: bool,
) -> Vec<String> {
    let [old, new] = scope.summaries.each_ref().map(|summary| &summary.findings.unselected);
    let no_tasks = BTreeMap::new();
    let [before, after] = [old, new].map(|tasks| tasks.get(file).unwrap_or(&no_tasks));
    let edited = after.iter().filter(|(text, _)| !before.contains_key(*text));
    let removed = before.iter().filter(|(text, _)| has_no_effects && !after.contains_key(*text));
    let readers = new.values().flatten().filter(|(text, _)| {
        let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        words.any(|word| note.variables.values().any(|it| it.dependents.contains(word)))
    });
    edited.chain(removed).chain(readers).map(|(_, tag)| tag.clone()).collect()
}

fn describe_roles(roles: &[&Cause]) -> String {
    if let [role] = roles {
        return role.to_string();
    }
    let mut names: Vec<String> =
        roles.iter().take(MAX_NAMED_ROLES).map(|it| it.name.clone()).collect();
    names
        .extend((roles.len() > names.len()).then(|| format!("{} more", roles.len() - names.len())));
    format!("the missing roles {}", names.join(", "))
}

/// Describes the first task in a file that is new or has changed, but that no host runs.
fn describe_idle_task(scopes: &[ComparedScope<'_>], file: &Path) -> Option<String> {
    let tasks = |side: usize| {
        let all =
            scopes.iter().flat_map(move |scope| &scope.summaries[side].findings.expected_tasks);
        all.filter(move |task| task.file == file)
    };
    let covered = tasks(BASE).chain(tasks(HEAD).filter(|task| task.is_evaluated));
    let covered: HashSet<&String> = covered.map(|task| &task.text).collect();
    let idle = tasks(HEAD).find(|task| !covered.contains(&task.text))?;
    Some(format!("{} is new or has changed, but no evaluated host runs it", idle.description))
}

/// Returns the changed variables of a file that its `effects` may not show in full, each with
/// whether a task that reads it hides its values.
fn unexplained_variables(
    note: &FileNote,
    effects: &[&Effect],
    is_incomplete: bool,
    missing_roles: &BTreeSet<Cause>,
) -> Vec<(String, bool)> {
    let mut names = Vec::new();
    for (name, variable) in &note.variables {
        let reads = |effect: &&Effect| {
            effect.inputs.iter().any(|input| variable.dependents.contains(input))
        };
        let mut own: Vec<&Effect> = effects.iter().copied().filter(reads).collect();
        if own.is_empty() && variable.has_readers {
            // Tasks may read it through a parameter.
            own.extend(effects.iter().filter(|effect| effect.inputs.is_empty()));
        }
        let is_unknown = own.iter().any(|effect| {
            (effect.has_unknown_values || effect.is_guess) && effect.missing_role.is_none()
                || effect.failure.is_some()
        });
        let is_shared =
            variable.has_readers && missing_roles.iter().any(|role| role.is_role_of(name));
        let is_hidden = own.iter().any(|effect| effect.is_hidden);
        if is_unknown || is_hidden || is_incomplete && (own.is_empty() || is_shared) {
            names.push((name.clone(), is_hidden));
        }
    }
    names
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
        (_, Some(playbook), _) if playbook.starts_with(role_placeholders::DIRECTORY) => {
            "no task uses it with the role's defaults".to_owned()
        }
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
