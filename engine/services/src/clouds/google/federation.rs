//! Workload identity federation and service account impersonation.
//!
//! Sources: <https://google.aip.dev/auth/4117> for external accounts,
//! <https://cloud.google.com/iam/docs/reference/credentials/rest/v1/projects.serviceAccounts/generateAccessToken>
//! for impersonation.

use crate::{Api, Environment, Failure, Result, retry};
use host::clients::http::Request;
use serde_json::{Value as Json, json};

/// Reads the external identity's token from the file or URL in a `credential_source`.
pub(super) fn subject_token(source: &Json, environment: &Environment) -> Result<String> {
    let token_error = |why: String| {
        Box::new(
            Failure::new("cannot get the token for Google's workload identity federation")
                .note(why),
        )
    };
    // A source with `environment_id` has a `url` too, which returns AWS keys instead of a token.
    if let Some(name) = ["environment_id", "executable", "certificate"]
        .into_iter()
        .find(|name| source.get(*name).is_some())
    {
        let failure = Failure::new(format!("a `credential_source` with `{name}` is not supported"));
        return Err(Box::new(failure.hint(
            "set `auth_kind: accesstoken`, and GCP_ACCESS_TOKEN=$(gcloud auth print-access-token)",
        )));
    }
    let text = if let Some(file) = source["file"].as_str() {
        std::fs::read_to_string(environment.expand_path(file))
            .map_err(|e| token_error(format!("{file}: {e}")))?
    } else if let Some(url) = source["url"].as_str() {
        let headers = source["headers"]
            .as_object()
            .into_iter()
            .flatten()
            .filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned())))
            .collect();
        let response =
            retry::send_idempotent(&Request { headers, ..Request::get(url) }, environment, |_| {
                false
            })?;
        if response.status != Some(200) {
            let status = response.status.unwrap_or_default();
            return Err(token_error(format!("its `url` returned {status} {}", response.reason)));
        }
        String::from_utf8_lossy(&response.body).into_owned()
    } else {
        return Err(token_error("`credential_source` has neither `file` nor `url`".into()));
    };
    if source["format"]["type"] != "json" {
        return Ok(text.trim().to_owned());
    }
    let name = source["format"]["subject_token_field_name"].as_str().unwrap_or_default();
    // The text is secret, so a parse error must not quote it.
    let document: Json = serde_json::from_str(&text).unwrap_or_default();
    document[name]
        .as_str()
        .map(str::to_owned)
        .ok_or_else(|| token_error(format!("its source returned no JSON with `{name}`")))
}

/// Exchanges `token` for a token of the service account whose `generateAccessToken` URL is `url`.
pub(super) fn impersonate(
    url: &str,
    token: &str,
    credentials: &Json,
    scopes: &str,
    environment: &Environment,
) -> Result<String> {
    let lifetime_seconds = credentials["service_account_impersonation"]["token_lifetime_seconds"]
        .as_u64()
        .unwrap_or(3600);
    let scopes: Vec<&str> = scopes.split(' ').collect();
    let body = json!({"scope": scopes, "lifetime": format!("{lifetime_seconds}s"), "delegates": credentials["delegates"]});
    let root = url.rsplit_once('/').map_or(url, |(root, _)| root);
    let api = Api::new("Google's IAM service", root, environment).with_bearer_token(token);
    let response = api.send("POST", url, Some(("application/json", body.to_string())))?;
    let generated = crate::parse_json_body(&response)?;
    generated["accessToken"]
        .as_str()
        .map(str::to_owned)
        .ok_or_else(|| Box::new(Failure::new("Google returned no token for the service account")))
}
