//! The `url` lookup: fetches a URL from the controller.

use super::settings::LookupOptions;
use super::{Lookup, LookupRequest};
use crate::configuration::OptionOrigin::{self, Argument, Env, Ini, Variable};
use crate::template::values::errors::template_error;
use host::clients::http;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use std::time::Duration;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[("url", url)];

/// Expands to the origins of an option, given its name, the suffix of its variable and key, and the
/// suffix of its environment variable.
macro_rules! origins {
    ($name:literal, $key:literal, $env:literal) => {
        &[
            Argument($name),
            Variable(concat!("ansible_lookup_url_", $key)),
            Env(concat!("ANSIBLE_LOOKUP_URL_", $env)),
            Ini("url_lookup", $key),
        ]
    };
}

type Origins = &'static [OptionOrigin<'static>];

const USER_AGENT: Origins = origins!("http_agent", "agent", "AGENT");
const CA_PATH: Origins = origins!("ca_path", "ca_path", "CA_PATH");
const CIPHERS: Origins = origins!("ciphers", "ciphers", "CIPHERS");
const FOLLOW_REDIRECTS: Origins =
    origins!("follow_redirects", "follow_redirects", "FOLLOW_REDIRECTS");
const FORCE: Origins = origins!("force", "force", "FORCE");
const FORCE_BASIC_AUTH: Origins =
    origins!("force_basic_auth", "force_basic_auth", "FORCE_BASIC_AUTH");
const TIMEOUT: Origins = origins!("timeout", "timeout", "TIMEOUT");
const UNIX_SOCKET: Origins = origins!("unix_socket", "unix_socket", "UNIX_SOCKET");
const UNREDIRECTED_HEADERS: Origins = &[
    Argument("unredirected_headers"),
    Variable("ansible_lookup_url_unredir_headers"),
    Env("ANSIBLE_LOOKUP_URL_UNREDIR_HEADERS"),
    Ini("url_lookup", "unredirected_headers"),
];
const USE_GSSAPI: Origins = origins!("use_gssapi", "use_gssapi", "USE_GSSAPI");
const USE_NETRC: Origins = origins!("use_netrc", "use_netrc", "USE_NETRC");

fn url(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    for (name, is_set) in [
        ("ciphers", settings.value(CIPHERS)?.is_some_and(|value| value.truthy())),
        ("unix_socket", settings.string(UNIX_SOCKET)?.is_some()),
        ("use_gssapi", settings.parse_as::<bool>(USE_GSSAPI)? == Some(true)),
    ] {
        if is_set {
            return Err(template_error(format!("the option `{name}` is not supported")));
        }
    }
    let keeps_whole_body = !settings.flag("split_lines", true)?;
    let mut out = Vec::new();
    for target_url in request.term_strings() {
        let body = fetch(&settings, &target_url)?;
        let text = byte_text::decode_lossless(&body);
        match keeps_whole_body {
            true => out.push(Value::str(&text)),
            false => out.extend(text.lines().map(Value::str)),
        }
    }
    Ok(out)
}

/// Fetches a URL, including `file://`, with the lookup's options and returns the body. Fails on an
/// HTTP status of 300 or above.
fn fetch(settings: &LookupOptions<'_>, target_url: &str) -> Result<Vec<u8>, Error> {
    let lookup_error = |reason: String| {
        template_error(format!(
            "Failed lookup url for {}: {reason}",
            http::without_credentials(target_url)
        ))
    };
    if let Some(path) = target_url.strip_prefix("file://") {
        return std::fs::read(path).map_err(|e| lookup_error(format!("<urlopen error {e}>")));
    }
    let seconds =
        settings.parse_as::<f64>(TIMEOUT)?.filter(|seconds| *seconds > 0.0).unwrap_or(10.0);
    let mut headers = settings
        .value(&[Argument("headers")])?
        .and_then(|it| it.as_map().cloned())
        .unwrap_or_default();
    if settings.parse_as::<bool>(FORCE)? == Some(true) {
        headers.entry(Value::str("Cache-Control")).or_insert_with(|| Value::str("no-cache"));
    }
    let password = settings.argument(&["password"])?.unwrap_or_default();
    let redirects = ["urllib2", "all", "safe", "yes", "True", "none", "no", "False"];
    let http_request = http::Request {
        headers: headers
            .iter()
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect(),
        timeout: Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX),
        validate_certs: settings.flag("validate_certs", true)?,
        use_proxy: settings.flag("use_proxy", true)?,
        redirects: match settings.choice(FOLLOW_REDIRECTS, &redirects)? {
            "no" | "none" | "False" => http::RedirectPolicy::None,
            _ => http::RedirectPolicy::All,
        },
        unredirected: settings.list(UNREDIRECTED_HEADERS)?.unwrap_or_default(),
        login: settings.argument(&["username"])?.map(|user| (user, password)),
        eager_login: settings.parse_as(FORCE_BASIC_AUTH)?.unwrap_or(false),
        ca_path: settings.path(CA_PATH)?,
        use_netrc: settings.parse_as(USE_NETRC)?.unwrap_or(true),
        agent: settings.string(USER_AGENT)?.unwrap_or_else(|| "ansible-httpget".into()),
        ..http::Request::get(target_url)
    }
    .with_urllib_trust();
    let response = http::send_request(&http_request).map_err(|error| match error {
        http::HttpError::Broken { .. } => lookup_error(error.to_string()),
        _ => lookup_error(format!("<urlopen error {}>", error.reason())),
    })?;
    match response.status {
        Some(status) if status >= 300 => {
            let target_url = http::without_credentials(target_url);
            Err(template_error(format!(
                "Received HTTP error for {target_url}: HTTP Error {status}: {}",
                response.reason
            )))
        }
        _ => Ok(response.body.into_vec()),
    }
}
