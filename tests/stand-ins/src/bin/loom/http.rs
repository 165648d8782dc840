//! The node's HTTP endpoints: the stand-in's own `/status`, and `/net_info`, `/health` and the
//! `sync_info` in `/status` from Tendermint's RPC.

use crate::chain::Chain;
use crate::peers::{Node, status};
use serde_json::{Value, json};
use std::net::TcpListener;
use std::sync::Arc;

/// Serves requests forever. Only Tendermint's RPC port reports on the `chain`.
pub(crate) fn serve(listener: &TcpListener, node: &Arc<Node>, chain: Option<Arc<Chain>>) {
    let node = Arc::clone(node);
    stand_ins::http::serve(listener, move |request| {
        match response_for(&request.path, &node, chain.as_deref()) {
            Some(body) => (200, body),
            None => (404, json!({"error": format!("there is no {}", request.path)})),
        }
    });
}

fn response_for(path: &str, node: &Node, chain: Option<&Chain>) -> Option<Value> {
    match path {
        "/status" => {
            let mut status = status(node);
            if let Some(chain) = chain {
                let height = chain.height().to_string();
                status["result"] =
                    json!({"sync_info": {"latest_block_height": height, "catching_up": false}});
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
