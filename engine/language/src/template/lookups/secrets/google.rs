//! `google.cloud.gcp_secret_manager`: Google Secret Manager secrets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/google/cloud/gcp_secret_manager_lookup.html>
//! for the options,
//! <https://cloud.google.com/secret-manager/docs/reference/rest/v1/projects.secrets.versions/access>
//! for the service.

use super::{cached_response, store_error};
use crate::configuration::OptionOrigin::{Argument, Env};
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use base64::prelude::{BASE64_STANDARD, Engine};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use services::google::{self, CredentialOptions};
use services::{Api, Failure, Result as ServiceResult, percent_encode};

const KEY: &[&str] = &["key", "name", "secret", "secret_id"];
const OPTIONS: &[&str] = &[
    "access_token",
    "auth_kind",
    "location",
    "on_error",
    "project",
    "scopes",
    "service_account_contents",
    "service_account_email",
    "service_account_file",
    "service_account_info",
    "version",
];

/// Implements `gcp_secret_manager`: returns the secrets named by the terms and the `key` option.
pub(super) fn secret_manager_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options("gcp_secret_manager", &[KEY, OPTIONS]);
    // In this collection, an empty argument falls back to the environment.
    let text = |names: &[&str], variables: &[&str]| {
        let in_environment = || settings.environment.first_set(variables).map(str::to_owned);
        Ok::<_, Error>(settings.argument(names)?.or_else(in_environment))
    };
    let contents = settings
        .non_empty(&[Argument("service_account_contents"), Argument("service_account_info")])?
        .or(settings.non_empty(&[Env("GCP_SERVICE_ACCOUNT_CONTENTS")])?);
    let auth_options = CredentialOptions {
        kind: text(&["auth_kind"], &["GCP_AUTH_KIND"])?,
        file: text(&["service_account_file"], &["GCP_SERVICE_ACCOUNT_FILE"])?,
        // Templating may already have converted the JSON to a dictionary.
        contents: contents.map(|value| {
            if value.as_map().is_some() {
                value.reveal_deep().to_json().to_string()
            } else {
                value.reveal().to_string()
            }
        }),
        email: text(&["service_account_email"], &["GCP_SERVICE_ACCOUNT_EMAIL"])?,
        token: text(&["access_token"], &["GCP_ACCESS_TOKEN"])?,
        scopes: settings
            .list(&[Argument("scopes")])?
            .unwrap_or_else(|| vec!["https://www.googleapis.com/auth/cloud-platform".into()]),
    };
    let project = text(&["project"], &["GCP_PROJECT"])?;
    let project = project.ok_or_else(|| {
        store_error(
            Failure::new("the Google Cloud project is not set")
                .hint("set `project`, or GCP_PROJECT"),
            None,
        )
    })?;
    let version = text(&["version"], &[])?.unwrap_or_else(|| "latest".into());
    let location = text(&["location"], &[])?;
    let on_error = settings.choice(&[Argument("on_error")], &["strict", "warn", "ignore"])?;
    let mut names: Vec<String> = request.term_strings().collect();
    names.extend(text(KEY, &[])?);
    if names.is_empty() {
        return Err(template_error("the lookup `gcp_secret_manager` needs the `key` of a secret"));
    }
    // Regional secrets are available only from the regional endpoint.
    let (default_url, location_path) = match &location {
        Some(location) => (
            format!("https://secretmanager.{location}.rep.googleapis.com/v1"),
            format!("/locations/{}", percent_encode(location)),
        ),
        None => ("https://secretmanager.googleapis.com/v1".to_owned(), String::new()),
    };
    let mut out = Vec::new();
    for name in names {
        let path = format!(
            "/projects/{}{location_path}/secrets/{}/versions/{}:access",
            percent_encode(&project),
            percent_encode(&name),
            percent_encode(&version)
        );
        let identity = format!(
            "{:?} {:?} {:?} {:?} {:?}",
            auth_options.kind,
            auth_options.file,
            auth_options.contents,
            auth_options.email,
            auth_options.token
        );
        let outcome =
            cached_response(request, &format!("google {default_url} {path} {identity}"), || {
                let api = google::api(
                    "Google Secret Manager",
                    "secretmanager",
                    &default_url,
                    &auth_options,
                    &settings.environment,
                )?;
                let response = match api.get(&path) {
                    // If the latest version is disabled, use the newest enabled one.
                    Err(failure) if version == "latest" && failure.status == Some(400) => {
                        api.get(&newest_enabled_version(&api, &path)?)?
                    }
                    response => response?,
                };
                let data = response
                    .pointer("/payload/data")
                    .and_then(serde_json::Value::as_str)
                    .unwrap_or_default();
                let bytes = BASE64_STANDARD.decode(data.as_bytes()).map_err(|e| {
                    Failure::new(format!("the secret `{name}` is not valid Base64"))
                        .note(e.to_string())
                })?;
                Ok((Value::from(byte_text::decode_lossless(&bytes)), None))
            })?;
        match outcome {
            Ok(secret) => out.push(secret),
            // `on_error` applies only to HTTP error responses, not to missing credentials or
            // network failures.
            Err(failure) if on_error != "strict" && failure.status.is_some() => {
                if on_error == "warn" {
                    settings
                        .warn(format!("the secret `{name}` is left empty: {}", failure.summary));
                }
                out.push(Value::str(""));
            }
            Err(failure) => {
                let ansible_message = failure.status.map(|status| {
                    format!(
                        "client error encountered while looking for secret '{name}', code: {status}"
                    )
                });
                return Err(store_error(failure, ansible_message));
            }
        }
    }
    Ok(out)
}

/// Returns the API path of a secret's newest enabled version, given the path of its `latest`
/// version.
fn newest_enabled_version(api: &Api<'_>, latest: &str) -> ServiceResult<String> {
    let root = latest.trim_end_matches("/latest:access");
    let listed = api.get(&format!("{root}?filter=state:ENABLED"))?;
    let numbers = listed["versions"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|version| version["name"].as_str()?.rsplit('/').next()?.parse().ok());
    let newest: Option<u64> = numbers.max();
    newest.map(|number| format!("{root}/{number}:access")).ok_or_else(|| {
        Box::new(Failure {
            status: Some(400),
            ..Failure::new("all versions of the secret are disabled")
        })
    })
}
