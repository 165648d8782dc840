//! Removes orphans, unless they have changed since the project recorded them.

use super::ids::locate_part;
use super::model::{MEMBERSHIP_KIND, RecordedContent, RemovalPolicy};
use super::orphan::{CHANGED_REASON, Orphan, Retention, resolves_to, unit_name};
use super::replay::{self, ModuleRegistry};
use super::{compare, membership, mount_removal, parts, policy, removal_check};
use crate::Host;
use crate::accounts::{GroupEntry, PasswdEntry};
use crate::files::edit::crontabs::Crontab;
use crate::files::{Content, DesiredPath, Entry, FileKind, encoding};
use crate::firewall::{Backend, OpenPorts};
use crate::services::systemd::Scope;
use crate::state_files::chains::StartedNodes;
use protocol::change::{Action, Change};
use protocol::kind::{Kind, Mechanism};
use protocol::model::resource::{FilePartKind, ResourceId};
use protocol::name_service::Key;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

/// What to do with an orphan.
#[derive(Clone)]
pub(super) enum RemovalStep {
    Keep(Retention),
    /// Check a path or part against its record, and remove it.
    Delete,
    /// Remove a rule of the `firewall` module.
    RemovePort,
    /// Check a mount against its task, and remove it.
    RemoveMount,
    /// Take a user out of a group.
    RemoveMembership,
    /// Run this module.
    Run(String, Map),
    /// Another step removes it.
    RemovedByOtherStep,
}

fn removal_arguments(name: impl Into<Value>) -> Map {
    Map::from_iter([("name".into(), name.into()), ("state".into(), "absent".into())])
}

/// Decides what to do with the orphans of one task. This plans modules, so it must be called before
/// the module run that removes them starts.
pub(super) fn prepare(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    orphans: &[Orphan],
    removes_packages: bool,
) -> Result<Vec<RemovalStep>, ModuleError> {
    let (mut steps, started_nodes) = (Vec::new(), StartedNodes::read()?);
    for orphan in orphans {
        let retention = match &orphan.retention {
            None => removal_check::check_orphan(host, orphan, removes_packages, &started_nodes)?,
            retention => retention.clone(),
        };
        steps.push(match (retention, orphan.entry.kind().mechanism()) {
            (Some(retention), _) => RemovalStep::Keep(retention),
            (None, Mechanism::Package) if removes_packages => RemovalStep::RemovedByOtherStep,
            (None, Mechanism::Package) => RemovalStep::Keep(Retention::temporary(
                "packages are removed with `--prune-packages`",
            )),
            (None, Mechanism::User) => prepare_user(host, orphan)?,
            (None, Mechanism::Group) => prepare_group(host, orphan)?,
            (None, _) if matches!(orphan.entry.kind(), Kind::Port | Kind::PortFilter) => {
                RemovalStep::RemovePort
            }
            (None, _) if orphan.entry.kind() == Kind::Unit => RemovalStep::Run(
                "systemd".into(),
                Map::from_iter([
                    ("name".into(), orphan.change_name.as_str().into()),
                    ("state".into(), "stopped".into()),
                    ("enabled".into(), false.into()),
                ]),
            ),
            (None, _) if orphan.entry.kind() == Kind::Ufw => RemovalStep::Run(
                "ufw".into(),
                Map::from_iter([("state".into(), "disabled".into())]),
            ),
            (None, Mechanism::Mount) => RemovalStep::RemoveMount,
            (None, _) if orphan.kind() == MEMBERSHIP_KIND => RemovalStep::RemoveMembership,
            (None, mechanism) if mechanism != Mechanism::Crontab && orphan.id.is_named() => {
                prepare_module_removal(host, modules, orphan, orphans)
            }
            (None, _) => RemovalStep::Delete,
        });
    }
    prepare_packages(host, modules, orphans, &mut steps);
    for (orphan, step) in
        orphans.iter().zip(&mut steps).filter(|(orphan, _)| orphan.entry.kind() != Kind::Package)
    {
        // `prepare_user` has already compared users that have a recorded profile. A container that
        // has merely stopped still counts as unchanged.
        if matches!(step, RemovalStep::Run(..)) && orphan.entry.profile.is_none() {
            let is_edit = |change: &Change| {
                change.action != Action::Create
                    && change.name == orphan.change_name
                    && change.fields.iter().any(|field| field.name != "state")
            };
            if replay::differences(host, modules, &orphan.record)
                .is_some_and(|changes| changes.is_ok_and(|all| all.iter().any(is_edit)))
            {
                *step = RemovalStep::Keep(Retention::temporary(CHANGED_REASON));
            }
        }
    }
    Ok(steps)
}

/// Prepares to remove a user, unless the account was modified or has joined another group.
fn prepare_user(host: &mut Host, orphan: &Orphan) -> Result<RemovalStep, ModuleError> {
    let current = compare::user_profile(host, &orphan.change_name)?;
    if orphan.entry.profile.as_ref().zip(current).is_some_and(|(old, current)| {
        old.fields != current.fields || !current.groups.is_subset(&old.groups)
    }) {
        return Ok(RemovalStep::Keep(Retention::temporary(CHANGED_REASON)));
    }
    let mut args = removal_arguments(&*orphan.change_name);
    args.extend(
        orphan
            .record
            .arguments()
            .and_then(|args| args.get("local").cloned())
            .map(|local| ("local".into(), local)),
    );
    Ok(RemovalStep::Run("user".into(), args))
}

fn prepare_group(host: &mut Host, orphan: &Orphan) -> Result<RemovalStep, ModuleError> {
    if has_members(host, &orphan.change_name)? {
        return Ok(RemovalStep::Keep(Retention::temporary("it still has members")));
    }
    Ok(RemovalStep::Run("group".into(), removal_arguments(&*orphan.change_name)))
}

/// Returns true if a group is the primary or a supplementary group of any user.
pub(super) fn has_members(host: &mut Host, name: &str) -> Result<bool, ModuleError> {
    if let Some(group) = host.find_local_account::<GroupEntry>(Key::Name(name))? {
        let users = host.local_accounts::<PasswdEntry>()?;
        for member in users
            .into_iter()
            .filter(|user| user.gid == group.gid)
            .map(|user| user.name)
            .chain(group.members)
        {
            // In a plan, an earlier step may have removed the user or changed the user's groups.
            if host.accounts().user(&member)?.is_some_and(|user| {
                user.entry.gid == group.gid || user.groups.contains(&group.name)
            }) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Prepares to run the task with its module's removal argument, such as `state: absent`, provided
/// that this changes nothing but the `orphans`.
fn prepare_module_removal(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    orphan: &Orphan,
    orphans: &[Orphan],
) -> RemovalStep {
    let module = &orphan.record.module;
    let Some((mut args, (name, value))) =
        orphan.record.arguments().zip((modules.traits)(module).prune_argument)
    else {
        return RemovalStep::Keep(Retention::permanent(format!(
            "prune cannot undo the module `{module}`"
        )));
    };
    args.insert(name.into(), value.into());
    let is_removable = |change: &Change| {
        orphans.iter().any(|orphan| orphan.retention.is_none() && orphan.change_name == change.name)
    };
    match replay::simulate(host, modules, &orphan.record, module, &args) {
        Ok(changes) if !changes.iter().all(is_removable) => {
            RemovalStep::Keep(Retention::temporary("removing it would change other resources"))
        }
        // If the module fails, its real run reports that.
        _ => RemovalStep::Run(module.clone(), args),
    }
}

/// Prepares one transaction for the packages, provided that no other package depends on them.
fn prepare_packages(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    orphans: &[Orphan],
    steps: &mut [RemovalStep],
) {
    let all_packages: Vec<usize> = (0..orphans.len())
        .filter(|at| matches!(steps[*at], RemovalStep::RemovedByOtherStep))
        .collect();
    let primary: Vec<usize> =
        all_packages.iter().copied().filter(|at| !orphans[*at].is_companion).collect();
    for at in &all_packages {
        steps[*at] = RemovalStep::Keep(Retention::temporary("another package depends on it"));
    }
    for selection in [all_packages, primary] {
        let Some(&first) = selection.first() else { continue };
        let names: Vec<&str> =
            selection.iter().map(|at| orphans[*at].change_name.as_str()).collect();
        let (record, args) = (
            &orphans[first].record,
            removal_arguments(Value::list(names.iter().copied().map(Value::str))),
        );
        let is_selected = |change: &Change, all: &[Change]| {
            // Ledger version 1 recorded `name:i386` as `name`. apt resolves the bare name to that
            // package if the host has no native package of that name.
            let bare_name = change
                .name
                .split(':')
                .next()
                .filter(|bare_name| all.iter().all(|other| other.name != *bare_name));
            change.action != Action::Delete
                || names.iter().any(|name| *name == change.name || Some(*name) == bare_name)
        };
        if replay::simulate(host, modules, record, &record.module, &args)
            .map_or(true, |changes| changes.iter().all(|change| is_selected(change, &changes)))
        {
            selection.iter().for_each(|at| steps[*at] = RemovalStep::RemovedByOtherStep);
            steps[first] = RemovalStep::Run(record.module.clone(), args);
            return;
        }
    }
}

/// Carries out the decision that `prepare` made for an orphan. Returns the reason if the orphan is
/// kept.
pub(super) fn perform(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    orphan: &Orphan,
    step: &RemovalStep,
) -> Result<Option<Retention>, ModuleError> {
    match step {
        RemovalStep::Keep(retention) => Ok(Some(retention.clone())),
        RemovalStep::RemovedByOtherStep => Ok(None),
        RemovalStep::RemovePort => remove_port(host, orphan).map(|()| None),
        RemovalStep::RemoveMount => mount_removal::remove(host, orphan),
        RemovalStep::RemoveMembership => {
            membership::remove(host, modules, &orphan.entry.name).map(|()| None)
        }
        RemovalStep::Run(module, args) => {
            if let Some(user) = orphan.user().filter(|_| host.has_program("crontab"))
                && host
                    .read_crontab(&Crontab::User(Some(user.to_owned())))
                    .is_ok_and(|text| !text.trim().is_empty())
            {
                host.warn(format!("the crontab of the removed user {user} is kept: it has entries that this project did not create"));
            }
            (modules.run)(host, module, args).map(|_| None)
        }
        RemovalStep::Delete if orphan.id.part.is_some() => remove_part(host, orphan),
        RemovalStep::Delete => match orphan.id.path() {
            Some(path) => remove_path(host, modules, orphan, &path),
            None => remove_crontab(host, orphan),
        },
    }
}

/// Removes one firewall rule, or one entry of the port filter.
fn remove_port(host: &mut Host, orphan: &Orphan) -> Result<(), ModuleError> {
    let task = &orphan.record;
    let ports = OpenPorts::from_name(&orphan.change_name).map_err(ModuleError::failed)?;
    if orphan.entry.kind() == Kind::PortFilter {
        return host.firewall().prune_filter_entry(&ports);
    }
    let backend = task.argument("backend").and_then(Backend::from_name);
    let permanent = task.arguments().and_then(|args| policy::bool_argument(&args, "permanent"));
    host.firewall().prune_rule(backend, task.argument("zone"), &ports, permanent.unwrap_or(true))
}

/// Returns the path to pass to `Files::converge`, which names its change after it.
fn path_for_change<'a>(host: &mut Host, orphan: &'a Orphan, path: &'a Path) -> &'a Path {
    if resolves_to(host, &orphan.change_name, path) { Path::new(&orphan.change_name) } else { path }
}

/// Removes a line, block or other part of a file or crontab. Returns the reason if it is kept.
fn remove_part(host: &mut Host, orphan: &Orphan) -> Result<Option<Retention>, ModuleError> {
    let Some((container, kind, key)) = locate_part(&orphan.id) else { return Ok(None) };
    let Some(mut index) = compare::read_container(host, &container, &orphan.container_name)? else {
        return Ok(None);
    };
    let location = index.find(kind, key);
    if location.is_empty() {
        return Ok(None);
    }
    let current = index.text_of(&location);
    let is_unchanged = |content: &RecordedContent| {
        content.matches_text(&current)
            || *kind == FilePartKind::SshKey
                && content.text.as_ref().is_some_and(|text| parts::is_same_grant(text, &current))
    };
    if !orphan.entry.content.iter().chain(&orphan.entry.restored_contents).any(is_unchanged) {
        return Ok(Some(Retention::temporary(CHANGED_REASON)));
    }
    let path = container.path().unwrap_or_default();
    let path = path_for_change(host, orphan, &path);
    host.set_text_source(orphan.entry.text_source(), orphan.entry.hides_diff);
    if orphan.entry.secret {
        host.with_hidden_content("(without a secret entry)", |host| {
            delete(host, &orphan.id, path, &orphan.container_name)
        })?;
    } else {
        delete(host, &orphan.id, path, &orphan.container_name)?;
    }
    Ok(None)
}

/// Deletes a path, or a part of the file at `path` or of a crontab, without any check.
pub(super) fn delete(
    host: &mut Host,
    id: &ResourceId,
    path: &Path,
    container_name: &str,
) -> Result<(), ModuleError> {
    let Some((container, kind, key)) = locate_part(id) else {
        return host
            .files()
            .converge(path, &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() })
            .map(drop);
    };
    let Some(mut index) = compare::read_container(host, &container, container_name)? else {
        return Ok(());
    };
    let location = index.find(kind, key);
    let text = index.with_part(&location, None);
    if container.is_path() {
        let entry = Some(Entry::File(Content::of(encoding::to_raw_bytes(&text))));
        return host
            .files()
            .converge(path, &DesiredPath { entry, follow: true, ..DesiredPath::default() })
            .map(drop);
    }
    let crontab = compare::resolve_crontab(host, &container, container_name)?;
    crontab.map(|crontab| host.converge_crontab(&crontab, &text, false)).transpose().map(drop)
}

/// Removes a crontab if it is empty. Returns the reason if it is kept.
fn remove_crontab(host: &mut Host, orphan: &Orphan) -> Result<Option<Retention>, ModuleError> {
    let Some(crontab) = compare::resolve_crontab(host, &orphan.id, &orphan.entry.name)? else {
        return Ok(None);
    };
    if !host.read_crontab(&crontab)?.trim().is_empty() {
        return Ok(Some(Retention::temporary("it has other entries")));
    }
    host.remove_empty_crontab(&crontab).map(|()| None)
}

/// Removes a file, link or directory, along with any systemd unit that it defines. Returns the
/// reason if it is kept.
fn remove_path(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    orphan: &Orphan,
    path: &Path,
) -> Result<Option<Retention>, ModuleError> {
    if let Some(reason) = reason_to_keep(host, orphan, path)? {
        return Ok(Some(Retention::temporary(reason)));
    }
    let path_as_written = path_for_change(host, orphan, path);
    let is_from_unit_module = (modules.traits)(&orphan.record.module).defines_systemd_unit;
    let unit =
        unit_name(path).filter(|_| orphan.entry.kind() != Kind::Directory && host.runs_systemd());
    match (
        orphan.record.arguments().filter(|_| is_from_unit_module && !orphan.is_unit_declared),
        unit,
    ) {
        (Some(mut args), _) => {
            args.insert("state".into(), "absent".into());
            (modules.run)(host, &orphan.record.module, &args)?;
        }
        // A template unit cannot be stopped itself, and a declared unit has another file now.
        (None, Some(unit))
            if orphan.is_unit_declared
                || unit.contains("@.")
                || orphan.entry.kind() == Kind::Link =>
        {
            delete(host, &orphan.id, path_as_written, "")?;
            host.units(Scope::System).daemon_reload_if_needed()?;
        }
        (None, Some(unit)) => {
            let mut args = removal_arguments(unit);
            args.extend(
                path_as_written
                    .parent()
                    .map(|directory| ("path".into(), directory.display().to_string().into())),
            );
            (modules.run)(host, "systemd_unit", &args)?;
        }
        (None, None) => delete(host, &orphan.id, path_as_written, "")?,
    }
    Ok(None)
}

/// Returns why a path must not be removed in its current state, for example because it was edited.
fn reason_to_keep(
    host: &mut Host,
    orphan: &Orphan,
    path: &Path,
) -> Result<Option<String>, ModuleError> {
    let entry = &orphan.entry;
    if entry.kind() == Kind::Directory && mount_removal::is_planned_unmounted(host, path) {
        // A plan cannot see below a mount. The project created the directory empty, and the apply
        // checks it again.
        host.replace_directory(path, None)?;
    }
    let Some(found) = compare::stat(host, path)? else { return Ok(None) };
    if found.kind.as_str() != entry.kind {
        return Ok(Some(format!("it is a {} now", found.kind.as_str())));
    }
    if let Some(account) = &entry.account
        && compare::account_name(host, account, "")?.is_some()
    {
        return Ok(Some("its user account still exists".into()));
    }
    if found.kind == FileKind::Directory {
        if host.mounts_within(path).iter().any(|mount_point| mount_point == path) {
            return Ok(Some("it is a mount point".into()));
        }
        let ownership_warning = if entry.account.is_some() {
            "; the next account with the same user ID will own it"
        } else {
            ""
        };
        let names = host.files().summarise_entries(path)?;
        return Ok(names.map(|names| format!("it contains {names}{ownership_warning}")));
    }
    if entry.removal == RemovalPolicy::IfEmpty {
        let is_empty =
            compare::read_container(host, &orphan.id, "")?.is_none_or(|text| text.is_empty());
        return Ok((!is_empty).then(|| "it has other content".to_owned()));
    }
    let mut is_unchanged = false;
    for content in entry.content.iter().chain(&entry.restored_contents) {
        is_unchanged = is_unchanged || compare::has_content(host, path, &found, content)?;
    }
    Ok((!is_unchanged).then(|| CHANGED_REASON.to_owned()))
}
