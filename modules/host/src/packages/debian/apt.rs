//! Manages packages with apt and dpkg.

mod architectures;
mod package_file;
mod transaction;
mod upgrade;

pub(super) use transaction::{reports_missing_package, reports_rejected_package};

use crate::packages::dpkg::{AptPolicy, parse_policy};
use crate::packages::failure;
use crate::packages::lists::{APT_LISTS_DIR, APT_UPDATE_STAMP, apt_lists_modified_at};
use crate::packages::spec::PackageSpec;
use crate::packages::{
    PACKAGE_KIND, PackageState, PackageStep, Packages, no_such_package, not_converged_error,
};
use crate::{Command, Output};
use protocol::change::PACKAGE_LISTS;
use protocol::outcome::{Failure, ModuleError};
use std::collections::HashMap;
use std::time::{Duration, SystemTime};

/// Options for apt-get.
#[derive(Debug, Clone, Default)]
pub struct AptOptions {
    /// dpkg options, such as `force-confold`.
    pub dpkg_options: Vec<String>,
    /// Whether to install recommended packages; `None` uses the host's configuration.
    pub install_recommends: Option<bool>,
    /// The preferred release.
    pub default_release: Option<String>,
    /// Additional command-line flags, such as `--allow-downgrades`.
    pub flags: Vec<String>,
    /// Seconds to wait for dpkg's lock.
    pub lock_timeout: u64,
    /// If true, configuration files are removed along with their packages.
    pub purge: bool,
    /// If true, packages that are no longer needed are also removed.
    pub autoremove: bool,
    /// If true, only installed packages are upgraded, and no new ones are installed.
    pub only_upgrade: bool,
    /// The exit code of `/usr/sbin/policy-rc.d` while apt-get runs, used to prevent services from
    /// starting.
    pub policy_rc_d: Option<i64>,
}

/// The retry policy for updating the package lists.
#[derive(Debug, Clone, Copy)]
pub struct RetryPolicy {
    /// The maximum number of retries.
    pub times: u64,
    /// The maximum delay between attempts, in seconds.
    pub longest: u64,
}

impl Default for RetryPolicy {
    fn default() -> RetryPolicy {
        RetryPolicy { times: 5, longest: 12 }
    }
}

/// The kind of upgrade.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpgradeMode {
    /// Never removes packages.
    Safe,
    /// Removes packages if the upgrade requires it.
    Full,
}

pub(in crate::packages) const DPKG_STATUS_FILE: &str = "/var/lib/dpkg/status";

impl Packages<'_> {
    /// Runs `apt-get update`, with retries, unless the lists are newer than `valid_for` seconds.
    /// Returns true if it changed the lists or, in a plan, would run. `report_change` reports that
    /// as a change, for tasks that request nothing else.
    pub fn update_apt_cache(
        &mut self,
        valid_for: u64,
        retries: RetryPolicy,
        options: &AptOptions,
        report_change: bool,
    ) -> Result<bool, ModuleError> {
        let now =
            SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        if valid_for > 0 && self.lists_fetched_at() + valid_for > now {
            return Ok(false);
        }
        if report_change {
            let change = protocol::change::Change::new(
                protocol::change::Action::Update,
                PACKAGE_LISTS,
                APT_LISTS_DIR,
            );
            let fetched = self.lists_fetched_at();
            self.host.record_change(change.field(
                "fetched",
                fetched,
                protocol::value::Value::unknown("when the lists are fetched"),
            ));
        }
        self.record_list_update();
        let command = self.apt_get_command(options, &["update"]);
        let (modified_before, mut tries) = (apt_lists_modified_at(), 0);
        loop {
            let Some(output) = self.host.run_mutating(&command)? else { return Ok(true) };
            let stderr = output.stderr_text();
            // apt-get update exits 0 when some lists could not be fetched, with lines that start
            // with W: or E:.
            if output.success()
                && !stderr.lines().any(|l| l.starts_with("E:") || l.contains("Failed to fetch"))
            {
                break;
            }
            if tries >= retries.times {
                return Err(Failure::new(format!("Failed to update apt cache: {}", stderr.trim()))
                    .hint("can the host reach the package sources in /etc/apt?")
                    .into());
            }
            std::thread::sleep(Duration::from_secs((1 << tries.min(16)).min(retries.longest)));
            tries += 1;
        }
        // As in Ansible, lists that were already current are no change.
        let is_updated = apt_lists_modified_at() != modified_before;
        if report_change && !is_updated {
            self.host.discard_last_change();
        }
        let _ = std::fs::File::options()
            .create(true)
            .truncate(true)
            .write(true)
            .open(APT_UPDATE_STAMP)
            .and_then(|f| f.set_modified(SystemTime::now()));
        Ok(is_updated)
    }

    /// Installs, upgrades or removes packages with apt, and returns its output, or `None` if
    /// nothing ran. A name may include a version: `nginx=1.22.1-9`, `nginx=1.22.*`, or
    /// `nginx>=1.22`. `is_list_update_planned` means that the package lists would be updated first,
    /// so a plan accepts packages that apt cannot find yet.
    pub fn converge_apt(
        &mut self,
        names: &[String],
        wanted: PackageState,
        options: &AptOptions,
        is_list_update_planned: bool,
    ) -> Result<Option<Output>, ModuleError> {
        self.repair_dpkg(&options.dpkg_options, options.lock_timeout)?;
        let mut specs = self.expand_specs(names, wanted)?;
        self.qualify_foreign_names(&mut specs, options)?;
        specs.iter().for_each(|spec| {
            self.host.declare_resource(PACKAGE_KIND, &*spec.name, wanted == PackageState::Absent)
        });
        let pending = self.packages_to_change(&specs, wanted, options)?;
        if wanted != PackageState::Absent {
            self.mark_requested_as_manual(&specs)?;
        }
        if pending.is_empty() {
            return Ok(None);
        }
        let mut args =
            vec![if wanted == PackageState::Absent { "remove" } else { "install" }.to_string()];
        args.extend(
            (wanted == PackageState::Absent && options.purge).then(|| "--purge".to_string()),
        );
        args.extend(
            (options.autoremove && wanted == PackageState::Absent)
                .then(|| "--auto-remove".to_string()),
        );
        args.extend(
            (options.only_upgrade && wanted != PackageState::Absent)
                .then(|| "--only-upgrade".to_string()),
        );
        args.push("--".into());
        args.extend(pending.iter().map(|s| s.apt_argument()));
        let output =
            self.run_apt_transaction(&args, options, &pending, names, is_list_update_planned)?;
        if output.is_some() && self.host.is_live() {
            let installed = self.dpkg_database()?;
            let is_satisfied_indirectly = |s: &PackageSpec| {
                s.is_provided(&installed) || installed.foreign_packages.contains(&s.name)
            };
            let is_installed = |s: &PackageSpec| {
                s.installed_version(&installed).is_some()
                    || wanted != PackageState::Absent && is_satisfied_indirectly(s)
            };
            let is_unconverged = |s: &&PackageSpec| {
                is_installed(s) == (wanted == PackageState::Absent) && !options.only_upgrade
            };
            let unconverged: Vec<String> =
                pending.iter().filter(is_unconverged).map(|s| s.name.clone()).collect();
            if !unconverged.is_empty() {
                return Err(not_converged_error(&unconverged, wanted));
            }
        }
        Ok(output)
    }

    /// Parses package names into specs, expanding wildcards such as `hel?o` to all matching
    /// available packages, or installed ones for a removal.
    fn expand_specs(
        &mut self,
        names: &[String],
        wanted: PackageState,
    ) -> Result<Vec<PackageSpec>, ModuleError> {
        let mut specs: Vec<PackageSpec> = Vec::new();
        let installed = self.dpkg_database()?;
        for spec in names.iter().map(|n| PackageSpec::parse(n)) {
            if !spec.name.contains(['*', '?', '[']) {
                specs.push(PackageSpec {
                    name: installed.canonical_name(&spec.name).to_owned(),
                    ..spec
                });
                continue;
            }
            let candidates: Vec<String> = match wanted {
                PackageState::Absent => {
                    // A pattern matches foreign-architecture packages only if it includes an
                    // architecture.
                    let is_candidate = |name: &&String| {
                        installed.canonical_name(name) == *name
                            && (spec.name.contains(':') || !name.contains(':'))
                    };
                    installed.versions.keys().filter(is_candidate).cloned().collect()
                }
                _ => {
                    let argv = ["apt-cache".to_string()]
                        .into_iter()
                        .chain(self.private_apt_list_options()?)
                        .chain(["pkgnames".into()]);
                    self.host
                        .query(&Command {
                            environment: untranslated_locale(),
                            ..Command::new(argv)
                        })?
                        .stdout_text()
                        .lines()
                        .map(str::to_string)
                        .collect()
                }
            };
            let mut matching: Vec<String> = candidates
                .into_iter()
                .filter(|n| protocol::wildcard::matches(&spec.name, n))
                .collect();
            matching.sort();
            if matching.is_empty() && wanted != PackageState::Absent {
                return Err(no_such_package(&spec.name).into());
            }
            let additional = matching
                .into_iter()
                .filter(|name| !specs.iter().any(|s| s.name == *name))
                .collect::<Vec<_>>();
            specs.extend(
                additional
                    .into_iter()
                    .map(|name| PackageSpec { name, version: spec.version.clone() }),
            );
        }
        Ok(specs)
    }

    /// Returns the packages that are not in the desired state.
    fn packages_to_change(
        &mut self,
        specs: &[PackageSpec],
        wanted: PackageState,
        options: &AptOptions,
    ) -> Result<Vec<PackageSpec>, ModuleError> {
        let installed = self.dpkg_database()?;
        // Earlier tasks of the plan may install a package that provides the name.
        let is_unresolved = |spec: &PackageSpec| {
            spec.installed_version(&installed).is_none()
                && self.planned_version(&spec.name).is_none()
        };
        let installed =
            if specs.iter().any(is_unresolved) { self.predicted_database()? } else { installed };
        let mut pending: Vec<PackageSpec> = Vec::new();
        let mut to_check = Vec::new();
        let provided: Vec<&PackageSpec> = specs
            .iter()
            .filter(|spec| wanted != PackageState::Absent && spec.is_provided(&installed))
            .collect();
        let policies = if provided.is_empty() {
            HashMap::new()
        } else {
            self.query_apt_policy(&provided, options)?
        };
        let is_virtual = |spec: &PackageSpec| {
            policies.get(&spec.name).is_none_or(|policy| policy.candidate.is_none())
        };
        for spec in specs {
            let current_version = match self.planned_version(&spec.name) {
                Some(planned) => planned,
                None if provided.contains(&spec) && is_virtual(spec) => Some(String::new()),
                // A package whose installation has failed still has its files.
                None if wanted == PackageState::Absent && installed.is_unfinished(&spec.name) => {
                    installed.versions_including_unfinished().remove(&spec.name)
                }
                None => spec.installed_version(&installed),
            };
            // An empty version is known only after apply: the package was just installed, or the
            // name is provided by another package.
            match (wanted, &current_version) {
                (PackageState::Absent, None)
                    if !(options.purge && installed.config_files_only.contains(&spec.name)) => {}
                (PackageState::Absent, Some(version))
                    if !version.is_empty() && !spec.accepts(version) => {}
                (PackageState::Absent, _) => pending.push(spec.clone()),
                (_, None) if options.only_upgrade => {}
                (_, None) if !spec.needs_version_lookup() => pending.push(spec.clone()),
                (_, None) => to_check.push((spec.clone(), None)),
                (_, Some(version)) if version.is_empty() => {}
                (PackageState::Present, Some(version)) if spec.accepts(version) => {
                    // As in Ansible, a pattern selects its newest match.
                    if spec.has_version_pattern() {
                        to_check.push((spec.clone(), Some(version.clone())));
                    }
                }
                (PackageState::Present, Some(_)) if !spec.needs_version_lookup() => {
                    pending.push(spec.clone())
                }
                (_, Some(version)) => to_check.push((spec.clone(), Some(version.clone()))),
            }
        }
        if !to_check.is_empty() {
            pending.extend(self.outdated_packages(to_check, options)?);
        }
        Ok(pending)
    }

    /// Returns the packages whose installed version, given in `to_check`, differs from apt's best
    /// matching version. Fails if that version does not satisfy the spec.
    fn outdated_packages(
        &mut self,
        to_check: Vec<(PackageSpec, Option<String>)>,
        options: &AptOptions,
    ) -> Result<Vec<PackageSpec>, ModuleError> {
        let mut output = self
            .run_apt_policy(&to_check.iter().map(|(spec, _)| spec).collect::<Vec<_>>(), options)?;
        // For a missing package, apt-get runs anyway and reports the error.
        if to_check.iter().any(|(_, installed)| installed.is_some()) {
            output = self.host.require_answer(output, "apt cannot list the available versions")?;
        }
        let policy = parse_policy(&output.stdout_text());
        let mut outdated = Vec::new();
        for (spec, version) in to_check {
            let available = policy.get(&spec.name).cloned().unwrap_or_default();
            let candidate = match &spec.version {
                // Use the highest matching version, regardless of apt's own candidate.
                Some((true, _)) => available
                    .versions
                    .iter()
                    .filter(|v| spec.accepts(v))
                    .max_by(|a, b| protocol::model::version::compare_debian_versions(a, b))
                    .cloned(),
                _ => available.candidate,
            };
            let Some(candidate) = candidate else {
                // A pending list update may provide it; otherwise apt-get reports the missing
                // package.
                outdated.extend(
                    version.is_none_or(|installed| !spec.accepts(&installed)).then_some(spec),
                );
                continue;
            };
            if !spec.accepts(&candidate) {
                return Err(no_candidate_error(&spec).into());
            }
            if version.as_ref() != Some(&candidate) {
                let exact = spec.version.as_ref().is_some_and(|(exact, _)| *exact);
                outdated.push(if exact {
                    PackageSpec { version: Some((true, candidate)), ..spec }
                } else {
                    spec
                });
            }
        }
        Ok(outdated)
    }

    /// Runs `apt-cache policy` and returns each package's candidate and available versions by name.
    fn query_apt_policy(
        &mut self,
        specs: &[&PackageSpec],
        options: &AptOptions,
    ) -> Result<HashMap<String, AptPolicy>, ModuleError> {
        Ok(parse_policy(&self.run_apt_policy(specs, options)?.stdout_text()))
    }

    fn run_apt_policy(
        &mut self,
        specs: &[&PackageSpec],
        options: &AptOptions,
    ) -> Result<Output, ModuleError> {
        let mut argv = vec!["apt-cache".to_string()];
        argv.extend(self.private_apt_list_options()?);
        argv.extend(
            options
                .default_release
                .iter()
                .flat_map(|r| ["-o".to_string(), format!("APT::Default-Release={r}")]),
        );
        argv.extend(["policy".into(), "--".into()]);
        argv.extend(specs.iter().map(|spec| spec.name.clone()));
        self.host.query(&Command { environment: untranslated_locale(), ..Command::new(argv) })
    }

    /// Warns about a broken package that no task has asked for.
    pub(in crate::packages) fn warn_of_unrelated_package(
        &mut self,
        broken: &failure::FailedPackage,
    ) {
        self.host.warn(format!(
            "an unrelated package on this host is broken: {}: {}",
            broken.package, broken.reason
        ));
    }

    /// Builds the command that simulates an apt-get run.
    fn simulation_command(
        &mut self,
        options: &AptOptions,
        args: &[&str],
    ) -> Result<Command, ModuleError> {
        let mut simulation = self.apt_get_command(options, args);
        simulation.argv.splice(
            1..1,
            ["--simulate".to_string()].into_iter().chain(self.private_apt_list_options()?),
        );
        Ok(simulation)
    }

    /// Drops the installations and removals that earlier tasks of the same plan would already have
    /// performed.
    fn without_planned_steps(&mut self, steps: Vec<PackageStep>) -> Vec<PackageStep> {
        steps
            .into_iter()
            .filter(|step| !self.is_planned_at_version(&step.name, step.after.as_deref()))
            .collect()
    }

    /// Builds a non-interactive apt-get command with untranslated output.
    fn apt_get_command(&self, options: &AptOptions, args: &[&str]) -> Command {
        let mut argv: Vec<String> = ["apt-get", "-y", "-q"].map(String::from).to_vec();
        argv.extend(["-o".into(), format!("DPkg::Lock::Timeout={}", options.lock_timeout)]);
        for option in &options.dpkg_options {
            argv.extend(["-o".into(), format!("Dpkg::Options::=--{option}")]);
        }
        match options.install_recommends {
            Some(true) => argv.extend(["-o".into(), "APT::Install-Recommends=yes".into()]),
            Some(false) => argv.push("--no-install-recommends".into()),
            None => {}
        }
        argv.extend(options.default_release.iter().flat_map(|r| ["-t".to_string(), r.clone()]));
        argv.extend(options.flags.iter().cloned());
        argv.extend(args.iter().map(|w| w.to_string()));
        let mut environment = untranslated_locale();
        environment.extend(
            [("DEBIAN_FRONTEND", "noninteractive"), ("DEBIAN_PRIORITY", "critical")]
                .map(|(k, v)| (k.to_string(), v.to_string())),
        );
        Command { environment, ..Command::new(argv) }
    }
}

/// Returns the environment `LC_ALL=C.UTF-8`, which keeps the output of apt and dpkg untranslated.
pub(in crate::packages) fn untranslated_locale() -> Vec<(String, String)> {
    vec![("LC_ALL".into(), "C.UTF-8".into())]
}

/// Builds the error for a failed apt-get run, naming the packages that failed.
fn apt_error(verb: &str, output: &Output) -> ModuleError {
    let failure = Failure::new(format!(
        "apt-get {verb} failed: {}",
        failure::dpkg_failure_messages(output).join("\n")
    ));
    failure
        .with("rc", output.code)
        .with("stdout", output.stdout_text())
        .with("stderr", output.stderr_text())
        .into()
}

/// Builds the error for a package that has no matching version.
fn no_candidate_error(spec: &PackageSpec) -> Failure {
    Failure::new(format!("no available installation candidate for {}", spec.as_written()))
        .hint("`apt-cache policy` on the host lists the available versions")
}
