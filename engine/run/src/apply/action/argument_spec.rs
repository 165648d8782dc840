//! `validate_argument_spec`: checks variables against the `argument_specs` of a role.

mod no_log;
mod types;

use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::template::{Binding, Scope};
pub(crate) use no_log::secret_names;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::collections::BTreeSet;

/// Validates the arguments provided by the task, falling back to the variables named in the spec.
pub(crate) fn validate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    let location = &ctx.task.action.place;
    let Some(spec) = args.get("argument_spec") else {
        return Ok(ActionResult::failed(format!(
            "\"argument_spec\" arg is required in args: {}",
            Value::from(args.clone())
        )));
    };
    let Some(options) = spec.as_map() else {
        return Ok(ActionResult::failed(format!(
            "Incorrect type for argument_spec, expected dict and got {}",
            types::python_type_name(spec)
        )));
    };
    no_log::mark_variables_secret(scope, options);
    let mut provided = variables_for_options(ctx, scope, options)?;
    match args.get("provided_arguments") {
        None | Some(Value::Null) => {}
        Some(provided_arguments) => match provided_arguments.as_map() {
            Some(provided_arguments) => provided.extend(provided_arguments.clone()),
            None => {
                return Err(Box::new(
                    Diagnostic::input("`provided_arguments` must be a dictionary").at(location),
                ));
            }
        },
    }
    let secrets = no_log::register_secret_values(ctx, options, &provided);
    if let Some(cause) = provided.values().find_map(Value::first_unknown) {
        return Ok(ActionResult::unknown(format!("checks arguments that depend on {cause}")));
    }
    let mut errors = Vec::new();
    OptionValidator { options, path: &[] }.check(&mut provided, &mut errors);
    // Error messages quote values, including secrets too short to be redacted from other output.
    let redact = |error: String| {
        secrets
            .secret_strings()
            .fold(error, |error, secret| error.replace(secret, language::vault::REDACTED))
    };
    let errors: Vec<String> = errors.into_iter().map(redact).collect();
    let mut returns = Map::default();
    returns.insert(
        "validate_args_context".into(),
        args.get("validate_args_context").cloned().unwrap_or_else(|| Map::default().into()),
    );
    if errors.is_empty() {
        returns.insert("msg".into(), "The arg spec validation passed".into());
        return Ok(ActionResult::ok(returns));
    }
    returns.insert("argument_spec_data".into(), spec.clone());
    let message = format!("Validation of arguments failed:\n{}", errors.join("\n"));
    returns.insert("argument_errors".into(), errors.into());
    Ok(ActionResult { returns, ..ActionResult::failed(message) })
}

/// Returns the defined variables that match an option name or alias.
fn variables_for_options(ctx: &TaskContext<'_>, scope: &HostScope, options: &Map) -> Result<Map> {
    let mut variables = Map::default();
    for (name, option) in options {
        let name = name.to_string();
        for name in aliases(option).into_iter().chain([name]) {
            match scope.lookup(&name) {
                Some(Binding::Value(value)) => variables.insert(Value::str(&name), value),
                Some(Binding::Source(node)) => variables.insert(
                    Value::str(&name),
                    ctx.run.templates.render_value(&node, &scope.template_scope())?,
                ),
                _ => None,
            };
        }
    }
    Ok(variables)
}

fn aliases(option: &Value) -> Vec<String> {
    option
        .get("aliases")
        .and_then(Value::as_list)
        .unwrap_or_default()
        .iter()
        .map(Value::to_string)
        .collect()
}

/// Returns true if the option's spec sets the key `name`, such as `required`, to a true value.
fn is_enabled(option: &Value, name: &str) -> bool {
    option.get(name).is_some_and(|v| bool::from_value(v).unwrap_or(false))
}

/// Validates one nesting level of a spec: its top-level options, or the suboptions of one option.
struct OptionValidator<'a> {
    options: &'a Map,
    /// The names of the parent options.
    path: &'a [String],
}

impl OptionValidator<'_> {
    /// Returns the suffix ` found in a -> b` that names the parent options in an error message;
    /// empty at the top level.
    fn found_in_suffix(&self) -> String {
        if self.path.is_empty() {
            String::new()
        } else {
            format!(" found in {}", self.path.join(" -> "))
        }
    }

    /// Validates the given values and adds an error for each invalid one.
    fn check(&self, values: &mut Map, errors: &mut Vec<String>) {
        let mut unsupported = BTreeSet::new();
        self.check_all(values, errors, &mut unsupported);
        if !unsupported.is_empty() {
            let mut supported: BTreeSet<String> = BTreeSet::new();
            let mut supported_aliases: BTreeSet<String> = BTreeSet::new();
            let options = self.options_at_last_path(&unsupported);
            for (name, option) in &options {
                supported.insert(name.to_string());
                supported_aliases.extend(aliases(option));
            }
            let list = |names: BTreeSet<String>| names.into_iter().collect::<Vec<_>>().join(", ");
            let mut message =
                format!("{}. Supported parameters include: {}", list(unsupported), list(supported));
            if !supported_aliases.is_empty() {
                message.push_str(&format!(" ({})", list(supported_aliases)));
            }
            errors.push(format!("{message}."));
        }
    }

    /// Returns the spec of the options at the nesting level of the last of these dotted paths, to
    /// list what is supported there.
    fn options_at_last_path(&self, paths: &BTreeSet<String>) -> Map {
        let mut options = self.options.clone();
        let path = paths.iter().next_back().cloned().unwrap_or_default();
        let mut names: Vec<&str> = path.split('.').collect();
        names.pop();
        for name in names {
            let Some(inner) =
                options.get(name).and_then(|o| o.get("options")).and_then(Value::as_map).cloned()
            else {
                break;
            };
            options = inner;
        }
        options
    }

    /// Applies aliases and defaults to `values`, then checks required options, types, choices and
    /// suboptions. Adds the dotted paths of unknown options to `unsupported`.
    fn check_all(
        &self,
        values: &mut Map,
        errors: &mut Vec<String>,
        unsupported: &mut BTreeSet<String>,
    ) {
        self.resolve_aliases(values);
        for name in values.keys().map(Value::to_string) {
            let is_supported = self
                .options
                .iter()
                .any(|(n, o)| n.as_str() == Some(name.as_str()) || aliases(o).contains(&name));
            if !is_supported {
                unsupported
                    .insert(self.path.iter().chain([&name]).cloned().collect::<Vec<_>>().join("."));
            }
        }
        self.fill_defaults(values);
        let missing: Vec<String> = self
            .options
            .iter()
            .filter(|(name, o)| is_enabled(o, "required") && !values.contains_key(*name))
            .map(|(name, _)| name.to_string())
            .collect();
        if !missing.is_empty() {
            let mut missing = missing;
            missing.sort();
            errors.push(format!(
                "missing required arguments: {}{}",
                missing.join(", "),
                self.found_in_suffix()
            ));
        }
        self.check_types(values, errors);
        self.check_choices(values, errors);
        self.check_suboptions(values, errors, unsupported);
    }

    /// Copies each value given under an alias to the option's own name. The alias entry stays.
    fn resolve_aliases(&self, values: &mut Map) {
        for (name, option) in self.options {
            for alias in aliases(option) {
                if let Some(value) = values.get(alias.as_str()).cloned() {
                    values.insert(name.clone(), value);
                }
            }
        }
    }

    fn fill_defaults(&self, values: &mut Map) {
        for (name, option) in self.options {
            if let Some(default) = option.get("default").filter(|_| !values.contains_key(name)) {
                values.insert(name.clone(), default.clone());
            }
        }
    }

    /// Converts each given value to its option's type in place, and adds an error for each that
    /// cannot be converted.
    fn check_types(&self, values: &mut Map, errors: &mut Vec<String>) {
        for (name, option) in self.options {
            let Some(value) = values.get(name).cloned() else { continue };
            if matches!(value, Value::Null) && !is_enabled(option, "required") {
                continue;
            }
            let expected_type =
                option.get("type").map_or_else(|| "str".to_owned(), Value::to_string);
            let value = match types::convert(&expected_type, &value) {
                Ok(value) => value,
                Err(reason) => {
                    let parent_suffix = if self.path.is_empty() {
                        String::new()
                    } else {
                        format!(" found in '{}'.", self.path.join(" -> "))
                    };
                    let actual_type = value.reveal().python_type();
                    errors.push(format!("argument '{name}' is of type {actual_type}{parent_suffix} and we were unable to convert to {expected_type}: {reason}"));
                    continue;
                }
            };
            let elements =
                option.get("elements").map(Value::to_string).filter(|_| expected_type == "list");
            let value = match (elements, value.as_list()) {
                (Some(element), Some(items)) => self.check_elements(name, &element, items, errors),
                _ => value,
            };
            values.insert(name.clone(), value);
        }
    }

    /// Returns the list with its items converted to the type `expected_type`. An item that cannot
    /// be converted stays as it is and adds an error.
    fn check_elements(
        &self,
        name: &Value,
        expected_type: &str,
        items: &[Value],
        errors: &mut Vec<String>,
    ) -> Value {
        let mut converted = Vec::new();
        for item in items {
            match types::convert(expected_type, item) {
                Ok(value) => converted.push(value),
                Err(reason) => {
                    let actual_type = item.reveal().python_type();
                    let parent_suffix = if self.path.is_empty() {
                        String::new()
                    } else {
                        format!(" found in '{}'.", self.path.join(" -> "))
                    };
                    errors.push(format!(
                        "Elements value for option '{name}'{parent_suffix} is of type {actual_type} and we were unable to convert to {expected_type}: {reason}"
                    ));
                    converted.push(item.clone());
                }
            }
        }
        Value::list(converted)
    }

    fn check_choices(&self, values: &Map, errors: &mut Vec<String>) {
        for (name, option) in self.options {
            let (Some(choices), Some(value)) =
                (option.get("choices").and_then(Value::as_list), values.get(name))
            else {
                continue;
            };
            let choice_list = choices.iter().map(Value::to_string).collect::<Vec<_>>().join(", ");
            match value {
                Value::Null => {}
                Value::List(items) => {
                    let invalid: Vec<String> = items
                        .iter()
                        .filter(|i| !choices.contains(i))
                        .map(Value::to_string)
                        .collect();
                    if !invalid.is_empty() {
                        let invalid = invalid.join(", ");
                        errors.push(format!("value of {name} must be one or more of: {choice_list}. Got no match for: {invalid}{}", self.found_in_suffix()));
                    }
                }
                value if !choices.contains(value) => {
                    errors.push(format!(
                        "value of {name} must be one of: {choice_list}, got: {value}{}",
                        self.found_in_suffix()
                    ));
                }
                _ => {}
            }
        }
    }

    /// Checks suboptions, in dictionaries and in lists of dictionaries.
    fn check_suboptions(
        &self,
        values: &mut Map,
        errors: &mut Vec<String>,
        unsupported: &mut BTreeSet<String>,
    ) {
        for (name, option) in self.options {
            let expected_type = option.get("type").map(Value::to_string).unwrap_or_default();
            let Some(suboptions) = option.get("options").and_then(Value::as_map) else { continue };
            let mut path = self.path.to_vec();
            path.push(name.to_string());
            let validator = OptionValidator { options: suboptions, path: &path };
            let entries = match values.get(name) {
                None | Some(Value::Null) => continue,
                Some(Value::List(items)) => items.to_vec(),
                Some(other) => vec![other.clone()],
            };
            if expected_type != "dict"
                && option.get("elements").map(Value::to_string).as_deref() != Some("dict")
            {
                continue;
            }
            for entry in entries {
                match types::convert("dict", &entry) {
                    Ok(Value::Map(entry)) => {
                        validator.check_all(&mut (*entry).clone(), errors, unsupported)
                    }
                    Err(reason) if expected_type == "dict" => {
                        errors.push(format!(
                            "value of '{name}' must be of type dict or list of dicts"
                        ));
                        errors.push(reason);
                    }
                    _ => {}
                }
            }
        }
    }
}
