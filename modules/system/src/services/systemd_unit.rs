//! The `systemd_unit` module: manages a unit file together with the running unit.

use crate::services::systemd::ManagerScope;
use contract::{arguments, module};
use host::Host;
use host::files::edit::lines::{require_single_field, require_single_line};
use host::files::{Content, DesiredPath, Entry, Mode};
use host::services::systemd::{DesiredUnit, RunState, Scope, Unit, full_unit_name};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

choices! {
    pub enum State {
        Started = "started", Stopped = "stopped", Restarted = "restarted", Reloaded = "reloaded", Absent = "absent",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The unit name. `.service` is appended if the name has no unit type.
        name: String,
        /// The complete unit file, as an alternative to the section arguments.
        content: Option<String>,
        /// The `[Unit]` section. A list value repeats its key.
        unit: Option<Map>,
        /// The `[Service]` section.
        service: Option<Map>,
        /// The `[Timer]` section.
        timer: Option<Map>,
        /// The `[Socket]` section.
        socket: Option<Map>,
        /// The `[Install]` section.
        install: Option<Map>,
        /// If true, start the unit at boot. Has no effect on a unit without `[Install]`.
        enabled: bool = true,
        /// The desired state. `absent` stops and disables the unit and removes its file.
        state: State = State::Started,
        /// If true, restart a running unit if its file, its program or a watched path has changed
        /// since it started.
        restart_on_change: bool = true,
        /// Paths that trigger a restart if they have changed since the unit started. Directories
        /// are watched recursively.
        watch: Option<Vec<String>>,
        /// The directory for the unit file. Defaults to `/etc/systemd/system`, or
        /// `~/.config/systemd/user` for a user unit.
        path: Option<String>,
        /// The service manager to use: the system's, the current user's, or the global
        /// configuration for all users.
        scope: ManagerScope = ManagerScope::System,
        /// The permissions of the unit file.
        mode: Option<Mode>,
    }
}

module! {
    name: "systemd_unit", collection: "engine", aliases: [], effects: World,
    foresight: Declares,
    traits: [owns_files, removal_argument = Some(("state", "absent"))],
    doc: "Manages a whole systemd unit: its file, whether it is enabled and running, and that the \
          running unit matches the file and program on disk. systemd is reloaded if the file \
          changes. A running unit is restarted if its file, its program or a watched path has \
          changed since it started, even if an earlier apply was interrupted.",
    examples: [
        r#"{"name": "engine-example", "service": {"ExecStart": "/bin/sleep infinity"}, "install": {"WantedBy": "multi-user.target"}}"#,
        r#"{"name": "engine-example", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (scope, name) = (args.scope.to_scope(), full_unit_name(&args.name));
    let file = unit_directory(args, host).join(&name);
    if args.state == State::Absent {
        return remove_unit(&name, scope, file, host);
    }
    let desired = DesiredPath {
        entry: Some(Entry::File(Content::of(render_unit(args)?.into_bytes()))),
        mode: Some(args.mode.clone().unwrap_or(Mode::Bits(0o644))),
        ..DesiredPath::default()
    };
    let file_changed = host.files().converge(&file, &desired)?;
    let mut units = host.units(scope);
    let mut unit = units.observe(&name)?;
    // An interrupted apply may have written the file without reloading systemd.
    if file_changed || unit.property("NeedDaemonReload") == "yes" {
        let enabled = DesiredUnit { enabled: Some(args.enabled), ..DesiredUnit::default() };
        units.daemon_reload_for_unit(&name, &enabled)?;
        unit = units.observe(&name)?;
    }
    let run = match args.state {
        State::Started if unit.is_running() && args.restart_on_change => {
            match changed_since_start(args, &unit, file_changed, file.clone(), scope, host)? {
                Some(_) => RunState::Restarted,
                None => RunState::Started,
            }
        }
        State::Started | State::Absent => RunState::Started,
        State::Stopped => RunState::Stopped,
        State::Restarted => RunState::Restarted,
        State::Reloaded => RunState::Reloaded,
    };
    let desired = DesiredUnit {
        run: Some(run),
        enabled: Some(args.enabled),
        masked: None,
        ..DesiredUnit::default()
    };
    let unit = host.units(scope).converge(&name, &desired)?.unit;
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", if args.state == State::Stopped { "stopped" } else { "started" })
        .with("enabled", args.enabled)
        .with("status", unit.to_value()))
}

/// Returns the directory for the unit file: `path`, or the default of the scope.
fn unit_directory(args: &Args, host: &Host) -> PathBuf {
    let default = match args.scope {
        ManagerScope::System => "/etc/systemd/system",
        ManagerScope::User => "~/.config/systemd/user",
        ManagerScope::Global => "/etc/systemd/user",
    };
    host.expand_home(args.path.as_deref().unwrap_or(default))
}

/// Returns a path that changed since the unit started: its file, a drop-in, its program or a
/// watched path. `None` means that no restart is needed.
fn changed_since_start(
    args: &Args,
    unit: &Unit,
    file_changed: bool,
    file: PathBuf,
    scope: Scope,
    host: &mut Host,
) -> Result<Option<PathBuf>, ModuleError> {
    if file_changed {
        return Ok(Some(file));
    }
    let mut paths = vec![file];
    paths.extend(unit.property("DropInPaths").split_whitespace().map(PathBuf::from));
    paths.extend(unit.exec_paths().into_iter().map(PathBuf::from));
    paths.extend(args.watch.iter().flatten().map(|p| host.expand_home(p)));
    host.units(scope).file_changed_since_start(unit, &paths)
}

/// Stops and disables the unit, deletes its file and has systemd forget it.
fn remove_unit(
    name: &str,
    scope: Scope,
    file: PathBuf,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let unit_exists = host.units(scope).observe(name)?.exists();
    if unit_exists {
        let desired = DesiredUnit {
            run: Some(RunState::Stopped),
            enabled: Some(false),
            ..DesiredUnit::default()
        };
        host.units(scope).converge(name, &desired)?;
    }
    if host
        .files()
        .converge(&file, &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() })?
    {
        host.units(scope).unload_removed_unit(name)?;
    }
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", "absent"))
}

/// Returns the unit file's content.
fn render_unit(args: &Args) -> Result<String, ModuleError> {
    let sections = [
        ("Unit", &args.unit),
        ("Service", &args.service),
        ("Socket", &args.socket),
        ("Timer", &args.timer),
        ("Install", &args.install),
    ];
    let has_sections = sections.iter().any(|(_, s)| s.is_some());
    match &args.content {
        Some(_) if has_sections => {
            Err(ModuleError::failed("`systemd_unit` takes either `content` or sections, not both"))
        }
        Some(content) if content.ends_with('\n') => Ok(content.clone()),
        Some(content) => Ok(format!("{content}\n")),
        None if !has_sections => Err(Failure::new(format!(
            "`systemd_unit` needs a definition of the unit {}",
            args.name
        ))
        .hint("set `content`, or sections such as `service: {ExecStart: …}`")
        .into()),
        None => {
            let rendered =
                sections.iter().filter_map(|(name, s)| s.as_ref().map(|s| render_section(name, s)));
            Ok(rendered.collect::<Result<Vec<_>, _>>()?.join("\n"))
        }
    }
}

/// Renders one section of a unit file. A list repeats its key, and a multi-line value is continued
/// with backslashes.
fn render_section(name: &str, entries: &Map) -> Result<String, ModuleError> {
    let mut text = format!("[{name}]\n");
    for (key, value) in entries {
        let key = key.to_string();
        let key = require_single_field(&key, |c| c == '=' || c == '[')?;
        for item in value.as_list().unwrap_or(std::slice::from_ref(value)) {
            let item = match item.reveal() {
                Value::Bool(b) => if *b { "true" } else { "false" }.to_string(),
                Value::Null => String::new(),
                // Unit files continue a line with a trailing backslash.
                v => {
                    let text = v.to_string();
                    let lines = text.trim_end().split('\n').map(|line| {
                        require_single_line(line).map(|line| line.trim_end_matches([' ', '\\']))
                    });
                    lines.collect::<Result<Vec<_>, _>>()?.join(" \\\n  ")
                }
            };
            text.push_str(&format!("{key}={item}\n"));
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;

    fn args(json: &str) -> Args {
        let json: serde_json::Value = serde_json::from_str(json).unwrap();
        Args::parse("systemd_unit", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn sections_become_a_file() {
        let given = args(
            r#"{"name": "x", "install": {"WantedBy": "multi-user.target"}, "unit": {"Description": "X"},
                "service": {"ExecStart": "/bin/x", "Environment": ["A=1", "B=2"], "RemainAfterExit": true, "LimitNOFILE": 10}}"#,
        );
        assert_eq!(
            render_unit(&given).unwrap(),
            "[Unit]\nDescription=X\n\n[Service]\nExecStart=/bin/x\nEnvironment=A=1\nEnvironment=B=2\nRemainAfterExit=true\nLimitNOFILE=10\n\n[Install]\nWantedBy=multi-user.target\n"
        );
    }

    #[test]
    fn values_add_no_lines() {
        let unit_text = render_unit(&args(
            r#"{"name": "x", "service": {"ExecStart": "/bin/x\n--port 80\n", "Nice": "5\\"}}"#,
        ))
        .unwrap();
        assert_eq!(unit_text, "[Service]\nExecStart=/bin/x \\\n  --port 80\nNice=5\n");
        for wrong in [
            r#"{"User": "a\rExecStart=/bin/y"}"#,
            r#"{"User=a\nNice": "1"}"#,
            r#"{"[Install]": "1"}"#,
        ] {
            assert!(
                render_unit(&args(&format!(r#"{{"name": "x", "service": {wrong}}}"#))).is_err(),
                "{wrong}"
            );
        }
    }

    #[test]
    fn content_and_sections_exclude_each_other() {
        assert!(render_unit(&args(r#"{"name": "x", "content": "a", "unit": {}}"#)).is_err());
        assert!(render_unit(&args(r#"{"name": "x"}"#)).is_err());
        assert_eq!(
            render_unit(&args(r#"{"name": "x", "content": "[Unit]"}"#)).unwrap(),
            "[Unit]\n"
        );
    }
}
