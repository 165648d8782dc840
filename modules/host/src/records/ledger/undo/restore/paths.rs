//! Restores files, directories and links.

use super::{Obstacle, RestoreResult, Restorer, require_fully_restored};
use crate::files::metadata::xattrs::{self, ACCESS_ACL};
use crate::files::private_text::{TextSource, is_private_mode};
use crate::files::{ChattrFlags, Content, DesiredPath, Entry, FileKind, Mode, display_path};
use crate::large_content::LargeContent;
use crate::records::ledger::encoding::to_path;
use crate::records::ledger::storage;
use crate::records::ledger::undo::history::{ResourceHistory, RestoreTarget};
use crate::records::ledger::undo::model::{CONTENT_FIELD, Fields, State, field};
use crate::records::ledger::undo::resource::Resource;
use crate::records::ledger::undo::store::programs::read_program;
use crate::records::ledger::undo::versions::show_noted_versions;
use crate::records::ledger::undo::xattr_fields;
use crate::state_files::leftovers;
use protocol::arguments::FromValue;
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The maximum number of entries to name when a directory is not empty.
const MAX_NAMED_ENTRIES: usize = 3;

/// The paths that `remove_paths` has restored before it unmounted their file system. The same names
/// now lead to something that the runs did not change.
#[derive(Default)]
struct UnmountedPaths(HashSet<Resource>);

impl<'a> Restorer<'a> {
    /// Returns the paths and mounts, with each directory before its mount and its content.
    fn paths_top_down(&self) -> Vec<(PathBuf, &'a Resource, &'a ResourceHistory)> {
        let history = self.history;
        let located =
            history.resources.iter().filter_map(|(resource, path_history)| match resource.kind() {
                Some(Kind::File | Kind::Mount) => {
                    Some((to_path(&resource.id.name), resource, path_history))
                }
                _ => None,
            });
        let mut all: Vec<_> = located.collect();
        let is_mount = |resource: &Resource| resource.kind() == Some(Kind::Mount);
        all.sort_by(|a, b| (&a.0, is_mount(a.1)).cmp(&(&b.0, is_mount(b.1))));
        all
    }

    pub(super) fn remove_paths(&mut self) -> Result<(), ModuleError> {
        self.host.memory.agent.take::<UnmountedPaths>();
        for (path, resource, history) in self.paths_top_down().into_iter().rev() {
            let result = match resource.kind() {
                Some(Kind::Mount) => self.outside_traversal(|restorer| {
                    restorer.restore_before_unmount(&path, resource, history)?;
                    restorer.unmount(resource, history)
                }),
                _ => self.remove_new_path(&path, resource, history),
            };
            self.report_result(&resource.label(), result)?;
        }
        Ok(())
    }

    /// Restores the existing paths that the runs have changed on a file system which they had mounted.
    fn restore_before_unmount(
        &mut self,
        mount_point: &Path,
        mount: &Resource,
        mount_history: &ResourceHistory,
    ) -> Result<(), ModuleError> {
        let (current, target) = self.current_and_target(mount, mount_history)?;
        if current.is_none() || target.state.is_some() {
            return Ok(());
        }
        let mounted_at = self.history.resources.get_index_of(mount);
        for (path, resource, history) in self.paths_top_down() {
            let is_on_mount = resource.kind() == Some(Kind::File)
                && path.starts_with(mount_point)
                && self.history.resources.get_index_of(resource) > mounted_at;
            if is_on_mount
                && history.original_state().is_some()
                && self
                    .host
                    .memory
                    .agent
                    .get_or_default::<UnmountedPaths>()
                    .0
                    .insert(resource.clone())
            {
                let result = self.restore_path(&path, resource, history);
                self.report_result(&resource.label(), result)?;
            }
        }
        Ok(())
    }

    pub(super) fn restore_paths(&mut self) -> Result<(), ModuleError> {
        let mut all = self.paths_top_down();
        if let Some(UnmountedPaths(done)) = self.host.memory.agent.get() {
            all.retain(|(_, resource, _)| !done.contains(*resource));
        }
        // Mounting reads this file.
        all.sort_by_key(|(path, ..)| path != Path::new("/etc/fstab"));
        for (path, resource, history) in all {
            let result = match resource.kind() {
                Some(Kind::Mount) => {
                    self.outside_traversal(|restorer| restorer.restore_setting(resource, history))
                }
                _ => self.restore_path(&path, resource, history),
            };
            self.report_result(&resource.label(), result)?;
        }
        Ok(())
    }

    /// Returns true if all parents of a path are directories. If one has become a link, the path
    /// leads to something that the run did not change.
    pub(super) fn has_real_parent(&mut self, path: &Path) -> Result<bool, ModuleError> {
        let Some(parent) = path.parent() else { return Ok(true) };
        let (files, mut links) = (self.host.files(), Vec::new());
        files.resolve_recording_links(path, false, &mut links)?;
        let is_directory =
            files.stat_resolved(parent)?.is_some_and(|stat| stat.kind == FileKind::Directory);
        Ok(links.is_empty() && is_directory)
    }

    /// Returns a path's current state and the state to restore. The path counts as missing if a
    /// parent is no longer a real directory.
    pub(super) fn current_and_target_of_path(
        &mut self,
        path: &Path,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> Result<(State, RestoreTarget), ModuleError> {
        // This keeps the current content out of the undo's own undo data.
        self.host.writes_secret = history.is_secret;
        if self.has_real_parent(path)? {
            self.current_and_target(resource, history)
        } else {
            Ok((None, history.restore_target(&None)))
        }
    }

    /// Removes a path that the reverted runs created, unless it has changed since.
    fn remove_new_path(
        &mut self,
        path: &Path,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let planned_mount = self.host.planned_state("mount", &path.to_string_lossy());
        if planned_mount == Some(Value::Null) && history.original_state().is_none() {
            // A plan cannot see the directory under a mount. The apply checks it.
            self.require_removable("directory", &display_path(path))?;
            let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
            return Ok(self.host.files().converge(path, &absent).map(drop)?);
        }
        match self.current_and_target_of_path(path, resource, history)? {
            (Some(current), RestoreTarget { state: None, .. }) => self.remove(path, &current),
            _ => Ok(()),
        }
    }

    /// Fails for `KEY.pub` if `KEY` stays as the run has left it, since the two must match.
    pub(super) fn require_restorable_private_key(&self, resource: &Resource) -> RestoreResult {
        let Some(key) = resource.id.name.strip_suffix(".pub") else { return Ok(()) };
        let key = Resource::new(Kind::File, key);
        let is_unsaved = |path_history: &ResourceHistory| {
            path_history.original_state().is_some_and(|state| {
                state.contains_key(CONTENT_FIELD)
                    && self.saved_content(&state, path_history).is_err()
            })
        };
        if self.history.resources.get(&key).is_some_and(is_unsaved)
            || self.history.irreversible.iter().any(|(label, _)| *label == key.label())
        {
            return Err("it belongs to a private key that is not reverted".into());
        }
        Ok(())
    }

    /// Removes a file, a link or an empty directory.
    fn remove(&mut self, path: &Path, current: &Fields) -> RestoreResult {
        let kind = field(current, "kind");
        if Kind::of(kind) == Kind::Directory {
            let mut names = self.host.files().list(path)?.unwrap_or_default();
            if !names.is_empty() {
                // The apply removes a killed run's temporary files first, so the plan must not count them.
                let stale = leftovers::stale_files();
                names.retain(|name| !stale.contains(&path.join(name)));
            }
            let ellipsis = if names.len() > MAX_NAMED_ENTRIES { ", …" } else { "" };
            names.truncate(MAX_NAMED_ENTRIES);
            if !names.is_empty() {
                return Err(Obstacle::Reason(format!(
                    "it contains {}{ellipsis}",
                    names.join(", ")
                )));
            }
        }
        self.require_removable(kind, &display_path(path))?;
        self.make_writable(path, current)?;
        let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
        self.host.files().converge(path, &absent)?;
        Ok(())
    }

    /// Clears the immutable and append-only attributes that a run has set.
    fn make_writable(&mut self, path: &Path, current: &Fields) -> Result<(), ModuleError> {
        if field(current, "flags").contains(['i', 'a']) {
            let flags = ChattrFlags::from_value(&Value::str("-ia")).ok();
            self.host.files().converge(path, &DesiredPath { flags, ..DesiredPath::default() })?;
        }
        Ok(())
    }

    /// Returns a file's previous content, with its modification time if it was kept as a program.
    pub(super) fn content_to_restore(
        &self,
        state: &Fields,
        history: &ResourceHistory,
    ) -> Result<(LargeContent, Option<SystemTime>), Obstacle> {
        self.saved_content(state, history).map(|content| (content.into(), None)).or_else(
            |obstacle| {
                let program =
                    read_program(&self.history.run_directories, field(state, CONTENT_FIELD));
                program.map(|(content, modified)| (content, Some(modified))).ok_or(obstacle)
            },
        )
    }

    fn restore_path(
        &mut self,
        path: &Path,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let (current, target) = self.current_and_target_of_path(path, resource, history)?;
        let Some(wanted) = target.state.as_ref().filter(|_| target.state != current) else {
            return require_fully_restored(&target);
        };
        // A command may have created it in a temporary directory, which a task then removed.
        if current.is_none() && self.history.is_in_new_directory(&resource.id.name) {
            return Ok(());
        }
        if !self.has_real_parent(path)? {
            return Err("its parent directory is missing or has become a symlink".into());
        }
        let differs = |name: &str| {
            current.as_ref().is_none_or(|current| current.get(name) != wanted.get(name))
        };
        let mut program_time = None;
        let entry = match field(wanted, "kind") {
            "file" if differs("kind") || differs(CONTENT_FIELD) => {
                let (content, modified) = self.content_to_restore(wanted, history)?;
                program_time = modified;
                Some(Entry::File(Content::of(content)))
            }
            "directory" => Some(Entry::Directory),
            "link" => Some(Entry::Link(to_path(field(wanted, "target")))),
            _ if differs("kind") => return Err("undo cannot create special files".into()),
            _ => None,
        };
        if let Some(current) = &current {
            let has_directory = [current, wanted]
                .iter()
                .any(|state_fields| Kind::of(field(state_fields, "kind")) == Kind::Directory);
            if differs("kind") && has_directory {
                self.remove(path, current)?;
            } else {
                if differs("kind") {
                    self.require_removable(field(current, "kind"), &display_path(path))?;
                }
                self.make_writable(path, current)?;
            }
        }
        if history.is_secret && entry.is_some() && self.host.is_live() {
            // The last apply may have recorded this file as not secret. Later plans would then show
            // the restored secrets.
            storage::mark_secret(path).map_err(ModuleError::failed)?;
        }
        let flags = wanted.get("flags").map(|letters| Value::from(format!("={letters}")));
        let has_flags = |state: &Fields| !field(state, "flags").is_empty();
        let desired = DesiredPath {
            entry,
            owner: wanted.get("uid").cloned(),
            group: wanted.get("gid").cloned(),
            mode: u32::from_str_radix(field(wanted, "mode"), 8).ok().map(Mode::Bits),
            flags: flags
                .filter(|_| has_flags(wanted) || current.as_ref().is_some_and(has_flags))
                .and_then(|flags| ChattrFlags::from_value(&flags).ok()),
            secret: history.is_secret,
            // A file that cannot be replaced, such as a bind mount, was written in place.
            in_place: Some(true),
            ..DesiredPath::default()
        };
        // An ACL is recorded only if the run has changed or removed it.
        let acl = xattr_fields::decode(wanted, |_| true).remove(ACCESS_ACL);
        let acl = acl.or_else(|| xattrs::read(path, ACCESS_ACL));
        // The restored text may have been public even if the current text is not.
        let was_public = matches!(desired.mode, Some(Mode::Bits(mode)) if !is_private_mode(mode, acl.as_deref()))
            && !self.host.is_private_path(path)
            && (history.is_secret || self.required_key(wanted).is_none());
        let source = if was_public { TextSource::Task } else { TextSource::PrivateFile };
        self.host.set_text_source(source, history.hides_diff);
        let restored = xattr_fields::decode(wanted, |name| history.has_field(name));
        self.host.with_metadata(
            |metadata| metadata.restored = restored,
            |host| host.files().converge(path, &desired),
        )?;
        // A file that is too large to hash is recognised by its size and its modification time.
        if let Some(time) = program_time.filter(|_| self.host.is_live()) {
            let result = std::fs::File::open(path).and_then(|file| file.set_modified(time));
            result.map_err(|error| {
                ModuleError::failed(format!("cannot set the time of {}: {error}", path.display()))
            })?;
        }
        let is_program = matches!(desired.mode, Some(Mode::Bits(mode)) if mode & 0o111 != 0);
        if is_program && matches!(desired.entry, Some(Entry::File(_))) {
            let current_hash = current.as_ref().map(|state| field(state, CONTENT_FIELD));
            show_noted_versions(self.host, current_hash, field(wanted, CONTENT_FIELD));
        }
        require_fully_restored(&target)
    }
}
