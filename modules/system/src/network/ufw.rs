//! The `ufw` module: manages the Uncomplicated Firewall.

use contract::{arguments, module};
use host::firewall::published::PUBLISHED_PORT_HINT;
use host::firewall::{Backend, OpenPorts, UfwEdit};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::collections::HashSet;
use std::time::Duration;

choices! { pub enum State { Enabled = "enabled", Disabled = "disabled", Reloaded = "reloaded", Reset = "reset" } }
choices! { pub enum Policy { Allow = "allow", Deny = "deny", Reject = "reject" } }
choices! { pub enum Rule { Allow = "allow", Deny = "deny", Limit = "limit", Reject = "reject" } }
choices! { pub enum Direction { In = "in" | "incoming", Out = "out" | "outgoing", Routed = "routed" } }
choices! {
    pub enum Relative {
        Zero = "zero", FirstIpv4 = "first-ipv4", LastIpv4 = "last-ipv4", FirstIpv6 = "first-ipv6", LastIpv6 = "last-ipv6",
    }
}
choices! { pub enum Logging { On = "on" | "yes", Off = "off" | "no", Low = "low", Medium = "medium", High = "high", Full = "full" } }

arguments! {
    pub struct Args {
        @no_leading_dash [
            "from_ip",
            "from_port",
            "to_ip",
            "to_port",
            "name",
            "interface",
            "interface_in",
            "interface_out",
        ];
        /// Enable or disable the firewall. `reloaded` and `reset` act on every run, and `reset`
        /// deletes all rules.
        state: Option<State>,
        /// Default policy for packets that match no rule, in the given `direction`.
        default ["policy"]: Option<Policy>,
        /// Direction of the rule or default policy.
        direction: Option<Direction>,
        /// Logging level.
        logging: Option<Logging>,
        /// Action of the rule.
        rule: Option<Rule>,
        /// Log new connections that match the rule.
        log: bool = false,
        /// Apply the rule to forwarded packets.
        route: bool = false,
        /// Source address or network.
        from_ip ["from", "src"]: String = "any".to_string(),
        /// Source port.
        from_port: Option<String>,
        /// Destination address or network.
        to_ip ["dest", "to"]: String = "any".to_string(),
        /// Destination port.
        to_port ["port"]: Option<String>,
        /// Protocol to match.
        proto ["protocol"]: Option<String>,
        /// Application profile from `/etc/ufw/applications.d`.
        name ["app"]: Option<String>,
        /// Interface to match, in the rule's `direction`.
        interface ["if"]: Option<String>,
        /// Incoming interface to match.
        interface_in ["if_in"]: Option<String>,
        /// Outgoing interface to match.
        interface_out ["if_out"]: Option<String>,
        /// Delete the rule instead of adding it.
        delete: bool = false,
        /// Position at which to insert a new rule. If ufw does not allow it for the rule's address
        /// family, the closest allowed position is used.
        insert: Option<i64>,
        /// What `insert` is relative to. With `zero`, 1 is the first rule. With the other values, 0
        /// is the first or last IPv4 or IPv6 rule.
        insert_relative_to: Relative = Relative::Zero,
        /// Comment for the rule.
        comment: Option<String>,
    }
}

module! {
    name: "ufw", collection: "community.general", aliases: [], effects: World,
    foresight: Declares,
    traits: [
        prune_argument = Some(("delete", "true")),
        removal_argument = Some(("delete", "true")),
    ],
    resources: |task| {
        let rule = task.parse::<Args>().and_then(|args| Some(rule_name(&args, args.rule?)));
        let rule = task
            .computed(rule.map(|name| ResourceId::new(Kind::UfwRule, name)))
            .or(task.resources(Kind::UfwRule, "{rule}"));
        let policy = task.resources(Kind::Ufw, "ufw {direction=incoming}");
        let has_settings = task.get("state").or(task.get("logging")).is_some();
        let firewall = task.resources(Kind::Ufw, "ufw").only_if(has_settings);
        rule.removed_if(task.flag("delete"))
            .and(policy.only_if(task.get("default").is_some()).updated().described_by(&["default"]))
            .and(firewall.updated().described_by(&["state", "logging"]))
    },
    doc: "Manages the Uncomplicated Firewall (ufw): whether it is enabled, its default policies \
          and its rules. Rule changes are detected with ufw's own dry run.",
    examples: [
        r#"{"state": "enabled", "policy": "allow"}"#,
        r#"{"rule": "allow", "port": "80", "proto": "tcp"}"#,
        r#"{"rule": "deny", "src": "10.0.0.0/8", "name": "OpenSSH", "delete": true}"#,
    ],
}

/// Returns a rule's name in plans.
fn rule_name(args: &Args, rule: Rule) -> String {
    rule_arguments(&Args { delete: false, insert: None, ..args.clone() }, rule).join(" ")
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state.is_none()
        && args.default.is_none()
        && args.rule.is_none()
        && args.logging.is_none()
    {
        return Err(ModuleError::failed(
            "one of the following is required: state, default, rule, logging",
        ));
    }
    if args.direction == Some(Direction::Routed) && args.rule.is_some() {
        return Err(ModuleError::failed(
            "For rules, direction must be one of \"in\" and \"out\", or direction must not be specified.",
        ));
    }
    if args.interface_in.is_some()
        && args.interface_out.is_some()
        && !args.route
        && args.rule.is_some()
    {
        return Err(ModuleError::failed(
            "Only route rules can combine interface_in and interface_out",
        ));
    }
    if !host.has_program("ufw") {
        return Err(host.missing_program_error("ufw", "install the package `ufw`"));
    }
    let ports =
        args.to_port.as_deref().filter(|_| args.rule.is_some() && !args.route).unwrap_or_default();
    let rule_ports: Vec<OpenPorts> = parse_ports(ports, args.proto.as_deref());
    let outcome = match host.first_published_port(&rule_ports)? {
        Some(port) => Outcome::new().warn(format!(
            "ufw does not control {port}: a container publishes it; {PUBLISHED_PORT_HINT}"
        )),
        None => Outcome::new(),
    };
    // This order keeps the steps from interfering with each other.
    if let Some(logging) = args.logging {
        set_logging(logging, host)?;
    }
    if let Some(default) = args.default {
        set_default_policy(args, default, host)?;
    }
    if args.state == Some(State::Reset) {
        // ufw names its backups after the current second, and aborts if an earlier reset has used
        // that name.
        host.sleep_if_live(Duration::from_secs(1))?;
        run_state_command(args.state, &["ufw", "--force", "reset"], host)?;
        host.firewall().simulate_ufw(UfwEdit::Reset)?;
    }
    if let Some(rule) = args.rule {
        set_rule(args, rule, host)?;
    }
    match args.state {
        Some(State::Enabled) => {
            set_enabled(true, host)?;
            host.firewall().hand_over(Backend::Ufw)?;
        }
        Some(State::Disabled) => set_enabled(false, host)?,
        Some(State::Reloaded) => {
            run_state_command(args.state, &["ufw", "reload"], host)?;
            host.firewall().simulate_ufw(UfwEdit::Reload)?;
        }
        _ => {}
    }
    Ok(outcome)
}

/// Parses the numeric ports of a rule, such as `80`, `80,443` or `8000:8010`.
fn parse_ports(ports: &str, protocol: Option<&str>) -> Vec<OpenPorts> {
    let protocols: &[&str] = match protocol {
        None | Some("any") => &["tcp", "udp"],
        Some(ref protocol) => std::slice::from_ref(protocol),
    };
    let port_specs = ports.split(',').filter(|port| !port.is_empty());
    port_specs
        .flat_map(|port| {
            protocols.iter().filter_map(move |protocol| {
                OpenPorts::parse(&format!("{port}/{protocol}"), None).ok()
            })
        })
        .collect()
}

/// Runs a ufw command (`reset`, `reload`) unconditionally and records it as a change.
fn run_state_command(
    state: Option<State>,
    argv: &[&str],
    host: &mut Host,
) -> Result<(), ModuleError> {
    let change = Change::new(Action::Update, Kind::Ufw, "ufw").field(
        "state",
        Value::Null,
        state.map_or("", State::word),
    );
    host.apply_with_commands(change, &[Command::new(argv.iter().copied())]).map(|_| ())
}

fn read_status(host: &mut Host) -> Result<String, ModuleError> {
    host.firewall().require_no_stopped_service()?;
    let command = Command {
        environment: vec![("LC_ALL".into(), "C".into())],
        ..Command::new(["ufw", "status", "verbose"])
    };
    Ok(host.query(&command)?.require_success("cannot read the firewall's status")?.stdout_text())
}

/// Enables or disables the firewall, if needed.
fn set_enabled(on: bool, host: &mut Host) -> Result<(), ModuleError> {
    let state_name = |on: bool| Value::str(if on { "enabled" } else { "disabled" });
    let observe = |host: &mut Host| Ok(state_name(read_status(host)?.contains("Status: active")));
    let build_commands =
        |_: &Value| vec![Command::new(["ufw", "--force", if on { "enable" } else { "disable" }])];
    let setting = Setting { kind: "firewall", name: "ufw", field: "state" };
    if host.converge_setting(setting, &state_name(on), observe, build_commands)?.differed {
        host.firewall().simulate_ufw(UfwEdit::Enable(on))?;
    }
    Ok(())
}

fn set_logging(logging: Logging, host: &mut Host) -> Result<(), ModuleError> {
    // `on` means `low`, unless another level is already set.
    let observe = move |host: &mut Host| {
        let text = String::from_utf8_lossy(
            &host.files().read("/etc/ufw/ufw.conf".as_ref())?.unwrap_or_default(),
        )
        .into_owned();
        let level = text
            .lines()
            .find_map(|l| l.trim().strip_prefix("LOGLEVEL="))
            .unwrap_or("off")
            .trim_matches(['"', '\''])
            .to_string();
        Ok(Value::str(if logging == Logging::On && level != "off" { "on" } else { &level }))
    };
    let build_commands = |_: &Value| vec![Command::new(["ufw", "logging", logging.word()])];
    let wanted = Value::str(logging.word());
    let setting = Setting { kind: "firewall", name: "ufw", field: "logging" };
    if host.converge_simulated_setting(setting, &wanted, observe, build_commands)?.differed {
        let level = if logging == Logging::On { Logging::Low } else { logging };
        host.firewall().simulate_ufw(UfwEdit::Logging(level.word()))?;
    }
    Ok(())
}

fn set_default_policy(args: &Args, policy: Policy, host: &mut Host) -> Result<(), ModuleError> {
    let (direction, key) = match args.direction {
        None | Some(Direction::In) => ("incoming", "DEFAULT_INPUT_POLICY"),
        Some(Direction::Out) => ("outgoing", "DEFAULT_OUTPUT_POLICY"),
        Some(Direction::Routed) => ("routed", "DEFAULT_FORWARD_POLICY"),
    };
    let observe = |host: &mut Host| {
        let text = String::from_utf8_lossy(
            &host.files().read("/etc/default/ufw".as_ref())?.unwrap_or_default(),
        )
        .into_owned();
        let value = text
            .lines()
            .find_map(|l| l.trim().strip_prefix(key)?.strip_prefix('='))
            .unwrap_or_default();
        Ok(Value::str(match value.trim_matches(['"', '\'']) {
            "ACCEPT" => "allow",
            "DROP" => "deny",
            "REJECT" => "reject",
            other => other,
        }))
    };
    let build_commands =
        |_: &Value| vec![Command::new(["ufw", "default", policy.word(), direction])];
    let name = format!("ufw {direction}");
    let setting = Setting { kind: "firewall", name: &name, field: "default" };
    let wanted = Value::str(policy.word());
    if host.converge_simulated_setting(setting, &wanted, observe, build_commands)?.differed {
        let target = match policy {
            Policy::Allow => "ACCEPT",
            Policy::Deny => "DROP",
            Policy::Reject => "REJECT",
        };
        host.firewall().simulate_ufw(UfwEdit::Default { key, target })?;
    }
    Ok(())
}

/// Adds, inserts or deletes the task's rule, unless ufw is already in that state.
fn set_rule(args: &Args, rule: Rule, host: &mut Host) -> Result<(), ModuleError> {
    let insert = match args.insert {
        Some(insert) if args.insert_relative_to != Relative::Zero && !args.delete => {
            let numbered = host.query(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new(["ufw", "status", "numbered"])
            })?;
            absolute_rule_number(
                insert,
                args.insert_relative_to,
                &numbered.require_success("cannot read the firewall's rules")?.stdout_text(),
            )
        }
        Some(insert) if insert < 1 && !args.delete => {
            return Err(ModuleError::failed(format!(
                "cannot insert a rule at position {insert}: the first position is 1"
            )));
        }
        insert => insert,
    };
    let insert = match insert {
        Some(position) if !args.delete => match nearest_position(args, position, host) {
            Err(ModuleError::Unknown(_)) => None,
            nearest => nearest?,
        },
        insert => insert,
    };
    let rule_argv = rule_arguments(&Args { insert, ..args.clone() }, rule);
    let present_value = Value::str("present");
    let wanted = if args.delete { Value::Null } else { present_value.clone() };
    // Detect the rule with a dry run of adding it, since ufw lists rules in a different syntax than
    // it accepts.
    let add_argv = rule_arguments(&Args { delete: false, insert: None, ..args.clone() }, rule);
    let name = rule_name(args, rule);
    let observe = |host: &mut Host| {
        let output = host.firewall().ufw_dry_run(&add_argv)?;
        let output = if args.name.is_some() {
            // An earlier task of a plan may install the application's profile.
            host.require_answer(output, "ufw rejected the rule")?
        } else {
            output.require_success("ufw rejected the rule")?
        };
        let text = output.stdout_text() + &output.stderr_text();
        let has_any_part = text.contains("Skipping adding existing rule");
        let is_present = if args.delete {
            // ufw deletes a rule whatever its comment is.
            has_any_part || host.firewall().ufw_would_delete(&rule_argv)?
        } else {
            // A rule for any address is one rule per address family. The dry run prints the rule
            // file of each family that lacks it.
            has_any_part && !text.contains("### RULES ###")
        };
        Ok(if is_present { present_value.clone() } else { Value::Null })
    };
    let build_commands = |_: &Value| vec![Command::new(rule_command(args, &rule_argv))];
    let setting = Setting { kind: "firewall rule", name: &name, field: "state" };
    if host.converge_simulated_setting(setting, &wanted, observe, build_commands)?.differed {
        host.firewall().simulate_ufw(UfwEdit::Rule(&rule_argv))?;
    }
    Ok(())
}

/// Returns the closest position that ufw accepts for the rule, or `None` to append it. ufw numbers
/// IPv6 rules after IPv4 rules, and refuses a position outside the rule's own family.
fn nearest_position(
    args: &Args,
    position: i64,
    host: &mut Host,
) -> Result<Option<i64>, ModuleError> {
    // `ufw status` lists no rules while the firewall is inactive.
    let mut count = |file: &str| -> Result<Option<i64>, ModuleError> {
        let rules = host.files().read(file.as_ref())?;
        Ok(rules.map(|rules| count_rules(&String::from_utf8_lossy(&rules))))
    };
    // If the rules are stored elsewhere, let ufw validate the position.
    let (Some(ipv4), Some(ipv6)) = (count("/etc/ufw/user.rules")?, count("/etc/ufw/user6.rules")?)
    else {
        return Ok(Some(position));
    };
    let (first, last) = match [&args.from_ip, &args.to_ip].into_iter().find(|ip| *ip != "any") {
        Some(address) if address.contains(':') => (ipv4 + 1, ipv4 + ipv6),
        Some(_) => (1, ipv4),
        None => (1, ipv4 + ipv6),
    };
    Ok(Some(position.max(first)).filter(|position| *position <= last))
}

/// Counts the numbered rules in one of ufw's files. An application's entries share a number.
fn count_rules(text: &str) -> i64 {
    let entries = text.lines().filter_map(|line| line.strip_prefix("### tuple ### "));
    let rules = entries.map(|entry| {
        let words: Vec<&str> =
            entry.split(' ').filter(|word| !word.starts_with("comment=")).collect();
        match words[..] {
            [_, _, to_port, to, from_port, from, to_app, from_app, direction] => {
                let or_port = |app, port| if app == "-" { port } else { app };
                vec![or_port(to_app, to_port), to, or_port(from_app, from_port), from, direction]
            }
            _ => words,
        }
    });
    rules.collect::<HashSet<_>>().len() as i64
}

/// Converts a relative `insert` into an absolute rule number, by the output of
/// `ufw status numbered`, in which IPv4 rules come first. `None` if that is past the last rule.
fn absolute_rule_number(insert: i64, relative: Relative, numbered: &str) -> Option<i64> {
    let rules = numbered.lines().filter(|line| line.trim_start().starts_with('['));
    let (ipv6_rules, ipv4_rules): (Vec<&str>, Vec<&str>) =
        rules.partition(|line| line.contains("(v6)") || line.contains("::"));
    let (ipv4_rules, total) =
        (ipv4_rules.len() as i64, (ipv4_rules.len() + ipv6_rules.len()) as i64);
    let base = match relative {
        Relative::Zero => 0,
        Relative::FirstIpv4 => 1,
        Relative::LastIpv4 => ipv4_rules.max(1),
        Relative::FirstIpv6 => ipv4_rules + 1,
        Relative::LastIpv6 => total.max(ipv4_rules + 1),
    };
    Some((base + insert).max(1)).filter(|position| *position <= total)
}

/// Builds the command for a rule. Only deletion prompts for confirmation, and only then does ufw
/// accept `--force`.
fn rule_command(args: &Args, rule_argv: &[String]) -> Vec<String> {
    let force = args.delete.then(|| "--force".to_string());
    std::iter::once("ufw".to_string()).chain(force).chain(rule_argv.iter().cloned()).collect()
}

/// Returns the rule as ufw arguments.
fn rule_arguments(args: &Args, rule: Rule) -> Vec<String> {
    let mut argv: Vec<String> = Vec::new();
    argv.extend(args.route.then(|| "route".to_string()));
    argv.extend(args.delete.then(|| "delete".to_string()));
    if let Some(position) = args.insert.filter(|_| !args.delete) {
        argv.extend(["insert".to_string(), position.to_string()]);
    }
    argv.push(rule.word().into());
    argv.extend(
        args.direction
            .filter(|_| !args.route || args.interface.is_some())
            .map(|d| d.word().to_string()),
    );
    for (direction, interface) in
        [("", &args.interface), ("in", &args.interface_in), ("out", &args.interface_out)]
    {
        if let Some(interface) = interface {
            argv.extend((!direction.is_empty()).then(|| direction.to_string()));
            argv.extend(["on".to_string(), interface.clone()]);
        }
    }
    argv.extend(args.log.then(|| "log".to_string()));
    argv.extend(["from".to_string(), args.from_ip.clone()]);
    argv.extend(args.from_port.iter().flat_map(|p| ["port".to_string(), p.clone()]));
    argv.extend(["to".to_string(), args.to_ip.clone()]);
    argv.extend(args.to_port.iter().flat_map(|p| ["port".to_string(), p.clone()]));
    argv.extend(
        args.proto.iter().filter(|p| *p != "any").flat_map(|p| ["proto".to_string(), p.clone()]),
    );
    argv.extend(args.name.iter().flat_map(|n| ["app".to_string(), n.clone()]));
    argv.extend(
        args.comment
            .iter()
            .filter(|_| !args.delete)
            .flat_map(|c| ["comment".to_string(), c.clone()]),
    );
    argv
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn insert_positions_are_relative_as_requested() {
        let text = "Status: active\n\n     To   Action  From\n[ 1] 22  DENY IN  Anywhere\n[ 2] 23  DENY IN  Anywhere\n[ 3] 22 (v6)  DENY IN  Anywhere (v6)\n[ 4] 23 (v6) DENY IN  Anywhere (v6)\n";
        for (insert, relative, wanted) in [
            (0, Relative::FirstIpv4, Some(1)),
            (0, Relative::LastIpv4, Some(2)),
            (0, Relative::FirstIpv6, Some(3)),
            (0, Relative::LastIpv6, Some(4)),
            (1, Relative::LastIpv6, None),
            (-5, Relative::LastIpv4, Some(1)),
        ] {
            assert_eq!(
                absolute_rule_number(insert, relative, text),
                wanted,
                "{insert} {relative:?}"
            );
        }
        assert_eq!(absolute_rule_number(0, Relative::FirstIpv6, "Status: active\n"), None);
    }

    #[test]
    fn rule_descriptions() {
        for (given, expected) in [
            (
                json!({"rule": "allow", "port": 80, "proto": "tcp"}),
                "allow from any to any port 80 proto tcp",
            ),
            (
                json!({"rule": "deny", "src": "10.0.0.0/8", "name": "OpenSSH", "delete": true}),
                "delete deny from 10.0.0.0/8 to any app OpenSSH",
            ),
            (
                json!({"rule": "allow", "interface": "eth0", "direction": "in", "to_port": "22", "insert": 1}),
                "insert 1 allow in on eth0 from any to any port 22",
            ),
            (
                json!({"rule": "allow", "route": true, "interface_in": "a", "interface_out": "b", "log": true, "comment": "c d"}),
                "route allow in on a out on b log from any to any comment c d",
            ),
            (
                json!({"rule": "reject", "from_ip": "10.0.0.0/8", "from_port": "53", "to_ip": "10.0.0.1", "proto": "udp"}),
                "reject from 10.0.0.0/8 port 53 to 10.0.0.1 proto udp",
            ),
        ] {
            let args = Args::parse("ufw", Value::from_json(&given).as_map().unwrap()).unwrap();
            let words = rule_arguments(&args, args.rule.unwrap());
            assert_eq!(words.join(" "), expected);
            assert_eq!(
                rule_command(&args, &words).contains(&"--force".to_string()),
                args.delete,
                "ufw refuses it elsewhere"
            );
        }
    }
}
