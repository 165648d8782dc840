//! Filters that reformat addresses: bit ranges, expanded IPv6, and the list of addresses in a
//! network.

use crate::template::filters::network;
use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

/// Maximum number of addresses that `usable_range` lists.
const MAX_LISTED_ADDRESSES: u128 = 1 << 16;

/// Returns all addresses in a network, and their count.
pub(crate) fn usable_range(value: &Value, _: &Call) -> Result<Value, Error> {
    let a = network::require_address(value)?;
    let (first, last) = (a.first_address(), a.last_address());
    if last - first >= MAX_LISTED_ADDRESSES {
        return Err(template_error(format!(
            "{value} has more than {MAX_LISTED_ADDRESSES} addresses, too many to list"
        )));
    }
    let addresses: Vec<Value> = (first..=last).map(|n| Value::from(a.format_number(n))).collect();
    Ok(Value::map([
        ("number_of_ips", Value::from(addresses.len())),
        ("usable_ips", Value::list(addresses)),
    ]))
}

/// Returns the first bits of an address, or the last bits if the amount is negative, grouped as in
/// the usual notation.
pub(crate) fn ipcut(value: &Value, call: &Call) -> Result<Value, Error> {
    let a = network::require_address(value)?;
    let amount =
        call.int(0, "amount")?.ok_or_else(|| template_error("ipcut needs a number of bits"))?;
    let (total_bits, group) = if a.is_v6 { (128, 16) } else { (32, 8) };
    let bit_count = u32::try_from(amount.unsigned_abs()).unwrap_or(u32::MAX);
    if bit_count == 0 || bit_count > total_bits {
        return Err(template_error(format!("{value} has {total_bits} bits, not {amount}")));
    }
    let first_bit = if amount < 0 { total_bits - bit_count } else { 0 };
    let mut parts = Vec::new();
    let mut offset = first_bit;
    while offset < first_bit + bit_count {
        let size = group.min(first_bit + bit_count - offset);
        let part = (a.value >> (total_bits - offset - size)) & ((1 << size) - 1);
        parts.push(if a.is_v6 { format!("{part:x}") } else { part.to_string() });
        offset += size;
    }
    Ok(Value::from(parts.join(if a.is_v6 { ":" } else { "." })))
}

/// Formats an IPv6 address in full (`expand`), in its shortest form (`compress`), or as in
/// certificates (`x509`).
pub(crate) fn ipv6form(value: &Value, call: &Call) -> Result<Value, Error> {
    let a = network::require_address(value)?;
    if !a.is_v6 {
        return Ok(value.clone());
    }
    let groups = (0..8u32).map(|i| (a.value >> (112 - 16 * i)) & 0xffff);
    Ok(Value::from(match call.text(0, "format")?.as_deref() {
        Some("expand") => groups.map(|g| format!("{g:04x}")).collect::<Vec<_>>().join(":"),
        Some("x509") => groups.map(|g| format!("{g:x}")).collect::<Vec<_>>().join(":"),
        Some("compress") | None => a.format_host(),
        Some(other) => {
            return Err(template_error(format!(
                "ipv6form supports compress, expand and x509, not {other}"
            )));
        }
    }))
}
