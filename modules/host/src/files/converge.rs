//! Converges a path to its desired state: observes it, compares every attribute, records and
//! applies the differences, then verifies the result.

mod attributes;
mod content;
mod steps;

use crate::files::content::desired::display_path;
use crate::files::metadata::XATTRS_FIELD;
use crate::files::perform::StepAction;
use crate::files::{DesiredPath, Entry, Files};
use crate::large_content::MAX_IN_MEMORY_BYTES;
use protocol::arguments::FromValue;
use protocol::change::Action;
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;

impl Files<'_> {
    /// Converges `path` to `desired`, and records a change with every attribute that differs.
    /// Returns true if anything differed.
    ///
    /// # Errors
    /// Fails on an I/O error, or with "did not converge" if something still differs after the
    /// change.
    pub fn converge(&mut self, path: &Path, desired: &DesiredPath) -> Result<bool, ModuleError> {
        self.read_packages_for(path);
        let steps = self.steps_to_converge(path, desired)?;
        let differs = !steps.is_empty();
        self.host.track_path(path, desired)?;
        let has_large_content = steps.iter().any(
            |step| matches!(&step.operation, StepAction::Write(written) if written.size() > MAX_IN_MEMORY_BYTES as u64),
        );
        if let Some((kind, absent)) = desired.entry.as_ref().and_then(Entry::declared_resource) {
            self.host.declare_resource(kind, display_path(path), absent);
        }
        if matches!(desired.entry, Some(Entry::File(_)))
            && (desired.secret || self.host.writes_secret)
        {
            self.host.mark_as_secret(path);
        }
        if differs {
            let follow = desired.follow
                && !matches!(desired.entry, Some(Entry::Absent | Entry::Link(_) | Entry::Hard(_)));
            self.require_same_directory(path)?;
            self.check_foreign_symlink(path, follow, &steps)?;
            self.record_link_aliases(path, follow);
            // A plan does not list a change that it expects to fail.
            if let Some(step) = steps.first().filter(|step| self.host.is_unlisted(&step.change)) {
                let before = self.stat_resolved(&step.resolved)?;
                self.require_step_permitted(step, before.as_ref())?;
            }
            self.host.check_changes(steps.iter().map(|step| &step.change))?;
        }
        let parent_count = if matches!(desired.entry, Some(Entry::Directory)) {
            steps.len().saturating_sub(1)
        } else {
            0
        };
        // Whatever may have created a directory has then created its parents too.
        let parents_creator = steps.last().filter(|_| parent_count > 0);
        let parents_creator = parents_creator.and_then(|step| self.possible_creator(step));
        for (index, step) in steps.into_iter().enumerate() {
            let creator = self.possible_creator(&step);
            let package = self.installing_package(&step.resolved);
            // Keep an assumed parent out of the overlay, so that later tasks still allow for the
            // unknown entries that it may contain.
            let is_assumed_parent = index < parent_count && self.is_assumed(&step.resolved)?;
            if !is_assumed_parent {
                self.perform_step(&step)?;
            }
            if matches!(step.operation, StepAction::MakeDirectory) {
                self.record_new_directory(&step.resolved);
            }
            self.host.track_path_change(&step.resolved, &step.change);
            let mut change = match creator {
                Some(creator) => self.with_unknown_old_values(&step, creator),
                None => self.with_expected_old_values(step.change, package),
            };
            if index < parent_count && change.brought_by.is_none() {
                change.brought_by = parents_creator.as_ref().map(|it| it.creator.clone());
            }
            if !self.host.live {
                self.mark_attributes_known(&step.resolved, desired);
                if change.action == Action::Create {
                    self.assume_inherited_mode(&step.resolved, desired.mode.as_ref());
                }
            }
            self.host.record_unchecked(change);
        }
        if !differs
            && self.host.assumptions.is_some()
            && let Some(change) = self.possible_content_change(path, desired)?
        {
            self.host.record_change(change);
        }
        if matches!(desired.entry, Some(Entry::File(_))) && !self.host.live {
            self.settle_content(path)?;
        }
        if differs && self.host.live {
            // Do not re-read large content that was just written.
            let attributes_only =
                has_large_content.then(|| DesiredPath { entry: None, ..desired.clone() });
            self.require_converged(path, attributes_only.as_ref().unwrap_or(desired))?;
        }
        Ok(differs)
    }

    /// In the apply of a reviewed plan, records the links in `path` that the plan could not see,
    /// because an earlier task has created them. Includes a final link if `follow` is true.
    pub(super) fn record_link_aliases(&mut self, path: &Path, follow: bool) {
        if self.host.restriction.is_none() {
            return;
        }
        for alias in path.ancestors() {
            let name = display_path(alias);
            if self.host.was_planned_unseen(&name)
                && let Ok(target) = self.resolve(alias, follow || alias != path)
                && target != alias
            {
                self.host.record_path_alias(name, display_path(&target));
            }
        }
    }

    /// Fails if `path` still differs from `desired` after it was changed.
    fn require_converged(&mut self, path: &Path, desired: &DesiredPath) -> Result<(), ModuleError> {
        let steps = self.steps_to_converge(path, desired)?;
        // Some file systems store times with a resolution of one or two seconds.
        let is_within_tolerance = |field: &protocol::change::Field| match (
            f64::from_value(&field.before),
            f64::from_value(&field.after),
        ) {
            (Ok(before), Ok(after)) => {
                matches!(field.name.as_str(), "accessed" | "modified")
                    && (before - after).abs() < 2.5
            }
            // A restored mode changes the mask of a restored ACL.
            _ => field.name == XATTRS_FIELD,
        };
        let Some(remaining_step) =
            steps.into_iter().find(|step| !step.change.fields.iter().all(is_within_tolerance))
        else {
            return Ok(());
        };
        let fields: Vec<String> =
            remaining_step.change.fields.iter().map(|f| f.name.clone()).collect();
        Err(Failure::new(format!("{} did not converge: after the change, {} still differs", path.display(), fields.join(", ")))
            .hint("does something else on the host change it, or does its file system not support owners and modes?")
            .into())
    }
}
