//! `community.libvirt.libvirt`: libvirt domains, queried with `virsh`.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/libvirt/libvirt_inventory.html>
//! for the options, <https://www.libvirt.org/manpages/virsh.html> for `virsh`.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin};
use formats::python_regex::{Flags, Pattern};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use services::Failure;
use std::collections::HashMap;
use std::process::Command;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.libvirt.libvirt",
    former_names: &[],
    file_suffixes: &[],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["LIBVIRT_"]),
    group: None,
    query_service,
    hosts,
};

/// Domain states, indexed by number:
/// <https://libvirt.org/html/libvirt-libvirt-domain.html#virDomainState>.
const STATES: [(&str, &str); 8] = [
    ("no state", "nostate"),
    ("running", "running"),
    ("idle", "blocked"),
    ("paused", "paused"),
    ("in shutdown", "shutdown"),
    ("shut off", "shutoff"),
    ("crashed", "crashed"),
    ("pmsuspended", "pmsuspended"),
];

fn uri(options: &Options<'_>) -> Result<String> {
    options.required_string("libvirt", &["uri"], &["LIBVIRT_DEFAULT_URI"])
}

/// Runs `virsh` and returns each domain's ID, info, XML, interface addresses and guest info as raw
/// text.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let uri = uri(options)?;
    let virsh = |virsh_args: &[&str]| -> services::Result<String> {
        let virsh_error = |why: String| {
            Box::new(
                Failure::new(format!("`virsh {}` failed for {uri}", virsh_args.join(" ")))
                    .note(why),
            )
        };
        let output = Command::new("virsh")
            .args(["-q", "-c", &uri])
            .args(virsh_args)
            .env("LC_ALL", "C")
            .output();
        let output = output.map_err(|e| {
            Box::new(
                virsh_error(e.to_string())
                    .hint("install the package `libvirt-clients` or `libvirt-client`"),
            )
        })?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            false => Err(virsh_error(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
        }
    };
    let ids =
        virsh(&["list", "--all", "--uuid"]).map_err(|failure| options.service_error(*failure))?;
    let ids: Vec<&str> = ids.lines().map(str::trim).filter(|id| !id.is_empty()).collect();
    let found = services::map_parallel(&ids, |id| {
        let (info, xml) = (virsh(&["dominfo", id])?, virsh(&["dumpxml", id])?);
        // A stopped domain has no addresses, and not every domain type provides guest info.
        let (interfaces, guest_info) = (
            virsh(&["domifaddr", "--full", "--source", "agent", id])
                .or_else(|_| virsh(&["domifaddr", "--full", id]))
                .unwrap_or_default(),
            virsh(&["guestinfo", id]).unwrap_or_default(),
        );
        let parts = [
            ("id", (*id).to_owned()),
            ("info", info),
            ("xml", xml),
            ("cards", interfaces),
            ("system", guest_info),
        ];
        Ok(Value::map(parts.map(|(name, text)| (name, Value::from(text)))))
    });
    found.map(Value::list).map_err(|failure| options.service_error(*failure))
}

/// Turns the domains whose host name matches `filter` into inventory hosts, named by name or UUID.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let use_uuid = match options.string(&["inventory_hostname"])?.as_deref() {
        None | Some("name") => false,
        Some("uuid") => true,
        Some(invalid) => {
            return Err(options.invalid_option_error(
                "inventory_hostname",
                "must be `name` or `uuid`",
                &Value::str(invalid),
            ));
        }
    };
    let filter = options.string(&["filter"])?.unwrap_or_default();
    let name_filter = Pattern::new(&filter, Flags::default()).map_err(|_| {
        options.invalid_option_error("filter", "must be a regular expression", &Value::str(&filter))
    })?;
    let uri = uri(options)?;
    let alternate_id_groups = options.flag("alternate_id_groups", true)?;
    let machines = response.as_list().unwrap_or_default();
    let text =
        |object: &Value, name: &str| object.get(name).map(ToString::to_string).unwrap_or_default();
    let name = |machine: &Value| field(&text(machine, "info"), "Name").unwrap_or_default();
    let mut count: HashMap<String, usize> = HashMap::new();
    machines.iter().for_each(|machine| *count.entry(name(machine)).or_default() += 1);
    let mut found = Vec::new();
    for machine in machines {
        let (domain_name, id) = (name(machine), text(machine, "id"));
        let is_named_by_uuid = use_uuid || count.get(&domain_name).is_some_and(|count| *count > 1);
        let (host_name, alternate_id) =
            if is_named_by_uuid { (id, domain_name) } else { (domain_name, id) };
        if name_filter.is_found_in(&host_name) {
            let groups = if alternate_id_groups { vec![alternate_id] } else { Vec::new() };
            let mut vars = variables(machine);
            // Ansible's plugin also selects a libvirt connection. `engine` has none, and uses SSH.
            vars.insert(Value::str("ansible_libvirt_uri"), Value::str(&uri));
            found.push(FoundHost { names: vec![host_name], vars, groups, ..FoundHost::default() });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns the value of a `Name: value` line.
fn field(lines: &str, name: &str) -> Option<String> {
    lines
        .lines()
        .filter_map(|line| line.split_once(':'))
        .find(|(key, _)| key.trim() == name)
        .map(|(_, value)| value.trim().to_owned())
}

/// Parses a domain's `virsh` output into host variables. `cards` is the output of `domifaddr`, and
/// `system` that of `guestinfo`.
fn variables(machine: &Value) -> Map {
    let text = |name: &str| machine.get(name).map(ToString::to_string).unwrap_or_default();
    let info = text("info");
    let number = |name: &str| -> Value {
        let value = field(&info, name).unwrap_or_default();
        value
            .split(' ')
            .next()
            .and_then(|number| number.parse::<i64>().ok())
            .map_or(Value::Null, Value::Int)
    };
    let state = field(&info, "State").unwrap_or_default();
    let state_number = STATES.iter().position(|(label, _)| *label == state).unwrap_or_default();
    // The value looks like `12.3s`.
    let time =
        field(&info, "CPU time").and_then(|time| time.trim_end_matches('s').parse::<f64>().ok());
    let info = Value::map([
        ("state", Value::str(STATES[state_number].1)),
        ("state_number", Value::from(state_number)),
        ("maxMem_kb", number("Max memory")),
        ("memory_kb", number("Used memory")),
        ("nrVirtCpu", number("CPU(s)")),
        ("cpuTime_ns", time.map_or(Value::Int(0), |time| Value::Int((time * 1e9).round() as i64))),
    ]);
    let guest_info = text("system");
    let guest_info =
        guest_info.lines().filter_map(|line| line.split_once(':')).map(|(name, value)| {
            let value = value.trim();
            (
                name.trim().to_owned(),
                value.parse::<i64>().map_or_else(|_| Value::str(value), Value::Int),
            )
        });
    Map::from_iter([
        (Value::str("xml_desc"), Value::from(text("xml"))),
        (Value::str("info"), info),
        (Value::str("interface_addresses"), parse_interface_addresses(&text("cards"))),
        (Value::str("guest_info"), Value::map(guest_info)),
    ])
}

/// Parses lines of `virsh domifaddr`, such as `vnet0 52:54:00:… ipv4 192.168.122.3/24`, into the
/// MAC and IP addresses of each interface.
fn parse_interface_addresses(lines: &str) -> Value {
    let mut interfaces: indexmap::IndexMap<String, (String, Vec<Value>)> =
        indexmap::IndexMap::new();
    for line in lines.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [interface, mac, kind, address] = words[..] else { continue };
        let Some((address, prefix)) = address.split_once('/') else { continue };
        let entry =
            interfaces.entry(interface.to_owned()).or_insert_with(|| (mac.to_owned(), Vec::new()));
        let prefix = prefix.parse::<i64>().map_or(Value::Null, Value::Int);
        let kind = Value::Int(i64::from(kind == "ipv6"));
        entry.1.push(Value::map([
            ("addr", Value::str(address)),
            ("prefix", prefix),
            ("type", kind),
        ]));
    }
    let interface = |(name, (mac, addresses)): (String, (String, Vec<Value>))| {
        (name, Value::map([("hwaddr", Value::from(mac)), ("addrs", Value::list(addresses))]))
    };
    Value::map(interfaces.into_iter().map(interface))
}
