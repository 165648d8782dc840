//! SELinux facts.

use crate::facts::{Facts, insert_fact, read_or_empty};
use crate::selinux;
use protocol::value::{Map, Value};
use std::path::Path;

pub(super) fn gather(facts: &mut Facts) {
    let is_enabled = selinux::is_enabled();
    let mut status = Map::default();
    insert_fact(&mut status, "status", if is_enabled { "enabled" } else { "disabled" });
    if is_enabled {
        let config = read_or_empty(selinux::CONFIG_FILE);
        let setting = |key: &str| {
            let mut values = config.lines().filter_map(|line| line.trim().strip_prefix(key));
            values.next().map(str::trim)
        };
        let version = selinux::read("policyvers").ok().and_then(|text| text.parse().ok());
        insert_fact(&mut status, "policyvers", version.map_or(Value::str("unknown"), Value::Int));
        let configured = setting("SELINUX=").unwrap_or_default().to_lowercase();
        let modes = ["enforcing", "permissive", "disabled"];
        let configured = modes.into_iter().find(|mode| configured.starts_with(mode));
        insert_fact(&mut status, "config_mode", configured.unwrap_or("unknown"));
        let mode = match selinux::read("enforce").as_deref() {
            Ok("1") => "enforcing",
            Ok(_) => "permissive",
            Err(_) => "unknown",
        };
        insert_fact(&mut status, "mode", mode);
        insert_fact(&mut status, "type", setting("SELINUXTYPE=").unwrap_or("targeted"));
    }
    insert_fact(facts, "selinux", status);
    // Despite its name, Ansible's fact refers to the C library.
    insert_fact(facts, "selinux_python_present", is_enabled || has_library());
}

fn has_library() -> bool {
    let multiarch = format!("/lib/{}-linux-gnu", std::env::consts::ARCH);
    [multiarch.as_str(), "/lib64", "/usr/lib64", "/usr/lib", "/lib/arm-linux-gnueabihf"]
        .iter()
        .any(|directory| Path::new(directory).join("libselinux.so.1").exists())
}
