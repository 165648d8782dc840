//! Finds out whether a firewall restricts ports as declared, and which rules keep them open.

use super::access::{Claimant, PortClaim};
use super::rules::{Filter, Network, Rule, Ruleset, Traffic};
use super::{Backend, OpenPorts, PortAccess};
use indexmap::{IndexMap, IndexSet};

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

/// Returns the rules that expose `traffic`, which must be of one address family. If no filter sees it,
/// that is a default which accepts it.
fn rules_exposing(
    backend: Backend,
    filters: &[Filter],
    traffic: &Traffic,
    allowed: &[Traffic],
) -> Vec<Rule> {
    let filters: Vec<&Filter> = filters.iter().filter(|f| f.scope.contains(traffic)).collect();
    if !filters.is_empty() {
        return exposing_rules(&filters, traffic, allowed);
    }
    let is_ipv6 = traffic.source.is_some_and(|source| Network::ALL_IPV6.contains(source));
    // If ufw does not manage IPv6, it blocks all of it.
    let is_reachable = !is_ipv6 || backend != Backend::Ufw && has_routable_ipv6_address();
    let is_exposed = is_reachable && !allowed.iter().any(|allowed| allowed.contains(traffic));
    Vec::from_iter(is_exposed.then(|| Rule::accepting(Traffic::ALL, backend.name().to_owned())))
}

/// Returns true if these filters block `traffic`, except for what is `allowed`.
pub(super) fn enforces(
    backend: Backend,
    filters: &[Filter],
    traffic: &Traffic,
    allowed: &[Traffic],
) -> bool {
    traffic.by_family().all(|traffic| {
        rules_exposing(backend, filters, &traffic, allowed).iter().all(|rule| rule.is_conditional)
    })
}

/// The undeclared access that one rule or task allows.
#[derive(Default)]
struct Exposure {
    ports: IndexSet<String>,
    sources: IndexSet<String>,
    is_certain: bool,
    is_running: bool,
    is_from_task: bool,
}

/// Why a firewall does not restrict a task's ports to exactly its sources.
#[derive(Debug, Default)]
pub(super) struct Exposures {
    /// True if it lets connections pass by default, now or after a reload.
    pub(super) is_open_by_default: bool,
    /// Describes each rule that no task has, and that certainly defeats the restriction.
    pub(super) defeats: Vec<String>,
    /// Describes the rules of other tasks, and rules that apply only under some condition.
    pub(super) warnings: Vec<String>,
}

pub(super) fn find_exposures(
    backend: Backend,
    access: &PortAccess<'_>,
    claims: &[PortClaim],
    ruleset: &Ruleset,
) -> Exposures {
    let (checked, allowed): (&[OpenPorts], Vec<Traffic>) = if access.opens() {
        (access.ports, access.rules.iter().map(OpenPorts::traffic).collect())
    } else {
        (access.rules, Vec::new())
    };
    let mut result = Exposures::default();
    let mut exposures: IndexMap<String, Exposure> = IndexMap::new();
    let mut seen_running: Vec<Traffic> = Vec::new();
    let saved = access.permanent.then_some((&ruleset.saved, false));
    for (filters, is_running) in [(&ruleset.running, true)].into_iter().chain(saved) {
        let parts = checked
            .iter()
            .flat_map(|p| p.traffic().by_family().map(move |t| (p, t)).collect::<Vec<_>>());
        for (ports, traffic) in parts {
            for rule in rules_exposing(backend, filters, &traffic, &allowed) {
                if rule.is_default() {
                    result.is_open_by_default = true;
                    continue;
                }
                if is_running {
                    seen_running.push(rule.traffic.clone());
                } else if seen_running.contains(&rule.traffic) {
                    continue;
                }
                let has_rule = |claim: &&PortClaim| {
                    !rule.is_conditional && claim.ports.traffic() == rule.traffic
                };
                let claims = || claims.iter().filter(has_rule);
                // Failing for a former task's rule would also stop the prune that removes it.
                let claim = claims()
                    .find(|claim| claim.is_needed())
                    .or_else(|| claims().find(|claim| claim.is_prunable()));
                let cause = match claim {
                    Some(claim) if claim.claimant == Claimant::LoopItem && access.opens() => {
                        continue;
                    }
                    Some(claim) => claim.cause(),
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
                exposure.is_from_task |= claim.is_some();
            }
        }
    }
    for (cause, exposure) in exposures {
        let is_defeat = exposure.is_certain && !exposure.is_from_task;
        let list = if is_defeat { &mut result.defeats } else { &mut result.warnings };
        list.push(exposure.describe(&cause));
    }
    result
}

impl PortClaim {
    /// Returns true if a task added the rule, and may no longer declare it.
    fn is_prunable(&self) -> bool {
        self.is_created
            && matches!(
                self.claimant,
                Claimant::Predecessor | Claimant::PossiblePredecessor | Claimant::DroppedTask
            )
    }

    fn cause(&self) -> String {
        if self.is_needed() {
            self.task.clone()
        } else {
            format!("an earlier version of {}; `--prune` removes that rule", self.task)
        }
    }

    /// Describes the access that the rule allows.
    pub(super) fn describe_exposure(&self) -> String {
        let ports = OpenPorts { source: None, ..self.ports.clone() };
        let source = self.ports.source.as_deref().unwrap_or("every address");
        format!("{ports} is still open to {source}, because of {}", self.cause())
    }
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
