//! Retries requests with exponential backoff.

use crate::{Environment, Failure, Result};
use host::clients::http::{self, MAX_ATTEMPTS, Request, Response, without_credentials};

/// The [`Failure::code`] of a request to a host name that has no address.
pub(crate) const HOST_NOT_FOUND_CODE: &str = "HostNotFound";

/// Sends a request that is safe to repeat, whatever its method, and retries with backoff on 429,
/// 500, 502, 503 and 504, and on responses that `is_throttled` recognises as throttling.
///
/// # Errors
/// There is no response, or the retries are used up.
pub fn send_idempotent(
    request: &Request,
    environment: &Environment,
    is_throttled: impl Fn(&Response) -> bool,
) -> Result<Response> {
    send_with_retries(request, environment, |_| false, is_throttled)
}

/// Like `send_idempotent`, but never retries a response for which `is_final` returns true.
pub(crate) fn send_with_retries(
    request: &Request,
    environment: &Environment,
    is_final: impl Fn(&Response) -> bool,
    is_throttled: impl Fn(&Response) -> bool,
) -> Result<Response> {
    let request = Request {
        environment: environment.pairs(),
        connections: Some(environment.connections.clone()),
        ..request.clone()
    };
    let display_url = without_credentials(&request.url);
    let display_url = display_url.split('?').next().unwrap_or_default();
    let mut attempts = 0;
    loop {
        let response = http::send_request(&request);
        attempts += 1;
        let wait = match response {
            Ok(response) => {
                let is_throttled = is_throttled(&response);
                let delay = |retries| http::retry_delay(&response, true, is_throttled, retries);
                if is_final(&response) || delay(0).is_none() {
                    return Ok(response);
                }
                delay(attempts - 1).ok_or_else(|| {
                    Box::new(retries_exhausted(display_url, &response, is_throttled))
                })?
            }
            // A truncated response is worth retrying. An unreachable service is unlikely to recover
            // soon.
            Err(http::HttpError::Broken { .. }) if attempts < 3 => http::backoff(attempts - 1),
            Err(error) => {
                let failure =
                    Failure::new(format!("no response from {display_url}")).note(error.to_string());
                let code = matches!(error, http::HttpError::HostNotFound)
                    .then(|| HOST_NOT_FOUND_CODE.to_owned());
                return Err(Box::new(Failure { code, ..failure }));
            }
        };
        std::thread::sleep(wait);
    }
}

/// Builds the failure for the last attempt, including the service's error message.
fn retries_exhausted(display_url: &str, response: &Response, is_throttled: bool) -> Failure {
    let status = format!("{} {}", response.status.unwrap_or_default(), response.reason);
    let failure = match is_throttled || matches!(response.status, Some(429 | 503)) {
        true => Failure::new(format!(
            "{display_url} was still overloaded after {MAX_ATTEMPTS} attempts"
        ))
        .note(status)
        .hint("try again later, or request less data"),
        false => Failure::new(format!("{display_url} failed: it kept returning {status}")),
    };
    let body_text = String::from_utf8_lossy(&response.body);
    let body_text = body_text.trim();
    // HTML error pages add nothing useful.
    let failure = if body_text.is_empty() || body_text.starts_with('<') {
        failure
    } else {
        failure.note(body_text.chars().take(300).collect::<String>())
    };
    Failure { status: response.status, ..failure }
}

/// Parses a response's body as JSON.
///
/// # Errors
/// The body is not valid JSON, or is truncated.
pub fn parse_json_body(response: &Response) -> Result<serde_json::Value> {
    serde_json::from_slice(&response.body).map_err(|e| {
        let start: String = String::from_utf8_lossy(&response.body).chars().take(200).collect();
        let display_url = without_credentials(&response.url);
        Box::new(
            Failure::new(format!("{display_url} did not return JSON"))
                .note(e.to_string())
                .note(format!("its response starts with {start:?}")),
        )
    })
}
