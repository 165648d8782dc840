//! Compares the names in a zypper, apk or pacman task with the host. A name may have a version
//! constraint, or be a package file. Each manager has its own version order, so it does the comparing.

use super::{PackageManagerCli, without_version};
use crate::packages::{PACKAGE_KIND, PackageManager, PackageState, Packages};
use crate::system::settings::Setting;
use crate::{Command, Host};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// The field for what follows a package's name in a request, such as `>=2.0` or `@edge`.
const CONSTRAINT_FIELD: &str = "constraint";
/// The value of that field for a plain name.
const NO_CONSTRAINT: &str = "none";

/// One name in a task, and the state of its package.
pub(super) struct Request {
    /// The name as the task has it.
    pub(super) written: String,
    /// The package with its constraint. For a file, that is the version in the file.
    pub(super) spec: String,
    /// The name of the package alone.
    pub(super) package: String,
    /// The installed version, whether or not it meets the constraint.
    pub(super) installed: Option<String>,
    /// True if the package is installed and meets the constraint.
    pub(super) is_satisfied: bool,
}

impl Request {
    pub(super) fn is_plain_name(&self) -> bool {
        self.written == self.package
    }

    /// Returns true if the manager may replace even a version that meets the constraint.
    pub(super) fn may_replace(&self, wanted: PackageState) -> bool {
        let is_file = !self.written.ends_with(&self.spec);
        wanted == PackageState::Latest || is_file || self.spec.contains('@')
    }

    /// Returns the argument that removes the package. zypper needs the constraint to choose among
    /// several installed versions, and the other managers reject it.
    pub(super) fn removal_argument(&self, manager: PackageManager) -> &str {
        if manager == PackageManager::Zypper { &self.spec } else { &self.package }
    }
}

/// Returns what follows the package's name, spelled as apk stores it: `=~1.2` becomes `~1.2`.
fn constraint_of(manager: PackageManager, spec: &str) -> String {
    const OPERATORS: [char; 4] = ['>', '<', '~', '='];
    let constraint = &spec[without_version(manager, spec).len()..];
    if constraint.is_empty() {
        return NO_CONSTRAINT.to_owned();
    }
    let (tag, comparison) = constraint.split_at(constraint.find(OPERATORS).unwrap_or(0));
    let version = comparison.trim_start_matches(OPERATORS);
    let written = &comparison[..comparison.len() - version.len()];
    let operator = String::from_iter(OPERATORS.iter().filter(|sign| written.contains(**sign)));
    format!("{tag}{}{version}", operator.replace("~=", "~"))
}

fn is_package_file(manager: PackageManager, name: &str) -> bool {
    let extension = Path::new(name).extension().and_then(|extension| extension.to_str());
    let is_package = matches!(
        (manager, extension),
        (PackageManager::Apk, Some("apk")) | (PackageManager::Zypper, Some("rpm"))
    );
    is_package && !name.contains("://") || is_pacman_file(manager, name)
}

pub(super) fn is_pacman_file(manager: PackageManager, name: &str) -> bool {
    manager == PackageManager::Pacman && name.contains(".pkg.tar") && !name.contains("://")
}

impl Packages<'_> {
    /// Replaces each of pacman's groups with its members. A removal leaves out a name that another
    /// package only provides.
    pub(super) fn expand_groups(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        is_removal: bool,
    ) -> Result<Vec<String>, ModuleError> {
        if program.manager != PackageManager::Pacman {
            return Ok(names.to_vec());
        }
        let pacman = program.executable.as_deref().unwrap_or("pacman");
        let mut expanded = Vec::new();
        for name in names {
            let mut query = |operation: &str| {
                let output = self.host.query(&Command::new([pacman, operation, "--", name]))?;
                Ok::<_, ModuleError>(output.success_text())
            };
            match query("-Q")? {
                Some(found) => {
                    let package = without_version(program.manager, name);
                    let is_provided = found.split(' ').next() != Some(package);
                    expanded.extend((!is_removal || !is_provided).then(|| name.clone()));
                }
                None => match query(if is_removal { "-Qgq" } else { "-Sgq" })? {
                    // A package takes precedence over a group with its name.
                    Some(members) if is_removal || query("-Si")?.is_none() => {
                        expanded.extend(members.lines().map(str::to_owned));
                    }
                    _ => expanded.push(name.clone()),
                },
            }
        }
        Ok(expanded)
    }

    /// Reads the state of the package that a task names.
    ///
    /// # Errors
    /// The result is unknown if the manager would have to compare a version that only the plan has.
    pub(super) fn read_request(
        &mut self,
        program: &PackageManagerCli,
        written: &str,
    ) -> Result<Request, ModuleError> {
        let manager = program.manager;
        let spec = if is_package_file(manager, written) {
            self.spec_of_file(program, written)?
        } else if manager == PackageManager::Pacman {
            // `repository/name`
            written.rsplit('/').next().unwrap_or(written).to_owned()
        } else {
            written.to_owned()
        };
        let package = without_version(manager, &spec).to_owned();
        let (installed, is_satisfied) = match self.planned_version(&package) {
            None => match self.installed_version(program, &spec)? {
                Some(version) => (Some(version), true),
                None if spec == package => (None, false),
                None => (self.installed_version(program, &package)?, false),
            },
            Some(None) => (None, false),
            Some(Some(version)) => {
                let constraint = constraint_of(manager, &spec);
                if spec != package
                    && constraint != format!("={version}")
                    && self.planned_constraint(&package) != Some(constraint)
                {
                    return Err(ModuleError::Unknown(format!(
                        "whether earlier tasks install a version that matches {spec}"
                    )));
                }
                (Some(version), true)
            }
        };
        Ok(Request { written: written.to_owned(), spec, package, installed, is_satisfied })
    }

    /// Returns `NAME=VERSION` for a package file.
    fn spec_of_file(
        &mut self,
        program: &PackageManagerCli,
        file: &str,
    ) -> Result<String, ModuleError> {
        let manager = program.manager;
        self.host.require_unaffected_by_plan(&self.host.working_directory(None).join(file))?;
        let (output, keys) = if manager == PackageManager::Zypper {
            let format = "name: %{NAME}\\nversion: %{EVR}\\n";
            let command = Command::new(["rpm", "-qp", "--nosignature", "--qf", format, "--", file]);
            (self.host.query(&command)?, ["name: ", "version: "])
        } else if manager == PackageManager::Pacman {
            let args = ["-Qip", "--", file].map(String::from).to_vec();
            let command =
                PackageManagerCli { options: Vec::new(), ..program.clone() }.command(args);
            (self.host.query(&command)?, ["Name            : ", "Version         : "])
        } else {
            // Packages are tar archives, except in the format that apk 3 adds.
            let output = self.host.query(&Command::new(["tar", "-xzOf", file, ".PKGINFO"]))?;
            if !output.stdout.is_empty() {
                (output, ["pkgname = ", "pkgver = "])
            } else {
                let command = Command::new(["apk", "adbdump", "--allow-untrusted", "--", file]);
                (self.host.query(&command)?, ["  name: ", "  version: "])
            }
        };
        let text = output.stdout_text();
        match keys.map(|key| text.lines().find_map(|line| line.strip_prefix(key))) {
            [Some(name), Some(version)] => Ok(format!("{name}={version}")),
            _ => Err(ModuleError::failed(format!("{file} is missing, or is not a package"))),
        }
    }

    /// Returns the constraint with which an earlier task of this plan requested a package.
    pub(super) fn planned_constraint(&mut self, package: &str) -> Option<String> {
        let key = format!("{package} {CONSTRAINT_FIELD}");
        self.host.planned_state(PACKAGE_KIND, &key).map(|constraint| constraint.to_string())
    }

    /// Records in a plan's overlay that a request has been installed.
    pub(super) fn plan_constraint(&mut self, manager: PackageManager, request: &Request) {
        let key = format!("{} {CONSTRAINT_FIELD}", request.package);
        let constraint = Value::str(constraint_of(manager, &request.spec));
        self.host.overlay().set_state(PACKAGE_KIND, &key, constraint);
    }

    /// Adds the constraints of installed packages to apk's world file, where they also bind later
    /// upgrades. `world` returns the entries of that file. A plain name keeps any constraint.
    pub fn converge_apk_constraints(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        world: impl Fn(&mut Host) -> Result<Vec<String>, ModuleError>,
    ) -> Result<(), ModuleError> {
        let manager = program.manager;
        for name in names.iter().filter(|name| !is_package_file(manager, name)) {
            let package = without_version(manager, name);
            if package == name {
                continue;
            }
            let observe = |host: &mut Host| {
                let entries = world(host)?;
                let entry = entries.iter().find(|entry| without_version(manager, entry) == package);
                Ok(Value::str(constraint_of(manager, entry.map_or(package, String::as_str))))
            };
            self.host.converge_setting(
                Setting { kind: PACKAGE_KIND, name: package, field: CONSTRAINT_FIELD },
                &Value::str(constraint_of(manager, name)),
                observe,
                |_| vec![program.command(vec!["add".into(), name.clone()])],
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constraints_are_spelled_as_in_the_world_file() {
        let specs = ["a", "a@edge", "a=~1.2", "a~=1.2", "a@edge=>1", "a=1-r0"];
        assert_eq!(
            specs.map(|spec| constraint_of(PackageManager::Apk, spec)),
            ["none", "@edge", "~1.2", "~1.2", "@edge>=1", "=1-r0"]
        );
    }
}
