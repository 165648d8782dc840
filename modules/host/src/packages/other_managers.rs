//! Manages packages with zypper, apk and pacman. For dnf and yum, it only updates the package
//! lists.

mod requests;
mod simulation;

use super::{
    PackageManager, PackageState, PackageStep, Packages, no_such_package, not_converged_error,
};
use crate::packages::failure;
use crate::system::settings::Setting;
use crate::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use requests::Request;
use std::collections::HashMap;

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
        let is_removal = wanted == PackageState::Absent;
        let mut requests = Vec::new();
        for name in &self.expand_groups(program, names, is_removal)? {
            let request = self.read_request(program, name)?;
            self.host.declare_resource(super::PACKAGE_KIND, &request.package, is_removal);
            requests.push(request);
        }
        let (pending, steps): (Vec<&Request>, Vec<PackageStep>) =
            self.steps_for_requests(program, &requests, wanted)?.into_iter().unzip();
        if steps.is_empty() {
            return Ok(None);
        }
        self.require_reviewed(&steps)?;
        let specs: Vec<String> = pending.iter().map(|request| request.spec.clone()).collect();
        self.record_package_changes_with_pins(&steps, &specs);
        let argument = |request: &&Request| {
            if is_removal { request.removal_argument(manager) } else { &request.written }.to_owned()
        };
        let arguments: Vec<String> = pending.iter().map(argument).collect();
        // pacman installs files with a separate operation.
        let (files, others): (Vec<String>, Vec<String>) =
            arguments.iter().cloned().partition(|name| requests::is_pacman_file(manager, name));
        let mut result = None;
        for names in [others, files].iter().filter(|names| !names.is_empty()) {
            if result.as_ref().is_none_or(|output| program.succeeded(output)) {
                let command = program.command(program.subcommand_args(wanted, names));
                result = self.host.run_mutating(&command.uninterruptible())?;
            }
        }
        let Some(output) = result else {
            for request in pending.iter().filter(|_| !is_removal) {
                self.plan_constraint(manager, request);
            }
            return Ok(None);
        };
        if !program.succeeded(&output) {
            return Err(program.manager_error(&output, &arguments).into());
        }
        let mut unconverged = Vec::new();
        for spec in specs {
            if self.installed_version(program, &spec)?.is_some() == is_removal {
                unconverged.push(spec);
            }
        }
        if unconverged.is_empty() {
            Ok(Some(output))
        } else {
            Err(not_converged_error(&unconverged, wanted))
        }
    }

    /// Returns the requests that need a change, each with that change.
    fn steps_for_requests<'r>(
        &mut self,
        program: &PackageManagerCli,
        requests: &'r [Request],
        wanted: PackageState,
    ) -> Result<Vec<(&'r Request, PackageStep)>, ModuleError> {
        let step = |request: &'r Request, after: Option<String>| {
            let step = PackageStep {
                name: request.package.clone(),
                before: request.installed.clone(),
                unknown: after.is_none() && wanted != PackageState::Absent,
                after,
                ..PackageStep::default()
            };
            (request, step)
        };
        if wanted == PackageState::Absent {
            let installed = requests.iter().filter(|request| request.is_satisfied);
            return Ok(installed.map(|request| step(request, None)).collect());
        }
        let newer = if wanted == PackageState::Latest {
            self.upgradable_packages(program)?
        } else {
            HashMap::new()
        };
        let needs_resolving = |request: &Request| {
            !request.is_plain_name() && (!request.is_satisfied || request.may_replace(wanted))
        };
        let mut resolved = Vec::new();
        if requests.iter().any(needs_resolving) {
            // The names are resolved together, because one version may depend on another.
            let (files, others): (Vec<_>, Vec<_>) = requests
                .iter()
                .map(|request| request.written.clone())
                .partition(|name| requests::is_pacman_file(program.manager, name));
            let names = if others.is_empty() { files } else { others };
            match self.simulate_with_manager(program, program.subcommand_args(wanted, &names))? {
                Ok(steps) => resolved = steps,
                Err(failure) if requests.iter().all(|request| request.is_satisfied) => {
                    return Err(self.host.defer_failure(failure));
                }
                // An earlier task may add the repository. If not, the installation reports the error.
                Err(_) => {}
            }
        }
        let mut steps = Vec::new();
        for request in requests {
            let resolved_version = resolved
                .iter()
                .find(|step| step.name == request.package && needs_resolving(request))
                .and_then(|step| step.after.clone());
            // The simulation does not see what earlier tasks of a plan install.
            let is_replaced =
                resolved_version.is_some() && self.planned_version(&request.package).is_none();
            if !request.is_satisfied || is_replaced {
                steps.push(step(request, resolved_version));
            } else if let Some(version) = newer.get(&request.written) {
                steps.push(step(request, version.clone()));
            }
        }
        Ok(steps)
    }

    /// Upgrades all installed packages with a manager other than apt.
    pub fn upgrade_with_manager(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        if program.manager == PackageManager::Apk {
            // apk's list of newer versions ignores the constraints in its world file.
            let mut steps = self.simulate_transaction(program, "upgrade")?;
            steps.retain(|step| {
                !self.planned_constraint(&step.name).is_some_and(|pin| pin.starts_with('='))
            });
            return self.run_transaction(program, "upgrade", &steps);
        }
        let mut steps: Vec<PackageStep> = Vec::new();
        for (name, after) in self.upgradable_packages(program)? {
            let before = self.installed_version(program, &name)?;
            let unknown = after.is_none();
            steps.push(PackageStep { name, before, after, unknown, ..PackageStep::default() });
        }
        steps.sort_by(|a, b| a.name.cmp(&b.name));
        let verb = if program.manager == PackageManager::Pacman { "-Su" } else { "update" };
        self.run_transaction(program, verb, &steps)
    }

    /// Runs `zypper dist-upgrade`, which may also downgrade packages and change their vendor.
    /// Returns `None` in a plan or if there is nothing to do.
    pub fn zypper_dist_upgrade(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        let steps = self.simulate_transaction(program, "dist-upgrade")?;
        self.run_transaction(program, "dist-upgrade", &steps)
    }

    /// Returns the steps of the manager's command `verb`.
    fn simulate_transaction(
        &mut self,
        program: &PackageManagerCli,
        verb: &str,
    ) -> Result<Vec<PackageStep>, ModuleError> {
        let args = std::iter::once(verb.to_string()).chain(program.of_command.iter().cloned());
        self.simulate_with_manager(program, args.collect())?
            .map_err(|failure| self.host.defer_failure(failure))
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
        let mut missing = Vec::new();
        for name in names {
            let package = without_version(program.manager, name);
            let version = match self.planned_version(package) {
                Some(planned) => planned,
                None => self.installed_version(program, package)?,
            };
            missing.extend(version.is_none().then(|| name.clone()));
        }
        Ok(missing)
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
            let name = without_version(program.manager, name);
            // A package that a plan would install is requested by name, so it is explicit.
            let is_only_planned =
                !self.host.is_live() && self.installed_version(program, name)?.is_none();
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

    /// Returns the installed version of a package, if it meets any constraint in `spec`.
    fn installed_version(
        &mut self,
        program: &PackageManagerCli,
        spec: &str,
    ) -> Result<Option<String>, ModuleError> {
        let package = without_version(program.manager, spec);
        let argv: Vec<&str> = match program.manager {
            PackageManager::Apk => vec!["apk", "info", "-e", "-v", "--", spec],
            PackageManager::Pacman => {
                vec![program.executable.as_deref().unwrap_or("pacman"), "-Q", "--", spec]
            }
            // A package that provides the name or file also matches.
            _ => {
                vec![
                    "rpm",
                    "-q",
                    "--whatprovides",
                    "--qf",
                    "%{VERSION}-%{RELEASE}\\n",
                    "--",
                    package,
                ]
            }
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
        // rpm's queries take no constraints.
        let needs_zypper = program.manager == PackageManager::Zypper && package != spec;
        if !output.success() || needs_zypper && !self.zypper_has_installed(program, spec)? {
            return Ok(None);
        }
        Ok(parse_installed_version(program.manager, spec, &output.stdout_text()))
    }

    /// Returns true if an installed package provides `spec`, which has a constraint.
    fn zypper_has_installed(
        &mut self,
        program: &PackageManagerCli,
        spec: &str,
    ) -> Result<bool, ModuleError> {
        const NOT_FOUND: i32 = 104;
        let search = ["search", "--installed-only", "--match-exact", "--provides", spec];
        let args = std::iter::once("--disable-repositories").chain(search).map(String::from);
        let output = self.host.query(&program.command(args.collect()))?;
        let output = self.host.require_answer_or_none(
            output,
            "cannot read the package database",
            |output| output.code == NOT_FOUND,
        )?;
        Ok(output.success())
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
        let has_files = names.iter().any(|name| requests::is_pacman_file(self.manager, name));
        let subcommand: &[&str] = match (self.manager, wanted) {
            (PackageManager::Apk, PackageState::Absent) => &["del"],
            (PackageManager::Apk, PackageState::Latest) => &["add", "--upgrade"],
            (PackageManager::Apk, PackageState::Present) => &["add"],
            (PackageManager::Pacman, PackageState::Absent) => &["-R", "--noprogressbar"],
            (PackageManager::Pacman, _) if has_files => &["-U", "--needed", "--noprogressbar"],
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
            name.split(['=', '<', '>', '~']).next().unwrap_or(name).trim_end()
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
            // `curl 8.1-1 -> 8.2-1`, followed by `[ignored]` if pacman.conf holds the package.
            PackageManager::Pacman => (words.get(2) == Some(&"->") && words.len() == 4)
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
            (PackageManager::Pacman, "curl 8.1-1 -> 8.2-1\nlinux 6.1-1 -> 6.2-1 [ignored]\n"),
        ] {
            assert_eq!(
                parse_upgradable(manager, text),
                HashMap::from([("curl".to_string(), Some("8.2-1".to_string()))]),
                "{manager:?}"
            );
        }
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
