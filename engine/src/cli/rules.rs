//! Checks a plan against `--fail-on`, `--policy` and the inventory's rules.

mod policy;

use super::exit::print_errors;
use super::setup::session::Session;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use inventory::{Inventory, PlaybookVars};
use language::diagnostic::Diagnostic;
use plan::document::PlanDocument;
use plan::review::Review;
use plan::rules::{ChangeClass, check_class, check_protection};
use protocol::protection::Protection;
use run::apply::Run;
use run::rules::{HostRules, PROTECT, REQUIRE_PLAN};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// Exit code: a rule has rejected the plan or refused a change.
pub(super) const EXIT_REJECTED: u8 = 6;

// The options that reject plans.
#[derive(Debug, Clone, Default, clap::Args)]
pub(super) struct RuleOptions {
    /// Reject a plan that contains these kinds of changes, with exit code 6 (comma-separated)
    #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = class_parser())]
    fail_on: Vec<ChangeClass>,
    /// Pass the plan as JSON to this shell command, and reject it with exit code 6 unless the
    /// command succeeds (repeatable)
    #[arg(long, value_name = "COMMAND", value_parser = parse_command)]
    policy: Vec<String>,
}

fn class_parser() -> impl TypedValueParser<Value = ChangeClass> {
    PossibleValuesParser::new(ChangeClass::ALL.map(ChangeClass::name)).try_map(|name: String| {
        ChangeClass::ALL.into_iter().find(|class| class.name() == name).ok_or("unknown kind")
    })
}

/// Rejects a blank command, such as an unset variable, because it would accept every plan.
fn parse_command(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("the command is empty") } else { Ok(text.to_owned()) }
}

impl RuleOptions {
    /// Returns true if neither option is given.
    pub(super) fn is_empty(&self) -> bool {
        self.fail_on.is_empty() && self.policy.is_empty()
    }

    /// Checks a plan, and adds the verdicts to it. Contacts no host.
    ///
    /// # Errors
    /// Fails if the inventory's rules cannot be read.
    pub(super) fn check(
        &self,
        session: &Session,
        document: &mut PlanDocument,
    ) -> Result<(), Vec<Diagnostic>> {
        let mut rules = InventoryRules::for_session(session);
        let protection_of =
            |host: &str| rules.for_host(host).map(|host_rules| host_rules.protection);
        self.check_with(protection_of, document)
    }

    /// Like `check`, with each host's protected resources taken from `protection_of`.
    pub(super) fn check_with(
        &self,
        protection_of: impl FnMut(&str) -> Result<Protection, Vec<Diagnostic>>,
        document: &mut PlanDocument,
    ) -> Result<(), Vec<Diagnostic>> {
        let verdict = check_protection(&document.plan, PROTECT, protection_of)?;
        document.verdicts.extend((!verdict.passed).then_some(verdict));

        for class in &self.fail_on {
            if !document.fail_on.contains(class) {
                document.fail_on.push(*class);
                let mut verdict = check_class(&document.plan, document.unreported(), *class);
                let review = document.review.iter().filter(|_| *class == ChangeClass::Unknown);
                for file in review.flat_map(Review::unevaluated_files) {
                    verdict.passed = false;
                    verdict
                        .messages
                        .push(format!("{} may have effects that are not shown", file.path));
                }
                document.verdicts.push(verdict);
            }
        }
        if !self.policy.is_empty() {
            let json = document.to_json()?;
            document.verdicts.extend(self.policy.iter().map(|line| policy::run(line, &json)));
        }
        Ok(())
    }
}

/// Reads hosts' rules outside of a run.
pub(super) struct InventoryRules<'a> {
    inventory: &'a Inventory,
    playbooks: &'a [PathBuf],
    /// The variable files next to each playbook, once they are needed.
    playbook_vars: Option<Vec<PlaybookVars>>,
}

impl<'a> InventoryRules<'a> {
    pub(super) fn new(inventory: &'a Inventory, playbooks: &'a [PathBuf]) -> InventoryRules<'a> {
        InventoryRules { inventory, playbooks, playbook_vars: None }
    }

    pub(super) fn for_session(session: &'a Session) -> InventoryRules<'a> {
        InventoryRules::new(session.inventory_and_limit().0, &session.playbooks)
    }

    /// Returns the restrictions on a host.
    ///
    /// # Errors
    /// Fails if they are invalid, or if a file that may contain them cannot be read.
    pub(super) fn for_host(&mut self, host: &str) -> Result<HostRules, Vec<Diagnostic>> {
        if let Some(error) = self.inventory.unreadable_vars().error_for(host, self.inventory) {
            return Err(vec![error.clone()]);
        }
        if self.playbook_vars.is_none() {
            let mut all = Vec::new();
            for playbook in self.playbooks {
                let directory = playbook.parent().unwrap_or(Path::new(""));
                all.push(
                    PlaybookVars::read_deferring_var_errors(
                        directory,
                        &self.inventory.reading.vault,
                    )?
                    .0,
                );
            }
            self.playbook_vars = Some(all);
        }
        let mut rules = HostRules::default();
        rules.add(self.inventory, None, host)?;
        for vars in self.playbook_vars.iter().flatten() {
            rules.add(self.inventory, Some(vars), host)?;
        }
        Ok(rules)
    }

    /// Calls `find_violation` for each host. Prints the first violation as an error, and returns
    /// true if there was one.
    ///
    /// # Errors
    /// Same as [`InventoryRules::for_host`].
    pub(super) fn report_first_violation(
        &mut self,
        hosts: &[impl AsRef<str>],
        find_violation: impl Fn(&str, &HostRules) -> Option<Diagnostic>,
    ) -> Result<bool, Vec<Diagnostic>> {
        for host in hosts.iter().map(AsRef::<str>::as_ref) {
            if let Some(error) = find_violation(host, &self.for_host(host)?) {
                print_errors(&[error.note("nothing was changed")]);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns an error if the host requires a plan, for a command that was given `--yes`.
pub(super) fn unconfirmed_change_violation(host: &str, rules: &HostRules) -> Option<Diagnostic> {
    rules.requires_plan.then(|| {
        Diagnostic::input(format!(
            "{host} accepts only a saved or confirmed plan (`{REQUIRE_PLAN}`)"
        ))
        .hint("run this command in a terminal, without `--yes`")
    })
}

/// Returns an error that forbids deleting the disks if the machine or its resources are protected.
pub(super) fn disk_deletion_violation(machine: &str, rules: &HostRules) -> Option<Diagnostic> {
    let patterns = &rules.protection.patterns;
    let resource_pattern =
        || patterns.iter().map(String::as_str).find(|candidate| !candidate.starts_with("machine "));
    let pattern = rules.protection.pattern_for("machine", machine).or_else(resource_pattern)?;
    Some(Diagnostic::input(format!(
        "refused to delete the disks of machine {machine}: `{PROTECT}` lists `{pattern}`"
    )))
}

/// Returns an error if the host has any rule, because `engine test` deletes managed resources.
pub(super) fn destructive_test_violation(host: &str, rules: &HostRules) -> Option<Diagnostic> {
    let variable = if rules.requires_plan { REQUIRE_PLAN } else { PROTECT };
    (rules.requires_plan || !rules.protection.is_empty()).then(|| {
        Diagnostic::input(format!(
            "refused to run a destructive test on {host}, which has `{variable}`"
        ))
        .hint("use an inventory of disposable hosts")
    })
}

/// Adds to a new plan what its session knows: its calls, its settings and the groups of its hosts.
pub(super) fn annotate(session: &Session, document: &mut PlanDocument) {
    session.record_observation(document);
    let plan = &document.plan;
    let (inventory, _) = session.inventory_and_limit();
    let planned: HashSet<&str> = plan.hosts().into_iter().chain(plan.delegates()).collect();
    document.prune_only.clone_from(&session.prune_selection().only);
    document.prune_except.clone_from(&session.prune_selection().except);
    document.ansible_core = language::core_version::description();
    document.calls = session.take_calls();
    document.resolutions = session.call_log().and_then(|log| log.saved_resolutions());
    document.causes = session.take_causes(plan);
    let groups =
        inventory.groups.keys().map(|name| (name.clone(), inventory.hosts_of(name))).collect();
    if let Some(throttled) = session.throttled_tasks() {
        document.simultaneous_restarts = plan::restarts::find(plan, &groups, &throttled);
    }
    for (group, mut hosts) in groups.into_iter().filter(|(group, _)| group != "all") {
        hosts.retain(|host| planned.contains(host.as_str()));
        if !hosts.is_empty() {
            document.groups.insert(group, hosts);
        }
    }
}

/// Passes on the outcome of a run, unless a rule has refused the run. Its errors are then printed
/// instead, because the run's exit code reports the refusal.
pub(super) fn report_if_rejected(
    run: &Run,
    outcome: Result<(), Vec<Diagnostic>>,
) -> Result<(), Vec<Diagnostic>> {
    match outcome {
        Err(errors) if run.is_rejected_by_rule() => {
            print_errors(&errors);
            Ok(())
        }
        outcome => outcome,
    }
}
