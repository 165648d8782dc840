//! Finds non-boolean conditions, which ansible-core 2.19 and later reject when they are evaluated.

use super::{Finding, Severity};
use inventory::Inventory;
use language::core_version::OLDER_VERSION_HINT;
use language::diagnostic::Diagnostic;
use language::template::{NonBooleanType, Templates};
use language::yaml::{Data, Node};
use playbook::Vars;
use std::collections::BTreeMap;

/// Strings commonly used for true and false.
const BOOLEAN_WORDS: [&str; 8] = ["yes", "no", "true", "false", "on", "off", "y", "n"];

/// The conditions of all tasks, and the types of variables' literal values.
#[derive(Default)]
pub(super) struct Conditions {
    conditions: Vec<Node>,
    /// `None` for a variable that is defined as a boolean anywhere, or has several types.
    kinds: BTreeMap<String, Option<NonBooleanType>>,
}

fn is_boolean_word(text: &str) -> bool {
    BOOLEAN_WORDS.contains(&text.to_lowercase().as_str())
}

/// Returns the type of a value, or `None` if it is a boolean or only known at run time.
/// `NonBooleanType::Word` is a string that stands for a boolean, such as `"yes"`.
fn literal_type(value: &Node) -> Option<NonBooleanType> {
    match value.data() {
        Data::Int(_) | Data::Float(_) => Some(NonBooleanType::Number),
        Data::List(_) => Some(NonBooleanType::List),
        Data::Map(_) => Some(NonBooleanType::Dictionary),
        // `{% if … %}True{% else %}False{% endif %}`
        Data::Str(text)
            if text.contains("{% else")
                && super::before_2_19::text_outside_statements(text).all(is_boolean_word) =>
        {
            Some(NonBooleanType::Word)
        }
        Data::Str(text) if text.contains("{{") || text.contains("{%") => None,
        Data::Str(text) if is_boolean_word(text) => Some(NonBooleanType::Word),
        Data::Str(_) | Data::Exact(_) => Some(NonBooleanType::Text),
        Data::Null | Data::Bool(_) | Data::Vault(_) | Data::Unsafe(_) => None,
    }
}

impl Conditions {
    /// Adds a condition.
    pub(super) fn add(&mut self, node: &Node) {
        self.conditions.push(node.clone());
    }

    /// Records the types of these variables' literal values, except for nulls.
    pub(super) fn record_types(&mut self, vars: &Vars) {
        // A null default does not indicate the type of the eventual value.
        vars.iter()
            .filter(|(_, value)| !value.is_null())
            .for_each(|(name, value)| self.record_type(name, literal_type(value)));
    }

    /// Marks a variable's type as unknown because its value is set at run time.
    pub(super) fn mark_type_unknown(&mut self, name: &str) {
        self.record_type(name, None);
    }

    /// Records a variable's type. It becomes unknown (`None`) if two definitions disagree.
    fn record_type(&mut self, name: &str, kind: Option<NonBooleanType>) {
        let recorded = self.kinds.entry(name.to_owned()).or_insert(kind);
        *recorded = recorded.filter(|known| Some(*known) == kind);
    }

    /// Records the types of host and group variables.
    pub(super) fn record_inventory_types(&mut self, inventory: &Inventory) {
        let hosts =
            inventory.hosts.values().flat_map(|host| host.vars.iter().chain(host.files.iter()));
        let groups =
            inventory.groups.values().flat_map(|group| group.vars.iter().chain(group.files.iter()));
        for (name, var) in hosts.chain(groups) {
            self.record_type(
                name,
                if let inventory::Var::Source(node) = var { literal_type(node) } else { None },
            );
        }
    }

    /// Returns a finding, with a suggested fix, for each non-boolean condition that ansible-core
    /// rejects.
    pub(super) fn non_boolean_findings(&self, templates: &Templates) -> Vec<Finding> {
        let kind = |name: &str| self.kinds.get(name).copied().flatten();
        let found = self.conditions.iter().filter_map(|node| {
            let non_boolean = templates.non_boolean_reason(node.as_str()?, &kind)?;
            let summary = format!(
                "a condition must be true or false, and `{}` is {}",
                non_boolean.part,
                non_boolean.kind.with_article()
            );
            let error = Diagnostic::input(summary)
                .at(node.place())
                .hint(format!("write `{}`", non_boolean.mended))
                .hint(OLDER_VERSION_HINT);
            let severity = if non_boolean.always { Severity::Error } else { Severity::Warning };
            Some(Finding {
                weight: severity,
                diagnostic: error
                    .note("ansible-core 2.19 and later fail when they reach this task"),
            })
        });
        found.collect()
    }
}
