//! The inventory variables that restrict what runs may do to a host.
//!
//! They are read from the inventory alone and are never rendered, so that neither a playbook, `-e`
//! nor a host's facts can lift a restriction. Anywhere else they are an error.

pub mod ineffective;

use inventory::{Inventory, PlaybookVars, Var};
use language::diagnostic::{Diagnostic, Result};
use protocol::arguments::FromValue;
use protocol::model::resource::ResourceId;
use protocol::protection::{Protection, pattern_path};
use protocol::value::Value;

/// The variable that lists the resources that must not be removed or replaced.
pub const PROTECT: &str = "engine_protect";
/// The variable that makes a host accept only saved or confirmed plans.
pub const REQUIRE_PLAN: &str = "engine_require_plan";

/// The restrictions that the inventory places on one host.
#[derive(Debug, Clone, Default)]
pub struct HostRules {
    /// True if only a saved or interactively confirmed plan may change the host.
    pub requires_plan: bool,
    /// The resources that must not be removed or replaced.
    pub protection: Protection,
}

impl HostRules {
    /// Adds the restrictions that an inventory and the variable files next to a playbook place on
    /// a host. Existing restrictions remain.
    ///
    /// # Errors
    /// Fails if one of the variables has an invalid value.
    pub fn add(
        &mut self,
        inventory: &Inventory,
        playbook_vars: Option<&PlaybookVars>,
        host: &str,
    ) -> Result<()> {
        let layers = inventory.variable_layers(host, playbook_vars);
        let mut variables = layers.iter().flat_map(|layer| layer.iter());
        if let Some(error) = variables.find_map(|(name, var)| ineffective::mistake_in(name, var)) {
            return Err(Box::new(error));
        }
        if let Some(var) = layers.iter().rev().find_map(|layer| layer.get(REQUIRE_PLAN)) {
            let invalid = |reason: String| invalid_value(REQUIRE_PLAN, var, host, &reason);
            self.requires_plan |=
                literal_value(var).and_then(|v| bool::from_value(&v)).map_err(invalid)?;
        }
        // With the usual precedence, a group's list would silently replace the list of `all`.
        for var in layers.iter().filter_map(|layer| layer.get(PROTECT)) {
            let invalid = |reason: String| invalid_value(PROTECT, var, host, &reason);
            for pattern in literal_value(var)
                .and_then(|value| parse_protect_patterns(&value))
                .map_err(invalid)?
            {
                if !self.protection.patterns.contains(&pattern) {
                    self.protection.patterns.push(pattern);
                }
            }
        }
        Ok(())
    }
}

/// Returns a variable's value, or the reason why it cannot be used without rendering.
fn literal_value(var: &Var) -> Result<Value, String> {
    let value = var.raw();
    let text = value.to_string();
    if value.has_secret() || text.contains("{{") || text.contains("{%") {
        return Err("must not be a template or a secret".into());
    }
    Ok(value)
}

/// Parses the value of `engine_protect`: a list of patterns, or a single one.
fn parse_protect_patterns(value: &Value) -> Result<Vec<String>, String> {
    let entries: &[Value] = match value {
        Value::Null => &[],
        value => value.as_list().unwrap_or(std::slice::from_ref(value)),
    };
    let parse = |entry: &Value| {
        let malformed = || {
            format!("has the entry `{entry}`, which is not `KIND NAME`, such as `user postgres`")
        };
        let text = entry.as_str().ok_or_else(malformed)?.trim();
        let (kind, name) = text.split_once(char::is_whitespace).ok_or_else(malformed)?;
        if !kind.chars().all(|c| c.is_alphanumeric() || "*?_-.".contains(c)) {
            return Err(malformed());
        }
        let pattern = format!("{kind} {}", name.trim());
        let needs_path = ResourceId::from_label(&pattern).kind().is_path();
        if needs_path && name.trim() != "*" && pattern_path(&pattern).is_none() {
            return Err(format!("has the entry `{entry}`, whose path is not absolute"));
        }
        Ok(pattern)
    };
    entries.iter().map(parse).collect()
}

fn invalid_value(name: &str, var: &Var, host: &str, reason: &str) -> Box<Diagnostic> {
    Box::new(located_at(Diagnostic::input(format!("`{name}` of {host} {reason}")), var))
}

/// Points a diagnostic at a variable's definition, if that is in a file.
fn located_at(diagnostic: Diagnostic, var: &Var) -> Diagnostic {
    match var {
        Var::Source(node) => diagnostic.at(node.place()),
        Var::Data(_) => diagnostic,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_that_would_protect_nothing_are_errors() {
        let parse = |entry: &str| parse_protect_patterns(&Value::list([Value::str(entry)]));
        assert_eq!(parse(" user \t postgres "), Ok(vec!["user postgres".to_owned()]));
        for entry in ["file system *", "directory *", "logical volume vg0/data", "* shop"] {
            assert_eq!(parse(entry), Ok(vec![entry.to_owned()]));
        }
        for entry in ["/srv/data", "postgres", "directory ~/data", "['directory /srv']", ""] {
            assert!(parse(entry).is_err(), "{entry}");
        }
        assert!(parse_protect_patterns(&Value::map([("directory", Value::str("/srv"))])).is_err());
    }
}
