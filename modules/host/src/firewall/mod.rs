//! Opens and closes ports in firewalld, ufw, nftables or iptables, and restricts them without a firewall.

pub(crate) mod access;
mod changes;
mod enforcement;
mod exposure;
mod filter_entries;
mod firewalld;
mod iptables;
mod nftables;
mod nftables_json;
mod planned;
pub(crate) mod port_filter;
pub mod published;
mod rules;
pub(crate) mod simulation;
mod ufw;
pub mod zones;

use super::{Command, Host, Output};
use crate::files::{Content, DesiredPath, Entry, encoding};
use crate::services::systemd::Scope;
pub use access::PortAccess;
pub use enforcement::PortState;
use protocol::outcome::ModuleError;
use protocol::value::Value;
pub use simulation::firewalld::{ZoneConfig, ZoneEdit};
pub use simulation::iptables::{IptablesEdit, IptablesTable, RulePresence, SimulatedTable};
pub use simulation::ufw::UfwEdit;
use std::fmt;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

pub(crate) use access::{Claimant, PortClaim};
pub(crate) use changes::Edit;

pub(crate) const KIND: &str = "port";

/// Units that load rules when they start, and may remove them when they stop.
pub(crate) const RULE_LOADING_UNITS: [(&str, Backend); 6] = [
    ("nftables", Backend::Nftables),
    ("iptables", Backend::Iptables),
    ("ip6tables", Backend::Iptables),
    ("netfilter-persistent", Backend::Iptables),
    ("ufw", Backend::Ufw),
    ("firewalld", Backend::Firewalld),
];

/// A firewall implementation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum Backend {
    Firewalld,
    Ufw,
    Nftables,
    Iptables,
}

impl Backend {
    /// Returns the firewall's name.
    pub fn name(self) -> &'static str {
        match self {
            Backend::Firewalld => "firewalld",
            Backend::Ufw => "ufw",
            Backend::Nftables => "nftables",
            Backend::Iptables => "iptables",
        }
    }

    /// Returns the firewall that a task's `backend` argument or the undo data names.
    pub(crate) fn from_name(name: &str) -> Option<Backend> {
        let name = if name == "nft" { "nftables" } else { name };
        [Backend::Firewalld, Backend::Ufw, Backend::Nftables, Backend::Iptables]
            .into_iter()
            .find(|backend| backend.name() == name)
    }
}

/// A port range for one protocol, open to all sources or to one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenPorts {
    /// The first port of the range.
    pub first: u16,
    /// The last port of the range.
    pub last: u16,
    /// `tcp`, `udp`, `sctp` or `dccp`.
    pub protocol: String,
    /// The allowed source address or network, or `None` for any source.
    pub source: Option<String>,
}

impl OpenPorts {
    /// Parses a port specification such as `22/tcp`, `46656-46658/tcp` or `9999`. The protocol
    /// defaults to TCP.
    ///
    /// # Errors
    /// Returns a message that explains why the text is invalid.
    pub fn parse(text: &str, source: Option<&str>) -> Result<OpenPorts, String> {
        let (ports, protocol) = text.trim().split_once('/').unwrap_or((text.trim(), "tcp"));
        let protocol = protocol.to_ascii_lowercase();
        if !["tcp", "udp", "sctp", "dccp"].contains(&protocol.as_str()) {
            return Err(format!(
                "`{text}` names the protocol `{protocol}`; expected one of tcp, udp, sctp and dccp"
            ));
        }
        let (first, last) = ports.split_once(['-', ':']).unwrap_or((ports, ports));
        let port = |p: &str| {
            p.trim()
                .parse::<u16>()
                .ok()
                .filter(|p| *p > 0)
                .ok_or(format!("`{text}` is not a port from 1 to 65535 or a port range"))
        };
        let (first, last) = (port(first)?, port(last)?);
        if last < first {
            return Err(format!("the port range `{text}` ends before it starts"));
        }
        let source = source
            .map(str::trim)
            .filter(|s| !s.is_empty() && !matches!(*s, "0.0.0.0/0" | "any"))
            .map(normalise_network)
            .transpose()?;
        Ok(OpenPorts { first, last, protocol, source })
    }

    /// Parses the name of a `port` resource, such as `22/tcp from 10.0.0.0/8`.
    pub(crate) fn from_name(name: &str) -> Result<OpenPorts, String> {
        match name.split_once(" from ") {
            Some((ports, source)) => OpenPorts::parse(ports, Some(source)),
            None => OpenPorts::parse(name, None),
        }
    }

    /// Returns true if both have a port in common, whatever their sources.
    pub(crate) fn overlaps(&self, other: &OpenPorts) -> bool {
        self.protocol == other.protocol && self.first <= other.last && other.first <= self.last
    }

    /// Returns the words by which an nft rule selects the ports and the source.
    fn nft_condition(&self) -> Vec<String> {
        let source = self
            .source
            .iter()
            .flat_map(|source| [if source.contains(':') { "ip6" } else { "ip" }, "saddr", source]);
        let range = self.format_ports('-');
        source.chain([self.protocol.as_str(), "dport", &range]).map(String::from).collect()
    }

    /// Formats the port, or the range with `separator` between its bounds.
    fn format_ports(&self, separator: char) -> String {
        if self.first == self.last {
            self.first.to_string()
        } else {
            format!("{}{separator}{}", self.first, self.last)
        }
    }
}

impl fmt::Display for OpenPorts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.format_ports('-'), self.protocol)?;
        self.source.iter().try_for_each(|s| write!(f, " from {s}"))
    }
}

/// Normalises an IP address or CIDR network, dropping a `/32` or `/128`. Fails if it is neither.
fn normalise_network(text: &str) -> Result<String, String> {
    let invalid_message = || format!("`{text}` is not an IP address or network");
    let (address, length) = text.split_once('/').map_or((text, None), |(a, l)| (a, Some(l)));
    let address: IpAddr = address.parse().map_err(|_| invalid_message())?;
    let max_prefix_length = if address.is_ipv6() { 128 } else { 32 };
    let length: u8 =
        length.map_or(Ok(max_prefix_length), |l| l.parse().map_err(|_| invalid_message()))?;
    match length {
        l if l > max_prefix_length => Err(invalid_message()),
        l if l == max_prefix_length => Ok(address.to_string()),
        l => Ok(format!("{address}/{l}")),
    }
}

/// Manages a host's firewall.
pub struct Firewall<'a> {
    host: &'a mut Host,
}

impl Host {
    /// Returns a handle for managing the firewall.
    pub fn firewall(&mut self) -> Firewall<'_> {
        Firewall { host: self }
    }
}

impl Firewall<'_> {
    /// Detects the active firewall. Returns `None` if nothing filters incoming traffic.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` in a plan that would install, start or stop a firewall.
    pub fn detect(&mut self) -> Result<Option<Backend>, ModuleError> {
        self.require_no_stopped_service()?;
        if firewalld::is_firewalld_running() {
            return Ok(Some(Backend::Firewalld));
        }
        if self.ufw_enabled()? {
            return Ok(Some(Backend::Ufw));
        }
        if !self.running_chains()?.is_empty() {
            return Ok(Some(Backend::Nftables));
        }
        if self.input_rules("iptables")?.is_some() || self.input_rules("ip6tables")?.is_some() {
            return Ok(Some(Backend::Iptables));
        }
        self.require_known_ruleset()?;
        self.require_no_started_service()?;
        let overlay = self.host.overlay();
        let planned = overlay.states_of(super::packages::PACKAGE_KIND).find(|(name, state)| {
            ["firewalld", "ufw", "nftables", "iptables-persistent"].contains(name)
                && !matches!(state, Value::Null)
        });
        match planned.map(|(name, _)| name.to_string()) {
            Some(name) if !self.host.is_live() => {
                Err(ModuleError::Unknown(format!("the firewall ({name} is not installed yet)")))
            }
            _ => Ok(None),
        }
    }

    /// Opens ports in one firewall, for the lockout guard.
    pub(crate) fn open(
        &mut self,
        backend: Backend,
        ports: &[OpenPorts],
    ) -> Result<(), ModuleError> {
        let access =
            PortAccess { zone: None, ports, rules: ports, state: PortState::Open, permanent: true };
        self.converge_access(backend, &access, None).map(drop)
    }

    /// Returns true if a unit loads the firewall's saved rules at boot. Without systemd that cannot be
    /// checked, and is assumed.
    fn is_loaded_at_boot(&mut self, backend: Backend) -> bool {
        let mut units = RULE_LOADING_UNITS.iter().filter(|(_, loaded)| *loaded == backend);
        !self.host.runs_systemd()
            || units.any(|(name, _)| {
                let unit = self.host.units(Scope::System).observe(&format!("{name}.service"));
                unit.is_ok_and(|unit| unit.enabled() == Some(true))
            })
    }

    /// Runs a modifying command, except in a plan. Fails with the message `error_context` if its
    /// exit code is not 0.
    fn run_change<S: Into<String>>(
        &mut self,
        argv: impl IntoIterator<Item = S>,
        error_context: &str,
    ) -> Result<(), ModuleError> {
        self.host
            .run_mutating(&Command::new(argv))?
            .map(|o| o.require_success(error_context))
            .transpose()
            .map(|_| ())
    }

    /// Runs a command that lists rules. Its output is empty if the kernel lacks that firewall. Any
    /// other failure is an error, since rules that cannot be read may still block ports.
    fn list_rules(&mut self, argv: &[&str]) -> Result<Output, ModuleError> {
        let output = self.host.query_cached(&Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new(argv.iter().copied())
        })?;
        let error_context = format!("cannot read the firewall's rules with `{}`", argv.join(" "));
        self.host.require_answer_or_none(output, &error_context, |output| {
            // iptables calls a table incompatible if nft manages it.
            ["not supported", "does not exist", "is incompatible"]
                .iter()
                .any(|reason| output.stderr_text().contains(reason))
        })
    }

    /// Reads a file as text. Returns an empty string if it is missing, or unknown in a plan.
    fn read_text(&mut self, path: &str) -> Result<String, ModuleError> {
        let bytes = self.host.files().read(Path::new(path)).or_else(none_if_unknown)?;
        Ok(encoding::decode_lossless(&bytes.unwrap_or_default()))
    }

    /// Writes a file of saved rules. It holds the rules of all projects, so the ledger records it
    /// for none of them.
    fn write_shared_file(&mut self, path: &str, text: &str) -> Result<(), ModuleError> {
        let entry = Some(Entry::File(Content::of(encoding::to_raw_bytes(text))));
        let desired = DesiredPath { entry, follow: true, ..DesiredPath::default() };
        self.host.untracked(|host| host.files().converge(Path::new(path), &desired)).map(drop)
    }
}

/// Turns a plan's `Unknown` error for a file into `None`, since the running firewall does not have
/// that file yet. Passes other errors on.
fn none_if_unknown(error: ModuleError) -> Result<Option<Vec<u8>>, ModuleError> {
    match error {
        ModuleError::Unknown(_) => Ok(None),
        failed => Err(failed),
    }
}

/// Finds a program in the standard `bin` and `sbin` directories.
fn program_path(program: &str) -> Option<PathBuf> {
    let directories = ["/usr/sbin", "/sbin", "/usr/bin", "/bin"].into_iter();
    directories.map(|directory| Path::new(directory).join(program)).find(|path| path.exists())
}

fn has_program(program: &str) -> bool {
    program_path(program).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports() {
        for (text, shown) in [
            ("22/tcp", "22/tcp"),
            ("9999", "9999/tcp"),
            ("46656-46658/TCP", "46656-46658/tcp"),
            ("1:2/udp", "1-2/udp"),
        ] {
            assert_eq!(OpenPorts::parse(text, None).unwrap().to_string(), shown);
        }
        assert_eq!(
            OpenPorts::parse("22", Some("10.0.0.0/8")).unwrap().to_string(),
            "22/tcp from 10.0.0.0/8"
        );
        assert_eq!(
            OpenPorts::parse("22", Some("10.0.0.1/32")).unwrap().source.as_deref(),
            Some("10.0.0.1")
        );
        for wrong in ["0", "x", "5-2", "70000", "22/icmp", "-", ""] {
            assert!(OpenPorts::parse(wrong, None).is_err(), "{wrong}");
        }
        assert!(OpenPorts::parse("22", Some("10.0.0.0/33")).is_err());
    }
}
