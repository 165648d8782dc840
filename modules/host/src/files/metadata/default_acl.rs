//! The mode of a new path, which its directory's default ACL determines instead of the umask.

use super::{Creation, xattrs};
use crate::files::{FileKind, Files, Mode, display_path, system};
use crate::overlay::{AssumedAttributes, NodeKind, OverlayEntry};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// The overlay's state for the directories whose default ACL the plan changes.
const PLANNED_DEFAULT_ACL: &str = "default acl";

const OWNER_TAG: u16 = 0x01;
pub(in crate::files) const GROUP_TAG: u16 = 0x04;
const MASK_TAG: u16 = 0x10;
const OTHERS_TAG: u16 = 0x20;

/// Returns the permissions of an ACL's entry. An ACL is a four-byte version followed by eight bytes
/// per entry: tag, permissions and ID.
pub(in crate::files) fn permissions(acl: &[u8], tag: u16) -> Option<u32> {
    let entry =
        acl.get(4..)?.as_chunks::<8>().0.iter().find(|entry| entry[..2] == tag.to_le_bytes())?;
    Some(u32::from(entry[2] & 7))
}

/// Returns true if no entry of an access ACL denies `permission` to a user other than the owner.
pub(in crate::files) fn grants_everyone(acl: &[u8], permission: u32) -> bool {
    let mut entries = acl.get(4..).unwrap_or_default().as_chunks::<8>().0.iter();
    entries
        .all(|entry| entry[..2] == OWNER_TAG.to_le_bytes() || u32::from(entry[2]) & permission != 0)
}

fn allowed_mode(acl: &[u8]) -> Option<u32> {
    let group = permissions(acl, MASK_TAG).or_else(|| permissions(acl, GROUP_TAG))?;
    Some(permissions(acl, OWNER_TAG)? << 6 | group << 3 | permissions(acl, OTHERS_TAG)?)
}

impl Files<'_> {
    fn inherits_mode(&self, kind: FileKind) -> bool {
        kind == FileKind::Directory
            || kind == FileKind::File && self.host.metadata().creation == Creation::Inherited
    }

    /// Returns the mode of a new path if the task declares none.
    pub(in crate::files) fn default_mode(&self, resolved: &Path, kind: FileKind) -> u32 {
        // New directories pass on the default ACL that they inherit.
        let is_existing = |directory: &&Path| match self.host.overlay.lookup(directory) {
            OverlayEntry::Present(node) => matches!(node.kind, NodeKind::Kept),
            OverlayEntry::Missing => false,
            OverlayEntry::Untracked => directory.exists(),
        };
        let from_acl = || {
            let directory = resolved.ancestors().skip(1).find(is_existing)?;
            allowed_mode(&xattrs::read(directory, xattrs::DEFAULT_ACL)?)
        };
        let allowed = self.inherits_mode(kind).then(from_acl).flatten();
        let requested = if kind == FileKind::Directory { 0o777 } else { 0o666 };
        requested & allowed.unwrap_or(!system::umask())
    }

    /// Names the default ACL that decides a new path's mode, if the plan changes that ACL.
    pub(in crate::files) fn pending_default_acl(
        &self,
        resolved: &Path,
        kind: FileKind,
        mode: Option<&Mode>,
    ) -> Option<String> {
        if matches!(mode, Some(Mode::Bits(_) | Mode::Decimal { .. })) || !self.inherits_mode(kind) {
            return None;
        }
        let overlay = &self.host.overlay;
        overlay.states_of(PLANNED_DEFAULT_ACL).next()?;
        let mut directories = resolved.ancestors().skip(1).map(display_path);
        let directory =
            directories.find(|name| overlay.state(PLANNED_DEFAULT_ACL, name).is_some())?;
        Some(format!("the default ACL of {directory}"))
    }

    /// Marks the mode of a path that the plan has just created as assumed, if it is not yet known.
    pub(in crate::files) fn assume_inherited_mode(&mut self, resolved: &Path, mode: Option<&Mode>) {
        let kind = match self.host.overlay.lookup(resolved) {
            OverlayEntry::Present(node) if matches!(node.kind, NodeKind::Directory) => {
                FileKind::Directory
            }
            _ => FileKind::File,
        };
        if let Some(by) = self.pending_default_acl(resolved, kind, mode)
            && let Some(Some(node)) = self.host.overlay.nodes.get_mut(resolved)
        {
            node.assumed.get_or_insert(AssumedAttributes { by, ..Default::default() }).mode = true;
        }
    }

    /// Records that the plan changes a directory's default ACL.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn plan_default_acl(&mut self, directory: &Path) -> Result<(), ModuleError> {
        let name = display_path(&self.resolve(directory, true)?);
        self.host.set_planned_state(PLANNED_DEFAULT_ACL, &name, Value::Bool(true));
        Ok(())
    }
}
