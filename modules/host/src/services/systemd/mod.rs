//! systemd units: reads their state with `systemctl show`, compares it as a whole, and starts,
//! stops, enables and masks them.

mod aliases;
mod availability;
mod converge;
mod dbus;
pub(crate) mod inputs;
pub(crate) mod readiness;
pub(crate) mod recently_started;
mod reload;
mod settling;
mod show;
mod stability;
mod verify;

use crate::overlay::creators::HostObject;
use crate::overlay::footprint::Read;
use crate::{Command, Host, Output};
use converge::{placeholder_unit, predict_from_unit_file};
pub use inputs::UnitInputs;
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
pub use readiness::{Health, Probe, Readiness};
pub use show::{Properties, Unit, full_unit_name};
use std::path::{Path, PathBuf};

/// The service manager that a unit belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Scope {
    /// The system manager.
    #[default]
    System,
    /// The current user's manager.
    User,
    /// The managers of all users. Only enabling is supported.
    Global,
}

/// The desired run state of a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunState {
    /// Running.
    Started,
    /// Not running.
    Stopped,
    /// Restarted on every run.
    Restarted,
    /// Reloaded on every run, or started if it is not running.
    Reloaded,
}

/// The desired state of a unit. `None` leaves a property unchanged.
#[derive(Debug, Clone, Default)]
pub struct DesiredUnit {
    /// The run state.
    pub run: Option<RunState>,
    /// Whether it starts at boot.
    pub enabled: Option<bool>,
    /// Whether it is masked, so that it cannot be started.
    pub masked: Option<bool>,
    /// If true, symbolic links that conflict with enabling the unit are replaced.
    pub force: bool,
    /// If true, systemctl does not wait for the operation to finish.
    pub no_block: bool,
}

/// The result of converging a unit.
pub struct ConvergedUnit {
    /// The state before.
    pub found: Unit,
    /// The state afterwards.
    pub unit: Unit,
}

/// Access to a host's systemd units.
pub struct Units<'a> {
    host: &'a mut Host,
    scope: Scope,
}

/// The overlay's kind for units.
const KIND: &str = "unit";
/// How many levels of a watched directory are searched.
const MAX_WATCH_DEPTH: u32 = 16;

impl Host {
    /// Returns a handle for managing systemd units.
    pub fn units(&mut self, scope: Scope) -> Units<'_> {
        self.set_unit_scope(scope);
        Units { host: self, scope }
    }

    /// Returns true if the host was booted with systemd.
    pub fn runs_systemd(&self) -> bool {
        Path::new("/run/systemd/system").is_dir()
    }
}

impl Units<'_> {
    /// Returns true if only unit files are available and no manager is running: in a chroot, or if
    /// `SYSTEMD_OFFLINE` is set to true.
    pub fn is_offline(&mut self) -> Result<bool, ModuleError> {
        if self.scope != Scope::System {
            return Ok(false);
        }
        if let Some(value) = self.host.env_var("SYSTEMD_OFFLINE") {
            return Ok(matches!(
                value.to_ascii_lowercase().as_str(),
                "1" | "yes" | "y" | "true" | "t" | "on"
            ));
        }
        if self.host.runs_systemd() {
            return Ok(false);
        }
        Ok(self.query_systemctl(&["show"])?.stderr_text().contains("Running in chroot, ignoring"))
    }

    /// Returns the unit's state according to its manager, or as this plan has left it.
    ///
    /// # Errors
    /// `ModuleError::Unknown` in a plan, if the unit does not exist yet but an earlier task may
    /// install it.
    pub fn observe(&mut self, name: &str) -> Result<Unit, ModuleError> {
        let key = self.overlay_key(name);
        if let Some(state) = self.host.planned_state(KIND, &key) {
            return Ok(unit_from_value(&state));
        }
        let unit = if self.is_offline()? {
            self.state_from_files(name)?
        } else {
            self.systemctl_show(name)?
        };
        // A running unit exists even if its file was removed.
        if unit.exists() || unit.is_stoppable() {
            return Ok(self.mark_possibly_changed(name, unit));
        }
        if let Some(real_unit) = self.owner_of_alias(name) {
            let mut unit = self.observe(&real_unit)?;
            unit.properties.insert("Id".into(), real_unit);
            return Ok(unit);
        }
        if self.host.is_live() {
            return Ok(unit);
        }
        if let Some(content) = self.read_unit_file(name) {
            let linked = !self.dependency_links(name).is_empty();
            return Ok(predict_from_unit_file(&content, linked));
        }
        match self.host.overlay().possible_creator_of(HostObject::Unit(name)).map(str::to_owned) {
            Some(cause) if self.host.allows_assumptions() => Ok(placeholder_unit(cause)),
            Some(cause) => {
                Err(ModuleError::Unknown(format!("the unit {name} ({cause} is still pending)")))
            }
            None => Ok(unit),
        }
    }

    /// In a plan, marks a unit's state as unknown if an earlier task may change it.
    fn mark_possibly_changed(&mut self, name: &str, mut unit: Unit) -> Unit {
        let is_predicted = !self.host.is_live()
            && self.scope == Scope::System
            && alias_target(name, &unit).is_none();
        if let Some(cause) =
            self.host.overlay().task_that_may_change_unit(name).filter(|_| is_predicted)
        {
            unit.properties.shift_remove("ActiveState");
            unit.properties.shift_remove("UnitFileState");
            unit.properties.insert(POSSIBLY_CREATED_BY.into(), cause);
        }
        unit
    }

    /// Reads only a unit's ID and its load, active, file and reload state over D-Bus, which is much
    /// faster than reading all properties. Returns `None` if the unit is not the system's, if its other
    /// properties may be needed, or if the query fails.
    fn read_basic_state(&mut self, name: &str) -> Result<Option<Unit>, ModuleError> {
        // A plan stores all of a unit's properties.
        let is_enough = self.host.is_result_unused() && self.host.is_live()
            || self.host.run.is_recheck && !self.is_predicted(name);
        if !is_enough || self.scope != Scope::System || self.is_offline()? {
            return Ok(None);
        }
        Ok(dbus::read_properties(
            &dbus::unit_object_path(name),
            "Unit",
            &["Id", "LoadState", "ActiveState", "UnitFileState", "NeedDaemonReload"],
        )
        .ok())
    }

    /// Determines a unit's state from its files alone, for when no manager runs; its `ActiveState`
    /// is `unknown`.
    fn state_from_files(&mut self, name: &str) -> Result<Unit, ModuleError> {
        let output = self.query_systemctl(&["is-enabled", name])?;
        let state = output.stdout_text().trim().lines().last().unwrap_or_default().to_string();
        let exists =
            self.read_unit_file(name).is_some() || (!state.is_empty() && state != "not-found");
        let load = if exists { "loaded" } else { "not-found" };
        Ok(Unit::parse(&format!("LoadState={load}\nActiveState=unknown\nUnitFileState={state}")))
    }

    /// Returns true in a plan if a task only turns off a missing unit, which no task has planned and
    /// only an opaque step could create.
    fn is_off_unless_created(&self, name: &str, unit: &Unit, desired: &DesiredUnit) -> bool {
        let overlay = &self.host.overlay;
        let cause = overlay.may_affect(Read::Existence(HostObject::Unit(name)));
        matches!(desired.run, None | Some(RunState::Stopped))
            && desired.enabled != Some(true)
            && desired.masked.is_none()
            && ["ActiveState", "UnitFileState"].iter().all(|it| unit.property(it).is_empty())
            && unit.properties.contains_key(POSSIBLY_CREATED_BY)
            && cause.is_some_and(|cause| !cause.is_specific && !cause.is_package)
            && overlay.task_that_may_change_unit(name).is_none()
    }

    /// Converges a unit to the desired state, and records the differences and any restart or reload
    /// as changes.
    pub fn converge(
        &mut self,
        name: &str,
        desired: &DesiredUnit,
    ) -> Result<ConvergedUnit, ModuleError> {
        let mut unit = match self.read_basic_state(name)? {
            Some(unit) if unit.exists() || self.host.is_live() => unit,
            _ => self.observe(name)?,
        };
        if !unit.exists() && self.host.is_live() {
            if self.read_unit_file(name).is_some() {
                // The manager caches failed lookups until it reloads its unit files.
                self.force_daemon_reload()?;
            }
            unit = self.observe(name)?;
        }
        if let Some(target) = alias_target(name, &unit) {
            return self.converge_alias(name, &target, unit, desired);
        }
        let is_query =
            desired.run.is_none() && desired.enabled.is_none() && desired.masked.is_none();
        if is_query && !unit.exists() && !unit.properties.contains_key(POSSIBLY_CREATED_BY) {
            return Ok(ConvergedUnit { found: unit.clone(), unit });
        }
        self.host.declare_resource(KIND, name, false);
        if self.is_off_unless_created(name, &unit, desired) {
            return Ok(ConvergedUnit { found: Unit::default(), unit });
        }
        if unit.properties.contains_key(POSSIBLY_CREATED_BY) {
            return Ok(self.plan_future_unit(name, unit, desired));
        }
        if !unit.exists() && desired.masked.is_none() && self.scope != Scope::Global {
            return self.remove_fileless_unit(name, unit, desired);
        }
        let found = unit.clone();
        if desired.masked == Some(true)
            && desired.enabled == Some(false)
            && unit.exists()
            && !unit.is_masked()
        {
            // systemctl does not disable a masked unit.
            self.converge_enabled(name, &mut unit, desired)?;
        }
        self.converge_masked(name, &mut unit, desired)?;
        // Unmasking may reveal that the name is an alias.
        if let Some(target) = alias_target(name, &unit) {
            return Ok(ConvergedUnit {
                found,
                ..self.converge_alias(name, &target, unit, desired)?
            });
        }
        self.converge_enabled(name, &mut unit, desired)?;
        self.converge_run_state(name, &mut unit, desired)?;
        Ok(ConvergedUnit { found, unit })
    }

    /// Converges a unit through its alias. Enabling creates and removes aliases, so the target is
    /// enabled and started by its own name. A mask applies to the name that the task gives: masking
    /// `ctrl-alt-del.target` must not mask `reboot.target`.
    fn converge_alias(
        &mut self,
        alias: &str,
        target: &str,
        found: Unit,
        desired: &DesiredUnit,
    ) -> Result<ConvergedUnit, ModuleError> {
        self.host.record_alias(alias, target);
        if desired.masked != Some(true) || found.is_masked() {
            return self.converge(target, &DesiredUnit { masked: None, ..desired.clone() });
        }
        // Once masked, the alias no longer leads to the target, so the target is stopped and
        // disabled first.
        let (stop, disable) = (
            desired.run.filter(|run| *run == RunState::Stopped),
            desired.enabled.filter(|enabled| !enabled),
        );
        if stop.is_some() || disable.is_some() {
            self.converge(
                target,
                &DesiredUnit { run: stop, enabled: disable, masked: None, ..desired.clone() },
            )?;
        }
        self.host.declare_resource(KIND, alias, false);
        let mut unit = Unit::parse(&format!(
            "Id={alias}\nLoadState=loaded\nActiveState=inactive\nSubState=dead"
        ));
        self.converge_masked(alias, &mut unit, desired)?;
        self.converge_enabled(alias, &mut unit, desired)?;
        self.converge_run_state(alias, &mut unit, desired)?;
        Ok(ConvergedUnit { found, unit })
    }

    /// Runs `systemctl daemon-reexec`.
    pub fn reexecute_manager(&mut self) -> Result<(), ModuleError> {
        self.run_systemctl_checked(&["daemon-reexec"], "cannot re-execute the systemd manager")
    }

    /// Runs `daemon-reload` and `reset-failed` for a unit whose file was removed; a plan records
    /// the unit as not found.
    pub fn unload_removed_unit(&mut self, name: &str) -> Result<(), ModuleError> {
        self.force_daemon_reload()?;
        self.run_systemctl(&["reset-failed", name])?;
        let missing_unit = Unit::parse("LoadState=not-found\nActiveState=inactive\nUnitFileState=");
        self.store_prediction(name, &missing_unit);
        Ok(())
    }

    /// Returns the first of `files` that changed after the unit was started, searching directories
    /// recursively. `None` if there is none or the unit is not running. In a plan, the result is
    /// unknown if an earlier task may write one of them.
    fn file_changed_since_start(
        &mut self,
        unit: &Unit,
        files: &[PathBuf],
    ) -> Result<Option<PathBuf>, ModuleError> {
        let Some((started, now)) = running_period(unit) else { return Ok(None) };
        for file in files {
            if self.changed_between(file, started, now, 0)?
                || self.is_redirected_between(file, started, now)?
            {
                return Ok(Some(file.clone()));
            }
        }
        for file in files.iter().filter(|_| !self.host.is_live()).collect::<Vec<_>>() {
            let resolved = self.host.files().resolve_symlinks(file)?;
            // Deleting an entry changes its directory.
            let is_deleted_entry = |path: &Path| {
                path != resolved && path.starts_with(&resolved) && path.symlink_metadata().is_ok()
            };
            let mut nodes = self.host.overlay.nodes.iter();
            if nodes.any(|(path, node)| node.is_none() && is_deleted_entry(path)) {
                return Ok(Some(file.clone()));
            }
            let mut unknown = self.host.overlay.unknown_content.iter();
            if let Some((_, cause)) = unknown.find(|(path, _)| path.starts_with(&resolved)) {
                return Err(ModuleError::Unknown(format!("{} ({cause})", file.display())));
            }
        }
        Ok(None)
    }

    /// Returns true if a symlink on the way to a path, such as `current` in `/opt/current/app`, was
    /// made between two Unix times, or is made by this plan.
    fn is_redirected_between(
        &mut self,
        path: &Path,
        from: f64,
        to: f64,
    ) -> Result<bool, ModuleError> {
        let mut links = Vec::new();
        self.host.files().resolve_recording_links(path, true, &mut links)?;
        for (link, _) in links {
            let is_planned = !self.host.is_live() && self.host.overlay.nodes.contains_key(&link);
            let stat = self.host.files().stat_resolved(&link)?;
            if is_planned || stat.is_some_and(|stat| (from..=to).contains(&stat.times.2)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns true if the ctime of a path, or of anything below it, lies between two Unix times,
    /// or if this plan writes it.
    fn changed_between(
        &mut self,
        path: &Path,
        from: f64,
        to: f64,
        depth: u32,
    ) -> Result<bool, ModuleError> {
        if !self.host.is_live() && matches!(self.host.overlay().nodes.get(path), Some(Some(_))) {
            return Ok(true);
        }
        for stat in [self.host.files().stat(path)?, self.host.files().stat_followed(path)?]
            .into_iter()
            .flatten()
        {
            // A time in the future means that the clock was set back, not that the file is new.
            if (from..=to).contains(&stat.times.2) {
                return Ok(true);
            }
            if stat.kind == crate::files::FileKind::Directory && depth < MAX_WATCH_DEPTH {
                for name in self.host.files().entry_names(path)?.unwrap_or_default() {
                    if self.changed_between(&path.join(name), from, to, depth + 1)? {
                        return Ok(true);
                    }
                }
                break;
            }
        }
        Ok(false)
    }

    /// Returns true if an earlier task of this plan changes the unit, so that the running one says nothing.
    pub fn is_predicted(&mut self, name: &str) -> bool {
        self.host.planned_state(KIND, &self.overlay_key(name)).is_some()
    }

    /// Stores a unit's predicted state in the overlay. Does nothing in an apply.
    fn store_prediction(&mut self, name: &str, unit: &Unit) {
        if !self.host.is_live() {
            let key = self.overlay_key(name);
            self.host.overlay().set_state(KIND, &key, unit.to_value());
        }
    }

    /// Returns the unit's key in the overlay: its name, prefixed with the scope unless that is the
    /// system.
    fn overlay_key(&self, name: &str) -> String {
        match self.scope {
            Scope::System => name.to_string(),
            Scope::User => format!("user {name}"),
            Scope::Global => format!("global {name}"),
        }
    }

    /// Reads a unit's properties with `systemctl show`. The global scope has no manager, and so no
    /// properties.
    fn systemctl_show(&mut self, name: &str) -> Result<Unit, ModuleError> {
        if self.scope == Scope::Global {
            return Ok(Unit::default());
        }
        let output = self.query_systemctl(&["show", name])?;
        if output.success() {
            return Ok(Unit::parse(&output.stdout_text()));
        }
        let stderr = output.stderr_text();
        let failure =
            Failure::new(format!("systemctl cannot report the state of {name}: {}", stderr.trim()));
        Err(
            match stderr.contains("not been booted with systemd")
                || stderr.contains("Failed to connect to bus")
            {
                true if self.scope == Scope::User => failure
                    .hint("is the user logged in, or `loginctl enable-linger` set for it?")
                    .into(),
                true => failure
                    .hint("this host is not running systemd; use the module `service`")
                    .into(),
                false => failure.into(),
            },
        )
    }

    fn not_found_error(&mut self, name: &str) -> ModuleError {
        let stem = name.strip_suffix(".service").unwrap_or(name);
        // The list takes as long as a reload, and nobody reads the errors of a recheck.
        let listed = (!self.host.run.is_recheck)
            .then(|| self.query_systemctl(&["list-unit-files", "--no-legend", "--no-pager"]));
        let listed = listed.and_then(Result::ok).map(|o| o.stdout_text()).unwrap_or_default();
        let names: Vec<&str> = listed.lines().filter_map(|l| l.split_whitespace().next()).collect();
        let suggestion = protocol::arguments::closest_match(
            stem,
            names.iter().filter_map(|n| n.strip_suffix(".service")),
        );
        let failure = Failure::new(format!(
            "Could not find the requested service {stem}: systemd has no unit {name}"
        ));
        let failure =
            failure.hint(suggestion.map_or("is its package installed?".to_string(), |n| {
                format!("did you mean `{n}`?")
            }));
        // Generators make units of many kinds of files, such as fstab and init scripts.
        let is_removed_by_plan = self.host.planned_state(KIND, &self.overlay_key(name)).is_some();
        if is_removed_by_plan { failure.into() } else { self.host.defer_failure_in_plan(failure) }
    }

    /// Builds the error for a failed start, stop, restart or reload, with the unit's state and its
    /// last log lines.
    fn action_error(&mut self, verb: &str, name: &str, output: &Output) -> ModuleError {
        let stderr = output.stderr_text();
        let log = self.recent_log(name);
        let state = self
            .systemctl_show(name)
            .map(|u| format!("{} ({})", u.property("ActiveState"), u.property("Result")))
            .unwrap_or_default();
        let mut message = format!("Unable to {verb} service {name}: it is {state}");
        for text in [stderr.trim(), log.trim()].iter().filter(|t| !t.is_empty()) {
            message.push('\n');
            message.push_str(text);
        }
        Failure::new(message)
            .hint(format!("see `journalctl -u {name}` on the host"))
            .with("rc", output.code)
            .into()
    }

    /// Returns the unit's last log lines for an error message; empty if the journal cannot be read.
    fn recent_log(&mut self, name: &str) -> String {
        let scope = if self.scope == Scope::User { "--user" } else { "--system" };
        let log = Command::new([
            "journalctl",
            scope,
            "--no-pager",
            "-q",
            "-o",
            "cat",
            "-n",
            "8",
            "-u",
            name,
        ]);
        self.host.query(&log).map(|o| o.stdout_text()).unwrap_or_default()
    }

    /// Runs a modifying `systemctl` command, except in a plan, and fails with the message
    /// `error_context` if it does not succeed.
    fn run_systemctl_checked(
        &mut self,
        args: &[&str],
        error_context: &str,
    ) -> Result<(), ModuleError> {
        match self.run_systemctl(args)? {
            Some(output) => output.require_success(error_context).map(|_| ()),
            None => Ok(()),
        }
    }

    /// Runs a read-only `systemctl` command, in plans too.
    fn query_systemctl(&mut self, args: &[&str]) -> Result<Output, ModuleError> {
        let command = self.systemctl_command(args);
        self.host.query(&command)
    }

    /// Runs a modifying `systemctl` command and returns its output, whatever the exit code; `None`
    /// in a plan.
    fn run_systemctl(&mut self, args: &[&str]) -> Result<Option<Output>, ModuleError> {
        if let Some(unit) =
            args.last().filter(|word| self.scope == Scope::System && !word.starts_with("daemon-"))
        {
            self.host.check_unit_privileges(unit);
        }
        if let ["start" | "restart", .., name] = args
            && self.host.is_live()
        {
            self.host.remember_started_unit(self.scope, name);
        }
        let command = self.systemctl_command(args);
        self.host.run_mutating(&command)
    }

    fn systemctl_command(&self, args: &[&str]) -> Command {
        let scope: &[&str] = match self.scope {
            Scope::System => &[],
            Scope::User => &["--user"],
            Scope::Global => &["--global"],
        };
        let (verb, rest) = args.split_first().map_or(("", args), |(v, r)| (*v, r));
        let mut command = Command::new(["systemctl"].iter().chain(scope).copied());
        command.argv.push(verb.to_string());
        let (options, names): (Vec<&str>, Vec<&str>) =
            rest.iter().partition(|w| w.starts_with("--"));
        command.argv.extend(options.iter().map(|w| w.to_string()));
        if !names.is_empty() {
            command.argv.push("--".into());
            command.argv.extend(names.iter().map(|w| w.to_string()));
        }
        command.environment.push(("SYSTEMD_PAGER".into(), "cat".into()));
        command.environment.push(("LC_ALL".into(), "C".into()));
        if self.scope == Scope::User && self.host.env_var("XDG_RUNTIME_DIR").is_none() {
            let directory = format!("/run/user/{}", rustix::process::geteuid().as_raw());
            command.environment.push(("XDG_RUNTIME_DIR".into(), directory));
        }
        command
    }
}

/// Returns the Unix times of a running unit's start and of now.
fn running_period(unit: &Unit) -> Option<(f64, f64)> {
    let started = unit.started_at().filter(|_| unit.is_running())?;
    let clock = |id| {
        let t = rustix::time::clock_gettime(id);
        t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
    };
    let (now, uptime) =
        (clock(rustix::time::ClockId::Realtime), clock(rustix::time::ClockId::Monotonic));
    Some((now - uptime + started as f64 / 1e6, now))
}

/// Returns the unit's own name if `name` is only an alias of it.
fn alias_target(name: &str, unit: &Unit) -> Option<String> {
    let id = unit.property("Id");
    (!id.is_empty() && id != name && unit.exists()).then(|| id.to_owned())
}

fn unit_from_value(state: &Value) -> Unit {
    let properties =
        state.as_map().into_iter().flatten().map(|(k, v)| (k.to_string(), v.to_string())).collect();
    Unit { properties }
}

/// A pseudo-property that marks a unit which an earlier task of the plan may install, and names
/// that task's action. The unit's other properties hold what the plan has set.
const POSSIBLY_CREATED_BY: &str = "(brought by)";
