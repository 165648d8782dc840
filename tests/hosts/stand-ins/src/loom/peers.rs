//! A running node: it listens, dials every peer, and stays connected to those with the right key
//! and chain ID. As in Tendermint, a peer with another genesis connects, but shares no blocks.

use super::chain::{BLOCK_INTERVAL, Chain, can_commit};
use super::config::{self, Build, address};
use super::genesis::{self, Genesis};
use super::key::{Key, verified_signer};
use super::{Error, home, http};
use crate::links::{Identity, PeerConnections, lock};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;

/// A peer to stay connected to.
#[derive(Debug, Clone, PartialEq)]
struct Peer {
    id: String,
    address: String,
}

/// A node's keys and its view of the chain.
pub(crate) struct Member {
    pub(crate) key: Key,
    pub(crate) validator: Key,
    pub(crate) version: &'static str,
    pub(crate) genesis: Genesis,
    pub(crate) chain: Chain,
    /// The validator key of each peer that had the same genesis in its last handshake.
    peer_validators: Mutex<BTreeMap<String, String>>,
}

impl Member {
    fn load(directory: &Path, version: &'static str) -> Result<Member, Error> {
        Ok(Member {
            key: home::node_key(directory)?,
            validator: home::validator_key(directory)?,
            version,
            genesis: genesis::load(directory)?,
            chain: Chain::open(directory)?,
            peer_validators: Mutex::default(),
        })
    }

    /// Returns true if this node and the `connected` peers can commit a block.
    fn has_quorum(&self, connected: &[String]) -> bool {
        let (own, peers) = (self.validator.public(), lock(&self.peer_validators));
        let validators = &self.genesis.validators;
        let present = validators.iter().filter(|(key, _)| {
            **key == own || connected.iter().any(|id| peers.get(id) == Some(*key))
        });
        can_commit(present.map(|(_, power)| power).sum(), validators.values().sum())
    }
}

/// The state of a running node.
pub(crate) type Node = PeerConnections<Member>;

/// `tcp://ID@HOST:PORT`
fn parse_peer(text: &str) -> Result<Peer, Error> {
    let rest = text.trim().strip_prefix("tcp://").unwrap_or(text.trim());
    let (id, host) = rest.split_once('@').ok_or_else(|| Error::Peer(text.to_owned()))?;
    if id.len() != 40 || !id.bytes().all(|b| b.is_ascii_hexdigit()) || address(host).is_err() {
        return Err(Error::Peer(text.to_owned()));
    }
    Ok(Peer { id: id.to_lowercase(), address: host.to_owned() })
}

fn listen(address: &str) -> Result<TcpListener, Error> {
    TcpListener::bind(address).map_err(|cause| Error::Listen { address: address.to_owned(), cause })
}

/// Runs until killed.
pub(crate) fn run(
    directory: &Path,
    build: Build,
    version: &'static str,
    peers: &[String],
) -> Result<(), Error> {
    let config = config::read(directory)?;
    let peers = peers
        .iter()
        .filter(|p| !p.is_empty())
        .map(|p| parse_peer(p))
        .collect::<Result<Vec<_>, _>>()?;
    let node = Arc::new(PeerConnections::new(Member::load(directory, version)?));
    let p2p = listen(address(&config::peer_url(directory, build)?)?)?;
    let urls = match build {
        Build::Of2018 => {
            vec![config.query_server_host, format!("tcp://0.0.0.0:{}", config.rpc_proxy_port)]
        }
        Build::Of2021 => vec![config.rpc_bind_address],
    };
    let rpc = listen(address(&config.rpc_listen_address)?)?;
    let services = urls.iter().map(|url| listen(address(url)?)).collect::<Result<Vec<_>, _>>()?;
    println!(
        "node {} with {} validators, {} peers",
        node.identity().key.id(),
        node.identity().genesis.validators.len(),
        peers.len()
    );
    for service in services {
        let node = Arc::clone(&node);
        thread::spawn(move || http::serve(&service, &node, false));
    }
    let (rpc_node, p2p_node) = (Arc::clone(&node), Arc::clone(&node));
    thread::spawn(move || http::serve(&rpc, &rpc_node, true));
    thread::spawn(move || p2p_node.accept(&p2p));
    for peer in peers {
        let node = Arc::clone(&node);
        thread::spawn(move || node.keep_dialing(&peer.address, &peer.id, || true));
    }
    loop {
        thread::sleep(BLOCK_INTERVAL);
        if node.identity().has_quorum(&node.connected()) {
            node.identity().chain.add_block()?;
        }
    }
}

impl Identity for Member {
    fn proof(&self, challenge: &str) -> Value {
        json!({"key": self.key.public(), "signature": self.key.sign(challenge.as_bytes()), "genesis": self.genesis.digest,
               "network": self.genesis.chain_id, "validator": self.validator.public(), "height": self.chain.height()})
    }

    fn check(&self, proof: &Value, challenge: &str) -> Result<String, String> {
        let field = |name: &str| proof[name].as_str().unwrap_or_default();
        let id = verified_signer(field("key"), challenge.as_bytes(), field("signature"))
            .ok_or("its signature is wrong")?;
        if field("network") != self.genesis.chain_id {
            return Err(format!("{id} has another chain ID"));
        }
        if field("genesis") == self.genesis.digest {
            self.chain.catch_up(proof["height"].as_u64().ok_or("it sent no height")?);
            lock(&self.peer_validators).insert(id.clone(), field("validator").to_owned());
        } else {
            println!("rejecting the blocks and votes of {id}, which has another genesis");
            lock(&self.peer_validators).remove(&id);
        }
        Ok(id)
    }
}

/// Builds the response for `/status`.
pub(crate) fn status(node: &Node) -> Value {
    let Member { key, genesis, .. } = node.identity();
    json!({
        "id": key.id(),
        "peers": node.outgoing_peers(),
        "connected": node.connected(),
        "validators": genesis.validators.len(),
        "contract_validators": genesis.contract_validators,
        "genesis": genesis.digest,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::links::dial;
    use std::time::{Duration, Instant};

    fn member() -> Member {
        let directory = tempfile::tempdir().unwrap();
        home::init(directory.path(), false).unwrap();
        Member::load(directory.path(), "1").unwrap()
    }

    fn node(chain_id: &str) -> Arc<Node> {
        let mut member = member();
        member.genesis.chain_id = chain_id.into();
        Arc::new(PeerConnections::new(member))
    }

    #[test]
    fn only_a_peer_with_the_same_genesis_shares_blocks_and_votes() {
        let (founder, mut follower) = (member(), member());
        founder.chain.add_block().unwrap();
        follower.genesis.validators = founder.genesis.validators.clone();
        for expected in [(0, false), (1, true)] {
            let id = follower.check(&founder.proof("c"), "c").unwrap();
            assert_eq!((follower.chain.height(), follower.has_quorum(&[id])), expected);
            follower.genesis = founder.genesis.clone();
        }
    }

    fn id(node: &Node) -> String {
        node.identity().key.id()
    }

    /// Starts accepting connections on a free port and returns the address.
    fn serve(node: &Arc<Node>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let node = Arc::clone(node);
        thread::spawn(move || node.accept(&listener));
        address
    }

    fn eventually(what: impl Fn() -> bool) -> bool {
        let end = Instant::now() + Duration::from_secs(5);
        while Instant::now() < end {
            if what() {
                return true;
            }
            thread::sleep(Duration::from_millis(10));
        }
        false
    }

    #[test]
    fn matching_peer_is_reached_and_its_loss_detected() {
        let (a, b) = (node("g"), node("g"));
        let stream = dial(&serve(&b)).unwrap();
        let end = stream.try_clone().unwrap();
        let (dialer, expected) = (Arc::clone(&a), id(&b));
        thread::spawn(move || dialer.run_connection(stream, Some(&expected)));
        assert!(eventually(|| a.outgoing_peers() == [id(&b)] && b.connected() == [id(&a)]));
        assert_eq!(b.outgoing_peers(), Vec::<String>::new());
        assert_eq!(status(&a)["peers"], json!([id(&b)]));
        end.shutdown(std::net::Shutdown::Both).unwrap();
        assert!(eventually(|| a.outgoing_peers().is_empty() && b.connected().is_empty()));
    }

    #[test]
    fn another_id_or_chain_id_is_refused() {
        let (a, b, c) = (node("g"), node("g"), node("other"));
        let (at_b, at_c) = (serve(&b), serve(&c));
        let wrong_id = a.run_connection(dial(&at_b).unwrap(), Some(&id(&c))).unwrap_err();
        assert_eq!(wrong_id, format!("it is {}, not {}", id(&b), id(&c)));
        let wrong_chain = a.run_connection(dial(&at_c).unwrap(), Some(&id(&c))).unwrap_err();
        assert!(wrong_chain.ends_with("has another chain ID"), "{wrong_chain}");
        assert!(a.connected().is_empty());
    }

    #[test]
    fn a_replayed_signature_proves_nothing() {
        let (a, b) = (node("g"), node("g"));
        let proof = json!({"key": b.identity().key.public(), "signature": b.identity().key.sign(b"an older challenge"), "genesis": "g"});
        assert_eq!(
            a.identity().check(&proof, "the challenge").unwrap_err(),
            "its signature is wrong"
        );
        assert_eq!(
            a.identity().check(&json!({}), "the challenge").unwrap_err(),
            "its signature is wrong"
        );
        assert_ne!(id(&a), id(&b));
    }

    #[test]
    fn peers_are_parsed_whole() {
        let id = "0123456789abcdef0123456789abcdef01234567";
        let peer = parse_peer(&format!("tcp://{id}@10.0.0.1:46656")).unwrap();
        assert_eq!(peer, Peer { id: id.into(), address: "10.0.0.1:46656".into() });
        for bad in [
            "",
            "tcp://10.0.0.1:46656",
            "tcp://xyz@10.0.0.1:46656",
            &format!("tcp://{id}@10.0.0.1"),
        ] {
            assert!(parse_peer(bad).is_err(), "{bad}");
        }
    }
}
