//! Plans with the files of packages that are not installed yet. Installation scripts can change
//! those files, so a plan shows their packaged state but does not require it.

use crate::Host;
use crate::files::{Files, Stat, system};
use crate::overlay::OverlayEntry;
use crate::overlay::assumptions::Assumption;
use crate::overlay::creators::ANY_PACKAGE;
use crate::overlay::package_contents::{PackagedKind, is_packaged_location};
use protocol::change::{Action, Change, PartialContent};
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

/// The module run's lookups of paths that only an installation script could create.
#[derive(Default)]
struct UnpackagedLookups {
    last_path: Option<PathBuf>,
    /// If true, such paths are reported as missing instead of unknown.
    assumes_missing: bool,
}

impl Files<'_> {
    /// Reads the planned packages if a path is missing and they could contain it.
    pub(in crate::files) fn read_packages_for(&mut self, path: &Path) {
        if !self.host.packages().has_unread() {
            return;
        }
        // The caller's own lookup reports any error.
        let is_undecided = self.resolve(path, true).is_ok_and(|resolved| {
            is_packaged_location(&resolved) && matches!(self.stat_resolved(&resolved), Ok(None))
        });
        if is_undecided {
            self.host.packages().read_planned();
        }
    }

    /// Checks that a missing path will still be missing, for a result that later tasks rely on.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if the plan installs a package whose files it has not read.
    #[doc(hidden)]
    pub fn require_certain_absence(&mut self, path: &Path) -> Result<(), ModuleError> {
        if self.host.live || !self.host.overlay.installs_packages() {
            return Ok(());
        }
        let resolved = self.resolve(path, false)?;
        if self.host.overlay.is_absence_a_guess(&resolved) {
            return Err(ModuleError::Unknown(format!(
                "{} may be created by {ANY_PACKAGE}",
                resolved.display()
            )));
        }
        Ok(())
    }

    /// In a plan, expects a missing path to exist if a package that was not read may install its
    /// directory, or a started service may fill it. Call it before removing the path, because an
    /// apply refuses an unlisted removal.
    ///
    /// # Errors
    /// Fails on an I/O error.
    #[doc(hidden)]
    pub fn expect_in_package_directory(&mut self, path: &Path) -> Result<(), ModuleError> {
        let starts_service = self.host.overlay.starts_any_service();
        if !(self.host.overlay.installs_packages() || starts_service)
            || !self.remains_missing(path)?
        {
            return Ok(());
        }
        let resolved = self.resolve(path, false)?;
        let overlay = &mut self.host.overlay;
        let is_new = |parent: &Path| {
            matches!(overlay.lookup(parent), OverlayEntry::Present(_)) && !parent.exists()
        };
        let is_untouched = !overlay.nodes.contains_key(&resolved);
        if starts_service && is_untouched && resolved.parent().is_some_and(is_new) {
            overlay.unknown_content.insert(resolved, "a service that the plan starts".to_owned());
        } else if overlay.is_absence_a_guess(&resolved)
            && resolved.parent().is_some_and(|parent| overlay.may_be_package_directory(parent))
        {
            overlay.unknown_content.insert(resolved, ANY_PACKAGE.to_owned());
        }
        Ok(())
    }

    /// Copies a packaged path that the host lacks into the overlay, where it can be read and changed
    /// like any other planned path.
    pub(in crate::files) fn copy_up_packaged(&mut self, resolved: &Path) {
        let overlay = &self.host.overlay;
        let Some((file, package)) = overlay.packaged_file(resolved) else { return };
        let is_visible = match overlay.lookup(resolved) {
            OverlayEntry::Present(_) => false,
            OverlayEntry::Missing => true,
            OverlayEntry::Untracked => matches!(system::stat(resolved), Ok(None)),
        };
        if !is_visible {
            return;
        }
        let node = file.to_node(package);
        let unknown_cause = (file.kind == PackagedKind::File(None)).then(|| package.to_owned());
        let overlay = &mut self.host.overlay;
        overlay.set_attributes(resolved.to_owned(), node);
        overlay.unknown_content.extend(unknown_cause.map(|cause| (resolved.to_owned(), cause)));
    }

    /// Returns a noun phrase for the planned package that installs a path which the host lacks.
    pub(in crate::files) fn installing_package(&self, resolved: &Path) -> Option<String> {
        let (_, package) = self.host.overlay.packaged_file(resolved)?;
        matches!(system::stat(resolved), Ok(None)).then(|| package.to_owned())
    }

    /// Like `stat_followed`, but ignores the files of planned packages. A service's state cannot be
    /// derived from its packaged files, because installation scripts enable and start it.
    pub(crate) fn stat_unless_packaged(
        &mut self,
        path: &Path,
    ) -> Result<Option<Stat>, ModuleError> {
        let resolved = self.resolve(path, true)?;
        if self.installing_package(&resolved).is_some() {
            return Ok(None);
        }
        self.stat_resolved_or_unknown(&resolved)
    }

    /// Marks a change to a path of `package` as one whose old values are only expected. An edit then
    /// promises its lines instead of the whole text.
    pub(in crate::files) fn with_expected_old_values(
        &self,
        mut change: Change,
        package: Option<String>,
    ) -> Change {
        if package.is_none() || change.action == Action::Create {
            return change;
        }
        change.brought_by = package;
        for field in change.fields.iter_mut().filter(|field| field.name == "content") {
            let has_lines = field.after.disclosed().as_str().is_some_and(|t| t.ends_with('\n'));
            if has_lines && self.host.edits_files() {
                field.partial = Some(PartialContent::Lines);
            }
        }
        change
    }

    /// Records the lookup of a missing path that no package contains. Returns true if this module
    /// run assumes that no installation script creates it either.
    pub(in crate::files) fn assumes_no_script_creates(&mut self, resolved: &Path) -> bool {
        if !self.host.observes() || !self.host.overlay.is_missing_from_packages(resolved) {
            return false;
        }
        let lookups = self.host.memory.module_run.get_or_default::<UnpackagedLookups>();
        lookups.last_path = Some(resolved.to_owned());
        lookups.assumes_missing
    }
}

impl Host {
    /// Retries a failed `work` in a plan, assuming that the packages which were not read install the
    /// paths that it needs. Returns `None` if it still fails.
    #[doc(hidden)]
    pub fn with_paths_from_packages<T>(
        &mut self,
        assumption: Assumption,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Option<T> {
        if !self.overlay.installs_packages() {
            return None;
        }
        self.overlay.expect_any_path_from_packages(true);
        let result = self.with_assumption(assumption, work);
        self.overlay.expect_any_path_from_packages(false);
        result.ok()
    }

    /// Warns if `work`, whose result was unknown, fails without a path that none of the planned
    /// packages contains. The overlay is restored afterwards.
    #[doc(hidden)]
    pub fn warn_of_unpackaged_path<T>(
        &mut self,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) {
        let Some(lookups) = self.memory.module_run.get_mut::<UnpackagedLookups>() else { return };
        lookups.assumes_missing = true;
        let overlay = self.overlay.clone();
        let result = self.with_changes_discarded(work);
        self.overlay = overlay;
        let path = self.memory.module_run.take::<UnpackagedLookups>().and_then(|l| l.last_path);
        if let (Some(path), Err(ModuleError::Failed(failure))) = (path, result) {
            self.warn(format!(
                "no package in this plan contains {}; unless a script or command creates it, the task fails: {}",
                path.display(),
                failure.message
            ));
        }
    }
}

#[cfg(test)]
mod tests;
