//! Plans changes to files that an earlier task may create. Their final state is known, but their
//! prior state is not.

use crate::Host;
use crate::files::perform::FileStep;
use crate::files::{DesiredPath, Entry, FileKind, Files, Stat};
use crate::large_content::LargeContent;
use crate::overlay::assumptions::{Assumption, AssumptionLog};
use crate::overlay::footprint::Read;
use crate::overlay::{AssumedAttributes, Node, NodeKind, OverlayEntry};
use protocol::change::{Action, Change, PartialContent};
use protocol::kind::Kind;
use protocol::model::format1::has_unknown_part;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::HashMap;
use std::path::Path;

/// What a change displays for partly known content: the old value and, if the task edits part of
/// the file, the new lines.
pub(in crate::files) type PartialContentDiff = (Value, Option<Vec<u8>>);

/// The earlier task that may have produced a step's file, as a noun phrase.
pub(in crate::files) struct FileCreator {
    pub(in crate::files) creator: String,
    /// True if the plan knows that the file exists, and only part of its content comes from that
    /// task.
    is_partly_known: bool,
}

impl Files<'_> {
    /// In a plan, returns the assumed stat of a missing path that the earlier task `creator` may
    /// create. It is a directory if it is an ancestor of other paths. Otherwise it is an empty file
    /// or `None`, depending on this run's `Assumption`.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if the module is not running under `Host::with_assumption`.
    pub(in crate::files) fn assumed_stat(
        &mut self,
        resolved: &Path,
        creator: &str,
    ) -> Result<Option<Stat>, ModuleError> {
        let is_ancestor = self.must_be_directory(resolved);
        let Some(assumptions) = &mut self.host.assumptions else {
            return Err(ModuleError::Unknown(format!(
                "{} may be created by {creator}",
                resolved.display()
            )));
        };
        assumptions.assumption_count += 1;
        let kind = match assumptions.assumption {
            _ if is_ancestor => FileKind::Directory,
            Assumption::There => FileKind::File,
            Assumption::Missing => {
                assumptions.uncertain_paths.insert(resolved.to_path_buf(), creator.to_owned());
                return Ok(None);
            }
        };
        assumptions.uncertain_paths.insert(resolved.to_path_buf(), creator.to_owned());
        let mode = if is_ancestor { 0o755 } else { 0o644 };
        let (inode, device, device_type, blocks, links, times) =
            (0, 0, 0, (0, 4096), 1, (0.0, 0.0, 0.0));
        Ok(Some(Stat {
            kind,
            mode,
            uid: 0,
            gid: 0,
            size: 0,
            inode,
            device,
            device_type,
            blocks,
            links,
            times,
            target: None,
        }))
    }

    /// Returns true if the plan only assumes that a path exists.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(in crate::files) fn is_assumed(&self, resolved: &Path) -> Result<bool, ModuleError> {
        Ok(self
            .host
            .assumptions
            .as_ref()
            .is_some_and(|assumptions| assumptions.uncertain_paths.contains_key(resolved))
            && self.stat_resolved(resolved)?.is_none())
    }

    /// Returns true if the plan cannot tell whether a new path's parent directory has the setgid
    /// bit, because an earlier task may create both.
    pub(in crate::files) fn may_inherit_group(&self, resolved: &Path) -> bool {
        let is_assumed = self
            .host
            .assumptions
            .as_ref()
            .is_some_and(|assumptions| assumptions.uncertain_paths.contains_key(resolved));
        is_assumed
            && resolved
                .parent()
                .and_then(|parent| self.assumed_attributes(parent))
                .is_some_and(|assumed_attributes| assumed_attributes.mode)
    }

    /// Returns true if a package may create a new path's parent directory, perhaps with the setgid
    /// bit.
    pub(in crate::files) fn may_be_below_package(&self, resolved: &Path) -> bool {
        let parent = resolved.parent().and_then(|parent| self.assumed_attributes(parent));
        self.host.overlay.installs_packages() && parent.is_some_and(|it| it.mode && it.group)
    }

    /// Returns true if a path must be a directory, because the plan has or assumes something below
    /// it.
    fn must_be_directory(&self, resolved: &Path) -> bool {
        let Some(assumptions) = &self.host.assumptions else { return false };
        assumptions.directories.contains(resolved)
            || assumptions
                .missing_lookups
                .range(resolved.to_path_buf()..)
                .take_while(|other| other.starts_with(resolved))
                .any(|other| other != resolved)
            || self.has_planned_entries(resolved)
    }

    /// Returns true if earlier tasks of the plan create something below a path.
    pub(in crate::files) fn has_planned_entries(&self, resolved: &Path) -> bool {
        let mut planned = self
            .host
            .overlay
            .nodes
            .range(resolved.to_path_buf()..)
            .take_while(|(other, _)| other.starts_with(resolved));
        planned.any(|(other, node)| other != resolved && node.is_some())
    }

    /// In a plan, returns the known part of a file whose full content depends on an earlier task,
    /// or `None` if the file can be read normally.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if the content is uncertain and the module is not running
    /// under `Host::with_assumption`.
    pub(in crate::files) fn known_partial_content(
        &mut self,
        resolved: &Path,
    ) -> Result<Option<LargeContent>, ModuleError> {
        if self.host.live {
            return Ok(None);
        }
        let unknown_cause = self.host.overlay.unknown_content.get(resolved).cloned();
        let Some(assumptions) = &mut self.host.assumptions else {
            return match unknown_cause {
                Some(why) => Err(ModuleError::Unknown(format!(
                    "the content of {} depends on {why}",
                    resolved.display()
                ))),
                None => Ok(None),
            };
        };
        let Some(creator) = unknown_cause.or_else(|| {
            assumptions.uncertain_paths.get(resolved).cloned().filter(|_| {
                matches!(
                    self.host.overlay.lookup(resolved),
                    OverlayEntry::Untracked | OverlayEntry::Missing
                )
            })
        }) else {
            return Ok(None);
        };
        assumptions.assumption_count += 1;
        assumptions.partly_known_files.insert(resolved.to_path_buf(), creator);
        Ok(Some(match self.host.overlay.lookup(resolved) {
            OverlayEntry::Present(node) => match &node.kind {
                NodeKind::File(bytes) => bytes.clone(),
                _ => LargeContent::default(),
            },
            _ => LargeContent::default(),
        }))
    }

    /// Returns what a change displays for a partly known file: an unknown old value and, if the
    /// file is assumed to exist, the added lines. Returns `None` if the content is fully known.
    pub(in crate::files) fn partial_content_for_display(
        &self,
        resolved: &Path,
        known_content: &[u8],
        after: &[u8],
    ) -> Option<PartialContentDiff> {
        let assumptions = self.host.assumptions.as_ref()?;
        let creator = assumptions.partly_known_files.get(resolved)?;
        let before =
            Value::unknown(format!("the content of {} depends on {creator}", resolved.display()));
        let displayed_lines =
            || match (added_lines(known_content, after), &assumptions.edit_description) {
                (new, _) if !new.is_empty() => new,
                // If lines are only removed, show the module's description of the edit.
                (_, Some(description)) => description.clone().into_bytes(),
                _ => after.to_vec(),
            };
        Some((before, (assumptions.assumption == Assumption::There).then(displayed_lines)))
    }

    /// In a plan, returns which of a path's mode, owner and group are only assumed, and what may
    /// have set them. Returns `None` if all are known.
    pub(in crate::files) fn assumed_attributes(
        &self,
        resolved: &Path,
    ) -> Option<AssumedAttributes> {
        if self.host.live {
            return None;
        }
        if let OverlayEntry::Present(node) = self.host.overlay.lookup(resolved) {
            return node.assumed.clone();
        }
        let assumptions = self.host.assumptions.as_ref()?;
        let creator = assumptions
            .uncertain_paths
            .get(resolved)
            .filter(|_| {
                assumptions.assumption == Assumption::There || self.must_be_directory(resolved)
            })?
            .clone();
        Some(AssumedAttributes { by: creator, mode: true, owner: true, group: true })
    }

    /// In a plan, returns the earlier task that may have created the step's path, or the rest of
    /// its content, if any. Must be called before the step is stored in the overlay.
    pub(in crate::files) fn possible_creator(&self, step: &FileStep) -> Option<FileCreator> {
        if self.host.live {
            return None;
        }
        let assumptions = self.host.assumptions.as_ref();
        // The file exists in the plan or on the host, but an earlier task may change its content.
        let exists = |assumptions: &AssumptionLog| match self.host.overlay.lookup(&step.resolved) {
            OverlayEntry::Present(_) => true,
            OverlayEntry::Missing => false,
            _ => !assumptions.uncertain_paths.contains_key(&step.resolved),
        };
        if let Some(creator) = assumptions
            .filter(|assumptions| exists(assumptions))
            .and_then(|assumptions| assumptions.partly_known_files.get(&step.resolved))
        {
            return Some(FileCreator { creator: creator.clone(), is_partly_known: true });
        }
        let assumed_creator = assumptions
            .and_then(|assumptions| assumptions.uncertain_paths.get(&step.resolved))
            .map(String::as_str);
        // A directory that the plan assumed to be new may already exist and contain this entry.
        let directory_creator = || {
            let overlay = &self.host.overlay;
            let is_new = step.change.action == Action::Create
                && step
                    .resolved
                    .ancestors()
                    .any(|ancestor| overlay.presumed_empty.contains(ancestor));
            let cause = is_new.then(|| overlay.may_affect(Read::Target(&step.resolved))).flatten();
            cause.filter(|cause| !cause.is_opaque).map(|cause| cause.description)
        };
        assumed_creator
            .or_else(directory_creator)
            .map(|creator| FileCreator { creator: creator.to_owned(), is_partly_known: false })
    }

    /// Returns the step's change with its old values marked unknown if the earlier task `creator`
    /// may have created the path, and records in the overlay what stays uncertain. Must be called
    /// after the step is stored there.
    pub(in crate::files) fn with_unknown_old_values(
        &mut self,
        step: &FileStep,
        FileCreator { creator, is_partly_known }: FileCreator,
    ) -> Change {
        let mut change = step.change.clone();
        let is_partial_edit = self
            .host
            .assumptions
            .as_ref()
            .is_some_and(|assumptions| assumptions.assumption == Assumption::There);
        for field in change.fields.iter_mut().filter(|_| !is_partly_known) {
            if matches!(field.before, Value::Null)
                || matches!(change.action, Action::Create | Action::Delete)
            {
                field.before = Value::unknown(format!(
                    "{} may be created by {creator}",
                    step.resolved.display()
                ));
            }
        }
        if let Some(Some(node)) = self.host.overlay.nodes.get_mut(&step.resolved) {
            if is_partial_edit && matches!(node.kind, NodeKind::Kept) {
                node.kind = NodeKind::File(LargeContent::default());
            }
            if !is_partly_known {
                node.assumed = Some(AssumedAttributes {
                    by: creator.clone(),
                    mode: true,
                    owner: true,
                    group: true,
                });
            }
            if is_partial_edit && matches!(node.kind, NodeKind::File(_)) {
                self.host.overlay.unknown_content.insert(step.resolved.clone(), creator.clone());
            }
        }
        change.brought_by = (!is_partly_known).then_some(creator);
        change
    }

    /// Records in the overlay that the attributes which `desired` sets (mode, owner or group) are
    /// now known instead of assumed.
    pub(in crate::files) fn mark_attributes_known(
        &mut self,
        resolved: &Path,
        desired: &DesiredPath,
    ) {
        if let Some(Some(node)) = self.host.overlay.nodes.get_mut(resolved)
            && let Some(assumed_attributes) = &mut node.assumed
        {
            assumed_attributes.mode &= desired.mode.is_none();
            assumed_attributes.owner &= desired.owner.is_none();
            assumed_attributes.group &= desired.group.is_none();
            if !assumed_attributes.mode && !assumed_attributes.owner && !assumed_attributes.group {
                node.assumed = None;
            }
        }
    }

    /// Returns which attributes of a planned path are only assumed, and true if its content is
    /// unknown until apply.
    pub(crate) fn uncertain_attributes(&mut self, path: &Path) -> (AssumedAttributes, bool) {
        let resolved = self.resolve(path, false).unwrap_or_else(|_| path.to_path_buf());
        (
            self.assumed_attributes(&resolved).unwrap_or_default(),
            !self.host.live && self.host.overlay.unknown_content.contains_key(&resolved),
        )
    }

    /// Returns a possible content change for a partly known file whose known part the task leaves
    /// unchanged; only the apply can tell whether it changes. Returns `None` if there is no such
    /// uncertainty.
    pub(in crate::files) fn possible_content_change(
        &mut self,
        path: &Path,
        desired: &DesiredPath,
    ) -> Result<Option<Change>, ModuleError> {
        let resolved = self.resolve(path, desired.follow)?;
        let Some(assumptions) = self
            .host
            .assumptions
            .as_ref()
            .filter(|assumptions| assumptions.assumption == Assumption::There)
        else {
            return Ok(None);
        };
        let (Some(creator), Some(Entry::File(_))) =
            (assumptions.partly_known_files.get(&resolved).cloned(), &desired.entry)
        else {
            return Ok(None);
        };
        let has_planned_content = matches!(self.host.overlay.lookup(&resolved), OverlayEntry::Present(node) if matches!(&node.kind, NodeKind::File(bytes) if !bytes.is_empty()));
        let unknown =
            Value::unknown(format!("the content of {} depends on {creator}", resolved.display()));
        let after = match &assumptions.edit_description {
            Some(description) => Value::str(description),
            // A line that the plan has already written is certain to be present.
            None if has_planned_content => return Ok(None),
            None => unknown.clone(),
        };
        let mut change = Change::new(Action::Update, Kind::File, crate::files::display_path(path))
            .field("content", unknown, after);
        change.fields.iter_mut().for_each(|field| field.partial = Some(PartialContent::Lines));
        change.brought_by =
            (!matches!(self.host.overlay.lookup(&resolved), OverlayEntry::Present(_)))
                .then_some(creator);
        Ok(Some(change))
    }
}

impl Host {
    /// In a plan, marks the fields of `changes` that contain placeholders for unknown values as
    /// partial, and marks the content of those files as unknown to later tasks. `cause` names the
    /// source of the unknown values.
    pub fn mark_partial_fields(&mut self, changes: &mut [Change], cause: &str) {
        for change in changes {
            let (kind, name) = (change.kind.get(), change.name.clone());
            for field in &mut change.fields {
                let resolved = self
                    .files()
                    .resolve_symlinks(Path::new(&name))
                    .ok()
                    .filter(|_| kind == Kind::File && field.name == "content");
                let text = resolved.as_ref().and_then(|resolved| self.planned_text(resolved));
                if !field.after.as_str().is_some_and(has_unknown_part)
                    && !text.as_deref().is_some_and(has_unknown_part)
                {
                    continue;
                }
                field.partial.get_or_insert(PartialContent::Gaps);
                // Secrets in a new file's text are already redacted. An existing file's old content
                // may contain others.
                if let Some(text) =
                    text.filter(|_| field.after.has_secret() && matches!(field.before, Value::Null))
                {
                    field.after = text.into();
                }
                // Later tasks can see that the file exists, but not its content.
                resolved.into_iter().for_each(|resolved| {
                    _ = self.overlay.unknown_content.insert(resolved, cause.to_owned())
                });
            }
        }
    }

    /// Returns the text that the plan has written to a resolved path.
    pub(crate) fn planned_text(&self, resolved: &Path) -> Option<String> {
        match self.overlay.lookup(resolved) {
            OverlayEntry::Present(Node { kind: NodeKind::File(bytes), .. }) => {
                String::from_utf8(bytes.to_vec()).ok()
            }
            _ => None,
        }
    }
}

/// Returns the lines of `after` that are not in `known`.
fn added_lines(known: &[u8], after: &[u8]) -> Vec<u8> {
    let mut known_counts: HashMap<&[u8], usize> = HashMap::new();
    for line in known.split_inclusive(|byte| *byte == b'\n') {
        *known_counts.entry(line).or_default() += 1;
    }
    let mut new = Vec::new();
    for line in after.split_inclusive(|byte| *byte == b'\n') {
        match known_counts.get_mut(line) {
            Some(count) if *count > 0 => *count -= 1,
            _ => new.extend_from_slice(line),
        }
    }
    new
}

#[cfg(test)]
mod tests {
    use super::added_lines;

    #[test]
    fn lines_that_are_new() {
        for (known, after, new) in [
            ("", "a\nb\n", "a\nb\n"),
            ("a\n", "a\nb\n", "b\n"),
            ("a\n", "a\na\n", "a\n"),
            ("a\nb\n", "b\n", ""),
        ] {
            assert_eq!(
                added_lines(known.as_bytes(), after.as_bytes()),
                new.as_bytes(),
                "{known:?} {after:?}"
            );
        }
    }
}
