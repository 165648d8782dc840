//! Network address tests, compatible with `ansible.utils`. All are false for a value that is not an
//! address.

use super::{Test, text};
use crate::template::filters::network::address::{Address, SHARED_ADDRESS_SPACE};
use crate::template::values::call_arguments::Call;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const TESTS: &[(&str, Test)] = &[
    ("in_network", |c| test_against_network(c, |a, network| network.contains_network(a))),
    ("subnet_of", |c| test_against_network(c, |a, network| network.contains_network(a))),
    ("supernet_of", |c| test_against_network(c, |network, a| network.contains_network(a))),
    ("in_any_network", |c| test_network_count(c, |count| count > 0)),
    ("in_one_network", |c| test_network_count(c, |count| count == 1)),
    ("private", |c| {
        test_bare_address(c, |a| {
            unmapped(a).is_private() && !unmapped(a).is_in(&[SHARED_ADDRESS_SPACE])
        })
    }),
    ("public", |c| test_bare_address(c, |a| !unmapped(a).is_private())),
    ("loopback", |c| test_bare_address(c, Address::is_loopback)),
    ("multicast", |c| test_bare_address(c, Address::is_multicast)),
    ("unspecified", |c| test_bare_address(c, |a| a.value == 0)),
    ("reserved", |c| test_bare_address(c, |a| !a.is_v6 && a.value >> 28 == 15)),
    ("ipv6_ipv4_mapped", |c| test_bare_address(c, |a| a.is_v6 && a.value >> 32 == 0xffff)),
    ("ipv6_sixtofour", |c| test_bare_address(c, |a| a.is_v6 && a.value >> 112 == 0x2002)),
    ("ipv6_teredo", |c| test_bare_address(c, |a| a.is_v6 && a.value >> 96 == 0x2001_0000)),
    ("ipv4_netmask", |c| {
        test_bare_address(c, |a| !a.is_v6 && a.value != 0 && is_low_bit_mask(!(a.value as u32)))
    }),
    ("ipv4_hostmask", |c| test_bare_address(c, |a| !a.is_v6 && is_low_bit_mask(a.value as u32))),
    ("mac", mac),
];

/// Parses the tested value as an IP address or network; `None` if it is neither.
fn tested_address(call: &Call) -> Result<Option<Address>, Error> {
    text(call).map(|t| Address::parse_strict(&t))
}

/// Returns the IPv4 address inside an IPv4-mapped IPv6 address, and any other address unchanged.
fn unmapped(address: &Address) -> Address {
    let is_mapped = address.is_v6 && address.value >> 32 == 0xffff;
    if is_mapped {
        Address {
            is_v6: false,
            value: address.value & 0xffff_ffff,
            prefix: 32,
            has_no_prefix: true,
        }
    } else {
        *address
    }
}

/// Returns true if the tested value is an address without a prefix length that satisfies
/// `predicate`.
fn test_bare_address(call: &Call, predicate: fn(&Address) -> bool) -> Result<bool, Error> {
    Ok(tested_address(call)?.is_some_and(|a| a.has_no_prefix && predicate(&a)))
}

/// Returns true if the tested value and the `network` argument both parse and satisfy `predicate`,
/// in that order.
fn test_against_network(
    call: &Call,
    predicate: fn(&Address, &Address) -> bool,
) -> Result<bool, Error> {
    let other = Address::parse_strict(&call.required_data(0, "network")?.to_string());
    Ok(matches!((tested_address(call)?, other), (Some(a), Some(b)) if predicate(&a, &b)))
}

/// Counts the entries of the `networks` argument that contain the tested address, and returns
/// whether `predicate` accepts that count.
fn test_network_count(call: &Call, predicate: fn(usize) -> bool) -> Result<bool, Error> {
    let Some(a) = tested_address(call)? else { return Ok(false) };
    let networks = call.required_data(0, "networks")?;
    let parsed = networks
        .as_list()
        .unwrap_or_default()
        .iter()
        .map(Value::to_string)
        .filter_map(|n| Address::parse_strict(&n));
    Ok(predicate(parsed.filter(|n| n.contains_network(&a)).count()))
}

/// Returns true if the set bits are contiguous and start at the least significant bit.
fn is_low_bit_mask(bits: u32) -> bool {
    bits & bits.wrapping_add(1) == 0
}

/// Returns true for twelve hexadecimal digits, alone or in groups of two or four.
fn mac(call: &Call) -> Result<bool, Error> {
    let text = text(call)?;
    let digits = text.chars().filter(char::is_ascii_hexdigit).count();
    let groups = |separator: char, size: usize| {
        text.split(separator).all(|g| g.len() == size && g.chars().all(|c| c.is_ascii_hexdigit()))
    };
    Ok(digits == 12
        && (groups(':', 2)
            || groups('-', 2)
            || groups('.', 4)
            || groups('-', 4)
            || text.len() == 12))
}
