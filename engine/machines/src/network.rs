//! The private network: a QEMU process without a guest, which acts as an Ethernet hub.
//!
//! A socket pair links each machine to the hub. The network therefore needs no privileges and no
//! port, and other users and projects cannot reach it. A new hub can reconnect machines that are
//! already running. QEMU could open such sockets itself only from version 7.2.

use crate::error::io_error;
use crate::process;
use crate::state::{Instance, Store, create_private_directory, remove_directory};
use language::diagnostic::Result;
use serde_json::json;
use std::io::ErrorKind;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// A machine's own hub, which lets its link be replaced while it runs. The unused port discards
/// frames while there is no link; otherwise the guest's transmit queue would stall.
pub(crate) const MACHINE_NETDEVS: [&str; 2] =
    ["hubport,id=private,hubid=0", "hubport,id=discard,hubid=0"];
const MACHINE_LINK: &str = "link";
/// A machine that an earlier release started has no hub of its own, and listens on this socket.
const LEGACY_SOCKET: &str = "net.sock";

/// Deletes the socket of an earlier boot from the directory of a machine that is about to start.
pub(crate) fn remove_legacy_socket(directory: &Path) -> Result<()> {
    let path = directory.join(LEGACY_SOCKET);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(io_error("remove", &path)),
    }
}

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
    let directory = &instance.directory;
    let hub_end = if directory.join(LEGACY_SOCKET).exists() {
        process::connect(directory, LEGACY_SOCKET).map_err(io_error("connect to", directory))?
    } else {
        let (machine_end, hub_end) =
            UnixStream::pair().map_err(io_error("connect to", directory))?;
        // A second link to the same hub would form a loop.
        for id in [port_id(MACHINE_LINK), MACHINE_LINK.to_owned()] {
            if let Err(error) = process::execute(directory, "netdev_del", &json!({"id": id})) {
                tracing::debug!(?error, "the machine has no earlier link");
            }
        }
        add_link(directory, MACHINE_LINK, &machine_end)?;
        hub_end
    };
    // The hub keeps the ports of earlier connections, so each connection needs a new ID.
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros());
    add_link(hub, &format!("link-{}-{now}", instance.name()), &hub_end)?;
    instance.record.connected = true;
    instance.save()
}

/// Connects a socket to the hub of the QEMU process in `directory`.
fn add_link(directory: &Path, id: &str, socket: &UnixStream) -> Result<()> {
    process::send_descriptor(directory, id, socket.as_fd())?;
    process::execute(directory, "netdev_add", &json!({"type": "socket", "id": id, "fd": id}))?;
    let port = json!({"type": "hubport", "id": port_id(id), "hubid": 0, "netdev": id});
    process::execute(directory, "netdev_add", &port).map(drop)
}

fn port_id(link: &str) -> String {
    format!("port-{link}")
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
