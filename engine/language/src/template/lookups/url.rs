//! The `url` lookup: fetches a URL from the controller.

use super::{Lookup, Request};
use crate::template::values::convert::argument;
use crate::template::values::errors::template_error;
use host::clients::http;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use std::path::PathBuf;
use std::time::Duration;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[("url", url)];

fn url(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let whole = !flag(request, "split_lines", true)?;
    let mut out = Vec::new();
    for address in request.texts() {
        let body = fetch(request, &address)?;
        let text = byte_text::lossless(&body);
        match whole {
            true => out.push(Value::str(&text)),
            false => out.extend(text.lines().map(Value::str)),
        }
    }
    Ok(out)
}

/// Fetches a URL, including `file://`, with the lookup's options and returns the body. Fails on an
/// HTTP status of 300 or above.
fn fetch(request: &Request<'_>, address: &str) -> Result<Vec<u8>, Error> {
    let failed = |why: String| {
        template_error(format!("Failed lookup url for {}: {why}", http::without_password(address)))
    };
    if let Some(path) = address.strip_prefix("file://") {
        return std::fs::read(path).map_err(|e| failed(format!("<urlopen error {e}>")));
    }
    let text = |name| setting(request, name).map(|v| v.map(|v| v.to_string()));
    let seconds =
        text("timeout")?.and_then(|t| t.parse().ok()).filter(|t: &f64| *t > 0.0).unwrap_or(10.0);
    let headers = setting(request, "headers")?.unwrap_or_default();
    let login = text("username")?
        .map(|user| Ok::<_, Error>((user, text("password")?.unwrap_or_default())))
        .transpose()?;
    let http_request = http::Request {
        headers: headers
            .as_map()
            .into_iter()
            .flatten()
            .map(|(k, v)| (k.to_string(), v.to_string()))
            .collect(),
        timeout: Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX),
        validate_certs: flag(request, "validate_certs", true)?,
        use_proxy: flag(request, "use_proxy", true)?,
        redirects: match text("follow_redirects")?.as_deref() {
            Some("no" | "none" | "False") => http::Redirects::None,
            _ => http::Redirects::All,
        },
        login,
        ca_path: text("ca_path")?.map(PathBuf::from),
        use_netrc: flag(request, "use_netrc", true)?,
        agent: text("http_agent")?.unwrap_or_else(|| "ansible-httpget".into()),
        ..http::Request::get(address)
    };
    let answer = http::ask(&http_request).map_err(|error| match error {
        http::HttpError::Request(why) => failed(format!("<urlopen error {why}>")),
        broken @ http::HttpError::Broken { .. } => failed(broken.to_string()),
    })?;
    match answer.status {
        Some(status) if status >= 300 => {
            let address = http::without_password(address);
            Err(template_error(format!(
                "Received HTTP error for {address}: HTTP Error {status}: {}",
                answer.reason
            )))
        }
        _ => Ok(answer.body.into_vec()),
    }
}

/// Returns an option from the call, falling back to the variable `ansible_lookup_url_NAME`.
fn setting(request: &Request<'_>, name: &str) -> Result<Option<Value>, Error> {
    if let Some(given) = request.option(name)? {
        return Ok(Some(given).filter(|v| *v != Value::Null));
    }
    // The variable for `http_agent` has a different name.
    let name = if name == "http_agent" { "agent" } else { name };
    request.frame.lookup(&format!("ansible_lookup_url_{name}")).map(|v| argument(&v)).transpose()
}

/// Returns a boolean option, from the call or the variable `ansible_lookup_url_NAME`, or `other` if
/// it is not set.
fn flag(request: &Request<'_>, name: &str, other: bool) -> Result<bool, Error> {
    use protocol::arguments::FromValue;
    setting(request, name)?.map_or(Ok(other), |v| {
        bool::from_value(&v).map_err(|_| {
            template_error(format!(
                "the option `{name}` of the url lookup must be a boolean, not {v}"
            ))
        })
    })
}
