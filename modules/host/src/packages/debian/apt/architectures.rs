//! Names without an architecture on a host that has packages of several (multiarch, dpkg(1) under `--add-architecture`).

use super::AptOptions;
use crate::packages::spec::Spec;
use crate::packages::{Packages, without_architecture};
use protocol::ledger::Resource;
use protocol::outcome::ModuleError;

impl Packages<'_> {
    /// Adds the architecture to names that mean a package of another one, which the host has or an earlier task of the plan installs: apt
    /// takes `wine32` for `wine32:i386`, as there is no other.
    pub(super) fn name_architectures(&mut self, specs: &mut [Spec], options: &AptOptions) -> Result<(), ModuleError> {
        let installed = self.dpkg()?;
        let mut open: Vec<&mut Spec> =
            specs.iter_mut().filter(|spec| spec.installed(&installed).is_none() && self.planned(&spec.name).is_none()).collect();
        if open.is_empty() {
            return Ok(());
        }
        let expected = self.expected()?;
        open.retain(|spec| expected.foreign.contains(&spec.name));
        if open.is_empty() {
            return Ok(());
        }
        let known = self.policy(&open.iter().map(|spec| &**spec).collect::<Vec<_>>(), options)?;
        for spec in open {
            if let Some(name) = known.keys().find(|name| without_architecture(name) == spec.name) {
                spec.name.clone_from(name);
            }
        }
        Ok(())
    }

    /// Returns those among the `resources` of a task in the ledger that may stand for a package of another architecture. Version 0.1.0 wrote
    /// down `libc6` as made where it had installed `libc6:i386`: a removal by that name would take the host's own library.
    pub fn of_unclear_architecture<'r>(&mut self, resources: &'r [Resource]) -> Vec<&'r Resource> {
        let Ok(installed) = self.dpkg() else { return Vec::new() };
        let find = |name: &str| resources.iter().find(|resource| resource.name == name);
        let foreign = installed.versions.keys().filter(|name| name.contains(':') && installed.name_of(name) == *name);
        let unmade = foreign.filter(|name| find(name).is_none_or(|resource| !resource.made));
        let twins: Vec<(&String, &Resource)> =
            unmade.filter_map(|name| Some((name, find(without_architecture(name)).filter(|resource| resource.made)?))).collect();
        let is_there = |resource: &Resource| installed.versions.contains_key(&resource.name);
        // Such an entry shows by a package that the task asked for with its architecture, or that is there only for the other one.
        let is_misnamed = twins.iter().any(|(name, resource)| find(name).is_some() || !is_there(resource));
        twins.into_iter().map(|(_, resource)| resource).filter(|resource| is_misnamed && is_there(resource)).collect()
    }
}
