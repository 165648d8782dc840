//! A path's metadata beyond owner and mode: its SELinux context, ACLs, capabilities and other
//! extended attributes.
//!
//! A replaced file keeps them, a new path gets them as [`Creation`] selects, and a task may override
//! parts of the context. The desired metadata applies to every path of a scope ([`Host::with_metadata`]).

pub(crate) mod context;
pub(super) mod default_acl;
pub(super) mod setgid;
pub(crate) mod xattrs;

use super::perform::{FileStep, StepAction};
use super::system::{self, io_failure};
use super::{FileKind, Files, Stat, display_path};
use crate::{Host, selinux};
use context::SecurityContext;
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::{Path, PathBuf};
use xattrs::{ACCESS_ACL, CAPABILITIES, LABEL, Xattrs};

/// The field of a change that names the extended attributes that it restores.
pub(super) const XATTRS_FIELD: &str = "xattrs";

/// Where a new path gets its SELinux context and default mode.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Creation {
    /// A file gets the policy's context for its path, and its mode from the umask, like a file that
    /// Ansible moves into place. Directories and links inherit.
    #[default]
    Installed,
    /// Every path inherits from its directory, as with `touch` and `tar`.
    Inherited,
    /// Like `Installed`, but directories and links get the policy's context too.
    Labelled,
}

/// The metadata that a module wants for the paths that it converges.
#[derive(Debug, Clone, Default)]
pub struct DesiredMetadata {
    /// The declared parts of the context. Hosts without SELinux ignore them.
    pub context: SecurityContext,
    /// How new paths get what is not declared.
    pub creation: Creation,
    /// The file on the host that is being copied, with its `user.*` attributes.
    pub source: Option<PathBuf>,
    /// If true, the paths form a tree, as in an archive. The whole tree inherits the group of a
    /// setgid directory, even below new directories whose mode lacks the setgid bit.
    pub is_tree: bool,
    /// If true, a directory keeps or inherits the setgid bit, even if its desired mode lacks it.
    pub keeps_setgid: bool,
    /// The attributes that an undo restores.
    pub(crate) restored: Xattrs,
}

impl Host {
    /// Runs `work` with the desired metadata as `edit` leaves it.
    pub fn with_metadata<T>(
        &mut self,
        edit: impl FnOnce(&mut DesiredMetadata),
        work: impl FnOnce(&mut Host) -> T,
    ) -> T {
        let previous = self.metadata().clone();
        edit(self.desired_metadata());
        let result = work(self);
        *self.desired_metadata() = previous;
        result
    }

    /// Runs `work` on paths to which the task's `setype` and related arguments do not apply.
    pub fn without_declared_context<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        self.with_metadata(|metadata| metadata.context = SecurityContext::default(), work)
    }

    /// Returns the desired metadata for the rest of this module run.
    pub fn desired_metadata(&mut self) -> &mut DesiredMetadata {
        self.memory.module_run.get_or_default()
    }

    pub(crate) fn metadata(&self) -> &DesiredMetadata {
        static NONE: std::sync::LazyLock<DesiredMetadata> =
            std::sync::LazyLock::new(DesiredMetadata::default);
        self.memory.module_run.get().unwrap_or(&NONE)
    }
}

impl Files<'_> {
    /// Adds the declared or restored metadata that differs to a change.
    pub(super) fn with_metadata_fields(
        &mut self,
        change: Change,
        resolved: &Path,
        before: Option<&Stat>,
        kind: FileKind,
    ) -> Result<Change, ModuleError> {
        let mut change = self.with_context_fields(change, resolved, before, kind)?;
        let mut names = Vec::new();
        for (name, value) in &self.host.metadata().restored {
            let current = before.and_then(|_| xattrs::read(resolved, name));
            if current.as_deref().unwrap_or_default() == value.as_slice() {
                continue;
            }
            if name == LABEL {
                let current = current.as_deref().map(selinux::to_text);
                change = change.field("secontext", current, selinux::to_text(value));
            } else {
                names.push(name.as_str());
            }
        }
        if !names.is_empty() {
            change = change.field(XATTRS_FIELD, Value::Null, names.join(", "));
        }
        Ok(change)
    }

    /// Returns the extended attributes that a live step sets.
    pub(super) fn xattrs_for_step(&mut self, step: &FileStep) -> Result<Xattrs, ModuleError> {
        let FileStep { resolved, operation, .. } = step;
        let mut all = match operation {
            StepAction::Remove => return Ok(Xattrs::new()),
            StepAction::Write(_) => self.xattrs_to_keep(resolved, &step.attributes)?,
            _ => Xattrs::new(),
        };
        let metadata = self.host.metadata();
        if let (Some(source), StepAction::Write(_)) = (&metadata.source, operation) {
            let copied = read_all(&self.resolve(source, true)?)?.into_iter();
            all.extend(copied.filter(|(name, _)| name.starts_with("user.")));
        }
        all.extend(metadata.restored.clone());
        if !metadata.restored.contains_key(LABEL) {
            all.extend(self.context_for_step(step)?.map(xattrs::label));
        }
        Ok(all)
    }

    /// Returns the extended attributes that the file at `resolved`, if any, passes on to its
    /// replacement or backup.
    pub(super) fn xattrs_to_keep(
        &self,
        resolved: &Path,
        new: &system::Attributes,
    ) -> Result<Xattrs, ModuleError> {
        let Some(old) = self.stat_resolved(resolved)?.filter(|old| old.kind == FileKind::File)
        else {
            return Ok(Xattrs::new());
        };
        let mut kept = read_all(resolved)?;
        // The directory's default ACL must not grant access that the old file did not.
        kept.entry(ACCESS_ACL.to_owned()).or_default();
        // `chown` would remove them too.
        if (old.uid, old.gid) != (new.uid, new.gid) {
            kept.remove(CAPABILITIES);
        }
        Ok(kept)
    }

    /// Warns, and returns true, if a step removes a file's capabilities as a side effect.
    pub(super) fn warn_of_lost_capabilities(&mut self, step: &FileStep) -> bool {
        let changes_owner = step.change.fields.iter().any(|field| {
            matches!(field.name.as_str(), "owner" | "group") && field.before != Value::Null
        });
        let reason = if changes_owner {
            "its owner or group changes"
        } else if matches!(step.operation, StepAction::Write(_))
            && !rustix::process::geteuid().is_root()
        {
            "only root can set them on the new content"
        } else {
            return false;
        };
        let is_lost = xattrs::read(&step.resolved, CAPABILITIES).is_some()
            && !self.host.metadata().restored.contains_key(CAPABILITIES);
        if is_lost {
            let path = display_path(&step.resolved);
            self.host.warn(format!("{path} loses its capabilities, because {reason}"));
        }
        is_lost
    }

    /// Returns true if earlier tasks of the plan create a path, so that it has none of the metadata
    /// that is on disk.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn is_new_in_plan(&mut self, path: &Path) -> Result<bool, ModuleError> {
        let resolved = self.resolve(path, true)?;
        let is_emptied = |ancestor| self.host.overlay.emptied_paths.contains_key::<Path>(ancestor);
        Ok(!self.host.live && (resolved.ancestors().any(is_emptied) || !resolved.exists()))
    }

    /// Returns true if a file will have no capabilities at this point of the plan, because earlier
    /// tasks create it or change its owner.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn is_planned_without_capabilities(&mut self, path: &Path) -> Result<bool, ModuleError> {
        let resolved = self.resolve(path, true)?;
        let on_disk = system::stat(&resolved).map_err(|e| io_failure("stat", path, &e))?;
        let owner = |stat: Stat| (stat.uid, stat.gid);
        Ok(self.is_new_in_plan(path)?
            || self.stat_resolved(&resolved)?.map(owner) != on_disk.map(owner))
    }
}

fn read_all(path: &Path) -> Result<Xattrs, ModuleError> {
    xattrs::read_all(path).map_err(|e| io_failure("read the extended attributes of", path, &e))
}

#[derive(Clone, Copy)]
struct HasDefaultAcl(bool);

/// Returns the extended attributes that an undo needs to create an existing path again.
pub(crate) fn xattrs_to_record(
    host: &mut Host,
    resolved: &Path,
    kind: FileKind,
) -> Result<Xattrs, ModuleError> {
    let mut all = read_all(resolved)?;
    let acls: &[&str] = match kind {
        FileKind::File => &[ACCESS_ACL],
        FileKind::Directory => &[ACCESS_ACL, xattrs::DEFAULT_ACL],
        _ => &[],
    };
    let has_default_acl = |parent: &Path| {
        host.files()
            .per_directory(parent, |_| {
                HasDefaultAcl(xattrs::read(parent, xattrs::DEFAULT_ACL).is_some())
            })
            .0
    };
    // The new path would inherit ACLs that this one does not have.
    if resolved.parent().is_some_and(has_default_acl) {
        for name in acls {
            all.entry((*name).to_owned()).or_default();
        }
    }
    Ok(all)
}
