//! Credentials from the role of the EC2 instance or container that this program runs on.
//!
//! Sources: <https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/instancedata-data-retrieval.html>,
//! <https://docs.aws.amazon.com/sdkref/latest/guide/feature-container-credentials.html>.

use super::{Credentials, credentials::credentials_from_json};
use crate::{Environment, Failure, Result};
use host::clients::http::{self, Request};
use std::time::Duration;

const CREDENTIAL_FIELDS: [&str; 3] = ["AccessKeyId", "SecretAccessKey", "Token"];

/// Returns the base URL of the EC2 instance metadata service; `None` if `AWS_EC2_METADATA_DISABLED`
/// is set.
fn instance_metadata_url(environment: &Environment) -> Option<String> {
    if environment.flag("AWS_EC2_METADATA_DISABLED") {
        return None;
    }
    let default_url = match environment.get("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE") {
        Some(mode) if mode.eq_ignore_ascii_case("ipv6") => "http://[fd00:ec2::254]",
        _ => "http://169.254.169.254",
    };
    Some(
        environment
            .get("AWS_EC2_METADATA_SERVICE_ENDPOINT")
            .unwrap_or(default_url)
            .trim_end_matches('/')
            .to_owned(),
    )
}

/// Returns the URL of the container credentials endpoint; `None` if the environment names none.
fn container_credentials_url(environment: &Environment) -> Option<String> {
    let relative = || {
        environment
            .get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
            .map(|path| format!("http://169.254.170.2{path}"))
    };
    relative().or_else(|| environment.get("AWS_CONTAINER_CREDENTIALS_FULL_URI").map(str::to_owned))
}

/// Builds a GET request to a metadata service, without proxy and with a short timeout, by default
/// one second.
fn metadata_request(url: &str, environment: &Environment) -> Request {
    // Fail fast on machines that are not EC2 instances.
    let seconds = environment
        .get("AWS_METADATA_SERVICE_TIMEOUT")
        .and_then(|text| text.parse().ok())
        .unwrap_or(1.0);
    let timeout = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::from_secs(1));
    Request { timeout, use_proxy: false, ..Request::get(url) }
}

/// Returns the credentials of the instance's role; `None` if this machine is not an EC2 instance or
/// has no role.
pub(super) fn instance_role_credentials(environment: &Environment) -> Result<Option<Credentials>> {
    let Some(root) = instance_metadata_url(environment) else { return Ok(None) };
    let mut token_request = metadata_request(&format!("{root}/latest/api/token"), environment);
    token_request.method = "PUT".into();
    token_request.headers.push(("X-aws-ec2-metadata-token-ttl-seconds".into(), "21600".into()));
    let Ok(response) = http::send_request(&token_request) else { return Ok(None) };
    let token = (response.status == Some(200))
        .then(|| String::from_utf8_lossy(&response.body).trim().to_owned());
    let fetch = |path: &str| {
        let mut request = metadata_request(
            &format!("{root}/latest/meta-data/iam/security-credentials/{path}"),
            environment,
        );
        request.headers.extend(
            token.iter().map(|token| ("X-aws-ec2-metadata-token".to_owned(), token.clone())),
        );
        http::send_request(&request).ok().filter(|response| response.status == Some(200))
    };
    let Some(role) = fetch("").and_then(|response| {
        String::from_utf8_lossy(&response.body).lines().next().map(|name| name.trim().to_owned())
    }) else {
        return Ok(None);
    };
    let missing_error =
        || Failure::new(format!("this instance's role `{role}` returned no credentials"));
    let response = fetch(&role).ok_or_else(|| Box::new(missing_error()))?;
    let json = crate::parse_json_body(&response)?;
    let found =
        credentials_from_json(&json, CREDENTIAL_FIELDS, &format!("this instance's role `{role}`"));
    found.map(Some).ok_or_else(|| {
        Box::new(
            missing_error().note(json.get("Code").map(ToString::to_string).unwrap_or_default()),
        )
    })
}

/// Returns the credentials of the container's role; `None` if it has no role.
pub(super) fn container_role_credentials(environment: &Environment) -> Result<Option<Credentials>> {
    let Some(url) = container_credentials_url(environment) else { return Ok(None) };
    let mut request = metadata_request(&url, environment);
    let token_from_file = || {
        environment
            .get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
            .and_then(|path| std::fs::read_to_string(environment.expand_path(path)).ok())
    };
    if let Some(token) = token_from_file()
        .or_else(|| environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(str::to_owned))
    {
        request.headers.push(("Authorization".into(), token.trim().to_owned()));
    }
    let missing_error = || {
        Failure::new("this container's role returned no credentials")
            .note(format!("the request was sent to {url}"))
    };
    let response = http::send_request(&request)
        .map_err(|error| Box::new(missing_error().note(error.to_string())))?;
    if response.status != Some(200) {
        return Err(Box::new(missing_error().note(format!(
            "{} {}",
            response.status.unwrap_or_default(),
            response.reason
        ))));
    }
    credentials_from_json(
        &crate::parse_json_body(&response)?,
        CREDENTIAL_FIELDS,
        "this container's role",
    )
    .map(Some)
    .ok_or_else(|| Box::new(missing_error()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only checks the URLs; no request is sent.
    #[test]
    fn metadata_urls() {
        let instance =
            |pairs: &[(&str, &str)]| instance_metadata_url(&Environment::of(pairs.iter().copied()));
        assert_eq!(instance(&[]).as_deref(), Some("http://169.254.169.254"));
        assert_eq!(
            instance(&[("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "IPv6")]).as_deref(),
            Some("http://[fd00:ec2::254]")
        );
        assert_eq!(
            instance(&[("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:1/")]).as_deref(),
            Some("http://127.0.0.1:1")
        );
        assert_eq!(instance(&[("AWS_EC2_METADATA_DISABLED", "true")]), None);
        let container = |pairs: &[(&str, &str)]| {
            container_credentials_url(&Environment::of(pairs.iter().copied()))
        };
        assert_eq!(container(&[]), None);
        assert_eq!(
            container(&[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/x")]).as_deref(),
            Some("http://169.254.170.2/v2/x")
        );
        assert_eq!(
            container(&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:1/x")]).as_deref(),
            Some("http://127.0.0.1:1/x")
        );
    }
}
