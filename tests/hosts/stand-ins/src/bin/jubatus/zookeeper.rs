//! A ZooKeeper session that is kept alive and fails over to another server of the ensemble.
//!
//! Source: the records of `zookeeper.jute` as described in the programmer's guide,
//! <https://zookeeper.apache.org/doc/r3.8.0/zookeeperProgrammers.html>.

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

/// The default of Jubatus's `--zookeeper_timeout`. A program also tries to reconnect for this long
/// before it exits.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_MESSAGE_BYTES: u32 = 1 << 20;

const CREATE: i32 = 1;
const EXISTS: i32 = 3;
const GET: i32 = 4;
const CHILDREN: i32 = 8;
const PING: i32 = 11;

const NO_NODE: i32 = -101;
const NODE_EXISTS: i32 = -110;

/// A lost session or a rejected request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SessionError {
    #[error("no server of {0} accepts the session: {1}")]
    Lost(String, String),
    #[error("the session has expired")]
    Expired,
    #[error("ZooKeeper rejected the request with {0}")]
    Refused(i32),
    #[error("invalid ZooKeeper response")]
    InvalidResponse,
}

/// One session.
pub(crate) struct Session {
    servers: String,
    timeout: Duration,
    stream: TcpStream,
    id: i64,
    password: Vec<u8>,
    xid: i32,
}

impl Session {
    /// Opens a session with one of the servers in `host:port,host:port`.
    pub(crate) fn open(servers: &str) -> Result<Session, SessionError> {
        Session::open_with_timeout(servers, SESSION_TIMEOUT)
    }

    /// Opens a session that expires after `timeout`, which ZooKeeper limits to 20 ticks.
    pub(crate) fn open_with_timeout(
        servers: &str,
        timeout: Duration,
    ) -> Result<Session, SessionError> {
        let (stream, id, password) = attach(servers, timeout, 0, &[0; 16])?;
        Ok(Session { servers: servers.to_owned(), timeout, stream, id, password, xid: 0 })
    }

    /// Keeps the session alive.
    pub(crate) fn ping(&mut self) -> Result<(), SessionError> {
        self.request(PING, &[]).map(|_| ())
    }

    /// Returns a node's data.
    pub(crate) fn read(&mut self, path: &str) -> Result<Option<Vec<u8>>, SessionError> {
        let response = self.request(GET, &encode_path_request(path, &[0]))?;
        response
            .map(|bytes| RecordReader(&bytes).buffer().ok_or(SessionError::InvalidResponse))
            .transpose()
    }

    /// Returns the names of a node's children.
    pub(crate) fn children(&mut self, path: &str) -> Result<Vec<String>, SessionError> {
        let Some(bytes) = self.request(CHILDREN, &encode_path_request(path, &[0]))? else {
            return Ok(Vec::new());
        };
        let mut fields = RecordReader(&bytes);
        let count = fields.int().ok_or(SessionError::InvalidResponse)?;
        let names = (0..count)
            .map(|_| fields.buffer().map(|name| String::from_utf8_lossy(&name).into_owned()));
        names.collect::<Option<Vec<_>>>().ok_or(SessionError::InvalidResponse)
    }

    /// Creates an ephemeral node and its persistent parents. Waits for any node left by an earlier
    /// session to expire.
    pub(crate) fn register(&mut self, path: &str) -> Result<(), SessionError> {
        while !self.try_register(path)? && self.owner(path)? != Some(self.id) {
            self.ping()?;
            std::thread::sleep(Duration::from_millis(300));
        }
        Ok(())
    }

    /// Creates an ephemeral node and its persistent parents. Returns `false` if it already exists.
    pub(crate) fn try_register(&mut self, path: &str) -> Result<bool, SessionError> {
        for (at, _) in path.char_indices().skip(1).filter(|(_, c)| *c == '/') {
            self.create(&path[..at], false)?;
        }
        self.create(path, true)
    }

    /// Creates a node. Returns `false` if it already exists.
    fn create(&mut self, path: &str, ephemeral: bool) -> Result<bool, SessionError> {
        let mut fields = Record::default();
        fields
            .buffer(b"")
            .int(1)
            .int(31)
            .buffer(b"world")
            .buffer(b"anyone")
            .int(i32::from(ephemeral));
        match self.request(CREATE, &encode_path_request(path, &fields.0)) {
            Err(SessionError::Refused(NODE_EXISTS)) => Ok(false),
            response => response.map(|_| true),
        }
    }

    /// Returns the session that owns an ephemeral node.
    fn owner(&mut self, path: &str) -> Result<Option<i64>, SessionError> {
        let Some(bytes) = self.request(EXISTS, &encode_path_request(path, &[0]))? else {
            return Ok(None);
        };
        // The owner follows four 8-byte fields and three 4-byte versions.
        let owner = bytes.get(44..52).and_then(|b| b.try_into().ok()).map(i64::from_be_bytes);
        owner.ok_or(SessionError::InvalidResponse).map(Some)
    }

    /// Sends a request, failing over to another server if necessary. Returns `None` if the node
    /// does not exist.
    fn request(&mut self, kind: i32, body: &[u8]) -> Result<Option<Vec<u8>>, SessionError> {
        loop {
            match self.exchange(kind, body) {
                Ok((0, bytes)) => return Ok(Some(bytes)),
                Ok((NO_NODE, _)) => return Ok(None),
                Ok((code, _)) => return Err(SessionError::Refused(code)),
                Err(_) => {
                    (self.stream, self.id, self.password) =
                        attach(&self.servers, self.timeout, self.id, &self.password)?
                }
            }
        }
    }

    fn exchange(&mut self, kind: i32, body: &[u8]) -> std::io::Result<(i32, Vec<u8>)> {
        self.xid += 1;
        let xid = if kind == PING { -2 } else { self.xid };
        let mut record = Record::default();
        record.int(xid).int(kind);
        record.0.extend_from_slice(body);
        send(&mut self.stream, &record.0)?;
        loop {
            let bytes = receive(&mut self.stream)?;
            let mut fields = RecordReader(&bytes);
            let head = (|| Some((fields.int()?, fields.long()?, fields.int()?)))();
            let (response_xid, _, code) = head.ok_or(std::io::ErrorKind::InvalidData)?;
            if response_xid == xid {
                return Ok((code, fields.0.to_vec()));
            }
        }
    }
}

/// Resumes a session on the first server that accepts it, or opens a new one.
fn attach(
    servers: &str,
    timeout: Duration,
    id: i64,
    password: &[u8],
) -> Result<(TcpStream, i64, Vec<u8>), SessionError> {
    let deadline = Instant::now() + timeout;
    let mut last_error = String::from("none is named");
    loop {
        for server in servers.split(',') {
            match handshake(server, timeout, id, password) {
                // A timeout of zero means that the session has expired.
                Ok((_, 0, ..)) => return Err(SessionError::Expired),
                Ok((stream, _, id, password)) => return Ok((stream, id, password)),
                Err(error) => last_error = format!("{server}: {error}"),
            }
        }
        if Instant::now() > deadline {
            return Err(SessionError::Lost(servers.to_owned(), last_error));
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}

fn handshake(
    server: &str,
    timeout: Duration,
    id: i64,
    password: &[u8],
) -> std::io::Result<(TcpStream, i32, i64, Vec<u8>)> {
    let address = server.to_socket_addrs()?.next().ok_or(std::io::ErrorKind::NotFound)?;
    let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(1))?;
    stream.set_read_timeout(Some(SESSION_TIMEOUT / 2))?;
    let mut hello = Record::default();
    hello
        .int(0)
        .long(0)
        .int(timeout.as_millis().try_into().unwrap_or(i32::MAX))
        .long(id)
        .buffer(password);
    send(&mut stream, &hello.0)?;
    let bytes = receive(&mut stream)?;
    let mut fields = RecordReader(&bytes);
    let response = (|| {
        fields.int()?;
        Some((fields.int()?, fields.long()?, fields.buffer()?))
    })();
    let (timeout, id, password) = response.ok_or(std::io::ErrorKind::InvalidData)?;
    Ok((stream, timeout, id, password))
}

fn send(stream: &mut TcpStream, bytes: &[u8]) -> std::io::Result<()> {
    let mut framed = u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_be_bytes().to_vec();
    framed.extend_from_slice(bytes);
    stream.write_all(&framed)
}

fn receive(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length);
    if length > MAX_MESSAGE_BYTES {
        return Err(std::io::ErrorKind::InvalidData.into());
    }
    let mut bytes = vec![0; length as usize];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn encode_path_request(path: &str, fields: &[u8]) -> Vec<u8> {
    let mut record = Record::default();
    record.buffer(path.as_bytes());
    record.0.extend_from_slice(fields);
    record.0
}

#[derive(Default)]
struct Record(Vec<u8>);

impl Record {
    fn int(&mut self, number: i32) -> &mut Record {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }
    fn long(&mut self, number: i64) -> &mut Record {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }
    fn buffer(&mut self, bytes: &[u8]) -> &mut Record {
        self.int(i32::try_from(bytes.len()).unwrap_or(i32::MAX));
        self.0.extend_from_slice(bytes);
        self
    }
}

/// The unread remainder of a record.
struct RecordReader<'a>(&'a [u8]);

impl RecordReader<'_> {
    fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (head, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*head)
    }
    fn int(&mut self) -> Option<i32> {
        self.bytes().map(i32::from_be_bytes)
    }
    fn long(&mut self) -> Option<i64> {
        self.bytes().map(i64::from_be_bytes)
    }
    fn buffer(&mut self) -> Option<Vec<u8>> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        let (head, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(head.to_vec())
    }
}
