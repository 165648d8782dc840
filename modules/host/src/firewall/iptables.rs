//! Opens and closes ports with iptables and ip6tables.

use super::changes::Edit;
use super::rules::{
    ChainRule, Chains, Filter, Network, Removal, Rule, Ruleset, Selector, Traffic, Verdict,
};
use super::simulation::iptables::{IptablesEdit, IptablesTable};
use super::{Firewall, OpenPorts, has_program};
use formats::shell::split_words;
use protocol::outcome::ModuleError;
use std::path::Path;

/// The iptables variant of one address family.
struct Family {
    addresses: Network,
    program: &'static str,
    /// The files that may hold its rules across reboots.
    files: [&'static str; 2],
}

const FAMILIES: [Family; 2] = [
    Family {
        addresses: Network::ALL_IPV4,
        program: "iptables",
        files: ["/etc/iptables/rules.v4", "/etc/sysconfig/iptables"],
    },
    Family {
        addresses: Network::ALL_IPV6,
        program: "ip6tables",
        files: ["/etc/iptables/rules.v6", "/etc/sysconfig/ip6tables"],
    },
];

impl Family {
    fn saved_file(&self) -> Option<&'static str> {
        self.files.into_iter().find(|file| Path::new(file).exists())
    }

    fn filter(&self, rules: Vec<Rule>) -> Filter {
        Filter { name: vec![self.program.into()], scope: Traffic::of_source(self.addresses), rules }
    }

    fn find_in<'a>(&self, filters: &'a [Filter]) -> Option<&'a Filter> {
        filters.iter().find(|filter| filter.name == [self.program])
    }
}

impl Firewall<'_> {
    /// Returns the rules of the INPUT chain of `iptables` or `ip6tables`, or `None` if it blocks
    /// nothing or the host lacks this firewall.
    pub(super) fn input_rules(&mut self, program: &str) -> Result<Option<Vec<Rule>>, ModuleError> {
        if !has_program(program) {
            return Ok(None);
        }
        Ok(parse_input_rules(&self.list_filter_table(program)?, program))
    }

    /// Returns the output of `iptables -S`, as it will be after a plan's earlier tasks.
    pub(super) fn list_filter_table(&mut self, program: &str) -> Result<String, ModuleError> {
        match self.simulated_table(IptablesTable { program, name: "filter" })? {
            Some(table) => Ok(table.listing()),
            None => Ok(self.list_rules(&[program, "-w", "-S"])?.stdout_text()),
        }
    }

    pub(super) fn read_iptables(&mut self) -> Result<Ruleset, ModuleError> {
        let mut ruleset = Ruleset::default();
        for family in &FAMILIES {
            let running = self.input_rules(family.program)?;
            if let Some(file) = family.saved_file() {
                // If the file blocks nothing yet, the first change saves all running rules in it.
                let saved = parse_input_rules(&self.read_text(file)?, file)
                    .or_else(|| running.as_ref().map(|_| Vec::new()));
                ruleset.saved.extend(saved.map(|rules| family.filter(rules)));
            }
            ruleset.running.extend(running.map(|rules| family.filter(rules)));
        }
        Ok(ruleset)
    }

    pub(super) fn change_iptables(
        &mut self,
        before: &Ruleset,
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        for family in &FAMILIES {
            if let Some(filter) = family.find_in(&before.running) {
                self.change_running_rules(family.program, filter, edits)?;
            }
            let Some((filter, file)) = family.find_in(&before.saved).zip(family.saved_file())
            else {
                continue;
            };
            let text = self.read_text(file)?;
            let edited = edit_saved_rules(&text, filter, edits);
            if parse_input_rules(&text, file).is_some() {
                self.write_shared_file(file, &edited)?;
            } else if edits.iter().any(|edit| edit.saved.is_some()) {
                self.run_change(
                    [format!("{}-save", family.program), "-f".into(), file.into()],
                    &format!("cannot save the rules to {file}"),
                )?;
            }
        }
        Ok(())
    }

    fn change_running_rules(
        &mut self,
        program: &str,
        filter: &Filter,
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        let table = IptablesTable { program, name: "filter" };
        for Edit { ports, running, .. } in edits {
            if *running == Some(true) && filter.lacks_rule_for(&ports.traffic()) {
                let mut rule = rule_words(ports);
                let argv = [program, "-w", "-I"].map(String::from).into_iter().chain(rule.clone());
                self.run_change(argv, &format!("{program} cannot open {ports}"))?;
                let chain = rule.remove(0);
                self.simulate_iptables(
                    table,
                    IptablesEdit::Add { chain, rule, position: Some(1) },
                )?;
            } else if *running == Some(false) {
                for words in removable_words(filter, ports) {
                    let argv =
                        [program, "-w", "-D"].map(String::from).into_iter().chain(words.clone());
                    self.run_change(argv, &format!("{program} cannot close {ports}"))?;
                    let Some((chain, rule)) = words.split_first() else { continue };
                    let (chain, rule) = (chain.clone(), rule.to_vec());
                    self.simulate_iptables(table, IptablesEdit::Delete { chain, rule })?;
                }
            }
        }
        Ok(())
    }
}

/// Returns the chain and options of the rule that opens these ports.
fn rule_words(ports: &OpenPorts) -> Vec<String> {
    let (protocol, range) = (ports.protocol.as_str(), ports.format_ports(':'));
    let source = ports.source.iter().flat_map(|source| ["-s", source.as_str()]);
    let rest = ["-p", protocol, "-m", protocol, "--dport", &range, "-j", "ACCEPT"];
    ["INPUT"].into_iter().chain(source).chain(rest).map(String::from).collect()
}

/// Returns the chain and options of each rule that opens exactly these ports.
fn removable_words(filter: &Filter, ports: &OpenPorts) -> Vec<Vec<String>> {
    let words = |rule: &Rule| match &rule.removal {
        Removal::Whole(words) => Some(words.clone()),
        _ => None,
    };
    filter.removable_rules(&ports.traffic()).into_iter().filter_map(words).collect()
}

/// Edits the lines of a saved rules file. `iptables-save` would also store temporary rules, such as
/// Docker's, and drop the administrator's comments.
fn edit_saved_rules(text: &str, filter: &Filter, edits: &[Edit]) -> String {
    let (mut added, mut removed) = (String::new(), Vec::new());
    for Edit { ports, saved, .. } in edits {
        if *saved == Some(true) && filter.lacks_rule_for(&ports.traffic()) {
            added.insert_str(0, &format!("-A {}\n", rule_words(ports).join(" ")));
        } else if *saved == Some(false) {
            removed.extend(removable_words(filter, ports));
        }
    }
    let (mut edited, mut is_filter_table) = (String::new(), false);
    for line in text.split_inclusive('\n') {
        if line.starts_with('*') {
            is_filter_table = line.trim() == "*filter";
        }
        let words = appended_rule(line).filter(|_| is_filter_table);
        if words.is_some() || is_filter_table && line.trim() == "COMMIT" {
            edited.push_str(&std::mem::take(&mut added));
        }
        if !words.is_some_and(|words| removed.contains(&words)) {
            edited.push_str(line);
        }
    }
    edited
}

/// Returns the chain and options of a line such as `[0:0] -A INPUT -j DROP`.
fn appended_rule(line: &str) -> Option<Vec<String>> {
    let line = line.trim();
    let line = if line.starts_with('[') { line.split_once("] ")?.1 } else { line };
    split_words(line.strip_prefix("-A ")?).ok()
}

/// Parses the filter table in the format of `iptables -S` or `iptables-save`. Returns the rules of
/// the INPUT chain, or `None` if it blocks nothing. `origin` names the program or file.
fn parse_input_rules(text: &str, origin: &str) -> Option<Vec<Rule>> {
    let (mut chains, mut is_filter_table, mut drops_by_default) = (Chains::default(), true, false);
    for line in text.lines().map(str::trim) {
        if line.starts_with('*') {
            is_filter_table = line == "*filter";
        }
        if !is_filter_table {
            continue;
        }
        drops_by_default |= line.starts_with("-P INPUT DROP") || line.starts_with(":INPUT DROP");
        if let Some(words) = appended_rule(line)
            && let Some((chain, options)) = words.split_first()
            && let Some((selector, verdict)) = parse_options(options)
        {
            let description = format!("the rule `{line}` of {origin}");
            let rule = ChainRule { selector, verdict, description, handle: words.clone() };
            chains.0.entry(chain.clone()).or_default().push(rule);
        }
    }
    let mut rules = chains.flatten("INPUT");
    // Other chains count only if they block everything, since fail2ban and Kubernetes add their own.
    let is_filtering = drops_by_default
        || chains.rules_of("INPUT").iter().any(|rule| rule.verdict == Verdict::Block)
        || rules.iter().any(|r| !r.accepts && !r.is_conditional && r.traffic == Traffic::ALL);
    if !drops_by_default {
        let description = format!("the policy ACCEPT of the INPUT chain of {origin}");
        rules.push(Rule::accepting(Traffic::ALL, description));
    }
    is_filtering.then_some(rules)
}

/// Parses a rule's options. Returns `None` if it has no target.
fn parse_options(options: &[String]) -> Option<(Selector, Verdict)> {
    let (mut selector, mut verdict) = (Selector::all(), None);
    let mut words = options.iter().map(String::as_str);
    while let Some(word) = words.next() {
        match word {
            "!" => {
                // Every other host passes `! -i lo`.
                let condition = (words.next(), words.next());
                selector.is_conditional |= condition != (Some("-i"), Some("lo"));
            }
            "-m" | "--match" | "--comment" | "--reject-with" => {
                words.next();
            }
            "-p" | "--protocol" => {
                selector.require(Some(vec![Traffic::of_protocol(words.next()?)]))
            }
            "-s" | "--source" => {
                let source = |text| Network::parse(text).map(Traffic::of_source);
                selector.require(words.next()?.split(',').map(source).collect());
            }
            "--dport" | "--dports" | "--destination-port" | "--destination-ports" => {
                selector.require(words.next()?.split(',').map(Traffic::of_ports).collect());
            }
            "-i" | "--in-interface" => selector.require((words.next()? == "lo").then(Vec::new)),
            "--ctstate" | "--state" => {
                if !words.next()?.split(',').any(|state| state == "NEW") {
                    selector.alternatives.clear();
                }
            }
            "-j" | "--jump" | "-g" | "--goto" => {
                verdict = Some(match words.next()? {
                    "ACCEPT" => Verdict::Accept,
                    "DROP" | "REJECT" => Verdict::Block,
                    "RETURN" => Verdict::Return,
                    target => Verdict::Jump(target.to_owned()),
                });
            }
            _ => selector.is_conditional = true,
        }
    }
    Some((selector, verdict?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::{accepting, traffic};

    const SAVED: &str = "# mine\n*nat\n:INPUT ACCEPT [0:0]\n-A INPUT -p tcp --dport 22 -j ACCEPT\nCOMMIT\n\
        *filter\n:INPUT ACCEPT [0:0]\n:web - [0:0]\n\
        -A INPUT -i lo -j ACCEPT\n\
        -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\n\
        [3:180] -A INPUT -p tcp --dport 22 -j ACCEPT\n\
        -A INPUT -s 10.0.0.0/8 -j web\n\
        -A INPUT -i eth1 -p tcp -m tcp --dport 99 -j ACCEPT\n\
        -A INPUT -j REJECT --reject-with icmp-host-prohibited\n\
        -A INPUT -p tcp -m tcp --dport 25 -j ACCEPT\n\
        -A web -p tcp -m multiport --dports 80,8000:8010 -m comment --comment \"a b\" -j ACCEPT\n\
        COMMIT\n";

    fn parse(text: &str) -> Option<Filter> {
        parse_input_rules(text, "iptables").map(|rules| FAMILIES[0].filter(rules))
    }

    #[test]
    fn rules_apply_in_order_and_through_jumps() {
        let filter = parse(SAVED).unwrap();
        let lacks = |name| filter.lacks_rule_for(&traffic(name));
        assert!(!lacks("22") && !lacks("8005 from 10.0.0.0/8"));
        assert!(lacks("80") && lacks("25") && lacks("99"));
        assert_eq!(accepting(&filter, "25"), [""; 0]);
        assert_eq!(
            accepting(&filter, "99"),
            ["the rule `-A INPUT -i eth1 -p tcp -m tcp --dport 99 -j ACCEPT` of iptables"]
        );
    }

    #[test]
    fn a_chain_that_blocks_nothing_is_no_firewall() {
        assert_eq!(
            parse("-P INPUT ACCEPT\n-A INPUT -j bans\n-A bans -s 10.0.0.1/32 -j DROP\n"),
            None
        );
        assert!(parse("-P INPUT ACCEPT\n-A INPUT -j site\n-A site -j DROP\n").is_some());
    }

    #[test]
    fn saving_changes_only_the_lines_of_the_ports() {
        let edit = |name, open| Edit::new(OpenPorts::from_name(name).unwrap(), open, true);
        let edits = [edit("22 from 10.0.0.1", true), edit("22", false)];
        let new_rule = "-A INPUT -s 10.0.0.1 -p tcp -m tcp --dport 22 -j ACCEPT\n";
        assert_eq!(
            edit_saved_rules(SAVED, &parse(SAVED).unwrap(), &edits),
            SAVED
                .replace("[3:180] -A INPUT -p tcp --dport 22 -j ACCEPT\n", "")
                .replace("-A INPUT -i lo", &format!("{new_rule}-A INPUT -i lo"))
        );
    }
}
