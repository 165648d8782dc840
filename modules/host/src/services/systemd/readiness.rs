//! Tells whether a service answers. Its task declares the check, and notes it on the host for an undo.

use super::{Scope, Unit};
use crate::Host;
use crate::clients::http::{Request, send_request};
use crate::notes::{read_note, write_note};
use formats::digest::content_hash;
use protocol::name_service::resolve_host;
use protocol::outcome::{Failure, ModuleError};
use serde::{Deserialize, Serialize};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const MAX_ANSWER_BYTES: u64 = 1 << 20;
/// An undo may go back to any recent version of a unit's file, which may listen elsewhere.
const MAX_NOTED_VERSIONS: usize = 20;

/// What a service must answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Probe {
    /// A TCP connection to this host and port.
    Port(String, u16),
    /// A request for this URL, with a status of 2xx and a match for the regular expression.
    Url(String, Option<String>),
}

/// The check that a service passes when it is ready.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Readiness {
    /// What it must answer.
    pub probe: Probe,
    /// How long it may take to become ready.
    pub timeout_seconds: u64,
}

/// The checks of a unit by the hash of its file, oldest first.
type Note = Vec<(String, Readiness)>;

impl Probe {
    /// Creates a request for a URL.
    ///
    /// # Errors
    /// The URL or the pattern is invalid.
    pub fn of_url(url: &str, pattern: Option<&str>) -> Result<Probe, ModuleError> {
        if !url.starts_with("http://") && !url.starts_with("https://") {
            return Err(ModuleError::failed("`ready_url` must start with http:// or https://"));
        }
        if let Some(Err(error)) = pattern.map(regex::bytes::Regex::new) {
            return Err(ModuleError::failed(format!("`ready_pattern` is invalid: {error}")));
        }
        Ok(Probe::Url(url.to_owned(), pattern.map(str::to_owned)))
    }
}

impl Readiness {
    /// Checks once. The error gives the reason why the service is not ready.
    pub fn check(&self) -> Result<(), String> {
        match &self.probe {
            Probe::Port(host, port) => {
                let addresses = resolve_host(host, *port).map_err(|e| format!("{host}: {e}"))?;
                let is_open = addresses
                    .iter()
                    .any(|it| TcpStream::connect_timeout(it, PROBE_TIMEOUT).is_ok());
                is_open.then_some(()).ok_or_else(|| format!("nothing listens on {host}:{port}"))
            }
            Probe::Url(url, pattern) => check_url(url, pattern.as_deref()),
        }
    }

    /// In an apply, waits until the unit is ready.
    ///
    /// # Errors
    /// It fails or stops, or is not ready in time.
    pub fn wait(&self, host: &mut Host, scope: Scope, name: &str) -> Result<(), ModuleError> {
        let began = Instant::now();
        while host.is_live() {
            let Err(reason) = self.check() else { break };
            let is_dead = host.units(scope).systemctl_show(name)?.has_failed();
            if is_dead || began.elapsed().as_secs() >= self.timeout_seconds {
                let (seconds, log) =
                    (began.elapsed().as_secs(), host.units(scope).recent_log(name));
                let message = format!("{name} is not ready after {seconds} s: {reason}\n{log}");
                let hint = format!("see `journalctl -u {name}` on the host");
                return Err(Failure::new(message.trim_end()).hint(hint).into());
            }
            host.sleep(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// In an apply, notes the check of the unit with this file, or that it has none. A check with a
    /// secret is not stored.
    pub fn note(check: Option<&Readiness>, host: &mut Host, scope: Scope, name: &str, file: &str) {
        if !host.is_live() {
            return;
        }
        let (mut note, version) = (read(host, scope, name), content_hash(file.as_bytes()));
        note.retain(|(other, _)| *other != version);
        let is_storable = |check: &&Readiness| match &check.probe {
            Probe::Port(address, _) => !host.may_be_secret(address),
            Probe::Url(url, pattern) => {
                !url.contains('@') && !pattern.iter().chain([url]).any(|it| host.may_be_secret(it))
            }
        };
        note.extend(check.filter(is_storable).map(|check| (version, check.clone())));
        note.drain(..note.len().saturating_sub(MAX_NOTED_VERSIONS));
        let text = serde_json::to_string(&note).ok().filter(|_| !note.is_empty());
        write_note(host, &subject(scope, name), text);
    }

    /// Returns the check that was declared for the file which the unit has now.
    pub(crate) fn noted(
        host: &mut Host,
        scope: Scope,
        name: &str,
        unit: &Unit,
    ) -> Option<Readiness> {
        let version = content_hash(&std::fs::read(Path::new(unit.property("FragmentPath"))).ok()?);
        let mut note = read(host, scope, name).into_iter();
        note.find_map(|(other, check)| (other == version).then_some(check))
    }
}

fn subject(scope: Scope, name: &str) -> String {
    format!("readiness of {} unit {name}", if scope == Scope::System { "system" } else { "user" })
}

fn read(host: &mut Host, scope: Scope, name: &str) -> Note {
    let text = read_note(host, &subject(scope, name));
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

fn check_url(url: &str, pattern: Option<&str>) -> Result<(), String> {
    let shown = crate::clients::http::without_credentials(url);
    let request = Request {
        timeout: PROBE_TIMEOUT,
        idle_timeout: PROBE_TIMEOUT,
        use_proxy: false,
        limit: MAX_ANSWER_BYTES,
        ..Request::get(url)
    };
    let response = send_request(&request).map_err(|error| format!("{shown}: {error}"))?;
    if let Some(status) = response.status.filter(|status| !(200..300).contains(status)) {
        return Err(format!("{shown} answers with status {status}"));
    }
    let Some(pattern) = pattern else { return Ok(()) };
    let regex = regex::bytes::Regex::new(pattern).map_err(|error| error.to_string())?;
    let is_match = regex.is_match(&response.body.into_vec());
    is_match
        .then_some(())
        .ok_or_else(|| format!("the answer of {shown} does not match `{pattern}`"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Read, Write};
    use std::net::TcpListener;

    fn check(probe: Probe) -> Result<(), String> {
        Readiness { probe, timeout_seconds: 0 }.check()
    }

    #[test]
    fn a_service_is_ready_only_with_the_right_answer() {
        for (status, pattern, expected) in [
            ("200 OK", None, None),
            ("200 OK", Some("height: [1-9]"), Some("does not match")),
            ("200 OK", Some("height: 0"), None),
            ("503 Busy", None, Some("status 503")),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let address = listener.local_addr().unwrap();
            let server = std::thread::spawn(move || {
                let (mut stream, _) = listener.accept().unwrap();
                assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
                write!(stream, "HTTP/1.1 {status}\r\nContent-Length: 9\r\n\r\nheight: 0").unwrap();
            });
            let result = check(Probe::Url(format!("http://{address}/"), pattern.map(Into::into)));
            server.join().unwrap();
            match (expected, &result) {
                (None, Ok(())) => {}
                (Some(part), Err(reason)) if reason.contains(part) => {}
                _ => panic!("{status} {pattern:?}: {result:?}"),
            }
        }
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        assert_eq!(
            check(Probe::Port("localhost".into(), listener.local_addr().unwrap().port())),
            Ok(())
        );
    }
}
