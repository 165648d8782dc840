//! Node keys in geth's format, and the enode URLs that identify nodes.

use crate::links::random;
use data_encoding::HEXLOWER;
use k256::ecdsa::signature::{Signer, Verifier};
use k256::ecdsa::{Signature, SigningKey, VerifyingKey};
use std::fmt::{Display, Formatter};
use std::str::FromStr;

/// A key pair on secp256k1.
#[derive(Clone)]
pub struct Key(SigningKey);

fn unhex(text: &str) -> Option<Vec<u8>> {
    let pairs = text
        .as_bytes()
        .chunks(2)
        .map(|pair| std::str::from_utf8(pair).ok().filter(|p| p.len() == 2));
    pairs.map(|pair| u8::from_str_radix(pair?, 16).ok()).collect()
}

impl Key {
    /// Generates a random key.
    pub fn generate() -> std::io::Result<Key> {
        loop {
            if let Ok(key) = SigningKey::from_slice(&random::<32>()?) {
                return Ok(Key(key));
            }
        }
    }

    /// Parses 64 hexadecimal digits, as stored in `nodekey`.
    pub fn parse(text: &str) -> Option<Key> {
        SigningKey::from_slice(&unhex(text.trim())?).ok().map(Key)
    }

    /// Returns the private key as hexadecimal digits.
    pub fn private_hex(&self) -> String {
        HEXLOWER.encode(&self.0.to_bytes())
    }

    /// Returns the node ID: the uncompressed public point without its first byte.
    pub fn id(&self) -> String {
        HEXLOWER.encode(&self.0.verifying_key().to_sec1_point(false).as_bytes()[1..])
    }

    /// Signs a message.
    pub fn sign(&self, message: &str) -> String {
        let signature: Signature = self.0.sign(message.as_bytes());
        HEXLOWER.encode(&signature.to_bytes())
    }
}

/// Whether the message was signed by the key with this ID.
pub fn is_signed(id: &str, message: &str, signature: &str) -> bool {
    let checked = || {
        let key = VerifyingKey::from_sec1_bytes(&unhex(&format!("04{id}"))?).ok()?;
        let signature = Signature::from_slice(&unhex(signature)?).ok()?;
        key.verify(message.as_bytes(), &signature).ok()
    };
    checked().is_some()
}

/// `enode://ID@HOST:PORT?discport=0&raftport=PORT`
#[derive(Debug, Clone, PartialEq)]
pub struct Enode {
    /// The node ID, as returned by [`Key::id`].
    pub id: String,
    /// The host name or IP address.
    pub host: String,
    /// The peer-to-peer port.
    pub port: u16,
    /// The port for Raft messages.
    pub raft_port: u16,
}

impl Display for Enode {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "enode://{}@{}:{}?discport=0&raftport={}",
            self.id, self.host, self.port, self.raft_port
        )
    }
}

impl FromStr for Enode {
    type Err = String;

    fn from_str(text: &str) -> Result<Enode, String> {
        let parsed = || {
            let (id, rest) = text.strip_prefix("enode://")?.split_once('@')?;
            let (address, query) = rest.split_once('?')?;
            let (host, port) = address.rsplit_once(':')?;
            let raft_port = query.split('&').find_map(|pair| pair.strip_prefix("raftport="))?;
            let is_valid = id.len() == 128 && unhex(id).is_some() && !host.is_empty();
            is_valid.then_some(Enode {
                id: id.to_lowercase(),
                host: host.to_owned(),
                port: port.parse().ok()?,
                raft_port: raft_port.parse().ok()?,
            })
        };
        parsed()
            .ok_or_else(|| format!("`{text}` is not enode://ID@HOST:PORT?discport=0&raftport=PORT"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_round_trips_and_signs() {
        let (key, other) = (Key::generate().unwrap(), Key::generate().unwrap());
        let again = Key::parse(&format!("{}\n", key.private_hex())).unwrap();
        assert_eq!((key.id(), key.id().len()), (again.id(), 128));
        assert!(is_signed(&key.id(), "hello", &again.sign("hello")));
        assert!(
            !is_signed(&key.id(), "hello", &key.sign("other"))
                && !is_signed(&key.id(), "hello", &other.sign("hello"))
        );
        assert!(!is_signed("04", "hello", "zz") && Key::parse("12").is_none());
    }

    #[test]
    fn enodes_are_parsed_whole() {
        let text = format!("enode://{}@10.0.0.1:21000?discport=0&raftport=50400", "ab".repeat(64));
        assert_eq!(text.parse::<Enode>().unwrap().to_string(), text);
        for bad in [
            "",
            "enode://ab@10.0.0.1:21000?raftport=1",
            text.split('?').next().unwrap(),
            &text.replace("50400", "x"),
        ] {
            assert!(bad.parse::<Enode>().is_err(), "{bad}");
        }
    }
}
