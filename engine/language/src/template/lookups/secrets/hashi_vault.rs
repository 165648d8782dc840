//! `community.hashi_vault`: HashiCorp Vault and OpenBao secrets.
//!
//! Source:
//! <https://docs.ansible.com/ansible/latest/collections/community/hashi_vault/docsite/lookup_guide.html>.

mod client;
mod retries;

use super::{delegate_to_collection, store_error};
use crate::configuration::OptionOrigin::{Argument, Variable};
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use client::{VaultClient, auth_method};
use formats::percent;
use minijinja::Error;
use protocol::value::Value;
use services::Failure;

/// Authentication methods that only the Python collection supports.
const DELEGATED_AUTH_METHODS: [&str; 3] = ["aws_iam", "azure", "gcp"];

/// Returns a description of the configured `auth_method` if only the Python collection supports it.
fn delegated_auth_method(settings: &LookupOptions<'_>) -> Result<Option<String>, Error> {
    let method = auth_method(settings)?;
    Ok(DELEGATED_AUTH_METHODS.contains(&method).then(|| format!("the `auth_method` {method}")))
}

/// Percent-encodes the name of a secret for use in a URL.
fn encode_name(name: &str) -> String {
    percent::encode_except(name.as_bytes(), b"/")
}

/// Percent-encodes an API path, which may have a query and be partly encoded already.
fn encode_api_path(path: &str) -> String {
    percent::encode_except(path.as_bytes(), b"/?&=%:@+,;")
}

/// Returns the error for a path that does not exist in Vault. `ansible_message` is Ansible's wording of it.
fn missing_path_error(path: &str, ansible_message: String) -> Error {
    let failure = Failure::new(format!("Vault has no secret at `{path}`"));
    store_error(
        failure.hint(
            "KV version 2 paths have `data` after the engine's name, as in `secret/data/hello`",
        ),
        Some(ansible_message),
    )
}

/// Implements the `hashi_vault` lookup, whose terms look like `secret/data/hello:field token=…`.
pub(super) fn hashi_vault_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut out = Vec::new();
    for term in request.term_strings() {
        let mut settings = LookupOptions::new(request);
        for (number, word) in term.split_whitespace().enumerate() {
            let pair = word.split_once('=').or((number == 0).then_some(("secret", word)));
            let (name, value) = pair.ok_or_else(|| {
                template_error(format!(
                    "hashi_vault lookup plugin needs key=value pairs, but received {word}"
                ))
            })?;
            if settings.inline_options.insert(name.to_owned(), value.to_owned()).is_some() {
                return Err(template_error(format!("the term sets `{name}` twice")));
            }
        }
        settings.warn_unknown_options(
            "hashi_vault",
            &[client::OPTIONS, &["secret", "return_format", "as"]],
        );
        if let Some(feature) = delegated_auth_method(&settings)? {
            return delegate_to_collection(request, "community.hashi_vault.hashi_vault", &feature);
        }
        let secret = settings
            .argument(&["secret"])?
            .ok_or_else(|| template_error("the lookup `hashi_vault` needs the path of a secret"))?;
        let (path, field) = secret.rsplit_once(':').unwrap_or((secret.as_str(), ""));
        let format = settings
            .choice(&[Argument("return_format"), Argument("as")], &["dict", "values", "raw"])?;
        let response = VaultClient::log_in(settings)?.read(&encode_api_path(path))?;
        let response = response.ok_or_else(|| {
            missing_path_error(path, format!("The secret '{path}' doesn't seem to exist."))
        })?;
        if format == "raw" {
            out.push(response);
            continue;
        }
        let data = response.get("data").cloned().unwrap_or_default();
        // KV version 2 wraps the secret together with metadata.
        let inner = data
            .get("data")
            .filter(|inner| inner.as_map().is_some() && data.get("metadata").is_some())
            .cloned();
        let data = inner.unwrap_or(data);
        if format == "values" {
            out.extend(data.as_map().into_iter().flat_map(|pairs| pairs.values().cloned()));
        } else if field.is_empty() {
            out.push(data);
        } else {
            out.push(data.get(field).cloned().ok_or_else(|| {
                template_error(format!(
                    "The secret {path} does not contain the field '{field}'. for hashi_vault lookup"
                ))
            })?);
        }
    }
    Ok(out)
}

/// Reads the encoded `path` of each term for the lookup `name`, and converts each response with
/// `convert`. `specific_options` are the options that the other Vault lookups lack.
fn read_terms(
    name: &str,
    specific_options: &[&str],
    request: &LookupRequest<'_>,
    path: impl Fn(&str) -> String,
    convert: impl Fn(&str, Option<Value>) -> Result<Value, Error>,
) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options(name, &[client::OPTIONS, specific_options]);
    if let Some(feature) = delegated_auth_method(&settings)? {
        return delegate_to_collection(request, name, &feature);
    }
    let client = VaultClient::log_in(settings)?;
    request.term_strings().map(|term| convert(&term, client.read(&path(&term))?)).collect()
}

/// Implements the `vault_read` lookup: returns Vault's whole response for each path.
pub(super) fn read(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let require_response = |path: &str, response: Option<Value>| {
        response.ok_or_else(|| {
            missing_path_error(path, format!("The path '{path}' doesn't seem to exist."))
        })
    };
    read_terms("community.hashi_vault.vault_read", &[], request, encode_api_path, require_response)
}

/// Implements the `vault_list` lookup: returns Vault's whole response to listing each path.
pub(super) fn list(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let require_response = |path: &str, response: Option<Value>| {
        response.ok_or_else(|| {
            missing_path_error(path, format!("The path '{path}' doesn't seem to exist."))
        })
    };
    read_terms(
        "community.hashi_vault.vault_list",
        &[],
        request,
        |path| format!("{}?list=true", encode_api_path(path)),
        require_response,
    )
}

/// Returns the `engine_mount_point` option without surrounding slashes, or `default` if it is not
/// set.
fn engine_mount_point(request: &LookupRequest<'_>, default: &str) -> Result<String, Error> {
    let mount_point = LookupOptions::new(request).string(&[
        Argument("engine_mount_point"),
        Variable("ansible_hashi_vault_engine_mount_point"),
    ])?;
    Ok(mount_point.as_deref().unwrap_or(default).trim_matches('/').to_owned())
}

/// Implements `vault_kv1_get`: reads a KV version 1 secret.
pub(super) fn kv1_get(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let engine = engine_mount_point(request, "kv")?;
    read_terms(
        "community.hashi_vault.vault_kv1_get",
        &["engine_mount_point"],
        request,
        |term| encode_name(&format!("{engine}/{term}")),
        |term, response| {
            let response = response.ok_or_else(|| {
                missing_path_error(
                    &format!("{engine}/{term}"),
                    format!("Invalid or missing path ['{engine}/{term}']. Check the path."),
                )
            })?;
            let data = response.get("data").cloned().unwrap_or_default();
            let metadata = response
                .as_map()
                .into_iter()
                .flatten()
                .filter(|(name, _)| name.as_str() != Some("data"));
            let metadata: protocol::value::Map =
                metadata.map(|(name, value)| (name.clone(), value.clone())).collect();
            Ok(Value::map([
                ("raw", response.clone()),
                ("data", data.clone()),
                ("secret", data),
                ("metadata", metadata.into()),
            ]))
        },
    )
}

/// Implements `vault_kv2_get`: reads a KV version 2 secret, at `version` or else the latest
/// version.
pub(super) fn kv2_get(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let engine = engine_mount_point(request, "secret")?;
    let version: Option<i64> = LookupOptions::new(request).parse_as(&[Argument("version")])?;
    let query = version.map_or_else(String::new, |version| format!("?version={version}"));
    read_terms(
        "community.hashi_vault.vault_kv2_get",
        &["engine_mount_point", "version"],
        request,
        |term| encode_name(&format!("{engine}/data/{term}")) + &query,
        |term, response| {
            let part = |name: &str| {
                response.as_ref().and_then(|response| response.get("data")?.get(name)).cloned()
            };
            // A deleted version still has metadata.
            let secret = part("data").filter(|secret| !matches!(secret, Value::Null)).ok_or_else(|| {
                let version = version.map_or_else(|| "latest".to_owned(), |number| number.to_string());
                let ansible_message =
                    format!("Invalid or missing path ['{term}'] with secret version '{version}'. Check the path or secret version.");
                missing_path_error(&format!("{engine}/data/{term}"), ansible_message)
            })?;
            let raw = response.clone().unwrap_or_default();
            let data = raw.get("data").cloned().unwrap_or_default();
            Ok(Value::map([
                ("raw", raw),
                ("data", data),
                ("secret", secret),
                ("metadata", part("metadata").unwrap_or_default()),
            ]))
        },
    )
}
