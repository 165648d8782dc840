//! What new paths inherit from a directory with the setgid bit.

use crate::files::system::Attributes;
use crate::files::{DesiredPath, FileKind, Files};
use std::collections::HashMap;
use std::path::{Path, PathBuf};

pub(in crate::files) const SETGID: u32 = 0o2000;

/// The groups that this module run's new directories inherited, if they are part of a tree. tar and
/// `cp -r` set a directory's mode after they have filled it, so its entries inherit that group too.
#[derive(Default)]
struct TreeGroups(HashMap<PathBuf, u32>);

impl Files<'_> {
    /// Returns the group of a directory, if it has the setgid bit.
    pub(in crate::files) fn setgid_group(&self, directory: &Path) -> Option<u32> {
        let stat = self.stat_resolved(directory).ok().flatten()?;
        (stat.mode & SETGID != 0).then_some(stat.gid)
    }

    /// Returns the group that a new path inherits, if this user can assign it.
    fn inherited_group(&self, resolved: &Path) -> Option<u32> {
        let parent = resolved.parent()?;
        self.setgid_group(parent).or_else(|| {
            let gid = *self.host.memory.module_run.get::<TreeGroups>()?.0.get(parent)?;
            is_root_or_member(gid).then_some(gid)
        })
    }

    /// Lets the entries of a new directory inherit the group that it inherited.
    pub(in crate::files) fn record_new_directory(&mut self, resolved: &Path) {
        if self.host.metadata().is_tree
            && let Some(gid) = self.inherited_group(resolved)
        {
            let groups = self.host.memory.module_run.get_or_default::<TreeGroups>();
            groups.0.insert(resolved.to_path_buf(), gid);
        }
    }

    /// Applies what a new path inherits from its directory to its attributes.
    pub(in crate::files) fn inherit_from_parent(
        &self,
        resolved: &Path,
        kind: FileKind,
        desired: &DesiredPath,
        attributes: &mut Attributes,
    ) {
        if let Some(gid) = self.inherited_group(resolved) {
            self.inherit_setgid(gid, resolved, kind, desired, attributes);
        }
    }

    /// Gives a new path the group of its setgid directory, and a subdirectory the setgid bit too.
    pub(in crate::files) fn inherit_setgid(
        &self,
        gid: u32,
        resolved: &Path,
        kind: FileKind,
        desired: &DesiredPath,
        attributes: &mut Attributes,
    ) {
        if desired.group.is_none() {
            attributes.gid = gid;
        }
        // If the user is not in the group, chmod(2) clears the bit.
        let survives_chmod = || {
            is_root_or_member(attributes.gid)
                || attributes.mode == self.default_mode(resolved, kind)
        };
        if kind == FileKind::Directory
            && (desired.mode.is_none() || self.host.metadata().keeps_setgid && survives_chmod())
        {
            attributes.mode |= SETGID;
        }
    }
}

/// Returns true if this process can give its files the group `gid`.
pub(in crate::files) fn is_root_or_member(gid: u32) -> bool {
    use rustix::process::{getegid, geteuid, getgroups};
    geteuid().is_root()
        || getegid().as_raw() == gid
        || getgroups().is_ok_and(|all| all.iter().any(|group| group.as_raw() == gid))
}
