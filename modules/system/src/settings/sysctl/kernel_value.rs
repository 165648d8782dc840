//! Compares kernel parameters by meaning, because the kernel prints a value in its own form and not
//! as it was written.

use std::collections::BTreeSet;

/// Returns true if writing `wanted` to the parameter `name` would leave the value that the kernel
/// prints as `current`.
pub(super) fn is_in_effect(name: &str, current: &str, wanted: &str) -> bool {
    if current.split_whitespace().eq(wanted.split_whitespace()) {
        return true;
    }
    if name.ends_with("_reserved_ports") {
        return parse_port_list(wanted)
            .is_some_and(|wanted| parse_port_list(current) == Some(wanted));
    }
    // Writing fewer numbers than a parameter has sets only the first ones.
    parse_integers(current)
        .zip(parse_integers(wanted))
        .is_some_and(|(current, wanted)| !wanted.is_empty() && current.starts_with(&wanted))
}

/// Parses a list such as `8080,9000-9010`. The kernel prints it sorted, with adjacent ports merged
/// into ranges.
fn parse_port_list(text: &str) -> Option<BTreeSet<u16>> {
    let mut ports = BTreeSet::new();
    for item in text.split(',').map(str::trim).filter(|item| !item.is_empty()) {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        ports.extend(first.parse::<u16>().ok()?..=last.parse().ok()?);
    }
    Some(ports)
}

/// Parses decimal, hexadecimal (`0x10`) and octal (`020`) numbers. The kernel prints them all in
/// decimal.
fn parse_integers(text: &str) -> Option<Vec<i128>> {
    let integer = |word: &str| match word.strip_prefix("0x").or_else(|| word.strip_prefix("0X")) {
        Some(digits) => i128::from_str_radix(digits, 16).ok(),
        None => i128::from_str_radix(word, if word.starts_with('0') { 8 } else { 10 }).ok(),
    };
    text.split_whitespace().map(integer).collect()
}

#[cfg(test)]
mod tests {
    use super::is_in_effect;

    #[test]
    fn values_are_compared_by_meaning() {
        const PORTS: &str = "net.ipv4.ip_local_reserved_ports";
        for (name, current, wanted, expected) in [
            (PORTS, "8080-8081,9000\n", "9000,8080,8081", true),
            (PORTS, "8080-8082\n", "8080,8082", false),
            (PORTS, "8080\n", "", false),
            (PORTS, "\n", "none", false),
            ("kernel.sysrq", "176\n", "0xb0", true),
            ("kernel.sysrq", "8\n", "010", true),
            ("kernel.sysrq", "10\n", "010", false),
            ("kernel.printk", "3\t4\t1\t7\n", "3 4", true),
            ("kernel.printk", "3\t4\t1\t7\n", "4", false),
            ("kernel.printk", "3\t4\t1\t7\n", "", false),
            ("kernel.core_pattern", "core extra\n", "core", false),
        ] {
            assert_eq!(
                is_in_effect(name, current, wanted),
                expected,
                "{name}: {current:?} and {wanted:?}"
            );
        }
    }
}
