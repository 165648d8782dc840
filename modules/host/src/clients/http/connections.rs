//! A connection pool, so that many requests to one service need only one handshake.

use super::environment::env_var;
use super::proxy::AbsoluteTargetConnector;
use super::reason::ReasonPhraseRecorder;
use super::resolver::NameServiceResolver;
use super::unix_socket::{NoResolver, UnixConnector};
use super::{Pem, Request, tls};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use ureq::Body;
use ureq::http::{Request as HttpRequest, Response, Uri};
use ureq::unversioned::transport::{ConnectProxyConnector, Connector, TcpConnector};

/// The maximum number of idle connections in a pool. Concurrent requests each use their own
/// connection.
const MAX_IDLE_CONNECTIONS: usize = 32;

/// A pool of reusable connections. Clones share the pool, and the connections close when the last
/// clone is dropped.
#[derive(Clone, Default)]
pub struct ConnectionPool {
    idle: Arc<Mutex<Vec<(PoolKey, PooledClient)>>>,
    /// The Unix socket that replaces TCP, if any.
    socket: Option<PathBuf>,
    /// See [`Request::with_urllib_trust`].
    has_urllib_trust: bool,
}

impl Request {
    /// Trusts the servers that Ansible's `uri` does, which also reads the system's certificate
    /// directories and accepts a common name. The libraries for cloud APIs, Docker and Kubernetes
    /// are stricter. The request gets connections of its own.
    pub fn with_urllib_trust(mut self) -> Request {
        let socket = self.connections.and_then(|pool| pool.socket);
        self.connections =
            Some(ConnectionPool { socket, has_urllib_trust: true, ..ConnectionPool::default() });
        self
    }

    pub(super) fn has_urllib_trust(&self) -> bool {
        self.connections.as_ref().is_some_and(|pool| pool.has_urllib_trust)
    }

    /// Returns the file that replaces the system's CA bundle.
    pub(super) fn ca_file(&self) -> Option<PathBuf> {
        self.ca_path.clone().or_else(|| env_var(self, "SSL_CERT_FILE").map(PathBuf::from))
    }
}

impl std::fmt::Debug for ConnectionPool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Connections")
    }
}

/// The pool key: a connection is reused only for a request with identical settings.
#[derive(PartialEq)]
pub(super) struct PoolKey {
    origin: (Option<String>, Option<String>),
    proxy: Option<ureq::Proxy>,
    validate_certs: bool,
    ca_path: Option<PathBuf>,
    client_certificate: Option<(PathBuf, Option<PathBuf>)>,
    pem: Pem,
    server_name: Option<String>,
    idle_timeout: Duration,
    user_agent: String,
}

impl PoolKey {
    pub(super) fn of(request: &Request, uri: &Uri, proxy: Option<&ureq::Proxy>) -> PoolKey {
        PoolKey {
            origin: (
                uri.scheme_str().map(str::to_owned),
                uri.authority().map(|it| it.as_str().to_owned()),
            ),
            proxy: proxy.cloned(),
            validate_certs: request.validate_certs,
            ca_path: request.ca_file(),
            client_certificate: request.client_certificate.clone(),
            pem: request.pem.clone(),
            server_name: request.server_name.clone(),
            idle_timeout: request.idle_timeout,
            user_agent: request.agent.clone(),
        }
    }
}

impl ConnectionPool {
    /// Returns connections through a Unix socket. They are not reused, so they suit any request.
    pub fn through_socket(path: PathBuf) -> ConnectionPool {
        ConnectionPool { socket: Some(path), ..ConnectionPool::default() }
    }

    /// Removes and returns an idle connection with the same server and settings from the pool, if
    /// there is one.
    pub(super) fn take(&self, pool_key: &PoolKey) -> Option<PooledClient> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let index = idle.iter().rposition(|(key, _)| key == pool_key)?;
        Some(idle.swap_remove(index).1)
    }

    /// Returns a connection to the pool for reuse, unless the pool is full.
    pub(super) fn return_to_pool(&self, pool_key: PoolKey, client: PooledClient) {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.len() < MAX_IDLE_CONNECTIONS && self.socket.is_none() && !self.has_urllib_trust {
            idle.push((pool_key, client));
        }
    }
}

/// An HTTP client that holds one connection at a time.
pub(super) struct PooledClient {
    agent: ureq::Agent,
    /// Records the reason phrase of the response.
    pub(super) reason_phrase: ReasonPhraseRecorder,
}

impl PooledClient {
    /// Creates an HTTP client with the request's TLS settings and the proxy. `target_connector` is
    /// the URL prefix for the request line of plain HTTP through a proxy.
    pub(super) fn new(
        request: &Request,
        proxy: Option<ureq::Proxy>,
        target_connector: AbsoluteTargetConnector,
    ) -> PooledClient {
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .allow_non_standard_methods(true)
            .max_redirects(0)
            .user_agent(request.agent.as_str())
            .proxy(proxy)
            .build();
        let socket = request.connections.as_ref().and_then(|pool| pool.socket.clone());
        let connector =
            ().chain(ConnectProxyConnector::default())
                .chain(UnixConnector(socket.clone()))
                .chain(TcpConnector::default())
                .chain(tls::TlsConnector::of(request));
        let reason_phrase = ReasonPhraseRecorder::with_timeout(request.idle_timeout);
        let connector = connector.chain(reason_phrase.clone()).chain(target_connector);
        let agent = match socket {
            Some(_) => ureq::Agent::with_parts(config, connector, NoResolver),
            None => ureq::Agent::with_parts(config, connector, NameServiceResolver),
        };
        PooledClient { agent, reason_phrase }
    }

    /// Sends `http_request` with the body and timeouts of `request`.
    fn send_once(
        &self,
        request: &Request,
        http_request: HttpRequest<()>,
    ) -> Result<Response<Body>, ureq::Error> {
        self.reason_phrase.clear();
        let (total_timeout, connect_timeout) =
            (Some(request.timeout), Some(request.idle_timeout.min(request.timeout)));
        match &request.body {
            Some(body) => {
                let http_request =
                    self.agent.configure_request(http_request.map(|()| body.as_slice()));
                self.agent.run(
                    http_request
                        .timeout_global(total_timeout)
                        .timeout_connect(connect_timeout)
                        .build(),
                )
            }
            None => self.agent.run(
                self.agent
                    .configure_request(http_request)
                    .timeout_global(total_timeout)
                    .timeout_connect(connect_timeout)
                    .build(),
            ),
        }
    }
}

/// Sends a request over a pooled connection. Falls back to `new_client` if the pool has none, or if
/// that connection fails for a reason other than a timeout. Returns the client with the response.
pub(super) fn send_pooled(
    request: &Request,
    http_request: &HttpRequest<()>,
    pool: Option<&(&ConnectionPool, PoolKey)>,
    new_client: impl FnOnce() -> PooledClient,
) -> Result<(PooledClient, Response<Body>), ureq::Error> {
    if let Some(client) = pool.and_then(|(pool, pool_key)| pool.take(pool_key)) {
        match client.send_once(request, http_request.clone()) {
            Ok(response) => return Ok((client, response)),
            Err(timeout_error @ ureq::Error::Timeout(_)) => return Err(timeout_error),
            // The server may have closed the connection while it was idle.
            Err(_) => {}
        }
    }
    let client = new_client();
    let response = client.send_once(request, http_request.clone())?;
    Ok((client, response))
}

#[cfg(test)]
mod tests {
    use super::super::send_request;
    use super::*;
    use std::io::{BufRead, BufReader, Write};

    /// Starts a server that handles `most` requests per connection. Returns its URL and a count of
    /// accepted connections.
    fn serve(most: usize) -> (String, Arc<Mutex<usize>>) {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let connected = Arc::new(Mutex::new(0));
        let counted = connected.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let mut stream = stream.unwrap();
                *counted.lock().unwrap() += 1;
                let mut lines = BufReader::new(stream.try_clone().unwrap()).lines();
                for number in 0..most {
                    if lines
                        .by_ref()
                        .map_while(Result::ok)
                        .take_while(|line| !line.is_empty())
                        .count()
                        == 0
                    {
                        break;
                    }
                    write!(stream, "HTTP/1.1 200 Answer {number}\r\nContent-Length: 2\r\n\r\nok")
                        .unwrap();
                }
            }
        });
        (url, connected)
    }

    #[test]
    fn requests_share_one_connection() {
        for (most, wanted) in [(100, 1), (4, 5)] {
            let (url, connected) = serve(most);
            let connections = Some(ConnectionPool::default());
            let request = Request { use_proxy: false, connections, ..Request::get(&url) };
            for number in 0..20 {
                let answer = send_request(&request).unwrap();
                assert_eq!(
                    (answer.reason, &answer.body[..]),
                    (format!("Answer {}", number % most), &b"ok"[..])
                );
            }
            assert_eq!(*connected.lock().unwrap(), wanted);
            let other = Request { server_name: Some("other".into()), ..request.clone() };
            assert!(
                PoolKey::of(&other, &url.parse().unwrap(), None)
                    != PoolKey::of(&request, &url.parse().unwrap(), None)
            );
        }
    }
}
