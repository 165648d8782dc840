//! Parses inventory host names, including ports, bracketed IPv6 addresses and ranges.

use std::net::Ipv6Addr;

/// The maximum number of hosts in a range. A larger range is assumed to be a typo.
const RANGE_LIMIT: usize = 100_000;

/// Expands `host`, `host:port` or `[ipv6]:port`, with ranges such as `web[1:3]`, into the host
/// names and the port.
///
/// # Errors
/// Returns a description of the problem, to which the caller adds the location.
pub(super) fn expand(host_pattern: &str) -> Result<(Vec<String>, Option<u16>), String> {
    if host_pattern.matches('[').count() != host_pattern.matches(']').count() {
        return Err("a `[` or `]` is unmatched".into());
    }
    let (name, port) = split_port(host_pattern)?;
    let names = expand_ranges(name)?;
    match names.iter().find_map(|n| invalid_name_reason(n)) {
        Some(why) => Err(why),
        None => Ok((names, port)),
    }
}

/// Returns the reason if a host name is invalid.
pub(super) fn invalid_name_reason(name: &str) -> Option<String> {
    if name.trim().is_empty() {
        Some("a host needs a name".into())
    } else if name.starts_with('-') {
        Some(format!(
            "a host name cannot start with `-`: programs would parse `{name}` as an option"
        ))
    } else if name.chars().any(char::is_control) {
        Some("a host name cannot contain control characters".into())
    } else {
        None
    }
}

/// Splits a name from its port. An IPv6 address with a port must be in brackets.
pub(super) fn split_port(host_pattern: &str) -> Result<(&str, Option<u16>), String> {
    if host_pattern.parse::<Ipv6Addr>().is_ok() {
        return Ok((host_pattern, None));
    }
    if let Some((address, rest)) = host_pattern.strip_prefix('[').and_then(|r| r.split_once(']'))
        && address.parse::<Ipv6Addr>().is_ok()
    {
        return match rest.strip_prefix(':') {
            Some(port) => Ok((address, Some(parse_port(port)?))),
            None if rest.is_empty() => Ok((address, None)),
            None => Err(format!("after `[{address}]` only `:PORT` may follow")),
        };
    }
    // Colons in brackets belong to ranges.
    let after_brackets = host_pattern.rfind(']').map_or(0, |end| end + 1);
    match host_pattern[after_brackets..].split_once(':') {
        Some((_, "")) => Err("a host name cannot end with `:`; a port is expected there".into()),
        Some((head, port)) if !port.contains(':') => {
            Ok((&host_pattern[..after_brackets + head.len()], Some(parse_port(port)?)))
        }
        Some(_) => Err("a name with several `:` must be an IPv6 address".into()),
        None => Ok((host_pattern, None)),
    }
}

/// Parses a port number.
fn parse_port(port: &str) -> Result<u16, String> {
    port.parse().map_err(|_| format!("`{port}` is not a port number"))
}

/// Expands all ranges in a host name, such as `web[1:3]`.
fn expand_ranges(name: &str) -> Result<Vec<String>, String> {
    let mut names = vec![String::new()];
    let mut rest = name;
    while let Some((head, range, tail)) = next_range(rest) {
        let items = expand_range(range)?;
        if names.len().saturating_mul(items.len()) > RANGE_LIMIT {
            return Err(format!("`{name}` expands to more than {RANGE_LIMIT} hosts"));
        }
        names = names
            .iter()
            .flat_map(|n| items.iter().map(move |item| format!("{n}{head}{item}")))
            .collect();
        rest = tail;
    }
    names.iter_mut().for_each(|n| n.push_str(rest));
    Ok(names)
}

/// Splits `text` around the first `[x:y]`, returning the text before, inside and after it.
fn next_range(text: &str) -> Option<(&str, &str, &str)> {
    let open = text.find('[')?;
    let close = open + text[open..].find(']')?;
    let range = &text[open + 1..close];
    range.contains(':').then(|| (&text[..open], range, &text[close + 1..]))
}

/// Expands the inside of one range, such as `01:10:2` or `a:f`, into its values.
fn expand_range(range: &str) -> Result<Vec<String>, String> {
    let parts: Vec<&str> = range.split(':').collect();
    let (first, last, step) = match parts[..] {
        [first, last] => (first, last, 1),
        [first, last, step] => (
            first,
            last,
            step.parse()
                .ok()
                .filter(|s| *s > 0)
                .ok_or_else(|| format!("the step of `[{range}]` must be 1 or more"))?,
        ),
        _ => {
            return Err(format!(
                "`[{range}]` is not a range; write `[1:10]`, `[1:10:2]` or `[a:f]`"
            ));
        }
    };
    let first = if first.is_empty() { "0" } else { first };
    if last.is_empty() {
        return Err(format!("`[{range}]` has no end"));
    }
    if let (Ok(from), Ok(to)) = (first.parse::<u32>(), last.parse::<u32>()) {
        let padded = first.len() > 1 && first.starts_with('0');
        if padded && first.len() != last.len() {
            return Err(format!("both ends of `[{range}]` must have the same number of digits"));
        }
        let width = if padded { first.len() } else { 0 };
        return checked_range(range, from, to)?
            .step_by(step)
            .map(|n| Ok(format!("{n:0width$}")))
            .collect();
    }
    const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    let index = |text: &str| {
        LETTERS.find(text).filter(|_| text.len() == 1).and_then(|i| u32::try_from(i).ok())
    };
    match (index(first), index(last)) {
        (Some(from), Some(to)) => Ok(checked_range(range, from, to)?
            .step_by(step)
            .filter_map(|i| LETTERS.get(i as usize..=i as usize))
            .map(str::to_owned)
            .collect()),
        _ => Err(format!("the ends of `[{range}]` must both be numbers or both be letters")),
    }
}

/// Returns `from..=to`, or fails if that is reversed or longer than `RANGE_LIMIT`.
fn checked_range(range: &str, from: u32, to: u32) -> Result<std::ops::RangeInclusive<u32>, String> {
    if from > to {
        return Err(format!("`[{range}]` ends before it begins"));
    }
    if (to - from) as usize >= RANGE_LIMIT {
        return Err(format!("`[{range}]` expands to more than {RANGE_LIMIT} hosts"));
    }
    Ok(from..=to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_expand_as_in_ansible() {
        let table: [(&str, &[&str], Option<u16>); 13] = [
            ("h1", &["h1"], None),
            ("h1:22", &["h1"], Some(22)),
            ("10.0.0.1:2222", &["10.0.0.1"], Some(2222)),
            ("2001:db8::2", &["2001:db8::2"], None),
            ("[2001:db8::1]:44", &["2001:db8::1"], Some(44)),
            ("[::1]", &["::1"], None),
            ("m[01:03].ex.com", &["m01.ex.com", "m02.ex.com", "m03.ex.com"], None),
            ("n[1:10:3]:99", &["n1", "n4", "n7", "n10"], Some(99)),
            ("q[08:10]", &["q08", "q09", "q10"], None),
            ("g[:2]", &["g0", "g1", "g2"], None),
            ("h[a:Z:30]", &["ha", "hE"], None),
            ("x[01:02]-[a:b].ex", &["x01-a.ex", "x01-b.ex", "x02-a.ex", "x02-b.ex"], None),
            ("a[1]", &["a[1]"], None),
        ];
        for (host_pattern, names, port) in table {
            assert_eq!(
                expand(host_pattern),
                Ok((names.iter().map(|n| (*n).to_owned()).collect(), port)),
                "{host_pattern}"
            );
        }
    }

    #[test]
    fn invalid_names_are_refused() {
        for host_pattern in [
            "h:",
            "h:x",
            "y[3:1]",
            "h[01:9]",
            "h[1:]",
            "h[1:a]",
            "h[1:5:0]",
            "a:b:c",
            "-oProxyCommand=x",
            "h[1:9999999]",
            "",
            "a\nb",
            "[::1]x",
            "x[1:1",
        ] {
            assert!(expand(host_pattern).is_err(), "{host_pattern}");
        }
    }
}
