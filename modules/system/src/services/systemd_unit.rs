//! The `systemd_unit` module: manages a unit file together with the running unit.

mod activation;
mod drop_ins;
mod inputs;
mod ready;
mod render;
mod secret_environment;
mod startable;

use crate::services::systemd::ManagerScope;
use activation::Activation;
use contract::{arguments, module};
use drop_ins::with_drop_ins;
use host::files::{Content, DesiredPath, Entry, Mode};
use host::services::systemd::{
    DesiredUnit, Health, Readiness, RunState, Scope, Unit, UnitInputs, full_unit_name,
};
use host::{Command, Host};
use inputs::inputs;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use render::render_unit;
use secret_environment::SecretEnvironment;
use startable::{require_accounts, require_environment_files, require_program};
use std::path::{Path, PathBuf};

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
        /// The program and its arguments as a list, instead of `ExecStart`. Each item is passed exactly as
        /// written, including spaces, `%` and `$`.
        argv: Option<Value>,
        /// The `[Timer]` section.
        timer: Option<Map>,
        /// The `[Socket]` section.
        socket: Option<Map>,
        /// The `[Install]` section.
        install: Option<Map>,
        /// If true, start the unit at boot, unless a timer or socket activates it.
        enabled: bool = true,
        /// The desired state. The default is `started`, but a job is only installed: a service that a timer
        /// runs, or a oneshot without `[Install]` and `RemainAfterExit`. `absent` stops and disables the
        /// unit and removes its file.
        state: Option<State>,
        /// If true, restart a running unit if one of its files has changed since it started.
        restart_on_change: bool = true,
        /// Further paths that trigger a restart, such as a configuration file that the command line does
        /// not name. Directories are watched recursively. Deleting a path or mounting over it counts as a
        /// change if an earlier apply has seen the path.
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
        /// The service is ready when this HTTP URL answers with a status of 2xx. The certificate of a loopback
        /// address is not checked.
        ready_url: Option<String>,
        /// The service is ready when this shell command succeeds within 30 seconds. It runs as the unit's
        /// user, and must change nothing. Plans, drift and undo run it only once an apply has recorded it.
        ready_command: Option<String>,
        /// A regular expression that the answer of `ready_url` or `ready_command` must match.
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
    traits: [consults_earlier_tasks, defines_systemd_unit, owns_files, removal_argument = Some(("state", "absent"))],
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
    doc: "Manages a whole systemd unit: its file, that it runs now and after a reboot, and that the running \
          unit matches its files.\n\n\
          It is restarted if its unit file, a drop-in, its program, an `EnvironmentFile` or a path in `watch` has \
          changed since it started, even if an earlier apply was interrupted. So it is if a task changes a file on \
          its command line; with `ExecReload`, only programs count there. If the task has a secret, `Environment` is \
          written to a private file beside the unit.\n\n\
          The host's `systemd-analyze verify` checks the file before it is written, also in a plan. \
          The task fails, and leaves a running service alone, if systemd would ignore a line or refuse the unit, if a \
          drop-in replaces the declared command or account, or if a restart would fail for lack of the program, the \
          account or an `EnvironmentFile`.\n\n\
          A service that the task starts must stay up for three seconds. If it crashes once, it must \
          then stay up for ten. A service that is found crash-looping is restarted and checked in \
          the same way. Repeated exits that are further apart cause a warning.\n\n\
          With `ready_port`, `ready_url` or `ready_command`, the task waits until the service is ready, even if nothing \
          has changed. So does a `service` or `systemd` task that restarts it, and an undo. A service that was ready \
          and no longer is counts as drift, and an apply restarts it. A check with a secret is not stored, so it \
          applies only within a run that declares it. In a play with `serial`, the checks decide the waves.",
    examples: [
        r#"{"name": "shop", "argv": ["/usr/local/bin/shop", "--port", "8080"], "service": {"DynamicUser": true, "Restart": "on-failure"}, "ready_url": "http://localhost:8080/health"}"#,
        r#"{"name": "engine-example", "service": {"ExecStart": "/bin/sleep infinity"}, "install": {"WantedBy": "multi-user.target"}}"#,
        r#"{"name": "engine-example", "state": "absent"}"#,
    ],
}

impl Args {
    /// Returns the state of a unit that is not a job.
    fn state(&self) -> State {
        self.state.unwrap_or(State::Started)
    }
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
    if args.state() == State::Absent {
        return remove_unit(&name, scope, file, host);
    }
    if host.files().resolve_symlinks(&file).is_ok_and(|target| target == Path::new("/dev/null")) {
        let failure = Failure::new(format!("{name} is masked, so its file cannot be written"));
        return Err(failure
            .hint("unmask it first, with `masked: false` in a `systemd` task")
            .into());
    }
    let declared = render_unit(args)?;
    let written = write_unit(args, &name, &file, &declared, host)?;
    Readiness::note(readiness.as_ref(), host, scope, &name, &written.content);
    let is_only_installed = args.state.is_none() && written.is_job;
    let is_started = !is_only_installed && args.state() != State::Stopped;
    host.record_unit_of_play(scope, &name, is_started && readiness.is_some());
    let unit = host.units(scope).observe(&name)?;
    let run = if is_only_installed {
        host.units(scope).converge(
            &name,
            &DesiredUnit { enabled: Some(args.enabled), ..DesiredUnit::default() },
        )?;
        None
    } else {
        Some(run_unit(args, &name, &file, &written, unit.clone(), readiness.as_ref(), host)?)
    };

    let unit = run.unwrap_or(unit);
    declare_public_check(args, &name, &unit, is_started, host);
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", if is_started { "started" } else { "stopped" })
        .with("enabled", args.enabled)
        .with("status", host.unit_status(&unit)))
}

/// Lets `drift` check the unit's state without its text. A job that has ended, and a unit that a timer
/// or socket activates, have less to check.
fn declare_public_check(args: &Args, name: &str, unit: &Unit, is_started: bool, host: &mut Host) {
    let state = match args.state() {
        State::Stopped => Some("stopped"),
        _ => (is_started && unit.is_running()).then_some("started"),
    };
    let mut check = Map::from_iter([("name".into(), name.into())]);
    let scope = match args.scope.to_scope() {
        Scope::System => "system",
        Scope::User => "user",
        Scope::Global => "global",
    };
    check.insert("scope".into(), scope.into());
    check.extend(state.map(|state| ("state".into(), state.into())));
    if unit.enabled() == Some(args.enabled) {
        check.insert("enabled".into(), args.enabled.into());
    }
    host.declare_public_check("systemd", check);
}

/// A unit whose files are in place.
struct WrittenUnit {
    content: String,
    /// True if the task has changed what the unit means.
    is_changed: bool,
    /// True if a running unit is older than its files. `None` if that has not been checked.
    is_outdated: Option<bool>,
    is_job: bool,
}

/// Checks and writes the unit's files, and has systemd load them.
fn write_unit(
    args: &Args,
    name: &str,
    file: &Path,
    declared: &str,
    host: &mut Host,
) -> Result<WrittenUnit, ModuleError> {
    let scope = args.scope.to_scope();
    let environment = SecretEnvironment::split(declared, file, host)?;
    let content = environment.unit_text.clone();
    let installed = match host.files().read(file) {
        // The file is written whatever an earlier task leaves there.
        Err(ModuleError::Unknown(_)) => None,
        installed => installed?,
    };
    let found = match host.units(scope).observe(name) {
        // The unit does not exist yet.
        Err(ModuleError::Unknown(_)) => Unit::default(),
        unit => unit?,
    };
    let is_new = installed.as_deref() != Some(content.as_bytes());
    check_file(args, name, file, declared, is_new, &found, host)?;
    // Moving the variables to their private file does not change the service.
    let is_only_moved = is_new && installed.as_deref() == Some(declared.as_bytes());
    let is_outdated = is_only_moved
        .then(|| inputs(args, name, &found, file, host).have_changed(host, &found))
        .transpose()?;

    let old = if installed.is_some() { host.files().stat_followed(file)? } else { None };
    let default_mode = Mode::Bits(old.map_or(0o644, |old| old.mode & 0o644));
    let has_stale_links = !install_section(&content).is_empty()
        && found.enabled() == Some(true)
        && installed.is_some_and(|installed| {
            install_section(&String::from_utf8_lossy(&installed)) != install_section(&content)
        });
    let desired = DesiredPath {
        entry: Some(Entry::File(Content::of(content.clone().into_bytes()))),
        mode: Some(args.mode.clone().unwrap_or(default_mode)),
        ..DesiredPath::default()
    };
    let has_new_variables = environment.converge(file, host)?;
    let has_new_file = host.files().converge(file, &desired)?;
    let activation = Activation::of(args, name, &content, file, &found, host);
    let has_new_links = activation.converge_boot_link(args, name, file, host)?
        | activation::take_over_service(args, name, &content, file, host)?;

    // An interrupted apply may have written the file without reloading systemd.
    let mut unit = host.units(scope).observe(name)?;
    if has_new_file || has_new_links || unit.property("NeedDaemonReload") == "yes" {
        let enabled = DesiredUnit { enabled: Some(args.enabled), ..DesiredUnit::default() };
        host.units(scope).daemon_reload_for_unit(name, &enabled)?;
        unit = host.units(scope).observe(name)?;
    }
    require_loaded_from(file, &unit, host)?;
    if has_stale_links && args.enabled {
        let manager = if scope == Scope::User { "--user" } else { "--system" };
        let reenable = Command::new(["systemctl", manager, "reenable", "--", name]);
        if let Some(output) = host.run_and_record(&reenable)? {
            output.require_success(&format!("cannot update the links that enable {name}"))?;
        }
    }
    let is_changed = (has_new_file || has_new_variables) && !is_only_moved;
    Ok(WrittenUnit { content, is_changed, is_outdated, is_job: activation.is_job })
}

/// Starts, restarts or stops the unit as needed, and waits for it. Returns its final state.
fn run_unit(
    args: &Args,
    name: &str,
    file: &Path,
    written: &WrittenUnit,
    found: Unit,
    readiness: Option<&Readiness>,
    host: &mut Host,
) -> Result<Unit, ModuleError> {
    let scope = args.scope.to_scope();
    let may_restart = found.is_running() && args.restart_on_change;
    let is_outdated = |host: &mut Host| match written.is_outdated {
        Some(is_outdated) => Ok(is_outdated),
        None => inputs(args, name, &found, file, host).have_changed(host, &found),
    };
    let mut run = match args.state() {
        State::Started if may_restart && (written.is_changed || is_outdated(host)?) => {
            RunState::Restarted
        }
        // A reload does not apply a new unit file.
        State::Reloaded if may_restart && written.is_changed => RunState::Restarted,
        State::Started | State::Absent => RunState::Started,
        State::Stopped => RunState::Stopped,
        State::Restarted => RunState::Restarted,
        State::Reloaded => RunState::Reloaded,
    };
    let is_crash_looping = matches!(run, RunState::Started | RunState::Reloaded)
        && host.units(scope).report_crash_loop(name, &found)?;
    let mut health = Health::Unchecked;
    if let Some(readiness) = readiness
        && run == RunState::Started
        && found.is_running()
        && !is_crash_looping
        && !host.units(scope).is_predicted(name)
    {
        health = readiness.health(host, scope, name, &found)?;
        if ready::report(&health, name, host) {
            run = RunState::Restarted;
        }
    }
    if run == RunState::Restarted && !written.is_changed {
        let settings = with_drop_ins(&written.content, file, &found, host);
        require_program(name, &settings, &found, host)?;
        require_accounts(name, &settings, &found, scope, host)?;
        require_environment_files(name, &settings, &found, host)?;
    }
    if is_crash_looping {
        run = RunState::Restarted;
    }
    let restarts_afresh = run == RunState::Restarted && found.is_auto_restarted()
        || run != RunState::Stopped && found.has_failed();
    let desired = DesiredUnit {
        run: (!restarts_afresh).then_some(run),
        enabled: Some(args.enabled),
        ..DesiredUnit::default()
    };
    let mut unit = host.units(scope).converge(name, &desired)?.unit;
    if restarts_afresh {
        host.units(scope).restart_afresh(name, &mut unit)?;
    }
    if run == RunState::Stopped {
        return Ok(unit);
    }
    if host.has_changes() {
        host.units(scope).require_stable(name, &mut unit)?;
    }
    let is_current = !found.is_running() || restarts_if_changed(args) || run == RunState::Restarted;
    if host.is_live() && is_current {
        let running = if host.has_changes() { host.units(scope).observe(name)? } else { found };
        inputs(args, name, &running, file, host).record(host, &running)?;
    }
    if let Some(readiness) = readiness.filter(|_| health != Health::Ready) {
        readiness.wait(host, scope, name)?;
    }
    Ok(unit)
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
        && (args.state() == State::Restarted
            || inputs(args, name, &unit, file, host).have_changed(host, &unit)?)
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
    is_new: bool,
    unit: &Unit,
    host: &mut Host,
) -> Result<(), ModuleError> {
    // A faulty unit that is already installed can always be stopped.
    if !is_new && args.state() == State::Stopped {
        return Ok(());
    }
    let scope = args.scope.to_scope();
    host.units(scope).verify_file(name, file, content, is_new)?;
    if args.state() == State::Stopped {
        return Ok(());
    }
    drop_ins::check_overrides(name, content, file, unit, host)?;
    if !is_new {
        return Ok(());
    }
    let settings = with_drop_ins(content, file, unit, host);
    require_program(name, &settings, unit, host)?;
    if restarts_if_changed(args) || args.state() == State::Reloaded && args.restart_on_change {
        require_accounts(name, &settings, unit, scope, host)?;
        require_environment_files(name, &settings, unit, host)?;
    }
    Ok(())
}

fn restarts_if_changed(args: &Args) -> bool {
    args.state() == State::Restarted || args.state() == State::Started && args.restart_on_change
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
    host.expand_home(args.path.as_deref().unwrap_or(default_directory(args.scope.to_scope())))
}

fn default_directory(scope: Scope) -> &'static str {
    match scope {
        Scope::System => "/etc/systemd/system",
        Scope::User => "~/.config/systemd/user",
        Scope::Global => "/etc/systemd/user",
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
    activation::remove_boot_link(scope, name, &file, host)?;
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
    secret_environment::remove(&file, host)?;
    UnitInputs::forget(host, scope, name);
    Readiness::note(None, host, scope, name, "");
    host.record_unit_of_play(scope, name, false);
    Ok(Outcome::new()
        .with("name", name)
        .with("path", file.to_string_lossy().into_owned())
        .with("state", "absent"))
}
