//! Sends plain HTTP requests through a proxy, using the absolute URL as the request target (RFC
//! 9112, 3.2.2). Proxies usually refuse tunnels to ports other than the HTTPS port, so only TLS
//! connections are tunnelled.

use crate::clients::http::authentication;
use ureq::Error;
use ureq::http::Uri;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, NextTimeout, Transport};

/// The parts of a request that differ when it is sent through a proxy.
#[derive(Debug, Clone)]
pub(super) struct ProxiedRequest {
    /// The proxy's URL, with the requested path.
    pub(super) uri: Uri,
    /// Additional headers to send.
    pub(super) headers: Vec<(&'static str, String)>,
    /// The scheme and authority that precede the path in the request line.
    pub(super) target_connector: AbsoluteTargetConnector,
}

impl ProxiedRequest {
    /// Rewrites a request for an `http://` URL so that it goes to an HTTP(S) proxy without a
    /// tunnel. Returns `None` for other URLs and proxies.
    pub(super) fn of(uri: &Uri, proxy: &ureq::Proxy) -> Option<ProxiedRequest> {
        let scheme = match proxy.protocol() {
            ureq::ProxyProtocol::Http => "http",
            ureq::ProxyProtocol::Https => "https",
            _ => return None,
        };
        let authority = uri.authority().filter(|_| uri.scheme_str() == Some("http"))?.as_str();
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        let login = proxy.username().map(|user| {
            authentication::basic_authorization(user, proxy.password().unwrap_or_default())
        });
        Some(ProxiedRequest {
            uri: format!("{scheme}://{}:{}{path}", proxy.host(), proxy.port()).parse().ok()?,
            headers: [("Host", authority.to_owned())]
                .into_iter()
                .chain(login.map(|login| ("Proxy-Authorization", login)))
                .collect(),
            target_connector: AbsoluteTargetConnector(Some(format!("http://{authority}"))),
        })
    }
}

/// A connector that inserts the scheme and authority before the path of a connection's only
/// request.
#[derive(Debug, Clone, Default)]
pub(super) struct AbsoluteTargetConnector(Option<String>);

impl<In: Transport> Connector<In> for AbsoluteTargetConnector {
    type Out = AbsoluteTargetTransport<In>;

    fn connect(
        &self,
        _: &ConnectionDetails<'_>,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        Ok(chained.map(|inner| AbsoluteTargetTransport { inner, url_prefix: self.0.clone() }))
    }
}

/// A transport that rewrites the request line on its first write.
#[derive(Debug)]
pub(super) struct AbsoluteTargetTransport<In> {
    inner: In,
    url_prefix: Option<String>,
}

impl<In: Transport> Transport for AbsoluteTargetTransport<In> {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.inner.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        let Some(url_prefix) = self.url_prefix.take() else {
            return self.inner.transmit_output(amount, timeout);
        };
        let rewritten = with_absolute_target(&self.inner.buffers().output()[..amount], &url_prefix);
        let capacity = self.inner.buffers().output().len();
        for piece in rewritten.chunks(capacity) {
            self.inner.buffers().output()[..piece.len()].copy_from_slice(piece);
            self.inner.transmit_output(piece.len(), timeout)?;
        }
        Ok(())
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.inner.await_input(timeout)
    }

    fn is_open(&mut self) -> bool {
        self.inner.is_open()
    }

    fn is_tls(&self) -> bool {
        self.inner.is_tls()
    }
}

/// Inserts `url_prefix` before the path in the request line, turning `GET /x …` into `GET
/// http://host/x …`.
fn with_absolute_target(request: &[u8], url_prefix: &str) -> Vec<u8> {
    let path_start =
        request.iter().position(|byte| *byte == b' ').map_or(0, |space_index| space_index + 1);
    [&request[..path_start], url_prefix.as_bytes(), &request[path_start..]].concat()
}

#[cfg(test)]
mod tests {
    use super::super::{Request, send_request};
    use std::io::{BufRead, BufReader, Write};

    /// Requests `url` through a mock proxy that responds itself, and returns the request lines that
    /// the proxy received.
    fn lines_sent_to_proxy(url: &str, login: &str) -> Vec<String> {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = format!("http://{login}{}", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(stream.try_clone().unwrap())
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty());
            let lines = lines.collect();
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")
                .unwrap();
            lines
        });
        let environment =
            ["http_proxy", "https_proxy"].map(|name| (name.to_owned(), proxy.clone())).into();
        let answer = send_request(&Request { environment, ..Request::get(url) });
        assert_eq!(answer.is_ok(), url.starts_with("http:"), "{answer:?}");
        server.join().unwrap()
    }

    #[test]
    fn proxies_receive_absolute_urls() {
        let lines = lines_sent_to_proxy("http://far.example:8080/a?b=c", "me:word@");
        assert_eq!(lines[0], "GET http://far.example:8080/a?b=c HTTP/1.1");
        let lines: Vec<String> = lines.iter().map(|line| line.to_lowercase()).collect();
        assert!(lines.contains(&"host: far.example:8080".to_owned()), "{lines:?}");
        assert!(lines.contains(&"proxy-authorization: basic bwu6d29yza==".to_owned()), "{lines:?}");
        assert_eq!(
            lines_sent_to_proxy("https://far.example/a", "")[0],
            "CONNECT far.example:443 HTTP/1.1"
        );
    }
}
