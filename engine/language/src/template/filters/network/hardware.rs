//! MAC address filters: `hwaddr`, `macaddr`, and `slaac`, which derives an IPv6 address.

use super::address::Address;
use super::{parse_address, require_address};
use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use data_encoding::HEXLOWER;
use minijinja::Error;
use protocol::value::Value;

/// Parses a MAC address in any common notation.
fn parse_mac(text: &str) -> Option<[u8; 6]> {
    let groups: Vec<&str> = text.split([':', '-', '.']).collect();
    let width = match groups.len() {
        1 => 12,
        2 => 6,
        3 => 4,
        6 => 2,
        _ => return None,
    };
    let is_valid_group =
        |g: &&str| !g.is_empty() && g.len() <= width && g.bytes().all(|b| b.is_ascii_hexdigit());
    if !groups.iter().all(is_valid_group) || (width == 12 && text.len() != 12) {
        return None;
    }
    let digits: String = groups.iter().map(|g| format!("{g:0>width$}")).collect();
    let value = u64::from_str_radix(&digits, 16).ok()?;
    let [_, _, octets @ ..] = value.to_be_bytes();
    Some(octets)
}

/// Implements `hwaddr(style)`. Returns null if the input is not a MAC address.
pub(crate) fn hwaddr(value: &Value, call: &Call) -> Result<Value, Error> {
    let style = call.text(0, "query")?.unwrap_or_default();
    let Some(bytes) = parse_mac(&value.to_string()) else {
        return Ok(if style == "bool" { Value::Bool(false) } else { Value::Null });
    };
    let join_groups = |separator: &str, size: usize| -> String {
        let hex = HEXLOWER.encode(&bytes);
        let groups: Vec<&str> = (0..12).step_by(size).map(|i| &hex[i..i + size]).collect();
        groups.join(separator)
    };
    Ok(match style.as_str() {
        "" => value.clone(),
        "bool" => Value::Bool(true),
        "int" => Value::Int(bytes.iter().fold(0, |n, b| (n << 8) | i64::from(*b))),
        "linux" => Value::from(join_groups(":", 2)),
        "unix" => Value::from(bytes.map(|b| format!("{b:x}")).join(":")),
        "cisco" => Value::from(join_groups(".", 4)),
        "pgsql" | "postgresql" | "psql" => Value::from(join_groups(":", 6)),
        "win" | "eui48" => Value::from(join_groups("-", 2).to_uppercase()),
        "bare" => Value::from(join_groups("", 2).to_uppercase()),
        other => {
            return Err(template_error(format!(
                "hwaddr has no style `{other}` (bare, bool, int, cisco, eui48, linux, pgsql, unix, win)"
            )));
        }
    })
}

/// Returns the IPv6 address that a host autoconfigures from its MAC address (RFC 4862, RFC 4291
/// appendix A).
pub(crate) fn slaac(value: &Value, call: &Call) -> Result<Value, Error> {
    let Some(network) = parse_address(value).filter(|a| a.is_v6) else {
        return Ok(Value::Bool(false));
    };
    let mac = call.required_data(0, "query")?.to_string();
    let [a, b, c, d, e, f] = parse_mac(&mac)
        .ok_or_else(|| template_error(format!("{mac} is not a hardware address")))?;
    let host = u64::from_be_bytes([a ^ 2, b, c, 0xff, 0xfe, d, e, f]);
    let sum = Address { value: network.first_address(), ..network }.offset_by(host.into());
    Ok(Value::from(sum.map_or(require_address(value)?.format_host(), |s| s.format_host())))
}
