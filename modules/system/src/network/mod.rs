//! Modules for firewalls, network interfaces, DNS and SSH known hosts.

pub mod cloudflare_dns;
pub mod firewall;
pub mod firewalld;
pub mod iptables;
pub mod known_hosts;
pub mod nmcli;
pub mod openvswitch;
pub mod ufw;
