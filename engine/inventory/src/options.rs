//! Reads the options in an inventory plugin's configuration file. An option may be a template, as
//! in `profile: "{{ lookup('env', 'AWS_PROFILE') }}"`.

use crate::ReadOptions;
use language::diagnostic::{Diagnostic, Result};
use language::template::{Binding, Condition, Scope, Templates};
use language::yaml::{Data, Node};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use services::{Environment, Failure};
use std::path::PathBuf;
use std::sync::Arc;

/// The options of one file.
pub(super) struct Options<'a> {
    pub(super) file: &'a Node,
    pub(super) reading: &'a ReadOptions,
    /// The process environment.
    pub(super) environment: Environment,
    pub(super) templates: Templates,
    scope: Arc<dyn Scope>,
}

/// A template scope that contains only these variables.
pub(super) struct FixedScope(pub(super) Arc<Map>);

impl Scope for FixedScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.0.get(name).cloned().map(Binding::Value)
    }
    fn names(&self) -> Vec<String> {
        self.0.keys().map(Value::to_string).collect()
    }
    fn search_path(&self, _kind: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}

impl<'a> Options<'a> {
    pub(super) fn new(file: &'a Node, reading: &'a ReadOptions) -> Options<'a> {
        let scope = Arc::new(FixedScope(reading.extra.clone()));
        Options {
            file,
            reading,
            environment: Environment::of_process(),
            templates: Templates::decrypting(reading.vault.clone()),
            scope,
        }
    }

    /// Returns the rendered value of the first of these aliases that the file sets, or `None` if
    /// none is set or the value is null.
    pub(super) fn value(&self, names: &[&str]) -> Result<Option<Value>> {
        let Some(node) = names.iter().find_map(|name| self.file.get(name)) else { return Ok(None) };
        Ok(Some(self.templates.value(node, &self.scope)?)
            .filter(|value| !matches!(value, Value::Null)))
    }

    /// Returns an option, by any of its aliases, as a rendered and unredacted string. Returns
    /// `None` if it is unset or empty.
    pub(super) fn text(&self, names: &[&str]) -> Result<Option<String>> {
        Ok(self
            .value(names)?
            .map(|value| value.reveal().to_string())
            .filter(|text| !text.is_empty()))
    }

    /// Returns an option as a string, or else the first of the environment variables `variables`
    /// that is set.
    pub(super) fn text_or_env(&self, names: &[&str], variables: &[&str]) -> Result<Option<String>> {
        Ok(self.text(names)?.or_else(|| self.environment.first(variables).map(str::to_owned)))
    }

    /// Returns a required option, such as a credential, from the file or else from the environment
    /// variables `variables`. Fails with a hint if it is unset.
    pub(super) fn required_text(
        &self,
        service: &str,
        names: &[&str],
        variables: &[&str],
    ) -> Result<String> {
        self.text_or_env(names, variables)?.ok_or_else(|| {
            let name = names.first().copied().unwrap_or_default();
            let places = std::iter::once(format!("`{name}`"))
                .chain(variables.first().map(|name| (*name).to_owned()));
            let failure = Failure::new(format!("{service} cannot be queried without `{name}`"));
            self.service_error(
                failure.hint(format!("set {}", places.collect::<Vec<_>>().join(" or "))),
            )
        })
    }

    /// Returns an option from the file, or else the default for all plugins from `ansible.cfg` or
    /// the environment.
    pub(super) fn setting(&self, name: &str) -> Result<Option<Value>> {
        Ok(self.value(&[name])?.or_else(|| self.reading.plugin_options.get(name).cloned()))
    }

    /// Returns a boolean option, or the default `default` if it is unset.
    pub(super) fn flag(&self, name: &str, default: bool) -> Result<bool> {
        let Some(value) = self.setting(name)? else { return Ok(default) };
        bool::from_value(&value)
            .map_err(|_| self.invalid_option_error(name, "must be a boolean", &value))
    }

    /// Returns the boolean `name` of the nested dictionary `part`, or the default `default` if it is
    /// unset.
    pub(super) fn nested_flag(&self, part: &Node, name: &str, default: bool) -> Result<bool> {
        let Some(node) = part.get(name).filter(|node| !node.is_null()) else { return Ok(default) };
        let value = self.templates.value(node, &self.scope)?;
        bool::from_value(&value)
            .map_err(|_| self.invalid_option_error(name, "must be a boolean", &value))
    }

    /// Returns a non-negative integer option, or the default `default` if it is unset.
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
        Ok(match self.value(&[name])? {
            None => Vec::new(),
            Some(Value::List(items)) => items.to_vec(),
            Some(Value::Str(text)) => {
                text.split(',').map(|item| Value::str(item.trim())).filter(Value::truthy).collect()
            }
            Some(value) => vec![value],
        })
    }

    /// Like `list`, but converts the items to strings.
    pub(super) fn texts(&self, name: &str) -> Result<Vec<String>> {
        Ok(self.list(name)?.iter().map(ToString::to_string).collect())
    }

    /// Returns the error for an invalid `value` of the option `name`; `what` completes the message,
    /// as in "must be a number".
    pub(super) fn invalid_option_error(
        &self,
        name: &str,
        what: &str,
        value: &Value,
    ) -> Box<Diagnostic> {
        let place = self.file.get(name).map_or_else(|| self.file.place(), Node::place);
        Box::new(
            Diagnostic::input(format!("`{name}` {what}"))
                .at(place)
                .label(format!("this is {}", value.redacted())),
        )
    }

    /// Passes a string through Jinja filters such as `upper | replace('-', '')`. The string is
    /// passed as data and never becomes part of the template.
    pub(super) fn apply_filters(&self, text: &str, filters: &str) -> Result<Value> {
        let names = Map::from_iter([(Value::str("found"), Value::str(text))]);
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(names)));
        self.templates.text(&format!("{{{{ found | {filters} }}}}"), self.file.place(), &scope)
    }

    /// Renders a template from the file with only these variables.
    pub(super) fn rendered(&self, template: &Node, variables: &Map) -> Result<Value> {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(variables.clone())));
        self.templates.value(template, &scope)
    }

    /// Evaluates a Jinja expression from the file, written without braces, in `scope`.
    pub(super) fn evaluate_expression(
        &self,
        expression: &Node,
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        let text = format!("{{{{ {} }}}}", expression.raw());
        self.templates.value(&Node::new(expression.place().clone(), Data::Str(text.into())), scope)
    }

    /// Returns true if a Jinja condition holds with `facts` as its variables.
    pub(super) fn condition_holds(&self, condition: &Node, facts: &Map) -> Result<bool> {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(facts.clone())));
        Ok(matches!(self.templates.condition(condition, &scope)?, Condition::True))
    }

    /// Returns the conditions in an option, which may be a list or a single condition.
    pub(super) fn conditions(&self, name: &str) -> &'a [Node] {
        let given = self.file.get(name).filter(|node| !node.is_null());
        given.map_or(&[], |node| node.as_list().unwrap_or(std::slice::from_ref(node)))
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

    /// Picks the fields listed in the `attributes` option, or else in `default`, from the API object
    /// `known`, and prefixes their names.
    pub(super) fn attributes(&self, known: &Value, default: &[&str], prefix: &str) -> Result<Map> {
        let names = match self.texts("attributes")? {
            names if names.is_empty() => default.iter().map(|name| (*name).to_owned()).collect(),
            names => names,
        };
        let named = |name: String| {
            Some((Value::from(format!("{prefix}{name}")), known.get(&name)?.clone()))
        };
        Ok(names.into_iter().filter_map(named).collect())
    }

    /// Converts a service failure to a diagnostic that points at the file's `plugin:` line.
    pub(super) fn service_error(&self, failure: Failure) -> Box<Diagnostic> {
        let error = Diagnostic::input(failure.summary)
            .at(self.file.get("plugin").map_or_else(|| self.file.place(), Node::place));
        let error = failure.notes.into_iter().fold(error, Diagnostic::note);
        Box::new(failure.hint.into_iter().fold(error, Diagnostic::hint))
    }
}
