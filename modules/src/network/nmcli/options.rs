//! Maps the arguments of `nmcli` to NetworkManager properties.

use protocol::arguments::{Argument, Kind};

/// How an argument is formatted as a property value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// A string, unchanged.
    Text,
    /// An integer.
    Number,
    /// `yes` or `no`.
    Flag,
    /// A comma-separated list.
    List,
}

/// An argument's name, shape, property, default and documentation. Bond options share one property,
/// so the option's name follows the property's after a space.
pub(super) struct Row(
    pub(super) &'static str,
    pub(super) Shape,
    pub(super) &'static str,
    pub(super) Option<&'static str>,
    pub(super) &'static str,
);

impl Row {
    pub(super) fn argument(&self) -> Argument {
        let Row(name, shape, _, default, doc) = self;
        let kind = match shape {
            Shape::Text => Kind::of("string"),
            Shape::Number => Kind::of("integer"),
            Shape::Flag => Kind::of("boolean"),
            Shape::List => Kind::of("string").listed(),
        };
        Argument { name, aliases: &[], kind, required: false, default: *default, choices: &[], doc }
    }
}

use Shape::{Flag, List, Number, Text};

pub(super) const OPTIONS: &[Row] = &[
    Row("autoconnect", Flag, "connection.autoconnect", Some("yes"), "Whether it comes up by itself."),
    Row("autoconnect_priority", Number, "connection.autoconnect-priority", None, "Of several that could, the highest does."),
    Row("autoconnect_retries", Number, "connection.autoconnect-retries", None, "How often it tries to."),
    Row("zone", Text, "connection.zone", None, "Its zone of the firewall."),
    Row("master", Text, "connection.master", None, "The bond, bridge or team that it belongs to."),
    Row("ip4", List, "ipv4.addresses", None, "Its IPv4 addresses, as `192.0.2.24/24`."),
    Row("gw4", Text, "ipv4.gateway", None, "Its IPv4 gateway."),
    Row("gw4_ignore_auto", Flag, "ipv4.ignore-auto-routes", Some("no"), "Leaves IPv4 routes aside that DHCP tells."),
    Row("routes4", List, "ipv4.routes", None, "IPv4 routes, as `192.0.3.0/24 192.0.2.1`."),
    Row("route_metric4", Number, "ipv4.route-metric", None, "The metric of its IPv4 routes."),
    Row("routing_rules4", List, "ipv4.routing-rules", None, "IPv4 rules as `ip rule add` takes them, with their priority."),
    Row("never_default4", Flag, "ipv4.never-default", Some("no"), "Never makes it the default route for IPv4."),
    Row("dns4", List, "ipv4.dns", None, "IPv4 addresses of name servers."),
    Row("dns4_search", List, "ipv4.dns-search", None, "Domains that names are looked for in."),
    Row("dns4_options", List, "ipv4.dns-options", None, "Options for the resolver."),
    Row("dns4_ignore_auto", Flag, "ipv4.ignore-auto-dns", Some("no"), "Leaves name servers aside that DHCP tells."),
    Row("method4", Text, "ipv4.method", None, "`auto`, `manual`, `disabled`, `link-local` or `shared`; `manual` where it has addresses."),
    Row("may_fail4", Flag, "ipv4.may-fail", Some("yes"), "Whether it counts as up without IPv4."),
    Row("dhcp_client_id", Text, "ipv4.dhcp-client-id", None, "What it tells DHCP that it is."),
    Row("ip6", List, "ipv6.addresses", None, "Its IPv6 addresses."),
    Row("gw6", Text, "ipv6.gateway", None, "Its IPv6 gateway."),
    Row("gw6_ignore_auto", Flag, "ipv6.ignore-auto-routes", Some("no"), "Leaves IPv6 routes aside that routers tell."),
    Row("routes6", List, "ipv6.routes", None, "IPv6 routes."),
    Row("route_metric6", Number, "ipv6.route-metric", None, "The metric of its IPv6 routes."),
    Row("dns6", List, "ipv6.dns", None, "IPv6 addresses of name servers."),
    Row("dns6_search", List, "ipv6.dns-search", None, "Domains that names are looked for in."),
    Row("dns6_options", List, "ipv6.dns-options", None, "Options for the resolver."),
    Row("dns6_ignore_auto", Flag, "ipv6.ignore-auto-dns", Some("no"), "Leaves name servers aside that routers tell."),
    Row("method6", Text, "ipv6.method", None, "`auto`, `dhcp`, `manual`, `disabled`, `ignore`, `link-local` or `shared`."),
    Row(
        "ip_privacy6",
        Text,
        "ipv6.ip6-privacy",
        None,
        "Whether it has changing addresses: `disabled`, `prefer-public-addr`, `prefer-temp-addr`.",
    ),
    Row("addr_gen_mode6", Text, "ipv6.addr-gen-mode", None, "How its own addresses are made."),
    Row("mtu", Number, "802-3-ethernet.mtu", None, "The size of its packets."),
    Row("mode", Text, "bond.options mode", Some("balance-rr"), "How a bond spreads packets."),
    Row("miimon", Number, "bond.options miimon", None, "How often a bond looks at its links, in milliseconds."),
    Row("downdelay", Number, "bond.options downdelay", None, "How long a link of a bond is down before it counts as that."),
    Row("updelay", Number, "bond.options updelay", None, "How long it is up before it counts as that."),
    Row("arp_interval", Number, "bond.options arp_interval", None, "How often a bond asks by ARP."),
    Row("arp_ip_target", Text, "bond.options arp_ip_target", None, "Whom it asks."),
    Row("primary", Text, "bond.options primary", None, "The link of a bond that is used where it can be."),
    Row("xmit_hash_policy", Text, "bond.options xmit_hash_policy", None, "What decides about the link of a packet."),
    Row("fail_over_mac", Text, "bond.options fail_over_mac", None, "Whose address a bond has: `none`, `active`, `follow`."),
    Row("ageingtime", Number, "bridge.ageing-time", Some("300"), "How many seconds a bridge remembers an address."),
    Row("forwarddelay", Number, "bridge.forward-delay", Some("15"), "The forward delay of its spanning tree, in seconds."),
    Row("hellotime", Number, "bridge.hello-time", Some("2"), "The hello time of that."),
    Row("maxage", Number, "bridge.max-age", Some("20"), "The longest age of its messages."),
    Row("priority", Number, "bridge.priority", Some("128"), "The priority of a bridge in that."),
    Row("stp", Flag, "bridge.stp", Some("yes"), "Whether a bridge takes part in a spanning tree."),
    Row("path_cost", Number, "bridge-port.path-cost", Some("100"), "What the way by this port of a bridge costs."),
    Row("hairpin", Flag, "bridge-port.hairpin-mode", Some("no"), "Lets packets go out where they came in."),
    Row("slavepriority", Number, "bridge-port.priority", Some("32"), "The priority of this port."),
    Row("runner", Text, "team.runner", Some("roundrobin"), "How a team spreads packets."),
    Row("runner_hwaddr_policy", Text, "team.runner-hwaddr-policy", None, "Whose address a team has."),
    Row("runner_fast_rate", Flag, "team.runner-fast-rate", None, "Whether the other side speaks each second."),
    Row("vlanid", Number, "vlan.id", None, "The number of a VLAN."),
    Row("vlandev", Text, "vlan.parent", None, "The interface that a VLAN is on."),
    Row("flags", Text, "vlan.flags", None, "Flags of a VLAN."),
    Row("ingress", Text, "vlan.ingress-priority-map", None, "How a VLAN translates priorities that come in."),
    Row("egress", Text, "vlan.egress-priority-map", None, "How it translates those that go out."),
    Row("vxlan_id", Number, "vxlan.id", None, "The number of a VXLAN."),
    Row("vxlan_local", Text, "vxlan.local", None, "Its address here."),
    Row("vxlan_remote", Text, "vxlan.remote", None, "Its address there."),
    Row("ip_tunnel_dev", Text, "ip-tunnel.parent", None, "The interface that a tunnel is on."),
    Row("ip_tunnel_local", Text, "ip-tunnel.local", None, "The address of a tunnel here."),
    Row("ip_tunnel_remote", Text, "ip-tunnel.remote", None, "Its address there."),
    Row("ip_tunnel_input_key", Text, "ip-tunnel.input-key", None, "The key of what comes in by it."),
    Row("ip_tunnel_output_key", Text, "ip-tunnel.output-key", None, "The key of what goes out."),
    Row("table", Number, "vrf.table", None, "The routing table of a VRF."),
    Row("ssid", Text, "802-11-wireless.ssid", None, "The name of a wireless network."),
    Row("infiniband_mac", Text, "infiniband.mac-address", None, "The address of a device of Infiniband."),
    Row("transport_mode", Text, "infiniband.transport-mode", None, "`datagram` or `connected`."),
];
