//! A node's data directory: its genesis, key, node list and Raft state.

use crate::Error;
use crate::replicated::{Change, keccak};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use stand_ins::geth_key::Key;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

const GENESIS: &str = "geth/chaindata/genesis.json";
const HEIGHT: &str = "geth/chaindata/height";
const STATE: &str = "raft-wal/state.json";
const LOG: &str = "raft-wal/log";

/// A Raft log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) term: u64,
    pub(crate) change: Change,
}

/// A member's persistent state, apart from the log.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct State {
    pub(crate) raft_id: u16,
    pub(crate) term: u64,
    /// The member that this one voted for in the current term.
    pub(crate) voted: Option<u16>,
    /// The number of committed log entries.
    pub(crate) commit: usize,
    /// The cluster's initial node list.
    pub(crate) initial: Vec<String>,
}

fn io_error(path: &Path) -> impl FnOnce(std::io::Error) -> Error + '_ {
    |cause| Error::Io { path: path.to_owned(), cause }
}

fn read(path: &Path) -> Result<Option<String>, Error> {
    match std::fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(cause) => Err(io_error(path)(cause)),
    }
}

fn parse<T: serde::de::DeserializeOwned>(path: &Path, text: &str) -> Result<T, Error> {
    serde_json::from_str(text).map_err(|cause| Error::Json { path: path.to_owned(), cause })
}

/// Writes a file atomically.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Error> {
    let temporary = path.with_extension("new");
    let write = || {
        std::fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))?;
        let mut file = std::fs::OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&temporary)?;
        file.write_all(text.as_bytes())?;
        file.sync_data()?;
        std::fs::rename(&temporary, path)
    };
    write().map_err(io_error(path))
}

/// Writes the genesis block. Fails if the chain already has a different one.
pub(crate) fn init(datadir: &Path, genesis: &Path) -> Result<String, Error> {
    let text = read(genesis)?
        .ok_or_else(|| Error::Message(format!("there is no {}", genesis.display())))?;
    let document: Value = parse(genesis, &text)?;
    if !document["config"]["chainId"].is_u64() || !document["alloc"].is_object() {
        return Err(Error::Message(format!(
            "{}: a genesis must have config.chainId and alloc",
            genesis.display()
        )));
    }
    let new = keccak(&document.to_string());
    match self::genesis_hash(datadir) {
        Ok(have) if have != new => Err(Error::Message(format!(
            "database contains incompatible genesis (have {have}, new {new})"
        ))),
        Ok(_) => Ok(new),
        Err(_) => write(&datadir.join(GENESIS), &document.to_string()).map(|()| new),
    }
}

/// Returns the hash of the genesis block.
pub(crate) fn genesis_hash(datadir: &Path) -> Result<String, Error> {
    let text = read(&datadir.join(GENESIS))?;
    text.map(|text| keccak(&text))
        .ok_or_else(|| Error::Message(format!("{}: run init first", datadir.display())))
}

/// Returns the node's key, generating it if it is missing, as geth does.
pub(crate) fn key(datadir: &Path) -> Result<Key, Error> {
    let path = datadir.join("nodekey");
    if let Some(text) = read(&path)? {
        return Key::parse(&text)
            .ok_or_else(|| Error::Message(format!("{}: not a key", path.display())));
    }
    let key = Key::generate().map_err(io_error(&path))?;
    write(&path, &key.private_hex()).map(|()| key)
}

/// Returns the node list in file order.
pub(crate) fn static_nodes(datadir: &Path) -> Result<Vec<String>, Error> {
    let path = datadir.join("static-nodes.json");
    let text =
        read(&path)?.ok_or_else(|| Error::Message(format!("there is no {}", path.display())))?;
    parse(&path, &text)
}

/// A member's persistent storage.
pub(crate) struct Storage {
    state: PathBuf,
    log: PathBuf,
    height: PathBuf,
}

impl Storage {
    pub(crate) fn new(datadir: &Path) -> Storage {
        Storage { state: datadir.join(STATE), log: datadir.join(LOG), height: datadir.join(HEIGHT) }
    }

    /// Reads the state and the log. Returns `None` before the first start.
    pub(crate) fn read(&self) -> Result<Option<(State, Vec<Entry>)>, Error> {
        let Some(text) = read(&self.state)? else { return Ok(None) };
        let log = read(&self.log)?.unwrap_or_default();
        // A truncated line was never acknowledged, so it can be dropped.
        let complete_lines = log.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        let entries =
            complete_lines.map(|line| parse(&self.log, line)).collect::<Result<_, _>>()?;
        Ok(Some((parse(&self.state, &text)?, entries)))
    }

    /// Returns the number of the chain's newest block. The blocks themselves are in the log.
    pub(crate) fn height(&self) -> Result<usize, Error> {
        read(&self.height)?.map_or(Ok(0), |text| parse(&self.height, &text))
    }

    pub(crate) fn save_height(&self, height: usize) -> Result<(), Error> {
        write(&self.height, &height.to_string())
    }

    pub(crate) fn save(&self, state: &State) -> Result<(), Error> {
        write(&self.state, &serde_json::json!(state).to_string())
    }

    /// Writes the entries starting at index `from`, replacing any that were there.
    pub(crate) fn write_from(
        &self,
        log: &[Entry],
        from: usize,
        replaces: bool,
    ) -> Result<(), Error> {
        let lines = |entries: &[Entry]| {
            entries.iter().map(|e| format!("{}\n", serde_json::json!(e))).collect::<String>()
        };
        if replaces || !self.log.exists() {
            return write(&self.log, &lines(log));
        }
        let append = || {
            let mut file = std::fs::OpenOptions::new().append(true).open(&self.log)?;
            file.write_all(lines(&log[from..]).as_bytes())?;
            file.sync_data()
        };
        append().map_err(io_error(&self.log))
    }
}
