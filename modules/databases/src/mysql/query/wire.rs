//! The part of the MySQL protocol that logs in and runs text queries
//! (<https://mariadb.com/kb/en/clientserver-protocol/>).

use super::values::{QueryResult, typed_value};
use protocol::value::Value;
use sha1::Sha1;
use sha2::{Digest, Sha256};
use std::io::{self, BufReader, Read, Write};

const LONG_PASSWORD: u32 = 1;
const CONNECT_WITH_DB: u32 = 1 << 3;
const PROTOCOL_41: u32 = 1 << 9;
const SSL: u32 = 1 << 11;
const TRANSACTIONS: u32 = 1 << 13;
const SECURE_CONNECTION: u32 = 1 << 15;
const MULTI_STATEMENTS: u32 = 1 << 16;
const MULTI_RESULTS: u32 = 1 << 17;
const PLUGIN_AUTH: u32 = 1 << 19;
const CAPABILITIES: u32 = LONG_PASSWORD
    | CONNECT_WITH_DB
    | PROTOCOL_41
    | TRANSACTIONS
    | SECURE_CONNECTION
    | MULTI_STATEMENTS
    | MULTI_RESULTS
    | PLUGIN_AUTH;

const COM_QUIT: u8 = 1;
const COM_QUERY: u8 = 3;
const OK: u8 = 0;
const MORE_AUTH_DATA: u8 = 1;
const FAST_AUTH_SUCCESS: u8 = 3;
const NULL: u8 = 0xfb;
const EOF: u8 = 0xfe;
const AUTH_SWITCH: u8 = 0xfe;
const ERR: u8 = 0xff;
const MORE_RESULTS_EXIST: u64 = 8;
const UTF8MB4: u8 = 45;
const MAX_PACKET_BYTES: usize = 0xff_ffff;
const MAX_MESSAGE_BYTES: u32 = 1 << 30;
const NONCE_BYTES: usize = 20;
const NATIVE_PLUGIN: &[u8] = b"mysql_native_password";
const SHA2_PLUGIN: &[u8] = b"caching_sha2_password";

pub(super) trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("ERROR {code} ({state}): {message}")]
    Server { code: u64, state: String, message: String },
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0} requires the command-line client")]
    Unsupported(String),
    #[error("the server's response is malformed")]
    Malformed,
}

pub(super) struct Credentials<'a> {
    pub(super) user: &'a str,
    pub(super) password: &'a str,
    pub(super) database: &'a str,
}

pub(super) struct Connection {
    stream: BufReader<Box<dyn Stream>>,
    sequence: u8,
}

impl Connection {
    /// Logs in, after calling `start_tls` if it is set. The password itself is never sent.
    pub(super) fn open(
        stream: Box<dyn Stream>,
        credentials: &Credentials<'_>,
        start_tls: Option<impl FnOnce(Box<dyn Stream>) -> io::Result<Box<dyn Stream>>>,
    ) -> Result<Connection, Error> {
        let Credentials { user, password, database } = credentials;
        let mut connection = Connection { stream: BufReader::new(stream), sequence: 0 };
        let greeting = connection.receive()?;
        let mut fields = Fields(&greeting);
        let (_versions, _connection_id) = (fields.until_nul()?, fields.take(4)?);
        let (nonce_start, _flags, nonce_end) =
            (fields.take(8)?, fields.take(19)?, fields.take(13)?);
        let plugin = if fields.0.starts_with(SHA2_PLUGIN) { SHA2_PLUGIN } else { NATIVE_PLUGIN };
        let proof = password_proof(plugin, password, &[nonce_start, nonce_end].concat())?;

        let capabilities = if start_tls.is_some() { CAPABILITIES | SSL } else { CAPABILITIES };
        let mut response = [
            &capabilities.to_le_bytes()[..],
            &MAX_MESSAGE_BYTES.to_le_bytes(),
            &[UTF8MB4],
            &[0; 23],
        ]
        .concat();
        if let Some(start_tls) = start_tls {
            connection.send(&response)?;
            connection.stream = BufReader::new(start_tls(connection.stream.into_inner())?);
        }
        response.extend([user.as_bytes(), &[0, proof.len() as u8], &proof].concat());
        response.extend([database.as_bytes(), &[0], plugin, &[0]].concat());
        connection.send(&response)?;
        loop {
            match connection.receive()?.as_slice() {
                [OK, ..] => return Ok(connection),
                // The client's login has just filled the server's password cache.
                [MORE_AUTH_DATA, FAST_AUTH_SUCCESS] => {}
                [AUTH_SWITCH, request @ ..] => {
                    let mut fields = Fields(request);
                    let plugin = fields.until_nul()?;
                    connection.send(&password_proof(plugin, password, fields.0)?)?;
                }
                _ => return Err(Error::Unsupported("this authentication method".into())),
            }
        }
    }

    /// Sends SQL as one request, and reads the results of all its statements.
    pub(super) fn query(&mut self, sql: &str) -> Result<QueryResult, Error> {
        self.sequence = 0;
        self.send(&[&[COM_QUERY], sql.as_bytes()].concat())?;
        let mut result = QueryResult::default();
        loop {
            let packet = self.receive()?;
            let mut fields = Fields(&packet);
            let status = match fields.length()? {
                0 => {
                    result.affected_rows.push(fields.length()? as i64);
                    let _last_insert_id = fields.length()?;
                    fields.integer(2)?
                }
                column_count => self.receive_table(column_count, &mut result)?,
            };
            if status & MORE_RESULTS_EXIST == 0 {
                return Ok(result);
            }
        }
    }

    /// Ends the session, so that the server does not log an aborted connection.
    pub(super) fn close(mut self) {
        self.sequence = 0;
        // All results have arrived, so a failure changes nothing.
        let _ = self.send(&[COM_QUIT]);
    }

    /// Adds a result set to `result`, and returns the server's status flags.
    fn receive_table(&mut self, column_count: u64, result: &mut QueryResult) -> Result<u64, Error> {
        let mut columns: Vec<(String, u8)> = Vec::new();
        for _ in 0..column_count {
            let packet = self.receive()?;
            let mut fields = Fields(&packet);
            let mut text = || fields.string().map(String::from_utf8_lossy);
            let [_catalog, _schema, table, _real_table, name, _real_name] =
                [text()?, text()?, text()?, text()?, text()?, text()?];
            let (_charset_and_width, kind) = (fields.take(7)?, fields.take(1)?[0]);
            let is_duplicate = columns.iter().any(|(other, _)| *other == name);
            columns
                .push((if is_duplicate { format!("{table}.{name}") } else { name.into() }, kind));
        }
        let _end_of_columns = self.receive()?;
        let mut rows = Vec::new();
        loop {
            let packet = self.receive()?;
            if let [EOF, _, _, low, high] = packet[..] {
                result.tables.push(rows);
                return Ok(u16::from_le_bytes([low, high]).into());
            }
            let (mut fields, mut row) = (Fields(&packet), Vec::new());
            for (name, kind) in &columns {
                let value = match fields.0 {
                    [NULL, ..] => fields.take(1).map(|_| Value::Null)?,
                    _ => typed_value(fields.string()?, *kind),
                };
                row.push((name, value));
            }
            rows.push(Value::map(row));
        }
    }

    fn send(&mut self, mut message: &[u8]) -> io::Result<()> {
        loop {
            let (packet, rest) = message.split_at(message.len().min(MAX_PACKET_BYTES));
            let header = packet.len() as u32 | u32::from(self.sequence) << 24;
            self.stream.get_mut().write_all(&[&header.to_le_bytes(), packet].concat())?;
            (self.sequence, message) = (self.sequence.wrapping_add(1), rest);
            if packet.len() < MAX_PACKET_BYTES {
                return self.stream.get_mut().flush();
            }
        }
    }

    fn receive(&mut self) -> Result<Vec<u8>, Error> {
        let mut message = Vec::new();
        loop {
            let mut header = [0; 4];
            self.stream.read_exact(&mut header)?;
            self.sequence = header[3].wrapping_add(1);
            let (start, length) = (message.len(), Fields(&header).integer(3)? as usize);
            message.resize(start + length, 0);
            self.stream.read_exact(&mut message[start..])?;
            if length < MAX_PACKET_BYTES {
                break;
            }
        }
        let [ERR, error @ ..] = message.as_slice() else { return Ok(message) };
        let mut fields = Fields(error);
        let code = fields.integer(2)?;
        let state = if fields.0.starts_with(b"#") { &fields.take(6)?[1..] } else { b"HY000" };
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        Err(Error::Server { code, state: text(state), message: text(fields.0) })
    }
}

/// Returns the response to an authentication plugin's challenge.
fn password_proof(plugin: &[u8], password: &str, challenge: &[u8]) -> Result<Vec<u8>, Error> {
    let xor = |a: &[u8], b: &[u8]| a.iter().zip(b).map(|(a, b)| a ^ b).collect();
    match (plugin, challenge.get(..NONCE_BYTES)) {
        (NATIVE_PLUGIN | SHA2_PLUGIN, _) if password.is_empty() => Ok(Vec::new()),
        (NATIVE_PLUGIN, Some(nonce)) => {
            let hash = Sha1::digest(password);
            Ok(xor(&hash, &Sha1::digest([nonce, &Sha1::digest(hash)[..]].concat())))
        }
        (SHA2_PLUGIN, Some(nonce)) => {
            let hash = Sha256::digest(password);
            Ok(xor(&hash, &Sha256::digest([&Sha256::digest(hash)[..], nonce].concat())))
        }
        _ => Err(Error::Unsupported(format!("the plugin {}", String::from_utf8_lossy(plugin)))),
    }
}

/// The unread part of a message.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, bytes: usize) -> Result<&'a [u8], Error> {
        self.0.split_off(..bytes).ok_or(Error::Malformed)
    }

    fn until_nul(&mut self) -> Result<&'a [u8], Error> {
        let end = self.0.iter().position(|byte| *byte == 0).ok_or(Error::Malformed)?;
        Ok(&self.take(end + 1)?[..end])
    }

    fn integer(&mut self, bytes: usize) -> Result<u64, Error> {
        Ok(self.take(bytes)?.iter().rfold(0, |sum, byte| sum << 8 | u64::from(*byte)))
    }

    /// Reads a length-encoded integer.
    fn length(&mut self) -> Result<u64, Error> {
        match self.integer(1)? {
            small @ ..=0xfa => Ok(small),
            0xfc => self.integer(2),
            0xfd => self.integer(3),
            0xfe => self.integer(8),
            _ => Err(Error::Malformed),
        }
    }

    fn string(&mut self) -> Result<&'a [u8], Error> {
        let length = self.length()?;
        self.take(length as usize)
    }
}
