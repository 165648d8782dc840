//! The `nmcli` module: manages NetworkManager connections.

mod options;

use contract::{arguments, module};
use host::files::edit::lines;
use host::{Command, Host};
use options::{OPTIONS, OptionSpec, ValueFormat};
use protocol::arguments::{Argument, ArgumentError, Arguments};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::{arguments as args, choices};
use std::collections::BTreeMap;
use std::sync::LazyLock;

const KIND: &str = protocol::kind::Kind::Connection.name();

choices! { pub enum State { Present = "present", Absent = "absent", Up = "up", Down = "down" } }
choices! { pub enum Slave { Bond = "bond", Bridge = "bridge", Team = "team", OvsPort = "ovs-port", Vrf = "vrf" } }
choices! {
    pub enum Kind {
        Bond = "bond", BondSlave = "bond-slave", Bridge = "bridge", BridgeSlave = "bridge-slave", Dummy = "dummy", Ethernet = "ethernet",
        Generic = "generic", Gre = "gre", Infiniband = "infiniband", Ipip = "ipip", Macvlan = "macvlan", Sit = "sit", Team = "team",
        TeamSlave = "team-slave", Vlan = "vlan", Vxlan = "vxlan", Wifi = "wifi", Gsm = "gsm", Wireguard = "wireguard",
        OvsBridge = "ovs-bridge", OvsPort = "ovs-port", OvsInterface = "ovs-interface", Vpn = "vpn", Vrf = "vrf", Loopback = "loopback",
    }
}

arguments! {
    /// The arguments that are not in the table of connection options.
    pub struct GeneralArgs {
        /// Name of the connection.
        conn_name: String,
        /// Whether the connection should exist. `up` and `down` activate or deactivate it without
        /// changing its settings.
        state: State,
        /// Connection type.
        kind as "type": Option<Kind>,
        /// Interface to bind to, or `*` for any. For a new connection, defaults to `conn_name`.
        ifname: Option<String>,
        /// Type of the `master` connection.
        slave_type: Option<Slave>,
        /// MAC address of the connection.
        mac: Option<String>,
        /// IPv4 routes, each with `ip`, `next_hop`, `metric`, and attributes such as `table`, `mtu`
        /// and `onlink`.
        routes4_extended: Vec<Map> = Vec::new(),
        /// IPv6 routes, in the same form as `routes4_extended`.
        routes6_extended: Vec<Map> = Vec::new(),
        /// Additional Wi-Fi properties, under their NetworkManager names.
        wifi: Map = Map::default(),
        /// Wi-Fi security properties.
        wifi_sec: Map = Map::default(),
        /// Properties of a GSM connection.
        gsm: Map = Map::default(),
        /// Properties of a WireGuard connection.
        wireguard: Map = Map::default(),
        /// Properties of a MACVLAN connection.
        macvlan: Map = Map::default(),
        /// SR-IOV properties.
        sriov: Map = Map::default(),
        /// Settings of a VPN connection, such as `service-type`, `gateway` and `user`.
        vpn: Map = Map::default(),
        /// Reload NetworkManager's connection files after a change.
        conn_reload: bool = false,
        /// Ignored. A property that NetworkManager does not support always fails with its error
        /// message.
        ignore_unsupported_suboptions: bool = false => Ignored,
    }
}

/// A task's arguments: the general ones, and the options that each map to one NetworkManager
/// property.
#[derive(Debug, Clone)]
pub struct Args {
    general: GeneralArgs,
    options: Vec<(&'static str, String)>,
}

impl Arguments for Args {
    const NO_LEADING_DASH: &'static [&'static str] = &["conn_name", "ifname", "master", "vlandev"];

    fn declared() -> &'static [Argument] {
        static ALL: LazyLock<Vec<Argument>> = LazyLock::new(|| {
            GeneralArgs::declared()
                .iter()
                .copied()
                .chain(OPTIONS.iter().map(OptionSpec::argument))
                .collect()
        });
        &ALL
    }
    fn parse(module: &str, arguments: &Map) -> Result<Args, ArgumentError> {
        args::reject_unknown(module, arguments, Self::declared())?;
        let is_option = |name: &Value| {
            OPTIONS.iter().any(|OptionSpec(option, ..)| name.as_str() == Some(option))
        };
        let general = arguments
            .iter()
            .filter(|(name, _)| !is_option(name))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        let mut options = Vec::new();
        for row in OPTIONS {
            let OptionSpec(_, value_format, property, default, _) = row;
            let argument = row.argument();
            let text = match value_format {
                ValueFormat::Text => args::parse_optional::<String>(module, arguments, &argument)?,
                ValueFormat::Number => args::parse_optional::<i64>(module, arguments, &argument)?
                    .map(|number| number.to_string()),
                ValueFormat::Flag => {
                    args::parse_optional::<bool>(module, arguments, &argument)?.map(yes_or_no)
                }
                ValueFormat::List => {
                    args::parse_optional::<Vec<String>>(module, arguments, &argument)?
                        .map(|items| items.join(","))
                }
            };
            options
                .extend(text.or_else(|| default.map(str::to_string)).map(|text| (*property, text)));
        }
        Ok(Args { general: GeneralArgs::parse(module, &general)?, options })
    }
}

fn yes_or_no(on: bool) -> String {
    if on { "yes" } else { "no" }.to_string()
}

module! {
    name: "nmcli", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Connection, "{conn_name}"),
    doc: "Manages NetworkManager connection profiles and whether they are active, with `nmcli`. \
          Properties that the task omits are left unchanged. Changes to an active connection take \
          effect the next time it is activated.",
    examples: [
        r#"{"conn_name": "lan", "type": "ethernet", "ifname": "eth0", "ip4": "192.0.2.24/24", "gw4": "192.0.2.1", "state": "present"}"#,
        r#"{"conn_name": "lan", "state": "absent"}"#,
    ],
}

/// Connection properties, by name.
type Properties = BTreeMap<String, String>;

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("nmcli") {
        return Err(host.missing_program_error(
            "nmcli",
            "install the package `network-manager` or `NetworkManager`",
        ));
    }
    let (general, name) = (&args.general, args.general.conn_name.as_str());
    let existing = match host.planned_state(KIND, name) {
        Some(planned) => planned.as_map().map(|map| {
            map.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect()
        }),
        None => read_with_secrets(args, || read_properties(name, host))?,
    };
    let outcome = Outcome::new().with("conn_name", name).with("state", general.state.word());
    match (general.state, existing) {
        (State::Absent, None) => {}
        (State::Absent, Some(_)) => {
            let change = Change::new(Action::Delete, protocol::kind::Kind::Connection, name).field(
                "state",
                "present",
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                host.run_unrecorded(&[nmcli(["con", "delete", "id", name])])
            })?;
        }
        (State::Present, existing) => ensure_present(args, existing, host)?,
        (State::Up | State::Down, None) => {
            return Err(host.defer_failure(Failure::new(format!("there is no connection {name}"))));
        }
        (State::Up | State::Down, Some(existing)) => set_up_or_down(general, existing, host)?,
    }
    Ok(outcome)
}

fn nmcli<S: Into<String>>(arguments: impl IntoIterator<Item = S>) -> Command {
    Command {
        environment: vec![("LC_ALL".into(), "C".into())],
        ..Command::new(std::iter::once("nmcli".into()).chain(arguments.into_iter().map(Into::into)))
    }
}

/// Returns a connection's properties, including secrets, or `None` if it does not exist.
fn read_properties(name: &str, host: &mut Host) -> Result<Option<Properties>, ModuleError> {
    let output =
        host.query(&nmcli(["--show-secrets", "--escape", "no", "-t", "con", "show", "id", name]))?;
    match output.code {
        0 => Ok(Some(
            output
                .stdout_text()
                .lines()
                .filter_map(|line| line.split_once(':'))
                .map(|(key, value)| (key.into(), value.into()))
                .collect(),
        )),
        // nmcli(1): exit code 10 means that the connection does not exist.
        10 => Ok(None),
        _ => Err(host.defer_failure(Failure::new(format!(
            "cannot query NetworkManager: {}",
            output.stderr_text().trim()
        )))),
    }
}

/// Reads a connection up to five times, until it has every secret that the task names.
///
/// On a busy host, nmcli 1.42 sometimes prints a stored secret as empty, and still exits with 0.
fn read_with_secrets(
    args: &Args,
    mut read: impl FnMut() -> Result<Option<Properties>, ModuleError>,
) -> Result<Option<Properties>, ModuleError> {
    let lacks_secret = |existing: &Properties| {
        desired_properties(args, Some(existing))
            .keys()
            .any(|key| is_secret(key) && existing.get(key).is_some_and(String::is_empty))
    };
    for _ in 0..4 {
        let existing = read()?;
        if !existing.as_ref().is_some_and(lacks_secret) {
            return Ok(existing);
        }
    }
    read()
}

/// Activates or deactivates the connection according to `state`, if needed. `existing` holds its
/// current properties.
fn set_up_or_down(
    general: &GeneralArgs,
    mut existing: Properties,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let (name, up) = (general.conn_name.as_str(), general.state == State::Up);
    let is_up = existing.get("GENERAL.STATE").is_some_and(|state| state == "activated");
    if is_up == up {
        return Ok(());
    }
    let state_name = |up: bool| if up { "up" } else { "down" };
    existing.insert("GENERAL.STATE".into(), if up { "activated".into() } else { String::new() });
    let change = Change::new(Action::Update, protocol::kind::Kind::Connection, name).field(
        "state",
        state_name(is_up),
        state_name(up),
    );
    host.perform_change(change, to_planned_state(&existing), |host| {
        host.run_unrecorded(&[nmcli(["con", state_name(up), "id", name])])
    })
}

/// Converts properties to the state that a plan stores for later tasks.
fn to_planned_state(properties: &Properties) -> Value {
    Value::map(properties.iter().map(|(key, value)| (key, Value::str(value))))
}

/// Creates the connection or modifies the properties that differ from `existing`, then verifies
/// them. Secrets are passed on stdin.
fn ensure_present(
    args: &Args,
    existing: Option<Properties>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let (general, name) = (&args.general, args.general.conn_name.as_str());
    let wanted = desired_properties(args, existing.as_ref());
    let kind = general.kind.or_else(|| existing.as_ref().map(|_| Kind::Generic));
    let Some(kind) = kind else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: type",
        ));
    };
    let differing_properties = |existing: Option<&Properties>| -> Properties {
        let differs = |(key, value): &(&String, &String)| {
            existing.is_none_or(|existing| {
                normalize_value(key, existing.get(*key).map_or("", String::as_str))
                    != normalize_value(key, value)
            })
        };
        wanted.iter().filter(differs).map(|(key, value)| (key.clone(), value.clone())).collect()
    };
    let differing = differing_properties(existing.as_ref());
    if existing.is_some() && differing.is_empty() {
        return Ok(());
    }
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        protocol::kind::Kind::Connection,
        name,
    );
    for (key, value) in &differing {
        let before = Value::from(
            existing
                .as_ref()
                .and_then(|existing| existing.get(key))
                .filter(|text| !text.is_empty())
                .cloned(),
        );
        let mark_secret = |value: Value| {
            if is_secret(key) && value != Value::Null { value.into_secret() } else { value }
        };
        change = change.field(key, mark_secret(before), mark_secret(Value::str(value)));
    }
    let (secrets, non_secret): (Properties, Properties) =
        differing.into_iter().partition(|(key, _)| is_secret(key));
    let mut non_secret: Vec<(String, String)> = non_secret.into_iter().collect();
    // Set `connection.*` first: a connection's master determines which other settings it has.
    non_secret.sort_by_key(|(key, _)| !key.starts_with("connection."));
    let has_non_secret_changes = !non_secret.is_empty();
    let pairs = non_secret.into_iter().flat_map(|(key, value)| [key, value]);
    let mut commands = Vec::new();
    if existing.is_none() {
        let head = ["con", "add", "type", nm_type(kind), "con-name", name].map(str::to_string);
        commands.push(nmcli(head.into_iter().chain(pairs)));
    } else if has_non_secret_changes {
        commands.push(nmcli(
            ["con", "modify", "id", name].map(str::to_string).into_iter().chain(pairs),
        ));
    }
    secrets.values().try_for_each(|value| lines::require_single_line(value).map(drop))?;
    if !secrets.is_empty() {
        // The editor reads the secrets from stdin, which other users on the host cannot see.
        let editor_script: String =
            secrets.iter().map(|(key, value)| format!("set {key} {value}\n")).collect();
        commands.push(Command {
            stdin: Some(format!("{editor_script}save\nquit\n").into_bytes()),
            ..nmcli(["con", "edit", "id", name])
        });
    }
    commands.extend(general.conn_reload.then(|| nmcli(["con", "reload"])));
    let planned: Properties = existing.into_iter().flatten().chain(wanted.clone()).collect();
    host.perform_change(change, to_planned_state(&planned), |host| {
        host.run_unrecorded(&commands)?;
        let existing = read_with_secrets(args, || read_properties(name, host))?.unwrap_or_default();
        match differing_properties(Some(&existing)).into_iter().next() {
            None => Ok(()),
            Some((key, _)) if is_secret(&key) => {
                Err(ModuleError::failed(format!("the connection {name} did not converge: NetworkManager rejected {key}")))
            }
            Some((key, value)) => {
                let current = existing.get(&key).cloned().unwrap_or_default();
                Err(ModuleError::failed(format!(
                    "the connection {name} did not converge: {key} is `{current}`, not `{value}`, though nmcli reported no error"
                )))
            }
        }
    })
}

/// Returns NetworkManager's name for a connection type.
fn nm_type(kind: Kind) -> &'static str {
    match kind {
        Kind::BondSlave | Kind::BridgeSlave | Kind::TeamSlave => "ethernet",
        Kind::Gre | Kind::Ipip | Kind::Sit => "ip-tunnel",
        other => other.word(),
    }
}

/// Returns the name of the type's own group of properties, besides `connection`, `ipv4` and `ipv6`,
/// e.g. `802-11-wireless`.
fn setting_group(kind: Kind) -> &'static str {
    match kind {
        Kind::Wifi => "802-11-wireless",
        other => nm_type(other),
    }
}

/// Returns true if a NetworkManager property holds a password or key.
fn is_secret(property: &str) -> bool {
    let name = property.rsplit('.').next().unwrap_or_default();
    let is_metadata = name.ends_with("-flags") || name == "wep-key-type";
    !is_metadata
        && (["psk", "pin", "password", "leap-password", "private-key"].contains(&name)
            || name.starts_with("wep-key")
            || name == "secrets")
}

/// Returns the properties that the task requests.
fn desired_properties(args: &Args, existing: Option<&Properties>) -> Properties {
    let general = &args.general;
    let slave = general.slave_type.map(Slave::word).or(match general.kind {
        Some(Kind::BondSlave) => Some("bond"),
        Some(Kind::BridgeSlave) => Some("bridge"),
        Some(Kind::TeamSlave) => Some("team"),
        _ => None,
    });
    let is_port = slave.is_some_and(|slave| slave != "vrf");
    let is_applicable = |property: &str| match property.split('.').next().unwrap_or_default() {
        "connection" => true,
        "ipv4" | "ipv6" => !is_port && !matches!(general.kind, Some(Kind::Vxlan)),
        "bridge-port" => slave == Some("bridge"),
        "802-3-ethernet" => {
            !matches!(general.kind, Some(Kind::Wifi | Kind::Infiniband | Kind::Vpn | Kind::Gsm))
        }
        name => general.kind.is_some_and(|kind| setting_group(kind) == name),
    };
    let mut properties = Properties::new();
    // Keep bond options that the task omits.
    let mut bond: Properties = existing
        .and_then(|existing| existing.get("bond.options"))
        .into_iter()
        .flat_map(|text| text.split(','))
        .filter_map(|pair| pair.split_once('='))
        .map(|(key, value)| (key.into(), value.into()))
        .collect();
    for (property, text) in args.options.iter().filter(|(property, _)| is_applicable(property)) {
        match property.split_once(' ') {
            Some((_, option)) => drop(bond.insert(option.to_string(), text.clone())),
            None => drop(properties.insert((*property).to_string(), text.clone())),
        }
    }
    if general.kind == Some(Kind::Bond) {
        properties.insert(
            "bond.options".into(),
            bond.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(","),
        );
    }
    if let Some(slave) = slave {
        properties.insert("connection.slave-type".into(), slave.into());
    }
    let is_vpn = general.kind == Some(Kind::Vpn);
    let interface = general
        .ifname
        .clone()
        .or_else(|| (existing.is_none() && !is_vpn).then(|| general.conn_name.clone()));
    properties.extend(interface.map(|name| {
        ("connection.interface-name".to_string(), if name == "*" { String::new() } else { name })
    }));
    if let Some(mac) = &general.mac {
        let property = match general.kind {
            Some(Kind::Bridge) => "bridge.mac-address",
            Some(Kind::Wifi) => "802-11-wireless.cloned-mac-address",
            _ => "802-3-ethernet.cloned-mac-address",
        };
        properties.insert(property.into(), mac.clone());
    }
    if let Some(kind @ (Kind::Gre | Kind::Ipip | Kind::Sit)) = general.kind {
        properties.insert("ip-tunnel.mode".into(), kind.word().into());
    }
    for (prefix, map, kind) in [
        ("802-11-wireless", &general.wifi, Some(Kind::Wifi)),
        ("802-11-wireless-security", &general.wifi_sec, Some(Kind::Wifi)),
        ("gsm", &general.gsm, Some(Kind::Gsm)),
        ("wireguard", &general.wireguard, Some(Kind::Wireguard)),
        ("macvlan", &general.macvlan, Some(Kind::Macvlan)),
        ("sriov", &general.sriov, general.kind),
    ] {
        // Ignore settings for other types, since one task may serve several types.
        let applicable = map.iter().filter(|_| general.kind.is_none() || general.kind == kind);
        properties.extend(
            applicable.map(|(key, value)| (format!("{prefix}.{key}"), format_value(value))),
        );
    }
    properties.extend(vpn_properties(&general.vpn));
    for (family, routes) in
        [("ipv4", &general.routes4_extended), ("ipv6", &general.routes6_extended)]
    {
        if !routes.is_empty() {
            properties.insert(
                format!("{family}.routes"),
                routes.iter().map(format_route).collect::<Vec<_>>().join(","),
            );
        }
        let defaults_to_no_ip =
            matches!(general.kind, Some(Kind::Dummy | Kind::Macvlan | Kind::Wireguard));
        let method = if properties
            .get(&format!("{family}.addresses"))
            .is_some_and(|text| !text.is_empty())
        {
            Some("manual")
        } else {
            defaults_to_no_ip.then_some("disabled")
        };
        if let Some(method) = method.filter(|_| is_applicable(family)) {
            properties.entry(format!("{family}.method")).or_insert_with(|| method.into());
        }
    }
    properties
}

/// Formats a value for nmcli: booleans as `yes` or `no`, lists comma-separated.
fn format_value(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(on) => yes_or_no(*on),
        Value::List(items) => items.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

/// Converts the `vpn` argument into properties: most keys go into `vpn.data`, passwords into
/// `vpn.secrets`.
fn vpn_properties(vpn: &Map) -> Properties {
    let (mut data, mut secrets, mut properties) = (Vec::new(), Vec::new(), Properties::new());
    for (key, value) in vpn {
        match key.to_string().as_str() {
            "service-type" => {
                drop(properties.insert("vpn.service-type".into(), format_value(value)))
            }
            "permissions" => {
                drop(properties.insert("connection.permissions".into(), format_value(value)))
            }
            key @ ("password" | "ipsec-psk") => {
                secrets.push(format!("{key}={}", format_value(value)))
            }
            key => data.push(format!("{key}={}", format_value(value))),
        }
    }
    properties.extend((!data.is_empty()).then(|| ("vpn.data".to_string(), data.join(","))));
    properties
        .extend((!secrets.is_empty()).then(|| ("vpn.secrets".to_string(), secrets.join(","))));
    properties
}

/// Formats an item of `routes4_extended` or `routes6_extended` for nmcli:
/// `10.2.0.0/16 10.1.1.9 100 mtu=1400 onlink=true`.
fn format_route(route: &Map) -> String {
    let positional_keys = ["ip", "next_hop", "metric"];
    let head = positional_keys.iter().filter_map(|name| route.get(*name)).map(ToString::to_string);
    let named_fields = route.iter().filter(|(key, value)| {
        !positional_keys.contains(&key.to_string().as_str()) && !matches!(value, Value::Null)
    });
    let attributes =
        named_fields.map(|(key, value)| format!("{key}={}", value.to_string().to_lowercase()));
    head.chain(attributes).collect::<Vec<_>>().join(" ")
}

/// Normalises a property's value into a list of items, so that nmcli's spelling and the task's
/// compare equal.
fn normalize_value(property: &str, text: &str) -> Vec<String> {
    let normalize_word = |word: &str| {
        let word = word.to_lowercase();
        let (address, length) = word.split_once('/').unwrap_or((&word, ""));
        if let Ok(address) = address.parse::<std::net::IpAddr>() {
            let host_prefix_length = if address.is_ipv4() { "32" } else { "128" };
            return if length.is_empty() || length == host_prefix_length {
                address.to_string()
            } else {
                format!("{address}/{length}")
            };
        }
        match (property, word.as_str()) {
            (_, "true") => "yes".into(),
            (_, "false") => "no".into(),
            ("connection.permissions", word) => {
                word.trim_start_matches("user:").trim_end_matches(':').into()
            }
            ("ipv6.ip6-privacy", "disabled") => "0".into(),
            ("ipv6.ip6-privacy", "prefer-public-addr") => "1".into(),
            ("ipv6.ip6-privacy", "prefer-temp-addr") => "2".into(),
            ("ipv6.ip6-privacy", "unknown") => "-1".into(),
            ("802-3-ethernet.mtu", "auto") => "0".into(),
            _ => word,
        }
    };
    if is_secret(property) || property.ends_with(".ssid") {
        return vec![text.to_string()];
    }
    if property.ends_with(".routes") {
        // NetworkManager reorders a route's attributes.
        let sorted = |route: &str| {
            let mut words: Vec<String> = route.split_whitespace().map(normalize_word).collect();
            words.sort();
            words.join(" ")
        };
        return text.split(',').map(sorted).filter(|route| !route.is_empty()).collect();
    }
    if property == "vpn.data" || property == "bond.options" {
        // In `vpn.data`, nmcli prints spaces around `=`.
        let mut pairs: Vec<String> = text
            .split(',')
            .map(|pair| pair.split_whitespace().map(normalize_word).collect())
            .collect();
        pairs.sort();
        return pairs;
    }
    text.split([',', ' ']).filter(|word| !word.is_empty()).map(normalize_word).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    fn properties(given: serde_json::Value) -> String {
        let given = Value::from_json(&given);
        let args = Args::parse("nmcli", given.as_map().unwrap()).expect("valid");
        desired_properties(&args, None)
            .iter()
            .filter(|(key, _)| !key.contains("ignore-auto"))
            .map(|(key, value)| format!("{key}={value}\n"))
            .collect()
    }

    #[test]
    fn arguments_are_properties_of_their_type() {
        let vlan = json!({"conn_name": "v", "type": "vlan", "vlanid": 5, "vlandev": "eth0", "ip4": "10.0.0.2", "stp": false, "state": "present"});
        insta::assert_snapshot!(properties(vlan), @r"
        connection.autoconnect=yes
        connection.interface-name=v
        ipv4.addresses=10.0.0.2
        ipv4.may-fail=yes
        ipv4.method=manual
        ipv4.never-default=no
        vlan.id=5
        vlan.parent=eth0
        ");
        let part = json!({"conn_name": "p", "type": "bond-slave", "ifname": "eth0", "master": "b", "state": "present"});
        insta::assert_snapshot!(properties(part), @r"
        connection.autoconnect=yes
        connection.interface-name=eth0
        connection.master=b
        connection.slave-type=bond
        ");
        let bond = json!({"conn_name": "b", "type": "bond", "mode": "802.3ad", "miimon": 100, "method4": "disabled", "state": "present"});
        insta::assert_snapshot!(properties(bond), @r"
        bond.options=miimon=100,mode=802.3ad
        connection.autoconnect=yes
        connection.interface-name=b
        ipv4.may-fail=yes
        ipv4.method=disabled
        ipv4.never-default=no
        ");
    }

    #[test]
    fn equivalent_values_compare_equal() {
        for (property, one, other) in [
            ("ipv4.addresses", "10.1.1.1/24, 10.1.1.2/32", "10.1.1.1/24,10.1.1.2"),
            ("ipv6.addresses", "ABBE:0::CAFE/64", "abbe::cafe/64"),
            ("802-3-ethernet.cloned-mac-address", "aa:bb:cc:00:11:22", "AA:BB:CC:00:11:22"),
            ("bond.options", "mode=1,miimon=100", "miimon=100,mode=1"),
            ("ipv6.ip6-privacy", "0", "disabled"),
            (
                "ipv4.routes",
                "10.8.0.0/24 10.9.0.7 5 table=9 onlink=true, 10.7.0.0/24",
                "10.8.0.0/24 10.9.0.7 5 onlink=true table=9,10.7.0.0/24",
            ),
            ("connection.permissions", "root", "user:root"),
            ("vpn.data", "user=me,gateway=a", "gateway = a, user = me"),
        ] {
            assert_eq!(
                normalize_value(property, one),
                normalize_value(property, other),
                "{property}"
            );
        }
        assert_ne!(
            normalize_value("802-11-wireless-security.psk", "Ab"),
            normalize_value("802-11-wireless-security.psk", "ab")
        );
    }

    #[test]
    fn an_empty_secret_is_read_again() {
        const PSK: &str = "802-11-wireless-security.psk";
        for (wifi_sec, answers, expected) in [
            (json!({"psk": "new"}), vec!["", "", "new"], "new"),
            (json!({"psk": "new"}), vec!["old"], "old"),
            (json!({"psk": "new"}), vec![""; 5], ""),
            (json!({"psk": ""}), vec!["", "old"], "old"),
            (json!({}), vec![""], ""),
        ] {
            let given = json!({"conn_name": "x", "state": "present", "wifi_sec": wifi_sec});
            let args = Args::parse("nmcli", Value::from_json(&given).as_map().unwrap()).unwrap();
            let mut answers = answers.into_iter();
            let read = || Ok(answers.next().map(|psk| [(PSK.into(), psk.into())].into()));
            assert_eq!(read_with_secrets(&args, read).unwrap().unwrap()[PSK], expected, "{given}");
            assert_eq!(answers.next(), None, "{given}");
        }
    }

    #[test]
    fn invalid_arguments_are_reported() {
        let failure = ModuleHarness::new().expect_failure(
            &MODULE,
            json!({"conn_name": "x", "state": "present", "ipv4": "10.0.0.1"}),
        );
        assert!(failure.contains("no argument `ipv4`"), "{failure}");
    }
}
