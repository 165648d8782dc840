//! The node's HTTP endpoints: the stand-in's own `/status`, and `/net_info` and `/health` from
//! Tendermint's RPC.

use crate::peers::{Node, status};
use serde_json::{Value, json};
use std::net::TcpListener;
use std::sync::Arc;

/// Serves requests forever.
pub(crate) fn serve(listener: &TcpListener, node: &Arc<Node>) {
    let node = Arc::clone(node);
    stand_ins::http::serve(listener, move |request| match response_for(&request.path, &node) {
        Some(body) => (200, body),
        None => (404, json!({"error": format!("there is no {}", request.path)})),
    });
}

fn response_for(path: &str, node: &Node) -> Option<Value> {
    match path {
        "/status" => Some(status(node)),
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
