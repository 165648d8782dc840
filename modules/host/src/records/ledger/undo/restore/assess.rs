//! Finds out what reverting each resource would do, without changing anything.

use super::{Obstacle, Restorer, reused_trees};
use crate::records::ledger::access::is_grant_list;
use crate::records::ledger::dependencies::{is_no_login_shell, service_account_of};
use crate::records::ledger::encoding::to_path;
use crate::records::ledger::model::Ledger;
use crate::records::ledger::named_paths::PathScanner;
use crate::records::ledger::owners::OtherOwners;
use crate::records::ledger::removal_check::{
    is_last_copy, needed_by, needed_by_data, package_that_needs,
};
use crate::records::ledger::storage;

use crate::records::ledger::undo::history::{History, ResourceHistory};
use crate::records::ledger::undo::holds::{Assessment, DiscardedContent, Item, LostContent};
use crate::records::ledger::undo::model::Group;
use crate::records::ledger::undo::model::{CONTENT_FIELD, CopySource, Fields, State, field};
use crate::records::ledger::undo::observe::MAX_FILE_BYTES;
use crate::records::ledger::undo::resource::Resource;
use crate::records::ledger::undo::secrecy::has_private_key;
use crate::records::secret_files::original_of_backup;
use crate::state_files::chains::{StartedNodes, data_exists};
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::{Failure, ModuleError};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

const CERTIFICATE_MARKER: &str = "-----BEGIN CERTIFICATE-----";
const MAX_TEXT_BYTES: u64 = 1 << 20;

/// The state of assessing one user's changes.
struct Assessor<'a, 'r> {
    restorer: &'r mut Restorer<'a>,
    other_owners: OtherOwners<'r>,
    /// The handlers that each path's task notifies, for logs that do not name them.
    handlers: HashMap<ResourceId, HashSet<&'r str>>,
    /// The packages that the runs have installed and the undo keeps.
    kept_packages: HashSet<&'a str>,
    /// The accounts to restore, by their ID field and its value.
    accounts: HashMap<(&'static str, String), &'a Resource>,
    /// The users to remove, by their home directories.
    new_homes: HashMap<PathBuf, &'a Resource>,
    mount_points: Vec<&'a str>,
    new_paths: PathScanner<&'a Resource>,
    /// The size of the contents that the undo can still back up.
    backup_bytes: u64,
}

/// Returns a scanner for the paths that the runs to revert have created.
fn new_paths(history: &History) -> PathScanner<&Resource> {
    let new = history.resources.iter().filter(|(_, changes)| changes.original_state().is_none());
    PathScanner::new(
        new.filter_map(|(resource, _)| Some((resource.name_of(Kind::File)?, resource))),
    )
}

impl Restorer<'_> {
    pub(super) fn assess(&mut self) -> Result<Assessment, ModuleError> {
        let (history, request) = (self.history, self.request);
        let ledger = storage::read().map_err(ModuleError::failed)?;
        let new_packages = history
            .resources
            .iter()
            .filter(|(_, changes)| changes.original_state().is_none())
            .filter_map(|(resource, _)| resource.name_of(Kind::Package))
            .map(crate::packages::without_architecture);
        let mut assessor = Assessor {
            restorer: self,
            other_owners: OtherOwners::of_runs(&ledger, &request.owner, &request.runs),
            handlers: notified_handlers(&ledger),
            kept_packages: new_packages.filter(|_| !request.context.removes_packages).collect(),
            accounts: HashMap::new(),
            new_homes: HashMap::new(),
            new_paths: new_paths(history),
            mount_points: history
                .resources
                .keys()
                .filter_map(|id| id.name_of(Kind::Mount))
                .collect(),
            backup_bytes: request.context.backup_bytes,
        };
        let mut resources: Vec<_> = history.resources.iter().collect();
        // Paths depend on accounts.
        resources.sort_by_key(|(resource, _)| resource.kind() == Some(Kind::File));
        let mut items = Vec::new();
        for (resource, changes) in resources {
            let mut item = Item::default();
            let result = match resource.kind() {
                Some(Kind::File) => assessor.assess_path(resource, changes, &mut item),
                _ => assessor.assess_other(resource, changes, &mut item),
            };
            match result {
                Ok(()) => {}
                Err(Obstacle::Reason(reason)) => item.objection = Some(reason),
                Err(Obstacle::Error(ModuleError::Failed(failure))) => {
                    item.objection = Some(failure.message);
                }
                Err(Obstacle::Error(unknown)) => return Err(unknown),
            }
            items.push((resource.clone(), item));
        }
        require_same_identity(&items)?;
        reused_trees::hold(history, &mut items);
        for unrecorded in &history.unrecorded_paths {
            let resource = Resource::new(Kind::File, unrecorded.label.clone());
            let was_removed = !to_path(&unrecorded.label).is_dir();
            let item = Item {
                objection: Some(unrecorded.reason.clone()),
                groups: unrecorded.handlers.iter().cloned().map(Group::Handler).collect(),
                lost: Some(LostContent { fingerprint: None, was_removed }),
                ..Item::default()
            };
            items.push((resource, item));
        }
        Ok(Assessment { items, has_missing_data: history.is_damaged })
    }
}

fn notified_handlers(ledger: &Ledger) -> HashMap<ResourceId, HashSet<&str>> {
    let mut handlers: HashMap<ResourceId, HashSet<&str>> = HashMap::new();
    let tasks = ledger.deployments.iter().flat_map(|deployment| &deployment.tasks);
    for task in tasks.filter(|task| !task.handlers.is_empty()) {
        for claim in &task.claims {
            let names = task.handlers.iter().map(|(_, name)| name.as_str());
            handlers.entry(claim.id.whole().into_owned()).or_default().extend(names);
        }
    }
    handlers
}

/// Returns what identifies a file's content: its digest, or the size of a file that has none.
fn fingerprint(state: &Fields) -> Option<String> {
    state.get(CONTENT_FIELD)?.split(' ').next().map(str::to_owned)
}

fn has_kind(state: &State, kind: Kind) -> bool {
    state.as_ref().is_some_and(|state| Kind::of(field(state, "kind")) == kind)
}

fn content_of(state: &State) -> Option<&String> {
    state.as_ref()?.get(CONTENT_FIELD)
}

/// Returns true if an account would return, rejoin a group, or get back a way to log in.
fn may_regain_login(user: &str, current: &State, wanted: &Fields) -> bool {
    let Some(current) = current else { return true };
    let groups: HashSet<&str> = field(current, "groups").split(',').collect();
    let differs = |name: &&str| wanted.get(*name).is_some_and(|old| old != field(current, name));
    field(wanted, "groups").split_terminator(',').any(|group| !groups.contains(group))
        || ["expires", CONTENT_FIELD].iter().any(differs)
        || differs(&"group") && field(wanted, "group") != user
        || differs(&"locked") && field(current, "locked") == "true"
        || differs(&"shell") && is_no_login_shell(field(current, "shell"))
}

/// Returns true if a file's `previous` content has a key or a sudo rule that the file now lacks.
fn may_regain_grants(path: &Path, previous: &[u8]) -> bool {
    let previous = String::from_utf8_lossy(previous);
    // A file that is missing or unreadable has no line that is known to remain.
    let current = std::fs::read_to_string(path).unwrap_or_default();
    let current: HashSet<&str> = current.lines().map(str::trim).collect();
    let is_lost =
        |line: &&str| !line.is_empty() && !line.starts_with("# ") && !current.contains(line);
    let mut lost = previous.lines().map(str::trim).filter(is_lost);
    // `authorized_key` can manage a file of any name.
    let is_key = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        words.windows(2).any(|pair| is_key_type(pair[0]) && pair[1].starts_with("AAAA"))
    };
    if is_grant_list(path) { lost.next().is_some() } else { lost.any(is_key) }
}

/// See "AUTHORIZED_KEYS FILE FORMAT" in sshd(8).
fn is_key_type(word: &str) -> bool {
    ["ssh-", "ecdsa-", "sk-"].iter().any(|prefix| word.starts_with(prefix))
}

impl<'a> Assessor<'a, '_> {
    /// Assesses anything but a path.
    fn assess_other(
        &mut self,
        resource: &'a Resource,
        changes: &ResourceHistory,
        item: &mut Item,
    ) -> Result<(), Obstacle> {
        let name = &resource.id.name;
        let kind = match resource.kind() {
            None if changes.flags_to_restore().values().any(|value| value == "false") => {
                return self.other_owners.check_removal(resource);
            }
            Some(Kind::Package)
                if self.restorer.request.context.removes_packages
                    && changes.original_state().is_none() =>
            {
                return self.other_owners.check_removal(resource);
            }
            None | Some(Kind::Package) => return Ok(()),
            Some(kind) => kind,
        };
        let (current, target) = self.restorer.current_and_target(resource, changes)?;
        item.is_partial = target.obstacle.is_some();
        if current == target.state {
            return Ok(());
        }
        let Some(wanted) = &target.state else {
            item.is_removal = true;
            let home = current.as_ref().and_then(|state| state.get("home"));
            self.new_homes.extend(home.map(|home| (to_path(home), resource)));
            self.other_owners.check_removal(resource)?;
            return match package_that_needs(self.restorer.host, kind, name)? {
                Some(package) => Err(Obstacle::Reason(needed_by(&package))),
                None => Ok(()),
            };
        };
        item.restores_access = kind == Kind::User && may_regain_login(name, &current, wanted);
        item.is_partial |= content_of(&current) != content_of(&target.state)
            && self.restorer.saved_content(wanted, changes).is_err();
        let id_field = if kind == Kind::User { "uid" } else { "gid" };
        let is_same_id =
            current.is_some_and(|current| current.get(id_field) == wanted.get(id_field));
        let Some(id) = field(wanted, id_field).parse::<u32>().ok().filter(|_| !is_same_id) else {
            return Ok(());
        };
        self.accounts.insert((id_field, id.to_string()), resource);
        let host = &mut *self.restorer.host;
        let holder = if kind == Kind::User { host.user_name(id)? } else { host.group_name(id)? };
        let Some(holder) = holder.filter(|holder| holder != name) else { return Ok(()) };
        let account = Resource::new(kind, holder.clone());
        if self.restorer.frees_id_of(kind, &account)? {
            item.needs.push(account);
            return Ok(());
        }
        Err(Obstacle::Reason(format!(
            "its ID {id} now belongs to {holder}; once that account is gone, repeat the undo"
        )))
    }

    fn assess_path(
        &mut self,
        resource: &Resource,
        changes: &ResourceHistory,
        item: &mut Item,
    ) -> Result<(), Obstacle> {
        let (path, history) = (to_path(&resource.id.name), self.restorer.history);
        item.groups = changes.groups.iter().cloned().collect();
        let mut recorded: Vec<_> = self.handlers.get(&resource.id).into_iter().flatten().collect();
        recorded.sort();
        item.groups.extend(recorded.into_iter().map(|name| Group::Handler((*name).to_owned())));
        let (current, target) =
            self.restorer.current_and_target_of_path(&path, resource, changes)?;
        let wanted = &target.state;
        item.is_removal = wanted.is_none();
        item.reverts_content =
            changes.has_field(CONTENT_FIELD) || current.is_some() != wanted.is_some();
        item.is_reverted = current == *wanted && target.obstacle.is_none()
            || current.is_none() && history.is_in_new_directory(&resource.id.name);
        if item.is_reverted {
            return Ok(());
        }
        // No service reads a directory's attributes or a backup.
        if has_kind(&current, Kind::Directory) || original_of_backup(&path).is_some() {
            item.groups.clear();
        }
        self.examine_text(&path, &current, item);
        if has_kind(&current, Kind::File) && !self.new_homes.is_empty() {
            let owner = service_account_of(self.restorer.host, &path)
                .map(|name| Resource::new(Kind::User, name));
            item.account = owner.filter(|user| {
                self.new_homes.iter().any(|(home, new)| *new == user && !path.starts_with(home))
            });
        }
        item.references.extend(self.link_target(&path, &current));
        item.previous_target = self.link_target(&path, wanted).filter(|_| !changes.was_dangling);
        let previous_target = item.previous_target.as_ref().and_then(|target| target.id.path());
        item.is_previous_target_missing = previous_target.is_some_and(|target| !target.exists());
        // The path may look different once the undo has changed the mount.
        let is_on_mount = self.mount_points.iter().any(|mount_point| path.starts_with(mount_point));
        if let Some(reason) = target.obstacle.filter(|_| !is_on_mount) {
            item.is_changed_since = true;
            if current == *wanted || !item.groups.is_empty() {
                return Err(reason.into());
            }
            item.is_partial = true;
        }
        let changes_content = content_of(&current) != content_of(wanted);
        match wanted {
            None => {
                require_no_dependent_data(resource, changes)?;
                self.check_path_removal(&path, resource, &current, item)?;
            }
            Some(wanted) => {
                let owners = ["uid", "gid"].map(|name| (name, field(wanted, name).to_owned()));
                let accounts = owners.iter().filter_map(|owner| self.accounts.get(owner));
                item.needs.extend(accounts.map(|account| (*account).clone()));
                if changes_content && wanted.contains_key(CONTENT_FIELD) {
                    require_no_dependent_data(resource, changes)?;
                    let was_removed = !has_kind(&current, Kind::File);
                    let lost = LostContent { fingerprint: fingerprint(wanted), was_removed };
                    let saved = self.restorer.content_to_restore(wanted, changes);
                    let (saved, _) = saved.inspect_err(|_| item.lost = Some(lost))?;
                    self.other_owners.check_overwrite(resource, &saved)?;
                    item.restores_secret = changes.is_secret;
                    item.restores_access = may_regain_grants(&path, &saved);
                }
                item.restores_access |= is_grant_list(&path)
                    && wanted.get("target").is_some_and(|target| {
                        current.as_ref().and_then(|state| state.get("target")) != Some(target)
                    });
                if !is_on_mount && !self.restorer.has_real_parent(&path)? {
                    let parent = Resource::of_path(path.parent().unwrap_or(&path));
                    if !history.resources.contains_key(&parent)
                        && parent.id.path().is_some_and(|parent| parent.exists())
                    {
                        return Err("its parent directory has become a symlink".into());
                    }
                    item.needs.push(parent);
                }
            }
        }
        self.restorer.require_restorable_private_key(resource)?;
        match current.filter(|_| changes_content) {
            Some(current) => self.add_discarded_content(&path, &current, changes, item),
            None => Ok(()),
        }
    }

    fn check_path_removal(
        &mut self,
        path: &Path,
        resource: &Resource,
        current: &State,
        item: &mut Item,
    ) -> Result<(), Obstacle> {
        let Some(current) = current else { return Ok(()) };
        let name = &resource.id.name;
        let user = path.ancestors().find_map(|home| self.new_homes.get(home));
        item.needs.extend(user.map(|user| (*user).clone()));
        self.restorer.require_removable(field(current, "kind"), name)?;
        self.other_owners.check_removal(resource)?;
        // An older package has worked without the path.
        if !self.kept_packages.is_empty()
            && let Some(package) = package_that_needs(self.restorer.host, Kind::File, name)?
            && self.kept_packages.contains(package.as_str())
        {
            return Err(Obstacle::Reason(needed_by(&package)));
        }
        Ok(())
    }

    /// Finds the new paths that a file names, and groups a certificate or private key with those of
    /// the same name or directory.
    fn examine_text(&mut self, path: &Path, current: &State, item: &mut Item) {
        let files = self.restorer.host.files();
        let is_small =
            matches!(files.metadata_on_disk(path), Ok(Some(file)) if file.len() <= MAX_TEXT_BYTES);
        if !has_kind(current, Kind::File) || !is_small || original_of_backup(path).is_some() {
            return;
        }
        let content = files
            .recent_content(path)
            .map(|content| content.bytes)
            .or_else(|| std::fs::read(path).ok());
        let Some(Ok(text)) = content.map(String::from_utf8) else { return };
        item.references = self.new_paths.named_in(&text, path).into_iter().cloned().collect();
        if !item.is_removal
            && (has_private_key(text.as_bytes()) || text.contains(CERTIFICATE_MARKER))
        {
            let names =
                [path.file_stem(), path.parent().map(Path::as_os_str)].into_iter().flatten();
            item.groups
                .extend(names.map(|name| Group::KeyPair(name.to_string_lossy().into_owned())));
        }
    }

    fn link_target(&mut self, link: &Path, state: &State) -> Option<Resource> {
        let target = link.parent()?.join(to_path(state.as_ref()?.get("target")?));
        let files = self.restorer.host.files();
        let resolved = files.resolve_recording_links(&target, false, &mut Vec::new());
        Some(Resource::of_path(&resolved.unwrap_or(target)))
    }

    /// Describes the content that removing or overwriting a file discards.
    fn add_discarded_content(
        &mut self,
        path: &Path,
        current: &Fields,
        changes: &ResourceHistory,
        item: &mut Item,
    ) -> Result<(), Obstacle> {
        let size = self
            .restorer
            .host
            .files()
            .metadata_on_disk(path)
            .ok()
            .flatten()
            .map_or(0, |file| file.len());
        let Some(fingerprint) = fingerprint(current).filter(|_| size > 0) else { return Ok(()) };
        let fits = size <= MAX_FILE_BYTES.min(self.backup_bytes);
        self.backup_bytes -= if fits { size } else { 0 };
        let backed_up = original_of_backup(path)
            .map(|original| CopySource { path: Resource::of_path(&original), stamp: None });
        let is_deployed = item.groups.iter().any(|group| matches!(group, Group::Handler(_)));
        let mut sources = Vec::new();
        for source in changes.origin.sources.iter().chain(&backed_up) {
            // A program that was installed from a build directory is not a backup of that directory.
            let exists = to_path(&source.path.id.name).exists();
            let may_be_backup = !is_deployed && (item.is_removal || exists);
            let is_precious = may_be_backup || !fits || changes.is_secret;
            // What the runs have made themselves is no loss.
            let name = &source.path.id.name;
            let is_needed = is_precious
                && !self.restorer.history.is_scratch_path(name)
                && is_last_copy(self.restorer.host, path, &to_path(name), source.stamp.as_deref());
            sources.push((source.path.clone(), is_needed));
        }
        let is_declared = changes.origin.is_declared;
        if sources.is_empty() && !is_declared && !fits && (item.is_removal || size > MAX_FILE_BYTES)
        {
            return Err("it may be the only copy, and is too large to back up".into());
        }
        item.discarded =
            Some(DiscardedContent { fingerprint, is_reproducible: is_declared && fits, sources });
        Ok(())
    }
}

/// Fails if the undo would take a started node's identity. Keeping only those files is not enough: the
/// undo would still stop the node, and the other members would keep counting it.
fn require_same_identity(items: &[(Resource, Item)]) -> Result<(), ModuleError> {
    let nodes = StartedNodes::read()?;
    let reverted = items.iter().filter(|(_, item)| item.reverts_content && !item.is_reverted);
    for path in reverted.filter_map(|(resource, _)| resource.id.path()) {
        if let Some(node) = nodes.identified_by(&path) {
            let mut message = format!(
                "cannot undo the run that wrote {}: it identifies a member of a cluster, whose data is in {}",
                path.display(),
                node.data.display()
            );
            message.extend(
                node.removal_hint.iter().map(|hint| format!(". To remove the member, {hint}")),
            );
            return Err(Failure::new(message).into());
        }
    }
    Ok(())
}

/// Fails if a service has created data that does not fit a file's previous content.
fn require_no_dependent_data(file: &Resource, changes: &ResourceHistory) -> Result<(), Obstacle> {
    for data in &changes.origin.dependent_data {
        if data == file {
            return Err("the nodes of a chain have agreed on it".into());
        }
        if data_exists(&to_path(&data.id.name)) {
            return Err(Obstacle::Reason(needed_by_data(&data.label())));
        }
    }
    Ok(())
}
