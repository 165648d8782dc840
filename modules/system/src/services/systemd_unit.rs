//! The `systemd_unit` module: manages a unit file together with the running unit.

mod drop_ins;
mod ready;
mod render;
mod startable;

use crate::services::systemd::ManagerScope;
use contract::{arguments, module};
use drop_ins::with_drop_ins;
use host::files::{Content, DesiredPath, Entry, Mode};
use host::services::systemd::{
    DesiredUnit, Readiness, RunState, Scope, Unit, UnitInputs, full_unit_name,
};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Map;
use render::render_unit;
use startable::{require_accounts, require_environment_files, require_program};
use std::path::{Path, PathBuf};

/// Where systemd looks for a program that a unit names without a path.
const PROGRAM_DIRECTORIES: [&str; 6] =
    ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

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
        /// The `[Service]` section. `Environment` may be a dictionary, whose values are taken
        /// literally. Quote octal values such as `UMask`.
        service: Option<Map>,
        /// The `[Timer]` section.
        timer: Option<Map>,
        /// The `[Socket]` section.
        socket: Option<Map>,
        /// The `[Install]` section.
        install: Option<Map>,
        /// If true, start the unit at boot. Has no effect on a unit without `[Install]`.
        enabled: bool = true,
        /// The desired state. `absent` stops and disables the unit and removes its file. No state
        /// leaves a service to its timer or socket, so install such a service with `template`.
        state: State = State::Started,
        /// If true, restart a running unit if its file, its program or a watched path has changed
        /// since it started.
        restart_on_change: bool = true,
        /// Paths that trigger a restart if they have changed since the unit started. Directories
        /// are watched recursively. List the unit's `EnvironmentFile`, and a script that it passes
        /// to an interpreter. Deleting a path or mounting over it counts as a change if an earlier
        /// apply has seen the path.
        watch: Option<Vec<String>>,
        /// The directory for the unit file. Defaults to `/etc/systemd/system`, or
        /// `~/.config/systemd/user` for a user unit.
        path: Option<String>,
        /// The service manager to use: the system's, the current user's, or the global
        /// configuration for all users.
        scope: ManagerScope = ManagerScope::System,
        /// The permissions of the unit file. Defaults to 0644, but a private file stays private.
        mode: Option<Mode>,
        /// The service is ready when this TCP port accepts connections.
        ready_port: Option<u16>,
        /// The address for `ready_port`.
        ready_host: String = "localhost".to_string(),
        /// The service is ready when this HTTP URL answers with a status of 2xx.
        ready_url: Option<String>,
        /// A regular expression that the answer of `ready_url` must match.
        ready_pattern: Option<String>,
        /// How many seconds the service may take to become ready.
        ready_timeout: u64 = 120,
        /// Only report whether the program or a watched path has changed. Set by `engine`.
        only_restart as "_only_restart": bool = false,
    }
}

module! {
    name: "systemd_unit", collection: "engine", aliases: [], effects: World,
    foresight: Declares,
    traits: [defines_systemd_unit, owns_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        let directory = match (task.text("path"), task.text("scope")) {
            (Some(path), _) => path.trim_end_matches('/'),
            (None, Some("user")) => "~/.config/systemd/user",
            (None, Some("global")) => "/etc/systemd/user",
            (None, _) => "/etc/systemd/system",
        };
        let unit = task.resources(Kind::Unit, "{name}").renamed(full_unit_name);
        let file = task.resources(Kind::File, "{name}");
        file.renamed(|name| format!("{directory}/{}", full_unit_name(name)))
            .and(unit.updated().described_by(&["state", "enabled"]))
    },
    doc: "Manages a whole systemd unit: its file, whether it is enabled and running, and that the \
          running unit matches the file and program on disk. systemd is reloaded if the file \
          changes. A running unit is restarted if its file, its program or a watched path has \
          changed since it started, even if an earlier apply was interrupted.\n\n\
          The host's `systemd-analyze verify` checks the file before it is written, also in a plan. \
          The task fails if systemd would ignore a line or refuse the unit. It also fails, and leaves a \
          running service alone, if a restart would fail for lack of its program, account or \
          `EnvironmentFile`. A warning names any drop-in that replaces the declared command or account.\n\n\
          A service that the task starts must stay up for three seconds. If it crashes once, it must \
          then stay up for ten. A service that is found crash-looping is restarted and checked in \
          the same way. Repeated exits that are further apart cause a warning, and so does a service \
          that ends at once without an error.\n\n\
          With `ready_port` or `ready_url`, the task waits until the service is ready, even if nothing has \
          changed. A rolling update therefore stops at a node that does not come back. `drift` reports a \
          service that is not ready, and an undo waits for it too, unless the check contains a secret.",
    examples: [
        r#"{"name": "shop", "service": {"ExecStart": "/usr/local/bin/shop --port 8080", "DynamicUser": true, "Restart": "on-failure"}, "install": {"WantedBy": "multi-user.target"}, "ready_url": "http://localhost:8080/health"}"#,
        r#"{"name": "engine-example", "service": {"ExecStart": "/bin/sleep infinity"}, "install": {"WantedBy": "multi-user.target"}}"#,
        r#"{"name": "engine-example", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (scope, name) = (args.scope.to_scope(), full_unit_name(&args.name));
    if name.contains("@.") {
        let failure = Failure::new(format!("{name} is a template, which cannot be started"));
        return Err(failure
            .hint("install it with `copy`, and manage its instances with `systemd`")
            .into());
    }
    let file = unit_directory(args, host).join(&name);
    if args.only_restart {
        return report_restart(args, &name, &file, host);
    }
    let readiness = ready::declared_check(args)?;
    if args.state == State::Absent {
        return remove_unit(&name, scope, file, host);
    }
    if host.files().resolve_symlinks(&file).is_ok_and(|target| target == Path::new("/dev/null")) {
        let failure = Failure::new(format!("{name} is masked, so its file cannot be written"));
        return Err(failure
            .hint("unmask it first, with `masked: false` in a `systemd` task")
            .into());
    }
    let content = render_unit(args)?;
    let installed = match host.files().read(&file) {
        // The file is written whatever an earlier task leaves there.
        Err(ModuleError::Unknown(_)) => None,
        installed => installed?,
    };
    check_file(args, &name, &file, &content, installed.as_deref(), host)?;
    // A unit file may have been made private because its `Environment` has a secret.
    let old = if installed.is_some() { host.files().stat_followed(&file)? } else { None };
    let default_mode = Mode::Bits(old.map_or(0o644, |old| old.mode & 0o644));
    let has_stale_links = installed.is_some_and(|installed| {
        install_section(&String::from_utf8_lossy(&installed)) != install_section(&content)
    }) && host.units(scope).observe(&name)?.enabled() == Some(true);
    let desired = DesiredPath {
        entry: Some(Entry::File(Content::of(content.clone().into_bytes()))),
        mode: Some(args.mode.clone().unwrap_or(default_mode)),
        ..DesiredPath::default()
    };
    let file_changed = host.files().converge(&file, &desired)?;
    Readiness::note(readiness.as_ref(), host, scope, &name, &content);
    let mut units = host.units(scope);
    let mut unit = units.observe(&name)?;
    // An interrupted apply may have written the file without reloading systemd.
    if file_changed || unit.property("NeedDaemonReload") == "yes" {
        let enabled = DesiredUnit { enabled: Some(args.enabled), ..DesiredUnit::default() };
        units.daemon_reload_for_unit(&name, &enabled)?;
        unit = units.observe(&name)?;
    }
    require_loaded_from(&file, &unit, host)?;
    drop_ins::warn_about_overrides(&content, &file, &unit, host);
    if args.state == State::Reloaded && file_changed && unit.is_running() {
        host.warn(format!("a reload does not apply the new file of {name}: restart it"));
    }
    if has_stale_links && args.enabled {
        let manager = if scope == Scope::User { "--user" } else { "--system" };
        let reenable = Command::new(["systemctl", manager, "reenable", "--", &name]);
        if let Some(output) = host.run_and_record(&reenable)? {
            output.require_success(&format!("cannot update the links that enable {name}"))?;
        }
    }
    let mut run = match args.state {
        State::Started if unit.is_running() && args.restart_on_change => {
            if file_changed || has_changed_since_start(args, &name, &unit, &file, host)? {
                RunState::Restarted
            } else {
                RunState::Started
            }
        }
        State::Started | State::Absent => RunState::Started,
        State::Stopped => RunState::Stopped,
        State::Restarted => RunState::Restarted,
        State::Reloaded => RunState::Reloaded,
    };
    if run == RunState::Restarted && !file_changed {
        let settings = with_drop_ins(&content, &file, &unit, host);
        require_program(&name, &settings, &unit, host)?;
        require_accounts(&name, &settings, &unit, scope, host)?;
        require_environment_files(&name, &settings, &unit, host)?;
    }
    let is_current = !unit.is_running() || restarts_if_changed(args);
    if matches!(run, RunState::Started | RunState::Reloaded)
        && host.units(scope).report_crash_loop(&name, &unit)?
    {
        run = RunState::Restarted;
    }
    let restarts_afresh = run == RunState::Restarted && unit.is_auto_restarted()
        || run != RunState::Stopped && unit.has_failed();
    let desired = DesiredUnit {
        run: (!restarts_afresh).then_some(run),
        enabled: Some(args.enabled),
        masked: None,
        ..DesiredUnit::default()
    };
    let found = unit;
    let mut unit = host.units(scope).converge(&name, &desired)?.unit;
    if restarts_afresh {
        host.units(scope).restart_afresh(&name, &mut unit)?;
    }
    if run != RunState::Stopped && host.has_changes() {
        host.units(scope).require_stable(&name, &mut unit)?;
    }
    if host.is_live() && run != RunState::Stopped && (is_current || run == RunState::Restarted) {
        let running = if host.has_changes() { host.units(scope).observe(&name)? } else { found };
        inputs(args, &name, &running, &file, host).record(host, &running)?;
    }
    if let Some(readiness) = readiness.filter(|_| run != RunState::Stopped) {
        ready::require(&readiness, host, scope, &name)?;
    }
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", if args.state == State::Stopped { "stopped" } else { "started" })
        .with("enabled", args.enabled)
        .with("status", host.unit_status(&unit)))
}

/// Reports the restart of a running unit whose new file the plan does not know.
fn report_restart(
    args: &Args,
    name: &str,
    file: &Path,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let unit = host.units(args.scope.to_scope()).observe(name)?;
    if unit.is_running()
        && restarts_if_changed(args)
        && (args.state == State::Restarted
            || has_changed_since_start(args, name, &unit, file, host)?)
    {
        let change = Change::new(Action::Update, Kind::Unit, name);
        host.record_change(change.field("state", "active", "restarted"));
    }
    Ok(Outcome::new())
}

/// Fails if `content` must not become, or remain, the unit's file.
fn check_file(
    args: &Args,
    name: &str,
    file: &Path,
    content: &str,
    installed: Option<&[u8]>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let is_new = installed != Some(content.as_bytes());
    // A faulty unit that is already installed can always be stopped.
    if !is_new && args.state == State::Stopped {
        return Ok(());
    }
    let scope = args.scope.to_scope();
    host.units(scope).verify_file(name, file, content, is_new)?;
    if !is_new || args.state == State::Stopped {
        return Ok(());
    }
    let unit = match host.units(scope).observe(name) {
        // The unit does not exist yet.
        Err(ModuleError::Unknown(_)) => return Ok(()),
        unit => unit?,
    };
    let settings = with_drop_ins(content, file, &unit, host);
    require_program(name, &settings, &unit, host)?;
    if restarts_if_changed(args) {
        require_accounts(name, &settings, &unit, scope, host)?;
        require_environment_files(name, &settings, &unit, host)?;
    }
    Ok(())
}

fn restarts_if_changed(args: &Args) -> bool {
    args.state == State::Restarted || args.state == State::Started && args.restart_on_change
}

/// In an apply, fails if systemd has loaded the unit from another file, which takes precedence.
fn require_loaded_from(file: &Path, unit: &Unit, host: &mut Host) -> Result<(), ModuleError> {
    let loaded = unit.property("FragmentPath");
    if !host.is_live() || loaded.is_empty() || unit.is_masked() {
        return Ok(());
    }
    if host.files().resolve_symlinks(Path::new(loaded))? == host.files().resolve_symlinks(file)? {
        return Ok(());
    }
    let failure = Failure::new(format!("systemd uses {loaded} instead of {}", file.display()));
    Err(failure.hint("remove that file, or set `path` to its directory").into())
}

/// Returns the settings in a unit file's `[Install]` section, which only `systemctl enable` applies.
fn install_section(content: &str) -> Vec<&str> {
    let lines = content.lines().map(str::trim).skip_while(|line| *line != "[Install]").skip(1);
    let lines = lines.take_while(|line| !line.starts_with('['));
    lines.filter(|line| !line.is_empty() && !line.starts_with(['#', ';'])).collect()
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

/// Returns true if the unit's file, a drop-in, its program or a watched path has changed since the
/// unit started.
fn has_changed_since_start(
    args: &Args,
    name: &str,
    unit: &Unit,
    file: &Path,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let inputs = inputs(args, name, unit, file, host);
    let paths = [inputs.paths.as_slice(), &inputs.drop_ins].concat();
    Ok(host.units(inputs.scope).file_changed_since_start(unit, &paths)?.is_some()
        || inputs.find_replaced(host, unit)?.is_some())
}

/// Returns the paths whose changes restart the unit.
fn inputs<'a>(
    args: &Args,
    name: &'a str,
    unit: &Unit,
    file: &Path,
    host: &mut Host,
) -> UnitInputs<'a> {
    let mut paths = vec![file.to_owned()];
    for program in unit.exec_paths() {
        if program.starts_with('/') {
            // A service whose program was deleted would not start again.
            let is_missing = matches!(host.files().stat_followed(Path::new(program)), Ok(None));
            paths.extend((!is_missing).then(|| PathBuf::from(program)));
            continue;
        }
        for candidate in PROGRAM_DIRECTORIES.map(|directory| Path::new(directory).join(program)) {
            if matches!(host.files().stat_followed(&candidate), Ok(Some(_))) {
                paths.push(candidate);
                break;
            }
        }
    }
    paths.extend(args.watch.iter().flatten().map(|p| host.expand_home(p)));
    UnitInputs {
        scope: args.scope.to_scope(),
        name,
        drop_ins: drop_ins::paths(file, unit, host),
        paths,
    }
}

/// Stops and disables the unit, deletes its file and has systemd forget it.
fn remove_unit(
    name: &str,
    scope: Scope,
    file: PathBuf,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    // The service must not be stopped if its removal is then refused.
    if host.is_live() && host.files().stat(&file)?.is_some() {
        host.require_unprotected(&Change::new(Action::Delete, Kind::Unit, name))?;
        let path = file.to_string_lossy();
        host.require_unprotected(&Change::new(Action::Delete, Kind::File, path))?;
    }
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
    UnitInputs::forget(host, scope, name);
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", "absent"))
}
