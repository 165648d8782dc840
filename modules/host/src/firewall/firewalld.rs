//! Opens and closes ports in firewalld's runtime and permanent configuration, through
//! `firewall-cmd`.

use super::{Firewall, OpenPorts, Rule, State};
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
        openings: &[OpenPorts],
        zone: Option<&str>,
    ) -> Result<Vec<State>, ModuleError> {
        let runtime = self.configured_openings(openings, zone, false)?;
        let permanent = self.configured_openings(openings, zone, true)?;
        Ok(runtime
            .into_iter()
            .zip(permanent)
            .map(|(open, permanent)| State { open, permanent })
            .collect())
    }

    /// Returns, for each port range, whether it is in the runtime configuration, or in the
    /// permanent one if `permanent` is true.
    fn configured_openings(
        &mut self,
        openings: &[OpenPorts],
        zone: Option<&str>,
        permanent: bool,
    ) -> Result<Vec<bool>, ModuleError> {
        let mut query = |option: String| {
            let argv = command(zone, permanent).into_iter().chain([option]);
            self.host.query(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new(argv)
            })
        };
        let ports = if openings.iter().any(|o| o.source.is_none()) {
            parse(&query("--list-ports".into())?.require("cannot list firewalld's ports")?.text())
        } else {
            Vec::new()
        };
        // List all rules in one query, because each `firewall-cmd` call takes about a third of a
        // second.
        let rules = if openings.iter().any(|o| o.source.is_some()) {
            let listed =
                query("--list-rich-rules".into())?.require("cannot list firewalld's rules")?.text();
            listed.lines().map(sorted_rule_words).collect()
        } else {
            BTreeSet::new()
        };
        let is_open = |opening: &OpenPorts| match &opening.source {
            None => opening.is_accepted_by(&ports),
            Some(_) => rules.contains(&sorted_rule_words(&rich_rule(opening))),
        };
        Ok(openings.iter().map(is_open).collect())
    }

    pub(super) fn change_firewalld(
        &mut self,
        pending: &[(OpenPorts, State)],
        open: bool,
        permanent: bool,
        zone: Option<&str>,
    ) -> Result<(), ModuleError> {
        let verb = if open { "add" } else { "remove" };
        for is_permanent_pass in [false, true] {
            let differs = |s: &State| {
                if is_permanent_pass { permanent && s.permanent != open } else { s.open != open }
            };
            let options: Vec<String> = pending
                .iter()
                .filter(|(_, state)| differs(state))
                .map(|(o, _)| match &o.source {
                    None => format!("--{verb}-port={}/{}", o.ports('-'), o.protocol),
                    Some(_) => format!("--{verb}-rich-rule={}", rich_rule(o)),
                })
                .collect();
            if !options.is_empty() {
                let error_context =
                    format!("firewalld cannot {} ports", if open { "open" } else { "close" });
                self.run_change(
                    command(zone, is_permanent_pass).into_iter().chain(options),
                    &error_context,
                )?;
            }
        }
        Ok(())
    }
}

fn command(zone: Option<&str>, permanent: bool) -> Vec<String> {
    let mut argv = vec!["firewall-cmd".to_string()];
    argv.extend(permanent.then(|| "--permanent".to_string()));
    argv.extend(zone.map(|z| format!("--zone={z}")));
    argv
}

fn rich_rule(opening: &OpenPorts) -> String {
    let family = if opening.ipv6() == Some(true) { "ipv6" } else { "ipv4" };
    let source = opening.source.as_deref().unwrap_or_default();
    format!(
        r#"rule family="{family}" source address="{source}" port port="{}" protocol="{}" accept"#,
        opening.ports('-'),
        opening.protocol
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
fn parse(text: &str) -> Vec<Rule> {
    let openings = text.split_whitespace().filter_map(|word| OpenPorts::parse(word, None).ok());
    openings
        .map(|o| Rule { first: o.first, last: o.last, protocol: o.protocol, source: None })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_and_rules() {
        let rules = parse("22/tcp 46656-46658/tcp 53/udp\n");
        assert_eq!(rules.len(), 3);
        assert!(OpenPorts::parse("46657", None).unwrap().is_accepted_by(&rules));
        assert_eq!(
            rich_rule(&OpenPorts::parse("80-81", Some("fd00::/8")).unwrap()),
            r#"rule family="ipv6" source address="fd00::/8" port port="80-81" protocol="tcp" accept"#
        );
    }
}
