//! A client for the Docker Engine API. Plans send only read-only requests; modifying requests are
//! sent during apply.

pub mod build_context;
mod connection;
mod contexts;
pub mod dry_run;
mod planned;

use crate::Host;
use crate::overlay::footprint::Footprint;
use connection::Connection;
use protocol::change::Change;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::Value as Json;
use std::io::{Read, Write};
use std::path::PathBuf;
use std::time::Duration;

/// The maximum response size in bytes. Responses are held in memory.
const MAX_RESPONSE_BYTES: usize = 1 << 30;

/// The address and connection settings of a Docker Engine.
#[derive(Debug, Clone)]
pub struct Engine {
    /// `unix:///path`; `tcp://`, `http://` or `https://` with host and port; or `ssh://` with user
    /// and host.
    pub address: String,
    /// The API version to use, such as `1.41`. Defaults to the engine's own version.
    pub version: Option<String>,
    /// How long to wait for data from the engine.
    pub timeout: Duration,
    /// If true, TCP connections use TLS.
    pub tls: bool,
    /// If true, the engine's certificate is verified.
    pub validate_certs: bool,
    /// The name expected in the certificate, if it differs from the host in `address`.
    pub tls_hostname: Option<String>,
    /// A file of trusted CA certificates.
    pub ca_path: Option<PathBuf>,
    /// The paths of the client certificate and its key.
    pub client_certificate: Option<(PathBuf, Option<PathBuf>)>,
}

/// A Docker Engine API request.
#[derive(Debug, Clone, Default)]
pub struct DockerRequest {
    /// The HTTP method, such as `GET` or `POST`.
    pub method: &'static str,
    /// The path and query, such as `/containers/json?all=1`.
    pub path: String,
    /// The request body and its media type.
    pub body: Option<(crate::large_content::LargeContent, &'static str)>,
    /// Additional request headers.
    pub headers: Vec<(&'static str, String)>,
    /// Overrides the engine's timeout for this request. Zero means no timeout.
    pub read_timeout: Option<Duration>,
    /// Standard input for a process in a container. The connection is upgraded to a raw stream to
    /// send it.
    pub stdin: Option<Vec<u8>>,
}

impl DockerRequest {
    /// Creates a request without a body.
    pub fn new(method: &'static str, path: impl Into<String>) -> DockerRequest {
        DockerRequest { method, path: path.into(), ..DockerRequest::default() }
    }
    /// Creates a `POST` request with a JSON body.
    pub fn post(path: impl Into<String>, body: &Json) -> DockerRequest {
        DockerRequest {
            body: Some((body.to_string().into(), "application/json")),
            ..DockerRequest::new("POST", path)
        }
    }
}

/// A Docker Engine API response.
#[derive(Debug, Clone, Default)]
pub struct DockerResponse {
    /// The HTTP status code.
    pub status: u16,
    /// The response headers, with lowercase names.
    pub headers: Vec<(String, String)>,
    /// The response body.
    pub body: Vec<u8>,
}

impl DockerResponse {
    /// Parses the body as JSON. Returns null if it is not JSON.
    pub fn json(&self) -> Json {
        serde_json::from_slice(&self.body).unwrap_or(Json::Null)
    }

    /// Returns the engine's error message.
    pub fn message(&self) -> String {
        let json = self.json();
        let text = json.get("message").and_then(Json::as_str).map(str::to_string);
        text.unwrap_or_else(|| String::from_utf8_lossy(&self.body).trim().to_string())
    }

    /// Fails if the status is 400 or above. A request that needed no action counts as a success.
    pub fn require_success(self, action: &str) -> Result<DockerResponse, ModuleError> {
        if self.status < 400 {
            return Ok(self);
        }
        Err(Failure::new(format!("{action}: {} {}", self.status, self.message()))
            .with("status", i64::from(self.status))
            .into())
    }
}

impl Host {
    /// Sends a `GET` to the Docker Engine, in plans too, and returns the JSON response, or `None`
    /// for 404.
    ///
    /// # Errors
    /// Fails if the engine rejects the request or is unreachable. In a plan, an unreachable engine
    /// or a 503 may give an unknown result instead, since earlier tasks may start the engine.
    pub fn docker_get(&mut self, engine: &Engine, path: &str) -> Result<Option<Json>, ModuleError> {
        let response = self.request_docker(engine, &DockerRequest::new("GET", path))?;
        if response.status == 404 {
            return Ok(None);
        }
        if response.status == 503 {
            // The engine is not in a swarm, or is not a manager. Earlier tasks may change that.
            return Err(self.defer_failure(Failure::new(response.message())));
        }
        Ok(Some(
            response
                .require_success(&format!(
                    "the Docker Engine rejected {}",
                    path.split('?').next().unwrap_or(path)
                ))?
                .json(),
        ))
    }

    /// Sends a read-only request to the Docker Engine, in plans too, and returns the response
    /// regardless of its status.
    pub fn docker_read(
        &mut self,
        engine: &Engine,
        request: &DockerRequest,
    ) -> Result<DockerResponse, ModuleError> {
        self.request_docker(engine, request)
    }

    /// Sends a modifying request to the Docker Engine, as part of a recorded change, and returns
    /// the response regardless of its status. In a plan, sends nothing and returns `None`.
    pub fn docker_modify(
        &mut self,
        engine: &Engine,
        request: &DockerRequest,
    ) -> Result<Option<DockerResponse>, ModuleError> {
        if !self.is_live() {
            return Ok(None);
        }
        self.require_approval()?;
        self.request_docker(engine, request).map(Some)
    }

    /// Records a change and carries it out with `work`. A plan stores `new_state` in the overlay as
    /// the resource's state instead.
    pub fn perform_change(
        &mut self,
        change: Change,
        new_state: Value,
        work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
    ) -> Result<(), ModuleError> {
        let (kind, name) = (change.kind.clone(), change.name.clone());
        self.record_change(change);
        if self.is_live() {
            self.require_approval()?;
            return work(self);
        }
        self.overlay().set_state(&kind, &name, new_state);
        Ok(())
    }

    /// Stores `new_state` in the overlay as the planned state of a resource. Does nothing in an
    /// apply.
    pub fn set_planned_state(&mut self, kind: &str, name: &str, new_state: Value) {
        if !self.is_live() {
            self.overlay().set_state(kind, name, new_state);
        }
    }

    /// Returns the name and planned state of each resource of a kind that this plan creates,
    /// changes or removes. The state of a removed resource is null.
    pub fn planned_resources(&mut self, kind: &str) -> Vec<(String, Value)> {
        if self.is_live() {
            return Vec::new();
        }
        self.overlay()
            .states_of(kind)
            .map(|(name, state)| (name.to_string(), state.clone()))
            .collect()
    }

    /// Records a change whose effects cannot be predicted. The plan then assumes that it may have
    /// created anything that is later found missing.
    pub fn record_unpredictable(&mut self, change: Change) {
        if !self.is_live() {
            // A query reaches only as far as its server.
            let is_query = change.kind.get() == Kind::Query;
            let footprint = if is_query { Footprint::OBJECTS } else { Footprint::Anything };
            self.overlay().add_step(format!("`{}`", change.name), footprint);
        }
        self.record_change(change);
    }

    /// Sends a request to the engine. If that is unreachable, a plan simulates an engine that
    /// earlier tasks install, or may report the result as unknown.
    fn request_docker(
        &mut self,
        engine: &Engine,
        call: &DockerRequest,
    ) -> Result<DockerResponse, ModuleError> {
        engine.send_request(call, self.time_left()).or_else(|why| self.simulate_planned_engine(engine, call).ok_or(why)).map_err(|why| {
            let failure =
                Failure::new(format!("Error connecting: Error while fetching server API version: cannot reach the Docker Engine at {why}"));
            self.defer_failure(failure.hint("is Docker running, and does this user have access to it? Set `docker_host` to use another engine"))
        })
    }
}

impl Engine {
    /// Sends a request and returns the response. The timeout is the request's (`read_timeout`) or else
    /// the engine's, capped by `time_left`. The error names the engine's address and the cause.
    fn send_request(
        &self,
        request: &DockerRequest,
        time_left: Option<Duration>,
    ) -> Result<DockerResponse, String> {
        let path = match &self.version {
            Some(version) => format!("/v{version}{}", request.path),
            None => request.path.clone(),
        };
        let request_timeout = request.read_timeout.unwrap_or(self.timeout);
        let timeout = match (request_timeout.is_zero(), time_left) {
            (true, left) => left,
            (false, left) => Some(left.map_or(request_timeout, |left| request_timeout.min(left))),
        };
        let display_address = self.address.strip_prefix("unix://").unwrap_or(&self.address);
        connection::open(self, timeout)
            .and_then(|stream| exchange(stream, &path, request))
            .map_err(|why| format!("{display_address}: {why}"))
    }
}

/// Sends a request and reads the whole response.
fn exchange(
    mut stream: Box<dyn Connection>,
    path: &str,
    request: &DockerRequest,
) -> Result<DockerResponse, String> {
    let mut head =
        format!("{} {path} HTTP/1.1\r\nHost: docker\r\nUser-Agent: engine\r\n", request.method);
    head += if request.stdin.is_some() {
        "Connection: Upgrade\r\nUpgrade: tcp\r\n"
    } else {
        "Connection: close\r\n"
    };
    let empty = (Vec::new().into(), "application/json");
    let body = request.body.as_ref().or((request.method == "POST").then_some(&empty));
    for (name, value) in &request.headers {
        head += &format!("{name}: {value}\r\n");
    }
    if let Some((bytes, media)) = body {
        head += &format!("Content-Type: {media}\r\nContent-Length: {}\r\n", bytes.len());
    }
    head += "\r\n";
    stream.write_all(head.as_bytes()).map_err(|e| e.to_string())?;
    // The engine may respond and close before reading the whole body. Its response is more
    // informative than the broken pipe error.
    let write_result = body.map_or(Ok(()), |(bytes, _)| stream.write_all(bytes));
    let mut raw = Vec::new();
    if let Some(stdin) = &request.stdin {
        // Input sent before the engine has upgraded the connection is lost.
        read_headers(&mut *stream, &mut raw).map_err(|e| e.to_string())?;
        let _ = stream.write_all(stdin).and_then(|()| stream.close_write());
    }
    match stream.take(MAX_RESPONSE_BYTES as u64).read_to_end(&mut raw) {
        Ok(_) => {}
        Err(e)
            if matches!(
                e.kind(),
                std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut
            ) =>
        {
            return Err("it did not respond in time (see the argument `timeout`)".into());
        }
        Err(e) if raw.is_empty() => return Err(write_result.err().unwrap_or(e).to_string()),
        Err(_) => {}
    }
    parse_response(&raw).ok_or_else(|| "its response is not valid HTTP".into())
}

/// Reads into `raw` until the end of the HTTP headers or of the stream.
fn read_headers(stream: &mut dyn Connection, raw: &mut Vec<u8>) -> std::io::Result<()> {
    let mut part = [0; 4096];
    while !raw.windows(4).any(|w| w == b"\r\n\r\n") {
        match stream.read(&mut part)? {
            0 => break,
            n => raw.extend_from_slice(&part[..n]),
        }
    }
    Ok(())
}

/// Parses a raw HTTP response, skipping interim 1xx responses other than 101 and decoding a chunked
/// body. Returns `None` if it is not HTTP.
fn parse_response(raw: &[u8]) -> Option<DockerResponse> {
    let end = raw.windows(4).position(|w| w == b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(&raw[..end]).into_owned();
    let mut lines = head.lines();
    let status: u16 = lines.next()?.split(' ').nth(1)?.parse().ok()?;
    let rest = &raw[end + 4..];
    // Interim responses such as `100 Continue` precede the final one. 101 is final: the process's
    // output follows it.
    if (100..200).contains(&status) && status != 101 {
        return parse_response(rest);
    }
    let headers: Vec<(String, String)> = lines
        .filter_map(|line| line.split_once(':'))
        .map(|(name, value)| (name.to_lowercase(), value.trim().to_string()))
        .collect();
    let chunked = headers
        .iter()
        .any(|(name, value)| name == "transfer-encoding" && value.eq_ignore_ascii_case("chunked"));
    Some(DockerResponse {
        status,
        headers,
        body: if chunked { decode_chunked(rest) } else { rest.to_vec() },
    })
}

/// Decodes a body in chunked transfer encoding. For a truncated body, returns the part that was
/// received.
fn decode_chunked(mut rest: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    while let Some(end) = rest.windows(2).position(|w| w == b"\r\n") {
        let size = String::from_utf8_lossy(&rest[..end]);
        let size = usize::from_str_radix(size.split(';').next().unwrap_or_default().trim(), 16)
            .unwrap_or(0);
        let from = end + 2;
        if size == 0 || rest.len() < from + size {
            out.extend_from_slice(&rest[from..rest.len().min(from + size)]);
            break;
        }
        out.extend_from_slice(&rest[from..from + size]);
        rest = rest.get(from + size + 2..).unwrap_or_default();
    }
    out
}

/// Percent-encodes text for a URL's path segment or query value.
pub fn url_encode(text: &str) -> String {
    formats::percent::encode(text)
}

/// Splits a container's multiplexed output into stdout and stderr.
pub fn demultiplex_output(raw: &[u8]) -> (Vec<u8>, Vec<u8>) {
    let (mut out, mut err, mut rest) = (Vec::new(), Vec::new(), raw);
    while rest.len() >= 8 {
        let size = u32::from_be_bytes([rest[4], rest[5], rest[6], rest[7]]) as usize;
        let part = &rest[8..rest.len().min(8 + size)];
        if rest[0] == 2 {
            err.extend_from_slice(part)
        } else {
            out.extend_from_slice(part)
        }
        rest = rest.get(8 + size..).unwrap_or_default();
    }
    (out, err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_responses() {
        let plain = parse_response(
            b"HTTP/1.1 409 Conflict\r\nContent-Length: 17\r\n\r\n{\"message\":\"no\"}",
        )
        .unwrap();
        assert_eq!((plain.status, plain.message().as_str()), (409, "no"));
        let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\n[1,2\r\n1\r\n]\r\n0\r\n\r\n";
        assert_eq!(parse_response(chunked).unwrap().json(), serde_json::json!([1, 2]));
        assert_eq!(
            parse_response(b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n")
                .unwrap()
                .status,
            204
        );
        assert!(parse_response(b"garbage").is_none());
    }

    #[test]
    fn demultiplexes_stdout_and_stderr() {
        let raw = b"\x01\0\0\0\0\0\0\x03out\x02\0\0\0\0\0\0\x02no\x01\0\0\0\0\0\0\x01!";
        assert_eq!(demultiplex_output(raw), (b"out!".to_vec(), b"no".to_vec()));
    }

    #[test]
    fn escapes_url_components() {
        assert_eq!(url_encode("a b/c:1"), "a%20b%2Fc%3A1");
    }
}
