//! Opens and closes ports with iptables and ip6tables.

use super::{AcceptRule, Firewall, OpenPorts, PortState, has_program, normalise_network};
use protocol::outcome::ModuleError;
use std::path::Path;

/// For each address family: whether it is IPv6, its program, and the files that persist its rules
/// across reboots.
const FAMILIES: [(bool, &str, [&str; 2]); 2] = [
    (false, "iptables", ["/etc/iptables/rules.v4", "/etc/sysconfig/iptables"]),
    (true, "ip6tables", ["/etc/iptables/rules.v6", "/etc/sysconfig/ip6tables"]),
];

impl Firewall<'_> {
    /// Returns true if iptables is installed and its INPUT chain drops or rejects anything.
    pub(super) fn is_iptables_filtering(&mut self) -> Result<bool, ModuleError> {
        Ok(has_program("iptables") && drops_traffic(&self.input_chain_rules("iptables")?))
    }

    /// Returns the rules of the INPUT chain as `iptables -S` prints them, or an empty string if
    /// the host lacks this firewall.
    fn input_chain_rules(&mut self, program: &str) -> Result<String, ModuleError> {
        if !has_program(program) {
            return Ok(String::new());
        }
        Ok(self.list_rules(&[program, "-w", "-S", "INPUT"])?.stdout_text())
    }

    /// Returns the runtime and permanent state of each port range. An address family whose INPUT
    /// chain blocks nothing counts as open.
    pub(super) fn observe_iptables(
        &mut self,
        port_ranges: &[OpenPorts],
    ) -> Result<Vec<PortState>, ModuleError> {
        let mut states = vec![PortState { open: true, permanent: true }; port_ranges.len()];
        for (ipv6, program, files) in FAMILIES {
            let chain = self.input_chain_rules(program)?;
            if !drops_traffic(&chain) {
                continue;
            }
            let rules = parse_accept_rules(&chain);
            let saved_rules = match files.iter().find(|f| Path::new(f).exists()) {
                Some(file) => Some(parse_accept_rules(&self.read_text(file)?)),
                None => None,
            };
            for (port_range, state) in port_ranges.iter().zip(&mut states) {
                if port_range.is_source_ipv6().is_none_or(|v6| v6 == ipv6) {
                    state.open &= port_range.is_accepted_by(&rules);
                    // If no rules file exists, fall back to the current rules.
                    state.permanent &=
                        port_range.is_accepted_by(saved_rules.as_ref().unwrap_or(&rules));
                }
            }
        }
        Ok(states)
    }

    pub(super) fn change_iptables(
        &mut self,
        pending: &[(OpenPorts, PortState)],
        open: bool,
        permanent: bool,
    ) -> Result<(), ModuleError> {
        for (ipv6, program, files) in FAMILIES {
            let chain = self.input_chain_rules(program)?;
            if !drops_traffic(&chain) {
                continue;
            }
            let rules = parse_accept_rules(&chain);
            for (port_range, _) in
                pending.iter().filter(|(o, _)| o.is_source_ipv6().is_none_or(|v6| v6 == ipv6))
            {
                if port_range.is_accepted_by(&rules) == open {
                    continue;
                }
                let mut argv: Vec<String> =
                    [program, "-w", if open { "-I" } else { "-D" }, "INPUT"]
                        .map(String::from)
                        .to_vec();
                argv.extend(port_range.source.iter().flat_map(|s| ["-s".to_string(), s.clone()]));
                argv.extend(
                    [
                        "-p",
                        &port_range.protocol,
                        "-m",
                        &port_range.protocol,
                        "--dport",
                        &port_range.format_ports(':'),
                        "-j",
                        "ACCEPT",
                    ]
                    .map(String::from),
                );
                self.run_change(
                    argv,
                    &format!(
                        "{program} cannot {} {port_range}",
                        if open { "open" } else { "close" }
                    ),
                )?;
            }
            if permanent && let Some(file) = files.iter().find(|f| Path::new(f).exists()) {
                self.run_change(
                    [format!("{program}-save"), "-f".into(), file.to_string()],
                    &format!("cannot save the rules to {file}"),
                )?;
            }
        }
        Ok(())
    }
}

/// Returns true if a chain listing has the policy DROP, or a rule that drops or rejects.
fn drops_traffic(chain: &str) -> bool {
    let is_blocking_rule = |l: &str| {
        l.starts_with("-P INPUT DROP") || l.ends_with("-j DROP") || l.contains("-j REJECT")
    };
    chain.lines().any(is_blocking_rule)
}

/// Parses the INPUT rules that accept ports without further conditions.
fn parse_accept_rules(text: &str) -> Vec<AcceptRule> {
    text.lines()
        .filter_map(|line| line.strip_prefix("-A INPUT "))
        .flat_map(|line| parse_rule(line).unwrap_or_default())
        .collect()
}

/// Parses the options of one INPUT rule into the port ranges that it accepts. Returns `None` if it
/// is not an accept rule, or has conditions other than protocol, ports, source and the NEW state.
fn parse_rule(line: &str) -> Option<Vec<AcceptRule>> {
    let mut words = line.split_whitespace();
    let (mut protocol, mut source, mut ports, mut accepts) = (None, None, None, false);
    while let Some(word) = words.next() {
        match word {
            "-p" => protocol = words.next(),
            "-s" => source = Some(normalise_network(words.next()?).ok()?),
            "-m" => {
                if !matches!(
                    words.next()?,
                    "tcp"
                        | "udp"
                        | "sctp"
                        | "dccp"
                        | "multiport"
                        | "comment"
                        | "conntrack"
                        | "state"
                ) {
                    return None;
                }
            }
            "--dport" | "--dports" => ports = words.next(),
            "--comment" => {
                let first = words.next()?;
                if first.starts_with('"') && !(first.len() > 1 && first.ends_with('"')) {
                    words.by_ref().find(|w| w.ends_with('"'))?;
                }
            }
            "--ctstate" | "--state" => {
                words.next()?.split(',').find(|s| *s == "NEW")?;
            }
            "-j" => accepts = words.next() == Some("ACCEPT"),
            _ => return None,
        }
    }
    let protocol = protocol.filter(|_| accepts)?;
    let range = |p: &str| {
        let (first, last) = p.split_once(':').unwrap_or((p, p));
        Some(AcceptRule {
            first: first.parse().ok()?,
            last: last.parse().ok()?,
            protocol: protocol.to_string(),
            source: source.clone(),
        })
    };
    ports?.split(',').map(range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHAIN: &str = "-P INPUT DROP\n-A INPUT -i lo -j ACCEPT\n-A INPUT -p tcp -m tcp --dport 22 -j ACCEPT\n-A INPUT -s 10.0.0.0/8 -p tcp -m multiport --dports 80,443,8000:8010 -m comment --comment \"a b\" -j ACCEPT\n-A INPUT -p udp -m udp --dport 53 -j DROP\n-A INPUT -i eth1 -p tcp -m tcp --dport 99 -j ACCEPT\n";

    #[test]
    fn chain() {
        assert!(
            drops_traffic(CHAIN)
                && !drops_traffic("-P INPUT ACCEPT\n-A INPUT -p tcp -m tcp --dport 22 -j ACCEPT\n")
        );
        let rules = parse_accept_rules(CHAIN);
        let shown: Vec<_> = rules.iter().map(|r| (r.first, r.last, r.source.as_deref())).collect();
        let from = Some("10.0.0.0/8");
        assert_eq!(shown, [(22, 22, None), (80, 80, from), (443, 443, from), (8000, 8010, from)]);
    }
}
