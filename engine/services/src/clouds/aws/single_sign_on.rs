//! Credentials for users who signed in with `aws sso login`.
//!
//! Source: <https://docs.aws.amazon.com/sdkref/latest/guide/feature-sso-credentials.html>.

use super::{Credentials, Profiles, credentials::credentials_from_json, endpoint, signature};
use crate::{Environment, Failure, Result, retry};
use host::clients::http::Request;
use host::formats::digest;
use jiff::Timestamp;

/// Exchanges the cached login token for the credentials of a profile's role.
pub(super) fn credentials(
    profile: &str,
    profiles: &Profiles,
    around: &Environment,
) -> Result<Credentials> {
    let session = profiles.get(profile, "sso_session");
    let of_both = |key: &str| {
        session
            .and_then(|name| profiles.of("sso-session", name, key))
            .or_else(|| profiles.get(profile, key))
    };
    let missing_error = |key: &str| {
        Box::new(
            Failure::new(format!("the profile `{profile}` lacks `{key}`"))
                .hint("run `aws configure sso`"),
        )
    };
    let start = of_both("sso_start_url").ok_or_else(|| missing_error("sso_start_url"))?;
    let region = of_both("sso_region").ok_or_else(|| missing_error("sso_region"))?;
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
    let name = digest::hex("sha1", session.unwrap_or(start).as_bytes()).unwrap_or_default();
    let text = std::fs::read_to_string(around.path(&format!("~/.aws/sso/cache/{name}.json")))
        .map_err(|_| login_required("you are not signed in"))?;
    let known: serde_json::Value =
        serde_json::from_str(&text).map_err(|_| login_required("the cached token is damaged"))?;
    let field =
        |name: &str| known.get(name).and_then(serde_json::Value::as_str).unwrap_or_default();
    // Timestamps such as `2026-11-21T04:54:01Z` can be compared as strings.
    let now = format!("{:.6}", Timestamp::now());
    if field("accessToken").is_empty() || field("expiresAt") < now.as_str() {
        return Err(login_required("the login has expired"));
    }
    let portal = match endpoint("sso", region, profile, profiles, around) {
        url if url.starts_with("https://sso.") => {
            url.replacen("https://sso.", "https://portal.sso.", 1)
        }
        url => url,
    };
    let url = format!(
        "{portal}/federation/credentials?account_id={}&role_name={}",
        signature::encoded(account),
        signature::encoded(role)
    );
    let headers = vec![("x-amz-sso_bearer_token".to_owned(), field("accessToken").to_owned())];
    let response = retry::ask(&Request { headers, ..Request::get(&url) }, around, |_| false)?;
    match response.status {
        Some(200) => {}
        Some(401) => return Err(login_required("the login has expired")),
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
    let json = crate::json(&response)?;
    let found = json.get("roleCredentials").and_then(|it| {
        credentials_from_json(
            it,
            ["accessKeyId", "secretAccessKey", "sessionToken"],
            &format!("the single sign-on of the profile `{profile}`"),
        )
    });
    found.ok_or_else(|| {
        Box::new(Failure::new("the single sign-on response contains no credentials"))
    })
}
