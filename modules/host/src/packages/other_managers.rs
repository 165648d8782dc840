//! Manages packages with zypper, apk and pacman. For dnf and yum, it only updates the package
//! lists.

use super::{
    PackageManager, PackageState, PackageStep, Packages, no_such_package, not_converged_error,
};
use crate::packages::failure;
use crate::system::settings::Setting;
use crate::{Command, Host, Output};
use formats::xml::tree::{ParseOptions, Tree};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::collections::{BTreeMap, HashMap};

/// How to invoke a package manager other than apt.
#[derive(Debug, Clone)]
pub struct PackageManagerCli {
    /// The package manager.
    pub manager: PackageManager,
    /// The executable, if it is not the default.
    pub executable: Option<String>,
    /// Options for every invocation, such as `--enablerepo=x`.
    pub options: Vec<String>,
    /// Options that follow the install, remove or upgrade subcommand.
    pub of_command: Vec<String>,
    /// Exit codes other than 0 that mean success.
    pub done: Vec<i32>,
}

impl Packages<'_> {
    /// Installs, upgrades or removes packages with a manager other than apt.
    pub fn converge_with_manager(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        wanted: PackageState,
    ) -> Result<Option<Output>, ModuleError> {
        let manager = program.manager;
        self.remove_stale_pacman_lock(manager)?;
        let installed = self.installed_versions(program, names)?;
        let newer = if wanted == PackageState::Latest {
            self.upgradable_packages(program)?
        } else {
            HashMap::new()
        };
        let mut steps = Vec::new();
        for name in names {
            let bare_name = without_version(manager, name);
            self.host.declare_resource(
                super::PACKAGE_KIND,
                bare_name,
                wanted == PackageState::Absent,
            );
            let current_version =
                self.planned_version(bare_name).unwrap_or_else(|| installed.get(name).cloned());
            let step = |after: Option<String>, unknown| PackageStep {
                name: bare_name.to_string(),
                before: current_version.clone(),
                after,
                unknown,
                ..PackageStep::default()
            };
            match (wanted, &current_version) {
                (PackageState::Absent, Some(_)) => steps.push((name.clone(), step(None, false))),
                (PackageState::Present | PackageState::Latest, None) => {
                    steps.push((name.clone(), step(None, true)))
                }
                (PackageState::Latest, Some(_)) if newer.contains_key(bare_name) => {
                    let version = newer.get(bare_name).cloned().flatten();
                    let unknown = version.is_none();
                    steps.push((name.clone(), step(version, unknown)));
                }
                _ => {}
            }
        }
        if steps.is_empty() {
            return Ok(None);
        }
        let (pending, steps): (Vec<String>, Vec<PackageStep>) = steps.into_iter().unzip();
        self.require_reviewed(&steps)?;
        self.record_package_changes(&steps);
        let Some(output) = self.host.run_mutating(
            &program.command(program.subcommand_args(wanted, &pending)).uninterruptible(),
        )?
        else {
            return Ok(None);
        };
        if !program.succeeded(&output) {
            return Err(program.manager_error(&output, &pending).into());
        }
        let installed_after = self.installed_versions(program, &pending)?;
        let unconverged: Vec<String> = pending
            .into_iter()
            .filter(|n| installed_after.contains_key(n) == (wanted == PackageState::Absent))
            .collect();
        if unconverged.is_empty() {
            Ok(Some(output))
        } else {
            Err(not_converged_error(&unconverged, wanted))
        }
    }

    /// Upgrades all installed packages with a manager other than apt.
    pub fn upgrade_with_manager(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        let mut steps: Vec<PackageStep> = Vec::new();
        for (name, after) in self.upgradable_packages(program)? {
            let before =
                self.installed_versions(program, std::slice::from_ref(&name))?.remove(&name);
            let unknown = after.is_none();
            steps.push(PackageStep { name, before, after, unknown, ..PackageStep::default() });
        }
        steps.sort_by(|a, b| a.name.cmp(&b.name));
        let verb = match program.manager {
            PackageManager::Apk => "upgrade",
            PackageManager::Pacman => "-Su",
            _ => "update",
        };
        self.run_transaction(program, verb, &steps)
    }

    /// Runs `zypper dist-upgrade`, which may also downgrade packages and change their vendor.
    /// Returns `None` in a plan or if there is nothing to do.
    pub fn zypper_dist_upgrade(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        let verb = "dist-upgrade";
        let args = ["--xmlout", verb, "--dry-run"]
            .map(String::from)
            .into_iter()
            .chain(program.of_command.iter().cloned());
        let output = self.host.query(&program.command(args.collect()))?;
        if !output.success() {
            return Err(self.host.defer_failure(program.manager_error(&output, &[])));
        }
        self.run_transaction(program, verb, &parse_zypper_summary(&output.stdout_text()))
    }

    /// Records `steps` as changes and runs the manager's command `verb`. Returns `None` in a plan
    /// or if there are no steps.
    fn run_transaction(
        &mut self,
        program: &PackageManagerCli,
        verb: &str,
        steps: &[PackageStep],
    ) -> Result<Option<Output>, ModuleError> {
        if steps.is_empty() {
            return Ok(None);
        }
        self.require_reviewed(steps)?;
        self.record_package_changes(steps);
        let args = std::iter::once(verb.to_string()).chain(program.of_command.iter().cloned());
        match self.host.run_mutating(&program.command(args.collect()).uninterruptible())? {
            Some(output) if !program.succeeded(&output) => {
                Err(program.manager_error(&output, &[]).into())
            }
            output => Ok(output),
        }
    }

    /// Updates the package lists of a manager other than apt. A plan leaves them unchanged.
    pub fn update_package_lists(&mut self, program: &PackageManagerCli) -> Result<(), ModuleError> {
        let args: &[&str] = match program.manager {
            PackageManager::Apt => &["update"],
            PackageManager::Dnf | PackageManager::Yum => &["makecache"],
            PackageManager::Zypper => &["refresh"],
            PackageManager::Apk => &["update"],
            PackageManager::Pacman => &["-Sy"],
        };
        self.record_list_update();
        let command = program.command(args.iter().map(|w| w.to_string()).collect());
        self.run_mutating_checked(
            &command,
            &format!("{} cannot fetch the package lists", program.manager.name()),
        )
        .map(|_| ())
    }

    /// Returns the given packages that are not installed.
    pub fn missing_packages(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
    ) -> Result<Vec<String>, ModuleError> {
        let installed = self.installed_versions(program, names)?;
        let is_missing = |name: &&String| {
            !self
                .planned_version(without_version(program.manager, name))
                .map_or(installed.contains_key(*name), |version| version.is_some())
        };
        Ok(names.iter().filter(is_missing).cloned().collect())
    }

    /// Sets the install reason of packages to `explicit` or `dependency`, by running the manager
    /// with `args` and each name. `explicit_packages` lists the packages that are explicitly
    /// installed at present.
    pub fn set_install_reason(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        reason: &str,
        explicit_packages: impl Fn(&mut Host) -> Result<Vec<String>, ModuleError>,
        args: &[&str],
    ) -> Result<(), ModuleError> {
        for name in names {
            // A package that a plan would install is requested by name, so it is explicit.
            let is_only_planned = !self.host.is_live()
                && self.installed_versions(program, std::slice::from_ref(name))?.is_empty();
            let name = without_version(program.manager, name);
            let observe = |host: &mut Host| {
                let is_explicit = is_only_planned
                    || explicit_packages(host)?
                        .iter()
                        .any(|package| without_version(program.manager, package) == name);
                Ok(Value::str(if is_explicit { "explicit" } else { "dependency" }))
            };
            let command =
                program.command(args.iter().copied().chain([name]).map(String::from).collect());
            self.host.converge_setting(
                Setting { kind: super::PACKAGE_KIND, name, field: "reason" },
                &Value::str(reason),
                observe,
                |_| vec![command],
            )?;
        }
        Ok(())
    }

    /// Returns the version of each given package that is installed.
    pub(super) fn installed_versions(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
    ) -> Result<HashMap<String, String>, ModuleError> {
        let mut found = HashMap::new();
        for name in names {
            let argv: Vec<&str> = match program.manager {
                PackageManager::Apk => {
                    vec!["apk", "info", "-e", "-v", "--", without_version(program.manager, name)]
                }
                PackageManager::Pacman => vec![
                    program.executable.as_deref().unwrap_or("pacman"),
                    "-Q",
                    "--",
                    without_version(program.manager, name),
                ],
                // A package that provides the name or file also matches.
                _ => vec![
                    "rpm",
                    "-q",
                    "--whatprovides",
                    "--qf",
                    "%{VERSION}-%{RELEASE}\\n",
                    "--",
                    name,
                ],
            };
            let output = self.host.query(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new(argv)
            })?;
            // The exit code is the same for a missing package and an unreadable database.
            let output = self.host.require_answer_or_none(
                output,
                "cannot read the package database",
                |output| {
                    ![
                        "cannot open Packages",
                        "failed to initialize alpm",
                        "Failed to open apk database",
                    ]
                    .iter()
                    .any(|error| output.stderr_text().contains(error))
                },
            )?;
            if output.success()
                && let Some(version) =
                    parse_installed_version(program.manager, name, &output.stdout_text())
            {
                found.insert(name.clone(), version);
            }
        }
        Ok(found)
    }

    /// Returns the upgradable packages, with the new version if the manager reports it.
    fn upgradable_packages(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<HashMap<String, Option<String>>, ModuleError> {
        let args: Vec<String> = match program.manager {
            PackageManager::Apk => vec!["version".into(), "-l".into(), "<".into()],
            PackageManager::Pacman => vec!["-Qu".into()],
            _ => vec!["list-updates".into()],
        };
        let lists = self.private_list_options(program)?;
        let output = self.host.query(&program.command(lists.into_iter().chain(args).collect()))?;
        let upgradable = parse_upgradable(program.manager, &output.stdout_text());
        // pacman exits with 1 if everything is up to date.
        let found_none =
            program.manager == PackageManager::Pacman && !output.stderr_text().contains("error:");
        if !found_none && !program.succeeded(&output) {
            self.host.require_answer(output, "cannot list the available upgrades")?;
        }
        Ok(upgradable)
    }
}

impl PackageManagerCli {
    /// Uses the manager's default executable, with these options for every invocation.
    pub fn new(manager: PackageManager, options: Vec<String>) -> PackageManagerCli {
        PackageManagerCli {
            manager,
            executable: None,
            options,
            of_command: Vec::new(),
            done: Vec::new(),
        }
    }

    /// Returns true if the exit code is 0 or in `done`, this manager's other success codes.
    pub(super) fn succeeded(&self, output: &Output) -> bool {
        output.success() || self.done.contains(&output.code)
    }

    /// Builds the manager's non-interactive command line with its common options, followed by
    /// `args`.
    pub(super) fn command(&self, args: Vec<String>) -> Command {
        let non_interactive_flags: &[&str] = match self.manager {
            PackageManager::Dnf | PackageManager::Yum | PackageManager::Apt => &["-y"],
            PackageManager::Zypper => &["--quiet", "--non-interactive"],
            PackageManager::Apk => &["--no-interactive"],
            PackageManager::Pacman => &["--noconfirm"],
        };
        let program = match self.manager {
            PackageManager::Apt => "apt-get",
            other => other.name(),
        };
        let program = self.executable.as_deref().unwrap_or(program);
        let argv = std::iter::once(program)
            .chain(non_interactive_flags.iter().copied())
            .map(String::from)
            .chain(self.options.iter().cloned())
            .chain(args);
        Command { environment: vec![("LC_ALL".into(), "C".into())], ..Command::new(argv) }
    }

    /// Returns the subcommand, its options (`of_command`) and the names that put packages into the
    /// desired state.
    pub(super) fn subcommand_args(&self, wanted: PackageState, names: &[String]) -> Vec<String> {
        let subcommand: &[&str] = match (self.manager, wanted) {
            (PackageManager::Apk, PackageState::Absent) => &["del"],
            (PackageManager::Apk, PackageState::Latest) => &["add", "--upgrade"],
            (PackageManager::Apk, PackageState::Present) => &["add"],
            (PackageManager::Pacman, PackageState::Absent) => &["-R", "--noprogressbar"],
            (PackageManager::Pacman, _) => &["-S", "--needed", "--noprogressbar"],
            (_, PackageState::Absent) => &["remove"],
            (_, PackageState::Present | PackageState::Latest) => &["install"],
        };
        subcommand
            .iter()
            .map(|w| w.to_string())
            .chain(self.of_command.iter().cloned())
            .chain(names.iter().cloned())
            .collect()
    }

    /// Builds the module's failure from the output of a failed manager, naming the package if one
    /// was not found.
    fn manager_error(&self, output: &Output, names: &[String]) -> Failure {
        let output_text = format!("{}{}", output.stdout_text(), output.stderr_text());
        let markers = [
            "No match for argument",
            "Unable to find a match",
            "unable to select packages",
            "target not found",
            "not found in package names",
            "No package",
        ];
        let missing = names.iter().find(|n| {
            output_text
                .lines()
                .any(|l| l.contains(n.as_str()) && markers.iter().any(|m| l.contains(m)))
        });
        let failure = match missing {
            Some(name) => no_such_package(name),
            None => {
                let why = failure::script_failure_output(output)
                    .unwrap_or_else(|| failure::last_lines(&output_text));
                Failure::new(format!("{} failed: {why}", self.manager.name()))
            }
        };
        failure
            .with("rc", output.code)
            .with("stdout", output.stdout_text())
            .with("stderr", output.stderr_text())
    }
}

/// Strips any version constraint from a package name.
pub(super) fn without_version(manager: PackageManager, name: &str) -> &str {
    match manager {
        PackageManager::Apk => name.split(['=', '<', '>', '~', '@']).next().unwrap_or(name),
        PackageManager::Pacman | PackageManager::Zypper => {
            name.split(['=', '<', '>', '~']).next().unwrap_or(name)
        }
        _ => name,
    }
}

/// Parses the version from the output of the manager's query.
fn parse_installed_version(manager: PackageManager, name: &str, text: &str) -> Option<String> {
    let line = text.lines().next()?.trim();
    let version = match manager {
        PackageManager::Apk => line
            .strip_prefix(without_version(manager, name))
            .map_or(line, |v| v.trim_start_matches('-')),
        PackageManager::Pacman => line.split_once(' ')?.1,
        _ => line,
    };
    Some(version.to_string())
}

/// Parses the XML of a zypper dry run into steps. Patches, products and patterns are skipped, as
/// they are only names for packages.
fn parse_zypper_summary(xml: &str) -> Vec<PackageStep> {
    let Ok(tree) = Tree::parse(xml, ParseOptions::default()) else { return Vec::new() };
    let mut steps = BTreeMap::new();
    for (id, node) in tree.nodes.iter().enumerate() {
        let attribute = |wanted: &str| {
            tree.attributes(id)
                .iter()
                .find(|(name, _)| name.local == wanted)
                .map(|(_, value)| value.clone())
        };
        let parent_name =
            node.parent.and_then(|parent| tree.name(parent)).map_or("", |name| name.local.as_str());
        let is_package =
            attribute("type").or_else(|| attribute("kind")).as_deref() == Some("package");
        let (Some(name), true, true) =
            (attribute("name"), is_package, parent_name.starts_with("to-"))
        else {
            continue;
        };
        let (before, after) = match parent_name {
            "to-remove" => (attribute("edition"), None),
            _ => (attribute("edition-old"), attribute("edition")),
        };
        steps.insert(
            name.clone(),
            PackageStep { name, before, after, unknown: false, ..PackageStep::default() },
        );
    }
    steps.into_values().collect()
}

fn parse_upgradable(manager: PackageManager, text: &str) -> HashMap<String, Option<String>> {
    let pair = |line: &str| -> Option<(String, Option<String>)> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match manager {
            // `curl-8.1-r0 < 8.2-r0`
            PackageManager::Apk => {
                let release = words.first()?.rsplit_once('-')?.0;
                (words.get(1) == Some(&"<")).then(|| {
                    Some((
                        release.rsplit_once('-')?.0.to_string(),
                        words.get(2).map(|v| v.to_string()),
                    ))
                })?
            }
            // `curl 8.1-1 -> 8.2-1`
            PackageManager::Pacman => (words.get(2) == Some(&"->"))
                .then(|| Some((words[0].to_string(), words.get(3).map(|v| v.to_string()))))?,
            // `v | repo | curl | 8.0 | 8.1 | x86_64`
            _ => {
                let cells: Vec<&str> = line.split('|').map(str::trim).collect();
                (cells.len() >= 6 && cells[0] == "v")
                    .then(|| (cells[2].to_string(), Some(cells[4].to_string())))
            }
        }
    };
    text.lines().filter_map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_versions() {
        for (manager, text) in [
            (
                PackageManager::Zypper,
                "S | Repository | Name | Current | Available | Arch\n--+--\nv | main | curl | 8.0 | 8.2-1 | x86_64\n",
            ),
            (PackageManager::Apk, "Installed: Available:\ncurl-8.1-r0 < 8.2-1\n"),
            (PackageManager::Pacman, "curl 8.1-1 -> 8.2-1\n"),
        ] {
            assert_eq!(
                parse_upgradable(manager, text),
                HashMap::from([("curl".to_string(), Some("8.2-1".to_string()))]),
                "{manager:?}"
            );
        }
    }

    #[test]
    fn parses_zypper_dry_run() {
        let output = r#"<?xml version='1.0'?>
<stream>
<install-summary download-size="9" space-usage-diff="1" packages-to-change="4">
<to-upgrade><solvable type="package" name="curl" edition="8.2-1" arch="x86_64" edition-old="8.0-1" arch-old="x86_64" summary="Gets"/>
<solvable type="patch" name="curl-9" edition="1" arch="noarch"/></to-upgrade>
<to-install><solvable type="package" name="libnew" edition="1-1" arch="x86_64">
More about it.</solvable></to-install>
<to-remove><solvable type="package" name="libold" edition="0-9" arch="x86_64"/></to-remove>
</install-summary>
</stream>"#;
        let steps = parse_zypper_summary(output).into_iter().map(|step| {
            (step.name, step.before.unwrap_or_default(), step.after.unwrap_or_default())
        });
        let wanted = [("curl", "8.0-1", "8.2-1"), ("libnew", "", "1-1"), ("libold", "0-9", "")];
        assert_eq!(
            steps.collect::<Vec<_>>(),
            wanted.map(|(a, b, c)| (a.to_string(), b.to_string(), c.to_string()))
        );
    }

    #[test]
    fn installed_versions() {
        assert_eq!(
            parse_installed_version(PackageManager::Apk, "curl", "curl-8.2-r0\n").as_deref(),
            Some("8.2-r0")
        );
        assert_eq!(
            parse_installed_version(PackageManager::Pacman, "curl", "curl 8.2-1\n").as_deref(),
            Some("8.2-1")
        );
        assert_eq!(
            parse_installed_version(PackageManager::Zypper, "curl", "8.2-1\n").as_deref(),
            Some("8.2-1")
        );
    }
}
