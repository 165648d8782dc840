//! Gives one firewall a task's rules, removes those of the task's earlier version, and fails if other
//! rules get in the way.

use super::changes::Edit;
use super::exposure::find_exposures;
use super::rules::{Filter, Network, Rule, Ruleset, Traffic};
use super::{Backend, Firewall, KIND, OpenPorts, PortState};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError};

/// What one task declares.
#[derive(Debug, Clone, Copy)]
pub struct PortAccess<'a> {
    /// The firewalld zone, or `None` for the zone of the host's interface.
    pub zone: Option<&'a str>,
    /// The task's ports, without sources.
    pub ports: &'a [OpenPorts],
    /// Each combination of a port and a source. Empty if the task allows nobody.
    pub rules: &'a [OpenPorts],
    /// What holds for the `rules`.
    pub state: PortState,
    /// Whether the saved rules change too.
    pub permanent: bool,
}

impl PortAccess<'_> {
    pub(super) fn opens(&self) -> bool {
        self.state == PortState::Open
    }

    /// Returns true if some addresses must be unable to connect.
    pub fn restricts(&self) -> bool {
        match self.state {
            PortState::Open => self.rules.iter().all(|rule| rule.source.is_some()),
            PortState::Closed => !self.rules.is_empty(),
            PortState::Absent => false,
        }
    }
}

/// The part that one firewall plays for a task.
pub(super) struct FirewallRole {
    pub(super) is_active: bool,
    /// True if it enforces the task's restriction, also after a reboot if that is permanent.
    pub(super) is_enforced: bool,
    /// The claimed rules that it has, running or saved.
    pub(super) claimed_rules: Vec<OpenPorts>,
}

/// A rule that a task on this host declares, or once declared.
#[derive(Debug, Clone)]
pub(crate) struct PortClaim {
    pub(crate) ports: OpenPorts,
    pub(crate) claimant: Claimant,
    /// Names the task in messages.
    pub(crate) task: String,
    /// True if a task added the rule, rather than an administrator.
    pub(crate) is_created: bool,
    /// True if the task has declared it earlier in this run.
    pub(crate) is_in_this_run: bool,
}

/// How the task behind a [`PortClaim`] is related to the current task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claimant {
    /// It is the current task, as it last ran.
    Predecessor,
    /// It is the current task, and it has removed the rule already.
    PredecessorRemoved,
    /// It resembles the current task, but may be another task or another item of its loop.
    PossiblePredecessor,
    /// It is another task, which the project no longer has.
    DroppedTask,
    /// It is another item of the current task's loop.
    LoopItem,
    /// It is another task of any project.
    OtherTask,
}

impl PortClaim {
    pub(super) fn is_needed(&self) -> bool {
        matches!(self.claimant, Claimant::LoopItem | Claimant::OtherTask)
    }
}

impl Firewall<'_> {
    /// Opens or closes a task's ports, and removes the rules that the task added for other sources.
    /// `claims` is `None` if the run keeps no ledger.
    pub(super) fn converge_access(
        &mut self,
        backend: Backend,
        access: &PortAccess<'_>,
        claims: Option<&[PortClaim]>,
    ) -> Result<FirewallRole, ModuleError> {
        let (PortAccess { zone, permanent, .. }, open) = (*access, access.opens());
        if backend == Backend::Nftables {
            self.require_known_ruleset()?;
        }
        let before = self.read_rules(backend, zone)?;
        let is_active =
            if backend == Backend::Ufw { self.ufw_enabled()? } else { !before.running.is_empty() };
        let (has_ledger, claims) = (claims.is_some(), claims.unwrap_or_default());

        let mut edits: Vec<Edit> = Vec::new();
        for ports in access.rules {
            // Two spellings of a network need only one rule.
            if edits.iter().all(|edit| edit.ports.traffic() != ports.traffic()) {
                edits
                    .extend(Edit::new(ports.clone(), open, permanent).pending_in(&before, backend));
            }
        }
        // Removals come last, so that sources which stay allowed never lose access.
        let obsolete =
            obsolete_rules(access, claims, &before.clone().with_edits(&edits, backend), &edits);
        for ports in &obsolete {
            tracing::debug!("removing a firewall rule that the task no longer declares");
            self.host.declare_resource(KIND, ports.to_string(), true);
            edits.extend(Edit::new(ports.clone(), false, permanent).pending_in(&before, backend));
        }
        // The ledger keeps only what is declared, and an undo can bring a removed rule back.
        for claim in claims.iter().filter(|claim| claim.claimant == Claimant::PredecessorRemoved) {
            if !is_declared(access, claims, &claim.ports) {
                self.host.declare_resource(KIND, claim.ports.to_string(), true);
            }
        }
        let predicted = before.clone().with_edits(&edits, backend);
        // The rules of a stopped firewall open nothing.
        let obstacle =
            |ruleset: &Ruleset| find_obstacle(access, ruleset).filter(|_| open || is_active);
        if let Some(failure) = obstacle(&predicted) {
            return Err(self.host.defer_failure(failure));
        }
        let is_checked = is_active && access.restricts();
        if is_checked {
            let defeats = find_exposures(backend, access, claims, &predicted).defeats;
            self.report_defeats(access, defeats, has_ledger)?;
        }
        let after = self.apply_edits(backend, zone, before, &edits)?;
        // A former rule that is still saved remains the task's, so that it can be removed later.
        for ports in obsolete {
            let name = ports.to_string();
            if Edit::new(ports, false, true).pending_in(&after, backend).is_some() {
                self.host.declare_resource(KIND, name.as_str(), false);
                self.host.track_existence(KIND, &name, false);
            }
        }
        // A rule that an undo has brought back still belongs to the task that added it.
        for claim in claims.iter().filter(|claim| claim.claimant == Claimant::Predecessor) {
            if open && claim.is_created && access.rules.contains(&claim.ports) {
                self.host.track_existence(KIND, &claim.ports.to_string(), false);
            }
        }
        if let Some(failure) = obstacle(&after) {
            return Err(failure.into());
        }
        let exists = |ports: &OpenPorts| {
            Edit::new(ports.clone(), false, true).pending_in(&after, backend).is_some()
        };
        let claimed_rules = claims.iter().map(|claim| claim.ports.clone()).filter(exists).collect();
        if !is_checked {
            if permanent && open && is_active && after.saved.is_empty() {
                self.host.warn(format!(
                    "this host has no saved {} rules, so the ports are set only until the next reboot",
                    backend.name()
                ));
            }
            return Ok(FirewallRole { is_active, is_enforced: false, claimed_rules });
        }
        let exposures = find_exposures(backend, access, claims, &after);
        let is_enforced =
            !exposures.is_open_by_default && (!permanent || self.is_loaded_at_boot(backend));
        if is_enforced {
            exposures.warnings.into_iter().for_each(|warning| self.host.warn(warning));
        }
        Ok(FirewallRole { is_active, is_enforced, claimed_rules })
    }

    /// Fails if rules that no task has defeat the restriction. A drift check reports them instead.
    fn report_defeats(
        &mut self,
        access: &PortAccess<'_>,
        defeats: Vec<String>,
        has_ledger: bool,
    ) -> Result<(), ModuleError> {
        for defeat in defeats {
            if self.host.is_drift_check() {
                let ports: Vec<String> = access.ports.iter().map(ToString::to_string).collect();
                let change = Change::new(Action::Update, KIND, ports.join(", "));
                self.host.record_change(change.field("state", defeat, "restricted"));
            } else if has_ledger {
                let hint = "remove that rule, or add its source to this task's `sources`";
                return Err(self.host.defer_failure(Failure::new(defeat).hint(hint)));
            } else {
                // The rule may be that of another task, whose sources add up with these.
                self.host.warn(defeat);
            }
        }
        Ok(())
    }
}

/// Returns true if the current task or another one declares this rule.
pub(super) fn is_declared(
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    ports: &OpenPorts,
) -> bool {
    let needed = claims.iter().filter(|claim| claim.is_needed()).map(|claim| &claim.ports);
    access.rules.iter().chain(needed).any(|other| other.traffic() == ports.traffic())
}

/// Returns the rules that the task added for sources that it no longer declares, and that no other
/// task needs. `edits` are the task's own pending changes, and `edited` has them.
pub(super) fn obsolete_rules(
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    edited: &Ruleset,
    edits: &[Edit],
) -> Vec<OpenPorts> {
    let sources: Vec<Option<Network>> = access.rules.iter().map(|r| r.traffic().source).collect();
    if !access.opens() && !sources.contains(&None) {
        return Vec::new();
    }

    let mut obsolete: Vec<OpenPorts> = Vec::new();
    for claim in claims.iter().filter(|claim| claim.is_created) {
        let traffic = claim.ports.traffic();
        let is_narrowed = |edit: &Edit| {
            let new = edit.ports.traffic();
            traffic.intersection(&new).is_some_and(|both| both.source == new.source)
        };
        let is_replaced = match claim.claimant {
            Claimant::Predecessor => true,
            Claimant::PossiblePredecessor => {
                access.opens() && (access.rules.is_empty() || edits.iter().any(is_narrowed))
            }
            _ => false,
        };
        // Earlier releases added no rule for a source that a wider rule already allowed.
        let relies_on_it = |other: &PortClaim| {
            let needed = other.ports.traffic();
            let mut filters = edited.running.iter().chain(&edited.saved);
            other.is_needed()
                && traffic.intersection(&needed).is_some_and(|both| both.source == needed.source)
                && (needed.source == traffic.source || filters.any(|f| f.lacks_rule_for(&needed)))
        };
        if is_replaced
            && !sources.contains(&traffic.source)
            && !claims.iter().any(relies_on_it)
            && obsolete.iter().all(|other| other.traffic() != traffic)
        {
            obsolete.push(claim.ports.clone());
        }
    }
    obsolete
}

/// Returns a failure that names a rule which blocks ports that should be open, or opens ports that
/// should be closed.
fn find_obstacle(access: &PortAccess<'_>, ruleset: &Ruleset) -> Option<Failure> {
    let find = |filters: &[Filter], traffic: &Traffic| {
        let rule = if access.opens() {
            let mut lacking = filters.iter().filter(|filter| filter.lacks_rule_for(traffic));
            lacking.find_map(|filter| filter.blocking_rule(traffic))
        } else {
            traffic.by_family().find_map(|traffic| opening_rule(filters, &traffic))
        };
        rule.map(|rule| rule.description.clone())
    };
    let (verb, effect) = if access.opens() { ("open", "blocks") } else { ("close", "opens") };
    let saved = if access.permanent { ruleset.saved.as_slice() } else { &[] };
    access.rules.iter().find_map(|ports| {
        let traffic = ports.traffic();
        let (rule, duration) = find(saved, &traffic)
            .map(|rule| (rule, " permanently"))
            .or_else(|| Some((find(&ruleset.running, &traffic)?, "")))?;
        let failure = Failure::new(format!("cannot {verb} {ports}{duration}: {rule} {effect} it"));
        Some(failure.hint("change or remove that rule"))
    })
}

/// Returns a rule that opens any of these ports to the whole source, if all filters let that pass.
fn opening_rule<'a>(filters: &'a [Filter], traffic: &Traffic) -> Option<&'a Rule> {
    let mut found = None;
    for filter in filters.iter().filter(|filter| filter.scope.contains(traffic)) {
        let mut rules = filter.accepting_rules(traffic);
        rules.retain(|(rule, matched)| !rule.is_conditional && matched.source == traffic.source);
        if rules.is_empty() {
            return None;
        }
        found = found.or(rules.into_iter().map(|(rule, _)| rule).find(|rule| rule.opens_ports()));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::filter;

    fn parse(names: &[&str]) -> Vec<OpenPorts> {
        names.iter().map(|name| OpenPorts::from_name(name).unwrap()).collect()
    }

    fn claim(name: &str, claimant: Claimant) -> PortClaim {
        let ports = OpenPorts::from_name(name).unwrap();
        PortClaim {
            ports,
            claimant,
            task: "the task `other`".into(),
            is_created: true,
            is_in_this_run: false,
        }
    }

    /// Opens port 80 with these `rules`. Returns the removed rules, the failures and the warnings.
    fn open(existing: &[&str], claims: &[PortClaim], rules: &[&str]) -> Vec<String> {
        let (backend, ports, rules) = (Backend::Nftables, parse(&["80"]), parse(rules));
        let access = PortAccess {
            zone: None,
            ports: &ports,
            rules: &rules,
            state: PortState::Open,
            permanent: true,
        };
        let before = Ruleset { running: vec![filter(existing)], saved: vec![filter(existing)] };
        let pending =
            |ports: &OpenPorts| Edit::new(ports.clone(), true, true).pending_in(&before, backend);
        let mut edits: Vec<Edit> = rules.iter().filter_map(pending).collect();
        let removed =
            obsolete_rules(&access, claims, &before.clone().with_edits(&edits, backend), &edits);
        edits.extend(removed.iter().map(|ports| Edit::new(ports.clone(), false, true)));
        let found = find_exposures(backend, &access, claims, &before.with_edits(&edits, backend));
        let failures = found.defeats.into_iter().map(|defeat| format!("fails: {defeat}"));
        removed
            .iter()
            .map(|ports| format!("- {ports}"))
            .chain(failures)
            .chain(found.warnings)
            .collect()
    }

    const A: &str = "80/tcp from 10.0.0.1";
    const B: &str = "80/tcp from 10.0.0.2";

    #[test]
    fn a_task_removes_the_rules_of_its_former_sources() {
        assert_eq!(open(&["80"], &[claim("80", Claimant::Predecessor)], &[A]), ["- 80/tcp"]);
        assert_eq!(open(&[A], &[claim(A, Claimant::Predecessor)], &[B]), [format!("- {A}")]);
        assert_eq!(open(&[A], &[claim(A, Claimant::Predecessor)], &[]), [format!("- {A}")]);
        assert_eq!(open(&[A], &[claim(A, Claimant::Predecessor)], &[A, B]), [""; 0]);
    }

    #[test]
    fn a_similar_task_loses_only_a_wider_rule() {
        assert_eq!(
            open(&["80"], &[claim("80", Claimant::PossiblePredecessor)], &[A]),
            ["- 80/tcp"]
        );
        assert_eq!(
            open(&[B], &[claim(B, Claimant::PossiblePredecessor)], &[A]),
            [
                "80/tcp is still open to 10.0.0.2, because of an earlier version of the task `other`; `--prune` removes that rule"
            ]
        );
    }

    #[test]
    fn rules_that_others_wrote_or_need_stay_and_are_named() {
        let own = claim("80", Claimant::Predecessor);
        let by_rule = ["fails: 80/tcp is still open to every address, because of `80`"];
        assert_eq!(open(&["80"], &[PortClaim { is_created: false, ..own.clone() }], &[A]), by_rule);
        // Failing would keep the other task from adding the rule that it lacks.
        let relied_on = open(&["80"], &[own.clone(), claim(B, Claimant::OtherTask)], &[A]);
        assert!(relied_on[0].starts_with("80/tcp is still open"), "{relied_on:?}");
        assert_eq!(
            open(&["80"], &[own, claim("80", Claimant::OtherTask)], &[A]),
            ["80/tcp is still open to every address, because of the task `other`"]
        );
    }

    #[test]
    fn rules_that_add_no_access_cause_no_warning() {
        assert_eq!(open(&["!80", "1-99", "80/udp"], &[], &[A]), [""; 0]);
        assert_eq!(open(&[B], &[], &["80 from 10.0.0.0/8"]), [""; 0]);
        assert_eq!(open(&[B], &[claim(B, Claimant::LoopItem)], &[A]), [""; 0]);
    }
}
