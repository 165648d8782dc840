//! Facts about network interfaces, addresses and routes, from netlink and `/sys/class/net`.

use super::sysfs::Device;
use super::{Facts, insert_fact, read_or_empty};
use crate::calls::route_netlink_request;
use protocol::value::{Map, Value};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

/// One address of one interface.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Address {
    interface_index: u32,
    label: Option<String>,
    address: IpAddr,
    prefix: u8,
    broadcast: Option<Ipv4Addr>,
    scope: u8,
}

/// A default route.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Route {
    interface: String,
    gateway: IpAddr,
    metric: u32,
}

pub(super) fn gather(facts: &mut Facts) {
    let addresses = query_addresses().unwrap_or_default();
    let mut names: Vec<String> = std::fs::read_dir("/sys/class/net")
        .into_iter()
        .flatten()
        .flatten()
        .map(|e| e.file_name().to_string_lossy().into_owned())
        .collect();
    names.retain(|n| Path::new("/sys/class/net").join(n).is_dir());
    names.sort();
    let routes = [
        default_ipv4_route(&read_or_empty("/proc/net/route")),
        default_ipv6_route(&read_or_empty("/proc/net/ipv6_route")),
    ];
    for (fact, route) in ["default_ipv4", "default_ipv6"].into_iter().zip(routes) {
        insert_fact(
            facts,
            fact,
            route.map(|r| default_route_fact(&r, &addresses)).unwrap_or_default(),
        );
    }
    let non_loopback_addresses = |v4: bool| -> Vec<String> {
        let wanted = |a: &&Address| a.address.is_ipv4() == v4 && !a.address.is_loopback();
        addresses.iter().filter(wanted).map(|a| a.address.to_string()).collect()
    };
    insert_fact(facts, "all_ipv4_addresses", non_loopback_addresses(true));
    insert_fact(facts, "all_ipv6_addresses", non_loopback_addresses(false));
    insert_fact(
        facts,
        "locally_reachable_ips",
        locally_reachable_ips(&addresses, &read_or_empty("/proc/net/fib_trie")),
    );
    for name in &names {
        insert_fact(facts, &name.replace(['-', '.', ':'], "_"), interface_fact(name, &addresses));
    }
    insert_fact(facts, "interfaces", names);
}

/// Builds the `locally_reachable_ips` fact: the host's own addresses, and the ranges that the
/// kernel routes locally.
fn locally_reachable_ips(addresses: &[Address], routes: &str) -> Value {
    let mut v4: Vec<Ipv4Addr> = addresses
        .iter()
        .filter_map(|a| if let IpAddr::V4(ip) = a.address { Some(ip) } else { None })
        .collect();
    let mut v6: Vec<String> =
        addresses.iter().filter(|a| a.address.is_ipv6()).map(|a| a.address.to_string()).collect();
    let mut v4_entries: Vec<String> = Vec::new();
    v4.sort();
    v4.dedup();
    v4_entries.extend(v4.iter().map(Ipv4Addr::to_string));
    v4_entries.extend(local_ranges(routes));
    v4_entries.sort();
    v4_entries.dedup();
    v6.sort();
    v6.dedup();
    Value::map([("ipv4", Value::from(v4_entries)), ("ipv6", Value::from(v6))])
}

/// Extracts the local address ranges from `/proc/net/fib_trie`. Each is a `/x host|link LOCAL` line
/// below its address.
fn local_ranges(routes: &str) -> Vec<String> {
    let (mut found, mut address) = (Vec::new(), "");
    for line in routes.lines().map(str::trim) {
        if let Some(ip) = line.strip_prefix("|-- ") {
            address = ip;
        } else if let Some(prefix) = line
            .strip_prefix('/')
            .filter(|l| l.ends_with("LOCAL"))
            .and_then(|l| l.split(' ').next())
            && prefix != "32"
        {
            found.push(format!("{address}/{prefix}"));
        }
    }
    found
}

fn interface_type(device: &Device) -> &'static str {
    match device.attribute("type").as_deref() {
        _ if device.subdirectory("bridge").exists() => "bridge",
        _ if device.subdirectory("bonding").exists() => "bonding",
        Some("1") => "ether",
        Some("32") => "infiniband",
        Some("512") => "ppp",
        Some("772") => "loopback",
        Some("65534") => "tunnel",
        _ => "unknown",
    }
}

fn interface_fact(name: &str, addresses: &[Address]) -> Map {
    let directory = Path::new("/sys/class/net").join(name);
    let device = Device::at(&directory);
    let kind = interface_type(&device);
    let mut map = Map::default();
    insert_fact(&mut map, "device", name);
    if let Some(mac) = device.attribute("address").filter(|m| m != "00:00:00:00:00:00") {
        insert_fact(&mut map, "macaddress", mac);
    }
    insert_fact(&mut map, "mtu", device.numeric_attribute::<i64>("mtu"));
    insert_fact(&mut map, "active", device.attribute("operstate").is_some_and(|s| s != "down"));
    insert_fact(&mut map, "type", kind);
    if kind == "bridge" {
        insert_fact(&mut map, "interfaces", device.list_directory("brif"));
        insert_fact(&mut map, "id", device.attribute("bridge/bridge_id").unwrap_or_default());
        insert_fact(&mut map, "stp", device.attribute("bridge/stp_state").as_deref() == Some("1"));
    }
    if let Ok(card) = std::fs::read_link(directory.join("device")) {
        insert_fact(
            &mut map,
            "pciid",
            card.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        );
    }
    let flags = device
        .attribute("flags")
        .and_then(|f| u32::from_str_radix(f.trim_start_matches("0x"), 16).ok())
        .unwrap_or(0);
    insert_fact(&mut map, "promisc", flags & 0x100 != 0);
    if let Some(speed) = device.numeric_attribute::<i64>("speed") {
        insert_fact(&mut map, "speed", speed);
    }
    if let Some(module) = std::fs::read_link(directory.join("device/driver/module"))
        .ok()
        .and_then(|l| l.file_name().map(|n| n.to_string_lossy().into_owned()))
    {
        insert_fact(&mut map, "module", module);
    }
    let index = device.numeric_attribute("ifindex");
    let interface_addresses: Vec<&Address> =
        addresses.iter().filter(|a| Some(a.interface_index) == index).collect();
    let v4: Vec<Map> = interface_addresses.iter().filter_map(|a| ipv4_fact(a)).collect();
    if let Some((first, rest)) = v4.split_first() {
        insert_fact(&mut map, "ipv4", first.clone());
        if !rest.is_empty() {
            insert_fact(
                &mut map,
                "ipv4_secondaries",
                rest.iter().cloned().map(Value::from).collect::<Vec<_>>(),
            );
        }
    }
    let v6: Vec<Value> = interface_addresses
        .iter()
        .filter(|a| a.address.is_ipv6())
        .map(|a| ipv6_fact(a).into())
        .collect();
    if !v6.is_empty() {
        insert_fact(&mut map, "ipv6", v6);
    }
    map
}

fn ipv4_fact(address: &Address) -> Option<Map> {
    let IpAddr::V4(ip) = address.address else { return None };
    let mask =
        Ipv4Addr::from(u32::MAX.checked_shl(32 - u32::from(address.prefix.min(32))).unwrap_or(0));
    let mut map = Map::default();
    insert_fact(&mut map, "address", ip.to_string());
    insert_fact(&mut map, "broadcast", address.broadcast.map_or(String::new(), |b| b.to_string()));
    insert_fact(&mut map, "netmask", mask.to_string());
    insert_fact(&mut map, "network", Ipv4Addr::from(u32::from(ip) & u32::from(mask)).to_string());
    insert_fact(&mut map, "prefix", address.prefix.to_string());
    Some(map)
}

fn ipv6_fact(address: &Address) -> Map {
    let scope = match address.scope {
        0 => "global",
        200 => "site",
        253 => "link",
        254 => "host",
        _ => "nowhere",
    };
    let mut map = Map::default();
    insert_fact(&mut map, "address", address.address.to_string());
    insert_fact(&mut map, "prefix", address.prefix.to_string());
    insert_fact(&mut map, "scope", scope);
    map
}

/// Builds the `default_ipv4` or `default_ipv6` fact from a default route and its interface's
/// address.
fn default_route_fact(route: &Route, addresses: &[Address]) -> Map {
    let device = Device::at(Path::new("/sys/class/net").join(&route.interface));
    let index = device.numeric_attribute("ifindex");
    let mut map = Map::default();
    insert_fact(&mut map, "gateway", route.gateway.to_string());
    insert_fact(&mut map, "interface", route.interface.as_str());
    let matches_route = |a: &&Address| {
        Some(a.interface_index) == index
            && a.address.is_ipv4() == route.gateway.is_ipv4()
            && a.scope == 0
    };
    if let Some(source_address) = addresses.iter().find(matches_route) {
        map.extend(ipv4_fact(source_address).unwrap_or_else(|| ipv6_fact(source_address)));
    }
    insert_fact(&mut map, "macaddress", device.attribute("address"));
    insert_fact(&mut map, "mtu", device.numeric_attribute::<i64>("mtu"));
    insert_fact(&mut map, "type", interface_type(&device));
    if route.gateway.is_ipv4() {
        insert_fact(&mut map, "alias", route.interface.as_str());
    }
    map
}

/// Returns the IPv4 default route with the lowest metric from the text of /proc/net/route
/// (destination and mask 0, little-endian hex).
fn default_ipv4_route(text: &str) -> Option<Route> {
    let route = |l: &str| {
        let fields: Vec<&str> = l.split_whitespace().collect();
        let number = |i: usize| u32::from_str_radix(fields.get(i)?, 16).ok();
        let up_with_gateway = number(3)? & 3 == 3;
        (up_with_gateway && number(1)? == 0 && number(7)? == 0).then_some(())?;
        let gateway = Ipv4Addr::from(number(2)?.swap_bytes());
        Some(Route {
            interface: fields[0].to_string(),
            gateway: gateway.into(),
            metric: fields.get(6)?.parse().ok()?,
        })
    };
    text.lines().skip(1).filter_map(route).min_by_key(|r| r.metric)
}

/// Returns the IPv6 default route with the lowest metric from the text of /proc/net/ipv6_route.
fn default_ipv6_route(text: &str) -> Option<Route> {
    let route = |l: &str| {
        let fields: Vec<&str> = l.split_whitespace().collect();
        let gateway = u128::from_str_radix(fields.get(4)?, 16).ok()?;
        let flags = u32::from_str_radix(fields.get(8)?, 16).ok()?;
        (fields[1] == "00" && gateway != 0 && flags & 3 == 3).then_some(())?;
        let metric = u32::from_str_radix(fields.get(5)?, 16).ok()?;
        Some(Route {
            interface: fields.get(9)?.to_string(),
            gateway: Ipv6Addr::from(gateway).into(),
            metric,
        })
    };
    text.lines().filter_map(route).min_by_key(|r| r.metric)
}

const RTM_NEWADDR: u16 = 20;
const RTM_GETADDR: u16 = 22;
const NLMSG_DONE: u16 = 3;
/// `NLM_F_REQUEST | NLM_F_DUMP`.
const DUMP_REQUEST_FLAGS: u16 = 0x301;

/// Queries the kernel for all interface addresses (rtnetlink(7)).
fn query_addresses() -> std::io::Result<Vec<Address>> {
    let mut request = Vec::new();
    request.extend(24u32.to_ne_bytes());
    request.extend(RTM_GETADDR.to_ne_bytes());
    request.extend(DUMP_REQUEST_FLAGS.to_ne_bytes());
    request.extend([0; 16]);
    let mut found = Vec::new();
    route_netlink_request(&request, |messages| parse_messages(messages, &mut found))?;
    Ok(found)
}

/// Reads a native-endian `u32` at a byte offset.
fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(bytes.get(at..at + 4)?.try_into().ok()?))
}

/// Reads a native-endian `u16` at a byte offset.
fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_ne_bytes(bytes.get(at..at + 2)?.try_into().ok()?))
}

/// Parses the messages of one datagram. Returns true if the dump is complete or a message is
/// malformed.
fn parse_messages(mut bytes: &[u8], found: &mut Vec<Address>) -> bool {
    while let (Some(length), Some(kind)) = (u32_at(bytes, 0), u16_at(bytes, 4)) {
        let length = length as usize;
        if kind <= NLMSG_DONE || length < 16 || length > bytes.len() {
            return true;
        }
        if kind == RTM_NEWADDR {
            found.extend(parse_address(&bytes[16..length]));
        }
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    false
}

/// Parses one `ifaddrmsg` and its attributes.
fn parse_address(message: &[u8]) -> Option<Address> {
    let (prefix, scope, interface_index) =
        (*message.get(1)?, *message.get(3)?, u32_at(message, 4)?);
    let (mut address, mut local, mut label, mut broadcast) = (None, None, None, None);
    let mut attributes = message.get(8..)?;
    while let (Some(length), Some(kind)) = (u16_at(attributes, 0), u16_at(attributes, 2)) {
        let data = attributes.get(4..usize::from(length))?;
        match kind {
            1 => address = parse_ip(data),
            2 => local = parse_ip(data),
            3 => label = Some(String::from_utf8_lossy(data).trim_end_matches('\0').to_string()),
            4 => broadcast = parse_ip(data),
            _ => {}
        }
        attributes = attributes.get(usize::from(length).next_multiple_of(4)..).unwrap_or_default();
    }
    let broadcast = broadcast.and_then(|b| if let IpAddr::V4(b) = b { Some(b) } else { None });
    Some(Address { interface_index, label, address: local.or(address)?, prefix, broadcast, scope })
}

fn parse_ip(data: &[u8]) -> Option<IpAddr> {
    match data.len() {
        4 => <[u8; 4]>::try_from(data).ok().map(IpAddr::from),
        16 => <[u8; 16]>::try_from(data).ok().map(IpAddr::from),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes() {
        let v4 = default_ipv4_route(
            "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\nwlan0\t00000000\t0202A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0\neth0\t00000000\t0101A8C0\t0003\t0\t0\t100\t00000000\t0\t0\t0\neth0\t0001A8C0\t00000000\t0001\t0\t0\t100\t00FFFFFF\t0\t0\t0\n",
        );
        assert_eq!(
            v4,
            Some(Route {
                interface: "eth0".into(),
                gateway: Ipv4Addr::new(192, 168, 1, 1).into(),
                metric: 100
            })
        );
        let zero = "0".repeat(32);
        let v6 = default_ipv6_route(&format!(
            "{zero} 00 {zero} 00 fe800000000000000000000000000001 00000400 00000001 00000000 00450003     eth0\n{zero} 00 {zero} 00 {zero} ffffffff 00000001 00000000 00200200       lo\n"
        ));
        assert_eq!(
            v6.map(|r| (r.interface, r.gateway.to_string())),
            Some(("eth0".into(), "fe80::1".into()))
        );
    }

    #[test]
    fn ranges_that_are_local() {
        let trie = "Local:\n  +-- 0.0.0.0/0 3 0 5\n     +-- 127.0.0.0/8 2 0 2\n        |-- 127.0.0.0\n           /8 host LOCAL\n        |-- 127.0.0.1\n           /32 host LOCAL\n        |-- 127.255.255.255\n           /32 link BROADCAST\n";
        assert_eq!(local_ranges(trie), ["127.0.0.0/8"]);
    }

    #[test]
    fn one_address() {
        let mut message = vec![2, 24, 0x80, 0];
        message.extend(5u32.to_ne_bytes());
        for (kind, data) in
            [(1u16, &[10, 0, 0, 9][..]), (2, &[10, 0, 0, 9]), (4, &[10, 0, 0, 255]), (3, b"eth0\0")]
        {
            message.extend((4 + data.len() as u16).to_ne_bytes());
            message.extend(kind.to_ne_bytes());
            message.extend(data);
            message.resize(message.len().next_multiple_of(4), 0);
        }
        let address = parse_address(&message).unwrap();
        assert_eq!(
            (address.interface_index, address.label.as_deref(), address.prefix),
            (5, Some("eth0"), 24)
        );
        let map = Value::from(ipv4_fact(&address).unwrap());
        assert_eq!(
            map.to_string(),
            "{'address': '10.0.0.9', 'broadcast': '10.0.0.255', 'netmask': '255.255.255.0', 'network': '10.0.0.0', 'prefix': '24'}"
        );
    }

    #[test]
    fn loopback_exists() {
        assert!(query_addresses().unwrap().iter().any(|a| a.address.is_loopback()));
    }
}
