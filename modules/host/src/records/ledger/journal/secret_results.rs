//! Removes secrets from a result that the journal cannot encrypt.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::value::{Map, Value, private_keys};
use protocol::wire::Status;

/// The return values in which modules pass on the content of files.
const CONTENT_RETURNS: [&str; 5] = ["stdout", "stdout_lines", "stderr", "stderr_lines", "content"];

/// Redacts a response, and returns true if it had secrets.
pub(super) fn redact(returns: &mut Map, status: &mut Status) -> bool {
    let mut has_secrets = redact_returns(returns);
    if let Status::Failed(failure) = status {
        has_secrets |= redact_returns(&mut failure.returns);
    }
    has_secrets
}

fn redact_returns(returns: &mut Map) -> bool {
    let has_key =
        CONTENT_RETURNS.iter().filter_map(|name| returns.get(*name)?.as_str()).any(has_private_key);
    let mut has_secrets = false;
    for (name, value) in returns.iter_mut() {
        if has_key && name.as_str().is_some_and(|name| CONTENT_RETURNS.contains(&name)) {
            *value = std::mem::take(value).into_secret();
        }
        if value.has_secret() {
            (*value, has_secrets) = (Value::redacted(value), true);
        }
    }
    has_secrets
}

fn has_private_key(text: &str) -> bool {
    private_keys::is_in(text)
        || STANDARD
            .decode(text)
            .is_ok_and(|bytes| private_keys::is_in(&String::from_utf8_lossy(&bytes)))
}
