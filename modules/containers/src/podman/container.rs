//! The `podman_container` module: manages Podman containers.

use super::options::{self, OPTIONS, OptionSpec, to_podman_string};
use super::replace::{Replacement, old_container_name};
use super::{quadlet, spec, unit};
use crate::arguments;
use contract::module;
use host::files::Mode;
use host::processes::command::split_words;
use host::{Command, Host};
use protocol::arguments::{Argument, ArgumentError, Arguments};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::withheld::withhold_old_value;
use protocol::{arguments as args, choices};
use serde_json::Value as Json;
use std::path::PathBuf;
use std::sync::LazyLock;

const KIND: &str = Kind::PodmanContainer.name();

choices! {
    pub enum State {
        Started = "started", Present = "present", Created = "created", Stopped = "stopped", Absent = "absent", Quadlet = "quadlet",
    }
}

arguments! {
    /// The arguments that are not in the table of Podman options.
    pub struct Own {
        /// Name of the container.
        name: String,
        /// Image of the container.
        image: Option<String>,
        /// Command to run instead of the image's default, as a string or a list.
        command: Option<Value>,
        /// Desired state of the container. `quadlet` only writes a Quadlet file, from which systemd
        /// creates and starts the container.
        state: State = State::Started,
        /// Environment variables.
        env: Map = Map::default(),
        /// Recreate the container even if it already matches the task.
        recreate: bool = false,
        /// Restart the container if it is already running.
        force_restart ["restart"]: bool = false,
        /// Treat an identical image from another registry as a different image.
        image_strict: bool = false,
        /// Remove the container even if it is running.
        force_delete: bool = true,
        /// Also remove containers that depend on this one.
        delete_depend: bool = false,
        /// Also remove the container's anonymous volumes. Their data is lost.
        delete_volumes: bool = false,
        /// Seconds to wait for the container to stop when removing it.
        delete_time: Option<String>,
        /// Seconds to wait for the container to stop.
        stop_time: Option<String>,
        /// Seconds to wait for the container to stop when restarting it.
        restart_time: Option<String>,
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
            /// Create a new container every time the unit starts.
            new: Option<bool>,
            /// Units to list in `After=`.
            after: Option<Vec<String>>,
            /// Units to list in `Wants=`.
            wants: Option<Vec<String>>,
            /// Units to list in `Requires=`.
            requires: Option<Vec<String>>,
        } = Map::default(),
        /// Directory for the Quadlet file. Defaults to `/etc/containers/systemd` for root and
        /// `~/.config/containers/systemd` for other users.
        quadlet_dir: Option<PathBuf>,
        /// Name of the Quadlet file, without `.container`. Defaults to the container's name.
        quadlet_filename: Option<String>,
        /// Mode of the Quadlet file. A new file defaults to 0640.
        quadlet_file_mode: Option<Mode>,
        /// Additional lines for the Quadlet file.
        quadlet_options: Vec<String> = Vec::new(),
        /// Global options for `podman`, such as `--log-level=debug`.
        cmd_args: Vec<String> = Vec::new(),
        /// Log level of `podman`.
        log_level: Option<String>,
        /// Name or path of the `podman` binary.
        executable: String = "podman".to_string(),
        /// Ignored. The module never attaches to the container.
        detach: bool = true => Ignored,
        /// Ignored. The module never attaches to the container.
        detach_keys: Option<String> => NoEffect,
        /// Ignored. `engine` always reports what it did.
        debug: bool = false => NoEffect,
    }
}

/// A task's arguments: the module's own, and those that map to `podman` options.
#[derive(Debug, Clone)]
pub struct Args {
    pub(super) module_args: Own,
    options: Vec<String>,
}

impl Arguments for Args {
    const NO_LEADING_DASH: &'static [&'static str] = &["name", "image", "pod"];

    fn declared() -> &'static [Argument] {
        static ALL: LazyLock<Vec<Argument>> = LazyLock::new(|| {
            Own::declared()
                .iter()
                .copied()
                .chain(OPTIONS.iter().map(OptionSpec::argument))
                .collect()
        });
        &ALL
    }
    fn parse(module: &str, given: &Map) -> Result<Args, ArgumentError> {
        args::reject_unknown(module, given, Self::declared())?;
        let (module_args, options) = options::parse_arguments(module, given, OPTIONS)?;
        Ok(Args { module_args, options })
    }
}

module! {
    name: "podman_container", collection: "containers.podman", aliases: [], effects: World,
    traits: [checked_without = &["env"], controls_workloads],
    resources: |task| {
        task.resources(Kind::PodmanContainer, "{name}").recreated_if(task.flag("recreate"))
    },
    doc: "Manages containers with the `podman` CLI. A container is recreated if its options, \
          environment or image differ from the task.",
    examples: [
        r#"{"name": "web", "image": "docker.io/library/nginx:1.27", "ports": ["8080:80"], "restart_policy": "always"}"#,
        r#"{"name": "web", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let module_args = &args.module_args;
    if module_args.state == State::Quadlet {
        return write_quadlet(args, host);
    }
    if !module_args.executable.contains('/') && !host.has_program(&module_args.executable) {
        return Err(
            host.missing_program_error(&module_args.executable, "install the package `podman`")
        );
    }
    let before = match host.planned_state(KIND, &module_args.name) {
        Some(planned) => planned,
        None => current_state(args, host)?,
    };
    if module_args.state == State::Absent {
        return ensure_absent(args, host, &before);
    }
    let mut actions = Vec::new();
    let is_running = before.get("running").is_some_and(Value::truthy);
    let should_run = match module_args.state {
        State::Started => true,
        State::Stopped | State::Absent | State::Quadlet => false,
        State::Present | State::Created => is_running,
    };
    let wanted = desired_state(args, should_run);
    let differences = differing_settings(args, &before, &wanted);
    let must_create =
        matches!(before, Value::Null) || module_args.recreate || !differences.is_empty();
    let mut commands = Vec::new();
    let mut replacement = None;
    if must_create {
        let Some(image) = &module_args.image else {
            let verb = if should_run { "start" } else { "create" };
            return Err(ModuleError::failed(format!(
                "Cannot {verb} container when image is not specified!"
            )));
        };
        if matches!(before, Value::Null) {
            commands.push(create_command(args, image, &[]));
        } else {
            let current_name =
                before.get("name").map_or_else(|| module_args.name.clone(), ToString::to_string);
            let volumes = anonymous_volumes(args, &current_name, host)?;
            replacement = Some((current_name, volumes));
        }
        let action_name = match (&before, should_run) {
            (Value::Null, true) => "started",
            (Value::Null, false) => "created",
            _ => "recreated",
        };
        actions.push(format!("{action_name} {}", module_args.name));
    }
    let replacement = replacement.as_ref().zip(module_args.image.as_deref()).map(
        |((current_name, volumes), image)| Replacement {
            args,
            image,
            current_name,
            was_running: is_running,
            should_run,
            volumes: volumes.clone(),
        },
    );
    if replacement.is_some() {
        // The replacement starts and stops the containers itself.
    } else if should_run && (must_create || !is_running) {
        commands.push(container_command(args, ["start", &module_args.name]));
        actions.extend((!must_create).then(|| format!("started {}", module_args.name)));
    } else if should_run && module_args.force_restart {
        let time = module_args.restart_time.iter().map(|time| format!("--time={time}"));
        commands.push(container_command(
            args,
            ["restart".to_string()].into_iter().chain(time).chain([module_args.name.clone()]),
        ));
        actions.push(format!("restarted {}", module_args.name));
    } else if !should_run && is_running && !must_create {
        let time = module_args.stop_time.iter().map(|time| format!("--time={time}"));
        commands.push(container_command(
            args,
            ["stop".to_string()].into_iter().chain(time).chain([module_args.name.clone()]),
        ));
        actions.push(format!("stopped {}", module_args.name));
    }
    if !commands.is_empty() || replacement.is_some() {
        let action = if matches!(before, Value::Null) { Action::Create } else { Action::Update };
        let mut change = Change::new(action, Kind::PodmanContainer, module_args.name.as_str());
        for (name, old, new) in differences {
            change = change.field(&name, old, new);
        }
        withhold_old_value(&mut change, "env");
        let state_name = |is_running: bool| if is_running { "running" } else { "stopped" };
        if is_running != should_run {
            change = change.field(
                "state",
                if matches!(before, Value::Null) {
                    Value::Null
                } else {
                    Value::str(state_name(is_running))
                },
                state_name(should_run),
            );
        } else if change.fields.is_empty() {
            change = change.field(
                "state",
                state_name(is_running),
                if must_create { "recreated" } else { "restarted" },
            );
        }
        host.perform_change(change, wanted, |host| match &replacement {
            Some(replacement) => replacement.execute(host),
            None => host.run_unrecorded(&commands),
        })?;
    }
    let lines = replacement.map_or_else(
        || commands.iter().map(Command::command_line).collect(),
        |replacement| replacement.command_lines(),
    );
    build_outcome(args, host, actions).map(|outcome| outcome.with("podman_actions", lines))
}

/// Writes a Quadlet file, from which systemd creates the container.
fn write_quadlet(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let module_args = &args.module_args;
    let Some(image) = &module_args.image else {
        return Err(ModuleError::failed("Cannot create a quadlet when image is not specified!"));
    };
    let mut options =
        vec![("name".to_string(), module_args.name.clone()), ("image".to_string(), image.clone())];
    options.extend(
        module_args
            .env
            .iter()
            .map(|(name, value)| ("env".to_string(), format!("{name}={}", env_value(value)))),
    );
    let task_options =
        args.options.iter().filter_map(|option| option.strip_prefix("--")?.split_once('='));
    options.extend(task_options.map(|(name, value)| (name.to_string(), value.to_string())));
    let argv = command_argv(module_args);
    options.extend(
        (!argv.is_empty()).then(|| ("command".to_string(), Command::new(argv).command_line())),
    );
    let level = module_args.log_level.iter().map(|level| format!("--log-level {level}"));
    options.extend(
        module_args.cmd_args.iter().cloned().chain(level).map(|word| ("global".to_string(), word)),
    );
    let text = quadlet::render(&options, &module_args.quadlet_options);
    let quadlet_file = quadlet::QuadletFile {
        directory: module_args.quadlet_dir.as_deref(),
        name: module_args.quadlet_filename.as_deref().unwrap_or(&module_args.name),
        mode: module_args.quadlet_file_mode.as_ref(),
        secret: Value::from(module_args.env.clone()).has_secret(),
    };
    quadlet::write(&quadlet_file, &text, host)?;
    let text =
        if quadlet_file.secret { Value::from(text).into_secret() } else { Value::from(text) };
    Ok(Outcome::new()
        .with("actions", Value::list([]))
        .with("container", Map::default())
        .with("podman_quadlet", text))
}

/// Builds the return values, and generates the systemd units if `generate_systemd` asks for them.
fn build_outcome(
    args: &Args,
    host: &mut Host,
    actions: Vec<String>,
) -> Result<Outcome, ModuleError> {
    let module_args = &args.module_args;
    let secret = Value::from(module_args.env.clone()).has_secret();
    let mark_if_secret = |value: Value| if secret { value.into_secret() } else { value };
    let (planned, is_changed) =
        (!host.is_unchanged_by_plan(KIND, &module_args.name), !actions.is_empty());
    let mut outcome = Outcome::new().with("actions", Value::from(actions));
    if !module_args.generate_systemd.is_empty() {
        let source = unit::UnitSource {
            program: &module_args.executable,
            kind: "container",
            name: &module_args.name,
            secret,
            is_changed: planned || is_changed,
        };
        outcome = match source.generate(&module_args.generate_systemd, planned, host)? {
            Some(units) => outcome.with("podman_systemd", mark_if_secret(Value::from(units))),
            None => outcome.with_unknown("podman_systemd"),
        };
    }
    if planned {
        return Ok(outcome.with_unknown("container"));
    }
    // With `rm`, the container may already have exited and been removed.
    let container = inspect(args, &args.module_args.name, host)?
        .map_or_else(|| Map::default().into(), |json| Value::from_json(&json));
    Ok(outcome.with("container", mark_if_secret(container)))
}

/// Handles `state: absent`: removes the container, unless `before` is null.
fn ensure_absent(args: &Args, host: &mut Host, before: &Value) -> Result<Outcome, ModuleError> {
    let name = args.module_args.name.as_str();
    if matches!(before, Value::Null) {
        return Ok(Outcome::new()
            .with("actions", Value::list([]))
            .with("container", Map::default()));
    }
    let image = before.get("image").cloned().unwrap_or_default();
    let change =
        Change::new(Action::Delete, Kind::PodmanContainer, name).field("image", image, Value::Null);
    let current_name = before.get("name").map_or_else(|| name.to_string(), ToString::to_string);
    host.perform_change(change, Value::Null, |host| {
        host.run_unrecorded(&[remove_command(args, &current_name)])
    })?;
    Ok(Outcome::new()
        .with("actions", Value::list([Value::from(format!("deleted {name}"))]))
        .with("container", Map::default()))
}

/// Builds a `podman container …` command with the task's global options.
pub(super) fn container_command<S: Into<String>>(
    args: &Args,
    tail: impl IntoIterator<Item = S>,
) -> Command {
    let module_args = &args.module_args;
    let level = module_args.log_level.iter().map(|level| format!("--log-level={level}"));
    let head = std::iter::once(module_args.executable.clone())
        .chain(module_args.cmd_args.iter().cloned())
        .chain(level);
    Command::new(head.chain(["container".to_string()]).chain(tail.into_iter().map(Into::into)))
}

/// Builds the `podman container rm` command for the container `name`, with the task's `delete_*`
/// options.
pub(super) fn remove_command(args: &Args, name: &str) -> Command {
    let module_args = &args.module_args;
    let mut tail = vec!["rm".to_string()];
    tail.extend(module_args.force_delete.then(|| "--force".to_string()));
    tail.extend(module_args.delete_depend.then(|| "--depend".to_string()));
    tail.extend(module_args.delete_volumes.then(|| "--volumes".to_string()));
    tail.extend(module_args.delete_time.iter().map(|time| format!("--time={time}")));
    tail.push(name.to_string());
    container_command(args, tail)
}

/// Returns true if an environment variable of this name would affect Podman itself, so that its
/// value cannot be passed through Podman's environment.
fn affects_podman(name: &str) -> bool {
    let prefixes =
        ["CONTAINER", "DOCKER", "GO", "LD_", "LC_", "PODMAN", "REGISTRY", "SSL_", "XDG_", "_"];
    let lower = name.to_lowercase();
    lower.ends_with("_proxy")
        || matches!(name, "PATH" | "HOME" | "TMPDIR" | "LANG" | "USER")
        || prefixes.iter().any(|b| name.starts_with(b))
}

/// Returns the anonymous volumes of the container `current_name` that its replacement should keep,
/// as `NAME:PATH[:ro]`. Leaves out paths that the task mounts, and all with `delete_volumes`.
fn anonymous_volumes(
    args: &Args,
    current_name: &str,
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    if args.module_args.delete_volumes || !host.is_unchanged_by_plan(KIND, &args.module_args.name) {
        return Ok(Vec::new());
    }
    let container = inspect(args, current_name, host)?.unwrap_or_default();
    let volumes = container["Mounts"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|mount| mount["Type"] == "volume");
    let pairs = volumes.filter_map(|mount| {
        Some((mount["Name"].as_str()?, mount["Destination"].as_str()?, mount["RW"] == false))
    });
    let is_mounted_by_task = |destination: &str| {
        let mounted = args.options.iter().filter(|option| {
            ["--volume=", "--mount=", "--tmpfs="].iter().any(|name| option.starts_with(name))
        });
        mounted.into_iter().any(|option| {
            option.split(['=', ':', ',']).any(|part| part.trim_end_matches('/') == destination)
        })
    };
    let kept = pairs.filter(|(name, destination, _)| {
        spec::is_anonymous_volume(name) && !is_mounted_by_task(destination)
    });
    Ok(kept
        .map(|(name, destination, read_only)| {
            format!("{name}:{destination}{}", if read_only { ":ro" } else { "" })
        })
        .collect())
}

/// Builds the `podman container create` command with these additional volumes. Values of `env` are
/// passed in the environment where possible, to keep them off the command line.
pub(super) fn create_command(args: &Args, image: &str, volumes: &[String]) -> Command {
    let module_args = &args.module_args;
    let mut tail = vec!["create".to_string(), format!("--name={}", module_args.name)];
    let mut environment = Vec::new();
    for (name, value) in &module_args.env {
        let (name, text) = (name.to_string(), env_value(value));
        if affects_podman(&name) {
            tail.push(format!("--env={name}={text}"));
        } else {
            // Podman reads the value from its own environment, so it does not appear in the process
            // list.
            tail.push(format!("--env={name}"));
            environment.push((name, text));
        }
    }
    tail.extend(args.options.iter().cloned());
    tail.extend(volumes.iter().map(|volume| format!("--volume={volume}")));
    tail.push(image.to_string());
    tail.extend(command_argv(module_args));
    Command { environment, ..container_command(args, tail) }
}

/// Formats an environment variable's value, with booleans as `True` and `False`, as Ansible writes
/// them.
fn env_value(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(flag) => if *flag { "True" } else { "False" }.to_string(),
        _ => to_podman_string(value),
    }
}

fn command_argv(module_args: &Own) -> Vec<String> {
    match module_args.command.as_ref().map(Value::reveal) {
        None => Vec::new(),
        Some(Value::List(items)) => items.iter().map(to_podman_string).collect(),
        Some(line) => split_words(&line.to_string()).unwrap_or_else(|_| vec![line.to_string()]),
    }
}

/// Returns the container's desired state as a map to compare with that of `current_state`: options,
/// image, command, `env`, `running` and `name`.
fn desired_state(args: &Args, running: bool) -> Value {
    let mut map = spec::parse(
        &create_command(args, args.module_args.image.as_deref().unwrap_or_default(), &[]).argv,
    );
    let env: Map = args
        .module_args
        .env
        .iter()
        .map(|(name, value)| (name.clone(), Value::from(env_value(value))))
        .collect();
    map.insert(Value::str("env"), env.into());
    map.insert(Value::str("running"), running.into());
    map.insert(Value::str("name"), Value::str(&args.module_args.name));
    map.into()
}

fn inspect(args: &Args, name: &str, host: &mut Host) -> Result<Option<Json>, ModuleError> {
    let output = host.query(&container_command(args, ["inspect", name]))?;
    if !output.success() {
        let is_missing = output.stderr_text().to_lowercase().contains("no such");
        return if is_missing {
            Ok(None)
        } else {
            output.require_success("Podman cannot inspect the container").map(|_| None)
        };
    }
    let json: Json = serde_json::from_slice(&output.stdout)
        .map_err(|e| ModuleError::failed(format!("Podman's output is not JSON: {e}")))?;
    Ok(Some(json[0].clone()))
}

/// Returns the container's current state in the format of `desired_state`, or null if there is
/// none. `env` has only the variables that a task named, not those of the image.
fn current_state(args: &Args, host: &mut Host) -> Result<Value, ModuleError> {
    // An interrupted replacement leaves the old container under another name.
    let (mut name, mut found) =
        (args.module_args.name.clone(), inspect(args, &args.module_args.name, host)?);
    if found.is_none() {
        name = old_container_name(&name);
        found = inspect(args, &name, host)?;
    }
    let Some(container) = found else { return Ok(Value::Null) };
    let list = |value: &Json| -> Vec<String> {
        value
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Json::as_str)
            .map(str::to_string)
            .collect()
    };
    let mut map = spec::parse(&list(&container["Config"]["CreateCommand"]));
    let variables = list(&container["Config"]["Env"]);
    let pairs = variables.iter().filter_map(|line| line.split_once('='));
    let created_env_names = map.get("env").map(ToString::to_string).unwrap_or_default();
    let is_compared = |name: &str| {
        args.module_args.env.contains_key(name)
            || created_env_names.split(' ').any(|known| known == name)
    };
    let env: Map = pairs
        .filter(|(name, _)| is_compared(name))
        .map(|(name, value)| (Value::str(name), Value::str(value)))
        .collect();
    map.insert(Value::str("env"), env.into());
    map.insert(Value::str("running"), (container["State"]["Running"] == true).into());
    map.insert(Value::str("name"), Value::from(name));
    if let Some(image) = &args.module_args.image {
        let argv =
            [args.module_args.executable.as_str(), "image", "inspect", "--format={{.Id}}", image];
        let output = host.query(&Command::new(argv))?;
        let id = output.stdout_text().trim().to_string();
        if output.success() && container["Image"] != id.as_str() {
            // The name now refers to a different image.
            map.insert(Value::str("image"), Value::from(format!("{} before", map["image"])));
        } else if output.success()
            && (!args.module_args.image_strict
                || map["image"].to_string().strip_prefix("localhost/") == Some(image))
        {
            map.insert(Value::str("image"), Value::str(image));
        }
    }
    Ok(map.into())
}

/// Returns the settings that differ, apart from `running`, as tuples of name, before and after. For
/// a new container, returns only its image.
fn differing_settings(args: &Args, before: &Value, wanted: &Value) -> Vec<(String, Value, Value)> {
    let (Some(current), Some(desired)) = (before.as_map(), wanted.as_map()) else {
        let image = args
            .module_args
            .image
            .iter()
            .map(|image| ("image".to_string(), Value::Null, Value::str(image)));
        return image.collect();
    };
    // A task without an image only starts or stops the container.
    if args.module_args.image.is_none() {
        return Vec::new();
    }
    let secret = Value::from(args.module_args.env.clone()).has_secret();
    // If the task sets no command, accept whichever one the container has.
    let ignored_keys: &[&str] =
        if args.module_args.command.is_none() { &["running", "command"] } else { &["running"] };
    let mut all = spec::differing_keys(current, desired, ignored_keys);
    for (_, before, after) in all.iter_mut().filter(|(name, ..)| secret && name == "env") {
        (*before, *after) = (before.clone().into_secret(), after.clone().into_secret());
    }
    all
}

#[cfg(test)]
mod tests;
