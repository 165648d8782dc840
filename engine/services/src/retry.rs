//! Retries requests with exponential backoff.

use crate::{Environment, Failure, Result};
use host::clients::http::{self, Request, Response, without_credentials};
use std::time::Duration;

/// The [`Failure::code`] of a request to a host name that has no address.
pub(crate) const HOST_NOT_FOUND_CODE: &str = "HostNotFound";
/// The maximum number of attempts per request.
const MAX_ATTEMPTS: u32 = 6;
/// The longest delay before a retry. A longer `Retry-After` is treated as a final response.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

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
                let Some(wait) = retry_delay(&response, is_throttled(&response), attempts)
                    .filter(|_| !is_final(&response))
                else {
                    return Ok(response);
                };
                if attempts == MAX_ATTEMPTS {
                    return Err(Box::new(retries_exhausted(
                        display_url,
                        &response,
                        is_throttled(&response),
                    )));
                }
                wait
            }
            // A truncated response is worth retrying. An unreachable service is unlikely to recover
            // soon.
            Err(http::HttpError::Broken { .. }) if attempts < 3 => backoff(attempts),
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
        false => {
            Failure::new(format!("{display_url} failed: it returned {status} {MAX_ATTEMPTS} times"))
        }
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

/// Returns how long to wait before a retry, by `Retry-After` or backoff; `None` if the response is
/// final or the wait would exceed `MAX_RETRY_DELAY`.
fn retry_delay(response: &Response, is_throttled: bool, attempts: u32) -> Option<Duration> {
    if !is_throttled && !matches!(response.status, Some(429 | 500 | 502 | 503 | 504)) {
        return None;
    }
    let retry_after = response
        .header("retry-after")
        .and_then(|seconds| seconds.trim().parse().ok())
        .map(Duration::from_secs);
    let pause = retry_after.unwrap_or_else(|| backoff(attempts));
    (pause <= MAX_RETRY_DELAY).then_some(pause)
}

/// Returns the exponential backoff with jitter after this many tries: at most 200 ms after the
/// first, doubling each time.
fn backoff(attempts: u32) -> Duration {
    let now =
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    let jitter = f64::from(now.subsec_nanos() % 1000) / 1000.0;
    Duration::from_millis(200)
        .saturating_mul(2_u32.saturating_pow(attempts - 1))
        .mul_f64(0.5 + jitter / 2.0)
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
