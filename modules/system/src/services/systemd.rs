//! The `systemd` module: starts, stops, enables and masks systemd units.

use contract::{arguments, module};
use host::Host;
use host::files::{DesiredPath, Entry, FileKind};
use host::services::systemd::{DesiredUnit, RunState, Scope, full_unit_name};
use host::services::systemd::{Readiness, Unit};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::Path;

choices! {
    pub enum State { Started = "started", Stopped = "stopped", Restarted = "restarted", Reloaded = "reloaded" }
}

choices! {
    pub enum ManagerScope { System = "system", User = "user", Global = "global" }
}

impl State {
    /// Converts the `state` argument into the desired run state of a service.
    pub(crate) fn to_run_state(self) -> RunState {
        match self {
            State::Started => RunState::Started,
            State::Stopped => RunState::Stopped,
            State::Restarted => RunState::Restarted,
            State::Reloaded => RunState::Reloaded,
        }
    }
}

impl ManagerScope {
    pub(crate) fn to_scope(self) -> Scope {
        match self {
            ManagerScope::System => Scope::System,
            ManagerScope::User => Scope::User,
            ManagerScope::Global => Scope::Global,
        }
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The unit name. `.service` is appended if the name has no unit type.
        name ["service", "unit"]: Option<String>,
        /// The desired state. `restarted` and `reloaded` take effect on every run.
        state: Option<State>,
        /// If true, start the unit at boot.
        enabled: Option<bool>,
        /// If true, overwrite conflicting symlinks when enabling the unit.
        force: Option<bool>,
        /// If true, mask the unit so that nothing can start it. If false, unmask it.
        masked: Option<bool>,
        /// If true, make systemd reload its unit files first.
        daemon_reload ["daemon-reload"]: bool = false,
        /// If true, make systemd re-execute itself first.
        daemon_reexec ["daemon-reexec"]: bool = false,
        /// The service manager to use: the system's, the current user's, or the global
        /// configuration for all users.
        scope: ManagerScope = ManagerScope::System,
        /// If true, do not wait for the operation to finish.
        no_block: bool = false,
    }
}

module! {
    name: "systemd", collection: "ansible.builtin", aliases: ["systemd_service"], effects: World,
    foresight: Declares,
    traits: [controls_systemd_units, manages_service],
    doc: "Starts, stops, restarts, reloads, enables and masks systemd units. If the file of a unit has \
          changed, systemd reads it again before the unit is started, restarted or reloaded.",
    examples: [
        r#"{"name": "cron", "state": "started", "enabled": true}"#,
        r#"{"daemon_reload": true}"#,
    ],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let wants_unit = args.state.is_some() || args.enabled.is_some() || args.masked.is_some();
    if args.name.is_none() && (wants_unit || !(args.daemon_reload || args.daemon_reexec)) {
        return Err(Failure::new("`systemd` needs the argument `name`")
            .hint("only daemon_reload and daemon_reexec work without it")
            .into());
    }
    let scope = args.scope.to_scope();
    let desired = DesiredUnit {
        run: args.state.map(State::to_run_state),
        enabled: args.enabled,
        masked: args.masked,
        force: args.force == Some(true),
        no_block: args.no_block,
    };
    if args.daemon_reload && scope != Scope::Global {
        match &args.name {
            // This may enable the unit first, which would show in the returned `status`.
            Some(name) if host.is_result_unused() => {
                host.units(scope).daemon_reload_for_unit(&full_unit_name(name), &desired)?
            }
            _ => host.units(scope).daemon_reload_if_needed()?,
        }
    }
    if args.daemon_reexec && scope != Scope::Global {
        host.units(scope).reexecute_manager()?;
    }
    let Some(name) = &args.name else {
        return Ok(Outcome::new()
            .with("name", protocol::value::Value::Null)
            .with("status", protocol::value::Map::default()));
    };
    let offline = host.units(scope).is_offline()?;
    let unit = resolve_unit_name(name, args, host)?;
    let converged = host.units(scope).converge(&unit, &desired)?;
    let was_left_running = desired.run == Some(RunState::Started) && converged.found.is_running();
    if was_left_running && !host.is_live() {
        host.units(scope).report_crash_loop(&unit, &converged.found)?;
    }
    if host.has_changes() && converged.unit.is_running() && !offline {
        if scope == Scope::System {
            host.firewall().hand_over_to_unit(&unit)?;
        }
        if desired.run.is_some() && !was_left_running && !desired.no_block {
            wait_until_ready(&unit, &converged.unit, scope, host)?;
        }
    }
    let unit_before = converged.found;
    // As in Ansible, `status` is the unit's state before the task.
    let outcome = service_outcome(name, args.state, args.enabled, host.unit_status(&unit_before));
    Ok(if offline { outcome.warn(OFFLINE_WARNING) } else { outcome })
}

/// In an apply, waits for the readiness check that a `systemd_unit` task has declared for the unit.
fn wait_until_ready(
    name: &str,
    unit: &Unit,
    scope: Scope,
    host: &mut Host,
) -> Result<(), ModuleError> {
    // The task may have used an alias.
    let name = Some(unit.property("Id")).filter(|id| !id.is_empty()).unwrap_or(name);
    let check = if host.is_live() { Readiness::of_unit(host, scope, name, unit) } else { None };
    check.map_or(Ok(()), |check| check.wait(host, scope, name))
}

const OFFLINE_WARNING: &str = "Target is a chroot or systemd is offline. This can lead to false positives or prevent the init system tools from working.";

/// Returns the full name of the unit that the task names. If a unit to be enabled is given by the
/// path of its file, also links that file into `/etc/systemd/system`.
fn resolve_unit_name(name: &str, args: &Args, host: &mut Host) -> Result<String, ModuleError> {
    let file = Path::new(name);
    let named_by_path =
        file.is_absolute() && args.enabled == Some(true) && args.scope.to_scope() == Scope::System;
    let is_file = named_by_path
        && host.files().stat_followed(file)?.is_some_and(|stat| stat.kind == FileKind::File);
    let Some(unit) = file.file_name().filter(|_| is_file) else { return Ok(full_unit_name(name)) };
    let unit_path = Path::new("/etc/systemd/system").join(unit);
    if host.files().stat_followed(&unit_path)?.is_none() {
        host.files().converge(
            &unit_path,
            &DesiredPath { entry: Some(Entry::Link(file.to_path_buf())), ..DesiredPath::default() },
        )?;
    }
    Ok(full_unit_name(&unit.to_string_lossy()))
}

/// Builds the result of the `systemd` and `service` modules.
pub(crate) fn service_outcome(
    name: &str,
    state: Option<State>,
    enabled: Option<bool>,
    status: protocol::value::Value,
) -> Outcome {
    let mut outcome = Outcome::new().with("name", name).with("status", status);
    if let Some(enabled) = enabled {
        outcome = outcome.with("enabled", enabled);
    }
    match state {
        Some(State::Stopped) => outcome.with("state", "stopped"),
        Some(_) => outcome.with("state", "started"),
        None => outcome,
    }
}
