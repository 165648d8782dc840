//! Google Cloud authentication and endpoints.
//!
//! Sources: <https://cloud.google.com/docs/authentication/application-default-credentials> for the
//! search order, <https://developers.google.com/identity/protocols/oauth2/service-account> for
//! service accounts, <https://cloud.google.com/compute/docs/access/authenticate-workloads> for the
//! metadata server, <https://cloud.google.com/sdk/gcloud/reference/topic/configurations> for
//! endpoint overrides.

mod federation;

use super::oauth;
use crate::{Api, Environment, Failure, Result, percent_encode};
use host::clients::http::{self, Request};
use serde_json::{Value as Json, json};
use std::time::Duration;

/// The token endpoint, unless the credentials file sets `token_uri`.
const DEFAULT_TOKEN_URL: &str = "https://oauth2.googleapis.com/token";

/// The scope that covers all Google Cloud APIs.
const CLOUD_PLATFORM_SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";

/// The authentication options that the user has set, such as in an inventory file.
#[derive(Clone, Default)]
pub struct CredentialOptions {
    /// `application`, `serviceaccount`, `machineaccount` or `accesstoken`.
    pub kind: Option<String>,
    /// The path to a service account key file.
    pub file: Option<String>,
    /// The service account key as inline JSON.
    pub contents: Option<String>,
    /// Selects one of the machine's service accounts.
    pub email: Option<String>,
    /// An existing access token.
    pub token: Option<String>,
    /// The OAuth scopes to request.
    pub scopes: Vec<String>,
}

/// Returns an authenticated client for a Google service. `default_url` is its default URL, and
/// `name` is its name in the endpoint overrides of `gcloud config`.
///
/// # Errors
/// The credentials are missing or rejected.
pub fn api<'a>(
    title: &'static str,
    name: &str,
    default_url: &str,
    options: &CredentialOptions,
    environment: &'a Environment,
) -> Result<Api<'a>> {
    let override_url =
        environment.get(&format!("CLOUDSDK_API_ENDPOINT_OVERRIDES_{}", name.to_uppercase()));
    Ok(Api::new(title, override_url.unwrap_or(default_url).trim_end_matches('/'), environment)
        .with_bearer_token(&token(options, environment)?))
}

/// Obtains an access token as selected by `auth_kind`, by default from the application default
/// credentials.
///
/// # Errors
/// Same as [`api`].
pub fn token(options: &CredentialOptions, environment: &Environment) -> Result<String> {
    let missing_error = |missing: &str, hint: &str| {
        Box::new(Failure::new(format!("there is no {missing} for Google Cloud")).hint(hint))
    };
    match options.kind.as_deref().unwrap_or("application") {
        "accesstoken" => options
            .token
            .clone()
            .ok_or_else(|| missing_error("token", "set `access_token`, or GCP_ACCESS_TOKEN")),
        "serviceaccount" => match (&options.contents, &options.file) {
            (Some(contents), None) => {
                token_from_json(contents, "`service_account_contents`", options, environment)
            }
            (_, Some(file)) => token_from_file(file, options, environment),
            (None, None) => Err(missing_error(
                "service account",
                "set `service_account_file` or GCP_SERVICE_ACCOUNT_FILE",
            )),
        },
        "machineaccount" => token_from_metadata_server(options, environment)?.ok_or_else(|| {
            missing_error(
                "attached service account",
                "this works only on Google Cloud instances; elsewhere, use a service account",
            )
        }),
        "application" => token_from_default_credentials(options, environment),
        other => {
            let failure =
                Failure::new(format!("`{other}` is not a valid login method for Google Cloud"));
            Err(Box::new(
                failure.hint(
                    "`auth_kind` is application, serviceaccount, machineaccount or accesstoken",
                ),
            ))
        }
    }
}

/// Obtains an access token from the application default credentials:
/// `GOOGLE_APPLICATION_CREDENTIALS`, gcloud's file, then the metadata server.
fn token_from_default_credentials(
    options: &CredentialOptions,
    environment: &Environment,
) -> Result<String> {
    if let Some(file) = environment.get("GOOGLE_APPLICATION_CREDENTIALS") {
        return token_from_file(file, options, environment);
    }
    let directory = environment.get("CLOUDSDK_CONFIG").unwrap_or("~/.config/gcloud");
    let default_file = format!("{directory}/application_default_credentials.json");
    if environment.expand_path(&default_file).exists() {
        return token_from_file(&default_file, options, environment);
    }
    let found = if environment.flag("NO_GCE_CHECK") {
        None
    } else {
        token_from_metadata_server(options, environment)?
    };
    found.ok_or_else(|| {
        let failure = Failure::new("there are no credentials for Google Cloud");
        Box::new(failure.hint(
            "run `gcloud auth application-default login`, or set GOOGLE_APPLICATION_CREDENTIALS",
        ))
    })
}

/// Obtains an access token with the JSON credentials in a file.
fn token_from_file(
    file: &str,
    options: &CredentialOptions,
    environment: &Environment,
) -> Result<String> {
    let path = environment.expand_path(file);
    let text = formats::text::read(&path).map_err(|e| {
        Box::new(
            Failure::new(format!("cannot read the credentials {}", path.display()))
                .note(e.to_string()),
        )
    })?;
    token_from_json(&text, &path.display().to_string(), options, environment)
}

/// Obtains an access token with JSON credentials; `source_name` names their source in errors.
fn token_from_json(
    text: &str,
    source_name: &str,
    options: &CredentialOptions,
    environment: &Environment,
) -> Result<String> {
    let credentials: Json = serde_json::from_str(text).map_err(|e| {
        Box::new(Failure::new(format!("{source_name} contains no credentials")).note(e.to_string()))
    })?;
    let scopes = if options.scopes.is_empty() {
        CLOUD_PLATFORM_SCOPE.into()
    } else {
        options.scopes.join(" ")
    };
    token_from_credentials(&credentials, source_name, &scopes, environment)
}

/// Obtains an access token for the space-separated `scopes`, as the credentials' `type` requires.
fn token_from_credentials(
    credentials: &Json,
    source_name: &str,
    scopes: &str,
    environment: &Environment,
) -> Result<String> {
    let field = |name: &str| {
        let value = credentials.get(name).and_then(Json::as_str);
        value.ok_or_else(|| {
            Box::new(Failure::new(format!("the credentials in {source_name} lack `{name}`")))
        })
    };
    let url = credentials.get("token_uri").and_then(Json::as_str).unwrap_or(DEFAULT_TOKEN_URL);
    match field("type")? {
        "service_account" => {
            let claims = json!({"iss": field("client_email")?, "scope": scopes, "aud": url});
            let assertion = oauth::signed_jwt(
                json!({"kid": credentials.get("private_key_id")}),
                claims,
                field("private_key")?,
            )?;
            oauth::request_token(
                "Google",
                url,
                &[("grant_type", oauth::JWT_BEARER_GRANT), ("assertion", &assertion)],
                environment,
            )
        }
        "authorized_user" => {
            let fields = [
                ("grant_type", "refresh_token"),
                ("client_id", field("client_id")?),
                ("client_secret", field("client_secret")?),
                ("refresh_token", field("refresh_token")?),
            ];
            oauth::request_token("Google", url, &fields, environment)
        }
        "external_account" => {
            let impersonation_url = credentials["service_account_impersonation_url"].as_str();
            let pool_scopes =
                if impersonation_url.is_some() { CLOUD_PLATFORM_SCOPE } else { scopes };
            let subject_token =
                federation::subject_token(&credentials["credential_source"], environment)?;
            let mut fields = vec![
                ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
                ("requested_token_type", "urn:ietf:params:oauth:token-type:access_token"),
                ("audience", field("audience")?),
                ("scope", pool_scopes),
                ("subject_token_type", field("subject_token_type")?),
                ("subject_token", subject_token.as_str()),
            ];
            let billing = credentials
                .get("workforce_pool_user_project")
                .map(|project| json!({"userProject": project}).to_string());
            fields.extend(billing.as_deref().map(|options| ("options", options)));
            let token = oauth::request_token("Google", field("token_url")?, &fields, environment)?;
            match impersonation_url {
                Some(url) => federation::impersonate(url, &token, credentials, scopes, environment),
                None => Ok(token),
            }
        }
        "impersonated_service_account" => {
            let token = token_from_credentials(
                &credentials["source_credentials"],
                source_name,
                CLOUD_PLATFORM_SCOPE,
                environment,
            )?;
            federation::impersonate(
                field("service_account_impersonation_url")?,
                &token,
                credentials,
                scopes,
                environment,
            )
        }
        other => {
            let failure = Failure::new(format!(
                "the credential type `{other}` in {source_name} is not supported"
            ));
            Err(Box::new(failure.hint("set `auth_kind: accesstoken`, and GCP_ACCESS_TOKEN=$(gcloud auth print-access-token)")))
        }
    }
}

/// Obtains an access token for the machine's service account from the metadata server; `None`
/// outside Google Cloud.
fn token_from_metadata_server(
    options: &CredentialOptions,
    environment: &Environment,
) -> Result<Option<String>> {
    let metadata_host = environment
        .first_set(&["GCE_METADATA_HOST", "GCE_METADATA_ROOT"])
        .unwrap_or("metadata.google.internal");
    let account = options.email.as_deref().unwrap_or("default");
    let mut url = format!(
        "http://{metadata_host}/computeMetadata/v1/instance/service-accounts/{}/token",
        percent_encode(account)
    );
    if !options.scopes.is_empty() {
        url += &format!("?scopes={}", percent_encode(&options.scopes.join(",")));
    }
    let headers = vec![("Metadata-Flavor".to_owned(), "Google".to_owned())];
    // Fail fast outside Google Cloud, where there is no metadata server.
    let request = Request {
        headers,
        use_proxy: false,
        timeout: Duration::from_secs(3),
        ..Request::get(&url)
    };
    let Ok(response) = http::send_request(&request) else { return Ok(None) };
    match response.status {
        Some(200) => Ok(crate::parse_json_body(&response)?
            .get("access_token")
            .and_then(Json::as_str)
            .map(str::to_owned)),
        Some(404) => {
            let failure = Failure::new(format!("this machine has no service account `{account}`"));
            Err(Box::new(failure.hint(
                "give it a service account, or name another one with `service_account_email`",
            )))
        }
        _ => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::serve;

    #[test]
    fn credentials_are_found_in_documented_locations() {
        let directory = std::env::temp_dir().join(format!("engine-google-{}", std::process::id()));
        std::fs::create_dir_all(directory.join(".config/gcloud")).unwrap();
        let (url, asked) = serve(|target, _| match target {
            path if path.ends_with("/default/token?scopes=a") => {
                (200, r#"{"access_token": "of the machine"}"#.into())
            }
            "/token" => (200, r#"{"access_token": "of the user"}"#.into()),
            _ => (400, r#"{"error": "invalid_grant", "error_description": "Bad Request"}"#.into()),
        });
        let home = directory.display().to_string();
        let mut environment = Environment::of([
            ("HOME", home.as_str()),
            ("GCE_METADATA_HOST", url.trim_start_matches("http://")),
        ]);
        let options =
            CredentialOptions { scopes: vec!["a".into()], ..CredentialOptions::default() };
        assert_eq!(token(&options, &environment).as_deref(), Ok("of the machine"));
        environment.set("NO_GCE_CHECK", "true");
        assert_eq!(
            token(&options, &environment).unwrap_err().summary,
            "there are no credentials for Google Cloud"
        );
        let user = |path: &str| {
            let text = json!({"type": "authorized_user", "client_id": "c", "client_secret": "s", "refresh_token": "r&", "token_uri": format!("{url}{path}")});
            std::fs::write(
                directory.join(".config/gcloud/application_default_credentials.json"),
                text.to_string(),
            )
            .unwrap();
            token(&options, &environment)
        };
        assert_eq!(user("/token").as_deref(), Ok("of the user"));
        assert!(
            asked.lock().unwrap().contains(
                &"/token grant_type=refresh_token&client_id=c&client_secret=s&refresh_token=r%26"
                    .to_owned()
            )
        );
        assert_eq!(user("/gone").unwrap_err().summary, "Google returned no token: invalid_grant");
        std::fs::remove_dir_all(directory).unwrap();
    }
}
