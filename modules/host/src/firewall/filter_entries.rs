//! The entries of the [port filter](super::port_filter), and their form in its rules file.

use super::OpenPorts;
use super::rules::Traffic;

/// The name of the nftables table, in the family `inet`.
pub(super) const TABLE: &str = "engine_firewall";

/// New connections that match `blocked` are dropped, unless they match `allowed`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FilterEntries {
    pub(super) allowed: Vec<OpenPorts>,
    pub(super) blocked: Vec<OpenPorts>,
}

impl FilterEntries {
    /// Reads the entries from the output of `render`.
    pub(super) fn parse(text: &str) -> FilterEntries {
        let mut entries = FilterEntries::default();
        for line in text.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (source, rest) = match words.as_slice() {
                [_, "saddr", source, rest @ ..] => (Some(*source), rest),
                rest => (None, rest),
            };
            let [protocol, "dport", range, .., verdict] = rest else { continue };
            let list = if *verdict == "drop" { &mut entries.blocked } else { &mut entries.allowed };
            list.extend(OpenPorts::parse(&format!("{range}/{protocol}"), source));
        }
        entries
    }

    /// Returns the nft commands that replace the table in one transaction.
    pub(super) fn render(&self) -> String {
        let mut text = format!(
            "# Written by engine's `firewall` tasks.\n\
             add table inet {TABLE}\ndelete table inet {TABLE}\n\
             table inet {TABLE} {{\n  chain input {{\n    \
             type filter hook input priority -5; policy accept;\n    iif lo accept\n"
        );
        for ports in &self.allowed {
            text.push_str(&format!("    {} accept\n", ports.nft_condition().join(" ")));
        }
        for ports in &self.blocked {
            // Connection tracking would call an open connection new if it has just been switched on.
            let is_new = if ports.protocol == "tcp" {
                "tcp flags & (syn | ack) == syn"
            } else {
                "ct state new"
            };
            text.push_str(&format!("    {} {is_new} drop\n", ports.nft_condition().join(" ")));
        }
        text + "  }\n}\n"
    }

    /// Returns what each rule of the table matches, and whether it accepts.
    pub(super) fn verdicts(&self) -> Vec<(Traffic, bool)> {
        let allowed = self.allowed.iter().map(|ports| (ports.traffic(), true));
        allowed.chain(self.blocked.iter().map(|ports| (ports.traffic(), false))).collect()
    }

    pub(super) fn allow(&mut self, ports: &OpenPorts) {
        if self.allowed.iter().all(|other| other.traffic() != ports.traffic()) {
            self.allowed.push(ports.clone());
        }
    }

    pub(super) fn disallow(&mut self, ports: &OpenPorts) {
        self.allowed.retain(|other| other.traffic() != ports.traffic());
    }

    pub(super) fn block(&mut self, ports: &OpenPorts) {
        if !self.blocked.contains(ports) {
            self.blocked.push(ports.clone());
        }
    }

    /// Stops blocking these ports for their source, or for every source if they have none.
    pub(super) fn unblock(&mut self, ports: &OpenPorts) {
        let rest = |entry: &OpenPorts| {
            if ports.source.is_none() || ports.traffic().source == entry.traffic().source {
                without_range(entry, ports)
            } else {
                vec![entry.clone()]
            }
        };
        self.blocked = self.blocked.iter().flat_map(rest).collect();
    }

    /// Drops the exceptions for ports that are not blocked, and sorts the entries so that the order
    /// of the tasks does not matter.
    pub(super) fn normalise(&mut self) {
        self.allowed.retain(|ports| self.blocked.iter().any(|blocked| blocked.overlaps(ports)));
        for list in [&mut self.allowed, &mut self.blocked] {
            list.sort_by_cached_key(|ports| (ports.first, ports.to_string()));
            list.dedup();
        }
    }
}

/// Returns the parts of `entry` that are outside the port range of `range`.
pub(super) fn without_range(entry: &OpenPorts, range: &OpenPorts) -> Vec<OpenPorts> {
    if !entry.overlaps(range) {
        return vec![entry.clone()];
    }
    let below =
        (entry.first < range.first).then(|| OpenPorts { last: range.first - 1, ..entry.clone() });
    let above =
        (range.last < entry.last).then(|| OpenPorts { first: range.last + 1, ..entry.clone() });
    below.into_iter().chain(above).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ports(names: &[&str]) -> Vec<OpenPorts> {
        names.iter().map(|name| OpenPorts::from_name(name).unwrap()).collect()
    }

    #[test]
    fn entries_survive_their_file() {
        let entries = FilterEntries {
            allowed: ports(&["53/udp from fd00::/8", "80-90/tcp from 10.0.0.1"]),
            blocked: ports(&["22/tcp from 10.0.0.0/8", "53/udp", "80-90/tcp"]),
        };
        assert_eq!(FilterEntries::parse(&entries.render()), entries);
    }

    #[test]
    fn opening_a_part_of_a_range_keeps_the_rest_blocked() {
        let mut entries = FilterEntries {
            allowed: ports(&["15 from 10.0.0.1", "10-20 from 10.0.0.2"]),
            blocked: ports(&["10-20", "15/udp"]),
        };
        entries.unblock(&ports(&["12 from 10.0.0.1"])[0]);
        entries.unblock(&ports(&["15"])[0]);
        entries.normalise();
        assert_eq!(entries.blocked, ports(&["10-14", "15/udp", "16-20"]));
        assert_eq!(entries.allowed, ports(&["10-20 from 10.0.0.2"]));
    }
}
