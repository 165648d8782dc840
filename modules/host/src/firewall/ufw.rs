//! Opens and closes ports in ufw. Rules are read from its rule files and changed with the `ufw`
//! command.

use super::Firewall;
use super::changes::Edit;
use super::rules::{Filter, Network, Removal, Rule, Ruleset, Selector, Traffic};
use super::simulation::ufw::UfwEdit;
use protocol::outcome::ModuleError;
use std::path::Path;

impl Firewall<'_> {
    pub(super) fn ufw_enabled(&mut self) -> Result<bool, ModuleError> {
        let text = self.read_text("/etc/ufw/ufw.conf")?;
        Ok(text.lines().any(|l| l.trim().eq_ignore_ascii_case("enabled=yes")))
    }

    pub(super) fn read_ufw(&mut self) -> Result<Ruleset, ModuleError> {
        if self.are_ufw_rules_unknown() && Path::new("/etc/ufw/user.rules").exists() {
            return Err(ModuleError::Unknown("ufw's rules (an earlier task changes them)".into()));
        }
        let mut files = vec![("/etc/ufw/user.rules", Network::ALL_IPV4)];
        let is_ipv6_on = |line: &str| line.trim().replace('"', "").eq_ignore_ascii_case("ipv6=yes");
        if self.read_text("/etc/default/ufw")?.lines().any(is_ipv6_on)
            && Path::new("/proc/sys/net/ipv6").exists()
        {
            files.push(("/etc/ufw/user6.rules", Network::ALL_IPV6));
        }
        let blocks_by_default = self.ufw_blocks_by_default()?;
        let mut filters = Vec::new();
        for (file, family) in files {
            let mut rules = parse_rules(&self.read_text(file)?);
            if !blocks_by_default {
                let description = "ufw, which is disabled or allows incoming traffic by default";
                rules.push(Rule::accepting(Traffic::ALL, description.into()));
            }
            filters.push(Filter { name: Vec::new(), scope: Traffic::of_source(family), rules });
        }
        Ok(Ruleset { running: filters.clone(), saved: filters })
    }

    pub(super) fn change_ufw(
        &mut self,
        before: &Ruleset,
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        for Edit { ports, running, .. } in edits {
            let range = ports.format_ports(':');
            let source = ports.source.as_deref().unwrap_or("any");
            let rule = ["proto", &ports.protocol, "from", source, "to", "any", "port", &range];
            if *running == Some(true) {
                let arguments = ["allow"].into_iter().chain(rule);
                self.change_ufw_rule(arguments, &format!("ufw cannot open {ports}"))?;
                continue;
            }
            // One command removes the rules of both address families.
            let mut actions: Vec<&[String]> = Vec::new();
            for found in before.running.iter().flat_map(|f| f.removable_rules(&ports.traffic())) {
                if let Removal::Whole(action) = &found.removal
                    && !actions.contains(&action.as_slice())
                {
                    actions.push(action);
                }
            }
            for action in actions {
                let action = action.iter().map(String::as_str);
                let arguments = ["delete"].into_iter().chain(action).chain(rule);
                self.change_ufw_rule(arguments, &format!("ufw cannot close {ports}"))?;
            }
        }
        Ok(())
    }

    fn change_ufw_rule<'a>(
        &mut self,
        arguments: impl Iterator<Item = &'a str>,
        error_context: &str,
    ) -> Result<(), ModuleError> {
        let arguments: Vec<String> = arguments.map(str::to_owned).collect();
        self.run_change(["ufw".to_owned()].into_iter().chain(arguments.clone()), error_context)?;
        self.simulate_ufw(UfwEdit::Rule(&arguments))
    }
}

/// Parses the lines of ufw's rule files that look like `### tuple ### allow tcp 46656:46658
/// 0.0.0.0/0 any 10.0.0.0/8 in`.
fn parse_rules(text: &str) -> Vec<Rule> {
    let tuples = text.lines().filter_map(|line| line.strip_prefix("### tuple ### "));
    tuples.filter_map(parse_tuple).flatten().collect()
}

/// Returns `None` unless the tuple is a rule for incoming traffic.
fn parse_tuple(tuple: &str) -> Option<Vec<Rule>> {
    let words: Vec<&str> =
        tuple.split_whitespace().filter(|w| !w.starts_with("comment=")).collect();
    let [action, protocol, ports, to, source_ports, from, applications @ .., direction] =
        words.as_slice()
    else {
        return None;
    };
    // The action may have a suffix, as in `allow_log`.
    let action: Vec<String> = action.split('_').map(str::to_owned).collect();
    let accepts = match action.first()?.as_str() {
        "allow" | "limit" => true,
        "deny" | "reject" => false,
        _ => return None,
    };
    if !direction.starts_with("in") || *direction == "in_lo" {
        return None;
    }
    let is_anywhere = |address: &str| matches!(address, "0.0.0.0/0" | "::/0");
    let mut selector = Selector::all();
    selector.is_conditional = !is_anywhere(to) || *source_ports != "any" || *direction != "in";
    selector.require(Some(vec![Traffic::of_protocol(protocol)]));
    if *ports != "any" {
        selector.require(ports.split(',').map(Traffic::of_ports).collect());
    }
    if !is_anywhere(from) {
        selector.require(Network::parse(from).map(|source| vec![Traffic::of_source(source)]));
    }
    let shown = |address| if is_anywhere(address) { "any" } else { address };
    let mut text = action.join(" ");
    text.extend(direction.strip_prefix("in_").map(|interface| format!(" in on {interface}")));
    text.push_str(&format!(" from {} to {}", shown(*from), shown(*to)));
    match applications.first().filter(|name| **name != "-") {
        Some(name) => text.push_str(&format!(" app {}", name.replace("%20", " "))),
        None => {
            text.extend((*ports != "any").then(|| format!(" port {ports}")));
            text.extend((*protocol != "any").then(|| format!(" proto {protocol}")));
        }
    }
    let handle = if applications.is_empty() { action.as_slice() } else { &[] };
    Some(selector.to_rules(accepts, &format!("the ufw rule `{text}`"), handle))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::{accepting, traffic};

    #[test]
    fn rule_file() {
        let rules = parse_rules(
            "*filter\n### tuple ### allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 OpenSSH - in\n\
             -A ufw-user-input -p tcp --dport 22 -j ACCEPT\n\n\
             ### tuple ### allow any 9999 0.0.0.0/0 any 10.0.0.0/8 in comment=6162\n\
             ### tuple ### deny tcp 80 0.0.0.0/0 any 0.0.0.0/0 in\n\
             ### tuple ### limit tcp 46656:46658,80 0.0.0.0/0 any 0.0.0.0/0 in\n\
             ### tuple ### allow tcp 25 0.0.0.0/0 any 0.0.0.0/0 out comment=61\n\
             ### tuple ### route:allow tcp 25 0.0.0.0/0 any 0.0.0.0/0 in\n\
             ### tuple ### allow_log tcp 26 0.0.0.0/0 any 0.0.0.0/0 in_eth1\n",
        );
        let filter =
            Filter { name: Vec::new(), scope: Traffic::of_source(Network::ALL_IPV4), rules };
        let lacks = |name| filter.lacks_rule_for(&traffic(name));
        assert!(!lacks("22") && !lacks("9999/udp from 10.0.0.0/8") && !lacks("46657"));
        assert!(lacks("80") && lacks("25") && lacks("26"));
        assert_eq!(
            accepting(&filter, "1-100"),
            [
                "the ufw rule `allow from any to any app OpenSSH`",
                "the ufw rule `allow log in on eth1 from any to any port 26 proto tcp`"
            ]
        );
    }
}
