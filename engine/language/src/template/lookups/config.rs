//! The `config` lookup: returns Ansible's settings.

use super::{Lookup, LookupRequest};
use crate::configuration::{self, OptionOrigin};
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::path::PathBuf;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[("config", config)];

/// Returns the default value of an Ansible configuration setting, or `None` if the setting is not
/// supported.
fn default_setting(name: &str) -> Option<Value> {
    let home = |path: &str| {
        std::env::var("HOME").map_or_else(|_| format!("~/{path}"), |home| format!("{home}/{path}"))
    };
    Some(match name {
        "ALLOW_BROKEN_CONDITIONALS"
        | "ANY_ERRORS_FATAL"
        | "DEFAULT_ASK_PASS"
        | "DEFAULT_BECOME"
        | "DEFAULT_BECOME_ASK_PASS" => false.into(),
        "DEFAULT_DEBUG"
        | "DEFAULT_FORCE_HANDLERS"
        | "DEFAULT_KEEP_REMOTE_FILES"
        | "DEFAULT_NO_LOG" => false.into(),
        "ANSIBLE_PIPELINING"
        | "DEFAULT_PRIVATE_ROLE_VARS"
        | "DIFF_ALWAYS"
        | "RETRY_FILES_ENABLED" => false.into(),
        "DEFAULT_JINJA2_NATIVE" => (!crate::core_version::is_before_2_19()).into(),
        "DISPLAY_SKIPPED_HOSTS" | "ERROR_ON_MISSING_HANDLER" => true.into(),
        "HOST_KEY_CHECKING" | "INJECT_FACTS_AS_VARS" => true.into(),
        "DEFAULT_VERBOSITY" | "TASK_TIMEOUT" => 0.into(),
        "DEFAULT_EXECUTABLE" => "/bin/sh".into(),
        "DEFAULT_MANAGED_STR" => "Ansible managed".into(),
        "DEFAULT_HOST_LIST" => Value::list(["/etc/ansible/hosts".into()]),
        "DEFAULT_LOG_PATH" => Value::Null,
        "DEFAULT_BECOME_EXE"
        | "DEFAULT_BECOME_FLAGS"
        | "DEFAULT_PRIVATE_KEY_FILE"
        | "DEFAULT_REMOTE_PORT"
        | "DEFAULT_REMOTE_USER" => Value::Null,
        "DEFAULT_VAULT_PASSWORD_FILE" => Value::Null,
        "ANSIBLE_HOME" => home(".ansible").into(),
        "DEFAULT_BECOME_USER" => "root".into(),
        "DEFAULT_BECOME_METHOD" => "sudo".into(),
        "DEFAULT_GATHERING" => "implicit".into(),
        "DEFAULT_HASH_BEHAVIOUR" => "replace".into(),
        "DEFAULT_STRATEGY" => "linear".into(),
        "DEFAULT_TRANSPORT" => "ssh".into(),
        "DEFAULT_FORKS" => 5.into(),
        "DEFAULT_TIMEOUT" => 10.into(),
        "COLLECTIONS_PATHS" => Value::list([
            home(".ansible/collections").into(),
            "/usr/share/ansible/collections".into(),
        ]),
        "DEFAULT_ROLES_PATH" => Value::list([
            home(".ansible/roles").into(),
            "/usr/share/ansible/roles".into(),
            "/etc/ansible/roles".into(),
        ]),
        _ => return None,
    })
}

/// Returns a setting's environment variable, and its section and key in `ansible.cfg`.
fn env_var_and_ini_key(name: &str) -> (String, &'static str, String) {
    let short_name = match name {
        "COLLECTIONS_PATHS" => "COLLECTIONS_PATH",
        "DEFAULT_HOST_LIST" => "INVENTORY",
        "DEFAULT_MANAGED_STR" => "ANSIBLE_MANAGED",
        _ => name.trim_start_matches("DEFAULT_").trim_start_matches("ANSIBLE_"),
    };
    let (variable, key) = (format!("ANSIBLE_{short_name}"), short_name.to_lowercase());
    match short_name {
        "DIFF_ALWAYS" => (variable, "diff", "always".to_owned()),
        "INJECT_FACTS_AS_VARS" => ("ANSIBLE_INJECT_FACT_VARS".to_owned(), "defaults", key),
        _ if short_name.starts_with("BECOME") => (variable, "privilege_escalation", key),
        _ => (variable, "defaults", key),
    }
}

/// Parses a setting's text as its type; it stays a string if that fails. `path` resolves a path.
fn parse_setting(
    name: &str,
    default: &Value,
    text: String,
    path: impl Fn(&str) -> PathBuf,
) -> Value {
    let path = |text: &str| Value::from(path(text.trim()).display().to_string());
    match default {
        Value::Bool(_) => {
            bool::from_value(&Value::from(text.as_str())).map_or_else(|_| text.into(), Value::Bool)
        }
        Value::List(_) if name == "DEFAULT_HOST_LIST" => Value::list(text.split(',').map(path)),
        Value::List(_) => Value::list(text.split(':').map(path)),
        _ if name.ends_with("_PATH") || name.ends_with("_FILE") || name == "ANSIBLE_HOME" => {
            path(&text)
        }
        _ if default.as_int().is_some() || name == "DEFAULT_REMOTE_PORT" => {
            text.parse().map_or_else(|_| text.into(), Value::Int)
        }
        _ => text.into(),
    }
}

/// Returns a setting's value and its origin, or `None` if the setting is not supported.
fn value_and_origin(name: &str) -> Option<(Value, String)> {
    let default = default_setting(name)?;
    let (variable, section, key) = env_var_and_ini_key(name);
    // The engine also searches the collection paths that are set under their old name.
    let suffixes: &[&str] = if name == "COLLECTIONS_PATHS" { &["", "S"] } else { &[""] };
    for variable in suffixes.iter().map(|suffix| format!("{variable}{suffix}")) {
        if let Some(text) = OptionOrigin::Env(&variable).configured_value() {
            let current_dir = std::env::current_dir().unwrap_or_default();
            let path = |text: &str| current_dir.join(configuration::expand_path(text));
            return Some((parse_setting(name, &default, text, path), format!("env: {variable}")));
        }
    }
    let mut keys = suffixes.iter().map(|suffix| format!("{key}{}", suffix.to_lowercase()));
    let text = keys.find_map(|key| OptionOrigin::Ini(section, &key).configured_value());
    Some(match text.zip(configuration::file_path()) {
        Some((text, file)) => (
            parse_setting(name, &default, text, configuration::resolve_config_path),
            file.display().to_string(),
        ),
        None => (default, "default".to_owned()),
    })
}

/// Implements the `config` lookup: returns Ansible settings from the environment, `ansible.cfg` or
/// their defaults.
fn config(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let on_missing = request.string_option("on_missing")?.unwrap_or_else(|| "error".into());
    if !matches!(on_missing.as_str(), "error" | "skip" | "warn") {
        return Err(template_error(format!(
            "Invalid value '{on_missing}' for config 'on_missing' for 'config' lookup plugin."
        )));
    }
    if request.option("plugin_type")?.is_some() != request.option("plugin_name")?.is_some() {
        return Err(template_error(
            "Both plugin_type and plugin_name are required, cannot use one without the other.",
        ));
    }
    if request.string_option("plugin_type")?.is_some() {
        return Err(template_error(
            "the options `plugin_type` and `plugin_name` are not supported: the lookup cannot read plugin settings",
        ));
    }
    if let Some(term) = request.terms.iter().find(|term| term.as_str().is_none()) {
        let kind = term.python_type();
        return Err(template_error(format!(
            "Invalid setting identifier, {term} is not a <class 'str'>, its a <class '{kind}'>."
        )));
    }
    let shows_origin = request.flag("show_origin", false)?;
    let mut out = Vec::new();
    for name in request.term_strings() {
        match (value_and_origin(&name), on_missing.as_str()) {
            (Some((value, origin)), _) if shows_origin => {
                out.push(Value::list([value, origin.into()]))
            }
            (Some((value, _)), _) => out.push(value),
            (None, "error") => {
                return Err(template_error(format!("No config definition exists for '{name}'.")));
            }
            (None, "warn") => {
                request.frame.engine().warn(format!("skipped the unknown setting `{name}`"))
            }
            (None, _) => {}
        }
    }
    Ok(out)
}
