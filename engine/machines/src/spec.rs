//! A machine's virtual hardware, as declared and as recorded.

use formats::shell::quoted;
use formats::size::{SizeStyle, format_size};
use serde::{Deserialize, Serialize};
use std::net::Ipv4Addr;

pub(crate) const MIB: u64 = 1 << 20;
pub(crate) const GIB: u64 = 1 << 30;

/// A guest's processor architecture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Arch {
    #[serde(rename = "x86_64")]
    Amd64,
    #[serde(rename = "aarch64")]
    Arm64,
}

impl Arch {
    /// Returns the controller's architecture, if guests can have it.
    pub(crate) fn native() -> Option<Arch> {
        Arch::parse(std::env::consts::ARCH)
    }

    pub(crate) fn parse(name: &str) -> Option<Arch> {
        match name {
            "x86_64" | "amd64" => Some(Arch::Amd64),
            "aarch64" | "arm64" => Some(Arch::Arm64),
            _ => None,
        }
    }

    /// Returns the name that QEMU and `uname` use.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Arch::Amd64 => "x86_64",
            Arch::Arm64 => "aarch64",
        }
    }
}

/// A TCP port on the controller's loopback that leads to a port of the guest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Forward {
    pub(crate) host: u16,
    pub(crate) guest: u16,
}

impl std::fmt::Display for Forward {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} at 127.0.0.1:{}", self.guest, self.host)
    }
}

/// The settings that a plan compares. This is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Spec {
    /// A preset's name, the image's digest, or its URL if a checksum file provides the digest.
    pub(crate) image: String,
    pub(crate) arch: Arch,
    pub(crate) cpus: u16,
    pub(crate) memory_bytes: u64,
    /// The sizes of the root disk and of the extra disks.
    pub(crate) disk_bytes: Vec<u64>,
    pub(crate) private_ip: Ipv4Addr,
    /// The declared SSH port on the controller. If `None`, a free port is chosen.
    pub(crate) ssh_port: Option<u16>,
    /// Sorted, so that reordering them restarts nothing.
    #[serde(default)]
    pub(crate) ports: Vec<Forward>,
    #[serde(default)]
    pub(crate) qemu_options: Vec<String>,
    /// The digest of the declared cloud-config, which only the first boot applies.
    #[serde(default)]
    pub(crate) cloud_init: Option<String>,
}

impl Spec {
    /// Returns true if a machine with these settings must lose its disks to get the `new` ones.
    pub(crate) fn needs_replacement(&self, new: &Spec) -> bool {
        self.image != new.image
            || self.arch != new.arch
            || self.private_ip != new.private_ip
            || self.cloud_init != new.cloud_init
            || self.disk_bytes.len() > new.disk_bytes.len()
            || self.disk_bytes.iter().zip(&new.disk_bytes).any(|(old, new)| old > new)
    }

    /// Returns the declared ports on the controller.
    pub(crate) fn host_ports(&self) -> impl Iterator<Item = u16> {
        self.ssh_port.into_iter().chain(self.ports.iter().map(|forward| forward.host))
    }

    pub(crate) fn describe_ports(&self) -> String {
        self.ports.iter().map(Forward::to_string).collect::<Vec<_>>().join(", ")
    }

    /// Returns the settings that most machines lack, formatted for a plan. Those not set are empty.
    pub(crate) fn optional_fields(&self) -> [(&'static str, String); 2] {
        let options: Vec<String> = self.qemu_options.iter().map(|word| quoted(word)).collect();
        [("ports", self.describe_ports()), ("qemu_options", options.join(" "))]
    }

    /// Returns the other settings by name, formatted for a plan.
    pub(crate) fn fields(&self) -> [(&'static str, String); 7] {
        let disks: Vec<String> =
            self.disk_bytes.iter().map(|bytes| format_size(*bytes, SizeStyle::Declared)).collect();
        [
            ("image", self.image.clone()),
            ("arch", self.arch.name().to_owned()),
            ("cpus", self.cpus.to_string()),
            ("memory", format_size(self.memory_bytes, SizeStyle::Declared)),
            ("disks", disks.join(" + ")),
            ("private_ip", self.private_ip.to_string()),
            ("ssh_port", self.ssh_port.map_or_else(|| "any".to_owned(), |port| port.to_string())),
        ]
    }
}

/// Parses a positive size such as `512M` or `20GiB` into bytes. All units are powers of 1024.
pub(crate) fn parse_size(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
    let factor = match unit.trim_start() {
        "M" | "MB" | "MiB" => MIB,
        "G" | "GB" | "GiB" => GIB,
        "T" | "TB" | "TiB" => GIB << 10,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(factor).filter(|bytes| (1..1 << 50).contains(bytes))
}
