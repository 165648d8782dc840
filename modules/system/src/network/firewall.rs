//! The `firewall` module: opens or closes ports in whichever firewall the host runs.

use contract::{arguments, module};
use host::Host;
use host::firewall::published::PUBLISHED_PORT_HINT;
use host::firewall::{Backend, OpenPorts};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};

#[doc(hidden)]
pub use crate::compat::network_firewall::*;

choices! {
    pub enum State { Present = "present" | "open" | "opened" | "enabled", Absent = "absent" | "closed" | "disabled" }
}

choices! {
    pub enum BackendChoice { Auto = "auto", Firewalld = "firewalld", Ufw = "ufw", Nftables = "nftables" | "nft", Iptables = "iptables" }
}

arguments! {
    pub struct Args {
        /// Ports or port ranges, such as `22/tcp`, `46656-46658/tcp` or `53/udp`. The protocol
        /// defaults to `tcp`.
        ports ["port"]: Vec<String>,
        /// Source addresses or networks to allow. Defaults to all sources.
        sources ["source"]: Option<Vec<String>>,
        /// Whether the ports should be open.
        state: State = State::Present,
        /// Make the change persist across reboots.
        permanent: bool = true,
        /// firewalld zone. Defaults to firewalld's default zone.
        zone: Option<String>,
        /// Firewall to configure. Defaults to the active one.
        backend: BackendChoice = BackendChoice::Auto,
    }
}

module! {
    name: "firewall", collection: "engine", aliases: [], effects: World,
    traits: [
        prune_argument = Some(("state", "absent")),
        removal_argument = Some(("state", "absent")),
    ],
    doc: "Opens or closes ports in the host's active firewall (firewalld, ufw, nftables or \
          iptables), both immediately and for the next boot. If no firewall is active, every port \
          is already open, so the module only warns. Ports that containers publish bypass the \
          host's firewall: trying to close one fails, with a hint on how to restrict it.",
    examples: [
        r#"{"ports": ["9999/tcp", "46656-46658/tcp"]}"#,
        r#"{"ports": "5432/tcp", "sources": ["10.0.0.0/8"]}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let port_rules = requested_ports(args)?;
    let backend = match args.backend {
        BackendChoice::Auto => host.firewall().detect()?,
        BackendChoice::Firewalld => Some(Backend::Firewalld),
        BackendChoice::Ufw => Some(Backend::Ufw),
        BackendChoice::Nftables => Some(Backend::Nftables),
        BackendChoice::Iptables => Some(Backend::Iptables),
    };
    let ports: Vec<String> = port_rules.iter().map(OpenPorts::to_string).collect();
    let outcome = Outcome::new()
        .with("ports", ports)
        .with("state", args.state.word())
        .with("backend", backend.map(Backend::name));
    let Some(backend) = backend else {
        let message = "no firewall runs on this host; every port is open";
        return Ok(outcome.with("msg", message).warn(message));
    };
    // Packets to published ports never reach the rules that this module writes.
    let outcome = match host.first_published_port(&port_rules)? {
        Some(port) if args.state == State::Absent && !host.filters_container_traffic()? => {
            let failure = Failure::new(format!(
                "{port} cannot be closed in {}: a container publishes it, which bypasses the firewall",
                backend.name()
            ));
            return Err(failure.hint(PUBLISHED_PORT_HINT).into());
        }
        Some(port) => outcome.warn(format!(
            "{} does not control {port}: a container publishes it; {PUBLISHED_PORT_HINT}",
            backend.name()
        )),
        None => outcome,
    };
    host.firewall().converge(
        backend,
        &port_rules,
        args.state == State::Present,
        args.permanent,
        args.zone.as_deref(),
    )?;
    Ok(outcome)
}

/// Parses `ports` and returns each distinct combination of a port and a source.
fn requested_ports(args: &Args) -> Result<Vec<OpenPorts>, ModuleError> {
    let sources: Vec<Option<&str>> = match args.sources.as_deref() {
        None | Some([]) => vec![None],
        Some(sources) => sources.iter().map(|s| Some(s.as_str())).collect(),
    };
    let mut port_rules: Vec<OpenPorts> = Vec::new();
    for port in &args.ports {
        for source in &sources {
            let port_rule = OpenPorts::parse(port, *source).map_err(|reason| {
                Failure::new(format!("argument `ports` of `firewall`: {reason}"))
                    .hint("write `22/tcp` or `46656-46658/tcp`")
            })?;
            if !port_rules.contains(&port_rule) {
                port_rules.push(port_rule);
            }
        }
    }
    Ok(port_rules)
}
