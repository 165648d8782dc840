//! Detects ports published by containers. Packets to them are forwarded to the container before the
//! host's input rules apply.

use super::{OpenPorts, has_program};
use crate::{Command, Host};
use protocol::outcome::ModuleError;
use std::path::Path;

/// The NAT chains in which Docker, Podman and its older CNI plugins put their forwarding rules.
const CONTAINER_NAT_CHAINS: [&str; 4] =
    ["DOCKER", "NETAVARK-HOSTPORT-DNAT", "NETAVARK-DN-", "CNI-"];

/// A hint that explains how to restrict access to a published port.
pub const PUBLISHED_PORT_HINT: &str = "publish the port at 127.0.0.1 only, or block it in the chain that filters container traffic: for Docker that is the chain DOCKER-USER";

impl Host {
    /// Returns the first of these port ranges that a container publishes, bypassing the host's
    /// firewall.
    pub fn first_published_port(
        &mut self,
        port_ranges: &[OpenPorts],
    ) -> Result<Option<String>, ModuleError> {
        let has_container_engine = has_program("docker")
            || has_program("dockerd")
            || has_program("podman")
            || Path::new("/run/docker.sock").exists();
        if !has_container_engine || !has_program("iptables") {
            return Ok(None);
        }
        let output = self.firewall().list_rules(&["iptables", "-w", "-t", "nat", "-S"])?;
        let published = parse_published_ports(&output.stdout_text());
        let is_published = |ports: &&OpenPorts| published.iter().any(|other| other.overlaps(ports));
        Ok(port_ranges.iter().find(is_published).map(ToString::to_string))
    }

    /// Returns true if the chain DOCKER-USER drops or rejects anything, in which case it is unknown
    /// which published ports are reachable.
    pub fn filters_container_traffic(&mut self) -> Result<bool, ModuleError> {
        let output = self.query(&Command::new(["iptables", "-w", "-S", "DOCKER-USER"]))?;
        Ok(output.success()
            && output
                .stdout_text()
                .lines()
                .any(|line| line.contains("-j DROP") || line.contains("-j REJECT")))
    }
}

/// Parses `iptables -t nat -S` into the ports that are forwarded to containers from other hosts.
fn parse_published_ports(text: &str) -> Vec<OpenPorts> {
    let mut rules = Vec::new();
    for line in text.lines().filter_map(|line| line.strip_prefix("-A ")) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let option_value = |names: &[&str]| {
            words
                .iter()
                .position(|word| names.contains(word))
                .and_then(|at| words.get(at + 1))
                .copied()
        };
        let is_forwarding = matches!(option_value(&["-j"]), Some(target) if target == "DNAT" || CONTAINER_NAT_CHAINS.iter().any(|chain| target.starts_with(chain)));
        let is_container_chain = words.first().is_some_and(|chain| {
            CONTAINER_NAT_CHAINS.iter().any(|prefix| chain.starts_with(prefix))
        });
        // A port published on 127.0.0.1 is reachable only from this host.
        let is_external = option_value(&["-d"]).is_none_or(|address| !address.starts_with("127."));
        let (Some(protocol), Some(ports)) =
            (option_value(&["-p"]), option_value(&["--dport", "--dports"]))
        else {
            continue;
        };
        if is_forwarding && is_container_chain && is_external {
            let range = |ports: &str| {
                let (first, last) = ports.split_once(':').unwrap_or((ports, ports));
                Some(OpenPorts {
                    first: first.parse().ok()?,
                    last: last.parse().ok()?,
                    protocol: protocol.to_string(),
                    source: None,
                })
            };
            rules.extend(ports.split(',').filter_map(range));
        }
    }
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_container_ports() {
        let text = "-P PREROUTING ACCEPT\n-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER\n\
            -A DOCKER -i docker0 -j RETURN\n\
            -A DOCKER ! -i docker0 -p tcp -m tcp --dport 8088 -j DNAT --to-destination 172.17.0.2:80\n\
            -A DOCKER -d 127.0.0.1/32 ! -i docker0 -p tcp -m tcp --dport 9000 -j DNAT --to-destination 172.17.0.3:80\n\
            -A NETAVARK-HOSTPORT-DNAT -p udp -m udp --dport 53 -m comment --comment \"dnat name: podman\" -j NETAVARK-DN-1D8721804F16F\n\
            -A CNI-HOSTPORT-DNAT -p tcp -m multiport --dports 81,8000:8010 -j CNI-DN-x\n\
            -A PREROUTING -p tcp -m tcp --dport 99 -j DNAT --to-destination 10.0.0.9\n";
        let shown: Vec<_> = parse_published_ports(text)
            .iter()
            .map(|rule| format!("{}-{}/{}", rule.first, rule.last, rule.protocol))
            .collect();
        assert_eq!(shown, ["8088-8088/tcp", "53-53/udp", "81-81/tcp", "8000-8010/tcp"]);
    }
}
