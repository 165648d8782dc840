//! A ZooKeeper client. Each module run uses one session.
//!
//! Source: the records of `zookeeper.jute` as described in the programmer's guide,
//! <https://zookeeper.apache.org/doc/r3.8.0/zookeeperProgrammers.html>.

use crate::Host;
use protocol::name_service::resolve_host;
use protocol::outcome::{Failure, ModuleError};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

/// The maximum size of a reply in bytes.
const MAX_REPLY_BYTES: u32 = 64 << 20;
/// The timeout for connecting, and for each complete reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of unsolicited messages before a reply. This client sets no watches, so few
/// are expected.
const MAX_UNSOLICITED_MESSAGES: usize = 100;
/// The maximum total size of the unsolicited messages before a reply.
const MAX_UNSOLICITED_BYTES: usize = 1 << 20;
/// The maximum depth of a recursive removal, so that it ends even if a server always reports
/// another child.
const MAX_REMOVAL_DEPTH: usize = 1000;
/// The maximum number of nodes in a recursive removal, so that it ends even if a server reports an
/// unbounded tree.
const MAX_REMOVAL_NODES: usize = 200_000;
const NO_NODE: i32 = -101;
const NODE_EXISTS: i32 = -110;

/// A znode's data and metadata.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Node {
    /// The node's data.
    pub data: Vec<u8>,
    /// The fields of the node's `Stat` record, under ZooKeeper's names.
    pub stat: Vec<(&'static str, i64)>,
}

/// A session with one server of an ensemble.
pub struct Session {
    stream: Box<dyn Stream>,
    xid: i32,
}

/// The transport of a session.
pub trait Stream: Read + Write {
    /// Sets the deadline to `timeout` from now.
    fn begin(&mut self, timeout: Duration);
}

/// A TCP connection with a deadline for the whole exchange, so that it times out even if data keeps
/// trickling in.
struct Connection {
    stream: TcpStream,
    deadline: Instant,
}

impl Connection {
    /// Returns the time until the deadline as a socket timeout, or `TimedOut` if it has passed.
    fn time_left(&self) -> std::io::Result<Option<Duration>> {
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() { Err(std::io::ErrorKind::TimedOut.into()) } else { Ok(Some(left)) }
    }
}

impl Read for Connection {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.stream.set_read_timeout(self.time_left()?)?;
        self.stream.read(buffer)
    }
}

impl Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.stream.set_write_timeout(self.time_left()?)?;
        self.stream.write(bytes)
    }
    fn flush(&mut self) -> std::io::Result<()> {
        self.stream.flush()
    }
}

impl Stream for Connection {
    fn begin(&mut self, timeout: Duration) {
        self.deadline = Instant::now() + timeout;
    }
}

/// A session failure, or an error returned by the server.
#[derive(Debug, thiserror::Error)]
enum SessionError {
    #[error("the connection failed: {0}")]
    Io(#[from] std::io::Error),
    #[error("the reply is not a valid ZooKeeper message")]
    InvalidReply,
    #[error("{0}")]
    Refused(&'static str),
}

impl Host {
    /// Opens a session with the first server that accepts one.
    ///
    /// # Errors
    /// Fails if no server accepts. In a plan the result may be unknown instead, since earlier tasks
    /// may start the servers.
    pub fn open_zookeeper(
        &mut self,
        servers: &[(String, u16)],
        login: Option<(&str, &str)>,
        timeout: Duration,
    ) -> Result<Session, ModuleError> {
        let endpoint = format!("{servers:?}");
        self.connect_unless_silent(&endpoint, |host| host.try_zookeepers(servers, login, timeout))
    }

    fn try_zookeepers(
        &mut self,
        servers: &[(String, u16)],
        login: Option<(&str, &str)>,
        timeout: Duration,
    ) -> Result<Session, ModuleError> {
        let deadline = Instant::now() + self.time_left().map_or(timeout, |left| left.min(timeout));
        let mut last_error = String::from("no server was specified");
        // An apply retries, because servers may still be starting. A plan tries each server once.
        loop {
            for (name, port) in servers {
                match Session::open(name, *port, login) {
                    Ok(session) => return Ok(session),
                    Err(error) => last_error = format!("{name}:{port}: {error}"),
                }
            }
            if !self.is_live() || Instant::now() >= deadline {
                break;
            }
            self.sleep(Duration::from_millis(500))?;
        }
        Err(self.defer_failure(Failure::new(format!(
            "no ZooKeeper server accepted a session: {last_error}"
        ))))
    }
}

impl Session {
    /// Connects to one server, starts a session and, if `login` is given, authenticates with that
    /// scheme and credential.
    fn open(name: &str, port: u16, login: Option<(&str, &str)>) -> Result<Session, SessionError> {
        let mut last_error = std::io::Error::other("the host name could not be resolved");
        for address in resolve_host(name, port)? {
            match TcpStream::connect_timeout(&address, REPLY_TIMEOUT) {
                Ok(stream) => {
                    let mut session =
                        Session::from_stream(Connection { stream, deadline: Instant::now() });
                    let mut connect_request = RecordWriter::default();
                    connect_request.int(0).long(0).int(10_000).long(0).buffer(&[0; 16]);
                    session.send(&connect_request.0)?;
                    session.receive()?;
                    if let Some((scheme, credential)) = login {
                        let mut record = RecordWriter::default();
                        record.int(-4).int(100).int(0).text(scheme).buffer(credential.as_bytes());
                        session.send(&record.0)?;
                        session.read_reply(-4)?.map_err(SessionError::Refused)?;
                    }
                    return Ok(session);
                }
                Err(error) => last_error = error,
            }
        }
        Err(last_error.into())
    }

    /// Creates a session over an open stream.
    pub fn from_stream(stream: impl Stream + 'static) -> Session {
        Session { stream: Box::new(stream), xid: 0 }
    }

    /// Reads a node. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// Fails if the server returns an error or disconnects.
    pub fn read(&mut self, path: &str) -> Result<Option<Node>, ModuleError> {
        let reply = self
            .send_request(4, path, |record| _ = record.byte(0))
            .map_err(|error| operation_error("read", path, &error))?;
        let Some(bytes) = reply else { return Ok(None) };
        let mut fields = RecordReader(&bytes);
        let node = (|| Some(Node { data: fields.buffer()?, stat: fields.stat()? }))();
        node.ok_or_else(|| operation_error("read", path, &SessionError::InvalidReply)).map(Some)
    }

    /// Returns the sorted names of a node's children, or `None` if the node does not exist.
    ///
    /// # Errors
    /// Fails if the server returns an error or disconnects.
    pub fn children(&mut self, path: &str) -> Result<Option<Vec<String>>, ModuleError> {
        let reply = self
            .send_request(8, path, |record| _ = record.byte(0))
            .map_err(|error| operation_error("list", path, &error))?;
        let Some(bytes) = reply else { return Ok(None) };
        let mut fields = RecordReader(&bytes);
        let names = (|| {
            let count = fields.int()?;
            let mut name =
                || fields.buffer().map(|name| String::from_utf8_lossy(&name).into_owned());
            // An empty name or one with a slash would refer to another node when appended to the
            // path.
            (0..count)
                .map(|_| name().filter(|name| !name.is_empty() && !name.contains('/')))
                .collect::<Option<Vec<_>>>()
        })();
        let mut names =
            names.ok_or_else(|| operation_error("list", path, &SessionError::InvalidReply))?;
        names.sort();
        Ok(Some(names))
    }

    /// Creates a node with an open ACL, along with any missing ancestors. Existing ancestors are
    /// not touched, because the user may have no permissions on them.
    pub fn create(&mut self, path: &str, data: &[u8]) -> Result<(), ModuleError> {
        if self.create_one(path, data)? {
            return Ok(());
        }
        match path.rsplit_once('/') {
            Some((parent, _)) if !parent.is_empty() => self.create(parent, &[])?,
            _ => {}
        }
        match self.create_one(path, data)? {
            true => Ok(()),
            false => Err(operation_error(
                "create",
                path,
                &SessionError::Refused("its parent node no longer exists"),
            )),
        }
    }

    /// Creates one node; one that already exists counts as success. Returns false if its parent is
    /// missing.
    fn create_one(&mut self, path: &str, data: &[u8]) -> Result<bool, ModuleError> {
        let result = self.send_request(1, path, |record| {
            record.buffer(data).int(1).int(31).text("world").text("anyone").int(0);
        });
        result.map(|reply| reply.is_some()).map_err(|error| operation_error("create", path, &error))
    }

    /// Replaces a node's data.
    pub fn write(&mut self, path: &str, data: &[u8]) -> Result<(), ModuleError> {
        let result = self.send_request(5, path, |record| {
            record.buffer(data).int(-1);
        });
        result.map_err(|error| operation_error("write", path, &error))?.map(|_| ()).ok_or_else(
            || operation_error("write", path, &SessionError::Refused("it no longer exists")),
        )
    }

    /// Removes a node and, if `recursive` is true, its descendants.
    pub fn remove(&mut self, path: &str, recursive: bool) -> Result<(), ModuleError> {
        self.remove_with_limits(
            path,
            recursive.then_some(MAX_REMOVAL_DEPTH),
            &mut MAX_REMOVAL_NODES.clone(),
        )
    }

    /// Removes a node and, if `max_depth` is `Some`, its descendants to at most that depth. Fails
    /// if the tree is deeper, or has more descendants than `remaining_nodes`.
    fn remove_with_limits(
        &mut self,
        path: &str,
        max_depth: Option<usize>,
        remaining_nodes: &mut usize,
    ) -> Result<(), ModuleError> {
        if let Some(max_depth) = max_depth {
            let names = self.children(path)?.unwrap_or_default();
            if max_depth == 0 && !names.is_empty() {
                return Err(operation_error(
                    "remove",
                    path,
                    &SessionError::Refused("the nodes are nested too deeply"),
                ));
            }
            *remaining_nodes = remaining_nodes.checked_sub(names.len()).ok_or_else(|| {
                operation_error("remove", path, &SessionError::Refused("there are too many nodes beneath it for one task: remove some of them first"))
            })?;
            for name in names {
                self.remove_with_limits(
                    &format!("{}/{name}", path.trim_end_matches('/')),
                    Some(max_depth - 1),
                    remaining_nodes,
                )?;
            }
        }
        self.send_request(2, path, |record| _ = record.int(-1))
            .map(|_| ())
            .map_err(|error| operation_error("remove", path, &error))
    }

    /// Sends the request with this `opcode` for a path, with further fields written by
    /// `write_body`, and returns the reply's payload, or `None` if there is no such node.
    fn send_request(
        &mut self,
        opcode: i32,
        path: &str,
        write_body: impl FnOnce(&mut RecordWriter),
    ) -> Result<Option<Vec<u8>>, SessionError> {
        self.xid += 1;
        let mut record = RecordWriter::default();
        record.int(self.xid).int(opcode).text(path);
        write_body(&mut record);
        self.send(&record.0)?;
        match self.read_reply(self.xid)? {
            Ok(bytes) => Ok(Some(bytes)),
            Err("no such node") => Ok(None),
            // Another client created the node in the meantime.
            Err("it already exists") if opcode == 1 => Ok(Some(Vec::new())),
            Err(why) => Err(SessionError::Refused(why)),
        }
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), SessionError> {
        let mut framed = (bytes.len() as u32).to_be_bytes().to_vec();
        framed.extend_from_slice(bytes);
        self.stream.begin(REPLY_TIMEOUT);
        Ok(self.stream.write_all(&framed)?)
    }

    fn receive(&mut self) -> Result<Vec<u8>, SessionError> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let length = u32::from_be_bytes(length);
        if length > MAX_REPLY_BYTES {
            return Err(SessionError::InvalidReply);
        }
        // Allocate as data arrives instead of trusting the announced length.
        let mut bytes = Vec::new();
        let read = (&mut self.stream).take(length.into()).read_to_end(&mut bytes)?;
        if read < length as usize {
            Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof).into())
        } else {
            Ok(bytes)
        }
    }

    /// Reads the reply with this `xid`, skipping unsolicited messages. The inner result is its
    /// payload, or the meaning of the server's error code.
    fn read_reply(&mut self, xid: i32) -> Result<Result<Vec<u8>, &'static str>, SessionError> {
        let mut skipped = 0;
        for _ in 0..=MAX_UNSOLICITED_MESSAGES {
            let bytes = self.receive()?;
            let mut fields = RecordReader(&bytes);
            let head = (|| Some((fields.int()?, fields.long()?, fields.int()?)))();
            let (reply_xid, _, code) = head.ok_or(SessionError::InvalidReply)?;
            if reply_xid == xid {
                return Ok(if code == 0 {
                    Ok(fields.0.to_vec())
                } else {
                    Err(describe_error_code(code))
                });
            }
            // Events are small: a type, a state and a path.
            skipped += bytes.len();
            if skipped > MAX_UNSOLICITED_BYTES {
                break;
            }
        }
        Err(SessionError::InvalidReply)
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let mut record = RecordWriter::default();
        // Opcode -11 closes the session.
        record.int(self.xid + 1).int(-11);
        let _ = self.send(&record.0);
    }
}

fn operation_error(action: &str, path: &str, error: &SessionError) -> ModuleError {
    ModuleError::failed(format!("ZooKeeper cannot {action} {path}: {error}"))
}

fn describe_error_code(code: i32) -> &'static str {
    match code {
        NO_NODE => "no such node",
        NODE_EXISTS => "it already exists",
        -4 => "the server lost its connection to the ensemble",
        -102 => "permission denied (see `auth_credential`)",
        -103 => "it was modified concurrently",
        -108 => "its parent node is ephemeral",
        -111 => "it has child nodes (see `recursive`)",
        -112 => "the session has expired",
        -115 => "authentication failed",
        -119 => "the server is read-only: it is disconnected from the ensemble",
        -8 => "the path is not valid",
        _ => "the server rejected the request",
    }
}

/// Serialises a record.
#[derive(Default)]
struct RecordWriter(Vec<u8>);

impl RecordWriter {
    fn byte(&mut self, byte: u8) -> &mut RecordWriter {
        self.0.push(byte);
        self
    }
    fn int(&mut self, number: i32) -> &mut RecordWriter {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }
    fn long(&mut self, number: i64) -> &mut RecordWriter {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }
    fn buffer(&mut self, bytes: &[u8]) -> &mut RecordWriter {
        self.int(bytes.len() as i32);
        self.0.extend_from_slice(bytes);
        self
    }
    fn text(&mut self, text: &str) -> &mut RecordWriter {
        self.buffer(text.as_bytes())
    }
}

/// Deserialises a record, field by field.
struct RecordReader<'a>(&'a [u8]);

impl RecordReader<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }
    fn int(&mut self) -> Option<i32> {
        self.take().map(i32::from_be_bytes)
    }
    fn long(&mut self) -> Option<i64> {
        self.take().map(i64::from_be_bytes)
    }
    /// Reads length-prefixed bytes. A length of -1 (null) gives an empty buffer.
    fn buffer(&mut self) -> Option<Vec<u8>> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(bytes.to_vec())
    }
    fn stat(&mut self) -> Option<Vec<(&'static str, i64)>> {
        let mut stat = Vec::new();
        for name in ["czxid", "mzxid", "ctime", "mtime"] {
            stat.push((name, self.long()?));
        }
        for name in ["version", "cversion", "aversion"] {
            stat.push((name, self.int()?.into()));
        }
        stat.push(("ephemeralOwner", self.long()?));
        for name in ["dataLength", "numChildren"] {
            stat.push((name, self.int()?.into()));
        }
        stat.push(("pzxid", self.long()?));
        Some(stat)
    }
}

#[cfg(test)]
mod tests;
