//! Opens and closes ports in a user-managed nftables ruleset.

use super::{Firewall, OpenPorts, Rule, State, has_program, network};
use crate::files::{Content, Desired, Entry};
use crate::{Command, Output};
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::path::Path;

/// The file that keeps ports open across reboots. The main ruleset file includes it.
const PERSISTENT_RULES_FILE: &str = "/etc/nftables.d/engine.nft";
const INCLUDE: &str = "include \"/etc/nftables.d/engine.nft\"";
const RULESETS: [&str; 2] = ["/etc/nftables.conf", "/etc/sysconfig/nftables.conf"];

/// A base chain that filters incoming traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Chain {
    family: String,
    table: String,
    name: String,
    /// The port ranges that the chain accepts, each with the nft handle of its rule.
    rules: Vec<(Rule, u64)>,
}

impl Chain {
    /// Returns true if the chain's address family matches the port range's source address, or if
    /// any source is allowed.
    fn applies_to(&self, opening: &OpenPorts) -> bool {
        match opening.ipv6() {
            None => true,
            Some(v6) => self.family == "inet" || (self.family == "ip6") == v6,
        }
    }

    fn accepts_ports(&self, opening: &OpenPorts) -> bool {
        opening.is_accepted_by(&self.rules.iter().map(|(r, _)| r.clone()).collect::<Vec<_>>())
    }

    /// Returns the arguments to `insert rule` that open this port range in the chain.
    fn rule(&self, opening: &OpenPorts) -> Vec<String> {
        let mut words = vec![self.family.clone(), self.table.clone(), self.name.clone()];
        if let Some(source) = &opening.source {
            words.extend(
                [if source.contains(':') { "ip6" } else { "ip" }, "saddr", source]
                    .map(String::from),
            );
        }
        words.extend([&opening.protocol, "dport", &opening.ports('-'), "accept"].map(String::from));
        words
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
    pub(super) fn nftables_filters(&mut self) -> Result<bool, ModuleError> {
        Ok(!self.chains()?.is_empty())
    }

    /// Returns the user-managed input chains that drop or reject anything, or none if nft is
    /// missing or fails.
    fn chains(&mut self) -> Result<Vec<Chain>, ModuleError> {
        if !has_program("nft") {
            return Ok(Vec::new());
        }
        let output =
            retry_if_empty(|| self.host.query(&Command::new(["nft", "-j", "list", "ruleset"])))?;
        if !output.success() {
            return Ok(Vec::new());
        }
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("cannot read nft's ruleset: {e}")))?;
        Ok(parse(&json))
    }

    pub(super) fn observe_nftables(
        &mut self,
        openings: &[OpenPorts],
    ) -> Result<Vec<State>, ModuleError> {
        let chains = self.chains()?;
        let saved_rules = self.read_text(PERSISTENT_RULES_FILE)?;
        let state = |o: &OpenPorts| {
            let relevant_chains: Vec<&Chain> = chains.iter().filter(|c| c.applies_to(o)).collect();
            let open = relevant_chains.iter().all(|c| c.accepts_ports(o));
            let is_saved = |c: &&Chain| saved_rules.lines().any(|l| l == line(&c.rule(o)));
            // A port that is open without being in our file is assumed to be opened by the user's
            // own ruleset.
            State { open, permanent: open || relevant_chains.iter().any(is_saved) }
        };
        Ok(openings.iter().map(state).collect())
    }

    pub(super) fn change_nftables(
        &mut self,
        pending: &[(OpenPorts, State)],
        open: bool,
        permanent: bool,
    ) -> Result<(), ModuleError> {
        let chains = self.chains()?;
        // Persist first: a port that is already open is attributed to the user's ruleset, and would
        // never be persisted.
        if permanent {
            self.persist(&chains, pending, open)?;
        }
        for (opening, _) in pending {
            for chain in
                chains.iter().filter(|c| c.applies_to(opening) && c.accepts_ports(opening) != open)
            {
                if open {
                    let argv = ["nft", "insert", "rule"]
                        .iter()
                        .map(|w| w.to_string())
                        .chain(chain.rule(opening));
                    self.run_change(argv, &format!("nft cannot open {opening}"))?;
                } else {
                    self.close(chain, opening)?;
                }
            }
        }
        Ok(())
    }

    /// Deletes the chain's rule that accepts exactly this port range. Fails if there is none, as
    /// when a rule opens it together with other ports.
    fn close(&mut self, chain: &Chain, opening: &OpenPorts) -> Result<(), ModuleError> {
        let is_exact_match = |r: &&(Rule, u64)| {
            (r.0.first, r.0.last, r.0.protocol.as_str(), &r.0.source)
                == (opening.first, opening.last, opening.protocol.as_str(), &opening.source)
        };
        let is_sole_port_of_rule =
            |r: &&(Rule, u64)| chain.rules.iter().filter(|other| other.1 == r.1).count() == 1;
        let Some((_, handle)) =
            chain.rules.iter().filter(is_sole_port_of_rule).find(is_exact_match)
        else {
            let message = format!(
                "cannot close {opening}: a rule of the chain {} {} {} opens it together with other ports",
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
        self.run_change(argv, &format!("nft cannot close {opening}"))
    }

    /// Adds the rules for the `pending` port ranges to the file `PERSISTENT_RULES_FILE`, or removes
    /// them from it, and makes the host's ruleset include that file, so that they survive a reboot.
    fn persist(
        &mut self,
        chains: &[Chain],
        pending: &[(OpenPorts, State)],
        open: bool,
    ) -> Result<(), ModuleError> {
        let before = self.read_text(PERSISTENT_RULES_FILE)?;
        let Some(ruleset) =
            RULESETS.iter().find(|f| Path::new(f).exists()).filter(|_| open || !before.is_empty())
        else {
            return Ok(());
        };
        let mut lines: Vec<String> = before.lines().map(str::to_string).collect();
        for (opening, _) in pending {
            for chain in chains.iter().filter(|c| c.applies_to(opening)) {
                let line = line(&chain.rule(opening));
                lines.retain(|l| *l != line);
                lines.extend(open.then_some(line));
            }
        }
        let file = |text: String| Desired {
            entry: Some(Entry::File(Content::of(text.into_bytes()))),
            ..Desired::default()
        };
        self.host.files().converge(
            Path::new("/etc/nftables.d"),
            &Desired { entry: Some(Entry::Directory), ..Desired::default() },
        )?;
        self.host.files().converge(
            Path::new(PERSISTENT_RULES_FILE),
            &file(lines.iter().map(|l| format!("{l}\n")).collect()),
        )?;
        let text = self.read_text(ruleset)?;
        if !text
            .lines()
            .any(|l| l.trim() == INCLUDE || l.trim() == "include \"/etc/nftables.d/*.nft\"")
        {
            self.host.files().converge(
                Path::new(ruleset),
                &file(format!("{}\n{INCLUDE}\n", text.trim_end_matches('\n'))),
            )?;
        }
        Ok(())
    }
}

/// Formats the arguments of a rule as a line of `PERSISTENT_RULES_FILE`.
fn line(words: &[String]) -> String {
    format!("insert rule {}", words.join(" "))
}

/// Parses `nft -j list ruleset` into the chains that drop or reject incoming traffic, with their
/// rules that accept ports.
fn parse(json: &Json) -> Vec<Chain> {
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
        let mut at = 0;
        while at < names.len() {
            let in_chain = |r: &&Json| {
                r["family"] == family.as_str()
                    && r["table"] == table.as_str()
                    && r["chain"] == names[at].as_str()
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
                    openings(&expressions).unwrap_or_default().into_iter().map(|r| (r, handle)),
                );
            }
            at += 1;
        }
        if drops_traffic {
            found.push(Chain { family, table, name, rules });
        }
    }
    found
}

/// Returns the port ranges that a rule accepts, if it matches only on protocol, port and source.
fn openings(expressions: &[&Json]) -> Option<Vec<Rule>> {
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
                    ports = ranges(right)?;
                }
                Some("saddr") => source = Some(address(right)?),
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
            .map(|(first, last)| Rule {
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
fn ranges(right: &Json) -> Option<Vec<(u16, u16)>> {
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

fn address(right: &Json) -> Option<String> {
    match (right.as_str(), &right["prefix"]) {
        (Some(address), _) => network(address).ok(),
        (None, prefix) => {
            network(&format!("{}/{}", prefix["addr"].as_str()?, prefix["len"].as_u64()?)).ok()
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
        assert_eq!(retry_if_empty(|| Ok(answers.pop().unwrap())).unwrap().text(), "{}");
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
        let chains = parse(&json);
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
        let rule = chains[0].rule(&OpenPorts::parse("80-81", Some("10.1.0.0/16")).unwrap());
        assert_eq!(
            line(&rule),
            "insert rule inet site in ip saddr 10.1.0.0/16 tcp dport 80-81 accept"
        );
    }

    #[test]
    fn open_chains_are_no_firewall() {
        let json = serde_json::json!({"nftables": [
            {"chain": {"family": "inet", "table": "site", "name": "in", "type": "filter", "hook": "input", "prio": 0, "policy": "accept"}}]});
        assert!(parse(&json).is_empty());
    }
}
