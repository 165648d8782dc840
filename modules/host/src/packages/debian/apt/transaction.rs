//! One apt-get run that installs or removes packages. It is simulated in a plan and executed in an
//! apply, and each step is recorded as a change.

use super::{AptOptions, apt_failed, no_candidate};
use crate::command::gate::GateOutcome;
use crate::overlay::makers::HostObject;
use crate::packages::dpkg::parse_simulation;
use crate::packages::repair::script_with_policy;
use crate::packages::spec::Spec;
use crate::packages::{Packages, Step, failure, no_such_package};
use crate::{Command, Output};
use protocol::outcome::{Failure, ModuleError};

impl Packages<'_> {
    /// Records the steps of the apt-get command `args` as changes, and runs it unless this is a
    /// plan. `requested` are the names as the task gives them. Returns the output (in a plan the
    /// simulation's), or `None` if the plan cannot simulate it yet.
    pub(super) fn transaction(
        &mut self,
        args: &[String],
        options: &AptOptions,
        pending: &[Spec],
        requested: &[String],
        is_list_update_planned: bool,
    ) -> Result<Option<Output>, ModuleError> {
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        let (verb, simulation) = (args[0], self.simulation(options, &args)?);
        let mut command = self.apt_get(options, &args).whole();
        if let Some(code) = options.policy_rc_d {
            command
                .argv
                .splice(0..0, ["sh".into(), "-c".into(), script_with_policy(), code.to_string()]);
        }
        if self.may_hook()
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
        {
            let unknown =
                |spec: &Spec| Step { name: spec.name.clone(), unknown: true, ..Step::default() };
            self.record(&pending.iter().map(unknown).collect::<Vec<_>>());
            return Ok(None);
        }
        let steps = self.reviewed_steps(verb, &require_success(&apt_output, pending)?, pending)?;
        self.record_with_requested(&steps, requested);
        self.record_planned_steps(&apt_output.text());
        self.predict_marks(&steps, pending)?;
        // A plan returns the simulation's output.
        Ok(self.run_recorded(&command, verb, &steps, pending)?.or(Some(apt_output)))
    }

    /// Runs `command` without simulating it first, and records the steps that its hook reports.
    /// Returns `None`, with nothing changed, if the hook does not work on this host.
    fn apply_without_simulation(
        &mut self,
        verb: &str,
        (command, simulation): (&Command, &Command),
        pending: &[Spec],
        requested: &[String],
    ) -> Result<Option<Output>, ModuleError> {
        // apt runs packages' configuration scripts before the hook, so steps that are missing from
        // a saved plan must be rejected earlier.
        if self.host.reviewed.is_some() || self.host.is_restricted() {
            let apt_output = self.simulate_install(simulation, pending)?;
            self.reviewed_steps(verb, &require_success(&apt_output, pending)?, pending)?;
        }
        let mut steps = Vec::new();
        let ran = self.run_hooked(command, |packages, apt_output| {
            steps = packages.reviewed_steps(verb, apt_output, pending)?;
            packages.record_with_requested(&steps, requested);
            Ok(true)
        })?;
        match ran {
            Some((GateOutcome::Passed, output)) if !output.success() => {
                self.tolerate_unrelated_failure(verb, output, &steps, pending).map(Some)
            }
            // A simulation shows whether apt rejects the packages, or failed because of its lock or
            // a download.
            Some((_, output)) if !output.success() => {
                require_success(&self.predict_apt(simulation)?, pending)
                    .and(Err(apt_failed(verb, &output)))
            }
            ran => Ok(ran.map(|(_, output)| output)),
        }
    }

    /// Returns the output of `simulation`, which ends with the packages `pending`. If possible, it
    /// is derived from a simulation that also covers later tasks.
    fn simulate_install(
        &mut self,
        simulation: &Command,
        pending: &[Spec],
    ) -> Result<Output, ModuleError> {
        self.simulation_from_batch(simulation, pending)?
            .map_or_else(|| self.predict_apt(simulation), Ok)
    }

    /// Returns this task's steps from apt's output `apt_output`. Fails if one of them is missing
    /// from a saved plan.
    fn reviewed_steps(
        &mut self,
        verb: &str,
        apt_output: &str,
        pending: &[Spec],
    ) -> Result<Vec<Step>, ModuleError> {
        let mut steps = parse_simulation(apt_output);
        // A simulation has no step for a package that is unpacked and only needs configuring.
        for (name, version) in self.dpkg()?.unfinished.iter().filter(|_| verb != "remove") {
            if pending.iter().any(|spec| spec.name == *name)
                && !steps.iter().any(|step| step.name == *name)
            {
                steps.push(Step {
                    name: name.clone(),
                    after: Some(version.clone()),
                    ..Step::default()
                });
            }
        }
        // apt is unaware of packages that an earlier task of the plan installs from a file, or from
        // a repository that has not been added yet.
        for spec in pending.iter().filter(|_| verb == "remove") {
            if let Some(Some(version)) = self
                .planned(&spec.name)
                .filter(|_| !steps.iter().any(|step| step.name == spec.name))
            {
                steps.push(Step {
                    name: spec.name.clone(),
                    before: Some(version).filter(|version| !version.is_empty()),
                    ..Step::default()
                });
            }
        }
        let steps = self.not_planned_yet(steps);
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
    pub(in crate::packages) fn run_recorded(
        &mut self,
        command: &Command,
        verb: &str,
        steps: &[Step],
        pending: &[Spec],
    ) -> Result<Option<Output>, ModuleError> {
        match self.host.perform(command)? {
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
        steps: &[Step],
        pending: &[Spec],
    ) -> Result<Output, ModuleError> {
        let installed = self.dpkg()?;
        let names: Vec<&str> = pending.iter().map(|spec| spec.name_in_steps(steps)).collect();
        let requested_steps: Vec<&Step> =
            steps.iter().filter(|step| names.contains(&step.name.as_str())).collect();
        let is_done = |step: &&Step| installed.versions.get(&step.name) == step.after.as_ref();
        let broken_packages = failure::broken_packages(&output);
        if broken_packages.is_empty()
            || requested_steps.len() < pending.len()
            || !requested_steps.iter().all(is_done)
        {
            return Err(apt_failed(verb, &output));
        }
        broken_packages.iter().for_each(|other| self.warn_of_unrelated_package(other));
        Ok(Output { code: 0, ..output })
    }
}

/// Returns true if apt-get failed because it has no installable package of this name.
pub(in crate::packages) fn is_missing(name: &str, output: &Output) -> bool {
    let messages = [
        format!("Unable to locate package {name}"),
        format!("'{name}' has no installation candidate"),
    ];
    output.errors().lines().any(|line| messages.iter().any(|end| line.ends_with(end)))
}

/// Returns true if apt-get failed because of this package: it is missing, or has unmet
/// dependencies.
pub(in crate::packages) fn is_refused(name: &str, output: &Output) -> bool {
    let unmet = format!(" {name} : ");
    is_missing(name, output)
        || output.text().lines().chain(output.errors().lines()).any(|line| line.starts_with(&unmet))
}

/// Returns the output of `apt-get --simulate`. If it failed, the error names the unknown package or
/// version, or contains apt's own message.
fn require_success(output: &Output, pending: &[Spec]) -> Result<String, ModuleError> {
    if output.success() {
        return Ok(output.text());
    }
    let stderr = output.errors();
    let missing = pending.iter().find(|spec| is_missing(&spec.name, output));
    let missing_version =
        pending.iter().find(|spec| stderr.contains(&format!("for '{}' was not found", spec.name)));
    // Ansible detects these two errors before it runs any program, so roles recognise them by the
    // missing `rc`.
    Err(match (missing, missing_version) {
        (Some(spec), _) => no_such_package(&spec.name).into(),
        (None, Some(spec)) => no_candidate(spec).into(),
        (None, None) => {
            let failure = Failure::new(format!("apt-get rejected the request: {}", stderr.trim()));
            failure
                .with("rc", output.code)
                .with("stderr", stderr.as_str())
                .with("stdout", output.text())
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
            .map(|name| is_refused(name, &output));
        assert_eq!(refused, [true, true, true, false, false, false]);
    }
}
