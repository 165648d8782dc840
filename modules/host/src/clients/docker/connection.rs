//! Connections to a Docker Engine over a Unix socket, TCP, TLS or SSH.

use super::Engine;
use crate::clients::http::{Request, tls_handshake};
use protocol::name_service::resolve_host;
use rustls::{ClientConnection, StreamOwned};
use std::io::{self, Error, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// A connection to a Docker Engine, over any transport.
pub(super) trait Connection: Read + Write {
    /// Closes the write half. The engine's response can still be read.
    fn close_write(&mut self) -> io::Result<()>;
}

impl Connection for UnixStream {
    fn close_write(&mut self) -> io::Result<()> {
        self.shutdown(Shutdown::Write)
    }
}

impl Connection for TcpStream {
    fn close_write(&mut self) -> io::Result<()> {
        self.shutdown(Shutdown::Write)
    }
}

impl Connection for StreamOwned<ClientConnection, TcpStream> {
    fn close_write(&mut self) -> io::Result<()> {
        self.conn.send_close_notify();
        self.flush()
    }
}

/// An SSH connection to the Docker CLI on another host, which relays the traffic to its local
/// engine.
struct SshTunnel {
    stream: UnixStream,
    ssh: Child,
    has_responded: bool,
}

impl SshTunnel {
    /// Starts `docker system dial-stdio` over ssh on `authority`, which is `[user@]host[:port]`.
    fn open(authority: &str) -> io::Result<SshTunnel> {
        let authority = format!("ssh://{}", authority.trim_end_matches('/'));
        let (stream, child_end) = UnixStream::pair()?;
        let mut ssh = Command::new("ssh");
        ssh.args(["-T", "-o", "BatchMode=yes", "--", &authority, "docker", "system", "dial-stdio"]);
        ssh.stdin(OwnedFd::from(child_end.try_clone()?))
            .stdout(OwnedFd::from(child_end))
            .stderr(Stdio::piped());
        Ok(SshTunnel { stream, ssh: ssh.spawn()?, has_responded: false })
    }
}

impl Read for SshTunnel {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.read(into)?;
        if let (0, false, Some(stderr)) = (count, self.has_responded, &mut self.ssh.stderr) {
            let mut stderr_text = String::new();
            stderr.read_to_string(&mut stderr_text)?;
            return Err(Error::other(stderr_text.trim().to_owned()));
        }
        self.has_responded = true;
        Ok(count)
    }
}

impl Write for SshTunnel {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

impl Connection for SshTunnel {
    fn close_write(&mut self) -> io::Result<()> {
        self.stream.shutdown(Shutdown::Write)
    }
}

impl Drop for SshTunnel {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.ssh.kill();
        let _ = self.ssh.wait();
    }
}

/// Connects to a Docker Engine by Unix socket, SSH, TCP or TLS. A `timeout` of `None` or zero means
/// no timeout.
pub(super) fn open(
    engine: &Engine,
    timeout: Option<Duration>,
) -> Result<Box<dyn Connection>, String> {
    let timeout = timeout.filter(|time| !time.is_zero());
    let error_message = |error: Error| error.to_string();
    if let Some(socket) = engine.address.strip_prefix("unix://") {
        let stream = UnixStream::connect(socket).map_err(error_message)?;
        stream
            .set_read_timeout(timeout)
            .and_then(|()| stream.set_write_timeout(timeout))
            .map_err(error_message)?;
        return Ok(Box::new(stream));
    }
    if let Some(authority) = engine.address.strip_prefix("ssh://") {
        let tunnel = SshTunnel::open(authority).map_err(|error| format!("ssh: {error}"))?;
        tunnel
            .stream
            .set_read_timeout(timeout)
            .and_then(|()| tunnel.stream.set_write_timeout(timeout))
            .map_err(error_message)?;
        return Ok(Box::new(tunnel));
    }
    let (scheme, rest) = engine.address.split_once("://").unwrap_or(("tcp", &engine.address));
    let secure = match scheme {
        "tcp" | "http" => engine.tls || engine.validate_certs,
        "https" => true,
        other => return Err(format!("{other} connections are not supported")),
    };
    let authority = rest.trim_end_matches('/');
    let (name, port) = authority.rsplit_once(':').ok_or("the address has no port")?;
    let stream = connect_tcp(name, port.parse().map_err(|_| "invalid port value")?, timeout)?;
    stream
        .set_read_timeout(timeout)
        .and_then(|()| stream.set_write_timeout(timeout))
        .map_err(error_message)?;
    if !secure {
        return Ok(Box::new(stream));
    }
    let request = Request {
        validate_certs: engine.validate_certs,
        ca_path: engine.ca_path.clone(),
        client_certificate: engine.client_certificate.clone(),
        ..Request::get(&engine.address)
    };
    Ok(Box::new(tls_handshake(&request, engine.tls_hostname.as_deref().unwrap_or(name), stream)?))
}

/// Connects to the first reachable address of a host. `timeout` applies to each attempt.
fn connect_tcp(name: &str, port: u16, timeout: Option<Duration>) -> Result<TcpStream, String> {
    let mut last_error = "the host name is not known".to_string();
    for address in resolve_host(name, port).map_err(|e| e.to_string())? {
        let connection = timeout.map_or_else(
            || TcpStream::connect(address),
            |timeout| TcpStream::connect_timeout(&address, timeout),
        );
        match connection {
            Ok(stream) => return Ok(stream),
            Err(error) => last_error = error.to_string(),
        }
    }
    Err(last_error)
}
