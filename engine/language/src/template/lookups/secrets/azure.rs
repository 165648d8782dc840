//! `azure.azcollection.azure_keyvault_secret`: Azure Key Vault secrets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/azure/azcollection/azure_keyvault_secret_lookup.html>
//! for the options,
//! <https://learn.microsoft.com/en-us/rest/api/keyvault/secrets/get-secret/get-secret> for the
//! service.

use super::{Settings, cached_response, store_error};
use crate::template::lookups::Request;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;
use services::azure::{Account, Chosen, FIELDS};
use services::{Failure, encoded};

/// Implements `azure_keyvault_secret`. Each term is a secret name, or `name/version` for a version
/// other than the latest.
pub(super) fn secrets(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let settings = Settings::new(request);
    let text = |names: &[&str]| settings.text(names, &[], &[]);
    let url =
        text(&["vault_url"])?.ok_or_else(|| template_error("Failed to get valid vault url."))?;
    let mut chosen = Chosen { source: text(&["auth_source"])?, ..Chosen::default() };
    for (name, _) in FIELDS {
        let names: &[&str] = if name == "tenant" { &["tenant", "tenant_id"] } else { &[name] };
        chosen.fields.extend(text(names)?.map(|value| (name, value)));
    }
    if settings.flag("use_cli", false)? {
        chosen.source = Some("cli".into());
    }
    let mut out = Vec::new();
    for term in request.texts() {
        let path = format!(
            "/secrets/{}?api-version=7.4",
            term.split('/').map(encoded).collect::<Vec<_>>().join("/")
        );
        let mut identity: Vec<_> = chosen.fields.iter().collect();
        identity.sort();
        let answer = cached_response(
            request,
            &format!("azure {url} {path} {:?} {identity:?}", chosen.source),
            || {
                let response = Account::find(&chosen, &settings.around)?.vault(&url)?.get(&path)?;
                let value = response.get("value").and_then(serde_json::Value::as_str);
                let value = value.ok_or_else(|| {
                    Failure::new(format!("the key vault returned no value for `{term}`"))
                })?;
                Ok((Value::str(value), None))
            },
        )?;
        match answer {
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
