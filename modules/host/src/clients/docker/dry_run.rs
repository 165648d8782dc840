//! Dry runs of the Docker CLI. The CLI connects to a proxy that forwards read-only requests to the
//! engine, and records modifying requests while pretending that they succeeded.

use super::{DockerRequest, DockerResponse, Engine};
use crate::processes::environment::PrivateDirectory;
use crate::{Command, Host, Output};
use protocol::outcome::ModuleError;
use serde_json::{Value as Json, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How long the proxy waits for a request on an open connection.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// A modifying request that the proxy intercepted.
#[derive(Debug, Clone, PartialEq)]
pub struct InterceptedRequest {
    /// The HTTP method, such as `POST` or `DELETE`.
    pub method: String,
    /// The path and query without the API version, such as `/services/create`.
    pub path: String,
    /// The request body.
    pub body: Json,
}

impl Host {
    /// Dry-runs a Docker CLI command and returns its output and the modifying requests that it
    /// made. `build_command` receives the proxy's address. If the plan adds the engine to a swarm,
    /// the proxy responds as the manager of an empty swarm.
    ///
    /// # Errors
    /// Fails if the command cannot be run.
    pub fn dry_run_docker_cli(
        &mut self,
        engine: &Engine,
        build_command: impl FnOnce(&str) -> Command,
    ) -> Result<(Output, Vec<InterceptedRequest>), ModuleError> {
        let directory = PrivateDirectory::new()?;
        let socket = directory.path().join("docker.sock");
        let listener = UnixListener::bind(&socket)
            .map_err(|e| ModuleError::failed(format!("cannot create {}: {e}", socket.display())))?;
        // TLS applies only between the proxy and the engine. The CLI puts the API version in its
        // own request paths.
        let mut command = build_command(&format!("unix://{}", socket.display()));
        command.environment.extend(
            ["DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"]
                .map(|name| (name.to_string(), String::new())),
        );
        let engine = Engine { version: None, ..engine.clone() };
        let is_swarm_planned = self
            .planned_state("swarm", "swarm")
            .is_some_and(|state| state.as_str() == Some("active"));
        let is_finished = AtomicBool::new(false);
        std::thread::scope(|scope| {
            let proxy_thread =
                scope.spawn(|| serve_proxy(&listener, &engine, is_swarm_planned, &is_finished));
            let output = self.query(&command);
            is_finished.store(true, Ordering::SeqCst);
            // Wake the proxy thread, which is blocked waiting for the next connection.
            let _ = UnixStream::connect(&socket);
            let intercepted = proxy_thread.join().map_err(|_| {
                ModuleError::failed("the dry-run proxy for the Docker Engine stopped unexpectedly")
            })?;
            Ok((output?, intercepted))
        })
    }
}

/// Serves the proxy's connections until `is_finished` is set, and returns the intercepted modifying
/// requests. `is_swarm_planned` means that the plan puts the engine into a swarm.
fn serve_proxy(
    listener: &UnixListener,
    engine: &Engine,
    is_swarm_planned: bool,
    is_finished: &AtomicBool,
) -> Vec<InterceptedRequest> {
    let mut intercepted = Vec::new();
    for stream in listener.incoming() {
        if is_finished.load(Ordering::SeqCst) {
            break;
        }
        // The CLI reports a broken connection itself.
        let _ = stream
            .and_then(|stream| handle_request(stream, engine, is_swarm_planned, &mut intercepted));
    }
    intercepted
}

/// Handles one HTTP request: forwards `GET` and `HEAD` to the engine, and adds any other request to
/// `intercepted` and fakes its success.
fn handle_request(
    mut stream: UnixStream,
    engine: &Engine,
    is_swarm_planned: bool,
    intercepted: &mut Vec<InterceptedRequest>,
) -> std::io::Result<()> {
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    let mut reader = BufReader::new(stream.try_clone()?);
    let mut line = String::new();
    reader.read_line(&mut line)?;
    let mut words = line.split_whitespace();
    let (Some(method), Some(path)) = (words.next(), words.next()) else { return Ok(()) };
    let mut length = 0;
    loop {
        let mut header = String::new();
        if reader.read_line(&mut header)? == 0 || header.trim().is_empty() {
            break;
        }
        if let Some((name, value)) =
            header.split_once(':').filter(|(name, _)| name.eq_ignore_ascii_case("content-length"))
        {
            length = value
                .trim()
                .parse()
                .map_err(|_| std::io::Error::other(format!("{name} is not a number")))?;
        }
    }
    let mut body = Vec::new();
    reader.take(length).read_to_end(&mut body)?;
    let response = match method {
        "GET" => forward_query(engine, is_swarm_planned, "GET", path, intercepted),
        "HEAD" => forward_query(engine, is_swarm_planned, "HEAD", path, intercepted),
        _ => {
            let write_request = InterceptedRequest {
                method: method.into(),
                path: strip_api_version(path).into(),
                body: serde_json::from_slice(&body).unwrap_or_default(),
            };
            let response = fake_success(&write_request);
            intercepted.push(write_request);
            response
        }
    };
    let mut head = format!(
        "HTTP/1.1 {} Answer\r\nConnection: close\r\nContent-Length: {}\r\n",
        response.status,
        response.body.len()
    );
    for (name, value) in &response.headers {
        if !matches!(name.as_str(), "connection" | "content-length" | "transfer-encoding") {
            head += &format!("{name}: {value}\r\n");
        }
    }
    stream.write_all(format!("{head}\r\n").as_bytes())?;
    stream.write_all(&response.body)
}

/// Strips the API version prefix from a path.
fn strip_api_version(path: &str) -> &str {
    let rest = path
        .strip_prefix("/v")
        .and_then(|rest| rest.find('/').map(|at| (&rest[..at], &rest[at..])));
    rest.filter(|(version, _)| version.starts_with(|c: char| c.is_ascii_digit()))
        .map_or(path, |(_, rest)| rest)
}

/// Forwards a read-only request to the engine, and adds the objects that `intercepted` would have
/// created to list responses. If `is_swarm_planned` is true, responds as the manager of an empty
/// swarm.
fn forward_query(
    engine: &Engine,
    is_swarm_planned: bool,
    method: &'static str,
    path: &str,
    intercepted: &[InterceptedRequest],
) -> DockerResponse {
    let mut response = match engine.send_request(&DockerRequest::new(method, path), None) {
        Ok(response) => response,
        Err(why) => {
            return DockerResponse {
                status: 502,
                body: json!({"message": why}).to_string().into_bytes(),
                ..DockerResponse::default()
            };
        }
    };
    let endpoint = strip_api_version(path).split('?').next().unwrap_or_default();
    let is_list_endpoint = matches!(endpoint, "/secrets" | "/configs" | "/networks" | "/services");
    if is_swarm_planned && response.status == 503 {
        response.status = if is_list_endpoint { 200 } else { 404 };
        response.body = if is_list_endpoint {
            b"[]".to_vec()
        } else {
            json!({"message": format!("{endpoint} not found")}).to_string().into_bytes()
        };
    }
    let mut json = response.json();
    if is_swarm_planned && endpoint == "/info" {
        json["Swarm"]["LocalNodeState"] = json!("active");
        json["Swarm"]["ControlAvailable"] = json!(true);
        response.body = json.to_string().into_bytes();
    }
    if let Json::Array(objects) = &mut json
        && is_list_endpoint
    {
        let created = intercepted
            .iter()
            .filter(|write_request| write_request.path == format!("{endpoint}/create"));
        objects.extend(
            created.map(|write_request| json!({"ID": placeholder_id(write_request), "Id": placeholder_id(write_request), "Name": write_request.body["Name"], "Spec": write_request.body, "Scope": "swarm"})),
        );
        response.body = json.to_string().into_bytes();
    }
    response
}

/// Returns the response that the engine would give if it had carried out the intercepted request.
fn fake_success(write_request: &InterceptedRequest) -> DockerResponse {
    let is_create = write_request.path.ends_with("/create");
    let body = if is_create {
        json!({"ID": placeholder_id(write_request), "Id": placeholder_id(write_request)})
    } else {
        json!({})
    };
    let headers = vec![("content-type".to_string(), "application/json".to_string())];
    DockerResponse {
        status: if is_create { 201 } else { 200 },
        headers,
        body: body.to_string().into_bytes(),
    }
}

/// Returns the placeholder ID `new-<name>` for an object whose creation was intercepted.
fn placeholder_id(write_request: &InterceptedRequest) -> String {
    format!("new-{}", write_request.body["Name"].as_str().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_without_versions() {
        for (path, expected) in [
            ("/v1.41/services/create", "/services/create"),
            ("/_ping", "/_ping"),
            ("/volumes/x", "/volumes/x"),
        ] {
            assert_eq!(strip_api_version(path), expected);
        }
    }
}
