//! The `firewall` module: opens, restricts or closes ports, whichever firewall the host has.

use contract::{arguments, module};
use host::Host;
use host::firewall::published::PUBLISHED_PORT_HINT;
use host::firewall::{Backend, OpenPorts, PortAccess, PortState};
use protocol::arguments::Arguments;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! {
    pub enum State { Present = "present" | "open" | "opened" | "enabled", Closed = "closed" | "disabled", Absent = "absent" }
}

choices! {
    pub enum BackendChoice { Auto = "auto", Firewalld = "firewalld", Ufw = "ufw", Nftables = "nftables" | "nft", Iptables = "iptables" }
}

arguments! {
    pub struct Args {
        /// Ports or port ranges, such as `22/tcp`, `46656-46658/tcp` or `53/udp`. The protocol
        /// defaults to `tcp`.
        ports ["port"]: Vec<String>,
        /// Source addresses or networks to allow. Defaults to all sources. An empty list allows
        /// nobody.
        sources ["source"]: Option<Vec<String>>,
        /// `closed` makes the ports unreachable. `absent` only removes their rules, which leaves them
        /// open if no firewall runs.
        state: State = State::Present,
        /// Make the change persist across reboots.
        permanent: bool = true,
        /// firewalld zone. Defaults to the zone of the interface with the default route.
        zone: Option<String>,
        /// Firewall to configure. Defaults to the active one, or else to all that are installed.
        backend: BackendChoice = BackendChoice::Auto,
    }
}

module! {
    name: "firewall", collection: "engine", aliases: [], effects: World,
    inspect: reject_null_sources,
    traits: [
        prune_argument = Some(("state", "absent")),
        removal_argument = Some(("state", "absent")),
    ],
    resources: |task| {
        let rules = task.parse::<Args>().map(|args| parse_ports(&args, &requested_sources(&args)));
        let names = rules.iter().flatten().flatten().map(OpenPorts::to_string);
        // The sources are often known only after apply.
        task.computed(names.map(|name| ResourceId::new(Kind::Port, name)))
            .described_by(&["state", "permanent", "zone", "backend"])
            .or(task.resources(Kind::Port, "{ports}"))
            .removed_if(task.is("state", &["absent", "closed", "disabled"]))
    },
    doc: "Makes ports reachable from exactly the given sources, now and after a reboot. It configures \
          firewalld, ufw, nftables or iptables, even if that is stopped. If no firewall enforces `sources` or \
          `state: closed`, a small nftables table drops new connections to those ports, and to no others.\n\n\
          The sources of several tasks add up. If `sources` changes, the task's former rules are removed. The \
          task fails if a rule that no task declares, or a container that publishes the port, defeats the restriction.",
    examples: [
        r#"{"ports": ["9999/tcp", "46656-46658/tcp"]}"#,
        r#"{"ports": "5432/tcp", "sources": ["10.0.0.0/8"]}"#,
    ],
}

/// Null means "not set" elsewhere, but here it is more likely a YAML list that has lost its last item.
fn reject_null_sources(given: &Map, _: &mut Host) -> Result<(), ModuleError> {
    let is_null = ["sources", "source"].iter().any(|name| given.get(*name) == Some(&Value::Null));
    if is_null && Args::parse("firewall", given).is_ok_and(|args| args.state == State::Present) {
        let failure =
            Failure::new("`sources` is null, which would open the ports to every address");
        return Err(failure.hint("write `[]` for nobody, or `any` for every address").into());
    }
    Ok(())
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let port_ranges = parse_ports(args, &[None])?;
    let port_rules = parse_ports(args, &requested_sources(args))?;
    let backend = match args.backend {
        BackendChoice::Auto => None,
        BackendChoice::Firewalld => Some(Backend::Firewalld),
        BackendChoice::Ufw => Some(Backend::Ufw),
        BackendChoice::Nftables => Some(Backend::Nftables),
        BackendChoice::Iptables => Some(Backend::Iptables),
    };
    let access = PortAccess {
        zone: args.zone.as_deref(),
        ports: &port_ranges,
        rules: &port_rules,
        state: match args.state {
            State::Present => PortState::Open,
            State::Closed => PortState::Closed,
            State::Absent => PortState::Absent,
        },
        permanent: args.permanent,
    };
    if access.restricts() {
        require_unpublished(&port_ranges, host)?;
    }
    let active = host.firewall().enforce(backend, &access)?;
    let ports: Vec<String> = port_rules.iter().map(OpenPorts::to_string).collect();
    Ok(Outcome::new()
        .with("ports", ports)
        .with("state", if args.state == State::Present { "present" } else { "absent" })
        .with("backend", backend.or(active).map(Backend::name)))
}

/// Fails if a container publishes one of the ports. Such packets never reach the host's input rules.
fn require_unpublished(ports: &[OpenPorts], host: &mut Host) -> Result<(), ModuleError> {
    let Some(port) = host.first_published_port(ports)? else { return Ok(()) };
    if host.filters_container_traffic()? {
        host.warn(format!(
            "a container publishes {port}, so only the chain DOCKER-USER restricts it"
        ));
        return Ok(());
    }
    let message =
        format!("cannot restrict {port}: a container publishes it, which bypasses the firewall");
    Err(host.defer_failure(Failure::new(message).hint(PUBLISHED_PORT_HINT)))
}

/// Returns the task's sources, with `None` for all sources. Blank ones, as from a template without
/// output, allow nobody.
fn requested_sources(args: &Args) -> Vec<Option<&str>> {
    let Some(sources) = &args.sources else { return vec![None] };
    sources.iter().map(|source| source.trim()).filter(|s| !s.is_empty()).map(Some).collect()
}

/// Parses `ports` and returns each distinct combination of a port and a source.
fn parse_ports(args: &Args, sources: &[Option<&str>]) -> Result<Vec<OpenPorts>, ModuleError> {
    let mut port_rules: Vec<OpenPorts> = Vec::new();
    for port in &args.ports {
        for source in sources {
            let port_rule = OpenPorts::parse(port, *source).map_err(|reason| {
                let (name, hint) = match source {
                    None => ("ports", "write `22/tcp` or `46656-46658/tcp`"),
                    Some(_) => ("sources", "write `10.0.0.1` or `10.0.0.0/8`"),
                };
                Failure::new(format!("argument `{name}` of `firewall`: {reason}")).hint(hint)
            })?;
            if !port_rules.contains(&port_rule) {
                port_rules.push(port_rule);
            }
        }
    }
    Ok(port_rules)
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn null_sources_open_nothing() {
        let args = json!({"ports": [8545], "sources": null});
        let message = ModuleHarness::new().expect_failure(&MODULE, args);
        assert!(message.contains("`sources` is null"), "{message}");
    }
}
