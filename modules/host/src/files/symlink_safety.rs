//! Guards against symlink attacks. Following another user's symlink would act on their behalf with
//! privileges that they lack.

use super::Files;
use super::metadata::context::PART_NAMES;
use super::perform::FileStep;
use protocol::change::{Action, Field};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// The mode bits of a sticky, world-writable directory such as `/tmp`.
const STICKY_WORLD_WRITABLE: u32 = 0o1002;

/// Another user's symlink to something that they do not own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignLink {
    /// The path of the symlink.
    pub link: PathBuf,
    /// The resolved target.
    pub target: PathBuf,
    uid: u32,
}

impl Files<'_> {
    /// Rejects a symlink in a directory such as `/tmp` unless it belongs to this user or the
    /// directory's owner, like the kernel's `fs.protected_symlinks`.
    pub(super) fn require_trusted_symlink(&self, link: &Path, uid: u32) -> Result<(), ModuleError> {
        if uid == rustix::process::geteuid().as_raw() {
            return Ok(());
        }
        let parent = link.parent().map(|parent| self.stat_resolved(parent)).transpose()?.flatten();
        match parent.filter(|parent| {
            parent.mode & STICKY_WORLD_WRITABLE == STICKY_WORLD_WRITABLE && parent.uid != uid
        }) {
            None => Ok(()),
            Some(_) => {
                let why = "another user has placed this link in a world-writable directory";
                let hint =
                    "is it meant to be there? Use the link's target path, or remove the link";
                Err(Failure::new(format!("cannot follow {}: {why}", link.display()))
                    .hint(hint)
                    .into())
            }
        }
    }

    /// Returns true if the path itself is a symlink that `require_trusted_symlink` rejects.
    pub(super) fn is_untrusted_symlink(&self, path: &Path) -> Result<bool, ModuleError> {
        let resolved = self.resolve(path, false)?;
        Ok(self.stat_resolved(&resolved)?.is_some_and(|stat| {
            stat.target.is_some() && self.require_trusted_symlink(&resolved, stat.uid).is_err()
        }))
    }

    /// Finds a possible symlink attack: the first symlink in `path` that belongs to neither root
    /// nor this user, and whose owner owns neither its target nor the target's directory.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn find_unsafe_symlink(
        &self,
        path: &Path,
        follow: bool,
    ) -> Result<Option<ForeignLink>, ModuleError> {
        let (effective_uid, mut links) = (rustix::process::geteuid().as_raw(), Vec::new());
        self.resolve_recording_links(path, follow, &mut links)?;
        for (link, uid) in links.into_iter().filter(|(_, uid)| ![0, effective_uid].contains(uid)) {
            let target = self.resolve(&link, true)?;
            // The owner of a directory can already put anything in it.
            let is_owned_by_link_owner = |resolved: &Path| {
                Ok::<_, ModuleError>(
                    self.stat_resolved(resolved)?.is_some_and(|stat| stat.uid == uid),
                )
            };
            if !is_owned_by_link_owner(&target)?
                && !target.parent().map_or(Ok(false), is_owned_by_link_owner)?
            {
                return Ok(Some(ForeignLink { link, target, uid }));
            }
        }
        Ok(None)
    }

    /// Fails if `path`, for example in a user's home, passes through that user's symlink to
    /// something that they do not own (see `find_unsafe_symlink`). The user could otherwise take
    /// over the target or write to it.
    ///
    /// # Errors
    /// Fails if there is such a symlink, or on an I/O error.
    pub fn refuse_unsafe_symlink(&mut self, path: &Path) -> Result<(), ModuleError> {
        self.refuse_foreign_link(path, true)
    }

    /// Like `refuse_unsafe_symlink`, but checks a symlink in the last component only if `follow` is
    /// true.
    fn refuse_foreign_link(&mut self, path: &Path, follow: bool) -> Result<(), ModuleError> {
        let requested_path = self.host.task.requested_paths.get(path).cloned();
        let Some(ForeignLink { link, target, uid }) = self.find_unsafe_symlink(
            requested_path.as_deref().unwrap_or(path),
            follow || requested_path.is_some(),
        )?
        else {
            return Ok(());
        };
        let user = self.host.account_lookup().user_name(uid)?;
        let message = format!(
            "will not follow {} to {}: the link is owned by {user}, but its target belongs to another user",
            link.display(),
            target.display()
        );
        Err(Failure::new(message)
            .hint("remove the link, or make the link's owner the owner of its target")
            .into())
    }

    /// Guards against another user's symlink in `path` (see `find_unsafe_symlink`). Fails if the
    /// steps create something or change owner, group, mode or context, and otherwise warns.
    pub(super) fn check_foreign_symlink(
        &mut self,
        path: &Path,
        follow: bool,
        steps: &[FileStep],
    ) -> Result<(), ModuleError> {
        let sets_permissions = |step: &FileStep| {
            let is_permission_field = |field: &Field| {
                matches!(field.name.as_str(), "owner" | "group" | "mode")
                    || PART_NAMES.contains(&field.name.as_str())
            };
            step.change.action == Action::Create
                || step.change.fields.iter().any(is_permission_field)
        };
        match steps.iter().any(sets_permissions) {
            true => self.refuse_foreign_link(path, follow),
            false => self.warn_of_foreign_link(path, follow),
        }
    }

    /// Warns if `path` passes through another user's symlink to something that they do not own.
    fn warn_of_foreign_link(&mut self, path: &Path, follow: bool) -> Result<(), ModuleError> {
        let requested_path = self.host.task.requested_paths.get(path).cloned();
        let Some(ForeignLink { link, target, uid }) = self.find_unsafe_symlink(
            requested_path.as_deref().unwrap_or(path),
            follow || requested_path.is_some(),
        )?
        else {
            return Ok(());
        };
        let user = self.host.account_lookup().user_name(uid)?;
        let text = format!(
            "{} is a link owned by {user} that points to {}, which that user does not own",
            link.display(),
            target.display()
        );
        self.host.warn(format!("{text}: the link's owner controls what this task changes"));
        Ok(())
    }
}
