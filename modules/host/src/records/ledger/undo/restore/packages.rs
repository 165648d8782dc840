//! Removes new packages, and returns the others to their previous versions.

use super::{Obstacle, Restorer, require_removable};
use crate::Host;
use crate::packages::{PackageManager, without_architecture};
use crate::records::ledger::model::TaskRecord;
use crate::records::ledger::replay::{self, ModuleRegistry};
use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::messages::{StepRequest, UndoStep};
use crate::records::ledger::undo::model::{field, fields};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};

/// The package transaction of an undo step, and the packages that it cannot restore.
#[derive(Default)]
pub(super) struct PackagePlan {
    /// The module and its arguments.
    call: Option<(&'static str, Map)>,
    unrestored: Vec<(String, String)>,
}

/// A package to change.
struct Package<'a> {
    name: &'a str,
    /// The name, with the version to install if there is one.
    argument: String,
}

/// Returns the installed version of a package, given the result of `package_facts`.
fn installed_version(facts: &Value, name: &str) -> Option<String> {
    let architecture = name.split_once(':').map(|(_, architecture)| architecture);
    let versions = facts.get("packages")?.get(without_architecture(name))?.as_list()?;
    let matches_architecture = |version: &&Value| {
        architecture.is_none_or(|wanted_architecture| {
            version.get("arch").and_then(Value::as_str) == Some(wanted_architecture)
        })
    };
    Some(versions.iter().find(matches_architecture)?.get("version")?.to_string())
}

/// Returns true for an installed `name-version-release`, which is one of several versions of an RPM
/// package.
fn is_installed_rpm_version(facts: &Value, name: &str) -> bool {
    let [release, version, name] = name.rsplitn(3, '-').collect::<Vec<_>>()[..] else {
        return false;
    };
    let installed = facts.get("packages").and_then(|packages| packages.get(name)?.as_list());
    installed.into_iter().flatten().any(|package| {
        let text = |key: &str| package.get(key).and_then(Value::as_str);
        text("version") == version.rsplit(':').next() && text("release") == Some(release)
    })
}

impl PackagePlan {
    /// Decides which packages an undo step removes or returns to their previous versions. The plan
    /// is empty for steps that do not concern packages.
    pub(super) fn for_step(
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        history: &History,
        request: &StepRequest,
    ) -> PackagePlan {
        let mut plan = PackagePlan::default();
        let is_removal = match request.step {
            UndoStep::RemovePackages(_) => true,
            UndoStep::RestorePackages => false,
            _ => return plan,
        };
        let recorded: Vec<_> = history
            .resources
            .iter()
            .filter_map(|(resource, package_history)| {
                Some((resource.name_of(Kind::Package)?, package_history))
            })
            .filter(|(_, package_history)| package_history.original_state().is_none() == is_removal)
            .collect();
        if recorded.is_empty() {
            return plan;
        }
        let facts = (modules.run)(host, "package_facts", &Map::default());
        let Some(facts) = facts.ok().and_then(|facts| facts.returns.get("ansible_facts").cloned())
        else {
            recorded.iter().for_each(|(name, _)| plan.skip(name, "cannot list the packages"));
            return plan;
        };
        let mut packages = Vec::new();
        for (name, package_history) in recorded {
            let version = installed_version(&facts, name);
            if is_removal {
                if version.is_none() && !is_installed_rpm_version(&facts, name) {
                    continue;
                }
                match require_removable(&request.protection, "package", name) {
                    _ if request.step != UndoStep::RemovePackages(true) => {
                        plan.skip(name, "new packages are removed with `--remove-packages`");
                    }
                    Err(Obstacle::Reason(reason)) => plan.skip(name, &reason),
                    _ => packages.push(Package { name, argument: name.to_owned() }),
                }
            } else if PackageManager::detect() == Some(PackageManager::Apt) {
                let current = version.map(|version| fields([("version", version)]));
                let target = package_history.restore_target(&current);
                target.obstacle.into_iter().for_each(|reason| plan.skip(name, reason));
                if let Some(wanted) = target.state.as_ref().filter(|_| target.state != current) {
                    let argument = format!("{name}={}", field(wanted, "version"));
                    packages.push(Package { name, argument });
                }
            } else {
                plan.skip(name, "previous versions are restored only with apt");
            }
        }
        plan.select_transaction(host, modules, packages, is_removal);
        plan
    }

    /// Leaves a package out of the transaction, and records why.
    fn skip(&mut self, name: &str, reason: &str) {
        self.unrestored.push((format!("package {name}"), reason.to_owned()));
    }

    /// Finds a transaction for as many of the packages as possible that removes no other package.
    fn select_transaction(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        packages: Vec<Package<'_>>,
        is_removal: bool,
    ) {
        let (module, option, reason): (&'static str, (&str, Value), &str) = if is_removal {
            ("package", ("state", "absent".into()), "another package depends on it")
        } else {
            ("apt", ("allow_downgrade", true.into()), "its previous version cannot be installed")
        };
        let arguments = |selection: &[&Package<'_>]| {
            let names = Value::list(selection.iter().map(|package| Value::str(&package.argument)));
            Map::from_iter([("name".into(), names), (option.0.into(), option.1.clone())])
        };
        // Tests a selection. It may remove only the `allowed` packages.
        let mut is_possible = |selection: &[&Package<'_>], allowed: &[&Package<'_>]| {
            let is_allowed = |change: &Change| {
                change.action != Action::Delete
                    || is_removal && allowed.iter().any(|package| package.name == change.name)
            };
            let task = TaskRecord::default();
            !selection.is_empty()
                && replay::simulate(host, modules, &task, module, &arguments(selection))
                    .is_ok_and(|changes| changes.iter().all(is_allowed))
        };
        let all: Vec<&Package<'_>> = packages.iter().collect();
        let mut selection = all.clone();
        if !is_possible(&selection, &all) {
            selection.retain(|package| is_possible(&[*package], &all));
            if !is_possible(&selection, &selection) {
                selection.clear();
            }
        }
        for package in &all {
            if selection.iter().all(|selected| selected.name != package.name) {
                self.skip(package.name, reason);
            }
        }
        self.call = (!selection.is_empty()).then(|| (module, arguments(&selection)));
    }
}

impl Restorer<'_> {
    pub(super) fn change_packages(
        &mut self,
        modules: ModuleRegistry<'_>,
        plan: &PackagePlan,
    ) -> Result<(), ModuleError> {
        self.answer.unrestored.extend(plan.unrestored.iter().cloned());
        let Some((module, arguments)) = &plan.call else { return Ok(()) };
        let result = (modules.run)(self.host, module, arguments).map(drop);
        self.report_result("packages", result.map_err(Obstacle::Error))
    }
}
