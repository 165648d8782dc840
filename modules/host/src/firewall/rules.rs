//! A model of incoming rules that all firewalls share, and the questions that it answers.

use super::OpenPorts;
use std::collections::HashMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The kernel rejects deeper nesting in nftables. The limit also ends loops in saved files.
const MAX_JUMP_DEPTH: usize = 16;

/// An IP network, without host bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Network {
    address: IpAddr,
    prefix_length: u32,
}

impl Network {
    pub(super) const ALL_IPV4: Network =
        Network { address: IpAddr::V4(Ipv4Addr::UNSPECIFIED), prefix_length: 0 };
    pub(super) const ALL_IPV6: Network =
        Network { address: IpAddr::V6(Ipv6Addr::UNSPECIFIED), prefix_length: 0 };

    /// Parses an address, or a network in CIDR notation.
    pub(super) fn parse(text: &str) -> Option<Network> {
        let (address, length) = text.split_once('/').map_or((text, None), |(a, l)| (a, Some(l)));
        let address: IpAddr = address.parse().ok()?;
        let prefix_length = length.map_or(Some(bit_count(address)), |l| l.parse().ok())?;
        (prefix_length <= bit_count(address))
            .then(|| Network { address: without_host_bits(address, prefix_length), prefix_length })
    }

    pub(super) fn contains(self, other: Network) -> bool {
        self.address.is_ipv6() == other.address.is_ipv6()
            && self.prefix_length <= other.prefix_length
            && self.address == without_host_bits(other.address, self.prefix_length)
    }

    pub(super) fn is_loopback(self) -> bool {
        match self.address {
            IpAddr::V4(address) => address.octets()[0] == 127 && self.prefix_length >= 8,
            IpAddr::V6(address) => address.is_loopback(),
        }
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.prefix_length == bit_count(self.address) {
            write!(f, "{}", self.address)
        } else {
            write!(f, "{}/{}", self.address, self.prefix_length)
        }
    }
}

fn bit_count(address: IpAddr) -> u32 {
    if address.is_ipv6() { 128 } else { 32 }
}

fn without_host_bits(address: IpAddr, prefix_length: u32) -> IpAddr {
    match address {
        IpAddr::V4(address) => {
            let mask = u32::MAX.checked_shl(32 - prefix_length).unwrap_or(0);
            Ipv4Addr::from(u32::from(address) & mask).into()
        }
        IpAddr::V6(address) => {
            let mask = u128::MAX.checked_shl(128 - prefix_length).unwrap_or(0);
            Ipv6Addr::from(u128::from(address) & mask).into()
        }
    }
}

/// A set of new incoming connections. `None` means any protocol, or any source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Traffic {
    pub(super) first: u16,
    pub(super) last: u16,
    pub(super) protocol: Option<String>,
    pub(super) source: Option<Network>,
}

impl Traffic {
    pub(super) const ALL: Traffic =
        Traffic { first: 0, last: u16::MAX, protocol: None, source: None };

    pub(super) fn of_source(source: Network) -> Traffic {
        Traffic { source: Some(source), ..Traffic::ALL }
    }

    pub(super) fn of_protocol(protocol: &str) -> Traffic {
        let protocol = match protocol {
            "all" | "any" | "th" | "0" => None,
            "6" => Some("tcp"),
            "17" => Some("udp"),
            name => Some(name),
        };
        Traffic { protocol: protocol.map(str::to_ascii_lowercase), ..Traffic::ALL }
    }

    /// Parses a port or a range, such as `80`, `80-90` or `80:90`.
    pub(super) fn of_ports(text: &str) -> Option<Traffic> {
        let (first, last) = text.split_once([':', '-']).unwrap_or((text, text));
        Some(Traffic { first: first.parse().ok()?, last: last.parse().ok()?, ..Traffic::ALL })
    }

    /// Returns the connections that are in both sets, if there are any.
    pub(super) fn intersection(&self, other: &Traffic) -> Option<Traffic> {
        let protocol = match (&self.protocol, &other.protocol) {
            (Some(ours), Some(theirs)) if ours != theirs => return None,
            (ours, theirs) => ours.as_ref().or(theirs.as_ref()),
        };
        let source = match (self.source, other.source) {
            (Some(ours), Some(theirs)) if ours.contains(theirs) => Some(theirs),
            (Some(ours), Some(theirs)) if !theirs.contains(ours) => return None,
            (ours, theirs) => ours.or(theirs),
        };
        let (first, last) = (self.first.max(other.first), self.last.min(other.last));
        (first <= last).then(|| Traffic { first, last, protocol: protocol.cloned(), source })
    }

    pub(super) fn contains(&self, other: &Traffic) -> bool {
        self.intersection(other).as_ref() == Some(other)
    }

    /// Splits the connections into those over IPv4 and those over IPv6.
    pub(super) fn by_family(&self) -> impl Iterator<Item = Traffic> {
        [Network::ALL_IPV4, Network::ALL_IPV6]
            .map(|family| self.intersection(&Traffic::of_source(family)))
            .into_iter()
            .flatten()
    }
}

impl OpenPorts {
    pub(super) fn traffic(&self) -> Traffic {
        Traffic {
            first: self.first,
            last: self.last,
            protocol: Some(self.protocol.clone()),
            source: self.source.as_deref().and_then(Network::parse),
        }
    }
}

/// A rule that accepts or blocks connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) traffic: Traffic,
    pub(super) accepts: bool,
    /// True if it also depends on something else, such as an interface.
    pub(super) is_conditional: bool,
    /// True if it names a service, whose ports may change. It is no substitute for a declared port.
    pub(super) is_by_service: bool,
    /// A noun phrase by which an administrator can find the rule.
    pub(super) description: String,
    pub(super) removal: Removal,
}

/// How the firewall can remove a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Removal {
    /// Removing it would affect other traffic, or the rule is not the module's to edit.
    Impossible,
    /// As a whole. The words identify the rule to its firewall.
    Whole(Vec<String>),
    /// Any part of its port range can be removed.
    AnyPart,
}

impl Rule {
    /// Creates an accepting rule that cannot be removed, such as a default policy.
    pub(super) fn accepting(traffic: Traffic, description: String) -> Rule {
        let removal = Removal::Impossible;
        Rule {
            traffic,
            accepts: true,
            is_conditional: false,
            is_by_service: false,
            description,
            removal,
        }
    }

    /// Returns true if it accepts everything of an address family, as a default policy does.
    pub(super) fn is_default(&self) -> bool {
        let families = [Network::ALL_IPV4, Network::ALL_IPV6].map(Traffic::of_source);
        self.accepts
            && !self.is_conditional
            && families.iter().any(|all| self.traffic.contains(all))
    }

    /// Returns true if it always accepts certain ports, as opposed to all of them.
    pub(super) fn opens_ports(&self) -> bool {
        self.accepts && !self.is_conditional && !self.is_by_service && self.traffic.first > 0
    }
}

/// An ordered list of rules that incoming connections must pass. The first matching rule decides,
/// and connections that match no rule are blocked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Filter {
    /// The words that identify it to its firewall, such as a chain's family, table and name.
    pub(super) name: Vec<String>,
    /// The connections that it sees: all of them, or those of one address family.
    pub(super) scope: Traffic,
    pub(super) rules: Vec<Rule>,
}

impl Filter {
    /// Returns true if `rule` has the same source as `traffic`, which must be within the scope.
    fn has_same_source(&self, rule: &Rule, traffic: &Traffic) -> bool {
        rule.traffic.intersection(&self.scope).is_some_and(|seen| seen.source == traffic.source)
    }

    /// Returns true if the filter sees these connections, and lacks effective rules for exactly
    /// their source. A rule for a wider source does not count, because it may be removed later.
    pub(super) fn lacks_rule_for(&self, traffic: &Traffic) -> bool {
        let Some(traffic) = traffic.intersection(&self.scope) else { return false };
        let decisive: Vec<&Rule> = self
            .rules
            .iter()
            .filter(|rule| {
                rule.opens_ports()
                    && self.has_same_source(rule, &traffic)
                    && rule.traffic.intersection(&traffic).is_some()
                    || blocks_source(rule, &traffic)
            })
            .collect();
        !(traffic.first..=traffic.last).all(|port| {
            let matches = |rule: &&&Rule| (rule.traffic.first..=rule.traffic.last).contains(&port);
            decisive.iter().find(matches).is_some_and(|rule| rule.accepts)
        })
    }

    /// Returns the first rule that blocks the whole source on any of these ports.
    pub(super) fn blocking_rule(&self, traffic: &Traffic) -> Option<&Rule> {
        let traffic = traffic.intersection(&self.scope)?;
        self.rules.iter().find(|rule| blocks_source(rule, &traffic))
    }

    /// Returns true if removing `rule` closes these connections and no others.
    pub(super) fn is_removable_for(&self, rule: &Rule, traffic: &Traffic) -> bool {
        let Some(traffic) = traffic.intersection(&self.scope) else { return false };
        rule.opens_ports()
            && match rule.removal {
                Removal::Impossible => false,
                Removal::Whole(_) => rule.traffic.intersection(&self.scope) == Some(traffic),
                Removal::AnyPart => {
                    self.has_same_source(rule, &traffic) && rule.traffic.contains(&traffic)
                }
            }
    }

    pub(super) fn removable_rules(&self, traffic: &Traffic) -> Vec<&Rule> {
        self.rules.iter().filter(|rule| self.is_removable_for(rule, traffic)).collect()
    }

    /// Returns the rules that accept any of these connections, each with the ones that it accepts.
    pub(super) fn accepting_rules(&self, traffic: &Traffic) -> Vec<(&Rule, Traffic)> {
        let mut blocked: Vec<Traffic> = Vec::new();
        let mut found = Vec::new();
        for rule in &self.rules {
            let Some(matched) = rule.traffic.intersection(traffic) else { continue };
            if rule.accepts && !blocked.iter().any(|earlier| earlier.contains(&matched)) {
                found.push((rule, matched));
            } else if !rule.accepts && !rule.is_conditional {
                blocked.push(matched);
            }
        }
        found
    }

    /// Adds a rule for these ports to the model, if the filter lacks one.
    pub(super) fn add(&mut self, ports: &OpenPorts, is_first: bool) {
        if self.lacks_rule_for(&ports.traffic()) {
            let rule = Rule {
                removal: Removal::Whole(Vec::new()),
                ..Rule::accepting(ports.traffic(), format!("the rule for {ports}"))
            };
            self.rules.insert(if is_first { 0 } else { self.rules.len() }, rule);
        }
    }

    /// Removes the rules for these connections from the model.
    pub(super) fn remove(&mut self, traffic: &Traffic) {
        for rule in std::mem::take(&mut self.rules) {
            if !self.is_removable_for(&rule, traffic) {
                self.rules.push(rule);
                continue;
            }
            let part = |first, last| Rule {
                traffic: Traffic { first, last, ..rule.traffic.clone() },
                ..rule.clone()
            };
            if rule.traffic.first < traffic.first {
                self.rules.push(part(rule.traffic.first, traffic.first - 1));
            }
            if traffic.last < rule.traffic.last {
                self.rules.push(part(traffic.last + 1, rule.traffic.last));
            }
        }
    }
}

fn blocks_source(rule: &Rule, traffic: &Traffic) -> bool {
    !rule.accepts
        && !rule.is_conditional
        && rule.traffic.intersection(traffic).is_some_and(|both| both.source == traffic.source)
}

/// A firewall's filters. A connection must pass each one that sees it.
#[derive(Debug, Clone, Default)]
pub(super) struct Ruleset {
    pub(super) running: Vec<Filter>,
    /// The filters after a reload. Empty if the host has not saved any.
    pub(super) saved: Vec<Filter>,
}

/// The connections that the conditions of a rule select.
#[derive(Debug, Clone)]
pub(super) struct Selector {
    /// Empty if the rule never applies to a new connection from another host.
    pub(super) alternatives: Vec<Traffic>,
    pub(super) is_conditional: bool,
}

impl Selector {
    pub(super) fn all() -> Selector {
        Selector { alternatives: vec![Traffic::ALL], is_conditional: false }
    }

    pub(super) fn selects_all(&self) -> bool {
        !self.is_conditional && self.alternatives == [Traffic::ALL]
    }

    /// Adds a condition that any of `options` meets. `None` is a condition that is not understood.
    pub(super) fn require(&mut self, options: Option<Vec<Traffic>>) {
        let Some(options) = options else {
            self.is_conditional = true;
            return;
        };
        self.alternatives = self
            .alternatives
            .iter()
            .flat_map(|current| options.iter().filter_map(|option| current.intersection(option)))
            .collect();
    }

    /// Returns one rule for each alternative. `handle` identifies the rule to its firewall.
    pub(super) fn to_rules(
        &self,
        accepts: bool,
        description: &str,
        handle: &[String],
    ) -> Vec<Rule> {
        let is_removable = self.alternatives.len() == 1 && !handle.is_empty();
        let rule = |traffic: &Traffic| Rule {
            traffic: traffic.clone(),
            accepts,
            is_conditional: self.is_conditional,
            is_by_service: false,
            description: description.to_owned(),
            removal: if is_removable {
                Removal::Whole(handle.to_vec())
            } else {
                Removal::Impossible
            },
        };
        self.alternatives.iter().map(rule).collect()
    }
}

/// What a rule of iptables or nftables does with the connections that it selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    Accept,
    Block,
    Return,
    Jump(String),
}

/// A rule in a chain of iptables or nftables.
#[derive(Debug, Clone)]
pub(super) struct ChainRule {
    pub(super) selector: Selector,
    pub(super) verdict: Verdict,
    pub(super) description: String,
    pub(super) handle: Vec<String>,
}

/// The chains of one table, by name.
#[derive(Debug, Default)]
pub(super) struct Chains(pub(super) HashMap<String, Vec<ChainRule>>);

impl Chains {
    pub(super) fn rules_of(&self, chain: &str) -> &[ChainRule] {
        self.0.get(chain).map_or(&[], Vec::as_slice)
    }

    /// Returns the rules of a chain, with the rules of other chains in place of the jumps to them.
    pub(super) fn flatten(&self, chain: &str) -> Vec<Rule> {
        self.flatten_within(chain, &Selector::all(), 0)
    }

    fn flatten_within(&self, chain: &str, entry: &Selector, depth: usize) -> Vec<Rule> {
        let (mut rules, mut may_have_returned) = (Vec::new(), false);
        for rule in self.rules_of(chain) {
            let mut selector = entry.clone();
            selector.require(Some(rule.selector.alternatives.clone()));
            selector.is_conditional |= rule.selector.is_conditional;
            // Other jumps may lead to the same chain with other conditions.
            let handle = if entry.selects_all() { rule.handle.as_slice() } else { &[] };
            match &rule.verdict {
                _ if selector.alternatives.is_empty() => {}
                Verdict::Accept => rules.extend(selector.to_rules(true, &rule.description, handle)),
                Verdict::Block => {
                    selector.is_conditional |= may_have_returned;
                    rules.extend(selector.to_rules(false, &rule.description, &[]));
                }
                Verdict::Return if rule.selector.selects_all() => break,
                Verdict::Return => may_have_returned = true,
                Verdict::Jump(target) if depth < MAX_JUMP_DEPTH => {
                    rules.extend(self.flatten_within(target, &selector, depth + 1));
                }
                Verdict::Jump(_) => {}
            }
        }
        rules
    }

    /// Returns true if a rule blocks anything in this chain, or in one that it always jumps to.
    pub(super) fn blocks_anything(&self, chain: &str) -> bool {
        let mut chains = vec![chain];
        let mut index = 0;
        while let Some(&chain) = chains.get(index) {
            for rule in self.rules_of(chain) {
                match &rule.verdict {
                    Verdict::Block => return true,
                    Verdict::Jump(target)
                        if rule.selector.selects_all() && !chains.contains(&target.as_str()) =>
                    {
                        chains.push(target);
                    }
                    _ => {}
                }
            }
            index += 1;
        }
        false
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Parses text such as `80/tcp from 10.0.0.0/8`.
    pub(in crate::firewall) fn traffic(name: &str) -> Traffic {
        OpenPorts::from_name(name).unwrap().traffic()
    }

    /// Returns the descriptions of the rules that accept any of these connections.
    pub(in crate::firewall) fn accepting(filter: &Filter, name: &str) -> Vec<String> {
        let rules = filter.accepting_rules(&traffic(name));
        rules.into_iter().map(|(rule, _)| rule.description.clone()).collect()
    }

    /// Builds a filter from rules such as `80/tcp`, or `!80/tcp` for one that blocks.
    pub(in crate::firewall) fn filter(rules: &[&str]) -> Filter {
        let rule = |text: &&str| Rule {
            accepts: !text.starts_with('!'),
            removal: Removal::Whole(Vec::new()),
            ..Rule::accepting(traffic(text.trim_start_matches('!')), format!("`{text}`"))
        };
        Filter { name: Vec::new(), scope: Traffic::ALL, rules: rules.iter().map(rule).collect() }
    }

    #[test]
    fn networks_ignore_host_bits() {
        let network = |text| Network::parse(text).unwrap();
        assert_eq!(network("10.1.2.3/16").to_string(), "10.1.0.0/16");
        assert_eq!(network("fd00::1/128").to_string(), "fd00::1");
        assert!(network("10.0.0.0/8").contains(network("10.1.0.0/16")));
        assert!(!network("10.1.0.0/16").contains(network("10.0.0.0/8")));
        assert!(!network("::/0").contains(network("10.0.0.1")));
        assert_eq!(Network::parse("10.0.0.0/33"), None);
    }

    #[test]
    fn only_effective_rules_for_the_same_source_count() {
        let lacks = |rules: &[&str], name| filter(rules).lacks_rule_for(&traffic(name));
        assert!(!lacks(&["10-11", "12"], "10-12"));
        assert!(lacks(&["10-11"], "10-12"));
        assert!(lacks(&["1-99 from 10.0.0.1"], "10"));
        assert!(lacks(&["1-99"], "10/udp"));
        assert!(lacks(&["10"], "10 from 10.0.0.1"));
        assert!(lacks(&["!1-99", "10"], "10"));
        assert!(!lacks(&["!10 from 10.0.0.1", "10", "!1-99"], "10"));
    }

    #[test]
    fn part_of_a_range_is_removed_only_if_the_firewall_can() {
        let mut filter = filter(&["10-20"]);
        filter.remove(&traffic("15"));
        assert!(!filter.lacks_rule_for(&traffic("10-20")));
        filter.rules[0].removal = Removal::AnyPart;
        filter.remove(&traffic("15"));
        let lacks = ["10-14", "15", "16-20"].map(|name| filter.lacks_rule_for(&traffic(name)));
        assert_eq!(lacks, [false, true, false]);
    }
}
