//! Waits for conditions. A plan checks only once, and treats an unmet condition as unknown because
//! earlier tasks may satisfy it.

use crate::Host;
use protocol::name_service::resolve_host;
use protocol::outcome::ModuleError;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant};

/// The timing of a polling loop.
#[derive(Debug, Clone, Copy)]
pub struct PollSettings {
    /// The delay before the first check.
    pub delay: Duration,
    /// The overall timeout, including the delay.
    pub timeout: Duration,
    /// The interval between checks.
    pub interval: Duration,
}

impl Host {
    /// Polls `check` until it returns a value, and returns `None` on timeout. A plan checks only
    /// once; `condition` completes its message "not known before …".
    ///
    /// # Errors
    /// Returns any error from `check`. In a plan, returns `ModuleError::Unknown` if the condition
    /// is not met yet.
    pub fn wait_until<T>(
        &mut self,
        settings: PollSettings,
        condition: &str,
        mut check: impl FnMut(&mut Host) -> Result<Option<T>, ModuleError>,
    ) -> Result<Option<T>, ModuleError> {
        if !self.is_live() {
            return check(self)?
                .map(Some)
                .ok_or_else(|| ModuleError::Unknown(condition.to_string()));
        }
        let started = Instant::now();
        self.sleep(settings.delay)?;
        loop {
            if let Some(found) = check(self)? {
                return Ok(Some(found));
            }
            let left = settings.timeout.saturating_sub(started.elapsed());
            if left.is_zero() {
                return Ok(None);
            }
            self.sleep(settings.interval.min(left))?;
        }
    }

    /// Sleeps for `time` in an apply, and returns at once in a plan. Fails if the task's timeout
    /// expires.
    pub fn sleep_if_live(&mut self, time: Duration) -> Result<(), ModuleError> {
        if self.is_live() { self.sleep(time) } else { Ok(()) }
    }

    /// Returns true if a TCP connection to this address and port succeeds within `timeout`.
    pub fn is_port_open(&mut self, address: &str, port: u16, timeout: Duration) -> bool {
        connect(address, port, timeout).is_some()
    }

    /// Resolves a host name or IP address literal to IP addresses.
    ///
    /// # Errors
    /// Fails if the name does not resolve.
    pub fn resolve_hostname(&mut self, name: &str) -> Result<Vec<std::net::IpAddr>, ModuleError> {
        let found = resolve_host(name, 0)
            .map_err(|e| ModuleError::failed(format!("cannot resolve {name}: {e}")))?;
        Ok(found.iter().map(|address| address.ip().to_canonical()).collect())
    }

    /// Connects over TCP and reads what the server sends unprompted, until `is_complete` accepts
    /// it, the connection closes or `timeout` expires. Returns `None` if it cannot connect.
    pub fn read_tcp_banner(
        &mut self,
        address: &str,
        port: u16,
        timeout: Duration,
        mut is_complete: impl FnMut(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        let started = Instant::now();
        let mut stream = connect(address, port, timeout)?;
        let mut received = Vec::new();
        let mut buffer = [0; 4096];
        while !is_complete(&received) {
            let left = timeout.saturating_sub(started.elapsed());
            if left.is_zero() || stream.set_read_timeout(Some(left)).is_err() {
                break;
            }
            match stream.read(&mut buffer) {
                Ok(length) if length > 0 => received.extend_from_slice(&buffer[..length]),
                _ => break,
            }
        }
        Some(received)
    }

    /// Sends a line to a Unix socket and returns the reply, read until the peer closes. It also
    /// runs in plans, where callers may send only read-only queries.
    pub fn query_socket(
        &mut self,
        socket: &Path,
        line: &str,
        timeout: Duration,
    ) -> std::io::Result<String> {
        let mut stream = UnixStream::connect(socket)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.write_all(format!("{line}\n").as_bytes())?;
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer)?;
        Ok(String::from_utf8_lossy(&answer).into_owned())
    }
}

fn connect(address: &str, port: u16, timeout: Duration) -> Option<TcpStream> {
    let timeout = timeout.max(Duration::from_millis(1));
    resolve_host(address, port)
        .ok()?
        .into_iter()
        .find_map(|address| TcpStream::connect_timeout(&address, timeout).ok())
}
