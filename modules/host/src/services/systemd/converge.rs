//! Converges a unit's masked, enabled and running state.

use super::settling::wait_until_settled;
use super::*;
use crate::files::FileKind;

/// The overlay's kind for whether a plan has enabled or disabled a unit. A mask hides that in the
/// unit's state.
const ENABLED_BY_PLAN: &str = "unit links";

impl Units<'_> {
    /// Records the planned changes of a unit that does not exist yet but that an earlier task may
    /// install. Its prior state is unknown, except where this plan has set it.
    pub(super) fn plan_future_unit(
        &mut self,
        name: &str,
        mut unit: Unit,
        desired: &DesiredUnit,
    ) -> ConvergedUnit {
        let creator = unit.property(POSSIBLY_CREATED_BY).to_string();
        let unknown = || Value::unknown(format!("the unit {name} may be installed by {creator}"));
        let planned_property =
            |property: &str| Some(unit.property(property)).filter(|value| !value.is_empty());
        let masked = planned_property("UnitFileState").map(|state| state.starts_with("masked"));
        let enabled = planned_property("UnitFileState").map(|state| state == "enabled");
        let active = planned_property("ActiveState");
        let (needs_action, after) = match desired.run {
            None => (false, ""),
            Some(RunState::Started) => (active != Some("active"), "started"),
            Some(RunState::Stopped) => (active != Some("inactive"), "stopped"),
            Some(RunState::Restarted) => {
                (true, if active == Some("inactive") { "started" } else { "restarted" })
            }
            Some(RunState::Reloaded) => {
                (true, if active == Some("inactive") { "started" } else { "reloaded" })
            }
        };
        let differs = |current: Option<bool>, wanted: Option<bool>| {
            wanted.filter(|wanted| current != Some(*wanted))
        };
        let flag = |current: Option<bool>| current.map_or_else(unknown, Value::Bool);
        let mut changes = Vec::new();
        if let Some(wanted) = differs(masked, desired.masked) {
            changes.push(("masked", flag(masked), Value::Bool(wanted)));
        }
        if let Some(wanted) = differs(enabled, desired.enabled) {
            changes.push(("enabled", flag(enabled), Value::Bool(wanted)));
            self.record_planned_enablement(name, wanted);
        }
        if desired.masked == Some(true) {
            // An apply disables a unit before it masks it.
            changes.reverse();
        }
        if needs_action {
            changes.push(("state", active.map_or_else(unknown, Value::str), Value::str(after)));
        }
        let mut properties = Vec::new();
        match (desired.masked, desired.enabled) {
            (Some(true), _) => properties.push(("UnitFileState", "masked")),
            (_, Some(enabled)) => {
                properties.push(("UnitFileState", if enabled { "enabled" } else { "disabled" }))
            }
            _ => {}
        }
        match desired.run {
            Some(RunState::Stopped) => properties.push(("ActiveState", "inactive")),
            Some(_) => properties.push(("ActiveState", "active")),
            None => {}
        }
        if !changes.is_empty() && self.scope == Scope::System {
            self.host.check_unit_privileges(name);
        }
        for (field, before, after) in changes {
            let has_unknown_state = before.first_unknown().is_some();
            let change = Change::new(Action::Update, KIND, name).field(field, before, after);
            self.host.record_change(Change {
                brought_by: has_unknown_state.then(|| creator.clone()),
                ..change
            });
        }
        unit.properties.extend(
            properties.into_iter().map(|(name, value)| (name.to_string(), value.to_string())),
        );
        self.store_prediction(name, &unit);
        ConvergedUnit { found: Unit::default(), unit }
    }

    /// Masks or unmasks a unit as desired, and updates `unit`.
    pub(super) fn converge_masked(
        &mut self,
        name: &str,
        unit: &mut Unit,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        let Some(masked) = desired.masked.filter(|m| *m != unit.is_masked()) else { return Ok(()) };
        if masked && self.scope == Scope::System {
            // A mask is a link at this file's path.
            let override_path = Path::new("/etc/systemd/system").join(name);
            if self
                .host
                .files()
                .stat(&override_path)?
                .is_some_and(|stat| stat.kind == FileKind::File)
            {
                let failure = Failure::new(format!(
                    "Failed to mask {name}: its unit file {} is at the path that the mask needs",
                    override_path.display()
                ));
                return Err(failure
                    .hint("remove that file first, or stop and disable the unit")
                    .into());
            }
        }
        let verb = if masked { "mask" } else { "unmask" };
        // An alias in `/etc` is a link at the mask's path, which only `--force` replaces.
        let args: &[&str] =
            if desired.force && masked { &[verb, "--force", name] } else { &[verb, name] };
        let change = Change::new(Action::Update, KIND, name).field("masked", !masked, masked);
        self.host.check_changes([&change])?;
        self.run_systemctl_checked(args, &format!("cannot {verb} {name}"))?;
        self.host.record_unchecked(change);
        let state = if masked {
            ("masked", "masked")
        } else {
            ("loaded", if self.has_dependency_links(name) { "enabled" } else { "disabled" })
        };
        self.update_after_action(
            name,
            unit,
            &[("LoadState", state.0), ("UnitFileState", state.1)],
        )?;
        if unit.is_masked() != masked {
            return Err(not_converged_error(name, "masked", masked));
        }
        Ok(())
    }

    /// Stops a unit that has no unit file and removes the links that enable it, as desired. Fails
    /// as not found if it is to be started or enabled, or if nothing is left of it and it is not in
    /// the ledger.
    pub(super) fn remove_fileless_unit(
        &mut self,
        name: &str,
        mut unit: Unit,
        desired: &DesiredUnit,
    ) -> Result<ConvergedUnit, ModuleError> {
        let only_stops_or_disables =
            matches!(desired.run, None | Some(RunState::Stopped)) && desired.enabled != Some(true);
        let links =
            if desired.enabled == Some(false) { self.dependency_links(name) } else { Vec::new() };
        let exists = unit.is_stoppable() || !links.is_empty();
        // A unit that an earlier run removed is already in the desired state.
        if !only_stops_or_disables || !exists && !self.host.is_in_ledger(KIND, name) {
            return Err(self.not_found_error(name));
        }
        let found = unit.clone();
        for link in &links {
            let absent = crate::files::DesiredPath {
                entry: Some(crate::files::Entry::Absent),
                ..Default::default()
            };
            self.host.files().converge(link, &absent)?;
        }
        self.converge_run_state(name, &mut unit, desired)?;
        if !links.is_empty() {
            self.force_daemon_reload()?;
        }
        Ok(ConvergedUnit { found, unit })
    }

    /// Fails if the unit is masked, since it can then be neither started nor enabled.
    pub(super) fn require_unmasked(
        &self,
        verb: &str,
        name: &str,
        unit: &Unit,
    ) -> Result<(), ModuleError> {
        if !unit.is_masked() {
            return Ok(());
        }
        let failure = Failure::new(format!(
            "Unable to {verb} service {name}: the unit is masked, so it cannot be started"
        ));
        Err(failure.hint("unmask it with `masked: false`").into())
    }

    /// Enables or disables a unit as desired, and updates `unit`.
    pub(super) fn converge_enabled(
        &mut self,
        name: &str,
        unit: &mut Unit,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        let Some(enabled) = desired.enabled else { return Ok(()) };
        if !enabled && unit.is_masked() {
            return self.disable_masked(name);
        }
        let before = match (unit.property("UnitFileState"), self.scope) {
            // Only `is-enabled` reports the state of sysvinit scripts and global units.
            ("generated" | "", _) | (_, Scope::Global)
                if self.host.planned_state(KIND, &self.overlay_key(name)).is_none() =>
            {
                self.query_enabled(name, unit)?
            }
            ("indirect", _) => Some(self.are_also_units_enabled(name)?),
            _ => unit.enabled(),
        };
        if before.is_none_or(|b| b == enabled) {
            return Ok(());
        }
        let verb = if enabled { "enable" } else { "disable" };
        if enabled {
            self.require_unmasked(verb, name, unit)?;
        }
        let args: &[&str] =
            if desired.force && enabled { &[verb, "--force", name] } else { &[verb, name] };
        let change = Change::new(Action::Update, KIND, name).field("enabled", !enabled, enabled);
        self.host.check_changes([&change])?;
        self.run_systemctl_checked(args, &format!("cannot {verb} {name}"))?;
        self.host.record_unchecked(change);
        self.record_planned_enablement(name, enabled);
        let expected = [("UnitFileState", if enabled { "enabled" } else { "disabled" })];
        let basic_state = if self.host.is_live() { self.read_basic_state(name)? } else { None };
        match basic_state {
            Some(state) => *unit = state,
            None => self.update_after_action(name, unit, &expected)?,
        }
        if unit.property("UnitFileState") == "indirect"
            && self.are_also_units_enabled(name)? != enabled
        {
            return Err(not_converged_error(name, "enabled", enabled));
        }
        if self.scope != Scope::Global
            && unit.property("UnitFileState") == if enabled { "disabled" } else { "enabled" }
        {
            return Err(not_converged_error(name, "enabled", enabled));
        }
        Ok(())
    }

    /// Asks `systemctl is-enabled`, which also succeeds for a unit that can be neither enabled nor
    /// disabled. Returns `None` for such a unit.
    fn query_enabled(&mut self, name: &str, unit: &Unit) -> Result<Option<bool>, ModuleError> {
        let output = self.query_systemctl(&["is-enabled", name])?;
        Ok(match output.stdout_text().lines().last().unwrap_or_default().trim() {
            "static" | "generated" | "transient" => None,
            "indirect" => Some(self.are_also_units_enabled(name)?),
            // Only the plan has written the unit's file.
            "" | "not-found" if unit.property("UnitFileState") == "static" => None,
            _ => Some(output.success()),
        })
    }

    /// Removes the links that would enable a masked unit again as soon as it is unmasked.
    fn disable_masked(&mut self, name: &str) -> Result<(), ModuleError> {
        if !self.has_dependency_links(name) {
            return Ok(());
        }
        self.host
            .record_change(Change::new(Action::Update, KIND, name).field("enabled", true, false));
        let links =
            self.dependency_links(name).into_iter().map(|link| link.to_string_lossy().into_owned());
        self.host.run_unrecorded(&[Command::new(
            ["rm", "-f", "--"].map(String::from).into_iter().chain(links),
        )])?;
        self.record_planned_enablement(name, false);
        self.force_daemon_reload()
    }

    /// Returns true if another unit wants or requires this one by a link, or will after the earlier
    /// tasks of a plan.
    fn has_dependency_links(&mut self, name: &str) -> bool {
        match self.host.planned_state(ENABLED_BY_PLAN, &self.overlay_key(name)) {
            Some(enabled) => enabled == Value::Bool(true),
            None => !self.dependency_links(name).is_empty(),
        }
    }

    fn record_planned_enablement(&mut self, name: &str, enabled: bool) {
        let key = self.overlay_key(name);
        self.host.set_planned_state(ENABLED_BY_PLAN, &key, Value::Bool(enabled));
    }

    /// For an indirect unit, returns true if the units in its `Also=` are enabled. If it lists
    /// none, it is enabled through a link of another name.
    fn are_also_units_enabled(&mut self, name: &str) -> Result<bool, ModuleError> {
        let text = self.read_unit_file(name).unwrap_or_default();
        let also: Vec<&str> = text
            .lines()
            .filter_map(|l| l.trim().strip_prefix("Also="))
            .flat_map(str::split_whitespace)
            .collect();
        let mut any = also.is_empty();
        for unit in also {
            let output = self.query_systemctl(&["is-enabled", unit])?;
            match output.stdout_text().trim() {
                "enabled" | "enabled-runtime" => any = true,
                "disabled" => return Ok(false),
                _ => {}
            }
        }
        Ok(any)
    }

    /// Starts, stops, restarts or reloads a unit as desired, and updates `unit`.
    pub(super) fn converge_run_state(
        &mut self,
        name: &str,
        unit: &mut Unit,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        let Some(run) = desired.run.filter(|_| unit.property("ActiveState") != "unknown") else {
            return Ok(());
        };
        let before = match unit.property("ActiveState") {
            "" => "inactive",
            // A crash-looping service alternates between the two, and a saved plan must hold in both.
            "activating" => "active",
            state => state,
        }
        .to_string();
        let (verb, after) = match run {
            RunState::Started if unit.is_running() => return Ok(()),
            RunState::Stopped if !unit.is_stoppable() => return Ok(()),
            RunState::Reloaded if unit.is_running() => ("reload", "reloaded"),
            RunState::Started | RunState::Reloaded => ("start", "started"),
            RunState::Stopped => ("stop", "stopped"),
            RunState::Restarted => {
                ("restart", if unit.is_running() { "restarted" } else { "started" })
            }
        };
        if run != RunState::Stopped {
            self.require_unmasked(verb, name, unit)?;
        }
        self.host.record_change(Change::new(Action::Update, KIND, name).field(
            "state",
            before.as_str(),
            after,
        ));
        // systemd would use the unit file as it was when it last read it.
        if run != RunState::Stopped
            && self.host.is_live()
            && unit.property("NeedDaemonReload") == "yes"
        {
            self.force_daemon_reload()?;
        }
        if verb == "reload" && self.host.is_live() {
            wait_until_settled(unit);
        }
        let args: &[&str] =
            if desired.no_block { &[verb, "--no-block", name] } else { &[verb, name] };
        let output = self.run_systemctl(args)?;
        if let Some(output) = output.filter(|o| !o.success()) {
            return Err(self.action_error(verb, name, &output));
        }
        let stopped = run == RunState::Stopped;
        self.update_after_action(
            name,
            unit,
            if stopped {
                &[("ActiveState", "inactive"), ("SubState", "dead")]
            } else {
                &[("ActiveState", "active"), ("SubState", "running")]
            },
        )?;
        if self.host.is_live()
            && !desired.no_block
            && (if stopped { unit.is_stoppable() } else { unit.has_failed() })
        {
            return Err(self.action_error(verb, name, &Output { code: 0, ..Output::default() }));
        }
        if self.host.is_live() && !stopped {
            self.host.note_starting_service(unit);
        }
        Ok(())
    }

    /// Updates `unit` after an action: an apply reads its state again, a plan sets the `expected`
    /// properties and stores them in the overlay.
    pub(super) fn update_after_action(
        &mut self,
        name: &str,
        unit: &mut Unit,
        expected: &[(&str, &str)],
    ) -> Result<(), ModuleError> {
        if self.host.is_live() {
            *unit = if self.is_offline()? {
                self.state_from_files(name)?
            } else {
                self.systemctl_show(name)?
            };
        } else {
            for (property, value) in expected {
                unit.properties.insert(property.to_string(), value.to_string());
            }
            self.store_prediction(name, unit);
        }
        Ok(())
    }
}

/// Returns a placeholder for a unit of unknown state that the earlier planned action `creator` may
/// install.
pub(super) fn placeholder_unit(creator: String) -> Unit {
    Unit {
        properties: [
            ("LoadState".to_string(), "loaded".to_string()),
            (POSSIBLY_CREATED_BY.to_string(), creator),
        ]
        .into_iter()
        .collect(),
    }
}

/// Predicts the state of a unit whose file, with this `content`, only the plan has written.
/// `linked`: another unit wants or requires it by a link.
pub(super) fn predict_from_unit_file(content: &str, linked: bool) -> Unit {
    let enabled = match content.lines().any(|l| l.trim() == "[Install]") {
        _ if linked => "enabled",
        true => "disabled",
        false => "static",
    };
    Unit::parse(&format!(
        "LoadState=loaded\nActiveState=inactive\nSubState=dead\nUnitFileState={enabled}"
    ))
}

fn not_converged_error(name: &str, attribute: &str, wanted: bool) -> ModuleError {
    ModuleError::failed(format!(
        "{name} did not converge: `{attribute}` is still {}, though systemctl reported no error",
        !wanted
    ))
}
