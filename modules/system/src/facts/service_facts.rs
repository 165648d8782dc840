//! The `service_facts` module: gathers services and their states.

use contract::module;
use host::{Command, Host};
use protocol::arguments;
use protocol::arguments::{Argument, ArgumentError, Arguments};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::{Path, PathBuf};

/// This module takes no arguments.
pub struct Args;

impl Arguments for Args {
    fn declared() -> &'static [Argument] {
        &[]
    }
    fn parse(module: &str, given: &Map) -> Result<Args, ArgumentError> {
        arguments::reject_unknown(module, given, &[]).map(|()| Args)
    }
}

module! {
    name: "service_facts", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Reads,
    tells_facts: true,
    traits: [fact_variables = &["services"]],
    doc: "Gathers systemd, sysvinit and OpenRC services as the fact `services`, including whether \
          they are running and whether they start at boot.",
    examples: ["{}"],
}

fn converge(_: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.is_live() && host.overlay().installs_packages() {
        return Ok(Outcome::new().with(
            "ansible_facts",
            Value::map([("services", Value::unknown("the services of new packages"))]),
        ));
    }
    let mut services = Map::default();
    if host.has_program("service") && !host.has_program("rc-status") {
        let listed = host
            .query_cached(&Command::new(["service", "--status-all"]))
            .map(|o| o.stdout_text())
            .unwrap_or_default();
        services.extend(parse_sysv(&listed));
    }
    if host.has_program("rc-status") {
        let listed = host
            .query_cached(&Command::new(["rc-status", "-a", "-s"]))
            .map(|o| o.stdout_text())
            .unwrap_or_default();
        services.extend(parse_openrc(&listed));
    }
    if host.runs_systemd() {
        let list = |host: &mut Host, subcommand: &str| {
            let argv = [
                "systemctl",
                subcommand,
                "--no-pager",
                "--no-legend",
                "--plain",
                "--type",
                "service",
                "--all",
            ];
            host.query_cached(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new(argv)
            })
            .and_then(|output| host.require_answer(output, "systemctl cannot list the services"))
            .map(|o| o.stdout_text())
        };
        let units = list(host, "list-units")?;
        let files = list(host, "list-unit-files")?;
        let mut found = parse_systemd(&units, &files);
        fill_active_states(host, &mut found)?;
        services.extend(found);
    }
    if !host.is_live() {
        apply_planned_changes(host, &mut services)?;
    }
    Ok(Outcome::new().with("ansible_facts", Value::map([("services", Value::from(services))])))
}

/// Adds and removes the services whose unit files the plan writes or removes, and makes the state
/// of those that it changes unknown.
fn apply_planned_changes(host: &mut Host, services: &mut Map) -> Result<(), ModuleError> {
    let is_unit_file = |path: &&Path| {
        path.extension().is_some_and(|e| e == "service")
            && path.parent().is_some_and(|d| d.ends_with("systemd/system"))
    };
    let files: Vec<PathBuf> =
        host.overlay().changed_paths().filter(is_unit_file).map(Path::to_path_buf).collect();
    let mut changed: Vec<String> = host
        .planned_resources("unit")
        .into_iter()
        .map(|(name, _)| name)
        .filter(|name| !name.contains(' '))
        .collect();
    for file in files {
        let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if host.files().remains_missing(&file)? {
            services.shift_remove(name.as_str());
        } else if !services.contains_key(name.as_str()) {
            changed.push(name);
        }
    }
    for name in changed {
        let (state, status) = (
            Value::unknown(format!("the state of {name}")),
            Value::unknown(format!("the status of {name}")),
        );
        let unit = if name.contains('.') { name.clone() } else { format!("{name}.service") };
        let sysv_name = unit.trim_end_matches(".service");
        if services.contains_key(sysv_name) {
            services.insert(
                sysv_name.into(),
                Value::map([
                    ("name", sysv_name.into()),
                    ("state", state.clone()),
                    ("source", "sysv".into()),
                ]),
            );
        }
        if unit.ends_with(".service") && host.runs_systemd() {
            let fields = [
                ("name", unit.as_str().into()),
                ("state", state),
                ("status", status),
                ("source", "systemd".into()),
            ];
            services.insert(unit.as_str().into(), Value::map(fields));
        }
    }
    Ok(())
}

/// Fills in systemd's `ActiveState` for services known only by their unit file: some are aliases of
/// running services.
fn fill_active_states(host: &mut Host, services: &mut Map) -> Result<(), ModuleError> {
    let lacks_state =
        |service: &Value| service.get("state").is_some_and(|state| state.as_str() == Some(""));
    let names: Vec<String> = services
        .iter()
        .filter(|(_, service)| lacks_state(service))
        .map(|(name, _)| name.to_string())
        .collect();
    if names.is_empty() {
        return Ok(());
    }
    let argv = ["systemctl", "show", "--property=ActiveState", "--"].map(str::to_owned);
    let output = host
        .query_cached(&Command::new(argv.into_iter().chain(names.iter().cloned())))?
        .stdout_text();
    // The output has one block per name, in the same order.
    for (name, block) in names.iter().zip(output.split("\n\n").chain(std::iter::repeat(""))) {
        let state = block.trim().strip_prefix("ActiveState=").unwrap_or("unknown");
        let status = services
            .get(name.as_str())
            .and_then(|service| service.get("status"))
            .map(ToString::to_string)
            .unwrap_or_default();
        services.extend([service_entry(name, state, &status, "systemd")]);
    }
    Ok(())
}

/// Builds one entry of the `services` fact, as name and details; an empty `status` is left out.
fn service_entry(name: &str, state: &str, status: &str, source: &str) -> (Value, Value) {
    let fields = [("name", name), ("state", state), ("status", status), ("source", source)];
    let included = fields.into_iter().filter(|(k, v)| *k != "status" || !v.is_empty());
    (Value::str(name), Value::map(included.map(|(k, v)| (k, Value::str(v)))))
}

/// Parses lines such as ` [ + ]  ssh`, where `+` means running, `-` stopped and `?` unknown.
fn parse_sysv(text: &str) -> Map {
    let parse_line = |line: &str| {
        let (status_symbol, name) = line.trim().strip_prefix('[')?.split_once(']')?;
        let state = if status_symbol.trim() == "+" { "running" } else { "stopped" };
        Some(service_entry(name.trim(), state, "", "sysv"))
    };
    text.lines().filter_map(parse_line).collect()
}

/// Parses lines such as ` sshd    [  started  ]`.
fn parse_openrc(text: &str) -> Map {
    let parse_line = |line: &str| {
        let (name, state) = line.trim().split_once('[')?;
        let state = if state.trim_matches([' ', ']']).starts_with("started") {
            "running"
        } else {
            "stopped"
        };
        Some(service_entry(name.trim(), state, "", "openrc"))
    };
    text.lines().filter_map(parse_line).collect()
}

/// Parses `units` (`UNIT LOAD ACTIVE SUB DESCRIPTION`) and unit `files` (`UNIT STATE PRESET`).
fn parse_systemd(units: &str, files: &str) -> Map {
    let mut found = Map::default();
    let status = |name: &str| {
        let line = files.lines().find(|l| l.split_whitespace().next() == Some(name));
        line.and_then(|l| l.split_whitespace().nth(1))
    };
    for line in units.lines() {
        let columns: Vec<&str> =
            line.trim_start_matches(['●', '*', ' ']).split_whitespace().collect();
        let [name, load, active, sub, ..] = columns.as_slice() else { continue };
        if !name.contains('.') {
            continue;
        }
        let state = if *sub == "running" { "running" } else { "stopped" };
        // A missing, masked or failed state takes precedence over the unit file's state.
        let unit_status = match (*load, *active) {
            ("not-found" | "masked", _) => *load,
            (_, "failed") => "failed",
            _ => status(name).unwrap_or(active),
        };
        let (key, value) = service_entry(name, state, unit_status, "systemd");
        found.insert(key, value);
    }
    for line in files.lines() {
        let mut columns = line.split_whitespace();
        let (Some(name), Some(status)) = (columns.next(), columns.next()) else { continue };
        if !found.contains_key(name) {
            // Templates have no state. For other units, leave it empty so that systemd is queried
            // later.
            let state = if name.contains("@.") { "unknown" } else { "" };
            let (key, value) = service_entry(name, state, status, "systemd");
            found.insert(key, value);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_init_system_output() {
        let units = "cron.service loaded active running Regular jobs\n● bad.service loaded failed failed Bad\n  x.service not-found inactive dead x\nonce.service loaded active exited Once\n";
        let files = "cron.service enabled enabled\nbad.service disabled enabled\nlater.service static -\ngetty@.service enabled enabled\n";
        let found = Value::from(parse_systemd(units, files));
        let of = |name: &str| {
            let service = found.get(name).expect(name);
            format!("{} {}", service.get("state").unwrap(), service.get("status").unwrap())
        };
        assert_eq!(of("cron.service"), "running enabled");
        assert_eq!(of("bad.service"), "stopped failed");
        assert_eq!(of("once.service"), "stopped active");
        assert_eq!(of("x.service"), "stopped not-found");
        assert_eq!(of("later.service"), " static");
        assert_eq!(of("getty@.service"), "unknown enabled");
        let sysv = Value::from(parse_sysv(" [ + ]  ssh\n [ - ]  x11\n"));
        assert_eq!(
            sysv.get("ssh").unwrap().to_string(),
            "{'name': 'ssh', 'state': 'running', 'source': 'sysv'}"
        );
        assert_eq!(sysv.get("x11").unwrap().get("state").unwrap().to_string(), "stopped");
        let openrc = Value::from(parse_openrc("Runlevel: default\n sshd      [  started  ]\n"));
        assert_eq!(openrc.get("sshd").unwrap().get("state").unwrap().to_string(), "running");
    }
}
