//! The private network: a QEMU process without a guest, which acts as an Ethernet hub.
//!
//! Each machine listens on a Unix socket in its private directory, and the hub connects to it. The
//! network therefore needs no privileges and no port, and other users and projects cannot reach it.
//! A new hub can reconnect machines that are already running.

use crate::process;
use crate::state::{Instance, Store, create_private_directory, remove_directory};
use language::diagnostic::Result;
use serde_json::json;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// The socket on which a machine sends and receives Ethernet frames.
pub(crate) const SOCKET: &str = "net.sock";

/// Connects every running machine that is not connected yet, and starts the hub if necessary.
pub(crate) fn connect_all(store: &Store, qemu: &Path) -> Result<()> {
    let hub = store.network_directory();
    let mut instances = store.instances()?;
    if !process::is_running(&hub)? {
        for instance in instances.iter_mut().filter(|instance| instance.record.connected) {
            instance.record.connected = false;
            instance.save()?;
        }
        create_private_directory(&hub)?;
        let arguments = ["-machine", "none", "-accel", "tcg,tb-size=1"].map(str::to_owned);
        process::launch(qemu, &arguments, &hub)?;
    }
    for instance in &mut instances {
        if !instance.record.connected && instance.is_running()? {
            connect(&hub, instance)?;
        }
    }
    Ok(())
}

/// Adds a port to the hub that runs in the directory `hub`, and connects a machine to it.
fn connect(hub: &Path, instance: &mut Instance) -> Result<()> {
    // The hub keeps the ports of earlier connections, so each connection needs a new ID.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros());
    let link = format!("link-{}-{now}", instance.name());
    let address = json!({"type": "unix", "path": format!("../{}/{SOCKET}", instance.name())});
    let stream = json!({"type": "stream", "id": link, "server": false, "addr": address});
    process::execute(hub, "netdev_add", &stream)?;
    let port = json!({"type": "hubport", "id": format!("port-{link}"), "hubid": 0, "netdev": link});
    process::execute(hub, "netdev_add", &port)?;
    instance.record.connected = true;
    instance.save()
}

/// Stops and deletes the hub unless a machine is running.
pub(crate) fn stop_if_unused(store: &Store) -> Result<()> {
    for instance in store.instances()? {
        if instance.is_running()? {
            return Ok(());
        }
    }
    let hub = store.network_directory();
    process::quit(&hub)?;
    remove_directory(&hub)
}
