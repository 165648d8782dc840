//! Finds rules that have no effect: entries of `engine_protect` whose kind no built-in module reports, and
//! misspelt or misplaced variables.

use super::{PROTECT, REQUIRE_PLAN, literal_value, located_at, parse_protect_patterns};
use inventory::{Inventory, PlaybookVars, Var};
use language::diagnostic::Diagnostic;
use language::diagnostic::Result;
use language::source::SourceLocation;
use protocol::arguments::{closest_match, is_single_typo};
use protocol::kind::Kind;
use protocol::model::resource::naming::TaskArguments;
use protocol::value::Value;
use protocol::wildcard::matches;

/// The variables that restrict what a run may do.
const RULES: [&str; 2] = [PROTECT, REQUIRE_PLAN];
/// The variables that `engine` itself reads.
const VARIABLES: [&str; 8] = [
    PROTECT,
    REQUIRE_PLAN,
    "engine_allow_lockout",
    "engine_host_aliases",
    "engine_inventory_aliases",
    "engine_out_of_service",
    "engine_site",
    playbook::OPTIONAL_PLAY_VARIABLE,
];

/// Kubernetes kinds that differ from a built-in kind only in their capital letter.
const KUBERNETES_HOMONYMS: [&str; 2] = ["Service", "Certificate"];

/// Lists the variables of an inventory, and those in the files next to a playbook.
fn all_variables<'a>(
    inventory: &'a Inventory,
    playbook_vars: Option<&'a PlaybookVars>,
) -> impl Iterator<Item = (&'a String, &'a Var)> {
    let groups = inventory.groups.values().flat_map(|group| [&group.vars, &group.files]);
    let hosts = inventory.hosts.values().flat_map(|host| [&host.vars, &host.files]);
    let adjacent =
        playbook_vars.into_iter().flat_map(|vars| vars.groups.values().chain(vars.hosts.values()));
    groups.chain(hosts).chain(adjacent).flat_map(|vars| vars.iter())
}

/// Returns the first result of `mistake_in` for these variables.
pub fn first_mistake(
    inventory: &Inventory,
    playbook_vars: Option<&PlaybookVars>,
) -> Option<Diagnostic> {
    all_variables(inventory, playbook_vars).find_map(|(name, var)| mistake_in(name, var))
}

/// Returns the distinct `variable_warnings` for these variables.
pub fn unknown_kind_warnings(
    inventory: &Inventory,
    playbook_vars: Option<&PlaybookVars>,
) -> Vec<Diagnostic> {
    let variables = all_variables(inventory, playbook_vars);
    let mut warnings: Vec<Diagnostic> = Vec::new();
    for warning in variables.flat_map(|(name, var)| variable_warnings(name, var)) {
        if warnings.iter().all(|earlier| earlier.summary != warning.summary) {
            warnings.push(warning);
        }
    }
    warnings
}

/// Returns the error for an inventory variable that is nearly a rule, or whose entry is nearly valid.
pub fn mistake_in(name: &str, var: &Var) -> Option<Diagnostic> {
    if name == PROTECT {
        return unknown_kinds_in(var).find(|(_, is_typo)| *is_typo).map(|(error, _)| error);
    }
    let rule = intended_variable(name).filter(|known| RULES.contains(known))?;
    Some(located_at(misspelt(name, rule), var))
}

/// Checks the name of a variable that is defined outside the inventory.
///
/// # Errors
/// It is a rule, or nearly one. Commands that read no playbook could not honour it there.
pub fn forbid_rule(name: &str, place: &SourceLocation) -> Result<()> {
    let error = if RULES.contains(&name) {
        Diagnostic::input(format!("`{name}` would have no effect here"))
    } else {
        let Some(rule) = intended_variable(name).filter(|it| RULES.contains(it)) else {
            return Ok(());
        };
        misspelt(name, rule)
    };
    Err(Box::new(error.at(place).hint("set rules in the inventory, `group_vars` or `host_vars`")))
}

/// Calls `forbid_rule` for each of these variables.
pub(crate) fn forbid_rules(vars: &playbook::Vars) -> Result<()> {
    vars.iter().try_for_each(|(name, node)| forbid_rule(name, node.place()))
}

fn misspelt(name: &str, known: &str) -> Diagnostic {
    Diagnostic::input(format!("`{name}` has no meaning to `engine`"))
        .hint(format!("did you mean `{known}`?"))
}

/// Returns the warnings about one variable of an inventory, unless `mistake_in` reports it.
pub fn variable_warnings(name: &str, var: &Var) -> Vec<Diagnostic> {
    if name == PROTECT {
        return unknown_kinds_in(var).filter(|(_, is_typo)| !is_typo).map(|(it, _)| it).collect();
    }
    let known = intended_variable(name).filter(|known| !RULES.contains(known));
    known.map(|known| located_at(misspelt(name, known), var)).into_iter().collect()
}

/// Returns the variable of ours that a name is nearly. Projects have their own, such as `engine_size` and
/// `engine_protocol`, so a short name must be closer than a long one.
fn intended_variable(name: &str) -> Option<&'static str> {
    const PREFIX: &str = "engine_";
    if !name.get(..2)?.eq_ignore_ascii_case(&PREFIX[..2]) || VARIABLES.contains(&name) {
        return None;
    }
    let name = name.to_lowercase().replace('-', "_");
    VARIABLES.into_iter().find(|known| {
        let has_ending = || name.strip_prefix(known).is_some_and(|ending| ending.len() <= 3);
        let is_close = || {
            let rest = name.strip_prefix(PREFIX);
            rest.and_then(|rest| closest_match(rest, [&known[PREFIX.len()..]])).is_some()
        };
        match known.len() - PREFIX.len() {
            0..=4 => name == *known,
            5..=10 => has_ending() || is_single_typo(&name, known),
            _ => is_close() || is_single_typo(&name, known),
        }
    })
}

/// Describes each entry with an unknown kind in one value of `engine_protect`, and says whether a known
/// kind was probably meant. An invalid value has none, because it is an error wherever the rules are read.
fn unknown_kinds_in(var: &Var) -> impl Iterator<Item = (Diagnostic, bool)> {
    let patterns = literal_value(var).and_then(|value| parse_protect_patterns(&value));
    let describe = |pattern: String| {
        let correction = correction(&pattern);
        let hint = match &correction {
            Some(correction) => format!("did you mean `{correction}`?"),
            None => "write the kind as a plan shows it, such as `database` or `volume`".to_owned(),
        };
        let summary =
            format!("`{PROTECT}` has the entry `{pattern}`, whose kind no built-in module reports");
        (located_at(Diagnostic::input(summary).hint(hint), var), correction.is_some())
    };
    patterns.into_iter().flatten().filter(|pattern| !has_known_kind(pattern)).map(describe)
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
    fn only_near_misses_of_our_variables_are_reported() {
        for (name, expected) in [
            ("engine_protected", Some(PROTECT)),
            ("engine_protection", Some(PROTECT)),
            ("Engine_Protect", Some(PROTECT)),
            ("engin_protect", Some(PROTECT)),
            ("engine_requires_plan", Some(REQUIRE_PLAN)),
            ("engine-require-plan", Some(REQUIRE_PLAN)),
            ("engine_protect", None),
            ("engine_protocol", None),
            ("engine_size", None),
            ("engine_options", None),
            ("engine_version", None),
            ("é", None),
        ] {
            assert_eq!(intended_variable(name), expected, "{name}");
        }
    }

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
