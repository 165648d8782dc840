//! The genesis that a node runs with. Like Tendermint, a node stores it at its first start, and keeps
//! it whatever the files say later.

use super::Error;
use super::home::{CHAIN_GENESIS, CONTRACT_GENESIS, DATA, read, write};
use super::key::address_of;
use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::Path;

const MAX_CHAIN_ID_BYTES: usize = 50;

/// A summary of both genesis files.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Genesis {
    pub(crate) chain_id: String,
    /// The voting power of each public key in `chaindata/config/genesis.json`.
    pub(crate) validators: BTreeMap<String, u64>,
    /// The number of validators of the `dpos` contract in `genesis.json`.
    pub(crate) contract_validators: usize,
    /// The SHA-256 of both documents, ignoring whitespace.
    pub(crate) digest: String,
}

/// Returns the stored genesis, after storing the files if this is the first start.
pub(crate) fn load(home: &Path) -> Result<Genesis, Error> {
    let invalid =
        |cause: &str| Error::Content { path: home.join(CHAIN_GENESIS), cause: cause.into() };
    // Loom parses the files at every start.
    let files = json!([read(home.join(CHAIN_GENESIS))?, read(home.join(CONTRACT_GENESIS))?]);
    parse(&files).map_err(invalid)?;
    let state = home.join(DATA).join("state.db");
    let stored = state.join("genesis");
    if !stored.exists() {
        std::fs::create_dir_all(&state).map_err(|cause| Error::Io { path: state, cause })?;
        write(stored.clone(), 0o644, &files)?;
    }
    parse(&read(stored)?).map_err(invalid)
}

/// Validates the pair of the chain's and the contracts' genesis.
fn parse(files: &Value) -> Result<Genesis, &'static str> {
    let chain_id = files[0]["chain_id"].as_str();
    let chain_id = chain_id.filter(|id| (1..=MAX_CHAIN_ID_BYTES).contains(&id.len()));
    let mut validators = BTreeMap::new();
    for validator in files[0]["validators"].as_array().ok_or("it has no validators")? {
        let key = validator["pub_key"]["value"].as_str().ok_or("a validator has no public key")?;
        let address = address_of(key).ok_or("a validator's public key is invalid")?;
        let listed = validator["address"].as_str().filter(|listed| !listed.is_empty());
        if listed.is_some_and(|listed| !listed.eq_ignore_ascii_case(&address)) {
            return Err("a validator's address is not that of its key");
        }
        let power = validator["power"].as_str().and_then(|power| power.parse::<u64>().ok());
        let power = power.filter(|power| *power > 0).ok_or("a validator has no voting power")?;
        if validators.insert(key.to_owned(), power).is_some() {
            return Err("it lists a validator twice");
        }
    }
    let mut contracts = files[1]["contracts"].as_array().into_iter().flatten();
    let dpos = contracts.find(|contract| contract["name"] == "dpos");
    Ok(Genesis {
        chain_id: chain_id.ok_or("its chain_id is empty or too long")?.to_owned(),
        validators,
        contract_validators: dpos
            .and_then(|dpos| dpos["init"]["validators"].as_array())
            .map_or(0, Vec::len),
        digest: HEXLOWER.encode(&Sha256::digest(canonical(files))),
    })
}

/// Serialises a document with sorted keys.
fn canonical(value: &Value) -> String {
    match value {
        Value::Object(map) => {
            let mut rows: Vec<String> = map
                .iter()
                .map(|(k, v)| format!("{}:{}", Value::from(k.as_str()), canonical(v)))
                .collect();
            rows.sort();
            format!("{{{}}}", rows.join(","))
        }
        Value::Array(list) => {
            format!("[{}]", list.iter().map(canonical).collect::<Vec<_>>().join(","))
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::home::{init, reset};
    use super::*;

    #[test]
    fn a_node_keeps_its_first_genesis_until_it_is_reset() {
        let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        init(a.path(), false).unwrap();
        init(b.path(), false).unwrap();
        let first = load(a.path()).unwrap();
        assert_eq!((first.validators.len(), first.contract_validators), (1, 1));
        std::fs::copy(b.path().join(CHAIN_GENESIS), a.path().join(CHAIN_GENESIS)).unwrap();
        assert_eq!(load(a.path()).unwrap(), first);
        reset(a.path()).unwrap();
        assert_ne!(load(a.path()).unwrap().digest, first.digest);
    }

    #[test]
    fn an_invalid_genesis_is_refused() {
        let home = tempfile::tempdir().unwrap();
        init(home.path(), false).unwrap();
        let own = read(home.path().join(CHAIN_GENESIS)).unwrap();
        for (pointer, value, expected) in [
            ("/validators", json!([own["validators"][0], own["validators"][0]]), "twice"),
            ("/validators/0/power", json!("0"), "voting power"),
            ("/validators/0/address", json!("AB"), "address"),
            ("/chain_id", json!(""), "chain_id"),
        ] {
            let mut edited = own.clone();
            *edited.pointer_mut(pointer).unwrap() = value;
            assert!(parse(&json!([edited, {}])).unwrap_err().contains(expected), "{pointer}");
        }
    }

    #[test]
    fn the_digest_ignores_spacing_and_key_order() {
        assert_eq!(
            canonical(&json!({"a": 1, "b": [1, {"c": null}]})),
            r#"{"a":1,"b":[1,{"c":null}]}"#
        );
        let parsed: Value = serde_json::from_str(r#"{ "b": [1, {"c": null}], "a": 1 }"#).unwrap();
        assert_eq!(canonical(&parsed), r#"{"a":1,"b":[1,{"c":null}]}"#);
    }
}
