//! Makes a task's ports reachable from exactly its sources: removes the rules of the task's earlier
//! version, and reports the other rules that get in the way.

use super::changes::Edit;
use super::rules::{Filter, Network, Rule, Ruleset, Traffic};
use super::{Backend, Firewall, KIND, OpenPorts};
use indexmap::{IndexMap, IndexSet};
use protocol::outcome::{Failure, ModuleError};

/// What one task declares.
#[derive(Debug, Clone, Copy)]
pub struct PortAccess<'a> {
    /// The firewall to configure.
    pub backend: Backend,
    /// The firewalld zone, or `None` for the default zone.
    pub zone: Option<&'a str>,
    /// The task's ports, without sources.
    pub ports: &'a [OpenPorts],
    /// Each combination of a port and a source. Empty if the task allows nobody.
    pub rules: &'a [OpenPorts],
    /// Whether the `rules` should exist.
    pub open: bool,
    /// Whether the saved rules change too.
    pub permanent: bool,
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
    /// It is another item of the current task's loop.
    LoopItem,
    /// It is another task of any project.
    OtherTask,
}

impl PortClaim {
    fn is_needed(&self) -> bool {
        matches!(self.claimant, Claimant::LoopItem | Claimant::OtherTask)
    }
}

impl Firewall<'_> {
    /// Opens or closes a task's ports, and removes the rules that the task added for other sources.
    /// Warns about any other rule that keeps the ports open to undeclared sources.
    ///
    /// # Errors
    /// The rules cannot be read or changed, or another rule overrides the declared ones.
    pub fn converge_access(&mut self, access: &PortAccess<'_>) -> Result<(), ModuleError> {
        let PortAccess { backend, zone, open, permanent, .. } = *access;
        if backend == Backend::Nftables {
            self.require_known_ruleset()?;
        }
        let before = self.read_rules(backend, zone)?;
        self.report_if_unfiltered(access, &before)?;
        let claims = self.host.port_claims(access.ports, zone);
        let mut edits: Vec<Edit> = Vec::new();
        for ports in access.rules {
            self.host.declare_resource(KIND, ports.to_string(), !open);
            // Two spellings of a network need only one rule.
            if edits.iter().all(|edit| edit.ports.traffic() != ports.traffic()) {
                edits
                    .extend(Edit::new(ports.clone(), open, permanent).pending_in(&before, backend));
            }
        }
        // Removals come last, so that sources which stay allowed never lose access.
        let obsolete = obsolete_rules(access, &claims, &before, &edits);
        for ports in &obsolete {
            tracing::debug!("removing a firewall rule that the task no longer declares");
            self.host.declare_resource(KIND, ports.to_string(), true);
            edits.extend(Edit::new(ports.clone(), false, permanent).pending_in(&before, backend));
        }
        // The ledger keeps only what is declared, and an undo can bring a removed rule back.
        for claim in claims.iter().filter(|claim| claim.claimant == Claimant::PredecessorRemoved) {
            if !is_declared(access, &claims, &claim.ports) {
                self.host.declare_resource(KIND, claim.ports.to_string(), true);
            }
        }
        if let Some(failure) = find_obstacle(access, &before.clone().with_edits(&edits, backend)) {
            return Err(self.host.defer_failure(failure));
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
        if let Some(failure) = find_obstacle(access, &after) {
            return Err(failure.into());
        }
        if permanent && after.saved.is_empty() && !after.running.is_empty() {
            self.host.warn(format!(
                "this host has no saved {} rules, so the ports are set only until the next reboot",
                backend.name()
            ));
        }
        let is_restricted = !open || access.rules.iter().all(|rule| rule.source.is_some());
        if permanent && is_restricted && backend == Backend::Nftables && !after.saved.is_empty() {
            self.warn_if_not_loaded_at_boot();
        }
        // If ufw does not manage IPv6, it blocks all of it.
        let checks_ipv6 = backend != Backend::Ufw && has_routable_ipv6_address();
        for warning in exposure_warnings(access, &claims, &after, checks_ipv6) {
            self.host.warn(warning);
        }
        Ok(())
    }
}

/// Returns true if the current task or another one declares this rule.
fn is_declared(access: &PortAccess<'_>, claims: &[PortClaim], ports: &OpenPorts) -> bool {
    let needed = claims.iter().filter(|claim| claim.is_needed()).map(|claim| &claim.ports);
    access.rules.iter().chain(needed).any(|other| other.traffic() == ports.traffic())
}

/// Returns the rules that the task added for sources that it no longer declares, and that no other
/// task needs. `edits` are the task's own pending changes.
fn obsolete_rules(
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    before: &Ruleset,
    edits: &[Edit],
) -> Vec<OpenPorts> {
    let sources: Vec<Option<Network>> = access.rules.iter().map(|r| r.traffic().source).collect();
    if !access.open && !sources.contains(&None) {
        return Vec::new();
    }
    let edited = before.clone().with_edits(edits, access.backend);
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
                access.open && (access.rules.is_empty() || edits.iter().any(is_narrowed))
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
        let rule = if access.open {
            let mut lacking = filters.iter().filter(|filter| filter.lacks_rule_for(traffic));
            lacking.find_map(|filter| filter.blocking_rule(traffic))
        } else {
            traffic.by_family().find_map(|traffic| opening_rule(filters, &traffic))
        };
        rule.map(|rule| rule.description.clone())
    };
    let (verb, effect) = if access.open { ("open", "blocks") } else { ("close", "opens") };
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

/// Returns the rules that let sources other than `allowed` pass all filters. `traffic` must be of
/// one address family.
fn exposing_rules(filters: &[&Filter], traffic: &Traffic, allowed: &[Traffic]) -> Vec<Rule> {
    let is_expected = |matched: &Traffic| {
        matched.source.is_some_and(Network::is_loopback)
            || allowed.iter().any(|allowed| allowed.contains(matched))
    };
    let mut found = Vec::new();
    for filter in filters {
        let mut rules = filter.accepting_rules(traffic);
        rules.retain(|(_, matched)| !is_expected(matched));
        if rules.is_empty() {
            return Vec::new();
        }
        found.push(rules);
    }
    // A filter that accepts everything by default explains nothing if another one is stricter.
    let is_permissive = |rules: &[(&Rule, Traffic)]| {
        rules.iter().any(|(rule, _)| rule.traffic == Traffic::ALL && !rule.is_conditional)
    };
    if !found.iter().all(|rules| is_permissive(rules)) {
        found.retain(|rules| !is_permissive(rules));
    }
    found.into_iter().flatten().map(|(rule, _)| rule.clone()).collect()
}

/// The undeclared access that one rule or task allows.
#[derive(Default)]
struct Exposure {
    ports: IndexSet<String>,
    sources: IndexSet<String>,
    is_certain: bool,
    is_running: bool,
}

/// Returns a warning for each rule or task that keeps the ports open to undeclared sources.
fn exposure_warnings(
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    ruleset: &Ruleset,
    checks_ipv6: bool,
) -> Vec<String> {
    let (checked, allowed): (&[OpenPorts], Vec<Traffic>) = if access.open {
        (access.ports, access.rules.iter().map(OpenPorts::traffic).collect())
    } else {
        (access.rules, Vec::new())
    };
    let saved = if access.permanent { ruleset.saved.as_slice() } else { &[] };
    let mut exposures: IndexMap<String, Exposure> = IndexMap::new();
    let mut seen_running: Vec<Traffic> = Vec::new();
    for (filters, is_running) in [(ruleset.running.as_slice(), true), (saved, false)] {
        let parts = checked
            .iter()
            .flat_map(|p| p.traffic().by_family().map(move |t| (p, t)).collect::<Vec<_>>());
        for (ports, traffic) in parts {
            let filters: Vec<&Filter> =
                filters.iter().filter(|f| f.scope.contains(&traffic)).collect();
            let is_ipv6 = traffic.source.is_some_and(|source| Network::ALL_IPV6.contains(source));
            let mut rules = exposing_rules(&filters, &traffic, &allowed);
            if filters.is_empty()
                && is_running
                && (checks_ipv6 || !is_ipv6)
                && !allowed.iter().any(|allowed| allowed.contains(&traffic))
            {
                let (name, family) = (access.backend.name(), if is_ipv6 { "IPv6" } else { "IPv4" });
                let description = format!("{name}, which does not filter {family}");
                rules.push(Rule::accepting(traffic.clone(), description));
            }
            for rule in rules {
                if is_running {
                    seen_running.push(rule.traffic.clone());
                } else if seen_running.contains(&rule.traffic) {
                    continue;
                }
                let claim = claims.iter().find(|claim| {
                    claim.is_needed()
                        && !rule.is_conditional
                        && claim.ports.traffic() == rule.traffic
                });
                let cause = match claim {
                    Some(claim) if claim.claimant == Claimant::LoopItem && access.open => continue,
                    Some(claim) => claim.task.clone(),
                    None => rule.description,
                };
                let exposure = exposures.entry(cause).or_default();
                exposure.ports.insert(OpenPorts { source: None, ..ports.clone() }.to_string());
                let source = rule.traffic.source.or(ports.traffic().source);
                exposure.sources.insert(match source {
                    Some(source) => source.to_string(),
                    None if rule.is_conditional => "other addresses".to_owned(),
                    None => "every address".to_owned(),
                });
                exposure.is_certain |= !rule.is_conditional;
                exposure.is_running |= is_running;
            }
        }
    }
    exposures.into_iter().map(|(cause, exposure)| exposure.describe(&cause)).collect()
}

impl Exposure {
    fn describe(self, cause: &str) -> String {
        let verb = match (self.is_certain, self.is_running) {
            (true, true) if self.ports.len() == 1 => "is still",
            (true, true) => "are still",
            (true, false) => "will be",
            (false, true) => "may still be",
            (false, false) => "may be",
        };
        let list = |items: IndexSet<String>| Vec::from_iter(items).join(", ");
        let time = if self.is_running { "" } else { " after a reload" };
        format!(
            "{} {verb} open to {}{time}, because of {cause}",
            list(self.ports),
            list(self.sources)
        )
    }
}

/// Returns true if the host has an IPv6 address of global scope, which includes private ones.
fn has_routable_ipv6_address() -> bool {
    // The file is missing if IPv6 is disabled.
    let addresses = std::fs::read_to_string("/proc/net/if_inet6").unwrap_or_default();
    addresses.lines().any(|line| line.split_whitespace().nth(3) == Some("00"))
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
        PortClaim { ports, claimant, task: "the task `other`".into(), is_created: true }
    }

    /// Opens port 80 with these `rules`. Returns the removed rules, then the warnings.
    fn open(existing: &[&str], claims: &[PortClaim], rules: &[&str]) -> Vec<String> {
        let (backend, ports, rules) = (Backend::Nftables, parse(&["80"]), parse(rules));
        let access = PortAccess {
            backend,
            zone: None,
            ports: &ports,
            rules: &rules,
            open: true,
            permanent: true,
        };
        let before = Ruleset { running: vec![filter(existing)], saved: vec![filter(existing)] };
        let pending =
            |ports: &OpenPorts| Edit::new(ports.clone(), true, true).pending_in(&before, backend);
        let mut edits: Vec<Edit> = rules.iter().filter_map(pending).collect();
        let removed = obsolete_rules(&access, claims, &before, &edits);
        edits.extend(removed.iter().map(|ports| Edit::new(ports.clone(), false, true)));
        let warnings =
            exposure_warnings(&access, claims, &before.with_edits(&edits, backend), true);
        removed.iter().map(|ports| format!("- {ports}")).chain(warnings).collect()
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
            [format!("80/tcp is still open to 10.0.0.2, because of `{B}`")]
        );
    }

    #[test]
    fn rules_that_others_wrote_or_need_stay_and_are_named() {
        let own = claim("80", Claimant::Predecessor);
        let by_rule = ["80/tcp is still open to every address, because of `80`"];
        assert_eq!(open(&["80"], &[PortClaim { is_created: false, ..own.clone() }], &[A]), by_rule);
        assert_eq!(open(&["80"], &[own.clone(), claim(B, Claimant::OtherTask)], &[A]), by_rule);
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
