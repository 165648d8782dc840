//! `set_stats`: collects custom statistics that are printed at the end of the run.

use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use language::diagnostic::{Diagnostic, Result};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// Updates the run's statistics, or the host's if `per_host` is set.
pub(crate) fn set_stats(ctx: &TaskContext<'_>, args: &Map) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(ActionResult::unknown(format!("sets a statistic that depends on {cause}")));
    }
    let empty = Value::from(Map::default());
    let data = args.get("data").unwrap_or(&empty);
    let Some(data) = data.as_map() else {
        // Playbooks match on Ansible's exact wording.
        return Ok(ActionResult::failed("The 'data' option needs to be a dictionary/hash"));
    };
    if let Some(name) = data.keys().map(Value::to_string).find(|name| !is_variable_name(name)) {
        let error = Diagnostic::input(format!("`{name}` cannot be the name of a variable"))
            .at(&ctx.task.action.place);
        return Err(Box::new(
            error.with_ansible_message(format!("Invalid variable name '{name}'.")),
        ));
    }
    let flag = |name: &str, default| {
        args.get(name).map_or(default, |v| bool::from_value(v).unwrap_or(false))
    };
    let (per_host, aggregate) = (flag("per_host", false), flag("aggregate", true));
    let owner = per_host.then(|| ctx.host.to_string());
    let mut stats = language::locks::lock(&ctx.run.stats);
    let owner_stats = stats.entry(owner).or_default();
    for (name, value) in data {
        match owner_stats.get(name).filter(|_| aggregate) {
            Some(old) => {
                let combined = combine(old, value);
                owner_stats.insert(name.clone(), combined);
            }
            None => drop(owner_stats.insert(name.clone(), value.clone())),
        }
    }
    let reported_stats = Value::map([
        ("data", data.clone().into()),
        ("per_host", Value::Bool(per_host)),
        ("aggregate", Value::Bool(aggregate)),
    ]);
    Ok(ActionResult::ok(Map::from_iter([(Value::from("ansible_stats"), reported_stats)])))
}

/// Returns true if the text is a valid variable name: ASCII letters, digits and underscores, not
/// starting with a digit.
fn is_variable_name(name: &str) -> bool {
    let mut chars = name.chars();
    let has_valid_start = chars.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_');
    has_valid_start && chars.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Combines two values: adds numbers, concatenates strings and lists, and merges dictionaries.
/// Otherwise the new value wins.
fn combine(old: &Value, new: &Value) -> Value {
    match (old.reveal(), new.reveal()) {
        (Value::Int(a), Value::Int(b)) => a.checked_add(*b).map_or_else(|| new.clone(), Value::Int),
        (Value::Float(a), Value::Float(b)) => Value::Float(a + b),
        (Value::Str(a), Value::Str(b)) if !old.has_secret() && !new.has_secret() => {
            Value::from(format!("{a}{b}"))
        }
        (Value::List(a), Value::List(b)) => Value::list(a.iter().chain(b.iter()).cloned()),
        (Value::Map(a), Value::Map(b)) => Value::from(
            a.iter().chain(b.iter()).map(|(k, v)| (k.clone(), v.clone())).collect::<Map>(),
        ),
        _ => new.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_add_up() {
        for (old, new, both) in [
            (Value::Int(10), Value::Int(15), Value::Int(25)),
            (Value::str("a"), Value::str("b"), Value::str("ab")),
            (
                Value::list([Value::Int(1)]),
                Value::list([Value::Int(2)]),
                Value::list([Value::Int(1), Value::Int(2)]),
            ),
            (Value::str("a"), Value::Int(1), Value::Int(1)),
        ] {
            assert_eq!(combine(&old, &new), both);
        }
    }
}
