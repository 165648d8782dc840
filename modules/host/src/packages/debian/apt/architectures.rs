//! Resolves names without an architecture on a multiarch host (see `--add-architecture` in
//! dpkg(1)).

use super::AptOptions;
use crate::packages::spec::PackageSpec;
use crate::packages::{Packages, without_architecture};
use protocol::ledger::Resource;
use protocol::outcome::ModuleError;

impl Packages<'_> {
    /// Adds the architecture to names that refer to a foreign-architecture package which is
    /// installed, or which an earlier task of the plan installs. For example, apt resolves `wine32`
    /// to `wine32:i386`, because there is no native package.
    pub(super) fn qualify_foreign_names(
        &mut self,
        specs: &mut [PackageSpec],
        options: &AptOptions,
    ) -> Result<(), ModuleError> {
        let installed = self.dpkg_database()?;
        let mut unresolved: Vec<&mut PackageSpec> = specs
            .iter_mut()
            .filter(|spec| {
                spec.installed_version(&installed).is_none()
                    && self.planned_version(&spec.name).is_none()
            })
            .collect();
        if unresolved.is_empty() {
            return Ok(());
        }
        let expected = self.predicted_database()?;
        unresolved.retain(|spec| expected.foreign_packages.contains(&spec.name));
        if unresolved.is_empty() {
            return Ok(());
        }
        let policies = self.query_apt_policy(
            &unresolved.iter().map(|spec| &**spec).collect::<Vec<_>>(),
            options,
        )?;
        for spec in unresolved {
            if let Some(name) = policies.keys().find(|name| without_architecture(name) == spec.name)
            {
                spec.name.clone_from(name);
            }
        }
        Ok(())
    }

    /// Returns those of a task's ledger `resources` that may refer to a foreign-architecture
    /// package. Version 0.1.0 recorded `libc6` as created (`made`) when it had installed
    /// `libc6:i386`, so a removal by that name would remove the host's native library.
    pub(crate) fn ambiguous_architecture_resources<'r>(
        &mut self,
        resources: &'r [Resource],
    ) -> Vec<&'r Resource> {
        let Ok(installed) = self.dpkg_database() else { return Vec::new() };
        let find = |name: &str| resources.iter().find(|resource| resource.name == name);
        let foreign = installed
            .versions
            .keys()
            .filter(|name| name.contains(':') && installed.canonical_name(name) == *name);
        let preexisting = foreign.filter(|name| find(name).is_none_or(|resource| !resource.made));
        let name_pairs: Vec<(&String, &Resource)> = preexisting
            .filter_map(|name| {
                Some((name, find(without_architecture(name)).filter(|resource| resource.made)?))
            })
            .collect();
        let is_installed = |resource: &Resource| installed.versions.contains_key(&resource.name);
        // Such an entry is detected by a package that the task requested with its architecture, or
        // that is installed only for the foreign architecture.
        let is_misnamed = name_pairs
            .iter()
            .any(|(name, resource)| find(name).is_some() || !is_installed(resource));
        name_pairs
            .into_iter()
            .map(|(_, resource)| resource)
            .filter(|resource| is_misnamed && is_installed(resource))
            .collect()
    }
}
