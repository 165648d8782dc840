//! Makes a task's declaration hold on any host. The active firewall gets the rules, or else every
//! installed one, and the [port filter](super::port_filter) enforces what no firewall does.

use super::access::{Claimant, PortClaim, obsolete_rules};
use super::changes::Edit;
use super::exposure::enforces;
use super::filter_entries::{FilterEntries, without_range};
use super::rules::Ruleset;
use super::{Backend, Firewall, KIND, OpenPorts, PortAccess, RULE_LOADING_UNITS};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};

/// What a task declares about its ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PortState {
    /// The sources can connect, and no others.
    Open,
    /// The sources cannot connect.
    Closed,
    /// The rules do not exist, so the host's default applies.
    Absent,
}

impl Firewall<'_> {
    /// Converges a task's ports in `backend`, or in the host's firewalls if that is `None`. Returns the
    /// firewall that is active.
    ///
    /// # Errors
    /// The rules cannot be read or changed, or another rule defeats the declared ones.
    pub fn enforce(
        &mut self,
        backend: Option<Backend>,
        access: &PortAccess<'_>,
    ) -> Result<Option<Backend>, ModuleError> {
        let backends =
            backend.map_or_else(|| self.configured_backends(), |backend| Ok(vec![backend]))?;
        let claims = self.host.port_claims(access.ports, access.zone);
        for ports in access.rules {
            self.host.declare_resource(KIND, ports.to_string(), !access.opens());
        }
        let (mut active, mut is_enforced, mut existing) = (None, false, Vec::new());
        for backend in backends {
            let result = self.converge_access(backend, access, claims.as_deref())?;
            active = active.or(result.is_active.then_some(backend));
            is_enforced |= result.is_enforced;
            existing.extend(result.claimed_rules);
        }
        let claims = claims.unwrap_or_default();
        // A port that was open without a rule would otherwise remain in the ledger, as if a prune had kept it.
        for claim in claims
            .iter()
            .filter(|claim| claim.claimant == Claimant::Predecessor && !claim.is_created)
        {
            if !existing.contains(&claim.ports)
                && !super::access::is_declared(access, &claims, &claim.ports)
            {
                self.host.declare_resource(KIND, claim.ports.to_string(), true);
            }
        }
        self.converge_port_filter(access, &claims, is_enforced)?;
        Ok(active)
    }

    /// Returns the active firewall, or else the installed ones, any of which may be started later.
    fn configured_backends(&mut self) -> Result<Vec<Backend>, ModuleError> {
        if let Some(active) = self.detect()? {
            return Ok(vec![active]);
        }
        let mut installed = Vec::new();
        installed.extend(super::has_program("firewall-offline-cmd").then_some(Backend::Firewalld));
        installed.extend(super::has_program("ufw").then_some(Backend::Ufw));
        for backend in [Backend::Nftables, Backend::Iptables] {
            installed
                .extend((!self.read_rules(backend, None)?.saved.is_empty()).then_some(backend));
        }
        Ok(installed)
    }

    fn converge_port_filter(
        &mut self,
        access: &PortAccess<'_>,
        claims: &[PortClaim],
        is_enforced: bool,
    ) -> Result<(), ModuleError> {
        let before = self.read_port_filter()?;
        let blocked = if is_enforced { Vec::new() } else { ports_to_block(access, claims) };
        let new_rules = access.rules.iter().filter(|ports| !before.running.allowed.contains(ports));
        let pending: Vec<Edit> =
            new_rules.map(|ports| Edit::new(ports.clone(), true, true)).collect();
        let obsolete = obsolete_rules(access, claims, &Ruleset::default(), &pending);
        let after = before.edited(access.permanent, |entries| {
            edit_entries(entries, access, claims, &blocked);
            obsolete.iter().for_each(|ports| entries.disallow(ports));
        });
        for ports in &obsolete {
            if !self.host.has_declared(KIND, &ports.to_string()) {
                self.host.declare_resource(KIND, ports.to_string(), true);
            }
        }
        for ports in &blocked {
            self.host.declare_resource(Kind::PortFilter.name(), ports.to_string(), false);
            // Nobody but a task writes entries, so a prune may remove any that no task declares.
            self.host.track_existence(Kind::PortFilter.name(), &ports.to_string(), false);
        }
        if access.state == PortState::Closed && !is_enforced {
            require_no_wider_exception(access, &after.running)?;
        }
        if !is_enforced && access.restricts() {
            for claim in claims.iter().filter(|claim| access.is_exceeded_by(claim)) {
                let is_in_force =
                    claim.ports.source.is_none() && claim.is_needed() && access.opens()
                        || after.running.allowed.contains(&claim.ports);
                if is_in_force {
                    self.host.warn(claim.describe_exposure());
                }
            }
        }
        if after == before && blocked.is_empty() {
            return Ok(());
        }
        // An active firewall has the task's rules, whatever happens to the filter.
        let own_rules = if is_enforced { Vec::new() } else { [access.rules, &obsolete].concat() };
        self.write_port_filter(&after, before.changes_to(&after, &own_rules))
    }

    /// Call this after a task has started or enabled a unit. If it is a firewall's, the entries of the
    /// port filter that this firewall enforces are removed.
    ///
    /// # Errors
    /// The rules cannot be read or changed.
    pub fn hand_over_to_unit(&mut self, unit: &str) -> Result<(), ModuleError> {
        let is_unit = |(name, _): &&(&str, Backend)| unit.strip_suffix(".service") == Some(name);
        RULE_LOADING_UNITS
            .iter()
            .find(is_unit)
            .map_or(Ok(()), |(_, backend)| self.hand_over(*backend))
    }

    /// Removes the entries of the port filter that a firewall enforces, now that it is started.
    ///
    /// # Errors
    /// The rules cannot be read or changed.
    pub fn hand_over(&mut self, backend: Backend) -> Result<(), ModuleError> {
        let before = self.read_port_filter()?;
        if before.is_empty() || !self.is_loaded_at_boot(backend) {
            return Ok(());
        }
        let saved = match self.read_rules(backend, None) {
            Err(ModuleError::Unknown(_)) => return Ok(()),
            ruleset => ruleset?.saved,
        };
        let after = before.edited(true, |entries| {
            let allowed: Vec<_> = entries.allowed.iter().map(OpenPorts::traffic).collect();
            entries.blocked.retain(|ports| !enforces(backend, &saved, &ports.traffic(), &allowed));
        });
        let changes = before.changes_to(&after, &[]);
        // If the plan could not foresee this, the next apply of the `firewall` task does it.
        if changes.is_empty() || changes.iter().any(|change| self.host.is_unlisted(change)) {
            return Ok(());
        }
        self.write_port_filter(&after, changes)
    }

    /// Removes a rule that no task declares any longer, whatever other rules allow.
    pub(crate) fn prune_rule(
        &mut self,
        backend: Option<Backend>,
        zone: Option<&str>,
        ports: &OpenPorts,
        permanent: bool,
    ) -> Result<(), ModuleError> {
        let edit = Edit::new(ports.clone(), false, permanent);
        for backend in
            backend.map_or_else(|| self.configured_backends(), |backend| Ok(vec![backend]))?
        {
            self.edit_rule(backend, zone, &edit)?;
        }
        self.edit_port_filter(permanent, std::slice::from_ref(ports), |entries| {
            entries.disallow(ports)
        })
    }

    /// Removes an entry of the port filter that no task declares any longer.
    pub(crate) fn prune_filter_entry(&mut self, ports: &OpenPorts) -> Result<(), ModuleError> {
        self.edit_port_filter(true, &[], |entries| entries.blocked.retain(|other| other != ports))
    }
}

/// Returns the entries that restrict a task's ports. A port that another task opens to everybody has none.
fn ports_to_block(access: &PortAccess<'_>, claims: &[PortClaim]) -> Vec<OpenPorts> {
    if !access.restricts() {
        return Vec::new();
    }
    if !access.opens() {
        return access.rules.to_vec();
    }
    let public = claims.iter().filter(|claim| claim.is_needed() && claim.ports.source.is_none());
    public.fold(access.ports.to_vec(), |ranges, claim| {
        ranges.iter().flat_map(|range| without_range(range, &claim.ports)).collect()
    })
}

/// Enters a task's declaration. `blocked` are the entries that it needs.
fn edit_entries(
    entries: &mut FilterEntries,
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    blocked: &[OpenPorts],
) {
    let needed = || claims.iter().filter(|claim| claim.is_needed()).map(|claim| &claim.ports);
    if blocked.is_empty() {
        // Revoking a source must not open the port to all others, so `rules` keep their sources.
        let unblocked = if access.opens() { access.ports } else { access.rules };
        // Removing a wide rule is a way to leave only the sources of an earlier task.
        let is_restricted = |ports: &OpenPorts| {
            let mut earlier = claims
                .iter()
                .filter(|claim| claim.is_in_this_run && !access.rules.contains(&claim.ports));
            access.state == PortState::Absent && earlier.any(|claim| claim.ports.overlaps(ports))
        };
        unblocked
            .iter()
            .filter(|ports| !is_restricted(ports))
            .for_each(|ports| entries.unblock(ports));
    }
    blocked.iter().for_each(|ports| entries.block(ports));
    // Another task may have run before there was a filter, or while a firewall was active.
    let restricted = |ports: &&OpenPorts| ports.source.is_some();
    needed().filter(restricted).filter(|_| access.opens()).for_each(|ports| entries.allow(ports));
    for ports in access.rules.iter().filter(restricted) {
        if access.opens() {
            entries.allow(ports);
        } else {
            entries.disallow(ports);
        }
    }
}

/// Fails if an exception of the filter lets a source connect for which the task closes its ports.
fn require_no_wider_exception(
    access: &PortAccess<'_>,
    entries: &FilterEntries,
) -> Result<(), Failure> {
    for ports in access.rules.iter().filter(|ports| ports.source.is_some()) {
        let traffic = ports.traffic();
        let covers = |wider: &&OpenPorts| {
            wider.traffic().intersection(&traffic).is_some_and(|both| both.source == traffic.source)
        };
        if let Some(wider) = entries.allowed.iter().find(covers) {
            let failure = Failure::new(format!("cannot close {ports}: a task has opened {wider}"));
            return Err(failure.hint("change or remove that task"));
        }
    }
    Ok(())
}

impl PortAccess<'_> {
    /// Returns true if another task's rule allows a source that this task does not.
    fn is_exceeded_by(&self, claim: &PortClaim) -> bool {
        let is_allowed = |rule: &OpenPorts| {
            self.opens() && rule.traffic().source == claim.ports.traffic().source
        };
        let is_own = matches!(claim.claimant, Claimant::Predecessor | Claimant::PredecessorRemoved)
            || claim.claimant == Claimant::LoopItem && self.opens();
        !is_own && !self.rules.iter().any(is_allowed)
    }
}
