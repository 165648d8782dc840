//! The `sysvinit` module: manages services with the scripts in `/etc/init.d`.

use crate::services::systemd::State;
use contract::{arguments, module};
use host::Host;
use host::services::init_scripts::{DesiredService, InitSystem};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The service name.
        name ["service"]: String,
        /// The desired state. `restarted` and `reloaded` take effect on every run.
        state: Option<State>,
        /// If true, start the service at boot.
        enabled: Option<bool>,
        /// The runlevels to start the service in. Defaults to those listed in its script.
        runlevels: Option<Vec<String>>,
        /// A string that identifies the service's process, if its script does not report a status.
        pattern: Option<String>,
        /// How many seconds to pause between stop and start during a restart.
        sleep: u64 = 1,
        /// Arguments for the script.
        arguments ["args"]: Option<String>,
        /// Accepted but ignored: the script's processes are always detached from the connection.
        daemonize: bool = false => NoEffect,
    }
}

module! {
    name: "sysvinit", collection: "ansible.builtin", aliases: [], effects: World,
    traits: [manages_service],
    resources: |task| task.resources(Kind::Service, "{name}").updated(),
    doc: "Starts and stops services with the scripts in `/etc/init.d`, and manages the links that \
          start them at boot.",
    examples: [r#"{"name": "apache2", "state": "started", "enabled": true}"#],
}

/// Builds the result `status`: `changed`, `rc`, `stdout` and `stderr`, once under `enabled` and
/// once under the name of the wanted state.
fn status_result(args: &Args, host: &Host) -> Value {
    // With `true`, checks whether `enabled` changed; with `false`, whether any other field did.
    let is_changed = |enabled: bool| {
        host.changes()
            .iter()
            .flat_map(|c| &c.fields)
            .any(|field| (field.name == "enabled") == enabled)
    };
    let action_status = |changed: bool| {
        let was_applied = changed && host.is_live();
        let output_value = || if was_applied { Value::str("") } else { Value::Null };
        let code = if was_applied { Value::Int(0) } else { Value::Null };
        Value::map([
            ("changed", changed.into()),
            ("rc", code),
            ("stdout", output_value()),
            ("stderr", output_value()),
        ])
    };
    let state = args.state.map_or("null", State::word);
    let mut enabled = action_status(is_changed(true)).as_map().cloned().unwrap_or_default();
    if let Some(runlevels) = &args.runlevels {
        enabled.insert(Value::str("runlevels"), runlevels.clone().into());
    }
    Value::map([("enabled", enabled.into()), (state, action_status(is_changed(false)))])
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state.is_none() && args.enabled.is_none() {
        return Err(Failure::new("one of the following is required: state, enabled").into());
    }
    let service = DesiredService {
        init: InitSystem::Sysvinit,
        name: args.name.clone(),
        run: args.state.map(State::to_run_state),
        enabled: args.enabled,
        runlevels: args.runlevels.clone().unwrap_or_default(),
        pattern: args.pattern.clone(),
        arguments: args
            .arguments
            .iter()
            .flat_map(|a| a.split_whitespace())
            .map(str::to_string)
            .collect(),
        pause: Some(args.sleep),
    };
    host.converge_service(&service)?;
    let status = status_result(args, host);
    // Ansible documents one key but returns the other, so provide both.
    let results = Value::map([("name", Value::str(&args.name)), ("status", status.clone())]);
    let outcome = Outcome::new()
        .with("name", args.name.as_str())
        .with("results", results)
        .with("status", status);
    Ok(match args.state {
        Some(State::Stopped) => outcome.with("state", "stopped"),
        Some(_) => outcome.with("state", "started"),
        None => outcome,
    })
}
