//! Galaxy server configuration, from `ansible.cfg`, the environment and options, and HTTP requests
//! to those servers.

use host::clients::http::{self, Request, Response, may_forward_credentials, without_credentials};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::home::expand_home;
use serde_json::Value as Json;
use std::fmt;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The default server.
pub(crate) const DEFAULT_SERVER_URL: &str = "https://galaxy.ansible.com";
/// The maximum size of an API response, in bytes.
const MAX_RESPONSE_BYTES: u64 = 64 << 20;
/// The maximum number of attempts if the connection fails.
const MAX_ATTEMPTS: u32 = 3;

/// How to authenticate to a server.
#[derive(Clone, PartialEq, Eq)]
pub enum Login {
    /// No authentication.
    None,
    /// An API token.
    Token(String),
    /// A user name and password.
    Password(String, String),
    /// A refresh token that is exchanged for short-lived access tokens, as Automation Hub requires:
    /// the token URL, client ID and token. For a service account, the last is the client's secret.
    Exchanged(String, String, String),
}

// Keep credentials out of debug output.
impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Login::None { "None" } else { "…" })
    }
}

/// The OAuth grant with which `Login::Exchanged` obtains access tokens.
#[derive(Debug, Clone, Copy)]
enum Grant {
    RefreshToken,
    /// A service account: the credential is the client's secret.
    ClientCredentials,
}

/// An access token, or the reason why there is none.
struct AccessToken {
    value: Result<String>,
    expires: Option<Instant>,
}

impl fmt::Debug for AccessToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("…")
    }
}

/// A Galaxy server.
#[derive(Debug)]
pub struct Server {
    /// Its name in the configuration, or else its URL without credentials.
    pub name: String,
    /// Its URL, without a trailing slash.
    pub url: String,
    login: Login,
    validate_certs: bool,
    timeout: Duration,
    grant: Grant,
    /// The access token of `Login::Exchanged`, fetched on first use and when it expires.
    access_token: Mutex<Option<AccessToken>>,
}

/// The server options from the command line.
#[derive(Debug, Default, Clone)]
pub struct Options {
    /// The name of a configured server, or a URL.
    pub server: Option<String>,
    /// An API token.
    pub token: Option<String>,
    /// If true, TLS certificates are not verified (insecure).
    pub ignore_certs: bool,
    /// The response timeout, in seconds.
    pub timeout: Option<u64>,
}

/// Looks up a setting by environment variable, or else by section and key in `ansible.cfg`.
pub type SettingLookup<'a> = &'a dyn Fn(&str, &str, &str) -> Option<String>;

/// Returns the servers in the order in which they are queried.
///
/// # Errors
/// Fails if a listed server has no URL.
pub fn from_config(setting: SettingLookup<'_>, options: &Options) -> Result<Vec<Server>> {
    let is_true = |text: String| {
        matches!(text.to_lowercase().as_str(), "1" | "yes" | "true" | "on" | "y" | "t")
    };
    let ignore_certs = options.ignore_certs
        || setting("ANSIBLE_GALAXY_IGNORE", "galaxy", "ignore_certs").is_some_and(is_true);
    let seconds = |text: String| text.trim().parse::<u64>().ok();
    let timeout = options.timeout.or_else(|| {
        setting("ANSIBLE_GALAXY_SERVER_TIMEOUT", "galaxy", "server_timeout").and_then(seconds)
    });
    let timeout = timeout.unwrap_or(60);
    let list = setting("ANSIBLE_GALAXY_SERVER_LIST", "galaxy", "server_list").unwrap_or_default();
    let mut servers = Vec::new();
    for name in list.split(',').map(str::trim).filter(|name| !name.is_empty()) {
        let section = format!("galaxy_server.{name}");
        let server_setting = |key: &str| {
            let variable =
                format!("ANSIBLE_GALAXY_SERVER_{}_{}", name.to_uppercase(), key.to_uppercase());
            setting(&variable, &section, key)
                .map(|text| text.trim_matches(['"', '\'']).to_owned())
                .filter(|text| !text.is_empty())
        };
        let Some(url) = server_setting("url") else {
            let error = Diagnostic::input(format!("the galaxy server `{name}` has no URL"));
            return Err(Box::new(
                error
                    .note("it is listed in `server_list`")
                    .hint(format!("write `url = https://…` below `[{section}]` in `ansible.cfg`")),
            ));
        };
        let cli_token = options.token.clone().filter(|_| options.server.as_deref() == Some(name));
        // In the configuration, a user name takes precedence over a client secret, and that over a
        // token.
        let configured = |key: &str| server_setting(key).filter(|_| cli_token.is_none());
        let client_id = server_setting("client_id").unwrap_or_else(|| "cloud-services".into());
        let token = cli_token.clone().or_else(|| server_setting("token"));
        let mut grant = Grant::RefreshToken;
        let login = match (
            configured("username"),
            server_setting("auth_url"),
            configured("client_secret"),
            token,
        ) {
            (Some(user), ..) => {
                Login::Password(user, server_setting("password").unwrap_or_default())
            }
            (_, Some(auth_url), Some(secret), _) => {
                grant = Grant::ClientCredentials;
                Login::Exchanged(auth_url, client_id, secret)
            }
            (_, Some(auth_url), _, Some(token)) => Login::Exchanged(auth_url, client_id, token),
            (_, _, _, Some(token)) => Login::Token(token),
            (_, None, Some(_), _) => {
                let error = Diagnostic::input(format!(
                    "the galaxy server `{name}` has a `client_secret`, but no `auth_url`"
                ));
                return Err(Box::new(
                    error.hint("set `auth_url` to the URL that issues its tokens"),
                ));
            }
            _ => Login::None,
        };
        let validate_certs = !ignore_certs && server_setting("validate_certs").is_none_or(is_true);
        let timeout =
            Duration::from_secs(server_setting("timeout").and_then(seconds).unwrap_or(timeout));
        servers.push(Server { grant, ..Server::new(name, &url, login, validate_certs, timeout) });
    }
    let token = || {
        options.token.clone().or_else(|| stored_token(setting)).map_or(Login::None, Login::Token)
    };
    let standalone_server =
        |url: &str| Server::new(url, url, token(), !ignore_certs, Duration::from_secs(timeout));
    match &options.server {
        Some(requested) => match servers.iter().position(|server| server.matches(requested)) {
            Some(index) => Ok(vec![servers.swap_remove(index)]),
            None if requested.contains("://") => Ok(vec![standalone_server(requested)]),
            None => {
                let error = Diagnostic::new(
                    Kind::Usage,
                    format!("there is no galaxy server `{requested}`"),
                );
                let error = error
                    .suggest_similar(requested, servers.iter().map(|server| server.name.as_str()));
                Err(Box::new(error.hint(
                    "use a server from `server_list` in `ansible.cfg`, or specify a URL: `https://…`",
                )))
            }
        },
        None if servers.is_empty() => {
            let url = setting("ANSIBLE_GALAXY_SERVER", "galaxy", "server")
                .unwrap_or_else(|| DEFAULT_SERVER_URL.to_owned());
            Ok(vec![standalone_server(&url)])
        }
        None => Ok(servers),
    }
}

/// Reads the API token from the token file of `ansible-galaxy`, by default
/// `~/.ansible/galaxy_token`.
fn stored_token(setting: SettingLookup<'_>) -> Option<String> {
    let path = setting("ANSIBLE_GALAXY_TOKEN_PATH", "galaxy", "token_path")
        .unwrap_or_else(|| "~/.ansible/galaxy_token".into());
    let text = std::fs::read_to_string(expand_home(path)).ok()?;
    let token_file: std::collections::BTreeMap<String, serde_yaml::Value> =
        serde_yaml::from_str(&text).ok()?;
    token_file
        .get("token")
        .and_then(serde_yaml::Value::as_str)
        .filter(|token| !token.is_empty())
        .map(str::to_owned)
}

impl Server {
    fn new(name: &str, url: &str, login: Login, validate_certs: bool, timeout: Duration) -> Server {
        let url = url.trim().trim_end_matches('/').to_owned();
        Server {
            name: without_credentials(name.trim_end_matches('/')),
            url,
            login,
            validate_certs,
            timeout,
            grant: Grant::RefreshToken,
            access_token: Mutex::default(),
        }
    }

    /// Returns a server without credentials, for a URL that appears only in a requirement. Copies
    /// the timeout and certificate verification from `template`.
    pub fn anonymous(url: &str, template: Option<&Server>) -> Server {
        let (validate_certs, timeout) = template
            .map_or((true, Duration::from_secs(60)), |template| {
                (template.validate_certs, template.timeout)
            });
        Server::new(url, url, Login::None, validate_certs, timeout)
    }

    /// Returns true if this name or URL refers to the server.
    pub fn matches(&self, name_or_url: &str) -> bool {
        let name_or_url = name_or_url.trim_end_matches('/');
        let without_api_suffix = |url: &str| url.trim_end_matches("/api").to_owned();
        self.name == name_or_url || without_api_suffix(&self.url) == without_api_suffix(name_or_url)
    }

    /// Sends a GET request and parses the response as JSON. Returns `None` for status 404.
    ///
    /// # Errors
    /// Fails if the request fails or the response is not JSON.
    pub(crate) fn fetch_json(&self, url: &str) -> Result<Option<Json>> {
        match self.fetch_json_response(url)? {
            JsonResponse::Json(json) => Ok(Some(json)),
            JsonResponse::NotFound => Ok(None),
            JsonResponse::NotJson(error) => Err(error),
        }
    }

    /// Like [`Server::fetch_json`], for callers that can recover from a response that is not JSON.
    pub(super) fn fetch_json_response(&self, url: &str) -> Result<JsonResponse> {
        let response =
            self.send(Request { limit: MAX_RESPONSE_BYTES, ..self.build_request(url)? })?;
        match response.status {
            Some(200..300) => match serde_json::from_slice(&response.body) {
                Ok(json) => Ok(JsonResponse::Json(json)),
                Err(error) => Ok(JsonResponse::NotJson(Box::new(
                    self.server_error(url, &format!("the response is not JSON: {error}")),
                ))),
            },
            Some(404) => Ok(JsonResponse::NotFound),
            _ => Err(Box::new(self.http_error(url, &response))),
        }
    }

    /// Builds a GET request for `url`. Adds the server's credentials only if the URL is on the
    /// configured server.
    ///
    /// # Errors
    /// Fails if the refresh token cannot be exchanged for an access token.
    pub fn build_request(&self, url: &str) -> Result<Request> {
        let mut request = Request {
            timeout: self.timeout,
            validate_certs: self.validate_certs,
            ..Request::get(url)
        };
        request.agent = format!("engine/{}", env!("CARGO_PKG_VERSION"));
        if may_forward_credentials(&self.url, url) {
            let header = match &self.login {
                Login::None => None,
                Login::Token(token) => Some(format!("Token {token}")),
                Login::Password(user, password) => {
                    request.login = Some((user.clone(), password.clone()));
                    None
                }
                Login::Exchanged(auth_url, client_id, credential) => Some(format!(
                    "Bearer {}",
                    self.current_access_token(auth_url, client_id, credential)?
                )),
            };
            request.headers.extend(header.map(|value| ("Authorization".to_owned(), value)));
        }
        Ok(request)
    }

    /// Returns the cached access token, or a new one if it is about to expire.
    fn current_access_token(
        &self,
        auth_url: &str,
        client_id: &str,
        credential: &str,
    ) -> Result<String> {
        let mut cached = lock(&self.access_token);
        cached.take_if(|token| token.expires.is_some_and(|time| time <= Instant::now()));
        let request = || match self.request_access_token(auth_url, client_id, credential) {
            Ok((token, expires)) => AccessToken { value: Ok(token), expires },
            Err(error) => AccessToken { value: Err(error), expires: None },
        };
        cached.get_or_insert_with(request).value.clone()
    }

    /// Exchanges a refresh token or client secret for a short-lived access token at the OAuth
    /// endpoint `auth_url`. Returns it with the time at which to renew it.
    fn request_access_token(
        &self,
        auth_url: &str,
        client_id: &str,
        credential: &str,
    ) -> Result<(String, Option<Instant>)> {
        let (form, hint) = match self.grant {
            Grant::RefreshToken => (
                vec![
                    ("grant_type", "refresh_token"),
                    ("client_id", client_id),
                    ("refresh_token", credential),
                ],
                "the `token` may have expired: request a new one from its issuer",
            ),
            Grant::ClientCredentials => (
                vec![
                    ("grant_type", "client_credentials"),
                    ("client_id", client_id),
                    ("client_secret", credential),
                    ("scope", "api.console"),
                ],
                "check `client_id` and `client_secret`",
            ),
        };
        let fields: Vec<String> =
            form.iter().map(|(name, value)| format!("{name}={}", percent_encode(value))).collect();
        let body = fields.join("&");
        let headers =
            vec![("Content-Type".to_owned(), "application/x-www-form-urlencoded".to_owned())];
        let request = Request {
            timeout: self.timeout,
            validate_certs: self.validate_certs,
            limit: MAX_RESPONSE_BYTES,
            ..Request::get(auth_url)
        };
        let response = self.send(Request {
            method: "POST".into(),
            body: Some(body.into_bytes()),
            headers,
            ..request
        })?;
        let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        match json["access_token"].as_str().filter(|_| response.status == Some(200)) {
            Some(token) => {
                let lifetime = json["expires_in"]
                    .as_u64()
                    .map(|seconds| Duration::from_secs(seconds - seconds / 10));
                Ok((token.to_owned(), lifetime.and_then(|time| Instant::now().checked_add(time))))
            }
            None => {
                // The hint of `http_error` is about the Galaxy server's token.
                let error =
                    Diagnostic { hints: Vec::new(), ..self.http_error(auth_url, &response) };
                let reason = json["error_description"].as_str().or(json["error"].as_str());
                Err(Box::new(reason.into_iter().fold(error, Diagnostic::note).hint(hint)))
            }
        }
    }

    /// Sends a request and returns the response, whatever its status. Retries if the server is
    /// overloaded and, for GET, if the connection fails.
    ///
    /// # Errors
    /// Fails if the connection still fails on the last attempt.
    pub fn send(&self, request: Request) -> Result<Response> {
        self.send_with_retries(&request)
            .map_err(|why| Box::new(self.server_error(&request.url, &why)))
    }

    /// Like [`Server::send`], but an error is only the reason, so that the caller can word the
    /// message.
    pub(super) fn send_with_retries(&self, request: &Request) -> Result<Response, String> {
        for attempt in 0.. {
            let is_last = attempt + 1 >= MAX_ATTEMPTS || request.method != "GET";
            match http::send_request(request) {
                Ok(response) => {
                    match http::retry_delay(&response, request.method != "POST", false, attempt) {
                        Some(pause) => std::thread::sleep(pause),
                        None => return Ok(response),
                    }
                }
                Err(error) if is_last => return Err(error.reason().to_owned()),
                Err(_) => std::thread::sleep(http::backoff(attempt)),
            }
        }
        Err("it is overloaded".into())
    }

    /// Returns the error for an HTTP error response, with the server's own explanation and, for 401
    /// and 403, a hint about tokens.
    pub(super) fn http_error(&self, url: &str, response: &Response) -> Diagnostic {
        let error = self.server_error(
            url,
            &format!(
                "it responded with {} {}",
                response.status.unwrap_or_default(),
                response.reason
            ),
        );
        // Galaxy returns the details in an `errors` list.
        let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        let server_message = json["errors"]
            .as_array()
            .and_then(|errors| errors.first())
            .and_then(|e| e["detail"].as_str().or(e["title"].as_str()));
        let error = match server_message.or(json["detail"].as_str()) {
            Some(server_message) => error.note(format!(
                "the server's message: {}",
                server_message.chars().take(300).collect::<String>()
            )),
            None => error,
        };
        match (response.status, &self.login) {
            (Some(401 | 403), Login::None) => {
                error.hint(format!("set `token` under `[galaxy_server.…]` in `ansible.cfg`, or `--token`: {}", self.name))
            }
            (Some(401 | 403), _) => error.hint("its `token` in `ansible.cfg` is not accepted: it may have expired or belong to another server"),
            _ => error,
        }
    }

    /// Returns the error that this server cannot be used because of `why`, with passwords removed
    /// from its URLs.
    fn server_error(&self, url: &str, why: &str) -> Diagnostic {
        let error = Diagnostic::new(
            Kind::System,
            format!("the galaxy server {} cannot be used: {why}", self.name),
        );
        error.note(format!("request URL: {}", without_credentials(url)))
    }
}

/// A server's response to a request for JSON.
pub(super) enum JsonResponse {
    Json(Json),
    NotFound,
    NotJson(Box<Diagnostic>),
}

/// Percent-encodes a value for a form or a query string.
pub fn percent_encode(value: &str) -> String {
    formats::percent::encode(value)
}

/// Reads a signature from a local path, a `file://` URL or a web URL. Web requests use the settings
/// of `server`.
///
/// # Errors
/// Fails if the signature does not exist or the server cannot be reached.
pub(crate) fn read_signature(location: &str, server: &Server) -> Result<Vec<u8>> {
    if let Some(path) =
        location.strip_prefix("file://").or((!location.contains("://")).then_some(location))
    {
        let path = Path::new(path);
        return std::fs::read(path).map_err(|error| language::files::file_read_error(path, &error));
    }
    let response =
        server.send(Request { limit: MAX_RESPONSE_BYTES, ..server.build_request(location)? })?;
    if response.status == Some(200) {
        Ok(response.body.into_vec())
    } else {
        Err(Box::new(server.http_error(location, &response)))
    }
}
