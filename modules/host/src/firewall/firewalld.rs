//! Opens and closes ports in firewalld's runtime and permanent configuration, through
//! `firewall-cmd`, or `firewall-offline-cmd` while it is stopped.

use super::changes::Edit;
use super::rules::{Filter, Network, Removal, Rule, Ruleset, Selector, Traffic};
use super::simulation::firewalld::{ZoneConfig, ZoneEdit};
use super::zones::{Zone, parse_zones};
use super::{Firewall, OpenPorts};
use crate::Command;
use formats::shell::split_words;
use protocol::outcome::{Failure, ModuleError};

const ONLINE_PROGRAM: &str = "firewall-cmd";
const OFFLINE_PROGRAM: &str = "firewall-offline-cmd";

/// Zones that Docker and libvirt create for the host's own containers and guests.
const GUEST_ZONES: [&str; 3] = ["docker", "libvirt", "libvirt-routed"];
const SERVICE_DIRECTORIES: [&str; 2] = ["/etc/firewalld/services", "/usr/lib/firewalld/services"];
/// Ends a loop of services that include each other.
const MAX_INCLUDE_DEPTH: usize = 8;

/// Returns the connections that a firewalld service allows, given its name.
type ServiceLookup<'a> = &'a dyn Fn(&str) -> Vec<Traffic>;

/// Returns true if `firewall-cmd` is installed and the firewalld daemon is running.
pub(super) fn is_firewalld_running() -> bool {
    if !super::has_program("firewall-cmd") {
        return false;
    }
    let Ok(processes) = std::fs::read_dir("/proc") else { return false };
    processes.flatten().any(|p| {
        std::fs::read_to_string(p.path().join("comm")).is_ok_and(|name| name.trim() == "firewalld")
    })
}

impl Firewall<'_> {
    pub(super) fn read_firewalld(&mut self, zone: Option<&str>) -> Result<Ruleset, ModuleError> {
        // Each call takes about a third of a second, so all zones are listed at once.
        let is_running = is_firewalld_running();
        let (program, permanent): (&str, &[&str]) =
            if is_running { (ONLINE_PROGRAM, &["--permanent"]) } else { (OFFLINE_PROGRAM, &[]) };
        let listing =
            self.query_firewalld(program, &[permanent, &["--list-all-zones"]].concat())?;
        let (mut running, mut saved) = (Vec::new(), parse_zones(&listing));
        if is_running {
            running = parse_zones(&self.query_firewalld(program, &["--list-all-zones"])?);
        }
        self.replay_zone_edits(&mut running, false)?;
        self.replay_zone_edits(&mut saved, true)?;
        let zones = if is_running { &running } else { &saved };
        let name = match zone.or_else(|| zone_of_interface(zones, &main_interface()?)) {
            Some(name) => name.to_owned(),
            None => self.query_firewalld(program, &["--get-default-zone"])?.trim().to_owned(),
        };
        if zones.iter().all(|zone| zone.name != name) {
            let failure = Failure::new(format!("firewalld has no zone `{name}`"));
            return Err(self.host.defer_failure(failure));
        }
        let filter = |zones: &[Zone]| zone_filter(zones, &name, &|name| read_service(name, 0));
        Ok(Ruleset {
            running: Vec::from_iter(is_running.then(|| filter(&running))),
            saved: vec![filter(&saved)],
        })
    }

    fn query_firewalld(&mut self, program: &str, options: &[&str]) -> Result<String, ModuleError> {
        // A plan does not change firewalld, so its tasks can share the answers.
        let output = self.host.query_cached(&Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new([program].iter().chain(options).copied())
        })?;
        let error_context = &format!("cannot read the firewall's rules with `{program}`");
        Ok(self.host.require_answer(output, error_context)?.stdout_text())
    }

    pub(super) fn change_firewalld(
        &mut self,
        before: &Ruleset,
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        let zone = before.saved.iter().flat_map(|filter| &filter.name).next().map(String::as_str);
        let is_running = !before.running.is_empty();
        let program = if is_running { ONLINE_PROGRAM } else { OFFLINE_PROGRAM };
        for (open, permanent) in [(true, false), (true, true), (false, false), (false, true)] {
            let filters = if permanent { &before.saved } else { &before.running };
            let is_selected =
                |edit: &&Edit| Some(open) == if permanent { edit.saved } else { edit.running };
            let mut settings = Vec::new();
            for Edit { ports, .. } in edits.iter().filter(is_selected) {
                let port = format!("{}/{}", ports.format_ports('-'), ports.protocol);
                if open {
                    settings.push(match &ports.source {
                        None => ("port", port),
                        Some(source) => ("rich-rule", rich_rule(ports, source)),
                    });
                    continue;
                }
                for rule in filters.iter().flat_map(|f| f.removable_rules(&ports.traffic())) {
                    settings.push(match &rule.removal {
                        Removal::Whole(text) => ("rich-rule", text.concat()),
                        _ => ("port", port.clone()),
                    });
                }
            }
            if !settings.is_empty() {
                let mut argv = vec![program.to_string()];
                argv.extend((permanent && is_running).then(|| "--permanent".to_string()));
                argv.extend(zone.map(|zone| format!("--zone={zone}")));
                let option = if open { "add" } else { "remove" };
                argv.extend(
                    settings.iter().map(|(kind, value)| format!("--{option}-{kind}={value}")),
                );
                let verb = if open { "open" } else { "close" };
                self.run_change(argv, &format!("firewalld cannot {verb} ports"))?;
            }
            let config = ZoneConfig { program, zone, is_permanent: permanent };
            for (kind, value) in settings {
                self.simulate_zone(
                    config,
                    ZoneEdit::Set { kind: kind.into(), value, is_enabled: open },
                )?;
            }
        }
        Ok(())
    }
}

/// Returns the interface of the default route with the lowest metric.
fn main_interface() -> Option<String> {
    let routes = std::fs::read_to_string("/proc/net/route").ok()?;
    let default_route = |line: &str| match line.split_whitespace().collect::<Vec<_>>().as_slice() {
        [name, "00000000", _, _, _, _, metric, "00000000", ..] => {
            Some((metric.parse::<u32>().ok()?, (*name).to_owned()))
        }
        _ => None,
    };
    routes.lines().filter_map(default_route).min().map(|(_, name)| name)
}

fn zone_of_interface<'a>(zones: &'a [Zone], interface: &str) -> Option<&'a str> {
    let has_interface =
        |zone: &&Zone| zone.values("interfaces").iter().any(|name| name == interface);
    zones.iter().find(has_interface).map(|zone| zone.name.as_str())
}

fn rich_rule(ports: &OpenPorts, source: &str) -> String {
    format!(
        r#"rule family="{}" source address="{source}" port port="{}" protocol="{}" accept"#,
        if source.contains(':') { "ipv6" } else { "ipv4" },
        ports.format_ports('-'),
        ports.protocol
    )
}

/// Returns the rules of the zone `name`, after the ways in which other zones bypass it.
fn zone_filter(zones: &[Zone], name: &str, services: ServiceLookup<'_>) -> Filter {
    let mut rules = Vec::new();
    for zone in zones.iter().filter(|z| z.name != name && !GUEST_ZONES.contains(&z.name.as_str())) {
        let source = |text: &String| Network::parse(text).map_or(Traffic::ALL, Traffic::of_source);
        let mut members: Vec<Traffic> = zone.values("sources").iter().map(source).collect();
        members.extend(zone.values("interfaces").iter().any(|i| i != "lo").then_some(Traffic::ALL));
        if members.is_empty() {
            continue;
        }
        for rule in zone_rules(zone, services).into_iter().filter(|rule| rule.accepts) {
            let matches = members.iter().filter_map(|member| member.intersection(&rule.traffic));
            rules.extend(matches.map(|traffic| Rule {
                traffic,
                is_conditional: true,
                ..rule.clone()
            }));
        }
    }
    let zone = zones.iter().filter(|zone| zone.name == name);
    rules.extend(zone.flat_map(|zone| zone_rules(zone, services)));
    Filter { name: vec![name.to_owned()], scope: Traffic::ALL, rules }
}

/// Returns a zone's rules in the order in which firewalld applies them.
fn zone_rules(zone: &Zone, services: ServiceLookup<'_>) -> Vec<Rule> {
    let describe = |setting: String| format!("the {setting} of the firewalld zone {}", zone.name);
    let mut rules: Vec<(i32, Rule)> = Vec::new();
    for text in zone.values("rich rules") {
        let Some((priority, selector, accepts)) = parse_rich_rule(text, services) else { continue };
        // A positive priority puts a rule after all ports, so it cannot block them.
        if accepts || priority <= 0 {
            let description = describe(format!("rich rule `{text}`"));
            let parsed = selector.to_rules(accepts, &description, std::slice::from_ref(text));
            rules.extend(parsed.into_iter().map(|rule| (priority, rule)));
        }
    }
    for text in zone.values("ports") {
        let Ok(ports) = OpenPorts::parse(text, None) else { continue };
        let rule = Rule::accepting(ports.traffic(), describe(format!("port {text}")));
        rules.push((0, Rule { removal: Removal::AnyPart, ..rule }));
    }
    for name in zone.values("services") {
        let alternatives = services(name);
        // Nothing is certain about a service whose file cannot be read.
        let selector =
            Selector { is_conditional: alternatives.contains(&Traffic::ALL), alternatives };
        let parsed = selector.to_rules(true, &describe(format!("service {name}")), &[]);
        rules.extend(parsed.into_iter().map(|rule| (0, Rule { is_by_service: true, ..rule })));
    }
    for name in zone.values("protocols") {
        let description = describe(format!("protocol {name}"));
        rules.push((0, Rule::accepting(Traffic::of_protocol(name), description)));
    }
    if zone.values("target") == ["ACCEPT"] {
        rules.push((i32::MAX, Rule::accepting(Traffic::ALL, describe("target ACCEPT".into()))));
    }
    rules.sort_by_key(|(priority, rule)| (*priority, rule.accepts));
    rules.into_iter().map(|(_, rule)| rule).collect()
}

/// Parses a rule of firewalld.richlanguage(5) into its priority, its conditions and whether it
/// accepts. Returns `None` if it neither accepts nor blocks connections.
fn parse_rich_rule(text: &str, services: ServiceLookup<'_>) -> Option<(i32, Selector, bool)> {
    let (mut priority, mut selector, mut accepts) = (0, Selector::all(), None);
    let words = split_words(text).ok()?;
    let mut element = "";
    for word in &words {
        let Some((attribute, value)) = word.split_once('=') else {
            element = word;
            match element {
                "accept" => accepts = Some(true),
                "reject" | "drop" => accepts = Some(false),
                "icmp-type" => return None,
                "rule" | "source" | "port" | "service" | "protocol" => {}
                "log" | "nflog" | "audit" | "limit" => {}
                _ => selector.is_conditional = true,
            }
            continue;
        };
        let source = |network| vec![Traffic::of_source(network)];
        match (element, attribute) {
            ("rule", "priority") => priority = value.parse().ok()?,
            ("rule", "family") if value == "ipv6" => {
                selector.require(Some(source(Network::ALL_IPV6)))
            }
            ("rule", "family") => selector.require(Some(source(Network::ALL_IPV4))),
            // This is not understood for an ipset or a MAC address.
            ("source", _) => selector.require(Network::parse(value).map(source)),
            ("port", "port") => selector.require(Traffic::of_ports(value).map(|ports| vec![ports])),
            ("port", "protocol") | ("protocol", "value") => {
                selector.require(Some(vec![Traffic::of_protocol(value)]));
            }
            ("service", "name") => {
                selector.require(Some(services(value)));
                selector.is_conditional = true;
            }
            _ => {}
        }
    }
    Some((priority, selector, accepts?))
}

/// Reads a service's ports from its file. Asking `firewall-cmd` would take one call per service.
fn read_service(name: &str, depth: usize) -> Vec<Traffic> {
    let read = |directory| std::fs::read_to_string(format!("{directory}/{name}.xml")).ok();
    match SERVICE_DIRECTORIES.into_iter().find_map(read) {
        Some(xml) if depth < MAX_INCLUDE_DEPTH => {
            parse_service(&xml, &|included| read_service(included, depth + 1))
        }
        // An unknown service may open anything.
        _ => vec![Traffic::ALL],
    }
}

/// Parses a file in the format of firewalld.service(5).
fn parse_service(xml: &str, services: ServiceLookup<'_>) -> Vec<Traffic> {
    let parse_tag = |tag: &str| {
        let words = split_words(tag.split('>').next()?.trim_end_matches('/')).ok()?;
        let attribute =
            |name: &str| words.iter().find_map(|w| w.strip_prefix(name)?.strip_prefix('='));
        match words.first()?.as_str() {
            "port" => Traffic::of_ports(attribute("port")?)?
                .intersection(&Traffic::of_protocol(attribute("protocol")?))
                .map(|traffic| vec![traffic]),
            "protocol" => Some(vec![Traffic::of_protocol(attribute("value")?)]),
            "include" => Some(services(attribute("service")?)),
            _ => None,
        }
    };
    xml.split('<').filter_map(parse_tag).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::{accepting, traffic};

    const ZONES: &str = "docker (active)\n  target: ACCEPT\n  interfaces: docker0\n\n\
        public (default, active)\n  target: default\n  services: ssh\n  ports: 46656-46658/tcp 53/udp\n  rich rules: \n\
        \trule family=\"ipv4\" source address=\"10.0.0.0/8\" port port=\"80\" protocol=\"tcp\" accept\n\
        \trule family=\"ipv4\" source NOT address=\"10.0.0.0/8\" port port=\"81\" protocol=\"tcp\" accept\n\
        \trule port port=\"53\" protocol=\"udp\" reject\n\n\
        trusted (active)\n  target: ACCEPT\n  sources: 192.168.0.0/16\n\n\
        work\n  ports: 80/tcp\n";

    #[test]
    fn zones_are_read_with_their_services_and_rich_rules() {
        let ssh = "<?xml version=\"1.0\"?>\n<service>\n  <short>It's SSH</short>\n  <port protocol=\"tcp\" port=\"22\"/>\n</service>";
        let filter =
            zone_filter(&parse_zones(ZONES), "public", &|_| parse_service(ssh, &|_| Vec::new()));
        let lacks = |name| filter.lacks_rule_for(&traffic(name));
        assert!(!lacks("46657") && !lacks("80 from 10.0.0.0/8"));
        assert!(lacks("22") && lacks("80") && lacks("81 from 10.0.0.0/8") && lacks("53/udp"));
        assert_eq!(
            accepting(&filter, "22"),
            [
                "the target ACCEPT of the firewalld zone trusted",
                "the service ssh of the firewalld zone public"
            ]
        );
        assert_eq!(accepting(&filter, "80 from 172.16.0.1"), [""; 0]);
    }

    #[test]
    fn rich_rules_name_their_address_family() {
        assert_eq!(
            rich_rule(&OpenPorts::parse("80-81", None).unwrap(), "fd00::/8"),
            r#"rule family="ipv6" source address="fd00::/8" port port="80-81" protocol="tcp" accept"#
        );
    }
}
