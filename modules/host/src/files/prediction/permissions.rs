//! Predicts, with read-only checks, whether the system would permit a change, so that a plan fails
//! if its apply would.

use crate::calls::is_mounted;
use crate::files::perform::{FileStep, StepAction};
use crate::files::system::io_failure;
use crate::files::{FileKind, Files, Stat, remove};
use crate::overlay::footprint::Read;
use crate::overlay::{NodeKind, OverlayEntry};
use protocol::outcome::ModuleError;
use rustix::fs::{Access, AtFlags, CWD, StatVfsMountFlags};
use rustix::io::Errno;
use std::io;
use std::path::{Path, PathBuf};

/// The attributes that prevent a file from being written, replaced or removed: `i` and `a` in
/// `lsattr`.
const IMMUTABLE_OR_APPEND_ONLY: u32 = 0x10 | 0x20;

/// What keeps the entries of an existing directory from being changed.
#[derive(Clone, Copy, Default)]
struct DirectoryLimits {
    is_read_only: bool,
    is_immutable: bool,
    is_write_denied: bool,
}

impl Files<'_> {
    /// Returns the error for a failed read. In a plan, a denial is unknown if an earlier task may grant
    /// the access.
    pub(in crate::files) fn read_failure(
        &self,
        action: &str,
        path: &Path,
        error: &io::Error,
    ) -> ModuleError {
        if error.kind() == io::ErrorKind::PermissionDenied
            && self.host.overlay.may_affect(Read::Access(path)).is_some()
        {
            return ModuleError::Unknown(format!(
                "an earlier task may grant access to {}",
                path.display()
            ));
        }
        io_failure(action, path, error)
    }

    /// Fails in a plan with the error that the apply would get for this step (permissions,
    /// read-only mount, immutable file), unless an earlier task may have made it possible.
    pub(in crate::files) fn require_step_permitted(
        &mut self,
        step: &FileStep,
        before: Option<&Stat>,
    ) -> Result<(), ModuleError> {
        // An earlier step may remove the obstacle, but a package leaves existing files alone.
        let cause = self.host.overlay.may_affect(Read::NewPath(&step.resolved));
        if cause.is_some_and(|cause| !cause.is_package || before.is_none())
            || cause.is_some() && self.host.overlay.last_opaque_step().is_some()
        {
            return Ok(());
        }
        let removes_tree = matches!(step.operation, StepAction::Remove)
            && before.is_some_and(|stat| stat.inode != 0 && stat.kind == FileKind::Directory);
        // The plan may have changed the attributes.
        let is_untouched =
            |path: &PathBuf| matches!(self.host.overlay.lookup(path), OverlayEntry::Untracked);
        if let Some(immutable_path) = removes_tree
            .then_some(&step.resolved)
            .and_then(|resolved| remove::first_immutable_path(resolved))
            .filter(is_untouched)
        {
            return Err(io_failure(
                step.operation.description(),
                &step.resolved,
                &remove::immutable_path_error(&immutable_path),
            ));
        }
        match self.predicted_errno(step, before) {
            Some(errno) => Err(io_failure(
                step.operation.description(),
                &step.resolved,
                &io::Error::from_raw_os_error(errno.raw_os_error()),
            )),
            None => Ok(()),
        }
    }

    /// Returns the errno with which the system would reject the step (`EROFS`, `EPERM`, `EBUSY`,
    /// `EACCES`), or `None` if no obstacle is found.
    fn predicted_errno(&mut self, step: &FileStep, before: Option<&Stat>) -> Option<Errno> {
        let FileStep { resolved, change, operation, attributes } = step;
        let sets_attributes = matches!(operation, StepAction::SetAttributes { .. });
        let parent = resolved.parent().filter(|_| !sets_attributes);
        let limits = parent
            .and_then(|parent| self.per_directory(parent, |files| files.directory_limits(parent)));
        let parent = parent.filter(|parent| limits.is_some() && self.is_preexisting(parent));
        let limits = parent.and(limits).unwrap_or_default();
        // Only existing entries can block the step, although the plan may have changed their
        // attributes. Entries that the plan created are modifiable.
        let existing = before.filter(|stat| stat.inode != 0);
        let plan_changes_mounts = self.host.overlay.states_of("mount").next().is_some();
        if !plan_changes_mounts
            && (limits.is_read_only || existing.is_some() && is_read_only(resolved))
        {
            return Some(Errno::ROFS);
        }
        // The attributes themselves can always be changed.
        let only_flags =
            sets_attributes && change.fields.iter().all(|field| field.name == "attributes");
        if existing.is_some_and(|stat| !only_flags && self.is_immutable(resolved, stat)) {
            return Some(Errno::PERM);
        }
        let directory =
            parent.and_then(|parent| Some((parent, self.stat_resolved(parent).ok().flatten()?)));
        if limits.is_immutable {
            return Some(Errno::PERM);
        }
        let replaces = matches!(
            operation,
            StepAction::Write(_) | StepAction::MakeLink(_) | StepAction::MakeHardLink(_)
        );
        let user = rustix::process::geteuid();
        // Removing another user's file takes only write access to its directory, unless that is sticky.
        let needs_no_ownership = matches!(operation, StepAction::Remove)
            && directory
                .as_ref()
                .is_some_and(|(_, stat)| stat.mode & 0o1000 == 0 || stat.uid == user.as_raw());
        if !user.is_root() && !needs_no_ownership {
            // Only root can change a file's owner, or modify another user's file.
            let owner = existing.map_or(user.as_raw(), |stat| stat.uid);
            let changes_foreign_file = sets_attributes
                && owner != user.as_raw()
                && change.fields.iter().any(|field| field.name == "mode" || field.name == "group");
            if changes_foreign_file
                || attributes.uid != if sets_attributes { owner } else { user.as_raw() }
            {
                return Some(Errno::PERM);
            }
        }
        if attributes.in_place {
            return None;
        }
        if replaces && !plan_changes_mounts && existing.is_some() && is_mounted(resolved) {
            return Some(Errno::BUSY);
        }
        // The plan may have changed the directory's owner or mode.
        let is_untouched =
            |parent: &Path| matches!(self.host.overlay.lookup(parent), OverlayEntry::Untracked);
        directory
            .filter(|(parent, _)| {
                is_untouched(parent)
                    && limits.is_write_denied
                    && !self.host.overlay.changes_accounts()
            })
            .map(|_| Errno::ACCESS)
    }

    /// Examines a directory; `None` if the host does not have it.
    fn directory_limits(&self, directory: &Path) -> Option<DirectoryLimits> {
        if !directory.is_dir() {
            return None;
        }
        let stat = self.stat_resolved(directory).ok().flatten();
        let access = Access::WRITE_OK | Access::EXEC_OK;
        let answer = rustix::fs::accessat(CWD, directory, access, AtFlags::EACCESS);
        Some(DirectoryLimits {
            is_read_only: is_read_only(directory),
            is_immutable: stat.is_some_and(|stat| self.is_immutable(directory, &stat)),
            is_write_denied: answer == Err(Errno::ACCESS),
        })
    }

    fn is_immutable(&self, path: &Path, stat: &Stat) -> bool {
        self.attribute_bits(path, stat).is_some_and(|flags| flags & IMMUTABLE_OR_APPEND_ONLY != 0)
    }

    /// Returns true unless the plan has created, replaced or removed the directory.
    fn is_preexisting(&self, directory: &Path) -> bool {
        match self.host.overlay.lookup(directory) {
            OverlayEntry::Untracked => true,
            OverlayEntry::Present(node) => matches!(node.kind, NodeKind::Kept),
            OverlayEntry::Missing => false,
        }
    }
}

fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|system| system.f_flag.contains(StatVfsMountFlags::RDONLY))
}
