//! Credentials for users who signed in with `aws sso login`.
//!
//! Source: <https://docs.aws.amazon.com/sdkref/latest/guide/feature-sso-credentials.html>.

use super::{
    Credentials, Profiles, credentials::credentials_from_json, resolve_endpoint, signature,
};
use crate::{Environment, Failure, Result, retry};
use formats::digest;
use host::clients::http::Request;
use jiff::Timestamp;
use serde_json::{Value as Json, json};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// A token is refreshed if it expires within this time, as in the AWS SDKs.
const REFRESH_WINDOW_SECONDS: i64 = 15 * 60;

/// Exchanges the cached login token for the credentials of a profile's role.
pub(super) fn credentials(
    profile: &str,
    profiles: &Profiles,
    environment: &Environment,
) -> Result<Credentials> {
    let session = profiles.get(profile, "sso_session");
    let sso_setting = |key: &str| {
        session
            .and_then(|name| profiles.get_in_section("sso-session", name, key))
            .or_else(|| profiles.get(profile, key))
    };
    let missing_error = |key: &str| {
        Box::new(
            Failure::new(format!("the profile `{profile}` lacks `{key}`"))
                .hint("run `aws configure sso`"),
        )
    };
    let start_url = sso_setting("sso_start_url").ok_or_else(|| missing_error("sso_start_url"))?;
    let region = sso_setting("sso_region").ok_or_else(|| missing_error("sso_region"))?;
    let account =
        profiles.get(profile, "sso_account_id").ok_or_else(|| missing_error("sso_account_id"))?;
    let role =
        profiles.get(profile, "sso_role_name").ok_or_else(|| missing_error("sso_role_name"))?;

    let login_required = |why: &str| {
        Box::new(
            Failure::new(format!("{why} for the profile `{profile}`"))
                .hint(format!("run `aws sso login --profile {profile}`")),
        )
    };
    let name = digest::hex("sha1", session.unwrap_or(start_url).as_bytes()).unwrap_or_default();
    let path = environment.expand_path(&format!("~/.aws/sso/cache/{name}.json"));
    let text =
        std::fs::read_to_string(&path).map_err(|_| login_required("you are not signed in"))?;
    let mut login: Json =
        serde_json::from_str(&text).map_err(|_| login_required("the cached token is damaged"))?;
    let mut expired_error = login_required("the login has expired");
    if session.is_some() && seconds_until(&login, "expiresAt") < REFRESH_WINDOW_SECONDS {
        match refresh(
            &login,
            &resolve_endpoint("sso oidc", region, profile, profiles, environment),
            environment,
        ) {
            Ok(refreshed) => {
                // With a read-only home directory, the new token still serves this run.
                let _ = save(&path, &refreshed);
                login = refreshed;
            }
            // The old token may be valid for a few more minutes.
            Err(failure) => expired_error.notes.push(failure.to_string()),
        }
    }
    let Some(token) = login["accessToken"]
        .as_str()
        .filter(|token| !token.is_empty() && seconds_until(&login, "expiresAt") > 0)
    else {
        return Err(expired_error);
    };
    let portal = resolve_endpoint("sso", region, profile, profiles, environment);
    let url = format!(
        "{portal}/federation/credentials?account_id={}&role_name={}",
        signature::percent_encode(account),
        signature::percent_encode(role)
    );
    let headers = vec![("x-amz-sso_bearer_token".to_owned(), token.to_owned())];
    let response = retry::send_idempotent(
        &Request { headers, ..request(&url, environment) },
        environment,
        |_| false,
    )?;
    match response.status {
        Some(200) => {}
        Some(401) => return Err(expired_error),
        status => {
            let failure = Failure::new(format!(
                "the single sign-on returned no credentials for the role `{role}` in the account {account}"
            ));
            return Err(Box::new(failure.note(format!(
                "{} {}",
                status.unwrap_or_default(),
                String::from_utf8_lossy(&response.body)
            ))));
        }
    }
    let json = crate::parse_json_body(&response)?;
    let found = json.get("roleCredentials").and_then(|it| {
        credentials_from_json(
            it,
            ["accessKeyId", "secretAccessKey", "sessionToken"],
            &format!("single sign-on for the profile `{profile}`"),
        )
    });
    found.ok_or_else(|| {
        Box::new(Failure::new("the single sign-on response contains no credentials"))
    })
}

/// Builds a GET request that trusts `AWS_CA_BUNDLE`.
fn request(url: &str, environment: &Environment) -> Request {
    Request {
        ca_path: environment.get("AWS_CA_BUNDLE").map(|path| environment.expand_path(path)),
        ..Request::get(url)
    }
}

/// Returns the seconds until the timestamp in a field of the cached login; 0 if it is invalid.
fn seconds_until(login: &Json, field: &str) -> i64 {
    // Older versions of the AWS CLI write `UTC` instead of `Z`.
    let text = login[field].as_str().unwrap_or_default().replace("UTC", "Z");
    text.parse::<Timestamp>().map_or(0, |time| time.as_second() - Timestamp::now().as_second())
}

/// Returns the login with a new access token, from `CreateToken` at the SSO OIDC endpoint `root`.
fn refresh(login: &Json, root: &str, environment: &Environment) -> Result<Json> {
    let refresh_error =
        |why: &str| Box::new(Failure::new("the token cannot be refreshed").note(why));
    if !login["refreshToken"].is_string() || seconds_until(login, "registrationExpiresAt") <= 0 {
        return Err(refresh_error("the login has no valid refresh token"));
    }
    let body = json!({
        "grantType": "refresh_token",
        "clientId": login["clientId"],
        "clientSecret": login["clientSecret"],
        "refreshToken": login["refreshToken"],
    });
    let create_token = Request {
        method: "POST".into(),
        headers: vec![("Content-Type".into(), "application/json".into())],
        body: Some(body.to_string().into_bytes()),
        ..request(&format!("{root}/token"), environment)
    };
    let response = retry::send_idempotent(&create_token, environment, |_| false)?;
    // The body may contain tokens, so a parse error must not quote it.
    let created: Json = serde_json::from_slice(&response.body).unwrap_or_default();
    let expires_at = created["expiresIn"].as_i64().and_then(|seconds| {
        Timestamp::from_second(Timestamp::now().as_second().saturating_add(seconds)).ok()
    });
    let (Some(token), Some(expires_at)) = (created["accessToken"].as_str(), expires_at) else {
        return Err(refresh_error(created["error"].as_str().unwrap_or(&response.reason)));
    };
    let mut refreshed = login.clone();
    refreshed["accessToken"] = token.into();
    refreshed["expiresAt"] = expires_at.to_string().into();
    if let Some(token) = created["refreshToken"].as_str() {
        refreshed["refreshToken"] = token.into();
    }
    Ok(refreshed)
}

/// Replaces the cached login atomically. The AWS CLI needs the new refresh token too.
fn save(path: &Path, login: &Json) -> std::io::Result<()> {
    let temporary = path.with_extension(format!("{}.tmp", std::process::id()));
    let mut file =
        std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temporary)?;
    let saved = file
        .write_all(login.to_string().as_bytes())
        .and_then(|()| std::fs::rename(&temporary, path));
    if saved.is_err() {
        std::fs::remove_file(&temporary)?;
    }
    saved
}
