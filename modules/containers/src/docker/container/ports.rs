//! Parses published ports in the syntax of `docker run --publish`.

use protocol::outcome::{Failure, ModuleError};
use serde_json::{Value as Json, json};

/// Parses `published_ports` into Docker's port bindings:
/// `{"80/tcp": [{"HostIp": …, "HostPort": …}]}`.
pub(super) fn parse_bindings(published: &[String], default_ip: &str) -> Result<Json, ModuleError> {
    let mut all = serde_json::Map::new();
    for text in published.iter().filter(|text| !text.is_empty()) {
        for (container, ip, host) in expand_port_spec(text, default_ip)? {
            let list = all.entry(container).or_insert_with(|| json!([]));
            if let Some(list) = list.as_array_mut() {
                list.push(json!({"HostIp": ip, "HostPort": host}));
            }
        }
    }
    Ok(sort_bindings(&Json::Object(all)))
}

/// Sorts each port's list of bindings, so that their order does not affect comparisons.
pub(super) fn sort_bindings(bindings: &Json) -> Json {
    let Json::Object(map) = bindings else { return json!({}) };
    let sorted = map.iter().map(|(port, list)| {
        let mut list = list.as_array().cloned().unwrap_or_default();
        list.sort_by_key(ToString::to_string);
        (port.clone(), Json::Array(list))
    });
    Json::Object(sorted.collect())
}

/// Expands ports and ranges such as `8000` and `8000-8002/udp` into single `port/protocol` strings.
pub(super) fn expand_exposed(ports: &[String]) -> Result<Vec<String>, ModuleError> {
    let mut all = Vec::new();
    for port in ports {
        let (range, protocol) = split_protocol(port);
        let (from, to) = parse_port_range(range, port)?;
        all.extend((from..=to).map(|p| format!("{p}/{protocol}")));
    }
    Ok(all)
}

/// Splits `80/udp` into the ports and the lower-case protocol, which defaults to `tcp`.
fn split_protocol(text: &str) -> (&str, String) {
    text.split_once('/')
        .map_or((text, "tcp".into()), |(port, protocol)| (port, protocol.to_lowercase()))
}

/// Returns the error for an invalid port specification.
fn invalid_port_error(text: &str) -> ModuleError {
    Failure::new(format!(
        "Invalid port description \"{text}\" - expected e.g. 8000, 9000:8000 or 127.0.0.1:9000:8000"
    ))
    .into()
}

/// Parses `8000` or `8000-8002` into the first and last port. `port_spec` is only for the error
/// message.
fn parse_port_range(range: &str, port_spec: &str) -> Result<(u16, u16), ModuleError> {
    let (from, to) = range.split_once('-').unwrap_or((range, range));
    match (from.parse::<u16>(), to.parse::<u16>()) {
        (Ok(from), Ok(to)) if from <= to => Ok((from, to)),
        _ => Err(invalid_port_error(port_spec)),
    }
}

/// Expands one published port specification into tuples of container `port/protocol`, host IP and
/// host port (empty for any).
fn expand_port_spec(
    text: &str,
    default_ip: &str,
) -> Result<Vec<(String, String, String)>, ModuleError> {
    let (ports, protocol) = split_protocol(text);
    let (host_part, container) = match ports.rsplit_once(':') {
        None => (None, ports),
        Some((host_part, container)) => (Some(host_part), container),
    };
    let (ip, host) = match host_part {
        None => (default_ip, ""),
        // IPv6 addresses are enclosed in brackets.
        Some(host_part) => match host_part.rsplit_once(':') {
            Some((ip, host)) => (ip.trim_matches(['[', ']']), host),
            None if host_part.starts_with('[') => (host_part.trim_matches(['[', ']']), ""),
            None => (default_ip, host_part),
        },
    };
    if host_part.is_some() && ip != default_ip && ip.parse::<std::net::IpAddr>().is_err() {
        let message = format!(
            "Bind addresses for published ports must be IPv4 or IPv6 addresses, not hostnames. Use the dig lookup to resolve hostnames. (Found hostname: {ip})"
        );
        return Err(Failure::new(message).into());
    }
    let (from, to) = parse_port_range(container, text)?;
    let container_ports = from..=to;
    if host.is_empty() {
        return Ok(container_ports
            .map(|p| (format!("{p}/{protocol}"), ip.to_string(), String::new()))
            .collect());
    }
    let (first, last) = parse_port_range(host, text)?;
    if from == to {
        // For a single container port, Docker picks a free host port from the range.
        return Ok(vec![(format!("{from}/{protocol}"), ip.to_string(), host.to_string())]);
    }
    Ok((first..=last)
        .zip(container_ports)
        .map(|(host, p)| (format!("{p}/{protocol}"), ip.to_string(), host.to_string()))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_docker_run_syntax() {
        let of = |text: &str| {
            parse_bindings(&[text.to_string()], "0.0.0.0")
                .map(|b| b.to_string())
                .unwrap_or_else(|_| "refused".into())
        };
        assert_eq!(of("8000"), r#"{"8000/tcp":[{"HostIp":"0.0.0.0","HostPort":""}]}"#);
        assert_eq!(of("9000:8000/UDP"), r#"{"8000/udp":[{"HostIp":"0.0.0.0","HostPort":"9000"}]}"#);
        assert_eq!(
            of("127.0.0.1:9000:8000"),
            r#"{"8000/tcp":[{"HostIp":"127.0.0.1","HostPort":"9000"}]}"#
        );
        assert_eq!(of("[::1]:9000:8000"), r#"{"8000/tcp":[{"HostIp":"::1","HostPort":"9000"}]}"#);
        assert_eq!(of("127.0.0.1::8000"), r#"{"8000/tcp":[{"HostIp":"127.0.0.1","HostPort":""}]}"#);
        assert_eq!(
            of("9000-9009:8000"),
            r#"{"8000/tcp":[{"HostIp":"0.0.0.0","HostPort":"9000-9009"}]}"#
        );
        assert_eq!(
            of("9000-9001:8000-8001"),
            r#"{"8000/tcp":[{"HostIp":"0.0.0.0","HostPort":"9000"}],"8001/tcp":[{"HostIp":"0.0.0.0","HostPort":"9001"}]}"#
        );
        for text in ["all", "name:80:80", "80:81:82:83", "9:8-7"] {
            assert_eq!(of(text), "refused", "{text}");
        }
        assert_eq!(
            expand_exposed(&["53/udp".into(), "1-2".into()]).unwrap(),
            ["53/udp", "1/tcp", "2/tcp"]
        );
    }
}
