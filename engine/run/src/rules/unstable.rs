//! Finds entries of `engine_protect` whose kind no built-in module reports.
//!
//! This module is not part of the released API.

use super::{PROTECT, literal_value, located_at, parse_protect_patterns};
use inventory::{Inventory, PlaybookVars, Var};
use language::diagnostic::Diagnostic;
use protocol::arguments::closest_match;
use protocol::model::kind::Kind;
use protocol::model::resource::naming::TaskArguments;
use protocol::value::Value;
use protocol::wildcard::matches;

/// Kubernetes kinds that differ from a built-in kind only in their capital letter.
const KUBERNETES_HOMONYMS: [&str; 2] = ["Service", "Certificate"];

/// Returns a warning for each entry with an unknown kind, in an inventory and in the variable files
/// next to a playbook.
pub fn unknown_kind_warnings(
    inventory: &Inventory,
    playbook_vars: Option<&PlaybookVars>,
) -> Vec<Diagnostic> {
    let groups = inventory.groups.values().flat_map(|group| [&group.vars, &group.files]);
    let hosts = inventory.hosts.values().flat_map(|host| [&host.vars, &host.files]);
    let adjacent =
        playbook_vars.into_iter().flat_map(|vars| vars.groups.values().chain(vars.hosts.values()));
    let variables = groups.chain(hosts).chain(adjacent).filter_map(|vars| vars.get(PROTECT));
    let mut warnings: Vec<Diagnostic> = Vec::new();
    for warning in variables.flat_map(unknown_kinds_in) {
        if warnings.iter().all(|earlier| earlier.summary != warning.summary) {
            warnings.push(warning);
        }
    }
    warnings
}

/// Returns a warning for each entry with an unknown kind in one value of `engine_protect`. An
/// invalid value has none, because it is an error wherever the rules are read.
pub fn unknown_kinds_in(var: &Var) -> Vec<Diagnostic> {
    let patterns = literal_value(var).and_then(|value| parse_protect_patterns(&value));
    let warning = |pattern: &String| {
        let hint = match correction(pattern) {
            Some(correction) => format!("did you mean `{correction}`?"),
            None => "write the kind as a plan shows it, such as `database` or `volume`".to_owned(),
        };
        let summary =
            format!("`{PROTECT}` has the entry `{pattern}`, whose kind no built-in module reports");
        located_at(Diagnostic::input(summary).hint(hint), var)
    };
    patterns.iter().flatten().filter(|pattern| !has_known_kind(pattern)).map(warning).collect()
}

/// Returns true if a pattern may match a built-in or Kubernetes kind.
fn has_known_kind(pattern: &str) -> bool {
    let may_start_with = |kind: &Kind| {
        let mut words = pattern.split(' ');
        for wanted in kind.name().split(' ') {
            match words.next() {
                // A star also matches the rest of the kind.
                Some(word) if matches(word, wanted) && word.contains('*') => return true,
                Some(word) if matches(word, wanted) => {}
                _ => return false,
            }
        }
        true
    };
    let first = pattern.split(' ').next().unwrap_or_default();
    // Clusters define their own kinds, which start with a capital letter.
    let is_kubernetes_kind = first.starts_with(char::is_uppercase)
        && (KUBERNETES_HOMONYMS.contains(&first) || Kind::of(&first.to_lowercase()) == Kind::Other);
    is_kubernetes_kind || first.starts_with('*') || Kind::ALL.iter().any(may_start_with)
}

/// Returns the pattern with the kind that was probably meant.
fn correction(pattern: &str) -> Option<String> {
    let (first, rest) = pattern.split_once(' ')?;
    if let Some(kind) = kind_of_module(first) {
        return Some(format!("{kind} {rest}"));
    }
    // A kind may have several words.
    pattern.rmatch_indices(' ').find_map(|(at, _)| {
        let (written, word_count) = (&pattern[..at], pattern[..at].split(' ').count());
        let kinds = Kind::ALL.iter().map(|kind| kind.name());
        let candidates =
            kinds.filter(|kind| word_count == 1 || kind.split(' ').count() == word_count);
        Some(format!("{}{}", closest_match(written, candidates)?, &pattern[at..]))
    })
}

/// Returns the kind of resource that a module's first example names.
fn kind_of_module(name: &str) -> Option<String> {
    let module = modules::registry::find(name)?;
    let example = Value::from_json(&serde_json::from_str(module.examples.first()?).ok()?);
    let task = TaskArguments::from_example((module.arguments)(), example.as_map()?);
    let resources = modules::registry::traits(module.name).resources.resources_of(&task);
    // A path would need another name too.
    let resource = resources.first().filter(|resource| !resource.id.kind().is_path())?;
    Some(resource.id.kind_name().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_kinds_get_a_correction() {
        for pattern in [
            "database shop",
            "logical volume vg0/*",
            "logical *",
            "data* shop",
            "* shop",
            "machine db-1",
            "Namespace shop",
            "Service shop/web",
        ] {
            assert!(has_known_kind(pattern), "{pattern}");
        }
        for (pattern, expected) in [
            ("databse *", Some("database *")),
            ("Database shop", Some("database shop")),
            ("postgresql_db shop", Some("database shop")),
            ("docker_volume data", Some("volume data")),
            ("logical volum vg0/data", Some("logical volume vg0/data")),
            ("logical_volume vg0/data", Some("logical volume vg0/data")),
            ("spreadsheet sales", None),
        ] {
            assert!(!has_known_kind(pattern), "{pattern}");
            assert_eq!(correction(pattern).as_deref(), expected, "{pattern}");
        }
    }
}
