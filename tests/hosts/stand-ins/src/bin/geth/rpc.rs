//! The node's JSON-RPC.

use crate::node::Node;
use crate::raft::Role;
use crate::replicated::{Change, keccak};
use crate::wire;
use serde_json::{Value, json};
use stand_ins::http::Request;

/// Handles one request.
pub(crate) fn handle_request(node: &Node, request: &Request) -> (u16, Value) {
    // geth accepts an empty GET as a health check, and otherwise only JSON.
    if request.method == "GET" && request.body.is_empty() && request.query.is_empty() {
        return (200, Value::Null);
    }
    if request.content_type.split(';').next() != Some("application/json") {
        return (415, "invalid content type, only application/json is supported".into());
    }
    let Ok(rpc_request) = serde_json::from_slice::<Value>(&request.body) else {
        return (
            200,
            json!({"jsonrpc": "2.0", "id": null, "error": {"code": -32700, "message": "parse error"}}),
        );
    };
    let method = rpc_request["method"].as_str().unwrap_or_default();
    let (key, value) = match call(node, method, &rpc_request["params"]) {
        Ok(result) => ("result", result),
        Err(message) => ("error", json!({"code": -32000, "message": message})),
    };
    (200, json!({"jsonrpc": "2.0", "id": rpc_request["id"], key: value}))
}

fn call(node: &Node, method: &str, params: &Value) -> Result<Value, String> {
    let text = || params[0].as_str().ok_or("the first parameter must be a string");
    let raft_id = || {
        params[0]
            .as_u64()
            .and_then(|n| u16::try_from(n).ok())
            .ok_or("the first parameter must be a raft id")
    };
    let replicated = || node.raft.lock_state().replicated.clone();
    let missing = || format!("the method {method} does not exist/is not available");
    let is_served = node.apis.iter().any(|api| method.split('_').next() == Some(api));
    if !is_served
        || node.is_release_2_2_5 && ["raft_addLearner", "raft_promoteToPeer"].contains(&method)
    {
        return Err(missing());
    }
    match method {
        "raft_cluster" => Ok(cluster(node)),
        "raft_role" => Ok(role(node, node.raft.id).into()),
        "raft_leader" => {
            let state = node.raft.lock_state();
            let leader = state.leader.and_then(|id| state.replicated.members.get(&id));
            leader
                .map(|m| m.enode.id.clone().into())
                .ok_or_else(|| "no leader is currently elected".into())
        }
        "raft_addPeer" | "raft_addLearner" => {
            let (enode, learner) = (text()?.to_owned(), method == "raft_addLearner");
            let raft_id = replicated().next_id(&enode.parse()?)?;
            propose(node, Change::Add { raft_id, enode, learner }).map(|()| raft_id.into())
        }
        "raft_promoteToPeer" => {
            let raft_id = raft_id()?;
            if role(node, raft_id) != "learner" {
                return Err(format!("{raft_id} is not a learner in the cluster"));
            }
            propose(node, Change::Promote { raft_id }).map(|()| true.into())
        }
        "raft_removePeer" => {
            propose(node, Change::Remove { raft_id: raft_id()? }).map(|()| Value::Null)
        }
        "admin_nodeInfo" => {
            Ok(json!({"id": node.enode.id, "enode": node.enode.to_string(), "ip": node.enode.host,
            "name": format!("Geth/stand-in/{}", env!("CARGO_PKG_VERSION")), "ports": {"discovery": 0, "listener": node.enode.port},
            "protocols": {"eth": {"genesis": replicated().blocks[0].hash}}}))
        }
        "admin_peers" => Ok(node.links.connected().iter().map(|id| json!({"id": id})).collect()),
        "net_peerCount" => Ok(format!("0x{:x}", node.links.connected().len()).into()),
        "eth_blockNumber" => Ok(format!("0x{:x}", replicated().blocks.len() - 1).into()),
        "eth_getBlockByNumber" => {
            let replicated = replicated();
            let number = match text()? {
                "latest" => Some(replicated.blocks.len() - 1),
                "earliest" => Some(0),
                hex => {
                    hex.strip_prefix("0x").and_then(|digits| usize::from_str_radix(digits, 16).ok())
                }
            };
            Ok(replicated.block(number.ok_or("the first parameter must be a block number")?))
        }
        "eth_getTransactionReceipt" => Ok(replicated().receipt(text()?)),
        "eth_sendRawTransaction" => {
            let hash = keccak(text()?);
            let mut state = node.raft.lock_state();
            if state.replicated.receipt(&hash) != Value::Null
                || state.pending_transactions.contains(&hash)
            {
                return Err("already known".into());
            }
            state.pending_transactions.push(hash.clone());
            Ok(hash.into())
        }
        _ => Err(missing()),
    }
}

fn propose(node: &Node, change: Change) -> Result<(), String> {
    if role(node, node.raft.id) == "learner" {
        return Err("a learner cannot change the membership".into());
    }
    node.raft.propose(change);
    Ok(())
}

/// Returns `minter`, `verifier` or `learner`, or an empty string while there is no leader.
fn role(node: &Node, id: u16) -> &'static str {
    let state = node.raft.lock_state();
    match state.replicated.members.get(&id) {
        Some(member) if member.learner => "learner",
        Some(_)
            if state.leader == Some(id) && (id != node.raft.id || state.role == Role::Leader) =>
        {
            "minter"
        }
        Some(_) if state.leader.is_some() => "verifier",
        _ => "",
    }
}

fn cluster(node: &Node) -> Value {
    let members = node.raft.lock_state().replicated.members.clone();
    if !node.is_release_2_2_5 && !members.contains_key(&node.raft.id) {
        return json!([]);
    }
    let describe = |(id, member): (&u16, &crate::replicated::Member)| {
        let enode = &member.enode;
        if node.is_release_2_2_5 {
            return json!({"raftId": id, "nodeId": enode.id, "ip": enode.host, "p2pPort": enode.port, "raftPort": enode.raft_port});
        }
        json!({"raftId": id, "nodeId": enode.id, "hostname": enode.host, "p2pPort": enode.port, "raftPort": enode.raft_port,
            "role": role(node, *id), "nodeActive": *id == node.raft.id || wire::is_listening(enode)})
    };
    members.iter().map(describe).collect()
}
