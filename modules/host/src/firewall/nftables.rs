//! Opens and closes ports in a user-managed nftables ruleset.

use super::{AcceptRule, Firewall, OpenPorts, PortState, has_program, normalise_network};
use crate::files::{Content, DesiredPath, Entry};
use crate::{Command, Output};
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::path::Path;

/// The file that keeps ports open across reboots. The main ruleset file includes it.
const PERSISTENT_RULES_FILE: &str = "/etc/nftables.d/engine.nft";
const INCLUDE_LINE: &str = "include \"/etc/nftables.d/engine.nft\"";
const RULESET_FILES: [&str; 2] = ["/etc/nftables.conf", "/etc/sysconfig/nftables.conf"];

/// A base chain that filters incoming traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Chain {
    family: String,
    table: String,
    name: String,
    /// The port ranges that the chain accepts, each with the nft handle of its rule.
    rules: Vec<(AcceptRule, u64)>,
}

impl Chain {
    /// Returns true if the chain's address family matches the port range's source address, or if
    /// any source is allowed.
    fn applies_to(&self, port_range: &OpenPorts) -> bool {
        match port_range.is_source_ipv6() {
            None => true,
            Some(v6) => self.family == "inet" || (self.family == "ip6") == v6,
        }
    }

    fn accepts_ports(&self, port_range: &OpenPorts) -> bool {
        port_range.is_accepted_by(&self.rules.iter().map(|(r, _)| r.clone()).collect::<Vec<_>>())
    }

    /// Returns true if the text of `PERSISTENT_RULES_FILE` opens this port range in the chain.
    fn has_line_in(&self, text: &str, port_range: &OpenPorts) -> bool {
        text.lines().any(|line| line == format_rule_line(&self.rule_arguments(port_range)))
    }

    /// Returns the arguments to `insert rule` that open this port range in the chain.
    fn rule_arguments(&self, port_range: &OpenPorts) -> Vec<String> {
        let mut arguments = vec![self.family.clone(), self.table.clone(), self.name.clone()];
        if let Some(source) = &port_range.source {
            arguments.extend(
                [if source.contains(':') { "ip6" } else { "ip" }, "saddr", source]
                    .map(String::from),
            );
        }
        arguments.extend(
            [&port_range.protocol, "dport", &port_range.format_ports('-'), "accept"]
                .map(String::from),
        );
        arguments
    }
}

/// Runs an nft query, and retries up to four times if it succeeds without output. That can happen
/// on busy hosts, although even an empty ruleset should print something.
fn retry_if_empty(
    mut query: impl FnMut() -> Result<Output, ModuleError>,
) -> Result<Output, ModuleError> {
    let mut output = query()?;
    for _ in 0..4 {
        if !output.success() || !output.stdout.is_empty() {
            break;
        }
        output = query()?;
    }
    Ok(output)
}

impl Firewall<'_> {
    /// Returns true if nftables has a user-managed input chain that drops or rejects anything.
    pub(super) fn is_nftables_filtering(&mut self) -> Result<bool, ModuleError> {
        Ok(!self.filtering_chains()?.is_empty())
    }

    /// Returns the user-managed input chains that drop or reject anything, or none if the host
    /// lacks nftables.
    fn filtering_chains(&mut self) -> Result<Vec<Chain>, ModuleError> {
        if !has_program("nft") {
            return Ok(Vec::new());
        }
        let output = retry_if_empty(|| self.list_rules(&["nft", "-j", "list", "ruleset"]))?;
        if !output.success() {
            return Ok(Vec::new());
        }
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("cannot read nft's ruleset: {e}")))?;
        Ok(parse_filtering_chains(&json))
    }

    /// Returns the filtering chains that the host will have after a reboot. nft loads the saved
    /// ruleset into a temporary network namespace, which resolves its includes and variables.
    /// Returns `None` if no such chain is saved, or with a warning if the ruleset cannot be loaded.
    fn saved_chains(&mut self) -> Option<Vec<Chain>> {
        let ruleset = RULESET_FILES.into_iter().find(|file| Path::new(file).exists())?;
        let script = r#"PATH=$PATH:/usr/sbin:/sbin; nft -f "$0" >&2 && nft -j list ruleset"#;
        let command = Command::new(["unshare", "-n", "sh", "-c", script, ruleset]);
        let output = retry_if_empty(|| self.host.query(&command));
        let Some(json) =
            output.ok().and_then(|output| serde_json::from_slice::<Json>(&output.stdout).ok())
        else {
            self.host.warn(format!("cannot check which ports are open after a reboot: `unshare -n nft -f {ruleset}` fails"));
            return None;
        };
        Some(parse_filtering_chains(&json)).filter(|chains| !chains.is_empty())
    }

    /// Fails if the user's saved ruleset opens the ports, because closing them would not last.
    pub(super) fn require_own_saved_rule(
        &mut self,
        port_range: &OpenPorts,
    ) -> Result<(), ModuleError> {
        let Some(mut chains) = self.saved_chains() else { return Ok(()) };
        chains.retain(|chain| chain.applies_to(port_range));
        let own_rules = self.read_text(PERSISTENT_RULES_FILE)?;
        let stays_open = |chain: &Chain| {
            chain.accepts_ports(port_range) && !chain.has_line_in(&own_rules, port_range)
        };
        if chains.is_empty() || !chains.iter().all(stays_open) {
            return Ok(());
        }
        let failure = Failure::new(format!(
            "cannot close {port_range} permanently: another rule in the saved nftables ruleset opens it"
        ));
        Err(self.host.defer_failure(failure.hint("remove that rule, or set `permanent: false`")))
    }

    pub(super) fn observe_nftables(
        &mut self,
        port_ranges: &[OpenPorts],
    ) -> Result<Vec<PortState>, ModuleError> {
        let chains = self.filtering_chains()?;
        let saved_rules = self.read_text(PERSISTENT_RULES_FILE)?;
        let saved_chains = self.saved_chains();
        let state = |o: &OpenPorts| {
            let relevant_chains: Vec<&Chain> = chains.iter().filter(|c| c.applies_to(o)).collect();
            let open = relevant_chains.iter().all(|c| c.accepts_ports(o));
            let saved: Vec<&Chain> =
                saved_chains.iter().flatten().filter(|c| c.applies_to(o)).collect();
            let permanent = if saved.is_empty() {
                open || relevant_chains.iter().any(|c| c.has_line_in(&saved_rules, o))
            } else {
                saved.iter().all(|c| c.accepts_ports(o))
            };
            PortState { open, permanent }
        };
        Ok(port_ranges.iter().map(state).collect())
    }

    pub(super) fn change_nftables(
        &mut self,
        pending: &[(OpenPorts, PortState)],
        open: bool,
        permanent: bool,
    ) -> Result<(), ModuleError> {
        let chains = self.filtering_chains()?;
        // Persist first: if the saved ruleset cannot be checked, an open port counts as saved.
        if permanent {
            // A saved rule for a chain that exists only at runtime would fail the ruleset at boot.
            let saved_chains = self.saved_chains();
            self.persist_nftables_rules(saved_chains.as_ref().unwrap_or(&chains), pending, open)?;
        }
        for (port_range, _) in pending {
            for chain in chains
                .iter()
                .filter(|c| c.applies_to(port_range) && c.accepts_ports(port_range) != open)
            {
                if open {
                    let argv = ["nft", "insert", "rule"]
                        .iter()
                        .map(|w| w.to_string())
                        .chain(chain.rule_arguments(port_range));
                    self.run_change(argv, &format!("nft cannot open {port_range}"))?;
                } else {
                    self.delete_accept_rule(chain, port_range)?;
                }
            }
        }
        Ok(())
    }

    /// Deletes the chain's rule that accepts exactly this port range. Fails if there is none, as
    /// when a rule opens it together with other ports.
    fn delete_accept_rule(
        &mut self,
        chain: &Chain,
        port_range: &OpenPorts,
    ) -> Result<(), ModuleError> {
        let is_exact_match = |r: &&(AcceptRule, u64)| {
            (r.0.first, r.0.last, r.0.protocol.as_str(), &r.0.source)
                == (
                    port_range.first,
                    port_range.last,
                    port_range.protocol.as_str(),
                    &port_range.source,
                )
        };
        let is_sole_port_of_rule =
            |r: &&(AcceptRule, u64)| chain.rules.iter().filter(|other| other.1 == r.1).count() == 1;
        let Some((_, handle)) =
            chain.rules.iter().filter(is_sole_port_of_rule).find(is_exact_match)
        else {
            let message = format!(
                "cannot close {port_range}: a rule of the chain {} {} {} opens it together with other ports",
                chain.family, chain.table, chain.name
            );
            return Err(Failure::new(message)
                .hint("change that rule in the host's own ruleset")
                .into());
        };
        let argv = [
            "nft",
            "delete",
            "rule",
            &chain.family,
            &chain.table,
            &chain.name,
            "handle",
            &handle.to_string(),
        ]
        .map(String::from);
        self.run_change(argv, &format!("nft cannot close {port_range}"))
    }

    /// Adds the rules for the `pending` port ranges to the file `PERSISTENT_RULES_FILE`, or removes
    /// them from it, and makes the host's ruleset include that file, so that they survive a reboot.
    fn persist_nftables_rules(
        &mut self,
        chains: &[Chain],
        pending: &[(OpenPorts, PortState)],
        open: bool,
    ) -> Result<(), ModuleError> {
        let before = self.read_text(PERSISTENT_RULES_FILE)?;
        let Some(ruleset) = RULESET_FILES
            .iter()
            .find(|f| Path::new(f).exists())
            .filter(|_| open || !before.is_empty())
        else {
            return Ok(());
        };
        let mut lines: Vec<String> = before.lines().map(str::to_string).collect();
        for (port_range, _) in pending {
            for chain in chains.iter().filter(|c| c.applies_to(port_range)) {
                let line = format_rule_line(&chain.rule_arguments(port_range));
                lines.retain(|l| *l != line);
                lines.extend(open.then_some(line));
            }
        }
        let file = |text: String| DesiredPath {
            entry: Some(Entry::File(Content::of(text.into_bytes()))),
            ..DesiredPath::default()
        };
        self.host.files().converge(
            Path::new("/etc/nftables.d"),
            &DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() },
        )?;
        self.host.files().converge(
            Path::new(PERSISTENT_RULES_FILE),
            &file(lines.iter().map(|l| format!("{l}\n")).collect()),
        )?;
        let text = self.read_text(ruleset)?;
        if !text
            .lines()
            .any(|l| l.trim() == INCLUDE_LINE || l.trim() == "include \"/etc/nftables.d/*.nft\"")
        {
            self.host.files().converge(
                Path::new(ruleset),
                &file(format!("{}\n{INCLUDE_LINE}\n", text.trim_end_matches('\n'))),
            )?;
        }
        Ok(())
    }
}

/// Formats the arguments of a rule as a line of `PERSISTENT_RULES_FILE`.
fn format_rule_line(arguments: &[String]) -> String {
    format!("insert rule {}", arguments.join(" "))
}

/// Parses `nft -j list ruleset` into the chains that drop or reject incoming traffic, with their
/// rules that accept ports.
fn parse_filtering_chains(json: &Json) -> Vec<Chain> {
    let entries: Vec<&Json> = json["nftables"].as_array().into_iter().flatten().collect();
    let text = |v: &Json, key: &str| v[key].as_str().unwrap_or_default().to_string();
    let mut found = Vec::new();
    for base in entries
        .iter()
        .map(|e| &e["chain"])
        .filter(|c| c["hook"] == "input" && c["type"] == "filter")
    {
        let (family, table, name) = (text(base, "family"), text(base, "table"), text(base, "name"));
        // Skip the tables that firewalld and iptables manage.
        if table == "firewalld"
            || (table == "filter" && name == "INPUT" && has_program("iptables"))
            || !["inet", "ip", "ip6"].contains(&family.as_str())
        {
            continue;
        }
        let mut names = vec![name.clone()];
        let (mut rules, mut drops_traffic) = (Vec::new(), base["policy"] == "drop");
        let mut index = 0;
        while index < names.len() {
            let in_chain = |r: &&Json| {
                r["family"] == family.as_str()
                    && r["table"] == table.as_str()
                    && r["chain"] == names[index].as_str()
            };
            for rule in entries.iter().map(|e| &e["rule"]).filter(in_chain).collect::<Vec<_>>() {
                let expressions: Vec<&Json> =
                    rule["expr"].as_array().into_iter().flatten().collect();
                drops_traffic |= expressions
                    .iter()
                    .any(|e| e.get("drop").is_some() || e.get("reject").is_some());
                let jumps = expressions
                    .iter()
                    .filter_map(|e| e["jump"]["target"].as_str().or(e["goto"]["target"].as_str()));
                for target in jumps.filter(|_| expressions.len() == 1) {
                    if !names.iter().any(|n| n == target) {
                        names.push(target.to_string());
                    }
                }
                let handle = rule["handle"].as_u64().unwrap_or_default();
                rules.extend(
                    accepted_port_ranges(&expressions)
                        .unwrap_or_default()
                        .into_iter()
                        .map(|r| (r, handle)),
                );
            }
            index += 1;
        }
        if drops_traffic {
            found.push(Chain { family, table, name, rules });
        }
    }
    found
}

/// Returns the port ranges that a rule accepts, if it matches only on protocol, port and source.
fn accepted_port_ranges(expressions: &[&Json]) -> Option<Vec<AcceptRule>> {
    let (mut protocol, mut ports, mut source, mut accepts) = (None, Vec::new(), None, false);
    for e in expressions {
        if e.get("accept").is_some() {
            accepts = true;
        } else if let Some(m) = e.get("match") {
            let (payload, right) = (&m["left"]["payload"], &m["right"]);
            if m["op"] != "==" && m["op"] != "in" {
                return None;
            }
            match payload["field"].as_str() {
                Some("dport") => {
                    protocol = payload["protocol"].as_str();
                    ports = parse_port_ranges(right)?;
                }
                Some("saddr") => source = Some(parse_source_address(right)?),
                _ if m["left"]["meta"]["key"] == "l4proto" => {}
                _ if m["left"]["ct"]["key"] == "state" && right.to_string().contains("new") => {}
                _ => return None,
            }
        } else if e.get("counter").is_none() && e.get("log").is_none() {
            return None;
        }
    }
    let protocol = match protocol.filter(|_| accepts)? {
        "th" => "any",
        p => p,
    };
    Some(
        ports
            .into_iter()
            .map(|(first, last)| AcceptRule {
                first,
                last,
                protocol: protocol.to_string(),
                source: source.clone(),
            })
            .collect(),
    )
}

/// Parses the right side of an nft port match (a port, a range or a set) into ranges of first and
/// last port.
fn parse_port_ranges(right: &Json) -> Option<Vec<(u16, u16)>> {
    let port = |v: &Json| v.as_u64().and_then(|p| u16::try_from(p).ok());
    let parse_range = |v: &Json| match v["range"].as_array().map(Vec::as_slice) {
        Some([first, last]) => Some((port(first)?, port(last)?)),
        _ => port(v).map(|p| (p, p)),
    };
    match right["set"].as_array() {
        Some(set) => set.iter().map(parse_range).collect(),
        None => Some(vec![parse_range(right)?]),
    }
}

fn parse_source_address(right: &Json) -> Option<String> {
    match (right.as_str(), &right["prefix"]) {
        (Some(address), _) => normalise_network(address).ok(),
        (None, prefix) => {
            normalise_network(&format!("{}/{}", prefix["addr"].as_str()?, prefix["len"].as_u64()?))
                .ok()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_output_is_not_a_result() {
        let output =
            |code, text: &str| Output { code, stdout: text.into(), stderr: Vec::new(), cut: false };
        let mut answers = vec![output(0, "{}"), output(0, ""), output(0, "")];
        assert_eq!(retry_if_empty(|| Ok(answers.pop().unwrap())).unwrap().stdout_text(), "{}");
        assert_eq!(retry_if_empty(|| Ok(output(1, ""))).unwrap().code, 1);
    }

    #[test]
    fn ruleset() {
        let json = serde_json::json!({"nftables": [
            {"metainfo": {"version": "1.0.6"}},
            {"table": {"family": "inet", "name": "site", "handle": 1}},
            {"chain": {"family": "inet", "table": "site", "name": "in", "handle": 1, "type": "filter", "hook": "input", "prio": 0, "policy": "drop"}},
            {"chain": {"family": "inet", "table": "site", "name": "more", "handle": 2}},
            {"chain": {"family": "inet", "table": "site", "name": "out", "handle": 3, "type": "filter", "hook": "output", "prio": 0, "policy": "drop"}},
            {"rule": {"family": "inet", "table": "site", "chain": "in", "handle": 4, "expr": [
                {"match": {"op": "==", "left": {"payload": {"protocol": "tcp", "field": "dport"}}, "right": {"set": [22, {"range": [46656, 46658]}]}}}, {"accept": null}]}},
            {"rule": {"family": "inet", "table": "site", "chain": "in", "handle": 5, "expr": [
                {"match": {"op": "==", "left": {"meta": {"key": "iif"}}, "right": "lo"}}, {"accept": null}]}},
            {"rule": {"family": "inet", "table": "site", "chain": "in", "handle": 6, "expr": [{"jump": {"target": "more"}}]}},
            {"rule": {"family": "inet", "table": "site", "chain": "more", "handle": 7, "expr": [
                {"match": {"op": "==", "left": {"payload": {"protocol": "ip", "field": "saddr"}}, "right": {"prefix": {"addr": "10.0.0.0", "len": 8}}}},
                {"match": {"op": "==", "left": {"payload": {"protocol": "tcp", "field": "dport"}}, "right": 80}}, {"counter": {}}, {"accept": null}]}},
        ]});
        let chains = parse_filtering_chains(&json);
        assert_eq!(chains.len(), 1);
        let accepts_ports =
            |port: &str, source| chains[0].accepts_ports(&OpenPorts::parse(port, source).unwrap());
        assert!(
            accepts_ports("22", None)
                && accepts_ports("46656-46658", None)
                && accepts_ports("80", Some("10.0.0.0/8"))
        );
        assert!(
            !accepts_ports("80", None)
                && !accepts_ports("23", None)
                && !accepts_ports("22/udp", None)
        );
        let rule =
            chains[0].rule_arguments(&OpenPorts::parse("80-81", Some("10.1.0.0/16")).unwrap());
        assert_eq!(
            format_rule_line(&rule),
            "insert rule inet site in ip saddr 10.1.0.0/16 tcp dport 80-81 accept"
        );
    }

    #[test]
    fn open_chains_are_no_firewall() {
        let json = serde_json::json!({"nftables": [
            {"chain": {"family": "inet", "table": "site", "name": "in", "type": "filter", "hook": "input", "prio": 0, "policy": "accept"}}]});
        assert!(parse_filtering_chains(&json).is_empty());
    }
}
