//! Assigns addresses on the private network.

use crate::state::Instance;
use std::net::Ipv4Addr;

/// Automatic addresses start here, which leaves a few for virtual IPs.
const FIRST_AUTOMATIC_HOST: u8 = 10;

/// The first three bytes of a private /24 network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Network([u8; 3]);

impl Network {
    pub(crate) const DEFAULT: Network = Network([192, 168, 56]);

    pub(crate) fn parse(text: &str) -> Result<Network, &'static str> {
        let address = text.strip_suffix("/24").and_then(|address| address.parse::<Ipv4Addr>().ok());
        match address.filter(Ipv4Addr::is_private).map(|address| address.octets()) {
            Some([10, 0, 2, 0]) => Err("QEMU uses the network 10.0.2.0/24 for outgoing traffic"),
            Some([a, b, c, 0]) => Ok(Network([a, b, c])),
            _ => Err("`network` must be a private /24 network, such as `192.168.56.0/24`"),
        }
    }

    /// Returns true if a machine can have this address.
    pub(crate) fn contains(self, address: Ipv4Addr) -> bool {
        let [a, b, c, host] = address.octets();
        [a, b, c] == self.0 && (1..255).contains(&host)
    }

    fn host(self, host: u8) -> Ipv4Addr {
        let [a, b, c] = self.0;
        Ipv4Addr::new(a, b, c, host)
    }
}

impl std::fmt::Display for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/24", self.host(0))
    }
}

/// Fills in the unspecified addresses of these named machines. An existing machine keeps its
/// address, so that adding or reordering machines never replaces another one.
pub(crate) fn assign(
    machines: &mut [(&str, &mut Ipv4Addr)],
    existing: &[Instance],
    network: Network,
) -> Result<(), String> {
    for instance in existing {
        let (name, existing_ip) = (instance.name(), instance.record.spec.private_ip);
        if machines.iter().any(|(other, address)| *other == name && !address.is_unspecified()) {
            continue;
        }
        if let Some((other, _)) = machines.iter().find(|(_, address)| **address == existing_ip) {
            return Err(format!(
                "the `private_ip` of `{other}`, {existing_ip}, belongs to the existing machine `{name}`"
            ));
        }
        if network.contains(existing_ip)
            && let Some((_, address)) = machines.iter_mut().find(|(other, _)| *other == name)
        {
            **address = existing_ip;
        }
    }
    let mut taken: Vec<Ipv4Addr> = machines.iter().map(|(_, address)| **address).collect();
    taken.extend(existing.iter().map(|instance| instance.record.spec.private_ip));
    let mut free = (FIRST_AUTOMATIC_HOST..255)
        .map(|host| network.host(host))
        .filter(|address| !taken.contains(address));
    for (name, address) in machines.iter_mut().filter(|(_, address)| address.is_unspecified()) {
        **address = free
            .next()
            .ok_or_else(|| format!("the network {network} has no address left for `{name}`"))?;
    }
    Ok(())
}
