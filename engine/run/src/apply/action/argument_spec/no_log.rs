//! `no_log` in argument specs. Such variables become secret, and their values are also redacted if
//! they reappear under another name.

use super::{aliases, is_enabled, types};
use crate::apply::context::TaskContext;
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use language::locks::write;
use protocol::value::{Map, Value};

/// Makes the variables of `no_log` options secret for the host. One secret suboption makes the
/// whole variable secret.
pub(super) fn mark_variables_secret(scope: &HostScope, options: &Map) {
    let Some(host) = &scope.host else { return };
    write(&host.no_log_variables).extend(secret_variables(options));
}

/// Returns the variables that the options of an argument spec make secret.
pub(crate) fn secret_names(options: &Value) -> Vec<String> {
    options.as_map().into_iter().flat_map(secret_variables).collect()
}

fn secret_variables(options: &Map) -> impl Iterator<Item = String> {
    let secret = options.iter().filter(|(_, option)| has_secret(option));
    secret.flat_map(|(name, option)| aliases(option).into_iter().chain([name.to_string()]))
}

/// Registers the values and defaults of `no_log` options as secrets of the host, and returns their
/// redactor.
pub(super) fn register_secret_values(
    ctx: &TaskContext<'_>,
    options: &Map,
    provided: &Map,
) -> Redactor {
    let mut secrets = Vec::new();
    collect_secrets(options, provided, &mut secrets);
    let redactor = Redactor::of(&secrets, ctx.run.templates.vault());
    ctx.run.host_secrets.register(ctx.host, &redactor);
    redactor
}

/// Returns true if an option or any of its suboptions sets `no_log`. As in Ansible, booleans are
/// never secret.
fn has_secret(option: &Value) -> bool {
    let is_secret =
        is_enabled(option, "no_log") && option.get("type").and_then(Value::as_str) != Some("bool");
    is_secret
        || option
            .get("options")
            .and_then(Value::as_map)
            .is_some_and(|suboptions| suboptions.values().any(has_secret))
}

/// Appends the values and defaults of `no_log` options and suboptions to `secrets`.
fn collect_secrets(options: &Map, provided: &Map, secrets: &mut Vec<Value>) {
    for (name, option) in options.iter().filter(|(_, option)| has_secret(option)) {
        let names = aliases(option).into_iter().chain([name.to_string()]);
        for value in
            names.filter_map(|name| provided.get(name.as_str())).chain(option.get("default"))
        {
            match option
                .get("options")
                .and_then(Value::as_map)
                .filter(|_| !is_enabled(option, "no_log"))
            {
                None => secrets.push(value.clone().into_secret()),
                Some(suboptions) => {
                    let entries = value.as_list().unwrap_or(std::slice::from_ref(value));
                    // Only dictionaries have suboptions. Validation reports any other type.
                    for entry in
                        entries.iter().filter_map(|entry| types::convert("dict", entry).ok())
                    {
                        entry
                            .as_map()
                            .into_iter()
                            .for_each(|entry| collect_secrets(suboptions, entry, secrets));
                    }
                }
            }
        }
    }
}
