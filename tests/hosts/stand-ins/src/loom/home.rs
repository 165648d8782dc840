//! A node's data directory, which `init` writes and `run` reads.

use super::Error;
use super::config::{Build, TENDERMINT_CONFIG};
use super::key::Key;
use serde_json::{Value, json};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

pub(crate) const DATA: &str = "chaindata/data";
pub(crate) const CHAIN_GENESIS: &str = "chaindata/config/genesis.json";
pub(crate) const CONTRACT_GENESIS: &str = "genesis.json";
const NODE_KEY: &str = "chaindata/config/node_key.json";
const VALIDATOR_KEY: &str = "chaindata/config/priv_validator.json";

pub(crate) fn write(path: PathBuf, mode: u32, content: &Value) -> Result<(), Error> {
    let text = format!("{content:#}\n");
    let opened =
        std::fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(&path);
    opened
        .and_then(|mut f| std::io::Write::write_all(&mut f, text.as_bytes()))
        .map_err(|cause| Error::Io { path, cause })
}

pub(crate) fn read(path: PathBuf) -> Result<Value, Error> {
    let text = std::fs::read(&path).map_err(|cause| Error::Io { path: path.clone(), cause })?;
    serde_json::from_slice(&text).map_err(|cause| Error::Json { path, cause })
}

/// Generates the keys and both genesis files. Fails if any of them exists, unless `force` is set.
pub(crate) fn init(home: &Path, force: bool) -> Result<(), Error> {
    if force {
        reset(home)?;
    } else {
        for name in [CONTRACT_GENESIS, CHAIN_GENESIS, VALIDATOR_KEY, NODE_KEY] {
            if home.join(name).exists() {
                return Err(Error::Initialized(home.join(name)));
            }
        }
    }
    for directory in ["chaindata/config", DATA] {
        let path = home.join(directory);
        std::fs::create_dir_all(&path).map_err(|cause| Error::Io { path, cause })?;
    }
    let generate =
        || Key::generate().map_err(|cause| Error::Io { path: "/dev/urandom".into(), cause });
    let (validator, node) = (generate()?, generate()?);
    write(home.join(VALIDATOR_KEY), 0o600, &validator_file(&validator))?;
    write(home.join(NODE_KEY), 0o600, &json!({"priv_key": node.private_json()}))?;
    write(home.join(CHAIN_GENESIS), 0o644, &chain_genesis(&validator, &current_time()?))?;
    write(home.join(CONTRACT_GENESIS), 0o644, &contract_genesis(&validator))
}

/// Deletes the blocks and the state.
pub(crate) fn reset(home: &Path) -> Result<(), Error> {
    let path = home.join(DATA);
    match std::fs::remove_dir_all(&path) {
        Err(cause) if cause.kind() != std::io::ErrorKind::NotFound => {
            Err(Error::Io { path, cause })
        }
        _ => Ok(()),
    }
}

fn current_time() -> Result<String, Error> {
    let date = std::process::Command::new("date").args(["-u", "+%FT%T.%NZ"]).output();
    let date = date.map_err(|cause| Error::Io { path: "date".into(), cause })?;
    Ok(String::from_utf8_lossy(&date.stdout).trim().to_owned())
}

/// Writes Tendermint's `config.toml` with the build's defaults, unless it exists.
pub(crate) fn init_tendermint(home: &Path, build: Build) -> Result<(), Error> {
    let path = home.join(TENDERMINT_CONFIG);
    if path.exists() {
        return Ok(());
    }
    let text = format!(
        "[rpc]\nladdr = \"tcp://0.0.0.0:26657\"\n\n[p2p]\nladdr = \"{}\"\n",
        build.default_peer_url()
    );
    std::fs::write(&path, text).map_err(|cause| Error::Io { path, cause })
}

fn validator_file(key: &Key) -> Value {
    json!({"address": key.id().to_uppercase(), "pub_key": key.public_json(), "last_height": "0", "last_round": "0",
           "last_step": 0, "priv_key": key.private_json()})
}

fn chain_genesis(validator: &Key, time: &str) -> Value {
    json!({"genesis_time": time, "chain_id": "default",
           "validators": [{"address": validator.id().to_uppercase(), "pub_key": validator.public_json(), "power": "10", "name": ""}],
           "app_hash": ""})
}

fn contract_genesis(validator: &Key) -> Value {
    json!({"contracts": [
        {"vm": "plugin", "format": "plugin", "name": "coin", "location": "coin:1.0.0", "init": null},
        {"vm": "plugin", "format": "plugin", "name": "dpos", "location": "dpos:1.0.0", "init": {
            "params": {"witnessCount": "21", "electionCycleLength": "604800", "minPowerFraction": "5"},
            "validators": [{"pubKey": validator.public(), "power": "10"}]}}]})
}

/// Returns the key that identifies this node to its peers.
pub(crate) fn node_key(home: &Path) -> Result<Key, Error> {
    read_key(home.join(NODE_KEY))
}

/// Returns the key with which this node votes if the genesis lists it.
pub(crate) fn validator_key(home: &Path) -> Result<Key, Error> {
    read_key(home.join(VALIDATOR_KEY))
}

fn read_key(path: PathBuf) -> Result<Key, Error> {
    let file = read(path.clone())?;
    Key::from_private_json(&file["priv_key"])
        .ok_or_else(|| Error::Content { path, cause: "it holds no Ed25519 key".into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn init_creates_a_node_once() {
        let home = tempfile::tempdir().unwrap();
        init(home.path(), false).unwrap();
        let id = node_key(home.path()).unwrap().id();
        assert!(matches!(init(home.path(), false), Err(Error::Initialized(_))));
        assert_eq!(id, node_key(home.path()).unwrap().id());
        init(home.path(), true).unwrap();
        assert_ne!(id, node_key(home.path()).unwrap().id());
    }
}
