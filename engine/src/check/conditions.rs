//! Finds conditions that are neither true nor false, which ansible-core refuses since 2.19 when it comes to them.

use super::{Finding, Severity};
use crate::error::Diagnostic;
use crate::inventory::Inventory;
use crate::playbook::Vars;
use crate::template::{Kind, Templates};
use crate::yaml::{Data, Node};
use std::collections::BTreeMap;

/// Words that people write for true and false.
const WORDS: [&str; 8] = ["yes", "no", "true", "false", "on", "off", "y", "n"];

/// The conditions of all tasks, and the types of variables as they are written.
#[derive(Default)]
pub(super) struct Conditions {
    conditions: Vec<Node>,
    /// `None` for a variable that is a truth value somewhere, or has several types.
    kinds: BTreeMap<String, Option<Kind>>,
}

fn is_word(text: &str) -> bool {
    WORDS.contains(&text.to_lowercase().as_str())
}

/// The type of a value, unless it is a truth value or only a run tells.
fn kind_of(value: &Node) -> Option<Kind> {
    match value.data() {
        Data::Int(_) | Data::Float(_) => Some(Kind::Number),
        Data::List(_) => Some(Kind::List),
        Data::Map(_) => Some(Kind::Dictionary),
        // `{% if … %}True{% else %}False{% endif %}`
        Data::Str(text) if text.contains("{% else") && super::before_2_19::between_statements(text).all(is_word) => Some(Kind::Word),
        Data::Str(text) if text.contains("{{") || text.contains("{%") => None,
        Data::Str(text) if is_word(text) => Some(Kind::Word),
        Data::Str(_) | Data::Exact(_) => Some(Kind::Text),
        Data::Null | Data::Bool(_) | Data::Vault(_) | Data::Unsafe(_) => None,
    }
}

impl Conditions {
    /// Adds a condition.
    pub(super) fn add(&mut self, node: &Node) {
        self.conditions.push(node.clone());
    }

    /// Records the types of these variables' literal values, except for nulls.
    pub(super) fn learn(&mut self, vars: &Vars) {
        // What is null by default says nothing of what will be there.
        vars.iter().filter(|(_, value)| !value.is_null()).for_each(|(name, value)| self.learn_one(name, kind_of(value)));
    }

    /// Adds a variable whose value only a run tells.
    pub(super) fn forget(&mut self, name: &str) {
        self.learn_one(name, None);
    }

    /// Records a variable's type. It becomes unknown (`None`) if two definitions disagree.
    fn learn_one(&mut self, name: &str, kind: Option<Kind>) {
        let known = self.kinds.entry(name.to_owned()).or_insert(kind);
        *known = known.filter(|known| Some(*known) == kind);
    }

    /// Adds the variables of hosts and groups.
    pub(super) fn learn_inventory(&mut self, inventory: &Inventory) {
        let hosts = inventory.hosts.values().flat_map(|host| host.vars.iter().chain(host.files.iter()));
        let groups = inventory.groups.values().flat_map(|group| group.vars.iter().chain(group.files.iter()));
        for (name, var) in hosts.chain(groups) {
            self.learn_one(name, if let crate::inventory::Var::Source(node) = var { kind_of(node) } else { None });
        }
    }

    /// Returns a finding for each condition that is not boolean, which ansible-core refuses, with what to write in its place.
    pub(super) fn refused(&self, templates: &Templates) -> Vec<Finding> {
        let kind = |name: &str| self.kinds.get(name).copied().flatten();
        let found = self.conditions.iter().filter_map(|node| {
            let refused = templates.no_truth_value(node.as_str()?, &kind)?;
            let what = format!("a condition must be true or false, and `{}` is {}", refused.part, refused.kind.with_article());
            let error = Diagnostic::input(what).at(node.place()).hint(format!("write `{}`", refused.mended));
            let weight = if refused.always { Severity::Error } else { Severity::Warning };
            Some(Finding { weight, diagnostic: error.note("ansible-core refuses it since 2.19, when it comes to the task") })
        });
        found.collect()
    }
}
