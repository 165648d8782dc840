//! The cloud-init seed, which gives a new machine its name, login, host key and network settings.

use crate::declaration::Machine;
use crate::error::io_error;
use crate::fat;
use crate::host_names::{self, HostNames};
use crate::ssh::{Keys, USER};
use crate::state::{create_private_directory, write_private};
use formats::digest;
use language::diagnostic::{Diagnostic, Result};
use serde_json::json;
use std::net::Ipv4Addr;
use std::path::Path;

const DIRECTORY: &str = "seed";
const FILES: [&str; 3] = ["meta-data", "user-data", "network-config"];
/// The disk that holds a copy of the directory.
pub(crate) const IMAGE: &str = "seed.img";
const LABEL: &[u8; 11] = b"CIDATA     ";
/// The interface for SSH and outgoing traffic. Each machine is alone on that network.
pub(crate) const NAT_MAC: &str = "52:54:fe:00:02:0f";

/// Returns the MAC address of the interface on the private network.
pub(crate) fn private_mac(address: Ipv4Addr) -> String {
    let [_, b, c, d] = address.octets();
    // The `ff` keeps YAML 1.1 parsers from reading an address of digits as a base-60 number.
    format!("52:54:ff:{b:02x}:{c:02x}:{d:02x}")
}

/// Writes the seed for cloud-init's NoCloud data source into a machine's directory.
pub(crate) fn write(
    directory: &Path,
    machine: &Machine,
    names: &HostNames,
    keys: &Keys,
) -> Result<()> {
    let (name, address) = (&machine.name, machine.private_ip());
    let id = digest::content_hash(keys.host_public.as_bytes());
    let meta_data = json!({"instance-id": format!("{name}-{}", &id[..12]), "local-hostname": name});
    let mut user_data = json!({
        "users": [{
            "name": USER,
            "shell": "/bin/bash",
            "sudo": "ALL=(ALL) NOPASSWD:ALL",
            "lock_passwd": true,
            "ssh_authorized_keys": [keys.login_public],
        }],
        "ssh_deletekeys": true,
        "ssh_keys": {"ed25519_private": keys.host_private, "ed25519_public": keys.host_public},
        // Otherwise the machine's own name would lead to loopback, which breaks many clusters.
        "manage_etc_hosts": false,
        "write_files": [{
            "path": host_names::FILE,
            "append": true,
            "content": format!("\n{}", host_names::lines(names)),
        }],
        // These steps run after SSH is up, where they would race with the playbook. `ssh_pwauth` is
        // left out for the same reason: it restarts the SSH server.
        "apt": {"preserve_sources_list": true},
        "locale": "false",
    });
    machine.cloud_config.merge_into(&mut user_data);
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
    let directory = directory.join(DIRECTORY);
    create_private_directory(&directory)?;
    // cloud-init reads YAML, of which JSON is a subset.
    write_private(&directory.join("meta-data"), &format!("{meta_data:#}\n"))?;
    write_private(&directory.join("user-data"), &format!("#cloud-config\n{user_data:#}\n"))?;
    write_private(&directory.join("network-config"), &format!("{network_config:#}\n"))
}

/// Writes the disk from which the guest reads the seed in a machine's directory.
pub(crate) fn write_image(directory: &Path) -> Result<()> {
    let mut files = Vec::new();
    for name in FILES {
        let path = directory.join(DIRECTORY).join(name);
        files.push((name, std::fs::read(&path).map_err(io_error("read", &path))?));
    }
    let image = fat::image(LABEL, &files).ok_or_else(|| {
        Box::new(Diagnostic::input("`cloud_init` is too large").hint("copy large files in a task"))
    })?;
    let path = directory.join(IMAGE);
    language::files::write::write_private(&path, &image).map_err(io_error("write", &path))
}
