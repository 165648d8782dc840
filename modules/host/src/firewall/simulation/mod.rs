//! A plan's simulated copy of each firewall's rules.
//!
//! One command can flush a chain, replace a rule or reset a firewall, so a plan cannot track rules
//! one by one. Every module that reads or changes a firewall uses the same copy instead.

pub(crate) mod firewalld;
pub(crate) mod iptables;
pub(crate) mod ufw;

use super::{Firewall, RULE_LOADING_UNITS};
use crate::Command;
use crate::services::systemd::Scope;
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The kind under which the overlay stores each ruleset's planned edits.
const EDITS_KIND: &str = "firewall edits";

impl Firewall<'_> {
    /// Returns the edits that this plan makes to a ruleset, in order. An apply has none.
    fn planned_edits<T: DeserializeOwned>(&mut self, ruleset: &str) -> Result<Vec<T>, ModuleError> {
        let Some(Value::List(edits)) = self.host.planned_state(EDITS_KIND, ruleset) else {
            return Ok(Vec::new());
        };
        let parse = |edit: &Value| serde_json::from_value(edit.to_json()).map_err(storage_error);
        edits.iter().map(parse).collect()
    }

    fn push_edit(&mut self, ruleset: &str, edit: &impl Serialize) -> Result<(), ModuleError> {
        let edit = Value::from_json(&serde_json::to_value(edit).map_err(storage_error)?);
        let earlier = self.host.planned_state(EDITS_KIND, ruleset).unwrap_or_default();
        let edits = earlier.as_list().unwrap_or_default().iter().cloned().chain([edit]);
        self.host.set_planned_state(EDITS_KIND, ruleset, Value::list(edits));
        Ok(())
    }

    /// Checks that the plan stops no running firewall service. Such a service may remove any of the
    /// kernel's rules as it stops.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if it does.
    pub fn require_no_stopped_service(&mut self) -> Result<(), ModuleError> {
        for (name, _) in RULE_LOADING_UNITS {
            let unit = format!("{name}.service");
            if self.host.planned_state(Kind::Unit.name(), &unit).is_some()
                && !self.host.units(Scope::System).observe(&unit)?.is_running()
                && self.host.query(&Command::new(["systemctl", "is-active", &unit]))?.success()
            {
                let reason = format!("the firewall's rules (an earlier task stops {unit})");
                return Err(ModuleError::Unknown(reason));
            }
        }
        Ok(())
    }

    /// Like `require_no_stopped_service`, for a service that the plan starts.
    pub(super) fn require_no_started_service(&mut self) -> Result<(), ModuleError> {
        for (name, _) in RULE_LOADING_UNITS {
            let unit = format!("{name}.service");
            if self.host.planned_state(Kind::Unit.name(), &unit).is_some()
                && self.host.units(Scope::System).observe(&unit)?.is_running()
                && !self.host.query(&Command::new(["systemctl", "is-active", &unit]))?.success()
            {
                let reason = format!("the firewall's rules (an earlier task starts {unit})");
                return Err(ModuleError::Unknown(reason));
            }
        }
        Ok(())
    }
}

fn storage_error(error: serde_json::Error) -> ModuleError {
    ModuleError::failed(format!("cannot keep track of the planned firewall rules: {error}"))
}
