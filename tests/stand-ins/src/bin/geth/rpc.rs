//! The node's JSON-RPC.

use crate::agreed::{Change, keccak};
use crate::node::Node;
use crate::raft::Role;
use serde_json::{Value, json};
use stand_ins::http::Request;

/// Handles one request.
pub(crate) fn answer(node: &Node, request: &Request) -> (u16, Value) {
    // geth accepts an empty GET as a health check, and otherwise only JSON.
    if request.method == "GET" && request.body.is_empty() && request.query.is_empty() {
        return (200, Value::Null);
    }
    if request.media.split(';').next() != Some("application/json") {
        return (415, "invalid content type, only application/json is supported".into());
    }
    let Ok(asked) = serde_json::from_slice::<Value>(&request.body) else {
        return (
            200,
            json!({"jsonrpc": "2.0", "id": null, "error": {"code": -32700, "message": "parse error"}}),
        );
    };
    let method = asked["method"].as_str().unwrap_or_default();
    let (key, value) = match call(node, method, &asked["params"]) {
        Ok(result) => ("result", result),
        Err(message) => ("error", json!({"code": -32000, "message": message})),
    };
    (200, json!({"jsonrpc": "2.0", "id": asked["id"], key: value}))
}

fn call(node: &Node, method: &str, params: &Value) -> Result<Value, String> {
    let text = || params[0].as_str().ok_or("the first parameter must be a string");
    let raft_id = || {
        params[0]
            .as_u64()
            .and_then(|n| u16::try_from(n).ok())
            .ok_or("the first parameter must be a raft id")
    };
    let agreed = || node.raft.now().agreed.clone();
    let missing = || format!("the method {method} does not exist/is not available");
    let is_served = node.apis.iter().any(|api| method.split('_').next() == Some(api));
    if !is_served || node.is_old && ["raft_addLearner", "raft_promoteToPeer"].contains(&method) {
        return Err(missing());
    }
    match method {
        "raft_cluster" => Ok(cluster(node)),
        "raft_role" => Ok(role(node, node.raft.id).into()),
        "raft_leader" => {
            let now = node.raft.now();
            let leader = now.leader.and_then(|id| now.agreed.members.get(&id));
            leader
                .map(|m| m.enode.id.clone().into())
                .ok_or_else(|| "no leader is currently elected".into())
        }
        "raft_addPeer" | "raft_addLearner" => {
            let learner = method == "raft_addLearner";
            change_membership(node, Change::Add { raft_id: 0, enode: text()?.to_owned(), learner })
                .map(Value::from)
        }
        "raft_promoteToPeer" => {
            change_membership(node, Change::Promote { raft_id: raft_id()? }).map(|_| true.into())
        }
        "raft_removePeer" => {
            change_membership(node, Change::Remove { raft_id: raft_id()? }).map(|_| Value::Null)
        }
        "admin_nodeInfo" => {
            Ok(json!({"id": node.enode.id, "enode": node.enode.to_string(), "ip": node.enode.host,
            "name": format!("Geth/stand-in/{}", env!("CARGO_PKG_VERSION")), "ports": {"discovery": 0, "listener": node.enode.port},
            "protocols": {"eth": {"genesis": agreed().blocks[0].hash}}}))
        }
        "admin_peers" => Ok(node.links.connected().iter().map(|id| json!({"id": id})).collect()),
        "net_peerCount" => Ok(format!("0x{:x}", node.links.connected().len()).into()),
        "eth_blockNumber" => Ok(format!("0x{:x}", agreed().blocks.len() - 1).into()),
        "eth_getBlockByNumber" => {
            let agreed = agreed();
            let number = match text()? {
                "latest" => Some(agreed.blocks.len() - 1),
                "earliest" => Some(0),
                hex => {
                    hex.strip_prefix("0x").and_then(|digits| usize::from_str_radix(digits, 16).ok())
                }
            };
            Ok(agreed.block(number.ok_or("the first parameter must be a block number")?))
        }
        "eth_getTransactionReceipt" => Ok(agreed().receipt(text()?)),
        "eth_sendRawTransaction" => {
            let hash = keccak(text()?);
            let mut now = node.raft.now();
            if now.agreed.receipt(&hash) != Value::Null || now.pool.contains(&hash) {
                return Err("already known".into());
            }
            now.pool.push(hash.clone());
            Ok(hash.into())
        }
        _ => Err(missing()),
    }
}

fn change_membership(node: &Node, change: Change) -> Result<u16, String> {
    if role(node, node.raft.id) == "learner" {
        return Err("a learner cannot change the membership".into());
    }
    node.raft.propose(change)
}

/// Returns `minter`, `verifier` or `learner`, or an empty string while there is no leader.
fn role(node: &Node, id: u16) -> &'static str {
    let now = node.raft.now();
    match now.agreed.members.get(&id) {
        Some(member) if member.learner => "learner",
        Some(_) if now.leader == Some(id) && (id != node.raft.id || now.role == Role::Leader) => {
            "minter"
        }
        Some(_) if now.leader.is_some() => "verifier",
        _ => "",
    }
}

fn cluster(node: &Node) -> Value {
    let members = node.raft.now().agreed.members.clone();
    let connected = node.links.connected();
    let describe = |(id, member): (&u16, &crate::agreed::Member)| {
        let enode = &member.enode;
        if node.is_old {
            return json!({"raftId": id, "nodeId": enode.id, "ip": enode.host, "p2pPort": enode.port, "raftPort": enode.raft_port});
        }
        json!({"raftId": id, "nodeId": enode.id, "hostname": enode.host, "p2pPort": enode.port, "raftPort": enode.raft_port,
            "role": role(node, *id), "nodeActive": *id == node.raft.id || connected.contains(&enode.id)})
    };
    members.iter().map(describe).collect()
}
