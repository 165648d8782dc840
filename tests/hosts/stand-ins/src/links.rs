//! Authenticated connections between the nodes of a stand-in, with detection of dead peers.
//!
//! Both ends send a random challenge and then their proof for the other's challenge, each as one
//! line of JSON. After that, each sends an empty line as a heartbeat, and a silent connection is
//! considered dead.

use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
const PEER_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_LINE_BYTES: u64 = 4096;

/// How a node authenticates itself and its peers.
pub trait Identity: Send + Sync + 'static {
    /// Returns the response to a challenge.
    fn proof(&self, challenge: &str) -> Value;

    /// Verifies a proof for this challenge and returns the peer's ID.
    ///
    /// # Errors
    /// If the proof is invalid.
    fn check(&self, proof: &Value, challenge: &str) -> Result<String, String>;
}

/// A node's live outgoing and incoming connections, by peer ID.
pub struct PeerConnections<I> {
    identity: I,
    dialed: Mutex<BTreeMap<String, usize>>,
    accepted: Mutex<BTreeMap<String, usize>>,
}

/// Returns `N` random bytes from the kernel.
///
/// # Errors
/// If `/dev/urandom` cannot be read.
pub fn random<const N: usize>() -> std::io::Result<[u8; N]> {
    let mut bytes = [0; N];
    std::fs::File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Locks a mutex, ignoring poisoning.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<I: Identity> PeerConnections<I> {
    /// Creates a node without connections.
    pub fn new(identity: I) -> PeerConnections<I> {
        PeerConnections { identity, dialed: Mutex::default(), accepted: Mutex::default() }
    }

    /// This node's identity.
    pub fn identity(&self) -> &I {
        &self.identity
    }

    /// Accepts connections forever.
    pub fn accept(self: &Arc<Self>, listener: &TcpListener) {
        for stream in listener.incoming().flatten() {
            let links = Arc::clone(self);
            thread::spawn(move || {
                if let Err(why) = links.run_connection(stream, None) {
                    println!("refused a peer: {why}");
                }
            });
        }
    }

    /// Stays connected to a peer for as long as `is_peer` returns true.
    pub fn keep_dialing(&self, address: &str, id: &str, is_peer: impl Fn() -> bool) {
        let mut last_reason = String::new();
        while is_peer() {
            let why = dial(address).and_then(|stream| self.run_connection(stream, Some(id)));
            let why = why.err().unwrap_or_else(|| "it closed the connection".into());
            if why != last_reason {
                println!("peer {id} at {address}: {why}");
                last_reason = why;
            }
            thread::sleep(HEARTBEAT_INTERVAL);
        }
    }

    /// Performs mutual authentication, then blocks until the connection ends.
    ///
    /// # Errors
    /// If the other end is not a valid peer or the connection fails.
    pub fn run_connection(&self, stream: TcpStream, expected: Option<&str>) -> Result<(), String> {
        let to_message = |e: std::io::Error| e.to_string();
        stream.set_read_timeout(Some(PEER_TIMEOUT)).map_err(to_message)?;
        let mut writer = stream.try_clone().map_err(to_message)?;
        let mut reader = BufReader::new(stream);
        let challenge = HEXLOWER.encode(&random::<32>().map_err(to_message)?);
        send(&mut writer, &json!({"challenge": challenge}))?;
        let theirs = receive(&mut reader)?;
        let theirs =
            theirs["challenge"].as_str().filter(|c| c.len() == 64).ok_or("it sent no challenge")?;
        send(&mut writer, &self.identity.proof(theirs))?;
        let id = self.identity.check(&receive(&mut reader)?, &challenge)?;
        if let Some(expected) = expected.filter(|e| *e != id) {
            return Err(format!("it is {id}, not {expected}"));
        }
        let connections = if expected.is_some() { &self.dialed } else { &self.accepted };
        let _live = ConnectionGuard::enter(connections, &id);
        let heartbeat_stream = writer.try_clone().map_err(to_message)?;
        thread::spawn(move || send_heartbeats(heartbeat_stream));
        let mut line = Vec::new();
        loop {
            line.clear();
            match reader.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                Ok(0) => return Ok(()),
                Ok(_) => {}
                Err(e) => {
                    let _ = writer.shutdown(std::net::Shutdown::Both);
                    return Err(e.to_string());
                }
            }
        }
    }

    /// Returns the IDs of the peers with a live outgoing connection.
    pub fn outgoing_peers(&self) -> Vec<String> {
        lock(&self.dialed).keys().cloned().collect()
    }

    /// Returns the IDs of all connected peers, in either direction.
    pub fn connected(&self) -> Vec<String> {
        let mut all = self.outgoing_peers();
        all.extend(lock(&self.accepted).keys().cloned());
        all.sort();
        all.dedup();
        all
    }
}

/// A guard that counts one live connection until it is dropped.
struct ConnectionGuard<'a>(&'a Mutex<BTreeMap<String, usize>>, String);

impl<'a> ConnectionGuard<'a> {
    fn enter(connections: &'a Mutex<BTreeMap<String, usize>>, id: &str) -> ConnectionGuard<'a> {
        *lock(connections).entry(id.to_owned()).or_default() += 1;
        ConnectionGuard(connections, id.to_owned())
    }
}

impl Drop for ConnectionGuard<'_> {
    fn drop(&mut self) {
        let mut connections = lock(self.0);
        if let Some(count) = connections.get_mut(&self.1) {
            *count -= 1;
            if *count == 0 {
                connections.remove(&self.1);
            }
        }
    }
}

/// Connects to `HOST:PORT`.
///
/// # Errors
/// If the address does not resolve or the connection fails.
pub fn dial(address: &str) -> Result<TcpStream, String> {
    let found =
        address.to_socket_addrs().map_err(|e| e.to_string())?.next().ok_or("no such address")?;
    TcpStream::connect_timeout(&found, PEER_TIMEOUT).map_err(|e| e.to_string())
}

fn send_heartbeats(mut stream: TcpStream) {
    while stream.write_all(b"\n").is_ok() {
        thread::sleep(HEARTBEAT_INTERVAL);
    }
}

fn send(stream: &mut TcpStream, message: &Value) -> Result<(), String> {
    stream.write_all(format!("{message}\n").as_bytes()).map_err(|e| e.to_string())
}

fn receive(reader: &mut BufReader<TcpStream>) -> Result<Value, String> {
    let mut line = Vec::new();
    reader.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line).map_err(|e| e.to_string())?;
    serde_json::from_slice(&line).map_err(|_| "it does not speak this protocol".to_owned())
}
