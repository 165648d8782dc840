//! The retry policy for services that are temporarily unavailable.
//!
//! Source: RFC 6585, 4 and RFC 9110, 10.2.3; for Kubernetes also
//! <https://kubernetes.io/docs/concepts/cluster-administration/flow-control/>.

use super::Response;
use std::time::Duration;

/// The maximum number of retries for an overloaded service.
const MAX_RETRIES: u32 = 6;
/// The maximum number of retries after a 500 response, which the request itself may have caused.
const MAX_RETRIES_AFTER_ERROR: u32 = 2;
/// The longest delay before a retry. A longer `Retry-After` is treated as a refusal.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Returns how long to wait before retrying after this response, from `Retry-After` or exponential
/// backoff, or `None` if the response is final. `retries` is the number of previous retries.
pub fn retry_delay(method: &str, response: &Response, retries: u32) -> Option<Duration> {
    let retry_after = response
        .header("retry-after")
        .and_then(|seconds| seconds.trim().parse().ok())
        .map(Duration::from_secs);
    // A `POST` may already have taken effect, unless the service asks for a retry with
    // `Retry-After`.
    let may_have_taken_effect = method == "POST" && retry_after.is_none();
    let max_retries = match response.status? {
        429 | 503 => MAX_RETRIES,
        500 if !may_have_taken_effect => MAX_RETRIES_AFTER_ERROR,
        502 | 504 if !may_have_taken_effect => MAX_RETRIES,
        _ => return None,
    };
    let delay =
        retry_after.unwrap_or_else(|| Duration::from_millis(200) * 2_u32.saturating_pow(retries));
    (retries < max_retries && delay <= MAX_RETRY_DELAY).then_some(delay)
}
