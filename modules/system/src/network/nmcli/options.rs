//! Maps the arguments of `nmcli` to NetworkManager properties.

use protocol::arguments::{Argument, ArgumentType};

/// How an argument is formatted as a property value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueFormat {
    /// A string, unchanged.
    Text,
    /// An integer.
    Number,
    /// `yes` or `no`.
    Flag,
    /// A comma-separated list.
    List,
}

/// An argument's name, value format, property, default and documentation. Bond options share one
/// property, so the option's name follows the property's after a space.
pub(super) struct OptionSpec(
    pub(super) &'static str,
    pub(super) ValueFormat,
    pub(super) &'static str,
    pub(super) Option<&'static str>,
    pub(super) &'static str,
);

impl OptionSpec {
    pub(super) fn argument(&self) -> Argument {
        let OptionSpec(name, value_format, _, default, doc) = self;
        let kind = match value_format {
            ValueFormat::Text => ArgumentType::of("string"),
            ValueFormat::Number => ArgumentType::of("integer"),
            ValueFormat::Flag => ArgumentType::of("boolean"),
            ValueFormat::List => ArgumentType::of("string").into_list(),
        };
        Argument { name, aliases: &[], kind, required: false, default: *default, choices: &[], doc }
    }
}

use ValueFormat::{Flag, List, Number, Text};

pub(super) const OPTIONS: &[OptionSpec] = &[
    OptionSpec(
        "autoconnect",
        Flag,
        "connection.autoconnect",
        Some("yes"),
        "Activate the connection automatically.",
    ),
    OptionSpec(
        "autoconnect_priority",
        Number,
        "connection.autoconnect-priority",
        None,
        "Autoconnect priority. The highest value wins.",
    ),
    OptionSpec(
        "autoconnect_retries",
        Number,
        "connection.autoconnect-retries",
        None,
        "Number of autoconnect attempts.",
    ),
    OptionSpec("zone", Text, "connection.zone", None, "Firewall zone of the connection."),
    OptionSpec(
        "master",
        Text,
        "connection.master",
        None,
        "Bond, bridge or team that the connection belongs to.",
    ),
    OptionSpec("ip4", List, "ipv4.addresses", None, "IPv4 addresses, e.g. `192.0.2.24/24`."),
    OptionSpec("gw4", Text, "ipv4.gateway", None, "IPv4 gateway."),
    OptionSpec(
        "gw4_ignore_auto",
        Flag,
        "ipv4.ignore-auto-routes",
        Some("no"),
        "Ignore IPv4 routes from DHCP.",
    ),
    OptionSpec("routes4", List, "ipv4.routes", None, "IPv4 routes, e.g. `192.0.3.0/24 192.0.2.1`."),
    OptionSpec("route_metric4", Number, "ipv4.route-metric", None, "Metric for IPv4 routes."),
    OptionSpec(
        "routing_rules4",
        List,
        "ipv4.routing-rules",
        None,
        "IPv4 routing rules in `ip rule add` syntax, each with a priority.",
    ),
    OptionSpec(
        "never_default4",
        Flag,
        "ipv4.never-default",
        Some("no"),
        "Never use this connection for the default IPv4 route.",
    ),
    OptionSpec("dns4", List, "ipv4.dns", None, "IPv4 addresses of DNS servers."),
    OptionSpec("dns4_search", List, "ipv4.dns-search", None, "DNS search domains for IPv4."),
    OptionSpec("dns4_options", List, "ipv4.dns-options", None, "DNS resolver options for IPv4."),
    OptionSpec(
        "dns4_ignore_auto",
        Flag,
        "ipv4.ignore-auto-dns",
        Some("no"),
        "Ignore IPv4 DNS servers from DHCP.",
    ),
    OptionSpec(
        "method4",
        Text,
        "ipv4.method",
        None,
        "`auto`, `manual`, `disabled`, `link-local` or `shared`. Defaults to `manual` with `ip4`.",
    ),
    OptionSpec(
        "may_fail4",
        Flag,
        "ipv4.may-fail",
        Some("yes"),
        "Allow the connection to activate even if IPv4 configuration fails.",
    ),
    OptionSpec(
        "dhcp_client_id",
        Text,
        "ipv4.dhcp-client-id",
        None,
        "Client ID to send to the DHCP server.",
    ),
    OptionSpec("ip6", List, "ipv6.addresses", None, "IPv6 addresses."),
    OptionSpec("gw6", Text, "ipv6.gateway", None, "IPv6 gateway."),
    OptionSpec(
        "gw6_ignore_auto",
        Flag,
        "ipv6.ignore-auto-routes",
        Some("no"),
        "Ignore automatically configured IPv6 routes.",
    ),
    OptionSpec("routes6", List, "ipv6.routes", None, "IPv6 routes."),
    OptionSpec("route_metric6", Number, "ipv6.route-metric", None, "Metric for IPv6 routes."),
    OptionSpec("dns6", List, "ipv6.dns", None, "IPv6 addresses of DNS servers."),
    OptionSpec("dns6_search", List, "ipv6.dns-search", None, "DNS search domains for IPv6."),
    OptionSpec("dns6_options", List, "ipv6.dns-options", None, "DNS resolver options for IPv6."),
    OptionSpec(
        "dns6_ignore_auto",
        Flag,
        "ipv6.ignore-auto-dns",
        Some("no"),
        "Ignore automatically configured IPv6 DNS servers.",
    ),
    OptionSpec(
        "method6",
        Text,
        "ipv6.method",
        None,
        "IPv6 method: `auto`, `dhcp`, `manual`, `disabled`, `ignore`, `link-local` or `shared`.",
    ),
    OptionSpec(
        "ip_privacy6",
        Text,
        "ipv6.ip6-privacy",
        None,
        "IPv6 privacy extensions (temporary addresses): `disabled`, `prefer-public-addr` or `prefer-temp-addr`.",
    ),
    OptionSpec(
        "addr_gen_mode6",
        Text,
        "ipv6.addr-gen-mode",
        None,
        "How IPv6 addresses are generated.",
    ),
    OptionSpec(
        "mtu",
        Number,
        "802-3-ethernet.mtu",
        None,
        "Maximum transmission unit (MTU), in bytes.",
    ),
    OptionSpec(
        "mode",
        Text,
        "bond.options mode",
        Some("balance-rr"),
        "Bonding mode, which determines how traffic is distributed.",
    ),
    OptionSpec(
        "miimon",
        Number,
        "bond.options miimon",
        None,
        "Interval between a bond's link checks, in milliseconds.",
    ),
    OptionSpec(
        "downdelay",
        Number,
        "bond.options downdelay",
        None,
        "Milliseconds before a bond disables a link that has failed.",
    ),
    OptionSpec(
        "updelay",
        Number,
        "bond.options updelay",
        None,
        "Milliseconds before a bond enables a link that has recovered.",
    ),
    OptionSpec(
        "arp_interval",
        Number,
        "bond.options arp_interval",
        None,
        "Interval between a bond's ARP probes, in milliseconds.",
    ),
    OptionSpec(
        "arp_ip_target",
        Text,
        "bond.options arp_ip_target",
        None,
        "Target IP address of a bond's ARP probes.",
    ),
    OptionSpec(
        "primary",
        Text,
        "bond.options primary",
        None,
        "Interface that a bond prefers whenever it is available.",
    ),
    OptionSpec(
        "xmit_hash_policy",
        Text,
        "bond.options xmit_hash_policy",
        None,
        "Hash policy that selects a bond's link for each packet.",
    ),
    OptionSpec(
        "fail_over_mac",
        Text,
        "bond.options fail_over_mac",
        None,
        "MAC address policy for bond failover: `none`, `active` or `follow`.",
    ),
    OptionSpec(
        "ageingtime",
        Number,
        "bridge.ageing-time",
        Some("300"),
        "Seconds that a bridge keeps a learned MAC address.",
    ),
    OptionSpec(
        "forwarddelay",
        Number,
        "bridge.forward-delay",
        Some("15"),
        "STP forward delay, in seconds.",
    ),
    OptionSpec("hellotime", Number, "bridge.hello-time", Some("2"), "STP hello time, in seconds."),
    OptionSpec(
        "maxage",
        Number,
        "bridge.max-age",
        Some("20"),
        "Maximum age of STP messages, in seconds.",
    ),
    OptionSpec("priority", Number, "bridge.priority", Some("128"), "STP priority of the bridge."),
    OptionSpec(
        "stp",
        Flag,
        "bridge.stp",
        Some("yes"),
        "Enable the Spanning Tree Protocol (STP) on the bridge.",
    ),
    OptionSpec(
        "path_cost",
        Number,
        "bridge-port.path-cost",
        Some("100"),
        "STP path cost of the bridge port.",
    ),
    OptionSpec(
        "hairpin",
        Flag,
        "bridge-port.hairpin-mode",
        Some("no"),
        "Allow frames to leave through the bridge port they arrived on.",
    ),
    OptionSpec(
        "slavepriority",
        Number,
        "bridge-port.priority",
        Some("32"),
        "STP priority of the bridge port.",
    ),
    OptionSpec(
        "runner",
        Text,
        "team.runner",
        Some("roundrobin"),
        "Team runner, which determines how traffic is distributed.",
    ),
    OptionSpec(
        "runner_hwaddr_policy",
        Text,
        "team.runner-hwaddr-policy",
        None,
        "Policy for choosing a team's MAC address.",
    ),
    OptionSpec(
        "runner_fast_rate",
        Flag,
        "team.runner-fast-rate",
        None,
        "Ask the link partner to send LACP packets every second.",
    ),
    OptionSpec("vlanid", Number, "vlan.id", None, "VLAN ID."),
    OptionSpec("vlandev", Text, "vlan.parent", None, "Parent interface of the VLAN."),
    OptionSpec("flags", Text, "vlan.flags", None, "VLAN flags."),
    OptionSpec(
        "ingress",
        Text,
        "vlan.ingress-priority-map",
        None,
        "VLAN priority mapping for incoming traffic.",
    ),
    OptionSpec(
        "egress",
        Text,
        "vlan.egress-priority-map",
        None,
        "VLAN priority mapping for outgoing traffic.",
    ),
    OptionSpec("vxlan_id", Number, "vxlan.id", None, "VXLAN ID."),
    OptionSpec("vxlan_local", Text, "vxlan.local", None, "Local IP address of the VXLAN."),
    OptionSpec("vxlan_remote", Text, "vxlan.remote", None, "Remote IP address of the VXLAN."),
    OptionSpec(
        "ip_tunnel_dev",
        Text,
        "ip-tunnel.parent",
        None,
        "Parent interface of the IP tunnel.",
    ),
    OptionSpec("ip_tunnel_local", Text, "ip-tunnel.local", None, "Local IP address of the tunnel."),
    OptionSpec(
        "ip_tunnel_remote",
        Text,
        "ip-tunnel.remote",
        None,
        "Remote IP address of the tunnel.",
    ),
    OptionSpec(
        "ip_tunnel_input_key",
        Text,
        "ip-tunnel.input-key",
        None,
        "Key for incoming tunnel packets.",
    ),
    OptionSpec(
        "ip_tunnel_output_key",
        Text,
        "ip-tunnel.output-key",
        None,
        "Key for outgoing tunnel packets.",
    ),
    OptionSpec("table", Number, "vrf.table", None, "Routing table of the VRF."),
    OptionSpec("ssid", Text, "802-11-wireless.ssid", None, "SSID of the wireless network."),
    OptionSpec(
        "infiniband_mac",
        Text,
        "infiniband.mac-address",
        None,
        "MAC address of the InfiniBand device.",
    ),
    OptionSpec(
        "transport_mode",
        Text,
        "infiniband.transport-mode",
        None,
        "InfiniBand transport mode: `datagram` or `connected`.",
    ),
];
