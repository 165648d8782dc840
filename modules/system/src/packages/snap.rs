//! The `snap` module: manages snaps.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;

const KIND: &str = Kind::Snap.name();

choices! { pub enum State { Present = "present", Absent = "absent", Enabled = "enabled", Disabled = "disabled" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "channel"];
        /// Snap names, or paths of snap files on the host.
        name: Vec<String>,
        /// Whether the snaps should be installed, removed, enabled or disabled.
        state: State = State::Present,
        /// The channel to track, e.g. `stable` or `latest/edge`. Only valid with a single snap.
        channel: Option<String>,
        /// If true, install the snap with classic confinement, which disables its sandbox. Only
        /// valid with a single snap.
        classic: bool = false,
        /// If true, allow installing unsigned snap files (insecure).
        dangerous: bool = false,
        /// Snap options, as `key=value` for all named snaps or `snap:key=value` for one.
        options: Vec<String> = Vec::new(),
    }
}

module! {
    name: "snap", collection: "community.general", aliases: [], effects: World,
    traits: [name_accepts_list],
    resources: |task| task.resources(Kind::Snap, "{name}"),
    doc: "Manages snaps, their channels and their options. Tested against sample `snap` output, \
          not on a real host.",
    examples: [r#"{"name": "hello", "channel": "latest/edge"}"#, r#"{"name": ["hello", "core"], "options": ["hello:greeting=hi"]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.name.len() > 1 && (args.classic || args.channel.is_some()) {
        return Err(ModuleError::failed("classic and channel can only be used with a single snap"));
    }
    if !host.has_program("snap") {
        return Err(host.missing_program_error("snap", "install the package `snapd`"));
    }
    let listed = host
        .query(&Command::new(["snap", "list"]))?
        .require_success("snap cannot list what is installed")?
        .stdout_text();
    let (mut installed, mut removed, mut options) = (Vec::new(), Vec::new(), Vec::new());
    for name_or_path in &args.name {
        let name = snap_name(name_or_path);
        let before = match host.planned_state(KIND, name) {
            Some(planned) => planned,
            None => parse_snap_list(&listed, name),
        };
        let Some((command, after)) = state_command(args, name_or_path, &before)? else {
            options.extend(set_options(args, name, host)?);
            continue;
        };
        let action = match (&before, &after) {
            (Value::Null, _) => Action::Create,
            (_, Value::Null) => Action::Delete,
            _ => Action::Update,
        };
        match action {
            Action::Create => installed.push(name),
            Action::Delete => removed.push(name),
            _ => {}
        }
        let mut change = Change::new(action, Kind::Snap, name);
        for field in ["channel", "state"] {
            let [current, desired] =
                [&before, &after].map(|all| all.get(field).cloned().unwrap_or_default());
            if current != desired {
                change = change.field(field, current, desired);
            }
        }
        host.perform_change(change, after, |host| host.run_unrecorded(&[command]))?;
        options.extend(set_options(args, name, host)?);
    }
    let mut outcome = Outcome::new();
    for (name, list) in [("snaps_installed", installed), ("snaps_removed", removed)] {
        outcome = if list.is_empty() {
            outcome
        } else {
            outcome.with(name, Value::list(list.into_iter().map(Value::str)))
        };
    }
    Ok(if options.is_empty() { outcome } else { outcome.with("options_changed", options) })
}

/// Returns the snap's name, taking it from the file name for a path like `NAME_REVISION.snap`.
fn snap_name(name_or_path: &str) -> &str {
    let file =
        name_or_path.strip_suffix(".snap").map(|path| path.rsplit('/').next().unwrap_or(path));
    file.map_or(name_or_path, |file| file.split('_').next().unwrap_or(file))
}

/// Returns a snap's channel and enabled state from the output of `snap list`, or null if it is not
/// installed.
fn parse_snap_list(listed: &str, name: &str) -> Value {
    // The columns are name, version, revision, channel, publisher and notes.
    let rows = listed.lines().skip(1).map(|line| line.split_whitespace().collect::<Vec<_>>());
    let Some(columns) = rows.into_iter().find(|words| words.first() == Some(&name)) else {
        return Value::Null;
    };
    let disabled =
        columns.last().is_some_and(|notes| notes.split(',').any(|note| note == "disabled"));
    state_value(columns.get(3).copied().unwrap_or_default(), !disabled)
}

/// Builds the map of an installed snap's `channel` and `state`, `enabled` or `disabled`.
fn state_value(channel: &str, enabled: bool) -> Value {
    Value::map([
        ("channel", Value::str(channel)),
        ("state", Value::str(if enabled { "enabled" } else { "disabled" })),
    ])
}

/// Returns the `snap` command that brings one snap into the wanted state, and its state afterwards;
/// `None` if there is nothing to do.
fn state_command(
    args: &Args,
    name_or_path: &str,
    before: &Value,
) -> Result<Option<(Command, Value)>, ModuleError> {
    let name = snap_name(name_or_path);
    let channel = args.channel.as_ref().map(|channel| {
        if channel.contains('/') { channel.clone() } else { format!("latest/{channel}") }
    });
    let current_field = |field: &str| before.get(field).and_then(Value::as_str).unwrap_or_default();
    let mut argv = vec!["snap".to_string()];
    let after = match (args.state, before) {
        (State::Absent, Value::Null) => return Ok(None),
        (State::Absent, _) => {
            argv.push("remove".into());
            Value::Null
        }
        (State::Enabled | State::Disabled, Value::Null) => {
            return Err(ModuleError::failed(format!("the snap {name} is not installed")));
        }
        (State::Enabled | State::Disabled, _) => {
            if current_field("state") == args.state.word() {
                return Ok(None);
            }
            argv.push(if args.state == State::Enabled { "enable" } else { "disable" }.into());
            state_value(current_field("channel"), args.state == State::Enabled)
        }
        (State::Present, _) => {
            let missing = *before == Value::Null;
            if !missing
                && channel.as_ref().is_none_or(|channel| channel == current_field("channel"))
            {
                return Ok(None);
            }
            argv.push(if missing { "install" } else { "refresh" }.into());
            argv.extend(args.classic.then(|| "--classic".to_string()));
            argv.extend((missing && args.dangerous).then(|| "--dangerous".to_string()));
            argv.extend(channel.iter().map(|channel| format!("--channel={channel}")));
            let enabled = missing || current_field("state") == "enabled";
            state_value(channel.as_deref().unwrap_or("latest/stable"), enabled)
        }
    };
    argv.push(
        if args.state == State::Present && *before == Value::Null { name_or_path } else { name }
            .to_string(),
    );
    Ok(Some((Command::new(argv), after)))
}

/// Sets those of `options` that the snap does not have yet, and returns them as `snap:key=value`.
fn set_options(args: &Args, name: &str, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let mut wanted = Vec::new();
    for option in &args.options {
        let (key, value) = option.split_once('=').ok_or_else(|| {
            ModuleError::failed(format!("options: {option:?} is not `key=value`"))
        })?;
        match key.split_once(':') {
            Some((other, _)) if other != name => {}
            Some((_, key)) => wanted.push((key, value)),
            None => wanted.push((key, value)),
        }
    }
    if wanted.is_empty() || args.state != State::Present {
        return Ok(Vec::new());
    }
    let current_options = match host.planned_state("snap settings", name) {
        Some(planned) => planned.to_json(),
        // A snap that this plan would install has no options yet, and `snap get` fails if there are
        // none.
        None if !host.is_unchanged_by_plan(KIND, name) => Json::Null,
        None => {
            serde_json::from_slice(&host.query(&Command::new(["snap", "get", "-d", name]))?.stdout)
                .unwrap_or_default()
        }
    };
    let current_value = |key: &str| {
        current_options
            .get(key)
            .or_else(|| key.split('.').try_fold(&current_options, |json, part| json.get(part)))
            .map(format_option_value)
    };
    let missing: Vec<(&str, &str)> = wanted
        .into_iter()
        .filter(|(key, value)| current_value(key).as_deref() != Some(value))
        .collect();
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    let mut change = Change::new(Action::Update, Kind::SnapSettings, name);
    for (key, value) in &missing {
        change = change.field(key, current_value(key).map_or(Value::Null, Value::from), *value);
    }
    let assignments = missing.iter().map(|(key, value)| format!("{key}={value}"));
    let command = Command::new(
        ["snap".to_string(), "set".into(), name.into()].into_iter().chain(assignments),
    );
    let mut options_after =
        Value::from_json(&current_options).as_map().cloned().unwrap_or_else(Map::default);
    options_after.extend(missing.iter().map(|(key, value)| (Value::str(key), Value::str(value))));
    host.perform_change(change, options_after.into(), |host| host.run_unrecorded(&[command]))?;
    Ok(missing.iter().map(|(key, value)| format!("{name}:{key}={value}")).collect())
}

/// Formats a setting's value as in `snap set`: a string without quotes, anything else as JSON.
fn format_option_value(json: &Json) -> String {
    json.as_str().map_or_else(|| json.to_string(), str::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    /// Sample output of `snap list`.
    const LISTED: &str = "\
Name         Version    Rev    Tracking         Publisher   Notes
core22       20240111   1122   latest/stable    canonical✓  base
hello-world  6.4        29     latest/stable    canonical✓  -
lxd          5.0.2      27037  5.0/stable/…     canonical✓  disabled
code         5c3e652f   152    latest/stable    vscode✓     classic
";

    #[test]
    fn snap_command_lines() {
        for (given, expected) in [
            (json!({"name": "hello-world"}), ""),
            (
                json!({"name": "hello-world", "channel": "edge"}),
                "snap refresh --channel=latest/edge hello-world",
            ),
            (json!({"name": "hello-world", "channel": "stable"}), ""),
            (json!({"name": "hello-world", "state": "disabled"}), "snap disable hello-world"),
            (json!({"name": "lxd", "state": "disabled"}), ""),
            (json!({"name": "lxd", "state": "enabled"}), "snap enable lxd"),
            (json!({"name": "code", "state": "absent"}), "snap remove code"),
            (json!({"name": "none", "state": "absent"}), ""),
            (json!({"name": "none", "classic": true}), "snap install --classic none"),
            (
                json!({"name": "/root/none_12.snap", "dangerous": true}),
                "snap install --dangerous /root/none_12.snap",
            ),
            (json!({"name": "/root/hello-world_29.snap"}), ""),
        ] {
            let args = Args::parse("snap", Value::from_json(&given).as_map().unwrap()).unwrap();
            let step = state_command(
                &args,
                &args.name[0],
                &parse_snap_list(LISTED, snap_name(&args.name[0])),
            )
            .unwrap();
            assert_eq!(
                step.map(|(command, _)| command.command_line()).unwrap_or_default(),
                expected,
                "{given}"
            );
        }
        let args = Args::parse(
            "snap",
            Value::from_json(&json!({"name": "none", "state": "enabled"})).as_map().unwrap(),
        )
        .unwrap();
        assert!(state_command(&args, "none", &Value::Null).is_err());
    }
}
