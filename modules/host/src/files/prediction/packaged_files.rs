//! Plans with the files of packages that are not installed yet. Installation scripts can change
//! those files, so a plan shows their packaged state but does not require it.

use crate::files::{Files, Stat, system};
use crate::overlay::OverlayEntry;
use crate::overlay::package_contents::{PackagedKind, is_packaged_location};
use protocol::change::{Action, Change, PartialContent};
use protocol::outcome::ModuleError;
use std::path::Path;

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
}

#[cfg(test)]
mod tests;
