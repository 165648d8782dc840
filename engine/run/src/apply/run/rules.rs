//! Enforces the restrictions of the inventory and of `--fail-on` during a run.

use super::Run;
use crate::rules::ineffective::{self, first_mistake, unknown_kind_warnings};
use crate::rules::{HostRules, REQUIRE_PLAN};
use language::diagnostic::{Diagnostic, Result};
use language::locks::{lock, read};
use language::source::SourceLocation;
use plan::compare::Guard;
use plan::rules::ChangeClass;
use protocol::protection::Protection;
use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

/// The number of hosts that an error names. The others are counted.
const MAX_NAMED_HOSTS: usize = 5;

/// The state of a run's restrictions.
#[derive(Default)]
pub(crate) struct RunRules {
    /// Each host's rules, with the inventory generation that they are valid for.
    cache: Mutex<HashMap<String, (u64, Arc<HostRules>)>>,
    /// The generation of the inventory whose variables have no mistake in a rule.
    checked_generation: Mutex<Option<u64>>,
    /// `--fail-on`.
    forbidden: OnceLock<Vec<ChangeClass>>,
    /// The plan being applied. Only its changes are allowed.
    pub(crate) reviewed_plan: OnceLock<Arc<Guard>>,
    /// True if the run is held to a plan that was neither saved nor confirmed.
    is_plan_unreviewed: AtomicBool,
    /// The hosts on which a rule has refused something.
    refused_hosts: Mutex<HashSet<String>>,
    /// The hosts that wait for a decision of the operator.
    halted_hosts: Mutex<HashSet<String>>,
    /// The summaries of the warnings about `engine_protect` that have been reported.
    warnings: Mutex<HashSet<String>>,
}

impl RunRules {
    /// Records that a rule has refused a task on this host.
    pub(crate) fn record_refusal(&self, host: &str) {
        tracing::debug!(host, "a rule has refused a task");
        lock(&self.refused_hosts).insert(host.to_owned());
    }

    /// Returns true if a rule has refused a task on this host.
    pub(crate) fn has_refused(&self, host: &str) -> bool {
        lock(&self.refused_hosts).contains(host)
    }
}

impl Run {
    /// Like [`Run::restrict_to_plan`], for a plan that was neither saved nor confirmed. Hosts with
    /// `engine_require_plan` do not accept it.
    pub fn restrict_to_unreviewed_plan(&self, plan: Arc<Guard>) {
        self.rules.is_plan_unreviewed.store(true, Ordering::Relaxed);
        self.restrict_to_plan(plan);
    }

    /// Makes the failure of a host's current task final, because the operator has to decide something.
    pub(crate) fn halt(&self, host: &str) {
        lock(&self.rules.halted_hosts).insert(host.to_owned());
    }

    pub(crate) fn is_halted(&self, host: &str) -> bool {
        lock(&self.rules.halted_hosts).contains(host)
    }

    /// Makes hosts refuse removals and replacements if `classes` lists them.
    pub fn forbid_change_classes(&self, classes: &[ChangeClass]) {
        // A run has one command line, so this is set once.
        let _ = self.rules.forbidden.set(classes.to_vec());
    }

    /// Returns true if a rule has refused the run, or a task on any host.
    pub fn is_rejected_by_rule(&self) -> bool {
        !lock(&self.rules.refused_hosts).is_empty()
    }

    /// Returns the restrictions on a host. Tasks that change the inventory cannot lift them, nor
    /// can the variable files next to a playbook.
    pub(crate) fn host_rules(&self, host: &str) -> Result<Arc<HostRules>> {
        let generation = self.fleet.generation();
        let cached = lock(&self.rules.cache).get(host).cloned();
        if let Some((_, rules)) =
            cached.filter(|(cached_generation, _)| *cached_generation == generation)
        {
            return Ok(rules);
        }
        self.fleet.check_variable_files(host)?;
        let playbook_vars = read(&self.fleet.playbook_vars).clone();
        let current = read(&self.fleet.inventory);
        let original = self.inventory.original();
        let mut rules = HostRules::default();
        rules.add(original.unwrap_or(&current), None, host)?;
        for inventory in original.into_iter().chain([&*current]) {
            rules.add(inventory, Some(&playbook_vars), host)?;
        }
        let rules = Arc::new(rules);
        lock(&self.rules.cache).insert(host.to_owned(), (generation, rules.clone()));
        Ok(rules)
    }

    /// Warns about each entry of `engine_protect` whose kind is unknown, once per run.
    ///
    /// # Errors
    /// A rule or a kind is misspelt.
    pub(crate) fn check_rule_variables(&self) -> Result<()> {
        let generation = Some(self.fleet.generation());
        if *lock(&self.rules.checked_generation) == generation {
            return Ok(());
        }
        let playbook_vars = read(&self.fleet.playbook_vars).clone();
        if let Some(error) = first_mistake(&read(&self.fleet.inventory), Some(&playbook_vars)) {
            return Err(Box::new(error));
        }
        let warnings = unknown_kind_warnings(&read(&self.fleet.inventory), Some(&playbook_vars));
        for warning in warnings {
            let is_new = lock(&self.rules.warnings).insert(warning.summary.clone());
            if is_new {
                self.warn(warning);
            }
        }
        *lock(&self.rules.checked_generation) = generation;
        Ok(())
    }

    /// Halts a host whose task defines a rule, which would have no effect.
    pub(crate) fn forbid_rule(&self, host: &str, name: &str, place: &SourceLocation) -> Result<()> {
        ineffective::forbid_rule(name, place).inspect_err(|_| self.halt(host))
    }

    /// Returns what a task of `host` must not destroy. A delegated task often acts on behalf of its
    /// own host, so the protected resources of both hosts apply.
    pub(crate) fn protection(&self, host: &str, delegate: Option<&str>) -> Result<Protection> {
        let mut protection = self.host_rules(host)?.protection.clone();
        if let Some(delegate) = delegate {
            protection.patterns.extend_from_slice(&self.host_rules(delegate)?.protection.patterns);
        }
        let forbidden = self.rules.forbidden.get().map_or(&[][..], Vec::as_slice);
        protection.forbids_removals = forbidden.contains(&ChangeClass::Remove);
        protection.forbids_replacements = forbidden.contains(&ChangeClass::Replace);
        Ok(protection)
    }

    /// Returns true if the run applies a saved or confirmed plan.
    pub(crate) fn has_reviewed_plan(&self) -> bool {
        self.rules.reviewed_plan.get().is_some()
            && !self.rules.is_plan_unreviewed.load(Ordering::Relaxed)
    }

    /// Returns true if this run must not change the host, because the host requires a plan and the
    /// run applies no saved or confirmed one.
    pub(crate) fn lacks_plan_for(&self, host: &str) -> Result<bool> {
        Ok(self.host_rules(host)?.requires_plan
            && self.mode.is_apply()
            && !self.has_reviewed_plan())
    }

    /// Checks that this run may change these hosts.
    ///
    /// # Errors
    /// Fails if one of them requires a plan and the run has none, or if its rules are invalid.
    pub(crate) fn require_plan_for(&self, hosts: &[String]) -> Result<()> {
        let mut refused = Vec::new();
        for host in hosts {
            if self.lacks_plan_for(host)? {
                self.rules.record_refusal(host);
                refused.push(host.as_str());
            }
        }
        if refused.is_empty() { Ok(()) } else { Err(Box::new(missing_plan_error(&refused))) }
    }
}

/// Returns the error for hosts that require a plan in a run without one.
pub(crate) fn missing_plan_error(hosts: &[&str]) -> Diagnostic {
    let listed = hosts[..hosts.len().min(MAX_NAMED_HOSTS)].join(", ");
    let subject = match hosts.len() {
        1 => format!("{listed} accepts"),
        count if count <= MAX_NAMED_HOSTS => format!("{listed} accept"),
        count => format!("{listed} and {} more hosts accept", count - MAX_NAMED_HOSTS),
    };
    Diagnostic::input(format!("{subject} only a saved or confirmed plan (`{REQUIRE_PLAN}`)")).hint(
        "have the output of `engine plan --out FILE` reviewed, then run `engine apply FILE`; or run `engine apply` in a terminal, without `--yes`",
    )
}
