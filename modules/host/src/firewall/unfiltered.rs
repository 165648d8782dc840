//! Handles a task's ports while no firewall filters them. An apply cannot start a firewall and only
//! warns, but a drift check reports the ports that the task restricts.

use super::rules::{Network, Ruleset, Traffic};
use super::{Backend, Claimant, Firewall, KIND, OpenPorts, PortAccess};
use crate::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;

const FIELD: &str = "open to";

/// Declares a task's `rules` for its `ports` on a host without a running firewall.
pub fn declare_without_firewall(
    host: &mut Host,
    ports: &[OpenPorts],
    rules: &[OpenPorts],
    zone: Option<&str>,
    open: bool,
) {
    // The rules that the task has saved return with the firewall, and still belong to the task.
    for claim in host.port_claims(ports, zone) {
        if claim.claimant == Claimant::Predecessor && claim.is_created {
            let name = claim.ports.to_string();
            host.declare_resource(KIND, name.as_str(), false);
            host.track_existence(KIND, &name, false);
        }
    }
    if open {
        report_as_drift(host, ports, rules);
    }
}

/// Returns true if the change reports ports that no firewall filters.
pub(crate) fn is_unfiltered_port(change: &Change) -> bool {
    change.kind.get() == Kind::Port && change.fields.iter().any(|field| field.name == FIELD)
}

impl Firewall<'_> {
    /// In a drift check, reports the task's ports if the firewall that it names is not filtering.
    pub(super) fn report_if_unfiltered(
        &mut self,
        access: &PortAccess<'_>,
        ruleset: &Ruleset,
    ) -> Result<(), ModuleError> {
        if !access.open || !self.host.is_drift_check() {
            return Ok(());
        }
        let ipv4 = Traffic::of_source(Network::ALL_IPV4);
        let is_filtering = match access.backend {
            Backend::Ufw => self.ufw_enabled()?,
            _ => ruleset.running.iter().any(|filter| filter.scope.contains(&ipv4)),
        };
        if !is_filtering {
            report_as_drift(self.host, access.ports, access.rules);
        }
        Ok(())
    }
}

fn report_as_drift(host: &mut Host, ports: &[OpenPorts], rules: &[OpenPorts]) {
    if !host.is_drift_check() {
        return;
    }
    for range in ports {
        let sources = rules.iter().filter(|rule| rule.overlaps(range));
        let sources: Option<Vec<&str>> = sources.map(|rule| rule.source.as_deref()).collect();
        let Some(sources) = sources else { continue };
        let allowed = if sources.is_empty() { "nobody".to_owned() } else { sources.join(", ") };
        let change = Change::new(Action::Update, KIND, range.to_string());
        host.record_change(change.field(FIELD, "every address (no firewall runs)", allowed));
    }
}
