//! The `firewall` module: opens or closes ports in whichever firewall the host runs.

use contract::{arguments, module};
use host::Host;
use host::firewall::published::PUBLISHED_PORT_HINT;
use host::firewall::{Backend, OpenPorts, PortAccess, declare_without_firewall};
use protocol::arguments::Arguments;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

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
        /// Source addresses or networks to allow. Defaults to all sources. An empty list allows
        /// nobody.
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
    doc: "Opens or closes ports in the host's active firewall (firewalld, ufw, nftables or \
          iptables), both immediately and for the next boot. If `sources` changes, the rules that \
          the task added for its former sources are removed. Rules of administrators and of other \
          tasks stay, and a warning names any that keep the ports open to other sources. If no firewall is active, every port \
          is already open, so the module only warns. Ports that containers publish bypass the \
          host's firewall: trying to close one fails, with a hint on how to restrict it.",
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
        let (zone, open) = (args.zone.as_deref(), args.state == State::Present);
        declare_without_firewall(host, &port_ranges, &port_rules, zone, open);
        let message = "no firewall runs on this host; every port is open";
        return Ok(outcome.with("msg", message).warn(message));
    };
    // Packets to published ports never reach the rules that this module writes.
    let affected = if args.state == State::Present && port_rules.is_empty() {
        &port_ranges
    } else {
        &port_rules
    };
    let outcome = match host.first_published_port(affected)? {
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
    host.firewall().converge_access(&PortAccess {
        backend,
        zone: args.zone.as_deref(),
        ports: &port_ranges,
        rules: &port_rules,
        open: args.state == State::Present,
        permanent: args.permanent,
    })?;
    Ok(outcome)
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
