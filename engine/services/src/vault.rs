//! A client for HashiCorp Vault and the API-compatible OpenBao.
//!
//! Source: <https://developer.hashicorp.com/vault/api-docs>.

use crate::{Environment, Failure, Result, retry};
use host::clients::http::{self, RedirectPolicy, Request, Response};
use serde_json::{Value as Json, json};
use std::path::PathBuf;
use std::time::Duration;

const MAX_REDIRECTS: usize = 10;

/// Connection settings for a Vault server.
#[derive(Clone, Default)]
pub struct Server {
    /// The server's URL.
    pub url: String,
    /// The namespace, if the server uses namespaces.
    pub namespace: Option<String>,
    /// A CA bundle to use instead of the system's trust store.
    pub ca: Option<PathBuf>,
    /// If true, the server's TLS certificate is not verified (insecure).
    pub unchecked: bool,
    /// The paths of the client certificate and key.
    pub certificate: Option<(PathBuf, Option<PathBuf>)>,
    /// The request timeout.
    pub timeout: Option<Duration>,
}

/// A client for a Vault server.
pub struct Session<'a> {
    /// The server.
    pub server: &'a Server,
    /// The authentication token.
    pub token: Option<&'a str>,
    /// The process environment.
    pub around: &'a Environment,
}

impl Session<'_> {
    /// Logs in at a path below `auth/`, such as `approle/login`. Returns the token and, if it
    /// expires, 90% of its lease duration.
    ///
    /// # Errors
    /// The server is unreachable or returns an error.
    pub fn log_in(
        &self,
        path: &str,
        fields: &[(&str, String)],
    ) -> Result<(String, Option<Duration>)> {
        let body: serde_json::Map<String, Json> =
            fields.iter().map(|(name, value)| ((*name).to_owned(), json!(value))).collect();
        let response =
            self.send("POST", &format!("auth/{path}"), Some(body.into()))?.unwrap_or_default();
        let token = response.pointer("/auth/client_token").and_then(Json::as_str);
        let token = token.ok_or_else(|| {
            Box::new(Failure::new(format!("the login at auth/{path} returned no token")))
        })?;
        let seconds = response
            .pointer("/auth/lease_duration")
            .and_then(Json::as_u64)
            .filter(|seconds| *seconds > 0);
        Ok((token.to_owned(), seconds.map(|seconds| Duration::from_secs(seconds * 9 / 10))))
    }

    /// Reads a path and returns the whole JSON response, metadata included, or `None` if nothing is
    /// there.
    ///
    /// # Errors
    /// As [`Session::log_in`].
    pub fn read(&self, path: &str) -> Result<Option<Json>> {
        self.send("GET", path.trim_start_matches('/'), None)
    }

    /// Sends a request, and repeats it with its token if a standby node redirects it to the active
    /// node: <https://developer.hashicorp.com/vault/docs/concepts/ha#client-redirection>.
    fn follow_redirects(&self, mut request: Request) -> Result<Response> {
        for _ in 0..MAX_REDIRECTS {
            let response = retry::send_with_retries(&request, self.around, is_sealed, |_| false)?;
            match redirect_target(&request.url, &response)? {
                Some(url) => request.url = url,
                None => return Ok(response),
            }
        }
        let failure = Failure::new(format!("the vault at {} keeps redirecting", self.server.url));
        Err(Box::new(failure.hint("check `api_addr` on its nodes")))
    }

    /// Sends an API request for a path below `/v1/` and returns the JSON response. Returns `None`
    /// for an empty body, or a 404 without `data`.
    fn send(&self, method: &str, path: &str, body: Option<Json>) -> Result<Option<Json>> {
        let optional_headers = [
            ("X-Vault-Request", Some("true")),
            ("X-Vault-Token", self.token),
            ("X-Vault-Namespace", self.server.namespace.as_deref()),
        ];
        let headers = optional_headers
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())))
            .collect();
        let endpoint = format!("{}/v1/{path}", self.server.url.trim_end_matches('/'));
        let request = Request {
            method: method.into(),
            headers,
            body: body.map(|body| body.to_string().into_bytes()),
            validate_certs: !self.server.unchecked,
            ca_path: self.server.ca.clone(),
            client_certificate: self.server.certificate.clone(),
            timeout: self.server.timeout.unwrap_or(Duration::from_secs(30)),
            redirects: RedirectPolicy::None,
            ..Request::get(&endpoint)
        };
        let response = self.follow_redirects(request)?;
        if is_sealed(&response) {
            let failure = Failure {
                status: response.status,
                ..Failure::new(format!("the vault at {} is sealed", self.server.url))
            };
            return Err(Box::new(failure.hint("run `vault operator unseal`")));
        }
        let status = response.status.unwrap_or_default();
        if status == 404 {
            // A deleted version still has metadata.
            return Ok(crate::parse_json_body(&response)
                .ok()
                .filter(|json| json.get("data").is_some_and(|data| !data.is_null())));
        }
        if (200..300).contains(&status) {
            return if response.body.is_empty() {
                Ok(None)
            } else {
                crate::parse_json_body(&response).map(Some)
            };
        }
        let response_json = crate::parse_json_body(&response).unwrap_or_default();
        let errors: Vec<&str> = response_json
            .get("errors")
            .and_then(Json::as_array)
            .into_iter()
            .flatten()
            .filter_map(Json::as_str)
            .collect();
        let failure = Failure {
            status: response.status,
            ..Failure::new(format!(
                "the vault rejected the request for {path}: {status} {}",
                response.reason
            ))
        };
        let failure = errors
            .iter()
            .map(|error| error.trim())
            .filter(|error| !error.is_empty())
            .fold(failure, Failure::note);
        let failure = failure.note(format!("the request was sent to {}", self.server.url));
        Err(Box::new(match status {
            403 => failure.hint("the token may have expired, or its policy does not allow this path; `vault token lookup` shows it"),
            400 if path.starts_with("auth/") => failure.hint("check the login credentials and the auth method's mount point"),
            _ => failure,
        }))
    }
}

/// Returns true for the 503 of a sealed vault, which retrying does not unseal:
/// <https://developer.hashicorp.com/vault/api-docs#http-status-codes>.
fn is_sealed(response: &Response) -> bool {
    response.status == Some(503) && String::from_utf8_lossy(&response.body).contains("sealed")
}

/// Returns the URL at which a request is to be repeated, if the response redirects it.
///
/// # Errors
/// The credentials must not be sent there: the redirect drops TLS, or it leads to another host and
/// is not Vault's 307.
fn redirect_target(url: &str, response: &Response) -> Result<Option<String>> {
    let (Some(status @ (301 | 302 | 307 | 308)), Some(location)) =
        (response.status, response.header("location"))
    else {
        return Ok(None);
    };
    let target = http::join_url(url, &location);
    let has_tls = |url: &str| url.to_ascii_lowercase().starts_with("https://");
    if http::may_forward_credentials(url, &target)
        || status == 307 && (has_tls(&target) || !has_tls(url))
    {
        return Ok(Some(target));
    }
    let failure = Failure::new(format!(
        "the vault redirects to {}, where its credentials are not sent",
        http::without_credentials(&target)
    ));
    Err(Box::new(Failure { status: Some(status), ..failure.hint("set `url` to the active node") }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_safe_redirects_are_followed() {
        let is_followed = |status: u16, from: &str, to: &str| {
            let headers = vec![("location".to_owned(), to.to_owned())];
            let response = Response { status: Some(status), headers, ..Response::default() };
            redirect_target(from, &response).is_ok_and(|target| target.is_some())
        };
        assert!(is_followed(307, "https://standby/v1/a", "https://active/v1/a"));
        assert!(is_followed(307, "http://standby/v1/a", "http://active/v1/a"));
        assert!(is_followed(301, "https://vault/v1/a/", "/v1/a"));
        assert!(!is_followed(307, "https://standby/v1/a", "http://active/v1/a"));
        assert!(!is_followed(307, "https://vault/v1/a", "http://vault/v1/a"));
        assert!(!is_followed(302, "https://vault/v1/a", "https://portal/login"));
    }
}
