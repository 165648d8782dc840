//! Settings that are read and changed through external programs, such as dpkg selections, iptables
//! rules and kernel modules.

use crate::overlay::creators::HostObject;
use crate::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Identifies a setting, as shown in changes.
#[derive(Debug, Clone, Copy)]
pub struct Setting<'a> {
    /// The resource kind, such as `selection`.
    pub kind: &'a str,
    /// The resource name, such as a package name.
    pub name: &'a str,
    /// The field that changes, such as `state`.
    pub field: &'a str,
}

/// The result of converging a setting.
#[derive(Debug, Default)]
pub struct ConvergedSetting {
    /// The previous value.
    pub before: Value,
    /// True if it differed from the desired value.
    pub differed: bool,
    /// The output of the commands that changed it; empty in a plan.
    pub outputs: Vec<Output>,
}

/// Changes a setting, given its current value. Returns the output of the programs that it ran.
type ChangeSetting<'a> =
    Box<dyn FnOnce(&mut Host, &Value) -> Result<Vec<Output>, ModuleError> + 'a>;

impl Host {
    /// Returns a setting's value: the one that this plan has set, else what `observe` reads. It is
    /// unknown if reading it depends on something that the plan only assumes.
    pub fn read_setting(
        &mut self,
        setting: Setting<'_>,
        observe: impl FnOnce(&mut Host) -> Result<Value, ModuleError>,
    ) -> Result<Value, ModuleError> {
        if let Some(value) =
            self.planned_state(setting.kind, &format!("{} {}", setting.name, setting.field))
        {
            return Ok(value);
        }
        self.read_simulated_setting(setting, observe)
    }

    /// Like `read_setting`, but ignores the value that this plan has set. See
    /// [`Host::converge_simulated_setting`].
    pub fn read_simulated_setting(
        &mut self,
        setting: Setting<'_>,
        observe: impl FnOnce(&mut Host) -> Result<Value, ModuleError>,
    ) -> Result<Value, ModuleError> {
        let assumption_count = self.assumption_count();
        match observe(self) {
            // An earlier task may yet install the program that reports the setting, and set a value
            // too.
            Err(ModuleError::Unknown(why)) if assumption_count.is_some() => Ok(Value::unknown(why)),
            Ok(_) if self.assumption_count() != assumption_count => {
                Ok(Value::unknown(format!("the {} {}", setting.kind, setting.name)))
            }
            observed => observed,
        }
    }

    /// Converges a setting to `wanted`, where null means absent: reads it, records the difference,
    /// runs the commands, and reads it again.
    ///
    /// # Errors
    /// A command fails, or the setting still differs afterwards ("did not converge").
    pub fn converge_setting(
        &mut self,
        setting: Setting<'_>,
        wanted: &Value,
        observe: impl Fn(&mut Host) -> Result<Value, ModuleError>,
        commands: impl FnOnce(&Value) -> Vec<Command>,
    ) -> Result<ConvergedSetting, ModuleError> {
        let Setting { kind, name, field } = setting;
        self.converge_setting_with(setting, wanted, observe, |host, before| {
            let mut outputs = Vec::new();
            for command in commands(before) {
                let error_context = format!(
                    "cannot set the {field} of the {kind} {name}: `{}`",
                    command.argv.first().map_or("", String::as_str)
                );
                outputs.extend(
                    host.run_mutating(&command.uninterruptible())?
                        .map(|o| o.require_success(&error_context))
                        .transpose()?,
                );
            }
            Ok(outputs)
        })
    }

    /// Like `converge_setting`, for a setting that changes to other resources may affect. In a plan,
    /// `observe` must read a simulation of all those changes, which the caller keeps up to date.
    pub fn converge_simulated_setting(
        &mut self,
        setting: Setting<'_>,
        wanted: &Value,
        observe: impl Fn(&mut Host) -> Result<Value, ModuleError>,
        commands: impl FnOnce(&Value) -> Vec<Command>,
    ) -> Result<ConvergedSetting, ModuleError> {
        let Setting { kind, name, field } = setting;
        let key = (kind.to_owned(), format!("{name} {field}"));
        // The value that an earlier task has set may be out of date.
        let earlier = self.overlay.states.remove(&key);
        let result = self.converge_setting(setting, wanted, observe, commands);
        if let Some(earlier) = earlier {
            let value = if result.is_ok() { wanted.clone() } else { earlier };
            self.overlay.states.insert(key, value);
        }
        result
    }

    /// Like `converge_setting`, but makes the change with the closure `work`, which receives the
    /// previous value and is not called in a plan.
    pub fn converge_setting_with(
        &mut self,
        setting: Setting<'_>,
        wanted: &Value,
        observe: impl Fn(&mut Host) -> Result<Value, ModuleError>,
        work: impl FnOnce(&mut Host, &Value) -> Result<Vec<Output>, ModuleError>,
    ) -> Result<ConvergedSetting, ModuleError> {
        self.converge_setting_dyn(setting, wanted, &observe, Box::new(work))
    }

    /// Implements `converge_setting_with`. Takes trait objects, so that the body is not compiled
    /// again for each module.
    fn converge_setting_dyn(
        &mut self,
        setting: Setting<'_>,
        wanted: &Value,
        observe: &dyn Fn(&mut Host) -> Result<Value, ModuleError>,
        work: ChangeSetting<'_>,
    ) -> Result<ConvergedSetting, ModuleError> {
        let Setting { kind, name, field } = setting;
        self.declare_resource(kind, name, matches!(wanted, Value::Null));
        let before = self.read_setting(setting, observe)?;
        if before == *wanted {
            return Ok(ConvergedSetting { before, ..ConvergedSetting::default() });
        }
        let action = match (&before, wanted) {
            (Value::Null, _) => Action::Create,
            (_, Value::Null) => Action::Delete,
            (Value::Unknown(_), _) => Action::Create,
            _ => Action::Update,
        };
        let prerequisite =
            before.first_unknown().is_some().then(|| self.pending_prerequisite()).flatten();
        self.record_change(Change {
            brought_by: prerequisite,
            ..Change::new(action, kind, name).field(field, before.clone(), wanted.clone())
        });
        if !self.is_live() {
            self.overlay().set_state(kind, &format!("{name} {field}"), wanted.clone());
            return Ok(ConvergedSetting { before, differed: true, outputs: Vec::new() });
        }
        self.require_approval()?;
        let outputs = work(self, &before)?;
        let after = observe(self)?;
        if after != *wanted {
            let message = format!(
                "the {kind} {name} did not converge: its {field} is {after}, not {wanted}, though no program reported an error"
            );
            return Err(Failure::new(message).into());
        }
        Ok(ConvergedSetting { before, differed: true, outputs })
    }

    /// Records the changes of several resources and runs the one command that makes them all;
    /// returns `None` in a plan. Each of `changes` is a name with its value before and after.
    ///
    /// # Errors
    /// The command fails.
    pub fn converge_batch(
        &mut self,
        kind_and_field: (&str, &str),
        changes: &[(String, Value, Value)],
        command: &Command,
        error_context: &str,
    ) -> Result<Option<Output>, ModuleError> {
        self.record_batch(kind_and_field, changes);
        self.run_mutating(&command.clone().uninterruptible())?
            .map(|output| output.require_success(error_context))
            .transpose()
    }

    /// Records changes to several resources of one kind. Each of `changes` is a name with the
    /// field's value before and after.
    pub fn record_batch(
        &mut self,
        (kind, field): (&str, &str),
        changes: &[(String, Value, Value)],
    ) {
        for (name, before, after) in changes {
            let action = match (before, after) {
                (Value::Null, _) => Action::Create,
                (_, Value::Null) => Action::Delete,
                _ => Action::Update,
            };
            self.record_change(Change::new(action, kind, name.as_str()).field(
                field,
                before.clone(),
                after.clone(),
            ));
            if !self.is_live() {
                self.overlay().set_state(kind, &format!("{name} {field}"), after.clone());
            }
        }
    }

    /// Fails if the command's program is not installed, but only within `with_assumption`, where a
    /// plan assumes the effects of earlier tasks. The error is `Unknown` if an earlier task may
    /// install the program.
    pub fn require_program(&mut self, command: &Command) -> Result<(), ModuleError> {
        let program = command.argv.first().map_or("", String::as_str);
        if !self.allows_assumptions() || program.contains('/') || self.is_program_installed(program)
        {
            return Ok(());
        }
        Err(self.missing_program_error(program, "is its package installed?"))
    }

    /// Returns the error for a missing program: `Unknown` in a plan where an earlier task may
    /// install it, otherwise a failure with `hint`.
    pub fn missing_program_error(&mut self, program: &str, hint: &str) -> ModuleError {
        match self.pending_creator(HostObject::Program(program)) {
            Some(why) => ModuleError::Unknown(format!("the program {program} ({why})")),
            None => Failure::new(format!("Failed to find required executable \"{program}\""))
                .hint(hint)
                .into(),
        }
    }

    /// Returns true if the host has a program. Within `with_assumption`, a program that an earlier
    /// task of the plan may install also counts.
    pub fn has_program(&self, program: &str) -> bool {
        self.is_program_installed(program)
            || self.allows_assumptions()
                && self.overlay.possible_creator_of(HostObject::Program(program)).is_some()
    }

    fn is_program_installed(&self, program: &str) -> bool {
        let path = self.env_var("PATH").unwrap_or_default();
        let standard_directories =
            ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
        let is_program = |path: PathBuf| {
            path.metadata()
                .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
        };
        path.split(':')
            .chain(standard_directories)
            .any(|directory| is_program(Path::new(directory).join(program)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ModuleRun;
    use crate::test_support::TestHost;

    #[test]
    fn plans_remember_settings_and_failures_to_converge_are_reported() {
        let mut harness = TestHost::new();
        let setting = Setting { kind: "thing", name: "x", field: "state" };
        let observe = |_: &mut Host| Ok(Value::str("off"));
        let none = |_: &Value| Vec::new();
        harness.host.begin_module_run(ModuleRun::default());
        assert!(
            harness
                .host
                .converge_setting(setting, &Value::str("on"), observe, none)
                .expect("planned")
                .differed
        );
        assert!(
            !harness
                .host
                .converge_setting(setting, &Value::str("on"), observe, none)
                .expect("planned")
                .differed
        );
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        let Err(ModuleError::Failed(failure)) =
            harness.host.converge_setting(setting, &Value::str("on"), observe, none)
        else {
            panic!("converged")
        };
        assert!(failure.message.contains("did not converge"), "{}", failure.message);
    }
}
