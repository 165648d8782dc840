//! One apt-get run that installs or removes packages. It is simulated in a plan and executed in an
//! apply, and each step is recorded as a change.

use super::{AptOptions, apt_error, no_candidate_error};
use crate::command::gate::GateOutcome;
use crate::overlay::creators::HostObject;
use crate::packages::dpkg::parse_simulation;
use crate::packages::repair::policy_rc_d_wrapper_script;
use crate::packages::spec::PackageSpec;
use crate::packages::{PackageStep, Packages, failure, no_such_package};
use crate::{Command, Output};
use protocol::outcome::{Failure, ModuleError};

impl Packages<'_> {
    /// Records each installation and removal of the apt-get command `args` as a change, and runs
    /// the command unless this is a plan. `pending` are the packages not yet in the desired state,
    /// and `requested` the names as written in the task. Returns the output (in a plan the
    /// simulation's), or `None` if the plan cannot simulate it yet.
    pub(super) fn run_apt_transaction(
        &mut self,
        args: &[String],
        options: &AptOptions,
        pending: &[PackageSpec],
        requested: &[String],
        is_list_update_planned: bool,
    ) -> Result<Option<Output>, ModuleError> {
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        let (verb, simulation) = (args[0], self.simulation_command(options, &args)?);
        let mut command = self.apt_get_command(options, &args).uninterruptible();
        if let Some(code) = options.policy_rc_d {
            command.argv.splice(
                0..0,
                ["sh".into(), "-c".into(), policy_rc_d_wrapper_script(), code.to_string()],
            );
        }
        if self.can_use_apt_hook()
            && let Some(output) =
                self.apply_without_simulation(verb, (&command, &simulation), pending, requested)?
        {
            return Ok(Some(output));
        }
        let apt_output = self.simulate_install(&simulation, pending)?;
        // A pending list update or an earlier command may make the package available.
        if !apt_output.success()
            && !self.host.is_live()
            && (is_list_update_planned || self.simulation_may_differ())
            && !self.stays_missing(pending, &apt_output)
        {
            if verb == "remove" {
                return Err(crate::packages::unknown_removal());
            }
            let unknown = |spec: &PackageSpec| PackageStep {
                name: spec.name.clone(),
                unknown: true,
                ..PackageStep::default()
            };
            let steps: Vec<PackageStep> = pending.iter().map(unknown).collect();
            self.record_package_changes(&steps);
            self.record_deb_origins(&steps, options, None);
            return Ok(None);
        }
        let steps =
            self.parse_and_check_steps(verb, &require_success(&apt_output, pending)?, pending)?;
        self.record_package_changes_with_pins(&steps, requested);
        let file = args.last().copied().filter(|argument| argument.starts_with('/'));
        self.record_deb_origins(&steps, options, pending.first().map(|s| &*s.name).zip(file));
        self.record_planned_steps(&apt_output.stdout_text());
        self.predict_marks(&steps, pending)?;
        // A plan returns the simulation's output.
        Ok(self.run_recorded_steps(&command, verb, &steps, pending)?.or(Some(apt_output)))
    }

    /// Returns true if the lists that this plan has fetched lack a package, and no earlier step may add
    /// a source.
    fn stays_missing(&mut self, pending: &[PackageSpec], output: &Output) -> bool {
        matches!(self.host.fetched_package_lists, Some(Some(_)))
            && pending.iter().any(|spec| reports_missing_package(&spec.name, output))
            && !self.host.overlay().may_add_package_source()
    }

    /// Runs `command` without simulating it first, and records the steps that its hook reports.
    /// Returns `None`, with nothing changed, if the hook does not work on this host.
    fn apply_without_simulation(
        &mut self,
        verb: &str,
        (command, simulation): (&Command, &Command),
        pending: &[PackageSpec],
        requested: &[String],
    ) -> Result<Option<Output>, ModuleError> {
        // apt runs packages' configuration scripts before the hook, so steps that are missing from
        // a saved plan must be rejected earlier.
        if self.host.job_permit().is_some() || self.host.is_restricted_to_review() {
            let apt_output = self.simulate_install(simulation, pending)?;
            self.parse_and_check_steps(verb, &require_success(&apt_output, pending)?, pending)?;
        }
        let mut steps = Vec::new();
        let result = self.run_with_apt_hook(command, |packages, apt_output| {
            steps = packages.parse_and_check_steps(verb, apt_output, pending)?;
            packages.record_package_changes_with_pins(&steps, requested);
            Ok(true)
        })?;
        match result {
            Some((GateOutcome::Passed, output)) if !output.success() => {
                self.tolerate_unrelated_failure(verb, output, &steps, pending).map(Some)
            }
            // A simulation shows whether apt rejects the packages, or failed because of its lock or
            // a download.
            Some((_, output)) if !output.success() => {
                require_success(&self.predict_apt(simulation)?, pending)
                    .and(Err(apt_error(verb, &output)))
            }
            result => Ok(result.map(|(_, output)| output)),
        }
    }

    /// Returns the output of `simulation`, which ends with the packages `pending`. If possible, it
    /// is derived from a simulation that also covers later tasks.
    fn simulate_install(
        &mut self,
        simulation: &Command,
        pending: &[PackageSpec],
    ) -> Result<Output, ModuleError> {
        self.simulation_from_batch(simulation, pending)?
            .map_or_else(|| self.predict_apt(simulation), Ok)
    }

    /// Returns this task's steps from apt's output `apt_output`. Fails if one of them is missing
    /// from a saved plan.
    fn parse_and_check_steps(
        &mut self,
        verb: &str,
        apt_output: &str,
        pending: &[PackageSpec],
    ) -> Result<Vec<PackageStep>, ModuleError> {
        let mut steps = parse_simulation(apt_output);
        // A simulation has no step for a package that is unpacked and only needs configuring.
        for (name, version) in self.dpkg_database()?.unfinished.iter().filter(|_| verb != "remove")
        {
            if pending.iter().any(|spec| spec.name == *name)
                && !steps.iter().any(|step| step.name == *name)
            {
                steps.push(PackageStep {
                    name: name.clone(),
                    after: Some(version.clone()),
                    ..PackageStep::default()
                });
            }
        }
        // apt is unaware of packages that an earlier task of the plan installs from a file, or from
        // a repository that has not been added yet.
        for spec in pending.iter().filter(|_| verb == "remove") {
            if let Some(Some(version)) = self
                .planned_version(&spec.name)
                .filter(|_| !steps.iter().any(|step| step.name == spec.name))
            {
                steps.push(PackageStep {
                    name: spec.name.clone(),
                    before: Some(version).filter(|version| !version.is_empty()),
                    ..PackageStep::default()
                });
            }
        }
        let steps = self.without_planned_steps(steps);
        self.require_reviewed(&steps)?;
        Ok(steps)
    }

    /// Returns true if this plan has already updated the lists, or run something that may have.
    /// apt's simulation does not reflect that.
    fn simulation_may_differ(&mut self) -> bool {
        self.host.overlay().possible_creator_of(HostObject::Other).is_some()
            || self.has_planned_list_update()
    }

    /// Runs `command`, whose `steps` are recorded already, and returns its output; `None` in a
    /// plan.
    pub(in crate::packages) fn run_recorded_steps(
        &mut self,
        command: &Command,
        verb: &str,
        steps: &[PackageStep],
        pending: &[PackageSpec],
    ) -> Result<Option<Output>, ModuleError> {
        match self.host.run_mutating(command)? {
            Some(output) if !output.success() => {
                self.tolerate_unrelated_failure(verb, output, steps, pending).map(Some)
            }
            output => Ok(output),
        }
    }

    /// Turns a failed apt-get run into a success with warnings if the task's own packages are as
    /// wanted and only others are broken. Otherwise returns the failure.
    fn tolerate_unrelated_failure(
        &mut self,
        verb: &str,
        output: Output,
        steps: &[PackageStep],
        pending: &[PackageSpec],
    ) -> Result<Output, ModuleError> {
        let installed = self.dpkg_database()?;
        let names: Vec<&str> = pending.iter().map(|spec| spec.name_in_steps(steps)).collect();
        let requested_steps: Vec<&PackageStep> =
            steps.iter().filter(|step| names.contains(&step.name.as_str())).collect();
        let is_done =
            |step: &&PackageStep| installed.versions.get(&step.name) == step.after.as_ref();
        let broken_packages = failure::broken_packages(&output);
        if broken_packages.is_empty()
            || requested_steps.len() < pending.len()
            || !requested_steps.iter().all(is_done)
        {
            return Err(apt_error(verb, &output));
        }
        broken_packages.iter().for_each(|other| self.warn_of_unrelated_package(other));
        Ok(Output { code: 0, ..output })
    }
}

/// Returns true if apt-get failed because it has no installable package of this name.
pub(in crate::packages) fn reports_missing_package(name: &str, output: &Output) -> bool {
    let messages = [
        format!("Unable to locate package {name}"),
        format!("'{name}' has no installation candidate"),
    ];
    output.stderr_text().lines().any(|line| messages.iter().any(|end| line.ends_with(end)))
}

/// Returns true if apt-get failed because of this package: it is missing, or has unmet
/// dependencies.
pub(in crate::packages) fn reports_rejected_package(name: &str, output: &Output) -> bool {
    let unmet = format!(" {name} : ");
    reports_missing_package(name, output)
        || output
            .stdout_text()
            .lines()
            .chain(output.stderr_text().lines())
            .any(|line| line.starts_with(&unmet))
}

/// Returns the output of `apt-get --simulate`. If it failed, the error names the unknown package or
/// version, or contains apt's own message.
fn require_success(output: &Output, pending: &[PackageSpec]) -> Result<String, ModuleError> {
    if output.success() {
        return Ok(output.stdout_text());
    }
    let stderr = output.stderr_text();
    let missing = pending.iter().find(|spec| reports_missing_package(&spec.name, output));
    let missing_version =
        pending.iter().find(|spec| stderr.contains(&format!("for '{}' was not found", spec.name)));
    // Ansible detects these two errors before it runs any program, so roles recognise them by the
    // missing `rc`.
    Err(match (missing, missing_version) {
        (Some(spec), _) => no_such_package(&spec.name).into(),
        (None, Some(spec)) => no_candidate_error(spec).into(),
        (None, None) => {
            let failure = Failure::new(format!("apt-get rejected the request: {}", stderr.trim()));
            failure
                .with("rc", output.code)
                .with("stderr", stderr.as_str())
                .with("stdout", output.stdout_text())
                .into()
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apt_names_the_packages_that_it_refuses() {
        let stdout =
            "The following packages have unmet dependencies:\n chrony : Conflicts: time-daemon\n"
                .into();
        let stderr = "E: Unable to locate package shop-doc\nE: Package 'mta' has no installation candidate\n".into();
        let output = Output { code: 100, stdout, stderr, cut: false };
        let refused = ["shop-doc", "mta", "chrony", "shop", "doc", "time-daemon"]
            .map(|name| reports_rejected_package(name, &output));
        assert_eq!(refused, [true, true, true, false, false, false]);
    }
}
