//! A running node: its Raft member, peer connections and services.

use crate::datadir::{self, Storage};
use crate::raft::{Raft, StartOptions};
use crate::{Error, Options, rpc};
use serde_json::{Value, json};
use stand_ins::geth_key::{Enode, Key, is_signed};
use stand_ins::links::{Identity, PeerConnections};
use std::collections::BTreeSet;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

/// The node's identity in the handshake: its key, and the genesis that both ends must share.
pub(crate) struct NodeIdentity {
    key: Key,
    genesis: String,
}

pub(crate) struct Node {
    pub(crate) enode: Enode,
    pub(crate) raft: Arc<Raft>,
    pub(crate) links: Arc<PeerConnections<NodeIdentity>>,
    /// The JSON-RPC namespaces that are served.
    pub(crate) apis: Vec<String>,
    /// True if the node imitates 2.2.5.
    pub(crate) is_release_2_2_5: bool,
}

impl Identity for NodeIdentity {
    fn proof(&self, challenge: &str) -> Value {
        json!({"id": self.key.id(), "signature": self.key.sign(challenge), "genesis": self.genesis})
    }

    fn check(&self, proof: &Value, challenge: &str) -> Result<String, String> {
        let field = |name: &str| proof[name].as_str().unwrap_or_default();
        if !is_signed(field("id"), challenge, field("signature")) {
            return Err("its signature is wrong".into());
        }
        if field("genesis") != self.genesis {
            return Err("it has another genesis".into());
        }
        Ok(field("id").to_owned())
    }
}

fn listen(address: &str) -> Result<TcpListener, Error> {
    TcpListener::bind(address).map_err(|cause| Error::Listen { address: address.to_owned(), cause })
}

/// Runs until the node is killed or rejected.
pub(crate) fn run(datadir: &Path, options: &Options, is_release_2_2_5: bool) -> Result<(), Error> {
    if !options.raft {
        return Err(Error::Message("this stand-in supports only --raft consensus".into()));
    }
    let (genesis, key, static_nodes) =
        (datadir::genesis_hash(datadir)?, datadir::key(datadir)?, datadir::static_nodes(datadir)?);
    let enodes = static_nodes
        .iter()
        .map(|text| text.parse::<Enode>())
        .collect::<Result<Vec<_>, _>>()
        .map_err(Error::Message)?;
    let local_enode = enodes.into_iter().find(|e| e.id == key.id());
    let enode = local_enode.ok_or_else(|| {
        Error::Message("failed to find this node's enode in static-nodes.json".into())
    })?;
    let block_time = Duration::from_millis(options.raftblocktime);
    let start = StartOptions {
        enode: enode.clone(),
        genesis: genesis.clone(),
        static_nodes,
        join_as: options.raftjoinexisting,
        block_time,
    };
    let raft = Arc::new(Raft::open(start, Storage::new(datadir)).map_err(Error::Message)?);
    let links = Arc::new(PeerConnections::new(NodeIdentity { key, genesis }));
    let node = Arc::new(Node {
        enode,
        raft: Arc::clone(&raft),
        links: Arc::clone(&links),
        apis: options.http_api.clone(),
        is_release_2_2_5,
    });
    let (p2p, wire) = (
        listen(&format!("0.0.0.0:{}", options.port))?,
        listen(&format!("0.0.0.0:{}", options.raftport))?,
    );
    if options.http {
        let service = listen(&format!("{}:{}", options.http_addr, options.http_port))?;
        let node = Arc::clone(&node);
        thread::spawn(move || {
            stand_ins::http::serve(&service, move |request| rpc::handle_request(&node, request))
        });
    }
    thread::spawn(move || links.accept(&p2p));
    thread::spawn(move || node.maintain_connections());
    println!("raft id {}", raft.id);
    raft.run(wire);
    Ok(())
}

impl Node {
    /// Keeps a connection open to every other member.
    fn maintain_connections(self: &Arc<Self>) {
        let mut dialed: BTreeSet<u16> = BTreeSet::new();
        loop {
            let members = self.raft.lock_state().replicated.members.clone();
            dialed.retain(|id| members.contains_key(id));
            for (id, member) in members {
                if id != self.raft.id && dialed.insert(id) {
                    let node = Arc::clone(self);
                    thread::spawn(move || {
                        let address = format!("{}:{}", member.enode.host, member.enode.port);
                        node.links.keep_dialing(&address, &member.enode.id, || {
                            node.raft.lock_state().replicated.members.contains_key(&id)
                        });
                    });
                }
            }
            thread::sleep(Duration::from_millis(200));
        }
    }
}
