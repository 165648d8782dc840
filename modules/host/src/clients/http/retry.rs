//! When a service is asked again that could not answer now.
//!
//! Source: RFC 6585, 4 and RFC 9110, 10.2.3; for Kubernetes also <https://kubernetes.io/docs/concepts/cluster-administration/flow-control/>.

use super::Response;
use std::time::Duration;

/// How often a service is asked again that has too much to do.
const MOST: u32 = 6;
/// How often one that broke off at the question: that may be the question's fault.
const MOST_AFTER_ERROR: u32 = 2;
/// The longest pause that is made; who wants a longer one has refused.
const LONGEST: Duration = Duration::from_secs(60);

/// Returns how long to wait before retrying after this response, by `Retry-After` or exponential backoff, or `None` if it is final. `tries`
/// counts the retries so far.
pub fn pause(method: &str, answer: &Response, tries: u32) -> Option<Duration> {
    let wanted = answer.header("retry-after").and_then(|seconds| seconds.trim().parse().ok()).map(Duration::from_secs);
    // What makes something new may have made it, unless the service says that it did not begin.
    let may_be_done = method == "POST" && wanted.is_none();
    let most = match answer.status? {
        429 | 503 => MOST,
        500 if !may_be_done => MOST_AFTER_ERROR,
        502 | 504 if !may_be_done => MOST,
        _ => return None,
    };
    let pause = wanted.unwrap_or_else(|| Duration::from_millis(200) * 2_u32.saturating_pow(tries));
    (tries < most && pause <= LONGEST).then_some(pause)
}
