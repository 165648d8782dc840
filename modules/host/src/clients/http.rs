//! An HTTP client. Plans send only read-only requests; other requests are sent during apply.

mod authentication;
mod connections;
mod environment;
mod netrc;
mod proxy;
mod reason;
mod redirects;
mod resolver;
mod retry;
mod tls;
mod unix_socket;
mod urls;

pub use connections::ConnectionPool;
pub use environment::matches_no_proxy;
pub use retry::{MAX_ATTEMPTS, backoff, retry_delay};
pub use tls::{tls_handshake, verify_certificate_chain};
pub use urls::{
    Url, join_url, may_forward_credentials, parse_url, require_valid_url, url_credentials,
    without_credentials,
};

use crate::Host;
use crate::large_content::LargeContent;
use connections::{PoolKey, PooledClient};
use cookie_store::CookieStore;
use protocol::outcome::{Failure, ModuleError};
use std::io::Read;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use ureq::http::{Request as HttpRequest, Uri};
use urls::url_origin;

/// The default maximum response size in bytes.
const MAX_RESPONSE_BYTES: u64 = 64 << 30;
/// The redirect policy of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RedirectPolicy {
    /// Follows all redirects, as HTTP specifies.
    All,
    /// Behaves like Python's `urllib`: a modifying request is never resent.
    Plain,
    /// Follows no redirects.
    None,
}

/// An HTTP request and its client settings.
#[derive(Debug, Clone)]
pub struct Request {
    /// An `http`, `https` or `file` URL.
    pub url: String,
    /// The HTTP method, such as `GET` or `POST`.
    pub method: String,
    /// The request headers.
    pub headers: Vec<(String, String)>,
    /// The request body.
    pub body: Option<Vec<u8>>,
    /// The timeout for the whole request.
    pub timeout: Duration,
    /// How long to wait for the server, if less than `timeout`.
    pub idle_timeout: Duration,
    /// If true, the server's certificate is verified.
    pub validate_certs: bool,
    /// If true, the certificate of a server on this machine is not verified.
    pub trusts_loopback: bool,
    /// If true, the proxy environment variables are honoured.
    pub use_proxy: bool,
    /// The redirect policy.
    pub redirects: RedirectPolicy,
    /// The user name and password.
    pub login: Option<(String, String)>,
    /// If true, the credentials are sent preemptively. Otherwise they are sent only after a
    /// challenge, using the scheme that the server requests.
    pub eager_login: bool,
    /// A file of CA certificates to trust instead of the system's.
    pub ca_path: Option<PathBuf>,
    /// The paths of the client certificate and, if it is in a separate file, its key.
    pub client_certificate: Option<(PathBuf, Option<PathBuf>)>,
    /// Trusted certificates and the client certificate, given in memory instead of as files.
    pub pem: Pem,
    /// The `User-Agent` value.
    pub agent: String,
    /// If true, a compressed response is decompressed.
    pub decompress: bool,
    /// The names of headers that are dropped when following a redirect.
    pub unredirected: Vec<String>,
    /// If true and no other credentials are given, uses the host's credentials from `.netrc`.
    pub use_netrc: bool,
    /// Variables that override the process environment, for proxies and the location of `.netrc`.
    pub environment: Vec<(String, String)>,
    /// The proxy to use, overriding the environment.
    pub proxy: Option<String>,
    /// The name expected in the server's certificate, if it differs from the URL's host.
    pub server_name: Option<String>,
    /// The maximum response size in bytes.
    pub limit: u64,
    /// A pool of connections to reuse. Only for read-only requests, because a request on a pooled
    /// connection may be sent twice.
    pub connections: Option<ConnectionPool>,
}

impl Request {
    /// Creates a `GET` request with the defaults of Ansible's modules.
    pub fn get(url: &str) -> Request {
        Request {
            url: url.trim().to_string(),
            method: "GET".to_string(),
            headers: Vec::new(),
            body: None,
            timeout: Duration::from_secs(30),
            idle_timeout: Duration::MAX,
            validate_certs: true,
            trusts_loopback: false,
            use_proxy: true,
            redirects: RedirectPolicy::All,
            login: None,
            eager_login: true,
            ca_path: None,
            client_certificate: None,
            pem: Pem::default(),
            agent: "ansible-httpget".to_string(),
            decompress: true,
            unredirected: Vec::new(),
            use_netrc: false,
            environment: Vec::new(),
            proxy: None,
            server_name: None,
            limit: MAX_RESPONSE_BYTES,
            connections: None,
        }
    }
}

/// Certificates and keys in PEM format.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Pem {
    /// CA certificates to trust instead of the system's.
    pub authorities: Option<Vec<u8>>,
    /// The client certificate and its key.
    pub client: Option<(Vec<u8>, Vec<u8>)>,
}

impl std::fmt::Debug for Pem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "Pem {{ authorities: {}, client: {} }}",
            self.authorities.is_some(),
            self.client.is_some()
        )
    }
}

/// An HTTP response.
#[derive(Debug, Clone, Default)]
pub struct Response {
    /// The status code, or `None` for a `file` URL.
    pub status: Option<u16>,
    /// The reason phrase.
    pub reason: String,
    /// The final URL, after redirects.
    pub url: String,
    /// The headers in order, with lowercase names.
    pub headers: Vec<(String, String)>,
    /// The names and values of the cookies that this response and the redirects before it have set.
    pub cookies: Vec<(String, String)>,
    /// The response body.
    pub body: LargeContent,
}

impl Response {
    /// Returns all values of a header, joined by commas.
    pub fn header(&self, name: &str) -> Option<String> {
        let values: Vec<&str> =
            self.headers.iter().filter(|(n, _)| n == name).map(|(_, v)| v.as_str()).collect();
        (!values.is_empty()).then(|| values.join(", "))
    }

    /// Returns the media type in lower case, and the character set if the server names one.
    pub fn content_type(&self) -> (String, Option<String>) {
        let mut parsed =
            mailparse::parse_content_type(&self.header("content-type").unwrap_or_default());
        (parsed.mimetype, parsed.params.remove("charset"))
    }

    /// Returns the file name that the server suggests, which may contain slashes.
    pub fn suggested_file_name(&self) -> Option<String> {
        mailparse::parse_content_disposition(&self.header("content-disposition")?)
            .params
            .remove("filename")
    }
}

impl Host {
    /// Sends an HTTP request, or reads a `file://` URL. In a plan, only `GET`, `HEAD` and `OPTIONS`
    /// are sent. As in Ansible, a request does not count as a change to this host, so none is
    /// recorded.
    ///
    /// # Errors
    /// Returns a failure with `status` -1 if the server does not respond. In a plan, returns
    /// `ModuleError::Unknown` if the request was not sent, or if the server does not respond and
    /// earlier tasks may start it.
    pub fn fetch(&mut self, request: &Request) -> Result<Response, ModuleError> {
        if let Some(path) = request.url.strip_prefix("file://") {
            let path = PathBuf::from(formats::percent::decode(path));
            self.inherit_privacy(&path);
            let body = self
                .files()
                .read_large(&path)?
                .ok_or_else(|| ModuleError::failed(format!("{} does not exist", path.display())))?;
            return Ok(Response { url: request.url.clone(), body, ..Response::default() });
        }
        (self.http_client.check_url)(&request.url)?;
        if !matches!(request.method.as_str(), "GET" | "HEAD" | "OPTIONS") {
            if !self.is_live() {
                self.record_unanswered_command();
                self.overlay.pending.has_unobserved_query = true;
                return Err(ModuleError::Unknown(format!(
                    "the response to {} {}",
                    request.method,
                    url_origin(&request.url)
                )));
            }
            self.require_approval()?;
        }
        let request = Request { environment: self.programs.environment.clone(), ..request.clone() };
        self.connect_unless_silent(&url_origin(&request.url), |host| {
            let failure = |error: String| Failure::new(error).with("status", -1);
            (host.http_client.send)(&request.with_urllib_trust())
                .map_err(|error| host.defer_failure(failure(error.to_string())))
        })
    }

    /// Sends a request that the caller guarantees is read-only, whatever its method, in plans too.
    /// Retries while the service is overloaded.
    ///
    /// # Errors
    /// See [`Host::fetch`].
    pub fn send_read_only(&mut self, request: &Request) -> Result<Response, ModuleError> {
        (self.http_client.check_url)(&request.url)?;
        for retries in 0.. {
            let timeout =
                self.time_left().map_or(request.timeout, |left| left.min(request.timeout));
            let request = Request {
                timeout,
                environment: self.programs.environment.clone(),
                ..request.clone()
            };
            let response = (self.http_client.send)(&request).map_err(|error| {
                let hint = format!(
                    "the request went to {}: is that the right server, and is it running?",
                    url_origin(&request.url)
                );
                self.defer_failure(Failure::new(error.to_string()).hint(hint).with("status", -1))
            })?;
            match retry_delay(&response, request.method != "POST", false, retries) {
                Some(pause) if self.time_left().is_none_or(|left| left > pause) => {
                    self.sleep(pause)?
                }
                _ => return Ok(response),
            }
        }
        Err(ModuleError::failed("the service is overloaded"))
    }

    /// Sends a modifying request with retries, as part of a recorded change. In a plan, sends
    /// nothing and returns `None`.
    ///
    /// # Errors
    /// See [`Host::fetch`].
    pub fn http_modify(&mut self, request: &Request) -> Result<Option<Response>, ModuleError> {
        if !self.is_live() {
            return Ok(None);
        }
        self.require_approval()?;
        self.send_read_only(request).map(Some)
    }

    /// Downloads the content at a URL, validating certificates.
    ///
    /// # Errors
    /// Fails like [`Host::fetch`], and if the status is not 200.
    pub fn download(&mut self, url: &str) -> Result<LargeContent, ModuleError> {
        self.download_with_tls_option(url, true)
    }

    /// Downloads the content at a URL, with a timeout of five minutes and any credentials from
    /// `.netrc`.
    ///
    /// # Errors
    /// See [`Host::download`].
    pub fn download_with_tls_option(
        &mut self,
        url: &str,
        validate_certs: bool,
    ) -> Result<LargeContent, ModuleError> {
        let response = self.fetch(&Request {
            timeout: Duration::from_secs(300),
            validate_certs,
            use_netrc: true,
            ..Request::get(url)
        })?;
        match response.status {
            Some(200) | None => Ok(response.body),
            Some(status) => {
                let failure = Failure::new(format!(
                    "Failed to download {}: {status} {}",
                    without_credentials(url),
                    response.reason
                ));
                Err(self.defer_failure(failure.with("status_code", i64::from(status))))
            }
        }
    }

    /// In a plan, turns a failure into `ModuleError::Unknown` if earlier tasks might prevent it
    /// through their effects on other hosts and services. Otherwise returns the failure itself.
    pub fn defer_failure(&self, failure: Failure) -> ModuleError {
        if self.earlier_tasks_may_fix() && !failure.is_invalid_argument() {
            ModuleError::Unknown(format!("currently fails: {}", failure.message))
        } else {
            failure.into()
        }
    }

    /// Converts a failure like `defer_failure`, except that it stays a failure for a check-mode
    /// task within a real run.
    pub fn defer_failure_in_plan(&self, failure: Failure) -> ModuleError {
        if self.run.is_check_only { failure.into() } else { self.defer_failure(failure) }
    }
}

/// The entry points of the HTTP client. With TLS and the URL parser it would make up a fifth of the
/// core agent, so `Host` reaches it only through these pointers.
pub(crate) struct Client {
    check_url: fn(&str) -> Result<(), Failure>,
    pub(crate) send: fn(&Request) -> Result<Response, HttpError>,
}

impl Client {
    pub(crate) const FULL: Client = Client { check_url: require_valid_url, send: send_request };
    pub(crate) const NONE: Client = Client {
        check_url: |_| Ok(()),
        send: |_| Err(HttpError::Request("this agent has no HTTP client".to_owned())),
    };
}

/// The reason why a request produced no response.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// The server did not respond, or there was an HTTP or TLS protocol error.
    #[error("Request failed: {0}")]
    Request(String),
    /// The server's host name has no address.
    #[error("Request failed: {}", self.reason())]
    HostNotFound,
    /// The response started but could not be read to the end.
    #[error("HTTP Error while fetching {url}: Incomplete read, {why}")]
    Broken {
        /// The URL, without credentials.
        url: String,
        /// The cause.
        why: String,
    },
}

impl HttpError {
    /// Returns the reason alone.
    pub fn reason(&self) -> &str {
        match self {
            HttpError::Request(why) | HttpError::Broken { why, .. } => why,
            HttpError::HostNotFound => "the host name is not known",
        }
    }
}

impl From<ureq::Error> for HttpError {
    fn from(error: ureq::Error) -> HttpError {
        match error {
            ureq::Error::HostNotFound => HttpError::HostNotFound,
            other => HttpError::Request(error_message(other)),
        }
    }
}

impl From<String> for HttpError {
    fn from(why: String) -> HttpError {
        HttpError::Request(why)
    }
}

/// Turns an error of the HTTP client into a message for users.
fn error_message(error: ureq::Error) -> String {
    match error {
        // The libraries' message for this error is aimed at server developers.
        ureq::Error::Io(e) if e.kind() == std::io::ErrorKind::UnexpectedEof => {
            "the server closed the connection too early".to_string()
        }
        ureq::Error::Io(e) => {
            let tls_error = e.get_ref().and_then(|cause| cause.downcast_ref());
            tls_error.map_or_else(|| e.to_string(), tls::describe_error)
        }
        ureq::Error::ConnectionFailed => "connection refused".to_string(),

        ureq::Error::Other(e) => e.to_string(),
        e => e.to_string(),
    }
}

/// Sends an HTTP request from this machine, whatever the method. Follows redirects, and answers a
/// 401 challenge once if it has credentials.
///
/// # Errors
/// Fails if the URL is invalid, the server is unreachable, or the response cannot be read.
pub fn send_request(request: &Request) -> Result<Response, HttpError> {
    let cookies = &mut CookieStore::new();
    let login = request.login.clone().or_else(|| url_credentials(&request.url));
    let Some((user, password)) = login else {
        let Some((user, password)) = netrc::credentials(request) else {
            return send_following_redirects(request, None, cookies);
        };
        let mut request = request.clone();
        request.headers.retain(|(name, _)| !name.eq_ignore_ascii_case("authorization"));
        return send_following_redirects(
            &request,
            Some(authentication::basic_authorization(&user, &password)),
            cookies,
        );
    };
    let first_response = send_following_redirects(
        request,
        request.eager_login.then(|| authentication::basic_authorization(&user, &password)),
        cookies,
    )?;
    let url_without_password = without_credentials(&request.url);
    // Do not send the password after a redirect to another origin.
    let may_authenticate = may_forward_credentials(&url_without_password, &first_response.url)
        && !(first_response.url != url_without_password
            && request.unredirected.iter().any(|name| name.eq_ignore_ascii_case("authorization")));
    if first_response.status != Some(401) || !may_authenticate {
        return Ok(first_response);
    }
    let challenges: Vec<&str> = first_response
        .headers
        .iter()
        .filter(|(name, _)| name == "www-authenticate")
        .map(|(_, value)| value.as_str())
        .collect();
    let sent_url = parse_url(&first_response.url)?;
    let target = &sent_url[url::Position::BeforePath..url::Position::AfterQuery];
    match authentication::answer_challenge(&challenges, (&user, &password), &request.method, target)
    {
        Some(authorization) if !(request.eager_login && authorization.starts_with("Basic")) => {
            send_following_redirects(
                &Request { url: first_response.url.clone(), ..request.clone() },
                Some(authorization),
                cookies,
            )
        }
        _ => Ok(first_response),
    }
}

/// Sends a request with an optional `Authorization` value, and follows redirects within the
/// request's timeout.
fn send_following_redirects(
    request: &Request,
    authorization: Option<String>,
    cookies: &mut CookieStore,
) -> Result<Response, HttpError> {
    let mut request = Request { url: without_credentials(&request.url), ..request.clone() };
    request.headers.splice(0..0, authorization.map(|value| ("Authorization".to_owned(), value)));
    let deadline = Instant::now() + request.timeout;
    for _ in 0..=redirects::MAX_REDIRECTS {
        let started = Instant::now();
        let url = parse_url(&request.url)?;
        let response = exchange(&request, &url, cookies);
        // The path and the query are left out because webhooks and signed URLs keep their secrets
        // there.
        let status = response.as_ref().ok().and_then(|response| response.status);
        tracing::debug!(method = request.method, server = url_origin(&request.url), ?status, elapsed = ?started.elapsed(), "HTTP request");
        let response = response?;
        match redirects::next_request(
            &request,
            response.status.unwrap_or_default(),
            response.header("location").as_deref(),
        ) {
            None => return Ok(response),
            Some(next) => {
                if url.scheme() == "https" && !parse_url(&next.url)?.scheme().eq("https") {
                    // Even a cookie that is not marked `Secure` may be a login.
                    cookies.clear();
                }
                request =
                    Request { timeout: deadline.saturating_duration_since(Instant::now()), ..next }
            }
        }
    }
    Err(format!("more than {} redirects", redirects::MAX_REDIRECTS).into())
}

/// Sends one request, through a proxy if one applies, and reads the whole response. Does not follow
/// redirects.
fn exchange(
    request: &Request,
    url: &Url,
    cookies: &mut CookieStore,
) -> Result<Response, HttpError> {
    let unverified = (request.trusts_loopback && urls::is_loopback(url))
        .then(|| Request { validate_certs: false, ..request.clone() });
    let request = unverified.as_ref().unwrap_or(request);
    let uri: Uri = url.as_str().parse().map_err(|error| format!("invalid URL: {error}"))?;
    let proxy = environment::select_proxy(request, &uri)?;
    let proxied = proxy.as_ref().and_then(|proxy| proxy::ProxiedRequest::of(&uri, proxy));
    let proxy = proxy.filter(|_| proxied.is_none());
    let pool = request
        .connections
        .as_ref()
        .filter(|_| proxied.is_none())
        .map(|pool| (pool, PoolKey::of(request, &uri, proxy.as_ref())));
    let (uri, proxy_headers, target_connector) = proxied.map_or_else(
        || (uri, Vec::new(), proxy::AbsoluteTargetConnector::default()),
        |it| (it.uri, it.headers, it.target_connector),
    );
    let mut http_request = HttpRequest::builder().method(request.method.as_str()).uri(uri);
    let has_header =
        |wanted: &str| request.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(wanted));
    let pairs = cookies.get_request_values(url).map(|(name, value)| format!("{name}={value}"));
    let cookie = pairs.collect::<Vec<_>>().join("; ");
    if !cookie.is_empty() && !has_header("cookie") {
        http_request = http_request.header("Cookie", cookie);
    }
    if request.decompress && !has_header("accept-encoding") {
        http_request = http_request.header("Accept-Encoding", "gzip");
    }
    for (name, value) in &request.headers {
        http_request = http_request.header(name, value);
    }
    // A `Host` header set by the task takes precedence.
    for (name, value) in proxy_headers.iter().filter(|(name, _)| !has_header(name)) {
        http_request = http_request.header(*name, value);
    }
    let http_request = http_request.body(()).map_err(|e| e.to_string())?;
    let new_client = || PooledClient::new(request, proxy.clone(), target_connector.clone());
    let (client, mut http_response) =
        connections::send_pooled(request, &http_request, pool.as_ref(), new_client)?;
    let headers = http_response
        .headers()
        .iter()
        .map(|(n, v)| (n.as_str().to_string(), String::from_utf8_lossy(v.as_bytes()).into_owned()));
    let mut response = Response {
        status: Some(http_response.status().as_u16()),
        reason: client.reason_phrase.recorded().unwrap_or_else(|| {
            http_response.status().canonical_reason().unwrap_or_default().to_string()
        }),
        url: request.url.clone(),
        headers: headers.collect(),
        ..Response::default()
    };
    let new_cookies = response.headers.iter().filter(|(name, _)| name == "set-cookie");
    let new_cookies = new_cookies.filter_map(|(_, value)| value.parse().ok());
    cookies.store_response_cookies(new_cookies, url);
    response.cookies =
        cookies.iter_unexpired().map(|it| (it.name().to_owned(), it.value().to_owned())).collect();
    let incomplete_read = |why: String| HttpError::Broken { url: request.url.clone(), why };
    let body =
        LargeContent::read(http_response.body_mut().with_config().limit(request.limit).reader())
            .map_err(|e| incomplete_read(error_message(e.into())))?;
    let is_gzipped = request.decompress
        && !body.is_empty()
        && response.header("content-encoding").is_some_and(|e| e.eq_ignore_ascii_case("gzip"));
    response.body = if is_gzipped {
        gunzip(&body, request.limit).map_err(|e| incomplete_read(e.to_string()))?
    } else {
        body
    };
    drop(http_response);
    if let Some((pool, pool_key)) = pool {
        pool.return_to_pool(pool_key, client);
    }
    Ok(response)
}

/// Decompresses a gzip body, and fails if it exceeds `limit` bytes.
fn gunzip(body: &[u8], limit: u64) -> std::io::Result<LargeContent> {
    let out = LargeContent::read(flate2::read::MultiGzDecoder::new(body).take(limit + 1))?;
    if out.len() as u64 > limit {
        return Err(std::io::Error::other(format!("the response is larger than {limit} bytes")));
    }
    Ok(out)
}

#[cfg(test)]
mod tests;
