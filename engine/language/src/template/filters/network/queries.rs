//! The queries that `ipaddr` supports.

use super::address::Address;
use crate::template::values::errors::template_error;
use minijinja::Error;
use num_bigint::BigUint;
use protocol::value::Value;

/// Returns an address or a size as an integer.
pub(crate) fn number(value: u128) -> Value {
    Value::parse_integer(&value.to_string()).unwrap_or_default()
}

fn or_false(result: Option<String>) -> Value {
    result.map_or(Value::Bool(false), Value::from)
}

/// Formats an address, in brackets if it is IPv6.
pub(super) fn bracket_ipv6(a: &Address) -> String {
    match (a.is_v6, a.has_no_prefix) {
        (false, _) => a.to_string(),
        (true, true) => format!("[{}]", a.format_host()),
        (true, false) => format!("[{}]/{}", a.format_host(), a.prefix),
    }
}

/// Evaluates an `ipaddr` query such as `netmask` or `private`, returning null if it does not apply
/// to the address. Queries that only test the address return `original`, the input as written.
pub(crate) fn evaluate_query(a: &Address, original: &str, query: &str) -> Result<Value, Error> {
    let text = |result_text: Option<String>| result_text.map_or(Value::Null, Value::from);
    // Both addresses of a point-to-point link (/31, /127) belong to hosts.
    let is_point_to_point = a.host_mask() == 1;
    let host = (is_point_to_point || !a.is_network()).then_some(a);
    let host_in_network = host.filter(|_| a.host_mask() > 0);
    let original_if = |is_match: bool| text(is_match.then(|| original.into()));
    Ok(match query {
        "" => Value::from(a.to_string()),
        "address" | "ip" => text(host.or(a.is_v6.then_some(a)).map(Address::format_host)),
        "host" => text(host.map(Address::format_with_prefix)),
        "address/prefix" | "host/prefix" | "gateway" | "gw" | "hostnet" | "router" => or_false(
            host.filter(|_| a.host_mask() <= 1 || a.value != a.last_address())
                .map(Address::format_with_prefix),
        ),
        "ip/prefix" => text(host_in_network.map(Address::format_with_prefix)),
        "ip_netmask" => text(
            host_in_network
                .map(|h| format!("{} {}", h.format_host(), h.format_number(h.netmask()))),
        ),
        "first_usable" | "last_usable" | "range_usable" | "next_usable" | "previous_usable"
            if a.has_no_prefix =>
        {
            return Err(template_error(format!("Not a network address: {a}")));
        }
        "cidr" => Value::from(a.format_with_prefix()),
        "net" => text(a.is_network().then(|| a.format_subnet())),
        "subnet" | "network/prefix" => Value::from(a.format_subnet()),
        "network" | "network_id" => Value::from(a.format_number(a.first_address())),
        "network_netmask" => Value::from(format!(
            "{} {}",
            a.format_number(a.first_address()),
            a.format_number(a.netmask())
        )),
        "network_wildcard" => Value::from(format!(
            "{} {}",
            a.format_number(a.first_address()),
            a.format_number(a.host_mask())
        )),
        "netmask" => Value::from(a.format_number(a.netmask())),
        "hostmask" | "wildcard" => Value::from(a.format_number(a.host_mask())),
        "prefix" => Value::from(i64::from(a.prefix)),
        "broadcast" => text((a.host_mask() > 1).then(|| a.format_number(a.last_address()))),
        "peer" => Value::from(peer(a)?),
        "size" => Value::parse_integer(&(BigUint::from(a.host_mask()) + 1u8).to_string())
            .unwrap_or_default(),
        "size_usable" => number(a.usable_bounds().map_or(0, |(from, to)| to - from + 1)),
        "first_usable" => text(a.usable_bounds().map(|(from, _)| a.format_number(from))),
        "last_usable" => text(a.usable_bounds().map(|(_, to)| a.format_number(to))),
        "range_usable" => text(
            a.usable_bounds()
                .map(|(from, to)| format!("{}-{}", a.format_number(from), a.format_number(to))),
        ),
        "next_usable" => text(usable_at_offset(a, 1)),
        "previous_usable" => text(usable_at_offset(a, -1)),
        "type" => Value::str(if a.is_network() { "network" } else { "address" }),
        "version" => Value::Int(if a.is_v6 { 6 } else { 4 }),
        "bool" => Value::Bool(true),
        "int" if a.has_no_prefix => number(a.value),
        "int" => Value::from(format!("{}/{}", a.value, a.prefix)),
        "revdns" => Value::from(reverse_dns_name(a)),
        "6to4" if a.is_v6 => or_false(a.is_in(&["2002::/16"]).then(|| original.into())),
        "6to4" => {
            let is_host = !a.is_network() && (a.is_public() || a.is_private());
            or_false(
                is_host
                    .then(|| format!("2002:{:04x}:{:04x}::1/48", a.value >> 16, a.value & 0xffff)),
            )
        }
        "wrap" if a.is_v6 => Value::from(bracket_ipv6(a)),
        "ipv4" if a.is_v6 => or_false(as_v4(a)),
        "ipv4" | "wrap" => Value::str(original),
        "ipv6" if a.is_v6 => Value::str(original),
        "ipv6" => Value::from(format!("::ffff:{}/{}", a.format_host(), a.prefix + 96)),
        "private" => original_if(a.is_private()),
        "public" => original_if(a.is_public()),
        "loopback" | "lo" => original_if(a.is_loopback()),
        "multicast" => original_if(a.is_multicast()),
        "unicast" => original_if(!a.is_multicast()),
        "link-local" | "lla" => original_if(a.is_link_local()),
        other => return index_or_network_query(a, original, other),
    })
}

/// Evaluates an `ipaddr` query that is a number (returns the address at that index) or a network
/// (returns the address if the network contains it, otherwise null).
fn index_or_network_query(a: &Address, original: &str, query: &str) -> Result<Value, Error> {
    if let Ok(index) = query.parse::<i64>() {
        return Ok(or_false(if a.host_mask() == 0 {
            Some(a.to_string())
        } else {
            a.nth(index).map(|n| n.format_with_prefix())
        }));
    }
    let network = Address::parse(query).ok_or_else(|| {
        template_error(format!("ipaddr has no query `{query}`, and it is not a network"))
    })?;
    Ok(if network.contains_network(&Address { prefix: a.prefix, ..*a }) {
        Value::str(original)
    } else {
        Value::Null
    })
}

/// Returns the address plus `delta`, if that is a usable host address of its network.
pub(crate) fn usable_at_offset(a: &Address, delta: i128) -> Option<String> {
    let (from, to) = a.usable_bounds().filter(|_| !a.has_no_prefix)?;
    let found = a.offset_by(delta)?;
    (from..=to).contains(&found.value).then(|| found.format_host())
}

/// Returns the other address of a point-to-point network (/31 or /30 in IPv4); fails for any other.
fn peer(a: &Address) -> Result<String, Error> {
    match a.bits() - a.prefix {
        1 => Ok(a.format_number(a.value ^ 1)),
        2 if a.value & 3 == 1 || a.value & 3 == 2 => Ok(a.format_number(a.value ^ 3)),
        _ => Err(template_error(format!("{a} is not an address of a point-to-point network"))),
    }
}

/// Converts an IPv4-mapped or IPv4-compatible IPv6 address.
fn as_v4(a: &Address) -> Option<String> {
    let embeds_v4 = matches!(a.value >> 32, 0 | 0xffff) && a.prefix >= 96;
    let v4 = Address {
        is_v6: false,
        value: a.value & 0xffff_ffff,
        prefix: a.prefix.saturating_sub(96),
        has_no_prefix: false,
    };
    embeds_v4.then(|| v4.format_with_prefix())
}

/// Returns the address's reverse DNS name, under `in-addr.arpa.` or `ip6.arpa.`.
fn reverse_dns_name(a: &Address) -> String {
    if a.is_v6 {
        let digits =
            (0..32).map(|i| format!("{:x}.", (a.value >> (4 * i)) & 15)).collect::<String>();
        return format!("{digits}ip6.arpa.");
    }
    let parts = (0..4).map(|i| format!("{}.", (a.value >> (8 * i)) & 255)).collect::<String>();
    format!("{parts}in-addr.arpa.")
}
