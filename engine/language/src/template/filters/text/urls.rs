//! Splits URLs as Python's `urlsplit` does.

use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

/// The parts of a URL. A part that it lacks is empty.
pub(crate) struct Url {
    pub(crate) scheme: String,
    pub(crate) netloc: String,
    path: String,
    query: String,
    fragment: String,
}

impl Url {
    pub(crate) fn split(text: &str) -> Url {
        let text = text.trim_start_matches(|c| c <= ' ').replace(['\t', '\r', '\n'], "");
        let (rest, fragment) = text.split_once('#').unwrap_or((&text, ""));
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let is_scheme = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
        };
        let (scheme, rest) =
            rest.split_once(':').filter(|(scheme, _)| is_scheme(scheme)).unwrap_or(("", rest));
        let (netloc, path) = rest
            .strip_prefix("//")
            .map_or(("", rest), |rest| rest.split_at(rest.find('/').unwrap_or(rest.len())));
        Url {
            scheme: scheme.to_lowercase(),
            netloc: netloc.into(),
            path: path.into(),
            query: query.into(),
            fragment: fragment.into(),
        }
    }
}

pub(super) fn urlsplit(value: &Value, call: &Call) -> Result<Value, Error> {
    let url = Url::split(&if value.truthy() { value.to_string() } else { String::new() });
    let (user_info, host) = url
        .netloc
        .rsplit_once('@')
        .map_or((None, url.netloc.as_str()), |(user, host)| (Some(user), host));
    let (username, password) = match user_info.and_then(|user| user.split_once(':')) {
        Some((username, password)) => (Some(username), Some(password)),
        None => (user_info, None),
    };
    let (hostname, port) = match host.strip_prefix('[').and_then(|host| host.split_once(']')) {
        Some((address, port)) => (address, port.strip_prefix(':').unwrap_or("")),
        None => host.split_once(':').unwrap_or((host, "")),
    };
    let parts = Value::map([
        ("fragment", Value::str(&url.fragment)),
        (
            "hostname",
            if hostname.is_empty() { Value::Null } else { Value::from(hostname.to_lowercase()) },
        ),
        ("netloc", Value::str(&url.netloc)),
        ("password", Value::from(password)),
        ("path", Value::str(&url.path)),
        ("port", port.parse::<i64>().map_or(Value::Null, Value::Int)),
        ("query", Value::str(&url.query)),
        ("scheme", Value::str(&url.scheme)),
        ("username", Value::from(username)),
    ]);
    match call.text(0, "query")? {
        Some(part) if !part.is_empty() => parts
            .get(&part)
            .cloned()
            .ok_or_else(|| template_error(format!("unknown URL component: {part}"))),
        _ => Ok(parts),
    }
}
