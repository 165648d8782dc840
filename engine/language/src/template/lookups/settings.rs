//! Reads a lookup's options from its term and arguments, variables, the environment and
//! `ansible.cfg`.

use super::LookupRequest;
use crate::configuration::{self, OptionOrigin};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::arguments::FromValue;
use protocol::value::Value;
use services::Environment;
use std::collections::HashMap;
use std::path::PathBuf;

/// The options of one lookup call.
pub(super) struct LookupOptions<'a> {
    pub(super) request: &'a LookupRequest<'a>,
    pub(super) environment: Environment,
    /// Options given inline in the term: `secret/hello token=…`.
    pub(super) inline_options: HashMap<String, String>,
}

impl<'a> LookupOptions<'a> {
    pub(super) fn new(request: &'a LookupRequest<'a>) -> LookupOptions<'a> {
        LookupOptions {
            request,
            environment: Environment::of_process(),
            inline_options: HashMap::new(),
        }
    }

    /// Warns about arguments that are not among the `supported` options. Ansible ignores them, but
    /// a misspelled option, or one from a newer collection, may be meant to select another secret.
    pub(super) fn warn_unknown_options(&self, lookup: &str, supported: &[&[&str]]) {
        let named = self.request.options.named.iter().map(|(name, _)| name);
        for name in named.chain(self.inline_options.keys()) {
            if !supported.iter().any(|names| names.contains(&name.as_str())) {
                self.warn(format!("the lookup `{lookup}` has no option `{name}`, and ignores it"));
            }
        }
    }

    /// Reports a warning, once per run.
    pub(super) fn warn(&self, message: String) {
        self.request.frame.engine().warn(message);
    }

    /// Returns an option from the first of `origins` (arguments, variables, the environment or
    /// `ansible.cfg`) that sets it. As in Ansible, null is unset, but an empty string is a value
    /// and overrides the origins after it.
    pub(super) fn value(&self, origins: &[OptionOrigin<'_>]) -> Result<Option<Value>, Error> {
        let inline_value = origins.iter().find_map(|origin| match origin {
            OptionOrigin::Argument(name) => self.inline_options.get(*name),
            _ => None,
        });
        if let Some(text) = inline_value {
            return Ok(Some(Value::str(text)));
        }
        for origin in origins {
            let value = match origin {
                OptionOrigin::Argument(name) => self.request.option(name)?,
                OptionOrigin::Variable(name) => self
                    .request
                    .frame
                    .lookup(name)
                    .map(|value| to_plain_data(&value))
                    .transpose()?,
                other => other.configured_value().map(Value::from),
            };
            if let Some(value) = value.filter(|value| !matches!(value, Value::Null)) {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// Like `value`, but gives `None` if the first origin that is set holds an empty string.
    pub(super) fn non_empty(&self, origins: &[OptionOrigin<'_>]) -> Result<Option<Value>, Error> {
        Ok(self.value(origins)?.filter(|value| value.as_str() != Some("")))
    }

    /// Returns an option as a string that is not empty.
    pub(super) fn string(&self, origins: &[OptionOrigin<'_>]) -> Result<Option<String>, Error> {
        Ok(self.non_empty(origins)?.map(|value| value.to_string()))
    }

    /// Returns an option that only an argument can set, given its name and aliases.
    pub(super) fn argument(&self, names: &[&str]) -> Result<Option<String>, Error> {
        self.string(&names.iter().map(|name| OptionOrigin::Argument(name)).collect::<Vec<_>>())
    }

    /// Returns an option as a path, with `~` and environment variables expanded.
    pub(super) fn path(&self, origins: &[OptionOrigin<'_>]) -> Result<Option<PathBuf>, Error> {
        Ok(self.string(origins)?.map(|text| configuration::expand_path(&text)))
    }

    /// Returns an option that is a list or a comma-separated string.
    pub(super) fn list(&self, origins: &[OptionOrigin<'_>]) -> Result<Option<Vec<String>>, Error> {
        Ok(self.value(origins)?.map(|value| match value.as_list() {
            Some(items) => items.iter().map(ToString::to_string).collect(),
            None => configuration::split_list(&value.to_string()),
        }))
    }

    /// Returns an option as a boolean or a number, and fails if it is something else.
    pub(super) fn parse_as<T: FromValue>(
        &self,
        origins: &[OptionOrigin<'_>],
    ) -> Result<Option<T>, Error> {
        let convert = |value: Value| {
            T::from_value(&value).map_err(|problem| {
                template_error(format!("the option `{}` {problem}", option_name(origins)))
            })
        };
        self.non_empty(origins)?.map(convert).transpose()
    }

    /// Returns a boolean that only an argument can set.
    pub(super) fn flag(&self, name: &str, default: bool) -> Result<bool, Error> {
        Ok(self.parse_as(&[OptionOrigin::Argument(name)])?.unwrap_or(default))
    }

    /// Returns an option that must be one of `choices`. The first choice is the default.
    pub(super) fn choice(
        &self,
        origins: &[OptionOrigin<'_>],
        choices: &[&'static str],
    ) -> Result<&'static str, Error> {
        let supplied = self.string(origins)?;
        let is_chosen =
            |choice: &&str| supplied.as_deref().is_none_or(|supplied| supplied == *choice);
        choices.iter().copied().find(is_chosen).ok_or_else(|| {
            template_error(format!(
                "the option `{}` must be one of {}, not {}",
                option_name(origins),
                choices.join(", "),
                supplied.as_deref().unwrap_or_default()
            ))
        })
    }
}

/// Returns an option's name for messages.
fn option_name<'a>(origins: &[OptionOrigin<'a>]) -> &'a str {
    let name = origins.iter().find_map(|origin| match origin {
        OptionOrigin::Argument(name) => Some(*name),
        _ => None,
    });
    name.unwrap_or_default()
}
