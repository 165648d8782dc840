//! apt-get operations that affect all of a host's packages.

use super::{AptOptions, UpgradeMode, apt_error};
use crate::Output;
use crate::packages::Packages;
use crate::packages::dpkg::parse_simulation;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;

impl Packages<'_> {
    /// Upgrades all installed packages.
    pub fn upgrade_apt(
        &mut self,
        mode: UpgradeMode,
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        let verb = if mode == UpgradeMode::Full { "dist-upgrade" } else { "upgrade" };
        let mut args = vec![verb.to_string()];
        args.extend((mode == UpgradeMode::Safe).then(|| "--with-new-pkgs".to_string()));
        args.extend(options.autoremove.then(|| "--auto-remove".to_string()));
        self.run_system_wide(&args, options)
    }

    /// Removes packages that are no longer needed. If that `is_optional`, the apply of a reviewed plan
    /// leaves them if the plan does not list them, because a refusal would stop the host halfway.
    pub fn autoremove_apt(
        &mut self,
        options: &AptOptions,
        is_optional: bool,
    ) -> Result<Option<Output>, ModuleError> {
        let mut args = vec!["autoremove".to_string()];
        args.extend(options.purge.then(|| "--purge".to_string()));
        if is_optional && self.host.is_held_to_plan() {
            let simulation = self.simulation_command(options, &["autoremove"])?;
            let steps = parse_simulation(&self.predict_apt(&simulation)?.stdout_text());
            let names = steps.iter().map(|step| step.to_change(None).name);
            let unlisted: Vec<String> = names.filter(|name| self.host.plan_omits(name)).collect();
            if !unlisted.is_empty() {
                self.host.warn(format!(
                    "`autoremove` was skipped, because the plan does not list the removal of {}",
                    unlisted.join(", ")
                ));
                return Ok(None);
            }
        }
        self.run_system_wide(&args, options)
    }

    /// Installs the build dependencies of source packages.
    pub fn install_build_dependencies(
        &mut self,
        names: &[String],
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        let args: Vec<String> = ["build-dep".to_string(), "--".into()]
            .into_iter()
            .chain(names.iter().cloned())
            .collect();
        self.run_system_wide(&args, options)
    }

    /// Runs `apt-get install --fix-broken` to repair an interrupted installation.
    pub fn fix_broken_packages(
        &mut self,
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        self.run_system_wide(&["install".to_string(), "--fix-broken".into()], options)
    }

    /// Removes downloaded package files: all of them with `clean`, or those that are no longer
    /// available with `autoclean`.
    pub fn clean_apt(&mut self, verb: &str, options: &AptOptions) -> Result<(), ModuleError> {
        let command = self.apt_get_command(options, &[verb]);
        let error_context = format!("apt-get {verb} failed");
        if verb == "autoclean" {
            let mut simulation = self.apt_get_command(options, &[verb]);
            simulation.argv.insert(1, "--simulate".into());
            let apt_output =
                self.host.query(&simulation)?.require_success(&error_context)?.stdout_text();
            // The lines have the form `Del NAME VERSION [SIZE]`.
            for file in apt_output.lines().filter_map(|line| line.strip_prefix("Del ")) {
                let name = file.rsplit_once(" [").map_or(file, |(name, _)| name);
                self.host.record_change(Change::new(Action::Delete, Kind::PackageFile, name));
            }
        }
        self.run_mutating_checked(&command, &error_context).map(|_| ())
    }

    /// Simulates an apt-get command such as `upgrade`, records its steps as changes, and runs it if
    /// there are any. Returns the simulation's output if it is not run.
    fn run_system_wide(
        &mut self,
        args: &[String],
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        self.repair_dpkg(&options.dpkg_options, options.lock_timeout)?;
        let simulation =
            self.simulation_command(options, &args.iter().map(String::as_str).collect::<Vec<_>>())?;
        let apt_output = self.predict_apt(&simulation)?;
        if !apt_output.success() {
            return Err(apt_error(&args[0], &apt_output));
        }
        let steps = self.without_planned_steps(parse_simulation(&apt_output.stdout_text()));
        if steps.is_empty() {
            return Ok(Some(apt_output));
        }
        self.require_reviewed(&steps)?;
        self.record_package_changes(&steps);
        self.record_deb_origins(&steps, options, None);
        self.record_planned_steps(&apt_output.stdout_text());
        // Build dependencies are marked as manually installed.
        if args[0] != "build-dep" {
            self.predict_marks(&steps, &[])?;
        }
        let command =
            self.apt_get_command(options, &args.iter().map(String::as_str).collect::<Vec<_>>());
        match self.host.run_mutating(&command.uninterruptible())? {
            Some(output) if !output.success() => Err(apt_error(&args[0], &output)),
            output => Ok(output.or(Some(apt_output))),
        }
    }
}
