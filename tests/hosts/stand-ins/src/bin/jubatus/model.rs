//! A server's model: the set of words that it was trained with, which exists only in memory.
//!
//! As with Jubatus's linear mixer, a starting server copies the model from another server, and only
//! then registers in `actives`. If there is no other server, it becomes active with an empty model.
//! Unlike in Jubatus, training reaches the other servers at once.

use crate::Error;
use crate::zookeeper::Session;
use serde_json::Value;
use stand_ins::links::{dial, lock};
use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::sync::Mutex;
use std::time::Duration;

/// Copying a real model takes time, during which the server is registered but has no model.
const COPY_TIME: Duration = Duration::from_secs(1);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) type Model = Mutex<BTreeSet<String>>;

/// Sends a server the words to learn, which may be none, and returns its response.
pub(crate) fn exchange(node: &str, words: &str) -> io::Result<String> {
    let mut stream = dial(&node.replace('_', ":")).map_err(io::Error::other)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    writeln!(stream, "{words}")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

fn fetch(node: &str) -> Option<BTreeSet<String>> {
    let mut response: Value = serde_json::from_str(&exchange(node, "").ok()?).ok()?;
    serde_json::from_value(response["model"].take()).ok()
}

/// Copies the model from another active server, if there is one, and registers `node` in the znode
/// `actives`.
pub(crate) fn activate(
    model: &Model,
    session: &mut Session,
    actives: &str,
    node: &str,
) -> Result<(), Error> {
    loop {
        std::thread::sleep(COPY_TIME);
        let mut others = session.children(actives)?;
        others.retain(|other| other != node);
        let copy = others.iter().find_map(|other| fetch(other));
        if copy.is_some() || others.is_empty() {
            lock(model).extend(copy.into_iter().flatten());
            return Ok(session.register(&format!("{actives}/{node}"))?);
        }
    }
}
