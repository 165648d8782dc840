//! Opens and closes ports in ufw. Rules are read from its rule files and changed with the `ufw`
//! command.

use super::{AcceptRule, Firewall, OpenPorts, PortState, normalise_network};
use protocol::outcome::ModuleError;

impl Firewall<'_> {
    pub(super) fn ufw_enabled(&mut self) -> Result<bool, ModuleError> {
        let text = self.read_text("/etc/ufw/ufw.conf")?;
        Ok(text.lines().any(|l| l.trim().eq_ignore_ascii_case("enabled=yes")))
    }

    pub(super) fn observe_ufw(
        &mut self,
        port_ranges: &[OpenPorts],
    ) -> Result<Vec<PortState>, ModuleError> {
        let mut text = self.read_text("/etc/ufw/user.rules")?;
        text.push_str(&self.read_text("/etc/ufw/user6.rules")?);
        let rules = parse_accept_rules(&text);
        Ok(port_ranges
            .iter()
            .map(|o| o.is_accepted_by(&rules))
            .map(|open| PortState { open, permanent: open })
            .collect())
    }

    pub(super) fn change_ufw(
        &mut self,
        pending: &[(OpenPorts, PortState)],
        open: bool,
    ) -> Result<(), ModuleError> {
        for (port_range, _) in pending {
            let mut argv = vec!["ufw".to_string()];
            argv.extend((!open).then(|| "delete".to_string()));
            argv.push("allow".into());
            match &port_range.source {
                None => {
                    argv.push(format!("{}/{}", port_range.format_ports(':'), port_range.protocol))
                }
                Some(source) => {
                    let arguments = [
                        "proto",
                        &port_range.protocol,
                        "from",
                        source,
                        "to",
                        "any",
                        "port",
                        &port_range.format_ports(':'),
                    ];
                    argv.extend(arguments.iter().map(|w| w.to_string()));
                }
            }
            self.run_change(
                argv,
                &format!("ufw cannot {} {port_range}", if open { "open" } else { "close" }),
            )?;
        }
        Ok(())
    }
}

/// Parses the lines of ufw's rule files that look like `### tuple ### allow tcp 46656:46658
/// 0.0.0.0/0 any 10.0.0.0/8 in`.
fn parse_accept_rules(text: &str) -> Vec<AcceptRule> {
    let mut rules = Vec::new();
    for line in text.lines() {
        let Some(tuple) = line.strip_prefix("### tuple ### ") else { continue };
        let words: Vec<&str> = tuple.split_whitespace().collect();
        let [action, protocol, ports, to, _, from, ..] = words.as_slice() else { continue };
        if !matches!(*action, "allow" | "limit")
            || !matches!(*to, "0.0.0.0/0" | "::/0")
            || words.last() == Some(&"out")
        {
            continue;
        }
        let source = match *from {
            // Count a rule for any source only once, by its IPv4 entry.
            "::/0" => continue,
            "0.0.0.0/0" => None,
            from => normalise_network(from).ok(),
        };
        for port in ports.split(',') {
            let (first, last) = port.split_once(':').unwrap_or((port, port));
            let (first, last) = if *ports == "any" { ("0", "65535") } else { (first, last) };
            if let (Ok(first), Ok(last)) = (first.parse(), last.parse()) {
                rules.push(AcceptRule {
                    first,
                    last,
                    protocol: protocol.to_string(),
                    source: source.clone(),
                });
            }
        }
    }
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_file() {
        let rules = parse_accept_rules(
            "*filter\n### tuple ### allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 in\n-A ufw-user-input -p tcp --dport 22 -j ACCEPT\n\n### tuple ### allow any 9999 0.0.0.0/0 any 10.0.0.0/8 in comment=6162\n### tuple ### deny tcp 80 0.0.0.0/0 any 0.0.0.0/0 in\n### tuple ### limit tcp 46656:46658,80 0.0.0.0/0 any 0.0.0.0/0 in\n### tuple ### allow tcp 25 ::/0 any ::/0 in\n",
        );
        let shown: Vec<_> = rules
            .iter()
            .map(|r| (r.first, r.last, r.protocol.as_str(), r.source.as_deref()))
            .collect();
        assert_eq!(
            shown,
            [
                (22, 22, "tcp", None),
                (9999, 9999, "any", Some("10.0.0.0/8")),
                (46656, 46658, "tcp", None),
                (80, 80, "tcp", None)
            ]
        );
    }
}
