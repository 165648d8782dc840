//! Adds and removes rules: records the changes, makes or simulates them, and reads the result back.

use super::rules::{Filter, Ruleset};
use super::{Backend, Firewall, KIND, OpenPorts};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;

/// Whether the rule for some ports should exist. `None` leaves that ruleset as it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Edit {
    pub(crate) ports: OpenPorts,
    pub(crate) running: Option<bool>,
    pub(crate) saved: Option<bool>,
}

impl Edit {
    pub(crate) fn new(ports: OpenPorts, open: bool, permanent: bool) -> Edit {
        Edit { ports, running: Some(open), saved: permanent.then_some(open) }
    }

    /// Returns the part of the edit that would change `ruleset`.
    pub(super) fn pending_in(&self, ruleset: &Ruleset, backend: Backend) -> Option<Edit> {
        let traffic = self.ports.traffic();
        let differs = |filters: &[Filter], open: bool| {
            filters.iter().any(|filter| {
                if open {
                    filter.lacks_rule_for(&traffic)
                } else {
                    !filter.removable_rules(&traffic).is_empty()
                }
            })
        };
        // ufw saves every change.
        let saved = if backend == Backend::Ufw { self.running } else { self.saved };
        let running = self.running.filter(|open| differs(&ruleset.running, *open));
        let saved = saved.filter(|open| differs(&ruleset.saved, *open));
        running.or(saved).map(|_| Edit { ports: self.ports.clone(), running, saved })
    }

    fn to_change(&self, is_firewall_running: bool) -> Change {
        let action = match (self.running, self.saved) {
            (Some(true), _) => Action::Create,
            (None, Some(true)) if !is_firewall_running => Action::Create,
            (None, Some(true)) => Action::Update,
            _ => Action::Delete,
        };
        let mut change = Change::new(action, KIND, self.ports.to_string());
        for (field, open) in [("open", self.running), ("permanent", self.saved)] {
            if let Some(open) = open {
                change = change.field(field, !open, open);
            }
        }
        change
    }
}

impl Ruleset {
    /// Returns the rules as they will be after the edits.
    pub(super) fn with_edits(mut self, edits: &[Edit], backend: Backend) -> Ruleset {
        let inserts_first = matches!(backend, Backend::Nftables | Backend::Iptables);
        for edit in edits {
            for (filters, open) in
                [(&mut self.running, edit.running), (&mut self.saved, edit.saved)]
            {
                for filter in filters {
                    match open {
                        Some(true) => filter.add(&edit.ports, inserts_first),
                        Some(false) => filter.remove(&edit.ports.traffic()),
                        None => {}
                    }
                }
            }
        }
        self
    }
}

impl Firewall<'_> {
    /// Adds or removes one rule, whatever other rules allow. Prune and undo use this.
    pub(crate) fn edit_rule(
        &mut self,
        backend: Backend,
        zone: Option<&str>,
        edit: &Edit,
    ) -> Result<(), ModuleError> {
        let ruleset = self.read_rules(backend, zone)?;
        let pending = edit.pending_in(&ruleset, backend);
        self.apply_edits(backend, zone, ruleset, pending.as_slice()).map(drop)
    }

    /// Returns the firewall's rules, with the plan's earlier changes applied.
    pub(super) fn read_rules(
        &mut self,
        backend: Backend,
        zone: Option<&str>,
    ) -> Result<Ruleset, ModuleError> {
        self.require_no_stopped_service()?;
        let ruleset = match backend {
            Backend::Firewalld => self.read_firewalld(zone)?,
            Backend::Ufw => self.read_ufw()?,
            Backend::Nftables => self.read_nftables()?,
            Backend::Iptables => self.read_iptables()?,
        };
        if self.host.is_live() {
            return Ok(ruleset);
        }
        let prefix = overlay_key_prefix(backend, zone);
        let planned_edit = |(key, state): (&str, &Value)| {
            let flag = |name: &str| state.get(name).and_then(Value::as_bool);
            let ports = OpenPorts::from_name(key.strip_prefix(&prefix)?).ok()?;
            Some(Edit { ports, running: flag("open"), saved: flag("permanent") })
        };
        let planned: Vec<Edit> =
            self.host.overlay.states_of(KIND).filter_map(planned_edit).collect();
        Ok(ruleset.with_edits(&planned, backend))
    }

    /// Makes the edits, which must be pending in `before`, in order. Returns the resulting rules.
    pub(super) fn apply_edits(
        &mut self,
        backend: Backend,
        zone: Option<&str>,
        before: Ruleset,
        edits: &[Edit],
    ) -> Result<Ruleset, ModuleError> {
        if edits.is_empty() {
            return Ok(before);
        }
        for edit in edits {
            let change = edit.to_change(!before.running.is_empty());
            self.host.before_port_change(&change, &edit.ports, backend, zone);
            self.host.record_change(change);
        }
        match backend {
            Backend::Firewalld => self.change_firewalld(&before, edits)?,
            Backend::Ufw => self.change_ufw(&before, edits)?,
            Backend::Nftables => self.change_nftables(&before, edits)?,
            Backend::Iptables => self.change_iptables(&before, edits)?,
        }
        if !self.host.is_live() {
            // The simulation lacks nftables, a firewall that is not installed yet, and the file that
            // `iptables-save` writes.
            let simulated = match backend {
                Backend::Nftables => before.clone(),
                _ => self.read_rules(backend, zone)?,
            };
            for edit in edits.iter().filter_map(|edit| edit.pending_in(&simulated, backend)) {
                self.store_prediction(backend, zone, &edit);
            }
            return Ok(before.with_edits(edits, backend));
        }
        let after = self.read_rules(backend, zone)?;
        let Some(edit) = edits.iter().find_map(|edit| edit.pending_in(&after, backend)) else {
            return Ok(after);
        };
        let failure = Failure::new(format!(
            "{} did not converge: {} reported no error, but it is still {}",
            edit.ports,
            backend.name(),
            if edit.running.or(edit.saved) == Some(true) { "closed" } else { "open" }
        ));
        Err(failure.hint("another firewall rule on this host takes precedence").into())
    }

    fn store_prediction(&mut self, backend: Backend, zone: Option<&str>, edit: &Edit) {
        let key = format!("{}{}", overlay_key_prefix(backend, zone), edit.ports);
        let earlier = self.host.planned_state(KIND, &key);
        let flag = |name: &str, open: Option<bool>| {
            open.or_else(|| earlier.as_ref()?.get(name)?.as_bool()).map_or(Value::Null, Value::from)
        };
        let state = Value::map([
            ("open", flag("open", edit.running)),
            ("permanent", flag("permanent", edit.saved)),
        ]);
        self.host.overlay().set_state(KIND, &key, state);
    }
}

/// Returns the start of the keys under which the overlay stores a firewall's planned rules.
fn overlay_key_prefix(backend: Backend, zone: Option<&str>) -> String {
    format!("{} {} ", backend.name(), zone.unwrap_or_default())
}
