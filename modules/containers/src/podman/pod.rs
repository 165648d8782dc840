//! The `podman_pod` module: manages Podman pods.

use super::options::{self, OPTIONS, OptionShape, OptionSpec};
use super::{spec, unit};
use crate::arguments;
use contract::module;
use host::{Command, Host};
use protocol::arguments::{Argument, ArgumentError, Arguments};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::{arguments as args, choices};
use serde_json::Value as Json;
use std::sync::LazyLock;

const KIND: &str = Kind::PodmanPod.name();

choices! {
    pub enum State {
        Created = "created", Killed = "killed", Restarted = "restarted", Absent = "absent", Started = "started", Stopped = "stopped",
        Paused = "paused", Unpaused = "unpaused",
    }
}

arguments! {
    /// The arguments that are not in the table of Podman options.
    pub struct Own {
        /// Name of the pod.
        name: String,
        /// Desired state of the pod and its containers.
        state: State = State::Created,
        /// Recreate the pod even if it already matches the task. This removes its containers.
        recreate: bool = false,
        /// Generate systemd units with these options of `podman generate systemd`, such as `path`,
        /// `new` and `restart_policy`.
        generate_systemd: Map {
            /// Directory to write the units to. If omitted, they are only returned.
            path: Option<String>,
            /// systemd restart policy, such as `no`, `on-failure` or `always`.
            restart_policy: Option<Value>,
            /// Seconds that systemd waits before a restart.
            restart_sec: Option<i64>,
            /// Start timeout, in seconds.
            start_timeout: Option<i64>,
            /// Stop timeout, in seconds.
            stop_timeout ["time"]: Option<i64>,
            /// Use names instead of IDs in the units.
            names: Option<bool>,
            /// Prefix for the names of container units.
            container_prefix: Option<String>,
            /// Prefix for the names of pod units.
            pod_prefix: Option<String>,
            /// Separator between the prefix and the name.
            separator: Option<String>,
            /// Omit the header with the Podman version and timestamp.
            no_header: Option<bool>,
            /// Create a new pod every time the unit starts.
            new: Option<bool>,
            /// Units to list in `After=`.
            after: Option<Vec<String>>,
            /// Units to list in `Wants=`.
            wants: Option<Vec<String>>,
            /// Units to list in `Requires=`.
            requires: Option<Vec<String>>,
        } = Map::default(),
        /// Name or path of the `podman` binary.
        executable: String = "podman".to_string(),
        /// Ignored. `engine` always reports what it did.
        debug: bool = false => NoEffect,
    }
}

/// Arguments that pods share with containers.
const SHARED_OPTIONS: &str = "blkio_weight cgroup_parent cpu_shares cpus cpuset_cpus cpuset_mems device device_read_bps device_write_bps dns \
    dns_search gidmap gpus hostname ip ip6 label label_file mac_address memory memory_swap no_hosts pid pod_id_file restart_policy \
    security_opt shm_size shm_size_systemd subgidname subuidname sysctl uidmap userns uts volume volumes_from";

const POD_OPTIONS: &[OptionSpec] = &[
    OptionSpec(
        "add_host",
        &[],
        OptionShape::Repeated,
        "add-host",
        "Entries to add to /etc/hosts, as `NAME:ADDRESS`.",
    ),
    OptionSpec(
        "blkio_weight_device",
        &[],
        OptionShape::Repeated,
        "blkio-weight-device",
        "Relative block I/O weights, as `DEVICE:WEIGHT`.",
    ),
    OptionSpec(
        "dns_opt",
        &["dns_option"],
        OptionShape::Repeated,
        "dns-option",
        "DNS resolver options.",
    ),
    OptionSpec(
        "exit_policy",
        &[],
        OptionShape::Text,
        "exit-policy",
        "What the pod does when its last container exits: `stop` or `continue`.",
    ),
    OptionSpec(
        "infra",
        &[],
        OptionShape::Flag,
        "infra",
        "Create an infra container, which holds the pod's shared namespaces.",
    ),
    OptionSpec(
        "infra_command",
        &[],
        OptionShape::Text,
        "infra-command",
        "Command to run in the infra container.",
    ),
    OptionSpec(
        "infra_conmon_pidfile",
        &[],
        OptionShape::Text,
        "infra-conmon-pidfile",
        "File for the PID of the infra container's `conmon` monitor.",
    ),
    OptionSpec(
        "infra_image",
        &[],
        OptionShape::Text,
        "infra-image",
        "Image of the infra container.",
    ),
    OptionSpec("infra_name", &[], OptionShape::Text, "infra-name", "Name of the infra container."),
    OptionSpec(
        "network",
        &[],
        OptionShape::Repeated,
        "network",
        "Networks to join, or a mode such as `host` or `none`.",
    ),
    OptionSpec(
        "network_alias",
        &["network_aliases"],
        OptionShape::Repeated,
        "network-alias",
        "Additional DNS names on the pod's networks.",
    ),
    OptionSpec(
        "publish",
        &["ports"],
        OptionShape::Repeated,
        "publish",
        "Ports to publish, as `HOST:CONTAINER`.",
    ),
    OptionSpec(
        "share",
        &[],
        OptionShape::Text,
        "share",
        "Namespaces that the pod's containers share, e.g. `ipc,net,uts`.",
    ),
    OptionSpec(
        "share_parent",
        &[],
        OptionShape::Flag,
        "share-parent",
        "Use the pod's cgroup as the parent of its containers' cgroups.",
    ),
];

/// Returns the table of pod options: their own, and those shared with containers.
fn option_specs() -> impl Iterator<Item = &'static OptionSpec> {
    let is_shared = |row: &&OptionSpec| SHARED_OPTIONS.split_whitespace().any(|name| name == row.0);
    POD_OPTIONS.iter().chain(OPTIONS.iter().filter(is_shared))
}

/// A task's arguments: the module's own, and those that map to `podman` options.
#[derive(Debug, Clone)]
pub struct Args {
    module_args: Own,
    options: Vec<String>,
}

impl Arguments for Args {
    const NO_LEADING_DASH: &'static [&'static str] = &["name"];

    fn declared() -> &'static [Argument] {
        static ALL: LazyLock<Vec<Argument>> = LazyLock::new(|| {
            Own::declared()
                .iter()
                .copied()
                .chain(option_specs().map(OptionSpec::argument))
                .collect()
        });
        &ALL
    }
    fn parse(module: &str, given: &Map) -> Result<Args, ArgumentError> {
        args::reject_unknown(module, given, Self::declared())?;
        let (module_args, options) = options::parse_arguments(module, given, option_specs())?;
        Ok(Args { module_args, options })
    }
}

module! {
    name: "podman_pod", collection: "containers.podman", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| {
        task.resources(Kind::PodmanPod, "{name}").recreated_if(task.flag("recreate"))
    },
    doc: "Manages pods with the `podman` CLI. A pod whose options differ from the task is \
          recreated, which removes its containers. A task that sets no options leaves the \
          existing ones unchanged.",
    examples: [r#"{"name": "shop", "ports": ["8080:80"], "state": "started"}"#, r#"{"name": "shop", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (module_args, name) = (&args.module_args, args.module_args.name.as_str());
    if !module_args.executable.contains('/') && !host.has_program(&module_args.executable) {
        return Err(
            host.missing_program_error(&module_args.executable, "install the package `podman`")
        );
    }
    let before = match host.planned_state(KIND, name) {
        Some(planned) => planned,
        None => read_current_state(args, host)?,
    };
    let exists = before != Value::Null;
    let mut actions = Vec::new();
    if module_args.state == State::Absent {
        if exists {
            let change = Change::new(Action::Delete, Kind::PodmanPod, name).field(
                "state",
                before.get("state").cloned().unwrap_or_default(),
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                host.run_unrecorded(&[pod_command(args, ["rm", "--force", name])])
            })?;
            actions.push(Value::from(format!("deleted {name}")));
        }
        return Ok(Outcome::new()
            .with("actions", Value::list(actions))
            .with("pod", Map::default()));
    }
    let create = pod_command(
        args,
        ["create".to_string(), format!("--name={name}")]
            .into_iter()
            .chain(args.options.iter().cloned()),
    );
    let wanted = spec::parse(&create.argv);
    // A task that stops, kills or unpauses a pod must not recreate it.
    let never_recreates =
        matches!(module_args.state, State::Stopped | State::Killed | State::Unpaused);
    let differing: Vec<(String, Value, Value)> = match before.as_map() {
        // The positional argument, which is parsed as `image`, is only another way to name a pod.
        Some(actual) if !args.options.is_empty() && !never_recreates => {
            spec::differing_keys(actual, &wanted, &["state", "image"])
        }
        _ => Vec::new(),
    };
    let must_create = !exists || module_args.recreate || !differing.is_empty();
    let mut commands = Vec::new();
    if must_create {
        commands.extend(exists.then(|| pod_command(args, ["rm", "--force", name])));
        commands.push(create);
        actions
            .push(Value::from(format!("{} {name}", if exists { "recreated" } else { "created" })));
    }
    let state = before
        .get("state")
        .map(ToString::to_string)
        .filter(|_| !must_create)
        .unwrap_or_else(|| "Created".into());
    let transition = transition_verb(module_args.state, &state);
    if let Some((verb, _)) = transition {
        commands.push(pod_command(args, [verb, name]));
        actions.push(Value::from(format!("{} {name}", module_args.state.word())));
    }
    if !commands.is_empty() {
        let after = transition.map_or(state.as_str(), |(_, after)| after);
        let mut change = Change::new(
            if exists { Action::Update } else { Action::Create },
            Kind::PodmanPod,
            name,
        );
        for (option, old, new) in differing {
            change = change.field(&option, old, new);
        }
        let previous_state = before.get("state").cloned().unwrap_or_default();
        if previous_state.as_str() != Some(after) {
            change = change.field("state", previous_state, after);
        } else if change.fields.is_empty() {
            change = change.field(
                "state",
                previous_state,
                if must_create { "recreated" } else { "restarted" },
            );
        }
        let mut planned_state =
            if must_create { wanted } else { before.as_map().cloned().unwrap_or_default() };
        planned_state.insert(Value::str("state"), Value::str(after));
        host.perform_change(change, planned_state.into(), |host| host.run_unrecorded(&commands))?;
    }
    let lines: Vec<String> = commands.iter().map(Command::command_line).collect();
    let outcome = build_outcome(args, !commands.is_empty(), host)?;
    Ok(outcome.with("actions", Value::list(actions)).with("podman_actions", lines))
}

/// Returns the `podman pod` verb that moves a pod from `current_state` to the wanted one, and the
/// state that Podman then reports; `None` if there is nothing to do.
fn transition_verb(wanted: State, current_state: &str) -> Option<(&'static str, &'static str)> {
    let is_running = matches!(current_state, "Running" | "Degraded" | "Paused");
    match wanted {
        State::Started => (current_state != "Running").then_some(("start", "Running")),
        State::Restarted => Some(("restart", "Running")),
        State::Stopped => is_running.then_some(("stop", "Exited")),
        State::Killed => is_running.then_some(("kill", "Exited")),
        State::Paused => (current_state != "Paused").then_some(("pause", "Paused")),
        State::Unpaused => (current_state == "Paused").then_some(("unpause", "Running")),
        State::Created | State::Absent => None,
    }
}

/// Builds a `podman pod …` command.
fn pod_command<S: Into<String>>(args: &Args, tail: impl IntoIterator<Item = S>) -> Command {
    Command::new(
        [args.module_args.executable.clone(), "pod".to_string()]
            .into_iter()
            .chain(tail.into_iter().map(Into::into)),
    )
}

fn inspect(args: &Args, host: &mut Host) -> Result<Option<Json>, ModuleError> {
    let output = host.query(&pod_command(args, ["inspect", &args.module_args.name]))?;
    if !output.success() {
        let is_missing = output.stderr_text().to_lowercase().contains("no such");
        return if is_missing {
            Ok(None)
        } else {
            output.require_success("Podman cannot inspect the pod").map(|_| None)
        };
    }
    let json: Json = serde_json::from_slice(&output.stdout)
        .map_err(|e| Failure::new(format!("Podman's output is not JSON: {e}")))?;
    // Podman 5 returns a list.
    Ok(Some(if json.is_array() { json[0].clone() } else { json }))
}

/// Returns the options that the pod was created with and its `state`, or null if there is no such
/// pod.
fn read_current_state(args: &Args, host: &mut Host) -> Result<Value, ModuleError> {
    let Some(pod) = inspect(args, host)? else { return Ok(Value::Null) };
    let create_argv: Vec<String> = pod["CreateCommand"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .map(str::to_string)
        .collect();
    let mut current_state = spec::parse(&create_argv);
    current_state
        .insert(Value::str("state"), Value::str(pod["State"].as_str().unwrap_or_default()));
    Ok(current_state.into())
}

/// Builds the return values, and generates the systemd units if requested. `is_changed` is true if
/// the task changed the pod.
fn build_outcome(args: &Args, is_changed: bool, host: &mut Host) -> Result<Outcome, ModuleError> {
    let module_args = &args.module_args;
    let (planned, mut outcome) =
        (!host.is_unchanged_by_plan(KIND, &module_args.name), Outcome::new());
    if !module_args.generate_systemd.is_empty() {
        let source = unit::UnitSource {
            program: &module_args.executable,
            kind: "pod",
            name: &module_args.name,
            secret: false,
            is_changed: planned || is_changed,
        };
        outcome = match source.generate(&module_args.generate_systemd, planned, host)? {
            Some(units) => outcome.with("podman_systemd", units),
            None => outcome.with_unknown("podman_systemd"),
        };
    }
    if planned {
        return Ok(outcome.with_unknown("pod"));
    }
    Ok(outcome.with(
        "pod",
        inspect(args, host)?.map_or_else(|| Map::default().into(), |json| Value::from_json(&json)),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A fake `podman` that stores a single pod's create command and state in files.
    const PODMAN: &str = r#"#!/bin/sh
here=$(dirname "$0")
verb=$2
case "$verb" in
  inspect) [ -e "$here/made" ] || { echo 'Error: no such pod shop' >&2; exit 125; }
    printf '{"State": "%s", "CreateCommand": [%s]}' "$(cat "$here/state")" "$(cat "$here/made")" ;;
  create) echo Created >"$here/state"; list='"podman"'; for word; do list="$list, \"$word\""; done; echo "$list" >"$here/made" ;;
  start) echo Running >"$here/state" ;;
  stop) echo Exited >"$here/state" ;;
  rm) rm "$here/made" "$here/state" ;;
esac
"#;

    #[test]
    fn pods_are_created_started_changed_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("podman", PODMAN);
        let mut fields = |mut args: serde_json::Value| {
            args["name"] = json!("shop");
            args["executable"] = json!("/scratch/podman");
            let (_, changes) = harness.assert_converges(&MODULE, args);
            changes
                .iter()
                .flat_map(|change| &change.fields)
                .map(|field| field.name.clone())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(fields(json!({"ports": ["80:80"], "state": "started"})), "state");
        assert_eq!(fields(json!({"ports": ["81:80"], "state": "started"})), "publish");
        assert_eq!(fields(json!({"state": "started"})), "", "a task without options leaves them");
        assert_eq!(fields(json!({"state": "stopped"})), "state");
        assert_eq!(fields(json!({"state": "absent"})), "state");
    }

    #[test]
    fn newer_options_use_podman_syntax() {
        let mut harness = ModuleHarness::new();
        harness.install_program("podman", PODMAN);
        let args = json!({"name": "shop", "gpus": "all", "ip6": "fd00::5", "shm_size_systemd": "1m", "subgidname": "groups", "subuidname": "users", "debug": true});
        let output = contract::test_support::return_value_text(
            &harness.apply(&MODULE, args).0,
            "podman_actions",
        );
        let options =
            "--gpus=all --ip6=fd00::5 --shm-size-systemd=1m --subgidname=groups --subuidname=users";
        assert_eq!(output, format!("['podman pod create --name=shop {options}']"));
    }
}
