//! The node's HTTP endpoints: the stand-in's own `/status`, and `/net_info`, `/health` and the
//! `result` in `/status` from Tendermint's RPC.

use super::peers::{Node, status};
use serde_json::{Value, json};
use std::net::TcpListener;
use std::sync::Arc;

/// Serves requests forever. Only Tendermint's RPC port reports on the chain.
pub(crate) fn serve(listener: &TcpListener, node: &Arc<Node>, is_rpc: bool) {
    let node = Arc::clone(node);
    crate::http::serve(listener, move |request| match response_for(&request.path, &node, is_rpc) {
        Some(body) => (200, body),
        None => (404, json!({"error": format!("there is no {}", request.path)})),
    });
}

fn response_for(path: &str, node: &Node, is_rpc: bool) -> Option<Value> {
    match path {
        "/status" => {
            let mut status = status(node);
            if is_rpc {
                let member = node.identity();
                let power = member.genesis.validators.get(&member.validator.public()).unwrap_or(&0);
                status["result"] = json!({
                    "node_info": {"id": member.key.id(), "network": member.genesis.chain_id, "version": member.version},
                    "sync_info": {"latest_block_height": member.chain.height().to_string(), "catching_up": false},
                    "validator_info": {"pub_key": member.validator.public_json(), "voting_power": power.to_string()},
                });
            }
            Some(status)
        }
        "/net_info" => {
            let peers: Vec<Value> =
                node.connected().iter().map(|id| json!({"node_info": {"id": id}})).collect();
            Some(
                json!({"jsonrpc": "2.0", "id": "", "result": {"listening": true, "n_peers": peers.len().to_string(), "peers": peers}}),
            )
        }
        "/health" => Some(json!({"jsonrpc": "2.0", "id": "", "result": {}})),
        _ => None,
    }
}
