//! The protocol on the Raft port: one request and one response per connection, each a line of JSON.

use crate::datadir::Entry;
use crate::raft::Raft;
use crate::replicated::Change;
use serde::{Deserialize, Serialize};
use stand_ins::geth_key::Enode;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

const MAX_MESSAGE_BYTES: u64 = 64 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);

/// Identifies a cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cluster {
    pub(crate) genesis: String,
    pub(crate) initial: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "ask", rename_all = "snake_case")]
pub(crate) enum Message {
    Vote {
        cluster: Cluster,
        term: u64,
        from: u16,
        /// The length of the candidate's log.
        last: usize,
        last_term: u64,
    },
    Append {
        cluster: Cluster,
        term: u64,
        from: u16,
        to: u16,
        /// The number of log entries before `entries`: Raft's `prevLogIndex`.
        before: usize,
        before_term: u64,
        entries: Vec<Entry>,
        commit: usize,
    },
    Propose {
        change: Change,
    },
    Pool {
        transactions: Vec<String>,
    },
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Response {
    pub(crate) term: u64,
    /// True if the vote was granted, or the entries, proposal or transactions were accepted.
    pub(crate) agrees: bool,
    /// Why the sender was rejected.
    pub(crate) refused: Option<String>,
    /// The length of the responder's log.
    pub(crate) has: usize,
}

fn connect(enode: &Enode) -> Option<TcpStream> {
    let address = (enode.host.as_str(), enode.raft_port).to_socket_addrs().ok()?.next()?;
    TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).ok()
}

/// Returns true if a member's Raft port is reachable. As in GoQuorum, that makes it active even if it
/// is not a peer.
pub(crate) fn is_listening(enode: &Enode) -> bool {
    connect(enode).is_some()
}

/// Sends a message to a member. Returns `None` if it does not respond in time.
pub(crate) fn send_request(enode: &Enode, message: &Message) -> Option<Response> {
    let mut stream = connect(enode)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT)).ok()?;
    stream.write_all(format!("{}\n", serde_json::json!(message)).as_bytes()).ok()?;
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).ok()?;
    serde_json::from_str(&line).ok()
}

/// Serves requests forever.
pub(crate) fn serve(listener: &TcpListener, raft: &Arc<Raft>) {
    for mut stream in listener.incoming().flatten() {
        let raft = Arc::clone(raft);
        thread::spawn(move || -> std::io::Result<()> {
            stream.set_read_timeout(Some(Duration::from_secs(2)))?;
            let mut line = String::new();
            BufReader::new(stream.try_clone()?).take(MAX_MESSAGE_BYTES).read_line(&mut line)?;
            let message = serde_json::from_str(&line)?;
            stream.write_all(
                format!("{}\n", serde_json::json!(raft.handle_message(message))).as_bytes(),
            )
        });
    }
}
