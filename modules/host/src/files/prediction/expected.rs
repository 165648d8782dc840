//! Plans changes to files that an earlier task may create. Their final state is known, but their
//! prior state is not.

use crate::Host;
use crate::files::perform::Step;
use crate::files::{Desired, Entry, FileKind, Files, Stat};
use crate::large_content::LargeContent;
use crate::overlay::guesses::{Assumption, Guesses};
use crate::overlay::{Node, NodeKind, OverlayEntry, Supposed};
use protocol::change::{Action, Change, Partial};
use protocol::outcome::ModuleError;
use protocol::value::{GAP, Value};
use std::collections::HashMap;
use std::path::Path;

/// What a change displays for partly known content: the old value and, if the task edits part of
/// the file, the new lines.
pub(in crate::files) type PartialContentDiff = (Value, Option<Vec<u8>>);

/// The earlier task that may have produced a step's file, as a noun phrase.
pub(in crate::files) struct Origin {
    by: String,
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
        at: &Path,
        creator: &str,
    ) -> Result<Option<Stat>, ModuleError> {
        let is_ancestor = self.must_be_directory(at);
        let Some(guesses) = &mut self.host.guesses else {
            return Err(ModuleError::Unknown(format!(
                "{} may be created by {creator}",
                at.display()
            )));
        };
        guesses.assumption_count += 1;
        let kind = match guesses.assumption {
            _ if is_ancestor => FileKind::Directory,
            Assumption::There => FileKind::File,
            Assumption::Missing => {
                guesses.paths.insert(at.to_path_buf(), creator.to_owned());
                return Ok(None);
            }
        };
        guesses.paths.insert(at.to_path_buf(), creator.to_owned());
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
    pub(in crate::files) fn is_assumed(&self, at: &Path) -> Result<bool, ModuleError> {
        Ok(self.host.guesses.as_ref().is_some_and(|guesses| guesses.paths.contains_key(at))
            && self.stat_resolved(at)?.is_none())
    }

    /// Returns true if the plan cannot tell whether a new path's parent directory has the setgid
    /// bit, because an earlier task may create both.
    pub(in crate::files) fn may_inherit_group(&self, at: &Path) -> bool {
        let is_guessed =
            self.host.guesses.as_ref().is_some_and(|guesses| guesses.paths.contains_key(at));
        is_guessed
            && at
                .parent()
                .and_then(|parent| self.assumed_attributes(parent))
                .is_some_and(|assumed_attributes| assumed_attributes.mode)
    }

    /// Returns true if a path must be a directory, because the plan has or assumes something below
    /// it.
    fn must_be_directory(&self, at: &Path) -> bool {
        let Some(guesses) = &self.host.guesses else { return false };
        guesses.directories.contains(at)
            || guesses
                .missing_lookups
                .range(at.to_path_buf()..)
                .take_while(|other| other.starts_with(at))
                .any(|other| other != at)
            || self.has_planned_entries(at)
    }

    /// Returns true if earlier tasks of the plan create something below a path.
    pub(in crate::files) fn has_planned_entries(&self, at: &Path) -> bool {
        let mut planned = self
            .host
            .overlay
            .nodes
            .range(at.to_path_buf()..)
            .take_while(|(other, _)| other.starts_with(at));
        planned.any(|(other, node)| other != at && node.is_some())
    }

    /// In a plan, returns the known part of a file whose full content depends on an earlier task,
    /// or `None` if the file can be read normally.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if the content is uncertain and the module is not running
    /// under `Host::with_assumption`.
    pub(in crate::files) fn known_partial_content(
        &mut self,
        at: &Path,
    ) -> Result<Option<LargeContent>, ModuleError> {
        if self.host.live {
            return Ok(None);
        }
        let unknown_cause = self.host.overlay.open.get(at).cloned();
        let Some(guesses) = &mut self.host.guesses else {
            return match unknown_cause {
                Some(why) => Err(ModuleError::Unknown(format!(
                    "the content of {} depends on {why}",
                    at.display()
                ))),
                None => Ok(None),
            };
        };
        let Some(creator) = unknown_cause.or_else(|| {
            guesses.paths.get(at).cloned().filter(|_| {
                matches!(
                    self.host.overlay.lookup(at),
                    OverlayEntry::Untracked | OverlayEntry::Missing
                )
            })
        }) else {
            return Ok(None);
        };
        guesses.assumption_count += 1;
        guesses.partly_known_files.insert(at.to_path_buf(), creator);
        Ok(Some(match self.host.overlay.lookup(at) {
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
        at: &Path,
        known: &[u8],
        after: &[u8],
    ) -> Option<PartialContentDiff> {
        let guesses = self.host.guesses.as_ref()?;
        let creator = guesses.partly_known_files.get(at)?;
        let before =
            Value::unknown(format!("the content of {} depends on {creator}", at.display()));
        let shown = || match (new_lines(known, after), &guesses.edit_description) {
            (new, _) if !new.is_empty() => new,
            // If lines are only removed, show the module's description of the edit.
            (_, Some(description)) => description.clone().into_bytes(),
            _ => after.to_vec(),
        };
        Some((before, (guesses.assumption == Assumption::There).then(shown)))
    }

    /// In a plan, returns which of a path's mode, owner and group are only assumed, and what may
    /// have set them. Returns `None` if all are known.
    pub(in crate::files) fn assumed_attributes(&self, at: &Path) -> Option<Supposed> {
        if self.host.live {
            return None;
        }
        if let OverlayEntry::Present(node) = self.host.overlay.lookup(at) {
            return node.supposed.clone();
        }
        let guesses = self.host.guesses.as_ref()?;
        let creator = guesses
            .paths
            .get(at)
            .filter(|_| guesses.assumption == Assumption::There || self.must_be_directory(at))?
            .clone();
        Some(Supposed { by: creator, mode: true, owner: true, group: true })
    }

    /// In a plan, returns the earlier task that may have created the step's path, or the rest of
    /// its content, if any. Must be called before the step is stored in the overlay.
    pub(in crate::files) fn possible_creator(&self, step: &Step) -> Option<Origin> {
        if self.host.live {
            return None;
        }
        let guesses = self.host.guesses.as_ref();
        // The file exists in the plan or on the host, but an earlier task may change its content.
        let exists = |guesses: &Guesses| match self.host.overlay.lookup(&step.at) {
            OverlayEntry::Present(_) => true,
            OverlayEntry::Missing => false,
            _ => !guesses.paths.contains_key(&step.at),
        };
        if let Some(creator) = guesses
            .filter(|guesses| exists(guesses))
            .and_then(|guesses| guesses.partly_known_files.get(&step.at))
        {
            return Some(Origin { by: creator.clone(), is_partly_known: true });
        }
        let guessed = guesses.and_then(|guesses| guesses.paths.get(&step.at)).map(String::as_str);
        // A directory that the plan assumed to be new may already exist and contain this entry.
        let presumed = || {
            let overlay = &self.host.overlay;
            let is_new = step.change.action == Action::Create
                && step.at.ancestors().any(|ancestor| overlay.presumed.contains(ancestor));
            if is_new { overlay.plausible_creator_since(0, &step.at) } else { None }
        };
        guessed
            .or_else(presumed)
            .map(|creator| Origin { by: creator.to_owned(), is_partly_known: false })
    }

    /// Returns the step's change with its old values marked unknown if the earlier task `creator`
    /// may have created the path, and records in the overlay what stays uncertain. Must be called
    /// after the step is stored there.
    pub(in crate::files) fn with_unknown_old_values(
        &mut self,
        step: &Step,
        Origin { by, is_partly_known }: Origin,
    ) -> Change {
        let mut change = step.change.clone();
        let is_partial_edit = self
            .host
            .guesses
            .as_ref()
            .is_some_and(|guesses| guesses.assumption == Assumption::There);
        for field in change.fields.iter_mut().filter(|_| !is_partly_known) {
            if matches!(field.before, Value::Null)
                || matches!(change.action, Action::Create | Action::Delete)
            {
                field.before =
                    Value::unknown(format!("{} may be created by {by}", step.at.display()));
            }
        }
        if let Some(Some(node)) = self.host.overlay.nodes.get_mut(&step.at) {
            if is_partial_edit && matches!(node.kind, NodeKind::Kept) {
                node.kind = NodeKind::File(LargeContent::default());
            }
            if !is_partly_known {
                node.supposed =
                    Some(Supposed { by: by.clone(), mode: true, owner: true, group: true });
            }
            if is_partial_edit && matches!(node.kind, NodeKind::File(_)) {
                self.host.overlay.open.insert(step.at.clone(), by.clone());
            }
        }
        change.brought_by = Some(by).filter(|_| !is_partly_known);
        change
    }

    /// Records in the overlay that the attributes which `desired` sets (mode, owner or group) are
    /// now known instead of assumed.
    pub(in crate::files) fn declare_attributes(&mut self, at: &Path, desired: &Desired) {
        if let Some(Some(node)) = self.host.overlay.nodes.get_mut(at)
            && let Some(assumed_attributes) = &mut node.supposed
        {
            assumed_attributes.mode &= desired.mode.is_none();
            assumed_attributes.owner &= desired.owner.is_none();
            assumed_attributes.group &= desired.group.is_none();
            if !assumed_attributes.mode && !assumed_attributes.owner && !assumed_attributes.group {
                node.supposed = None;
            }
        }
    }

    /// Returns which attributes of a planned path are only assumed, and true if its content is
    /// unknown until apply.
    pub(crate) fn uncertain_attributes(&mut self, path: &Path) -> (Supposed, bool) {
        let at = self.resolve(path, false).unwrap_or_else(|_| path.to_path_buf());
        (
            self.assumed_attributes(&at).unwrap_or_default(),
            !self.host.live && self.host.overlay.open.contains_key(&at),
        )
    }

    /// Returns a possible content change for a partly known file whose known part the task leaves
    /// unchanged; only the apply can tell whether it changes. Returns `None` if there is no such
    /// uncertainty.
    pub(in crate::files) fn possible_content_change(
        &mut self,
        path: &Path,
        desired: &Desired,
    ) -> Result<Option<Change>, ModuleError> {
        let at = self.resolve(path, desired.follow)?;
        let Some(guesses) =
            self.host.guesses.as_ref().filter(|guesses| guesses.assumption == Assumption::There)
        else {
            return Ok(None);
        };
        let (Some(creator), Some(Entry::File(_))) =
            (guesses.partly_known_files.get(&at).cloned(), &desired.entry)
        else {
            return Ok(None);
        };
        let is_known = matches!(self.host.overlay.lookup(&at), OverlayEntry::Present(node) if matches!(&node.kind, NodeKind::File(bytes) if !bytes.is_empty()));
        let unknown =
            Value::unknown(format!("the content of {} depends on {creator}", at.display()));
        let after = match &guesses.edit_description {
            Some(description) => Value::str(description),
            // A line that the plan has already written is certain to be present.
            None if is_known => return Ok(None),
            None => unknown.clone(),
        };
        let mut change = Change::new(Action::Update, "file", crate::files::shown_path(path))
            .field("content", unknown, after);
        change.fields.iter_mut().for_each(|field| field.partial = Some(Partial::Lines));
        change.brought_by = Some(creator)
            .filter(|_| !matches!(self.host.overlay.lookup(&at), OverlayEntry::Present(_)));
        Ok(Some(change))
    }
}

impl Host {
    /// In a plan, marks the fields of `changes` that contain placeholders for unknown values as
    /// partial, and marks the content of those files as unknown to later tasks. `cause` names the
    /// source of the unknown values.
    pub fn mark_partial_fields(&mut self, changes: &mut [Change], cause: &str) {
        for change in changes {
            let (kind, name) = (change.kind.clone(), change.name.clone());
            for field in &mut change.fields {
                let at = self
                    .files()
                    .followed(Path::new(&name))
                    .ok()
                    .filter(|_| kind == "file" && field.name == "content");
                let text = at.as_ref().and_then(|at| self.planned_text(at));
                let has_gap = |text: &str| text.contains(GAP);
                if !field.after.as_str().is_some_and(has_gap)
                    && !text.as_deref().is_some_and(has_gap)
                {
                    continue;
                }
                field.partial.get_or_insert(Partial::Gaps);
                // Secrets in a new file's text are already redacted. An existing file's old content
                // may contain others.
                if let Some(text) =
                    text.filter(|_| field.after.has_secret() && matches!(field.before, Value::Null))
                {
                    field.after = text.into();
                }
                // Later tasks can see that the file exists, but not its content.
                at.into_iter().for_each(|at| _ = self.overlay.open.insert(at, cause.to_owned()));
            }
        }
    }

    /// Returns the text that the plan has written to a resolved path.
    fn planned_text(&self, at: &Path) -> Option<String> {
        match self.overlay.lookup(at) {
            OverlayEntry::Present(Node { kind: NodeKind::File(bytes), .. }) => {
                String::from_utf8(bytes.to_vec()).ok()
            }
            _ => None,
        }
    }
}

/// Returns the lines of `after` that are not in `known`.
fn new_lines(known: &[u8], after: &[u8]) -> Vec<u8> {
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
    use super::new_lines;

    #[test]
    fn lines_that_are_new() {
        for (known, after, new) in [
            ("", "a\nb\n", "a\nb\n"),
            ("a\n", "a\nb\n", "b\n"),
            ("a\n", "a\na\n", "a\n"),
            ("a\nb\n", "b\n", ""),
        ] {
            assert_eq!(
                new_lines(known.as_bytes(), after.as_bytes()),
                new.as_bytes(),
                "{known:?} {after:?}"
            );
        }
    }
}
