//! Suboptions of dictionary arguments, which are validated and coerced like top-level arguments.

use super::conversion::coerce_list;
use super::{Argument, ArgumentError, FromValue, choice_index, closest_match, find};
use crate::value::{Map, Value};
use std::borrow::Cow;
use std::path::PathBuf;

/// Rejects undeclared suboptions in any argument, and suggests the closest declared one.
pub(super) fn reject_unknown(
    module: &str,
    args: &Map,
    declared: &[Argument],
) -> Result<(), ArgumentError> {
    for argument in declared.iter().filter(|argument| !argument.kind.options.is_empty()) {
        let Some((name, value)) = find(args, argument) else { continue };
        find_unknown_option(module, name, value, argument.kind.options)
            .map_or(Ok(()), |error| Err(ArgumentError { argument: Some(name.into()), ..error }))?;
    }
    Ok(())
}

/// Returns the error for the first undeclared suboption under `path`, with Ansible's wording in
/// `ansible_message`.
fn find_unknown_option(
    module: &str,
    path: &str,
    value: &Value,
    options: &[Argument],
) -> Option<ArgumentError> {
    let dictionary = match value.reveal() {
        Value::List(items) => {
            return items.iter().find_map(|item| find_unknown_option(module, path, item, options));
        }
        Value::Map(dictionary) => dictionary,
        // A string may be a template. Its type is checked when it is parsed.
        _ => return None,
    };
    let names = || {
        options
            .iter()
            .flat_map(|option| std::iter::once(&option.name).chain(option.aliases))
            .copied()
    };
    let Some(key) = dictionary.keys().find(|key| !names().any(|name| key.as_str() == Some(name)))
    else {
        let nested_options = options.iter().filter(|option| !option.kind.options.is_empty());
        let mut found = nested_options.filter_map(|option| {
            find(dictionary, option).map(|(name, value)| (option, name, value))
        });
        return found.find_map(|(option, name, value)| {
            find_unknown_option(module, &format!("{path}.{name}"), value, option.kind.options)
        });
    };
    let key = key.to_string();
    let mut supported: Vec<&str> = options.iter().map(|option| option.name).collect();
    let hint = closest_match(&key, names()).map_or_else(
        || format!("it takes: {}", supported.join(", ")),
        |suggestion| format!("did you mean `{suggestion}`?"),
    );
    supported.sort_unstable();
    let supported = supported.join(", ");
    Some(ArgumentError {
        argument: None,
        message: format!("argument `{path}` of `{module}` has no option `{key}`"),
        hint: Some(hint),
        ansible_message: Some(format!(
            "Unsupported parameters for ({module}) module: {path}.{key}. Supported parameters include: {supported}."
        )),
    })
}

/// Normalises an argument's value: declared suboptions get their canonical names and are coerced to
/// their types. Other values are returned as they are.
pub(super) fn coerce_suboptions<'v>(
    argument: &Argument,
    value: &'v Value,
) -> Result<Cow<'v, Value>, String> {
    if argument.kind.options.is_empty() {
        Ok(Cow::Borrowed(value))
    } else {
        coerce(argument, value).map(Cow::Owned)
    }
}

/// Coerces a value, or each item of a list, to the argument's declared type.
fn coerce(argument: &Argument, value: &Value) -> Result<Value, String> {
    match argument.kind.list_depth {
        0 => coerce_single(argument, value),
        _ => coerce_list(value, |item| coerce_single(argument, item)).map(Value::from),
    }
}

/// Coerces a single value to the argument's declared type or choices.
fn coerce_single(argument: &Argument, value: &Value) -> Result<Value, String> {
    let Argument { kind, choices, .. } = argument;
    if !choices.is_empty() {
        return choice_index(value, choices).map(|at| Value::str(choices[at]));
    }
    Ok(match kind.name {
        "boolean" => bool::from_value(value)?.into(),
        "integer" => i64::from_value(value)?.into(),
        "number" => f64::from_value(value)?.into(),
        "path" => PathBuf::from_value(value)?.display().to_string().into(),
        "string" => String::from_value(value)?.into(),
        "dictionary" if !kind.options.is_empty() => {
            coerce_dictionary(kind.options, &Map::from_value(value)?)?
        }
        "dictionary" => Map::from_value(value)?.into(),
        // Some arguments accept either a name or a dictionary.
        _ => match value.as_map().filter(|_| !kind.options.is_empty()) {
            Some(dictionary) => coerce_dictionary(kind.options, dictionary)?,
            None => value.clone(),
        },
    })
}

/// Coerces a dictionary's suboptions to their types under their canonical names. Fails if a
/// required one is missing.
fn coerce_dictionary(options: &[Argument], dictionary: &Map) -> Result<Value, String> {
    let mut out = Map::default();
    for option in options {
        match find(dictionary, option) {
            Some((name, value)) => {
                let value = coerce(option, value)
                    .map_err(|why| format!("has the option `{name}`, which {why}"))?;
                out.insert(Value::str(option.name), value);
            }
            None if option.required => return Err(format!("needs the option `{}`", option.name)),
            None => {}
        }
    }
    Ok(out.into())
}

#[cfg(test)]
mod tests {
    use crate::arguments::Arguments;
    use crate::value::{Map, Value};
    use serde_json::json;

    crate::choices! { enum Way { In = "in" | "inward", Out = "out" } }
    crate::arguments! {
        struct Args {
            rules: Option<Vec<Map>> {
                port ["dport"]: u16,
                names: Option<Vec<String>>,
                way: Option<Way>,
                force: Option<bool>,
                labels: Option<Map>,
                to: Option<Value> { host: String },
            },
            free: Option<Map>,
        }
    }

    fn read(json: &serde_json::Value) -> Result<Args, crate::arguments::ArgumentError> {
        Args::parse("x", Value::from_json(json).as_map().expect("a dictionary"))
    }

    #[test]
    fn options_are_read_as_arguments_are() {
        let given = json!({"rules": {"dport": "80", "names": "a, b", "way": "in", "force": "yes", "labels": {"any": 1}, "to": {"host": 5}}});
        let rules =
            read(&given).expect("valid").rules.map(|rules| Value::from(rules[0].clone()).to_json());
        let wanted = json!({"port": 80, "names": ["a", "b"], "way": "in", "force": true, "labels": {"any": 1}, "to": {"host": "5"}});
        assert_eq!(rules, Some(wanted));
        let word = read(&json!({"rules": [{"port": 1, "names": "ALL", "to": "web", "force": null}], "free": {"x": 1}})).expect("valid");
        assert_eq!(
            word.free.map(|free| free.len()),
            Some(1),
            "any key may stand in a dictionary without declared ones"
        );
        assert_eq!(
            Value::from(word.rules.expect("given")[0].clone()).to_json(),
            json!({"port": 1, "names": ["ALL"], "to": "web"})
        );
        assert_eq!([Way::In, Way::Out].map(Way::word), ["in", "out"]);
    }

    #[test]
    fn option_errors_are_reported() {
        for (given, message, hint) in [
            (
                json!({"port": 1, "nams": 1}),
                "argument `rules` of `x` has no option `nams`",
                Some("did you mean `names`?"),
            ),
            (
                json!({"port": 1, "to": {"hots": 1}}),
                "argument `rules.to` of `x` has no option `hots`",
                Some("did you mean `host`?"),
            ),
            (json!({"force": true}), "argument `rules` of `x` needs the option `port`", None),
            (
                json!({"port": "many"}),
                "argument `rules` of `x` has the option `port`, which must be a whole number, not \"many\"",
                None,
            ),
            (
                json!({"port": 1, "way": "up"}),
                "argument `rules` of `x` has the option `way`, which must be one of in, inward, out, not \"up\"",
                None,
            ),
            (json!("a word"), "argument `rules` of `x` must be a dictionary, not \"a word\"", None),
        ] {
            let error = read(&json!({"rules": given})).expect_err("invalid");
            assert_eq!((error.message.as_str(), error.hint.as_deref()), (message, hint));
            assert_eq!(error.argument.as_deref(), Some("rules"));
        }
    }
}
