//! The port filter: an nftables table that enforces the restrictions which no firewall enforces. It
//! consists of ordinary files and a unit, so plans, undo and the lockout guard need no model of it.

use super::filter_entries::{FilterEntries, TABLE};
use super::nftables_json::parse_filters;
use super::rules::Traffic;
use super::{Firewall, OpenPorts, program_path};
use crate::Command;
use crate::files::{DesiredPath, Entry};
use crate::services::systemd::{DesiredUnit, RunState, Scope};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

pub(crate) const UNIT: &str = "engine-firewall.service";
const UNIT_FILE: &str = "/etc/systemd/system/engine-firewall.service";
const SAVED_FILE: &str = "/etc/nftables-engine.nft";

/// Replaces the saved entries until the next boot, for tasks with `permanent: false`.
const TEMPORARY_FILE: &str = "/run/nftables-engine.nft";

/// A pattern, unlike a name, may match nothing.
const INCLUDE_TEMPORARY_FILE: &str = "include \"/run/nftables-engine*.nft\"\n";

/// `nftables.service` flushes all tables whenever it starts, reloads or stops.
const DROP_IN_DIRECTORY: &str = "/etc/systemd/system/nftables.service.d";
const DROP_IN_FILE: &str = "/etc/systemd/system/nftables.service.d/engine-firewall.conf";

/// The overlay's kind for the mark that a plan has loaded the table.
const LOADED_BY_PLAN: &str = "loaded port filter";

/// The entries in force, and those after a reboot.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct PortFilter {
    pub(super) running: FilterEntries,
    pub(super) saved: FilterEntries,
}

impl PortFilter {
    /// Returns the filter after an edit, which is saved if it is `permanent`.
    pub(super) fn edited(&self, permanent: bool, edit: impl Fn(&mut FilterEntries)) -> PortFilter {
        let mut filter = self.clone();
        for entries in
            [&mut filter.running].into_iter().chain(permanent.then_some(&mut filter.saved))
        {
            edit(entries);
            entries.normalise();
        }
        filter
    }

    pub(super) fn is_empty(&self) -> bool {
        self.running.blocked.is_empty() && self.saved.blocked.is_empty()
    }

    /// Returns the entries of one list that this filter has and `other` lacks.
    fn beyond(
        &self,
        other: &PortFilter,
        list: fn(&FilterEntries) -> &Vec<OpenPorts>,
    ) -> Vec<OpenPorts> {
        let mut found = Vec::new();
        for (ours, theirs) in [(&self.running, &other.running), (&self.saved, &other.saved)] {
            for ports in list(ours) {
                if !list(theirs).contains(ports) && !found.contains(ports) {
                    found.push(ports.clone());
                }
            }
        }
        found
    }

    /// Returns the changes that lead to `after`. Of the exceptions, only `own_rules` are listed.
    pub(super) fn changes_to(&self, after: &PortFilter, own_rules: &[OpenPorts]) -> Vec<Change> {
        let mut changes = Vec::new();
        for (action, from, to) in [(Action::Create, self, after), (Action::Delete, after, self)] {
            let allowed = to.beyond(from, |entries| &entries.allowed).into_iter();
            let allowed = allowed.filter(|ports| own_rules.contains(ports));
            changes.extend(allowed.map(|ports| Change::new(action, Kind::Port, ports.to_string())));
            for ports in to.beyond(from, |entries| &entries.blocked) {
                changes.push(Change::new(action, Kind::PortFilter, ports.to_string()));
            }
        }
        changes
    }
}

impl Firewall<'_> {
    pub(super) fn read_port_filter(&mut self) -> Result<PortFilter, ModuleError> {
        let saved = FilterEntries::parse(&self.read_text(SAVED_FILE)?);
        let temporary = self.read_text(TEMPORARY_FILE)?;
        let running =
            if temporary.is_empty() { saved.clone() } else { FilterEntries::parse(&temporary) };
        Ok(PortFilter { running, saved })
    }

    /// Edits the filter, and does nothing if that leaves it as it is.
    pub(super) fn edit_port_filter(
        &mut self,
        permanent: bool,
        own_rules: &[OpenPorts],
        edit: impl Fn(&mut FilterEntries),
    ) -> Result<(), ModuleError> {
        let before = self.read_port_filter()?;
        let after = before.edited(permanent, edit);
        if after == before {
            return Ok(());
        }
        self.write_port_filter(&after, before.changes_to(&after, own_rules))
    }

    /// Records `changes`, and puts the filter in force. An empty filter leaves nothing on the host.
    pub(super) fn write_port_filter(
        &mut self,
        filter: &PortFilter,
        changes: Vec<Change>,
    ) -> Result<(), ModuleError> {
        let nft = if filter.is_empty() { None } else { Some(self.require_nft_and_systemd()?) };
        for change in changes {
            // A stopped firewall may have got the same rule.
            let is_same = |other: &Change| {
                (other.action, &other.kind, &other.name)
                    == (change.action, &change.kind, &change.name)
            };
            if !self.host.changes().iter().any(is_same) {
                self.host.mark_as_recorded_by_files(&change);
                self.host.record_change(change);
            }
        }
        // The filter serves all projects, so the ledger records its files and its unit for none.
        self.host.untracked(|host| match &nft {
            Some(nft) => host.firewall().install_port_filter(filter, nft),
            None => host.firewall().remove_port_filter(),
        })
    }

    /// Returns the path of `nft`.
    fn require_nft_and_systemd(&mut self) -> Result<String, ModuleError> {
        let (missing, hint) = match program_path("nft") {
            Some(nft) if self.host.runs_systemd() => return Ok(nft.display().to_string()),
            Some(_) => ("systemd", "start a firewall in an earlier task"),
            None => {
                ("nft", "install the package nftables, or start a firewall, in an earlier task")
            }
        };
        let message =
            format!("cannot restrict the ports: no firewall does, and the host lacks {missing}");
        Err(self.host.defer_failure(Failure::new(message).hint(hint)))
    }

    fn install_port_filter(&mut self, filter: &PortFilter, nft: &str) -> Result<(), ModuleError> {
        let changes_before = self.host.count_changes();
        let is_loaded = self.is_table_loaded(&filter.running)?;
        self.write_shared_file(SAVED_FILE, &(filter.saved.render() + INCLUDE_TEMPORARY_FILE))?;
        if filter.running == filter.saved {
            self.remove_path(TEMPORARY_FILE)?;
        } else {
            self.write_shared_file(TEMPORARY_FILE, &filter.running.render())?;
        }
        let has_new_rules = self.host.count_changes() > changes_before;
        if !is_loaded && !has_new_rules && self.host.is_drift_check() {
            // A drift check ignores mere events, such as a reload.
            let change = Change::new(Action::Update, Kind::Unit, UNIT);
            self.host.record_change(change.field("state", "its rules are not in force", "started"));
        }

        let load = format!("{nft} -f {SAVED_FILE}");
        let changes_before = self.host.count_changes();
        self.write_shared_file(UNIT_FILE, &unit_text(&load, nft))?;
        let directory =
            DesiredPath { entry: Some(Entry::Directory), follow: true, ..DesiredPath::default() };
        self.host.files().converge(Path::new(DROP_IN_DIRECTORY), &directory)?;
        let drop_in =
            format!("[Service]\nExecStartPost=-{load}\nExecReload=-{load}\nExecStopPost=-{load}\n");
        self.write_shared_file(DROP_IN_FILE, &drop_in)?;

        let run = if is_loaded && !has_new_rules { RunState::Started } else { RunState::Reloaded };
        let desired = DesiredUnit { run: Some(run), enabled: Some(true), ..DesiredUnit::default() };
        if self.host.count_changes() > changes_before {
            self.host.units(Scope::System).daemon_reload_if_needed()?;
        }
        self.host.units(Scope::System).converge(UNIT, &desired)?;
        self.host.set_planned_state(LOADED_BY_PLAN, TABLE, Value::Bool(true));
        if self.host.is_live()
            && run == RunState::Reloaded
            && !self.is_table_loaded(&filter.running)?
        {
            return Err(ModuleError::failed(format!(
                "the port filter did not converge: the table {TABLE} differs from {SAVED_FILE}"
            )));
        }
        Ok(())
    }

    fn remove_port_filter(&mut self) -> Result<(), ModuleError> {
        if self.host.files().read_if_exists(Path::new(UNIT_FILE))?.is_some() {
            let (run, enabled) = (Some(RunState::Stopped), Some(false));
            let desired = DesiredUnit { run, enabled, ..DesiredUnit::default() };
            self.host.units(Scope::System).converge(UNIT, &desired)?;
        }
        for path in [DROP_IN_FILE, UNIT_FILE, TEMPORARY_FILE, SAVED_FILE] {
            self.remove_path(path)?;
        }
        let names = self.host.files().list(Path::new(DROP_IN_DIRECTORY));
        if matches!(names, Ok(Some(names)) if names.is_empty()) {
            self.remove_path(DROP_IN_DIRECTORY)?;
        }
        // The drop-in loads the table even while the unit is stopped.
        if self.host.is_live() && self.loaded_verdicts()?.is_some() {
            self.run_change(
                ["nft", "delete", "table", "inet", TABLE],
                "cannot remove the port filter",
            )?;
        }
        self.host.units(Scope::System).unload_removed_unit(UNIT)
    }

    fn remove_path(&mut self, path: &str) -> Result<(), ModuleError> {
        // No other task creates these paths, so a plan need not allow for that.
        if self.host.files().stat_resolved(Path::new(path))?.is_none() {
            return Ok(());
        }
        let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
        self.host.files().converge(Path::new(path), &absent).map(drop)
    }

    /// Returns true if the kernel has these entries, or a plan has loaded the table.
    fn is_table_loaded(&mut self, entries: &FilterEntries) -> Result<bool, ModuleError> {
        if self.host.planned_state(LOADED_BY_PLAN, TABLE).is_some() {
            return Ok(true);
        }
        Ok(self.loaded_verdicts()? == Some(entries.verdicts()))
    }

    /// Reads the kernel's table in the form of [`FilterEntries::verdicts`]. `None` if it is missing.
    fn loaded_verdicts(&mut self) -> Result<Option<Vec<(Traffic, bool)>>, ModuleError> {
        let output =
            self.host.query(&Command::new(["nft", "-j", "list", "table", "inet", TABLE]))?;
        if !output.success() {
            return Ok(None);
        }
        let json = serde_json::from_slice(&output.stdout)
            .map_err(|error| ModuleError::failed(format!("cannot read nft's ruleset: {error}")))?;
        let rules = parse_filters(&json, None).into_iter().flat_map(|filter| filter.rules);
        Ok(Some(
            rules
                .filter(|rule| !rule.is_default())
                .map(|rule| (rule.traffic, rule.accepts))
                .collect(),
        ))
    }
}

fn unit_text(load: &str, nft: &str) -> String {
    format!(
        "[Unit]\nDescription=Port filter of engine's firewall tasks\nDefaultDependencies=no\n\
         Wants=network-pre.target\nBefore=network-pre.target\n\n\
         [Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart={load}\nExecReload={load}\n\
         ExecStop=-{nft} delete table inet {TABLE}\n\n[Install]\nWantedBy=sysinit.target\n"
    )
}
