//! Executes the steps of a file change, on the host or in the plan's overlay.

use super::remove::remove;
use super::system::{self, Attributes, UnnamedFile, io_failure};
use super::{ChattrFlags, FileKind, Files};
use crate::files::content::desired::DesiredContent;
use crate::large_content::LargeContent;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use protocol::change::Change;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// One difference: the change that a plan shows, and the action that resolves it.
pub(super) struct FileStep {
    /// The resolved path, without symlinks.
    pub(super) resolved: PathBuf,
    pub(super) change: Change,
    pub(super) operation: StepAction,
    pub(super) attributes: Attributes,
}

pub(super) enum StepAction {
    Write(DesiredContent),
    MakeDirectory,
    MakeLink(PathBuf),
    MakeHardLink(PathBuf),
    SetAttributes { is_link: bool },
    Remove,
}

impl StepAction {
    /// Describes the action, for error messages.
    pub(super) fn description(&self) -> &'static str {
        match self {
            StepAction::Write(_) => "write",
            StepAction::MakeDirectory => "create the directory",
            StepAction::MakeLink(_) | StepAction::MakeHardLink(_) => "create the link",
            StepAction::SetAttributes { .. } => "set owner, mode, times or attributes of",
            StepAction::Remove => "remove",
        }
    }
}

/// New content that is ready to be moved into place.
enum PreparedContent {
    Bytes(LargeContent),
    /// Content already written to an unnamed file on the target's file system.
    UnnamedFile(UnnamedFile),
}

impl Files<'_> {
    /// Carries out one step on the host or, in a plan, stores its effect in the overlay.
    pub(super) fn perform_step(&mut self, step: &FileStep) -> Result<(), ModuleError> {
        let FileStep { resolved, operation, attributes, .. } = step;
        let loses_capabilities = self.warn_of_lost_capabilities(step);
        if !self.host.live {
            return self.apply_to_overlay(step);
        }
        // Fetch the content before taking the write lock, which others wait for.
        let content = match operation {
            StepAction::Write(DesiredContent::Here(bytes)) => PreparedContent::Bytes(bytes.clone()),
            StepAction::Write(DesiredContent::Sent { hash, .. }) => {
                self.fetch_content(resolved, hash, attributes)?
            }
            _ => PreparedContent::Bytes(LargeContent::default()),
        };
        self.host.forget_recent_paths();
        let xattrs = &self.xattrs_for_step(step)?;
        self.host.back_up_if_lockout_risk(&step.change);
        let children = self.host.children();
        let _writing = children.begin_file_write()?;
        self.host.persist_before_first_change();
        // The first change may have waited for other agents to end.
        if !self.host.has_changes() {
            self.host.forget_recent_paths();
        }
        // An undo may return capabilities only to the content that had them.
        let sets_content =
            loses_capabilities || !matches!(operation, StepAction::SetAttributes { .. });
        let watched =
            self.host.before_path_change(resolved, sets_content, attributes.flags.is_some());
        let result = match operation {
            StepAction::Write(_) => match content {
                PreparedContent::Bytes(bytes) => {
                    system::write(resolved, &bytes, attributes, xattrs)
                }
                PreparedContent::UnnamedFile(file) => {
                    file.move_into_place(resolved, attributes, xattrs)
                }
            },
            StepAction::MakeDirectory => system::make_directory(resolved, attributes, xattrs),
            StepAction::MakeLink(target) => system::make_link(resolved, target)
                .and_then(|()| system::set_attributes(resolved, attributes, xattrs, true)),
            StepAction::MakeHardLink(from) => {
                system::make_hard_link(resolved, from).and_then(|()| {
                    system::set_attributes(resolved, attributes, xattrs, from.is_symlink())
                })
            }
            StepAction::SetAttributes { is_link } => {
                system::set_attributes(resolved, attributes, xattrs, *is_link)
            }
            StepAction::Remove => remove(resolved),
        };
        self.host.after_path_change(watched);
        result.map_err(|e| io_failure(operation.description(), resolved, &e))
    }

    /// Fetches large content from the controller straight into an unnamed file on the target's
    /// disk, which saves a copy. Falls back to ordinary content if the file system has no such
    /// files or the write is in place.
    fn fetch_content(
        &mut self,
        resolved: &Path,
        hash: &str,
        attributes: &Attributes,
    ) -> Result<PreparedContent, ModuleError> {
        // An in-place write has to read the content again.
        let Some(mut file) = UnnamedFile::new(resolved).filter(|_| !attributes.in_place) else {
            return self.host.fetch_content(hash).map(PreparedContent::Bytes);
        };
        self.host
            .fetch_content_into(hash, &mut file)?
            .map_err(|e| io_failure("write", resolved, &e))?;
        Ok(PreparedContent::UnnamedFile(file))
    }

    /// Stores a step's effect in the plan's overlay, after checking that the apply could carry it
    /// out.
    fn apply_to_overlay(&mut self, step: &FileStep) -> Result<(), ModuleError> {
        let FileStep { resolved, operation, attributes, .. } = step;
        let before = self.stat_resolved(resolved)?;
        self.require_step_permitted(step, before.as_ref())?;
        self.plan_context(step)?;
        let must_exist = matches!(operation, StepAction::SetAttributes { .. });
        let is_file = before.as_ref().is_some_and(|stat| stat.kind == FileKind::File);
        let (existing_kind, flags) = match self.host.overlay.lookup(resolved) {
            // A recheck discards its overlay, and no other path depends on a file's attributes.
            OverlayEntry::Untracked if must_exist && is_file && self.host.run.is_recheck => {
                return Ok(());
            }
            OverlayEntry::Present(node) if must_exist => (node.kind.clone(), node.flags),
            _ => (NodeKind::Kept, None),
        };
        let kind = match operation {
            StepAction::Remove => {
                self.host.overlay.remove(resolved);
                return Ok(());
            }
            StepAction::Write(DesiredContent::Here(bytes)) => NodeKind::File(bytes.clone()),
            StepAction::Write(DesiredContent::Sent { hash, size }) => {
                NodeKind::Sent { hash: hash.clone(), size: *size }
            }
            StepAction::MakeDirectory => NodeKind::Directory,
            StepAction::MakeLink(target) => NodeKind::Link(target.clone()),
            StepAction::MakeHardLink(from) => {
                match self.stat_resolved(from)?.and_then(|stat| stat.target) {
                    Some(target) => NodeKind::Link(target),
                    None => NodeKind::File(self.read_large(from)?.unwrap_or_default()),
                }
            }
            StepAction::SetAttributes { .. } => existing_kind,
        };
        let now = SystemTime::now()
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs_f64();
        let replaces_nothing = before.is_none() && !must_exist;
        let before = before.filter(|_| must_exist);
        let times = before.as_ref().map_or((now, now), |b| (b.times.0, b.times.1));
        let times = (attributes.times.0.unwrap_or(times.0), attributes.times.1.unwrap_or(times.1));
        let apply_flags = |wanted: ChattrFlags| {
            wanted.apply(
                before
                    .as_ref()
                    .and_then(|stat| self.attribute_bits(resolved, stat))
                    .unwrap_or_default(),
            )
        };
        let flags = attributes.flags.map(apply_flags).or(flags);
        let Attributes { uid, gid, mode, .. } = *attributes;
        // Symlinks have no permissions of their own.
        let mode = if matches!(kind, NodeKind::Link(_)) { 0o777 } else { mode };
        let assumed = if replaces_nothing { None } else { self.assumed_attributes(resolved) };
        let node = Node { kind, mode, uid, gid, times, flags, assumed };
        match must_exist {
            true => self.host.overlay.set_attributes(resolved.clone(), node),
            false => self.host.overlay.insert(resolved.clone(), node),
        }
        Ok(())
    }
}
