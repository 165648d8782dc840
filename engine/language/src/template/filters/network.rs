//! Network address filters, compatible with the `ansible.utils` collection.

pub(crate) mod address;
mod forms;
mod hardware;
mod queries;

use crate::template::values::call_arguments::{Call, DataFilter, to_int};
use crate::template::values::errors::template_error;
use address::Address;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("ipaddr", |v, c| {
        query_addresses(
            v,
            c,
            c.int(1, "version")?.filter(|version| *version != 0).map(|version| version == 6),
        )
    }),
    ("ipv4", |v, c| query_addresses(v, c, Some(false))),
    ("ipv6", |v, c| query_addresses(v, c, Some(true))),
    ("ipwrap", |v, _| Ok(ipwrap(v))),
    ("nthhost", nthhost),
    ("ipsubnet", ipsubnet),
    ("ipmath", |v, c| {
        let amount = c.required_data(0, "amount")?;
        let amount = to_int(&amount)
            .ok_or_else(|| template_error(format!("ipmath requires an integer, not {amount}")))?;
        let sum = require_address(v)?
            .offset_by(amount.into())
            .ok_or_else(|| template_error(format!("{v} plus {amount} is not a valid address")))?;
        Ok(Value::from(sum.format_host()))
    }),
    ("next_nth_usable", |v, c| Ok(nth_usable(v, c, 1)?.map_or(Value::Null, Value::from))),
    ("previous_nth_usable", |v, c| Ok(nth_usable(v, c, -1)?.map_or(Value::Null, Value::from))),
    ("network_in_network", |v, c| {
        Ok(Value::Bool(
            require_address(v)?.contains_network(&require_address(&c.required_data(0, "test")?)?),
        ))
    }),
    ("network_in_usable", |v, c| {
        Ok(Value::Bool(is_in_usable_range(
            &require_address(v)?,
            &require_address(&c.required_data(0, "test")?)?,
        )))
    }),
    ("reduce_on_network", |v, c| {
        let network = require_address(&c.required_data(0, "network")?)?;
        let inside = |v: &&Value| parse_address(v).is_some_and(|a| network.contains_network(&a));
        Ok(Value::list(v.as_list().unwrap_or_default().iter().filter(inside).cloned()))
    }),
    ("cidr_merge", cidr_merge),
    ("ip4_hex", |v, c| {
        let address = require_address(v)?;
        let delimiter = c.text(0, "delimiter")?.unwrap_or_default();
        let bytes = [24, 16, 8, 0].map(|shift| format!("{:02x}", (address.value >> shift) & 255));
        Ok(Value::from(bytes.join(&delimiter)))
    }),
    ("usable_range", forms::usable_range),
    ("ipcut", forms::ipcut),
    ("ipv6form", forms::ipv6form),
    ("slaac", hardware::slaac),
    ("hwaddr", hardware::hwaddr),
    ("macaddr", hardware::hwaddr),
];

/// Parses a string or integer as an IP address or network; `None` if it is neither.
fn parse_address(value: &Value) -> Option<Address> {
    match value {
        Value::Int(_) | Value::BigInt(_) | Value::Str(_) => Address::parse(&value.to_string()),
        _ => None,
    }
}

/// Parses a value as an IP address or network, and fails if it is neither.
fn require_address(value: &Value) -> Result<Address, Error> {
    parse_address(value)
        .ok_or_else(|| template_error(format!("{value} is neither an address nor a network")))
}

/// Implements `ipaddr`, `ipv4` and `ipv6` for one address, or for each in a list, dropping those
/// that do not match. `v6` restricts the input to IPv6 (true) or IPv4 (false).
fn query_addresses(value: &Value, call: &Call, v6: Option<bool>) -> Result<Value, Error> {
    if let Some(items) = value.as_list() {
        let results = items
            .iter()
            .map(|item| query_addresses(item, call, v6))
            .collect::<Result<Vec<_>, _>>()?;
        return Ok(Value::list(results.into_iter().filter(Value::truthy)));
    }
    let address = match v6 {
        _ if !value.truthy() => None,
        Some(is_v6) => Address::parse_as(&value.to_string(), is_v6),
        None => parse_address(value),
    };
    let query = call.text(0, "query")?.unwrap_or_default();
    let Some(address) = address else { return Ok(Value::Bool(false)) };
    let original = value
        .as_str()
        .filter(|text| text.contains(['.', ':']))
        .map_or_else(|| address.format_with_prefix(), str::to_owned);
    queries::evaluate_query(&address, &original, &query)
}

/// Wraps IPv6 addresses in brackets and leaves other values unchanged.
fn ipwrap(value: &Value) -> Value {
    match value {
        Value::List(items) => Value::list(items.iter().map(ipwrap)),
        _ => parse_address(value)
            .map_or_else(|| value.clone(), |address| Value::from(queries::bracket_ipv6(&address))),
    }
}

fn nthhost(value: &Value, call: &Call) -> Result<Value, Error> {
    let index = call.int(0, "query")?.unwrap_or(0);
    Ok(parse_address(value)
        .and_then(|a| a.nth(index))
        .map_or(Value::Bool(false), |a| Value::from(a.format_host())))
}

/// Implements `next_nth_usable` (`sign` 1) and `previous_nth_usable` (`sign` -1). Returns `None` if
/// the result is not a usable address in the network.
fn nth_usable(value: &Value, call: &Call, sign: i128) -> Result<Option<String>, Error> {
    let steps = i128::from(call.int(0, "offset")?.unwrap_or(1));
    Ok(queries::usable_at_offset(&require_address(value)?, sign * steps))
}

/// Returns true if `tested` is entirely within the usable host addresses of `network`.
fn is_in_usable_range(network: &Address, tested: &Address) -> bool {
    let (from, to) =
        network.usable_bounds().unwrap_or((network.first_address(), network.last_address()));
    network.is_v6 == tested.is_v6 && from <= tested.first_address() && tested.last_address() <= to
}

/// Implements `ipsubnet`. `ipsubnet(prefix)` counts subnets, `ipsubnet(prefix, index)` returns one
/// subnet, and `ipsubnet(network)` returns the input's position in that network.
fn ipsubnet(value: &Value, call: &Call) -> Result<Value, Error> {
    let Some(a) = parse_address(value) else { return Ok(Value::Bool(false)) };
    let query = call.text(0, "query")?.unwrap_or_default();
    if query.is_empty() {
        return Ok(Value::from(a.format_subnet()));
    }
    let Ok(prefix) = query.parse::<u32>() else {
        let network = require_address(&Value::from(query))?;
        if !network.contains_network(&a) {
            return Err(template_error(format!(
                "{} is not in the subnet {}",
                a.format_subnet(),
                network.format_subnet()
            )));
        }
        let position = (a.first_address() - network.first_address())
            .checked_shr(a.bits() - a.prefix)
            .unwrap_or(0);
        return Ok(Value::from((position + 1).to_string()));
    };
    if prefix > a.bits() {
        return Ok(Value::Bool(false));
    }
    let index = call.int(1, "index")?;
    if prefix < a.prefix {
        // Only a single address has numbered supernets.
        if let Some(index) = index.filter(|_| a.host_mask() > 0) {
            return Ok(if index == 0 {
                Value::from(format!("{}/{prefix}", a.format_number(a.first_address())))
            } else {
                Value::Bool(false)
            });
        }
        let prefix = i64::from(prefix)
            + index.map_or(0, |i| if i < 0 { i64::from(a.prefix - prefix) + i } else { i });
        let supernet = u32::try_from(prefix).ok().filter(|p| *p < a.prefix);
        return Ok(supernet.map_or(Value::Bool(false), |prefix| {
            Value::from(Address { prefix, ..a }.format_subnet())
        }));
    }
    let count = 1u128.checked_shl(prefix - a.prefix).unwrap_or(u128::MAX);
    let Some(index) = index else { return Ok(Value::from(count.to_string())) };
    let subnet_index = if index < 0 {
        count.checked_sub(index.unsigned_abs().into())
    } else {
        u128::try_from(index).ok()
    };
    let Some(subnet_index) = subnet_index.filter(|subnet_index| *subnet_index < count) else {
        return Ok(Value::Bool(false));
    };
    let first = a.first_address() + subnet_index.checked_shl(a.bits() - prefix).unwrap_or(0);
    Ok(Value::from(Address { value: first, prefix, ..a }.format_subnet()))
}

/// Merges networks into the shortest equivalent list. With `span`, returns the single network that
/// contains them all.
fn cidr_merge(value: &Value, call: &Call) -> Result<Value, Error> {
    let mut networks = value
        .as_list()
        .unwrap_or_default()
        .iter()
        .map(require_address)
        .collect::<Result<Vec<_>, _>>()?;
    networks.sort_by_key(|a| (a.is_v6, a.first_address(), a.prefix));
    match call.text(0, "action")?.as_deref() {
        None | Some("merge") => {}
        Some("span") => return spanning_network(&networks).map(Value::from),
        Some(other) => {
            return Err(template_error(format!(
                "the cidr_merge action must be `merge` or `span`, not `{other}`"
            )));
        }
    }
    let mut merged: Vec<Address> = Vec::new();
    for next in networks {
        if merged.last().is_some_and(|last| last.contains_network(&next)) {
            continue;
        }
        merged.push(Address { value: next.first_address(), has_no_prefix: false, ..next });
        while let [.., left, right] = merged.as_slice() {
            let supernet = Address { prefix: left.prefix.saturating_sub(1), ..*left };
            let are_siblings = left.prefix == right.prefix
                && left.prefix > 0
                && left.first_address() != right.first_address();
            if !(are_siblings
                && supernet.first_address() == left.first_address()
                && supernet.contains_network(right))
            {
                break;
            }
            merged.truncate(merged.len() - 2);
            merged.push(supernet);
        }
    }
    Ok(Value::list(merged.iter().map(|a| Value::from(a.format_subnet()))))
}

/// Returns the smallest network that contains all of the sorted networks, in CIDR notation.
fn spanning_network(sorted: &[Address]) -> Result<String, Error> {
    let (Some(first), Some(last)) =
        (sorted.first(), sorted.iter().max_by_key(|a| a.last_address()))
    else {
        return Err(template_error("cidr_merge needs networks to span"));
    };
    let spanning = (0..=first.prefix)
        .rev()
        .map(|prefix| Address { prefix, ..*first })
        .find(|supernet| supernet.contains_network(last));
    spanning
        .map(|a| a.format_subnet())
        .ok_or_else(|| template_error("cidr_merge cannot span IPv4 and IPv6 at once"))
}
