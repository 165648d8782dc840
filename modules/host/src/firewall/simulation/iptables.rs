//! Simulates an iptables table, by replaying a plan's edits on the host's listing of it.

use crate::command::quoted;
use crate::firewall::Firewall;
use crate::{Command, Output};
use indexmap::IndexMap;
use protocol::outcome::ModuleError;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// Adds a rule to a chain of an empty network namespace, and lists that chain. Its arguments are the
/// program, the table, the chain, the rule's target and the rule. Most rules need no new chain.
const LIST_RULE_SCRIPT: &str = r#"PATH=$PATH:/usr/sbin:/sbin; iptables="$1 -w -t $2"; chain=$3; target=$4; shift 4
$iptables -A "$chain" "$@" || { $iptables -N "$chain"; $iptables -N "$target"; $iptables -A "$chain" "$@"; } && exec $iptables -S "$chain""#;

/// The results of `Firewall::listed_form`, by its arguments.
#[derive(Default)]
struct ListedForms(HashMap<Vec<String>, Option<Vec<String>>>);

/// A table of `iptables` or `ip6tables`.
#[derive(Debug, Clone, Copy)]
pub struct IptablesTable<'a> {
    /// `iptables` or `ip6tables`.
    pub program: &'a str,
    /// The table's name, such as `filter`.
    pub name: &'a str,
}

impl IptablesTable<'_> {
    fn key(self) -> String {
        format!("{} {}", self.program, self.name)
    }
}

/// A change to a table. A `rule` is the arguments that follow the chain on the command line.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the names of the fields are self-explanatory")]
pub enum IptablesEdit {
    /// Inserts a rule at a position that starts at 1, or appends it.
    Add { chain: String, rule: Vec<String>, position: Option<usize> },
    /// Deletes every copy of a rule.
    Delete { chain: String, rule: Vec<String> },
    /// Deletes the rules of one chain, or of all.
    Flush { chain: Option<String> },
    /// Sets the policy of a built-in chain.
    SetPolicy { chain: String, policy: String },
    /// Creates an empty chain.
    CreateChain { chain: String },
    /// Deletes a chain.
    DeleteChain { chain: String },
    /// Deletes all rules and all user-defined chains.
    Clear,
    /// ufw changes rules of its own, which the simulation does not list.
    UfwUpdate,
    /// ufw empties its own chains, and may fill them again.
    UfwRestart,
}

impl IptablesEdit {
    /// Returns true if the edit only adds a rule that cannot be `rule` of `chain`, in any spelling.
    fn only_adds_other_rule(&self, chain: &str, rule: &[String]) -> bool {
        let IptablesEdit::Add { chain: own_chain, rule: own_rule, .. } = self else { return false };
        own_chain != chain
            || single_port(own_rule).zip(single_port(rule)).is_some_and(|(own, other)| own != other)
    }
}

/// Returns a rule's destination port, if it is a decimal number. iptables reads `010` as octal.
fn single_port(rule: &[String]) -> Option<u16> {
    let option = rule.windows(2).find(|pair| pair[0] == "--destination-port")?;
    option[1].parse().ok().filter(|_| !option[1].starts_with('0'))
}

/// Whether a chain has a rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RulePresence {
    /// The chain has the rule.
    Present,
    /// The chain lacks the rule.
    Absent,
    /// The chain lacks the rule, unless the plan has added it in another spelling.
    ProbablyAbsent,
    /// The chain had the rule, but the plan may have deleted it in another spelling.
    Unknown,
}

/// A table as it will be after a plan's earlier tasks.
#[derive(Debug, Default)]
pub struct SimulatedTable {
    chains: IndexMap<String, Chain>,
}

#[derive(Debug, Default)]
struct Chain {
    /// `None` for a user-defined chain.
    policy: Option<String>,
    rules: Vec<Rule>,
    /// The rules that the plan has deleted, as their tasks spell them.
    deleted: Vec<Vec<String>>,
    /// True if the plan adds or removes any rule.
    is_edited: bool,
    /// True if the plan creates the chain.
    is_new: bool,
    /// True if iptables may list other rules than `rules`, or in another order.
    is_approximate: bool,
}

#[derive(Debug, Default)]
struct Rule {
    /// The options as iptables lists them, if that is known.
    line: Option<String>,
    /// The options as the plan's task spells them. `None` for a rule that the host has now.
    written: Option<Vec<String>>,
    may_be_deleted: bool,
}

impl Rule {
    fn text(&self) -> String {
        let written = self.written.iter().flatten().map(|word| quoted(word));
        self.line.clone().unwrap_or_else(|| written.collect::<Vec<_>>().join(" "))
    }
}

impl Chain {
    fn flush(&mut self) {
        let (policy, is_new) = (self.policy.take(), self.is_new);
        *self = Chain { policy, is_new, is_edited: true, ..Chain::default() };
    }

    fn add(&mut self, written: &[String], lines: Option<Vec<String>>, position: Option<usize>) {
        self.is_edited = true;
        self.is_approximate |= lines.as_ref().is_none_or(|l| l.len() > 1 && position.is_some());
        let lines = lines.map_or(vec![None], |lines| lines.into_iter().map(Some).collect());
        let rule = |line| Rule { line, written: Some(written.to_vec()), may_be_deleted: false };
        let index = position.map_or(usize::MAX, |at| at.saturating_sub(1)).min(self.rules.len());
        self.rules.splice(index..index, lines.into_iter().map(rule));
    }

    fn delete(&mut self, written: &[String], lines: Option<&[String]>) {
        self.is_edited = true;
        self.deleted.push(written.to_vec());
        self.rules.retain(|rule| {
            rule.written.as_deref() != Some(written)
                && !rule.line.as_ref().zip(lines).is_some_and(|(line, all)| all.contains(line))
        });
        for rule in self.rules.iter_mut().filter(|rule| lines.is_none() || rule.line.is_none()) {
            rule.may_be_deleted = true;
            self.is_approximate = true;
        }
    }

    /// `is_on_host` is true if iptables finds the rule in the host's present chain.
    fn find(&self, written: &[String], lines: Option<&[String]>, is_on_host: bool) -> RulePresence {
        let is_same = |rule: &&Rule| rule.written.as_deref() == Some(written);
        let is_planned = |rule: &Rule| rule.written.is_some();
        let may_remain = is_on_host && !self.rules.iter().all(is_planned);
        if may_remain && self.deleted.is_empty() {
            return RulePresence::Present;
        }
        let with_line = |line: &String| {
            let mut candidates = self.rules.iter().filter(|rule| is_on_host || is_planned(rule));
            candidates.find(|rule| rule.line.as_ref() == Some(line))
        };
        let found: Option<Vec<&Rule>> = lines
            .and_then(|lines| lines.iter().map(with_line).collect())
            .or_else(|| self.rules.iter().find(is_same).map(|rule| vec![rule]));
        let is_incomparable =
            |rule: &Rule| is_planned(rule) && (lines.is_none() || rule.line.is_none());
        match found {
            Some(rules) if rules.iter().any(|rule| rule.may_be_deleted) => RulePresence::Unknown,
            Some(_) => RulePresence::Present,
            None if may_remain && lines.is_none() && self.deleted.iter().all(|d| d != written) => {
                RulePresence::Unknown
            }
            None if self.rules.iter().any(is_incomparable) => RulePresence::ProbablyAbsent,
            None => RulePresence::Absent,
        }
    }
}

impl SimulatedTable {
    /// Parses the output of `iptables -S`.
    fn parse(listing: &str) -> SimulatedTable {
        let mut table = SimulatedTable::default();
        for line in listing.lines() {
            let mut words = line.splitn(3, ' ');
            let (Some(verb @ ("-P" | "-N" | "-A")), Some(name)) = (words.next(), words.next())
            else {
                continue;
            };
            let (chain, rest) = (table.chain(name), words.next().unwrap_or_default().to_owned());
            match verb {
                "-P" => chain.policy = Some(rest),
                "-A" => chain.rules.push(Rule { line: Some(rest), ..Rule::default() }),
                _ => {}
            }
        }
        table
    }

    fn chain(&mut self, name: &str) -> &mut Chain {
        self.chains.entry(name.to_owned()).or_default()
    }

    /// `lines` is the edit's rule as iptables lists it, if that is known. A rule with several addresses
    /// has several lines.
    fn replay(&mut self, edit: IptablesEdit, lines: Option<Vec<String>>) {
        match edit {
            IptablesEdit::Add { chain, rule, position } => {
                self.chain(&chain).add(&rule, lines, position)
            }
            IptablesEdit::Delete { chain, rule } => {
                self.chain(&chain).delete(&rule, lines.as_deref())
            }
            IptablesEdit::Flush { chain: Some(chain) } => self.chain(&chain).flush(),
            IptablesEdit::Flush { chain: None } => self.chains.values_mut().for_each(Chain::flush),
            IptablesEdit::SetPolicy { chain, policy } => self.chain(&chain).policy = Some(policy),
            IptablesEdit::CreateChain { chain } => {
                *self.chain(&chain) = Chain { is_new: true, is_edited: true, ..Chain::default() };
            }
            IptablesEdit::DeleteChain { chain } => drop(self.chains.shift_remove(&chain)),
            IptablesEdit::Clear => {
                self.chains.retain(|_, chain| chain.policy.is_some());
                self.chains.values_mut().for_each(Chain::flush);
            }
            IptablesEdit::UfwUpdate | IptablesEdit::UfwRestart => {
                for (name, chain) in &mut self.chains {
                    let is_own = name.starts_with("ufw-") || name.starts_with("ufw6-");
                    if is_own && matches!(edit, IptablesEdit::UfwRestart) {
                        chain.flush();
                    }
                    chain.is_approximate |= is_own || chain.policy.is_some();
                }
            }
        }
    }

    /// Returns true if the table has this chain.
    pub fn has_chain(&self, chain: &str) -> bool {
        self.chains.contains_key(chain)
    }

    /// Returns the policy of a built-in chain.
    pub fn policy(&self, chain: &str) -> Option<&str> {
        self.chains.get(chain)?.policy.as_deref()
    }

    /// Returns the rules of one chain or of all, exactly as `iptables -S` will list them. Returns
    /// `None` if that is not known.
    pub fn listed_rules(&self, chain: Option<&str>) -> Option<Vec<String>> {
        let mut rules = Vec::new();
        for (name, found) in self.chains.iter().filter(|(name, _)| chain.is_none_or(|c| c == *name))
        {
            // The position of a new chain in the listing depends on the version of iptables.
            if found.is_approximate || chain.is_none() && found.is_new && !found.rules.is_empty() {
                return None;
            }
            rules.extend(found.rules.iter().map(|rule| rule_line(name, rule)));
        }
        Some(rules)
    }

    /// Returns the policies and rules in the syntax of `iptables -S`.
    pub(in crate::firewall) fn listing(&self) -> String {
        let mut lines = Vec::new();
        for (name, chain) in &self.chains {
            lines.extend(chain.policy.iter().map(|policy| format!("-P {name} {policy}")));
            lines.extend(chain.rules.iter().map(|rule| rule_line(name, rule)));
        }
        lines.join("\n")
    }
}

fn rule_line(chain: &str, rule: &Rule) -> String {
    format!("-A {chain} {}", rule.text()).trim_end().to_owned()
}

impl Firewall<'_> {
    /// Returns a table as this plan leaves it, or `None` if the host's present table applies.
    ///
    /// # Errors
    /// The table cannot be read, or the plan cannot know its rules.
    pub fn simulated_table(
        &mut self,
        table: IptablesTable<'_>,
    ) -> Result<Option<SimulatedTable>, ModuleError> {
        self.require_no_stopped_service()?;
        let edits: Vec<IptablesEdit> = self.planned_edits(&table.key())?;
        if edits.is_empty() {
            return Ok(None);
        }
        let listing = self.list_rules(&[table.program, "-w", "-t", table.name, "-S"])?;
        let mut simulated = SimulatedTable::parse(&listing.stdout_text());
        for edit in edits {
            let lines = match &edit {
                IptablesEdit::Add { chain, rule, .. } | IptablesEdit::Delete { chain, rule } => {
                    self.listed_form(table, chain, rule)
                }
                _ => None,
            };
            simulated.replay(edit, lines);
        }
        Ok(Some(simulated))
    }

    /// Returns whether a chain has a rule after this plan's earlier tasks. `is_on_host` is true if
    /// `iptables -C` finds it now.
    ///
    /// # Errors
    /// See [`Firewall::simulated_table`].
    pub fn find_iptables_rule(
        &mut self,
        table: IptablesTable<'_>,
        chain: &str,
        rule: &[String],
        is_on_host: bool,
    ) -> Result<RulePresence, ModuleError> {
        self.require_no_stopped_service()?;
        // Comparing spellings takes two processes, and most rules of a playbook differ in their ports.
        let edits: Vec<IptablesEdit> = self.planned_edits(&table.key())?;
        if edits.iter().all(|edit| edit.only_adds_other_rule(chain, rule)) {
            return Ok(if is_on_host { RulePresence::Present } else { RulePresence::Absent });
        }
        let simulated = self.simulated_table(table)?;
        Ok(match simulated.as_ref().map(|simulated| simulated.chains.get(chain)) {
            Some(None) => RulePresence::Absent,
            Some(Some(found)) if found.is_edited => {
                found.find(rule, self.listed_form(table, chain, rule).as_deref(), is_on_host)
            }
            _ if is_on_host => RulePresence::Present,
            _ => RulePresence::Absent,
        })
    }

    /// Makes an edit to the simulated table. Does nothing in an apply.
    ///
    /// # Errors
    /// The edit cannot be stored.
    pub fn simulate_iptables(
        &mut self,
        table: IptablesTable<'_>,
        edit: IptablesEdit,
    ) -> Result<(), ModuleError> {
        if self.host.is_live() {
            return Ok(());
        }
        self.push_edit(&table.key(), &edit)
    }

    /// Returns a rule's options as iptables lists them. A rule has many spellings, so iptables itself
    /// converts it, in a temporary network namespace. Returns `None` if the host allows no namespace,
    /// or if the rule needs something that the namespace lacks, such as an IP set.
    fn listed_form(
        &mut self,
        table: IptablesTable<'_>,
        chain: &str,
        rule: &[String],
    ) -> Option<Vec<String>> {
        let target = rule.windows(2).find(|pair| matches!(pair[0].as_str(), "-j" | "-g"));
        let target = target.map_or("", |pair| pair[1].as_str());
        let arguments = [table.program, table.name, chain, target].map(str::to_owned);
        let arguments = [&arguments, rule].concat();
        if let Some(lines) = self.host.memory.plan.get_or_default::<ListedForms>().0.get(&arguments)
        {
            return lines.clone();
        }
        let shell = ["unshare", "-n", "sh", "-c", LIST_RULE_SCRIPT, "sh"];
        let command = Command::new(shell.into_iter().chain(arguments.iter().map(String::as_str)));
        let output = self.host.query(&command).ok().filter(Output::success);
        let listing = output.map(|output| output.stdout_text()).unwrap_or_default();
        let prefix = format!("-A {chain}");
        let lines = listing.lines().filter_map(|line| line.strip_prefix(&prefix));
        let lines: Vec<String> = lines.map(|options| options.trim_start().to_owned()).collect();
        if lines.is_empty() {
            tracing::debug!("iptables cannot list a planned rule in a network namespace");
        }
        let lines = Some(lines).filter(|lines| !lines.is_empty());
        self.host.memory.plan.get_or_default::<ListedForms>().0.insert(arguments, lines.clone());
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_different_decimal_ports_prove_that_rules_differ() {
        let rule = |port: &str| vec!["--destination-port".to_owned(), port.to_owned()];
        let edit = IptablesEdit::Add { chain: "INPUT".into(), rule: rule("22"), position: None };
        for (port, differs) in
            [("80", true), ("22", false), ("ssh", false), ("026", false), ("22:22", false)]
        {
            assert_eq!(edit.only_adds_other_rule("INPUT", &rule(port)), differs, "{port}");
        }
        assert!(!IptablesEdit::Clear.only_adds_other_rule("INPUT", &rule("80")));
    }

    const SSH: &str = "-p tcp -m tcp --dport 22 -j ACCEPT";

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn a_rule_that_cannot_be_compared_is_never_certain() {
        let mut table = SimulatedTable::parse(&format!("-P INPUT DROP\n-A INPUT {SSH}\n"));
        let (ssh, set) = (words("-p tcp --dport ssh -j ACCEPT"), words("-m set --match-set a src"));
        let chain = table.chain("INPUT");
        chain.delete(&set, None);
        assert_eq!(chain.find(&set, None, true), RulePresence::Absent);
        assert_eq!(chain.find(&ssh, None, true), RulePresence::Unknown);
        assert_eq!(chain.find(&ssh, Some(&[SSH.to_owned()]), true), RulePresence::Unknown);
        assert_eq!(table.listed_rules(None), None);

        let chain = table.chain("INPUT");
        chain.flush();
        assert_eq!(chain.find(&ssh, None, true), RulePresence::Absent);
        chain.add(&set, None, None);
        assert_eq!(chain.find(&set, None, true), RulePresence::Present);
        assert_eq!(chain.find(&ssh, None, true), RulePresence::ProbablyAbsent);
        assert_eq!(table.listed_rules(Some("INPUT")), None);
    }
}
