//! Passes the output of running programs to the tasks that wait for them.

use language::locks::lock;
use protocol::hash_map::HashMap;
use protocol::wire::OutputLines;
use std::sync::{Arc, Mutex};

type Receive = Arc<dyn Fn(OutputLines) + Send + Sync>;

/// The registered callbacks, by request ID.
#[derive(Default)]
pub(crate) struct OutputReceivers(Mutex<HashMap<u64, Receive>>);

/// A guard that unregisters its callback when dropped.
pub struct OutputReceiver(Arc<OutputReceivers>, u64);

impl OutputReceivers {
    pub(crate) fn register(self: &Arc<Self>, id: u64, receive: Receive) -> OutputReceiver {
        lock(&self.0).insert(id, receive);
        OutputReceiver(self.clone(), id)
    }

    pub(super) fn deliver(&self, id: u64, lines: OutputLines) {
        let receive = lock(&self.0).get(&id).cloned();
        if let Some(receive) = receive {
            receive(lines);
        }
    }
}

impl Drop for OutputReceiver {
    fn drop(&mut self) {
        lock(&self.0.0).remove(&self.1);
    }
}
