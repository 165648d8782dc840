//! Opens and closes ports in firewalld's runtime and permanent configuration, through
//! `firewall-cmd`.

use super::{AcceptRule, Firewall, OpenPorts, PortState};
use crate::Command;
use protocol::outcome::ModuleError;
use std::collections::BTreeSet;

/// Returns true if `firewall-cmd` is installed and the firewalld daemon is running.
pub(super) fn is_firewalld_running() -> bool {
    if !super::has_program("firewall-cmd") {
        return false;
    }
    let Ok(processes) = std::fs::read_dir("/proc") else { return false };
    processes.flatten().any(|p| {
        std::fs::read_to_string(p.path().join("comm")).is_ok_and(|name| name.trim() == "firewalld")
    })
}

impl Firewall<'_> {
    pub(super) fn observe_firewalld(
        &mut self,
        port_ranges: &[OpenPorts],
        zone: Option<&str>,
    ) -> Result<Vec<PortState>, ModuleError> {
        let runtime = self.query_firewalld_ports(port_ranges, zone, false)?;
        let permanent = self.query_firewalld_ports(port_ranges, zone, true)?;
        Ok(runtime
            .into_iter()
            .zip(permanent)
            .map(|(open, permanent)| PortState { open, permanent })
            .collect())
    }

    /// Returns, for each port range, whether it is in the runtime configuration, or in the
    /// permanent one if `permanent` is true.
    fn query_firewalld_ports(
        &mut self,
        port_ranges: &[OpenPorts],
        zone: Option<&str>,
        permanent: bool,
    ) -> Result<Vec<bool>, ModuleError> {
        let mut query = |option: String| {
            let argv = firewall_cmd_argv(zone, permanent).into_iter().chain([option]);
            self.host.query(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new(argv)
            })
        };
        let ports = if port_ranges.iter().any(|o| o.source.is_none()) {
            parse_port_list(
                &query("--list-ports".into())?
                    .require_success("cannot list firewalld's ports")?
                    .stdout_text(),
            )
        } else {
            Vec::new()
        };
        // List all rules in one query, because each `firewall-cmd` call takes about a third of a
        // second.
        let rules = if port_ranges.iter().any(|o| o.source.is_some()) {
            let listed = query("--list-rich-rules".into())?
                .require_success("cannot list firewalld's rules")?
                .stdout_text();
            listed.lines().map(sorted_rule_words).collect()
        } else {
            BTreeSet::new()
        };
        let is_open = |port_range: &OpenPorts| match &port_range.source {
            None => port_range.is_accepted_by(&ports),
            Some(_) => rules.contains(&sorted_rule_words(&rich_rule(port_range))),
        };
        Ok(port_ranges.iter().map(is_open).collect())
    }

    pub(super) fn change_firewalld(
        &mut self,
        pending: &[(OpenPorts, PortState)],
        open: bool,
        permanent: bool,
        zone: Option<&str>,
    ) -> Result<(), ModuleError> {
        let verb = if open { "add" } else { "remove" };
        for is_permanent_pass in [false, true] {
            let differs = |s: &PortState| {
                if is_permanent_pass { permanent && s.permanent != open } else { s.open != open }
            };
            let options: Vec<String> = pending
                .iter()
                .filter(|(_, state)| differs(state))
                .map(|(o, _)| match &o.source {
                    None => format!("--{verb}-port={}/{}", o.format_ports('-'), o.protocol),
                    Some(_) => format!("--{verb}-rich-rule={}", rich_rule(o)),
                })
                .collect();
            if !options.is_empty() {
                let error_context =
                    format!("firewalld cannot {} ports", if open { "open" } else { "close" });
                self.run_change(
                    firewall_cmd_argv(zone, is_permanent_pass).into_iter().chain(options),
                    &error_context,
                )?;
            }
        }
        Ok(())
    }
}

fn firewall_cmd_argv(zone: Option<&str>, permanent: bool) -> Vec<String> {
    let mut argv = vec!["firewall-cmd".to_string()];
    argv.extend(permanent.then(|| "--permanent".to_string()));
    argv.extend(zone.map(|z| format!("--zone={z}")));
    argv
}

fn rich_rule(port_range: &OpenPorts) -> String {
    let family = if port_range.is_source_ipv6() == Some(true) { "ipv6" } else { "ipv4" };
    let source = port_range.source.as_deref().unwrap_or_default();
    format!(
        r#"rule family="{family}" source address="{source}" port port="{}" protocol="{}" accept"#,
        port_range.format_ports('-'),
        port_range.protocol
    )
}

/// Returns the sorted words of a rich rule for comparison, since their order is insignificant
/// (firewalld.richlanguage(5)).
fn sorted_rule_words(rule: &str) -> Vec<String> {
    let mut words: Vec<String> = rule.split_whitespace().map(str::to_owned).collect();
    words.sort();
    words
}

/// Parses a port list such as `22/tcp 46656-46658/tcp`.
fn parse_port_list(text: &str) -> Vec<AcceptRule> {
    let port_ranges = text.split_whitespace().filter_map(|word| OpenPorts::parse(word, None).ok());
    port_ranges
        .map(|o| AcceptRule { first: o.first, last: o.last, protocol: o.protocol, source: None })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_and_rules() {
        let rules = parse_port_list("22/tcp 46656-46658/tcp 53/udp\n");
        assert_eq!(rules.len(), 3);
        assert!(OpenPorts::parse("46657", None).unwrap().is_accepted_by(&rules));
        assert_eq!(
            rich_rule(&OpenPorts::parse("80-81", Some("fd00::/8")).unwrap()),
            r#"rule family="ipv6" source address="fd00::/8" port port="80-81" protocol="tcp" accept"#
        );
    }
}
