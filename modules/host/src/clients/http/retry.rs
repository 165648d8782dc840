//! The retry policy for services that are temporarily unavailable.
//!
//! Source: RFC 6585, 4 and RFC 9110, 10.2.3; for Kubernetes also
//! <https://kubernetes.io/docs/concepts/cluster-administration/flow-control/>.

use super::Response;
use std::time::Duration;

/// The maximum number of attempts at an overloaded service.
pub const MAX_ATTEMPTS: u32 = 6;
/// The maximum number of attempts after a 500 response, which the request itself may have caused.
const MAX_ATTEMPTS_AFTER_ERROR: u32 = 3;
/// The longest delay before a retry. A longer `Retry-After` is treated as a refusal.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Returns how long to wait before retrying after this response, or `None` if it is final.
/// `is_throttled` is true if a service reports overload in its own way, and `retries` is the number
/// of previous retries.
pub fn retry_delay(
    response: &Response,
    is_idempotent: bool,
    is_throttled: bool,
    retries: u32,
) -> Option<Duration> {
    let retry_after = response
        .header("retry-after")
        .and_then(|seconds| seconds.trim().parse().ok())
        .map(Duration::from_secs);
    // Other requests may already have taken effect, unless the service asks for a retry.
    let may_repeat = is_idempotent || retry_after.is_some();
    let max_attempts = match response.status? {
        _ if is_throttled => MAX_ATTEMPTS,
        429 | 503 => MAX_ATTEMPTS,
        500 if may_repeat => MAX_ATTEMPTS_AFTER_ERROR,
        502 | 504 if may_repeat => MAX_ATTEMPTS,
        _ => return None,
    };
    let delay = retry_after.unwrap_or_else(|| backoff(retries));
    (retries + 1 < max_attempts && delay <= MAX_RETRY_DELAY).then_some(delay)
}

/// Returns 100 to 200 ms, doubled for each previous retry. The jitter keeps clients out of step.
pub fn backoff(retries: u32) -> Duration {
    let [jitter] = formats::random::bytes().unwrap_or_default();
    Duration::from_millis(100 + u64::from(jitter) * 100 / 255) * 2_u32.saturating_pow(retries)
}
