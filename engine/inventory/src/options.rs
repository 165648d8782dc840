//! Reads the options in an inventory plugin's configuration file. An option may be a template, as
//! in `profile: "{{ lookup('env', 'AWS_PROFILE') }}"`.

use crate::ReadOptions;
use language::diagnostic::{Diagnostic, Result};
use language::template::FixedScope;
use language::template::{Condition, Scope, Templates};
use language::yaml::{Data, Node};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use services::{Environment, Failure};
use std::sync::{Arc, Mutex, PoisonError};

/// The options of one file.
pub(super) struct Options<'a> {
    pub(super) file: &'a Node,
    pub(super) read_options: &'a ReadOptions,
    /// The process environment.
    pub(super) environment: Environment,
    pub(super) templates: Templates,
    scope: Arc<dyn Scope>,
    /// Warnings about incomplete results. Parallel requests may add them.
    warnings: Mutex<Vec<String>>,
}

impl<'a> Options<'a> {
    pub(super) fn new(file: &'a Node, read_options: &'a ReadOptions) -> Options<'a> {
        let scope = Arc::new(FixedScope(read_options.extra.clone()));
        Options {
            file,
            read_options,
            environment: Environment::of_process(),
            templates: Templates::with_vault(read_options.vault.clone()),
            scope,
            warnings: Mutex::default(),
        }
    }

    /// Records a warning about the file, unless it is already recorded.
    pub(super) fn warn(&self, summary: String) {
        let mut warnings = self.warnings.lock().unwrap_or_else(PoisonError::into_inner);
        if !warnings.contains(&summary) {
            warnings.push(summary);
        }
    }

    /// Returns the recorded warnings.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns an option's unrendered node, or `None` if it is unset or null.
    pub(super) fn node(&self, name: &str) -> Option<&'a Node> {
        self.file.get(name).filter(|node| !node.is_null())
    }

    /// Returns the rendered value of the first of these aliases that the file sets, or `None` if
    /// none is set or the value is null.
    pub(super) fn value(&self, names: &[&str]) -> Result<Option<Value>> {
        let Some(node) = names.iter().find_map(|name| self.file.get(name)) else { return Ok(None) };
        Ok(Some(self.templates.render_value(node, &self.scope)?)
            .filter(|value| !matches!(value, Value::Null)))
    }

    /// Returns an option, by any of its aliases, as a rendered and unredacted string. Returns
    /// `None` if it is unset or empty.
    pub(super) fn string(&self, names: &[&str]) -> Result<Option<String>> {
        Ok(self
            .value(names)?
            .map(|value| value.reveal().to_string())
            .filter(|text| !text.is_empty()))
    }

    /// Returns an option as a string, or `default` if it is unset. An empty string is a value.
    pub(super) fn string_or(&self, name: &str, default: &str) -> Result<String> {
        Ok(self
            .value(&[name])?
            .map_or_else(|| default.to_owned(), |value| value.reveal().to_string()))
    }

    /// Returns an option that must be one of `choices`. The first choice is the default.
    pub(super) fn choice(&self, name: &str, choices: &[&'static str]) -> Result<&'static str> {
        let configured = self.string(&[name])?;
        let matching = choices
            .iter()
            .copied()
            .find(|choice| configured.as_deref().is_none_or(|text| text == *choice));
        matching.ok_or_else(|| {
            let expected = format!("must be one of `{}`", choices.join("`, `"));
            self.invalid_option_error(name, &expected, &Value::from(configured))
        })
    }

    /// Returns an option as a string, or else the first of the environment variables `variables`
    /// that is set.
    pub(super) fn string_or_env(
        &self,
        names: &[&str],
        variables: &[&str],
    ) -> Result<Option<String>> {
        Ok(self.string(names)?.or_else(|| self.environment.first_set(variables).map(str::to_owned)))
    }

    /// Returns a required option, such as a credential, from the file or else from the environment
    /// variables `variables`. Fails with a hint if it is unset.
    pub(super) fn required_string(
        &self,
        service: &str,
        names: &[&str],
        variables: &[&str],
    ) -> Result<String> {
        self.string_or_env(names, variables)?.ok_or_else(|| {
            let name = names.first().copied().unwrap_or_default();
            let settings = std::iter::once(format!("`{name}`"))
                .chain(variables.first().map(|name| (*name).to_owned()));
            let failure = Failure::new(format!("{service} cannot be queried without `{name}`"));
            self.service_error(
                failure.hint(format!("set {}", settings.collect::<Vec<_>>().join(" or "))),
            )
        })
    }

    /// Returns an option from the file, or else the default for all plugins from `ansible.cfg` or
    /// the environment.
    pub(super) fn value_or_global(&self, name: &str) -> Result<Option<Value>> {
        Ok(self.value(&[name])?.or_else(|| self.read_options.plugin_options.get(name).cloned()))
    }

    /// Returns a boolean option, or `default` if it is unset.
    pub(super) fn flag(&self, name: &str, default: bool) -> Result<bool> {
        let Some(value) = self.value_or_global(name)? else { return Ok(default) };
        bool::from_value(&value)
            .map_err(|_| self.invalid_option_error(name, "must be a boolean", &value))
    }

    /// Returns a boolean option by any of its aliases, or else the environment variable `variable`,
    /// or else `default`.
    pub(super) fn flag_or_env(
        &self,
        names: &[&str],
        variable: &str,
        default: bool,
    ) -> Result<bool> {
        let from_environment = || self.environment.get(variable).map(Value::str);
        let Some(value) = self.value(names)?.or_else(from_environment) else { return Ok(default) };
        let name = names.iter().copied().find(|name| self.node(name).is_some()).unwrap_or(variable);
        bool::from_value(&value)
            .map_err(|_| self.invalid_option_error(name, "must be a boolean", &value))
    }

    /// Returns the boolean `name` of the nested dictionary `parent`, or `default` if it is
    /// unset.
    pub(super) fn nested_flag(&self, parent: &Node, name: &str, default: bool) -> Result<bool> {
        let Some(node) = parent.get(name).filter(|node| !node.is_null()) else {
            return Ok(default);
        };
        let value = self.templates.render_value(node, &self.scope)?;
        bool::from_value(&value)
            .map_err(|_| self.invalid_option_error(name, "must be a boolean", &value))
    }

    /// Returns a non-negative integer option, or `default` if it is unset.
    pub(super) fn number(&self, name: &str, default: u64) -> Result<u64> {
        let Some(value) = self.value(&[name])? else { return Ok(default) };
        value
            .to_string()
            .trim()
            .parse()
            .map_err(|_| self.invalid_option_error(name, "must be a number", &value))
    }

    /// Returns an option as a list. A string is split at commas, any other single value becomes a
    /// one-item list, and an unset option is empty.
    pub(super) fn list(&self, name: &str) -> Result<Vec<Value>> {
        Ok(self.value(&[name])?.map(into_list).unwrap_or_default())
    }

    /// Like `list`, but converts the items to strings.
    pub(super) fn strings(&self, name: &str) -> Result<Vec<String>> {
        self.strings_or(name, &[])
    }

    /// Like `strings`, but returns `default` if the option is unset. An empty list is a value.
    pub(super) fn strings_or(&self, name: &str, default: &[&str]) -> Result<Vec<String>> {
        Ok(match self.value(&[name])? {
            None => default.iter().map(|text| (*text).to_owned()).collect(),
            Some(value) => into_list(value).iter().map(|item| item.reveal().to_string()).collect(),
        })
    }

    /// Returns a dictionary option, which is empty if it is unset.
    pub(super) fn dictionary(&self, name: &str) -> Result<Map> {
        let Some(value) = self.value(&[name])?.filter(Value::truthy) else {
            return Ok(Map::default());
        };
        value
            .reveal()
            .as_map()
            .cloned()
            .ok_or_else(|| self.invalid_option_error(name, "must be a dictionary", &value))
    }

    /// Returns the unrendered entries of a dictionary option, or none if it is unset.
    pub(super) fn entries(&self, name: &str) -> Result<&'a [(Node, Node)]> {
        let Some(node) = self.node(name).filter(|node| node.raw_value().truthy()) else {
            return Ok(&[]);
        };
        node.as_map().ok_or_else(|| {
            self.invalid_option_error(name, "must be a dictionary", &node.raw_value())
        })
    }

    /// Returns the unrendered items of a list option, or none if it is unset.
    pub(super) fn items(&self, name: &str) -> Result<&'a [Node]> {
        let Some(node) = self.node(name).filter(|node| node.raw_value().truthy()) else {
            return Ok(&[]);
        };
        node.as_list()
            .ok_or_else(|| self.invalid_option_error(name, "must be a list", &node.raw_value()))
    }

    /// Returns the error for an invalid `value` of the option `name`; `requirement` completes the
    /// message, as in "must be a number".
    pub(super) fn invalid_option_error(
        &self,
        name: &str,
        requirement: &str,
        value: &Value,
    ) -> Box<Diagnostic> {
        let location = self.file.get(name).map_or_else(|| self.file.place(), Node::place);
        Box::new(
            Diagnostic::input(format!("`{name}` {requirement}"))
                .at(location)
                .label(format!("this is {}", value.redacted())),
        )
    }

    /// Passes a string through Jinja filters such as `upper | replace('-', '')`. The string is
    /// passed as data and never becomes part of the template.
    pub(super) fn apply_filters(&self, text: &str, filters: &str) -> Result<Value> {
        let names = Map::from_iter([(Value::str("found"), Value::str(text))]);
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(names)));
        self.templates.render_text(
            &format!("{{{{ found | {filters} }}}}"),
            self.file.place(),
            &scope,
        )
    }

    /// Renders a template from the file with only these variables.
    pub(super) fn render(&self, template: &Node, variables: &Map) -> Result<Value> {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(variables.clone())));
        self.templates.render_value(template, &scope)
    }

    /// Evaluates a Jinja expression from the file, written without braces, in `scope`.
    pub(super) fn evaluate_expression(
        &self,
        expression: &Node,
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        let text = format!("{{{{ {} }}}}", expression.raw_value());
        self.templates
            .render_value(&Node::new(expression.place().clone(), Data::Str(text.into())), scope)
    }

    /// Returns true if a Jinja condition holds with `facts` as its variables.
    pub(super) fn condition_holds(&self, condition: &Node, facts: &Map) -> Result<bool> {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(facts.clone())));
        Ok(matches!(self.templates.evaluate_condition(condition, &scope)?, Condition::True))
    }

    /// Returns the conditions in an option, which may be a list or a single condition.
    pub(super) fn conditions(&self, name: &str) -> &'a [Node] {
        self.node(name).map_or(&[], |node| node.as_list().unwrap_or(std::slice::from_ref(node)))
    }

    /// Returns true if all conditions in the option `name` hold with `facts` as variables. A
    /// condition that fails to evaluate is false, or an error with `strict`.
    pub(super) fn all_conditions_hold(&self, name: &str, facts: &Map) -> Result<bool> {
        for condition in self.conditions(name) {
            match self.condition_holds(condition, facts) {
                Ok(true) => {}
                Err(error) if self.flag("strict", false)? => return Err(error),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Like `all_conditions_hold`, but skips a condition that fails to evaluate, with a warning.
    pub(super) fn no_condition_is_false(&self, name: &str, facts: &Map) -> Result<bool> {
        for condition in self.conditions(name) {
            match self.condition_holds(condition, facts) {
                Ok(true) => {}
                Ok(false) => return Ok(false),
                Err(error) if self.flag("strict", false)? => return Err(error),
                Err(error) => self.warn(format!(
                    "the condition `{}` in `{name}` does not exclude hosts for which it fails: {}",
                    condition.raw_value(),
                    error.summary
                )),
            }
        }
        Ok(true)
    }

    /// Picks the fields listed in the `attributes` option, or else in `default`, from the API
    /// object `resource`, and prefixes their names.
    pub(super) fn select_attributes(
        &self,
        resource: &Value,
        default: &[&str],
        prefix: &str,
    ) -> Result<Map> {
        let names = self.strings_or("attributes", default)?;
        let prefixed_attribute = |name: String| {
            Some((Value::from(format!("{prefix}{name}")), resource.get(&name)?.clone()))
        };
        Ok(names.into_iter().filter_map(prefixed_attribute).collect())
    }

    /// Converts a service failure to a diagnostic that points at the file's `plugin:` line.
    pub(super) fn service_error(&self, failure: Failure) -> Box<Diagnostic> {
        let error = Diagnostic::input(failure.summary)
            .at(self.file.get("plugin").map_or_else(|| self.file.place(), Node::place));
        let error = failure.notes.into_iter().fold(error, Diagnostic::note);
        Box::new(failure.hint.into_iter().fold(error, Diagnostic::hint))
    }
}

/// Converts an option's value to a list: a string is split at commas.
fn into_list(value: Value) -> Vec<Value> {
    match value.reveal() {
        Value::List(items) => items.to_vec(),
        Value::Str(text) => {
            text.split(',').map(|item| Value::str(item.trim())).filter(Value::truthy).collect()
        }
        _ => vec![value.clone()],
    }
}
