//! `community.general.onepassword`: 1Password items, through version 2 of the program `op`.
//!
//! Source: <https://developer.1password.com/docs/cli/reference/>.

use super::program::PasswordManagerCli;
use super::{delegate_to_collection, store_error};
use crate::configuration::OptionOrigin::{Argument, Env};
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

const OPTIONS: &[&str] = &[
    "account_id",
    "connect_host",
    "connect_token",
    "domain",
    "field",
    "section",
    "service_account_token",
    "subdomain",
    "vault",
];

/// The options with which the Python lookup signs in if there is no session.
const SIGN_IN_OPTIONS: &[&str] = &["master_password", "vault_password", "username", "secret_key"];

/// Returns the environment variables that authenticate `op` without a session, if there are any.
fn token_variables(settings: &LookupOptions<'_>) -> Result<Vec<(&'static str, String)>, Error> {
    let mut variables = Vec::new();
    for (option, name) in [
        ("connect_host", "OP_CONNECT_HOST"),
        ("connect_token", "OP_CONNECT_TOKEN"),
        ("service_account_token", "OP_SERVICE_ACCOUNT_TOKEN"),
    ] {
        variables
            .extend(settings.string(&[Argument(option), Env(name)])?.map(|value| (name, value)));
    }
    if variables.iter().filter(|(name, _)| name.starts_with("OP_CONNECT_")).count() == 1 {
        return Err(template_error("set both `connect_host` and `connect_token`, or neither"));
    }
    Ok(variables)
}

/// Implements `onepassword`: returns a field of an item, or the value of an `op://…` reference.
pub(super) fn onepassword_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options("onepassword", &[OPTIONS, SIGN_IN_OPTIONS]);
    let program = PasswordManagerCli {
        request,
        name: "op",
        env_vars: token_variables(&settings)?,
        install_hint: "install 1Password's command line program, and sign in with `op signin`",
        cache_version: String::new(),
    };
    // A token belongs to one account, and needs no session.
    let needs_session = program.env_vars.is_empty();
    let domain = settings.argument(&["domain"])?.unwrap_or_else(|| "1password.com".into());
    let subdomain = settings.argument(&["subdomain"])?.filter(|_| needs_session);
    let account = settings.argument(&["account_id"])?;
    let account = account.or_else(|| subdomain.map(|subdomain| format!("{subdomain}.{domain}")));
    let run = |args: &[&str]| {
        let mut full_args: Vec<&str> =
            account.iter().flat_map(|id| ["--account", id.as_str()]).collect();
        full_args.extend(args);
        program.run_cached(&full_args)
    };
    let sign_in: Vec<String> = SIGN_IN_OPTIONS
        .iter()
        .filter(|name| request.options.keyword_arg(name).is_some_and(|value| value.is_true()))
        .map(|name| format!("`{name}`"))
        .collect();
    if needs_session && !sign_in.is_empty() && run(&["account", "get"])?.is_err() {
        let feature = format!("signing in with {}", sign_in.join(", "));
        return delegate_to_collection(request, "community.general.onepassword", &feature);
    }
    let stdout = |args: &[&str]| {
        run(args)?.map(|output| output.to_string()).map_err(|failure| store_error(failure, None))
    };
    let field = settings.argument(&["field"])?.unwrap_or_else(|| "password".into()).to_lowercase();
    let section = settings.value(&[Argument("section")])?;
    let section = section.map(|name| name.to_string().to_lowercase());
    let vault = settings.argument(&["vault"])?;
    let mut out = Vec::new();
    for term in request.term_strings() {
        if term.starts_with("op://") {
            out.push(Value::str(stdout(&["read", "--", &term])?.trim()));
            continue;
        }
        let mut args = vec!["item", "get", term.as_str(), "--format", "json"];
        args.extend(vault.iter().flat_map(|name| ["--vault", name.as_str()]));
        let item = Value::parse_json(&stdout(&args)?)
            .map_err(|_| template_error("`op` printed no JSON"))?;
        let fields = item.get("fields").and_then(Value::as_list).unwrap_or_default();
        let found = fields
            .iter()
            .find_map(|candidate| value_if_named(candidate, &field, section.as_deref()));
        out.push(found.unwrap_or_else(|| Value::str("")));
    }
    Ok(out)
}

/// Returns a field's value if it has this lowercase label or ID, and is in the section.
fn value_if_named(field: &Value, name: &str, section: Option<&str>) -> Option<Value> {
    let lowercase =
        |value: Option<&Value>| value.and_then(Value::as_str).unwrap_or_default().to_lowercase();
    if let Some(wanted_section) = section {
        let field_section = field.get("section").and_then(|field_section| {
            field_section.get("label").or_else(|| field_section.get("id"))
        });
        if lowercase(field_section) != wanted_section {
            return None;
        }
    } else if let Some(property) = field.get(name).filter(|value| value.truthy()) {
        // A field can have other properties than `value`, such as the current code in `totp`.
        return Some(property.clone());
    }
    let is_named = lowercase(field.get("label")) == name || lowercase(field.get("id")) == name;
    is_named.then(|| field.get("value").cloned().unwrap_or_else(|| Value::str("")))
}
