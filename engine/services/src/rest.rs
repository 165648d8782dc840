//! A generic client for JSON APIs over HTTP.

use crate::xml::XmlResponse;
use crate::{Environment, Failure, Result, retry};
use host::clients::http::{Request, Response, parse_url};
use serde_json::Value as Json;
use std::path::PathBuf;
use std::time::Duration;

/// A client for one service.
pub struct Api<'a> {
    /// The service's name in error messages.
    pub name: &'static str,
    /// The base URL that paths are appended to.
    pub root: String,
    /// Request headers, including credentials.
    pub headers: Vec<(String, String)>,
    /// Whether to verify the server's TLS certificate.
    pub validate_certs: bool,
    /// A CA bundle to use instead of the system's trust store.
    pub ca_path: Option<PathBuf>,
    /// The paths of the client certificate and, if stored separately, its key.
    pub client_certificate: Option<(PathBuf, Option<PathBuf>)>,
    /// Normally retryable HTTP statuses that are final for this service.
    pub settled: &'static [u16],
    /// The request timeout.
    pub timeout: Duration,
    /// The process environment.
    pub around: &'a Environment,
}

impl<'a> Api<'a> {
    /// Returns an unauthenticated client for the service at the base URL `root`, with a timeout of
    /// 60 seconds.
    pub fn new(
        name: &'static str,
        root: impl Into<String>,
        environment: &'a Environment,
    ) -> Api<'a> {
        Api {
            name,
            root: root.into(),
            headers: Vec::new(),
            validate_certs: true,
            ca_path: None,
            client_certificate: None,
            settled: &[],
            timeout: Duration::from_secs(60),
            around: environment,
        }
    }

    /// Adds an `Authorization: Bearer` header with this token.
    #[must_use]
    pub fn with_bearer_token(mut self, token: &str) -> Api<'a> {
        self.headers.push(("Authorization".into(), format!("Bearer {token}")));
        self
    }

    /// Sends a GET for a path below the base URL, or for a full URL, and returns the parsed JSON.
    ///
    /// # Errors
    /// The service is unreachable, returns an error, or responds with invalid JSON.
    pub fn get(&self, path: &str) -> Result<Json> {
        crate::parse_json_body(&self.send("GET", path, None)?)
    }

    /// Sends a request with retries; `body` is a media type and content. Credentials are sent only
    /// to URLs below the service's own base URL. The statuses in `self.settled` are not retried.
    ///
    /// # Errors
    /// There is no response, or its status is 300 or more.
    pub fn send(&self, method: &str, path: &str, body: Option<(&str, String)>) -> Result<Response> {
        let root = self.root.trim_end_matches('/');
        let url = if path.starts_with("http") { path.to_owned() } else { format!("{root}{path}") };
        // Never send credentials elsewhere, even if a response links to the next page there.
        let is_same_service = is_under_base_url(root, &url);
        let mut headers = if is_same_service { self.headers.clone() } else { Vec::new() };
        headers.extend(
            body.iter()
                .map(|(media_type, _)| ("Content-Type".to_owned(), (*media_type).to_owned())),
        );
        let request = Request {
            method: method.into(),
            headers,
            body: body.map(|(_, body)| body.into_bytes()),
            validate_certs: self.validate_certs,
            ca_path: self.ca_path.clone(),
            client_certificate: self.client_certificate.clone().filter(|_| is_same_service),
            timeout: self.timeout,
            agent: concat!("engine/", env!("CARGO_PKG_VERSION")).into(),
            ..Request::get(&url)
        };
        let response = retry::send_with_retries(
            &request,
            self.around,
            |response| response.status.is_some_and(|status| self.settled.contains(&status)),
            |_| false,
        )?;
        let status = response.status.unwrap_or_default();
        if status < 300 {
            return Ok(response);
        }
        let display_path = path.split('?').next().unwrap_or_default();
        let failure = Failure::new(format!(
            "{} rejected the request for {display_path}: {status} {}",
            self.name, response.reason
        ));
        let server_message = error_message(&response.body);
        let failure = Failure {
            status: response.status,
            code: error_reason(&response.body),
            ..if server_message.is_empty() { failure } else { failure.note(server_message) }
        };
        Err(Box::new(match status {
            401 | 403 if self.headers.is_empty() => failure,
            401 | 403 => failure.hint("check the credentials and their read permissions"),
            _ => failure,
        }))
    }

    /// Fetches pages starting at `path`: `handle_page` handles each one and returns the next page's
    /// path, or `None` after the last.
    ///
    /// # Errors
    /// Same as [`Api::get`]. Also fails if `handle_page` does, or if a page links to itself as the
    /// next page.
    pub fn for_each_page(
        &self,
        path: &str,
        mut handle_page: impl FnMut(Json) -> Result<Option<String>>,
    ) -> Result<()> {
        let mut current = path.to_owned();
        loop {
            match handle_page(self.get(&current)?)? {
                None => return Ok(()),
                Some(next_path) if next_path == current => {
                    return Err(Box::new(Failure::new(format!(
                        "{} keeps returning the same page",
                        self.name
                    ))));
                }
                Some(next_path) => current = next_path,
            }
        }
    }

    /// Collects the items under `key` from all pages of a list; `next` returns the path of the page
    /// after a given one.
    ///
    /// # Errors
    /// Same as [`Api::for_each_page`].
    pub fn collect_pages(
        &self,
        path: &str,
        key: &str,
        next: impl Fn(&Json) -> Option<String>,
    ) -> Result<Vec<Json>> {
        let mut items = Vec::new();
        self.for_each_page(path, |mut page| {
            let next_path = next(&page);
            match page.get_mut(key).map(Json::take) {
                Some(Json::Array(found)) => items.extend(found),
                _ => {
                    return Err(Box::new(
                        Failure::new(format!("{} returned no `{key}`", self.name))
                            .note(format!("the request was sent to {path}")),
                    ));
                }
            }
            Ok(next_path)
        })?;
        Ok(items)
    }
}

/// Returns true if `url` is below the base URL `root`. Schemes and host names are case-insensitive,
/// and a default port may be spelled out, as in Azure's links to the next page.
fn is_under_base_url(root: &str, url: &str) -> bool {
    let (Ok(root), Ok(url)) = (parse_url(root), parse_url(url)) else { return false };
    let rest = url.as_str().strip_prefix(root.as_str().trim_end_matches('/'));
    rest.is_some_and(|rest| rest.starts_with(['/', '?']))
}

/// Extracts the machine-readable reason from an error response of a Google API.
fn error_reason(body: &[u8]) -> Option<String> {
    let json: Json = serde_json::from_slice(body).ok()?;
    let mut entries = ["/error/details", "/error/errors"]
        .into_iter()
        .filter_map(|list| json.pointer(list)?.as_array())
        .flatten();
    entries.find_map(|entry| entry.get("reason")?.as_str()).map(str::to_owned)
}

/// Returns `path` with the query string of the next-page URL `next`, whose host is ignored: behind
/// a proxy, services report another one.
pub fn next_page_path(path: &str, next: Option<&Json>) -> Option<String> {
    let (_, query) = next?.as_str()?.split_once('?')?;
    Some(format!("{}?{query}", path.split('?').next().unwrap_or_default()))
}

/// Extracts the message from an error response's body (JSON, SOAP fault or plain text), cut to 300
/// characters.
fn error_message(body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    let json: Json = serde_json::from_str(&text).unwrap_or_default();
    let pointers = [
        "/error/message",
        "/error_description",
        "/message",
        "/detail",
        "/errors/0/reason",
        "/error",
    ];
    let json_message = pointers
        .iter()
        .find_map(|json_pointer| json.pointer(json_pointer)?.as_str())
        .map(str::to_owned);
    // SOAP services put the message in a fault element.
    let fault = || {
        let response = XmlResponse::parse(body).ok()?;
        let detail = || {
            let (name, id) =
                response.children(response.element_at(&["Body", "Fault", "detail"])?).next()?;
            Some(format!("{name} {}", response.all_text(id)).trim().to_owned())
        };
        response.text_at(&["Body", "Fault", "faultstring"]).or_else(detail)
    };
    json_message
        .or_else(fault)
        .unwrap_or_else(|| text.trim().to_owned())
        .chars()
        .take(300)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_sent_only_below_the_base_url() {
        for (url, expected) in [
            ("https://a.example/v1/x", true),
            ("https://A.example:443/v1?page=2", true),
            ("https://a.example:8443/v1/x", false),
            ("https://a.example:80/v1/x", false),
            ("http://a.example:443/v1/x", false),
            ("https://a.example.org/v1/x", false),
            ("https://a.example:443@b.example/v1/x", false),
            ("https://a.example/v10", false),
        ] {
            assert_eq!(is_under_base_url("https://a.example/v1", url), expected, "{url}");
        }
    }

    #[test]
    fn error_response_messages() {
        assert_eq!(error_message(br#"{"error": {"code": 403, "message": "No."}}"#), "No.");
        assert_eq!(error_message(br#"{"id": "x", "message": "Unable"}"#), "Unable");
        assert_eq!(error_message(b" <html> "), "<html>");
        let fault = b"<e:Envelope xmlns:e='s'><e:Body><e:Fault><faultstring>Login failure</faultstring></e:Fault></e:Body></e:Envelope>";
        assert_eq!(error_message(fault), "Login failure");
        assert_eq!(
            next_page_path("/a?b=1", Some(&"http://elsewhere/x/a?b=1&page=2".into())).as_deref(),
            Some("/a?b=1&page=2")
        );
        assert_eq!(next_page_path("/a", Some(&Json::Null)), None);
    }
}
