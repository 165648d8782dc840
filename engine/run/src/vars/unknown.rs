//! In a plan, the variables that a host may have because it is unknown which tasks will run. Each
//! is recorded with its origin.

use super::expectations::is_expecting;
use super::facts;
use protocol::hash_map::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};

/// Variables that may be set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UncertainNames {
    /// A variable of this name, set by `register` or `set_fact`.
    Set(String),
    /// The same, by a task that the plan expects to be skipped.
    Unexpected(String),
    /// A variable of this name from a file or a role.
    Included(String),
    /// A role default of this name, which applies only if nothing else defines it.
    Default(String),
    /// Any fact.
    Facts,
    /// Any variable.
    Any,
}

/// The variables that a host may have, each with its origin as a clause: `which … may set`.
#[derive(Debug, Default)]
pub struct UncertainVariables {
    set: HashMap<String, String>,
    unexpected: HashMap<String, String>,
    included: HashMap<String, String>,
    defaults: HashMap<String, String>,
    facts: Option<String>,
    any: Option<String>,
    /// True once a template has read a fact that the host may have but has not reported.
    has_read_missing_fact: AtomicBool,
}

impl UncertainVariables {
    pub(super) fn add(&mut self, names: UncertainNames, origin: String) {
        match names {
            UncertainNames::Set(name) => _ = self.set.insert(name, origin),
            UncertainNames::Unexpected(name) => _ = self.unexpected.insert(name, origin),
            UncertainNames::Included(name) => _ = self.included.insert(name, origin),
            UncertainNames::Default(name) => _ = self.defaults.insert(name, origin),
            UncertainNames::Facts => self.facts = Some(origin),
            UncertainNames::Any => self.any = Some(origin),
        }
    }

    /// Records that `register` or `set_fact` has definitely set a name.
    pub(super) fn mark_set(&mut self, name: &str) {
        self.set.remove(name);
        self.unexpected.remove(name);
    }

    /// Records that a file has definitely set a name.
    pub(super) fn mark_included(&mut self, name: &str) {
        self.included.remove(name);
    }

    /// Returns the origin of a name that `register` or `set_fact` may have set.
    pub(super) fn set_origin(&self, name: &str) -> Option<&String> {
        self.set.get(name).or_else(|| self.unexpected.get(name).filter(|_| !is_expecting()))
    }

    /// Returns the origin of a name that may have been included.
    pub(super) fn included_origin(&self, name: &str) -> Option<&String> {
        self.included.get(name)
    }

    /// Returns the clause (`which … may set`) that explains why an otherwise undefined variable may
    /// exist, or `None` if nothing may set it.
    pub(super) fn uncertain_origin(&self, name: &str) -> Option<&String> {
        let fact = || {
            let is_fact = name.starts_with("ansible_") && facts::becomes_variable(name);
            if is_fact { self.facts_origin() } else { None }
        };
        let by_name = self
            .set_origin(name)
            .or_else(|| self.included.get(name))
            .or_else(|| self.defaults.get(name));
        // No playbook redefines these, and every template would be unknown without them.
        let is_global = matches!(name, "omit" | "lookup" | "query" | "q" | "range" | "undef");
        by_name.or_else(fact).or(self.any.as_ref().filter(|_| !is_global))
    }

    /// Returns the clause that describes what may have reported additional facts, if anything.
    pub(super) fn facts_origin(&self) -> Option<&String> {
        self.facts.as_ref().inspect(|_| self.has_read_missing_fact.store(true, Ordering::Relaxed))
    }

    /// Returns true if a template has needed facts that the host has not reported.
    pub(crate) fn has_read_missing_fact(&self) -> bool {
        self.has_read_missing_fact.load(Ordering::Relaxed)
    }

    /// Returns the clause that describes what may have set variables of any name, if anything.
    pub(crate) fn any_variable_origin(&self) -> Option<&String> {
        self.any.as_ref()
    }
}
