//! Predicts from the known rules and policy whether a port stays open in a firewall that a plan
//! enables.

use super::{Backend, Firewall, OpenPorts};
use protocol::outcome::ModuleError;
use protocol::value::Value;

impl Firewall<'_> {
    /// Returns the firewall that would block a port after this plan is applied, or `None` if a rule
    /// accepts or may accept it.
    pub(crate) fn would_block_port(&mut self, port: u16) -> Result<Option<Backend>, ModuleError> {
        let Ok(port_range) = OpenPorts::parse(&port.to_string(), None) else { return Ok(None) };
        if self.ufw_blocks_by_default()? && !self.ufw_accepts(&port_range)? {
            // If ufw is not installed yet, only the tasks show its rules.
            let is_allowed = self.are_ufw_rules_unknown()
                && self
                    .planned_rules("firewall rule")
                    .iter()
                    .any(|rule| ufw_rule_may_accept(rule, port));
            return Ok((!is_allowed).then_some(Backend::Ufw));
        }
        if self.planned_value("chain", "iptables -t filter INPUT policy").as_deref() == Some("DROP")
        {
            let listing = self.list_filter_table("iptables")?;
            let mut rules = listing.lines().filter_map(|line| line.strip_prefix("-A "));
            let blocks = listing.lines().any(|line| line == "-P INPUT DROP")
                && !rules.any(|rule| iptables_rule_may_accept(rule, port));
            return Ok(blocks.then_some(Backend::Iptables));
        }
        Ok(None)
    }

    /// Returns true if ufw is enabled and blocks incoming traffic that no rule allows, once the
    /// plan's earlier changes are made.
    pub(super) fn ufw_blocks_by_default(&mut self) -> Result<bool, ModuleError> {
        let is_enabled = match self.planned_value("firewall", "ufw state") {
            Some(state) => state == "enabled",
            None => self.ufw_enabled()?,
        };
        let allows = match self.planned_value("firewall", "ufw incoming default") {
            Some(policy) => policy == "allow",
            None => self.read_text("/etc/default/ufw")?.contains("DEFAULT_INPUT_POLICY=\"ACCEPT\""),
        };
        Ok(is_enabled && !allows)
    }

    /// Returns true if a ufw rule accepts any connection to these ports.
    fn ufw_accepts(&mut self, ports: &OpenPorts) -> Result<bool, ModuleError> {
        let filters = self.read_rules(Backend::Ufw, None)?.running;
        Ok(filters.iter().any(|filter| !filter.accepting_rules(&ports.traffic()).is_empty()))
    }

    fn planned_value(&self, kind: &str, name: &str) -> Option<String> {
        self.host.overlay.state(kind, name).and_then(Value::as_str).map(str::to_owned)
    }

    /// Returns the rules of a kind that this plan adds, as the plan displays them.
    fn planned_rules(&self, kind: &str) -> Vec<String> {
        let added =
            self.host.overlay.states_of(kind).filter(|(_, state)| !matches!(state, Value::Null));
        added.map(|(name, _)| name.strip_suffix(" state").unwrap_or(name).to_owned()).collect()
    }
}

/// Returns the word that follows the first of `names` in `words`.
fn option_value<'a>(words: &[&'a str], names: &[&str]) -> Option<&'a str> {
    words.iter().position(|word| names.contains(word)).and_then(|at| words.get(at + 1)).copied()
}

/// Returns true if a list such as `22,80:90,http` includes a port. An unknown service name is
/// assumed to match.
fn has_port(list: &str, port: u16) -> bool {
    let number = |name: &str| {
        name.parse::<u16>()
            .ok()
            .or_else(|| service_port(&std::fs::read_to_string("/etc/services").ok()?, name))
    };
    list.split(',').any(|part| match part.split_once(':') {
        Some((first, last)) => number(first)
            .zip(number(last))
            .is_none_or(|(first, last)| (first..=last).contains(&port)),
        None => number(part).is_none_or(|listed_port| listed_port == port),
    })
}

/// Looks up a service's port in text in services(5) format.
fn service_port(text: &str, name: &str) -> Option<u16> {
    text.lines().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let (first, port) = (words.next()?, words.next()?);
        (first == name || words.any(|alias| alias == name))
            .then(|| port.split('/').next()?.parse().ok())
            .flatten()
    })
}

fn ufw_rule_may_accept(rule: &str, port: u16) -> bool {
    let words: Vec<&str> = rule.split_whitespace().collect();
    let to = words.iter().position(|word| *word == "to").map_or(&[][..], |at| &words[at..]);
    matches!(words.first(), Some(&("allow" | "limit")))
        && option_value(&words, &["proto"]) != Some("udp")
        && option_value(to, &["port"]).is_none_or(|list| has_port(list, port))
}

fn iptables_rule_may_accept(rule: &str, port: u16) -> bool {
    let words: Vec<&str> = rule.split_whitespace().collect();
    let is_new =
        option_value(&words, &["--ctstate", "--state"]).is_none_or(|states| states.contains("NEW"));
    let matches_port = option_value(&words, &["--dport", "--dports", "--destination-port"])
        .is_none_or(|list| has_port(list, port));
    let is_other_traffic = option_value(&words, &["-i"]) == Some("lo")
        || option_value(&words, &["-p"]).is_some_and(|protocol| !matches!(protocol, "tcp" | "all"));
    // A jump to a user-defined chain may accept the packet.
    let accepts = option_value(&words, &["-j"])
        .is_some_and(|target| !matches!(target, "DROP" | "REJECT" | "LOG"));
    words.first() == Some(&"INPUT") && accepts && is_new && matches_port && !is_other_traffic
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_have_ports() {
        let text = "# names\nssh\t22/tcp\t# login\nhttp\t80/tcp\twww\n";
        assert_eq!(
            [service_port(text, "ssh"), service_port(text, "www"), service_port(text, "login")],
            [Some(22), Some(80), None]
        );
    }

    #[test]
    fn rules_that_may_let_ssh_in() {
        for (rule, lets_in) in [
            ("allow from any to any port 22 proto tcp", true),
            ("allow from any to any port ssh", true),
            ("limit from any to any port 20:30", true),
            ("allow from any to any app OpenSSH", true),
            ("allow from 10.0.0.0/8 port 1 to any", true),
            ("allow from any to any port 80 proto tcp", false),
            ("deny from any to any port 22", false),
        ] {
            assert_eq!(ufw_rule_may_accept(rule, 22), lets_in, "{rule}");
        }
        for (rule, lets_in) in [
            ("INPUT -p tcp -m tcp --dport 22 -j ACCEPT", true),
            ("INPUT -p tcp -j ACCEPT --destination-port 22", true),
            ("INPUT -s 10.0.0.0/8 -j ACCEPT", true),
            ("INPUT -j ufw-before-input", true),
            ("INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT", false),
            ("INPUT -i lo -j ACCEPT", false),
            ("INPUT -p tcp -m multiport --dports 80,443 -j ACCEPT", false),
            ("OUTPUT -j ACCEPT", false),
        ] {
            assert_eq!(iptables_rule_may_accept(rule, 22), lets_in, "{rule}");
        }
    }
}
