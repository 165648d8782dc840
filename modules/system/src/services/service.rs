//! The `service` module: manages services with the host's init system.

use crate::services::systemd::{State, service_outcome};
use contract::arguments;
use contract::module::{Effects, Foresight, Module, converge_with};
use host::Host;
use host::services::init_scripts::{DesiredService, InitSystem};
use host::traits::ModuleTraits;
use protocol::arguments as args;
use protocol::arguments::{Argument, ArgumentError, Arguments};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::sync::LazyLock;

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The service name.
        name: String,
        /// The desired state. `restarted` and `reloaded` take effect on every run.
        state: Option<State>,
        /// If true, start the service at boot.
        enabled: Option<bool>,
        /// A string that identifies the service's process, if its script does not report a status.
        pattern: Option<String>,
        /// How many seconds to pause between stop and start, if the init system has no restart
        /// command.
        sleep: Option<u64>,
        /// The OpenRC runlevel.
        runlevel: String = "default".to_string(),
        /// Arguments for the service's script.
        arguments ["args"]: String = String::new(),
        /// The init system's module to use. Defaults to the init system that runs the host.
        init as "use": String = "auto".to_string(),
    }
}

/// The module's registry entry. On systemd hosts it delegates to the `systemd` module and accepts
/// that module's arguments.
pub const MODULE: Module = Module {
    name: "service",
    collection: "ansible.builtin",
    aliases: &[],
    doc: "Starts, stops, restarts, reloads and enables services with systemd, OpenRC or sysvinit. \
          On systemd hosts, arguments of the `systemd` module are passed through.",
    examples: &[r#"{"name": "cron", "state": "started", "enabled": true}"#],
    effects: Effects::World,
    foresight: Foresight::Declares,
    tells_facts: false,
    arguments: declared_arguments,
    check,
    converge,
};

/// What the core needs to know about the module.
pub const MODULE_TRAITS: ModuleTraits =
    host::module_traits![controls_systemd_units, manages_service, original_is_action];

/// Returns this module's arguments, followed by those that only `systemd` has.
fn declared_arguments() -> &'static [Argument] {
    static ALL: LazyLock<Vec<Argument>> = LazyLock::new(|| {
        let service_arguments = Args::declared();
        let systemd_arguments =
            crate::services::systemd::Args::declared().iter().filter(|argument| {
                !service_arguments.iter().any(|existing| existing.name == argument.name)
            });
        service_arguments.iter().chain(systemd_arguments).copied().collect()
    });
    &ALL
}

/// Validates the arguments without a host; `name` is required unless the task has `daemon_reload`
/// or `daemon_reexec`.
fn check(arguments: &Map) -> Result<(), ArgumentError> {
    let declared = declared_arguments();
    args::reject_unknown("service", arguments, declared)?;
    args::check_choices("service", arguments, declared)?;
    // The `systemd` module, which handles these arguments, needs no unit name for them.
    let nameless_options = ["daemon_reload", "daemon-reload", "daemon_reexec", "daemon-reexec"];
    if arguments.keys().any(|key| key.as_str().is_some_and(|key| nameless_options.contains(&key))) {
        return Ok(());
    }
    args::require_mandatory("service", arguments, declared)
}

fn converge(arguments: &Map, host: &mut Host) -> Result<Outcome, ModuleError> {
    let requested_init = arguments
        .get("use")
        .filter(|v| !matches!(v, Value::Null))
        .map_or_else(|| "auto".to_string(), Value::to_string);
    let init = match requested_init.rsplit('.').next().unwrap_or_default() {
        // `use: service` also detects the init system.
        "auto" | "service" if host.runs_systemd() => None,
        "systemd" | "systemd_service" => None,
        "openrc" => Some(InitSystem::Openrc),
        "sysvinit" => Some(InitSystem::Sysvinit),
        "auto" | "service" => Some(InitSystem::detect()),
        _ => {
            return Err(ModuleError::failed(format!(
                "Could not find a matching action for the \"{requested_init}\" service manager."
            )));
        }
    };
    match init {
        None => {
            let unsupported = ["pattern", "runlevel", "sleep", "arguments", "args", "use"];
            let systemd_args = arguments
                .iter()
                .filter(|(k, _)| k.as_str().is_none_or(|k| !unsupported.contains(&k)));
            let systemd_args: Map = systemd_args.map(|(k, v)| (k.clone(), v.clone())).collect();
            converge_with("systemd", &systemd_args, host, crate::services::systemd::converge)
        }
        Some(InitSystem::Openrc) => {
            converge_with("service", arguments, host, |args: &Args, host| {
                converge_with_scripts(InitSystem::Openrc, args, host)
            })
        }
        Some(InitSystem::Sysvinit) => {
            converge_with("service", arguments, host, |args: &Args, host| {
                converge_with_scripts(InitSystem::Sysvinit, args, host)
            })
        }
    }
}

/// Brings the service into the wanted state through OpenRC or sysvinit scripts.
fn converge_with_scripts(
    init: InitSystem,
    args: &Args,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let service = DesiredService {
        init,
        name: args.name.clone(),
        run: args.state.map(State::to_run_state),
        enabled: args.enabled,
        // sysvinit takes the runlevels from the script.
        runlevels: (init == InitSystem::Openrc)
            .then(|| args.runlevel.clone())
            .into_iter()
            .collect(),
        pattern: args.pattern.clone(),
        arguments: args.arguments.split_whitespace().map(str::to_string).collect(),
        pause: args.sleep,
    };
    host.converge_service(&service)?;
    Ok(service_outcome(&args.name, args.state, args.enabled, Map::default().into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn unknown_init_systems_are_named() {
        let message = ModuleHarness::new()
            .expect_failure(&MODULE, json!({"name": "x", "use": "lola", "state": "started"}));
        assert_eq!(message, "Could not find a matching action for the \"lola\" service manager.");
    }

    #[test]
    fn daemon_reload_needs_no_name() {
        let reload = Value::from_json(&json!({"daemon_reload": true}));
        assert_eq!((MODULE.check)(reload.as_map().unwrap()), Ok(()));
        assert!((MODULE.check)(&Map::default()).is_err());
        let mistyped = Value::from_json(&json!({"name": "cron", "state": "runing"}));
        assert!((MODULE.check)(mistyped.as_map().unwrap()).is_err());
        assert!(
            ModuleHarness::new()
                .run(true, &MODULE, json!({"daemon_reload": true, "use": "sysvinit"}))
                .result
                .is_err()
        );
    }

    #[test]
    fn missing_scripts_are_reported() {
        let message = ModuleHarness::new().expect_failure(
            &MODULE,
            json!({"name": "engine-nothing", "use": "sysvinit", "state": "started"}),
        );
        assert!(
            message.starts_with("Could not find the requested service engine-nothing"),
            "{message}"
        );
    }
}
