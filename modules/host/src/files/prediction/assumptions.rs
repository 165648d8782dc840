//! A plan's assumptions about paths whose existence is uncertain, and about what earlier tasks may
//! create.

use crate::Host;
use crate::files::{Assumption, AssumptionLog, Content, DesiredPath, Entry};
use crate::overlay::creators::HostObject;
use crate::overlay::footprint::{Footprint, Read};
use crate::overlay::{AssumedAttributes, Node, NodeKind};
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::{UNKNOWN_PLACEHOLDER, Value};
use std::collections::HashMap;
use std::path::Path;

impl Host {
    /// Marks the content of `path` in a plan as unknown until apply, because it depends on `cause`,
    /// a noun phrase. If the path has a trailing `/`, `cause` may also create anything below it.
    /// Without a path, it may create anything at all.
    pub fn mark_content_unknown(&mut self, path: Option<&str>, cause: &str) {
        let Some(raw_path) = path else {
            return self.overlay.add_step(cause, Footprint::Anything);
        };
        let path = self.expand_home(raw_path);
        // Use the path as written if it cannot be resolved.
        let resolved = self.files().resolve_symlinks(&path).unwrap_or(path);
        if raw_path.ends_with('/') {
            self.overlay.add_step(cause, Footprint::of_path(resolved.clone()));
        }
        self.overlay.unknown_content.insert(resolved, cause.to_owned());
    }

    /// In a plan, creates a file whose content is unknown until apply, for the reason `why`.
    ///
    /// # Errors
    /// See [`Files::converge`](crate::Files::converge).
    pub fn plan_unknown_file(
        &mut self,
        path: &Path,
        desired: DesiredPath,
        why: &str,
    ) -> Result<(), ModuleError> {
        let first_change = self.changes.pending.len();
        let entry = Some(Entry::File(Content::of(format!("{UNKNOWN_PLACEHOLDER}\n"))));
        self.files().converge(path, &DesiredPath { entry, ..desired })?;
        let resolved = self.files().resolve_symlinks(path)?;
        for field in self
            .changes
            .pending
            .iter_mut()
            .skip(first_change)
            .flat_map(|change| &mut change.fields)
            .filter(|field| field.name == "content")
        {
            field.after = Value::unknown(why);
        }
        self.overlay.unknown_content.insert(resolved, why.to_owned());
        Ok(())
    }

    /// Replaces the directory at `path` with an empty one in the plan's overlay, as mounting or
    /// unmounting there does. `filled_by` is a noun phrase for the source of any unknown contents
    /// that will appear in it.
    pub fn replace_directory(
        &mut self,
        path: &Path,
        filled_by: Option<&str>,
    ) -> Result<(), ModuleError> {
        let resolved = self.files().resolve_symlinks(path)?;
        let (mode, uid, gid, times) = match self.files().stat_resolved(&resolved)? {
            Some(stat) => (stat.mode, stat.uid, stat.gid, (stat.times.0, stat.times.1)),
            None => (0o755, 0, 0, (0.0, 0.0)),
        };
        let assumed = filled_by.map(|creator| AssumedAttributes {
            by: creator.to_owned(),
            mode: true,
            owner: true,
            group: true,
        });
        self.overlay.remove(&resolved);
        self.overlay.insert(
            resolved.clone(),
            Node { kind: NodeKind::Directory, mode, uid, gid, times, flags: None, assumed },
        );
        if let Some(creator) = filled_by {
            self.overlay.add_step(creator, Footprint::of_path(resolved));
        }
        Ok(())
    }

    /// In a plan, runs `work` with an assumption about paths that earlier tasks may create, instead
    /// of failing as unknown. `assumption` selects whether they are assumed to exist. If `work`
    /// fails, rolls the overlay back and discards all recorded changes.
    pub fn with_assumption<T>(
        &mut self,
        assumption: Assumption,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        let before = self.overlay.clone();
        // `work` records again only those earlier changes that have not reached the overlay.
        if before.is_pristine() {
            self.discard_changes();
        }
        let earlier_changes = std::mem::take(&mut self.changes.pending);
        self.assumptions = Some(AssumptionLog::new(assumption));
        let result = work(self);
        let assumptions = self.assumptions.take();
        match &result {
            Ok(_) => {
                // Partly known content may have been copied to another file.
                if let Some(creator) = assumptions
                    .and_then(|assumptions| assumptions.partly_known_files.into_values().next())
                {
                    let mut changes = std::mem::take(&mut self.changes.pending);
                    self.mark_partial_fields(&mut changes, &creator);
                    self.changes.pending = changes;
                }
                self.keep_unrepeated(earlier_changes);
            }
            Err(_) => {
                self.overlay = before;
                self.discard_changes();
            }
        }
        result
    }

    /// Puts back the changes of an abandoned attempt that the next one has not recorded again. They
    /// are in the overlay, so it took them for the state of the host.
    fn keep_unrepeated(&mut self, mut earlier: Vec<Change>) {
        let mut by_name: HashMap<&str, Vec<&Change>> = HashMap::new();
        for change in &self.changes.pending {
            by_name.entry(&change.name).or_default().push(change);
        }
        earlier.retain(|old| {
            let repeats = |new: &&Change| {
                let has_field = |name: &str| new.fields.iter().any(|field| field.name == name);
                (new.action, &new.kind) == (old.action, &old.kind)
                    && (old.fields.is_empty()
                        || old.fields.iter().any(|field| has_field(&field.name)))
            };
            !by_name.get(old.name.as_str()).is_some_and(|changes| changes.iter().any(repeats))
        });
        earlier.append(&mut self.changes.pending);
        self.changes.pending = earlier;
    }

    /// Returns true if the module runs under `with_assumption`, and so makes assumptions about what
    /// earlier tasks may create instead of failing as unknown.
    pub fn allows_assumptions(&self) -> bool {
        self.assumptions.is_some()
    }

    /// While a plan runs the module on assumptions ([`Host::with_assumption`]), treats everything
    /// that the module queries from now on as missing. The program or server that would answer is
    /// not installed yet, and may come with resources of its own.
    pub fn assume_nothing_exists(&mut self) {
        let creator = self.pending_prerequisite().unwrap_or_else(|| "an earlier task".to_owned());
        if let Some(assumptions) = &mut self.assumptions {
            assumptions.prerequisite = Some(creator);
        }
    }

    /// In a plan, marks the old values of a `Create` change as unknown if a package installed
    /// earlier may already provide `object`.
    pub(crate) fn unknown_if_package_provides(
        &self,
        mut change: Change,
        object: HostObject<'_>,
    ) -> Change {
        let cause = self.overlay.may_affect(Read::Existence(object)).filter(|_| !self.live);
        if let Some(creator) = cause.filter(|it| it.is_package).map(|it| it.description) {
            for field in &mut change.fields {
                field.before = Value::unknown(format!("{creator} is still pending"));
            }
            change.brought_by = Some(creator.to_owned());
        }
        change
    }

    /// Returns how many assumptions this module run has made about uncertain things, or `None` if
    /// it may not make any (see [`Host::with_assumption`]).
    pub fn assumption_count(&self) -> Option<usize> {
        self.assumptions.as_ref().map(|assumptions| assumptions.assumption_count)
    }

    /// In a plan, returns a noun phrase for an earlier task that may create things that the plan
    /// cannot track, such as a server. Returns `None` if there is none.
    pub(crate) fn pending_prerequisite(&self) -> Option<String> {
        self.overlay
            .possible_creator_of(HostObject::Other)
            .map(str::to_owned)
            .filter(|_| !self.live)
    }

    /// While a plan runs the module on assumptions ([`Host::with_assumption`]), switches to
    /// assuming that a path which earlier tasks may create is a file with partly known content.
    pub fn assume_file_exists(&mut self) {
        if let Some(assumptions) = &mut self.assumptions {
            assumptions.assumption = Assumption::There;
        }
    }

    /// While a plan runs the module on assumptions ([`Host::with_assumption`]), assumes that `path`
    /// is a directory if earlier tasks may create it.
    pub fn assume_directory(&mut self, path: &Path) {
        let resolved = self.files().resolve_symlinks(path).unwrap_or_else(|_| path.to_path_buf());
        if let Some(assumptions) = &mut self.assumptions {
            assumptions.directories.insert(resolved);
        }
    }

    /// While a plan runs the module on assumptions ([`Host::with_assumption`]), sets a description
    /// of the edit, which the plan shows if it does not know enough of the file's content for a
    /// diff.
    pub fn describe_edit(&mut self, describe: impl FnOnce() -> String) {
        if let Some(assumptions) = &mut self.assumptions {
            assumptions.edit_description = Some(describe());
        }
    }

    /// Retries a failed `work` in a plan, as if each earlier step with unlisted effects could create
    /// anything. Returns the reason if the result is then unknown. The overlay is restored afterwards.
    pub fn reason_failure_is_uncertain<T>(
        &mut self,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Option<String> {
        if self.live || self.overlay.steps.is_empty() {
            return None;
        }
        let overlay = self.overlay.clone();
        let result = self.assuming_any_effects(|host| host.with_changes_discarded(work));
        self.overlay = overlay;
        match result {
            Err(ModuleError::Unknown(why)) => Some(why),
            _ => None,
        }
    }

    /// Runs `work` in a plan as if each earlier step with unlisted effects could create anything.
    pub fn assuming_any_effects<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        self.overlay.assumes_any_effects = true;
        let result = work(self);
        self.overlay.assumes_any_effects = false;
        result
    }

    /// In a plan, returns `<task> is still pending` if an earlier task may create the missing
    /// `object`, else `None`.
    pub fn pending_creator(&mut self, object: HostObject<'_>) -> Option<String> {
        let creator = if self.live { None } else { self.overlay.possible_creator_of(object) };
        creator.map(|action| format!("{action} is still pending"))
    }
}
