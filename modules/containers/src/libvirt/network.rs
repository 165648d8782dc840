//! The `virt_net` module: manages libvirt networks.

use super::{DesiredState, ObjectKind, attribute, elements, gather_all_facts, info_field};
use crate::arguments;
use contract::module;
use formats::xml::tree::{ParseOptions, Tree};
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! {
    pub enum State { Active = "active", Inactive = "inactive", Present = "present", Absent = "absent" | "undefined" }
}
choices! {
    pub enum Verb {
        Define = "define", Create = "create", Start = "start", Stop = "stop", Destroy = "destroy", Undefine = "undefine",
        GetXml = "get_xml", List = "list_nets", Facts = "facts", Info = "info", Status = "status", Modify = "modify",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the network.
        name ["network"]: Option<String>,
        /// Whether the network should be defined (`present`, `absent`) or running (`active`,
        /// `inactive`).
        state: Option<State>,
        /// Action or query to run, instead of `state`.
        command: Option<Verb>,
        /// Start the network when the host boots.
        autostart: Option<bool>,
        /// libvirt connection URI.
        uri: String = "qemu:///system".to_string(),
        /// Network XML, or a DHCP `<host>` element for `command: modify`.
        xml: Option<String>,
    }
}

module! {
    name: "virt_net", collection: "community.libvirt", aliases: [], effects: World,
    tells_facts: true,
    traits: [client_programs = &["virsh"], fact_variables = &["ansible_libvirt_networks"]],
    resources: |task| {
        let states = ["absent", "undefined"];
        task.resources(Kind::LibvirtNetwork, "{name}")
            .removed_if(task.is("state", &states) || task.is("command", &["undefine"]))
    },
    doc: "Manages libvirt networks with `virsh`. An existing network is not redefined.",
    examples: [
        r#"{"name": "lab", "state": "present", "xml": "<network><name>lab</name><bridge name='virbr9'/></network>"}"#,
        r#"{"name": "lab", "state": "active", "autostart": true}"#,
        r#"{"command": "facts"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let object_kind =
        ObjectKind { uri: &args.uri, prefix: "net", kind: "libvirt network", noun: "network" };
    let name = || {
        args.name
            .as_deref()
            .ok_or_else(|| ModuleError::failed("state change requires a specified name"))
    };
    let xml = args.xml.as_deref();
    let mut returns = Map::default();
    match (args.state, args.command) {
        (Some(state), _) => {
            let desired_state = match state {
                State::Active => DesiredState::Active,
                State::Inactive => DesiredState::Inactive,
                State::Present => DesiredState::Present,
                State::Absent => DesiredState::Absent,
            };
            returns = object_kind.converge(host, name()?, desired_state, xml)?;
        }
        (None, Some(verb)) => returns = run_command(&object_kind, host, verb, args)?,
        (None, None) if args.autostart.is_none() => {
            return Err(ModuleError::failed("expected state or command parameter to be specified"));
        }
        (None, None) => object_kind.require_defined(host, name()?)?,
    }
    if let Some(wanted) = args.autostart.filter(|_| args.state != Some(State::Absent)) {
        object_kind.set_autostart(host, name()?, wanted)?;
    }
    Ok(Outcome { returns, ..Outcome::new() })
}

/// Carries out the module's `command` and returns its return values.
fn run_command(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    verb: Verb,
    args: &Args,
) -> Result<Map, ModuleError> {
    let name = || {
        args.name.as_deref().ok_or_else(|| {
            ModuleError::failed(format!("{} requires 1 argument: name", verb.word()))
        })
    };
    let result = match verb {
        Verb::List => Value::from(object_kind.list_names(host)?),
        Verb::Info | Verb::Facts => {
            let found = gather_all_facts(object_kind, host, |host, name, info, tree| {
                network_facts(object_kind, host, name, info, tree)
            })?;
            let facts = Value::map([("ansible_libvirt_networks", found.clone())]);
            let (key, value) =
                if verb == Verb::Facts { ("ansible_facts", facts) } else { ("networks", found) };
            return Ok([(Value::str(key), value)].into_iter().collect());
        }
        Verb::Define => {
            return object_kind.converge(host, name()?, DesiredState::Present, args.xml.as_deref());
        }
        Verb::Modify => {
            let xml = args
                .xml
                .as_deref()
                .ok_or_else(|| ModuleError::failed("network requires xml argument"))?;
            set_dhcp_host(object_kind, host, name()?, xml)?;
            return Ok([(Value::str("modified"), Value::str(name()?))].into_iter().collect());
        }
        Verb::Undefine => {
            object_kind.undefine(host, name()?, None)?;
            Value::Int(0)
        }
        Verb::Create | Verb::Start | Verb::Stop | Verb::Destroy => {
            object_kind.require_defined(host, name()?)?;
            object_kind.set_active(host, name()?, matches!(verb, Verb::Create | Verb::Start))?;
            Value::Int(0)
        }
        Verb::GetXml | Verb::Status => {
            object_kind.require_defined(host, name()?)?;
            if verb == Verb::GetXml {
                Value::from(object_kind.dump_xml(host, name()?)?)
            } else {
                let info = object_kind.info(host, name()?)?;
                Value::str(if info_field(&info, "Active") == Some("yes") {
                    "active"
                } else {
                    "inactive"
                })
            }
        }
    };
    Ok([(Value::str(verb.word()), result)].into_iter().collect())
}

/// Adds or updates the network's static DHCP `host` entry with the MAC address in `xml`, live too
/// if the network is active.
fn set_dhcp_host(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
    xml: &str,
) -> Result<(), ModuleError> {
    object_kind.require_defined(host, name)?;
    let text = object_kind.dump_xml(host, name)?;
    let read = |text: &str| {
        Tree::parse(text, ParseOptions::default())
            .map_err(|why| ModuleError::failed(format!("cannot parse the XML: {why}")))
    };
    let (current, wanted) = (read(&text)?, read(xml)?);
    let entry = wanted.root();
    if wanted.name(entry).is_none_or(|name| name.local != "host") {
        return Err(ModuleError::failed(
            "`modify` requires a DHCP `host` element, e.g. <host mac='…' name='…' ip='…'/>",
        ));
    }
    let host_attributes = |tree: &Tree, id| {
        ["mac", "name", "ip"].map(|key| attribute(tree, id, key).map(str::to_lowercase))
    };
    let after = host_attributes(&wanted, entry);
    let before = elements(&current, "host")
        .into_iter()
        .map(|id| host_attributes(&current, id))
        .find(|known| known[0] == after[0]);
    if before.as_ref() == Some(&after) {
        return Ok(());
    }
    let display_value = |entry: &[Option<String>; 3]| {
        Value::from(entry.iter().flatten().cloned().collect::<Vec<_>>().join(" "))
    };
    let change = Change::new(Action::Update, object_kind.kind, name).field(
        "host",
        before.as_ref().map_or(Value::Null, display_value),
        display_value(&after),
    );
    let update_command = if before.is_some() { "modify" } else { "add-last" };
    let info = object_kind.info(host, name)?;
    let live = (info_field(&info, "Active") == Some("yes")).then_some("--live");
    let arguments = [name, update_command, "ip-dhcp-host", xml, "--config"].into_iter().chain(live);
    host.apply_with_commands(change, &[object_kind.command("update", arguments)])
}

/// Returns a network's own facts: bridge, forward mode, MAC address, domain and DHCP leases.
fn network_facts(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
    info: &[(String, String)],
    tree: &Tree,
) -> Result<Map, ModuleError> {
    let element_attribute = |element: &str, key: &str| {
        elements(tree, element).into_iter().find_map(|id| attribute(tree, id, key)).map(Value::str)
    };
    let leases = if info_field(info, "Active") == Some("yes") {
        object_kind.query_virsh(host, "dhcp-leases", &[name])?.stdout_text()
    } else {
        String::new()
    };
    let facts = [
        ("bridge", info_field(info, "Bridge").map(Value::str)),
        ("forward_mode", element_attribute("forward", "mode")),
        ("macaddress", element_attribute("mac", "address")),
        ("domain", element_attribute("domain", "name")),
        ("dhcp_leases", Some(Value::list(leases.lines().filter_map(parse_lease)))),
    ];
    Ok(facts.into_iter().filter_map(|(key, value)| Some((Value::str(key), value?))).collect())
}

/// Parses a line of `virsh net-dhcp-leases`: `DATE TIME MAC PROTOCOL ADDRESS/PREFIX HOSTNAME
/// CLIENT`.
fn parse_lease(line: &str) -> Option<Value> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [_, _, mac, protocol, address, name, client, ..] = words.as_slice() else { return None };
    let (ip, prefix) = address.split_once('/')?;
    let dash_as_null = |text: &str| if text == "-" { Value::Null } else { Value::str(text) };
    Some(Value::map([
        ("mac", Value::str(mac)),
        ("type", Value::Int(i64::from(*protocol == "ipv6"))),
        ("ipaddr", Value::str(ip)),
        ("prefix", Value::Int(prefix.parse().ok()?)),
        ("hostname", dash_as_null(name)),
        ("clientid", dash_as_null(client)),
    ]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leases_are_read() {
        let line =
            " 2026-12-17 22:01:10   52:54:00:aa:bb:cc   ipv4       192.168.122.5/24   web        -";
        let lease = parse_lease(line).expect("a lease");
        assert_eq!(
            (lease.get("ipaddr").map(ToString::to_string), lease.get("clientid")),
            (Some("192.168.122.5".into()), Some(&Value::Null))
        );
        assert_eq!(super::parse_lease("---------"), None);
    }
}
