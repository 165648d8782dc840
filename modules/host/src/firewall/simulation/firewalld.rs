//! Simulates firewalld's zones, by replaying a plan's edits on their present settings.

use crate::Command;
use crate::firewall::zones::{SETTING_KINDS, Zone};
use crate::firewall::{Firewall, OpenPorts};
use formats::shell::split_words;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};

/// One configuration of a zone.
#[derive(Debug, Clone, Copy)]
pub struct ZoneConfig<'a> {
    /// `firewall-cmd` or `firewall-offline-cmd`.
    pub program: &'a str,
    /// The zone, or `None` for the default zone.
    pub zone: Option<&'a str>,
    /// True for the permanent configuration, false for the runtime configuration.
    pub is_permanent: bool,
}

/// A change to a zone.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ZoneEdit {
    /// Adds or removes a setting.
    Set {
        /// The word that completes `--add-`, such as `port`.
        kind: String,
        /// The option's value. Empty for a flag such as `masquerade`.
        value: String,
        /// True to add the setting.
        is_enabled: bool,
    },
    /// Deletes the zone with all its settings.
    Delete,
}

#[derive(Serialize, Deserialize)]
struct PlannedEdit {
    zone: String,
    edit: ZoneEdit,
}

impl PlannedEdit {
    fn affects(&self, zone: &str, setting_kind: &str) -> bool {
        match &self.edit {
            ZoneEdit::Delete => self.zone == zone,
            // An interface leaves its previous zone.
            ZoneEdit::Set { kind, is_enabled, .. } => {
                kind == setting_kind && (self.zone == zone || kind == "interface" && *is_enabled)
            }
        }
    }

    /// Applies the edit to a zone's settings of one kind.
    fn replay(&self, zone: &str, kind: &str, values: &mut Vec<String>) {
        if !self.affects(zone, kind) {
            return;
        }
        let ZoneEdit::Set { value, is_enabled, .. } = &self.edit else { return values.clear() };
        match parse_ports(kind, value) {
            Some(ports) => edit_ports(values, &ports, *is_enabled),
            None => {
                values.retain(|other| !includes(kind, other, value));
                values.extend((*is_enabled && self.zone == zone).then(|| value.clone()));
            }
        }
    }
}

fn parse_ports(kind: &str, value: &str) -> Option<OpenPorts> {
    OpenPorts::parse(value, None).ok().filter(|_| kind == "port")
}

/// Returns true if a zone with the setting `existing` has the setting `value` too.
fn includes(kind: &str, existing: &str, value: &str) -> bool {
    if let Some((existing, ports)) = parse_ports(kind, existing).zip(parse_ports(kind, value)) {
        return existing.traffic().contains(&ports.traffic());
    }
    let is_same_rule =
        || rule_parts(value).is_some_and(|parts| Some(parts) == rule_parts(existing));
    existing == value || kind == "rich-rule" && is_same_rule()
}

/// Returns the words of a rich rule, each with the element that it belongs to. firewalld quotes and
/// orders them in its own way.
fn rule_parts(rule: &str) -> Option<Vec<(String, String)>> {
    let (mut parts, mut element) = (Vec::new(), String::new());
    for word in split_words(rule).ok()? {
        let (owner, word) = match word.split_once('=') {
            Some(("family" | "priority", _)) => ("rule".to_owned(), word),
            Some(_) => (element.clone(), word),
            None if word == "limit" || word.eq_ignore_ascii_case("not") => {
                (element.clone(), word.to_ascii_lowercase())
            }
            None => {
                element.clone_from(&word);
                (String::new(), word)
            }
        };
        parts.push((owner, word));
    }
    parts.sort();
    Some(parts)
}

/// Opens or closes ports as firewalld does: it merges overlapping ranges, and splits a range.
fn edit_ports(values: &mut Vec<String>, ports: &OpenPorts, is_enabled: bool) {
    let mut merged = ports.clone();
    for value in std::mem::take(values) {
        let Some(open) = parse_ports("port", &value).filter(|open| open.overlaps(ports)) else {
            values.push(value);
            continue;
        };
        (merged.first, merged.last) = (merged.first.min(open.first), merged.last.max(open.last));
        if !is_enabled && open.first < ports.first {
            values.push(OpenPorts { last: ports.first - 1, ..open.clone() }.to_string());
        }
        if !is_enabled && ports.last < open.last {
            values.push(OpenPorts { first: ports.last + 1, ..open }.to_string());
        }
    }
    values.extend(is_enabled.then(|| merged.to_string()));
}

fn key(is_permanent: bool) -> &'static str {
    if is_permanent { "firewalld permanent" } else { "firewalld runtime" }
}

impl Firewall<'_> {
    /// Makes an edit to the simulated zone. Does nothing in an apply.
    ///
    /// # Errors
    /// firewalld's program cannot be started.
    pub fn simulate_zone(&mut self, at: ZoneConfig<'_>, edit: ZoneEdit) -> Result<(), ModuleError> {
        if self.host.is_live() {
            return Ok(());
        }
        let zone = self.zone_name(at)?;
        self.push_edit(key(at.is_permanent), &PlannedEdit { zone, edit })
    }

    /// Returns true if this plan changes a zone's settings of a kind.
    ///
    /// # Errors
    /// See [`Firewall::simulate_zone`].
    pub fn is_zone_edited(&mut self, at: ZoneConfig<'_>, kind: &str) -> Result<bool, ModuleError> {
        let edits: Vec<PlannedEdit> = self.planned_edits(key(at.is_permanent))?;
        if edits.is_empty() {
            return Ok(false);
        }
        let zone = self.zone_name(at)?;
        Ok(edits.iter().any(|edit| edit.affects(&zone, kind)))
    }

    /// Returns a zone's settings of a kind after this plan's earlier tasks, given the present ones.
    ///
    /// # Errors
    /// See [`Firewall::simulate_zone`].
    pub fn simulated_settings(
        &mut self,
        at: ZoneConfig<'_>,
        kind: &str,
        mut values: Vec<String>,
    ) -> Result<Vec<String>, ModuleError> {
        let edits: Vec<PlannedEdit> = self.planned_edits(key(at.is_permanent))?;
        if !edits.is_empty() {
            let zone = self.zone_name(at)?;
            edits.iter().for_each(|edit| edit.replay(&zone, kind, &mut values));
        }
        Ok(values)
    }

    /// Returns true if a zone has a setting after this plan's earlier tasks. `present` has those of
    /// the zone's present settings that may include it.
    ///
    /// # Errors
    /// See [`Firewall::simulate_zone`].
    pub fn has_simulated_setting(
        &mut self,
        at: ZoneConfig<'_>,
        kind: &str,
        value: &str,
        present: Vec<String>,
    ) -> Result<bool, ModuleError> {
        let values = self.simulated_settings(at, kind, present)?;
        Ok(values.iter().any(|existing| includes(kind, existing, value)))
    }

    /// Returns the zone of an interface after this plan's earlier tasks, given its present zone.
    ///
    /// # Errors
    /// The planned edits cannot be read.
    pub fn simulated_zone_of_interface(
        &mut self,
        is_permanent: bool,
        interface: &str,
        mut bound: Option<String>,
    ) -> Result<Option<String>, ModuleError> {
        for PlannedEdit { zone, edit } in self.planned_edits(key(is_permanent))? {
            match edit {
                ZoneEdit::Set { kind, value, .. } if kind != "interface" || value != interface => {}
                ZoneEdit::Set { is_enabled: true, .. } => bound = Some(zone),
                _ => bound = bound.filter(|bound| *bound != zone),
            }
        }
        Ok(bound)
    }

    /// Applies this plan's edits to the zones of one configuration.
    pub(in crate::firewall) fn replay_zone_edits(
        &mut self,
        zones: &mut [Zone],
        is_permanent: bool,
    ) -> Result<(), ModuleError> {
        let edits: Vec<PlannedEdit> = self.planned_edits(key(is_permanent))?;
        for zone in zones {
            let name = zone.name.clone();
            for (label, kind) in SETTING_KINDS.into_iter().chain([("interfaces", "interface")]) {
                edits.iter().for_each(|edit| edit.replay(&name, kind, zone.values_mut(label)));
            }
        }
        Ok(())
    }

    /// Returns the zone's name. The default zone has none until firewalld is installed.
    fn zone_name(&mut self, at: ZoneConfig<'_>) -> Result<String, ModuleError> {
        if let Some(zone) = at.zone {
            return Ok(zone.to_owned());
        }
        match self.host.query_cached(&Command::new([at.program, "--get-default-zone"])) {
            Err(ModuleError::Unknown(_)) => Ok(String::new()),
            output => Ok(output?.stdout_text().trim().to_owned()),
        }
    }
}
