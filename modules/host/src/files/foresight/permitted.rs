//! Predicts, with read-only checks, whether the system would permit a change, so that a plan fails
//! if its apply would.

use crate::calls::is_mounted;
use crate::files::perform::{Step, StepAction};
use crate::files::system::failed;
use crate::files::{FileKind, Files, Stat, remove};
use crate::overlay::makers::HostObject;
use crate::overlay::{NodeKind, OverlayEntry};
use protocol::outcome::ModuleError;
use rustix::fs::{Access, AtFlags, CWD, StatVfsMountFlags};
use rustix::io::Errno;
use std::io;
use std::path::{Path, PathBuf};

/// The attributes that prevent a file from being written, replaced or removed: `i` and `a` in
/// `lsattr`.
const IMMUTABLE_OR_APPEND_ONLY: u32 = 0x10 | 0x20;

impl Files<'_> {
    /// Fails in a plan with the error that the apply would get for this step (permissions,
    /// read-only mount, immutable file), unless an earlier task may have made it possible.
    pub(in crate::files) fn require_step_permitted(
        &mut self,
        step: &Step,
        before: Option<&Stat>,
    ) -> Result<(), ModuleError> {
        // An earlier task may remove the obstacle.
        if self.host.overlay.possible_creator_of(HostObject::Path(&step.at)).is_some() {
            return Ok(());
        }
        let is_tree = matches!(step.act, StepAction::Remove)
            && before.is_some_and(|stat| stat.inode != 0 && stat.kind == FileKind::Directory);
        // The plan may have changed the attributes.
        let as_found =
            |path: &PathBuf| matches!(self.host.overlay.lookup(path), OverlayEntry::Nothing);
        if let Some(fixed) = Some(&step.at)
            .filter(|_| is_tree)
            .and_then(|at| remove::first_immutable_path(at))
            .filter(as_found)
        {
            return Err(failed(
                step.act.description(),
                &step.at,
                &remove::contains_mounts_error(&fixed),
            ));
        }
        match self.predicted_errno(step, before) {
            Some(why) => Err(failed(
                step.act.description(),
                &step.at,
                &io::Error::from_raw_os_error(why.raw_os_error()),
            )),
            None => Ok(()),
        }
    }

    /// Returns the errno with which the system would reject the step (`EROFS`, `EPERM`, `EBUSY`,
    /// `EACCES`), or `None` if no obstacle is found.
    fn predicted_errno(&self, step: &Step, before: Option<&Stat>) -> Option<Errno> {
        let Step { at, change, act, attributes } = step;
        let dresses = matches!(act, StepAction::SetAttributes { .. });
        let above =
            at.parent().filter(|above| !dresses && above.is_dir() && self.is_preexisting(above));
        // Only existing entries can block the step, although the plan may have changed their
        // attributes. Entries that the plan created are modifiable.
        let existing = before.filter(|stat| stat.inode != 0);
        let mounts = self.host.overlay.states_of("mount").next().is_some();
        if !mounts
            && [above, existing.map(|_| at.as_path())].into_iter().flatten().any(is_read_only)
        {
            return Some(Errno::ROFS);
        }
        let is_fixed = |path: &Path, stat: &Stat| {
            self.flags(path, stat).is_some_and(|flags| flags & IMMUTABLE_OR_APPEND_ONLY != 0)
        };
        // The attributes themselves can always be changed.
        let only_flags = dresses && change.fields.iter().all(|field| field.name == "attributes");
        if existing.is_some_and(|stat| !only_flags && is_fixed(at, stat)) {
            return Some(Errno::PERM);
        }
        let folder =
            above.and_then(|above| Some((above, self.stat_resolved(above).ok().flatten()?)));
        if folder.as_ref().is_some_and(|(above, stat)| is_fixed(above, stat)) {
            return Some(Errno::PERM);
        }
        let replaces = matches!(
            act,
            StepAction::Write(_) | StepAction::MakeLink(_) | StepAction::MakeHardLink(_)
        );
        let user = rustix::process::geteuid();
        if !user.is_root() {
            // Only root can change a file's owner, or modify another user's file.
            let owner = existing.map_or(user.as_raw(), |stat| stat.uid);
            let others = dresses
                && owner != user.as_raw()
                && change.fields.iter().any(|field| field.name == "mode" || field.name == "group");
            if others || attributes.uid != if dresses { owner } else { user.as_raw() } {
                return Some(Errno::PERM);
            }
        }
        if attributes.in_place {
            return None;
        }
        if replaces && !mounts && existing.is_some() && is_mounted(at) {
            return Some(Errno::BUSY);
        }
        let refused = |above: &Path| {
            rustix::fs::accessat(CWD, above, Access::WRITE_OK | Access::EXEC_OK, AtFlags::EACCESS)
                == Err(Errno::ACCESS)
        };
        // The plan may have changed the directory's owner or mode.
        let as_found =
            |above: &Path| matches!(self.host.overlay.lookup(above), OverlayEntry::Nothing);
        folder.filter(|(above, _)| as_found(above) && refused(above)).map(|_| Errno::ACCESS)
    }

    /// Returns true unless the plan has created, replaced or removed the directory.
    fn is_preexisting(&self, directory: &Path) -> bool {
        match self.host.overlay.lookup(directory) {
            OverlayEntry::Nothing => true,
            OverlayEntry::There(node) => matches!(node.kind, NodeKind::Kept),
            OverlayEntry::Missing => false,
        }
    }
}

fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|system| system.f_flag.contains(StatVfsMountFlags::RDONLY))
}
