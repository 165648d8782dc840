//! The cloud-init seed, which gives a new machine its name, login, host key and network settings.

use crate::ssh::{Keys, USER};
use crate::state::{create_private_directory, write_private};
use host::formats::digest;
use language::diagnostic::Result;
use serde_json::json;
use std::net::Ipv4Addr;
use std::path::Path;

pub(crate) const DIRECTORY: &str = "seed";
/// The interface for SSH and outgoing traffic. Each machine is alone on that network.
pub(crate) const NAT_MAC: &str = "52:54:fe:00:02:0f";

/// Returns the MAC address of the interface on the private network.
pub(crate) fn private_mac(address: Ipv4Addr) -> String {
    let [_, b, c, d] = address.octets();
    // The `ff` keeps YAML 1.1 parsers from reading an address of digits as a base-60 number.
    format!("52:54:ff:{b:02x}:{c:02x}:{d:02x}")
}

/// Writes the seed for cloud-init's NoCloud data source into a machine's directory.
pub(crate) fn write(machine: &Path, name: &str, address: Ipv4Addr, keys: &Keys) -> Result<()> {
    let id = digest::content_hash(keys.host_public.as_bytes());
    let meta_data = json!({"instance-id": format!("{name}-{}", &id[..12]), "local-hostname": name});
    let user_data = json!({
        "users": [{
            "name": USER,
            "shell": "/bin/bash",
            "sudo": "ALL=(ALL) NOPASSWD:ALL",
            "lock_passwd": true,
            "ssh_authorized_keys": [keys.login_public],
        }],
        "ssh_deletekeys": true,
        "ssh_keys": {"ed25519_private": keys.host_private, "ed25519_public": keys.host_public},
        "manage_etc_hosts": "localhost",
        // These steps run after SSH is up, where they would race with the playbook. `ssh_pwauth` is
        // left out for the same reason: it restarts the SSH server.
        "apt": {"preserve_sources_list": true},
        "locale": "false",
    });
    let network_config = json!({
        "version": 2,
        "ethernets": {
            "nat": {"match": {"macaddress": NAT_MAC}, "dhcp4": true},
            "private": {
                "match": {"macaddress": private_mac(address)},
                "addresses": [format!("{address}/24")],
            },
        },
    });
    let directory = machine.join(DIRECTORY);
    create_private_directory(&directory)?;
    // cloud-init reads YAML, of which JSON is a subset.
    write_private(&directory.join("meta-data"), &format!("{meta_data:#}\n"))?;
    write_private(&directory.join("user-data"), &format!("#cloud-config\n{user_data:#}\n"))?;
    write_private(&directory.join("network-config"), &format!("{network_config:#}\n"))
}
