//! `azure.azcollection.azure_keyvault_secret`: Azure Key Vault secrets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/azure/azcollection/azure_keyvault_secret_lookup.html>
//! for the options,
//! <https://learn.microsoft.com/en-us/rest/api/keyvault/secrets/get-secret/get-secret> for the
//! service.

use super::{cached_response, store_error};
use crate::configuration::OptionOrigin::{Argument, Env};
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;
use services::azure::{AUTH_OPTIONS, Account, CredentialOptions};
use services::{Api, Environment, Failure, percent_encode};
use std::collections::BTreeMap;

const OPTIONS: &[&str] =
    &["auth_source", "cloud_type", "tenant_id", "use_cli", "use_msi", "vault_url"];

/// Returns the logins to try, in order. The machine's managed identity comes first if `use_msi` is
/// set. By default it comes last, because probing for it is slow outside Azure.
fn login_candidates(settings: &LookupOptions<'_>) -> Result<Vec<CredentialOptions>, Error> {
    let source = settings.string(&[Argument("auth_source"), Env("ANSIBLE_AZURE_AUTH_SOURCE")])?;
    let mut auth_options = CredentialOptions { source, ..CredentialOptions::default() };
    for (name, _) in AUTH_OPTIONS {
        let names: &[&str] = if name == "tenant" { &["tenant", "tenant_id"] } else { &[name] };
        auth_options.fields.extend(settings.argument(names)?.map(|value| (name, value)));
    }
    // These apply whichever source has the credentials.
    for (name, variable) in [
        ("cloud_environment", "AZURE_CLOUD_ENVIRONMENT"),
        ("subscription_id", "AZURE_SUBSCRIPTION_ID"),
    ] {
        if let Some(value) = settings.environment.get(variable) {
            auth_options.fields.entry(name).or_insert_with(|| value.to_owned());
        }
    }
    if settings.flag("use_cli", false)? {
        auth_options.source = Some("cli".into());
    }
    let mut managed_identity =
        CredentialOptions { source: Some("msi".into()), ..auth_options.clone() };
    if settings.choice(&[Argument("cloud_type")], &["azure", "usgovcloudapi"])? == "usgovcloudapi" {
        managed_identity.fields.insert("cloud_environment", "AzureUSGovernment".into());
    }
    let is_automatic = auth_options.source.as_deref().is_none_or(|source| source == "auto");
    Ok(match settings.parse_as::<bool>(&[Argument("use_msi")])? {
        Some(true) => vec![managed_identity, auth_options],
        None if is_automatic => vec![auth_options, managed_identity],
        _ => vec![auth_options],
    })
}

/// Returns a client for a key vault, with the first login that succeeds.
fn connect<'a>(
    logins: &[CredentialOptions],
    url: &str,
    environment: &'a Environment,
) -> services::Result<Api<'a>> {
    let mut failure: Option<Failure> = None;
    for auth_options in logins {
        match (
            Account::find(auth_options, environment)
                .and_then(|account| account.key_vault_client(url)),
            failure,
        ) {
            (Ok(api), _) => return Ok(api),
            (Err(first), None) => failure = Some(*first),
            (Err(next), Some(first)) => failure = Some(first.note(next.summary)),
        }
    }
    Err(Box::new(failure.unwrap_or_default()))
}

/// Implements `azure_keyvault_secret`. Each term is a secret name, or `name/version` for a version
/// other than the latest.
pub(super) fn keyvault_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options(
        "azure_keyvault_secret",
        &[OPTIONS, &AUTH_OPTIONS.map(|(name, _)| name)],
    );
    let url = settings.argument(&["vault_url"])?;
    let url = url.ok_or_else(|| template_error("Failed to get valid vault url."))?;
    let logins = login_candidates(&settings)?;
    let identity: Vec<_> = logins
        .iter()
        .map(|auth_options| {
            (&auth_options.source, auth_options.fields.iter().collect::<BTreeMap<_, _>>())
        })
        .collect();
    let mut out = Vec::new();
    for term in request.term_strings() {
        let path = format!(
            "/secrets/{}?api-version=7.4",
            term.split('/').map(percent_encode).collect::<Vec<_>>().join("/")
        );
        let outcome =
            cached_response(request, &format!("azure {url} {path} {identity:?}"), || {
                let response = connect(&logins, &url, &settings.environment)?.get(&path)?;
                let value = response.get("value").and_then(serde_json::Value::as_str);
                let value = value.ok_or_else(|| {
                    Failure::new(format!("the key vault returned no value for `{term}`"))
                })?;
                Ok((Value::str(value), None))
            })?;
        match outcome {
            Ok(secret) => out.push(secret),
            Err(failure) => {
                let ansible_message = (failure.status == Some(404))
                    .then(|| format!("Failed to fetch secret {term} from {url}."));
                return Err(store_error(failure, ansible_message));
            }
        }
    }
    Ok(out)
}
