//! Computes the steps that converge a path, for each kind of desired entry.

use crate::files::content::desired::display_path;
use crate::files::metadata::setgid::SETGID;
use crate::files::perform::{FileStep, StepAction};
use crate::files::system::Attributes;
use crate::files::{DesiredPath, Entry, FileKind, Files, Stat};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

impl Files<'_> {
    /// Returns the steps that converge `path`, in execution order.
    pub(super) fn steps_to_converge(
        &mut self,
        path: &Path,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        match &desired.entry {
            None => self.attribute_steps(path, desired),
            Some(Entry::File(content)) => self.file_steps(path, content, desired),
            Some(Entry::Directory) => self.directory_steps(path, desired),
            Some(Entry::Link(target)) => self.link_steps(path, target, desired),
            Some(Entry::Hard(source)) => self.hard_link_steps(path, source, desired),
            Some(Entry::Absent) => self.absent_steps(path),
        }
    }

    /// Returns the step that sets the attributes of an existing path, or no step if they match.
    fn attribute_steps(
        &mut self,
        path: &Path,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        let resolved = self.resolve(path, desired.follow)?;
        let Some(before) = self.stat_resolved_or_unknown(&resolved)? else {
            return Err(ModuleError::failed(format!(
                "cannot set attributes of {}: it does not exist",
                path.display()
            )));
        };
        let attributes = self.final_attributes(&resolved, desired, Some(&before), before.kind)?;
        let change = Change::new(Action::Update, change_kind(before.kind), display_path(path));
        let change = self.with_attribute_fields(
            change,
            &resolved,
            Some(&before),
            &attributes,
            before.kind,
            desired,
        )?;
        let operation = StepAction::SetAttributes { is_link: before.kind == FileKind::Link };
        Ok(if change.fields.is_empty() {
            Vec::new()
        } else {
            vec![FileStep { resolved, change, operation, attributes }]
        })
    }

    /// Returns the steps that create a directory and its missing parents, or that update the
    /// attributes of an existing directory.
    fn directory_steps(
        &mut self,
        path: &Path,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        let resolved = self.resolve(path, desired.follow)?;
        match self.stat_resolved_or_unknown(&resolved)? {
            Some(stat) if stat.kind == FileKind::Directory => {
                return self.attribute_steps(path, desired);
            }
            // A symlink to a directory is accepted as a directory.
            Some(_)
                if !self.has_attributes(desired)
                    && self
                        .stat_followed(path)?
                        .is_some_and(|stat| stat.kind == FileKind::Directory) =>
            {
                return Ok(Vec::new());
            }
            Some(other) => {
                return Err(ModuleError::failed(format!(
                    "cannot create the directory {}: it exists as a {}",
                    path.display(),
                    other.kind.as_str()
                )));
            }
            None => {}
        }
        let mut missing = vec![resolved.clone()];
        for ancestor in resolved.ancestors().skip(1) {
            match self.stat_resolved_or_unknown(ancestor)? {
                None => missing.push(ancestor.to_path_buf()),
                // The apply creates it, unless an earlier task has.
                Some(_) if self.is_assumed(ancestor)? && !self.has_planned_entries(ancestor) => {
                    missing.push(ancestor.to_path_buf())
                }
                Some(stat) if stat.kind == FileKind::Directory => break,
                Some(other) => {
                    let why = format!("{} is a {}", ancestor.display(), other.kind.as_str());
                    return Err(ModuleError::failed(format!(
                        "cannot create the directory {}: {why}",
                        path.display()
                    )));
                }
            }
        }
        let mut steps = Vec::new();
        let mut ancestor: Option<Attributes> = None;
        for resolved in missing.into_iter().rev() {
            let mut attributes =
                self.final_attributes(&resolved, desired, None, FileKind::Directory)?;
            if let Some(ancestor) = ancestor.filter(|a| a.mode & SETGID != 0) {
                self.inherit_setgid(
                    ancestor.gid,
                    &resolved,
                    FileKind::Directory,
                    desired,
                    &mut attributes,
                );
            }
            ancestor = Some(attributes);
            let change = Change::new(Action::Create, Kind::Directory, display_path(&resolved))
                .field("state", "absent", "directory");
            let change = self.with_attribute_fields(
                change,
                &resolved,
                None,
                &attributes,
                FileKind::Directory,
                desired,
            )?;
            steps.push(FileStep {
                resolved,
                change,
                operation: StepAction::MakeDirectory,
                attributes,
            });
        }
        Ok(steps)
    }

    /// Returns the steps that make `path` a symlink to `target`. With `desired.follow`, the
    /// attributes apply to the target.
    fn link_steps(
        &mut self,
        path: &Path,
        target: &Path,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        let resolved = self.resolve(path, false)?;
        let before = self.stat_resolved_or_unknown(&resolved)?;
        self.require_replaceable(path, &resolved, before.as_ref())?;
        let old = before.as_ref().filter(|stat| stat.kind == FileKind::Link);
        let mut steps = Vec::new();
        if old.and_then(|stat| stat.target.as_deref()) != Some(target) {
            let without_attributes = DesiredPath {
                owner: None,
                group: None,
                mode: None,
                flags: None,
                ..desired.clone()
            };
            let attributes = self.final_attributes(
                &resolved,
                if desired.follow { &without_attributes } else { desired },
                old,
                FileKind::Link,
            )?;
            let action = if before.is_some() { Action::Update } else { Action::Create };
            let mut change = Change::new(action, Kind::Link, display_path(path));
            if old.is_none() {
                change = change.field("state", state_name(before.as_ref()), "link");
            }
            let old_target =
                old.and_then(|stat| stat.target.as_ref()).map(|t| t.display().to_string());
            let change = change.field("target", old_target, target.display().to_string());
            let change = self.with_metadata_fields(change, &resolved, old, FileKind::Link)?;
            steps.push(FileStep {
                resolved: resolved.clone(),
                change,
                operation: StepAction::MakeLink(target.to_path_buf()),
                attributes,
            });
        }
        if desired.follow {
            let target_path = resolved.parent().unwrap_or(Path::new("/")).join(target);
            if self.has_attributes(desired) && self.stat_followed(&target_path)?.is_some() {
                steps.extend(self.attribute_steps(&target_path, desired)?);
            }
        } else if steps.is_empty() {
            steps.extend(self.attribute_steps(path, desired)?);
        }
        Ok(steps)
    }

    /// Returns the steps that make `path` a hard link to `source`, which may be a symlink unless
    /// `desired.follow` is set.
    fn hard_link_steps(
        &mut self,
        path: &Path,
        source: &Path,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        let (resolved, resolved_source) =
            (self.resolve(path, false)?, self.resolve(source, desired.follow)?);
        let Some(source_stat) = self.stat_resolved_or_unknown(&resolved_source)? else {
            return Err(ModuleError::failed(format!(
                "cannot link {} to {}: that file does not exist",
                path.display(),
                source.display()
            )));
        };
        let is_symlink = source_stat.kind == FileKind::Link;
        let kind = if is_symlink { FileKind::Link } else { FileKind::File };
        let before = self.stat_resolved_or_unknown(&resolved)?;
        self.require_replaceable(path, &resolved, before.as_ref())?;
        if before
            .as_ref()
            .is_some_and(|stat| self.is_same_file(&resolved, stat, &resolved_source, &source_stat))
        {
            return if self.has_attributes(desired) {
                self.attribute_steps(path, desired)
            } else {
                Ok(Vec::new())
            };
        }
        let attributes =
            self.final_attributes(&resolved_source, desired, Some(&source_stat), kind)?;
        let action = if before.is_some() { Action::Update } else { Action::Create };
        let change = Change::new(action, Kind::Link, display_path(path))
            .field("state", state_name(before.as_ref()), "hard")
            .field("target", Value::Null, source.display().to_string());
        let change = if self.has_attributes(desired) {
            self.with_attribute_fields(
                change,
                &resolved_source,
                Some(&source_stat),
                &attributes,
                kind,
                desired,
            )?
        } else {
            change
        };
        Ok(vec![FileStep {
            resolved,
            change,
            operation: StepAction::MakeHardLink(resolved_source),
            attributes,
        }])
    }

    /// Returns the step that removes `path` if it exists. Refuses `/` and trees that contain
    /// mounts.
    fn absent_steps(&mut self, path: &Path) -> Result<Vec<FileStep>, ModuleError> {
        let resolved = self.resolve(path, false)?;
        let Some(before) = self.stat_resolved_or_unknown(&resolved)? else { return Ok(Vec::new()) };
        if resolved == Path::new("/") {
            return Err(ModuleError::failed("will not remove /, the root directory"));
        }
        self.require_no_mounts(path)?;
        let change = Change::new(Action::Delete, change_kind(before.kind), display_path(path))
            .field("state", before.kind.as_str(), "absent");
        let attributes = Attributes {
            uid: before.uid,
            gid: before.gid,
            mode: before.mode,
            times: (None, None),
            in_place: false,
            flags: None,
            is_sparse: false,
        };
        Ok(vec![FileStep { resolved, change, operation: StepAction::Remove, attributes }])
    }

    /// Fails unless the parent of `resolved` is a directory; `path` is the name for messages.
    pub(super) fn require_parent_directory(
        &mut self,
        path: &Path,
        resolved: &Path,
    ) -> Result<(), ModuleError> {
        let Some(directory) = resolved.parent() else { return Ok(()) };
        match self.stat_resolved_or_unknown(directory)? {
            Some(stat) if stat.kind == FileKind::Directory => Ok(()),
            Some(other) => Err(ModuleError::failed(format!(
                "cannot write {}: {} is a {}",
                path.display(),
                directory.display(),
                other.kind.as_str()
            ))),
            None if self.host.run.is_check_only => Ok(()),
            None => Err(Failure::new(format!(
                "cannot write {}: the directory {} does not exist",
                path.display(),
                directory.display()
            ))
            .hint("create it first with the module `file` and `state: directory`")
            .into()),
        }
    }

    /// Fails unless a link can be created at `resolved`. It may replace a file, a link or an empty
    /// directory, or be a new entry in an existing directory.
    fn require_replaceable(
        &mut self,
        path: &Path,
        resolved: &Path,
        before: Option<&Stat>,
    ) -> Result<(), ModuleError> {
        match before.map(|stat| stat.kind) {
            None => self.require_parent_directory(path, resolved),
            Some(FileKind::Link | FileKind::File) => Ok(()),
            Some(FileKind::Directory)
                if self.list(resolved)?.is_none_or(|names| names.is_empty()) =>
            {
                Ok(())
            }
            Some(FileKind::Directory) => Err(ModuleError::failed(format!(
                "cannot create a link at {}: it is a directory and not empty",
                path.display()
            ))),
            Some(other) => Err(ModuleError::failed(format!(
                "cannot create a link at {}: it is a {}",
                path.display(),
                other.as_str()
            ))),
        }
    }

    fn is_same_file(
        &mut self,
        resolved: &Path,
        stat: &Stat,
        resolved_source: &Path,
        source_stat: &Stat,
    ) -> bool {
        let same_inode =
            (stat.inode, stat.device) == (source_stat.inode, source_stat.device) && stat.inode != 0;
        // Entries that exist only in the plan have no inode, and the overlay models a hard link as
        // a copy.
        let is_planned_copy = stat.inode == 0
            && stat.kind == FileKind::File
            && self.read(resolved).ok() == self.read(resolved_source).ok();
        same_inode || is_planned_copy || resolved == resolved_source
    }

    fn has_attributes(&self, desired: &DesiredPath) -> bool {
        let DesiredPath { owner, group, mode, times, flags, .. } = desired;
        owner.is_some()
            || group.is_some()
            || mode.is_some()
            || flags.is_some()
            || times.0.is_some()
            || times.1.is_some()
            || self.host.declares_context()
    }
}

fn change_kind(kind: FileKind) -> &'static str {
    match kind {
        FileKind::Directory => "directory",
        FileKind::Link => "link",
        _ => "file",
    }
}

pub(super) fn state_name(before: Option<&Stat>) -> &'static str {
    before.map_or("absent", |stat| stat.kind.as_str())
}
