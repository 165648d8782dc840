//! A client for the classifier `demo`, in the protocol of real Jubatus or of its stand-in.

use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

/// The stand-in's proxy returns each server's response in turn. No test has more servers.
const MAX_SERVERS: usize = 4;

#[derive(Debug)]
pub(super) struct Server {
    pub(super) method: Value,
    /// The list of labels that the server has learned.
    pub(super) model: Value,
}

pub(super) struct Client {
    /// `ADDRESS:PORT`.
    pub(super) proxy: String,
    pub(super) is_real: bool,
}

impl Client {
    pub(super) fn train(&self, label: &str) {
        if self.is_real {
            let datum = json!([[["text", label]], [], []]);
            call(&self.proxy, "train", &json!(["demo", [[label, datum]]])).unwrap();
        } else {
            self.send_line(label).unwrap();
        }
    }

    /// Returns the servers that respond through the proxy, by their names in ZooKeeper.
    pub(super) fn servers(&self) -> BTreeMap<String, Server> {
        if self.is_real {
            let status = call(&self.proxy, "get_status", &json!(["demo"])).unwrap_or_default();
            let nodes = status.as_object().into_iter().flatten();
            return nodes.filter_map(|(node, _)| Some((node.clone(), inspect(node)?))).collect();
        }
        let next_server = |_| {
            let mut response = self.send_line("")?;
            let server =
                Server { method: response["method"].take(), model: response["model"].take() };
            Some((response["node"].as_str()?.to_owned(), server))
        };
        (0..MAX_SERVERS).filter_map(next_server).collect()
    }

    fn send_line(&self, words: &str) -> Option<Value> {
        serde_json::from_reader(send(&self.proxy, format!("demo {words}\n").as_bytes())?).ok()
    }
}

fn inspect(node: &str) -> Option<Server> {
    let query = |method| call(&node.replace('_', ":"), method, &json!(["demo"]));
    let mut config: Value = serde_json::from_str(query("get_config")?.as_str()?).unwrap();
    let model = query("get_labels")?.as_object()?.keys().cloned().collect();
    Some(Server { method: config["method"].take(), model })
}

/// Makes a MessagePack-RPC call. Returns `None` if it fails, as it does while a process restarts.
fn call(address: &str, method: &str, parameters: &Value) -> Option<Value> {
    let stream = send(address, &rmp_serde::to_vec(&(0, 1, method, parameters)).unwrap())?;
    let (_, _, error, result): (u8, u32, Value, Value) = rmp_serde::from_read(stream).ok()?;
    error.is_null().then_some(result)
}

fn send(address: &str, request: &[u8]) -> Option<TcpStream> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(15))).unwrap();
    stream.write_all(request).ok()?;
    Some(stream)
}
